/* node_op.c: what an operation says of itself: its bytes, its name, whether it writes, until when
 * its value lives, and whether an object meets its conditions. */
#include "node_core_impl.h"

#define SLICE_AT(field) offsetof(struct op, field)
#define KV_SLICES {SLICE_AT(kv.context), SLICE_AT(kv.meta), SLICE_AT(kv.body)}
#define FAMILY_SLICES_MAX 7

/* The offsets of the slices in the family of each kind. Kind 0 is a replica's own work on a row. */
static const uint16_t FAMILY_SLICES[OP_KINDS][FAMILY_SLICES_MAX] = {
    [0] = KV_SLICES,
    [OP_GET] = KV_SLICES,
    [OP_PUT] = KV_SLICES,
    [OP_DELETE] = KV_SLICES,
    [OP_UPDATE] = KV_SLICES,
    [OP_LOOKUP] = KV_SLICES,
    [OP_COLLECTION] = {SLICE_AT(collection.prefix), SLICE_AT(collection.after),
                       SLICE_AT(collection.start_after)},
    [OP_LIST] = {SLICE_AT(list.prefix), SLICE_AT(list.after)},
    [OP_SPACE_LIST] = {SLICE_AT(space.app)},
    [OP_PROGRAM] = {SLICE_AT(program.text)},
    [OP_DIGEST] = {SLICE_AT(digest.state), SLICE_AT(digest.bytes)},
    [OP_WATCH] = {SLICE_AT(watch.prefix)},
    [OP_ERASE] = {SLICE_AT(erase.prefix), SLICE_AT(erase.context)},
    [OP_NSLOCK] = {SLICE_AT(nslock.names), SLICE_AT(nslock.prefix)},
    [OP_SCAN] = {SLICE_AT(scan.after)},
    [OP_SQL] = {SLICE_AT(sql.body), SLICE_AT(sql.scope)},
    [OP_INDEXES] = {SLICE_AT(indexes.field)},
    [OP_RESTORE] = {SLICE_AT(restore.rows)},
    [OP_ROLLBACK] = {SLICE_AT(rollback.prefix)},
    [OP_PUBLISH] = {SLICE_AT(publish.channel), SLICE_AT(publish.message)},
    [OP_SUBSCRIBE] = {SLICE_AT(subscribe.names), SLICE_AT(subscribe.databases),
                      SLICE_AT(subscribe.app)},
    [OP_CHANNELS] = {SLICE_AT(channels.pattern), SLICE_AT(channels.names)},
    [OP_SERVICE] = {SLICE_AT(service.id), SLICE_AT(service.peer), SLICE_AT(service.record),
                    SLICE_AT(service.check), SLICE_AT(service.name), SLICE_AT(service.reason),
                    SLICE_AT(service.output)},
    [OP_OVERLAY] = {SLICE_AT(overlay.id)},
    [OP_PREVIEW] = {SLICE_AT(preview.weights)},
    [OP_JOIN] = {SLICE_AT(join.seeds)},
    [OP_FORGET] = {SLICE_AT(forget.id)},
    [OP_BLOCK] = {SLICE_AT(block.peers)},
    [OP_WEIGHT] = {SLICE_AT(weight.peer)},
    [OP_JOBS] = {SLICE_AT(jobs.peer)},
    [OP_TOKENS] = {SLICE_AT(tokens.name), SLICE_AT(tokens.prefix), SLICE_AT(tokens.hash)},
    [OP_BACKUPS] = {SLICE_AT(backups.body)}};

bool node_op_keep(struct op *kept, struct blob **memory, const struct op *op)
{
    struct slice *parts[5 + FAMILY_SLICES_MAX] = {&kept->ns, &kept->key, &kept->session,
                                                  &kept->idempotency, &kept->retry_text};
    const uint16_t *offsets = FAMILY_SLICES[op->kind];
    size_t size = 0, at = 0;
    unsigned count = 5;

    *kept = *op;
    for (unsigned i = 0; i < FAMILY_SLICES_MAX && offsets[i]; i++)
        parts[count++] = (struct slice *)(void *)((uint8_t *)kept + offsets[i]);
    for (unsigned i = 0; i < count; i++)
        size += parts[i]->size;
    *memory = blob_new(size);
    if (!*memory)
        return false;
    for (unsigned i = 0; i < count; i++) {
        if (parts[i]->size)
            memcpy((*memory)->data + at, parts[i]->data, parts[i]->size);
        parts[i]->data = (*memory)->data + at;
        at += parts[i]->size;
    }
    ensure(at == size);
    return true;
}

