/* node_owed.c: delays garbage collection while a peer that is no replica may hold the only copy of
 * an acknowledged write. After a GC round, the replicas would reject that copy as outdated. It may
 * be on a former replica that accepted it with consistency=one, or on the fallback replica of a
 * sloppy write (docs/internals/absence.md#sloppy-quorums).
 *
 * So a replica withholds its vote for each partition that it has seen moving, and for all after the
 * loss of its disk, until every peer of the placement list has handed off its rows:
 *
 *   a replica                                     any peer of the placement list
 *     |--- HAND_ASK layout, round -------------------->|  no rows of the replica's partitions
 *     |<-- HAND_NONE round ----------------------------|  otherwise it does not reply
 *
 * A row of `sys` records that some partition waits, so all of them wait after a restart. The row
 * also records lost Paxos promises that were not announced yet (node_lack.c). */
#include "node_move_impl.h"

#define OWED_ROWS 1u /* bits of the row */
#define OWED_LIFE 2u

void node_owed_write(struct node *node)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));
    uint8_t bits =
        (uint8_t)((node->owed->is_waiting ? OWED_ROWS : 0) | (node->is_life_due ? OWED_LIFE : 0));

    node_persist_row(node, row, slice_text(NODE_SYS_OWED), slice_of(&bits, 1));
    node_write_rows(node, row, 1);
}

static void owed_mark_all(struct node_owed *owed)
{
    memset(owed->partitions, 0xFF, sizeof(owed->partitions));
    owed->is_waiting = true;
    owed->is_asking = true;
    owed->round++;
}

/* Marks this peer's partitions that are moving, and returns whether there are any. */
static bool owed_mark_moving(struct node *node)
{
    uint32_t count = place_is_moving(node->place) ? place_partition_count(node->place) : 0;
    bool is_any = false;

    for (uint32_t p = 0; p < count; p++) {
        struct place_owners owners;

        if (!place_owns(node->place, p, node->self))
            continue;
        place_owners(node->place, p, &owners);
        if (owners.count == owners.base_count && owners.count == owners.target_count)
            continue;
        node->owed->partitions[p / 8] |= (uint8_t)(1u << p % 8);
        is_any = true;
    }
    return is_any;
}

/* This peer was refilled. */
void node_owed_begin(struct node *node)
{
    if (node->config.gc_interval_ms) /* else nothing is ever dropped */
        owed_mark_all(node->owed);
    node_owed_write(node);
}

void node_owed_moved(struct node *node)
{
    struct node_owed *owed = node->owed;

    if (node->config.gc_interval_ms && owed_mark_moving(node) && !owed->is_waiting) {
        owed->is_waiting = true;
        node_owed_write(node);
    }
    owed->is_asking = owed->is_waiting;
    owed->round++; /* replies for the previous layout do not count */
}

void node_owed_row(struct node *node, struct slice body)
{
    uint8_t bits = body.size == 1 ? body.data[0] : 0;

    if (bits & OWED_ROWS)
        owed_mark_all(node->owed);
    node->is_life_due |= (bits & OWED_LIFE) != 0;
}

bool node_owed_is_settled(struct node *node, uint32_t partition)
{
    return !(node->owed->partitions[partition / 8] >> partition % 8 & 1);
}

void node_owed_tick(struct node *node)
{
    struct node_owed *owed = node->owed;
    struct message ask = {.kind = MESSAGE_HAND_ASK,
                          .hand_ask = {.layout = place_layout(node->place), .round = owed->round}};

    if (!owed->is_asking || node->is_move_new ||
        !node_all_said(node, SAID_OWED, owed->round, &ask, &owed->ask_at))
        return;
    memset(owed->partitions, 0, sizeof(owed->partitions));
    owed->is_asking = false;
    owed->is_waiting = owed_mark_moving(node); /* those wait for the layout after the move */
    if (!owed->is_waiting)
        node_owed_write(node);
}

static bool owed_is_left(struct node *node, uint64_t peer)
{
    for (uint32_t i = 0; i < node->writes.capacity; i++) {
        const struct node_write *write = pool_at(&node->writes, i);

        if (write->ticket != 0 && write->is_object &&
            !place_owns(node->place, write->partition, node->self) &&
            place_owns(node->place, write->partition, peer))
            return true;
    }
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (place_owns(node->place, p, peer) && node_handoff_is_left(node, p))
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
