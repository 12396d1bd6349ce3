/* node_space.c: settings of namespaces as this node carries them: what holds for a key, news from
 * others, changes by an operator. The list itself is place's; it travels as the placement list does
 * (told at once, compared by TABLE when digests differ, kept in `sys`), and every peer applies it
 * to what it coordinates, merges and shows. */
#include "node_core_impl.h"
#include "txn.h"

#define SPACE_DEFAULT "_default"

/* --- what holds */

void node_space_settings(const struct node *node, struct slice ns, struct space_settings *settings)
{
    *settings = (struct space_settings){.set = SPACE_ALL,
                                        .replicas = node->founding.replicas,
                                        .consistency = CONSISTENCY_QUORUM,
                                        .conflict = CONFLICT_SIBLINGS,
                                        .balance = (uint8_t)node->config.balance,
                                        .sloppy = SLOPPY_NO,
                                        .placement = PLACEMENT_SPREAD};
    if (node->spaces)
        place_spaces_apply(node->spaces, ns, settings);
    if (settings->consistency == CONSISTENCY_ONE && node_is_ordered(node, ns)) {
        const struct space_record *own = place_spaces_find(node->spaces, ns);

        if (!own || !(own->settings.set & SPACE_CONSISTENCY)) /* stale reads are not inherited */
            settings->consistency = CONSISTENCY_QUORUM;
    }
    if (node->place) /* the stored number only names the class */
        settings->replicas =
            place_replicas(node->place, space_is_together(settings)
                                            ? place_class_together(node->place)
                                            : place_class(node->place, settings->replicas));
}

static bool space_is_plain(const struct node *node)
{
    return !node->spaces || place_spaces_count(node->spaces) == 0;
}

void node_space_complete(const struct node *node, struct op *op)
{
    struct space_settings settings;

    if (space_is_plain(node))
        return;
    node_space_settings(node, op->ns, &settings);
    if (op->consistency == CONSISTENCY_DEFAULT)
        op->consistency = (enum consistency)settings.consistency;
    /* A token does not track the versions of strong keys, so one replica could be behind it. */
    if (op->session.size > 0 && op->consistency == CONSISTENCY_ONE && !node_op_is_write(op) &&
        node_space_is_strong(node, op->ns, op->key))
        op->consistency = CONSISTENCY_QUORUM;
    if (op->kind == OP_PUT && op->kv.ttl_ms == 0 && !op->kv.retime && /* PERSIST */
        op->kv.expires_ms != OP_EXPIRES_NEVER)
        op->kv.ttl_ms = settings.ttl_ms;
    if (op->sloppy == SLOPPY_DEFAULT)
        op->sloppy = settings.sloppy;
}

bool node_space_needs_one(const struct node *node, const struct op *op)
{
    struct space_settings settings;

    if (op->consistency == CONSISTENCY_ONE || place_count(node->place) == 1)
        return true;
    if (op->consistency != CONSISTENCY_DEFAULT)
        return false;
    node_space_settings(node, op->ns, &settings);
    return settings.consistency == CONSISTENCY_ONE;
}

void node_space_require_quorum(const struct node *node, struct op *op)
{
    if (node_space_needs_one(node, op))
        op->consistency = CONSISTENCY_QUORUM;
    op->sloppy = SLOPPY_NO;
}

bool node_space_needs_quorum(const struct node *node, const struct op *op)
{
    return op->sloppy != SLOPPY_YES && !node_space_needs_one(node, op);
}

bool node_space_is_lww(const struct node *node, struct slice ns, struct slice key)
{
    struct space_settings settings;

    if (space_is_plain(node) || (key.size > 0 && memchr(key.data, 0, key.size)))
        return false;
    node_space_settings(node, ns, &settings);
    return settings.conflict == CONFLICT_LWW;
}

bool node_is_ordered(const struct node *node, struct slice ns)
{
    return node_space_is_strong(node, ns, SLICE_NONE);
}

bool node_is_together(const struct node *node, struct slice ns)
{
    return node_space_is_together(node, ns);
}

bool node_space_is_strong(const struct node *node, struct slice ns, struct slice key)
{
    return node->classes != 0 && !(key.size > 0 && memchr(key.data, 0, key.size)) &&
           (place_spaces_is_strong(node->spaces, ns) || txn_is_record(ns) ||
            slice_equal(ns, slice_text(FILES_NAMESPACE)) ||
            slice_equal(ns, slice_text(SESSIONS_NAMESPACE)));
}

bool node_has_strong(const struct node *node)
{
    return node->classes != 0 && place_spaces_has_strong(node->spaces);
}

