/* node_evict_keys.c: keeps the eviction index in step with the store. The count of stored rows
 * (node_quota_count.c) fills it, and every commit updates it.
 *
 * If a peer has more keys than fit, the index becomes a sample. It then takes no new keys from
 * commits, because the keys that were left out would never be evicted. When few candidates are
 * left, a new sample is read from the store, starting at a random partition. */
#include <stdlib.h>

#include "node_quota_impl.h"

#define IDLE_TICKS_MAX (1u << 30) /* keeps an old key's time from wrapping around */

uint64_t node_evict_id(uint64_t prefix, struct slice row_name)
{
    struct slice key = store_name_key(row_name);

    return (prefix & EVICT_PREFIX_MASK) | (hash_xxh64(0, key.data, key.size) & ~EVICT_PREFIX_MASK) |
           1;
}

uint32_t node_evict_partition(const struct node *node, uint64_t id)
{
    return place_partition(node->place, id & EVICT_PREFIX_MASK);
}

void node_evict_update(const struct node *node, struct evictor *evictor, struct evict_entry *entry,
                       enum evict_state state, uint64_t bytes)
{
    uint64_t *pinned = &evictor->pinned[node_evict_partition(node, entry->id)];

    *pinned -= entry->state == EVICT_PINNED ? entry->bytes : 0;
    *pinned += state == EVICT_PINNED ? bytes : 0;
    entry->state = (uint8_t)state;
    entry->bytes = bytes;
    if (state == EVICT_NO_ROOT && bytes == 0)
        node_evict_index_remove(&evictor->index, entry);
}

static struct evict_entry *keys_add(struct evictor *evictor, uint64_t id, uint32_t used)
{
    struct evict_entry *entry = node_evict_index_add(&evictor->index, id);

    if (entry)
        entry->used = used;
    else
        evictor->is_partial = true;
    return entry;
}

/* Returns the id of a row's key, and the row's name. */
static uint64_t keys_id(const struct quota_row *row, struct slice *name)
{
    struct slice ns;
    uint64_t prefix;

    if (store_key_split(row->key, &prefix, &ns, name) != STATUS_OK)
        ensure_unreachable(); /* its namespace was found in the same way */
    return node_evict_id(prefix, *name);
}

void node_evict_changed(struct node *node, struct node_quota *quota, const struct quota_row *row)
{
    struct evictor *evictor = quota->evictor;
    struct slice name;
    uint64_t id = keys_id(row, &name), bytes;
    struct evict_entry *entry = node_evict_index_find(&evictor->index, id);
    enum evict_state state;

    if (row->after > row->before && node_evict_excess(node, quota) > 0)
        node_evict_wake(node, evictor);
    if (!entry && row->after > 0 && !evictor->is_partial)
        entry = keys_add(evictor, id, node_evict_rank(node, evictor, node_evict_clock(node), 0));
    if (!entry)
        return;
    if (evictor->policy == EVICTION_SOONEST && row->is_evictable)
        entry->used = node_evict_rank(node, evictor, 0, row->expires_ms);
    bytes = entry->bytes + row->after > row->before ? entry->bytes + row->after - row->before : 0;
    state = store_name_is_element(name) ? (enum evict_state)entry->state
            : row->after == 0           ? EVICT_NO_ROOT
            : row->is_evictable         ? EVICT_ALLOWED
                                        : EVICT_PINNED;
    node_evict_update(node, evictor, entry, state, bytes > row->after ? bytes : row->after);
}

/* Uses are not stored, so the time of the last write stands for the last use of a stored key. */
static uint32_t keys_written(const struct node *node, const struct crdt_object *object)
{
    uint64_t written_ms = crdt_stamp_ms(crdt_order_latest(object));
    uint64_t idle =
        written_ms < node->wall_ms ? (node->wall_ms - written_ms) / (EVICT_TICK_US / 1000) : 0;

    return node_evict_clock(node) - (uint32_t)(idle < IDLE_TICKS_MAX ? idle : IDLE_TICKS_MAX);
}

void node_evict_found(struct node *node, struct evictor *evictor, const struct quota_row *row,
                      const struct crdt_object *object)
{
    struct slice name;
    uint64_t id = keys_id(row, &name);
    struct evict_entry *entry = node_evict_index_find(&evictor->index, id);

    if (store_name_is_element(name)) { /* it follows its root, which has reset the size */
        if (entry && entry->state != EVICT_NO_ROOT)
            node_evict_update(node, evictor, entry, entry->state, entry->bytes + row->after);
        return;
    }
    if (!entry)
        entry = keys_add(evictor, id,
                         node_evict_rank(node, evictor, keys_written(node, object),
                                         crdt_object_next_expiry(object, 0)));
    if (entry)
        node_evict_update(node, evictor, entry,
                          node_evict_allows(node, evictor, name, object) ? EVICT_ALLOWED
                                                                         : EVICT_PINNED,
                          row->after);
}

uint64_t node_evict_pinned(const struct node *node, const struct evictor *evictor)
{
    uint64_t bytes = 0;

    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (node_quota_is_ours(node->state.quotas, p))
            bytes += evictor->pinned[p];
    return bytes;
}

void node_evict_refill(struct node *node, struct evictor *evictor)
{
    struct node_quotas *quotas = node->state.quotas;
    struct evict_index *index = &evictor->index;
    uint32_t candidates = 0;

    if (!evictor->is_partial || quotas->is_due || quotas->walk.is_running)
        return;
    for (uint32_t i = 0; i < index->capacity && candidates <= index->count / 16; i++)
        candidates += index->slots[i].state == EVICT_ALLOWED &&
                      node_quota_is_ours(quotas, node_evict_partition(node, index->slots[i].id));
    if (candidates > index->count / 16)
        return;
    free(index->slots);
    *index = (struct evict_index){.capacity_max = index->capacity_max};
    memset(evictor->pinned, 0, place_partition_max(node->place) * sizeof(*evictor->pinned));
    evictor->is_partial = false;
    quotas->is_due = evictor->is_emptied = true;
    quotas->walk.partition = (uint32_t)prng_below(&node->prng, place_partition_max(node->place));
}
