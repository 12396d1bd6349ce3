/* dns_world.h: a handful of peers and services, and queries as clients send them. */
#ifndef TEST_DNS_WORLD_H
#define TEST_DNS_WORLD_H

#include "catalog.h"
#include "dns.h"
#include "test.h"

#define A 1
#define AAAA 28
#define SRV 33
#define EDNS(room) ((uint32_t)(room) << 16) /* added to a type */

struct world {
    struct catalog *catalog;
    struct dns dns;
    uint32_t far; /* from this id on peers are a second away */
    uint64_t stamp;
    uint8_t flags;     /* of instances that are added */
    struct slice meta; /* same */
    bool lacks_port;   /* same */
    uint8_t answer[DNS_TCP_MAX];
    struct writer out;
};

static inline uint32_t world_distance(const void *context, uint64_t id8)
{
    const struct world *world = context;

    return id8 >= world->far ? 1000000 : 100;
}

static inline void world_peer(struct world *world, uint64_t id8, const char *name, bool is_alive)
{
    struct catalog_peer peer = {.id8 = id8,
                                .name = label_make(slice_text(name)),
                                .address = {4, {10, 0, 0, (uint8_t)id8}, 7440},
                                .is_alive = is_alive};

    assert_true(catalog_meet(world->catalog, &peer));
}

/* Peers a and b, 10.0.0.1 and 10.0.0.2. */
static inline struct world *world_new(void)
{
    struct world *world = calloc(1, sizeof(*world));

    assert_non_null(world);
    world->catalog = catalog_new();
    world->far = 1000;
    world->dns = (struct dns){
        .catalog = world->catalog, .self = 1, .distance = world_distance, .context = world};
    assert_true(dns_domain_read(slice_text("consul"), &world->dns.domain));
    world_peer(world, 1, "a", true);
    world_peer(world, 2, "b", true);
    return world;
}

static inline void world_delete(struct world *world)
{
    catalog_delete(world->catalog);
    free(world);
}

/* An instance at port 80 with the tag "blue"; without an address it is at its home. */
static inline void world_add(struct world *world, uint64_t home, const char *id, const char *name,
                             const char *address)
{
    uint8_t record[512];
    struct writer out = writer_over(record, sizeof(record));

    service_write(&(struct service){.name = slice_text(name),
                                    .address = slice_text(address),
                                    .port = world->lacks_port ? 0 : 80,
                                    .meta = world->meta,
                                    .weight = 7,
                                    .tags = slice_text("\4blue\4v1.2")},
                  &out);
    assert_int_equal(
        catalog_take(world->catalog, &(struct message_service){.home = home,
                                                               .id = slice_text(id),
                                                               .stamp = ++world->stamp,
                                                               .flags = world->flags,
                                                               .record = writer_done(&out)}),
        STATUS_OK);
}

static inline void query_write(struct writer *out, const char *name, uint32_t type)
{
    write_u16(out, 0x1234);
    write_u16(out, 0x0100);
    write_u16(out, 1);
    write_u32(out, 0);
    write_u16(out, type > 0xffff);
    while (*name) {
        size_t size = strcspn(name, ".");

        write_u8(out, (uint8_t)size);
        write_bytes(out, name, size);
        name += size + (name[size] == '.');
    }
    write_u8(out, 0);
    write_u16(out, (uint16_t)type);
    write_u16(out, 1);
    if (type <= 0xffff)
        return;
    write_u8(out, 0);
    write_u16(out, 41);
    write_u16(out, (uint16_t)(type >> 16));
    write_u32(out, 0);
    write_u16(out, 0);
}

static inline enum dns_code world_send(struct world *world, struct slice query, bool is_stream)
{
    struct dns_ask ask = {.query = query, .is_stream = is_stream, .draw = ++world->stamp};

    world->out = writer_over(world->answer, is_stream ? DNS_TCP_MAX : DNS_UDP_MAX);
    return dns_answer(&world->dns, &ask, &world->out);
}

static inline enum dns_code world_ask(struct world *world, const char *name, uint32_t type)
{
    uint8_t query[512];
    struct writer out = writer_over(query, sizeof(query));

    query_write(&out, name, type);
    return world_send(world, writer_done(&out), false);
}

/* Of answers, authority, additional records. */
static inline unsigned world_count(const struct world *world, unsigned section)
{
    return (unsigned)world->answer[6 + 2 * section] << 8 | world->answer[7 + 2 * section];
}

static inline bool world_is_cut(const struct world *world)
{
    return world->answer[2] & 2;
}

/* The last byte of the first answer: of an address, which peer it is. */
static inline unsigned world_last(const struct world *world)
{
    return world->answer[world->out.size - 1];
}

#endif
