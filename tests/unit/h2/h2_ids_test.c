/* h2_ids_test.c: which stream ids a client may still use. */
#include "test.h"

#include "h2.h"

/* Trailers may arrive on any stream that was opened, even after the server has reset it. */
TEST(test_only_skipped_ids_are_refused)
{
    static const uint32_t used[] = {3, 5, 11, 13, 0x7fffffff};
    static const uint32_t skipped[] = {1, 7, 9, 15, 0x7ffffffd};
    struct h2_ids ids = {0};

    for (unsigned i = 0; i < 5; i++)
        assert_true(h2_ids_use(&ids, used[i]));
    for (unsigned i = 0; i < 5; i++) {
        assert_true(h2_ids_use(&ids, used[i]));
        assert_false(h2_ids_use(&ids, skipped[i]));
    }
}

TEST(test_consecutive_ids_do_not_displace_a_gap)
{
    struct h2_ids ids = {0};

    for (uint32_t id = 3; id < 1000; id += 2)
        assert_true(h2_ids_use(&ids, id));
    assert_false(h2_ids_use(&ids, 1));
}

TEST(test_the_latest_gaps_are_remembered)
{
    struct h2_ids ids = {0};

    for (uint32_t id = 1; id <= 1001; id += 4)
        assert_true(h2_ids_use(&ids, id));
    for (uint32_t i = 0; i < H2_ID_GAPS_MAX; i++)
        assert_false(h2_ids_use(&ids, 999 - 4 * i));
    for (uint32_t id = 1; id <= 1001; id += 4)
        assert_true(h2_ids_use(&ids, id));
}
