#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>
#include <rocksdb/c.h>

#include "test.h"
#include "bytes.h"
#include "storage/host_rocks_impl.h"
#include "scratch.h"

static const struct host_rocks_options refill = {
    .cache_size = 4u << 20, .is_compressed = true, .may_refill = true, .mark_interval_ms = 0};
static const struct host_rocks_options no_refill = {
    .cache_size = 4u << 20, .is_compressed = true, .may_refill = false, .mark_interval_ms = 0};

static enum status open_in(const char *directory, struct host_rocks **rocks, bool *is_recovering)
{
    char detail[HOST_DETAIL_SIZE];

    return host_rocks_open(rocks, directory, &refill, is_recovering, detail);
}

static enum status put(struct host_rocks *rocks, const char *key, const char *value)
{
    struct store store = host_rocks_ports(rocks);
    struct store_row row = {.family = STORE_OBJ,
                            .is_delete = false,
                            .key = slice_text(key),
                            .value = slice_text(value)};

    return store.apply(store.context, &row, 1);
}

static enum status get(const struct store *store, const char *key, const char *value)
{
    struct store_pin pin = {.handle = NULL};
    enum status status = store->get(store->context, STORE_OBJ, slice_text(key), &pin);

    if (status != STATUS_OK)
        return status;
    assert_true(slice_equal(pin.value, slice_text(value)));
    store->release(store->context, &pin);
    assert_null(pin.handle);
    return STATUS_OK;
}

