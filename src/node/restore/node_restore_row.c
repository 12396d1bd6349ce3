/* node_restore_row.c: restores one row of an archive, as a TASK_ROW of node_restore.c. Misplaced
 * rows (rebalance/node_misplaced.c) use the same task, but are only written. */
#include "node_restore_impl.h"
#include "rebalance/node_move.h"
#include "table.h"

#define MOVE_WAIT_MS 5000u /* after a change of replicas, rows wait at most so long */
#define MOVE_PAUSE_US INSTANT_MS(20)

/* Returns whether a chunk that is present will stay until its collection is restored. One that no
 * restore has written lately may be an orphan that is about to be deleted. */
static bool restore_page_is_safe(const struct node *node, const struct crdt_object *present)
{
    const struct crdt_value *value = present->values;

    return present->value_count == 1 && value->actor == node_restored_chunk_actor() &&
           value->kind == CRDT_VALUE &&
           node->wall_ms < crdt_stamp_ms(value->stamp) + CHUNK_YOUNG_MS / 2;
}

/* Makes object_a the archived chunk (object_b) with a fresh timestamp. Otherwise it might
 * be deleted as an orphan before its collection is restored. */
static enum status restore_page(struct node *node)
{
    struct crdt_object *page = &node->object_b;
    struct crdt_value value;
    uint16_t at;

    if (!crdt_object_winner(page, &at))
        return STATUS_BAD;
    value = page->values[at];
    value.stamp =
        crdt_clock_next(&node->clock, node->wall_ms, crdt_object_stamp_max(&node->object_a));
    crdt_object_clear(page);
    return crdt_object_write(page, NULL, PAGES_REPLACE, value.stamp, &value) == STATUS_OK
               ? node_replace(node, PAGES_REPLACE)
               : STATUS_BAD;
}

/* Reads the present state of a row at a quorum, as a scan of this one row. */
static enum status restore_read(struct node *node, struct node_task *child)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    uint8_t *until = effects_alloc(node->fx, STORE_KEY_SIZE_MAX + 1);
    struct slice row_key = node_task_key(child, until);

    until[row_key.size] = 0; /* the smallest row key behind it */
    node_coord_request(node, child, &request, owners);
    node_balance_order(node, child, &request, owners);
    request.hedge_us = balance_hedge_after(node->balance, BALANCE_COPY);
    request.ns = request.key = SLICE_NONE;
    request.from = row_key;
    request.until = slice_of(until, row_key.size + 1);
    request.limit = 1;
    request.bytes_max = SCAN_BYTES_MAX;
    RESTORE_ROW(child)->read_stamp =
        node_stamp(node); /* older than any write that the read misses */
    node_task_go(child, STEP_READ);
    return quorum_scan(node->quorum, node->now, &request);
}

static bool restore_is_ordered(const struct node *node, const struct node_task *child)
{
    return node_space_is_strong(node, child->op.ns, child->op.key);
}

/* --- strong keys */

static void restore_leave(struct node *node, struct node_task *child, bool is_different)
{
    RESTORE_ROW(child)->is_known = true;
    RESTORE_ROW(child)->is_kept =
        is_different && !node_restore_is_internal(child->op.ns, child->op.key);
    node_restore_ended(node, child, STATUS_OK);
}

/* Decodes the archived row into object_b. */
static struct crdt_object *restore_archived(struct node *node, const struct node_task *child)
{
    if (crdt_object_decode(blob_slice(child->object), &node->object_b) != STATUS_OK)
        ensure_unreachable(); /* restore_is_sound */
    return &node->object_b;
}

/* Returns whether a row must not return as a new version: a lock, whose former holder must not get
 * it back, or the record of a transaction, which may have been aborted since. */
static bool restore_is_decision(const struct op *op, const struct crdt_object *object)
{
    return txn_is_record_row(op->ns, op->key) ||
           (object->value_count == 1 && object->values[0].kind == CRDT_TABLE &&
            table_is_lock(object->values[0].body));
}

