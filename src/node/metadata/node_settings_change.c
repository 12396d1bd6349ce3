/* node_settings_change.c: the steps of setting or deleting the settings of a namespace. A change
 * that would give keys another meaning or another placement must first see that there are none.
 *
 * A quorum that does not know that a namespace is strong accepts writes there as before. The client
 * may therefore rely on the change only when no such quorum is left. So all peers are asked once
 * more, and those that lack the settings answer with another layout.
 *
 *   [FILES] --> [KEYS] --> settings written and sent --> [PROBE] --> [CONFIRM] --> reply
 *
 * All this runs under the namespace lock. Otherwise a key could be written after the check, and
 * two such changes at different peers could undo each other. For the second reason, every patch
 * takes the lock, and merges its settings with the stored ones only then. If cells
 * rule out the lock, the probe still shows that a quorum has received the patch. */
#include "node_metadata_impl.h"
#include "files.h"
#include "history/node_history.h"

#define HISTORY_POLL_US INSTANT_MS(5)

struct task_settings {
    struct task_listing listing;
    enum settings_stage {
        SETTINGS_FILES,  /* lists the keys that would rule out `history_bytes` */
        SETTINGS_KEYS,   /* lists one key, if there is any */
        SETTINGS_PROBE,  /* finds the peers that lack the new settings */
        SETTINGS_CONFIRM /* waits until a quorum has stored them */
    } stage;
    bool is_created;
    bool is_deleting; /* the deletion has been proposed, and the history is still there */
};
#define SETTINGS(task) TASK_STATE(task, struct task_settings)

static void space_resume(struct node *node, struct node_task *task);
static void space_listed(struct node *node, struct node_task *task,
                         const struct quorum_output *done);
static void space_reply(struct node *node, struct node_task *task, enum status status);
static const struct task_handlers space_handlers = {
    .begin = space_resume, .stored = space_reply, .answered = space_listed};

static void space_list_keys(struct node *node, struct node_task *task, enum settings_stage stage)
{
    struct op_list first = {.limit = 1};
    struct op_list files = {.prefix = slice_text(FILE_RESERVED), .limit = FILE_BUCKET_SETTINGS + 1};

    SETTINGS(task)->stage = stage;
    LISTING(task)->is_probe = stage == SETTINGS_PROBE;
    task->op.consistency = CONSISTENCY_QUORUM;
    if (stage != SETTINGS_PROBE && node_space_is_moving(node, task->op.ns))
        node_task_fail(node, task, STATUS_BUSY);
    else
        node_list_page(node, task, stage == SETTINGS_FILES ? &files : &first);
}

