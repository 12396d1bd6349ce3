/* bucket_test.c: what leaks, and who stays. */
#include "test.h"

#include "bucket.h"

static struct bucket table[BUCKETS];

TEST(test_it_leaks_at_its_rate)
{
    struct bucket *bucket = bucket_of(table, 7, 600, 1000); /* 10 a second */

    bucket_set(bucket, UINT64_C(5) * BUCKET_REQUEST, 1000);
    for (unsigned us = 0; us <= 500000; us += 7) /* however often somebody looks */
        bucket_set(bucket, bucket_level(bucket, 1000 + us), 1000 + us);
    assert_in_range(bucket_level(bucket, 501000), 0, BUCKET_REQUEST / 1000);
    assert_int_equal(bucket_level(bucket, INSTANT_S(10)), 0);
    assert_ptr_equal(bucket_of(table, 7, 600, 1000), bucket);
}

TEST(test_who_asks_most_stays)
{
    struct bucket *most = bucket_of(table, 1, 60, 0);

    bucket_set(most, 1000 * (uint64_t)BUCKET_REQUEST, 0);
    for (uint64_t i = 1; i < 100; i++) {
        struct bucket *other = bucket_of(table, 1 + i * BUCKETS, 60, i);

        assert_int_equal(other->level, 0);
        bucket_set(other, BUCKET_REQUEST, i);
    }
    assert_ptr_equal(bucket_of(table, 1, 60, 100), most);
    assert_true(most->level > 0);
}
