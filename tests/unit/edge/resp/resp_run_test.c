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

static bool all_are_strong(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return true;
}

TEST(test_a_watch_in_another_database_counts)
{
    struct owner *owner = owner_open_together();

    owner->client.edge->config.ordered = all_are_strong;
    for (unsigned changes = 0; changes < 2; changes++) {
        (void)owner_ask_all(owner,
                            "SELECT strong;SET k 1;WATCH k;SELECT other;MULTI;RPOPLPUSH a b");
        if (changes)
            owner_other(owner, "INCR k");
        owner_says(owner, "EXEC", changes ? "*-1\r\n" : "*1\r\n$-1\r\n");
    }
    owner_close(owner);
}
