/* node_evict_policy.c: decides which keys may be evicted. Tables, locks, files and scheduled jobs
 * never are, because other keys or their holders depend on them. */
#include "node_quota_impl.h"
#include "txn.h"

/* Returns whether a value has the metadata of a file or of a Consul lock. That of a closed Paxos
 * row is not readable. */
static bool policy_is_protected(const struct crdt_value *value)
{
    struct reader in = reader_over(value->meta);

    while (value->actor != CRDT_ORDER_ACTOR && reader_left(&in) > 0 && !in.is_bad) {
        uint8_t tag = read_u8(&in);

        if ((tag > META_CREATED && tag <= META_DESCRIPTION) || tag == META_LOCK)
            return true;
        (void)read_slice(&in, read_u16(&in));
    }
    return false;
}

static bool policy_is_reserved(struct slice key)
{
    return slice_has_prefix(key, slice_text(FILE_RESERVED)) ||
           slice_has_prefix(key, slice_text(CRON_PREFIX));
}

bool node_evict_allows(const struct node *node, const struct evictor *evictor, struct slice key,
                       const struct crdt_object *object)
{
    bool needs_ttl = evictor->policy % 2 == 0 || evictor->policy == EVICTION_SOONEST,
         has_value = false;

    if (store_name_is_element(key) || policy_is_reserved(key))
        return false;
    /* The delete of a CRDT would win against a concurrent removal of its TTL. */
    if (needs_ttl && !crdt_object_is_plain(object) &&
        !node_space_is_strong(node, node_evict_ns(evictor), key))
        return false;
    array_each (const struct crdt_value, value, object->values, object->value_count) {
        if (value->kind == CRDT_TOMBSTONE || value->kind == CRDT_END)
            continue;
        if (value->kind == CRDT_TABLE || policy_is_protected(value) ||
            (needs_ttl && crdt_value_expires(object, value) == 0))
            return false;
        has_value = true;
    }
    return has_value;
}

bool node_evict_permits(const struct node *node, const struct op *op,
                        const struct crdt_object *object)
{
    const struct node_quota *quota = node_quota_of(node, op->ns);

    return op->kind == OP_DELETE && quota && quota->evictor && quota->evictor->is_active &&
           crdt_object_stamp_max(object) <= op->kv.evicts &&
           node_evict_allows(node, quota->evictor, op->key, object);
}

bool node_evict_permits_row(const struct node *node, struct slice row_key,
                            const struct crdt_object *object)
{
    const struct node_quota *quota = node_quota_of_row(node, row_key);
    struct slice ns, key;

    return quota && quota->evictor && node_row_split(row_key, &ns, &key) &&
           node_evict_allows(node, quota->evictor, key, object);
}
