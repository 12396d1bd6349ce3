/* etcd_revision.c: converts between the table's revisions and those that clients see.
 *
 * A table's revisions are HLC timestamps, which are too large for a double. Clients of a keyspace
 * whose mark has a value therefore see them relative to the mark, which has revision 1. Older
 * keyspaces have an empty mark and keep their revisions, because these must never decrease.
 *
 * A request may use either form, since relative revisions are far below the base. */
#include "etcd_impl.h"

#define EXACT_MAX (UINT64_C(1) << 53) /* a double holds every integer up to this one */

void etcd_mark_take(struct edge *edge, const struct table_entry *mark)
{
    etcd_peer(edge)->born = mark->created;
    etcd_peer(edge)->base =
        mark->value.size > 0 && mark->created > EXACT_MAX ? mark->created - 1 : 0;
}

void etcd_revision(const struct edge *edge, json_t *object, const char *name, uint64_t revision)
{
    uint64_t base = etcd_peer(edge)->base;

    if (revision != 0)
        etcd_id(object, name, revision > base ? revision - base : 1);
}

/* Zero, and a negative number from a client, mean the same in both forms. */
static void revision_resolve(uint64_t base, uint64_t *revision)
{
    if (*revision > 0 && *revision < base)
        *revision += base;
}

static void revision_resolve_view(uint64_t base, struct etcd_view *view)
{
    revision_resolve(base, &view->revision);
    for (unsigned i = 0; i < 2; i++) {
        revision_resolve(base, &view->changed[i]);
        revision_resolve(base, &view->created[i]);
    }
}

void etcd_revisions_resolve(struct http_slot *slot)
{
    struct etcd_ask *ask = etcd_ask_of(slot);
    uint64_t base = etcd_peer(ask->edge)->base;

    revision_resolve(base, &ask->revision);
    revision_resolve(base, &ask->watch.next);
    revision_resolve_view(base, &ask->view);
    for (unsigned i = 0; i < (unsigned)ask->then_count + ask->else_count; i++)
        revision_resolve_view(base, &ask->acts[i].view);
    for (unsigned i = 0; i < ask->compared_count; i++) {
        uint8_t *at = slot->base.body.data + ask->compared[i];
        uint64_t revision = bytes_load_u64(at);

        revision_resolve(base, &revision);
        bytes_store_u64(at, revision);
    }
}
