/* node_strong_queue.c: a FIFO queue of the clients that wait to consume from a key, kept in memory
 * by the key's proposer (docs/internals/transactions.md#blocked-clients).
 *
 * Each waiter has a ticket (txn.h), which it keeps when it renews its wait. When the key has a
 * value, the waiter with the lowest ticket gets a reservation and is woken. The next one is woken
 * when that waiter has changed the key, waits again, or lets the reservation expire.
 *
 * A stream is read by several consumer groups, and keeps its entries. There each change wakes the
 * first waiter of each group, without a reservation.
 *
 * The queue only schedules requests. If it is lost, waiters are served in another order. */
#include "node_strong_impl.h"

#define RESERVED_US INSTANT_MS(100) /* for a waiter to act, in a LAN */
#define SLACK_MAX_US INSTANT_S(2)
#define BACKLOG_SIZE 512u /* bytes of a list from which waiters may share a reservation */
#define MISSES_MAX 8u
#define TICKETS_PER_MS 1024u
#define GROUP_SLOTS 64u /* if two groups share a slot, more waiters are woken than necessary */

static struct node_task *queue_task(struct list *link)
{
    return list_entry(link, struct node_task, in_load);
}

/* Returns until when a waiter may keep the others waiting. The slack is limited, because a peer
 * that has just stalled measures a latency of seconds. */
static instant queue_claim_expiry(struct node *node)
{
    return node->now + RESERVED_US + instant_min(node_txn_slack(node), SLACK_MAX_US);
}

static bool queue_is_empty_key(const struct node *node, const struct crdt_object *object)
{
    return crdt_object_is_dead(object, node_wall_ms(node));
}

/* Returns whether a list is so long that several clients can pop without racing for an element. */
static bool queue_has_backlog(struct node *node, const struct crdt_object *object)
{
    return !queue_is_empty_key(node, object) &&
           node->value_type->weight(node_value_body(node, object)) >= BACKLOG_SIZE;
}

static uint64_t queue_revision(const struct crdt_object *object)
{
    uint64_t stamp = crdt_object_stamp_max(object);

    return stamp > 1 ? stamp : 0;
}

/* Returns whether a waiter has not seen the key's value yet. Otherwise that value is of no use to
 * it, for example because of its type. */
static bool queue_wants(const struct task_wait *wait, const struct crdt_object *object)
{
    return wait->revision != queue_revision(object);
}

/* Makes the round answer a waiter. */
static void queue_release(struct node_task *round, struct node_task *task, uint8_t outcome)
{
    task->coord.wait.is_released = true;
    task->coord.wait.outcome = outcome;
    list_remove(&task->in_load);
    list_push_back(&round->round.waiting, &task->in_load);
}

static void queue_reserve(struct node *node, struct node_task *round, const struct task_wait *wait)
{
    round->round.reserved = (struct round_reservation){.ticket = wait->ticket,
                                                       .name = wait->name,
                                                       .until = queue_claim_expiry(node),
                                                       .is_open = wait->flags & TICKET_DEFERS};
}

/* Keeps the position of a waiter until its next wait arrives. */
static void queue_expect(struct node *node, struct task_round *round, uint64_t number,
                         uint64_t name)
{
    struct round_renewal *last = round->renewals;

    for (unsigned i = 1; i < ROUND_RENEWALS && last->until > node->now; i++)
        if (round->renewals[i].until <= node->now || round->renewals[i].ticket > last->ticket)
            last = &round->renewals[i];
    if (last->until <= node->now || last->ticket > number)
        *last = (struct round_renewal){number, name, queue_claim_expiry(node)};
}

static void queue_note_return(struct task_round *round, uint64_t number)
{
    for (unsigned i = 0; i < ROUND_RENEWALS; i++)
        if (round->renewals[i].ticket == number)
            round->renewals[i].until = 0;
}

/* Returns the lowest ticket of such waiters, or TICKET_NEW. */
static uint64_t queue_first_expected(const struct node *node, const struct task_round *round)
{
    uint64_t first = TICKET_NEW;

    for (unsigned i = 0; i < ROUND_RENEWALS; i++)
        if (round->renewals[i].until > node->now && round->renewals[i].ticket < first)
            first = round->renewals[i].ticket;
    return first;
}

/* Returns how many waiters may be woken. Waiters of clients that have disconnected never act, so
 * the number grows fourfold with each reservation that expires after the first. */
