/* node_gc_read.c: looking at rows for a round. Rows come in pages, as they are on the disk; what
 * was written meanwhile is told by node_gc_touch, so that a row is dropped only as it was read. */
#include "events/node_channel.h"
#include "node_gc_impl.h"
#include "rows.h"
#include "events/node_watch.h"

#define GC_PAGE_BYTES (1u << 20)   /* bytes of rows in one page */
#define GC_YOUNG_MS 2000u          /* other owners may not have such a row yet */
#define GC_TICK_US INSTANT_MS(500) /* the unit of node_gc.written */
#define GC_RECENT_TICKS 4u
#define GC_HELP_US INSTANT_S(8)   /* whoever waits for a key gives its transaction up sooner */
#define GC_ROWS_PER_FIND 16u      /* that a round may read for each one that needs it */
#define GC_WASTED_US UINT64_C(20) /* for any other row: about ten times what it costs */
#define GC_HELPS_MAX 16u          /* keys that one round asks for */
struct slice node_gc_item_key(const struct gc_round *round, const struct gc_item *item)
{
    ensure(item->key_at + item->key_size <= round->keys.size);
    return slice_of(round->keys.data + item->key_at, item->key_size);
}

static void gc_key_set(struct gc_key *key, struct slice bytes, bool is_behind)
{
    ensure(bytes.size <= STORE_KEY_SIZE_MAX);
    memcpy(key->bytes, bytes.data, bytes.size);
    key->bytes[bytes.size] = 0; /* the smallest key behind */
    key->size = (uint16_t)(bytes.size + is_behind);
}

/* Sets the range of a round to its partition, or to what is behind `after` in it. */
void node_gc_range(struct node *node, struct gc_round *round, const struct gc_key *after)
{
    uint8_t bounds[16];
    bool has_end = store_key_partition(node->founding.partition_bits, round->partition, bounds);

    gc_key_set(&round->from, slice_of(bounds, 8), false);
    gc_key_set(&round->until, slice_of(bounds + 8, has_end ? 8 : 0), false);
    if (after)
        round->from = *after;
}

/* Sets the range to the rows from `first` to `last`. False: it is none of the partition. */
bool node_gc_range_of(struct node *node, struct gc_round *round, struct slice first,
                      struct slice last)
{
    struct slice ns, key;
    uint64_t prefix;

    if (slice_compare(first, last) > 0 || store_key_split(first, &prefix, &ns, &key) != STATUS_OK ||
        place_partition(node->place, prefix) != round->partition ||
        store_key_split(last, &prefix, &ns, &key) != STATUS_OK ||
        place_partition(node->place, prefix) != round->partition)
        return false;
    gc_key_set(&round->from, first, false);
    gc_key_set(&round->until, last, true);
    return true;
}

static void gc_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct gc_round *round = node->state.gc ? node_gc_round(node, (uint32_t)read->request) : NULL;

    node_read_end(node, read);
    if (!round || (round->state != GC_READ && round->state != GC_PURGE_READ))
        return;
    if (node_gc_page(node, round, event))
        node_gc_promise(node, round);
}

void node_gc_read(struct node *node, struct gc_round *round)
{
    struct store_range range = {.family = STORE_OBJ,
                                .from = slice_of(round->from.bytes, round->from.size),
                                .until = slice_of(round->until.bytes, round->until.size),
                                .rows_max = SCAN_ROWS_MAX,
                                .bytes_max = GC_PAGE_BYTES,
                                .prefixes = blob_slice(round->prefixes),
                                .is_brief = round->state == GC_READ};
    /* Our own round stops before (gc_page_end); others ask about rows with more between them. */
    struct node_read *read =
        ++round->pages <= 4 * GC_PAGES_MAX ? node_read_start(node, gc_loaded, &range) : NULL;

    ensure(round->state == GC_READ || round->state == GC_PURGE_READ);
    memset(round->touched, 0, sizeof(round->touched)); /* this page shows all earlier commits */
    if (read)
        read->request = round->ref;
    else
        node_gc_fail(node, round, STATUS_OVERLOAD);
}

/* --- rows written while a round looks at them */

