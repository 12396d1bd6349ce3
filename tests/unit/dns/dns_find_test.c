#include "dns_world.h"

TEST(test_names_mean_services_with_and_without_a_tag)
{
    struct world *world = world_new();

    world_add(world, 2, "web-1", "Web", "");
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "BLUE.web.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "v1.2.web.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "_web._blue.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "_web._v1.2.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "red.web.service.consul", A), DNS_UNKNOWN);
    assert_int_equal(world_ask(world, "_web._red.service.consul", SRV), DNS_UNKNOWN);
    assert_int_equal(world_ask(world, "we.service.consul", A), DNS_UNKNOWN);
    assert_int_equal(world_ask(world, "web.services.consul", A), DNS_UNKNOWN);
    world_delete(world);
}

TEST(test_names_that_others_end_in_exist)
{
    struct world *world = world_new();

    world_add(world, 2, "web-1", "web", "");
    assert_int_equal(world_ask(world, "2.web.service.consul", A), DNS_OK); /* of the tag v1.2 */
    assert_int_equal(world_count(world, 0), 0);
    assert_int_equal(world_ask(world, "1.2.web.service.consul", A), DNS_UNKNOWN);
    assert_int_equal(world_ask(world, "service.consul", A), DNS_OK);
    assert_int_equal(world_ask(world, "_tcp.service.consul", A), DNS_OK);
    assert_int_equal(world_ask(world, "node.consul", A), DNS_OK);
    assert_int_equal(world_ask(world, "other.consul", A), DNS_UNKNOWN);
    world_delete(world);
}

TEST(test_the_datacenter_may_stand_before_the_domain)
{
    static const char *const good[] = {
        "web.service.dc1.consul",       "web.service.DC1.dc.consul", "blue.web.service.dc1.consul",
        "_web._tcp.service.dc1.consul", "b.node.dc1.consul",         "0a000002.addr.dc1.consul"};
    static const char *const above[] = {"service.dc1.consul", "dc1.consul", "dc1.dc.consul",
                                        "dc.consul"};
    static const char *const unknown[] = {"web.service.dc2.consul", "web.service.dc2.dc.consul",
                                          "web.service.dc.consul", "web.dc1.consul",
                                          "web.service.dc1.dc1.consul"};
    struct world *world = world_new();

    world->dns.datacenter = slice_text("dc1");
    world_add(world, 2, "web-1", "web", "");
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_int_equal(world_ask(world, good[i], A), DNS_OK);
        assert_int_equal(world_count(world, 0), 1);
        assert_int_equal(world_last(world), 2);
    }
    for (size_t i = 0; i < sizeof above / sizeof *above; i++) { /* there are names below */
        assert_int_equal(world_ask(world, above[i], A), DNS_OK);
        assert_int_equal(world_count(world, 0), 0);
    }
    for (size_t i = 0; i < sizeof unknown / sizeof *unknown; i++)
        assert_int_equal(world_ask(world, unknown[i], A), DNS_UNKNOWN);
    world->dns.datacenter = slice_text("service"); /* the kind of a name goes first */
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    world_delete(world);
}

TEST(test_who_drains_is_held_or_has_a_dead_home_is_not_told_but_its_name_exists)
{
    struct world *world = world_new();

    world_peer(world, 3, "c", false);
    world->flags = SERVICE_DRAINING;
    world_add(world, 1, "web-1", "web", "");
    world->flags = 0;
    world->flags = SERVICE_HELD;
    world_add(world, 2, "web-1", "web", "");
    world->flags = 0;
    world_add(world, 3, "web-1", "web", "");
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 0);
    assert_int_equal(world_count(world, 1), 1);
    world_add(world, 2, "web-1", "web", "");
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_last(world), 2);
    world->flags = SERVICE_GONE;
    world_add(world, 2, "web-1", "web", "");
    world->flags = 0;
    world->flags = SERVICE_GONE;
    world_add(world, 1, "web-1", "web", "");
    world->flags = 0;
    world->flags = SERVICE_GONE;
    world_add(world, 3, "web-1", "web", "");
    world->flags = 0;
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_UNKNOWN);
    world_delete(world);
}

/* The nearest three of eight, and equally near ones in turn. */
TEST(test_addresses_are_those_of_the_nearest)
{
    const struct message_load busy = {.home = 1, .id = slice_text("web-1"), .percent = LOAD_BUSY};
    struct world *world = world_new();
    unsigned seen = 0;

    world->far = 6;
    for (uint64_t id8 = 3; id8 <= 8; id8++)
        world_peer(world, id8, (char[]){(char)('a' + id8 - 1), 0}, true);
    for (uint64_t id8 = 1; id8 <= 8; id8++)
        world_add(world, id8, "web-1", "web", "");
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
        assert_int_equal(world_count(world, 0), 3);
        for (unsigned k = 0; k < 3; k++)
            seen |= 1u << world->answer[world->out.size - 1 - 16 * k];
    }
    assert_int_equal(seen, 0x3e);
    assert_true(catalog_load(world->catalog, &busy, INSTANT_NEVER - 1));
    for (unsigned i = 0; i < 100; i++) { /* the others near it are better */
        assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
        for (unsigned k = 0; k < 3; k++)
            assert_int_not_equal(world->answer[world->out.size - 1 - 16 * k], 1);
    }
    assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 8); /* who balances by itself must know them all */
    world_delete(world);
}

TEST(test_two_instances_at_one_address_are_one_address_and_two_ports)
{
    struct world *world = world_new();

    world_add(world, 1, "web-1", "web", "");
    world_add(world, 1, "web-2", "web", "10.0.0.1");
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 2); /* two names of one machine */
    world_delete(world);
}

