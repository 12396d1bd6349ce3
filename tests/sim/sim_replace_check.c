/* sim_replace_check.c: what holds while machines are replaced (profile `replace`):
 *
 *   K16  a move ends, and a lost disk is refilled, while at most one owner of each partition is
 * away D17  a quorum read is answered while two owners of its key are there */
#include "sim_replace.h"

#define MOVE_US INSTANT_S(18)   /* without progress */
#define PULLED_ROWS 64u         /* are progress: half a second of a disk */
#define NOTICE_US INSTANT_S(2)  /* until all have noticed who came or went */
#define RELAY_US INSTANT_S(30)  /* who was cut off may be reached through others for so long */
#define REFILL_US INSTANT_S(10) /* until who was away has what others dropped rows beside */
#define READ_US INSTANT_MS(20)  /* between two reads */
#define READ_TIMEOUT_MS 2000u

bool sim_replace_is_well(const struct sim *sim, uint32_t peer)
{
    return sim->nodes[peer].node && sim->replace->side[peer] == 0 && !sim->replace->is_lost[peer];
}

/* Tells whether a peer is well, and was before `since`, so that all others know it. */
static bool replace_is_steady(const struct sim *sim, uint32_t peer, instant since)
{
    return sim_replace_is_well(sim, peer) && sim->replace->changed_at[peer] + NOTICE_US <= since;
}

/* Somebody who sees what there is to be seen. */
static struct sim_node *replace_viewer(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (replace_is_steady(sim, i, sim->now) && node_is_ready(sim->nodes[i].node))
            return &sim->nodes[i];
    return NULL;
}

static int replace_find(const struct sim *sim, const struct node_id *id)
{
    int i = 0;

    while (!id_equal(&sim->nodes[i].identity.id, id))
        i++;
    return i;
}

/* Tells whether a peer has a move to make, or one is made in its place. */
static bool replace_moves(const struct sim *sim, const struct sim_node *viewer, uint32_t peer)
{
    unsigned state = node_place_of(viewer->node, &sim->nodes[peer].identity.id);

    return place_may_begin(state) || state == PLACE_GONE ||
           (sim->nodes[peer].node && node_is_recovering(sim->nodes[peer].node));
}

bool sim_replace_is_moving(struct sim *sim)
{
    struct sim_node *viewer = replace_viewer(sim);

    for (uint32_t i = 0; viewer && i < sim->node_count; i++)
        if (replace_moves(sim, viewer, i))
            return true;
    return !viewer;
}

/* How many owners of the partition are there; `full`: of how many. */
static unsigned replace_owners(struct sim *sim, const struct sim_node *viewer, uint32_t partition,
                               unsigned *full)
{
    struct node_id owners[REPLICAS_MAX];
    unsigned count = node_owners(viewer->node, partition, owners), there = 0, listed = 0;

    for (uint32_t i = 0; i < sim->node_count; i++) {
        unsigned state = node_place_of(viewer->node, &sim->nodes[i].identity.id);

        listed += place_is_in_base(state) || state == PLACE_GONE;
    }
    for (unsigned i = 0; i < count; i++)
        there += sim_replace_is_well(sim, (uint32_t)replace_find(sim, &owners[i]));
    *full = listed < sim->plan.replicas ? listed : sim->plan.replicas;
    return there;
}

bool sim_replace_is_covered(struct sim *sim)
{
    struct sim_node *viewer = replace_viewer(sim);

    for (uint32_t p = 0; viewer && p < node_partitions(viewer->node); p++) {
        unsigned full, there = replace_owners(sim, viewer, p, &full);

        if (there + 1 < full)
            return false;
    }
    return viewer != NULL;
}

bool sim_replace_is_unsure(const struct sim *sim)
{
    return sim->replace && sim->replace->is_unsure;
}

bool sim_replace_was_unsure(const struct sim *sim, instant written)
{
    return sim->replace && sim->replace->sure_at > 0 && written <= sim->replace->sure_at;
}

/* Returns whether two future replicas of some partition are down. */
static bool replace_lacks_targets(struct sim *sim, const struct sim_node *viewer)
{
    unsigned down = 0;

    for (uint32_t p = 0; down < 2 && p < node_partitions(viewer->node); p++) {
        down = 0;
        for (uint32_t i = 0; i < sim->node_count; i++)
            down += !sim_replace_is_well(sim, i) &&
                    node_will_own(viewer->node, p, &sim->nodes[i].identity.id);
    }
    return down >= 2;
}

/* Tells whether moves have what they need: all who move are there, most of those that count (else
 * none begins), and all but one owner of each partition. A peer that is away in the middle of its
 * own move holds up the others (place.h). A change of weight waits for all who gain by it, and so
 * does what a forgotten peer leaves (node_new_owner.c). */