struct hash16 node_idempotency_hash(const struct node *node, struct slice ns, struct slice key,
                                    struct slice text)
{
    SCRATCH_WRITER(out, 4 + NS_SIZE_MAX + KEY_SIZE_MAX + IDEMPOTENCY_SIZE_MAX + 2);

    write_bytes(&out, "op", 3);
    write_slice(&out, ns);
    write_u8(&out, 0);
    write_slice(&out, store_name_key(key));
    write_u8(&out, 0);
    write_slice(&out, text);
    ensure(!out.is_full);
    return hash_sip128(node->founding.hash_seed, out.data, out.size);
}

struct hash16 node_idempotency_row_hash(struct node *node, struct slice request, struct slice name)
{
    struct writer out = effects_writer(node->fx, request.size + name.size);

    write_slice(&out, request);
    write_slice(&out, name);
    return hash_sip128(node->founding.hash_seed, out.data, out.size);
}

void node_idempotency_name(struct node *node, struct node_task *task)
{
    struct op *op = &task->op;

    if (op->idempotency.size == 0)
        return;
    ensure(node_task_runs(task) && task->idempotency.phase == IDEMPOTENCY_NONE);
    op->retry_text = op->idempotency;
    task->idempotency.name = node_idempotency_hash(node, op->ns, op->key, op->retry_text);
    op->idempotency = slice_of(task->idempotency.name.bytes, sizeof(task->idempotency.name.bytes));
}

bool node_op_is_write(const struct op *op)
{
    return op->kind == OP_PUT || op->kind == OP_DELETE || op->kind == OP_UPDATE;
}

bool node_op_is_purge(const struct op *op)
{
    return op->kind == OP_DELETE && op->kv.expires_ms == CRDT_PURGED;
}

bool node_op_is_eventual_write(const struct op *op)
{
    return node_op_is_write(op) && op->kv.once.stamp == 0;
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
    return op->kind == OP_UPDATE && (op->kv.update == UPDATE_EDIT ||
                                     op->kv.update == UPDATE_TABLE || op->kv.update == UPDATE_TXN ||
                                     op->kv.update == UPDATE_RESTORE || node_op_is_direct(op));
}

bool node_op_is_direct(const struct op *op)
{
    return op->kind == OP_UPDATE && op->kv.update >= UPDATE_PROGRAM &&
           op->kv.update <= UPDATE_BARRIER;
}

/* A read with consistency=one may be stale, unless it belongs to a session. */
bool node_op_needs_log(const struct node *node, const struct op *op)
{
    return (op->kind == OP_GET ? op->consistency != CONSISTENCY_ONE || op->session.size > 0
                               : node_op_is_write(op)) &&
           node_space_is_together(node, op->ns) && !store_name_is_element(op->key);
}

bool node_op_is_of_log(const struct op *op)
{
    return slice_equal(op->ns, slice_text(LOG_NAMESPACE)) && !store_name_is_element(op->key);
}

bool node_op_needs_all(const struct op *op)
{
    return op->consistency == CONSISTENCY_ALL && !node_op_is_edit(op) && !node_op_is_purge(op);
}

uint8_t node_op_type_byte(const struct op *op)
{
    if (op->kind != OP_DELETE)
        return (uint8_t)op->kv.update;
    return op->kv.is_emptied ? TYPE_BYTE_EMPTIED : (uint8_t)op->kv.only_type;
}

uint64_t node_expiry(const struct node *node, const struct op *op)
{
    uint64_t now = node_wall_ms(node);

    if (op->kv.ttl_ms == 0)
        return 0;
    if (op->kv.expires_ms > 0 && op->kv.expires_ms != OP_EXPIRES_KEPT)
        return op->kv.expires_ms < CRDT_EXPIRES_MAX ? op->kv.expires_ms : CRDT_EXPIRES_MAX;
    if (op->kv.ttl_ms >= CRDT_EXPIRES_MAX || now >= CRDT_EXPIRES_MAX - op->kv.ttl_ms)
        return CRDT_EXPIRES_MAX;
    return now + op->kv.ttl_ms;
}

uint8_t node_row_collection(struct slice name)
{
    struct slice path = store_name_path(name);
    uint8_t type = path.size > 0 ? path.data[0] : 0;

    return type == CRDT_SET || type == CRDT_MAP ? type : 0;
}

bool node_past_is_backup(const struct op *op)
{
    return op->kind == OP_SCAN ? op->scan.is_backup : op->kind == OP_GET && op->kv.is_backup;
}

bool node_task_runs(const struct node_task *task)
{
    return task->kind == TASK_CLIENT || task->kind == TASK_OP || task->kind == TASK_RECORD ||
           task->kind == TASK_SPAN;
}
