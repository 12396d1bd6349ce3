/* node_sql.c: the state that queries and indexes share, and the events that reach them. Handlers
 * only record what has happened and wake the timer, so that nothing is entered recursively. */
#include "node_sql_impl.h"
#include "repair/node_repair.h"

struct node_sql *node_sql(struct node *node)
{
    struct node_sql *sql = node->state.sql;

    if (sql)
        return sql;
    sql = node->state.sql = calloc(1, sizeof(*sql));
    ensure(sql);
    list_init(&sql->queued);
    list_init(&sql->running);
    list_init(&sql->jobs);
    list_init(&sql->digests);
    list_init(&sql->columns);
    return sql;
}

/* Continues all queries and indexes. Everything else only records what has happened. */
static void node_sql_tick(struct node *node)
{
    list_each (struct sql_job, job, &node->state.sql->jobs, in_jobs) {
        if (node->now >= job->deadline)
            job->work->is_cancelled = true;
        else
            node_wake_by(node, SUBSYSTEM_SQL, job->deadline);
    }
    node_runs_tick(node);
    node_memos_tick(node);
    node_index_tick(node);
}

/* --- work */

void node_sql_work(struct node *node, struct sql_job *job)
{
    list_push_back(&node->state.sql->jobs, &job->in_jobs);
    node->state.sql->job_count++;
    node_wake_by(node, SUBSYSTEM_SQL, job->deadline);
    effects_push(node->fx, EFFECT_WORK)->work = job->work;
}

void node_sql_worked(struct node *node, const struct work *work)
{
    list_each (struct sql_job, job, &node->state.sql->jobs, in_jobs) {
        if (job->work != work)
            continue;
        list_remove(&job->in_jobs);
        node->state.sql->job_count--;
        job->finish(node, job);
        node_wake_by(node, SUBSYSTEM_SQL, node->now);
        return;
    }
    ensure_unreachable();
}

struct sql_space node_sql_space(struct node *node, struct slice ns)
{
    const struct node_size *size = map_get(node_sizes_by_name(node), ns);
    struct sql_space space = {.ns = ns,
                              .cut = node_cut(node),
                              .class = (uint8_t)node_class(node, ns),
                              .is_lww = node_space_is_lww(node, ns, SLICE_NONE),
                              .is_strong = node_space_is_strong(node, ns, SLICE_NONE),
                              .keys = size && size->keys > 0 ? (uint64_t)size->keys : 0,
                              .store_rows = node->keys,
                              .store_bytes = node->bytes};

    memcpy(space.seed, node->founding.hash_seed, HASH_SEED_SIZE);
    return space;
}

/* --- peers */

bool node_sql_send(struct node *node, uint64_t peer, const struct frame *frame,
                   const struct message *message)
{
    if (peer != node->self)
        return node_send(node, peer, frame, message);
    node_sql_message(node, peer, frame, message);
    return true;
}

void node_sql_message(struct node *node, uint64_t peer, const struct frame *frame,
                      const struct message *message)
{
    struct node_sql *sql = node_sql(node);

    if (message->kind == MESSAGE_SQL_MAP) {
        node_sql_serve(node, peer, frame->request, &message->sql_map);
        return;
    }
    list_each (struct sql_run, run, &sql->running, in_runs)
        if (run->gathering.request == frame->request)
            node_gathering_answered(node, run, peer, &message->sql_mapped);
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
}

/* The link to a peer was lost, or established. */
static void node_sql_lost(struct node *node, uint64_t id8, link_id unsent)
{
    (void)unsent;
    if (!node->state.sql)
        return;
    list_each (struct sql_run, run, &node->state.sql->running, in_runs) {
        node_gathering_answered(node, run, id8,
                                &(struct message_sql_mapped){.status = STATUS_CLOSED});
        node_wake_by(node, SUBSYSTEM_SQL, node->now);
    }
    list_each (struct sql_job, job, &node->state.sql->jobs, in_jobs)
        if (job->peer == id8)
            job->work->is_cancelled = true;
}

/* --- the store */

/* A write or removal of a row has finished, with any status. */
static void node_sql_stored(struct node *node, struct slice row_key, uint32_t partition,
                            bool is_dropped)
{
    struct slice ns, name;

    if (!node->state.sql || !node_row_split(row_key, &ns, &name))
        return;
    node_memos_changed(node->state.sql, ns, partition);
    if (node->state.sql->indexes.count > 0 && !store_name_is_element(name))
        node_index_changed(node, ns, name, is_dropped);
}

/* The store was opened again, and may hold other rows than before. */
static void node_sql_reopened(struct node *node)
{
    struct node_sql *sql = node->state.sql;

    if (!sql)
        return;
    sql->reopened = ++sql->ticks;
    node_memos_drop(sql, INSTANT_NEVER);
    for (uint32_t i = 0; i < sql->indexes.count; i++) {
        sql->indexes.items[i].is_settled &= !node->is_recovering;
        sql->indexes.items[i].is_pruning = false;
        blob_drop(&sql->indexes.items[i].cursor);
    }
    sql->indexes.version += sql->indexes.count > 0;
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
}

/* Frees everything. The driver has stopped all work. */
static void node_sql_close(struct node *node)
{
    struct node_sql *sql = node->state.sql;

    if (!sql)
        return;
    list_drain (struct sql_job, job, &sql->jobs, in_jobs)
        job->finish(NULL, job);
    node_wake(node, SUBSYSTEM_SQL, INSTANT_NEVER);
    node_runs_close(sql);
    node_memos_drop(sql, INSTANT_NEVER);
    node_indexes_close(&sql->indexes);
    free(sql);
    node->state.sql = NULL;
}

static void sql_row_stored(struct node *node, const struct node_write *write, struct slice row_key,
                           enum status status)
{
    (void)status;
    node_sql_stored(node, row_key, write->partition, write->is_delete);
}

static void sql_row_collected(struct node *node, const struct node_collected *row)
{
    node_sql_stored(node, row->key, row->partition, row->status == STATUS_OK);
}

const struct node_subsystem node_sql_subsystem = {.reopened = node_sql_reopened,
                                                  .close = node_sql_close,
                                                  .timer = node_sql_tick,
                                                  .cancel = node_sql_cancel,
                                                  .sys_prefix = NODE_SYS_INDEXES,
                                                  .load = node_index_load,
                                                  .row_stored = sql_row_stored,
                                                  .row_collected = sql_row_collected,
                                                  .list = &node_index_definitions,
                                                  .peer_lost = node_sql_lost};
