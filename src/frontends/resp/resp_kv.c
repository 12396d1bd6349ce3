/* resp_kv.c: commands about values: what /v1/kv holds, as Redis clients see it. */
#include <stdlib.h>
#include "files.h"
#include "keyname.h"
#include "redis.h"
#include "resp.h"
#include "table.h"

/* --- what all commands about a key share */

bool resp_key_name(struct resp_call *call, struct slice key, struct slice *name)
{
    struct resp *resp = call->resp;

    if (!resp->spelled && !keyname_is_key(key))
        resp->spelled = malloc(KEY_SIZE_MAX);
    if ((resp->spelled || keyname_is_key(key)) && keyname_of(key, resp->spelled, name))
        return name->data != resp->spelled || call->command->scope == SCOPE_READ ||
               edge_key_is_writable(call->conn->edge, resp_ns(resp), *name, call->fault);
    return edge_refuse(
        call->fault, PROBLEM_BAD_REQUEST,
        "invalid key: the maximum length is 1024 bytes, and the bytes 0x00 and 0x01 count twice");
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

static bool resp_has_long_string(const struct result *result)
{
    return result->types == 1u << TYPE_REDIS && result->value_count > 0 &&
           strcmp(redis_type_name(result->values[0].body), "string") == 0;
}

enum resp_verdict resp_other_type(struct resp_call *call, const struct result *result)
{
    unsigned type = result->types ? (unsigned)__builtin_ctz(result->types) : 0;

    if (result->field.size > 0)
        return resp_fault(call, PROBLEM_TYPE_MISMATCH, "The field holds a ",
                          edge_type_text(result->field.data[result->field.size - 1]),
                          ": remove it with HDEL first");
    if (resp_has_long_string(result))
        return resp_fault(call, PROBLEM_TOO_LARGE, "the string exceeds 8 MiB: read it with GET");
    if (type == TYPE_REDIS)
        return resp_fault(call, PROBLEM_TYPE_MISMATCH,
                          "Operation against a key holding the wrong kind of value");
    if (type == TYPE_MANIFEST)
        return resp_fault(call, PROBLEM_TYPE_MISMATCH,
                          "The key holds a large file: use /v1/files, S3 or `gossamer file`");
    if (result->types & (result->types - 1))
        return resp_fault(call, PROBLEM_TYPE_MISMATCH,
                          "Concurrent writes have given this key several types: DEL removes them");
    return resp_fault(call, PROBLEM_TYPE_MISMATCH,
                      "Operation against a key holding the wrong kind of value: a ",
                      result->types ? edge_type_text(type) : "large file, table or CRDT");
}

enum resp_verdict resp_no_reply(struct resp_call *call)
{
    if (call->command->scope == SCOPE_READ)
        return resp_fault(call, PROBLEM_QUORUM_TIMEOUT,
                          "the read did not finish in time: retry it");
    /* The last result may be a success, so the error cannot take its outcome from there. */
    return resp_fault(call, PROBLEM_BAD_REQUEST, "-NOQUORUM unknown 0/0 ",
                      "the write may have been applied: check before you retry it");
}

static enum resp_verdict resp_key_is_busy(struct resp_call *call)
{
    return resp_fault(call, PROBLEM_OVERLOADED, "other clients keep changing this key: try again");
}

enum resp_verdict resp_refused(struct resp_call *call, const struct result *result)
{
    if (result->status == STATUS_TYPE ||
        (result->status == STATUS_ONE_ORDER && call->slot->resp.is_typed))
        return resp_other_type(call, result);
    if (result->status == STATUS_ONE_ORDER)
        return resp_fault(call, PROBLEM_ONE_ORDER, "'", call->command->name,
                          "' is not supported in a strong namespace: SELECT another namespace");
    if (result->status == STATUS_NO_ORDER && (result->kind == OP_LIST || result->kind == OP_NSLOCK))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "'", call->command->name,
                          "' cannot lock the database because the cluster is divided into cells: "
                          "use SCAN, and DEL with at most 10,000 keys");
    if (result->status == STATUS_BUSY)
        return resp_key_is_busy(call);
    if (result->status == STATUS_TOO_LARGE)
        return resp_fault(call, PROBLEM_TOO_LARGE, "the value or the reply would exceed 8 MiB");
    if (result->outcome == OUTCOME_UNKNOWN && result->required == 0) /* its owner died with it */
        return resp_no_reply(call);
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

/* Only a program reads chunks. */
static enum resp_verdict resp_read_long_string(struct resp_call *call)
{
    call->resp->meets_long_string = call->slot->must_restart = true;
    call->slot->resp.step = UINT32_MAX; /* the next step is the first */
    return RESP_OP;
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
    else if (resp_has_long_string(result) && resp_is_ordered(call))
        return resp_read_long_string(call);
    else
        return resp_other_type(call, result);
    return RESP_DONE;
}

/* MGET returns nil for other types, but not for a key that TYPE calls a string. */
RESP_RENDER(resp_value_or_null)
{
    char number[EDGE_NUMBER_TEXT];
    struct slice text;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (result->status == STATUS_OK && resp_value_text(result, number, &text))
        resp_put_bulk(call->out, text);
    else if (result->status == STATUS_OK &&
             (result->types & (1u << TYPE_VALUE | 1u << TYPE_COUNTER | 1u << TYPE_HLL) ||
              resp_has_long_string(result)))
        return resp_other_type(call, result);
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
    return resp_reply_number(call, (int64_t)text.size);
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
    edge_put_header(call->out, "+",
                    slice_text(result->status == STATUS_MISSING ? "none" : resp_type_text(type)));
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
    if (result->status == STATUS_MISSING || !result->values[0].expires_ms)
        return resp_reply_number(call, result->status == STATUS_MISSING ? -2 : -1);
    if (is_left && !resp_knows_time(call))
        return RESP_FAULT;
    left = result->values[0].expires_ms > wall_ms ? result->values[0].expires_ms - wall_ms : 0;
    return resp_reply_number(call, (int64_t)(is_seconds ? (left + 500) / 1000 : left));
}

/* --- writing */

uint8_t resp_exclusive(const struct resp_call *call)
{
    return edge_is_strong(call->conn->edge, call->op->ns) ? 0 : CONDITION_EXCLUSIVE;
}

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
        call->op->condition = CONDITION_ABSENT | resp_exclusive(call);
    call->op->kind = OP_PUT;
    call->op->kv.body = call->args[is_setex ? 3 : 2];
    call->op->kv.replaces_any = true;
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
    call->op->kv.returns_value = !edge_is_strong(call->conn->edge, call->op->ns);
    return resp_key(call, call->part[0]) ? RESP_OP : RESP_FAULT;
}

