/* consul_edit_test.c: changes of checks that compete with other requests. */
#include "consul_client.h"

TEST(test_a_check_is_added_again_if_its_service_has_changed)
{
    struct consul consul;
    struct op *op = &consul.client.op;
    struct message_service other = {.home = HOME, .id = slice_text("web-1"), .stamp = 50};
    struct service service;
    uint8_t record[64];
    struct writer out = writer_over(record, sizeof record);

    consul_open(&consul);
    consul_add(&consul, HOME, 0, WEB1);
    assert_true(consul_send(&consul, "PUT /v1/agent/check/register",
                            "{\"Name\":\"beat\",\"ServiceID\":\"web-1\",\"TTL\":\"9s\"}"));
    assert_int_equal(op->service.known_change, consul.stamp);
    service_write(&(struct service){.name = slice_text("web"), .port = 99}, &out);
    other.record = writer_done(&out);
    assert_int_equal(catalog_take(consul.catalog, &other), STATUS_OK);
    assert_string_equal(consul_done(&consul, STATUS_PRECONDITION), "");
    assert_true(edge_conn_next(consul.client.conn, op, &consul.client.slot));
    assert_int_equal(op->service.known_change, 50);
    assert_true(service_read(op->service.record, &service));
    assert_int_equal(service.port, 99);
    assert_non_null(memmem(service.checks.data, service.checks.size, "beat", 4));
    assert_has(consul_done(&consul, STATUS_OK), "HTTP/1.1 200 ");
    consul_close(&consul);
}

TEST(test_a_query_with_the_current_hash_waits)
{
    struct consul consul;
    char line[128];
    json_t *service;

    consul_open(&consul);
    consul_add(&consul, HOME, 0, WEB1);
    service = consul_get(&consul, "/v1/agent/service/web-1?hash=0");
    assert_int_equal(consul.client.op.wait_ms, 0);
    (void)snprintf(line, sizeof line, "/v1/agent/service/web-1?wait=5s&hash=%s",
                   json_string_value(json_object_get(service, "ContentHash")));
    json_decref(service);
    json_decref(consul_get(&consul, line));
    assert_int_equal(consul.client.op.wait_ms, 5000);
    consul_close(&consul);
}

TEST(test_tls_skip_verify_marks_the_check)
{
    struct consul consul;
    struct service_check check;

    consul_open(&consul);
    (void)consul_registered(&consul,
                            "{\"Name\":\"a\",\"Check\":{\"HTTP\":\"https://127.0.0.1/\","
                            "\"Interval\":\"9s\",\"TLSSkipVerify\":true}}",
                            &check);
    assert_slice(check.headers, CHECK_FOLLOW_HEADER CHECK_INSECURE_HEADER);
    consul_close(&consul);
}
