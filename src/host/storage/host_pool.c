/* host_pool.c: most cold rows are in the page cache, and then waking a thread costs more than the
 * read. So a thread gets as many point reads as it finishes in BATCH_US, and wakes the loop once
 * for all of them. When reads wait for the disk, that number is small and more threads are used. */
#include "host_pool.h"

#include <stdlib.h>

#include "os/host_clock.h"

#define BATCH_US 500u
#define READ_SCALE 32u /* the average time of a read is that of about so many */
#define READERS_MAX (HOST_POINT_THREADS + HOST_RANGE_THREADS)

struct host_pool_reader {
    struct host_worker worker;
    struct host_pool *pool;
    bool is_for_points;
};

struct host_pool {
    struct host_pool_reader *readers[READERS_MAX]; /* owned, `count` of them */
    unsigned count;
    struct store store;
    host_wake *wake;
    void *wake_context;
    atomic_uint read_time; /* moving average of a point read, in us times READ_SCALE */
    unsigned next;         /* reader asked first for finished reads: none is starved */
};

/* Threads may overwrite each other's update, which only loses a sample. */
static void host_pool_time(struct host_pool *pool, uint64_t took_us)
{
    unsigned time = atomic_load_explicit(&pool->read_time, memory_order_relaxed);

    time += (took_us < 2 * BATCH_US ? (unsigned)took_us : 2 * BATCH_US) - time / READ_SCALE;
    atomic_store_explicit(&pool->read_time, time, memory_order_relaxed);
}

static void *host_pool_run(void *context)
{
    struct host_pool_reader *reader = context;
    struct host_pool *pool = reader->pool;

    do {
        struct host_job *job = host_worker_next(&reader->worker);
        instant now = host_clock_now(), woken = now;

        while (job) {
            instant begun = now;

            host_read_run((struct host_read *)job, &pool->store);
            now = host_clock_now();
            if (reader->is_for_points)
                host_pool_time(pool, now - begun);
            host_worker_finish(&reader->worker, job);
            job = host_worker_next(&reader->worker);
            if (!job || !reader->is_for_points || now - woken >= BATCH_US) {
                pool->wake(pool->wake_context);
                woken = now;
            }
        }
    } while (host_worker_wait(&reader->worker));
    return NULL;
}

/* Starts one more thread. NULL: the system refused. */
static struct host_pool_reader *host_pool_grow(struct host_pool *pool, bool is_for_points)
{
    struct host_pool_reader *reader = aligned_alloc(HOST_QUEUE_LINE, sizeof *reader);

    if (!reader || host_worker_init(&reader->worker) != STATUS_OK) {
        free(reader);
        return NULL;
    }
    reader->pool = pool;
    reader->is_for_points = is_for_points;
    if (host_worker_start(&reader->worker, host_pool_run, reader) != STATUS_OK) {
        host_worker_close(&reader->worker);
        free(reader);
        return NULL;
    }
    pool->readers[pool->count++] = reader;
    return reader;
}

enum status host_pool_open(struct host_pool **pool, const struct store *store, host_wake *wake,
                           void *wake_context)
{
    struct host_pool *new = calloc(1, sizeof *new);

    *pool = NULL;
    if (!new)
        return STATUS_MEMORY;
    new->store = *store;
    new->wake = wake;
    new->wake_context = wake_context;
    if (!host_pool_grow(new, true) || !host_pool_grow(new, false)) {
        host_pool_close(new);
        return STATUS_MEMORY;
    }
    *pool = new;
    return STATUS_OK;
}

/* Returns the first thread whose batch is not full, else a new one, else the least loaded. */
static struct host_worker *host_pool_choose(struct host_pool *pool, bool is_point)
{
    unsigned time = atomic_load_explicit(&pool->read_time, memory_order_relaxed);
    unsigned batch = is_point ? 1 + BATCH_US * READ_SCALE / (time + 8 * READ_SCALE) : 1, count = 0;
    struct host_pool_reader *added = NULL;
    struct host_worker *least = NULL;

    for (unsigned i = 0; i < pool->count; i++) {
        struct host_worker *worker = &pool->readers[i]->worker;

        if (pool->readers[i]->is_for_points != is_point)
            continue;
        if (host_worker_load(worker) < batch)
            return worker;
        if (!least || host_worker_load(worker) < host_worker_load(least))
            least = worker;
        count++;
    }
    if (count < (is_point ? HOST_POINT_THREADS : HOST_RANGE_THREADS))
        added = host_pool_grow(pool, is_point);
    return added ? &added->worker : least;
}

void host_pool_read(struct host_pool *pool, uint64_t read, bool is_point,
                    const struct store_range *range)
{
    host_worker_add(host_pool_choose(pool, is_point), &host_read_new(read, is_point, range)->job);
}

void host_pool_flush(struct host_pool *pool)
{
    for (unsigned i = 0; i < pool->count; i++)
        host_worker_flush(&pool->readers[i]->worker);
}

struct host_read *host_pool_poll(struct host_pool *pool)
{
    for (unsigned i = 0; i < pool->count; i++) {
        struct host_worker *worker = &pool->readers[pool->next]->worker;
        struct host_job *job = host_worker_load(worker) > 0 ? host_worker_take(worker) : NULL;

        pool->next = (pool->next + 1) % pool->count;
        if (job)
            return (struct host_read *)job;
    }
    return NULL;
}

void host_pool_stop(struct host_pool *pool)
{
    for (unsigned i = 0; i < pool->count; i++)
        host_worker_stop(&pool->readers[i]->worker);
}

void host_pool_close(struct host_pool *pool)
{
    struct host_read *read;

    if (!pool)
        return;
    host_pool_stop(pool);
    while ((read = host_pool_poll(pool)))
        host_read_delete(read);
    for (unsigned i = 0; i < pool->count; i++) {
        host_worker_close(&pool->readers[i]->worker);
        free(pool->readers[i]);
    }
    free(pool);
}
