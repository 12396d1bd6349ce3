/* node_available.c: in which partitions requests fail, as /v1/cluster and /readyz report it
 * (docs/internals/requests.md#reported-availability). Replicas are counted as requests count them,
 * with the replicas and the default consistency of each namespace:
 *
 *   replica       read   write   strong write
 *   recovering    no     yes     no
 *   disk full     yes    no      no
 *
 * A strong read may need a Paxos round, for which a replica needs the reserve of its full disk. A
 * full disk and a used-up reserve are flags in the peer's gossiped record. A recovering peer sends
 * the others a bitmap of the partitions that it lacks, when that changes and at intervals. A peer
 * that is stuck at an old GC epoch reports itself in the same way. */
#include "node_request_impl.h"
#include "move/node_move.h"
#include "repair/node_repair.h"

#define REPORT_US INSTANT_S(2)   /* between two equal reports */
#define EXPIRES_US INSTANT_S(10) /* a report counts this long, in case the last one is lost */
#define DEFAULT_NAME "_default"

/* A policy is 3 * (consistency - 1) + one of these. */
enum write_kind { WRITE_STRICT, WRITE_SLOPPY, WRITE_STRONG };
#define POLICY_STRONG (3u * (CONSISTENCY_QUORUM - 1u) + WRITE_STRONG)

/* --- reports of recovering peers */

static size_t available_map_size(const struct node *node)
{
    return (place_partition_count(node->place) + 7) / 8;
}

static uint64_t available_own_digest(const struct node *node)
{
    return (node->is_lacking ? hash_xxh64(node->self, node->lacks, available_map_size(node)) : 0) +
           node->availability->lagging_digest;
}

/* An owner with an old GC epoch cannot catch up while another owner is down (gc/node_gc_level.c).
 * Until then, the other owners reject its rows. */
static bool available_is_lagging(struct node *node, uint32_t partition)
{
    struct place_owners owners;

    if (!sync_is_outdated(node->sync, partition) || !place_owns(node->place, partition, node->self))
        return false;
    place_owners(node->place, partition, &owners);
    for (uint8_t i = 0; i < owners.base_count; i++)
        if (owners.peers[i].id8 != node->self && node_rank(node, owners.peers[i].id8) != RANK_ALIVE)
            return true;
    return false;
}

static void available_find_lagging(struct node *node, struct node_availability *state)
{
    memset(state->lagging, 0, sizeof(state->lagging));
    state->lagging_digest = 0;
    for (uint32_t p = 0; node->place && p < place_partition_count(node->place); p++) {
        if (!available_is_lagging(node, p))
            continue;
        state->lagging[p / 8] |= (uint8_t)(1u << p % 8);
        state->lagging_digest = hash_xxh64(state->lagging_digest, &p, sizeof(p));
    }
}

bool node_available_misses(struct node *node, uint64_t id8)
{
    const struct node_peer *known = id8 == node->self ? NULL : node_peer(node, id8);

    if (id8 != node->self || !node_full_is(node))
        return known && known->misses_until > node->now;
    list_for_each (&node->peer_list, link) { /* a refused write sets trail_at: node_full.c */
        const struct node_peer *peer = list_entry(link, struct node_peer, in_peers);

        if (peer->trail_at != 0 && node_peer_is_reachable(node, peer->id8))
            return true;
    }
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

        place_owners(node->place, p, &owners);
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

    if (id8 == node->self || !node_peer_is_reachable(node, id8))
        return;
    report.mesh.count = node_available_misses(node, node->self);
    if (available_own_digest(node) != 0)
        report.mesh.facts = slice_of(partitions, available_map_size(node));
    for (size_t i = 0; i < report.mesh.facts.size; i++)
        partitions[i] = node->availability->lagging[i] | (node->is_lacking ? node->lacks[i] : 0);
    (void)node_send_plain(node, id8, &report);
}

void node_available_linked(struct node *node, const struct node_link *link)
{
    if (node->is_recovering && node->place && !link->is_bulk && !link->is_join)
        available_report(node, link->peer);
}

/* A peer that leaves as soon as it has recovered does not withdraw its report. If it joined again,
 * a `forget` of another peer would count it as a lost replica. */
static void available_drop_departed(struct node *node)
{
    for (unsigned i = 0; node->place && i < LACKING_MAX; i++) {
        struct node_lacking *slot = &node->availability->lacking[i];
        const struct place_record *record =
            slot->until > node->now ? place_find(node->place, slot->peer) : NULL;

        if (record && record->state == PLACE_OUT)
            slot->until = 0;
    }
}

