/* edge_watch_test.c: changes of keys as events and as lines: what is asked, what leaves. */
#include "bounds.h"
#include "edge_client.h"

static struct client client;

FIXTURE(setup)
{
    client_open(&client, NULL);
    return 0;
}

FIXTURE(teardown)
{
    client_close(&client);
    return 0;
}

static struct result event(enum watch_event kind, const char *key)
{
    return (struct result){.kind = OP_WATCH,
                           .is_more = true,
                           .watch.event = kind,
                           .watch.key = slice_text(key),
                           .watch.cursor = {.stamp = 1, .missing = 2, .scope = 3}};
}

static void tell(enum watch_event kind, const char *key, struct result_value *value)
{
    struct result result = event(kind, key);

    result.values = value;
    result.value_count = value ? 1 : 0;
    client_reply(&client, &result);
}

TEST_ANEW(test_events)
{
    struct result_value value = {
        .type = TYPE_VALUE, .etag = 1, .size = 2, .body = slice_text("hi")};
    const char *text;

    assert_true(client_ask(&client, "GET /v1/watch/app?prefix=img/&values=true", ""));
    assert_int_equal(client.op.kind, OP_WATCH);
    assert_true(slice_equal(client.op.watch.prefix, slice_text("img/")));
    assert_true(client.op.watch.with_values);
    tell(WATCH_OPEN, "", NULL);
    text = client_take(&client);
    assert_has(text, "Content-Type: text/event-stream\r\n");
    assert_has(text, "X-Accel-Buffering: no\r\n");
    assert_has(text, "retry: 1000\n\n");
    tell(WATCH_READY, "", NULL);
    assert_has(client_take(&client), "event: ready\nid: w1.AAAAAAAAAAECAAAAAAAAAAM\n"
                                     "data: {\"peer\":\"peer-1\"}\n\n");
    tell(WATCH_PUT, "img/7", &value);
    text = client_take(&client);
    assert_has(text, "event: put\n");
    assert_has(text, "data: {\"key\":\"img/7\",\"type\":\"value\",\"etag\":\"AAAAAAAAAAE\"");
    assert_has(text, "\"siblings\":1,\"data\":\"hi\"}\n\n");
    tell(WATCH_DELETE, "img/7", NULL);
    assert_has(client_take(&client), "data: {\"key\":\"img/7\",\"reason\":\"delete\"}\n\n");
    assert_true(edge_conn_is_stream(client.conn));
}

TEST_ANEW(test_lines)
{
    struct result result = event(WATCH_RESET, "");
    const char *text;

    assert_true(client_ask(&client, "GET /v1/watch/app", "Accept: application/x-ndjson\r\n"));
    assert_false(client.op.watch.with_values);
    tell(WATCH_OPEN, "", NULL);
    assert_has(client_take(&client), "Content-Type: application/x-ndjson\r\n");
    result.watch.reason = REASON_OVERFLOW;
    client_reply(&client, &result);
    text = client_take(&client);
    assert_has(text, "\r\n{\"reason\":\"overflow\",\"event\":\"reset\",\"id\":\"w1.");
    assert_has(text, "\"}\n\r\n");
    edge_conn_expire(client.conn, INSTANT_S(EDGE_BEAT_S));
    assert_string_equal(client_take(&client), ""); /* only the node knows that it is live */
    tell(WATCH_BEAT, "", NULL);
    assert_has(client_take(&client), "\"event\":\"beat\"");
}

TEST_ANEW(test_large_values_are_announced)
{
    static uint8_t body[WATCH_VALUE_MAX + 1];
    struct result_value value = {
        .type = TYPE_VALUE, .size = sizeof body, .body = {body, sizeof body}};

    assert_true(client_ask(&client, "GET /v1/watch/app?values=true", ""));
    tell(WATCH_OPEN, "", NULL);
    (void)client_take(&client);
    tell(WATCH_PUT, "a", &value);
    assert_lacks(client_take(&client), "data_b64");
}

/* The id of an event, to whichever peer; the field that browsers send wins. */
TEST_ANEW(test_cursors_come_back)
{
    assert_true(client_ask(&client, "GET /v1/watch/app?since=w1.AAAAAAAAAAECAAAAAAAAAAM", ""));
    assert_int_equal(client.op.watch.cursor.stamp, 1);
    assert_int_equal(client.op.watch.cursor.missing, 2);
    assert_int_equal(client.op.watch.cursor.scope, 3);
    teardown(NULL);
    setup(NULL);
    assert_true(client_ask(&client, "GET /v1/watch/app?since=w1.AAAAAAAAAAECAAAAAAAAAAM",
                           "Last-Event-ID: w1.AAAAAAAAAAkCAAAAAAAAAAM\r\n"));
    assert_int_equal(client.op.watch.cursor.stamp, 9);
}

TEST_ANEW(test_a_heartbeat_moves_the_cursor_of_a_browser)
{
    assert_true(client_ask(&client, "GET /v1/watch/n", ""));
    tell(WATCH_BEAT, "", NULL);
    (void)client_take(&client);
    tell(WATCH_BEAT, "", NULL);
    assert_has(client_take(&client), ":\nid: w1.");
}
