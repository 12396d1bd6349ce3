/* backup_restore_hidden.c: finds the rows of an archive that another type of their map field hides.
 * A restore leaves them out. The cluster would mistake them for rows that clients have
 * written since the backup, and keep them visible (docs/internals/types.md#collections). */
#include "backup_impl.h"

void backup_hidden_survey(struct backup_restore *restore, const struct row *row)
{
    struct slice last = buffer_slice(&restore->hidden.last);
    uint8_t buffer[FULL_NAME_MAX], *shown = NULL;
    struct slice name = backup_full_name(row->ns, row->name, buffer);
    size_t path = backup_row_key(name).size + 1, at = 0;

    if (name.size > path && slice_has_prefix(last, slice_of(name.data, path)))
        at = crdt_path_conflict(slice_of(last.data + path, last.size - path),
                                slice_of(name.data + path, name.size - path));
    if (at > 0)
        shown = backup_entry(&restore->base, &restore->hidden.types, slice_of(name.data, path + at),
                             sizeof *shown);
    if (shown)
        *shown = name.data[path + at];
    restore->hidden.last.size = 0;
    backup_copy(&restore->base, &restore->hidden.last, name);
}

bool backup_hidden_has(const struct backup_restore *restore, const struct row *row)
{
    uint8_t buffer[FULL_NAME_MAX];
    struct slice name = backup_full_name(row->ns, row->name, buffer);

    for (size_t at = 1; restore->hidden.types.count > 0 && at < name.size; at++) {
        const uint8_t *shown =
            name.data[at - 1] == 0 ? map_get(&restore->hidden.types, slice_of(buffer, at)) : NULL;

        if (shown && name.data[at] < *shown)
            return true;
    }
    return false;
}
