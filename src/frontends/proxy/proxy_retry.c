/* proxy_retry.c: when a request may be sent once more. Never when the client has seen a part of an
 * answer, and never when an instance may have done it already, unless doing it twice is as good as
 * once. */
#include "proxy.h"

#define COST 5u        /* requests that pay for a repeat */
#define SPENT_MAX 100u /* at once */

void proxy_budget_asked(struct proxy_budget *budget)
{
    budget->spent -= budget->spent > 0;
}

bool proxy_may_retry(const struct proxy_try *made, struct proxy_budget *budget)
{
    if (made->is_answered || !made->is_whole || made->tries >= PROXY_TRIES_MAX)
        return false;
    if (!made->is_sent)
        return true; /* nobody has done any work for it */
    if (made->is_idempotent && made->is_lost)
        return true;
    if (!made->is_idempotent || budget->spent + COST > SPENT_MAX)
        return false;
    budget->spent += COST;
    return true;
}
