/* host_rocks.c: five functions over RocksDB. Every batch carries the seal row, which counts batches
 * and is synced with them; what it says at the next opening is compared with the file `mark`. */
#include "host_rocks_impl.h"

#include <sys/stat.h>

#include "bytes.h"
#include "host_rocks_error.h"

#define BATCH_KEEP_MAX (256u << 10) /* bytes */
#define BATCH_KEEP_COUNT 64u        /* small batches after which the memory of a larger one goes */

enum status host_rocks_take_error(char *error)
{
    enum status status = host_rocks_error(error);

    rocksdb_free(error);
    return status;
}

/* The library counts each comparison of two keys for whoever wants to know, a thread at a time;
 * that takes longer than the comparison. Each thread that comes here says that it does not. */
static void host_rocks_count_nothing(void)
{
    rocksdb_set_perf_level(rocksdb_disable);
}

/* --- reading */

enum status host_rocks_get_by(struct host_rocks *rocks, rocksdb_readoptions_t *options,
                              const struct store_row *row, struct store_pin *pin)
{
    char *error = NULL;
    rocksdb_pinnableslice_t *found;
    enum status status;

    if (!rocks->db)
        return STATUS_IO;
    host_rocks_count_nothing();
    found = rocksdb_get_pinned_cf(rocks->db, options, rocks->families[row->family],
                                  (const char *)row->key.data, row->key.size, &error);
    if (error) {
        status = host_rocks_take_error(error);
        if (status == STATUS_CORRUPT)
            atomic_store(&rocks->is_damaged, true);
        return status == STATUS_COLD || status == STATUS_CORRUPT ? status : STATUS_IO;
    }
    if (!found)
        return STATUS_MISSING;
    pin->handle = found;
    pin->value.data = (const uint8_t *)rocksdb_pinnableslice_value(found, &pin->value.size);
    return STATUS_OK;
}

static enum status host_rocks_get_cached(void *context, enum store_family family, struct slice key,
                                         struct store_pin *pin)
{
    struct host_rocks *rocks = context;
    struct store_row row = {.family = family, .key = key};
    enum status status = host_rocks_get_by(rocks, rocks->settings.read_cached, &row, pin);

    /* If the key may be in a file that is not open, RocksDB 7.8 reports an empty value. */
    if (status != STATUS_OK || pin->value.size > 0)
        return status;
    host_rocks_release(rocks, pin);
    return STATUS_COLD;
}

static enum status host_rocks_get_blocking(void *context, enum store_family family,
                                           struct slice key, struct store_pin *pin)
{
    struct host_rocks *rocks = context;
    struct store_row row = {.family = family, .key = key};

    return host_rocks_get_by(rocks, rocks->settings.read_blocking, &row, pin);
}

static enum status host_rocks_get_passing(void *context, enum store_family family, struct slice key,
                                          struct store_pin *pin)
{
    struct host_rocks *rocks = context;
    struct store_row row = {.family = family, .key = key};

    return host_rocks_get_by(rocks, rocks->settings.read_passing, &row, pin);
}

void host_rocks_release(void *context, struct store_pin *pin)
{
    (void)context;
    if (pin->handle)
        rocksdb_pinnableslice_destroy(pin->handle);
    *pin = (struct store_pin){.handle = NULL};
}

static enum status host_rocks_walk(struct host_rocks *rocks, rocksdb_iterator_t *at,
                                   const struct store_range *range, store_visit *visit,
                                   void *visit_context)
{
    uint64_t bytes = 0;

    for (uint32_t rows = 0;; rows++, rocksdb_iter_next(at)) {
        struct store_row row = {.family = range->family};
        char *error = NULL;
        uint64_t size;

        if (!rocksdb_iter_valid(at)) {
            rocksdb_iter_get_error(at, &error);
            if (!error)
                return STATUS_END;
            if (host_rocks_take_error(error) != STATUS_CORRUPT)
                return STATUS_IO;
            atomic_store(&rocks->is_damaged, true);
            return STATUS_CORRUPT;
        }
        row.key.data = (const uint8_t *)rocksdb_iter_key(at, &row.key.size);
        row.value.data = (const uint8_t *)rocksdb_iter_value(at, &row.value.size);
        size = row.key.size + row.value.size;
        if (rows == range->rows_max || (rows > 0 && bytes + size > range->bytes_max))
            return STATUS_OK;
        bytes += size;
        if (!visit(visit_context, &row))
            return STATUS_OK;
    }
}

static enum status host_rocks_scan(void *context, const struct store_range *range,
                                   store_visit *visit, void *visit_context)
{
    struct host_rocks *rocks = context;
    rocksdb_readoptions_t *options;
    rocksdb_iterator_t *at;
    enum status status;

    if (!rocks->db)
        return STATUS_IO;
    host_rocks_count_nothing();
    options = rocksdb_readoptions_create();
    rocksdb_readoptions_set_verify_checksums(options, 1);
    if (range->is_passing)
        rocksdb_readoptions_set_fill_cache(options, 0);
    if (range->drops_caches)
        rocks->reclaim.is_cache_drop_due = true;
    if (range->until.size > 0)
        rocksdb_readoptions_set_iterate_upper_bound(options, (const char *)range->until.data,
                                                    range->until.size);
    at = rocksdb_create_iterator_cf(rocks->db, options, rocks->families[range->family]);
    rocksdb_iter_seek(at, (const char *)range->from.data, range->from.size);
    status = host_rocks_walk(rocks, at, range, visit, visit_context);
    rocksdb_iter_destroy(at);
    rocksdb_readoptions_destroy(options);
    return status;
}

