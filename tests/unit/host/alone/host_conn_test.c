/* host_conn_test.c: one client, from its first byte to its last. */
#include "host_client.h"

TEST_WITH(test_pipelined, world_open, world_close)
{
    int client = connect_http();

    world_node.answer = answer_at_once;
    for (int i = 0; i < 20; i++)
        say(client, request);
    hear(client, 20);
    assert_int_equal(world_count(EVENT_REQUEST), 20);
    assert_true(world.metrics.values[METRIC_SYSCALL_WRITE] < 20); /* answers leave together */
    close(client);
}

/* A client that goes away cancels; a reply that comes late finds nobody and harms nothing. */
TEST_WITH(test_cancel, world_open, world_close)
{
    int client = connect_http();
    struct linger now = {1, 0};
    struct result result = {.kind = OP_GET, .status = STATUS_MISSING};
    ticket first;

    say(client, request);
    world_turn_until(EVENT_REQUEST, 1);
    first = world_node.last[EVENT_REQUEST].request.ticket;
    setsockopt(client, SOL_SOCKET, SO_LINGER, &now, sizeof now);
    close(client); /* a reset */
    world_turn_until(EVENT_CANCEL, 1);
    assert_true(world_node.last[EVENT_CANCEL].cancel.ticket == first);
    host_http_reply(world.http, first, &result);
    host_http_reply(world.http, 0, &result);
    client = connect_http();
    say(client, request);
    world_turn_until(EVENT_REQUEST, 2);
    assert_true(world_node.last[EVENT_REQUEST].request.ticket != first);
    close(client);
}

/* Whoever answers with a stream hears when the client has taken what was said. */
TEST_WITH(test_taken, world_open, world_close)
{
    int client = connect_http();
    struct result result = {.kind = OP_WATCH, .is_more = true};
    ticket asked;

    say(client, "GET /v1/watch/app HTTP/1.1\r\nHost: localhost\r\n\r\n");
    world_turn_until(EVENT_REQUEST, 1);
    asked = world_node.last[EVENT_REQUEST].request.ticket;
    assert_int_equal(world_count(EVENT_TAKEN), 0);
    host_http_reply(world.http, asked, &result);
    world_turn_until(EVENT_TAKEN, 1);
    assert_true(world_node.last[EVENT_TAKEN].cancel.ticket == asked);
    close(client);
    world_turn_until(EVENT_CANCEL, 1);
}

/* What a client does not read must not fill the memory the kernel has for everybody. */
TEST_WITH(test_slow_reader_costs_little, world_open, world_close)
{
    enum { LARGE = 4 << 20 };
    static uint8_t body[LARGE];
    struct result_value value = {.size = LARGE, .body = {body, LARGE}};
    struct result result = {.kind = OP_GET, .value_count = 1, .values = &value};
    int client = connect_http();
    size_t taken = 0;
    ssize_t more;

    say(client, request);
    world_turn_until(EVENT_REQUEST, 1);
    host_http_reply(world.http, world_node.last[EVENT_REQUEST].request.ticket, &result);
    for (unsigned turn = 0; turn < 50; turn++)
        world_turn();
    while ((more = recv(client, body, sizeof body, MSG_DONTWAIT)) > 0)
        taken += (size_t)more;
    assert_in_range(taken, 1000, LARGE / 4);
    close(client);
}

TEST_WITH(test_refused_request_then_end, world_open, world_close)
{
    int client = connect_http();
    char room[16];

    say(client, "NONSENSE\r\n\r\n");
    assert_non_null(strstr(hear(client, 1), "HTTP/1.1 4"));
    world_turn();
    assert_int_equal(recv(client, room, sizeof room, 0), 0); /* our side is shut */
    say(client, "still talking");                            /* drained, not reset */
    world_turn();
    close(client);
    for (unsigned i = 0; i < TURNS_MAX && world.metrics.values[METRIC_HTTP_CONNECTIONS] != 0; i++) {
        world_node.deadline = host_clock_now() + INSTANT_MS(2);
        ev_run(world.loop, EVRUN_ONCE);
    }
    assert_true(world.metrics.values[METRIC_HTTP_CONNECTIONS] == 0);
}

/* A client that shuts its side after the request is still answered. */
TEST_WITH(test_half_closed, world_open, world_close)
{
    int client = connect_http();

    world_node.answer = answer_at_once;
    say(client, request);
    shutdown(client, SHUT_WR);
    hear(client, 1);
    close(client);
}
