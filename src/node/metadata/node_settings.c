/* node_settings.c: the rules for new settings of a namespace, and how they are stored.
 * node_settings_change.c runs the steps of a change, and runtime/node_space_list.c replicates it.
 */
#include "node_metadata_impl.h"
#include "history/node_history.h"
#include "rebalance/node_move.h"

/* Returns whether a namespace will keep history after a PUT. */
static bool space_will_keep_history(const struct node *node, const struct op *op)
{
    return op->space.has_history ? op->space.history_ms > 0 : node_history_is_set(node, op->ns);
}

/* Returns whether a patch resets `replicas` or `conflict=strong`, which only a value replaces. */
static bool space_resets_placement(const struct node *node, const struct op *op)
{
    unsigned reset = op->space.changes & ~(unsigned)op->space.settings.set;

    return (reset & SPACE_REPLICAS && place_spaces_replicas(node->spaces, op->ns)) ||
           (reset & SPACE_CONFLICT && place_spaces_is_strong(node->spaces, op->ns));
}

/* Returns why a request cannot enable Object Lock, or why the lock forbids its settings. */
static enum status space_check_object_lock(const struct node *node, const struct op *op)
{
    const struct op_space *space = &op->space;

    if (space->locks_objects && !node_history_is_set(node, op->ns))
        return STATUS_NO_HISTORY;
    return node_history_is_locked(node, op->ns) &&
                   ((space->has_history && space->history_ms != HISTORY_FOREVER_MS) ||
                    space->history_bytes > 0 || space->settings.ttl_ms > 0)
               ? STATUS_OBJECT_LOCK
               : STATUS_OK;
}

/* Tells why settings cannot be, however empty the namespace is. PRECONDITION: it has some, and they
 * were for one that has none. UNSUPPORTED: everything is to be strong. BAD: eviction would free
 * no space, because the namespace keeps history. TYPE: see space_resets_placement. UNREACHABLE: see
 * node_clock_check. */
enum status node_space_check(struct node *node, const struct op *op)
{
    bool is_default = slice_equal(op->ns, slice_text(SPACE_DEFAULT));
    bool is_strong = op->space.settings.conflict == CONFLICT_STRONG;

    if (op->condition & CONDITION_ABSENT &&
        node_space_is_there(place_spaces_find(node->spaces, op->ns)))
        return STATUS_PRECONDITION;
    if (op->condition & CONDITION_EXISTS &&
        !node_space_is_there(place_spaces_find(node->spaces, op->ns)))
        return STATUS_MISSING;
    if (node_clock_check(node, op) != STATUS_OK)
        return STATUS_UNREACHABLE;
    if (space_resets_placement(node, op))
        return STATUS_TYPE;
    if (is_strong && is_default)
        return STATUS_UNSUPPORTED;
    if (op->space.settings.eviction != EVICTION_NONE && space_will_keep_history(node, op))
        return STATUS_BAD;
    return space_check_object_lock(node, op);
}

/* Makes _default set `replicas`, so that listings and backups show a changed default. */
static void space_mark_default(struct node *node)
{
    const struct space_record *known = place_spaces_find(node->spaces, slice_text(SPACE_DEFAULT));
    struct space_settings settings = known ? known->settings : (struct space_settings){0};

    if (settings.set & SPACE_REPLICAS)
        return;
    settings.set |= SPACE_REPLICAS;
    settings.replicas = node->founding.replicas; /* names class 0 */
    (void)(node_space_write(node, slice_text(SPACE_DEFAULT), &settings, false) == STATUS_OK);
}

/* Makes the other `together` namespaces set `replicas` too, so that they keep a changed factor if
 * the namespace `name` goes. */
static void space_mark_together(struct node *node, struct slice name)
{
    for (uint32_t i = 0; i < place_spaces_count(node->spaces); i++) {
        struct space_record record = *place_spaces_at(node->spaces, i);
        struct slice other = slice_of(record.name, record.name_size);
        struct space_settings settings = node_space_own(&record);

        if (record.is_deleted || !node_space_is_together(node, other) ||
            settings.set & SPACE_REPLICAS || slice_equal(other, name))
            continue;
        settings.set |= SPACE_REPLICAS;
        settings.replicas = node->founding.replicas;
        (void)(node_space_write(node, other, &settings, false) == STATUS_OK);
    }
}

