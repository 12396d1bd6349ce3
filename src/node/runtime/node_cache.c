/* node_cache.c: the row cache, in front of the storage engine
 * (docs/internals/storage.md#row-cache). It holds only committed rows, so clients may see them.
 * Retained versions are written often and read rarely, and are not cached.
 *
 * Large values are kept in a list of their own, in the order of their use. They get there only
 * when they are read, and are shared with the replies instead of being copied. The tail of a log
 * is kept there too, because its copies would soon evict all other rows.
 *
 * Of a row that is evicted or too large, a second cache keeps the metadata. That is enough to
 * overwrite the row, or to confirm that another replica has the same copy. Its entries are:
 *
 *   size of the object u32 | the object without its bodies (crdt_object_strip)
 */
#include <stdlib.h>

#include "node_core_impl.h"

#define METADATA_SIZE_MAX 1024u /* bytes of an entry */
#define METADATA_PART 2u        /* metadata may take this part of the limit, */
#define LARGE_PART 3u           /* large values this part, and other rows the rest */

struct cache_large {
    struct list in_used;
    struct blob *row_key, *record;
};

static void cache_drop_large(struct node_io *io, struct slice row_key)
{
    struct cache_large *large =
        io->cache.large.count ? map_remove(&io->cache.large, row_key) : NULL;

    if (!large)
        return;
    io->cache.large_size -= large->record->size;
    list_remove(&large->in_used);
    blob_drop(&large->row_key);
    blob_drop(&large->record);
    free(large);
}

/* Evicts the least recently used large values, but keeps `count` of them in any case. */
static void cache_trim_large(struct node_io *io, uint64_t limit, uint32_t count)
{
    while (io->cache.large_size > limit && io->cache.large.count > count)
        cache_drop_large(
            io, blob_slice(list_entry(io->cache.used.next, struct cache_large, in_used)->row_key));
}

static void cache_keep_large(struct node_io *io, struct slice row_key, struct blob *record)
{
    struct cache_large *large = calloc(1, sizeof(*large));

    cache_drop_large(io, row_key);
    if (!large || map_put(&io->cache.large, row_key, large) != STATUS_OK) {
        free(large);
        return;
    }
    large->row_key = blob_keep(row_key);
    large->record = blob_take(record);
    io->cache.large_size += large->record->size;
    list_push_back(&io->cache.used, &large->in_used);
}

struct blob *node_cache_get(struct node *node, struct slice row_key, struct slice *record)
{
    struct node_io *io = node->state.io;
    struct blob *held = store_cache_get(io->cache.rows, row_key, record);
    struct cache_large *large =
        !held && io->cache.large.count > 0 ? map_get(&io->cache.large, row_key) : NULL;

    if (!large)
        return held;
    list_remove(&large->in_used);
    list_push_back(&io->cache.used, &large->in_used);
    *record = blob_slice(large->record);
    return blob_take(large->record);
}

static void cache_keep_metadata(void *context, struct slice row_key, struct slice record)
{
    struct node *node = context;
    SCRATCH struct crdt_object object;
    SCRATCH_WRITER(out, METADATA_SIZE_MAX);
    struct slice bytes =
        slice_of(record.data + STORE_RECORD_HEADER, record.size - STORE_RECORD_HEADER);

    if (crdt_object_decode(bytes, &object) != STATUS_OK)
        return;
    crdt_object_strip(&object);
    write_u32(&out, (uint32_t)bytes.size);
    if (crdt_object_encode(&object, &out) == STATUS_OK)
        (void)store_cache_put(node->state.io->cache.metadata, row_key, writer_done(&out));
}

bool node_cache_open(struct node *node, uint64_t seed)
{
    list_init(&node->state.io->cache.used);
    map_init(&node->state.io->cache.large, UINT32_MAX, node->state.io->map_seed);
    node->state.io->cache.metadata = store_cache_new(&(struct store_cache_config){.seed = seed});
    node->state.io->cache.rows = store_cache_new(&(struct store_cache_config){
        .seed = seed, .evicted = cache_keep_metadata, .context = node});
    if (!node->state.io->cache.metadata || !node->state.io->cache.rows)
        return false;
    node_set_cache_limit(node, node->config.cache_limit);
    return true;
}

void node_cache_close(struct node *node)
{
    cache_trim_large(node->state.io, 0, 0);
    map_close(&node->state.io->cache.large);
    store_cache_delete(node->state.io->cache.rows);
    store_cache_delete(node->state.io->cache.metadata);
}

void node_set_cache_limit(struct node *node, uint64_t limit)
{
    struct node_io *io = node->state.io;
    uint64_t metadata = store_cache_size(io->cache.metadata), share = limit / METADATA_PART;

    io->cache.limit = limit;
    store_cache_set_limit(io->cache.metadata, share);
    cache_trim_large(io, limit / LARGE_PART, limit > 0);
    store_cache_set_limit(io->cache.rows,
                          limit - instant_min(metadata, share) -
                              instant_min(io->cache.large_size, limit / LARGE_PART));
}

uint64_t node_cache_size(const struct node *node)
{
    return store_cache_size(node->state.io->cache.rows) + node->state.io->cache.large_size +
           store_cache_size(node->state.io->cache.metadata);
}

