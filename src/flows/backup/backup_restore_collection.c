/* backup_restore_collection.c: decides whether a restore sends a large collection, and gives its
 * chunks new names. Their old names may still be queued for deletion in the cluster, which would
 * remove them from under the restored collection. */
#include "backup_impl.h"
#include "redis.h"

struct restore_collection {
    uint64_t revision; /* in the archive */
    enum restore_plan plan;
};

static struct restore_collection *collections_find(const struct backup_restore *restore,
                                                   struct slice ns, struct slice name)
{
    uint8_t buffer[FULL_NAME_MAX];

    return map_get(&restore->collections, backup_full_name(ns, backup_row_key(name), buffer));
}

void backup_collections_survey(struct backup_restore *restore, const struct row *root,
                               uint64_t revision)
{
    uint8_t buffer[FULL_NAME_MAX];
    struct slice name = backup_full_name(root->ns, backup_row_key(root->name), buffer);
    struct restore_collection *collection =
        backup_entry(&restore->base, &restore->collections, name, sizeof *collection);

    if (collection)
        *collection =
            (struct restore_collection){revision, restore->is_replacing ? PLAN_SEND : PLAN_NONE};
}

/* If the owners would leave the existing collection alone, the chunks would only take up space. */
static void collections_compare(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;
    struct row asked = {.ns = flow->flow.op.ns, .name = flow->flow.op.key};
    struct restore_collection *collection = collections_find(restore, asked.ns, asked.name);
    struct row present = backup_found_row(result);
    uint64_t origin = backup_row_info(&present, flow->now_ms).origin;

    collection->plan =
        backup_restore_overwrites(restore, origin, collection->revision) ? PLAN_SEND : PLAN_SKIP;
    if (collection->plan == PLAN_SKIP && origin != collection->revision)
        backup_restore_keep(restore, &asked);
}

enum restore_plan backup_collections_plan(struct backup_restore *restore, const struct row *row)
{
    const struct restore_collection *collection = collections_find(restore, row->ns, row->name);

    if (!collection)
        return PLAN_SKIP; /* an orphaned chunk */
    if (collection->plan == PLAN_NONE)
        backup_ask_row(&restore->base, row->ns, backup_row_key(row->name), 0, collections_compare);
    return collection->plan;
}

/* A chunk's name is an actor and a timestamp; this changes the actor. `name` is in the request. */
static void collections_rename_chunk(void *context, const uint8_t *name)
{
    struct backup_restore *restore = context;
    uint8_t *actor = restore->request.data + (name - restore->request.data);

    bytes_store_u64(actor, bytes_load_u64(actor) ^ restore->number);
}

void backup_collections_rename(struct backup_restore *restore, size_t start)
{
    struct row row = backup_row_at(&restore->request, start);

    if (chunk_name_of_row(row.name))
        collections_rename_chunk(restore, chunk_name_of_row(row.name));
    else
        redis_list_chunks(backup_collection_root(row.object), collections_rename_chunk, restore);
}
