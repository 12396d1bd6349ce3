/* host_proxy_revalidate.c: revalidates a stale response in the background. The request comes from
 * an internal client on a socketpair, so it gets the same route options, load balancing, retries
 * and timeouts as any other. The response fills the cache on its way, and is then discarded here.
 */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "host_proxy.h"
#include "os/host_sys.h"

#define REVALIDATIONS_MAX 256u /* at once on one peer; each takes three file descriptors */

static void revalidate_on_read(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_proxy_client *client = watcher->data;
    SCRATCH uint8_t discarded[HOST_PROXY_ROOM];
    ssize_t size = host_sys_read(client->end.metrics, watcher->fd, discarded, sizeof discarded);

    (void)loop;
    (void)events;
    if (size == 0 || (size < 0 && errno != EAGAIN) ||
        (client->is_answered && !proxy_cache_is_filling(&client->visit)))
        host_proxy_client_free(client); /* the rest is of no use, and might never end */
}

/* Creates a socketpair, whose first socket can read the request. */
static bool revalidate_connect(const struct host_proxy *proxy, const struct proxy_head *head,
                               int pair[2])
{
    SCRATCH uint8_t buffer[PROXY_HEAD_MAX];
    struct writer request = writer_over(buffer, sizeof buffer);

    if (!proxy_cache_background_write(head, &request) ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
        return false;
    if (pair[1] < proxy->files_max && host_sys_write(&proxy->host->metrics, pair[1], buffer,
                                                     request.size) == (ssize_t)request.size)
        return true;
    close(pair[0]);
    close(pair[1]);
    return false;
}

void host_proxy_revalidate(struct host_proxy_client *client, const struct proxy_head *head)
{
    struct host_proxy *proxy = client->proxy;
    struct host_proxy_client *background;
    int pair[2];

    if (proxy->is_leaving || proxy->revalidations == REVALIDATIONS_MAX ||
        !revalidate_connect(proxy, head, pair))
        return;
    background = host_proxy_client_new(proxy, pair[0], &client->from, false);
    if (!background) {
        close(pair[1]);
        return;
    }
    background->who.is_tls = client->who.is_tls;
    background->is_counted = true;                     /* rate limits do not apply */
    background->is_known = background->is_lane = true; /* it is not a client's connection */
    metric_set(&proxy->host->metrics, METRIC_PROXY_CLIENTS, --proxy->count);
    proxy->revalidations++;
    proxy_cache_background_begin(&client->visit, proxy->host->now, &background->visit);
    ev_io_init(&background->sink, revalidate_on_read, pair[1], EV_READ);
    ev_set_priority(&background->sink, HOST_PRIORITY_REST);
    background->sink.data = background;
    ev_io_start(proxy->host->loop, &background->sink);
}

/* The client then reads the end of its connection, and is freed like any other. */
void host_proxy_revalidate_end(struct host_proxy_client *client)
{
    if (!ev_is_active(&client->sink))
        return;
    ev_io_stop(client->proxy->host->loop, &client->sink);
    close(client->sink.fd);
    client->proxy->revalidations--;
}