void node_cache_clear(struct node *node)
{
    cache_trim_large(node->state.io, 0, 0);
    store_cache_clear(node->state.io->cache.rows);
    store_cache_clear(node->state.io->cache.metadata);
}

void node_cache_drop(struct node *node, struct slice row_key)
{
    cache_drop_large(node->state.io, row_key);
    store_cache_drop(node->state.io->cache.rows, row_key);
    store_cache_drop(node->state.io->cache.metadata, row_key);
}

static void cache_keep(struct node *node, struct slice row_key, struct slice record)
{
    if (!store_cache_put(node->state.io->cache.rows, row_key, record))
        cache_keep_metadata(node, row_key, record);
    node_set_cache_limit(node, node->state.io->cache.limit); /* the metadata may have grown */
}

static bool cache_is_tail(const struct node *node, struct slice row_key)
{
    struct slice ns, name;

    return node->classes != 0 && node_row_split(row_key, &ns, &name) &&
           slice_equal(ns, slice_text(LOG_NAMESPACE)) && !store_name_is_element(name);
}

void node_cache_stored(struct node *node, struct slice row_key, struct blob *record)
{
    struct node_io *io = node->state.io;

    if (store_key_is_version(row_key))
        return;
    if (blob_slice(record).size == 0 || io->cache.limit == 0) {
        node_cache_drop(node, row_key);
    } else if (cache_is_tail(node, row_key)) {
        node_cache_drop(node, row_key);
        cache_keep_large(io, row_key, record);
        node_set_cache_limit(node, io->cache.limit);
    } else {
        cache_drop_large(io, row_key);
        store_cache_drop(io->cache.metadata, row_key);
        cache_keep(node, row_key, blob_slice(record));
    }
}

static void cache_keep_head(struct node *node, const struct store_row *row, struct slice head)
{
    SCRATCH_WRITER(out, METADATA_SIZE_MAX);

    write_u32(&out, row->full_size - STORE_RECORD_HEADER);
    write_slice(&out, head);
    if (!out.is_full)
        (void)store_cache_put(node->state.io->cache.metadata, row->key, writer_done(&out));
}

enum status node_cache_loaded(struct node *node, const struct store_row *row, struct slice *object)
{
    enum status status = store_record_open(STORE_OBJ, row->key, row->value, object);

    /* The engine may already show a queued write whose outcome is not known yet. */
    if (status != STATUS_OK || node->state.io->cache.limit == 0 || node->is_read_only ||
        store_key_is_version(row->key) || store_pending_get(node->pending, row->key))
        return status;
    if (row->full_size) {
        cache_keep_head(node, row, *object);
        return status;
    }
    if (row->blob && row->value.size >= STORE_BODY_MIN && store_key_listed(row->key).size > 0)
        cache_keep_large(node->state.io, row->key, row->blob);
    cache_keep(node, row->key, row->value);
    return status;
}

/* Reads what a task has found, a head as the object it would be without its bytes. */
enum status node_head_decode(const struct node_task *task, struct slice row,
                             struct crdt_object *object)
{
    enum status status;

    if (!task->old.headed)
        return crdt_object_decode(row, object);
    status = crdt_object_decode_head(row, object);
    object->is_head = false;
    return status;
}

/* Tells whether the task comes to the same end with the head in node->object_c as with all of it:
 * no value of the row stays, or the asker has the same. */
static bool head_is_enough(struct node *node, const struct node_task *task)
{
    const struct crdt_object *ours = &node->object_c;
    struct crdt_object *theirs = &node->object_b;
    struct hash16 digest;

    if (node_retain_applies(node, task))
        return false;
    if (task->kind == TASK_CLIENT || task->kind == TASK_OP)
        return task->op.kind == OP_PUT && task->op.kv.context.size == 0 && !task->object &&
               node_task_merges(task) && !crdt_object_has_removal(ours);
    if (task->kind == TASK_PUT)
        return crdt_object_decode(task->op.kv.body, theirs) == STATUS_OK &&
               crdt_object_succeeds(theirs, ours);
    digest = crdt_object_digest(ours);
    return task->kind == TASK_GET && memcmp(&digest, &task->replica.digest, sizeof(digest)) == 0;
}

enum status node_head_row(struct node *node, struct node_task *task, struct slice row_key,
                          struct slice *object)
{
    struct slice metadata;
    struct blob *held = store_cache_get(node->state.io->cache.metadata, row_key, &metadata);

    if (held && !store_pending_get(node->pending, row_key)) {
        struct reader in = reader_over(metadata);

        task->old.headed = read_u32(&in);
        *object = read_slice(&in, reader_left(&in));
        if (node_head_decode(task, *object, &node->object_c) == STATUS_OK &&
            head_is_enough(node, task)) {
            effects_hold_blob(node->fx, held);
            return STATUS_OK;
        }
    }
    blob_drop(&held);
    task->old.headed = 0;
    return node_row_get(node, row_key, node_task_merges(task), object);
}

uint64_t node_cache_limit(const struct node *node)
{
    return node->state.io->cache.limit;
}
