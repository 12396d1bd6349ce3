/* sim_edge_conn.c: the connections between clients and peers. Each peer has a real front end, which
 * this file drives as src/host/net/host_conn.c does. Bytes are delayed and arrive in arbitrary
 * pieces.
 *
 *   client --> `up` --> edge_conn_receive --> edge_conn_next --> sim_step
 *   client <-- `down` <-- edge_conn_output <-- edge_conn_reply <-- EFFECT_REPLY */
#include "sim_edge.h"

#define PIPELINE_MAX 16u   /* as in the daemon */
#define DELAY_MAX_US 600u  /* between a client and its peer */
#define SPLIT_MAX_US 4000u /* between two pieces of a split write */

/* The bytes in transit in one direction. */
struct front_pipe {
    struct buffer bytes;
    instant due; /* of the next delivery, if there are bytes */
};

struct front_conn {
    struct front *front; /* NULL: the slot is free */
    struct sim_node *peer;
    struct front_client *client; /* NULL once the client has closed its end */
    struct edge_conn *edge;      /* NULL once the peer has closed its end */
    struct front_pipe up, down;
    bool is_reset, is_ended; /* how the client closed; whether the peer has seen the end */
    instant wake_at;         /* of the earliest scheduled event */
    struct {
        ticket ticket;
        uint32_t slot;
    } requests[EDGE_PIPELINE_MAX]; /* in flight at the node, the oldest first */
    uint32_t request_count;
};

struct front_net {
    struct edge *edges[FRONT_PEERS_MAX]; /* made at the first connection after a boot */
    struct metrics metrics[FRONT_PEERS_MAX];
    struct front_conn conns[FRONT_CONNS_MAX];
};

/* --- the front end of a peer */

static bool conn_is_ordered(void *context, struct slice ns)
{
    const struct sim_node *peer = context;

    return node_is_ordered(peer->node, ns);
}

static enum bucket_mark conn_bucket_mark(void *context, struct slice ns)
{
    const struct sim_node *peer = context;

    return node_bucket_mark(peer->node, ns);
}

static bool conn_reads_one(void *context, struct slice ns)
{
    const struct sim_node *peer = context;

    return node_reads_one(peer->node, ns);
}

static bool conn_is_together(void *context, struct slice ns)
{
    const struct sim_node *peer = context;

    return node_is_together(peer->node, ns);
}

static bool conn_is_joined(void *context)
{
    const struct sim_node *peer = context;

    return node_is_joined(peer->node);
}

static bool conn_is_isolated(void *context)
{
    const struct sim_node *peer = context;

    return node_is_isolated(peer->node);
}

static bool conn_is_out_of_quota(void *context, struct slice ns)
{
    const struct sim_node *peer = context;

    return node_is_out_of_quota(peer->node, ns);
}

static uint64_t conn_quota(void *context, struct slice ns)
{
    const struct sim_node *peer = context;

    return node_quota_limit(peer->node, ns);
}

static uint32_t conn_distance(void *context, uint64_t id8)
{
    const struct sim_node *peer = context;

    return node_distance(peer->node, id8);
}

static void conn_wake(struct front_conn *conn, instant when);

/* A request has written to another connection, or closed it. */
static void conn_touched(void *context, struct edge_conn *edge)
{
    const struct sim_node *peer = context;
    struct front *front = peer->sim->state;

    for (uint32_t i = 0; i < FRONT_CONNS_MAX; i++)
        if (front->net->conns[i].edge == edge)
            conn_wake(&front->net->conns[i], front->sim->now + 1);
}

static bool conn_is_awaited(void *context, struct slice ns)
{
    return slice_equal(ns, slice_text(FRONT_NS)) && !conn_is_ordered(context, ns);
}

/* Returns the front end of a running peer, with its wall clock set. */
static struct edge *conn_edge_of(struct front *front, struct sim_node *peer)
{
    static const char *const yes = "true", *const origin = "http://web.example";
    static const struct edge_setting cluster = {.key = "resp.cluster", .items = &yes, .count = 1};
    struct edge **edge = &front->net->edges[peer->index];
    char name[16] = "peer";

