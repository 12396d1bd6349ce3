/* redis_stream_group.c: commands about groups that read a stream together. */
#include "redis_stream.h"

#define NO_GROUP "NOGROUP No such key '%' or consumer group '%'"

/* --- how much a group has read. By Redis' rules: it is known as long as nothing behind the last
 * entry that the group has read was removed by XDEL. */

bool stream_has_gaps(const struct stream *stream, stream_id id)
{
    return stream->parts.seqs[STREAM_ENTRIES].count > 0 && stream->deleted > 0 &&
           stream_first(stream) <= stream->deleted && id <= stream->deleted;
}

int64_t stream_read_by(const struct stream *stream, stream_id id)
{
    int64_t count = (int64_t)stream->parts.seqs[STREAM_ENTRIES].count;
    stream_id first = stream_first(stream);

    if (stream->added == 0 || id == stream->last || (count == 0 && id < stream->last))
        return stream->added;
    if (id > stream->last || (stream->deleted > 0 && stream->deleted >= first) || id > first)
        return -1;
    return stream->added - count + (id == first);
}

/* --- XGROUP */

struct group_options {
    int64_t read;
    bool is_made; /* MKSTREAM */
};

static bool group_options(struct redis_call *call, struct group_options *options)
{
    bool is_create = redis_word(call->args[1], "create");

    options->read = -1;
    options->is_made = false;
    for (uint32_t i = 5; i < call->count; i++) {
        if (is_create && redis_word(call->args[i], "mkstream")) {
            options->is_made = true;
            continue;
        }
        if (i + 1 == call->count || !redis_word(call->args[i], "entriesread")) {
            stream_refuse_sub(call);
            return false;
        }
        if (!redis_arg_integer(call, ++i, &options->read))
            return false;
        if (options->read < -1)
            return reply_refuse(call, "ERR value for ENTRIESREAD must be positive or -1");
    }
    return true;
}

/* Opens the stream that a subcommand is about. */
static bool group_open(struct redis_call *call, struct stream *stream, bool is_made)
{
    if (!stream_open(call, stream))
        return false;
    if (!stream->is_there && !is_made)
        reply_error(call, "ERR The XGROUP subcommand requires the key to exist. Note that for "
                          "CREATE you may want to use the MKSTREAM option to create an empty "
                          "stream automatically.");
    return stream->is_there || is_made;
}

static bool group_find(struct redis_call *call, struct stream *stream, struct stream_group *group)
{
    if (!group_open(call, stream, false))
        return false;
    if (stream_group(stream, call->args[3], group))
        return true;
    stream_refuse(call, "NOGROUP No such consumer group '%' for key name '%'", call->args[3],
                  call->args[2]);
    return false;
}

/* Where a group begins to read: an id, or the end. */
static bool group_from(struct redis_call *call, const struct stream *stream, unsigned flags,
                       stream_id *id)
{
    if (!redis_word(call->args[4], "$"))
        return stream_arg(call, 4, flags, id);
    *id = stream->last;
    return true;
}

static void group_create(struct redis_call *call)
{
    struct stream_group group = {.name = call->args[3]};
    struct group_options options;
    struct stream stream;

    if (!group_options(call, &options) || !group_open(call, &stream, options.is_made))
        return;
    if (call->count > 8) {
        stream_refuse_sub(call);
        return;
    }
    if (!group_from(call, &stream, STREAM_STRICT, &group.last))
        return;
    if (stream_group(&stream, group.name, &group)) {
        reply_error(call, "BUSYGROUP Consumer Group name already exists");
        return;
    }
    group.number = ++stream.numbers;
    group.read = options.read;
    stream_put_group(&stream, &group);
    stream_close(&stream);
    reply_text(call, "+OK\r\n");
}

static void group_setid(struct redis_call *call)
{
    struct group_options options;
    struct stream_group group;
    struct stream stream;

    if (!group_options(call, &options) || !group_find(call, &stream, &group))
        return;
    if (call->count > 7) {
        stream_refuse_sub(call);
        return;
    }
    if (!group_from(call, &stream, 0, &group.last))
        return;
    group.read = options.read;
    stream_put_group(&stream, &group);
    stream_close(&stream);
    reply_text(call, "+OK\r\n");
}

