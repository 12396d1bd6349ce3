/* proxy_world.h: a table over a catalog of one peer, for tests. */
#ifndef GOSSAMER_TESTS_PROXY_WORLD_H
#define GOSSAMER_TESTS_PROXY_WORLD_H

#include "test.h"

#include "proxy.h"

static struct catalog *catalog;
static struct proxy *proxy;
static struct proxy_head head;
static instant now = INSTANT_S(1000);

/* An instance of "shop"; its port is its weight, too, and that of 2 is the master. */
static inline void tell(const char *id, uint16_t weight, uint8_t flags)
{
    static uint64_t stamp;
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof record);

    service_write(&(struct service){.name = slice_text("shop"),
                                    .port = weight,
                                    .weight = weight,
                                    .tags = slice_text(weight == 2 ? "\6master" : "\4copy")},
                  &out);
    assert_int_equal(catalog_take(catalog, &(struct message_service){.home = 1,
                                                                     .id = slice_text(id),
                                                                     .stamp = ++stamp,
                                                                     .flags = flags,
                                                                     .record = writer_done(&out)}),
                     STATUS_OK);
}

static void lead(const char *id, struct route route)
{
    static uint64_t stamp;
    uint8_t record[512];
    struct writer out = writer_over(record, sizeof record);

    route.service = route.service.size ? route.service : slice_text("shop");
    route_write(&route, &out);
    assert_int_equal(catalog_take(catalog, &(struct message_service){.home = ROUTE_HOME,
                                                                     .id = slice_text(id),
                                                                     .stamp = ++stamp,
                                                                     .record = writer_done(&out)}),
                     STATUS_OK);
}

/* Chooses for a request with more fields; "-": no instance, "": no route. */
static inline const char *ask(const char *host, const char *path, const char *fields)
{
    static char id[64];
    static char text[512];
    struct proxy_ask asked = {.head = &head, .client = slice_text("10.0.0.9"), .now = now};
    struct proxy_way way;
    enum proxy_verdict verdict;

    (void)snprintf(text, sizeof text, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\n", path, host, fields);
    assert_int_equal(proxy_request_read(&head, slice_text(text)), STATUS_OK);
    verdict = proxy_choose(proxy, &asked, &way);
    if (verdict != PROXY_FOUND)
        return verdict == PROXY_NO_ROUTE ? "" : "-";
    (void)snprintf(id, sizeof id, "%.*s", (int)way.target->id.size,
                   (const char *)way.target->id.data);
    return id;
}

FIXTURE(setup)
{
    catalog = catalog_new();
    assert_true(catalog_meet(
        catalog,
        &(struct catalog_peer){.id8 = 1, .address = {4, {10, 0, 0, 1}, 7440}, .is_alive = true}));
    proxy = proxy_new(catalog, (const uint8_t[HASH_SEED_SIZE]){1});
    return 0;
}

FIXTURE(teardown)
{
    proxy_delete(proxy);
    catalog_delete(catalog);
    return 0;
}

#endif
