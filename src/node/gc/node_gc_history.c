/* node_gc_history.c: remembers which partitions have rows that history needs, so that rounds read
 * them again only when a horizon has moved. */
#include "node_gc_impl.h"

void node_gc_note_history(struct node *node, uint32_t partition, struct slice row_key,
                          const struct crdt_object *object)
{
    uint64_t bit = 0;
    enum history_need need;

    if (!node->state.gc || node->history.count == 0)
        return;
    need = node_history_need(node, row_key, object, &bit);
    if (need == HISTORY_NEEDED)
        node->state.gc->history[partition].namespaces |= bit;
    else if (need == HISTORY_OVER)
        node_gc_due_whole(node, partition, 1);
    else if (crdt_object_is_dead(object, 0))
        node->state.gc->history[partition].held = 0;
}

bool node_gc_holds_history(struct node *node, uint32_t partition, struct slice row_key)
{
    uint64_t bit = 0;
    enum history_need need = node_history_need(node, row_key, &node->object_a, &bit);

    if (need == HISTORY_OVER)
        node_gc_due_whole(node, partition, 1); /* until the other replicas agree */
    if (need != HISTORY_NEEDED)
        return false;
    node->state.gc->history[partition].namespaces |= bit;
    node->state.gc->history[partition].held += crdt_object_is_dead(&node->object_a, 0);
    return true;
}

void node_gc_release_history(struct node *node, uint64_t namespaces)
{
    for (uint32_t p = 0; node->state.gc && p < place_partition_count(node->place); p++) {
        if (!(node->state.gc->history[p].namespaces & namespaces))
            continue;
        node->state.gc->history[p].namespaces &= ~namespaces;
        node_gc_due_whole(node, p, 1);
    }
}

void node_gc_recall_history(struct node *node)
{
    for (uint32_t p = 0; node->state.gc && p < place_partition_max(node->place); p++)
        node->state.gc->history[p].namespaces = UINT64_MAX;
}
