/* node_scan.c: pages of rows with their whole objects: of a partition, for a backup, or of one
 * collection, whose elements are rows named `key 0x00 path` beside each other. Whoever is asked
 * puts the question to the owners itself, an owner or not; quorum merges what R of them hold. */
#include "node_bulk_impl.h"
#include "gc/node_gc.h"
#include "repair/node_repair.h"

#define SILENT_US INSTANT_MS(250) /* an owner that sends nothing for so long is asked last */

/* --- asking */

void node_scan_note_epoch(struct node *node, uint64_t request,
                          const struct message_scanned *scanned)
{
    struct node_task *child = node_task_find(node, request);

    if (!child || child->kind != TASK_ROW)
        return;
    if (scanned->gc > child->gc)
        child->gc = scanned->gc;
    if (scanned->kept_ms > child->row.kept_ms)
        child->row.kept_ms = scanned->kept_ms;
}

/* Writes the row key that `after` stands for, and a zero byte: the smallest row key behind it. */
static struct slice scan_behind(struct slice row_key, uint8_t *room)
{
    struct writer out = writer_over(room, STORE_KEY_SIZE_MAX + 1);

    write_slice(&out, row_key);
    write_u8(&out, 0);
    return out.is_full ? SLICE_NONE : writer_done(&out);
}

/* Returns a row key of the task's partition, followed by `size` bytes of `suffix`. */
static struct slice scan_bound(struct node *node, const struct node_task *task, struct slice name,
                               const char *suffix, size_t size)
{
    uint8_t *buffer = effects_alloc(node->fx, name.size + NS_SIZE_MAX + 9 + size);
    struct slice key = store_key_obj(task->hash_prefix, task->op.ns, name, buffer);

    memcpy(buffer + key.size, suffix, size);
    return slice_of(buffer, key.size + size);
}

/* Sets the range to some rows of a key. Its own row is followed by its elements, whose names
 * continue with a zero byte, and then by the retained versions. */
static bool scan_collection(struct node *node, const struct node_task *task,
                            struct quorum_request *request)
{
    const struct op_scan *scan = &task->op.scan;
    struct slice key = task->op.key, after;
    uint8_t name[VERSION_NAME_MAX];

    request->ns = task->op.at ? task->op.ns : SLICE_NONE;
    request->from = scan_bound(node, task, key, "", !scan->is_single_row && !scan->rows);
    if (scan->is_single_row) {
        request->until = scan_bound(node, task, key, "", 1);
        return true;
    }
    request->until = scan->rows == SCAN_ELEMENTS ? scan_bound(node, task, key, "\0\xff", 2)
                     : scan->rows == SCAN_WHOLE_KEY
                         ? scan_bound(node, task, key, "\1", 1)
                         : scan_bound(node, task, node_version_prefix(key, 0, name), "\xff", 1);
    if (scan->after.size > ROW_NAME_SIZE_MAX)
        return false;
    if (scan->prefix_size > 0) /* a type follows the name of a field */
        request->until =
            scan_bound(node, task, slice_of(scan->after.data, scan->prefix_size), "\xff", 1);
    after = scan_bound(node, task, scan->after, "", 1);
    if (slice_compare(after, request->from) > 0)
        request->from = after;
    return slice_compare(request->from, request->until) < 0;
}

/* The rows of a partition, or those of one namespace in it; of all up to the last with the same
 * owners when the scan is to go on. */
static bool scan_partition(struct node *node, struct node_task *task,
                           struct quorum_request *request)
{
    uint8_t *bounds = effects_alloc(node->fx, 16 + STORE_KEY_SIZE_MAX + 1);
    uint8_t *last = effects_alloc(node->fx, 16);
    bool has_end;

