/* node_values.c: a page of a listing with the values of its keys. The index has none, so each is
 * read like any other, some at once:
 *
 *   LIST --> names     a  b  c  d ...           what the index says of each is the first row
 *   GET              --> b  a  d ...            what was read takes its place
 *
 * With `marks_empty`, the rows of each set and map are read instead, until one of them is live.
 *
 * The page ends early when it is large; whoever goes on behind it misses nothing. */
#include "node_collections_impl.h"

#define VALUES_OPEN_MAX 32u         /* read at once: a share of the tasks */
#define VALUES_ROWS_FIRST 2u        /* of a collection; usually the first one is live */
#define VALUES_BYTES_MAX (4u << 20) /* then no further one is begun */

/* What is known of a key; its meta and its body lie behind it. */
struct values_row {
    uint32_t place; /* of the key in the page */
    uint32_t siblings;
    bool is_gone; /* the key is left out of the page */
    struct result_value value;
};

static void values_keep(struct node_group *group, struct values_row *row)
{
    struct slice body = row->value.body;

    if (row->value.type != TYPE_VALUE || body.size > WATCH_VALUE_MAX)
        body = row->value.body = SLICE_NONE;
    if (!buffer_append(&group->rows, row, sizeof(*row)) ||
        !buffer_append(&group->rows, row->value.meta.data, row->value.meta.size) ||
        !buffer_append(&group->rows, body.data, body.size))
        group->sum.status = STATUS_MEMORY;
}

/* The page of the index has come. In `names`: is it to be read u8 | length u16 | key. */
void node_values_listed(struct node_group *group, const struct quorum_output *done)
{
    group->row_count = done->item_count;
    for (uint32_t i = 0; i < done->item_count; i++) {
        struct values_row row = {.place = i, .siblings = done->items[i].siblings};
        struct slice key = done->items[i].key;
        uint8_t head[3] = {0, (uint8_t)(key.size >> 8), (uint8_t)key.size};

        node_value_show(&done->items[i].winner, &row.value);
        head[0] = group->parent->op.list.marks_empty
                      ? row.value.type == TYPE_SET || row.value.type == TYPE_MAP
                      : row.value.type == TYPE_VALUE && row.value.size <= WATCH_VALUE_MAX;
        if (!buffer_append(&group->names, head, 3) ||
            !buffer_append(&group->names, key.data, key.size))
            group->sum.status = STATUS_MEMORY;
        values_keep(group, &row);
    }
}

/* Takes the value of a listed key, which may have been deleted or have expired since. */
void node_values_read(struct node *node, struct node_group *group, const struct op *read,
                      const struct node_outcome *outcome)
{
    struct values_row row = {.place = read->kv.item_index};
    struct result result = {0};

    if (outcome->status != STATUS_OK)
        return;
    node_reply_values(node, &group->parent->op, outcome->object, 0, &result);
    if (result.value_count == 0 || result.values[0].is_tombstone) {
        row.is_gone = true;
        group->hidden_count++;
    } else {
        row.value = result.values[0];
        row.siblings = crdt_object_live_count(&node->object_c);
    }
    values_keep(group, &row);
}

/* Takes a page of the rows of a collection. If it shows no element and more rows follow, the scan
 * is pushed on the stack in `group->after`, as row name | its size u32 | place u32. */
void node_values_scanned(struct node *node, struct node_group *group, uint32_t place,
                         const struct result *page)
{
    struct slice ns, name;

    for (uint32_t i = 0; i < page->scan.item_count; i++) {
        if (!node_row_collection(page->scan.items[i].key))
            continue;
        if (crdt_object_decode(page->scan.items[i].object, &node->object_c) != STATUS_OK ||
            !crdt_object_is_dead(&node->object_c, node_wall_ms(node)))
            return;
    }
    group->after.max = VALUES_BYTES_MAX;
    if (!page->scan.is_truncated)
        values_keep(group, &(struct values_row){.place = place, .value.is_tombstone = true});
    else if (!node_row_split(page->scan.next, &ns, &name) ||
             !buffer_append(&group->after, name.data, name.size) ||
             !buffer_append(&group->after, (uint32_t[]){(uint32_t)name.size, place}, 8))
        group->sum.status = STATUS_MEMORY;
}

/* Continues the scan on top of that stack. */
static bool values_scan_on(struct node *node, struct node_group *group)
{
    struct op op = node_group_op(group, OP_SCAN);
    uint32_t entry[2];

    memcpy(entry, group->after.data + group->after.size - sizeof(entry), sizeof(entry));
    group->after.size -= sizeof(entry) + entry[0];
    op.scan.after = slice_of(group->after.data + group->after.size, entry[0]);
    op.scan.item_index = entry[1];
    op.key = store_name_key(op.scan.after);
    if (!node_group_child(node, group, &op))
        group->sum.status = STATUS_OVERLOAD;
    return true;
}

