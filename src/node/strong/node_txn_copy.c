/* node_txn_copy.c: what this peer itself has of a key, for drafts (node_txn_draft.c). Its copy may
 * be behind, or a version that no quorum has taken. But a revision never names two values: so the
 * copy is what the owners have, as soon as they tell that revision. A page never changes at all. */
#include "node_txn.h"
#include "redis.h"

/* Tells whether this peer should have the key. */
static bool copy_is_ours(struct node *node, const struct txn_part *part, uint64_t hash_prefix)
{
    struct place_owners owners;

    if (node->phase != NODE_OPEN || !node->place || node_cell_depth(node) > 0 ||
        !node_space_is_strong(node, part->ns, part->key) || node_lacks_prefix(node, hash_prefix))
        return false;
    place_owners(node->place, place_partition(node->place, hash_prefix), &owners);
    return place_owners_find(&owners, node->self) >= 0;
}

bool node_copy_read(struct node *node, const struct txn_part *part, struct txn_copy *copy)
{
    uint64_t hash_prefix = node_key_prefix(node, part->ns, part->key);
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    SCRATCH struct crdt_object object;
    SCRATCH struct crdt_order order;
    const struct crdt_value *value = &object.values[0];
    enum status status;
    struct slice row;

    if (!copy_is_ours(node, part, hash_prefix))
        return false;
    status = node_row_get(node, store_key_obj(hash_prefix, part->ns, part->key, room), true, &row);
    if (status == STATUS_MISSING)
        crdt_object_clear(&object);
    else if (status != STATUS_OK || crdt_object_decode(row, &object) != STATUS_OK ||
             !crdt_order_is_closed(&object))
        return false;
    crdt_order_open(&object, &order);
    *copy = (struct txn_copy){.revision = order.revision, .is_calm = order.lock.stamp == 0};
    if (object.value_count > 0 && value->kind != CRDT_TOMBSTONE) {
        if ((value->kind != CRDT_VALUE && value->kind != CRDT_REDIS) ||
            value->body.size > REDIS_DRAFT_MAX)
            return false;
        copy->is_paged = value->kind == CRDT_REDIS && redis_is_paged(value->body);
        copy->is_calm &= !crdt_object_is_dead(&object, node_wall_ms(node));
    }
    copy->value = node_strong_blob(&object);
    if (copy->value)
        effects_hold_blob(node->fx, copy->value);
    return copy->value != NULL;
}

struct copy_reader {
    struct node *node;
    struct txn_part part;
    uint8_t missed[REDIS_PAGE_NAME]; /* the first page that was not in memory */
    bool has_missed;
};

static bool copy_page(void *context, const uint8_t name[REDIS_PAGE_NAME], struct slice *bytes)
{
    struct copy_reader *reader = context;
    struct slice ns = reader->part.ns, key = reader->part.key;
    struct blob *page =
        node_pages_here(reader->node, node_key_prefix(reader->node, ns, key), ns, key, name);

    if (page)
        effects_hold_blob(reader->node->fx, page);
    else if (!reader->has_missed)
        memcpy(reader->missed, name, REDIS_PAGE_NAME);
    reader->has_missed |= !page;
    *bytes = blob_slice(page);
    return page != NULL;
}

struct redis_pages *node_copy_pages(struct node *node, const struct txn_part *part)
{
    struct redis_pages *pages = effects_alloc(node->fx, sizeof *pages);
    struct copy_reader *reader = effects_alloc(node->fx, sizeof *reader);

    *reader = (struct copy_reader){.node = node, .part = *part};
    *pages = (struct redis_pages){.read = copy_page, .context = reader, .inside_max = UINT32_MAX};
    return pages;
}

void node_copy_warm(const struct redis_pages *pages)
{
    const struct copy_reader *reader = pages->context;

    node_pages_warm(reader->node, reader->part.ns, reader->part.key, reader->missed);
}
