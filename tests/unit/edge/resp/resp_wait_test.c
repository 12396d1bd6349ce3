/* resp_wait_test.c: who finds nothing waits, and takes what comes. */
#include "resp_owner.h"

TEST(test_what_is_there_is_taken_at_once)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "RPUSH b 1 2");
    owner_says(owner, "BLPOP a b 0", "*2\r\n$1\r\nb\r\n$1\r\n1\r\n");
    owner_says(owner, "BRPOPLPUSH b a 0", "$1\r\n2\r\n");
    owner_close(owner);
}

TEST(test_nothing_is_waited_for)
{
    static const char *const commands[] = {"BLPOP a b 0.5", "BLMOVE a b LEFT LEFT 0",
                                           "BLMPOP 0 2 a b LEFT"};
    static const char *const replies[] = {"*2\r\n$1\r\na\r\n$1\r\n7\r\n", "$1\r\n7\r\n",
                                          "*2\r\n$1\r\na\r\n*1\r\n$1\r\n7\r\n"};

    for (unsigned i = 0; i < 3; i++) {
        struct owner *owner = owner_open();
        bool is_open = redis_ask(&owner->client, commands[i]);
        const struct slice push[] = {slice_text("rpush"), slice_text("a"), slice_text("7")};
        struct buffer steps;

        while (is_open && !owner->client.op.wait_ms)
            is_open = owner_answer(owner);
        assert_true(is_open);
        buffer_init(&steps, 1000);
        assert_true(redis_step_put(&steps, EDIT_CALL, false, push, 3));
        (void)owner_edit(owner, owner_object(owner, slice_text("a")),
                         slice_of(steps.data, steps.size));
        buffer_close(&steps);
        while (is_open)
            is_open = owner_answer(owner);
        redis_hears(&owner->client, replies[i]);
        owner_close(owner);
    }
}

TEST(test_a_pipeline_of_a_closed_client_ends_at_a_blocking_pop)
{
    for (unsigned is_broken = 0; is_broken < 2; is_broken++) {
        struct owner *owner = owner_open();
        bool is_open =
            client_send(&owner->client, is_broken ? "RPUSH b 1\r\nBLPOP b 0\r\n"
                                                  : "RPUSH b 1\r\nBLPOP a 0\r\nBLPOP b 0\r\n");

        (is_broken ? edge_conn_break : edge_conn_end)(owner->client.conn);
        while (is_open)
            is_open = owner_answer(owner);
        redis_hears(&owner->client, is_broken ? ":1\r\n" : ":1\r\n*-1\r\n");
        assert_true(edge_conn_wants_close(owner->client.conn));
        owner_close(owner);
    }
}

/* He closes his connection while he waits: what comes then stays. */
TEST(test_nothing_is_taken_for_who_has_gone)
{
    static const char *const commands[] = {"BLPOP a b 0", "BLMOVE a b LEFT LEFT 0"};
    const struct slice push[] = {slice_text("rpush"), slice_text("a"), slice_text("7")};

    for (unsigned i = 0; i < 2; i++) {
        struct owner *owner = owner_open();
        struct crdt_object *list = owner_object(owner, slice_text("a"));
        bool is_open = redis_ask(&owner->client, commands[i]);
        struct buffer steps;

        while (is_open && !owner->client.op.wait_ms)
            is_open = owner_answer(owner);
        resp_of(owner->client.conn)->is_ended = true;
        buffer_init(&steps, 1000);
        assert_true(redis_step_put(&steps, EDIT_CALL, false, push, 3));
        (void)owner_edit(owner, list, slice_of(steps.data, steps.size));
        buffer_close(&steps);
        while (is_open)
            is_open = owner_answer(owner);
        assert_int_equal(list->values[0].kind, CRDT_REDIS);
        owner_close(owner);
    }
}

TEST(test_a_wait_ends_if_the_peer_does_not_know_the_time)
{
    const struct result refused = {
        .status = STATUS_UNREACHABLE, .outcome = OUTCOME_NOT_STORED, .lacks_time = true};
    struct owner *owner = owner_open();
    struct client *client = &owner->client;

    assert_true(redis_ask(client, "BLPOP a 0"));
    while (!client->op.wait_ms)
        assert_true(owner_answer(owner));
    assert_false(redis_reply(client, &refused));
    assert_has(client_take(client), "no majority confirms this peer's clock");
    owner_close(owner);
}

