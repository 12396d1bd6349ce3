/* edge_peer.c: the settings of this peer, and the listeners of other peers. Each peer advertises
 * its listeners in member tags, such as `etcd=http://0.0.0.0:2379`. */
#include <stdio.h>

#include "edge_conn.h"
#include "files.h"
#include "hash.h"

bool edge_is_strong(const struct edge *edge, struct slice ns)
{
    return edge->config.ordered && edge->config.ordered(edge->config.context, ns);
}

int edge_database_number(const struct edge *edge, struct slice app, struct slice ns)
{
    struct slice first = slice_text(edge->config.resp_ns);
    unsigned number = 0;
    struct label name;

    if (app.size == 0 && slice_equal(ns, first))
        return 0;
    for (size_t i = 0; i < ns.size; i++) /* only the digits at its end count */
        number = ns.data[i] >= '0' && ns.data[i] <= '9' ? 10 * number + ns.data[i] - '0' : 0;
    name = app_database(app, first, number);
    return number <= DATABASE_LAST && slice_equal(label_slice(&name), ns) ? (int)number : -1;
}

bool edge_key_is_writable(const struct edge *edge, struct slice ns, struct slice key,
                          struct edge_fault *fault)
{
    /* A peer that is cut off may not know of a new bucket. A chunk that it stores has no effect,
     * but a setting or a lock would. */
    if (!file_key_is_internal(key) ||
        (!edge_is_strong(edge, ns) && (file_key_is_chunk(key) || file_key_is_marker(key))))
        return true;
    return edge_refuse(fault, PROBLEM_TYPE_MISMATCH,
                       "The key holds a part of a large file, or a setting of its bucket: use "
                       "/v1/files, S3 or `gossamer file`");
}

struct slice edge_setting_text(const struct edge *edge, const char *key)
{
    for (uint32_t i = 0; i < edge->config.setting_count; i++)
        if (edge->config.settings[i].count > 0 && strcmp(edge->config.settings[i].key, key) == 0)
            return slice_text(edge->config.settings[i].items[0]);
    return SLICE_NONE;
}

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

static bool member_shares_host(const struct result_member *member, const struct result_member *self)
{
    return self && member->mesh.family == self->mesh.family &&
           memcmp(member->mesh.ip, self->mesh.ip, sizeof self->mesh.ip) == 0;
}

/* A loopback listener serves only its own machine. A wildcard stands for the member's address. */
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
        (address_is_loopback(&named) && !member_shares_host(member, self)))
        return false;
    *at = named;
    if (memcmp(named.ip, any, sizeof any) == 0)
        *at = member->mesh;
    at->port = named.port;
    return true;
}