bool node_space_sets_history(const struct op *op)
{
    return op->kind == OP_SPACE_PUT && (op->space.has_history || op->space.has_history_bytes);
}

/* Returns whether a PUT changes a history that stays on. Like a patch, it may name only one of the
 * two settings, so a peer that is cut off would bring back the former value of the other. */
bool node_space_changes_policy(const struct node *node, const struct op *op)
{
    return node_space_sets_history(op) && space_will_keep_history(node, op);
}

/* Returns how long the history is kept after a PUT. If the operator changes a history to `forever`,
 * it gets a millisecond more than the one that S3 versioning sets, which access keys may erase. */
static uint64_t space_keep_ms(const struct node *node, const struct op *op)
{
    const struct history_policy *policy = node_policy(node, op->ns);
    const struct op_space *space = &op->space;
    uint64_t before = policy ? policy->keep_ms : 0;

    if (!space->has_history || (space->is_history_default && before > 0) ||
        (space->locks_objects && before >= HISTORY_FOREVER_MS))
        return before;
    return space->history_ms + (space->history_ms == HISTORY_FOREVER_MS && policy &&
                                !space->is_history_default &&
                                node_space_is_there(place_spaces_find(node->spaces, op->ns)));
}

static enum status space_store_history(struct node *node, const struct op *op)
{
    const struct history_policy *policy = node_policy(node, op->ns);
    uint64_t keep_ms = space_keep_ms(node, op);
    uint64_t bytes = op->space.has_history_bytes ? op->space.history_bytes
                     : policy                    ? policy->bytes_max
                                                 : 0;

    if (keep_ms == 0 ? op->space.history_bytes > 0 : op->ns.data[0] == '_')
        return STATUS_NO_HISTORY;
    if (op->space.locks_objects && node_cell_depth(node) == 0)
        node_policy_lock(node, op->ns, true);
    return op->space.is_dry_run ? STATUS_OK : node_policy_set(node, op->ns, keep_ms, bytes);
}

/* A running backup could no longer read the keys that a strong namespace had at its time. */
void node_space_end_snapshots(struct node *node, struct slice ns)
{
    if (place_spaces_is_strong(node->spaces, ns))
        node_snapshots_end(node);
}

/* If the holder of the lock stored a move first and was then cut off or killed, the move would take
 * effect on its return, when the namespace is no longer empty. So other peers store it first. */
enum status node_space_publish(struct node *node, const struct op *op,
                               const struct space_settings *settings)
{
    bool is_deleted = op->kind == OP_SPACE_DELETE;

    if (op->lock && node_space_moves(node, op->ns, settings, is_deleted) &&
        (is_deleted || place_spaces_has_room(node->spaces, op->ns))) {
        struct message proposal = node_space_proposal(node, op->ns, settings, is_deleted);

        if (node_nslock_propose(node, op->lock, &proposal))
            return STATUS_OK;
    }
    return node_space_write(node, op->ns, settings, is_deleted);
}

/* Returns the settings of a partial change, completed with the stored ones. `replicas` and
 * `conflict=strong` stay anyway unless a request names them. */
static struct space_settings space_merged(const struct node *node, const struct op *op)
{
    const struct space_record *record = place_spaces_find(node->spaces, op->ns);
    struct space_settings known = record ? record->settings : (struct space_settings){0};
    struct space_settings own = op->space.settings;
    unsigned kept = known.set & SPACE_ALL & ~(op->space.changes | SPACE_REPLICAS);

    if (known.set & SPACE_STRONG || space_is_together(&own))
        kept &= ~SPACE_CONFLICT;
    own.consistency = kept & SPACE_CONSISTENCY ? known.consistency : own.consistency;
    own.conflict = kept & SPACE_CONFLICT ? known.conflict : own.conflict;
    own.ttl_ms = kept & SPACE_TTL ? known.ttl_ms : own.ttl_ms;
    own.balance = kept & SPACE_BALANCE ? known.balance : own.balance;
    own.sloppy = kept & SPACE_SLOPPY ? known.sloppy : own.sloppy;
    if (op->space.is_bucket_default && known.bucket != BUCKET_UNSET)
        own.bucket = known.bucket;
    own.quota = op->space.changes_quota ? own.quota : known.quota;
    own.eviction = op->space.changes_eviction ? own.eviction : known.eviction;
    if (own.eviction != EVICTION_NONE && own.quota >> SPACE_QUOTA_BITS != 0)
        own.quota = (UINT64_C(1) << SPACE_QUOTA_BITS) - 1;
    own.set = (uint8_t)((own.set | kept) & ~SPACE_QUOTA);
    own.set |= space_quota_word(&own) ? SPACE_QUOTA : 0;
    return own;
}

