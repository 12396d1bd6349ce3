/* node_sql_fetch.c: the slow way to read a namespace, which works wherever a client's read does.
 * The entry peer fetches the rows itself and maps them. It scans the partitions whose replicas
 * differ, are too old, or are in another cell, and all for a query of the past with many keys. It
 * reads single keys that a statement, an index or a listing names, and strong keys whose stored row
 * may not be what a client would see. */
#include "node_sql_impl.h"
#include "rows.h"

#define BATCH_BYTES (1u << 20) /* of rows for one map */
#define SPAN_BYTES (4u << 20)  /* of the store, in the partitions of one lane */
#define RETRY_US INSTANT_MS(20)

struct fetch_job {
    struct sql_job base;
    struct sql_map map;
    uint8_t bytes[]; /* the namespace, the source and the rows */
};

static bool buffer_take(struct buffer *into, const struct buffer *from)
{
    return buffer_append(into, from->data, from->size);
}

static void lane_clear(struct sql_lane *lane)
{
    blob_drop(&lane->key);
    blob_drop(&lane->after);
    buffer_close(&lane->rows);
    buffer_close(&lane->keys);
    *lane = (struct sql_lane){.state = LANE_FREE};
}

void node_fetch_close(struct sql_gathering *gathering)
{
    for (unsigned i = 0; i < SQL_LANES; i++)
        lane_clear(&gathering->lanes[i]);
    buffer_close(&gathering->keys);
    buffer_close(&gathering->rows[ROWS_SCANNED]);
    buffer_close(&gathering->rows[ROWS_READ]);
}

/* --- quorum reads */

static bool lane_add_row(struct sql_lane *lane, const struct row *row)
{
    size_t size = row_size(row);
    struct writer out = buffer_writer(&lane->rows, size);

    if (out.data)
        row_write(&out, row);
    lane->rows.size += out.size;
    return out.size == size;
}

/* Takes a page of a scan. Replicas that differ on a strong key may hold a version that was never
 * chosen, so such a key is read by itself. */
static bool lane_take_page(struct node *node, struct sql_lane *lane, const struct result_scan *page)
{
    struct slice ns, after = page->next;
    bool is_ok = true;

    for (uint32_t i = 0; is_ok && i < page->item_count; i++) {
        const struct result_item *item = &page->items[i];
        struct slice key = store_name_key(item->key);
        bool is_strong = node_space_is_strong(node, item->ns, key);

        if (is_strong && key.size < item->key.size)
            continue; /* a chunk */
        if (!lane->key && place_partition(node->place, node_key_prefix(node, item->ns, key)) >=
                              lane->partition + lane->span)
            break;
        if (is_strong && item->is_apart)
            is_ok = sql_keys_add(&lane->keys, key);
        else
            is_ok = lane_add_row(lane, &(struct row){item->ns, item->key, item->object});
    }
    blob_drop(&lane->after);
    lane->next = page->partition;
    if (page->is_truncated && lane->key && !node_row_split(page->next, &ns, &after))
        return false;
    if (page->is_truncated)
        lane->after = blob_keep(after);
    return is_ok;
}

/* Takes the result of a lane's read. Returns whether the lane has more to read. */
static bool lane_take(struct node *node, struct sql_run *run, struct sql_lane *lane,
                      const struct node_outcome *outcome)
{
    struct row row = {run->query->gather.ns, blob_slice(lane->key), outcome->object};

    if (outcome->page) {
        if (!lane_take_page(node, lane, outcome->page))
            run->failure.status = STATUS_MEMORY;
        return outcome->page->is_truncated &&
               (lane->key || lane->next < lane->partition + lane->span);
    }
    if (row.object.size == 0)
        return false;
    if (!lane_add_row(lane, &row))
        run->failure.status = STATUS_MEMORY;
    lane->has_root = crdt_object_decode(row.object, &node->object_c) == STATUS_OK &&
                     (crdt_object_types(&node->object_c) & CRDT_ROOT_TYPES);
    return lane->has_root;
}

