/* host_rocks_reclaim.h: the thread that returns the space of deleted rows to the file system. */
#ifndef GOSSAMER_HOST_ROCKS_RECLAIM_H
#define GOSSAMER_HOST_ROCKS_RECLAIM_H

#include <pthread.h>
#include <rocksdb/c.h>
#include <stdatomic.h>

#include "store.h"

struct host_rocks;

struct host_reclaim {
    _Atomic uint64_t deleted;  /* bytes by which rows shrank since the last pass */
    _Atomic uint64_t replaced; /* bytes of rows that were deleted or overwritten since then */
    uint64_t saved;            /* commit thread: `deleted` as the store has it */
    uint64_t sized_for;        /* reclaim thread: the free space that compactions are sized for */
    atomic_bool is_stopped;
    bool is_running;
    pthread_t thread;
    pthread_mutex_t lock; /* for `wake` */
    pthread_cond_t wake;
};

/* What the decision to start a pass depends on, in bytes. */
struct host_reclaim_state {
    uint64_t deleted, replaced; /* as above */
    uint64_t size;              /* of the store's tables and blob files */
    bool is_low;                /* the disk is full, or nearly so */
};

/* host_rocks_reclaim_is_due returns whether a pass would free enough to be worth its cost. */
bool host_rocks_reclaim_is_due(const struct host_reclaim_state *state);
/* host_rocks_reclaim_start reads the saved count of an open store and, unless options.min_free is
 * 0, starts the thread. OK, MEMORY. */
enum status host_rocks_reclaim_start(struct host_rocks *rocks) MUST_USE;
/* host_rocks_reclaim_stop cancels a running pass and joins the thread, if there is one. */
void host_rocks_reclaim_stop(struct host_rocks *rocks);
/* host_rocks_reclaim_count counts what `rows` make obsolete, and adds the count to their batch so
 * that it survives a restart. For the commit thread. */
void host_rocks_reclaim_count(struct host_rocks *rocks, const struct store_row *rows,
                              uint32_t count, rocksdb_writebatch_t *batch);
/* host_rocks_reclaim_pass compacts the store and returns when that is done. It does nothing if the
 * disk has no space for it. */
void host_rocks_reclaim_pass(struct host_rocks *rocks);

#endif
