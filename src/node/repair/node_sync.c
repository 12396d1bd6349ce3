/* node_sync.c: what anti-entropy needs of the store: the rows of a partition with their
 * fingerprints, the objects another owner asks for, and merging those it sends us. A batch is one
 * AE_FETCH or one AE_ITEMS; it ends when its last row does. */
#include "node_repair_impl.h"
#include "gc/node_gc.h"

#define LEAF_BYTES_MAX (1u << 20)      /* bytes of rows read for one page of a leaf */
#define LEAF_GIVEN_MAX (8u << 20)      /* with their bodies: one answer can hold them all */
#define GIVE_BYTES_MAX OBJECT_SIZE_MAX /* bytes of objects in one AE_ITEMS */
#define GIVE_NAMES_MAX (SYNC_FETCH_SIZE_MAX + 4u * SYNC_FETCH_MAX) /* of keys without one */

_Static_assert(GIVE_BYTES_MAX + GIVE_NAMES_MAX + 64u <= FRAME_BODY_MAX,
               "a full batch is a message");

/* A page of them was read. */
static void node_leaf_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    enum status status = event->loaded.status;
    struct sync_row *rows = effects_alloc(node->fx, event->loaded.count * sizeof(*rows) + 1);
    struct node_listed *listed = effects_alloc(node->fx, sizeof(*listed));
    uint32_t count = 0, taken = 0;
    uint64_t bytes = 0;

    for (; taken < event->loaded.count && bytes < LEAF_GIVEN_MAX; taken++) {
        const struct store_row *row = &event->loaded.rows[taken];

        bytes += store_row_size(row);
        if (!node_row_decode(row, &node->object_a)) {
            node_row_quarantine(node, row->key);
            continue; /* without a place in quarantine: the other side's copy replaces it */
        }
        rows[count].key = row->key;
        rows[count++].fingerprint =
            crdt_object_fingerprint(node->founding.hash_seed, row->key, &node->object_a);
    }
    if (taken < event->loaded.count)
        status = STATUS_OK;
    if (node_partition_is_quarantined(node, read->partition))
        status = STATUS_CORRUPT; /* what is listed is not all that was acknowledged */
    *listed = (struct node_listed){.rows = event->loaded.rows, .count = count, .gc = read->gc};
    node->state.rounds->listed = count == taken ? listed : NULL;

    struct sync_page page = {.status = status == STATUS_END ? STATUS_OK : status,
                             .rows = rows,
                             .count = count,
                             .is_last = status == STATUS_END};

    sync_listed(node->sync, node->now, (uint32_t)read->request, &page);
    node_read_end(node, read);
    node_run_deferred(node); /* while the rows of the event can still be given */
    node->state.rounds->listed = NULL;
}

/* Reads the rows that are to be compared with those of a peer. */
static void node_leaf_list(struct node *node, const struct sync_output *ask)
{
    uint8_t bounds[16];
    struct store_range range = node_partition_rows(node, ask->partition, bounds);
    struct node_read *read;
    uint32_t rows;

    (void)sync_fingerprint(node->sync, ask->partition, &rows);
    /* Of a longer page, AE_FETCH reads the rows again. */
    range.is_passing = ask->is_bulk || rows <= SYNC_FETCH_MAX;
    /* A recovering peer may have damaged bodies, which must not count as held. */
    range.is_brief = !ask->is_bulk && !node->is_lacking;
    range.rows_max = ask->is_bulk ? SYNC_FETCH_MAX : SCAN_ROWS_MAX;
    range.bytes_max = LEAF_BYTES_MAX;
    if (ask->after.size && ask->after.size <= STORE_KEY_SIZE_MAX)
        range.from = node_key_after(node, ask->after);
    if (ask->until.size > 0 &&
        (range.until.size == 0 || slice_compare(ask->until, range.until) < 0))
        range.until = node_key_after(node, ask->until);
    read = node_read_start(node, node_leaf_loaded, &range);
    if (!read) {
        struct sync_page none = {.status = STATUS_OVERLOAD, .is_last = true};

        sync_listed(node->sync, node->now, ask->token, &none);
        return;
    }
    read->request = ask->token;
    read->partition = ask->partition;
    read->gc = sync_ballot(node->sync, ask->partition)->number;
}

/* --- batches */

static struct node_batch *batch_new(struct node *node)
{
    for (unsigned i = 0; i < NODE_BATCHES_MAX; i++) {
        if (node->state.rounds->batches[i].is_active)
            continue;
        node->state.rounds->batches[i] = (struct node_batch){.is_active = true};
        buffer_init(&node->state.rounds->batches[i].items, GIVE_BYTES_MAX + GIVE_NAMES_MAX);
        return &node->state.rounds->batches[i];
    }
    return NULL;
}

