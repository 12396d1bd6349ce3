/* resp_group_test.c: several single-key commands as one op. */
#include "bounds.h"
#include "resp_owner.h"

TEST(test_each_key_is_one_part_with_its_commands_in_order)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "MSET z 1 y 1 z 2 x 1 z 3"));
    assert_int_equal(txn_count(owner->client.op.kv.body), 3);
    assert_false(owner_answer(owner));
    redis_hears(&owner->client, "+OK\r\n");
    owner_says(owner, "MGET z y", "*2\r\n$1\r\n3\r\n$1\r\n1\r\n");
    owner_close(owner);
}
