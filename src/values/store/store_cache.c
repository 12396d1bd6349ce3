/* store_cache.c: a log-structured cache, as in MICA (Lim et al., NSDI 2014). Entries are appended
 * to a queue of segments, and the oldest segment is evicted whole. An entry therefore costs no
 * allocation, and millions of them do not fragment the heap. An entry that is read shortly before
 * its eviction is appended again, which approximates LRU.
 *
 * The index uses linear probing. It consists of many tables that grow separately, so that growing
 * never stops the event loop for long. */
#include <stdlib.h>

#include "bytes.h"
#include "ensure.h"
#include "hash.h"
#include "store.h"

#define SEGMENT_SIZE_MAX (256u << 10)
#define SEGMENTS_MIN 16u /* a small cache has smaller segments */
#define OLD_PART 4u      /* entries in the oldest quarter of a full cache are renewed by a read */
#define TABLES 64u
#define TABLE_SLOTS_MIN 4u

/* The data of a segment's blob begins with this header, which the entries follow. */
struct cache_segment {
    struct blob *newer; /* owned */
    uint64_t number;    /* counts the segments of the cache */
    size_t used;        /* bytes, including the header */
};

struct cache_entry {
    uint16_t key_size, value_size;
    uint8_t bytes[]; /* the key, then the value */
};

struct cache_slot {
    struct blob *segment; /* NULL: the slot is free */
    uint32_t offset;      /* of the entry in the segment */
    uint32_t hash;
};

struct cache_table {
    struct cache_slot *slots; /* owned */
    uint32_t capacity, count; /* the capacity is 0 or a power of two */
};

struct store_cache {
    struct store_cache_config config;
    uint64_t size, limit;         /* bytes of the segments and the index */
    struct blob *oldest, *newest; /* the queue of segments */
    struct cache_table tables[TABLES];
};

_Static_assert(STORE_CACHE_VALUE_MAX <= UINT16_MAX && STORE_KEY_SIZE_MAX <= UINT16_MAX,
               "an entry has 16-bit sizes");

/* --- entries */

static struct cache_segment *cache_segment(struct blob *segment)
{
    return (struct cache_segment *)segment->data;
}

static struct cache_entry *cache_entry(const struct cache_slot *slot)
{
    return (struct cache_entry *)(slot->segment->data + slot->offset);
}

static struct slice cache_key(const struct cache_entry *entry)
{
    return slice_of(entry->bytes, entry->key_size);
}

static struct slice cache_value(const struct cache_entry *entry)
{
    return slice_of(entry->bytes + entry->key_size, entry->value_size);
}

static size_t cache_entry_size(struct slice key, struct slice value)
{
    size_t size = sizeof(struct cache_entry) + key.size + value.size;

    return size + size % 2; /* aligns the next entry */
}

/* --- the index */

struct cache_lookup {
    struct cache_table *table;
    struct cache_slot *slot; /* NULL: the key is absent */
    uint32_t hash;
};

static struct cache_lookup cache_find(struct store_cache *cache, struct slice key)
{
    uint64_t hash = hash_xxh64(cache->config.seed, key.data, key.size);
    struct cache_table *table = &cache->tables[(hash >> 32) % TABLES];
    struct cache_lookup found = {.table = table, .hash = (uint32_t)hash};

    for (uint32_t i = found.hash; table->count > 0 && !found.slot; i++) {
        struct cache_slot *slot = &table->slots[i & (table->capacity - 1)];

        if (!slot->segment)
            break;
        if (slot->hash == found.hash && slice_equal(cache_key(cache_entry(slot)), key))
            found.slot = slot;
    }
    return found;
}

static void cache_table_add(struct cache_table *table, struct cache_slot slot)
{
    uint32_t mask = table->capacity - 1, i = slot.hash & mask;

    while (table->slots[i].segment)
        i = (i + 1) & mask;
    table->slots[i] = slot;
    table->count++;
}

/* Returns false, and changes nothing, if there is no memory. */
static bool cache_table_resize(struct store_cache *cache, struct cache_table *table,
                               uint32_t capacity)
{
    struct cache_table resized = {.slots = capacity ? calloc(capacity, sizeof *table->slots) : NULL,
                                  .capacity = capacity};

    if (capacity > 0 && !resized.slots)
        return false;
    for (uint32_t i = 0; capacity > 0 && i < table->capacity; i++)
        if (table->slots[i].segment)
            cache_table_add(&resized, table->slots[i]);
    cache->size += capacity * sizeof *table->slots;
    cache->size -= table->capacity * sizeof *table->slots;
    free(table->slots);
    *table = resized;
    return true;
}

/* Later slots move into the gap, so that no probe ends before it has reached them. */
static void cache_remove(struct store_cache *cache, const struct cache_lookup *found)
{
    struct cache_table *table = found->table;
    uint32_t mask = table->capacity - 1, gap = (uint32_t)(found->slot - table->slots);

    for (uint32_t i = (gap + 1) & mask; table->slots[i].segment; i = (i + 1) & mask) {
        if (((i - table->slots[i].hash) & mask) < ((i - gap) & mask))
            continue;
        table->slots[gap] = table->slots[i];
        gap = i;
    }
    table->slots[gap].segment = NULL;
    if (--table->count <= table->capacity / 8)
        (void)cache_table_resize(cache, table, table->count > 0 ? table->capacity / 2 : 0);
}

/* --- the log */

static void cache_pop(struct store_cache *cache)
{
    struct blob *segment = cache->oldest;

    cache->oldest = cache_segment(segment)->newer;
    cache->newest = cache->oldest ? cache->newest : NULL;
    cache->size -= segment->size;
    blob_drop(&segment);
}

