/* resp_scan.c: KEYS, SCAN and DBSIZE, from clients and from scripts. The core lists keys in byte
 * order after a given key. A Redis cursor is a number, which resp_shared.c maps to that key. An
 * unknown cursor is refused, because a scan that silently ended early would be worse. */
#include "txn.h"
#include "redis.h"
#include <strings.h>
#include "keyname.h"
#include "resp.h"
#include "txn.h"

#define COUNT_DEFAULT 100u /* each page asks every owner: ten, as with Redis, would be slow */
#define COUNT_MAX 1000u

/* What every match begins with. */
static struct slice scan_prefix(struct slice pattern)
{
    size_t size = 0;

    while (size < pattern.size && !memchr("*?[\\", pattern.data[size], 4))
        size++;
    return slice_of(pattern.data, size);
}

static void scan_put(struct edge_out *out, struct slice name)
{
    uint8_t room[KEY_SIZE_MAX];

    resp_put_bulk(out, keyname_key(name, room));
}

/* --- SCAN cursor [MATCH pattern] [COUNT count] [TYPE type], KEYS pattern */

/* --- which of Redis' types keys have, for SCAN with TYPE. The index of keys knows that
 * one is a list or a stream or such, but not which. Their owners are asked for all of a page in one
 * transaction, which only reads. */

bool resp_kind_is_vague(struct slice type, const struct result_item *item)
{
    static const char *const types[] = {"list", "set", "hash", "zset", "stream", "string"};
    bool is_one = false;

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        is_one |= resp_is_word(type, types[i]);
    return is_one && item->value.type == TYPE_REDIS;
}

/* Appends a question to the slot's text, after resp.size. False: out of memory. */
static bool kind_add(struct resp_call *call, struct slice name)
{
    uint8_t key[KEY_SIZE_MAX];
    const struct slice args[] = {slice_text("type"), keyname_key(name, key)};
    struct txn_part part = {.ns = resp_ns(call->resp), .key = name, .type = UPDATE_EDIT};
    buffer_auto steps = {.max = 2 * KEY_SIZE_MAX};

    if (!redis_step_put(&steps, EDIT_CALL, false, args, 2))
        return false;
    part.then = buffer_slice(&steps);
    return txn_part_append(&call->slot->base.text, &part);
}

/* Returns what follows the part of the reply that has been gathered in the slot's text. */
static struct slice scan_tail(const struct resp_call *call)
{
    const struct buffer *text = &call->slot->base.text;
    size_t size = call->slot->resp.size;

    return slice_of(text->data + size, text->size - size);
}

/* Writes the keys that have the type, and counts them in resp.last. False: the reply is invalid. */
static bool kind_hear(const struct resp_call *call, const struct result *result, struct slice type,
                      struct edge_out *out)
{
    struct reader in = reader_over(scan_tail(call));
    struct txn_reply told;
    struct txn_part part;

    if (result->value_count == 0 || !txn_reply_open(result->values[0].body, &told))
        return false;
    while (txn_part_take(&in, &part)) {
        struct reader answers = reader_over(txn_answer_take(&told));
        struct slice reply = edit_take_answer(&answers).text; /* +list CR LF */

        if (reply.size != type.size + 3 ||
            strncasecmp((const char *)reply.data + 1, (const char *)type.data, type.size) != 0)
            continue;
        scan_put(out, part.key);
        call->slot->resp.last++;
    }
    return true;
}

/* --- SCAN and KEYS */

/* Which keys are wanted, and how many are looked at for an answer. */
struct scan_wish {
    struct slice match, type; /* empty: any */
    int64_t count;
    uint64_t cursor; /* of SCAN */
};

static bool scan_read(struct resp_call *call, struct scan_wish *wish)
{
    struct resp_options options = {.match = call->args[1]}; /* of KEYS */
    bool is_scan = call->command->build == resp_scan;
    int64_t cursor = 0;

    if (is_scan && !resp_integer(call->args[1], &cursor))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "invalid cursor");
    if (is_scan && !resp_options(call, 2, OPTION_MATCH | OPTION_COUNT | OPTION_TYPE, &options))
        return false;
    *wish = (struct scan_wish){.match = options.match,
                               .type = options.type,
                               .count = COUNT_DEFAULT,
                               .cursor = (uint64_t)cursor};
    if ((options.has & OPTION_COUNT) && !resp_number(call, options.count, &wish->count))
        return false;
    if ((options.has & OPTION_TYPE) && options.type.size == 0)
        wish->type = slice_text("?"); /* like any unknown type, it matches no key */
    if (is_scan && !(options.has & OPTION_MATCH))
        wish->match = slice_text("*");
    if (wish->count > 0 && wish->match.size <= KEY_SIZE_MAX)
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       wish->count > 0 ? "the pattern is longer than the limit of 1024 bytes"
                                       : "syntax error");
}

