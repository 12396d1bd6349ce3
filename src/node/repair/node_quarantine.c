/* node_quarantine.c: rows that failed their checksum. Such a row is in quarantine until enough
 * other owners have shown what they hold of it: it is not served, not counted in a read, not
 * fingerprinted and not given away, whatever is written over it meanwhile. For what was written
 * over it is sound and yet may lack what the damaged row held, and a read that counts it could miss
 * an acknowledged write.
 *
 *   scrub, get, listing, start --node_row_quarantine--> quarantined --quorum read of the others-->
 *     --merged, written--> sound          nobody has it: both rows are deleted
 *
 * N - W + 1 others meet every acknowledged write. A peer whose disk loses more rows than the
 * quarantine holds is as a whole what one row is here: in recovery. */
#include "node_repair_impl.h"

#define QUARANTINE_TICK_US INSTANT_MS(100)
#define QUARANTINE_TASKS_MAX 8           /* rows asked for at once: below client traffic */
#define QUARANTINE_AGAIN_US INSTANT_S(1) /* after owners that did not answer */
#define QUARANTINE_TIMEOUT_US INSTANT_S(5)

static struct node_quarantined *quarantine_find(const struct node *node, struct slice row_key)
{
    return node->quarantined.count > 0 ? map_get(&node->quarantined, row_key) : NULL;
}

bool node_partition_is_quarantined(const struct node *node, uint32_t partition)
{
    if (node->quarantined.count > 0)
        list_each (const struct node_quarantined, row, &node->state.quarantine->rows, in_rows)
            if (!row->is_stuck &&
                place_partition(node->place, bytes_load_u64(row->row_key->data)) == partition)
                return true;
    return false;
}

/* More damage than can be named: every copy counts again only after it was compared. The sums are
 * counted from the beginning, without what is damaged. */
static void quarantine_overflow(struct node *node)
{
    if (node->is_recovering)
        return;
    node_lack_all(node);
    node_store_reopen(node);
}

void node_row_quarantine(struct node *node, struct slice row_key)
{
    uint64_t prefix;
    struct slice ns, key;
    struct node_quarantined *row = quarantine_find(node, row_key);

    if (store_key_split(row_key, &prefix, &ns, &key) != STATUS_OK || (row && !row->is_counted))
        return;
    metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_ROW_CORRUPT, prefix, 0, 0);
    node_cache_drop(node, row_key);
    if (node->phase == NODE_OPEN)
        node_recount(node, place_partition(node->place, prefix));
    if (row) {
        row->is_counted = false; /* it was written again, and is damaged again */
        return;
    }
    row = pool_take(&node->state.quarantine->pool);
    if (!row) {
        quarantine_overflow(node);
        return;
    }
    row->row_key = blob_keep(row_key);
    row->again = node->now;
    row->is_sized = node->phase == NODE_OPEN &&
                    !node_recount_is_unknown(node, place_partition(node->place, prefix));
    if (map_put(&node->quarantined, row_key, row) != STATUS_OK)
        ensure_unreachable(); /* as many places as rows */
    list_push_back(&node->state.quarantine->rows, &row->in_rows);
    node_wake(node, SUBSYSTEM_QUARANTINE, node->now);
}

static void quarantine_row_stored(struct node *node, const struct node_write *write,
                                  struct slice row_key, enum status status)
{
    struct node_quarantined *row = quarantine_find(node, row_key);

    (void)write;
    if (row && status == STATUS_OK)
        row->is_counted = true;
}

static void quarantine_row_counted(struct node *node, struct slice row_key,
                                   const struct crdt_object *object)
{
    struct node_quarantined *row = quarantine_find(node, row_key);

    (void)object;
    if (row)
        row->is_counted = true;
}

bool node_quarantine_take_size(struct node *node, struct slice row_key)
{
    struct node_quarantined *row = quarantine_find(node, row_key);
    bool is_sized = row && row->is_sized;

    if (row)
        row->is_sized = false;
    return is_sized;
}

static void quarantine_release(struct node *node, struct node_quarantined *row)
{
    (void)map_remove(&node->quarantined, blob_slice(row->row_key));
    list_remove(&row->in_rows);
    blob_drop(&row->row_key);
    pool_give(&node->state.quarantine->pool, row);
}

void node_quarantine_ended(struct node *node, struct node_task *task, enum status status)
{
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct node_quarantined *row = quarantine_find(node, node_task_key(task, room));

    if (node->state.quarantine->tasks > 0)
        node->state.quarantine->tasks--;
    if (row && status == STATUS_OK) {
        metric_add(&node->metrics, METRIC_STORE_MENDED, 1);
        node_trace(node, TRACE_ROW_MENDED, task->hash_prefix, task->object->size, 0);
        quarantine_release(node, row);
    } else if (row) {
        list_remove(&row->in_rows); /* so that it does not starve the rows after it */
        list_push_back(&node->state.quarantine->rows, &row->in_rows);
        row->is_asked = false;
        row->again = node->now + QUARANTINE_AGAIN_US;
    }
}

