/* node_erase.c: deletes the keys of a namespace that begin with a prefix, as a job that outlives
 * the request (docs/internals/deletion.md#deletion-jobs). It is a group that works page by page:
 *
 *   page of the listing --> add each key to the plan, or delete it --> next page --> reply
 *   page of the plan    --> delete the listed version of each key --> pause --> next page
 *
 * The plan is complete before the reply, so it names no later write. It stays empty if the client
 * waits for the end. A page is repeated after a second if one of its deletes has failed.
 *
 * A set or map that one request could not delete in its time is such a job too, of one key. Its
 * plan is a causal context (node_erase_observe.c), and it waits for its turn (node_erase_wait.c).
 *
 * Nothing is kept on disk. What is deleted is not listed again, so a repeated request after a
 * crash, at any peer, continues where the job stopped.
 *
 * The job deletes files, but leaves their chunks to the collector. It holds no lock, so it cannot
 * distinguish the chunks of a deleted file from those of a newer upload. */
#include "files.h"
#include "node_collections_impl.h"

#define ERASE_PAGE 256u                     /* keys of a turn */
#define ERASE_PLAN_PAGE 4096u               /* keys that are listed at once for the plan */
#define ERASE_TURN_US INSTANT_MS(100)       /* at most 2,560 keys a second, to spare clients */
#define ERASE_OPEN_MAX 16u                  /* keys in flight */
#define ERASE_AGAIN_US INSTANT_S(1)         /* after a page of which one failed */
#define ERASE_HEAD_SIZE 34u                 /* before a key: two dots and its length */
#define ERASE_PATIENCE_US INSTANT_S(600)    /* without any progress */
#define ERASE_PLAN_PATIENCE_US INSTANT_S(5) /* the same before the reply */

/* Returns whether a job is listing the keys for its plan, and has not been accepted yet. */
static bool erase_is_planning(const struct node *node, const struct op *op)
{
    return !op->awaits_job && op->key.size == 0 && !node->state.erase->is_planned;
}

/* A pause does not hold up the reply. */
static bool erase_is_paused(const struct node *node, const struct op *op)
{
    return node->state.erase->is_paused && !erase_is_planning(node, op);
}

/* Lets the running job start over for a repeated request, because keys may have been written since
 * its listing. CONFLICT: it deletes other keys, or another client still waits for it. */
static enum status erase_repeat(struct node *node, const struct op *op, ticket asker)
{
    struct node_erase *erase = node->state.erase;
    struct node_task *task = node_task_find(node, erase->task);

    if (!task || !task->is_cancelled || task->op.key.size > 0 || erase->is_cancelled ||
        !slice_equal(task->op.ns, op->ns) || !slice_equal(task->op.erase.prefix, op->erase.prefix))
        return STATUS_CONFLICT;
    task->ticket = asker;
    task->is_cancelled = task->op.awaits_job = erase->is_planned = false;
    erase->is_repeated = true;
    erase->moved = node->now;
    heap_set(&node->timers, &task->timer.in_timers, node->now);
    return STATUS_OK;
}

struct slice node_erase_about(const struct op *op, char into[JOB_ABOUT_MAX])
{
    struct slice parts[] = {op->ns, slice_text("/"), op_key_prefix(op)};
    struct writer out = writer_over(into, JOB_ABOUT_MAX);

    for (unsigned i = 0; i < 3; i++) {
        size_t size = out.capacity - out.size;

        if (size > parts[i].size)
            size = parts[i].size;
        while (size < parts[i].size && size > 0 && (parts[i].data[size] & 0xc0) == 0x80)
            size--;
        write_bytes(&out, parts[i].data, size);
    }
    return writer_done(&out);
}

enum status node_erase_start(struct node *node, const struct op *op, ticket asker)
{
    struct node_task *task;

