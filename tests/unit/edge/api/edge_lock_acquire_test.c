/* edge_lock_acquire_test.c: POST /v1/locks, from the request to the response. */
#include "edge_lock_core.h"

static struct table_core core;
static struct client first, second, third;

static int setup(void **state)
{
    (void)state;
    memset(&core, 0, sizeof core);
    client_open(&first, NULL);
    client_open(&second, NULL);
    client_open(&third, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    client_close(&first);
    client_close(&second);
    client_close(&third);
    return 0;
}

/* The token is the revision of the only request there was. */
TEST_ANEW(test_a_free_lock_costs_one_change)
{
    const char *reply = core_ask(&core, &first, "POST /v1/locks/app/a?ttl=7s", "me");

    assert_has(reply, " 201 ");
    assert_has(reply, "Gossamer-Token: 1\r\n");
    assert_has(reply, "{\"token\":\"1\",\"ttl_ms\":7000,\"limit\":1}");
    assert_int_equal(core.changes, 1);
}

TEST_ANEW(test_who_does_not_wait_leaves_the_line)
{
    const char *reply;

    core_ask(&core, &first, "POST /v1/locks/app/a", "host-7");
    reply = core_ask(&core, &second, "POST /v1/locks/app/a", "me");
    assert_has(reply, " 423 ");
    assert_has(reply, "held by token 1, requested at 2026-11-21T10:40:00.000Z: host-7");
    assert_has(core_ask(&core, &third, "GET /v1/locks/app/a", ""), "\"queue\":[]");
}

TEST_ANEW(test_the_next_one_is_told_when_it_is_free)
{
    core_ask(&core, &first, "POST /v1/locks/app/a", "");
    assert_string_equal(core_ask(&core, &second, "POST /v1/locks/app/a?wait=9s&ttl=30s", ""), "");
    assert_int_equal(second.op.kind, OP_GET);
    assert_int_equal(second.op.wait_ms, 9000);
    assert_string_equal(core_ask(&core, &third, "POST /v1/locks/app/a?wait=9s&ttl=30s", ""), "");
    assert_has(core_ask(&core, &first, "DELETE /v1/locks/app/a?token=1", ""), " 204 ");
    assert_string_equal(core_run(&core, &third, INSTANT_S(1)), "");
    assert_has(core_run(&core, &second, INSTANT_S(1)), "Gossamer-Token: 2\r\n");
}

TEST_ANEW(test_all_say_the_same_limit)
{
    const char *reply;

    core_ask(&core, &first, "POST /v1/locks/app/a?limit=2", "");
    reply = core_ask(&core, &second, "POST /v1/locks/app/a?limit=3", "");
    assert_has(reply, " 409 ");
    assert_has(reply, "use limit=2, but this request uses 3");
    assert_has(core_ask(&core, &second, "POST /v1/locks/app/a?limit=2", ""), " 201 ");
}

/* The first answer was lost, and another peer is asked. */
TEST_ANEW(test_a_repeated_request_finds_its_place)
{
    static const char *const again = "Idempotency-Key: k1\r\n";

    assert_true(client_ask(&first, "POST /v1/locks/app/a", again));
    assert_has(core_run(&core, &first, 0), "Gossamer-Token: 1\r\n");
    assert_true(client_ask(&second, "POST /v1/locks/app/a", again));
    assert_has(core_run(&core, &second, 0), "Gossamer-Token: 1\r\n");
    assert_has(core_ask(&core, &third, "GET /v1/locks/app/a", ""), "\"queue\":[]");
    assert_true(client_ask(&third, "POST /v1/locks/app/a", "Idempotency-Key: k2\r\n"));
    assert_has(core_run(&core, &third, 0), " 423 ");
}

/* A client that waits in short requests, each at another peer. */
TEST_ANEW(test_a_place_is_kept_between_requests)
{
    static const char *const again = "Idempotency-Key: k1\r\n";
    unsigned changes;

    core_ask(&core, &first, "POST /v1/locks/app/a", "");
    assert_true(client_ask(&second, "POST /v1/locks/app/a?wait=2s&keep=true", again));
    assert_string_equal(core_run(&core, &second, 0), "");
    assert_has(core_run(&core, &second, INSTANT_S(2)), " 423 ");
    changes = core.changes;
    assert_true(client_ask(&third, "POST /v1/locks/app/a?wait=2s&keep=true", again));
    assert_string_equal(core_run(&core, &third, 0), "");
    assert_int_equal(core.changes, changes + 1); /* it was renewed, and is the same one */
    core_expire(&core, 1);
    assert_has(core_run(&core, &third, INSTANT_S(1)), "Gossamer-Token: 2\r\n");
    assert_false(client_ask(&third, "POST /v1/locks/app/a?keep=true", ""));
    assert_has(client_take(&third), " 400 ");
}

TEST_ANEW(test_who_hangs_up_is_not_kept_in_line)
{
    core_ask(&core, &first, "POST /v1/locks/app/a", "");
    core_ask(&core, &second, "POST /v1/locks/app/a?wait=60s", "");
    edge_conn_end(second.conn);
    assert_false(core_answer(&core, &second, INSTANT_S(5)));
}

TEST_ANEW(test_an_error_while_waiting_gives_the_place_back)
{
    const char *reply;

    core_ask(&core, &first, "POST /v1/locks/app/a", "");
    core_ask(&core, &second, "POST /v1/locks/app/a?wait=60s", "");
    client_reply(&second, &(struct result){.kind = OP_GET, .status = STATUS_OVERLOAD});
    assert_true(edge_conn_next(second.conn, &second.op, &second.slot));
    reply = core_run(&core, &second, 0);
    assert_has(reply, " 503 ");
    assert_has(core_ask(&core, &third, "GET /v1/locks/app/a", ""), "\"queue\":[]");
}

TEST_ANEW(test_words_and_numbers_are_checked)
{
    assert_has(core_ask(&core, &first, "POST /v1/locks/app/a", "a\nb"), " 400 ");
    assert_has(core_ask(&core, &first, "POST /v1/locks/app/a?ttl=1ms", ""), " 400 ");
    assert_has(core_ask(&core, &first, "POST /v1/locks/app/a?limit=0", ""), " 400 ");
}
