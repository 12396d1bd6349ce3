/* consul_kv_test.c: keys with indexes of Consul: read, waited for, written on a condition. */
#include "consul_client.h"
#include "consul/consul_keys.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

/* Answers a read; true when a further op came out of it. */
static bool found(const struct result_value *value)
{
    const struct result result = {.kind = OP_GET,
                                  .status = value ? STATUS_OK : STATUS_MISSING,
                                  .types = 1u << TYPE_VALUE,
                                  .value_count = value != NULL,
                                  .values = value};

    client_reply(&consul.client, &result);
    return edge_conn_next(consul.client.conn, &consul.client.op, &consul.client.slot);
}

TEST_ANEW(test_a_key)
{
    struct result_value value = consul_value("hello", 0x123);
    const char *reply;
    json_t *json;

    assert_true(client_ask(&consul.client, "GET /v1/kv/a/b%20c", ""));
    assert_int_equal(consul.client.op.kind, OP_GET);
    assert_slice(consul.client.op.ns, "app");
    assert_slice(consul.client.op.key, "a/b c");
    assert_false(found(&value));
    reply = client_take(&consul.client);
    json = client_json(reply);
    assert_text(json, "0.Key", "a/b c");
    assert_text(json, "0.Value", "aGVsbG8=");
    assert_number(json, "0.ModifyIndex", (json_int_t)(CLIENT_WALL_MS << 12 | 0x123));
    json_decref(json);
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?raw", ""));
    assert_false(found(&value));
    reply = client_take(&consul.client);
    assert_has(reply, "\r\n\r\nhello");
    assert_has(reply, "X-Consul-Index: ");
    assert_true(client_ask(&consul.client, "GET /v1/kv/a", ""));
    assert_false(found(NULL));
    reply = client_take(&consul.client);
    assert_has(reply, "HTTP/1.1 404 ");
    assert_has(reply, "X-Consul-Index: 1\r\n");
}

/* It is as the client knows it: it is waited for, and read once more. */
TEST_ANEW(test_a_held_key)
{
    struct result_value old = consul_value("1", 1), new = consul_value("2", 2);
    char line[128];

    (void)snprintf(line, sizeof line, "GET /v1/kv/a?index=%llu&wait=1m",
                   (unsigned long long)CLIENT_WALL_MS << 12 | 1);
    assert_true(client_ask(&consul.client, line, ""));
    assert_int_equal(consul.client.op.wait_ms, 0);
    assert_true(found(&old));
    assert_int_equal(consul.client.op.wait_ms, 64000); /* less 1/16, that is one minute */
    assert_int_equal(consul.client.op.condition, CONDITION_NONE_MATCH);
    assert_int_equal(consul.client.op.etags[0], 1);
    assert_true(found(&new));
    assert_int_equal(consul.client.op.wait_ms, 0);
    assert_false(found(&new));
    assert_has(client_take(&consul.client), "\"Value\":\"Mg==\"");
    assert_true(client_ask(&consul.client, line, "")); /* another index is answered at once */
    assert_false(found(&new));
    assert_has(client_take(&consul.client), "HTTP/1.1 200 ");
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?index=1", "")); /* nothing is there yet */
    assert_true(found(NULL));
    assert_int_equal(consul.client.op.condition, 0);
    assert_int_equal(consul.client.op.wait_ms, 320000);
    assert_true(found(&new));
    assert_false(found(&new));
    (void)client_take(&consul.client);
}

TEST_ANEW(test_writing)
{
    struct result_value value = consul_value("1", 7);
    char line[128];

    assert_true(consul_send(&consul, "PUT /v1/kv/a", "x"));
    assert_int_equal(consul.client.op.kind, OP_PUT);
    assert_slice(consul.client.op.kv.body, "x");
    assert_has(consul_done(&consul, STATUS_OK), "\r\n\r\ntrue\n");
    assert_true(consul_send(&consul, "PUT /v1/kv/a?cas=0", "x"));
    assert_int_equal(consul.client.op.condition, CONDITION_ABSENT | CONDITION_EXCLUSIVE);
    assert_has(consul_done(&consul, STATUS_PRECONDITION), "\r\n\r\nfalse\n");
    (void)snprintf(line, sizeof line, "PUT /v1/kv/a?cas=%llu",
                   (unsigned long long)CLIENT_WALL_MS << 12 | 7);
    assert_true(consul_send(&consul, line, "new"));
    assert_int_equal(consul.client.op.kind, OP_GET);
    assert_true(found(&value));
    assert_int_equal(consul.client.op.kind, OP_PUT);
    assert_int_equal(consul.client.op.condition, CONDITION_MATCH | CONDITION_EXCLUSIVE);
    assert_int_equal(consul.client.op.etags[0], 7);
    assert_slice(consul.client.op.kv.body, "new");
    assert_has(consul_done(&consul, STATUS_OK), "\r\n\r\ntrue\n");
    assert_true(consul_send(&consul, "PUT /v1/kv/a?cas=5", "new"));
    assert_false(found(&value));
    assert_has(client_take(&consul.client), "\r\n\r\nfalse\n");
    assert_true(client_ask(&consul.client, "DELETE /v1/kv/a", ""));
    assert_int_equal(consul.client.op.kind, OP_DELETE);
    assert_has(consul_done(&consul, STATUS_OK), "\r\n\r\ntrue\n");
    assert_true(client_ask(&consul.client, "DELETE /v1/kv/a/?recurse", ""));
    assert_slice(consul.client.op.nslock.prefix, "a/");
    client_reply(&consul.client, &(struct result){.kind = OP_NSLOCK, .status = STATUS_UNSUPPORTED});
    assert_true(edge_conn_next(consul.client.conn, &consul.client.op, &consul.client.slot));
    assert_int_equal(consul.client.op.kind, OP_ERASE);
    assert_slice(consul.client.op.erase.prefix, "a/");
    assert_has(consul_done(&consul, STATUS_OK), "\r\n\r\ntrue\n");
    assert_false(consul_send(&consul, "PUT /v1/kv/a?acquire=session", "x"));
    assert_has(client_take(&consul.client), "HTTP/1.1 501 ");
    assert_false(consul_send(&consul, "PUT /v1/kv/?recurse", "x"));
    assert_has(client_take(&consul.client), "Missing key name");
}

