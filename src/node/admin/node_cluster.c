/* node_cluster.c: what this peer knows of the cluster, for whoever asks: members, owners of a key,
 * partitions that lack copies. */
#include "node_admin_impl.h"
#include "hint/node_hint.h"
#include "repair/node_repair.h"

void node_query_member(struct node *node, const struct swim_view *view,
                       struct result_member *member)
{
    uint64_t id8 = id_prefix(&view->id);
    const struct place_record *place = node->place ? place_find(node->place, id8) : NULL;
    uint64_t ago_ms = (node->now - view->changed) / 1000u;

    *member = (struct result_member){.id = view->id,
                                     .name = view->record->name,
                                     .host = view->record->host,
                                     .zone = view->record->zone,
                                     .tags = effects_copy(node->fx, view->record->tags),
                                     .rank = node_rank_told(node, view),
                                     .place_state = place ? place->state : 0,
                                     .incarnation = view->incarnation,
                                     .weight = place ? place->weight : 0,
                                     .mesh = view->address,
                                     .http_port = view->record->http_port,
                                     .rtt_us = view->rtt_us,
                                     .rtt_var_us = view->rtt_var_us,
                                     .since_ms = view->changed ? node_wall_ago(node, ago_ms) : 0,
                                     .is_self = id8 == node->self,
                                     .is_blocked = node_is_blocked(node, id8)};
    node_lag_of(node, id8, &member->hints, &member->lag_ms);
}

/* Names the live peers that have a full disk or lost rows, and notes the last loss. */
static void query_peers_alive(struct node *node, struct result_cluster *cluster)
{
    cluster->last_loss_ms = node_last_loss_ms(node);
    swim_each (view, node->swim) {
        if (view->rank == RANK_ALIVE && view->record->flags & SELF_LOST_ROWS)
            cluster->lost_rows = node_peer_name(node, id_prefix(&view->id));
        if (view->rank == RANK_ALIVE && view->record->flags & SELF_FULL &&
            cluster->full_count < CLUSTER_AWAY_MAX)
            cluster->full[cluster->full_count++] = node_peer_name(node, id_prefix(&view->id));
    }
}

/* Names those whose share nobody serves: they are given up, or wait for it; counts who is back. */
static void query_away(struct node *node, struct result_cluster *cluster)
{
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        cluster->returned += (record->state == PLACE_OUT || record->state == PLACE_GONE) &&
                             record->by != id8 &&
                             (id8 == node->self || node_rank(node, id8) == RANK_ALIVE);
        if (record->state == PLACE_GONE ||
            (record->state != PLACE_OUT && node_rank(node, id8) >= RANK_DEAD))
            if (cluster->away_count < CLUSTER_AWAY_MAX)
                cluster->away[cluster->away_count++] = node_peer_name(node, id8);
    }
}

static uint32_t cluster_count_weightless(const struct node *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; node->place && i < place_count(node->place); i++)
        count += place_at(node->place, i)->state == PLACE_ACTIVE &&
                 place_at(node->place, i)->weight == 0;
    return count;
}

uint64_t node_last_loss_ms(const struct node *node)
{
    const struct history_policy *record = node_policy(node, slice_text(HISTORY_LOSS_RECORD));

    return record ? crdt_stamp_ms(record->lost) : 0;
}

void node_query_cluster(struct node *node, struct result *result)
{
    struct result_cluster *cluster = effects_alloc(node->fx, sizeof(*cluster));
    uint32_t ranks[4] = {0}, states[PLACE_WEIGHING + 1] = {0};
    uint64_t absent;

    for (uint32_t i = 0; i < swim_count(node->swim); i++)
        ranks[node_rank_told(node, swim_at(node->swim, i))]++;
    for (uint32_t i = 0; node->place && i < place_count(node->place); i++)
        states[place_at(node->place, i)->state]++;
    *cluster = (struct result_cluster){.alive = ranks[RANK_ALIVE],
                                       .suspect = ranks[RANK_SUSPECT],
                                       .dead = ranks[RANK_DEAD],
                                       .left = ranks[RANK_LEFT],
                                       .joining = states[PLACE_JOINING],
                                       .active = states[PLACE_ACTIVE],
                                       .leaving = states[PLACE_LEAVING],
                                       .weighing = states[PLACE_WEIGHING],
                                       .forgotten = states[PLACE_GONE],
                                       .weightless = cluster_count_weightless(node),
                                       .is_draining = node->is_draining,
                                       .cell_bits = (uint8_t)node_cell_depth(node),
                                       .layout = node_layout(node),
                                       .replicas = node->place ? place_replicas(node->place, 0)
                                                               : node->founding.replicas,
                                       .is_founded = node->is_founded,
                                       .is_ready = node_is_ready(node),
                                       .partitions_uncounted = node_uncounted(node),
                                       .is_recovering = node->is_recovering,
                                       .is_read_only = node->is_read_only || node->is_full,
                                       .scrub_age_s = node_scrub_age_s(node),
                                       .scrub_rows = node->metrics.values[METRIC_SCRUB_ROWS],
                                       .rows_corrupt = node->metrics.values[METRIC_STORE_CORRUPT],
                                       .rows_repaired = node->metrics.values[METRIC_STORE_MENDED],
                                       .rows_quarantined = node->quarantined.count,
                                       .has_strong = node_has_strong(node)};
    result->view.digest = node_digest(node);
    cluster->tombstones = node_tombstones(node, &absent);
    if (absent)
        cluster->tombstones_absent = node_peer_name(node, absent);
    node_clock_show(node, cluster);
    node_call_hooks(show, node, cluster);
    if (node->place) {
        cluster->partitions = place_partitions_used(node->place);
        query_away(node, cluster);
        query_peers_alive(node, cluster);
        node_available_show(node, cluster);
        node_view_convergence(node, &cluster->partitions_differing, &cluster->compared_s);
        node_lag_show(node, cluster);
        node_lag_gauges(node, cluster);
        if (result->kind == OP_CLUSTER)
            node_copies_show(node, &cluster->copies);
    }
    result->view.cluster = cluster;
}

void node_view_convergence(const struct node *node, uint32_t *differing, uint32_t *age_s)
{
    *differing = *age_s = 0;
    list_each (const struct node_peer, peer, &node->peer_list, in_peers) {
        uint64_t ago = (node->now - peer->synced_at) / 1000000u;

        if (peer->synced_at == 0 || node_rank(node, peer->id8) != RANK_ALIVE)
            continue;
        *differing += peer->differed;
        *age_s = ago > *age_s ? (uint32_t)ago : *age_s;
    }
}
