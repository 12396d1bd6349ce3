/* node_settings.c: what an operator asks about settings of namespaces: to see them, to set or
 * delete them. The list and its way to the others are node_space.c's. A change that would give keys
 * another meaning or another place has to see first that there are none.
 *
 * A quorum that has not heard that a namespace is strong takes writes there as it always did. So
 * whoever is told that it is may rely on it only when there is no such quorum any more: all peers
 * are asked once more, and those that have not heard answer with another layout.
 *
 *   keys? --none--> settings written, sent to all --> keys? --everybody has heard--> told
 *
 * All this runs under the namespace lock. Otherwise a key could be written after the check, and
 * two such changes at different peers could undo each other. For the second reason, every patch
 * takes the lock, and merges its settings with the stored ones only then. If cells
 * rule out the lock, the second listing still shows that a quorum has received the patch. */
#include "node_admin_impl.h"
#include "bulk/node_bulk.h"
#include "files.h"
#include "history/node_history.h"
#include "move/node_move.h"
#include "quota/node_quota.h"

#define SPACE_DEFAULT "_default"
#define HISTORY_POLL_US INSTANT_MS(5)

/* Returns a record's settings in the form in which a request names them. */
static struct space_settings space_own(const struct space_record *record)
{
    struct space_settings own = record->settings;

    if (own.set & SPACE_STRONG) {
        own.set = (uint8_t)((own.set & ~SPACE_STRONG) | SPACE_CONFLICT);
        own.conflict = CONFLICT_STRONG;
    }
    return own;
}

static void space_show(struct node *node, const struct space_record *record,
                       struct result_space *shown)
{
    const struct history_policy *policy =
        node_policy(node, slice_of(record->name, record->name_size));
    uint8_t planned;

    shown->name = effects_copy(node->fx, slice_of(record->name, record->name_size));
    shown->own = space_own(record);
    node_space_settings(node, shown->name, &shown->full);
    planned = place_replicas_planned(node->place, node_class(node, shown->name));
    if (shown->own.set & SPACE_REPLICAS)
        shown->own.replicas = planned; /* the stored number only names the class */
    shown->replicas_next = planned == shown->full.replicas ? 0 : planned;
    shown->created_ms = crdt_stamp_ms(record->replicas_stamp);
    shown->used = node_quota_used(node, shown->name);
    shown->is_counting = node_quota_is_counting(node, shown->name);
    if (!policy || policy->keep_ms == 0)
        return;
    shown->history_ms = policy->keep_ms;
    shown->history_bytes = policy->bytes_max;
    shown->history_used =
        node_policy_bytes(policy) + policy->unmarked * swim_alive_count(node->swim);
    shown->since_ms =
        node_policy_is_complete(policy) ? crdt_stamp_ms(node_policy_since(policy)) + 1 : 0;
}

static bool space_is_there(const struct space_record *record)
{
    return record && !record->is_deleted;
}

static void space_list(struct node *node, struct result *result)
{
    uint32_t count = place_spaces_count(node->spaces);
    struct result_space *rows = effects_alloc(node->fx, count * sizeof(*rows) + 1);
    const struct space_record *certs = place_spaces_find(node->spaces, slice_text(CERTS_NAMESPACE));
    const struct space_record *log = place_spaces_find(node->spaces, slice_text(LOG_NAMESPACE));

    for (uint32_t i = 0; i < count; i++)
        if (space_is_there(place_spaces_at(node->spaces, i)) &&
            place_spaces_at(node->spaces, i) != certs && place_spaces_at(node->spaces, i) != log)
            space_show(node, place_spaces_at(node->spaces, i), &rows[result->spaces.count++]);
    result->spaces.items = rows;
}

/* Describes a namespace. One without settings of its own has those of `_default`. */
static void space_describe(struct node *node, struct slice name, struct result_space *shown)
{
    const struct space_record *record = place_spaces_find(node->spaces, name);
    struct space_record unset = {.name_size = (uint8_t)name.size};

    memcpy(unset.name, name.data, name.size);
    space_show(node, space_is_there(record) ? record : &unset, shown);
}

