/* resp_shared_test.c: scripts and cursors that move between two peers through RESP_NAMESPACE. */
#include "resp_owner.h"

#define SHA "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" /* of "return 1" */

/* Two peers, and the rows that they share. */
struct pair {
    struct client a, b;
    struct owner *interpreter;
    struct row {
        char key[SHARED_KEY_SIZE], value[64];
        size_t size;
    } rows[8];
    unsigned count, ops;
    enum status failure; /* of every op in RESP_NAMESPACE */
    instant now;
    uint64_t flushes; /* that have been announced */
    char after[16];   /* of the last listing */
};

static struct pair *pair_open(void)
{
    struct pair *pair = calloc(1, sizeof *pair);

    redis_open_strong(&pair->a);
    redis_open_strong(&pair->b);
    pair->interpreter = owner_open();
    return pair;
}

static void pair_close(struct pair *pair)
{
    client_close(&pair->a);
    client_close(&pair->b);
    owner_close(pair->interpreter);
    free(pair);
}

static enum status pair_store(struct pair *pair, const struct op *op, struct result_value *value)
{
    struct row *row = pair->rows;

    pair->ops++;
    assert_slice(op->ns, RESP_NAMESPACE);
    while (row < pair->rows + pair->count && !slice_equal(slice_text(row->key), op->key))
        row++;
    if (pair->failure == STATUS_OK && op->kind == OP_PUT) {
        assert_true(op->kv.ttl_ms > 0 && row < pair->rows + 8);
        pair->count += row == pair->rows + pair->count;
        memcpy(row->key, op->key.data, op->key.size);
        memcpy(row->value, op->kv.body.data, row->size = op->kv.body.size);
    }
    if (pair->failure != STATUS_OK || row == pair->rows + pair->count)
        return pair->failure != STATUS_OK ? pair->failure : STATUS_MISSING;
    *value =
        (struct result_value){.body = slice_of(row->value, row->size), .expires_ms = UINT64_MAX};
    return STATUS_OK;
}

/* Runs a command and returns its reply. Every listing has the key "k", and more after it. */
static const char *pair_ask(struct pair *pair, struct client *client, const char *words)
{
    struct result_item item = {.key = slice_text("k")};
    struct result_value value;
    char text[256];
    size_t size = redis_spell(text, sizeof text, words);

    assert_int_equal(edge_conn_receive(client->conn, pair->now, slice_of(text, size)), STATUS_OK);
    while (edge_conn_next(client->conn, &client->op, &client->slot)) {
        struct result result = {.kind = client->op.kind};

        if (result.kind == OP_LIST) {
            (void)snprintf(pair->after, sizeof pair->after, "%.*s", (int)client->op.list.after.size,
                           client->op.list.after.size ? (const char *)client->op.list.after.data
                                                      : "");
            result.list.items = &item;
            result.list.item_count = result.list.is_truncated = true;
        } else if (result.kind == OP_PROGRAM) {
            result.status =
                owner_program(pair->interpreter, client->op.program.text, true, &value.body);
            result.values = &value;
            result.value_count = 1;
        } else if (result.kind == OP_PUBLISH) {
            pair->flushes++;
        } else {
            result.status = pair_store(pair, &client->op, &value);
            result.values = &value;
            result.value_count = result.status == STATUS_OK;
        }
        edge_conn_reply(client->conn, client->slot, pair->now, &result);
    }
    return client_take(client);
}

TEST(test_a_script_runs_at_another_peer)
{
    static const char *const ways[] = {"SCRIPT LOAD return~1", "EVAL return~1 0"};

    for (unsigned i = 0; i < 2; i++) {
        struct pair *pair = pair_open();

        assert_has(pair_ask(pair, &pair->b, "EVALSHA " SHA " 0"), "-NOSCRIPT ");
        (void)pair_ask(pair, &pair->a, ways[i]);
        (void)pair_ask(pair, &pair->b, "MULTI");
        (void)pair_ask(pair, &pair->b, "EVALSHA " SHA " 0");
        assert_string_equal(pair_ask(pair, &pair->b, "EXEC"), "*1\r\n:1\r\n");
        pair->ops = 0;
        assert_string_equal(pair_ask(pair, &pair->b, "EVALSHA " SHA " 0"), ":1\r\n");
        assert_string_equal(pair_ask(pair, &pair->a, "EVAL return~1 0"), ":1\r\n");
        assert_int_equal(pair->ops, 0);
        pair_close(pair);
    }
}

