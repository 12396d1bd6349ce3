#include "host_pool.h"

#include <stdlib.h>
#include <string.h>

#include "ensure.h"

#define RANGE_THREADS ((HOST_READ_THREADS + 1) / 2)

struct host_pool_reader {
    struct host_worker worker;
    struct host_pool *pool;
};

struct host_pool {
    struct host_pool_reader readers[HOST_READ_THREADS];
    struct store store;
    host_wake *wake;
    void *wake_context;
    unsigned next; /* reader asked first for finished reads: none is starved */
};

static void *host_pool_run(void *context)
{
    struct host_pool_reader *reader = context;
    struct host_pool *pool = reader->pool;
    struct host_job *job;

    do {
        while ((job = host_worker_next(&reader->worker))) {
            host_read_run((struct host_read *)job, &pool->store);
            host_worker_finish(&reader->worker, job);
            pool->wake(pool->wake_context);
        }
    } while (host_worker_wait(&reader->worker));
    return NULL;
}

static void host_pool_discard(struct host_pool *pool, unsigned readers)
{
    for (unsigned i = 0; i < readers; i++)
        host_worker_stop(&pool->readers[i].worker);
    for (unsigned i = 0; i < readers; i++) {
        struct host_job *job;

        while ((job = host_worker_take(&pool->readers[i].worker)))
            host_read_delete((struct host_read *)job);
        host_worker_close(&pool->readers[i].worker);
    }
    free(pool);
}

enum status host_pool_open(struct host_pool **pool, const struct store *store, host_wake *wake,
                           void *wake_context)
{
    struct host_pool *new = aligned_alloc(HOST_QUEUE_LINE, sizeof *new);

    *pool = NULL;
    if (!new)
        return STATUS_MEMORY;
    memset(new, 0, sizeof *new);
    new->store = *store;
    new->wake = wake;
    new->wake_context = wake_context;
    for (unsigned i = 0; i < HOST_READ_THREADS; i++) {
        struct host_pool_reader *reader = &new->readers[i];

        reader->pool = new;
        if (host_worker_init(&reader->worker) != STATUS_OK) {
            host_pool_discard(new, i);
            return STATUS_MEMORY;
        }
        if (host_worker_start(&reader->worker, host_pool_run, reader) != STATUS_OK) {
            host_pool_discard(new, i + 1);
            return STATUS_MEMORY;
        }
    }
    *pool = new;
    return STATUS_OK;
}

void host_pool_read(struct host_pool *pool, uint64_t read, bool is_point,
                    const struct store_range *range)
{
    unsigned threads = is_point ? HOST_READ_THREADS : RANGE_THREADS;
    struct host_pool_reader *chosen = &pool->readers[threads - 1];

    for (unsigned i = threads - 1; i-- > 0;) {
        if (host_worker_load(&pool->readers[i].worker) < host_worker_load(&chosen->worker))
            chosen = &pool->readers[i];
    }
    host_worker_add(&chosen->worker, &host_read_new(read, is_point, range)->job);
}

void host_pool_flush(struct host_pool *pool)
{
    for (unsigned i = 0; i < HOST_READ_THREADS; i++)
        host_worker_flush(&pool->readers[i].worker);
}

struct host_read *host_pool_poll(struct host_pool *pool)
{
    for (unsigned i = 0; i < HOST_READ_THREADS; i++) {
        struct host_pool_reader *reader = &pool->readers[pool->next++ % HOST_READ_THREADS];
        struct host_job *job = host_worker_take(&reader->worker);

        if (job)
            return (struct host_read *)job;
    }
    return NULL;
}

void host_pool_stop(struct host_pool *pool)
{
    for (unsigned i = 0; i < HOST_READ_THREADS; i++)
        host_worker_stop(&pool->readers[i].worker);
}

void host_pool_close(struct host_pool *pool)
{
    if (pool)
        host_pool_discard(pool, HOST_READ_THREADS);
}
