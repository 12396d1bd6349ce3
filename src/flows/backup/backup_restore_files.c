/* backup_restore_files.c: decides which rows of large files a restore sends, and when. A chunk is
 * sent only with the manifest that lists it, and a manifest only if the archive has all its chunks.
 * Manifests are sent last, so a file never appears without its chunks. Their extents always get new
 * ids, because the collector may be deleting the old ones. If the cluster has the same file, only
 * the chunks are sent, under the ids that they have there. */
#include "backup_impl.h"

struct restore_extent {
    struct restore_file *file; /* NULL: no selected manifest lists it */
    int64_t chunks;            /* in the archive */
};

/* Returns the selected file of a manifest or a chunk, or NULL. */
static struct restore_file *files_find(const struct backup_restore *restore, const struct row *row,
                                       const struct row_info *info)
{
    uint8_t buffer[FULL_NAME_MAX];
    const struct restore_extent *extent;

    if (info->kind == ROW_MANIFEST)
        return map_get(&restore->files.by_path, backup_full_name(row->ns, row->name, buffer));
    if (info->kind != ROW_CHUNK)
        return NULL;
    extent = map_get(&restore->files.extents,
                     backup_full_name(row->ns, slice_of(info->id, FILE_ID_SIZE), buffer));
    return extent ? extent->file : NULL;
}

static struct row files_manifest(const struct backup_restore *restore,
                                 const struct restore_file *file)
{
    return backup_row_at(&restore->files.manifests, file->offset);
}

/* --- the survey. Chunks may come before or after their manifest. */

static struct restore_extent *survey_extent(struct backup_restore *restore, struct slice ns,
                                            const uint8_t *id)
{
    uint8_t buffer[FULL_NAME_MAX];

    return backup_entry(&restore->base, &restore->files.extents,
                        backup_full_name(ns, slice_of(id, FILE_ID_SIZE), buffer),
                        sizeof(struct restore_extent));
}

static void survey_chunk(struct backup_restore *restore, struct slice ns, const uint8_t *id)
{
    struct restore_extent *extent = survey_extent(restore, ns, id);

    if (!extent)
        return;
    extent->chunks++;
    if (extent->file)
        extent->file->missing--;
}

static void survey_listed_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct backup_restore *restore = context;
    struct restore_file *file = restore->files.current;
    struct restore_extent *extent = survey_extent(restore, files_manifest(restore, file).ns, id);

    if (!extent)
        return;
    extent->file = file;
    file->missing += (int64_t)chunks - extent->chunks;
}

static void survey_manifest(struct backup_restore *restore, const struct row *row,
                            const struct row_info *info)
{
    uint8_t buffer[FULL_NAME_MAX];
    struct restore_file *file =
        backup_entry(&restore->base, &restore->files.by_path,
                     backup_full_name(row->ns, row->name, buffer), sizeof *file);

    if (!file)
        return;
    file->offset = restore->files.manifests.size;
    backup_append(&restore->base, &restore->files.manifests, row);
    restore->files.current = file;
    (void)file_list_extents(info->meta, info->body, survey_listed_extent, restore);
}

void backup_files_survey(struct backup_restore *restore, const struct row *row,
                         const struct row_info *info, bool is_selected)
{
    if (info->kind == ROW_CHUNK)
        survey_chunk(restore, row->ns, info->id);
    else if (info->kind == ROW_MANIFEST && is_selected)
        survey_manifest(restore, row, info);
}

unsigned backup_restore_incomplete(const struct backup_restore *restore)
{
    unsigned count = 0;
    void *value;

    for (const struct map_entry *at = NULL;
         (at = map_next(&restore->files.by_path, at, NULL, &value));) {
        const struct restore_file *file = value;
        struct row manifest = files_manifest(restore, file);

        if (file->missing > 0 && restore->base.on_incomplete)
            restore->base.on_incomplete(restore->base.flow.context, &manifest);
        count += file->missing > 0;
    }
    return count;
}

/* --- new ids. An id is changed by XOR with the mask of its file. */

struct renaming {
    uint8_t *packed;
    uint64_t mask;
};

static void rename_id(uint8_t id[FILE_ID_SIZE], uint64_t mask)
{
    bytes_store_u64(id + 8, bytes_load_u64(id + 8) ^ mask);
}

static void rename_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    const struct renaming *renaming = context;

    (void)chunks;
    rename_id(renaming->packed + (id - renaming->packed), renaming->mask);
}

void backup_files_rename(struct backup_restore *restore, struct buffer *rows, size_t start)
{
    struct row row = backup_row_at(rows, start);
    struct row_info info = backup_row_info(&row, 0);
    const struct restore_file *file = files_find(restore, &row, &info);

    if (file && info.kind == ROW_CHUNK) {
        rename_id(info.id, file->mask);
        file_key_rename(rows->data + (row.name.data - rows->data), info.id);
    } else if (file) {
        (void)file_list_extents(info.meta, info.body, rename_extent,
                                &(struct renaming){rows->data, file->mask});
    }
}

struct row backup_files_renamed(struct backup_restore *restore, const struct restore_file *file)
{
    struct row manifest = files_manifest(restore, file);

