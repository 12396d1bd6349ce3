/* node_restore_name.c: renames the record of an idempotent request that is restored. Its name ends
 * with a hash under the secret seed of its cluster, so a retry would not find it in another one. */
#include "field.h"
#include "node_restore_impl.h"

static bool restore_retry_of(struct node *node, const struct row *row, struct row_retry *retry)
{
    struct crdt_object *object = &node->object_b;

    if (crdt_object_decode(row->object, object) != STATUS_OK)
        return false;
    for (uint16_t i = 0; i < object->value_count; i++)
        if (row_retry_read(row->ns, object->values[i].meta, object->values[i].body, retry))
            return true;
    return false;
}

struct slice node_restore_name(struct node *node, const struct row *row)
{
    bool is_txn = txn_is_record(row->ns);
    size_t size = row->name.size;
    struct row_retry retry;
    struct hash16 hash;
    uint8_t *name;

    if (!row_is_retry(row) || !restore_retry_of(node, row, &retry))
        return row->name;
    name = effects_alloc(node->fx, size);
    memcpy(name, row->name.data, size);
    if (is_txn) {
        hash = node_idempotency_hash(node, retry.scope, SLICE_NONE, retry.text);
        field_put_hex(hash.bytes, sizeof(hash), (char *)name + size - 2 * sizeof(hash));
        return slice_of(name, size);
    }
    hash = node_idempotency_hash(node, row->ns, row->name, retry.text);
    if (retry.scope.size > 0)
        hash = node_idempotency_row_hash(node, slice_of(hash.bytes, sizeof(hash)), retry.scope);
    memcpy(name + size - sizeof(hash), &hash, sizeof(hash));
    return slice_of(name, size);
}
