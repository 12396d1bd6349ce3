/* node_owed.c: delays garbage collection while a peer that is no replica may hold the only copy of
 * an acknowledged write. After a GC round, the replicas would reject that copy as outdated. It may
 * be on a former replica that accepted it with consistency=one, or on the fallback replica of a
 * sloppy write (docs/internals/absence.md#sloppy-quorums).
 *
 * So a replica withholds its vote for each partition whose owners have changed, and for all after
 * the loss of its disk, until every peer of the placement list has handed off its rows:
 *
 *   a replica                                     any peer of the placement list
 *     |--- HAND_ASK layout, round -------------------->|  no rows of the replica's partitions
 *     |<-- HAND_NONE round ----------------------------|  otherwise it does not reply
 *
 * A row of `sys` records that some partition waits, so all of them wait after a restart. It is
 * committed together with the changed placement record. The row also records lost Paxos promises
 * that were not announced yet (node_lack.c). */
#include <stdlib.h>

#include "node_move_impl.h"

void node_owed_write(struct node *node)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));

    node_persist_owed(node, row);
    node_write_rows(node, row, 1);
}

static void owed_mark_all(struct node *node)
{
    memset(node->state.owed->partitions, 0xFF, sizeof(node->state.owed->partitions));
    node->awaits_handoff = node->state.owed->is_asking = true;
    node->state.owed->round++;
}

static uint32_t owed_hash_owners(struct node *node, uint32_t partition)
{
    struct place_owners owners;
    uint32_t hash = 0;

    if (!place_owns(node->place, partition, node->self))
        return 0;
    owners = place_owners(node->place, partition);
    for (uint8_t i = 0; i < owners.count; i++)
        hash += (uint32_t)owners.peers[i].id8; /* ids are random */
    return hash | 1;
}

/* Marks this peer's partitions whose owners have changed, and returns whether any partition waits.
 * Checking for a move in progress is not enough, because one that copies nothing ends at once. */
static bool owed_mark_changed(struct node *node)
{
    struct node_owed *owed = node->state.owed;
    bool is_any = false;

    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        uint32_t hash = owed_hash_owners(node, p);

        if (hash != 0 && hash != owed->owners[p] && (p < owed->known || owed->is_changed))
            bitmap_set(owed->partitions, p);
        owed->owners[p] = hash;
        is_any |= owed->partitions[p / 8] != 0;
    }
    owed->known = place_partition_count(node->place);
    owed->is_changed = false;
    return is_any;
}

/* This peer was refilled. */
void node_owed_begin(struct node *node)
{
    if (node->config.gc_interval_ms) /* else nothing is ever dropped */
        owed_mark_all(node);
    node_owed_write(node);
}

/* All partitions wait until node_owed_moved has found out which of them are affected. */
void node_owed_changed(struct node *node)
{
    if (node->phase == NODE_READING)
        return;
    node_persist_changed(node, SYNCED_PLACES);
    if (node->config.gc_interval_ms)
        node->awaits_handoff = node->state.owed->is_changed = true;
}

void node_owed_moved(struct node *node)
{
    if (node->config.gc_interval_ms && owed_mark_changed(node) != node->awaits_handoff) {
        node->awaits_handoff = !node->awaits_handoff;
        node_owed_write(node);
    }
    node->state.owed->is_asking = node->awaits_handoff;
    node->state.owed->round++; /* replies for the previous layout do not count */
}

/* The row of `sys`, read at a start. */
static void node_owed_row(struct node *node, struct slice key, struct slice body)
{
    uint8_t bits = body.size == 1 ? body.data[0] : 0;

    (void)key;
    if (bits & NODE_OWED_ROWS)
        owed_mark_all(node);
    node->is_life_due |= (bits & NODE_OWED_LIFE) != 0;
}

bool node_owed_is_settled(struct node *node, uint32_t partition)
{
    return !node->state.owed->is_changed && !bitmap_has(node->state.owed->partitions, partition);
}

/* Called each second: queries the peers that have not confirmed their handoff. */
static void node_owed_tick(struct node *node)
{
    struct node_owed *owed = node->state.owed;
    struct message ask = {.kind = MESSAGE_HAND_ASK,
                          .hand_ask = {.layout = place_layout(node->place), .round = owed->round}};

    if (!owed->is_asking || node_layout_is_new(node) || owed->is_changed ||
        !node_poll_all(node, POLL_OWED, owed->round, &ask, &owed->ask_at))
        return;
    memset(owed->partitions, 0, sizeof(owed->partitions));
    node->awaits_handoff = owed->is_asking = false;
    node_owed_write(node);
}

static bool owed_is_left(struct node *node, uint64_t peer)
{
    pool_each (const struct node_write, write, &node->writes)
        if (write->ticket != 0 && write->is_object &&
            !place_owns(node->place, write->partition, node->self) &&
            place_owns(node->place, write->partition, peer))
            return true;
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (place_owns(node->place, p, peer) && node_handoff_is_left(node, p))
            return true;
    return false;
}

void node_owed_message(struct node *node, uint64_t peer, const struct message *message)
{
    struct message none = {.kind = MESSAGE_HAND_NONE};

    if (message->kind == MESSAGE_HAND_NONE) {
        node_poll_heard(node, peer, POLL_OWED, message->hand_none.round);
        return;
    }
    if (!node->sync || !node_is_counted(node))
        return;
    if (message->hand_ask.layout != place_layout(node->place)) {
        node_table_soon(node, peer);
        return;
    }
    none.hand_none.round = message->hand_ask.round;
    /* With the old layout on its disk, this peer could accept writes again after a power loss. */
    if (node_persist_is_synced(node, SYNCED_PLACES) && !owed_is_left(node, peer))
        (void)node_send_plain(node, peer, &none);
}

static void owed_close(struct node *node)
{
    free(node->state.owed->owners);
}

static bool owed_founded(struct node *node)
{
    owed_close(node);
    node->state.owed->owners = calloc(place_partition_max(node->place), sizeof(uint32_t));
    return node->state.owed->owners;
}

static bool owed_delays_gc(struct node *node, enum gc_step step, uint32_t partition, uint64_t peer)
{
    (void)peer;
    return step == GC_STEP_ROUND && !node_owed_is_settled(node, partition);
}

const struct node_subsystem node_owed_subsystem = {.state_size = sizeof(struct node_owed),
                                                   .founded = owed_founded,
                                                   .close = owed_close,
                                                   .tick = node_owed_tick,
                                                   .sys_prefix = NODE_SYS_OWED,
                                                   .load = node_owed_row,
                                                   .delays_gc = owed_delays_gc};