/* Versions under one ballot share a millisecond, and their entity tags may end alike. */
TEST_ANEW(test_indexes_of_strong_keys_count_versions)
{
    struct result_value value = consul_value("2", 1);
    char line[128];

    value.revision = CLIENT_WALL_MS << 16 | 0x5002;
    for (unsigned count = 1; count <= 2; count++) {
        (void)snprintf(line, sizeof line, "PUT /v1/kv/a?cas=%llu",
                       (unsigned long long)CLIENT_WALL_MS << 12 | count);
        assert_true(consul_send(&consul, line, "3"));
        assert_int_equal(found(&value), count == 2);
        if (count == 1)
            assert_has(client_take(&consul.client), "false");
    }
    assert_int_equal(consul.client.op.kind, OP_PUT);
}

TEST_ANEW(test_corner_cases_of_consul)
{
    assert_true(client_ask(&consul.client, "DELETE /v1/kv/a?cas=5", ""));
    assert_false(found(NULL));
    assert_has(client_take(&consul.client), "\r\n\r\ntrue\n");
    assert_true(consul_send(&consul, "PUT /v1/kv/a?cas=5", "x"));
    assert_false(found(NULL));
    assert_has(client_take(&consul.client), "\r\n\r\nfalse\n");
    assert_false(consul_send(&consul, "PUT /v1/kv/a%00b", "x"));
    assert_has(client_take(&consul.client), "HTTP/1.1 400 ");
    assert_false(client_ask(&consul.client, "DELETE /v1/kv/a?recurse=false", ""));
    assert_has(client_take(&consul.client), "omit `recurse`");
    assert_false(consul_send(&consul, "PUT /v1/kv/a?acquire=", ""));
    assert_has(client_take(&consul.client), "HTTP/1.1 501 ");
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?stale&consistent", ""));
    assert_int_equal(consul.client.op.consistency, CONSISTENCY_DEFAULT);
    (void)consul_done(&consul, STATUS_MISSING);
    consul_counts(&consul, "/v1/kv/?keys", 0);
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?recurse=false", ""));
    assert_int_equal(consul.client.op.kind, OP_LIST);
}

TEST_ANEW(test_sessions_and_transactions_need_a_strong_namespace)
{
    assert_false(consul_send(&consul, "PUT /v1/session/create", ""));
    assert_has(client_take(&consul.client), "HTTP/1.1 501 ");
    assert_false(consul_send(&consul, "PUT /v1/txn", "[]"));
    assert_has(client_take(&consul.client), "need a strong namespace");
}

/* The tombstone of revision 5 is collected, and the key is created again a second later. */
TEST(test_the_index_of_a_deleted_key_rises)
{
    uint64_t revision = CLIENT_WALL_MS << 16 | 5, value = consul_revision_index(revision - 1);
    uint64_t deleted = consul_missing_index(value, revision);
    uint64_t collected = consul_missing_index(deleted, 0);

    assert_true(value < deleted && deleted < collected);
    assert_int_equal(consul_missing_index(deleted, revision), deleted);
    assert_int_equal(consul_missing_index(value, 0), collected);
    assert_int_equal(consul_missing_index(collected, 0), collected);
    assert_true(collected < consul_revision_index(revision + (1000 << 16)));
    assert_int_equal(consul_missing_index(0, 0), 1);
}

static bool is_joined, is_strong;

static bool joined(void *context)
{
    (void)context;
    return is_joined;
}

static bool ordered(void *context, struct slice ns)
{
    (void)context;
    return is_strong && slice_equal(ns, slice_text("consul-kv"));
}

