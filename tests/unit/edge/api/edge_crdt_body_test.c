/* edge_crdt_body_test.c: bodies of updates become changes of rows, or are refused with words. */
#include "edge_client.h"
#include "api/edge_crdt.h"

static bool post(struct client *client, const char *query, const char *body)
{
    char line[300], fields[60];

    snprintf(line, sizeof line, "POST /v1/crdt/app/k%s", query);
    snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    if (client_ask(client, line, fields))
        return true;
    return body[0] && client_send(client, body);
}

TEST(test_simple_types)
{
    static const struct {
        const char *query, *body;
        unsigned type;
        const char *arg;
        size_t size;
    } rows[] = {
        {"", "{\"counter\":{\"add\":-2}}", TYPE_COUNTER, "\xff\xff\xff\xff\xff\xff\xff\xfe", 8},
        {"?add=258", "", TYPE_COUNTER, "\0\0\0\0\0\0\1\2", 8},
        {"?add=-9223372036854775808", "", TYPE_COUNTER, "\x80\0\0\0\0\0\0\0", 8},
        {"", "{\"flag\":true}", TYPE_FLAG, "\1", 1},
        {"", "{\"flag\":false}", TYPE_FLAG, "\0", 1},
        {"", "{\"register\":{\"set\":\"v\"}}", TYPE_REGISTER, "v", 1},
        {"?set=v%20w", "", TYPE_REGISTER, "v w", 3},
        {"?set=v&type=mvregister", "", TYPE_MVREGISTER, "v", 1},
        {"", "{\"mvregister\":{\"set\":\"\"}}", TYPE_MVREGISTER, "", 0},
        {"", "{\"hll\":{\"add\":[\"u1\",\"x\"]}}", TYPE_HLL, "\0\2u1\0\1x", 7},
    };
    struct client client;

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(post(&client, rows[i].query, rows[i].body));
        assert_int_equal(client.op.kind, OP_UPDATE);
        assert_int_equal(client.op.kv.update, rows[i].type);
        assert_slice(client.op.key, "k");
        assert_false(client.op.kv.is_multi_row);
        assert_int_equal(client.op.kv.body.size, rows[i].size);
        if (rows[i].size)
            assert_memory_equal(client.op.kv.body.data, rows[i].arg, rows[i].size);
    }
    client_close(&client);
}

/* A time goes along with a change, or stands alone. */
TEST(test_time_to_live)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(post(&client, "?add=1&ttl=30s", ""));
    assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
    assert_int_equal(client.op.kv.ttl_ms, 30000);
    assert_true(post(&client, "?ttl=1h", ""));
    assert_int_equal(client.op.kv.update, UPDATE_EXPIRY);
    assert_int_equal(client.op.kv.ttl_ms, 3600000);
    assert_true(post(&client, "?ttl=none", ""));
    assert_int_equal(client.op.kv.update, UPDATE_EXPIRY);
    assert_int_equal(client.op.kv.ttl_ms, 0);
    client_close(&client);
}

TEST(test_collections)
{
    static const struct {
        const char *query, *body, *key;
        size_t key_size;
        unsigned type;
    } rows[] = {
        {"?add_member=alice", "", "k\0\3alice", 8, TYPE_VALUE},
        {"?remove_member=alice", "", "k\0\3alice", 8, TYPE_TOMBSTONE},
        {"", "{\"set\":{\"add\":[\"a\"]}}", "k\0\3a", 4, TYPE_VALUE},
        {"", "{\"set\":{\"remove\":[\"a\"]}}", "k\0\3a", 4, TYPE_TOMBSTONE},
        {"", "{\"set\":{}}", "k", 1, TYPE_SET},
        {"", "{\"map\":{}}", "k", 1, TYPE_MAP},
        {"", "{\"map\":{\"update\":{\"f\":{\"counter\":{\"add\":1}}}}}", "k\0\4f\0\5", 6,
         TYPE_COUNTER},
        {"", "{\"map\":{\"update\":{\"f\":{\"set\":{\"add\":[\"x\"]}}}}}", "k\0\4f\0\3x", 7,
         TYPE_VALUE},
        {"", "{\"map\":{\"update\":{\"f\":{\"map\":{\"update\":{\"g\":{\"flag\":true}}}}}}}",
         "k\0\4f\0\4g\0\6", 9, TYPE_FLAG},
    };
    struct client client;

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(post(&client, rows[i].query, rows[i].body));
        assert_int_equal(client.op.kind, OP_UPDATE);
        assert_false(client.op.kv.is_multi_row);
        assert_int_equal(client.op.kv.update, rows[i].type);
        assert_int_equal(client.op.key.size, rows[i].key_size);
        assert_memory_equal(client.op.key.data, rows[i].key, rows[i].key_size);
    }
    client_close(&client);
}

