/* node_watch_log.c: the rows this peer committed lately, so that whoever missed what was said of
 * them can be told again: a peer whose link broke, a watcher that comes back with a cursor.
 *
 *      floor            stamps of our hybrid clock ---->
 *        |  row  row  row  row  row |
 *        forgotten                  last
 *
 * A cursor is one stamp, which each owner reads by its own clock: the watching peer says of none
 * more than it has heard of all. So clocks that differ cost a few rows told twice, never one that
 * is missed. Rows are kept while somebody watches, or has listed keys, and a minute longer. While
 * they are not, only the floor rises. */
#include <stdlib.h>

#include "bisect.h"
#include "node_watch_impl.h"

#define LINGER_US INSTANT_S(60)

static struct node_watch_row *log_at(struct node_watch_log *log, uint32_t at)
{
    return &log->rows[(log->first + at) % WATCH_LOG_MAX];
}

static void log_drop_first(struct node_watch_log *log)
{
    struct node_watch_row *row = log_at(log, 0);

    ensure(log->count > 0 && log->bytes >= row->row_key->size);
    log->floor = row->stamp;
    log->bytes -= row->row_key->size;
    blob_drop(&row->row_key);
    log->first = (log->first + 1) % WATCH_LOG_MAX;
    log->count--;
}

void node_watch_log_close(struct node_watch_log *log)
{
    while (log->count)
        log_drop_first(log);
    free(log->rows);
    log->rows = NULL;
}

/* Rows may have been committed that are not in here: nothing is known of before. */
void node_watch_log_restart(struct node *node)
{
    struct node_watch_log *log = &node->state.watches->log;

    while (log->count)
        log_drop_first(log);
    log->floor = node_stamp(node);
}

void node_watch_log_open(struct node *node)
{
    struct node_watch_log *log = &node->state.watches->log;

    log->until = node->now + LINGER_US;
    if (log->rows)
        return;
    log->rows = calloc(WATCH_LOG_MAX, sizeof(*log->rows));
    if (!log->rows)
        log->floor = CRDT_STAMP_MAX;
    else if (log->floor == 0 || log->floor == CRDT_STAMP_MAX)
        log->floor = node_stamp(node); /* of an earlier life of this peer nothing is known */
}

/* A row is committed and not remembered. */
void node_watch_log_skip(struct node *node)
{
    if (node->state.watches->log.floor != CRDT_STAMP_MAX)
        node->state.watches->log.floor = node->clock.last + 1;
}

/* Tells whether rows are remembered; nobody has asked for long: no more. */
bool node_watch_log_is_open(struct node *node)
{
    struct node_watch_log *log = &node->state.watches->log;

    if (log->rows && node->now > log->until)
        node_watch_log_close(log);
    return log->rows != NULL;
}

/* A row was committed; gives its stamp. */
uint64_t node_watch_log_add(struct node *node, const struct node_watch_row *row)
{
    struct node_watch_log *log = &node->state.watches->log;
    uint64_t stamp = node_stamp(node);

    if (!log->rows)
        return stamp;
    while (log->count == WATCH_LOG_MAX || log->bytes > WATCH_LOG_BYTES)
        log_drop_first(log);
    *log_at(log, log->count) = *row;
    log_at(log, log->count)->stamp = stamp;
    log_at(log, log->count++)->row_key = blob_take(row->row_key);
    log->bytes += row->row_key->size;
    return stamp;
}

/* Gives the next row behind `stamp`, NULL when there is none. */
const struct node_watch_row *node_watch_log_next(struct node *node, uint64_t stamp)
{
    struct node_watch_log *log = &node->state.watches->log;
    uint32_t at;

    BISECT(at, log->count, log_at(log, at)->stamp <= stamp);
    return at < log->count ? log_at(log, at) : NULL;
}
