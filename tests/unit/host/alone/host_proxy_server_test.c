/* host_proxy_server_test.c: instances that fail, and connections that are used again. */
#include "host_proxy_world.h"

#include <netinet/in.h>

/* Expects a 502 whose cause is in the log, but not in the response. */
static void expect_bad_gateway(int client, const char *cause)
{
    static char logged[1024];
    const struct host_log before = world.log;
    FILE *out = fmemopen(logged, sizeof logged, "w");
    const char *response;

    logged[0] = 0;
    host_log_init(&world.log, out, LEVEL_WARN, HOST_LOG_LOGFMT);
    response = proxy_read(client, "valid response\n");
    world.log = before;
    fclose(out);
    assert_non_null(strstr(response, "HTTP/1.1 502 "));
    assert_null(strstr(response, cause));
    assert_non_null(strstr(logged, cause));
}

/* One request and its answer; the connection to the instance stays open. */
static int serve(int client, int instance, int server)
{
    proxy_send(client, GET);
    if (server < 0)
        server = proxy_accept(instance);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, OK);
    (void)proxy_read(client, "ok");
    return server;
}

TEST(test_a_connection_is_used_again)
{
    int client = world_connect(&proxy_at, SOCK_STREAM);
    int one = serve(client, instances[0], -1), two = serve(client, instances[1], -1);

    assert_int_equal(serve(client, instances[0], one), one);
    assert_int_equal(serve(client, instances[1], two), two);
    close(one);
    close(two);
    close(client);
}

TEST(test_who_refuses_is_passed_over)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    close(instances[0]);
    instances[0] = dup(instances[1]);
    proxy_send(client, POST); /* nobody has seen any of it */
    server = proxy_accept(instances[1]);
    assert_non_null(strstr(proxy_read(server, "abc"), "POST /a"));
    proxy_send(server, OK);
    assert_non_null(strstr(proxy_read(client, "ok"), "X-Served-By: two"));
    assert_int_equal(world.metrics.values[METRIC_PROXY_RETRIES], 1);
    close(server);
    close(client);
}

TEST(test_only_what_may_be_repeated_is)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    close(server);
    server = proxy_accept(instances[1]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, OK);
    (void)proxy_read(client, "ok");
    close(server);
    proxy_register("one", &(struct address){.port = 1}, SERVICE_DRAINING);
    proxy_send(client, POST);
    server = proxy_accept(instances[1]);
    (void)proxy_read(server, "abc");
    close(server);
    expect_bad_gateway(client, "without responding");
    close(client);
}

/* Clients that had kept connections to an instance that dies at once. */
TEST(test_all_connections_to_who_died_are_dead)
{
    int clients[4], dead[4], other[4], server;

    proxy_register("two", &(struct address){.port = 1}, SERVICE_DRAINING);
    for (unsigned i = 0; i < 4; i++) {
        clients[i] = world_connect(&proxy_at, SOCK_STREAM);
        proxy_send(clients[i], GET);
        dead[i] = proxy_accept(instances[0]);
    }
    for (unsigned i = 0; i < 4; i++) {
        (void)proxy_read(dead[i], "\r\n\r\n");
        proxy_send(dead[i], OK);
        (void)proxy_read(clients[i], "ok");
    }
    for (unsigned i = 0; i < 4; i++)
        close(dead[i]);
    for (unsigned i = 0; i < 4; i++) { /* nobody has told the proxy yet */
        proxy_send(clients[i], GET);
        other[i] = -1;
    }
    for (unsigned i = 0; i < 4; i++) {
        server = proxy_accept(instances[0]);
        (void)proxy_read(server, "\r\n\r\n");
        proxy_send(server, OK);
        other[i] = server;
    }
    for (unsigned i = 0; i < 4; i++) {
        assert_non_null(strstr(proxy_read(clients[i], "ok"), " 200 "));
        close(clients[i]);
        close(other[i]);
    }
}

TEST(test_a_post_takes_no_connection_that_was_closed)
{
    int client = world_connect(&proxy_at, SOCK_STREAM);
    int one = serve(client, instances[0], -1), two = serve(client, instances[1], -1), server;

    close(one);
    proxy_send(client, POST);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "abc");
    proxy_send(server, OK);
    (void)proxy_read(client, "ok");
    close(server);
    close(two);
    close(client);
}

TEST(test_the_cause_is_named)
{
    int client = world_connect(&proxy_at, SOCK_STREAM);
    const struct address far = {.port = 1};
    const char *page;

    proxy_register("one", &far, SERVICE_DRAINING);
    proxy_register("two", &proxy_at, 0);
    proxy_send(client, GET);
    expect_bad_gateway(client, "itself");
    proxy_register("two", &far, SERVICE_DRAINING);
    proxy_send(client, GET);
    page = proxy_read(client, "unavailable\n");
    assert_non_null(strstr(page, "HTTP/1.1 503 "));
    assert_true(!strstr(page, "web") && !strstr(page, "gossamer"));
    close(client);
}

TEST(test_a_peer_that_has_just_started_denies_no_route)
{
    int client = world_connect(&proxy_at, SOCK_STREAM);
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);

    route_write(&(struct route){.service = slice_text("web"), .path = slice_text("/")}, &out);
    proxy_tell(ROUTE_HOME, "all", &out, SERVICE_GONE);
    world_is_new = true;
    proxy_send(client, GET);
    assert_non_null(strstr(proxy_read(client, "just started"), "HTTP/1.1 503 "));
    world_is_new = false;
    proxy_send(client, GET);
    assert_non_null(strstr(proxy_read(client, "no route matches"), "HTTP/1.1 404 "));
    close(client);
}

