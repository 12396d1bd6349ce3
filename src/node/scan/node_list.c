/* node_list.c: listing a namespace in byte order. Keys are spread over all peers by their hash, so
 * everyone scans its index and whoever was asked merges the pages. A page is given only if every
 * partition was read by enough of its owners: never a silently short list. */
#include "node_bulk_impl.h"
#include "events/node_watch.h"

#define AGAIN_US INSTANT_MS(100)
#define CORRECTED_MS 1000 /* a correction of the clock by this much repeats a listing */

/* Returns whether the answers of these peers are enough for the listing `id`. */
static bool list_covers(void *context, uint64_t id, const uint64_t *peers, unsigned count)
{
    struct node *node = context;
    const struct node_task *task = node_task_find(node, id);

    return task && LISTING(task)->layout == place_layout(node->place) &&
           node_list_covers(node, node_class(node, task->op.ns), task->op.consistency, peers,
                            count);
}

/* Asks every peer of the list for its index. */
static void list_ask_all(struct node *node, struct node_task *task,
                         struct quorum_list_request *request)
{
    uint32_t count = place_count(node->place), up_count = 0;
    unsigned class = node_class(node, task->op.ns);
    uint64_t *peers = effects_alloc(node->fx, count * sizeof(*peers) + 1);
    uint64_t *up = effects_alloc(node->fx, count * sizeof(*up) + 1);
    bool *reachable = effects_alloc(node->fx, count + 1);
    struct place_owners owners;
    struct place_cell next;
    bool is_resizing = place_resizing(node->place).replicas > 0, has_gone = false;
    uint8_t size, extra;

    for (uint32_t i = 0; i < count; i++) {
        const struct place_record *record = place_at(node->place, i);
        uint64_t id8 = id_prefix(&record->id);

        has_gone |= record->state == PLACE_GONE;
        if (record->state == PLACE_OUT || record->state == PLACE_GONE ||
            place_half(node->place, id8) != place_half(node->place, node->self))
            continue;
        peers[request->peer_count] = id8;
        reachable[request->peer_count] = !task->op.lock && node_peer_is_up(node, id8);
        if (task->op.lock)
            node_ask_hooks(reachable[request->peer_count], lock_has_member, node, task->op.lock,
                           id8);
        if (reachable[request->peer_count++])
            up[up_count++] = id8;
    }
    owners = place_owners(
        node->place, place_partition(node->place, place_prefix(node->place, node->self, class)));
    size = is_resizing && owners.target_count < owners.base_count ? owners.target_count
                                                                  : owners.base_count;
    if (!is_resizing && !owners.is_lost)
        size = (uint8_t)(size + owners.gone_count); /* other partitions have all their owners */
    /* While a peer moves, a key has at most one owner more. A change of the replication factor adds
     * several, and a step of the cell changes all. */
    extra = is_resizing ? (uint8_t)(owners.count - size) : place_is_moving(node->place);
    if (!place_cell_next(node->place, &next))
        request->copies_min = (uint8_t)(quorum_required(task->op.consistency, size) + extra);
    if (task->op.kind == OP_LIST && (task->op.lock || task->op.list.with_unsettled))
        request->settled_min =
            (uint8_t)(quorum_required(CONSISTENCY_QUORUM, size) + (is_resizing ? extra : 0));
    request->has_epochs = !task->op.lock;
    request->peers = peers;
    request->is_reachable = reachable;
    /* The partitions of a forgotten peer have fewer owners, so only list_covers can decide. */
    if (!has_gone)
        request->may_miss = (uint16_t)(size - quorum_required(task->op.consistency, size));
    LISTING(task)->layout = place_layout(node->place);
    request->covers = list_covers;
    if (request->peer_count - up_count > request->may_miss &&
        list_covers(node, task->id, up, up_count))
        request->may_miss = (uint16_t)(request->peer_count - up_count);
    if (task->op.lock && LISTING(task)->is_probe) { /* every member must know the new settings */
        request->may_miss = (uint16_t)(request->peer_count - up_count);
        request->covers = NULL;
        request->is_probe = true;
    }
    LISTING(task)->asks_all =
        task->op.at && !LISTING(task)->asks_quorum && up_count == request->peer_count;
    if (!LISTING(task)->asks_all)
        return;
    request->may_miss = 0; /* as in node_scan_past.c */
    request->covers = NULL;
    request->final_min = (uint8_t)(size + extra);
    request->deadline = node->now + (task->deadline - node->now) / 2 + 1;
}

