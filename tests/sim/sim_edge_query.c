/* sim_edge_query.c: the workload of the profile `query`. Clients create, update and delete
 * documents, add and drop indexes, and query three namespaces through /v1/sql.
 *
 *   Q1 a query counts a key at most once, and shows a version that was written
 *   Q2 that version is at least the last one that was acknowledged before the query was sent; so a
 *      key that nobody changes meanwhile counts exactly once
 *   Q3 after a query has shown a version or the deletion of a strong key, no later query shows an
 * older one Q4 an expired key does not count
 *
 * The versions of a key rise from 0, for absent, to DELETED. A key whose write may take effect
 * later is not written again. */
#include "sim_edge.h"

#define KEYS 48u
#define DELETED 1000000u
#define GROUPS 3u /* values of the indexed field */
#define TTL_US INSTANT_S(3)
#define CLOCK_ERROR_US INSTANT_MS(50)
#define FAILOVER_US INSTANT_MS(300) /* a slower write may have been sent to two coordinators */

enum { SPACE_EVENTUAL, SPACE_LINEARIZABLE, SPACE_EXPIRING, SPACES };
enum query_form {
    FORM_STREAM,
    FORM_GROUPS,
    FORM_GENERAL,
    FORM_KEYS,
    FORM_INDEX,
    FORM_PARTIAL,
    FORMS
};

static const char *const NAMES[SPACES] = {"docs", FRONT_QUERY_NS, "brief"};
static const char *const STATEMENTS[FORMS] = {
    [FORM_STREAM] = "SELECT id, v, 1 FROM %s WHERE pad > ''",
    [FORM_GROUPS] = "SELECT id, max(v), count(*) FROM %s GROUP BY id",
    [FORM_GENERAL] = "SELECT id, v, count(*) OVER (PARTITION BY key) FROM (SELECT * FROM %s)",
    [FORM_KEYS] = "SELECT id, v, 1 FROM %s WHERE key IN ('k1', 'k2', 'k3', 'k1')",
    [FORM_INDEX] = "SELECT id, v, 1 FROM %s WHERE g = 1",
    [FORM_PARTIAL] = "SELECT id, v, 1 FROM %s"};

struct query_key {
    uint32_t floor, tried; /* the versions that a read may return */
    bool is_busy;
    instant sent, acked; /* of its last write */
};

struct query_state {
    struct query_key keys[SPACES][KEYS];
    struct {
        uint32_t space, form, floors[KEYS];
        instant sent;
    } queries[FRONT_CLIENTS_MAX];
};

/* --- writes */

static void query_on_write(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    struct query_state *state = client->state;
    instant now = client->front->sim->now;

    for (uint32_t id = tag % KEYS; id <= tag % KEYS + tag / KEYS / SPACES; id++) {
        struct query_key *key = &state->keys[tag / KEYS % SPACES][id];

        if (reply->outcome != FRONT_DONE || reply->status >= 300)
            continue;
        key->floor = key->tried;
        key->acked = now;
        key->is_busy = now - key->sent > FAILOVER_US;
    }
}

static void query_document(char *text, uint32_t id, struct query_key *key, const char *quote)
{
    key->tried++;
    front_add(text, "{%sid%s:%u,%sv%s:%u,%sg%s:%u,%spad%s:%s%0600u%s}", quote, quote, id, quote,
              quote, key->tried, quote, quote, (id + key->tried) % GROUPS, quote, quote, quote, 0,
              quote);
}

static void query_write(struct front_client *client, uint32_t space)
{
    struct query_state *state = client->state;
    struct prng *rng = &client->front->rng;
    uint32_t id = state->keys[space][0].tried ? (uint32_t)prng_between(rng, 1, KEYS - 2) : 0;
    struct query_key *key = &state->keys[space][id];
    struct front_request request = FRONT_ON(query_on_write, space * KEYS + id);
    char body[FRONT_TEXT_SIZE] = "";

    if (key->is_busy || key->tried == DELETED || (space == SPACE_EXPIRING && key->tried > 0))
        return;
    key->is_busy = true;
    key->sent = client->front->sim->now;
    if (key->tried > 0 && prng_chance(rng, 1, 12)) {
        key->tried = DELETED;
        front_http(client, request, "", "DELETE /v1/kv/%s/k%u", NAMES[space], id);
    } else if (space == SPACE_LINEARIZABLE && id > 0 && !key[1].is_busy && key[1].tried < DELETED &&
               prng_chance(rng, 1, 2)) {
        key[1].is_busy = true;
        key[1].sent = key->sent;
        for (uint32_t i = 0; i < 2; i++) {
            front_add(body, "%s{\"put\":\"k%u\",\"data\":\"",
                      i ? "\"}," : "{\"if\":[{\"name\":\"x\",\"exists\":false}],\"then\":[",
                      id + i);
            query_document(body, id + i, key + i, "\\\"");
        }
        front_add(body, "\"}]}");
        request.tag += SPACES * KEYS;
        front_http(client, request, body, "POST /v1/txn/%s", NAMES[space]);
    } else { /* with a condition, the write reads a quorum first and leaves no sibling */
        query_document(body, id, key, "\"");
        front_http(client, request, body, "PUT /v1/kv/%s/k%u%s%s", NAMES[space], id,
                   space == SPACE_EXPIRING && id > 0 ? "?ttl=3s" : "",
                   key->tried > 1 ? "\r\nIf-Match: *" : "");
    }
}

