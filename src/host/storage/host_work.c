/* host_work.c: one queue with a lock serves all threads, because work takes milliseconds. */
#include "host_work.h"

#include <sqlite3.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "ensure.h"
#include "host_read.h"
#include "list.h"

#define THREADS_MAX 12u /* more than the queries that a peer runs at once, so that maps get one */
#define THREAD_NICE 15
#define LARGE_ALLOCATION (64 << 10)
#define SHARED_PAGE_ROWS 256u

struct host_task {
    struct list in_tasks;
    struct work *work;
};

struct host_work {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct list queued, running, done;
    uint32_t open;        /* tasks that are queued or running */
    atomic_uint finished; /* tasks in `done` */
    bool is_stopping;
    pthread_t threads[THREADS_MAX];
    uint32_t thread_count;
    struct store store;
    host_wake *wake;
    void *wake_context;
};

/* SQLite checks for cancellation only between rows, but the expressions of one row can work on
 * large strings for minutes. Cancelled work therefore gets no more large allocations. */
static _Thread_local const struct work *host_work_current;
static sqlite3_mem_methods host_work_allocator;

static bool host_work_refuses(int size)
{
    return size >= LARGE_ALLOCATION && host_work_current && host_work_current->is_cancelled;
}

static void *host_work_malloc(int size)
{
    return host_work_refuses(size) ? NULL : host_work_allocator.xMalloc(size);
}

static void *host_work_realloc(void *memory, int size)
{
    return host_work_refuses(size) ? NULL : host_work_allocator.xRealloc(memory, size);
}

/* This has an effect only once, and only before SQLite is first used. */
static void host_work_wrap_allocator(void)
{
    sqlite3_mem_methods wrapper;

    if (host_work_allocator.xMalloc || sqlite3_config(SQLITE_CONFIG_GETMALLOC, &wrapper))
        return;
    host_work_allocator = wrapper;
    wrapper.xMalloc = host_work_malloc;
    wrapper.xRealloc = host_work_realloc;
    (void)sqlite3_config(SQLITE_CONFIG_MALLOC, &wrapper);
}

/* Runs the first queued task. The caller holds the lock. */
static void host_work_next(struct host_work *threads)
{
    struct list *link = list_pop_front(&threads->queued);
    struct work *work = list_entry(link, struct host_task, in_tasks)->work;

    list_push_back(&threads->running, link);
    pthread_mutex_unlock(&threads->lock);
    host_work_current = work;
    if (!work->is_cancelled)
        work->run(work, &threads->store);
    host_work_current = NULL;
    pthread_mutex_lock(&threads->lock);
    list_remove(link);
    list_push_back(&threads->done, link);
    threads->open--;
    threads->finished++;
    pthread_mutex_unlock(&threads->lock);
    threads->wake(threads->wake_context);
    pthread_mutex_lock(&threads->lock);
}

static void *host_work_run(void *context)
{
    struct host_work *threads = context;

    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + THREAD_NICE); /* per thread */
    pthread_mutex_lock(&threads->lock);
    while (!threads->is_stopping || !list_is_empty(&threads->queued)) {
        if (list_is_empty(&threads->queued))
            pthread_cond_wait(&threads->changed, &threads->lock);
        else
            host_work_next(threads);
    }
    pthread_mutex_unlock(&threads->lock);
    return NULL;
}

struct host_work *host_work_new(const struct store *store, host_wake *wake, void *wake_context)
{
    struct host_work *threads = malloc(sizeof *threads);

    if (!threads)
        return NULL;
    *threads = (struct host_work){.lock = PTHREAD_MUTEX_INITIALIZER,
                                  .changed = PTHREAD_COND_INITIALIZER,
                                  .store = *store,
                                  .wake = wake,
                                  .wake_context = wake_context};
    host_work_wrap_allocator();
    list_init(&threads->queued);
    list_init(&threads->running);
    list_init(&threads->done);
    return threads;
}

void host_work_add(struct host_work *threads, struct work *work)
{
    struct host_task *task = malloc(sizeof *task);

    ensure(task);
    task->work = work;
    pthread_mutex_lock(&threads->lock);
    list_push_back(&threads->queued, &task->in_tasks);
    if (++threads->open > threads->thread_count && threads->thread_count < THREADS_MAX &&
        pthread_create(&threads->threads[threads->thread_count], NULL, host_work_run, threads) == 0)
        threads->thread_count++;
    if (threads->thread_count == 0) { /* the system refuses threads, so the work fails */
        work->is_cancelled = true;
        host_work_next(threads);
    }
    pthread_mutex_unlock(&threads->lock);
    pthread_cond_signal(&threads->changed);
}

struct work *host_work_poll(struct host_work *threads)
{
    struct host_task *task;
    struct work *work;

