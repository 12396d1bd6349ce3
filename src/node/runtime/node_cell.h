/* node_cell.h: what a node keeps of its cell beside the placement list (node_cell.c, node_step.c).
 * */
#ifndef GOSSAMER_NODE_CELL_H
#define GOSSAMER_NODE_CELL_H

#include "bounds.h"
#include "types.h"

struct node_cells {
    uint64_t own;    /* the cell that swim, kad and the disk know, packed; 0: all peers are one */
    instant talk_at; /* next word with a peer of another cell */
    uint64_t told;   /* sum over the lists of the whole cluster, as other cells last heard it */
    uint64_t beside; /* the cell beside ours, packed: the latest step that was heard of */
    uint32_t beside_peers;        /* on its list */
    instant beside_at, called_at; /* when it was last heard; and that it wants to merge with us */
    /* A shallower cell wants to merge, but its other half is split, and this cell is a part of that
     * half. The parts must first merge into one cell of this depth. */
    uint8_t wanted_depth;
    instant wanted_at;                   /* when that was last requested; 0: never */
    uint64_t contacts[CELL_DEPTH_MAX];   /* see node_cell_contact; 0: none yet */
    bool is_contact_new[CELL_DEPTH_MAX]; /* it has not been used, so it needs no link yet */
    bool is_leave_due; /* we were told to leave in the middle of a step that is ours */
};

#endif
