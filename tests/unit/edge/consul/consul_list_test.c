/* consul_list_test.c: keys with a prefix, page by page, and waited for. */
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

/* Answers a listing with `count` keys, the first of them called a/1; true when it goes on. */
static bool listed(unsigned count, bool is_truncated)
{
    struct result_item items[3];
    struct result result = {.kind = OP_LIST,
                            .status = STATUS_OK,
                            .list.items = items,
                            .list.item_count = count,
                            .list.is_truncated = is_truncated,
                            .list.cursor = {.stamp = 99}};
    static const char *const keys[] = {"a/1", "a/2/x", "a/2/y"};

    for (unsigned i = 0; i < count; i++)
        items[i] =
            (struct result_item){.key = slice_text(keys[i]), .value = consul_value("v", i + 1)};
    client_reply(&consul.client, &result);
    return edge_conn_next(consul.client.conn, &consul.client.op, &consul.client.slot);
}

TEST(test_a_listing)
{
    unsigned long long index;
    const char *reply;
    char line[128];
    json_t *json;

    assert_true(client_ask(&consul.client, "GET /v1/kv/a/?recurse", ""));
    assert_int_equal(consul.client.op.kind, OP_LIST);
    assert_slice(consul.client.op.list.prefix, "a/");
    assert_true(consul.client.op.list.with_values);
    assert_true(listed(2, true)); /* there is another page */
    assert_slice(consul.client.op.list.after, "a/2/x");
    assert_int_equal(consul.client.op.list.cursor.stamp, 99);
    assert_false(listed(0, false));
    reply = client_take(&consul.client);
    index = strtoull(strstr(reply, "X-Consul-Index: ") + 16, NULL, 10);
    json = client_json(reply);
    assert_int_equal(json_array_size(json), 2);
    assert_text(json, "1.Key", "a/2/x");
    assert_text(json, "1.Value", "dg==");
    json_decref(json);

    (void)snprintf(line, sizeof line, "GET /v1/kv/a/?recurse&index=%llu", index);
    assert_true(client_ask(&consul.client, line, ""));
    assert_true(listed(2, false)); /* nothing is new: any change is waited for */
    assert_int_equal(consul.client.op.kind, OP_WATCH);
    assert_int_equal(consul.client.op.watch.cursor.stamp, 99);
    assert_true(consul.client.op.wait_ms > 0);
    assert_true(listed(0, false));
    assert_int_equal(consul.client.op.kind, OP_LIST);
    assert_false(listed(1, false)); /* one is gone */
    reply = client_take(&consul.client);
    assert_true(strtoull(strstr(reply, "X-Consul-Index: ") + 16, NULL, 10) != index);

    assert_true(client_ask(&consul.client, "GET /v1/kv/a/?keys&separator=/", ""));
    assert_false(consul.client.op.list.with_values);
    assert_false(listed(3, false));
    assert_has(client_take(&consul.client), "\r\n\r\n[\"a/1\",\"a/2/\"]\n");
    assert_true(client_ask(&consul.client, "GET /v1/kv/?recurse", ""));
    assert_false(listed(0, false));
    assert_has(client_take(&consul.client), "HTTP/1.1 404 ");
}

/* Lists `count` keys for a client that knows the index `known`, and returns the new index. */
static unsigned long long index_of(unsigned count, unsigned long long known)
{
    char line[128];

    (void)snprintf(line, sizeof line, "GET /v1/kv/a?recurse&index=%llu", known);
    assert_true(client_ask(&consul.client, line, ""));
    assert_false(listed(count, false));
    return strtoull(strstr(client_take(&consul.client), "X-Consul-Index: ") + 16, NULL, 10);
}

TEST(test_the_index_of_a_listing_rises_with_every_change)
{
    static const unsigned counts[] = {3, 2, 0, 2, 3, 1};
    unsigned long long index = 0, next;

    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        next = index_of(counts[i], index);
        assert_true(next > index);
        index = next;
        assert_int_equal(index_of(counts[i], 0), index);
    }
    edge_set_wall(consul.client.edge, CLIENT_WALL_MS + 5000);
    assert_int_equal(index_of(1, 0), index);
    index += 1000 << 12; /* from another peer */
    assert_true(index_of(1, index) > index);
}

static bool watched(enum watch_event event)
{
    assert_int_equal(consul.client.op.kind, OP_WATCH);
    client_reply(&consul.client, &(struct result){.kind = OP_WATCH, .watch.event = event});
    return edge_conn_next(consul.client.conn, &consul.client.op, &consul.client.slot);
}

TEST(test_a_late_event_does_not_end_a_blocking_query)
{
    char line[128];

    (void)snprintf(line, sizeof line, "GET /v1/kv/a?recurse&index=%llu", index_of(2, 0));
    assert_true(client_ask(&consul.client, line, ""));
    assert_true(listed(2, false));
    assert_true(watched(WATCH_PUT));
    assert_true(listed(2, false));
    assert_true(watched(WATCH_BEAT)); /* the wait has timed out */
    assert_false(listed(2, false));
    assert_has(client_take(&consul.client), "HTTP/1.1 200 ");
}