static void group_destroy(struct redis_call *call)
{
    struct stream_group group;
    struct stream stream;
    bool is_there;

    if (!group_open(call, &stream, false))
        return;
    is_there = stream_group(&stream, call->args[3], &group);
    if (is_there) {
        stream_drop_group(&stream, &group);
        stream_close(&stream);
    }
    reply_number(call, is_there);
}

static void group_createconsumer(struct redis_call *call)
{
    struct stream_consumer consumer;
    struct stream_group group;
    struct stream stream;
    bool is_there;

    if (!group_find(call, &stream, &group))
        return;
    is_there = stream_consumer(&stream, &group, call->args[4], &consumer);
    if (!is_there) {
        (void)stream_meet(&stream, &group, call->args[4]);
        stream_close(&stream);
    }
    reply_number(call, !is_there);
}

static void group_delconsumer(struct redis_call *call)
{
    struct stream_consumer consumer;
    struct stream_group group;
    struct stream stream;
    uint64_t count = 0;

    if (!group_find(call, &stream, &group))
        return;
    if (stream_consumer(&stream, &group, call->args[4], &consumer)) {
        count = stream_drop_consumer(&stream, &group, &consumer);
        stream_close(&stream);
    }
    reply_number(call, (int64_t)count);
}

void redis_cmd_xgroup(struct redis_call *call)
{
    static const struct stream_subcommand subs[] = {
        {"create", -5, group_create},
        {"createconsumer", 5, group_createconsumer},
        {"delconsumer", 5, group_delconsumer},
        {"destroy", 4, group_destroy},
        {"setid", -5, group_setid},
        {NULL, 0, NULL},
    };

    stream_sub(call, subs);
}

/* --- XREADGROUPOF key group consumer [COUNT n] [NOACK] id: XREADGROUP of one stream. XNEWS tells
 * whether it would reply anything. */

struct group_read {
    struct stream stream;
    struct stream_group group;
    uint32_t consumer;
    uint64_t most; /* entries, 0: all */
    bool is_done;  /* NOACK: nothing is pending */
};

/* Gives out what the group has not read. */
static void read_new(struct redis_call *call, struct group_read *read)
{
    struct stream *stream = &read->stream;
    struct stream_group *group = &read->group;
    const struct redis_seq *seq = &stream->parts.seqs[STREAM_ENTRIES];
    struct stream_pending pending = {
        .consumer = read->consumer, .given = (int64_t)call->edit->wall_ms, .times = 1};
    struct redis_at at;
    uint64_t count;

    (void)stream_find(stream, group->last + 1, &at);
    count = seq->count - redis_seq_rank(seq, &at);
    count = read->most > 0 && read->most < count ? read->most : count;
    reply_list(call, count);
    for (; count > 0 && redis_seq_read(seq, &at); count--) {
        stream_id id = stream_key_id(at.key);

        if (group->read >= 0 && group->last >= stream_first(stream) &&
            !stream_has_gaps(stream, group->last))
            group->read++;
        else
            group->read = stream_read_by(stream, id);
        group->last = id;
        stream_say_entry(call, &at);
        if (!read->is_done)
            stream_put_pending(stream, group->number, id, &pending);
        redis_seq_next(seq, &at);
    }
    stream_put_group(stream, group);
}

/* Gives out once more what a consumer has not acknowledged. */
static void read_old(struct redis_call *call, struct group_read *read, stream_id from)
{
    struct stream *stream = &read->stream;
    const struct redis_seq *theirs = &stream->parts.seqs[STREAM_THEIRS];
    uint64_t count = stream_count(theirs, read->consumer, from, STREAM_ID_MAX);
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at at, entry;

    count = read->most > 0 && read->most < count ? read->most : count;
    reply_list(call, count);
    (void)redis_seq_find(theirs, stream_key(room, read->consumer, from), &at);
    for (; count > 0 && redis_seq_read(theirs, &at); count--) {
        stream_id id = stream_key_id(at.key);
        struct stream_pending pending;

        if (!stream_find(stream, id, &entry)) { /* it was removed meanwhile */
            reply_list(call, 2);
            stream_say_id(call, id);
            reply_no_list(call);
        } else if (stream_pending(stream, read->group.number, id, &pending)) {
            stream_say_entry(call, &entry);
            pending.given = (int64_t)call->edit->wall_ms;
            pending.times++;
            stream_put_pending(stream, read->group.number, id, &pending);
        }
        redis_seq_next(theirs, &at);
    }
}