/* Returns whether a page of many collections should end, because half of its time is over. */
static bool values_is_late(const struct node *node, const struct node_group *group)
{
    const struct node_task *parent = group->parent;

    return parent->op.list.marks_empty && group->at > 0 &&
           node->now > parent->started + (parent->deadline - parent->started) / 2;
}

static void values_list(struct node *node, struct node_group *group, struct slice after)
{
    struct op op = node_group_op(group, OP_LIST);

    op.list.prefix = group->parent->op.list.prefix;
    op.list.after = after;
    op.list.cursor = group->parent->op.list.cursor;
    op.list.limit = group->parent->op.list.limit;
    if (op.list.limit > LIST_LIMIT_DEFAULT && group->parent->op.list.with_values)
        op.list.limit = LIST_LIMIT_DEFAULT;
    group->is_asked = node_group_child(node, group, &op);
}

/* Replaces a page whose keys are all gone by the next one, because an empty page ends a listing. */
static void values_list_next(struct node *node, struct node_group *group)
{
    struct reader in = reader_over(slice_of(group->names.data, group->name_at));
    struct slice last = SLICE_NONE;

    while (reader_left(&in) > 0) {
        (void)read_u8(&in);
        last = read_slice(&in, read_u16(&in));
    }
    last = effects_copy(node->fx, last);
    group->names.size = group->rows.size = group->at = group->name_at = 0;
    group->row_count = group->hidden_count = 0;
    values_list(node, group, last);
}

bool node_values_step(struct node *node, struct node_group *group)
{
    struct reader in = reader_over(buffer_slice(&group->names));
    struct op op = node_group_op(group, OP_GET);
    bool is_read;

    if (!group->is_asked) {
        values_list(node, group, group->parent->op.list.after);
        return false;
    }
    if (group->hidden_count > 0 && group->hidden_count == group->row_count && !group->is_last) {
        values_list_next(node, group);
        return false;
    }
    if (group->after.size > 0)
        return values_scan_on(node, group);
    in.at = group->name_at;
    if (reader_left(&in) == 0 || group->open >= VALUES_OPEN_MAX ||
        group->rows.size > VALUES_BYTES_MAX || values_is_late(node, group))
        return false;
    is_read = read_u8(&in) != 0;
    op.key = read_slice(&in, read_u16(&in));
    if (group->parent->op.list.marks_empty) {
        op.kind = OP_SCAN;
        op.scan = (struct op_scan){.limit = VALUES_ROWS_FIRST, .item_index = (uint32_t)group->at};
    } else {
        op.kv.item_index = (uint32_t)group->at;
        op.kv.has_siblings = true;
    }
    if (is_read && !node_group_child(node, group, &op))
        return false;
    group->name_at = in.at;
    group->at++;
    return true;
}

/* Returns the keys that were read and still exist, each with its latest row. */
static struct result_item *values_items(struct node *node, const struct node_group *group)
{
    struct result_item *items = effects_alloc(node->fx, (group->row_count + 1) * sizeof(*items));
    struct slice names = effects_copy(node->fx, buffer_slice(&group->names));
    struct slice rows = effects_copy(node->fx, buffer_slice(&group->rows));
    struct reader in = reader_over(names);
    struct values_row row;

    for (uint32_t i = 0; i < group->row_count; i++) {
        (void)read_u8(&in);
        items[i].key = read_slice(&in, read_u16(&in));
    }
    in = reader_over(rows);
    while (reader_left(&in) > 0) {
        memcpy(&row, read_slice(&in, sizeof(row)).data, sizeof(row));
        ensure(row.place < group->row_count);
        row.value.meta = read_slice(&in, row.value.meta.size);
        row.value.body = read_slice(&in, row.value.body.size);
        items[row.place].value = row.value;
        items[row.place].siblings = row.siblings;
        if (row.is_gone)
            items[row.place].key = SLICE_NONE;
    }
    for (size_t i = 0, kept = 0; i < group->at; i++)
        if (items[i].key.data)
            items[kept++] = items[i];
    return items;
}

/* Shows the page when nothing of it is in work any more; its task ends. False: it is none, or a
 * read failed. */
bool node_values_show(struct node *node, struct node_group *group)
{
    struct node_task *parent = group->parent;
    struct result *result;

    if (group->stage != GROUP_VALUES || group->sum.status != STATUS_OK || !group->is_asked ||
        (group->at == 0 && group->row_count > 0))
        return false;
    if (!parent->is_cancelled) {
        result = node_reply_client(node, &parent->op, parent->ticket, &group->sum);
        node_pace_done(node, &parent->op, parent->started, STATUS_OK);
        result->list.items = values_items(node, group);
        result->list.item_count = (uint32_t)group->at - group->hidden_count;
        result->list.is_truncated = !group->is_last || group->at < group->row_count;
        result->list.cursor = parent->op.list.cursor;
        result->took_ms = (uint32_t)((node->now - parent->started) / 1000u);
    }
    node_group_end(node, parent);
    node_task_end(node, parent);
    return true;
}
