/* node_log_delay.c: delays the tails for the owners that a quorum does not need
 * (docs/internals/log.md#the-slowest-owners). Such an owner gets only the latest tail, together
 * with the chosen entries of the others. To the protocol, that is a slow network that loses
 * messages. */
#include <stdlib.h>

#include "node_log_impl.h"

#define DELAY_US INSTANT_MS(25)
#define DELAY_ROUNDS 4u /* of the usual length, in addition */
#define HEDGE_MIN_US INSTANT_MS(1)
#define TRIAL_US INSTANT_MS(20) /* between trials; it doubles with each that fails */
#define TRIAL_DOUBLINGS 8u
#define DELAYED_SIZE_MAX (4u << 20) /* bytes that may stay delayed after their round */

/* The next message for one owner. */
struct delayed_tail {
    struct list in_delayed;
    uint64_t to;
    struct frame head;
    struct message_put_obj put;
    struct blob *object;
    struct buffer skipped; /* as in the message */
};

void node_log_send_delayed(struct node *node, struct node_log *log)
{
    list_drain (struct delayed_tail, tail, &log->delayed, in_delayed) {
        tail->put.ns = slice_text(LOG_NAMESPACE);
        tail->put.key = log->ns;
        tail->put.object = blob_slice(tail->object);
        tail->put.skipped = buffer_slice(&tail->skipped);
        if (node->fx)
            (void)node_send(node, tail->to, &tail->head,
                            &(struct message){.kind = MESSAGE_PUT_OBJ, .put_obj = tail->put});
        blob_drop(&tail->object);
        buffer_close(&tail->skipped);
        free(tail);
    }
    log->send_at = INSTANT_NEVER;
}

/* Replaces the tail of a message by its chosen entry. */
static void delay_skip(struct delayed_tail *delayed)
{
    SCRATCH struct crdt_object object;
    struct log_tail tail;
    struct writer out;

    if (crdt_object_decode(blob_slice(delayed->object), &object) != STATUS_OK ||
        object.value_count == 0 || !node_log_tail_decode(object.values[0].body, &tail))
        ensure_unreachable();
    out = buffer_writer(&delayed->skipped, sizeof tail.stable + tail.chosen.size);
    if (delayed->skipped.size == 0 && tail.chosen.size > 0)
        write_u64(&out, tail.stable);
    write_slice(&out, tail.chosen);
    delayed->skipped.size += out.size; /* without memory, anti-entropy repairs the rows */
    blob_drop(&delayed->object);
}

/* Returns the message for an owner, without a tail. */
static struct delayed_tail *delay_open(const struct node *node, struct node_log *log, uint64_t to)
{
    struct delayed_tail *made;

    list_each (struct delayed_tail, tail, &log->delayed, in_delayed)
        if (tail->to == to) {
            delay_skip(tail);
            return tail;
        }
    if (list_is_empty(&log->delayed))
        log->delayed_until = node->now + DELAY_US + DELAY_ROUNDS * log->quorum_us;
    made = calloc(1, sizeof(*made));
    ensure(made);
    made->to = to;
    buffer_init(&made->skipped, OBJECT_SIZE_MAX);
    list_push_back(&log->delayed, &made->in_delayed);
    return made;
}

static bool delay_applies(const struct node_log *log, uint64_t peer)
{
    for (unsigned i = 0; i < log->fast_count; i++)
        if (log->fast[i] == peer)
            return false;
    return log->fast_count > 0;
}

static bool entry_has_barrier(const struct log_entry *entry)
{
    return entry && !list_is_empty(&entry->barriers);
}

bool node_log_delays(struct node *node, uint64_t to, const struct frame *head,
                     const struct message_put_obj *put)
{
    struct node_log *log = node_log_find(node, put->key);
    struct delayed_tail *tail;

    /* Only a new owner is sent a GC ballot. */
    if (!log || !node_log_is_leading(node, log) || !delay_applies(log, to) || put->ballot.size > 0)
        return false;
    /* A repair has no request id. The read that follows a barrier may ask every owner. */
    if (head->request == 0 || entry_has_barrier(log->proposed) || entry_has_barrier(log->chosen)) {
        node_log_send_delayed(node, log);
        return false;
    }
    tail = delay_open(node, log, to);
    tail->head = *head;
    tail->put = *put;
    tail->object = blob_keep(put->object);
    /* If the quorum takes twice as long as usual, it gets help. */
    log->send_at = instant_min(log->delayed_until, node->now + HEDGE_MIN_US + 2 * log->quorum_us);
    node_logs_wake(node, log->send_at);
    return true;
}

void node_log_try_entry_peer(struct node *node, struct node_log *log)
{
    uint64_t peer = 0;

    log->tried = 0;
    if (!log->next || !log->proposed || log->fast_count != 1 || node->now < log->trial_at)
        return;
    list_each (const struct node_task, task, &log->proposed->waiters, in_load) {
        if (task->kind != TASK_OP || task->away.tail_version == 0)
            continue;
        if (task->origin == log->fast[0])
            return;
        peer = task->origin;
    }
    if (peer == 0)
        return;
    node_log_send_delayed(node, log);
    log->fast[0] = log->tried = peer;
}

void node_log_note_quorum(struct node *node, struct node_log *log,
                          const struct node_outcome *outcome)
{
    uint64_t fast[ROUTE_MAX];
    uint32_t took_us = 0;
    uint8_t count = 0;
    size_t size = 0;

    for (unsigned i = 0; i < outcome->route_count; i++) {
        if (outcome->route[i].roles != ROLE_REPLICA)
            continue;
        fast[count++] = outcome->route[i].id8;
        took_us = outcome->route[i].took_us > took_us ? outcome->route[i].took_us : took_us;
    }
    if (log->tried != 0) {
        log->trials = count == 1 && fast[0] == log->tried
                          ? 0
                          : (uint8_t)instant_min(log->trials + 1u, TRIAL_DOUBLINGS);
        log->trial_at = node->now + (TRIAL_US << log->trials);
    }
    log->quorum_us = (7 * log->quorum_us + took_us) / 8;
    log->send_at = list_is_empty(&log->delayed) ? INSTANT_NEVER : log->delayed_until;
    list_each (struct delayed_tail, tail, &log->delayed, in_delayed) {
        size += tail->object->size + tail->skipped.size;
        /* The tail may be skipped, so its finished write stops waiting for this owner. */
        quorum_put_ack(node->quorum, node->now, tail->head.request, tail->to, STATUS_CLOSED);
    }
    /* Tails must not overtake each other. */
    if (count != log->fast_count || memcmp(fast, log->fast, count * sizeof(*fast)) != 0 ||
        size > DELAYED_SIZE_MAX)
        node_log_send_delayed(node, log);
    memcpy(log->fast, fast, count * sizeof(*fast));
    log->fast_count = count;
}