/* For example, the peer has stalled, or the namespace is moving. The keys are then read again. */
TEST(test_a_wait_that_nobody_answers_is_no_error)
{
    static const char *const commands[] = {"BLPOP a 0", "XREAD BLOCK 0 STREAMS a 0"};
    const struct result lost[] = {{.status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN},
                                  {.status = STATUS_NOT_READY, .outcome = OUTCOME_NOT_STORED}};

    for (unsigned i = 0; i < 2; i++) {
        struct owner *owner = owner_open();
        struct client *client = &owner->client;

        assert_true(redis_ask(client, commands[i]));
        for (unsigned turn = 0; turn < 5; turn++) {
            while (!client->op.wait_ms)
                assert_true(owner_answer(owner));
            edge_conn_reply(client->conn, client->slot, owner->now, &lost[turn % 2]);
            assert_true(edge_conn_next(client->conn, &client->op, &client->slot));
            assert_int_equal(client->op.wait_ms, 0);
        }
        assert_int_equal(edge_conn_output(client->conn).size, 0);
        owner_close(owner);
    }
}

TEST(test_times)
{
    struct owner *owner = owner_open();

    owner_says(owner, "BLPOP a 0x7FFFFFFFFFFFFF", "-ERR timeout is out of range\r\n");
    owner_says(owner, "BLPOP a x", "-ERR timeout is not a float or out of range\r\n");
    owner_says(owner, "BLPOP a -1", "-ERR timeout is negative\r\n");
    owner_close(owner);
}

TEST(test_who_has_waited_in_vain_gets_no_list)
{
    static const char *const commands[] = {"BLMOVE a b LEFT LEFT 1", "BLMPOP 1 2 a b LEFT",
                                           "XREAD BLOCK 1000 STREAMS a b 0 0"};

    for (unsigned i = 0; i < 3; i++) {
        struct owner *owner = owner_open();
        bool is_open = redis_ask(&owner->client, commands[i]);

        while (is_open && !owner->client.op.wait_ms)
            is_open = owner_answer(owner);
        assert_true(is_open);
        owner->now = INSTANT_S(2);
        while (is_open)
            is_open = owner_answer(owner);
        redis_hears(&owner->client, "*-1\r\n");
        owner_close(owner);
    }
}

/* The first list gets an element after it was found empty, and then the second one does. */
TEST(test_a_later_list_is_popped_only_while_the_earlier_ones_are_empty)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "BLPOP high low 0"));
    assert_true(owner_answer(owner));
    owner_other(owner, "RPUSH high urgent");
    owner_other(owner, "RPUSH low later");
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client, "*2\r\n$4\r\nhigh\r\n$6\r\nurgent\r\n");
    owner_says(owner, "BLPOP high high low 0", "*2\r\n$3\r\nlow\r\n$5\r\nlater\r\n");
    owner_other(owner, "ZADD z 1 m");
    owner_says(owner, "BZPOPMIN none z 0", "*3\r\n$1\r\nz\r\n$1\r\nm\r\n$1\r\n1\r\n");
    owner_close(owner);
}

TEST(test_a_blocked_client_ignores_a_source_of_another_type)
{
    static const char *const commands[] = {"BLPOP k 0", "BLMOVE k j LEFT LEFT 0",
                                           "BLMPOP 0 2 k j LEFT"};

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        struct owner *owner = owner_open();

        assert_true(redis_ask(&owner->client, commands[i]));
        for (unsigned waits = 0; waits < 4;) {
            if (owner->client.op.wait_ms > 0 && ++waits == 2)
                owner_other(owner, "set k text");
            assert_true(owner_answer(owner));
        }
        owner_other(owner, "del k");
        owner_other(owner, "rpush k element");
        while (owner_answer(owner)) {
        }
        assert_has(client_take(&owner->client), "element");
        owner_close(owner);
    }
}

