/* edge_batch_reply_test.c: a result in a batch says what the answer to a request of its own says.
 */
#include "edge_batch_client.h"

TEST(test_results_say_what_answers_say)
{
    struct result_value value = {.etag = 9, .body = slice_text("\xff"), .type = TYPE_VALUE};
    struct result found = {.kind = OP_GET, .value_count = 1, .values = &value, .total = 3};
    struct result refused = {.kind = OP_PUT, .status = STATUS_DEADLINE, .required = 2, .acks = 1};
    json_t *json;

    client_open(&client, NULL);
    found.types = 1u << TYPE_VALUE;
    found.acks = 2;
    assert_true(batch("{\"ops\":[{\"op\":\"get\",\"ns\":\"app\",\"key\":\"a\"},"
                      "{\"op\":\"get\",\"ns\":\"app\",\"key\":\"b\"},"
                      "{\"op\":\"put\",\"ns\":\"app\",\"key\":\"c\",\"data\":\"\"},"
                      "{\"op\":\"put\",\"ns\":\"app\",\"key\":\"d\",\"data\":\"\"}]}"));
    client_reply(&client, &found);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    found.status = STATUS_MISSING;
    client_reply(&client, &found);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    client_reply(&client, &refused);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    client_reply(&client, &(struct result){.kind = OP_PUT, .is_created = true, .etag = 7});
    assert_false(edge_conn_next(client.conn, &client.op, &client.slot));
    json = results();
    assert_int_equal(status_at(json, 0), 200);
    assert_string_equal(json_string_value(json_object_get(result_at(json, 0), "data_b64")), "/w==");
    assert_string_equal(json_string_value(json_object_get(result_at(json, 0), "acks")), "2/3");
    assert_int_equal(status_at(json, 1), 404);
    assert_int_equal(status_at(json, 2), 503);
    assert_has(detail_at(json, 2), "1 of 2 required owners");
    assert_int_equal(status_at(json, 3), 201);
    json_decref(json);
    client_close(&client);
}
