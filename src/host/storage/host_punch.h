/* host_punch.h: the thread that frees the extents of bodies that a commit has replaced or deleted.
 * In between, it runs the steps that rewrite volumes.
 *
 * A reader finds an extent in a row, and reads it a moment later. The thread therefore waits for
 * all readers that began before the commit. It counts them in two groups, as sleepable RCU does:
 * new readers join one group while it waits for the other to finish. */
#ifndef GOSSAMER_HOST_PUNCH_H
#define GOSSAMER_HOST_PUNCH_H

#include <pthread.h>
#include <stdatomic.h>

#include "host_volume.h"
#include "list.h"

/* The extents that one commit has freed. */
struct host_freed {
    struct list link;
    uint64_t number; /* of its row in the ledger */
    uint32_t count;
    struct host_extent extents[];
};

/* Does one short step of other work, and returns whether there is more. */
typedef bool host_punch_work(void *context);

struct host_punch {
    const char *directory; /* borrowed; NULL: the thread does not run */
    atomic_uint group;     /* that new readers join */
    atomic_uint readers[2];
    pthread_t thread;
    pthread_mutex_t lock; /* for the following */
    pthread_cond_t changed;
    struct list queued, done; /* of host_freed, owned */
    host_punch_work *work;    /* NULL: none yet */
    void *context;
    bool is_stopping;
};

/* Starts the thread. OK, MEMORY. Stopping it discards what is queued or done. */
enum status host_punch_start(struct host_punch *punch, const char *directory) MUST_USE;
void host_punch_stop(struct host_punch *punch);
/* Has the thread call `work` after it has freed extents, and at least once a second. */
void host_punch_set_work(struct host_punch *punch, host_punch_work *work, void *context);
/* For `work`: waits for all readers that have begun so far. False: the thread is to stop. */
bool host_punch_await_readers(struct host_punch *punch);
/* Returns whether extents are done, and no others are queued. */
bool host_punch_is_finished(struct host_punch *punch);
/* Takes over extents to which no committed row points any more. */
void host_punch_add(struct host_punch *punch, struct host_freed *freed);
/* Moves those that have been freed durably to the empty list `done`. */
void host_punch_take_done(struct host_punch *punch, struct list *done);
/* A reader calls these before it reads a row, and after it has read the body. They may be nested.
 */
unsigned host_punch_enter(struct host_punch *punch);
void host_punch_leave(struct host_punch *punch, unsigned group);

#endif
