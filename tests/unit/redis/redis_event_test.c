/* redis_event_test.c: the keyspace events of commands. The expected names are those of
 * Redis 7.0.15; tests/interop/redis/events.py compares random commands with a running server. */
#include "redis.h"
#include "test.h"

static const char *const event_names[KEY_EVENT_COUNT] = {
#define KEY_EVENT(id, name, class) [KEY_EVENT_##id] = name,
#include "key_events.def"
};

static void *event_alloc(void *context, size_t size)
{
    static max_align_t arena[1 << 16];
    size_t *used = context, at = *used;

    *used += size / sizeof(*arena) + 1;
    assert_true(*used <= sizeof(arena) / sizeof(*arena));
    return &arena[at];
}

static uint64_t now = 5000;
static struct crdt_object object;
static size_t used; /* of the arena, which holds the value */

/* Runs commands, separated by ";", which must write the key, and returns their events. */
static const char *events_after(const char *commands)
{
    static struct key_events events;
    static char text[256];
    struct buffer steps, answers;
    struct slice args[12];
    size_t count = 0, size = 0;
    struct redis_edit edit = {
        .wall_ms = now, .events = &events, .alloc = event_alloc, .context = &used};

    buffer_init(&steps, 4096);
    buffer_init(&answers, 4096);
    for (const char *at = commands; at == commands || at[-1] != 0; at += args[count++].size + 1) {
        if (count > 0 && at[-1] == ';') {
            assert_true(redis_step_put(&steps, EDIT_CALL, false, args, (uint32_t)count));
            count = 0;
        }
        args[count] = slice_of(at, strcspn(at, " ;"));
    }
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, (uint32_t)count));
    /* The value points into the steps, so they must outlive this call. */
    edit.steps =
        slice_of(memcpy(event_alloc(&used, steps.size), steps.data, steps.size), steps.size);
    assert_int_equal(
        redis_edit(&object, &(struct dot){1, crdt_object_stamp_max(&object) + 2}, &edit, &answers),
        STATUS_OK);
    for (uint32_t i = 0; i < events.count; i++)
        size +=
            (size_t)snprintf(text + size, sizeof text - size, " %s", event_names[events.items[i]]);
    buffer_close(&steps);
    buffer_close(&answers);
    return text + 1;
}

/* Does the same on an absent key. */
static const char *events_of(const char *commands)
{
    crdt_object_clear(&object);
    used = 0;
    return events_after(commands);
}

/* Otherwise a script would not commit them, and their events would be lost. */
TEST(test_ltrim_and_append_are_writes_even_if_they_change_nothing)
{
    static const char *const rows[][3] = {{"RPUSH k a", "LTRIM k 0 -1", "ltrim"},
                                          {"SET k a", "APPEND k ", "append"}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        (void)events_of(rows[i][0]);
        assert_string_equal(events_after(rows[i][1]), rows[i][2]);
    }
}

TEST(test_commands_have_the_events_of_redis)
{
    static const char *const rows[][2] = {
        {"SET k 1 EX 9;DECR k;PERSIST k;PERSIST k;GETDEL k;DEL k", "set expire incrby persist del"},
        {"SETNX k 1;SETNX k 2;GETEX k EX 9;GETEX k PERSIST;EXPIRE k -1", "set expire persist del"},
        {"SET k 1 PXAT 1", "set expire expired"},
        {"RPUSH k a b;LTRIM k 0 -1;LREM k 0 c;SADD k a;LPOP k;RPOP k", "rpush ltrim lpop rpop del"},
        {"ZADD k 1 a;ZADD k 1 a;ZADD k INCR 1 a;ZINCRBY k 1 a;ZPOPMIN k",
         "zadd zincr zincr zpopmin del"},
        {"HMSET k a 1;HSETNX k a 2;HINCRBY k a 1;HDEL k a", "hset hincrby hdel del"},
        {"XADD k 1-1 a b;XADD k MAXLEN 1 2-1 a b;XGROUP CREATE k g 0;XREADGROUPOF k g c >;XACK k g "
         "2-1",
         "xadd xadd xtrim xgroup-create xgroup-createconsumer"}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_string_equal(events_of(rows[i][0]), rows[i][1]);
}

TEST(test_events_of_conditional_commands)
{
    assert_string_equal(events_of("set k ex;set k b ifeq ex;set k c ifeq b px 9;delifeq k c"),
                        "set set set expire del");
    assert_string_equal(events_of("hset k f 1;hgetdel k fields 1 f"), "hset hdel del");
}

TEST(test_events_of_expiring_fields)
{
    assert_string_equal(events_of("hsetex k px 5 fields 2 a 1 b 1;hpersist k fields 1 a;"
                                  "hexpire k 1 fields 1 a;hgetex k px 0 fields 1 a"),
                        "hset hexpire hpersist hexpire hexpired");
    now += 5;
    assert_string_equal(events_after("hlen k;hset k c 1"), "hexpired del hset");
    now -= 5;
}
