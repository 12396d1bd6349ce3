/* resp_run_test.c: commands that are made of others happen at one moment, whatever others do. */
#include "resp_owner.h"

TEST(test_commands_about_several_keys)
{
    static const struct {
        const char *words, *reply;
    } rows[] = {
        {"RPUSH a 1 2 3", ":3\r\n"},
        {"RPOPLPUSH a b", "$1\r\n3\r\n"},
        {"LMOVE a b LEFT RIGHT", "$1\r\n1\r\n"},
        {"LRANGE b 0 -1", "*2\r\n$1\r\n3\r\n$1\r\n1\r\n"},
        {"SET s v", "+OK\r\n"},
        {"RPOPLPUSH a s", "-WRONGTYPE"},
        {"LLEN a", ":1\r\n"},
        {"MSETNX x 1 s 2", ":0\r\n"},
        {"MSETNX x 1 y 2", ":1\r\n"},
        {"RENAME y z", "+OK\r\n"},
        {"RENAME y z", "-ERR no such key\r\n"},
        {"MGET x y z", "*3\r\n$1\r\n1\r\n$-1\r\n$1\r\n2\r\n"},
        {"COPY a c", ":1\r\n"},
        {"COPY a c", ":0\r\n"},
        {"LRANGE c 0 -1", "*1\r\n$1\r\n2\r\n"},
        {"SADD t 1 2", ":2\r\n"},
        {"SADD u 2 3", ":2\r\n"},
        {"SINTER t u", "*1\r\n$1\r\n2\r\n"},
        {"SUNIONSTORE v t u", ":3\r\n"},
        {"SMOVE t u 1", ":1\r\n"},
        {"SCARD u", ":3\r\n"},
        {"SMOVE u a 9", "-WRONGTYPE"},
        {"SMOVE nothing a 9", ":0\r\n"},
        {"LMPOP 2 nothing b LEFT COUNT 5", "*2\r\n$1\r\nb\r\n*2\r\n$1\r\n3\r\n$1\r\n1\r\n"},
    };
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *told = owner_ask(owner, rows[i].words);

        if (strncmp(told, rows[i].reply, strlen(rows[i].reply)) != 0)
            fail_msg("%s: %s is not %s", rows[i].words, told, rows[i].reply);
    }
    owner_close(owner);
}

/* Somebody takes the element between the look and the change: the script begins anew. */
TEST(test_others_may_be_faster)
{
    struct owner *owner = owner_open();
    bool is_open, is_taken = false;

    (void)owner_ask(owner, "RPUSH a 1 2");
    is_open = redis_ask(&owner->client, "RPOPLPUSH a b");
    while (is_open) {
        if (owner->client.op.kv.is_multi_row && !is_taken) {
            struct buffer steps;
            const struct slice pop[] = {slice_text("rpop"), slice_text("a")};

            buffer_init(&steps, 1000);
            assert_true(redis_step_put(&steps, EDIT_CALL, false, pop, 2));
            (void)owner_edit(owner, owner_object(owner, slice_text("a")),
                             slice_of(steps.data, steps.size));
            buffer_close(&steps);
            is_taken = true;
        }
        is_open = owner_answer(owner);
    }
    assert_true(is_taken);
    redis_hears(&owner->client, "$1\r\n1\r\n");
    owner_says(owner, "LLEN a", ":0\r\n");
    owner_says(owner, "LRANGE b 0 -1", "*1\r\n$1\r\n1\r\n");
    owner_close(owner);
}

/* Nothing is changed then, also where the script goes on. */
TEST(test_a_script_about_too_many_keys)
{
    static const char error[] = "-ERR a script may use at most 50,000 keys\r\n";
    struct owner *owner = owner_open();

    owner_says(owner, "EVAL for~i=1,50001~do~redis.call('SET','k'..i,1)end 2 a b", error);
    owner_says(owner, "EXISTS k1", ":0\r\n");
    owner_says(owner, "EVAL for~i=1,50001~do~redis.pcall('SET','k'..i,1)end 2 a b", error);
    owner_says(owner, "EXISTS k1", ":0\r\n");
    owner_says(owner, "EVAL for~i=1,12000~do~redis.call('SET','k'..i,1)end 2 a b", "$-1\r\n");
    owner_says(owner, "EXISTS k1", ":1\r\n");
    owner_close(owner);
}

static bool all_are_strong(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return true;
}

/* A script is about one namespace, so it could not notice a change of that key. */
TEST(test_a_watch_in_another_database_is_refused)
{
    struct owner *owner = owner_open();

    owner->client.edge->config.ordered = all_are_strong;
    owner_says(owner, "WATCH k", "+OK\r\n");
    owner_says(owner, "SELECT other", "+OK\r\n");
    owner_says(owner, "MULTI", "+OK\r\n");
    owner_says(owner, "RPOPLPUSH a b", "+QUEUED\r\n");
    assert_non_null(strstr(owner_ask(owner, "EXEC"), "another database"));
    owner_says(owner, "MULTI", "+OK\r\n");
    owner_says(owner, "RPOPLPUSH a b", "+QUEUED\r\n");
    owner_says(owner, "EXEC", "*1\r\n$-1\r\n");
    owner_close(owner);
}