/* Ends a batch whose last row has ended. */
static void batch_settle(struct node *node, struct node_batch *batch)
{
    struct node_batch done = *batch;

    ensure(done.is_active);
    if (!done.is_filled || done.open > 0)
        return;
    *batch = (struct node_batch){0};
    if (done.is_give && done.is_failed) {
        /* not even named: the asker's round times out and comes again */
    } else if (done.is_give) {
        const struct sync_ballot *ballot = sync_ballot(node->sync, done.partition);
        struct writer out = writer_local(SYNC_BALLOT_SIZE_MAX);
        struct message message = {.kind = MESSAGE_AE_ITEMS,
                                  .ae_items = {.round = done.round,
                                               .question = done.token,
                                               .items = buffer_slice(&done.items),
                                               .is_partial = done.is_partial,
                                               .gc = done.gc}};

        if (ballot->number > 0 || ballot->begun > 0) {
            sync_ballot_write(ballot, &out);
            message.ae_items.ballot = writer_done(&out);
        }

        (void)node_send_plain(node, done.peer, &message);
    } else {
        sync_merged(node->sync, node->now, done.token, done.is_failed ? STATUS_IO : STATUS_OK);
    }
    buffer_close(&done.items);
}

/* Appends one row to what is given. Without an object, or without room for it, the row is named all
 * the same: the asker must know that it lacks it. */
static void batch_give(struct node *node, struct node_batch *batch, struct slice row_key,
                       struct slice object)
{
    size_t size = 6 + row_key.size + object.size;
    struct writer out;
    uint8_t *room;

    node_gc_note_given(node, batch->partition, row_key, object);
    if (batch->items.size + size > GIVE_BYTES_MAX) {
        size -= object.size;
        object = SLICE_NONE;
    }
    room = buffer_reserve(&batch->items, size);
    if (!room) {
        batch->is_failed = true;
        return;
    }
    out = writer_over(room, size);
    write_sized16(&out, row_key);
    write_sized32(&out, object);
    batch->items.size += out.size;
}

void node_batch_row(struct node *node, struct node_task *task, enum status status,
                    struct slice object)
{
    struct node_batch *batch = &node->state.rounds->batches[task->row.batch];

    ensure(batch->is_active && batch->open > 0);
    if (batch->is_give) {
        uint8_t key[STORE_KEY_SIZE_MAX];
        struct slice row_key = node_task_key(task, key);

        batch_give(node, batch, row_key, status == STATUS_OK ? object : SLICE_NONE);
    } else {
        batch->is_failed |= status != STATUS_OK;
    }
    batch->open--;
    batch_settle(node, batch);
}

/* A row that is not kept in this partition any more goes to where it is. */
static bool batch_carry(struct node *node, struct node_batch *batch, struct slice row_key,
                        struct slice object)
{
    bool is_carried = false;

    batch->open++;
    node_ask_hooks(is_carried, carries_row, node, row_key, object,
                   (uint16_t)(batch - node->state.rounds->batches + 1));
    batch->open -= !is_carried;
    return is_carried;
}

/* Starts the task of one row. False: the row key is not one of ours, or there is no room. */
static bool batch_start(struct node *node, struct node_batch *batch, struct slice row_key,
                        struct slice object)
{
    struct prefix_cut cut = node_cut(node);
    struct op op = {0};
    uint64_t prefix;
    struct node_task *task;

    ensure(batch->is_active && !batch->is_filled);
    if (store_key_split(row_key, &prefix, &op.ns, &op.key) != STATUS_OK)
        return false;
    if (prefix_of_key(&cut, node->founding.hash_seed, prefix_class(&cut, prefix), op.ns, op.key) !=
        prefix)
        return false;
    if (!batch->is_give && node_row_is_misplaced(node, row_key))
        return !node_gc_is_purging(node, prefix) &&
               !node_gc_is_stale(node, batch->peer, prefix, batch->gc) &&
               batch_carry(node, batch, row_key, object);
    task = node_replica_task(node, batch->is_give ? TASK_GIVE : TASK_MERGE, &op, object);
    if (!task)
        return false;
    task->hash_prefix = prefix;
    task->row.batch = (uint16_t)(batch - node->state.rounds->batches);
    task->origin = batch->peer;
    task->gc = batch->gc;
    batch->open++;
    node_task_load(node, task);
    return true;
}

/* Tells whether a row key is of a partition: rows may be given that were never named by us. */
static bool batch_is_of(struct node *node, struct slice row_key, uint32_t partition)
{
    struct slice ns, key;
    uint64_t prefix;

    return store_key_split(row_key, &prefix, &ns, &key) == STATUS_OK &&
           place_partition(node->place, prefix) == partition;
}