static void space_get(struct node *node, struct slice name, struct result *result)
{
    struct result_space *row = effects_alloc(node->fx, sizeof(*row));

    if (!space_is_there(place_spaces_find(node->spaces, name)) &&
        !slice_equal(name, slice_text(SPACE_DEFAULT))) {
        result->status = STATUS_MISSING;
        return;
    }
    space_describe(node, name, row);
    result->spaces.items = row;
    result->spaces.count = 1;
}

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

/* Tells why settings cannot be, however empty the namespace is. PRECONDITION: it has some, and they
 * were for one that has none. UNSUPPORTED: everything is to be strong. BAD: eviction would free
 * no space, because the namespace keeps history. TYPE: see space_resets_placement. UNREACHABLE: see
 * node_clock_may_misorder. */
static enum status space_check(struct node *node, const struct op *op)
{
    bool is_default = slice_equal(op->ns, slice_text(SPACE_DEFAULT));
    bool is_strong = op->space.settings.conflict == CONFLICT_STRONG;

    if (op->condition & CONDITION_ABSENT && space_is_there(place_spaces_find(node->spaces, op->ns)))
        return STATUS_PRECONDITION;
    if (op->condition & CONDITION_EXISTS &&
        !space_is_there(place_spaces_find(node->spaces, op->ns)))
        return STATUS_MISSING;
    if (node_clock_may_misorder(node))
        return STATUS_UNREACHABLE;
    if (space_resets_placement(node, op))
        return STATUS_TYPE;
    if (is_strong && is_default)
        return STATUS_UNSUPPORTED;
    if (op->space.settings.eviction != EVICTION_NONE && space_will_keep_history(node, op))
        return STATUS_BAD;
    return STATUS_OK;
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
        struct space_settings settings = space_own(&record);

        if (record.is_deleted || !node_space_is_together(node, other) ||
            settings.set & SPACE_REPLICAS || slice_equal(other, name))
            continue;
        settings.set |= SPACE_REPLICAS;
        settings.replicas = node->founding.replicas;
        (void)(node_space_write(node, other, &settings, false) == STATUS_OK);
    }
}

static bool space_sets_history(const struct op *op)
{
    return op->kind == OP_SPACE_PUT && (op->space.has_history || op->space.has_history_bytes);
}

/* Returns whether a PUT changes a history that stays on. Like a patch, it may name only one of the
 * two settings, so a peer that is cut off would bring back the former value of the other. */
static bool space_changes_policy(const struct node *node, const struct op *op)
{
    return space_sets_history(op) && space_will_keep_history(node, op);
}

static enum status space_store_history(struct node *node, const struct op *op)
{
    const struct history_policy *policy = node_policy(node, op->ns);
    bool is_new = op->space.has_history &&
                  !(op->space.is_history_default && node_history_is_set(node, op->ns));
    uint64_t keep_ms = is_new ? op->space.history_ms : policy ? policy->keep_ms : 0;
    uint64_t bytes = op->space.has_history_bytes ? op->space.history_bytes
                     : policy                    ? policy->bytes_max
                                                 : 0;

    if (keep_ms == 0 ? op->space.history_bytes > 0 : op->ns.data[0] == '_')
        return STATUS_NO_HISTORY;
    return op->space.is_dry_run ? STATUS_OK : node_policy_set(node, op->ns, keep_ms, bytes);
}

/* A running backup could no longer read the keys that a strong namespace had at its time. */
static void space_end_snapshots(struct node *node, struct slice ns)
{
    if (place_spaces_is_strong(node->spaces, ns))
        node_snapshots_end(node);
}

/* If the holder of the lock stored a move first and was then cut off or killed, the move would take
 * effect on its return, when the namespace is no longer empty. So other peers store it first. */
