/* node_txn_coordinator_test.c: transactions are atomic, whichever peer crashes. */
#include "gc_net.h"
#include "paxos/script_net.h"
#include "txn.h"

static uint8_t room[4096];

static struct slice steps(uint8_t *into, const struct edit_step *step, unsigned count)
{
    struct writer out = writer_over(into, 256);

    for (unsigned i = 0; i < count; i++)
        edit_put(&out, &step[i]);
    return writer_done(&out);
}

/* Sets each key to a text if `test` is what the first one holds. */
static struct op all_of(const char *const *keys, unsigned count, const char *test, const char *text)
{
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_TXN,
                    .kv.is_multi_row = true,
                    .kv.returns_value = true,
                    .ns = slice_text(LOCKS)};
    struct edit_step step[2] = {{.kind = EDIT_IF_TEXT, .text = slice_text(test ? test : "")},
                                {.kind = EDIT_SET, .text = slice_text(text)}};
    struct writer out = writer_over(room, sizeof(room));
    uint8_t into[256];

    for (unsigned i = 0; i < count; i++) {
        bool is_tested = test && i == 0;
        struct txn_part part = {.ns = op.ns, .key = slice_text(keys[i]), .type = UPDATE_EDIT};

        part.then = steps(into, step + !is_tested, 1 + is_tested);
        txn_part_put(&out, &part);
    }
    op.kv.body = writer_done(&out);
    return op;
}

static const char *text_of(struct net *net, unsigned peer, const char *key)
{
    struct op op = net_op(OP_GET, key, NULL);

    op.ns = slice_text(LOCKS);
    return net_do(net, peer, &op)->status == STATUS_OK ? net->reply.bodies[0] : "";
}

static const char *const KEYS[] = {"b", "a", "c"};

TEST(test_all_keys_change_or_none)
{
    struct net *net = strong_net(5);
    struct op op = all_of(KEYS, 3, NULL, "one");

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        assert_string_equal(text_of(net, i + 1, KEYS[i]), "one");
    op = all_of(KEYS, 3, "two", "three");
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK); /* the other side: nothing */
    assert_string_equal(text_of(net, 0, "a"), "one");
    op = all_of(KEYS, 3, "one", "three");
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_string_equal(text_of(net, 0, "a"), "three");
    net_delete(net);
}

/* More keys than a transaction asks at once, as in a BLPOP with many keys. */
TEST(test_a_wait_that_has_ended_asks_no_more_keys)
{
    static uint8_t request[65536];
    struct net *net = strong_net(3);
    struct op op = all_of(KEYS, 1, NULL, "");
    struct writer out = writer_over(request, sizeof(request));
    uint8_t encoded[256];
    char key[8];

    for (unsigned i = 0; i < 600; i++) {
        snprintf(key, sizeof(key), "k%u", i);
        txn_part_put(&out,
                     &(struct txn_part){
                         .ns = op.ns,
                         .key = slice_text(key),
                         .type = UPDATE_EDIT,
                         .then = steps(encoded, &(struct edit_step){.kind = EDIT_IF_REVISION}, 1)});
    }
    op.kv.body = writer_done(&out);
    op.wait_ms = 200;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 1000);
    assert_int_equal(pool_used(&net->peers[0].node->tasks), 0);
    net_delete(net);
}

TEST(test_a_key_is_named_once_and_keys_have_an_order)
{
    static const char *const twice[] = {"a", "b", "a"};
    struct net *net = strong_net(3);
    struct op op = all_of(twice, 3, NULL, "x"), other = all_of(KEYS, 3, NULL, "x");
    struct txn_part part = {.ns = slice_text("plain"),
                            .key = slice_text("a"),
                            .type = UPDATE_EDIT,
                            .then = other.kv.body};
    struct edit_step get = {.kind = EDIT_GET};
    uint8_t into[256];
    struct writer out = writer_over(room, sizeof(room));

    op = all_of(twice, 3, NULL, "x");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_BAD);
    part.then = steps(into, &get, 1);
    txn_part_put(&out, &part);
    op.kv.body = writer_done(&out);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_NO_ORDER);
    net_delete(net);
}

