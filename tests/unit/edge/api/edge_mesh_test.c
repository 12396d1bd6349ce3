/* edge_mesh_test.c: the picture of the mesh as JSON: all of it, and small with fifty peers. */
#include "edge_client.h"

static struct client client;

static struct mesh_peer peers[50];
static uint32_t rtt_us[50];
static struct mesh_flow flows[MESH_FLOWS_MAX];
static struct mesh_sample samples[32];

static struct result_mesh mesh_of(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        char name[16];

        (void)snprintf(name, sizeof name, "peer-%u", i + 1);
        peers[i] = (struct mesh_peer){
            .id = {{(uint8_t)i}},
            .name = label_make(slice_text(name)),
            .is_answered = true,
            .keys = 1234567,
            .bytes = 12345678901,
            .rates = {.reads = 1234500, .writes = 12500, .median_us = 215, .slow_us = 2150},
            .rtt_us = rtt_us,
            .samples = samples};
        rtt_us[i] = 450 + i;
    }
    return (struct result_mesh){.wall_ms = 1790000000000, .peer_count = count, .peers = peers};
}

static const char *ask(const char *line, const struct result_mesh *mesh)
{
    struct result result = {.kind = OP_MESH, .mesh = mesh};

    assert_true(client_ask(&client, line, ""));
    assert_int_equal(client.op.kind, OP_MESH);
    client_reply(&client, &result);
    return client_take(&client);
}

TEST(test_now)
{
    const struct mesh_doubt doubt = {.by = 0, .of = 1, .accuser = MESH_NONE, .rank = RANK_DEAD};
    const struct result_key key = {
        .ns = slice_text("app"), .key = slice_text("cart"), .since_ms = 1790000000000, .rate = 7};
    struct result_mesh mesh = mesh_of(2);
    const char *reply;

    peers[1].is_answered = false;
    peers[1].rank = RANK_DEAD;
    flows[0] = (struct mesh_flow){.from = 1, .to = 0, .writes = 1500, .moved = 7900000};
    mesh.doubt_count = mesh.flow_count = mesh.hot_count = mesh.conflict_count = 1;
    mesh.doubts = &doubt;
    mesh.flows = flows;
    mesh.hot = mesh.conflict = &key;
    mesh.conflicts = 3;
    client_open(&client, NULL);
    reply = ask("GET /v1/mesh", &mesh);
    assert_false(client.op.mesh.with_history);
    assert_has(reply, "\"name\":\"peer-1\",\"id\":\"0000000000000000\",\"zone\":\"\","
                      "\"state\":\"alive\",\"answered\":true,\"keys\":1234567");
    assert_has(reply, "\"reads\":1234.5,\"writes\":12.5,\"errors\":0.0,\"p50_ms\":0.215,"
                      "\"p99_ms\":2.15,\"rtt_ms\":[0.45,0.451]}");
    assert_has(reply, "\"state\":\"dead\",\"answered\":false}");
    assert_has(reply, "\"doubts\":[{\"by\":0,\"of\":1,\"state\":\"dead\",\"accuser\":null}]");
    assert_has(reply, "\"flows\":[{\"from\":1,\"to\":0,\"reads\":0.0,\"writes\":1.5,"
                      "\"moved\":7900000,\"repairs\":0.0}]");
    assert_has(reply, "\"conflicts\":{\"total\":3,\"keys\":[{\"ns\":\"app\",\"key\":\"cart\","
                      "\"since\":\"");
    assert_has(reply, "\"hot\":[{\"ns\":\"app\",\"key\":\"cart\",\"rate\":7}]");
    assert_has(reply, "\"history\":null");
    assert_null(strstr(reply, "cpu_percent")); /* the peer reports no usage */
    peers[0].usage = (struct mesh_usage){.cpu = 1255, .memory = 7, .disk_size = 9};
    assert_has(ask("GET /v1/mesh", &mesh), "\"cpu_percent\":125.5,\"memory_bytes\":7,"
                                           "\"disk_free_bytes\":0,\"disk_size_bytes\":9,");
    client_close(&client);
}

TEST(test_the_past)
{
    const struct mesh_doubt view = {.sample = 101, .of = 1, .rank = RANK_SUSPECT};
    const struct mesh_flow move = {.sample = 101, .from = 1, .moved = 99, .mended = 2};
    struct result_mesh mesh = mesh_of(2);
    const char *reply;

    peers[1].samples = NULL;
    samples[0] =
        (struct mesh_sample){.number = 100, .writes = 25, .median_us = 200, .slow_us = 900};
    samples[1] = (struct mesh_sample){0};
    mesh.from = 100;
    mesh.sample_count = 2;
    mesh.has_past = mesh.is_more = true;
    mesh.view_count = mesh.move_count = 1;
    mesh.views = &view;
    mesh.moves = &move;
    client_open(&client, NULL);
    reply = ask("GET /v1/mesh?since=99", &mesh);
    assert_true(client.op.mesh.with_history);
    assert_int_equal(client.op.mesh.since, 99);
    assert_has(reply,
               "\"history\":{\"from\":100,\"count\":2,\"more\":true,\"peers\":[{\"reads\":[],"
               "\"writes\":[2.5,0.0],\"errors\":[],\"p50_ms\":[0.2,null],"
               "\"p99_ms\":[0.9,null]},null],\"flows\":[[101,1,0,99,2]],"
               "\"views\":[[101,0,1,\"suspect\",0]]}");
    assert_false(client_ask(&client, "GET /v1/mesh?since=yesterday", ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    assert_false(client_ask(&client, "GET /v1/mesh?since=", ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    client_close(&client);
}

/* A page asks each second. */
TEST(test_fifty_peers_are_fifty_kilobytes)
{
    struct result_mesh mesh = mesh_of(50);

    for (uint32_t i = 0; i < MESH_FLOWS_MAX; i++)
        flows[i] = (struct mesh_flow){
            .from = i % 50, .to = (i + 7) % 50, .reads = 123400, .writes = 12500, .moved = 7900000};
    mesh.flow_count = MESH_FLOWS_MAX;
    mesh.flows = flows;
    client_open(&client, NULL);
    assert_in_range(strlen(ask("GET /v1/mesh", &mesh)), 30000, 50000);
    client_close(&client);
}
