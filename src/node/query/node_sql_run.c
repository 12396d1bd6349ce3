/* node_sql_run.c: a query at its entry peer.
 *
 *   QUEUED --> WORKING (sql_query) --> SENDING --> end
 *                ^   |                    |
 *                |   v                    | a stream has more
 *              GATHERING <----------------'
 *
 * A request joins an identical one that is still queued, and a run waits a while if an
 * identical one is running. So a burst of equal queries costs two executions, and no client gets a
 * result that was read before it asked. */
#include <stdio.h>

#include "node_sql_impl.h"
#include "repair/node_repair.h"

#define BUSY_MAX 8u /* runs that do not wait for their clients */
#define RUNNING_MAX 64u
#define ASKERS_MAX 4096u
#define PAGE_BYTES (1u << 20)
#define PROGRESS_US INSTANT_MS(500)
#define SHARE_WAIT_US INSTANT_S(2) /* for an identical query to finish */
#define CLOCK_WAIT_US INSTANT_MS(5)

static size_t run_asker_count(const struct sql_run *run)
{
    return run->askers.size / sizeof(ticket);
}

static ticket *run_askers(const struct sql_run *run)
{
    return (ticket *)(void *)run->askers.data;
}

struct sql_run *node_run_find(struct node *node, uint64_t gather)
{
    list_each (struct sql_run, run, &node->state.sql->running, in_runs)
        if (run->gathering.id == gather)
            return run;
    return NULL;
}

static void run_delete(struct node *node, struct sql_run *run)
{
    node_gathering_end(node, &run->gathering);
    list_remove(&run->in_runs);
    sql_query_delete(run->query);
    buffer_close(&run->askers);
    buffer_close(&run->names);
    blob_drop(&run->memory);
    free(run);
}

void node_runs_close(struct node_sql *sql)
{
    while (!list_is_empty(&sql->running))
        run_delete(NULL, list_entry(sql->running.next, struct sql_run, in_runs));
    while (!list_is_empty(&sql->queued))
        run_delete(NULL, list_entry(sql->queued.next, struct sql_run, in_runs));
}

/* --- requests */

static struct hash16 run_name(const struct node *node, const struct op *op)
{
    const uint8_t *seed = node->founding.hash_seed;
    const struct op_sql *sql = &op->sql;
    uint64_t parts[] = {0,
                        0,
                        hash_sip64(seed, sql->scope.data, sql->scope.size),
                        op->timeout_ms,
                        op->at,
                        sql->split,
                        sql->splits,
                        sql->is_partial,
                        sql->has_progress};
    struct hash16 body = hash_sip128(seed, sql->body.data, sql->body.size);

    memcpy(parts, body.bytes, sizeof(body.bytes));
    return hash_sip128(seed, parts, sizeof(parts));
}

/* Returns the latest run that an identical request could share. */
static struct sql_run *run_shared(const struct list *runs, const struct hash16 *name)
{
    for (struct list *link = runs->prev; link != runs; link = link->prev) {
        struct sql_run *run = list_entry(link, struct sql_run, in_runs);

        if (!run->is_alone && memcmp(&run->name, name, sizeof(*name)) == 0)
            return run;
    }
    return NULL;
}

static void run_queue(struct node *node, const struct op *op, ticket asker, bool is_alone)
{
    struct node_sql *sql = node_sql(node);
    struct hash16 name = run_name(node, op);
    struct sql_run *run = is_alone ? NULL : run_shared(&sql->queued, &name);
    instant timeout = INSTANT_MS(op->timeout_ms ? op->timeout_ms : SQL_TIMEOUT_MS);

    /* A run ends at the deadline of its last request, so the first must not be much older. */
    if (run && node->now > run->started + timeout / 8)
        run = NULL;
    if (!run && sql->asker_count < ASKERS_MAX && (run = calloc(1, sizeof(*run)))) {
        list_push_back(&sql->queued, &run->in_runs);
        run->name = name;
        run->is_alone = is_alone;
        run->started = node->now;
        run->progress_at = node->now + PROGRESS_US;
        buffer_init(&run->names, SIZE_MAX / 2);
        if (node_op_keep(&run->op, &run->memory, op))
            buffer_init(&run->askers, ASKERS_MAX * sizeof(asker));
    }
    if (run)
        run->deadline = node->now + timeout;
    if (run && sql->asker_count < ASKERS_MAX && buffer_append(&run->askers, &asker, sizeof(asker)))
        sql->asker_count++;
    else
        (void)node_reply_status(node, op, asker, STATUS_OVERLOAD);
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
}

