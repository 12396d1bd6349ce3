/* resp_hash.c: fields of hashes. A hash is a map; a field that was set is a register in it, one
 * that was counted in a counter, and where both are the register is shown, as over HTTP. What else
 * maps may hold, sets and maps, is left to HTTP. */
#include "resp.h"

#define FIELD_TEXT TYPE_REGISTER
#define FIELD_NUMBER TYPE_COUNTER

/* The row of a field: its text at the first step, its number at the second. */
static enum resp_verdict hash_row(struct resp_call *call, struct slice field)
{
    enum value_type child = call->slot->resp.step == 0 ? FIELD_TEXT : FIELD_NUMBER;

    return resp_element(call, TYPE_MAP, field, child) ? RESP_OP : RESP_FAULT;
}

RESP_BUILD(resp_field_set)
{
    call->op->kind = OP_UPDATE;
    call->op->kv.update = (enum update_kind)FIELD_TEXT;
    call->op->kv.body = call->part[1];
    return resp_element(call, TYPE_MAP, call->part[0], FIELD_TEXT) ? RESP_OP : RESP_FAULT;
}

/* A new text may take the place of a number. */
RESP_BUILD(resp_field_put)
{
    return call->slot->resp.step == 0 ? resp_field_set(call) : hash_row(call, call->part[0]);
}

RESP_RENDER(resp_field_new)
{
    if (call->slot->resp.step == 0 && result->status == STATUS_OK && result->is_created)
        return RESP_OP;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    call->slot->resp.number = result->status == STATUS_MISSING;
    return RESP_DONE;
}

RESP_BUILD(resp_field_get)
{
    return hash_row(call, call->part[0]);
}

RESP_RENDER(resp_field)
{
    char number[EDGE_NUMBER_TEXT];

    if (result->status == STATUS_MISSING && call->slot->resp.step == 0)
        return RESP_OP;
    if (result->status == STATUS_MISSING)
        resp_put_null(call->out, call->resp);
    else if (result->status != STATUS_OK)
        return resp_refused(call, result);
    else if (result->types & 1u << FIELD_NUMBER)
        resp_put_text(call->out, resp_number_text(number, result->number));
    else
        resp_put_bulk(call->out, result->values[0].body);
    return RESP_DONE;
}

RESP_RENDER(resp_field_is)
{
    if (result->status == STATUS_MISSING && call->slot->resp.step == 0)
        return RESP_OP;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    resp_put_number(call->out, result->status == STATUS_OK);
    return RESP_DONE;
}

/* HSETNX: its number is looked for first, the text is written where none is. */
RESP_BUILD(resp_field_make)
{
    enum value_type child = call->slot->resp.step == 0 ? FIELD_NUMBER : FIELD_TEXT;

    if (child == FIELD_TEXT) {
        call->op->kind = OP_UPDATE;
        call->op->kv.update = (enum update_kind)FIELD_TEXT;
        call->op->condition = CONDITION_ABSENT;
        call->op->kv.body = call->args[3];
    }
    return resp_element(call, TYPE_MAP, call->args[2], child) ? RESP_OP : RESP_FAULT;
}

RESP_RENDER(resp_field_made)
{
    if (result->status == STATUS_MISSING && call->slot->resp.step == 0)
        return RESP_OP;
    if (result->status != STATUS_OK && result->status != STATUS_PRECONDITION)
        return resp_refused(call, result);
    resp_put_number(call->out, call->slot->resp.step > 0 && result->status == STATUS_OK);
    return RESP_DONE;
}

/* Counting beside a text would not show, so that is looked for first. */
RESP_BUILD(resp_field_add)
{
    int64_t number;

    if (!resp_number(call, call->args[3], &number))
        return RESP_FAULT;
    if (hash_row(call, call->args[2]) != RESP_OP)
        return RESP_FAULT;
    return call->slot->resp.step == 0 || resp_amount(call, number, false) ? RESP_OP : RESP_FAULT;
}

RESP_RENDER(resp_field_sum)
{
    if (call->slot->resp.step > 0)
        return resp_sum(call, result);
    if (result->status == STATUS_MISSING)
        return RESP_OP;
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    return resp_fault(
        call, PROBLEM_TYPE_MISMATCH,
        "the field holds a string, not a counter: remove it with HDEL before incrementing it");
}

RESP_BUILD(resp_field_del)
{
    call->op->kind = OP_UPDATE;
    call->op->kv.update = UPDATE_REMOVE;
    return hash_row(call, call->part[0]);
}

RESP_RENDER(resp_field_gone)
{
    enum resp_verdict verdict = resp_gone(call, result);

    if (verdict == RESP_DONE && call->slot->resp.step == 0)
        return RESP_OP;
    if (verdict == RESP_DONE && call->slot->resp.number > 1)
        call->slot->resp.number = 1; /* one field, in two rows */
    return verdict;
}
