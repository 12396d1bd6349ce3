/* host_dns_conn.c: DNS over TCP (RFC 7766): queries one after the other, each behind two bytes that
 * tell its size, and answers likewise, each in one piece. While a client does not take an answer
 * its next query waits unread, so a connection holds one answer and the start of one query. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "host_dns.h"
#include "os/host_files.h"
#include "os/host_sys.h"
#include "core/host_watch.h"

#define ACCEPTS_MAX 16u /* per turn and listener */

struct host_dns_conn {
    ev_io io;
    struct host_dns *dns;
    struct list in_conns;
    instant last;  /* it came, or sent a complete query */
    bool is_ended; /* it sends no more */
    struct buffer unsent;
    size_t size; /* bytes in `query` */
    uint8_t query[2 + HOST_DNS_QUERY_MAX];
};

static void dns_conn_free(struct host_dns_conn *conn)
{
    struct host_dns *dns = conn->dns;

    ev_io_stop(dns->host->loop, &conn->io);
    close(conn->io.fd);
    list_remove(&conn->in_conns);
    metric_set(&dns->host->metrics, METRIC_DNS_CONNECTIONS, --dns->conn_count);
    buffer_close(&conn->unsent);
    free(conn);
}

/* Sends what there is, or keeps what the socket does not take now. False: the client is gone. */
static bool dns_conn_send(struct host_dns_conn *conn, struct slice bytes)
{
    ssize_t sent = host_sys_write(&conn->dns->host->metrics, conn->io.fd, bytes.data, bytes.size);

    if (sent < 0 && errno != EAGAIN)
        return false;
    sent = sent < 0 ? 0 : sent;
    return (size_t)sent == bytes.size ||
           buffer_append(&conn->unsent, bytes.data + sent, bytes.size - (size_t)sent);
}

/* Answers the queries that are complete, until one answer has to wait. False: the connection is of
 * no more use. */
static bool dns_conn_serve(struct host_dns_conn *conn)
{
    struct host_dns *dns = conn->dns;

    while (conn->unsent.size == 0 && conn->size >= 2) {
        size_t size = (size_t)conn->query[0] << 8 | conn->query[1];
        struct writer out = writer_over(dns->answer + 2, DNS_TCP_MAX);

        if (size > HOST_DNS_QUERY_MAX)
            return false;
        if (conn->size < 2 + size)
            break;
        if (!host_dns_ask(dns, slice_of(conn->query + 2, size), true, &out))
            return false;
        conn->size -= 2 + size;
        memmove(conn->query, conn->query + 2 + size, conn->size);
        dns->answer[0] = (uint8_t)(out.size >> 8);
        dns->answer[1] = (uint8_t)out.size;
        conn->last = dns->host->now;
        list_remove(&conn->in_conns);
        list_push_back(&dns->conns, &conn->in_conns);
        if (!dns_conn_send(conn, slice_of(dns->answer, 2 + out.size)))
            return false;
    }
    return !conn->is_ended || conn->unsent.size > 0;
}

static bool dns_conn_read(struct host_dns_conn *conn)
{
    ssize_t size = host_sys_read(&conn->dns->host->metrics, conn->io.fd, conn->query + conn->size,
                                 sizeof conn->query - conn->size);

    if (size < 0)
        return errno == EAGAIN;
    conn->is_ended = size == 0;
    conn->size += (size_t)size;
    return true;
}

static bool dns_conn_write(struct host_dns_conn *conn)
{
    ssize_t size = host_sys_write(&conn->dns->host->metrics, conn->io.fd, conn->unsent.data,
                                  conn->unsent.size);

    if (size < 0)
        return errno == EAGAIN;
    buffer_consume(&conn->unsent, (size_t)size);
    if (conn->unsent.size == 0)
        buffer_close(&conn->unsent);
    return true;
}

static void dns_conn_on_event(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_dns_conn *conn = watcher->data;

    if (!(events & EV_WRITE ? dns_conn_write(conn) : dns_conn_read(conn)) ||
        !dns_conn_serve(conn)) {
        dns_conn_free(conn);
        return;
    }
    host_watch(loop, &conn->io, conn->unsent.size > 0 ? EV_WRITE : EV_READ);
}

static void dns_conn_new(struct host_dns *dns, int fd)
{
    struct host_dns_conn *conn = calloc(1, sizeof *conn);

    if (!conn) {
        close(fd);
        return;
    }
    conn->dns = dns;
    conn->last = dns->host->now;
    buffer_init(&conn->unsent, 2 + DNS_TCP_MAX);
    list_push_back(&dns->conns, &conn->in_conns);
    ev_io_init(&conn->io, dns_conn_on_event, fd, EV_READ);
    conn->io.data = conn;
    ev_io_start(dns->host->loop, &conn->io);
    metric_set(&dns->host->metrics, METRIC_DNS_CONNECTIONS, ++dns->conn_count);
}

static void dns_conn_free_first(struct host_dns *dns)
{
    dns_conn_free(list_entry(list_pop_front(&dns->conns), struct host_dns_conn, in_conns));
}

void host_dns_accept(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_dns *dns = watcher->data;

    (void)events;
    if (!ev_is_active(&dns->look))
        ev_timer_again(loop, &dns->look);
    for (unsigned i = 0; i < ACCEPTS_MAX; i++) {
        struct sockaddr_storage from;
        int fd = host_sys_accept(&dns->host->metrics, watcher->fd, &from);

        if (fd < 0 && host_files_are_out(errno))
            ev_io_stop(loop, watcher); /* it would stay ready; host_dns_look starts it again */
        if (fd < 0)
            return;
        if (dns->conn_count == HOST_DNS_CONNS_MAX)
            dns_conn_free_first(dns);
        if (fd < dns->files_max)
            dns_conn_new(dns, fd);
        else
            close(fd);
    }
}

void host_dns_look(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_dns *dns = watcher->data;

    (void)events;
    while (!list_is_empty(&dns->conns)) {
        struct host_dns_conn *conn = list_entry(dns->conns.next, struct host_dns_conn, in_conns);

        if (!instant_is_due(instant_add(conn->last, HOST_DNS_IDLE_US), dns->host->now))
            break;
        dns_conn_free_first(dns);
    }
    for (unsigned i = 0; i < dns->count; i++)
        ev_io_start(loop, &dns->tcp[i]);
    if (list_is_empty(&dns->conns))
        ev_timer_stop(loop, watcher);
}

void host_dns_shed(struct host_dns *dns)
{
    while (!list_is_empty(&dns->conns))
        dns_conn_free_first(dns);
}
