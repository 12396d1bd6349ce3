#include "host_storage.h"

#include <stdio.h>
#include <stdlib.h>

#include "ensure.h"
#include "host_commit.h"
#include "host_pool.h"
#include "host_rocks.h"
#include "host_rocks_sizes.h"
#include "host_work.h"
#include "os/host_clock.h"

/* A completion of the memory engine, or one that was saved across a reopening. */
struct host_storage_done {
    struct host_storage_done *next;
    uint64_t write; /* when `read` is NULL */
    enum status status;
    struct host_read *read; /* owned */
};

struct host_storage {
    struct host_storage_config config; /* its pointers are not kept */
    char directory[HOST_PATH_SIZE];
    struct store_memory *memory;             /* owned; or the three below */
    struct host_rocks *rocks;                /* owned */
    struct host_commit *commit;              /* owned; NULL while the store could not be reopened */
    struct host_pool *pool;                  /* owned; same */
    struct host_work *work;                  /* owned */
    struct host_shared shared;               /* of the memory engine */
    struct store store;                      /* of the loop */
    struct host_storage_done *first, **last; /* completions that no thread will bring */
    struct host_storage_done *spare;         /* owned: the memory of one that was told */
    uint64_t stalled_us;                     /* of commit threads that have ended */
};

static void host_storage_push(struct host_storage *storage, uint64_t write, enum status status,
                              struct host_read *read)
{
    struct host_storage_done *done = storage->spare;

    storage->spare = NULL;
    if (!done)
        done = malloc(sizeof *done);
    ensure(done != NULL);
    *done = (struct host_storage_done){NULL, write, status, read};
    *storage->last = done;
    storage->last = &done->next;
}

/* --- life */

static enum status host_storage_start_threads(struct host_storage *storage)
{
    const struct host_storage_config *config = &storage->config;
    struct store store = host_rocks_ports_blocking(storage->rocks);
    struct host_commit_config commit = {
        .store = store,
        .directory = storage->directory,
        .min_free = config->min_free,
        .ops_max = config->commit_ops,
        .bytes_max = config->commit_bytes,
        .wake = config->wake,
        .wake_context = config->wake_context,
    };

    if (host_commit_open(&storage->commit, &commit) != STATUS_OK)
        return STATUS_MEMORY;
    if (host_pool_open(&storage->pool, &store, config->wake, config->wake_context) == STATUS_OK)
        return STATUS_OK;
    host_commit_close(storage->commit);
    storage->commit = NULL;
    return STATUS_MEMORY;
}

static enum status host_storage_open_work(struct host_storage *storage, struct store store)
{
    storage->work = host_work_new(&store, storage->config.wake, storage->config.wake_context);
    return storage->work ? STATUS_OK : STATUS_MEMORY;
}

static enum status host_storage_open_memory(struct host_storage *storage)
{
    storage->memory = store_memory_new(storage->config.memory_max);
    if (!storage->memory)
        return STATUS_MEMORY;
    storage->store = store_memory_ports(storage->memory);
    return host_storage_open_work(storage, host_shared_init(&storage->shared, &storage->store));
}

static enum status host_storage_open_rocks(struct host_storage *storage, bool *is_recovering,
                                           char *detail)
{
    struct host_rocks_budget budget = host_rocks_budget(storage->config.memory);
    struct host_rocks_options options = {
        .cache_size = storage->config.cache_size ? storage->config.cache_size : budget.cache_size,
        .memory = storage->config.cache_size ? 0 : storage->config.memory,
        .memtable_max = budget.memtable_max,
        .min_free = storage->config.min_free,
        .is_compressed = storage->config.is_compressed,
        .may_refill = storage->config.may_refill,
        .volume_size = storage->config.volume_size,
        .mark_interval_ms = storage->config.mark_interval_ms,
    };
    enum status status =
        host_rocks_open(&storage->rocks, storage->directory, &options, is_recovering, detail);

    if (status != STATUS_OK)
        return status;
    storage->store = host_rocks_ports(storage->rocks);
    status = host_storage_open_work(storage, host_rocks_ports_blocking(storage->rocks));
    return status == STATUS_OK ? host_storage_start_threads(storage) : status;
}

