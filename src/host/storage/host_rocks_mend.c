/* host_rocks_mend.c: removes a damaged SST file of data rows from the store, without copying the
 * rest (docs/internals/repair.md#damage). It needs host_rocks_settings_mend.
 *
 * RocksDB can only delete all files within a range of keys. Without them, older versions of rows
 * would appear. So each part of the range is first deleted and written again in one batch, and
 * the parts that cannot be read are only deleted. A crash at any step leaves the same readable
 * rows, and the damage is then found again. The batches bypass the write-ahead log, because a start
 * with the usual settings could not replay them. */
#include <stdlib.h>

#include "host_rocks_impl.h"
#include "os/host_notify.h"

#define MEND_BATCH (4u << 20) /* bytes */
#define PREFIX_STEP (UINT64_C(1) << (64 - 8 * HASH_PREFIX_SIZE))

struct mend_key {
    size_t size;
    uint8_t bytes[STORE_KEY_SIZE_MAX + 1];
};

struct mend {
    struct host_rocks *rocks;
    struct mend_key first, until; /* the range of the file */
    struct mend_key from, next;   /* the part that the next batch replaces */
    struct buffer rows;           /* its readable rows: key size u32 | key | size u32 | value */
    rocksdb_iterator_t *at;
    rocksdb_readoptions_t *reading;
    rocksdb_writeoptions_t *unlogged;
    uint64_t count;
};

static struct slice mend_slice(const struct mend_key *key)
{
    return slice_of(key->bytes, key->size);
}

static void mend_set(struct mend_key *key, const void *bytes, size_t size, bool is_after)
{
    size = size < STORE_KEY_SIZE_MAX ? size : STORE_KEY_SIZE_MAX;
    memcpy(key->bytes, bytes, size);
    key->bytes[size] = 0;
    key->size = size + is_after;
}

/* Returns the level of an SST file of data rows, or -1, and notes its range. */
static int mend_find(struct mend *mend, uint64_t table)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(mend->rocks->db);
    int level = -1;

    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        const char *key;
        size_t size;

        if (strtoull(rocksdb_livefiles_name(files, i) + 1, NULL, 10) != table ||
            strcmp(rocksdb_livefiles_column_family_name(files, i), host_rocks_families[STORE_OBJ]))
            continue;
        level = rocksdb_livefiles_level(files, i);
        key = rocksdb_livefiles_smallestkey(files, i, &size);
        mend_set(&mend->first, key, size, false);
        key = rocksdb_livefiles_largestkey(files, i, &size);
        mend_set(&mend->until, key, size, true);
    }
    rocksdb_livefiles_destroy(files);
    return level;
}

/* Returns OK if the iterator is at a row, END, CORRUPT or IO. */
static enum status mend_status(const struct mend *mend)
{
    char *error = NULL;

    rocksdb_iter_get_error(mend->at, &error);
    if (error)
        return host_rocks_take_error(error) == STATUS_CORRUPT ? STATUS_CORRUPT : STATUS_IO;
    return rocksdb_iter_valid(mend->at) ? STATUS_OK : STATUS_END;
}

/* An iterator that has met an error gives unreliable results, so each seek gets a new one. */
static enum status mend_seek_key(struct mend *mend, const uint8_t *key, size_t size)
{
    if (mend->at)
        rocksdb_iter_destroy(mend->at);
    mend->at = rocksdb_create_iterator_cf(mend->rocks->db, mend->reading,
                                          mend->rocks->families[STORE_OBJ]);
    rocksdb_iter_seek(mend->at, (const char *)key, size);
    return mend_status(mend);
}

static enum status mend_seek(struct mend *mend, uint64_t prefix)
{
    uint8_t key[8];

    bytes_store_u64(key, prefix);
    return mend_seek_key(mend, key, HASH_PREFIX_SIZE);
}

/* Moves the iterator past an unreadable block that follows `next`. It doubles the distance until a
 * seek succeeds, and then bisects, so that only the rows in the range of that block are lost. */
static enum status mend_skip(struct mend *mend)
{
    uint8_t padded[8] = {0};
    uint64_t bad, good, step = PREFIX_STEP;
    enum status status = STATUS_CORRUPT;

    memcpy(padded, mend->next.bytes, mend->next.size < 8 ? mend->next.size : 8);
    good = bad = bytes_load_u64(padded) & ~(PREFIX_STEP - 1);
    for (; status == STATUS_CORRUPT; step *= 2) {
        if (good == -PREFIX_STEP)
            return STATUS_END;
        bad = good;
        good = step == 0 || step > -PREFIX_STEP - bad ? -PREFIX_STEP : bad + step;
        status = mend_seek(mend, good);
    }
    while (status != STATUS_IO && good - bad > PREFIX_STEP) {
        uint64_t middle = (bad + (good - bad) / 2) & ~(PREFIX_STEP - 1);

        status = mend_seek(mend, middle);
        *(status == STATUS_CORRUPT ? &bad : &good) = middle;
    }
    status = status == STATUS_IO ? status : mend_seek(mend, good);
    return status == STATUS_CORRUPT ? STATUS_IO : status; /* the same seek has just succeeded */
}

static enum status mend_keep(struct mend *mend)
{
    struct slice key, value;
    struct writer out;

