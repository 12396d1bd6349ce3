/* node_damage.c: damage the engine itself finds. A row that fails our own checksum has a name and
 * can be repaired alone (node_quarantine.c); a block that fails the engine's is a hole in the
 * store. */
#include "node_core_impl.h"

bool node_store_damaged(struct node *node)
{
    if (node->state.io->damage.is_found)
        return true;
    if (node->now >= node->state.io->damage.at + INSTANT_S(STORE_REPLACE_PERIOD_S))
        node->state.io->damage.count = 0;
    if (node->state.io->damage.count == STORE_REPLACE_MAX)
        return false;
    node->state.io->damage.count++;
    node->state.io->damage.is_found = true;
    node->state.io->damage.at = node->now;
    metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_STORE_DAMAGED, 0, 0, 0);
    node_store_reopen(node);
    return true;
}
