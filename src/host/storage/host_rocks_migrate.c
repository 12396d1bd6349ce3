/* host_rocks_migrate.c: converts a store of an earlier release to STORE_FORMAT
 * (docs/internals/storage.md#formats). */
#include "host_rocks_impl.h"

/* These rows raised the format of a store when its cluster first used a feature. */
static enum status migrate_drop_markers(struct host_rocks *rocks)
{
    struct store_row row = {.family = STORE_SYS, .is_delete = true, .key = slice_text("resized")};

    host_rocks_put(rocks, &row);
    row.key = slice_text("together");
    host_rocks_put(rocks, &row);
    return STATUS_OK;
}

/* Step N adds to the batch what turns format N - 1 into N. NULL: N only allows new kinds of data.
 * Every step must be idempotent, because a store that has lost its format gets all of them. */
static enum status (*const migrations[])(struct host_rocks *rocks) = {
    [4] = NULL, /* changed replication factors */
    [5] = NULL, /* placement=together */
    [6] = NULL, /* volumes */
    [7] = migrate_drop_markers,
};
_Static_assert(sizeof migrations / sizeof *migrations == STORE_FORMAT + 1, "a format needs a step");

enum status host_rocks_migrate(struct host_rocks *rocks)
{
    enum status status = STATUS_OK;

    while (status == STATUS_OK && rocks->format < STORE_FORMAT) {
        if (!host_rocks_begin(rocks))
            return STATUS_IO;
        rocks->format++;
        status = migrations[rocks->format] ? migrations[rocks->format](rocks) : STATUS_OK;
        status = host_rocks_commit(rocks, status, false);
    }
    return status;
}
