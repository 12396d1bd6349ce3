/* store_error_test.c: an I/O error during an open is no evidence of damage. Each system call with
 * which an open reads the store fails in turn. The open must then fail or find the whole store,
 * and must leave it whole for the next open.
 *
 * This program defines those functions of the C library, so RocksDB calls them too. */
#undef _FORTIFY_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "scratch.h"
#include "storage/host_rocks.h"

#define ROWS 3u

static const struct host_rocks_options options = {.cache_size = 4u << 20, .may_refill = true};

static struct {
    atomic_int countdown; /* the call that brings this to 0 fails */
    int error;
    bool is_lasting;  /* the same function then keeps failing */
    const char *only; /* if set, only this function fails, and only on a directory */
    const char *_Atomic failed;
    char directory[SCRATCH_SIZE];
} fault;

static bool fails(const char *function, const char *path)
{
    if (fault.error == 0 || (path && strncmp(path, fault.directory, strlen(fault.directory)) != 0))
        return false;
    if (fault.only && (strcmp(function, fault.only) != 0 || strcmp(strrchr(path, '/'), "/db") != 0))
        return false;
    if (--fault.countdown == 0)
        fault.failed = function;
    else if (!fault.is_lasting || fault.failed != function)
        return false;
    /* RocksDB asserts that access(2) fails only in the documented ways. */
    errno = fault.error == EMFILE && !strstr(function, "open") ? ENOMEM : fault.error;
    return true;
}

static bool fails_on(const char *function, int fd)
{
    char link[32], path[HOST_PATH_SIZE] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return fault.error != 0 && readlink(link, path, sizeof path - 1) > 0 && fails(function, path);
}

#define NEXT(function) (__extension__(__typeof__(&(function))) dlsym(RTLD_NEXT, #function))

int stat(const char *path, struct stat *info)
{
    return fails("stat", path) ? -1 : NEXT(stat)(path, info);
}

int lstat(const char *path, struct stat *info)
{
    return fails("lstat", path) ? -1 : NEXT(lstat)(path, info);
}

int access(const char *path, int mode)
{
    return fails("access", path) ? -1 : NEXT(access)(path, mode);
}

int open(const char *path, int flags, ...)
{
    va_list rest;
    mode_t mode;

    va_start(rest, flags);
    mode = flags & O_CREAT ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    if ((flags & O_ACCMODE) == O_RDONLY && fails("open", path))
        return -1;
    return NEXT(open)(path, flags, mode);
}

DIR *opendir(const char *path)
{
    return fails("opendir", path) ? NULL : NEXT(opendir)(path);
}

struct dirent *readdir(DIR *entries)
{
    /* Only the end of a listing fails, so that the cases do not multiply with the files. */
    struct dirent *entry = NEXT(readdir)(entries);
    int error = errno;

    if (entry || !fails_on("readdir", dirfd(entries)))
        errno = error;
    return entry;
}

ssize_t read(int fd, void *into, size_t size)
{
    return fails_on("read", fd) ? -1 : NEXT(read)(fd, into, size);
}

ssize_t pread(int fd, void *into, size_t size, off_t at)
{
    return fails_on("pread", fd) ? -1 : NEXT(pread)(fd, into, size, at);
}

/* Durability is not under test, and syncs would take most of the time. */
int fsync(int fd)
{
    (void)fd;
    return 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}

static struct slice row_key(unsigned number, uint8_t buffer[STORE_KEY_SIZE_MAX])
{
    return store_key_obj((uint64_t)number << 60, slice_text("ns"), slice_text("key"), buffer);
}

/* Each open moves the previous row from the log into a table. */
static void make_store(const char *directory)
{
    for (unsigned i = 0; i < ROWS; i++) {
        uint8_t key[STORE_KEY_SIZE_MAX], body[1000] = {0};
        struct store_row row = {.family = STORE_OBJ, .key = row_key(i, key)};
        struct blob *record = store_record_write(STORE_OBJ, row.key, slice_of(body, sizeof body));
        char detail[HOST_DETAIL_SIZE];
        struct host_rocks *rocks;
        struct store store;
        bool is_recovering;

        assert_int_equal(host_rocks_open(&rocks, directory, &options, &is_recovering, detail),
                         STATUS_OK);
        store = host_rocks_ports(rocks);
        row.value = blob_slice(record);
        assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
        blob_drop(&record);
        host_rocks_close(rocks);
    }
}

