/* The size of the parts in which an archive is uploaded. */
#include "test.h"

#include "transfer/cli_s3.h"

TEST(test_equal_parts_hold_twice_the_expected_size)
{
    for (uint64_t size = 1; size < UINT64_C(5) << 40; size = size * 3 / 2 + 1) {
        assert_true(cli_s3_part_size(size) * 10000 >= 2 * size);
        assert_in_range(cli_s3_part_size(size), 16 << 20, size / 5000 + (16 << 20));
    }
    assert_true(cli_s3_part_size(UINT64_MAX) * 10000 >= UINT64_C(1000000000000));
}