static uint32_t queue_allowance(const struct node *node, struct task_round *round, bool is_empty)
{
    if (round->reserved.ticket != 0 && node->now < round->reserved.until)
        return 0;
    if (round->reserved.ticket != 0 && round->misses < MISSES_MAX)
        round->misses++;
    if (is_empty)
        round->misses = 0;
    round->reserved.ticket = 0;
    return round->misses > 1 ? 1u << 2 * (round->misses - 1) : 1;
}

/* Consecutive waiters that have deferred share a reservation, because their pops cannot conflict.
 */
static bool queue_shares(const struct round_reservation *reserved, const struct task_wait *wait)
{
    return wait->flags & TICKET_DEFERS && reserved->is_open;
}

/* Wakes the first waiter of a consumer group, which reads the stream on behalf of the others. If it
 * gets entries, that change wakes the next one. If it finds nothing, it waits again
 * (queue_confirm). If it does neither in time, all are woken. `woken` has the groups so far. */
static void queue_advance_group(struct node *node, struct node_task *round, struct node_task *task,
                                uint64_t revision, uint32_t woken[GROUP_SLOTS])
{
    struct task_wait *wait = &task->coord.wait;
    uint32_t *slot = &woken[wait->group % GROUP_SLOTS];

    if (wait->revision != revision && *slot == wait->group) {
        wait->revision = revision;
        if (wait->check_at == 0)
            wait->check_at = queue_claim_expiry(node);
    }
    if (wait->revision != revision || (wait->check_at != 0 && node->now >= wait->check_at)) {
        *slot = wait->group;
        queue_release(round, task, WAIT_WOKEN);
    } else if (node->now >= task->coord.parked_until) {
        queue_release(round, task, WAIT_TIMED_OUT);
    }
}

/* A consumer has found nothing at its revision, so the rest of its group need not read that. */
static void queue_confirm(struct task_round *round, const struct task_wait *reader)
{
    list_each (struct node_task, task, &round->queue, in_load) {
        struct task_wait *wait = &task->coord.wait;

        if (wait->group == reader->group && wait->revision == reader->revision)
            wait->check_at = 0;
    }
}

static void queue_note_due(struct task_round *round, const struct node_task *task)
{
    const struct task_wait *wait = &task->coord.wait;

    if (!wait->is_released)
        round->queue_due = instant_min(instant_min(round->queue_due, task->coord.parked_until),
                                       wait->check_at ? wait->check_at : INSTANT_NEVER);
}

/* Releases the waiters whose time is up, or that may now try to consume. If the key has a value
 * and no waiter is new or due, that concerns only the front of the queue. */
static void queue_advance(struct node *node, struct node_task *round,
                          const struct crdt_object *object, bool has_new_waiter)
{
    const struct round_reservation *reserved = &round->round.reserved;
    bool is_empty = queue_is_empty_key(node, object), is_first = true;
    bool has_backlog = queue_has_backlog(node, object);
    uint64_t expected = queue_first_expected(node, &round->round);
    uint32_t allowed = queue_allowance(node, &round->round, is_empty);
    bool is_due = node->now >= round->round.queue_due;
    bool is_front_only = !is_empty && !is_due && !has_new_waiter && !round->round.has_groups;
    uint32_t groups[GROUP_SLOTS] = {0};

    if (is_empty && round->round.is_queue_quiet && !is_due)
        return;
    if (!is_front_only) {
        round->round.is_queue_quiet = is_empty;
        round->round.queue_due = INSTANT_NEVER;
    }
    list_each_safe (struct node_task, task, &round->round.queue, in_load) {
        struct task_wait *wait = &task->coord.wait;
        bool is_next;

        if (is_front_only && !is_first)
            break;
        if (wait->group != 0) {
            queue_advance_group(node, round, task, queue_revision(object), groups);
            queue_note_due(&round->round, task);
            round->round.is_queue_quiet = false;
            continue;
        }
        is_first &= wait->ticket <= expected;
        is_next = is_first && allowed > 0;
        if (wait->flags & TICKET_DEFERS && is_empty) {
            /* It will wait again, unless a push comes before its attempt. */
            queue_expect(node, &round->round, wait->ticket, wait->name.stamp);
            queue_release(round, task, wait->outcome);
        } else if (!is_empty && (wait->flags & TICKET_DEFERS || queue_wants(wait, object)) &&
                   (is_next || (is_first && queue_shares(reserved, wait)))) {
            allowed -= is_next;
            queue_reserve(node, round, wait);
            round->round.reserved.is_open &= has_backlog;
            queue_release(round, task, wait->outcome);
        } else if (node->now >= task->coord.parked_until) {
            if (wait->flags & TICKET_RENEWS) {
                queue_expect(node, &round->round, wait->ticket, wait->name.stamp);
                is_first = false;
            }
            queue_release(round, task, WAIT_TIMED_OUT);
        } else if (is_empty || queue_wants(wait, object)) {
            wait->outcome = is_empty || wait->outcome == WAIT_WOKEN ? WAIT_WOKEN : WAIT_QUEUED;
            is_first = false;
        }
        queue_note_due(&round->round, task);
    }
}

