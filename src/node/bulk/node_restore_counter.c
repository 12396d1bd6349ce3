/* node_restore_counter.c: concurrent rollbacks to different times write a counter under different
 * actors, so its totals add up. Each therefore reads the row again after its write. The last one to
 * finish sees both writes, and replaces them. */
#include "node_bulk_impl.h"

#define PAUSE_MAX_US INSTANT_MS(50)

static unsigned counter_totals(const struct crdt_object *object, uint64_t before)
{
    unsigned count = 0;

    for (uint16_t i = 0; i < object->value_count; i++)
        count += object->values[i].kind == CRDT_COUNTER && object->values[i].stamp < before;
    return count;
}

bool node_restore_counter_rereads(struct node *node, struct node_task *child, struct slice archived)
{
    if (!child->op.restore.replace_id || !node_history_is_on(node, child->op.ns) ||
        crdt_object_decode(archived, &node->object_b) != STATUS_OK ||
        crdt_order_is_closed(&node->object_b) || counter_totals(&node->object_b, UINT64_MAX) == 0)
        return false;
    blob_drop(&child->object);
    child->object = blob_keep(archived);
    if (child->row.first_stamp == 0)
        child->row.first_stamp = child->row.read_stamp;
    child->row.is_read = false;
    node_task_pause_for(node, child, 0);
    return true;
}

/* Totals that clients have written since the restore began do not count. */
bool node_restore_counter_repeats(struct node *node, struct node_task *child)
{
    if (counter_totals(&node->object_a, child->row.first_stamp) <=
        counter_totals(&node->object_b, UINT64_MAX))
        node_restore_ended(node, child, STATUS_OK);
    else if (prng_chance(&node->prng, 1, 2)) /* or two rollbacks would collide again */
        node_task_pause_for(node, child, prng_below(&node->prng, PAUSE_MAX_US));
    else
        return true;
    return false;
}
