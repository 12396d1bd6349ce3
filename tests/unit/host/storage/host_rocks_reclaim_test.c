/* host_rocks_reclaim_test.c: deleted rows give their disk space back. */
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "storage/host_rocks_impl.h"
#include "scratch.h"

#define MIB (UINT64_C(1) << 20)
#define DATA (6 * MIB)

static struct host_rocks *opened(const char *directory, uint64_t min_free)
{
    const struct host_rocks_options options = {.cache_size = 8 * MIB, .min_free = min_free};
    char detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;

    assert_int_equal(host_rocks_open(&rocks, directory, &options, &is_recovering, detail),
                     STATUS_OK);
    assert_false(is_recovering);
    return rocks;
}

static uint64_t size_on_disk(const struct host_rocks *rocks)
{
    DIR *files = opendir(rocks->database);
    const struct dirent *file;
    struct stat info;
    uint64_t size = 0;

    assert_non_null(files);
    while ((file = readdir(files)))
        if (fstatat(dirfd(files), file->d_name, &info, 0) == 0)
            size += (uint64_t)info.st_size;
    closedir(files);
    return size;
}

/* A deleted file keeps its disk space for as long as it is open. */
static void has_no_deleted_files_open(void)
{
    DIR *files = opendir("/proc/self/fd");
    const struct dirent *file;

    assert_non_null(files);
    while ((file = readdir(files))) {
        char path[HOST_PATH_SIZE] = "";

        if (readlinkat(dirfd(files), file->d_name, path, sizeof path - 1) > 0)
            assert_null(strstr(path, ".blob (deleted)"));
    }
    closedir(files);
}

/* Writes DATA bytes in values of `size`, or deletes three of every four of them. */
static void change(struct host_rocks *rocks, uint32_t size, bool is_delete)
{
    static uint8_t value[65536], keys[DATA / 256][8];
    static struct store_row rows[DATA / 256];
    struct store store = host_rocks_ports(rocks);
    uint32_t count = 0;

    for (uint32_t i = 0; i < DATA / size; i++) {
        bytes_store_u64(keys[i], i);
        if (!is_delete || i % 4 != 0)
            rows[count++] = (struct store_row){.family = STORE_OBJ,
                                               .is_delete = is_delete,
                                               .replaced = is_delete ? size : 0,
                                               .key = slice_of(keys[i], 8),
                                               .value = slice_of(value, is_delete ? 0 : size)};
    }
    assert_int_equal(store.apply(store.context, rows, count), STATUS_OK);
}

static void has_a_quarter(struct host_rocks *rocks, uint32_t size)
{
    struct store store = host_rocks_ports_blocking(rocks);

    for (uint32_t i = 0; i < DATA / size; i++) {
        struct store_pin pin = {0};
        uint8_t key[8];

        bytes_store_u64(key, i);
        assert_int_equal(store.get(store.context, STORE_OBJ, slice_of(key, 8), &pin),
                         i % 4 == 0 ? STATUS_OK : STATUS_MISSING);
        assert_int_equal(pin.value.size, i % 4 == 0 ? size : 0);
        store.release(store.context, &pin);
    }
}

static bool has_text_on_disk(const struct host_rocks *rocks, const char *text)
{
    static char bytes[2 * DATA];
    DIR *files = opendir(rocks->database);
    const struct dirent *file;
    bool is_found = false;

    while (!is_found && (file = readdir(files))) {
        int fd = openat(dirfd(files), file->d_name, O_RDONLY | O_CLOEXEC);
        ssize_t size = read(fd, bytes, sizeof bytes);

        is_found = size > 0 && memmem(bytes, (size_t)size, text, strlen(text));
        close(fd);
    }
    closedir(files);
    return is_found;
}

/* The value is in a table, or in a blob file that is nearly all live. */
TEST(test_a_purged_value_leaves_the_files_even_after_a_restart)
{
    for (size_t size = 100; size <= 4000; size *= 40) {
        static const char secret[4000] = "a leaked secret";
        struct store_row row = {
            .family = STORE_OBJ, .key = slice_text("key"), .value = slice_of(secret, size)};
        char directory[SCRATCH_SIZE];
        struct host_rocks *rocks;

        scratch_make(directory);
        rocks = opened(directory, 0);
        change(rocks, 65536, false);
        assert_int_equal(host_rocks_ports(rocks).apply(rocks, &row, 1), STATUS_OK);
        host_rocks_reclaim_pass(rocks);
        row.value = slice_text("tombstone");
        row.is_purge = true;
        assert_int_equal(host_rocks_ports(rocks).apply(rocks, &row, 1), STATUS_OK);
        assert_true(has_text_on_disk(rocks, secret));
        host_rocks_close(rocks);
        rocks = opened(directory, 1);
        for (unsigned tries = 0; rocks->reclaim.purges > 0; tries++) {
            assert_true(tries < 2000);
            usleep(10000);
        }
        assert_false(has_text_on_disk(rocks, secret));
        host_rocks_close(rocks);
        scratch_remove(directory);
    }
}

