/* node_past_key.c: reads one head at a past time, or lists its versions.
 *
 * A strong key's retained rows may include versions that a minority accepted and that were never
 * chosen. Each version names the one before it, and is proposed only when that one is chosen. So
 * the reader follows these links from a final head:
 *
 *   HEAD: read the head --not final--> CLOSE: a Paxos round --> FOLLOW the links <--> PROBE
 *
 * A missing link is an error, never an older version. In a long history, a PROBE skips ahead by
 * binary search: the version that any row names as its predecessor is chosen.
 *
 * An eventual key has no such order. If its HEAD is too new, its state at a time is the MERGE of
 * all states up to it. */
#include "node_past_impl.h"
#include "log/node_log.h"

#define ROWS_FEW 16u
#define STEPS_LINEAR 3u /* before the first probe */
#define GAP_PAUSE_US INSTANT_MS(50)

enum stage {
    STAGE_HEAD,
    STAGE_CLOSE,
    STAGE_FOLLOW,
    STAGE_PROBE,
    STAGE_MERGE,
    STAGE_FIND,
    STAGE_ERASE
};

static node_task_done key_heard;

/* Returns what stands for an erased version. A backup gets the head, because it must not lose the
 * key. Others get a row that reads as absent, but shows a rollback that there was a value. */
static struct slice key_erased(struct node *node, struct node_task *task)
{
    const struct crdt_value value = {.kind = CRDT_TOMBSTONE, .expires = CRDT_PURGED};
    struct crdt_object *object = &node->object_b;
    struct blob *row;

    if (task->object) {
        task->past->later_count = 1;
        return blob_slice(task->object);
    }
    crdt_object_clear(object);
    if (crdt_object_write(object, NULL, CRDT_PURGE_ACTOR, 1, &value) != STATUS_OK)
        ensure_unreachable();
    row = node_object_blob(object);
    effects_hold_blob(node->fx, row);
    return blob_slice(row);
}

static void key_finish(struct node *node, struct node_task *task, struct slice object)
{
    if (task->op.kind == OP_VERSIONS)
        node_versions_reply(node, task, NULL);
    else
        node_past_finish(node, task, object);
}

/* Returns the time before which replaced versions are ignored. A list shows only the namespace's
 * own history: the policy of a backup may reach further back than the rows that are left. */
static uint64_t key_horizon(const struct node *node, const struct op *op)
{
    const struct history_policy *own = node_policy(node, op->ns);

    if (op->kind != OP_VERSIONS)
        return node_history_horizon(node, op->ns);
    return own && node_policy_is_complete(own) ? own->horizon : UINT64_MAX;
}

/* Returns the number to compare with past->purged. Readers skip the versions below that, because a
 * former replica that owns the key again may have some that the purge did not reach. */
static uint64_t key_position(const struct version *version)
{
    return version->revision ? version->revision : version->sequence;
}

/* Scans the versions up to `time`, newest first, or continues the previous scan if that is 0. */
static void key_scan(struct node *node, struct node_task *task, enum stage stage,
                     const uint64_t *time)
{
    struct past *past = task->past;
    struct op op = node_past_op(task, OP_SCAN);
    uint8_t name[VERSION_NAME_MAX];

    past->stage = (uint8_t)stage;
    op.scan.rows = SCAN_VERSIONS;
    op.scan.omits_later = task->op.kind == OP_GET && !past->is_closed;
    op.scan.after =
        time ? node_version_prefix(task->op.key, *time, name) : buffer_slice(&past->after);
    op.scan.limit = task->op.kind == OP_VERSIONS ? task->op.versions.limit + ROWS_FEW
                    : time                       ? ROWS_FEW
                                                 : SCAN_ROWS_MAX;
    node_past_child(node, task, &op, key_heard, 0);
}

static void key_read_head(struct node *node, struct node_task *task)
{
    struct op op = node_past_op(task, OP_SCAN);

    op.scan.is_single_row = true;
    op.scan.is_backup = node_past_is_backup(&task->op);
    task->past->stage = STAGE_HEAD;
    node_past_child(node, task, &op, key_heard, 0);
}

/* --- strong keys */

/* The round also gives the head to lagging replicas, which then retain their own. */
static void key_close(struct node *node, struct node_task *task)
{
    struct op op = node_past_op(task, OP_GET);

    op.kv.closes = op.at;
    op.at = 0;
    task->past->stage = STAGE_CLOSE;
    task->past->is_closed = true;
    node_past_child(node, task, &op, key_heard, 0);
}

