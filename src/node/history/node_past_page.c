/* node_past_page.c: one page of a scan or of a listing at a past time. It first reads a page of
 * heads, including tombstones. A head that is final and not newer than that time is the answer.
 * Each of the others is read by itself (node_past_key.c).
 *
 * past->rows has a struct page_row for each head, followed by its namespace, name and contents.
 * past->results has the contents that were read later. */
#include "node_past_impl.h"
#include "rows.h"

#define PAGE_BYTES_MAX (4u << 20) /* of results; the page then ends early */
/* A chunk is deleted after the root that lists it was replaced, but by another peer's clock. */
#define CHUNK_SLACK_MS (2u * CRDT_CLOCK_AHEAD_MS)

struct page_row {
    uint32_t ns_size, name_size, size; /* of the bytes after this struct */
    enum { ROW_KNOWN, ROW_WANTED, ROW_CHUNK, ROW_READ } state;
    size_t read_at, read_size; /* ROW_READ: the object in past->results */
    uint32_t siblings;         /* of a listed key, whose contents are its metadata */
    struct result_value value;
    bool is_locked; /* by a transaction, so the contents may not be the present row */
    bool is_apart;  /* the row has changed since that time, and its replicas differ */
};

static void page_run(struct node *node, struct node_task *task);

/* Returns the row at `*at`, and moves on. */
static struct page_row page_next(const struct past *past, size_t *at, struct result_item *item)
{
    struct reader in = {.data = past->rows.data, .size = past->rows.size, .at = *at};
    struct page_row row;

    memcpy(&row, read_slice(&in, sizeof(row)).data, sizeof(row));
    *item = (struct result_item){
        .siblings = row.siblings, .value = row.value, .is_apart = row.is_apart};
    item->ns = read_slice(&in, row.ns_size);
    item->key = read_slice(&in, row.name_size);
    item->object = item->value.meta = read_slice(&in, row.size);
    item->head = row.is_locked ? SLICE_NONE : item->object;
    *at = in.at;
    return row;
}

static void page_keep(struct past *past, struct page_row *row, const struct result_item *item,
                      struct slice contents)
{
    row->ns_size = (uint32_t)item->ns.size;
    row->name_size = (uint32_t)item->key.size;
    row->size = (uint32_t)contents.size;
    if (!buffer_append(&past->rows, row, sizeof(*row)) ||
        !buffer_append(&past->rows, item->ns.data, item->ns.size) ||
        !buffer_append(&past->rows, item->key.data, item->key.size) ||
        !buffer_append(&past->rows, contents.data, contents.size))
        past->status = STATUS_MEMORY;
}

/* --- the heads */

/* A backup needs no transaction records, because it has no locked keys. It does need the
 * idempotency keys that are stored with them, which commit with their transactions. */
static bool page_is_left_out(const struct result_item *item)
{
    return !node_history_keeps_row(item->key) || txn_is_record_row(item->ns, item->key);
}

/* Eventual namespaces are not part of the snapshot. The record of an idempotent write has no
 * versions. It follows its write, so the snapshot has that write if the record is not newer. */
static bool page_is_saved_as_is(struct node *node, const struct node_task *task,
                                const struct result_item *item)
{
    if (txn_is_record(item->ns))
        return false;
    return !place_spaces_is_strong(node->spaces, item->ns) ||
           (row_is_retry(&(struct row){.ns = item->ns, .name = item->key}) &&
            crdt_object_decode(item->object, &node->object_a) == STATUS_OK &&
            crdt_object_stamp_max(&node->object_a) <= task->op.at);
}

static void page_keep_scanned(struct node *node, struct node_task *task,
                              const struct result_item *item)
{
    struct crdt_object *head = &node->object_a;
    struct page_row row = {.state = ROW_KNOWN};
    struct slice contents = item->object;
    struct version version;

    if (task->op.scan.is_backup && page_is_saved_as_is(node, task, item)) {
        page_keep(task->past, &row, item, contents);
        return;
    }
    if (page_is_left_out(item))
        return;
    if (task->op.scan.is_backup && task->op.scan.is_single_row) {
        row.state = ROW_CHUNK; /* a backup reads only chunks by name */
        contents = SLICE_NONE;
    } else if (node_scan_is_doubt(contents) || crdt_object_decode(contents, head) != STATUS_OK) {
        row.state = ROW_WANTED;
        contents = SLICE_NONE;
    } else if (chunk_name_of_row(item->key)) {
        if (crdt_object_is_dead(head, 0) &&
            crdt_object_time(head) + crdt_stamp_of(CHUNK_SLACK_MS) > task->op.at)
            row.state = ROW_CHUNK;
    } else if (crdt_object_time(head) > task->op.at) {
        row.state = ROW_WANTED;
        row.is_apart = item->is_apart;
    } else if (crdt_order_is_locked(head) && node_version_of(node, contents, &version)) {
        contents = version.object; /* the transaction commits later */
        row.is_locked = true;
    }
    page_keep(task->past, &row, item, contents);
}

