/* redis_table_test.c: the value type's table, which is generated from redis_commands.def. */
#include "redis_call.h"

/* The lookup is a binary search, so a row that is out of order hides commands. */
TEST(test_every_handler_is_found)
{
    static const char *const names[] = {
#define HANDLER(name, arity, scope, form, handler) name,
#include "redis_commands.def"
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_true(i == 0 || strcmp(names[i - 1], names[i]) < 0);
        assert_true(redis_key_at(slice_text(names[i])) > 0);
    }
    assert_int_equal(redis_key_at(slice_text("")), 0);
    assert_int_equal(redis_key_at(slice_text("lpus")), 0);
    assert_int_equal(redis_key_at(slice_of("lpush", 6)), 0);
    assert_int_equal(redis_key_at(slice_text("ping")), 0);
}

TEST(test_forms)
{
    assert_int_equal(redis_key_at(slice_text("LPush")), 1);
    assert_int_equal(redis_key_at(slice_text("xgroup")), 2);
    assert_true(redis_writes(slice_text("xgroup")));
    assert_false(redis_writes(slice_text("georadius")));
    call_new();
    SAYS("del k other", "-ERR wrong number of arguments");
    SAYS("object encoding", "-ERR wrong number of arguments");
}
