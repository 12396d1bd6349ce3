/* redis_type.c: Redis values as a value type of strong keys (value_type.h). */
#include "program/redis_run.h"
#include "redis_open_value.h"

static struct redis_edit type_edit(const struct value_call *call)
{
    return (struct redis_edit){.steps = call->steps,
                               .chunks = call->chunks,
                               .wall_ms = call->wall_ms,
                               .default_expiry = call->default_expiry,
                               .seed = call->seed,
                               .plain_max = call->plain_max,
                               .events = call->events,
                               .was_absent = call->was_absent,
                               .expired_fields = call->expired_parts,
                               .open = call->open,
                               .alloc = call->alloc,
                               .context = call->context};
}

static enum status type_apply(struct crdt_object *object, const struct dot *dot,
                              const struct value_call *call, struct buffer *answers)
{
    struct redis_edit edit = type_edit(call);
    struct redis_cache *cache = redis_cache_of(call);

    edit.work = cache ? &cache->work : NULL;
    edit.lacks_large_entry = cache ? &cache->lacks_large_entry : NULL;
    edit.restored = cache ? cache->restored : SLICE_NONE;
    return redis_edit(object, dot, &edit, answers);
}

static enum status type_inline_chunks(const struct value_call *call, struct slice *body,
                                      size_t size_max)
{
    struct redis_edit edit = type_edit(call);

    return redis_inline_chunks(&edit, body, size_max);
}

static bool type_replay(const struct value_call *call, struct slice changes, struct slice *body)
{
    struct redis_edit edit = type_edit(call);

    return redis_change_replay(&edit, changes, body);
}

static struct slice type_encode(const struct value_call *call, struct slice summary)
{
    struct redis_edit edit = type_edit(call);

    return redis_is_summary(summary) ? redis_open_encode(&edit) : summary;
}

static bool type_load(const struct value_call *call)
{
    struct redis_edit edit = type_edit(call);

    return redis_open_load(&edit);
}

const struct value_ops redis_value_type = {.kind = CRDT_REDIS,
                                           .is_valid = redis_steps_are_valid,
                                           .is_read_only = redis_steps_only_read,
                                           .apply = type_apply,
                                           .run = redis_run,
                                           .abandon = redis_run_abandon,
                                           .wants_used = program_wants_used,
                                           .put_used = program_put_used,
                                           .is_one_command = program_is_one_command,
                                           .take_reply = program_take_one_reply,
                                           .weight = redis_weight,
                                           .next_expiry = redis_next_expiry,
                                           .has_chunks = redis_has_chunks,
                                           .list_chunks = redis_list_chunks,
                                           .inline_chunks = type_inline_chunks,
                                           .savepoint = redis_change_savepoint,
                                           .rollback = redis_change_rollback,
                                           .changes = redis_change_pending,
                                           .commit = redis_change_commit,
                                           .lend = redis_change_lend,
                                           .patches = redis_change_patches,
                                           .replay = type_replay,
                                           .encode = type_encode,
                                           .load = type_load,
                                           .encoded_size = redis_open_encoded_size,
                                           .memory = redis_open_memory,
                                           .close = redis_open_close,
                                           .free_cache = redis_cache_delete};
