/* logint_test.c: against the C library (tests may use floating point), and the exact points. */
#include <math.h>

#include "test.h"
#include "logint.h"

TEST(test_powers_of_two_are_exact)
{
    for (unsigned i = 0; i < 64; i++)
        assert_true(logint_log2_q32(UINT64_C(1) << i) == (uint64_t)i << 32);
}

TEST(test_log2_is_close_everywhere)
{
    for (uint64_t value = 1; value < 200000; value++) {
        double error = log2((double)value) - (double)logint_log2_q32(value) / 4294967296.0;

        assert_true(error > -1e-12 && error < 1.0 / 2147483648.0);
    }
    assert_true(logint_log2_q32(UINT64_MAX) >> 32 == 63);
}

TEST(test_log2_never_falls)
{
    uint64_t before = 0;

    for (uint64_t value = UINT64_MAX - 1000; value != 0; value++) {
        assert_true(logint_log2_q32(value) >= before);
        before = logint_log2_q32(value);
    }
}

TEST(test_log10_is_truncated)
{
    uint64_t power = 1;

    for (uint32_t i = 0; i <= 19; i++, power *= 10)
        assert_int_equal(logint_log10_milli(power), i * 1000);
    assert_int_equal(logint_log10_milli(2), 301);
    assert_int_equal(logint_log10_milli(999), 2999);
    for (uint64_t value = 1; value < 100000; value++)
        assert_int_equal(logint_log10_milli(value),
                         (uint32_t)floor(1000.0 * log10((double)value) + 1e-9));
    assert_int_equal(logint_log10_milli(UINT64_MAX), 19265);
}
