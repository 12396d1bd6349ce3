#include "test.h"
#include "storage/host_rocks_sizes.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

TEST(test_the_parts_fit_into_the_budget)
{
    for (uint64_t memory = 128 * MIB; memory <= 16384 * GIB; memory += memory / 7) {
        struct host_rocks_budget budget = host_rocks_budget(memory);

        assert_in_range(budget.memtable_max, 8 * MIB, 64 * MIB);
        assert_true(budget.cache_size >= memory / 5);
        assert_true(3 * budget.memtable_max + budget.cache_size + 64 * MIB <= memory);
    }
    assert_true(host_rocks_budget(192 * MIB).cache_size >= 64 * MIB); /* the smallest default */
}

static struct host_rocks_sizes sizes(uint64_t space, uint64_t tables, uint64_t blobs)
{
    return host_rocks_sizes(&(struct host_rocks_usage){
        .budget = {64 * MIB, GIB}, .space = space, .tables = tables, .blobs = blobs});
}

TEST(test_sizes_grow_with_the_store)
{
    struct host_rocks_sizes initial = host_rocks_sizes_initial(), small = sizes(GIB << 6, MIB, 0);

    assert_memory_equal(&small, &initial, sizeof small);
    assert_int_equal(initial.of[HOST_SIZE_MEMTABLE], 8 * MIB);
    assert_int_equal(sizes(100 * GIB, GIB, 0).of[HOST_SIZE_MEMTABLE], 64 * MIB);
    assert_int_equal(sizes(100 * GIB, GIB, 0).of[HOST_SIZE_BASE_LEVEL], 256 * MIB);
    assert_int_equal(sizes(100 * GIB, GIB, 20 * GIB).of[HOST_SIZE_BASE_LEVEL], 32 * MIB);
}

TEST(test_a_busy_store_has_large_memtables_within_its_limits)
{
    struct host_rocks_usage usage = {.budget = {64 * MIB, GIB}, .space = 100 * GIB, .inflow = MIB};

    assert_int_equal(host_rocks_sizes(&usage).of[HOST_SIZE_MEMTABLE], 16 * MIB);
    usage.inflow = 100 * MIB;
    assert_int_equal(host_rocks_sizes(&usage).of[HOST_SIZE_MEMTABLE], 64 * MIB);
    usage.budget.memtable_max = 32 * MIB;
    assert_int_equal(host_rocks_sizes(&usage).of[HOST_SIZE_MEMTABLE], 32 * MIB);
    usage.space = GIB;
    assert_int_equal(host_rocks_sizes(&usage).of[HOST_SIZE_MEMTABLE], 16 * MIB);
}

/* storage.min_free keeps 3/8 of its size for flushes, and level 0 must fit into what is free. */
TEST(test_sizes_shrink_with_the_free_space)
{
    for (uint64_t space = 64 * MIB; space < 16 * GIB; space += space / 3) {
        struct host_rocks_sizes found = sizes(space, 100 * GIB, 0);

        assert_true(3 * found.of[HOST_SIZE_MEMTABLE] <= space / 8 * 3);
        assert_true(found.of[HOST_SIZE_L0_STOP] * found.of[HOST_SIZE_MEMTABLE] < space);
        assert_true(found.of[HOST_SIZE_L0_COMPACT] < found.of[HOST_SIZE_L0_SLOW]);
        assert_true(found.of[HOST_SIZE_COMPACTION] <= space / 4);
    }
}

TEST(test_the_cache_follows_the_data)
{
    struct host_rocks_usage usage = {.budget = {64 * MIB, GIB}};

    assert_int_equal(host_rocks_cache_size(&usage), 64 * MIB);
    assert_int_equal(host_rocks_row_cache_size(&usage), 0);
    usage.tables = 10 * MIB;
    usage.blobs = 200 * MIB;
    assert_in_range(host_rocks_cache_size(&usage), 210 * MIB, GIB - 1);
    assert_in_range(host_rocks_row_cache_size(&usage), 210 * MIB, GIB / 2);
    usage.tables = MIB / 100; /* the same bytes in values of 1 MB */
    assert_in_range(host_rocks_row_cache_size(&usage), 0, 8 * MIB);
    usage.tables = 100 * MIB;
    usage.blobs = 2 * GIB;
    assert_int_equal(host_rocks_cache_size(&usage) + host_rocks_row_cache_size(&usage), GIB);
    assert_in_range(host_rocks_cache_size(&usage), 2 * usage.tables, GIB / 2);
    usage.tables = GIB;
    assert_int_equal(host_rocks_cache_size(&usage), GIB);
}

TEST(test_the_cache_shrinks_before_the_process_exceeds_the_budget)
{
    struct host_rocks_usage usage = {
        .budget = host_rocks_budget(2 * GIB), .blobs = 5 * GIB, .memory = 2 * GIB};
    const uint64_t full = usage.budget.cache_size;

    usage.resident = 1700 * MIB;
    assert_int_equal(host_rocks_cache_size(&usage), full);
    usage.resident = 1900 * MIB;
    assert_in_range(host_rocks_cache_size(&usage), full / 3, full / 2);
    usage.resident = 8 * GIB;
    assert_int_equal(host_rocks_cache_size(&usage), full / 4);
    usage.memory = 0;
    assert_int_equal(host_rocks_cache_size(&usage), full);
}
