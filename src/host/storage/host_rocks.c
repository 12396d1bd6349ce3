/* host_rocks.c: the commits of the RocksDB engine, and its ports. Every batch carries the seal row,
 * which counts batches. The next open compares that count with the file `mark`. */
#include "host_rocks_impl.h"

#include "bytes.h"
#include "ensure.h"
#include "host_rocks_error.h"
#include "host_rocks_files.h"

#define BATCH_KEEP_MAX (256u << 10) /* bytes */
#define PADDED_BATCH_MAX                                                                           \
    (32u << 10)               /* bytes; a larger batch costs more to write twice than to append */
#define RECORD_HEADER_SIZE 7u /* of the write-ahead log */
#define BATCH_KEEP_COUNT 64u  /* small batches after which the memory of a larger one goes */

enum status host_rocks_take_error(char *error)
{
    enum status status = host_rocks_error(error);

    rocksdb_free(error);
    return status;
}

enum status host_rocks_take_damage(struct host_rocks *rocks, char *error)
{
    uint64_t table = host_rocks_error_table(error);
    enum status status = host_rocks_take_error(error);

    if (status == STATUS_CORRUPT) {
        rocks->damaged_table = table;
        rocks->is_damaged = true;
    }
    return status;
}

/* The library counts each comparison of two keys for whoever wants to know, a thread at a time;
 * that takes longer than the comparison. Each thread that comes here says that it does not. */
void host_rocks_count_nothing(void)
{
    rocksdb_set_perf_level(rocksdb_disable);
}

/* --- writing */

static void rocks_put(struct host_rocks *rocks, unsigned family, struct slice key,
                      struct slice value)
{
    rocksdb_writebatch_put_cf(rocks->settings.batch, rocks->families[family],
                              (const char *)key.data, key.size, (const char *)value.data,
                              value.size);
}

/* Stores the body of a data row in a volume if it is large, and frees the previous one. `row` is
 * changed to describe what RocksDB is to hold, and may get a blob that the caller must drop. */
static enum status rocks_detach(struct host_rocks *rocks, struct store_row *row)
{
    struct slice body = SLICE_NONE;
    struct blob *head = !row->is_delete && row->value.size >= STORE_BODY_MIN
                            ? store_record_split(row->key, row->value, &body)
                            : NULL;
    struct host_extent extent;
    uint32_t old_size;
    enum status status;

    body = head && body.size >= STORE_BODY_MIN ? body : SLICE_NONE;
    status = host_ledger_set(rocks, row->key, body, &extent, &old_size);
    row->replaced -= old_size < row->replaced ? old_size : row->replaced;
    if (status == STATUS_OK && body.size > 0) {
        row->blob = host_stub_new(row->value, body, extent, blob_slice(head));
        ensure(row->blob);
        row->value = blob_slice(row->blob);
    }
    blob_drop(&head);
    return status;
}

void host_rocks_put(struct host_rocks *rocks, const struct store_row *row)
{
    if (row->is_delete && row->family == STORE_JOURNAL)
        rocksdb_writebatch_delete_range_cf(rocks->settings.batch, rocks->families[row->family], "",
                                           0, (const char *)row->key.data, row->key.size);
    if (row->is_delete)
        rocksdb_writebatch_delete_cf(rocks->settings.batch, rocks->families[row->family],
                                     (const char *)row->key.data, row->key.size);
    else
        rocks_put(rocks, row->family, row->key, row->value);
    host_rocks_reclaim_count(rocks, row);
}

enum status host_rocks_add(struct host_rocks *rocks, struct store_row row)
{
    enum status status = STATUS_OK;

    row.blob = NULL;
    if (row.family == STORE_OBJ)
        status = rocks_detach(rocks, &row);
    host_rocks_put(rocks, &row);
    blob_drop(&row.blob);
    return status;
}

static bool rocks_is_retained(const struct store_row *row)
{
    return row->family == STORE_OBJ && store_key_is_version(row->key);
}

/* Adds rows to the batch. Their entries of the journal become one row, because each row costs an
 * insertion into a memtable. Retained rows come last, to take over the bodies of their heads. */
