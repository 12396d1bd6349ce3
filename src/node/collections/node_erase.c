/* node_erase.c: deletes the keys of a namespace that begin with a prefix, as a job that outlives
 * the request. It is a group whose client was answered at the start:
 *
 *   page of a listing --> a DELETE for each key, a few at once --> wait for the turn --> next page
 *         ^                                     | one failed
 *         '------------- a second later --------'        (or the end, if it would fail again)
 *
 * A set or map that one request could not delete in its time is such a job too, of one key; while
 * there is another it waits (node_erase_wait.c).
 *
 * Nothing is kept on disk. What is deleted is not listed again, so a repeated request after a
 * crash, at any peer, continues where the job stopped. Keys written meanwhile may go or stay.
 *
 * The job deletes files, but leaves their chunks to the collector. It holds no lock, so it cannot
 * distinguish the chunks of a deleted file from those of a newer upload. */
#include "node_collections_impl.h"

#define ERASE_PAGE 256u                  /* keys of a turn */
#define ERASE_TURN_US INSTANT_MS(100)    /* so at most 2,560 a second: clients go on */
#define ERASE_OPEN_MAX 16u               /* keys in work at once */
#define ERASE_AGAIN_US INSTANT_S(1)      /* after a page of which one failed */
#define ERASE_KEY_US INSTANT_S(60)       /* for one key; a large set takes several tries */
#define ERASE_HEAD_SIZE 34u              /* before a key: two dots and its length */
#define ERASE_PATIENCE_US INSTANT_S(600) /* without any progress */

static bool erase_is_same(struct node *node, const struct op *op)
{
    const struct node_task *task = node_task_find(node, node->state.erase->task);

    return task && slice_equal(task->op.ns, op->ns) &&
           slice_equal(task->op.erase.prefix, op->erase.prefix) && task->op.key.size == 0;
}

/* Notes what it is about, cut between characters if it is long. */
static void erase_name(struct node_erase *erase, const struct op *op)
{
    struct slice parts[] = {op->ns, slice_text("/"), op_key_prefix(op)};
    struct writer out = writer_over(erase->about, sizeof(erase->about));

    for (unsigned i = 0; i < 3; i++) {
        size_t size = out.capacity - out.size;

        if (size > parts[i].size)
            size = parts[i].size;
        while (size < parts[i].size && size > 0 && (parts[i].data[size] & 0xc0) == 0x80)
            size--;
        write_bytes(&out, parts[i].data, size);
    }
    erase->about_size = (uint8_t)out.size;
}

/* Begins a deletion. With awaits_job its client hears of the end, else it is told by the caller.
 */
enum status node_erase_start(struct node *node, const struct op *op, ticket asker)
{
    struct node_task *task;

    if (node->phase != NODE_OPEN || !node->is_founded)
        return STATUS_NOT_READY;
    if (op->consistency == CONSISTENCY_ONE && node_space_is_strong(node, op->ns, op->key))
        return STATUS_ONE_ORDER; /* as each of its deletes would be told */
    if (node->state.erase->task && !erase_is_same(node, op))
        return STATUS_CONFLICT;
    if (node->state.erase->task) {
        node->state.erase->is_repeated = true; /* keys may have been written behind it */
        return STATUS_OK;
    }
    task = node_task_for(node, TASK_CLIENT, op);
    if (!task)
        return STATUS_OVERLOAD;
    *node->state.erase =
        (struct node_erase){.task = task->id, .began = node->now, .moved = node->now};
    erase_name(node->state.erase, op);
    task->ticket = asker;
    task->is_cancelled = !op->awaits_job;
    task->deadline = node->now + ERASE_KEY_US;
    node_group_begin(node, task);
    if (!node->state.erase->task || task->leads)
        return STATUS_OK;
    *node->state.erase = (struct node_erase){0}; /* no group is free */
    node_task_end(node, task);
    return STATUS_OVERLOAD;
}

