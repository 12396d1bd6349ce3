/* host_proxy_test.c: who waits for too long, and the end. */
#include "host_proxy_world.h"

static void look_after(instant us)
{
    world.now += us;
    ev_invoke(world.loop, &world.proxy->look, 0);
}

TEST(test_connections_grow_old)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, OK);
    (void)proxy_read(client, "ok");
    assert_int_equal(world.metrics.values[METRIC_PROXY_INSTANCES], 1);
    look_after(INSTANT_S(5)); /* the instance would close it soon */
    assert_int_equal(world.metrics.values[METRIC_PROXY_INSTANCES], 0);
    assert_int_equal(world.metrics.values[METRIC_PROXY_CLIENTS], 1);
    look_after(INSTANT_S(60));
    assert_int_equal(world.metrics.values[METRIC_PROXY_CLIENTS], 0);
    close(client);
    close(server);
}

TEST(test_an_instance_that_is_silent)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    look_after(INSTANT_S(61));
    assert_non_null(strstr(proxy_read(client, "in time"), "HTTP/1.1 504 "));
    close(client);
    close(server);
}

static unsigned fails(const char *id)
{
    return proxy_target_at(world.proxy->table, catalog_name(1, slice_text(id)))->fails;
}

/* An instance that is stopped or hangs takes connections and says nothing. */
TEST(test_a_read_leaves_who_answers_nobody)
{
    int clients[3], servers[3], other;

    proxy_route_all((struct route){.is_hedged = true});
    for (unsigned i = 0; i < 3; i++) {
        clients[i] = world_connect(&proxy_at, SOCK_STREAM);
        proxy_send(clients[i], i == 2 ? POST : GET);
        servers[i] = proxy_accept(instances[i % 2]);
        (void)proxy_read(servers[i], "\r\n\r\n");
    }
    proxy_send(servers[1], OK); /* this one only takes its time */
    (void)proxy_read(clients[1], "ok");
    proxy_send(clients[1], GET);
    look_after(INSTANT_S(4));
    other = proxy_accept(instances[1]);
    assert_non_null(strstr(proxy_read(other, "\r\n\r\n"), "GET /a"));
    proxy_send(other, OK);
    assert_non_null(strstr(proxy_read(clients[0], "ok"), "X-Served-By: two"));
    assert_int_equal(fails("one"), 1);
    assert_int_equal(world.metrics.values[METRIC_PROXY_RETRIES], 1);
    proxy_send(servers[2], OK); /* a POST is never sent twice */
    assert_non_null(strstr(proxy_read(clients[2], "ok"), "X-Served-By: one"));
    for (unsigned i = 0; i < 3; i++) {
        close(clients[i]);
        close(servers[i]);
    }
    close(other);
}

TEST(test_a_request_is_moved_once)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), servers[2];

    proxy_route_all((struct route){.is_hedged = true});
    proxy_send(client, GET);
    for (unsigned i = 0; i < 2; i++) {
        servers[i] = proxy_accept(instances[i]);
        (void)proxy_read(servers[i], "\r\n\r\n");
        look_after(INSTANT_S(4));
    }
    look_after(INSTANT_S(4));
    assert_int_equal(accept4(instances[0], NULL, NULL, SOCK_CLOEXEC), -1);
    list_entry(world.proxy->waits[PROXY_WAIT_MOVE].next, struct host_proxy_client, timed.in_waits)
        ->server->asked = host_clock_now() - INSTANT_S(4);
    proxy_send(servers[1], OK);
    assert_non_null(strstr(proxy_read(client, "ok"), "X-Served-By: two"));
    assert_int_equal(fails("one"), 0); /* that request takes long everywhere */
    close(servers[0]);
    close(servers[1]);
    close(client);
}

TEST(test_a_head_that_does_not_end)
{
    int client = world_connect(&proxy_at, SOCK_STREAM);

    proxy_send(client, "GET / HTTP/1.1\r\n");
    proxy_turn();
    proxy_turn();
    look_after(INSTANT_S(11));
    assert_non_null(strstr(proxy_read(client, "header_timeout"), "HTTP/1.1 408 "));
    close(client);
}

/* Turns the loop until so many requests wait for an instance. */
static void queue_until(unsigned wanted)
{
    unsigned count = wanted + 1;

    for (unsigned i = 0; i < TURNS_MAX && count != wanted; i++) {
        proxy_turn();
        count = (unsigned)list_count(&world.proxy->waits[PROXY_WAIT_TURN]);
    }
    assert_int_equal(count, wanted);
}

