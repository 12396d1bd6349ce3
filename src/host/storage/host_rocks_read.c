/* host_rocks_read.c: point reads and scans of the RocksDB engine. */
#include "host_rocks_error.h"
#include "host_rocks_impl.h"

/* A probe of the caches that fails costs a third as much as the read that follows it. While nearly
 * all of them fail, only some are made. */
#define MISSES_ALL 256u
#define MISSES_MANY 224u
#define MISSES_MEMORY 32u /* the share of misses is that of about so many probes */
#define PROBE_EVERY 16u

/* Returns the status of a failed read. BAD: one value in a blob file is damaged. */
static enum status read_failed(struct host_rocks *rocks, char *error)
{
    enum status status;

    if (host_rocks_error_is_of_value(error)) {
        rocksdb_free(error);
        return STATUS_BAD;
    }
    status = host_rocks_take_damage(rocks, error);
    return status == STATUS_COLD || status == STATUS_CORRUPT ? status : STATUS_IO;
}

/* --- one row */

enum status host_rocks_get_by(struct host_rocks *rocks, rocksdb_readoptions_t *options,
                              const struct store_row *row, struct store_pin *pin)
{
    char *error = NULL;
    rocksdb_pinnableslice_t *found;

    *pin = (struct store_pin){.handle = NULL};
    if (!rocks->db)
        return STATUS_IO;
    host_rocks_count_nothing();
    found = rocksdb_get_pinned_cf(rocks->db, options, rocks->families[row->family],
                                  (const char *)row->key.data, row->key.size, &error);
    if (error) {
        enum status status = read_failed(rocks, error);

        return status == STATUS_BAD ? STATUS_OK : status; /* an empty record, which is invalid */
    }
    if (!found)
        return STATUS_MISSING;
    pin->handle = found;
    pin->value.data = (const uint8_t *)rocksdb_pinnableslice_value(found, &pin->value.size);
    return STATUS_OK;
}

void host_rocks_release(void *context, struct store_pin *pin)
{
    (void)context;
    if (pin->blob)
        blob_drop(&pin->blob);
    else if (pin->handle)
        rocksdb_pinnableslice_destroy(pin->handle);
    *pin = (struct store_pin){.handle = NULL};
}

enum status host_rocks_get_cached(void *context, enum store_family family, struct slice key,
                                  struct store_pin *pin)
{
    struct host_rocks *rocks = context;
    struct store_row row = {.family = family, .key = key};
    struct host_stub stub;
    enum status status;

    if (rocks->misses > MISSES_MANY && ++rocks->unprobed % PROBE_EVERY != 0)
        return STATUS_COLD;
    status = host_rocks_get_by(rocks, rocks->settings.read_cached, &row, pin);
    /* If the key may be in a file that is not open, RocksDB 7.8 reports an empty value. */
    if (status == STATUS_OK && (pin->value.size == 0 || host_stub_decode(pin->value, &stub))) {
        host_rocks_release(rocks, pin);
        status = STATUS_COLD;
    }
    if (status == STATUS_COLD)
        rocks->misses += (MISSES_ALL - rocks->misses + MISSES_MEMORY - 1) / MISSES_MEMORY;
    else
        rocks->misses -= rocks->misses / MISSES_MEMORY;
    return status;
}

/* Reads a row, and its body unless `is_brief`. */
static enum status read_waiting(struct host_rocks *rocks, rocksdb_readoptions_t *options,
                                const struct store_row *row, bool is_brief, struct store_pin *pin)
{
    unsigned group = host_punch_enter(&rocks->ledger.punch);
    enum status status = host_rocks_get_by(rocks, options, row, pin);
    struct host_stub stub;
    bool is_stub = status == STATUS_OK && host_stub_decode(pin->value, &stub);

    if (is_stub && is_brief) {
        pin->value = stub.head;
        pin->full_size = stub.size;
    } else if (is_stub) {
        struct blob *record = host_stub_load(rocks->database, &stub);

        host_rocks_release(rocks, pin);
        *pin = (struct store_pin){.value = blob_slice(record), .handle = record, .blob = record};
        status = record ? STATUS_OK : STATUS_IO;
    }
    host_punch_leave(&rocks->ledger.punch, group);
    return status;
}