void node_erase_begin(struct node *node, const struct op *op, struct result *result)
{
    struct result_job *job = effects_alloc(node->fx, sizeof(*job));

    result->status = node_erase_start(node, op, 0);
    if (result->status != STATUS_OK || !node_erase_job(node, job))
        return;
    job->name = job->of = node->config.name;
    result->jobs.items = job;
    result->jobs.count = 1;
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

/* Stores the keys of a listed page in `names`. Each follows the dots of its only value and of that
 * value's original. The last key begins at `at`. */
void node_erase_listed(struct node_group *group, const struct quorum_output *done)
{
    array_each (const struct quorum_item, item, done->items, done->item_count) {
        bool is_one = item->siblings == 1 && item->winner.kind == CRDT_VALUE;
        struct dot original = crdt_copy_original(&item->winner);
        uint8_t head[ERASE_HEAD_SIZE];
        struct writer out = writer_over(head, sizeof(head));

        write_u64(&out, item->winner.actor);
        write_u64(&out, is_one ? item->winner.stamp : 0);
        write_u64(&out, original.actor);
        write_u64(&out, original.stamp);
        write_u16(&out, (uint16_t)item->key.size);
        group->at = group->names.size + ERASE_HEAD_SIZE - 2;
        if (!buffer_append(&group->names, head, sizeof(head)) ||
            !buffer_append(&group->names, item->key.data, item->key.size))
            group->sum.status = STATUS_MEMORY;
    }
}

/* The next key of a page. What the listing showed of it is named to its owner, who then need not
 * ask the others what there is: that would be half of the work. */
static void erase_next(struct node *node, struct reader *in, struct op *op)
{
    struct dot shown = {.actor = read_u64(in), .stamp = read_u64(in)};
    struct dot original = {.actor = read_u64(in), .stamp = read_u64(in)};
    struct crdt_scope scope = {node->founding.hash_seed, op->ns, read_slice(in, read_u16(in))};
    struct writer out = effects_writer(node->fx, CONTEXT_SIZE_MAX);

    op->key = scope.key;
    if (node_space_is_strong(node, op->ns, op->key))
        return; /* owners agree on each delete, and there are no collections */
    op->kv.is_multi_row = true;
    node->context.vector_count = 0;
    node->context.dot_count = original.stamp == shown.stamp ? 1 : 2;
    node->context.dots[0] = shown;
    node->context.dots[1] = original;
    if (shown.stamp > 0 && crdt_context_encode(&node->context, &scope, &out) == STATUS_OK)
        op->kv.context = writer_done(&out);
}

/* A client that waits for the end loses nothing if the job takes over early. Children that started
 * later would time out at a healthy sequencer, and fail over to a second one. */
bool node_erase_is_due(const struct node *node, const struct node_group *group)
{
    const struct node_task *parent = group->parent;
    uint64_t early = parent->op.awaits_job ? (parent->deadline - parent->started) / 4 : 0;

    return parent->op.kind == OP_DELETE && group->oks > 0 && node->now + early >= parent->deadline;
}

/* The DELETE of a collection has run out of time and got somewhere: it goes on as a job, now or
 * when the present one has ended. The client is told of that, or of the end (awaits_job): what it
 * writes after that stays. False: it does not go on. */
bool node_erase_takes_over(struct node *node, struct node_group *group)
{
    struct node_task *parent = group->parent;
    struct op op = parent->op;
    bool is_later = node->state.erase->task != 0;
    ticket asker;

    ensure(parent->leads > 0);
    if (!node_erase_is_due(node, group) ||
        (group->sum.status == STATUS_OK && group->stage == GROUP_DONE))
        return false;
    if (parent->done) { /* it is one of a job, which does it again */
        node->state.erase->moved = node->now;
        return false;
    }
    if (group->is_root_sent && !group->is_root_gone)
        return false; /* a job could not find out whether this request counts the key */
    op.kind = OP_ERASE;
    /* If the request has deleted the root itself, the job must not ask whether that counts. */
    op.erase = (struct op_erase){.context = parent->op.kv.context,
                                 .only_type = parent->op.kv.only_type,
                                 .has_removed = !group->sum.is_created,
                                 .is_repeat =
                                     group->sum.is_repeat || group->sum.outcome == OUTCOME_UNKNOWN,
                                 .returns_value = parent->op.kv.returns_value &&
                                                  (!group->is_root_sent || group->sum.is_created)};
    op.awaits_job &= !parent->is_cancelled;
    asker = op.awaits_job ? parent->ticket : 0;
    if (op.idempotency.size > 0 || !(is_later ? node_erase_later(node, &op, asker)
                                              : node_erase_start(node, &op, asker) == STATUS_OK))
        return false;
    if (!parent->is_cancelled && !asker)
        node_erase_goes_on(node, parent, is_later);
    node_group_end(node, parent);
    node_task_end(node, parent);
    return true;
}

/* Starts what can be started of the present page; false: nothing can. */
bool node_erase_step(struct node *node, struct node_group *group)
{
    struct reader in = reader_over(buffer_slice(&group->names));
    struct op op = node_group_op(group, OP_DELETE);

    node->state.erase->done = group->oks;
    group->parent->deadline = node->now + ERASE_KEY_US;
    in.at = group->name_at;
    node->state.erase->is_cancelled |= node_history_forbids(node, &group->parent->op);
    if (node->state.erase->is_cancelled || node->state.erase->is_paused ||
        group->open >= ERASE_OPEN_MAX || (reader_left(&in) == 0 && group->is_asked))
        return false;
    if (group->is_asked) {
        erase_next(node, &in, &op);
        op.kv.bulk = group->parent->op.erase.ends_locks ? BULK_WITH_LOCKS : BULK_YES;
        op.kv.only_type = group->parent->op.erase.only_type;
        op.kv.returns_value = group->parent->op.erase.returns_value;
        op.kv.has_removed = op.kv.returns_value && group->parent->op.erase.has_removed;
        if (!node_value_survives_erase(node, op.ns, op.key, false) &&
            !node_group_child(node, group, &op))
            return false;
        group->name_at = in.at;
        return true;
    }
    if (group->parent->op.key.size > 0) {
        const struct quorum_item one = {.key = group->parent->op.key};

        node_erase_listed(group, &(struct quorum_output){.items = &one, .item_count = 1});
        group->is_asked = group->is_last = true;
        return true;
    }
    op = node_group_op(group, OP_LIST);
    op.list.prefix = group->parent->op.erase.prefix;
    op.list.after = buffer_slice(&group->after);
    op.list.limit = ERASE_PAGE;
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

/* Makes ready for the next page, or for the same one again. */
static void erase_turn(struct node_group *group, bool is_good)
{
    if (is_good && group->names.size > 0) {
        buffer_clear(&group->after, ROW_NAME_SIZE_MAX);
        (void)buffer_append(&group->after, group->names.data + group->at + 2,
                            group->names.size - group->at - 2);
    }
    buffer_clear(&group->names, 0);
    group->name_at = group->hidden_count = 0;
    group->is_asked = false;
    group->sum = (struct node_outcome){.is_repeat = !is_good};
}

/* Nothing of the page is in work any more. False: the group is of another kind. */
bool node_erase_rests(struct node *node, struct node_group *group)
{
    struct node_erase *erase = node->state.erase;
    struct node_task *parent = group->parent;
    bool is_good =
        group->sum.status == STATUS_OK && group->is_asked && group->name_at == group->names.size;
    instant next = node->now + (!is_good               ? ERASE_AGAIN_US
                                : parent->is_cancelled ? ERASE_TURN_US
                                                       : 0); /* somebody waits */

    if (group->stage != GROUP_ERASE)
        return false;
    if (is_good || erase->done != group->oks)
        erase->moved = node->now;
    erase->done = group->oks;
    erase->skipped += is_good ? group->hidden_count : 0;
    if (erase->is_cancelled) {
        erase_end(node, group, JOB_CANCELLED);
    } else if (is_good && group->is_last && !erase->is_repeated) {
        erase_end(node, group, JOB_DONE);
    } else if (erase_is_vain(group->sum.status) || node->now - erase->moved >= ERASE_PATIENCE_US) {
        erase_end(node, group, JOB_FAILED);
    } else {
        erase_turn(group, is_good);
        if (is_good && group->is_last) {
            erase->is_repeated = false;
            erase->skipped = 0;
            group->after.size = 0;
        }
        heap_set(&node->timers, &parent->timer.in_timers, erase->is_paused ? INSTANT_NEVER : next);
    }
    return true;
}

const struct node_subsystem node_erase_subsystem = {.state_size = sizeof(struct node_erase)};
