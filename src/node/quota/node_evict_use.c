/* node_evict_use.c: tracks when keys were last used. Any replica may coordinate a request, but only
 * one evicts the key. So a coordinator collects the ids of used keys, and sends them to the peers
 * that would evict them. Nothing is stored or acknowledged: a lost message only makes some keys
 * look older than they are.
 *
 * The key with the earliest `used` is always evicted first. The other policies encode their rank in
 * that time. For LFU, its distance from now is 255 minutes less one for each step of a logarithmic
 * (Morris) counter, so the counter decays by one step a minute without being touched. */
#include "node_quota_impl.h"

#define USES_DELAY_US INSTANT_MS(50)
#define MINUTE_TICKS ((uint32_t)(INSTANT_S(60) / EVICT_TICK_US))
#define COUNTER_MAX 255u
#define COUNTER_START 5u        /* of a new key, so that it can prove itself */
#define COUNTER_FACTOR 10u      /* each further step takes this many more uses */
#define RANDOM_TICKS (1u << 24) /* the range of random ranks: two days */
#define EXPIRY_TICKS (1u << 30) /* later expiries, after 124 days, all have the same rank */

uint32_t node_evict_rank(struct node *node, const struct evictor *evictor, uint32_t used,
                         uint64_t expires_ms)
{
    uint64_t left =
        expires_ms > node->wall_ms ? (expires_ms - node->wall_ms) / (EVICT_TICK_US / 1000) : 0;

    if (evictor->policy == EVICTION_SOONEST)
        return node_evict_clock(node) - (left < EXPIRY_TICKS ? EXPIRY_TICKS - (uint32_t)left : 0);
    if (evictor->policy >= EVICTION_ANY_RANDOM)
        return node_evict_clock(node) - (uint32_t)prng_below(&node->prng, RANDOM_TICKS);
    return evictor->policy >= EVICTION_ANY_LFU ? used - (COUNTER_MAX - COUNTER_START) * MINUTE_TICKS
                                               : used;
}

static void use_touch(struct node *node, struct evictor *evictor, uint64_t id)
{
    struct evict_entry *entry = node_evict_index_find(&evictor->index, id);
    uint32_t now = node_evict_clock(node), minutes, steps;

    if (!entry || evictor->policy >= EVICTION_ANY_RANDOM)
        return;
    minutes = (now - entry->used) / MINUTE_TICKS;
    steps = minutes < COUNTER_MAX - COUNTER_START ? COUNTER_MAX - COUNTER_START - minutes : 0;
    if (evictor->policy < EVICTION_ANY_LFU || minutes == 0)
        entry->used = now;
    else if (minutes >= COUNTER_MAX)
        entry->used = now - (COUNTER_MAX - 1) * MINUTE_TICKS;
    else if (prng_below(&node->prng, steps * COUNTER_FACTOR + 1) == 0)
        entry->used += MINUTE_TICKS;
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