void node_sql_ask(struct node *node, const struct op *op, ticket asker)
{
    run_queue(node, op, asker, false);
}

static void runs_cancel(struct node *node, struct list *runs, ticket asker)
{
    list_each (struct sql_run, run, runs, in_runs) {
        for (size_t i = 0; i < run_asker_count(run); i++) {
            if (run_askers(run)[i] != asker)
                continue;
            run_askers(run)[i] = run_askers(run)[run_asker_count(run) - 1];
            run->askers.size -= sizeof(asker);
            node->state.sql->asker_count--;
            node_wake_by(node, SUBSYSTEM_SQL, node->now);
        }
    }
}

void node_sql_cancel(struct node *node, ticket asker)
{
    if (!node->state.sql)
        return;
    runs_cancel(node, &node->state.sql->queued, asker);
    runs_cancel(node, &node->state.sql->running, asker);
}

void node_sql_taken(struct node *node, ticket asker)
{
    for (struct list *link = node->state.sql ? node->state.sql->running.next : NULL;
         link && link != &node->state.sql->running; link = link->next) {
        struct sql_run *run = list_entry(link, struct sql_run, in_runs);

        if (!run->awaits_client || run_asker_count(run) == 0 || run_askers(run)[0] != asker)
            continue;
        run->awaits_client = false;
        run->deadline =
            node->now + INSTANT_MS(run->op.timeout_ms ? run->op.timeout_ms : SQL_TIMEOUT_MS);
        node_wake_by(node, SUBSYSTEM_SQL, node->now);
    }
}

/* --- replies */

/* Replies to all clients of a run, and returns the part of the result that they share. */
static struct result_sql *run_reply(struct node *node, struct sql_run *run,
                                    const struct node_outcome *outcome, bool is_more)
{
    struct result_sql *sql = effects_alloc(node->fx, sizeof(*sql));

    for (size_t i = 0; i < run_asker_count(run); i++) {
        struct result *result = node_reply_client(node, &run->op, run_askers(run)[i], outcome);

        result->is_more = is_more;
        result->took_ms = (uint32_t)((node->now - run->started) / 1000u);
        result->sql = sql;
    }
    if (!is_more) {
        metric_add(&node->metrics, METRIC_SQL_QUERIES, run_asker_count(run));
        node->state.sql->asker_count -= (uint32_t)run_asker_count(run);
        run->askers.size = 0;
    }
    return sql;
}

static void run_fail(struct node *node, struct sql_run *run, const struct sql_error *error)
{
    struct sql_error *copy = effects_alloc(node->fx, sizeof(*copy));
    struct result_sql *sql =
        run_reply(node, run, &(struct node_outcome){.status = error->status}, false);

    *copy = *error;
    sql->detail = copy->detail;
    sql->hint = copy->hint;
}

static void run_expire(struct node *node, struct sql_run *run)
{
    struct sql_error error = {.status = STATUS_TOO_LARGE,
                              .hint = "raise the parameter `timeout`, which may be up to 1h"};

    (void)snprintf(error.detail, sizeof(error.detail),
                   "the query has exceeded its timeout of %u ms%s",
                   run->op.timeout_ms ? run->op.timeout_ms : SQL_TIMEOUT_MS,
                   run->phase == RUN_QUEUED ? " while it waited for other queries" : "");
    run_fail(node, run, &error);
}

static void run_report_progress(struct node *node, struct sql_run *run)
{
    const struct sql_gathering *gathering = &run->gathering;

    if (!run->op.sql.has_progress)
        return;
    if (node->now >= run->progress_at) {
        run_reply(node, run, &(struct node_outcome){.status = STATUS_OK}, true)->progress =
            gathering->count ? gathering->done * SQL_SHARE_ALL / gathering->count : 0;
        run->progress_at = node->now + PROGRESS_US;
    }
    node_wake_by(node, SUBSYSTEM_SQL, run->progress_at);
}

