/* node_ring.c: who owns how much of the ring, as the present list says. All partitions are looked
 * at, which takes milliseconds: this is for people, not for pollers. */
#include "node_admin_impl.h"

/* Everybody on the list, in the order of ids. */
static struct result_share *ring_shares(struct node *node, uint32_t *count)
{
    struct result_share *shares =
        effects_alloc(node->fx, (place_count(node->place) + 1) * sizeof(*shares));

    place_each (record, node->place) {
        if (record->state == PLACE_OUT || record->state == PLACE_GONE)
            continue;
        shares[*count] = (struct result_share){.id8 = id_prefix(&record->id),
                                               .host = record->host,
                                               .zone = record->zone,
                                               .weight = record->weight};
        shares[*count].name = node_peer_name(node, shares[*count].id8);
        ++*count;
    }
    return shares;
}

static uint16_t ring_find(const struct result_share *shares, uint32_t count, uint64_t id8)
{
    uint32_t low = 0;

    while (count > 1) {
        uint32_t half = count / 2;

        low += shares[low + half].id8 <= id8 ? half : 0;
        count -= half;
    }
    return (uint16_t)low;
}

/* Counts one partition for its owners. */
static void ring_count(const struct place_owners *owners, const struct result_ring *ring,
                       struct result_share *shares, struct result_part *part)
{
    *part = (struct result_part){0};
    for (uint8_t i = 0; i < owners->count; i++) {
        uint64_t id8 = owners->peers[i].id8;
        uint16_t at = ring_find(shares, ring->share_count, id8);

        if (!owners->peers[i].is_base || shares[at].id8 != id8)
            continue;
        shares[at].partitions++;
        shares[at].first += part->count == 0;
        part->owners[part->count++] = at;
    }
}

void node_ring(struct node *node, const struct op *op, struct result *result)
{
    struct result_ring *ring = effects_alloc(node->fx, sizeof(*ring));
    struct result_share *shares;
    struct result_part *parts = NULL, one;
    struct node_counts counts = {0};
    uint32_t count;

    if (!node->place || node->phase != NODE_OPEN) {
        result->status = STATUS_NOT_READY;
        return;
    }
    ring->first = place_class_first(node->place, node_class(node, op->ns));
    count = place_class_count(node->place, node_class(node, op->ns));
    shares = ring_shares(node, &ring->share_count);
    if (op->ring.with_partitions)
        parts = effects_alloc(node->fx, count * sizeof(*parts));
    for (uint32_t i = 0; i < count && ring->share_count > 0; i++) {
        struct place_owners owners;

        if (!place_is_ours(node->place, ring->first + i))
            continue;
        owners = place_owners(node->place, ring->first + i);
        node_view_count(node, ring->first + i, &owners, &counts);
        ring_count(&owners, ring, shares, parts ? &parts[i] : &one);
        ring->partitions++;
    }
    ring->under = counts.under;
    ring->unavailable = node_available_failing(node, op->ns);
    ring->moving = counts.moving;
    ring->shares = shares;
    ring->parts = parts;
    result->ring.shares = ring;
    result->ring.partition_count = count;
    result->ring.layout = place_layout(node->place);
}