void node_space_resolve(const struct node *node, const struct op *op, struct crdt_object *object)
{
    if (object->value_count > 1 && node_space_is_lww(node, op->ns, op->key))
        (void)(crdt_object_newest(object) == STATUS_OK);
}

/* --- the list */

static struct slice space_name(const struct space_record *record)
{
    return slice_of(record->name, record->name_size);
}

uint64_t node_lists_common(const struct node *node)
{
    return place_spaces_digest(node->spaces) + node_keys_digest(node) + tokens_digest(node->tokens);
}

void node_lists_digest(struct node *node)
{
    swim_place_digest(node->swim, place_digest(node->place) + node_lists_common(node) +
                                      node->cells.own * 0x9e3779b97f4a7c15u);
}

static void space_changed(struct node *node, const struct space_record *record, bool is_received)
{
    ensure(node->spaces && node->place);
    node->state.persist->changes[SYNCED_SPACES]++;
    node_lists_digest(node);
    node_persist_soon(node);
    node_trace(node, TRACE_NAMESPACE_CHANGED,
               place_spaces_name_hash(node->spaces, space_name(record)), record->settings.set,
               record->stamp);
    node_call_hooks(space_changed, node, record, is_received);
}

static struct message space_message(struct node *node, const struct space_record *record)
{
    struct writer out = effects_writer(node->fx, NAMESPACE_RECORD_SIZE_MAX);
    struct message message = {.kind = MESSAGE_NAMESPACE};

    if (wire_space_encode(record, &out) == STATUS_OK)
        message.namespace.record = writer_done(&out);
    return message;
}

void node_space_send(struct node *node, uint64_t peer, struct slice name)
{
    const struct space_record *record = node->spaces ? place_spaces_find(node->spaces, name) : NULL;

    if (record) {
        struct message message = space_message(node, record);

        if (peer == 0)
            node_send_all(node, &message);
        else
            (void)node_send_plain(node, peer, &message);
    }
}

void node_space_received(struct node *node, struct slice bytes)
{
    struct space_record record;

    if (!node->spaces || wire_space_decode(bytes, &record) != STATUS_OK) {
        metric_add(&node->metrics, METRIC_DROP_MALFORMED, node->spaces != NULL);
        return;
    }
    if (record.stamp > CRDT_STAMP_MAX)
        return;
    node_observe(node, record.stamp);
    if (record.replicas_stamp > CRDT_STAMP_MAX)
        return;
    node_observe(node, record.replicas_stamp);
    if (place_spaces_merge(node->spaces, &record) != STATUS_OK)
        return;
    space_changed(node, &record, true);
}

bool node_space_moves(const struct node *node, struct slice name,
                      const struct space_settings *settings, bool is_deleted)
{
    bool was_together = place_spaces_is_together(node->spaces, name);

    if (slice_equal(name, slice_text(SPACE_DEFAULT)))
        return false;
    if ((is_deleted || settings->placement != PLACEMENT_UNSET) &&
        space_is_together(settings) != was_together)
        return true;
    return ((is_deleted || settings->set & SPACE_REPLICAS) && !was_together &&
            place_class(node->place, settings->replicas) != node_class(node, name)) ||
           ((is_deleted || settings->set & SPACE_CONFLICT) &&
            (settings->conflict == CONFLICT_STRONG) != place_spaces_is_strong(node->spaces, name));
}

/* Spells whether a namespace is strong as records do; what says where rows lie and what they are
 * stays as it is known unless it is named. */
static void space_keep(struct space_record *record, const struct space_record *known,
                       uint8_t placement)
{
    struct space_settings *own = &record->settings;

    if (own->conflict == CONFLICT_STRONG) {
        own->set = (uint8_t)((own->set & ~SPACE_CONFLICT) | SPACE_STRONG);
        own->conflict = 0;
    } else if (known && !(own->set & SPACE_CONFLICT)) {
        own->set |= known->settings.set & SPACE_STRONG;
    }
    if (known && !(own->set & SPACE_REPLICAS)) {
        own->set |= known->settings.set & SPACE_REPLICAS;
        own->replicas = known->settings.replicas;
    }
    if (own->set & SPACE_STRONG) {
        if (known && placement == PLACEMENT_UNSET)
            placement = known->settings.placement;
        own->placement = placement == PLACEMENT_SPREAD ? PLACEMENT_UNSET : placement;
    }
}

