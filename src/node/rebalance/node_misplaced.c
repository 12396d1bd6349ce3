/* node_misplaced.c: carries rows to the partitions their namespace is kept in now
 * (docs/internals/namespaces.md#classes).
 *
 * A namespace changes its number of replicas while it is empty, but a coordinator that has not
 * heard of it may acknowledge writes a moment longer, tombstones of before are still there, and
 * anti-entropy brings rows from peers that have not heard. Whoever knows better and holds such a
 * row writes it, as it is, to the owners of the right partition (the way of a restored row,
 * node_restore_row.c), and deletes its own copy when a quorum of them holds it durably:
 *
 *   sweep   page of all rows -> misplaced -> quorum_put each -> delete -> next page .. -> swept
 *   pulled  one that another owner gives us is carried, not stored: then it counts as held
 *
 * A sweep begins when classes change, at a start, and when a commit that was under way at a change
 * turns out to be a misplaced row; new ones are refused (node_write_object). It reads nothing if
 * the counts of rows show that none is misplaced (node_sizes.c). What a former owner has left goes
 * to the owners first, who know by its number whether it is too old (node_handoff.c). Where there
 * are none any more, and with a peer that was away too long to be trusted (in recovery, or
 * forgotten), it may be older than anybody's memory of it: it is deleted and not carried; whatever
 * was acknowledged, others have.
 *
 * A namespace that moves to another placement has all its keys in such rows. Each of them is
 * carried unless this peer was forgotten, and the move ends when all peers have swept. */
#include "node_move_impl.h"
#include "txn.h"

#define TICK_US INSTANT_MS(100)
#define PAUSE_US INSTANT_MS(5) /* between pages: clients first */
#define AGAIN_US INSTANT_S(1)  /* after a sweep that left something */
#define CARRY_US INSTANT_S(5)  /* for one row */
#define MOVING_SHARE 32u       /* a move may use this fraction of all tasks */
#define CARRIES_MAX 32u        /* rows of a page on their way at once */

/* Tells whether what we hold may be older than what the others have forgotten. */
static bool misplaced_is_old(const struct node *node)
{
    unsigned state = node_place_state(node);

    return node->is_recovering || state == 0 || state == PLACE_OUT || state == PLACE_GONE;
}

bool node_misplaced_is_clean(const struct node *node)
{
    return node->state.misplaced->swept == node->classes && !node->state.misplaced->is_due &&
           !node->state.misplaced->is_sweeping;
}

/* Tells whether we own, or did when its class was in use, the partition a row lies in. Who does not
 * is a former owner, and took no part in what the owners collected since. */
static bool misplaced_is_mine(struct node *node, uint32_t partition)
{
    struct place_owners owners;

    place_owners_ever(node->place, partition, &owners);
    return place_owners_find(&owners, node->self) >= 0;
}

void node_misplaced_wake(struct node *node)
{
    if (node->classes == 0)
        return;
    node->state.misplaced->is_due = true;
    if (node->phase == NODE_OPEN)
        node_wake(node, SUBSYSTEM_MISPLACED, node->now + PAUSE_US);
}

/* The clients of a moving namespace are waiting, so its sweep does not pause. */
static uint64_t misplaced_pause(struct node *node)
{
    return node_space_is_moving(node, SLICE_NONE) ? 0 : PAUSE_US;
}

static void misplaced_continue(struct node *node)
{
    node_walk_resume(node, &node->state.misplaced->walk, misplaced_pause(node));
    node_wake(node, SUBSYSTEM_MISPLACED, node->now + misplaced_pause(node));
}

/* --- one row */

/* Writes a row to the owners of its right partition. `batch`: place + 1 of the batch of
 * anti-entropy it came with, 0: it is ours. False: no room. */
