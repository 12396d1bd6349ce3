/* host_punch.c: see host_punch.h. */
#include "host_punch.h"

#include <stdlib.h>
#include <time.h>

#define GATHER_MS 100 /* so that many extents share one sync of their volume */
#define RETRY_MS 1000
#define IDLE_MS 1000
#define READERS_MS 1
#define STEP_EXTENTS 1024u /* a stop waits for at most this many */

unsigned host_punch_enter(struct host_punch *punch)
{
    for (;;) {
        unsigned group = punch->group;

        punch->readers[group]++;
        if (punch->group == group)
            return group;
        punch->readers[group]--; /* the thread may not have seen this reader */
    }
}

void host_punch_leave(struct host_punch *punch, unsigned group)
{
    punch->readers[group]--;
}

/* Returns false if the thread is to stop. If `is_idle`, it also returns when extents are queued.
 * The caller holds the lock. */
static bool punch_sleep(struct host_punch *punch, long ms, bool is_idle)
{
    struct timespec until;

    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += ms * 1000000;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    while (!punch->is_stopping && (!is_idle || list_is_empty(&punch->queued)) &&
           pthread_cond_timedwait(&punch->changed, &punch->lock, &until) == 0)
        continue;
    return !punch->is_stopping;
}

bool host_punch_await_readers(struct host_punch *punch)
{
    unsigned group = punch->group;
    bool is_ok = true;

    punch->group = !group;
    pthread_mutex_lock(&punch->lock);
    while (is_ok && punch->readers[group] > 0)
        is_ok = punch_sleep(punch, READERS_MS, false);
    pthread_mutex_unlock(&punch->lock);
    return is_ok;
}

static int punch_compare(const void *a, const void *b)
{
    const struct host_extent *x = a, *y = b;

    return x->volume != y->volume ? (x->volume > y->volume) - (x->volume < y->volume)
                                  : (x->offset > y->offset) - (x->offset < y->offset);
}

/* Frees the `count` extents in a list of host_freed. Returns whether that has succeeded. */
static bool punch_all(const char *directory, const struct list *step, uint32_t count)
{
    struct host_extent *extents = calloc(count + 1, sizeof *extents);
    bool is_ok = true;
    uint32_t at = 0;

    if (!extents)
        return false;
    list_each (const struct host_freed, freed, step, link) {
        memcpy(extents + at, freed->extents, freed->count * sizeof *extents);
        at += freed->count;
    }
    qsort(extents, count, sizeof *extents, punch_compare);
    for (uint32_t first = 0; first < count; first = at) {
        for (at = first; at < count && extents[at].volume == extents[first].volume;)
            at++;
        is_ok &= host_volume_punch(directory, extents + first, at - first) == STATUS_OK;
    }
    free(extents);
    return is_ok;
}

/* Frees the oldest queued extents. The caller holds the lock. */
static bool punch_step(struct host_punch *punch)
{
    struct list step;
    uint32_t count = 0;
    bool is_ok;

    list_init(&step);
    while (count < STEP_EXTENTS && !list_is_empty(&punch->queued)) {
        struct list *link = list_pop_front(&punch->queued);

        count += list_entry(link, struct host_freed, link)->count;
        list_push_back(&step, link);
    }
    pthread_mutex_unlock(&punch->lock);
    is_ok = host_punch_await_readers(punch) && punch_all(punch->directory, &step, count);
    pthread_mutex_lock(&punch->lock);
    list_drain (struct host_freed, freed, &step, link)
        list_push_back(is_ok ? &punch->done : &punch->queued, &freed->link);
    return is_ok;
}

static void *punch_run(void *context)
{
    struct host_punch *punch = context;

    pthread_mutex_lock(&punch->lock);
    while (!punch->is_stopping) {
        bool is_failing = !list_is_empty(&punch->queued) && !punch_step(punch);
        host_punch_work *work = punch->is_stopping ? NULL : punch->work;
        bool has_work;

        pthread_mutex_unlock(&punch->lock);
        has_work = work && work(punch->context);
        pthread_mutex_lock(&punch->lock);
        if (!has_work && is_failing)
            (void)punch_sleep(punch, RETRY_MS, false);
        else if (!has_work && list_is_empty(&punch->queued) && punch_sleep(punch, IDLE_MS, true) &&
                 !list_is_empty(&punch->queued))
            (void)punch_sleep(punch, GATHER_MS, false);
    }
    pthread_mutex_unlock(&punch->lock);
    return NULL;
}

enum status host_punch_start(struct host_punch *punch, const char *directory)
{
    pthread_condattr_t monotonic;

    list_init(&punch->queued);
    list_init(&punch->done);
    punch->is_stopping = false;
    punch->work = NULL;
    punch->directory = directory;
    pthread_mutex_init(&punch->lock, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&punch->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    if (pthread_create(&punch->thread, NULL, punch_run, punch) == 0)
        return STATUS_OK;
    punch->directory = NULL;
    return STATUS_MEMORY;
}

void host_punch_stop(struct host_punch *punch)
{
    if (!punch->directory)
        return;
    pthread_mutex_lock(&punch->lock);
    punch->is_stopping = true;
    pthread_cond_signal(&punch->changed);
    pthread_mutex_unlock(&punch->lock);
    pthread_join(punch->thread, NULL);
    list_drain (struct host_freed, freed, &punch->queued, link)
        free(freed);
    list_drain (struct host_freed, freed, &punch->done, link)
        free(freed);
    pthread_cond_destroy(&punch->changed);
    pthread_mutex_destroy(&punch->lock);
    punch->directory = NULL;
}

void host_punch_set_work(struct host_punch *punch, host_punch_work *work, void *context)
{
    pthread_mutex_lock(&punch->lock);
    punch->work = work;
    punch->context = context;
    pthread_mutex_unlock(&punch->lock);
}

bool host_punch_is_finished(struct host_punch *punch)
{
    bool is_finished;

    pthread_mutex_lock(&punch->lock);
    is_finished = list_is_empty(&punch->queued) && !list_is_empty(&punch->done);
    pthread_mutex_unlock(&punch->lock);
    return is_finished;
}

void host_punch_add(struct host_punch *punch, struct host_freed *freed)
{
    list_init(&freed->link);
    pthread_mutex_lock(&punch->lock);
    if (list_is_empty(&punch->queued))
        pthread_cond_signal(&punch->changed);
    list_push_back(&punch->queued, &freed->link);
    pthread_mutex_unlock(&punch->lock);
}

void host_punch_take_done(struct host_punch *punch, struct list *done)
{
    pthread_mutex_lock(&punch->lock);
    list_take_all(done, &punch->done);
    pthread_mutex_unlock(&punch->lock);
}
