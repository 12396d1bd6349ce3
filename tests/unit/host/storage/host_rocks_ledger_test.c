/* host_rocks_ledger_test.c: large bodies in volumes. Power cuts are in tests/store. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "test.h"
#include "bodies.h"
#include "crdt.h"
#include "scratch.h"
#include "storage/host_rocks_impl.h"

#define SIZE (64u << 10)

static char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE];
static struct host_rocks *rocks;
static struct store store;

static bool reopen(void)
{
    static const struct host_rocks_options options = {
        .cache_size = 8u << 20, .may_refill = true, .volume_size = 4 * SIZE};
    bool is_recovering;

    host_rocks_close(rocks);
    assert_int_equal(host_rocks_open(&rocks, directory, &options, &is_recovering, detail),
                     STATUS_OK);
    store = host_rocks_ports_blocking(rocks);
    return is_recovering;
}

static void begin(void)
{
    scratch_make(directory);
    rocks = NULL;
    assert_false(reopen());
}

static void end(void)
{
    host_rocks_close(rocks);
    scratch_remove(directory);
}

static struct slice key_of(uint64_t number)
{
    static _Thread_local uint8_t room[STORE_KEY_SIZE_MAX];

    return store_key_obj(number << 40, slice_text("ns"), slice_text("key"), room);
}

/* A size of 0 deletes the row. */
static void put(unsigned number, uint64_t stamp, uint64_t seed, size_t size)
{
    struct store_row row = {.family = STORE_OBJ, .is_delete = size == 0, .key = key_of(number)};

    row.blob = size ? bodies_record(row.key, stamp, seed, size) : NULL;
    row.value = blob_slice(row.blob);
    assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
    blob_drop(&row.blob);
}

static bool holds(unsigned number, uint64_t stamp, uint64_t seed)
{
    struct blob *record = bodies_record(key_of(number), stamp, seed, SIZE);
    struct store_pin pin;
    bool is_equal = store.get(store.context, STORE_OBJ, key_of(number), &pin) == STATUS_OK &&
                    slice_equal(pin.value, blob_slice(record));

    store.release(store.context, &pin);
    blob_drop(&record);
    return is_equal;
}

static bool has_volumes(unsigned count)
{
    char path[BODIES_PATH_SIZE];

    return bodies_file(directory, ".vol", count - 1, path);
}