static bool is_strong(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return true;
}

static bool answered(const struct result *result)
{
    client_reply(&consul.client, result);
    return edge_conn_next(consul.client.conn, &consul.client.op, &consul.client.slot);
}

/* Each of 200 keys is held by another session. */
TEST(test_a_query_that_reads_many_sessions_polls_less_often)
{
    static struct result_item items[200];
    static uint8_t metas[200][CONSUL_META_MAX];
    static struct table table = {.entry_count = 1};
    struct result page = {.kind = OP_LIST, .list = {.items = items, .item_count = 200}};
    struct result_value session = {.type = TYPE_TABLE};
    uint8_t bytes[256];
    struct writer out = writer_over(bytes, sizeof bytes);
    char line[128];

    for (uint8_t i = 0; i < 200; i++) {
        items[i] = (struct result_item){.key = slice_text("m"), .value = consul_value("v", i)};
        items[i].value.meta =
            consul_entry_meta(&(struct consul_entry){.lock.session = {{1, i}}}, true, metas[i]);
    }
    table.entries[0].created = table.entries[0].changed = 1;
    table.entries[0].version = 1;
    table.entries[0].name = slice_text("record");
    table.entries[0].value = slice_text("{\"session\":{}}");
    table_write(&table, &out);
    session.body = writer_done(&out);
    assert_true(client_ask(&consul.client, "GET /v1/kv/m?recurse", ""));
    assert_false(answered(&page));
    (void)snprintf(line, sizeof line, "GET /v1/kv/m?recurse&index=%llu",
                   strtoull(strstr(client_take(&consul.client), "-Index: ") + 8, NULL, 10));
    consul.client.edge->config.ordered = is_strong;
    assert_true(client_ask(&consul.client, line, ""));
    assert_true(answered(&page));
    for (unsigned i = 0; i < 200; i++)
        assert_true(
            answered(&(struct result){.kind = OP_GET, .value_count = 1, .values = &session}));
    assert_int_equal(consul.client.op.kind, OP_WATCH);
    assert_int_equal(consul.client.op.wait_ms, 2000);
    assert_true(watched(WATCH_BEAT));
    for (unsigned i = 0; i < 200; i++)
        assert_true(
            answered(&(struct result){.kind = OP_GET, .value_count = 1, .values = &session}));
    assert_int_equal(consul.client.op.kind, OP_WATCH); /* no session has ended */
}

TEST(test_a_session_of_a_dead_peer_ends_only_once_the_death_is_confirmed)
{
    static struct table table = {.entry_count = 1};
    struct result_value session = {.type = TYPE_TABLE};
    uint8_t bytes[256];
    struct writer out = writer_over(bytes, sizeof bytes);

    table.entries[0].created = table.entries[0].changed = 1;
    table.entries[0].version = 1;
    table.entries[0].name = slice_text("record");
    table.entries[0].value = slice_text("{\"session\":{\"NodeChecks\":[\"serfHealth\"]},"
                                        "\"peer\":6148933456521300104,\"incarnation\":1}");
    table_write(&table, &out);
    session.body = writer_done(&out);
    client_connect(&consul.client, LISTENER_CONSUL);
    consul_meet(&consul, OTHER, false);
    assert_true(client_ask(&consul.client,
                           "GET /v1/session/info/00000000-0000-0000-0000-000000000001", ""));
    assert_true(answered(&(struct result){.kind = OP_GET, .value_count = 1, .values = &session}));
    assert_int_equal(consul.client.op.service.step, SERVICE_CONFIRM);
    assert_true(answered(&(struct result){.kind = OP_SERVICE})); /* not known yet */
    assert_int_equal(consul.client.op.kind, OP_SERVICE);
    assert_true(answered(&(struct result){.kind = OP_SERVICE, .status = STATUS_MISSING}));
    assert_int_equal(consul.client.op.kind, OP_UPDATE);
    client_connect(&consul.client, LISTENER_CONSUL);
    consul_meet(&consul, OTHER, true);
}

TEST_FILE(setup, teardown);

TEST(test_a_large_value_is_read_by_itself)
{
    struct result_value value = consul_value("whole", 1);
    struct result_item item = {.key = slice_text("a/0"), .value = value};
    struct client *client = &consul.client;

    consul_close(&consul);
    consul_open(&consul);
    item.value.size = WATCH_VALUE_MAX + 1;
    assert_true(client_ask(client, "GET /v1/kv/a/?recurse", ""));
    client_reply(client,
                 &(struct result){.kind = OP_LIST, .list = {.items = &item, .item_count = 1}});
    assert_true(edge_conn_next(client->conn, &client->op, &client->slot));
    assert_int_equal(client->op.kind, OP_GET);
    client_reply(
        client, &(struct result){
                    .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value});
    assert_true(edge_conn_next(client->conn, &client->op, &client->slot));
    assert_slice(client->op.list.after, "a/0");
    assert_false(listed(0, false));
    assert_has(client_take(client), "\"Value\":\"d2hvbGU=\"");
}
