/* resp_page_test.c: sets and hashes that come in several pages are one answer. */
#include "resp_client.h"

static struct result_element element(const void *path, size_t size, enum value_type type)
{
    return (struct result_element){.path = slice_of(path, size), .types = 1u << type};
}

TEST(test_a_set_in_two_pages)
{
    struct result_element elements[] = {element("\003a", 2, TYPE_VALUE),
                                        element("\003bb", 3, TYPE_VALUE)};
    struct result page = {.kind = OP_GET,
                          .types = 1u << TYPE_SET,
                          .element_count = 2,
                          .elements = elements,
                          .has_more_elements = true};
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "HELLO 3"));
    client_take(&client);
    assert_true(redis_ask(&client, "SMEMBERS s"));
    assert_int_equal(client.op.kind, OP_COLLECTION);
    assert_true(redis_reply(&client, &page));
    assert_slice(client.op.key, "s");
    assert_int_equal(client.op.collection.after.size, 3);
    assert_memory_equal(client.op.collection.after.data, "\003bb", 3);
    page.has_more_elements = false;
    elements[0] = element("\003c", 2, TYPE_VALUE);
    page.element_count = 1;
    assert_false(redis_reply(&client, &page));
    redis_hears(&client, "~3\r\n$1\r\na\r\n$2\r\nbb\r\n$1\r\nc\r\n");
    assert_true(redis_ask(&client, "SCARD s"));
    assert_false(redis_reply(&client, &page));
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "SMEMBERS s"));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING}));
    redis_hears(&client, "~0\r\n");
    assert_true(redis_ask(&client, "HGETALL s"));
    assert_false(redis_reply(&client, &page));
    assert_memory_equal(client_take(&client), "-WRONGTYPE ", 11);
    client_close(&client);
}

/* n was counted, t was counted and then set, m is a map inside the map. */
TEST(test_fields)
{
    struct result_value text = {.type = TYPE_REGISTER, .body = slice_text("v")};
    struct result_element elements[] = {
        element("\004m\0\004x\0\007", 7, TYPE_REGISTER), element("\004n\0\005", 4, TYPE_COUNTER),
        element("\004t\0\005", 4, TYPE_COUNTER), element("\004t\0\007", 4, TYPE_REGISTER)};
    const struct result page = {
        .kind = OP_GET, .types = 1u << TYPE_MAP, .element_count = 4, .elements = elements};
    struct client client;

    elements[1].number = -7;
    elements[3].values = &text;
    elements[3].value_count = 1;
    redis_open(&client);
    assert_true(redis_ask(&client, "HGETALL h"));
    assert_false(redis_reply(&client, &page));
    redis_hears(&client, "*4\r\n$1\r\nn\r\n$2\r\n-7\r\n$1\r\nt\r\n$1\r\nv\r\n");
    assert_true(redis_ask(&client, "HLEN h"));
    assert_false(redis_reply(&client, &page));
    redis_hears(&client, ":2\r\n");
    client_close(&client);
}
