/* node_evict_share.c: decides how much each peer evicts (docs/internals/namespaces.md#eviction).
 *
 * With many small keys, all peers have keys of the same ages, and each can evict in proportion to
 * its size. With a few large keys, a peer may have only new ones, or only ones that exceed its
 * share by far. So each peer reports its next key, and the peer that makes the sum assigns the
 * excess to those whose keys are old and small enough. */
#include "node_quota_impl.h"

#define OVERSHOOT_SHARE 64u     /* a peer may evict this fraction of the quota too much */
#define SLACK_SHARE 8u          /* writes wait if the excess is above this fraction of the quota */
#define SUM_AGE_US INSTANT_S(3) /* an older sum says nothing about the keys of other peers */
#define LARGE_SHARE 8u /* a key above this fraction of the quota waits until it is the oldest */
#define WAITING_MAX (UINT64_C(128) << 20) /* excess for which it waits; at most twice the quota */
#define IDLE_ERROR 2u /* ticks by which rounding may raise a reported idle time */

/* Returns about bytes * part / whole without overflow, for part <= whole. */
static uint64_t share_scale(uint64_t bytes, uint64_t part, uint64_t whole)
{
    for (; whole > UINT32_MAX; whole /= 2)
        part /= 2;
    return bytes / whole * part + bytes % whole * part / whole;
}

/* Returns the idle time that a key needs to be evicted: half of the longest one, and less the more
 * the namespace must shrink. */
static uint64_t share_idle_min(uint32_t longest_idle, uint64_t limit, uint64_t whole)
{
    return whole > limit ? share_scale(longest_idle / 2, limit, whole) : longest_idle / 2;
}

/* Returns whether a peer can evict in proportion to its size. */
static bool share_is_able(const struct quota_told *report, const struct message_used *sum,
                          uint64_t limit)
{
    return report->idle >= share_idle_min(sum->idle, limit, sum->bytes) &&
           report->next <=
               share_scale(sum->bytes - limit, report->bytes, sum->bytes) + limit / OVERSHOOT_SHARE;
}

/* Returns the report of the peer in slot `i`, or NULL if it has no key to evict. This peer's own
 * report follows the last slot. */
static struct quota_told *share_report(const struct node *node, const struct node_quota *quota,
                                       struct quota_told *own, uint32_t i)
{
    struct quota_told *report = i == node->peers.capacity ? own
                                : quota->told             ? &quota->told[i]
                                                          : NULL;

    return report && report->basis == own->basis && report->next > 0 ? report : NULL;
}

void node_evict_divide(const struct node *node, struct node_quota *quota, struct message_used *sum)
{
    struct quota_told own = {
        .bytes = sum->part, .basis = sum->basis, .next = sum->next, .idle = sum->idle};
    uint64_t limit = node_quota_share(node, quota), able = 0, rest;
    struct quota_told *report, *oldest = NULL;

    for (uint32_t i = 0; quota->told && i < node->peers.capacity; i++)
        quota->told[i].cut = 0;
    for (uint32_t i = 0; i <= node->peers.capacity; i++)
        if ((report = share_report(node, quota, &own, i)) &&
            (!oldest || report->idle > oldest->idle))
            oldest = report;
    sum->idle = oldest ? oldest->idle : 0;
    if (!oldest || sum->bytes <= limit)
        return;
    /* The oldest key goes whatever its size. The peers that are able to share the rest. */
    rest = sum->bytes - limit > oldest->next ? sum->bytes - limit - oldest->next : 0;
    for (uint32_t i = 0; i <= node->peers.capacity; i++)
        if ((report = share_report(node, quota, &own, i)) &&
            (report == oldest || share_is_able(report, sum, limit)))
            able += report->cut = report->bytes;
    for (uint32_t i = 0; able > 0 && i <= node->peers.capacity; i++)
        if ((report = share_report(node, quota, &own, i)))
            report->cut =
                share_scale(rest, report->cut, able) + (report == oldest ? report->next : 0);
    sum->cut = own.cut;
}

/* Returns by how much this peer would exceed its allowance with `more` bytes. */
static uint64_t share_excess(const struct node *node, const struct node_quota *quota, uint64_t more)
{
    const struct evictor *evictor = quota->evictor;
    uint64_t limit = node_quota_share(node, quota), whole = evictor->summed;
    uint64_t reported = (int64_t)evictor->summed_part > 0 ? evictor->summed_part : 0;
    uint64_t others = whole > reported ? whole - reported : 0, nearly_full = limit - limit / 16;
    uint64_t allowed = others > 0 ? share_scale(limit, reported, others + reported) : limit;
    uint64_t part = quota->part + more;

    if (!evictor->is_active || !evictor->has_sum || (int64_t)part <= 0)
        return 0;
    if (whole > limit)
        allowed = reported > evictor->cut ? reported - evictor->cut : 0;
    /* A few large writes can exceed the allowance of one peer while the namespace has space. */
    else if (others + allowed < nearly_full)
        allowed = nearly_full - others;
    return part > allowed ? part - allowed : 0;
}

uint64_t node_evict_excess(const struct node *node, const struct node_quota *quota)
{
    return share_excess(node, quota, 0);
}

/* Writes wait only for what is making progress: evictions, or their own way into the rows. */
bool node_evict_is_behind(const struct node *node, struct slice ns, uint64_t unstored)
{
    const struct node_quota *quota = node_quota_of(node, ns);
    uint64_t slack = quota ? node_quota_share(node, quota) / SLACK_SHARE : 0;

    return quota && quota->evictor && share_excess(node, quota, unstored) > slack &&
           (unstored > slack || node->now < quota->evictor->busy_until);
}

uint32_t node_evict_longest_idle(const struct node *node, const struct evictor *evictor)
{
    return evictor->longest_idle + node_evict_clock(node) -
           (uint32_t)(evictor->summed_at / EVICT_TICK_US);
}

/* The keys of a burst have almost the same age, and evicting a large one out of order can empty the
 * namespace. The exact order takes a sum for each key, so it is not kept if the excess is large. */
static bool share_waits(const struct node *node, const struct evictor *evictor,
                        const struct evict_entry *entry, uint64_t limit)
{
    if (entry->bytes <= limit / LARGE_SHARE)
        return false;
    if (evictor->summed <= limit)
        return true;
    return (evictor->summed - limit) / 2 <= limit && evictor->summed - limit <= WAITING_MAX &&
           node_evict_clock(node) - entry->used + IDLE_ERROR <
               node_evict_longest_idle(node, evictor);
}

bool node_evict_is_due(const struct node *node, const struct node_quota *quota,
                       const struct evict_entry *entry, uint64_t excess)
{
    const struct evictor *evictor = quota->evictor;
    uint64_t limit = node_quota_share(node, quota);
    /* If this peer reports all keys, no other peer has older ones. */
    uint64_t idle_min = evictor->summed_part == evictor->summed
                            ? 0
                            : share_idle_min(evictor->longest_idle, limit, evictor->summed);

    if (entry->bytes > excess + limit / OVERSHOOT_SHARE)
        return false;
    return node->now > evictor->summed_at + SUM_AGE_US ||
           (node_evict_clock(node) - entry->used >= idle_min &&
            !share_waits(node, evictor, entry, limit));
}
