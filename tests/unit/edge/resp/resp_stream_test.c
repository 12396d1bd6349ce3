/* resp_stream_test.c: XREAD and XREADGROUP of one stream and of several, at once and later. */
#include "resp_owner.h"

#define ENTRY(id) "*1\r\n*2\r\n$3\r\n" id "\r\n*2\r\n$1\r\nn\r\n$1\r\n1\r\n"
#define ONE(key, id) "*2\r\n$1\r\n" key "\r\n" ENTRY(id)

TEST(test_at_once)
{
    static const struct {
        const char *words, *reply;
    } rows[] = {
        {"XADD a 1-1 n 1", "$3\r\n1-1\r\n"},
        {"XADD b 2-1 n 1", "$3\r\n2-1\r\n"},
        {"XREAD STREAMS a 0", "*1\r\n" ONE("a", "1-1")},
        {"XREAD COUNT 5 STREAMS a b 0 0", "*2\r\n" ONE("a", "1-1") ONE("b", "2-1")},
        {"XREAD STREAMS a b 1-1 0", "*1\r\n" ONE("b", "2-1")},
        {"XREAD STREAMS a $", "*-1\r\n"},
        {"XREAD STREAMS a b 0",
         "-ERR Unbalanced 'xread' list of streams: for each stream key an ID "
         "or '$' must be specified.\r\n"},
        {"XREAD BLOCK -1 STREAMS a 0", "-ERR timeout is negative\r\n"},
        {"XREAD BLOCK x STREAMS a 0", "-ERR timeout is not an integer or out of range\r\n"},
        {"XREAD NOACK STREAMS a 0", "-ERR The NOACK option is only supported by XREADGROUP. You "
                                    "called XREAD instead.\r\n"},
        {"XREAD FOO STREAMS a 0", "-ERR syntax error\r\n"},
        {"XGROUP CREATE a g 0", "+OK\r\n"},
        {"XGROUP CREATE b g 0", "+OK\r\n"},
        {"XREADGROUP GROUP g me STREAMS a >", "*1\r\n" ONE("a", "1-1")},
        {"XREADGROUP GROUP g me STREAMS a b > >", "*1\r\n" ONE("b", "2-1")},
        {"XREADGROUP GROUP g me NOACK COUNT 1 STREAMS a 0", "*1\r\n" ONE("a", "1-1")},
        {"XREADGROUP GROUP h me STREAMS a >", "-NOGROUP No such key 'a' or consumer group 'h' in "
                                              "XREADGROUP with GROUP option\r\n"},
    };
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++)
        owner_says(owner, rows[i].words, rows[i].reply);
    owner_close(owner);
}

/* Sends a command that waits, and adds entries whenever it does; the last one is told. */
static void read_later(struct owner *owner, const char *words, const char *key, const char *reply)
{
    const struct slice add[] = {slice_text("xadd"), slice_text(key), slice_text("9-9"),
                                slice_text("n"), slice_text("1")};
    bool is_open = redis_ask(&owner->client, words);
    unsigned waits = 0;

    while (is_open) {
        if (owner->client.op.wait_ms && waits++ == 1) {
            struct buffer steps;

            buffer_init(&steps, 1000);
            assert_true(redis_step_put(&steps, EDIT_CALL, false, add, 5));
            (void)owner_edit(owner, owner_object(owner, add[1]), slice_of(steps.data, steps.size));
            buffer_close(&steps);
        }
        is_open = owner_answer(owner);
    }
    assert_int_equal(waits, 2); /* it was woken for nothing once */
    assert_string_equal(client_take(&owner->client), reply);
}

TEST(test_later)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "XADD a 1-1 n 1");
    read_later(owner, "XREAD BLOCK 0 STREAMS a $", "a", "*1\r\n" ONE("a", "9-9"));
    (void)owner_ask(owner, "XADD b 1-1 n 1");
    read_later(owner, "XREAD BLOCK 5000 STREAMS a b $ $", "b", "*1\r\n" ONE("b", "9-9"));
    (void)owner_ask(owner, "XGROUP CREATE c g $ MKSTREAM");
    read_later(owner, "XREADGROUP GROUP g me BLOCK 0 STREAMS c >", "c", "*1\r\n" ONE("c", "9-9"));
    (void)owner_ask(owner, "SET s v");
    owner_says(owner, "XREAD BLOCK 0 STREAMS s $",
               "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
    owner_close(owner);
}

TEST(test_the_last_ids_of_several_streams_are_of_one_moment)
{
    struct owner *owner = owner_open();

    owner_other(owner, "XADD a 1-1 f v");
    owner_other(owner, "XADD b 7-1 f v");
    assert_true(redis_ask(&owner->client, "XREAD BLOCK 0 STREAMS b c a $ 0 $"));
    assert_true(owner_answer(owner));
    owner_other(owner, "XADD a 2-1 g w");
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client,
                "*1\r\n*2\r\n$1\r\na\r\n*1\r\n*2\r\n$3\r\n2-1\r\n*2\r\n$1\r\ng\r\n$1\r\nw\r\n");
    owner_close(owner);
}

TEST(test_a_blocked_consumer_learns_that_its_key_has_another_type)
{
    struct owner *owner = owner_open();
    bool is_open;

    (void)owner_ask(owner, "XGROUP CREATE c g $ MKSTREAM");
    for (is_open = redis_ask(&owner->client, "XREADGROUP GROUP g me BLOCK 0 STREAMS c >"); is_open;
         is_open = owner_answer(owner))
        if (owner->client.op.wait_ms)
            owner_other(owner, "SET c v");
    assert_has(client_take(&owner->client), "-WRONGTYPE");
    owner_close(owner);
}
