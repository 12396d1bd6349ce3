/* host_scale_test.c: the URL that is called for a busy service. */
#include "host_world.h"

#include "hash.h"
#include "checks/host_scale.h"

static struct host_scale *scale;
static int listener;

/* A service of this peer that says how busy it is. */
static void tell(const char *name, uint16_t load)
{
    uint64_t self = id_prefix(&world.directory.identity.id);
    const struct catalog_peer peer = {.id8 = self, .is_alive = true, .is_scaler = true};
    const struct message_load said = {.home = self, .id = slice_text("one"), .percent = load};
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);
    struct message_service told = {.home = self, .id = slice_text("one"), .stamp = 1};

    service_write(&(struct service){.name = slice_text(name), .weight = 1}, &out);
    told.record = writer_done(&out);
    assert_true(catalog_meet(world_catalog, &peer));
    assert_int_equal(catalog_take(world_catalog, &told), STATUS_OK);
    assert_true(catalog_load(world_catalog, &said, INSTANT_NEVER - 1));
}

FIXTURE(scale_setup)
{
    const struct address any = {.family = 4, .ip = {127, 0, 0, 1}};
    struct address at;
    char url[64];

    world_catalog = catalog_new();
    assert_int_equal(world_open(state), 0);
    assert_null(host_scale_open(&world)); /* nobody is to be called */
    listener = host_socket_open(&any, SOCK_STREAM, &at);
    snprintf(url, sizeof url, "http://127.0.0.1:%u/scale?a", at.port);
    host_config_set(world_config, SETTING_SERVICES_SCALE_URL, url, "test");
    scale = host_scale_open(&world);
    assert_non_null(scale);
    return 0;
}

FIXTURE(scale_teardown)
{
    host_scale_close(scale);
    close(listener);
    assert_int_equal(world_close(state), 0);
    catalog_delete(world_catalog);
    return 0;
}

/* Looks as if it were so much later. */
static void look_later(uint64_t us)
{
    world.now = host_clock_now() + us;
    host_scale_look(scale);
    host_refresh(&world);
}

/* Turns the loop until the URL is called, answers, and returns the request. */
static const char *take(const char *answer)
{
    static char text[4096];
    size_t size = 0;
    int fd = -1;

    for (unsigned i = 0; i < TURNS_MAX && !memchr(text, '}', size); i++) {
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
    for (unsigned i = 0; i < 20; i++) { /* the answer is heard */
        world_node.deadline = host_clock_now() + INSTANT_MS(5);
        ev_run(world.loop, EVRUN_ONCE);
    }
    return text;
}

TEST_WITH(test_the_url_is_called_until_somebody_takes_it, scale_setup, scale_teardown)
{
    const char *request;

    tell("a\"b", 95);
    look_later(0);
    look_later(INSTANT_S(61));
    request = take("HTTP/1.1 500 Oops\r\nContent-Length: 0\r\n\r\n");
    assert_true(strstr(request, "POST /scale?a HTTP/1.1\r\n") == request);
    assert_non_null(strstr(request, "\r\nContent-Type: application/json\r\n"));
    assert_non_null(
        strstr(request, "\r\n\r\n{\"name\":\"a\\\"b\",\"load\":95,\"band\":\"above\","));
    look_later(INSTANT_S(62)); /* long before the pause is over */
    (void)take("HTTP/1.1 204 Good\r\n\r\n");
    look_later(INSTANT_S(120));
    assert_int_equal(accept4(listener, NULL, NULL, SOCK_CLOEXEC), -1);
}
