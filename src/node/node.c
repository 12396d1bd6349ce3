/* node.c: the one switch. An event comes in, one line says which file handles it, what the rooms
 * said is settled, and that is the step. Nothing in here waits, reads a clock, or knows a protocol.
 *
 * Time is a field of the event; the next time anything is due is one getter. Every room with
 * deadlines answers the same two questions, X_deadline and X_expire, always in the same order, so
 * that equal events make equal effects. */
#include "node_room.h"
#include "events/node_watch.h"
#include "repair/node_repair.h"
#include "restore/node_rollback.h"
#include "services/node_service.h"
#include "query/node_sql.h"
#include "nslock/node_nslock.h"

#define SPIN_RUNS 1000u             /* a timer that stays due for so many runs is stuck */
#define SPIN_PAUSE_US INSTANT_MS(1) /* the timers then run at most this often */

static void node_tick(struct node *node)
{
    node_wake(node, SUBSYSTEM_LOOP, node->now + INSTANT_S(1));
    node_each_hook (node, tick, it)
        if ((*it)->ticks_always || (node->place && node->phase == NODE_OPEN && !node->is_leaving))
            (*it)->tick(node);
}

const struct node_subsystem node_loop_subsystem = {.state_size = sizeof(struct node_loop),
                                                   .timer = node_tick};

void node_settle(struct node *node)
{
    do
        node_run_deferred(node);
    while (node_group_next(node));
}

static instant node_first_due(const struct node *node)
{
    instant due = heap_deadline(&node->timers);

    due = instant_min(due, swim_deadline(node->swim));
    due = instant_min(due, kad_deadline(node->kad));
    due = instant_min(due, quorum_deadline(node->quorum));
    return node->sync ? instant_min(due, sync_deadline(node->sync)) : due;
}

/* No timer fires twice without time passing. A handler that sets its timer to the present or the
 * past therefore returns control to the driver, which serves other events and reads the clocks. */
static void node_expire(struct node *node)
{
    struct node_loop *loop = node->state.loop;
    struct heap_node *first;

    loop->expired = node->now;
    if (instant_is_due(swim_deadline(node->swim), node->now))
        swim_expire(node->swim, node->now, node_stamp(node));
    node_settle(node);
    if (instant_is_due(kad_deadline(node->kad), node->now))
        kad_expire(node->kad, node->now);
    if (instant_is_due(quorum_deadline(node->quorum), node->now))
        quorum_expire(node->quorum, node->now);
    if (node->sync && instant_is_due(sync_deadline(node->sync), node->now))
        sync_expire(node->sync, node->now);
    node_settle(node);
    while ((first = heap_first(&node->timers)) && first->when <= node->now) {
        struct node_timer *timer = list_entry(first, struct node_timer, in_timers);

        if (timer->fired == node->now) {
            heap_set(&node->timers, first, node->now + 1);
            continue;
        }
        timer->fired = node->now;
        heap_remove(&node->timers, first);
        timer->fire(node, timer);
        node_settle(node);
    }
    loop->overdue_runs = node_first_due(node) <= node->now + 1 ? loop->overdue_runs + 1 : 0;
    if (loop->overdue_runs == SPIN_RUNS)
        node_trace(node, TRACE_TIMER_SPINS, SPIN_RUNS, 0, 0);
}

static void node_cancel(struct node *node, ticket asker)
{
    pool_each (struct node_task, task, &node->tasks)
        if (task->id != 0 && task->kind == TASK_CLIENT && task->ticket == asker)
            task->is_cancelled = true; /* a write already sent goes on */
    node_call_hooks(cancel, node, asker);
}

/* What the driver knows of services and their clients. */
static void node_services_event(struct node *node, const struct event *event)
{
    if (event->kind == EVENT_COUNTED)
        node_drain_counted(node, event);
    else if (event->kind == EVENT_SPENT)
        node_spent_tell(node, event);
    else
        node_check_done(node, event);
}

