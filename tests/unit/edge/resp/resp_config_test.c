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
    redis_hears(&client, "*2\r\n$22\r\nnotify-keyspace-events\r\n$2\r\nEx\r\n");
    assert_false(redis_ask(&client, "CONFIG SET save 1"));
    assert_memory_equal(client_take(&client), "-ERR only notify-keyspace", 25);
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