enum status host_storage_open(struct host_storage **storage,
                              const struct host_storage_config *config, bool *is_recovering,
                              char *detail)
{
    struct host_storage *new = calloc(1, sizeof *new);
    enum status status;

    *storage = NULL;
    *is_recovering = false;
    snprintf(detail, HOST_DETAIL_SIZE, "out of memory");
    if (!new)
        return STATUS_MEMORY;
    new->config = *config;
    new->last = &new->first;
    if (!config->is_memory)
        snprintf(new->directory, sizeof new->directory, "%s", config->directory);
    new->config.directory = new->directory;
    detail[0] = 0;
    if (config->is_memory)
        status = host_storage_open_memory(new);
    else
        status = host_storage_open_rocks(new, is_recovering, detail);
    if (status != STATUS_OK) {
        if (detail[0] == 0)
            snprintf(detail, HOST_DETAIL_SIZE, "out of memory");
        host_storage_close(new);
        return status;
    }
    *storage = new;
    return STATUS_OK;
}

void host_storage_stop_work(struct host_storage *storage)
{
    if (storage && storage->work)
        host_work_stop(storage->work);
}

/* Ends the threads and keeps what they still owe. */
static void host_storage_stop_threads(struct host_storage *storage)
{
    struct host_read *read;
    enum status status;
    uint64_t write;

    host_storage_stop_work(storage);
    if (storage->commit) {
        host_commit_stop(storage->commit);
        while (host_commit_poll(storage->commit, &write, &status))
            host_storage_push(storage, write, status, NULL);
        storage->stalled_us = host_storage_stalled_us(storage);
        host_commit_close(storage->commit);
        storage->commit = NULL;
    }
    if (storage->pool) {
        host_pool_stop(storage->pool);
        while ((read = host_pool_poll(storage->pool)))
            host_storage_push(storage, 0, STATUS_OK, read);
        host_pool_close(storage->pool);
        storage->pool = NULL;
    }
}

static struct host_storage_done *host_storage_pop(struct host_storage *storage)
{
    struct host_storage_done *done = storage->first;

    if (!done)
        return NULL;
    storage->first = done->next;
    if (!storage->first)
        storage->last = &storage->first;
    return done;
}

void host_storage_close(struct host_storage *storage)
{
    struct host_storage_done *done;

    if (!storage)
        return;
    host_storage_stop_threads(storage);
    while ((done = host_storage_pop(storage))) {
        if (done->read)
            host_read_delete(done->read);
        free(done);
    }
    host_work_delete(storage->work);
    host_rocks_close(storage->rocks);
    store_memory_delete(storage->memory);
    free(storage->spare);
    free(storage);
}

enum status host_storage_reopen(struct host_storage *storage, bool *is_recovering, char *detail)
{
    enum status status;

    *is_recovering = false;
    detail[0] = 0;
    if (storage->memory)
        return STATUS_OK;
    host_storage_stop_threads(storage);
    status = host_rocks_reopen(storage->rocks, is_recovering, detail);
    if (status != STATUS_OK)
        return status;
    status = host_storage_start_threads(storage);
    if (status != STATUS_OK)
        snprintf(detail, HOST_DETAIL_SIZE, "cannot start the storage threads");
    return status;
}

struct store host_storage_ports(struct host_storage *storage)
{
    return storage->store;
}

/* --- work */

void host_storage_write(struct host_storage *storage, uint64_t write, const struct store_row *rows,
                        uint32_t count)
{
    enum status status = STATUS_UNKNOWN_OUTCOME;

    if (storage->commit) {
        host_commit_write(storage->commit, write, rows, count);
        return;
    }
    if (storage->memory)
        status = storage->store.apply(storage->store.context, rows, count);
    host_storage_push(storage, write, status, NULL);
}

