/* resp_info_test.c: sections of INFO, and how many keys a database has. */
#include "resp_owner.h"

TEST(test_sections)
{
    struct client client;
    const char *reply;

    redis_open(&client);
    assert_true(redis_ask(&client, "INFO"));
    redis_reply(&client, &(struct result){.kind = OP_SPACE_LIST, .status = STATUS_NOT_READY});
    reply = client_take(&client);
    assert_has(reply, "\r\nredis_version:");
    assert_has(reply, "\r\nrole:master\r\n");
    assert_has(reply, "\r\nuptime_in_days:0\r\n");
    assert_has(reply, "\r\ntotal_connections_received:1\r\n");
    assert_lacks(reply, "# Keyspace");
    assert_true(redis_ask(&client, "INFO memory"));
    redis_reply(&client, &(struct result){.kind = OP_SPACE_LIST});
    reply = client_take(&client);
    assert_has(reply, "\r\nmaxmemory_policy:noeviction\r\n");
    assert_lacks(reply, "redis_version");
    client_close(&client);
}

TEST(test_keys)
{
    struct result_space spaces[] = {{.name = slice_text("db0"), .keys = 1},
                                    {.name = slice_text("db12"), .keys = 2},
                                    {.name = slice_text("dbx"), .keys = 3},
                                    {.name = slice_text("default"),
                                     .keys = 4,
                                     .expiring = 2,
                                     .ttl_total_s = 5,
                                     .volatile_keys = 1},
                                    {.name = slice_text("db3")}};
    struct client client;

    for (size_t i = 0; i < 5; i++)
        spaces[i].is_exact = i != 2;
    redis_open(&client);
    assert_true(redis_ask(&client, "INFO keyspace"));
    assert_int_equal(client.op.kind, OP_SPACE_LIST);
    assert_true(client.op.space.with_sizes);
    redis_reply(&client,
                &(struct result){.kind = OP_SPACE_LIST, .spaces.count = 5, .spaces.items = spaces});
    redis_hears(&client, "$107\r\n# Keyspace\r\ndb12:keys=2,expires=0,avg_ttl=0\r\n"
                         "db0:keys=4,expires=2,avg_ttl=2500,keys_with_volatile_items=1\r\n\r\n");
    assert_true(redis_ask(&client, "INFO keyspace"));
    spaces[1].is_exact = false;
    redis_reply(&client,
                &(struct result){.kind = OP_SPACE_LIST, .spaces.count = 5, .spaces.items = spaces});
    assert_has(client_take(&client), "\r\n# Estimated; DBSIZE is exact\r\n");
    resp_of(client.conn)->app = label_make(slice_text("shop"));
    assert_true(redis_ask(&client, "INFO keyspace"));
    assert_true(slice_equal(client.op.space.app, slice_text("shop")));
    client_close(&client);
}

TEST(test_only_connected_redis_clients_count)
{
    struct owner *owner = owner_open();
    struct edge *edge = owner->client.edge;
    struct client other = {.edge = edge, .conn = edge_conn_new(edge, LISTENER_RESP, true, 0)};
    struct edge_conn *http = edge_conn_new(edge, LISTENER_HTTP, true, 0);

    assert_true(redis_ask(&owner->client, "BLPOP q 0"));
    while (owner->client.op.wait_ms == 0)
        assert_true(owner_answer(owner));
    assert_false(redis_ask(&other, "INFO clients"));
    assert_has(client_take(&other), "connected_clients:2\r\nblocked_clients:1\r\n");
    edge_conn_end(owner->client.conn); /* its wait is still in flight */
    assert_false(redis_ask(&other, "INFO clients"));
    assert_has(client_take(&other), "connected_clients:1\r\nblocked_clients:0\r\n");
    edge_conn_delete(http);
    edge_conn_delete(other.conn);
    owner_close(owner);
}

TEST(test_hits_misses_and_errors)
{
    static const char *const pipelines[] = {
        "SET a 1",           "GET a",      "GET b",
        "MGET a b c",        "EXISTS a b", "GET a;GET b;GET c;GET d",
        "STRLEN a;STRLEN a", "LPOP a",     "GET"};
    struct owner *owner = owner_open();
    const char *reply;

    for (size_t i = 0; i < sizeof pipelines / sizeof pipelines[0]; i++)
        (void)owner_ask_all(owner, pipelines[i]);
    reply = owner_ask(owner, "INFO stats commandstats errorstats");
    assert_has(reply, "keyspace_hits:6\r\nkeyspace_misses:7\r\n");
    assert_has(reply,
               "cmdstat_get:calls=6,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0");
    assert_has(reply,
               "cmdstat_lpop:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=1");
    assert_has(reply, "errorstat_WRONGTYPE:count=1\r\nerrorstat_ERR:count=1\r\n");
    owner_says(owner, "LATENCY HISTOGRAM set hset",
               "*2\r\n$3\r\nset\r\n*4\r\n$5\r\ncalls\r\n:1\r\n"
               "$14\r\nhistogram_usec\r\n*2\r\n:1\r\n:1\r\n");
    owner_says(owner, "CONFIG RESETSTAT", "+OK\r\n");
    assert_has(owner_ask(owner, "INFO stats"), "keyspace_hits:0\r\n");
    owner_close(owner);
}
