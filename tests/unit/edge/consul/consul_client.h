/* consul_client.h: software that knows Consul's API, for the unit tests. The core is a catalog that
 * the test can change: peer-1 is asked, peer-2 is another one. */
#ifndef GOSSAMER_TESTS_CONSUL_CLIENT_H
#define GOSSAMER_TESTS_CONSUL_CLIENT_H

#include "catalog.h"
#include "edge_client.h"

#define HOME UINT64_C(0x1111222233334444)
#define OTHER UINT64_C(0x5555666677778888)

struct consul {
    struct client client;
    struct catalog *catalog;
    uint64_t stamp; /* of the last change */
};

static inline void consul_meet(struct consul *consul, uint64_t id8, bool is_alive)
{
    struct catalog_peer peer = {.id8 = id8, .is_alive = is_alive};

    peer.name = label_make(slice_text(id8 == HOME ? "peer-1" : "peer-2"));
    peer.address = (struct address){.family = 4, .port = 7440, .ip = {10, 0, 0, id8 == HOME}};
    assert_true(catalog_meet(consul->catalog, &peer));
}

static inline void consul_open_with(struct consul *consul, const char *token)
{
    struct edge_config config = {.version = "1.2.3",
                                 .value_max = 100000,
                                 .admin_token = token,
                                 .id8 = HOME,
                                 .consul_ns = "app",
                                 .seed = 1};

    json_object_seed(1);
    *consul = (struct consul){.catalog = catalog_new(), .stamp = 1};
    catalog_number(consul->catalog, 1000);
    consul_meet(consul, HOME, true);
    consul_meet(consul, OTHER, true);
    config.name = label_make(slice_text("peer-1"));
    config.catalog = consul->catalog;
    config.metrics[0] = &consul->client.metrics;
    consul->client.edge = edge_new(&config);
    edge_set_wall(consul->client.edge, CLIENT_WALL_MS);
    consul->client.conn = edge_conn_new(consul->client.edge, LISTENER_CONSUL, true, 0);
}

static inline void consul_open(struct consul *consul)
{
    consul_open_with(consul, NULL);
}

static inline void consul_close(struct consul *consul)
{
    client_close(&consul->client);
    catalog_delete(consul->catalog);
}

/* Sends a request with a body; true when it became an op. */
static inline bool consul_send(struct consul *consul, const char *line, const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    if (!*body)
        return client_ask(&consul->client, line, "");
    return client_ask(&consul->client, line, fields) || client_send(&consul->client, body);
}

/* Registers what an op brings at a peer. */
static inline void consul_take(struct consul *consul, uint64_t home, uint8_t flags)
{
    const struct op *op = &consul->client.op;
    const struct message_service told = {.home = home,
                                         .id = op->service.id,
                                         .stamp = ++consul->stamp,
                                         .flags = flags,
                                         .record = op->service.record};

    assert_int_equal(op->kind, OP_SERVICE);
    assert_int_equal(op->service.step, SERVICE_PUT);
    assert_int_equal(catalog_take(consul->catalog, &told), STATUS_OK);
}

/* Answers the op at hand as a core that has done its work; returns what the client hears. */
static inline const char *consul_done(struct consul *consul, enum status status)
{
    const struct result result = {.kind = consul->client.op.kind, .status = status};

    client_reply(&consul->client, &result);
    return client_take(&consul->client);
}

/* Registers a service as a client does, at this peer or another. */
static inline void consul_add(struct consul *consul, uint64_t home, uint8_t flags, const char *body)
{
    if (!consul_send(consul, "PUT /v1/agent/service/register", body))
        fail_msg("refused: %s", client_take(&consul->client));
    consul_take(consul, home, flags);
    assert_has(consul_done(consul, STATUS_OK), "HTTP/1.1 200 ");
}

