#include <poll.h>

#include "host_world.h"

/* Busy, not asleep: the process is what is stalled. */
static void stall(uint64_t us)
{
    instant until = host_clock_now() + us;

    while (host_clock_now() < until)
        continue;
}

/* A peer that was stalled reads the datagrams that wait before its timer judges anybody, although
 * the timer was due first. */
TEST_WITH(test_datagrams_before_the_timer, world_open, world_close)
{
    int client = world_connect(&world_at.mesh[0], SOCK_DGRAM);

    world_node.deadline = host_clock_now() + INSTANT_MS(10);
    world_turn(); /* the timer is set */
    assert_int_equal(world_node.count, 0);
    for (int i = 0; i < 3; i++)
        assert_int_equal(send(client, "x", 1, 0), 1);
    stall(INSTANT_MS(30));
    ev_run(world.loop, EVRUN_ONCE);
    assert_int_equal(world_node.count, 4);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(world_node.kinds[i], EVENT_DATAGRAM);
    assert_int_equal(world_node.kinds[3], EVENT_TIMER);
    close(client);
}

/* The same for bytes of a link, where the fallback ping is answered. */
TEST_WITH(test_links_before_the_timer, world_open, world_close)
{
    int client = world_connect(&world_at.mesh[0], SOCK_STREAM);

    world_turn_until(EVENT_LINK_UP, 1);
    world_node.deadline = host_clock_now() + INSTANT_MS(10);
    world_turn();
    assert_int_equal(send(client, "x", 1, 0), 1);
    stall(INSTANT_MS(30));
    world_node.count = 0;
    ev_run(world.loop, EVRUN_ONCE);
    assert_int_equal(world_node.count, 2);
    assert_int_equal(world_node.kinds[0], EVENT_STREAM);
    assert_int_equal(world_node.kinds[1], EVENT_TIMER);
    close(client);
}

TEST_WITH(test_timer_comes_when_due, world_open, world_close)
{
    instant due = host_clock_now() + INSTANT_MS(3);

    world_node.deadline = due;
    world_turn_until(EVENT_TIMER, 1);
    assert_true(world_node.last[EVENT_TIMER].now >= due);
    assert_int_equal(world_count(EVENT_TIMER), 1); /* never early for nothing */
}

static void push_write(struct effects *effects)
{
    struct effect *effect = effects_push(effects, EFFECT_WRITE);
    struct store_row *row = effects_alloc(effects, sizeof *row);

    row->family = STORE_SYS;
    row->key = effects_copy(effects, slice_text("k"));
    row->value = effects_copy(effects, slice_text("v"));
    effect->write.write = 77;
    effect->write.rows = row;
    effect->write.count = 1;
}

/* Writes of a turn complete in the memory store without the loop going to sleep. */
static void ask_to_write(struct node *node, const struct event *event, struct effects *effects)
{
    if (event->kind == EVENT_TIMER && node->size == 0) {
        push_write(effects);
        node->size = 1; /* once */
    }
}

TEST_WITH(test_store_completions, world_open, world_close)
{
    world_node.answer = ask_to_write;
    world_node.deadline = host_clock_now();
    world_turn_until(EVENT_STORED, 1);
    assert_true(world_node.last[EVENT_STORED].stored.write == 77);
    assert_int_equal(world_node.last[EVENT_STORED].stored.status, STATUS_OK);
    assert_int_equal(world.effects.count, 0); /* everything was performed and forgotten */
}

/* A request for the memory store is done when the next one begins, and nothing is left of it. */
static void write_for_client(struct node *node, const struct event *event, struct effects *effects)
{
    (void)node;
    if (event->kind == EVENT_REQUEST)
        push_write(effects);
}

TEST_WITH(test_ask_gets_to_the_end, world_open, world_close)
{
    struct event event = {.kind = EVENT_REQUEST};

    world_node.answer = write_for_client;
    for (unsigned i = 1; i <= 2; i++) {
        host_ask(&world, &event, 1);
        assert_int_equal(world_count(EVENT_STORED), i);
        assert_int_equal(world.effects.count, 0);
    }
}

static unsigned writes_left;

static void write_then_reply(struct node *node, const struct event *event, struct effects *effects)
{
    static const struct result result = {.kind = OP_GET, .status = STATUS_MISSING};
    struct effect *effect;

    if (event->kind != EVENT_REQUEST && event->kind != EVENT_STORED)
        return;
    if (writes_left-- > 0) {
        push_write(effects);
        return;
    }
    effect = effects_push(effects, EFFECT_REPLY);
    effect->reply.ticket = node->last[EVENT_REQUEST].request.ticket;
    effect->reply.result = &result;
}

TEST_WITH(test_a_request_with_many_writes_waits_for_no_timer, world_open, world_close)
{
    static const char get[] = "GET /v1/kv/app/key HTTP/1.1\r\nHost: localhost\r\n\r\n";
    int client = world_connect(&world_at.http_at[0].address, SOCK_STREAM);
    char reply[4096];

    world_node.answer = write_then_reply;
    for (unsigned writes = 1; writes <= 6; writes++) {
        writes_left = writes;
        assert_int_equal(send(client, get, strlen(get), 0), strlen(get));
        world_turn_until(EVENT_REQUEST, writes);
        assert_int_equal(poll(&(struct pollfd){.fd = client, .events = POLLIN}, 1, 5000), 1);
        assert_true(recv(client, reply, sizeof reply, 0) > 0);
    }
    close(client);
}

/* What peers are sent for one request survives the next: it leaves when the turn ends. */
static void tell_peer(struct node *node, const struct event *event, struct effects *effects)
{
    struct slice bytes = effects_copy(effects, slice_text(node->size == 0 ? "first" : "other"));
    struct effect *effect;

    if (event->kind != EVENT_REQUEST || node->size++ != 0)
        return;
    effect = effects_push(effects, EFFECT_DATAGRAM);
    effect->datagram.to = world_at.mesh[0]; /* ourselves */
    effect->datagram.bytes = bytes;
}

TEST_WITH(test_ask_keeps_what_is_sent, world_open, world_close)
{
    struct event event = {.kind = EVENT_REQUEST};

    world_node.answer = tell_peer;
    host_ask(&world, &event, 1);
    host_ask(&world, &event, 1);
    world_node.answer = NULL;
    world_turn_until(EVENT_DATAGRAM, 1);
    assert_memory_equal(world_node.bytes, "first", 5);
    assert_int_equal(world.effects.count, 0);
}

TEST_WITH(test_stop, world_open, world_close)
{
    host_stop(&world, 7);
    host_loop_run(&world); /* nobody is connected: it ends at once */
    assert_int_equal(world.exit, 7);
    ev_check_start(world.loop, &world.check);
    host_stop(&world, 8); /* the second time says: now */
    assert_int_equal(world.exit, 7);
    assert_true(world.stop_at <= host_clock_now());
}