static void lane_finish(struct sql_run *run, struct sql_lane *lane,
                        const struct node_outcome *outcome)
{
    struct sql_gathering *gathering = &run->gathering;

    if (outcome->status == STATUS_OK || outcome->status == STATUS_MISSING) {
        if (!buffer_take(&gathering->rows[lane->key ? ROWS_READ : ROWS_SCANNED], &lane->rows) ||
            !buffer_take(&gathering->keys, &lane->keys))
            run->failure.status = STATUS_MEMORY;
    } else if (!run->op.sql.is_partial || outcome->status == STATUS_NO_HISTORY ||
               outcome->status == STATUS_FUTURE || outcome->status == STATUS_MISDATED ||
               ++gathering->lost == gathering->needed) {
        run->failure = *outcome;
        run->failure.object = run->failure.context = run->failure.session = SLICE_NONE;
    }
    for (uint32_t i = 0; i < lane->span; i++)
        gathering->slots[lane->partition + i - gathering->first].state = SLOT_READ;
    gathering->done += lane->span;
    lane_clear(lane);
}

static void lane_heard(struct node *node, struct node_task *child,
                       const struct node_outcome *outcome)
{
    struct sql_run *run = node_run_find(node, child->parent);
    struct sql_lane *lane = run ? &run->gathering.lanes[child->part] : NULL;

    if (run && outcome->status == STATUS_OVERLOAD) {
        lane->state = LANE_READY;
        run->gathering.resume_at = node->now + RETRY_US;
    } else if (run && outcome->status == STATUS_OK && lane_take(node, run, lane, outcome)) {
        lane->state = LANE_READY;
    } else if (run) {
        lane_finish(run, lane, outcome);
    }
    node_task_end(node, child);
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
}

static void lane_read(struct node *node, struct sql_run *run, struct sql_lane *lane)
{
    struct sql_gathering *gathering = &run->gathering;
    struct op op = {.kind = OP_GET,
                    .consistency = gathering->consistency,
                    .ns = run->query->gather.ns,
                    .key = blob_slice(lane->key),
                    .at = run->op.at,
                    .trace = run->op.trace,
                    .kv = {.has_siblings = true, .is_fresh = true}};
    struct node_task *child = NULL;

    if (!lane->key || lane->has_root) {
        op.kind = OP_SCAN;
        op.scan = (struct op_scan){
            .after = blob_slice(lane->after), .partition = lane->next, .is_onward = lane->span > 1};
    }
    if (node_tasks_active(node) < node_tasks_max(node) / 2)
        child = node_own_task(node, &op, node->now);
    if (!child) {
        gathering->resume_at = node->now + RETRY_US;
        return;
    }
    node_task_timed(node, child, 4 * node->config.request_timeout_ms);
    node_task_child(child, lane_heard, gathering->id, (uint32_t)(lane - gathering->lanes));
    child->retry.is_enabled = true;
    child->barrier.reach = gathering->barrier.reach;
    lane->state = LANE_WAITING;
    node_task_begin(node, child);
}

/* Returns how many consecutive partitions a lane may read. A scan continues until its page is full,
 * so they should hold several pages, but every lane should have work. A partial result must know
 * which partitions it lacks. */
static uint64_t lane_span(const struct node *node, const struct sql_run *run)
{
    uint64_t count = run->gathering.count;

    return run->op.at == 0 || run->op.sql.is_partial
               ? 1
               : 1 + instant_min(SPAN_BYTES * count / (node->bytes + 1), count / SQL_LANES);
}

/* Gives a free lane the next key or partitions, if there are any. */
static void lane_assign(struct node *node, struct sql_run *run, struct sql_lane *lane)
{
    struct sql_gathering *gathering = &run->gathering;

    if (gathering->keys_at < gathering->keys.size) {
        struct reader in = {gathering->keys.data, gathering->keys.size, gathering->keys_at, false};

        lane->key = blob_keep(read_slice(&in, read_u16(&in)));
        gathering->keys_at = in.is_bad ? in.size : in.at;
    } else if (gathering->to_fetch > 0) {
        while (gathering->slots[gathering->fetch_at].state != SLOT_TO_FETCH)
            gathering->fetch_at++;
        lane->next = lane->partition = gathering->first + gathering->fetch_at;
        for (uint32_t at = gathering->fetch_at;
             at < gathering->count && gathering->slots[at].state == SLOT_TO_FETCH &&
             lane->span < lane_span(node, run);
             at++, lane->span++)
            gathering->slots[at].state = SLOT_FETCHING;
        gathering->to_fetch -= lane->span;
        metric_add(&node->metrics, METRIC_SQL_FETCHED, lane->span);
    } else {
        return;
    }
    if (gathering->keys_at == gathering->keys.size)
        gathering->keys_at = gathering->keys.size = 0;
    lane->rows.max = lane->keys.max = gathering->keys.max;
    lane->state = LANE_READY;
}