/* Rows pulled from another owner: n x (row key length u16 | row key | length u32 | object). */
static void node_merge_items(struct node *node, const struct sync_output *pulled)
{
    struct reader in = reader_over(pulled->items);
    struct node_batch *batch = batch_new(node);
    struct node_peer *peer = node_peer(node, pulled->peer);
    uint32_t rows = 0;

    if (!batch) {
        sync_merged(node->sync, node->now, pulled->token, STATUS_OVERLOAD);
        return;
    }
    batch->token = pulled->token;
    batch->peer = pulled->peer;
    batch->gc = pulled->gc;
    while (reader_left(&in) > 0) {
        struct slice row_key = read_slice(&in, read_u16(&in));
        struct slice object = read_slice(&in, read_u32(&in));

        if (!in.is_bad && object.size == 0)
            continue; /* named only */
        if (in.is_bad || !batch_is_of(node, row_key, pulled->partition) ||
            !batch_start(node, batch, row_key, object)) {
            batch->is_failed = true;
            break;
        }
        rows++;
    }
    metric_add(&node->metrics, METRIC_SYNC_REPAIRED, rows);
    if (place_is_moving(node->place) || node->is_lacking) {
        node->state.rounds->taken += pulled->items.size;
        metric_add(&node->metrics, METRIC_REBALANCE_IN, pulled->items.size);
        if (peer)
            peer->flows.now.moved += (uint32_t)pulled->items.size;
    } else if (peer) {
        peer->flows.now.mended += rows;
    }
    if (rows)
        node_trace(node, TRACE_SYNC_REPAIRED, pulled->peer, rows, 0);
    batch->is_filled = true;
    batch_settle(node, batch);
}

/* The partition of the keys: the asker takes rows of one only. */
static uint32_t give_partition(struct node *node, struct slice keys)
{
    struct reader in = reader_over(keys);
    struct slice ns, key, row_key = read_slice(&in, read_u16(&in));
    uint64_t prefix;

    if (in.is_bad || store_key_split(row_key, &prefix, &ns, &key) != STATUS_OK)
        return 0;
    return place_partition(node->place, prefix);
}

/* Gives a row from the page that was just listed. Keys are asked for in the order of the page;
 * `at` is where the search continues. Returns false if the row has to be read. */
static bool give_listed(struct node *node, struct node_batch *batch, struct slice row_key,
                        uint32_t *at)
{
    const struct node_listed *listed = node->state.rounds->listed;

    if (!listed || listed->gc != batch->gc)
        return false; /* a row that was collected since must not be given under the new epoch */
    while (*at < listed->count) {
        const struct store_row *row = &listed->rows[(*at)++];

        if (slice_equal(row->key, row_key)) {
            if (row->full_size)
                return false;
            batch_give(node, batch, row_key,
                       slice_of(row->value.data + STORE_RECORD_HEADER,
                                row->value.size - STORE_RECORD_HEADER));
            return true;
        }
    }
    return false;
}

/* Objects another owner wants or lacks: n x (row key length u16 | row key). */
static void node_give_keys(struct node *node, const struct sync_output *asked)
{
    struct reader in = reader_over(asked->keys);
    struct node_batch *batch = batch_new(node);
    uint32_t at = 0;

    if (!batch)
        return; /* the asker's round times out and comes again */
    batch->is_give = true;
    batch->is_partial = asked->is_partial;
    batch->token = asked->token;
    batch->round = asked->round;
    batch->peer = asked->peer;
    batch->partition = give_partition(node, asked->keys);
    batch->gc = sync_ballot(node->sync, batch->partition)->number;
    while (reader_left(&in) > 0) {
        struct slice row_key = read_slice(&in, read_u16(&in));

        if (!in.is_bad && !give_listed(node, batch, row_key, &at) &&
            !batch_start(node, batch, row_key, SLICE_NONE))
            batch_give(node, batch, row_key, SLICE_NONE);
    }
    batch->is_filled = true;
    batch_settle(node, batch);
}

static void sync_output(struct node *node, const void *deferred)
{
    const struct sync_output *fact = deferred;

    switch (fact->kind) {
    case SYNC_LIST:
        node_leaf_list(node, fact);
        break;
    case SYNC_GIVE:
        node_give_keys(node, fact);
        break;
    case SYNC_MERGE:
        node_merge_items(node, fact);
        break;
    case SYNC_BALLOT:
        node_gc_heard(node, fact->peer, fact->partition, fact->items, NULL);
        break;
    case SYNC_LAYOUT:
        node_table_soon(node, fact->peer);
        break;
    case SYNC_ROUND_DONE:
        node_sync_done(node, fact);
        break;
    case SYNC_SEND:
    case SYNC_PULLED:
    case SYNC_GIVEN:
        break;
    }
}

void node_sync_emit(void *context, const struct sync_output *output)
{
    struct node *node = context;
    struct sync_output *fact;

    if (output->kind == SYNC_SEND) {
        struct message message = *output->message;

        if (message.kind == MESSAGE_AE_DIFF)
            message.ae_diff.floor = node->history.floor;
        (void)node_send_plain(node, output->peer, &message);
        return;
    }
    if (output->kind == SYNC_PULLED || output->kind == SYNC_GIVEN) {
        node_call_hooks(synced, node, output);
        return;
    }
    fact = node_defer(node, sync_output, sizeof(*fact));
    *fact = *output;
    fact->after = effects_copy(node->fx, output->after);
    fact->until = effects_copy(node->fx, output->until);
    fact->keys = effects_copy(node->fx, output->keys);
    fact->items = effects_copy(node->fx, output->items);
}

uint64_t node_sync_taken(const struct node *node)
{
    return node->state.rounds->taken;
}
