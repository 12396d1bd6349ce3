/* edge_txn_keys_test.c: what a transaction over several keys may say, what owners are asked, and
 * what the client is told. */
#include "edge_client.h"
#include "edit.h"
#include "table.h"
#include "txn.h"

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

/* Sends a transaction; true: it became an op. */
static bool ask(const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    return client_ask(&client, "POST /v1/txn/shop", fields) || client_send(&client, body);
}

/* The steps of one side, as text: "kind/flags/number/text" each. */
static const char *steps(struct slice side)
{
    static char text[256];
    struct reader in = reader_over(side);
    size_t at = 0;

    text[0] = 0;
    while (reader_left(&in) > 0) {
        struct edit_step step = edit_take(&in);

        at += (size_t)snprintf(text + at, sizeof text - at, "%d/%u/%lld/%.*s ", (int)step.kind,
                               step.flags, (long long)step.number, (int)step.text.size,
                               (const char *)step.text.data);
    }
    return text;
}

TEST_ANEW(test_each_key_and_table_is_asked_once)
{
    struct reader in;
    struct txn_part part;

    assert_true(
        ask("{\"if\":[{\"name\":\"a\",\"data\":\"1\"},{\"name\":\"b\",\"exists\":false},"
            "{\"table\":\"t\",\"name\":\"x\",\"version\":0}],"
            "\"then\":[{\"put\":\"b\",\"data_b64\":\"eA==\",\"ttl\":\"2s\"},{\"get\":\"a\"},"
            "{\"table\":\"t\",\"put\":\"x\",\"data\":\"1\"}],"
            "\"else\":[{\"delete\":\"c\"}]}"));
    assert_int_equal(client.op.kv.update, UPDATE_TXN);
    assert_true(client.op.kv.is_multi_row);
    assert_int_equal(txn_count(client.op.kv.body), 4);
    in = reader_over(client.op.kv.body);
    assert_true(txn_part_take(&in, &part));
    assert_slice(part.key, "c");
    assert_string_equal(steps(part.then), "");
    assert_string_equal(steps(part.other), "3/0/0/ ");
    assert_true(txn_part_take(&in, &part));
    assert_slice(part.ns, "shop");
    assert_slice(part.key, "b");
    assert_string_equal(steps(part.then), "5/2/0/ 2/4/2000/x ");
    assert_true(txn_part_take(&in, &part));
    assert_slice(part.key, "a");
    assert_string_equal(steps(part.then), "4/0/0/1 1/0/0/ ");
    assert_true(txn_part_take(&in, &part));
    assert_int_equal(part.type, TYPE_TABLE);
    assert_slice(part.key, "t");
    assert_true(table_request_is_valid(part.then));
}

static void answer(bool is_then, const struct edit_answer *answers, unsigned count)
{
    uint8_t room[256], one[64];
    struct writer out = writer_over(room, sizeof room);
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {
        .kind = OP_UPDATE, .status = STATUS_OK, .value_count = 1, .values = &value};

    write_u8(&out, is_then);
    for (unsigned i = 0; i < count; i++) {
        struct writer key = writer_over(one, sizeof one);

        edit_put_answer(&key, &answers[i]);
        txn_answer_put(&out, writer_done(&key));
    }
    value.body = writer_done(&out);
    client_reply(&client, &result);
}

/* Results stand in the order of the acts, whatever the order of the keys is. */
TEST_ANEW(test_results_of_the_side_that_was_done)
{
    static const struct edit_answer told[] = {{.kind = ANSWER_NUMBER, .number = 1},
                                              {.kind = ANSWER_NOTHING}};

    assert_true(ask("{\"then\":[{\"get\":\"b\"}],\"else\":[{\"delete\":\"a\"},{\"get\":\"b\"}]}"));
    answer(false, told, 2);
    assert_has(client_take(&client),
               "{\"succeeded\":false,\"results\":[{\"did\":\"delete\",\"deleted\":1},"
               "{\"did\":\"get\",\"found\":false}]}");
    assert_true(ask("{\"then\":[{\"put\":\"a\",\"data\":\"1\"}]}"));
    client_reply(&client, &(struct result){.kind = OP_UPDATE, .status = STATUS_CONFLICT});
    assert_has(client_take(&client), "409");
}

TEST_ANEW(test_mistakes_are_named)
{
    static const char *const BAD[][2] = {
        {"[]", "object"},
        {"{}", "is empty"},
        {"{\"when\":[]}", "if then else"},
        {"{\"then\":[{\"put\":\"a\"}]}", "data"},
        {"{\"then\":[{\"put\":\"a\",\"data\":\"1\",\"ttl\":\"soon\"}]}", "ttl"},
        {"{\"then\":[{\"put\":\"a\",\"data\":\"1\",\"ttl\":\"500ms\"}]}", "at least 1s"},
        {"{\"then\":[{\"put\":\"a\\nb\",\"data\":\"1\"}]}", "control characters"},
        {"{\"then\":[{\"put\":\"\",\"data\":\"1\"}]}", "the key is empty"},
        {"{\"if\":[{\"table\":\"a\\tb\",\"name\":\"x\",\"exists\":true}]}", "control characters"},
        {"{\"then\":[{\"data\":\"1\"}]}", "must name a key"},
        {"{\"then\":[{\"get\":\"a\",\"prefix\":true}]}", "`put`, `get` or `delete`"},
        {"{\"if\":[{\"name\":\"a\"}]}", "exactly one field"},
        {"{\"if\":[{\"table\":\"t\",\"name\":\"a\",\"exists\":true,\"is\":\"!=\"}]}",
         "only be compared"},
        {"{\"if\":[{\"name\":\"a\",\"revision\":\"x\"}]}", "revision"},
        {"{\"if\":[{\"table\":\"t\",\"name\":\"a\"}]}", "exactly one field"},
        {"{\"then\":[{\"table\":7,\"put\":\"a\",\"data\":\"1\"}]}", "must name a key"},
    };

    for (unsigned i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        const char *reply;

        assert_false(ask(BAD[i][0]));
        reply = client_take(&client);
        assert_has(reply, "400");
        assert_has(reply, BAD[i][1]);
    }
}

/* Comparing revisions would fail while a tombstone is left, and hold again once it is collected. */
TEST_ANEW(test_revision_0_means_absent)
{
    struct reader in;
    struct txn_part part;

    assert_true(ask("{\"if\":[{\"name\":\"a\",\"revision\":0}],\"then\":[{\"get\":\"b\"}]}"));
    in = reader_over(client.op.kv.body);
    do
        assert_true(txn_part_take(&in, &part));
    while (!slice_equal(part.key, slice_text("a")));
    assert_string_equal(steps(part.then), "5/2/0/ ");
}
