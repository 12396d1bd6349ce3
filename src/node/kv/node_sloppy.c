/* node_sloppy.c: sloppy writes (docs/internals/absence.md#sloppy-quorums). Where owners are away,
 * the peers of the next two ranks stand in for them: each keeps the row, and counts towards W.
 *
 *   coordinator, an owner                     fallback                    owner that was away
 *     |--- PUT_OBJ with our ballot ------------->| learns the number,
 *     |<-- PUT_ACK ------------------------------| stores the row
 *     |--- hint: PUT_OBJ ------------------------+----------------------------->|
 *                                                |--- HAND_OFFER .. HAND_TAKEN -| to every owner
 *                                                | drops the row
 *
 * The row is one of a partition that others own, like what a former owner has left, and goes the
 * same way: node_handoff.c offers it until every owner holds it. Two things keep that sound. The
 * coordinator's own copy must be durable (quorum_put.c), so an owner knows of the write, remembers
 * who lacks it, and gives no vote for a collection before they have it: then whatever the owners
 * have collected since, the fallback's copy is not needed. Should it lose its disk, it gives none
 * before every peer has told that it keeps nothing (node_owed.c). And the fallback holds its copy
 * under the partition's number at the coordinator, or owners would refuse it as one of before a
 * drop. */
#include "node_request_impl.h"
#include "gc/node_gc.h"
#include "rebalance/node_move.h"

/* The owners of a write and, if it is sloppy and we are one of them, those that may stand in. */
void node_sloppy_request(struct node *node, struct node_task *task, struct quorum_request *request,
                         struct quorum_owner *room)
{
    uint32_t partition = place_partition(node->place, task->hash_prefix);
    uint64_t ids[FALLBACKS_MAX];
    unsigned count;

    node_coord_request(node, task, request, room);
    if (task->op.sloppy != SLOPPY_YES || node_lacks(node, partition) ||
        !place_owns(node->place, partition, node->self))
        return;
    count = place_fallbacks(node->place, partition, ids);
    ensure(request->owner_count + count <= SET_MAX);
    for (unsigned i = 0; i < count; i++)
        if (node_peer_is_reachable(node, ids[i]))
            room[request->owner_count++] = (struct quorum_owner){.id8 = ids[i],
                                                                 .is_base = true,
                                                                 .is_target = true,
                                                                 .is_reachable = true,
                                                                 .is_fallback = true};
}

/* What has to be known beside the row by who may hold nothing of the partition yet: a fallback, or
 * a peer that is becoming an owner. Nothing for an owner. */
struct slice node_sloppy_ballot(struct node *node, const struct quorum_output *ask,
                                uint8_t room[SYNC_BALLOT_SIZE_MAX])
{
    if (!ask->is_fallback && !ask->is_new)
        return SLICE_NONE;
    return node_sloppy_says(node, node_partition_of(node, ask->ns, ask->key), room);
}

/* The first row of a partition comes with its ballot. Tells whether we may take it: an owner
 * always, who stands in not while rows of ours are of an earlier time than the owners'. */
enum status node_sloppy_admits(struct node *node, uint64_t peer, const struct message_put_obj *put,
                               bool *is_fallback)
{
    uint32_t partition = node_partition_of(node, put->ns, put->key);

    node_gc_heard(node, peer, partition, put->ballot, NULL);
    *is_fallback = !place_owns(node->place, partition, node->self);
    if (!*is_fallback)
        return STATUS_OK;
    return sync_number(node->sync, partition) < put->gc ? STATUS_NOT_READY : STATUS_OK;
}

/* The row is durable: it is offered to the owners, soon. */
void node_sloppy_took(struct node *node, const struct node_task *task)
{
    node_trace(node, TRACE_SLOPPY_TAKEN, task->origin, task->hash_prefix, 0);
    node_handoff_wake(node);
}
