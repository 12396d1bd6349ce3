/* node_view.c: what drivers, checkers and tests may see of a node. Nothing here changes it, but for
 * gauges that are brought up to date. */
#include "node_admin_impl.h"
#include "repair/node_repair.h"

int node_member_rank(const struct node *node, const struct node_id *id)
{
    return node_rank(node, id_prefix(id));
}

uint64_t node_member_incarnation(const struct node *node, const struct node_id *id)
{
    const struct swim_view *view = swim_find(node->swim, id_prefix(id));

    return view ? view->incarnation : 0;
}

uint64_t node_own_incarnation(const struct node *node)
{
    return node_member_incarnation(node, node_self(node));
}

uint32_t node_distance(const struct node *node, uint64_t id8)
{
    const struct swim_view *view = id8 == node->self ? NULL : swim_find(node->swim, id8);

    if (id8 == node->self)
        return 0;
    return view && view->rtt_us > 0 ? view->rtt_us : UINT32_MAX;
}

bool node_has_eventual_redis(const struct node *node)
{
    return node->is_founded && !node->founding.has_strong_redis;
}

bool node_http_at(const struct node *node, uint32_t index, struct address *http)
{
    const struct swim_view *view =
        index < swim_count(node->swim) ? swim_at(node->swim, index) : NULL;

    *http = (struct address){0};
    if (view && view->record->http_port > 0) {
        *http = view->address;
        http->port = view->record->http_port;
    }
    return view;
}

uint32_t node_others(const struct node *node, struct address *addresses, uint32_t capacity)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < swim_count(node->swim) && count < capacity; i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        unsigned state = node_place_of(node, &view->id);

        if (id_prefix(&view->id) != node->self && state != 0 && state != PLACE_OUT &&
            state != PLACE_GONE)
            addresses[count++] = view->address;
    }
    return count;
}

bool node_is_recovering(const struct node *node)
{
    return node->is_recovering || node->quarantined.count > 0;
}

unsigned node_place_of(const struct node *node, const struct node_id *id)
{
    const struct place_record *record = node->place ? place_find(node->place, id_prefix(id)) : NULL;

    return record ? record->state : 0;
}

uint32_t node_partitions(const struct node *node)
{
    return place_partition_count(node->place);
}

unsigned node_owners(const struct node *node, uint32_t partition, struct node_id *ids)
{
    unsigned count = 0;
    struct place_owners owners = place_owners(node->place, partition);

    for (uint8_t i = 0; i < owners.count; i++)
        if (owners.peers[i].is_base)
            ids[count++] = place_find(node->place, owners.peers[i].id8)->id;
    return count;
}

bool node_will_own(const struct node *node, uint32_t partition, const struct node_id *id)
{
    int rank;
    struct place_owners owners = place_owners(node->place, partition);

    rank = place_owners_find(&owners, id_prefix(id));
    return rank >= 0 && owners.peers[rank].is_target;
}

const struct kad *node_kad(const struct node *node)
{
    return node->kad;
}

struct hash16 node_fingerprint(const struct node *node, uint32_t partition, uint32_t *count)
{
    return sync_fingerprint(node->sync, partition, count);
}

const struct metrics *node_metrics(struct node *node)
{
    uint64_t absent;
    static const enum metric gauges[] = {[RANK_ALIVE] = METRIC_MEMBERS_ALIVE,
                                         [RANK_SUSPECT] = METRIC_MEMBERS_SUSPECT,
                                         [RANK_DEAD] = METRIC_MEMBERS_DEAD,
                                         [RANK_LEFT] = METRIC_MEMBERS_LEFT};

    uint32_t differing, age_s;

    node_view_convergence(node, &differing, &age_s);
    metric_set(&node->metrics, METRIC_SYNC_DIFFERING, differing);
    metric_set(&node->metrics, METRIC_SYNC_AGE, age_s);
    for (unsigned rank = 0; rank < 4; rank++)
        metric_set(&node->metrics, gauges[rank], 0);
    for (uint32_t i = 0; i < swim_count(node->swim); i++)
        metric_add(&node->metrics, gauges[node_rank_told(node, swim_at(node->swim, i))], 1);
    metric_set(&node->metrics, METRIC_EJECTIONS, balance_ejections(node->balance));
    metric_set(&node->metrics, METRIC_LOCAL_HEALTH, swim_health(node->swim));
    metric_set(&node->metrics, METRIC_KEYS, node->keys - node_audit_keys(node));
    node_call_hooks(gauges, node);
    metric_set(&node->metrics, METRIC_HINTS_PENDING, node_hints(node));
    metric_set(&node->metrics, METRIC_TOMBSTONES, node_tombstones(node, &absent));
    metric_set(&node->metrics, METRIC_STORE_BYTES, node->bytes);
    metric_set(&node->metrics, METRIC_UNCOUNTED, node_uncounted(node));
    metric_set(&node->metrics, METRIC_STORE_BAD, node->quarantined.count);
    metric_set(&node->metrics, METRIC_SCRUB_AGE, node_scrub_age_s(node));
    metric_set(&node->metrics, METRIC_STORE_READ_ONLY, node->is_read_only || node->is_full);
    return &node->metrics;
}

/* What this peer is busy with. */
void node_view_work(struct node *node, const struct op *op, struct result *result)
{
    if (op->kind == OP_HOT)
        node_hot_show(node, result);
    else
        node_conflicts_show(node, result);
}