enum status host_rocks_get(void *context, enum store_family family, struct slice key,
                           struct store_pin *pin)
{
    struct host_rocks *rocks = context;

    return read_waiting(rocks, rocks->settings.read_blocking,
                        &(struct store_row){.family = family, .key = key}, false, pin);
}

enum status host_rocks_get_passing(void *context, enum store_family family, struct slice key,
                                   struct store_pin *pin)
{
    struct host_rocks *rocks = context;

    return read_waiting(rocks, rocks->settings.read_passing,
                        &(struct store_row){.family = family, .key = key}, false, pin);
}

enum status host_rocks_get_brief(void *context, enum store_family family, struct slice key,
                                 struct store_pin *pin)
{
    struct host_rocks *rocks = context;

    return read_waiting(rocks, rocks->settings.read_blocking,
                        &(struct store_row){.family = family, .key = key}, true, pin);
}

/* --- ranges */

struct read_scan {
    struct host_rocks *rocks;
    struct store_range range; /* `from` is where the next iterator begins */
    store_visit *visit;
    void *context;
    uint32_t rows;
    uint64_t bytes;
    uint8_t next[STORE_KEY_SIZE_MAX + 2]; /* for `range.from` */
};

/* Gives a row to the visitor. END: the scan continues. */
static enum status read_give(struct read_scan *scan, struct store_row row)
{
    const struct store_range *range = &scan->range;
    struct host_stub stub;
    bool is_stub = host_stub_decode(row.value, &stub), continues;
    bool is_head = is_stub && store_range_takes_head(range, row.key);
    struct blob *record = NULL;
    size_t size = !is_stub ? row.value.size : is_head ? stub.head.size : stub.size;

    scan->bytes += row.key.size + size;
    if (scan->rows == range->rows_max || (scan->rows > 0 && scan->bytes > range->bytes_max))
        return STATUS_OK;
    scan->rows++;
    if (is_head) {
        row.value = stub.head;
        row.full_size = stub.size;
    } else if (is_stub) {
        record = host_stub_load(scan->rocks->database, &stub);
        row.value = blob_slice(record);
        if (!record)
            return STATUS_IO;
    }
    continues = scan->visit(scan->context, &row);
    blob_drop(&record);
    return continues ? STATUS_END : STATUS_OK;
}

static void read_continue_after(struct read_scan *scan, struct slice key)
{
    size_t size = key.size < sizeof scan->next - 1 ? key.size : sizeof scan->next - 1;

    memmove(scan->next, key.data, size);
    scan->next[size] = 0;
    scan->range.from = slice_of(scan->next, size + 1);
}

/* Runs one iterator up to `until`. Without `gives`, it stops at the first row. */
static enum status read_iterate(struct read_scan *scan, struct slice until, bool gives)
{
    struct host_rocks *rocks = scan->rocks;
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    enum status status = STATUS_END;
    rocksdb_iterator_t *at;
    char *error = NULL;

    rocksdb_readoptions_set_verify_checksums(options, 1);
    rocksdb_readoptions_set_fill_cache(options, !scan->range.is_passing);
    if (until.size > 0)
        rocksdb_readoptions_set_iterate_upper_bound(options, (const char *)until.data, until.size);
    at = rocksdb_create_iterator_cf(rocks->db, options, rocks->families[scan->range.family]);
    rocksdb_iter_seek(at, (const char *)scan->range.from.data, scan->range.from.size);
    while (rocksdb_iter_valid(at)) {
        struct store_row row = {.family = scan->range.family};

        row.key.data = (const uint8_t *)rocksdb_iter_key(at, &row.key.size);
        row.value.data = (const uint8_t *)rocksdb_iter_value(at, &row.value.size);
        status = gives ? read_give(scan, row) : STATUS_OK;
        if (status != STATUS_END)
            break;
        read_continue_after(scan, row.key);
        rocksdb_iter_next(at);
    }
    rocksdb_iter_get_error(at, &error);
    rocksdb_iter_destroy(at);
    rocksdb_readoptions_destroy(options);
    return error ? read_failed(rocks, error) : status;
}

