/* Sums of fingerprints: order-free, exact, and none left when every row is gone. */
#include "sync_fixture.h"

static struct hash16 fingerprint_of(uint64_t number)
{
    return hash_sip128(mesh_seed, &number, sizeof(number));
}

TEST(test_sums_forget_order)
{
    static const struct hash16 none;
    struct sync_sum up = {0}, down = {0};

    for (uint64_t i = 0; i < 1000; i++) {
        struct hash16 a = fingerprint_of(i), b = fingerprint_of(999 - i);

        sync_sum_change(&up, 0, &none, &a);
        sync_sum_change(&down, 0, &none, &b);
    }
    assert_int_equal(up.count, 1000);
    assert_memory_equal(&up, &down, sizeof(up));
    for (uint64_t i = 0; i < 1000; i++) {
        struct hash16 before = fingerprint_of(i), after = fingerprint_of(i + 5000);

        sync_sum_change(&up, 0, &before, &after);
    }
    assert_int_equal(up.count, 1000);
    assert_memory_not_equal(&up.sum, &down.sum, sizeof(up.sum));
    for (uint64_t i = 0; i < 1000; i++) {
        struct hash16 gone = fingerprint_of(i + 5000);

        sync_sum_change(&up, 0, &gone, &none);
    }
    assert_int_equal(up.count, 0);
    assert_true(sync_fingerprint_is_none(&up.sum));
}

TEST(test_carry_and_borrow_run_through)
{
    static const struct hash16 none;
    struct hash16 ones, one = {{0}};
    struct sync_sum sum = {0};

    memset(&ones, 0xFF, sizeof(ones));
    one.bytes[15] = 1;
    sync_sum_change(&sum, 0, &none, &ones);
    sync_sum_change(&sum, 0, &none, &one);
    assert_true(sync_fingerprint_is_none(&sum.sum)); /* 2^128 */
    assert_int_equal(sum.count, 2);
    sync_sum_change(&sum, 0, &one, &none);
    assert_memory_equal(&sum.sum, &ones, sizeof(ones));
}

TEST(test_equal_differences_do_not_cancel)
{
    static const struct hash16 none;
    struct hash16 fingerprint = fingerprint_of(1);
    struct sync_sum sum = {0};

    sync_sum_change(&sum, 0, &none, &fingerprint);
    sync_sum_change(&sum, 0, &none, &fingerprint);
    assert_false(sync_fingerprint_is_none(&sum.sum));
}

TEST(test_a_row_without_print_is_not_counted)
{
    static const struct hash16 none;
    struct sync_sum sum = {0};

    sync_sum_change(&sum, 0, &none, &none);
    assert_int_equal(sum.count, 0);
}