    restore->files.renamed.size = 0;
    backup_append(&restore->base, &restore->files.renamed, &manifest);
    backup_files_rename(restore, &restore->files.renamed, 0);
    return backup_row_at(&restore->files.renamed, 0);
}

/* --- the plan */

/* Compares metadata without the version ids and the time, which an earlier restore may have
 * changed. */
static bool meta_is_same(struct slice a, struct slice b)
{
    uint8_t buffers[2][META_SIZE_MAX];
    struct writer first = writer_over(buffers[0], META_SIZE_MAX);
    struct writer second = writer_over(buffers[1], META_SIZE_MAX);

    file_meta_drop_version(a, 1, &first);
    file_meta_drop_version(b, 1, &second);
    return slice_equal(writer_done(&first), writer_done(&second));
}

/* Returns whether `present` is this file under any mask, which then becomes the file's mask. */
static bool plan_is_same(struct backup_restore *restore, struct restore_file *file,
                         const struct row_info *saved, const struct row_info *present)
{
    struct row renamed;

    if (present->kind != ROW_MANIFEST || !meta_is_same(present->meta, saved->meta))
        return false;
    file->mask =
        bytes_load_u64(present->extents.data + 8) ^ bytes_load_u64(saved->extents.data + 8);
    renamed = backup_files_renamed(restore, file);
    return slice_equal(backup_row_info(&renamed, 0).body, present->body);
}

/* Compares a file of the archive with the cluster's, as the replicas would, and sets its plan and
 * its mask. If chunks are to be sent, an upload record precedes them. */
static void plan_compare(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;
    struct restore_file *file = restore->files.current;
    struct row manifest = files_manifest(restore, file), row = backup_found_row(result);
    struct row_info saved = backup_row_info(&manifest, 0);
    struct row_info present = backup_row_info(&row, flow->now_ms);

    if (plan_is_same(restore, file, &saved, &present)) {
        file->plan = PLAN_REPAIR;
    } else if (backup_restore_overwrites(restore, present.origin, saved.revision)) {
        file->plan = PLAN_SEND;
        file->mask = restore->number;
    } else {
        file->plan = present.origin != saved.revision ? PLAN_KEEP : PLAN_SKIP;
        return;
    }
    manifest = backup_files_renamed(restore, file);
    if (flow->outcome == BACKUP_OK)
        backup_records_upload(restore, &manifest);
}

/* Returns the plan for a whole file. The first call reads the cluster's row to make it. */
static enum restore_plan plan_of(struct backup_restore *restore, struct restore_file *file)
{
    struct row manifest = files_manifest(restore, file);

    if (file->missing > 0)
        return PLAN_SKIP;
    if (file->plan == PLAN_NONE) {
        restore->files.current = file;
        backup_ask_row(&restore->base, manifest.ns, manifest.name, 0, plan_compare);
    }
    return file->plan;
}

enum restore_plan backup_files_plan(struct backup_restore *restore, const struct row *row,
                                    const struct row_info *info)
{
    struct restore_file *file = files_find(restore, row, info);
    enum restore_plan plan;

    if (!file)
        return info->kind == ROW_CHUNK || info->kind == ROW_UNUSED ? PLAN_SKIP : PLAN_PLAIN;
    plan = plan_of(restore, file);
    if (plan == PLAN_NONE)
        return plan;
    if (info->kind == ROW_CHUNK)
        return plan == PLAN_KEEP ? PLAN_SKIP : plan;
    if (restore->stage != RESTORE_MANIFESTS)
        return PLAN_LATER;
    return plan == PLAN_REPAIR ? PLAN_SKIP : plan;
}

/* --- large files that the restore overwrites */

static void displace_take_listing(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;
    bool *has_chunks = backup_entry(flow, &restore->files.buckets, flow->flow.op.ns, sizeof(bool));

    if (has_chunks)
        *has_chunks = result->list.item_count > 0 || result->list.is_truncated;
}

/* Finds out whether a bucket had chunks before the restore sent any. */
static void displace_list_chunks(struct backup_restore *restore, struct slice ns)
{
    struct op op = {.kind = OP_LIST, .consistency = CONSISTENCY_QUORUM, .ns = ns};

    op.list.prefix = slice_text(FILE_RESERVED);
    op.list.limit = 1;
    backup_ask(&restore->base, &op, displace_take_listing);
}

static void displace_take_row(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;
    struct row old = backup_found_row(result);
    struct row_info present = backup_row_info(&old, flow->now_ms);

    restore->block.has_displaced = true;
    if (present.kind == ROW_MANIFEST &&
        backup_restore_overwrites(restore, present.origin, restore->block.revision))
        backup_records_displace(restore, &old);
}

bool backup_files_displace(struct backup_restore *restore, const struct row *row,
                           const struct row_info *info)
{
    const bool *has_chunks;

    if (info->kind == ROW_EVENTUAL || restore->block.has_displaced)
        return true;
    has_chunks = map_get(&restore->files.buckets, row->ns);
    if (!has_chunks && row->ns.data[0] != '_') {
        displace_list_chunks(restore, row->ns);
        return false;
    }
    if (info->kind == ROW_CHUNK || (info->kind != ROW_MANIFEST && !(has_chunks && *has_chunks)))
        return true;
    restore->block.revision = info->revision;
    backup_ask_row(&restore->base, row->ns, row->name, 0, displace_take_row);
    return false;
}