    (void)store_key_partition(node->founding.partition_bits, task->op.scan.partition, bounds);
    request->ns = task->op.ns;
    request->from = slice_of(bounds, 8);
    SCAN(task)->last = task->op.scan.is_onward && !task->op.scan.is_degraded_only
                           ? node_gather_last(node, task->op.scan.partition)
                           : task->op.scan.partition;
    has_end = store_key_partition(node->founding.partition_bits, SCAN(task)->last, last);
    request->until = has_end ? slice_of(last + 8, 8) : SLICE_NONE;
    if (slice_compare(task->op.scan.after, request->from) >= 0)
        request->from = scan_behind(task->op.scan.after, bounds + 16);
    return request->from.size > 0 && (!has_end || slice_compare(request->from, request->until) < 0);
}

/* Returns whether a partition has surviving replicas, but too few to hold every write that a
 * majority acknowledged. Forgotten owners still count in the majority. */
static bool scan_is_degraded(struct node *node, uint32_t partition)
{
    unsigned surviving = 0, replicas;
    struct place_owners owners = place_owners(node->place, partition);

    replicas = owners.base_count + owners.gone_count;
    for (uint8_t i = 0; i < owners.count; i++)
        if (owners.peers[i].is_base && node_available_reads(node, owners.peers[i].id8, partition))
            surviving++;
    return surviving > 0 && surviving < replicas - replicas / 2;
}

/* Moves the scan on to the next degraded partition. False: there is none. */
static bool scan_find_degraded(struct node *node, struct node_task *task)
{
    while (task->op.scan.partition < place_partition_count(node->place) &&
           !scan_is_degraded(node, task->op.scan.partition)) {
        task->op.scan.partition = place_partition_next(node->place, task->op.scan.partition);
        task->op.scan.after = SLICE_NONE;
    }
    return task->op.scan.partition < place_partition_count(node->place);
}

/* Makes a request read all surviving replicas in place of a quorum. */
static void scan_ask_survivors(struct node *node, uint32_t partition,
                               struct quorum_request *request, struct quorum_owner *owners)
{
    uint8_t count = 0;

    for (uint8_t i = 0; i < request->owner_count; i++) {
        if (!owners[i].is_base || !node_available_reads(node, owners[i].id8, partition))
            continue;
        owners[count] = owners[i];
        owners[count++].is_target = true;
    }
    request->owner_count = request->base_count = request->target_count = count;
    request->consistency = CONSISTENCY_ALL;
}

/* Finds out whose rows are asked for. False: the task waits, or has ended. */
static bool scan_is_known(struct node *node, struct node_task *task)
{
    uint8_t bounds[16];

    if (node_space_is_moving(node, task->op.ns) && !task->op.scan.is_degraded_only) {
        node_task_fail(node, task, STATUS_NOT_READY);
        return false;
    }
    if (task->op.key.size > 0) {
        node_task_hash(node, task);
    } else if (task->op.scan.partition >= place_partition_count(node->place)) {
        node_task_fail(node, task, STATUS_BAD);
        return false;
    } else {
        (void)store_key_partition(node->founding.partition_bits, task->op.scan.partition, bounds);
        task->hash_prefix = bytes_load_u64(bounds);
    }
    return node_rows_located(node, task);
}

/* Returns whether the scan waits for barriers. A degraded partition has no quorum for them, and a
 * chunk does not pass through a log. */
static bool scan_awaits_barrier(struct node *node, struct node_task *task)
{
    if (task->op.scan.is_degraded_only || chunk_name_of_row(task->op.key) ||
        (task->op.consistency == CONSISTENCY_ONE && task->op.at == 0))
        return false;
    return task->op.key.size > 0
               ? node_barrier_holds(node, task, 0, BARRIER_ALL)
               : node_barrier_holds(node, task, task->op.scan.partition, SCAN(task)->last + 1);
}

