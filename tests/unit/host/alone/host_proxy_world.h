/* host_proxy_world.h: the proxy at a host whose node is a stand-in (host_world.h). The test plays
 * the client and two instances of "web". */
#ifndef GOSSAMER_TESTS_HOST_PROXY_WORLD_H
#define GOSSAMER_TESTS_HOST_PROXY_WORLD_H

#include "host_world.h"

#include "net/host_ports.h"
#include "proxy/host_proxy.h"

#define INSTANCES 2u

static struct address proxy_at;
static int instances[INSTANCES]; /* they listen */

static void proxy_tell(uint64_t home, const char *id, struct writer *record, uint8_t flags)
{
    static uint64_t stamp;
    struct message_service told = {.home = home,
                                   .id = slice_text(id),
                                   .stamp = ++stamp,
                                   .flags = flags,
                                   .record = writer_done(record)};

    assert_int_equal(catalog_take(world_catalog, &told), STATUS_OK);
}

static void proxy_register_at(const char *id, const char *host, const struct address *at,
                              uint8_t flags)
{
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);

    service_write(
        &(struct service){
            .name = slice_text("web"), .address = slice_text(host), .port = at->port, .weight = 1},
        &out);
    proxy_tell(1, id, &out, flags);
}

/* Registers an instance, or with a flag changes it. */
static void proxy_register(const char *id, const struct address *at, uint8_t flags)
{
    proxy_register_at(id, "127.0.0.1", at, flags);
}

/* Routes all requests to "web", with the options that are set in `route`. */
static void proxy_route_all(struct route route)
{
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);

    route.service = slice_text("web");
    route.path = slice_text("/");
    route.policy = ROUTE_ROUND_ROBIN;
    route_write(&route, &out);
    proxy_tell(ROUTE_HOME, "all", &out, 0);
}

static void proxy_lead(uint16_t max)
{
    proxy_route_all((struct route){.max = max});
}

FIXTURE(proxy_open_world)
{
    struct host_sockets sockets = {.proxy_count = 1};
    const struct address any = {.family = 4, .ip = {127, 0, 0, 1}};

    assert_int_equal(world_open(NULL), 0);
    world_catalog = catalog_new();
    assert_true(catalog_meet(world_catalog, &(struct catalog_peer){.id8 = 1, .is_alive = true}));
    proxy_lead(0);
    for (unsigned i = 0; i < INSTANCES; i++) {
        struct address at;

        instances[i] = host_socket_open(&any, SOCK_STREAM, &at);
        assert_true(instances[i] >= 0);
        proxy_register(i == 0 ? "one" : "two", &at, 0);
    }
    sockets.proxy_fd[0] = host_socket_open(&any, SOCK_STREAM, &proxy_at);
    sockets.proxy[0] = proxy_at;
    world.ports = host_ports_open(&world, &sockets);
    assert_true(host_proxy_open(&world, &sockets));
    return 0;
}

FIXTURE(proxy_close_world)
{
    host_proxy_close(world.proxy);
    host_ports_close(world.ports);
    catalog_delete(world_catalog);
    for (unsigned i = 0; i < INSTANCES; i++)
        close(instances[i]);
    return world_close(NULL);
}

static void proxy_turn(void)
{
    world_node.deadline = host_clock_now() + INSTANT_MS(5);
    ev_run(world.loop, EVRUN_ONCE);
}

static void proxy_send(int fd, const char *text)
{
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

/* Turns the loop until `end` has come, and returns all of it; "" if the other side closes. */
static const char *proxy_read(int fd, const char *end)
{
    static char text[70000];
    size_t size = 0;

    for (unsigned i = 0; i < TURNS_MAX; i++) {
        ssize_t got = recv(fd, text + size, sizeof text - 1 - size, MSG_DONTWAIT);

        if (got == 0 || (got < 0 && errno != EAGAIN))
            return "";
        size += got > 0 ? (size_t)got : 0;
        text[size] = 0;
        if (strstr(text, end))
            return text;
        proxy_turn();
    }
    fail_msg("\"%s\" did not come, but: %s", end, text);
    return "";
}

/* Turns the loop until an instance has a connection. */
static int proxy_accept(int instance)
{
    for (unsigned i = 0; i < TURNS_MAX; i++) {
        int fd = accept4(instance, NULL, NULL, SOCK_CLOEXEC);

        if (fd >= 0)
            return fd;
        proxy_turn();
    }
    fail_msg("nobody came");
    return -1;
}

#define proxy_test(name) cmocka_unit_test_setup_teardown(name, proxy_open_world, proxy_close_world)

#define GET "GET /a HTTP/1.1\r\nHost: a\r\n\r\n"
#define POST "POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc"
#define OK "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

#endif
