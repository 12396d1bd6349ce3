/* edge_name.c: the namespace and the key that a request names, and copies of what it says. */
#include <stdlib.h>
#include "catalog.h"
#include "edge_http.h"
#include "ensure.h"
#include "field.h"
#include "hash.h"
#include "keyname.h"

struct slice edge_call_copy(struct edge_call *call, struct slice bytes)
{
    struct buffer *text = &call->slot->base.text;
    struct slice copy = {text->data + text->size, bytes.size};

    ensure(text->data && bytes.size <= text->capacity - text->size);
    if (bytes.size)
        memcpy(text->data + text->size, bytes.data, bytes.size);
    text->size += bytes.size;
    return copy;
}

void *edge_call_state(struct edge_call *call, size_t size)
{
    call->slot->route_data = calloc(1, size);
    if (!call->slot->route_data)
        (void)edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    return call->slot->route_data;
}

void edge_call_home(struct edge_call *call, uint64_t id8)
{
    uint8_t id[8];
    char home[2 * sizeof id];

    bytes_store_u64(id, id8);
    field_put_hex(id, sizeof id, home);
    call->op->service.peer = edge_call_copy(call, slice_of(home, sizeof home));
}

bool edge_call_has_port(struct edge_call *call)
{
    const struct edge_config *config = &call->edge->config;
    const struct op_service *write = &call->op->service;
    struct service service;
    const char *reason =
        config->ports && write->step == SERVICE_PUT && service_read(write->record, &service)
            ? config->ports(config->context, &service, write->home ? write->home : config->id8)
            : NULL;

    return !reason || edge_refuse(call->fault, PROBLEM_CONFLICT, "the instance ", reason);
}

bool edge_instance_has_moved(const struct catalog_instance *removed,
                             const struct catalog_instance *live)
{
    struct slice host = removed->service.address;
    struct address address;

    return host.size > 0 && slice_equal(host, live->service.address) &&
           removed->service.port == live->service.port &&
           !slice_equal(host, slice_text("localhost")) &&
           !(address_parse_host(host, &address) && address_is_loopback(&address));
}

bool edge_sees_service(const struct http_slot *slot, struct slice name)
{
    return slot->app.size == 0 || service_name_compare(slot->app, name) == 0;
}

bool edge_may_use_service(struct edge_call *call, struct slice name)
{
    char app[APP_NAME_MAX + 1];

    call->slot->serves_apps = true;
    return edge_sees_service(call->slot, name) ||
           edge_refuse(call->fault, PROBLEM_FORBIDDEN, "this token is limited to the service ",
                       edge_text_copy(app, sizeof app, call->slot->app));
}

void edge_instance_missing(struct edge_call *call, const char *what, struct slice id,
                           const struct catalog_instance *other)
{
    const struct catalog_peer *home = catalog_peer(call->edge->config.catalog, other->home);
    char wanted[SERVICE_ID_MAX + 1], name[SERVICE_ID_MAX + 1], peer[sizeof home->name.text + 1];

    edge_text_copy(peer, sizeof peer,
                   home ? slice_of(home->name.text, home->name.size) : SLICE_NONE);
    (void)edge_call_fault(call, PROBLEM_NOT_FOUND, "Unknown ", what, " ID \"",
                          edge_text_copy(wanted, sizeof wanted, id), "\" at this peer; peer ", peer,
                          " has one, which may belong to another machine");
    if (other->is_remote) {
        edge_fault_hint(call->fault, "that peer is in another cell; send the request there", NULL);
        return;
    }
    edge_fault_hint(call->fault, "send the request to that peer, or name the instance, as in ",
                    "`gossamer service remove ", edge_text_copy(name, sizeof name, other->id), "@",
                    peer, "`", NULL);
}

bool edge_path_ns(struct edge_call *call, struct slice raw, struct slice *ns)
{
    if (!edge_ns_check(call->fault, raw))
        return false;
    *ns = edge_call_copy(call, raw);
    return true;
}

bool edge_call_ns(struct edge_call *call)
{
    if (!edge_path_ns(call, call->parts[0], &call->slot->ns))
        return false;
    call->op->ns = call->slot->ns;
    return true;
}

bool edge_call_key(struct edge_call *call, struct slice *key)
{
    uint8_t room[KEY_SIZE_MAX];
    struct slice name;

    if (key->size == 0)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "the key is empty");
    if (!keyname_of(*key, room, &name))
        return edge_refuse(call->fault, PROBLEM_URI_TOO_LONG, "a key may have at most 1024 bytes",
                           key->size > KEY_SIZE_MAX ? "" : "; the bytes 0 and 1 count twice");
    *key = name.data == room ? edge_call_copy(call, name) : name;
    return true;
}

bool edge_path_key(struct edge_call *call, struct slice raw, struct slice *key)
{
    if (!edge_percent_decode(&call->slot->base.text, raw, '+', key))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "invalid percent-encoding in the key");
    return edge_call_key(call, key);
}

struct slice edge_consul_ns(const struct edge *edge)
{
    const struct edge_config *config = &edge->config;

    if (config->consul_ns)
        return slice_text(config->consul_ns);
    if (config->ordered && config->ordered(config->context, slice_text(CONSUL_KV_NS)))
        return slice_text(CONSUL_KV_NS);
    return !config->joined || config->joined(config->context) ? slice_text("default") : SLICE_NONE;
}
