/* node_retain.c: a replica keeps every version that it overwrites (node_history.h). An acknowledged
 * version is thus on a quorum for good, at each replica as its head or as a retained row.
 *
 * The retained row is written in the same commit as the new head. It may exist already, because
 * anti-entropy copies such rows, and the partition's digest must then replace its fingerprint. So a
 * task looks that row up when it loads the head, and may have to wait for the disk again. The
 * lookup is left out if the head is newer than all of its retained rows.
 */
#include <stdlib.h>

#include "node_core_impl.h"

#define MARKS_PER_TOTAL 32u       /* a mark is this part of the history, but at least */
#define MARK_BYTES_MIN (1u << 20) /* this, or that part of a smaller history_bytes */

/* The version that a task has loaded. It lives until the end of the step. */
struct retained {
    struct version version;
    struct slice name, row_key;
};

static uint32_t *retain_changes(struct node *node, struct slice row_key)
{
    return &node->history.changes[hash_xxh64(0, row_key.data, row_key.size) % HISTORY_SLOTS];
}

static uint64_t retain_id(struct slice row_key)
{
    return hash_xxh64(1, row_key.data, row_key.size) | 1;
}

void node_retain_changed(struct node *node, struct slice row_key)
{
    if (node->history.count > 0 && store_key_is_version(row_key))
        ++*retain_changes(node, row_key);
}

static uint64_t *retain_newest(struct node *node, uint64_t head_hash)
{
    return &node->history.newest[head_hash % HISTORY_HEAD_SLOTS];
}

static void retain_note(struct node *node, uint64_t head_hash, uint64_t time)
{
    uint64_t *newest = retain_newest(node, head_hash);

    *newest = *newest > time ? *newest : time;
}

/* An ordinary overwrite leaves a head that is newer than the row it retains, so it notes nothing.
 * A missing or damaged head may have been newer than `next`. */
void node_retain_written(struct node *node, const struct node_task *task,
                         const struct crdt_object *next, bool is_retained)
{
    uint64_t time = task->old.retained ? task->old.retained->version.time : 0, head_hash;
    uint64_t next_time = next ? crdt_object_time(next) : time;
    struct slice name = task->op.key;

    if (store_name_is_version(name)) {
        if (node_version_locate(name, &head_hash, &time))
            retain_note(node, head_hash, time);
    } else if (time == 0) {
        if (node_history_is_on(node, task->op.ns))
            retain_note(node, hash_xxh64(0, name.data, name.size), node->clock.last);
    } else if (next_time < time || time > node->clock.last || (next_time == time && is_retained)) {
        retain_note(node, hash_xxh64(0, name.data, name.size), time);
    }
}

static bool retain_may_exist(struct node *node, struct slice head, uint64_t time)
{
    struct node_history *history = &node->history;

    if (!history->newest && node->clocks.is_known) { /* stored rows may be after a wrong clock */
        history->newest = calloc(HISTORY_HEAD_SLOTS, sizeof(*history->newest));
        history->newest_since = node_stamp(node);
    }
    return !history->newest || time <= history->newest_since || time > node->clock.last ||
           time <= *retain_newest(node, hash_xxh64(0, head.data, head.size));
}

/* A damaged row counts as absent, like any that a write replaces. */
void node_retain_found(struct node *node, struct node_task *task, struct slice row_key,
                       enum status status, struct slice row)
{
    struct version_row *known = &task->old.version_row;
    SCRATCH struct crdt_object object;

    *known =
        (struct version_row){.id = retain_id(row_key), .changes = *retain_changes(node, row_key)};
    if (status != STATUS_OK || crdt_object_decode(row, &object) != STATUS_OK)
        return;
    known->size = (uint32_t)row.size;
    known->until = crdt_object_stamp_max(&object);
    known->fingerprint = crdt_object_fingerprint(node->founding.hash_seed, row_key, &object);
    for (unsigned i = 0; i < object.value_count; i++)
        if (!node_version_is_intact(&object.values[i]))
            known->until = UINT64_MAX;
}

bool node_retain_applies(const struct node *node, const struct node_task *task)
{
    return node_history_is_on(node, task->op.ns) && task->kind != TASK_PROMISE &&
           node_task_merges(task) && node_history_keeps_row(task->op.key);
}

enum status node_retain_prepare(struct node *node, struct node_task *task, struct slice head,
                                struct slice *cold)
{
    struct retained *old = effects_alloc(node->fx, sizeof(*old));
    const struct version_row *known = &task->old.version_row;
    size_t size = task->op.key.size + VERSION_NAME_MAX - KEY_SIZE_MAX;
    SCRATCH uint8_t name[VERSION_NAME_MAX];
    struct slice row;
    enum status status;

