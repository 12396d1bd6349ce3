/* node_log_early.c: early replies, which save a forwarded write two hops
 * (docs/internals/log.md#early-replies).
 *
 * With three owners, the sequencer and an entry peer that is an owner are a majority. Once the
 * sequencer has stored a tail, it sends that peer the replies of the proposed entry, each with the
 * version of the tail. The peer holds them until it has accepted that version too. */
#include "node_log_impl.h"

#define EARLY_SIZE_MAX (16u << 10)   /* bytes; the entry peer copies a reply that it holds */
#define EARLY_AGE_MAX INSTANT_MS(50) /* later, two hops do not matter, and overloads must show */

/* --- the sequencer */

/* A retry gets an ordinary reply, because the entry peer may have held an early one for too long.
 * Keyspace events must wait until this peer knows of the commit. */
static bool early_is_possible(const struct node *node, const struct node_log *log,
                              const struct node_task *task)
{
    return task->kind == TASK_OP && task->origin == log->fast[0] && node_op_is_direct(&task->op) &&
           task->op.kv.update != UPDATE_BARRIER && task->coord.verdict == STATUS_OK &&
           !task->op.kv.is_again && !task->events.packed && task->away.tail_version != 0 &&
           task->away.tail_layout == place_layout(node->place) &&
           blob_slice(task->object).size <= EARLY_SIZE_MAX &&
           node->now < task->started + EARLY_AGE_MAX;
}

static void early_send(struct node *node, struct node_log *log, uint64_t version)
{
    const struct node_outcome outcome = {.acks = 2, .required = 2, .total = 3};
    struct list early;

    list_init(&early);
    list_each_safe (struct node_task, task, &log->proposed->waiters, in_load) {
        if (!early_is_possible(node, log, task))
            continue;
        task->away.early_version = log->early.version = version;
        log->early.peer = task->origin;
        list_remove(&task->in_load);
        list_push_back(&early, &task->in_load);
        metric_add(&node->metrics, METRIC_LOG_EARLY_REPLIES, 1);
    }
    node_log_resume(node, &early, &outcome);
}

void node_log_early_finish(struct node *node, struct node_log *log)
{
    struct message notice = {.kind = MESSAGE_OP_REPLY,
                             .op_reply = {.object = log->ns,
                                          .tail = log->early.version,
                                          .tail_in = place_layout(node->place)}};

    if (log->early.version != 0 && log->fast[0] != log->early.peer)
        (void)node_send_plain(node, log->early.peer, &notice);
}

/* --- the entry peer */

/* Under one ballot, a version is proposed only after the earlier ones are chosen. */
static bool early_is_chosen(const struct node_log *log, const struct node_task *task)
{
    uint64_t version = task->away.early_version;

    return task->away.tail_layout == log->early.accepted_in && version <= log->early.accepted &&
           crdt_order_ballot(version) == crdt_order_ballot(log->early.accepted);
}

static void early_release(struct node *node, struct node_log *log, uint64_t version,
                          uint64_t layout)
{
    struct list chosen;

    if (version < log->early.accepted)
        return;
    log->early.accepted = version;
    log->early.accepted_in = layout;
    list_init(&chosen);
    list_each_safe (struct node_task, task, &log->early.held, in_load) {
        if (!early_is_chosen(log, task))
            continue;
        list_remove(&task->in_load);
        list_push_back(&chosen, &task->in_load);
    }
    list_drain (struct node_task, task, &chosen, in_load)
        node_forward_release(node, task);
}

bool node_log_holds_reply(struct node *node, struct node_task *task)
{
    struct node_log *log = node_log_find(node, task->op.ns);

    if (log && early_is_chosen(log, task))
        return false;
    if (log)
        list_push_back(&log->early.held, &task->in_load);
    return true;
}

void node_log_committed(struct node *node, const struct message_op_reply *notice)
{
    struct node_log *log = node_log_find(node, notice->object);

    if (log)
        early_release(node, log, notice->tail, notice->tail_in);
}

/* --- every owner */

void node_log_early_accepted(struct node *node, struct node_log *log, uint64_t tail,
                             uint64_t version)
{
    if (log->next && log->next_id == tail && log->proposed && !log->found &&
        log->ballot == crdt_order_ballot(version) && log->fast_count == 1 &&
        node_log_is_leading(node, log) && node_log_is_pair(node, log, log->fast[0]))
        early_send(node, log, version);
    else
        early_release(node, log, version, place_layout(node->place));
}
