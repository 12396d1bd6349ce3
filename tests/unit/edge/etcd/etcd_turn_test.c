/* etcd_turn_test.c: the first request of a peer makes the table, and its namespace strong. */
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

TEST_ANEW(test_the_table_is_marked_once)
{
    json_t *json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}");

    assert_int_equal(etcd.op_count, 2);
    assert_etcd(json, "header.revision", "101");
    assert_etcd(json, "header.cluster_id", "101");
    assert_etcd(json, "count", NULL);
    json_decref(json);
    etcd_fill(&etcd, "YQ==", "MQ==");
    assert_int_equal(etcd.op_count, 2); /* read, put */
    assert_has(etcd_post(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}"), "HTTP/1.1 200 ");
    assert_int_equal(etcd.op_count, 1);
}

/* Another peer has done it: both tell the same cluster. */
TEST_ANEW(test_a_mark_that_is_there)
{
    json_t *json;

    etcd_fill(&etcd, "YQ==", "MQ==");
    etcd_close(&etcd);
    etcd_connect(&etcd, NULL);
    json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}");
    assert_int_equal(etcd.op_count, 2);
    assert_etcd(json, "header.cluster_id", "101");
    assert_etcd(json, "header.revision", "102");
    assert_etcd(json, "kvs.0.value", "MQ==");
    json_decref(json);
}

TEST_ANEW(test_a_namespace_becomes_strong)
{
    etcd.is_strong = false;
    etcd_fill(&etcd, "YQ==", "MQ==");
    assert_int_equal(etcd.op_count, 4); /* mark, strong, mark, put */
    assert_true(etcd.is_strong);
}

TEST_ANEW(test_a_namespace_with_other_keys)
{
    const char *reply;

    etcd.is_strong = false;
    etcd.refusal = STATUS_CONFLICT;
    reply = etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\"}");
    assert_has(reply, "HTTP/1.1 412 ");
    assert_has(reply,
               "holds other keys: delete them, or choose another namespace with etcd.namespace");
    assert_has(reply, "\"code\":9}");
}

TEST_ANEW(test_the_limit_of_namespaces_is_named)
{
    etcd.is_strong = false;
    etcd.refusal = STATUS_FULL;
    assert_has(etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\"}"), "at most 5000 namespaces");
}

TEST_ANEW(test_retries_that_never_return_the_mark_are_not_a_full_table)
{
    etcd.is_repeated = etcd.is_else = true;
    assert_has(etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\"}"), "HTTP/1.1 503 ");
}

TEST_ANEW(test_the_quota_is_named)
{
    etcd.status = STATUS_QUOTA;
    assert_has(etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\"}"), "is at its quota");
}

/* Somebody has deleted the table. */
TEST_ANEW(test_a_table_that_is_gone)
{
    etcd_fill(&etcd, "YQ==", "MQ==");
    etcd.core.size = 0;
    assert_has(etcd_post(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}"), "HTTP/1.1 200 ");
    assert_int_equal(etcd.op_count, 3);
    assert_true(etcd.core.size > 0);
}

TEST_ANEW(test_prefixes)
{
    assert_has(etcd_post(&etcd, "/v3beta/kv/put", "{\"key\":\"YQ==\"}"), "HTTP/1.1 200 ");
    assert_has(etcd_post(&etcd, "/v3alpha/kv/put", "{\"key\":\"YQ==\"}"), "HTTP/1.1 200 ");
    assert_has(etcd_post(&etcd, "/v2/kv/put", "{\"key\":\"YQ==\"}"), "HTTP/1.1 404 ");
}
