/* node_quota_sum.c: what a namespace with a quota holds in the whole cell, every key once. Of the
 * owners of a partition the first that is there speaks for it. One peer, drawn by the name, adds
 * up:
 *
 *   every peer                                   the one that adds up
 *     |--- USED: name, what I speak for ----------->|   each second
 *     |<-- USED: name, what all have told ----------|
 *
 * So a cell of n peers sends 2n short messages a second for a namespace, and what it holds is known
 * everywhere about two seconds later. Parts fit together only if all go by the same owners and
 * agree on who is there: each names what it goes by, and while they differ the last sum stays. */
#include <stdlib.h>

#include "node_quota_impl.h"

#define SUM_US INSTANT_S(1)

enum used_kind {
    USED_ASK,  /* the sender does not know yet: what it told before holds */
    USED_PART, /* what the sender speaks for */
    USED_SUM,  /* the answer to both */
    USED_KEYS, /* keys that clients have used, for the peer that evicts them */
};

bool node_quota_is_ours(const struct node_quotas *quotas, uint32_t partition)
{
    return bitmap_has(quotas->ours, partition);
}

void node_quota_change(struct node_quotas *quotas, struct node_quota *quota, uint32_t partition,
                       uint64_t change)
{
    ensure(partition / 8 < sizeof(quotas->ours));
    quota->bytes[partition] += change;
    if (node_quota_is_ours(quotas, partition))
        quota->part += change;
}

/* --- who speaks for a partition */

/* A recovering replica has only some rows, so it reports a partition only if no other one can. */
uint64_t node_quota_reporter(struct node *node, uint32_t partition)
{
    uint64_t fallback = 0;
    struct place_owners owners = place_owners(node->place, partition);

    for (uint8_t i = 0; i < owners.base_count; i++) {
        uint64_t id8 = owners.peers[i].id8;

        if (!node_peer_is_up(node, id8))
            continue;
        if (!node_available_is_recovering(node, id8))
            return id8;
        fallback = fallback ? fallback : id8;
    }
    return fallback;
}

/* Returns a hash of all that node_quota_reporter depends on. */
static uint64_t sum_view(struct node *node)
{
    uint64_t basis = node_view_basis(node, node_peer_is_reachable);

    for (uint32_t i = 0; i < place_count(node->place); i++) {
        uint64_t id8 = id_prefix(&place_at(node->place, i)->id);

        if (node_peer_is_up(node, id8) && node_available_is_recovering(node, id8))
            basis += 2 * id8;
    }
    return basis;
}

static bool sum_speaks(struct node *node, uint32_t partition)
{
    return place_owns(node->place, partition, node->self) &&
           node_quota_reporter(node, partition) == node->self;
}

void node_quota_send_uses(struct node *node, uint64_t peer, uint64_t name, struct slice ids)
{
    struct message used = {.kind = MESSAGE_USED,
                           .used = {.name = name, .kind = USED_KEYS, .keys = ids}};

    (void)node_send_plain(node, peer, &used);
}

/* Until the next sum, a peer that evicts treats the partitions that it has gained or lost as if
 * they had been in its last report. Otherwise it would evict everything that it has gained. */
static void sum_shift(struct node_quota *quota, uint64_t bytes)
{
    quota->part += bytes;
    if (quota->evictor)
        quota->evictor->summed_part += bytes;
}

/* The owners changed, or who of them is there. */
static void sum_divide(struct node *node, uint64_t basis)
{
    struct node_quotas *quotas = node->state.quotas;

    quotas->basis = basis;
    memset(quotas->ours, 0, sizeof(quotas->ours));
    for (uint32_t i = 0; i < quotas->count; i++) {
        sum_shift(&quotas->items[i], -quotas->items[i].part);
        quotas->items[i].is_summed = false; /* the last sum has the old parts */
    }
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        if (!sum_speaks(node, p))
            continue;
        bitmap_set(quotas->ours, p);
        for (uint32_t i = 0; i < quotas->count; i++)
            sum_shift(&quotas->items[i], quotas->items[i].bytes[p]);
    }
}

/* --- who adds up */

/* The first that is there, from a place in the list that the name draws. */
uint64_t node_quota_home(struct node *node, uint64_t name)
{
    uint32_t count = place_count(node->place);

    for (uint32_t i = 0; i < count; i++) {
        const struct place_record *record = place_at(node->place, (uint32_t)((name + i) % count));

        if (node_owner_is_up(node, record))
            return id_prefix(&record->id);
    }
    return node->self;
}

/* Returns whether this peer's part is valid. After a loss, it must first know what it lacks. */
static bool sum_is_known(const struct node *node, const struct node_quota *quota)
{
    return quota->is_counted && !quota->is_moving && (!node->is_recovering || node->is_lacking);
}

/* What we speak for. Sizes that were counted amiss must not make an empty namespace a full one. */
static uint64_t sum_part(const struct node_quota *quota)
{
    return (int64_t)quota->part > 0 ? quota->part : 0;
}

/* Returns what all parts of a sum must agree on. A peer that has missed a change of the limit or
 * policy must get no sum, because it would evict by the old settings. */
