/* prefix_test.c: what a row key begins with: classes are ranges of their own, and back and forth is
 * one arithmetic. */
#include "test.h"
#include "prefix.h"
#include "prng.h"

TEST(test_partitions_are_ranges)
{
    for (unsigned bits = 1; bits <= PARTITION_BITS_MAX; bits++) {
        const struct prefix_cut cut = {.bits = bits};
        uint64_t next = 0, first, last;

        for (uint32_t partition = 0; partition < prefix_count(&cut); partition++) {
            prefix_range(&cut, partition, &first, &last);
            assert_true(first == next && last >= first);
            assert_int_equal(prefix_partition(&cut, first), partition);
            assert_int_equal(prefix_partition(&cut, last), partition);
            assert_int_equal(prefix_class(&cut, last), prefix_partition_class(&cut, partition));
            next = last + 1;
        }
        assert_true(next == 0); /* nothing is between them, and nothing behind */
    }
}

TEST(test_a_key_keeps_its_class)
{
    const struct prefix_cut cut = {.bits = 14};
    struct prng rng;

    prng_init(&rng, 7);
    for (unsigned i = 0; i < 20000; i++) {
        uint64_t hash = prng_next(&rng) | (i % 3 ? 0 : UINT64_C(0xffffffff00000000));
        unsigned class = i % PREFIX_CLASSES;
        uint64_t prefix = prefix_of(&cut, hash, class);
        uint32_t partition = prefix_partition(&cut, prefix);

        assert_int_equal(prefix_class(&cut, prefix), class);
        assert_int_equal(prefix_of(&cut, prefix, 0) == prefix, class == 0);
        assert_in_range(partition, prefix_class_first(&cut, class),
                        prefix_class_first(&cut, class) + prefix_class_count(&cut, class) - 1);
        if (class > 0) /* spread by the leading bits of the hash, as in class 0 */
            assert_int_equal(partition - prefix_class_first(&cut, class), hash >> 53);
    }
}

TEST(test_where_there_are_none)
{
    const struct prefix_cut most = {.bits = PARTITION_BITS_MAX}, few = {.bits = 2};

    assert_false(prefix_has_classes(&most));
    assert_false(prefix_has_classes(&few));
    assert_int_equal(prefix_count(&most), 65536);
    assert_int_equal(prefix_count(&few), 4);
    assert_int_equal(prefix_mark(prefix_of(&few, UINT64_MAX, 0)), 0);
    assert_int_equal(prefix_partition(&few, UINT64_MAX), 3);
    assert_int_equal(prefix_count(&(struct prefix_cut){.bits = 14}), 30720);
    assert_int_equal(prefix_count(&(struct prefix_cut){.bits = 15}), 61440);
}
