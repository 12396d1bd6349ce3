/* sim_edge_client.c: what all clients of the profile `frontend` have in common. A client connects
 * to a random peer, lets its workload send a pipeline, and passes each reply to the request's
 * handler. All clients work in the same short bursts: races need dense traffic, and seeds must be
 * cheap. */
#include "sim_edge.h"

#define BURST_EVERY_US INSTANT_S(1)
#define BURST_US INSTANT_MS(300)
#define RECONNECT_US INSTANT_MS(50)
#define AWAIT_US INSTANT_S(20) /* for one final read, with its retries */

void front_schedule(struct front *front, uint64_t delay_us, enum front_event what, uint32_t index)
{
    struct sim_event *event = sim_after(front->sim, delay_us, SIM_PROFILE, SLICE_NONE);

    event->direction = (uint8_t)what;
    event->conn = index;
}

/* With --verbose, prints traffic on one line, without the padding of list elements. */
static void client_log(const struct front_client *client, const char *arrow, struct slice bytes)
{
    const struct sim *sim = client->front->sim;

    if (!sim->is_verbose)
        return;
    fprintf(stderr, "%10.6f client-%u %s peer-%u ", (double)sim->now / 1e6, client->index, arrow,
            client->peer);
    for (size_t i = 0; i < bytes.size; i++)
        if (bytes.data[i] != '\r' && bytes.data[i] != '_')
            fputc(bytes.data[i] == '\n' ? ' ' : bytes.data[i], stderr);
    fputc('\n', stderr);
}

uint32_t front_pick(struct front_client *client, uint32_t count)
{
    struct prng *rng = &client->front->rng;

    if (client->habit & 1 || client->rank == 0)
        return (uint32_t)prng_below(rng, count);
    return (uint32_t)(client->habit >> (client->habit & 2 && prng_chance(rng, 1, 2) ? 32 : 8) &
                      0xffffff) %
           count;
}

/* Sends the first line of an HTTP request and the cluster's token, if the request needs that.
 * Returns the rest of the request. */
static struct slice client_authorize(struct front_client *client, struct slice bytes)
{
    const char *token = client->front->sim->token;
    enum front_protocol protocol = client->workload->protocol;
    char field[FRONT_TEXT_SIZE] = "";
    size_t line;

    if (!token[0] || protocol == FRONT_RESP || protocol == FRONT_SITE ||
        memmem(bytes.data, bytes.size, "\nAuthorization: ", strlen("\nAuthorization: ")))
        return bytes;
    line = (size_t)((const uint8_t *)memchr(bytes.data, '\n', bytes.size) + 1 - bytes.data);
    front_add(field, "Authorization: Bearer %s\r\n", token);
    front_conn_send(client->conn, slice_of(bytes.data, line));
    front_conn_send(client->conn, slice_text(field));
    return slice_of(bytes.data + line, bytes.size - line);
}

void front_send(struct front_client *client, struct front_request request, struct slice bytes)
{
    ensure(client->tail - client->head < FRONT_PENDING_MAX);
    request.is_head = slice_has_prefix(bytes, slice_text("HEAD "));
    client->pending[client->tail++ % FRONT_PENDING_MAX] = request;
    client->sent_at = client->front->sim->now;
    client_log(client, "->", bytes);
    front_conn_send(client->conn, client_authorize(client, bytes));
}

/* Schedules the next pipeline. An exchange that has begun continues at once. */
static void client_rest(struct front_client *client)
{
    struct front *front = client->front;
    instant now = front->sim->now;
    instant when = now + prng_below(&front->rng, client->step ? 200 : front->think_us);

    if (when < client->rest_until)
        when = client->rest_until;
    if (!client->step && when % BURST_EVERY_US >= BURST_US)
        when += BURST_EVERY_US - when % BURST_EVERY_US + prng_below(&front->rng, front->think_us);
    client->rest_until = when;
    front_schedule(front, when - now, FRONT_CLIENT_DUE, client->index);
}

bool front_client_connect(struct front_client *client)
{
    struct front *front = client->front;
    struct sim *sim = front->sim;
    struct sim_node *peer = &sim->nodes[client->rank % 4 != 0];

    if (!front->is_clustered || !peer->node)
        peer = &sim->nodes[prng_below(&front->rng, sim->node_count)];
    if (!client->conn && peer->node) {
        client->conn = front_conn_open(client, peer);
        client->peer = peer->index;
        client->session = ++front->sessions;
        if (client->conn && sim->token[0] && client->workload->protocol == FRONT_RESP)
            front_resp(client, FRONT_IGNORE, "AUTH %s", sim->token);
    }
    return client->conn != NULL;
}