/* --- queries */

static bool query_selects(uint32_t form, uint32_t id, uint32_t version)
{
    return version != 0 && version != DELETED && (form != FORM_KEYS || (id >= 1 && id <= 3)) &&
           (form != FORM_INDEX || (id + version) % GROUPS == 1);
}

/* Checks what a query has shown of one key; 0: nothing. */
static void query_check(struct front_client *client, uint32_t id, uint32_t shown, bool may_lack)
{
    struct sim *sim = client->front->sim;
    struct query_state *state = client->state;
    uint32_t space = state->queries[client->index].space, form = state->queries[client->index].form;
    uint32_t floor = state->queries[client->index].floors[id];
    struct query_key *key = &state->keys[space][id];

    may_lack |= key->tried == DELETED ||
                (space == SPACE_EXPIRING && id > 0 &&
                 (sim->plan.skew || sim->now + CLOCK_ERROR_US >= key->sent + TTL_US));
    for (uint32_t version = floor; !may_lack && version <= key->tried; version++)
        may_lack = !query_selects(form, id, version);
    if (shown > key->tried || (shown && !query_selects(form, id, shown)))
        sim_fail(sim, "Q1: %s/k%u has the unexpected version %u", NAMES[space], id, shown);
    else if (shown ? shown < floor : !may_lack)
        sim_fail(sim, "Q%u: form %u shows version %u of %s/k%u, which had %u before the query",
                 space == SPACE_LINEARIZABLE && key->acked < key->sent ? 3 : 2, form, shown,
                 NAMES[space], id, floor);
    else if (shown && space == SPACE_EXPIRING && id > 0 && !sim->plan.skew && !key->is_busy &&
             state->queries[client->index].sent > key->acked + TTL_US + CLOCK_ERROR_US)
        sim_fail(sim, "Q4: the expired key %s/k%u counts", NAMES[space], id);
    if (space == SPACE_LINEARIZABLE && shown > key->floor)
        key->floor = shown;
    if (space == SPACE_LINEARIZABLE && !shown && floor > 0 && form <= FORM_GENERAL)
        key->floor = key->tried; /* it has been deleted */
}

static void query_on_result(struct front_client *client, uint32_t tag,
                            const struct front_reply *reply)
{
    const json_t *rows = json_object_get(reply->value, "rows");
    struct sim *sim = client->front->sim;
    uint32_t shown[KEYS] = {0};

    (void)tag;
    if (reply->status != 200)
        return;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        uint32_t id = (uint32_t)json_integer_value(json_array_get(row, 0)) % KEYS;

        if (shown[id] || json_integer_value(json_array_get(row, 2)) != 1)
            sim_fail(sim, "Q1: key %u counts more than once", id);
        shown[id] = (uint32_t)json_integer_value(json_array_get(row, 1));
    }
    for (uint32_t id = 0; id < KEYS; id++)
        query_check(client, id, shown[id], strstr(reply->body, "partial") != NULL);
    client->successes++;
}

static void query_send(struct front_client *client, uint32_t space, uint32_t form)
{
    struct query_state *state = client->state;
    char body[FRONT_TEXT_SIZE] = "{\"sql\":\"";
    const char *statement = STATEMENTS[form], *name = strstr(statement, "%s");

    state->queries[client->index].space = space;
    state->queries[client->index].form = form;
    state->queries[client->index].sent = client->front->sim->now;
    for (uint32_t id = 0; id < KEYS; id++)
        state->queries[client->index].floors[id] = state->keys[space][id].floor;
    front_add(body, "%.*s%s%s\"}", (int)(name - statement), statement, NAMES[space], name + 2);
    front_http(client, FRONT_ON(query_on_result, 0), body, "POST /v1/sql?partial=%s",
               form == FORM_PARTIAL ? "true" : "false");
}

static void query_on_other(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)client, (void)tag, (void)reply;
}

static void query_next(struct front_client *client)
{
    struct query_state *state = client->state;
    struct prng *rng = &client->front->rng;
    uint32_t space = (uint32_t)prng_below(rng, SPACES);
    struct query_key *first = &state->keys[space][0];

    /* The first key never changes, so the namespace and its fields exist. */
    if (first->floor == 0 && client->front->sim->now > first->sent + INSTANT_S(1))
        *first = (struct query_key){0};
    if (client->rank == 0 && prng_chance(rng, 1, 12))
        front_http(client, FRONT_ON(query_on_other, 0), "", "%s /v1/indexes/%s/g",
                   prng_chance(rng, 1, 5) ? "DELETE" : "PUT", NAMES[space]);
    else if (client->rank % 2 == 0 || first->floor == 0)
        query_write(client, space);
    else
        query_send(client, space,
                   client->front->habit ? FORM_GROUPS : (uint32_t)prng_below(rng, FORMS));
}

const struct front_workload FRONT_QUERY = {"query", FRONT_HTTP, sizeof(struct query_state),
                                           query_next, NULL};
