/* resp_around.c: what programs ask of a server about its keys, and about other databases. */
#include "hash.h"
#include "keyname.h"
#include "resp.h"

/* --- RANDOMKEY chooses among the next ANY_WINDOW keys after those that the previous call has
 * listed, and wraps around at the end. The slot's text holds the key that is chosen so far. A walk
 * can miss a key that is being renamed, so if it finds none in a strong namespace, a snapshot
 * follows. */

#define ANY_WINDOW 1000u

/* In resp.last. ANY_ONWARD follows ANY_FROM_START as long as pages have only empty sets. */
enum any_phase { ANY_AFTER, ANY_FROM_START, ANY_SNAPSHOT, ANY_ONWARD };

static struct buffer *any_position(const struct resp_call *call)
{
    uint64_t hash = hash_xxh64(0, call->resp->ns, call->resp->ns_size);

    return &resp_peer(call->conn->edge)->samples[hash % RESP_SAMPLES];
}

RESP_BUILD(resp_any_build)
{
    struct edge_resp_work *work = &call->slot->resp;
    const struct buffer *position = any_position(call);

    if (work->step == 0)
        work->last = position->size > 0 ? ANY_AFTER : ANY_FROM_START;
    call->op->kind = OP_LIST;
    call->op->list.limit = ANY_WINDOW - (uint32_t)work->number;
    call->op->list.is_snapshot = work->last == ANY_SNAPSHOT;
    call->op->list.marks_empty = !resp_is_ordered(call);
    if (work->last == ANY_AFTER || work->last == ANY_ONWARD)
        call->op->list.after = slice_of(position->data, position->size);
    return RESP_OP;
}

/* Chooses a key by reservoir sampling, and advances the position. */
static bool any_keep(struct resp_call *call, const struct result_list *list)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct buffer *text = &call->slot->base.text, *position = any_position(call);
    struct slice last;

    position->size = 0;
    if (list->item_count == 0)
        return true;
    last = list->items[list->item_count - 1].key;
    position->max = text->max = VALUE_SIZE_MAX;
    for (const struct result_item *item = list->items; item < list->items + list->item_count;
         item++) {
        if (item->value.is_tombstone ||
            prng_below(&call->conn->edge->prng, (uint64_t)++work->number) > 0)
            continue;
        text->size = 0;
        if (!buffer_append(text, item->key.data, item->key.size))
            return false;
        work->size = text->size;
    }
    return !list->is_truncated || buffer_append(position, last.data, last.size);
}

RESP_RENDER(resp_any)
{
    struct edge_resp_work *work = &call->slot->resp;
    uint8_t buffer[KEY_SIZE_MAX];

    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    if (!any_keep(call, &result->list))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    if (work->number == 0 && result->list.is_truncated && result->list.item_count > 0) {
        work->last = work->last == ANY_AFTER ? ANY_AFTER : ANY_ONWARD;
        return RESP_OP;
    }
    if ((work->last == ANY_AFTER && !result->list.is_truncated && work->number < ANY_WINDOW) ||
        (work->last == ANY_FROM_START && work->number == 0 && resp_is_ordered(call))) {
        work->last++;
        return RESP_OP;
    }
    if (call->slot->resp.number == 0)
        resp_put_null(call->out, call->resp);
    else
        resp_put_bulk(
            call->out,
            keyname_key(slice_of(call->slot->base.text.data, call->slot->resp.size), buffer));
    return RESP_DONE;
}

/* --- MEMORY USAGE key [SAMPLES count]: the owner of a key with one order tells it. Of others a
 * listing does, in which the first key that begins like this one is itself */

RESP_BUILD(resp_memory_build)
{
    int64_t samples = 0;

    if (!resp_is_word(call->args[1], "usage"))
        return RESP_DONE;
    if (call->count != 3 && (call->count != 5 || !resp_is_word(call->args[3], "samples")))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (call->count == 5 && !resp_number(call, call->args[4], &samples))
        return RESP_FAULT;
    if (samples < 0)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (resp_is_ordered(call))
        return resp_edit(call);
    if (!resp_key_name(call, call->args[2], &call->op->list.prefix))
        return RESP_FAULT;
    call->op->kind = OP_LIST;
    call->op->list.limit = 1;
    return RESP_OP;
}

RESP_RENDER(resp_memory)
{
    struct slice name;

    if (!result)
        return resp_memory_tell(call);
    if (resp_is_ordered(call))
        return resp_edited(call, result);
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    resp_args(call);
    if (result->list.item_count > 0 && resp_key_name(call, call->args[2], &name) &&
        slice_equal(result->list.items[0].key, name))
        resp_put_number(call->out, (int64_t)(name.size + result->list.items[0].value.size));
    else
        resp_put_null(call->out, call->resp);
    return RESP_DONE;
}

/* --- WAIT replicas ms: a write is answered when a quorum has it, so nothing is waited for. Of its
 * owners one counts as the master. */

RESP_BUILD(resp_replicas_build)
{
    int64_t number;

    if (!resp_number(call, call->args[1], &number) || !resp_number(call, call->args[2], &number))
        return RESP_FAULT;
    call->op->kind = OP_SPACE_GET;
    if (call->slot->resp.step > 0) /* nothing is set for its own */
        call->op->ns = slice_text("_default");
    return RESP_OP;
}

RESP_RENDER(resp_replicas)
{
    if (result->status == STATUS_MISSING && call->slot->resp.step == 0)
        return RESP_OP;
    if (result->status != STATUS_OK || result->spaces.count == 0)
        return resp_refused(call, result);
    resp_put_number(call->out, result->spaces.items[0].full.replicas / 2);
    return RESP_DONE;
}

/* --- MOVE, SWAPDB */

RESP_RENDER(resp_apart)
{
    (void)result;
    return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "'", call->command->name,
                      "' is not possible: databases are namespaces, and two of them cannot be "
                      "changed atomically");
}
