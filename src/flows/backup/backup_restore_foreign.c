/* backup_restore_foreign.c: keeps the elements of another cluster's set or map out of a key that
 * this cluster has written itself. The owners decide row by row, so they would mix the two. The
 * elements follow their root in an archive, so only the last root must be remembered. */
#include "backup_impl.h"

/* A restore keeps the timestamps of a root, which shows that an earlier attempt has written it. */
static void foreign_compare(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;
    struct crdt_object saved, present;

    restore->foreign.is_kept =
        crdt_object_decode(backup_row_at(&restore->foreign.root, 0).object, &saved) == STATUS_OK &&
        crdt_object_decode(backup_found_row(result).object, &present) == STATUS_OK &&
        !crdt_object_is_dead(&present, flow->now_ms);
    if (!restore->foreign.is_kept)
        return;
    array_each (const struct crdt_value, value, present.values, present.value_count)
        array_each (const struct crdt_value, other, saved.values, saved.value_count)
            restore->foreign.is_kept &= value->stamp != other->stamp || value->kind != other->kind;
}

enum restore_plan backup_foreign_plan(struct backup_restore *restore, const struct row *row,
                                      const struct row_info *info)
{
    struct row root = backup_row_at(&restore->foreign.root, 0);

    if (!restore->is_foreign || info->kind != ROW_EVENTUAL)
        return PLAN_PLAIN;
    if (slice_equal(root.ns, row->ns) && slice_equal(root.name, backup_row_key(row->name)))
        return restore->foreign.is_kept ? PLAN_KEEP : PLAN_PLAIN;
    if (!info->has_elements || backup_row_key(row->name).size < row->name.size ||
        (restore->was_empty && restore->was_empty(restore->base.flow.context, row->ns)))
        return PLAN_PLAIN;
    restore->foreign.root.size = 0;
    backup_append(&restore->base, &restore->foreign.root, row);
    backup_ask_row(&restore->base, row->ns, row->name, 0, foreign_compare);
    return PLAN_NONE;
}
