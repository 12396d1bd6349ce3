/* redis_edit.c: steps that change one value, made as one (edit.h). They are for keys with one
 * order: one value, and nobody else who changes it meanwhile (docs/internals/order.md#edits). The
 * value is read where it lies; what a step writes lies in room of the caller's. */
#include "ensure.h"
#include "op.h"
#include "redis_open_value.h"

struct edit_work {
    struct redis_call call;
    struct redis_value value, before; /* as it was when the steps began */
    struct redis_edit edit;           /* with the time as steps have it */
    struct buffer reply;              /* to the step at hand */
    struct edit_answer answer;
    uint64_t held_until; /* wall ms up to which the tombstone is not collected; 0: no such wish */
    struct slice tombstone_meta;
    const void *savepoint; /* of an open value, from before the steps */
    enum status status;
};

bool redis_steps_are_valid(struct slice steps)
{
    struct reader in = reader_over(steps);

    while (reader_left(&in) > 0) {
        struct edit_step step = edit_take(&in);

        if (step.kind == EDIT_CALL && !redis_call_is_sound(step.text))
            return false;
        if (step.kind == EDIT_META && step.text.size > META_SIZE_MAX)
            return false;
    }
    return reader_is_done(&in) && steps.size > 0;
}

bool redis_steps_only_read(struct slice steps)
{
    struct reader in = reader_over(steps);
    bool is_reading = true;

    while (is_reading && reader_left(&in) > 0) {
        struct edit_step step = edit_take(&in);

        is_reading = step.kind == EDIT_GET || step.kind == EDIT_EXPORT ||
                     step.kind == EDIT_ROLLBACK ||
                     (step.kind >= EDIT_IF_TEXT && step.kind <= EDIT_IF_REVISION) ||
                     step.kind == EDIT_CLOCK || step.kind == EDIT_IF_REPLY ||
                     (step.kind == EDIT_CALL && !redis_call_writes(step.text));
    }
    return is_reading;
}

/* --- steps. Each sets the answer. */

static bool edit_is_string(struct edit_work *work)
{
    if (work->value.type != REDIS_NONE && work->value.type != REDIS_STRING)
        work->status = STATUS_TYPE;
    return work->value.type == REDIS_STRING;
}

static void edit_get(struct edit_work *work, const struct edit_step *step)
{
    (void)step;
    if (edit_is_string(work))
        work->answer = (struct edit_answer){.kind = ANSWER_TEXT, .text = work->value.body};
}

static void edit_set(struct edit_work *work, const struct edit_step *step)
{
    if (work->value.type != REDIS_LONG_STRING)
        (void)edit_is_string(work);
    work->value.was_absent |= work->value.type == REDIS_NONE;
    redis_drop(&work->call);
    redis_put(&work->call, REDIS_STRING, step->text);
    redis_event_add(&work->call, KEY_EVENT_SET);
    if (step->flags & EDIT_TTL) {
        redis_until(&work->call, redis_end(&work->call, step->number));
        redis_event_add(&work->call, KEY_EVENT_EXPIRE);
    }
    work->answer = (struct edit_answer){.kind = ANSWER_NUMBER, .number = 1};
}

static void edit_meta(struct edit_work *work, const struct edit_step *step)
{
    if (!edit_is_string(work) && !(step->flags & EDIT_TOMBSTONE && work->value.type == REDIS_NONE))
        return;
    if (work->value.type == REDIS_NONE)
        work->tombstone_meta = step->text;
    else
        work->value.meta = step->text;
    work->value.expires = step->flags & EDIT_EXPIRY ? (uint64_t)step->number : work->value.expires;
    work->value.is_changed = true;
}

static void edit_delete(struct edit_work *work, const struct edit_step *step)
{
    if (step->flags & EDIT_TTL) {
        work->held_until = redis_end(&work->call, step->number);
        work->value.event_count = 0; /* WATCH has set the key only to leave this tombstone */
    } else if (work->value.type != REDIS_NONE) {
        redis_event_add(&work->call, KEY_EVENT_DEL);
    }
    work->answer =
        (struct edit_answer){.kind = ANSWER_NUMBER, .number = work->value.type != REDIS_NONE};
    redis_drop(&work->call);
}

static void edit_if_text(struct edit_work *work, const struct edit_step *step)
{
    if (!edit_is_string(work) || !slice_equal(work->value.body, step->text))
        work->answer.kind = ANSWER_STOP;
}

static void edit_if_there(struct edit_work *work, const struct edit_step *step)
{
    if ((work->value.type != REDIS_NONE) == ((step->flags & EDIT_NX) != 0))
        work->answer.kind = ANSWER_STOP;
}

static void edit_if_revision(struct edit_work *work, const struct edit_step *step)
{
    if (work->value.revision != (uint64_t)step->number)
        work->answer.kind = ANSWER_STOP;
}

#define COMMAND_WORK 30u /* units (script.h), apart from the command's visits */

