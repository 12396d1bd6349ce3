/* edge_redis_test.c: commands of Redis clients over HTTP, and their values as JSON. */
#include "api/edge_redis.h"
#include "edge_client.h"
#include "edit.h"
#include "redis.h"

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

static bool ask(const char *more, const char *body)
{
    char fields[96];

    (void)snprintf(fields, sizeof fields, "%sContent-Length: %zu\r\n", more, strlen(body));
    return client_ask(&client, "POST /v1/redis/shop/k", fields) || client_send(&client, body);
}

static void answer(const char *reply)
{
    uint8_t room[256];
    struct writer out = writer_over(room, sizeof room);
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {.kind = OP_UPDATE, .value_count = 1, .values = &value};

    edit_put_answer(&out, &(struct edit_answer){.kind = reply ? ANSWER_TEXT : ANSWER_STOP,
                                                .text = slice_text(reply ? reply : "")});
    value.body = writer_done(&out);
    client_reply(&client, &result);
}

TEST_ANEW(test_commands_are_steps_of_one_change)
{
    struct reader in;
    struct edit_step step;

    assert_true(ask("If-None-Match: *\r\n", "{\"do\":[[\"HSET\",\"f\",7,{\"b64\":\"/w==\"}]]}"));
    assert_int_equal(client.op.kv.update, UPDATE_EDIT);
    assert_int_equal(client.op.condition, 0);
    assert_slice(client.op.key, "k");
    assert_true(redis_steps_are_valid(client.op.kv.body));
    in = reader_over(client.op.kv.body);
    step = edit_take(&in);
    assert_int_equal(step.kind, EDIT_IF_EXISTS);
    assert_int_equal(step.flags, EDIT_NX);
    step = edit_take(&in);
    assert_int_equal(step.kind, EDIT_CALL);
    assert_int_equal(step.text.size, 4 * 5 + 4 + 1 + 1 + 1 + 1);
    assert_memory_equal(step.text.data + step.text.size - 1, "\xff", 1);
    answer(NULL);
    assert_non_null(strstr(client_take(&client), " 412 "));
}

TEST_ANEW(test_expected_replies_are_conditions)
{
    static const char *const replies[] = {"$3\r\nold\r\n", "$1\r\n\xff\r\n", "$0\r\n\r\n",
                                          ":-7\r\n",       "_\r\n",          ""};
    struct reader in;

    assert_true(ask("", "{\"do\":[[\"GET\"],[\"GET\"],[\"GET\"],[\"GET\"],[\"GET\"],[\"GET\"],"
                        "[\"DEL\"]],\"expect\":[\"old\",{\"b64\":\"/w==\"},{\"b64\":\"\"},-7,null,"
                        "true]}"));
    in = reader_over(client.op.kv.body);
    for (unsigned i = 0; i < sizeof replies / sizeof replies[0]; i++) {
        struct edit_step step;

        assert_int_equal(edit_take(&in).kind, EDIT_CALL);
        step = edit_take(&in);
        assert_int_equal(step.kind, EDIT_IF_REPLY);
        assert_int_equal(step.flags, replies[i][0] ? EDIT_BY_VALUE : EDIT_NX);
        assert_slice(step.text, replies[i]);
    }
    assert_int_equal(edit_take(&in).kind, EDIT_CALL);
    assert_true(reader_is_done(&in));
    answer(NULL);
    assert_non_null(strstr(client_take(&client), " 412 "));
}

TEST_ANEW(test_results_can_be_sent_back)
{
    struct reader in;

    assert_true(ask("", "{\"do\":[[\"ZSCORE\",\"m\"],[\"GET\"]],\"expect\":[1.5,\"a\\u0000b\"]}"));
    in = reader_over(client.op.kv.body);
    (void)edit_take(&in);
    assert_slice(edit_take(&in).text, ",1.5\r\n");
    (void)edit_take(&in);
    assert_true(slice_equal(edit_take(&in).text, slice_of("$3\r\na\0b\r\n", 9)));
    answer(NULL);
    assert_non_null(strstr(client_take(&client), "a reply differs from its entry in `expect`"));
}

TEST_ANEW(test_replies_are_json)
{
    static const char *const rows[][2] = {
        {":7\r\n", "[7]"},
        {"+OK\r\n", "[\"OK\"]"},
        {"_\r\n", "[null]"},
        {",1.5\r\n", "[1.5]"},
        {",1766734684.123\r\n", "[1766734684.123]"},
        {",0.30000000000000004\r\n", "[0.30000000000000004]"},
        {",inf\r\n", "[\"inf\"]"},
        {"-ERR no\r\n", "[{\"error\":\"ERR no\"}]"},
        {"~1\r\n$1\r\n\xff\r\n", "[[{\"b64\":\"/w==\"}]]"},
        {"%1\r\n$1\r\nf\r\n$1\r\nv\r\n", "[{\"f\":\"v\"}]"},
        {"%1\r\n$1\r\n\xff\r\n$1\r\nv\r\n", "[[[{\"b64\":\"/w==\"},\"v\"]]]"},
    };

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *text;

        assert_true(ask("", "{\"do\":[[\"GET\"]]}"));
        answer(rows[i][0]);
        text = client_take(&client);
        if (!strstr(text, rows[i][1]))
            fail_msg("%s: %s", rows[i][1], text);
    }
}

/* The first try has done it, and its answer is lost. */
TEST_ANEW(test_a_repeated_request)
{
    const struct result_value nothing = {.type = TYPE_VALUE};
    const char *text;

    assert_true(ask("Idempotency-Key: one\r\n", "{\"do\":[[\"INCR\"]]}"));
    client_reply(&client,
                 &(struct result){.kind = OP_UPDATE, .value_count = 1, .values = &nothing});
    text = client_take(&client);
    assert_non_null(strstr(text, " 200 "));
    assert_non_null(strstr(text, "\"repeated\":true"));
}

static bool is_strong(void *context, struct slice ns)
{
    (void)context;
    return slice_equal(ns, slice_text("shop"));
}

TEST_ANEW(test_a_strong_write_is_not_told_to_lower_its_consistency)
{
    client.edge->config.ordered = is_strong;
    assert_true(ask("", "{\"do\":[[\"INCR\"]]}"));
    client_reply(&client, &(struct result){.kind = OP_UPDATE, .status = STATUS_UNREACHABLE});
    assert_non_null(strstr(client_take(&client), "needs a majority"));
}

TEST_ANEW(test_what_is_refused)
{
    static const char *const bodies[] = {
        "{}",
        "{\"do\":[]}",
        "{\"do\":[\"GET\"]}",
        "{\"do\":[[]]}",
        "{\"do\":[[7]]}",
        "{\"do\":[[\"PING\"]]}",
        "{\"do\":[[\"GET\",null]]}",
        "{\"do\":[[\"GET\"]],\"x\":1}",
        "{\"do\":[[\"GET\"]],\"expect\":1}",
        "{\"do\":[[\"GET\"]],\"expect\":[1,1]}",
        "{\"do\":[[\"GET\"]],\"expect\":[false]}",
    };

    for (unsigned i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        assert_false(ask("", bodies[i]));
        assert_non_null(strstr(client_take(&client), " 400 "));
    }
    assert_false(ask("If-Match: *\r\n", "{\"do\":[[\"GET\"]]}"));
}
