/* Asking owners in order for a GET or a SCAN: as many as are needed, the best first, and one more
 * when one fails or is slow ("The Tail at Scale", Dean and Barroso 2013). A PUT asks all owners at
 * once, and its fallbacks in the same way, if it has any. A LIST asks everybody. */
#include "quorum_room.h"

#define HEDGE_MIN INSTANT_MS(10)       /* several round trips of a LAN, and one disk read */
#define HEDGE_SCAN_MAX INSTANT_MS(500) /* a backup has a long deadline, and many scans */
#define HEDGE_SHARE 8                  /* of the time left: leaves room for further ones */

static bool ask_may(const struct quorum *quorum, const struct quorum_op *op, enum quorum_why why)
{
    return op->kind == QUORUM_PUT || !quorum->config.may_ask ||
           quorum->config.may_ask(quorum->config.context, why);
}

static void ask_send(struct quorum *quorum, instant now, struct quorum_op *op,
                     struct quorum_part *part)
{
    if (op->kind == QUORUM_PUT)
        quorum_put_send(quorum, now, op, part);
    else if (op->kind == QUORUM_GET)
        quorum_get_send(quorum, now, op, part);
    else
        quorum_scan_send(quorum, op, part);
}

void quorum_ask_hedge(struct quorum *quorum, instant now, struct quorum_op *op)
{
    uint64_t delay = op->deadline > now ? (op->deadline - now) / HEDGE_SHARE : 0;

    if (delay < HEDGE_MIN)
        delay = HEDGE_MIN;
    if (op->kind == QUORUM_SCAN && delay > HEDGE_SCAN_MAX)
        delay = HEDGE_SCAN_MAX;
    if (op->hedge_us > 0 && op->hedge_us < delay)
        delay = op->hedge_us;
    op->hedge = quorum_op_failure(op) == STATUS_LAYOUT ? instant_add(now, delay) : INSTANT_NEVER;
    for (unsigned i = 0; i < op->part_count; i++)
        if (op->parts[i].state == PART_IDLE)
            op->hedge = instant_add(now, delay);
    quorum_timer_set(quorum, op);
}

/* Returns whether the next question is a retry. A recovering owner refuses every read at no cost,
 * so asking another in its place must not depend on the retry budget. */
static bool ask_is_retry(const struct quorum_op *op)
{
    for (unsigned i = 0; i < op->part_count; i++)
        if (!op->parts[i].owner.is_self && op->parts[i].status == STATUS_RECOVERING)
            return false;
    return op->is_begun;
}

void quorum_ask(struct quorum *quorum, instant now, struct quorum_op *op)
{
    const unsigned counted = 1u << PART_ANSWERED | 1u << PART_ASKED;
    enum quorum_why why = ask_is_retry(op) ? QUORUM_RETRY : QUORUM_FIRST;
    bool is_asked = false;

    array_each (struct quorum_part, part, op->parts, op->part_count) {
        bool base = quorum_op_reach(op, false, counted) < op->base_required;
        bool target = quorum_op_reach(op, true, counted) < op->target_required;

        if (part->state != PART_IDLE)
            continue;
        if (!(base && part->owner.is_base) && !(target && part->owner.is_target))
            continue;
        if (!ask_may(quorum, op, why))
            break;
        ask_send(quorum, now, op, part);
        is_asked = true;
    }
    op->is_begun = true;
    if (is_asked || op->kind == QUORUM_PUT || quorum_op_failure(op) == STATUS_LAYOUT)
        quorum_ask_hedge(quorum, now, op);
}

bool quorum_ask_slow(struct quorum *quorum, instant now, struct quorum_op *op)
{
    enum quorum_why why = op->hedge_us > 0 ? QUORUM_HEDGE : QUORUM_RETRY;

    unsigned i = 0;

    op->hedge_us = 0;
    while (i < op->part_count && op->parts[i].state != PART_IDLE)
        i++;
    if (i == op->part_count && quorum_op_failure(op) == STATUS_LAYOUT)
        return false;
    if (i < op->part_count && ask_may(quorum, op, why))
        ask_send(quorum, now, op, &op->parts[i]);
    quorum_ask_hedge(quorum, now, op);
    return true;
}
