/* table_request_test.c: ranges of names, and requests within their bounds. */
#include "test.h"
#include "table.h"

static bool has(struct table_range range, const char *name)
{
    return table_range_has(&range, slice_text(name));
}

TEST(test_a_range_is_one_name_or_those_up_to_another)
{
    struct table_range one = {slice_text("b"), SLICE_NONE};
    struct table_range some = {slice_text("b"), slice_text("d")};
    struct table_range all = {slice_text("b"), slice_of("", 1)};

    assert_true(has(one, "b") && !has(one, "ba") && !has(one, "a"));
    assert_true(has(some, "b") && has(some, "cz") && !has(some, "d") && !has(some, "a"));
    assert_true(has(all, "b") && has(all, "\xff\xff") && !has(all, "a"));
}

TEST(test_a_prefix_is_a_range)
{
    uint8_t room[TABLE_NAME_MAX];
    struct table_range range = table_range_of(slice_text("a/"), room);

    assert_true(has(range, "a/") && has(range, "a/\xff") && !has(range, "a0") && !has(range, "a"));
    range = table_range_of(slice_text("a\xff"), room);
    assert_true(has(range, "a\xff\xff") && !has(range, "b") && !has(range, "a"));
    range = table_range_of(slice_text("\xff"), room);
    assert_true(has(range, "\xff\xff") && !has(range, "b"));
    range = table_range_of(SLICE_NONE, room);
    assert_true(has(range, "a") && has(range, "\xff"));
}

static struct slice request(void *room, size_t size, const struct table_op *act, unsigned count)
{
    struct table_builder ask;
    struct table_condition test = {.range = {slice_text("a"), SLICE_NONE},
                                   .value = slice_text("x")};

    table_build_begin(&ask, room, size);
    table_build_if(&ask, &test);
    table_build_then(&ask);
    for (unsigned i = 0; i < count; i++)
        table_build_op(&ask, act);
    table_build_else(&ask);
    return ask.out.is_full ? SLICE_NONE : table_build_end(&ask);
}

TEST(test_a_request_is_sound_as_a_whole_only)
{
    struct table_op put = {.kind = TABLE_PUT, .range = {slice_text("name"), SLICE_NONE}};
    uint8_t room[8192];
    struct slice bytes = request(room, sizeof(room), &put, 2);

    assert_true(table_request_is_valid(bytes));
    for (size_t size = 0; size < bytes.size; size++)
        assert_false(table_request_is_valid(slice_of(bytes.data, size)));
    assert_int_equal(request(room, 50, &put, 2).size, 0); /* there was no room */
}

TEST(test_what_a_request_may_not_ask)
{
    static const struct table_op BAD[] = {
        {.kind = TABLE_PUT}, /* without a name */
        {.kind = TABLE_REMAINING + 1},
        {.kind = TABLE_GRANT, .ttl_ms = 5000}, /* lease 0 is none */
        {.kind = TABLE_GRANT, .lease = 1, .ttl_ms = TABLE_TTL_MIN_MS - 1},
        {.kind = TABLE_GRANT, .lease = 1, .ttl_ms = TABLE_TTL_MAX_MS + 1},
    };
    struct table_op get = {.kind = TABLE_GET};
    uint8_t room[8192];

    for (unsigned i = 0; i < sizeof(BAD) / sizeof(*BAD); i++)
        assert_false(table_request_is_valid(request(room, sizeof(room), &BAD[i], 1)));
    assert_true(table_request_is_valid(request(room, sizeof(room), &get, TABLE_OPS_MAX)));
    assert_false(table_request_is_valid(request(room, sizeof(room), &get, TABLE_OPS_MAX + 1)));
}
