/* node_txn_replica.c: reads this peer's own replica of a key, to make a working copy without a
 * round trip. The replica may be stale, or hold a version that was never chosen. But a revision
 * never names two values, so it is valid as soon as a quorum reports the same revision. */
#include "node_txn_impl.h"

/* Returns whether this peer should have a replica of the key. */
static bool replica_is_ours(struct node *node, const struct txn_part *part, uint64_t hash_prefix)
{
    if (node->phase != NODE_OPEN || !node->place || node_cell_depth(node) > 0 ||
        !node_space_is_strong(node, part->ns, part->key) || node_lacks_prefix(node, hash_prefix))
        return false;
    return node_is_owner(node, place_partition(node->place, hash_prefix));
}

bool node_replica_snapshot(struct node *node, const struct txn_part *part,
                           struct txn_replica *replica)
{
    uint64_t hash_prefix = node_key_prefix(node, part->ns, part->key);
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    SCRATCH struct crdt_object object;
    SCRATCH struct crdt_order order;
    const struct crdt_value *value = &object.values[0];
    enum status status;
    struct slice row;

    if (!replica_is_ours(node, part, hash_prefix))
        return false;
    status =
        node_row_get(node, store_key_obj(hash_prefix, part->ns, part->key, buffer), true, &row);
    if (status == STATUS_MISSING)
        crdt_object_clear(&object);
    else if (status != STATUS_OK || crdt_object_decode(row, &object) != STATUS_OK ||
             !crdt_order_is_closed(&object))
        return false;
    crdt_order_open(&object, &order);
    *replica = (struct txn_replica){.revision = order.revision, .is_stable = order.lock.stamp == 0};
    if (object.value_count > 0 && value->kind != CRDT_TOMBSTONE) {
        if ((value->kind != CRDT_VALUE && value->kind != node->value_type->kind) ||
            value->body.size > VALUE_COPY_MAX)
            return false;
        replica->has_chunks =
            value->kind != CRDT_VALUE && node->value_type->has_chunks(value->body);
        replica->is_stable &= !crdt_object_is_dead(&object, node_wall_ms(node));
    }
    replica->value = node_object_blob(&object);
    effects_hold_blob(node->fx, replica->value);
    return true;
}

struct replica_reader {
    struct node *node;
    struct txn_part part;
    uint8_t missed[CHUNK_NAME_SIZE]; /* the first chunk that was not in memory */
    bool has_missed;
};

static bool replica_chunk(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    struct replica_reader *reader = context;
    struct slice ns = reader->part.ns, key = reader->part.key;
    struct blob *chunk =
        node_chunk_get(reader->node, node_key_prefix(reader->node, ns, key), ns, key, name);

    if (chunk)
        effects_hold_blob(reader->node->fx, chunk);
    else if (!reader->has_missed)
        memcpy(reader->missed, name, CHUNK_NAME_SIZE);
    reader->has_missed |= !chunk;
    *bytes = blob_slice(chunk);
    return chunk != NULL;
}

struct chunk_store *node_replica_chunks(struct node *node, const struct txn_part *part)
{
    struct chunk_store *chunks = effects_alloc(node->fx, sizeof *chunks);
    struct replica_reader *reader = effects_alloc(node->fx, sizeof *reader);

    *reader = (struct replica_reader){.node = node, .part = *part};
    *chunks =
        (struct chunk_store){.read = replica_chunk, .context = reader, .inline_max = UINT32_MAX};
    return chunks;
}

void node_replica_prefetch(const struct chunk_store *chunks)
{
    const struct replica_reader *reader = chunks->context;

    node_chunk_prefetch(reader->node, reader->part.ns, reader->part.key, reader->missed);
}
