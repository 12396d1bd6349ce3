/* etcd_watch_test.c: a stream of events: each once, in order. Another connection changes keys. */
#include "etcd_client.h"

static struct etcd etcd;
static struct edge_conn *watcher;
static struct op held;
static uint32_t held_slot;

/* Goes on with the connection of the watcher. */
static void turn_to_watcher(bool is_there)
{
    struct edge_conn *other = etcd.client.conn;

    etcd.client.conn = watcher;
    watcher = other;
    if (is_there) {
        etcd.client.op = held;
        etcd.client.slot = held_slot;
    }
}

static void watcher_open(void)
{
    watcher = edge_conn_new(etcd.client.edge, LISTENER_ETCD, true, 0);
}

FIXTURE(setup)
{
    etcd_open(&etcd);
    etcd_fill(&etcd, "YQ==", "MQ=="); /* 102 */
    watcher_open();
    return 0;
}

FIXTURE(teardown)
{
    edge_conn_delete(watcher);
    etcd_close(&etcd);
    return 0;
}

/* Begins a watch on a connection of its own. */
static const char *watch(const char *body)
{
    const char *reply;

    edge_conn_delete(watcher);
    watcher_open();
    turn_to_watcher(false);
    reply = etcd_post(&etcd, "/v3/watch", body);
    held = etcd.client.op;
    held_slot = etcd.client.slot;
    turn_to_watcher(false);
    return reply;
}

/* What the watcher hears now; NULL: its read goes on. */
static const char *heard(void)
{
    const char *reply = NULL;

    turn_to_watcher(true);
    while (etcd_answer(&etcd)) {
        if (!edge_conn_next(etcd.client.conn, &etcd.client.op, &etcd.client.slot))
            break;
    }
    reply = client_take(&etcd.client);
    held = etcd.client.op;
    held_slot = etcd.client.slot;
    turn_to_watcher(false);
    return *reply ? reply : NULL;
}

TEST_ANEW(test_what_happens_from_now_on)
{
    const char *reply = watch("{\"create_request\":{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}}");

    assert_has(reply, "HTTP/1.1 200 ");
    assert_has(reply, "Transfer-Encoding: chunked\r\n");
    assert_has(reply, "\"revision\":\"102\",\"raft_term\":\"1\"},\"created\":true}}\n\r\n");
    assert_lacks(reply, "events");
    assert_true(etcd.is_waiting);
    etcd_fill(&etcd, "Yg==", "Mg=="); /* another key */
    assert_null(heard());
    etcd_fill(&etcd, "YQ==", "Mg==");
    assert_has(etcd_post(&etcd, "/v3/kv/deleterange", "{\"key\":\"YQ==\"}"), "HTTP/1.1 200 ");
    reply = heard();
    assert_has(reply, "\"events\":[{\"kv\":{\"key\":\"YQ==\",\"create_revision\":\"102\","
                      "\"mod_revision\":\"104\",\"version\":\"2\",\"value\":\"Mg==\"}},"
                      "{\"type\":\"DELETE\",\"kv\":{\"key\":\"YQ==\",\"mod_revision\":\"105\"}}]");
    assert_null(heard());
}

TEST_ANEW(test_the_past_comes_first)
{
    const char *reply;

    etcd_fill(&etcd, "YQ==", "Mg=="); /* 103 */
    reply = watch("{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"103\",\"filters\":[],"
                  "\"prev_kv\":true}}");
    assert_has(reply, "\"mod_revision\":\"103\"");
    assert_has(reply, "\"prev_kv\":{\"key\":\"YQ==\",\"create_revision\":\"102\","
                      "\"mod_revision\":\"102\",\"version\":\"1\",\"value\":\"MQ==\"}");
    assert_has(watch("{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":105}}"), "created");
}

TEST_ANEW(test_filters)
{
    const char *reply;

    assert_has(etcd_post(&etcd, "/v3/kv/deleterange", "{\"key\":\"YQ==\"}"), "HTTP/1.1 200 ");
    reply = watch("{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"102\","
                  "\"filters\":[\"NOPUT\"],\"watch_id\":7}}");
    assert_has(reply, "\"watch_id\":\"7\"");
    assert_has(reply, "\"events\":[{\"type\":\"DELETE\"");
}

/* The stream ends, so that also those read all keys anew who do not look at `canceled`. */
TEST_ANEW(test_what_is_forgotten)
{
    const char *reply;

    for (unsigned i = 0; i < 300; i++)
        etcd_fill(&etcd, "YQ==", "Mg==");
    reply = watch("{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"102\"}}");
    assert_has(reply, "\"created\":true}}\n\r\n");
    assert_has(reply, "\"canceled\":true,\"compact_revision\":\"147\"}}\n\r\n0\r\n\r\n");
    assert_has(watch("{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"147\"}}"),
               "\"mod_revision\":\"147\"");
}

