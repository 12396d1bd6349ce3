/* node_pipeline.c: runs the pipelined writes of an eventual namespace on a single peer as a local
 * batch (txn.h, docs/internals/transactions.md#local-batches). The parts run in order within one
 * step, and their rows are committed as one atomic write. The batch ends before the first part that
 * would have to wait, or that fails, so nothing is ever rolled back. */
#include "node_room.h"
#include "quota/node_quota.h"
#include "txn/node_txn.h"

#define PIPELINE_BYTES_MAX (1u << 20) /* of the rows that a batch replaces, and of its answers */
#define PIPELINE_PARTS_MAX 128u

bool node_takes_batches(struct node *node, struct slice ns)
{
    return node->phase == NODE_OPEN && node->is_founded && place_count(node->place) == 1 &&
           node_cell_depth(node) == 0 && !node->is_full && !node_is_ordered(node, ns) &&
           node_local_may_write(node, ns);
}

bool node_is_out_of_quota(const struct node *node, struct slice ns)
{
    return !node_quota_has_space(node, ns, HASH_PREFIX_SIZE + ns.size + STORE_RECORD_HEADER);
}

/* Runs one part as the operation of `task`. False: nothing is written. */
static bool pipeline_run(struct node *node, struct node_task *task, const struct txn_part *part,
                         struct buffer *answers)
{
    struct reader expiry = reader_over(part->other);

    task->op.ns = part->ns;
    task->op.key = part->key;
    task->op.kv.body = part->then;
    task->op.kind = OP_PUT;
    task->op.kv.ttl_ms = read_u64(&expiry);
    task->op.kv.expires_ms = read_u64(&expiry);
    if (!node_local_set(node, task, NULL))
        return false;
    if (!buffer_append(answers, &(uint8_t){ANSWER_NOTHING}, 1))
        ensure_unreachable();
    return true;
}

/* Hashes the keys of the parts, and returns their number. A write to memory spends a quarter of its
 * time on CPU cache misses, so the rows are prefetched together. */
static uint32_t pipeline_prepare(struct node *node, struct slice parts,
                                 uint64_t prefixes[PIPELINE_PARTS_MAX])
{
    const struct store *store = &node->ports.store;
    SCRATCH uint64_t hashes[PIPELINE_PARTS_MAX];
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct reader in = reader_over(parts);
    struct txn_part part;
    uint32_t count = 0;

    for (; count < PIPELINE_PARTS_MAX && txn_part_take(&in, &part); count++) {
        prefixes[count] = node_key_prefix(node, part.ns, part.key);
        hashes[count] = store_key_hash(store_key_obj(prefixes[count], part.ns, part.key, buffer));
        sync_prefetch(node->sync, place_partition(node->place, prefixes[count]));
    }
    if (store->prefetch)
        store->prefetch(store->context, hashes, count);
    return count;
}

/* Runs as many parts as possible. Half of the write slots are left to other requests. */
static void pipeline_run_all(struct node *node, const struct node_task *client,
                             struct buffer *answers)
{
    struct reader in = reader_over(client->op.kv.body);
    struct txn_part part;
    SCRATCH uint64_t prefixes[PIPELINE_PARTS_MAX];
    uint32_t count = pipeline_prepare(node, client->op.kv.body, prefixes), at = 0;
    size_t loaded = 0;

    while (at < count && txn_part_take(&in, &part) && part.type == TXN_PART_PUT &&
           loaded < PIPELINE_BYTES_MAX && pool_used(&node->writes) < node->writes.capacity / 2) {
        struct node_task task = {
            .kind = TASK_CLIENT, .id = client->id, .hash_prefix = prefixes[at++]};
        bool is_first = answers->size == 0;

        if (!pipeline_run(node, &task, &part, answers))
            return;
        loaded += task.old.size;
        node_hot_seen(node, &task.op);
        if (is_first) /* the batch itself counts as one request */
            continue;
        node->asked++;
        node_pace_done(node, &task.op, node->now, STATUS_OK);
    }
}

static void pipeline_stored(struct node *node, struct node_task *task, enum status status)
{
    struct node_outcome outcome = {.status = status};

    if (status == STATUS_OK)
        outcome.object = blob_slice(task->object);
    else
        outcome.outcome = status == STATUS_NO_SPACE ? OUTCOME_NOT_STORED : OUTCOME_UNKNOWN;
    node_finish(node, task, &outcome);
}

static void pipeline_expired(struct node *node, struct node_task *task)
{
    if (!node_txn_extend(node, task, true))
        node_request_fail(node, task, STATUS_DEADLINE);
}

void node_pipeline_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.stored = pipeline_stored,
                                                  .expired = pipeline_expired};
    uint32_t first = node->fx->count;
    uint32_t pending = store_pending_count(node->pending);
    buffer_auto answers = {.max = PIPELINE_BYTES_MAX};

    if (node_takes_batches(node, task->op.ns))
        pipeline_run_all(node, task, &answers);
    node_task_answer(task, buffer_slice(&answers), 1);
    if (node->ports.store.is_immediate || store_pending_count(node->pending) == pending) {
        pipeline_stored(node, task, STATUS_OK);
        return;
    }
    task->handlers = &handlers;
    node_atomic_join(node, first, true);
    node_task_go(task, STEP_WRITE);
    task->coord.is_sent = true;
}
