/* resp_hollow.c: sets and hashes that hold nothing. With Redis a key goes with its last member.
 * Here the head of a collection stays when its elements are removed: an add that is under way at
 * another peer counts on it (docs/internals/types.md#collections). So before a Redis client is told
 * of such a key, it is looked at whether anything is in it; if not, there is no key for whoever
 * reads, and room for who writes.
 *
 *    EXISTS s   GET s: a set  -->  what is in it?  --nothing-->  there is no such key
 *    SET s v    PUT s: a set is there  -->  what is in it?  --nothing-->  DELETE s  -->  PUT s
 */
#include "ensure.h"
#include "resp.h"

bool resp_is_hollow(const struct result *page)
{
    return (page->types & RESP_COLLECTIONS) && page->element_count == 0 && !page->has_more_elements;
}

/* Tells whether a result is about the head of a collection whose elements matter to the command. */
static bool hollow_is_met(const struct resp_call *call, const struct result *result)
{
    if (!(result->types & RESP_COLLECTIONS) || result->element_count > 0 ||
        call->command->width == 0 || call->command->build == resp_page ||
        call->command->join == JOIN_LIST)
        return false;
    return result->status == STATUS_TYPE || result->status == STATUS_PRECONDITION ||
           (result->status == STATUS_OK && result->kind == OP_GET);
}

/* What the command would have been told, had it been known that the key is full, or empty. */
static void hollow_show(const struct resp_call *call, bool is_full, struct result *shown)
{
    static const struct result_value none;
    const struct edge_resp_work *work = &call->slot->resp;

    *shown = (struct result){.kind = OP_GET, .status = STATUS_MISSING};
    if (is_full)
        *shown = (struct result){.kind = work->status == STATUS_OK ? OP_GET : OP_PUT,
                                 .status = work->status,
                                 .types = work->types,
                                 .value_count = 1,
                                 .values = &none};
}

bool resp_hollow_hears(struct resp_call *call, const struct result **result, struct result *shown)
{
    struct edge_resp_work *work = &call->slot->resp;
    bool is_full = (*result)->element_count > 0 || (*result)->has_more_elements;

    switch ((enum resp_hollow)work->hollow) {
    case HOLLOW_UNSEEN:
        if (!hollow_is_met(call, *result))
            return false;
        work->types = (uint16_t)(*result)->types;
        work->status = (*result)->status;
        work->hollow = HOLLOW_ASKED;
        return true;
    case HOLLOW_ASKED:
        work->hollow = HOLLOW_KNOWN;
        if ((*result)->status != STATUS_OK && (*result)->status != STATUS_MISSING)
            return false;
        if (!is_full && work->status != STATUS_OK) {
            work->hollow = HOLLOW_CLEARED;
            return true;
        }
        hollow_show(call, is_full, shown);
        *result = shown;
        return false;
    case HOLLOW_CLEARED:
        work->hollow = HOLLOW_KNOWN;
        return (*result)->status == STATUS_OK;
    case HOLLOW_KNOWN:
        return false;
    }
    ensure_unreachable();
}

RESP_BUILD(resp_hollow_build)
{
    struct op *op = call->op;
    bool is_asked = call->slot->resp.hollow == HOLLOW_ASKED;

    op->kind = is_asked ? OP_COLLECTION : OP_DELETE;
    if (is_asked)
        op->collection.limit = 1;
    else /* nothing of another type: others may have been faster */
        op->kv.only_type = (uint8_t)__builtin_ctz(call->slot->resp.types & RESP_COLLECTIONS);
    return resp_key(call, call->command->first == 1 ? call->part[0] : call->args[1]) ? RESP_OP
                                                                                     : RESP_FAULT;
}
