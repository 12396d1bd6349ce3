/* node_available.c: in which partitions requests fail, as /v1/cluster and /readyz report it
 * (docs/internals/requests.md#reported-availability). Replicas are counted as requests count them,
 * with the replicas and the default consistency of each namespace:
 *
 *   replica       read   write   strong write
 *   recovering    no     yes     no
 *   disk full     yes    no      no
 *
 * A strong read may need a Paxos round, for which a replica needs the reserve of its full disk. A
 * full disk and a used-up reserve are flags in the peer's gossiped record. runtime/node_lacking.c
 * knows which peers are recovering. */
#include "node_request_impl.h"
#include "rebalance/node_move.h"

#define DEFAULT_NAME "_default"

/* A policy is 3 * (consistency - 1) + one of these. */
enum write_kind { WRITE_STRICT, WRITE_SLOPPY, WRITE_STRONG };
#define POLICY_STRONG (3u * (CONSISTENCY_QUORUM - 1u) + WRITE_STRONG)

/* --- one partition */

/* A suspected peer does not count. A peer that is cut off suspects the others seconds before it
 * declares them dead, and so warns its load balancer early. */
static bool available_is_up(struct node *node, uint64_t id8)
{
    return id8 == node->self ||
           (node_rank(node, id8) == RANK_ALIVE && node_peer_is_reachable(node, id8));
}

static bool available_has_space(struct node *node, uint64_t id8)
{
    if (id8 == node->self)
        return !node->is_read_only && !node->is_full;
    return available_is_up(node, id8) && !(swim_find(node->swim, id8)->record->flags & SELF_FULL);
}

static bool available_has_reserve(struct node *node, uint64_t id8)
{
    if (id8 == node->self)
        return !node->is_read_only && !node->is_out_of_reserve;
    return available_is_up(node, id8) &&
           !(swim_find(node->swim, id8)->record->flags & SELF_NO_RESERVE);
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

    array_each (const struct available_set, set, tally->sets, 2) {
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
        owners = place_owners(node->place, p);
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
    struct node_availability *state = node->state.availability;
    uint64_t basis =
        node_view_basis(node, node_peer_is_reachable) + 3 * node_view_basis(node, available_is_up) +
        5 * node_view_basis(node, available_has_space) + available_has_space(node, node->self) +
        9 * node_view_basis(node, available_has_reserve) + (node->is_out_of_reserve ? 2 : 0) +
        node_available_recovery(node) + node_available_missing(node) +
        (node->spaces ? place_spaces_digest(node->spaces) : 0);
    uint32_t recovering = node_recovering_count(node, available_is_up);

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
    return node->state.availability->unavailable[node_class(node, ns)][available_policy(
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

    place_spaces_each (record, node->spaces)
        if (record->settings.is_moving && cluster->moving_space.size == 0)
            cluster->moving_space =
                effects_copy(node->fx, slice_of(record->name, record->name_size));
    if (awaited != 0)
        cluster->move_awaits = node_peer_name(node, awaited);
}

void node_available_show(struct node *node, struct result_cluster *cluster)
{
    const struct node_availability *state = node->state.availability;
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

        if (owners->peers[i].is_base && node_peer_is_up(node, id8) &&
            !node_available_lacks(node, id8, partition) &&
            (owners->base_count == 1 || !node_available_misses(node, id8)))
            up++;
    }
    counts->under += up < owners->base_count + owners->gone_count;
    counts->moving +=
        owners->count > owners->base_count || owners->target_count != owners->base_count;
}

const struct node_subsystem node_availability_subsystem = {.state_size =
                                                               sizeof(struct node_availability)};
