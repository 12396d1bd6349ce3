/* redis_stream_entry.c: commands about the entries of a stream. */
#include "redis_stream.h"

/* With "~" Redis removes whole nodes, which have so many entries if these are small. */
#define NODE_ENTRIES 100
#define NODES_AT_ONCE 100

enum { TRIM_NOT, TRIM_COUNT, TRIM_ID };

struct stream_trim {
    unsigned how;
    int64_t count, limit; /* limit -1: none was given */
    stream_id id;         /* the first that stays */
    bool is_rough;        /* "~" */
};

/* --- trimming */

/* Reads MAXLEN, MINID or LIMIT at `*index` and what belongs to it, and leaves the index at its end.
 */
static bool trim_read(struct redis_call *call, uint32_t *index, struct stream_trim *trim)
{
    bool is_count = redis_word(call->args[*index], "maxlen");
    uint32_t at = *index + 1;

    if (redis_word(call->args[*index], "limit"))
        return redis_arg_integer(call, ++*index, &trim->limit) &&
               (trim->limit >= 0 || reply_refuse(call, "ERR The LIMIT argument must be >= 0."));
    if (trim->how != TRIM_NOT)
        return reply_refuse(call,
                            "ERR syntax error, MAXLEN and MINID options at the same time are not "
                            "compatible");
    trim->is_rough = at + 1 < call->count && redis_word(call->args[at], "~");
    at += at + 1 < call->count && (trim->is_rough || redis_word(call->args[at], "="));
    trim->how = is_count ? TRIM_COUNT : TRIM_ID;
    *index = at;
    if (!is_count)
        return stream_arg(call, at, STREAM_STRICT, &trim->id);
    return redis_arg_integer(call, at, &trim->count) &&
           (trim->count >= 0 || reply_refuse(call, "ERR The MAXLEN argument must be >= 0."));
}

static bool trim_is_sound(struct redis_call *call, const struct stream_trim *trim, bool is_wanted)
{
    const char *why = NULL;

    if (trim->limit > 0 && trim->how == TRIM_NOT)
        why = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
    else if (is_wanted && trim->how == TRIM_NOT)
        why = "ERR syntax error, XTRIM must be called with a trimming strategy";
    else if (trim->limit >= 0 && !trim->is_rough)
        why = "ERR syntax error, LIMIT cannot be used without the special ~ option";
    if (why)
        reply_error(call, why);
    return !why;
}

/* Removes entries from the front and returns how many. */
static int64_t trim_make(struct stream *stream, const struct stream_trim *trim)
{
    struct redis_seq *seq = &stream->parts.seqs[STREAM_ENTRIES];
    int64_t limit = trim->limit < 0 ? NODES_AT_ONCE * NODE_ENTRIES : trim->limit;
    int64_t count = (int64_t)seq->count - trim->count;
    struct redis_at at = {0};

    if (trim->how == TRIM_NOT)
        return 0;
    if (trim->how == TRIM_ID) {
        (void)stream_find(stream, trim->id, &at);
        count = (int64_t)redis_seq_rank(seq, &at);
    }
    if (trim->is_rough && count > 0) {
        int64_t before = stream->added - stream->origin - (int64_t)seq->count;
        int64_t most = limit > 0 && count > limit ? limit : count;

        count = (before + most) / NODE_ENTRIES * NODE_ENTRIES - before;
        if (most == (int64_t)seq->count)
            count = most; /* the last node may have fewer */
    }
    if (count <= 0)
        return 0;
    at = (struct redis_at){0};
    redis_seq_remove_many(seq, &at, (uint64_t)count);
    return count;
}

/* Returns whether an argument is MAXLEN, MINID or LIMIT, and a value follows it. */
static bool trim_is_option(const struct redis_call *call, uint32_t index)
{
    struct slice word = call->args[index];

    return index + 1 < call->count &&
           (redis_word(word, "maxlen") || redis_word(word, "minid") || redis_word(word, "limit"));
}

void redis_cmd_xtrim(struct redis_call *call)
{
    struct stream_trim trim = {.limit = -1};
    struct stream stream;
    int64_t count;

    for (uint32_t i = 2; i < call->count; i++)
        if (!(trim_is_option(call, i) ? trim_read(call, &i, &trim)
                                      : reply_refuse(call, REPLY_SYNTAX)))
            return;
    if (!trim_is_sound(call, &trim, true) || !stream_open(call, &stream))
        return;
    count = trim_make(&stream, &trim);
    if (count > 0)
        stream_close(&stream);
    reply_number(call, count);
}