/* Whoever needs a key that a dead peer has taken finds out what was decided. */
TEST(test_who_dies_leaves_all_keys_changed_or_none)
{
    struct net *net = strong_net(5);
    unsigned made = 0, given_up = 0;
    char text[8], before[32] = "";

    for (unsigned ms = 0; ms < 16; ms++) {
        struct op op;

        (void)snprintf(text, sizeof(text), "%u", ms);
        op = all_of(KEYS, 3, NULL, text);
        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net_kill(net, 0);
        for (unsigned i = 0; i < 3; i++) {
            const char *now = text_of(net, 1 + i, KEYS[i]);

            if (i == 0 && strcmp(now, text) == 0)
                (void)snprintf(before, sizeof(before), "%s", text);
            assert_string_equal(now, before);
        }
        made += strcmp(before, text) == 0;
        given_up += strcmp(before, text) != 0;
        net_boot(net, 0);
        net_run(net, 8000);
    }
    assert_true(made > 0 && given_up > 0);
    net_delete(net);
}

static uint64_t helped_by_others(struct net *net)
{
    uint64_t count = 0;

    for (unsigned i = 1; i < net->count; i++)
        count += net_metric(net, i, METRIC_TXNS_HELPED);
    return count;
}

/* Nobody needs the keys: the owners of the record see to it. */
TEST(test_a_record_that_is_left_is_ended)
{
    struct net *net = strong_net(5);
    uint64_t helped = 0;

    for (unsigned ms = 6; ms < 40 && helped == 0; ms++) {
        struct op op = all_of(KEYS, 3, NULL, "x"), other;
        uint64_t before = helped_by_others(net);

        (void)net_ask(net, 0, &op);
        other = all_of(KEYS, 3, "never", "y");
        net_run(net, ms);
        net_kill(net, 0);
        net_run(net, 12000);
        helped += helped_by_others(net) - before;
        (void)net_do(net, 1, &other); /* without a record keys stay taken until somebody comes */
        net_boot(net, 0);
        net_run(net, 5000);
    }
    assert_true(helped > 0);
    assert_string_equal(text_of(net, 1, "a"), "x");
    net_delete(net);
}

/* Many want the same keys, and each has his turn. */
TEST(test_many_at_once_wait_for_each_other)
{
    static const char *const other[] = {"c", "b", "d"};
    struct net *net = strong_net(5);
    ticket first = net->tickets + 1;

    for (unsigned i = 0; i < 40; i++) {
        struct op op = all_of(i % 2 ? KEYS : other, 3, NULL, "x");

        (void)net_ask(net, i % 5, &op);
    }
    net_run(net, 4000);
    for (ticket i = first; i < first + 40; i++)
        assert_true(net->answered[i % NET_ANSWERS] > 0);
    net_delete(net);
}

/* Those who want the same ten keys wait for one of them, not for each. */
TEST(test_who_wants_the_same_keys_waits_for_the_first)
{
    static const char *const ten[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"};
    struct net *net = strong_net(5);
    ticket first = net->tickets + 1;
    unsigned answered = 0, ms = 0;

    for (unsigned i = 0; i < 20; i++) {
        struct op op = all_of(ten, 10, NULL, "x");

        (void)net_ask(net, i % 5, &op);
    }
    for (; answered < 20 && ms < 5000; ms += 10) {
        net_run(net, 10);
        answered = 0;
        for (ticket i = first; i < first + 20; i++)
            answered += net->answered[i % NET_ANSWERS] > 0;
    }
    assert_int_equal(answered, 20);
    assert_in_range(ms, 1, 600); /* one key after the other: 1130 */
    net_delete(net);
}

/* Whoever repeats a request is told of the first try, also through another peer. */
TEST(test_a_request_with_a_name_is_made_once)
{
    struct net *net = strong_net(5);

    for (unsigned i = 0; i < 3; i++) {
        struct op op = all_of(KEYS, 3, NULL, "x");

        op.idempotency = slice_text("order-7");
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_int_equal((uint8_t)net->reply.bodies[0][0], i == 0 ? 1 : 1 | TXN_REPEATED);
        op = all_of(KEYS, 3, NULL, "y");
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_string_equal(text_of(net, i, "a"), "y");
        op.idempotency = slice_text("order-7");
        assert_int_equal(net_do(net, i, &op)->status, STATUS_MISMATCH);
    }
    net_delete(net);
}

/* The key that stands for an Idempotency-Key is let go like any other. */
TEST(test_what_a_dead_peer_began_can_be_repeated)
{
    struct net *net = strong_net(5);
    char text[8];

    for (unsigned ms = 0; ms < 16; ms += 2) {
        struct op op;
        unsigned tries = 0;

        (void)snprintf(text, sizeof(text), "%u", ms);
        op = all_of(KEYS, 3, NULL, text);
        op.idempotency = slice_text(text);
        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 8000);
        while (net_do(net, 1, &op)->status != STATUS_OK)
            assert_in_range(++tries, 1, 3);
        assert_string_equal(text_of(net, 2, "a"), text);
    }
    net_delete(net);
}

