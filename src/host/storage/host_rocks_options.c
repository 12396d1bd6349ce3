#include "host_rocks_options.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/resource.h>

#include "bytes.h"
#include "ensure.h"
#include "os/host_files.h"
#include "store.h"

#define INFO_LOG_FATAL 4
#define READ_TIER_CACHE 1
#define LEVELS 7
#define FLUSH_THREADS 1
#define COMPACTION_THREADS 2
#define BACKGROUND_NICE 7 /* a fifth of the CPU share of a normal thread */

/* The log is kept this short even while the reclaim thread, which normally trims it, is busy. */
#define WAL_MEMTABLES 3u
/* A shard of the cache holds nothing larger than itself. Several of the largest values must fit,
 * and so must the unpartitioned filters of older stores, which have up to 8 MiB. */
#define CACHE_SHARD_SIZE (32u << 20)
#define CACHE_SHARD_BITS_MAX 4 /* the cache of a small store has only 64 MiB */
#define SYNC_SIZE                                                                                  \
    (1u << 20) /* bytes of a flush or compaction that a commit may have to wait for                \
                */
#define BLOCK_SIZE (8u << 10)
#define PARTITION_SIZE (32u << 10)    /* of indexes and filters; smaller ones take longer to find */
#define ARENA_BLOCK_SIZE (256u << 10) /* of memtables; the row cache reuses blocks of this size */
/* Per key: one false positive in a hundred. A new key is nearly always known to be new. */
#define FILTER_BITS 10
#define MEMTABLE_FILTER_SHARE 0.01 /* of its size: at least 8 bits per row */

/* What a damaged log could hide: with this, the library notes in the MANIFEST which logs it has
 * synced and misses one that is gone. It has no setter of its own. */
#define TRACK_WALS_ON "track_and_verify_wals_in_manifest=true"
#define TRACK_WALS_OFF "track_and_verify_wals_in_manifest=false"

/* OBJ keys begin with a hash. Of each first byte the memtable remembers where it last put one, and
 * begins there to look for the place of the next: 12,000 instructions a row instead of 16,000, and
 * still few places. With two bytes they are so many that it costs more. No setter either. */
#define NEAR_LAST "memtable_insert_with_hint_prefix_extractor=rocksdb.FixedPrefix.1"
#define NEAR_LAST_OFF "memtable_insert_with_hint_prefix_extractor=nullptr"

/* OBJ keys in the order of their bytes, which is the library's own and keeps its name. Debian's
 * build compares keys 60 times to put a row into the memtable; nearly always the first eight bytes
 * tell, which takes half as long as the library's own way. */
static int host_rocks_compare(void *state, const char *a, size_t a_size, const char *b,
                              size_t b_size)
{
    uint64_t a_first = 0;
    uint64_t b_first = 0;

    (void)state;
    if (a_size >= sizeof a_first && b_size >= sizeof b_first) {
        a_first = bytes_load_u64((const uint8_t *)a);
        b_first = bytes_load_u64((const uint8_t *)b);
    }
    if (a_first != b_first)
        return a_first < b_first ? -1 : 1;
    return slice_compare(slice_of(a, a_size), slice_of(b, b_size));
}

static const char *host_rocks_order_name(void *state)
{
    (void)state;
    return "leveldb.BytewiseComparator";
}

static void host_rocks_order_close(void *state)
{
    (void)state;
}

static enum status host_rocks_set_text(rocksdb_options_t *options, const char *text)
{
    char *error = NULL;

    rocksdb_get_options_from_string(options, text, options, &error);
    if (!error)
        return STATUS_OK;
    rocksdb_free(error);
    return STATUS_UNSUPPORTED;
}

