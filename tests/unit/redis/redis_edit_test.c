/* redis_edit_test.c: steps are made as one: all behind a condition that holds, and nothing that is
 * forgotten. */
#include "edit.h"
#include "redis.h"
#include "test.h"

#define NOW 1000000u

static struct crdt_object object;
static uint8_t steps[4][1024], rooms[65536]; /* values lie in them */
static struct writer program;
static struct buffer told;
static struct reader answers;
static size_t used;
static unsigned turn;

static void *room(void *context, size_t size)
{
    (void)context;
    used = (used + 15) / 16 * 16 + size;
    assert_in_range(used, 0, sizeof rooms);
    return rooms + used - size;
}

static void begin(void)
{
    program = writer_over(steps[turn % 4], sizeof(steps[0]));
}

static void step(enum edit_kind kind, unsigned flags, int64_t number, const char *text)
{
    const struct edit_step next = {
        .kind = kind, .flags = flags, .number = number, .text = slice_text(text)};

    edit_put(&program, &next);
}

static void command(const char *name, const char *argument)
{
    const struct slice args[] = {slice_text(name), slice_text("k"), slice_text(argument)};
    uint8_t text[256];
    struct writer out = writer_over(text, sizeof text);

    redis_call_put(&out, args, argument[0] ? 3 : 2);
    edit_put(&program, &(struct edit_step){.kind = EDIT_CALL, .text = writer_done(&out)});
}

static enum status make(void)
{
    struct redis_edit edit = {.steps = writer_done(&program), .wall_ms = NOW, .alloc = room};
    struct dot dot = {CRDT_SHOWN_ACTOR, crdt_object_stamp_max(&object) + 10};
    enum status status;

    turn++;
    assert_true(redis_steps_are_valid(edit.steps));
    buffer_close(&told);
    buffer_init(&told, 4096);
    status = redis_edit(&object, &dot, &edit, &told);
    answers = reader_over(slice_of(told.data, told.size));
    return status;
}

static void hears(enum edit_answer_kind kind, int64_t number, const char *text)
{
    struct edit_answer answer = edit_take_answer(&answers);

    assert_int_equal(answer.kind, kind);
    assert_int_equal(answer.number, number);
    assert_true(slice_equal(answer.text, slice_text(text)));
}

TEST(test_conditions)
{
    crdt_object_clear(&object);
    begin();
    step(EDIT_IF_EXISTS, EDIT_NX, 0, "");
    step(EDIT_SET, EDIT_TTL, 100, "mine");
    assert_int_equal(make(), STATUS_OK);
    hears(ANSWER_NUMBER, 1, "");
    assert_int_equal(object.values[0].expires, NOW + 100);
    for (unsigned i = 0; i < 2; i++) {
        begin();
        step(EDIT_IF_TEXT, 0, 0, i ? "mine" : "theirs");
        step(EDIT_DELETE, 0, 0, "");
        assert_int_equal(make(), i ? STATUS_OK : STATUS_NOT_MODIFIED);
        hears(i ? ANSWER_NUMBER : ANSWER_STOP, i, "");
        assert_true(reader_is_done(&answers));
    }
    assert_int_equal(object.values[0].kind, CRDT_TOMBSTONE);
    begin();
    step(EDIT_IF_REVISION, 0, (int64_t)object.values[0].stamp + 1, "");
    assert_int_equal(make(), STATUS_NOT_MODIFIED);
    hears(ANSWER_STOP, 0, "");
}

TEST(test_commands_among_steps)
{
    crdt_object_clear(&object);
    begin();
    command("incr", "");
    command("lpush", "x"); /* fails, and the others are made */
    command("append", "y");
    step(EDIT_GET, 0, 0, "");
    assert_int_equal(make(), STATUS_OK);
    hears(ANSWER_TEXT, 0, ":1\r\n");
    assert_memory_equal(edit_take_answer(&answers).text.data, "-WRONGTYPE", 10);
    hears(ANSWER_TEXT, 0, ":2\r\n");
    hears(ANSWER_TEXT, 0, "1y");
}

/* Returns whether the RESP3 reply to a command matches `expected`. */
static bool matches(const struct slice *args, uint32_t count, unsigned flags, const char *expected)
{
    uint8_t text[256];
    struct writer out = writer_over(text, sizeof text);

    begin();
    redis_call_put(&out, args, count);
    edit_put(&program, &(struct edit_step){.kind = EDIT_CALL,
                                           .flags = EDIT_RESP3 | EDIT_QUIET,
                                           .text = writer_done(&out)});
    step(EDIT_IF_REPLY, flags, 0, expected);
    step(EDIT_ROLLBACK, 0, 0, "");
    (void)make();
    return reader_left(&answers) == 0;
}

TEST(test_scores_and_statuses_match_by_value)
{
    const struct slice score[] = {slice_text("zincrby"), slice_text("k"), slice_text("2"),
                                  slice_text("m")};
    const struct slice type[] = {slice_text("type"), slice_text("k")};

    crdt_object_clear(&object);
    assert_true(matches(score, 4, EDIT_BY_VALUE, ":2\r\n"));
    assert_true(matches(score, 4, EDIT_BY_VALUE, "$3\r\n2.0\r\n"));
    assert_false(matches(score, 4, EDIT_BY_VALUE, ",2.5\r\n"));
    assert_false(matches(score, 4, EDIT_BY_VALUE, "_\r\n"));
    assert_true(matches(type, 2, EDIT_BY_VALUE, "$4\r\nnone\r\n"));
    assert_false(matches(type, 2, EDIT_BY_VALUE, "$4\r\nzset\r\n"));
    assert_false(matches(type, 2, 0, "$4\r\nnone\r\n"));
}

TEST(test_what_is_forgotten)
{
    crdt_object_clear(&object);
    begin();
    step(EDIT_CLOCK, 0, 5000, "");
    command("set", "v");
    command("get", "");
    step(EDIT_ROLLBACK, 0, 0, "");
    assert_int_equal(make(), STATUS_NOT_MODIFIED);
    hears(ANSWER_TEXT, 0, "+OK\r\n");
    hears(ANSWER_TEXT, 0, "$1\r\nv\r\n");
    assert_int_equal(object.value_count, 0);
}

TEST(test_other_types_are_left_alone)
{
    struct crdt_update update = {.type = CRDT_COUNTER, .arg = slice_of("\0\0\0\0\0\0\0\1", 8)};
    uint8_t bytes[CRDT_UPDATE_ROOM];

    crdt_object_clear(&object);
    assert_int_equal(
        crdt_object_update(&object, NULL, &(struct dot){CRDT_SHOWN_ACTOR, 5}, &update, bytes),
        STATUS_OK);
    begin();
    command("incr", "");
    assert_int_equal(make(), STATUS_TYPE);
    assert_int_equal(object.values[0].stamp, 5);
    assert_false(redis_steps_are_valid(SLICE_NONE));
    assert_false(redis_steps_are_valid(slice_text("\1\1\1")));
    buffer_close(&told);
}