TEST(test_several_changes_are_a_list)
{
    static const char expected[] = "\0\2\3a\1\0\0\0\0\0\2\3b\2\0\0\0\0";
    struct client client;

    client_open(&client, NULL);
    assert_true(post(&client, "", "{\"set\":{\"add\":[\"a\"],\"remove\":[\"b\"]}}"));
    assert_true(client.op.kv.is_multi_row);
    assert_slice(client.op.key, "k");
    assert_int_equal(client.op.kv.body.size, sizeof expected - 1);
    assert_memory_equal(client.op.kv.body.data, expected, sizeof expected - 1);
    assert_true(post(&client, "", "{\"map\":{\"remove\":[\"x\"]}}"));
    assert_true(client.op.kv.is_multi_row); /* a field: whatever rows it has */
    assert_memory_equal(client.op.kv.body.data, "\0\3\4x\0\2\0\0\0\0", 10);
    assert_true(post(&client, "?add_member=a&return=body", ""));
    assert_true(client.op.kv.is_multi_row); /* what is shown is the set, not the row */
    client_close(&client);
}

TEST(test_refusals)
{
    static const struct {
        const char *query, *body, *status;
    } rows[] = {
        {"", "{\"counter\":{\"add\":1.5}}", " 400 "},
        {"", "{\"counter\":{\"add\":9223372036854775808}}", " 400 "},
        {"", "{\"counter\":{\"add\":1,\"by\":2}}", " 400 "},
        {"", "{\"counter\":{}}", " 400 "},
        {"", "{\"counter\":1,\"flag\":true}", " 400 "},
        {"", "{\"flag\":1}", " 400 "},
        {"", "{\"tombstone\":{}}", " 400 "},
        {"", "{\"value\":{\"set\":\"x\"}}", " 400 "},
        {"", "{\"register\":{\"set\":7}}", " 400 "},
        {"", "{\"hll\":{\"add\":\"x\"}}", " 400 "},
        {"", "{\"hll\":{\"add\":[\"\"]}}", " 400 "},
        {"", "{\"set\":{\"add\":[1]}}", " 400 "},
        {"", "{\"set\":{\"add\":[\"a\"],\"remove\":[\"a\"]}}", " 400 "},
        {"", "{\"set\":{\"adds\":[\"a\"]}}", " 400 "},
        {"", "{\"map\":{\"update\":{\"f\":{\"flag\":2}}}}", " 400 "},
        {"", "{\"map\":{\"update\":{\"f\":{\"flag\":true}},\"remove\":[\"f\"]}}", " 400 "},
        {"", "{\"map\":{\"update\":{\"f\\u0001\":{\"flag\":true}}}}", " 400 "},
        {"",
         "{\"map\":{\"update\":{\"1\":{\"map\":{\"update\":{\"2\":{\"map\":{\"update\":{\"3\":{"
         "\"map\":"
         "{\"update\":{\"4\":{\"map\":{\"update\":{\"5\":{\"map\":{\"update\":{\"6\":{\"map\":{"
         "\"update\":{\"7\":{\"map\":{\"update\":{\"8\":{\"map\":{}}}}}}}}}}}}}}}}}}}}}}}}}}",
         " 400 "},
        {"", "[1]", " 400 "},
        {"", "", " 400 "},
        {"?add=1", "{\"flag\":true}", " 400 "},
        {"?add=1&set=2", "", " 400 "},
        {"?add=1x", "", " 400 "},
        {"?add=9223372036854775808", "", " 400 "},
        {"?add=-", "", " 400 "},
        {"?set=v&type=flag", "", " 400 "},
        {"?return=all", "", " 400 "},
        {"?ttl=30s", "{\"set\":{\"add\":[\"a\"]}}", " 501 "},
        {"?ttl=30s", "{\"map\":{}}", " 501 "},
        {"?ttl=none", "{\"counter\":{\"add\":1}}", " 400 "},
        {"?ttl=1ms", "", " 400 "},
    };
    struct client client;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        client_open(&client, NULL);
        assert_false(post(&client, rows[i].query, rows[i].body));
        if (!strstr(client_take(&client), rows[i].status))
            fail_msg("row %zu: %s %s", i, rows[i].query, rows[i].body);
        client_close(&client);
    }
}

/* What compares each of a list with each of another is counted first: two lists of 100,000 are
 * refused in the time it takes to read them. */
TEST(test_long_lists_are_counted_before_they_are_compared)
{
    struct http_slot slot = {0};
    struct edge_fault fault;
    struct edge_call call = {.slot = &slot, .fault = &fault};
    struct edge_changes changes = {.call = &call, .list = &slot.base.body};
    json_t *lists[2] = {json_array(), json_array()}, *update;
    char name[20];

    json_object_seed(1);
    for (unsigned i = 0; i < 200000; i++) {
        snprintf(name, sizeof name, "%u", i);
        (void)json_array_append_new(lists[i % 2], json_string(name));
    }
    update = json_pack("{s:{s:o, s:o}}", "set", "add", lists[0], "remove", lists[1]);
    assert_false(edge_crdt_changes(&changes, update));
    assert_int_equal(fault.problem, PROBLEM_TOO_LARGE);
    assert_string_equal(fault.detail, "an update may name at most 1000 members and fields");
    assert_int_equal(changes.elements, 0);
    json_decref(update);
}