/* --- maps */

static void fetch_mapped(struct node *node, struct sql_job *base)
{
    struct fetch_job *job = (struct fetch_job *)base;
    struct sql_run *run = node ? node_run_find(node, base->gather) : NULL;

    if (run && job->map.work.is_cancelled) {
        run->failure.status = STATUS_NOT_READY; /* the store is being reopened */
    } else if (run) {
        run->gathering.is_mapping = false;
        node_run_add(node, run, buffer_slice(&job->map.output));
    }
    buffer_close(&job->map.output);
    free(job);
}

/* Returns the first whole documents that fill a batch. All lanes together may have read far more.
 */
static struct slice fetch_batch(const struct buffer *rows)
{
    struct reader in = reader_over(buffer_slice(rows));
    struct row row;

    for (size_t size = 0; row_read(&in, &row) == STATUS_OK; size = in.at)
        if (size >= BATCH_BYTES && !store_name_is_element(row.name))
            return slice_of(rows->data, size);
    return buffer_slice(rows);
}

static void fetch_map(struct node *node, struct sql_run *run, unsigned kind)
{
    const struct sql_gather *gather = &run->query->gather;
    struct buffer *rows = &run->gathering.rows[kind];
    struct slice batch = fetch_batch(rows);
    size_t batch_at = gather->ns.size + gather->source.size;
    struct fetch_job *job = calloc(1, sizeof(*job) + batch_at + batch.size);

    if (!job) {
        run->failure.status = STATUS_MEMORY;
        return;
    }
    memcpy(job->bytes, gather->ns.data, gather->ns.size);
    memcpy(job->bytes + gather->ns.size, gather->source.data, gather->source.size);
    memcpy(job->bytes + batch_at, batch.data, batch.size);
    buffer_consume(rows, batch.size);
    sql_map_init(&job->map);
    job->map.space = node_sql_space(node, slice_of(job->bytes, gather->ns.size));
    job->map.source = slice_of(job->bytes + gather->ns.size, gather->source.size);
    job->map.given = slice_of(job->bytes + batch_at, batch.size);
    job->map.is_final = kind == ROWS_READ;
    job->map.omits_large = run->query->omits_large;
    job->map.memory = node->config.sql_memory;
    job->base = (struct sql_job){.work = &job->map.work,
                                 .finish = fetch_mapped,
                                 .gather = run->gathering.id,
                                 .deadline = INSTANT_NEVER};
    run->gathering.is_mapping = true;
    node_sql_work(node, &job->base);
}

bool node_fetch_step(struct node *node, struct sql_run *run)
{
    struct sql_gathering *gathering = &run->gathering;
    const struct buffer *rows = gathering->rows;
    unsigned fullest;
    bool is_reading = false, is_paused = sql_query_has_enough(run->query);

    for (unsigned i = 0; i < SQL_LANES && run->failure.status == STATUS_OK; i++) {
        struct sql_lane *lane = &gathering->lanes[i];

        if (lane->state == LANE_FREE && !is_paused && rows[0].size + rows[1].size < 2 * BATCH_BYTES)
            lane_assign(node, run, lane);
        if (lane->state == LANE_READY && node->now >= gathering->resume_at)
            lane_read(node, run, lane);
        is_reading |= lane->state != LANE_FREE;
    }
    if (node->now < gathering->resume_at)
        node_wake_by(node, SUBSYSTEM_SQL, gathering->resume_at);
    is_reading |= gathering->to_fetch > 0 || gathering->keys.size > 0;
    fullest = rows[ROWS_READ].size > rows[ROWS_SCANNED].size;
    if (!is_paused && !is_reading && gathering->pending == 0 && rows[ROWS_SCANNED].size == 0 &&
        rows[ROWS_READ].size < BATCH_BYTES) /* the query maps them, which saves a connection */
        return gathering->is_mapping || run->failure.status != STATUS_OK;
    if (!is_paused && !gathering->is_mapping &&
        rows[fullest].size >= (is_reading ? BATCH_BYTES : 1))
        fetch_map(node, run, fullest);
    return is_reading || gathering->is_mapping || rows[fullest].size > 0 ||
           run->failure.status != STATUS_OK;
}