static bool node_misplaced_carry(struct node *node, struct slice row_key, struct slice object,
                                 uint16_t batch)
{
    struct op op = {.kind = OP_RESTORE, .consistency = CONSISTENCY_QUORUM};
    struct node_task *child = NULL;
    uint64_t prefix;

    ensure(batch <= NODE_BATCHES_MAX);
    if (store_key_split(row_key, &prefix, &op.ns, &op.key) == STATUS_OK)
        child = node_replica_task(node, TASK_ROW, &op, object);
    if (!child)
        return false;
    if (batch == 0 && node_space_is_moving(node, op.ns))
        child->op.consistency = CONSISTENCY_ALL; /* afterwards, a read may ask any one replica */
    child->row.is_carried = true;
    child->row.carried_from = prefix;
    child->row.batch = batch;
    child->request = node->state.misplaced->serial;
    child->deadline = node->now + CARRY_US;
    node->state.misplaced->open++;
    node_task_begin(node, child);
    return true;
}

static void misplaced_close(struct node *node, struct node_task *child, bool is_failed)
{
    node->state.misplaced->is_failed |= is_failed;
    node_task_end(node, child);
    ensure(node->state.misplaced->open > 0);
    if (--node->state.misplaced->open == 0)
        misplaced_continue(node);
}

/* Deletes our copy, if it is still what was carried. */
void node_misplaced_reloaded(struct node *node, struct node_task *child, enum status status,
                             struct slice object)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice key = store_key_obj(child->row.carried_from, child->op.ns, child->op.key, buffer);
    bool is_gone = status == STATUS_MISSING ||
                   (status == STATUS_OK && child->request == node->state.misplaced->serial &&
                    !store_pending_get(node->pending, key) && node_row_is_misplaced(node, key) &&
                    slice_equal(object, blob_slice(child->object)) &&
                    node_drop_row(node, key, object) == STATUS_OK);

    if (is_gone)
        node_trace(node, TRACE_STRAY_CARRIED, child->row.carried_from, child->hash_prefix, 0);
    misplaced_close(node, child, !is_gone);
}

void node_misplaced_ended(struct node *node, struct node_task *child, enum status status)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice object;
    struct slice key = store_key_obj(child->row.carried_from, child->op.ns, child->op.key, buffer);

    ensure(child->kind == TASK_ROW && child->row.is_carried);
    if (child->row.batch > 0) {
        child->row.batch--;
        node_batch_row(node, child, status, SLICE_NONE);
        misplaced_close(node, child, false);
        return;
    }
    if (status == STATUS_NO_SPACE && child->op.consistency == CONSISTENCY_ALL) {
        child->op.consistency = CONSISTENCY_QUORUM; /* one full disk must not stop a move */
        node_task_pause(node, child);
        return;
    }
    if (status != STATUS_OK) {
        misplaced_close(node, child, true);
        return;
    }
    status = node_row_get(node, key, true, &object);
    node_task_go(child, STEP_LOAD);
    if (status != STATUS_COLD || !node_row_wait(node, child, key))
        node_misplaced_reloaded(node, child, status, object);
}

/* --- a sweep */

/* Returns whether a row may only seem misplaced, because a corrupt block held the settings of its
 * namespace. It may have no other replica. */
static bool misplaced_lacks_settings(const struct node *node, struct slice row_key)
{
    struct slice ns;

    return node->is_recovering && node_row_namespace(row_key, &ns) &&
           (txn_record_replicas(ns) > 0 ? node->is_place_due
                                        : !place_spaces_find(node->spaces, ns));
}

/* Returns whether a row belongs to a moving namespace, and this peer may have its only copy. */
static bool misplaced_is_moving(const struct node *node, struct slice row_key)
{
    unsigned state = node_place_state(node);
    struct slice ns;

    return state != PLACE_OUT && state != PLACE_GONE && node_row_namespace(row_key, &ns) &&
           ns.size > 0 && node_space_is_moving(node, ns);
}

