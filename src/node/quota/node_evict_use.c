/* node_evict_use.c: tracks when keys were last used. Any replica may coordinate a request, but only
 * one evicts the key. So a coordinator collects the ids of used keys, and sends them to the peers
 * that would evict them. Nothing is stored or acknowledged: a lost message only makes some keys
 * look older than they are. */
#include "node_quota_impl.h"

#define USES_DELAY_US INSTANT_MS(50)

static void use_touch(const struct node *node, struct evictor *evictor, uint64_t id)
{
    struct evict_entry *entry = node_evict_index_find(&evictor->index, id);

    if (entry)
        entry->used = node_evict_clock(node);
}

/* A removal is not a use. A collection whose eviction was interrupted thus remains the oldest. */
static bool use_counts(const struct op *op)
{
    return op->kind != OP_DELETE && !op_is_update(op, UPDATE_REMOVE) && op->key.size > 0;
}

void node_evict_note_use(struct node *node, const struct op *op)
{
    struct node_quota *quota = node_quota_of(node, op->ns);
    struct evictor *evictor = quota ? quota->evictor : NULL;
    uint64_t id;

    if (!evictor || !evictor->is_active || !use_counts(op))
        return;
    id = node_evict_id(node_key_prefix(node, op->ns, store_name_key(op->key)), op->key);
    use_touch(node, evictor, id);
    if (!node_key_is_in_cell(node, id & EVICT_PREFIX_MASK) ||
        node_quota_is_ours(node->state.quotas, node_evict_partition(node, id)))
        return;
    if (evictor->use_count == 0) {
        evictor->uses_due = node->now + USES_DELAY_US;
        node_wake_by(node, SUBSYSTEM_QUOTAS, evictor->uses_due);
    }
    evictor->uses[evictor->use_count++] = id;
    if (evictor->use_count == EVICT_USES_MAX)
        node_evict_uses_send(node, quota);
}

void node_evict_uses_send(struct node *node, struct node_quota *quota)
{
    struct evictor *evictor = quota->evictor;
    uint32_t count = evictor->is_active ? evictor->use_count : 0;
    SCRATCH uint64_t peers[EVICT_USES_MAX];
    SCRATCH uint8_t buffer[EVICT_USES_MAX * sizeof(uint64_t)];

    evictor->use_count = 0;
    for (uint32_t i = 0; i < count; i++)
        peers[i] = node_quota_reporter(node, node_evict_partition(node, evictor->uses[i]));
    for (uint32_t i = 0; i < count; i++) {
        struct writer out = writer_over(buffer, sizeof(buffer));
        uint64_t peer = peers[i];

        if (peer == 0 || peer == node->self)
            continue;
        for (uint32_t k = i; k < count; k++)
            if (peers[k] == peer) {
                write_u64(&out, evictor->uses[k]);
                peers[k] = 0;
            }
        node_quota_send_uses(node, peer, quota->name, writer_done(&out));
    }
}

void node_evict_uses_received(struct node *node, struct node_quota *quota, struct slice ids)
{
    struct reader in = reader_over(ids);

    while (quota->evictor && reader_left(&in) >= sizeof(uint64_t))
        use_touch(node, quota->evictor, read_u64(&in));
}
