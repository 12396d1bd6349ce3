/* node_txn_hold.c: scripts run once more, while a transaction has their keys (node_txn_script.c).
 * It knew what the drafts were made of, and found that owners have something else: then it has told
 * what that is, keeps the keys for a moment, and goes on with what the scripts make of it. If they
 * want further keys it takes these as well. */
#include "node_txn.h"

#define HOLD_US INSTANT_MS(50) /* so long others wait for scripts */
#define HOLD_KEY_US 200u       /* and longer for each key */
#define HOLD_DOUBLINGS_MAX 4u
#define HOLD_RESET_US INSTANT_S(10) /* without a late script, after which HOLD_US applies again */
#define RENEW_SIZE 512u             /* bytes of a draft below which that is not worth a look */

/* A task that has nobody to answer to, and ends after a while. NULL: there is no room. */
struct node_task *node_script_alarm(struct node *node, uint64_t txn, uint64_t after)
{
    struct node_task *task = node_task_new(node, TASK_CLIENT);
    struct op op = {.kind = OP_UPDATE, .kv.update = UPDATE_TXN, .kv.is_multi_row = true};

    if (!task || !node_task_keep(task, &op)) {
        if (task)
            node_task_end(node, task);
        return NULL;
    }
    task->is_cancelled = true;
    task->txn = txn;
    task->deadline = node->now + after;
    node_task_go(task, STEP_GROUP);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    return task;
}

void node_script_calm(struct node *node, struct node_task **alarm)
{
    if (*alarm)
        node_task_end(node, *alarm);
    *alarm = NULL;
}

/* --- running once more */

/* What was built on the changes of a transaction is nothing: its scripts are `lost`, and run once
 * more. */
static void script_undo(struct node *node, const struct node_txn *txn, struct list *lost)
{
    struct txn_drafts *drafts = node->txns->drafts;
    uint32_t walk = ++drafts->walks;

    list_init(lost);
    for (uint32_t i = 0; i < txn->count; i++)
        node_txn_draft(node, txn, i)->walk = walk;
    node_script_spread(drafts, walk);
    list_for_each_safe (&drafts->queue, link) {
        struct txn_script *script = list_entry(link, struct txn_script, in_list);

        if (!node_script_touches(script, walk))
            continue;
        list_remove(link);
        list_push_back(lost, link);
        for (uint32_t i = 0; i < script->count; i++)
            node_draft_back(node, script->parts[i].draft);
    }
}

/* Has scripts run once more. Returns how many will want drafts of keys that nobody else has. */
static uint32_t script_again(struct node *node, struct list *scripts, uint64_t txn)
{
    struct txn_script *script;
    uint32_t count = 0;

    while ((script = node_script_first(scripts))) {
        bool is_inside = script->task && !script->task->is_cancelled;

        for (uint32_t i = 0; i < script->count; i++)
            is_inside &= !script->parts[i].draft->is_large &&
                         (script->parts[i].draft->txn == txn || script->parts[i].draft->txn == 0);
        count += is_inside;
        node_script_told(node, script, false);
    }
    return count;
}

/* How long a transaction keeps its locks for scripts that run again. It doubles whenever a script
 * is late, because the scripts of an overloaded peer would otherwise never commit. */
static uint64_t script_hold_us(struct node *node, const struct node_txn *txn)
{
    struct txn_drafts *drafts = node->txns->drafts;

    if (node->now > drafts->late_at + HOLD_RESET_US)
        drafts->hold_doublings = 0;
    return (HOLD_US << drafts->hold_doublings) + txn->count * HOLD_KEY_US +
           node_txn_latency(node) / 2;
}

void node_script_moved(struct node *node, struct node_txn *txn)
{
    struct list lost;

    script_undo(node, txn, &lost);
    for (uint32_t i = 0; i < txn->count; i++) {
        struct txn_draft *draft = node_txn_draft(node, txn, i);

        if (txn->keys[i].answer)
            node_draft_told(node, draft, blob_slice(txn->keys[i].answer));
        else
            node_draft_drop(node, draft);
        blob_drop(&txn->keys[i].answer);
    }
    txn->awaited = script_again(node, &txn->scripts, txn->number);
    txn->awaited += script_again(node, &lost, txn->number);
    txn->phase = PHASE_HOLD;
    if (txn->awaited > 0)
        txn->alarm = node_script_alarm(node, txn->number, script_hold_us(node, txn));
    if (!txn->alarm)
        node_script_resume(node, txn);
}

/* Goes on under the same name with more keys. NULL: there is no room. */
static struct node_txn *script_widen(struct node *node, struct node_txn *txn, struct slice request)
{
    enum status why;
    struct node_txn *wide = node_txn_new(node, request, &why);
    uint32_t walk = ++node->txns->drafts->walks;

