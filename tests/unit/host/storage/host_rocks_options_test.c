#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "os/host_files.h"
#include "storage/host_rocks_options.h"
#include "scratch.h"

static const struct host_rocks_budget budget = {.cache_size = 1u << 20};

TEST(test_the_settings_that_are_not_optional)
{
    struct host_rocks_settings settings;

    assert_int_equal(host_rocks_settings_init(&settings, budget, true), STATUS_OK);
    host_rocks_settings_mode(&settings, HOST_ROCKS_ABSOLUTE, true);
    assert_int_equal(rocksdb_options_get_paranoid_checks(settings.plain), 1);
    assert_int_equal(rocksdb_options_get_info_log_level(settings.plain), 4);
    assert_int_equal(rocksdb_options_get_manual_wal_flush(settings.plain), 0);
    assert_int_equal(rocksdb_options_get_recycle_log_file_num(settings.plain), 0);
    assert_int_equal(rocksdb_options_get_allow_mmap_reads(settings.plain), 0);
    assert_int_equal(rocksdb_options_get_max_open_files(settings.plain), host_files_of_store());
    assert_int_equal(rocksdb_options_get_wal_recovery_mode(settings.plain), 1);
    assert_int_equal(rocksdb_options_get_create_if_missing(settings.plain), 1);
    assert_int_equal(rocksdb_options_get_enable_blob_files(settings.plain), 0);
    assert_int_equal(rocksdb_options_get_enable_blob_files(settings.objects), 1);
    assert_int_equal(rocksdb_options_get_min_blob_size(settings.objects), 512);
    host_rocks_settings_mode(&settings, HOST_ROCKS_POINT_IN_TIME, false);
    assert_int_equal(rocksdb_options_get_wal_recovery_mode(settings.plain), 2);
    assert_int_equal(rocksdb_options_get_create_if_missing(settings.plain), 0);
    assert_int_equal(rocksdb_options_get_create_missing_column_families(settings.plain), 0);
    /* choosing a mode goes through the library's text parser: nothing else may change */
    assert_int_equal(rocksdb_options_get_paranoid_checks(settings.plain), 1);
    assert_int_equal(rocksdb_options_get_info_log_level(settings.plain), 4);
    assert_int_equal(rocksdb_writeoptions_get_sync(settings.write), 1);
    assert_int_equal(rocksdb_readoptions_get_verify_checksums(settings.read_cached), 1);
    assert_int_equal(rocksdb_readoptions_get_read_tier(settings.read_cached), 1);
    assert_int_equal(rocksdb_readoptions_get_read_tier(settings.read_blocking), 0);
    host_rocks_settings_close(&settings);
}

TEST(test_flushes_and_compactions_have_a_lower_priority)
{
    int own = getpriority(PRIO_PROCESS, 0), wanted = own + 7 < 19 ? own + 7 : 19, lowered = 0;
    struct host_rocks_settings settings;
    struct dirent *thread;
    DIR *threads;

    assert_int_equal(host_rocks_settings_init(&settings, budget, true), STATUS_OK);
    threads = opendir("/proc/self/task");
    assert_non_null(threads);
    while ((thread = readdir(threads)))
        lowered += getpriority(PRIO_PROCESS, (id_t)strtoul(thread->d_name, NULL, 10)) == wanted;
    closedir(threads);
    assert_true(lowered >= 3);
    assert_int_equal(getpriority(PRIO_PROCESS, 0), own);
    host_rocks_settings_close(&settings);
}

/* Shorter than eight bytes, alike in the first eight, and with bytes that are no ASCII. */
static const char *const ordered[] = {
    "a",           "a\x01", "abcdefg",     "abcdefgh", "abcdefgh\x01",    "abcdefgh\xff",
    "abcdefg\x80", "b",     "\x80zzzzzzz", "\xff",     "\xff\xff\xff\xff"};

/* What was written in our order is opened in the library's own, and each key is where it looks. */
TEST(test_our_order_is_the_librarys)
{
    enum { COUNT = sizeof ordered / sizeof *ordered };
    struct host_rocks_settings settings;
    rocksdb_options_t *plain = rocksdb_options_create();
    rocksdb_iterator_t *iterator;
    char path[SCRATCH_SIZE], *error = NULL;
    rocksdb_t *db;

    scratch_make(path);
    assert_int_equal(host_rocks_settings_init(&settings, budget, true), STATUS_OK);
    rocksdb_options_set_create_if_missing(settings.objects, 1);
    db = rocksdb_open(settings.objects, path, &error);
    assert_null(error);
    for (size_t i = 0; i < COUNT; i++) {
        const char *key = ordered[i * 7 % COUNT];

        rocksdb_put(db, settings.write, key, strlen(key), "v", 1, &error);
        assert_null(error);
    }
    rocksdb_close(db);
    db = rocksdb_open(plain, path, &error);
    assert_null(error);
    iterator = rocksdb_create_iterator(db, settings.read_blocking);
    rocksdb_iter_seek_to_first(iterator);
    for (size_t i = 0; i < COUNT; i++, rocksdb_iter_next(iterator)) {
        size_t size;
        const char *key = rocksdb_iter_key(iterator, &size);

        assert_int_equal(size, strlen(ordered[i]));
        assert_memory_equal(key, ordered[i], size);
    }
    assert_false(rocksdb_iter_valid(iterator));
    rocksdb_iter_destroy(iterator);
    rocksdb_close(db);
    rocksdb_options_destroy(plain);
    host_rocks_settings_close(&settings);
    scratch_remove(path);
}
