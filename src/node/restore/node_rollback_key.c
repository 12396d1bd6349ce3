/* node_rollback_key.c: the flow that rolls one key back. It reads the past row and the present one,
 * and writes the past row in the way of a restore from a backup if they differ:
 *
 *   a strong key      one UPDATE_RESTORE, on the condition that the key is unchanged
 *   another key       an OP_RESTORE of its row, and of each element that differs
 *   a large value     its chunks first (node_rollback_large.c)
 *
 * A collection's root is written before its elements and deleted after them, so that the next
 * attempt finds the remaining elements. */
#include <stdlib.h>

#include "node_rollback_impl.h"
#include "rows.h"

#define ATTEMPTS_MAX 16u /* on a key that clients keep changing */
#define ROW_ACTOR 1u     /* of a row that is built here; a restore gives it another */

struct rollback_key *rollback_key_new(struct node *node, const struct op *request,
                                      struct slice name)
{
    struct rollback_key *key = calloc(1, sizeof(*key));

    if (!key)
        return NULL;
    key->flow.context = node;
    key->request = request;
    memcpy(key->name_bytes, name.data, name.size);
    key->name = slice_of(key->name_bytes, name.size);
    key->past_bytes.max = key->present_bytes.max = key->after.max = key->chunks.max = SIZE_MAX;
    key->rows.max = RESTORE_BODY_MAX;
    return key;
}

void rollback_key_delete(struct rollback_key *key)
{
    if (!key)
        return;
    rollback_file_close(key);
    buffer_close(&key->past_bytes);
    buffer_close(&key->present_bytes);
    buffer_close(&key->rows);
    buffer_close(&key->after);
    buffer_close(&key->chunks);
    free(key);
}

struct op *rollback_key_op(struct rollback_key *key, enum op_kind kind, flow_step *step)
{
    key->flow.step = step;
    key->flow.op = (struct op){.kind = kind,
                               .consistency = CONSISTENCY_QUORUM,
                               .sloppy = SLOPPY_NO,
                               .timeout_ms = ROLLBACK_TIMEOUT_MS,
                               .is_brief = true,
                               .ns = key->request->ns,
                               .key = kind == OP_RESTORE ? SLICE_NONE : key->name};
    return &key->flow.op;
}

bool rollback_key_finish(struct rollback_key *key, enum status status)
{
    key->status = status;
    return false;
}

bool rollback_key_again(struct rollback_key *key)
{
    return ++key->conflicts < ATTEMPTS_MAX ? rollback_key_start(key)
                                           : rollback_key_finish(key, STATUS_PRECONDITION);
}

static bool key_is_strong(const struct rollback_key *key)
{
    return node_space_is_strong(key->flow.context, key->request->ns, key->name);
}

static bool key_keep(struct buffer *buffer, struct slice bytes)
{
    buffer->size = 0;
    return buffer_append(buffer, bytes.data, bytes.size);
}

/* Encodes a row with one value. The result is empty if the value is too large. */
static struct slice key_encode(struct node *node, const struct crdt_value *value)
{
    struct crdt_object *object = &node->object_a;
    struct writer out;

    crdt_object_clear(object);
    if (crdt_object_write(object, NULL, ROW_ACTOR, 1, value) != STATUS_OK)
        return SLICE_NONE;
    out = effects_writer(node->fx, crdt_object_size(object));
    return crdt_object_encode(object, &out) == STATUS_OK ? writer_done(&out) : SLICE_NONE;
}

static bool key_add_row(struct rollback_key *key, struct slice name, struct slice object)
{
    struct row row = {key->request->ns, name, object};
    struct writer out = buffer_writer(&key->rows, row_size(&row));

    if (!out.data)
        return false;
    row_write(&out, &row);
    key->rows.size += out.size;
    return !out.is_full;
}

bool rollback_key_add_value(struct rollback_key *key, struct slice name,
                            const struct crdt_value *value)
{
    return key_add_row(key, name, key_encode(key->flow.context, value));
}

/* Notes that the key differs from its past. The first attempt that writes decides how. */
static void key_note_change(struct rollback_key *key)
{
    if (!key->has_written)
        key->change = !key->past.is_live      ? ROLLBACK_DELETED
                      : !key->present.is_live ? ROLLBACK_RESTORED
                                              : ROLLBACK_OVERWRITTEN;
    key->has_written = true;
}