/* --- writing */

static rocksdb_writebatch_t *host_rocks_batch(struct host_rocks *rocks,
                                              const struct store_row *rows, uint32_t count)
{
    rocksdb_writebatch_t *batch = rocks->settings.batch;
    uint8_t seal[SEAL_SIZE];

    rocksdb_writebatch_clear(batch);
    for (uint32_t i = 0; i < count; i++) {
        rocksdb_column_family_handle_t *family = rocks->families[rows[i].family];
        const char *key = (const char *)rows[i].key.data;

        if (rows[i].family == STORE_SYS && slice_equal(rows[i].key, slice_text(STORE_TOGETHER_KEY)))
            rocks->format = STORE_FORMAT_TOGETHER;
        if (rows[i].family == STORE_SYS &&
            slice_equal(rows[i].key, slice_text(STORE_RESIZED_KEY)) &&
            rocks->format < STORE_FORMAT_RESIZED)
            rocks->format = STORE_FORMAT_RESIZED;
        if (rows[i].is_delete)
            rocksdb_writebatch_delete_cf(batch, family, key, rows[i].key.size);
        else
            rocksdb_writebatch_put_cf(batch, family, key, rows[i].key.size,
                                      (const char *)rows[i].value.data, rows[i].value.size);
    }
    host_rocks_reclaim_count(rocks, rows, count, batch);
    bytes_store_u64(seal, rocks->mark.commit + 1);
    seal[SEAL_SIZE - 1] = rocks->format ? rocks->format : STORE_FORMAT;
    rocksdb_writebatch_put_cf(batch, rocks->families[FAMILY_DEFAULT], SEAL_KEY, sizeof SEAL_KEY - 1,
                              (const char *)seal, sizeof seal);
    return batch;
}

/* The memory of a batch serves the next one: the library would double it from nothing, and copy all
 * that is in there each time. Who writes large values keeps as much as a batch of them takes. */
static void host_rocks_batch_done(struct host_rocks *rocks)
{
    size_t size;

    (void)rocksdb_writebatch_data(rocks->settings.batch, &size);
    rocks->reclaim.logged += size;
    if (size > BATCH_KEEP_MAX)
        rocks->batch_kept = BATCH_KEEP_COUNT;
    else if (rocks->batch_kept > 0 && --rocks->batch_kept == 0) {
        rocksdb_writebatch_destroy(rocks->settings.batch);
        rocks->settings.batch = rocksdb_writebatch_create();
    }
}

static enum status host_rocks_apply(void *context, const struct store_row *rows, uint32_t count)
{
    struct host_rocks *rocks = context;
    rocksdb_writebatch_t *batch;
    char *error = NULL;

    if (!rocks->db || atomic_load(&rocks->is_failed))
        return STATUS_UNKNOWN_OUTCOME;
    host_rocks_count_nothing();
    batch = host_rocks_batch(rocks, rows, count);
    rocksdb_write(rocks->db, rocks->settings.write, batch, &error);
    host_rocks_batch_done(rocks);
    if (error) {
        /* Measured: a batch whose sync failed was there after reopening. So nobody knows. */
        if (host_rocks_take_error(error) == STATUS_CORRUPT) /* a compaction met a hole */
            atomic_store(&rocks->is_damaged, true);
        atomic_store(&rocks->is_failed, true);
        return STATUS_UNKNOWN_OUTCOME;
    }
    rocks->mark.commit++;
    rocks->mark.has_lost_commits &= atomic_load(&rocks->is_recovering);
    host_rocks_mark(rocks, false);
    return STATUS_OK;
}

static enum status host_rocks_checkpoint(void *context, const char *directory)
{
    struct host_rocks *rocks = context;
    rocksdb_checkpoint_t *checkpoint;
    char *error = NULL;

    if (!rocks->db)
        return STATUS_IO;
    checkpoint = rocksdb_checkpoint_object_create(rocks->db, &error);
    if (!error) {
        rocksdb_checkpoint_create(checkpoint, directory, 0, &error);
        rocksdb_checkpoint_object_destroy(checkpoint);
    }
    if (!error)
        return chmod(directory, S_IRWXU) == 0 ? STATUS_OK : STATUS_IO;
    rocksdb_free(error);
    return STATUS_IO;
}

uint64_t host_rocks_memory(struct host_rocks *rocks)
{
    uint64_t total = rocksdb_cache_get_usage(rocks->settings.cache);

    for (unsigned i = 0; rocks->db && i < FAMILIES; i++) {
        uint64_t size;

        if (rocksdb_property_int_cf(rocks->db, rocks->families[i], "rocksdb.size-all-mem-tables",
                                    &size) == 0)
            total += size;
    }
    return total;
}

uint64_t host_rocks_row_cache(const struct host_rocks *rocks)
{
    return HOST_ROW_CACHE_MIN + rocks->reclaim.row_cache;
}

/* --- ports */

struct store host_rocks_ports(struct host_rocks *rocks)
{
    return (struct store){
        .get = host_rocks_get_cached,
        .release = host_rocks_release,
        .apply = host_rocks_apply,
        .scan = host_rocks_scan,
        .checkpoint = host_rocks_checkpoint,
        .context = rocks,
    };
}

struct store host_rocks_ports_blocking(struct host_rocks *rocks)
{
    struct store store = host_rocks_ports(rocks);

    store.get = host_rocks_get_blocking;
    store.get_passing = host_rocks_get_passing;
    return store;
}