static void flip_bit(const char *suffix, off_t at)
{
    char path[BODIES_PATH_SIZE];
    uint8_t byte;
    int fd;

    assert_true(bodies_file(directory, suffix, 0, path));
    fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

/* Counts valid heads, valid records and damaged rows. */
static bool count_row(void *context, const struct store_row *row)
{
    unsigned *counts = context;
    struct slice body;

    counts[store_record_open(STORE_OBJ, row->key, row->value, &body) != STATUS_OK ? 2
           : row->full_size                                                       ? 0
                                                                                  : 1]++;
    return true;
}

static void expect_rows(bool is_brief, unsigned heads, unsigned records, unsigned damaged)
{
    struct store_range all = {
        .family = STORE_OBJ, .rows_max = 100, .bytes_max = UINT32_MAX, .is_brief = is_brief};
    unsigned counts[3] = {0};

    assert_int_equal(store.scan(store.context, &all, count_row, counts), STATUS_END);
    assert_memory_equal(counts, ((unsigned[]){heads, records, damaged}), sizeof(counts));
}

TEST(test_a_body_is_written_once_and_freed_alone)
{
    begin();
    put(1, 1, 1, SIZE);
    put(2, 1, 2, SIZE);
    put(1, 2, 1, SIZE); /* as a Paxos promise does */
    assert_int_equal(rocks->ledger.writer.size, 2 * SIZE);
    put(1, 3, 3, SIZE);
    assert_true(bodies_await(directory, 2 * SIZE));
    assert_true(holds(1, 3, 3) && holds(2, 1, 2));
    put(1, 4, 4, 100);
    put(2, 0, 0, 0);
    assert_true(bodies_await(directory, 0));
    end();
}

TEST(test_a_body_from_before_a_restart_is_freed)
{
    bool is_recovering;

    begin();
    put(1, 1, 1, SIZE);
    put(2, 1, 2, SIZE);
    assert_int_equal(host_rocks_reopen(rocks, &is_recovering, detail), STATUS_OK);
    put(1, 2, 3, 100);
    assert_true(bodies_await(directory, SIZE));
    end();
}

TEST(test_an_empty_volume_is_removed)
{
    begin();
    for (unsigned i = 0; i < 6; i++)
        put(i, 1, i, SIZE);
    assert_true(has_volumes(2));
    for (unsigned i = 0; i < 4; i++)
        put(i, 0, 0, 0);
    for (unsigned tries = 0; has_volumes(2); tries++) {
        assert_true(tries < 2000);
        usleep(10000);
        put(9, 0, 0, 0); /* a commit records what has been freed */
    }
    assert_false(reopen());
    assert_true(holds(4, 1, 4) && holds(5, 1, 5));
    end();
}

#define MANY 40u

static atomic_bool is_reading;

/* Returns NULL if every fourth row always had its value. */
static void *read_kept_rows(void *failure)
{
    for (unsigned i = 0; is_reading; i = (i + 4) % MANY)
        if (!holds(i, 1, i))
            return failure;
    return NULL;
}

TEST(test_volumes_of_mostly_garbage_are_rewritten_under_a_reader)
{
    pthread_t reader;
    void *failure;

    begin();
    for (unsigned i = 0; i < MANY; i++)
        put(i, 1, i, SIZE);
    is_reading = true;
    assert_int_equal(pthread_create(&reader, NULL, read_kept_rows, directory), 0);
    for (unsigned i = 0; i < MANY; i++)
        if (i % 4 != 0)
            put(i, 0, 0, 0);
    assert_true(bodies_await_length(directory, MANY / 4 * SIZE));
    is_reading = false;
    assert_int_equal(pthread_join(reader, &failure), 0);
    assert_null(failure);
    assert_false(reopen());
    expect_rows(false, 0, MANY / 4, 0);
    for (unsigned i = 0; i < MANY; i += 4)
        put(i, 0, 0, 0); /* the ledger must have the new extents */
    assert_true(bodies_await_length(directory, 0));
    end();
}

static void rewrite_by_hand(void)
{
    host_punch_set_work(&rocks->ledger.punch, NULL, NULL);
    for (unsigned i = 0; i < 5; i++)
        put(i, 1, i, SIZE);
}

static void await_freed(uint64_t used)
{
    for (unsigned tries = 0; rocks->ledger.used != used; tries++) {
        assert_true(tries < 2000);
        usleep(10000);
        put(9, 0, 0, 0);
    }
}

TEST(test_half_full_volumes_are_rewritten_only_on_a_nearly_full_disk)
{
    begin();
    rewrite_by_hand();
    put(0, 0, 0, 0);
    put(1, 0, 0, 0);
    await_freed(3 * SIZE);
    assert_int_equal(host_ledger_choose(rocks, false), 0);
    assert_int_equal(host_ledger_choose(rocks, true), 1);
    end();
}

TEST(test_a_rewrite_frees_space_at_each_step_and_keeps_a_newer_value)
{
    uint64_t size;

    begin();
    rewrite_by_hand();
    put(0, 0, 0, 0);
    await_freed(4 * SIZE);
    rocks->options.min_free = UINT64_MAX / 2;
    assert_true(host_rewrite_step(rocks) && host_rewrite_step(rocks)); /* choose, and scan */
    put(3, 2, 33, SIZE);
    assert_true(host_rewrite_step(rocks)); /* it moves row 2 */
    assert_int_equal(host_volume_size(rocks->database, 1, &size), STATUS_OK);
    assert_int_equal(size, 2 * SIZE);
    assert_false(reopen());
    assert_true(holds(1, 1, 1) && holds(2, 1, 2) && holds(3, 2, 33) && holds(4, 1, 4));
    end();
}

/* Returns the record that retains a version of row 1. */
static struct blob *retained_record(struct slice row_key, uint64_t seed)
{
    static struct crdt_object object;
    struct blob *head = bodies_record(key_of(1), 1, seed, SIZE), *record;
    struct crdt_value value = {.kind = CRDT_VALUE};
    struct writer out;

    assert_int_equal(store_record_open(STORE_OBJ, key_of(1), blob_slice(head), &value.body),
                     STATUS_OK);
    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 1, 1, &value), STATUS_OK);
    record = store_record_new(crdt_object_size(&object), &out);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    store_record_seal(STORE_OBJ, row_key, record);
    blob_drop(&head);
    return record;
}

