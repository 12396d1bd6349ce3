/* host_mark.h: two files that record how far the store has been written, because RocksDB does not
 * notice a truncated manifest or log (docs/internals/storage.md#opening). `mark` is synced, but
 * only about once a second. `db/SYNCED` is written after every commit, but not synced. */
#ifndef GOSSAMER_HOST_MARK_H
#define GOSSAMER_HOST_MARK_H

#include "status.h"
#include "types.h"

struct host_mark {
    uint64_t commit;          /* batches committed in the life of this store */
    uint64_t manifest_number; /* of the file CURRENT names */
    uint64_t manifest_size;   /* bytes; the file only ever grows */
    bool is_recovering;       /* rows were missing at an opening and have not been compared since */
    bool has_lost_commits; /* they were known to be lost, and no commit has followed the recovery */
};

/* host_mark_read reads `mark` of a data directory. OK; MISSING; CORRUPT when it is not what
 * host_mark_write writes; PERMISSION, IO. */
enum status host_mark_read(const char *directory, struct host_mark *mark) MUST_USE;
/* host_mark_write replaces `mark`, durably. OK, NO_SPACE, PERMISSION, IO. */
enum status host_mark_write(const char *directory, const struct host_mark *mark) MUST_USE;
/* Fills the two manifest fields from the store in `database`, with zero if it has no manifest. OK,
 * or the status of an I/O error. */
enum status host_mark_look(const char *database, struct host_mark *mark) MUST_USE;
/* Reads the commit and the manifest number in SYNCED. Each is 0 if it is missing or invalid. OK, or
 * the status of an I/O error. */
enum status host_mark_synced_read(const char *database, struct host_mark *synced) MUST_USE;
/* Opens SYNCED and sets it to `mark`. The caller closes `fd` if it is not negative, even after a
 * failure. OK, or the status of an I/O error. */
enum status host_mark_synced_open(const char *database, const struct host_mark *mark,
                                  int *fd) MUST_USE;
/* Records a commit that has been synced. A failure leaves a lower number, which is still true. */
void host_mark_synced_write(int fd, const struct host_mark *mark);
/* host_mark_is_ahead tells whether `mark` knows of something that `found` lacks. */
bool host_mark_is_ahead(const struct host_mark *mark, const struct host_mark *found);

#endif
