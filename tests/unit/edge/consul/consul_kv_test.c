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
    assert_int_equal(consul.client.op.consistency, CONSISTENCY_QUORUM);
    (void)consul_done(&consul, STATUS_MISSING);
    assert_true(client_ask(&consul.client, "GET /v1/kv/a?recurse&consistent", ""));
    assert_int_equal(consul.client.op.consistency, CONSISTENCY_QUORUM);
    (void)consul_done(&consul, STATUS_OK);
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

/* Reports the state of the check "up" of the instance "s" from its home. */
static void report(uint64_t stamp, enum health health)
{
    const uint8_t states[] = {2, 'u', 'p', (uint8_t)health, 0, 0};
    struct message_health report = {.home = OTHER,
                                    .id = slice_text("s"),
                                    .checker = OTHER,
                                    .stamp = stamp,
                                    .states = slice_of(states, sizeof states)};

    assert_int_equal(catalog_hear(consul.catalog, &report), STATUS_OK);
}

static void enter_check(uint64_t stamp, uint8_t flags, enum check_kind kind)
{
    struct service_check check = {.id = slice_text("up"),
                                  .kind = kind,
                                  .target = slice_text(kind == CHECK_TCP ? "127.0.0.1:1" : ""),
                                  .first = HEALTH_CRITICAL,
                                  .interval_ms = 9000,
                                  .timeout_ms = 1000,
                                  .passes = 1,
                                  .fails = 1};
    struct message_service entry = {
        .home = OTHER, .id = slice_text("s"), .stamp = stamp, .flags = flags};
    uint8_t checks[64], record[256];
    struct writer list = writer_over(checks, sizeof checks);
    struct writer out = writer_over(record, sizeof record);

    service_check_write(&check, &list);
    service_write(
        &(struct service){.name = slice_text("s"), .weight = 1, .checks = writer_done(&list)},
        &out);
    entry.record = writer_done(&out);
    assert_int_equal(catalog_take(consul.catalog, &entry), STATUS_OK);
}

static void enter(uint64_t stamp, uint8_t flags)
{
    enter_check(stamp, flags, CHECK_TTL);
}

TEST_ANEW(test_a_check_that_has_not_run_since_a_restart_ends_no_session)
{
    struct edge *edge = consul.client.edge;
    json_t *record =
        json_pack("{s:{s:[s]},s:I}", "session", "NodeChecks", "up", "peer", (json_int_t)OTHER);
    const uint8_t states[] = {2, 'u', 'p', HEALTH_CRITICAL, 0, 2, 'n', 'o'};

    edge->config.id8 = OTHER;
    enter_check(20, 0, CHECK_TCP);
    assert_int_equal(consul_record_judge(edge, record), SESSION_ALIVE);
    assert_int_equal(
        catalog_hear(consul.catalog,
                     &(struct message_health){.home = OTHER,
                                              .id = slice_text("s"),
                                              .checker = OTHER,
                                              .stamp = 30,
                                              .states = slice_of(states, sizeof states)}),
        STATUS_OK);
    assert_int_equal(consul_record_judge(edge, record), SESSION_FAILED);
    json_decref(record);
}

TEST_ANEW(test_CL4_an_outdated_catalog_ends_no_session)
{
    struct edge *edge = consul.client.edge;
    json_t *record = json_pack("{s:{s:[s]},s:I,s:[{s:s,s:I,s:i}]}", "session", "NodeChecks", "up",
                               "peer", (json_int_t)OTHER, "checks", "id", "up", "instance",
                               (json_int_t)catalog_name(OTHER, slice_text("s")), "stamp", 50);

    assert_int_equal(consul_record_judge(edge, record), SESSION_ALIVE);
    enter(10, SERVICE_GONE);
    assert_int_equal(consul_record_judge(edge, record), SESSION_ALIVE);
    enter(20, 0);
    report(30, HEALTH_CRITICAL);
    assert_int_equal(consul_record_judge(edge, record), SESSION_ALIVE);
    enter(60, 0);
    assert_int_equal(consul_record_judge(edge, record), SESSION_ALIVE);
    report(70, HEALTH_CRITICAL);
    assert_int_equal(consul_record_judge(edge, record), SESSION_FAILED);
    report(80, HEALTH_PASSING);
    assert_true(catalog_meet(consul.catalog, &(struct catalog_peer){.id8 = OTHER}));
    assert_int_equal(json_object_set_new(record, "incarnation", json_integer(7)), 0);
    assert_int_equal(consul_record_judge(edge, record), SESSION_FAILED_IF_DEAD);
    enter(90, SERVICE_GONE);
    assert_int_equal(consul_record_judge(edge, record), SESSION_FAILED);
    json_decref(record);
}

static void keep_on_disk(void *context, const struct catalog_instance *instance)
{
    (void)context;
    (void)instance;
}

TEST_ANEW(test_CL4_a_check_of_another_cell_is_not_taken_for_removed)
{
    struct edge *edge = consul.client.edge;
    json_t *record = json_pack("{s:{s:[s]},s:I,s:[{s:s,s:I,s:i}]}", "session", "NodeChecks", "up",
                               "peer", (json_int_t)OTHER, "checks", "id", "up", "instance",
                               (json_int_t)catalog_name(OTHER, slice_text("s")), "stamp", 50);
    uint8_t buffer[CATALOG_MARK_SIZE];
    struct message_service mark = catalog_mark(60, buffer);

    edge->uptime_ms = 60000;
    assert_int_equal(catalog_take(consul.catalog, &mark), STATUS_OK);
    assert_int_equal(consul_record_judge(edge, record), SESSION_FAILED);
    catalog_set_cell(consul.catalog, (struct catalog_span){HOME, 2}, keep_on_disk, NULL);
    assert_int_equal(consul_record_judge(edge, record), SESSION_ALIVE);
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
    assert_false(client_ask(&consul.client, "DELETE /v1/kv/a", "X-Consul-Namespace: team\r\n"));
    assert_has(client_take(&consul.client), "HTTP/1.1 400 ");
    assert_false(client_ask(&consul.client, "GET /v1/kv/a", "X-Consul-Partition: eu\r\n"));
    assert_has(client_take(&consul.client), "HTTP/1.1 400 ");
    assert_true(client_ask(&consul.client,
                           "GET /v1/kv/a?ns=default&peer=", "X-Consul-Namespace: default\r\n"));
    assert_false(found(NULL));
    assert_has(client_take(&consul.client), "HTTP/1.1 404 ");
}

TEST_ANEW(test_a_key_of_another_type)
{
    assert_true(client_ask(&consul.client, "GET /v1/kv/a", ""));
    assert_has(consul_done(&consul, STATUS_TYPE), "HTTP/1.1 409 ");
}
