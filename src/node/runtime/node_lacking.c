/* node_lacking.c: the partitions that this peer and others are recovering. A recovering peer sends
 * the others a bitmap of the partitions that it lacks, when that changes and at intervals. A peer
 * that is stuck at an old GC epoch reports itself in the same way. */
#include "node_core_impl.h"

#define REPORT_US INSTANT_S(2)   /* between two equal reports */
#define EXPIRES_US INSTANT_S(10) /* a report counts this long, in case the last one is lost */
#define LACKING_MAX 8u           /* recovering peers whose partitions are remembered */

/* The partitions that another peer reported to be recovering. */
struct lacking_report {
    uint64_t peer;   /* id8 */
    uint64_t digest; /* of `partitions` */
    instant until;   /* the report expires; in the past: the slot is free */
    uint8_t partitions[PARTITION_MAP_SIZE];
};

struct node_lacking {
    uint8_t own[PARTITION_MAP_SIZE];
    uint8_t lagging[PARTITION_MAP_SIZE]; /* where this peer is stuck at an old GC epoch */
    uint64_t lagging_digest;             /* 0: there are none */
    uint64_t reported;   /* digest of our own last report; 0: it listed no partition */
    instant reported_at; /* when it was sent */
    struct lacking_report reports[LACKING_MAX];
};

void node_lack_all(struct node *node)
{
    node->is_recovering = node->is_torn = node->is_lacking = node->is_life_due = true;
    memset(node->state.lacking->own, 0xFF, sizeof(node->state.lacking->own));
}

/* A peer makes no promise in a partition that it already lacks, so it has none to revoke. Each new
 * life changes the layout, which restarts a recovery and every snapshot. */
void node_lack(struct node *node, uint32_t partition)
{
    ensure(partition / 8 < sizeof(node->state.lacking->own));
    node->is_life_due |= !node_lacks(node, partition);
    node->is_lacking = true;
    bitmap_set(node->state.lacking->own, partition);
}

bool node_lacks(const struct node *node, uint32_t partition)
{
    return node->is_lacking && bitmap_has(node->state.lacking->own, partition);
}

void node_lack_damaged(struct node *node)
{
    node->is_damage_new = true;
    node_lack_all(node);
}

void node_outdated(struct node *node, uint64_t boot_seen)
{
    node->is_outdated = true;
    if (node->is_recovering)
        return;
    node_lack_all(node);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_IDENTITY_BEHIND, boot_seen, node->boot_counter, 0);
}

bool node_lacks_prefix(const struct node *node, uint64_t hash_prefix)
{
    return node->is_lacking && node_lacks(node, place_partition(node->place, hash_prefix));
}

void node_lack_end(struct node *node, uint32_t partition)
{
    bitmap_clear(node->state.lacking->own, partition);
}

void node_lack_none(struct node *node)
{
    memset(node->state.lacking->own, 0, sizeof(node->state.lacking->own));
    node->is_lacking = false;
}

static size_t available_map_size(const struct node *node)
{
    return (place_partition_count(node->place) + 7) / 8;
}

static uint64_t available_own_digest(const struct node *node)
{
    return (node->is_lacking
                ? hash_xxh64(node->self, node->state.lacking->own, available_map_size(node))
                : 0) +
           node->state.lacking->lagging_digest;
}

/* An owner with an old GC epoch cannot catch up while another owner is down (gc/node_gc_level.c).
 * Until then, the other owners reject its rows. */
static bool available_is_lagging(struct node *node, uint32_t partition)
{
    struct place_owners owners;

    if (!sync_is_outdated(node->sync, partition) || !place_owns(node->place, partition, node->self))
        return false;
    owners = place_owners(node->place, partition);
    for (uint8_t i = 0; i < owners.base_count; i++)
        if (owners.peers[i].id8 != node->self && node_rank(node, owners.peers[i].id8) != RANK_ALIVE)
            return true;
    return false;
}

static void available_find_lagging(struct node *node, struct node_lacking *state)
{
    memset(state->lagging, 0, sizeof(state->lagging));
    state->lagging_digest = 0;
    if (!node->place || !sync_has_outdated(node->sync))
        return;
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        if (!available_is_lagging(node, p))
            continue;
        bitmap_set(state->lagging, p);
        state->lagging_digest = hash_xxh64(state->lagging_digest, &p, sizeof(p));
    }
}

bool node_available_misses(struct node *node, uint64_t id8)
{
    const struct node_peer *known = id8 == node->self ? NULL : node_peer(node, id8);

    if (id8 != node->self || !node->is_full)
        return known && known->misses_until > node->now;
    list_each (const struct node_peer, peer, &node->peer_list,
               in_peers) /* a refused write sets trail_at: node_full.c */
        if (peer->trail_at != 0 && node_peer_is_reachable(node, peer->id8))
            return true;
    return false;
}

uint64_t node_available_missing(struct node *node)
{
    uint64_t digest = 0;

    for (uint32_t i = 0; i < place_count(node->place); i++) {
        uint64_t id8 = id_prefix(&place_at(node->place, i)->id);

        digest += node_available_misses(node, id8) ? 7 * id8 : 0;
    }
    return digest;
}

/* If the recovering replicas of a partition are a write quorum, an acknowledged write may be on no
 * replica. node_lack.c then reports a loss. */
