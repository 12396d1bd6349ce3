/* flow_strong.c: makes a namespace strong while it has neither keys nor settings. Every peer may
 * try at once. A peer that is too late is refused, and learns by gossip that the namespace is
 * strong, so only a second refusal counts. Other failures, such as too few peers, are retried
 * without limit. */
#include "flow.h"

#define FAILURES_QUIET 10u

static bool strong_step(struct flow *flow, const struct result *result)
{
    struct flow_strong *strong = (struct flow_strong *)flow;

    strong->outcome = STRONG_RETRY;
    if (result->status == STATUS_OK)
        strong->outcome = STRONG_CREATED;
    else if (result->status == STATUS_CONFLICT || result->status == STATUS_PRECONDITION)
        strong->outcome = ++strong->refusals > 1 ? STRONG_REFUSED : STRONG_RETRY;
    else if (++strong->failures == FAILURES_QUIET)
        strong->outcome = STRONG_OVERDUE;
    return false;
}

void flow_strong_attempt(struct flow_strong *strong, struct slice ns)
{
    strong->flow.step = strong_step;
    strong->flow.op = (struct op){.kind = OP_SPACE_PUT,
                                  .condition = CONDITION_ABSENT,
                                  .ns = ns,
                                  .space.settings = {.set = SPACE_CONFLICT,
                                                     .conflict = CONFLICT_STRONG,
                                                     .placement = PLACEMENT_PREFERRED}};
}
