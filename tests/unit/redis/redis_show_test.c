/* redis_show_test.c: all that a value holds, in one reply. */
#include "redis.h"
#include "redis_call.h"

static uint8_t room[1 << 16];
static size_t used;

static void *take(void *context, size_t size)
{
    (void)context;
    used = (used + 15) / 16 * 16 + size;
    assert_true(used <= sizeof room);
    return room + used - size;
}

/* Makes a value by a command, and shows it. */
static const char *shown(const char *line)
{
    static char text[256];
    struct redis_edit edit = {.alloc = take};
    struct buffer reply;

    call_new();
    (void)call(line);
    used = 0;
    buffer_init(&reply, sizeof text - 1);
    assert_true(redis_show(call_value(), &edit, &reply));
    memcpy(text, reply.data, reply.size);
    text[reply.size] = 0;
    buffer_close(&reply);
    return text;
}

TEST(test_each_type)
{
    assert_string_equal(shown("RPUSH k b a"), "*2\r\n$1\r\nb\r\n$1\r\na\r\n");
    assert_string_equal(shown("SADD k b a"), "~2\r\n$1\r\na\r\n$1\r\nb\r\n");
    assert_string_equal(shown("HSET k f v"), "%1\r\n$1\r\nf\r\n$1\r\nv\r\n");
    assert_string_equal(shown("ZADD k 1.5 a"), "*1\r\n*2\r\n$1\r\na\r\n,1.5\r\n");
    assert_string_equal(shown("XADD k 1-1 f v"),
                        "*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n");
}

TEST(test_what_cannot_be_shown)
{
    struct redis_edit edit = {.alloc = take};
    struct buffer reply;

    buffer_init(&reply, 16);
    call_new();
    (void)call("RPUSH k more-than-there-is-room-for");
    assert_false(redis_show(call_value(), &edit, &reply));
    assert_false(redis_show(SLICE_NONE, &edit, &reply));
    assert_false(redis_show(slice_text("\x3f"), &edit, &reply)); /* of a newer version */
    buffer_close(&reply);
}
