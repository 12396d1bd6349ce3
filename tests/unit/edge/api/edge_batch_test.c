/* edge_batch_test.c: what a batch makes of its operations, in which order they go out, and how much
 * of it is held. */
#include "bounds.h"
#include "edge_batch_client.h"

FIXTURE(setup)
{
    client_open(&client, NULL);
    return 0;
}

FIXTURE(teardown)
{
    client_close(&client);
    return 0;
}

static bool next(void)
{
    return edge_conn_next(client.conn, &client.op, &client.slot);
}

static void done(uint32_t slot, enum op_kind kind)
{
    struct result result = {.kind = kind, .acks = 2, .total = 3, .context = slice_text("ctx")};

    result.etag = kind == OP_PUT ? 7 : 0;
    edge_conn_reply(client.conn, slot, 0, &result);
}

TEST_ANEW(test_operations_are_requests)
{
    assert_true(batch("{\"ops\": [ {\"op\":\"put\",\"ns\":\"app\",\"key\":\"a%/b\",\"data\":\"x\","
                      "\"type\":\"text/plain\",\"ttl\":\"30s\",\"context\":\"abc\"} , "
                      "{\"op\":\"put\",\"ns\":\"app\",\"key\":\"b\",\"data_b64\":\"/+8A\"},"
                      "{\"op\":\"delete\",\"ns\":\"app\",\"key\":\"c\"},"
                      "{\"op\":\"crdt\",\"ns\":\"app\",\"key\":\"n\","
                      "\"update\":{\"counter\":{\"add\":-2}}}]}"));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_slice(client.op.key, "a%/b");
    assert_slice(client.op.kv.body, "x");
    assert_slice(client.op.kv.context, "abc");
    assert_int_equal(client.op.kv.ttl_ms, 30000);
    assert_non_null(memmem(client.op.kv.meta.data, client.op.kv.meta.size, "text/plain", 10));
    done(client.slot, OP_PUT);
    assert_true(next());
    assert_int_equal(client.op.kv.body.size, 3);
    assert_memory_equal(client.op.kv.body.data, "\xff\xef\0", 3);
    done(client.slot, OP_PUT);
    assert_true(next());
    assert_int_equal(client.op.kind, OP_DELETE);
    done(client.slot, OP_DELETE);
    assert_true(next());
    assert_int_equal(client.op.kind, OP_UPDATE);
    assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
    assert_int_equal((int64_t)bytes_load_u64(client.op.kv.body.data), -2);
    done(client.slot, OP_UPDATE);
    assert_false(next());
}

TEST_ANEW(test_one_key_goes_in_order)
{
    uint32_t first, other;

    assert_true(batch("{\"ops\":[{\"op\":\"put\",\"ns\":\"app\",\"key\":\"a\",\"data\":\"1\"},"
                      "{\"op\":\"put\",\"ns\":\"app\",\"key\":\"b\",\"data\":\"2\"},"
                      "{\"op\":\"get\",\"ns\":\"app\",\"key\":\"a\"}]}"));
    first = client.slot;
    assert_true(next());
    other = client.slot;
    assert_false(next());
    done(other, OP_PUT);
    assert_false(next());
    done(first, OP_PUT);
    assert_true(next());
    assert_int_equal(client.op.kind, OP_GET);
}

/* However many values are asked for, few are held. */
TEST_ANEW(test_reads_are_few_at_a_time)
{
    char text[4096] = "{\"ops\":[";
    uint32_t first;

    for (unsigned i = 0; i < 2 * BATCH_READS_MAX; i++)
        snprintf(text + strlen(text), 60, "%s{\"op\":\"get\",\"ns\":\"a\",\"key\":\"%u\"}",
                 i ? "," : "", i);
    snprintf(text + strlen(text), 3, "]}");
    assert_true(batch(text));
    first = client.slot;
    for (unsigned i = 1; i < BATCH_READS_MAX; i++)
        assert_true(next());
    assert_false(next());
    done(client.slot, OP_DELETE); /* it is held behind the first */
    assert_false(next());
    done(first, OP_DELETE);
    assert_true(next());
    assert_false(next());
}

