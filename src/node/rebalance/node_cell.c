/* node_cell.c: which peers are on our lists, and what we still have to do with the others.
 *
 * Cells split and merge (place_cell.c, node_step.c). The placement list knows to which of them this
 * peer belongs; members, overlay and disk follow it here. Beyond the list no table and no ping is
 * shared. What remains are contacts of the overlay; through them the lists that belong to the whole
 * cluster (settings, API tokens, keys, routes) are compared, one now and then, a few at once after
 * a change. So is the size of the cell beside ours, with which we may have to merge. */
#include "node_move_impl.h"

#define CELL_TALK_US INSTANT_S(20)
#define CELL_TALKS 3u /* peers told of a change at once: with each second it doubles */
#define CELL_BESIDE_US INSTANT_S(90) /* so long what was heard of the cell beside ours counts */

/* --- the present one */

/* What a peer of the cell beside ours says of that: its steps are numbered like ours, and one that
 * concerns both has to be above them. */
static void cell_beside(struct node *node, uint64_t peer, const struct message_table *table)
{
    struct node_cells *cells = &node->cells;

    if (node->now > cells->beside_at + CELL_BESIDE_US)
        cells->beside = 0;
    if (table->cell > cells->beside)
        cells->beside = table->cell;
    cells->beside_peers = table->peers;
    cells->beside_at = node->now;
    if (place_calls(node->place, table->cell, peer))
        cells->called_at = node->now;
}

bool node_cell_heard(struct node *node, uint64_t peer, const struct message_table *table)
{
    if (!node->place)
        return true;
    if (node->state.handoffs->drop_open == 0 && place_hear(node->place, table->cell, peer))
        node_cell_follow(node);
    if (!place_is_listed(node->place, peer) && place_is_beside(node->place, peer))
        cell_beside(node, peer, table);
    node_step_heard(node, peer, table->cell);
    return place_shares(node->place, table->cell, peer);
}

/* --- other cells */

static void cell_ask(struct node *node, unsigned bucket)
{
    uint64_t peer = node_overlay_outside(node, bucket);

    if (peer)
        node_table_brief(node, peer, false);
}

/* Compares the lists of the whole cluster with a contact outside. */
static void cell_talk(struct node *node)
{
    unsigned view = node_cell_view(node), talks;
    uint64_t lists;

    if (node_step_is_lonely(node)) /* who is to come on our list has to know */
        cell_ask(node, view);
    if (view == 0)
        return;
    lists = node_lists_common(node) + catalog_shared_digest(node->catalog);
    talks = lists != node->cells.told ? CELL_TALKS : 1;
    if (node->now < node->cells.talk_at && talks == 1)
        return;
    node->cells.told = lists;
    node->cells.talk_at = node->now + prng_jitter(&node->prng, CELL_TALK_US, 25);
    cell_ask(node, view - 1);
    for (unsigned i = 0; i < talks; i++)
        cell_ask(node, (unsigned)prng_below(&node->prng, view));
}

/* A newcomer has not found its cell yet: looks for itself again, and asks whom it has met. */
static void cell_seek(struct node *node)
{
    uint32_t count = swim_count(node->swim);
    uint64_t id8 = id_prefix(&swim_at(node->swim, (uint32_t)prng_below(&node->prng, count))->id);

    node_overlay_seek(node, SLICE_NONE);
    if (id8 != node->self && node_peer_is_reachable(node, id8))
        node_table_soon(node, id8);
}

void node_cell_tick(struct node *node)
{
    if (node->awaits_lists && swim_alive_count(node->swim) <= 1)
        node_place_start(node); /* an operator must be able to forget the other peers */
    if (node->is_place_due) {
        cell_seek(node);
        return;
    }
    cell_talk(node);
    node_step_tick(node);
}
