/* node_drop.c: rows are deleted that others have, the object row and its index row in one batch.
 * Those of partitions this peer does not own go when all owners hold them (node_handoff.c), a page
 * of several partitions at a time, and none while clients keep this peer busy; a misplaced row goes
 * by itself (node_misplaced.c).
 *
 * While deletes are on their way to the disk this peer must not become an owner of what they are
 * about: it would count rows, and tell others that it holds them, that are gone a moment later. So
 * placement records that come meanwhile wait for the commit. A merge of such a row sees that it is
 * gone (store_pending), as it sees everything that is queued. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

#define DROP_BYTES_MAX (1u << 20)    /* bytes of rows read for one page */
#define DROP_READS_MAX 32u           /* pages at once: small partitions share a commit */
#define DROP_PAUSE_US INSTANT_MS(5)  /* between pages: clients first */
#define DROP_TICK_US INSTANT_MS(200) /* while clients keep us busy */

/* --- one row */

/* Deletes an object row, whose record has `size` bytes, and its index row. `before` is its
 * fingerprint, and node->object_a is its content. OK; OVERLOAD; READ_ONLY. */
static enum status drop_row(struct node *node, struct slice row_key, size_t size,
                            const struct hash16 *before)
{
    struct store_row *rows = effects_alloc(node->fx, 2 * sizeof(*rows));
    struct slice ns, key;
    struct node_write *write;
    uint64_t prefix;

    if (node->is_read_only || node->phase != NODE_OPEN)
        return STATUS_READ_ONLY;
    if (store_key_split(row_key, &prefix, &ns, &key) != STATUS_OK)
        return STATUS_CORRUPT;
    rows[0] = (struct store_row){.family = STORE_OBJ,
                                 .is_delete = true,
                                 .replaced = (uint32_t)(row_key.size + size),
                                 .key = effects_copy(node->fx, row_key)};
    rows[1] = (struct store_row){
        .family = STORE_IDX, .is_delete = true, .key = store_key_listed(rows[0].key)};
    write = node_write_start(node, rows, store_name_is_element(key) ? 1 : 2);
    if (!write)
        return STATUS_OVERLOAD;
    write->row_key = blob_keep(row_key);
    write->record = blob_keep(SLICE_NONE);
    if (store_pending_put(node->pending, write->row_key, write->record, write->ticket) != STATUS_OK)
        ensure_unreachable(); /* as many places as writes */
    write->is_object = write->is_delete = write->had_before = true;
    write->task = 0;
    write->partition = place_partition(node->place, prefix);
    write->before = *before;
    write->was_dead = crdt_object_is_dead(&node->object_a, 0);
    write->was_volatile = node_value_is_volatile(node, &node->object_a);
    write->had_gone = crdt_object_gone(&node->object_a);
    write->was_split = node_object_has_conflict(&node->object_a);
    write->after = (struct hash16){{0}};
    write->bytes = write->had_bytes = row_key.size + size;
    node_journal_write(node, write, row_key);
    node_actor_end(node, write->partition);
    node->state.handoffs->drop_open++;
    return STATUS_OK;
}

/* Deletes a row that holds `object`. OK; CORRUPT; OVERLOAD; READ_ONLY. */
enum status node_drop_row(struct node *node, struct slice row_key, struct slice object)
{
    struct hash16 fingerprint;

    if (crdt_object_decode(object, &node->object_a) != STATUS_OK)
        return STATUS_CORRUPT;
    fingerprint = crdt_object_fingerprint(node->founding.hash_seed, row_key, &node->object_a);
    return drop_row(node, row_key, STORE_RECORD_HEADER + object.size, &fingerprint);
}

/* --- placement records that wait */

static void drop_replay(struct node *node)
{
    struct blob *later = node->state.handoffs->later;
    struct reader in = reader_over(later ? blob_slice(later) : SLICE_NONE);

    node->state.handoffs->later = NULL;
    while (reader_left(&in) > 0)
        node_place_received(node, read_slice(&in, read_u16(&in)));
    blob_drop(&later);
}

/* --- one page */

/* Every delete of a partition's page is committed, or was refused. */
static void drop_page_done(struct node *node, struct node_handoff *handoff)
{
    if (handoff->is_changed) {
        node_handoff_changed(node, handoff);
        return;
    }
    handoff->drop = DROP_WAITING;
    handoff->sum = sync_fingerprint(node->sync, handoff->partition, &handoff->count);
    if (handoff->count > 0)
        return;
    node_trace(node, TRACE_LEFTOVER_DROPPED, handoff->partition, handoff->dropped, 0);
    handoff->is_active = false;
    handoff->drop = DROP_NONE;
}

static void drop_committed(struct node *node)
{
    struct node_handoffs *handoffs = node->state.handoffs;

    ensure(handoffs->drop_open == 0);
    for (unsigned i = 0; i < HANDOFF_OFFERS_MAX; i++)
        if (handoffs->items[i].drop == DROP_DELETING)
            drop_page_done(node, &handoffs->items[i]);
    drop_replay(node);
    node_wake(node, SUBSYSTEM_HANDOFFS,
              node->now + (node_place_state(node) == PLACE_OUT ? 0 : DROP_PAUSE_US));
}

