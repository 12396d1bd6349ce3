/* edge_lock_renew_test.c: a holder renews its lease, changes its note and releases the lock. */
#include "edge_lock_core.h"

static struct table_core core;

TEST(test_renewing_and_losing)
{
    struct client client;

    client_open(&client, NULL);
    core_ask(&core, &client, "POST /v1/locks/app/a", "me");
    assert_has(core_ask(&core, &client, "PUT /v1/locks/app/a?token=1&ttl=20s", ""),
               "\"token\":\"1\"");
    assert_int_equal(core.changes, 2);
    assert_has(core_ask(&core, &client, "PUT /v1/locks/app/a?token=1", "10.0.0.7:80"),
               "\"words\":\"10.0.0.7:80\"");
    core_expire(&core, 1);
    assert_has(core_ask(&core, &client, "PUT /v1/locks/app/a?token=1", ""), " 410 ");
    assert_has(core_ask(&core, &client, "PUT /v1/locks/app/a?token=1", "words"), " 410 ");
    assert_int_equal(core.size, 0);
    client_close(&client);
}

/* A request that was done before tells no places. */
TEST(test_a_renewal_that_is_repeated_inside_the_cluster)
{
    struct result_value value = {.type = TYPE_VALUE};
    uint8_t room[32];
    struct writer reply = writer_over(room, sizeof room);
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/locks/app/a?token=1", ""));
    table_reply_repeated(7, true, &reply);
    value.body = writer_done(&reply);
    client_reply(&client, &(struct result){.kind = OP_UPDATE, .value_count = 1, .values = &value});
    assert_has(client_take(&client), " 200 ");
    client_close(&client);
}

TEST(test_releasing_twice)
{
    struct client client;

    client_open(&client, NULL);
    memset(&core, 0, sizeof core);
    core_ask(&core, &client, "POST /v1/locks/app/a", "me");
    assert_has(core_ask(&core, &client, "DELETE /v1/locks/app/a?token=1", ""), " 204 ");
    assert_has(core_ask(&core, &client, "DELETE /v1/locks/app/a?token=1", ""), " 204 ");
    assert_has(core_ask(&core, &client, "DELETE /v1/locks/app/a", ""), " 400 ");
    client_close(&client);
}
