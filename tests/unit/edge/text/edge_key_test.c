/* Keys in documents: text as it is, anything else so that it can be used again. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static void check(const char *name, size_t size, const char *document)
{
    json_t *object = json_object();
    char *text;

    edge_json_key(object, slice_of(name, size));
    text = json_dumps(object, JSON_COMPACT);
    assert_string_equal(text, document);
    free(text);
    json_decref(object);
}

TEST(test_keys)
{
    check("img/7", 5, "{\"key\":\"img/7\"}");
    check("a b%\xc3\xa9", 6, "{\"key\":\"a b%\xc3\xa9\"}");
    check("a b%\x06", 5, "{\"key\":\"a%20b%25%06\",\"key_b64\":\"YSBiJQY=\"}");
    check("\x01\x01\x01\x02\xff", 5, "{\"key\":\"%00%01%FF\",\"key_b64\":\"AAH/\"}");
}

TEST(test_the_longest_key)
{
    char name[KEY_SIZE_MAX];
    json_t *object = json_object();

    memset(name, 0xff, sizeof name);
    edge_json_key(object, slice_of(name, sizeof name));
    assert_int_equal(json_string_length(json_object_get(object, "key")), 3 * KEY_SIZE_MAX);
    assert_int_equal(json_string_length(json_object_get(object, "key_b64")),
                     (KEY_SIZE_MAX + 2) / 3 * 4);
    json_decref(object);
}
