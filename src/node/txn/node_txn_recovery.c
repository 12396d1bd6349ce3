/* node_txn_recovery.c: finishes transactions whose coordinator has failed
 * (docs/internals/transactions.md#coordinator-failure).
 *
 * A peer that has waited too long for a lock, or that stores an old transaction record, becomes
 * the transaction's coordinator. It tries to write an abort into the record. If the record already
 * holds a commit, the peer applies the transaction to all keys. Otherwise it unlocks the key.
 *
 * A record may be megabytes long and have thousands of waiters, so they share one query. */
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

static struct txn_stuck *txn_stuck_slot(const struct node *node, const struct dot *name)
{
    return &node->state.txns->stuck[txn_name_hash(name, 0) % TXNS_STUCK];
}

static struct txn_stuck *txn_mark_stuck(struct node *node, const struct dot *name)
{
    struct txn_stuck *stuck = txn_stuck_slot(node, name);

    if (!txn_name_equals(&stuck->name, name))
        *stuck = (struct txn_stuck){.name = *name};
    return stuck;
}

void node_txn_note_aborted(struct node *node, const struct dot *name)
{
    txn_mark_stuck(node, name)->is_aborted = true;
}

/* Returns the member that coordinates a transaction, or NULL. A peer that has restarted is another
 * actor. */
static const struct swim_view *txn_coordinator(const struct node *node, const struct dot *name)
{
    for (uint32_t i = 0; i < swim_count(node->swim); i++)
        if (node_txn_is_from(name, swim_at(node->swim, i)->record->actor))
            return swim_at(node->swim, i);
    return NULL;
}

static bool txn_runs_here(const struct node *node, const struct dot *name)
{
    for (uint32_t i = 0; node->state.txns && i < TXNS_MAX; i++)
        if (node->state.txns->all[i] && node->state.txns->all[i]->name.stamp == name->stamp)
            return true;
    return false;
}

bool node_txn_is_live(struct node *node, struct slice row_key, const struct crdt_object *locked)
{
    struct dot name = crdt_order_locked(locked);
    const struct swim_view *view;
    uint64_t began_ms, now_ms = node_wall_ms(node);

    (void)row_key;
    if (!crdt_order_is_locked(locked))
        return false;
    began_ms = crdt_stamp_ms(name.stamp);
    if (now_ms > began_ms + REQUEST_TIMEOUT_MAX_MS || began_ms > now_ms + REQUEST_TIMEOUT_MAX_MS)
        return false;
    if (node_txn_is_from(&name, node->actor))
        return txn_runs_here(node, &name);
    view = txn_coordinator(node, &name);
    return view && view->rank <= RANK_SUSPECT;
}

/* Returns how long a request waits for a lock before recovery starts. A slow network at most
 * doubles that time, because an abandoned lock blocks its key meanwhile. */
static uint64_t txn_lock_timeout(struct node *node, const struct dot *name)
{
    uint64_t alive_us = LOCK_ALIVE_US + instant_min(node_txn_slack(node), LOCK_ALIVE_US) +
                        (node_txn_is_large(name) ? LOCK_LARGE_US : 0);
    const struct swim_view *view;

    if (node_txn_is_from(name, node->actor))
        return txn_runs_here(node, name) ? alive_us : LOCK_DEAD_US;
    if ((view = txn_coordinator(node, name)))
        return view->rank == RANK_ALIVE ? alive_us : LOCK_DEAD_US;
    return node_cell_depth(node) > 0 ? LOCK_REMOTE_US + node_txn_latency(node) : LOCK_DEAD_US;
}

/* How long requests have waited for a transaction here, counting those that have timed out. Without
 * them, clients with short timeouts could retry for ever on a lock that has been abandoned. */