    if (node->phase != NODE_OPEN || !node->is_founded)
        return STATUS_NOT_READY;
    if (op->consistency == CONSISTENCY_ONE && node_space_is_strong(node, op->ns, op->key))
        return STATUS_ONE_ORDER; /* as each of its deletes would be told */
    if (node->state.erase->task)
        return op->awaits_job ? STATUS_CONFLICT : erase_repeat(node, op, asker);
    task = node_task_for(node, TASK_CLIENT, op);
    if (!task)
        return STATUS_OVERLOAD;
    *node->state.erase =
        (struct node_erase){.task = task->id, .began = node->now, .moved = node->now};
    node->state.erase->about_size = (uint8_t)node_erase_about(op, node->state.erase->about).size;
    task->ticket = asker;
    task->is_cancelled = asker == 0;
    task->deadline = node->now + ERASE_KEY_US;
    node_group_begin(node, task);
    if (!node->state.erase->task || task->leads)
        return STATUS_OK;
    *node->state.erase = (struct node_erase){0}; /* no group is free */
    node_task_end(node, task);
    return STATUS_OVERLOAD;
}

bool node_erase_job(struct node *node, struct result_job *job)
{
    const struct node_erase *erase = node->state.erase;
    uint64_t took = (erase->task ? node->now : erase->ended) - erase->began;

    if (erase->began == 0)
        return false;
    *job = (struct result_job){.kind = JOB_DELETE,
                               .state = !erase->task       ? erase->state
                                        : erase->is_paused ? JOB_PAUSED
                                                           : JOB_RUNNING,
                               .done = erase->done,
                               .skipped = erase->skipped,
                               .rate = took >= 1000 ? erase->done * 1000u / (took / 1000u) : 0,
                               .since_s = (uint32_t)(took / 1000000u),
                               .about = slice_of(erase->about, erase->about_size)};
    return true;
}

void node_erase_cancel(struct node *node)
{
    struct node_task *task = node_task_find(node, node->state.erase->task);

    if (!task)
        return;
    node->state.erase->is_cancelled = true;
    node_group_run(node, &node->state.groups->items[task->leads - 1]);
}

void node_erase_pause(struct node *node, bool is_paused)
{
    struct node_task *task = node_task_find(node, node->state.erase->task);

    if (!task)
        return;
    node->state.erase->is_paused = is_paused;
    node->state.erase->moved = node->now;
    node_group_run(node, &node->state.groups->items[task->leads - 1]);
}

/* --- the group */

/* Returns whether a delete can name the listed version of a key. That requires one plain value,
 * because a write replaces it, while an update of any other type builds on the old state. */
static bool erase_can_name(const struct quorum_item *item)
{
    return item->siblings == 1 && item->winner.kind == CRDT_VALUE && !item->is_unsettled &&
           !file_value_is_manifest(item->winner.meta);
}

/* Stores the keys of a listed page in `names`. Each follows the dots of its only value and of that
 * value's original. The last key begins at `at`. */
void node_erase_listed(struct node_group *group, const struct quorum_output *done)
{
    array_each (const struct quorum_item, item, done->items, done->item_count) {
        struct dot original = crdt_copy_original(&item->winner);
        uint8_t head[ERASE_HEAD_SIZE];
        struct writer out = writer_over(head, sizeof(head));

        write_u64(&out, item->winner.actor);
        write_u64(&out, erase_can_name(item) ? item->winner.stamp : 0);
        write_u64(&out, original.actor);
        write_u64(&out, original.stamp);
        write_u16(&out, (uint16_t)item->key.size);
        group->at = group->names.size + ERASE_HEAD_SIZE - 2;
        if (!buffer_append(&group->names, head, sizeof(head)) ||
            !buffer_append(&group->names, item->key.data, item->key.size))
            group->sum.status = STATUS_MEMORY;
    }
}

/* One key of a page or of the plan. */
struct erase_entry {
    struct dot shown, original; /* shown.stamp 0: its version cannot be named */
    struct slice key;
};

static struct erase_entry erase_entry_read(struct reader *in)
{
    struct erase_entry entry;

