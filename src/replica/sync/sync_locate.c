/* sync_locate.c: finds the one key in which two replicas of a partition differ, without reading a
 * row. Beside the sum of its fingerprints, a digest has the sum of each fingerprint times the
 * position of its row. If the replicas differ only at position x, the weighted sums differ by x
 * times as much as the plain ones. This is the syndrome of a code that corrects one error.
 *
 * All rows of a key have the same position. With differences at several positions, the quotient is
 * a random number of 128 bits, which is a valid position with a probability of 2^-88. */
#include "sync_private.h"

#define POSITION_BITS (8 * HASH_PREFIX_SIZE)

__extension__ typedef unsigned __int128 uint128;

static uint128 locate_load(const struct hash16 *number)
{
    return (uint128)bytes_load_u64(number->bytes) << 64 | bytes_load_u64(number->bytes + 8);
}

uint64_t sync_position(struct slice row_key)
{
    return row_key.size >= sizeof(uint64_t) ? bytes_load_u64(row_key.data) >> (64 - POSITION_BITS)
                                            : 0;
}

void sync_weighted_change(struct hash16 *weighted, uint64_t position, const struct hash16 *before,
                          const struct hash16 *after)
{
    uint128 sum = locate_load(weighted) + (locate_load(after) - locate_load(before)) * position;

    bytes_store_u64(weighted->bytes, (uint64_t)(sum >> 64));
    bytes_store_u64(weighted->bytes + 8, (uint64_t)sum);
}

/* Returns the inverse of an odd number modulo 2^64. Each step of Newton's method doubles the number
 * of correct bits, from three. */
static uint64_t locate_invert(uint64_t odd)
{
    uint64_t inverse = odd;

    for (unsigned bits = 3; bits < 64; bits *= 2)
        inverse *= 2 - odd * inverse;
    return inverse;
}

enum sync_located sync_locate(const struct sync_sum *a, const struct sync_sum *b,
                              uint64_t *position)
{
    uint128 plain = locate_load(&a->sum) - locate_load(&b->sum);
    uint128 weighted = locate_load(&a->weighted) - locate_load(&b->weighted);
    int zeros;

    *position = 0;
    if ((uint64_t)plain == 0)
        return plain == 0 && weighted == 0 ? LOCATED_EQUAL : LOCATED_UNKNOWN;
    zeros = __builtin_ctzll((uint64_t)plain);
    *position = (uint64_t)(weighted >> zeros) * locate_invert((uint64_t)(plain >> zeros));
    return *position >> POSITION_BITS == 0 && plain * *position == weighted ? LOCATED_ONE
                                                                            : LOCATED_UNKNOWN;
}
