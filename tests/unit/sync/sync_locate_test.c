#include "test.h"
#include "prng.h"
#include "sync_private.h"

#define POSITIONS (UINT64_C(1) << 8 * HASH_PREFIX_SIZE)

static struct hash16 add_row(struct sync_sum *sum, uint64_t position, struct prng *prng)
{
    struct hash16 fingerprint;

    bytes_store_u64(fingerprint.bytes, prng_next(prng));
    bytes_store_u64(fingerprint.bytes + 8, prng_next(prng));
    sync_sum_change(sum, position, &(struct hash16){{0}}, &fingerprint);
    return fingerprint;
}

TEST(test_one_differing_key_is_found_and_two_are_not)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned i = 0; i < 2000; i++) {
        uint64_t position = i == 0   ? 0
                            : i == 1 ? POSITIONS - 1
                                     : prng_below(&prng, POSITIONS),
                 found;
        struct sync_sum a = {.count = 0}, b;

        for (unsigned row = 0; row < i % 20; row++)
            (void)add_row(&a, prng_below(&prng, POSITIONS), &prng);
        b = a;
        assert_int_equal(sync_locate(&a, &b, &found), LOCATED_EQUAL);
        for (unsigned row = 0; row <= i % 3; row++) /* missing, replaced, and with a second row */
            (void)add_row(row % 2 ? &b : &a, position, &prng);
        assert_int_equal(sync_locate(&a, &b, &found), LOCATED_ONE);
        assert_int_equal(found, position);
        (void)add_row(&b, position ^ (1 + i), &prng);
        assert_int_equal(sync_locate(&a, &b, &found), LOCATED_UNKNOWN);
    }
}