/* Takes the next chosen version. Returns false if the task has finished. */
static bool key_take(struct node *node, struct node_task *task, const struct version *version)
{
    struct past *past = task->past;
    bool is_listing = task->op.kind == OP_VERSIONS;

    if (is_listing && !node_versions_add(node, task, version)) {
        node_versions_reply(node, task, &past->wanted);
        return false;
    }
    past->wanted = version->is_purged ? (struct dot){0} : version->previous;
    if (is_listing &&
        (version->time <= key_horizon(node, &task->op) || past->wanted.actor == VERSION_LOST))
        past->wanted = (struct dot){0}; /* the one before is not part of the history */
    if (past->wanted.actor == VERSION_LOST && version->time > task->op.at) {
        node_task_fail(node, task, STATUS_NO_HISTORY);
        return false;
    }
    if (is_listing || (version->time > task->op.at && past->wanted.actor != 0))
        return true;
    key_finish(node, task,
               version->time > task->op.at ? SLICE_NONE
               : version->is_erased        ? key_erased(node, task)
                                           : version->object);
    return false;
}

/* Returns the id at which a list continues, or that an OP_GET names. */
static struct dot key_first(const struct op *op)
{
    struct dot from = op->kind == OP_VERSIONS       ? op->versions.from
                      : op->kv.past == PAST_VERSION ? op->kv.version
                                                    : (struct dot){0};

    return from.actor == 0 && from.stamp == 0 ? (struct dot){0, VERSION_CURRENT} : from;
}

static void key_from_head(struct node *node, struct node_task *task, struct slice head)
{
    bool is_strong = node_space_is_strong(node, task->op.ns, task->op.key);
    struct dot from = key_first(&task->op);
    struct version version;

    if (!node_version_of(node, head, &version) ||
        crdt_object_decode(head, &node->object_b) != STATUS_OK) {
        node_task_fail(node, task, STATUS_CORRUPT);
        return;
    }
    task->past->purged = crdt_object_last_purge(&node->object_b);
    if (task->past->purged > key_position(&version))
        task->past->purged = key_position(&version);
    if (task->op.kind == OP_GET ? task->op.kv.past != PAST_AT : !is_strong) {
        key_scan(node, task, STAGE_FIND, &from.stamp);
        return;
    }
    if (task->op.kind == OP_GET && node_history_is_far(node, version.time)) {
        /* It was written at an unknown time, which may be before or after that of the read. */
        task->past->later_count = 1;
        task->past->has_misdated = node_history_is_set(node, task->op.ns);
        if (node_past_is_backup(&task->op))
            key_finish(node, task, version.object);
        else
            node_task_fail(node, task, STATUS_MISDATED);
        return;
    }
    if (!is_strong) {
        task->past->misdated_until = crdt_object_misdated_until(&node->object_b);
        if (version.time > task->op.at)
            key_scan(node, task, STAGE_MERGE, &task->op.at);
        else
            key_finish(node, task, head);
        return;
    }
    task->past->low = task->op.at;
    if (node_past_is_backup(&task->op) && version.time > task->op.at)
        task->object = blob_keep(version.object);
    if (key_take(node, task, &version))
        key_scan(node, task, STAGE_FOLLOW, &task->past->wanted.stamp);
}

/* Continues with a probe halfway to the wanted time, or else with the wanted version itself. */
static void key_search(struct node *node, struct node_task *task)
{
    struct past *past = task->past;
    uint64_t middle = past->low + (past->wanted.stamp - past->low) / 2;

    if (past->stage == STAGE_FOLLOW && past->steps > STEPS_LINEAR && task->op.kind == OP_GET &&
        past->wanted.stamp > past->low)
        key_scan(node, task, STAGE_PROBE, &middle);
    else
        key_scan(node, task, STAGE_FOLLOW, &past->wanted.stamp);
}

/* The replicas that answered lack a chosen version. Another one has it, or one has it as its head,
 * or garbage collection has just removed it. */
static void key_gap(struct node *node, struct node_task *task)
{
    task->retry.was_unreachable = true;
    node_task_pause_for(node, task, GAP_PAUSE_US);
}

/* A failed erasure may have reached only a minority. It is completed before a list omits the
 * version, or the retry of an S3 delete would find nothing to do. */
