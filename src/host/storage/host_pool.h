/* host_pool.h: the threads that wait for the disk so that the loop never does. */
#ifndef GOSSAMER_HOST_POOL_H
#define GOSSAMER_HOST_POOL_H

#include "host_read.h"

/* Threads are started when reads queue up, to at most these numbers. Point reads have threads of
 * their own, so that they never wait behind a range. */
#define HOST_POINT_THREADS 32u /* the queue depth at which an SSD reaches its top rate */
#define HOST_RANGE_THREADS 4u

struct host_pool;

/* host_pool_open starts two threads over an engine whose get may wait (copied). `wake` as in
 * host_worker.h. OK, MEMORY. */
enum status host_pool_open(struct host_pool **pool, const struct store *store, host_wake *wake,
                           void *wake_context) MUST_USE;
/* host_pool_read queues a read; bounds are copied. Reads may finish in any order. */
void host_pool_read(struct host_pool *pool, uint64_t read, bool is_point,
                    const struct store_range *range);
/* host_pool_flush hands over what was queued: once per turn of the loop. */
void host_pool_flush(struct host_pool *pool);
/* host_pool_poll returns a finished read, the caller's to delete, or NULL. */
struct host_read *host_pool_poll(struct host_pool *pool);
/* host_pool_stop lets the threads finish and joins them; host_pool_poll then gives all the rest,
 * those that were never begun with IO. */
void host_pool_stop(struct host_pool *pool);
/* host_pool_close is host_pool_stop, then everything is freed. */
void host_pool_close(struct host_pool *pool);

#endif