static void available_note_loss(struct node *node)
{
    struct place_owners owners;

    if (!node->is_recovering || !node->place ||
        node_available_recovery(node) == available_own_digest(node))
        return;
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        unsigned lacking = 0;

        owners = place_owners(node->place, p);
        for (uint8_t i = 0; i < owners.count; i++)
            lacking +=
                owners.peers[i].is_base && node_available_lacks(node, owners.peers[i].id8, p);
        if (owners.base_count > 1 && 2 * lacking > owners.base_count)
            node->lost_classes |= (uint8_t)(1u << place_partition_class(node->place, p));
    }
}

static void available_report(struct node *node, uint64_t id8)
{
    struct message report = {.kind = MESSAGE_MESH, .mesh = {.about = MESH_LACKING}};
    uint8_t partitions[PARTITION_MAP_SIZE];

    if (!node_peer_is_reachable(node, id8))
        return;
    report.mesh.count = node_available_misses(node, node->self);
    if (available_own_digest(node) != 0)
        report.mesh.facts = slice_of(partitions, available_map_size(node));
    for (size_t i = 0; i < report.mesh.facts.size; i++)
        partitions[i] =
            node->state.lacking->lagging[i] | (node->is_lacking ? node->state.lacking->own[i] : 0);
    (void)node_send_plain(node, id8, &report);
}

/* Reports at once to a newly linked peer that this one is recovering. */
static void node_available_linked(struct node *node, struct node_link *link)
{
    if (node->is_recovering && node->place && !link->is_bulk && !link->is_join)
        available_report(node, link->peer);
}

/* A peer that leaves as soon as it has recovered does not withdraw its report. If it joined again,
 * a `forget` of another peer would count it as a lost replica. */
static void available_drop_departed(struct node *node)
{
    for (unsigned i = 0; node->place && i < LACKING_MAX; i++) {
        struct lacking_report *slot = &node->state.lacking->reports[i];
        const struct place_record *record =
            slot->until > node->now ? place_find(node->place, slot->peer) : NULL;

        if (record && record->state == PLACE_OUT)
            slot->until = 0;
    }
}

/* Called once a second: reports to the other peers which partitions this one is recovering. */
static void node_available_tick(struct node *node)
{
    struct node_lacking *state = node->state.lacking;
    uint64_t digest;

    available_drop_departed(node);
    available_find_lagging(node, state);
    available_note_loss(node);
    digest = available_own_digest(node) + node_available_misses(node, node->self);
    if (digest == state->reported && (digest == 0 || node->now - state->reported_at < REPORT_US))
        return;
    state->reported = digest;
    state->reported_at = node->now;
    node_each_peer (node, TO_REACHABLE, id8)
        available_report(node, id8);
}

void node_available_recovers(struct node *node)
{
    if (node->state.lacking->reported == 0 && node->place && node->phase == NODE_OPEN)
        node_available_tick(node);
}

void node_available_reported(struct node *node, uint64_t peer, const struct message_mesh *report)
{
    struct lacking_report *all = node->state.lacking->reports, *slot = all;
    struct node_peer *known = node_peer(node, peer);
    struct slice partitions = report->facts;

    if (known)
        known->misses_until = report->count ? node->now + EXPIRES_US : 0;
    for (unsigned i = 0; i < LACKING_MAX && slot->peer != peer; i++)
        if (all[i].peer == peer || all[i].until < slot->until)
            slot = &all[i];
    if (partitions.size == 0 || partitions.size > sizeof(slot->partitions)) {
        if (slot->peer == peer)
            slot->until = 0;
        return;
    }
    *slot = (struct lacking_report){.peer = peer,
                                    .digest = hash_xxh64(peer, partitions.data, partitions.size),
                                    .until = node->now + EXPIRES_US};
    memcpy(slot->partitions, partitions.data, partitions.size);
    available_note_loss(node);
}

uint64_t node_available_recovery(const struct node *node)
{
    uint64_t digest = available_own_digest(node);

    for (unsigned i = 0; i < LACKING_MAX; i++)
        if (node->state.lacking->reports[i].until > node->now)
            digest += node->state.lacking->reports[i].digest;
    return digest;
}

/* Returns another peer's report of the partitions that it is recovering, or NULL. */
static const struct lacking_report *available_report_of(const struct node *node, uint64_t id8)
{
    array_each (const struct lacking_report, slot, node->state.lacking->reports, LACKING_MAX)
        if (slot->peer == id8 && slot->until > node->now)
            return slot;
    return NULL;
}

bool node_available_lacks(const struct node *node, uint64_t id8, uint32_t partition)
{
    const struct lacking_report *report;

    if (id8 == node->self)
        return node_lacks(node, partition) || bitmap_has(node->state.lacking->lagging, partition);
    report = available_report_of(node, id8);
    return report && bitmap_has(report->partitions, partition);
}

bool node_available_is_recovering(const struct node *node, uint64_t id8)
{
    return id8 == node->self ? node->is_lacking || node->state.lacking->lagging_digest != 0
                             : available_report_of(node, id8) != NULL;
}

uint32_t node_recovering_count(struct node *node, bool (*counts)(struct node *node, uint64_t id8))
{
    const struct lacking_report *reports = node->state.lacking->reports;
    uint32_t count = node_available_is_recovering(node, node->self);

    for (unsigned i = 0; i < LACKING_MAX; i++)
        count += reports[i].until > node->now && counts(node, reports[i].peer);
    return count;
}

const struct node_subsystem node_lacking_subsystem = {.state_size = sizeof(struct node_lacking),
                                                      .tick = node_available_tick,
                                                      .linked = node_available_linked};
