/* node_sequencer.c: eventual writes whose reply depends on all earlier ones, such as INCR, SADD and
 * DEL (docs/internals/types.md#sequenced-writes). All peers forward such a write to the same owner,
 * the row's sequencer, which reads a quorum first.
 *
 * While peers disagree on which owners are up, a row can have two sequencers. Their write quorums
 * overlap, so some replica receives both writes. It refuses the second if that was made without
 * knowledge of the first, and so at most one of them succeeds. A write that has no such reply may
 * be concurrent with any other, and looks the same in the row. A replica therefore checks only
 * for a while after it has seen the sequencer of the partition change. A sequencer that has lost
 * one of its own writes, as in a failed commit, has a new actor and counts as another sequencer. */
#include <stdlib.h>

#include "node_request_impl.h"
#include "gc/node_gc.h"

#define CHECK_US INSTANT_S(10) /* several times as long as a write may take */

#define UNCOUNTED_MAX 256u

struct node_sequencer {
    uint64_t actor; /* of the partition's last sequenced write; 0: none yet */
    instant check_until;
    uint32_t root_deletes; /* that this peer has sequenced */
};

struct node_sequencers {
    /* A ring with the hashes of keys whose root was deleted without any of their elements. */
    uint64_t uncounted[UNCOUNTED_MAX];
    uint32_t next;
    struct node_sequencer partitions[1u << PARTITION_BITS_MAX];
};

/* Returns the state of a task's partition. NULL: there is no memory. */
static struct node_sequencer *sequencer_of(struct node *node, const struct node_task *task)
{
    if (!node->state.sequencers &&
        !(node->state.sequencers = calloc(1, sizeof(*node->state.sequencers))))
        return NULL;
    return &node->state.sequencers->partitions[place_partition(node->place, task->hash_prefix)];
}

bool node_is_sequenced(const struct node *node, const struct op *op)
{
    bool is_update = op->kind == OP_UPDATE && op->kv.update <= UPDATE_HLL;
    struct op settings;

    if (node_ballot_is_needed(op))
        return true;
    /* Two writes copy what they find, even if it was deleted elsewhere: the update of a
     * HyperLogLog, and a new expiry of a plain value. */
    if (!((is_update || op->kind == OP_DELETE) && op->kv.returns_value) &&
        !op_is_update(op, UPDATE_HLL) && !(node_op_is_write(op) && op->kv.retime))
        return false;
    settings = *op;
    node_space_complete(node, &settings);
    return node_space_needs_quorum(node, &settings);
}

/* --- two sequencers */

/* Notes the sequencer of a write. Returns whether another one may have been active just now. */
static bool sequencer_note(struct node *node, const struct node_task *task, uint64_t actor)
{
    struct node_sequencer *sequencer = sequencer_of(node, task);

    if (!sequencer)
        return true;
    if (sequencer->actor == 0 && node->boot_counter > 1)
        sequencer->check_until = node->started + CHECK_US;
    else if (sequencer->actor != 0 && sequencer->actor != actor)
        sequencer->check_until = node->now + CHECK_US;
    sequencer->actor = actor;
    return node->now < sequencer->check_until;
}

/* Returns whether `row` has a value that the writer did not know, and that may come from another
 * sequencer. The row of a key also holds writes that are never sequenced, such as SET. */
static bool sequencer_has_rival(const struct node_task *task, const struct crdt_object *row,
                                const struct crdt_object *written, struct sequenced write)
{
    array_each (const struct crdt_value, value, row->values, row->value_count)
        if ((value->kind == write.kind || store_name_is_element(task->op.key)) &&
            value->actor != write.actor &&
            !crdt_object_covers(written, &(struct dot){value->actor, value->stamp}, 1))
            return true;
    return false;
}

void node_sequencer_wrote(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    /* An eviction yields to every concurrent write, so replicas need not check it. */
    if (task->coord.path_size > 0 || op->kv.evicts || !node_is_sequenced(node, op))
        return;
    task->coord.sequenced.actor = task->coord.dot.actor;
    if (node_ballot_is_needed(op))
        return;
    task->coord.sequenced.kind = op->kind == OP_UPDATE ? (uint8_t)op->kv.update : CRDT_TOMBSTONE;
    (void)sequencer_note(node, task, task->coord.dot.actor);
}

bool node_sequencer_may_resend(struct node *node, const struct node_task *task,
                               const struct crdt_object *row)
{
    return task->coord.sequenced.kind == 0 ||
           (crdt_object_decode(blob_slice(task->object), &node->object_b) == STATUS_OK &&
            !sequencer_has_rival(task, row, &node->object_b, task->coord.sequenced));
}

bool node_sequencer_admits(struct node *node, const struct node_task *task,
                           const struct crdt_object *row, const struct crdt_object *written)
{
    return task->kind != TASK_PUT || task->replica.sequenced.kind == 0 ||
           !sequencer_note(node, task, task->replica.sequenced.actor) ||
           !sequencer_has_rival(task, row, written, task->replica.sequenced);
}

/* --- deleting a collection */

uint32_t node_sequencer_root_deletes(const struct node *node, const struct node_task *task)
{
    uint32_t partition = place_partition(node->place, task->hash_prefix);

    return node->state.sequencers ? node->state.sequencers->partitions[partition].root_deletes : 0;
}

static bool sequencer_take_uncounted(struct node_sequencers *sequencers, uint64_t hash)
{
    for (uint32_t i = 0; i < UNCOUNTED_MAX; i++) {
        if (sequencers->uncounted[i] == hash) {
            sequencers->uncounted[i] = 0;
            return true;
        }
    }
    return false;
}

enum status node_sequencer_delete_root(struct node *node, struct node_task *task,
                                       const struct crdt_object *row)
{
    const unsigned types = crdt_object_types(row);
    struct node_sequencer *sequencer = sequencer_of(node, task);
    struct node_sequencers *all = node->state.sequencers;
    bool has_root = types & CRDT_ROOT_TYPES, has_value = types & ~CRDT_ROOT_TYPES, is_uncounted;
    uint16_t at;

    if (!sequencer)
        return STATUS_MEMORY;
    sequencer->root_deletes += has_root;
    is_uncounted = sequencer_take_uncounted(all, task->hash_prefix) || has_root;
    if (is_uncounted && !task->op.kv.has_removed)
        all->uncounted[all->next++ % UNCOUNTED_MAX] = task->hash_prefix;
    task->coord.is_created = !has_value && !(is_uncounted && task->op.kv.has_removed);
    if (task->coord.is_created && task->op.kv.has_removed && crdt_object_winner(row, &at) &&
        !node_actor_is_ours(node, place_partition(node->place, task->hash_prefix),
                            row->values[at].actor))
        return STATUS_UNKNOWN_OUTCOME;
    return STATUS_OK;
}

const struct node_subsystem node_sequencers_subsystem = {0};