/* Tells whether other owners could have the row, and how many of them must answer. */
static bool quarantine_is_possible(struct node *node, const struct node_quarantined *row,
                                   uint64_t prefix, enum consistency *consistency)
{
    unsigned others, sound;
    int rank;
    struct place_owners owners = place_owners(node->place, place_partition(node->place, prefix));

    rank = place_owners_find(&owners, node->self);
    others = owners.base_count - (unsigned)(rank >= 0 && owners.peers[rank].is_base);
    /* N - W + 1 others: one of two owners, else as many as a read of all would need. Where fewer
     * have a sound copy, nothing more than theirs is left in the world. */
    sound = others > row->corrupt_count ? others - row->corrupt_count : 0;
    *consistency = others == 1 || sound < quorum_required(CONSISTENCY_QUORUM, owners.base_count)
                       ? CONSISTENCY_ONE
                       : CONSISTENCY_QUORUM;
    return rank >= 0 && sound > 0 && !node_row_is_misplaced(node, blob_slice(row->row_key));
}

/* Nobody holds the key, so no acknowledged write of it exists; nor may the index name it. */
static void quarantine_delete(struct node *node, struct slice row_key)
{
    struct store_row *rows = effects_alloc(node->fx, 2 * sizeof(*rows));
    struct slice index_key = store_key_listed(row_key);

    rows[0] = (struct store_row){
        .family = STORE_OBJ, .is_delete = true, .key = effects_copy(node->fx, row_key)};
    rows[1] = (struct store_row){
        .family = STORE_IDX, .is_delete = true, .key = effects_copy(node->fx, index_key)};
    node_write_rows(node, rows, index_key.size > 0 ? 2 : 1);
}

/* Such a row would stop the recovery, or could never be written again: a Paxos round has to read
 * it. */
static bool quarantine_is_hopeless(struct node *node, struct slice row_key)
{
    struct place_owners owners =
        place_owners(node->place, place_partition(node->place, bytes_load_u64(row_key.data)));
    struct slice ns;

    if (!quarantine_find(node, row_key))
        return node->is_recovering;
    return owners.base_count == 1 && place_owners_find(&owners, node->self) >= 0 &&
           owners.peers[place_owners_find(&owners, node->self)].is_base &&
           node_row_namespace(row_key, &ns) && node_is_ordered(node, ns);
}

void node_quarantine_found(struct node *node, struct slice row_key)
{
    node_row_quarantine(node, row_key);
    if (node->is_read_only || store_pending_get(node->pending, row_key) ||
        !quarantine_is_hopeless(node, row_key))
        return;
    if (!node->is_recovering) { /* the count after the reopening finds the row again */
        node_lack_damaged(node);
        node_store_reopen(node);
        return;
    }
    if (!node->state.quarantine->has_deleted)
        node_lack_damaged(node);
    node->state.quarantine->has_deleted = true;
    quarantine_delete(node, row_key);
}

/* Most replicas of a strong key are damaged, so no Paxos round can repair it. It gets what the
 * others have, which may be outdated. The promises in the row are lost too, so this peer begins a
 * new life and copies the partition before it votes again (node_lack.c). */
static void quarantine_lose(struct node *node, const struct node_quarantined *row)
{
    node_lack(node, place_partition(node->place, bytes_load_u64(row->row_key->data)));
    node_move_wake(node);
    if (row->corrupt_count == 0 || node->state.quarantine->has_lost)
        return; /* with two replicas, the other one has every write */
    node->state.quarantine->has_lost = true;
    node_trace(node, TRACE_ROWS_LOST, 0, 0, 0);
    swim_renew(node->swim, node->now);
}

bool node_quarantine_has_lost(const struct node *node)
{
    return node->state.quarantine->has_lost;
}

static bool quarantine_is_strong(struct node *node, const struct node_quarantined *row)
{
    struct slice ns;

    return node_row_namespace(blob_slice(row->row_key), &ns) && node_is_ordered(node, ns);
}

/* Nobody to ask: the row is lost, until somebody writes it again. */
static void quarantine_alone(struct node *node, struct node_quarantined *row)
{
    struct slice object;
    enum status status = node_row_get(node, blob_slice(row->row_key), true, &object);

    if (row->corrupt_count > 0 && quarantine_is_strong(node, row) &&
        !store_pending_get(node->pending, blob_slice(row->row_key))) {
        quarantine_lose(node, row);
        if (status != STATUS_OK && !row->is_counted)
            status = STATUS_MISSING; /* so that the key can be written again */
    }
    if (status == STATUS_MISSING)
        quarantine_delete(node, blob_slice(row->row_key));
    if (status == STATUS_OK || status == STATUS_MISSING ||
        (status == STATUS_COLD && row->is_counted)) {
        quarantine_release(node, row);
        return;
    }
    row->is_stuck = true;
    row->again = node->now + QUARANTINE_AGAIN_US;
}

