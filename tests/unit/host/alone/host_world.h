/* host_world.h: a host whose node is a stand-in that writes down what it is told, for tests of the
 * loop and its sockets. Included by one test program each: it defines the node's functions. */
#ifndef GOSSAMER_TESTS_HOST_WORLD_H
#define GOSSAMER_TESTS_HOST_WORLD_H

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "catalog.h"
#include "net/host_bind.h"
#include "os/host_clock.h"
#include "core/host_room.h"
#include "host_setup.h"
#include "net/host_socket.h"
#include "scratch.h"
#include "config/host_yaml.h"
#include "net/host_conn.h"
#include "net/host_link.h"
#include "host_loop.h"
#include "host_reload.h"
#include "net/host_resolve.h"
#include "net/host_udp.h"

#define SEEN_MAX 256
#define TURNS_MAX 2000 /* turns of the loop, each up to its timer, before a test gives up */

/* The stand-in: what it was told, and what it asks for in reply. */
struct node {
    enum event_kind kinds[SEEN_MAX];
    unsigned count;
    struct event last[EVENT_CHECKED + 1]; /* by kind; slices are dead */
    uint8_t bytes[1 << 16];               /* of the last datagram, or of all streams together */
    size_t size;
    instant deadline;
    void (*answer)(struct node *, const struct event *, struct effects *);
};

static struct node world_node;
static struct host world;
static struct host_sockets world_at; /* addresses stay known after the sockets are taken over */
static struct host_config *world_config;
static struct metrics world_metrics;
static struct node_config world_told; /* by node_configure */
static char world_scratch[SCRATCH_SIZE];

void node_step(struct node *node, const struct event *event, struct effects *effects)
{
    assert_true(event->now != 0 && event->wall_ms != 0);
    if (node->count < SEEN_MAX)
        node->kinds[node->count++] = event->kind;
    node->last[event->kind] = *event;
    if (event->kind == EVENT_DATAGRAM) {
        memcpy(node->bytes, event->datagram.bytes.data, event->datagram.bytes.size);
        node->size = event->datagram.bytes.size;
    }
    if (event->kind == EVENT_STREAM &&
        node->size + event->stream.bytes.size <= sizeof node->bytes) {
        memcpy(node->bytes + node->size, event->stream.bytes.data, event->stream.bytes.size);
        node->size += event->stream.bytes.size;
    }
    if (event->kind == EVENT_TIMER)
        node->deadline = INSTANT_NEVER;
    if (node->answer)
        node->answer(node, event, effects);
}

void node_flush(struct node *node, struct effects *effects)
{
    (void)node;
    (void)effects;
}

instant node_deadline(const struct node *node)
{
    return node->deadline;
}

void node_configure(struct node *node, const struct node_config *config)
{
    (void)node;
    world_told = *config;
}

bool node_may_store(const struct node *node, struct slice ns)
{
    (void)node, (void)ns;
    return false;
}

bool node_is_unused(const struct node *node)
{
    (void)node;
    return false;
}

unsigned node_notify_mask(const struct node *node)
{
    (void)node;
    return 0;
}

const struct tokens *node_tokens(const struct node *node)
{
    (void)node;
    return NULL;
}

static struct catalog *world_catalog; /* NULL, unless a test has one */

const struct catalog *node_catalog(const struct node *node)
{
    (void)node;
    return world_catalog;
}

const struct seal_keyring *node_keyring(const struct node *node)
{
    static const struct seal_keyring keyring = {.count = 1};

    (void)node;
    return &keyring;
}

static bool world_is_ordered;

bool node_is_out_of_quota(const struct node *node, struct slice ns)
{
    (void)node;
    (void)ns;
    return false;
}

uint64_t node_quota_limit(const struct node *node, struct slice ns)
{
    (void)node;
    (void)ns;
    return 0;
}

bool node_has_eventual_redis(const struct node *node)
{
    (void)node;
    return true;
}

bool node_is_isolated(struct node *node)
{
    (void)node;
    return false;
}

const uint64_t *node_script_flushes(const struct node *node)
{
    static const uint64_t none;

    (void)node;
    return &none;
}

bool node_is_ordered(const struct node *node, struct slice ns)
{
    (void)node;
    (void)ns;
    return world_is_ordered;
}

bool node_is_together(const struct node *node, struct slice ns)
{
    (void)node;
    (void)ns;
    return false;
}

bool node_reads_one(const struct node *node, struct slice ns)
{
    (void)node;
    (void)ns;
    return false;
}

enum bucket_mark node_bucket_mark(const struct node *node, struct slice ns)
{
    (void)node;
    (void)ns;
    return BUCKET_NO;
}

bool node_http_at(const struct node *node, uint32_t index, struct address *http)
{
    (void)node;
    *http = (struct address){0};
    return index == 0;
}

uint32_t node_distance(const struct node *node, uint64_t id8)
{
    (void)node;
    (void)id8;
    return 0;
}

const struct node_id *node_self(const struct node *node)
{
    static const struct node_id self;

    (void)node;
    return &self;
}

uint64_t node_digest(const struct node *node)
{
    (void)node;
    return 0;
}

uint32_t node_others(const struct node *node, struct address *addresses, uint32_t capacity)
{
    (void)node, (void)addresses, (void)capacity;
    return 0;
}

bool node_is_recovering(const struct node *node)
{
    (void)node;
    return false;
}