void node_scan_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.answered = node_scan_done};
    bool is_collection = task->op.key.size > 0;
    struct quorum_owner owners[SET_MAX];
    struct quorum_request range = {0}, request;
    enum status status = STATUS_OK;

    if (task->op.scan.is_degraded_only && !scan_find_degraded(node, task)) {
        node_gather_end(node, task);
        return;
    }
    if (!scan_is_known(node, task))
        return; /* of another cell: it begins again when its owners are found */
    if (is_collection ? !scan_collection(node, task, &range) : !scan_partition(node, task, &range))
        status = STATUS_BAD;
    else if (scan_awaits_barrier(node, task))
        return;
    if (status == STATUS_OK) {
        uint32_t limit = task->op.scan.limit;

        node_coord_request(node, task, &request, owners);
        if (task->op.scan.is_degraded_only)
            scan_ask_survivors(node, task->op.scan.partition, &request, owners);
        node_scan_widen(node, task, &request);
        node_balance_order(node, task, &request, owners);
        request.ns = range.ns;
        request.key = SLICE_NONE;
        request.from = range.from;
        request.until = range.until;
        request.limit = limit == 0 || limit > SCAN_ROWS_MAX ? SCAN_ROWS_MAX : limit;
        request.bytes_max = SCAN_BYTES_MAX;
        task->handlers = &handlers;
        node_task_go(task, STEP_SCAN);
        status =
            request.base_count ? quorum_scan(node->quorum, node->now, &request) : STATUS_NOT_READY;
    }
    if (status != STATUS_OK && !node_past_repeats(node, task, status, &SCAN(task)->asks_quorum))
        node_task_fail(node, task, status);
}

void node_scan_send(struct node *node, const struct quorum_output *ask)
{
    const struct node_task *task = node_task_find(node, ask->id);
    struct frame head = {
        .priority = 1, .request = ask->id, .deadline_ms = node_late_spell(ask->deadline)};
    struct message message = {.kind = MESSAGE_SCAN,
                              .scan = {.layout = ask->layout,
                                       .from = ask->from,
                                       .until = ask->until,
                                       .ns = ask->ns,
                                       .limit = ask->limit,
                                       .bytes = ask->bytes_max,
                                       .trace = node_trace_of(node, ask->id)}};

    if (task) {
        message.scan.at = task->op.at;
        message.scan.is_backup = task->op.scan.is_backup;
        message.scan.with_versions = task->op.scan.rows != SCAN_ELEMENTS;
    }
    if (task && task->op.scan.rows == SCAN_VERSIONS)
        message.scan.head = scan_bound(node, task, task->op.key, "", 0);
    if (ask->to == node->self)
        node_scan_asked(node, node->self, &head, &message);
    else
        (void)node_send(node, ask->to, &head, &message); /* silence is an answer too */
}

void node_scan_note_silent(struct node *node, const struct node_task *task,
                           const struct quorum_output *done)
{
    for (uint8_t i = 0; i < done->role_count; i++) {
        uint64_t id8 = done->roles[i].id8;
        struct node_peer *peer = id8 != node->self && done->roles[i].status == STATUS_DEADLINE
                                     ? node_peer(node, id8)
                                     : NULL;

        if (peer && node->now >= peer->heard_at + SILENT_US &&
            node->now >= task->started + SILENT_US)
            peer->missed_at = node->now;
    }
}

void node_scan_reply(struct node *node, struct node_task *task, const struct node_outcome *outcome)
{
    struct result *result;

    if (task->done) {
        node_finish(node, task, outcome);
        return;
    }
    if (!task->is_cancelled) {
        result = node_reply_client(node, &task->op, task->ticket, outcome);
        result->scan = *outcome->page;
        result->took_ms = (uint32_t)((node->now - task->started) / 1000u);
    }
    node_task_end(node, task);
}

