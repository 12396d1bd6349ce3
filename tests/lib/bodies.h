/* bodies.h: records with large bodies, and what they take in the volumes of a store. */
#ifndef GOSSAMER_TESTS_BODIES_H
#define GOSSAMER_TESTS_BODIES_H

#include "store.h"

#define BODIES_PATH_SIZE 512

/* Returns a record of one value. Its body of `size` bytes follows from `seed`, and has no zeros. */
struct blob *bodies_record(struct slice row_key, uint64_t stamp, uint64_t seed, size_t size);
/* Gets the path of the nth file of a store that has a suffix. False: there are fewer. */
bool bodies_file(const char *directory, const char *suffix, unsigned index, char *path);
/* Returns the bytes of the blocks that are not all zero, in the volumes of a data directory. */
uint64_t bodies_stored(const char *directory);
/* Waits until the volumes are at most `bytes` long, holes included. False: not within 20 seconds.
 */
bool bodies_await_length(const char *directory, uint64_t bytes);
/* Waits until bodies_stored is `bytes`. False: it has another value after 20 seconds. */
bool bodies_await(const char *directory, uint64_t bytes);

#endif
