/* resp_memory_test.c: how much memory the peer has, for MEMORY and INFO. */
#include "resp/resp.h"
#include "resp_client.h"

static struct edge_memory memory(void *context)
{
    (void)context;
    return (struct edge_memory){.now = 3u << 20, .most = 5u << 20};
}

static struct edge_memory memory_late(void *context)
{
    (void)context;
    return (struct edge_memory){.now = 3u << 20, .most = 2u << 20};
}

TEST(test_the_peak_is_never_below)
{
    struct client client;

    redis_open(&client);
    client.conn->edge->config.memory = memory_late;
    assert_true(redis_ask(&client, "INFO memory"));
    redis_reply(&client, &(struct result){.kind = OP_SPACE_LIST});
    assert_non_null(strstr(client_take(&client), "\r\nused_memory_peak:3145728\r\n"));
    client_close(&client);
}

TEST(test_memory_of_the_peer)
{
    struct client client;
    const char *text;

    redis_open(&client);
    client.conn->edge->config.memory = memory;
    assert_false(redis_ask(&client, "MEMORY STATS"));
    redis_hears(&client, "*4\r\n$14\r\npeak.allocated\r\n:5242880\r\n"
                         "$15\r\ntotal.allocated\r\n:3145728\r\n");
    assert_false(redis_ask(&client, "MEMORY DOCTOR"));
    assert_non_null(strstr(client_take(&client), "uses 3 MiB of memory. Its peak was 5 MiB"));
    assert_false(redis_ask(&client, "MEMORY PURGE"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "MEMORY foo"));
    assert_memory_equal(client_take(&client), "-ERR unknown subcommand", 23);
    assert_true(redis_ask(&client, "INFO memory"));
    redis_reply(&client, &(struct result){.kind = OP_SPACE_LIST});
    text = client_take(&client);
    assert_non_null(strstr(text, "\r\nused_memory:3145728\r\nused_memory_human:3.00M\r\n"));
    assert_non_null(strstr(text, "\r\nused_memory_peak_human:5.00M\r\n"));
    client_close(&client);
}
