/* edge_crdt.c: requests for keys of CRDT types become ops (docs/reference/clients.md#types). */
#include "edge_crdt.h"

/* ?ttl= makes an op of its own, which gives the key a time to live; with a change it is a part of
 * that. "none" takes the time away. */
static bool crdt_ttl(struct edge_call *call)
{
    struct slice text;

    if (!edge_query_get(call, "ttl", &text))
        return true;
    call->op->kv.update = UPDATE_EXPIRY;
    call->slot->wanted_type = TYPE_END;
    return slice_equal(text, slice_text("none")) || edge_query_ttl(call, &call->op->kv.ttl_ms);
}

/* Tells whether a change can go with the time that was asked for. */
static bool crdt_may_end(struct edge_call *call, bool is_collection)
{
    if (call->op->kv.update != UPDATE_EXPIRY)
        return true;
    if (call->op->kv.ttl_ms == 0)
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST,
            "`ttl=none` cannot be combined with an update of the value: send two requests");
    if (is_collection)
        return edge_refuse(call->fault, PROBLEM_NOT_IMPLEMENTED,
                           "sets and maps cannot expire, because each member is stored separately");
    return true;
}

/* One change of one row is an op by itself; several are a list, and the core makes an op of each.
 */
static enum edge_verdict crdt_op(struct edge_changes *changes)
{
    struct edge_call *call = changes->call;
    struct buffer *list = changes->list;
    struct op *op = call->op;
    struct reader in = reader_over(slice_of(list->data, list->size));
    struct slice path;
    uint8_t name[ROW_NAME_SIZE_MAX], type;
    struct writer out = writer_over(name, sizeof name);
    size_t start = list->size;

    path = read_slice(&in, read_u16(&in));
    type = read_u8(&in);
    if (!crdt_may_end(call, path.size || type == TYPE_SET || type == TYPE_MAP))
        return VERDICT_FAULT;
    op->kv.update = type;
    op->kv.body = read_slice(&in, read_u32(&in));
    call->slot->wanted_type = path.size ? path.data[0] : op->kv.update;
    /* The removal of a field takes whatever rows there are of it. */
    if (changes->count != 1 ||
        (path.size &&
         (op->kv.returns_value || (type == UPDATE_REMOVE && path.data[path.size - 1] == 0)))) {
        op->kv.is_multi_row = true;
        op->kv.body = slice_of(list->data, list->size);
        return VERDICT_OP;
    }
    if (path.size == 0)
        return VERDICT_OP;
    write_slice(&out, op->key);
    write_u8(&out, 0);
    write_slice(&out, path);
    if (!buffer_append(list, name, out.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the update");
    op->key = slice_of(list->data + start, out.size);
    if (call->slot->wanted_type == TYPE_MAP && op->kv.update != UPDATE_REMOVE)
        op->kv.field_check = FIELD_NOT_HIDDEN;
    in = reader_over(slice_of(list->data, start)); /* the buffer may have moved */
    (void)read_slice(&in, read_u16(&in));
    (void)read_u8(&in);
    op->kv.body = read_slice(&in, read_u32(&in));
    return VERDICT_OP;
}

enum edge_verdict edge_crdt_post(struct edge_call *call)
{
    struct edge_changes changes = {.call = call, .list = &call->slot->base.body};
    int choice = edge_query_choice(call, "return", "body");

    edge_kv_kind(call, OP_UPDATE);
    if (choice == -2 || !edge_kv_target(call) || !edge_kv_context(call) || !crdt_ttl(call))
        return VERDICT_FAULT;
    if (call->op->condition)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "If-Match and If-None-Match apply only to /v1/kv; CRDT updates need no condition");
    call->op->kv.returns_value = call->slot->is_echo = choice == 0;
    return edge_crdt_short(&changes) && edge_fence_parse(call) ? VERDICT_OP : VERDICT_FAULT;
}

static enum edge_verdict crdt_body(struct edge_call *call, struct slice body)
{
    struct edge_changes changes = {.call = call, .list = &call->slot->base.body};
    json_auto_t *json = NULL;

    call->slot->body_size = body.size;
    if (changes.list->size > 0) {
        if (body.size > 0)
            return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                                   "send the update in the query or in the body, not in both");
        changes.count = 1;
        return crdt_op(&changes);
    }
    if (body.size == 0 && call->op->kv.update == UPDATE_EXPIRY)
        return VERDICT_OP;
    json = edge_json_read(call, body);
    return json && edge_crdt_changes(&changes, json) ? crdt_op(&changes) : VERDICT_FAULT;
}

enum edge_verdict edge_crdt_post_body(struct edge_call *call, struct slice body)
{
    return edge_guard_write(call, crdt_body(call, body));
}

/* --- reading */

