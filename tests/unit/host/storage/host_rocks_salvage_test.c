/* host_rocks_salvage_test.c: a block of a table rots. The store opens, a scan finds the hole, and a
 * reopening copies what can be read into a new store. */
#include <dirent.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "storage/host_rocks_impl.h"
#include "scratch.h"

#define ROWS 4000u
#define BATCH 100u /* of one synced write */

static const struct host_rocks_options options = {
    .cache_size = 1u << 20, .may_refill = true, .mark_interval_ms = 0};

static struct host_rocks *open_in(const char *directory, bool *is_recovering)
{
    char detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;

    assert_int_equal(host_rocks_open(&rocks, directory, &options, is_recovering, detail),
                     STATUS_OK);
    return rocks;
}

static void put(const struct store *store, unsigned class, unsigned first, unsigned count)
{
    static uint8_t rooms[BATCH][STORE_KEY_SIZE_MAX];
    struct blob *records[BATCH];
    struct store_row rows[BATCH];
    uint8_t body[200];
    char name[16];

    assert_true(count <= BATCH);
    for (unsigned i = 0; i < count; i++) {
        unsigned number = first + i;
        uint64_t prefix =
            prefix_of(&(struct prefix_cut){.bits = 14}, number * 0x9e3779b97f4a7c15u, class);

        snprintf(name, sizeof name, "key-%u", number);
        for (size_t at = 0; at < sizeof body; at++)
            body[at] = (uint8_t)(number * 31 + at * 7);
        rows[i] = (struct store_row){.family = STORE_OBJ};
        rows[i].key = store_key_obj(prefix, slice_text("ns"), slice_text(name), rooms[i]);
        records[i] = store_record_write(STORE_OBJ, rows[i].key, slice_of(body, sizeof body));
        rows[i].value = blob_slice(records[i]);
    }
    assert_int_equal(store->apply(store->context, rows, count), STATUS_OK);
    for (unsigned i = 0; i < count; i++)
        blob_drop(&records[i]);
}

/* Fills a store and opens it again, so that its rows lie in a table. */
static void make(const char *directory, unsigned class)
{
    bool is_recovering;
    struct host_rocks *rocks = open_in(directory, &is_recovering);
    struct store store = host_rocks_ports_blocking(rocks);

    for (unsigned i = 0; i < ROWS; i += BATCH)
        put(&store, class, i, BATCH);
    host_rocks_close(rocks);
    rocks = open_in(directory, &is_recovering); /* replays its log into a table */
    assert_false(is_recovering);
    host_rocks_close(rocks);
}

/* Flips a bit of the largest table, in the middle or in its footer. */
static void rot_at(const char *directory, bool is_footer)
{
    char path[HOST_PATH_SIZE], largest[HOST_PATH_SIZE] = "";
    struct dirent *entry;
    struct stat info;
    off_t size = 0;
    DIR *entries;
    FILE *file;
    int byte;

    snprintf(path, sizeof path, "%s/db", directory);
    entries = opendir(path);
    assert_non_null(entries);
    while ((entry = readdir(entries))) {
        snprintf(path, sizeof path, "%s/db/%.60s", directory, entry->d_name);
        if (strstr(entry->d_name, ".sst") && stat(path, &info) == 0 && info.st_size > size) {
            size = info.st_size;
            memcpy(largest, path, sizeof largest);
        }
    }
    closedir(entries);
    assert_true(size > 100000);
    file = fopen(largest, "r+e");
    assert_non_null(file);
    assert_int_equal(fseek(file, is_footer ? size - 1 : size / 2, SEEK_SET), 0);
    byte = fgetc(file);
    assert_int_equal(fseek(file, -1, SEEK_CUR), 0);
    assert_true(fputc(byte ^ 1, file) != EOF);
    assert_int_equal(fclose(file), 0);
}

static void rot(const char *directory)
{
    rot_at(directory, false);
}

static bool count_row(void *context, const struct store_row *row)
{
    struct slice body;

    if (row->family == STORE_IDX)
        assert_int_equal(row->value.size, 0);
    else
        assert_int_equal(store_record_open(row->family, row->key, row->value, &body), STATUS_OK);
    ++*(unsigned *)context;
    return true;
}

static enum status count(const struct store *store, enum store_family family, unsigned *rows)
{
    struct store_range all = {
        .family = family, .rows_max = UINT32_MAX, .bytes_max = UINT32_MAX, .is_passing = true};

    *rows = 0;
    return store->scan(store->context, &all, count_row, rows);
}

