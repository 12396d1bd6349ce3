/* resp_scan.c: walking over keys. The core lists them in byte order behind a key; a cursor of Redis
 * is a number. So the peer remembers cursors that it gave out and the keys they stand for;
 * one that it does not know is refused, because a walk that silently ended early would be worse. */
#include "txn.h"
#include "redis.h"
#include <strings.h>
#include <stdlib.h>
#include "keyname.h"
#include "resp.h"

#define COUNT_DEFAULT 100u /* each page asks every owner: ten, as with Redis, would be slow */
#define COUNT_MAX 1000u
#define CURSORS_SHARE (RESP_CURSORS_MAX / 8) /* that a client keeps when room is short */

/* What every match begins with. */
static struct slice scan_prefix(struct slice pattern)
{
    size_t size = 0;

    while (size < pattern.size && !memchr("*?[\\", pattern.data[size], 4))
        size++;
    return slice_of(pattern.data, size);
}

/* --- cursors */

static struct edge_cursor *scan_recall(struct edge *edge, int64_t number)
{
    for (unsigned i = 0; i < RESP_CURSORS_MAX && number != 0; i++)
        if (resp_peer(edge)->cursors[i].number == (uint64_t)number)
            return &resp_peer(edge)->cursors[i];
    return NULL;
}

/* How well a cursor can be done without: best one that was spent, then one of a client with more
 * than its share. */
static unsigned scan_spareness(const struct edge *edge, const struct edge_cursor *cursor)
{
    unsigned held = 0;

    for (unsigned i = 0; i < RESP_CURSORS_MAX; i++)
        held += resp_peer(edge)->cursors[i].client == cursor->client;
    return 2u * cursor->is_spent + (held > CURSORS_SHARE);
}

/* A free place, or the oldest of those that are missed least. */
static struct edge_cursor *scan_place(struct edge *edge)
{
    struct edge_cursor *best = resp_peer(edge)->cursors;
    unsigned most = 0;

    if (resp_peer(edge)->cursor_count < RESP_CURSORS_MAX)
        return &resp_peer(edge)->cursors[resp_peer(edge)->cursor_count];
    for (struct edge_cursor *at = resp_peer(edge)->cursors;
         at < resp_peer(edge)->cursors + RESP_CURSORS_MAX; at++) {
        unsigned spareness = scan_spareness(edge, at);

        if (spareness > most || (spareness == most && at->turn < best->turn)) {
            most = spareness;
            best = at;
        }
    }
    return best;
}

/* Keeps the key behind which a walk goes on; 0: no memory. */
static uint64_t scan_remember(const struct resp_call *call, struct slice key)
{
    struct edge *edge = call->conn->edge;
    struct edge_cursor *cursor = scan_place(edge);

    buffer_clear(&cursor->key, EDGE_KEEP_MAX);
    cursor->key.max = KEY_SIZE_MAX;
    cursor->number = prng_next(&edge->prng) >> 11 | 1; /* 53 bits: some clients know no more */
    cursor->client = call->resp->number;
    cursor->turn = resp_peer(edge)->cursor_count++;
    cursor->is_spent = false;
    return buffer_append(&cursor->key, key.data, key.size) ? cursor->number : 0;
}

/* The cursor of a command has got its page. It is good while there is room. */
static void scan_spend(const struct resp_call *call)
{
    int64_t number;
    struct edge_cursor *cursor =
        resp_integer(call->args[1], &number) ? scan_recall(call->conn->edge, number) : NULL;

    if (cursor)
        cursor->is_spent = true;
}

/* --- SCAN cursor [MATCH pattern] [COUNT count] [TYPE type], KEYS pattern */

/* Which keys are wanted, and how many are looked at for an answer. */
struct scan_wish {
    struct slice match, type; /* empty: any */
    int64_t count;
};

static bool scan_read(struct resp_call *call, struct scan_wish *wish)
{
    struct resp_options options = {.match = call->args[1]}; /* of KEYS */
    bool is_scan = call->command->build == resp_scan;

    if (is_scan && !resp_options(call, 2, OPTION_MATCH | OPTION_COUNT | OPTION_TYPE, &options))
        return false;
    *wish =
        (struct scan_wish){.match = options.match, .type = options.type, .count = COUNT_DEFAULT};
    if ((options.has & OPTION_COUNT) && !resp_number(call, options.count, &wish->count))
        return false;
    if (is_scan && !(options.has & OPTION_MATCH))
        wish->match = slice_text("*");
    if (wish->count > 0 && wish->match.size <= KEY_SIZE_MAX)
        return true;
    (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                     wish->count > 0 ? "the pattern is longer than the limit of 1024 bytes"
                                     : "syntax error");
    return false;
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

static void scan_put(struct edge_out *out, struct slice name)
{
    uint8_t room[KEY_SIZE_MAX];

    resp_put_bulk(out, keyname_key(name, room));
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
    call->op->list.marks_empty = !resp_is_ordered(call);
    return RESP_OP;
}

RESP_BUILD(resp_scan)
{
    const struct edge_cursor *cursor;
    struct scan_wish wish;
    int64_t number;

    if (call->slot->resp.step > 0)
        return resp_kind_ask(call);
    if (!resp_integer(call->args[1], &number))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "invalid cursor");
    if (!scan_read(call, &wish))
        return RESP_FAULT;
    cursor = scan_recall(call->conn->edge, number);
    if (cursor)
        call->op->list.after = slice_of(cursor->key.data, cursor->key.size);
    else if (number != 0)
        return resp_fault(
            call, PROBLEM_BAD_REQUEST,
            "the cursor has expired or belongs to another peer: start again with cursor 0");
    return scan_build(call, &wish, wish.count < COUNT_MAX ? (uint32_t)wish.count : COUNT_MAX);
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
            is_good = resp_kind_add(call, result->list.items[i].key);
    scan_spend(call);
    if (is_good && result->list.is_truncated && result->list.item_count > 0) {
        struct slice last = result->list.items[result->list.item_count - 1].key;

        work->number = (int64_t)scan_remember(call, last);
        is_good = work->number != 0;
    }
    return is_good;
}

