/* consul_catalog_test.c: checks that are registered on their own, and external nodes, through the
 * Consul API of two peers. */
#include "test.h"
#include "cluster.h"
#include "proc.h"

#define PASSING "/v1/health/service/safe?passing"

static struct client clients[2];

FIXTURE(setup)
{
    char listen[2][48];

    cluster_open(0);
    for (unsigned i = 0; i < 2; i++) {
        const char *const extras[] = {"--set", listen[i], NULL};

        clients[i] = client_at(proc_port());
        snprintf(listen[i], sizeof listen[i], "consul.listen=127.0.0.1:%u", clients[i].port);
        peer_start_with(cluster_add(), extras);
    }
    cluster_await_full(2);
    return 0;
}

/* Sends a body in which single quotes stand for double ones, and expects a status. */
static void put(unsigned peer, const char *path, const char *body, unsigned status)
{
    char text[1024];
    struct client_reply reply;

    snprintf(text, sizeof text, "%s", body);
    for (char *quote = text; (quote = strchr(quote, '\''));)
        *quote = '"';
    reply = client_put(&clients[peer], path, text, NULL);
    if (reply.status != status)
        fail_msg("%s %s: %u %s", path, text, reply.status, reply.body);
}

struct expected {
    unsigned peer;
    const char *path, *part;
};

static bool is_shown(void *context)
{
    const struct expected *expected = context;
    const char *body = client_get(&clients[expected->peer], expected->path).body;

    if (strcmp(expected->part, "[]") == 0)
        return strncmp(body, "[]", 2) == 0;
    return strstr(body, expected->part);
}

static void expect(unsigned peer, const char *path, const char *part)
{
    cluster_await(is_shown, &(struct expected){peer, path, part}, 10, part);
}

TEST(test_a_check_is_added_to_a_service_and_removed)
{
    static const char check[] = "{'ID':'sealed','Name':'n','ServiceID':'safe','TTL':'1m'}";

    put(0, "/v1/agent/check/register", check, 404);
    put(0, "/v1/agent/service/register", "{'Name':'safe','Meta':{'a':'b'}}", 200);
    for (unsigned i = 0; i < 2; i++) { /* the second check does not inherit the first one's state */
        put(0, "/v1/agent/check/register", check, 200);
        expect(1, "/v1/health/checks/safe", "\"Status\":\"critical\"");
        expect(0, PASSING, "[]");
        put(0, "/v1/agent/check/pass/sealed", "", 200);
        expect(1, PASSING, "\"CheckID\":\"sealed\"");
        put(0, "/v1/agent/check/deregister/sealed", "", 200);
        expect(1, "/v1/health/checks/safe", "[]");
    }
    put(0, "/v1/agent/check/deregister/sealed", "", 404);
    expect(0, "/v1/agent/service/safe", "\"Meta\":{\"a\":\"b\"}");
    assert_int_equal(client_get(&clients[1], "/v1/agent/service/safe").status, 404);
}

TEST(test_a_node_check_counts_for_all_services_of_its_peer)
{
    put(0, "/v1/agent/service/register", "{'Name':'safe'}", 200);
    expect(1, PASSING, "\"ID\":\"safe\"");
    put(0, "/v1/agent/check/register", "{'Name':'disk','TTL':'1m','Notes':'free space'}", 200);
    expect(1, PASSING, "[]");
    expect(0, "/v1/agent/checks", "\"Notes\":\"free space\",\"Output\":\"\",\"ServiceID\":\"\"");
    assert_null(strstr(client_get(&clients[1], "/v1/catalog/services").body, "_node"));
    put(1, "/v1/agent/check/pass/disk", "", 404);
    put(0, "/v1/agent/check/pass/disk", "", 200);
    expect(1, PASSING, "\"CheckID\":\"disk\"");
    put(0, "/v1/agent/check/fail/disk", "", 200);
    expect(1, PASSING, "[]");
    assert_non_null(strstr(client_get(&cluster.peers[1].client, "/v1/services/safe").body, "disk"));
    put(0, "/v1/agent/check/deregister/disk", "", 200);
    expect(1, PASSING, "\"ID\":\"safe\"");
}

TEST(test_an_external_node_is_changed_through_any_peer)
{
    static const char passing[] = "/v1/health/service/db?passing&node-meta=rack:7";

    put(0, "/v1/catalog/register",
        "{'Node':'ext.example','Address':'127.0.0.9','NodeMeta':{'rack':'7'},"
        "'Service':{'ID':'db-1','Service':'db','Port':5432},"
        "'Check':{'CheckID':'up','Name':'Up','Status':'passing','ServiceID':'db-1'}}",
        200);
    expect(1, passing, "\"Node\":\"ext.example\",\"Address\":\"127.0.0.9\"");
    expect(1, "/v1/health/service/db?node-meta=rack:7&node-meta=row:1", "[]");
    expect(1, "/v1/catalog/nodes", "ext.example");
    expect(1, "/v1/catalog/node-services/EXT.example", "\"Services\":[{\"ID\":\"db-1\"");
    put(1, "/v1/catalog/register",
        "{'Node':'ext.example','SkipNodeUpdate':true,'Checks':[{'Name':'ping','Output':'lost'}]}",
        200);
    expect(0, "/v1/health/state/critical", "\"Output\":\"lost\"");
    expect(0, passing, "[]");
    put(0, "/v1/catalog/deregister", "{'Node':'ext.example','CheckID':'ping'}", 200);
    expect(1, passing, "db-1");
    put(1, "/v1/catalog/deregister", "{'Node':'ext.example'}", 200);
    expect(0, "/v1/catalog/service/db", "[]");
    expect(0, "/v1/catalog/node-services/ext.example", "{\"Node\":null,\"Services\":null}");
    put(1, "/v1/catalog/deregister", "{'Node':'ext.example'}", 200);
}

TEST(test_an_invalid_registration_writes_nothing)
{
    static const char *const bodies[] = {
        "{'Node':'bad'}",
        "{'Address':'127.0.0.9'}",
        "{'Node':'bad','Address':'127.0.0.9','Datacenter':'other'}",
        "{'Node':'bad','Address':'127.0.0.9','NodeMeta':{'a':1}}",
        "{'Node':'bad','Address':'127.0.0.9','Service':{'ID':'x'}}",
        "{'Node':'bad','Address':'127.0.0.9','Service':{'Service':'x','ID':' node'}}",
        "{'Node':'bad','Address':'127.0.0.9','Check':{'Name':'c','ServiceID':'none'}}",
        "{'Node':'bad','Address':'127.0.0.9','Checks':[{'Name':'c','Status':'fine'}]}"};
    char peer[96];

    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++)
        put(0, "/v1/catalog/register", bodies[i], 400);
    expect(0, "/v1/catalog/node/bad", "null");
    snprintf(peer, sizeof peer, "{'Node':'%s','Address':'127.0.0.9'}", cluster.peers[1].name);
    put(0, "/v1/catalog/register", peer, 400);
    put(0, "/v1/catalog/deregister", peer, 400);
}

TEST_FILE(setup, cluster_down);
