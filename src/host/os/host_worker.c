#include "host_worker.h"

#include "ensure.h"

enum status host_worker_init(struct host_worker *worker)
{
    if (host_queue_init(&worker->queue, HOST_WORKER_RING) != STATUS_OK)
        return STATUS_MEMORY;
    if (host_queue_init(&worker->done, HOST_WORKER_RING) != STATUS_OK) {
        host_queue_close(&worker->queue);
        return STATUS_MEMORY;
    }
    worker->first = NULL;
    worker->last = &worker->first;
    worker->waiting = worker->under_way = 0;
    worker->is_joined = true;
    atomic_init(&worker->is_stopped, false);
    return STATUS_OK;
}

enum status host_worker_start(struct host_worker *worker, void *(*run)(void *), void *context)
{
    ensure(worker->is_joined);
    atomic_store(&worker->is_stopped, false);
    if (pthread_create(&worker->thread, NULL, run, context) != 0)
        return STATUS_MEMORY;
    worker->is_joined = false;
    return STATUS_OK;
}

void host_worker_close(struct host_worker *worker)
{
    ensure(worker->is_joined && host_worker_load(worker) == 0);
    host_queue_close(&worker->queue);
    host_queue_close(&worker->done);
}

void host_worker_add(struct host_worker *worker, struct host_job *job)
{
    job->next = NULL;
    *worker->last = job;
    worker->last = &job->next;
    worker->waiting++;
}

static struct host_job *host_worker_pop_waiting(struct host_worker *worker)
{
    struct host_job *job = worker->first;

    if (!job)
        return NULL;
    worker->first = job->next;
    if (!worker->first)
        worker->last = &worker->first;
    job->next = NULL;
    worker->waiting--;
    return job;
}

void host_worker_flush(struct host_worker *worker)
{
    bool is_moved = false;

    while (worker->first && worker->under_way < HOST_WORKER_RING) {
        ensure(host_queue_push(&worker->queue, host_worker_pop_waiting(worker)));
        worker->under_way++;
        is_moved = true;
    }
    if (is_moved)
        host_queue_wake(&worker->queue);
}

struct host_job *host_worker_take(struct host_worker *worker)
{
    struct host_job *job = host_queue_pop(&worker->done);

    if (!job)
        return worker->is_joined ? host_worker_pop_waiting(worker) : NULL;
    worker->under_way--;
    if (worker->first && !worker->is_joined)
        host_worker_flush(worker);
    return job;
}

uint32_t host_worker_load(const struct host_worker *worker)
{
    return worker->waiting + worker->under_way;
}

void host_worker_stop(struct host_worker *worker)
{
    if (worker->is_joined)
        return;
    host_worker_flush(worker);
    atomic_store(&worker->is_stopped, true);
    host_queue_wake(&worker->queue);
    ensure(pthread_join(worker->thread, NULL) == 0);
    worker->is_joined = true;
}

struct host_job *host_worker_next(struct host_worker *worker)
{
    return host_queue_pop(&worker->queue);
}

void host_worker_finish(struct host_worker *worker, struct host_job *job)
{
    ensure(host_queue_push(&worker->done, job));
}

bool host_worker_wait(struct host_worker *worker)
{
    /* A stop comes after the last flush; so when a stop is seen and the ring is empty after that,
     * it stays empty. */
    if (atomic_load(&worker->is_stopped))
        return !host_queue_is_empty(&worker->queue);
    host_queue_wait(&worker->queue, &worker->is_stopped);
    return true;
}
