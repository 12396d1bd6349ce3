/* node_jobs.h: long work of this peer, for people to watch (node_jobs.c). */
#ifndef GOSSAMER_NODE_JOBS_H
#define GOSSAMER_NODE_JOBS_H

#include "op.h"
#include "types.h"

#define JOB_SIZE 47u /* bytes of one job in JOBS */

struct node_jobs {
    struct {
        instant since; /* 0: it does not run */
        uint64_t from; /* what its counter was then */
        instant began; /* when it stopped waiting for its turn */
    } clocks[JOB_KINDS];
};

#endif