/* Makes the listing report locks that may hide an acknowledged write (txn/node_txn_listing.c). */
static void list_checks_locks(struct node *node, struct node_task *task,
                              struct quorum_list_request *request)
{
    if (!node_is_ordered(node, task->op.ns) || task->op.lock || task->op.at ||
        task->op.consistency == CONSISTENCY_ONE)
        return;
    request->locks_until = task->holders.until ? task->holders.until : UINT64_MAX;
    request->ignored = buffer_slice(&task->holders.ignored);
}

void node_list_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.answered = node_list_done};

    task->handlers = &handlers;
    if (node_space_is_moving(node, task->op.ns))
        node_task_fail(node, task, STATUS_NOT_READY);
    else
        node_list_page(node, task, &task->op.list);
}

void node_list_page(struct node *node, struct node_task *task, struct op_list *list)
{
    if (task->op.lock)
        task->op.consistency = CONSISTENCY_QUORUM;
    if (task->op.session.size > 0 || list->with_unsettled)
        node_space_require_quorum(node, &task->op);
    node_space_complete(node, &task->op);
    if (task->op.consistency != CONSISTENCY_ONE && !LISTING(task)->is_probe &&
        node_barrier_holds(node, task, 0, BARRIER_ALL))
        return;
    if (task->kind == TASK_CLIENT && list->cursor.stamp == 0)
        list->cursor = node_watch_here(node, &task->op);

    struct quorum_list_request request = {.id = task->id,
                                          .deadline = task->deadline,
                                          .ns = task->op.ns,
                                          .prefix = list->prefix,
                                          .after = list->after,
                                          .wall_ms = node_op_time_ms(node, &task->op),
                                          .at = task->op.at,
                                          .is_lww =
                                              node_space_is_lww(node, task->op.ns, SLICE_NONE),
                                          .is_packed = task->kind == TASK_SPAN,
                                          .may_end_dead = list->may_end_dead && !task->done,
                                          .limit = list->limit ? list->limit : LIST_LIMIT_DEFAULT};
    enum status status;

    node_task_go(task, STEP_LIST);
    LISTING(task)->ahead_ms = node->clocks.ahead_ms;
    LISTING(task)->lacks_time = !task->op.at && !node_clock_is_known(node);
    if (LISTING(task)->lacks_time)
        request.wall_ms = 1; /* before every expiry, so that no value is left out */
    list_checks_locks(node, task, &request);
    LISTING(task)->is_wide = node_span_is_wide(node, task);
    if (LISTING(task)->is_wide && task->op.at) {
        node_task_fail(node, task, STATUS_UNSUPPORTED);
        return;
    }
    if (LISTING(task)->is_wide)
        node_span_begin(node, task, &request);
    else
        list_ask_all(node, task, &request);
    status = request.peer_count ? quorum_list(node->quorum, node->now, &request) : STATUS_NOT_READY;
    /* One change can wake more blocking queries than there are slots for listings. */
    if (status == STATUS_OVERLOAD && task->kind == TASK_CLIENT)
        node_task_pause(node, task);
    else if (status != STATUS_OK)
        node_task_fail(node, task, status);
}

/* Of all pages the one most peers were missing from says how many. Across cells nothing is
 * replayed. */
struct watch_cursor node_list_cursor(const struct node *node, const struct node_task *task,
                                     const struct quorum_output *done)
{
    struct watch_cursor cursor = task->op.list.cursor;
    uint8_t missing = (uint8_t)(done->total - done->acks);

    if (node_cell_depth(node) > 0)
        return (struct watch_cursor){0};
    if (missing > cursor.missing)
        cursor.missing = missing;
    return cursor;
}

/* The page belongs to a group, a snapshot or a flush. */
static void list_group(struct node *node, struct node_task *task, const struct quorum_output *done,
                       const struct node_outcome *outcome)
{
    if (done->status == STATUS_OK && node_request_repeats(node, task, outcome))
        return; /* before the page is used, or its keys would appear twice */
    if (done->status == STATUS_OK)
        node_call_hooks(listed, node, task, done);
    node_finish(node, task, outcome);
}

