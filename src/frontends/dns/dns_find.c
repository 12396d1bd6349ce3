/* dns_find.c: whom a name means, and which of them are told.
 *
 * Of addresses a client takes one, so it is told those of the nearest; of SRV records all, for it
 * balances by itself, and takes those it is not told of as gone: of more than fit, the same ones
 * by every peer and each time. Round trips below a millisecond are one, then each doubling counts:
 * what is noise must not send everybody to one instance. */
#include "dns_private.h"

#include "hash.h"
#include "prng.h"
#include "field.h"

/* --- whom to tell */

/* One that is busy is farther than all that are not. */
static uint64_t nearness(const struct dns *dns, const struct catalog_instance *instance,
                         struct prng *prng)
{
    bool is_busy = instance->load != LOAD_UNKNOWN && instance->load >= LOAD_BUSY;
    uint64_t step = is_busy ? 64 : 0;

    for (uint32_t ms = dns->distance(dns->context, instance->home) / 1000u; ms > 0; ms >>= 1)
        step++;
    return step << 56 | prng_next(prng) >> 8;
}

/* The name of a server in a number; where no name is told, its address. */
static uint64_t place_of(const struct dns_found *found, const struct dns_server *server)
{
    if (server->host.size > 0)
        return hash_xxh64(2, server->host.data, server->host.size);
    if (server->peer && found->type == TYPE_SRV)
        return hash_xxh64(1, &server->peer->id8, sizeof(server->peer->id8));
    return hash_xxh64(server->address.family, server->address.ip, sizeof(server->address.ip));
}

static void found_add(struct dns_found *found, const struct dns_server *server, uint64_t key)
{
    uint64_t place = place_of(found, server);
    uint64_t print = found->type == TYPE_SRV ? place + server->port : place;
    unsigned at = found->count;
    bool is_again = false;

    for (unsigned i = 0; i < found->count; i++) {
        if (found->prints[i] == print)
            return; /* equal records are one (RFC 2181, 5) */
        is_again |= found->places[i] == place;
    }
    if (at < found->max) {
        found->count++;
    } else { /* the farthest gives way */
        at = 0;
        for (unsigned i = 1; i < found->count; i++)
            at = found->keys[i] > found->keys[at] ? i : at;
        if (found->keys[at] <= key)
            return;
    }
    found->keys[at] = key;
    found->prints[at] = print;
    found->places[at] = place;
    found->servers[at] = *server;
    found->servers[at].is_again = is_again;
}

/* Adds what answers to the type that is asked for. */
static void found_offer(struct dns_found *found, const struct dns_server *server, uint64_t key)
{
    uint8_t family = server->address.family;

    found->has_address |= family != 0;
    if (found->type == TYPE_SRV) {
        if (server->is_service)
            found_add(found, server, key);
        return;
    }
    if (family == 0 && (found->host.size == 0 || key < found->host_key)) {
        found->host = server->host;
        found->host_key = key;
    }
    if ((family == 4 && (found->type == TYPE_A || found->type == TYPE_ANY)) ||
        (family == 6 && (found->type == TYPE_AAAA || found->type == TYPE_ANY)))
        found_add(found, server, key);
}

/* --- services */

/* Returns a string that a Consul registration has stored, or an empty slice. `field` is the compact
 * JSON that precedes the string. */
static struct slice extra_text(const struct service *service, const char *field)
{
    struct reader in = reader_over(service->meta);

    while (reader_left(&in) > 0) {
        struct slice name = read_slice(&in, read_u8(&in)), json = read_slice(&in, read_u16(&in));
        const uint8_t *start, *end;

        if (!slice_equal(name, slice_text(CONSUL_EXTRA)) ||
            !(start = memmem(json.data, json.size, field, strlen(field))))
            continue;
        start += strlen(field);
        end = memchr(start, '"', json.size - (size_t)(start - json.data));
        return end ? slice_of(start, (size_t)(end - start)) : SLICE_NONE;
    }
    return SLICE_NONE;
}

/* Finds the IP address, host name or peer at which clients reach an instance. As in Consul, the
 * tagged addresses take precedence, IPv6 first. Returns false if there is no usable address. */
static bool server_of(const struct dns *dns, const struct catalog_instance *instance, uint16_t type,
                      struct dns_server *server)
{
    const struct service *service = &instance->service;
    bool is_v6 = catalog_address(dns->catalog, instance).family == 6 && service->address.size > 0;
    struct slice host = SLICE_NONE;

