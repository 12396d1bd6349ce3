/* cli_doctor_look.c: machines and the ways between them.
 *
 *   what                    how it is known
 *   A reaches B             A says so, and has measured a round trip: UDP passes there and back
 *   TCP from here           a connection to the mesh port is taken; nothing is sent
 *   packets from here       the kernel tells how large they may be on the way: no packet is sent
 */
#include "cli_doctor.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define DATAGRAM 1350 /* bytes of the largest packet between peers, without its heads */
#define FILES_FEW 4096
#define DISK_LOW 10            /* per cent */
#define COMMIT_SLOW_US 100000u /* a write waits for two of these */
#define TCP_MS 2000
#define PAIR_OLD_S 300 /* until then two peers may not have asked each other */

/* --- from here */

/* Reads "10.0.0.7:7440" or "[fe80::1]:7440"; the size of the address, 0: it is none. */
static socklen_t look_address(const char *text, struct sockaddr_storage *into)
{
    struct sockaddr_in *four = (struct sockaddr_in *)into;
    struct sockaddr_in6 *six = (struct sockaddr_in6 *)into;
    const char *colon = strrchr(text, ':');
    bool is_six = text[0] == '[';
    unsigned long port;
    char host[64];

    memset(into, 0, sizeof(*into));
    if (!colon || !cli_number(colon + 1, 65535, &port))
        return 0;
    snprintf(host, sizeof(host), "%.*s", (int)(colon - text) - 2 * is_six, text + is_six);
    if (is_six && inet_pton(AF_INET6, host, &six->sin6_addr) == 1) {
        six->sin6_family = AF_INET6;
        six->sin6_port = htons((uint16_t)port);
        return sizeof(*six);
    }
    four->sin_family = AF_INET;
    four->sin_port = htons((uint16_t)port);
    return inet_pton(AF_INET, host, &four->sin_addr) == 1 ? sizeof(*four) : 0;
}

/* Tells whether a connection is taken, else why not. */
static bool look_tcp(const struct sockaddr_storage *to, socklen_t size, int *why)
{
    int fd = socket(to->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct pollfd opening = {.fd = fd, .events = POLLOUT};
    socklen_t why_size = sizeof(*why);

    *why = connect(fd, (const struct sockaddr *)to, size) == 0 ? 0 : errno;
    if (*why == EINPROGRESS)
        *why = poll(&opening, 1, TCP_MS) <= 0                              ? ETIMEDOUT
               : getsockopt(fd, SOL_SOCKET, SO_ERROR, why, &why_size) != 0 ? errno
                                                                           : *why;
    if (fd >= 0)
        close(fd);
    return *why == 0;
}

/* How large a packet may be on the way there, heads included; 0: nobody knows. */
static int look_mtu(const struct sockaddr_storage *to, socklen_t size)
{
    bool is_six = to->ss_family == AF_INET6;
    int fd = socket(to->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0), mtu = 0;
    socklen_t mtu_size = sizeof(mtu);

    if (fd < 0)
        return 0;
    if (connect(fd, (const struct sockaddr *)to, size) != 0 ||
        getsockopt(fd, is_six ? IPPROTO_IPV6 : IPPROTO_IP, is_six ? IPV6_MTU : IP_MTU, &mtu,
                   &mtu_size) != 0)
        mtu = 0;
    close(fd);
    return mtu;
}

void doctor_network(const struct doctor *doctor)
{
    json_t *member;
    size_t at;

    json_array_foreach (doctor->members, at, member) {
        const char *name = cli_string(member, "name");
        const char *mesh = cli_string(member, "mesh");
        struct sockaddr_storage to;
        socklen_t size = mesh ? look_address(mesh, &to) : 0;
        int why, heads = size && to.ss_family == AF_INET6 ? 48 : 28, mtu;

        if (!name || !cli_has_text(member, "state", "alive") || size == 0)
            continue;
        if (!look_tcp(&to, size, &why))
            doctor_find(doctor, "warning",
                        "if this machine will run a peer, open that port for TCP and UDP",
                        "%s cannot be reached from here at %s: %s", name, mesh, strerror(why));
        mtu = look_mtu(&to, size);
        if (mtu > 0 && mtu < DATAGRAM + heads)
            doctor_find(doctor, "warning", "raise the MTU of the interface or tunnel on that path",
                        "the MTU of the path to %s is %d bytes, but peers send packets of %d", name,
                        mtu, DATAGRAM + heads);
    }
}

/* --- between peers */

/* Returns how one peer sees another, or NULL. A live peer goes before one that it has replaced. */
static const json_t *pair_view(const json_t *from, const char *to)
{
    json_t *member, *found = NULL;
    size_t at;

    json_array_foreach (json_object_get(from, "members"), at, member) {
        const char *name = cli_string(member, "name");

        if (name && strcmp(name, to) == 0 && (!found || cli_has_text(member, "state", "alive")))
            found = member;
    }
    return found;
}

/* Tells whether two peers have had the time to measure each other. */
static bool pair_is_old(const json_t *view)
{
    const char *since = cli_string(view, "since");
    struct tm date = {0};

    return since && strptime(since, "%Y-%m-%dT%H:%M:%S", &date) &&
           time(NULL) - timegm(&date) > PAIR_OLD_S;
}

/* What may be wrong between two peers. */
static const struct pair_trouble {
    const char *level, *next, *text, *end;
} pair_troubles[] = {
    {"warning", "run `gossamer unblock` on that peer", "blocks traffic from", ""},
    {"problem", "open the mesh ports of both peers for UDP and TCP", "cannot reach",
     ", which other peers can reach"},
    {"warning", "open the mesh ports of both peers for UDP", "reaches",
     " only through other peers"},
};
#define PAIR_TROUBLES (sizeof(pair_troubles) / sizeof(pair_troubles[0]))

static size_t pair_trouble(const json_t *view)
{

    if (cli_is_true(view, "blocked"))
        return 0;
    if (!cli_has_text(view, "state", "alive"))
        return 1;
    return !json_is_number(json_object_get(view, "rtt_ms")) && pair_is_old(view) ? 2
                                                                                 : PAIR_TROUBLES;
}

/* One line for all the peers that another one has the same trouble with: a network that is cut
 * parts each from half of the others. */
static void doctor_ways(const struct doctor *doctor, const json_t *seen, const char *name,
                        size_t trouble)
{
    const struct pair_trouble *is = &pair_troubles[trouble];
    const json_t *peer = json_object_get(seen, name);
    char names[400] = "";
    const char *other;
    size_t size = 0;
    json_t *one;

    json_object_foreach ((json_t *)(uintptr_t)seen, other, one) {
        if (strcmp(name, other) != 0 && size < sizeof(names) &&
            pair_trouble(pair_view(peer, other)) == trouble)
            size += (size_t)snprintf(names + size, sizeof(names) - size, "%s%s", size ? ", " : "",
                                     other);
    }
    if (size > 0)
        doctor_find(doctor, is->level, is->next, "%s %s %s%s%s", name, is->text, names,
                    size < sizeof(names) ? "" : " ...", is->end);
}

void doctor_pairs(const struct doctor *doctor, const json_t *seen)
{
    const char *name;
    json_t *peer;

    json_object_foreach ((json_t *)(uintptr_t)seen, name, peer) {
        for (size_t trouble = 0; trouble < PAIR_TROUBLES; trouble++)
            doctor_ways(doctor, seen, name, trouble);
    }
}

/* --- machines */

/* The value of a metric; false: the peer has none. */
static bool machine_metric(const char *metrics, const char *name, unsigned long long *value)
{
    size_t size = strlen(name);

    for (const char *line = metrics; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, size) == 0 && line[size] == ' ') {
            *value = strtoull(line + size, NULL, 10);
            return true;
        }
    }
    return false;
}

