/* node_log_key.c: the keys on which the sequencer runs requests. A key is decoded once, and then
 * changed in place. It keeps its changes until a checkpoint (node_log_checkpoint.c). */
#include <stdlib.h>

#include "node_log_impl.h"

void node_log_key_open(struct log_row *row)
{
    SCRATCH struct crdt_object object;
    SCRATCH struct crdt_order order;

    if (row->is_open)
        return;
    row->is_open = true;
    row->key.needs_round = crdt_object_decode(blob_slice(row->value), &object) == STATUS_OK &&
                           (crdt_order_is_locked(&object) || crdt_order_is_before(&object));
    node_log_value_open(&row->key.now, row->value, &order);
    row->key.version = order.version;
    row->key.closed = order.closed;
}

void node_log_key_close(struct node *node, struct node_log *log, struct log_row *row)
{
    node_log_key_clean(node, log, row);
    node_log_value_close(node, &row->key.now);
    row->is_open = false;
}

uint64_t node_log_row_gone(const struct log_row *row)
{
    const struct crdt_value *value = &row->key.now.value;
    SCRATCH struct crdt_object object;

    if (log_row_is_dirty(row))
        return value->kind == CRDT_TOMBSTONE ? 0 : value->expires ? value->expires : UINT64_MAX;
    return crdt_object_decode(blob_slice(row->value), &object) == STATUS_OK
               ? crdt_object_gone(&object)
               : 0;
}

/* --- changes */

bool node_log_key_change(struct node *node, struct node_log *log, struct log_row *row,
                         struct slice encoded, struct slice summary)
{
    struct log_redo *redo = &log->redo;
    struct log_value *now = &row->key.now;
    struct dot previous = {now->value.stamp, now->time};
    struct reader in = reader_over(encoded);
    struct log_change change;

    if (!node_log_change_take(&in, &change) || !node_log_change_apply(node, now, &change, summary))
        return false;
    row->last.previous = change.time != 0 && previous.actor > 1 ? previous : (struct dot){0};
    row->last.writer = change.writer;
    row->last.start = row->changes.size;
    if (!log_row_is_dirty(row) || change.time == 0) {
        row->last.first_end = row->changes.size + encoded.size;
        row->last.first_previous = row->last.previous;
    }
    if (!log_row_is_dirty(row)) {
        list_remove(&row->in_cached);
        row->pins++;
        row->first_page = redo->extent.next_page;
        row->dirty_at = node->now;
        list_push_back(&redo->dirty, &row->in_dirty);
        redo->dirty_count++;
    }
    if (!buffer_append(&row->changes, encoded.data, encoded.size))
        ensure_unreachable();
    redo->dirty_size += encoded.size;
    row->changed_at = node->now;
    row->key.version = change.revision;
    blob_drop(&row->current);
    return true;
}

void node_log_key_clean(struct node *node, struct node_log *log, struct log_row *row)
{
    struct log_redo *redo = &log->redo;

    if (!log_row_is_dirty(row))
        return;
    if (!list_is_empty(&row->in_unlogged)) {
        redo->unlogged_size -= log_row_unlogged_size(row);
        redo->unlogged_count--;
    }
    redo->dirty_size -= row->changes.size;
    redo->dirty_count--;
    if (redo->scanned == &row->in_dirty)
        redo->scanned = row->in_dirty.next;
    list_remove(&row->in_unlogged);
    list_remove(&row->in_dirty);
    buffer_clear(&row->changes, 0);
    blob_drop(&row->current);
    row->logged = 0;
    node_log_row_unpin(node, log, row);
}

/* --- changes from the redo log */

void node_log_changes_free(struct buffer *changes)
{
    if (changes)
        buffer_close(changes);
    free(changes);
}

/* Applies the changes that follow the row, and adds them to it. False: one does not fit. */
static bool key_replay(struct node *node, struct node_log *log, struct log_row *row,
                       struct reader *in)
{
    struct log_change change;

    for (size_t start = in->at; node_log_change_take(in, &change); start = in->at) {
        if (change.revision <= row->key.version ||
            (change.before != 0 && change.before != row->key.now.value.stamp)) {
            log_note_loss(log);
            continue;
        }
        if (!node_log_key_change(node, log, row, slice_of(in->data + start, in->at - start),
                                 SLICE_NONE)) {
            in->size = start;
            return false;
        }
    }
    return true;
}

void node_log_replay(struct node *node, struct node_log *log, struct log_row *row)
{
    struct buffer *changes = map_remove(&log->redo.unreplayed, log_row_name(row));
    struct reader in = reader_over(changes ? buffer_slice(changes) : SLICE_NONE);

    if (changes)
        node_log_key_open(row);
    while (changes && !row->key.needs_round && !key_replay(node, log, row, &in)) {
        log_note_loss(log);
        node_log_key_close(node, log, row); /* the change may have been applied in part */
        node_log_key_open(row);
        in.at = 0;
    }
    node_log_changes_free(changes);
    if (!log_row_is_dirty(row))
        return;
    row->logged = row->changes.size;
    row->first_page = log->redo.extent.first_page;
    list_remove(&row->in_dirty);
    list_push_front(&log->redo.dirty, &row->in_dirty);
}
