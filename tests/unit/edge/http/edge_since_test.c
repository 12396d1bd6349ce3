/* edge_since_test.c: conditions by date. A write becomes a question and a write with an entity
 * tag. */
#include "edge_client.h"

#define WRITTEN_MS (CLIENT_WALL_MS - 60000) /* Sat, 21 Nov 2026 10:39:00 GMT */
#define AT "Sat, 21 Nov 2026 10:39:00 GMT"
#define BEFORE "Sat, 21 Nov 2026 10:38:59 GMT"

static const struct result_value value = {.etag = 42, .modified_ms = WRITTEN_MS + 999, .type = 1};

/* Sends a PUT with a date and answers its question. */
static void put(struct client *client, const char *date, const struct result *told)
{
    char fields[200];

    snprintf(fields, sizeof fields, "If-Unmodified-Since: %s\r\nContent-Length: 2\r\n", date);
    assert_false(client_ask(client, "PUT /v1/kv/a/k?ttl=1h", fields));
    assert_true(client_send(client, "hi"));
    assert_int_equal(client->op.kind, OP_GET);
    assert_slice(client->op.key, "k");
    assert_true(client->op.kv.is_fresh);
    assert_int_equal(edge_conn_pending(client->conn), 1);
    client_reply(client, told);
}

TEST(test_a_write_asks_first)
{
    static const struct {
        const char *date;
        enum status status;
        unsigned types;
        uint8_t condition, etag_count;
    } rows[] = {
        {AT, STATUS_OK, 1u << TYPE_VALUE, CONDITION_MATCH, 1},
        {BEFORE, STATUS_OK, 1u << TYPE_VALUE, CONDITION_MATCH, 0}, /* which never holds */
        {BEFORE, STATUS_MISSING, 0, CONDITION_ABSENT, 0},
        {BEFORE, STATUS_OK, 1u << TYPE_COUNTER, 0, 0}, /* its owners say what is wrong */
    };
    struct client client;

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct result told = {.kind = OP_GET,
                                    .status = rows[i].status,
                                    .types = rows[i].types,
                                    .value_count = rows[i].status == STATUS_OK,
                                    .values = &value};
        const struct result done = {.kind = OP_PUT, .status = STATUS_OK, .etag = 7};

        put(&client, rows[i].date, &told);
        assert_string_equal(client_take(&client), "");
        assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
        assert_int_equal(client.op.kind, OP_PUT);
        assert_slice(client.op.kv.body, "hi");
        assert_int_equal(client.op.kv.ttl_ms, 3600000);
        assert_int_equal(client.op.condition, rows[i].condition);
        assert_int_equal(client.op.etag_count, rows[i].etag_count);
        if (rows[i].etag_count)
            assert_int_equal(client.op.etags[0], 42);
        assert_false(edge_conn_next(client.conn, &client.op, &client.slot));
        client_reply(&client, &done);
        assert_has(client_take(&client), " 204 ");
    }
    client_close(&client);
}

/* Nothing was written, and the client may be sure of it. */
TEST(test_a_question_without_an_answer)
{
    const struct result late = {.kind = OP_GET, .status = STATUS_DEADLINE, .required = 2};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    put(&client, AT, &late);
    reply = client_take(&client);
    assert_has(reply, " 503 ");
    assert_has(reply, "\"outcome\":\"not-stored\",\"definite\":true");
    assert_false(edge_conn_next(client.conn, &client.op, &client.slot));
    client_close(&client);
}

/* A connection may end between the two; the leak check sees whether all is freed. */
TEST(test_the_client_goes_away)
{
    const struct result told = {.kind = OP_GET, .status = STATUS_MISSING};
    struct client client;

    client_open(&client, NULL);
    put(&client, AT, &told);
    client_close(&client);
}

TEST(test_other_writes_do_not_ask)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/kv/a/k",
                           "If-Match: \"AAAAAAAAACo\"\r\nIf-Unmodified-Since: " BEFORE "\r\n"));
    assert_int_equal(client.op.kind, OP_PUT); /* the tag counts */
    assert_true(client_ask(&client, "DELETE /v1/kv/a/k", "If-Unmodified-Since: 2026\r\n"));
    assert_int_equal(client.op.kind, OP_DELETE); /* no date */
    assert_true(client_ask(&client, "POST /v1/kv/a", "If-Unmodified-Since: " BEFORE "\r\n"));
    assert_int_equal(client.op.kind, OP_PUT); /* nothing can be there */
    client_close(&client);
}

TEST(test_the_date_of_a_strong_key_proves_nothing)
{
    struct result_value strong = value;
    const struct result found = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &strong};
    struct client client;

    strong.revision = 7;
    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/a/k", "If-Modified-Since: " AT "\r\n"));
    client_reply(&client, &found);
    assert_has(client_take(&client), "HTTP/1.1 200 ");
    put(&client, AT, &found);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    assert_int_equal(client.op.condition, CONDITION_MATCH);
    assert_int_equal(client.op.etag_count, 0);
    client_close(&client);
}
