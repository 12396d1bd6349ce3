/* host_proxy_cache_test.c: clients who get what was kept, and who wait for it. */
#include "host_proxy_world.h"

#define KEPT "HTTP/1.1 200 OK\r\nCache-Control: max-age=60\r\nContent-Length: 2\r\n\r\nok"
#define BIG (1u << 20)

FIXTURE(cache_open)
{
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);

    assert_int_equal(proxy_open_world(state), 0);
    route_write(&(struct route){.service = slice_text("web"),
                                .path = slice_text("/"),
                                .policy = ROUTE_ROUND_ROBIN,
                                .cache = 8 * BIG},
                &out);
    proxy_tell(ROUTE_HOME, "all", &out, 0);
    return 0;
}

/* Turns the loop until so many clients wait for what another one asks for. */
static void wait_until(unsigned wanted)
{
    unsigned count = wanted + 1;

    for (unsigned i = 0; i < TURNS_MAX && count != wanted; i++) {
        proxy_turn();
        count = (unsigned)list_count(&world.proxy->waits[PROXY_WAIT_COPY]);
    }
    assert_int_equal(count, wanted);
}

TEST_WITH(test_one_asks_and_all_are_answered, cache_open, proxy_close_world)
{
    int clients[4], server;

    for (unsigned i = 0; i < 4; i++) {
        clients[i] = world_connect(&proxy_at, SOCK_STREAM);
        proxy_send(clients[i], GET);
        if (i == 0)
            server = proxy_accept(instances[0]);
    }
    (void)proxy_read(server, "\r\n\r\n");
    wait_until(3);
    close(clients[3]); /* it does not want to wait */
    wait_until(2);
    proxy_send(server, KEPT);
    assert_non_null(strstr(proxy_read(clients[0], "ok"), "; fwd=uri-miss; stored"));
    assert_non_null(strstr(proxy_read(clients[1], "ok"), "; collapsed"));
    assert_non_null(strstr(proxy_read(clients[2], "ok"), "; collapsed"));
    proxy_send(clients[1], GET GET);
    assert_non_null(strstr(proxy_read(clients[1], "ok"), "; hit"));
    assert_int_equal(world.metrics.values[METRIC_PROXY_ANSWERED], 1);
    for (unsigned i = 0; i < 3; i++)
        close(clients[i]);
    close(server);
}

TEST_WITH(test_who_asks_may_leave, cache_open, proxy_close_world)
{
    int first = world_connect(&proxy_at, SOCK_STREAM), second, server;

    proxy_send(first, GET);
    server = proxy_accept(instances[0]);
    second = world_connect(&proxy_at, SOCK_STREAM);
    proxy_send(second, GET);
    wait_until(1);
    close(first);
    close(server);
    server = proxy_accept(instances[1]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, KEPT);
    (void)proxy_read(second, "ok");
    close(second);
    close(server);
}

TEST_WITH(test_nobody_waits_for_long, cache_open, proxy_close_world)
{
    int first = world_connect(&proxy_at, SOCK_STREAM), second, server, other;

    proxy_send(first, GET);
    server = proxy_accept(instances[0]);
    second = world_connect(&proxy_at, SOCK_STREAM);
    proxy_send(second, GET);
    wait_until(1);
    world.now += INSTANT_S(6);
    ev_invoke(world.loop, &world.proxy->look, 0);
    other = proxy_accept(instances[1]);
    (void)proxy_read(other, "\r\n\r\n");
    proxy_send(other, KEPT);
    (void)proxy_read(second, "ok");
    close(first);
    close(second);
    close(server);
    close(other);
}

