/* node_erase_observe.c: builds the causal context with which a job deletes a large set or map
 * (docs/internals/deletion.md#deletion-jobs).
 *
 * Before the client gets its reply, a sweep reads all remaining rows, and notes each actor's latest
 * timestamp. An actor's timestamps rise from row to row, so this version vector covers no later
 * write. The sweep itself removes the rows for which that is not true. */
#include "node_collections_impl.h"

/* A counter and a HyperLogLog include their old state after an update. Odd timestamps and those of
 * reserved actors rise only within a row, and a coordinator rejects one that is far ahead. */
static bool observe_can_cover(struct node *node, const struct crdt_value *value)
{
    return value->kind != CRDT_COUNTER && value->kind != CRDT_HLL && value->stamp % 2 == 0 &&
           value->actor < CRDT_BALLOT_ACTOR &&
           crdt_stamp_ms(value->stamp) < node_wall_ms(node) + CRDT_CLOCK_AHEAD_MS / 2;
}

/* Raises the vector in `rows`. False: it has no space for another actor. */
static bool observe_dot(struct buffer *rows, struct dot dot)
{
    struct dot *vector = (struct dot *)(void *)rows->data;
    size_t count = rows->size / sizeof(dot);

    for (size_t i = 0; i < count; i++)
        if (vector[i].actor == dot.actor) {
            vector[i].stamp = dot.stamp > vector[i].stamp ? dot.stamp : vector[i].stamp;
            return true;
        }
    return count < CONTEXT_DOTS_MAX && buffer_append(rows, &dot, sizeof(dot));
}

bool node_observe_row(struct node *node, struct node_group *group, const struct crdt_object *object)
{
    array_each (const struct crdt_value, value, object->values, object->value_count)
        if (value->kind != CRDT_TOMBSTONE &&
            !(observe_can_cover(node, value) &&
              observe_dot(&group->rows, (struct dot){value->actor, value->stamp})))
            return false;
    return crdt_object_types(object) != 0;
}

void node_observe_root(struct node *node, struct node_group *group, struct slice object)
{
    if (crdt_object_decode(object, &node->object_c) != STATUS_OK ||
        !node_observe_row(node, group, &node->object_c))
        group->rows.size = 0;
}

struct slice node_observe_context(struct node *node, const struct node_group *group)
{
    const struct op *op = &group->parent->op;
    struct crdt_scope scope = {node->founding.hash_seed, op->ns, op->key};
    struct writer out = effects_writer(node->fx, CONTEXT_SIZE_MAX);

    if (group->rows.size == 0)
        return SLICE_NONE;
    node->context.dot_count = 0;
    node->context.vector_count = (uint16_t)(group->rows.size / sizeof(struct dot));
    memcpy(node->context.vector, group->rows.data, group->rows.size);
    if (crdt_context_encode(&node->context, &scope, &out) != STATUS_OK)
        ensure_unreachable();
    return writer_done(&out);
}

void node_observe_extend(struct node *node, struct node_group *group)
{
    group->parent->deadline = node->now + ERASE_KEY_US;
    heap_set(&node->timers, &group->parent->timer.in_timers, group->parent->deadline);
}

void node_observe_begin(struct node *node, struct node_group *group)
{
    group->number++; /* the children in flight have timed out, and are ignored */
    group->open = 0;
    group->sum.status = STATUS_OK;
    group->stage = GROUP_SWEEP;
    group->after.size = 0;
    group->is_observing = true;
    node_observe_extend(node, group);
}
