/* node_fields.c: checks the fields of a map before an update (docs/internals/types.md#collections).
 * A field has separate rows for each type, and a read shows the type whose rows sort last. An
 * update is refused if such a row would hide it. Each nested field in a path takes one scan.
 *
 * A page that ends within a nested set or map needs the same check (node_collect.c). Restores and
 * Redis commands look for other rows of the field (enum op_field_check).
 *
 * The hiding row may be newer than a first attempt of the update, which a retry must then complete.
 * So the update proceeds if its idempotency record exists. */
#include "node_collections_impl.h"

#define FIELDS_OPEN_MAX 32u /* scans of a group in flight */

/* Sets `scan` to the rows to check in the first field of the row `name` at or after `at`. The
 * field's name ends at scan->prefix_size. False: there is no further field. */
static bool field_range(enum op_field_check check, struct slice name, size_t at,
                        uint8_t buffer[ROW_NAME_SIZE_MAX + 1], struct op_scan *scan)
{
    struct writer out = writer_over(buffer, ROW_NAME_SIZE_MAX + 1);
    const uint8_t *zero = at + 1 < name.size && name.data[at] == CRDT_MAP
                              ? memchr(name.data + at, 0, name.size - at - 1)
                              : NULL;

    if (!zero || zero[1] == (check == FIELD_NOT_HIDDEN ? CRDT_HLL : CRDT_SET))
        return false;
    write_bytes(&out, name.data, (size_t)(zero + 1 - name.data));
    scan->prefix_size = (uint32_t)out.size;
    if (check == FIELD_NOT_HIDDEN)
        write_u8(&out, zero[1] == CRDT_SET ? CRDT_MAP : zero[1]);
    if (check == FIELD_NOT_HIDDEN && zero[1] == CRDT_MAP)
        write_u8(&out, UINT8_MAX); /* after the nested fields, whose names are UTF-8 */
    scan->after = writer_done(&out);
    return true;
}

struct slice node_field_removals(struct node *node, struct slice name)
{
    struct slice path = store_name_path(name);
    struct writer out = effects_writer(node->fx, CRDT_LEVELS_MAX * CRDT_HLL * (path.size + 7));

    for (size_t at = 1, level = 0; at < path.size && level < CRDT_LEVELS_MAX; at++) {
        if (path.data[at - 1] != 0)
            continue;
        level++;
        for (uint8_t type = CRDT_HLL; type > path.data[at] && type > CRDT_SET; type--) {
            write_u16(&out, (uint16_t)(at + 1));
            write_bytes(&out, path.data, at);
            write_u8(&out, type);
            write_u8(&out, CRDT_TOMBSTONE);
            write_u32(&out, 0);
        }
    }
    return writer_done(&out);
}

/* Returns whether a live row of the given type fails the check. */
static bool field_conflicts(const struct op_kv *checked, const struct crdt_object *row,
                            uint8_t type)
{
    if (checked->field_check == FIELD_REDIS_TYPES)
        return type != CRDT_COUNTER && type != CRDT_REGISTER;
    return checked->field_check == FIELD_NOT_HIDDEN ||
           crdt_object_stamp_max(row) > checked->field_stamp;
}

/* Reads a page of the scan `op`. TYPE: `found` is the path and type of a conflicting row.
 * INCOMPLETE: the scan must continue after the name `found`. */
static enum status field_page(struct node *node, const struct op *checked, const struct op *op,
                              const struct result_scan *page, struct slice *found)
{
    struct slice ns;

    for (uint32_t i = 0; i < page->item_count; i++) {
        struct slice name = page->items[i].key;
        uint32_t at = op->scan.prefix_size;

        if (name.size <= at || !slice_has_prefix(name, slice_of(op->scan.after.data, at)))
            return STATUS_OK; /* a scan of the past does not end with the field */
        if (checked->kv.field_check == FIELD_NOT_HIDING && name.data[at] >= checked->key.data[at])
            return STATUS_OK;
        if (crdt_object_decode(page->items[i].object, &node->object_c) != STATUS_OK)
            return STATUS_CORRUPT;
        if (crdt_object_is_dead(&node->object_c, node_wall_ms(node)) ||
            !field_conflicts(&checked->kv, &node->object_c, name.data[at]))
            continue;
        *found = slice_of(name.data + op->key.size + 1, at - op->key.size);
        return STATUS_TYPE;
    }
    if (!page->is_truncated)
        return STATUS_OK;
    return node_row_split(page->next, &ns, found) ? STATUS_INCOMPLETE : STATUS_CORRUPT;
}

