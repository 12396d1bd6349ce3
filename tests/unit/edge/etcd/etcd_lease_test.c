/* etcd_lease_test.c: leases, with numbers that are kept as text. */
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

/* Whoever holds a key compares the lease that a range shows with the one he was given. */
TEST_ANEW(test_a_lease_and_its_key)
{
    json_t *json = etcd_json(&etcd, "/v3/lease/grant", "{\"TTL\":\"30\",\"ID\":0}");
    char id[32], body[128];

    assert_etcd(json, "TTL", "30");
    (void)snprintf(id, sizeof id, "%s", json_string_value(json_object_get(json, "ID")));
    json_decref(json);
    assert_true(strtoll(id, NULL, 10) > 0);
    (void)snprintf(body, sizeof body, "{\"key\":\"YQ==\",\"lease\":\"%s\"}", id);
    assert_has(etcd_post(&etcd, "/v3/kv/put", body), "HTTP/1.1 200 ");
    json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}");
    assert_etcd(json, "kvs.0.lease", id);
    json_decref(json);
    (void)snprintf(body, sizeof body, "{\"ID\":%s,\"keys\":true}", id);
    json = etcd_json(&etcd, "/v3/kv/lease/timetolive", body);
    assert_etcd(json, "grantedTTL", "30");
    assert_etcd(json, "TTL", "30");
    assert_etcd(json, "keys.0", "YQ==");
    json_decref(json);
    json = etcd_json(&etcd, "/v3/lease/leases", "{}");
    assert_etcd(json, "leases.0.ID", id);
    json_decref(json);
    assert_has(etcd_post(&etcd, "/v3/lease/revoke", body), "HTTP/1.1 200 ");
    assert_has(etcd_post(&etcd, "/v3/lease/revoke", body), "requested lease not found");
    json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}");
    assert_etcd(json, "kvs", NULL);
    json_decref(json);
}

TEST_ANEW(test_a_chosen_number)
{
    static const char body[] = "{\"TTL\":5,\"ID\":\"9223372036854775807\"}";
    json_t *json = etcd_json(&etcd, "/v3/lease/grant", body);

    assert_etcd(json, "ID", "9223372036854775807");
    json_decref(json);
    assert_has(etcd_post(&etcd, "/v3/lease/grant", body),
               "\"etcdserver: lease already exists\",\"code\":9}");
}

TEST_ANEW(test_renewals)
{
    json_t *json = etcd_json(&etcd, "/v3/lease/grant", "{\"TTL\":5,\"ID\":7}");

    json_decref(json);
    json = etcd_json(&etcd, "/v3/lease/keepalive", "{\"ID\":\"7\"}");
    assert_etcd(json, "result.ID", "7");
    assert_etcd(json, "result.TTL", "5");
    json_decref(json);
    json = etcd_json(&etcd, "/v3/lease/keepalive", "{\"ID\":\"8\"}"); /* it has ended */
    assert_etcd(json, "result.ID", "8");
    assert_etcd(json, "result.TTL", NULL);
    json_decref(json);
    json = etcd_json(&etcd, "/v3/lease/timetolive", "{\"ID\":\"8\"}");
    assert_etcd(json, "TTL", "-1");
    json_decref(json);
}

TEST_ANEW(test_times_that_are_too_short_or_too_long)
{
    json_t *json = etcd_json(&etcd, "/v3/lease/grant", "{}");

    assert_etcd(json, "TTL", "2");
    json_decref(json);
    json = etcd_json(&etcd, "/v3/lease/grant", "{\"TTL\":604800}");
    assert_etcd(json, "TTL", "604800");
    json_decref(json);
    assert_has(etcd_post(&etcd, "/v3/lease/grant", "{\"TTL\":604801}"),
               "too large lease TTL\",\"code\":11}");
}

TEST_ANEW(test_of_two_concurrent_grants_of_one_id_one_fails)
{
    uint8_t request[128];
    struct table_builder other;

    etcd_fill(&etcd, "YQ==", "MQ==");
    assert_true(client_ask(&etcd.client, "POST /v3/lease/grant", "Content-Length: 16\r\n") ||
                client_send(&etcd.client, "{\"TTL\":5,\"ID\":7}"));
    assert_true(etcd_answer(&etcd)); /* the id is still free */
    table_build_begin(&other, request, sizeof request);
    table_build_then(&other);
    table_build_op(&other, &(struct table_op){.kind = TABLE_GRANT, .lease = 7, .ttl_ms = 60000});
    table_build_else(&other);
    (void)etcd_change(&etcd, table_build_end(&other));
    assert_true(edge_conn_next(etcd.client.conn, &etcd.client.op, &etcd.client.slot));
    assert_true(etcd_answer(&etcd));
    assert_has(client_take(&etcd.client), "lease already exists");
    assert_has(etcd_post(&etcd, "/v3/lease/keepalive", "{\"ID\":7}"), "\"TTL\":\"60\"");
}

TEST_ANEW(test_a_lost_result_is_not_reported_as_zero)
{
    assert_has(etcd_post(&etcd, "/v3/lease/grant", "{\"TTL\":5,\"ID\":7}"), " 200 ");
    etcd_fill(&etcd, "YQ==", "MQ==");
    etcd.is_repeated = true;
    assert_has(etcd_post(&etcd, "/v3/lease/keepalive", "{\"ID\":7}"), "\"code\":14}");
    assert_has(etcd_post(&etcd, "/v3/kv/deleterange", "{\"key\":\"YQ==\"}"), "\"code\":14}");
}
