/* dns_rfc1034_test.c: negative answers, aliases, classes and types, as a resolver relies on them.
 */
#include "dns_world.h"

#define NS 2
#define CNAME 5
#define SOA 6
#define TXT 16
#define ANY 255
#define CAA 257

static void skip_name(struct reader *in)
{
    for (uint8_t size; (size = read_u8(in)) != 0;) {
        (void)read_slice(in, size >= 0xc0 ? 1 : size);
        if (size >= 0xc0)
            return;
    }
}

/* Returns the types of all records, with a slash after each section: "5 1 ///". */
static const char *types_of(const struct world *world)
{
    static char text[256];
    struct reader in = reader_over(slice_of(world->answer + 12, world->out.size - 12));
    int size = 0;

    skip_name(&in);
    (void)read_u32(&in);
    for (unsigned section = 0; section < 3; section++) {
        for (unsigned i = 0; i < world_count(world, section); i++) {
            skip_name(&in);
            size += snprintf(text + size, 16, "%u ", read_u16(&in));
            (void)read_slice(&in, 6);
            (void)read_slice(&in, read_u16(&in));
        }
        size += snprintf(text + size, 16, "/");
    }
    assert_true(reader_is_done(&in));
    return text;
}

static void expect(struct world *world, const char *name, uint32_t type, enum dns_code code,
                   const char *types)
{
    if (world_ask(world, name, type) != code || strcmp(types_of(world), types) != 0)
        fail_msg("%s %u: code %u, records %s", name, type, world->answer[3], types_of(world));
}

TEST(test_a_name_exists_only_if_it_or_a_name_below_it_has_records)
{
    static const char meta[] = "\15" CONSUL_EXTRA "\0\31{\"Node\":\"c.rack.example\"}";
    uint64_t home = catalog_external_home(slice_text("c.rack.example"));
    struct world *world = world_new();

    world_add(world, home, "w", "web", "");
    world->meta = slice_of(meta, sizeof meta - 1);
    world_add(world, home, CATALOG_NODE_ID, CATALOG_NODE_SERVICE, "10.0.0.9");
    expect(world, "web.service.consul", A, DNS_OK, "1 ///");
    assert_int_equal(world_last(world), 9);
    expect(world, "_blue.service.consul", A, DNS_OK, "/6 //");
    expect(world, "_red.service.consul", A, DNS_UNKNOWN, "/6 //");
    expect(world, "C.Rack.Example.NODE.consul", A, DNS_OK, "1 ///");
    expect(world, "rack.example.node.consul", A, DNS_OK, "/6 //");
    expect(world, "ack.example.node.consul", A, DNS_UNKNOWN, "/6 //");
    expect(world, "x.a.node.consul", A, DNS_UNKNOWN, "/6 //");
    expect(world, "web.service.consul", SRV, DNS_OK, "33 //1 /");
    world_delete(world);
}

TEST(test_a_type_without_records_gets_no_data)
{
    static const uint16_t types[] = {NS, CNAME, SOA, TXT, AAAA, 253, 254, CAA, 65280};
    struct world *world = world_new();

    world_add(world, 1, "w", "web", "");
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        expect(world, "web.service.consul", types[i], DNS_OK, "/6 //");
        expect(world, "none.service.consul", types[i], DNS_UNKNOWN, "/6 //");
    }
    expect(world, "consul", ANY, DNS_OK, "6 2 //1 /");
    expect(world, "consul", 252, DNS_REFUSED, "///");
    world_delete(world);
}

TEST(test_an_alias_in_the_domain_is_followed)
{
    struct world *world = world_new();

    world_add(world, 1, "1", "one", "two.service.consul");
    world_add(world, 1, "2", "two", "b.node.CONSUL.");
    world_add(world, 1, "3", "lost", "none.service.consul");
    world_add(world, 1, "4", "loop", "loop.service.consul");
    world_add(world, 1, "5", "out", "example.org");
    expect(world, "one.service.consul", A, DNS_OK, "5 5 1 ///");
    assert_int_equal(world_last(world), 2);
    /* The address belongs to the target of the last alias. */
    assert_memory_equal(world->answer + world->answer[world->out.size - 15], "\1b\4node", 7);
    expect(world, "one.service.consul", TXT, DNS_OK, "5 5 /6 //");
    expect(world, "one.service.consul", CNAME, DNS_OK, "5 ///");
    expect(world, "one.service.consul", ANY, DNS_OK, "5 ///");
    expect(world, "lost.service.consul", A, DNS_UNKNOWN, "5 /6 //");
    expect(world, "loop.service.consul", A, DNS_FAILURE, "///");
    expect(world, "out.service.consul", A, DNS_OK, "5 ///");
    world_delete(world);
}

TEST(test_a_chain_that_does_not_fit_is_truncated)
{
    struct world *world = world_new();
    char name[64], host[256];

    (void)snprintf(name, sizeof name, "%063d", 1);
    (void)snprintf(host, sizeof host, "%s.%s.%s.org", name, name, name);
    world_add(world, 1, "3", name, host);
    for (unsigned i = 2; i < 6; i++) {
        (void)snprintf(host, sizeof host, "%063u.service.consul", i - 1);
        (void)snprintf(name, sizeof name, "%063u", i);
        world_add(world, 1, name, name, host);
    }
    (void)snprintf(host, sizeof host, "%s.service.consul", name);
    expect(world, host, A, DNS_OK, "5 5 5 5 ///");
    assert_true(world_is_cut(world));
    expect(world, host, A | EDNS(1232), DNS_OK, "5 5 5 5 5 //41 /");
    assert_false(world_is_cut(world));
    world_delete(world);
}

TEST(test_an_answer_for_all_classes_is_not_authoritative)
{
    struct world *world = world_new();
    uint8_t query[64];
    struct writer out = writer_over(query, sizeof query);

    query_write(&out, "a.node.consul", A);
    assert_int_equal(world_send(world, writer_done(&out), false), DNS_OK);
    assert_true(world->answer[2] & 4);
    query[out.size - 1] = 255;
    assert_int_equal(world_send(world, writer_done(&out), false), DNS_OK);
    assert_string_equal(types_of(world), "1 ///");
    assert_false(world->answer[2] & 4);
    world_delete(world);
}
