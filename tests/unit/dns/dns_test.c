#include "dns_world.h"

#include "prng.h"

#define MANGLED 20000

/* The answer, byte by byte; "literals" of C end in a zero that is not compared. */
#define assert_answer(world, bytes)                                                                \
    do {                                                                                           \
        assert_int_equal((world)->out.size, sizeof(bytes) - 1);                                    \
        assert_memory_equal((world)->answer, bytes, sizeof(bytes) - 1);                            \
    } while (0)

TEST(test_an_address_is_told_and_the_question_comes_back_as_it_was_written)
{
    struct world *world = world_new();

    world_add(world, 2, "web-1", "web", "");
    assert_int_equal(world_ask(world, "WeB.Service.cONSUL", A), DNS_OK);
    assert_answer(world, "\x12\x34\x85\x00\0\1\0\1\0\0\0\0"
                         "\3WeB\7Service\6cONSUL\0\0\1\0\1"
                         "\xc0\x0c\0\1\0\1\0\0\0\5\0\4\x0a\0\0\2");
    world_delete(world);
}

TEST(test_a_target_is_written_out_and_its_address_points_to_it)
{
    struct world *world = world_new();

    world_add(world, 2, "web-1", "web", "");
    assert_int_equal(world_ask(world, "_web._tcp.service.consul", SRV), DNS_OK);
    assert_answer(world, "\x12\x34\x85\x00\0\1\0\1\0\0\0\1"
                         "\4_web\4_tcp\7service\6consul\0\0\x21\0\1"
                         "\xc0\x0c\0\x21\0\1\0\0\0\5\0\x15\0\1\0\7\0\x50\1b\4node\6consul\0"
                         "\xc0\x3c\0\1\0\1\0\0\0\5\0\4\x0a\0\0\2");
    world_delete(world);
}

TEST(test_a_denial_brings_the_record_that_lets_others_remember_it)
{
    struct world *world = world_new();

    world->dns.self = 9; /* nobody knows this peer yet */
    assert_int_equal(world_ask(world, "x.service.consul", A), DNS_UNKNOWN);
    world->answer[61] = world->answer[62] = world->answer[63] = world->answer[64] = 0; /* serial */
    assert_answer(world, "\x12\x34\x85\x03\0\1\0\0\0\1\0\0"
                         "\1x\7service\6consul\0\0\1\0\1"
                         "\xc0\x16\0\6\0\1\0\0\0\1\0\x23\xc0\x16\x0ahostmaster\xc0\x16"
                         "\0\0\0\0\0\0\x0e\x10\0\0\2\x58\0\1\x51\x80\0\0\0\1");
    world_delete(world);
}

TEST(test_no_name_is_denied_while_another_cell_is_silent)
{
    struct world *world = world_new();

    world_add(world, 2, "web-1", "web", "");
    world->dns.is_partial = true;
    assert_int_equal(world_ask(world, "web.service.consul", A), DNS_OK);
    assert_int_equal(world_ask(world, "db.service.consul", A), DNS_FAILURE);
    assert_int_equal(world_count(world, 1), 0);
    world_delete(world);
}

TEST(test_only_who_sends_opt_gets_one)
{
    struct world *world = world_new();

    assert_int_equal(world_ask(world, "b.node.consul", A + EDNS(4096)), DNS_OK);
    assert_int_equal(world_count(world, 2), 1);
    assert_memory_equal(world->answer + world->out.size - 11, "\0\0\x29\x04\xd0\0\0\0\0\0\0", 11);
    assert_int_equal(world_ask(world, "b.node.consul", A), DNS_OK);
    assert_int_equal(world_count(world, 2), 0);
    world_delete(world);
}

/* A query for b.node.consul whose byte at `at` is another. */
static enum dns_code ask_changed(struct world *world, size_t at, uint8_t value)
{
    uint8_t query[64];
    struct writer out = writer_over(query, sizeof(query));