static void cache_evict(struct store_cache *cache)
{
    struct cache_slot at = {.segment = cache->oldest, .offset = sizeof(struct cache_segment)};

    while (at.offset < cache_segment(at.segment)->used) {
        const struct cache_entry *entry = cache_entry(&at);
        struct cache_lookup found = cache_find(cache, cache_key(entry));

        at.offset += (uint32_t)cache_entry_size(cache_key(entry), cache_value(entry));
        if (!found.slot || cache_entry(found.slot) != entry)
            continue; /* dropped or replaced */
        cache_remove(cache, &found);
        if (cache->config.evicted)
            cache->config.evicted(cache->config.context, cache_key(entry), cache_value(entry));
    }
    cache_pop(cache);
}

/* Returns whether the newest segment has space for `size` bytes, after adding one if necessary. */
static bool cache_reserve(struct store_cache *cache, size_t size)
{
    struct cache_segment *last = cache->newest ? cache_segment(cache->newest) : NULL;
    size_t usual = cache->limit / SEGMENTS_MIN, least = sizeof *last + size;
    struct blob *segment;

    if (last && last->used + size <= cache->newest->size)
        return true;
    usual = usual < SEGMENT_SIZE_MAX ? usual : SEGMENT_SIZE_MAX;
    segment = blob_new(usual > least ? usual : least);
    if (!segment)
        return false;
    *cache_segment(segment) =
        (struct cache_segment){.number = last ? last->number + 1 : 0, .used = sizeof *last};
    *(last ? &last->newer : &cache->oldest) = segment;
    cache->newest = segment;
    cache->size += segment->size;
    return true;
}

/* Appends an entry, which replaces the one that was `found`. False: there is no memory. */
static bool cache_append(struct store_cache *cache, const struct cache_lookup *found,
                         struct slice key, struct slice value)
{
    struct cache_table *table = found->table;
    struct cache_slot slot = {.hash = found->hash};
    struct cache_entry *entry;

    if (!found->slot && table->count >= table->capacity / 4 * 3 &&
        !cache_table_resize(cache, table, table->capacity ? 2 * table->capacity : TABLE_SLOTS_MIN))
        return false;
    if (!cache_reserve(cache, cache_entry_size(key, value)))
        return false;
    slot.segment = cache->newest;
    slot.offset = (uint32_t)cache_segment(slot.segment)->used;
    cache_segment(slot.segment)->used += cache_entry_size(key, value);
    entry = cache_entry(&slot);
    *entry = (struct cache_entry){(uint16_t)key.size, (uint16_t)value.size};
    memcpy(entry->bytes, key.data, key.size);
    memcpy(entry->bytes + key.size, value.data, value.size);
    if (found->slot)
        *found->slot = slot;
    else
        cache_table_add(table, slot);
    if (cache->size > cache->limit)
        cache_evict(cache);
    return true;
}

static bool cache_is_old(const struct store_cache *cache, struct blob *segment)
{
    uint64_t first = cache_segment(cache->oldest)->number;

    return cache->size > cache->limit - cache->limit / SEGMENTS_MIN * 2 &&
           cache_segment(segment)->number - first <
               (cache_segment(cache->newest)->number - first) / OLD_PART;
}

/* --- the interface */

struct store_cache *store_cache_new(const struct store_cache_config *config)
{
    struct store_cache *cache = calloc(1, sizeof *cache);

    if (cache)
        cache->config = *config;
    return cache;
}

void store_cache_clear(struct store_cache *cache)
{
    while (cache->oldest)
        cache_pop(cache);
    for (unsigned i = 0; i < TABLES; i++)
        (void)cache_table_resize(cache, &cache->tables[i], 0);
}

void store_cache_delete(struct store_cache *cache)
{
    if (cache)
        store_cache_clear(cache);
    free(cache);
}

void store_cache_set_limit(struct store_cache *cache, uint64_t limit)
{
    cache->limit = limit;
    if (cache->size > limit && cache->oldest)
        cache_evict(cache);
}

uint64_t store_cache_size(const struct store_cache *cache)
{
    return cache->size;
}

void store_cache_drop(struct store_cache *cache, struct slice key)
{
    struct cache_lookup found = cache->oldest ? cache_find(cache, key) : (struct cache_lookup){0};

    if (found.slot)
        cache_remove(cache, &found);
}

bool store_cache_put(struct store_cache *cache, struct slice key, struct slice value)
{
    struct cache_lookup found = cache_find(cache, key);
    struct cache_entry *entry = found.slot ? cache_entry(found.slot) : NULL;

    ensure(key.size > 0 && key.size <= STORE_KEY_SIZE_MAX && value.size > 0);
    if (entry && entry->value_size == value.size && found.slot->segment->references == 1) {
        memcpy(entry->bytes + key.size, value.data, value.size); /* it has no reader */
        return true;
    }
    if (value.size <= STORE_CACHE_VALUE_MAX && value.size < cache->limit &&
        cache_append(cache, &found, key, value))
        return true;
    store_cache_drop(cache, key);
    return false;
}

struct blob *store_cache_get(struct store_cache *cache, struct slice key, struct slice *value)
{
    struct cache_lookup found = cache->oldest ? cache_find(cache, key) : (struct cache_lookup){0};
    struct blob *segment;

    if (!found.slot)
        return NULL;
    segment = blob_take(found.slot->segment);
    *value = cache_value(cache_entry(found.slot));
    if (cache_is_old(cache, segment))
        (void)cache_append(cache, &found, key, *value);
    return segment;
}