bool node_count_keys(const struct node *node, int64_t *keys, int64_t *expiring)
{
    (void)node;
    *keys = *expiring = 0;
    return true;
}

uint64_t node_wall(const struct node *node, uint64_t wall_ms)
{
    (void)node;
    return wall_ms;
}

enum status node_wall_status(const struct node *node, instant now, uint64_t wall_ms)
{
    (void)node;
    (void)now;
    (void)wall_ms;
    return STATUS_OK;
}

void node_trace_names(const struct node *node, enum trace_code code, const uint64_t numbers[3],
                      struct label names[3])
{
    (void)node;
    (void)code;
    (void)numbers;
    memset(names, 0, 3 * sizeof(*names));
}

void node_set_cache_limit(struct node *node, uint64_t limit)
{
    (void)node;
    (void)limit;
}

uint64_t node_cache_size(const struct node *node)
{
    (void)node;
    return 0;
}

void node_set_usage(struct node *node, const struct mesh_usage *usage)
{
    (void)node;
    (void)usage;
}

static bool world_is_new;

bool node_is_joined(const struct node *node)
{
    (void)node;
    return true;
}

void node_config_in_effect(const struct node *node, struct node_config *config)
{
    (void)node;
    (void)config;
}

bool node_is_ready(const struct node *node)
{
    (void)node;
    return !world_is_new;
}

bool node_knows_other_cells(const struct node *node)
{
    (void)node;
    return true;
}

bool node_knows_services(const struct node *node)
{
    return node_is_ready(node);
}

const struct metrics *node_metrics(struct node *node)
{
    (void)node;
    return &world_metrics;
}

__attribute__((unused)) static unsigned world_count(enum event_kind kind)
{
    unsigned count = 0;

    for (unsigned i = 0; i < world_node.count; i++)
        count += world_node.kinds[i] == kind;
    return count;
}

/* Turns the loop until the node has seen `count` events of a kind. The loop wakes at least every
 * 5 ms; what is waited for comes through the kernel, so it is a matter of turns, not of time. */
__attribute__((unused)) static void world_turn_until(enum event_kind kind, unsigned count)
{
    for (unsigned i = 0; i < TURNS_MAX && world_count(kind) < count; i++) {
        instant due = world_node.deadline;

        if (due == INSTANT_NEVER && kind != EVENT_TIMER)
            world_node.deadline = host_clock_now() + INSTANT_MS(5);
        ev_run(world.loop, EVRUN_ONCE);
        if (kind != EVENT_TIMER)
            world_node.deadline = due;
    }
    assert_true(world_count(kind) >= count);
}

__attribute__((unused)) static void world_turn(void)
{
    ev_run(world.loop, EVRUN_NOWAIT);
}

FIXTURE(world_open)
{
    struct host_storage_config storage;
    struct edge_config edge;
    struct host_sockets sockets;
    char detail[HOST_DETAIL_SIZE];
    bool is_recovering;
    static char *arguments[] = {"gossamerd", NULL};

    memset(&world, 0, sizeof world);
    memset(&world_node, 0, sizeof world_node);
    world_node.deadline = INSTANT_NEVER;
    scratch_make(world_scratch);
    world_config = host_config_new();
    host_config_set(world_config, SETTING_MESH_LISTEN, "127.0.0.1:0", "test");
    host_config_set(world_config, SETTING_HTTP_LISTEN, "127.0.0.1:0", "test");
    host_config_set(world_config, SETTING_RESP_LISTEN, "127.0.0.1:0", "test");
    host_config_set(world_config, SETTING_STORAGE_ENGINE, "memory", "test");
    world.config = world_config;
    world_config->argc = 1;
    world_config->argv = arguments;
    world_config->environment = arguments + 1;
    world.node = &world_node;
    host_log_init(&world.log, stderr, LEVEL_ERROR, HOST_LOG_LOGFMT);
    assert_int_equal(host_directory_open(&world.directory, world_scratch, detail), STATUS_OK);
    assert_true(host_loop_open(&world));
    storage = host_setup_storage(&world);
    assert_int_equal(host_storage_open(&world.storage, &storage, &is_recovering, detail),
                     STATUS_OK);
    assert_int_equal(host_bind(&sockets, world_config, &world.log), HOST_EXIT_OK);
    world_at = sockets;
    edge = host_setup_edge(&world, "");
    edge.configure = host_reload;
    world.edge = edge_new(&edge);
    world.udp = host_udp_open(&world, sockets.udp, sockets.mesh_count);
    world.links = host_links_open(&world, sockets.tcp, sockets.mesh_count, 16);
    world.http = host_http_open(&world, &sockets);
    ev_check_start(world.loop, &world.check);
    ev_prepare_start(world.loop, &world.prepare);
    return 0;
}

FIXTURE(world_close)
{
    world_node.answer = NULL;
    host_http_close(world.http);
    host_resolve_cancel(world.resolve);
    host_udp_close(world.udp);
    host_links_close(world.links);
    effects_reset(&world.effects);
    edge_delete(world.edge);
    host_storage_close(world.storage);
    host_loop_close(&world);
    host_directory_close(&world.directory);
    host_config_delete(world_config);
    scratch_remove(world_scratch);
    return 0;
}

/* A client's blocking socket, connected to an address of ours. */
__attribute__((unused)) static int world_connect(const struct address *address, int type)
{
    struct sockaddr_storage to;
    socklen_t size = host_socket_to(address, AF_INET, &to);
    int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, size), 0);
    return fd;
}

#endif
