/* host_rocks_sizes.h: how large RocksDB's cache, memtables, files and levels are. The sizes follow
 * from the memory budget, the free disk space and the amount of data, so that an empty store is
 * small and a large one is fast (docs/internals/storage.md#sizes). */
#ifndef GOSSAMER_HOST_ROCKS_SIZES_H
#define GOSSAMER_HOST_ROCKS_SIZES_H

#include "types.h"

/* Bytes; from here a value is stored in a blob file, so that compactions do not copy it. */
#define HOST_BLOB_SIZE_MIN 512u
#define HOST_MEMTABLE_MIN (UINT64_C(8) << 20)
#define HOST_ROW_CACHE_MIN (UINT64_C(16) << 20)
#define HOST_MEMTABLE_PART 4u /* the other column families get this part of the size of obj's */

/* The parts of storage.memory that RocksDB is configured with, in bytes. */
struct host_rocks_budget {
    uint64_t memtable_max; /* of one memtable of obj */
    uint64_t cache_size;   /* data blocks, blobs, indexes and filters */
};

/* What the sizes depend on, in bytes. */
struct host_rocks_usage {
    struct host_rocks_budget budget;
    uint64_t space;         /* free on the disk */
    uint64_t tables, blobs; /* in SST files and in blob files */
    uint64_t volumes;       /* in volumes */
    uint64_t inflow;        /* written per second, at a recent peak */
    uint64_t memory;        /* storage.memory; 0: the cache has a size of its own */
    uint64_t resident;      /* memory of the process */
};

enum host_rocks_size {
    HOST_SIZE_MEMTABLE,
    HOST_SIZE_TABLE_FILE,
    HOST_SIZE_BLOB_FILE,
    HOST_SIZE_BASE_LEVEL,
    HOST_SIZE_COMPACTION,
    HOST_SIZE_L0_COMPACT, /* these three count files */
    HOST_SIZE_L0_SLOW,
    HOST_SIZE_L0_STOP,
    HOST_SIZES
};

struct host_rocks_sizes {
    uint64_t of[HOST_SIZES];
};

/* The names of the RocksDB options. All of them can be changed while the store is open. */
extern const char *const host_rocks_size_names[HOST_SIZES];

/* host_rocks_budget divides `memory` bytes, the value of storage.memory. */
struct host_rocks_budget host_rocks_budget(uint64_t memory);
/* host_rocks_sizes returns the sizes for obj. They change in powers of two, and so rarely. */
struct host_rocks_sizes host_rocks_sizes(const struct host_rocks_usage *usage);
/* host_rocks_sizes_initial returns the sizes with which a store is opened. */
struct host_rocks_sizes host_rocks_sizes_initial(void);
/* host_rocks_cache_size returns the capacity of the cache. RocksDB leaves the blocks of deleted
 * files there, so a small store that is often rewritten would otherwise fill the whole budget.
 * The cache also shrinks as resident memory nears the budget, so that a fragmented heap reuses the
 * freed blocks instead of growing. */
uint64_t host_rocks_cache_size(const struct host_rocks_usage *usage);
/* host_rocks_row_cache_size returns the part of the budget's cache_size that goes to the core's
 * row cache instead, in addition to HOST_ROW_CACHE_MIN. */
uint64_t host_rocks_row_cache_size(const struct host_rocks_usage *usage);

#endif
