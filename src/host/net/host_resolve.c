/* host_resolve.c: each lookup has its own thread, because getaddrinfo may block for many seconds.
 * The loop and the thread share a reference count, so a stop does not wait for the thread. */
#include "host_resolve.h"

#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "bytes.h"
#include "ensure.h"
#include "hash.h"
#include "host_socket.h"

#define MESH_PORT 7440

struct host_resolve {
    atomic_uint holders; /* the loop, and the thread while it runs */
    int finished;        /* eventfd that is written when the addresses are complete */
    struct ev_loop *loop;
    ev_io io;
    struct host_resolve_query query;
    struct address addresses[SEEDS_MAX];
    uint32_t count;
    char names[];
};

bool host_resolve_literal(struct slice text, struct address *address)
{
    char full[80];
    bool is_bare_v6 = text.size != 0 && text.data[0] != '[' &&
                      memchr(text.data, ':', text.size) != memrchr(text.data, ':', text.size);

    if (address_parse(text, address))
        return true;
    if (text.size > 60)
        return false;
    snprintf(full, sizeof full, is_bare_v6 ? "[%.*s]:%u" : "%.*s:%u", (int)text.size,
             (const char *)text.data, MESH_PORT);
    return address_parse(slice_text(full), address);
}

static void resolve_add(struct host_resolve *resolve, const struct address *address)
{
    for (uint32_t i = 0; i < resolve->count; i++)
        if (address_equal(&resolve->addresses[i], address))
            return;
    if (resolve->count < SEEDS_MAX)
        resolve->addresses[resolve->count++] = *address;
}

static void resolve_name(struct host_resolve *resolve, const char *name, uint16_t port)
{
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM}, *found = NULL;

    if (getaddrinfo(name, NULL, &hints, &found) != 0)
        return;
    for (const struct addrinfo *at = found; at; at = at->ai_next) {
        struct sockaddr_storage storage = {0};
        struct address address;

        memcpy(&storage, at->ai_addr, at->ai_addrlen);
        address = host_socket_from(&storage);
        address.port = port;
        if (address.family != 0)
            resolve_add(resolve, &address);
    }
    freeaddrinfo(found);
}

/* Looks up "host" or "host:port". */
static void resolve_seed(struct host_resolve *resolve, char *text)
{
    char *colon = strchr(text, ':');
    struct address port = {.family = 4, .port = MESH_PORT};

    if (colon) {
        char probe[32];

        snprintf(probe, sizeof probe, "0.0.0.0%.16s", colon);
        if (!address_parse(slice_text(probe), &port))
            return;
        *colon = 0;
    }
    resolve_name(resolve, text, port.port);
}

/* Resolves a list of seeds. Unless it may block, it skips names, and then returns false. */
static bool resolve_seeds(struct host_resolve *resolve, bool may_block)
{
    char *copy = strdup(resolve->names), *rest = copy, *item;
    bool is_complete = true;

    ensure(copy != NULL);
    resolve->count = 0;
    while ((item = strsep(&rest, ","))) {
        struct address address;

        if (item[0] == 0)
            continue;
        if (host_resolve_literal(slice_text(item), &address))
            resolve_add(resolve, &address);
        else if (may_block)
            resolve_seed(resolve, item);
        else
            is_complete = false;
    }
    free(copy);
    return is_complete;
}

static void resolve_release(struct host_resolve *resolve)
{
    if (atomic_fetch_sub(&resolve->holders, 1) != 1)
        return;
    close(resolve->finished);
    free(resolve);
}

static void *resolve_thread(void *context)
{
    struct host_resolve *resolve = context;

    if (resolve->query.is_seeds)
        resolve_seeds(resolve, true);
    else
        resolve_name(resolve, resolve->names, 0);
    (void)eventfd_write(resolve->finished, 1);
    resolve_release(resolve);
    return NULL;
}

static bool resolve_spawn(struct host_resolve *resolve)
{
    pthread_t thread;

    atomic_store(&resolve->holders, 2);
    if (pthread_create(&thread, NULL, resolve_thread, resolve) != 0) {
        atomic_store(&resolve->holders, 1);
        return false;
    }
    pthread_detach(thread);
    return true;
}

static void resolve_on_finished(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_resolve *resolve = watcher->data;

    (void)events;
    ev_io_stop(loop, watcher);
    resolve->query.done(resolve->query.context, resolve->addresses, resolve->count);
    resolve_release(resolve);
}

struct host_resolve *host_resolve_start(struct ev_loop *loop,
                                        const struct host_resolve_query *query)
{
    struct host_resolve *resolve = calloc(1, sizeof *resolve + query->names.size + 1);

    if (!resolve)
        return NULL;
    resolve->finished = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (resolve->finished < 0) {
        free(resolve);
        return NULL;
    }
    atomic_init(&resolve->holders, 1);
    resolve->loop = loop;
    resolve->query = *query;
    if (query->names.size > 0)
        memcpy(resolve->names, query->names.data, query->names.size);
    if (query->is_seeds) {
        if (resolve_seeds(resolve, false) || !resolve_spawn(resolve))
            (void)eventfd_write(resolve->finished, 1);
    } else if (!resolve_spawn(resolve)) {
        resolve_release(resolve);
        return NULL;
    }
    ev_io_init(&resolve->io, resolve_on_finished, resolve->finished, EV_READ);
    resolve->io.data = resolve;
    ev_io_start(loop, &resolve->io);
    return resolve;
}

void host_resolve_cancel(struct host_resolve *resolve)
{
    if (!resolve)
        return;
    ev_io_stop(resolve->loop, &resolve->io);
    resolve_release(resolve);
}