/* The rows of one key share their hash prefix, so rows are distinguished by their ids. Otherwise
 * the writes of a busy key would keep all of its retained versions, chunks and deleted elements. */
void node_gc_touch(struct node *node, uint32_t partition, struct slice row_key)
{
    struct gc_round *round = node_gc_round_of(node, partition);
    uint64_t id;

    if (!round)
        return;
    id = node_gc_row_id(node, row_key);
    bitmap_set(round->touched, (uint32_t)(id % GC_TOUCHED_BITS));
    array_each (struct gc_item, item, round->items, round->item_count)
        item->is_kept |= item->id == id;
}

/* --- rows */

uint64_t node_gc_row_id(const struct node *node, struct slice row_key)
{
    return hash_sip64(node->founding.hash_seed, row_key.data, row_key.size);
}

/* Fills in what this peer holds of the row. False: no room for its key. */
static bool gc_item_fill(struct node *node, struct gc_round *round, struct gc_item *item,
                         const struct store_row *row)
{
    struct hash16 digest = crdt_object_digest(&node->object_a);
    uint64_t latest = crdt_order_latest(&node->object_a);

    item->key_at = (uint32_t)round->keys.size;
    if (!buffer_append(&round->keys, row->key.data, row->key.size))
        return false;
    item->key_size = (uint16_t)row->key.size;
    item->bytes = (uint32_t)store_row_size(row);
    item->digest = bytes_load_u64(digest.bytes);
    item->fingerprint =
        crdt_object_fingerprint(node->founding.hash_seed, row->key, &node->object_a);
    item->is_dead = crdt_object_is_dead(&node->object_a, 0);
    item->is_split = node_object_has_conflict(&node->object_a);
    item->is_volatile = node_value_is_volatile(node, &node->object_a);
    item->gone = crdt_object_gone(&node->object_a);
    if (round->newest < latest)
        round->newest = latest;
    return true;
}

bool node_gc_decode(struct node *node, const struct store_row *row)
{
    return !node_row_is_quarantined(node, row->key) && node_row_decode(row, &node->object_a);
}

/* Something of the row is on its way to the disk, or was until now. */
static bool gc_is_queued(struct node *node, const struct gc_round *round,
                         const struct store_row *row)
{
    return store_pending_get(node->pending, row->key) ||
           bitmap_has(round->touched, (uint32_t)(node_gc_row_id(node, row->key) % GC_TOUCHED_BITS));
}

/* Returns whether a Paxos round must delete the value in object_a when it expires. Dropping the row
 * would orphan its chunks, lose the keyspace event that a subscriber waits for, or bypass a log. */
static bool gc_needs_round(struct node *node, const struct store_row *row)
{
    const struct crdt_object *object = &node->object_a;
    struct slice ns, key;
    uint64_t prefix;

    return !crdt_object_is_dead(object, 0) &&
           store_key_split(row->key, &prefix, &ns, &key) == STATUS_OK &&
           (node_value_has_chunks(node, object) || node_space_is_together(node, ns) ||
            (node_notify_classes(node, ns) & NOTIFY_EXPIRED && crdt_order_version(object) > 0)) &&
           node_space_is_strong(node, ns, key);
}

/* Nothing live or needed as history, no chunks, no transaction that is about to write, and nothing
 * on its way to the disk. */
static bool gc_is_done_with(struct node *node, const struct gc_round *round,
                            const struct store_row *row)
{
    uint64_t bit;
    enum history_need need = node_history_need(node, row->key, &node->object_a, &bit);

    return need != HISTORY_NEEDED &&
           (need == HISTORY_OVER || crdt_object_is_dead(&node->object_a, node->wall_ms)) &&
           !gc_needs_round(node, row) && !crdt_order_is_locked(&node->object_a) &&
           !gc_is_queued(node, round, row);
}

/* Returns whether the row is the tombstone that WATCH has given an absent key, and its time is not
 * up (docs/internals/order.md#revisions). A hint only: collecting it makes an EXEC abort. */
static bool gc_is_watched(const struct node *node)
{
    const struct crdt_value *value = node->object_a.values;

    return node->object_a.value_count == 1 && value->actor == CRDT_ORDER_ACTOR &&
           value->kind == CRDT_TOMBSTONE && value->expires > node->wall_ms &&
           value->expires - node->wall_ms <= 2 * EDIT_HOLD_MS;
}

