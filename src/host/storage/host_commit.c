/* host_commit.c: requests come as jobs of a worker, one batch at a time goes to the engine. After
 * one failed write nothing is written any more: the same clock actor must not commit again
 * (docs/internals/storage.md#commits). Memory for a batch is bounded by the batch; when there is
 * none, we stop. */
#include "host_commit.h"

#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/statvfs.h>

#include "bytes.h"
#include "ensure.h"
#include "list.h"
#include "os/host_clock.h"

struct host_commit_request {
    struct host_job job; /* first: a job is cast back to its request */
    struct list in_queued;
    instant queued;
    uint64_t write;
    enum status status;
    uint32_t count;        /* rows */
    size_t size;           /* bytes of keys and values */
    uint64_t floor;        /* it is refused when fewer bytes are free */
    uint64_t refusals_max; /* or when more requests than this have been refused */
    /* Bytes that lie in no blob follow in the same allocation. */
    struct store_row rows[];
};

struct host_commit {
    struct host_worker worker;
    struct host_commit_config config;
    _Atomic uint32_t took_us; /* a moving average; written by the thread, read by the loop */
    /* Of the loop alone: */
    struct list queued;  /* requests that were not polled yet, the oldest first */
    uint64_t stalled_us; /* counted up to stalled_until */
    instant stalled_until;
    uint64_t refusals_polled;
    /* Of the thread alone: */
    struct host_commit_request **batch; /* owned, ops_max of them */
    struct host_commit_request *held;   /* popped, but too large for the batch before it */
    struct store_row *rows;             /* owned; the batch's rows in one array */
    uint32_t rows_capacity;
    uint64_t refusals; /* requests refused for lack of space */
    bool is_failed;    /* a write failed: the outcome of everything from then on is unknown */
};

/* --- the thread */

static uint32_t host_commit_gather(struct host_commit *commit)
{
    uint32_t count = 0;
    size_t size = 0;

    while (count < commit->config.ops_max) {
        struct host_commit_request *request = commit->held;

        commit->held = NULL;
        if (!request)
            request = (struct host_commit_request *)host_worker_next(&commit->worker);
        if (!request)
            break;
        if (count > 0 && size + request->size > commit->config.bytes_max) {
            commit->held = request;
            break;
        }
        size += request->size;
        commit->batch[count++] = request;
    }
    return count;
}

static uint64_t host_commit_free_bytes(const struct host_commit *commit)
{
    struct statvfs info;

    if (!commit->config.directory || statvfs(commit->config.directory, &info) != 0)
        return UINT64_MAX; /* cannot be known: the write itself will tell */
    return (uint64_t)info.f_bavail * info.f_frsize;
}

static void host_commit_append(struct host_commit *commit, uint32_t at,
                               const struct host_commit_request *request)
{
    if (at + request->count > commit->rows_capacity) {
        commit->rows_capacity = (at + request->count) * 2;
        commit->rows = realloc(commit->rows, commit->rows_capacity * sizeof *commit->rows);
        ensure(commit->rows != NULL);
    }
    for (uint32_t i = 0; i < request->count; i++)
        commit->rows[at + i] = request->rows[i];
}

/* Decides per request and lays the rows of those that go on into one array. */
static uint32_t host_commit_collect(struct host_commit *commit, uint32_t count)
{
    uint64_t room = host_commit_free_bytes(commit);
    uint32_t rows = 0;

    pointer_each (struct host_commit_request, request, commit->batch, count) {
        bool has_room = room >= request->floor && commit->refusals <= request->refusals_max;

        request->status = has_room ? STATUS_OK : STATUS_NO_SPACE;
        commit->refusals += !has_room;
        if (!has_room)
            continue;
        room -= request->size < room ? request->size : room;
        host_commit_append(commit, rows, request);
        rows += request->count;
    }
    return rows;
}

/* Each commit counts an eighth. */
static void host_commit_time(struct host_commit *commit, instant begun)
{
    uint64_t took = host_clock_now() - begun, last = atomic_load(&commit->took_us);

    took = took < UINT32_MAX / 8 ? took : UINT32_MAX / 8;
    atomic_store(&commit->took_us, (uint32_t)(last == 0 ? took : (7 * last + took) / 8));
}

static enum status host_commit_apply(struct host_commit *commit, uint32_t rows)
{
    enum status status = STATUS_OK;
    instant begun = host_clock_now();

    if (rows > 0) {
        status = commit->config.store.apply(commit->config.store.context, commit->rows, rows);
        host_commit_time(commit, begun);
    }
    if (status == STATUS_OK || status == STATUS_NO_SPACE)
        return status;
    commit->is_failed = true;
    return STATUS_UNKNOWN_OUTCOME;
}

static void host_commit_batch(struct host_commit *commit, uint32_t count)
{
    enum status status = STATUS_UNKNOWN_OUTCOME;

    if (!commit->is_failed)
        status = host_commit_apply(commit, host_commit_collect(commit, count));
    for (uint32_t i = 0; i < count; i++) {
        if (commit->batch[i]->status != STATUS_NO_SPACE) {
            commit->batch[i]->status = status;
            commit->refusals += status == STATUS_NO_SPACE;
        }
        host_worker_finish(&commit->worker, &commit->batch[i]->job);
    }
    commit->config.wake(commit->config.wake_context);
}