TEST(test_requests_wait_for_an_instance_that_has_enough)
{
    int clients[4], servers[2];
    struct edge_tally tally;

    proxy_lead(1);
    for (unsigned i = 0; i < 4; i++) {
        clients[i] = world_connect(&proxy_at, SOCK_STREAM);
        proxy_send(clients[i], i == 2 ? POST : GET);
        if (i < 2) {
            servers[i] = proxy_accept(instances[i]);
            (void)proxy_read(servers[i], "\r\n\r\n");
        } else {
            queue_until(i - 1);
        }
    }
    assert_int_equal(world.metrics.values[METRIC_PROXY_INSTANCES], 2);
    assert_true(host_proxy_tally(&world, 0, &tally));
    assert_int_equal(tally.waiting, 2);
    proxy_send(servers[0], OK);
    assert_non_null(strstr(proxy_read(servers[0], "abc"), "POST /a")); /* the third has its turn */
    (void)proxy_read(clients[0], "ok");
    proxy_send(servers[0], OK);
    (void)proxy_read(clients[2], "ok");
    assert_non_null(strstr(proxy_read(servers[0], "\r\n\r\n"), "GET /a"));
    proxy_send(servers[0], OK);
    (void)proxy_read(clients[3], "ok");
    proxy_send(clients[3], GET);
    (void)proxy_read(servers[0], "\r\n\r\n");
    proxy_send(clients[0], GET);
    queue_until(1);
    look_after(INSTANT_S(11));
    assert_non_null(
        strstr(proxy_read(clients[0], "limit of concurrent requests"), "HTTP/1.1 503 "));
    assert_true(host_proxy_tally(&world, 0, &tally));
    assert_int_equal(tally.waiting, 0);
    for (unsigned i = 0; i < 4; i++)
        close(clients[i]);
    close(servers[0]);
    close(servers[1]);
}

TEST(test_who_is_served_is_served_to_the_end)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    assert_false(host_proxy_leave(world.proxy));
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, OK);
    (void)proxy_read(client, "ok");
    look_after(INSTANT_S(1));
    assert_true(host_proxy_leave(world.proxy));
    close(client);
    close(server);
}

TEST(test_the_peer_itself_is_no_instance)
{
    const struct address other = {.family = 4, .ip = {127, 0, 0, 1}, .port = 1};

    assert_true(host_proxy_is_self(world.proxy, &proxy_at));
    assert_false(host_proxy_is_self(world.proxy, &other));
}

TEST(test_a_slow_request_is_sent_once_by_default)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    look_after(INSTANT_S(30));
    assert_int_equal(world.metrics.values[METRIC_PROXY_RETRIES], 0);
    proxy_send(server, OK);
    assert_non_null(strstr(proxy_read(client, "ok"), "X-Served-By: one"));
    close(server);
    close(client);
}

TEST(test_an_address_has_a_limit_of_connections)
{
    int first = world_connect(&proxy_at, SOCK_STREAM), second, third;

    host_config_set(world.config, SETTING_HTTP_MAX_PER_IP, "1", "test");
    proxy_send(first, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"); /* it still counts after the handover */
    for (unsigned i = 0; i < TURNS_MAX && recv(first, (char[1]){0}, 1, MSG_DONTWAIT) < 0; i++)
        proxy_turn();
    second = world_connect(&proxy_at, SOCK_STREAM);
    assert_string_equal(proxy_read(second, "HTTP"), "");
    host_config_set(world.config, SETTING_PROXY_TRUSTED, "127.0.0.0/8", "test");
    third = world_connect(&proxy_at, SOCK_STREAM);
    proxy_send(third, GET);
    close(proxy_accept(instances[0]));
    close(first);
    close(second);
    close(third);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        proxy_test(test_an_address_has_a_limit_of_connections),

        proxy_test(test_a_slow_request_is_sent_once_by_default),

        proxy_test(test_connections_grow_old),
        proxy_test(test_an_instance_that_is_silent),
        proxy_test(test_a_read_leaves_who_answers_nobody),
        proxy_test(test_a_request_is_moved_once),
        proxy_test(test_a_head_that_does_not_end),
        proxy_test(test_requests_wait_for_an_instance_that_has_enough),
        proxy_test(test_who_is_served_is_served_to_the_end),
        proxy_test(test_the_peer_itself_is_no_instance)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
