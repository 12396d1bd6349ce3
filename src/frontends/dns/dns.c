/* dns.c: a query is read, and its answer put together.
 *
 *   id | flags | 4 counts | question | records | of which one may be OPT
 *
 * Whatever is no query is met with silence, or two servers could keep each other busy for ever. An
 * answer that does not fit is cut between two records and says so: the client comes again over TCP
 * (RFC 2181, 9). Additional records are left out before that. */
#include "dns_private.h"

#define FLAG_ANSWER 0x8000u
#define FLAG_OPCODE 0x7800u
#define FLAG_SURE 0x0400u /* "authoritative" */
#define FLAG_CUT 0x0200u
#define FLAG_RECURSE 0x0100u
#define OPT_SIZE 11u
#define OPT_DNSSEC 0x8000u
#define UDP_ROOM 512u /* of clients without EDNS */
#define CLASS_IN 1u
#define CLASS_ANY 255u
#define ALIASES_MAX 8u /* CNAME records in one answer; a longer chain counts as a loop */

bool dns_domain_read(struct slice text, struct dns_domain *domain)
{
    struct writer out = writer_over(domain->bytes, sizeof(domain->bytes));

    *domain = (struct dns_domain){0};
    if (!dns_write_host(&out, text) || out.size < 2)
        return false;
    domain->size = (uint8_t)out.size;
    for (size_t at = 0; domain->bytes[at] != 0; at += domain->bytes[at] + 1u)
        domain->labels++;
    return true;
}

/* --- reading */

struct slice dns_label(const struct dns_query *query, unsigned index)
{
    const uint8_t *label = query->question.data + query->labels[index];

    return slice_of(label + 1, label[0]);
}

static bool question_read(struct reader *in, struct dns_query *query)
{
    size_t begin = in->at, size;

    for (;;) {
        size = read_u8(in);
        if (in->is_bad || size > 63 || in->at - begin > 255)
            return false; /* nothing stands before it that a pointer could mean */
        if (size == 0)
            break;
        query->labels[query->label_count++] = (uint8_t)(in->at - 1 - begin);
        (void)read_slice(in, size);
    }
    query->type = read_u16(in);
    query->class = read_u16(in);
    if (!in->is_bad)
        query->question = slice_of(in->data + begin, in->at - begin);
    return !in->is_bad;
}

static void name_skip(struct reader *in)
{
    for (uint8_t size; (size = read_u8(in)) != 0;) {
        if (size >= 0xc0) {
            (void)read_u8(in);
            return;
        }
        in->is_bad |= size > 63;
        (void)read_slice(in, size);
    }
}

/* Reads a record of a query, of which only OPT matters. False: it must not be there. */
static bool record_read(struct reader *in, bool is_additional, struct dns_query *query)
{
    bool is_root = reader_left(in) > 0 && in->data[in->at] == 0;
    uint16_t type, class;
    uint32_t flags;

    name_skip(in);
    type = read_u16(in);
    class = read_u16(in);
    flags = read_u32(in);
    (void)read_slice(in, read_u16(in));
    if (in->is_bad || type != TYPE_OPT)
        return !in->is_bad;
    if (!is_root || !is_additional || query->has_opt)
        return false;
    query->has_opt = true;
    query->version = (uint8_t)(flags >> 16);
    query->wants_dnssec = flags & OPT_DNSSEC;
    query->room = class < UDP_ROOM ? UDP_ROOM : class > DNS_UDP_MAX ? DNS_UDP_MAX : class;
    return true;
}

static enum dns_code query_read(struct slice bytes, struct dns_query *query)
{
    struct reader in = reader_over(bytes);
    uint32_t questions, others, count;

    *query = (struct dns_query){.id = read_u16(&in), .room = UDP_ROOM};
    query->flags = read_u16(&in);
    questions = read_u16(&in);
    others = read_u16(&in);
    others += read_u16(&in);
    count = others + read_u16(&in);
    if (in.is_bad || query->flags & FLAG_ANSWER)
        return DNS_SILENCE;
    if (query->flags & FLAG_OPCODE)
        return DNS_UNSUPPORTED;
    if (questions != 1 || !question_read(&in, query))
        return DNS_MALFORMED;
    for (uint32_t i = 0; i < count; i++)
        if (!record_read(&in, i >= others, query))
            return DNS_MALFORMED;
    if (!reader_is_done(&in))
        return DNS_MALFORMED;
    return query->version == 0 ? DNS_OK : DNS_VERSION;
}

/* --- answering */

/* Tells how many labels of the question stand before the domain, -1: it is another one. */
static int labels_before(const struct dns_domain *domain, const struct dns_query *query)
{
    int count = (int)query->label_count - domain->labels;
    struct slice end;

    if (count < 0)
        return -1;
    end = slice_of(query->question.data + query->labels[count],
                   query->question.size - 4 - query->labels[count]); /* type and class */
    return service_name_compare(end, slice_of(domain->bytes, domain->size)) == 0 ? count : -1;
}

/* What there is to say of the domain itself. */
static void fill_domain(struct dns_reply *reply, uint16_t type)
{
    struct dns_server self = {.peer = catalog_peer(reply->dns->catalog, reply->dns->self)};

    if (type == TYPE_SOA || type == TYPE_ANY)
        reply->is_cut = !dns_write_soa(reply, false);
    if ((type != TYPE_NS && type != TYPE_ANY) || !self.peer || reply->is_cut)
        return;
    self.address = self.peer->address;
    reply->is_cut = !dns_write_ns(reply, &self);
    reply->section = 2;
    if (!reply->is_cut)
        (void)dns_write_address(reply, &self);
}