TEST(test_one_opener)
{
    char directory[SCRATCH_SIZE];
    struct host_rocks *rocks, *second;
    bool is_recovering;

    scratch_make(directory);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_int_equal(open_in(directory, &second, &is_recovering), STATUS_BUSY);
    assert_null(second);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

static void overwrite(const char *directory, const char *name, const char *bytes)
{
    char path[HOST_PATH_SIZE];

    snprintf(path, sizeof path, "%s/db", directory);
    assert_int_equal(host_file_replace(path, name, slice_text(bytes)), STATUS_OK);
}

TEST(test_damage_is_refused_or_set_aside)
{
    char directory[SCRATCH_SIZE], path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    struct store store;
    bool is_recovering;

    scratch_make(directory);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_int_equal(put(rocks, "key", "value"), STATUS_OK);
    host_rocks_close(rocks);
    overwrite(directory, "CURRENT", "MANIFEST-999999\n");

    assert_int_equal(host_rocks_open(&rocks, directory, &no_refill, &is_recovering, detail),
                     STATUS_CORRUPT);
    assert_int_equal(host_rocks_open(&rocks, directory, &refill, &is_recovering, detail),
                     STATUS_OK);
    assert_true(is_recovering);
    assert_true(host_rocks_has_lost_commits(rocks));
    assert_non_null(strstr(detail, "db.corrupt-1"));
    snprintf(path, sizeof path, "%s/db.corrupt-1/CURRENT", directory);
    assert_int_equal(access(path, F_OK), 0);
    store = host_rocks_ports(rocks);
    assert_int_equal(get(&store, "key", ""), STATUS_MISSING);
    host_rocks_close(rocks);

    /* it stays in recovery until somebody says that it was compared with others */
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_true(is_recovering && host_rocks_has_lost_commits(rocks));
    host_rocks_settle(rocks, true);
    host_rocks_close(rocks); /* a full disk has kept the core from storing the loss */
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_true(is_recovering && host_rocks_has_lost_commits(rocks));
    host_rocks_settle(rocks, true);
    assert_int_equal(put(rocks, "key", "again"), STATUS_OK);
    host_rocks_close(rocks);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_false(is_recovering);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

/* A directory whose db was put back from yesterday: the mark remembers more. */
TEST(test_an_older_copy_is_noticed)
{
    char directory[SCRATCH_SIZE], copy[SCRATCH_SIZE], path[HOST_PATH_SIZE], from[HOST_PATH_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;

    scratch_make(directory);
    scratch_make(copy);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_int_equal(put(rocks, "one", "1"), STATUS_OK);
    host_rocks_close(rocks);
    scratch_copy(directory, copy);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_int_equal(put(rocks, "two", "2"), STATUS_OK);
    host_rocks_close(rocks);
    snprintf(path, sizeof path, "%s/mark", copy);
    snprintf(from, sizeof from, "%s/mark", directory);
    assert_int_equal(rename(from, path), 0);
    assert_int_equal(open_in(copy, &rocks, &is_recovering), STATUS_OK);
    assert_true(is_recovering && host_rocks_has_lost_commits(rocks));
    host_rocks_close(rocks);
    scratch_remove(directory);
    scratch_remove(copy);
}

static void shorten_log(const char *directory)
{
    char path[HOST_PATH_SIZE], newest[256] = "";
    static uint8_t bytes[1u << 20];
    size_t size;
    DIR *files;

    snprintf(path, sizeof path, "%s/db", directory);
    files = opendir(path);
    assert_non_null(files);
    for (struct dirent *file; (file = readdir(files));)
        if (strstr(file->d_name, ".log") && strcmp(file->d_name, newest) > 0)
            snprintf(newest, sizeof newest, "%s", file->d_name);
    closedir(files);
    snprintf(path, sizeof path, "%s/db/%s", directory, newest);
    assert_int_equal(host_file_read(path, bytes, sizeof bytes, &size), STATUS_OK);
    while (size > 0 && bytes[size - 1] == 0) /* the padding */
        size--;
    assert_int_equal(truncate(path, (off_t)size - 3), 0);
}

/* An older version leaves no SYNCED, or that of an earlier process. */
TEST(test_S2_a_short_log_is_torn_only_if_its_writer_kept_synced)
{
    enum { CURRENT, MISSING, OUTDATED };

    for (unsigned kind = CURRENT; kind <= OUTDATED; kind++) {
        char directory[SCRATCH_SIZE], copy[SCRATCH_SIZE], path[HOST_PATH_SIZE];
        uint8_t synced[64];
        struct host_rocks *rocks;
        bool is_recovering;
        size_t size;

        scratch_make(directory);
        scratch_make(copy);
        snprintf(path, sizeof path, "%s/db/SYNCED", directory);
        for (unsigned run = 0; run < 2; run++) {
            assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
            assert_int_equal(put(rocks, "one", "1"), STATUS_OK);
            if (run == 0 || kind == CURRENT)
                assert_int_equal(host_file_read(path, synced, sizeof synced, &size), STATUS_OK);
            if (run == 0)
                host_rocks_close(rocks);
        }
        rocks->options.mark_interval_ms = 3600000;
        assert_int_equal(put(rocks, "two", "2"), STATUS_OK);
        scratch_copy(directory, copy);
        host_rocks_close(rocks);
        shorten_log(copy);
        snprintf(path, sizeof path, "%s/db/SYNCED", copy);
        assert_int_equal(unlink(path), 0);
        snprintf(path, sizeof path, "%s/db", copy);
        if (kind != MISSING)
            assert_int_equal(host_file_replace(path, "SYNCED", slice_of(synced, size)), STATUS_OK);
        assert_int_equal(open_in(copy, &rocks, &is_recovering), STATUS_OK);
        assert_int_equal(is_recovering, kind != CURRENT);
        host_rocks_close(rocks);
        scratch_remove(directory);
        scratch_remove(copy);
    }
}

/* Written by a later version with one more family: not damage, nothing is set aside. */
TEST(test_a_newer_store_is_refused)
{
    char directory[SCRATCH_SIZE], path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_column_family_handle_t *family;
    struct host_rocks *rocks;
    rocksdb_t *db;
    char *error = NULL;
    bool is_recovering;

    scratch_make(directory);
    snprintf(path, sizeof path, "%s/db", directory);
    rocksdb_options_set_create_if_missing(options, 1);
    db = rocksdb_open(options, path, &error);
    assert_null(error);
    family = rocksdb_create_column_family(db, options, "later", &error);
    assert_null(error);
    rocksdb_column_family_handle_destroy(family);
    rocksdb_close(db);
    rocksdb_options_destroy(options);
    assert_int_equal(host_rocks_open(&rocks, directory, &refill, &is_recovering, detail),
                     STATUS_UNSUPPORTED);
    snprintf(path, sizeof path, "%s/db.corrupt-1", directory);
    assert_int_equal(access(path, F_OK), -1);
    scratch_remove(directory);
}

TEST(test_reopen_keeps_ports_and_pins)
{
    char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE];
    struct store_pin pin = {.handle = NULL};
    struct host_rocks *rocks;
    struct store store;
    bool is_recovering;

    scratch_make(directory);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_int_equal(put(rocks, "key", "value"), STATUS_OK);
    assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail), STATUS_OK);
    assert_false(is_recovering);
    store = host_rocks_ports_blocking(rocks);
    assert_int_equal(store.get(store.context, STORE_OBJ, slice_text("key"), &pin), STATUS_OK);
    assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail), STATUS_OK);
    assert_true(slice_equal(pin.value, slice_text("value")));
    store.release(store.context, &pin);
    assert_int_equal(get(&store, "key", "value"), STATUS_OK);
    assert_int_equal(put(rocks, "key", "other"), STATUS_OK);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