    if (!*edge && front->has_dialogs)
        (void)snprintf(name, sizeof(name), "peer-%u", peer->index);
    if (!*edge) {
        /* The workloads of `all` draw the same numbers, but their front ends need distinct ids. */
        uint64_t salt = strcmp(front->sim->plan.profile, "all") == 0 ? front->sim->now : 0;
        struct edge_config config = {.name = label_make(slice_text(name)),
                                     .value_max = VALUE_SIZE_DEFAULT,
                                     .tokens = node_tokens(peer->node),
                                     .catalog = node_catalog(peer->node),
                                     .flushes = node_script_flushes(peer->node),
                                     .id8 = id_prefix(&peer->identity.id),
                                     .pipeline_max = PIPELINE_MAX,
                                     .ordered = conn_is_ordered,
                                     .together = conn_is_together,
                                     .reads_one = conn_reads_one,
                                     .bucket = conn_bucket_mark,

                                     .awaited = conn_is_awaited,
                                     .joined = conn_is_joined,
                                     .isolated = conn_is_isolated,
                                     .closed = conn_touched,
                                     .settings = &cluster,
                                     .setting_count = front->is_cluster_mode,
                                     .context = peer,
                                     .resp_ns = front->ns,
                                     .consul_ns = front->ns,
                                     .files = front->files_config,
                                     .certs =
                                         front->certs_of ? front->certs_of(front->sim, peer) : NULL,
                                     .seed = prng_next(&front->rng) ^ salt,
                                     .metrics = {&front->net->metrics[peer->index]}};

        if (front->has_dialogs) {
            config.full = conn_is_out_of_quota;
            config.quota = conn_quota;
            config.distance = conn_distance;
            config.origins = &origin;
            config.origin_count = 1;
        }
        *edge = edge_new(&config);
        ensure(*edge != NULL);
    }
    edge_set_wall_us(*edge, node_wall(peer->node, sim_wall_ms(front->sim, peer)) * 1000 +
                                front->sim->now % 1000);
    edge_set_wall_status(
        *edge,
        node_wall_status(peer->node, sim_mono(front->sim, peer), sim_wall_ms(front->sim, peer)),
        sim_wall_ms(front->sim, peer));
    return *edge;
}

/* --- transport */

static void conn_wake(struct front_conn *conn, instant when)
{
    struct front *front = conn->front;

    when = when > front->sim->now ? when : front->sim->now;
    if (when >= conn->wake_at)
        return;
    conn->wake_at = when;
    front_schedule(front, when - front->sim->now, FRONT_CONN_DUE,
                   (uint32_t)(conn - front->net->conns));
}

static void conn_put(struct front_conn *conn, struct front_pipe *pipe, struct slice bytes)
{
    struct front *front = conn->front;

    if (pipe->bytes.size == 0)
        pipe->due = front->sim->now + prng_between(&front->rng, 20, DELAY_MAX_US);
    if (!buffer_append(&pipe->bytes, bytes.data, bytes.size))
        ensure_unreachable();
    conn_wake(conn, pipe->due);
}

/* Returns the bytes that arrive now, which the caller then consumes. */
static struct slice conn_arrived(struct front *front, struct front_pipe *pipe)
{
    size_t size = pipe->bytes.size < EDGE_INPUT_SLACK ? pipe->bytes.size : EDGE_INPUT_SLACK;

    if (size == 0 || pipe->due > front->sim->now)
        return SLICE_NONE;
    if (prng_chance(&front->rng, front->splits, 100))
        size = prng_between(&front->rng, 1, size);
    pipe->due = front->sim->now + prng_between(&front->rng, 1, SPLIT_MAX_US);
    return slice_of(pipe->bytes.data, size);
}

struct front_conn *front_conn_open(struct front_client *client, struct sim_node *peer)
{
    static const enum edge_listener_id listeners[] = {
        [FRONT_RESP] = LISTENER_RESP,     [FRONT_HTTP] = LISTENER_HTTP,
        [FRONT_CONSUL] = LISTENER_CONSUL, [FRONT_ETCD] = LISTENER_ETCD,
        [FRONT_S3] = LISTENER_S3,         [FRONT_SITE] = LISTENER_SITE};
    struct front *front = client->front;
    struct front_conn *conn = front->net->conns;
    enum front_protocol protocol = client->workload->protocol;
    struct address address = sim_address(peer->index);