TEST(test_a_truncated_response_header_is_neither_retried_nor_kept)
{
    int client = world_connect(&proxy_at, SOCK_STREAM), server;

    proxy_send(client, GET);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, "HTTP/1.1 410 Gone\r\nX-Cut: ");
    close(server);
    expect_bad_gateway(client, "without responding");
    proxy_send(client, GET);
    server = proxy_accept(instances[1]);
    (void)proxy_read(server, "\r\n\r\n");
    proxy_send(server, OK);
    assert_null(strstr(proxy_read(client, "ok"), "X-Cut"));
    close(server);
    close(client);
}

TEST(test_an_authenticated_connection_serves_only_its_client)
{
    int alice = world_connect(&proxy_at, SOCK_STREAM), bob = world_connect(&proxy_at, SOCK_STREAM);
    int pinned, one, two;

    proxy_route_all((struct route){.cache = 1 << 20});
    proxy_send(alice, "GET /a HTTP/1.1\r\nHost: a\r\nAuthorization: negotiate YQ==\r\n\r\n");
    pinned = proxy_accept(instances[0]);
    (void)proxy_read(pinned, "\r\n\r\n");
    proxy_send(pinned, OK);
    (void)proxy_read(alice, "ok");
    proxy_send(alice, GET); /* round robin would choose the other instance */
    (void)proxy_read(pinned, "\r\n\r\n");
    proxy_send(pinned,
               "HTTP/1.1 200 OK\r\nCache-Control: max-age=60\r\nContent-Length: 2\r\n\r\nok");
    (void)proxy_read(alice, "ok");
    two = serve(bob, instances[1], -1); /* neither from the cache nor on the private connection */
    one = serve(bob, instances[0], -1);
    close(alice);
    assert_string_equal(proxy_read(pinned, "GET"), "");
    close(pinned);
    close(one);
    close(two);
    close(bob);
}

/* Sends a request, and returns the connection on which it has reached the first instance. */
static int hang(int *client, const char *request)
{
    int server;

    *client = world_connect(&proxy_at, SOCK_STREAM);
    proxy_send(*client, request);
    server = proxy_accept(instances[0]);
    (void)proxy_read(server, "\r\n\r\n");
    return server;
}

/* There are more reads than the retry budget allows. */
TEST(test_every_exchange_with_a_dead_machine_ends_and_reads_are_retried)
{
    enum { WRITE, DOWNLOAD, TUNNEL, READS, ALL = READS + 25 };
    int clients[ALL], servers[ALL];
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);
    struct sockaddr_in name = {0};
    socklen_t size = sizeof name;

    proxy_register("two", &(struct address){.port = 1}, SERVICE_DRAINING);
    for (unsigned i = 0; i < ALL; i++)
        servers[i] = hang(
            &clients[i],
            i == WRITE    ? POST
            : i == TUNNEL ? "GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n"
                          : GET);
    proxy_send(servers[DOWNLOAD], "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf");
    proxy_send(servers[TUNNEL], "HTTP/1.1 101 Switching\r\nUpgrade: x\r\n\r\n");
    (void)proxy_read(clients[DOWNLOAD], "half");
    (void)proxy_read(clients[TUNNEL], "\r\n\r\n");
    assert_int_equal(getsockname(instances[1], (struct sockaddr *)&name, &size), 0);
    service_write(&(struct service){.name = slice_text("web"),
                                    .address = slice_text("127.0.0.1"),
                                    .port = ntohs(name.sin_port),
                                    .weight = 1},
                  &out);
    proxy_tell(2, "three", &out, 0);
    assert_true(catalog_meet(world_catalog, &(struct catalog_peer){.id8 = 2, .is_alive = true}));
    assert_true(catalog_meet(world_catalog, &(struct catalog_peer){.id8 = 1, .is_failed = true}));
    world.now += INSTANT_S(1);
    ev_invoke(world.loop, &world.proxy->look, 0);
    assert_int_equal(world.metrics.values[METRIC_PROXY_RETRIES], ALL - READS);
    assert_non_null(strstr(proxy_read(clients[WRITE], "response\n"), " 502 "));
    assert_string_equal(proxy_read(clients[DOWNLOAD], "never"), "");
    assert_string_equal(proxy_read(clients[TUNNEL], "never"), "");
    for (unsigned i = READS; i < ALL; i++) {
        close(servers[i]);
        servers[i] = proxy_accept(instances[1]);
        (void)proxy_read(servers[i], "\r\n\r\n");
        proxy_send(servers[i], OK);
    }
    for (unsigned i = 0; i < ALL; i++) {
        if (i >= READS)
            assert_non_null(strstr(proxy_read(clients[i], "ok"), "X-Served-By: three"));
        close(clients[i]);
    }
    for (unsigned i = 0; i < ALL; i++)
        close(servers[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        proxy_test(test_an_authenticated_connection_serves_only_its_client),

        proxy_test(test_a_truncated_response_header_is_neither_retried_nor_kept),

        proxy_test(test_a_connection_is_used_again),
        proxy_test(test_a_peer_that_has_just_started_denies_no_route),
        proxy_test(test_who_refuses_is_passed_over),
        proxy_test(test_only_what_may_be_repeated_is),
        proxy_test(test_all_connections_to_who_died_are_dead),
        proxy_test(test_a_post_takes_no_connection_that_was_closed),
        proxy_test(test_every_exchange_with_a_dead_machine_ends_and_reads_are_retried),
        proxy_test(test_the_cause_is_named)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