static unsigned count_rows(struct host_rocks *rocks)
{
    struct store store = host_rocks_ports_blocking(rocks);
    unsigned count = 0;

    for (unsigned i = 0; i < ROWS; i++) {
        uint8_t key[STORE_KEY_SIZE_MAX];
        struct store_pin pin = {.handle = NULL};

        count += store.get(store.context, STORE_OBJ, row_key(i, key), &pin) == STATUS_OK;
        store.release(store.context, &pin);
    }
    return count;
}

/* Opens a copy of `original` while a call fails. Returns false if there were fewer calls. */
static bool open_with_fault(const char *original, int call, bool is_damaged)
{
    static const int errors[] = {EIO, EACCES, EMFILE};
    char detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;
    enum status status;

    scratch_make(fault.directory);
    scratch_copy(original, fault.directory);
    fault.countdown = call / 6 + 1;
    fault.is_lasting = call % 2;
    fault.failed = NULL;
    fault.error = errors[call % 3];
    status = host_rocks_open(&rocks, fault.directory, &options, &is_recovering, detail);
    fault.error = 0;
    if (status != STATUS_OK && status != STATUS_CORRUPT && fault.failed)
        status = host_rocks_open(&rocks, fault.directory, &options, &is_recovering, detail);
    if (status != STATUS_OK || is_recovering != is_damaged || count_rows(rocks) != ROWS)
        fail_msg("case %d, %s fails with %s: %s", call, fault.failed, strerror(errors[call % 3]),
                 detail);
    host_rocks_close(rocks);
    scratch_remove(fault.directory);
    return fault.failed != NULL;
}

/* Each call has six cases: three errors, once or lasting. ERROR_STEP=1 runs them all. */
static void open_with_faults(const char *original, bool is_damaged)
{
    const char *text = getenv("ERROR_STEP");
    int step = fault.only ? 6 : text ? (int)strtol(text, NULL, 10) : 7, call = 0;

    while (open_with_fault(original, call, is_damaged))
        call += step;
    print_message("%d system calls\n", call / 6);
    assert_true(call / 6 > (fault.only ? 1 : 30));
    scratch_remove(original);
}

TEST(test_S3_an_io_error_is_not_damage)
{
    char original[SCRATCH_SIZE];

    scratch_make(original);
    make_store(original);
    open_with_faults(original, false);
}

static void append_to_log(const char *directory, struct slice bytes)
{
    char path[HOST_PATH_SIZE], newest[256] = "";
    DIR *files = opendir(host_file_path(path, directory, "db"));
    int fd;

    assert_non_null(files);
    for (struct dirent *file; (file = readdir(files));)
        if (strstr(file->d_name, ".log") && strcmp(file->d_name, newest) > 0)
            snprintf(newest, sizeof newest, "%s", file->d_name);
    fd = openat(dirfd(files), newest, O_WRONLY | O_APPEND);
    assert_int_equal(write(fd, bytes.data, bytes.size), bytes.size);
    close(fd);
    closedir(files);
}

/* The first attempt fails anyway, so the error meets a later step. */
TEST(test_S3_an_io_error_does_not_make_a_bad_log_worse)
{
    static const uint8_t record[] = {1, 2, 3, 4, 2, 0, 1, 'a', 'b'}; /* with a wrong checksum */

    for (unsigned is_damaged = 0; is_damaged < 2; is_damaged++) {
        char original[SCRATCH_SIZE];

        scratch_make(original);
        make_store(original);
        append_to_log(original, slice_of(record, sizeof record - !is_damaged));
        fault.only = "stat";
        open_with_faults(original, is_damaged); /* each such call fails once with EIO */
        fault.only = NULL;
    }
}

TEST(test_S3_an_io_error_does_not_cut_a_salvage_short)
{
    char original[SCRATCH_SIZE], empty[SCRATCH_SIZE], from[HOST_PATH_SIZE], to[HOST_PATH_SIZE];
    char detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;

    scratch_make(empty);
    scratch_make(original);
    make_store(original);
    assert_int_equal(
        rename(host_file_path(from, original, "db"), host_file_path(to, original, "db.salvaging")),
        0);
    /* The new store exists already: RocksDB 9.10 can abort on an error while it creates one. */
    assert_int_equal(host_rocks_open(&rocks, empty, &options, &is_recovering, detail), STATUS_OK);
    host_rocks_close(rocks);
    assert_int_equal(rename(host_file_path(to, empty, "db"), from), 0);
    scratch_remove(empty);
    open_with_faults(original, true);
}
