/* host_rocks_options.h: the library's settings, each with its reason. */
#ifndef GOSSAMER_HOST_ROCKS_OPTIONS_H
#define GOSSAMER_HOST_ROCKS_OPTIONS_H

#include <rocksdb/c.h>

#include "host_rocks_sizes.h"
#include "status.h"
#include "types.h"

/* The WAL recovery modes of the two-step open, as the library numbers them. */
enum host_rocks_mode { HOST_ROCKS_ABSOLUTE = 1, HOST_ROCKS_POINT_IN_TIME = 2 };

struct host_rocks_settings {
    rocksdb_cache_t *cache;   /* owned; blocks and blobs, outlives a reopening so that pins stay */
    rocksdb_options_t *plain; /* owned; the database and the other families */
    rocksdb_options_t *objects;           /* owned; obj: large values in blob files */
    rocksdb_options_t *ledger;            /* owned; most keys that are looked up are absent */
    rocksdb_readoptions_t *read_cached;   /* owned; never touches the disk */
    rocksdb_readoptions_t *read_blocking; /* owned */
    rocksdb_readoptions_t *read_passing;  /* owned; blocking, and does not fill the cache */
    rocksdb_writeoptions_t *write;        /* owned; synced */
    rocksdb_writebatch_t *batch;          /* owned; what is written next, by one thread at a time */
    rocksdb_comparator_t *order;          /* owned; of the keys of obj */
};

/* host_rocks_settings_init makes all of them. `is_compressed` chooses zstd for the lower
 * levels. OK; UNSUPPORTED when the library refuses a setting. */
enum status host_rocks_settings_init(struct host_rocks_settings *settings,
                                     struct host_rocks_budget budget, bool is_compressed) MUST_USE;
/* host_rocks_settings_close frees them. Every pin must be released before. */
void host_rocks_settings_close(struct host_rocks_settings *settings);
/* host_rocks_settings_mode chooses how the WAL is read at the next open and whether a missing
 * database is created. */
void host_rocks_settings_mode(struct host_rocks_settings *settings, enum host_rocks_mode mode,
                              bool is_new);
/* Makes the next open suit host_rocks_mend, or undoes that. OK, UNSUPPORTED. */
enum status host_rocks_settings_mend(struct host_rocks_settings *settings, bool is_on) MUST_USE;
/* Returns the options of a column family. */
const rocksdb_options_t *host_rocks_settings_of(const struct host_rocks_settings *settings,
                                                unsigned family);

#endif