/* Replaces row 1 by a small one and retains it, in the order of the core. Then checks the retained
 * row after `settle` and a restart, and that deleting it frees its body. */
static void retain_and_check(void (*settle)(void))
{
    static const uint8_t name[] = {'k', 'e', 'y', 0, STORE_PATH_VERSION, 1};
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice key =
        store_key_obj(UINT64_C(1) << 40, slice_text("ns"), slice_of(name, sizeof name), buffer);
    struct blob *old = retained_record(key, 1), *new = bodies_record(key_of(1), 2, 2, 100);
    struct store_row rows[] = {{.family = STORE_OBJ, .key = key, .value = blob_slice(old)},
                               {.family = STORE_OBJ, .key = key_of(1), .value = blob_slice(new)}};
    struct store_pin pin;

    assert_int_equal(store.apply(store.context, rows, 2), STATUS_OK);
    settle();
    assert_false(reopen());
    assert_int_equal(store.get(store.context, STORE_OBJ, key, &pin), STATUS_OK);
    assert_true(slice_equal(pin.value, blob_slice(old)));
    store.release(store.context, &pin);
    rows[0].is_delete = true;
    assert_int_equal(store.apply(store.context, rows, 1), STATUS_OK);
    assert_true(bodies_await(directory, 0));
    blob_drop(&old);
    blob_drop(&new);
}

static void expect_one_body(void)
{
    assert_int_equal(rocks->ledger.writer.size, SIZE);
    assert_int_equal(rocks->ledger.last_freed, 0);
}

TEST(test_a_retained_row_takes_over_the_body_of_its_head)
{
    begin();
    put(1, 1, 1, SIZE);
    retain_and_check(expect_one_body);
    end();
}

static void finish_rewrite(void)
{
    while (rocks->rewrite.volume != 0)
        assert_true(host_rewrite_step(rocks));
}

TEST(test_no_body_is_taken_over_in_a_volume_that_is_being_rewritten)
{
    begin();
    rewrite_by_hand();
    put(0, 0, 0, 0);
    put(2, 0, 0, 0);
    put(3, 0, 0, 0);
    await_freed(2 * SIZE);
    assert_true(host_rewrite_step(rocks) && host_rewrite_step(rocks)); /* choose, and scan */
    assert_int_equal(rocks->rewrite.volume, 1);
    put(4, 0, 0, 0);
    retain_and_check(finish_rewrite);
    end();
}

/* A seccomp filter applies to one thread. */
static void *punch_without_holes(void *status)
{
    struct sock_filter steps[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
                                  BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fallocate, 0, 1),
                                  BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EOPNOTSUPP),
                                  BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const struct host_extent extents[] = {{1, 0, SIZE}, {1, 9 * SIZE, SIZE}};

    if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, steps}) == 0)
        *(enum status *)status = host_volume_punch(rocks->database, extents, 2);
    return NULL;
}

