/* node_compare.c: the table of another peer, and who hears what in it is news (runtime/node_table.c
 * says how two tables are compared). */
#include "node_membership_impl.h"
#include "rebalance/node_move.h"
#include "services/node_service.h"

void node_table_received(struct node *node, const struct swim_from *sender,
                         const struct message *message)
{
    const struct message_table *table = &message->table;
    uint64_t peer = sender->id8, ours = node_founding_hash(node), differs;
    bool is_near;

    if (ours && table->founding && ours != table->founding) {
        node_join_ask(node, peer); /* a founding that holds nothing yet gives way to the older */
        return;
    }
    is_near = node_cell_heard(node, peer, table);
    node_replicated_compare(node, peer, table->entries);
    node_keys_tell(node, peer, table->keyring, table->keyring_by);
    if (node->phase == NODE_OPEN && node->place && !place_is_listed(node->place, peer))
        node_services_compare_shared(node, peer, table);
    if (is_near && table->is_brief && ours && !swim_find(node->swim, peer)) {
        node_table_send(node, peer, false, TABLE_RANGES_ALL); /* our lists are one from now on */
        return;
    }
    if (!is_near || table->is_brief) { /* of another cell, or in doubt about it: no rows */
        if (!table->is_reply)
            node_table_brief(node, peer, true);
        return;
    }
    if (table->is_reply && table->cell < node->cells.own) /* it has missed a step */
        node_table_brief(node, peer, true);
    differs = node_table_differs(node, table);
    node_farewell_heard(node, peer, differs, table->places);
    if (table->sums.size > 0) {
        if (differs)
            node_table_send(node, peer, false, differs);
        else if (!table->is_reply)
            node_table_send_sums(node, peer, true);
        return;
    }
    if (node->place)
        node_table_places(node, peer, differs, table->places);
    swim_receive(node->swim, node->now, sender, message); /* and answers with our rows */
    if (table->is_reply && ours && ours == table->founding && node->is_place_due)
        node_place_start(node); /* what they know of our place came before this answer */
}
