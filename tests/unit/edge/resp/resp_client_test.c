/* resp_client_test.c: what a client is told of itself. */
#include "resp_client.h"

TEST(test_names)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "CLIENT GETNAME"));
    redis_hears(&client, "$-1\r\n");
    assert_false(redis_ask(&client, "CLIENT SETNAME worker-1"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "CLIENT GETNAME"));
    redis_hears(&client, "$8\r\nworker-1\r\n");
    assert_false(redis_ask(&client, "CLIENT SETNAME a~b"));
    assert_memory_equal(client_take(&client), "-ERR Client names cannot", 24);
    assert_false(redis_ask(&client, "CLIENT LIST"));
    assert_has(client_take(&client), " name=worker-1 ");
    assert_false(redis_ask(&client, "SELECT 12"));
    assert_false(redis_ask(&client, "CLIENT INFO"));
    assert_has(client_take(&client), " db=12 ");
    assert_false(redis_ask(&client, "HELLO 2 SETNAME b"));
    (void)client_take(&client);
    assert_false(redis_ask(&client, "CLIENT GETNAME"));
    redis_hears(&client, "$1\r\nb\r\n");
    client_close(&client);
}

TEST(test_what_libraries_ask)
{
    static const char *const rows[][2] = {
        {"CLIENT NO-EVICT ON", "+OK\r\n"},  {"CLIENT NO-TOUCH OFF", "+OK\r\n"},
        {"CLIENT REPLY ON", "+OK\r\n"},     {"CLIENT SETINFO LIB-NAME x", "+OK\r\n"},
        {"CLIENT UNPAUSE", "+OK\r\n"},      {"CLIENT GETREDIR", ":-1\r\n"},
        {"CLIENT UNBLOCK 7", ":0\r\n"},     {"CLIENT KILL 127.0.0.1:7", "-ERR No such client\r\n"},
        {"CLIENT TRACKING OFF", "+OK\r\n"}, {"CLIENT KILL ID 99", ":0\r\n"},
        {"CLIENT KILL ID 1", ":0\r\n"},
    };
    struct client client;

    redis_open(&client);
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (redis_ask(&client, rows[i][0]))
            assert_false(redis_reply(&client, &(struct result){.kind = OP_PAUSE}));
        redis_hears(&client, rows[i][1]);
    }
    client_close(&client);
}
