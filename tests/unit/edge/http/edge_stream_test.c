/* edge_stream_test.c: members as a stream of events: what leaves, in which order, and how it ends.
 */
#include "bounds.h"
#include "edge_client.h"

#define ACCEPT "Accept: text/event-stream\r\n"

static const struct result_member peers[] = {{.rank = RANK_ALIVE, .incarnation = 7},
                                             {.rank = RANK_DEAD, .incarnation = 8}};
static const struct result whole = {
    .kind = OP_MEMBERS, .is_more = true, .view.members = peers, .view.member_count = 2};
static const struct result change = {
    .kind = OP_MEMBERS, .is_more = true, .view.members = &peers[1], .view.member_count = 1};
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

/* "1a\r\n" of that many bytes, and then the bytes. */
static const char *take_chunk(const char *text, char *into)
{
    char *end;
    size_t size = strtoul(text, &end, 16);

    assert_memory_equal(end, "\r\n", 2);
    assert_true(strlen(end + 2) >= size + 2);
    memcpy(into, end + 2, size);
    into[size] = 0;
    assert_memory_equal(end + 2 + size, "\r\n", 2);
    return end + 2 + size + 2;
}

TEST_ANEW(test_the_whole_and_then_changes)
{
    static char event[8192];
    const char *text;

    assert_true(client_ask(&client, "GET /v1/members", ACCEPT));
    assert_true(client.op.feed.is_followed);
    client_reply(&client, &whole);
    text = client_take(&client);
    assert_has(text, "Content-Type: text/event-stream\r\n");
    assert_has(text, "Transfer-Encoding: chunked\r\n");
    text = take_chunk(strstr(text, "\r\n\r\n") + 4, event);
    assert_string_equal(text, "");
    assert_ptr_equal(strstr(event, "event: members\ndata: {\"members\":[{"), event);
    assert_string_equal(event + strlen(event) - 3, "}\n\n");
    client_reply(&client, &change);
    client_reply(&client, &change);
    text = take_chunk(client_take(&client), event);
    assert_ptr_equal(strstr(event, "event: member\ndata: {\"id\""), event);
    assert_has(event, "\"state\":\"dead\"");
    assert_string_equal(take_chunk(text, event), "");
    assert_int_equal(edge_conn_pending(client.conn), 1);
    assert_true(edge_conn_is_stream(client.conn));
}

TEST_ANEW(test_others_get_one_answer)
{
    assert_true(client_ask(&client, "GET /v1/members", "Accept: */*\r\n"));
    assert_false(client.op.feed.is_followed);
    client_reply(&client, &(struct result){.kind = OP_MEMBERS});
    assert_has(client_take(&client), "Content-Type: application/json");
    assert_true(client_ask(&client, "HEAD /v1/members", ACCEPT));
    assert_false(client.op.feed.is_followed);
}

/* A browser would never come back after a 503; so it gets a stream that ends at once. */
TEST_ANEW(test_browsers_are_told_to_come_again)
{
    const char *reply;

    assert_true(client_ask(&client, "GET /v1/watch/app", ACCEPT));
    client_reply(&client, &(struct result){.kind = OP_WATCH, .status = STATUS_NOT_READY});
    reply = client_take(&client);
    assert_has(reply, "HTTP/1.1 200 ");
    assert_has(reply, "Content-Type: text/event-stream\r\n");
    assert_has(reply, "retry: 1000\n: {\"type\":\"/problems/not-ready\"");
    assert_has(reply, "}\n\n\r\n0\r\n\r\n");
    assert_true(client_ask(&client, "GET /v1/self", ""));
}

TEST_ANEW(test_too_many_watchers_are_told)
{
    const char *reply;

    assert_true(client_ask(&client, "GET /v1/members", "Accept: text/event-stream, */*\r\n"));
    client_reply(&client, &(struct result){.kind = OP_MEMBERS, .status = STATUS_OVERLOAD});
    reply = client_take(&client);
    assert_has(reply, "HTTP/1.1 503 ");
    assert_has(reply, "at most 256 streams and 6144 waiting requests");
    assert_has(reply, "\r\nRetry-After: 5\r\n");
    assert_true(client_ask(&client, "GET /v1/self", "")); /* the connection goes on */
}

TEST_ANEW(test_quiet_streams_get_a_comment)
{
    assert_true(client_ask(&client, "GET /v1/members", ACCEPT));
    client_reply(&client, &whole);
    client_take(&client);
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_S(EDGE_BEAT_S));
    edge_conn_expire(client.conn, INSTANT_S(EDGE_BEAT_S));
    assert_string_equal(client_take(&client), "00000003\r\n:\n\n\r\n");
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_S(2 * EDGE_BEAT_S));
    assert_false(edge_conn_wants_close(client.conn));
}

TEST_ANEW(test_nothing_is_taken_behind_a_stream)
{
    assert_true(client_ask(&client, "GET /v1/members", ACCEPT));
    client_reply(&client, &whole);
    assert_false(client_ask(&client, "GET /v1/self", ""));
    assert_true(edge_conn_wants_read(client.conn)); /* to learn that the client goes */
    edge_conn_end(client.conn);
    assert_true(edge_conn_wants_close(client.conn));
}

TEST_ANEW(test_earlier_answers_come_first)
{
    uint32_t before;
    const char *text;

    assert_true(client_ask(&client, "GET /v1/kv/app/k", ""));
    before = client.slot;
    assert_true(client_pipeline(&client, "GET /v1/members", ACCEPT));
    client_reply(&client, &whole);
    client_reply(&client, &change);
    assert_int_equal(edge_conn_output(client.conn).size, 0);
    edge_conn_reply(client.conn, before, 0,
                    &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    text = client_take(&client);
    assert_has(text, "HTTP/1.1 404");
    assert_true(strstr(text, "HTTP/1.1 404") < strstr(text, "event: members\n"));
    assert_has(text, "event: member\n");
}

TEST_ANEW(test_a_slow_watcher_is_cut)
{
    unsigned told = 0;

    assert_true(client_ask(&client, "GET /v1/members", ACCEPT));
    client_reply(&client, &whole);
    while (!edge_conn_wants_close(client.conn) && told < 10000) {
        client_reply(&client, &change);
        told++;
        assert_true(edge_conn_output(client.conn).size < EDGE_WATCH_HIGH + 4096);
    }
    assert_in_range(told, 100, 9999);
    client_reply(&client, &change); /* until the driver has cancelled it */
    assert_int_equal(edge_conn_output(client.conn).size, 0);
}

TEST_ANEW(test_old_clients_get_no_chunks)
{
    const char *text;

    assert_true(
        client_send(&client, "GET /v1/members HTTP/1.0\r\nHost: localhost\r\n" ACCEPT "\r\n"));
    client_reply(&client, &whole);
    client_reply(&client, &change);
    text = client_take(&client);
    assert_lacks(text, "chunked");
    assert_has(text, "\r\n\r\nevent: members\n");
    assert_has(text, "}\n\nevent: member\n");
    assert_false(edge_conn_wants_close(client.conn));
}
