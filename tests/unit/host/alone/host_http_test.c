/* host_http_test.c: clients come, are told when it ends, and are let go. */
#include <sys/resource.h>

#include "host_client.h"
#include "net/host_conn.h"

TEST_WITH(test_request_and_reply, world_open, world_close)
{
    int client = connect_http();

    world_node.answer = answer_at_once;
    say(client, request);
    assert_non_null(strstr(hear(client, 1), "HTTP/1.1 404 "));
    assert_int_equal(world_node.last[EVENT_REQUEST].request.op.kind, OP_GET);
    say(client, request); /* the connection stays */
    hear(client, 1);
    close(client);
}

TEST_WITH(test_drain, world_open, world_close)
{
    int idle = connect_http(), busy = connect_http();
    struct result result = {.kind = OP_GET, .status = STATUS_MISSING};

    say(busy, request);
    world_turn_until(EVENT_REQUEST, 1);
    assert_false(host_http_drain(world.http)); /* one request is in work */
    host_http_reply(world.http, world_node.last[EVENT_REQUEST].request.ticket, &result);
    hear(busy, 1);
    world.now += INSTANT_S(1); /* who came just now may be about to ask */
    assert_true(host_http_drain(world.http));
    close(idle);
    close(busy);
}

/* Who was connected by the kernel when the peer stops is answered, whether it has asked or will. */
TEST_WITH(test_a_stop_answers_who_waits, world_open, world_close)
{
    int clients[100];

    world_node.answer = answer_at_once;
    for (unsigned i = 0; i < 100; i++) {
        clients[i] = connect_http();
        if (i % 2 == 0)
            say(clients[i], request);
    }
    assert_false(host_http_drain(world.http)); /* not one of them was accepted before */
    for (unsigned i = 0; i < 100; i++) {
        if (i % 2 != 0)
            say(clients[i], request);
        assert_non_null(strstr(hear(clients[i], 1), "HTTP/1.1 404 "));
        close(clients[i]);
    }
    for (unsigned i = 0; i < TURNS_MAX && !host_http_drain(world.http); i++)
        world_turn();
    assert_true(host_http_drain(world.http));
}

/* Whoever keeps a connection is told to come no more. One who does not listen ends nothing but
 * its own patience. */
TEST_WITH(test_a_stop_ends_kept_connections, world_open, world_close)
{
    int polite = connect_http(), deaf = connect_http();
    char last;

    world_node.answer = answer_at_once;
    say(polite, request);
    assert_null(strstr(hear(polite, 1), "Connection: close"));
    say(deaf, request);
    hear(deaf, 1);
    say(polite, request); /* on its way when the stop begins */
    assert_false(host_http_drain(world.http));
    assert_non_null(strstr(hear(polite, 1), "Connection: close"));
    say(deaf, request);
    world.now += INSTANT_S(1);
    host_http_drain(world.http);
    assert_true(host_http_drain(world.http));
    assert_int_equal(recv(polite, &last, 1, 0), 0); /* an end, no reset */
    close(polite);
    close(deaf);
}

TEST_WITH(test_deadline, world_open, world_close)
{
    int client = connect_http();

    world_turn();
    world_turn();
    assert_true(host_http_deadline(world.http) > world.now);
    assert_true(host_http_deadline(world.http) != INSTANT_NEVER);
    world.now += INSTANT_S(3600);
    host_http_expire(world.http);
    host_http_flush(world.http);
    world.now += INSTANT_S(3600);
    host_http_expire(world.http);
    assert_true(host_http_drain(world.http));
    close(client);
}

static void note(void *visitor, const struct edge_client *client)
{
    struct edge_client *seen = visitor;

    seen[seen[0].from.family != 0] = *client;
}

/* Everybody who is connected is shown, the oldest first. */
TEST_WITH(test_clients_are_shown, world_open, world_close)
{
    struct edge_client seen[2] = {{.age_ms = 0}};
    int first = connect_http(), second;

    world_node.answer = answer_at_once;
    say(first, request);
    hear(first, 1);
    second = world_connect(&world_at.http_at[1].address, SOCK_STREAM);
    for (unsigned turn = 0;
         turn < TURNS_MAX && world.edge_metrics.values[METRIC_HTTP_CONNECTIONS] < 2; turn++)
        world_turn();
    world.now += INSTANT_S(3);
    host_http_clients(&world, note, seen);
    assert_int_equal(seen[0].from.family, 4);
    assert_int_equal(seen[0].requests, 1);
    assert_in_range(seen[0].age_ms, 3000, 60000);
    assert_ptr_equal(seen[0].listener, edge_listener(LISTENER_HTTP));
    assert_ptr_equal(seen[1].listener, edge_listener(LISTENER_RESP));
    assert_int_equal(seen[1].requests, 0);
    close(first);
    close(second);
}

