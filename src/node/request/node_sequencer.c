/* node_sequencer.c: eventual writes whose reply depends on all earlier ones, such as INCR, SADD and
 * DEL (docs/internals/types.md#sequenced-writes). All peers forward such a write to the same owner,
 * the row's sequencer, which reads a quorum first.
 *
 * While peers disagree on which owners are up, a row can have two sequencers. Their write quorums
 * overlap, so some replica receives both writes. It refuses the second if that was made without
 * knowledge of the first, and so at most one of them succeeds. A write that has no such reply may
 * be concurrent with any other, and looks the same in the row. A replica therefore checks only
 * for a while after it has seen the sequencer of the partition change. */
#include <stdlib.h>

#include "node_request_impl.h"

#define CHECK_US INSTANT_S(10) /* several times as long as a write may take */

struct node_sequencer {
    uint64_t id8; /* the coordinator of the partition's last sequenced write; 0: none yet */
    instant check_until;
    uint64_t uncounted; /* the hash of a key whose root was deleted without any of its elements */
};

/* Returns the state of a task's partition. NULL: there is no memory. */
static struct node_sequencer *sequencer_of(struct node *node, const struct node_task *task)
{
    if (!node->sequencers)
        node->sequencers = calloc(1u << PARTITION_BITS_MAX, sizeof(*node->sequencers));
    return node->sequencers ? &node->sequencers[place_partition(node->place, task->hash_prefix)]
                            : NULL;
}

bool node_is_sequenced(const struct node *node, const struct op *op)
{
    bool is_update = op->kind == OP_UPDATE && op->kv.update <= UPDATE_HLL;
    struct op settings;

    /* A HyperLogLog update copies the sketch that it finds, even one that was deleted elsewhere. */
    if ((!is_update && op->kind != OP_DELETE) ||
        (!op->kv.returns_value && op->kv.update != UPDATE_HLL))
        return false;
    settings = *op;
    node_space_complete(node, &settings);
    return settings.sloppy != SLOPPY_YES && !node_local_is_enough(node, op);
}

/* --- two sequencers */

/* Notes the sequencer of a write. Returns whether another one may have been active just now. */
static bool sequencer_note(struct node *node, const struct node_task *task, uint64_t id8)
{
    struct node_sequencer *sequencer = sequencer_of(node, task);

    if (!sequencer)
        return true;
    if (sequencer->id8 == 0 && node->boot_counter > 1)
        sequencer->check_until = node->started + CHECK_US;
    else if (sequencer->id8 != 0 && sequencer->id8 != id8)
        sequencer->check_until = node->now + CHECK_US;
    sequencer->id8 = id8;
    return node->now < sequencer->check_until;
}

/* Returns whether `row` has a value like that of a write, which the writer did not know. */
static bool sequencer_has_rival(const struct crdt_object *row, const struct crdt_object *written,
                                struct sequenced write)
{
    for (uint16_t i = 0; i < row->value_count; i++) {
        const struct crdt_value *value = &row->values[i];

        if (value->kind == write.kind && value->actor != write.actor &&
            !crdt_object_covers(written, &(struct dot){value->actor, value->stamp}, 1))
            return true;
    }
    return false;
}

void node_sequencer_wrote(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;
    enum crdt_kind kind = op->kind == OP_DELETE ? CRDT_TOMBSTONE : (enum crdt_kind)op->kv.update;
    bool has_removed = kind == CRDT_TOMBSTONE && !task->coord.is_created;
    bool has_added = kind != CRDT_TOMBSTONE && kind != CRDT_HLL && task->coord.is_created;

    if (task->coord.path_size > 0 || !(kind == CRDT_COUNTER || has_removed || has_added) ||
        !node_is_sequenced(node, op))
        return;
    task->coord.sequenced = (struct sequenced){task->coord.dot.actor, (uint8_t)kind};
    (void)sequencer_note(node, task, node->self);
}

bool node_sequencer_may_resend(struct node *node, const struct node_task *task,
                               const struct crdt_object *row)
{
    return task->coord.sequenced.kind == 0 ||
           (crdt_object_decode(blob_slice(task->object), &node->object_b) == STATUS_OK &&
            !sequencer_has_rival(row, &node->object_b, task->coord.sequenced));
}

bool node_sequencer_admits(struct node *node, const struct node_task *task,
                           const struct crdt_object *row, const struct crdt_object *written)
{
    return task->kind != TASK_PUT || task->sequenced.kind == 0 ||
           !sequencer_note(node, task, task->origin) ||
           !sequencer_has_rival(row, written, task->sequenced);
}

/* --- concurrent deletes of a collection */

bool node_sequencer_counts_delete(struct node *node, const struct node_task *task, bool had_root)
{
    struct node_sequencer *sequencer = sequencer_of(node, task);
    bool is_uncounted = sequencer && sequencer->uncounted == task->hash_prefix;

    if (sequencer && had_root && !task->op.kv.has_removed)
        sequencer->uncounted = task->hash_prefix;
    else if (is_uncounted && task->op.kv.has_removed)
        sequencer->uncounted = 0;
    return task->op.kv.has_removed && (had_root || is_uncounted);
}