static enum status space_publish(struct node *node, const struct op *op,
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
    own.quota = op->space.changes_quota ? own.quota : known.quota;
    own.eviction = op->space.changes_eviction ? own.eviction : known.eviction;
    if (own.eviction != EVICTION_NONE && own.quota >= SPACE_QUOTA_TTL_ONLY)
        own.quota = SPACE_QUOTA_TTL_ONLY - 1;
    own.set = (uint8_t)((own.set | kept) & ~SPACE_QUOTA);
    own.set |= space_quota_word(&own) ? SPACE_QUOTA : 0;
    return own;
}

/* Returns whether a request changes the placement of a strong namespace together with its keys. */
static bool space_moves_keys(const struct node *node, const struct op *op)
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
    for (uint32_t i = 0; i < place_count(node->place); i++) {
        const struct place_record *record = place_at(node->place, i);

        if (record->state != PLACE_OUT && record->state != PLACE_GONE &&
            node_peer_is_full(node, id_prefix(&record->id)))
            return false;
    }
    return node_any_down(node) == 0 && (op->lock || op->space.is_dry_run);
}

/* Stores the settings, and starts a change of the replication factor if one is needed. CONFLICT:
 * the namespace would have to be empty. */
static enum status space_store(struct node *node, const struct op *request, bool is_empty)
{
    struct op whole = *request, *op = &whole;
    struct node_factor_plan plan;
    enum status status;

    if (op->space.is_patch)
        op->space.settings = space_merged(node, op);
    op->space.settings.is_moving = space_moves_keys(node, op);
    is_empty |= op->space.settings.is_moving;
    status = space_check(node, op);
    if (status == STATUS_OK)
        status = node_factor_plan(node, op, is_empty, &plan);
    if (status != STATUS_OK)
        return status;
    if (op->space.settings.is_moving && !space_can_move(node, op))
        return STATUS_RECOVERING;
    if (!is_empty && node_space_moves(node, op->ns, &plan.settings, false))
        return STATUS_CONFLICT;
    if (space_sets_history(op) && (status = space_store_history(node, op)) != STATUS_OK)
        return status;
    if (op->space.is_dry_run)
        return place_spaces_has_room(node->spaces, op->ns) ? STATUS_OK : STATUS_FULL;
    if (node_space_moves(node, op->ns, &plan.settings, false)) {
        node_policy_restart(node, op->ns); /* its rows get another place or another meaning */
        space_end_snapshots(node, op->ns);
    }
    status = space_publish(node, op, &plan.settings);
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
static bool space_needs_listing(struct node *node, const struct op *op)
{
    struct node_factor_plan plan;

    return node_factor_plan(node, op, true, &plan) != STATUS_OK ||
           node_space_moves(node, op->ns, &plan.settings, false);
}

/* Returns NO_SPACE for a change that is in effect, but that a restart could undo. */
static enum status space_saved(const struct node *node, const struct op *op, enum status status)
{
    return status == STATUS_OK && node->is_out_of_reserve && !op->space.is_dry_run ? STATUS_NO_SPACE
                                                                                   : status;
}

void node_space_query(struct node *node, const struct op *op, struct result *result)
{
    if (node->phase != NODE_OPEN || !node->is_founded)
        result->status = STATUS_NOT_READY;
    else if (op->kind == OP_SPACE_LIST)
        space_list(node, result);
    else
        space_get(node, op->ns, result);
}

static bool space_is_ordered(const struct op *op)
{
    return space_is_together(&op->space.settings) ||
           (op->space.settings.set & SPACE_CONFLICT &&
            op->space.settings.conflict == CONFLICT_STRONG);
}

static void space_reply_stored(struct node *node, const struct node_task *task,
                               struct result *result)
{
    struct result_space *row = effects_alloc(node->fx, sizeof(*row));