static uint64_t sum_basis(const struct node *node, const struct node_quota *quota)
{
    bool evicts = quota->evictor && quota->evictor->is_active;

    return node->state.quotas->basis + (evicts ? 4 * quota->limit + quota->evictor->policy : 0);
}

void node_quota_sum_discard(struct node_quota *quota)
{
    if (quota->evictor)
        quota->evictor->has_sum = false;
    quota->is_summed = false;
    free(quota->told);
    quota->told = NULL;
}

/* Adopts a new sum, this peer's own or that of another. */
static void sum_adopt(struct node *node, struct node_quota *quota, const struct message_used *sum)
{
    quota->used = sum->bytes;
    quota->has_total = true;
    if (quota->evictor && sum->basis == sum_basis(node, quota) && quota->is_counted &&
        !node->is_cut)
        node_evict_summed(node, quota, sum);
}

/* False: something is missing, and the last sum stays. */
static bool sum_add(struct node *node, struct node_quota *quota, const struct message_used *own)
{
    struct message_used sum = *own;

    if (!sum_is_known(node, quota))
        return false;
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);
        const struct node_peer *peer;
        const struct quota_told *told;

        if (id8 == node->self || !node_owner_is_up(node, record))
            continue;
        peer = node_peer(node, id8);
        if (!quota->told || !peer)
            return false;
        told = &quota->told[pool_index(&node->peers, peer)];
        if (!told->has_part || told->basis != own->basis)
            return false;
        sum.bytes += told->bytes;
        sum.pinned += told->pinned;
    }
    for (uint32_t i = 0; quota->told && i < node->peers.capacity; i++)
        quota->told[i].summed = quota->told[i].bytes;
    sum.part = own->bytes;
    if (quota->evictor)
        node_evict_divide(node, quota, &sum);
    sum_adopt(node, quota, &sum);
    return true;
}

/* Each second: tells our part of every quota, and adds up what others have told. */
void node_quota_sum(struct node *node)
{
    struct node_quotas *quotas = node->state.quotas;
    uint64_t basis = sum_view(node);

    if (basis != quotas->basis)
        sum_divide(node, basis);
    if (node->is_cut || node->woke >= quotas->sum_at) /* the settings may have changed */
        for (uint32_t i = 0; i < quotas->count; i++)
            if (quotas->items[i].evictor)
                node_quota_sum_discard(&quotas->items[i]);
    if (node->now < quotas->sum_at)
        return;
    quotas->sum_at = node->now + SUM_US;
    array_each (struct node_quota, quota, quotas->items, quotas->count) {
        uint64_t home = node_quota_home(node, quota->name);
        struct message used = {.kind = MESSAGE_USED,
                               .used = {.name = quota->name,
                                        .kind = sum_is_known(node, quota) ? USED_PART : USED_ASK,
                                        .bytes = sum_part(quota),
                                        .basis = sum_basis(node, quota)}};

        if (quota->evictor)
            node_evict_report(node, quota->evictor, &used.used);
        quota->is_summed = home == node->self && sum_add(node, quota, &used.used);
        if (home == node->self)
            continue;
        free(quota->told);
        quota->told = NULL;
        (void)node_send_plain(node, home, &used);
    }
}

void node_quota_message(struct node *node, uint64_t peer, const struct message_used *used)
{
    struct message sum = {.kind = MESSAGE_USED, .used = {.name = used->name, .kind = USED_SUM}};
    struct node_peer *known = node_peer(node, peer);
    struct node_quota *quota = node_quota_named(node, used->name);

    if (!quota || !known)
        return; /* the settings are on their way */
    if (used->kind == USED_SUM) {
        sum_adopt(node, quota, used);
        return;
    }
    if (used->kind == USED_KEYS) {
        node_evict_uses_received(node, quota, used->keys);
        return;
    }
    if (!quota->told)
        quota->told = calloc(node->peers.capacity, sizeof(*quota->told));
    if (quota->told) {
        struct quota_told *told = &quota->told[pool_index(&node->peers, known)];

        told->basis = used->basis;
        told->next = used->kind == USED_PART ? used->next : 0;
        told->idle = used->idle;
        if (node->state.quotas->sum_at > node->now) /* the reports are compared at the next sum */
            told->idle += (uint32_t)((node->state.quotas->sum_at - node->now) / EVICT_TICK_US);
        if (used->kind == USED_PART) {
            told->has_part = true;
            told->bytes = used->bytes;
            told->pinned = used->pinned;
        }
        sum.used.part = told->summed;
        sum.used.cut = told->cut;
    }
    if (!quota->is_summed)
        return;
    sum.used.bytes = quota->used;
    if (quota->evictor && quota->evictor->is_active) { /* `part` must match the sum exactly */
        sum.used.bytes = quota->evictor->summed;
        sum.used.pinned = quota->evictor->pinned_total;
        sum.used.idle = node_evict_longest_idle(node, quota->evictor);
        sum.used.basis = sum_basis(node, quota);
    }
    (void)node_send_plain(node, peer, &sum);
}
