/* node_promise.c: the Paxos acceptor for conditional writes of eventual keys (node_ballot.c).
 *
 * Promises are kept in a table of fixed size, and not in the rows of the keys, so that other writes
 * do not pay for them and garbage collection cannot drop them. Each slot is a row of `sys`. A reply
 * to a prepare waits until that row is durable. Commits are in order, so the key's row then
 * includes every write that this replica has accepted before. */
#include "node_request_impl.h"
#include "gc/node_gc.h"

#define PROMISE_SLOTS 1024u

struct node_promises {
    struct promise_slot slots[PROMISE_SLOTS];
    uint64_t lost; /* a bound for the promises that this peer may have lost with its data */
    bool is_recovering;
};

uint64_t node_promise_row(const struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];

    return node_gc_row_id(node, node_task_key(task, buffer));
}

uint64_t node_promise_of(const struct node *node, const struct node_task *task)
{
    const struct node_promises *promises = node->state.promises;
    uint64_t row = node_promise_row(node, task);
    uint64_t promised = promise_slot_get(&promises->slots[row % PROMISE_SLOTS], row);

    return promised > promises->lost ? promised : promises->lost;
}

enum status node_promise_make(struct node *node, struct node_task *task, uint64_t ballot)
{
    uint64_t row = node_promise_row(node, task);
    struct promise_slot *slot = &node->state.promises->slots[row % PROMISE_SLOTS];
    struct writer key = writer_local(sizeof(NODE_SYS_BALLOT) + 2);
    struct writer body = writer_local(sizeof(*slot));
    struct store_row *stored = effects_alloc(node->fx, sizeof(*stored));
    struct node_write *write;

    if (node->is_read_only)
        return STATUS_READ_ONLY;
    if (ballot <= node_promise_of(node, task))
        return STATUS_CONFLICT;
    promise_slot_put(slot, row, ballot);
    write_slice(&key, slice_text(NODE_SYS_BALLOT));
    write_u16(&key, (uint16_t)(row % PROMISE_SLOTS));
    write_u64(&body, slot->row);
    write_u64(&body, slot->ballot);
    write_u64(&body, slot->others);
    node_persist_row(node, stored, writer_done(&key), writer_done(&body));
    write = node_write_start(node, stored, 1);
    if (!write)
        return STATUS_OVERLOAD;
    write->task = task->id;
    node_task_go(task, STEP_START);
    return STATUS_OK;
}

enum status node_promise_admits(struct node *node, const struct node_task *task,
                                const struct crdt_object *row, const struct crdt_object *written)
{
    uint64_t ballot = crdt_object_ballot(written);

    if (node_lacks_prefix(node, task->hash_prefix))
        return STATUS_RECOVERING;
    return ballot < node_promise_of(node, task) || ballot < crdt_object_ballot(row)
               ? STATUS_CONFLICT
               : STATUS_OK;
}

static void promises_load(struct node *node, struct slice key, struct slice body)
{
    struct reader name = reader_over(key), in = reader_over(body);
    struct promise_slot *slot;

    (void)read_slice(&name, sizeof(NODE_SYS_BALLOT) - 1);
    slot = &node->state.promises->slots[read_u16(&name) % PROMISE_SLOTS];
    slot->row = read_u64(&in);
    slot->ballot = read_u64(&in);
    slot->others = read_u64(&in);
}

/* A recovering peer copies from a replica of every earlier quorum. That raises its HLC above the
 * ballots that it may have promised. */
static void promises_note_recovery(struct node *node)
{
    struct node_promises *promises = node->state.promises;

    if ((promises->is_recovering || node->is_lacking) && node->clock.last > promises->lost)
        promises->lost = node->clock.last;
    promises->is_recovering = node->is_lacking;
}

static void promises_synced(struct node *node, const struct sync_output *output)
{
    (void)output;
    promises_note_recovery(node);
}

const struct node_subsystem node_promises_subsystem = {.state_size = sizeof(struct node_promises),
                                                       .booted = promises_note_recovery,
                                                       .synced = promises_synced,
                                                       .sys_prefix = NODE_SYS_BALLOT,
                                                       .load = promises_load};