    memcpy(row, blob_slice(task->object).data, sizeof(*row));
    row->name = effects_copy(node->fx, task->op.ns);
    result->spaces.items = row;
    result->spaces.count = 1;
}

void node_space_reply(struct node *node, struct node_task *task, enum status status)
{
    struct node_outcome outcome = {.status = status};
    bool is_stored = status == STATUS_OK && !task->op.space.is_dry_run;

    if (task->op.kind == OP_SPACE_PUT && (is_stored || status == STATUS_MISMATCH) &&
        !task->is_cancelled) {
        struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

        result->is_created = task->coord.is_created;
        if (status == STATUS_OK)
            space_reply_stored(node, task, result);
        else
            node_factor_others(node, &task->op, result);
        node_task_end(node, task);
        return;
    }
    node_finish(node, task, &outcome);
}

/* Keeps the settings for the reply, because another request may change them during the sync. */
static void space_keep_stored(struct node *node, struct node_task *task)
{
    struct result_space shown = {0};

    space_describe(node, task->op.ns, &shown);
    blob_drop(&task->object);
    task->object = blob_keep(slice_of(&shown, sizeof(shown)));
}

/* Replies when this peer has synced the change. Under the lock, a quorum has already done so. */
static void space_sync(struct node *node, struct node_task *task, enum status status)
{
    if (status == STATUS_OK)
        space_keep_stored(node, task);
    if (status == STATUS_OK && !task->op.space.is_dry_run && !task->op.lock)
        node_persist_for(node, task);
    else
        node_space_reply(node, task, status);
}

/* Returns INCOMPLETE until a quorum has synced the history policy, and a change under the lock. */
static enum status space_confirm(struct node *node, const struct op *op)
{
    if (!node_policy_confirm(node, op->ns))
        return STATUS_INCOMPLETE;
    return op->lock ? node_nslock_save(node, op->lock) : STATUS_OK;
}

/* Finishes a change that involves other peers. */
static void space_end(struct node *node, struct node_task *task, enum status stored)
{
    enum status status = space_saved(node, &task->op, stored);

    if (status == STATUS_OK && !task->op.space.is_dry_run &&
        (status = space_confirm(node, &task->op)) == STATUS_INCOMPLETE) {
        task->list.awaits_history = true;
        node_task_pause_for(node, task, HISTORY_POLL_US);
        return;
    }
    space_sync(node, task, status);
}

void node_space_await_history(struct node *node, struct node_task *task)
{
    space_end(node, task, STATUS_OK);
}

static void space_write(struct node *node, struct node_task *task, bool is_empty)
{
    const struct op *op = &task->op;
    const struct space_settings none = {0};
    enum status status;

    ensure(op->kind == OP_SPACE_PUT || op->kind == OP_SPACE_DELETE);
    if (node_clock_may_misorder(node) || (op->lock && !node_nslock_is_held(node, op->lock))) {
        status = STATUS_UNREACHABLE;
    } else if (op->kind == OP_SPACE_DELETE) {
        if (is_empty) {
            (void)node_policy_set(node, op->ns, 0, 0);
            space_end_snapshots(node, op->ns);
        }
        status = is_empty ? space_publish(node, op, &none) : STATUS_CONFLICT;
    } else {
        task->coord.is_created = !space_is_there(place_spaces_find(node->spaces, op->ns));
        status = space_store(node, op, is_empty);
    }
    if (status != STATUS_OK || op->space.is_dry_run ||
        !(op->lock || op->space.is_patch || space_is_ordered(op))) {
        space_end(node, task, status);
        return;
    }
    task->list.is_set = true;
    node_list_begin(node, task);
}

static void space_log_paused(struct node *node, struct node_task *barrier,
                             const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, barrier->parent);
    enum status status = outcome->status;

    node_task_end(node, barrier);
    if (task && status == STATUS_OK)
        space_write(node, task, false);
    else if (task)
        space_end(node, task, STATUS_UNREACHABLE);
}

/* Has the sequencer install all entries, and make no more. The lock does not stop its own writes,
 * or those whose clients have timed out. */
static void space_pause_log(struct node *node, struct node_task *task)
{
    struct op op = {.kind = OP_UPDATE,
                    .consistency = CONSISTENCY_QUORUM,
                    .kv.update = UPDATE_BARRIER,
                    .is_brief = true,
                    .ns = task->op.ns,
                    .key = slice_text(LOG_PAUSE_KEY)};
    struct node_task *barrier = node_own_task(node, &op, task->deadline);

    if (!barrier) {
        space_end(node, task, STATUS_OVERLOAD);
        return;
    }
    node_task_child(barrier, space_log_paused, task->id, 0);
    node_task_begin(node, barrier);
}

