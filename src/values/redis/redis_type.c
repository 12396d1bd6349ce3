/* redis_type.c: Redis values as a value type of strong keys (value_type.h). */
#include "redis_run.h"

static struct redis_edit type_edit(const struct value_call *call)
{
    return (struct redis_edit){.steps = call->steps,
                               .chunks = call->chunks,
                               .wall_ms = call->wall_ms,
                               .clock = call->clock,
                               .default_expiry = call->default_expiry,
                               .seed = call->seed,
                               .events = call->events,
                               .was_absent = call->was_absent,
                               .script_calls = call->script_calls,
                               .expired_fields = call->expired_parts,
                               .alloc = call->alloc,
                               .context = call->context};
}

static enum status type_apply(struct crdt_object *object, const struct dot *dot,
                              const struct value_call *call, struct buffer *answers)
{
    struct redis_edit edit = type_edit(call);
    struct redis_cache *cache = redis_cache_of(call);

    edit.texts = cache ? cache->code : NULL;
    edit.work = cache ? &cache->work : NULL;
    return redis_edit(object, dot, &edit, answers);
}

static enum status type_inline_chunks(const struct value_call *call, struct slice *body,
                                      size_t size_max)
{
    struct redis_edit edit = type_edit(call);

    return redis_inline_chunks(&edit, body, size_max);
}

/* DRAFTED is like DUMP, but refuses values that have chunks or exceed VALUE_COPY_MAX. */
static bool type_put_export(struct buffer *steps, struct slice key)
{
    const struct slice dump[] = {slice_text("drafted"), key};
    const struct slice expiry[] = {slice_text("pexpiretime"), key};

    return redis_step_put(steps, EDIT_CALL, false, dump, 2) &&
           redis_step_put(steps, EDIT_CALL, false, expiry, 2);
}

/* Returns the payload of the next reply, which is one line or a bulk string. */
static struct slice type_take_reply(struct reader *in)
{
    struct slice text = edit_take_answer(in).text;
    const uint8_t *end = text.size > 0 ? memchr(text.data, '\n', text.size) : NULL;
    size_t line = end ? (size_t)(end - text.data) + 1 : 0;

    if (line < 4)
        return SLICE_NONE;
    return text.data[0] == '$' && text.size > line + 2
               ? slice_of(text.data + line, text.size - line - 2)
               : slice_of(text.data + 1, line - 3);
}

static bool type_import(struct crdt_object *object, const struct dot *dot,
                        const struct value_call *call, struct slice key, struct slice answers)
{
    struct reader in = reader_over(answers);
    struct slice value = type_take_reply(&in), expiry = type_take_reply(&in);
    const struct slice args[] = {slice_text("restore"), key,
                                 expiry.size > 0 && expiry.data[0] != '-' ? expiry
                                                                          : slice_text("0"),
                                 value, slice_text("ABSTTL")};
    struct redis_edit edit = type_edit(call);
    struct buffer steps = {.max = VALUE_SIZE_MAX + REDIS_ARG_SIZE * 8},
                  reply = {.max = VALUE_SIZE_MAX};
    bool is_restored = false;

    crdt_object_clear(object);
    if (value.size == 2 && value.data[0] == '-') /* $-1: the key does not exist */
        return true;
    if (value.size > 0 && redis_step_put(&steps, EDIT_CALL, false, args, 5)) {
        /* The object may point into the steps, so they must live as long as it does. */
        edit.steps = slice_of(
            memcpy(call->alloc(call->context, steps.size), steps.data, steps.size), steps.size);
        is_restored = redis_edit(object, dot, &edit, &reply) == STATUS_OK;
    }
    buffer_close(&steps);
    buffer_close(&reply);
    return is_restored;
}

const struct value_ops redis_value_type = {.kind = CRDT_REDIS,
                                           .is_valid = redis_steps_are_valid,
                                           .is_read_only = redis_steps_only_read,
                                           .apply = type_apply,
                                           .run = redis_run,
                                           .weight = redis_weight,
                                           .next_expiry = redis_next_expiry,
                                           .has_chunks = redis_has_chunks,
                                           .list_chunks = redis_list_chunks,
                                           .inline_chunks = type_inline_chunks,
                                           .put_export = type_put_export,
                                           .import = type_import,
                                           .free_cache = redis_cache_delete};