static void scan_page_done(struct node *node, struct node_task *task,
                           const struct quorum_output *done)
{
    struct result_item *items = effects_alloc(node->fx, done->item_count * sizeof(*items) + 1);
    struct result_scan page = {.items = items,
                               .next = done->reach,
                               .partition = place_partition(node->place, task->hash_prefix),
                               .partition_count = place_partition_count(node->place),
                               .has_all_replicas = SCAN(task)->asks_all};
    struct node_outcome outcome = {.status = done->status,
                                   .acks = done->acks,
                                   .required = done->required,
                                   .total = done->total,
                                   .page = &page};
    struct reader in = reader_over(done->object);

    for (uint8_t i = 0; i < done->role_count; i++)
        if (!done->roles[i].is_answered)
            node_outcome_lacks(&outcome, done->roles[i].id8);
    for (uint32_t i = 0; i < done->item_count; i++) {
        struct slice row_key = read_slice(&in, read_u16(&in));

        items[i].object = read_slice(&in, read_u32(&in));
        items[i].is_apart = bitmap_has(done->apart, i);
        if (!node_row_split(row_key, &items[i].ns, &items[i].key) || items[i].ns.size == 0)
            outcome.status = STATUS_CORRUPT; /* no row of ours is named so */
    }
    page.item_count = outcome.status == STATUS_OK ? done->item_count : 0;
    page.is_truncated = outcome.status == STATUS_OK && done->is_truncated;
    node_scan_reply(node, task, &outcome);
}

void node_scan_done(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    struct quorum_output rows = *done;

    ensure(task->step == STEP_SCAN && task->op.kind == OP_SCAN);
    node_scan_note_silent(node, task, done);
    if (done->status == STATUS_LAYOUT)
        node_locate_forget(node, task->hash_prefix);
    if (node_past_repeats(node, task, done->status, &SCAN(task)->asks_quorum))
        return;
    if (done->status == STATUS_OK && task->op.at != 0 && task->op.scan.rows == SCAN_ELEMENTS)
        rows.object = node_scan_withhold(node, task, done);
    if (done->status == STATUS_LAYOUT)
        node_task_pause(node, task);
    else if (done->status == STATUS_OK && task->op.scan.is_onward && task->op.key.size == 0)
        node_gather(node, task, &rows);
    else
        scan_page_done(node, task, &rows);
}

/* --- answering */

static void scan_answer(struct node *node, uint64_t peer, uint64_t request,
                        const struct quorum_answer *answer)
{
    struct message scanned = {.kind = MESSAGE_SCANNED,
                              .scanned = {.status = (uint8_t)answer->status,
                                          .is_last = answer->is_last,
                                          .layout = node->place ? place_layout(node->place) : 0,
                                          .reach = answer->reach,
                                          .items = answer->items,
                                          .gc = answer->gc,
                                          .epochs = answer->epochs,
                                          .kept_ms = answer->kept_ms}};

    if (peer != node->self) {
        node_send_reply(node, peer, request, &scanned);
        return;
    }
    node_scan_note_epoch(node, request, &scanned.scanned);
    quorum_scanned(node->quorum, node->now, request, answer);
}

/* Records the GC epochs of the partitions up to `until` before their rows are read. */
static void scan_note_epochs(struct node *node, struct node_read *read, struct slice until)
{
    uint8_t bounds[16];
    bool has_next = true;

    buffer_init(&read->epochs, place_partition_max(node->place) * sizeof(uint32_t));
    for (uint32_t p = read->partition; has_next && p < place_partition_count(node->place); p++) {
        uint32_t epoch = sync_number(node->sync, p);

        has_next = buffer_append(&read->epochs, &epoch, sizeof(epoch)) &&
                   store_key_partition(node->founding.partition_bits, p, bounds) &&
                   (until.size == 0 || slice_compare(slice_of(bounds + 8, 8), until) < 0);
    }
}

/* Returns the field `epochs` of SCANNED for the partitions up to `reach`; empty: all of them. */
static struct slice scan_epochs(struct node *node, const struct node_read *read, struct slice reach)
{
    size_t count = read->epochs.size / sizeof(uint32_t);
    struct writer out;
    uint64_t previous = 0;

