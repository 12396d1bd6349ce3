/* redis_list.c: commands about a list: its entries have no keys, and are found by counting. */
#include "redis_room.h"

static bool list_is(const struct redis_call *call)
{
    return call->value->type != REDIS_NONE;
}

/* --- ends */

static void list_push(struct redis_call *call, bool is_right, bool is_old)
{
    struct redis_parts list;
    struct redis_seq *seq = &list.seqs[0];

    if (!redis_open(call, REDIS_LIST, &list))
        return;
    if (!is_old || list_is(call)) {
        for (uint32_t i = 2; i < call->count; i++) {
            struct redis_at at = is_right ? redis_seq_end(seq) : (struct redis_at){0};

            redis_seq_insert(seq, &at, SLICE_NONE, call->args[i]);
        }
        redis_close(call, &list);
    }
    reply_number(call, (int64_t)seq->count);
}

void redis_cmd_lpush(struct redis_call *call)
{
    list_push(call, false, false);
}

void redis_cmd_rpush(struct redis_call *call)
{
    list_push(call, true, false);
}

void redis_cmd_lpushx(struct redis_call *call)
{
    list_push(call, false, true);
}

void redis_cmd_rpushx(struct redis_call *call)
{
    list_push(call, true, true);
}

static void list_pop(struct redis_call *call, bool is_right)
{
    int64_t count = 1;
    struct redis_parts list;
    struct redis_seq *seq = &list.seqs[0];
    struct redis_at at = {0};

    if (call->count > 3) {
        reply_error(call, is_right ? "ERR wrong number of arguments for 'rpop' command"
                                   : "ERR wrong number of arguments for 'lpop' command");
        return;
    }
    if (call->count == 3 && (!redis_integer(call->args[2], &count) || count < 0)) {
        reply_error(call, "ERR value is out of range, must be positive");
        return;
    }
    if (!redis_open(call, REDIS_LIST, &list))
        return;
    if (!list_is(call)) {
        if (call->count == 3)
            reply_no_list(call);
        else
            reply_null(call);
        return;
    }
    count = count < (int64_t)seq->count ? count : (int64_t)seq->count;
    if (call->count == 3)
        reply_list(call, (uint64_t)count);
    if (is_right)
        at = redis_seq_end(seq);
    for (int64_t i = 0;
         i < count && (is_right ? redis_seq_back(seq, &at) : redis_seq_read(seq, &at)); i++) {
        reply_bulk(call, at.item);
        if (!is_right)
            redis_seq_next(seq, &at);
    }
    if (count == 0)
        return;
    if (!is_right)
        at = (struct redis_at){0};
    redis_seq_remove_many(seq, &at, (uint64_t)count);
    redis_close(call, &list);
}

void redis_cmd_lpop(struct redis_call *call)
{
    list_pop(call, false);
}

void redis_cmd_rpop(struct redis_call *call)
{
    list_pop(call, true);
}

/* --- places */

void redis_cmd_llen(struct redis_call *call)
{
    struct redis_parts list;

    if (redis_open(call, REDIS_LIST, &list))
        reply_number(call, (int64_t)list.seqs[0].count);
}

/* The place before an element, counted from the end if negative; false: there is none. */
static bool list_at(const struct redis_seq *seq, int64_t index, struct redis_at *at)
{
    index += index < 0 ? (int64_t)seq->count : 0;
    if (index < 0)
        return false;
    *at = redis_seq_nth(seq, (uint64_t)index);
    return redis_seq_read(seq, at);
}

void redis_cmd_lindex(struct redis_call *call)
{
    struct redis_parts list;
    struct redis_at at;
    int64_t index = 0;

    if (!redis_open(call, REDIS_LIST, &list) ||
        (list_is(call) && !redis_arg_integer(call, 2, &index)))
        return;
    if (list_at(&list.seqs[0], index, &at))
        reply_bulk(call, at.item);
    else
        reply_null(call);
}