static void host_rocks_set_tables(struct host_rocks_settings *settings, rocksdb_options_t *options)
{
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();

    rocksdb_block_based_options_set_block_cache(table, settings->cache);
    rocksdb_block_based_options_set_block_size(table, BLOCK_SIZE);
    rocksdb_block_based_options_set_filter_policy(
        table, rocksdb_filterpolicy_create_bloom_full(FILTER_BITS));
    rocksdb_block_based_options_set_format_version(table, 5);
    /* Indexes and filters count against the cache, which evicts them last. They are partitioned,
     * so that a miss reads one partition and not the filter of a whole file. */
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
    rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(table, 1);
    rocksdb_block_based_options_set_index_type(
        table, rocksdb_block_based_table_index_type_two_level_index_search);
    rocksdb_block_based_options_set_partition_filters(table, 1);
    rocksdb_block_based_options_set_metadata_block_size(table, PARTITION_SIZE);
    rocksdb_block_based_options_set_pin_top_level_index_and_filter(table, 1);
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(table, 1);
    rocksdb_options_set_block_based_table_factory(options, table);
    rocksdb_block_based_options_destroy(table);
}

/* The upper levels are rewritten soon and are small: compressing them costs time and saves
 * nothing. */
static void host_rocks_set_compression(rocksdb_options_t *options, bool is_compressed)
{
    int levels[LEVELS];

    for (int i = 0; i < LEVELS; i++)
        levels[i] = is_compressed && i >= 2 ? rocksdb_zstd_compression : rocksdb_no_compression;
    rocksdb_options_set_compression(options, rocksdb_no_compression);
    rocksdb_options_set_compression_per_level(options, levels, LEVELS);
}

static enum status host_rocks_set_sizes(rocksdb_options_t *options, unsigned memtable_part)
{
    struct host_rocks_sizes sizes = host_rocks_sizes_initial();
    enum status status = STATUS_OK;

    sizes.of[HOST_SIZE_MEMTABLE] /= memtable_part;
    for (unsigned i = 0; i < HOST_SIZES && status == STATUS_OK; i++) {
        char text[80];

        snprintf(text, sizeof text, "%s=%llu", host_rocks_size_names[i],
                 (unsigned long long)sizes.of[i]);
        status = host_rocks_set_text(options, text);
    }
    return status;
}

static void host_rocks_set_common(struct host_rocks_settings *settings, rocksdb_options_t *options,
                                  bool is_compressed)
{
    /* Detection. mmap stays off: a file cut short must be an error and not a signal. */
    rocksdb_options_set_paranoid_checks(options, 1);
    rocksdb_options_set_allow_mmap_reads(options, 0);
    rocksdb_options_set_allow_mmap_writes(options, 0);
    /* Debian's build has asserts: its info log aborts the process on a full disk (measured). */
    rocksdb_options_set_info_log_level(options, INFO_LOG_FATAL);
    rocksdb_options_set_keep_log_file_num(options, 1);
    rocksdb_options_set_stats_dump_period_sec(options, 0);
    rocksdb_options_set_stats_persist_period_sec(options, 0);
    /* The promise of 2xx. */
    rocksdb_options_set_recycle_log_file_num(options, 0);
    rocksdb_options_set_manual_wal_flush(options, 0);
    /* Scans and compactions read each blob file in order, but one value at a time. They depend on
     * the kernel's readahead, which RocksDB would turn off. */
    rocksdb_options_set_advise_random_on_open(options, 0);
    /* Bounds. */
    rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1);
    rocksdb_options_set_arena_block_size(options, ARENA_BLOCK_SIZE);
    rocksdb_options_set_bytes_per_sync(options, SYNC_SIZE);
    rocksdb_options_set_max_open_files(options, host_files_of_store());
    rocksdb_options_set_max_file_opening_threads(options, 2);
    rocksdb_options_set_table_cache_numshardbits(options, 2);
    rocksdb_options_set_max_background_jobs(options, FLUSH_THREADS + COMPACTION_THREADS);
    rocksdb_options_set_allow_concurrent_memtable_write(options, 0); /* there is one writer */
    rocksdb_options_set_skip_stats_update_on_db_open(options, 1);
    host_rocks_set_compression(options, is_compressed);
    host_rocks_set_tables(settings, options);
}

