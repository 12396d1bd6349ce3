/* cli_restore_hidden.c: finds the rows of an archive that another type of their map field hides.
 * A restore leaves them out. The cluster would mistake them for rows that clients have
 * written since the backup, and keep them visible (docs/internals/types.md#collections). */
#include "cli_backup.h"
#include "crdt.h"
#include "rows.h"

/* Returns NS/NAME. */
static struct slice hidden_name(const struct row *row, uint8_t buffer[CLI_ROW_NAME_MAX])
{
    struct writer out = writer_over(buffer, CLI_ROW_NAME_MAX);

    write_slice(&out, row->ns);
    write_u8(&out, '/');
    write_slice(&out, row->name);
    return writer_done(&out);
}

void cli_hidden_note(struct cli_hidden *hidden, const struct row *row)
{
    struct slice last = slice_of(hidden->last, hidden->last_size);
    uint8_t buffer[CLI_ROW_NAME_MAX];
    struct slice name = hidden_name(row, buffer);
    size_t path = cli_row_key(name).size + 1, at = 0;

    if (name.size > path && slice_has_prefix(last, slice_of(name.data, path)))
        at = crdt_path_conflict(slice_of(last.data + path, last.size - path),
                                slice_of(name.data + path, name.size - path));
    if (at > 0)
        (void)json_object_setn_new_nocheck(hidden->types, (const char *)name.data, path + at,
                                           json_integer(name.data[path + at]));
    memcpy(hidden->last, buffer, name.size);
    hidden->last_size = name.size;
}

bool cli_hidden_has(const struct cli_hidden *hidden, const struct row *row)
{
    uint8_t buffer[CLI_ROW_NAME_MAX];
    struct slice name = hidden_name(row, buffer);

    for (size_t at = 1; json_object_size(hidden->types) > 0 && at < name.size; at++)
        if (name.data[at - 1] == 0 &&
            name.data[at] <
                json_integer_value(json_object_getn(hidden->types, (const char *)name.data, at)))
            return true;
    return false;
}