TEST_ANEW(test_the_cluster_decides_the_namespace)
{
    struct edge_config *config = &consul.client.edge->config;

    config->consul_ns = NULL;
    config->joined = joined;
    config->ordered = ordered;
    assert_false(client_ask(&consul.client, "GET /v1/kv/a", ""));
    assert_has(client_take(&consul.client), "HTTP/1.1 503 ");
    is_joined = true;
    assert_true(client_ask(&consul.client, "GET /v1/kv/a", ""));
    assert_slice(consul.client.op.ns, "default");
    assert_false(found(NULL));
    is_strong = true;
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?recurse", ""));
    assert_slice(consul.client.op.ns, "consul-kv");
}

/* Fails the current op; true if a further op came out of it. */
static bool failed(enum status status)
{
    client_reply(&consul.client, &(struct result){.kind = consul.client.op.kind, .status = status});
    return edge_conn_next(consul.client.conn, &consul.client.op, &consul.client.slot);
}

static struct result_value held_value(void)
{
    static uint8_t meta[CONSUL_META_MAX];
    struct result_value value = consul_value("v", 7);

    value.revision = 1 << 16;
    value.meta =
        consul_entry_meta(&(struct consul_entry){.lock = {{{1}}, 1, 0, false}}, true, meta);
    return value;
}

TEST_ANEW(test_a_key_of_an_ended_session_is_released_beside_an_older_peer)
{
    struct result_value value = held_value();
    const struct op *op = &consul.client.op;

    is_strong = true;
    consul.client.edge->config.consul_ns = "consul-kv";
    consul.client.edge->config.ordered = ordered;
    assert_true(client_ask(&consul.client, "GET /v1/kv/a", ""));
    assert_true(found(&value));
    assert_slice(op->ns, SESSIONS_NAMESPACE);
    assert_true(found(NULL));
    assert_int_equal(op->kv.update, UPDATE_TXN);
    assert_true(failed(STATUS_FOREIGN));
    assert_true(found(&value));
    assert_int_equal(op->kind, OP_PUT);
    assert_int_equal(op->condition, CONDITION_MATCH);
    assert_int_equal(op->etags[0], 7);
    assert_slice(op->kv.body, "v");
    value.meta = op->kv.meta;
    assert_int_equal(consul_entry_of(&value).lock.session.bytes[0], 0);
    assert_int_equal(consul_entry_of(&value).lock.index, 1);
}

TEST_ANEW(test_few_of_many_equal_queries_poll_every_second)
{
    struct result_value value = held_value();
    unsigned soon = 0;

    for (unsigned i = 0; i < 300; i++) {
        assert_true(client_ask(&consul.client, "GET /v1/kv/a?index=4096", ""));
        assert_true(found(&value) && found(&value));
        assert_in_range(consul.client.op.wait_ms, 1000, 30000);
        soon += consul.client.op.wait_ms == 1000;
        assert_false(failed(STATUS_OVERLOAD));
        (void)client_take(&consul.client);
    }
    assert_int_equal(soon, 8);
    edge_set_wall(consul.client.edge, CLIENT_WALL_MS + 1000);
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?index=4096", ""));
    assert_true(found(&value) && found(&value));
    assert_int_equal(consul.client.op.wait_ms, 1000);
}

static void meet(uint64_t id8, bool is_alive, uint64_t changed_ms)
{
    struct catalog_peer peer = {.id8 = id8, .is_alive = is_alive, .changed_ms = changed_ms};

    assert_true(catalog_meet(consul.catalog, &peer));
}

TEST_ANEW(test_a_session_survives_a_short_rumor_that_its_node_is_dead)
{
    struct edge *edge = consul.client.edge;
    json_t *record = json_pack("{s:{s:[s]},s:I}", "session", "NodeChecks", "serfHealth", "peer",
                               (json_int_t)OTHER);
    uint64_t now = CLIENT_WALL_MS + 60000;

    meet(3, true, 0);
    meet(OTHER, false, now);
    edge_set_wall(edge, now + 1000);
    assert_false(consul_record_has_failed(edge, record));
    edge_set_wall(edge, now + 3000);
    assert_true(consul_record_has_failed(edge, record));
    meet(4, true, now + 3000); /* it may be this peer that was cut off */
    meet(5, true, now + 3000);
    assert_false(consul_record_has_failed(edge, record));
    json_decref(record);
}

TEST_ANEW(test_parameters_that_limit_a_request_are_not_ignored)
{
    static const char *const lines[] = {"DELETE /v1/kv/a?recurse&cas=7", "DELETE /v1/kv/a?ns=team",
                                        "GET /v1/kv/a?partition=eu",
                                        "GET /v1/health/service/web?peer=other"};

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        assert_false(client_ask(&consul.client, lines[i], ""));
        assert_has(client_take(&consul.client), "HTTP/1.1 400 ");
    }
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?ns=default&peer=", ""));
    assert_false(found(NULL));
    assert_has(client_take(&consul.client), "HTTP/1.1 404 ");
}