static uint64_t txn_waited(struct node *node, const struct dot *name, uint64_t waited_us)
{
    uint64_t hash = txn_name_hash(name, node->now / LOCK_SLOT_US);
    struct txn_lock *lock = &node->state.txns->locks[hash % TXNS_LOCKS];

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
    if (txn_name_equals(&txn_stuck_slot(node, name)->name, name))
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

/* Returns this peer's transaction that is applying `name`. Failing that, it returns one that is
 * querying the record or is unlocking `key`, which may be NULL. */
static struct node_txn *txn_recovery(const struct node *node, const struct dot *name,
                                     const struct txn_part *key)
{
    struct node_txn *found = NULL;

    for (uint32_t i = 0; node->state.txns && i < TXNS_MAX; i++) {
        struct node_txn *txn = node->state.txns->all[i];

        if (!txn || !txn_name_equals(&txn->name, name))
            continue;
        if (txn->phase == PHASE_APPLY)
            return txn;
        if (key && (txn->phase == PHASE_RECOVER ||
                    (txn->phase == PHASE_UNLOCK && txn->count == 1 && node_txn_key(txn, key))))
            found = txn;
    }
    return found;
}

bool node_txn_is_applying(const struct node *node, const struct dot *name)
{
    return txn_recovery(node, name, NULL) != NULL;
}

/* A large deletion cannot release locks to avoid a deadlock. So it aborts the other transaction,
 * which starts again, long before that one would abort the deletion. */
void node_txn_wound(struct node *node, const struct dot *holder, uint64_t waited_us)
{
    if (node_txns(node) && waited_us > WOUND_US + node_txn_latency(node))
        txn_mark_stuck(node, holder);
}

/* Queries the record, unless the transaction is known to have aborted, and unlocks one key. */
static void txn_start_recovery(struct node *node, const struct txn_stuck *stuck,
                               struct txn_part part)
{
    const struct edit_step step = {.kind = EDIT_GET}; /* the key's part is not known yet */
    bool is_record = txn_is_record(part.ns) && part.key.size == TXN_RECORD_NAME;
    struct writer out = writer_local(EDIT_STEP_SIZE);
    enum status error;
    struct node_txn *txn;

    edit_put(&out, &step);
    part.then = writer_done(&out);
    out = effects_writer(node->fx, txn_part_size(&part));
    txn_part_put(&out, &part);
    txn = node_txn_new(node, writer_done(&out), &error);
    if (!txn)
        return; /* the round will try again */
    metric_add(&node->metrics, METRIC_TXNS_HELPED, 1);
    txn->name = stuck->name;
    txn->keys[0].is_requested = !is_record;
    node_txn_enter(node, txn, stuck->is_aborted && !is_record ? PHASE_UNLOCK : PHASE_RECOVER);
}

void node_txn_recover(struct node *node, const struct dot *name, struct slice ns, struct slice key)
{
    struct txn_part part = {.ns = ns, .key = key, .type = UPDATE_EDIT};
    struct node_txn *txn = txn_recovery(node, name, &part);
    const struct txn_stuck *stuck;
    struct txn_key *awaited;

    if (!txn_may_recover(node))
        return;
    stuck = txn_mark_stuck(node, name);
    if (!txn)
        txn_start_recovery(node, stuck, part);
    else if (txn->phase == PHASE_APPLY && txn->in_flight > 0 &&
             (awaited = node_txn_key(txn, &part)))
        node_txn_send(node, txn, awaited); /* ahead of the keys for which no request waits */
}

void node_txn_recover_record(struct node *node, struct slice ns, struct slice key)
{
    struct dot name;

    if (node_txn_record_name(key, &name) &&
        (!node_txn_is_large(&name) || node_txn_is_stuck(node, &name, LOCK_ALIVE_US)))
        node_txn_recover(node, &name, ns, key);
}

/* A record is deleted only after some peer has applied every key. */
void node_txn_record_deleted(struct node *node, struct slice key)
{
    struct node_txn *txn;
    struct dot name;

    if (!node->state.txns || !node_txn_record_name(key, &name) ||
        !txn_name_equals(&txn_stuck_slot(node, &name)->name, &name))
        return;
    txn = txn_recovery(node, &name, NULL);
    for (uint32_t i = 0; txn && !txn->client && i < txn->count; i++)
        txn->keys[i].is_applied = true;
}