/* Writes the settings, or first starts the request again under the lock if it needs that. */
static void space_lock_or_write(struct node *node, struct node_task *task, bool is_empty)
{
    struct op *op = &task->op;
    bool is_move = op->kind == OP_SPACE_PUT && space_moves_keys(node, op);
    bool needs_lock = is_empty || is_move || op->space.is_patch || space_changes_policy(node, op);

    if (needs_lock && !op->lock && !op->space.is_dry_run &&
        node_nslock_check(node, op) == STATUS_OK) {
        op->space.is_in_place = !is_empty && !is_move;
        node_nslock_ask(node, op, task->ticket);
        node_task_end(node, task);
    } else if (is_move && op->lock && node_space_is_together(node, op->ns)) {
        space_pause_log(node, task);
    } else {
        space_write(node, task, is_empty);
    }
}

static void space_change(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;
    bool is_default = slice_equal(op->ns, slice_text(SPACE_DEFAULT));

    if (op->kind == OP_SPACE_DELETE && !space_is_there(place_spaces_find(node->spaces, op->ns)))
        space_end(node, task, STATUS_MISSING);
    else if (op->kind == OP_SPACE_DELETE && is_default)
        space_write(node, task, true);
    else if (op->kind == OP_SPACE_PUT &&
             (is_default || op->space.is_in_place || !space_needs_listing(node, op)))
        space_lock_or_write(node, task, false);
    else
        node_list_begin(node, task);
}

/* A bucket gets `history_bytes` only if it has no large files and no versioning. That is checked
 * again under the lock, which delays the writes of such keys. */
void node_space_change(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    task->list.seeks_files = op->kind == OP_SPACE_PUT && op->space.history_bytes > 0 &&
                             place_spaces_is_strong(node->spaces, op->ns) &&
                             node_history_limit(node, op->ns) == 0;
    if (task->list.seeks_files)
        node_list_begin(node, task);
    else
        space_change(node, task);
}

void node_space_put(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    if (space_check(node, op) == STATUS_OK &&
        (op->lock || op->space.is_patch || space_is_ordered(op) || space_sets_history(op) ||
         space_needs_listing(node, op))) {
        node_space_change(node, task);
        return;
    }
    task->coord.is_created = !space_is_there(place_spaces_find(node->spaces, op->ns));
    space_sync(node, task, space_saved(node, op, space_store(node, op, false)));
}

static void space_files_listed(struct node *node, struct node_task *task,
                               const struct quorum_output *done)
{
    task->list.seeks_files = false;
    for (uint32_t i = 0; i < done->item_count; i++)
        if (file_key_bars_history_limit(done->items[i].key)) {
            space_end(node, task, STATUS_HISTORY_BYTES);
            return;
        }
    space_change(node, task);
}

/* Returns whether a change that needs an empty namespace would discard its history unasked. */
static bool space_keeps_history(const struct node *node, const struct op *op)
{
    return node_history_is_set(node, op->ns) &&
           !(op->space.has_history && op->space.history_ms == 0);
}

/* Returns whether settings that this peer has proposed have not come back yet. */
static bool space_is_pending(struct node *node, const struct op *op)
{
    return op->kind == OP_SPACE_PUT
               ? !op->space.is_in_place && space_needs_listing(node, op)
               : node_space_moves(node, op->ns, &(struct space_settings){0}, true);
}

void node_space_listed(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    bool is_empty = done->item_count == 0 && !space_keeps_history(node, &task->op);
    enum status status = done->status;

    if (node_list_repeats(node, task, done))
        return;
    if (status == STATUS_OK && task->list.is_set && task->op.lock &&
        space_is_pending(node, &task->op)) {
        node_task_pause(node, task);
    } else if (status != STATUS_OK || task->list.is_set || task->is_cancelled) {
        space_end(node, task, status);
    } else if (task->list.seeks_files) {
        space_files_listed(node, task, done);
    } else {
        space_lock_or_write(node, task, is_empty);
    }
}