/* Says what a check of an instance has found. */
static inline void consul_hear(struct consul *consul, uint64_t home, const char *id,
                               const char *check, enum health health)
{
    uint8_t states[256];
    struct writer out = writer_over(states, sizeof states);
    struct message_health told = {
        .home = home, .id = slice_text(id), .checker = home, .stamp = ++consul->stamp};

    write_u8(&out, (uint8_t)strlen(check));
    write_slice(&out, slice_text(check));
    write_u8(&out, (uint8_t)health);
    write_u16(&out, 4);
    write_slice(&out, slice_text("said"));
    told.states = writer_done(&out);
    assert_int_equal(catalog_hear(consul->catalog, &told), STATUS_OK);
}

/* Asks for a document; the caller gives it back. */
static inline json_t *consul_get(struct consul *consul, const char *target)
{
    char line[1024];
    const char *reply;

    (void)snprintf(line, sizeof line, "GET %s", target);
    if (!client_ask(&consul->client, line, ""))
        fail_msg("refused: %s", client_take(&consul->client));
    reply = consul_done(consul, STATUS_OK);
    assert_has(reply, "HTTP/1.1 200 ");
    return client_json(reply);
}

/* What a path such as "0.Service.Port" leads to; NULL: nothing. */
static inline json_t *consul_at(json_t *json, const char *path)
{
    char name[64];

    while (json && *path) {
        size_t size = strcspn(path, ".");

        (void)snprintf(name, sizeof name, "%.*s", (int)size, path);
        json = json_is_array(json) ? json_array_get(json, strtoul(name, NULL, 10))
                                   : json_object_get(json, name);
        path += size + (path[size] == '.');
    }
    return json;
}

static inline void assert_text(json_t *json, const char *path, const char *text)
{
    json_t *value = consul_at(json, path);

    if (!json_is_string(value))
        fail_msg("no text at %s", path);
    assert_string_equal(json_string_value(value), text);
}

static inline void assert_number(json_t *json, const char *path, json_int_t number)
{
    assert_true(json_is_integer(consul_at(json, path)));
    assert_int_equal(json_integer_value(consul_at(json, path)), number);
}

/* How many rows an answer has. */
static inline void consul_counts(struct consul *consul, const char *target, size_t count)
{
    json_t *json = consul_get(consul, target);

    if (!json_is_array(json) || json_array_size(json) != count)
        fail_msg("%s: %zu rows", target, json_array_size(json));
    json_decref(json);
}

/* Sends a registration; fills in what came of it and its first check, if it has any. */
static inline struct service consul_registered(struct consul *consul, const char *body,
                                               struct service_check *check)
{
    struct service service;
    struct reader checks;

    if (!consul_send(consul, "PUT /v1/agent/service/register?replace-existing-checks=true", body))
        fail_msg("refused: %s", client_take(&consul->client));
    assert_int_equal(consul->client.op.kind, OP_SERVICE);
    assert_int_equal(consul->client.op.service.step, SERVICE_PUT);
    assert_true(service_read(consul->client.op.service.record, &service));
    checks = reader_over(service.checks);
    *check = (struct service_check){.kind = 0};
    (void)service_check_next(&checks, check);
    return service;
}

/* A key's value as the core finds it. */
static inline struct result_value consul_value(const char *text, uint64_t etag)
{
    return (struct result_value){.etag = etag,
                                 .modified_ms = CLIENT_WALL_MS,
                                 .type = TYPE_VALUE,
                                 .size = (uint32_t)strlen(text),
                                 .body = slice_text(text)};
}

#define WEB1                                                                                       \
    "{\"ID\":\"web-1\",\"Name\":\"web\",\"Tags\":[\"v1\",\"blue\"],\"Port\":8080,"                 \
    "\"Address\":\"10.1.1.1\",\"Meta\":{\"env\":\"prod\"},"                                        \
    "\"Check\":{\"HTTP\":\"http://10.1.1.1:8080/health\",\"Interval\":\"10s\"}}"
#define WEB2                                                                                       \
    "{\"ID\":\"web-2\",\"Name\":\"web\",\"Tags\":[\"v2\"],\"Port\":8081,"                          \
    "\"Check\":{\"TTL\":\"15s\",\"Status\":\"passing\"}}"

#endif