static bool read_options(struct redis_call *call, struct group_read *read)
{
    int64_t count = 0;

    *read = (struct group_read){.most = 0};
    for (uint32_t i = 4; i + 1 < call->count; i++) {
        if (redis_word(call->args[i], "noack")) {
            read->is_done = true;
        } else if (i + 2 == call->count || !redis_word(call->args[i], "count")) {
            return reply_refuse(call, REPLY_SYNTAX);
        } else if (!redis_arg_integer(call, ++i, &count)) {
            return false;
        }
    }
    read->most = count > 0 ? (uint64_t)count : 0;
    return true;
}

void redis_cmd_xreadgroupof(struct redis_call *call)
{
    struct slice word = call->args[call->count - 1];
    stream_id from = STREAM_ID_MAX;
    struct group_read read;

    if (!read_options(call, &read) || !stream_open(call, &read.stream))
        return;
    if (!stream_group(&read.stream, call->args[2], &read.group)) {
        stream_refuse(call, NO_GROUP " in XREADGROUP with GROUP option", call->args[1],
                      call->args[2]);
        return;
    }
    if (redis_word(word, "$")) {
        reply_error(call, "ERR The $ ID is meaningless in the context of XREADGROUP: you want to "
                          "read the history of this consumer by specifying a proper ID, or use "
                          "the > ID to get new messages. The $ ID would just return an empty "
                          "result set.");
        return;
    }
    if (!redis_word(word, ">") && !stream_arg(call, call->count - 1, STREAM_STRICT, &from))
        return;
    if (from == STREAM_ID_MAX && stream_top(&read.stream) <= read.group.last) {
        reply_no_list(call);
        return;
    }
    if (redis_word(call->args[0], "xnews")) {
        reply_number(call, 1);
        return;
    }
    read.consumer = stream_meet(&read.stream, &read.group, call->args[3]);
    stream_say_one(call);
    if (from == STREAM_ID_MAX)
        read_new(call, &read);
    else
        read_old(call, &read, from + 1);
    stream_close(&read.stream);
}

/* --- what is pending */

void redis_cmd_xack(struct redis_call *call)
{
    struct stream_group group;
    struct stream stream;
    const stream_id *ids;
    int64_t count = 0;

    if (!stream_open(call, &stream))
        return;
    if (!stream_group(&stream, call->args[2], &group)) {
        reply_number(call, 0);
        return;
    }
    ids = stream_args(call, 3);
    if (!ids)
        return;
    for (uint32_t i = 3; i < call->count; i++)
        count += stream_drop_pending(&stream, group.number, ids[i - 3]);
    if (count > 0)
        stream_close(&stream);
    reply_number(call, count);
}

static void pending_sum(struct redis_call *call, struct stream *stream,
                        const struct stream_group *group)
{
    const struct redis_seq *seq = &stream->parts.seqs[STREAM_PENDING];
    const struct redis_seq *theirs = &stream->parts.seqs[STREAM_THEIRS];
    uint64_t count = stream_count(seq, group->number, 0, STREAM_ID_MAX), consumers = 0;
    struct stream_consumer consumer;
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at at;

    reply_list(call, 4);
    reply_number(call, (int64_t)count);
    if (count == 0) {
        reply_null(call);
        reply_null(call);
        reply_no_list(call);
        return;
    }
    (void)redis_seq_find(seq, stream_key(room, group->number, 0), &at);
    stream_say_id(call, redis_seq_read(seq, &at) ? stream_key_id(at.key) : 0);
    at = redis_seq_nth(seq, redis_seq_rank(seq, &at) + count - 1);
    stream_say_id(call, redis_seq_read(seq, &at) ? stream_key_id(at.key) : 0);
    for (at = stream_consumers(stream, group); stream_each_consumer(stream, group, &at, &consumer);)
        consumers += stream_count(theirs, consumer.number, 0, STREAM_ID_MAX) > 0;
    reply_list(call, consumers);
    for (at = stream_consumers(stream, group);
         stream_each_consumer(stream, group, &at, &consumer);) {
        count = stream_count(theirs, consumer.number, 0, STREAM_ID_MAX);
        if (count == 0)
            continue;
        reply_list(call, 2);
        reply_bulk(call, consumer.name);
        reply_bulk(call, redis_digits((int64_t)count, redis_room(call, REDIS_NUMBER_ROOM)));
    }
}