/* Returns whether the archived version itself is offered to the owners, who refuse it if they may
 * have promised a later ballot. An unfinished transaction also needs that for its locked keys.
 * In a `together` namespace, only the sequencer creates rows. */
static bool restore_keeps_version(struct node *node, const struct node_task *child)
{
    const struct crdt_object *saved = restore_archived(node, child);

    return !node_space_is_together(node, child->op.ns) &&
           (restore_is_decision(&child->op, saved) ||
            (crdt_order_is_locked(saved) && !child->op.restore.replace_id));
}

/* Proposes the archived value as the next version of the key. */
static void restore_propose(struct node *node, struct node_task *child)
{
    struct crdt_object *saved = restore_archived(node, child);
    struct crdt_value value = {.kind = CRDT_TOMBSTONE};
    SCRATCH struct crdt_order order;
    struct node_task *change;
    struct op op;

    if (restore_is_decision(&child->op, saved) && !node_space_is_together(node, child->op.ns)) {
        restore_leave(node, child, true);
        return;
    }
    if (crdt_order_is_before(saved) && !crdt_object_is_dead(saved, node_wall_ms(node))) {
        node_restore_ended(node, child, STATUS_ONE_ORDER); /* the namespace just became strong */
        return;
    }
    crdt_order_open(saved, &order);
    if (!crdt_object_is_dead(saved, node_wall_ms(node)))
        value = saved->values[0];
    op = (struct op){.kind = OP_UPDATE,
                     .consistency = child->op.consistency == CONSISTENCY_ALL ? CONSISTENCY_ALL
                                                                             : CONSISTENCY_QUORUM,
                     .kv.update = UPDATE_RESTORE,
                     .ns = child->op.ns,
                     .key = child->op.key,
                     .kv.archived = {.revision = order.revision,
                                     .type = (enum value_type)value.kind,
                                     .replaces = child->op.restore.replace_id != 0,
                                     .is_foreign = child->op.restore.is_foreign},
                     .kv.fence = RESTORE_ROW(child)->is_unfenced ? (struct dot){0} : order.fence,
                     .kv.expires_ms = value.expires,
                     .kv.meta = value.meta,
                     .kv.body = value.body};
    change = node_own_task(node, &op, child->deadline);
    if (!change) {
        node_task_pause(node, child);
        return;
    }
    node_task_child(change, node_restore_changed, child->id, 0);
    node_task_begin(node, change);
}

static bool restore_answer_is(struct node *node, const struct node_outcome *outcome,
                              const char *text)
{
    struct crdt_object *answer = &node->object_a;

    return crdt_object_decode(outcome->object, answer) == STATUS_OK && answer->value_count == 1 &&
           slice_equal(answer->values[0].body, slice_text(text));
}

void node_restore_changed(struct node *node, struct node_task *change,
                          const struct node_outcome *outcome)
{
    struct node_task *child = node_task_find(node, change->parent);

    node_task_end(node, change);
    if (!child)
        return;
    if (outcome->status == STATUS_PRECONDITION && !RESTORE_ROW(child)->is_unfenced) {
        RESTORE_ROW(child)->is_unfenced = true; /* the key has seen a later token, and keeps it */
        restore_propose(node, child);
    } else if (outcome->status == STATUS_OK && !outcome->is_created) {
        restore_leave(node, child, restore_answer_is(node, outcome, SAVED_KEPT));
    } else {
        node_restore_ended(node, child, outcome->status);
    }
}

/* --- reading and writing one row */

/* Sends the task's object to the owners. This peer counts their answers, and may be one of them. */
static enum status restore_write(struct node *node, struct node_task *child)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    struct frame head = {.request = child->id};
    struct message put = {.kind = MESSAGE_PUT_OBJ};
    enum status status;
    bool is_ours = false;

    node_coord_request(node, child, &request, owners);
    request.object = blob_slice(child->object);
    request.gc = GC_RESTORED;
    status = quorum_put(node->quorum, node->now, &request);
    for (uint8_t i = 0; i < request.owner_count; i++)
        is_ours |= owners[i].is_self;
    if (status != STATUS_OK || !is_ours)
        return status;
    put.put_obj = (struct message_put_obj){.layout = place_layout(node->place),
                                           .ns = child->op.ns,
                                           .key = child->op.key,
                                           .object = request.object,
                                           .gc = GC_RESTORED};
    node_replica_asked(node, node->self, &head, &put);
    return STATUS_OK;
}

