/* dns_fuzz.c: bytes as a DNS query, over UDP and TCP. Every answer is to that query, and its
 * records are well-formed and end where it ends. Both transports must agree. */
#include <stdio.h>
#include "bytes.h"
#include "catalog.h"
#include "dns.h"
#include "ensure.h"

#define INSTANCES 60u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint32_t fuzz_distance(const void *context, uint64_t id8)
{
    (void)context;
    return (uint32_t)id8 * 1000u;
}

/* Two peers; instances at them, at addresses of their own, and one that has only a name. */
static struct catalog *fuzz_catalog(void)
{
    static const char *const places[] = {"", "10.1.0.", "2001:db8::", "host-"};
    struct catalog *catalog = catalog_new();

    ensure(catalog);
    for (uint64_t id8 = 1; id8 <= 2; id8++)
        ensure(catalog_meet(
            catalog, &(struct catalog_peer){.id8 = id8,
                                            .name = label_make(slice_text(id8 == 1 ? "a" : "b")),
                                            .address = {4, {10, 0, 0, (uint8_t)id8}, 1},
                                            .is_alive = true}));
    for (unsigned i = 0; i < INSTANCES; i++) {
        uint8_t record[256], id = (uint8_t)i;
        struct writer out = writer_over(record, sizeof record);
        char place[32];

        snprintf(place, sizeof place, places[i % 4][0] ? "%s%u" : "%s", places[i % 4], i);
        service_write(&(struct service){.name = slice_text(i % 8 == 3 ? "db" : "web"),
                                        .address = slice_text(place),
                                        .port = (uint16_t)i,
                                        .tags = slice_text("\4blue")},
                      &out);
        ensure(catalog_take(catalog, &(struct message_service){.home = 1 + i % 2,
                                                               .id = slice_of(&id, 1),
                                                               .stamp = i + 1,
                                                               .record = writer_done(&out)}) ==
               STATUS_OK);
    }
    for (uint8_t i = 0; i < 3; i++) {
        static const char *const aliases[][2] = {{"to-web", "web.service.consul"},
                                                 {"to-none", "none.service.consul"},
                                                 {"loop", "loop.service.consul"}};
        uint8_t record[256], id = INSTANCES + i;
        struct writer out = writer_over(record, sizeof record);

        service_write(&(struct service){.name = slice_text(aliases[i][0]),
                                        .address = slice_text(aliases[i][1])},
                      &out);
        ensure(catalog_take(catalog, &(struct message_service){.home = 1,
                                                               .id = slice_of(&id, 1),
                                                               .stamp = id + 1u,
                                                               .record = writer_done(&out)}) ==
               STATUS_OK);
    }
    return catalog;
}

/* Reads a name, and returns its size without compression. */
static size_t fuzz_name(struct reader *in)
{
    size_t size = 1, start = in->at;

    for (uint8_t label; (label = read_u8(in)) != 0; size += label + 1u) {
        if (label >= 0xc0) {
            struct reader earlier = *in;

            earlier.at = (label & 63u) << 8 | read_u8(in);
            ensure(earlier.at >= 12 && earlier.at < start);
            return size - 1 + fuzz_name(&earlier);
        }
        ensure(label <= 63);
        (void)read_slice(in, label);
    }
    ensure(!in->is_bad);
    return size;
}

static void fuzz_record(struct reader *in)
{
    enum { A = 1, NS = 2, CNAME = 5, SOA = 6, AAAA = 28, SRV = 33 };
    unsigned type;
    size_t end;

    ensure(fuzz_name(in) <= 255);
    type = read_u16(in);
    (void)read_slice(in, 6);
    end = read_u16(in);
    end += in->at;
    (void)read_slice(in, type == A ? 4 : type == AAAA ? 16 : type == SRV ? 6 : 0);
    for (int names = type == SOA ? 2 : type == NS || type == CNAME || type == SRV; names-- > 0;)
        ensure(fuzz_name(in) <= 255);
    (void)read_slice(in, type == SOA ? 20 : 0);
    ensure(in->at == end);
}

static void fuzz_check(struct slice query, struct slice answer, size_t room)
{
    struct reader in = reader_over(answer);
    unsigned questions, records;

    ensure(answer.size <= room && query.size >= 12);
    ensure(read_u16(&in) == (query.data[0] << 8 | query.data[1]) && read_u16(&in) & 0x8000);
    questions = read_u16(&in);
    records = read_u16(&in);
    records += read_u16(&in);
    records += read_u16(&in);
    if (questions > 0) {
        ensure(fuzz_name(&in) <= 255);
        (void)read_u32(&in);
        ensure(memcmp(answer.data + 12, query.data + 12, in.at - 12) == 0);
    }
    for (unsigned i = 0; i < records; i++)
        fuzz_record(&in);
    ensure(reader_is_done(&in));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t room[2][DNS_TCP_MAX];
    enum dns_code codes[2];
    static struct dns dns;

    if (!dns.catalog) {
        dns = (struct dns){.catalog = fuzz_catalog(), .self = 1, .distance = fuzz_distance};
        dns.datacenter = slice_text("dc1");
        ensure(dns_domain_read(slice_text("consul"), &dns.domain));
    }
    for (unsigned is_stream = 0; is_stream < 2; is_stream++) {
        const struct dns_ask ask = {slice_of(data, size), is_stream, size};
        size_t max = is_stream ? DNS_TCP_MAX : DNS_UDP_MAX;
        struct writer out = writer_over(room[is_stream], max);

        codes[is_stream] = dns_answer(&dns, &ask, &out);
        if (codes[is_stream] != DNS_SILENCE)
            fuzz_check(ask.query, writer_done(&out), max);
    }
    /* Unless it is truncated, the UDP answer has the same flags and number of answer records. */
    if (codes[0] == DNS_SILENCE || !(room[0][2] & 2))
        ensure(codes[0] == codes[1] && (codes[0] == DNS_SILENCE || !memcmp(room[0], room[1], 8)));
    return 0;
}
