/* resp_page.c: what is in a set or a hash. The core gives it out in pages, Redis' protocol wants
 * the number of elements in front of them; so they are gathered in the slot's text until the last
 * page is here, and behind them stands the path at which the next one begins. */
#include "ensure.h"
#include "resp.h"

RESP_BUILD(resp_page)
{
    struct resp_slot *slot = call->slot;

    if (!resp_key(call, call->args[1]))
        return RESP_FAULT;
    slot->base.text.max = EDGE_REPLY_MAX;
    call->op->kind = OP_COLLECTION;
    call->op->collection.limit = LIST_LIMIT_MAX;
    if (slot->resp.step > 0)
        call->op->collection.after = slice_of(slot->base.text.data + slot->resp.size,
                                              slot->base.text.size - slot->resp.size);
    return RESP_OP;
}

/* Writes an element behind the others; false: it is none that Redis clients see. */
typedef bool page_element(struct edge_out *out, const struct result_element *elements,
                          uint32_t left);

/* Takes in one page. DONE: it was the last. */
static enum resp_verdict page_take(struct resp_call *call, const struct result *result,
                                   enum value_type type, page_element *put)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct buffer *text = &call->slot->base.text;
    bool is_counting =
        strcmp(call->command->name + 1, "len") == 0 || strcmp(call->command->name + 1, "card") == 0;
    struct edge_out out;

    if (result->status == STATUS_MISSING)
        return RESP_DONE;
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    if ((result->types & RESP_COLLECTIONS) && result->element_count == 0 &&
        !result->has_more_elements)
        return RESP_DONE; /* the collection is empty */
    if (result->types != 1u << type)
        return resp_other_type(call, result);
    text->size = work->size;
    edge_out_begin(&out, text, 256);
    for (uint32_t i = 0; i < result->element_count; i++) {
        work->number += put(&out, &result->elements[i], result->element_count - i);
        if (is_counting && !out.is_full)
            out.at = text->data;
    }
    if (!edge_out_end(&out, 0))
        return resp_too_large(call);
    work->size = text->size;
    if (!result->has_more_elements || result->element_count == 0)
        return RESP_DONE;
    if (!buffer_append(text, result->elements[result->element_count - 1].path.data,
                       result->elements[result->element_count - 1].path.size))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return RESP_OP;
}

/* --- sets */

static bool page_member(struct edge_out *out, const struct result_element *element, uint32_t left)
{
    (void)left;
    if (element->path.size < 2 || element->path.data[0] != TYPE_SET)
        return false;
    resp_put_bulk(out, slice_of(element->path.data + 1, element->path.size - 1));
    return true;
}

RESP_RENDER(resp_members)
{
    const struct edge_resp_work *work = &call->slot->resp;
    enum resp_verdict verdict = page_take(call, result, TYPE_SET, page_member);

    if (verdict != RESP_DONE)
        return verdict;
    if (call->command->name[1] == 'c')
        return resp_reply_number(call, work->number);
    resp_put_members(call->out, call->resp, (size_t)work->number);
    edge_put(call->out, call->slot->base.text.data, work->size);
    return RESP_DONE;
}

/* --- hashes */

bool resp_is_field(struct slice path, struct slice *field)
{
    const uint8_t *zero = path.size > 3 ? memchr(path.data + 1, 0, path.size - 1) : NULL;

    if (!zero || path.data[0] != TYPE_MAP || zero + 2 != path.data + path.size ||
        (zero[1] != TYPE_REGISTER && zero[1] != TYPE_COUNTER))
        return false;
    *field = slice_of(path.data + 1, (size_t)(zero - path.data) - 1);
    return true;
}

/* Returns whether a row is the value of a field. The next row hides it if it has the same field. */
static bool page_is_shown(const struct result_element *elements, uint32_t left, struct slice *field)
{
    struct slice path = elements[0].path;

    return resp_is_field(path, field) &&
           (left == 1 || !slice_has_prefix(elements[1].path, slice_of(path.data, path.size - 1)));
}

static bool page_field(struct edge_out *out, const struct result_element *elements, uint32_t left)
{
    struct slice field;

    if (!page_is_shown(elements, left, &field))
        return false;
    resp_put_bulk(out, field);
    return true;
}

