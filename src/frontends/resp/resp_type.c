/* resp_type.c: commands about counters, sets, hashes and estimates: what /v1/crdt holds. A
 * member is a row of its own (docs/internals/types.md#collections), so adding one is one op however
 * large the set is. */
#include "ensure.h"
#include "resp.h"

#define AMOUNT_SIZE 8 /* bytes: it may follow the name of a row */

/* --- counters */

/* resp_amount makes call->op count. */
static bool resp_amount(struct resp_call *call, int64_t number, bool is_down)
{
    struct op *op = call->op;
    uint8_t amount[AMOUNT_SIZE];

    if (is_down && number == INT64_MIN)
        return edge_refuse(call->fault, PROBLEM_COUNTER_OVERFLOW, "decrement would overflow");
    bytes_store_u64(amount, (uint64_t)(is_down ? -number : number));
    op->kind = OP_UPDATE;
    op->kv.update = UPDATE_COUNTER;
    op->kv.returns_value = true;
    return resp_text(call, slice_of(amount, sizeof amount), &op->kv.body);
}

RESP_BUILD(resp_add)
{
    int64_t number = 1;

    call->slot->base.text.size = 0; /* it may be asked again */
    if (!resp_key(call, call->args[1]) ||
        (call->count == 3 && !resp_number(call, call->args[2], &number)) ||
        !resp_amount(call, number, call->command->name[0] == 'd'))
        return RESP_FAULT;
    return RESP_OP;
}

RESP_RENDER(resp_sum)
{
    if (result->status == STATUS_OVERFLOW || result->is_beyond)
        return resp_fault(call, PROBLEM_COUNTER_OVERFLOW, "increment or decrement would overflow");
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    return resp_reply_number(call, result->number);
}

/* --- estimates */

/* Checks a member or a field. False: call->fault. */
static bool resp_name(struct resp_call *call, struct slice name)
{
    if (name.size >= 1 && name.size <= KEY_SIZE_MAX && edge_is_utf8(name))
        return true;
    return edge_refuse(
        call->fault, PROBLEM_BAD_REQUEST,
        "invalid member or field: it must be 1 to 1024 bytes of UTF-8 without control characters");
}

RESP_BUILD(resp_hll_add)
{
    struct buffer *text = &call->slot->base.text;

    if (!resp_key(call, call->args[1]))
        return RESP_FAULT;
    text->max = RESP_COMMAND_MAX;
    text->size = 0;
    for (uint32_t i = 2; i < call->count; i++) {
        if (!resp_name(call, call->args[i]))
            return RESP_FAULT;
        if (!resp_sized_append(text, call->args[i]))
            return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    }
    call->op->kind = OP_UPDATE;
    call->op->kv.update = UPDATE_HLL;
    call->op->kv.body = buffer_slice(text);
    return RESP_OP;
}

RESP_RENDER(resp_hll_added)
{
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    return resp_reply_number(call, !result->is_unchanged);
}

RESP_RENDER(resp_estimate)
{
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (result->status == STATUS_OK && result->types != 1u << TYPE_HLL)
        return resp_other_type(call, result);
    return resp_reply_number(call, result->status == STATUS_OK ? result->number : 0);
}

/* --- sets */

bool resp_text(struct resp_call *call, struct slice bytes, struct slice *copy)
{
    struct buffer *text = &call->slot->base.text;

    if (text->size == 0 && !buffer_reserve(text, bytes.size + AMOUNT_SIZE))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
    ensure(bytes.size <= text->capacity - text->size);
    *copy = slice_of(text->data + text->size, bytes.size);
    return buffer_append(text, bytes.data, bytes.size);
}

/* resp_element makes the row of an element that of call->op: a member, or what a field holds. */
static bool resp_element(struct resp_call *call, enum value_type collection, struct slice name,
                         enum value_type child)
{
    struct writer out = writer_local(2 * KEY_SIZE_MAX + 4);