void front_client_act(struct front_client *client)
{
    struct front *front = client->front;
    struct sim *sim = front->sim;

    if (!sim->are_clients_on || client->head != client->tail || sim->now < client->rest_until)
        return;
    if (front_client_connect(client))
        client->workload->next(client);
    else
        client->rest_until = sim->now + RECONNECT_US;
    if (client->head == client->tail)
        client_rest(client);
    else if (prng_chance(&front->rng, front->hang_ups, 1000))
        front_schedule(front, prng_below(&front->rng, 20 * sim->plan.delay_min_us + 20000),
                       FRONT_HANG_UP, client->index);
}

static void client_complete(struct front_client *client, const struct front_reply *reply)
{
    struct front_request request = client->pending[client->head++ % FRONT_PENDING_MAX];
    struct sim *sim = client->front->sim;

    sim->acked += reply->outcome == FRONT_DONE;
    sim->refused += reply->outcome == FRONT_REFUSED;
    sim->unknown += reply->outcome == FRONT_UNKNOWN;
    if (request.handler)
        request.handler(client, request.tag, reply);
    else if (reply->outcome != FRONT_DONE)
        client->must_close = true;
}

void front_client_disconnect(struct front_client *client)
{
    static const struct front_reply none = {.outcome = FRONT_UNKNOWN, .body = ""};

    if (!client->conn)
        return;
    client_log(client, "disconnects from", SLICE_NONE);
    front_conn_close(client->conn, prng_chance(&client->front->rng, 1, 2));
    client->conn = NULL;
    while (client->head != client->tail)
        client_complete(client, &none);
    client->input.size = 0;
    client->step = 0;
    client->on_push = NULL;
    client->must_close = false;
    client_rest(client);
}

static bool client_has_push(const struct front_client *client)
{
    return client->on_resp3_push && client->input.size > 0 && client->input.data[0] == '>';
}

void front_client_receive(struct front_client *client, struct slice bytes)
{
    struct sim *sim = client->front->sim;
    struct front_reply reply;
    size_t size;

    if (!buffer_append(&client->input, bytes.data, bytes.size) ||
        !buffer_append(&client->input, "", 1))
        ensure_unreachable();
    client->input.size--; /* the terminator stays, for the parser's string functions */
    while ((client->head != client->tail || client_has_push(client)) &&
           (size = front_parse(client, slice_of(client->input.data, client->input.size), &reply))) {
        uint64_t words[2] = {sim->trace_hash, hash_xxh64(0, client->input.data, size)};

        sim->trace_hash = hash_sip64(sim->trace_key, words, sizeof(words));
        client_log(client, "<-", slice_of(client->input.data, size));
        client->front->replies++;
        client->front->errors += reply.outcome != FRONT_DONE;
        if (client_has_push(client))
            client->on_resp3_push(client, 0, &reply);
        else
            client_complete(client, &reply);
        front_reply_release(&reply);
        buffer_consume(&client->input, size);
    }
    while (client->on_push &&
           (size = front_parse(client, slice_of(client->input.data, client->input.size), &reply))) {
        client_log(client, "<-", slice_of(client->input.data, size));
        client->on_push(client, 0, &reply);
        front_reply_release(&reply);
        buffer_consume(&client->input, size);
    }
    if (client->head != client->tail || client->on_push)
        return;
    if (client->input.size > 0 && !client_has_push(client))
        sim_fail(sim, "F8: client-%u received more replies than it sent requests", client->index);
    if (client->must_close)
        front_client_disconnect(client);
    else
        client_rest(client);
}

/* --- final reads */

void front_keep(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    struct front_reply *kept = &client->front->kept;

    (void)tag;
    front_reply_release(kept);
    *kept = *reply;
    kept->value = json_incref(reply->value);
    kept->body = reply->status ? strdup(reply->body) : NULL;
}

const struct front_reply *front_await(struct front_client *client,
                                      void (*ask)(struct front_client *client, uint32_t tag),
                                      uint32_t tag)
{
    struct sim *sim = client->front->sim;
    instant end = sim->now + AWAIT_US;

    if (client->step)
        front_client_disconnect(client); /* it may be watching keys */
    while (!sim->failure[0] && sim->now < end) {
        if (front_client_connect(client)) {
            ask(client, tag);
            while (client->head != client->tail && !sim->failure[0] && sim->now < end)
                sim_run(sim, sim->now + INSTANT_MS(2));
            if (client->head == client->tail && client->front->kept.outcome == FRONT_DONE)
                return sim->failure[0] ? NULL : &client->front->kept;
        }
        sim_run(sim, sim->now + INSTANT_MS(200));
    }
    sim_fail(sim, "F9: a final read of workload %s keeps failing at peer-%u",
             client->workload->name, client->peer);
    return NULL;
}