/* Returns whether the damaged row at which the scan has stopped sorts before a key. */
static bool read_fails_before(struct read_scan *scan, const uint8_t *key, size_t size)
{
    return slice_compare(scan->range.from, slice_of(key, size)) < 0 &&
           read_iterate(scan, slice_of(key, size), false) == STATUS_BAD;
}

/* An iterator does not tell the key of a value that it cannot read. This finds it by bisection, a
 * byte at a time, and gives it with an empty record so that the core can repair that row alone. */
static enum status read_give_damaged(struct read_scan *scan)
{
    uint8_t key[STORE_KEY_SIZE_MAX + 1] = {0};
    struct store_row row = {.family = scan->range.family, .key = slice_of(key, 0)};
    enum status status;

    for (; !read_fails_before(scan, key, row.key.size + 1); row.key.size++) {
        uint8_t *last = &key[row.key.size];

        if (row.key.size == STORE_KEY_SIZE_MAX)
            return STATUS_IO; /* the row has been replaced meanwhile, or the error has gone */
        for (uint8_t bit = 0x80; bit > 0; bit >>= 1) {
            *last |= bit;
            if (read_fails_before(scan, key, row.key.size + 1))
                *last &= (uint8_t)~bit;
        }
    }
    /* Rows may have changed during the search. */
    if (slice_compare(row.key, scan->range.from) < 0 ||
        (slice_compare(row.key, scan->range.from) > 0 &&
         read_iterate(scan, row.key, false) != STATUS_END))
        return STATUS_IO;
    status = read_give(scan, row);
    read_continue_after(scan, row.key);
    return status;
}

/* Reads a range that can hold only one key. A point read uses the Bloom filters, whereas an
 * iterator seeks in every level. */
static enum status read_one(struct read_scan *scan)
{
    const struct store_range *range = &scan->range;
    struct host_rocks *rocks = scan->rocks;
    struct store_row row = {.family = range->family, .key = range->from};
    struct store_pin pin;
    enum status status = host_rocks_get_by(
        rocks, range->is_passing ? rocks->settings.read_passing : rocks->settings.read_blocking,
        &row, &pin);

    if (status != STATUS_OK)
        return status == STATUS_MISSING ? STATUS_END : status;
    row.value = pin.value;
    status = read_give(scan, row);
    host_rocks_release(rocks, &pin);
    return status;
}

static enum status read_many(struct read_scan *scan)
{
    enum status status;

    while ((status = read_iterate(scan, scan->range.until, true)) == STATUS_BAD &&
           (status = read_give_damaged(scan)) == STATUS_END)
        continue;
    return status;
}

static bool range_is_one_key(const struct store_range *range)
{
    return range->until.size == range->from.size + 1 && range->until.data[range->from.size] == 0 &&
           slice_has_prefix(range->until, range->from);
}

enum status host_rocks_scan(void *context, const struct store_range *range, store_visit *visit,
                            void *visit_context)
{
    struct host_rocks *rocks = context;
    struct read_scan scan = {
        .rocks = rocks, .range = *range, .visit = visit, .context = visit_context};
    enum status status;
    unsigned group;

    if (!rocks->db)
        return STATUS_IO;
    host_rocks_count_nothing();
    if (range->drops_caches)
        rocks->reclaim.is_cache_drop_due = true;
    group = host_punch_enter(&rocks->ledger.punch);
    status = range_is_one_key(range) ? read_one(&scan) : read_many(&scan);
    host_punch_leave(&rocks->ledger.punch, group);
    return status;
}