/* Withdraws a wait that has ended at another key. The client keeps its position if it will wait
 * again, or if it may pop from this key, which has a value or may get one from a transaction. With
 * TICKET_LEAVES, its command has finished and all its claims end. */
static void queue_leave(struct node *node, struct node_task *round,
                        const struct txn_message *message, bool is_empty)
{
    struct round_reservation *reserved = &round->round.reserved;
    struct txn_ticket own = txn_ticket_find(message->then);
    const struct dot *name = &message->name;
    bool keeps = own.flags & TICKET_RENEWS || !is_empty || round->round.lock_holder.stamp != 0;

    if (own.flags & TICKET_LEAVES) {
        if (reserved->ticket == own.number)
            reserved->ticket = round->round.misses = 0;
        queue_note_return(&round->round, own.number);
        return;
    }
    if (reserved->name.stamp == name->stamp && reserved->name.actor == name->actor)
        reserved->ticket = 0;
    for (unsigned i = 0; i < ROUND_RENEWALS; i++)
        if (round->round.renewals[i].name == name->stamp)
            round->round.renewals[i].until = 0;
    list_each_safe (struct node_task, task, &round->round.queue, in_load) {
        const struct task_wait *wait = &task->coord.wait;

        if (wait->name.stamp == name->stamp && wait->name.actor == name->actor)
            queue_release(round, task, WAIT_TIMED_OUT);
        else
            keeps &= wait->ticket != own.number;
    }
    if (own.number != 0 && keeps && own.number != reserved->ticket)
        queue_expect(node, &round->round, own.number, name->stamp);
}

/* Fills in task->coord.wait when a waiter arrives. A new ticket follows this peer's clock, so that
 * it is roughly comparable with those of other keys. The key's hash keeps it distinct from them. */
static void queue_admit(struct node *node, struct node_task *round, struct node_task *task,
                        const struct txn_message *message)
{
    struct reader in = reader_over(message->then);
    struct edit_step seen = edit_take(&in);
    struct txn_ticket own = txn_ticket_find(message->then);
    uint64_t *last = &round->round.last_ticket;

    node_strong_pin(node, round);
    node_task_park(node, task);
    node_task_park(node, round);
    task->coord.parked_until = node->now + INSTANT_MS(message->wall_ms);
    task->coord.wait = (struct task_wait){.ticket = own.number,
                                          .name = message->name,
                                          .revision = (uint64_t)seen.number,
                                          .flags = own.flags,
                                          .outcome = WAIT_NOT_NEEDED};
    if (seen.text.size == sizeof(uint64_t)) {
        task->coord.wait.group = (uint32_t)(bytes_load_u64(seen.text.data) >> 32);
        round->round.has_groups = true;
        queue_confirm(&round->round, &task->coord.wait);
    }
    if (own.number == 0 || own.number == TICKET_NEW) {
        uint64_t now = node_wall_ms(node) * TICKETS_PER_MS +
                       hash_xxh64(0, task->op.key.data, task->op.key.size) % (TICKETS_PER_MS / 2);

        task->coord.wait.ticket = now > *last ? now : *last + 1;
    }
    *last = task->coord.wait.ticket > *last ? task->coord.wait.ticket : *last;
    if (round->round.reserved.ticket == own.number)
        round->round.reserved.ticket = 0;
    queue_note_return(&round->round, own.number);
}

bool node_queue_holds(struct node *node, struct node_task *round, struct node_task *task,
                      const struct crdt_object *object)
{
    struct list *before = round->round.queue.prev;
    struct txn_message message;

    if (!op_is_update(&task->op, UPDATE_TXN) || task->coord.wait.is_released ||
        !txn_message_take(task->op.kv.body, &message) || message.step != TXN_WAIT ||
        !message.is_then)
        return false;
    if (message.wall_ms == 0) {
        queue_leave(node, round, &message, queue_is_empty_key(node, object));
        return false;
    }
    if (task->coord.parked_until == 0)
        queue_admit(node, round, task, &message);
    while (before != &round->round.queue &&
           queue_task(before)->coord.wait.ticket > task->coord.wait.ticket)
        before = before->prev;
    list_remove(&task->in_load);
    list_push_front(before, &task->in_load);
    queue_note_due(&round->round, task);
    round->round.is_queue_quiet &= queue_is_empty_key(node, object) &&
                                   task->coord.wait.group == 0 &&
                                   !(task->coord.wait.flags & TICKET_DEFERS);
    if (round->round.is_queue_quiet)
        task->coord.wait.outcome = WAIT_WOKEN; /* as queue_advance would */
    queue_advance(node, round, object, true);
    return true;
}

