/* node_lag.c: how far behind copies are, for those who look: writes that some owner lacks, and
 * since when; partitions that are known to differ; keys with several values. Everything here was
 * counted as it happened: a look costs a pass over the owners of each partition, never over rows.
 */
#include "node_hint_impl.h"

void node_lag_seen(struct node *node, uint64_t lag_ms)
{
    static const uint64_t bounds[] = {10, 100, 1000, 10000, 60000, 600000};

    for (unsigned i = 0; i < sizeof(bounds) / sizeof(bounds[0]); i++)
        metric_add(&node->metrics, (enum metric)(METRIC_LAG_10MS + i), lag_ms <= bounds[i]);
    metric_add(&node->metrics, METRIC_LAG_ANY, 1);
    metric_add(&node->metrics, METRIC_LAG_SUM, lag_ms);
    metric_add(&node->metrics, METRIC_LAG_COUNT, 1);
}

/* Milliseconds since a hint was made; clocks may have gone back. */
uint64_t node_lag_since(const struct node *node, uint64_t made_ms)
{
    return made_ms != 0 && node->wall_ms > made_ms ? node->wall_ms - made_ms : 0;
}

void node_lag_of(struct node *node, uint64_t id8, uint32_t *hints, uint64_t *lag_ms)
{
    const struct hint_owner *owner =
        node->state.hints ? hint_owner_find(node->state.hints->books, id8) : NULL;

    *hints = owner ? owner->count : 0;
    *lag_ms = owner ? node_lag_since(node, hint_owner_oldest_ms(owner)) : 0;
}

/* Partitions known not to be equal at all owners: a write is missing somewhere, or the last
 * comparison with a live peer found a difference. The two overlap, so the larger is shown. */
static uint32_t lag_diverged(const struct node *node, uint32_t differing)
{
    uint32_t open = node->state.hints ? hints_partitions(node->state.hints->books) : 0;

    return open > differing ? open : differing;
}

void node_lag_heard(struct node *node, uint64_t from, const struct message_ack *ack)
{
    struct node_peer *peer = ack->target == from && ack->wall > 0 ? node_peer(node, from) : NULL;

    if (peer)
        peer->split = ack->split;
}

void node_lag_show(struct node *node, struct result_cluster *cluster)
{
    const struct hint_owner *owner = NULL;
    uint64_t most = 0;

    cluster->hints_dropped = node->metrics.values[METRIC_HINTS_DROPPED];
    cluster->partitions_diverged = lag_diverged(node, cluster->partitions_differing);
    if (!node->state.hints)
        return;
    cluster->hints = hints_count(node->state.hints->books);
    cluster->are_hints_lost = hints_are_lost(node->state.hints->books);
    cluster->unconfirmed_ms = node_lag_since(node, hints_oldest_ms(node->state.hints->books));
    while ((owner = hint_owner_next(node->state.hints->books, owner)))
        if (owner->count > most) {
            most = owner->count;
            cluster->hints_for = node_peer_name(node, owner->id8);
        }
}

void node_lag_gauges(struct node *node, const struct result_cluster *cluster)
{
    uint32_t bad = cluster->partitions_under + cluster->partitions_diverged;
    struct metrics *metrics = &node->metrics;

    metric_set(metrics, METRIC_PARTITIONS_MOVING, cluster->partitions_moving);
    metric_set(metrics, METRIC_PARTITIONS_UNDER, cluster->partitions_under);
    metric_set(metrics, METRIC_PARTITIONS_UNAVAILABLE, cluster->partitions_unavailable);
    metric_set(metrics, METRIC_PARTITIONS_DIVERGED, cluster->partitions_diverged);
    metric_set(metrics, METRIC_PARTITIONS_OK,
               bad < cluster->partitions ? cluster->partitions - bad : 0);
    metric_set(metrics, METRIC_UNCONFIRMED_AGE, cluster->unconfirmed_ms / 1000u);
}