/* Returns whether a timestamp is within `keep_ms` of now, and schedules a later round if so. */
static bool gc_keeps_for(struct node *node, struct slice row_key, uint64_t stamp, uint64_t keep_ms)
{
    uint64_t ms = crdt_stamp_ms(stamp);

    if (node->wall_ms >= ms + keep_ms || ms >= node->wall_ms + keep_ms)
        return false;
    node_gc_due_by(node, bytes_load_u64(row_key.data), ms + keep_ms);
    return true;
}

/* Returns whether the row has a fencing token that may still have to stop a former holder's write.
 * Such a write has passed the check of its lock, and can be delayed until its request times out. */
static bool gc_keeps_fence(struct node *node, struct slice row_key)
{
    struct dot fence = crdt_order_fence(&node->object_a);

    return op_is_token(&fence) &&
           gc_keeps_for(node, row_key, crdt_order_version(&node->object_a), CRDT_ONCE_KEEP_MS);
}

/* Returns whether the row is a purged idempotency record that may still have to stop a retry. */
static bool gc_keeps_retry(struct node *node, struct slice row_key)
{
    struct row row;

    return crdt_object_is_purged(&node->object_a) && node_row_split(row_key, &row.ns, &row.name) &&
           row_is_retry(&row) &&
           gc_keeps_for(node, row_key, crdt_object_stamp_max(&node->object_a), ROW_RETRY_TTL_MS);
}

/* Returns whether the row is an idempotency record that may only seem to have expired. */
static bool gc_doubts_retry(struct node *node, struct slice row_key)
{
    struct row row;

    if (!node_clock_keeps_retries(node) || !node_row_split(row_key, &row.ns, &row.name) ||
        !row_is_retry(&row) || crdt_object_next_expiry(&node->object_a, 0) > node->wall_ms)
        return false;
    node_gc_due_by(node, bytes_load_u64(row_key.data), node->wall_ms + ROW_RETRY_TTL_MS / 10);
    return true;
}

static uint8_t *gc_written(const struct node *node, struct slice row_key)
{
    return &node->state.gc->written[hash_xxh64(0, row_key.data, row_key.size) %
                                    sizeof(node->state.gc->written)];
}

void node_gc_written(struct node *node, struct slice row_key, const struct crdt_object *object)
{
    if (node->state.gc && crdt_order_version(object) > 0)
        *gc_written(node, row_key) = (uint8_t)(node->now / GC_TICK_US);
}

/* Returns whether the row in object_a is a strong key that may have been written in the last two
 * seconds. Reads of several keys rely on such a row being kept (resp_atomic.c), so this uses the
 * monotonic clock. A hash collision or a wrapped tick only delays a collection. */
static bool gc_is_recent(struct node *node, const struct store_row *row)
{
    uint8_t age = (uint8_t)(node->now / GC_TICK_US - *gc_written(node, row->key));

    return crdt_order_version(&node->object_a) > 0 &&
           (age <= GC_RECENT_TICKS || node->now < node->started + GC_RECENT_TICKS * GC_TICK_US ||
            node_row_is_kept(node, row->key, &node->object_a));
}

static bool gc_is_young(struct node *node, const struct store_row *row)
{
    uint64_t ms = crdt_stamp_ms(crdt_object_stamp_max(&node->object_a));

    if (crdt_order_version(&node->object_a) > 0)
        return gc_is_recent(node, row);
    return ms <= node->wall_ms && node->wall_ms - ms < GC_YOUNG_MS;
}

/* Reads a dead key that cannot be dropped yet, because no client may ever read it again. The read
 * deletes an expired collection with its chunks, and resolves the lock of a transaction whose
 * coordinator has died (paxos/node_strong_round.c). */
