/* node_sweep.c: the children of a request about many rows: one per change of a list, or one per row
 * that lies below a path. */
#include "node_collections_impl.h"

#define GROUP_CHILDREN_MAX 32 /* rows of one request in work: a share of the tasks */

/* Each row of a request with an idempotency key has a key of its own, made of it. */
static void sweep_once(struct node *node, const struct node_group *group, struct slice name,
                       struct op *op)
{
    struct slice once = group->parent->op.idempotency;
    struct hash16 hash;

    if (once.size == 0)
        return;
    hash = node_idempotency_row_hash(node, once, name);
    op->retry_text = group->parent->op.retry_text;
    op->idempotency = effects_copy(node->fx, slice_of(hash.bytes, sizeof(hash.bytes)));
}

/* Starts the change of one row. */
static bool sweep_row(struct node *node, struct node_group *group, struct slice name,
                      enum crdt_kind type, struct slice arg)
{
    struct op op = node_group_op(group, OP_UPDATE);

    sweep_once(node, group, name, &op);
    op.key = name;
    /* Unlike an update, a delete does not compare the element's type with that of the root. */
    if (group->parent->op.kind == OP_DELETE && op.kv.context.size == 0 &&
        !group->parent->op.kv.only_type) {
        op.kind = OP_DELETE;
        return node_group_child(node, group, &op);
    }
    op.kv.update = (uint8_t)type;
    op.kv.body = arg;
    if (type != CRDT_TOMBSTONE && type != CRDT_MVREGISTER && type != CRDT_FLAG)
        op.kv.context = SLICE_NONE;
    return node_group_child(node, group, &op);
}

/* `key 0 path` behind which the sweep, or the page of a reader, begins. */
bool node_group_after(struct node_group *group, struct slice path)
{
    static const uint8_t zero = 0;

    buffer_clear(&group->after, ROW_NAME_SIZE_MAX);
    return buffer_append(&group->after, group->parent->op.key.data, group->parent->op.key.size) &&
           buffer_append(&group->after, &zero, 1) &&
           buffer_append(&group->after, path.data, path.size);
}

bool node_group_scan(struct node *node, struct node_group *group, uint32_t limit)
{
    struct op op = node_group_op(group, OP_SCAN);

    op.scan.after = buffer_slice(&group->after);
    op.scan.limit = limit;
    return node_group_child(node, group, &op);
}

/* Returns whether the removal of a field leaves a row for HDEL to remove and count. */
static bool sweep_spares(const struct node_group *group, struct slice path)
{
    return group->parent->op.kind == OP_UPDATE &&
           group->parent->op.kv.field_check == FIELD_REDIS_TYPES &&
           path.size == group->prefix.size + 1 &&
           (path.data[path.size - 1] == CRDT_COUNTER || path.data[path.size - 1] == CRDT_REGISTER);
}

/* Returns whether a job leaves a live row alone, because it was written after the job's context. */
static bool sweep_is_newer(struct node *node, const struct op *op, const struct crdt_object *object)
{
    struct crdt_scope scope = {node->founding.hash_seed, op->ns, op->key};

    if (op->kv.bulk == BULK_NO || op->kv.context.size == 0 || crdt_object_types(object) == 0 ||
        crdt_context_decode(op->kv.context, &scope, &node->context) != STATUS_OK)
        return false;
    array_each (const struct crdt_value, value, object->values, object->value_count)
        if (value->kind != CRDT_TOMBSTONE && crdt_context_covers(&node->context, value))
            return false;
    return true;
}

/* Keeps the names of rows to remove: with something live, or gone, but not yet at a quorum. */
static void sweep_keep(struct node *node, struct node_group *group, const struct result_item *item)
{
    struct crdt_object *object = &node->object_c;
    uint8_t size[2] = {(uint8_t)(item->key.size >> 8), (uint8_t)item->key.size};

    if (crdt_object_decode(item->object, object) != STATUS_OK)
        return;
    (void)crdt_object_expire(object, node_wall_ms(node));
    if (crdt_object_types(object) == 0 && (!item->is_apart || group->is_checking))
        return;
    if (group->is_observing
            ? node_observe_row(node, group, object)
            : !group->is_checking && sweep_is_newer(node, &group->parent->op, object))
        return;
    if (!buffer_append(&group->names, size, 2) ||
        !buffer_append(&group->names, item->key.data, item->key.size))
        group->sum.status = STATUS_MEMORY;
}

