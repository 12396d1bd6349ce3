/* host_rocks_files_test.c: the real store after its log was torn, truncated or damaged. */
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "scratch.h"
#include "storage/host_rocks.h"

/* `mark` is not written while the store is open, as within one second in the daemon. */
static const struct host_rocks_options options = {
    .cache_size = 4u << 20, .may_refill = true, .mark_interval_ms = 3600000};

static char directory[SCRATCH_SIZE], log_path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
static uint8_t value[100000];
static off_t first_end, second_end; /* of the two records in the log */

static off_t find_log(const char *in)
{
    char database[HOST_PATH_SIZE];
    DIR *entries = opendir(host_file_path(database, in, "db"));
    struct stat info;

    assert_non_null(entries);
    for (const struct dirent *entry; (entry = readdir(entries));)
        if (strstr(entry->d_name, ".log")) /* a new store has only one */
            assert_non_null(host_file_path(log_path, database, entry->d_name));
    closedir(entries);
    assert_int_equal(stat(log_path, &info), 0);
    return info.st_size;
}

static void put(struct host_rocks *rocks, const char *key)
{
    struct store store = host_rocks_ports(rocks);
    struct store_row row = {
        .family = STORE_OBJ, .key = slice_text(key), .value = slice_of(value, sizeof value)};

    assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
}

/* Leaves in `directory` the files of a process that was killed during or after its second write. */
static void crash(bool is_second_acknowledged)
{
    char running[SCRATCH_SIZE], complete_log[HOST_PATH_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;

    memset(value, 'v', sizeof value);
    scratch_make(running);
    scratch_make(directory);
    assert_int_equal(host_rocks_open(&rocks, running, &options, &is_recovering, detail), STATUS_OK);
    put(rocks, "first");
    first_end = find_log(running);
    if (!is_second_acknowledged)
        scratch_copy(running, directory);
    put(rocks, "second");
    second_end = find_log(running);
    if (is_second_acknowledged)
        scratch_copy(running, directory);
    host_rocks_close(rocks);
    memcpy(complete_log, log_path, sizeof log_path);
    (void)find_log(directory);
    assert_int_equal(rename(complete_log, log_path), 0);
    scratch_remove(running);
}

static void overwrite(off_t at, uint8_t byte, size_t size)
{
    int fd = open(log_path, O_WRONLY | O_CLOEXEC);

    memset(value, byte, size);
    assert_int_equal(pwrite(fd, value, size, at), size);
    close(fd);
}

enum outcome_of_open { HEALTHY, RECOVERING, LOST };

/* A restart must come to the same result, although the first open has replaced the log. */
static void expect(enum outcome_of_open outcome)
{
    for (unsigned start = 0; start < 2; start++) {
        struct store_pin pin = {.handle = NULL};
        struct host_rocks *rocks;
        struct store store;
        bool is_recovering;

        assert_int_equal(host_rocks_open(&rocks, directory, &options, &is_recovering, detail),
                         STATUS_OK);
        assert_int_equal(is_recovering, outcome != HEALTHY);
        assert_int_equal(host_rocks_has_lost_commits(rocks), outcome == LOST);
        assert_int_equal(strstr(detail, "unfinished write") != NULL, outcome == HEALTHY && !start);
        store = host_rocks_ports_blocking(rocks);
        assert_int_equal(store.get(store.context, STORE_OBJ, slice_text("first"), &pin), STATUS_OK);
        store.release(store.context, &pin);
        assert_int_equal(store.get(store.context, STORE_OBJ, slice_text("second"), &pin),
                         STATUS_MISSING);
        host_rocks_close(rocks);
    }
    scratch_remove(directory);
}

TEST(test_S3_a_torn_log_needs_no_recovery)
{
    crash(false);
    assert_int_equal(truncate(log_path, second_end - 1), 0);
    expect(HEALTHY);
    crash(false);
    assert_int_equal(truncate(log_path, first_end + 3), 0);
    expect(HEALTHY);
    crash(false);
    overwrite((first_end / 4096 + 2) * 4096, 0, 4096);
    expect(HEALTHY);
}

TEST(test_S2_the_loss_of_an_acknowledged_write_is_found)
{
    crash(true);
    assert_int_equal(truncate(log_path, second_end - 1), 0);
    expect(LOST);
    crash(true);
    assert_int_equal(truncate(log_path, first_end), 0);
    expect(LOST);
    crash(true);
    overwrite((first_end / 4096 + 2) * 4096, 0, 4096);
    expect(LOST);
}

TEST(test_S1_a_damaged_last_record_may_have_been_acknowledged)
{
    crash(false);
    overwrite(second_end - 1000, 'w', 1);
    expect(RECOVERING);
}