static void gc_row_read(struct node *node, struct gc_round *round, const struct store_row *row)
{
    struct op op = {.kind = OP_GET, .consistency = CONSISTENCY_QUORUM, .is_brief = true};
    struct node_task *task;
    bool is_logged;

    if (!node_row_split(row->key, &op.ns, &op.key))
        return;
    /* A log deletes all expired keys in this way, many with one commit. */
    is_logged = node_space_is_together(node, op.ns);
    round->young += is_logged;
    if ((is_logged ? node_tasks_active(node) >= node_tasks_max(node) / 8 && round->helped > 0
                   : round->helped >= GC_HELPS_MAX) ||
        !(task = node_own_task(node, &op, node->now + GC_HELP_US)))
        return; /* in a later round */
    round->helped++;
    task->is_cancelled = true; /* nobody waits for the answer */
    node_task_begin(node, task);
}

static void gc_parts_expired(struct node *node, struct node_task *task,
                             const struct node_outcome *outcome)
{
    struct crdt_object *shown = &node->object_c;
    uint64_t due = node->wall_ms + GC_HELP_US / 1000; /* if the request has failed */

    if (outcome->status == STATUS_OK && crdt_object_decode(outcome->object, shown) == STATUS_OK &&
        shown->value_count > 0) {
        struct reader in = reader_over(shown->values[0].body);

        due = (uint64_t)edit_take_answer(&in).number;
    }
    node_gc_due_by(node, task->hash_prefix, due);
    node_task_end(node, task);
}

/* Removes the expired parts of the value in object_a, such as hash fields. A large value is read
 * without its body, so only the answer to that request shows when its next part expires. */
static void gc_expire_parts(struct node *node, struct gc_round *round, const struct store_row *row)
{
    const struct crdt_object *object = &node->object_a;
    uint64_t next = node->value_type->next_expiry(node_value_body(node, object));
    struct writer steps = writer_local(EDIT_STEP_SIZE);
    struct op op = {.kind = OP_UPDATE,
                    .consistency = CONSISTENCY_QUORUM,
                    .is_brief = true,
                    .kv = {.update = UPDATE_EDIT, .returns_value = true}};
    struct node_task *task = NULL;

    if (object->value_count != 1 || object->values[0].kind != node->value_type->kind ||
        (!row->full_size && (next == 0 || next > node->wall_ms)) ||
        !node_row_split(row->key, &op.ns, &op.key) || !node_space_is_strong(node, op.ns, op.key))
        return;
    edit_put(&steps, &(struct edit_step){.kind = EDIT_EXPIRE});
    op.kv.body = writer_done(&steps);
    round->young++;
    if (node_tasks_active(node) < node_tasks_max(node) / 8 || round->helped == 0)
        task = node_own_task(node, &op, node->now + GC_HELP_US);
    if (!task) {
        node_gc_due_by(node, bytes_load_u64(row->key.data), node->wall_ms);
        return;
    }
    round->helped++;
    node_task_child(task, gc_parts_expired, 0, 0);
    node_task_begin(node, task);
}

static bool gc_has_expired(const struct node *node)
{
    return !crdt_object_is_dead(&node->object_a, 0) &&
           crdt_object_is_dead(&node->object_a, node->wall_ms);
}

static bool gc_has_expired_sibling(const struct node *node)
{
    return node_object_is_split(&node->object_a) &&
           !crdt_object_is_dead(&node->object_a, node->wall_ms) &&
           crdt_object_next_expiry(&node->object_a, 0) <= node->wall_ms;
}

