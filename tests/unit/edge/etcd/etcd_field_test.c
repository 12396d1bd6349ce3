/* etcd_field_test.c: the ways in which clients write one field. */
#include "etcd_client.h"

static struct etcd etcd;

FIXTURE(setup)
{
    etcd_open(&etcd);
    etcd_fill(&etcd, "YQ==", "MQ==");
    etcd_fill(&etcd, "Yg==", "Mg==");
    return 0;
}

FIXTURE(teardown)
{
    etcd_close(&etcd);
    return 0;
}

TEST_ANEW(test_names_numbers_and_words_have_several_spellings)
{
    static const char *const bodies[] = {
        "{\"key\":\"YQ==\",\"range_end\":\"AA==\",\"limit\":\"1\",\"sort_order\":\"DESCEND\"}",
        "{\"key\":\"YQ==\",\"rangeEnd\":\"AA==\",\"limit\":1,\"sortOrder\":2,\"other\":7}",
        "{\"key\":\"YQ==\",\"range_end\":\"AA==\",\"limit\":1,\"sort_order\":2,\"revision\":null}"};

    for (unsigned i = 0; i < 3; i++) {
        json_t *json = etcd_json(&etcd, "/v3/kv/range", bodies[i]);

        assert_etcd(json, "kvs.0.key", "Yg==");
        assert_etcd(json, "kvs.1.key", NULL);
        json_decref(json);
    }
}

TEST_ANEW(test_what_is_refused)
{
    static const char *const bodies[][2] = {
        {"{\"key\":5}", "the field key must be a base64 string"},
        {"{\"key\":\"YQ\"}", "illegal base64 data"},
        {"{\"key\":\"_-8=\"}", "illegal base64 data"},
        {"{\"key\":\"YQ==\",\"limit\":\"x\"}", "the field limit must be a 64-bit integer"},
        {"{\"key\":\"YQ==\",\"limit\":true}", "the field limit must be a 64-bit integer"},
        {"{\"key\":\"YQ==\",\"keys_only\":1}", "the field keys_only must be true or false"},
        {"{\"key\":\"YQ==\",\"sort_order\":\"UP\"}", "one of: NONE ASCEND DESCEND"},
        {"{\"key\":\"AA==\"}", "single zero byte is reserved"},
        {"{}", "\"error\":\"etcdserver: key is not provided\""},
        {"", "etcdserver: key is not provided"},
        {"{", "not valid JSON"},
    };

    for (unsigned i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        const char *reply = etcd_post(&etcd, "/v3/kv/range", bodies[i][0]);

        assert_has(reply, "HTTP/1.1 400 ");
        assert_has(reply, bodies[i][1]);
        assert_has(reply, "\"code\":3}");
    }
}

/* No client sees the mark, whatever it asks for. */
TEST_ANEW(test_all_keys_are_those_of_clients)
{
    json_t *json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"AA==\",\"range_end\":\"AA==\"}");

    assert_etcd(json, "count", "2");
    assert_etcd(json, "kvs.0.key", "YQ==");
    json_decref(json);
}
