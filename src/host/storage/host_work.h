/* host_work.h: the threads that run the core's long computations (work.h). They start on demand,
 * and have a lower priority than the event loop, so that queries do not delay other requests. */
#ifndef GOSSAMER_HOST_WORK_H
#define GOSSAMER_HOST_WORK_H

#include "os/host_worker.h"
#include "work.h"

struct host_work;

/* host_work_new returns NULL if memory runs out. The threads use a copy of `store`. */
struct host_work *host_work_new(const struct store *store, host_wake *wake, void *wake_context);
/* host_work_add queues work, in the order of arrival. */
void host_work_add(struct host_work *threads, struct work *work);
/* host_work_poll returns finished work, or NULL. */
struct work *host_work_poll(struct host_work *threads);
/* host_work_stop cancels all work and joins the threads. host_work_poll then returns all of it.
 * Work that is added later starts new threads. */
void host_work_stop(struct host_work *threads);
void host_work_delete(struct host_work *threads);

/* The memory engine has no locks. This adds one for the writes of the event loop and the reads of
 * the threads. A reader holds it only while it copies a few rows. */
struct host_shared {
    pthread_mutex_t lock;
    struct store store;
};

/* host_shared_init takes over `store`, and changes it into the ports for the event loop. It
 * returns the ports for the threads. */
struct store host_shared_init(struct host_shared *shared, struct store *store);

#endif