    call->slot->base.text.size = 0; /* that of the step before */
    if (!resp_key(call, call->args[1]) || !resp_name(call, name))
        return false;
    write_slice(&out, call->op->key);
    write_u8(&out, 0);
    write_u8(&out, (uint8_t)collection);
    write_slice(&out, name);
    if (child) {
        write_u8(&out, 0);
        write_u8(&out, (uint8_t)child);
    }
    return resp_text(call, writer_done(&out), &call->op->key);
}

static enum resp_verdict type_member(struct resp_call *call, enum value_type change)
{
    call->op->kind = OP_UPDATE;
    call->op->kv.update = (uint8_t)change;
    call->op->kv.returns_value = true; /* so that `is_created` reflects all earlier writes */
    return resp_element(call, TYPE_SET, call->part[0], 0) ? RESP_OP : RESP_FAULT;
}

RESP_BUILD(resp_member_add)
{
    return type_member(call, TYPE_VALUE);
}

RESP_BUILD(resp_member_del)
{
    return type_member(call, TYPE_TOMBSTONE);
}

/* Counts what was not there before. */
RESP_RENDER(resp_new_one)
{
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    call->slot->resp.number += result->is_created;
    return RESP_DONE;
}

/* A reader that finds no element reads the key itself, which may have another type. */
RESP_BUILD(resp_member_get)
{
    if (call->slot->resp.step > 0)
        return resp_key(call, call->args[1]) ? RESP_OP : RESP_FAULT;
    return resp_element(call, TYPE_SET, call->args[2], 0) ? RESP_OP : RESP_FAULT;
}

RESP_RENDER(resp_member)
{
    bool is_member = call->slot->resp.step == 0;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (is_member && result->status == STATUS_MISSING)
        return RESP_OP;
    if (!is_member && result->status == STATUS_OK && result->types != 1u << TYPE_SET)
        return resp_other_type(call, result);
    return resp_reply_number(call, is_member);
}

/* --- fields of hashes. A hash is a map: HSET writes a register, and HINCRBY a counter. If a field
 * has both, the register is shown, as over HTTP. A field that HTTP shows with any other type is
 * absent for Redis reads. The first step of a command finds out whether the field has such rows. */

#define FIELD_TEXT TYPE_REGISTER
#define FIELD_NUMBER TYPE_COUNTER

#define FIELD_STEP_KEY 2   /* the step that reads the type of the key, if the field is missing */
#define FIELD_STEP_WHOLE 3 /* the step that handles all rows of a field that has other types */

/* Returns true if the field has other types, and then makes FIELD_STEP_WHOLE the next step. */
static bool hash_needs_whole(struct resp_call *call, const struct result *result)
{
    if (result->field.size > 0)
        call->slot->resp.step = FIELD_STEP_WHOLE - 1;
    return result->field.size > 0;
}

/* Addresses the map. `path` becomes the prefix of the field's rows, or with `is_removal` a list of
 * changes that removes them. */
static enum resp_verdict hash_whole(struct resp_call *call, bool is_removal, struct slice *path)
{
    struct writer out = writer_local(KEY_SIZE_MAX + 9);

    if (is_removal)
        write_u16(&out, (uint16_t)(call->part[0].size + 2));
    write_u8(&out, TYPE_MAP);
    write_slice(&out, call->part[0]);
    write_u8(&out, 0);
    if (is_removal) {
        write_u8(&out, UPDATE_REMOVE);
        write_u32(&out, 0);
    }
    call->slot->base.text.size = 0;
    return resp_key(call, call->args[1]) && resp_text(call, writer_done(&out), path) ? RESP_OP
                                                                                     : RESP_FAULT;
}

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
    call->op->kv.returns_value = true; /* so that it is sequenced */
    call->op->kv.field_check = FIELD_NOT_HIDDEN;
    return resp_element(call, TYPE_MAP, call->part[0], FIELD_TEXT) ? RESP_OP : RESP_FAULT;
}

/* After it has created a text, HSET reads the number. If there is one, the field is new only if a
 * flag was hiding that. */