/* A recovering peer first learns which of its rows the others have deleted and collected. */
static bool misplaced_move(struct node *node, struct slice row_key, struct slice object)
{
    uint32_t open = node->state.misplaced->open;

    if (misplaced_is_old(node)) {
        node->state.misplaced->is_failed = true;
        return true;
    }
    return (open < CARRIES_MAX || open < node_tasks_max(node) / MOVING_SHARE) &&
           node_misplaced_carry(node, row_key, object, 0);
}

/* Handles one row of a page. Returns false if it must be read again later. */
static bool misplaced_row(struct node *node, const struct store_row *row)
{
    struct node_misplaced *misplaced = node->state.misplaced;
    struct place_owners owners;
    uint32_t partition;
    struct slice body;
    bool is_mine;

    if (!node_row_is_misplaced(node, row->key))
        return true;
    misplaced->is_failed |= row->full_size != 0; /* its namespace has changed during the sweep */
    if (row->full_size || store_record_open(STORE_OBJ, row->key, row->value, &body) != STATUS_OK ||
        crdt_object_decode(body, &node->object_a) != STATUS_OK)
        return true; /* of a damaged row the others have copies */
    if (store_pending_get(node->pending, row->key) ||
        node_walk_is_noted(&misplaced->walk, row->key) ||
        misplaced_lacks_settings(node, row->key)) {
        misplaced->is_failed = true; /* a later sweep decides */
        return true;
    }
    if (misplaced_is_moving(node, row->key))
        return misplaced_move(node, row->key, body);
    partition = place_partition(node->place, bytes_load_u64(row->key.data));
    owners = place_owners(node->place, partition);
    is_mine = misplaced_is_mine(node, partition);
    if (!is_mine && owners.base_count > 0 && !misplaced_is_old(node)) {
        misplaced->is_failed = true; /* handed to the owners by its number, as ever */
        return true;
    }
    if (!is_mine || misplaced_is_old(node)) {
        node_trace(node, TRACE_STRAY_OLD, 0, 0, 0);
        return node_drop_row(node, row->key, body) == STATUS_OK;
    }
    return misplaced->open < CARRIES_MAX && node_misplaced_carry(node, row->key, body, 0);
}

/* A move does not wait for a quiet moment. Until its rows have left this peer, anti-entropy makes
 * the others carry them again and again, which can keep it busy for good. */
static bool misplaced_may_work(struct node *node)
{
    return node->phase == NODE_OPEN && node->state.misplaced->open == 0 && !node->is_read_only &&
           node_space_move_awaits(node) == 0 &&
           (node_space_is_moving(node, SLICE_NONE) ||
            node_tasks_active(node) <= node_tasks_max(node) / 4);
}

static void misplaced_walked(struct node *node, enum status status)
{
    node->state.misplaced->is_failed |= status != STATUS_END;
    node_walk_stop(node, &node->state.misplaced->walk);
    misplaced_continue(node);
}

/* Tells whether a commit that was begun before the change will bring one more. */
static bool misplaced_is_coming(struct node *node)
{
    pool_each (const struct node_write, write, &node->writes)
        if (write->ticket != 0 && write->is_object &&
            node_row_is_misplaced(node, blob_slice(write->row_key)))
            return true;
    return false;
}

static void misplaced_begin(struct node *node)
{
    static const struct walk_kind kind = {.family = STORE_OBJ,
                                          .row = misplaced_row,
                                          .end = misplaced_walked,
                                          .may_read = misplaced_may_work,
                                          .pause = misplaced_pause};
    struct node_misplaced *misplaced = node->state.misplaced;
    struct slice only;
    bool has_rows = node_sizes_may_be_misplaced(node, &only);

    if (only.size > 0)
        memcpy(misplaced->only, only.data, only.size);
    misplaced->walk.whole = slice_of(misplaced->only, only.size);
    misplaced->is_due = misplaced->is_failed = false;
    misplaced->is_sweeping = true;
    misplaced->serial++;
    if (has_rows)
        node_walk_start(node, &misplaced->walk, &kind, WALK_ALL, 0);
    else
        node_walk_stop(node, &misplaced->walk);
}

