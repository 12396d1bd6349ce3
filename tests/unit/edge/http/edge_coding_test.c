/* edge_coding_test.c: what leaves compressed is the same, and its entity tag means the same value.
 */
#include "edge_client.h"
#include <zlib.h>
#include <zstd.h>
#include "api/edge_api_impl.h"

TEST(test_who_asks)
{
    static const char *const zstd[] = {"zstd", "gzip, Zstd", "br;q=1.0,\tzstd;q=0.5", "zstd ; q=1",
                                       "gzip;q=0.5, zstd;q=0.75"};
    static const char *const gzip[] = {"gzip", "GZIP, deflate", "gzip, zstd;q=0.9",
                                       "zstd;q=0,gzip"};
    static const char *const none[] = {
        "",    "zstd;q=0", "br, zstd;q=0.000", "zstdx", "gzip;q=0", "gzip;Q=0", ",,,", "*",
        "gzi", "q=1"};

    for (size_t i = 0; i < sizeof zstd / sizeof zstd[0]; i++)
        assert_int_equal(edge_coding_asked(slice_text(zstd[i])), CODING_ZSTD);
    for (size_t i = 0; i < sizeof gzip / sizeof gzip[0]; i++)
        assert_int_equal(edge_coding_asked(slice_text(gzip[i])), CODING_GZIP);
    for (size_t i = 0; i < sizeof none / sizeof none[0]; i++)
        assert_int_equal(edge_coding_asked(slice_text(none[i])), CODING_NONE);
}

/* A 304 names the copy that the client has, not the one it would get. */
TEST(test_which_copy_is_held)
{
    static const struct {
        const char *tags;
        enum edge_coding now, held;
    } rows[] = {
        {"\"AAAAAAAAACo\"", CODING_GZIP, CODING_NONE},
        {"\"AAAAAAAAACo-gzip\"", CODING_NONE, CODING_GZIP},
        {"\"AAAAAAAAACo-zstd\"", CODING_GZIP, CODING_ZSTD},
        {"\"AAAAAAAAACo\", W/\"AAAAAAAAACo-gzip\"", CODING_GZIP, CODING_GZIP},
        {"*", CODING_GZIP, CODING_GZIP},
        {"", CODING_ZSTD, CODING_ZSTD},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct http_slot slot = {.tags = slice_text(rows[i].tags)};

        assert_int_equal(edge_coding_held(&slot, 42, rows[i].now), rows[i].held);
    }
}

/* Unpacks gzip as any client does. */
static size_t gunzip(char *into, size_t room, const char *data, size_t size)
{
    z_stream stream = {.next_in = (Bytef *)(uintptr_t)data,
                       .avail_in = (uInt)size,
                       .next_out = (Bytef *)into,
                       .avail_out = (uInt)room};

    assert_int_equal(inflateInit2(&stream, 15 + 16), Z_OK);
    assert_int_equal(inflate(&stream, Z_FINISH), Z_STREAM_END);
    assert_int_equal(stream.avail_in, 0);
    assert_int_equal(inflateEnd(&stream), Z_OK);
    return stream.total_out;
}

/* Takes a reply and unpacks its body; returns how large it was and how large it is. */
static size_t unpacked(struct client *client, const char *coding, char *text, size_t room)
{
    size_t size = edge_conn_output(client->conn).size;
    const char *reply = client_take(client), *body = strstr(reply, "\r\n\r\n") + 4;
    char field[64];

    size -= (size_t)(body - reply);
    snprintf(field, sizeof field, "\r\nContent-Encoding: %s\r\n", coding);
    assert_has(reply, field);
    assert_has(reply, "\r\nVary: Accept-Encoding\r\n");
    assert_true(size < room / 4);
    return coding[0] == 'g' ? gunzip(text, room, body, size)
                            : ZSTD_decompress(text, room, body, size);
}

TEST(test_the_same_document)
{
    static char plain[1 << 18], text[1 << 18];
    struct client client;
    const char *body;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /openapi.json", ""));
    body = strstr(client_take(&client), "\r\n\r\n") + 4;
    assert_true(strlen(body) < sizeof plain);
    memcpy(plain, body, strlen(body) + 1);
    assert_false(client_ask(&client, "GET /openapi.json", "Accept-Encoding: gzip, zstd\r\n"));
    assert_int_equal(unpacked(&client, "zstd", text, sizeof text), strlen(plain));
    assert_memory_equal(text, plain, strlen(plain));
    assert_false(client_ask(&client, "GET /openapi.json", "Accept-Encoding: gzip\r\n"));
    assert_int_equal(unpacked(&client, "gzip", text, sizeof text), strlen(plain));
    assert_memory_equal(text, plain, strlen(plain));
    assert_false(client_ask(&client, "GET /livez", "Accept-Encoding: gzip\r\n"));
    assert_lacks(client_take(&client), "Content-Encoding"); /* too short to gain */
    client_close(&client);
}

static char body[2000];
static struct client client;

/* Reads a value whose metadata is `meta`. */
static void ask_value(const char *fields, const char *meta, size_t meta_size)
{
    struct result_value value = {.type = TYPE_VALUE,
                                 .etag = 7,
                                 .size = sizeof body,
                                 .meta = slice_of(meta, meta_size),
                                 .body = slice_of(body, sizeof body)};
    struct result found = {.kind = OP_GET, .value_count = 1, .values = &value};

    memset(body, 'x', sizeof body);
    assert_true(client_ask(&client, "GET /v1/kv/app/k", fields));
    if (client.op.condition)
        found.status = STATUS_NOT_MODIFIED;
    client_reply(&client, &found);
}

#define TEXT "\1\0\12text/plain"
#define TAG "AAAAAAAAAAc"

TEST(test_values_that_are_text)
{
    char text[65536];

    client_open(&client, NULL);
    ask_value("Accept-Encoding: gzip\r\n", TEXT, sizeof TEXT - 1);
    assert_has((const char *)edge_conn_output(client.conn).data, "\r\nETag: \"" TAG "-gzip\"\r\n");
    assert_int_equal(unpacked(&client, "gzip", text, sizeof text), sizeof body);
    assert_memory_equal(text, body, sizeof body);
    ask_value("", TEXT, sizeof TEXT - 1);
    assert_has(client_take(&client), "\r\nVary: Accept-Encoding\r\n");
    ask_value("Accept-Encoding: gzip\r\nRange: bytes=1-2\r\n", TEXT, sizeof TEXT - 1);
    assert_has(client_take(&client), "\r\nETag: \"" TAG "\"\r\n"); /* a part of the value itself */
    ask_value("Accept-Encoding: gzip\r\n", "\1\0\11image/png", 12);
    assert_lacks(client_take(&client), "Vary");
    ask_value("Accept-Encoding: gzip\r\n", TEXT "\2\0\2br", sizeof TEXT - 1 + 5);
    assert_has(client_take(&client), "\r\nContent-Encoding: br\r\n"); /* as it was stored */
    client_close(&client);
}

TEST(test_a_coded_tag_means_the_value)
{
    client_open(&client, NULL);
    ask_value("Accept-Encoding: gzip\r\nIf-None-Match: \"" TAG "-gzip\"\r\n", TEXT,
              sizeof TEXT - 1);
    assert_int_equal(client.op.etags[0], 7);
    assert_has(client_take(&client), "\r\nETag: \"" TAG "-gzip\"\r\n"); /* that of the 200 */
    assert_true(client_ask(&client, "DELETE /v1/kv/app/k", "If-Match: \"" TAG "-zstd\"\r\n"));
    assert_int_equal(client.op.etags[0], 7);
    client_close(&client);
}
