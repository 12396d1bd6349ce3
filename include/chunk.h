/* chunk.h: names of chunks, and how a value type reads and writes them.
 *
 * A chunk is an immutable piece of a large value. It has a unique name and is stored in a row of
 * its own, which follows the row of its key: `key 0 0 P name`. src/node/chunk manages these rows.
 */
#ifndef GOSSAMER_CHUNK_H
#define GOSSAMER_CHUNK_H

#include "bounds.h"
#include "bytes.h"

#define CHUNK_NAME_SIZE 16u
#define CHUNK_ROW_MAX (KEY_SIZE_MAX + 3u + CHUNK_NAME_SIZE)

/* The chunks of one value. */
struct chunk_store {
    /* Returns false if the chunk is not in memory. The caller's result is then void. */
    bool (*read)(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes);
    /* Stores `bytes` as a new chunk, and returns its name. */
    void (*write)(void *context, struct slice bytes, uint8_t name[CHUNK_NAME_SIZE]);
    void *context;
    uint32_t inline_max; /* bytes that may be stored in the value itself */
    bool has_deltas;     /* a change of the value is replicated as a difference, not whole */
    bool is_missing;     /* set by the value type when a read has failed */
};

/* chunk_row returns the name of the row that stores a chunk of `key`. */
struct slice chunk_row(struct slice key, const uint8_t *name, uint8_t buffer[CHUNK_ROW_MAX]);
/* chunk_name_of_row is the inverse. It returns NULL for a row that is not a chunk. */
const uint8_t *chunk_name_of_row(struct slice row);

#endif
