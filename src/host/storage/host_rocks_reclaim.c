/* host_rocks_reclaim.c: RocksDB frees the space of a deleted row only in a compaction, and starts
 * compactions only when new data arrives. A full disk takes no new data. So this thread starts them
 * when enough was deleted (docs/internals/storage.md#reclaiming-space).
 *
 * A compaction writes its output before it deletes its input. The thread therefore also scales all
 * compactions, RocksDB's own included, to the free space that is left. It enlarges the memtables
 * as the store grows, keeps the write-ahead log short, and empties the caches for the scrubber. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "bytes.h"
#include "host_rocks_impl.h"
#include "os/host_clock.h"
#include "os/host_memory.h"

#define MIB (UINT64_C(1) << 20)
#define DELETED_KEY "deleted" /* beside the seal row */
#define PURGED_KEY "purged"   /* one byte: a purge awaits its pass */
#define DELETED_MIN (4 * MIB)
#define DELETED_PART 16u      /* a pass is due when this part of the store was deleted */
#define CHURN_S 60u           /* deletions that are replaced within this time can wait, */
#define CHURN_PART 3u         /* up to this part of the store */
#define CHURN_MIN (64 * MIB)  /* or this, if it is more */
#define LOW_GAIN_MIN MIB      /* on a full disk, this much is worth a pass */
#define LOW_MARGIN (16 * MIB) /* above min_free, where large values are refused already */
#define REST_US INSTANT_S(10) /* between passes, or REST_TIMES as long as the last one took */
#define REST_TIMES 4u
#define COLLECTED_PART 4u       /* blob collection ends when less of the store is garbage */
#define FORCE_LAST_LEVEL 3      /* BottommostLevelCompaction::kForceOptimized */
#define UNCACHE_SIZE (64 * MIB) /* of files in one tick */
#define TICKS_PER_S 4u
#define PEAK_TICKS (300u * TICKS_PER_S) /* time constant with which the peak write rate decays */
#define TICK_NS (1000000000L / TICKS_PER_S)

static const enum store_family reclaim_families[] = {STORE_OBJ, STORE_IDX, STORE_HINT};
#define RECLAIM_FAMILIES (sizeof reclaim_families / sizeof reclaim_families[0])

/* --- counting */

/* A version that is replaced before its memtable is flushed never gets into a file. So a large row
 * counts as garbage once in each memtable, and then only by how much it shrinks below its smallest
 * size there. Rows that change all the time, such as queues and the tails of logs, would otherwise
 * keep the whole store compacting.
 *
 * Returns the bytes that `row`, of `size` bytes, frees. */
static uint64_t reclaim_count_blob(struct host_reclaim *reclaim, const struct store_row *row,
                                   uint64_t size)
{
    uint64_t hash = store_key_hash(row->key), freed;
    struct host_reclaim_recent *recent = &reclaim->recent[hash % HOST_RECLAIM_RECENT];

    if (recent->hash != hash || reclaim->written - recent->written >= HOST_MEMTABLE_MIN) {
        *recent = (struct host_reclaim_recent){hash, reclaim->written, row->replaced};
        reclaim->blobs_added += row->replaced;
    }
    freed = recent->smallest > size ? recent->smallest - size : 0;
    recent->smallest -= freed;
    return freed;
}

void host_rocks_reclaim_count(struct host_rocks *rocks, const struct store_row *row)
{
    struct host_reclaim *reclaim = &rocks->reclaim;
    uint64_t size = row->is_delete ? 0 : row->key.size + row->value.size;

    if (row->replaced >= HOST_BLOB_SIZE_MIN)
        reclaim->deleted += reclaim_count_blob(reclaim, row, size);
    else if (row->replaced > size)
        reclaim->deleted += row->replaced - size;
    reclaim->written += size;
    if (row->is_purge)
        reclaim->purges++;
    if (row->replaced > 0)
        reclaim->replaced += row->replaced;
}

