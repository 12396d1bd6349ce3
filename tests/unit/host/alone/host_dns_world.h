/* host_dns_world.h: DNS at a host whose node is a stand-in (host_world.h), with a few hundred
 * instances of "web". */
#ifndef GOSSAMER_TESTS_HOST_DNS_WORLD_H
#define GOSSAMER_TESTS_HOST_DNS_WORLD_H

#include "host_world.h"

#include "catalog.h"
#include "net/host_dns.h"

#define INSTANCES 500u
#define QUERY_SIZE (sizeof QUERY - 1)
#define QUERY "\0\0\1\0\0\1\0\0\0\0\0\0\3web\7service\6consul\0\0\x21\0\1" /* SRV */

static struct address dns_at;

static void dns_add(unsigned i)
{
    uint8_t record[128];
    struct writer out = writer_over(record, sizeof record);
    char id[16];

    snprintf(id, sizeof id, "10.0.%u.%u", i / 256, i % 256);
    service_write(
        &(struct service){.name = slice_text("web"), .address = slice_text(id), .port = 1}, &out);
    assert_int_equal(
        catalog_take(world_catalog, &(struct message_service){.home = 1,
                                                              .id = slice_text(id),
                                                              .stamp = i + 1,
                                                              .record = writer_done(&out)}),
        STATUS_OK);
}

FIXTURE(dns_open)
{
    struct host_sockets sockets = {.dns_count = 1};
    const struct address any = {.family = 4, .ip = {127, 0, 0, 1}};

    assert_int_equal(world_open(NULL), 0);
    world_catalog = catalog_new();
    assert_true(catalog_meet(world_catalog, &(struct catalog_peer){.id8 = 1, .is_alive = true}));
    for (unsigned i = 0; i < INSTANCES; i++)
        dns_add(i);
    sockets.dns_tcp[0] = host_socket_open(&any, SOCK_STREAM, &dns_at);
    sockets.dns_udp[0] = host_socket_open(&dns_at, SOCK_DGRAM, &dns_at);
    assert_true(sockets.dns_tcp[0] >= 0 && sockets.dns_udp[0] >= 0);
    assert_true(host_dns_open(&world, &sockets));
    return 0;
}

FIXTURE(dns_close)
{
    host_dns_close(world.dns);
    catalog_delete(world_catalog);
    return world_close(NULL);
}

/* Turns the loop until something can be read; its size, 0: the peer has closed. */
static size_t dns_read(int fd, void *into, size_t size)
{
    for (unsigned i = 0; i < TURNS_MAX; i++) {
        ssize_t got = recv(fd, into, size, MSG_DONTWAIT);

        if (got >= 0 || errno == ECONNRESET)
            return got < 0 ? 0 : (size_t)got;
        assert_int_equal(errno, EAGAIN);
        world_node.deadline = host_clock_now() + INSTANT_MS(5);
        ev_run(world.loop, EVRUN_ONCE);
    }
    fail_msg("nothing came");
    return 0;
}

#define dns_test(name) cmocka_unit_test_setup_teardown(name, dns_open, dns_close)

#endif