static void misplaced_finish(struct node *node)
{
    struct node_misplaced *misplaced = node->state.misplaced;

    ensure(misplaced->open == 0);
    misplaced->is_sweeping = false;
    misplaced->is_due |= misplaced->is_failed || misplaced_is_coming(node);
    if (misplaced->is_due)
        return;
    misplaced->swept = node->classes;
    node_trace(node, TRACE_STRAY_SWEPT, node->classes, 0, 0);
    node_move_wake(node); /* who leaves has waited for it */
}

uint64_t node_space_move_awaits(struct node *node)
{
    return node_space_is_moving(node, SLICE_NONE) ? node_any_down(node) : 0;
}

static void misplaced_end_moves(struct node *node)
{
    if (!node_space_is_moving(node, SLICE_NONE))
        return;
    node_wake(node, SUBSYSTEM_MISPLACED, node->now + TICK_US);
    if (!misplaced_is_old(node) && !node->is_place_due && node_classes_are_settled(node))
        node_space_moved(node);
}

/* Goes on looking for misplaced rows. */
static void node_misplaced_tick(struct node *node)
{
    struct node_misplaced *misplaced = node->state.misplaced;
    instant next = node->now + TICK_US;

    if (node->phase != NODE_OPEN || !node->place)
        return;
    if (!misplaced->is_due && !misplaced->is_sweeping) {
        misplaced_end_moves(node);
        return;
    }
    if (misplaced_is_old(node)) /* what nobody wants is not offered to anybody either */
        node->state.handoffs->rest_until = node->now + 4 * TICK_US;
    if (misplaced_may_work(node)) {
        if (misplaced->is_due)
            misplaced_begin(node);
        else if (!misplaced->walk.is_running)
            misplaced_finish(node);
        next =
            node->now +
            (misplaced->is_sweeping || node_space_is_moving(node, SLICE_NONE) ? TICK_US : AGAIN_US);
    }
    node_wake(node, SUBSYSTEM_MISPLACED, next);
}

bool node_misplaced_is_swept(const struct node *node)
{
    return node->state.misplaced->swept == node->classes;
}

static void misplaced_free(struct node *node)
{
    node_walk_stop(node, &node->state.misplaced->walk);
}

/* The page that is being read may have the row as it was before. */
static void misplaced_note_change(struct node *node, struct slice row_key)
{
    (void)node_walk_commit(&node->state.misplaced->walk, WALK_ALL, row_key, NULL);
}

static void misplaced_row_collected(struct node *node, const struct node_collected *row)
{
    misplaced_note_change(node, row->key);
}

static void misplaced_row_stored(struct node *node, const struct node_write *write,
                                 struct slice row_key, enum status status)
{
    (void)status;
    misplaced_note_change(node, row_key);
    if (write->ticket && !write->is_delete && node_row_is_misplaced(node, row_key))
        node_misplaced_wake(node); /* it was in flight when its namespace changed */
}

static bool misplaced_delays_gc(struct node *node, enum gc_step step, uint32_t partition,
                                uint64_t peer)
{
    (void)partition, (void)peer;
    return step == GC_STEP_ANY_ROUND && !node_classes_are_settled(node);
}

const struct node_subsystem node_misplaced_subsystem = {.state_size = sizeof(struct node_misplaced),
                                                        .booted = node_misplaced_wake,
                                                        .close = misplaced_free,
                                                        .timer = node_misplaced_tick,
                                                        .row_stored = misplaced_row_stored,
                                                        .row_collected = misplaced_row_collected,
                                                        .delays_gc = misplaced_delays_gc,
                                                        .carries_row = node_misplaced_carry,
                                                        .space_changed = node_classes_changed};