    if (node->history.newest) /* this cache miss overlaps with the decoding */
        __builtin_prefetch(
            retain_newest(node, hash_xxh64(0, task->op.key.data, task->op.key.size)));
    if (!node_version_of(node, head, &old->version))
        return STATUS_OK; /* nothing is left of a damaged head */
    old->name = effects_copy(node->fx, node_version_name(task->op.key, &old->version, name));
    old->row_key = store_key_obj(task->hash_prefix, task->op.ns, old->name,
                                 effects_alloc(node->fx, size + NS_SIZE_MAX + 9));
    task->old.retained = old;
    if (known->id == retain_id(old->row_key) &&
        known->changes == *retain_changes(node, old->row_key) &&
        !store_pending_get(node->pending, old->row_key))
        return STATUS_OK;
    /* A sequencer retains nothing for a new key. */
    if ((task->kind == TASK_LOG && head.size == 0 && task->op.writer == 0) ||
        !retain_may_exist(node, task->op.key, old->version.time)) {
        task->old.version_row = (struct version_row){0};
        return STATUS_OK;
    }
    status = node_row_get(node, old->row_key, true, &row);
    *cold = old->row_key;
    if (status == STATUS_COLD || status == STATUS_IO)
        return status;
    node_retain_found(node, task, old->row_key, status, row);
    return STATUS_OK;
}

bool node_policy_is_held(const struct node *node, const struct history_policy *policy, uint64_t ms)
{
    return policy->held > policy->released && crdt_stamp_ms(policy->held) + ms > node->wall_ms;
}

void node_policy_add_up(struct node *node, struct history_policy *policy, uint64_t row_bytes)
{
    uint64_t time = policy->mark_count > 0 ? policy->marks[policy->mark_count - 1].time : 0;
    uint64_t least = policy->bytes_max / MARKS_PER_TOTAL, total;

    if (policy->bytes_max == 0 || least > MARK_BYTES_MIN)
        least = MARK_BYTES_MIN;
    if (policy->unmarked <= least)
        return;
    total = node_policy_bytes(policy);
    if (policy->bytes_max > 0 && total > policy->bytes_max &&
        !node_policy_is_held(node, policy, HISTORY_HOLD_MS))
        total = policy->bytes_max; /* the rest is about to be dropped */
    if (policy->unmarked < total / MARKS_PER_TOTAL)
        return;
    if (node_history_is_far(node, policy->unmarked_until))
        policy->unmarked_until = crdt_stamp_of(node->wall_ms);
    /* Two marks with one time would merge. */
    time = time < policy->unmarked_until ? policy->unmarked_until : time;
    time += 1 + crdt_etag(node->actor, time) % 1024;
    policy->has_new_mark |= node_policy_mark(
        policy, (struct history_mark){time, policy->unmarked, 2 * row_bytes >= policy->unmarked});
    policy->unmarked = policy->unmarked_until = 0;
}

void node_policy_count(struct node *node, struct slice ns, uint32_t partition, uint64_t bytes,
                       uint64_t until)
{
    struct history_policy *policy = node_policy(node, ns);
    struct place_owners owners;

    if (!policy || policy->keep_ms == 0)
        return;
    owners = place_owners(node->place, partition);
    bytes /= owners.count > 0 ? owners.count : 1u;
    policy->unmarked += bytes;
    policy->unmarked_until = until > policy->unmarked_until ? until : policy->unmarked_until;
    node_policy_add_up(node, policy, bytes);
}

uint64_t node_policy_bytes(const struct history_policy *policy)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < policy->mark_count; i++)
        bytes += policy->marks[i].bytes;
    return bytes;
}

/* If the marks are full, the oldest is forgotten. Added to the next one, it would count twice when
 * another peer sends it again. */
bool node_policy_mark(struct history_policy *policy, struct history_mark mark)
{
    struct history_mark *marks = policy->marks;
    uint32_t at = 0;

    while (at < policy->mark_count && marks[at].time < mark.time)
        at++;
    if (mark.time <= policy->horizon || (at == 0 && policy->mark_count == HISTORY_MARKS_MAX))
        return false;
    if (at < policy->mark_count && marks[at].time == mark.time) {
        if (marks[at].bytes >= mark.bytes)
            return false;
        marks[at] = mark;
        return true;
    }
    if (policy->mark_count == HISTORY_MARKS_MAX) {
        memmove(marks, marks + 1, --policy->mark_count * sizeof(*marks));
        at--;
    }
    memmove(marks + at + 1, marks + at, (policy->mark_count++ - at) * sizeof(*marks));
    marks[at] = mark;
    return true;
}

