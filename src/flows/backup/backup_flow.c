/* backup_flow.c: the loop that runs both flows, and the containers that they use. */
#include <stdio.h>
#include <stdlib.h>

#include "backup_impl.h"

bool backup_run(struct backup_flow *flow, void (*work)(struct backup_flow *flow))
{
    flow->work = work;
    while (flow->work && !flow->handle && flow->outcome == BACKUP_OK)
        flow->work(flow);
    return flow->handle && flow->outcome == BACKUP_OK;
}

static bool backup_step(struct flow *base, const struct result *result)
{
    struct backup_flow *flow = (struct backup_flow *)base;
    backup_handler *handle = flow->handle;

    flow->handle = NULL;
    if (result->status == STATUS_OK ||
        (result->status == STATUS_MISSING && base->op.kind == OP_GET)) {
        handle(flow, result);
    } else {
        flow->outcome = BACKUP_FAILED;
        flow->status = result->status;
    }
    return backup_run(flow, flow->work);
}

void backup_ask(struct backup_flow *flow, const struct op *op, backup_handler *handle)
{
    flow->flow.step = backup_step;
    flow->flow.op = *op;
    flow->handle = handle;
}

void backup_ask_row(struct backup_flow *flow, struct slice ns, struct slice name, uint64_t snapshot,
                    backup_handler *handle)
{
    struct op op = {.kind = OP_SCAN, .ns = ns, .key = name, .at = snapshot};

    op.scan.is_single_row = true;
    op.scan.is_backup = snapshot != 0;
    backup_ask(flow, &op, handle);
}

struct row backup_found_row(const struct result *result)
{
    const struct result_item *item = result->scan.items;

    return result->scan.item_count > 0 ? (struct row){item->ns, item->key, item->object}
                                       : (struct row){0};
}

void backup_fail(struct backup_flow *flow, enum backup_outcome outcome, struct row subject)
{
    flow->outcome = outcome;
    flow->subject = subject;
}

/* --- containers */

void backup_append(struct backup_flow *flow, struct buffer *rows, const struct row *row)
{
    if (!backup_rows_append(rows, row))
        flow->outcome = BACKUP_NO_MEMORY;
}

void backup_copy(struct backup_flow *flow, struct buffer *buffer, struct slice bytes)
{
    if (bytes.size > 0 && !buffer_append(buffer, bytes.data, bytes.size))
        flow->outcome = BACKUP_NO_MEMORY;
}

void *backup_entry(struct backup_flow *flow, struct map *map, struct slice key, size_t size)
{
    void *value = map_get(map, key);

    if (value)
        return value;
    value = calloc(1, size);
    if (value && map_put(map, key, value) == STATUS_OK)
        return value;
    free(value);
    flow->outcome = BACKUP_NO_MEMORY;
    return NULL;
}

void backup_map_clear(struct map *map)
{
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(map, at, NULL, &value));)
        free(value);
    map_close(map);
}

/* --- the chunks of a file */

struct walk_extent {
    uint8_t id[FILE_ID_SIZE];
    uint64_t chunks;
};

struct walk_visit {
    struct backup_flow *flow;
    struct backup_walk *walk;
};

static void walk_add_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    const struct walk_visit *visit = context;
    struct walk_extent extent = {.chunks = chunks};

    memcpy(extent.id, id, FILE_ID_SIZE);
    if (chunks > 0)
        backup_copy(visit->flow, &visit->walk->extents, slice_of(&extent, sizeof extent));
}

void backup_walk_start(struct backup_flow *flow, struct backup_walk *walk,
                       const struct row_info *info)
{
    walk->extents.size = walk->at = 0;
    walk->index = 0;
    if (info->kind == ROW_MANIFEST)
        (void)file_list_extents(info->meta, info->body, walk_add_extent,
                                &(struct walk_visit){flow, walk});
}

struct slice backup_walk_next(struct backup_flow *flow, struct backup_walk *walk)
{
    struct walk_extent extent;

    if (walk->at == walk->extents.size)
        return SLICE_NONE;
    memcpy(&extent, walk->extents.data + walk->at, sizeof extent);
    (void)snprintf((char *)flow->key, sizeof flow->key, FILE_RESERVED "%032x/%08x", 0u,
                   (unsigned)walk->index);
    file_key_rename(flow->key, extent.id);
    if (++walk->index == extent.chunks) {
        walk->at += sizeof extent;
        walk->index = 0;
    }
    return slice_of(flow->key, FILE_CHUNK_KEY_SIZE);
}