/* Counts what was there and is no more. Where nothing was, no owner was asked to store anything. */
RESP_RENDER(resp_gone)
{
    /* A large set or map that took longer than a request was a job. */
    bool has_removed = (result->jobs.count > 0 || result->total > 0) && !result->is_created;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (!has_removed && result->is_repeat) /* the first attempt may have removed it */
        return resp_no_reply(call);
    call->slot->resp.number += has_removed;
    return RESP_DONE;
}

/* --- commands that read a value and write it again, or another one, or delete it. The
 * core has no such op, so there are two: what is written counts only if the value is still the one
 * that was read, and otherwise both are done again.
 *
 *    GET --value, etag, context--> PUT or DELETE, If-Match: etag --changed meanwhile--> GET ...
 *
 * Counters and estimates need no condition for their end: the core gives them a time, or takes it,
 * whatever was counted meanwhile (TYPE_END).
 *
 * What was read, and what is to become of it, waits in the slot's text: struct modify_plan, context
 * size u16 and context, metadata size u16 and metadata, then the value. */

#define STEPS_MAX 20u /* ten tries */

enum modify_kind {
    MODIFY_END,     /* gives the key an end */
    MODIFY_PERSIST, /* takes it away */
    MODIFY_TAKE,    /* shows the value and deletes it */
    MODIFY_LOOK,    /* shows it, and changes its end */
    MODIFY_STORE    /* puts another in its place */
};