TEST(test_an_address_of_its_own_has_a_name_that_means_it)
{
    struct world *world = world_new();

    world_add(world, 1, "web-1", "web", "192.0.2.33");
    world_add(world, 1, "web-2", "web", "2001:db8::1");
    assert_int_equal(world_ask(world, "web.service.consul", AAAA), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 2);
    assert_int_equal(world_count(world, 2), 2);
    assert_non_null(memmem(world->answer, world->out.size,
                           "\x08"
                           "c0000221\4addr\6consul",
                           22));
    assert_int_equal(world_ask(world, "C0000221.addr.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_last(world), 33);
    assert_int_equal(world_ask(world, "20010db8000000000000000000000001.addr.consul", AAAA),
                     DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "c000022x.addr.consul", A), DNS_UNKNOWN);
    world_delete(world);
}

TEST(test_a_name_of_two_peers_means_the_live_one)
{
    struct world *world = world_new();

    world_peer(world, 3, "b", true);
    world_peer(world, 2, "b", false);
    assert_int_equal(world_ask(world, "b.node.consul", A), DNS_OK);
    assert_int_equal(world_last(world), 3);
    assert_int_equal(world_ask(world, "b.node.consul", AAAA), DNS_OK);
    assert_int_equal(world_count(world, 0), 0);
    world_add(world, 3, "web-1", "web", "");
    world_peer(world, 2, "b", true);
    assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
    assert_null(memmem(world->answer, world->out.size, "\1b\4node", 7)); /* that is peer 2 now */
    assert_non_null(memmem(world->answer, world->out.size, "0a000003", 8));
    world_delete(world);
}

/* Balancers take who is missing as gone. */
TEST(test_of_too_many_servers_the_same_ones_are_told_each_time)
{
    struct world *world = world_new();
    uint8_t first[DNS_TCP_MAX], query[64];
    struct writer out = writer_over(query, sizeof(query));
    size_t size;
    char id[16];

    for (unsigned i = 0; i < DNS_SERVERS_MAX + 100; i++) {
        (void)snprintf(id, sizeof(id), "10.1.%u.%u", i / 256, i % 256);
        world_add(world, 1, id, "web", id);
    }
    query_write(&out, "_web._tcp.service.consul", SRV);
    assert_int_equal(world_send(world, writer_done(&out), true), DNS_OK);
    assert_int_equal(world_count(world, 0), DNS_SERVERS_MAX);
    size = world->out.size;
    memcpy(first, world->answer, size);
    assert_int_equal(world_send(world, writer_done(&out), true), DNS_OK);
    assert_int_equal(world->out.size, size);
    assert_memory_equal(world->answer, first, size);
    world_delete(world);
}

TEST(test_an_instance_with_a_warning_has_its_warning_weight)
{
    static const char meta[] = "\15consul-fields\0\17{\"Warning\":258}";
    static const struct {
        enum health health;
        size_t meta_size;
        const char *record; /* weight and port */
    } rows[] = {{HEALTH_PASSING, sizeof meta - 1, "\0\7\0\120"},
                {HEALTH_WARNING, sizeof meta - 1, "\1\2\0\120"},
                {HEALTH_WARNING, 0, "\0\1\0\120"}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct world *world = world_new();
        uint8_t record[256], check[128];
        struct writer out = writer_over(record, sizeof record);
        struct writer checks = writer_over(check, sizeof check);
        struct service service = {.name = slice_text("web"), .port = 80, .weight = 7};
        struct message_service added = {.home = 2, .id = slice_text("web-1"), .stamp = 1};

        service_check_write(&(struct service_check){.kind = CHECK_TTL,
                                                    .id = slice_text("c"),
                                                    .interval_ms = 10000,
                                                    .timeout_ms = 1000,
                                                    .passes = 1,
                                                    .fails = 1,
                                                    .first = rows[i].health},
                            &checks);
        service.checks = writer_done(&checks);
        service.meta = slice_of(meta, rows[i].meta_size);
        service_write(&service, &out);
        added.record = writer_done(&out);
        assert_int_equal(catalog_take(world->catalog, &added), STATUS_OK);
        assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
        assert_non_null(memmem(world->answer, world->out.size, rows[i].record, 4));
        world_delete(world);
    }
}

TEST(test_tagged_addresses_take_precedence)
{
    static const char json[] =
        "{\"TaggedAddresses\":{\"lan_ipv4\":{\"Address\":\"10.0.0.44\",\"Port\":1},"
        "\"lan_ipv6\":{\"Address\":\"fd00::66\",\"Port\":1}}}";
    struct world *world = world_new();
    uint8_t meta[256];
    struct writer out = writer_over(meta, sizeof meta);

    write_u8(&out, sizeof CONSUL_EXTRA - 1);
    write_slice(&out, slice_text(CONSUL_EXTRA));
    write_u16(&out, sizeof json - 1);
    write_slice(&out, slice_text(json));
    world->meta = writer_done(&out);
    world_add(world, 2, "web-1", "web", "10.0.0.9");
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
    assert_int_equal(world_last(world), 44);
    assert_int_equal(world_ask(world, "web.service.consul", AAAA), DNS_OK);
    assert_int_equal(world_last(world), 0x66);
    assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
    assert_int_equal(world_last(world), 0x66);
    world_delete(world);
}

TEST(test_an_instance_without_a_port_has_an_srv_record)
{
    struct world *world = world_new();

    world->lacks_port = true;
    world_add(world, 2, "job", "job", "");
    assert_int_equal(world_ask(world, "job.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "b.node.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 0);
    world_delete(world);
}
