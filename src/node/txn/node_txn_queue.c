/* node_txn_queue.c: client transactions that want the same key wait for each other at their
 * coordinator (docs/internals/transactions.md#contention). The owners then see one contender for
 * each peer, however many clients there are.
 *
 * This is only scheduling: the locks at the owners provide the isolation. A transaction waits for a
 * single key, and only behind a transaction that is running, so it cannot deadlock or starve here.
 */
#include "node_txn_impl.h"

static uint64_t queue_hash(const struct txn_part *part)
{
    return hash_xxh64(hash_xxh64(0, part->ns.data, part->ns.size), part->key.data, part->key.size);
}

/* Returns the running transaction that uses the key with this hash, or NULL. */
static struct node_txn *queue_user(const struct node *node, uint64_t hash)
{
    const struct txn_user *user = &node->state.txns->users[hash % TXNS_USERS];

    return user->hash == hash ? node_txn_find(node, user->txn) : NULL;
}

/* Puts `txn` behind the running transaction that uses the key with this hash. False: none does. */
static bool queue_join(struct node *node, struct node_txn *txn, uint64_t hash)
{
    struct node_txn *running = queue_user(node, hash);

    if (!running)
        return false;
    txn->awaited_key = hash;
    list_push_back(&running->queue, &txn->in_queue);
    return true;
}

static void queue_admit(struct node *node, struct node_txn *txn)
{
    for (uint32_t i = 0; i < txn->count; i++) {
        uint64_t hash = queue_hash(&txn->keys[i].part);

        node->state.txns->users[hash % TXNS_USERS] = (struct txn_user){hash, txn->number};
    }
    txn->admitted = node->now;
    list_push_back(&node->state.txns->ready, &txn->in_queue);
}

void node_txn_enqueue(struct node *node, struct node_txn *txn)
{
    txn->phase = PHASE_QUEUED;
    for (uint32_t i = 0; i < txn->count; i++)
        if (queue_join(node, txn, queue_hash(&txn->keys[i].part)))
            return;
    queue_admit(node, txn);
}

void node_txn_dequeue(struct node *node, struct node_txn *txn)
{
    bool has_committed = txn->phase == PHASE_APPLY && txn->status == STATUS_OK;
    instant finish = node->now + (node->now - txn->admitted);
    struct list waiters, late;

    list_init(&late);
    list_take_all(&waiters, &txn->queue);
    node_txn_free(node, txn);
    list_drain (struct node_txn, next, &waiters, in_queue) {
        if (has_committed)
            node_txn_renew(node, next->client);
        /* It would probably time out while holding the locks, so the others go first. */
        if (has_committed && next->client->deadline < finish)
            list_push_back(&late, &next->in_queue);
        else if (!queue_join(node, next, next->awaited_key))
            queue_admit(node, next);
    }
    list_drain (struct node_txn, next, &late, in_queue)
        if (!queue_join(node, next, next->awaited_key))
            queue_admit(node, next);
}
