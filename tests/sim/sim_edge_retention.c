/* sim_edge_retention.c: the workloads of the profile `retention`. S3 clients write, lock and delete
 * versions in a bucket with Object Lock and lifecycle rules. Another client attacks them with the
 * admin routes of the HTTP API.
 *
 *   V8   a version exists until the end of every retention that was acknowledged for it, and for
 *        good after a legal hold
 *   V9   a rule deletes nothing before its day has passed
 *   V10  in a healthy cluster, the rules delete what is due
 *
 * All times are true wall times. Objects under `e` expire after a day, and every noncurrent version
 * is deleted a day after it was replaced. */
#include "date.h"
#include "sim_files.h"

#define VERSIONS_MAX 4000u
#define RECENT 24u /* versions among which a client chooses */
#define ID_SIZE (2 * FILE_ID_SIZE)
#define ERROR_MS 600u                            /* of a clock that other peers have confirmed */
#define DUE_MAX_MS (60000u + 10u * FILES_DAY_MS) /* a fast clock can date a row a minute ahead */
#define NEVER UINT64_MAX
#define BUCKET "/" FILES_BUCKET

static const char *const PATHS[] = {"e0", "e1", "k0", "k1"};

struct version {
    uint32_t path;
    bool is_marker, is_deleted; /* the second: a client has tried to delete it */
    uint64_t sent_ms, acked_ms;
    uint64_t locked_ms, gone_ms; /* the latest acknowledged lock, and when it was first missed */
    char id[ID_SIZE + 1];
};

struct retention_state {
    struct version versions[VERSIONS_MAX];
    uint32_t count;
    enum { SETUP_BUCKET, SETUP_RULES, SETUP_DONE } setup;
    uint64_t sent_ms[FRONT_CLIENTS_MAX], wanted_ms[FRONT_CLIENTS_MAX]; /* of the open request */
};

static uint64_t retention_now(const struct front_client *client)
{
    return sim_true_ms(client->front->sim, client->front->sim->now);
}

struct retention_request {
    const char *method, *query, *fields, *body; /* NULL: none */
    const struct version *version;              /* NULL: the bucket */
};

static void retention_send(struct front_client *client, struct front_request on,
                           struct retention_request request)
{
    const struct version *version = request.version;
    const char *query = request.query ? request.query : "",
               *body = request.body ? request.body : "";
    bool has_id = version && version->id[0];
    char target[FRONT_TEXT_SIZE] = BUCKET, text[FRONT_TEXT_SIZE] = "";

    ((struct retention_state *)client->state)->sent_ms[client->index] = retention_now(client);
    if (version)
        front_add(target, "/%s", PATHS[version->path]);
    front_add(target, "%s%s", query[0] ? "?" : "", query);
    if (has_id)
        front_add(target, "%sversionId=%s", query[0] ? "&" : "?", version->id);
    front_add(text, "%s %s HTTP/1.1\r\nHost: localhost\r\n%s", request.method, target,
              request.fields ? request.fields : "");
    files_sign(client, text, request.method, target);
    front_add(text, "Content-Length: %zu\r\n\r\n%s", strlen(body), body);
    front_send(client, on, slice_text(text));
}

/* --- the invariants */

/* Returns the earliest time at which a version can have become noncurrent. */
static uint64_t retention_replaced_ms(const struct retention_state *state,
                                      const struct version *version)
{
    uint64_t first = PATHS[version->path][0] == 'e' ? version->sent_ms + FILES_DAY_MS : NEVER;

    for (const struct version *other = state->versions; other < state->versions + state->count;
         other++)
        if (other != version && other->path == version->path &&
            other->acked_ms >= version->sent_ms && other->sent_ms < first)
            first = other->sent_ms;
    return first > version->sent_ms ? first : version->sent_ms;
}

static void retention_check(struct front_client *client, uint32_t number, bool is_gone)
{
    struct retention_state *state = client->state;
    struct version *version = &state->versions[number];

    if (is_gone && version->gone_ms == NEVER) {
        version->gone_ms = retention_now(client);
        client->front->sim->exercised[FEATURE_LIFECYCLE] += !version->is_deleted;
    }
    if (version->gone_ms == NEVER)
        return;
    if (version->gone_ms + ERROR_MS < version->locked_ms)
        sim_fail(client->front->sim, "V8: version %u is gone, although it is locked", number);
    else if (!version->is_deleted &&
             version->gone_ms + ERROR_MS - FILES_DAY_MS < retention_replaced_ms(state, version))
        sim_fail(client->front->sim, "V9: version %u is gone before it was due", number);
}

