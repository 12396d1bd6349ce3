#include "host_read.h"

#include <stdlib.h>

#include "ensure.h"

#define BYTES_FIRST 4096u /* bytes of the first allocation for a page: many keys fit */

static struct slice host_read_bound(uint8_t **at, struct slice bytes)
{
    if (bytes.size > 0)
        memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return slice_of(*at - bytes.size, bytes.size);
}

struct host_read *host_read_new(uint64_t read, bool is_point, const struct store_range *range)
{
    struct host_read *new =
        calloc(1, sizeof *new + range->from.size + range->until.size + range->prefixes.size);
    uint8_t *at;

    ensure(new != NULL);
    new->read = read;
    new->is_point = is_point;
    new->status = STATUS_IO;
    new->range = *range;
    if (range->rows_max == 0 || range->rows_max > SCAN_ROWS_MAX)
        new->range.rows_max = SCAN_ROWS_MAX;
    at = new->bounds;
    new->range.from = host_read_bound(&at, range->from);
    new->range.until = host_read_bound(&at, range->until);
    new->range.prefixes = host_read_bound(&at, range->prefixes);
    return new;
}

void host_read_delete(struct host_read *read)
{
    if (read->is_point && read->rows)
        blob_drop(&read->rows->blob);
    free(read->rows);
    free(read->bytes);
    free(read);
}

static bool host_read_reserve(struct host_read *read, size_t size)
{
    size_t wanted = read->size + size;

    if (read->count == read->capacity) {
        uint32_t capacity = read->capacity == 0 ? 16 : read->capacity * 2;
        void *rows = realloc(read->rows, capacity * sizeof *read->rows);

        if (!rows)
            return false;
        read->rows = rows;
        read->capacity = capacity;
    }
    if (wanted > read->bytes_capacity) {
        size_t capacity = read->bytes_capacity == 0 ? BYTES_FIRST : read->bytes_capacity * 2;
        uint8_t *bytes;

        if (capacity < wanted)
            capacity = wanted;
        bytes = realloc(read->bytes, capacity);
        if (!bytes)
            return false;
        read->bytes = bytes;
        read->bytes_capacity = capacity;
    }
    return true;
}

static void host_read_copy(struct host_read *read, struct slice bytes)
{
    if (bytes.size > 0)
        memcpy(read->bytes + read->size, bytes.data, bytes.size);
    read->size += bytes.size;
}

/* Copies a row. Only its sizes are right until host_read_settle: the bytes may still move. */
static bool host_read_keep(void *context, const struct store_row *row)
{
    struct host_read *read = context;

    if (!host_read_reserve(read, row->key.size + row->value.size)) {
        read->status = STATUS_MEMORY;
        return false;
    }
    host_read_copy(read, row->key);
    host_read_copy(read, row->value);
    read->rows[read->count++] = *row;
    return true;
}

static void host_read_settle(struct host_read *read)
{
    const uint8_t *at = read->bytes;

    for (uint32_t i = 0; i < read->count; i++) {
        read->rows[i].key.data = at;
        at += read->rows[i].key.size;
        read->rows[i].value.data = at;
        at += read->rows[i].value.size;
    }
}

/* The value is returned in a blob, which the core may keep. */
static enum status host_read_point(struct host_read *read, const struct store *store)
{
    struct store_row row = {.family = read->range.family, .key = read->range.from};
    struct store_pin pin = {.handle = NULL};
    enum status status = (read->range.is_brief && store->get_brief ? store->get_brief : store->get)(
        store->context, row.family, row.key, &pin);

    if (status != STATUS_OK)
        return status;
    row.blob = pin.blob ? blob_take(pin.blob) : blob_copy(pin.value);
    row.full_size = pin.full_size;
    row.value = blob_slice(row.blob);
    store->release(store->context, &pin);
    read->rows = malloc(sizeof row);
    if (!row.blob || !read->rows) {
        blob_drop(&row.blob);
        free(read->rows);
        read->rows = NULL;
        return STATUS_IO;
    }
    read->rows[0] = row;
    read->count = 1;
    return STATUS_OK;
}

void host_read_run(struct host_read *read, const struct store *store)
{
    enum status status;

    read->status = STATUS_OK;
    if (read->is_point)
        status = host_read_point(read, store);
    else
        status = store_index_scan(store, &read->range, host_read_keep, read);
    if (read->status != STATUS_OK)
        status = STATUS_IO; /* no memory for it */
    if (status != STATUS_OK && status != STATUS_END)
        read->count = 0;
    read->status = status;
    if (!read->is_point)
        host_read_settle(read);
}
