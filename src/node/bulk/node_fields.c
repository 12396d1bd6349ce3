/* node_fields.c: checks the fields of a map before an update (docs/internals/types.md#collections).
 * A field has separate rows for each type, and a read shows the type whose rows sort last. An
 * update is refused if such a row would hide it.
 * An update of a single row runs as a group only during this check.
 *
 * `group->names` is a stack of the scans that have yet to start: each is a row name after which it
 * begins, followed by a struct fields_scan. `group->rows` holds the path of a hiding row. */
#include "node_bulk_impl.h"

#define FIELDS_OPEN_MAX 32u /* scans in flight */

struct fields_scan {
    uint32_t name_size;
    uint32_t field_size; /* the bytes of the name up to the field's type */
};

static void fields_push(struct node_group *group, struct slice name, size_t field_size)
{
    struct fields_scan scan = {(uint32_t)name.size, (uint32_t)field_size};

    if (!buffer_append(&group->names, name.data, name.size) ||
        !buffer_append(&group->names, &scan, sizeof(scan)))
        group->sum.status = STATUS_TOO_LARGE;
}

/* Adds a scan for each field in `path`, except those that it shares with the previous path. */
static void fields_push_path(struct node_group *group, struct slice path, struct slice previous)
{
    for (size_t at = 0; at < path.size && path.data[at] == CRDT_MAP;) {
        const uint8_t *zero = memchr(path.data + at, 0, path.size - at - 1);
        uint8_t name[ROW_NAME_SIZE_MAX + 1];
        struct writer out = writer_over(name, sizeof(name));
        size_t field_size;

        if (!zero)
            return;
        at = (size_t)(zero - path.data) + 1;
        if (path.data[at] == CRDT_HLL || slice_has_prefix(previous, slice_of(path.data, at + 1)))
            continue;
        write_slice(&out, store_name_key(group->parent->op.key));
        write_u8(&out, 0);
        write_bytes(&out, path.data, at);
        field_size = writer_done(&out).size;
        write_u8(&out, path.data[at] == CRDT_SET ? CRDT_MAP : path.data[at]);
        if (path.data[at] == CRDT_MAP)
            write_u8(&out, UINT8_MAX); /* after the nested fields, whose names are UTF-8 */
        fields_push(group, writer_done(&out), field_size);
    }
}

void node_fields_begin(struct node *node, struct node_group *group)
{
    struct op op = group->parent->op;
    struct reader in = reader_over(op.kv.body);
    struct slice previous = SLICE_NONE;

    node_space_complete(node, &op);
    if (op.sloppy == SLOPPY_YES)
        return; /* it must succeed even if no owner can be read */
    if (!op.kv.is_multi_row)
        fields_push_path(group, node_group_path(group, op.key), previous);
    while (op.kv.is_multi_row && reader_left(&in) > 0) {
        struct node_change change = node_change_read(&in);

        if (change.type == CRDT_TOMBSTONE)
            continue;
        fields_push_path(group, change.path, previous);
        previous = change.path;
    }
}

void node_fields_scanned(struct node *node, struct node_group *group, const struct op *scan,
                         const struct result *page)
{
    uint32_t field_size = scan->scan.prefix_size;
    struct slice ns, next;
    uint64_t prefix;

    for (uint32_t i = 0; i < page->scan.item_count && group->rows.size == 0; i++) {
        const struct result_item *item = &page->scan.items[i];
        struct slice path = node_group_path(group, slice_of(item->key.data, field_size + 1));

        if (crdt_object_decode(item->object, &node->object_c) != STATUS_OK)
            group->sum.status = STATUS_CORRUPT;
        else if (!crdt_object_is_dead(&node->object_c, node_wall_ms(node)) &&
                 !buffer_append(&group->rows, path.data, path.size))
            group->sum.status = STATUS_MEMORY;
    }
    if (!page->scan.is_truncated || group->rows.size > 0)
        return;
    if (store_key_split(page->scan.next, &prefix, &ns, &next) == STATUS_OK)
        fields_push(group, next, field_size);
    else
        group->sum.status = STATUS_CORRUPT;
}

void node_fields_record_read(struct node *node, struct node_group *group, struct slice record)
{
    if (crdt_object_decode(record, &node->object_c) == STATUS_OK &&
        !crdt_object_is_dead(&node->object_c, node_wall_ms(node)))
        buffer_clear(&group->rows, 0);
}

static bool fields_scan(struct node *node, struct node_group *group)
{
    struct op op = node_group_op(group, OP_SCAN);
    struct fields_scan scan;

    memcpy(&scan, group->names.data + group->names.size - sizeof(scan), sizeof(scan));
    group->names.size -= sizeof(scan) + scan.name_size;
    op.scan.after = slice_of(group->names.data + group->names.size, scan.name_size);
    op.key = store_name_key(op.key);
    op.scan.prefix_size = scan.field_size;
    if (node_group_child(node, group, &op))
        return true;
    group->names.size += sizeof(scan) + scan.name_size;
    return false;
}

bool node_fields_step(struct node *node, struct node_group *group)
{
    struct node_task *parent = group->parent;

    if (group->rows.size == 0 && group->names.size > 0)
        return group->open < FIELDS_OPEN_MAX && fields_scan(node, group);
    if (group->open > 0)
        return false;
    if (group->rows.size == 0 && !parent->op.kv.is_multi_row) {
        node_group_end(node, parent);
        node_task_pause_for(node, parent, 0);
        return false;
    }
    if (group->rows.size == 0) {
        group->stage = GROUP_LIST;
        group->is_asked = false;
        return true;
    }
    /* The hiding row may be newer than a first attempt, which a retry must then complete. */
    if (parent->op.idempotency.size > 0 && !group->is_asked) {
        buffer_clear(&group->names, 0);
        group->is_asked = true;
        if (!node_sweep_read_first(node, group))
            group->sum.status = STATUS_OVERLOAD;
        return true;
    }
    group->sum = (struct node_outcome){
        .status = STATUS_TYPE,
        .field = effects_copy(node->fx, slice_of(group->rows.data, group->rows.size))};
    return false;
}