void redis_cmd_lset(struct redis_call *call)
{
    struct redis_parts list;
    struct redis_at at;
    int64_t index;

    if (!redis_open(call, REDIS_LIST, &list))
        return;
    if (!list_is(call)) {
        reply_error(call, "ERR no such key");
        return;
    }
    if (!redis_arg_integer(call, 2, &index))
        return;
    if (!list_at(&list.seqs[0], index, &at)) {
        reply_error(call, "ERR index out of range");
        return;
    }
    redis_seq_replace(&list.seqs[0], &at, call->args[3]);
    redis_close(call, &list);
    reply_text(call, "+OK\r\n");
}

/* Reads the two ends of a range and opens the list. `from` is where it begins, `count` how many
 * elements it has. */
static bool list_part(struct redis_call *call, struct redis_parts *list, uint64_t *from,
                      uint64_t *count)
{
    int64_t first, last, size;

    if (!redis_arg_integer(call, 2, &first) || !redis_arg_integer(call, 3, &last) ||
        !redis_open(call, REDIS_LIST, list))
        return false;
    size = (int64_t)list->seqs[0].count;
    first += first < 0 ? size : 0;
    last += last < 0 ? size : 0;
    first = first < 0 ? 0 : first;
    last = last < size ? last : size - 1;
    *from = (uint64_t)first;
    *count = first <= last ? (uint64_t)(last - first) + 1 : 0;
    return true;
}

void redis_cmd_lrange(struct redis_call *call)
{
    struct redis_parts list;
    struct redis_at at;
    uint64_t from, count;

    if (!list_part(call, &list, &from, &count))
        return;
    reply_list(call, count);
    if (count == 0)
        return;
    for (at = redis_seq_nth(&list.seqs[0], from); count > 0 && redis_seq_read(&list.seqs[0], &at);
         count--) {
        reply_bulk(call, at.item);
        redis_seq_next(&list.seqs[0], &at);
    }
}

void redis_cmd_ltrim(struct redis_call *call)
{
    struct redis_parts list;
    struct redis_seq *seq = &list.seqs[0];
    struct redis_at at;
    uint64_t from, count, before;

    if (!list_part(call, &list, &from, &count))
        return;
    before = seq->count;
    if (count < before) {
        at = redis_seq_nth(seq, count > 0 ? from + count : 0);
        redis_seq_remove_many(seq, &at, before);
        at = (struct redis_at){0};
        redis_seq_remove_many(seq, &at, count > 0 ? from : 0);
        redis_close(call, &list);
    }
    call->value->is_changed |= before > 0; /* as in Redis, even if it keeps all elements */
    reply_text(call, "+OK\r\n");
}

/* --- elements that are equal */

/* Reads the element behind a place, or goes before the one in front of it and reads that. */
static bool list_step(const struct redis_seq *seq, struct redis_at *at, bool is_back)
{
    if (is_back)
        return redis_seq_back(seq, at);
    return redis_seq_read(seq, at);
}

void redis_cmd_linsert(struct redis_call *call)
{
    bool is_after = redis_word(call->args[2], "after");
    struct redis_parts list;
    struct redis_seq *seq = &list.seqs[0];
    struct redis_at at = {0};

    if (!is_after && !redis_word(call->args[2], "before")) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    if (!redis_open(call, REDIS_LIST, &list))
        return;
    while (redis_seq_read(seq, &at) && !slice_equal(at.item, call->args[3]))
        redis_seq_next(seq, &at);
    if (!redis_seq_read(seq, &at)) {
        reply_number(call, list_is(call) ? -1 : 0);
        return;
    }
    if (is_after)
        redis_seq_next(seq, &at);
    redis_seq_insert(seq, &at, SLICE_NONE, call->args[4]);
    redis_close(call, &list);
    reply_number(call, (int64_t)seq->count);
}