static void *host_commit_run(void *context)
{
    struct host_commit *commit = context;

    do {
        while (commit->held || !host_queue_is_empty(&commit->worker.queue)) {
            /* If the loop is waiting for this core, what it adds now shares the next sync. */
            sched_yield();
            host_commit_batch(commit, host_commit_gather(commit));
        }
    } while (host_worker_wait(&commit->worker));
    return NULL;
}

/* --- the loop */

uint32_t host_commit_took_us(const struct host_commit *commit)
{
    return atomic_load(&commit->took_us);
}

uint64_t host_commit_stalled_us(struct host_commit *commit, instant now)
{
    instant from;

    if (list_is_empty(&commit->queued))
        return commit->stalled_us;
    from = list_entry(commit->queued.next, struct host_commit_request, in_queued)->queued +
           HOST_STALL_US;
    from = from > commit->stalled_until ? from : commit->stalled_until;
    if (now > from) {
        commit->stalled_us += now - from;
        commit->stalled_until = now;
    }
    return commit->stalled_us;
}

static void host_commit_free(struct host_commit *commit)
{
    free(commit->rows);
    free(commit->batch);
    free(commit);
}

enum status host_commit_open(struct host_commit **commit, const struct host_commit_config *config)
{
    struct host_commit *new = aligned_alloc(HOST_QUEUE_LINE, sizeof *new);

    *commit = NULL;
    if (!new)
        return STATUS_MEMORY;
    ensure(config->ops_max > 0 && config->wake);
    memset(new, 0, sizeof *new);
    new->config = *config;
    list_init(&new->queued);
    new->batch = calloc(config->ops_max, sizeof(struct host_commit_request *));
    if (!new->batch || host_worker_init(&new->worker) != STATUS_OK) {
        host_commit_free(new);
        return STATUS_MEMORY;
    }
    if (host_worker_start(&new->worker, host_commit_run, new) != STATUS_OK) {
        host_worker_close(&new->worker);
        host_commit_free(new);
        return STATUS_MEMORY;
    }
    *commit = new;
    return STATUS_OK;
}

static struct slice host_commit_copy(uint8_t **at, struct slice bytes)
{
    struct slice copy = slice_of(*at, bytes.size);

    if (bytes.size > 0)
        memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return copy;
}

static size_t host_commit_size(const struct store_row *row)
{
    return row->key.size + (row->is_delete ? 0 : row->value.size);
}

/* Keeps a row until it is written: a value that is a blob stays where it is. */
static void host_commit_keep(struct store_row *kept, const struct store_row *row, uint8_t **at)
{
    *kept = (struct store_row){.family = row->family,
                               .is_delete = row->is_delete,
                               .is_purge = row->is_purge,
                               .replaced = row->replaced};
    kept->key = host_commit_copy(at, row->key);
    if (row->is_delete)
        return;
    kept->blob = blob_take(row->blob);
    kept->value = row->blob ? row->value : host_commit_copy(at, row->value);
}

/* Returns the free space below which a write is refused. */
static uint64_t host_commit_floor(const struct host_commit *commit, enum store_reserve reserve)
{
    uint64_t min_free = commit->config.min_free;

    if (reserve == STORE_RESERVE_NONE)
        return min_free;
    return reserve == STORE_RESERVE_REPAIRS ? min_free / 2 : min_free / 8 * 3;
}

void host_commit_write(struct host_commit *commit, uint64_t write, const struct store_row *rows,
                       uint32_t count)
{
    struct host_commit_request *request;
    size_t size = 0, copied = 0;
    uint8_t *at;

    for (uint32_t i = 0; i < count; i++) {
        size += host_commit_size(&rows[i]);
        copied += rows[i].blob ? rows[i].key.size : host_commit_size(&rows[i]);
    }
    request = malloc(sizeof *request + count * sizeof *rows + copied);
    ensure(request != NULL);
    *request = (struct host_commit_request){
        .write = write, .status = STATUS_UNKNOWN_OUTCOME, .count = count, .size = size};
    at = (uint8_t *)(request->rows + count);
    for (uint32_t i = 0; i < count; i++)
        host_commit_keep(&request->rows[i], &rows[i], &at);
    if (count > 0)
        request->floor = host_commit_floor(commit, store_reserve_of(rows, count));
    request->refusals_max = store_is_dependent(rows, count) ? commit->refusals_polled : UINT64_MAX;
    request->queued = host_clock_now();
    list_init(&request->in_queued);
    list_push_back(&commit->queued, &request->in_queued);
    host_worker_add(&commit->worker, &request->job);
}

void host_commit_flush(struct host_commit *commit)
{
    host_worker_flush(&commit->worker);
}

bool host_commit_poll(struct host_commit *commit, uint64_t *write, enum status *status)
{
    struct host_commit_request *request =
        (struct host_commit_request *)host_worker_take(&commit->worker);

    if (!request)
        return false;
    (void)host_commit_stalled_us(commit, host_clock_now());
    list_remove(&request->in_queued);
    *write = request->write;
    *status = request->status;
    commit->refusals_polled += request->status == STATUS_NO_SPACE;
    for (uint32_t i = 0; i < request->count; i++)
        blob_drop(&request->rows[i].blob);
    free(request);
    return true;
}

void host_commit_stop(struct host_commit *commit)
{
    host_worker_stop(&commit->worker);
}

void host_commit_close(struct host_commit *commit)
{
    enum status status;
    uint64_t write;

    if (!commit)
        return;
    host_commit_stop(commit);
    while (host_commit_poll(commit, &write, &status))
        ;
    host_worker_close(&commit->worker);
    host_commit_free(commit);
}
