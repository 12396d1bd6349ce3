/* Signed and chunked bodies, with the two examples from Amazon's documentation of Signature V4. */
#include "edge_client.h"
#include "prng.h"

#define SIGNED_MS 1369353600000u /* 2013-05-24 */
#define CONTENT_SIZE 66560u

struct example {
    const char *headers, *names, *signatures[4], *trailer;
};

static const struct example PLAIN = {
    "x-amz-content-sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD\r\nContent-Length: 66824\r\n",
    "content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;"
    "x-amz-decoded-content-length;x-amz-storage-class",
    {"4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
     "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
     "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
     "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9"},
    ""};

static const struct example TRAILED = {
    "x-amz-content-sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER\r\n"
    "x-amz-trailer: x-amz-checksum-crc32c\r\nContent-Length: 66946\r\n",
    "content-encoding;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;"
    "x-amz-storage-class;x-amz-trailer",
    {"106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
     "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
     "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
     "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992"},
    "x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:"
    "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n"};

static char content[CONTENT_SIZE], text[CONTENT_SIZE + 2048];

/* Writes the request into `text`, and returns where its body begins. */
static size_t make_request(const struct example *example)
{
    memset(content, 'a', sizeof content);
    snprintf(text, sizeof text,
             "PUT /examplebucket/chunkObject.txt HTTP/1.1\r\nHost: s3.amazonaws.com\r\n"
             "x-amz-date: 20130524T000000Z\r\nx-amz-storage-class: REDUCED_REDUNDANCY\r\n"
             "Content-Encoding: aws-chunked\r\nx-amz-decoded-content-length: 66560\r\n%s"
             "Authorization: AWS4-HMAC-SHA256 Credential=KEY/20130524/us-east-1/s3/aws4_request,"
             "SignedHeaders=%s,Signature=%s\r\n\r\n"
             "10000;chunk-signature=%s\r\n%.65536s\r\n400;chunk-signature=%s\r\n%.1024s\r\n"
             "0;chunk-signature=%s\r\n%s\r\n",
             example->headers, example->names, example->signatures[0], example->signatures[1],
             content, example->signatures[2], content, example->signatures[3], example->trailer);
    return (size_t)(strstr(text, "\r\n\r\n") + 4 - text);
}

static enum bucket_mark is_bucket(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return BUCKET_YES;
}

static bool is_strong(void *context, struct slice ns)
{
    (void)context, (void)ns;
    return true;
}

/* Sends `text` in random pieces. Returns whether the object was written. */
static bool upload(struct prng *rng, char response[1024])
{
    const struct result_value key = {
        .body = slice_text("{\"secret_access_key\":\"wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY\"}")};
    const struct result_space space = {0};
    size_t size = strlen(text);
    bool is_written = false;
    struct client client;

    client_open(&client, NULL);
    client.edge->config.ordered = is_strong;
    client.edge->config.bucket = is_bucket;
    edge_set_wall(client.edge, SIGNED_MS);
    client_connect(&client, LISTENER_S3);
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = (size_t)prng_between(rng, 1, at < 1200 || at > 65000 ? 90 : 30000);
        piece = piece < size - at ? piece : size - at;
        if (edge_conn_receive(client.conn, 0, slice_of(text + at, piece)) != STATUS_OK)
            break;
        while (edge_conn_next(client.conn, &client.op, &client.slot)) {
            if (client.op.kind == OP_SPACE_GET) {
                client_reply(&client, &(struct result){.kind = OP_SPACE_GET,
                                                       .spaces = {.items = &space, .count = 1}});
                continue;
            }
            if (client.op.kind == OP_DIGEST) {
                _Alignas(16) uint8_t state[1024];
                struct slice old = client.op.digest.state;

                client.op.digest.update(memcpy(state, old.data, old.size), client.op.digest.bytes);
                client_reply(&client, &(struct result){.kind = OP_DIGEST,
                                                       .digest = slice_of(state, old.size)});
                continue;
            }
            if (client.op.kind == OP_PUT)
                assert_true(slice_equal(client.op.kv.body, slice_of(content, sizeof content)));
            is_written |= client.op.kind == OP_PUT;
            client_reply(&client, &(struct result){.kind = client.op.kind,
                                                   .values = &key,
                                                   .value_count = client.op.kind == OP_GET});
        }
    }
    snprintf(response, 1024, "%.1000s", client_take(&client));
    client_close(&client);
    return is_written;
}

TEST(test_the_examples_are_accepted_however_they_are_split)
{
    char response[1024];
    struct prng rng;

    prng_init(&rng, 1);
    for (unsigned i = 0; i < 20; i++) {
        make_request(i % 2 ? &TRAILED : &PLAIN);
        assert_true(upload(&rng, response));
        assert_has(response, "200 OK");
        assert_has(response, "ETag: \"da0d2e17cd5a8f14633c6b4aebad7e02\"");
    }
    assert_has(response, "x-amz-checksum-crc32c: sOO8/Q==");
}

TEST(test_a_changed_byte_of_the_body_prevents_the_write)
{
    char response[1024];
    struct prng rng;

    prng_init(&rng, 2);
    for (unsigned i = 0; i < 200; i++) {
        size_t start = make_request(i % 2 ? &TRAILED : &PLAIN), size = strlen(text);
        size_t at = i % 4 < 2 ? prng_between(&rng, start, start + 100)
                              : prng_between(&rng, size - 230, size - 1);

        text[at] = text[at] == 'z' ? 'y' : 'z';
        assert_false(upload(&rng, response));
        assert_has(response, "<Error>");
    }
}
