/* sim_edge_cas.c: HTTP clients that take part in the list-append history (sim_edge_history.h) by
 * compare-and-set. They read keys in a pipeline and then append to them on the condition that the
 * keys are unchanged: with /v1/txn or If-Match, with Consul's ?cas=, or with a transaction of etcd.
 */
#include <sodium.h>

#include "sim_edge_history.h"

#define CAS_KEYS_MAX 2u
#define CAS_ORIGINS 64u

enum cas_step { CAS_IDLE, CAS_READ };

/* A key as a client has read it. */
struct cas_read {
    uint32_t key;
    char value[FRONT_VALUE_SIZE];
    char version[48];          /* the ETag, ModifyIndex or mod_revision; "" if the key is absent */
    int64_t created, modified; /* Consul's CreateIndex and ModifyIndex */
};

struct cas_client {
    struct cas_read reads[CAS_KEYS_MAX];
    uint32_t count;
};

struct cas_state {
    struct cas_client clients[FRONT_CLIENTS_MAX];
    /* By key number modulo CAS_ORIGINS: the first version that a Consul client has replaced. */
    struct cas_read origins[CAS_ORIGINS];
};

static struct cas_client *cas_of(struct front_client *client)
{
    return &((struct cas_state *)client->state)->clients[client->rank];
}

static struct cas_read *cas_origin(struct front_client *client, uint32_t key)
{
    return &((struct cas_state *)client->state)->origins[key % CAS_ORIGINS];
}

static enum front_store cas_store(const struct front_client *client)
{
    return client->workload->protocol == FRONT_ETCD ? FRONT_ETCD_KEYS : FRONT_STRINGS;
}

static json_t *cas_base64(const char *text)
{
    char code[2 * FRONT_TEXT_SIZE];

    return json_string(sodium_bin2base64(code, sizeof(code), (const uint8_t *)text, strlen(text),
                                         sodium_base64_VARIANT_ORIGINAL));
}

/* Returns the name of a key as the client's protocol has it in JSON. */
static json_t *cas_name(const struct front_client *client, uint32_t key)
{
    char name[16];

    (void)snprintf(name, sizeof(name), "k%u", key);
    return client->workload->protocol == FRONT_ETCD ? cas_base64(name) : json_string(name);
}

/* Sends a POST with a JSON document, which it frees. */
static void cas_post(struct front_client *client, struct front_request request, const char *path,
                     json_t *document)
{
    char *body = json_dumps(document, JSON_COMPACT);

    ensure(body != NULL);
    front_http(client, request, body, "POST %s", path);
    free(body);
    json_decref(document);
}

/* --- reading one key */

static void cas_send_get(struct front_client *client, struct front_request request, uint32_t key)
{
    if (client->workload->protocol == FRONT_ETCD)
        cas_post(client, request, "/v3/kv/range", json_pack("{s:o}", "key", cas_name(client, key)));
    else if (client->workload->protocol == FRONT_CONSUL)
        front_http(client, request, "", "GET /v1/kv/k%u", key);
    else
        front_http(client, request, "", "GET /v1/kv/" FRONT_NS "/k%u", key);
}

/* No key of the history is deleted, so a Consul write fixes its CreateIndex for good. */
static void cas_check_created(struct front_client *client, const json_t *row, struct cas_read *read)
{
    const struct cas_read *origin = cas_origin(client, read->key);

    read->created = front_number(json_object_get(row, "CreateIndex"));
    read->modified = front_number(json_object_get(row, "ModifyIndex"));
    if (origin->modified && origin->key == read->key && read->modified > origin->modified &&
        read->created != origin->created)
        sim_fail(client->front->sim, "F16: the CreateIndex of k%u changed from %lld to %lld",
                 read->key, (long long)origin->created, (long long)read->created);
}

static void cas_parse_get(struct front_client *client, const struct front_reply *reply,
                          struct cas_read *read)
{
    bool is_etcd = client->workload->protocol == FRONT_ETCD;
    json_t *row = json_array_get(is_etcd ? json_object_get(reply->value, "kvs") : reply->value, 0);
    const char *code = front_text(json_object_get(row, is_etcd ? "value" : "Value"));
    size_t size = 0;

