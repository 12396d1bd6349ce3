/* resp_scan_test.c: cursors, and walks over all keys. */
#include <stdio.h>
#include "bounds.h"
#include "resp/resp.h"
#include "resp_owner.h"

TEST(test_a_cursor_stands_for_a_key)
{
    struct result_item items[] = {{.key = slice_text("img/1")}, {.key = slice_text("img/x")}};
    struct result page = {
        .kind = OP_LIST, .list.item_count = 2, .list.items = items, .list.is_truncated = true};
    struct client client;
    char line[80];
    unsigned long long cursor;

    redis_open(&client);
    assert_true(redis_ask(&client, "SCAN 0 MATCH img/[0-9] COUNT 7"));
    assert_int_equal(client.op.kind, OP_LIST);
    assert_int_equal(client.op.list.limit, 7);
    assert_slice(client.op.list.prefix, "img/");
    assert_false(redis_reply(&client, &page));
    {
        const char *text = client_take(&client);

        assert_non_null(strstr(text, "*1\r\n$5\r\nimg/1\r\n"));
        assert_int_equal(sscanf(text, "*2\r\n$%*u\r\n%llu", &cursor), 1);
    }
    assert_true(cursor > 0 && cursor < 1ull << 53);
    snprintf(line, sizeof line, "SCAN %llu", cursor);
    assert_true(redis_ask(&client, line));
    assert_slice(client.op.list.after, "img/x");
    page.list.is_truncated = false;
    assert_false(redis_reply(&client, &page));
    assert_memory_equal(client_take(&client), "*2\r\n$1\r\n0\r\n", 11);
    assert_false(redis_ask(&client, "SCAN 12345"));
    assert_non_null(strstr(client_take(&client), "start again"));
    assert_false(redis_ask(&client, "SCAN 0 COUNT"));
    redis_hears(&client, "-ERR syntax error\r\n");
    client_close(&client);
}

TEST(test_a_together_database_continues_a_scan_with_at_least_100_names)
{
    struct result_item item = {.key = slice_text("a")};
    struct result page = {
        .kind = OP_LIST, .list.item_count = 1, .list.items = &item, .list.is_truncated = true};
    struct client client;
    unsigned long long cursor;
    char line[80];

    redis_open_strong(&client);
    client.edge->config.together = client_is_ordered;
    assert_true(redis_ask(&client, "SCAN 0 COUNT 1"));
    assert_true(client.op.list.limit == 1 && client.op.list.is_names_only);
    assert_false(redis_reply(&client, &page));
    assert_int_equal(sscanf(client_take(&client), "*2\r\n$%*u\r\n%llu", &cursor), 1);
    snprintf(line, sizeof line, "SCAN %llu COUNT 1 TYPE string", cursor);
    assert_true(redis_ask(&client, line));
    assert_true(client.op.list.limit == 100 && !client.op.list.is_names_only);
    assert_true(client.op.list.may_end_dead);
    client_close(&client);
}

TEST(test_dbsize_walks_to_the_end)
{
    struct result_item items[] = {{.key = slice_text("a")}, {.key = slice_text("b")}};
    struct result page = {
        .kind = OP_LIST, .list.item_count = 2, .list.items = items, .list.is_truncated = true};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "DBSIZE"));
    assert_true(redis_reply(&client, &page));
    assert_slice(client.op.list.after, "b");
    page.list.is_truncated = false;
    assert_false(redis_reply(&client, &page));
    redis_hears(&client, ":4\r\n");
    client_close(&client);
}

TEST(test_keys_in_two_pages)
{
    struct result_item items[] = {{.key = slice_text("k1")}, {.key = slice_text("k22")}};
    struct result page = {
        .kind = OP_LIST, .list.item_count = 2, .list.items = items, .list.is_truncated = true};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "KEYS k?"));
    assert_slice(client.op.list.prefix, "k");
    assert_true(redis_reply(&client, &page));
    assert_slice(client.op.list.after, "k22");
    page.list.is_truncated = false;
    items[1].key = slice_text("k3");
    assert_false(redis_reply(&client, &page));
    redis_hears(&client, "*3\r\n$2\r\nk1\r\n$2\r\nk1\r\n$2\r\nk3\r\n");
    client_close(&client);
}

TEST(test_keys_ends_at_its_bound)
{
    struct result_item item = {.key = slice_text("k")};
    const struct result page = {
        .kind = OP_LIST, .list.item_count = 1, .list.items = &item, .list.is_truncated = true};
    struct client client;
    unsigned pages = 1;

    redis_open(&client);
    assert_true(redis_ask(&client, "KEYS *"));
    while (redis_reply(&client, &page))
        pages++;
    assert_int_equal(pages, 1000000); /* keys count, because a page may be short */
    assert_non_null(strstr(client_take(&client), "more than 1000000 keys"));
    client_close(&client);
}

/* More pages than a byte counts. Nobody hears the end when the client has gone: the walk stops. */
TEST(test_a_long_walk_ends_with_its_client)
{
    struct result_item item = {.key = slice_text("k")};
    const struct result page = {
        .kind = OP_LIST, .list.item_count = 1, .list.items = &item, .list.is_truncated = true};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "DBSIZE"));
    for (unsigned i = 0; i < 600; i++)
        assert_true(redis_reply(&client, &page));
    edge_conn_end(client.conn);
    assert_true(redis_reply(&client, &page));
    edge_conn_reply(client.conn, client.slot, INSTANT_S(11), &page);
    assert_false(edge_conn_next(client.conn, &client.op, &client.slot));
    assert_memory_equal(client_take(&client), "-ERR ", 5);
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

#define CHANGE "EVAL redis.call('del','a')redis.call('set','b',2)redis.call('rpush','c',1)"
#define SCAN_ALL(options)                                                                          \
    "local~c,t='0',''repeat~local~r=redis.call('scan',c" options ")"                               \
    "c,t=r[1],t..table.concat(r[2])until~c=='0'return~t 0"

TEST(test_a_listing_in_a_script_shows_its_own_writes_once)
{
    static const struct {
        const char *words, *reply;
    } rows[] = {
        {CHANGE "return~redis.call('keys','*') 0", "*3\r\n$1\r\nx\r\n$1\r\nb\r\n$1\r\nc\r\n"},
        {CHANGE "return~redis.call('keys','[ac]') 0", "*1\r\n$1\r\nc\r\n"},
        {CHANGE SCAN_ALL(""), "$3\r\nxbc\r\n"},
        {CHANGE SCAN_ALL(",'type','LIST'"), "$1\r\nc\r\n"},
        {"EVAL return~redis.call('keys') 0", "-ERR Wrong number of args"},
        {"EVAL return~redis.call('scan','x') 0", "-ERR invalid cursor"},
        {"EVAL return~redis.call('LISTED','keys','*') 0", "-ERR "},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct owner *owner = owner_open();

        owner_says(owner, "MSET a 1 b 1 x 1", "+OK\r\n");
        assert_has(owner_ask(owner, rows[i].words), rows[i].reply);
        owner_close(owner);
    }
}

TEST(test_keys_in_multi)
{
    struct owner *owner = owner_open();

    owner_says(owner, "MSET a 1 b 1", "+OK\r\n");
    owner_says(owner, "MULTI", "+OK\r\n");
    owner_says(owner, "DEL a", "+QUEUED\r\n");
    owner_says(owner, "KEYS [ab]", "+QUEUED\r\n");
    assert_string_equal(owner_ask(owner, "EXEC"), "*2\r\n:1\r\n*1\r\n$1\r\nb\r\n");
    owner_close(owner);
}