static bool replace_is_fair(struct sim *sim, const struct sim_node *viewer)
{
    uint32_t listed = 0, there = 0, weighing = 0;

    for (uint32_t i = 0; i < sim->node_count; i++) {
        unsigned state = node_place_of(viewer->node, &sim->nodes[i].identity.id);
        bool is_well = sim_replace_is_well(sim, i);

        if (place_may_begin(state) && !is_well)
            return false;
        weighing += state == PLACE_WEIGHING || state == PLACE_GONE;
        listed += place_is_in_base(state);
        there += place_is_in_base(state) && is_well;
    }
    return 2 * there > listed && (weighing == 0 || there == listed) &&
           sim_replace_is_covered(sim) && !replace_lacks_targets(sim, viewer);
}

/* A disk that was lost is whole when its peer says so, and all but it were there. */
static void replace_refilled(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->replace->is_lost[i] && sim->nodes[i].node && node_is_ready(sim->nodes[i].node) &&
            !node_is_recovering(sim->nodes[i].node)) {
            sim->replace->is_lost[i] = false;
            sim->replace->changed_at[i] = sim->now;
        }
}

/* Rows came by anti-entropy: one second's worth after the other, a large move goes on. */
void sim_replace_pulled(struct sim *sim, uint64_t rows)
{
    if (!sim->replace || (sim->replace->pulled += rows) < PULLED_ROWS)
        return;
    sim->replace->pulled = 0;
    sim->replace->still_since = sim->now;
}

/* K16, each second. */
void sim_check_replaced(struct sim *sim)
{
    struct sim_replace *replace = sim->replace;
    struct sim_node *viewer;
    uint64_t state;

    if (!replace)
        return;
    replace_refilled(sim);
    viewer = replace_viewer(sim);
    if (!viewer)
        return;
    if (sim_replace_is_moving(sim))
        replace->moved_at = sim->now;
    state = node_layout(viewer->node);
    for (uint32_t i = 0; i < sim->node_count; i++)
        state = state * 31 + 4u * replace_moves(sim, viewer, i) + 2u * sim_replace_is_well(sim, i) +
                (sim->nodes[i].node != NULL);
    if (state != replace->state || !replace_is_fair(sim, viewer))
        replace->still_since = sim->now;
    replace->state = state;
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->now - replace->still_since > MOVE_US && replace_moves(sim, viewer, i))
            sim_fail(sim, "K16: the move of peer-%u (place %u) has stood still for %llu s", i,
                     node_place_of(viewer->node, &sim->nodes[i].identity.id),
                     (unsigned long long)((sim->now - replace->still_since) / 1000000u));
}

/* --- D18 */

/* Counts the rows that a peer holds of partitions it does not own. */
static uint32_t replace_leftovers(const struct sim_node *peer)
{
    uint32_t sum = 0;

    for (uint32_t p = 0; p < node_partitions(peer->node); p++) {
        struct node_id owners[REPLICAS_MAX];
        unsigned count = node_owners(peer->node, p, owners);
        bool is_owner = false;
        uint32_t rows;

        for (unsigned i = 0; i < count; i++)
            is_owner |= id_equal(&owners[i], &peer->identity.id);
        (void)node_fingerprint(peer->node, p, &rows);
        sum += is_owner ? 0 : rows;
    }
    return sum;
}

int sim_replace_astray(struct sim *sim, const char **why)
{
    const struct sim_node *viewer = replace_viewer(sim);

    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *peer = &sim->nodes[i];

        *why = !peer->node                                    ? NULL
               : !node_is_ready(peer->node)                   ? "has no place"
               : node_place_state(peer->node) != PLACE_ACTIVE ? "still moves"
               : node_is_recovering(peer->node)               ? "is in recovery"
               : !viewer || node_layout(peer->node) != node_layout(viewer->node)
                   ? "knows another layout"
               : node_last_loss_ms(peer->node) != node_last_loss_ms(viewer->node)
                   ? "disagrees about the last loss of data"
               : replace_leftovers(peer) > 0 ? "has rows that others own"
                                             : NULL;
        if (*why)
            return (int)i;
    }
    return -1;
}

/* --- D17 */

static void replace_ask(struct sim *sim, struct replace_reader *reader)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->replace->rng);
    struct event read = {.kind = EVENT_REQUEST};
    char key[32];

    if (!peer || !replace_is_steady(sim, peer->index, sim->now) || !node_is_ready(peer->node) ||
        sim->once_count == 0)
        return;
    reader->key = (uint32_t)prng_below(&sim->replace->rng, sim->once_count);
    if (sim->once[reader->key].state != WRITE_ACKED)
        return;
    reader->node = peer->index;
    reader->asked = sim->now;
    reader->is_sure = !sim->replace->is_unsure;
    reader->ticket = read.request.ticket = ++sim->tickets;
    read.request.op = (struct op){.kind = OP_GET,
                                  .consistency = CONSISTENCY_QUORUM,
                                  .timeout_ms = READ_TIMEOUT_MS,
                                  .ns = slice_text("sim"),
                                  .key = sim_once_key(reader->key, key)};
    sim_step(sim, peer, &read);
}