    if (reach.size >= 8) {
        size_t reached =
            place_partition(node->place, bytes_load_u64(reach.data)) + 1u - read->partition;

        count = reached < count ? reached : count;
    }
    out = effects_writer(node->fx, count * SCAN_EPOCH_SIZE + 1);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t partition = read->partition + i, before;
        uint8_t bounds[16];
        uint64_t both;

        memcpy(&before, read->epochs.data + i * sizeof(before), sizeof(before));
        both = (uint64_t)before << 32 | sync_number(node->sync, partition);
        if (i > 0 && both == previous)
            continue;
        (void)store_key_partition(node->founding.partition_bits, partition, bounds);
        write_bytes(&out, bounds, 8);
        write_u64(&out, both);
        previous = both;
    }
    return writer_done(&out);
}

/* Reads the versions from read->until on, after their head. They end with the time 0. */
static void scan_read_versions(struct node *node, struct node_read *read, struct slice head_key)
{
    uint8_t name[VERSION_NAME_MAX], until[STORE_KEY_SIZE_MAX + 1];
    struct store_range range = {.family = STORE_OBJ,
                                .from = blob_slice(read->until),
                                .rows_max = read->limit,
                                .bytes_max = SCAN_BYTES_MAX};
    struct slice ns, key;
    uint64_t prefix;

    ensure(store_key_split(head_key, &prefix, &ns, &key) == STATUS_OK); /* scan_read */
    range.until = store_key_obj(prefix, ns, node_version_prefix(key, 0, name), until);
    until[range.until.size++] = 0xff;
    blob_drop(&read->head_key);
    node_read_page(node, read, &range);
}

static enum status scan_read(struct node *node, uint64_t peer, uint64_t request,
                             const struct message_scan *scan)
{
    struct store_range range = {.family = STORE_OBJ,
                                .from = scan->from,
                                .until = scan->until,
                                .rows_max = scan->limit,
                                .bytes_max = scan->bytes};
    uint8_t after_head[STORE_KEY_SIZE_MAX + 1];
    struct slice ns, head = SLICE_NONE;
    enum status status = STATUS_MISSING;
    struct node_read *read;
    uint32_t limit = scan->limit == 0 || scan->limit > SCAN_ROWS_MAX ? SCAN_ROWS_MAX : scan->limit;

    range.rows_max = limit;
    if (scan->head.size == 0)
        store_range_limit_bodies(&range, scan->ns);
    if (range.bytes_max > SCAN_BYTES_MAX)
        range.bytes_max = SCAN_BYTES_MAX;
    if (scan->head.size > 0 && !node_row_namespace(scan->head, &ns))
        return STATUS_BAD;
    if (scan->head.size > 0)
        status = node_row_get(node, scan->head, false, &head);
    if (status == STATUS_COLD) {
        range.from = scan->head;
        range.until = scan_behind(scan->head, after_head);
    } else if (status != STATUS_OK && status != STATUS_MISSING) {
        return status;
    }
    read = node_read_start(node, node_scan_loaded, &range);
    if (!read)
        return STATUS_OVERLOAD;
    read->peer = peer;
    read->request = request;
    read->limit = limit;
    read->at = scan->at;
    read->is_backup = scan->is_backup;
    read->with_versions = scan->with_versions;
    if (scan->from.size >= 8)
        read->partition = (uint16_t)place_partition(node->place, bytes_load_u64(scan->from.data));
    scan_note_epochs(node, read, scan->until);
    if (scan->ns.size)
        read->row_key = blob_keep(scan->ns);
    if (scan->head.size > 0)
        read->until = blob_keep(scan->from);
    if (status == STATUS_COLD)
        read->head_key = blob_keep(scan->head);
    else if (scan->head.size > 0)
        read->is_bad = node_scan_keep_head(node, read, scan->head, head) != STATUS_OK;
    return STATUS_OK;
}

