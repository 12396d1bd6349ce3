/* file_purge.c: removes a file with its history. The chunks go first, because only the manifests
 * list them. A pass over the versions is repeated if the file has been written meanwhile. */
#include "files_impl.h"

#define PASSES_MAX 10u

static bool purge_next(struct file_purge *purge);
static flow_step purge_listed;

void file_purge_close(struct file_purge *purge)
{
    buffer_close(&purge->versions);
    buffer_close(&purge->extents);
    file_flow_close(&purge->base);
}

static bool purge_done(struct flow *flow, const struct result *result)
{
    struct file_purge *purge = (struct file_purge *)flow;

    purge->is_unchanged &= result->is_unchanged;
    return result->status != STATUS_OK && file_fail(&purge->base, result);
}

static bool purge_chunk_done(struct flow *flow, const struct result *result)
{
    struct file_purge *purge = (struct file_purge *)flow;

    if (result->status != STATUS_OK)
        return file_fail(&purge->base, result);
    (void)extents_drop_last(&purge->extents);
    return purge_next(purge);
}

static bool purge_manifest_read(struct flow *flow, const struct result *result)
{
    struct file_purge *purge = (struct file_purge *)flow;
    struct manifest content;
    struct file_info info;
    enum file_outcome found = file_decode(result, &info, &content);

    if (found == FILE_FAILED)
        return file_fail(&purge->base, result);
    file_keep(&purge->extents, found == FILE_OK ? content.extents : SLICE_NONE);
    return purge_next(purge);
}

static bool purge_list(struct file_purge *purge, struct dot from)
{
    file_op(&purge->base, purge_listed, OP_VERSIONS, purge->base.bucket, purge->base.path);
    purge->base.flow.op.versions = (struct op_versions){from, LIST_LIMIT_DEFAULT};
    return true;
}

static bool purge_next(struct file_purge *purge)
{
    struct file_flow *base = &purge->base;
    struct file_past past = {0};

    if (purge->extents.size > 0)
        return file_op(base, purge_chunk_done, OP_PURGE, base->bucket,
                       extents_last_key(base->key, &purge->extents));
    if (purge->versions.size == 0)
        return ++base->attempts < PASSES_MAX ? purge_list(purge, (struct dot){0})
                                             : file_fail_with(base, STATUS_OVERLOAD);
    purge->versions.size -= sizeof past.version;
    memcpy(&past.version, purge->versions.data + purge->versions.size, sizeof past.version);
    return file_get(base, purge_manifest_read, &past);
}

/* Collects the manifests that are newer than those of the previous pass. */
static bool purge_listed(struct flow *flow, const struct result *result)
{
    struct file_purge *purge = (struct file_purge *)flow;
    struct file_flow *base = &purge->base;

    if (result->status != STATUS_OK)
        return file_fail(base, result);
    array_each (const struct result_version, version, result->versions.items,
                result->versions.count) {
        struct file_info info;

        (void)file_info_decode(&version->value, &info);
        if (info.is_chunked && version->id.actor > purge->newest &&
            !buffer_append(&purge->versions, &version->id, sizeof version->id))
            ensure_unreachable();
    }
    if (result->versions.next.actor > purge->newest)
        return purge_list(purge, result->versions.next);
    if (purge->versions.size == 0)
        return file_op(base, purge_done, OP_PURGE, base->bucket, base->path);
    memcpy(&purge->newest, purge->versions.data + offsetof(struct dot, actor),
           sizeof purge->newest);
    return purge_next(purge);
}

void file_purge_start(struct file_purge *purge)
{
    file_flow_begin(&purge->base);
    purge->versions.max = purge->extents.max = SIZE_MAX;
    purge->is_unchanged = true;
    purge_list(purge, (struct dot){0});
}