/* Sends the next page of rows. A result of several pages goes to one client, at its own pace. */
static void run_send(struct node *node, struct sql_run *run)
{
    struct sql_query *query = run->query;
    size_t size = query->rows.size - run->sent;
    struct result_sql *sql;
    bool is_more;

    if (size > PAGE_BYTES) {
        const uint8_t *page = query->rows.data + run->sent;

        size =
            (size_t)((const uint8_t *)memchr(page + PAGE_BYTES - 1, '\n', size - PAGE_BYTES + 1) -
                     page) +
            1;
    }
    is_more = run->sent + size < query->rows.size || query->next == SQL_CONTINUE;
    run->is_alone |= is_more;
    for (; is_more && run_asker_count(run) > 1; run->askers.size -= sizeof(ticket)) {
        node->state.sql->asker_count--;
        run_queue(node, &run->op, run_askers(run)[run_asker_count(run) - 1], true);
    }
    sql = run_reply(node, run, &(struct node_outcome){.status = STATUS_OK}, is_more);
    sql->has_rows = true;
    sql->missing = run->missing;
    if (!run->has_columns)
        sql->columns = effects_copy(node->fx, buffer_slice(&query->columns));
    if (size > 0)
        sql->rows = effects_copy(node->fx, slice_of(query->rows.data + run->sent, size));
    sql->warnings = effects_copy(node->fx, buffer_slice(&query->warnings));
    run->has_columns = true;
    run->awaits_client = is_more;
    run->sent += size;
    if (run->sent < query->rows.size)
        return;
    buffer_clear(&query->rows, 0);
    run->sent = run->size = 0;
    run->phase = RUN_GATHERING;
}

/* --- steps */

/* Returns how many bytes of rows a run may hold beside the other runs. */
static size_t run_bytes_max(struct node *node, const struct sql_run *run)
{
    size_t others = 0, all = node->config.sql_memory / 4;

    list_each (struct sql_run, other, &node->state.sql->running, in_runs)
        others += other->size;
    others -= run->size;
    return others < all ? all - others : 0;
}

void node_run_add(struct node *node, struct sql_run *run, struct slice output)
{
    struct slice deferred;

    run->query->bytes_max = run_bytes_max(node, run);
    if (sql_query_add(run->query, output, &deferred) &&
        !buffer_append(&run->gathering.keys, deferred.data, deferred.size))
        run->failure.status = STATUS_MEMORY;
    run->size = sql_query_size(run->query);
}

static void run_worked(struct node *node, struct sql_job *job)
{
    struct sql_run *run = list_entry(job, struct sql_run, job);

    if (!node)
        return;
    run->size = sql_query_size(run->query);
    run->phase = run->query->next == SQL_GATHER ? RUN_GATHERING : RUN_SENDING;
    if (run->query->next == SQL_CONTINUE && run->query->rows.size == 0)
        run->phase = RUN_GATHERING; /* the combiner has run, and the columns may still change */
    if (job->work->is_cancelled)
        run->failure.status = STATUS_NOT_READY; /* the store is being reopened, or nobody waits */
    else if (run->query->next == SQL_GATHER && run_asker_count(run) > 0)
        node_gathering_begin(node, run);
}

static void names_add(struct buffer *names, struct slice name)
{
    if (name.size > 0 && name.data[0] != '_' && buffer_reserve(names, 1 + name.size)) {
        (void)buffer_append(names, &(uint8_t){(uint8_t)name.size}, 1);
        (void)buffer_append(names, name.data, name.size);
    }
}

static void run_work(struct node *node, struct sql_run *run)
{
    struct sql_query *query = run->query;
    const struct sql_gathering *gathering = &run->gathering;
    const struct buffer *read = &gathering->rows[ROWS_READ];
    const struct space_record *settings = place_spaces_find(node->spaces, query->gather.ns);

    if (gathering->lost > 0) {
        uint32_t missing =
            (gathering->lost * SQL_SHARE_ALL + gathering->needed - 1) / gathering->needed;

        run->missing = missing > run->missing ? missing : run->missing;
    }
    query->is_configured = (settings && !settings->is_deleted) || gathering->lost > 0;
    query->bytes_max = run_bytes_max(node, run);
    query->given = slice_of(read->data, query->is_gathered ? read->size : 0);
    if (query->given.size > 0)
        query->space = node_sql_space(node, query->gather.ns);
    run->job =
        (struct sql_job){.work = &query->work, .finish = run_worked, .deadline = INSTANT_NEVER};
    run->phase = RUN_WORKING;
    node_sql_work(node, &run->job);
}