/* After a change of replicas, a tombstone may still be on its way from the namespace's former
 * partitions. Returns true if the row waits for that; if it cannot wait, it will get new dots. */
static bool restore_awaits_move(struct node *node, struct node_task *child)
{
    const struct space_record *space =
        node->spaces ? place_spaces_find(node->spaces, child->op.ns) : NULL;

    if (!space || !space->replicas_stamp || node_is_ordered(node, child->op.ns) ||
        node_classes_are_settled(node))
        return false;
    if (node_wall_ms(node) < crdt_stamp_ms(space->replicas_stamp) + MOVE_WAIT_MS &&
        2 * node->now < child->started + child->deadline) {
        node_task_pause_for(node, child, MOVE_PAUSE_US);
        return true;
    }
    RESTORE_ROW(child)->is_moving = true;
    return false;
}

void node_restore_row(struct node *node, struct node_task *child)
{
    bool is_decided = child->row.is_carried || RESTORE_ROW(child)->is_read;
    enum status status;

    ensure(child->kind == TASK_ROW && child->object);
    node_task_go(child, STEP_WRITE);
    heap_set(&node->timers, &child->timer.in_timers, child->deadline);
    if (RESTORE_ROW(child)->needs_root) {
        node_restore_check_root(node, child);
        return;
    }
    if (is_decided && RESTORE_ROW(child)->field_stamp != 0) {
        node_restore_check_field(node, child);
        return;
    }
    if (!is_decided && restore_is_ordered(node, child) && !restore_keeps_version(node, child)) {
        restore_propose(node, child);
        return;
    }
    if ((!is_decided && restore_awaits_move(node, child)) || !node_rows_located(node, child))
        return;
    status = is_decided ? restore_write(node, child) : restore_read(node, child);
    if (status == STATUS_OVERLOAD)
        node_task_pause(node, child);
    else if (status != STATUS_OK)
        node_restore_ended(node, child, status);
}

/* Continues with the write of `object`; NULL: of the archived row. */
static void restore_decided(struct node *node, struct node_task *child,
                            const struct crdt_object *object)
{
    if (object) {
        struct blob *made = node_object_blob(object);

        blob_drop(&child->object);
        child->object = made;
    }
    RESTORE_ROW(child)->is_read = true;
    node_task_number(node, child);
    node_restore_row(node, child);
}

/* A quorum read may miss a tombstone in two cases: garbage collection has dropped it at some owners
 * only, or it is still on its way from the partitions that the namespace had before. */
static uint64_t restore_epoch(const struct node *node, const struct node_task *child)
{
    const struct space_record *space =
        node->spaces ? place_spaces_find(node->spaces, child->op.ns) : NULL;

    if (child->gc == 0 && !RESTORE_ROW(child)->is_moving)
        return 0;
    return (space ? space->replicas_stamp : 0) + child->gc * UINT64_C(0x9e3779b97f4a7c15);
}

/* The plan for a chunk or an idempotency record, with the present row in object_a. */
static enum status restore_plan_internal(struct node *node, const struct node_task *child,
                                         struct restore_plan *plan)
{
    struct crdt_object *present = &node->object_a, *saved = restore_archived(node, child);
    bool is_page = chunk_name_of_row(child->op.key);

    plan->step = RESTORE_SAME;
    if (crdt_object_is_dead(saved, node_wall_ms(node)) ||
        (is_page ? restore_page_is_safe(node, present)
                 : crdt_object_dominates(present, saved) ||
                       (plan->is_foreign && present->entry_count > 0)))
        return STATUS_OK;
    plan->step = RESTORE_WRITE;
    if (is_page)
        return restore_page(node);
    crdt_object_copy(present, saved);
    return STATUS_OK;
}