    query_write(&out, "b.node.consul", A + EDNS(512));
    query[at] = value;
    return world_send(world, writer_done(&out), false);
}

TEST(test_what_is_wrong_with_a_query_is_told_by_its_code)
{
    struct world *world = world_new();

    assert_int_equal(ask_changed(world, 0, 0), DNS_OK);
    assert_int_equal(ask_changed(world, 2, 0x80), DNS_SILENCE); /* an answer */
    assert_int_equal(world->out.size, 0);
    assert_int_equal(ask_changed(world, 2, 0x28), DNS_UNSUPPORTED); /* an update */
    assert_int_equal(world->out.size, 12);
    assert_int_equal(ask_changed(world, 5, 2), DNS_MALFORMED); /* questions */
    assert_int_equal(ask_changed(world, 5, 0), DNS_MALFORMED);
    assert_int_equal(ask_changed(world, 11, 2), DNS_MALFORMED); /* additional records */
    assert_int_equal(ask_changed(world, 11, 0), DNS_MALFORMED); /* something follows the last */
    assert_int_equal(ask_changed(world, 9, 1), DNS_MALFORMED);
    assert_int_equal(ask_changed(world, 12, 0xc0), DNS_MALFORMED); /* a pointer to itself */
    assert_int_equal(ask_changed(world, 30, 3), DNS_REFUSED);      /* class CHAOS */
    assert_int_equal(ask_changed(world, 28, 252), DNS_REFUSED);    /* the whole zone */
    assert_int_equal(ask_changed(world, 21, 'k'), DNS_REFUSED);    /* another domain */
    assert_int_equal(world->answer[2] & 4, 0);                     /* of which we know nothing */
    assert_int_equal(ask_changed(world, 37, 1), DNS_VERSION);      /* EDNS 1 */
    assert_int_equal(world->answer[3] & 15, 0);
    assert_int_equal(world->answer[world->out.size - 6], 1); /* its upper bits */
    world_delete(world);
}

TEST(test_a_second_opt_is_malformed)
{
    struct world *world = world_new();
    uint8_t query[64];
    struct writer out = writer_over(query, sizeof(query));

    query_write(&out, "b.node.consul", A + EDNS(512));
    write_bytes(&out, query + out.size - 11, 11);
    query[11] = 2;
    assert_int_equal(world_send(world, writer_done(&out), false), DNS_MALFORMED);
    world_delete(world);
}

TEST(test_the_domain_names_this_peer_as_its_server)
{
    struct world *world = world_new();

    assert_int_equal(world_ask(world, "consul", 2), DNS_OK);
    assert_answer(world, "\x12\x34\x85\x00\0\1\0\1\0\0\0\1"
                         "\6consul\0\0\2\0\1"
                         "\xc0\x0c\0\2\0\1\0\0\0\5\0\x09\1a\4node\xc0\x0c"
                         "\xc0\x24\0\1\0\1\0\0\0\5\0\4\x0a\0\0\1");
    assert_int_equal(world_ask(world, "consul", 6), DNS_OK);
    assert_int_equal(world_count(world, 0), 1);
    assert_int_equal(world_ask(world, "consul", A), DNS_OK);
    assert_int_equal(world_count(world, 0), 0);
    assert_int_equal(world_count(world, 1), 1);
    world_delete(world);
}

TEST(test_domains)
{
    struct dns_domain domain;
    char deep[130];

    assert_true(dns_domain_read(slice_text("svc.example.net."), &domain));
    assert_int_equal(domain.labels, 3);
    assert_int_equal(domain.size, 17);
    memset(deep, 'a', sizeof(deep));
    for (size_t i = 60; i < sizeof(deep); i += 60)
        deep[i] = '.';
    assert_true(dns_domain_read(slice_of(deep, 126), &domain));
    assert_false(dns_domain_read(slice_of(deep, 127), &domain));
    assert_false(dns_domain_read(slice_text(""), &domain));
    assert_false(dns_domain_read(slice_text("."), &domain));
    assert_false(dns_domain_read(slice_text("a..b"), &domain));
    assert_false(dns_domain_read(slice_text("a.."), &domain));
}