/* --- strong keys */

bool rollback_key_written(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;

    if (result->status == STATUS_PRECONDITION)
        return rollback_key_again(key);
    if (result->status == STATUS_OK &&
        !result->is_created) { /* a client has locked or deleted it */
        key->has_written = false;
        return rollback_key_again(key);
    }
    return rollback_key_finish(key, result->status);
}

bool rollback_key_write(struct rollback_key *key, const struct crdt_value *value, flow_step *step)
{
    struct op *op = rollback_key_op(key, OP_UPDATE, step);

    op->condition = key->present.is_live ? CONDITION_MATCH : 0;
    op->kv.update = UPDATE_RESTORE;
    op->kv.archived.revision = key->present.revision;
    op->kv.archived.type = (enum value_type)value->kind;
    op->kv.archived.replaces = true;
    op->kv.expires_ms = value->expires;
    op->kv.meta = value->meta;
    op->kv.body = value->body;
    return true;
}

static bool key_replace_strong(struct rollback_key *key)
{
    const struct node *node = key->flow.context;
    const struct crdt_value *past = &key->past.value, *present = &key->present.value;
    bool ends_leases = past->kind != CRDT_TABLE && present->kind == CRDT_TABLE &&
                       table_last_renewal(present->body) > 0;

    /* With its old record, a scheduled job would run its ticks again. */
    if (key->past.is_held_lock || key->present.is_held_lock || key->past.is_erased || ends_leases ||
        slice_has_prefix(key->name, slice_text(CRON_PREFIX))) {
        key->change = ROLLBACK_SKIPPED;
        return rollback_key_finish(key, STATUS_OK);
    }
    if (rollback_is_manifest(past) && node_history_limit(node, key->request->ns) > 0)
        return rollback_key_finish(key, STATUS_HISTORY_BYTES);
    key_note_change(key);
    if (key->request->rollback.is_dry_run)
        return rollback_key_finish(key, STATUS_OK);
    if (rollback_is_file(past) || rollback_is_manifest(past) ||
        rollback_is_manifest(&key->present.value))
        return rollback_file_start(key);
    if (past->kind == node->value_type->kind && node->value_type->has_chunks(past->body))
        return rollback_chunks_start(key);
    return rollback_key_write(key, past, rollback_key_written);
}

/* --- other keys */

static bool key_scan_elements(struct rollback_key *key);

/* All rollbacks to one time use the same actors. Otherwise an interrupted write and its repetition
 * could both survive, and a counter would add them. */
static bool key_restore(struct rollback_key *key, flow_step *step)
{
    struct op *op = rollback_key_op(key, OP_RESTORE, step);

    op->restore = (struct op_restore){
        .rows = buffer_slice(&key->rows), .replace_id = key->at, .has_hidden_rows = true};
    return true;
}

/* Adds the past state of a row, which is a tombstone unless `is_live`. */
static bool key_add_past(struct rollback_key *key, struct slice name, struct slice past,
                         bool is_live)
{
    return is_live
               ? key_add_row(key, name, past)
               : rollback_key_add_value(key, name, &(struct crdt_value){.kind = CRDT_TOMBSTONE});
}

/* Returns whether to write a row although it already has its past state. An interrupted attempt may
 * have left that state at a minority of the replicas. */
static bool key_rewrites(const struct rollback_key *key, const struct result_item *item)
{
    return item->is_apart && !key->request->rollback.is_dry_run;
}

static bool key_root_written(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;

    if (result->status == STATUS_OK && key->past.is_collection)
        return key_scan_elements(key);
    return rollback_key_finish(key, result->status);
}

static bool key_write_root(struct rollback_key *key)
{
    if (!key->is_same)
        key_note_change(key);
    if (key->request->rollback.is_dry_run)
        return rollback_key_finish(key, STATUS_OK);
    key->rows.size = 0;
    if (!key_add_past(key, key->name, buffer_slice(&key->past_bytes), key->past.is_live))
        return rollback_key_finish(key, STATUS_MEMORY);
    return key_restore(key, key_root_written);
}

static bool key_after_elements(struct rollback_key *key)
{
    key->wait.failing_since = 0;
    if (key->has_more_elements)
        return key_scan_elements(key);
    return key->past.is_collection ? rollback_key_finish(key, STATUS_OK) : key_write_root(key);
}

