/* node_rounds.c: when this peer compares itself with which other, how fast it asks for what it
 * lacks, and what follows from a round. The comparison itself is sync's; what its outcome means for
 * a move is node_move's.
 *
 * At rest nobody needs rounds: every PING and ACK carries the sum of what its two ends share. While
 * they hear the same number from each other the next round is put off, so that comparing costs nine
 * bytes a ping. The more peers there are the rarer two of them ping each other, and the longer that
 * word holds: rounds do not grow in number with them (docs/internals/membership.md#idle-traffic).
 */
#include "node_repair_impl.h"
#include "hint/node_hint.h"

#define SYNC_TICK_US INSTANT_MS(100) /* while there is something to do */
#define SYNC_REST_US INSTANT_S(1)    /* at rest: ten looks a second were half of what a peer did */
/* The pause of a busy peer, in durations of a batch: while partitions move, and otherwise. */
#define CLIENTS_SHARE_MOVING 5
#define CLIENTS_SHARE 16
#define REQUEST_US 20u /* the least that a request counts, even if it is answered at once */
#define SYNC_AGAIN_US INSTANT_MS(250) /* after a round that failed */
#define SYNC_MOVING_US INSTANT_S(2)   /* while something is moving */
#define SYNC_ZONE_TRIES 4 /* rounds in our zone may fail without any row before others are used */
#define SYNC_PINGED 20    /* so many peers more, and equal copies rest for another interval */

static bool rounds_are_urgent(struct node *node)
{
    bool is_urgent = false;

    node_ask_hooks(is_urgent, hurries_sync, node);
    return is_urgent;
}

/* Sets how fast rows may be requested. The pause after each batch grows with the share of the time
 * in which clients had a request at this peer, so that copying uses what they leave idle. */
static void rounds_pace(struct node *node)
{
    struct node_rounds *rounds = node->state.rounds;
    bool is_moving = place_is_moving(node->place) || node->is_lacking;
    uint64_t rate = is_moving ? node->config.rebalance_rate : node->config.sync_rate;
    uint64_t passed = node->now - rounds->paced_at;

    if (passed >= SYNC_TICK_US / 2) {
        uint64_t busy_us = node_busy_us(node) - rounds->busy_us +
                           REQUEST_US * (uint64_t)(node->asked - rounds->asked);

        rounds->busy_percent = instant_min(100 * busy_us / passed, 100);
        rounds->busy_us = node_busy_us(node);
        rounds->asked = node->asked;
        rounds->paced_at = node->now;
    }
    rate = is_moving && node_moves_are_paused(node) ? 0 : rate ? rate : UINT64_MAX;
    sync_rate(node->sync, rate,
              ((is_moving ? CLIENTS_SHARE_MOVING : CLIENTS_SHARE) * rounds->busy_percent + 50) /
                  100);
}

/* Who waits to join owns nothing, and shares nothing that could be compared. */
static bool rounds_owns(const struct node *node, uint64_t id8)
{
    const struct place_record *record = place_find(node->place, id8);

    return record && record->state != PLACE_OUT &&
           (record->state != PLACE_JOINING || place_current(node->place) == id8);
}

/* A joining peer has no acknowledged write that the current replicas lack, and a round with it
 * would read all that it has not copied yet. */
static bool rounds_pulls_from(struct node *node, const struct node_peer *peer)
{
    return rounds_owns(node, peer->id8) && node_peer_is_reachable(node, peer->id8) &&
           (place_find(node->place, peer->id8)->state != PLACE_JOINING || node->is_lacking ||
            peer->trail_at != 0);
}

/* When to look again: at the next round that is due, within the two bounds above. */
static instant rounds_next(struct node *node)
{
    instant soon = node->now + SYNC_TICK_US, next = node->now + SYNC_REST_US;

    if (sync_is_pulling(node->sync))
        return soon;
    list_each (const struct node_peer, peer, &node->peer_list, in_peers)
        if (peer->sync_at < next && rounds_pulls_from(node, peer))
            next = peer->sync_at;
    return next > soon ? next : soon;
}

/* How long copies rest that were equal, or are being made so. */
static uint64_t rounds_rest(const struct node *node)
{
    return INSTANT_MS(node->config.sync_interval_ms) *
           (1 + swim_alive_count(node->swim) / SYNC_PINGED);
}

void node_rounds_restart(struct node *node)
{
    list_each (struct node_peer, peer, &node->peer_list, in_peers) {
        peer->sync_at = 0;
        peer->zone_tries =
            peer->id8 == node->self || node_peer_is_remote(node, peer->id8) ? 0 : SYNC_ZONE_TRIES;
    }
    node_wake(node, SUBSYSTEM_ROUNDS, node->now);
}

/* Returns whether rounds with other zones have to wait. A new replica copies from its own zone
 * first, so that the later rounds with other zones transfer only the differences. */
static bool rounds_stay_in_zone(struct node *node)
{
    list_each (const struct node_peer, peer, &node->peer_list, in_peers)
        if (peer->zone_tries > 0 && rounds_pulls_from(node, peer))
            return true;
    return node_layout_is_new(node); /* node_rounds_restart may be about to be called */
}

/* Begins the next round that is due. Rounds run one at a time, so that no row is fetched twice, and
 * wait for a peer's own round with this one. A recovering peer does not wait: that round compares
 * all that it lacks, at the low rate of a repair, and can take minutes. */