static void node_request(struct node *node, const struct op *op, ticket asker)
{
    if (!node_nslock_intercepts(node, op, asker))
        node_ask(node, op, asker);
}

static void node_handle(struct node *node, const struct event *event)
{
    switch (event->kind) {
    case EVENT_OPENED:
        node_opened(node, event);
        break;
    case EVENT_SEEDS:
        node_join_seeds(node, event);
        break;
    case EVENT_DATAGRAM:
        node_datagram(node, event);
        break;
    case EVENT_REFUSED:
        swim_refused(node->swim, node->now, &event->refused.address);
        break;
    case EVENT_LINK_UP:
        node_link_up(node, event);
        break;
    case EVENT_LINK_DOWN:
        node_link_down(node, event);
        break;
    case EVENT_STREAM:
        node_link_bytes(node, event);
        break;
    case EVENT_LINK_ROOM: /* bulk transfer is paced by its own windows for now */
        break;
    case EVENT_REQUEST:
        if (!node_batch_takes(node, &event->request.op, event->request.ticket))
            node_request(node, &event->request.op, event->request.ticket);
        break;
    case EVENT_CANCEL:
        node_cancel(node, event->cancel.ticket);
        break;
    case EVENT_TAKEN:
        node_watch_taken(node, event->cancel.ticket);
        node_sql_taken(node, event->cancel.ticket);
        break;
    case EVENT_WORKED:
        if (!node_digest_worked(node, event->work))
            node_sql_worked(node, event->work);
        break;
    case EVENT_STORED:
        node_stored(node, event);
        break;
    case EVENT_LOADED:
        node_loaded(node, event);
        break;
    case EVENT_KEYRING:
        if (node_keys_saved(node, event))
            node_keys_answer(node);
        break;
    case EVENT_COUNTED:
    case EVENT_SPENT:
    case EVENT_CHECKED:
        node_services_event(node, event);
        break;
    case EVENT_TIMER:
        node_expire(node);
        break;
    case EVENT_DRAIN:
        node_machine_drain(node, true);
        break;
    case EVENT_STOP:
        node_sums_stop(node);
        break;
    }
}

void node_step(struct node *node, const struct event *event, struct effects *effects)
{
    if (node->phase == NODE_STOPPED)
        return;
    ensure(event->now >= node->now);
    node_trail_step(node, event->now - node->now);
    node->now = event->now;
    node->fx = effects;
    node->wall_ms = node_clock_take(node, event->wall_ms);
    node->script_clock.wall_us = node->wall_ms * 1000 + event->wall_us;
    node->unproved.address.family = 0;
    node_rewind(node);
    node_handle(node, event);
    if (node->is_recovering)
        node_available_recovers(node);
    node_settle(node);
    while (node_rollback_drive(node, node_request) || node_program_drive(node, node_request) ||
           node_batch_drive(node, node_request))
        node_settle(node);
    node->fx = NULL;
}

instant node_deadline(const struct node *node)
{
    instant earliest = node->state.loop->expired +
                       (node->state.loop->overdue_runs < SPIN_RUNS ? 1 : SPIN_PAUSE_US),
            due;

    if (node->phase == NODE_STOPPED || node->phase == NODE_CLOSED)
        return INSTANT_NEVER;
    due = node_first_due(node);
    return due > earliest ? due : earliest;
}

void node_configure(struct node *node, const struct node_config *config)
{
    node->config.request_timeout_ms = config->request_timeout_ms;
    node->config.sync_interval_ms = config->sync_interval_ms;
    node->config.forget_after_ms = config->forget_after_ms;
    node->config.scrub_period_s = config->scrub_period_s;
    node->config.sync_rate = config->sync_rate;
    node->config.rebalance_rate = config->rebalance_rate;
    node->config.is_rebalance_paused = config->is_rebalance_paused;
    node->config.balance = config->balance;
}
