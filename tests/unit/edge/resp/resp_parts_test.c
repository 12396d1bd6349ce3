/* resp_parts_test.c: commands about many keys, and their one answer. */
#include <stdlib.h>
#include "bounds.h"
#include "resp/resp.h"
#include "resp_client.h"

static const struct result MISSING = {.kind = OP_GET, .status = STATUS_MISSING};
static const struct result DELETED = {.kind = OP_DELETE, .total = 3};
static const struct result NOTHING = {.kind = OP_DELETE};
static const struct result LATE = {.kind = OP_DELETE,
                                   .status = STATUS_DEADLINE,
                                   .outcome = OUTCOME_PARTIAL,
                                   .acks = 1,
                                   .required = 2,
                                   .total = 3};

static void reply(struct client *client, uint32_t slot, const struct result *result)
{
    edge_conn_reply(client->conn, slot, 0, result);
}

TEST(test_many_keys_are_one_answer)
{
    struct client client;
    uint32_t slots[3];

    redis_open(&client);
    assert_true(redis_ask(&client, "DEL a b c"));
    slots[0] = client.slot;
    for (unsigned i = 1; i < 3; i++) {
        assert_true(edge_conn_next(client.conn, &client.op, &slots[i]));
        assert_int_equal(client.op.kind, OP_DELETE);
        assert_int_equal(client.op.key.data[0], (uint8_t)"abc"[i]);
    }
    assert_false(redis_ask(&client, "PING"));
    reply(&client, slots[2], &DELETED);
    reply(&client, slots[0], &DELETED);
    redis_hears(&client, "");
    reply(&client, slots[1], &NOTHING);
    assert_false(edge_conn_next(client.conn, &client.op, &client.slot));
    redis_hears(&client, ":2\r\n+PONG\r\n");
    client_close(&client);
}

TEST(test_one_failure_is_the_answer)
{
    struct client client;
    uint32_t first;

    redis_open(&client);
    assert_true(redis_ask(&client, "DEL a b"));
    first = client.slot;
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    reply(&client, client.slot, &LATE);
    reply(&client, first, &DELETED);
    assert_memory_equal(client_take(&client), "-NOQUORUM stored-partial 1/2 ", 29);
    assert_false(redis_ask(&client, "PING"));
    redis_hears(&client, "+PONG\r\n");
    client_close(&client);
}

/* Sends a command about so many keys; true when it became an op. */
static bool ask_many(struct client *client, const char *name, unsigned count)
{
    char *text = malloc(32u * count), *bytes = malloc(64u * count);
    size_t at = (size_t)snprintf(text, 16, "%s", name);
    bool is_open;

    for (unsigned i = 0; i < count; i++)
        at += (size_t)snprintf(text + at, 16, " k%u", i);
    assert_int_equal(
        edge_conn_receive(client->conn, 0, slice_of(bytes, redis_spell(bytes, 64u * count, text))),
        STATUS_OK);
    is_open = edge_conn_next(client->conn, &client->op, &client->slot);
    free(text);
    free(bytes);
    return is_open;
}

/* More keys than may be asked for at once: the rest follows the answers. */
TEST(test_thousands_of_keys)
{
    struct client client;
    char last[16];
    unsigned asked = 1;

    redis_open(&client);
    assert_true(ask_many(&client, "DEL", 5000));
    assert_slice(client.op.key, "k0");
    while (redis_reply(&client, &DELETED)) {
        snprintf(last, sizeof last, "k%u", asked++);
        assert_slice(client.op.key, last);
    }
    assert_int_equal(asked, 5000);
    redis_hears(&client, ":5000\r\n");
    client_close(&client);
}

/* Each key has its own value, in the order of the command; and the slots are few. */
TEST(test_a_list_of_thousands)
{
    struct client client;
    char head[16];
    const char *text;
    unsigned asked = 0;

    redis_open(&client);
    for (bool is_open = ask_many(&client, "MGET", 3000); is_open; asked++) {
        char body[16];
        struct result_value value = {.type = TYPE_VALUE};
        const struct result found = {
            .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};

        snprintf(body, sizeof body, "%04u", asked);
        value.body = slice_text(body);
        assert_in_range(client.conn->ring.capacity, 1, 512);
        is_open = redis_reply(&client, &found);
    }
    assert_int_equal(asked, 3000);
    text = client_take(&client);
    assert_memory_equal(text, "*3000\r\n", 7);
    for (unsigned i = 0; i < 3000; i++) {
        snprintf(head, sizeof head, "$4\r\n%04u\r\n", i);
        assert_memory_equal(text + 7 + 10 * i, head, 10);
    }
    client_close(&client);
}

/* The error takes the place of all that was read before. */
TEST(test_a_late_failure_is_the_answer)
{
    const struct result late = {.kind = OP_GET, .status = STATUS_DEADLINE};
    struct client client;
    unsigned asked = 0;

    redis_open(&client);
    for (bool is_open = ask_many(&client, "MGET", 3000); is_open; asked++)
        is_open = redis_reply(&client, asked < 1000 ? &MISSING : &late);
    assert_in_range(asked, 1001, 1001 + BATCH_READS_MAX);
    assert_memory_equal(client_take(&client), "-NOQUORUM ", 10);
    client_close(&client);
}

/* 1,000 keys of 1 MiB: the answer is refused when it is too large, and the rest is not read. */
TEST(test_a_list_is_bounded_in_bytes)
{
    static char text[8192] = "MGET", bytes[32768];
    static uint8_t body[1 << 20];
    const struct result_value value = {.type = TYPE_VALUE, .body = {body, sizeof body}};
    const struct result found = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};
    uint32_t slots[1000];
    struct client client;
    unsigned asked = 1, answered = 0;

    for (unsigned i = 0; i < 1000; i++)
        snprintf(text + strlen(text), 8, " k%u", i);
    redis_open(&client);
    assert_int_equal(
        edge_conn_receive(client.conn, 0, slice_of(bytes, redis_spell(bytes, sizeof bytes, text))),
        STATUS_OK);
    assert_true(edge_conn_next(client.conn, &client.op, &slots[0]));
    while (answered < asked) {
        while (edge_conn_next(client.conn, &client.op, &slots[asked]))
            asked++;
        assert_in_range(asked - answered, 1, BATCH_READS_MAX); /* in memory at once */
        reply(&client, slots[answered++], &found);
    }
    assert_in_range(asked, 64, 64 + BATCH_READS_MAX);
    assert_non_null(strstr(client_take(&client), "limit of 64 MiB"));
    assert_false(redis_ask(&client, "PING"));
    redis_hears(&client, "+PONG\r\n");
    client_close(&client);
}

TEST(test_a_connection_may_end_amid_parts)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "DEL a b c"));
    client_close(&client);
}

TEST(test_a_write_that_fails_half_way_says_so)
{
    const struct result refused = {
        .kind = OP_DELETE, .status = STATUS_UNREACHABLE, .outcome = OUTCOME_NOT_STORED};
    struct client client;
    const char *error;

    redis_open(&client);
    assert_true(redis_ask(&client, "DEL a b"));
    assert_true(redis_reply(&client, &refused));
    assert_false(redis_reply(&client, &DELETED));
    error = client_take(&client);
    assert_has(error, "-NOQUORUM unknown 0/0 ");
    assert_has(error, "carried out in part)\r\n");
    assert_true(redis_ask(&client, "DEL a b"));
    assert_true(redis_reply(&client, &refused));
    assert_false(redis_reply(&client, &refused));
    error = client_take(&client);
    assert_has(error, "-NOQUORUM not-stored ");
    assert_null(strstr(error, "in part"));
    client_close(&client);
}