RESP_RENDER(resp_scanned)
{
    const struct edge_resp_work *work = &call->slot->resp;
    char number[EDGE_NUMBER_TEXT];
    struct scan_wish wish;
    struct buffer more;
    struct edge_out out;
    bool is_good;

    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    resp_args(call);
    if (!scan_read(call, &wish))
        return RESP_FAULT;
    if (work->step == 0 && !scan_take(call, &wish, result))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    if (work->step == 0 && call->slot->base.text.size > work->size)
        return RESP_OP;
    buffer_init(&more, EDGE_REPLY_MAX);
    edge_out_begin(&out, &more, 256);
    is_good = work->step == 0 || resp_kind_hear(call, result, wish.type, &out);
    if (edge_out_end(&out, 0) && is_good) {
        resp_put_count(call->out, 2);
        resp_put_text(call->out, edge_text_number(number, (uint64_t)work->number));
        resp_put_count(call->out, work->last);
        edge_put(call->out, call->slot->base.text.data, work->size);
        edge_put(call->out, more.data, more.size);
    }
    buffer_close(&more);
    return is_good && !out.is_full ? RESP_DONE : resp_refused(call, result);
}

/* Where the next page of a walk begins stands behind what is gathered of its answer. */
static struct slice scan_after(const struct resp_call *call)
{
    const struct buffer *text = &call->slot->base.text;
    size_t size = call->slot->resp.size;

    return call->slot->resp.step > 0 ? slice_of(text->data + size, text->size - size) : SLICE_NONE;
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
                      "KEYS would examine more than 100000 keys: use SCAN, or a pattern with a "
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
    call->op->list.marks_empty = !resp_is_ordered(call);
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
    resp_put_number(call->out, call->slot->resp.number);
    return RESP_DONE;
}

/* --- which of Redis' types keys have, for SCAN with TYPE. The index of keys knows that
 * one is a list or a stream or such, but not which. Their owners are asked for all of a page in one
 * transaction, which only reads. */

bool resp_kind_is_vague(struct slice type, const struct result_item *item)
{
    static const char *const types[] = {"list", "set", "hash", "zset", "stream"};
    bool is_one = false;

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        is_one |= resp_is_word(type, types[i]);
    return is_one && item->value.type == TYPE_REDIS;
}

bool resp_kind_add(struct resp_call *call, struct slice name)
{
    uint8_t key[KEY_SIZE_MAX];
    const struct slice args[] = {slice_text("type"), keyname_key(name, key)};
    struct txn_part part = {
        .ns = slice_of(call->resp->ns, call->resp->ns_size), .key = name, .type = UPDATE_EDIT};
    struct buffer steps;
    uint8_t *room = NULL;

    buffer_init(&steps, 2 * KEY_SIZE_MAX);
    if (redis_step_put(&steps, EDIT_CALL, false, args, 2)) {
        part.then = slice_of(steps.data, steps.size);
        room = buffer_reserve(&call->slot->base.text, txn_part_size(&part));
    }
    if (room) {
        struct writer out = writer_over(room, txn_part_size(&part));

        txn_part_put(&out, &part);
        call->slot->base.text.size += out.size;
    }
    buffer_close(&steps);
    return room != NULL;
}

static struct slice kind_questions(const struct resp_call *call)
{
    const struct buffer *text = &call->slot->base.text;
    size_t size = call->slot->resp.size;

    return slice_of(text->data + size, text->size - size);
}

enum resp_verdict resp_kind_ask(struct resp_call *call)
{
    resp_edit_ask(call, kind_questions(call));
    call->op->kv.update = UPDATE_TXN;
    call->op->kv.is_multi_row = true;
    return RESP_OP;
}

bool resp_kind_hear(const struct resp_call *call, const struct result *result, struct slice type,
                    struct edge_out *out)
{
    struct reader in = reader_over(kind_questions(call));
    struct txn_reply told;
    struct txn_part part;

    if (result->value_count == 0 || !txn_reply_open(result->values[0].body, &told))
        return false;
    while (txn_part_take(&in, &part)) {
        struct reader answers = reader_over(txn_answer_take(&told));
        struct slice reply = edit_take_answer(&answers).text; /* +list CR LF */
        uint8_t room[KEY_SIZE_MAX];

        if (reply.size != type.size + 3 ||
            strncasecmp((const char *)reply.data + 1, (const char *)type.data, type.size) != 0)
            continue;
        resp_put_bulk(out, keyname_key(part.key, room));
        call->slot->resp.last++;
    }
    return true;
}
