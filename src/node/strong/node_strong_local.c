/* node_strong_local.c: runs a Redis command without a Paxos round. If a key's only replica is this
 * peer and its store is in memory, then loading the row, both phases and the reply fit into one
 * step, and nothing can come in between. The row is written exactly as a round would write it.
 * A local batch (node_pipeline.c) does the same on a disk, and hides the row until it is committed.
 *
 * Only the common case is handled here. If the key is locked, expired or chunked, has waiting
 * requests or subscribers, or if anything fails, nothing is written and a round takes the request.
 */
#include "node_strong_impl.h"

/* Loads the row of a task into node->object_a. False: the key needs a round. */
static bool immediate_load(struct node *node, struct node_task *task, struct slice row_key,
                           struct hash16 *before)
{
    const struct crdt_object *object = &node->object_a;
    struct slice row;
    enum status status;

    if (node_strong_round(node, task) ||
        sync_is_outdated(node->sync, place_partition(node->place, task->hash_prefix)))
        return false;
    status = node_row_get(node, row_key, true, &row);
    task->old.size = (uint32_t)row.size;
    if ((status != STATUS_OK && status != STATUS_MISSING) ||
        !node_coord_found(node, task, row_key, status == STATUS_OK ? &row : NULL, before))
        return false;
    return status == STATUS_MISSING ||
           (crdt_order_is_closed(object) && !crdt_order_is_locked(object) &&
            !node_value_has_chunks(node, object) &&
            (task->old.is_dead || !crdt_object_is_dead(object, node_wall_ms(node))));
}

/* Returns the version for a change of the row in node->object_a. Like any proposer, this peer may
 * only continue under a ballot of its own: the key may have had other replicas before. */
static uint64_t immediate_version(struct node *node, const struct node_task *task,
                                  const struct strong_chosen *chosen, uint64_t row)
{
    uint64_t version = crdt_order_version(&node->object_a);
    uint64_t promised = node_strong_promised(node, task);

    if (promised == crdt_order_ballot(version) && node_strong_is_chosen(node, chosen, row, version))
        return version + 1;
    return node_strong_ballot(node, promised) + 1;
}

/* Turns the changed value in node->object_a into a row. No retry can follow, but the change gets a
 * name anyway, because the name says when the value was changed. */
static void immediate_close(struct node *node, struct node_task *task, struct crdt_order *order,
                            uint8_t meta[META_SIZE_MAX])
{
    struct crdt_once once = {.revision = task->coord.next.stamp};

    list_init(&task->in_named);
    node_order_name(node, task, crdt_order_forgot(order, node->actor));
    list_remove(&task->in_named);
    once.id = task->op.kv.once;
    crdt_order_over(order, once.id.actor, task->op.kv.over);
    crdt_order_note(order, &once);
    order->revision = once.revision;
    node_created_fence(&node->object_a, order);
    node_order_date(node, order);
    crdt_order_close(&node->object_a, order, once.revision, meta);
}

/* A round encodes its answers as an object, because they may travel. Here they need not. */
static void immediate_reply(struct node *node, struct node_task *task, ticket asker,
                            const struct strong_answers *answers)
{
    const struct crdt_value shown = {
        .kind = CRDT_VALUE,
        .actor = CRDT_SHOWN_ACTOR,
        .stamp = answers->revision,
        .body_size = (uint32_t)answers->bytes.size,
        .body = effects_copy(node->fx, slice_of(answers->bytes.data, answers->bytes.size))};
    struct node_outcome outcome = {.total = 1, .revision = answers->revision};
    struct result_value *value = effects_alloc(node->fx, sizeof(*value));
    struct result *result;

    node_value_show(&shown, value);
    outcome.etag = value->etag;
    task->op.kv.returns_value = false;
    node->asked++;
    result = node_local_answer(node, &task->op, asker, &outcome);
    result->types = 1u << TYPE_VALUE;
    result->values = value;
    result->value_count = 1;
}

/* False: nothing is written. */
static bool immediate_run(struct node *node, struct node_task *task, struct strong_answers *answers)
{
    struct crdt_object *object = &node->object_a;
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX], meta[META_SIZE_MAX];
    SCRATCH struct crdt_order order;
    struct slice row_key = strong_key(task, buffer);
    struct strong_chosen *chosen;
    struct hash16 before;
    enum status status;
    uint64_t row, version;

    if (!node_local_is_free(node, task, row_key) || !node_strong_state(node))
        return false;
    row = node_gc_row_id(node, row_key);
    chosen = &node->strong->chosen[row % CHOSEN_SLOTS];
    __builtin_prefetch(chosen); /* this cache miss overlaps with those of the store */
    if (!immediate_load(node, task, row_key, &before))
        return false;
    version = immediate_version(node, task, chosen, row);
    crdt_order_open(object, &order);
    if (order.version <= 1 && node_strong_collected(node, task) > order.forgotten)
        order.forgotten = node_strong_collected(node, task);
    task->coord.next = (struct dot){CRDT_SHOWN_ACTOR, version};
    status = node_strong_run_steps(node, task, NULL, object, answers);
    if (status == STATUS_OK) {
        immediate_close(node, task, &order, meta);
        status = node_local_commit(node, task, row_key, &before);
        *chosen = (struct strong_chosen){status == STATUS_OK ? row : 0, version, task->coord.alone};
    }
    return status == STATUS_OK || status == STATUS_NOT_MODIFIED;
}

bool node_strong_local_edit(struct node *node, struct node_task *task, struct buffer *replies)
{
    struct strong_answers answers = {.bytes = *replies};
    bool is_done = immediate_run(node, task, &answers);

    if (!is_done)
        answers.bytes.size = replies->size;
    *replies = answers.bytes;
    return is_done;
}

bool node_strong_local(struct node *node, const struct op *op, ticket asker)
{
    if (op->kind == OP_UPDATE && op->kv.update == UPDATE_EDIT && op->is_brief &&
        op->kv.returns_value && !op->kv.is_multi_row && op->kv.context.size == 0 &&
        op->kv.fence.stamp == 0 && op->consistency == CONSISTENCY_DEFAULT &&
        op->sloppy != SLOPPY_YES && op->kv.ttl_ms == 0 && !node->is_full &&
        node_local_is_immediate(node, op) && node_space_is_strong(node, op->ns, op->key)) {
        struct node_task task = {.kind = TASK_CLIENT, .op = *op};
        struct strong_answers answers = {.bytes.max = ANSWERS_MAX};
        bool is_done;

        node_task_hash(node, &task);
        is_done = immediate_run(node, &task, &answers);
        if (is_done)
            immediate_reply(node, &task, asker, &answers);
        buffer_close(&answers.bytes);
        return is_done;
    }
    return false;
}