static void expect_readable_rows_to_be_kept(unsigned class)
{
    char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE], aside[HOST_PATH_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;
    struct store store;
    unsigned rows, index;
    struct stat info;

    scratch_make(directory);
    make(directory, class);
    rot(directory);
    rocks = open_in(directory, &is_recovering);
    assert_false(is_recovering); /* nothing has looked at the block yet */
    store = host_rocks_ports_blocking(rocks);
    assert_int_equal(count(&store, STORE_OBJ, &rows), STATUS_CORRUPT);
    assert_true(rows < ROWS);
    assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail), STATUS_OK);
    assert_true(is_recovering);
    assert_int_equal(count(&store, STORE_OBJ, &rows), STATUS_END);
    assert_int_equal(count(&store, STORE_IDX, &index), STATUS_END);
    print_message("%u of %u rows: %s\n", rows, ROWS, detail);
    assert_true(rows < ROWS && rows > ROWS * 9 / 10); /* one block, not the table */
    assert_int_equal(index, rows);
    assert_true(host_rocks_has_lost_commits(rocks));
    put(&store, class, ROWS + 1, 1); /* and it takes writes */
    snprintf(aside, sizeof aside, "%s/db.corrupt-1", directory);
    assert_int_equal(stat(aside, &info), 0);
    host_rocks_close(rocks);
    rocks = open_in(directory, &is_recovering);
    assert_true(is_recovering); /* until it was compared with others */
    host_rocks_close(rocks);
    scratch_remove(directory);
}

TEST(test_what_can_be_read_is_kept)
{
    expect_readable_rows_to_be_kept(0);
    expect_readable_rows_to_be_kept(1); /* a namespace with replicas=1 */
}

TEST(test_a_damaged_file_below_level_0_is_removed_without_a_copy_of_the_store)
{
    char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE], aside[HOST_PATH_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;
    struct store store;
    unsigned rows;

    scratch_make(directory);
    make(directory, 0);
    rocks = open_in(directory, &is_recovering);
    rocksdb_compact_range_cf(rocks->db, rocks->families[STORE_OBJ], NULL, 0, NULL, 0);
    host_rocks_close(rocks);
    rot(directory);
    rocks = open_in(directory, &is_recovering);
    store = host_rocks_ports_blocking(rocks);
    assert_int_equal(count(&store, STORE_OBJ, &rows), STATUS_CORRUPT);
    assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail), STATUS_OK);
    assert_true(is_recovering && host_rocks_has_lost_commits(rocks));
    assert_int_not_equal(access(host_file_path(aside, directory, "db.corrupt-1"), F_OK), 0);
    assert_int_equal(count(&store, STORE_OBJ, &rows), STATUS_END);
    assert_in_range(rows, ROWS * 9 / 10, ROWS - 1);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

static void put_sys(const struct store *store, const char *name, size_t size)
{
    struct store_row row = {.family = STORE_SYS, .key = slice_text(name)};
    static uint8_t body[40000];
    struct blob *record;

    randombytes_buf_deterministic(body, size, (uint8_t[randombytes_SEEDBYTES]){0});
    record = store_record_write(STORE_SYS, row.key, slice_of(body, size));
    row.value = blob_slice(record);
    assert_int_equal(store->apply(store->context, &row, 1), STATUS_OK);
    blob_drop(&record);
}

/* The rows of the two classes are in different files. One in level 0 may have replaced any row. */
TEST(test_a_file_with_damaged_metadata_costs_only_its_range)
{
    for (int is_compacted = 0; is_compacted <= 1; is_compacted++) {
        char directory[SCRATCH_SIZE];
        struct host_rocks *rocks;
        bool is_recovering;
        struct store store;
        unsigned rows;

        scratch_make(directory);
        make(directory, 0);
        rocks = open_in(directory, &is_recovering);
        if (is_compacted)
            rocksdb_compact_range_cf(rocks->db, rocks->families[STORE_OBJ], NULL, 0, NULL, 0);
        store = host_rocks_ports_blocking(rocks);
        put(&store, 1, 0, BATCH);
        put_sys(&store, "token/a", 10);
        host_rocks_close(rocks);
        rot_at(directory, true);
        rocks = open_in(directory, &is_recovering);
        assert_true(is_recovering && host_rocks_has_lost_commits(rocks));
        store = host_rocks_ports_blocking(rocks);
        assert_int_equal(count(&store, STORE_OBJ, &rows), STATUS_END);
        assert_int_equal(rows, is_compacted ? BATCH : 0);
        assert_int_equal(count(&store, STORE_SYS, &rows), STATUS_END);
        assert_int_equal(rows, 1);
        host_rocks_close(rocks);
        scratch_remove(directory);
    }
}