void node_available_tick(struct node *node)
{
    struct node_availability *state = node->availability;
    uint64_t digest;

    available_drop_departed(node);
    available_find_lagging(node, state);
    available_note_loss(node);
    digest = available_own_digest(node) + node_available_misses(node, node->self);
    if (digest == state->reported && (digest == 0 || node->now - state->reported_at < REPORT_US))
        return;
    state->reported = digest;
    state->reported_at = node->now;
    for (uint32_t i = 0; i < swim_count(node->swim); i++)
        available_report(node, id_prefix(&swim_at(node->swim, i)->id));
}

void node_available_recovers(struct node *node)
{
    if (node->availability->reported == 0 && node->place && node->phase == NODE_OPEN)
        node_available_tick(node);
}

void node_available_reported(struct node *node, uint64_t peer, const struct message_mesh *report)
{
    struct node_lacking *all = node->availability->lacking, *slot = all;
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
    *slot = (struct node_lacking){.peer = peer,
                                  .digest = hash_xxh64(peer, partitions.data, partitions.size),
                                  .until = node->now + EXPIRES_US};
    memcpy(slot->partitions, partitions.data, partitions.size);
    available_note_loss(node);
}

uint64_t node_available_recovery(const struct node *node)
{
    uint64_t digest = available_own_digest(node);

    for (unsigned i = 0; i < LACKING_MAX; i++)
        if (node->availability->lacking[i].until > node->now)
            digest += node->availability->lacking[i].digest;
    return digest;
}

/* --- one partition */

/* A suspected peer does not count. A peer that is cut off suspects the others seconds before it
 * declares them dead, and so warns its load balancer early. */
static bool available_is_up(struct node *node, uint64_t id8)
{
    return id8 == node->self || (node_rank(node, id8) == RANK_ALIVE && !node_is_blocked(node, id8));
}

static bool available_has_space(struct node *node, uint64_t id8)
{
    if (id8 == node->self)
        return !node->is_read_only && !node_full_is(node);
    return available_is_up(node, id8) && !(swim_find(node->swim, id8)->record->flags & SELF_FULL);
}

static bool available_has_reserve(struct node *node, uint64_t id8)
{
    if (id8 == node->self)
        return !node->is_read_only && !node->is_out_of_reserve;
    return available_is_up(node, id8) &&
           !(swim_find(node->swim, id8)->record->flags & SELF_NO_RESERVE);
}

/* Returns another peer's report of the partitions that it is recovering, or NULL. */
static const struct node_lacking *available_report_of(const struct node *node, uint64_t id8)
{
    for (unsigned i = 0; i < LACKING_MAX; i++) {
        const struct node_lacking *slot = &node->availability->lacking[i];

        if (slot->peer == id8 && slot->until > node->now)
            return slot;
    }
    return NULL;
}

bool node_available_lacks(const struct node *node, uint64_t id8, uint32_t partition)
{
    const struct node_lacking *report;

    if (id8 == node->self)
        return node_lacks(node, partition) ||
               node->availability->lagging[partition / 8] >> partition % 8 & 1;
    report = available_report_of(node, id8);
    return report && report->partitions[partition / 8] >> partition % 8 & 1;
}

bool node_available_is_recovering(const struct node *node, uint64_t id8)
{
    return id8 == node->self ? node->is_lacking || node->availability->lagging_digest != 0
                             : available_report_of(node, id8) != NULL;
}

bool node_available_reads(struct node *node, uint64_t id8, uint32_t partition)
{
    return available_is_up(node, id8) && !node_available_lacks(node, id8, partition);
}

/* The owners of a partition that count, in the present and in the future set of owners. */
struct available_tally {
    struct available_set {
        uint8_t size, reading, writing, voting, repairing;
    } sets[2];
    uint32_t fallbacks; /* peers of the cell that could take a sloppy write */
    bool has_no_owner;
};

static void available_tally(struct node *node, uint32_t partition,
                            const struct place_owners *owners, struct available_tally *tally)
{
    tally->has_no_owner = owners->base_count + owners->gone_count == 0;
    tally->sets[0] = (struct available_set){.size = owners->base_count};
    tally->sets[1] = (struct available_set){.size = owners->target_count};
    for (uint8_t i = 0; i < owners->count; i++) {
        uint64_t id8 = owners->peers[i].id8;
        bool reads = node_available_reads(node, id8, partition);
        bool writes = available_has_space(node, id8);
        bool repairs = reads && (writes || available_has_reserve(node, id8));

        for (unsigned k = 0; k < 2; k++) {
            if (!(k == 0 ? owners->peers[i].is_base : owners->peers[i].is_target))
                continue;
            tally->sets[k].reading += reads;
            tally->sets[k].writing += writes;
            tally->sets[k].repairing += repairs;
            if (reads && writes)
                tally->sets[k].voting++;
        }
    }
}

