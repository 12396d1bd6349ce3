/* host_super.h: several peers on one host, kept running by one process that is none. */
#ifndef GOSSAMER_HOST_SUPER_H
#define GOSSAMER_HOST_SUPER_H

#include "types.h"

/* One of the processes. */
struct host_child {
    int pid;         /* 0: it does not run */
    instant started; /* the last time */
    instant due;     /* when it is started again, INSTANT_NEVER: it is not */
    uint64_t pause;  /* before that, us */
    bool has_lasted; /* it ran for a while at least once */
};

/* What becomes of a peer that ended with `status` as waitpid gives it: sets `due` and `pause`. */
void host_child_ended(struct host_child *child, int status, instant now);

#endif