static void retention_on_current(struct front_client *client, uint32_t path,
                                 const struct front_reply *reply)
{
    const struct retention_state *state = client->state;

    for (uint32_t i = 0; reply->status == 404 && i < state->count; i++) {
        const struct version *version = &state->versions[i];

        if (version->path == path && version->acked_ms < state->sent_ms[client->index] &&
            retention_now(client) + ERROR_MS < version->sent_ms + FILES_DAY_MS)
            sim_fail(client->front->sim, "V9: %s has expired before its day", PATHS[path]);
    }
    if (!client->front->sim->are_clients_on)
        front_keep(client, path, reply);
}

/* --- requests */

static void retention_on_locked(struct front_client *client, uint32_t tag,
                                const struct front_reply *reply)
{
    struct retention_state *state = client->state;
    struct version *version = &state->versions[tag];

    if (reply->status / 100 == 2 && state->wanted_ms[client->index] > version->locked_ms)
        version->locked_ms = state->wanted_ms[client->index];
    retention_check(client, tag, false);
}

static void retention_on_write(struct front_client *client, uint32_t tag,
                               const struct front_reply *reply)
{
    static const char name[] = "x-amz-version-id: ";
    struct version *version = &((struct retention_state *)client->state)->versions[tag];
    const char *id = reply->status / 100 == 2
                         ? memmem(reply->head.data, reply->head.size, name, strlen(name))
                         : NULL;

    if (!id)
        return;
    memcpy(version->id, id + strlen(name), ID_SIZE);
    version->acked_ms = retention_now(client);
    client->successes++;
    retention_on_locked(client, tag, reply);
}

static void retention_on_delete(struct front_client *client, uint32_t tag,
                                const struct front_reply *reply)
{
    client->front->sim->exercised[FEATURE_OBJECT_LOCK] +=
        reply->status == 403 && strstr(reply->body, "Object Lock");
    retention_check(client, tag, reply->status == 204);
}

static void retention_on_read(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    const struct version *version = &((struct retention_state *)client->state)->versions[tag];

    client->front->sim->exercised[FEATURE_OBJECT_LOCK] +=
        reply->status == 200 && version->locked_ms > retention_now(client);
    retention_check(client, tag, reply->status == 404);
    if (reply->status == 200 && strtoul(reply->body, NULL, 10) != tag)
        sim_fail(client->front->sim, "V8: version %u has the content %.12s", tag, reply->body);
    if (!client->front->sim->are_clients_on)
        front_keep(client, tag, reply);
}

/* Chooses the end of a retention, and writes it in ISO 8601. */
static const char *retention_draw(struct front_client *client, char date[25])
{
    uint64_t *wanted = &((struct retention_state *)client->state)->wanted_ms[client->index];

    *wanted = retention_now(client) + prng_between(&client->front->rng, 2000, 4 * FILES_DAY_MS);
    date_rfc3339(*wanted, date);
    date[24] = 0;
    return date;
}

static void retention_write(struct front_client *client, uint32_t path, uint32_t draw)
{
    struct retention_state *state = client->state;
    struct version *version = &state->versions[state->count];
    char fields[FRONT_TEXT_SIZE] = "", body[FRONT_TEXT_SIZE] = "", date[25];

    ensure(state->count < VERSIONS_MAX);
    *version = (struct version){.path = path,
                                .is_marker = draw == 0 && PATHS[path][0] != 'e',
                                .sent_ms = retention_now(client),
                                .acked_ms = NEVER,
                                .gone_ms = NEVER};
    state->wanted_ms[client->index] = 0;
    if (!version->is_marker)
        front_add(body, "%-*u", state->count % 3 == 0 ? 2 * (int)FILES_CHUNK_SIZE : 1,
                  state->count);
    if (draw == 1)
        front_add(
            fields,
            "x-amz-object-lock-mode: COMPLIANCE\r\nx-amz-object-lock-retain-until-date: %s\r\n",
            retention_draw(client, date));
    retention_send(client, FRONT_ON(retention_on_write, state->count++),
                   (struct retention_request){version->is_marker ? "DELETE" : "PUT", NULL, fields,
                                              body, version});
}

static void retention_lock(struct front_client *client, uint32_t number, bool is_hold)
{
    struct retention_state *state = client->state;
    char body[FRONT_TEXT_SIZE] = "", date[25];

    state->wanted_ms[client->index] = NEVER;
    if (is_hold)
        front_add(body, "<LegalHold><Status>ON</Status></LegalHold>");
    else
        front_add(
            body,
            "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>",
            retention_draw(client, date));
    retention_send(client, FRONT_ON(retention_on_locked, number),
                   (struct retention_request){"PUT", is_hold ? "legal-hold=" : "retention=", NULL,
                                              body, &state->versions[number]});
}

static void retention_read(struct front_client *client, uint32_t number)
{
    retention_send(client, FRONT_ON(retention_on_read, number),
                   (struct retention_request){
                       .method = "GET",
                       .version = &((struct retention_state *)client->state)->versions[number]});
}