/* --- XADD */

struct stream_add {
    struct stream_trim trim;
    stream_id id;
    bool has_id, is_auto; /* "*" has neither, "5-*" has both */
    bool is_old;          /* NOMKSTREAM */
    uint32_t fields;
};

static bool add_read(struct redis_call *call, struct stream_add *add)
{
    uint32_t i = 2;

    for (; i < call->count && !redis_word(call->args[i], "*"); i++) {
        struct slice word = call->args[i];

        if (trim_is_option(call, i)) {
            if (!trim_read(call, &i, &add->trim))
                return false;
        } else if (redis_word(word, "nomkstream")) {
            add->is_old = true;
        } else {
            if (!stream_arg(call, i, STREAM_STRICT | STREAM_AUTO, &add->id))
                return false;
            add->has_id = true;
            add->is_auto = word.size > 1 && word.data[word.size - 1] == '*';
            break;
        }
    }
    add->fields = i + 1;
    if (!trim_is_sound(call, &add->trim, false))
        return false;
    if (call->count < i + 3 || (call->count - i) % 2 == 0)
        return reply_refuse(call, "ERR wrong number of arguments for 'xadd' command");
    if (add->has_id && !add->is_auto && add->id == 0)
        return reply_refuse(call, "ERR The ID specified in XADD must be greater than 0-0");
    return true;
}

/* The id of a new entry; false: an error is replied. */
static bool add_choose(const struct stream *stream, struct stream_add *add)
{
    stream_id now = (stream_id)stream->call->edit->wall_ms << 64, next = stream->last + 1;

    if (stream->last == STREAM_ID_MAX)
        return reply_refuse(stream->call,
                            "ERR The stream has exhausted the last possible ID, unable to "
                            "add more items");
    if (!add->has_id)
        add->id = now > stream->last && now >> 64 > stream->last >> 64 ? now : next;
    else if (add->is_auto && add->id >> 64 == stream->last >> 64 && next >> 64 == add->id >> 64)
        add->id = next;
    if (add->id > stream->last)
        return true;
    return reply_refuse(stream->call,
                        "ERR The ID specified in XADD is equal or smaller than the target "
                        "stream top item");
}

void redis_cmd_xadd(struct redis_call *call)
{
    struct stream_add add = {.trim.limit = -1};
    struct stream stream;

    if (!add_read(call, &add) || !stream_open(call, &stream))
        return;
    if (add.is_old && !stream.is_there) {
        reply_null(call);
        return;
    }
    if (!add_choose(&stream, &add))
        return;
    stream_add(&stream, add.id, stream_pack(call, add.fields));
    if (trim_make(&stream, &add.trim) > 0)
        call->side_event = KEY_EVENT_XTRIM;
    stream_close(&stream);
    stream_say_id(call, add.id);
}

/* --- reading */

void redis_cmd_xlen(struct redis_call *call)
{
    struct stream stream;

    if (stream_open(call, &stream))
        reply_number(call, (int64_t)stream.parts.seqs[STREAM_ENTRIES].count);
}

static void entry_range_to(struct redis_call *call, bool is_back)
{
    struct stream_range range = {.is_back = is_back};
    struct stream stream;
    int64_t count = -1;

    if (!stream_bound(call, is_back ? 3 : 2, 0, &range.from) ||
        !stream_bound(call, is_back ? 2 : 3, STREAM_END, &range.to))
        return;
    for (uint32_t i = 4; i < call->count; i += 2) {
        if (i + 1 == call->count || !redis_word(call->args[i], "count")) {
            reply_error(call, REPLY_SYNTAX);
            return;
        }
        if (!redis_arg_integer(call, i + 1, &count))
            return;
        count = count < 0 ? 0 : count;
    }
    if (!stream_open(call, &stream))
        return;
    range.most = count < 0 ? 0 : (uint64_t)count;
    if (count == 0 && stream.is_there)
        reply_no_list(call);
    else
        stream_say_range(&stream, &range);
}

void redis_cmd_xrange(struct redis_call *call)
{
    entry_range_to(call, false);
}

void redis_cmd_xrevrange(struct redis_call *call)
{
    entry_range_to(call, true);
}

