/* node_ballot.c: makes the conditional writes of an eventual key atomic
 * (docs/internals/requests.md#conditional-writes). The coordinator is a CASPaxos proposer:
 *
 *   read a quorum --the condition holds--> wait in the key's queue --> promise a ballot locally
 *     --> prepare: read a quorum that promises it --the condition still holds--> accept: write
 *
 * Unlike in a strong key, the row stays a dotted version vector set, which other writes change
 * without Paxos. The new value has the dot (CRDT_BALLOT_ACTOR, ballot). All conditional writes thus
 * share one actor, and a merge discards a failed one as soon as it meets a higher ballot.
 *
 * All peers forward these writes to the key's sequencer, which runs one at a time. That only avoids
 * competing proposers. Safety rests on the promises of the replicas (node_promise.c). */
#include "node_request_impl.h"

#define BALLOT_QUEUES 64u
#define BALLOT_POLL_US INSTANT_MS(50) /* in case a task ends without waking the next one */

struct node_ballots {
    struct list queues[BALLOT_QUEUES]; /* of tasks, by the id of their row; the oldest first */
};

/* --- one write of a key at a time */

static struct node_task *ballot_first(struct node *node, uint64_t row)
{
    list_each (struct node_task, task, &node->state.ballots->queues[row % BALLOT_QUEUES], in_named)
        if (task->coord.ballot.row == row)
            return task;
    return NULL;
}

bool node_ballot_waits(struct node *node, struct node_task *task)
{
    struct task_ballot *ballot = &task->coord.ballot;

    if (ballot->row == 0) {
        ballot->row = node_promise_row(node, task) | UINT64_C(1) << 63;
        list_push_back(&node->state.ballots->queues[ballot->row % BALLOT_QUEUES], &task->in_named);
    }
    if (ballot_first(node, ballot->row) == task)
        return false;
    if (node->now + BALLOT_POLL_US >= task->deadline)
        node_task_fail(node, task, STATUS_BUSY); /* a timeout would blame the replicas */
    else
        node_task_pause_for(node, task, BALLOT_POLL_US);
    return true;
}

void node_ballot_leave(struct node *node, struct node_task *task)
{
    uint64_t row = task->coord.ballot.row;
    struct node_task *next;

    if (row == 0)
        return;
    task->coord.ballot.row = 0;
    list_remove(&task->in_named);
    next = ballot_first(node, row);
    if (next && next->step == STEP_PAUSE)
        heap_set(&node->timers, &next->timer.in_timers, node->now);
}

/* --- the proposer */

void node_ballot_reset(struct node_task *task)
{
    if (task->coord.is_written)
        return;
    task->coord.ballot.stamp = 0;
    task->coord.is_read_done = false;
    blob_drop(&task->object);
}

/* Starts again after a random pause, so that one of two competing proposers finishes. */
static void ballot_back_off(struct node *node, struct node_task *task)
{
    uint64_t longest = INSTANT_MS(1) + (node->now - task->started) / 2;

    node_task_pause_for(node, task, node_random(node) % instant_min(longest, BALLOT_POLL_US));
}

/* Promises a ballot of at least `stamp` locally. The task then reads the key again. */
static void ballot_prepare(struct node *node, struct node_task *task, uint64_t stamp)
{
    struct task_ballot *ballot = &task->coord.ballot;
    uint64_t promised = node_promise_of(node, task);
    uint64_t floor = ballot->refused > promised ? ballot->refused : promised;
    enum status status;

    /* Unconditional writes have overtaken the last ballot, and would overtake this one too. */
    if (ballot->stamp != 0)
        stamp += crdt_stamp_of(1 + 2 * (node->now - ballot->since) / INSTANT_MS(1));
    node_ballot_reset(task);
    ballot->stamp = stamp > floor ? stamp : floor + 1;
    ballot->since = node->now;
    ballot->layout = place_layout(node->place);
    node_task_number(node, task); /* a late reply to the earlier read is no promise */
    status = node_promise_make(node, task, ballot->stamp);
    if (status != STATUS_OK)
        node_task_fail(node, task, status);
}

bool node_ballot_holds(struct node *node, struct node_task *task, struct crdt_object *object)
{
    const struct task_ballot *ballot = &task->coord.ballot;

    if (!node_ballot_is_needed(&task->op) || task->coord.path_size > 0)
        return false;
    if (ballot->stamp != 0 && (ballot->stamp != node_promise_of(node, task) ||
                               ballot->layout != place_layout(node->place))) {
        ballot_back_off(node, task);
        return true;
    }
    /* The only replica of a key checks and writes in one step. */
    if (ballot->stamp > crdt_object_stamp_max(object) ||
        task->coord.alone == place_layout(node->place))
        return false;
    /* A trial run checks the condition, and finds a timestamp that is late enough. */
    if (node_coord_apply(node, task, object) != STATUS_OK)
        return false;
    if (!node_ballot_waits(node, task))
        ballot_prepare(node, task, task->coord.dot.stamp);
    return true;
}

enum status node_ballot_apply(struct node *node, struct node_task *task, struct crdt_object *object)
{
    uint64_t stamp = task->coord.ballot.stamp;
    enum status status;

    if (stamp == 0)
        return node_coord_apply(node, task, object);
    crdt_clock_observe(&node->clock, node->wall_ms, stamp);
    task->coord.next = (struct dot){CRDT_BALLOT_ACTOR, stamp};
    status = node_coord_apply(node, task, object);
    task->coord.next = (struct dot){0};
    return status;
}

bool node_ballot_retries(struct node *node, struct node_task *task, enum status status)
{
    if (task->coord.ballot.stamp == 0 || (status != STATUS_CONFLICT && status != STATUS_LAYOUT))
        return false;
    if (task->coord.is_written) { /* a later ballot finds out what became of it */
        task->idempotency.earlier = node_attempt_of(node, task);
        task->coord.was_sent = true;
        task->coord.is_written = task->coord.is_sent = false;
    }
    ballot_back_off(node, task);
    return true;
}

static bool ballots_open(struct node *node)
{
    array_each (struct list, queue, node->state.ballots->queues, BALLOT_QUEUES)
        list_init(queue);
    return true;
}

const struct node_subsystem node_ballots_subsystem = {.state_size = sizeof(struct node_ballots),
                                                      .open = ballots_open};
