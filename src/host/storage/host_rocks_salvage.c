/* host_rocks_salvage.c: a store with a hole. A block that the library refuses stays in the way of
 * every scan and of the compaction that meets it, which ends all writing. So what can be read is
 * copied into a new store, beside the old one, which is kept:
 *
 *   db -> db.salvaging, opened for reading --rows that pass both checksums--> db, new
 *
 * Nobody knows which rows were in the hole; the peer is in recovery until it has compared itself.
 * After a corrupt block, the copy continues at the next partition of the default layout, or in
 * `sys` at the namespace settings or the API tokens. Index rows are made from the objects. */
#include "host_rocks_impl.h"

#include <string.h>

#include "bytes.h"
#include "host_rocks_files.h"
#include "os/host_notify.h"

#define SALVAGE_BATCH (1u << 20) /* bytes of one batch */

struct salvage {
    struct host_rocks *rocks; /* the new store is open in it */
    rocksdb_t *old;
    const char *directory; /* of `old` */
    rocksdb_column_family_handle_t *families[FAMILIES];
    rocksdb_writeoptions_t *unsynced; /* flushed at the end */
    size_t batch_size;
    uint64_t rows;
    bool is_failed;
};

static void salvage_write(struct salvage *salvage)
{
    struct host_rocks *rocks = salvage->rocks;
    char *error = NULL;

    salvage->is_failed |= host_ledger_prepare(rocks) != STATUS_OK;
    if (!salvage->is_failed)
        rocksdb_write(rocks->db, salvage->unsynced, rocks->settings.batch, &error);
    rocksdb_writebatch_clear(rocks->settings.batch);
    salvage->batch_size = 0;
    host_notify("WATCHDOG=1\nEXTEND_TIMEOUT_USEC=60000000"); /* the event loop is blocked */
    if (error)
        salvage->is_failed = true;
    rocksdb_free(error);
    if (!salvage->is_failed)
        host_ledger_committed(rocks);
}

static void salvage_put(struct salvage *salvage, unsigned family, struct slice key,
                        struct slice value)
{
    struct store_row row = {.family = (enum store_family)family, .key = key, .value = value};

    salvage->is_failed |= host_rocks_add(salvage->rocks, row) != STATUS_OK;
    salvage->batch_size += key.size + value.size;
    if (salvage->batch_size >= SALVAGE_BATCH)
        salvage_write(salvage);
}

static void salvage_row(struct salvage *salvage, unsigned family, struct slice key,
                        struct slice value)
{
    struct slice body, index_key = family == STORE_OBJ ? store_key_listed(key) : SLICE_NONE;
    struct blob *record = NULL;
    struct host_stub stub;

    if (host_stub_decode(value, &stub)) {
        record = host_stub_load(salvage->directory, &stub);
        salvage->is_failed |= !record;
        value = blob_slice(record);
    }
    if (store_record_open((enum store_family)family, key, value, &body) == STATUS_OK) {
        salvage_put(salvage, family, key, value);
        salvage->rows++;
        if (index_key.size > 0)
            salvage_put(salvage, STORE_IDX, index_key, SLICE_NONE);
    }
    blob_drop(&record);
}

/* Seeks to the partition after that of `prefix`, which is from the last row or the last attempt.
 * Returns false if there is none. */
static bool salvage_skip(rocksdb_iterator_t *at, uint64_t *prefix)
{
    static const struct prefix_cut cut = {.bits = 14};
    uint32_t partition = prefix_partition(&cut, *prefix) + 1;
    uint8_t next[8];
    uint64_t last;

    if (partition == prefix_count(&cut))
        return false;
    prefix_range(&cut, partition, prefix, &last);
    bytes_store_u64(next, *prefix);
    rocksdb_iter_seek(at, (const char *)next, sizeof next);
    return true;
}

/* Does the same in `sys`, where only these lists are valid without the rows before them. In a
 * list, it steps through the first two bytes of the names. */
static bool salvage_skip_sys(rocksdb_iterator_t *at, uint64_t *prefix)
{
    static const uint8_t lists[][8] = {"space/", "token/"};

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        uint64_t first = bytes_load_u64(lists[i]);
        uint8_t next[8];

        if (*prefix < first + UINT16_MAX) {
            *prefix = *prefix < first ? first : *prefix + 1;
            bytes_store_u64(next, *prefix);
            rocksdb_iter_seek(at, (const char *)next, sizeof next - (next[7] == 0));
            return true;
        }
    }
    return false;
}

