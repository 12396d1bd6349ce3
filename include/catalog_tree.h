/* catalog_tree.h: iterates over the routes from which a route may inherit access rules. */
#ifndef GOSSAMER_CATALOG_TREE_H
#define GOSSAMER_CATALOG_TREE_H

#include "catalog.h"

/* An iterator. Set `tree` and `node`, and leave the other members zero. */
struct route_ancestors {
    const struct route_tree *tree;
    const struct route_node *node;
    const struct route_node *last; /* the farthest route so far that would serve its requests */
    uint32_t next;                 /* index in the tree */
};

/* route_ancestors_next returns the next ancestor, nearest first, or NULL at the end. A public route
 * is the last one. The deny lists of all ancestors apply to the node, in addition to its own. */
const struct route_node *route_ancestors_next(struct route_ancestors *ancestors);

#endif