RESP_BUILD(resp_field_put)
{
    if (call->slot->resp.step == 2)
        return resp_element(call, TYPE_MAP, call->part[0], TYPE_FLAG) ? RESP_OP : RESP_FAULT;
    return call->slot->resp.step > 0 ? hash_row(call, call->part[0]) : resp_field_set(call);
}

RESP_RENDER(resp_field_new)
{
    unsigned step = call->slot->resp.step;

    if (result->status == STATUS_OK && (step == 0 ? result->is_created : step == 1))
        return RESP_OP;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return step > 0 ? resp_no_reply(call) : resp_refused(call, result);
    call->slot->resp.number += result->status == (step == 2 ? STATUS_OK : STATUS_MISSING);
    return RESP_DONE;
}

RESP_BUILD(resp_field_get)
{
    if (call->slot->resp.step == FIELD_STEP_KEY)
        return resp_key(call, call->args[1]) ? RESP_OP : RESP_FAULT;
    if (call->slot->resp.step == FIELD_STEP_WHOLE) {
        call->op->kind = OP_COLLECTION;
        call->op->collection.limit = 1; /* and the rows that hide it */
        return hash_whole(call, false, &call->op->collection.prefix);
    }
    if (call->slot->resp.step == 0)
        call->op->kv.field_check = FIELD_REDIS_TYPES;
    return hash_row(call, call->part[0]);
}

/* Handles a result of resp_field_get. DONE: `row` is the field's value, or has no types. */
static enum resp_verdict hash_find(struct resp_call *call, const struct result *result,
                                   struct result_element *row)
{
    bool is_row = call->slot->resp.step < FIELD_STEP_KEY;
    struct slice field;

    *row = (struct result_element){0};
    if (hash_needs_whole(call, result) || (is_row && result->status == STATUS_MISSING))
        return RESP_OP;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (is_row)
        *row = (struct result_element){
            .types = result->types, .number = result->number, .values = result->values};
    else if (result->status == STATUS_OK && result->types != 1u << TYPE_MAP)
        return resp_other_type(call, result);
    else if (result->element_count > 0 &&
             resp_is_field(result->elements[result->element_count - 1].path, &field))
        *row = result->elements[result->element_count - 1];
    return RESP_DONE;
}

RESP_RENDER(resp_field)
{
    char number[EDGE_NUMBER_TEXT];
    struct result_element row;
    enum resp_verdict verdict = hash_find(call, result, &row);

    if (verdict != RESP_DONE)
        return verdict;
    if (row.types == 0)
        resp_put_null(call->out, call->resp);
    else if (row.types & 1u << FIELD_NUMBER)
        resp_put_text(call->out, resp_number_text(number, row.number));
    else
        resp_put_bulk(call->out, row.values[0].body);
    return RESP_DONE;
}

RESP_RENDER(resp_field_is)
{
    struct result_element row;
    enum resp_verdict verdict = hash_find(call, result, &row);

    if (verdict == RESP_DONE)
        resp_put_number(call->out, row.types != 0);
    return verdict;
}

/* HSETNX reads the field as a counter, and then writes it as text if it is absent. A refused write
 * may also mean that the key has another type. */
RESP_BUILD(resp_field_make)
{
    enum value_type child = call->slot->resp.step == 0 ? FIELD_NUMBER : FIELD_TEXT;

    if (call->slot->resp.step == FIELD_STEP_KEY)
        return resp_field_get(call);
    if (child == FIELD_TEXT) {
        call->op->kind = OP_UPDATE;
        call->op->kv.update = (enum update_kind)FIELD_TEXT;
        call->op->condition = CONDITION_ABSENT | resp_exclusive(call);
        call->op->kv.returns_value = true; /* so that a concurrent DEL has the same sequencer */
        call->op->kv.body = call->args[3];
    } else {
        call->op->kv.field_check = FIELD_REDIS_TYPES;
    }
    return resp_element(call, TYPE_MAP, call->args[2], child) ? RESP_OP : RESP_FAULT;
}

