/* edit_test.c: steps and answers come out as they went in; bytes from outside are doubted. */
#include "test.h"

#include "edit.h"

TEST(test_steps)
{
    static uint8_t room[256];
    struct writer out = writer_over(room, sizeof(room));
    const struct edit_step steps[] = {
        {.kind = EDIT_CLOCK, .number = -5},
        {.kind = EDIT_SET, .flags = EDIT_NX | EDIT_TTL, .number = 9, .text = slice_text("value")},
        {.kind = EDIT_CALL, .flags = EDIT_QUIET, .number = INT64_MIN},
    };
    struct reader in;

    for (unsigned i = 0; i < 3; i++)
        edit_put(&out, &steps[i]);
    assert_int_equal(out.size, 3 * EDIT_STEP_SIZE + 5);
    in = reader_over(writer_done(&out));
    for (unsigned i = 0; i < 3; i++) {
        struct edit_step step = edit_take(&in);

        assert_int_equal(step.kind, steps[i].kind);
        assert_int_equal(step.flags, steps[i].flags);
        assert_int_equal(step.number, steps[i].number);
        assert_true(slice_equal(step.text, steps[i].text));
    }
    assert_true(reader_is_done(&in));
    room[0] = EDIT_KINDS;
    in = reader_over(writer_done(&out));
    (void)edit_take(&in);
    assert_true(in.is_bad);
}

TEST(test_answers)
{
    static const int64_t numbers[] = {0, 127, 128, -1, INT64_MAX, INT64_MIN};
    uint8_t room[128];
    struct writer out = writer_over(room, sizeof(room));
    struct edit_answer answer = {.kind = ANSWER_TEXT, .text = slice_text("text")};
    struct reader in;

    for (unsigned i = 0; i < 6; i++)
        edit_put_answer(&out, &(struct edit_answer){.kind = ANSWER_NUMBER, .number = numbers[i]});
    assert_int_equal(out.size, 2 + 4 * EDIT_ANSWER_SIZE); /* most sums are short */
    edit_put_answer(&out, &answer);
    edit_put_answer(&out, &(struct edit_answer){.kind = ANSWER_STOP});
    in = reader_over(writer_done(&out));
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(edit_take_answer(&in).number, numbers[i]);
    answer = edit_take_answer(&in);
    assert_true(answer.kind == ANSWER_TEXT && slice_equal(answer.text, slice_text("text")));
    assert_int_equal(edit_take_answer(&in).kind, ANSWER_STOP);
    assert_true(reader_is_done(&in));
    in = reader_over(slice_text("\x7f"));
    (void)edit_take_answer(&in);
    assert_true(in.is_bad);
}