void host_rocks_reclaim_save(struct host_rocks *rocks)
{
    uint64_t deleted = rocks->reclaim.deleted;
    uint8_t number[8];

    if (rocks->reclaim.is_purge_saved != (rocks->reclaim.purges > 0)) {
        rocks->reclaim.is_purge_saved ^= true;
        rocksdb_writebatch_put_cf(rocks->settings.batch, rocks->families[FAMILY_DEFAULT],
                                  PURGED_KEY, sizeof PURGED_KEY - 1,
                                  rocks->reclaim.is_purge_saved ? "1" : "0", 1);
    }
    if (deleted / MIB == rocks->reclaim.saved / MIB)
        return;
    rocks->reclaim.saved = deleted;
    bytes_store_u64(number, deleted);
    rocksdb_writebatch_put_cf(rocks->settings.batch, rocks->families[FAMILY_DEFAULT], DELETED_KEY,
                              sizeof DELETED_KEY - 1, (const char *)number, sizeof number);
}

/* A busy queue or log deletes all the time, and each pass rewrites the whole store. */
bool host_rocks_reclaim_is_due(const struct host_reclaim_state *state)
{
    uint64_t most = state->size / CHURN_PART > CHURN_MIN ? state->size / CHURN_PART : CHURN_MIN;

    if (state->is_low)
        return state->replaced >= LOW_GAIN_MIN;
    return state->purges > 0 ||
           (state->deleted >= DELETED_MIN && state->deleted >= state->size / DELETED_PART &&
            state->deleted >= instant_min(CHURN_S * state->inflow, most));
}

/* --- measuring */

uint64_t host_rocks_free_space(const struct host_rocks *rocks)
{
    struct statvfs info;

    return statvfs(rocks->database, &info) == 0 ? (uint64_t)info.f_bavail * info.f_frsize
                                                : UINT64_MAX / 2;
}

bool host_rocks_is_low(const struct host_rocks *rocks, uint64_t space)
{
    return space < rocks->options.min_free + LOW_MARGIN;
}

static uint64_t reclaim_property(struct host_rocks *rocks, enum store_family family,
                                 const char *name)
{
    uint64_t value = 0;

    return rocksdb_property_int_cf(rocks->db, rocks->families[family], name, &value) == 0 ? value
                                                                                          : 0;
}

static struct host_reclaim_state reclaim_state(struct host_rocks *rocks)
{
    return (struct host_reclaim_state){
        .deleted = rocks->reclaim.deleted,
        .replaced = rocks->reclaim.replaced,
        .purges = rocks->reclaim.purges,
        .size = reclaim_property(rocks, STORE_OBJ, "rocksdb.live-sst-files-size") +
                reclaim_property(rocks, STORE_IDX, "rocksdb.live-sst-files-size") +
                reclaim_property(rocks, STORE_OBJ, "rocksdb.live-blob-file-size"),
        .is_low = host_rocks_is_low(rocks, host_rocks_free_space(rocks))};
}

/* Returns the output of the one compaction that cannot be split: of level 0 into the base level.
 * It is estimated from the share of the store that was deleted. */
static uint64_t reclaim_first_step(struct host_rocks *rocks, const struct host_reclaim_state *state)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(rocks->db);
    int base = (int)reclaim_property(rocks, STORE_OBJ, "rocksdb.base-level");
    uint64_t size = 0;

    for (int i = 0; i < rocksdb_livefiles_count(files); i++)
        if (rocksdb_livefiles_level(files, i) <= base &&
            strcmp(rocksdb_livefiles_column_family_name(files, i),
                   host_rocks_families[STORE_OBJ]) == 0)
            size += rocksdb_livefiles_size(files, i);
    rocksdb_livefiles_destroy(files);
    return state->deleted >= state->size ? 0
                                         : size / 100 * (100 - state->deleted * 100 / state->size);
}

/* --- sizes */

static bool reclaim_set_sizes(struct host_rocks *rocks, enum store_family family,
                              struct host_rocks_sizes sizes)
{
    const char *values[HOST_SIZES];
    char texts[HOST_SIZES][24], *error = NULL;

    if (family != STORE_OBJ)
        sizes.of[HOST_SIZE_MEMTABLE] /= HOST_MEMTABLE_PART;
    for (unsigned i = 0; i < HOST_SIZES; i++) {
        snprintf(texts[i], sizeof texts[i], "%llu", (unsigned long long)sizes.of[i]);
        values[i] = texts[i];
    }
    rocksdb_set_options_cf(rocks->db, rocks->families[family], HOST_SIZES, host_rocks_size_names,
                           values, &error);
    if (!error)
        return true;
    rocksdb_free(error);
    return false;
}