/* A page of rows has come, in the arena of this step. */
void node_group_scanned(struct node *node, const struct node_task *child, const struct result *page)
{
    struct node_group *group = node_group_of(node, child);
    uint8_t only_type;

    if (group && group->stage == GROUP_VALUES)
        node_values_scanned(node, group, child->op.scan.item_index, page);
    if (group && group->stage == GROUP_FIELDS)
        node_fields_scanned(node, group, &child->op, page);
    if (!group || group->stage == GROUP_VALUES || group->stage == GROUP_FIELDS)
        return;
    only_type = group->parent->op.kind == OP_DELETE ? (uint8_t)group->parent->op.kv.only_type : 0;
    group->is_last = !page->scan.is_truncated;
    group->seen += page->scan.item_count;
    for (uint32_t i = 0; i < page->scan.item_count && !group->is_last_row; i++) {
        struct slice path = store_name_path(page->scan.items[i].key);

        if (path.size == 0 || (path.data[0] != CRDT_SET && path.data[0] != CRDT_MAP))
            continue; /* a record beside the key (node_idempotency.c), no element */
        if (only_type && path.data[0] != only_type)
            continue; /* a restore may already have written elements of another type */
        if (!slice_has_prefix(path, group->prefix))
            group->is_last = group->is_last_row = true;
        else if (group->stage == GROUP_PAGE)
            node_collect_row(node, group, &page->scan.items[i]);
        else if (!sweep_spares(group, path))
            sweep_keep(node, group, &page->scan.items[i]);
    }
    if (!group->is_last) {
        struct slice ns, name;

        if (!node_row_split(page->scan.next, &ns, &name) ||
            !node_group_after(group, store_name_path(name)))
            group->sum.status = STATUS_CORRUPT;
    }
    group->is_last_row = false;
}

/* Returns whether a sweep must not run again in a retry. If the parent has claimed the idempotency
 * record itself, that claim covers the whole request. */
static bool sweep_is_once(const struct node_group *group)
{
    return group->parent->op.idempotency.size > 0 && group->parent->idempotency.claim.stamp == 0;
}

/* Returns the delete of a path, with the idempotency key that any change of this path has. */
static struct op sweep_path_op(struct node *node, const struct node_group *group, struct slice path)
{
    struct op op = node_group_op(group, OP_DELETE);
    struct writer name = effects_writer(node->fx, op.key.size + 1 + path.size);

    write_slice(&name, op.key);
    write_u8(&name, 0);
    write_slice(&name, path);
    op.key = writer_done(&name);
    op.kv.context = SLICE_NONE;
    sweep_once(node, group, op.key, &op);
    return op;
}

struct op node_sweep_last(struct node *node, const struct node_group *group)
{
    const struct op *parent = &group->parent->op;
    struct op op = node_group_op(group, OP_DELETE);

    if (parent->kind == OP_UPDATE)
        return sweep_path_op(node, group, group->prefix);
    if (sweep_is_once(group)) {
        op.idempotency = parent->idempotency;
        op.retry_text = parent->retry_text;
    }
    return op;
}

/* Starts to read the idempotency record of a write. */
static bool sweep_read_record(struct node *node, struct node_group *group, struct op write)
{
    struct op op = node_group_op(group, OP_GET);
    uint8_t name[NODE_RECORD_NAME_MAX];

    op.key = node_record_row(&write, name);
    op.consistency = CONSISTENCY_QUORUM;
    op.kv.has_siblings = true;
    return node_group_child(node, group, &op);
}

bool node_sweep_read_first(struct node *node, struct node_group *group)
{
    struct reader in = reader_over(group->parent->op.kv.body);

    return sweep_read_record(node, group, sweep_path_op(node, group, node_change_read(&in).path));
}

/* A retry would also remove the elements that were added since the first attempt. So a sweep first
 * reads the idempotency record of its last delete, and is skipped if that has succeeded. */
static bool sweep_begin(struct node *node, struct node_group *group, struct slice prefix)
{
    group->prefix = prefix;
    group->is_last = false;
    group->name_at = 0;
    buffer_clear(&group->names, 0);
    return node_group_after(group, prefix) &&
           (!sweep_is_once(group) || group->is_checking ||
            sweep_read_record(node, group, node_sweep_last(node, group)));
}