/* Returns whether the iterator has stopped at a corrupt block. An I/O error fails the copy. */
static bool salvage_is_hole(struct salvage *salvage, rocksdb_iterator_t *at)
{
    char *error = NULL;

    rocksdb_iter_get_error(at, &error);
    if (!error)
        return false;
    salvage->is_failed |= host_rocks_take_error(error) != STATUS_CORRUPT;
    return true;
}

static void salvage_family(struct salvage *salvage, unsigned family)
{
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    rocksdb_iterator_t *at;
    uint64_t prefix = 0;

    rocksdb_readoptions_set_verify_checksums(options, 1);
    rocksdb_readoptions_set_fill_cache(options, 0);
    at = rocksdb_create_iterator_cf(salvage->old, options, salvage->families[family]);
    rocksdb_iter_seek_to_first(at);
    while (!salvage->is_failed) {
        struct slice key, value;
        uint8_t padded[8] = {0};

        if (!rocksdb_iter_valid(at)) {
            if (salvage_is_hole(salvage, at) &&
                ((family == STORE_OBJ && salvage_skip(at, &prefix)) ||
                 (family == STORE_SYS && salvage_skip_sys(at, &prefix))))
                continue;
            break;
        }
        key.data = (const uint8_t *)rocksdb_iter_key(at, &key.size);
        value.data = (const uint8_t *)rocksdb_iter_value(at, &value.size);
        prefix = bytes_load_u64(memcpy(padded, key.data, key.size < 8 ? key.size : 8));
        salvage_row(salvage, family, key, value);
        rocksdb_iter_next(at);
    }
    rocksdb_iter_destroy(at);
    rocksdb_readoptions_destroy(options);
}

static enum status salvage_open(struct salvage *salvage, const char *aside)
{
    const rocksdb_options_t *options[FAMILIES];
    struct host_rocks_settings *settings = &salvage->rocks->settings;
    char *error = NULL;

    /* The logs must stay tracked. Ending that is a write, which aborts a read-only open. */
    host_rocks_settings_mode(settings, HOST_ROCKS_ABSOLUTE, false);
    rocksdb_options_set_wal_recovery_mode(settings->plain, HOST_ROCKS_POINT_IN_TIME);
    for (unsigned i = 0; i < FAMILIES; i++)
        options[i] = host_rocks_settings_of(settings, i);
    salvage->old = rocksdb_open_for_read_only_column_families(settings->plain, aside, FAMILIES,
                                                              host_rocks_families, options,
                                                              salvage->families, 0, &error);
    return error ? host_rocks_take_error(error) : STATUS_OK;
}

static void salvage_close(struct salvage *salvage)
{
    for (unsigned i = 0; i < FAMILIES; i++)
        rocksdb_column_family_handle_destroy(salvage->families[i]);
    rocksdb_close(salvage->old);
}

/* Makes what was copied durable. */
static void salvage_flush(struct salvage *salvage)
{
    rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();

    rocksdb_flushoptions_set_wait(options, 1);
    for (unsigned i = 0; i < FAMILIES && !salvage->is_failed; i++) {
        char *error = NULL;

        rocksdb_flush_cf(salvage->rocks->db, options, salvage->rocks->families[i], &error);
        salvage->is_failed = error != NULL;
        rocksdb_free(error);
    }
    rocksdb_flushoptions_destroy(options);
}

enum status host_rocks_salvage(struct host_rocks *rocks, const char *aside, uint64_t *rows)
{
    struct salvage salvage = {.rocks = rocks, .directory = aside};
    enum status status = salvage_open(&salvage, aside);
    char detail[HOST_DETAIL_SIZE];

    if (status == STATUS_CORRUPT && host_rocks_files_probe(aside, detail) == STATUS_OK) {
        host_rocks_tolerate(rocks, true);
        status = salvage_open(&salvage, aside);
        host_rocks_tolerate(rocks, false);
        if (status == STATUS_CORRUPT)
            return STATUS_OK; /* nothing can be copied */
    }
    if (status != STATUS_OK)
        return STATUS_IO;
    salvage.unsynced = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(salvage.unsynced, 1);
    rocksdb_writebatch_clear(rocks->settings.batch);
    for (unsigned family = 0; family < STORE_FAMILY_COUNT; family++)
        if (family != STORE_IDX && family != STORE_LEDGER && family != STORE_JOURNAL)
            salvage_family(&salvage, family);
    salvage_write(&salvage);
    salvage_flush(&salvage);
    rocksdb_writeoptions_destroy(salvage.unsynced);
    salvage_close(&salvage);
    *rows += salvage.rows;
    return salvage.is_failed ? STATUS_IO : STATUS_OK;
}
