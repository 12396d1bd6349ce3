/* host_flow_ids_test.c: which results belong to the daemon's own flows. alone/host_flow_test.c
 * runs flows against a stub of the node. */
#include "core/host_flow.h"
#include "core/host_room.h"
#include "test.h"

TEST(test_only_results_with_an_internal_id_are_taken)
{
    static struct host host;
    const struct result result = {.kind = OP_GET};

    assert_false(host_flow_reply(&host, 1, &result));
    assert_false(host_flow_reply(&host, INT64_MAX, &result));
    assert_true(host_flow_reply(&host, UINT64_C(1) << 63 | 1, &result)); /* of an abandoned flow */
}
