/* resp_scan_test.c: cursors, and walks over all keys. */
#include <stdio.h>
#include "bounds.h"
#include "resp/resp.h"
#include "resp_client.h"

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
    assert_int_equal(pages, 100000); /* keys count, because a page may be short */
    assert_non_null(strstr(client_take(&client), "more than 100000 keys"));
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

/* Asks for a page that is not the last one, and returns the cursor behind it. */
static unsigned long long scan_page(struct client *client, unsigned long long cursor)
{
    struct result_item item = {.key = slice_text("k")};
    struct result page = {
        .kind = OP_LIST, .list.item_count = 1, .list.items = &item, .list.is_truncated = true};
    char line[80];

    snprintf(line, sizeof line, "SCAN %llu", cursor);
    assert_true(redis_ask(client, line));
    assert_false(redis_reply(client, &page));
    assert_int_equal(sscanf(client_take(client), "*2\r\n$%*u\r\n%llu", &cursor), 1);
    return cursor;
}

/* To cursors a client is its number. */
TEST(test_walks_of_one_client_leave_the_cursors_of_others)
{
    struct client client;
    unsigned long long mine, again, theirs = 0;

    redis_open(&client);
    again = scan_page(&client, 0);
    mine = scan_page(&client, again);
    resp_of(client.conn)->number++;
    for (unsigned i = 0; i < 2 * RESP_CURSORS_MAX; i++) /* one long walk */
        theirs = scan_page(&client, theirs);
    (void)scan_page(&client, again);                    /* as after an answer that was lost */
    for (unsigned i = 0; i < 2 * RESP_CURSORS_MAX; i++) /* many that are given up */
        theirs = scan_page(&client, 0);
    for (unsigned i = 0; i < 2 * RESP_CURSORS_MAX; i++) { /* a connection for each page */
        resp_of(client.conn)->number++;
        theirs = scan_page(&client, theirs);
    }
    (void)scan_page(&client, mine);
    client_close(&client);
}