static void rounds_begin(struct node *node)
{
    bool stays_in_zone = rounds_stay_in_zone(node);
    enum status status;

    list_each_safe (struct node_peer, peer, &node->peer_list, in_peers) {
        if (sync_is_pulling(node->sync))
            return;
        if (peer->sync_at > node->now || !rounds_pulls_from(node, peer) ||
            node_take_runs(node, peer->id8) ||
            (sync_is_serving(node->sync, peer->id8) && !node->is_lacking) ||
            (stays_in_zone && node_peer_is_remote(node, peer->id8)))
            continue;
        status = sync_pull(node->sync, node->now, peer->id8, place_layout(node->place));
        if (status == STATUS_FULL)
            return;
        if (status == STATUS_OK) /* BUSY: what it compares is of the time it began */
            peer->pulled_at = node->now;
        peer->sync_at = node->now + prng_jitter(&node->prng, rounds_rest(node), 25);
        list_remove(
            &peer->in_peers); /* behind the others, so that few rounds at once serve all peers */
        list_push_back(&node->peer_list, &peer->in_peers);
        metric_add(&node->metrics, METRIC_SYNC_ROUNDS, 1);
    }
}

void node_sync_tick(struct node *node)
{
    if (!node->sync || !node_is_counted(node) || node_move_prepares(node, SUBSYSTEM_ROUNDS))
        return;
    rounds_pace(node);
    if (rounds_owns(node, node->self))
        rounds_begin(node);
    node_wake(node, SUBSYSTEM_ROUNDS, rounds_next(node));
}

/* The sum is a pass over all partitions, and there are four a ping: it is kept while it holds. */
static uint64_t rounds_sum(struct node *node, struct node_peer *peer)
{
    uint64_t layout = place_layout(node->place), basis = layout + sync_version(node->sync);

    ensure(node->sync && place_layout(node->place) == layout);
    if (peer->sum_basis != basis) {
        peer->sum = sync_digest(node->sync, peer->id8, layout);
        peer->sum_basis = basis;
    }
    return peer->sum;
}

uint64_t node_rows_told(struct node *node, uint64_t peer)
{
    struct node_peer *known = node_peer(node, peer);

    if (!known || !node->sync || !node_is_counted(node) || node->is_lacking ||
        place_is_moving(node->place) || store_pending_count(node->pending) > 0 ||
        !rounds_owns(node, node->self) || !rounds_owns(node, peer))
        return 0;
    return rounds_sum(node, known);
}

void node_rows_heard(struct node *node, uint64_t peer, uint64_t rows)
{
    struct node_peer *known = node_peer(node, peer);
    instant soon = node->now + 2 * INSTANT_MS(node->config.sync_interval_ms);

    if (!known)
        return;
    if (rows == 0 || rows != node_rows_told(node, peer)) {
        if (known->sync_at > soon) /* writes on their way make a difference too: there is time */
            known->sync_at = soon;
        return;
    }
    known->synced_at = node->now;
    node_trail_end(node, known, node->now);
    known->sync_at = node->now + rounds_rest(node);
    known->differed = 0;
    node_hint_agreed(node, peer, node->now);
}

static bool rounds_is_leaving(const struct node *node, uint64_t id8)
{
    const struct place_record *record = place_find(node->place, id8);

    return record && record->state == PLACE_LEAVING;
}

void node_sync_done(struct node *node, const struct sync_output *done)
{
    struct node_peer *peer = node_peer(node, done->peer);

    node_call_hooks(synced, node, done);
    if (done->is_taken)
        return;
    node_trace(node, TRACE_SYNC_ROUND, done->peer, done->compared, done->differed);
    if (peer && done->status == STATUS_OK) {
        peer->zone_tries = 0;
        peer->synced_at = node->now;
        node_trail_end(node, peer, peer->pulled_at);
        peer->differed = done->differed;
        if (done->differed == 0)
            node_hint_agreed(node, done->peer, peer->pulled_at);
    }
    if (peer && peer->zone_tries > 0 && done->rows == 0)
        peer->zone_tries--;
    if (peer && done->status != STATUS_OK)
        peer->sync_at = node->now + prng_jitter(&node->prng, SYNC_AGAIN_US, 25);
    else if (peer && (rounds_are_urgent(node) || rounds_is_leaving(node, done->peer)))
        peer->sync_at = node->now + prng_jitter(&node->prng, SYNC_MOVING_US, 25);
    else if (peer && done->differed > 0 && peer->sync_at <= node->now)
        peer->sync_at = node->now + 2 * SYNC_TICK_US; /* the peer's round needs a gap in ours */
    node_wake(node, SUBSYSTEM_ROUNDS, node->now);
    node_wake(node, SUBSYSTEM_MOVE, node->now);
}

static void rounds_close(struct node *node)
{
    for (unsigned i = 0; i < NODE_BATCHES_MAX; i++)
        buffer_close(&node->state.rounds->batches[i].items);
}

static void rounds_probe(struct node *node, uint64_t to, struct message *message)
{
    *(message->kind == MESSAGE_PING ? &message->ping.rows : &message->ack.rows) =
        node_rows_told(node, to);
}

static void rounds_rank_changed(struct node *node, const struct swim_output *change)
{
    struct node_peer *peer = node_peer(node, change->id8);

    if (change->rank != RANK_ALIVE || !peer || change->old_rank == RANK_SUSPECT)
        return;
    peer->sync_at = 0; /* it may have missed writes, and so may we */
    if (change->old_rank == RANK_DEAD)
        node_trail_begin(node, change->id8);
    node_wake(node, SUBSYSTEM_ROUNDS, node->now);
}

const struct node_subsystem node_rounds_subsystem = {.state_size = sizeof(struct node_rounds),
                                                     .close = rounds_close,
                                                     .timer = node_sync_tick,
                                                     .probe = rounds_probe,
                                                     .rank_changed = rounds_rank_changed};