/* Returns whether a request changes the placement of a strong namespace together with its keys. */
bool node_space_moves_keys(const struct node *node, const struct op *op)
{
    const struct space_settings *own = &op->space.settings;

    return own->is_moving && own->placement != PLACEMENT_UNSET &&
           space_is_together(own) != node_space_is_together(node, op->ns) &&
           place_spaces_is_strong(node->spaces, op->ns) && !node_history_is_set(node, op->ns) &&
           !space_will_keep_history(node, op) &&
           (!(own->set & SPACE_CONFLICT) || own->conflict == CONFLICT_STRONG);
}

/* A move needs the lock, and it would wait for a peer that is down. */
static bool space_can_move(struct node *node, const struct op *op)
{
    place_each (record, node->place)
        if (record->state != PLACE_OUT && record->state != PLACE_GONE &&
            node_peer_is_full(node, id_prefix(&record->id)))
            return false;
    return node_any_down(node) == 0 && (op->lock || op->space.is_dry_run);
}

/* Returns whether new settings would exceed the number of quotas. */
static bool space_is_too_many(const struct node *node, const struct op *op)
{
    const struct space_record *known = place_spaces_find(node->spaces, op->ns);
    uint32_t quotas = 0;

    place_spaces_each (record, node->spaces)
        quotas += record != known && record->settings.quota > 0;
    return op->space.settings.quota > 0 && quotas >= QUOTAS_MAX;
}

/* Stores the settings, and starts a change of the replication factor if one is needed. CONFLICT:
 * the namespace would have to be empty. */
enum status node_space_store(struct node *node, const struct op *request, bool is_empty)
{
    struct op whole = *request, *op = &whole;
    struct node_factor_plan plan;
    enum status status;

    if (op->space.is_patch)
        op->space.settings = space_merged(node, op);
    op->space.settings.is_moving = node_space_moves_keys(node, op);
    is_empty |= op->space.settings.is_moving;
    status = node_space_check(node, op);
    if (status == STATUS_OK && space_is_too_many(node, op))
        return STATUS_FULL;
    if (status == STATUS_OK)
        status = node_factor_plan(node, op, is_empty, &plan);
    if (status != STATUS_OK)
        return status;
    if (op->space.settings.is_moving && !space_can_move(node, op))
        return STATUS_RECOVERING;
    if (!is_empty && node_space_moves(node, op->ns, &plan.settings, false))
        return STATUS_CONFLICT;
    if (node_space_sets_history(op) && (status = space_store_history(node, op)) != STATUS_OK)
        return status;
    if (op->space.is_dry_run)
        return place_spaces_has_room(node->spaces, op->ns) ? STATUS_OK : STATUS_FULL;
    if (node_space_moves(node, op->ns, &plan.settings, false)) {
        node_policy_restart(node, op->ns); /* its rows get another place or another meaning */
        node_space_end_snapshots(node, op->ns);
    }
    status = node_space_publish(node, op, &plan.settings);
    if (status == STATUS_OK && plan.resize.replicas > 0) {
        node_trace(node, TRACE_RESIZE_QUEUED, place_replicas(node->place, plan.resize.class),
                   plan.resize.replicas, 0);
        node_place_resize(node, plan.resize);
        if (plan.resize.class == 0)
            space_mark_default(node);
        else if (space_is_together(&plan.settings))
            space_mark_together(node, op->ns);
    }
    return status;
}

/* Returns whether the effect of a PUT depends on whether the namespace is empty. */
bool node_space_needs_listing(struct node *node, const struct op *op)
{
    struct node_factor_plan plan;

    return node_factor_plan(node, op, true, &plan) != STATUS_OK ||
           node_space_moves(node, op->ns, &plan.settings, false);
}
