/* host_rocks_blobs.h: when the library may copy large values to be rid of replaced ones. */
#ifndef GOSSAMER_HOST_ROCKS_BLOBS_H
#define GOSSAMER_HOST_ROCKS_BLOBS_H

#include "types.h"

struct host_rocks;

/* The blob files of a store, and the oldest of them that one compaction should copy. */
struct host_blob_files {
    uint64_t oldest, newest; /* file numbers; 0: there are no files */
    uint64_t size;           /* bytes of the chosen files */
    unsigned share;          /* the chosen files, as for host_rocks_blobs_allow */
};

/* host_rocks_blobs_share returns how many of 10,000 blob files, the oldest, a compaction copies
 * when `garbage` of their `size` bytes is obsolete and `space` bytes may be used. 0: none. */
unsigned host_rocks_blobs_share(uint64_t size, uint64_t garbage, uint64_t space);
/* host_rocks_blobs_oldest chooses the oldest files that fit into `space` bytes, at least one. */
struct host_blob_files host_rocks_blobs_oldest(const struct host_rocks *rocks, uint64_t space);
/* host_rocks_blobs_allow has compactions copy that share from now on. */
void host_rocks_blobs_allow(struct host_rocks *rocks, unsigned share);
/* host_rocks_blobs_look allows the share that host_rocks_blobs_share gives for the store. */
void host_rocks_blobs_look(struct host_rocks *rocks, uint64_t space);

#endif