TEST_ANEW(test_a_fault_ends_the_stream)
{
    (void)watch("{\"create_request\":{\"key\":\"YQ==\"}}");
    etcd_fill(&etcd, "YQ==", "Mg==");
    etcd.status = STATUS_UNREACHABLE;
    assert_has(heard(), "{\"error\":{\"grpc_code\":14,\"http_code\":503,"
                        "\"message\":\"etcdserver: no leader\","
                        "\"http_status\":\"Service Unavailable\"}}\n\r\n0\r\n\r\n");
    assert_string_equal(watch("{\"create_request\":{\"key\":\"YQ==\"}}"), "");
}

/* Who hears nothing may be cut off: a wait without news is followed by a question to the owners. */
TEST_ANEW(test_silence_is_doubted)
{
    const struct result silence = {.kind = OP_GET, .status = STATUS_NOT_MODIFIED};

    (void)watch("{\"create_request\":{\"key\":\"YQ==\"}}");
    turn_to_watcher(true);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(etcd.client.op.wait_ms > 0, i % 2 == 0);
        client_reply(&etcd.client, &silence);
        assert_true(edge_conn_next(etcd.client.conn, &etcd.client.op, &etcd.client.slot));
    }
    turn_to_watcher(false);
}

TEST_ANEW(test_nothing_is_said_while_nothing_happens)
{
    instant due;

    (void)watch("{\"create_request\":{\"key\":\"YQ==\"}}");
    due = edge_conn_deadline(watcher);
    edge_conn_expire(watcher, due);
    assert_int_equal(edge_conn_output(watcher).size, 0);
    assert_true(edge_conn_is_stream(watcher));
}

TEST_ANEW(test_other_requests)
{
    assert_has(watch("{\"progress_request\":{}}"), "HTTP/1.1 501 ");
}

/* Creates 300 keys that begin with "n", which displaces all earlier events. */
static void fill_many(void)
{
    for (unsigned i = 0; i < 300; i++)
        etcd_fill(&etcd, (char[]){'b', 'm', (char)('A' + i / 20), (char)('a' + i % 20), 0}, "");
}

static void delete_many(void)
{
    assert_has(etcd_post(&etcd, "/v3/kv/deleterange", "{\"key\":\"bg==\",\"range_end\":\"bw==\"}"),
               "\"deleted\":\"300\"");
}

TEST_ANEW(test_prev_kv_is_sent_or_the_watch_is_canceled)
{
    const char *reply;

    fill_many();
    (void)watch("{\"create_request\":{\"key\":\"YQ==\",\"prev_kv\":true}}");
    etcd_fill(&etcd, "YQ==", "Mg=="); /* 403 */
    assert_has(heard(), "\"mod_revision\":\"102\",\"version\":\"1\",\"value\":\"MQ==\"}");
    reply =
        watch("{\"create_request\":{\"key\":\"YQ==\",\"prev_kv\":true,\"start_revision\":403}}");
    assert_lacks(reply, "events");
    assert_has(reply, "\"canceled\":true,\"compact_revision\":\"404\"");
}

TEST_ANEW(test_a_watch_outlives_many_changes_of_other_keys)
{
    (void)watch("{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":-1}}");
    fill_many();
    assert_null(heard());
    etcd_fill(&etcd, "YQ==", "Mg==");
    assert_has(heard(), "\"value\":\"Mg==\"");
    delete_many();
    assert_null(heard());
}

TEST_ANEW(test_a_watch_that_may_have_missed_an_event_is_canceled)
{
    (void)watch("{\"create_request\":{\"key\":\"YQ==\"}}");
    etcd_fill(&etcd, "YQ==", "Mg==");
    fill_many();
    assert_has(heard(), "\"canceled\":true");
    (void)watch("{\"create_request\":{\"key\":\"Yg==\"}}");
    etcd_fill(&etcd, "Yg==", "Mg==");
    assert_has(etcd_post(&etcd, "/v3/kv/deleterange", "{\"key\":\"Yg==\"}"), " 200 ");
    delete_many();
    assert_has(heard(), "\"canceled\":true");
    (void)watch("{\"create_request\":{\"key\":\"YQ==\"}}");
    etcd.core.size = 0; /* the whole table is deleted */
    etcd_fill(&etcd, "Yg==", "Mg==");
    assert_has(heard(), "\"canceled\":true");
    assert_has(watch("{\"create_request\":{\"key\":\"Yg==\",\"range_end\":\"YQ==\"}}"),
               "range is empty");
}
