/* resp_args_test.c: arguments of a command that asks for more, while further input comes. */
#include "resp_client.h"
#include "resp/resp.h"
#include "bounds.h"

/* The input it came in has gone by the time of its second step. */
TEST(test_a_command_keeps_its_arguments)
{
    struct result_value value = {.type = TYPE_VALUE, .body = slice_text("v")};
    const struct result found = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};
    static char word[1000], set[1100];
    struct client client;
    struct op other;
    uint32_t slot;

    memset(word, 'x', sizeof word - 1);
    snprintf(set, sizeof set, "SET b %s", word);
    redis_open(&client);
    assert_true(redis_ask(&client, set));
    for (unsigned i = 0; i < 2 * EDGE_KEEP_MAX / sizeof word; i++)
        assert_false(redis_ask(&client, set));
    assert_false(redis_ask(&client, "GETDEL first"));
    while (client.op.kind == OP_PUT)
        assert_true(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    slot = client.slot;
    assert_false(redis_ask(&client, set));
    assert_true(resp_slot_at(&client.conn->ring, slot)->resp.count > 0); /* copied */
    edge_conn_reply(client.conn, slot, 0, &found);
    assert_true(edge_conn_next(client.conn, &other, &slot));
    assert_int_equal(other.kind, OP_DELETE);
    assert_slice(other.key, "first");
    client_close(&client);
}