static void host_rocks_set_blobs(struct host_rocks_settings *settings, rocksdb_options_t *options)
{
    rocksdb_options_set_enable_blob_files(options, 1);
    rocksdb_options_set_min_blob_size(options, HOST_BLOB_SIZE_MIN);
    /* Uncompressed: a cached blob is sent as it lies. */
    rocksdb_options_set_blob_compression_type(options, rocksdb_no_compression);
    rocksdb_options_set_enable_blob_gc(options, 1);
    rocksdb_options_set_blob_gc_age_cutoff(options, 0); /* host_rocks_blobs.c raises it */
    rocksdb_options_set_blob_cache(options, settings->cache);
}

static rocksdb_cache_t *rocks_cache_new(uint64_t size)
{
    rocksdb_lru_cache_options_t *options = rocksdb_lru_cache_options_create();
    rocksdb_cache_t *cache;
    int bits = 0;

    while (bits < CACHE_SHARD_BITS_MAX && size >> (bits + 1) >= CACHE_SHARD_SIZE)
        bits++;
    rocksdb_lru_cache_options_set_capacity(options, (size_t)size);
    rocksdb_lru_cache_options_set_num_shard_bits(options, bits);
    cache = rocksdb_cache_create_lru_opts(options);
    rocksdb_lru_cache_options_destroy(options);
    return cache;
}

/* On Linux, each thread has its own nice value and passes it on to the threads that it creates. */
static void *rocks_pools_start(void *unused)
{
    rocksdb_env_t *env = rocksdb_create_default_env();

    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + BACKGROUND_NICE);
    rocksdb_env_set_high_priority_background_threads(env, FLUSH_THREADS);
    rocksdb_env_set_low_priority_background_threads(env, COMPACTION_THREADS);
    rocksdb_env_destroy(env);
    return unused;
}

/* Starts the process's threads for flushes and compactions at a low priority, so that they do not
 * take half of a busy core from requests. RocksDB's own setting for that uses SCHED_IDLE, which
 * would starve them. If this fails, RocksDB starts the threads at the normal priority. */
static void rocks_pools_prepare(void)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, rocks_pools_start, NULL) == 0)
        pthread_join(thread, NULL);
}

enum status host_rocks_settings_init(struct host_rocks_settings *settings,
                                     struct host_rocks_budget budget, bool is_compressed)
{
    uint64_t memtable = budget.memtable_max ? budget.memtable_max : HOST_MEMTABLE_MIN;