/* Returns 1 in each field for which requests with this policy fail. */
static struct node_failing available_judge(const struct available_tally *tally, unsigned policy)
{
    struct node_failing failing = {0};

    for (unsigned k = 0; k < 2; k++) {
        const struct available_set *set = &tally->sets[k];
        uint8_t required = quorum_required((enum consistency)(policy / 3 + 1), set->size);

        failing.unreadable |= set->reading < required || tally->has_no_owner;
        failing.unrepairable |= policy % 3 == WRITE_STRONG && set->repairing < required;
        if (policy % 3 == WRITE_STRONG)
            failing.unwritable |= set->voting < required ||
                                  set->voting < quorum_required(CONSISTENCY_QUORUM, set->size);
        else if (policy % 3 == WRITE_STRICT || set->writing == 0)
            failing.unwritable |= set->writing < required;
        else
            failing.unwritable |= tally->fallbacks < required;
    }
    failing.unrepairable &= !failing.unreadable;
    return failing;
}

static unsigned available_policy(const struct node *node, struct slice ns)
{
    struct space_settings settings;

    node_space_settings(node, ns, &settings);
    if (settings.consistency < CONSISTENCY_ONE || settings.consistency > CONSISTENCY_ALL)
        settings.consistency = CONSISTENCY_QUORUM;
    return 3u * (settings.consistency - 1u) + (node_is_ordered(node, ns)       ? WRITE_STRONG
                                               : settings.sloppy == SLOPPY_YES ? WRITE_SLOPPY
                                                                               : WRITE_STRICT);
}

/* --- all partitions */

/* Returns the name at `index` among _default and the namespaces with settings. It is empty for
 * deleted settings. */
static struct slice available_space_at(const struct node *node, uint32_t index)
{
    const struct space_record *record = index > 0 ? place_spaces_at(node->spaces, index - 1) : NULL;
    struct slice name = record ? slice_of(record->name, record->name_size) : SLICE_NONE;

    if (!record)
        return slice_text(DEFAULT_NAME);
    return record->is_deleted || slice_equal(name, slice_text(DEFAULT_NAME)) ? SLICE_NONE : name;
}

static uint32_t available_space_count(const struct node *node)
{
    return 1 + (node->spaces ? place_spaces_count(node->spaces) : 0);
}

static void available_count(struct node *node, struct node_availability *state)
{
    unsigned used[REPLICAS_MAX + 1] = {0}; /* a bit for each policy of a class */
    struct available_tally tally = {0};
    bool has_records = false; /* transactions keep their records in the default class */

    for (uint32_t i = 0; i < available_space_count(node); i++) {
        struct slice ns = available_space_at(node, i);
        unsigned class = i > 0 && ns.size > 0 ? node_class(node, ns) : 0;

        if (ns.size == 0)
            continue;
        used[class] |= 1u << available_policy(node, ns);
        has_records |= node_is_ordered(node, ns) &&
                       place_replicas(node->place, class) < place_replicas(node->place, 0);
    }
    for (uint32_t i = 0; i < place_count(node->place); i++)
        tally.fallbacks += place_is_in_base(place_at(node->place, i)->state) &&
                           available_has_space(node, id_prefix(&place_at(node->place, i)->id));
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        unsigned class = place_partition_class(node->place, p);
        struct node_failing any = {0};
        struct place_owners owners;

        if (!place_is_ours(node->place, p))
            continue;
        place_owners(node->place, p, &owners);
        available_tally(node, p, &owners, &tally);
        for (unsigned policy = 0; used[class] >> policy; policy++) {
            struct node_failing one = used[class] >> policy & 1 ? available_judge(&tally, policy)
                                                                : (struct node_failing){0};

            state->failing[class][policy].unreadable += one.unreadable;
            state->failing[class][policy].unwritable += one.unwritable;
            state->failing[class][policy].unrepairable += one.unrepairable;
            state->unavailable[class][policy] += one.unreadable | one.unwritable;
            any.unreadable |= one.unreadable;
            any.unwritable |= one.unwritable;
            any.unrepairable |= one.unrepairable;
        }
        if (class == 0 && has_records) /* a locked key cannot be read without its record */
            any.unrepairable |= available_judge(&tally, POLICY_STRONG).unrepairable;
        state->any.unreadable += any.unreadable;
        state->any.unwritable += any.unwritable;
        state->any.unrepairable += any.unrepairable;
        state->counts.unavailable += any.unreadable | any.unwritable;
        state->ownerless += tally.sets[0].reading == 0 && !tally.has_no_owner;
        node_view_count(node, p, &owners, &state->counts);
    }
}

/* Brings the counts up to date. Counting takes milliseconds and monitors poll often, so it is only
 * done after a change. Returns the number of recovering peers. */