static bool key_elements_written(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;

    return result->status == STATUS_OK ? key_after_elements(key)
                                       : rollback_key_finish(key, result->status);
}

/* Collects the elements of a page that differ, as many as fit in one request. */
static enum status key_compare_elements(struct rollback_key *key, const struct result_scan *page)
{
    struct node *node = key->flow.context;
    struct slice ns, last = SLICE_NONE;
    bool is_same = true;

    key->rows.size = 0;
    key->has_more_elements = page->is_truncated;
    if (page->is_truncated && !node_row_split(page->next, &ns, &last))
        return STATUS_CORRUPT;
    array_each (const struct result_item, item, page->items, page->item_count) {
        struct slice past =
            key->past.is_collection || !key->past.is_live ? item->object : SLICE_NONE;
        struct rollback_row row;

        if (!node_row_collection(item->key))
            continue;
        if (!rollback_row_read(node, past, &row))
            return STATUS_CORRUPT;
        if (row.is_live) /* it may have been added while its root was being deleted */
            key->past.is_collection = key->past.is_live = true;
        if (!rollback_rows_equal(node, past, item->head))
            is_same = false;
        else if (!key_rewrites(key, item))
            continue;
        if (key_add_past(key, item->key, past, row.is_live))
            continue;
        if (key->rows.size == 0)
            return STATUS_MEMORY;
        key->has_more_elements = true;
        last = item[-1].key;
        break;
    }
    if (!is_same)
        key_note_change(key);
    return key_keep(&key->after, last) ? STATUS_OK : STATUS_MEMORY;
}

static bool key_elements_read(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;
    enum status status = result->status;

    if (status == STATUS_OK)
        status = key_compare_elements(key, &result->scan);
    if (status != STATUS_OK)
        return rollback_key_finish(key, status);
    if (key->rows.size == 0)
        return key_after_elements(key);
    return key->request->rollback.is_dry_run ? rollback_key_finish(key, STATUS_OK)
                                             : key_restore(key, key_elements_written);
}

static bool key_scan_elements(struct rollback_key *key)
{
    struct op *op = rollback_key_op(key, OP_SCAN, key_elements_read);

    op->at = key->at;
    op->scan = (struct op_scan){.after = buffer_slice(&key->after), .with_absent = true};
    return true;
}

/* --- reading and comparing */

static bool key_compare(struct rollback_key *key, struct slice present_bytes, bool rewrites)
{
    struct node *node = key->flow.context;
    struct slice past = buffer_slice(&key->past_bytes);

    if (!key_keep(&key->present_bytes, present_bytes))
        return rollback_key_finish(key, STATUS_MEMORY);
    if (!rollback_row_read(node, past, &key->past) ||
        !rollback_row_read(node, buffer_slice(&key->present_bytes), &key->present))
        return rollback_key_finish(key, STATUS_CORRUPT);
    if (key->present.is_in_transaction) /* its value may be about to change */
        return rollback_key_finish(key, STATUS_CONFLICT);
    key->is_same = (!key->past.is_live && !key->present.is_live) ||
                   rollback_rows_equal(node, past, present_bytes);
    if (key->is_same && !rewrites)
        return key->past.is_collection ? key_scan_elements(key)
                                       : rollback_key_finish(key, STATUS_OK);
    /* Routes are not rolled back, so they may still name any deployment of a site. */
    if (key_is_strong(key) && key->present.is_live &&
        slice_equal(key->request->ns, slice_text(SITE_BUCKET))) {
        key->change = ROLLBACK_SKIPPED;
        return rollback_key_finish(key, STATUS_OK);
    }
    if (key_is_strong(key))
        return key_replace_strong(key);
    return key->present.is_collection && !key->past.is_collection ? key_scan_elements(key)
                                                                  : key_write_root(key);
}

static bool key_present_read(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;

    if (result->status != STATUS_OK)
        return rollback_key_finish(key, result->status);
    return key_compare(key, result->scan.item_count ? result->scan.items[0].object : SLICE_NONE,
                       false);
}

static bool key_present_settled(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING &&
        result->status != STATUS_TOO_LARGE)
        return rollback_key_finish(key, result->status);
    rollback_key_op(key, OP_SCAN, key_present_read)->scan = (struct op_scan){.is_single_row = true};
    return true;
}