RESP_RENDER(resp_field_made)
{
    if (call->slot->resp.step == FIELD_STEP_KEY)
        return resp_field_is(call, result); /* 0, or WRONGTYPE */
    if (result->status == (call->slot->resp.step == 0 ? STATUS_MISSING : STATUS_PRECONDITION))
        return RESP_OP;
    if (result->status != STATUS_OK && result->field.size == 0)
        return resp_refused(call, result);
    return resp_reply_number(call, call->slot->resp.step > 0);
}

/* Counting beside a text would not show, so that is looked for first. */
RESP_BUILD(resp_field_add)
{
    int64_t number;

    if (!resp_number(call, call->args[3], &number))
        return RESP_FAULT;
    if (hash_row(call, call->args[2]) != RESP_OP)
        return RESP_FAULT;
    if (call->slot->resp.step > 0)
        call->op->kv.field_check = FIELD_NOT_HIDDEN;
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

/* A text may hide a number, and concurrent commands may each remove one of the two rows. So HDEL
 * reads the text, removes the number, and then removes the text. The number counts only if there
 * was no text. The slot's `number` holds these flags until the last step. */
enum { FIELD_HAD_TEXT = 1, FIELD_LOST_NUMBER = 2, FIELD_IS_HIDDEN = 4 };

/* Before that, it removes the rows of other types, after it has read the field. If they hide the
 * text and the number, it removes all rows at once, and does not count the field. */
#define FIELD_STEP_OTHERS (FIELD_STEP_WHOLE + 1)

RESP_BUILD(resp_field_del)
{
    unsigned step = call->slot->resp.step;

    if (step == 0 || step == FIELD_STEP_WHOLE)
        return resp_field_get(call);
    call->op->kind = OP_UPDATE;
    call->op->kv.update = UPDATE_REMOVE;
    call->op->kv.is_multi_row = step == FIELD_STEP_OTHERS;
    call->op->kv.returns_value = step != FIELD_STEP_OTHERS;
    if (step == FIELD_STEP_OTHERS && call->slot->resp.number != FIELD_IS_HIDDEN)
        call->op->kv.field_check = FIELD_REDIS_TYPES;
    if (step == FIELD_STEP_OTHERS)
        return hash_whole(call, true, &call->op->kv.body);
    return resp_element(call, TYPE_MAP, call->part[0], step == 1 ? FIELD_NUMBER : FIELD_TEXT)
               ? RESP_OP
               : RESP_FAULT;
}

/* Handles the result of FIELD_STEP_WHOLE in HDEL. */
static enum resp_verdict hash_read_for_removal(struct resp_call *call, const struct result *result)
{
    struct result_element row;

    if (hash_find(call, result, &row) == RESP_FAULT)
        return RESP_FAULT;
    call->slot->resp.number = row.types == 0                 ? FIELD_IS_HIDDEN
                              : row.types & 1u << FIELD_TEXT ? FIELD_HAD_TEXT
                                                             : 0;
    return RESP_OP;
}

RESP_RENDER(resp_field_gone)
{
    int64_t flags = call->slot->resp.number;
    bool has_removed = result->total > 0 && !result->is_created;

    if (call->slot->resp.step == FIELD_STEP_WHOLE)
        return hash_read_for_removal(call, result);
    if (hash_needs_whole(call, result))
        return RESP_OP;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return flags & FIELD_LOST_NUMBER ? resp_no_reply(call) : resp_refused(call, result);
    if (call->slot->resp.step == 0) {
        call->slot->resp.number = result->status == STATUS_OK ? FIELD_HAD_TEXT : 0;
        return RESP_OP;
    }
    if (call->slot->resp.step == 1) {
        call->slot->resp.number |= has_removed ? FIELD_LOST_NUMBER : 0;
        return RESP_OP;
    }
    if (call->slot->resp.step == FIELD_STEP_OTHERS && flags != FIELD_IS_HIDDEN) {
        call->slot->resp.step = 0; /* it continues with step 1 */
        return RESP_OP;
    }
    call->slot->resp.number =
        flags != FIELD_IS_HIDDEN && (has_removed || flags == FIELD_LOST_NUMBER);
    return RESP_DONE;
}
