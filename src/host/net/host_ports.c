/* host_ports.c: decides whether an address belongs to a service other than an application's own.
 * The decision is made for the resolved address of each connection, so it holds for redirects,
 * host names and registrations in any order.
 *
 * A server may listen on all addresses of its machine, so all addresses of this machine count as
 * one, and a registered loopback address stands for the machine of the instance's peer. */
#include "host_ports.h"

#include <ctype.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

#include "host_resolve.h"
#include "host_socket.h"
#include "token.h"

#define PORTS_REFRESH_US INSTANT_S(5) /* a host name or an interface is then looked up again */
#define PORTS_UNUSED_US INSTANT_S(60) /* a name that is no longer registered is then forgotten */
#define PORTS_ADDRESSES_MAX 16u       /* of one name */
#define PORTS_LOOKUPS_MAX 16u         /* at once; each needs a thread */

/* A host name with which an instance is registered. */
struct ports_name {
    struct list in_names;
    struct host_ports *ports;
    struct host_resolve *lookup;  /* NULL: none is running */
    instant resolved_at, seen_at; /* the first is 0 until the first lookup has finished */
    uint32_t count;
    struct address addresses[PORTS_ADDRESSES_MAX];
    char text[UINT8_MAX + 1];
};

struct host_ports {
    struct host *host;
    uint8_t listeners[(UINT16_MAX + 1) / 8]; /* a bit for each TCP port of this peer */
    struct ifaddrs *interfaces;              /* owned */
    instant interfaces_at;
    struct list names;
    unsigned lookups;
    uint64_t resolutions;
    ev_timer timer;
};

/* --- machines */

static bool ports_same_ip(const struct address *a, const struct address *b)
{
    return a->family == b->family && memcmp(a->ip, b->ip, a->family == 4 ? 4 : sizeof a->ip) == 0;
}

static struct address ports_address(const struct sockaddr *from)
{
    struct sockaddr_storage storage = {0};

    if (from && (from->sa_family == AF_INET || from->sa_family == AF_INET6))
        memcpy(&storage, from,
               from->sa_family == AF_INET ? sizeof(struct sockaddr_in)
                                          : sizeof(struct sockaddr_in6));
    return host_socket_from(&storage);
}

/* A connection to the unspecified address reaches this machine too. */
static bool ports_is_loopback(const struct address *address)
{
    return address_is_loopback(address) ||
           ports_same_ip(address, &(struct address){.family = address->family});
}

static bool ports_is_local(struct host_ports *ports, const struct address *address)
{
    struct ifaddrs *fresh;

    if (ports_is_loopback(address))
        return true;
    if ((!ports->interfaces || ports->host->now - ports->interfaces_at > PORTS_REFRESH_US) &&
        getifaddrs(&fresh) == 0) {
        freeifaddrs(ports->interfaces);
        ports->interfaces = fresh;
        ports->interfaces_at = ports->host->now;
    }
    for (const struct ifaddrs *at = ports->interfaces; at; at = at->ifa_next) {
        struct address own = ports_address(at->ifa_addr);

        if (ports_same_ip(&own, address))
            return true;
    }
    return false;
}

static bool ports_same_machine(struct host_ports *ports, const struct address *a,
                               const struct address *b)
{
    return ports_same_ip(a, b) || (ports_is_local(ports, a) && ports_is_local(ports, b));
}

/* Returns the machine that an address means in a registration at the peer `home`. */
static struct address ports_machine(const struct host_ports *ports, struct address address,
                                    uint64_t home)
{
    const struct catalog_peer *peer = catalog_peer(node_catalog(ports->host->node), home);

    return peer && home != id_prefix(node_self(ports->host->node)) && ports_is_loopback(&address)
               ? peer->address
               : address;
}

/* Reads a host that needs no lookup: none, localhost, or an IP address in any notation. */
static bool ports_parse(struct slice host, struct address *address)
{
    char text[UINT8_MAX + 1];
    struct addrinfo *found;

    (void)snprintf(text, sizeof text, "%.*s", (int)host.size, (const char *)host.data);
    *address = (struct address){.family = 4};
    if (host.size == 0 || strcasecmp(text, "localhost") == 0)
        return true;
    if (getaddrinfo(text, NULL, &(struct addrinfo){.ai_flags = AI_NUMERICHOST}, &found) != 0)
        return false;
    *address = ports_address(found->ai_addr);
    freeaddrinfo(found);
    return true;
}

/* --- host names */

/* After a failed lookup, the name keeps its earlier addresses. */
static void ports_resolved(void *context, const struct address *addresses, uint32_t count)
{
    struct ports_name *name = context;

    name->lookup = NULL;
    name->resolved_at = name->ports->host->now;
    name->ports->lookups--;
    name->ports->resolutions++;
    if (count == 0)
        return;
    name->count = count < PORTS_ADDRESSES_MAX ? count : PORTS_ADDRESSES_MAX;
    memcpy(name->addresses, addresses, name->count * sizeof *addresses);
}