/* Adapts the sizes to the store, and so that a compaction fits into `space` bytes. */
static void reclaim_scale(struct host_rocks *rocks, uint64_t space)
{
    struct host_rocks_usage usage = {
        .budget = {rocks->options.memtable_max, rocks->options.cache_size},
        .space = space,
        .tables = reclaim_property(rocks, STORE_OBJ, "rocksdb.live-sst-files-size"),
        .blobs = reclaim_property(rocks, STORE_OBJ, "rocksdb.live-blob-file-size"),
        .volumes = rocks->ledger.used,
        .inflow = rocks->reclaim.peak_inflow,
        .memory = rocks->options.memory,
        .resident = host_memory_resident()};
    struct host_rocks_sizes sizes = host_rocks_sizes(&usage);

    rocksdb_cache_set_capacity(rocks->settings.cache, (size_t)host_rocks_cache_size(&usage));
    rocks->reclaim.row_cache = host_rocks_row_cache_size(&usage);
    if (memcmp(&sizes, &rocks->reclaim.sizes, sizeof sizes) == 0)
        return;
    rocks->reclaim.sizes = sizes;
    for (unsigned i = 0; i < RECLAIM_FAMILIES; i++)
        if (!reclaim_set_sizes(rocks, reclaim_families[i], sizes))
            rocks->reclaim.sizes.of[HOST_SIZE_COMPACTION] = 0; /* the next tick tries again */
}

/* --- a pass */

/* A log file is deleted only when every family has flushed what it wrote there. Rarely written
 * families would keep it for a long time. */
static void reclaim_flush(struct host_rocks *rocks, bool with_objects)
{
    rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();

    rocks->reclaim.logged = 0;
    for (unsigned i = 0; i < FAMILIES; i++) {
        char *error = NULL;

        if (i != STORE_OBJ || with_objects)
            rocksdb_flush_cf(rocks->db, options, rocks->families[i], &error);
        rocksdb_free(error); /* the next write reports it */
    }
    rocksdb_flushoptions_destroy(options);
}