/* Deletes what was read, unless the partition is not what was offered any more. Returns the number
 * of rows. */
static uint32_t drop_rows(struct node *node, struct node_handoff *handoff,
                          const struct event *event)
{
    uint32_t count = 0;

    for (; count < event->loaded.count; count++) {
        const struct store_row *row = &event->loaded.rows[count];
        struct hash16 fingerprint;

        if (!node_row_decode(row, &node->object_a)) {
            node_handoff_stick(node, handoff);
            break;
        }
        if (store_pending_get(node->pending, row->key)) {
            handoff->is_changed = true; /* something newer is on its way */
            break;
        }
        fingerprint = crdt_object_fingerprint(node->founding.hash_seed, row->key, &node->object_a);
        if (drop_row(node, row->key, store_row_size(row) - row->key.size, &fingerprint) !=
            STATUS_OK)
            break;
    }
    return count;
}

static void drop_page(struct node *node, struct node_handoff *handoff, const struct event *event)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    uint32_t count = drop_rows(node, handoff, event);

    handoff->dropped += count;
    handoffs->dropped += count;
    if (count > 0 && handoff->is_active)
        handoff->drop = DROP_DELETING;
    else if (handoff->is_changed)
        node_handoff_changed(node, handoff);
    if (count > 0 && count < handoff->count) {
        blob_drop(&handoffs->drop_after);
        handoffs->drop_after = blob_keep(event->loaded.rows[count - 1].key);
        handoffs->drop_after_token = handoff->token;
    }
}

/* A page of rows to delete was read. */
static void node_drop_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    struct node_handoff *handoff = node_handoff_find(handoffs, read->partition);
    bool is_last = event->loaded.status == STATUS_END;
    bool is_awaited = handoff && handoff->token == read->request;

    handoffs->drop_reads--;
    node_read_end(node, read);
    node_wake(node, SUBSYSTEM_HANDOFFS, node->now + DROP_TICK_US);
    if (!is_awaited)
        return;
    handoff->drop = DROP_WAITING;
    if (handoffs->layout != place_layout(node->place) || !node_handoff_is_same(node, handoff))
        return;
    if (is_last && event->loaded.count == 0 && handoff->is_resumed)
        blob_drop(&handoffs->drop_after); /* a full disk has refused to delete an earlier page */
    else if (is_last && event->loaded.count == 0)
        node_handoff_stick(node, handoff); /* rows are counted that do not read */
    else if (is_last || event->loaded.status == STATUS_OK)
        drop_page(node, handoff, event);
}

static void drop_read(struct node *node, struct node_handoff *handoff, uint32_t rows)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    uint8_t bounds[16];
    struct store_range range = node_partition_rows(node, handoff->partition, bounds);
    struct node_read *read;

    range.rows_max = rows;
    range.bytes_max = DROP_BYTES_MAX;
    range.is_passing = range.is_brief = true;
    handoff->is_resumed = handoffs->drop_after && handoffs->drop_after_token == handoff->token;
    if (handoff->is_resumed)
        range.from = node_key_after(node, blob_slice(handoffs->drop_after));
    read = node_read_start(node, node_drop_loaded, &range);
    if (!read)
        return;
    read->request = handoff->token;
    read->partition = handoff->partition;
    handoff->drop = DROP_READING;
    handoffs->drop_reads++;
}

/* Reads the next pages that are to be deleted, if that may be done now. */
void node_drop_step(struct node *node)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    uint32_t left = node->writes.capacity / 4 + 1;

    if (handoffs->drop_open > 0 || handoffs->drop_reads > 0 || node->is_read_only ||
        node_tasks_active(node) > node_tasks_max(node) / 4)
        return;
    left = left < HANDOFF_PAGE_ROWS ? left : HANDOFF_PAGE_ROWS;
    for (unsigned i = 0;
         i < HANDOFF_OFFERS_MAX && left > 0 && handoffs->drop_reads < DROP_READS_MAX; i++) {
        struct node_handoff *handoff = &handoffs->items[i];
        uint32_t rows = handoff->count < left ? handoff->count : left;

        if (handoff->drop == DROP_NONE) {
            if (!handoff->is_active || !node_handoff_is_confirmed(node, handoff))
                continue;
            handoff->drop = DROP_WAITING;
            sync_relayout(node->sync, handoffs->layout); /* nobody counts on what goes */
        }
        drop_read(node, handoff, rows);
        left -= rows;
    }
}

/* --- what a commit of an object row means */

void node_drop_stored(struct node *node, const struct node_write *done, struct slice row_key,
                      enum status status)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    struct node_handoff *handoff = done->is_delete || handoffs->drop_open == 0
                                       ? NULL
                                       : node_handoff_find(handoffs, done->partition);

    (void)row_key, (void)status;
    /* In the other states, the partition's digest shows the change. */
    if (handoff && handoff->drop == DROP_DELETING)
        handoff->is_changed = true;
    if (done->is_delete && --handoffs->drop_open == 0)
        drop_committed(node);
}