static void edit_call(struct edit_work *work, const struct edit_step *step)
{
    enum key_event event =
        (uint64_t)step->number < KEY_EVENT_COUNT ? (enum key_event)step->number : KEY_EVENT_LOST;

    if (step->flags & EDIT_EVENT) {
        work->call.reported = &event;
    } else if (step->number != 0) { /* it draws the same numbers alone and among other steps */
        work->edit.seed = (uint64_t)step->number;
        work->call.changes = work->call.samples = 0;
    }
    work->call.is_resp3 = (step->flags & EDIT_RESP3) != 0;
    redis_call_read(&work->call, step->text);
    work->value.visits = 0;
    redis_call_make(&work->call);
    if (work->edit.work)
        *work->edit.work += COMMAND_WORK + work->value.visits;
    work->call.reported = NULL;
    work->answer = (struct edit_answer){.kind = ANSWER_TEXT, .text = buffer_slice(&work->reply)};
}

static void edit_export(struct edit_work *work, const struct edit_step *step)
{
    const struct redis_value *now = &work->value;
    struct edit_value value = {.revision = now->revision};
    struct writer out;

    if (now->type != REDIS_NONE)
        value.kind = now->type == REDIS_STRING ? CRDT_VALUE : CRDT_REDIS;
    if (value.kind && !(step->flags & EDIT_NX) && now->revision != (uint64_t)step->number) {
        value = (struct edit_value){now->revision, value.kind, true,
                                    now->expires,  now->meta,  redis_body(&work->call, now)};
    }
    out = buffer_writer(&work->reply, EDIT_VALUE_SIZE + value.meta.size + value.body.size);
    edit_put_value(&out, &value);
    work->call.is_too_long |= out.is_full;
    work->answer = (struct edit_answer){.kind = ANSWER_TEXT, .text = slice_of(out.data, out.size)};
}

static void edit_import(struct edit_work *work, const struct edit_step *step)
{
    struct edit_value value;

    if (!edit_take_value(step->text, &value) || !value.has_body ||
        (value.kind != CRDT_VALUE && redis_type_of(value.body) == REDIS_NONE)) {
        work->status = STATUS_BAD;
        return;
    }
    work->value.was_absent |= work->value.type == REDIS_NONE;
    redis_drop(&work->call);
    redis_put(&work->call, value.kind == CRDT_VALUE ? REDIS_STRING : redis_type_of(value.body),
              value.body);
    work->value.meta = value.meta;
    work->value.expires = value.expires;
    redis_event_add(&work->call, KEY_EVENT_RESTORE);
}

static void edit_clock(struct edit_work *work, const struct edit_step *step)
{
    work->edit.wall_ms = work->edit.seed = (uint64_t)step->number;
}

static void edit_expire(struct edit_work *work, const struct edit_step *step)
{
    (void)step;
    hash_expire(&work->call, true);
    work->answer = (struct edit_answer){.kind = ANSWER_NUMBER,
                                        .number = (int64_t)hash_next_expiry(&work->value)};
}

static void edit_forget(struct edit_work *work, const struct edit_step *step)
{
    (void)step;
    work->value = work->before;
    if (work->value.open)
        redis_change_rollback(*work->value.open, work->savepoint);
}

/* Returns the contents of a RESP reply that is a string or a number. */
static struct slice edit_contents(struct slice reply)
{
    const uint8_t *line_end = reply.size > 2 ? memchr(reply.data, '\n', reply.size) : NULL;
    size_t from = line_end && reply.data[0] == '$' ? (size_t)(line_end - reply.data) + 1 : 1;

    return reply.size >= from + 2 ? slice_of(reply.data + from, reply.size - from - 2) : SLICE_NONE;
}

static bool edit_is_expected(struct slice said, const struct edit_step *step)
{
    double score, expected;

    if (step->flags & EDIT_NX)
        return !slice_has_prefix(said, slice_text("-"));
    if (step->flags & EDIT_BY_VALUE && slice_has_prefix(said, slice_text("+")))
        return slice_equal(edit_contents(said), edit_contents(step->text));
    if (step->flags & EDIT_BY_VALUE && slice_has_prefix(said, slice_text(",")))
        return redis_double(edit_contents(said), &score) &&
               redis_double(edit_contents(step->text), &expected) && score == expected;
    return slice_equal(said, step->text);
}

static void edit_if_said(struct edit_work *work, const struct edit_step *step)
{
    if (edit_is_expected(buffer_slice(&work->reply), step))
        return;
    edit_forget(work, step);
    work->answer.kind = ANSWER_STOP;
}

static const struct {
    void (*make)(struct edit_work *work, const struct edit_step *step);
    bool is_silent; /* unless it stops */
} EDITS[EDIT_KINDS] = {
    [EDIT_GET] = {edit_get, false},           [EDIT_SET] = {edit_set, false},
    [EDIT_DELETE] = {edit_delete, false},     [EDIT_IF_TEXT] = {edit_if_text, true},
    [EDIT_IF_EXISTS] = {edit_if_there, true}, [EDIT_IF_REVISION] = {edit_if_revision, true},
    [EDIT_CALL] = {edit_call, false},         [EDIT_EXPORT] = {edit_export, false},
    [EDIT_ROLLBACK] = {edit_forget, true},    [EDIT_CLOCK] = {edit_clock, true},
    [EDIT_IF_REPLY] = {edit_if_said, true},   [EDIT_META] = {edit_meta, true},
    [EDIT_EXPIRE] = {edit_expire, false},     [EDIT_IMPORT] = {edit_import, true},
};

