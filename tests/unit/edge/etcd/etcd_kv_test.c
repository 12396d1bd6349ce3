/* etcd_kv_test.c: puts and deletions. */
#include "etcd_client.h"

static struct etcd etcd;

FIXTURE(setup)
{
    etcd_open(&etcd);
    etcd_fill(&etcd, "YQ==", "MQ=="); /* 102 */
    return 0;
}

FIXTURE(teardown)
{
    etcd_close(&etcd);
    return 0;
}

TEST_ANEW(test_the_header_has_the_revision_of_the_key)
{
    json_t *json = etcd_json(&etcd, "/v3/kv/put", "{\"key\":\"Yg==\",\"value\":\"Mg==\"}");

    assert_etcd(json, "header.revision", "103");
    assert_etcd(json, "prev_kv", NULL);
    json_decref(json);
    json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"Yg==\"}");
    assert_etcd(json, "kvs.0.mod_revision", "103");
    json_decref(json);
}

TEST_ANEW(test_what_was_there)
{
    json_t *json =
        etcd_json(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\",\"value\":\"Mg==\",\"prev_kv\":true}");

    assert_etcd(json, "prev_kv.value", "MQ==");
    assert_etcd(json, "prev_kv.mod_revision", "102");
    json_decref(json);
    json = etcd_json(&etcd, "/v3/kv/deleterange", "{\"key\":\"YQ==\",\"prev_kv\":true}");
    assert_etcd(json, "deleted", "1");
    assert_etcd(json, "prev_kvs.0.value", "Mg==");
    json_decref(json);
}

TEST_ANEW(test_a_deletion_of_nothing)
{
    json_t *json = etcd_json(&etcd, "/v3/kv/deleterange", "{\"key\":\"eg==\"}");

    assert_etcd(json, "deleted", NULL);
    assert_etcd(json, "header.revision", "102");
    json_decref(json);
}

/* All keys of clients, and not the mark. */
TEST_ANEW(test_a_deletion_of_all)
{
    json_t *json =
        etcd_json(&etcd, "/v3/kv/deleterange", "{\"key\":\"AA==\",\"range_end\":\"AA==\"}");

    assert_etcd(json, "deleted", "1");
    assert_true(etcd.core.size > 0);
    json_decref(json);
}

TEST_ANEW(test_a_put_that_keeps_a_part)
{
    json_t *json;

    assert_has(etcd_post(&etcd, "/v3/lease/grant", "{\"TTL\":5,\"ID\":7}"), "HTTP/1.1 200 ");
    assert_has(
        etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\",\"ignore_value\":true,\"lease\":7}"),
        "HTTP/1.1 200 ");
    json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}");
    assert_etcd(json, "kvs.0.value", "MQ==");
    assert_etcd(json, "kvs.0.lease", "7");
    json_decref(json);
    assert_has(etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"eg==\",\"ignore_value\":true}"),
               "\"etcdserver: key not found\",\"code\":3}");
    assert_has(etcd_post(&etcd, "/v3/kv/put",
                         "{\"key\":\"YQ==\",\"ignore_value\":true,\"value\":\"Mg==\"}"),
               "\"etcdserver: value is provided\",\"code\":3}");
    assert_has(
        etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\",\"ignore_lease\":true,\"lease\":7}"),
        "\"etcdserver: lease is provided\",\"code\":3}");
}

TEST_ANEW(test_more_than_a_table_holds)
{
    static char body[400000];
    size_t at = (size_t)snprintf(body, sizeof body, "{\"key\":\"eg==\",\"value\":\"");
    const char *reply;

    memset(body + at, 'A', 360000);
    memcpy(body + at + 360000, "\"}", 3);
    reply = etcd_post(&etcd, "/v3/kv/put", body);
    assert_has(reply, "HTTP/1.1 429 ");
    assert_has(reply, "database space exceeded: Gossamer keeps at most 1000 keys");
}

/* It was done before, and its results are forgotten. */
TEST_ANEW(test_a_repeated_change)
{
    etcd.is_repeated = true;
    etcd_fill(&etcd, "YQ==", "Mg==");
    assert_has(etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\",\"prev_kv\":true}"),
               "\"code\":14}");
}

TEST_ANEW(test_compaction)
{
    assert_has(etcd_post(&etcd, "/v3/kv/compaction", "{\"revision\":102}"), "HTTP/1.1 200 ");
    assert_has(etcd_post(&etcd, "/v3/kv/compaction", "{\"revision\":103}"), "future revision");
}
