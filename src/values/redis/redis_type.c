/* redis_type.c: Redis values as a value type of strong keys (value_type.h). */
#include "program/redis_run.h"

static struct redis_edit type_edit(const struct value_call *call)
{
    return (struct redis_edit){.steps = call->steps,
                               .chunks = call->chunks,
                               .wall_ms = call->wall_ms,
                               .default_expiry = call->default_expiry,
                               .seed = call->seed,
                               .events = call->events,
                               .was_absent = call->was_absent,
                               .expired_fields = call->expired_parts,
                               .alloc = call->alloc,
                               .context = call->context};
}

static enum status type_apply(struct crdt_object *object, const struct dot *dot,
                              const struct value_call *call, struct buffer *answers)
{
    struct redis_edit edit = type_edit(call);
    struct redis_cache *cache = redis_cache_of(call);

    edit.work = cache ? &cache->work : NULL;
    return redis_edit(object, dot, &edit, answers);
}

static enum status type_inline_chunks(const struct value_call *call, struct slice *body,
                                      size_t size_max)
{
    struct redis_edit edit = type_edit(call);

    return redis_inline_chunks(&edit, body, size_max);
}

const struct value_ops redis_value_type = {.kind = CRDT_REDIS,
                                           .is_valid = redis_steps_are_valid,
                                           .is_read_only = redis_steps_only_read,
                                           .apply = type_apply,
                                           .run = redis_run,
                                           .abandon = redis_run_abandon,
                                           .wants_used = program_wants_used,
                                           .put_used = program_put_used,
                                           .weight = redis_weight,
                                           .next_expiry = redis_next_expiry,
                                           .has_chunks = redis_has_chunks,
                                           .list_chunks = redis_list_chunks,
                                           .inline_chunks = type_inline_chunks,
                                           .free_cache = redis_cache_delete};
