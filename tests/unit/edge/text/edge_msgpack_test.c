/* edge_msgpack_test.c: a body in msgpack means what the same body in JSON means, or is refused; a
 * reply in msgpack holds the document. */
#include "edge_batch_client.h"
#include "api/edge_api_impl.h"

static char text[65536];

/* Reads `size` bytes; the JSON they mean, or "BAD" or "TOO_LARGE" for a text of `max` bytes. */
static const char *read_up_to(const char *bytes, size_t size, size_t max)
{
    struct buffer json;
    enum status status;

    buffer_init(&json, max);
    status = edge_msgpack_read(slice_of(bytes, size), &json);
    snprintf(text, sizeof text, "%.*s", (int)json.size, (const char *)json.data);
    buffer_close(&json);
    return status == STATUS_OK ? text : status == STATUS_TOO_LARGE ? "TOO_LARGE" : "BAD";
}
#define READ(bytes) read_up_to(bytes, sizeof(bytes) - 1, 65536)

TEST(test_every_kind_of_value)
{
    assert_string_equal(READ("\x98\x00\x7f\xff\xe0\xc0\xc2\xc3\xa0"),
                        "[0,127,-1,-32,null,false,true,\"\"]");
    assert_string_equal(READ("\x94\xcc\xff\xcd\x01\x00\xce\x00\x01\x00\x00"
                             "\xcf\xff\xff\xff\xff\xff\xff\xff\xff"),
                        "[255,256,65536,18446744073709551615]");
    assert_string_equal(READ("\x94\xd0\x80\xd1\x80\x00\xd2\xff\xff\xff\xff"
                             "\xd3\x80\x00\x00\x00\x00\x00\x00\x00"),
                        "[-128,-32768,-1,-9223372036854775808]");
    assert_string_equal(READ("\x94\xcb\x3f\xf8\x00\x00\x00\x00\x00\x00\xca\xbf\xc0\x00\x00"
                             "\xcb\x3f\x70\x00\x00\x00\x00\x00\x00\xca\x00\x00\x00\x00"),
                        "[1.5,-1.5,0.00390625,0.0]");
    assert_string_equal(READ("\x83\xa1"
                             "a\x91\x01\xd9\x01"
                             "b\x80\xda\x00\x01"
                             "c\xdb\x00\x00\x00\x01"
                             "d"),
                        "{\"a\":[1],\"b\":{},\"c\":\"d\"}");
    assert_string_equal(
        READ("\xdc\x00\x01\xdd\x00\x00\x00\x01\xde\x00\x01\xa1k\xdf\x00\x00\x00\x00"),
        "[[{\"k\":{}}]]");
    assert_string_equal(READ("\xa5\"\\\n\0\xc3"), "\"\\u0022\\u005c\\u000a\\u0000\xc3\"");
}

TEST(test_what_json_cannot_say)
{
    assert_string_equal(READ(""), "BAD");
    assert_string_equal(READ("\xc4\x01x"), "BAD");    /* bytes */
    assert_string_equal(READ("\xd4\x01x"), "BAD");    /* an extension */
    assert_string_equal(READ("\xc1"), "BAD");         /* nothing at all */
    assert_string_equal(READ("\x81\x01\x01"), "BAD"); /* a name that is a number */
    assert_string_equal(READ("\x01\x01"), "BAD");     /* something behind it */
    assert_string_equal(READ("\x92\x01"), "BAD");     /* it ends too early */
    assert_string_equal(READ("\xa2x"), "BAD");
    assert_string_equal(READ("\xcd\x01"), "BAD");
    assert_string_equal(READ("\xcb\x7f\xf0\x00\x00\x00\x00\x00\x00"), "BAD"); /* infinite */
    assert_string_equal(READ("\xcb\x00\x00\x00\x00\x00\x00\x00\x01"), "BAD"); /* next to nothing */
}

/* Lengths claim four billion values, and containers lie in containers. */
TEST(test_hostile_bodies_cost_nothing)
{
    char deep[EDGE_JSON_DEPTH_MAX + 2];

    assert_string_equal(READ("\xdd\xff\xff\xff\xff\x01"), "BAD");
    assert_string_equal(READ("\xdf\xff\xff\xff\xff\xa1k"), "BAD");
    assert_string_equal(READ("\xdb\xff\xff\xff\xffk"), "BAD");
    memset(deep, '\x91', sizeof deep);
    deep[EDGE_JSON_DEPTH_MAX] = 1;
    assert_int_equal(strlen(read_up_to(deep, EDGE_JSON_DEPTH_MAX + 1, 65536)),
                     2 * EDGE_JSON_DEPTH_MAX + 1);
    deep[EDGE_JSON_DEPTH_MAX] = '\x91';
    deep[EDGE_JSON_DEPTH_MAX + 1] = 1;
    assert_string_equal(read_up_to(deep, sizeof deep, 65536), "BAD");
    memset(deep, 1, sizeof deep); /* six characters each */
    deep[0] = '\xb8';
    assert_int_equal(strlen(read_up_to(deep, 25, 200)), 2 + 6 * 24);
    assert_string_equal(read_up_to(deep, 25, 100), "TOO_LARGE");
}