/* Returns the lowest ticket that has a claim to the next element, or TICKET_NEW. */
static uint64_t queue_first_claim(struct node *node, const struct task_round *round,
                                  const struct crdt_object *object)
{
    uint64_t first = queue_first_expected(node, round);

    if (round->reserved.ticket != 0 && node->now < round->reserved.until &&
        !round->reserved.is_open && round->reserved.ticket < first)
        first = round->reserved.ticket;
    list_each (struct node_task, task, &round->queue, in_load) {
        const struct task_wait *wait = &task->coord.wait;

        if (!(wait->flags & TICKET_DEFERS && queue_has_backlog(node, object)) &&
            queue_wants(wait, object))
            return wait->ticket < first ? wait->ticket : first;
    }
    return first;
}

struct slice node_queue_screen(struct node *node, struct node_task *round,
                               const struct node_task *task, const struct crdt_object *object)
{
    struct round_reservation *reserved = &round->round.reserved;
    struct slice body = task->op.kv.body;
    struct txn_message message = {.type = UPDATE_EDIT, .then = body};
    struct txn_ticket own;
    struct writer out;

    if ((reserved->ticket == 0 && list_is_empty(&round->round.queue) &&
         queue_first_expected(node, &round->round) == TICKET_NEW) ||
        !(op_is_update(&task->op, UPDATE_EDIT) ||
          (op_is_update(&task->op, UPDATE_TXN) && txn_message_take(body, &message))) ||
        message.type != UPDATE_EDIT || message.step == TXN_WAIT || queue_is_empty_key(node, object))
        return body;
    own = txn_ticket_find(message.then);
    if (own.number != TICKET_NEW && own.number <= queue_first_claim(node, &round->round, object)) {
        /* This request may only read or lock the key, so the claim lasts until the key changes. */
        if (reserved->ticket == 0 && own.number == queue_first_expected(node, &round->round))
            queue_reserve(node, round, &(struct task_wait){.ticket = own.number});
        queue_note_return(&round->round, own.number);
    }
    if (own.number != 0 && own.number <= reserved->ticket) {
        reserved->is_used |= own.number == reserved->ticket;
        round->round.misses = 0;
    }
    if (message.step > TXN_LOCK || !(own.flags & TICKET_DEFERS) || own.number == reserved->ticket ||
        own.number <= queue_first_claim(node, &round->round, object))
        return body;
    out = effects_writer(node->fx, EDIT_STEP_SIZE + body.size);
    edit_put(&out, &(struct edit_step){.kind = EDIT_IF_REVISION, .number = -1});
    write_slice(&out, message.then);
    message.then = writer_done(&out);
    if (op_is_update(&task->op, UPDATE_EDIT))
        return message.then;
    out = effects_writer(node->fx, EDIT_STEP_SIZE + body.size + TXN_MESSAGE_SIZE);
    txn_message_put(&out, &message);
    return writer_done(&out);
}

void node_queue_applied(struct node *node, struct node_task *round,
                        const struct crdt_object *object, bool has_changed)
{
    if (has_changed && round->round.reserved.is_used)
        round->round.reserved.ticket = 0;
    round->round.reserved.is_used = false; /* only the waiter's own change ends its reservation */
    if (!list_is_empty(&round->round.queue))
        queue_advance(node, round, object, false);
}

instant node_queue_deadline(const struct node *node, const struct node_task *round)
{
    const struct round_reservation *reserved = &round->round.reserved;
    bool is_reserved = reserved->ticket != 0 &&
                       (node->now < reserved->until || !list_is_empty(&round->round.queue));
    instant first = is_reserved ? reserved->until : INSTANT_NEVER;

    for (unsigned i = 0; i < ROUND_RENEWALS; i++)
        if (round->round.renewals[i].until > node->now)
            first = instant_min(first, round->round.renewals[i].until);
    return list_is_empty(&round->round.queue) ? first : instant_min(first, round->round.queue_due);
}

void node_queue_poll(struct node_task *round)
{
    struct list *last = round->round.queue.prev;

    if (last == &round->round.queue)
        return;
    list_remove(last);
    list_push_front(&round->round.waiting, last);
}