/* Applies the rule of node_clock_may_misjudge to a page. */
static bool list_needs_time(const struct node *node, const struct node_task *task,
                            const struct quorum_output *done)
{
    uint64_t until_ms = task->op.consistency == CONSISTENCY_ONE ? node->wall_ms : CRDT_EXPIRES_MAX;

    for (uint32_t i = 0; i < done->item_count; i++)
        if (done->items[i].next_expiry_ms <= until_ms)
            return true;
    return false;
}

bool node_list_repeats(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    enum status status = done->status;
    int64_t corrected_ms = node->clocks.ahead_ms - LISTING(task)->ahead_ms;
    bool is_in_doubt = !task->op.at && !LISTING(task)->lacks_time && !node->clocks.is_known;

    ensure(task->step == STEP_LIST);
    if (status == STATUS_OK &&
        (is_in_doubt || corrected_ms >= CORRECTED_MS || corrected_ms <= -CORRECTED_MS))
        node_task_pause(node, task); /* a wrong clock may have decided which values have expired */
    else if (status == STATUS_LAYOUT)
        node_task_pause(node, task); /* tables are compared meanwhile */
    else if (status == STATUS_CONFLICT)
        node->above->await_txns(node, task, done->object);
    else if (LISTING(task)->is_wide && status != STATUS_OK)
        node_task_pause_for(node, task, AGAIN_US); /* with other contacts */
    else if (status != STATUS_OK || !LISTING(task)->lacks_time ||
             !list_needs_time(node, task, done))
        return false;
    else if (node_clock_waits(node) || node_clock_is_known(node))
        node_task_pause(node, task);
    else
        node_task_fail(node, task, STATUS_UNREACHABLE);
    return true;
}

void node_list_done(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    struct node_outcome outcome = {.status = done->status,
                                   .acks = done->acks,
                                   .required = done->required,
                                   .total = done->total};

    if (node_past_repeats(node, task, done->status, &LISTING(task)->asks_quorum) ||
        node_list_repeats(node, task, done))
        return;
    if (task->kind == TASK_SPAN) {
        node_span_done(node, task, done);
        return;
    }
    if (task->done && !task->op.list.is_raw) {
        list_group(node, task, done, &outcome);
        return;
    }

    struct result_item *items = effects_alloc(node->fx, done->item_count * sizeof(*items) + 1);

    for (uint32_t i = 0; i < done->item_count; i++) {
        items[i].key = effects_copy(node->fx, done->items[i].key);
        items[i].siblings = done->items[i].siblings;
        items[i].is_apart = done->items[i].is_unsettled;
        node_value_show(&done->items[i].winner, &items[i].value);
        items[i].value.meta = effects_copy(node->fx, items[i].value.meta);
    }
    for (uint8_t i = 0; i < done->role_count; i++)
        if (!done->roles[i].is_answered)
            node_outcome_lacks(&outcome, done->roles[i].id8);
    if (task->done) {
        outcome.page = &(struct result_scan){
            .items = items, .item_count = done->item_count, .is_truncated = done->is_truncated};
        node_finish(node, task, &outcome);
        return;
    }
    if (!task->is_cancelled) {
        struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

        node_pace_done(node, &task->op, task->started, STATUS_OK);
        result->list.items = items;
        result->list.item_count = done->item_count;
        result->list.is_truncated = done->is_truncated;
        result->list.cursor = node_list_cursor(node, task, done);
    }
    node_task_end(node, task);
}

void node_list_send(struct node *node, const struct quorum_output *ask)
{
    const struct node_task *task = node_task_find(node, ask->id);
    struct frame head = {.priority = 1, .request = ask->id};
    struct message message = {
        .kind = MESSAGE_LIST,
        .list = {.layout = place_layout(node->place),
                 .limit = ask->limit,
                 .span = task && LISTING(task)->is_wide ? node_span_of(node, ask->to) : 0,
                 .consistency = task ? (uint8_t)task->op.consistency : 0,
                 .ns = ask->ns,
                 .prefix = ask->prefix,
                 .after = ask->after,
                 .gone_ms = ask->gone_ms,
                 .keys = ask->keys,
                 .at = task && task->op.kind == OP_LIST ? task->op.at : 0,
                 .trace = node_trace_of(node, ask->id)}};

    if (message.list.span > 0)
        message.list.patience_ms = (uint32_t)((ask->deadline - node->now) / 1000u);
    if (ask->to == node->self)
        node_list_asked(node, node->self, &head, &message);
    else
        (void)node_send(node, ask->to, &head, &message);
}
