/* node_value.c: helpers for working with values through the node's value type (value_type.h). */
#include "files.h"
#include "node_core_impl.h"

struct blob *node_object_blob(const struct crdt_object *object)
{
    struct blob *bytes = blob_new(crdt_object_size(object));
    struct writer out;

    ensure(bytes);
    out = writer_over(bytes->data, bytes->size);
    if (crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    return bytes;
}

void node_task_answer(struct node_task *task, struct slice answers, uint64_t revision)
{
    SCRATCH struct crdt_object shown;
    struct crdt_value value = {.kind = CRDT_VALUE};

    crdt_object_clear(&shown);
    if (answers.size > ANSWERS_SIZE_MAX ||
        crdt_object_write(&shown, NULL, CRDT_SHOWN_ACTOR, revision, &value) != STATUS_OK)
        ensure_unreachable();       /* answers have a bound */
    shown.values[0].body = answers; /* which is above that of a stored value */
    shown.values[0].body_size = (uint32_t)answers.size;
    blob_drop(&task->object);
    task->object = node_object_blob(&shown);
}

struct slice node_value_body(const struct node *node, const struct crdt_object *object)
{
    return object->value_count == 1 && object->values[0].kind == node->value_type->kind
               ? object->values[0].body
               : SLICE_NONE;
}

bool node_value_has_chunks(const struct node *node, const struct crdt_object *object)
{
    return node->value_type->has_chunks(node_value_body(node, object));
}

bool node_value_is_volatile(const struct node *node, const struct crdt_object *object)
{
    struct slice body = node_value_body(node, object);

    return body.size < STORE_BODY_MIN && node->value_type->next_expiry(body) != 0;
}

bool node_value_is_manifest(const struct crdt_object *object)
{
    const struct crdt_value *value = object->values;

    return object->value_count == 1 && value->kind == CRDT_VALUE &&
           value->actor == CRDT_SHOWN_ACTOR && file_value_is_manifest(value->meta);
}

bool node_value_survives_erase(const struct node *node, struct slice ns, struct slice key,
                               bool with_chunks)
{
    if (file_key_is_setting(key))
        return node_history_is_set(node, ns);
    return !with_chunks && file_key_is_internal(key) && node_is_ordered(node, ns);
}

enum status node_value_apply(const struct node *node, struct crdt_object *object,
                             const struct dot *dot, const struct value_call *call,
                             struct buffer *answers)
{
    if (node_value_is_manifest(object) && !file_steps_are_own(call->steps))
        return STATUS_TYPE;
    return node->value_type->apply(object, dot, call, answers);
}

static void *value_alloc(void *effects, size_t size)
{
    return effects_writer(effects, size).data;
}

struct value_call node_value_call(struct node *node, uint64_t wall_ms)
{
    return (struct value_call){.wall_ms = wall_ms,
                               .plain_max = node->config.plain_max,
                               .cache = &node->state.io->value_cache,
                               .alloc = value_alloc,
                               .context = node->fx};
}

uint64_t node_value_expiry(const struct node *node, struct slice ns, uint64_t wall_ms)
{
    struct space_settings settings;

    node_space_settings(node, ns, &settings);
    return settings.ttl_ms > 0 ? wall_ms + settings.ttl_ms : 0;
}