static void key_erase(struct node *node, struct node_task *task)
{
    struct op op = node_past_op(task, OP_PURGE);

    op.at = 0;
    op.purge.version = task->past->wanted;
    task->past->erased = task->past->wanted.actor;
    task->past->stage = STAGE_ERASE;
    node_past_child(node, task, &op, key_heard, 0);
}

/* Returns the versions of a retained row that the task needs, from the wanted one backwards. */
static const struct version *key_wanted_in(struct node *node, const struct node_task *task,
                                           const struct version *row, uint32_t *count)
{
    const struct op *op = &task->op;
    struct log_run_query query = {.last = task->past->wanted, .at = op->at, .limit = 1};

    if (op->kind == OP_VERSIONS)
        query = (struct log_run_query){query.last, UINT64_MAX,
                                       op->versions.limit + 1 - task->past->count, true};
    return node_log_run_versions(node, row, &query, count);
}

static void key_follow(struct node *node, struct node_task *task, const struct result_scan *page)
{
    struct past *past = task->past;
    SCRATCH struct crdt_object row;
    const struct version *chosen;
    struct version version;
    bool has_moved = false, has_passed = false;
    uint32_t count;

    for (uint32_t i = 0; i < page->item_count; i++) {
        if (!node_version_open(node, &page->items[i], &row, &version))
            continue;
        node_versions_note_writer(task, &row);
        has_passed |= version.time != 0 && version.time < past->wanted.stamp;
        chosen = key_wanted_in(node, task, &version, &count);
        if (past->wanted.actor == 0 || count == 0)
            continue;
        if (task->op.kind == OP_VERSIONS && version.is_erased && !version.is_purged &&
            page->items[i].is_apart && past->erased != version.revision) {
            key_erase(node, task);
            return;
        }
        for (uint32_t k = 0; k < count && past->wanted.actor != 0; k++)
            if (!key_take(node, task, &chosen[k]))
                return;
        has_moved = true;
        has_passed = false;
    }
    if (past->wanted.actor == 0)
        key_finish(node, task, SLICE_NONE);
    else if (!page->is_truncated)
        key_gap(node, task);
    else if (has_passed) /* a run that begins without a time sorts behind all rows that have one */
        key_scan(node, task, STAGE_FOLLOW, &(uint64_t){0});
    else if (has_moved)
        key_search(node, task);
    else
        key_scan(node, task, STAGE_FOLLOW, NULL);
}

static void key_probed(struct node *node, struct node_task *task, const struct result_scan *page)
{
    struct past *past = task->past;
    SCRATCH struct crdt_object row;
    struct version version;

    if (page->item_count > 0 && node_version_open(node, page->items, &row, &version) &&
        !version.is_purged && version.previous.stamp > task->op.at)
        past->wanted = version.previous;
    else
        past->low += (past->wanted.stamp - past->low) / 2;
    key_search(node, task);
}

/* --- eventual keys */

/* Merges the states of a page into task->object. If all replicas have answered, the states of one
 * request timeout contain every write that a quorum had acknowledged. */
static void key_merge(struct node *node, struct node_task *task, const struct result_scan *page)
{
    struct crdt_object *merged = &node->object_a, *state = &node->object_b;
    uint64_t horizon = key_horizon(node, &task->op);
    struct past *past = task->past;
    struct version version;
    bool is_enough = false;

    if (crdt_object_decode(blob_slice(task->object), merged) != STATUS_OK)
        ensure_unreachable();
    for (uint32_t i = 0; i < page->item_count; i++) {
        if (!node_version_open(node, &page->items[i], state, &version) ||
            version.until <= horizon || key_position(&version) < past->purged)
            continue;
        past->newest = past->newest ? past->newest : version.time;
        is_enough = page->has_all_replicas &&
                    version.time + crdt_stamp_of(REQUEST_TIMEOUT_MAX_MS) < past->newest;
        if (crdt_object_decode(version.object, state) != STATUS_OK ||
            (!crdt_object_dominates(merged, state) &&
             crdt_object_merge(merged, state) != STATUS_OK))
            past->status = STATUS_CORRUPT;
    }
    if (task->object)
        effects_hold_blob(node->fx, task->object); /* `merged` points into it */
    task->object = node_object_blob(merged);
    if (node_past_fails(node, task))
        return;
    if (page->is_truncated && !is_enough)
        key_scan(node, task, STAGE_MERGE, NULL);
    else if (past->misdated_until > crdt_object_misdated_until(merged))
        node_task_fail(node, task, STATUS_MISDATED); /* a later date may hide the right version */
    else
        key_finish(node, task, blob_slice(task->object));
}

