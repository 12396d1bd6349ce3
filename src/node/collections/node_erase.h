/* node_erase.h: the deletion of many keys that this peer was last asked for (node_erase.c). */
#ifndef GOSSAMER_NODE_ERASE_H
#define GOSSAMER_NODE_ERASE_H

#include "blob.h"
#include "op.h"

#define ERASE_WAITING_MAX 16 /* sets and maps that were too large for a request, beside the job */

/* Deletions that begin when the present one has ended (node_erase_wait.c). */
struct node_erase_queue {
    struct op ops[ERASE_WAITING_MAX];
    struct blob *memory[ERASE_WAITING_MAX]; /* owned: what they point at */
    ticket askers[ERASE_WAITING_MAX];       /* who wants to hear of the end; 0: nobody */
    uint32_t count;
};

struct node_erase {
    uint64_t task;             /* that leads it; 0: it has ended, or there was none */
    enum job_state state;      /* how it ended */
    instant began, ended;      /* began 0: there was none */
    instant moved;             /* when something was last deleted or listed */
    uint64_t done;             /* keys */
    uint32_t skipped;          /* held locks that it has left in place */
    bool is_cancelled;         /* it ends with what is in work */
    bool is_paused;            /* nothing new is begun */
    bool is_repeated;          /* it was requested again, so it must start over */
    bool is_planned;           /* the listing is complete, and the group's `rows` hold the plan */
    size_t plan_at;            /* the offset in the plan at which the present page begins */
    char about[JOB_ABOUT_MAX]; /* namespace/prefix, as much as there is room for */
    uint8_t about_size;
};

#endif
