/* edge_json_test.c: documents out. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

TEST(test_harmless_in_a_page)
{
    json_t *json = json_pack("{s:s}", "a", "</script>\xe2\x80\xa8\xe2\x80\xa9\xe2\x80\xaa<");
    struct buffer text;

    buffer_init(&text, 1000);
    assert_true(edge_json_dump(&text, json));
    assert_slice(slice_of(text.data, text.size),
                 "{\"a\":\"<\\/script>\\u2028\\u2029\xe2\x80\xaa<\"}\n");
    buffer_close(&text);
    json_decref(json);
}

TEST(test_values)
{
    json_t *list = json_array();
    struct buffer text;

    json_array_append_new(list, edge_json_u64(0x0123));
    json_array_append_new(list, edge_json_etag(0));
    json_array_append_new(list, edge_json_etag(42));
    json_array_append_new(list, edge_json_thousandths(1500));
    json_array_append_new(list, edge_json_text(slice_text("\xff")));
    json_array_append_new(
        list, edge_json_address(&(struct address){.family = 4, .ip = {127, 0, 0, 1}, .port = 80}));
    json_array_append_new(list, edge_json_address(&(struct address){.family = 0}));
    buffer_init(&text, 1000);
    assert_true(edge_json_dump(&text, list));
    assert_slice(slice_of(text.data, text.size),
                 "[\"0000000000000123\",null,\"AAAAAAAAACo\",1.5,\"\",\"127.0.0.1:80\",null]\n");
    buffer_close(&text);
    json_decref(list);
}
