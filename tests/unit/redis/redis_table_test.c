/* redis_table_test.c: the value type's table, which is generated from redis_commands.def. */
#include "redis_call.h"
#include "redis_table.h"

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

TEST(test_every_row_is_found_by_its_whole_name)
{
    static const char *const names[] = {
#define ROW(name, ...) name,
#include "redis_commands.def"
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct redis_command *command = redis_command_find(slice_text(names[i]));

        assert_true(i == 0 || strcmp(names[i - 1], names[i]) < 0);
        assert_non_null(command);
        assert_string_equal(command->name, names[i]);
        assert_int_equal(command->compose != NULL, (command->flags & CMD_BUILTIN) != 0);
    }
    assert_string_equal(redis_command_find(slice_text("GeoRadius_RO"))->name, "georadius_ro");
    assert_null(redis_command_find(slice_text("georadius_r")));
    assert_null(redis_command_find(slice_text("georadiusbymember_ro_and_more")));
    assert_null(redis_command_find(slice_of("get\0x", 5)));
    assert_null(redis_command_find(slice_text("a")));
    assert_null(redis_command_find(slice_text("zz")));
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
