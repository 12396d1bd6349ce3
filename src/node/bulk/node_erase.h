/* node_erase.h: the deletion of many keys that this peer was last asked for (node_erase.c). */
#ifndef GOSSAMER_NODE_ERASE_H
#define GOSSAMER_NODE_ERASE_H

#include "blob.h"
#include "op.h"

/* The names of the chunks of files begin with ERASE_LATE_PREFIX, so they sort before all paths. A
 * deletion of a whole bucket leaves them for a second pass. If it stops halfway, the remaining
 * files are then intact. Without a lock, the second pass also deletes chunks of newer uploads. Two
 * more passes therefore delete the markers, so that those uploads cannot commit, and then the large
 * files. A deletion by prefix has only one pass. */
#define ERASE_LATE_PREFIX "\1"
enum erase_pass { ERASE_ONLY, ERASE_EARLY, ERASE_LATE, ERASE_MARKERS, ERASE_FILES };

/* Limits a listing to the keys of a pass. */
static inline void erase_pass_limit(enum erase_pass pass, struct op_list *list)
{
    if (pass == ERASE_LATE || pass == ERASE_MARKERS)
        list->prefix = slice_text(ERASE_LATE_PREFIX);
    else if (pass != ERASE_ONLY && list->after.size == 0)
        list->after = slice_text(ERASE_LATE_PREFIX "\xff");
}

#define ERASE_WAITING_MAX 16 /* sets and maps that were too large for a request, beside the job */

struct node_erase {
    uint64_t task;             /* that leads it; 0: it has ended, or there was none */
    enum job_state state;      /* how it ended */
    instant began, ended;      /* began 0: there was none */
    instant moved;             /* when something was last deleted or listed */
    uint64_t done;             /* keys */
    bool is_cancelled;         /* it ends with what is in work */
    bool is_paused;            /* nothing new is begun */
    char about[JOB_ABOUT_MAX]; /* namespace/prefix, as much as there is room for */
    uint8_t about_size;
    bool follows_marker; /* the latest deletion is that of an upload's marker */
    enum erase_pass pass;
    uint64_t done_before; /* keys that earlier passes have deleted */
};

/* Deletions that begin when the present one has ended (node_erase_wait.c). */
struct node_erase_queue {
    struct op ops[ERASE_WAITING_MAX];
    struct blob *memory[ERASE_WAITING_MAX]; /* owned: what they point at */
    ticket askers[ERASE_WAITING_MAX];       /* who wants to hear of the end; 0: nobody */
    uint32_t count;
};

#endif