static bool page_value(struct edge_out *out, const struct result_element *elements, uint32_t left)
{
    char number[EDGE_NUMBER_TEXT];
    struct slice field;

    if (!page_is_shown(elements, left, &field))
        return false;
    if (elements[0].types & 1u << TYPE_COUNTER)
        resp_put_text(out, resp_number_text(number, elements[0].number));
    else
        resp_put_bulk(out, elements[0].value_count ? elements[0].values[0].body : SLICE_NONE);
    return true;
}

static bool page_pair(struct edge_out *out, const struct result_element *elements, uint32_t left)
{
    return page_field(out, elements, left) && page_value(out, elements, left);
}

/* HLEN, HKEYS, HVALS, HGETALL */
RESP_RENDER(resp_fields)
{
    const struct edge_resp_work *work = &call->slot->resp;
    char letter = call->command->name[1];
    enum resp_verdict verdict = page_take(call, result, TYPE_MAP,
                                          letter == 'k'   ? page_field
                                          : letter == 'v' ? page_value
                                                          : page_pair);

    if (verdict != RESP_DONE)
        return verdict;
    if (letter == 'l')
        return resp_reply_number(call, work->number);
    if (letter == 'g')
        resp_put_pairs(call->out, call->resp, (size_t)work->number);
    else
        resp_put_count(call->out, (size_t)work->number);
    edge_put(call->out, call->slot->base.text.data, work->size);
    return RESP_DONE;
}

/* --- sets and hashes that hold nothing. With Redis a key goes with its last member.
 * Here the head of a collection stays when its elements are removed: an add that is under way at
 * another peer counts on it (docs/internals/types.md#collections). So before a Redis client is told
 * of such a key, it is looked at whether anything is in it; if not, there is no key for whoever
 * reads, and room for who writes.
 *
 *    EXISTS s   GET s: a set  -->  what is in it?  --nothing-->  there is no such key
 *    SET s v    PUT s: a set is there  -->  what is in it?  --nothing-->  DELETE s  -->  PUT s
 */

/* Tells whether a result is about the head of a collection whose elements matter to the command. */
static bool hollow_is_met(const struct resp_call *call, const struct result *result)
{
    const struct resp_command *command = call->command;

    if (!(result->types & RESP_COLLECTIONS) || result->types & ~RESP_COLLECTIONS ||
        result->element_count > 0 || command->width == 0 || command->build == resp_page ||
        command->render == resp_value_or_null ||
        (command->build == resp_member_get && result->types == 1u << TYPE_SET) ||
        (command->build == resp_field_get && result->types == 1u << TYPE_MAP))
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

static bool hollow_has_xx(struct resp_call *call)
{
    struct resp_options options;

    resp_args(call);
    return strcmp(call->command->name, "set") == 0 && call->count > 3 &&
           resp_options(call, 3, ~0u, &options) && options.has & OPTION_XX;
}

/* Returns whether a refused command would write nothing if the key were absent, and sets `shown` to
 * that result. Deleting the root for it would hide an element that another client is adding. */
static bool hollow_is_no_obstacle(struct resp_call *call, struct result *shown)
{
    bool is_removal =
        call->command->build == resp_member_del || call->command->build == resp_field_del;

    *shown =
        (struct result){.kind = OP_UPDATE, .status = is_removal ? STATUS_OK : STATUS_PRECONDITION};
    return is_removal || hollow_has_xx(call);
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
        if (work->status != STATUS_OK && (*result)->element_count > 0 &&
            !(work->types & 1u << (*result)->elements[0].path.data[0]))
            return true; /* another client has replaced the empty collection */
        if (!is_full && work->status != STATUS_OK && hollow_is_no_obstacle(call, shown)) {
            *result = shown;
            return false;
        }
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
    if (is_asked) {
        op->collection.limit = 1;
    } else { /* only the root, because another client may have replaced it */
        op->kv.only_type = (uint8_t)__builtin_ctz(call->slot->resp.types & RESP_COLLECTIONS);
        op->kv.returns_value = true; /* so that a concurrent DEL has the same sequencer */
    }
    return resp_key(call, call->command->first == 1 ? call->part[0] : call->args[1]) ? RESP_OP
                                                                                     : RESP_FAULT;
}
