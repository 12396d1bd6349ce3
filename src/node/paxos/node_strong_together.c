/* node_strong_together.c: a round on a key of a `together` namespace. The log (log/node_log.h)
 * replaces both Paxos phases: it supplies the latest version, and commits the next one. The waiting
 * requests are applied and answered as in any round. */
#include "node_strong_impl.h"

/* Adds the round's new version to the log. False: the round is retried. */
static bool together_put(struct node *node, struct node_task *round, struct node_log *log,
                         struct slice before)
{
    struct log_write write = {.key = round->op.key,
                              .before = before,
                              .row = round->object,
                              .writer = round->op.writer,
                              .adds_data = !node_strong_may_use_reserve(round)};

    round->may_use_reserve = !write.adds_data;
    if (!node_chunks_detach(node, round, &write.chunks)) {
        node_round_retry(node, round, STATUS_OVERLOAD);
        return false;
    }
    node_log_put(node, log, &write);
    list_each (struct node_task, task, &round->round.batch, in_load)
        task->coord.is_sent = true;
    return true;
}

/* A wake-up shows no value, and only makes its client try to pop. So it needs no commit, and the
 * pop can share a sync with the push. A timeout does need one, which reveals a new sequencer. */
static bool together_only_wakes(const struct node_task *task)
{
    return node_op_is_step(&task->op, TXN_WAIT) && task->coord.wait.is_released &&
           task->coord.wait.outcome != WAIT_TIMED_OUT;
}

/* Returns whether a batch that has changed nothing may be answered at once. */
static bool together_is_confirmed(struct node *node, const struct node_task *round,
                                  const struct node_log *log, uint64_t version)
{
    bool reads = false;

    list_each (const struct node_task, task, &round->round.batch, in_load) {
        if (together_only_wakes(task))
            continue;
        if (!node_log_is_confirmed(node, log, task))
            return false;
        reads = true;
    }
    return !reads || node_log_row_is_committed(log, round->op.key, version);
}

void node_together_attempt(struct node *node, struct node_task *round)
{
    struct node_log *log = node_log_of(node, round->op.ns);
    enum status status;
    struct slice row;
    uint64_t floor;
    bool is_new;

    if (log && !node_log_is_leading(node, log) && node_round_hand_back(node, round)) {
        node_round_start(node, round); /* for the remaining tasks */
        return;
    }
    status = log ? node_log_admit(node, log, round) : STATUS_OVERLOAD;
    if (status != STATUS_OK) {
        if (status != STATUS_COLD)
            node_round_retry(node, round, status);
        return;
    }
    if (!node_log_get(node, log, round->op.key, &row)) {
        node_log_await_row(node, log, round);
        return;
    }
    floor = crdt_object_decode(row, &node->object_a) == STATUS_OK
                ? crdt_object_stamp_max(&node->object_a)
                : 0;
    round->round.version = node_together_version(node, log, round, floor);
    blob_drop(&round->object);
    round->object = blob_keep(row);
    if (node_proposer_lacks_time(node, round))
        return;
    is_new = node_strong_apply(node, round);
    if (is_new && (node_proposer_lacks_time(node, round) || !together_put(node, round, log, row)))
        return;
    if (!is_new && list_is_empty(&round->round.batch)) {
        node_proposer_fetch(node, round);
    } else if (!is_new && together_is_confirmed(node, round, log, floor)) {
        const struct node_outcome outcome = node_log_confirmation(node);

        node_strong_logged(node, round, &outcome);
    } else {
        node_log_await_commit(node, log, round);
    }
}

void node_together_confirm(struct node *node, struct node_task *round)
{
    struct node_log *log = node_log_of(node, round->op.ns);

    node_chunks_finish(node, round, CHUNKS_NOT_SENT);
    node_task_go(round, STEP_START);
    if (log && node_log_is_leading(node, log))
        node_log_await_commit(node, log, round);
    else
        node_round_retry(node, round, STATUS_LAYOUT);
}

/* A write with consistency=all must be in every replica's row, and not only in the log. The round
 * therefore sends the committed row to all of them. Returns false if no write needs that. */
static bool together_spreads(struct node *node, struct node_task *round)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status;
    bool is_needed = false;

    list_each (struct node_task, task, &round->round.batch, in_load)
        is_needed |= node_strong_succeeds_at_all(task);
    if (!is_needed)
        return false;
    round->gc = node_gc_number(node, round->hash_prefix);
    round->deadline = node_round_deadline(node, round);
    node_coord_request(node, round, &request, owners);
    request.object = blob_slice(round->object);
    request.is_awaited = true;
    round->round.phase = ROUND_ACCEPT;
    node_task_go(round, STEP_WRITE);
    status = quorum_put(node->quorum, node->now, &request);
    if (status != STATUS_OK) {
        node_round_retry(node, round, status);
        return true;
    }
    node_replica_asked(node, node->self, &(struct frame){.request = round->id},
                       &(struct message){.kind = MESSAGE_PUT_OBJ,
                                         .put_obj = {.layout = request.layout,
                                                     .ns = round->op.ns,
                                                     .key = round->op.key,
                                                     .object = request.object,
                                                     .writer = round->op.writer,
                                                     .reserve = true,
                                                     .gc = round->gc}});
    return true;
}

void node_strong_logged(struct node *node, struct node_task *task,
                        const struct node_outcome *outcome)
{
    if (outcome->status == STATUS_COLD)
        node_round_start(node, task);
    else if (outcome->status != STATUS_OK)
        node_round_retry(node, task, outcome->status);
    else if (!together_spreads(node, task))
        node_proposer_finish(node, task, outcome, NULL);
}