/* --- whatever comes */

/* Follows a name as clients do; false: it leads nowhere. */
static bool name_is_sound(struct slice message, size_t *at)
{
    size_t here = *at, jumps = 0, size = 0;

    for (;;) {
        uint8_t label = here < message.size ? message.data[here] : 0xff;

        if (label >= 0xc0) {
            size_t to =
                here + 1 < message.size ? (label & 63u) << 8 | message.data[here + 1] : here;

            if (jumps++ == 0)
                *at = here + 2;
            if (to >= here || to < 12)
                return false;
            here = to;
            continue;
        }
        here += label + 1u;
        size += label + 1u;
        if (label > 63 || size > 255)
            return false;
        if (label == 0)
            break;
    }
    if (jumps == 0)
        *at = here;
    return true;
}

static void assert_sound(const struct world *world, struct slice query, size_t room)
{
    struct slice answer = writer_done(&world->out);
    unsigned count = world_count(world, 0) + world_count(world, 1) + world_count(world, 2);
    size_t at = 12;

    assert_true(answer.size >= 12 && answer.size <= room);
    assert_memory_equal(answer.data, query.data, 2);
    assert_int_equal(answer.data[2] & 0x80, 0x80);
    if (answer.data[5] == 1) {
        assert_true(name_is_sound(answer, &at));
        at += 4;
        assert_memory_equal(answer.data + 12, query.data + 12, at - 12);
    }
    for (unsigned i = 0; i < count; i++) {
        assert_true(name_is_sound(answer, &at));
        assert_true(at + 10 <= answer.size);
        at += 10u + ((size_t)answer.data[at + 8] << 8 | answer.data[at + 9]);
    }
    assert_int_equal(at, answer.size);
}

TEST(test_whatever_comes_the_answer_is_whole_and_within_its_bounds)
{
    static const char *names[] = {"web.service.consul",
                                  "_web._tcp.service.consul",
                                  "b.node.consul",
                                  "blue.web.service.consul",
                                  "consul",
                                  "0a000001.addr.consul"};
    static const uint32_t types[] = {A, AAAA, SRV, 255, 6, 2, SRV + EDNS(4096), A + EDNS(1)};
    struct world *world = world_new();
    unsigned seen[17] = {0};
    struct prng prng;
    char id[16];

    prng_init(&prng, 1);
    for (unsigned i = 0; i < 60; i++) {
        snprintf(id, sizeof(id), "10.1.0.%u", i);
        world_add(world, 1 + i % 2, id, "web", i % 3 ? id : "");
    }
    for (unsigned i = 0; i < MANGLED; i++) {
        uint8_t bytes[128], copy[128];
        struct writer out = writer_over(bytes, sizeof(bytes));
        bool is_stream = prng_chance(&prng, 1, 2);
        enum dns_code code;

        query_write(&out, names[prng_below(&prng, 6)], types[prng_below(&prng, 8)]);
        for (uint64_t n = prng_below(&prng, 4); n > 0; n--)
            bytes[prng_below(&prng, out.size)] = (uint8_t)prng_next(&prng);
        if (prng_chance(&prng, 1, 8))
            out.size = prng_below(&prng, out.size);
        memcpy(copy, bytes, sizeof(copy));
        code = world_send(world, writer_done(&out), is_stream);
        assert_memory_equal(copy, bytes, sizeof(copy));
        if (code != DNS_SILENCE)
            assert_sound(world, writer_done(&out), is_stream ? DNS_TCP_MAX : DNS_UDP_MAX);
        seen[code % 17] += code != DNS_SILENCE;
    }
    assert_true(seen[DNS_OK] && seen[DNS_MALFORMED] && seen[DNS_UNKNOWN] && seen[DNS_REFUSED]);
    assert_true(seen[DNS_VERSION] && seen[DNS_UNSUPPORTED]);
    world_delete(world);
}