    *server = (struct dns_server){
        .is_service = true,
        .port = service->port,
        .weight = service_weight(service, catalog_health(dns->catalog, instance))};
    if (type != TYPE_A)
        host = extra_text(service, "\"lan_ipv6\":{\"Address\":\"");
    /* An IPv6 Address is the default of lan_ipv6, so it also precedes lan_ipv4. */
    if (type == TYPE_A || (type != TYPE_AAAA && host.size == 0 && !is_v6))
        host = extra_text(service, "\"lan_ipv4\":{\"Address\":\"");
    if (host.size == 0)
        host = catalog_host(dns->catalog, instance);
    if (host.size > 0 && address_parse_host(host, &server->address))
        return true;
    if (host.size > 0) {
        server->address.family = 0;
        server->host = host;
        return !memchr(host.data, ':', host.size);
    }
    server->address = catalog_address(dns->catalog, instance);
    server->peer = catalog_peer(dns->catalog, instance->home);
    if (server->peer &&
        catalog_peer_named(dns->catalog, slice_of(server->peer->name.text,
                                                  server->peer->name.size)) != server->peer)
        server->peer = NULL; /* its name means another one */
    return server->address.family != 0;
}

/* Returns whether a name with dots ends in these labels, as "v1.2" ends in "2". They then form an
 * empty non-terminal, which exists although it has no records. */
static bool ends_in(struct slice name, struct slice end)
{
    size_t front = name.size > end.size + 1 ? name.size - end.size : 0;

    return front > 0 && name.data[front - 1] == '.' &&
           service_name_compare(slice_of(name.data + front, end.size), end) == 0;
}

static bool ends_a_tag(const struct service *service, struct slice end)
{
    struct reader in = reader_over(service->tags);

    while (reader_left(&in) > 0)
        if (ends_in(read_slice(&in, read_u8(&in)), end))
            return true;
    return false;
}

static void find_service(const struct dns *dns, struct slice name, struct slice tag, uint64_t draw,
                         struct dns_found *found)
{
    uint32_t count = catalog_count(dns->catalog);
    struct prng prng;

    prng_init(&prng, draw);
    for (uint32_t i = catalog_first(dns->catalog, name); i < count; i++) {
        const struct catalog_instance *instance = catalog_at(dns->catalog, i);
        struct dns_server server;

        if (service_name_compare(instance->service.name, name) != 0)
            break;
        if (tag.size > 0 && !service_has_tag(&instance->service, tag)) {
            found->is_known |= ends_a_tag(&instance->service, tag);
            continue;
        }
        found->is_known = true;
        if (instance->flags & SERVICE_DRAINING ||
            catalog_health(dns->catalog, instance) == HEALTH_CRITICAL ||
            !server_of(dns, instance, found->type, &server))
            continue;
        found_offer(found, &server,
                    found->type == TYPE_SRV ? catalog_name(instance->home, instance->id)
                                            : nearness(dns, instance, &prng));
    }
    if (found->has_address)
        found->host = SLICE_NONE; /* an alias stands alone (RFC 2181, 10.1) */
}

static struct slice without_bar(struct slice label)
{
    return slice_of(label.data + 1, label.size - 1);
}

/* Returns the first `count` labels, joined with dots in `buffer`. */
static struct slice labels_join(const struct dns_query *query, unsigned count, char buffer[256])
{
    size_t size = query->labels[count] - 1u;

    memcpy(buffer, dns_label(query, 0).data, size);
    for (unsigned i = 1; i < count; i++)
        buffer[query->labels[i] - 1] = '.';
    return slice_of(buffer, size);
}

/* Returns whether some name of the form _NAME._TAG exists. Every service has the tag "tcp". */
static bool is_tag_used(const struct catalog *catalog, struct slice tag)
{
    bool is_any = service_name_compare(tag, slice_text("tcp")) == 0;

    for (uint32_t i = 0; i < catalog_count(catalog); i++)
        if (is_any || service_has_tag(&catalog_at(catalog, i)->service, tag))
            return true;
    return is_any;
}

