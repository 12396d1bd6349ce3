/* etcd_range_test.c: which keys a range shows, and in which order. */
#include "etcd_client.h"

static struct etcd etcd;

FIXTURE(setup)
{
    etcd_open(&etcd); /* 101: the mark */
    etcd_fill(&etcd, "YQ==", "Mw==");
    etcd_fill(&etcd, "Yg==", "Mg==");
    etcd_fill(&etcd, "Yw==", "MQ==");
    etcd_fill(&etcd, "YQ==", "NA=="); /* 105 */
    return 0;
}

FIXTURE(teardown)
{
    etcd_close(&etcd);
    return 0;
}

/* The keys a to c as they come, as letters, for a range with further fields. */
static const char *shown(const char *fields)
{
    static char letters[8];
    char body[256];
    json_t *json, *row;
    size_t i;

    (void)snprintf(body, sizeof body, "{\"key\":\"YQ==\",\"range_end\":\"eg==\"%s}", fields);
    json = etcd_json(&etcd, "/v3/kv/range", body);
    memset(letters, 0, sizeof letters);
    json_array_foreach (json_object_get(json, "kvs"), i, row) {
        const char *key = json_string_value(json_object_get(row, "key"));

        letters[i] = key[1] == 'Q' ? 'a' : key[1] == 'g' ? 'b' : 'c';
    }
    assert_etcd(json, "count", "3");
    json_decref(json);
    return letters;
}

TEST_ANEW(test_one_key)
{
    json_t *json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}");

    assert_etcd(json, "header.revision", "105");
    assert_etcd(json, "header.raft_term", "1");
    assert_etcd(json, "kvs.0.create_revision", "102");
    assert_etcd(json, "kvs.0.mod_revision", "105");
    assert_etcd(json, "kvs.0.version", "2");
    assert_etcd(json, "kvs.0.value", "NA==");
    assert_etcd(json, "kvs.0.lease", NULL);
    json_decref(json);
}

TEST_ANEW(test_order_and_bounds)
{
    static const char *const cases[][2] = {
        {"", "abc"},
        {",\"sort_order\":\"DESCEND\"", "cba"},
        {",\"sort_target\":\"CREATE\",\"sort_order\":\"DESCEND\"", "cba"},
        {",\"sort_target\":\"MOD\"", "bca"},
        {",\"sort_target\":\"VALUE\"", "cba"},
        {",\"sort_target\":\"VERSION\",\"sort_order\":\"DESCEND\",\"limit\":1", "a"},
        {",\"limit\":2", "ab"},
        {",\"min_mod_revision\":104", "ac"},
        {",\"max_mod_revision\":103", "b"},
        {",\"min_create_revision\":103,\"max_create_revision\":103", "b"},
        {",\"count_only\":true", ""},
        {",\"serializable\":true", "abc"},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_string_equal(shown(cases[i][0]), cases[i][1]);
}

TEST_ANEW(test_what_is_left_out)
{
    json_t *json = etcd_json(&etcd, "/v3/kv/range",
                             "{\"key\":\"YQ==\",\"range_end\":\"AA==\",\"limit\":1,"
                             "\"keys_only\":true}");

    assert_true(json_is_true(json_object_get(json, "more")));
    assert_etcd(json, "kvs.0.value", NULL);
    json_decref(json);
    json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"eg==\"}");
    assert_etcd(json, "count", NULL);
    assert_etcd(json, "kvs", NULL);
    json_decref(json);
}

/* A lease counts revisions up, and leaves keys as they were. */
TEST_ANEW(test_other_revisions)
{
    assert_has(etcd_post(&etcd, "/v3/lease/grant", "{\"TTL\":5}"), "HTTP/1.1 200 ");
    assert_string_equal(shown(",\"revision\":\"106\""), "abc");
    assert_string_equal(shown(",\"revision\":105"), "abc");
    assert_has(etcd_post(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\",\"revision\":104}"),
               "\"etcdserver: mvcc: required revision has been compacted\",\"code\":11}");
    assert_has(etcd_post(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\",\"revision\":107}"),
               "\"etcdserver: mvcc: required revision is a future revision\",\"code\":11}");
}