void redis_cmd_lrem(struct redis_call *call)
{
    struct redis_parts list;
    struct redis_seq *seq = &list.seqs[0];
    struct redis_at at = {0};
    int64_t wanted, count = 0;
    uint64_t limit;

    if (!redis_arg_integer(call, 2, &wanted) || !redis_open(call, REDIS_LIST, &list))
        return;
    limit = wanted == 0 ? UINT64_MAX : wanted < 0 ? -(uint64_t)wanted : (uint64_t)wanted;
    at = wanted < 0 ? redis_seq_end(seq) : at;
    while ((uint64_t)count < limit && list_step(seq, &at, wanted < 0)) {
        if (slice_equal(at.item, call->args[3])) {
            redis_seq_remove(seq, &at);
            count++;
        } else if (wanted >= 0) {
            redis_seq_next(seq, &at);
        }
    }
    if (count > 0)
        redis_close(call, &list);
    reply_number(call, count);
}

struct list_search {
    int64_t rank, count, longest; /* count -1: one is wanted, and no list of them */
};

static bool list_search_option(struct redis_call *call, uint32_t index, struct list_search *search)
{
    struct slice word = call->args[index];
    bool is_rank = redis_word(word, "rank"), is_count = redis_word(word, "count");

    if (index + 1 == call->count || (!is_rank && !is_count && !redis_word(word, "maxlen")))
        return reply_refuse(call, REPLY_SYNTAX);
    if (is_rank) {
        if (!redis_arg_integer(call, index + 1, &search->rank))
            return false;
        if (search->rank == INT64_MIN)
            return reply_refuse(call, "ERR value is out of range");
        if (search->rank == 0)
            reply_error(call, "ERR RANK can't be zero: use 1 to start from the first match, 2 from "
                              "the second ... or use negative to start from the end of the list");
        return search->rank != 0;
    }
    if (redis_integer(call->args[index + 1], is_count ? &search->count : &search->longest) &&
        (is_count ? search->count : search->longest) >= 0)
        return true;
    return reply_refuse(call,
                        is_count ? "ERR COUNT can't be negative" : "ERR MAXLEN can't be negative");
}

/* Looks for an element, tells where it stands if `is_telling`, and counts how often that was. */
static uint64_t list_search(struct redis_call *call, const struct redis_seq *seq,
                            const struct list_search *search, bool is_telling)
{
    bool is_back = search->rank < 0;
    uint64_t skip = is_back ? -(uint64_t)search->rank : (uint64_t)search->rank;
    uint64_t matches = 0, most = search->count < 0 ? 1 : (uint64_t)search->count;
    struct redis_at at = is_back ? redis_seq_end(seq) : (struct redis_at){0};

    skip = search->rank == INT64_MIN ? 1 : skip; /* as Redis has it */
    for (uint64_t i = 0; (search->longest == 0 || i < (uint64_t)search->longest) &&
                         (most == 0 || matches < most) && list_step(seq, &at, is_back);
         i++) {
        if (slice_equal(at.item, call->args[2]) && --skip == 0) {
            skip = 1;
            matches++;
            if (is_telling)
                reply_number(call, (int64_t)(is_back ? seq->count - i - 1 : i));
        }
        if (!is_back)
            redis_seq_next(seq, &at);
    }
    return matches;
}

void redis_cmd_lpos(struct redis_call *call)
{
    struct list_search search = {.rank = 1, .count = -1};
    struct redis_parts list;
    uint64_t matches;

    for (uint32_t i = 3; i < call->count; i += 2)
        if (!list_search_option(call, i, &search))
            return;
    if (!redis_open(call, REDIS_LIST, &list))
        return;
    matches = list_search(call, &list.seqs[0], &search, false);
    if (search.count >= 0)
        reply_list(call, matches);
    else if (matches == 0)
        reply_null(call);
    if (matches > 0)
        (void)list_search(call, &list.seqs[0], &search, true);
}