/* NAME | TAG.NAME | _NAME._tcp | _NAME._TAG; a tag may have dots. */
static void find_named(const struct dns *dns, const struct dns_query *query, uint64_t draw,
                       unsigned count, struct dns_found *found)
{
    struct slice name = dns_label(query, count - 1), first = dns_label(query, 0), tag = SLICE_NONE;
    char room[256];

    if (count >= 2 && dns_label(query, 1).data[0] == '_' && first.data[0] == '_') {
        tag = labels_join(query, count, room);
        tag = slice_of(tag.data + first.size + 2, tag.size - first.size - 2);
        name = without_bar(first);
        if (service_name_compare(tag, slice_text("tcp")) == 0)
            tag = SLICE_NONE;
    } else if (count > 1) {
        tag = labels_join(query, count - 1, room);
    }
    find_service(dns, name, tag, draw, found);
    if (!found->is_known && count == 1 && name.data[0] == '_')
        found->is_known = is_tag_used(dns->catalog, without_bar(name)); /* an empty non-terminal */
}

/* --- peers and addresses */

/* The name is an address in 8 or 32 hexadecimal digits. */
static void find_address(struct slice name, struct dns_found *found)
{
    struct dns_server server = {.address.family = name.size == 8 ? 4 : 6};

    if (name.size != 8 && name.size != 32)
        return;
    for (size_t i = 0; i < name.size / 2; i++) {
        uint64_t byte;

        if (field_hex(slice_of(name.data + 2 * i, 2), &byte) != 2)
            return;
        server.address.ip[i] = (uint8_t)byte;
    }
    found->is_known = true;
    found_offer(found, &server, 0);
}

/* Returns whether the name of an external node ends in these labels. */
static bool ends_a_node(const struct catalog *catalog, struct slice end)
{
    for (uint32_t i = 0; i < catalog_nodes(catalog); i++) {
        const struct service *node = &catalog_node_at(catalog, i)->service;

        if (node->address.size > 0 && ends_in(extra_text(node, "\"Node\":\""), end))
            return true;
    }
    return false;
}

/* Finds a peer or an external node, whose name may have dots. */
static void find_node(const struct catalog *catalog, const struct dns_query *query, unsigned count,
                      struct dns_found *found)
{
    char buffer[256];
    struct slice name = labels_join(query, count, buffer);
    const struct catalog_instance *node = catalog_external(catalog, catalog_external_home(name));
    struct dns_server server = {.peer = catalog_peer_named(catalog, name)};

    if (server.peer)
        server.address = server.peer->address;
    else if (node && !address_parse_host(node->service.address, &server.address))
        server = (struct dns_server){.host = node->service.address};
    found->is_known = server.peer || node || ends_a_node(catalog, name);
    if (server.address.family || server.host.size > 0)
        found_offer(found, &server, 0);
}

static bool label_is(const struct dns_query *query, unsigned count, struct slice text)
{
    return count > 0 && service_name_compare(dns_label(query, count - 1), text) == 0;
}

/* Leaves out the datacenter, which clients of Consul may name as "dc1" and as "dc1.dc". Returns how
 * many labels stand before it. */
static unsigned without_datacenter(const struct dns *dns, const struct dns_query *query,
                                   unsigned count)
{
    unsigned left = count - label_is(query, count, slice_text("dc"));

    return label_is(query, left, dns->datacenter) ? left - 1 : count;
}

static bool is_kind(const struct dns_query *query, unsigned count)
{
    return label_is(query, count, slice_text("service")) ||
           label_is(query, count, slice_text("node")) || label_is(query, count, slice_text("addr"));
}

void dns_find(const struct dns *dns, const struct dns_query *query, uint64_t draw, unsigned count,
              struct dns_found *found)
{
    if (!is_kind(query, count))
        count = without_datacenter(dns, query, count);
    /* Names end in these. */
    found->is_known =
        count == 0 || (count == 1 && (is_kind(query, 1) || label_is(query, 1, slice_text("dc"))));
    found->count = 0;
    found->type = query->type;
    found->max = query->type == TYPE_SRV ? DNS_SERVERS_MAX : DNS_NEAREST_MAX;
    found->has_address = false;
    found->host = SLICE_NONE;
    if (count > 1 && label_is(query, count, slice_text("service")))
        find_named(dns, query, draw, count - 1, found);
    else if (count > 1 && label_is(query, count, slice_text("node")))
        find_node(dns->catalog, query, count - 1, found);
    else if (count == 2 && is_kind(query, count))
        find_address(dns_label(query, 0), found);
}
