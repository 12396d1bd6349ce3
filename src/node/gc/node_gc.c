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

/* Allocates what rounds need; false: no memory. */
static bool node_gc_new(struct node *node)
{
    struct node_gc *gc = calloc(1, sizeof(*gc));

    ensure(!node->state.gc && node->place);
    if (!gc)
        return false;
    node->state.gc = gc;
    gc->partitions = place_partition_max(node->place);
    gc->agendas = calloc(gc->partitions, sizeof(*gc->agendas));
    gc->again = calloc(place_partition_max(node->place), sizeof(*gc->again));
    gc->ended = calloc(place_partition_max(node->place), sizeof(*gc->ended));
    gc->due = calloc(place_partition_max(node->place), sizeof(*gc->due));
    gc->reported = calloc(place_partition_max(node->place), sizeof(*gc->reported));
    gc->history = calloc(place_partition_max(node->place), sizeof(*gc->history));
    gc->expiry.due_ms = calloc(place_partition_max(node->place), sizeof(uint64_t));
    node->history.expiries_until_ms = calloc(place_partition_max(node->place), sizeof(uint64_t));
    return gc->agendas && gc->expiry.due_ms && node->history.expiries_until_ms && gc->again &&
           gc->ended && gc->due && gc->reported && gc->history;
}

/* Ends all rounds and frees that. */
static void node_gc_delete(struct node *node)
{
    if (!node->state.gc)
        return;
    node_gc_reset(node);
    node_wake(node, SUBSYSTEM_GC, INSTANT_NEVER);
    node_walk_stop(node, &node->state.gc->expiry.walk);
    blob_drop(&node->state.gc->root);
    node_gc_agendas_free(node);
    free(node->state.gc->again);
    free(node->state.gc->ended);
    free(node->state.gc->due);
    free(node->state.gc->reported);
    free(node->state.gc->history);
    free(node->state.gc->expiry.due_ms);
    free(node->history.expiries_until_ms);
    node->history.expiries_until_ms = NULL;
    node->history.expiries_since_ms = 0;
    free(node->state.gc);
    node->state.gc = NULL;
}

void node_gc_message(struct node *node, uint64_t peer, const struct message *message)
{
    if (message->kind == MESSAGE_GC_LEVEL) {
        node_gc_heard(node, peer, message->gc_level.partition, message->gc_level.ballot,
                      &message->gc_level.rows);
        return;
    }
    if (!node->state.gc || !node_is_counted(node))
        return;
    if (message->kind == MESSAGE_GC_ASK)
        node_gc_asked(node, peer, &message->gc_ask);
    else if (message->kind == MESSAGE_GC_ANSWER)
        node_gc_answered(node, peer, &message->gc_answer);
    else
        node_gc_told(node, peer, &message->gc_drop);
}

static bool gc_founded(struct node *node)
{
    node_gc_delete(node);
    if (node->config.gc_interval_ms)
        node_wake(node, SUBSYSTEM_GC, node->now + INSTANT_MS(node->config.gc_interval_ms));
    return node_gc_new(node);
}

static void gc_timer(struct node *node)
{
    node_gc_expiry_tick(node);
    node_gc_tick(node);
}

static void gc_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                          const struct crdt_object *object)
{
    write->is_held = node_gc_note_history(node, write->partition, row_key, object);
    node_gc_touch(node, write->partition, row_key);
    node_gc_written(node, row_key, object);
    write->gc_due = write->is_held ? 0 : node_gc_note(node, row_key, object);
}

/* A GC round that began meanwhile has cleared the schedule, and has not seen this row. */
static void gc_row_stored(struct node *node, const struct node_write *write, struct slice row_key,
                          enum status status)
{
    if (status == STATUS_OK && node->state.gc)
        node_gc_count_held(node, write, row_key);
    node_gc_touch(node, write->partition, row_key);
    node_gc_due_by(node, bytes_load_u64(row_key.data), write->gc_due);
    if (write->is_dead && !write->is_held)
        node_gc_note_dead(node, bytes_load_u64(row_key.data));
}

const struct node_subsystem node_gc_subsystem = {.founded = gc_founded,
                                                 .reopened = node_gc_reset,
                                                 .close = node_gc_delete,
                                                 .timer = gc_timer,
                                                 .sys_prefix = "gc/",
                                                 .load = node_gc_boot_row,
                                                 .row_queued = gc_row_queued,
                                                 .row_stored = gc_row_stored};
