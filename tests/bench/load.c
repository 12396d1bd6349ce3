/* load.c: the loop of the load generator: C connections, each with `depth` requests in flight, a
 * closed loop: an answer makes the next request. With a rate the loop is open: requests are due at
 * fixed times, whatever comes back, and their time counts from then, so that those who wait behind
 * a slow one are seen as well. Run without arguments for its usage. */
#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "list.h"
#include "load.h"

#define EVENTS_MAX 256
#define PATIENCE_NS 50000000ull /* how long a request with a limit waits for a free connection */

struct flight {
    uint64_t sent_ns;
    bool is_put;
    const char *said; /* NULL: the verb */
};

struct connection {
    int fd;
    uint16_t port;
    unsigned first, count; /* requests in flight: a ring */
    uint32_t turn, key;    /* of what it says next */
    struct flight flights[LOAD_DEPTH_MAX];
    struct list in_free; /* open loop */
    size_t size;         /* bytes of `input` */
    char input[LOAD_INPUT_MAX];
};

struct load {
    struct load_options options;
    struct load_result result;
    struct connection *connections;
    int epoll;
    uint64_t random;
    uint32_t filled;  /* keys written by LOAD_FILL */
    uint64_t due_ns;  /* open loop: when the next request is due */
    struct list free; /* same: connections with room, the one that waits longest first */
    bool is_measuring, is_finished;
    uint64_t measure_ns, finish_ns; /* when measuring begins and ends */
};

static void load_die(const char *what)
{
    fprintf(stderr, "load: %s: %s\n", what, strerror(errno));
    exit(1);
}

static uint32_t load_random(struct load *load)
{
    return (uint32_t)(load_mix(&load->random) >> 32);
}

static void load_connect(struct load *load, struct connection *connection)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(connection->port)};
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
    int on = 1;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    connection->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    connection->count = 0;
    connection->size = 0;
    if (connection->fd < 0 ||
        connect(connection->fd, (struct sockaddr *)&address, sizeof address) < 0)
        load_die("connect");
    setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (epoll_ctl(load->epoll, EPOLL_CTL_ADD, connection->fd, &event) < 0)
        load_die("epoll_ctl");
}

/* Chooses what to ask next; false when there is nothing more. */
static bool load_choose(struct load *load, const struct connection *connection, bool *is_put,
                        uint32_t *key)
{
    const struct load_options *options = &load->options;
    size_t port = (size_t)(connection - load->connections) % options->target_count;

    if (load->is_finished)
        return false;
    *key = options->has_own_key ? (uint32_t)(connection - load->connections)
           : options->is_zipf   ? load_zipf(options->keys, load_random(load))
                                : load_random(load) % options->keys;
    while (options->owners && options->owners[*key] != port)
        *key = (*key + 1) % options->keys;
    *is_put = options->verb == LOAD_PUT;
    if (options->verb == LOAD_MIX)
        *is_put = load_random(load) % 100 < options->percent_put;
    if (options->verb == LOAD_FILL) {
        *is_put = true;
        *key = options->first + load->filled++;
        return *key < options->keys;
    }
    return true;
}

/* When the next request is due, into `due_ns`; false: not yet. With a limit to its time, a request
 * that finds no free connection is not sent at all: what is sent is measured, not our own queue. */
static bool load_is_due(struct load *load, uint64_t now, uint64_t *due_ns)
{
    const struct load_options *options = &load->options;

    *due_ns = now;
    if (options->rate == 0)
        return true;
    while (options->within_ms && load->due_ns + PATIENCE_NS < now) {
        load->result.dropped += load->is_measuring;
        load->due_ns += 1000000000ull / options->rate;
    }
    if (load->due_ns > now)
        return false;
    *due_ns = load->due_ns;
    load->due_ns += 1000000000ull / options->rate;
    return true;
}

/* Writes the next of the requests that a connection says in turn. */
static size_t load_say(struct load *load, struct connection *connection, struct flight *flight,
                       uint32_t key, char *into)
{
    if (connection->turn == 0)
        connection->key = key;
    flight->said = load->options.says[connection->turn];
    connection->turn = (connection->turn + 1) % load->options.say_count;
    return load_commands(into, flight->said, connection->key, load_random(load));
}

