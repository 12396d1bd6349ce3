/* node_clock.h: what the wall clocks of other peers say (node_clock.c).
 *
 *      began = wall clock - steady clock       the same for all clocks that agree
 */
#ifndef GOSSAMER_NODE_CLOCK_H
#define GOSSAMER_NODE_CLOCK_H

#include "types.h"

#define NODE_CLOCKS_MAX 16u /* other clocks that are remembered, those heard last */

/* When our steady clock began by another peer's wall clock: ms since 1970. */
struct node_clock_heard {
    uint64_t id8;
    int64_t began;
    instant at;
    uint16_t lead_ms; /* by at least this much its time was ahead of this peer's, up to a second */
    uint8_t voters;   /* the number of members that it reported */
};

struct node_clock {
    uint64_t wall_ms; /* our own, as the event says */
    int64_t own;      /* the same by our wall clock, 0: no event has come yet */
    int64_t agreed;   /* and by most clocks */
    bool is_known;    /* that is true: enough of them were heard, or somebody who knows */
    int64_t kept_ms;  /* by how much it was when `sys` was last written */
    bool is_told;     /* that our own is wrong */
    bool went_on;     /* with what nobody confirmed: values may bear its stamps */
    int64_t ahead_ms; /* our wall clock is so far ahead of them; 0: it is right */
    struct node_clock_heard heard[NODE_CLOCKS_MAX];
    uint32_t count;
    uint16_t lead_ms;     /* the largest one of `heard` */
    uint16_t rewinds;     /* how often the HLC was set back (node_rewind.c) */
    uint64_t rewound;     /* the highest timestamp from which it was, or 0 */
    instant jumped;       /* when the samples were last discarded; older answers are ignored */
    instant leapt;        /* when the wall clock skipped over a minute, or a downtime did; or 0 */
    int64_t used;         /* node_wall minus the steady clock, at the last event */
    instant skipped;      /* when that last rose by seconds; or 0 */
    instant contested;    /* when a member reported a different time; 0 once a majority agrees */
    instant asked, since; /* the last question about them; the first of this uncertainty, or 0 */
};

#endif
