/* node_space_list.c: changes of the settings of namespaces, and their replicated list. The records
 * themselves are kept by place_spaces. */
#include "node_core_impl.h"

#define SPACE_DEFAULT "_default"

static struct slice space_name(const struct space_record *record)
{
    return slice_of(record->name, record->name_size);
}

static void space_changed(struct node *node, const struct space_record *record, bool is_received)
{
    struct node_persist *persist = node->state.persist;
    uint64_t name = place_spaces_name_hash(node->spaces, space_name(record));

    ensure(node->place);
    persist->changed_spaces[persist->changes[SYNCED_SPACES]++ % PERSIST_SPACES] = name;
    node_lists_digest(node);
    node_persist_soon(node);
    node_trace(node, TRACE_NAMESPACE_CHANGED, name, record->settings.set, record->stamp);
    node_call_hooks(space_changed, node, record, is_received);
}

static struct message space_message(struct node *node, const struct space_record *record)
{
    return node_replicated_message(node, SUBSYSTEM_SPACES, record);
}

void node_space_send(struct node *node, uint64_t peer, struct slice name)
{
    node_replicated_send(node, SUBSYSTEM_SPACES, peer,
                         node->spaces ? place_spaces_find(node->spaces, name) : NULL);
}

static void space_merge(struct node *node, uint64_t peer, struct slice bytes)
{
    struct space_record record;

    (void)peer;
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

/* A namespace keeps its bucket mark unless the request has one. One that becomes strong is not a
 * bucket by default. */
static uint8_t space_bucket(const struct space_record *known, const struct space_settings *wanted)
{
    bool was_strong = known && known->settings.set & SPACE_STRONG;

    if (wanted->set & SPACE_CONFLICT ? wanted->conflict != CONFLICT_STRONG : !was_strong)
        return BUCKET_UNSET;
    if (wanted->bucket != BUCKET_UNSET)
        return wanted->bucket == BUCKET_AUTO ? BUCKET_UNSET : wanted->bucket;
    return was_strong ? known->settings.bucket : BUCKET_NO;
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
    record.settings.bucket = is_deleted ? BUCKET_UNSET : space_bucket(known, settings);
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
        space_merge(node, node->self, message.entry.body);
        node_send_all(node, &message);
    }
}

/* --- the replicated list */

/* Requests the settings that this peer has missed. They arrive before any reply on the new link. */
static void space_linked(struct node *node, struct node_link *link)
{
    if (!link->is_bulk && !link->is_join && node->is_joined && node->spaces &&
        place_spaces_count(node->spaces) > 0 && swim_find(node->swim, link->peer))
        node_table_brief(node, link->peer, true);
}

static const void *space_at(const struct node *node, uint32_t index)
{
    return node->spaces && index < place_spaces_count(node->spaces)
               ? place_spaces_at(node->spaces, index)
               : NULL;
}

static void space_encode(struct node *node, const void *record, struct writer *name,
                         struct writer *body)
{
    (void)node;
    write_slice(name, space_name(record));
    (void)(wire_space_encode(record, body) == STATUS_OK); /* an empty body is refused by a merge */
}

static uint64_t space_digest(const struct node *node)
{
    return place_spaces_digest(node->spaces);
}

static const struct replicated_list space_list = {
    .prefix = NODE_SYS_SPACE,
    .at = space_at,
    .encode = space_encode,
    .merge = space_merge,
    .digest = space_digest,
    .stores_itself = true /* node_persist.c, with the placement list */
};

const struct node_subsystem node_spaces_subsystem = {.list = &space_list, .linked = space_linked};