/* An element has survived the delete, so its root must stay, or be written again. */
static bool sweep_keep_root(struct node *node, struct node_group *group, struct slice element)
{
    struct op op = node_group_op(group, OP_UPDATE);

    op.kv.update = store_name_path(element).data[0];
    group->stage = GROUP_DONE;
    if (group->is_root_sent && !node_group_child(node, group, &op))
        group->stage = GROUP_SWEEP;
    return false;
}

/* Returns whether to look for survivors before the root is deleted. A context spares the elements
 * that it does not cover, and a backup or a listing must never find those without their root. */
static bool sweep_expects_survivors(const struct node_group *group)
{
    const struct node_task *parent = group->parent;

    return parent->op.kind == OP_DELETE && parent->op.kv.context.size > 0 && !parent->is_mixed;
}

/* One step of a sweep; false: wait. */
bool node_sweep_step(struct node *node, struct node_group *group)
{
    struct reader in;

    if (group->after.size == 0)
        return sweep_begin(node, group, SLICE_NONE);
    in = reader_over(buffer_slice(&group->names));
    in.at = group->name_at;
    if (reader_left(&in) > 0) {
        struct slice name = read_slice(&in, read_u16(&in));

        if (group->is_checking)
            return sweep_keep_root(node, group, name);
        if (group->open >= GROUP_CHILDREN_MAX ||
            !sweep_row(node, group, name, CRDT_TOMBSTONE, SLICE_NONE))
            return false;
        group->name_at = in.at;
        return true;
    }
    if (group->open > 0)
        return false;
    if (group->is_last && group->parent->op.kind == OP_UPDATE && sweep_is_once(group)) {
        struct op last = node_sweep_last(node, group);

        if (!node_group_child(node, group, &last))
            return false;
    }
    if (group->is_last && !group->is_checking && sweep_expects_survivors(group)) {
        group->is_checking = true;
        return sweep_begin(node, group, SLICE_NONE);
    }
    if (group->is_last) {
        group->stage = group->is_root_sent                   ? GROUP_DONE
                       : group->parent->op.kind == OP_DELETE ? GROUP_LAST
                                                             : GROUP_LIST;
        return true;
    }
    group->name_at = 0;
    buffer_clear(&group->names, 0);
    return node_group_scan(node, group, 0);
}

/* --- the list of an update */

struct node_change node_change_read(struct reader *in)
{
    struct node_change change;

    change.path = read_slice(in, read_u16(in));
    change.type = (enum crdt_kind)read_u8(in);
    change.arg = read_slice(in, read_u32(in));
    ensure(!in->is_bad);
    return change;
}

/* Returns whether a path names a whole field, or the nested map of a field. */
static bool sweep_is_prefix(struct slice path)
{
    size_t size = path.size - (path.size > 0 && path.data[path.size - 1] == CRDT_MAP);

    return size > 0 && path.data[size - 1] == 0;
}

bool node_sweep_list(struct node *node, struct node_group *group)
{
    struct op *op = &group->parent->op;
    struct reader in = reader_over(op->kv.body);
    struct node_change change;
    struct slice path;
    struct writer out = writer_local(ROW_NAME_SIZE_MAX);

    in.at = group->at;
    if (reader_left(&in) == 0 && group->open == 0 && op->kv.returns_value) {
        group->stage = GROUP_HEAD; /* return=body */
        return true;
    }
    if (reader_left(&in) == 0 || group->open >= GROUP_CHILDREN_MAX ||
        (group->oks == 0 && group->open > 0))
        return false;
    change = node_change_read(&in);
    path = change.path;
    if (change.type == CRDT_TOMBSTONE && sweep_is_prefix(path)) {
        if (group->open > 0)
            return false;
        group->at = in.at;
        group->stage = GROUP_SWEEP;
        return sweep_begin(node, group, path);
    }
    write_slice(&out, op->key);
    if (path.size > 0) {
        write_u8(&out, 0);
        write_slice(&out, path);
    }
    if (!sweep_row(node, group, writer_done(&out), change.type, change.arg))
        return false;
    group->at = in.at;
    return true;
}
