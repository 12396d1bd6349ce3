/* host_proxy_stream_test.c: a service of TCP at a port of its own. */
#include "host_proxy_world.h"

static struct address stream_at;

/* Makes a route for a port that is free, and turns the loop until the peer listens there. */
static void stream_lead(uint8_t protocol)
{
    const struct address any = {.family = 4, .ip = {127, 0, 0, 1}};
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);
    char host[8];
    int fd = host_socket_open(&any, SOCK_STREAM, &stream_at);

    close(fd);
    host_config_set(world_config, SETTING_PROXY_TCP_PORTS, "1024-65535", "test");
    snprintf(host, sizeof host, ":%u", stream_at.port);
    route_write(&(struct route){.service = slice_text("web"),
                                .host = slice_text(host),
                                .path = slice_text("/"),
                                .policy = ROUTE_ROUND_ROBIN,
                                .proxy_protocol = protocol},
                &out);
    proxy_tell(ROUTE_HOME, "port", &out, 0);
    ev_invoke(world.loop, &world.proxy->streams_update, 0);
    assert_true(host_proxy_streams_has(world.proxy, stream_at.port));
}

TEST(test_both_sides_end_by_themselves)
{
    int client, server;

    stream_lead(0);
    client = world_connect(&stream_at, SOCK_STREAM);
    server = proxy_accept(instances[0]);
    proxy_send(server, "welcome");
    (void)proxy_read(client, "welcome");
    assert_int_equal(shutdown(server, SHUT_WR), 0);
    assert_string_equal(proxy_read(client, "never"), "");
    proxy_send(client, "still here");
    (void)proxy_read(server, "still here");
    close(client);
    assert_string_equal(proxy_read(server, "never"), "");
    close(server);
    for (unsigned i = 0; i < TURNS_MAX && world.metrics.values[METRIC_PROXY_CLIENTS] > 0; i++)
        proxy_turn();
    assert_int_equal(world.metrics.values[METRIC_PROXY_CLIENTS], 0);
    assert_int_equal(world.metrics.values[METRIC_PROXY_INSTANCES], 0);
}

TEST(test_a_connection_to_a_dead_machine_is_reset_once_it_is_silent)
{
    int client, server;
    char byte;

    stream_lead(0);
    client = world_connect(&stream_at, SOCK_STREAM);
    server = proxy_accept(instances[0]);
    proxy_send(server, "welcome");
    (void)proxy_read(client, "welcome");
    assert_true(catalog_meet(world_catalog, &(struct catalog_peer){.id8 = 1, .is_failed = true}));
    ev_invoke(world.loop, &world.proxy->look, 0);
    assert_int_equal(world.metrics.values[METRIC_PROXY_CLIENTS], 1);
    world.now += INSTANT_S(1);
    ev_invoke(world.loop, &world.proxy->look, 0);
    assert_int_equal(world.metrics.values[METRIC_PROXY_CLIENTS], 0);
    assert_true(recv(client, &byte, 1, 0) < 0 && errno == ECONNRESET);
    close(client);
    close(server);
}

TEST(test_what_was_said_early_reaches_another)
{
    int client, server;

    stream_lead(1);
    close(instances[0]);
    instances[0] = dup(instances[1]);
    client = world_connect(&stream_at, SOCK_STREAM);
    proxy_send(client, "hello");
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    server = proxy_accept(instances[1]);
    assert_non_null(strstr(proxy_read(server, "hello"), "PROXY TCP4 127.0.0.1 127.0.0.1 "));
    assert_string_equal(proxy_read(server, "never"), "");
    proxy_send(server, "bye");
    (void)proxy_read(client, "bye");
    close(server);
    assert_string_equal(proxy_read(client, "never"), "");
    close(client);
}

/* Instances that are checked by gRPC are asked in HTTP/2, but not by clients of TCP. */
TEST(test_nothing_is_translated)
{
    uint8_t room[128], record[256];
    struct writer checks = writer_over(room, sizeof room), out = writer_over(record, sizeof record);
    struct sockaddr_storage name;
    socklen_t size = sizeof name;
    int client, server;

    stream_lead(0);
    assert_int_equal(getsockname(instances[0], (struct sockaddr *)&name, &size), 0);
    service_check_write(&(struct service_check){.kind = CHECK_GRPC,
                                                .id = slice_text("a"),
                                                .target = slice_text("/"),
                                                .interval_ms = 1000,
                                                .passes = 1,
                                                .fails = 1,
                                                .first = HEALTH_PASSING},
                        &checks);
    service_write(&(struct service){.name = slice_text("web"),
                                    .address = slice_text("127.0.0.1"),
                                    .port = host_socket_from(&name).port,
                                    .weight = 1,
                                    .checks = writer_done(&checks)},
                  &out);
    proxy_tell(1, "one", &out, 0);
    proxy_register("two", &(struct address){.port = 1}, SERVICE_DRAINING);
    client = world_connect(&stream_at, SOCK_STREAM);
    proxy_send(client, "hello");
    server = proxy_accept(instances[0]);
    assert_string_equal(proxy_read(server, "hello"), "hello");
    close(client);
    close(server);
}

TEST(test_without_an_instance_it_is_closed)
{
    int client;

    stream_lead(0);
    proxy_register("one", &(struct address){.port = 1}, SERVICE_DRAINING);
    proxy_register("two", &(struct address){.port = 1}, SERVICE_DRAINING);
    client = world_connect(&stream_at, SOCK_STREAM);
    assert_string_equal(proxy_read(client, "never"), "");
    close(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        proxy_test(test_both_sides_end_by_themselves),
        proxy_test(test_a_connection_to_a_dead_machine_is_reset_once_it_is_silent),
        proxy_test(test_what_was_said_early_reaches_another),
        proxy_test(test_nothing_is_translated), proxy_test(test_without_an_instance_it_is_closed)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
