#include "host_rocks_sizes.h"

#define MIB (UINT64_C(1) << 20)
#define MEMTABLE_MAX (64 * MIB) /* a restart after a crash replays two of them */
#define MEMTABLE_FILL_S 30u     /* rows that are replaced sooner should not reach a file */
#define MEMTABLE_COUNT 3u /* two of obj, and two each of idx and hint at a quarter of the size */
/* The process itself, HOST_ROW_CACHE_MIN, and buffers for flushes and scans. */
#define PROCESS_SIZE (56 * MIB)
#define FRAGMENTED_PART 6u /* of the budget: free memory that the allocator cannot return */
#define SHRINK_FACTOR 4u   /* bytes that the cache loses for each byte of that part in use */
#define CACHE_MIN (8 * MIB)
#define CACHE_SMALL (64 * MIB) /* the cache of an empty store */
#define RESERVED_PART 16u      /* of the caches: for large values and scans */
#define SMALL_BLOB_RATIO 256u  /* blob bytes per table byte when values have about 12 KiB */
#define SPACE_MIN (64 * MIB)   /* the smallest storage.min_free */
#define SPACE_MAX (4096 * MIB) /* more free space changes nothing */

const char *const host_rocks_size_names[HOST_SIZES] = {
    [HOST_SIZE_MEMTABLE] = "write_buffer_size",
    [HOST_SIZE_TABLE_FILE] = "target_file_size_base",
    [HOST_SIZE_BLOB_FILE] = "blob_file_size",
    [HOST_SIZE_BASE_LEVEL] = "max_bytes_for_level_base",
    [HOST_SIZE_COMPACTION] = "max_compaction_bytes",
    [HOST_SIZE_L0_COMPACT] = "level0_file_num_compaction_trigger",
    [HOST_SIZE_L0_SLOW] = "level0_slowdown_writes_trigger",
    [HOST_SIZE_L0_STOP] = "level0_stop_writes_trigger",
};

static uint64_t sizes_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Rounds down to a power of two from `low` to `high`. */
static uint64_t sizes_round(uint64_t wanted, uint64_t low, uint64_t high)
{
    while (2 * low <= sizes_min(wanted, high))
        low *= 2;
    return low;
}

struct host_rocks_budget host_rocks_budget(uint64_t memory)
{
    uint64_t memtable = sizes_round(memory / 16, HOST_MEMTABLE_MIN, MEMTABLE_MAX);
    uint64_t other = MEMTABLE_COUNT * memtable + PROCESS_SIZE + memory / FRAGMENTED_PART;

    return (struct host_rocks_budget){.memtable_max = memtable,
                                      .cache_size =
                                          memory > other + CACHE_MIN ? memory - other : CACHE_MIN};
}

struct host_rocks_sizes host_rocks_sizes(const struct host_rocks_usage *usage)
{
    uint64_t space = sizes_round(usage->space, SPACE_MIN, SPACE_MAX);
    uint64_t stored = usage->tables + usage->blobs;
    uint64_t written = usage->inflow * MEMTABLE_FILL_S;
    uint64_t memtable =
        sizes_round(sizes_min(stored / 4 > written ? stored / 4 : written, space / 64),
                    HOST_MEMTABLE_MIN, usage->budget.memtable_max);
    /* Each compaction of level 0 rewrites the base level, which must therefore not be much larger
     * than level 0. A memtable whose values go to a blob file adds little to level 0. */
    uint64_t flushed = memtable / (usage->blobs / (usage->tables + 1) + 1);
    uint64_t base = sizes_min(sizes_round(16 * flushed, 16 * MIB, 256 * MIB), space / 8);
    uint64_t level0 = space / (2 * memtable); /* files that fill half of the free space */
    bool is_tight = level0 < 32;

    return (struct host_rocks_sizes){{
        [HOST_SIZE_MEMTABLE] = memtable,
        [HOST_SIZE_TABLE_FILE] = base / 4,
        [HOST_SIZE_BLOB_FILE] = sizes_min(space / 8, 64 * MIB),
        [HOST_SIZE_BASE_LEVEL] = base,
        [HOST_SIZE_COMPACTION] = sizes_min(space / 4, 4 * base),
        [HOST_SIZE_L0_COMPACT] = space == SPACE_MIN ? 2 : 4,
        [HOST_SIZE_L0_SLOW] = is_tight ? level0 : 20,
        [HOST_SIZE_L0_STOP] = is_tight ? level0 + 1 : 36,
    }};
}

struct host_rocks_sizes host_rocks_sizes_initial(void)
{
    return host_rocks_sizes(&(struct host_rocks_usage){.space = SPACE_MAX});
}

/* Returns the bytes for both caches. */
static uint64_t sizes_caches(const struct host_rocks_usage *usage)
{
    uint64_t size = usage->budget.cache_size;
    uint64_t planned = usage->memory - usage->memory / FRAGMENTED_PART;

    if (usage->memory > 0 && usage->resident > planned)
        size -= sizes_min(SHRINK_FACTOR * (usage->resident - planned), size - size / 4);
    return size;
}

/* Tables come first, because every read that misses the row cache needs their blocks. */
uint64_t host_rocks_row_cache_size(const struct host_rocks_usage *usage)
{
    uint64_t size = sizes_caches(usage);
    uint64_t reserved = CACHE_SMALL + size / RESERVED_PART + 2 * usage->tables;
    uint64_t small_blobs = sizes_min(usage->blobs, SMALL_BLOB_RATIO * usage->tables);

    return sizes_min(size - sizes_min(size, reserved),
                     4 * usage->tables + 2 * small_blobs + 3 * usage->volumes);
}

uint64_t host_rocks_cache_size(const struct host_rocks_usage *usage)
{
    /* Tables are compressed on the disk, but not in the cache. */
    return sizes_min(sizes_caches(usage) - host_rocks_row_cache_size(usage),
                     CACHE_SMALL + 8 * usage->tables + 2 * usage->blobs);
}
