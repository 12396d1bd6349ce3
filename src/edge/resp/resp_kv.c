/* resp_kv.c: commands about values: what /v1/kv holds, as Redis clients see it. */
#include <stdlib.h>
#include "keyname.h"
#include "resp.h"

/* --- what all commands about a key share */

bool resp_key_name(struct resp_call *call, struct slice key, struct slice *name)
{
    struct resp *resp = call->resp;

    if (!resp->spelled && !keyname_is_key(key))
        resp->spelled = malloc(KEY_SIZE_MAX);
    if ((resp->spelled || keyname_is_key(key)) && keyname_of(key, resp->spelled, name))
        return true;
    (void)resp_fault(
        call, PROBLEM_BAD_REQUEST,
        "invalid key: the maximum length is 1024 bytes, and the bytes 0x00 and 0x01 count twice");
    return false;
}

bool resp_key(struct resp_call *call, struct slice key)
{
    return resp_key_name(call, key, &call->op->key);
}

enum resp_verdict resp_too_large(struct resp_call *call)
{
    char number[EDGE_NUMBER_TEXT];

    return resp_fault(call, PROBLEM_TOO_LARGE, "the reply would exceed the limit of ",
                      edge_text_number(number, EDGE_REPLY_MAX >> 20),
                      " MiB: request less data at once");
}

enum resp_verdict resp_other_type(struct resp_call *call, const struct result *result)
{
    unsigned type = result->types ? (unsigned)__builtin_ctz(result->types) : 0;

    if (type == TYPE_REDIS)
        return resp_fault(call, PROBLEM_TYPE_MISMATCH,
                          "Operation against a key holding the wrong kind of value");

    return resp_fault(call, PROBLEM_TYPE_MISMATCH,
                      "Operation against a key holding the wrong kind of value: a ",
                      edge_type_text(type));
}

enum resp_verdict resp_refused(struct resp_call *call, const struct result *result)
{
    if (result->status == STATUS_TYPE)
        return resp_other_type(call, result);
    if (result->status == STATUS_ONE_ORDER)
        return resp_fault(call, PROBLEM_ONE_ORDER, "'", call->command->name,
                          "' is not supported in a strong namespace: SELECT another namespace");
    if (result->status == STATUS_TOO_LARGE)
        return resp_fault(call, PROBLEM_TOO_LARGE, "the value or the reply would exceed 8 MiB");
    if (result->outcome == OUTCOME_UNKNOWN && result->required == 0) /* its owner died with it */
        return resp_fault(call, PROBLEM_QUORUM_TIMEOUT,
                          "the write may have been applied: check before you retry it");
    edge_fault_of_result(call->fault, result);
    if (result->outcome == OUTCOME_UNKNOWN || result->outcome == OUTCOME_PARTIAL)
        call->fault->problem = PROBLEM_QUORUM_TIMEOUT; /* other errors mean that nothing changed */
    return RESP_FAULT;
}

/* --- reading */

RESP_BUILD(resp_get)
{
    return resp_key(call, call->part[0]) ? RESP_OP : RESP_FAULT;
}

bool resp_value_text(const struct result *result, char number[EDGE_NUMBER_TEXT], struct slice *text)
{
    if (result->types == 1u << TYPE_VALUE) {
        *text = result->values[0].body;
        return true;
    }
    *text = slice_text(resp_number_text(number, result->number));
    return result->types == 1u << TYPE_COUNTER && !result->is_beyond;
}

RESP_RENDER(resp_value)
{
    char number[EDGE_NUMBER_TEXT];
    struct slice text;

    if (result->status == STATUS_MISSING)
        resp_put_null(call->out, call->resp);
    else if (result->status != STATUS_OK)
        return resp_refused(call, result);
    else if (resp_value_text(result, number, &text))
        resp_put_bulk(call->out, text);
    else
        return resp_other_type(call, result);
    return RESP_DONE;
}

/* MGET has no error for one of many. */
RESP_RENDER(resp_value_or_null)
{
    char number[EDGE_NUMBER_TEXT];
    struct slice text;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (result->status == STATUS_OK && resp_value_text(result, number, &text))
        resp_put_bulk(call->out, text);
    else
        resp_put_null(call->out, call->resp);
    return RESP_DONE;
}

RESP_RENDER(resp_length)
{
    char number[EDGE_NUMBER_TEXT];
    struct slice text = SLICE_NONE;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (result->status == STATUS_OK && !resp_value_text(result, number, &text))
        return resp_other_type(call, result);
    resp_put_number(call->out, (int64_t)text.size);
    return RESP_DONE;
}

RESP_RENDER(resp_is)
{
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    call->slot->resp.number = result->status == STATUS_OK;
    return RESP_DONE;
}