/* A sloppy write must succeed even if no owner can be read, so it is not checked. */
static bool fields_are_sloppy(struct node *node, const struct op *request)
{
    struct op op = *request;

    node_space_complete(node, &op);
    return op.sloppy == SLOPPY_YES;
}

static bool record_exists(struct node *node, struct slice record)
{
    return crdt_object_decode(record, &node->object_c) == STATUS_OK &&
           !crdt_object_is_dead(&node->object_c, node_wall_ms(node));
}

/* --- An operation on one row has one child at a time, and needs no group. While it reads its
 * record, task->object is the conflicting path. */

static void single_start(struct node *node, struct node_task *task, struct op *op,
                         node_task_done *done)
{
    struct node_task *child;

    op->ns = task->op.ns;
    op->trace = task->op.trace;
    if (task->op.session.size > 0)
        node_space_require_quorum(node, op);
    child = node_own_task(node, op, task->deadline);
    if (!child) {
        node_task_fail(node, task, STATUS_OVERLOAD);
        return;
    }
    node_task_child(child, done, task->id, 0);
    node_task_begin(node, child);
}

/* Refuses the operation, or lets it begin. */
static void single_end(struct node *node, struct node_task *task, struct node_outcome outcome)
{
    outcome.outcome = node_op_is_write(&task->op) ? OUTCOME_NOT_STORED : OUTCOME_NONE;
    outcome.page = NULL;
    outcome.object = outcome.context = outcome.session = SLICE_NONE;
    if (outcome.status == STATUS_TYPE)
        outcome.field = effects_copy(node->fx, blob_slice(task->object));
    blob_drop(&task->object);
    if (outcome.status == STATUS_OK)
        node_task_pause_for(node, task, 0);
    else
        node_finish(node, task, &outcome);
}

static void single_record_read(struct node *node, struct node_task *child,
                               const struct node_outcome *read)
{
    struct node_task *task = node_task_find(node, child->parent);
    struct node_outcome outcome = *read;

    if (read->status == STATUS_OK && !record_exists(node, read->object))
        outcome = (struct node_outcome){.status = STATUS_TYPE};
    node_task_end(node, child);
    if (task)
        single_end(node, task, outcome);
}

static node_task_done single_scanned;

static void single_scan(struct node *node, struct node_task *task, const struct op_scan *scan)
{
    struct op op = {.kind = OP_SCAN,
                    .consistency = task->op.consistency,
                    .key = store_name_key(task->op.key),
                    .scan = *scan};

    if (fields_are_sloppy(node, &task->op))
        op.consistency = CONSISTENCY_ONE;
    single_start(node, task, &op, single_scanned);
}

static void single_next(struct node *node, struct node_task *task, size_t at)
{
    uint8_t name[ROW_NAME_SIZE_MAX + 1];
    struct op_scan scan = {0};

    if (field_range(task->op.kv.field_check, task->op.key, at, name, &scan))
        single_scan(node, task, &scan);
    else
        node_task_pause_for(node, task, 0);
}

static void single_scanned(struct node *node, struct node_task *child,
                           const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, child->parent);
    struct op_scan scan = {.prefix_size = child->op.scan.prefix_size};
    struct op read = {.kind = OP_GET, .consistency = CONSISTENCY_QUORUM, .kv.has_siblings = true};
    uint8_t name[NODE_RECORD_NAME_MAX];
    enum status status = task && outcome->status == STATUS_OK
                             ? field_page(node, &task->op, &child->op, outcome->page, &scan.after)
                             : outcome->status;

    node_task_end(node, child);
    if (!task)
        return;
    if (status == STATUS_TYPE)
        task->object = blob_keep(scan.after);
    if (outcome->status != STATUS_OK && fields_are_sloppy(node, &task->op)) {
        node_task_pause_for(node, task, 0); /* a fallback replica may have the row */
    } else if (outcome->status != STATUS_OK) {
        single_end(node, task, *outcome);
    } else if (status == STATUS_OK) {
        single_next(node, task, scan.prefix_size);
    } else if (status == STATUS_INCOMPLETE) {
        single_scan(node, task, &scan);
    } else if (status == STATUS_TYPE && task->op.idempotency.size > 0) {
        read.key = node_record_row(&task->op, name);
        single_start(node, task, &read, single_record_read);
    } else {
        single_end(node, task, (struct node_outcome){.status = status});
    }
}