/* Another protocol behind another socket; what becomes of its requests is the same. */
TEST_WITH(test_redis_client, world_open, world_close)
{
    int client = world_connect(&world_at.http_at[1].address, SOCK_STREAM);
    char text[64] = "";

    world_node.answer = answer_at_once;
    say(client, "*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n");
    for (unsigned turn = 0; turn < TURNS_MAX && text[0] == 0; turn++) {
        world_node.deadline = host_clock_now() + INSTANT_MS(2);
        ev_run(world.loop, EVRUN_ONCE);
        (void)!recv(client, text, sizeof text - 1, MSG_DONTWAIT);
    }
    assert_string_equal(text, "$-1\r\n");
    close(client);
}

enum { CROWD = 40, EACH = 3 };

static unsigned crowd_next[CROWD];

/* The body says what the path does, and each client's requests come in its order. */
static void check_turns(struct node *node, const struct event *event, struct effects *effects)
{
    const struct op *op = &event->request.op;
    unsigned client, number;
    char key[32] = "";

    if (event->kind != EVENT_REQUEST)
        return;
    memcpy(key, op->key.data, op->key.size);
    assert_true(slice_equal(op->key, op->kv.body));
    assert_int_equal(sscanf(key, "%u-%u", &client, &number), 2);
    assert_int_equal(number, crowd_next[client]++);
    answer_at_once(node, event, effects);
}

/* More clients than are served together send several requests each before they listen. */
TEST_WITH(test_a_crowd_is_served_in_order, world_open, world_close)
{
    int clients[CROWD];

    memset(crowd_next, 0, sizeof crowd_next);
    world_node.answer = check_turns;
    for (unsigned i = 0; i < CROWD; i++) {
        char text[512] = "", key[16];

        clients[i] = connect_http();
        for (unsigned n = 0; n < EACH; n++) {
            int size = snprintf(key, sizeof key, "%02u-%u", i, n);

            snprintf(text + strlen(text), sizeof text - strlen(text),
                     "PUT /v1/kv/default/%s HTTP/1.1\r\nHost: localhost\r\n"
                     "Content-Length: %d\r\n\r\n%s",
                     key, size, key);
        }
        say(clients[i], text);
    }
    world_turn_until(EVENT_REQUEST, CROWD * EACH);
    for (unsigned i = 0; i < CROWD; i++) {
        assert_int_equal(crowd_next[i], EACH);
        hear(clients[i], EACH);
        close(clients[i]);
    }
}

/* With places for two clients, the one that nobody uses gives way to a third. */
TEST_WITH(test_idle_clients_give_way, world_open, world_close)
{
    int first = connect_http(), second = connect_http(), third;
    char byte;

    world.http->count_max = 2;
    world_node.answer = answer_at_once;
    say(first, request);
    hear(first, 1);
    say(second, request);
    hear(second, 1);
    third = connect_http();
    say(third, request);
    hear(third, 1);
    say(second, request);
    hear(second, 1);
    assert_int_equal(recv(first, &byte, 1, MSG_DONTWAIT), 0);
    close(first);
    close(second);
    close(third);
}

/* Nobody is idle: whoever asks for the health of the peer is heard, others are told why there is no
 * place, however many come. */
