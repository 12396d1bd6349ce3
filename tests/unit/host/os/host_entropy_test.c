#include "test.h"
#include "os/host_entropy.h"

TEST(test_bytes_differ)
{
    struct seal_entropy entropy = host_entropy();
    uint8_t a[32] = {0}, b[32] = {0};

    entropy.fill(entropy.context, a, sizeof a);
    entropy.fill(entropy.context, b, sizeof b);
    assert_memory_not_equal(a, b, sizeof a);
}
