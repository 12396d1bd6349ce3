/* node.c: the one switch. An event comes in, one line says which file handles it, what the rooms
 * said is settled, and that is the step. Nothing in here waits, reads a clock, or knows a protocol.
 *
 * Time is a field of the event; the next time anything is due is one getter. Every room with
 * deadlines answers the same two questions, X_deadline and X_expire, always in the same order, so
 * that equal events make equal effects. */
#include "node_room.h"
#include "quota/node_quota.h"
#include "watch/node_watch.h"
#include "channel/node_channel.h"
#include "hint/node_hint.h"
#include "history/node_history.h"
#include "gc/node_gc.h"
#include "repair/node_repair.h"
#include "move/node_move.h"
#include "keys/node_keys.h"
#include "request/node_request.h"
#include "bulk/node_bulk.h"
#include "rollback/node_rollback.h"
#include "admin/node_admin.h"
#include "service/node_service.h"
#include "sql/node_sql.h"
#include "strong/node_strong.h"

#define SPIN_RUNS 1000u             /* a timer that stays due for so many runs is stuck */
#define SPIN_PAUSE_US INSTANT_MS(1) /* the timers then run at most this often */

/* What each peer looks at once a second. */
static void node_second(struct node *node)
{
    heap_set(&node->timers, &node->forget_timer.in_timers, node->now + INSTANT_S(1));
    node_witness_tick(node);
    node_rollback_tick(node);
    if (!node->place || node->phase != NODE_OPEN || node->is_leaving)
        return;
    node_forget_watch(node);
    node_gone_watch(node);
    node_expel_watch(node);
    node_forget_dead(node);
    node_new_owner_tick(node);
    node_ownerless_tick(node);
    node_owed_tick(node);
    node_cell_tick(node);
    node_remote_poll(node);
    node_spent_tick(node);
    node_place_label(node);
    node_jobs_watch(node);
    node_pace_tick(node);
    node_available_tick(node);
    node_roots_tick(node);
    node_policies_tick(node);
    node_logs_tick(node);
    node_erase_next(node);
}

static void node_save(struct node *node)
{
    node_keys_tick(node);
    node_services_save(node);
    node_persist(node);
    node_sequence_tick(node);
}

static void node_collect(struct node *node)
{
    node_gc_expiry_tick(node);
    node_gc_tick(node);
}

static void node_nslock_due(struct node *node)
{
    node_nslock_tick(node, node_ask);
}

/* The handlers of the timers that a node has once. */
static void (*const NODE_TIMERS[])(struct node *node) = {
    [TIMER_JOIN] = node_join_start,
    [TIMER_PERSIST] = node_save,
    [TIMER_SYNC] = node_sync_tick,
    [TIMER_MOVE] = node_move_tick,
    [TIMER_HANDOFF] = node_handoff_tick,
    [TIMER_GC] = node_collect,
    [TIMER_FORGET] = node_second,
    [TIMER_SCRUB] = node_scrub_tick,
    [TIMER_QUARANTINE] = node_quarantine_tick,
    [TIMER_COUNT] = node_recount_tick,
    [TIMER_HINT] = node_hint_tick,
    [TIMER_WATCH] = node_watch_tick,
    [TIMER_NOTIFY] = node_notes_tick,
    [TIMER_MISPLACED] = node_misplaced_tick,
    [TIMER_SERVICE] = node_services_tick,
    [TIMER_QUOTA] = node_quota_tick,
    [TIMER_LEASE] = node_leases_tick,
    [TIMER_SQL] = node_sql_tick,
    [TIMER_LOG] = node_logs_expire,
    [TIMER_NSLOCK] = node_nslock_due,
};

static void node_timer_due(struct node *node, struct node_timer *timer)
{
    if (timer->kind == TIMER_TASK)
        node_task_expired(node, list_entry(timer, struct node_task, timer));
    else if (timer->kind == TIMER_LINK)
        node_link_expired(node, list_entry(timer, struct node_link, timer));
    else
        NODE_TIMERS[timer->kind](node);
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
    struct heap_node *first;

    node->expired = node->now;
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
        node_timer_due(node, timer);
        node_settle(node);
    }
    node->overdue_runs = node_first_due(node) <= node->now + 1 ? node->overdue_runs + 1 : 0;
    if (node->overdue_runs == SPIN_RUNS)
        node_trace(node, TRACE_TIMER_SPINS, SPIN_RUNS, 0, 0);
}

static void node_cancel(struct node *node, ticket asker)
{
    for (uint32_t i = 0; i < node->tasks.capacity; i++) {
        struct node_task *task = pool_at(&node->tasks, i);

        if (task->id != 0 && task->kind == TASK_CLIENT && task->ticket == asker)
            task->is_cancelled = true; /* a write already sent goes on */
    }
    node_watchers_cancel(node->watchers, asker);
    node_watchers_cancel(&node->events->watchers, asker);
    node_watch_cancel(node, asker);
    node_nslock_cancel(node, asker);
    node_listen_cancel(node, asker);
    node_service_cancel(node, asker);
    node_sql_cancel(node, asker);
    node_rollback_abandon(node, asker);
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
        node->is_draining = true;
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
    while (node->rollbacks && node_rollback_drive(node, node_request))
        node_settle(node);
    node->fx = NULL;
}

void node_flush(struct node *node, struct effects *effects)
{
    node->fx = effects;
    while (!list_is_empty(&node->packed))
        node_send_packed(node, list_entry(node->packed.next, struct node_link, in_packed));
    node->fx = NULL;
}

instant node_deadline(const struct node *node)
{
    instant earliest = node->expired + (node->overdue_runs < SPIN_RUNS ? 1 : SPIN_PAUSE_US), due;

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
