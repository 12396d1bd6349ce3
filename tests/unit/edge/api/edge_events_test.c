/* edge_events_test.c: events in words, as a document and as a stream. */
#include "edge_client.h"

static const struct label names[3] = {{.size = 6, .text = "peer-3"}};
static const struct result_event events[] = {
    {.code = TRACE_MEMBER_DEAD,
     .folded = 41,
     .wall_ms = CLIENT_WALL_MS,
     .numbers = {0xab, 7},
     .names = names},
    {.code = TRACE_JOINED, .wall_ms = CLIENT_WALL_MS, .numbers = {0xcd}}};

TEST(test_events)
{
    struct result result = {.kind = OP_EVENTS, .events.items = events, .events.count = 2};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/events", ""));
    assert_false(client.op.feed.is_followed);
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "{\"at\":\"2026-11-21T10:40:00.000Z\",\"event\":\"member-dead\","
                      "\"topic\":\"members\",\"level\":\"warn\",\"text\":\"member peer-3 is dead, "
                      "incarnation 7 (and 41 similar events before it)\",\"count\":42},");
    assert_has(reply, "through 00000000000000cd\",\"count\":1}");
    assert_true(client_ask(&client, "GET /v1/events", "Accept: text/event-stream\r\n"));
    assert_true(client.op.feed.is_followed);
    result.is_more = true;
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "Content-Type: text/event-stream\r\n");
    assert_has(reply, "event: member-dead\ndata: {");
    assert_has(reply, "event: joined\ndata: {");
    result.events.count = 1;
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "event: member-dead\ndata: {");
    assert_null(strstr(reply, "HTTP/1.1"));
    client_close(&client);
}

TEST(test_topics)
{
    static const struct result_event mixed[] = {{.code = TRACE_MEMBER_DEAD},
                                                {.code = TRACE_SCRUBBED, .numbers = {3}},
                                                {.code = TRACE_PLACE_CHANGED}};
    static const char *const bad[] = {"", "members,", ",ring", "member", "members,spans"};
    struct result result = {.kind = OP_EVENTS, .events.items = mixed, .events.count = 3};
    struct client client;
    const char *reply;
    char line[80];

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/events?topics=store,ring", ""));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\"scrubbed\"");
    assert_has(reply, "\"place-changed\"");
    assert_lacks(reply, "member-dead");
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        snprintf(line, sizeof line, "GET /v1/events?topics=%s", bad[i]);
        assert_false(client_ask(&client, line, ""));
        assert_has(client_take(&client), "allowed: members,ring,jobs,config,store");
    }
    assert_true(
        client_ask(&client, "GET /v1/events?topics=members", "Accept: text/event-stream\r\n"));
    result.is_more = true;
    result.events.count = 1;
    result.events.items = &mixed[1]; /* of another topic: the stream begins all the same */
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "Content-Type: text/event-stream\r\n");
    assert_lacks(reply, "event: ");
    client_reply(&client, &result);
    assert_string_equal(client_take(&client), "");
    result.events.items = mixed;
    client_reply(&client, &result);
    assert_has(client_take(&client), "event: member-dead\ndata: {");
    client_close(&client);
}
