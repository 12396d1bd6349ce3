/* node_op.c: what an operation says of itself: its bytes, its name, whether it writes, until when
 * its value lives, and whether an object meets its conditions. */
#include "node_core_impl.h"
#include "table.h"

bool node_op_keep(struct op *kept, struct blob **memory, const struct op *op)
{
    struct slice *parts[] = {&kept->ns,    &kept->key,     &kept->prefix,
                             &kept->after, &kept->context, &kept->meta,
                             &kept->body,  &kept->session, &kept->idempotency};
    size_t size = 0, at = 0;

    *kept = *op;
    for (unsigned i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        size += parts[i]->size;
    *memory = blob_new(size);
    if (!*memory)
        return false;
    for (unsigned i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (parts[i]->size)
            memcpy((*memory)->data + at, parts[i]->data, parts[i]->size);
        parts[i]->data = (*memory)->data + at;
        at += parts[i]->size;
    }
    ensure(at == size);
    return true;
}

void node_idempotency_name(struct node *node, struct node_task *task)
{
    struct slice text = task->op.idempotency;
    SCRATCH uint8_t room[4 + NS_SIZE_MAX + KEY_SIZE_MAX + IDEMPOTENCY_SIZE_MAX + 2];
    struct writer out = writer_over(room, sizeof(room));

    if (text.size == 0)
        return;
    ensure(node_task_runs(task) && task->idempotency.phase == IDEMPOTENCY_NONE);
    write_bytes(&out, "op", 3);
    write_slice(&out, task->op.ns);
    write_u8(&out, 0);
    write_slice(&out, store_name_key(task->op.key));
    write_u8(&out, 0);
    write_slice(&out, text);
    ensure(!out.is_full);
    task->idempotency.name = hash_sip128(node->founding.hash_seed, out.data, out.size);
    task->op.idempotency =
        slice_of(task->idempotency.name.bytes, sizeof(task->idempotency.name.bytes));
}

bool node_op_is_write(const struct op *op)
{
    return op->kind == OP_PUT || op->kind == OP_DELETE || op->kind == OP_UPDATE;
}

bool node_condition_holds(const struct op *op, const struct crdt_object *object)
{
    uint16_t index;
    bool is_there, is_named = false;
    uint64_t etag = 0;

    if (op->condition == 0)
        return true;
    is_there = crdt_object_winner(object, &index) && object->values[index].kind != CRDT_TOMBSTONE;
    if (is_there)
        etag = crdt_etag(object->values[index].actor, object->values[index].stamp);
    for (uint8_t i = 0; i < op->etag_count; i++)
        is_named |= is_there && op->etags[i] == etag;
    if (op->kind == OP_DELETE && op->condition == CONDITION_NONE_MATCH && op->etag_count == 0)
        return !is_there || object->values[index].kind != CRDT_TABLE ||
               !table_is_lock(object->values[index].body);
    if ((op->condition & CONDITION_EXISTS) && !is_there)
        return false;
    if ((op->condition & CONDITION_ABSENT) && is_there)
        return false;
    if ((op->condition & CONDITION_MATCH) && !is_named)
        return false;
    return !((op->condition & CONDITION_NONE_MATCH) && is_named);
}

bool node_op_is_edit(const struct op *op)
{
    return op->kind == OP_UPDATE && (op->type == TYPE_EDIT || op->type == TYPE_TABLE ||
                                     op->type == TYPE_TXN || op->type == TYPE_SAVED);
}

uint64_t node_expiry(const struct node *node, const struct op *op)
{
    uint64_t now = node_wall_ms(node);

    if (op->ttl_ms == 0)
        return 0;
    if (op->ends_ms > 0)
        return op->ends_ms < CRDT_EXPIRES_MAX ? op->ends_ms : CRDT_EXPIRES_MAX;
    if (op->ttl_ms >= CRDT_EXPIRES_MAX || now >= CRDT_EXPIRES_MAX - op->ttl_ms)
        return CRDT_EXPIRES_MAX;
    return now + op->ttl_ms;
}
