/* host_dns.c: DNS over UDP, and the life of the room. What to answer is decided by dns.h alone.
 *
 * An answer leaves from the address that was asked, or a client of a machine with several would not
 * take it: the kernel tells which it was, and is told the same. */
#include "host_dns.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "catalog.h"
#include "hash.h"
#include "os/host_files.h"
#include "os/host_sys.h"

#define TURN_MAX                                                                                   \
    256u /* queries of one socket and turn: peers and other clients have their share               \
          */

static enum metric metric_of(enum dns_code code)
{
    static const enum metric metrics[] = {
        [DNS_OK] = METRIC_DNS_OK,
        [DNS_MALFORMED] = METRIC_DNS_MALFORMED,
        [DNS_FAILURE] = METRIC_DNS_FAILURE,
        [DNS_UNKNOWN] = METRIC_DNS_UNKNOWN,
        [DNS_UNSUPPORTED] = METRIC_DNS_UNSUPPORTED,
        [DNS_REFUSED] = METRIC_DNS_REFUSED,
        [DNS_VERSION] = METRIC_DNS_VERSION,
    };

    return code == DNS_SILENCE ? METRIC_DNS_SILENCE : metrics[code];
}

bool host_dns_ask(struct host_dns *dns, struct slice query, bool is_stream, struct writer *out)
{
    const struct dns_ask ask = {query, is_stream, prng_next(&dns->prng)};
    enum dns_code code;

    dns->dns.is_blind = !node_knows_services(dns->host->node);
    dns->dns.is_partial = !node_knows_other_cells(dns->host->node);
    code = dns_answer(&dns->dns, &ask, out);
    metric_add(&dns->host->metrics, metric_of(code), 1);
    return code != DNS_SILENCE;
}

/* --- datagrams */

static void dns_prepare(struct host_dns *dns)
{
    for (unsigned i = 0; i < HOST_DNS_BATCH; i++) {
        dns->parts[i] = (struct iovec){dns->queries[i], HOST_DNS_QUERY_MAX};
        dns->messages[i].msg_hdr = (struct msghdr){.msg_name = &dns->from[i],
                                                   .msg_namelen = sizeof dns->from[i],
                                                   .msg_iov = &dns->parts[i],
                                                   .msg_iovlen = 1,
                                                   .msg_control = &dns->to[i],
                                                   .msg_controllen = sizeof dns->to[i]};
    }
}

/* Leaves the way back to the routes: it need not be the interface the query came through. */
static void dns_turn_round(struct msghdr *message)
{
    struct cmsghdr *part = CMSG_FIRSTHDR(message);

    message->msg_flags = 0;
    if (!part)
        return;
    if (part->cmsg_level == IPPROTO_IP && part->cmsg_type == IP_PKTINFO)
        ((struct in_pktinfo *)(void *)CMSG_DATA(part))->ipi_ifindex = 0;
    if (part->cmsg_level == IPPROTO_IPV6 && part->cmsg_type == IPV6_PKTINFO) {
        struct in6_pktinfo *info = (struct in6_pktinfo *)(void *)CMSG_DATA(part);

        if (!IN6_IS_ADDR_LINKLOCAL(&info->ipi6_addr))
            info->ipi6_ifindex = 0;
    }
}

/* Answers `count` datagrams. What the socket does not take is lost, as on the network. */
static void dns_serve(struct host_dns *dns, int fd, unsigned count)
{
    unsigned answers = 0, done = 0;

    for (unsigned i = 0; i < count; i++) {
        struct slice query = {dns->queries[i], dns->messages[i].msg_len};
        struct writer out = writer_over(dns->answers[i], DNS_UDP_MAX);

        if (!host_dns_ask(dns, query, false, &out))
            continue;
        dns->parts[i] = (struct iovec){out.data, out.size};
        dns->messages[answers] = dns->messages[i];
        dns_turn_round(&dns->messages[answers++].msg_hdr);
    }
    while (done < answers) {
        int sent = host_sys_sendmmsg(&dns->host->metrics, fd, dns->messages + done, answers - done);

        if (sent < 0 && (errno == EAGAIN || errno == ENOBUFS))
            return;
        done += sent > 0 ? (unsigned)sent : 1; /* that one cannot be sent */
    }
}

static void dns_on_datagrams(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_dns *dns = watcher->data;

    (void)loop;
    (void)events;
    for (unsigned total = 0; total < TURN_MAX; total += HOST_DNS_BATCH) {
        int count;

        dns_prepare(dns);
        count = host_sys_recvmmsg(&dns->host->metrics, watcher->fd, dns->messages, HOST_DNS_BATCH);
        if (count > 0)
            dns_serve(dns, watcher->fd, (unsigned)count);
        if (count < (int)HOST_DNS_BATCH)
            return;
    }
}

/* --- life */

static uint32_t dns_distance(const void *context, uint64_t id8)
{
    return node_distance(context, id8);
}

static void dns_listen(struct host_dns *dns, int udp, int tcp)
{
    ev_io *datagrams = &dns->udp[dns->count], *streams = &dns->tcp[dns->count++];
    int on = 1;

    /* A socket of both families tells it once, too: what is told twice is refused on the way back.
     */
    if (setsockopt(udp, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on) != 0)
        (void)setsockopt(udp, IPPROTO_IP, IP_PKTINFO, &on, sizeof on);
    ev_io_init(datagrams, dns_on_datagrams, udp, EV_READ);
    ev_io_init(streams, host_dns_accept, tcp, EV_READ);
    datagrams->data = streams->data = dns;
    ev_io_start(dns->host->loop, datagrams);
    ev_io_start(dns->host->loop, streams);
}

bool host_dns_open(struct host *host, const struct host_sockets *sockets)
{
    struct slice domain = slice_text(host_config_text(host->config, SETTING_DNS_DOMAIN));
    struct host_dns *dns;
    uint64_t seed;

    if (sockets->dns_count == 0)
        return true;
    dns = host->dns = calloc(1, sizeof *dns);
    if (!dns)
        return false;
    dns->host = host;
    dns->dns = (struct dns){
        .catalog = node_catalog(host->node),
        .datacenter = slice_text(host_config_text(host->config, SETTING_CONSUL_DATACENTER)),
        .self = id_prefix(node_self(host->node)),
        .distance = dns_distance,
        .context = host->node};
    if (!dns_domain_read(domain, &dns->dns.domain))
        return false; /* host_bind_check has seen it */
    host_random(&seed, sizeof seed);
    prng_init(&dns->prng, seed);
    dns->files_max = host_files_for_clients();
    list_init(&dns->conns);
    ev_timer_init(&dns->look, host_dns_look, 1., 1.);
    dns->look.data = dns;
    for (unsigned i = 0; i < sockets->dns_count; i++)
        dns_listen(dns, sockets->dns_udp[i], sockets->dns_tcp[i]);
    return true;
}

void host_dns_close(struct host_dns *dns)
{
    if (!dns)
        return;
    host_dns_shed(dns);
    ev_timer_stop(dns->host->loop, &dns->look);
    for (unsigned i = 0; i < dns->count; i++) {
        ev_io_stop(dns->host->loop, &dns->udp[i]);
        ev_io_stop(dns->host->loop, &dns->tcp[i]);
        close(dns->udp[i].fd);
        close(dns->tcp[i].fd);
    }
    free(dns);
}
