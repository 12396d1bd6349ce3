/* host_proxy_name.c: instances that registered with the name of a machine. A thread asks the
 * system, which may wait for many seconds; connections wait for it meanwhile, and those of the next
 * seconds take what it said. Whoever lets go of a question last frees it: a stop does not wait. */
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "host_proxy.h"
#include "net/host_socket.h"

#define KNOWN_US INSTANT_S(5) /* so long an address is not asked for again */
#define NAMES_MAX 256u        /* names that are remembered */

/* What the thread works at. */
struct question {
    atomic_uint holders; /* the loop and the thread */
    int done;            /* event descriptor: written when `address` is there */
    char name[HOST_PROXY_NAME_MAX];
    struct address address; /* family 0: there is none */
};

struct host_proxy_name {
    struct list in_names;
    struct host_proxy *proxy;
    char text[HOST_PROXY_NAME_MAX];
    struct address address; /* until then */
    instant until;
    ev_io io;
    struct question *question; /* NULL: none is open */
    struct list servers;       /* they wait for the answer */
};

static void question_drop(struct question *question)
{
    if (atomic_fetch_sub(&question->holders, 1) != 1)
        return;
    close(question->done);
    free(question);
}

static void *question_thread(void *context)
{
    struct question *question = context;
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM}, *found = NULL;
    uint64_t one = 1;

    if (getaddrinfo(question->name, NULL, &hints, &found) == 0)
        for (const struct addrinfo *at = found; at; at = at->ai_next) {
            struct sockaddr_storage storage = {0};

            memcpy(&storage, at->ai_addr, at->ai_addrlen);
            if (question->address.family == 0 || at->ai_family == AF_INET)
                question->address = host_socket_from(&storage);
            if (at->ai_family == AF_INET)
                break; /* most servers listen there */
        }
    if (found)
        freeaddrinfo(found);
    (void)!write(question->done, &one, sizeof one); /* a counter at zero always takes a one */
    question_drop(question);
    return NULL;
}

static void name_on_done(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_proxy_name *name = watcher->data;
    struct list servers, *link;

    (void)events;
    ev_io_stop(loop, watcher);
    name->address = name->question->address;
    name->until = name->address.family == 0 ? 0 : instant_add(name->proxy->host->now, KNOWN_US);
    question_drop(name->question);
    name->question = NULL;
    list_take_all(&servers, &name->servers); /* who fails may ask again */
    while ((link = list_pop_front(&servers)))
        host_proxy_server_named(list_entry(link, struct host_proxy_server, in_idle),
                                &name->address);
}

/* False: there is no memory, or no thread. */
static bool name_ask(struct host_proxy_name *name)
{
    struct question *question = calloc(1, sizeof *question);
    pthread_attr_t detached;
    pthread_t thread;
    bool is_started;

    if (!question)
        return false;
    memcpy(question->name, name->text, sizeof question->name);
    question->done = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    atomic_init(&question->holders, 2);
    (void)pthread_attr_init(&detached);
    (void)pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
    is_started =
        question->done >= 0 && pthread_create(&thread, &detached, question_thread, question) == 0;
    (void)pthread_attr_destroy(&detached);
    if (!is_started) {
        if (question->done >= 0)
            close(question->done);
        free(question);
        return false;
    }
    name->question = question;
    ev_io_init(&name->io, name_on_done, question->done, EV_READ);
    name->io.data = name;
    ev_io_start(name->proxy->host->loop, &name->io);
    return true;
}

static void name_free(struct host_proxy_name *name)
{
    if (name->question) {
        ev_io_stop(name->proxy->host->loop, &name->io);
        question_drop(name->question);
    }
    list_remove(&name->in_names);
    name->proxy->name_count--;
    free(name);
}

/* The name as it is remembered, or a new one in place of the oldest that nobody waits for. */
static struct host_proxy_name *name_take(struct host_proxy *proxy, struct slice text)
{
    struct host_proxy_name *name = NULL, *oldest = NULL;

    list_for_each (&proxy->names, link) {
        name = list_entry(link, struct host_proxy_name, in_names);
        if (slice_equal(slice_text(name->text), text))
            return name;
        if (!oldest && !name->question)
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

    if (!name)
        return STATUS_MEMORY;
    if (!name->question && name->until > proxy->host->now) {
        *address = name->address;
        return STATUS_OK;
    }
    if (!name->question && !name_ask(name))
        return STATUS_MEMORY;
    list_push_back(&name->servers, &server->in_idle);
    return STATUS_INCOMPLETE;
}

void host_proxy_names_close(struct host_proxy *proxy)
{
    struct list *link;

    while ((link = list_pop_front(&proxy->names)))
        name_free(list_entry(link, struct host_proxy_name, in_names));
}
