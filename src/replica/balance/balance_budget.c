/* balance_budget.c: how much may be sent beyond first requests. A second request hides one slow
 * peer ("The Tail at Scale", Dean and Barroso 2013) and drowns a cluster in which all are slow. So
 * both kinds are a share of what is asked anyway.
 *
 *   hedge   the answer takes longer than 19 of 20 of its class: one more peer is asked. 5 % of
 *           reads, saved up to 10: a bucket, for slowness comes in bursts
 *   retry   a peer failed or was silent for long: the next is asked. 20 % of what was asked within
 *           10 s, and 10 a second for those who ask little
 *
 * The 95th percentile is followed without a histogram: up by 19 steps when a request takes longer,
 * down by one when it does not, which stands still where one of 20 does ("Frugal Streaming", Ma,
 * Muthukrishnan and Sandler 2013). A step is a part of the figure itself, so it is found in some
 * dozens of requests wherever it lies. */
#include "balance_room.h"

#define TAIL_MIN INSTANT_MS(2)    /* below it a second request costs more than it brings */
#define TAIL_MAX INSTANT_S(1)     /* a figure that grew in an outage comes down again soon */
#define TAIL_START INSTANT_MS(10) /* several round trips of a LAN, and one disk read */
#define TAIL_STEPS 512            /* of a figure */
#define HEDGES_MAX 1000u          /* 1/100 */
#define WINDOW_US INSTANT_S(10)
#define RETRIES_FREE 100u /* of a window: 10 a second */

void balance_budget_init(struct balance *balance)
{
    for (unsigned class = 0; class < BALANCE_CLASSES; class++)
        balance->budget.tail_us[class] = TAIL_START;
}

void balance_tail_learn(struct balance *balance, enum balance_class class, uint64_t took_us)
{
    uint64_t *tail = &balance->budget.tail_us[class];
    uint64_t step = *tail / TAIL_STEPS + 1;

    if (took_us > *tail)
        *tail = *tail + 19 * step < TAIL_MAX ? *tail + 19 * step : TAIL_MAX;
    else if (*tail > TAIL_MIN)
        *tail -= step;
}

uint64_t balance_hedge_after(const struct balance *balance, enum balance_class class)
{
    return balance->budget.tail_us[class];
}

static void budget_turn(struct balance_budget *budget, instant now)
{
    if (now < budget->since + WINDOW_US)
        return;
    budget->asked_before = now < budget->since + 2 * WINDOW_US ? budget->asked : 0;
    budget->asked = budget->retries = 0;
    budget->since = now;
}

void balance_asked(struct balance *balance, instant now, bool is_read)
{
    struct balance_budget *budget = &balance->budget;

    budget_turn(budget, now);
    budget->asked++;
    budget->hedges += is_read ? balance->config.hedge_percent : 0;
    if (budget->hedges > HEDGES_MAX)
        budget->hedges = HEDGES_MAX;
}

bool balance_may_hedge(struct balance *balance)
{
    if (balance->budget.hedges < 100)
        return false;
    balance->budget.hedges -= 100;
    return true;
}

bool balance_may_retry(struct balance *balance, instant now)
{
    struct balance_budget *budget = &balance->budget;
    uint64_t asked;

    budget_turn(budget, now);
    asked = budget->asked > budget->asked_before ? budget->asked : budget->asked_before;
    if (budget->retries >= RETRIES_FREE + asked * balance->config.retry_percent / 100)
        return false;
    budget->retries++;
    return true;
}