/* --- the value */

static struct redis_value edit_value(const struct crdt_object *object, uint64_t wall_ms)
{
    const struct crdt_value *value = &object->values[0];
    struct redis_value found = {.type = REDIS_NONE};

    if (object->value_count == 0)
        return found;
    found.revision = value->stamp > 1 ? value->stamp : 0; /* 1: no owner had heard of it */
    if (!crdt_value_is_live(object, value, wall_ms))
        return found;
    found.type = value->kind == CRDT_VALUE ? REDIS_STRING : REDIS_TYPES;
    if (value->kind == CRDT_REDIS && redis_type_of(value->body) != REDIS_NONE)
        found.type = redis_type_of(value->body);
    found.body = value->body;
    found.meta = value->meta;
    found.expires = value->expires;
    return found;
}

static enum status edit_write(struct crdt_object *object, const struct dot *dot,
                              const struct edit_work *work)
{
    const struct redis_value *made = &work->value;
    struct crdt_value value = {
        .kind = CRDT_TOMBSTONE, .meta = work->tombstone_meta, .expires = work->held_until};

    if (made->type != REDIS_NONE)
        value = (struct crdt_value){.kind = made->type == REDIS_STRING ? CRDT_VALUE : CRDT_REDIS,
                                    .meta = made->meta,
                                    .body = made->body,
                                    .body_size = (uint32_t)made->body.size,
                                    .expires = made->expires};
    return crdt_object_write(object, NULL, dot->actor, dot->stamp, &value);
}

static bool edit_answer(struct edit_work *work, struct buffer *answers)
{
    size_t size = EDIT_ANSWER_SIZE + work->answer.text.size;
    uint8_t *room = buffer_reserve(answers, size);
    struct writer out = writer_over(room, room ? size : 0);

    edit_put_answer(&out, &work->answer);
    answers->size += out.size;
    return !out.is_full;
}

static void edit_steps(struct edit_work *work, struct slice steps, struct buffer *answers)
{
    struct reader in = reader_over(steps);

    while (reader_left(&in) > 0 && work->status == STATUS_OK && work->answer.kind < ANSWER_STOP) {
        struct edit_step step = edit_take(&in);

        if (step.kind != EDIT_IF_REPLY)
            work->reply.size = 0;
        /* A quiet step may repeat a command of a program, whose reply had the larger limit. */
        if (step.flags & EDIT_QUIET || answers->max > ANSWERS_SIZE_MAX)
            work->reply.max = EDGE_REPLY_MAX;
        work->answer = (struct edit_answer){.kind = ANSWER_NOTHING};
        EDITS[step.kind].make(work, &step);
        if (work->call.is_too_long || /* the command has stopped reading chunks */
            (((!(step.flags & EDIT_QUIET) && !EDITS[step.kind].is_silent) ||
              work->answer.kind >= ANSWER_STOP) &&
             !edit_answer(work, answers)))
            work->status = STATUS_TOO_LARGE;
    }
}

enum status redis_edit(struct crdt_object *object, const struct dot *dot,
                       const struct redis_edit *edit, struct buffer *answers)
{
    struct edit_work work = {
        .edit = *edit, .value = edit_value(object, edit->wall_ms), .status = STATUS_OK};

    ensure(object->value_count <= 1);
    if (work.value.type == REDIS_TYPES)
        return STATUS_TYPE;
    buffer_init(&work.reply, ANSWERS_SIZE_MAX);
    work.call = (struct redis_call){.edit = &work.edit, .value = &work.value, .reply = &work.reply};
    if (edit->open) {
        redis_open_attach(&work.value, edit->open);
        work.savepoint = redis_change_savepoint(*edit->open);
    }
    work.before = work.value;
    if (edit->chunks)
        edit->chunks->is_missing = false;
    edit_steps(&work, edit->steps, answers);
    if (work.status == STATUS_OK && work.value.is_changed && !edit->open)
        work.value.body = redis_body_to_store(&work.call);
    else if (work.status == STATUS_OK && work.value.is_changed && !redis_change_finish(&work.call))
        work.status = STATUS_CORRUPT;
    if (edit->chunks && edit->chunks->is_missing)
        work.status = STATUS_COLD;
    buffer_close(&work.reply);
    if (edit->open && (work.status != STATUS_OK || !work.value.is_changed))
        redis_change_rollback(*edit->open, work.savepoint);
    if (work.status != STATUS_OK)
        return work.status;
    if (edit->work && work.value.is_changed && work.value.body.data != work.before.body.data)
        *edit->work += work.value.body.size / 256; /* it may have been copied */
    if (edit->expired_fields && work.value.is_changed)
        *edit->expired_fields += work.value.expired_fields;
    if (edit->events)
        edit->events->count = work.value.event_count;
    if (edit->was_absent)
        *edit->was_absent = work.value.was_absent;
    return work.value.is_changed ? edit_write(object, dot, &work) : STATUS_NOT_MODIFIED;
}
