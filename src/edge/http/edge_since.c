/* edge_since.c: conditions by date (RFC 9110 sections 13.1.3 and 13.1.4). Dates have whole seconds:
 * of two writes within one second they know nothing, entity tags do.
 *
 * A read compares what it is about to send. A write asks first, because what is there may change
 * meanwhile, and its coordinator compares entity tags only:
 *
 *   PUT, If-Unmodified-Since: D --> GET --> not modified since: PUT with If-Match: the tag it has
 *                                           nothing is there:   PUT with If-None-Match: *
 *                                           it was:             PUT with an If-Match that no tag
 * fits
 */
#include <stdlib.h>
#include "edge_http.h"

/* A date in seconds since 1970, and 1; 0: the field is not there, or is no date. */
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

/* The dates of a strong key come from the clocks of different peers, and need not rise with its
 * revisions. So such a key may have been modified since any date. */
bool edge_since_fails(const struct http_slot *slot, const struct result_value *value)
{
    return slot->unmodified && (value->revision || value->modified_ms / 1000 >= slot->unmodified);
}

bool edge_since_is_known(const struct http_slot *slot, const struct result_value *value)
{
    return !value->revision && value->modified_ms / 1000 < slot->modified;
}

bool edge_since_ask(struct http_slot *slot, struct op *op)
{
    if (!slot->unmodified || op->kind == OP_GET)
        return true;
    slot->write = malloc(sizeof *slot->write);
    if (!slot->write)
        return false;
    *slot->write = *op;
    slot->write->kv.body = slice_of(slot->base.body.data, slot->base.body.size);
    *op = (struct op){.kind = OP_GET,
                      .consistency = op->consistency,
                      .timeout_ms = op->timeout_ms,
                      .kv.is_fresh = true,
                      .ns = op->ns,
                      .key = op->key,
                      .session = op->session,
                      .balance = op->balance,
                      .trace = op->trace};
    return true;
}

/* Says in entity tags what the date says. */
static void since_condition(const struct http_slot *slot, const struct result *result)
{
    struct op *op = slot->write;

    if (result->status == STATUS_MISSING) {
        op->condition |= CONDITION_ABSENT;
    } else if (result->value_count == 0 || (result->types & ~(1u << TYPE_VALUE))) {
        return; /* of such a key no date is told */
    } else if (edge_since_fails(slot, result->values)) {
        op->condition = CONDITION_MATCH;
        op->etag_count = 0;
    } else if (op->etag_count == 0) {
        op->condition |= CONDITION_MATCH;
        op->etags[op->etag_count++] = result->values[0].etag;
    }
}

static bool since_goes_on(struct edge_ring *ring, struct http_slot *slot)
{
    slot->base.state = SLOT_AGAIN;
    ring->open--;
    ring->again++;
    return true;
}

bool edge_since_told(struct edge_ring *ring, struct http_slot *slot, const struct result *result)
{
    if (slot->again)
        return slot->again(slot, result) && since_goes_on(ring, slot);
    if (!slot->write)
        return false;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING) {
        free(slot->write);
        slot->write = NULL;
        slot->is_unsent = true;
        return false;
    }
    since_condition(slot, result);
    return since_goes_on(ring, slot);
}

bool edge_slot_again(struct http_slot *slot, const struct op *op)
{
    slot->write = malloc(sizeof *slot->write);
    if (slot->write)
        *slot->write = *op;
    return slot->write;
}

bool edge_since_next(struct edge_ring *ring, struct op *op, uint32_t *number)
{
    struct http_slot *slot;

    if (ring->again == 0)
        return false;
    for (*number = ring->head; (slot = http_slot_at(ring, *number))->base.state != SLOT_AGAIN;)
        ++*number;
    *op = *slot->write;
    free(slot->write);
    slot->write = NULL;
    slot->base.state = SLOT_OPEN;
    ring->again--;
    ring->open++;
    return true;
}