/* An ordinary read first completes any Paxos round or transaction that is in doubt. */
static bool key_read_present(struct rollback_key *key)
{
    rollback_key_op(key, OP_GET, key_present_settled)->kv.is_fresh = true;
    return true;
}

/* Returns whether the row at the horizon is newer than the requested version. A replica that was
 * down keeps the version that it had for longer than the others. */
static bool key_lacks_version(const struct rollback_key *key, struct slice past)
{
    struct node *node = key->flow.context;
    uint64_t time = key->request->rollback.version.stamp;

    return key->request->at == 0 && key->at > time &&
           crdt_object_decode(past, &node->object_a) == STATUS_OK &&
           crdt_object_time(&node->object_a) > time;
}

static bool key_past_read(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;
    const struct result_item *item = result->scan.items;
    struct rollback_row head;

    if (result->status == STATUS_NO_HISTORY && key->request->at == 0)
        return rollback_key_again(key); /* the horizon has just moved */
    if (result->status != STATUS_OK || result->scan.item_count == 0)
        return rollback_key_finish(key, result->status);
    if (key_lacks_version(key, item->object))
        return rollback_key_finish(key, STATUS_MISSING);
    if (!key_keep(&key->past_bytes, item->object))
        return rollback_key_finish(key, STATUS_MEMORY);
    if (item->head.size == 0 || (item->is_apart && key_is_strong(key)) ||
        (rollback_row_read(flow->context, item->head, &head) && head.is_in_transaction))
        return key_read_present(key);
    return key_compare(key, item->head, key_rewrites(key, item));
}

/* The first attempt on a listed key relies on the barrier of the listing. If a client has changed
 * the key since, the write fails its condition. */
static bool key_read_past(struct rollback_key *key)
{
    struct op *op = rollback_key_op(key, OP_SCAN, key_past_read);

    op->at = key->at;
    op->scan = (struct op_scan){.is_single_row = true,
                                .with_absent = true,
                                .has_barrier = key->request->key.size == 0 && key->conflicts == 0 &&
                                               !key->has_written};
    return true;
}

/* A version of a strong key is one value. Any other key is read at the time of the version, or at
 * the horizon if the version was still current then. */
static bool key_version_read(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;
    const struct result_value *shown = result->values;
    uint64_t horizon = node_history_horizon(flow->context, key->request->ns);
    struct crdt_value value = {.kind = CRDT_TOMBSTONE};

    if (result->value_count == 0)
        return rollback_key_finish(key, result->status);
    if (CRDT_ROOT_TYPES >> shown->type & 1) /* its elements have versions of their own */
        return rollback_key_finish(key, STATUS_TYPE);
    if (!shown->is_tombstone && shown->expires_ms &&
        shown->expires_ms <= node_wall_ms(flow->context)) /* writing it would delete the key */
        return rollback_key_finish(key, STATUS_EXPIRED);
    if (!key_is_strong(key)) {
        key->at = key->request->rollback.version.stamp;
        key->at = key->at > horizon ? key->at : horizon;
        if (horizon == UINT64_MAX || !node_history_covers(flow->context, key->request->ns, key->at))
            return rollback_key_finish(key, STATUS_NO_HISTORY);
        return key_read_past(key);
    }
    if (!shown->is_tombstone)
        value = (struct crdt_value){.kind = (enum crdt_kind)shown->type,
                                    .expires = shown->expires_ms,
                                    .body_size = (uint32_t)shown->body.size,
                                    .meta = shown->meta,
                                    .body = shown->body};
    if (!key_keep(&key->past_bytes, key_encode(flow->context, &value)) || !key->past_bytes.size)
        return rollback_key_finish(key, STATUS_MEMORY);
    return key_read_present(key);
}

bool rollback_key_start(struct rollback_key *key)
{
    struct op *op;

    rollback_file_close(key);
    key->change = key->has_written ? key->change : ROLLBACK_CHANGES;
    key->after.size = 0;
    key->at = key->request->at;
    if (key->at != 0)
        return key_read_past(key);
    op = rollback_key_op(key, OP_GET, key_version_read);
    op->kv.past = PAST_VERSION;
    op->kv.version = key->request->rollback.version;
    op->kv.keeps_chunks = true;
    return true;
}