/* Returns NO_SPACE for a change that is in effect, but that a restart could undo. */
static enum status space_saved(const struct node *node, const struct op *op, enum status status)
{
    return status == STATUS_OK && node->is_out_of_reserve && !op->space.is_dry_run ? STATUS_NO_SPACE
                                                                                   : status;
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

static void space_reply(struct node *node, struct node_task *task, enum status status)
{
    struct node_outcome outcome = {.status = status};
    bool is_stored = status == STATUS_OK && !task->op.space.is_dry_run;

    if (task->op.kind == OP_SPACE_PUT && (is_stored || status == STATUS_MISMATCH) &&
        !task->is_cancelled) {
        struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

        result->is_created = SETTINGS(task)->is_created;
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

    node_space_describe(node, task->op.ns, &shown);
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
        space_reply(node, task, status);
}

/* Returns INCOMPLETE until a quorum has synced the history policy, and a change under the lock. */
static enum status space_confirm(struct node *node, const struct op *op)
{
    if (!node_policy_confirm(node, op->ns))
        return STATUS_INCOMPLETE;
    return op->lock ? node_nslock_save(node, op->lock) : STATUS_OK;
}

/* Discards the history of a namespace that has been deleted, and returns whether it has been. This
 * must not happen earlier: if the deletion failed, it would destroy versions written afterwards. */
static bool space_discard_history(struct node *node, struct slice ns)
{
    const struct space_record *record = place_spaces_find(node->spaces, ns);

    if (!record || !record->is_deleted)
        return false;
    node_policy_lock(node, ns, false);
    (void)node_policy_set(node, ns, 0, 0);
    return true;
}

/* Finishes a change that involves other peers. */
static void space_end(struct node *node, struct node_task *task, enum status stored)
{
    enum status status = space_saved(node, &task->op, stored);

    /* Once the lock is lost, the history may be that of a new namespace with the same name. */
    if (SETTINGS(task)->is_deleting &&
        (!task->op.lock || node_nslock_is_held(node, task->op.lock)) &&
        space_discard_history(node, task->op.ns))
        SETTINGS(task)->is_deleting = false;
    if (status == STATUS_OK && !task->op.space.is_dry_run &&
        (status = space_confirm(node, &task->op)) == STATUS_INCOMPLETE) {
        SETTINGS(task)->stage = SETTINGS_CONFIRM;
        node_task_pause_for(node, task, HISTORY_POLL_US);
        return;
    }
    space_sync(node, task, status);
}

static void space_resume(struct node *node, struct node_task *task)
{
    if (!node_request_prepare(node, task))
        return;
    if (SETTINGS(task)->stage == SETTINGS_CONFIRM)
        space_end(node, task, STATUS_OK);
    else
        space_list_keys(node, task, SETTINGS(task)->stage);
}

static void space_write(struct node *node, struct node_task *task, bool is_empty)
{
    const struct op *op = &task->op;
    const struct space_settings none = {0};
    enum status status;

    ensure(op->kind == OP_SPACE_PUT || op->kind == OP_SPACE_DELETE);
    if (node_clock_check(node, op) != STATUS_OK ||
        (op->lock && !node_nslock_is_held(node, op->lock))) {
        status = STATUS_UNREACHABLE;
    } else if (op->kind == OP_SPACE_DELETE) {
        SETTINGS(task)->is_deleting = is_empty;
        if (is_empty)
            node_space_end_snapshots(node, op->ns);
        status = is_empty ? node_space_publish(node, op, &none) : STATUS_CONFLICT;
    } else {
        if (op->lock && !op->space.is_dry_run) /* the peer that deleted it may have crashed */
            (void)space_discard_history(node, op->ns);
        SETTINGS(task)->is_created = !node_space_is_there(place_spaces_find(node->spaces, op->ns));
        status = node_space_store(node, op, is_empty);
    }
    if (status != STATUS_OK || op->space.is_dry_run ||
        !(op->lock || op->space.is_patch || space_is_ordered(op))) {
        space_end(node, task, status);
        return;
    }
    space_list_keys(node, task, SETTINGS_PROBE);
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
    bool is_move = op->kind == OP_SPACE_PUT && node_space_moves_keys(node, op);
    bool needs_lock =
        is_empty || is_move || op->space.is_patch || node_space_changes_policy(node, op);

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

    if (op->kind == OP_SPACE_DELETE &&
        !node_space_is_there(place_spaces_find(node->spaces, op->ns)))
        space_end(node, task, STATUS_MISSING);
    else if (op->kind == OP_SPACE_DELETE && is_default)
        space_write(node, task, true);
    else if (op->kind == OP_SPACE_PUT &&
             (is_default || op->space.is_in_place || !node_space_needs_listing(node, op)))
        space_lock_or_write(node, task, false);
    else
        space_list_keys(node, task, SETTINGS_KEYS);
}

/* A bucket gets `history_bytes` only if it has no large files and no versioning. That is checked
 * again under the lock, which delays the writes of such keys. */
void node_space_change(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    task->handlers = &space_handlers;
    if (op->kind == OP_SPACE_PUT && op->space.history_bytes > 0 &&
        place_spaces_is_strong(node->spaces, op->ns) && node_history_limit(node, op->ns) == 0)
        space_list_keys(node, task, SETTINGS_FILES);
    else
        space_change(node, task);
}

void node_space_put(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    task->handlers = &space_handlers;
    if (node_space_check(node, op) == STATUS_OK &&
        (op->lock || op->space.is_patch || space_is_ordered(op) || node_space_sets_history(op) ||
         node_space_needs_listing(node, op))) {
        node_space_change(node, task);
        return;
    }
    SETTINGS(task)->is_created = !node_space_is_there(place_spaces_find(node->spaces, op->ns));
    space_sync(node, task, space_saved(node, op, node_space_store(node, op, false)));
}

static void space_files_listed(struct node *node, struct node_task *task,
                               const struct quorum_output *done)
{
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
    const struct space_record *record = place_spaces_find(node->spaces, op->ns);

    return node_history_is_set(node, op->ns) && !(record && record->is_deleted) &&
           !(op->space.has_history && op->space.history_ms == 0);
}

/* Returns whether settings that this peer has proposed have not come back yet. */
static bool space_is_pending(struct node *node, const struct op *op)
{
    return op->kind == OP_SPACE_PUT
               ? !op->space.is_in_place && node_space_needs_listing(node, op)
               : node_space_moves(node, op->ns, &(struct space_settings){0}, true);
}

static void space_listed(struct node *node, struct node_task *task,
                         const struct quorum_output *done)
{
    bool is_empty = done->item_count == 0 && !space_keeps_history(node, &task->op);
    enum status status = done->status;

    if (node_list_repeats(node, task, done))
        return;
    if (status == STATUS_OK && LISTING(task)->is_probe && task->op.lock &&
        space_is_pending(node, &task->op)) {
        node_task_pause(node, task);
    } else if (status != STATUS_OK || LISTING(task)->is_probe || task->is_cancelled) {
        space_end(node, task, status);
    } else if (SETTINGS(task)->stage == SETTINGS_FILES) {
        space_files_listed(node, task, done);
    } else {
        space_lock_or_write(node, task, is_empty);
    }
}