/* Takes a row into our own round. False: there is no room for more. */
static bool gc_row_own(struct node *node, struct gc_round *round, const struct store_row *row)
{
    struct gc_item *item = &round->items[round->item_count];

    ensure(round->item_count < GC_ITEMS_MAX);
    bool is_over;

    *item = (struct gc_item){.prefix = bytes_load_u64(row->key.data),
                             .id = node_gc_row_id(node, row->key)};
    if (!node_gc_decode(node, row) || gc_doubts_retry(node, row->key))
        return true;
    if (node_clock_may_misjudge(node, &node->object_a, CONSISTENCY_ONE)) {
        node_gc_note(node, row->key, &node->object_a);
        return true;
    }
    if (node_gc_is_kept_back(node, round->partition)) {
        node_gc_note(node, row->key, &node->object_a);
        round->is_kept_back = true;
        return true;
    }
    is_over = gc_is_done_with(node, round, row);
    if (node_gc_holds_history(node, round, row->key) && !crdt_order_is_locked(&node->object_a) &&
        !gc_needs_round(node, row)) {
        if (gc_has_expired(node))
            node_watch_expired(node, round->partition, row->key, false);
        return true;
    }
    if (is_over ? gc_has_expired(node) : gc_has_expired_sibling(node))
        node_watch_expired(node, round->partition, row->key, false);
    if (!is_over && !gc_is_queued(node, round, row))
        node_gc_marks_own(node, round, item);
    if (!is_over && item->marks == 0) {
        node_gc_note(node, row->key, &node->object_a);
        if (crdt_object_is_dead(&node->object_a, node->wall_ms) &&
            (crdt_order_is_locked(&node->object_a) ? !gc_is_young(node, row)
                                                   : gc_needs_round(node, row)))
            gc_row_read(node, round, row);
        else
            gc_expire_parts(node, round, row);
        return true;
    }
    if (is_over &&
        (gc_is_watched(node) || gc_keeps_fence(node, row->key) || gc_keeps_retry(node, row->key))) {
        node_gc_note_dead(node, item->prefix);
        return true;
    }
    if (is_over && gc_is_young(node, row)) {
        node_gc_note(node, row->key, &node->object_a);
        round->young++;
        return true;
    }
    if (!gc_item_fill(node, round, item, row))
        return false;
    return ++round->item_count < GC_ITEMS_MAX;
}

/* Takes a row into a local round. False: the round is full. */
static bool gc_row_local(struct node *node, struct gc_round *round, const struct store_row *row)
{
    struct gc_item *item = &round->items[round->item_count];
    struct slice ns, name;

    *item = (struct gc_item){.prefix = bytes_load_u64(row->key.data),
                             .id = node_gc_row_id(node, row->key)};
    if (!node_gc_decode(node, row) || !node_row_split(row->key, &ns, &name))
        return true;
    if (!node_gc_is_expired_version(node, ns, name, &node->object_a) ||
        gc_is_queued(node, round, row)) {
        if (!store_name_is_version(name) || !crdt_object_is_dead(&node->object_a, 0))
            (void)node_gc_holds_history(node, round, row->key);
        return true;
    }
    return gc_item_fill(node, round, item, row) && ++round->item_count < GC_ITEMS_MAX;
}

/* Looks for a row among those that were asked about. Both come in the order of prefixes. */
static void gc_row_asked(struct node *node, struct gc_round *round, const struct store_row *row)
{
    uint64_t prefix = bytes_load_u64(row->key.data), id = node_gc_row_id(node, row->key);

    while (round->at < round->item_count && round->items[round->at].prefix < prefix)
        round->at++;
    for (uint32_t i = round->at; i < round->item_count && round->items[i].prefix == prefix; i++) {
        struct gc_item *item = &round->items[i];

        if (item->id != id)
            continue;
        if (!node_gc_decode(node, row) || node_gc_is_kept_back(node, round->partition) ||
            (item->marks > 0 ? gc_is_queued(node, round, row)
                             : !gc_is_done_with(node, round, row) || gc_is_recent(node, row)) ||
            !gc_item_fill(node, round, item, row))
            item->is_kept = true;
        else if (item->marks > 0)
            node_gc_marks_check(node, round, i);
        else /* the other replicas will remember only the timestamp that was proposed */
            item->is_kept |= crdt_order_latest(&node->object_a) > round->ballot.stamp;
        /* The proposer may have just started, and not know yet which peers watch. */
        if (!item->is_kept && item->marks == 0 && gc_has_expired(node))
            node_watch_expired(node, round->partition, row->key, false);
        return;
    }
}

/* Tells whether all values of the row in object_a were written after the last drop of whoever is
 * ahead of us. Nobody can have dropped them; they may have been acknowledged while it was away. */
static bool gc_is_newer(const struct node *node, const struct gc_round *round)
{
    return crdt_object_stamp_min(&node->object_a) > round->ballot.stamp &&
           crdt_object_stamp_max(&node->object_a) <= node->clock.last; /* no clock far ahead */
}

/* Returns whether the row in object_a retains a version from before that drop. This peer may have
 * missed its purge, and retained it when the key was written again. */