TEST_ANEW(test_one_bad_operation_spoils_no_other)
{
    static const char *const details[] = {"`op` must be get, put",
                                          "\"data\" is not a field",
                                          "\"key\" is not a field",
                                          "`ns` must be the name",
                                          "the key is empty",
                                          "`data` or `data_b64`",
                                          "data_b64 is not padded base64",
                                          "`type` must be a content type",
                                          "\"ttl\"",
                                          "not valid JSON",
                                          "a number is out of range",
                                          "an update must",
                                          "a `put` operation needs",
                                          "http.value_max",
                                          "are reserved"};
    char text[8192], large[1002] = "";
    json_t *json;

    memset(large, 'x', sizeof large - 1);
    snprintf(
        text, sizeof text,
        "{\"ops\":[{\"op\":\"move\"},{\"op\":\"get\",\"ns\":\"a\",\"data\":\"x\"},"
        "{\"op\":\"get\",\"ns\":\"a\",\"key\":1},{\"op\":\"get\",\"ns\":\"a/b\",\"key\":\"c\"},"
        "{\"op\":\"get\",\"ns\":\"a\"},{\"op\":\"put\",\"ns\":\"a\",\"key\":\"k\"},"
        "{\"op\":\"put\",\"ns\":\"a\",\"key\":\"k\",\"data_b64\":\"a-==\"},"
        "{\"op\":\"put\",\"ns\":\"a\",\"key\":\"k\",\"data\":\"\",\"type\":\"a\\r\\nb: c\"},"
        "{\"op\":\"put\",\"ns\":\"a\",\"key\":\"k\",\"data\":\"\",\"ttl\":\"1\"},"
        "{\"op\",},{\"ttl\":9223372036854775808},"
        "{\"op\":\"crdt\",\"ns\":\"a\",\"key\":\"k\",\"update\":{}},"
        "{\"op\":\"crdt\",\"ns\":\"a\",\"key\":\"k\"},"
        "{\"op\":\"put\",\"ns\":\"a\",\"key\":\"k\",\"data\":\"%s\"},"
        "{\"op\":\"get\",\"ns\":\"_a\",\"key\":\"k\"},"
        "{\"op\":\"delete\",\"ns\":\"a\",\"key\":\"k\"}]}",
        large);
    assert_true(batch(text));
    assert_int_equal(client.op.kind, OP_DELETE);
    done(client.slot, OP_DELETE);
    assert_false(next());
    json = results();
    for (size_t i = 0; i < sizeof details / sizeof details[0]; i++) {
        assert_in_range(status_at(json, i), 400, 413);
        assert_has(detail_at(json, i), details[i]);
    }
    assert_int_equal(status_at(json, sizeof details / sizeof details[0]), 204);
    json_decref(json);
}

TEST_ANEW(test_a_body_that_is_no_batch_begins_nothing)
{
    static const char *const bad[] = {"",
                                      "[]",
                                      "{\"ops\":[}",
                                      "{\"ops\":[{]}",
                                      "{\"ops\":[1]}",
                                      "{\"ops\":[{}],\"x\":1}",
                                      "{\"ops\":[{\"op\":\"get\",\"ns\":\"a\",\"key\":\"k\"},]}",
                                      "{\"ops\":[]} x",
                                      "{\"ops\":[\"{\"]}"};

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(batch(bad[i]));
        assert_has(client_take(&client), "HTTP/1.1 400 ");
    }
    assert_false(batch("{\"ops\":[]}"));
    assert_has(client_take(&client), "{\"results\":[\r\n00000003\r\n]}\n\r\n0\r\n\r\n");
}

/* Many operations, and one of many parts: refused before anything is parsed. */
TEST_ANEW(test_a_batch_is_bounded)
{
    static const char op[] = "{\"op\":\"get\",\"ns\":\"a\",\"key\":\"k\"},";
    char *text = malloc(BATCH_OPS_MAX * sizeof op + 100);
    size_t at;

    for (unsigned more = 0; more < 2; more++) {
        at = (size_t)snprintf(text, 100, "{\"ops\":[");
        for (unsigned i = 0; i < BATCH_OPS_MAX + more; i++)
            at += (size_t)snprintf(text + at, sizeof op, "%s", op);
        snprintf(text + at - 1, 3, "]}");
        assert_int_equal(batch(text), more == 0);
        if (more == 0) {
            done(client.slot, OP_DELETE);
            for (unsigned i = 1; i < BATCH_OPS_MAX; i++) {
                assert_true(next());
                done(client.slot, OP_DELETE);
            }
            assert_false(next());
            (void)client_take(&client);
        }
    }
    assert_has(client_take(&client), "HTTP/1.1 413 ");
    at = (size_t)snprintf(text, 100, "{\"ops\":[{\"update\":[");
    memset(text + at, ',', BATCH_PARTS_MAX);
    snprintf(text + at + BATCH_PARTS_MAX, 10, "]}]}");
    assert_false(batch(text));
    assert_has(client_take(&client), "HTTP/1.1 413 ");
    free(text);
}