    if (!wide)
        return NULL;
    for (uint32_t i = 0; i < txn->count; i++)
        node_txn_draft(node, txn, i)->walk = walk;
    wide->use = txn->use;
    wide->name = txn->name;
    wide->above = txn->above;
    wide->wall_ms = txn->wall_ms;
    list_take_all(&wide->scripts, &txn->scripts);
    for (uint32_t i = 0; i < wide->count; i++)
        wide->keys[i].is_asked = node_txn_draft(node, wide, i)->walk == walk;
    node_txn_free(node, txn);
    return wide;
}

/* Every key that the scripts used is requested again, although most are locked already: the owners
 * validate the working copy and check that the new changes can be applied. */
static void script_relock(struct node *node, struct node_txn *txn)
{
    uint32_t walk = ++node->txns->drafts->walks;

    list_for_each (&txn->scripts, link) {
        const struct txn_script *script = list_entry(link, struct txn_script, in_list);

        for (uint32_t i = 0; i < script->count; i++)
            script->parts[i].draft->walk = walk;
    }
    for (uint32_t i = 0; i < txn->count; i++) {
        struct txn_draft *draft = node_txn_draft(node, txn, i);

        txn->keys[i].is_had = txn->keys[i].holds = draft->walk != walk;
        txn->keys[i].why[1] = STATUS_OK;
        node_draft_send(draft, txn->number);
    }
    txn->is_then = true;
    node_txn_go(node, txn, list_is_empty(&txn->scripts) ? PHASE_LET : PHASE_TAKE);
}

/* Builds the new request from the scripts that have run again. Returns the transaction that
 * continues, which replaces `txn` if the scripts use more keys; NULL: they cannot be committed. */
static struct node_txn *script_rebuild(struct node *node, struct node_txn *txn,
                                       struct txn_draft **all, uint32_t count)
{
    struct slice request;

    if (!node_script_is_serial(&txn->scripts, all, count))
        return NULL;
    request = node_script_request(node, &txn->scripts, all, count);
    if (count > txn->count)
        return script_widen(node, txn, request);
    return node_txn_refill(txn, request) ? txn : NULL;
}

void node_script_resume(struct node *node, struct node_txn *txn)
{
    uint32_t count;
    struct txn_draft **all = node_script_drafts(node, txn, &txn->scripts, &count);
    struct node_txn *next;

    if (txn->alarm && node->now >= txn->alarm->deadline) {
        node->txns->drafts->hold_doublings +=
            node->txns->drafts->hold_doublings < HOLD_DOUBLINGS_MAX;
        node->txns->drafts->late_at = node->now;
    }
    node_script_calm(node, &txn->alarm);
    next = script_rebuild(node, txn, all, count);
    if (!next) {
        for (uint32_t i = txn->count; i < count; i++)
            all[i]->txn = 0;
        node_script_reject(node, &txn->scripts, all, count);
    }
    script_relock(node, next ? next : txn);
}

/* Large values that a transaction has changed have other pages now. */
static void script_renew(struct node *node, const struct node_txn *txn)
{
    const struct list *queue = &node->txns->drafts->queue;
    uint32_t count;
    struct txn_draft **all = node_script_drafts(node, txn, queue, &count);

    node_script_chain(queue, all, count);
    for (uint32_t i = 0; i < txn->count; i++)
        if (txn->keys[i].part.then.size > 0 && all[i]->owned && all[i]->owned->size > RENEW_SIZE)
            node_draft_renew(node, all[i]);
}

void node_script_ended(struct node *node, struct node_txn *txn)
{
    bool is_made = txn->phase == PHASE_DO, is_undone = false;
    struct list lost;

    /* The transaction still has the working copies, so the replies name no revisions: a script
     * may have seen an earlier state than the last one of its batch. */
    if (is_made)
        node_script_tell(node, &txn->scripts, STATUS_OK, OUTCOME_NONE);
    list_init(&lost);
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct txn_draft *draft = node_txn_draft(node, txn, i);

        is_undone |= !is_made && draft->sent != draft->owned;
    }
    if (is_undone)
        script_undo(node, txn, &lost);
    for (uint32_t i = 0; i < txn->count; i++) {
        struct txn_draft *draft = node_txn_draft(node, txn, i);

        draft->txn = 0;
        if (is_made)
            node_draft_made(draft, txn->keys[i].answer ? txn->keys[i].seen : DRAFT_UNSURE);
        else if (is_undone)
            node_draft_drop(node, draft);
        if (txn->is_unknown)
            draft->revision = DRAFT_UNSURE;
    }
    if (is_made)
        script_renew(node, txn);
    node_script_tell(node, &txn->scripts, txn->status == STATUS_OK ? STATUS_DEADLINE : txn->status,
                     txn->is_unknown ? OUTCOME_UNKNOWN : OUTCOME_NOT_STORED);
    (void)script_again(node, &lost, 0);
    node_script_start(node);
}
