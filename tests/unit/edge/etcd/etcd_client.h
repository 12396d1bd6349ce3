/* etcd_client.h: software that knows etcd's JSON gateway, for the unit tests. The core is a table
 * that changes at once; a read that waits is answered when it has changed. */
#ifndef GOSSAMER_TESTS_ETCD_CLIENT_H
#define GOSSAMER_TESTS_ETCD_CLIENT_H

#include "edge_client.h"
#include "table_core.h"

struct etcd {
    struct client client;
    bool is_strong;      /* the namespace */
    enum status refusal; /* of making it strong */
    bool is_waiting;     /* a read is held */
    bool is_repeated;    /* changes are told as done before */
    bool is_else;        /* such a change reports that its condition was false */
    enum status status;  /* of all ops but those of namespaces; OK: they are done */
    struct table_core core;
    unsigned op_count; /* that the last request took */
};

/* Begins with a peer that has seen nothing of the table. */
static inline void etcd_connect(struct etcd *etcd, const char *token)
{
    struct edge_config config = {.version = "1.2.3",
                                 .value_max = 100000,
                                 .admin_token = token,
                                 .id8 = 0x1111222233334444,
                                 .etcd_ns = "app",
                                 .seed = 1};

    json_object_seed(1);
    etcd->client = (struct client){.edge = NULL};
    config.name = label_make(slice_text("peer-1"));
    config.metrics[0] = &etcd->client.metrics;
    etcd->client.edge = edge_new(&config);
    edge_set_wall(etcd->client.edge, CLIENT_WALL_MS);
    etcd->client.conn = edge_conn_new(etcd->client.edge, LISTENER_ETCD, true, 0);
}

static inline void etcd_open_with(struct etcd *etcd, const char *token)
{
    memset(etcd, 0, sizeof *etcd);
    etcd->is_strong = true;
    etcd->core.revision = 100;
    etcd_connect(etcd, token);
}

static inline void etcd_open(struct etcd *etcd)
{
    etcd_open_with(etcd, NULL);
}

static inline void etcd_close(struct etcd *etcd)
{
    client_close(&etcd->client);
}

static inline struct slice etcd_change(struct etcd *etcd, struct slice request)
{
    struct slice reply = table_core_change(&etcd->core, request);
    struct writer again = writer_over(etcd->core.reply, sizeof etcd->core.reply);

    if (!etcd->is_repeated)
        return reply;
    table_reply_repeated(etcd->core.latest, !etcd->is_else, &again);
    return writer_done(&again);
}

/* Answers the op at hand; false: it waits. */
static inline bool etcd_answer(struct etcd *etcd)
{
    const struct op *op = &etcd->client.op;
    struct result_value value = {.etag = etcd->core.latest, .type = TYPE_TABLE};
    struct result result = {.kind = op->kind, .status = STATUS_OK, .values = &value};

    etcd->op_count++;
    etcd->is_waiting = op->kind == OP_GET && op->wait_ms > 0 && op->etags[0] == etcd->core.latest;
    if (etcd->is_waiting)
        return false;
    if (op->kind == OP_SPACE_PUT) {
        assert_int_equal(op->space.settings.conflict, CONFLICT_STRONG);
        assert_true(op->space.is_patch && op->space.changes == SPACE_CONFLICT);
        result.status = etcd->refusal;
        etcd->is_strong = etcd->refusal == STATUS_OK;
    } else if (op->kind == OP_UPDATE && !etcd->is_strong) {
        result.status = STATUS_NO_ORDER;
    } else if (etcd->status != STATUS_OK) {
        result.status = etcd->status;
    } else if (op->kind == OP_UPDATE) {
        assert_slice(op->ns, "app");
        assert_slice(op->key, "v3");
        value.body = etcd_change(etcd, op->kv.body);
        result.value_count = 1;
    } else if (op->kind == OP_GET && etcd->core.size > 0) {
        value.body = slice_of(etcd->core.value, etcd->core.size);
        result.value_count = 1;
    } else if (op->kind == OP_GET) {
        result.status = STATUS_MISSING;
    }
    result.revision = etcd->core.latest;
    client_reply(&etcd->client, &result);
    return true;
}

/* Sends a request and does what it takes; the reply lives until the next one. */
static inline const char *etcd_post(struct etcd *etcd, const char *path, const char *body)
{
    char line[128], fields[128];
    bool is_due;

    etcd->op_count = 0;
    (void)snprintf(line, sizeof line, "POST %s", path);
    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    is_due = client_ask(&etcd->client, line, fields) || client_send(&etcd->client, body);
    while (is_due && etcd_answer(etcd))
        is_due = edge_conn_next(etcd->client.conn, &etcd->client.op, &etcd->client.slot);
    return client_take(&etcd->client);
}

/* The same for a reply that must be 200: its document, to be given back with json_decref. */
static inline json_t *etcd_json(struct etcd *etcd, const char *path, const char *body)
{
    const char *reply = etcd_post(etcd, path, body);

    assert_has(reply, "HTTP/1.1 200 ");
    assert_has(reply, "Content-Type: application/json\r\n");
    return client_json(reply);
}

/* The value at a path such as "kvs.0.key"; NULL: there is none. */
static inline const json_t *etcd_at(const json_t *json, const char *path)
{
    char name[64];

    while (json && *path) {
        size_t size = strcspn(path, ".");

        assert_true(size < sizeof name);
        memcpy(name, path, size);
        name[size] = 0;
        json = json_is_array(json) ? json_array_get(json, (size_t)strtoul(name, NULL, 10))
                                   : json_object_get(json, name);
        path += size + (path[size] == '.');
    }
    return json;
}

static inline void assert_etcd(const json_t *json, const char *path, const char *text)
{
    const json_t *found = etcd_at(json, path);

    if (!text) {
        assert_null(found);
        return;
    }
    if (!json_is_string(found))
        print_error("no text at %s\n", path);
    assert_true(json_is_string(found));
    assert_string_equal(json_string_value(found), text);
}

/* Puts a key; base64 as it is written. */
static inline void etcd_fill(struct etcd *etcd, const char *key, const char *value)
{
    char body[256];

    (void)snprintf(body, sizeof body, "{\"key\":\"%s\",\"value\":\"%s\"}", key, value);
    assert_has(etcd_post(etcd, "/v3/kv/put", body), "HTTP/1.1 200 ");
}

#endif