    if (threads->finished == 0)
        return NULL;
    pthread_mutex_lock(&threads->lock);
    task = list_entry(list_pop_front(&threads->done), struct host_task, in_tasks);
    threads->finished--;
    pthread_mutex_unlock(&threads->lock);
    work = task->work;
    free(task);
    return work;
}

void host_work_stop(struct host_work *threads)
{
    pthread_mutex_lock(&threads->lock);
    threads->is_stopping = true;
    list_each (struct host_task, task, &threads->queued, in_tasks)
        task->work->is_cancelled = true;
    list_each (struct host_task, task, &threads->running, in_tasks)
        task->work->is_cancelled = true;
    pthread_mutex_unlock(&threads->lock);
    pthread_cond_broadcast(&threads->changed);
    while (threads->thread_count > 0)
        pthread_join(threads->threads[--threads->thread_count], NULL);
    threads->is_stopping = false;
}

void host_work_delete(struct host_work *threads)
{
    if (!threads)
        return;
    host_work_stop(threads);
    while (host_work_poll(threads))
        continue;
    free(threads);
}

/* --- the memory engine */

static enum status host_shared_get(void *context, enum store_family family, struct slice key,
                                   struct store_pin *pin)
{
    const struct store *store = &((struct host_shared *)context)->store;

    return store->get(store->context, family, key, pin);
}

static void host_shared_prefetch(void *context, const uint64_t *hashes, uint32_t count)
{
    const struct host_shared *shared = context;

    shared->store.prefetch(shared->store.context, hashes, count);
}

static void host_shared_release(void *context, struct store_pin *pin)
{
    const struct store *store = &((struct host_shared *)context)->store;

    store->release(store->context, pin);
}

static enum status host_shared_apply(void *context, const struct store_row *rows, uint32_t count)
{
    struct host_shared *shared = context;
    enum status status;

    pthread_mutex_lock(&shared->lock);
    status = shared->store.apply(shared->store.context, rows, count);
    pthread_mutex_unlock(&shared->lock);
    return status;
}

/* Returns a copy of the first rows of a range. */
static struct host_read *host_shared_copy(struct host_shared *shared,
                                          const struct store_range *range)
{
    struct host_read *page = host_read_new(0, false, range);

    page->range.is_joined = page->range.is_paired = false;
    pthread_mutex_lock(&shared->lock);
    host_read_run(page, &shared->store);
    pthread_mutex_unlock(&shared->lock);
    return page;
}

static enum status host_shared_scan(void *context, const struct store_range *range,
                                    store_visit *visit, void *visit_context)
{
    uint8_t from[STORE_KEY_SIZE_MAX + 1];
    struct store_range rest = *range;
    enum status status = STATUS_OK;
    bool is_wanted = true;

    rest.bytes_max = SCAN_BYTES_MAX / 4;
    for (uint32_t left = range->rows_max; is_wanted && left > 0 && status == STATUS_OK;) {
        struct host_read *page;

        rest.rows_max = left < SHARED_PAGE_ROWS ? left : SHARED_PAGE_ROWS;
        page = host_shared_copy(context, &rest);
        for (uint32_t i = 0; is_wanted && i < page->count; i++, left--)
            is_wanted = visit(visit_context, &page->rows[i]);
        if (page->count > 0) {
            struct slice last = page->rows[page->count - 1].key;

            ((uint8_t *)memcpy(from, last.data, last.size))[last.size] = 0;
            rest.from = slice_of(from, last.size + 1);
        }
        status = is_wanted ? page->status : STATUS_OK;
        host_read_delete(page);
    }
    return status;
}

/* A pin of the engine would change a reference count, which only the event loop may do. */
static enum status host_shared_get_copy(void *context, enum store_family family, struct slice key,
                                        struct store_pin *pin)
{
    struct host_read *page = host_shared_copy(
        context,
        &(struct store_range){.family = family, .from = key, .rows_max = 1, .bytes_max = 1});
    enum status status = page->status == STATUS_IO ? STATUS_IO : STATUS_MISSING;

    if (page->count == 1 && slice_equal(page->rows[0].key, key)) {
        *pin = (struct store_pin){.value = page->rows[0].value, .handle = page};
        return STATUS_OK;
    }
    host_read_delete(page);
    return status;
}

static void host_shared_release_copy(void *context, struct store_pin *pin)
{
    (void)context;
    host_read_delete(pin->handle);
    *pin = (struct store_pin){.handle = NULL};
}

struct store host_shared_init(struct host_shared *shared, struct store *store)
{
    *shared = (struct host_shared){.lock = PTHREAD_MUTEX_INITIALIZER, .store = *store};
    *store = (struct store){.get = host_shared_get,
                            .prefetch = host_shared_prefetch,
                            .release = host_shared_release,
                            .apply = host_shared_apply,
                            .is_immediate = store->is_immediate,
                            .context = shared};
    return (struct store){.get = host_shared_get_copy,
                          .release = host_shared_release_copy,
                          .scan = host_shared_scan,
                          .context = shared};
}