    *settings = (struct host_rocks_settings){
        .cache = rocks_cache_new(budget.cache_size),
        .plain = rocksdb_options_create(),
        .objects = rocksdb_options_create(),
        .ledger = rocksdb_options_create(),
        .read_cached = rocksdb_readoptions_create(),
        .read_blocking = rocksdb_readoptions_create(),
        .read_passing = rocksdb_readoptions_create(),
        .write = rocksdb_writeoptions_create(),
        .batch = rocksdb_writebatch_create(),
        .order = rocksdb_comparator_create(NULL, host_rocks_order_close, host_rocks_compare,
                                           host_rocks_order_name),
    };
    rocks_pools_prepare();
    host_rocks_set_common(settings, settings->plain, is_compressed);
    host_rocks_set_common(settings, settings->objects, is_compressed);
    host_rocks_set_common(settings, settings->ledger, is_compressed);
    host_rocks_set_blobs(settings, settings->objects);
    /* Point reads of the other families nearly always find their key. */
    rocksdb_options_set_optimize_filters_for_hits(settings->plain, 1);
    rocksdb_options_set_max_total_wal_size(settings->plain, WAL_MEMTABLES * memtable);
    rocksdb_options_set_memtable_prefix_bloom_size_ratio(settings->objects, MEMTABLE_FILTER_SHARE);
    rocksdb_options_set_memtable_whole_key_filtering(settings->objects, 1);
    rocksdb_options_set_memtable_prefix_bloom_size_ratio(settings->ledger, MEMTABLE_FILTER_SHARE);
    rocksdb_options_set_memtable_whole_key_filtering(settings->ledger, 1);
    rocksdb_options_set_comparator(settings->objects, settings->order);
    rocksdb_readoptions_set_verify_checksums(settings->read_cached, 1);
    rocksdb_readoptions_set_read_tier(settings->read_cached, READ_TIER_CACHE);
    /* RocksDB 7.8 ignores the read tier for index partitions. It does check the deadline before
     * each read of a file, and only then, so a deadline in the past keeps it off the disk. */
    rocksdb_readoptions_set_deadline(settings->read_cached, 1);
    rocksdb_readoptions_set_verify_checksums(settings->read_blocking, 1);
    rocksdb_readoptions_set_verify_checksums(settings->read_passing, 1);
    rocksdb_readoptions_set_fill_cache(settings->read_passing, 0);
    rocksdb_writeoptions_set_sync(settings->write, 1);
    if (host_rocks_set_text(settings->objects, NEAR_LAST) != STATUS_OK ||
        host_rocks_set_sizes(settings->objects, 1) != STATUS_OK ||
        host_rocks_set_sizes(settings->ledger, HOST_MEMTABLE_PART) != STATUS_OK ||
        host_rocks_set_sizes(settings->plain, HOST_MEMTABLE_PART) != STATUS_OK)
        return STATUS_UNSUPPORTED;
    return host_rocks_set_text(settings->plain, TRACK_WALS_ON);
}

void host_rocks_settings_close(struct host_rocks_settings *settings)
{
    rocksdb_writebatch_destroy(settings->batch);
    rocksdb_writeoptions_destroy(settings->write);
    rocksdb_readoptions_destroy(settings->read_passing);
    rocksdb_readoptions_destroy(settings->read_blocking);
    rocksdb_readoptions_destroy(settings->read_cached);
    rocksdb_options_destroy(settings->ledger);
    rocksdb_options_destroy(settings->objects);
    rocksdb_options_destroy(settings->plain);
    rocksdb_comparator_destroy(settings->order);
    rocksdb_cache_destroy(settings->cache);
}

void host_rocks_settings_mode(struct host_rocks_settings *settings, enum host_rocks_mode mode,
                              bool is_new)
{
    bool is_absolute = mode == HOST_ROCKS_ABSOLUTE;

    rocksdb_options_set_wal_recovery_mode(settings->plain, (int)mode);
    /* The second step takes what there is: a missing log must not refuse the rest. */
    ensure(host_rocks_set_text(settings->plain, is_absolute ? TRACK_WALS_ON : TRACK_WALS_OFF) ==
           STATUS_OK);
    /* Never on top of what is left of another one: without its CURRENT, a full store would be taken
     * for a new one. */
    rocksdb_options_set_create_if_missing(settings->plain, is_new);
    rocksdb_options_set_create_missing_column_families(settings->plain, is_new);
}

/* RocksDB 7.8 corrupts its memtable if a range is deleted while it keeps insertion hints. */
enum status host_rocks_settings_mend(struct host_rocks_settings *settings, bool is_on)
{
    rocksdb_options_set_disable_auto_compactions(settings->objects, is_on);
    return host_rocks_set_text(settings->objects, is_on ? NEAR_LAST_OFF : NEAR_LAST);
}

const rocksdb_options_t *host_rocks_settings_of(const struct host_rocks_settings *settings,
                                                unsigned family)
{
    return family == STORE_OBJ      ? settings->objects
           : family == STORE_LEDGER ? settings->ledger
                                    : settings->plain;
}
