/* node_late.h: how late a link's records come, so that a deadline holds where it was set and not
 * where it arrives (docs/internals/requests.md#deadlines).
 *
 *      sender's clock      s0      s1            s2
 *      receiver's clock      r0      r1                     r2      r - s is their distance and the
 *      r - s                 7       7                      19      way: above its least, delay
 */
#ifndef GOSSAMER_NODE_LATE_H
#define GOSSAMER_NODE_LATE_H

#include "types.h"

struct node_late {
    uint32_t drift;        /* how far clocks run apart: per thousand */
    bool is_known;         /* a record has come */
    instant asked;         /* when the words left that the first record answers */
    uint64_t gap;          /* the smallest: our clock minus the sender's, modulo 2^64 */
    instant gap_at;        /* when it was seen */
    instant heard;         /* when the last record came */
    instant refused_since; /* all requests have been late since then; 0: the last one was not */
    bool is_lasting;       /* for so long that the link must be replaced */
    uint64_t there;        /* the sender's clock by now, or later: us */
};

#endif