static void quarantine_start(struct node *node, struct node_quarantined *row)
{
    struct op op = {.kind = OP_GET};
    struct node_task *task;
    uint64_t prefix;
    enum status status;

    if (store_key_split(blob_slice(row->row_key), &prefix, &op.ns, &op.key) != STATUS_OK)
        ensure_unreachable(); /* it was split before */
    if (!quarantine_is_possible(node, row, prefix, &op.consistency)) {
        quarantine_alone(node, row);
        return;
    }
    task = node_replica_task(node, TASK_QUARANTINE, &op, SLICE_NONE);
    if (!task)
        return; /* at the next tick */
    row->is_asked = true;
    node->state.quarantine->tasks++;
    task->deadline = node->now + QUARANTINE_TIMEOUT_US;
    node_task_go(task, STEP_READ);
    task->gc = node_gc_number(node, task->hash_prefix);
    status = node_owners_ask(node, task); /* our own copy neither votes nor lends */
    if (status == STATUS_OK)
        return;
    node_quarantine_ended(node, task, status);
    node_task_end(node, task);
}

/* Asks the other owners for rows in quarantine. */
static void node_quarantine_tick(struct node *node)
{
    if (!node->place || list_is_empty(&node->state.quarantine->rows))
        return;
    node_wake(node, SUBSYSTEM_QUARANTINE, node->now + QUARANTINE_TICK_US);
    if (node->phase != NODE_OPEN || node->is_read_only)
        return;
    list_each_safe (struct node_quarantined, row, &node->state.quarantine->rows, in_rows) {
        if (node->state.quarantine->tasks >= QUARANTINE_TASKS_MAX)
            return;
        if (!row->is_asked && row->again <= node->now)
            quarantine_start(node, row);
    }
}

/* Notes owners whose copy is damaged as well: they can no longer be asked for anything. And those
 * whose copies do not count yet. */
static void quarantine_note(struct node *node, const struct node_task *task,
                            const struct quorum_output *done)
{
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct node_quarantined *row = quarantine_find(node, node_task_key(task, room));

    for (uint8_t i = 0; row && i < done->role_count; i++) {
        const struct quorum_role *role = &done->roles[i];
        uint8_t at = 0;

        row->is_stuck |= role->id8 != node->self && role->status == STATUS_RECOVERING;
        if (role->id8 == node->self || role->status != STATUS_CORRUPT)
            continue;
        while (at < row->corrupt_count && row->corrupt[at] != role->id8)
            at++;
        if (at == row->corrupt_count && at < REPLICAS_MAX)
            row->corrupt[row->corrupt_count++] = role->id8;
    }
}

void node_quarantine_read(struct node *node, struct node_task *task,
                          const struct quorum_output *done)
{
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    const struct node_quarantined *row = quarantine_find(node, node_task_key(task, buffer));

    if (done->status != STATUS_OK) {
        quarantine_note(node, task, done);
        node_quarantine_ended(node, task, done->status);
        node_task_end(node, task);
        return;
    }
    if (row && task->op.consistency == CONSISTENCY_ONE && quarantine_is_strong(node, row))
        quarantine_lose(node, row);
    task->gc = done->gc;
    blob_drop(&task->object);
    task->object = blob_keep(done->object);
    node_task_load(node, task);
}

void node_quarantine_gone(struct node *node, struct node_task *task, enum status status)
{
    uint8_t room[STORE_KEY_SIZE_MAX];

    if ((status == STATUS_CORRUPT || status == STATUS_MISSING) &&
        !store_pending_get(node->pending, node_task_key(task, room)))
        quarantine_delete(node, node_task_key(task, room));
    node_quarantine_ended(node, task,
                          status == STATUS_COLD || status == STATUS_IO ? status : STATUS_OK);
    node_task_end(node, task);
}

/* Another cluster was found, or the node ends. */
static void node_quarantine_reset(struct node *node)
{
    list_drain (struct node_quarantined, quarantined, &node->state.quarantine->rows, in_rows)
        quarantine_release(node, quarantined);
}

static bool quarantine_open(struct node *node)
{
    list_init(&node->state.quarantine->rows);
    node_map_init(node, &node->quarantined, NODE_QUARANTINED_MAX);
    return pool_init(&node->state.quarantine->pool, sizeof(struct node_quarantined),
                     NODE_QUARANTINED_MAX) == STATUS_OK;
}

static bool quarantine_founded(struct node *node)
{
    node_quarantine_reset(node);
    return true;
}

static void quarantine_booted(struct node *node)
{
    node_wake(node, SUBSYSTEM_QUARANTINE, node->now);
}

static void quarantine_close(struct node *node)
{
    node_quarantine_reset(node);
    map_close(&node->quarantined);
    pool_close(&node->state.quarantine->pool);
}

const struct node_subsystem node_quarantine_subsystem = {.state_size =
                                                             sizeof(struct node_quarantine),
                                                         .open = quarantine_open,
                                                         .founded = quarantine_founded,
                                                         .booted = quarantine_booted,
                                                         .close = quarantine_close,
                                                         .timer = node_quarantine_tick,
                                                         .row_stored = quarantine_row_stored,
                                                         .row_counted = quarantine_row_counted,
                                                         .row_corrupt = node_row_quarantine};
