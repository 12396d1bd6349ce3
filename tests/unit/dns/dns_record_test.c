#include "dns_world.h"

/* Forty instances, each at an address of its own. */
static struct world *crowded_world(void)
{
    struct world *world = world_new();
    char id[16];

    for (unsigned i = 0; i < 40; i++) {
        snprintf(id, sizeof(id), "10.1.0.%u", i);
        world_add(world, 1, id, "web", id);
    }
    return world;
}

TEST(test_what_does_not_fit_is_cut_between_two_records_and_comes_whole_over_tcp)
{
    struct world *world = crowded_world();
    uint8_t query[64];
    struct writer out = writer_over(query, sizeof(query));

    assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
    assert_true(world_is_cut(world));
    assert_true(world->out.size <= 512);
    assert_int_equal(world_count(world, 0), (512 - 36) / 40);
    assert_int_equal(world_count(world, 1) + world_count(world, 2), 0);
    assert_int_equal(world_ask(world, "web.service.consul", SRV + EDNS(65000)), DNS_OK);
    assert_true(world_is_cut(world));
    assert_true(world->out.size <= DNS_UDP_MAX);
    query_write(&out, "web.service.consul", SRV);
    assert_int_equal(world_send(world, writer_done(&out), true), DNS_OK);
    assert_false(world_is_cut(world));
    assert_int_equal(world_count(world, 0), 40);
    assert_int_equal(world_count(world, 2), 40);
    world_delete(world);
}

TEST(test_addresses_of_targets_are_left_out_before_anything_is_cut)
{
    struct world *world = world_new();
    char id[16];

    for (unsigned i = 0; i < 10; i++) {
        snprintf(id, sizeof(id), "10.1.0.%u", i);
        world_add(world, 1, id, "web", id);
    }
    assert_int_equal(world_ask(world, "web.service.consul", SRV), DNS_OK);
    assert_false(world_is_cut(world));
    assert_int_equal(world_count(world, 0), 10);
    assert_in_range(world_count(world, 2), 1, 9);
    world_delete(world);
}

TEST(test_an_instance_with_a_name_is_an_alias_that_nobody_remembers)
{
    struct world *world = world_new();

    world_add(world, 1, "db-1", "db", "db.example.net");
    assert_int_equal(world_ask(world, "db.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_memory_equal(world->answer + world->out.size - 28,
                        "\xc0\x0c\0\5\0\1\0\0\0\0\0\x10\2db\7example\3net", 28);
    assert_int_equal(world_ask(world, "db.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_count(world, 2), 0);
    assert_memory_equal(world->answer + world->out.size - 16, "\2db\7example\3net", 16);
    world_add(world, 1, "db-2", "db", ""); /* an alias stands alone */
    assert_int_equal(world_ask(world, "db.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_last(world), 1);
    world_delete(world);
}

TEST(test_an_address_that_is_no_name_is_left_out)
{
    struct world *world = world_new();

    world_add(world, 1, "db-1", "db", "a..b");
    world_add(world, 1, "db-2", "db", "fe80::1%eth0");
    assert_int_equal(world_ask(world, "db.service.consul", SRV), DNS_OK);
    assert_int_equal(world_count(world, 0), 0);
    assert_int_equal(world_ask(world, "db.service.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 0);
    assert_int_equal(world_count(world, 1), 1);
    world_delete(world);
}
