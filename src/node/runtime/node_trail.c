/* node_trail.c: who was away does not know at once what it missed. A write without a context
 * replaces what its coordinator holds, so one that is behind would leave the value before beside
 * the new one, though a single client wrote them in order:
 *
 *   client -- k=1 --> peer-2, peer-3          peer-1 is away
 *          -- k=2 --> peer-1, just back       holds nothing of k: both values stay
 *
 * So it asks a quorum first, as a conditional write does, until it has compared its rows with the
 * other owners. Away it was before its start, while it saw less than most of the others alive, and
 * while it stood still, which it tells by its clock. Whoever comes back from the dead may have
 * taken writes as well, if it was cut off. Otherwise all this costs a look at three flags. Writes
 * that need only one replica do not wait for others, unless this peer is recovering. */
#include "node_core_impl.h"

#define STILL_US INSTANT_S(2) /* something is due each second */

static void trail_look(struct node *node)
{
    node->state.net->is_trailing = false;
    list_each (struct node_peer, peer, &node->peer_list, in_peers)
        node->state.net->is_trailing |= peer->trail_at != 0;
}

void node_trail_begin(struct node *node, uint64_t id8)
{
    struct node_peer *peer = node_peer(node, id8);

    if (!peer)
        return;
    peer->trail_at = node->now + 1; /* a round that began before says nothing */
    node->state.net->is_trailing = true;
}

void node_trail_all(struct node *node)
{
    place_each (record, node->place)
        if (place_is_in_base(record->state) && id_prefix(&record->id) != node->self)
            node_trail_begin(node, id_prefix(&record->id));
}

void node_trail_step(struct node *node, uint64_t since_us)
{
    if (since_us <= STILL_US || node->phase != NODE_OPEN)
        return;
    node->woke = node->now + since_us;
    node_trail_all(node);
}

void node_trail_end(struct node *node, struct node_peer *peer, instant compared)
{
    ensure(compared <= node->now);
    if (peer->trail_at == 0 || compared < peer->trail_at)
        return;
    peer->trail_at = 0;
    trail_look(node);
}

static bool trail_replaces(const struct op *op)
{
    return op->kv.context.size == 0 && op->consistency != CONSISTENCY_ONE &&
           op->sloppy != SLOPPY_YES && (op->kind == OP_PUT || op->kind == OP_UPDATE);
}

/* Returns whether a write keeps or copies a part of the row, and needs no quorum of replicas that
 * would reject an outdated row. */
static bool trail_trusts_row(const struct node *node, const struct op *op)
{
    return (op->kind == OP_UPDATE || op->kv.retime || op->kv.context.size > 0) &&
           !node_space_needs_quorum(node, op);
}

bool node_trail_is_behind(struct node *node, const struct node_task *task)
{
    struct place_owners owners;

    if ((!node->state.net->is_trailing && !node->is_lacking && !node->is_cut) ||
        task->coord.is_written)
        return false;
    if (node_lacks_prefix(node, task->hash_prefix))
        return trail_replaces(&task->op) || trail_trusts_row(node, &task->op);
    if (!trail_replaces(&task->op))
        return false;
    owners = place_owners(node->place, place_partition(node->place, task->hash_prefix));
    for (uint8_t i = 0; i < owners.count; i++) {
        uint64_t id8 = owners.peers[i].id8;

        if (id8 != node->self && node_peer_is_reachable(node, id8) && node_peer(node, id8) &&
            (node_peer(node, id8)->trail_at != 0 || node->is_cut))
            return true;
    }
    return false;
}
