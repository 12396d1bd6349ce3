#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "storage/host_rocks_impl.h"
#include "scratch.h"

static const struct host_rocks_options refill = {
    .cache_size = 64u << 20, .is_compressed = true, .may_refill = true, .mark_interval_ms = 0};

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

/* After a reopening rows lie in table files whose blocks are not cached: the loop's get says COLD
 * and not MISSING, and knows what is certainly absent. A read that waits fills the cache. */
TEST(test_cold_and_missing)
{
    char directory[SCRATCH_SIZE];
    struct host_rocks *rocks;
    struct store loop, thread;
    bool is_recovering;

    scratch_make(directory);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_false(is_recovering);
    assert_int_equal(put(rocks, "key", "value"), STATUS_OK);
    loop = host_rocks_ports(rocks);
    assert_int_equal(get(&loop, "key", "value"), STATUS_OK);
    assert_int_equal(get(&loop, "other", ""), STATUS_MISSING);
    host_rocks_close(rocks);

    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_false(is_recovering);
    loop = host_rocks_ports(rocks);
    thread = host_rocks_ports_blocking(rocks);
    assert_int_equal(get(&loop, "key", "value"), STATUS_COLD);
    assert_int_equal(get(&loop, "absent", ""), STATUS_MISSING); /* the filter says so */
    assert_int_equal(get(&thread, "key", "value"), STATUS_OK);
    assert_int_equal(get(&loop, "key", "value"), STATUS_OK);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

/* Large values lie in blob files: the same answers, and cached as a whole, the largest too. */
TEST(test_cold_blob)
{
    char *value = calloc(1, VALUE_SIZE_MAX + 1);

    for (size_t size = 100000; size <= VALUE_SIZE_MAX; size += VALUE_SIZE_MAX - 100000) {
        char directory[SCRATCH_SIZE];
        struct host_rocks *rocks;
        struct store loop, thread;
        bool is_recovering;

        memset(value, 'v', size);
        scratch_make(directory);
        assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
        assert_int_equal(put(rocks, "key", value), STATUS_OK);
        host_rocks_close(rocks);
        assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
        loop = host_rocks_ports(rocks);
        thread = host_rocks_ports_blocking(rocks);
        assert_int_equal(get(&loop, "key", value), STATUS_COLD);
        assert_int_equal(get(&thread, "key", value), STATUS_OK);
        assert_int_equal(get(&loop, "key", value), STATUS_OK);
        host_rocks_close(rocks);
        scratch_remove(directory);
    }
    free(value);
}

/* Below level 0, index partitions are loaded on demand, but never by the loop's get. */
TEST(test_cold_index)
{
    char directory[SCRATCH_SIZE];
    struct host_rocks *rocks;
    struct store loop, thread;
    bool is_recovering;
    uint64_t memory;

    scratch_make(directory);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_int_equal(put(rocks, "key", "value"), STATUS_OK);
    host_rocks_reclaim_pass(rocks);
    host_rocks_close(rocks);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    loop = host_rocks_ports(rocks);
    thread = host_rocks_ports_blocking(rocks);
    memory = host_rocks_memory(rocks);
    assert_int_equal(get(&loop, "key", "value"), STATUS_COLD);
    assert_int_equal(host_rocks_memory(rocks), memory);
    assert_int_equal(get(&thread, "key", "value"), STATUS_OK);
    assert_true(host_rocks_memory(rocks) > memory);
    assert_int_equal(get(&loop, "key", "value"), STATUS_OK);
    host_rocks_close(rocks);
    scratch_remove(directory);
}

/* With more files than may be open, the loop's get still gives the right value or COLD. */
TEST(test_more_files_than_descriptors)
{
    enum { FILES = 30 };
    const char *const names[] = {"disable_auto_compactions"}, *const values[] = {"true"};
    rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
    char directory[SCRATCH_SIZE], keys[FILES][8], *error = NULL;
    struct rlimit usual, few;
    struct host_rocks *rocks;
    struct store loop, thread;
    bool is_recovering;
    unsigned cold = 0;

    scratch_make(directory);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    few = (struct rlimit){160, usual.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
    assert_int_equal(open_in(directory, &rocks, &is_recovering), STATUS_OK);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    rocksdb_set_options_cf(rocks->db, rocks->families[STORE_OBJ], 1, names, values, &error);
    for (unsigned i = 0; i < FILES; i++) {
        snprintf(keys[i], sizeof keys[i], "key%02u", i);
        assert_int_equal(put(rocks, keys[i], "value"), STATUS_OK);
        rocksdb_flush_cf(rocks->db, flush, rocks->families[STORE_OBJ], &error);
    }
    assert_null(error);
    loop = host_rocks_ports(rocks);
    thread = host_rocks_ports_blocking(rocks);
    for (unsigned i = 0; i < FILES; i++)
        assert_int_equal(get(&thread, keys[i], "value"), STATUS_OK);
    for (unsigned i = 0; i < FILES; i++) {
        enum status status = get(&loop, keys[i], "value");

        assert_true(status == STATUS_OK || status == STATUS_COLD);
        cold += status == STATUS_COLD;
    }
    assert_true(cold > 0); /* their blocks are cached, but their files were closed */
    rocksdb_flushoptions_destroy(flush);
    host_rocks_close(rocks);
    scratch_remove(directory);
}
