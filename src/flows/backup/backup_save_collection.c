/* backup_save_collection.c: makes the large collections of a backup complete. The rows of a backup
 * are read one after the other, and meanwhile writers replace chunks. So a root is held back until
 * the scan has passed its chunks. If one of them was missed, the root is read again, and the chunks
 * that are new, until all are in the archive. Then the root follows them:
 *
 *   cluster   root(a b c)  a  -  c   |  root(a d c)  d
 *   archive                a     c                   d  root(a d c)
 *
 * With a snapshot, the root is never read again. The scan then returns the chunks that were deleted
 * since, and also newer ones, which are left out. */
#include "backup_impl.h"
#include "redis.h"

#define ROOT_VERSIONS_MAX 200u /* each has to read no more than was written during the last */

struct held_chunk {
    bool is_listed, is_saved;
};

static struct row collection_root(const struct backup_save *save)
{
    return backup_row_at(&save->collection.root, 0);
}

static struct held_chunk *collection_chunk(struct backup_save *save, const uint8_t *name)
{
    return backup_entry(&save->base, &save->collection.chunks, slice_of(name, CHUNK_NAME_SIZE),
                        sizeof(struct held_chunk));
}

static void collection_list_chunk(void *context, const uint8_t *name)
{
    struct backup_save *save = context;
    struct held_chunk *chunk = collection_chunk(save, name);

    if (chunk)
        chunk->is_listed = true;
    backup_copy(&save->base, &save->collection.names, slice_of(name, CHUNK_NAME_SIZE));
}

/* Holds back a root, in place of any earlier version of it. */
static void collection_hold(struct backup_save *save, const struct row *root)
{
    save->collection.root.size = save->collection.names.size = save->collection.name_at = 0;
    save->collection.is_short = false;
    backup_append(&save->base, &save->collection.root, root);
    redis_list_chunks(backup_collection_root(root->object), collection_list_chunk, save);
}

/* Saves a chunk that has not been deleted, unless it is not part of the snapshot. */
static void collection_put_chunk(struct backup_save *save, const struct row *row)
{
    struct held_chunk *chunk = save->collection.root.size > 0
                                   ? collection_chunk(save, chunk_name_of_row(row->name))
                                   : NULL;

    if (save->snapshot && !(chunk && chunk->is_listed))
        return;
    backup_save_put(save, row);
    if (chunk)
        chunk->is_saved = true;
}

/* Returns whether a row belongs to the key of the root that is held. */
static bool collection_owns(const struct backup_save *save, const struct row *row)
{
    struct row root = collection_root(save);

    return slice_equal(row->ns, root.ns) && row->name.size > root.name.size &&
           slice_has_prefix(row->name, root.name) && row->name.data[root.name.size] == 0;
}

bool backup_collection_add(struct backup_save *save, const struct row *row,
                           const struct row_info *info)
{
    bool is_holding = save->collection.root.size > 0;

    if (is_holding && !collection_owns(save, row)) {
        save->collection.is_completing = true;
        return false;
    }
    if (!is_holding && info->root.size > 0)
        collection_hold(save, row);
    else if (!chunk_name_of_row(row->name))
        backup_save_put(save, row);
    else if (info->has_values)
        collection_put_chunk(save, row);
    return true;
}

/* --- completing the root that is held */

static void collection_release(struct backup_save *save)
{
    save->collection.root.size = 0;
    save->collection.versions = 0;
    save->collection.is_completing = false;
    backup_map_clear(&save->collection.chunks);
}

static void collection_take_chunk(struct backup_flow *flow, const struct result *result)
{
    struct backup_save *save = (struct backup_save *)flow;
    struct row row = backup_found_row(result);

    if (backup_row_info(&row, flow->now_ms).has_values && chunk_name_of_row(row.name))
        collection_put_chunk(save, &row);
    else
        save->collection.is_short = true;
}

static void collection_take_root(struct backup_flow *flow, const struct result *result)
{
    struct backup_save *save = (struct backup_save *)flow;
    struct row row = backup_found_row(result);

    if (row.object.size == 0)
        collection_release(save);
    else if (slice_equal(row.object, collection_root(save).object))
        backup_fail(flow, BACKUP_LACKS_CHUNKS, collection_root(save));
    else
        collection_hold(save, &row);
}

/* Reads the next chunk that the root lists, unless it is in the archive. */
static void collection_check_chunk(struct backup_save *save, const struct row *root)
{
    const uint8_t *name = save->collection.names.data + save->collection.name_at;
    const struct held_chunk *chunk = collection_chunk(save, name);

    save->collection.name_at += CHUNK_NAME_SIZE;
    if (chunk && !chunk->is_saved)
        backup_ask_row(&save->base, root->ns, chunk_row(root->name, name, save->base.key),
                       save->snapshot, collection_take_chunk);
}

void backup_collection_complete(struct backup_save *save)
{
    struct row root = collection_root(save);

    if (save->collection.name_at < save->collection.names.size) {
        collection_check_chunk(save, &root);
    } else if (!save->collection.is_short) {
        backup_save_put(save, &root);
        collection_release(save);
    } else if (save->snapshot) {
        backup_fail(&save->base, BACKUP_LACKS_CHUNKS, root);
    } else if (++save->collection.versions == ROOT_VERSIONS_MAX) {
        backup_fail(&save->base, BACKUP_TOO_BUSY, root);
    } else {
        backup_ask_row(&save->base, root.ns, root.name, 0, collection_take_root);
    }
}