/* How each of them is called: what args[2] says of an end, if it does; GET: the value is shown. */
static const struct modify_rule {
    const char *name;
    enum modify_kind kind;
    unsigned time, implied;
} RULES[] = {
    {"expire", MODIFY_END, OPTION_EX, 0},
    {"expireat", MODIFY_END, OPTION_EXAT, 0},
    {"getdel", MODIFY_TAKE, 0, OPTION_GET},
    {"getex", MODIFY_LOOK, 0, OPTION_GET},
    {"getset", MODIFY_STORE, 0, OPTION_GET},
    {"persist", MODIFY_PERSIST, 0, 0},
    {"pexpire", MODIFY_END, OPTION_PX, 0},
    {"pexpireat", MODIFY_END, OPTION_PXAT, 0},
    {"set", MODIFY_STORE, 0, 0},
};

enum modify_change { PLAN_NOTHING, PLAN_PUT, PLAN_DELETE };

/* What is to be done to what was read. */
struct modify_plan {
    enum modify_change change;
    bool is_there, is_typed;   /* a value was read; it is one of a CRDT type */
    uint64_t etag, expires_ms; /* of what was read */
    int64_t at_ms;             /* PUT: when it ends, 0: never */
    unsigned unit;             /* how that was said: an option, 0: it ended then before */
    struct slice context, meta, body;
    bool stays_permanent; /* KEEPTTL has found a key without an expiry */
};

static const struct modify_rule *modify_rule(const struct resp_call *call)
{
    const struct modify_rule *rule = RULES;

    while (strcmp(rule->name, call->command->name) != 0)
        rule++;
    return rule;
}

/* The options of the command; false: call->fault. */
static bool modify_options(struct resp_call *call, const struct modify_rule *rule,
                           struct resp_options *options)
{
    static const unsigned allowed[] = {
        [MODIFY_END] = OPTION_NX | OPTION_XX | OPTION_GT | OPTION_LT,
        [MODIFY_LOOK] = OPTIONS_TIME | OPTION_PERSIST,
        [MODIFY_STORE] = OPTION_NX | OPTION_XX | OPTION_GET | OPTION_KEEPTTL | OPTIONS_TIME,
    };
    uint32_t from = rule->kind == MODIFY_LOOK ? 2 : 3;
    int64_t at_ms;

    if (!resp_options(call, from, allowed[rule->kind], options) ||
        !resp_end_read(call, options, &at_ms))
        return false;
    options->has |= rule->implied;
    return !rule->time || resp_end_at(call, call->args[2], rule->time, &at_ms);
}

/* --- between the steps */

static bool modify_save(struct buffer *text, const struct modify_plan *plan)
{
    text->max = RESP_COMMAND_MAX;
    buffer_clear(text, RESP_COMMAND_MAX);
    return buffer_append(text, plan, sizeof *plan) && resp_sized_append(text, plan->context) &&
           resp_sized_append(text, plan->meta) &&
           buffer_append(text, plan->body.data, plan->body.size);
}

static struct modify_plan modify_load(const struct buffer *text)
{
    struct reader in = reader_over(buffer_slice(text));
    struct modify_plan plan;

    memcpy(&plan, read_slice(&in, sizeof plan).data, sizeof plan);
    plan.context = read_slice(&in, read_u16(&in));
    plan.meta = read_slice(&in, read_u16(&in));
    plan.body = read_slice(&in, reader_left(&in));
    return plan;
}

/* --- asking */

