/* resp_config_test.c: what CONFIG shows, and the settings that it makes. */
#include "resp_client.h"

TEST(test_which_changes_are_told)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "CONFIG SET notify-keyspace-events Ex"));
    assert_int_equal(client.op.kind, OP_NOTIFY);
    assert_int_equal(client.op.notify.mask, NOTIFY_KEYEVENT | NOTIFY_EXPIRED);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_NOTIFY}));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "CONFIG GET notify-*"));
    redis_hears(&client, "*2\r\n$22\r\nnotify-keyspace-events\r\n$2\r\nxE\r\n");
    assert_false(redis_ask(&client, "CONFIG SET save 1"));
    assert_memory_equal(client_take(&client), "-ERR only maxmemory", 19);
    assert_false(redis_ask(&client, "CONFIG SET notify-keyspace-events En"));
    assert_memory_equal(client_take(&client), "-ERR the supported flags", 24);
    assert_false(redis_ask(&client, "CONFIG SET notify-keyspace-events q"));
    assert_memory_equal(client_take(&client), "-ERR the supported flags", 24);
    client_close(&client);
}

/* All of them are set, or none. */
TEST(test_a_wrong_value_sets_nothing)
{
    static const char *const refused[] = {"CONFIG SET slowlog-max-len 129",
                                          "CONFIG SET slowlog-max-len x",
                                          "CONFIG SET slowlog-log-slower-than -2",
                                          "CONFIG SET slowlog-log-slower-than 0 save x",
                                          "CONFIG SET slowlog-log-slower-than",
                                          "CONFIG SET slowlog-log-slower-than 0 slowlog-max-len"};
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_false(redis_ask(&client, refused[i]));
        assert_memory_equal(client_take(&client), "-ERR ", 5);
    }
    assert_false(redis_ask(&client, "CONFIG GET slow*"));
    redis_hears(&client, "*4\r\n$23\r\nslowlog-log-slower-than\r\n$5\r\n10000\r\n"
                         "$15\r\nslowlog-max-len\r\n$3\r\n128\r\n");
    client_close(&client);
}

TEST(test_maxmemory_is_the_quota_of_the_database)
{
    static const char *const refused[] = {
        "CONFIG SET maxmemory -1",  "CONFIG SET maxmemory 1tb",
        "CONFIG SET maxmemory mb",  "CONFIG SET maxmemory 9223372036854775807gb",
        "CONFIG SET maxmemory 1.5", "CONFIG SET maxmemory 1 maxmemory-policy allkeys-ttl"};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "CONFIG SET maxmemory 2MB"));
    assert_int_equal(client.op.kind, OP_SPACE_PUT);
    assert_true(client.op.space.changes_quota && !client.op.space.changes_eviction);
    assert_int_equal(client.op.space.settings.quota, 2u << 20);
    assert_true(redis_reply(&client, &(struct result){.kind = OP_SPACE_PUT}));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_NOTIFY}));
    redis_hears(&client, "+OK\r\n");
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_false(redis_ask(&client, refused[i]));
        assert_has(client_take(&client), "maxmemory");
    }
    assert_true(redis_ask(&client, "CONFIG SET slowlog-max-len 7 maxmemory-policy allkeys-lru"));
    assert_false(
        redis_reply(&client, &(struct result){.kind = OP_SPACE_PUT, .status = STATUS_FULL}));
    assert_has(client_take(&client), "at most 5000 namespaces");
    assert_true(redis_ask(&client, "CONFIG GET maxmemory slowlog-max-len"));
    assert_false(
        redis_reply(&client, &(struct result){.kind = OP_SPACE_GET, .status = STATUS_MISSING}));
    redis_hears(&client,
                "*4\r\n$9\r\nmaxmemory\r\n$1\r\n0\r\n$15\r\nslowlog-max-len\r\n$3\r\n128\r\n");
    client_close(&client);
}

TEST(test_a_parameter_may_be_set_only_once)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "CONFIG SET maxmemory 1 MAXMEMORY 2"));
    assert_has(client_take(&client), "duplicate parameter");
    client_close(&client);
}
