/* node_log_delta_test.c: a difference reproduces the new version, or is refused. */
#include "log/node_log_impl.h"
#include "test.h"

#define MOST 40000u

static uint8_t base[MOST], value[2 * MOST], delta[MOST];

static void fill(struct prng *prng, uint8_t *bytes, size_t size, unsigned alphabet)
{
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)prng_below(prng, alphabet);
}

TEST(test_a_few_edits_give_a_short_and_exact_difference)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned round = 0; round < 300; round++) {
        size_t size = prng_between(&prng, 4000, MOST), from = 0;
        struct writer edited = writer_over(value, sizeof value);
        struct writer out = writer_over(delta, sizeof delta);
        struct blob *applied;

        fill(&prng, base, size, round % 2 ? 256 : 4);
        for (unsigned edit = 0; edit < 3; edit++) {
            size_t kept = prng_below(&prng, (size - from) / 2), added = prng_below(&prng, 100);

            write_slice(&edited, slice_of(base + from, kept));
            fill(&prng, value + edited.size, added, 256);
            edited.size += added;
            from += kept + prng_below(&prng, 100);
        }
        write_slice(&edited, slice_of(base + from, size - from));
        assert_true(node_log_delta_put(&out, slice_of(base, size), writer_done(&edited)));
        assert_in_range(out.size, 1, 1000);
        applied = node_log_delta_apply(slice_of(base, size), writer_done(&out));
        assert_true(slice_equal(blob_slice(applied), writer_done(&edited)));
        blob_drop(&applied);
        assert_null(node_log_delta_apply(slice_of(base, 10), writer_done(&out)));
        assert_null(node_log_delta_apply(slice_of(base, size), slice_of(delta, out.size - 1)));
    }
}

TEST(test_unrelated_bytes_have_no_difference)
{
    struct writer out = writer_over(delta, sizeof delta);
    struct prng prng;

    prng_init(&prng, 2);
    fill(&prng, base, MOST, 256);
    fill(&prng, value, MOST, 256);
    assert_false(node_log_delta_put(&out, slice_of(base, MOST), slice_of(value, MOST)));
    assert_int_equal(out.size, 0);
}
