/* node_expire.c: what time it is for values that expire (docs/internals/deletion.md#wall-clock):
 * the wall clock of most peers (node_clock.c). Not the hybrid clock: after a start that begins up
 * to ten seconds ahead, and it follows whoever is ahead by up to a minute, so that every restart
 * would shorten lives everywhere. Peers whose clocks differ by less than a second disagree about a
 * value for as long. */
#include "node_core_impl.h"

const struct crdt_object *node_seen(struct node *node, const struct op *op,
                                    const struct crdt_object *object)
{
    bool is_other = object->value_count > 1 && node_space_is_lww(node, op->ns, op->key);

    for (unsigned i = 0; i < object->value_count; i++)
        is_other |= object->values[i].expires > 0 || object->values[i].kind == CRDT_END;
    if (!is_other)
        return object;
    crdt_object_copy(&node->object_c, object);
    node_space_resolve(node, op, &node->object_c);
    (void)crdt_object_expire(&node->object_c, node_wall_ms(node));
    return &node->object_c;
}
