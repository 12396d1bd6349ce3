/* s3_signature_test.c: the expiry of a presigned URL. */
#include "edge_client.h"

/* The URL was signed an hour before CLIENT_WALL_MS, and is valid for two. */
#define PRESIGNED                                                                                  \
    "GET /strong/k?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date=20261121T094000Z"                   \
    "&X-Amz-Credential=KEY%2F20261121%2Fr%2Fs3%2Faws4_request&X-Amz-Expires=7200"                  \
    "&X-Amz-SignedHeaders=host&X-Amz-Signature=00"

TEST(test_a_presigned_url_needs_a_confirmed_clock)
{
    struct client client;

    client_open(&client, NULL);
    client_connect(&client, LISTENER_S3);
    edge_set_wall_status(client.edge, STATUS_INCOMPLETE, 0);
    assert_true(client_ask(&client, PRESIGNED, ""));
    assert_int_equal(client.op.kind, OP_PAUSE); /* which makes the node ask for the time */
    client_reply(&client, &(struct result){.kind = OP_PAUSE});
    assert_has(client_take(&client), "<Code>ServiceUnavailable</Code>");
    edge_set_wall_status(client.edge, STATUS_OK, 0);
    assert_true(client_ask(&client, PRESIGNED, ""));
    assert_int_equal(client.op.kind, OP_GET); /* of the access key */
    client_close(&client);
}
