/* node_owed.c: what may be missing here after a disk was lost. Who is refilled has what the other
 * owners have. A sloppy write may lie with a fallback alone then
 * (docs/internals/absence.md#sloppy-quorums), which is no owner and perhaps away. It could not
 * bring its copy home any more once a drop has made that old. So this peer, without whose vote
 * nothing is dropped, gives none before every peer of the placement list has told that it has
 * nothing left of our partitions:
 *
 *   a peer that was refilled                      any peer of the placement list
 *     |--- HAND_ASK layout, round -------------------->|  no rows of partitions the asker owns
 *     |<-- HAND_NONE round ----------------------------|  else it is silent and asked again
 *
 * Asked only when there is something to collect. A row of `sys` carries it over a restart, and with
 * it that promises were lost of which nobody was told (node_lack.c). */
#include "node_move_impl.h"

#define OWED_ROWS 1u /* bits of the row */
#define OWED_LIFE 2u

void node_owed_write(struct node *node)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));
    uint8_t bits =
        (uint8_t)((node->owed->round ? OWED_ROWS : 0) | (node->is_life_due ? OWED_LIFE : 0));

    node_persist_row(node, row, slice_text(NODE_SYS_OWED), slice_of(&bits, 1));
    node_write_rows(node, row, 1);
}

/* This peer was refilled. */
void node_owed_begin(struct node *node)
{
    ensure(node->now != 0);
    if (node->config.gc_interval_ms) /* else nothing is ever dropped */
        node->owed->round = node->now;
    node_owed_write(node);
}

void node_owed_row(struct node *node, struct slice body)
{
    uint8_t bits = body.size == 1 ? body.data[0] : 0;

    node->owed->round = (bits & OWED_ROWS) != 0;
    node->is_life_due |= (bits & OWED_LIFE) != 0;
}

bool node_owed_is_settled(struct node *node)
{
    struct message ask = {
        .kind = MESSAGE_HAND_ASK,
        .hand_ask = {.layout = place_layout(node->place), .round = node->owed->round}};

    if (node->owed->round == 0)
        return true;
    if (!node_all_said(node, SAID_OWED, node->owed->round, &ask, &node->owed->ask_at))
        return false;
    node->owed->round = 0;
    node_owed_write(node);
    return true;
}

static bool owed_is_left(struct node *node, uint64_t peer)
{
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (node_handoff_is_left(node, p) && place_owns(node->place, p, peer))
            return true;
    return false;
}

void node_owed_message(struct node *node, uint64_t peer, const struct message *message)
{
    struct message none = {.kind = MESSAGE_HAND_NONE};
    struct node_peer *known = node_peer(node, peer);

    if (message->kind == MESSAGE_HAND_NONE) {
        if (known)
            known->said[SAID_OWED] = message->hand_none.round;
        return;
    }
    if (!node->sync || !node_is_counted(node))
        return;
    if (message->hand_ask.layout != place_layout(node->place)) {
        node_table_soon(node, peer);
        return;
    }
    none.hand_none.round = message->hand_ask.round;
    if (!owed_is_left(node, peer))
        (void)node_send_plain(node, peer, &none);
}