void sim_replace_read(struct sim *sim)
{
    sim_after(sim, READ_US, SIM_REPLACE, SLICE_NONE);
    for (unsigned i = 0; sim->are_clients_on && i < REPLACE_READERS; i++)
        if (sim->replace->readers[i].ticket == 0) {
            replace_ask(sim, &sim->replace->readers[i]);
            return;
        }
}

/* Tells whether a move may have too few of the owners of before or after it: both are asked. */
static bool replace_is_apart(struct sim *sim, const struct replace_reader *reader)
{
    uint32_t away = 0;

    for (uint32_t i = 0; i < sim->node_count; i++)
        away += sim->nodes[i].boot > 0 && !sim->nodes[i].is_removed &&
                !replace_is_steady(sim, i, reader->asked);
    return away > 1 &&
           (sim_replace_is_moving(sim) || sim->replace->moved_at + NOTICE_US > reader->asked);
}

/* Tells whether all may still have to find the way to each other after a cut: whoever was behind it
 * brings rumours of deaths, and is reached through a third peer, which may die in turn. */
static bool replace_is_torn(const struct sim *sim, instant asked)
{
    const struct sim_replace *replace = sim->replace;
    bool is_torn = replace->healed_at + NOTICE_US > asked;

    for (uint32_t i = 0; i < sim->node_count; i++)
        is_torn |= replace->healed_at > 0 && replace->healed_at + RELAY_US > asked &&
                   replace->changed_at[i] + NOTICE_US > asked;
    return is_torn;
}

/* Tells whether an owner has all that is its own: who was away takes anew what others dropped rows
 * beside, and needs them for that. */
static bool replace_is_full(const struct sim *sim, uint32_t peer, const struct node_id *owners,
                            unsigned count)
{
    const instant *changed_at = sim->replace->changed_at;

    for (unsigned i = 0; i < count; i++) {
        uint32_t other = (uint32_t)replace_find(sim, &owners[i]);

        if (!sim_replace_is_well(sim, other) && changed_at[peer] + REFILL_US > changed_at[other])
            return false;
    }
    return true;
}

/* Tells whether two owners of the key were there all the time, and whoever was asked knows it:
 * after a cut that takes a while. */
static bool replace_is_readable(struct sim *sim, const struct replace_reader *reader)
{
    struct sim_node *viewer = replace_viewer(sim);
    struct node_id owners[REPLICAS_MAX];
    unsigned count, there = 0;
    char key[32];

    if (!viewer || !replace_is_steady(sim, reader->node, reader->asked) ||
        replace_is_apart(sim, reader) || replace_is_torn(sim, reader->asked))
        return false;
    count = node_owners(
        viewer->node,
        node_partition_of(viewer->node, slice_text("sim"), sim_once_key(reader->key, key)), owners);
    for (unsigned i = 0; i < count; i++) {
        uint32_t peer = (uint32_t)replace_find(sim, &owners[i]);

        there += replace_is_steady(sim, peer, reader->asked) &&
                 replace_is_full(sim, peer, owners, count) &&
                 node_member_rank(sim->nodes[reader->node].node, &owners[i]) == RANK_ALIVE;
    }
    return there >= 2;
}

void sim_replace_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                       const struct result *result)
{
    for (unsigned i = 0; sim->replace && i < REPLACE_READERS; i++) {
        struct replace_reader *reader = &sim->replace->readers[i];

        if (reader->ticket != asked || reader->node != peer->index)
            continue;
        reader->ticket = 0;
        sim->reads += result->status == STATUS_OK;
        if (!reader->is_sure || sim->replace->is_unsure)
            return;
        if (result->status == STATUS_MISSING)
            sim_fail(sim, "D11: peer-%u does not find key %u, which was acknowledged", peer->index,
                     reader->key);
        else if (result->status != STATUS_OK && result->status != STATUS_MISSING &&
                 replace_is_readable(sim, reader))
            sim_fail(sim,
                     "D17: peer-%u answers a read of key %u with status %d after %llu ms, two "
                     "owners are there",
                     peer->index, reader->key, (int)result->status,
                     (unsigned long long)((sim->now - reader->asked) / 1000u));
        return;
    }
}

void sim_replace_lost(struct sim *sim, const struct sim_node *peer)
{
    for (unsigned i = 0; sim->replace && i < REPLACE_READERS; i++)
        if (sim->replace->readers[i].node == peer->index)
            sim->replace->readers[i].ticket = 0;
}