    entry.shown.actor = read_u64(in);
    entry.shown.stamp = read_u64(in);
    entry.original.actor = read_u64(in);
    entry.original.stamp = read_u64(in);
    entry.key = read_slice(in, read_u16(in));
    return entry;
}

/* Starts the delete of one key. Its context names the listed version, which also saves the
 * coordinator of an eventual key a quorum read. False: all tasks are taken. */
static bool erase_key(struct node *node, struct node_group *group, const struct erase_entry *entry)
{
    const struct op_erase *job = &group->parent->op.erase;
    struct op op = node_group_op(group, OP_DELETE);
    struct crdt_scope scope = {node->founding.hash_seed, op.ns, entry->key};
    struct writer out = effects_writer(node->fx, CONTEXT_SIZE_MAX);

    op.key = entry->key;
    op.kv.is_multi_row = !node_space_is_strong(node, op.ns, op.key);
    op.kv.bulk = job->ends_locks ? BULK_WITH_LOCKS : BULK_YES;
    op.kv.only_type = job->only_type;
    op.kv.returns_value = job->returns_value;
    op.kv.has_removed = job->returns_value && job->has_removed;
    node->context.vector_count = 0;
    node->context.dot_count = entry->original.stamp == entry->shown.stamp ? 1 : 2;
    node->context.dots[0] = entry->shown;
    node->context.dots[1] = entry->original;
    if (entry->shown.stamp > 0 && (op.kv.is_multi_row || node->state.erase->is_planned)) {
        if (crdt_context_encode(&node->context, &scope, &out) != STATUS_OK)
            ensure_unreachable();
        op.kv.context = writer_done(&out);
    }
    return node_group_child(node, group, &op);
}

/* Skips the next key of the page, adds it to the plan, or deletes it. False: it must wait. */
static bool erase_next(struct node *node, struct node_group *group)
{
    const struct op *op = &group->parent->op;
    struct reader in = {.data = group->names.data, .size = group->names.size, .at = group->name_at};
    struct erase_entry entry = erase_entry_read(&in);
    /* A strong key has no revision yet if it was written before its namespace became strong. */
    bool may_wait =
        erase_is_planning(node, op) && entry.shown.stamp > 0 &&
        node_space_is_strong(node, op->ns, entry.key) == (entry.shown.actor == CRDT_SHOWN_ACTOR);

    if (!node_value_survives_erase(node, op->ns, entry.key, false) &&
        !(may_wait &&
          buffer_append(&group->rows, in.data + group->name_at, in.at - group->name_at)) &&
        !erase_key(node, group, &entry))
        return false;
    group->name_at = in.at;
    return true;
}

/* Copies the next page of the plan to `names`. */
static void erase_load(struct node_group *group, size_t from)
{
    struct reader in = {.data = group->rows.data, .size = group->rows.size, .at = from};

    for (unsigned i = 0; i < ERASE_PAGE && reader_left(&in) > 0; i++)
        (void)erase_entry_read(&in);
    if (in.at > from && !buffer_append(&group->names, in.data + from, in.at - from))
        group->sum.status = STATUS_MEMORY;
    group->is_asked = true;
    group->is_last = reader_left(&in) == 0;
}

/* A client that waits for the end loses nothing if the job takes over early. Children that started
 * later would time out at a healthy sequencer, and fail over to a second one. */
bool node_erase_is_due(const struct node *node, const struct node_group *group)
{
    const struct node_task *parent = group->parent;
    uint64_t early = parent->op.awaits_job ? (parent->deadline - parent->started) / 4 : 0;

    return parent->op.kind == OP_DELETE && group->oks > 0 && !group->is_observing &&
           node->now + early >= parent->deadline;
}

/* Starts or queues the job that continues a DELETE, and ends the request. Without a context, the
 * job also removes what is added meanwhile, so the client then waits for its end. */
