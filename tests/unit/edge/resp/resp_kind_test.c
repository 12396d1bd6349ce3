/* resp_kind_test.c: SCAN with TYPE finds what only the owners of keys can tell apart. */
#include "resp_owner.h"

TEST(test_scan_finds_one_of_redis_types)
{
    static const char *const finds[][2] = {
        {"SCAN 0 TYPE list", "*2\r\n$1\r\n0\r\n*2\r\n$2\r\nk1\r\n$2\r\nk4\r\n"},
        {"SCAN 0 TYPE HASH", "*2\r\n$1\r\n0\r\n*1\r\n$2\r\nk2\r\n"},
        {"SCAN 0 TYPE list MATCH *4", "*2\r\n$1\r\n0\r\n*1\r\n$2\r\nk4\r\n"},
        {"SCAN 0 TYPE stream", "*2\r\n$1\r\n0\r\n*0\r\n"},
        {"SCAN 0 TYPE string", "*2\r\n$1\r\n0\r\n*1\r\n$2\r\nk3\r\n"},
        {"SCAN 0 TYPE  COUNT 9", "*2\r\n$1\r\n0\r\n*0\r\n"}}; /* an empty type */
    struct result_item items[] = {{.key = slice_text("k1"), .value.type = TYPE_REDIS},
                                  {.key = slice_text("k2"), .value.type = TYPE_REDIS},
                                  {.key = slice_text("k3"), .value.type = TYPE_VALUE},
                                  {.key = slice_text("k4"), .value.type = TYPE_REDIS}};
    const struct result page = {.kind = OP_LIST, .list.item_count = 4, .list.items = items};
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "RPUSH k1 a");
    (void)owner_ask(owner, "HSET k2 a b");
    (void)owner_ask(owner, "RPUSH k4 a");
    for (unsigned i = 0; i < sizeof finds / sizeof finds[0]; i++) {
        bool is_open;

        assert_true(redis_ask(&owner->client, finds[i][0]));
        assert_int_equal(owner->client.op.kind, OP_LIST);
        is_open = redis_reply(&owner->client, &page);
        assert_int_equal(is_open, i < 5);
        while (is_open)
            is_open = owner_answer(owner);
        redis_hears(&owner->client, finds[i][1]);
    }
    owner_close(owner);
}

/* What is no type of Redis, and a page without such keys, cost nobody a question. */
TEST(test_owners_are_asked_only_where_they_can_tell)
{
    const struct result_item list = {.value.type = TYPE_REDIS}, text = {.value.type = TYPE_VALUE};

    assert_true(resp_kind_is_vague(slice_text("ZSET"), &list));
    assert_false(resp_kind_is_vague(slice_text("zset"), &text));
    assert_true(resp_kind_is_vague(slice_text("string"), &list)); /* it may be a long string */
    assert_false(resp_kind_is_vague(slice_text("counter"), &list));
    assert_false(resp_kind_is_vague(SLICE_NONE, &list));
}