    while (conn->front)
        if (++conn == front->net->conns + FRONT_CONNS_MAX)
            return NULL;
    *conn = (struct front_conn){
        .front = front, .peer = peer, .client = client, .wake_at = INSTANT_NEVER};
    buffer_init(&conn->up.bytes, 1u << 24);
    buffer_init(&conn->down.bytes, 1u << 24);
    conn->edge = edge_conn_new(conn_edge_of(front, peer), listeners[protocol], true,
                               sim_mono(front->sim, peer));
    ensure(conn->edge);
    if (front->has_dialogs)
        edge_conn_set_addresses(conn->edge, &address, &address);
    return conn;
}

void front_conn_send(struct front_conn *conn, struct slice bytes)
{
    if (conn->edge)
        conn_put(conn, &conn->up, bytes);
}

void front_conn_close(struct front_conn *conn, bool is_reset)
{
    conn->client = NULL;
    conn->is_reset = is_reset;
    conn_wake(conn, conn->front->sim->now + prng_between(&conn->front->rng, 20, DELAY_MAX_US));
}

/* --- the peer's end */

/* Closes the peer's end without a word to the node. */
static void conn_drop(struct front_conn *conn)
{
    if (conn->edge)
        edge_conn_delete(conn->edge);
    conn->edge = NULL;
    conn->request_count = 0;
    conn->up.bytes.size = 0;
}

/* Any step can stop the peer, which closes its end: callers check conn->edge afterwards. */
static void conn_notify(struct front_conn *conn, enum event_kind kind, ticket number)
{
    struct event event = {.kind = kind, .cancel = {.ticket = number}};

    sim_step(conn->front->sim, conn->peer, &event);
}

static void conn_cancel(struct front_conn *conn)
{
    while (conn->request_count > 0)
        conn_notify(conn, EVENT_CANCEL, conn->requests[--conn->request_count].ticket);
    conn_drop(conn);
}

static void conn_pump(struct front_conn *conn)
{
    struct sim *sim = conn->front->sim;
    struct event event = {.kind = EVENT_REQUEST};
    uint32_t slot;

    while (conn->edge && !sim->failure[0] && edge_conn_next(conn->edge, &event.request.op, &slot)) {
        ensure(conn->request_count < EDGE_PIPELINE_MAX);
        event.request.ticket = ++sim->tickets;
        event.request.op.client = 1;
        conn->requests[conn->request_count].ticket = event.request.ticket;
        conn->requests[conn->request_count++].slot = slot;
        sim_step(sim, conn->peer, &event);
    }
}

static void conn_read(struct front_conn *conn, instant mono)
{
    struct slice bytes;

    if (!edge_conn_wants_read(conn->edge))
        return;
    bytes = conn_arrived(conn->front, &conn->up);
    if (bytes.size > 0) {
        enum status status = edge_conn_receive(conn->edge, mono, bytes);

        buffer_consume(&conn->up.bytes, status == STATUS_OK ? bytes.size : conn->up.bytes.size);
    }
    conn_pump(conn);
    if (conn->edge && !conn->client && !conn->is_ended && conn->up.bytes.size == 0) {
        conn->is_ended = true;
        edge_conn_end(conn->edge);
    }
}

/* Returns whether there was output; more requests may then be ready. */
static bool conn_write(struct front_conn *conn)
{
    struct slice output = edge_conn_output(conn->edge);

    if (output.size == 0)
        return false;
    if (conn->client)
        conn_put(conn, &conn->down, output);
    edge_conn_sent(conn->edge, output.size);
    if (edge_conn_is_stream(conn->edge) && conn->request_count > 0)
        conn_notify(conn, EVENT_TAKEN, conn->requests[conn->request_count - 1].ticket);
    return true;
}

