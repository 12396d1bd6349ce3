/* store_pending.c: rows between "queued" and "committed". Two writes of one key in one turn would
 * lose each other if the second merged with what the disk holds; so merges look here first.
 * Clients never do: what is queued can still be lost.
 *
 * A chained hash table over a pool of entries. It has few buckets: mostly some dozens of rows are
 * on their way, and a small table stays in the cache. */
#include "store.h"

#include <stdlib.h>

#include "bytes.h"
#include "ensure.h"
#include "pool.h"

#define PENDING_CHAIN 16u /* entries in a bucket when all are taken */

struct store_pending_entry {
    struct store_pending_entry *next; /* in the bucket */
    struct blob *row_key, *record;    /* owned references */
    uint64_t hash;                    /* of the key */
    uint64_t write;                   /* the ticket that carries `record` */
};

struct store_pending {
    struct store_pending_entry **buckets; /* owned, mask + 1 of them */
    uint32_t mask;                        /* a power of two, minus one */
    struct pool entries;
};

static uint32_t store_pending_mask(uint32_t capacity)
{
    uint32_t size = 16;

    while (size < capacity / PENDING_CHAIN)
        size *= 2;
    return size - 1;
}

struct store_pending *store_pending_new(uint32_t capacity)
{
    struct store_pending *pending = calloc(1, sizeof *pending);

    if (!pending)
        return NULL;
    pending->mask = store_pending_mask(capacity);
    pending->buckets = calloc((size_t)pending->mask + 1, sizeof(struct store_pending_entry *));
    if (pending->buckets &&
        pool_init(&pending->entries, sizeof(struct store_pending_entry), capacity) == STATUS_OK)
        return pending;
    free(pending->buckets);
    free(pending);
    return NULL;
}

/* Takes the entry a link points at out of its bucket. */
static void store_pending_drop(struct store_pending *pending, struct store_pending_entry **link)
{
    struct store_pending_entry *entry = *link;

    *link = entry->next;
    blob_drop(&entry->row_key);
    blob_drop(&entry->record);
    pool_give(&pending->entries, entry);
}

void store_pending_delete(struct store_pending *pending)
{
    if (!pending)
        return;
    for (uint32_t i = 0; i <= pending->mask; i++)
        while (pending->buckets[i])
            store_pending_drop(pending, &pending->buckets[i]);
    pool_close(&pending->entries);
    free(pending->buckets);
    free(pending);
}

/* Returns the link that points at the entry of `row_key`, or the NULL link at the bucket's end. */
static struct store_pending_entry **store_pending_find(const struct store_pending *pending,
                                                       struct slice row_key, uint64_t hash)
{
    struct store_pending_entry **link = &pending->buckets[(uint32_t)hash & pending->mask];

    while (*link && ((*link)->hash != hash || !slice_equal(blob_slice((*link)->row_key), row_key)))
        link = &(*link)->next;
    return link;
}

enum status store_pending_put(struct store_pending *pending, struct blob *row_key,
                              struct blob *record, uint64_t write)
{
    uint64_t hash = store_key_hash(blob_slice(row_key));
    struct store_pending_entry **link = store_pending_find(pending, blob_slice(row_key), hash);
    struct store_pending_entry *entry = *link;

    ensure(record != NULL);
    if (!entry) {
        entry = pool_take(&pending->entries);
        if (!entry)
            return STATUS_FULL;
        entry->row_key = blob_take(row_key);
        entry->hash = hash;
        *link = entry;
    }
    blob_take(record); /* first: it may be the one already here */
    blob_drop(&entry->record);
    entry->record = record;
    entry->write = write;
    return STATUS_OK;
}

struct blob *store_pending_get(const struct store_pending *pending, struct slice row_key)
{
    struct store_pending_entry *entry;

    if (store_pending_count(pending) == 0)
        return NULL;
    entry = *store_pending_find(pending, row_key, store_key_hash(row_key));
    return !entry ? NULL : entry->record;
}

uint64_t store_pending_write(const struct store_pending *pending, struct slice row_key)
{
    const struct store_pending_entry *entry =
        *store_pending_find(pending, row_key, store_key_hash(row_key));

    return entry ? entry->write : 0;
}

void store_pending_end(struct store_pending *pending, struct slice row_key, uint64_t write)
{
    struct store_pending_entry **link;

    if (store_pending_count(pending) == 0)
        return;
    link = store_pending_find(pending, row_key, store_key_hash(row_key));
    if (*link && (*link)->write == write)
        store_pending_drop(pending, link);
}

uint32_t store_pending_count(const struct store_pending *pending)
{
    return pool_used(&pending->entries);
}