/* Sends until `depth` requests are in flight, in one write. */
static void load_send(struct load *load, struct connection *connection)
{
    static char out[LOAD_REQUEST_MAX * LOAD_DEPTH_MAX];
    size_t size = 0;
    uint64_t now = load_now(), due;
    uint32_t key;
    bool is_put;

    while (connection->count < load->options.depth && load_is_due(load, now, &due) &&
           load_choose(load, connection, &is_put, &key)) {
        unsigned at = (connection->first + connection->count++) % LOAD_DEPTH_MAX;

        connection->flights[at] =
            (struct flight){due, is_put, is_put && load->options.waits ? "SET\nWAIT" : NULL};
        size += load->options.say_count
                    ? load_say(load, connection, &connection->flights[at], key, out + size)
                    : load_request(out + size, &load->options, connection->port, is_put, key);
    }
    if (size && send(connection->fd, out, size, MSG_NOSIGNAL) != (ssize_t)size)
        load_die("send");
    list_remove(&connection->in_free);
    if (connection->count < load->options.depth)
        list_push_back(&load->free, &connection->in_free);
}

static void load_count(struct load *load, const struct flight *flight,
                       const struct load_reply *reply)
{
    struct load_result *result = &load->result;
    uint64_t took = load_now() - flight->sent_ns, within = load->options.within_ms * 1000000ull;

    if (!load->is_measuring)
        return;
    result->good += reply->status / 100 == 2 && (!within || took <= within);
    result->requests++;
    result->statuses[reply->status < LOAD_STATUS_MAX ? reply->status : 0]++;
    result->misses += reply->is_miss;
    load_latency_add(result, took);
    if (load->options.count && result->requests >= load->options.count)
        load->is_finished = true;
}

static void load_again(struct load *load, struct connection *connection)
{
    load->result.broken += connection->count;
    close(connection->fd);
    load_connect(load, connection);
    load_send(load, connection);
}

static void load_receive(struct load *load, struct connection *connection)
{
    ssize_t got = recv(connection->fd, connection->input + connection->size,
                       LOAD_INPUT_MAX - connection->size, MSG_DONTWAIT);
    bool is_etcd = load->options.protocol == LOAD_ETCD;
    struct load_reply reply;
    size_t at = 0;

    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (got <= 0) {
        load_again(load, connection);
        return;
    }
    connection->size += (size_t)got;
    while (connection->count && at < connection->size) {
        struct flight *flight = &connection->flights[connection->first];
        const char *input = connection->input + at;

        if (flight->said ? !load_replies(input, connection->size - at, flight->said, &reply)
                         : !load_reply_find(input, connection->size - at,
                                            is_etcd && !flight->is_put, &reply))
            break;
        at += reply.size;
        load_count(load, flight, &reply);
        connection->first = (connection->first + 1) % LOAD_DEPTH_MAX;
        connection->count--;
        if (reply.is_closing) {
            load_again(load, connection);
            return;
        }
    }
    memmove(connection->input, connection->input + at, connection->size - at);
    connection->size -= at;
    load_send(load, connection);
}

/* Begins and ends the measured time. */
static void load_phase(struct load *load)
{
    uint64_t now = load_now();

    if (!load->is_measuring && now >= load->measure_ns) {
        load_sample_take(&load->options, &load->result.before);
        load->is_measuring = true;
        load->finish_ns = load_now() + (uint64_t)load->options.seconds * 1000000000u;
    }
    if (load->options.verb == LOAD_FILL)
        load->is_finished =
            load->result.requests + load->result.broken >= load->options.keys - load->options.first;
    else if (load->is_measuring && !load->options.count && now >= load->finish_ns)
        load->is_finished = true;
}

/* Open loop: gives what is due to connections that are free, each in turn. */
static void load_pace(struct load *load)
{
    while (load->due_ns <= load_now() && !list_is_empty(&load->free))
        load_send(load, list_entry(load->free.next, struct connection, in_free));
}

/* Waits for answers, or until the next request is due. */
static int load_wait(struct load *load, struct epoll_event *events)
{
    struct timespec wait = {.tv_nsec = 100000000};
    uint64_t now = load_now();

    if (load->options.rate)
        wait.tv_nsec = load->due_ns <= now              ? 50000 /* no connection is free */
                       : load->due_ns - now < 100000000 ? (long)(load->due_ns - now)
                                                        : 100000000;
    return epoll_pwait2(load->epoll, events, EVENTS_MAX, &wait, NULL);
}

