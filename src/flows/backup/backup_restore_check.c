/* backup_restore_check.c: checks that the cluster has kept the chunks of the files that a restore
 * sends, and that it is not about to delete them. The check runs before and after the manifests are
 * sent, and reads every chunk. */
#include "backup_impl.h"

void backup_check_start(struct backup_restore *restore)
{
    restore->files.checked = NULL;
    backup_records_renew(restore, true);
}

static struct row check_manifest(const struct backup_restore *restore)
{
    return backup_row_at(&restore->files.renamed, 0);
}

static void check_take_chunk(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;

    restore->files.is_short = result->status == STATUS_MISSING;
    backup_records_renew(restore, false);
}

/* A file that is in the cluster may lose its chunks because a client has replaced or deleted it. */
static void check_take_row(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;
    struct row manifest = check_manifest(restore), present = backup_found_row(result);

    restore->files.is_short = false;
    restore->files.walk.at = restore->files.walk.extents.size;
    if (slice_equal(backup_row_info(&present, flow->now_ms).extents,
                    backup_row_info(&manifest, 0).extents))
        backup_fail(flow, BACKUP_FILE_DAMAGED, manifest);
}

/* Moves on to the next file, and returns false if there is none. */
static bool check_next_file(struct backup_restore *restore)
{
    const struct restore_file *file;
    void *value;

    restore->files.checked =
        map_next(&restore->files.by_path, restore->files.checked, NULL, &value);
    if (!restore->files.checked)
        return false;
    file = value;
    if (file->plan == PLAN_SEND ||
        (file->plan == PLAN_REPAIR && restore->stage == RESTORE_LAST_CHECK)) {
        struct row manifest = backup_files_renamed(restore, file);
        struct row_info info = backup_row_info(&manifest, 0);

        backup_walk_start(&restore->base, &restore->files.walk, &info);
    }
    return true;
}

bool backup_check_step(struct backup_restore *restore)
{
    struct row manifest = check_manifest(restore);
    struct op op = {.kind = OP_GET, .consistency = CONSISTENCY_QUORUM, .ns = manifest.ns};

    if (restore->files.is_short && restore->stage == RESTORE_FIRST_CHECK) {
        backup_fail(&restore->base, BACKUP_FILE_NOT_SENT, manifest);
        return false;
    }
    if (restore->files.is_short) {
        backup_ask_row(&restore->base, manifest.ns, manifest.name, 0, check_take_row);
        return false;
    }
    op.key = backup_walk_next(&restore->base, &restore->files.walk);
    if (op.key.size == 0)
        return !check_next_file(restore);
    backup_ask(&restore->base, &op, check_take_chunk);
    return false;
}
