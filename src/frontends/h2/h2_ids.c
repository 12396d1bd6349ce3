/* h2_ids.c: detects a client that opens a stream with a lower id than an earlier stream, which is a
 * connection error (RFC 9113 section 5.1.1). nghttp2 ignores such a HEADERS frame, because it
 * could be late trailers of a stream that was reset. An id that the client skipped was never open,
 * so this file remembers the skipped ids. */
#include "h2.h"

bool h2_ids_use(struct h2_ids *ids, uint32_t id)
{
    if (id > ids->highest) {
        if (id - ids->highest > 2) {
            ids->gaps[ids->next_gap] = (struct h2_id_gap){ids->highest, id};
            ids->next_gap = (ids->next_gap + 1) % H2_ID_GAPS_MAX;
        }
        ids->highest = id;
        return true;
    }
    for (unsigned i = 0; i < H2_ID_GAPS_MAX; i++)
        if (id > ids->gaps[i].after && id < ids->gaps[i].before)
            return false;
    return true;
}