static void expect_lists_to_be_kept(const char *const large[3])
{
    static const char *const kept[] = {"space/a", "token/a"};
    char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;
    struct store store;
    unsigned rows;

    scratch_make(directory);
    rocks = open_in(directory, &is_recovering);
    store = host_rocks_ports_blocking(rocks);
    for (unsigned i = 0; i < 3; i++)
        put_sys(&store, large[i], 40000);
    for (unsigned i = 0; i < 2; i++)
        put_sys(&store, kept[i], 10);
    host_rocks_close(rocks);
    host_rocks_close(open_in(directory, &is_recovering));
    rot(directory);
    rocks = open_in(directory, &is_recovering);
    store = host_rocks_ports_blocking(rocks);
    assert_int_equal(count(&store, STORE_SYS, &rows), STATUS_CORRUPT);
    assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail), STATUS_OK);
    for (unsigned i = 0; i < 2; i++) {
        struct store_pin pin = {0};

        assert_int_equal(store.get(store.context, STORE_SYS, slice_text(kept[i]), &pin), STATUS_OK);
        store.release(store.context, &pin);
    }
    host_rocks_close(rocks);
    scratch_remove(directory);
}

TEST(test_settings_and_tokens_after_a_corrupt_block_are_kept)
{
    expect_lists_to_be_kept((const char *[]){"gc/1", "gc/2", "gc/3"});
    expect_lists_to_be_kept((const char *[]){"space/1", "space/2", "space/3"});
    expect_lists_to_be_kept((const char *[]){"sums/1", "sums/2", "sums/3"});
}

TEST(test_an_interrupted_copy_of_a_store_with_several_logs_is_repeated)
{
    char directory[SCRATCH_SIZE], from[HOST_PATH_SIZE], to[HOST_PATH_SIZE], *error = NULL;
    rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
    struct host_rocks *rocks;
    bool is_recovering;
    struct store store;
    struct stat info;
    unsigned rows;

    scratch_make(directory);
    rocks = open_in(directory, &is_recovering);
    store = host_rocks_ports_blocking(rocks);
    put(&store, 0, 0, BATCH);
    rocksdb_flush_cf(rocks->db, flush, rocks->families[STORE_OBJ], &error); /* starts a new log */
    rocksdb_flushoptions_destroy(flush);
    assert_null(error);
    put(&store, 0, BATCH, BATCH);
    host_rocks_close(rocks);
    assert_int_equal(rename(host_file_path(from, directory, "db"),
                            host_file_path(to, directory, "db.salvaging")),
                     0);
    rocks = open_in(directory, &is_recovering);
    assert_true(is_recovering);
    store = host_rocks_ports_blocking(rocks);
    assert_int_equal(count(&store, STORE_OBJ, &rows), STATUS_END);
    assert_int_equal(rows, 2 * BATCH);
    assert_int_not_equal(stat(to, &info), 0);
    assert_int_equal(stat(host_file_path(to, directory, "db.corrupt-1"), &info), 0);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

TEST(test_dropping_the_caches_reveals_damage_to_a_cached_block)
{
    const struct host_rocks_options cached = {.cache_size = 64u << 20, .min_free = 1};
    struct store_range all = {.family = STORE_OBJ, .rows_max = UINT32_MAX, .bytes_max = UINT32_MAX};
    char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    struct store store;
    bool is_recovering;
    unsigned rows = 0;

    scratch_make(directory);
    make(directory, 0);
    assert_int_equal(host_rocks_open(&rocks, directory, &cached, &is_recovering, detail),
                     STATUS_OK);
    store = host_rocks_ports_blocking(rocks);
    assert_int_equal(store.scan(store.context, &all, count_row, &rows), STATUS_END);
    rot(directory);
    assert_int_equal(count(&store, STORE_OBJ, &rows), STATUS_END);
    all.family = STORE_SYS;
    all.drops_caches = true;
    assert_int_equal(store.scan(store.context, &all, count_row, &rows), STATUS_END);
    for (unsigned tries = 0; count(&store, STORE_OBJ, &rows) != STATUS_CORRUPT; tries++) {
        assert_true(tries < 2000);
        usleep(10000);
    }
    host_rocks_close(rocks);
    scratch_remove(directory);
}