/* RocksDB splits this into steps of max_compaction_bytes and deletes the input after each. */
static void reclaim_compact(struct host_rocks *rocks, enum store_family family)
{
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();

    reclaim_scale(rocks, host_rocks_free_space(rocks));
    rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
    rocksdb_compactoptions_set_bottommost_level_compaction(options, FORCE_LAST_LEVEL);
    rocksdb_compact_range_cf_opt(rocks->db, rocks->families[family], options, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(options);
}

/* RocksDB notices that a blob is garbage only when a compaction drops its key. */
static uint64_t reclaim_blob_garbage(struct host_rocks *rocks)
{
    return reclaim_property(rocks, STORE_OBJ, "rocksdb.live-blob-file-garbage-size");
}

static bool reclaim_has_blob_garbage(struct host_rocks *rocks, bool is_thorough)
{
    struct host_reclaim_state state = reclaim_state(rocks);

    state.deleted = state.replaced = reclaim_blob_garbage(rocks);
    /* After a purge, any garbage may be the purged value. */
    return is_thorough ? state.deleted > 0 && host_rocks_reclaim_is_due(&state)
                       : state.replaced > state.size / COLLECTED_PART;
}

/* The newer half of the files has little garbage after uniform updates. */
static struct host_blob_files reclaim_next_blobs(struct host_rocks *rocks, bool is_thorough)
{
    uint64_t space = host_rocks_free_space(rocks) / 4;
    uint64_t half = reclaim_property(rocks, STORE_OBJ, "rocksdb.live-blob-file-size") / 2;

    return host_rocks_blobs_oldest(rocks, is_thorough || space < half ? space : half);
}

/* Compacts obj, which reveals all garbage. Then copies the live values out of the oldest blob
 * files, as many at a time as there is space for, until little garbage is left or every file was
 * rewritten once. */
static void reclaim_objects(struct host_rocks *rocks, bool is_thorough)
{
    struct host_blob_files files;
    uint64_t added = rocks->reclaim.blobs_added, last, done = 0;

    reclaim_compact(rocks, STORE_OBJ);
    files = reclaim_next_blobs(rocks, is_thorough);
    last = files.newest;
    while (files.oldest > done && files.oldest <= last && !rocks->reclaim.is_stopped &&
           files.size < host_rocks_free_space(rocks) &&
           reclaim_has_blob_garbage(rocks, is_thorough)) {
        done = files.oldest;
        added = rocks->reclaim.blobs_added;
        host_rocks_blobs_allow(rocks, files.share);
        reclaim_compact(rocks, STORE_OBJ);
        host_rocks_blobs_allow(rocks, 0);
        files = reclaim_next_blobs(rocks, is_thorough);
    }
    rocks->reclaim.blobs_added -= added;
    rocks->reclaim.blobs_left = reclaim_blob_garbage(rocks);
}

void host_rocks_reclaim_collect(struct host_rocks *rocks)
{
    struct host_reclaim_state state = reclaim_state(rocks);
    struct host_reclaim *reclaim = &rocks->reclaim;

    if (!state.is_low &&
        host_rocks_blobs_are_due(state.size, reclaim->blobs_left, reclaim->blobs_added) &&
        host_rocks_free_space(rocks) >= reclaim_first_step(rocks, &state))
        reclaim_objects(rocks, false);
}

void host_rocks_reclaim_pass(struct host_rocks *rocks)
{
    struct host_reclaim_state state = reclaim_state(rocks);

    /* The rows that have been counted may be in a batch that is still being written. */
    pthread_mutex_lock(&rocks->writing);
    pthread_mutex_unlock(&rocks->writing);
    if (host_rocks_free_space(rocks) < HOST_FLUSH_SPACE)
        return;
    reclaim_flush(rocks, true);
    if (host_rocks_free_space(rocks) < reclaim_first_step(rocks, &state))
        return;
    reclaim_objects(rocks, true);
    reclaim_compact(rocks, STORE_IDX);
    reclaim_compact(rocks, STORE_HINT);
    if (rocks->reclaim.is_stopped)
        return; /* it may have been cancelled: the next start repeats it */
    rocks->reclaim.deleted -= state.deleted;
    rocks->reclaim.replaced -= state.replaced;
    if (!state.is_low && !reclaim_state(rocks).is_low) /* else blob files may have been left */
        rocks->reclaim.purges -= state.purges;
}

/* --- the thread */

static void reclaim_stop_uncaching(struct host_reclaim *reclaim)
{
    if (reclaim->uncaching)
        closedir(reclaim->uncaching);
    reclaim->uncaching = NULL;
}

/* Empties the memtables and RocksDB's cache, whose capacity the next reclaim_scale restores. */
static void reclaim_drop_caches(struct host_rocks *rocks)
{
    reclaim_flush(rocks, true);
    reclaim_stop_uncaching(&rocks->reclaim);
    rocks->reclaim.uncaching = opendir(rocks->database);
    rocksdb_cache_set_capacity(rocks->settings.cache, 0);
}

/* Removes the next files from the kernel's page cache. A large store takes many ticks, so that its
 * readers never find everything cold at once. */
static void reclaim_uncache(struct host_reclaim *reclaim)
{
    for (uint64_t bytes = 0; reclaim->uncaching && bytes < UNCACHE_SIZE;) {
        const struct dirent *file = readdir(reclaim->uncaching);
        /* Closing the file LOCK would release RocksDB's lock on it. */
        bool has_rows = file && (strstr(file->d_name, ".sst") || strstr(file->d_name, ".blob") ||
                                 strstr(file->d_name, ".vol"));
        int fd =
            has_rows ? openat(dirfd(reclaim->uncaching), file->d_name, O_RDONLY | O_CLOEXEC) : -1;

        if (!file)
            reclaim_stop_uncaching(reclaim);
        if (fd < 0)
            continue;
        bytes += (uint64_t)lseek(fd, 0, SEEK_END);
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        close(fd);
    }
}

/* Waits for one tick. False: the thread is to stop. */
static bool reclaim_wait(struct host_reclaim *reclaim)
{
    struct timespec until;

    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += (until.tv_nsec + TICK_NS) / 1000000000L;
    until.tv_nsec = (until.tv_nsec + TICK_NS) % 1000000000L;
    pthread_mutex_lock(&reclaim->lock);
    if (!reclaim->is_stopped)
        (void)pthread_cond_timedwait(&reclaim->wake, &reclaim->lock, &until);
    pthread_mutex_unlock(&reclaim->lock);
    return !reclaim->is_stopped;
}

static void *reclaim_run(void *context)
{
    struct host_rocks *rocks = context;
    instant ended = 0;
    uint64_t took = 0, written = rocks->reclaim.written, inflow = 0;

    while (reclaim_wait(&rocks->reclaim) && !rocks->is_failed) {
        struct host_reclaim_state state = reclaim_state(rocks);
        uint64_t space = host_rocks_free_space(rocks), rest = REST_TIMES * took;
        instant now = host_clock_now();
        uint64_t added = rocks->reclaim.written - written;

        written += added;
        state.inflow = inflow = inflow - (inflow + TICKS_PER_S - 1) / TICKS_PER_S + added;
        rocks->reclaim.peak_inflow -= rocks->reclaim.peak_inflow / PEAK_TICKS;
        if (inflow > rocks->reclaim.peak_inflow)
            rocks->reclaim.peak_inflow = inflow;
        if (space < HOST_FLUSH_SPACE)
            continue;
        if (atomic_exchange(&rocks->reclaim.is_cache_drop_due, false))
            reclaim_drop_caches(rocks);
        reclaim_uncache(&rocks->reclaim);
        reclaim_scale(rocks, space);
        if (rocks->reclaim.logged > rocks->reclaim.sizes.of[HOST_SIZE_MEMTABLE] / 2 * 3)
            reclaim_flush(rocks, false);
        rest = state.is_low ? INSTANT_S(1) : rest > REST_US ? rest : REST_US;
        if (now < ended + rest || !host_rocks_reclaim_is_due(&state)) {
            host_rocks_reclaim_collect(rocks);
            continue;
        }
        host_rocks_reclaim_pass(rocks);
        ended = host_clock_now();
        took = ended - now;
    }
    reclaim_stop_uncaching(&rocks->reclaim);
    return NULL;
}

enum status host_rocks_reclaim_start(struct host_rocks *rocks)
{
    struct store_row row = {.family = FAMILY_DEFAULT, .key = slice_text(DELETED_KEY)};
    struct host_reclaim *reclaim = &rocks->reclaim;
    struct store_pin pin = {.handle = NULL};
    pthread_condattr_t monotonic;

    reclaim->saved = 0;
    if (host_rocks_get_by(rocks, rocks->settings.read_blocking, &row, &pin) == STATUS_OK &&
        pin.value.size == sizeof reclaim->saved)
        reclaim->saved = bytes_load_u64(pin.value.data);
    host_rocks_release(rocks, &pin);
    row.key = slice_text(PURGED_KEY);
    reclaim->is_purge_saved =
        host_rocks_get_by(rocks, rocks->settings.read_blocking, &row, &pin) == STATUS_OK &&
        slice_equal(pin.value, slice_text("1"));
    host_rocks_release(rocks, &pin);
    reclaim->purges = reclaim->is_purge_saved;
    reclaim->deleted = reclaim->saved;
    reclaim->replaced = LOW_GAIN_MIN; /* unknown: a disk that is or becomes full gets one pass */
    reclaim->logged = 0;
    reclaim->blobs_added = reclaim_blob_garbage(rocks);
    reclaim->blobs_left = 0;
    reclaim->sizes = host_rocks_sizes_initial();
    reclaim->is_stopped = false;
    if (rocks->options.min_free == 0)
        return STATUS_OK;
    pthread_mutex_init(&reclaim->lock, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&reclaim->wake, &monotonic);
    pthread_condattr_destroy(&monotonic);
    reclaim->is_running = pthread_create(&reclaim->thread, NULL, reclaim_run, rocks) == 0;
    return reclaim->is_running ? STATUS_OK : STATUS_MEMORY;
}

void host_rocks_reclaim_stop(struct host_rocks *rocks)
{
    struct host_reclaim *reclaim = &rocks->reclaim;

    if (!reclaim->is_running)
        return;
    pthread_mutex_lock(&reclaim->lock);
    reclaim->is_stopped = true;
    pthread_cond_signal(&reclaim->wake);
    pthread_mutex_unlock(&reclaim->lock);
    rocksdb_disable_manual_compaction(rocks->db);
    pthread_join(reclaim->thread, NULL);
    pthread_cond_destroy(&reclaim->wake);
    pthread_mutex_destroy(&reclaim->lock);
    reclaim->is_running = false;
}
