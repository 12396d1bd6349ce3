/* node_gc.c: rows nobody needs any more are dropped by all owners of a partition at once, or not at
 * all (docs/internals/deletion.md#garbage-collection). The first owner runs the round:
 *
 *   first owner                                   every other owner
 *   reads rows in which nothing is live
 *   |--- GC_ASK number, rows ------------------------>|  reads its own rows
 *   |                                                 |  writes its promise of `number`, then
 *   |<-- GC_ANSWER a bit per row: nothing live here --|  stamps its copies with it
 *   drops what all agree to, with its own number,
 *   in one batch
 *   |--- GC_DROP bits -------------------------------->|  drops the same rows, if nobody wrote them
 *
 * If one of them refuses, GC_DROP without bits tells the others that their vote binds them no more.
 *
 * What was read of a row before its owner gave its vote carries a smaller number and is refused
 * where the row is gone (node_gc_level.c). No clock takes part; an owner that is away, or in
 * recovery, keeps everything where it is. Every message may be lost: rows are collected in a later
 * round then. A row that some dropped and others kept comes back as the tombstone it is. */
#include <stdlib.h>

#include "node_gc_impl.h"

/* --- rounds */

bool node_gc_new(struct node *node)
{
    struct node_gc *gc = calloc(1, sizeof(*gc));

    ensure(!node->gc && node->place);
    if (!gc)
        return false;
    node->gc = gc;
    gc->timer.kind = TIMER_GC;
    gc->again = calloc(place_partition_max(node->place), sizeof(*gc->again));
    gc->ended = calloc(place_partition_max(node->place), sizeof(*gc->ended));
    gc->due = calloc(place_partition_max(node->place), sizeof(*gc->due));
    gc->reported = calloc(place_partition_max(node->place), sizeof(*gc->reported));
    gc->history = calloc(place_partition_max(node->place), sizeof(*gc->history));
    gc->expiry.partitions =
        calloc(place_partition_max(node->place), sizeof(*gc->expiry.partitions));
    return gc->expiry.partitions && gc->again && gc->ended && gc->due && gc->reported &&
           gc->history;
}

void node_gc_delete(struct node *node)
{
    if (!node->gc)
        return;
    node_gc_reset(node);
    if (node->timers.nodes)
        heap_remove(&node->timers, &node->gc->timer.in_timers);
    blob_drop(&node->gc->root);
    free(node->gc->again);
    free(node->gc->ended);
    free(node->gc->due);
    free(node->gc->reported);
    free(node->gc->history);
    free(node->gc->expiry.partitions);
    free(node->gc);
    node->gc = NULL;
}

void node_gc_message(struct node *node, uint64_t peer, const struct message *message)
{
    if (message->kind == MESSAGE_GC_LEVEL) {
        node_gc_heard(node, peer, message->gc_level.partition, message->gc_level.ballot,
                      &message->gc_level.rows);
        return;
    }
    if (!node->gc || !node_is_counted(node))
        return;
    if (message->kind == MESSAGE_GC_ASK)
        node_gc_asked(node, peer, &message->gc_ask);
    else if (message->kind == MESSAGE_GC_ANSWER)
        node_gc_answered(node, peer, &message->gc_answer);
    else
        node_gc_told(node, peer, &message->gc_drop);
}

void node_gc_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct gc_round *round = node->gc ? node_gc_round(node, (uint32_t)read->request) : NULL;

    node_read_end(node, read);
    if (!round || (round->state != GC_READ && round->state != GC_PURGE_READ))
        return;
    if (node_gc_page(node, round, event))
        node_gc_promise(node, round);
}

void node_gc_stored(struct node *node, const struct node_write *done, enum status status)
{
    struct gc_round *round = node_gc_round(node, done->gc);

    if (!round)
        return;
    if (round->state != GC_PROMISE)
        node_gc_dropped(node, round, done->ticket, status);
    else if (status == STATUS_OK)
        node_gc_promised(node, round);
    else
        node_gc_end(node, round);
}