TEST(test_a_freed_body_is_erased_on_a_file_system_without_holes)
{
    enum status status = STATUS_UNSUPPORTED;
    pthread_t thread;

    begin();
    put(1, 1, 1, SIZE);
    put(2, 1, 2, SIZE);
    assert_int_equal(pthread_create(&thread, NULL, punch_without_holes, &status), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(status, STATUS_OK);
    assert_int_equal(bodies_stored(directory), SIZE);
    assert_true(bodies_await_length(directory, 2 * SIZE) && holds(2, 1, 2));
    end();
}

TEST(test_an_unreadable_block_damages_only_its_row)
{
    char path[HOST_PATH_SIZE];

    begin();
    rewrite_by_hand();
    put(5, 1, 5, 100);
    /* The first page of a process is not mapped, so reading it fails with EIO. */
    assert_int_equal(unlink(host_file_path(path, directory, "db/000002.vol")), 0);
    assert_int_equal(symlink("/proc/self/mem", path), 0);
    expect_rows(false, 0, 5, 1);
    end();
}

TEST(test_heads_are_read_without_their_bodies)
{
    begin();
    put(1, 1, 1, SIZE);
    put(2, 1, 2, 100);
    expect_rows(false, 0, 2, 0);
    flip_bit(".vol", 1000);
    expect_rows(true, 1, 1, 0);
    expect_rows(false, 0, 1, 1);
    put(1, 1, 1, SIZE); /* a repair must not keep the damaged body */
    assert_true(holds(1, 1, 1));
    end();
}

TEST(test_a_scan_of_one_namespace_reads_no_other_bodies)
{
    struct store_range all = {.family = STORE_OBJ, .rows_max = 100, .bytes_max = UINT32_MAX};
    unsigned counts[3] = {0};

    begin();
    put(1, 1, 1, SIZE);
    store_range_limit_bodies(&all, slice_text("n"));
    assert_int_equal(store.scan(store.context, &all, count_row, counts), STATUS_END);
    assert_int_equal(counts[0], 1);
    store_range_limit_bodies(&all, slice_text("ns"));
    assert_int_equal(store.scan(store.context, &all, count_row, counts), STATUS_END);
    assert_int_equal(counts[1], 1);
    end();
}

TEST(test_a_lost_volume_starts_a_recovery)
{
    char path[HOST_PATH_SIZE];

    begin();
    put(1, 1, 1, SIZE);
    assert_int_equal(unlink(host_file_path(path, directory, "db/000001.vol")), 0);
    assert_true(reopen());
    assert_true(host_rocks_has_lost_commits(rocks));
    put(2, 1, 2, SIZE);
    expect_rows(false, 0, 1, 1);
    end();
}

TEST(test_no_commit_goes_into_a_deleted_volume)
{
    char path[HOST_PATH_SIZE];
    struct store_row row = {.family = STORE_OBJ, .key = key_of(1)};

    begin();
    put(1, 1, 1, SIZE);
    assert_int_equal(unlink(host_file_path(path, directory, "db/000001.vol")), 0);
    row.blob = bodies_record(row.key, 2, 2, SIZE);
    row.value = blob_slice(row.blob);
    assert_int_equal(store.apply(store.context, &row, 1), STATUS_UNKNOWN_OUTCOME);
    blob_drop(&row.blob);
    assert_true(reopen());
    end();
}

TEST(test_the_body_of_a_lost_row_is_freed)
{
    char *error = NULL;

    begin();
    put(1, 1, 1, SIZE);
    put(2, 1, 2, SIZE);
    rocksdb_delete_cf(rocks->db, rocks->settings.write, rocks->families[STORE_OBJ],
                      (const char *)key_of(1).data, key_of(1).size, &error);
    assert_null(error);
    host_rocks_free_orphans(rocks);
    assert_true(bodies_await(directory, SIZE) && holds(2, 1, 2));
    end();
}

TEST(test_a_damaged_value_in_a_blob_file_affects_only_its_row)
{
    begin();
    for (unsigned i = 0; i < 5; i++) { /* as a store without volumes holds them */
        struct slice key = key_of(i);
        struct blob *record = bodies_record(key, 1, i, SIZE);
        char *error = NULL;

        rocksdb_put_cf(rocks->db, rocks->settings.write, rocks->families[STORE_OBJ],
                       (const char *)key.data, key.size, (const char *)blob_slice(record).data,
                       blob_slice(record).size, &error);
        assert_null(error);
        blob_drop(&record);
    }
    assert_false(reopen()); /* which flushes the log */
    flip_bit(".blob", 2 * SIZE + SIZE / 2);
    assert_false(reopen());
    expect_rows(false, 0, 4, 1);
    assert_false(holds(2, 1, 2) || rocks->is_damaged);
    end();
}