/* Returns what is known about a name, and refreshes that in the background. NULL: nothing yet. */
static const struct ports_name *ports_name(struct host_ports *ports, struct slice text)
{
    struct ports_name *name = NULL;
    instant now = ports->host->now;

    list_each (struct ports_name, other, &ports->names, in_names)
        if (slice_equal(slice_text(other->text), text))
            name = other;
    if (!name && (name = calloc(1, sizeof *name))) {
        name->ports = ports;
        memcpy(name->text, text.data, text.size);
        list_push_back(&ports->names, &name->in_names);
    }
    if (!name)
        return NULL;
    name->seen_at = now;
    if (!name->lookup && ports->lookups < PORTS_LOOKUPS_MAX &&
        (name->resolved_at == 0 || now - name->resolved_at > PORTS_REFRESH_US)) {
        name->lookup = host_resolve_start(
            ports->host->loop, &(struct host_resolve_query){text, false, ports_resolved, name});
        ports->lookups += name->lookup != NULL;
    }
    return name->resolved_at != 0 ? name : NULL;
}

static void ports_name_free(struct ports_name *name)
{
    name->ports->lookups -= name->lookup != NULL;
    host_resolve_cancel(name->lookup);
    list_remove(&name->in_names);
    free(name);
}

/* --- the decision */

/* The service of an application stays restricted after its tokens have been revoked. */
static bool ports_is_app(const struct host_ports *ports, struct slice service)
{
    const struct node *node = ports->host->node;
    struct label name = {.size = (uint8_t)service.size}, keys;

    if (service.size > APP_NAME_MAX)
        return false;
    for (size_t i = 0; i < service.size; i++)
        name.text[i] = (char)tolower(service.data[i]);
    keys = app_namespace(label_slice(&name), APP_KEYS);
    return app_has_tokens(node_tokens(node), label_slice(&name),
                          node_is_ordered(node, label_slice(&keys)));
}

static bool ports_is_rival(const struct catalog_instance *other, struct slice service,
                           uint16_t port)
{
    return other->service.port == port && service_name_compare(other->service.name, service) != 0;
}

/* Returns OK if an instance is on the machine `to`, MISSING if it is not, and INCOMPLETE if its
 * name has not been resolved yet. */
static enum status ports_is_at(struct host_ports *ports, const struct catalog_instance *instance,
                               const struct address *to)
{
    struct slice host = catalog_host(node_catalog(ports->host->node), instance);
    struct ports_name literal = {.count = 1};
    const struct ports_name *name =
        ports_parse(host, literal.addresses) ? &literal : ports_name(ports, host);

    for (uint32_t i = 0; name && i < name->count; i++) {
        struct address machine = ports_machine(ports, name->addresses[i], instance->home);

        if (ports_same_machine(ports, &machine, to))
            return STATUS_OK;
    }
    return name ? STATUS_MISSING : STATUS_INCOMPLETE;
}

/* Returns whether this peer listens on a port, which includes those of TCP routes. */
static bool ports_is_own(const struct host_ports *ports, uint16_t port)
{
    const struct catalog *catalog = node_catalog(ports->host->node);

    for (uint32_t i = 0; i < catalog_routes(catalog); i++)
        if (route_read(&catalog_route(catalog, i)->service).port == port)
            return true;
    return ports->listeners[port / 8] >> port % 8 & 1;
}

/* Peers announce only their mesh and HTTP ports. Another peer is assumed to have the listeners of
 * this one too, unless it has accepted a registration of the service with that port. */
static bool ports_is_listener(struct host_ports *ports, struct slice service,
                              const struct address *to)
{
    const struct catalog *catalog = node_catalog(ports->host->node);
    bool is_own = ports_is_own(ports, to->port), is_assumed = false;
    struct address http;

    if (is_own && ports_is_local(ports, to))
        return true;
    for (uint32_t i = 0; node_http_at(ports->host->node, i, &http); i++)
        if (http.family != 0 && http.port == to->port && ports_same_machine(ports, &http, to))
            return true;
    catalog_peer_each (peer, catalog) {
        if (peer->address.port == to->port && ports_same_machine(ports, &peer->address, to))
            return true;
        is_assumed |= is_own && ports_same_ip(&peer->address, to);
    }
    for (uint32_t i = 0; is_assumed && i < catalog_count(catalog); i++) {
        const struct catalog_instance *own = catalog_at(catalog, i);
        const struct catalog_peer *home = catalog_peer(catalog, own->home);

        is_assumed = own->service.port != to->port || ports_is_rival(own, service, to->port) ||
                     !home || !ports_same_ip(&home->address, to);
    }
    return is_assumed;
}

static bool ports_has_name(const struct host_ports *ports, const struct catalog_instance *instance)
{
    struct address address;

    return !ports_parse(catalog_host(node_catalog(ports->host->node), instance), &address);
}

/* Returns whether a service has registered `to` by its address. That registration was checked for
 * conflicts, whereas one with a host name could not be. Another application's host name therefore
 * does not take the port away. */