/* Reads so many keys, and sets the first of them if there is a text. */
static enum status read_many(struct net *net, unsigned count, const char *text)
{
    const struct edit_step step[2] = {{.kind = EDIT_GET},
                                      {.kind = EDIT_SET, .text = slice_text(text)}};
    struct op op = all_of(KEYS, 1, NULL, "");
    struct writer out = writer_over(room, sizeof(room));
    uint8_t bytes[256];

    for (unsigned i = 0; i < count; i++)
        txn_part_put(&out,
                     &(struct txn_part){.ns = op.ns,
                                        .key = slice_text(KEYS[i]),
                                        .type = UPDATE_EDIT,
                                        .then = steps(bytes, step, i == 0 && text[0] ? 2 : 1)});
    op.kv.body = writer_done(&out);
    return net_do(net, 0, &op)->status;
}

/* They ended the peer that was asked. */
TEST(test_answers_that_are_too_large_together_change_nothing)
{
    static uint8_t large[ANSWERS_SIZE_MAX / 3 + 1];
    struct net *net = strong_net(3);

    large[0] = 'L';
    for (unsigned i = 0; i < 3; i++) {
        struct op op = strong_op(OP_PUT, NULL);

        op.key = slice_text(KEYS[i]);
        op.kv.body = slice_of(large, sizeof(large));
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    }
    assert_int_equal(read_many(net, 3, ""), STATUS_TOO_LARGE);
    assert_int_equal(read_many(net, 3, "new"), STATUS_TOO_LARGE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    assert_string_equal(text_of(net, 1, KEYS[0]), "L");
    assert_int_equal(read_many(net, 2, ""), STATUS_OK);
    assert_int_equal(read_many(net, 2, "new"), STATUS_OK);
    assert_string_equal(text_of(net, 1, KEYS[0]), "new");
    net_delete(net);
}

/* Stamps run ahead of the clock after a start: they do not tell how long ago a key was taken. */
TEST(test_keys_of_a_dead_peer_are_waited_for_once)
{
    static const char *const ten[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"};
    struct net *net = strong_net(3);

    for (unsigned ms = 2; ms < 14; ms += 2) {
        struct op op = all_of(ten, 10, NULL, "x");
        instant killed;

        (void)node_order_next(net->peers[0].node,
                              crdt_stamp_of(net->peers[0].node->wall_ms + 5000));
        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net_kill(net, 0);
        killed = net->now;
        for (unsigned i = 0; i < 10; i++)
            (void)text_of(net, 1, ten[i]);
        assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
        assert_in_range(net->now - killed, 0, INSTANT_MS(1000));
        net_boot(net, 0);
        net_run(net, 8000);
    }
    net_delete(net);
}

TEST(test_the_most_keys_change_as_one)
{
    static uint8_t many[TXN_PARTS_MAX * 64];
    struct writer out = writer_over(many, sizeof(many));
    struct op op = all_of(KEYS, 1, NULL, "x");
    struct reader in = reader_over(op.kv.body);
    struct txn_part part;
    struct net *net;
    ticket asked;
    char key[16];

    net_operations_max = 512;
    net = strong_net(3);
    net_operations_max = 64;
    assert_true(txn_part_take(&in, &part));
    for (unsigned i = 0; i < TXN_PARTS_MAX; i++) {
        part.key = slice_of(key, (size_t)snprintf(key, sizeof(key), "k%u", i));
        txn_part_put(&out, &part);
    }
    op.kv.body = writer_done(&out);
    asked = net_ask(net, 0, &op);
    for (unsigned s = 0; s < 15 && net->reply.ticket != asked; s++)
        net_run(net, 1000);
    assert_int_not_equal(net->answered[asked % NET_ANSWERS], 0);
    assert_string_equal(text_of(net, 1, key), "x");
    net_delete(net);
}

TEST(test_concurrent_transactions_do_not_use_up_the_tasks)
{
    struct net *net = strong_net(1);
    char names[40][8];
    const char *keys[40];

    for (unsigned txn = 0; txn < 8; txn++) {
        struct op op;

        for (unsigned i = 0; i < 40; i++) {
            (void)snprintf(names[i], sizeof(names[i]), "%u.%u", txn, i);
            keys[i] = names[i];
        }
        op = all_of(keys, 40, NULL, "x");
        (void)net_ask(net, 0, &op);
    }
    net_run(net, 1000);
    assert_int_equal(net_metric(net, 0, METRIC_TXNS), 8);
    assert_string_equal(text_of(net, 0, "7.39"), "x");
    net_delete(net);
}
