/* edge_since.c: conditions by date (RFC 9110 sections 13.1.3 and 13.1.4). A read compares the value
 * that it is about to send, and a write uses flow_guard_date. Unlike entity tags, dates cannot
 * distinguish two writes within one second. */
#include "edge_http.h"

/* Returns the second after a date, counted from 1970, or 0 if the field is absent or invalid. */
static uint64_t since_read(const struct edge_call *call, enum edge_field field)
{
    uint64_t wall_ms;

    return call->head->seen[field] &&
                   date_read(call->head->fields[field], call->edge->wall_ms, &wall_ms)
               ? wall_ms / 1000 + 1
               : 0;
}

void edge_since_parse(struct edge_call *call)
{
    const struct edge_head *head = call->head;

    if (!head->seen[EDGE_FIELD_IF_MATCH])
        call->slot->unmodified = since_read(call, EDGE_FIELD_IF_UNMODIFIED_SINCE);
    if (!head->seen[EDGE_FIELD_IF_NONE_MATCH] && (head->method & EDGE_SAFE))
        call->slot->modified = since_read(call, EDGE_FIELD_IF_MODIFIED_SINCE);
}

bool edge_since_fails(const struct http_slot *slot, const struct result_value *value)
{
    return slot->unmodified && flow_is_modified(value, slot->unmodified);
}

bool edge_since_is_known(const struct http_slot *slot, const struct result_value *value)
{
    return !flow_is_modified(value, slot->modified);
}