TEST(test_XREAD_is_blocked_once_it_has_the_last_ids)
{
    static const char *const commands[] = {"XREAD BLOCK 0 STREAMS s $",
                                           "XREAD BLOCK 0 STREAMS s t $ $",
                                           "XREAD BLOCK 0 STREAMS t s $ 0"};

    for (unsigned i = 0; i < 3; i++) {
        struct owner *owner = owner_open();
        bool is_open;

        assert_true(redis_ask(&owner->client, commands[i]));
        assert_true(owner_answer(owner));
        owner_other(owner, "set s text");
        while ((is_open = owner_answer(owner)) && !owner->client.op.wait_ms)
            continue;
        owner_other(owner, "del s");
        owner_other(owner, "xadd s 1-1 field value");
        while (is_open)
            is_open = owner_answer(owner);
        assert_has(client_take(&owner->client), "field");
        owner_close(owner);
    }
}

/* Answers the ops of a command up to its next wait, and returns the ticket of that wait. */
static struct txn_ticket next_wait(struct owner *owner)
{
    struct txn_part part;
    struct reader in;

    while (!owner->client.op.wait_ms)
        assert_true(owner_answer(owner));
    in = reader_over(owner->client.op.kv.body);
    assert_true(txn_part_take(&in, &part));
    return txn_ticket_find(part.then);
}

/* Ends that wait as a proposer does, with the ticket 7. */
static void end_wait(struct owner *owner, enum txn_wait_outcome outcome)
{
    uint8_t bytes[1 + 8] = {(uint8_t)outcome};
    struct result_value value = {.type = TYPE_VALUE, .body = slice_of(bytes, sizeof bytes)};

    bytes_store_u64(bytes + 1, 7);
    assert_true(redis_reply(
        &owner->client, &(struct result){.kind = OP_UPDATE, .value_count = 1, .values = &value}));
}

TEST(test_a_failed_command_gives_up_its_reservation)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "BLMOVE k j LEFT LEFT 0"));
    (void)next_wait(owner);
    owner_other(owner, "rpush k x");
    owner_other(owner, "set j text");
    end_wait(owner, WAIT_QUEUED);
    assert_true(next_wait(owner).flags & TICKET_LEAVES);
    assert_false(owner_answer(owner));
    assert_has(client_take(&owner->client), "-WRONGTYPE");
    owner_close(owner);
}

TEST(test_an_element_is_delivered_even_if_the_claims_cannot_be_given_up)
{
    static const char *const commands[] = {"BLPOP a b c 0", "BLMPOP 0 3 a b c LEFT"};

    for (unsigned i = 0; i < 2; i++) {
        struct owner *owner = owner_open();
        struct txn_ticket own;

        assert_true(redis_ask(&owner->client, commands[i]));
        while (next_wait(owner).flags & TICKET_DEFERS)
            end_wait(owner, WAIT_NOT_NEEDED);
        owner_other(owner, "rpush a element");
        end_wait(owner, WAIT_WOKEN);
        own = next_wait(owner);
        assert_true(own.number == 7 && own.flags & TICKET_LEAVES);
        assert_int_equal(txn_count(owner->client.op.kv.body), 3);
        assert_false(redis_reply(&owner->client, &(struct result){.status = STATUS_OVERLOAD}));
        assert_has(client_take(&owner->client), "element");
        owner_close(owner);
    }
}

TEST(test_a_read_after_a_push_waits_for_a_woken_move)
{
    struct owner *owner = owner_open();
    struct client mover, pusher = owner->client;
    bool is_open;

    pusher.conn = edge_conn_new(owner->client.conn->edge, LISTENER_RESP, true, 0);
    is_open = redis_ask(&owner->client, "BRPOPLPUSH a b 0");
    while (next_wait(owner).flags & TICKET_DEFERS)
        end_wait(owner, WAIT_NOT_NEEDED);
    mover = owner->client;
    owner->client = pusher;
    (void)owner_ask_all(owner, "SELECT strong;RPUSH a 1");
    owner->client = mover;
    assert_true(owner_answer(owner));
    assert_false(redis_ask(&pusher, "LLEN b"));
    assert_true(edge_conn_deadline(pusher.conn) <= INSTANT_MS(1));
    while (is_open)
        is_open = owner_answer(owner);
    assert_true(redis_next(&pusher));
    edge_conn_delete(pusher.conn);
    owner_close(owner);
}