static void page_keep_listed(struct node_task *task, const struct result_item *item)
{
    struct page_row row = {.siblings = item->siblings, .value = item->value};

    if (item->is_apart || (task->op.list.with_values && item->value.type == TYPE_VALUE &&
                           item->value.size <= WATCH_VALUE_MAX))
        row.state = ROW_WANTED;
    page_keep(task->past, &row, item, item->value.meta);
}

static void page_heads_heard(struct node *node, struct node_task *child,
                             const struct node_outcome *outcome)
{
    struct node_task *task = node_past_parent(node, child, outcome);
    const struct result_scan *page = outcome->page;

    if (task && page && outcome->status == STATUS_OK) {
        struct past *past = task->past;

        for (uint32_t i = 0; i < page->item_count; i++) {
            if (task->op.kind == OP_SCAN)
                page_keep_scanned(node, task, &page->items[i]);
            else
                page_keep_listed(task, &page->items[i]);
        }
        past->is_truncated = page->is_truncated;
        past->partition = page->partition;
        past->partition_count = page->partition_count;
        past->after.size = 0;
        if (!buffer_append(&past->after, page->next.data, page->next.size))
            past->status = STATUS_MEMORY;
    }
    node_task_end(node, child);
    if (task)
        page_run(node, task);
}

void node_past_page_begin(struct node *node, struct node_task *task)
{
    struct op op = task->op;
    struct past *past = task->past;

    op.session = SLICE_NONE;
    op.consistency = CONSISTENCY_QUORUM;
    if (op.kind == OP_SCAN) {
        op.scan.is_raw = true;
    } else {
        op.list = (struct op_list){.prefix = op.list.prefix,
                                   .after = op.list.after,
                                   .limit = op.list.limit,
                                   .is_raw = true};
        if (past->after.size > 0) { /* no key of the previous page existed at that time */
            op.list.after = buffer_slice(&past->after);
            op.list.limit = op.list.limit > LIST_LIMIT_DEFAULT ? op.list.limit : LIST_LIMIT_DEFAULT;
        }
    }
    past->rows.size = past->results.size = past->at = past->count = 0;
    node_past_child(node, task, &op, page_heads_heard, 0);
}

/* --- the rows that are read one by one */

static void page_row_heard(struct node *node, struct node_task *child,
                           const struct node_outcome *outcome)
{
    struct node_task *task = node_past_parent(node, child, outcome);
    struct past *past = task ? task->past : NULL;
    size_t at = child->part;
    struct result_item item;

    if (past && outcome->status == STATUS_OK) {
        struct page_row row = page_next(past, &at, &item);

        past->later_count += child->past->later_count;
        past->has_misdated |= child->past->has_misdated;
        row.state = ROW_READ;
        row.read_at = past->results.size;
        row.read_size = outcome->object.size;
        memcpy(past->rows.data + child->part, &row, sizeof(row));
        if (!buffer_append(&past->results, outcome->object.data, outcome->object.size))
            past->status = STATUS_MEMORY;
    }
    node_task_end(node, child);
    if (task)
        page_run(node, task);
}

/* Returns whether the page should end before the next row, because it is large or late. */
static bool page_is_full(const struct node *node, const struct node_task *task)
{
    return task->past->count > 0 &&
           (task->past->results.size > PAGE_BYTES_MAX ||
            (task->op.kind == OP_SCAN &&
             node->now > task->started + (task->deadline - task->started) / 2));
}

static bool page_read_row(struct node *node, struct node_task *task)
{
    struct past *past = task->past;
    uint32_t part = (uint32_t)past->at;
    struct op op = node_past_op(task, OP_GET);
    struct result_item item;
    struct page_row row;

    if (page_is_full(node, task))
        return false;
    row = page_next(past, &past->at, &item);
    past->count++;
    if (row.state == ROW_KNOWN)
        return true;
    op.key = item.key;
    op.kv.keeps_chunks = true;
    if (task->op.kind == OP_SCAN) {
        op.ns = item.ns;
        op.kv.body = item.object;
        op.kv.is_backup = task->op.scan.is_backup;
        op.kv.past = row.state == ROW_CHUNK ? PAST_LAST_VALUE : PAST_AT;
    }
    node_past_child(node, task, &op, page_row_heard, part);
    return true;
}