void host_storage_read(struct host_storage *storage, uint64_t read, bool is_point,
                       const struct store_range *range)
{
    struct host_read *found;

    if (storage->pool) {
        host_pool_read(storage->pool, read, is_point, range);
        return;
    }
    found = host_read_new(read, is_point, range);
    if (storage->memory)
        host_read_run(found, &storage->shared.store);
    host_storage_push(storage, 0, STATUS_OK, found);
}

void host_storage_work(struct host_storage *storage, struct work *work)
{
    host_work_add(storage->work, work);
}

bool host_storage_is_done(const struct host_storage *storage)
{
    return storage->first != NULL;
}

bool host_storage_flush(struct host_storage *storage)
{
    if (storage->commit)
        host_commit_flush(storage->commit);
    if (storage->pool)
        host_pool_flush(storage->pool);
    return storage->first != NULL;
}

static void host_storage_stored(uint64_t write, enum status status, host_storage_visit *visit,
                                void *context)
{
    SCRATCH struct event event;

    event.kind = EVENT_STORED;
    event.stored.write = write;
    event.stored.status = status;
    visit(context, &event);
}

static void host_storage_loaded(struct host_read *read, host_storage_visit *visit, void *context)
{
    struct event event = {.kind = EVENT_LOADED};

    event.loaded.read = read->read;
    event.loaded.status = read->status;
    event.loaded.rows = read->rows;
    event.loaded.count = read->count;
    visit(context, &event);
    host_read_delete(read);
}

static bool host_storage_poll_one(struct host_storage *storage, host_storage_visit *visit,
                                  void *context)
{
    struct host_storage_done *done = host_storage_pop(storage);
    struct host_read *read = NULL;
    enum status status;
    uint64_t write;

    if (done) {
        read = done->read;
        write = done->write;
        status = done->status;
        free(storage->spare);
        storage->spare = done;
    } else if (!storage->commit || !host_commit_poll(storage->commit, &write, &status)) {
        read = !storage->pool ? NULL : host_pool_poll(storage->pool);
        if (!read)
            return false;
    }
    if (read)
        host_storage_loaded(read, visit, context);
    else
        host_storage_stored(write, status, visit, context);
    return true;
}

uint32_t host_storage_poll(struct host_storage *storage, uint32_t max, host_storage_visit *visit,
                           void *context)
{
    uint32_t count = 0;

    for (struct work *work; count < max && (work = host_work_poll(storage->work)); count++)
        visit(context, &(struct event){.kind = EVENT_WORKED, .work = work});
    while (count < max && host_storage_poll_one(storage, visit, context))
        count++;
    return count;
}

bool host_storage_has_lost_commits(const struct host_storage *storage)
{
    return storage->rocks && host_rocks_has_lost_commits(storage->rocks);
}

void host_storage_settle(struct host_storage *storage, bool is_sound)
{
    if (storage->rocks)
        host_rocks_settle(storage->rocks, is_sound);
}

uint64_t host_storage_stalled_us(struct host_storage *storage)
{
    return storage->stalled_us +
           (storage->commit ? host_commit_stalled_us(storage->commit, host_clock_now()) : 0);
}

uint64_t host_storage_memory(const struct host_storage *storage)
{
    return storage->rocks ? host_rocks_memory(storage->rocks) : 0;
}

uint64_t host_storage_row_cache(const struct host_storage *storage)
{
    return storage->rocks ? host_rocks_row_cache(storage->rocks) : 0;
}

uint64_t host_storage_budget(const struct host_storage *storage)
{
    return storage->rocks ? storage->config.memory : 0;
}

uint32_t host_storage_took_us(const struct host_storage *storage)
{
    return storage->commit ? host_commit_took_us(storage->commit) : 0;
}