/* XLAST key: the last id that was ever there. */
void redis_cmd_xlast(struct redis_call *call)
{
    struct stream stream;

    if (stream_open(call, &stream))
        stream_say_id(call, stream.last);
}

/* XREADOF key [COUNT n] id: XREAD of one stream. */
void redis_cmd_xreadof(struct redis_call *call)
{
    struct stream_range range = {.to = STREAM_ID_MAX};
    struct slice word = call->args[call->count - 1];
    struct stream stream;
    int64_t count = 0;

    if (call->count == 5 && !redis_arg_integer(call, 3, &count))
        return;
    if (!stream_open(call, &stream))
        return;
    if (redis_word(word, ">")) {
        reply_error(call, "ERR The > ID can be specified only when calling XREADGROUP using the "
                          "GROUP <group> <consumer> option.");
        return;
    }
    if (redis_word(word, "$"))
        range.from = stream.last;
    else if (redis_word(word, "+")) /* the last entry, or the first one that is added */
        range.from = stream_top(&stream) - (stream_top(&stream) > 0);
    else if (!stream_arg(call, call->count - 1, STREAM_STRICT, &range.from))
        return;
    range.most = count > 0 ? (uint64_t)count : 0;
    if (stream_top(&stream) <= range.from++) {
        reply_no_list(call);
        return;
    }
    stream_say_one(call);
    stream_say_range(&stream, &range);
}

/* --- the rest */

void redis_cmd_xdel(struct redis_call *call)
{
    struct stream stream;
    struct redis_at at;
    const stream_id *ids;
    int64_t count = 0;

    if (!stream_open(call, &stream))
        return;
    ids = stream.is_there ? stream_args(call, 2) : NULL;
    if (stream.is_there && !ids)
        return;
    for (uint32_t i = 2; ids && i < call->count; i++) {
        if (!stream_find(&stream, ids[i - 2], &at))
            continue;
        redis_seq_remove(&stream.parts.seqs[STREAM_ENTRIES], &at);
        stream.deleted = ids[i - 2] > stream.deleted ? ids[i - 2] : stream.deleted;
        count++;
    }
    if (count > 0)
        stream_close(&stream);
    reply_number(call, count);
}

/* Reads ENTRIESADDED and MAXDELETEDID. */
static bool setid_read(struct redis_call *call, stream_id last, int64_t *added, stream_id *deleted)
{
    for (uint32_t i = 3; i < call->count; i += 2) {
        const char *why = NULL;

        if (i + 1 < call->count && redis_word(call->args[i], "entriesadded")) {
            if (!redis_arg_integer(call, i + 1, added))
                return false;
            why = *added < 0 ? "ERR entries_added must be positive" : NULL;
        } else if (i + 1 < call->count && redis_word(call->args[i], "maxdeletedid")) {
            if (!stream_arg(call, i + 1, STREAM_STRICT, deleted))
                return false;
            why = last < *deleted ? "ERR The ID specified in XSETID is smaller than the provided "
                                    "max_deleted_entry_id"
                                  : NULL;
        } else {
            why = REPLY_SYNTAX;
        }
        if (why)
            return reply_refuse(call, why);
    }
    return true;
}

void redis_cmd_xsetid(struct redis_call *call)
{
    struct stream stream;
    int64_t added = -1;
    stream_id last, deleted = 0;
    const char *why = NULL;

    if (!stream_arg(call, 2, STREAM_STRICT, &last) || !setid_read(call, last, &added, &deleted) ||
        !stream_open(call, &stream))
        return;
    if (!stream.is_there)
        why = "ERR no such key";
    else if (last < stream.deleted)
        why = "ERR The ID specified in XSETID is smaller than that of a deleted entry";
    else if (last < stream_top(&stream))
        why = "ERR The ID specified in XSETID is smaller than the target stream top item";
    else if (added >= 0 && stream.parts.seqs[STREAM_ENTRIES].count > (uint64_t)added)
        why = "ERR The entries_added specified in XSETID is smaller than the target stream length";
    if (why) {
        reply_error(call, why);
        return;
    }
    stream.last = last;
    if (added >= 0) {
        stream.origin += added - stream.added;
        stream.added = added;
    }
    stream.deleted = deleted > 0 ? deleted : stream.deleted;
    stream_close(&stream);
    reply_text(call, "+OK\r\n");
}