static enum status host_rocks_batch(struct host_rocks *rocks, const struct store_row *rows,
                                    uint32_t count)
{
    buffer_auto journal = {.max = SIZE_MAX / 2};
    struct slice journal_key = SLICE_NONE;
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        if (rocks_is_retained(&rows[i]))
            continue;
        if (rows[i].family != STORE_JOURNAL || rows[i].is_delete)
            status = host_rocks_add(rocks, rows[i]);
        else if (buffer_append(&journal, rows[i].value.data, rows[i].value.size))
            journal_key = rows[i].key;
        else
            status = STATUS_MEMORY;
    }
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        if (rocks_is_retained(&rows[i]))
            status = host_rocks_add(rocks, rows[i]);
    if (journal_key.size > 0)
        rocks_put(rocks, STORE_JOURNAL, journal_key, buffer_slice(&journal));
    return status;
}

/* Completes the batch, and syncs the bodies to which it points. */
static enum status host_rocks_seal(struct host_rocks *rocks)
{
    uint8_t seal[SEAL_SIZE];

    host_rocks_reclaim_save(rocks);
    bytes_store_u64(seal, rocks->mark.commit + 1);
    seal[SEAL_SIZE - 1] = rocks->format;
    rocks_put(rocks, FAMILY_DEFAULT, slice_text(SEAL_KEY), slice_of(seal, sizeof seal));
    return host_ledger_prepare(rocks);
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

/* Keeps zeros ahead of small batches in the write-ahead log (docs/internals/storage.md#commits).
 * After RocksDB has begun a new log, the count is too high until it has been used up. */
static void rocks_pad_log(struct host_rocks *rocks)
{
    size_t size;

    (void)rocksdb_writebatch_data(rocks->settings.batch, &size);
    rocks->batch_size = (7 * rocks->batch_size + size) / 8;
    size += RECORD_HEADER_SIZE;
    if (size > rocks->padding && size <= PADDED_BATCH_MAX && rocks->batch_size <= PADDED_BATCH_MAX)
        rocks->padding += host_rocks_files_pad_log(rocks->database);
    rocks->padding -= size < rocks->padding ? size : rocks->padding;
}

bool host_rocks_begin(struct host_rocks *rocks)
{
    pthread_mutex_lock(&rocks->writing);
    if (!rocks->db || atomic_load(&rocks->is_failed)) {
        pthread_mutex_unlock(&rocks->writing);
        return false;
    }
    host_rocks_count_nothing();
    rocksdb_writebatch_clear(rocks->settings.batch);
    return true;
}

enum status host_rocks_commit(struct host_rocks *rocks, enum status status, bool is_of_core)
{
    char *error = NULL;

    if (status == STATUS_OK)
        status = host_rocks_seal(rocks);
    if (status == STATUS_OK) {
        rocks_pad_log(rocks);
        rocksdb_write(rocks->db, rocks->settings.write, rocks->settings.batch, &error);
    }
    host_rocks_batch_done(rocks);
    if (error) /* a compaction may have met a corrupt block */
        (void)host_rocks_take_damage(rocks, error);
    if (error || status != STATUS_OK) {
        /* A batch whose sync has failed can still be there after reopening. */
        atomic_store(&rocks->is_failed, true);
        status = STATUS_UNKNOWN_OUTCOME;
    } else {
        host_ledger_committed(rocks);
        rocks->mark.commit++;
        rocks->mark.has_lost_commits &= !is_of_core || atomic_load(&rocks->is_recovering);
        host_rocks_mark(rocks, false);
    }
    pthread_mutex_unlock(&rocks->writing);
    return status;
}

static enum status host_rocks_apply(void *context, const struct store_row *rows, uint32_t count)
{
    struct host_rocks *rocks = context;

    return host_rocks_begin(rocks)
               ? host_rocks_commit(rocks, host_rocks_batch(rocks, rows, count), true)
               : STATUS_UNKNOWN_OUTCOME;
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
        .context = rocks,
    };
}

struct store host_rocks_ports_blocking(struct host_rocks *rocks)
{
    struct store store = host_rocks_ports(rocks);

    store.get = host_rocks_get;
    store.get_brief = host_rocks_get_brief;
    store.get_passing = host_rocks_get_passing;
    return store;
}