/* What was packed and read again is the same document. */
TEST(test_out_and_in)
{
    static const char document[] =
        "{\"a\": [1, -70000, 1.25, true, false, null], \"b\": {\"c\": \"d\\u00e9\"}}";
    json_t *json = json_loads(document, 0, NULL), *again;
    struct buffer packed;

    buffer_init(&packed, 65536);
    assert_true(edge_msgpack_dump(&packed, json));
    again = json_loads(read_up_to((const char *)packed.data, packed.size, 65536), 0, NULL);
    assert_true(json_equal(json, again));
    assert_false(edge_msgpack_dump(&packed, NULL));
    buffer_close(&packed);
    json_decref(json);
    json_decref(again);
}

TEST(test_who_speaks_it)
{
    assert_true(edge_msgpack_is_named(slice_text("application/msgpack")));
    assert_true(edge_msgpack_is_named(slice_text("application/x-msgpack, application/json;q=0.5")));
    assert_true(edge_msgpack_is_named(slice_text("application/vnd.msgpack")));
    assert_false(edge_msgpack_is_named(slice_text("application/json, application/msgpack")));
    assert_false(edge_msgpack_is_named(slice_text("*/*")));
    assert_false(edge_msgpack_is_named(SLICE_NONE));
}

/* The body of a reply, read as msgpack. */
static const char *replied(void)
{
    size_t size = edge_conn_output(client.conn).size;
    const char *reply = client_take(&client), *body = strstr(reply, "\r\n\r\n") + 4;

    assert_has(reply, "\r\nContent-Type: application/msgpack\r\n");
    return read_up_to(body, size - (size_t)(body - reply), 65536);
}

TEST(test_documents_and_bodies)
{
    struct result done = {.kind = OP_UPDATE, .acks = 2, .total = 3};

    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /version", "Accept: application/msgpack\r\n"));
    assert_has(replied(), "\"name\":\"gossamer\"");
    assert_true(batch_with("POST /v1/crdt/app/hits", "Content-Type: application/msgpack\r\n",
                           "\x81\xa7"
                           "counter\x81\xa3"
                           "add\xfb"));
    assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
    assert_int_equal((int64_t)bytes_load_u64(client.op.kv.body.data), -5);
    client_reply(&client, &done);
    assert_has(client_take(&client), "HTTP/1.1 204 ");
    assert_false(batch_with("POST /v1/crdt/app/hits", "Content-Type: application/msgpack\r\n",
                            "{\"counter\":{\"add\":1}}"));
    assert_has(client_take(&client), "the body is not MessagePack");
    assert_true(
        batch_with("PUT /v1/kv/app/k", "Content-Type: application/msgpack\r\n", "\xc4\x01x"));
    assert_int_equal(client.op.kv.body.size, 3); /* a value is whatever it is */
    client_reply(&client, &done);
    client_close(&client);
}

TEST(test_a_batch)
{
    struct result done = {.kind = OP_DELETE, .acks = 2, .total = 3};
    const char *reply, *at;
    char packed[4096];
    size_t size = 0, chunk;

    client_open(&client, NULL);
    assert_true(batch_with("POST /v1/batch",
                           "Content-Type: application/msgpack\r\nAccept: application/msgpack\r\n",
                           "\x81\xa3ops\x92\x83\xa2op\xa6"
                           "delete\xa2ns\xa1"
                           "a\xa3key\xa1k\x81\xa2op\xa1x"));
    assert_slice(client.op.key, "k");
    client_reply(&client, &done);
    assert_false(edge_conn_next(client.conn, &client.op, &client.slot));
    reply = client_take(&client);
    assert_has(reply, "\r\nContent-Type: application/msgpack\r\n");
    for (at = strstr(reply, "\r\n\r\n") + 4; (chunk = strtoul(at, NULL, 16)) > 0; at += chunk + 2) {
        at = strstr(at, "\r\n") + 2;
        memcpy(packed + size, at, chunk);
        size += chunk;
    }
    assert_has(read_up_to(packed, size, 65536),
               "{\"results\":[{\"status\":204,\"acks\":\"2/3\"},{\"status\":400,\"problem\":{");
    client_close(&client);
}