static bool erase_continue(struct node *node, struct node_group *group, struct slice context)
{
    struct node_task *parent = group->parent;
    struct op op = parent->op;
    bool is_later = node->state.erase->task != 0;
    ticket asker;

    op.kind = OP_ERASE;
    /* If the request has deleted the root itself, the job must not ask whether that counts. */
    op.erase = (struct op_erase){.context = context,
                                 .only_type = parent->op.kv.only_type,
                                 .has_removed = !group->sum.is_created,
                                 .is_repeat =
                                     group->sum.is_repeat || group->sum.outcome == OUTCOME_UNKNOWN,
                                 .returns_value = parent->op.kv.returns_value &&
                                                  (!group->is_root_sent || group->sum.is_created)};
    op.awaits_job = (op.awaits_job || context.size == 0) && !parent->is_cancelled;
    asker = op.awaits_job ? parent->ticket : 0;
    if (!(is_later ? node_erase_later(node, &op, asker)
                   : node_erase_start(node, &op, asker) == STATUS_OK))
        return false;
    if (!parent->is_cancelled && !asker)
        node_erase_goes_on(node, parent, is_later);
    node_group_end(node, parent);
    node_task_end(node, parent);
    return true;
}

/* The DELETE of a collection has run out of time, but has made progress. It continues as a job, now
 * or when the present one has ended. Returns false if it does not. */
bool node_erase_takes_over(struct node *node, struct node_group *group)
{
    struct node_task *parent = group->parent;
    const struct op *op = &parent->op;

    ensure(parent->leads > 0);
    if (group->is_observing) {
        if (group->sum.status == STATUS_OK && group->stage == GROUP_DONE &&
            erase_continue(node, group, node_observe_context(node, group)))
            return true;
        if (group->sum.status == STATUS_OK)
            group->sum.status = STATUS_DEADLINE;
        return false;
    }
    if (!node_erase_is_due(node, group) ||
        (group->sum.status == STATUS_OK && group->stage == GROUP_DONE))
        return false;
    if (parent->done) { /* it is one of a job, which does it again */
        node->state.erase->moved = node->now;
        return false;
    }
    if (group->is_root_sent && !group->is_root_gone)
        return false; /* a job could not find out whether this request counts the key */
    if (op->idempotency.size > 0)
        return false;
    if (op->awaits_job || op->kv.context.size > 0 || group->is_root_sent ||
        node_space_is_strong(node, op->ns, op->key))
        return erase_continue(node, group, op->kv.context);
    node_observe_begin(node, group);
    node_group_run(node, group);
    return true;
}

/* Starts what can be started of the present page; false: nothing can. */
bool node_erase_step(struct node *node, struct node_group *group)
{
    struct node_erase *erase = node->state.erase;
    const struct op *job = &group->parent->op;
    struct op op = node_group_op(group, OP_LIST);

    if (erase->done != group->oks)
        erase->moved = node->now;
    erase->done = group->oks;
    group->parent->deadline = node->now + ERASE_KEY_US;
    erase->is_cancelled |= node_history_forbids(node, job);
    if (erase->is_cancelled || erase->is_repeated || erase_is_paused(node, job) ||
        group->open >= ERASE_OPEN_MAX)
        return false;
    if (group->is_asked)
        return group->name_at < group->names.size && erase_next(node, group);
    if (erase->is_planned) {
        erase_load(group, erase->plan_at);
        return true;
    }
    if (job->key.size > 0) {
        const struct quorum_item one = {.key = job->key};

        node_erase_listed(group, &(struct quorum_output){.items = &one, .item_count = 1});
        group->is_asked = group->is_last = true;
        return true;
    }
    op.list.prefix = job->erase.prefix;
    op.list.after = buffer_slice(&group->after);
    op.list.limit = erase_is_planning(node, job) ? ERASE_PLAN_PAGE : ERASE_PAGE;
    op.list.with_unsettled = node_is_ordered(node, op.ns);
    op.list.cursor.stamp = 1; /* nobody will watch from here */
    group->is_asked = node_group_child(node, group, &op);
    return false;
}

