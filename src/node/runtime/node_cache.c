/* node_cache.c: the row cache, in front of the storage engine
 * (docs/internals/storage.md#row-cache). It holds only committed rows, so clients may see them.
 * Retained versions are written often and read rarely, and are not cached.
 *
 * Of a row that is evicted or too large, a second cache keeps the metadata. That is enough to
 * overwrite the row, or to confirm that another replica has the same copy. Its entries are:
 *
 *   size of the object u32 | the object without its bodies (crdt_object_strip)
 */
#include "node_core_impl.h"

#define METADATA_SIZE_MAX 1024u /* bytes of an entry */
#define METADATA_PART 2u        /* metadata may take this part of the limit, and rows the rest */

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
    node->state.io->cache.metadata = store_cache_new(&(struct store_cache_config){.seed = seed});
    node->state.io->cache.rows = store_cache_new(&(struct store_cache_config){
        .seed = seed, .evicted = cache_keep_metadata, .context = node});
    if (!node->state.io->cache.metadata || !node->state.io->cache.rows)
        return false;
    node_set_cache_limit(node, node->config.cache_limit);
    return true;
}

void node_set_cache_limit(struct node *node, uint64_t limit)
{
    struct node_io *io = node->state.io;
    uint64_t metadata = store_cache_size(io->cache.metadata), share = limit / METADATA_PART;

    io->cache.limit = limit;
    store_cache_set_limit(io->cache.metadata, share);
    store_cache_set_limit(io->cache.rows, limit - (metadata < share ? metadata : share));
}

uint64_t node_cache_size(const struct node *node)
{
    return store_cache_size(node->state.io->cache.rows) +
           store_cache_size(node->state.io->cache.metadata);
}

void node_cache_clear(struct node *node)
{
    store_cache_clear(node->state.io->cache.rows);
    store_cache_clear(node->state.io->cache.metadata);
}

void node_cache_drop(struct node *node, struct slice row_key)
{
    store_cache_drop(node->state.io->cache.rows, row_key);
    store_cache_drop(node->state.io->cache.metadata, row_key);
}

static void cache_keep(struct node *node, struct slice row_key, struct slice record)
{
    if (!store_cache_put(node->state.io->cache.rows, row_key, record))
        cache_keep_metadata(node, row_key, record);
    node_set_cache_limit(node, node->state.io->cache.limit); /* the metadata may have grown */
}

void node_cache_stored(struct node *node, struct slice row_key, struct slice record)
{
    if (store_key_is_version(row_key))
        return;
    store_cache_drop(node->state.io->cache.metadata, row_key);
    if (record.size > 0 && node->state.io->cache.limit > 0)
        cache_keep(node, row_key, record);
    else
        store_cache_drop(node->state.io->cache.rows, row_key);
}

enum status node_cache_loaded(struct node *node, struct slice row_key, struct slice record,
                              struct slice *object)
{
    enum status status = store_record_open(STORE_OBJ, row_key, record, object);

    /* The engine may already show a queued write whose outcome is not known yet. */
    if (status == STATUS_OK && node->state.io->cache.limit > 0 && !node->is_read_only &&
        !store_key_is_version(row_key) && !store_pending_get(node->pending, row_key))
        cache_keep(node, row_key, record);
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
