/* node_txn_recovery.c: finishes transactions whose coordinator has failed
 * (docs/internals/transactions.md#coordinator-failure).
 *
 * A peer that has waited too long for a lock, or that stores an old transaction record, becomes
 * the transaction's coordinator. It tries to write an abort into the record. If the record already
 * holds a commit, the peer applies the transaction to all keys. Otherwise it unlocks the key. */
#include "field.h"
#include "node_txn_impl.h"

#define LOCK_DEAD_US INSTANT_MS(100)   /* lock timeout if the coordinator is dead, */
#define LOCK_REMOTE_US INSTANT_MS(500) /* if it may be in another cell, */
#define LOCK_ALIVE_US INSTANT_S(3)     /* and if it is alive */
#define LOCK_LARGE_US INSTANT_S(30)    /* added to that for a large transaction */
#define LOCK_NOTE_US INSTANT_MS(40)    /* longer waits for a lock are remembered */
#define LOCK_SLOT_US INSTANT_S(60)     /* slots change, so no collision is permanent */
#define RECOVERIES_MAX 1024u           /* at one instant; the others are found again */
#define WOUND_US INSTANT_MS(250)       /* lock timeout of a large deletion */

static bool txn_name_equals(const struct dot *name, const struct dot *other)
{
    return name->stamp == other->stamp && name->actor == other->actor;
}

static uint64_t txn_name_hash(const struct dot *name, uint64_t salt)
{
    uint8_t stamp[8];

    bytes_store_u64(stamp, name->stamp);
    return hash_xxh64(name->actor + salt, stamp, sizeof(stamp));
}

static size_t txn_stuck_slot(const struct dot *name)
{
    return txn_name_hash(name, 0) % TXNS_STUCK;
}

static void txn_mark_stuck(struct node *node, const struct dot *name)
{
    node->txns->stuck[txn_stuck_slot(name)] = *name;
}

/* Returns how long a request waits for a lock before recovery starts. A slow network at most
 * doubles that time, because an abandoned lock blocks its key meanwhile. A peer that has restarted
 * is another actor. */
static uint64_t txn_lock_timeout(struct node *node, const struct dot *name)
{
    uint64_t alive_us = LOCK_ALIVE_US + instant_min(node_txn_slack(node), LOCK_ALIVE_US) +
                        (node_txn_is_large(name) ? LOCK_LARGE_US : 0);

    if (node_txn_is_from(name, node->actor)) {
        for (uint32_t i = 0; i < TXNS_MAX; i++)
            if (node->txns->all[i] && node->txns->all[i]->name.stamp == name->stamp)
                return alive_us;
        return LOCK_DEAD_US;
    }
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);

        if (node_txn_is_from(name, view->record->actor))
            return view->rank == RANK_ALIVE ? alive_us : LOCK_DEAD_US;
    }
    return node_cell_depth(node) > 0 ? LOCK_REMOTE_US + node_txn_latency(node) : LOCK_DEAD_US;
}

/* How long requests have waited for a transaction here, counting those that have timed out. Without
 * them, clients with short timeouts could retry for ever on a lock that has been abandoned. */
static uint64_t txn_waited(struct node *node, const struct dot *name, uint64_t waited_us)
{
    uint64_t hash = txn_name_hash(name, node->now / LOCK_SLOT_US);
    struct txn_lock *lock = &node->txns->locks[hash % TXNS_LOCKS];

    if (!txn_name_equals(&lock->name, name) && waited_us >= LOCK_NOTE_US)
        *lock = (struct txn_lock){*name, node->now - waited_us};
    return txn_name_equals(&lock->name, name) && node->now - lock->since > waited_us
               ? node->now - lock->since
               : waited_us;
}

/* Once a transaction is stuck, requests do not wait again for each of its other locks. */
bool node_txn_is_stuck(struct node *node, const struct dot *name, uint64_t waited_us)
{
    if (!node_txns(node))
        return false;
    if (txn_name_equals(&node->txns->stuck[txn_stuck_slot(name)], name))
        return true;
    waited_us = txn_waited(node, name, waited_us);
    return waited_us >= LOCK_DEAD_US && waited_us >= txn_lock_timeout(node, name);
}

/* Limits recoveries within one event. On a peer that alone owns key and record they take no time,
 * so a round whose key stays locked would start them endlessly. */
static bool txn_may_recover(struct node *node)
{
    struct node_txns *txns = node_txns(node);

    if (!txns)
        return false;
    txns->recoveries = txns->recovered_at == node->now ? txns->recoveries + 1 : 0;
    txns->recovered_at = node->now;
    return txns->recoveries < RECOVERIES_MAX;
}

bool node_txn_is_recovering(const struct node *node, const struct dot *name,
                            const struct txn_part *key)
{
    for (uint32_t i = 0; node->txns && i < TXNS_MAX; i++) {
        const struct node_txn *txn = node->txns->all[i];

        if (txn && txn_name_equals(&txn->name, name) &&
            (txn->phase == PHASE_APPLY ||
             (key && txn->phase == PHASE_RECOVER && slice_equal(txn->keys[0].part.key, key->key) &&
              slice_equal(txn->keys[0].part.ns, key->ns))))
            return true;
    }
    return false;
}

/* A large deletion cannot release locks to avoid a deadlock. So it aborts the other transaction,
 * which starts again, long before that one would abort the deletion. */
void node_txn_wound(struct node *node, const struct dot *holder, uint64_t waited_us)
{
    if (node_txns(node) && waited_us > WOUND_US + node_txn_latency(node))
        txn_mark_stuck(node, holder);
}

void node_txn_recover(struct node *node, const struct dot *name, struct slice ns, struct slice key)
{
    const struct edit_step step = {.kind = EDIT_GET}; /* the key's part is not known yet */
    struct txn_part part = {.ns = ns, .key = key, .type = UPDATE_EDIT};
    uint8_t steps[EDIT_STEP_SIZE];
    struct writer out = writer_over(steps, sizeof(steps));
    enum status error;
    struct node_txn *txn;

    if (node_txn_is_recovering(node, name, &part) || !txn_may_recover(node))
        return;
    edit_put(&out, &step);
    part.then = writer_done(&out);
    out = effects_writer(node->fx, txn_part_size(&part));
    txn_part_put(&out, &part);
    txn = node_txn_new(node, writer_done(&out), &error);
    if (!txn)
        return; /* the round will try again */
    metric_add(&node->metrics, METRIC_TXNS_HELPED, 1);
    txn_mark_stuck(node, name);
    txn->name = *name;
    txn->keys[0].is_requested = !txn_is_record(ns) || key.size != TXN_RECORD_NAME;
    node_txn_enter(node, txn, PHASE_RECOVER);
}

void node_txn_recover_record(struct node *node, struct slice ns, struct slice key)
{
    struct dot name;

    if (field_hex(slice_of(key.data, 16), &name.actor) == 16 &&
        field_hex(slice_of(key.data + 16, key.size - 16), &name.stamp) == 16)
        node_txn_recover(node, &name, ns, key);
}