/* Tells whether a key that was refused so is refused for ever. */
static bool erase_is_vain(enum status status)
{
    return status == STATUS_BAD || status == STATUS_TOO_LARGE || status == STATUS_TYPE ||
           status == STATUS_UNSUPPORTED || status == STATUS_PERMISSION ||
           status == STATUS_ONE_ORDER || status == STATUS_PRECONDITION;
}

static void erase_end(struct node *node, struct node_group *group, enum job_state state)
{
    struct node_task *parent = group->parent;

    ensure(node->state.erase->task == parent->id);
    node->state.erase->task = 0;
    node->state.erase->state = state;
    node->state.erase->ended = node->now;
    node_erase_tell(node, group, state);
    node_group_end(node, parent);
    node_task_end(node, parent);
}

/* Prepares for the first page, for the next one, or for the same one again. */
static void erase_turn(struct node_erase *erase, struct node_group *group, bool is_good)
{
    if (erase->is_repeated) {
        erase->is_repeated = false;
        erase->plan_at = group->rows.size = group->after.size = erase->skipped = 0;
    } else if (erase->is_planned) {
        erase->plan_at += is_good ? group->names.size : 0;
    } else if (!is_good) {
        group->rows.size = erase->plan_at;
    } else if (group->names.size > 0) {
        erase->plan_at = group->rows.size;
        buffer_clear(&group->after, ROW_NAME_SIZE_MAX);
        (void)buffer_append(&group->after, group->names.data + group->at + 2,
                            group->names.size - group->at - 2);
    }
    buffer_clear(&group->names, 0);
    group->name_at = group->hidden_count = 0;
    group->is_asked = false;
    group->sum = (struct node_outcome){.is_repeat = !is_good};
}

/* The plan is complete, so the client may write again. */
static void erase_accept(struct node *node, struct node_task *task)
{
    node->state.erase->is_planned = true;
    node->state.erase->plan_at = 0;
    if (!task->is_cancelled)
        node_erase_goes_on(node, task, false);
    task->is_cancelled = true;
}

/* Returns when the next page begins. A job is throttled only when no client waits for it. */
static instant erase_next_turn(const struct node *node, const struct node_task *task, bool is_retry)
{
    if (erase_is_paused(node, &task->op))
        return INSTANT_NEVER;
    if (is_retry)
        return node->now + ERASE_AGAIN_US;
    return node->now +
           (task->is_cancelled && !erase_is_planning(node, &task->op) ? ERASE_TURN_US : 0);
}

/* No request of the page is in flight any more. False: the group is of another kind. */
bool node_erase_rests(struct node *node, struct node_group *group)
{
    struct node_erase *erase = node->state.erase;
    struct node_task *parent = group->parent;
    bool is_planning = erase_is_planning(node, &parent->op);
    bool is_good = group->sum.status == STATUS_OK && group->is_asked &&
                   group->name_at == group->names.size && !erase->is_repeated;
    bool is_last = is_good && group->is_last, is_retry = !is_good && !erase->is_repeated;

    if (group->stage != GROUP_ERASE)
        return false;
    if (is_good || erase->done != group->oks)
        erase->moved = node->now;
    erase->done = group->oks;
    erase->skipped += is_good ? group->hidden_count : 0;
    if (erase->is_cancelled) {
        erase_end(node, group, JOB_CANCELLED);
    } else if (is_last && !is_planning) {
        erase_end(node, group, JOB_DONE);
    } else if (erase_is_vain(group->sum.status) ||
               node->now - erase->moved >=
                   (is_planning ? ERASE_PLAN_PATIENCE_US : ERASE_PATIENCE_US)) {
        erase_end(node, group, JOB_FAILED);
    } else {
        erase_turn(erase, group, is_good);
        if (is_last)
            erase_accept(node, parent);
        heap_set(&node->timers, &parent->timer.in_timers, erase_next_turn(node, parent, is_retry));
    }
    return true;
}

const struct node_subsystem node_erase_subsystem = {.state_size = sizeof(struct node_erase)};
