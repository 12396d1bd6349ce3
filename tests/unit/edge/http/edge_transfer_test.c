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
