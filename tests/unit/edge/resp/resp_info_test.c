/* resp_info_test.c: sections of INFO, and how many keys a database has. */
#include "resp_client.h"

TEST(test_sections)
{
    struct client client;
    const char *reply;

    redis_open(&client);
    assert_false(redis_ask(&client, "INFO"));
    reply = client_take(&client);
    assert_has(reply, "\r\nredis_version:");
    assert_has(reply, "\r\nrole:master\r\n");
    assert_has(reply, "\r\nuptime_in_days:0\r\n");
    assert_has(reply, "\r\ntotal_connections_received:1\r\n");
    assert_lacks(reply, "# Keyspace");
    assert_false(redis_ask(&client, "INFO memory"));
    reply = client_take(&client);
    assert_has(reply, "\r\nmaxmemory_policy:noeviction\r\n");
    assert_lacks(reply, "redis_version");
    client_close(&client);
}

TEST(test_keys)
{
    const struct result_space spaces[] = {{.name = slice_text("db0"), .keys = 1},
                                          {.name = slice_text("db12"), .keys = 2},
                                          {.name = slice_text("dbx"), .keys = 3},
                                          {.name = slice_text("default"), .keys = 4},
                                          {.name = slice_text("db3")}};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "INFO keyspace"));
    assert_int_equal(client.op.kind, OP_SPACE_LIST);
    assert_true(client.op.space.with_sizes);
    redis_reply(&client,
                &(struct result){.kind = OP_SPACE_LIST, .spaces.count = 5, .spaces.items = spaces});
    redis_hears(&client, "$77\r\n# Keyspace\r\ndb12:keys=2,expires=0,avg_ttl=0\r\n"
                         "db0:keys=4,expires=0,avg_ttl=0\r\n\r\n");
    client_close(&client);
}