static void run_start(struct node *node, struct sql_run *run)
{
    const struct map_entry *at = NULL;
    struct slice name;
    size_t index_size;
    void *value;

    list_remove(&run->in_runs);
    list_push_back(&node->state.sql->running, &run->in_runs);
    run->query = sql_query_new(&(struct sql_request){.body = run->op.sql.body,
                                                     .scope = run->op.sql.scope,
                                                     .wall_ms = node_op_time_ms(node, &run->op),
                                                     .memory = node->config.sql_memory,
                                                     .is_split = run->op.sql.splits > 0});
    if (!run->query) {
        run->failure.status = STATUS_OVERLOAD;
        node_wake_by(node, SUBSYSTEM_SQL, node->now);
        return;
    }
    metric_add(&node->metrics, METRIC_SQL_EXECUTIONS, 1);
    node_index_names(&node->state.sql->indexes, &run->names);
    index_size = run->names.size;
    while ((at = map_next(node_sizes_by_name(node), at, &name, &value)))
        if (((const struct node_size *)value)->bytes != 0)
            names_add(&run->names, name);
    if (run->names.size > 0) {
        run->query->indexes = slice_of(run->names.data, index_size);
        run->query->namespaces =
            slice_of(run->names.data + index_size, run->names.size - index_size);
    }
    run_work(node, run);
}

static bool run_is_healthy(const struct sql_run *run)
{
    return run->failure.status == STATUS_OK &&
           (run->phase == RUN_WORKING || !run->query || run->query->error.status == STATUS_OK);
}

static void run_report_failure(struct node *node, struct sql_run *run)
{
    static const struct sql_error FULL = {
        STATUS_TOO_LARGE,
        "a partition or a list of keys exceeds a quarter of the setting sql.memory", ""};

    if (run->failure.status == STATUS_NO_HISTORY)
        run->op.ns = run->query->gather.ns; /* the reply says since when that has history */
    if (run->failure.status == STATUS_OK)
        run_fail(node, run, &run->query->error);
    else if (run->failure.status == STATUS_MEMORY)
        run_fail(node, run, &FULL);
    else
        (void)run_reply(node, run, &run->failure, false);
}

static void run_step(struct node *node, struct sql_run *run)
{
    if (run_asker_count(run) > 0 && !run->awaits_client) {
        if (node->now >= run->deadline)
            run_expire(node, run);
        else if (run_is_healthy(run) && run->phase == RUN_SENDING)
            run_send(node, run);
        else if (run_is_healthy(run) && run->phase == RUN_GATHERING &&
                 node_gathering_step(node, run) && run_is_healthy(run))
            run_work(node, run);
        if (!run_is_healthy(run))
            run_report_failure(node, run);
    }
    if (run_asker_count(run) == 0 && run->phase == RUN_WORKING) {
        run->query->work.is_cancelled = true;
    } else if (run_asker_count(run) == 0) {
        run_delete(node, run);
    } else if (!run->awaits_client) {
        run_report_progress(node, run);
        node_wake_by(node, SUBSYSTEM_SQL, run->deadline);
    }
}

void node_runs_tick(struct node *node)
{
    struct node_sql *sql = node->state.sql;
    uint32_t running = 0, busy = 0;

    list_each_safe (struct sql_run, run, &sql->running, in_runs)
        run_step(node, run);
    list_each (struct sql_run, run, &sql->running, in_runs) {
        running++;
        busy += !run->awaits_client;
    }
    if (!list_is_empty(&sql->queued) && (node->is_place_due || node_clock_waits(node))) {
        node_wake_by(node, SUBSYSTEM_SQL, node->now + CLOCK_WAIT_US);
        running = RUNNING_MAX;
    } else if (!list_is_empty(&sql->queued) &&
               node_clock_check(node, &(struct op){.kind = OP_SQL}) != STATUS_OK) {
        list_each (struct sql_run, run, &sql->queued, in_runs)
            run->failure.status = STATUS_UNREACHABLE;
        running = RUNNING_MAX;
    }
    list_each_safe (struct sql_run, run, &sql->queued, in_runs) {
        if (running < RUNNING_MAX && busy < BUSY_MAX && run_asker_count(run) > 0 &&
            node->now < run->deadline &&
            (run->is_alone || node->now >= run->started + SHARE_WAIT_US ||
             !run_shared(&sql->running, &run->name))) {
            run_start(node, run);
            running++;
            busy++;
        } else if (node->now < run->started + SHARE_WAIT_US) {
            node_wake_by(node, SUBSYSTEM_SQL, run->started + SHARE_WAIT_US);
        }
        run_step(node, run);
    }
}