static void load_run(struct load *load)
{
    struct epoll_event events[EVENTS_MAX];

    load->epoll = epoll_create1(EPOLL_CLOEXEC);
    load->random = load->options.round * 1000003u + 1;
    load->connections = calloc(load->options.connections, sizeof *load->connections);
    if (load->epoll < 0 || !load->connections)
        load_die("epoll_create1");
    list_init(&load->free);
    for (uint32_t i = 0; i < load->options.connections; i++) {
        load->connections[i].port = load->options.ports[i % load->options.target_count];
        list_init(&load->connections[i].in_free);
        load_connect(load, &load->connections[i]);
    }
    if (load->options.is_zipf)
        (void)load_zipf(load->options.keys, 0); /* the first call is slow */
    load->due_ns = load_now();
    load->measure_ns = load->due_ns + (uint64_t)load->options.warm_ms * 1000000u;
    load_phase(load);
    for (uint32_t i = 0; i < load->options.connections; i++)
        load_send(load, &load->connections[i]);
    while (!load->is_finished) {
        int count = load_wait(load, events);

        for (int i = 0; i < count; i++)
            load_receive(load, events[i].data.ptr);
        if (load->options.rate)
            load_pace(load);
        load_phase(load);
    }
    load_sample_take(&load->options, &load->result.after);
}

/* Reads a digit per key: which of the ports owns it. Each has to own one, or its clients would have
 * nothing to ask. */
static void load_owners(struct load_options *options, const char *path)
{
    uint8_t *owners = calloc(options->keys, 1);
    FILE *file = fopen(path, "re");
    bool is_owner[LOAD_TARGETS_MAX] = {false};
    unsigned count = 0;

    if (!owners || !file || fread(owners, 1, options->keys, file) != options->keys)
        load_die(path);
    fclose(file);
    for (uint32_t i = 0; i < options->keys; i++) {
        owners[i] = (uint8_t)(owners[i] - '0');
        if (owners[i] >= options->target_count)
            load_die(path);
        count += !is_owner[owners[i]];
        is_owner[owners[i]] = true;
    }
    if (count != options->target_count)
        load_die(path);
    options->owners = owners;
}

/* --- small services for the script around it */

/* Prints the sizes of one request and of its reply. */
static int load_probe(const struct load_options *options)
{
    static char request[LOAD_REQUEST_MAX], reply[LOAD_INPUT_MAX];
    size_t size = load_request(request, options, options->ports[0], options->verb == LOAD_PUT, 0);
    size_t got = load_exchange(options->ports[0], request, size, reply, sizeof reply);

    printf("%zu %zu\n", size, got);
    return got ? 0 : 1;
}

static bool load_bind(uint16_t port, int kind)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int fd = socket(AF_INET, kind | SOCK_CLOEXEC, 0);
    bool is_free;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    is_free = fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0;
    close(fd);
    return is_free;
}

/* Prints `count` ports free for TCP and UDP, below those the kernel gives to clients. */
static int load_ports(unsigned count)
{
    const char *base = getenv("GOSSAMER_PORT_BASE");
    uint16_t port = (uint16_t)(base ? strtoul(base, NULL, 10) : 20000 + (unsigned)getpid() % 9000);

    for (unsigned tries = 0; count && tries < 3000; tries++, port++) {
        if (!load_bind(port, SOCK_STREAM) || !load_bind(port, SOCK_DGRAM))
            continue;
        printf("%u\n", port);
        count--;
    }
    return count ? 1 : 0;
}

static const char *const load_usage =
    "load --row NAME --port P[,P...] [--pid P[,P...]] [--etcd] [--verb get|put|mix|fill]\n"
    "     [--query '?consistency=one'] [--keys 10000] [--size 100] [--connections 32]\n"
    "     [--depth 1] [--seconds 5 | --count N] [--warm-ms 1000] [--round 1] [--puts 50]\n"
    "     [--rate N [--within MS]]        N requests a second, good if answered within MS\n"
    "     [--owners FILE]                 a digit per key: the port that is asked for it\n"
    "     [--say COMMANDS]... [--own-key] of Redis, in turn; each connection about a key of its "
    "own\n"
    "     [--random] [--zipf]             incompressible values and scattered keys; skewed access\n"
    "     [--first N] [--wait]            fill from key N; WAIT 1 0 after each SET\n"
    "     [--metrics]                     drive it, print one JSON line\n"
    "load --probe ... --port P            print the bytes of one request and of its reply\n"
    "load --free-ports N                  print N free ports\n";

static unsigned load_list(const char *text, int *into)
{
    unsigned count = 0;

    while (text && *text && count < LOAD_TARGETS_MAX) {
        char *end;

        into[count++] = (int)strtol(text, &end, 10);
        text = *end == ',' ? end + 1 : "";
    }
    return count;
}

static enum load_verb load_verb(const char *text)
{
    return !text                       ? LOAD_GET
           : strcmp(text, "put") == 0  ? LOAD_PUT
           : strcmp(text, "mix") == 0  ? LOAD_MIX
           : strcmp(text, "fill") == 0 ? LOAD_FILL
                                       : LOAD_GET;
}