struct pending_search {
    stream_id from, to;
    int64_t count, idle;
    uint32_t group, consumer; /* 0: any */
};

static void pending_tell(struct redis_call *call, struct stream *stream, stream_id id,
                         const struct stream_pending *pending)
{
    int64_t idle = (int64_t)call->edit->wall_ms - pending->given;

    reply_list(call, 4);
    stream_say_id(call, id);
    reply_bulk(call, stream_name(stream, pending->consumer));
    reply_number(call, idle > 0 ? idle : 0);
    reply_number(call, pending->times);
}

/* Counts what is pending, and tells it if `is_telling`. */
static uint64_t pending_list(struct redis_call *call, struct stream *stream,
                             const struct pending_search *search, bool is_telling)
{
    const struct redis_seq *seq =
        &stream->parts.seqs[search->consumer > 0 ? STREAM_THEIRS : STREAM_PENDING];
    uint32_t number = search->consumer > 0 ? search->consumer : search->group;
    uint64_t left = stream_count(seq, number, search->from, search->to);
    uint64_t found = 0;
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at at;

    (void)redis_seq_find(seq, stream_key(room, number, search->from), &at);
    for (; left > 0 && found < (uint64_t)search->count && redis_seq_read(seq, &at); left--) {
        stream_id id = stream_key_id(at.key);
        struct stream_pending pending;

        if (stream_pending(stream, search->group, id, &pending) &&
            (search->idle == 0 || (int64_t)call->edit->wall_ms - pending.given >= search->idle)) {
            found++;
            if (is_telling)
                pending_tell(call, stream, id, &pending);
        }
        redis_seq_next(seq, &at);
    }
    return found;
}

/* [IDLE ms] from to count [consumer], from args[3] on. `*consumer` is its place, 0: none. */
static bool pending_read(struct redis_call *call, struct pending_search *search, uint32_t *consumer)
{
    uint32_t at = 3;

    if (redis_word(call->args[3], "idle")) {
        if (!redis_arg_integer(call, 4, &search->idle))
            return false;
        if (call->count < 8)
            return reply_refuse(call, REPLY_SYNTAX);
        at = 5;
    }
    if (!redis_arg_integer(call, at + 2, &search->count) ||
        !stream_bound(call, at, 0, &search->from) ||
        !stream_bound(call, at + 1, STREAM_END, &search->to))
        return false;
    search->count = search->count < 0 ? 0 : search->count;
    *consumer = at + 3 < call->count ? at + 3 : 0;
    return true;
}

void redis_cmd_xpending(struct redis_call *call)
{
    struct pending_search search = {.idle = 0};
    struct stream_consumer consumer;
    struct stream_group group;
    struct stream stream;
    uint32_t index = 0;

    if (call->count != 3 && (call->count < 6 || call->count > 9)) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    if ((call->count > 3 && !pending_read(call, &search, &index)) || !stream_open(call, &stream))
        return;
    if (!stream_group(&stream, call->args[2], &group)) {
        stream_refuse(call, NO_GROUP, call->args[1], call->args[2]);
        return;
    }
    if (call->count == 3) {
        pending_sum(call, &stream, &group);
        return;
    }
    search.group = group.number;
    if (index > 0) {
        if (!stream_consumer(&stream, &group, call->args[index], &consumer)) {
            reply_list(call, 0);
            return;
        }
        search.consumer = consumer.number;
    }
    reply_list(call, pending_list(call, &stream, &search, false));
    (void)pending_list(call, &stream, &search, true);
}