static bool scan_fits(const struct glob *pattern, struct slice name)
{
    uint8_t room[KEY_SIZE_MAX];

    return glob_fits(pattern, keyname_key(name, room));
}

static bool scan_wants(const struct scan_wish *wish, const struct glob *pattern,
                       const struct result_item *item)
{
    return !item->value.is_tombstone &&
           (!wish->type.size || resp_is_word(wish->type, resp_type_text(item->value.type))) &&
           scan_fits(pattern, item->key);
}

/* Makes call->op a page of the keys that can match. */
static enum resp_verdict scan_build(struct resp_call *call, const struct scan_wish *wish,
                                    uint32_t limit)
{
    struct slice prefix = scan_prefix(wish->match);

    if (prefix.size && !resp_key_name(call, prefix, &call->op->list.prefix))
        return RESP_FAULT;
    call->op->kind = OP_LIST;
    call->op->list.limit = limit;
    call->op->list.may_end_dead = true;
    call->op->list.is_names_only = wish->type.size == 0;
    call->op->list.marks_empty = !edge_is_strong(call->conn->edge, call->op->ns);
    return RESP_OP;
}

/* Makes the fault of a cursor that could not be fetched. */
static enum resp_verdict scan_no_cursor(struct resp_call *call, enum status status)
{
    return status == STATUS_MISSING
               ? resp_fault(call, PROBLEM_BAD_REQUEST,
                            "the cursor is unknown or has expired: start again with cursor 0")
               : resp_fault(call, PROBLEM_OVERLOADED,
                            "the cursor could not be looked up: ", status_text(status));
}

/* Makes call->op the page of a SCAN, or the lookup of its cursor. */
static enum resp_verdict scan_build_page(struct resp_call *call, const struct scan_wish *wish)
{
    const struct edge_config *config = &call->conn->edge->config;
    enum status status = resp_shared_cursor_key(call, wish->cursor, &call->op->list.after);
    int64_t count = wish->count < COUNT_MAX ? wish->count : COUNT_MAX;

    if (status == STATUS_COLD) {
        resp_shared_fetch_cursor(call, wish->cursor);
        return RESP_OP;
    }
    if (status != STATUS_OK)
        return scan_no_cursor(call, status);
    /* COUNT is a hint. Each call also stores its cursor, which costs more than 100 keys do. */
    if (wish->cursor != 0 && count < COUNT_DEFAULT && config->together &&
        config->together(config->context, call->op->ns))
        count = COUNT_DEFAULT;
    return scan_build(call, wish, (uint32_t)count);
}

RESP_BUILD(resp_scan)
{
    const struct edge_resp_work *work = &call->slot->resp;
    struct scan_wish wish;

    if (work->step == 0)
        return scan_read(call, &wish) ? scan_build_page(call, &wish) : RESP_FAULT;
    if (resp_shared_store_cursor(call, (uint64_t)work->number))
        return RESP_OP;
    if (call->slot->base.text.size <= work->size)
        return RESP_DONE;
    resp_txn_ask(call, scan_tail(call));
    return RESP_OP;
}

/* Takes in a page: the keys that are wanted, then questions about those that may be. */
static bool scan_take(struct resp_call *call, const struct scan_wish *wish,
                      const struct result *result)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct buffer *text = &call->slot->base.text;
    struct edge_out out;
    struct glob pattern;
    bool is_good;

    glob_read(&pattern, wish->match);
    text->max = EDGE_REPLY_MAX;
    edge_out_begin(&out, text, 256);
    for (uint32_t i = 0; i < result->list.item_count; i++) {
        if (!scan_wants(wish, &pattern, &result->list.items[i]))
            continue;
        scan_put(&out, result->list.items[i].key);
        work->last++;
    }
    is_good = edge_out_end(&out, 0);
    work->size = text->size;
    for (uint32_t i = 0; i < result->list.item_count && is_good; i++)
        if (resp_kind_is_vague(wish->type, &result->list.items[i]) &&
            scan_fits(&pattern, result->list.items[i].key))
            is_good = kind_add(call, result->list.items[i].key);
    if (is_good && result->list.is_truncated && result->list.item_count > 0) {
        struct slice last = result->list.items[result->list.item_count - 1].key;

        work->number = (int64_t)resp_shared_cursor(call, last);
        is_good = work->number != 0;
    }
    return is_good;
}

