/* node_retry.c: an operation on a strong key that found no quorum is tried again until its
 * deadline, as long as the cause may be temporary (docs/internals/requests.md#retries). A change
 * keeps its name, so it takes effect once however often it is sent. A read of an eventual key is
 * repeated only if a connection attempt has timed out, because the next one uses a relay. */
#include "node_request_impl.h"

#define PAUSE_MIN_US INSTANT_MS(5)
#define PAUSE_MAX_US INSTANT_MS(200)
#define SETTLE_US INSTANT_S(5) /* after a start or a stall the member list may be out of date */

/* Returns whether running the task again cannot apply anything twice. */
static bool retry_is_safe(const struct node_task *task)
{
    return task->kind == TASK_CLIENT && !task->is_cancelled && op_is_kv(&task->op) &&
           !task->op.kv.is_multi_row && !task->leads && (!task->done || task->retry.is_enabled) &&
           task->op.idempotency.size == 0 &&
           (task->op.kind == OP_GET || task->op.kv.once.stamp != 0);
}

/* Returns whether the task is a read, during which an attempt to connect to an owner has timed out.
 * That attempt may have begun long before the read, in a network partition that has healed. */
static bool retry_has_new_route(struct node *node, const struct node_task *task)
{
    struct place_owners owners;

    if (task->op.kind != OP_GET || !node->place)
        return false;
    owners = place_owners(node->place, place_partition(node->place, task->hash_prefix));
    for (uint8_t i = 0; i < owners.count; i++) {
        uint64_t id8 = owners.peers[i].id8;
        const struct node_peer *peer = id8 == node->self ? NULL : node_peer(node, id8);

        if (peer && peer->cut_at > task->started)
            return true;
    }
    return false;
}

/* Returns false if the failure detector has declared too many owners dead: then failing at once
 * serves the client better. That does not hold for a write that may have taken effect, because the
 * client would lose its reply, such as a popped element. */
static bool retry_may_help(struct node *node, const struct node_task *task)
{
    enum consistency needed = node_op_needs_all(&task->op) ? CONSISTENCY_ALL : CONSISTENCY_QUORUM;
    struct place_owners owners;
    uint8_t reachable = 0;

    if (node->now < node->started + SETTLE_US ||
        (node->woke && node->now < node->woke + SETTLE_US) ||
        (node_op_is_write(&task->op) &&
         (task->coord.is_sent || task->away.tries > task->away.declines)))
        return true;
    owners = place_owners(node->place, place_partition(node->place, task->hash_prefix));
    for (uint8_t i = 0; i < owners.base_count; i++)
        if (node_peer_is_up(node, owners.peers[i].id8))
            reachable++;
    return reachable >= quorum_required(needed, owners.base_count) && reachable > 0;
}

/* A request for a lock that timed out here may be queued at an owner until its deadline. If it
 * failed earlier, the transaction's unlock would overtake it and the key would be left locked. */
static bool retry_waits_for_lock(const struct node_task *task, const struct node_outcome *outcome)
{
    struct txn_message ask;

    return outcome->status == STATUS_DEADLINE && task->op.kind == OP_UPDATE &&
           task->op.kv.update == UPDATE_TXN && txn_message_take(task->op.kv.body, &ask) &&
           ask.step == TXN_LOCK;
}

bool node_retry(struct node *node, struct node_task *task, const struct node_outcome *outcome)
{
    uint64_t pause = instant_min(PAUSE_MIN_US + (node->now - task->started) / 2, PAUSE_MAX_US);

    if (retry_waits_for_lock(task, outcome))
        pause = PAUSE_MIN_US;
    if ((outcome->status != STATUS_UNREACHABLE && outcome->status != STATUS_DEADLINE) ||
        outcome->is_final || node->now + 2 * pause >= task->deadline || !retry_is_safe(task) ||
        node_tasks_active(node) > node_tasks_max(node) / 4 * 3 ||
        !(node_space_is_strong(node, task->op.ns, task->op.key) ||
          retry_has_new_route(node, task)) ||
        !retry_may_help(node, task))
        return false;
    task->retry.was_unreachable |= outcome->status == STATUS_UNREACHABLE;
    list_remove(&task->in_load);
    quorum_cancel(node->quorum, task->id);
    node_away_failed(node, task);
    task->coord.is_sent |= node_op_is_write(&task->op) && outcome->outcome != OUTCOME_NOT_STORED;
    task->coord.is_read_done = task->coord.is_decided = false;
    task->away.tries = task->away.declines = 0;
    node_task_pause_for(node, task, pause);
    return true;
}