void node_scan_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message)
{
    const struct message_scan *scan = &message->scan;
    struct quorum_answer answer = {.from = node->self};

    answer.status = node_replica_admits(node, peer, scan->layout);
    if (answer.status == STATUS_OK && node->is_lacking &&
        (scan->from.size < 8 || node_lacks_prefix(node, bytes_load_u64(scan->from.data))))
        answer.status = STATUS_RECOVERING;
    if (answer.status == STATUS_OK)
        answer.status =
            node_history_admits(node, scan->is_backup ? SLICE_NONE : scan->ns, scan->at);
    if (answer.status == STATUS_OK)
        answer.status = scan_read(node, peer, frame->request, scan);
    if (answer.status != STATUS_OK)
        scan_answer(node, peer, frame->request, &answer);
}

/* Appends the head in read->rows if it sorts before `row_key`, or if that is empty. */
static void scan_pack_head(struct node_read *read, struct slice row_key, struct writer *out)
{
    struct reader in = reader_over(buffer_slice(&read->rows));
    int order = row_key.size > 0 ? slice_compare(read_slice(&in, read_u16(&in)), row_key) : -1;

    if (order < 0)
        write_bytes(out, read->rows.data, read->rows.size);
    if (order <= 0)
        read->rows.size = 0;
}

/* Packs what was read. OK; CORRUPT: a row of ours cannot be read, so this page must not count: who
 * trusts it would take the row for missing. */
static enum status scan_pack(struct node *node, struct node_read *read, const struct event *event,
                             struct writer *out)
{
    struct slice ns = blob_slice(read->row_key);

    array_each (const struct store_row, row, event->loaded.rows, event->loaded.count) {
        struct slice body, row_ns, name;

        if (store_record_open(STORE_OBJ, row->key, row->value, &body) != STATUS_OK ||
            !node_row_split(row->key, &row_ns, &name) || node_row_is_quarantined(node, row->key)) {
            node_row_quarantine(node, row->key);
            return STATUS_CORRUPT;
        }
        if (read->head_key)
            return node_scan_keep_head(node, read, row->key, body);
        if ((ns.size && !slice_equal(ns, row_ns)) ||
            (!read->with_versions && store_name_is_version(name)))
            continue;
        if (read->rows.size > 0)
            scan_pack_head(read, row->key, out);
        write_sized16(out, row->key);
        write_sized32(out, body);
    }
    if (read->rows.size > 0 && event->loaded.status == STATUS_END)
        scan_pack_head(read, SLICE_NONE, out);
    return read->is_bad ? STATUS_CORRUPT : STATUS_OK;
}

void node_scan_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct quorum_answer answer = {.from = node->self, .status = event->loaded.status};
    struct writer out;
    size_t size = 1 + read->rows.size;

    for (uint32_t i = 0; i < event->loaded.count; i++)
        size += 6 + event->loaded.rows[i].key.size + event->loaded.rows[i].value.size;
    out = effects_writer(node->fx, size);
    answer.is_last = answer.status == STATUS_END;
    if (answer.is_last)
        answer.status = STATUS_OK;
    if (answer.status == STATUS_OK) /* the horizon may have moved during the read */
        answer.status = node_history_admits(
            node, read->is_backup ? SLICE_NONE : blob_slice(read->row_key), read->at);
    if (answer.status == STATUS_OK)
        answer.status = scan_pack(node, read, event, &out);
    if (answer.status == STATUS_OK && read->head_key) {
        scan_read_versions(node, read, effects_copy(node->fx, blob_slice(read->head_key)));
        return;
    }
    if (answer.status == STATUS_OK) {
        answer.items = writer_done(&out);
        answer.gc = sync_number(node->sync, read->partition);
        answer.kept_ms = node_gc_kept_ms(node, read->partition);
        if (!answer.is_last && event->loaded.count > 0)
            answer.reach = event->loaded.rows[event->loaded.count - 1].key;
        answer.epochs = scan_epochs(node, read, answer.reach);
    }
    scan_answer(node, read->peer, read->request, &answer);
    node_read_end(node, read);
}
