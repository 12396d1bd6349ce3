/* node_loaded.c: what was read from the disk, and who asked for it. */
#include "node_room.h"
#include "quota/node_quota.h"
#include "hint/node_hint.h"
#include "gc/node_gc.h"
#include "repair/node_repair.h"
#include "log/node_log.h"
#include "move/node_move.h"
#include "request/node_request.h"
#include "bulk/node_bulk.h"

static void row_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct slice row_key = blob_slice(read->row_key), object = SLICE_NONE;
    enum status status = event->loaded.status;
    struct list *link;

    ensure(read->row_key);
    if (read->is_stale) { /* a write of this row was committed while it was being read */
        read->is_stale = false;
        node_read_page(node, read,
                       &(struct store_range){.family = STORE_OBJ, .from = row_key, .rows_max = 1});
        return;
    }
    if ((status == STATUS_OK || status == STATUS_END) && event->loaded.count > 0) {
        const struct store_row *row = &event->loaded.rows[0];
        struct slice record = row->blob ? row->value : effects_copy(node->fx, row->value);

        effects_hold_blob(node->fx, blob_take(row->blob));
        status = node_cache_loaded(node, row_key, record, &object);
    } else if (status == STATUS_OK || status == STATUS_END) {
        status = STATUS_MISSING;
    }
    map_remove(&node->read_by_key, row_key);
    while ((link = list_pop_front(&read->tasks)))
        node_task_loaded(node, list_entry(link, struct node_task, in_load), row_key, status,
                         object);
    node_read_end(node, read);
}

void node_loaded(struct node *node, const struct event *event)
{
    struct node_read *read = pool_at(&node->reads, (uint32_t)event->loaded.read);

    if (!read || read->ticket != event->loaded.read)
        return;

    enum node_read_kind kind = read->kind;

    if (event->loaded.status == STATUS_CORRUPT && kind != READ_SYS && kind != READ_SCAN)
        node_store_damaged(node);
    switch (kind) {
    case READ_SYS:
    case READ_SCAN:
        node_read_end(node, read);
        node_boot_loaded(node, kind, event);
        break;
    case READ_ROW:
        row_loaded(node, read, event);
        break;
    case READ_LIST:
        node_list_loaded(node, read, event);
        break;
    case READ_NAMES:
        node_log_names_loaded(node, read, event);
        break;
    case READ_LOCKS:
        node_log_locks_loaded(node, read, event);
        break;
    case READ_ROWS:
        node_scan_loaded(node, read, event);
        break;
    case READ_LEAF:
        node_leaf_loaded(node, read, event);
        node_settle(node); /* while the rows of the event can still be given */
        node->listed = NULL;
        break;
    case READ_DROP:
        node_drop_loaded(node, read, event);
        break;
    case READ_GC:
        node_gc_loaded(node, read, event);
        break;
    case READ_EXPIRY:
        node_gc_expiry_loaded(node, read, event);
        break;
    case READ_SCRUB:
        node_scrub_loaded(node, read, event);
        break;
    case READ_COUNT:
        node_recount_loaded(node, read, event);
        break;
    case READ_HINT:
        node_hint_loaded(node, read, event);
        break;
    case READ_MISPLACED:
        node_misplaced_loaded(node, read, event);
        break;
    case READ_QUOTA:
        node_quota_loaded(node, read, event);
        break;
    }
}