TEST(test_the_op_of_a_client_stays_valid_while_another_client_builds_one)
{
    struct pair *pair = pair_open();
    struct client *a = &pair->a, other = *a;
    const char *const words[] = {"SCAN 1\r\n", "SCAN 2\r\n"};

    other.conn = edge_conn_new(a->conn->edge, LISTENER_RESP, true, 0);
    for (unsigned i = 0; i < 2; i++) {
        struct client *client = i == 0 ? a : &other;

        assert_int_equal(edge_conn_receive(client->conn, 0, slice_text(words[i])), STATUS_OK);
        assert_true(edge_conn_next(client->conn, &client->op, &client->slot));
    }
    assert_slice(a->op.key, "cursor/1");
    assert_slice(other.op.key, "cursor/2");
    edge_conn_delete(other.conn);
    pair_close(pair);
}

TEST(test_a_flush_reaches_the_other_peer)
{
    struct pair *pair = pair_open();

    (void)pair_ask(pair, &pair->a, "SCRIPT LOAD return~1");
    assert_string_equal(pair_ask(pair, &pair->b, "SCRIPT EXISTS x " SHA), "*2\r\n:0\r\n:1\r\n");
    assert_string_equal(pair_ask(pair, &pair->a, "SCRIPT FLUSH"), "+OK\r\n");
    assert_string_equal(pair_ask(pair, &pair->b, "SCRIPT EXISTS " SHA), "*1\r\n:0\r\n");
    (void)pair_ask(pair, &pair->b, "SCRIPT LOAD return~1");
    assert_string_equal(pair_ask(pair, &pair->a, "EVALSHA " SHA " 0"), ":1\r\n");
    assert_string_equal(pair_ask(pair, &pair->b, "SCRIPT FLUSH"), "+OK\r\n");
    pair->now += INSTANT_S(1);
    assert_has(pair_ask(pair, &pair->a, "EVALSHA " SHA " 0"), "-NOSCRIPT ");
    pair_close(pair);
}

TEST(test_a_flush_does_not_remove_a_script_that_is_sent_after_its_reply)
{
    struct pair *pair = pair_open();

    pair->a.conn->edge->config.flushes = &pair->flushes;
    (void)pair_ask(pair, &pair->a, "SCRIPT LOAD return~1");
    assert_string_equal(pair_ask(pair, &pair->b, "SCRIPT FLUSH"), "+OK\r\n");
    assert_string_equal(pair_ask(pair, &pair->a, "EVAL return~1 0"), ":1\r\n");
    assert_string_equal(pair_ask(pair, &pair->b, "EVALSHA " SHA " 0"), ":1\r\n");
    pair_close(pair);
}

static void pair_scan(struct pair *pair, char next[64])
{
    unsigned long long cursor;

    assert_int_equal(sscanf(pair_ask(pair, &pair->a, "SCAN 0"), "*2\r\n$%*u\r\n%llu", &cursor), 1);
    assert_in_range(cursor, 1, 99999999999999);
    (void)snprintf(next, 64, "SCAN %llu", cursor);
}

TEST(test_a_cursor_continues_at_another_peer)
{
    struct pair *pair = pair_open();
    char next[64];

    pair_scan(pair, next);
    pair_scan(pair, next);
    assert_int_equal(pair->ops, 1);
    assert_has(pair_ask(pair, &pair->b, next), "*2\r\n");
    assert_string_equal(pair->after, "k");
    assert_has(pair_ask(pair, &pair->b, "SCAN 12345"), "start again");
    assert_has(pair_ask(pair, &pair->b, "EVAL return~redis.call('scan',12345) 0"), "start again");
    pair_close(pair);
}

TEST(test_with_full_disks_scripts_and_cursors_work_at_their_own_peer)
{
    struct pair *pair = pair_open();
    char next[64];

    pair->failure = STATUS_NO_SPACE;
    assert_has(pair_ask(pair, &pair->a, "SCRIPT LOAD return~1"), SHA);
    assert_string_equal(pair_ask(pair, &pair->a, "EVALSHA " SHA " 0"), ":1\r\n");
    assert_has(pair_ask(pair, &pair->a, "SCRIPT FLUSH"), "could not be stored");
    pair_scan(pair, next);
    assert_has(pair_ask(pair, &pair->a, next), "*2\r\n");
    assert_has(pair_ask(pair, &pair->b, next), "could not be looked up");
    pair_close(pair);
}

TEST(test_generated_scripts_leave_space_for_loaded_ones)
{
    struct pair *pair = pair_open();
    struct resp_shared *shared = &resp_peer(pair->a.edge)->shared;

    shared->stored_bytes = 16u << 20;
    shared->reset_at = INSTANT_S(1);
    assert_string_equal(pair_ask(pair, &pair->a, "EVAL return~1 0"), ":1\r\n");
    assert_int_equal(pair->count, 0);
    (void)pair_ask(pair, &pair->a, "SCRIPT LOAD return~1");
    assert_int_equal(pair->count, 1);
    pair_close(pair);
}