TEST_ANEW(test_a_repeated_batch_repeats_its_keys)
{
    static const char ops[] = "{\"ops\":[{\"op\":\"delete\",\"ns\":\"a\",\"key\":\"k\"},"
                              "{\"op\":\"delete\",\"ns\":\"a\",\"key\":\"l\"}]}";
    char keys[4][26];

    for (unsigned i = 0; i < 4; i++) {
        if (i % 2 == 0)
            assert_true(batch_with("POST /v1/batch", "Idempotency-Key: order-17\r\n", ops));
        else
            assert_true(next());
        assert_int_equal(client.op.idempotency.size, sizeof keys[i]);
        memcpy(keys[i], client.op.idempotency.data, sizeof keys[i]);
        done(client.slot, OP_DELETE);
        if (i % 2)
            assert_false(next());
    }
    assert_memory_equal(keys[0], keys[2], 26);
    assert_memory_equal(keys[1], keys[3], 26);
    assert_memory_not_equal(keys[0], keys[1], 26);
}

TEST_ANEW(test_what_holds_for_all)
{
    static const char ops[] = "{\"ops\":[{\"op\":\"get\",\"ns\":\"a\",\"key\":\"k\"},"
                              "{\"op\":\"put\",\"ns\":\"a\",\"key\":\"k\",\"data\":\"x\"}]}";
    struct result result = {.kind = OP_GET, .status = STATUS_MISSING};

    assert_true(batch_with("POST /v1/batch?consistency=all&timeout=1s&sloppy=true", "", ops));
    assert_int_equal(client.op.consistency, CONSISTENCY_ALL);
    assert_int_equal(client.op.sloppy, SLOPPY_YES);
    assert_in_range(client.op.timeout_ms, 1000, 1001);
    edge_conn_reply(client.conn, client.slot, INSTANT_S(2), &result);
    assert_false(next());
    assert_has(client_take(&client), "the batch timed out");
    assert_false(batch_with("POST /v1/batch", "Gossamer-Session: new\r\n", ops));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
}

/* The client sends no more and wants its answers. */
TEST_ANEW(test_the_end_of_input_ends_no_batch)
{
    assert_true(batch("{\"ops\":[{\"op\":\"delete\",\"ns\":\"a\",\"key\":\"k\"},"
                      "{\"op\":\"delete\",\"ns\":\"a\",\"key\":\"k\"}]}"));
    edge_conn_end(client.conn);
    assert_false(edge_conn_wants_read(client.conn));
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_S(30)); /* it takes nothing */
    done(client.slot, OP_DELETE);
    assert_true(next());
    assert_false(edge_conn_wants_close(client.conn));
    done(client.slot, OP_DELETE);
    assert_false(next());
    json_decref(results());
    assert_true(edge_conn_wants_close(client.conn));
}

/* How long all took is known behind the last of them: it stands in the trailer. */
TEST_ANEW(test_a_batch_is_traced_as_one)
{
    static const char parent[] =
        "traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01\r\n";
    struct result result = {.kind = OP_DELETE, .acks = 2, .total = 3};
    uint32_t first;
    const char *reply;

    assert_true(batch_with("POST /v1/batch?timing=true", parent,
                           "{\"ops\":[{\"op\":\"delete\",\"ns\":\"a\",\"key\":\"k\"},"
                           "{\"op\":\"x\"},"
                           "{\"op\":\"delete\",\"ns\":\"a\",\"key\":\"l\"}]}"));
    assert_int_equal(client.op.trace.bytes[15], 0x36);
    first = client.slot;
    assert_true(next());
    assert_int_equal(client.op.trace.bytes[15], 0x36);
    edge_conn_reply(client.conn, client.slot, 1000, &result);
    assert_false(next());
    assert_int_equal(edge_conn_pending(client.conn), 1);
    edge_conn_reply(client.conn, first, 1234, &result);
    assert_false(next());
    reply = client_take(&client);
    assert_has(reply, "\r\nTrailer: Server-Timing\r\n");
    assert_has(reply, "\r\nGossamer-Trace-Id: 4bf92f3577b34da6a3ce929d0e0e4736\r\n");
    assert_has(reply, "\"trace_id\":\"4bf92f3577b34da6a3ce929d0e0e4736\""); /* of the bad one */
    assert_has(reply, "\r\n0\r\nServer-Timing: edge;dur=0.000\r\n\r\n");
    assert_false(batch_with("POST /v1/batch?timing=true", parent, "{}"));
    assert_lacks(client_take(&client), "Trailer");
}

TEST_ANEW(test_operations_in_a_strong_namespace_run_one_at_a_time)
{
    assert_true(batch("{\"ops\":[{\"op\":\"delete\",\"ns\":\"app\",\"key\":\"a\"},"
                      "{\"op\":\"delete\",\"ns\":\"strong\",\"key\":\"b\"},"
                      "{\"op\":\"delete\",\"ns\":\"strong\",\"key\":\"c\"},"
                      "{\"op\":\"delete\",\"ns\":\"app\",\"key\":\"d\"}]}"));
    for (const char *key = "abcd"; *key; key++) {
        assert_int_equal(client.op.key.data[0], *key);
        assert_false(next());
        done(client.slot, OP_DELETE);
        assert_int_equal(next(), *key != 'd');
    }
}
