/* node_successor.c: lets a reinstalled machine take over its former registrations.
 *
 * A peer that has lost its data directory has a new id, and its applications register again. The
 * old registrations still pass their checks, so they would keep a drained application in use. */
#include "node_service_impl.h"

/* A machine that is only down and happens to have the same name is not a predecessor. */
static bool successor_follows(const struct catalog_peer *self, const struct catalog_peer *peer)
{
    return !peer->is_alive && !peer->is_remote && label_equal(&peer->name, &self->name) &&
           (peer->is_removed || address_equal(&peer->address, &self->address));
}

/* Returns whether this peer has an instance with the same id, service, host and port. */
static bool successor_has_duplicate(const struct node *node, const struct catalog_instance *old)
{
    const struct catalog_instance *own = catalog_find(node->catalog, node->self, old->id);
    struct address before, after;

    if (!own || own->flags & SERVICE_GONE)
        return false;
    before = catalog_address(node->catalog, old);
    after = catalog_address(node->catalog, own);
    return slice_equal(old->service.name, own->service.name) && address_equal(&before, &after) &&
           (before.family != 0 || slice_equal(old->service.address, own->service.address));
}

static void successor_remove_duplicates(struct node *node, uint64_t predecessor)
{
    for (uint32_t i = catalog_count(node->catalog); i-- > 0;) {
        const struct catalog_instance *old = catalog_at(node->catalog, i);

        if (old->home == predecessor && successor_has_duplicate(node, old))
            (void)node_services_remove(node, old);
    }
}

void node_successor_run(struct node *node)
{
    const struct catalog_peer *self = catalog_peer(node->catalog, node->self);

    for (uint32_t i = 0; self && i < catalog_peer_count(node->catalog); i++)
        if (successor_follows(self, catalog_peer_at(node->catalog, i)))
            successor_remove_duplicates(node, catalog_peer_at(node->catalog, i)->id8);
}
