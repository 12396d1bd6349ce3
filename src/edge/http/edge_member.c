/* edge_member.c: where the listeners of other peers are that speak another protocol than HTTP. Each
 * peer names its own in a tag, `etcd=http://0.0.0.0:2379` (host_setup.c). */
#include "edge_http.h"
#include "hash.h"

struct slice edge_member_tag(const struct result_member *member, const char *name)
{
    struct reader tags = reader_over(member->tags);

    while (reader_left(&tags) > 0) {
        struct slice tag = read_slice(&tags, read_u8(&tags));

        if (slice_has_prefix(tag, slice_text(name)))
            return slice_of(tag.data + strlen(name), tag.size - strlen(name));
    }
    return SLICE_NONE;
}

static bool member_is_beside(const struct result_member *member, const struct result_member *self)
{
    return self && member->mesh.family == self->mesh.family &&
           memcmp(member->mesh.ip, self->mesh.ip, sizeof self->mesh.ip) == 0;
}

static bool member_is_local(const struct address *address)
{
    static const uint8_t v6[sizeof address->ip] = {[15] = 1};

    return address->family == 4 ? address->ip[0] == 127 : memcmp(address->ip, v6, sizeof v6) == 0;
}

/* One of loopback is for its own machine only, and one of every address is where the peer is. */
bool edge_member_listens(const struct result_member *member, const struct result_member *self,
                         const char *name, struct slice *scheme, struct address *at)
{
    static const uint8_t any[sizeof at->ip];
    struct slice url = edge_member_tag(member, name);
    struct address named;

    *scheme = url;
    scheme->size = 0;
    while (scheme->size < url.size && (scheme->size < 3 || url.data[scheme->size - 1] != '/' ||
                                       url.data[scheme->size - 2] != '/'))
        scheme->size++;
    if (url.size == 0 ||
        !address_parse(slice_of(url.data + scheme->size, url.size - scheme->size), &named) ||
        (member_is_local(&named) && !member_is_beside(member, self)))
        return false;
    *at = named;
    if (memcmp(named.ip, any, sizeof any) == 0)
        *at = member->mesh;
    at->port = named.port;
    return true;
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
