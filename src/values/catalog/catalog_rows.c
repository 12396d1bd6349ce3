/* catalog_rows.c: entries in the order in which people and resolvers ask for them. */
#include <stdlib.h>

#include "catalog_private.h"
#include "ensure.h"
#include "bisect.h"

static int rows_compare(const struct catalog_entry *a, const struct catalog_entry *b)
{
    int order = service_name_compare(a->shown.service.name, b->shown.service.name);

    if (order != 0)
        return order;
    if (a->shown.home != b->shown.home)
        return a->shown.home < b->shown.home ? -1 : 1;
    return slice_compare(a->shown.id, b->shown.id);
}

static uint32_t catalog_rows_search(const struct catalog_rows *rows,
                                    const struct catalog_entry *entry)
{
    uint32_t at;

    BISECT(at, rows->count, rows_compare(rows->at[at], entry) < 0);
    return at;
}

uint32_t catalog_rows_named(const struct catalog_rows *rows, struct slice name)
{
    const struct catalog_entry first = {.shown.service.name = name};

    return catalog_rows_search(rows, &first);
}

bool catalog_rows_add(struct catalog_rows *rows, struct catalog_entry *entry)
{
    uint32_t at = catalog_rows_search(rows, entry);

    if (rows->count == rows->capacity) {
        uint32_t capacity = rows->capacity ? 2 * rows->capacity : 16;
        struct catalog_entry **more = realloc(rows->at, capacity * sizeof(*more));

        if (!more)
            return false;
        rows->at = more;
        rows->capacity = capacity;
    }
    memmove(rows->at + at + 1, rows->at + at, (rows->count++ - at) * sizeof(*rows->at));
    rows->at[at] = entry;
    return true;
}

void catalog_rows_remove(struct catalog_rows *rows, const struct catalog_entry *entry)
{
    uint32_t at = catalog_rows_search(rows, entry);

    ensure(at < rows->count && rows->at[at] == entry);
    memmove(rows->at + at, rows->at + at + 1, (--rows->count - at) * sizeof(*rows->at));
}