static bool ports_is_held(struct host_ports *ports, struct slice service, const struct address *to)
{
    catalog_each (own, node_catalog(ports->host->node))
        if (own->service.port == to->port && !ports_is_rival(own, service, to->port) &&
            !ports_has_name(ports, own) && ports_is_at(ports, own, to) == STATUS_OK)
            return true;
    return false;
}

#define PORTS_TAKEN "has a port that another service has registered"

/* `if_unknown` is the result while the host name of another instance is being looked up. */
static const char *ports_check(struct host_ports *ports, struct slice service,
                               const struct address *to, const char *if_unknown)
{
    const char *refusal = NULL;

    if (to->port == 0 || !ports_is_app(ports, service))
        return NULL;
    if (ports_is_listener(ports, service, to))
        return "has a port on which a peer listens";
    catalog_each (other, node_catalog(ports->host->node)) {
        enum status status = ports_is_rival(other, service, to->port)
                                 ? ports_is_at(ports, other, to)
                                 : STATUS_MISSING;

        if (status != STATUS_MISSING && ports_has_name(ports, other) &&
            ports_is_app(ports, other->service.name) && ports_is_held(ports, service, to))
            continue;
        if (status == STATUS_OK)
            return PORTS_TAKEN;
        refusal = status == STATUS_INCOMPLETE ? if_unknown : refusal;
    }
    return refusal;
}

const char *host_ports_refusal(struct host_ports *ports, struct slice service,
                               const struct address *to)
{
    struct sockaddr_storage storage;
    struct address plain = *to;

    if (to->family == 6 && host_socket_to(to, AF_INET6, &storage) > 0)
        plain = host_socket_from(&storage); /* it may be a mapped IPv4 address */
    return ports_check(ports, service, &plain,
                       "cannot be used until the host name of another service has been resolved");
}

const char *host_ports_conflict(void *context, const struct service *service, uint64_t home)
{
    struct host_ports *ports = ((struct host *)context)->ports;
    const struct catalog *catalog = node_catalog(ports->host->node);
    struct address to;

    if (!ports_is_app(ports, service->name))
        return NULL;
    if (ports_parse(service->address, &to)) {
        to = ports_machine(ports, to, home);
        to.port = service->port;
        return ports_check(ports, service->name, &to, NULL);
    }
    catalog_each (other, catalog)
        if (service->port != 0 && ports_is_rival(other, service->name, service->port) &&
            service_name_compare(catalog_host(catalog, other), service->address) == 0)
            return PORTS_TAKEN;
    return NULL;
}

uint64_t host_ports_version(const struct host_ports *ports)
{
    const struct node *node = ports->host->node;

    return catalog_changed(node_catalog(node), SLICE_NONE) + ports->resolutions +
           tokens_version(node_tokens(node));
}

/* --- opening and closing */

/* Resolves a name in advance if an application uses the same port, so that no request fails. */
static void ports_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_ports *ports = watcher->data;
    const struct catalog *catalog = node_catalog(ports->host->node);
    uint8_t used[sizeof ports->listeners] = {0};
    struct slice last = SLICE_NONE;
    bool is_app = false;
    struct address address;

    (void)loop;
    (void)events;
    catalog_each (instance, catalog) {
        if (service_name_compare(instance->service.name, last) != 0)
            is_app = ports_is_app(ports, last = instance->service.name);
        used[instance->service.port / 8] |= (uint8_t)(is_app << instance->service.port % 8);
    }
    catalog_each (instance, catalog)
        if (used[instance->service.port / 8] >> instance->service.port % 8 & 1 &&
            !ports_parse(catalog_host(catalog, instance), &address))
            (void)ports_name(ports, catalog_host(catalog, instance));
    list_each_safe (struct ports_name, name, &ports->names, in_names)
        if (ports->host->now - name->seen_at > PORTS_UNUSED_US)
            ports_name_free(name);
}

static void ports_add(struct host_ports *ports, uint16_t port)
{
    ports->listeners[port / 8] |= (uint8_t)(1u << port % 8);
}

struct host_ports *host_ports_open(struct host *host, const struct host_sockets *sockets)
{
    struct host_ports *ports = calloc(1, sizeof *ports);

    if (!ports)
        return NULL;
    ports->host = host;
    list_init(&ports->names);
    array_each (const struct address, at, sockets->mesh, sockets->mesh_count)
        ports_add(ports, at->port);
    array_each (const struct host_endpoint, at, sockets->http_at, sockets->http_count)
        ports_add(ports, at->address.port);
    array_each (const struct address, at, sockets->dns, sockets->dns_count)
        ports_add(ports, at->port);
    array_each (const struct address, at, sockets->proxy, sockets->proxy_count)
        ports_add(ports, at->port);
    ev_timer_init(&ports->timer, ports_on_timer, 1., 1.);
    ports->timer.data = ports;
    ev_timer_start(host->loop, &ports->timer);
    return ports;
}

void host_ports_close(struct host_ports *ports)
{
    if (!ports)
        return;
    ev_timer_stop(ports->host->loop, &ports->timer);
    list_each_safe (struct ports_name, name, &ports->names, in_names)
        ports_name_free(name);
    freeifaddrs(ports->interfaces);
    free(ports);
}