static struct space_record space_record_new(struct node *node, struct slice name,
                                            const struct space_settings *settings, bool is_deleted)
{
    const struct space_record *known = place_spaces_find(node->spaces, name);
    struct space_record record = {.name_size = (uint8_t)name.size,
                                  .is_deleted = is_deleted,
                                  .settings = *settings,
                                  .by = node->self};

    ensure(name.size <= NS_SIZE_MAX);
    memcpy(record.name, name.data, name.size);
    record.settings.placement = PLACEMENT_UNSET;
    record.settings.is_moving = false;
    record.stamp = crdt_clock_next(&node->clock, node->wall_ms, known ? known->stamp : 0);
    if (node_space_moves(node, name, settings, is_deleted)) {
        record.replicas_stamp = record.stamp;
        record.settings.is_moving = settings->is_moving;
    } else if (known && (settings->set & SPACE_REPLICAS || settings->conflict == CONFLICT_STRONG)) {
        record.replicas_stamp = known->replicas_stamp; /* said again */
        record.settings.is_moving = known->settings.is_moving;
    }
    /* A merge keeps `replicas` by itself only if the namespace has ever moved. */
    if (!is_deleted && (record.replicas_stamp || (known && !known->replicas_stamp)))
        space_keep(&record, known, settings->placement);
    return record;
}

struct message node_space_proposal(struct node *node, struct slice name,
                                   const struct space_settings *settings, bool is_deleted)
{
    struct space_record record = space_record_new(node, name, settings, is_deleted);

    return space_message(node, &record);
}

enum status node_space_write(struct node *node, struct slice name,
                             const struct space_settings *settings, bool is_deleted)
{
    struct space_record record = space_record_new(node, name, settings, is_deleted);
    struct message message = space_message(node, &record);
    enum status status = is_deleted || place_spaces_has_room(node->spaces, name)
                             ? place_spaces_merge(node->spaces, &record)
                             : STATUS_FULL;

    if (status != STATUS_OK)
        return status;
    space_changed(node, &record, false);
    node_persist(node);
    node_send_all(node, &message);
    return STATUS_OK;
}

/* All peers that end a move write the same record, which cannot override a later change. Its odd
 * timestamp shows a new log that the namespace is not empty (node_log_tail_open). */
void node_space_moved(struct node *node)
{
    for (uint32_t i = 0; i < place_spaces_count(node->spaces); i++) {
        struct space_record record = *place_spaces_at(node->spaces, i);
        struct message message;

        if (!record.settings.is_moving)
            continue;
        record.settings.is_moving = false;
        record.replicas_stamp = (record.replicas_stamp + 1) | 1;
        message = space_message(node, &record);
        node_space_received(node, message.namespace.record);
        node_send_all(node, &message);
    }
}

/* --- comparing tables with one peer */

/* The list in brief, for TABLE. */
struct slice node_space_brief(struct node *node)
{
    uint32_t count = node->spaces ? place_spaces_count(node->spaces) : 0;
    struct writer out = effects_writer(node->fx, 32u * count);

    for (uint32_t i = 0; i < count; i++) {
        const struct space_record *record = place_spaces_at(node->spaces, i);

        write_u64(&out, place_spaces_name_hash(node->spaces, space_name(record)));
        write_u64(&out, record->stamp);
        if (record->replicas_stamp == 0)
            continue;
        write_u64(&out, place_spaces_name_hash(node->spaces, space_name(record)) + 1);
        write_u64(&out, record->replicas_stamp);
    }
    return writer_done(&out);
}

/* Tells whether a brief list has `name` with this stamp or a later one. */
static bool space_is_in(struct slice brief, uint64_t name, uint64_t stamp)
{
    struct reader in = reader_over(brief);
    bool is_known = stamp == 0;

    while (reader_left(&in) >= 16) {
        uint64_t hash = read_u64(&in), known = read_u64(&in);

        is_known |= hash == name && known >= stamp;
    }
    return is_known;
}

void node_space_tell(struct node *node, uint64_t peer, struct slice brief)
{
    for (uint32_t i = 0; node->spaces && i < place_spaces_count(node->spaces); i++) {
        const struct space_record *record = place_spaces_at(node->spaces, i);
        uint64_t name = place_spaces_name_hash(node->spaces, space_name(record));

        if (!space_is_in(brief, name, record->stamp) ||
            !space_is_in(brief, name + 1, record->replicas_stamp)) {
            struct message message = space_message(node, record);

            (void)node_send_plain(node, peer, &message);
        }
    }
}

void node_space_linked(struct node *node, struct node_link *link)
{
    if (!link->is_bulk && !link->is_join && node->is_joined && node->spaces &&
        place_spaces_count(node->spaces) > 0 && swim_find(node->swim, link->peer))
        node_table_brief(node, link->peer, true);
}

/* What pings say of the ring; 0: it is as the founder made it. */
uint64_t node_keys_digest(const struct node *node)
{
    uint64_t words[] = {node->keyring.stamp, node->keyring.by};
    uint8_t key[HASH_SEED_SIZE] = {0};

    return words[0] ? hash_sip64(key, words, sizeof(words)) : 0;
}
