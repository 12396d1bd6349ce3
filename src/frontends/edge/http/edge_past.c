/* edge_past.c: the parameters that select a past time or version (docs/reference/history.md). */
#include <inttypes.h>

#include "date.h"
#include "edge_http.h"

#define TIME_DIGITS 16u

bool edge_time_read(struct edge_call *call, const char *name, struct slice text, uint64_t *at)
{
    uint64_t ms;

    if (date_read_rfc3339(text, &ms)) {
        *at = op_time_of(ms);
        return true;
    }
    edge_fault_set(call->fault, PROBLEM_BAD_REQUEST, "`", name,
                   "` must be an RFC 3339 time with a time zone", NULL);
    edge_fault_hint(call->fault,
                    "for example 2026-11-21T10:00:00Z or 2026-11-21T11:00:00.250+01:00", NULL);
    return false;
}

bool edge_past_allows(struct edge_call *call)
{
    const struct op *op = call->op;
    const char *refused = op->wait_ms > 0                      ? "`wait`"
                          : op->session.size > 0               ? "Gossamer-Session"
                          : op->consistency == CONSISTENCY_ONE ? "consistency=one"
                          : op->consistency == CONSISTENCY_ALL ? "consistency=all"
                                                               : NULL;

    call->slot->is_past = true;
    if (refused)
        edge_fault_set(call->fault, PROBLEM_BAD_REQUEST, refused,
                       " cannot be used when reading history", NULL);
    return !refused;
}

bool edge_query_at(struct edge_call *call)
{
    struct slice text;

    if (!edge_query_get(call, "at", &text))
        return true;
    if (!edge_time_read(call, "at", text, &call->op->at))
        return false;
    call->slot->at_ms = op_time_ms(call->op->at);
    return edge_past_allows(call);
}

/* An id is the version's HLC timestamp in hexadecimal, a dash, and its revision. */
json_t *edge_json_version(struct dot id)
{
    return json_sprintf("%016" PRIx64 "-%" PRIu64, id.stamp, id.actor);
}

bool edge_version_read(struct slice text, struct dot *id)
{
    *id = (struct dot){0};
    if (text.size < TIME_DIGITS + 2 || text.data[TIME_DIGITS] != '-')
        return false;
    return text_hex(slice_of(text.data, TIME_DIGITS), TIME_DIGITS, &id->stamp) &&
           edge_decimal(slice_of(text.data + TIME_DIGITS + 1, text.size - TIME_DIGITS - 1),
                        &id->actor) &&
           id->stamp < INT64_MAX && (id->stamp != 0 || id->actor != 0);
}

bool edge_query_version(struct edge_call *call)
{
    struct slice text;

    if (!edge_query_get(call, "version", &text))
        return true;
    call->op->kv.past = PAST_VERSION;
    if (call->op->at != 0)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`at` and `version` cannot be combined");
    if (!edge_version_read(text, &call->op->kv.version))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`version` must be an id from GET /v1/history/NS/KEY");
    return edge_past_allows(call);
}