static uint32_t available_update(struct node *node)
{
    struct node_availability *state = node->availability;
    uint64_t basis =
        node_view_basis(node, node_peer_is_reachable) + 3 * node_view_basis(node, available_is_up) +
        5 * node_view_basis(node, available_has_space) + available_has_space(node, node->self) +
        9 * node_view_basis(node, available_has_reserve) + (node->is_out_of_reserve ? 2 : 0) +
        node_available_recovery(node) + node_available_missing(node) +
        (node->spaces ? place_spaces_digest(node->spaces) : 0);
    uint32_t recovering = node->is_lacking || state->lagging_digest != 0;

    for (unsigned i = 0; i < LACKING_MAX; i++)
        if (state->lacking[i].until > node->now && available_is_up(node, state->lacking[i].peer))
            recovering++;
    if (state->basis == basis)
        return recovering;
    state->basis = basis;
    state->counts = (struct node_counts){0};
    state->ownerless = 0;
    state->any = (struct node_failing){0};
    memset(state->failing, 0, sizeof(state->failing));
    memset(state->unavailable, 0, sizeof(state->unavailable));
    available_count(node, state);
    return recovering;
}

uint32_t node_available_failing(struct node *node, struct slice ns)
{
    (void)available_update(node);
    return node->availability->unavailable[node_class(node, ns)][available_policy(
        node, ns.size > 0 ? ns : slice_text(DEFAULT_NAME))];
}

static uint32_t available_partitions(const struct node *node, unsigned class)
{
    uint32_t first = place_class_first(node->place, class), count = 0;

    for (uint32_t p = first; p < first + place_class_count(node->place, class); p++)
        count += place_is_ours(node->place, p);
    return count;
}

static void available_show_move(struct node *node, struct result_cluster *cluster)
{
    uint64_t awaited = node_space_move_awaits(node);

    for (uint32_t i = 0; node->spaces && i < place_spaces_count(node->spaces); i++) {
        const struct space_record *record = place_spaces_at(node->spaces, i);

        if (record->settings.is_moving && cluster->moving_space.size == 0)
            cluster->moving_space =
                effects_copy(node->fx, slice_of(record->name, record->name_size));
    }
    if (awaited != 0)
        cluster->move_awaits = node_peer_name(node, awaited);
}

void node_available_show(struct node *node, struct result_cluster *cluster)
{
    const struct node_availability *state = node->availability;
    uint32_t partitions[REPLICAS_MAX + 1] = {0};
    struct result_outage *outage = &cluster->outage;
    struct result_space_outage *spaces;

    outage->recovering = available_update(node);
    cluster->partitions_unavailable = state->counts.unavailable;
    cluster->partitions_under = state->counts.under;
    cluster->partitions_moving = state->counts.moving;
    available_show_move(node, cluster);
    outage->ownerless = state->ownerless;
    outage->unreadable = state->any.unreadable;
    outage->unwritable = state->any.unwritable;
    outage->unrepairable = state->any.unrepairable;
    if (state->counts.unavailable == 0)
        return;
    outage->spaces = spaces =
        effects_alloc(node->fx, available_space_count(node) * sizeof(*spaces));
    for (uint32_t i = 0; i < available_space_count(node); i++) {
        struct slice ns = available_space_at(node, i);
        unsigned class = i > 0 && ns.size > 0 ? node_class(node, ns) : 0;
        struct node_failing failing = ns.size > 0
                                          ? state->failing[class][available_policy(node, ns)]
                                          : (struct node_failing){0};

        if (failing.unreadable == 0 && failing.unwritable == 0)
            continue;
        if (partitions[class] == 0)
            partitions[class] = available_partitions(node, class);
        spaces[outage->space_count++] =
            (struct result_space_outage){.ns = effects_copy(node->fx, ns),
                                         .partitions = partitions[class],
                                         .unreadable = failing.unreadable,
                                         .unwritable = failing.unwritable,
                                         .unrepairable = failing.unrepairable};
    }
}

void node_view_count(struct node *node, uint32_t partition, const struct place_owners *owners,
                     struct node_counts *counts)
{
    uint8_t up = 0;

    for (uint8_t i = 0; i < owners->count; i++) {
        uint64_t id8 = owners->peers[i].id8;

        if (owners->peers[i].is_base && (id8 == node->self || node_peer_is_reachable(node, id8)) &&
            !node_available_lacks(node, id8, partition) &&
            (owners->base_count == 1 || !node_available_misses(node, id8)))
            up++;
    }
    counts->under += up < owners->base_count + owners->gone_count;
    counts->moving +=
        owners->count > owners->base_count || owners->target_count != owners->base_count;
}