/* "n2." and the last path in base64url. */
static bool crdt_cursor(struct edge_call *call)
{
    struct slice next, start;
    bool has_next = edge_query_get(call, "next", &next);
    bool has_start = edge_query_get(call, "start_after", &start);

    if (has_next &&
        (next.size <= 3 || memcmp(next.data, "n2.", 3) != 0 ||
         !edge_base64_decode(&call->slot->base.text, slice_of(next.data + 3, next.size - 3),
                             &call->op->collection.after) ||
         call->op->collection.after.size > PATH_SIZE_MAX))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "the parameter `next` must be the cursor from the previous page");
    if (has_start && (start.size == 0 || start.size > KEY_SIZE_MAX || !edge_is_utf8(start)))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`start_after` must be a member or a field name");
    if (has_next && has_start)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`next` and `start_after` cannot be combined");
    call->op->collection.start_after = has_start ? start : SLICE_NONE;
    return true;
}

/* `key 0 path` in the slot's echo buffer; of a field only the path. */
static bool crdt_place(struct edge_call *call, enum value_type type, struct slice text,
                       struct slice *name)
{
    struct buffer *echo = &call->slot->base.body;
    uint8_t zero = 0, kind = (uint8_t)type;
    bool is_member = type == TYPE_SET;

    if (text.size == 0 || text.size > KEY_SIZE_MAX || !edge_is_utf8(text))
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST,
            "a member or field name must be 1 to 1024 bytes of UTF-8 without control characters");
    if (!(is_member ? buffer_append(echo, call->op->key.data, call->op->key.size) &&
                          buffer_append(echo, &zero, 1)
                    : true) ||
        !buffer_append(echo, &kind, 1) || !buffer_append(echo, text.data, text.size) ||
        !(is_member || buffer_append(echo, &zero, 1)))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory for the request");
    *name = slice_of(echo->data, echo->size);
    return true;
}

/* An element is also missing if the key has another type, so a miss reads the key itself. */
static bool crdt_element_read(struct flow *flow, const struct result *result)
{
    struct edge_crdt_read *read = (struct edge_crdt_read *)flow;
    const struct http_slot *slot = flow->context;

    if (result->status != STATUS_MISSING)
        return false;
    read->is_missing = true;
    read->context_size = result->context.size;
    ensure(read->context_size <= sizeof read->context);
    if (read->context_size > 0)
        memcpy(read->context, result->context.data, read->context_size);
    flow->step = NULL;
    flow->op.kind = OP_GET;
    flow->op.key = slot->key;
    flow->op.kv = (struct op_kv){.has_siblings = true};
    return true;
}

static enum edge_verdict crdt_read_element(struct edge_call *call, enum value_type type)
{
    struct edge_crdt_read *read = edge_call_state(call, sizeof *read);

    if (!read)
        return VERDICT_FAULT;
    call->slot->wanted_type = type;
    return edge_call_steps(call, &read->flow, crdt_element_read);
}

enum edge_verdict edge_crdt_get(struct edge_call *call)
{
    struct slice member, field;
    bool has_member = edge_query_get(call, "member", &member);
    bool has_field = edge_query_get(call, "field", &field);

    edge_kv_kind(call, has_member ? OP_GET : OP_COLLECTION);
    call->op->collection.limit = call->slot->limit = 1000;
    if (!edge_kv_target(call) ||
        !edge_query_number(call, "limit", LIST_LIMIT_MAX, &call->op->collection.limit) ||
        !crdt_cursor(call) || !edge_query_at(call))
        return VERDICT_FAULT;
    call->op->condition = 0; /* what is read has no entity tag */
    for (unsigned i = 0; has_member && i < call->param_count; i++)
        if (!edge_words_have("member at consistency timeout", call->params[i].name))
            return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                                   "with the parameter `member`, only `at`, `consistency` and "
                                   "`timeout` are allowed");
    if (has_member && !crdt_place(call, TYPE_SET, member, &call->op->key))
        return VERDICT_FAULT;
    if (has_field && !crdt_place(call, TYPE_MAP, field, &call->op->collection.prefix))
        return VERDICT_FAULT;
    call->slot->form = has_member ? FORM_ONE : has_field ? FORM_ALL : FORM_PLAIN;
    call->slot->filter = has_field ? field : SLICE_NONE;
    call->slot->limit = call->op->collection.limit;
    if (has_member)
        call->op->kv = (struct op_kv){.has_siblings = true};
    if (has_member || has_field)
        return crdt_read_element(call, has_member ? TYPE_SET : TYPE_MAP);
    call->slot->wanted_type = TYPE_COUNT; /* any but bytes */
    return VERDICT_OP;
}

enum edge_verdict edge_crdt_delete(struct edge_call *call)
{
    struct slice name;

    edge_kv_kind(call, OP_DELETE);
    if (!edge_kv_target(call) || !edge_kv_context(call))
        return VERDICT_FAULT;
    call->op->kv.is_multi_row = true; /* what is in a set or map goes first */
    if (!edge_query_get(call, "type", &name))
        return VERDICT_OP;
    if (edge_type_find(name) == TYPE_COUNT)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "unknown type name");
    if (call->op->kv.context.size)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "the parameter `type` cannot be combined with a causal context (Gossamer-Context)");
    call->op->kv.only_type = (uint8_t)edge_type_find(name);
    call->op->kv.is_multi_row =
        call->op->kv.only_type == TYPE_SET || call->op->kv.only_type == TYPE_MAP;
    return VERDICT_OP;
}
