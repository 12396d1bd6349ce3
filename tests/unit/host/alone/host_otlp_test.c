/* host_otlp_test.c: what was traced reaches the collector, also one that was away. */
#include "host_world.h"

#include "edge.h"
#include "checks/host_otlp.h"

static struct host_otlp *otlp;
static int listener;

FIXTURE(otlp_setup)
{
    const struct address any = {.family = 4, .ip = {127, 0, 0, 1}};
    struct address at;
    char url[64];

    assert_int_equal(world_open(state), 0);
    assert_null(host_otlp_open(&world)); /* nobody collects them */
    host_config_set(world_config, SETTING_TRACE_OTLP_URL, "collector", "test");
    assert_null(host_otlp_open(&world)); /* that is no URL */
    listener = host_socket_open(&any, SOCK_STREAM, &at);
    snprintf(url, sizeof url, "http://127.0.0.1:%u", at.port);
    host_config_set(world_config, SETTING_TRACE_OTLP_URL, url, "test");
    otlp = host_otlp_open(&world);
    assert_non_null(otlp);
    return 0;
}

FIXTURE(otlp_teardown)
{
    host_otlp_close(otlp);
    close(listener);
    return world_close(state);
}

/* A request that a client wants traced. */
static void trace(const char *path)
{
    struct edge_conn *conn = edge_conn_new(world.edge, LISTENER_HTTP, true, 0);
    struct result result = {.kind = OP_GET, .status = STATUS_MISSING};
    char text[256];
    struct op op;
    uint32_t slot;

    snprintf(text, sizeof text,
             "GET %s HTTP/1.1\r\nHost: localhost\r\n"
             "traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01\r\n\r\n",
             path);
    assert_int_equal(edge_conn_receive(conn, 5000, slice_text(text)), STATUS_OK);
    assert_true(edge_conn_next(conn, &op, &slot));
    edge_conn_reply(conn, slot, 6000, &result);
    edge_conn_delete(conn);
}

/* Turns the loop until a message is here, answers, and returns it. */
static const char *take(const char *answer)
{
    static char text[8192];
    size_t size = 0;
    int fd = -1;

    text[0] = 0;
    for (unsigned i = 0; i < TURNS_MAX && !strstr(text, "]}]}]}"); i++) {
        ssize_t more;

        world_node.deadline = host_clock_now() + INSTANT_MS(5);
        ev_run(world.loop, EVRUN_ONCE);
        if (fd < 0)
            fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        more = recv(fd, text + size, sizeof text - 1 - size, MSG_DONTWAIT);
        size += more > 0 ? (size_t)more : 0;
        text[size] = 0;
    }
    assert_true(fd >= 0);
    assert_int_equal(send(fd, answer, strlen(answer), MSG_NOSIGNAL), strlen(answer));
    close(fd);
    return text;
}

TEST_WITH(test_traces_are_sent_until_they_are_taken, otlp_setup, otlp_teardown)
{
    const char *message;

    trace("/v1/kv/app/first");
    message = take("HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n");
    assert_true(strstr(message, "POST /v1/traces HTTP/1.1\r\n") == message);
    assert_non_null(strstr(message, "Content-Type: application/json\r\n"));
    assert_non_null(strstr(message, "/v1/kv/app/first"));
    trace("/v1/kv/app/second");
    message = take("HTTP/1.1 200 Good\r\nContent-Length: 2\r\n\r\n{}");
    assert_non_null(strstr(message, "/v1/kv/app/first"));
    assert_non_null(strstr(message, "/v1/kv/app/second"));
    trace("/v1/kv/app/third");
    message = take("HTTP/1.1 200 Good\r\nContent-Length: 2\r\n\r\n{}");
    assert_null(strstr(message, "/v1/kv/app/second"));
    assert_non_null(strstr(message, "/v1/kv/app/third"));
}
