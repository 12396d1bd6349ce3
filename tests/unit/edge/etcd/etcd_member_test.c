/* etcd_member_test.c: addresses that a client reaches, and who may come in. */
#include "etcd_client.h"

static struct etcd etcd;

FIXTURE(setup)
{
    etcd_open(&etcd);
    return 0;
}

FIXTURE(teardown)
{
    etcd_close(&etcd);
    return 0;
}

/* A member with the tag `etcd=URL`, at 10.0.0.`last`. */
static struct result_member member(uint8_t last, char *tag, const char *url)
{
    struct result_member made = {
        .rank = RANK_ALIVE, .is_self = last == 1, .id.bytes = {[7] = last}};

    made.mesh = (struct address){.family = 4, .port = 7440, .ip = {10, 0, 0, last}};
    tag[0] = (char)snprintf(tag + 1, 63, "etcd=%s", url);
    made.tags = slice_of(tag, (size_t)tag[0] + 1);
    return made;
}

TEST_ANEW(test_all_live_peers_with_a_listener)
{
    char tags[6][64];
    struct result_member members[] = {
        member(1, tags[0], "http://127.0.0.1:2379"), member(2, tags[1], "http://0.0.0.0:2380"),
        member(3, tags[2], "https://10.1.1.3:2379"), member(4, tags[3], "http://127.0.0.1:2379"),
        member(5, tags[4], "http://10.0.0.5:2379"),  member(6, tags[5], "")};
    const struct result result = {
        .kind = OP_MEMBERS, .status = STATUS_OK, .view.members = members, .view.member_count = 6};
    json_t *json;

    members[4].rank = RANK_SUSPECT;
    members[5].tags = SLICE_NONE;
    assert_true(client_ask(&etcd.client, "POST /v3/cluster/member/list", ""));
    assert_int_equal(etcd.client.op.kind, OP_MEMBERS);
    client_reply(&etcd.client, &result);
    json = client_json(client_take(&etcd.client));
    assert_etcd(json, "members.0.clientURLs.0", "http://localhost"); /* as it was asked */
    assert_etcd(json, "members.1.clientURLs.0", "http://10.0.0.2:2380");
    assert_etcd(json, "members.1.ID", "2");
    assert_etcd(json, "members.2.clientURLs.0", "https://10.1.1.3:2379");
    assert_null(etcd_at(json, "members.3"));
    json_decref(json);
}

TEST_ANEW(test_peers_of_one_machine)
{
    char tags[2][64];
    struct result_member members[] = {member(1, tags[0], "http://127.0.0.1:2379"),
                                      member(2, tags[1], "http://127.0.0.1:2380")};
    const struct result result = {
        .kind = OP_MEMBERS, .status = STATUS_OK, .view.members = members, .view.member_count = 2};
    json_t *json;

    members[1].mesh = members[0].mesh;
    members[1].mesh.port++;
    assert_true(client_ask(&etcd.client, "POST /v3/cluster/member/list", ""));
    client_reply(&etcd.client, &result);
    json = client_json(client_take(&etcd.client));
    assert_etcd(json, "members.1.clientURLs.0", "http://127.0.0.1:2380");
    json_decref(json);
}

TEST_ANEW(test_versions_and_status)
{
    json_t *json;

    assert_false(client_ask(&etcd.client, "GET /version", ""));
    assert_has(client_take(&etcd.client), "{\"etcdserver\":\"3.4.0\",\"etcdcluster\":\"3.4.0\"}");
    for (unsigned i = 0; i < 2; i++) {
        etcd.status = i ? STATUS_UNREACHABLE : STATUS_OK;
        assert_true(client_ask(&etcd.client, "GET /health", ""));
        assert_true(etcd_answer(&etcd));
        assert_has(client_take(&etcd.client),
                   i ? "{\"health\":\"false\"}" : "{\"health\":\"true\"}");
    }
    etcd.status = STATUS_OK;
    json = etcd_json(&etcd, "/v3/maintenance/status", "{}");
    assert_etcd(json, "version", "3.4.0");
    assert_etcd(json, "raftTerm", "1");
    assert_etcd(json, "leader", "1229801703532086340");
    json_decref(json);
}

TEST_ANEW(test_a_peer_that_wants_tokens)
{
    json_t *json;

    assert_has(etcd_post(&etcd, "/v3/auth/authenticate", "{\"name\":\"a\",\"password\":\"b\"}"),
               "\"etcdserver: authentication is not enabled\",\"code\":9}");
    etcd_close(&etcd);
    etcd_open_with(&etcd, "secret");
    assert_has(etcd_post(&etcd, "/v3/auth/authenticate", "{\"name\":\"a\",\"password\":\"b\"}"),
               "\"etcdserver: authentication failed, invalid user ID or password\",\"code\":3}");
    json = etcd_json(&etcd, "/v3/auth/authenticate", "{\"name\":\"a\",\"password\":\"secret\"}");
    assert_etcd(json, "token", "secret");
    json_decref(json);
    assert_has(etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\"}"),
               "\"etcdserver: invalid auth token\",\"code\":16}");
    assert_true(
        client_ask(&etcd.client, "POST /v3/maintenance/status", "Authorization: secret\r\n"));
    assert_true(client_ask(&etcd.client, "POST /v3/maintenance/status",
                           "Authorization: Bearer secret\r\n"));
}
