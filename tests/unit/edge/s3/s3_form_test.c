/* A form has its signature among its fields, so any client can make a peer hold those. */
#include "edge_client.h"

/* The input alone is far below the 128 KiB from which a connection counts. */
TEST(test_an_unsigned_form_counts_toward_the_memory_for_clients)
{
    static char field[30000] = "--B\r\nContent-Disposition: form-data; name=key\r\n\r\n";
    size_t start = strlen(field);
    struct client client;

    memset(field + start, 'a', sizeof field - 1 - start);
    client_open(&client, NULL);
    client_connect(&client, LISTENER_S3);
    edge_hold(client.edge, 0, EDGE_BUDGET - 1);
    assert_false(client_ask(&client, "POST /strong",
                            "Content-Type: multipart/form-data; boundary=B\r\n"
                            "Content-Length: 100000\r\n"));
    assert_false(client_send(&client, field));
    assert_true(edge_conn_account(client.conn) > 0);
    assert_false(edge_has_memory(client.edge));
    client_connect(&client, LISTENER_S3);
    assert_true(edge_has_memory(client.edge));
    edge_hold(client.edge, EDGE_BUDGET - 1, 0);
    client_close(&client);
}

TEST(test_a_malformed_request_gets_an_xml_error)
{
    struct client client;

    client_open(&client, NULL);
    client_connect(&client, LISTENER_S3);
    assert_false(client_ask(&client, "POST /strong",
                            "Content-Type: multipart/form-data; boundary=B\r\n"
                            "Transfer-Encoding: chunked\r\n"));
    assert_false(client_send(&client, "no size\r\n"));
    assert_has(client_take(&client), "<Code>InvalidRequest</Code>");
    client_close(&client);
}

/* Allows the key "k" of the bucket "strong". */
static const char POLICY[] =
    "eyJleHBpcmF0aW9uIjoiMjA5OS0wMS0wMVQwMDowMDowMFoiLCJjb25kaXRpb25zIjpbeyJidWNrZXQiOiJzdHJv"
    "bmcifSx7ImtleSI6ImsifSxbInN0YXJ0cy13aXRoIiwiJHgtYW16LWFsZ29yaXRobSIsIiJdLFsic3RhcnRzLXdp"
    "dGgiLCIkeC1hbXotY3JlZGVudGlhbCIsIiJdLFsic3RhcnRzLXdpdGgiLCIkeC1hbXotZGF0ZSIsIiJdXX0=";

#define FIELD(name, value)                                                                         \
    "--B\r\nContent-Disposition: form-data; name=" name "\r\n\r\n" value "\r\n"

static bool is_strong(void *context, struct slice ns)
{
    (void)context, (void)ns;
    return true;
}

/* Sends a form one byte at a time, and checks the reply. Returns whether the file was written. */
static bool post(const char *policy, const char *signature, bool has_key, enum status clock,
                 const char *expected)
{
    const struct result_value key = {.body = slice_text("{\"secret_access_key\":\"secret\"}")};
    const struct result_space space = {0};
    char form[2048], fields[128];
    bool is_written = false;
    struct client client;
    int size = snprintf(form, sizeof form,
                        FIELD("key", "k") FIELD("policy", "%s") FIELD("x-amz-signature", "%s")
                            FIELD("x-amz-algorithm", "AWS4-HMAC-SHA256")
                                FIELD("x-amz-credential", "KEY/20260101/any/s3/aws4_request")
                                    FIELD("x-amz-date", "20260101T000000Z")
                                        FIELD("file", "a\r\n--A\r\n") "--B--\r\n",
                        policy, signature);

    (void)snprintf(fields, sizeof fields,
                   "Content-Type: multipart/form-data; boundary=B\r\nContent-Length: %d\r\n", size);
    client_open(&client, NULL);
    client.edge->config.ordered = is_strong;
    client_connect(&client, LISTENER_S3);
    assert_false(client_ask(&client, "POST /strong", fields));
    edge_set_wall_status(client.edge, clock, 0);
    for (int i = 0;
         i < size && edge_conn_receive(client.conn, 0, slice_of(form + i, 1)) == STATUS_OK; i++)
        while (edge_conn_next(client.conn, &client.op, &client.slot)) {
            struct result result = {.kind = client.op.kind,
                                    .values = &key,
                                    .value_count = has_key && client.op.kind == OP_GET};

            if (client.op.kind == OP_SPACE_GET)
                result =
                    (struct result){.kind = OP_SPACE_GET, .spaces = {.items = &space, .count = 1}};
            if (client.op.kind == OP_PUT)
                assert_slice(client.op.kv.body, "a\r\n--A\r\n");
            is_written |= client.op.kind == OP_PUT;
            client_reply(&client, &result);
        }
    assert_has(client_take(&client), expected);
    client_close(&client);
    return is_written;
}

TEST(test_a_form_is_written_only_with_a_known_key_and_a_valid_policy)
{
    const char *signature = "1b125030b12033d83df0f199d99234902ee41a836544869c94e3ac736f7c01ab";
    const char *of_empty = "531ce099c1dbdb39e4c54fa7156c798ff0826aeb30ce685b5ff9553eb05041f6";

    assert_true(post(POLICY, signature, true, STATUS_OK, "HTTP/1.1 204 "));
    assert_false(
        post(POLICY, signature, true, STATUS_UNREACHABLE, "<Code>ServiceUnavailable</Code>"));
    assert_false(post(POLICY, signature, false, STATUS_OK, "<Code>InvalidAccessKeyId</Code>"));
    assert_false(post("e30=", of_empty, true, STATUS_OK, "<Code>InvalidPolicyDocument</Code>"));
}