/* --- the result */

/* Describes a listed key by the object that was read. False: the key did not exist. */
static bool page_show_key(struct node *node, const struct op *op, struct result_item *item)
{
    struct result shown = {0};

    node_reply_values(node, op, item->object, 0, &shown);
    if (shown.status != STATUS_OK)
        return false;
    item->value = shown.values[0];
    item->siblings = crdt_object_live_count(&node->object_c);
    if (!op->list.with_values || item->value.type != TYPE_VALUE ||
        item->value.size > WATCH_VALUE_MAX)
        item->value.body = SLICE_NONE;
    return true;
}

/* Returns the rows that were read. `last` is the last head, even if it is left out. */
static struct result_scan page_collect(struct node *node, struct node_task *task,
                                       struct result_item *last)
{
    const struct past *past = task->past;
    struct past copy = {.rows.size = past->at};
    struct result_item *items = effects_alloc(node->fx, (past->count + 1) * sizeof(*items));
    struct result_scan page = {.items = items};
    size_t at = 0;

    copy.rows.data = effects_alloc(node->fx, past->at + 1);
    if (past->at > 0)
        memcpy(copy.rows.data, past->rows.data, past->at);
    while (at < past->at) {
        struct page_row row = page_next(&copy, &at, last);

        if (row.state == ROW_READ)
            last->object = row.read_size == 0
                               ? SLICE_NONE
                               : effects_copy(node->fx, slice_of(past->results.data + row.read_at,
                                                                 row.read_size));
        if (task->op.kind == OP_LIST && row.state == ROW_READ &&
            !page_show_key(node, &task->op, last))
            continue;
        if (task->op.kind == OP_LIST || last->object.size > 0 || task->op.scan.with_absent)
            items[page.item_count++] = *last;
    }
    page.is_truncated = past->is_truncated || past->at < past->rows.size;
    return page;
}

static void page_reply_scan(struct node *node, struct node_task *task, struct result_scan *page,
                            const struct result_item *last)
{
    const struct past *past = task->past;

    page->later_count = past->later_count;
    page->has_misdated = past->has_misdated;
    page->partition = past->partition;
    page->partition_count = past->partition_count;
    page->next = effects_copy(node->fx, buffer_slice(&past->after));
    if (past->at < past->rows.size) {
        uint64_t prefix = node_key_prefix(node, last->ns, last->key);

        page->partition = place_partition(node->place, prefix);
        page->next =
            store_key_obj(prefix, last->ns, last->key, effects_alloc(node->fx, STORE_KEY_SIZE_MAX));
    }
    node_scan_reply(node, task, &(struct node_outcome){.page = page});
}

/* Replies, unless a listing has to continue to find a key. */
static void page_reply(struct node *node, struct node_task *task)
{
    struct past *past = task->past;
    struct result_item last = {0};
    struct result_scan page = page_collect(node, task, &last);
    uint32_t limit = task->op.list.limit ? task->op.list.limit : LIST_LIMIT_DEFAULT;
    struct result *result;

    if (task->op.kind == OP_SCAN) {
        page_reply_scan(node, task, &page, &last);
        return;
    }
    if (page.item_count == 0 && page.is_truncated) {
        past->after.size = 0;
        if (buffer_append(&past->after, last.key.data, last.key.size))
            node_past_page_begin(node, task);
        else
            node_task_fail(node, task, STATUS_MEMORY);
        return;
    }
    if (task->done) {
        node_finish(node, task, &(struct node_outcome){.page = &page});
        return;
    }
    if (!task->is_cancelled) {
        result = node_reply_status(node, &task->op, task->ticket, STATUS_OK);
        result->list.items = page.items;
        result->list.item_count = page.item_count < limit ? page.item_count : limit;
        result->list.is_truncated = page.is_truncated || page.item_count > limit;
    }
    node_task_end(node, task);
}

static void page_run(struct node *node, struct node_task *task)
{
    if (node_past_run(node, task, PAST_OPEN_MAX, page_read_row))
        page_reply(node, task);
}
