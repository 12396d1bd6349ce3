/* host_proxy_cache.c: answers that the cache has (proxy_visit.c decides), and clients that wait for
 * what another one asks for.
 *
 *   head --> waits --> head once more ...
 *        --> a copy is poured into down.out, a buffer after the other
 *        --> an instance, and what it says is taken in while it passes
 */
#include "host_proxy.h"

#define LINES_MAX 256u       /* bytes */
#define SLOW_US INSTANT_S(1) /* so long others wait for the rest of an answer that has begun */
#define WOKEN_MAX 64u        /* clients that go on in one turn of the loop */

/* Has the loop come to those who need not wait any longer. */
static void cache_wake(struct host_proxy *proxy)
{
    if (!list_is_empty(&proxy->woken))
        ev_feed_event(proxy->host->loop, &proxy->next, EV_CUSTOM);
}

void host_proxy_cache_next(struct host_proxy *proxy)
{
    struct list *link;

    for (unsigned i = 0; i < WOKEN_MAX && (link = list_pop_front(&proxy->woken)); i++)
        host_proxy_client_turn(list_entry(link, struct host_proxy_client, in_page));
    cache_wake(proxy);
}

enum proxy_cached host_proxy_cache_enter(struct host_proxy_client *client, struct proxy_head *head)
{
    struct host_proxy *proxy = client->proxy;
    struct proxy_ask ask = {.head = head,
                            .client = client->who.address,
                            .is_tls = client->who.is_tls,
                            .is_trusted = client->who.is_trusted,
                            .is_authenticated = client->is_authenticated,
                            .now = proxy->host->now};
    enum proxy_cached cached = proxy_cache_enter(proxy->table, &ask, &client->visit);

    if (cached == PROXY_CACHE_WAIT) {
        list_push_back(proxy_cache_waiting(&client->visit), &client->in_page);
        host_proxy_wait(proxy, &client->timed, PROXY_WAIT_COPY);
    }
    if (client->visit.wants_background)
        host_proxy_revalidate(client, head);
    return cached;
}

void host_proxy_cache_late(struct host_proxy_client *client)
{
    list_remove(&client->in_page);
    client->visit.is_alone = true;
}

void host_proxy_cache_look(struct host_proxy *proxy)
{
    list_each_safe (struct host_proxy_client, client, &proxy->waits[PROXY_WAIT_COPY],
                    timed.in_waits) {
        if (!instant_is_due(instant_add(client->timed.since, SLOW_US), proxy->host->now))
            return;
        if (proxy_cache_is_slow(&client->visit))
            host_proxy_client_late(client);
    }
}

/* --- a copy as an answer */

bool host_proxy_cache_pour(struct host_proxy_client *client)
{
    struct slice body;
    struct host_proxy_room *out;
    size_t size;

    if (!client->visit.is_told || client->is_head)
        return false;
    body = proxy_cache_body(&client->visit);
    size = body.size - client->poured;
    out = size > 0 ? host_proxy_room(client->down.rooms, &client->down.out) : NULL;
    if (!out)
        return false;
    size = size < HOST_PROXY_BYTES - out->size ? size : HOST_PROXY_BYTES - out->size;
    memcpy(out->bytes + out->size, body.data + client->poured, size);
    client->poured += size;
    out->ready = out->size = out->size + (uint32_t)size;
    return size > 0;
}

void host_proxy_cache_tell(struct host_proxy_client *client)
{
    struct host_proxy_room *out = host_proxy_room(client->down.rooms, &client->down.out);
    struct host *host = client->proxy->host;
    struct writer lines = writer_local(LINES_MAX), text;
    struct proxy_told told = {.is_closing = client->is_closing};
    unsigned status;

    client->is_answered = true;
    client->down.body = (struct proxy_body){.is_done = true};
    client->poured = 0;
    if (!out) {
        client->is_closing = true;
        return;
    }
    proxy_cache_lines(&client->visit, host->now, &lines);
    told.lines = writer_done(&lines);
    text = writer_over(out->bytes + out->size, HOST_PROXY_BYTES - out->size);
    status = proxy_cache_write(&client->visit, &told, &text);
    host_proxy_log_head(client, status, text.size);
    out->ready = out->size = out->size + (uint32_t)text.size;
    metric_add(&host->metrics, METRIC_PROXY_CACHED, !client->visit.is_background);
    (void)host_proxy_cache_pour(client);
}

bool host_proxy_cache_saves(struct host_proxy_client *client)
{
    if (!proxy_cache_saves(&client->visit, client->proxy->host->now))
        return false;
    host_proxy_room_drop(client->down.rooms, &client->down.out);
    host_proxy_cache_tell(client);
    return true;
}

/* --- the answer of an instance */

bool host_proxy_cache_answer(struct host_proxy_client *client, const struct proxy_head *head)
{
    struct host_proxy *proxy = client->proxy;
    const struct proxy_moment when = {client->server->asked, proxy->host->now,
                                      proxy->host->wall_ms};
    bool is_copy;

    if (!client->visit.page)
        return false;
    is_copy = proxy_cache_answer(&client->visit, head, &when, &proxy->woken);
    cache_wake(proxy);
    client->down.visit = client->visit.fill ? &client->visit : NULL;
    if (!is_copy)
        return false;
    host_proxy_took(&client->down, head->size);
    if (!client->down.body.is_done) { /* that of an error, which nobody gets to see */
        host_proxy_room_drop(client->down.rooms, &client->down.unread);
        host_proxy_server_free(client->server, PROXY_FAILED);
    }
    host_proxy_cache_tell(client);
    return true;
}

void host_proxy_cache_leave(struct host_proxy_client *client, bool is_whole)
{
    struct host_proxy *proxy = client->proxy;

    list_remove(&client->in_page);
    if (!client->visit.page)
        return;
    host_proxy_revalidate_end(client);
    client->down.visit = NULL;
    proxy_cache_leave(&client->visit, is_whole, &proxy->woken);
    cache_wake(proxy);
    metric_set(&proxy->host->metrics, METRIC_PROXY_CACHE_BYTES, proxy_cached_bytes(proxy->table));
}
