/* edge_transfer_test.c: uploads and downloads that are refused. */
#include "edge_client.h"

#define CHUNK 200000u

static void reply_with(struct client *client, struct slice meta, struct slice body)
{
    struct result_value value = {.type = TYPE_VALUE, .meta = meta, .body = body};

    client_reply(
        client, &(struct result){
                    .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value});
}

/* Answers the next op with a chunk, and returns what the client then receives. */
static const char *reply_with_chunk(struct client *client)
{
    static char chunk[CHUNK];

    memset(chunk, 'x', CHUNK);
    assert_true(edge_conn_next(client->conn, &client->op, &client->slot));
    reply_with(client, SLICE_NONE, slice_of(chunk, CHUNK));
    return client_take(client);
}

/* Requests a file of three chunks, and answers the read of its manifest. */
static void request_file(struct client *client)
{
    /* In the formats of file_format.c: the size 600,000, and one extent with chunks of 200,000. */
    static const uint8_t META[38] = {META_DESCRIPTION, 0, 35, [8] = 0x09, 0x27, 0xc0, [37] = 1};
    static const uint8_t MANIFEST[35] = {1, [28] = 0x09, 0x27, 0xc0, 0, 0x03, 0x0d, 0x40};

    assert_true(client_ask(client, "GET /v1/files/strong/file", ""));
    reply_with(client, slice_of(META, sizeof META), slice_of(MANIFEST, sizeof MANIFEST));
}

TEST(test_a_download_is_refused_at_its_start_or_not_at_all)
{
    struct client client;

    client_open(&client, NULL);
    request_file(&client);
    assert_has(reply_with_chunk(&client), "HTTP/1.1 200 ");
    assert_true(edge_conn_account(client.conn) >= CHUNK); /* although everything has been sent */
    edge_hold(client.edge, 0, EDGE_BUDGET);
    assert_int_equal(strlen(reply_with_chunk(&client)), CHUNK);
    assert_int_equal(strlen(reply_with_chunk(&client)), CHUNK);
    assert_int_equal(edge_conn_account(client.conn), 0);
    request_file(&client);
    for (unsigned i = 0; i < 4; i++) /* the flow retries */
        assert_string_equal(reply_with_chunk(&client), "");
    assert_has(reply_with_chunk(&client), "HTTP/1.1 503 ");
    client_close(&client);
}

TEST(test_a_file_error_names_an_unconfirmed_clock)
{
    const struct result refusal = {.status = STATUS_UNREACHABLE, .lacks_time = true};
    struct client client;

    client_open(&client, NULL);
    for (bool is_open = client_ask(&client, "GET /v1/files/strong/file", ""); is_open;
         is_open = edge_conn_next(client.conn, &client.op, &client.slot))
        client_reply(&client, &refusal);
    assert_has(client_take(&client), "no majority confirms this peer's clock");
    client_close(&client);
}

static uint64_t quota_of(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return 20000000;
}

TEST(test_an_upload_above_the_whole_quota_stores_nothing)
{
    struct client client;

    client_open(&client, NULL);
    client.edge->config.quota = quota_of;
    assert_false(client_ask(&client, "PUT /v1/files/strong/file", "Content-Length: 20000001\r\n"));
    assert_true(client_send(&client, "x"));
    assert_int_equal(client.op.kind, OP_PAUSE);
    client_reply(&client, &(struct result){.kind = OP_PAUSE});
    assert_has(client_take(&client), "HTTP/1.1 507 ");
    client_close(&client);
}

static bool send_at(struct client *client, instant now, const char *text)
{
    assert_int_equal(edge_conn_receive(client->conn, now, slice_text(text)), STATUS_OK);
    return edge_conn_next(client->conn, &client->op, &client->slot);
}

TEST(test_latency_excludes_the_time_that_a_client_takes_or_asks_to_wait)
{
    const char *put =
        "PUT /v1/files/strong/file HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\na";
    struct client client;

    client_open(&client, NULL);
    assert_false(send_at(&client, INSTANT_S(1), put));
    for (bool is_open = send_at(&client, INSTANT_S(4), "b"); is_open;
         is_open = edge_conn_next(client.conn, &client.op, &client.slot))
        edge_conn_reply(client.conn, client.slot, INSTANT_MS(4007),
                        &(struct result){.kind = client.op.kind});
    assert_has(client_take(&client), "HTTP/1.1 20");
    assert_true(send_at(&client, INSTANT_S(5),
                        "DELETE /v1/kv/app?confirm=app&prefix=a&await=true HTTP/1.1\r\n"
                        "Host: localhost\r\n\r\n"));
    edge_conn_reply(client.conn, client.slot, INSTANT_S(9),
                    &(struct result){.kind = OP_ERASE, .status = STATUS_CONFLICT});
    (void)client_take(&client);
    assert_false(send_at(&client, INSTANT_S(10), put));
    edge_conn_expire(client.conn, INSTANT_S(100));
    assert_has(client_take(&client), "HTTP/1.1 408 ");
    assert_int_equal(client.metrics.values[METRIC_HTTP_TOOK_COUNT], 1);
    assert_int_equal(client.metrics.values[METRIC_HTTP_TOOK_SUM], 7);
    client_close(&client);
}
