/* redis_copy_test.c: commands on a private copy of a key, and the steps that write it back. */
#include "test.h"
#include "redis.h"

#define NOW 1000000u

static struct slice copy_step(struct redis_copy *copy, const struct buffer *step)
{
    struct slice reply;
    uint64_t work;

    assert_true(redis_copy_run(copy, slice_of(step->data, step->size), &reply, &work));
    return reply;
}

/* `argument` may be NULL. */
static bool copy_replies(struct redis_copy *copy, const char *name, const char *argument,
                         const char *expected)
{
    const struct slice args[] = {slice_text(name), slice_text("k"),
                                 slice_text(argument ? argument : "")};
    struct buffer step;
    bool is_equal;

    buffer_init(&step, VALUE_SIZE_MAX);
    assert_true(redis_step_put(&step, EDIT_CALL, false, args, argument ? 3 : 2));
    is_equal = slice_has_prefix(copy_step(copy, &step), slice_text(expected));
    buffer_close(&step);
    return is_equal;
}

TEST(test_a_key_without_expiry_is_written_back_as_such_in_a_namespace_with_a_ttl)
{
    struct redis_copy *copy = redis_copy_new(SLICE_NONE, 0, NOW, NOW + 9000);
    struct redis_copy *other = redis_copy_new(SLICE_NONE, 0, NOW, NOW + 9000);
    struct buffer steps;

    assert_true(copy_replies(copy, "rpush", "a", ":1"));
    assert_true(copy_replies(copy, "ttl", NULL, ":9"));
    assert_true(copy_replies(copy, "persist", NULL, ":1"));
    buffer_init(&steps, VALUE_SIZE_MAX);
    assert_true(redis_copy_put(copy, slice_text("k"), &steps));
    while (steps.size > 0) {
        struct reader in = reader_over(slice_of(steps.data, steps.size));

        (void)copy_step(other, &steps);
        (void)edit_take(&in);
        buffer_consume(&steps, in.at);
    }
    assert_true(copy_replies(other, "ttl", NULL, ":-1"));
    assert_true(copy_replies(other, "lpop", NULL, "$1\r\na"));
    buffer_close(&steps);
    redis_copy_delete(copy);
    redis_copy_delete(other);
}

TEST(test_garbage_is_freed_and_the_value_kept)
{
    struct redis_copy *copy = redis_copy_new(SLICE_NONE, 0, NOW, 0);
    char text[4001] = {0};

    memset(text, 'x', 4000);
    assert_true(copy_replies(copy, "rpush", "first", ":1"));
    for (int i = 0; i < 8000; i++) {
        assert_true(copy_replies(copy, "rpush", text, ":2"));
        assert_true(copy_replies(copy, "rpop", NULL, "$4000\r\nxx"));
    }
    assert_true(redis_copy_size(copy) < 9u << 20);
    assert_true(copy_replies(copy, "lpop", NULL, "$5\r\nfirst"));
    redis_copy_delete(copy);
}

TEST(test_an_invalid_dump_is_refused)
{
    assert_null(redis_copy_new(slice_text("G1\001nonsense"), 0, NOW, 0));
}
