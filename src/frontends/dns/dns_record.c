/* dns_record.c: records in bytes. The owner of an answer is a pointer to an earlier name; a
 * target of SRV is written out (RFC 2782), and its address points back to it.
 *
 *   owner | type | class | TTL | size | data */
#include "dns_private.h"
#include "field.h"

#define NAME_POINTER 0xc000u
#define POINTER_MAX 0x3fffu
#define TTL_S 5u        /* an instance that fails is asked for so long */
#define TTL_DENIAL_S 1u /* one that comes is waited for so long */
#define REFRESH_S 3600u
#define RETRY_S 600u
#define EXPIRE_S 86400u

/* --- names */

static void write_text(struct writer *out, struct slice text)
{
    write_u8(out, (uint8_t)text.size);
    write_slice(out, text);
}

bool dns_write_host(struct writer *out, struct slice host)
{
    size_t begin = out->size, at = 0;

    if (host.size > 0 && host.data[host.size - 1] == '.')
        host.size--;
    while (at < host.size) {
        const uint8_t *dot = memchr(host.data + at, '.', host.size - at);
        size_t size = dot ? (size_t)(dot - host.data) - at : host.size - at;

        if (size == 0 || size > 63)
            return false;
        write_text(out, slice_of(host.data + at, size));
        at += size + 1;
    }
    write_u8(out, 0);
    return !out->is_full && out->size - begin <= 255 && at != host.size;
}

/* The name of a server, up to the domain: that of its peer, or its address in digits. */
static void write_server(struct writer *out, const struct dns_server *server)
{
    size_t size = server->address.family == 4 ? 4 : 16;
    char digits[2 * sizeof(server->address.ip)];

    if (server->peer) {
        write_text(out, slice_of(server->peer->name.text, server->peer->name.size));
        write_text(out, slice_text("node"));
        return;
    }
    field_put_hex(server->address.ip, size, digits);
    write_text(out, slice_of(digits, 2 * size));
    write_text(out, slice_text("addr"));
}

static void write_pointer(struct writer *out, uint16_t at)
{
    write_u16(out, (uint16_t)(NAME_POINTER | at));
}

/* --- records */

/* Begins a record after its owner, and returns the offset of its data. */
static size_t record_begin(struct writer *out, enum dns_type type, uint32_t ttl)
{
    write_u16(out, (uint16_t)type);
    write_u16(out, 1);
    write_u32(out, ttl);
    write_u16(out, 0);
    return out->size;
}

/* Ends the record that began at `begin`, with its data at `data`. */
static bool record_end(struct dns_reply *reply, size_t begin, size_t data)
{
    struct writer *out = reply->out;
    size_t size = out->size - data;

    if (out->is_full) {
        out->size = begin;
        out->is_full = false;
        return false;
    }
    out->data[data - 2] = (uint8_t)(size >> 8);
    out->data[data - 1] = (uint8_t)size;
    reply->counts[reply->section]++;
    return true;
}

bool dns_write_address(struct dns_reply *reply, const struct dns_server *server)
{
    struct writer *out = reply->out;
    bool is_v4 = server->address.family == 4;
    size_t begin = out->size, data;

    if (reply->section == 0) {
        write_pointer(out, reply->owner);
    } else if (server->named) {
        write_pointer(out, server->named);
    } else {
        write_server(out, server);
        write_pointer(out, reply->domain);
    }
    data = record_begin(out, is_v4 ? TYPE_A : TYPE_AAAA, TTL_S);
    write_bytes(out, server->address.ip, is_v4 ? 4 : 16);
    return record_end(reply, begin, data);
}

bool dns_write_srv(struct dns_reply *reply, struct dns_server *server)
{
    struct writer *out = reply->out;
    size_t begin = out->size, data;

    write_pointer(out, reply->owner);
    data = record_begin(out, TYPE_SRV, TTL_S);
    write_u16(out, 1); /* all have one priority */
    write_u16(out, server->weight);
    write_u16(out, server->port);
    server->named = out->size <= POINTER_MAX ? (uint16_t)out->size : 0;
    if (server->host.size > 0) {
        if (!dns_write_host(out, server->host) && !out->is_full) {
            out->size = begin; /* somebody registered what is no name: nobody could follow it */
            return true;
        }
    } else {
        write_server(out, server);
        write_bytes(out, reply->dns->domain.bytes, reply->dns->domain.size);
    }
    return record_end(reply, begin, data);
}

bool dns_write_alias(struct dns_reply *reply, struct slice name)
{
    struct writer *out = reply->out;
    size_t begin = out->size, data;

    write_pointer(out, reply->owner);
    data = record_begin(out, TYPE_CNAME,
                        0); /* remembered, it would hide the SRV records of its name */
    reply->owner = (uint16_t)data;
    write_slice(out, name);
    return record_end(reply, begin, data);
}

bool dns_write_ns(struct dns_reply *reply, struct dns_server *self)
{
    struct writer *out = reply->out;
    size_t begin = out->size, data;

    write_pointer(out, reply->domain);
    data = record_begin(out, TYPE_NS, TTL_S);
    self->named = (uint16_t)data;
    write_server(out, self);
    write_pointer(out, reply->domain);
    return record_end(reply, begin, data);
}

bool dns_write_soa(struct dns_reply *reply, bool is_denial)
{
    struct writer *out = reply->out;
    struct dns_server self = {.peer = catalog_peer(reply->dns->catalog, reply->dns->self)};
    size_t begin = out->size, data;

    write_pointer(out, reply->domain);
    data = record_begin(out, TYPE_SOA, is_denial ? TTL_DENIAL_S : TTL_S);
    if (self.peer)
        write_server(out, &self);
    write_pointer(out, reply->domain);
    write_text(out, slice_text("hostmaster"));
    write_pointer(out, reply->domain);
    write_u32(out, (uint32_t)catalog_changed(reply->dns->catalog, SLICE_NONE));
    write_u32(out, REFRESH_S);
    write_u32(out, RETRY_S);
    write_u32(out, EXPIRE_S);
    write_u32(out, TTL_DENIAL_S);
    return record_end(reply, begin, data);
}