TEST_WITH(test_no_place, world_open, world_close)
{
    int busy = connect_http(), other;

    say(busy, request);
    world_turn_until(EVENT_REQUEST, 1);
    world.http->count_max = 1;
    other = connect_http();
    say(other, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_non_null(strstr(hear(other, 1), "HTTP/1.1 200 "));
    close(other);
    for (unsigned i = 0; i < 200; i++) {
        const char *text;

        other = connect_http();
        say(other, request);
        text = hear(other, 1);
        assert_non_null(strstr(text, "HTTP/1.1 503 "));
        assert_non_null(strstr(text, "http.max_connections"));
        close(other);
    }
    assert_true(world.edge_metrics.values[METRIC_REJECTED] == 200);
    assert_int_equal(world.http->count, 1);
    assert_in_range(world.http->guest_count, 0, 64);
    close(busy);
}

/* Without memory one large request is read. The next waits unread until that one is gone. */
TEST_WITH(test_large_requests_wait_for_room, world_open, world_close)
{
    enum { SIZE = 500000 };
    static char body[SIZE];
    int first = connect_http(), client = connect_http();
    char head[200];
    size_t sent = 0;

    world_node.answer = answer_at_once;
    edge_hold(world.http->host->edge, 0, EDGE_BUDGET);
    snprintf(head, sizeof head,
             "PUT /v1/kv/app/key HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", SIZE);
    say(first, head);
    assert_int_equal(send(first, body, 30000, 0), 30000);
    for (unsigned i = 0; i < TURNS_MAX && !world.http->overdrawn; i++)
        world_turn();
    say(client, head);
    for (unsigned i = 0; i < 300; i++) {
        ssize_t size = send(client, body + sent, SIZE - sent, MSG_DONTWAIT);

        sent += size > 0 ? (size_t)size : 0;
        world_turn();
    }
    assert_int_equal(world_count(EVENT_REQUEST), 0);
    assert_false(list_is_empty(&world.http->unread));
    close(first);
    for (unsigned i = 0; i < TURNS_MAX && world_count(EVENT_REQUEST) == 0; i++) {
        ssize_t size = send(client, body + sent, SIZE - sent, MSG_DONTWAIT);

        sent += size > 0 ? (size_t)size : 0;
        world_node.deadline = host_clock_now() + INSTANT_MS(2);
        ev_run(world.loop, EVRUN_ONCE);
    }
    assert_int_equal(world_count(EVENT_REQUEST), 1);
    edge_hold(world.http->host->edge, EDGE_BUDGET, 0);
    close(client);
}

TEST_WITH(test_an_upload_that_has_begun_is_not_shed, world_open, world_close)
{
    struct host_admit *admit = &world.http->admit;
    int client = connect_http();
    struct host_waiter *waiter;

    world_is_ordered = true;
    say(client, "PUT /v1/files/app/f HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\na");
    for (unsigned i = 0; i < 20; i++)
        world_turn();
    admit->working = UINT32_MAX / 2;
    say(client, "b");
    for (unsigned i = 0; i < TURNS_MAX && list_is_empty(&admit->waiting); i++)
        world_turn();
    waiter = list_entry(admit->waiting.next, struct host_waiter, in_waiting);
    waiter->since = 0;
    admit->is_busy = true;
    admit->credit = 100;
    host_http_pump(world.http);
    assert_true(waiter->since > 0);
    assert_int_equal(world.metrics.values[METRIC_REJECTED], 0);
    admit->working = 0;
    for (unsigned i = 0; i < TURNS_MAX && world_count(EVENT_REQUEST) == 0; i++)
        world_turn();
    assert_int_equal(world_count(EVENT_REQUEST), 1);
    world_is_ordered = false;
    close(client);
}

/* A listener with somebody waiting is always ready: without descriptors it must rest. */
TEST_WITH(test_no_descriptor_left, world_open, world_close)
{
    int client = connect_http(), next = dup(client);
    struct rlimit before, tight;
    uint64_t calls = world.metrics.values[METRIC_SYSCALL_ACCEPT];

    close(next);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    tight = before;
    tight.rlim_cur = (rlim_t)next;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &tight), 0);
    for (unsigned i = 0; i < 200; i++)
        world_turn();
    assert_true(world.metrics.values[METRIC_SYSCALL_ACCEPT] - calls < 20);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    world_node.answer = answer_at_once;
    say(client, request);
    hear(client, 1);
    close(client);
}

TEST_WITH(test_an_address_has_a_limit_of_connections, world_open, world_close)
{
    int first = connect_http(), second, third;

    host_config_set(world.config, SETTING_HTTP_MAX_PER_IP, "1", "test");
    world_node.answer = answer_at_once;
    second = connect_http();
    say(second, request);
    assert_non_null(strstr(hear(second, 1), "http.max_per_ip"));
    say(first, request);
    assert_non_null(strstr(hear(first, 1), "HTTP/1.1 404 "));
    close(first);
    for (unsigned i = 0; i < TURNS_MAX && world.http->count > 0; i++)
        world_turn();
    third = connect_http();
    say(third, request);
    assert_non_null(strstr(hear(third, 1), "HTTP/1.1 404 "));
    close(second);
    close(third);
}
