/* node_log_delay.c: delays the tails for the owners that a quorum does not need
 * (docs/internals/log.md#the-slowest-owners). To the protocol, that is a slow network. */
#include <stdlib.h>

#include "node_log_impl.h"

#define DELAY_US INSTANT_MS(10)
#define HEDGE_MIN_US INSTANT_MS(1)
#define DELAYED_SIZE_MAX (32u << 10) /* bytes that may stay delayed after their round */

struct delayed_tail {
    struct list in_delayed;
    uint64_t to;
    struct frame head;
    struct message_put_obj put;
    uint8_t object[];
};

void node_log_send_delayed(struct node *node, struct node_log *log)
{
    list_drain (struct delayed_tail, tail, &log->delayed, in_delayed) {
        if (node->fx)
            (void)node_send(node, tail->to, &tail->head,
                            &(struct message){.kind = MESSAGE_PUT_OBJ, .put_obj = tail->put});
        free(tail);
    }
    log->delayed_size = 0;
    log->send_at = INSTANT_NEVER;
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
    if (entry_has_barrier(log->proposed) || entry_has_barrier(log->chosen)) {
        node_log_send_delayed(node, log); /* the read that follows may ask every owner */
        return false;
    }
    tail = malloc(sizeof(*tail) + put->object.size);
    ensure(tail);
    *tail = (struct delayed_tail){.to = to, .head = *head, .put = *put};
    tail->put.ns = slice_text(LOG_NAMESPACE);
    tail->put.key = log->ns;
    tail->put.object.data = memcpy(tail->object, put->object.data, put->object.size);
    if (list_is_empty(&log->delayed))
        log->delayed_until = node->now + DELAY_US;
    list_init(&tail->in_delayed);
    list_push_back(&log->delayed, &tail->in_delayed);
    log->delayed_size += put->object.size;
    /* If the quorum takes twice as long as usual, it gets help. */
    log->send_at = instant_min(log->delayed_until, node->now + HEDGE_MIN_US + 2 * log->quorum_us);
    node_logs_wake(node, log->send_at);
    return true;
}

void node_log_note_quorum(struct node *node, struct node_log *log,
                          const struct node_outcome *outcome)
{
    uint64_t fast[ROUTE_MAX];
    uint32_t took_us = 0;
    uint8_t count = 0;

    for (unsigned i = 0; i < outcome->route_count; i++) {
        if (outcome->route[i].roles != ROLE_REPLICA)
            continue;
        fast[count++] = outcome->route[i].id8;
        took_us = outcome->route[i].took_us > took_us ? outcome->route[i].took_us : took_us;
    }
    log->quorum_us = (7 * log->quorum_us + took_us) / 8;
    log->send_at = list_is_empty(&log->delayed) ? INSTANT_NEVER : log->delayed_until;
    /* Tails must not overtake each other. A large one gains nothing by sharing a sync. */
    if (count != log->fast_count || memcmp(fast, log->fast, count * sizeof(*fast)) != 0 ||
        log->delayed_size > DELAYED_SIZE_MAX)
        node_log_send_delayed(node, log);
    memcpy(log->fast, fast, count * sizeof(*fast));
    log->fast_count = count;
}
