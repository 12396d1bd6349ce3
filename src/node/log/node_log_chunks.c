/* node_log_chunks.c: writes the new chunks of a row, which must reach a quorum before the entry
 * with that row is proposed. All later entries wait for them too. So the chunks of a busy key are
 * written *ahead*, while the key stays dirty, and its checkpoint follows when they are stored.
 *
 * A *holder* is a task with the new and replaced chunks of one key (node_chunks_detach). */
#include "node_log_impl.h"

#define CHUNKED_KEYS_MAX 4u /* whose chunks are written at once: for an entry, and ahead */

static bool holder_is_writing(const struct node_task *holder)
{
    return holder->step == STEP_READ;
}

static void holder_finish(struct node *node, struct node_task *holder)
{
    node_task_go(holder, STEP_START);
    node_logs_wake(node, node->now);
}

static void holder_chunk_done(struct node *node, struct node_task *child,
                              const struct node_outcome *outcome)
{
    struct node_task *holder = node_chunk_done(node, child, outcome);

    if (holder)
        holder_finish(node, holder);
}

static void holder_start(struct node *node, struct list *writing, struct node_task *holder)
{
    list_push_back(writing, &holder->in_load);
    if (node_chunks_write(node, holder, holder_chunk_done) != CHUNKS_PENDING)
        holder_finish(node, holder);
}

enum status node_log_store_chunks(struct node *node, struct log_entry *entry)
{
    enum status status = STATUS_OK;
    unsigned writing = 0;
    struct list *link;

    list_each_safe (struct node_task, holder, &entry->chunks_writing, in_load) {
        writing += holder_is_writing(holder);
        if (holder_is_writing(holder))
            continue;
        status = status == STATUS_OK ? node_chunks_status(holder) : status;
        list_remove(&holder->in_load);
        list_push_back(&entry->chunks_stored, &holder->in_load);
    }
    while (writing++ < CHUNKED_KEYS_MAX && (link = list_pop_front(&entry->chunks_new)))
        holder_start(node, &entry->chunks_writing, list_entry(link, struct node_task, in_load));
    list_each (struct node_task, task, &entry->chunks_stored, in_load)
        if (status == STATUS_OK && node_chunks_are_old(node, task))
            status = STATUS_LAYOUT;
    return status != STATUS_OK || list_is_empty(&entry->chunks_writing) ? status : STATUS_COLD;
}

bool node_log_write_ahead(struct node *node, struct node_log *log, struct log_row *row,
                          struct node_task *round)
{
    unsigned count = 0;

    list_each (const struct node_task, holder, &log->chunks_ahead, in_load)
        count += holder_is_writing(holder);
    if (count >= CHUNKED_KEYS_MAX || !node_chunks_detach(node, round, &row->chunks) || !row->chunks)
        return false;
    holder_start(node, &log->chunks_ahead, row->chunks);
    return true;
}

struct log_row *node_log_written_ahead(const struct node_log *log)
{
    list_each (const struct node_task, holder, &log->chunks_ahead, in_load)
        if (!holder_is_writing(holder))
            return map_get(&log->rows, holder->op.key);
    return NULL;
}