static void modify_write(struct resp_call *call, const struct modify_rule *rule)
{
    struct modify_plan plan = modify_load(&call->slot->base.text);
    bool is_put = plan.change == PLAN_PUT;
    struct op *op = call->op;

    op->kind = is_put ? OP_PUT : OP_DELETE;
    if (is_put && plan.at_ms)
        resp_end_put(call, plan.at_ms, plan.unit);
    if (is_put && rule->kind != MODIFY_STORE)
        op->kv.event = plan.at_ms ? KEY_EVENT_EXPIRE : KEY_EVENT_PERSIST;
    else if (is_put && !plan.unit)
        op->kv.event = KEY_EVENT_SET; /* a TTL that is kept causes no event */
    if (is_put && plan.stays_permanent)
        op->kv.expires_ms = OP_EXPIRES_NEVER;
    if (plan.is_typed && is_put) {
        op->kind = OP_UPDATE;
        op->kv.update = UPDATE_EXPIRY;
        if (rule->kind == MODIFY_PERSIST || (rule->kind == MODIFY_END && call->count > 3)) {
            op->kv.retime = RETIME_READ;
            op->etags[op->etag_count++] = plan.expires_ms;
        }
        return;
    }
    op->kv.returns_value = !is_put && resp_exclusive(call); /* sequenced, like DEL */
    if (plan.is_typed && rule->kind == MODIFY_END)
        return;                 /* whatever was counted meanwhile: it is over */
    op->kv.has_siblings = true; /* what is written replaces all of them */
    op->condition = plan.is_there ? CONDITION_MATCH : CONDITION_ABSENT;
    if (rule->kind == MODIFY_TAKE || rule->kind == MODIFY_STORE)
        op->condition |= resp_exclusive(call);
    op->etags[0] = plan.etag;
    op->etag_count = plan.is_there;
    op->kv.context = plan.context;
    if (is_put) {
        if (rule->kind != MODIFY_STORE)
            op->kv.retime =
                rule->kind == MODIFY_END && call->count == 3 ? RETIME_CURRENT : RETIME_READ;
        op->kv.meta = rule->kind == MODIFY_STORE ? SLICE_NONE : plan.meta;
        op->kv.body = rule->kind == MODIFY_STORE ? call->args[2] : plan.body;
    }
}

RESP_BUILD(resp_modify)
{
    const struct modify_rule *rule = modify_rule(call);
    struct resp_options options;

    if (!resp_key(call, call->args[1]) || !modify_options(call, rule, &options))
        return RESP_FAULT;
    call->op->is_brief = false;
    if (call->slot->resp.step % 2 == 0)
        call->op->kv.has_siblings = true;
    else
        modify_write(call, rule);
    return RESP_OP;
}

/* --- what is to be done */

/* Of a key that ends at `ends`, 0: never; false: the new end does not suit it. */
static bool modify_suits(unsigned has, int64_t ends, int64_t at_ms)
{
    return !((has & OPTION_NX) && ends) && !((has & OPTION_XX) && !ends) &&
           !((has & OPTION_GT) && (!ends || at_ms <= ends)) &&
           !((has & OPTION_LT) && ends && at_ms >= ends);
}

/* Ends the value at a time; DELETE, if that is over. */
static void modify_until(const struct resp_call *call, int64_t at_ms, struct modify_plan *plan)
{
    bool is_over = at_ms <= (int64_t)call->conn->edge->wall_ms;

    plan->change = is_over ? PLAN_DELETE : PLAN_PUT;
    plan->at_ms = at_ms;
}

static void modify_decide(struct resp_call *call, const struct modify_rule *rule, int64_t ends,
                          struct modify_plan *plan)
{
    struct resp_options options;
    int64_t at_ms = 0;
    unsigned time = rule->time;
    struct slice text = call->count > 2 ? call->args[2] : SLICE_NONE;

    (void)modify_options(call, rule, &options);
    if (options.has & OPTIONS_TIME) {
        time = options.has & OPTIONS_TIME;
        text = options.end;
    }
    if (time)
        (void)resp_end_at(call, text, time, &at_ms);
    plan->unit = time;
    if (!(options.has & OPTION_GET) && rule->kind == MODIFY_STORE)
        plan->body = SLICE_NONE;
    if (rule->kind == MODIFY_STORE) {
        if ((options.has & (plan->is_there ? OPTION_NX : OPTION_XX)) == 0)
            plan->change = PLAN_PUT;
        plan->at_ms = options.has & OPTION_KEEPTTL ? ends : at_ms;
        plan->stays_permanent = (options.has & OPTION_KEEPTTL) && plan->is_there && ends == 0;
    } else if (!plan->is_there) {
        return;
    } else if (rule->kind == MODIFY_TAKE) {
        plan->change = PLAN_DELETE;
    } else if (time) {
        if (rule->kind == MODIFY_LOOK || modify_suits(options.has, ends, at_ms))
            modify_until(call, at_ms, plan);
    } else if (ends && (rule->kind == MODIFY_PERSIST || (options.has & OPTION_PERSIST))) {
        plan->change = PLAN_PUT;
    }
}