/* What Redis calls a key of this type; those it does not have keep their names. */
const char *resp_type_text(unsigned type)
{
    if (type == TYPE_VALUE || type == TYPE_COUNTER || type == TYPE_HLL)
        return "string"; /* as Redis keeps them */
    return type == TYPE_MAP ? "hash" : edge_type_text(type);
}

RESP_RENDER(resp_type)
{
    unsigned type = result->types ? (unsigned)__builtin_ctz(result->types) : 0;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    EDGE_PUT(call->out, "+");
    edge_put_text(call->out, result->status == STATUS_MISSING ? "none" : resp_type_text(type));
    EDGE_PUT(call->out, "\r\n");
    return RESP_DONE;
}

/* TTL, EXPIRETIME: seconds; PTTL, PEXPIRETIME: ms. -2: no such key, -1: it lives for ever. */
RESP_RENDER(resp_ttl)
{
    bool is_seconds = call->command->name[0] != 'p';
    bool is_left = strstr(call->command->name, "ttl") != NULL;
    uint64_t wall_ms = is_left ? call->conn->edge->wall_ms : 0, left;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (result->status == STATUS_MISSING || !result->values[0].expires_ms) {
        resp_put_number(call->out, result->status == STATUS_MISSING ? -2 : -1);
        return RESP_DONE;
    }
    left = result->values[0].expires_ms > wall_ms ? result->values[0].expires_ms - wall_ms : 0;
    resp_put_number(call->out, (int64_t)(is_seconds ? (left + 500) / 1000 : left));
    return RESP_DONE;
}

/* --- writing */

/* Which of them a command is: the fourth letter of its name. */
enum { FORM_SET = 0, FORM_SETNX = 'n', FORM_SETEX = 'e', FORM_PSETEX = 't' };

/* SET key value [NX | XX] [GET] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL], SETNX key value, SETEX
 * key s value, PSETEX key ms value. What is there is looked at first if an option asks for it. */
RESP_BUILD(resp_set)
{
    char form = call->command->name[3];
    struct resp_options options = {.has = 0};
    bool is_setex = form == FORM_SETEX || form == FORM_PSETEX;
    int64_t at_ms = 0;

    if (form == FORM_SET && call->count > 3 &&
        !resp_options(call, 3, OPTION_NX | OPTION_XX | OPTION_GET | OPTION_KEEPTTL | OPTIONS_TIME,
                      &options))
        return RESP_FAULT;
    if (options.has & (OPTION_GET | OPTION_KEEPTTL))
        return resp_modify(call);
    if (is_setex)
        options = (struct resp_options){.has = form == FORM_PSETEX ? OPTION_PX : OPTION_EX,
                                        .end = call->args[2]};
    if (!resp_key(call, call->args[1]) || (options.has && !resp_end_read(call, &options, &at_ms)))
        return RESP_FAULT;
    if (at_ms > 0)
        resp_end_put(call, at_ms, options.has);
    if (options.has & OPTION_XX)
        call->op->condition = CONDITION_EXISTS;
    else if ((options.has & OPTION_NX) || form == FORM_SETNX)
        call->op->condition = CONDITION_ABSENT;
    call->op->kind = OP_PUT;
    call->op->kv.body = call->args[is_setex ? 3 : 2];
    return RESP_OP;
}

RESP_RENDER(resp_stored)
{
    if (result->kind == OP_GET || call->slot->resp.step > 0)
        return resp_modified(call, result);
    if (result->status != STATUS_OK && result->status != STATUS_PRECONDITION)
        return resp_refused(call, result);
    if (call->command->name[3] == FORM_SETNX)
        resp_put_number(call->out, result->status == STATUS_OK);
    else if (result->status == STATUS_OK)
        EDGE_PUT(call->out, "+OK\r\n");
    else
        resp_put_null(call->out, call->resp);
    return RESP_DONE;
}

/* One pair of MSET. */
RESP_BUILD(resp_put)
{
    call->op->kind = OP_PUT;
    call->op->kv.body = call->part[1];
    return resp_key(call, call->part[0]) ? RESP_OP : RESP_FAULT;
}

RESP_RENDER(resp_done)
{
    return result->status == STATUS_OK ? RESP_DONE : resp_refused(call, result);
}

RESP_BUILD(resp_del)
{
    call->op->kind = OP_DELETE;
    call->op->awaits_job = true; /* a large set may outlive the request: its end is what counts */
    edge_protect_locks(call->op);
    return resp_key(call, call->part[0]) ? RESP_OP : RESP_FAULT;
}

/* Counts what was there and is no more. Where nothing was, no owner was asked to store anything. */
RESP_RENDER(resp_gone)
{
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    /* A large set or map that took longer than a request was a job. */
    call->slot->resp.number += result->jobs.count > 0 || (result->total > 0 && !result->is_created);
    return RESP_DONE;
}