static unsigned seal_format(struct host_rocks *rocks)
{
    size_t size = 0;
    char *error = NULL;
    char *seal =
        rocksdb_get_cf(rocks->db, rocks->settings.read_blocking, rocks->families[FAMILY_DEFAULT],
                       SEAL_KEY, sizeof SEAL_KEY - 1, &size, &error);
    unsigned format = size == SEAL_SIZE ? (uint8_t)seal[SEAL_SIZE - 1] : 0;

    rocksdb_free(seal);
    return format;
}

TEST(test_every_earlier_format_is_migrated)
{
    const struct store_row marker = {
        .family = STORE_SYS, .key = slice_text("together"), .value = slice_text("1")};
    const struct store_row row = {.family = STORE_OBJ, .key = slice_text("a")};

    for (uint8_t format = FORMAT_OLDEST; format < STORE_FORMAT; format++) {
        char directory[SCRATCH_SIZE];
        struct host_rocks *rocks;
        struct store_pin pin;
        struct store store;
        bool is_recovering;

        scratch_make(directory);
        assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
        rocks->format = format;
        store = host_rocks_ports(rocks);
        assert_int_equal(store.apply(store.context, &marker, 1), STATUS_OK);
        assert_int_equal(put(rocks, "a", "one"), STATUS_OK);
        assert_int_equal(seal_format(rocks), format);
        host_rocks_close(rocks);
        assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
        store = host_rocks_ports(rocks);
        assert_false(is_recovering);
        assert_int_equal(seal_format(rocks), STORE_FORMAT);
        assert_int_equal(host_rocks_get_by(rocks, rocks->settings.read_blocking, &marker, &pin),
                         STATUS_MISSING);
        assert_int_equal(host_rocks_get_by(rocks, rocks->settings.read_blocking, &row, &pin),
                         STATUS_OK);
        store.release(store.context, &pin);
        host_rocks_close(rocks);
        scratch_remove(directory);
    }
}

/* Rows are spelled by the format of the whole store; the first one had no number in its seal. */
TEST(test_another_format_is_refused)
{
    static const char seals[][SEAL_SIZE] = {{0, 0, 0, 0, 0, 0, 0, 7},
                                            {0, 0, 0, 0, 0, 0, 0, 7, STORE_FORMAT + 1}};

    for (size_t i = 0; i < 2; i++) {
        char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE], *error = NULL;
        struct host_rocks *rocks;
        bool is_recovering;

        scratch_make(directory);
        assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
        assert_int_equal(put(rocks, "a", "one"), STATUS_OK);
        assert_int_equal(seal_format(rocks), STORE_FORMAT);
        rocksdb_put_cf(rocks->db, rocks->settings.write, rocks->families[FAMILY_DEFAULT], SEAL_KEY,
                       sizeof SEAL_KEY - 1, seals[i], 8 + i, &error);
        assert_null(error);
        host_rocks_close(rocks);
        assert_int_equal(host_rocks_open(&rocks, directory, &refill, &is_recovering, detail),
                         STATUS_UNSUPPORTED);
        assert_non_null(strstr(detail, "is not in storage format"));
        scratch_remove(directory);
    }
}

TEST(test_a_running_peer_replaces_its_store_three_times_an_hour)
{
    char directory[SCRATCH_SIZE], path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;

    scratch_make(directory);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    for (unsigned i = 0; i < 4; i++) {
        if (i == 1)
            rocks->is_damaged = true; /* as after a failed compaction */
        else
            overwrite(directory, "CURRENT", "MANIFEST-999999\n");
        assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail),
                         i < 3 ? STATUS_OK : STATUS_CORRUPT);
    }
    assert_non_null(strstr(detail, "already been replaced 3 times"));
    assert_int_equal(host_file_find(host_file_path(path, directory, "db.corrupt-4")),
                     STATUS_MISSING);
    rocks->replaced_ms -= 3600000;
    assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail), STATUS_OK);
    host_rocks_close(rocks);
    scratch_remove(directory);
}