/* Tells whether a command is for what was read: a set or a hash has no end that could be taken. */
static bool modify_fits(const struct modify_rule *rule, unsigned types)
{
    if (types == 1u << TYPE_VALUE)
        return true;
    if ((types & (types - 1)) != 0 || types == 1u << TYPE_MANIFEST || rule->kind == MODIFY_STORE)
        return false;
    if (rule->kind == MODIFY_TAKE || rule->kind == MODIFY_LOOK)
        return types == 1u << TYPE_COUNTER;
    return rule->kind == MODIFY_PERSIST || !(types & RESP_COLLECTIONS);
}

/* --- telling */

static enum resp_verdict modify_end(struct resp_call *call, const struct modify_rule *rule,
                                    const struct modify_plan *plan, bool is_changed)
{
    struct resp_options options;

    (void)modify_options(call, rule, &options); /* they were read before */
    if (rule->kind == MODIFY_END || rule->kind == MODIFY_PERSIST)
        resp_put_number(call->out, is_changed);
    else if (!(options.has & OPTION_GET) && is_changed)
        EDGE_PUT(call->out, "+OK\r\n");
    else if ((options.has & OPTION_GET) && plan->is_there)
        resp_put_bulk(call->out, plan->body);
    else
        resp_put_null(call->out, call->resp);
    return RESP_DONE;
}

static enum resp_verdict modify_read(struct resp_call *call, const struct modify_rule *rule,
                                     const struct result *result)
{
    struct modify_plan plan = {.is_there = result->status == STATUS_OK, .context = result->context};
    char number[EDGE_NUMBER_TEXT];

    if (plan.is_there) {
        if (!modify_fits(rule, result->types))
            return resp_other_type(call, result);
        plan.is_typed = result->types != 1u << TYPE_VALUE;
        plan.etag = result->values[0].etag;
        plan.meta = result->values[0].meta;
        plan.body = plan.is_typed ? slice_text(resp_number_text(number, result->number))
                                  : result->values[0].body;
        plan.expires_ms = result->values[0].expires_ms;
    }
    modify_decide(call, rule, (int64_t)plan.expires_ms, &plan);
    if (plan.unit && !resp_knows_time(call))
        return RESP_FAULT;
    if (plan.change == PLAN_NOTHING)
        return modify_end(call, rule, &plan, false);
    if (!modify_save(&call->slot->base.text, &plan))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return RESP_OP;
}

/* Returns whether a deletion was refused because the key is a held lock. A retry would not help. */
static bool modify_is_lock(const struct result *result)
{
    return result->kind == OP_DELETE && result->value_count > 0 &&
           result->values[0].type == TYPE_TABLE && table_is_lock(result->values[0].body);
}

RESP_RENDER(resp_modified)
{
    const struct modify_rule *rule = modify_rule(call);
    bool is_read = call->slot->resp.step % 2 == 0;
    struct modify_plan plan;

    resp_args(call);
    if (is_read && (result->status == STATUS_OK || result->status == STATUS_MISSING))
        return modify_read(call, rule, result);
    if (result->status == STATUS_PRECONDITION && !is_read && !modify_is_lock(result))
        return call->slot->resp.step < STEPS_MAX ? RESP_OP : resp_key_is_busy(call);
    if (result->status == STATUS_ONE_ORDER && !is_read &&
        modify_load(&call->slot->base.text).is_typed)
        return resp_fault(call, PROBLEM_ONE_ORDER, "the key holds a CRDT, a table or a lock, ",
                          "which cannot be given a TTL in a strong namespace");
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    plan = modify_load(&call->slot->base.text);
    return modify_end(call, rule, &plan,
                      result->status == STATUS_OK &&
                          !(plan.change == PLAN_DELETE && result->is_created));
}
