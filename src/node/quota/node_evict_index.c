/* node_evict_index.c: the hash table of the keys that a peer may evict. It uses linear probing with
 * backward-shift deletion, so consecutive slots are a random sample of the keys. */
#include <stdlib.h>

#include "node_evict.h"

#define INDEX_SLOTS_MIN 64u

/* Fibonacci hashing, because the first bits of an id can be the same for all keys. */
static uint32_t index_home(const struct evict_index *index, uint64_t id)
{
    return (uint32_t)(id * UINT64_C(0x9e3779b97f4a7c15) >> 40) & (index->capacity - 1);
}

/* Returns the slot that holds an id, or the free slot in which it belongs. */
static struct evict_entry *index_slot(const struct evict_index *index, uint64_t id)
{
    uint32_t at = index_home(index, id);

    while (index->slots[at].id != 0 && index->slots[at].id != id)
        at = (at + 1) & (index->capacity - 1);
    return &index->slots[at];
}

struct evict_entry *node_evict_index_find(const struct evict_index *index, uint64_t id)
{
    struct evict_entry *entry = index->count > 0 ? index_slot(index, id) : NULL;

    return entry && entry->id != 0 ? entry : NULL;
}

static bool index_grow(struct evict_index *index)
{
    struct evict_index larger = *index;

    larger.capacity = index->capacity > 0 ? 2 * index->capacity : INDEX_SLOTS_MIN;
    if (larger.capacity > index->capacity_max)
        return false;
    larger.slots = calloc(larger.capacity, sizeof(*larger.slots));
    if (!larger.slots)
        return false;
    for (uint32_t i = 0; i < index->capacity; i++)
        if (index->slots[i].id != 0)
            *index_slot(&larger, index->slots[i].id) = index->slots[i];
    free(index->slots);
    *index = larger;
    return true;
}

struct evict_entry *node_evict_index_add(struct evict_index *index, uint64_t id)
{
    struct evict_entry *entry;

    if (index->count >= index->capacity / 4 * 3 && !index_grow(index))
        return NULL;
    entry = index_slot(index, id);
    ensure(id != 0 && entry->id == 0);
    entry->id = id;
    index->count++;
    return entry;
}

void node_evict_index_remove(struct evict_index *index, struct evict_entry *entry)
{
    uint32_t mask = index->capacity - 1, hole = (uint32_t)(entry - index->slots);

    for (uint32_t at = (hole + 1) & mask; index->slots[at].id != 0; at = (at + 1) & mask) {
        if (((at - index_home(index, index->slots[at].id)) & mask) < ((at - hole) & mask))
            continue; /* a lookup of this entry does not pass the hole */
        index->slots[hole] = index->slots[at];
        hole = at;
    }
    index->slots[hole] = (struct evict_entry){0};
    index->count--;
}
