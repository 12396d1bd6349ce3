/* node_actor.c: the clock actor under which this peer writes. Who has seen one write of an actor
 * counts every earlier one of that row as met (crdt_dvv.c): what is not listed is discarded. That
 * is so as long as the writer's own row holds all it wrote there. An actor therefore ends
 *
 *   for all partitions   with the opening of the store: rollback, wipe, a commit that failed;
 *                        when the clock is set back (node_rewind.c)
 *   for one partition    when a row of it is found damaged, is purged, or is given up to its
 * owners; when a write went to the others and could not be stored here
 *
 * and the next write there is the first of a new one. Ended actors leave rows again when all owners
 * agree (node_gc_settle.c).
 *
 * Stamps of an actor must rise, also where the row they were written to is dropped. The clock has
 * two sequences (crdt_clock.c): above a stamp from the far future it issues odd ones, and even ones
 * again once that row is gone. So there are two actors at any time, one for each. */
#include "node_gc_impl.h"

static uint64_t actor_of(const struct node *node, uint32_t ended, bool is_far)
{
    uint8_t bytes[16];
    uint64_t actor;

    if (ended == 0 && !is_far)
        return node->actor;
    bytes_store_u64(bytes, node->actor);
    bytes_store_u64(bytes + 8, 2ull * ended + is_far);
    actor = hash_sip64(node->founding.hash_seed, bytes, sizeof(bytes)) >> 16; /* as hash_actor */
    return actor == 0 ? 1 : actor;
}

/* Tells whether our next write to a partition may be one of `actor`. */
bool node_actor_is_present(const struct node *node, uint32_t partition, uint64_t actor)
{
    uint32_t ended = node->state.gc->ended[partition];

    return actor == actor_of(node, ended, false) || actor == actor_of(node, ended, true);
}

struct dot node_actor_dot(struct node *node, const struct node_task *task, uint64_t above)
{
    if (node_task_runs(task) && task->coord.next.stamp)
        return task->coord.next;

    uint64_t stamp = crdt_clock_next(&node->clock, node->wall_ms, above);
    uint32_t ended = node->state.gc->ended[place_partition(node->place, task->hash_prefix)];

    ensure(stamp > above);
    return (struct dot){actor_of(node, ended, stamp & 1), stamp};
}

void node_actor_end(struct node *node, uint32_t partition)
{
    if (!node->state.gc)
        return; /* nothing was written yet */
    node->state.gc->ended[partition]++;
    node_trace(node, TRACE_ACTOR_ENDED, partition, node->state.gc->ended[partition], 0);
}

void node_actors_end(struct node *node)
{
    for (uint32_t p = 0; node->state.gc && p < place_partition_max(node->place); p++)
        node->state.gc->ended[p]++;
}

bool node_actor_is_ours(const struct node *node, uint32_t partition, uint64_t actor)
{
    bool is_ours = false;

    ensure(actor != 0);
    for (uint32_t ended = node->state.gc->ended[partition] + 1; ended > 0 && !is_ours; ended--)
        is_ours =
            actor == actor_of(node, ended - 1, false) || actor == actor_of(node, ended - 1, true);
    return is_ours;
}