RESP_RENDER(resp_scanned)
{
    const struct edge_resp_work *work = &call->slot->resp;
    char number[EDGE_NUMBER_TEXT];
    struct scan_wish wish;
    buffer_auto more = {.max = EDGE_REPLY_MAX};
    struct edge_out out;
    bool is_good;

    if (result && result->status != STATUS_OK)
        return resp_refused(call, result);
    resp_args(call);
    if (!scan_read(call, &wish))
        return RESP_FAULT;
    if (work->step == 0 && !scan_take(call, &wish, result))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    if (work->step == 0 && (work->number != 0 || call->slot->base.text.size > work->size))
        return RESP_OP;
    edge_out_begin(&out, &more, 256);
    is_good = work->step == 0 || !result || kind_hear(call, result, wish.type, &out);
    if (edge_out_end(&out, 0) && is_good) {
        resp_put_count(call->out, 2);
        resp_put_text(call->out, edge_text_number(number, (uint64_t)work->number));
        resp_put_count(call->out, work->last);
        edge_put(call->out, call->slot->base.text.data, work->size);
        edge_put(call->out, more.data, more.size);
    }
    return (is_good && !out.is_full) || !result ? RESP_DONE : resp_refused(call, result);
}

/* Where the next page of a walk begins stands behind what is gathered of its answer. */
static struct slice scan_after(const struct resp_call *call)
{
    return call->slot->resp.step > 0 ? scan_tail(call) : SLICE_NONE;
}

static enum resp_verdict scan_onward(struct resp_call *call, const struct result *result)
{
    struct slice last = result->list.items[result->list.item_count - 1].key;

    call->slot->resp.size = call->slot->base.text.size;
    if (!buffer_append(&call->slot->base.text, last.data, last.size))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return RESP_OP;
}

RESP_BUILD(resp_keys_build)
{
    struct scan_wish wish;

    if (!scan_read(call, &wish))
        return RESP_FAULT;
    call->slot->base.text.max = EDGE_REPLY_MAX + KEY_SIZE_MAX;
    call->op->list.after = scan_after(call);
    call->op->list.is_snapshot = call->slot->resp.step == 0;
    return scan_build(call, &wish, LIST_LIMIT_MAX);
}

static enum resp_verdict scan_too_many(struct resp_call *call)
{
    return resp_fault(call, PROBLEM_TOO_LARGE,
                      "KEYS would examine more than 1000000 keys: use SCAN, or a pattern with a "
                      "longer prefix");
}

/* The protocol wants to know how many there are before the first one. */
RESP_RENDER(resp_keys)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct buffer *text = &call->slot->base.text;
    struct glob pattern;
    struct scan_wish wish;
    struct edge_out out;

    if (result->status == STATUS_TOO_LARGE)
        return scan_too_many(call);
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    resp_args(call);
    if (!scan_read(call, &wish))
        return RESP_FAULT;
    glob_read(&pattern, wish.match);
    text->size = work->size;
    edge_out_begin(&out, text, 256);
    for (uint32_t i = 0; i < result->list.item_count; i++) {
        if (!scan_wants(&wish, &pattern, &result->list.items[i]))
            continue;
        scan_put(&out, result->list.items[i].key);
        work->number++;
    }
    if (!edge_out_end(&out, 0) || text->size > EDGE_REPLY_MAX)
        return resp_too_large(call);
    if (result->list.is_truncated && result->list.item_count > 0) {
        work->last += result->list.item_count;
        if (work->last >= LIST_SNAPSHOT_MAX)
            return scan_too_many(call);
        return scan_onward(call, result);
    }
    resp_put_count(call->out, (size_t)work->number);
    edge_put(call->out, text->data, text->size);
    return RESP_DONE;
}

/* --- DBSIZE */

RESP_BUILD(resp_size_build)
{
    call->op->kind = OP_LIST;
    call->op->list.limit = LIST_LIMIT_MAX;
    call->op->list.marks_empty = !edge_is_strong(call->conn->edge, call->op->ns);
    call->op->list.after = scan_after(call);
    call->op->list.is_snapshot = call->op->list.is_count = call->slot->resp.step == 0;
    return RESP_OP;
}

RESP_RENDER(resp_size)
{
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    call->slot->resp.number += result->list.counted;
    for (uint32_t i = 0; i < result->list.item_count; i++)
        call->slot->resp.number += !result->list.items[i].value.is_tombstone;
    call->slot->base.text.size = 0;
    if (result->list.is_truncated && result->list.item_count > 0)
        return scan_onward(call, result);
    return resp_reply_number(call, call->slot->resp.number);
}