static void fill_servers(struct dns_reply *reply, struct dns_found *found, bool is_stream)
{
    bool is_srv = found->type == TYPE_SRV, fits = true;

    for (unsigned i = 0; i < found->count && fits; i++)
        fits = is_srv ? dns_write_srv(reply, &found->servers[i])
                      : dns_write_address(reply, &found->servers[i]);
    reply->is_cut = !fits && !is_stream; /* there is nowhere else to go from TCP */
    reply->section = 2;
    for (unsigned i = 0; i < found->count && fits && is_srv; i++)
        if (found->servers[i].address.family && !found->servers[i].is_again)
            fits = dns_write_address(reply, &found->servers[i]);
}

/* Writes the records of a name in the domain. If the name is an alias, it writes nothing and sets
 * found->host. */
static void fill_name(struct dns_reply *reply, const struct dns_query *query,
                      const struct dns_ask *ask, struct dns_found *found)
{
    int before = labels_before(&reply->dns->domain, query);

    if (before == 0) {
        found->is_known = true;
        found->host = SLICE_NONE;
        fill_domain(reply, query->type);
    } else {
        dns_find(reply->dns, query, ask->draw, (unsigned)before, found);
        fill_servers(reply, found, ask->is_stream);
    }
    reply->section = 0;
}

/* Answers as in RFC 1034, 4.3.2: a CNAME whose target is in the domain is followed. The response
 * code and the SOA record of a negative answer refer to the last name (RFC 6604, RFC 2308). */
static enum dns_code fill_chain(struct dns_reply *reply, struct dns_query query,
                                const struct dns_ask *ask)
{
    SCRATCH struct dns_found found;
    uint8_t buffer[255 + 4];
    uint16_t aliases = 0;

    for (;; aliases++) {
        struct writer target = writer_over(buffer, sizeof(buffer));
        struct reader in;

        fill_name(reply, &query, ask, &found);
        if (found.host.size == 0 || !dns_write_host(&target, found.host))
            break;
        if (aliases == ALIASES_MAX)
            return DNS_FAILURE;
        reply->is_cut = !dns_write_alias(reply, writer_done(&target));
        write_u16(&target, query.type);
        write_u16(&target, query.class);
        in = reader_over(writer_done(&target));
        query.label_count = 0;
        if (reply->is_cut || query.type == TYPE_CNAME || query.type == TYPE_ANY ||
            !question_read(&in, &query) || labels_before(&reply->dns->domain, &query) < 0)
            return DNS_OK;
    }
    reply->section = 1;
    if (reply->counts[0] == aliases && !reply->is_cut)
        reply->is_cut = !dns_write_soa(reply, true);
    return found.is_known ? DNS_OK : DNS_UNKNOWN;
}

static enum dns_code reply_fill(struct dns_reply *reply, const struct dns_query *query,
                                const struct dns_ask *ask)
{
    int before = labels_before(&reply->dns->domain, query);
    size_t size = reply->out->size;
    enum dns_code code;

    if (before < 0 || (query->class != CLASS_IN && query->class != CLASS_ANY) ||
        query->type == TYPE_IXFR || query->type == TYPE_AXFR)
        return DNS_REFUSED;
    if (reply->dns->is_blind)
        return DNS_FAILURE;
    reply->owner = HEAD_SIZE;
    reply->domain = (uint16_t)(HEAD_SIZE + query->labels[before]);
    code = fill_chain(reply, *query, ask);
    if (reply->dns->is_partial && code == DNS_UNKNOWN)
        code = DNS_FAILURE; /* resolvers would cache that the name does not exist */
    if (code == DNS_FAILURE) {
        reply->out->size = size;
        reply->counts[0] = reply->counts[1] = 0;
    }
    return code;
}

/* Writes OPT, if the client has sent one, and at last the head. */
static void reply_end(struct dns_reply *reply, const struct dns_query *query, enum dns_code code)
{
    /* No server has authority over all classes (RFC 1034, 3.7.1). */
    bool is_authoritative = (code == DNS_OK || code == DNS_UNKNOWN) && query->class == CLASS_IN;
    uint16_t flags =
        (uint16_t)(FLAG_ANSWER | (query->flags & (FLAG_OPCODE | FLAG_RECURSE)) | (code & 15u) |
                   (reply->is_cut ? FLAG_CUT : 0) | (is_authoritative ? FLAG_SURE : 0));
    struct writer head = writer_over(reply->out->data, HEAD_SIZE);

    if (query->has_opt) {
        reply->out->capacity += OPT_SIZE;
        write_u8(reply->out, 0);
        write_u16(reply->out, TYPE_OPT);
        write_u16(reply->out, DNS_UDP_MAX);
        write_u32(reply->out, (uint32_t)code >> 4 << 24 | (query->wants_dnssec ? OPT_DNSSEC : 0));
        write_u16(reply->out, 0);
        reply->counts[2]++;
    }
    write_u16(&head, query->id);
    write_u16(&head, flags);
    write_u16(&head, query->question.size > 0);
    for (unsigned i = 0; i < 3; i++)
        write_u16(&head, reply->counts[i]);
}

enum dns_code dns_answer(const struct dns *dns, const struct dns_ask *ask, struct writer *out)
{
    struct dns_reply reply = {.dns = dns, .out = out};
    struct dns_query query;
    enum dns_code code = query_read(ask->query, &query);
    size_t room = ask->is_stream ? DNS_TCP_MAX : query.room;

    if (code == DNS_SILENCE)
        return code;
    out->capacity = (room < out->capacity ? room : out->capacity) - (query.has_opt ? OPT_SIZE : 0);
    (void)write_room(out, HEAD_SIZE);
    write_slice(out, query.question);
    if (code == DNS_OK)
        code = reply_fill(&reply, &query, ask);
    reply_end(&reply, &query, code);
    return code;
}