/* Returns whether a version must be kept when `next` replaces it, and sets its `until`. The absence
 * of a key is kept only to record the token of its first write. A version from before a
 * purge may arrive at any later time, in a slow message or on the disk of a former member. */
static bool retain_is_needed(const struct node *node, const struct op *op, struct version *version,
                             const struct crdt_object *next)
{
    version->until = crdt_object_time(next);
    return version->until > node_history_horizon(node, op->ns) &&
           (crdt_order_is_closed(next) ? version->revision : version->sequence) >=
               crdt_object_last_purge(next) &&
           (version->object.size > 0 || op->writer != 0) &&
           (version->revision == 0 || version->revision != crdt_order_revision(next));
}

enum status node_retain(struct node *node, const struct node_task *task, struct slice bytes,
                        const struct crdt_object *next)
{
    const struct version_row *known = &task->old.version_row;
    struct retained *old = task->old.retained;
    SCRATCH struct crdt_object row;
    struct node_task writer = {.kind = TASK_MERGE, .hash_prefix = task->hash_prefix};
    uint32_t partition = place_partition(node->place, task->hash_prefix);

    if (!retain_is_needed(node, &task->op, &old->version, next) ||
        slice_equal(bytes, old->version.object) || known->until >= old->version.until)
        return STATUS_NOT_MODIFIED;
    if (pool_used(&node->writes) + 3 > node->writes.capacity)
        return STATUS_OVERLOAD;
    /* If an earlier concurrent write arrives, the time of the row stays that of another writer. */
    bytes = node_version_wrap(node, &old->version,
                              old->version.until > old->version.time ? task->op.writer : 0,
                              crdt_order_revision(next), &row);
    if (bytes.size == 0)
        return STATUS_TOO_LARGE;
    writer.op.ns = task->op.ns;
    writer.op.key = old->name;
    writer.old.size = known->size;
    if (!node_history_has_counted(node, task->op.ns, partition, old->version.gone_ms))
        node_policy_count(node, task->op.ns, partition,
                          old->row_key.size + STORE_RECORD_HEADER + bytes.size, old->version.until);
    return node_write_row(node, &writer, bytes, &row, &known->fingerprint);
}

void node_retain_copy(struct node *node, struct node_task *task, struct slice copy,
                      const struct crdt_object *head)
{
    SCRATCH uint8_t name[VERSION_NAME_MAX];
    SCRATCH struct crdt_object row;
    struct op op = {.ns = task->op.ns};
    struct node_task *merge;
    struct version version;

    if (!node_retain_applies(node, task) || !node_version_of(node, copy, &version) ||
        !retain_is_needed(node, &op, &version, head))
        return;
    op.key = node_version_name(task->op.key, &version, name);
    copy = node_version_wrap(node, &version, 0, 0, &row);
    merge = copy.size > 0 ? node_replica_task(node, TASK_REPAIR, &op, copy) : NULL;
    if (!merge)
        return; /* the sender has it too */
    merge->gc = task->gc;
    if (task->step == STEP_WRITE)
        task->old.copy_task = merge->id;
    else
        node_task_load(node, merge);
}

void node_retain_stored(struct node *node, const struct node_task *task, enum status status)
{
    struct node_task *merge = node_task_find(node, task->old.copy_task);

    if (merge && status == STATUS_OK)
        node_task_load(node, merge);
    else if (merge)
        node_task_end(node, merge);
}

/* --- retained rows of a former replica. A purge has not reached them. */

bool node_retain_is_returning(struct node *node, const struct node_task *task)
{
    return task->kind == TASK_MERGE && store_name_is_version(task->op.key) &&
           !place_owns(node->place, place_partition(node->place, task->hash_prefix), task->origin);
}

/* The chunks of a strong key have no revisions. Nothing lists them once their root is purged. */
void node_retain_check(struct node *node, struct node_task *task, enum status status,
                       struct slice root)
{
    struct result_item item = {.key = task->op.key, .object = blob_slice(task->object)};
    SCRATCH struct crdt_object head, row;
    struct version version;

    task->old.returning = RETURNING_KEPT;
    if (status == STATUS_OK && crdt_object_decode(root, &head) == STATUS_OK &&
        node_version_open(node, &item, &row, &version) && !version.is_erased &&
        node_version_of(node, version.object, &version) &&
        (crdt_object_is_purged(&head) || version.sequence < crdt_object_last_purge(&head)))
        task->old.returning = RETURNING_PURGED;
}