TEST_WITH(test_nobody_waits_for_a_slow_reader, cache_open, proxy_close_world)
{
    int first = world_connect(&proxy_at, SOCK_STREAM), second, server, other;

    proxy_send(first, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    second = world_connect(&proxy_at, SOCK_STREAM);
    proxy_send(second, GET);
    wait_until(1);
    proxy_send(server,
               "HTTP/1.1 200 OK\r\nCache-Control: max-age=60\r\nContent-Length: 9\r\n\r\nok");
    (void)proxy_read(first, "ok");
    world.now += INSTANT_S(2);
    ev_invoke(world.loop, &world.proxy->look, 0);
    other = proxy_accept(instances[1]);
    (void)proxy_read(other, "\r\n\r\n");
    proxy_send(other, KEPT);
    (void)proxy_read(second, "ok");
    close(first);
    close(second);
    close(server);
    close(other);
}

/* A body that is larger than all buffers, to a client who takes it later. */
TEST_WITH(test_a_large_copy_is_poured, cache_open, proxy_close_world)
{
    static char body[BIG];
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    memset(body, '~', sizeof body);
    for (unsigned round = 0; round < 2; round++) {
        size_t sent = 0, taken = 0;

        proxy_send(client, GET);
        if (round == 0) {
            server = proxy_accept(instances[0]);
            (void)proxy_read(server, "\r\n\r\n");
            proxy_send(server, "HTTP/1.1 200 OK\r\nCache-Control: max-age=60\r\n"
                               "Content-Length: 1048576\r\n\r\n");
        }
        for (unsigned i = 0; i < 50; i++)
            proxy_turn();
        for (unsigned i = 0; i < TURNS_MAX && taken < BIG; i++) {
            char piece[65536];
            ssize_t got = round == 0 && sent < BIG
                              ? send(server, body + sent, BIG - sent, MSG_DONTWAIT | MSG_NOSIGNAL)
                              : 0;

            sent += got > 0 ? (size_t)got : 0;
            got = recv(client, piece, sizeof piece, MSG_DONTWAIT);
            for (ssize_t k = 0; k < got; k++)
                taken += piece[k] == '~';
            proxy_turn();
        }
        assert_int_equal(taken, BIG);
    }
    assert_int_equal(world.metrics.values[METRIC_PROXY_CACHED], 1);
    close(client);
    close(server);
}

TEST_WITH(test_an_old_answer_when_nobody_is_there, cache_open, proxy_close_world)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(
        server,
        "HTTP/1.1 200 OK\r\nCache-Control: max-age=1\r\nAge: 3\r\nContent-Length: 2\r\n\r\nok");
    (void)proxy_read(client, "ok");
    close(server);
    proxy_register("one", &(struct address){.port = 1}, SERVICE_DRAINING);
    proxy_register("two", &(struct address){.port = 1}, SERVICE_DRAINING);
    proxy_send(client, GET);
    assert_non_null(strstr(proxy_read(client, "ok"), "; hit; ttl=-2\r\n"));
    close(client);
}

#define STALE                                                                                      \
    "HTTP/1.1 200 OK\r\nCache-Control: max-age=9, stale-while-revalidate=600\r\nAge: 9\r\n"        \
    "ETag: \"1\"\r\nConnection: close\r\nContent-Length: 3\r\n\r\nold"

/* Caches a stale response and requests it three times. Returns the background request's socket. */
static int start_revalidation(void)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, STALE);
    (void)proxy_read(client, "\r\n\r\nold");
    close(server);
    for (unsigned i = 0; i < 3; i++) {
        proxy_send(client, GET);
        assert_non_null(strstr(proxy_read(client, "\r\n\r\nold"), "; hit"));
    }
    close(client); /* the background request does not depend on it */
    server = proxy_accept(instances[1]);
    assert_non_null(strstr(proxy_read(server, "\r\n\r\n"), "If-None-Match: \"1\"\r\n"));
    assert_int_equal(world.proxy->revalidations, 1);
    return server;
}

static void await_revalidation(void)
{
    for (unsigned i = 0; i < TURNS_MAX && world.proxy->revalidations > 0; i++)
        proxy_turn();
    assert_int_equal(world.proxy->revalidations, 0);
}

TEST_WITH(test_a_stale_response_is_replaced_in_the_background, cache_open, proxy_close_world)
{
    int server = start_revalidation(), client;

    proxy_send(server, KEPT);
    await_revalidation();
    client = world_connect(&proxy_at, SOCK_STREAM);
    proxy_send(client, GET);
    assert_non_null(strstr(proxy_read(client, "\r\n\r\nok"), "; hit"));
    assert_int_equal(world.metrics.values[METRIC_PROXY_ANSWERED], 2);
    close(client);
    close(server);
}

TEST_WITH(test_an_endless_background_response_is_abandoned, cache_open, proxy_close_world)
{
    int server = start_revalidation();

    proxy_send(server, "HTTP/1.1 200 OK\r\n\r\nand so on");
    await_revalidation();
    assert_string_equal(proxy_read(server, "never"), "");
    close(server);
}

TEST_WITH(test_the_proxy_closes_during_a_background_request, cache_open, proxy_close_world)
{
    close(start_revalidation());
}
