/* edge_ring_test.c: shares as one document, owners of partitions as lines. */
#include "edge_client.h"

static const struct result_share shares[] = {
    {.id8 = 1, .name = {6, "peer-1"}, .zone = {1, "a"}, .weight = 256, .partitions = 4, .first = 3},
    {.id8 = 2, .name = {6, "peer-2"}, .zone = {1, "b"}, .weight = 128, .partitions = 1, .first = 1},
    {.id8 = 3, .name = {6, "peer-3"}, .zone = {1, "a"}, .weight = 256, .partitions = 2}};
static const struct result_part parts[] = {
    {.count = 2, .owners = {0, 2}}, {0}, {.count = 1, .owners = {1}}};
static const struct result_ring ring = {
    .partitions = 4, .first = 8, .under = 2, .share_count = 3, .shares = shares, .parts = parts};

TEST(test_ring)
{
    struct result result = {
        .kind = OP_RING, .ring.shares = &ring, .ring.partition_count = 3, .ring.layout = 255};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/ring?ns=app", ""));
    assert_slice(client.op.ns, "app");
    assert_false(client.op.ring.with_partitions);
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\"ring_version\":\"00000000000000ff\"");
    assert_has(reply, "\"under_replicated\":2");
    assert_has(reply, "\"weight\":0.5,\"partitions\":1,\"first\":1,\"share\":0.25");
    assert_has(reply, "\"zones\":{\"a\":6,\"b\":1}");
    assert_true(client_ask(&client, "GET /v1/ring", "Accept: application/x-ndjson\r\n"));
    assert_true(client.op.ring.with_partitions);
    client_reply(&client, &result);
    assert_has(client_take(&client),
               "\r\n\r\n{\"partition\":8,\"owners\":[\"peer-1\",\"peer-3\"]}\n"
               "{\"partition\":10,\"owners\":[\"peer-2\"]}\n");
    client_close(&client);
}