static bool gc_retains_older(struct node *node, const struct gc_round *round, struct slice row_key)
{
    const struct crdt_value *value = node->object_a.values;

    return store_key_is_version(row_key) && node->object_a.value_count > 0 &&
           node_version_is_intact(value) && value->body.size > 0 &&
           (crdt_object_decode(value->body, &node->object_c) != STATUS_OK ||
            crdt_object_stamp_min(&node->object_c) <= round->ballot.stamp);
}

static void gc_row_older(struct node *node, struct gc_round *round, const struct store_row *row)
{
    struct gc_item *item = &round->items[round->item_count];

    *item = (struct gc_item){.prefix = bytes_load_u64(row->key.data),
                             .id = node_gc_row_id(node, row->key)};
    if (round->item_count == GC_ITEMS_MAX || gc_is_queued(node, round, row)) {
        round->is_again = true;
        return;
    }
    if (!node_gc_decode(node, row))
        crdt_object_clear(&node->object_a);
    if (gc_is_newer(node, round) && !gc_retains_older(node, round, row->key))
        return;
    if (gc_item_fill(node, round, item, row))
        round->item_count++;
    else
        round->is_again = true;
}

/* --- pages */

/* Tells whether the round of another owner has seen all its rows: our vote is due. */
static bool gc_page_end(struct node *node, struct gc_round *round, bool is_full, bool is_last)
{
    bool is_own = round->peer == node->self, is_young = round->young > 0;

    is_full |= is_own && !is_last && round->pages >= GC_PAGES_MAX;
    if (!is_full && !is_last) {
        node_gc_progress(node, round, round->state);
        node_gc_read(node, round);
        return false;
    }
    if (!is_own)
        return true;
    if (is_full) {                 /* the next round continues here */
        if (node->state.gc->going) /* that partition is not continued, so it must be read anew */
            node_gc_due_whole(node, node->state.gc->going - 1, 1);
        node->state.gc->going = round->partition + 1u;
        node->state.gc->after = round->from;
        blob_drop(&node->state.gc->root);
        node->state.gc->root = blob_take(round->root);
        node->state.gc->history[round->partition].has_expired |= round->is_local;
    }
    if (round->item_count > 0)
        node_gc_collected(node, round);
    else
        node_gc_idle(node, round, is_young);
    return false;
}

static void gc_count_waste(struct node *node, uint32_t rows, uint32_t found)
{
    struct node_gc *gc = node->state.gc;

    if (gc->wasted_until < node->now)
        gc->wasted_until = node->now;
    if (rows > GC_ROWS_PER_FIND * found)
        gc->wasted_until += (rows - GC_ROWS_PER_FIND * found) * GC_WASTED_US;
}

/* A page of rows is there. Tells whether our vote in the round of another owner is due. */
bool node_gc_page(struct node *node, struct gc_round *round, const struct event *event)
{
    enum status status = event->loaded.status;
    uint32_t found = round->item_count + round->young;
    bool is_full = false;

    if (status != STATUS_OK && status != STATUS_END) {
        node_gc_fail(node, round, status);
        return false;
    }
    if (round->state == GC_READ && round->peer == node->self && !round->is_local)
        node_call_hooks(page_scanned, node, event->loaded.rows, event->loaded.count, &round->root);
    for (uint32_t i = 0; i < event->loaded.count && !is_full; i++) {
        const struct store_row *row = &event->loaded.rows[i];

        if (row->key.size > STORE_KEY_SIZE_MAX || row->key.size < 8)
            continue;
        gc_key_set(&round->from, row->key, true);
        if (round->state == GC_PURGE_READ)
            gc_row_older(node, round, row);
        else if (round->is_local)
            is_full = !gc_row_local(node, round, row);
        else if (round->peer == node->self)
            is_full = !gc_row_own(node, round, row);
        else
            gc_row_asked(node, round, row);
    }
    if (round->state == GC_PURGE_READ) {
        node_gc_purge_page(node, round, event->loaded.count == 0);
        return false;
    }
    if (round->peer == node->self && !is_full)
        gc_count_waste(node, event->loaded.count, round->item_count + round->young - found);
    return gc_page_end(node, round, is_full, status == STATUS_END || event->loaded.count == 0);
}