void node_field_check(struct node *node, struct node_task *task)
{
    if (node_op_is_write(&task->op) && fields_are_sloppy(node, &task->op)) {
        node_task_begin(node, task);
        return;
    }
    node_task_go(task, STEP_GROUP);
    single_next(node, task, store_name_key(task->op.key).size + 1);
}

/* --- The scans of a group run in parallel. `group->names` is a stack of those that have yet to
 * start: each is a row name, followed by a struct fields_scan. */

struct fields_scan {
    uint32_t name_size, prefix_size;
};

static void fields_push(struct node_group *group, struct slice after, uint32_t prefix_size)
{
    struct fields_scan scan = {(uint32_t)after.size, prefix_size};

    if (!buffer_append(&group->names, after.data, after.size) ||
        !buffer_append(&group->names, &scan, sizeof(scan)))
        group->sum.status = STATUS_TOO_LARGE;
}

void node_fields_add(struct node_group *group, struct slice path, struct slice previous)
{
    uint8_t name[ROW_NAME_SIZE_MAX], after[ROW_NAME_SIZE_MAX + 1];
    struct writer out = writer_over(name, sizeof(name));
    size_t key_size = group->parent->op.key.size;
    struct op_scan scan = {.prefix_size = (uint32_t)key_size + 1};

    write_slice(&out, group->parent->op.key);
    write_u8(&out, 0);
    write_slice(&out, path);
    while (field_range(FIELD_NOT_HIDDEN, writer_done(&out), scan.prefix_size, after, &scan))
        if (!slice_has_prefix(previous, slice_of(path.data, scan.prefix_size - key_size)))
            fields_push(group, scan.after, scan.prefix_size);
}

void node_fields_begin(struct node *node, struct node_group *group)
{
    struct reader in = reader_over(group->parent->op.kv.body);
    struct slice previous = SLICE_NONE;

    if (fields_are_sloppy(node, &group->parent->op))
        return;
    while (reader_left(&in) > 0) {
        struct node_change change = node_change_read(&in);

        if (change.type == CRDT_TOMBSTONE)
            continue;
        node_fields_add(group, change.path, previous);
        previous = change.path;
    }
}

void node_fields_scanned(struct node *node, struct node_group *group, const struct op *scan,
                         const struct result *page)
{
    static const struct op update = {.kv.field_check = FIELD_NOT_HIDDEN};
    struct slice found;
    enum status status = field_page(node, &update, scan, &page->scan, &found);

    if (status == STATUS_INCOMPLETE) {
        fields_push(group, found, scan->scan.prefix_size);
    } else if (status == STATUS_CORRUPT) {
        group->sum.status = status;
    } else if (status == STATUS_TYPE && (!group->hiding || found.size < group->hiding->size)) {
        blob_drop(&group->hiding); /* the outermost field decides */
        group->hiding = blob_keep(found);
    }
}

void node_fields_record_read(struct node *node, struct node_group *group, struct slice record)
{
    if (record_exists(node, record))
        blob_drop(&group->hiding);
}

static bool fields_scan(struct node *node, struct node_group *group)
{
    struct op op = node_group_op(group, OP_SCAN);
    struct fields_scan scan;

    memcpy(&scan, group->names.data + group->names.size - sizeof(scan), sizeof(scan));
    group->names.size -= sizeof(scan) + scan.name_size;
    op.scan.after = slice_of(group->names.data + group->names.size, scan.name_size);
    op.scan.prefix_size = scan.prefix_size;
    if (node_group_child(node, group, &op))
        return true;
    group->names.size += sizeof(scan) + scan.name_size;
    return false;
}

bool node_fields_step(struct node *node, struct node_group *group)
{
    if (group->names.size > 0)
        return group->open < FIELDS_OPEN_MAX && fields_scan(node, group);
    if (group->open > 0)
        return false;
    if (group->row_count > 0) {
        node_collect_checked(group);
        return true;
    }
    if (!group->hiding) {
        group->stage = GROUP_LIST;
        group->is_asked = false;
        return true;
    }
    if (group->parent->op.idempotency.size > 0 && !group->is_asked) {
        group->is_asked = true;
        if (!node_sweep_read_first(node, group))
            group->sum.status = STATUS_OVERLOAD;
        return true;
    }
    group->sum = (struct node_outcome){.status = STATUS_TYPE,
                                       .field = effects_copy(node->fx, blob_slice(group->hiding))};
    return false;
}
