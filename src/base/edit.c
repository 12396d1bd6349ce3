/* edit.c: steps and answers as bytes.
 *
 *   step     kind u8 | flags u16 | number u64 | size u32 | text
 *   answer   kind u8 [| number u64, TEXT: size u32 | text]; numbers up to 127 are 128 + number */
#include "edit.h"

#include "bounds.h"

#define SMALL 128u

void edit_put(struct writer *out, const struct edit_step *step)
{
    write_u8(out, (uint8_t)step->kind);
    write_u16(out, (uint16_t)step->flags);
    write_u64(out, (uint64_t)step->number);
    write_u32(out, (uint32_t)step->text.size);
    write_slice(out, step->text);
}

bool edit_append(struct buffer *steps, const struct edit_step *step)
{
    struct writer out = buffer_writer(steps, EDIT_STEP_SIZE + step->text.size);

    edit_put(&out, step);
    steps->size += out.size;
    return out.data != NULL;
}

struct edit_step edit_take(struct reader *in)
{
    struct edit_step step = {.kind = (enum edit_kind)read_u8(in)};

    step.flags = read_u16(in);
    step.number = (int64_t)read_u64(in);
    step.text = read_slice(in, read_u32(in));
    if (step.kind == 0 || step.kind >= EDIT_KINDS)
        in->is_bad = true;
    return step;
}

void edit_put_answer(struct writer *out, const struct edit_answer *answer)
{
    if (answer->kind == ANSWER_NUMBER && answer->number >= 0 && answer->number < SMALL) {
        write_u8(out, (uint8_t)(SMALL + answer->number));
        return;
    }
    write_u8(out, (uint8_t)answer->kind);
    if (answer->kind == ANSWER_NUMBER)
        write_u64(out, (uint64_t)answer->number);
    if (answer->kind == ANSWER_TEXT) {
        write_u32(out, (uint32_t)answer->text.size);
        write_slice(out, answer->text);
    }
}

struct edit_answer edit_take_answer(struct reader *in)
{
    uint8_t kind = read_u8(in);
    struct edit_answer answer = {.kind = (enum edit_answer_kind)kind};

    if (kind >= SMALL)
        return (struct edit_answer){.kind = ANSWER_NUMBER, .number = kind - SMALL};
    if (kind == ANSWER_NUMBER)
        answer.number = (int64_t)read_u64(in);
    if (kind == ANSWER_TEXT)
        answer.text = read_slice(in, read_u32(in));
    if (kind >= ANSWER_KINDS)
        in->is_bad = true;
    return answer;
}

void edit_put_value(struct writer *out, const struct edit_value *value)
{
    write_u64(out, value->revision);
    write_u8(out, value->kind);
    write_u8(out, value->has_body);
    if (!value->has_body)
        return;
    write_u64(out, value->expires);
    write_u16(out, (uint16_t)value->meta.size);
    write_slice(out, value->meta);
    write_slice(out, value->body);
}

bool edit_take_value(struct slice bytes, struct edit_value *value)
{
    struct reader in = reader_over(bytes);

    *value = (struct edit_value){.revision = read_u64(&in)};
    value->kind = read_u8(&in);
    value->has_body = read_u8(&in);
    if (value->has_body) {
        value->expires = read_u64(&in);
        value->meta = read_slice(&in, read_u16(&in));
        value->body = read_slice(&in, reader_left(&in));
    }
    return reader_is_done(&in) && value->meta.size <= META_SIZE_MAX;
}