/* One iteration of the daemon's event loop for this connection. */
static void conn_serve(struct front_conn *conn)
{
    struct sim *sim = conn->front->sim;
    instant mono = sim_mono(sim, conn->peer), deadline;

    (void)conn_edge_of(conn->front, conn->peer);
    if (conn->is_reset) {
        conn_cancel(conn);
        return;
    }
    conn_read(conn, mono);
    if (conn->edge && edge_conn_deadline(conn->edge) <= mono)
        edge_conn_expire(conn->edge, mono);
    do
        conn_pump(conn);
    while (conn->edge && conn_write(conn));
    if (conn->edge && edge_conn_wants_close(conn->edge))
        conn_cancel(conn);
    if (!conn->edge)
        return;
    if (conn->up.bytes.size > 0 && edge_conn_wants_read(conn->edge))
        conn_wake(conn, conn->up.due > sim->now ? conn->up.due : sim->now);
    deadline = edge_conn_deadline(conn->edge);
    if (deadline != INSTANT_NEVER)
        conn_wake(conn, sim->now + (deadline > mono ? deadline - mono : 0) + INSTANT_MS(1));
}

static void conn_free(struct front_conn *conn)
{
    conn_drop(conn);
    buffer_close(&conn->up.bytes);
    buffer_close(&conn->down.bytes);
    conn->front = NULL;
}

void front_net_act(struct front *front, uint32_t index)
{
    struct front_conn *conn = &front->net->conns[index];
    struct slice bytes;

    if (!conn->front || conn->wake_at > front->sim->now)
        return; /* an earlier event has replaced this one */
    conn->wake_at = INSTANT_NEVER;
    if (conn->edge && conn->peer->paused_until > front->sim->now)
        conn_wake(conn, conn->peer->paused_until);
    else if (conn->edge)
        conn_serve(conn);
    bytes = conn->client ? conn_arrived(front, &conn->down) : SLICE_NONE;
    if (bytes.size > 0) {
        front_client_receive(conn->client, bytes);
        buffer_consume(&conn->down.bytes, bytes.size);
    }
    if (conn->client && conn->down.bytes.size > 0)
        conn_wake(conn, conn->down.due);
    else if (conn->client && !conn->edge)
        front_client_disconnect(conn->client);
    if (!conn->client && !conn->edge)
        conn_free(conn);
}

void front_net_reply(struct front *front, ticket asked, const struct result *result)
{
    for (struct front_conn *conn = front->net->conns; conn < front->net->conns + FRONT_CONNS_MAX;
         conn++)
        for (uint32_t i = 0; i < conn->request_count; i++) {
            if (conn->requests[i].ticket != asked)
                continue;
            (void)conn_edge_of(front, conn->peer);
            edge_conn_reply(conn->edge, conn->requests[i].slot, sim_mono(front->sim, conn->peer),
                            result);
            if (!result->is_more)
                memmove(&conn->requests[i], &conn->requests[i + 1],
                        (--conn->request_count - i) * sizeof(*conn->requests));
            conn_wake(conn, front->sim->now + front->loop_us - front->sim->now % front->loop_us);
            return;
        }
}

void front_net_lost(struct front *front, const struct sim_node *peer)
{
    for (uint32_t i = 0; i < FRONT_CONNS_MAX; i++) {
        struct front_conn *conn = &front->net->conns[i];

        if (!conn->edge || conn->peer != peer)
            continue;
        conn_drop(conn);
        conn_wake(conn, front->sim->now + DELAY_MAX_US);
    }
    edge_delete(front->net->edges[peer->index]);
    front->net->edges[peer->index] = NULL;
}

bool front_net_is_idle(const struct front *front)
{
    for (uint32_t i = 0; i < FRONT_CONNS_MAX; i++) {
        const struct front_conn *conn = &front->net->conns[i];

        if (conn->edge && (!conn->client || conn->up.bytes.size > 0 ||
                           conn->request_count >
                               (conn->client->on_push || conn->client->on_resp3_push ? 1u : 0u)))
            return false;
    }
    return true;
}

struct edge *front_net_edge(const struct front *front, uint32_t peer)
{
    return front->net->edges[peer];
}

void front_net_open(struct front *front)
{
    json_object_seed(1);
    front->net = calloc(1, sizeof(*front->net));
    ensure(front->net && front->sim->node_count <= FRONT_PEERS_MAX);
}

void front_net_close(struct front *front)
{
    for (uint32_t i = 0; i < FRONT_CONNS_MAX; i++)
        conn_free(&front->net->conns[i]);
    for (uint32_t i = 0; i < FRONT_PEERS_MAX; i++)
        edge_delete(front->net->edges[i]);
    free(front->net);
}
