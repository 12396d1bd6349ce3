/* resp_queue_test.c: commands about several keys are one transaction, and each gets its reply. */
#include "resp_owner.h"

TEST(test_several_keys_are_one_transaction)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "WATCH watched");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "SET a 1");
    (void)owner_ask(owner, "MSET b 1 c 2");
    (void)owner_ask(owner, "INCR a");
    (void)owner_ask(owner, "DEL a b");
    (void)owner_ask(owner, "MGET a c");
    owner->ops = 0;
    owner_says(owner, "EXEC", "*5\r\n+OK\r\n+OK\r\n:2\r\n:2\r\n*2\r\n$-1\r\n$1\r\n2\r\n");
    assert_int_equal(owner->ops, 1);
    owner_close(owner);
}

TEST(test_a_watched_key_that_has_changed)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "WATCH watched");
    (void)owner_ask(owner, "SET watched 1");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "SET a 1");
    (void)owner_ask(owner, "SET b 1");
    owner_says(owner, "EXEC", "*-1\r\n");
    owner_says(owner, "GET a", "$-1\r\n");
    owner_close(owner);
}

TEST(test_subcommands_without_a_key)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "SET a 1");
    owner_says(owner, "XINFO HELP", "+QUEUED\r\n");
    assert_has(owner_ask(owner, "EXEC"), "*2\r\n+OK\r\n*2\r\n+XINFO <subcommand>");
    (void)owner_ask(owner, "MULTI");
    owner_says(owner, "OBJECT ENCODING", "-ERR wrong number of arguments for 'object' command\r\n");
    assert_has(owner_ask(owner, "EXEC"), "-EXECABORT ");
    owner_close(owner);
}
