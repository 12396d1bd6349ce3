/* host_proxy_name.c: caches the addresses of instances that registered with a host name.
 * Connections to a name wait while it is looked up. */
#include <stdlib.h>

#include "host_proxy.h"
#include "net/host_resolve.h"

#define KNOWN_US INSTANT_S(5) /* so long an address is not asked for again */
#define NAMES_MAX 256u        /* names that are remembered */

struct host_proxy_name {
    struct list in_names;
    struct host_proxy *proxy;
    char text[HOST_PROXY_NAME_MAX];
    struct address address; /* until then */
    instant until;
    struct host_resolve *lookup; /* NULL: none is running */
    struct list servers;         /* they wait for the answer */
};

static void name_found(void *context, const struct address *addresses, uint32_t count)
{
    struct host_proxy_name *name = context;
    struct list servers;

    name->lookup = NULL;
    name->address = count > 0 ? addresses[0] : (struct address){0};
    for (uint32_t i = 1; i < count && name->address.family != 4; i++)
        if (addresses[i].family == 4) /* most servers listen on IPv4 */
            name->address = addresses[i];
    name->until = count == 0 ? 0 : instant_add(name->proxy->host->now, KNOWN_US);
    list_take_all(&servers, &name->servers); /* a connection that fails may look it up again */
    list_drain (struct host_proxy_server, server, &servers, in_idle)
        host_proxy_server_named(server, &name->address);
}

static void name_free(struct host_proxy_name *name)
{
    host_resolve_cancel(name->lookup);
    list_remove(&name->in_names);
    name->proxy->name_count--;
    free(name);
}

/* The name as it is remembered, or a new one in place of the oldest that nobody waits for. */
static struct host_proxy_name *name_take(struct host_proxy *proxy, struct slice text)
{
    struct host_proxy_name *name = NULL, *oldest = NULL;

    list_each (struct host_proxy_name, other, &proxy->names, in_names) {
        name = other;
        if (slice_equal(slice_text(name->text), text))
            return name;
        if (!oldest && !name->lookup)
            oldest = name;
    }
    if (proxy->name_count >= NAMES_MAX && oldest)
        name_free(oldest);
    name = text.size < sizeof name->text ? calloc(1, sizeof *name) : NULL;
    if (!name)
        return NULL;
    name->proxy = proxy;
    memcpy(name->text, text.data, text.size);
    list_init(&name->servers);
    list_push_back(&proxy->names, &name->in_names);
    proxy->name_count++;
    return name;
}

enum status host_proxy_name_find(struct host_proxy *proxy, struct slice text,
                                 struct host_proxy_server *server, struct address *address)
{
    struct host_proxy_name *name = name_take(proxy, text);
    const struct host_resolve_query query = {text, false, name_found, name};

    if (!name)
        return STATUS_MEMORY;
    if (!name->lookup && name->until > proxy->host->now) {
        *address = name->address;
        return STATUS_OK;
    }
    if (!name->lookup)
        name->lookup = host_resolve_start(proxy->host->loop, &query);
    if (!name->lookup)
        return STATUS_MEMORY;
    list_push_back(&name->servers, &server->in_idle);
    return STATUS_INCOMPLETE;
}

void host_proxy_names_close(struct host_proxy *proxy)
{
    list_drain (struct host_proxy_name, name, &proxy->names, in_names)
        name_free(name);
}
