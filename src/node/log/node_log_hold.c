/* node_log_hold.c: shares a peer between the namespaces of which it is the sequencer
 * (docs/internals/log.md#long-requests). Each gets a limited amount of work in a loop iteration. A
 * request that needs more pauses, and holds the log of its namespace meanwhile. */
#include "node_log_impl.h"
#include "quota/node_quota.h"

#define ITERATION_WORK 1000000u    /* units (script.h), after which no request begins: 10 ms */
#define HELD_SIZE_MAX (512u << 20) /* bytes of all paused requests */
#define ALIVE_US INSTANT_MS(100)
#define INPUT_COPIES 4u
#define BYTES_PER_US 32u           /* of a request's memory that even a slow machine commits */
#define SLOW_ROUND_US INSTANT_S(1) /* after which another owner may do better */
#define OVERLOAD_US INSTANT_S(1)
#define EXCUSED_US_MAX INSTANT_S(3)
#define STALL_US INSTANT_MS(75) /* of the timer; above EXCUSED_US_MAX, the process was paused */
#define STALL_KEPT_US INSTANT_S(30)
#define STALLS_EXCUSED 4u /* times the longest recent one */
#define EVICTION_POLL_US INSTANT_MS(20)
#define EVICTION_WAIT_US INSTANT_S(20) /* then a request runs anyway */
#define EVICTION_LEFT_US INSTANT_S(1)  /* the same, before its deadline */

static void hold_continue_by(struct node *node, struct node_log *log, instant when)
{
    log->continue_at = instant_min(log->continue_at, when);
    node_logs_wake(node, when);
}

bool node_log_hold(struct node *node, struct node_log *log, struct log_hold *hold,
                   uint64_t pause_us)
{
    if (node->state.logs->held_size + hold->size > HELD_SIZE_MAX)
        return false;
    node->state.logs->held_size += hold->size;
    log->hold = hold;
    hold_continue_by(node, log, node->now + pause_us);
    return true;
}

void node_log_charge(struct node *node, struct node_log *log, uint64_t work)
{
    log->work += work;
    if (log->work > ITERATION_WORK && !log->hold)
        hold_continue_by(node, log, node->now + 1);
}

bool node_log_is_busy(const struct node_log *log)
{
    return log->hold || log->work > ITERATION_WORK;
}

static void hold_resume(struct node *node, struct node_log *log)
{
    struct log_hold *hold = log->hold;
    struct list *link = list_pop_front(&hold->task);

    log->hold = NULL;
    node->state.logs->held_size -= hold->size;
    hold->resume(node, hold, link ? list_entry(link, struct node_task, in_load) : NULL);
}

void node_log_unhold(struct node *node, struct node_log *log, struct list *waiters)
{
    if (!log->hold)
        return;
    list_move_all(waiters, &log->hold->task);
    hold_resume(node, log);
}

void node_logs_note_stall(struct node *node)
{
    struct node_logs *logs = node->state.logs;
    uint64_t late_us = logs->due != 0 && node->now > logs->due ? node->now - logs->due : 0;

    if (node->now >= logs->stalled_until)
        logs->stall_us = 0;
    if (late_us > STALL_US && late_us < EXCUSED_US_MAX && 2 * late_us > logs->stall_us) {
        logs->stall_us = late_us;
        logs->stalled_until = node->now + STALL_KEPT_US;
    }
}

/* A notice is a reply to no request. */
static void hold_notify(struct node *node, const struct message *notice)
{
    node->state.logs->notified_at = node->now;
    list_each (struct node_peer, peer, &node->peer_list, in_peers)
        if (peer->link && peer->link->state == LINK_READY)
            node_send_reply(node, peer->id8, 0, notice);
}

/* The notice also excuses some silence: a commit cannot pause, and an
 * overloaded peer has long loop iterations. A takeover would only add to the work. */
void node_log_keep_alive(struct node *node, struct node_log *log)
{
    const struct log_hold *hold = log->hold;
    uint64_t stall_us = node->state.logs->stall_us;
    uint64_t needed_us =
        hold ? (hold->size + INPUT_COPIES * hold->input_size) / BYTES_PER_US : OVERLOAD_US;
    uint64_t excused_us = instant_min(needed_us + STALLS_EXCUSED * stall_us, EXCUSED_US_MAX);
    struct message notice = {.kind = MESSAGE_OP_REPLY,
                             .op_reply = {.object = log->ns, .revision = excused_us}};
    bool has_just_begun = stall_us == 0 && node->now >= log->alive_at + INSTANT_S(1);

    if (node->now < log->alive_at && node->now + excused_us < log->excused_until + 2 * ALIVE_US)
        return;
    log->excused_until = node->now + excused_us;
    log->alive_at = node->now + ALIVE_US;
    if (has_just_begun && (excused_us < ALIVE_US || !log->hold))
        return;
    node_forward_extend(node, node->self, log->ns, excused_us);
    hold_notify(node, &notice);
}

/* Returns about how much the rows grow at most when all accepted changes are in them. */
static uint64_t hold_unstored(const struct node_log *log)
{
    uint64_t bytes = log_dirty_bytes(log) + log->queued_size +
                     (log->proposed ? log->proposed->size : 0) +
                     (log->chosen ? log->chosen->size : 0);

    list_each (const struct log_entry, entry, &log->installed, in_log)
        bytes += entry->size;
    return bytes;
}

bool node_log_awaits_eviction(struct node *node, struct node_log *log, const struct node_task *task)
{
    if (!node_has_quotas(node) || node->now >= task->started + EVICTION_WAIT_US ||
        node->now + EVICTION_LEFT_US >= task->deadline ||
        !node_evict_is_behind(node, log->ns, hold_unstored(log)))
        return false;
    hold_continue_by(node, log, node->now + EVICTION_POLL_US);
    if (node->now >= task->started + ALIVE_US)
        node_log_keep_alive(node, log);
    return true;
}

instant node_log_break_silence(struct node *node, const struct node_log *log)
{
    instant *last = &node->state.logs->notified_at;
    instant due = (*last > log->driven_at ? *last : log->driven_at) + ALIVE_US;

    if (log->driver == 0 || due > log->driven_at + SLOW_ROUND_US)
        return INSTANT_NEVER;
    if (due > node->now)
        return due;
    hold_notify(node, &(struct message){.kind = MESSAGE_OP_REPLY});
    return node->now + ALIVE_US;
}

bool node_log_continue(struct node *node, struct node_log *log)
{
    bool is_due = log->continue_at <= node->now;

    if (is_due || !node_log_is_busy(log))
        log->work = 0;
    if (!is_due)
        return false;
    log->continue_at = INSTANT_NEVER;
    if (log->hold) {
        hold_resume(node, log);
        node_log_rows_trim(node, log); /* only now, or it would evict the row that was awaited */
    }
    return true;
}