static void load_option(struct load_options *options, int option, const char *text)
{
    int ports[LOAD_TARGETS_MAX];
    uint32_t number = text ? (uint32_t)strtoul(text, NULL, 10) : 0;
    uint32_t *const numbers[128] = {['k'] = &options->keys,        ['c'] = &options->connections,
                                    ['t'] = &options->seconds,     ['n'] = &options->count,
                                    ['w'] = &options->warm_ms,     ['R'] = &options->round,
                                    ['u'] = &options->percent_put, ['a'] = &options->rate,
                                    ['h'] = &options->within_ms,   ['f'] = &options->first};
    bool *const flags[128] = {['K'] = &options->has_own_key,
                              ['m'] = &options->has_metrics,
                              ['x'] = &options->is_random,
                              ['z'] = &options->is_zipf,
                              ['W'] = &options->waits};

    if (numbers[option]) {
        *numbers[option] = number;
        return;
    }
    if (flags[option]) {
        *flags[option] = true;
        return;
    }
    switch (option) {
    case 'r':
        options->row = text;
        break;
    case 'q':
        options->query = text;
        break;
    case 'v':
        options->verb = load_verb(text);
        break;
    case 's':
        options->size = number < LOAD_VALUE_MAX ? number : LOAD_VALUE_MAX;
        break;
    case 'd':
        options->depth = number < LOAD_DEPTH_MAX ? number : LOAD_DEPTH_MAX;
        break;
    case 'S':
        if (options->say_count < LOAD_SAYS_MAX)
            options->says[options->say_count++] = text;
        break;
    case 'e':
        options->protocol = LOAD_ETCD;
        break;
    case 'i':
        options->pid_count = load_list(text, options->pids);
        break;
    case 'p':
        options->target_count = load_list(text, ports);
        for (unsigned i = 0; i < options->target_count; i++)
            options->ports[i] = (uint16_t)ports[i];
        break;
    default:
        fputs(load_usage, stderr);
        exit(2);
    }
}

int main(int argc, char **argv)
{
    static const struct option names[] = {{"row", 1, 0, 'r'},        {"query", 1, 0, 'q'},
                                          {"verb", 1, 0, 'v'},       {"keys", 1, 0, 'k'},
                                          {"size", 1, 0, 's'},       {"connections", 1, 0, 'c'},
                                          {"depth", 1, 0, 'd'},      {"seconds", 1, 0, 't'},
                                          {"count", 1, 0, 'n'},      {"warm-ms", 1, 0, 'w'},
                                          {"round", 1, 0, 'R'},      {"puts", 1, 0, 'u'},
                                          {"etcd", 0, 0, 'e'},       {"metrics", 0, 0, 'm'},
                                          {"rate", 1, 0, 'a'},       {"within", 1, 0, 'h'},
                                          {"pid", 1, 0, 'i'},        {"owners", 1, 0, 'o'},
                                          {"port", 1, 0, 'p'},       {"probe", 0, 0, 'P'},
                                          {"say", 1, 0, 'S'},        {"own-key", 0, 0, 'K'},
                                          {"free-ports", 1, 0, 'F'}, {"first", 1, 0, 'f'},
                                          {"random", 0, 0, 'x'},     {"zipf", 0, 0, 'z'},
                                          {"wait", 0, 0, 'W'},       {0}};
    static struct load load;
    const char *owners = NULL;
    bool is_probe = false;
    int option;

    load.options = (struct load_options){.row = "load",
                                         .query = "",
                                         .keys = 10000,
                                         .size = 100,
                                         .connections = 32,
                                         .depth = 1,
                                         .seconds = 5,
                                         .warm_ms = 1000,
                                         .round = 1,
                                         .percent_put = 50};
    while ((option = getopt_long(argc, argv, "", names, NULL)) != -1) {
        if (option == 'F')
            return load_ports((unsigned)strtoul(optarg, NULL, 10));
        if (option == 'P')
            is_probe = true;
        else if (option == 'o')
            owners = optarg;
        else
            load_option(&load.options, option, optarg);
    }
    if (load.options.target_count == 0 || load.options.connections == 0 ||
        load.options.connections > LOAD_CONNECTIONS_MAX || load.options.keys == 0)
        load_option(&load.options, '?', NULL);
    if (owners)
        load_owners(&load.options, owners);
    if (is_probe)
        return load_probe(&load.options);
    if (load.options.verb == LOAD_FILL)
        load.options.warm_ms = 0;
    load_run(&load);
    load_result_print(stdout, &load.options, &load.result);
    return 0;
}