/* Values in tables, then in a blob file that keeps some live ones. A restart comes in between. */
TEST(test_a_pass_frees_what_was_deleted)
{
    for (uint32_t size = 256; size <= 65536; size *= 16) {
        char directory[SCRATCH_SIZE];
        struct host_rocks *rocks;

        scratch_make(directory);
        rocks = opened(directory, 0);
        change(rocks, size, false);
        host_rocks_reclaim_pass(rocks);
        change(rocks, size, true);
        host_rocks_close(rocks);
        rocks = opened(directory, 0);
        assert_int_equal(rocks->reclaim.deleted, DATA / 4 * 3);
        assert_true(size_on_disk(rocks) > DATA);
        host_rocks_reclaim_pass(rocks);
        assert_in_range(size_on_disk(rocks), DATA / 4, DATA / 4 + MIB / 2);
        assert_int_equal(rocks->reclaim.deleted, 0);
        has_no_deleted_files_open();
        has_a_quarter(rocks, size);
        host_rocks_close(rocks);
        rocks = opened(directory, 64 * MIB); /* the thread starts and stops */
        host_rocks_close(rocks);
        scratch_remove(directory);
    }
}

TEST(test_versions_that_never_leave_the_memtable_are_no_garbage)
{
    static uint8_t value[65536];
    struct store_row row = {
        .family = STORE_OBJ, .key = slice_text("a queue's root"), .replaced = sizeof value};
    char directory[SCRATCH_SIZE];
    struct host_rocks *rocks;
    struct store store;

    scratch_make(directory);
    rocks = opened(directory, 0);
    store = host_rocks_ports(rocks);
    for (unsigned i = 0; i < 100; i++) {
        row.value = slice_of(value, i % 2 ? sizeof value : 1000);
        assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
    }
    assert_in_range(rocks->reclaim.blobs_added, sizeof value, 2 * sizeof value);
    assert_in_range(rocks->reclaim.deleted, 1, 2 * sizeof value);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

TEST(test_a_row_that_is_rewritten_and_then_deleted_counts_as_deleted)
{
    static uint8_t value[20000];
    struct store_row row = {.family = STORE_OBJ,
                            .key = slice_text("a job"),
                            .value = slice_of(value, sizeof value),
                            .replaced = sizeof value};
    char directory[SCRATCH_SIZE];
    struct host_rocks *rocks;
    struct store store;

    scratch_make(directory);
    rocks = opened(directory, 0);
    store = host_rocks_ports(rocks);
    assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
    assert_int_equal(rocks->reclaim.deleted, 0);
    row.is_delete = true;
    assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
    assert_int_equal(rocks->reclaim.deleted, sizeof value);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

static bool is_due(uint64_t deleted, uint64_t replaced, uint64_t size, bool is_low)
{
    return host_rocks_reclaim_is_due(
        &(struct host_reclaim_state){deleted * MIB, replaced * MIB, size * MIB, is_low, 0, 0});
}

TEST(test_a_pass_is_due_when_it_frees_enough)
{
    assert_false(is_due(0, 5000, 100, false)); /* RocksDB compacts overwritten rows by itself */
    assert_false(is_due(3, 3, 3, false));
    assert_false(is_due(50, 50, 1000, false));
    assert_true(is_due(100, 100, 1000, false));
    assert_false(is_due(0, 0, 1000, true));
    assert_true(is_due(0, 1, 1000, true));
}

TEST(test_a_pass_waits_while_new_data_replaces_the_deleted)
{
    struct host_reclaim_state seen = {.deleted = 200 * MIB, .size = 1000 * MIB, .inflow = 10 * MIB};

    assert_false(host_rocks_reclaim_is_due(&seen));
    seen.inflow = MIB;
    assert_true(host_rocks_reclaim_is_due(&seen));
    seen.inflow = 100 * MIB;
    seen.deleted = 400 * MIB;
    assert_true(host_rocks_reclaim_is_due(&seen));
    seen.deleted = 0;
    seen.purges = 1;
    assert_true(host_rocks_reclaim_is_due(&seen));
}
