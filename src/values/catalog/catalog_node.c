/* catalog_node.c: node records, which hold the checks of a whole machine and describe external
 * nodes (catalog.h). */
#include "catalog_private.h"

#include "ensure.h"
#include "hash.h"
#include "text.h"

uint32_t catalog_nodes(const struct catalog *catalog)
{
    return catalog->nodes.count;
}

const struct catalog_instance *catalog_node_at(const struct catalog *catalog, uint32_t index)
{
    ensure(index < catalog->nodes.count);
    return &catalog->nodes.at[index]->shown;
}

const struct catalog_instance *catalog_node(const struct catalog *catalog, uint64_t home)
{
    const struct catalog_instance *node =
        catalog->nodes.count > 0 ? catalog_find(catalog, home, slice_text(CATALOG_NODE_ID)) : NULL;

    return node && !(node->flags & SERVICE_GONE) ? node : NULL;
}

const struct catalog_instance *catalog_external(const struct catalog *catalog, uint64_t home)
{
    const struct catalog_instance *node = catalog_node(catalog, home);

    return node && node->service.address.size > 0 ? node : NULL;
}

uint64_t catalog_external_home(struct slice name)
{
    uint64_t home = name.size;

    for (size_t i = 0; i < name.size; i++) {
        uint8_t letter = text_lower(name.data[i]);

        home = hash_xxh64(home, &letter, 1);
    }
    return home | 1; /* never ROUTE_HOME */
}

struct slice catalog_host(const struct catalog *catalog, const struct catalog_instance *instance)
{
    const struct catalog_instance *node =
        instance->service.address.size == 0 ? catalog_external(catalog, instance->home) : NULL;

    return (node ? node : instance)->service.address;
}
