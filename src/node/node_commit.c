/* node_commit.c: a write has ended: who hears of it. */
#include "node_room.h"
#include "gc/node_gc.h"
#include "log/node_log.h"
#include "repair/node_repair.h"

/* A commit failed or its outcome is unknown. Nothing is stored until the store is reopened. */
static void write_unknown(struct node *node)
{
    node_trace(node, TRACE_STORE_FAILED, 0, 0, 0);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_store_reopen(node);
}

static void write_finish(struct node *node, struct node_write *write, const struct event *event)
{
    ensure(!write->is_object || (write->row_key && write->record));

    struct node_write done = *write;
    enum status status = event->stored.status;

    write->ticket = 0;
    write->row_key = write->record = NULL;
    pool_give(&node->writes, write);
    if (status != STATUS_OK && status != STATUS_NO_SPACE)
        node->is_read_only = true;
    /* Other replicas may have the write that this row lacks. They would discard it for the next
     * write of the same actor, which a request in flight can make even at a read-only peer. */
    if (status != STATUS_OK && done.is_object)
        node_actor_end(node, done.partition);
    node_journal_stored(node, &done, status);
    node_full_learn(node, &done, status);
    if (status == STATUS_NO_SPACE)
        status = node_write_refused(node, &done);
    if (done.is_object)
        node_row_stored(node, &done, blob_slice(done.row_key), status);
    if (done.done)
        done.done(node, &done, status);
    if (!node_log_tail_stored(node, done.task, status))
        node_task_stored(node, done.task, status);
    if (event->stored.status != STATUS_OK && event->stored.status != STATUS_NO_SPACE)
        write_unknown(node);
    else if (node->is_read_only)
        node_store_reopen(node);
    if (node->phase == NODE_ENDING)
        node_sums_step(node, event->stored.status);
}

/* Finishes all parts of an atomic write. */
static void write_finish_atomic(struct node *node, const struct event *event)
{
    for (uint64_t next = event->stored.write; next != 0;) {
        struct node_write *write = pool_at(&node->writes, (uint32_t)next);

        next = write->next_joined;
        write_finish(node, write, event);
        if (node->phase == NODE_STOPPED)
            return;
    }
}

void node_stored(struct node *node, const struct event *event)
{
    struct node_write *write = pool_at(&node->writes, (uint32_t)event->stored.write);

    if (!write || write->ticket != event->stored.write)
        return;
    if (write->is_joined)
        write_finish_atomic(node, event);
    else
        write_finish(node, write, event);
}
