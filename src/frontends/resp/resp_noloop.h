/* resp_noloop.h: separates the changes of a client with NOLOOP from those of other clients.
 *
 * A watch reports only the latest revision of a key, so one report can stand for several changes.
 * It may be dropped only if all of them are the client's own. The client's commands therefore run
 * as programs, which return the revision of each key before and after them (PROGRAM_USED).
 *
 * The *span* of a key is a range of revisions (first, last]. The client has made every change in
 * it, and has cached nothing that is older than `first`. A key without a span has all its changes
 * reported, so it is always safe to forget one. */
#ifndef GOSSAMER_EDGE_RESP_NOLOOP_H
#define GOSSAMER_EDGE_RESP_NOLOOP_H

#include "bytes.h"
#include "map.h"

struct noloop {
    struct map spans; /* hash of a row name -> span, the least recently used one first */
    uint64_t floor;   /* revisions below this one are older than the client's cache */
};

void noloop_open(struct noloop *noloop, uint64_t floor);
/* Forgets all spans. */
void noloop_clear(struct noloop *noloop);
size_t noloop_size(const struct noloop *noloop);
/* Notes that a command of the client has taken a key from the revision `before` to `after`, which
 * are equal for a read. `may_be_cached` is about the time before that command. */
void noloop_used(struct noloop *noloop, uint64_t key, uint64_t before, uint64_t after,
                 bool may_be_cached);
/* Returns whether the report of a revision stands only for changes of the client. */
bool noloop_is_own(const struct noloop *noloop, uint64_t key, uint64_t revision);
/* Notes that a revision is reported to the client. */
void noloop_reported(struct noloop *noloop, uint64_t key, uint64_t revision);

#endif