/* The owners have shown the present row. */
static void restore_decide(struct node *node, struct node_task *child,
                           const struct quorum_output *done)
{
    struct restore_plan plan = {.archived = blob_slice(child->object),
                                .replace = child->op.restore.replace_id,
                                .is_foreign = child->op.restore.is_foreign,
                                .epoch = restore_epoch(node, child),
                                .kept_ms = child->row.kept_ms,
                                .is_moving = RESTORE_ROW(child)->is_moving};
    struct reader in = reader_over(done->object);
    struct crdt_object *present = &node->object_a, *saved = restore_archived(node, child);
    bool is_live = !crdt_object_is_dead(saved, node_wall_ms(node)), is_present_page;
    enum status status;
    uint64_t before;

    if (done->item_count > 0) {
        (void)read_slice(&in, read_u16(&in));
        plan.present = read_slice(&in, read_u32(&in));
    }
    if (crdt_object_decode(plan.present, present) != STATUS_OK)
        ensure_unreachable(); /* the scan has encoded it */
    if (restore_is_ordered(node, child)) {
        if (crdt_order_version(present) < crdt_order_version(saved) &&
            (!plan.is_foreign || present->entry_count == 0))
            restore_decided(node, child, NULL);
        else if (is_live && crdt_order_revision(present) == crdt_order_revision(saved))
            restore_leave(node, child, false);
        else
            restore_propose(node, child);
        return;
    }
    if (RESTORE_ROW(child)->first_stamp != 0 ? !node_restore_counter_repeats(node, child)
                                             : node_restore_deletes_collection(node, child))
        return;
    RESTORE_ROW(child)->field_stamp = node_restore_field_stamp(node, child);
    is_present_page = chunk_name_of_row(child->op.key) && crdt_object_live_count(present) > 0;
    if (node_space_is_lww(node, child->op.ns, child->op.key))
        plan.stamp = RESTORE_ROW(child)->read_stamp;
    before = crdt_object_time(present);
    plan.has_history = node_history_is_on(node, child->op.ns) && !chunk_name_of_row(child->op.key);
    status = node_restore_is_internal(child->op.ns, child->op.key)
                 ? restore_plan_internal(node, child, &plan)
                 : node_restore_plan(node, &plan);
    if (status == STATUS_OK && plan.step == RESTORE_WRITE && plan.has_history)
        status = node_history_date(node, child->op.ns, present, before);
    /* An interrupted restore may have left the row at too few owners. It is written again. */
    RESTORE_ROW(child)->is_known = plan.step == RESTORE_SAME || is_present_page;
    if (status != STATUS_OK)
        node_restore_ended(node, child, status);
    else if (plan.step == RESTORE_WRITE ||
             (plan.step == RESTORE_SAME && (is_live || plan.replace) && done->item_count > 0 &&
              done->apart[0] & 1))
        restore_decided(node, child, present);
    else
        restore_leave(node, child, plan.step == RESTORE_KEEP);
}

void node_restore_done(struct node *node, struct node_task *child, const struct quorum_output *done)
{
    enum status status = done->status;

    if (child->step == STEP_READ)
        node_scan_note_silent(node, child, done);
    if (status == STATUS_LAYOUT)
        node_locate_forget(node, child->hash_prefix);
    if (status == STATUS_LAYOUT || status == STATUS_OVERLOAD)
        node_task_pause(node, child);
    else if (status == STATUS_OK && child->step == STEP_READ)
        restore_decide(node, child, done);
    else if (status == STATUS_OK && node_restore_counter_rereads(node, child))
        return;
    else if (status != STATUS_CONFLICT || !restore_is_ordered(node, child))
        node_restore_ended(node, child, status);
    else if (child->row.is_carried)
        node_restore_ended(node, child, STATUS_OK);
    else
        restore_propose(node, child);
}