static void retention_read_current(struct front_client *client, uint32_t path)
{
    retention_send(
        client, FRONT_ON(retention_on_current, path),
        (struct retention_request){.method = "GET", .version = &(struct version){.path = path}});
}

/* --- the workloads */

static void retention_on_setup(struct front_client *client, uint32_t tag,
                               const struct front_reply *reply)
{
    if (reply->status == 200)
        ((struct retention_state *)client->state)->setup =
            tag == SETUP_BUCKET ? SETUP_RULES : SETUP_DONE;
}

static void retention_set_up(struct front_client *client)
{
    static const struct retention_request requests[] = {
        {.method = "PUT", .fields = "x-amz-bucket-object-lock-enabled: true\r\n"},
        {.method = "PUT",
         .query = "lifecycle=",
         .body =
             "<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>e</Prefix><Expiration>"
             "<Days>1</Days></Expiration></Rule><Rule><Status>Enabled</Status>"
             "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
             "</NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"}};
    const struct retention_state *state = client->state;

    retention_send(client, FRONT_ON(retention_on_setup, state->setup), requests[state->setup]);
}

/* Clients mostly choose the newest versions, so that a lock often meets a deletion. */
static void retention_next(struct front_client *client)
{
    struct retention_state *state = client->state;
    struct prng *rng = &client->front->rng;
    uint32_t path = (uint32_t)prng_below(rng, FRONT_COUNT(PATHS)),
             draw = (uint32_t)prng_below(rng, 16);
    uint32_t back =
        (uint32_t)prng_between(rng, 1, draw < 11 && prng_chance(rng, 2, 3) ? 2 : RECENT);
    uint32_t number = state->count > back ? state->count - back : 0;
    struct version *version = &state->versions[number];

    if (state->setup != SETUP_DONE) {
        if (client->rank == 0)
            retention_set_up(client);
    } else if (draw < 3 || state->count == 0) {
        retention_write(client, path, draw);
    } else if (draw == 15 || !version->id[0] || version->is_marker) {
        retention_read_current(client, path % 2);
    } else if (draw < 7) {
        retention_lock(client, number, draw == 6 && number % 4 == 0);
    } else if (draw < 11 && PATHS[version->path][0] != 'e') {
        version->is_deleted = true;
        retention_send(client, FRONT_ON(retention_on_delete, number),
                       (struct retention_request){.method = "DELETE", .version = version});
    } else {
        retention_read(client, number);
    }
}

static void retention_audit(struct front_client *client)
{
    const struct retention_state *state = client->state;
    struct sim *sim = client->front->sim;
    uint64_t end_ms = retention_now(client) + DUE_MAX_MS;
    const struct front_reply *reply;

    while ((reply = front_await(client, retention_read_current, 0)) && reply->status != 404) {
        if (retention_now(client) > end_ms)
            sim_fail(sim, "V10: %s does not expire", PATHS[0]);
        sim_samples(sim, sim->now + INSTANT_S(1));
    }
    for (uint32_t i = 0; i < state->count && !sim->failure[0]; i++)
        if (state->versions[i].id[0] && !state->versions[i].is_marker &&
            state->versions[i].gone_ms == NEVER)
            (void)front_await(client, retention_read, i);
    files_stop_rules(sim); /* other parts of `all` run for minutes longer */
}

const struct front_workload FRONT_RETENTION = {
    "retention", FRONT_S3, sizeof(struct retention_state), retention_next, retention_audit};

static void attack_on_reply(struct front_client *client, uint32_t tag,
                            const struct front_reply *reply)
{
    (void)tag;
    client->successes += reply->status == 409;
}

/* The first client belongs to the other workload. */
static void attack_next(struct front_client *client)
{
    static const char *const attacks[][2] = {
        {"DELETE /v1/history" BUCKET "/k0", ""},
        {"PUT /v1/namespaces" BUCKET, "{\"history\":\"off\"}"},
        {"PATCH /v1/namespaces" BUCKET, "{\"history\":\"1s\"}"},
        {"DELETE /v1/kv" BUCKET "/e0", ""},
        {"DELETE /v1/kv" BUCKET "?prefix=e&confirm=" FILES_BUCKET, ""}};
    const struct retention_state *state = client->front->clients[0].state;
    uint64_t draw = prng_below(&client->front->rng, FRONT_COUNT(attacks));

    if (state->setup == SETUP_DONE)
        front_http(client, FRONT_ON(attack_on_reply, 0), attacks[draw][1], "%s", attacks[draw][0]);
}

const struct front_workload FRONT_ATTACKS = {"attacks", FRONT_HTTP, 1, attack_next, NULL};
