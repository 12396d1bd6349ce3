/* node_balance.c: in which order owners are asked, and how many more than are needed. Liveness is
 * swim's, weights are place's, the policy is the request's, its namespace's or this peer's; balance
 * makes an order of them. */
#include "node_core_impl.h"

_Static_assert(METRIC_PICKS_RANDOM - METRIC_PICKS_RR == BALANCE_RANDOM - BALANCE_RR &&
                   BALANCE_RANDOM == BALANCE_POLICIES - 1,
               "metrics.def counts every policy, in the order of balance.def");

static enum balance_policy balance_policy(const struct node *node, const struct op *op)
{
    struct space_settings settings;

    if (op->balance != BALANCE_DEFAULT)
        return (enum balance_policy)op->balance;
    node_space_settings(node, op->ns, &settings);
    return (enum balance_policy)settings.balance;
}

bool node_peer_is_remote(const struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);

    return view && !label_equal(&view->record->zone, &node->config.zone);
}

/* Returns whether one replica can answer an operation, so that it need not leave this zone. */
static bool balance_prefers_zone(const struct node *node, const struct op *op)
{
    struct space_settings settings;

    if (node_op_is_write(op))
        return false;
    if (op->consistency != CONSISTENCY_DEFAULT)
        return op->consistency == CONSISTENCY_ONE;
    node_space_settings(node, op->ns, &settings);
    return settings.consistency == CONSISTENCY_ONE;
}

void node_balance_rank(struct node *node, const struct node_task *task, const uint64_t *ids,
                       uint8_t count, uint8_t *order)
{
    struct balance_candidate candidates[SET_MAX];
    struct balance_choice choice = {.policy = balance_policy(node, &task->op),
                                    .count = count,
                                    .candidates = candidates,
                                    .key = task->hash_prefix,
                                    .client = task->op.client,
                                    .prng = &node->prng};
    bool prefers_zone = balance_prefers_zone(node, &task->op);

    ensure(count <= SET_MAX);
    for (uint8_t i = 0; i < count; i++) {
        const struct place_record *record = place_find(node->place, ids[i]);

        candidates[i] = (struct balance_candidate){
            .id8 = ids[i],
            .weight = record && record->weight ? record->weight : 1,
            .is_remote = prefers_zone && node_peer_is_remote(node, ids[i]),
            .is_suspect =
                node_rank(node, ids[i]) == RANK_SUSPECT || node_peer_is_silent(node, ids[i])};
    }
    balance_rank(node->balance, node->now, &choice, order);
    metric_add(&node->metrics,
               (enum metric)(METRIC_PICKS_RR + (unsigned)choice.policy - BALANCE_RR), count > 0);
}

void node_balance_order(struct node *node, const struct node_task *task,
                        struct quorum_request *request, struct quorum_owner *owners)
{
    struct quorum_owner others[SET_MAX];
    uint64_t ids[SET_MAX] = {0};
    uint8_t order[SET_MAX], count = 0, at = 0;

    for (uint8_t i = 0; i < request->owner_count; i++) {
        if (owners[i].is_self) {
            owners[at++] = owners[i];
            continue;
        }
        ids[count] = owners[i].id8;
        others[count++] = owners[i];
    }
    node_balance_rank(node, task, ids, count, order);
    for (uint8_t i = 0; i < count; i++)
        owners[at++] = others[order[i]];
}

bool node_may_ask(struct node *node, enum quorum_why why, bool is_read)
{
    bool may = true;

    switch (why) {
    case QUORUM_FIRST:
        balance_asked(node->balance, node->now, is_read);
        metric_add(&node->metrics, is_read ? METRIC_ASKED_READ : METRIC_ASKED_WRITE, 1);
        break;
    case QUORUM_HEDGE:
        may = balance_may_hedge(node->balance);
        metric_add(&node->metrics, METRIC_ASKED_HEDGE, may);
        break;
    case QUORUM_RETRY:
        may = balance_may_retry(node->balance, node->now);
        metric_add(&node->metrics, METRIC_ASKED_RETRY, may);
        break;
    }
    return may;
}

bool node_quorum_may_ask(void *context, enum quorum_why why)
{
    return node_may_ask(context, why, true);
}

void node_quorum_ended(void *context, uint64_t to, enum quorum_end end, uint64_t took_us)
{
    struct node *node = context;
    struct balance_result result = {
        .class = BALANCE_COPY, .rtt_us = (uint32_t)took_us, .is_ok = end == QUORUM_ANSWERED};

    if (end == QUORUM_NEEDLESS)
        balance_outrun(node->balance, node->now, to, &result);
    else
        balance_finished(node->balance, node->now, to, &result);
}