/* Returns the version of a retained row that an OP_GET names by other means than a time, or NULL.
 */
static const struct version *key_match(struct node *node, const struct op *op,
                                       const struct version *row)
{
    struct log_run_query query = {.last = op->kv.version, .at = UINT64_MAX, .limit = 1};
    uint32_t count;

    if (op->kv.past == PAST_VERSION)
        row = node_log_run_versions(node, row, &query, &count);
    else
        count = crdt_object_decode(row->object, &node->object_b) == STATUS_OK &&
                !crdt_object_is_dead(&node->object_b, 0);
    return count > 0 ? row : NULL;
}

/* Looks for one version, or lists those of an eventual key. Neither needs the links. */
static void key_find(struct node *node, struct node_task *task, const struct result_scan *page)
{
    uint64_t horizon = key_horizon(node, &task->op);
    SCRATCH struct crdt_object row;
    struct version version = {.time = UINT64_MAX};
    const struct version *match;

    for (uint32_t i = 0; i < page->item_count; i++) {
        if (!node_version_open(node, &page->items[i], &row, &version))
            continue;
        node_versions_note_writer(task, &row);
        if ((version.until <= horizon && version.until != VERSION_CURRENT) ||
            key_position(&version) < task->past->purged)
            continue;
        if (task->op.kind == OP_GET && (match = key_match(node, &task->op, &version))) {
            key_finish(node, task, match->object);
            return;
        }
        if (task->op.kind == OP_VERSIONS && !node_versions_add(node, task, &version)) {
            node_versions_reply(node, task, &(struct dot){0, version.time});
            return;
        }
    }
    if (page->is_truncated && !(task->op.kind == OP_GET && task->op.kv.past == PAST_VERSION &&
                                version.time < task->op.kv.version.stamp))
        key_scan(node, task, STAGE_FIND, NULL);
    else
        key_finish(node, task, SLICE_NONE);
}

/* --- the steps */

static void key_heard(struct node *node, struct node_task *child,
                      const struct node_outcome *outcome)
{
    struct node_task *task = node_past_parent(node, child, outcome);
    const struct result_scan *page = outcome->page;

    node_task_end(node, child);
    if (task && page && outcome->status == STATUS_OK)
        node_past_continue(task->past, page);
    /* If the policy has ended meanwhile, the head may be a later version without a time. */
    if (task && task->op.at != 0 && !node_history_covers(node, task->op.ns, task->op.at))
        task->past->status = STATUS_NO_HISTORY;
    if (!task || node_past_fails(node, task))
        return;
    if (task->past->stage == STAGE_CLOSE)
        key_from_head(node, task, outcome->object);
    else if (task->past->stage == STAGE_ERASE)
        key_scan(node, task, STAGE_FOLLOW, &task->past->wanted.stamp);
    else if (!page)
        ensure_unreachable();
    else if (task->past->stage == STAGE_FOLLOW)
        key_follow(node, task, page);
    else if (task->past->stage == STAGE_PROBE)
        key_probed(node, task, page);
    else if (task->past->stage == STAGE_MERGE)
        key_merge(node, task, page);
    else if (task->past->stage == STAGE_FIND)
        key_find(node, task, page);
    else if (page->item_count > 0 && node_scan_is_doubt(page->items[0].object))
        key_close(node, task);
    else
        key_from_head(node, task, page->item_count > 0 ? page->items[0].object : SLICE_NONE);
}

void node_past_key_begin(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;
    bool is_strong = node_space_is_strong(node, op->ns, op->key);
    struct dot from = key_first(op);

    blob_drop(&task->object);
    if (op->kind == OP_GET && op->kv.past == PAST_LAST_VALUE) {
        key_scan(node, task, STAGE_FIND, &from.stamp);
    } else if (op->kind == OP_VERSIONS && is_strong && from.actor != 0) {
        task->past->wanted = from;
        key_scan(node, task, STAGE_FOLLOW, &from.stamp);
    } else if (is_strong && task->retry.was_unreachable) {
        key_close(node, task);
    } else if (op->kind == OP_GET && op->kv.body.size > 0) {
        key_from_head(node, task, op->kv.body);
    } else {
        key_read_head(node, task);
    }
}
