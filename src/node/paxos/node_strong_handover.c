/* node_strong_handover.c: chooses the proposer of a key. Normally that is its first owner, so that
 * proposers do not compete. But if every peer is an owner, most changes would be forwarded for no
 * reason. So the ballot of a key with a single entry peer E is handed over:
 *
 *   E --change--> F          F, the first owner, proposes it
 *   E --change--> F          again from E, with no other change in between
 *   E <--reply, ballot-- F   F stops using its ballot, and E continues under it
 *   E --accept--> all        the acceptors now forward changes of the key to E
 *
 * Only one peer has the ballot at a time, and E continues from F's chosen version, so no prepare is
 * needed. If the reply is lost or a change still reaches F, then F prepares as usual and keeps the
 * key: a peer that sees a second move forwards all changes to the first owner. This state is only
 * a hint, and may be lost.
 *
 * If the first change that F sees locks the key, the second one is certain to come from E. F then
 * hands over at once, which saves the transaction a round trip. */
#include "node_strong_impl.h"

#define MOVES_MAX 2u /* one handover, and the final move back */
#define NO_QUORUM_US INSTANT_S(1)

static struct strong_proposer *handover_slot(struct node *node, const struct node_task *task)
{
    struct strong_proposers *proposers = node_strong_proposers(node);
    uint64_t row = node_strong_row_id(node, task);
    struct strong_proposer *slot = proposers ? &proposers->keys[row % PROPOSER_SLOTS] : NULL;

    if (slot && slot->row != row)
        *slot = (struct strong_proposer){.row = row};
    return slot;
}

uint64_t node_strong_proposer(struct node *node, const struct node_task *task)
{
    const struct strong_proposer *slot = handover_slot(node, task);

    return slot && slot->moves < MOVES_MAX ? slot->peer : 0;
}

void node_strong_note_promise(struct node *node, const struct node_task *task, uint64_t peer,
                              size_t size)
{
    uint64_t transfer = node_transfer_us(size);
    const struct strong_proposer *slot = transfer > 0 ? handover_slot(node, task) : NULL;

    if (slot) /* the row is sent once in each phase */
        node->state.strong->proposers.yields[slot->row % YIELD_SLOTS] = (struct strong_yield){
            .row = slot->row, .peer = peer, .until = node->now + 2 * transfer};
}

void node_strong_note_no_quorum(struct node *node, const struct node_task *round)
{
    const struct strong_proposer *slot = handover_slot(node, round);
    struct strong_yield *yield;

    if (!slot)
        return;
    yield = &node->state.strong->proposers.yields[slot->row % YIELD_SLOTS];
    if (yield->row != slot->row)
        *yield = (struct strong_yield){.row = slot->row};
    yield->lacks_quorum_until = node->now + NO_QUORUM_US;
}

/* The other proposer may need this acceptor, which promises each of its own peer's futile attempts.
 * That happens if a namespace lock excludes this peer while another owner is down. */
void node_strong_note_rival(struct node *node, const struct node_task *task, uint64_t peer)
{
    uint64_t row = node_strong_row_id(node, task);
    struct strong_yield *yield =
        node->state.strong ? &node->state.strong->proposers.yields[row % YIELD_SLOTS] : NULL;

    if (!yield || yield->row != row || node->now >= yield->lacks_quorum_until)
        return;
    yield->peer = peer;
    yield->until = yield->lacks_quorum_until;
}

bool node_strong_yields(struct node *node, const struct node_task *round)
{
    uint64_t row = node_strong_row_id(node, round);
    const struct strong_yield *yield = &node->state.strong->proposers.yields[row % YIELD_SLOTS];

    return yield->row == row && node->now < yield->until && yield->peer != node->self &&
           node_peer_is_reachable(node, yield->peer);
}

void node_strong_note_proposer(struct node *node, const struct node_task *task, uint64_t peer)
{
    struct strong_proposer *slot = handover_slot(node, task);
    struct strong_yield *yield;

    if (!slot)
        return;
    yield = &node->state.strong->proposers.yields[slot->row % YIELD_SLOTS];
    if (yield->row == slot->row)
        yield->until = 0;
    node_strong_note_rival(node, task, peer);
    if (slot->peer && slot->peer != peer && slot->moves < MOVES_MAX)
        slot->moves++;
    slot->peer = peer;
}

void node_strong_pin(struct node *node, const struct node_task *round)
{
    struct strong_proposer *slot = handover_slot(node, round);

    if (slot)
        slot->moves = MOVES_MAX;
}

/* Competing proposers preempt each other until one is left alone for a whole attempt. Slow disks
 * make attempts long, and each attempt slows them further. So the backoff grows with that time. */
uint64_t node_strong_contended(struct node *node, const struct node_task *round)
{
    node_strong_pin(node, round);
    return round->round.tries * (node->now - round->started);
}

/* Returns the peer that forwarded all changes of the batch, or 0 if there is no such peer. */
static uint64_t handover_entry_peer(const struct node_task *round)
{
    uint64_t entry_peer = 0;

    list_each (const struct node_task, task, &round->round.batch, in_load) {
        if (task->kind != TASK_OP || task->op.kv.once.stamp == 0 || task->op.idempotency.size > 0 ||
            (entry_peer && task->origin != entry_peer))
            return 0;
        entry_peer = task->origin;
    }
    return entry_peer;
}

/* Returns whether the batch has locked the key for a transaction of its entry peer. */
static bool handover_is_locked(const struct node_task *round)
{
    const struct node_task *task = list_entry(round->round.batch.next, struct node_task, in_load);

    return round->round.lock_holder.stamp != 0 &&
           node_txn_is_from(&round->round.lock_holder, task->op.kv.once.actor);
}

bool node_strong_hand_over(struct node *node, struct node_task *round)
{
    struct strong_proposer *slot = handover_slot(node, round);
    uint64_t entry_peer = handover_entry_peer(round), before = slot ? slot->entry_peer : 0;
    struct place_owners owners;

    if (slot && !slot->peer && entry_peer && handover_is_locked(round))
        before = entry_peer;
    node_strong_note_proposer(node, round, node->self);
    if (slot)
        slot->entry_peer = entry_peer;
    if (!entry_peer || entry_peer != before || slot->moves > 0 ||
        !list_is_empty(&round->round.waiting) || !list_is_empty(&round->round.blocked))
        return false;
    owners = place_owners(node->place, place_partition(node->place, round->hash_prefix));
    if (!node_forward_all_own(node, &owners) || place_owners_find(&owners, entry_peer) < 0)
        return false;
    node_strong_note_proposer(node, round, entry_peer);
    list_each (struct node_task, task, &round->round.batch, in_load) {
        task->coord.handover = round->round.version;
        task->coord.handover_layout = round->round.layout;
    }
    return true;
}

void node_strong_take_over(struct node *node, const struct node_task *task, uint64_t version,
                           uint64_t layout)
{
    node_strong_set_chosen(node, task, version, layout);
    node_strong_note_proposer(node, task, node->self);
}