/* The cluster tells of clocks, too, where most of them agree. */
static bool machine_is_told(const struct doctor *doctor, const char *peer)
{
    char begin[100];
    json_t *finding;
    size_t at;

    snprintf(begin, sizeof(begin), "the clock of %s is ", peer);
    json_array_foreach (doctor->findings, at, finding) {
        if (strncmp(cli_string(finding, "text"), begin, strlen(begin)) == 0)
            return true;
    }
    return false;
}

void doctor_machine(const struct doctor *doctor, const char *peer, const char *metrics)
{
    unsigned long long value, size;

    if (machine_metric(metrics, "gossamer_clock_wrong_seconds", &value) && value > 0 &&
        !machine_is_told(doctor, peer))
        doctor_find(doctor, "warning",
                    "synchronize it with a time server, for example with `apt install chrony`",
                    "the clock of %s is off by %llu s", peer, value);
    if (machine_metric(metrics, "gossamer_files_max", &value) && value < FILES_FEW)
        doctor_find(doctor, "warning",
                    "set `LimitNOFILE=65536` in its systemd unit, or raise `ulimit -n`",
                    "%s can open only %llu files and connections", peer, value);
    if (machine_metric(metrics, "gossamer_disk_size_bytes", &size) && size > 0 &&
        machine_metric(metrics, "gossamer_disk_free_bytes", &value) &&
        value / (size / 100 + 1) < DISK_LOW)
        doctor_find(doctor, "warning",
                    "free some space, or reduce its share of the data with `gossamer weight`",
                    "only %.1f GB of %.1f GB are free on the disk of %s", (double)value / 1e9,
                    (double)size / 1e9, peer);
    if (machine_metric(metrics, "gossamer_store_commit_microseconds", &value) &&
        value > COMMIT_SLOW_US)
        doctor_find(doctor, "warning",
                    "check what else uses that disk; a slow disk can delay quorum writes",
                    "the disk of %s takes %llu ms to commit a write", peer, value / 1000);
}
