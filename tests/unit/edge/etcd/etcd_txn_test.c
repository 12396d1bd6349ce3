/* etcd_txn_test.c: transactions as Patroni and others send them. */
#include "etcd_client.h"

#define PUT_A "{\"request_put\":{\"key\":\"YQ==\",\"value\":\"MQ==\"}}"
#define CREATE                                                                                     \
    "{\"compare\":[{\"target\":\"CREATE\",\"create_revision\":0,\"key\":\"YQ==\"}],"               \
    "\"success\":[" PUT_A "]}"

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

/* The race for the leader's key: the second one has no `succeeded` at all. */
TEST_ANEW(test_who_comes_first)
{
    json_t *json = etcd_json(&etcd, "/v3/kv/txn", CREATE);

    assert_true(json_is_true(json_object_get(json, "succeeded")));
    assert_etcd(json, "header.revision", "102");
    assert_etcd(json, "responses.0.response_put.header.revision", "102");
    json_decref(json);
    json = etcd_json(&etcd, "/v3/kv/txn", CREATE);
    assert_null(json_object_get(json, "succeeded"));
    assert_null(json_object_get(json, "responses"));
    assert_etcd(json, "header.revision", "102");
    json_decref(json);
}

static bool holds(const char *compare)
{
    char body[256];
    json_t *json;
    bool is_true;

    (void)snprintf(body, sizeof body, "{\"compare\":[{\"key\":\"YQ==\",%s}]}", compare);
    json = etcd_json(&etcd, "/v3/kv/txn", body);
    is_true = json_is_true(json_object_get(json, "succeeded"));
    json_decref(json);
    return is_true;
}

TEST_ANEW(test_comparisons)
{
    etcd_fill(&etcd, "YQ==", "MQ==");
    assert_true(holds("\"target\":\"MOD\",\"mod_revision\":\"102\""));
    assert_true(holds("\"target\":2,\"modRevision\":102,\"result\":\"EQUAL\""));
    assert_false(holds("\"target\":\"MOD\",\"mod_revision\":\"101\""));
    assert_true(holds("\"target\":\"MOD\",\"mod_revision\":\"101\",\"result\":\"GREATER\""));
    assert_true(holds("\"target\":\"VALUE\",\"value\":\"MQ==\""));
    assert_true(holds("\"target\":\"VALUE\",\"value\":\"Mg==\",\"result\":\"LESS\""));
    assert_true(holds("\"target\":\"VERSION\",\"version\":2,\"result\":\"NOT_EQUAL\""));
    assert_true(holds("\"target\":\"LEASE\",\"lease\":0"));
    assert_true(holds("\"version\":1"));
}

TEST_ANEW(test_both_branches)
{
    static const char body[] =
        "{\"compare\":[{\"target\":\"CREATE\",\"create_revision\":0,\"key\":\"YQ==\"}],"
        "\"success\":[" PUT_A ",{\"request_range\":{\"key\":\"YQ==\"}}],"
        "\"failure\":[{\"requestRange\":{\"key\":\"AA==\",\"range_end\":\"AA==\","
        "\"sort_order\":\"DESCEND\",\"limit\":1}},{\"request_delete_range\":{\"key\":\"YQ==\"}}]}";
    json_t *json = etcd_json(&etcd, "/v3/kv/txn", body);

    assert_etcd(json, "responses.1.response_range.kvs.0.value", "MQ==");
    json_decref(json);
    etcd_fill(&etcd, "Yg==", "Mg==");
    json = etcd_json(&etcd, "/v3/kv/txn", body);
    assert_null(json_object_get(json, "succeeded"));
    assert_etcd(json, "responses.0.response_range.count", "2");
    assert_etcd(json, "responses.0.response_range.kvs.0.key", "Yg==");
    assert_etcd(json, "responses.1.response_delete_range.deleted", "1");
    json_decref(json);
}

TEST_ANEW(test_what_is_refused)
{
    assert_has(etcd_post(&etcd, "/v3/kv/txn", "{\"success\":[" PUT_A "," PUT_A "]}"),
               "\"etcdserver: duplicate key given in txn request\",\"code\":3}");
    assert_has(etcd_post(&etcd, "/v3/kv/txn",
                         "{\"success\":[" PUT_A ",{\"request_delete_range\":"
                         "{\"key\":\"AA==\",\"range_end\":\"AA==\"}}]}"),
               "duplicate key");
    assert_has(etcd_post(&etcd, "/v3/kv/txn", "{\"success\":[{\"request_txn\":{}}]}"),
               "HTTP/1.1 501 ");
    assert_has(etcd_post(&etcd, "/v3/kv/txn",
                         "{\"success\":[{\"request_put\":{\"key\":\"YQ==\",\"lease\":\"9\"}}]}"),
               "\"etcdserver: requested lease not found\",\"code\":5}");
}

TEST_ANEW(test_more_acts_than_there_may_be)
{
    static char body[128 + 129 * sizeof PUT_A];
    size_t at = (size_t)snprintf(body, sizeof body, "{\"failure\":[");

    for (unsigned i = 0; i < 129; i++)
        at += (size_t)snprintf(body + at, sizeof body - at, "%s" PUT_A, i ? "," : "");
    (void)snprintf(body + at, sizeof body - at, "]}");
    assert_has(etcd_post(&etcd, "/v3/kv/txn", body), "too many operations in txn request");
}

/* It was done before: what a put is told is known all the same. */
TEST_ANEW(test_a_repeated_transaction)
{
    json_t *json;

    etcd_fill(&etcd, "Yg==", "Mg==");
    etcd.is_repeated = true;
    json = etcd_json(&etcd, "/v3/kv/txn", CREATE);
    assert_true(json_is_true(json_object_get(json, "succeeded")));
    json_decref(json);
    assert_has(etcd_post(&etcd, "/v3/kv/txn",
                         "{\"success\":[{\"request_delete_range\":{\"key\":\"YQ==\"}}]}"),
               "\"code\":14}");
}

TEST_ANEW(test_numbers_are_signed)
{
    assert_has(etcd_post(&etcd, "/v3/lease/grant", "{\"TTL\":5,\"ID\":-7}"), "\"ID\":\"-7\"");
    assert_has(etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"eg==\",\"lease\":-7}"), " 200 ");
    assert_has(
        etcd_post(
            &etcd, "/v3/kv/txn",
            "{\"compare\":["
            "{\"key\":\"eg==\",\"target\":\"MOD\",\"result\":\"GREATER\",\"mod_revision\":-1},"
            "{\"key\":\"eg==\",\"target\":\"LEASE\",\"result\":\"LESS\",\"lease\":0}]}"),
        "\"succeeded\":true");
    assert_has(etcd_post(&etcd, "/v3/kv/range",
                         "{\"key\":\"eg==\",\"revision\":-1,\"min_mod_revision\":-1}"),
               "\"lease\":\"-7\"");
    assert_lacks(etcd_post(&etcd, "/v3/kv/range", "{\"key\":\"eg==\",\"max_mod_revision\":-1}"),
                 "kvs");
}

TEST_ANEW(test_a_comparison_outside_a_list_is_not_skipped)
{
    assert_has(etcd_post(&etcd, "/v3/kv/txn", "{\"compare\":{\"key\":\"eg==\",\"version\":7}}"),
               "must be a list");
}