    read->value[0] = read->version[0] = 0;
    if (client->workload->protocol == FRONT_HTTP && reply->status == 200) {
        (void)snprintf(read->value, sizeof(read->value), "%s", reply->body);
        (void)snprintf(read->version, sizeof(read->version), "%s", reply->etag);
    } else if (row) {
        if (sodium_base642bin((uint8_t *)read->value, sizeof(read->value) - 1, code, strlen(code),
                              NULL, &size, NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
            sim_fail(client->front->sim, "F8: client-%u got a value that is not base64: %s",
                     client->index, code);
        read->value[size] = 0;
        if (!is_etcd)
            cas_check_created(client, row, read);
        if (is_etcd)
            (void)snprintf(read->version, sizeof(read->version), "%s",
                           front_text(json_object_get(row, "mod_revision")));
        else
            (void)snprintf(read->version, sizeof(read->version), "%lld", (long long)read->modified);
    }
}

static void cas_on_get(struct front_client *client, uint32_t id, const struct front_reply *reply)
{
    struct front_txn *txn = front_txn_find(client, id);
    struct cas_client *cas = cas_of(client);
    struct cas_read read = {.key = txn->ops[0].key};

    if (reply->outcome == FRONT_DONE) {
        cas_parse_get(client, reply, &read);
        front_txn_observe_text(client, &txn->ops[0], read.value);
        for (uint32_t i = 0; i < cas->count; i++)
            if (cas->reads[i].key == read.key)
                cas->reads[i] = read;
    } else {
        client->step = CAS_IDLE;
    }
    front_txn_end(client, txn, reply->outcome);
}

static void cas_send_read(struct front_client *client, uint32_t key)
{
    struct front_txn *txn = front_txn_begin(client);

    (void)front_txn_add(txn, key, false);
    cas_send_get(client, FRONT_ON(cas_on_get, txn->id), key);
}

/* --- reading several keys at once */

static void cas_on_snapshot(struct front_client *client, uint32_t id,
                            const struct front_reply *reply)
{
    struct front_txn *txn = front_txn_find(client, id);
    json_t *results = json_object_get(reply->value, "results");

    for (uint32_t i = 0; reply->outcome == FRONT_DONE && i < txn->count; i++)
        front_txn_observe(client, &txn->ops[i],
                          json_object_get(json_array_get(results, i), "data"));
    front_txn_end(client, txn, reply->outcome);
}

static void cas_send_snapshot(struct front_client *client)
{
    struct front_txn *txn = front_txn_begin(client);
    json_t *gets = json_array();
    uint32_t keys[3];

    front_history_keys(client->front->history, FRONT_STRINGS, keys, 3);
    for (uint32_t i = 0; i < 3; i++) {
        (void)front_txn_add(txn, keys[i], false);
        (void)json_array_append_new(gets, json_pack("{s:o}", "get", cas_name(client, keys[i])));
    }
    cas_post(client, FRONT_ON(cas_on_snapshot, txn->id), "/v1/txn/" FRONT_NS,
             json_pack("{s:o}", "then", gets));
}

/* --- listing. A barrier makes the listing of a `together` namespace as current as a read. */

static void cas_on_listing(struct front_client *client, uint32_t id,
                           const struct front_reply *reply)
{
    struct front_txn *txn = front_txn_find(client, id);
    json_t *name = cas_name(client, txn->ops[0].key);
    json_t *first = json_array_get(json_object_get(reply->value, "items"), 0);
    bool is_listed = json_equal(json_object_get(first, "key"), name);
    bool is_cut_short = !first && json_is_string(json_object_get(reply->value, "next"));

    if (reply->outcome == FRONT_DONE && !is_cut_short)
        front_txn_observe(client, &txn->ops[0], is_listed ? json_object_get(first, "data") : NULL);
    front_txn_end(client, txn, is_cut_short ? FRONT_REFUSED : reply->outcome);
    json_decref(name);
}

static void cas_send_listing(struct front_client *client)
{
    struct front_txn *txn = front_txn_begin(client);
    uint32_t key;

    front_history_keys(client->front->history, FRONT_STRINGS, &key, 1);
    (void)front_txn_add(txn, key, false);
    front_http(client, FRONT_ON(cas_on_listing, txn->id), "",
               "GET /v1/kv/" FRONT_NS "?prefix=k%u&limit=1&values=true", key);
}

/* --- writing */

static void cas_on_write(struct front_client *client, uint32_t id, const struct front_reply *reply)
{
    bool has_won = json_is_object(reply->value)
                       ? json_is_true(json_object_get(reply->value, "succeeded"))
                       : reply->status / 100 == 2 && !json_is_false(reply->value);
    const struct cas_read *read = &cas_of(client)->reads[0];
    struct cas_read *origin = cas_origin(client, read->key);

    if (reply->outcome == FRONT_DONE && has_won && (origin->key != read->key || !origin->modified))
        *origin = *read;
    front_txn_end(client, front_txn_find(client, id),
                  reply->outcome == FRONT_DONE && !has_won ? FRONT_REFUSED : reply->outcome);
}

/* Begins a transaction that depends on the first `count` keys read and appends to `writes`. */
static struct front_txn *cas_begin(struct front_client *client, uint32_t count, uint32_t writes)
{
    struct front_txn *txn = front_txn_begin(client);
    const struct cas_read *reads = cas_of(client)->reads;

    for (uint32_t i = 0; i < count; i++) {
        front_txn_observe_text(client, front_txn_add(txn, reads[i].key, false), reads[i].value);
        if (i < writes)
            (void)front_txn_add(txn, reads[i].key, true);
    }
    return txn;
}

static void cas_send_put(struct front_client *client)
{
    const struct cas_read *read = &cas_of(client)->reads[0];
    struct front_request request = FRONT_ON(cas_on_write, cas_begin(client, 1, 1)->id);
    char value[FRONT_TEXT_SIZE] = "";

    front_add(value, "%s" FRONT_TOKEN, read->value, request.tag);
    if (client->workload->protocol == FRONT_CONSUL)
        front_http(client, request, value, "PUT /v1/kv/k%u?cas=%s", read->key,
                   read->version[0] ? read->version : "0");
    else
        front_http(client, request, value, "PUT /v1/kv/" FRONT_NS "/k%u\r\n%s%s", read->key,
                   read->version[0] ? "If-Match: " : "If-None-Match: *", read->version);
}

static json_t *cas_condition(const struct front_client *client, const struct cas_read *read)
{
    json_t *name = cas_name(client, read->key);

    if (client->workload->protocol == FRONT_ETCD)
        return json_pack("{s:o,s:s,s:s,s:s}", "key", name, "target", "MOD", "result", "EQUAL",
                         "mod_revision", read->version[0] ? read->version : "0");
    if (read->version[0])
        return json_pack("{s:o,s:s}", "name", name, "data", read->value);
    return json_pack("{s:o,s:b}", "name", name, "exists", false);
}

static void cas_send_txn(struct front_client *client)
{
    const struct cas_client *cas = cas_of(client);
    bool is_etcd = client->workload->protocol == FRONT_ETCD;
    uint32_t writes = (uint32_t)prng_between(&client->front->rng, 1, cas->count);
    struct front_request request =
        FRONT_ON(cas_on_write, cas_begin(client, cas->count, writes)->id);
    json_t *conditions = json_array(), *puts = json_array();

    for (uint32_t i = 0; i < cas->count; i++)
        (void)json_array_append_new(conditions, cas_condition(client, &cas->reads[i]));
    for (uint32_t i = 0; i < writes; i++) {
        json_t *name = cas_name(client, cas->reads[i].key);
        char value[FRONT_TEXT_SIZE] = "";

        front_add(value, "%s" FRONT_TOKEN, cas->reads[i].value, request.tag);
        (void)json_array_append_new(puts, is_etcd
                                              ? json_pack("{s:{s:o,s:o}}", "request_put", "key",
                                                          name, "value", cas_base64(value))
                                              : json_pack("{s:o,s:s}", "put", name, "data", value));
    }
    cas_post(client, request, is_etcd ? "/v3/kv/txn" : "/v1/txn/" FRONT_NS,
             json_pack("{s:o,s:o}", is_etcd ? "compare" : "if", conditions,
                       is_etcd ? "success" : "then", puts));
}

/* --- the workloads */

/* Sends the write, and in half of the cases a read behind it that must see it. */
static void cas_write(struct front_client *client)
{
    enum front_protocol protocol = client->workload->protocol;
    struct prng *rng = &client->front->rng;
    struct cas_client *cas = cas_of(client);

    if (protocol == FRONT_CONSUL || (protocol == FRONT_HTTP && prng_chance(rng, 1, 3)))
        cas_send_put(client);
    else
        cas_send_txn(client);
    client->step = CAS_IDLE;
    if (prng_chance(rng, 1, 2))
        cas_send_read(client, cas->reads[prng_below(rng, cas->count)].key);
}

static void cas_next(struct front_client *client)
{
    struct prng *rng = &client->front->rng;
    struct cas_client *cas = cas_of(client);
    /* F9 needs a win. Across a WAN, other clients usually change one of several keys first. */
    bool is_brief = client->front->is_ending && client->successes == 0;
    bool reads_more = client->workload->protocol == FRONT_HTTP && !is_brief;
    uint32_t keys[CAS_KEYS_MAX];

    if (client->step == CAS_READ) {
        cas_write(client);
        return;
    }
    if (reads_more && prng_chance(rng, 1, 3))
        cas_send_snapshot(client);
    if (reads_more && client->front->sim->plan.is_together &&
        !client->front->sim->plan.has_placement_moves && prng_chance(rng, 1, 2))
        cas_send_listing(client);
    cas->count = is_brief ? 1 : (uint32_t)prng_between(rng, 1, CAS_KEYS_MAX);
    front_history_keys(client->front->history, cas_store(client), keys, cas->count);
    for (uint32_t i = 0; i < cas->count; i++) {
        cas->reads[i].key = keys[i];
        cas_send_read(client, keys[i]);
    }
    client->step = CAS_READ;
}

static void cas_ask_final(struct front_client *client, uint32_t key)
{
    cas_send_get(client, FRONT_ON(front_keep, 0), key);
}

static json_t *cas_read_final(struct front_client *client, uint32_t key)
{
    const struct front_reply *reply = front_await(client, cas_ask_final, key);
    struct cas_read read = {.key = key};

    if (!reply)
        return NULL;
    cas_parse_get(client, reply, &read);
    return json_string_nocheck(read.value);
}

static void cas_audit(struct front_client *client)
{
    front_history_audit(client, cas_store(client), cas_read_final);
}

const struct front_workload FRONT_TXN = {"txn", FRONT_HTTP, sizeof(struct cas_state), cas_next,
                                         cas_audit};
const struct front_workload FRONT_CONSUL_CAS = {"consul", FRONT_CONSUL, sizeof(struct cas_state),
                                                cas_next, cas_audit};
const struct front_workload FRONT_ETCD_CAS = {"etcd", FRONT_ETCD, sizeof(struct cas_state),
                                              cas_next, cas_audit};
