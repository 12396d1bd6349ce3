/* bisect.h: binary search for a position in a sorted array. */
#ifndef GOSSAMER_BISECT_H
#define GOSSAMER_BISECT_H

#include <stdint.h>

/* BISECT sets the variable `at` to the first index below `count` for which `is_before`, an
 * expression of `at`, is false, or to `count`. That is where a key is, or would be inserted. */
#define BISECT(at, count, is_before)                                                               \
    do {                                                                                           \
        uint32_t bisect_low = 0, bisect_high = (count);                                            \
        while (bisect_low < bisect_high) {                                                         \
            (at) = bisect_low + (bisect_high - bisect_low) / 2;                                    \
            if (is_before)                                                                         \
                bisect_low = (at) + 1;                                                             \
            else                                                                                   \
                bisect_high = (at);                                                                \
        }                                                                                          \
        (at) = bisect_low;                                                                         \
    } while (0)

#endif