    key.data = (const uint8_t *)rocksdb_iter_key(mend->at, &key.size);
    value.data = (const uint8_t *)rocksdb_iter_value(mend->at, &value.size);
    out = buffer_writer(&mend->rows, 8 + key.size + value.size);
    if (!out.data)
        return STATUS_IO;
    write_u32(&out, (uint32_t)key.size);
    write_slice(&out, key);
    write_u32(&out, (uint32_t)value.size);
    write_slice(&out, value);
    mend->rows.size += out.size;
    mend->count++;
    mend_set(&mend->next, key.data, key.size, true);
    rocksdb_iter_next(mend->at);
    return mend_status(mend);
}

/* Replaces the part from `from` to `next` by the rows that were kept. */
static bool mend_write(struct mend *mend)
{
    struct host_rocks *rocks = mend->rocks;
    rocksdb_writebatch_t *batch = rocks->settings.batch;
    rocksdb_column_family_handle_t *family = rocks->families[STORE_OBJ];
    char *error = NULL;

    rocksdb_writebatch_clear(batch);
    rocksdb_writebatch_delete_range_cf(batch, family, (const char *)mend->from.bytes,
                                       mend->from.size, (const char *)mend->next.bytes,
                                       mend->next.size);
    for (struct reader in = reader_over(buffer_slice(&mend->rows)); reader_left(&in) > 0;) {
        struct slice key = read_slice(&in, read_u32(&in));
        struct slice value = read_slice(&in, read_u32(&in));

        rocksdb_writebatch_put_cf(batch, family, (const char *)key.data, key.size,
                                  (const char *)value.data, value.size);
    }
    rocksdb_write(rocks->db, mend->unlogged, batch, &error);
    host_notify("WATCHDOG=1\nEXTEND_TIMEOUT_USEC=60000000"); /* the event loop is blocked */
    mend->from = mend->next;
    mend->rows.size = 0;
    rocksdb_free(error);
    return !error;
}

static enum status mend_flush(struct host_rocks *rocks)
{
    rocksdb_flushoptions_t *waiting = rocksdb_flushoptions_create();
    char *error = NULL;

    rocksdb_flush_cf(rocks->db, waiting, rocks->families[STORE_OBJ], &error);
    rocksdb_flushoptions_destroy(waiting);
    rocksdb_free(error);
    return error ? STATUS_IO : STATUS_OK;
}

static enum status mend_rewrite(struct mend *mend)
{
    rocksdb_readoptions_t *options = mend->reading = rocksdb_readoptions_create();
    enum status status;

    mend->unlogged = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(mend->unlogged, 1);
    rocksdb_readoptions_set_fill_cache(options, 0);
    rocksdb_readoptions_set_iterate_upper_bound(options, (const char *)mend->until.bytes,
                                                mend->until.size);
    mend->from = mend->next = mend->first;
    status = mend_seek_key(mend, mend->first.bytes, mend->first.size);
    while (status == STATUS_OK || status == STATUS_CORRUPT) {
        if (mend->rows.size >= MEND_BATCH && !mend_write(mend))
            status = STATUS_IO;
        else
            status = status == STATUS_OK ? mend_keep(mend) : mend_skip(mend);
    }
    rocksdb_iter_destroy(mend->at);
    rocksdb_readoptions_destroy(options);
    if (status == STATUS_END &&
        slice_compare(mend_slice(&mend->from), mend_slice(&mend->until)) < 0) {
        mend->next = mend->until;
        status = mend_write(mend) ? STATUS_END : STATUS_IO;
    }
    rocksdb_writeoptions_destroy(mend->unlogged);
    return status == STATUS_END ? mend_flush(mend->rocks) : status;
}

enum status host_rocks_mend(struct host_rocks *rocks, uint64_t table, uint64_t *rows)
{
    struct mend mend = {.rocks = rocks, .rows.max = SIZE_MAX / 2};
    /* RocksDB does not delete files of level 0, whose range is the whole store anyway. */
    enum status status = mend_find(&mend, table) > 0 ? mend_rewrite(&mend) : STATUS_UNSUPPORTED;
    char *error = NULL;

    buffer_close(&mend.rows);
    *rows = mend.count;
    if (status != STATUS_OK)
        return status;
    rocksdb_delete_file_in_range_cf(rocks->db, rocks->families[STORE_OBJ],
                                    (const char *)mend.first.bytes, mend.first.size,
                                    (const char *)mend.until.bytes, mend.until.size - 1, &error);
    rocksdb_free(error);
    return mend_find(&mend, table) < 0 ? STATUS_OK : STATUS_UNSUPPORTED;
}

/* --- bodies whose rows were lost */

struct mend_orphans {
    struct host_rocks *rocks;
    enum status status;
};

static bool mend_free_orphan(void *context, const struct store_row *entry)
{
    struct mend_orphans *orphans = context;
    struct store store = host_rocks_ports_blocking(orphans->rocks);
    struct store_row row = {.family = STORE_OBJ,
                            .is_delete = true,
                            .key = slice_of(entry->key.data + 1, entry->key.size - 1)};
    struct store_pin pin;
    enum status status = store.get_brief(store.context, STORE_OBJ, row.key, &pin);

    if (status == STATUS_OK)
        store.release(store.context, &pin);
    else if (status == STATUS_MISSING)
        orphans->status = store.apply(store.context, &row, 1);
    return orphans->status == STATUS_OK;
}

void host_rocks_free_orphans(struct host_rocks *rocks)
{
    struct store_range bodies = {.family = STORE_LEDGER,
                                 .from = slice_text("b"),
                                 .until = slice_text("c"),
                                 .rows_max = UINT32_MAX,
                                 .bytes_max = UINT32_MAX,
                                 .is_passing = true};

    (void)host_rocks_scan(rocks, &bodies, mend_free_orphan,
                          &(struct mend_orphans){rocks, STATUS_OK});
}
