/* redis_stream_info.c: XINFO. */
#include "redis_stream.h"

#define NODE_ENTRIES 100 /* in Redis, if they are small */

struct info {
    struct stream stream;
    uint64_t most; /* of each kind in a full report, 0: all */
};

static void info_name(struct redis_call *call, const char *name)
{
    reply_bulk(call, slice_text(name));
}

static void info_number(struct redis_call *call, const char *name, int64_t number)
{
    info_name(call, name);
    reply_number(call, number);
}

/* A number, or nothing if nobody knows it. */
static void info_known(struct redis_call *call, const char *name, bool is_known, int64_t number)
{
    info_name(call, name);
    if (is_known)
        reply_number(call, number);
    else
        reply_null(call);
}

static void info_id(struct redis_call *call, const char *name, stream_id id)
{
    info_name(call, name);
    stream_say_id(call, id);
}

static uint64_t info_count(const struct stream *stream, unsigned seq, uint32_t number)
{
    return stream_count(&stream->parts.seqs[seq], number, 0, STREAM_ID_MAX);
}

/* What a group has read, and how many entries it has not. */
static void info_progress(const struct stream *stream, const struct stream_group *group)
{
    int64_t read = group->read;

    info_known(stream->call, "entries-read", read >= 0, read);
    if (read < 0 || stream_has_gaps(stream, group->last))
        read = stream_read_by(stream, group->last);
    if (stream->added == 0)
        read = 0;
    info_known(stream->call, "lag", read >= 0, stream->added - read);
}

static uint64_t info_groups_count(struct stream *stream)
{
    struct redis_at at = stream_groups(stream);
    struct stream_group group;
    uint64_t count = 0;

    while (stream_each_group(stream, &at, &group))
        count++;
    return count;
}

static uint64_t info_consumers_count(struct stream *stream, const struct stream_group *group)
{
    struct redis_at at = stream_consumers(stream, group);
    struct stream_consumer consumer;
    uint64_t count = 0;

    while (stream_each_consumer(stream, group, &at, &consumer))
        count++;
    return count;
}

/* --- XINFO CONSUMERS, GROUPS */

static bool info_open(struct redis_call *call, struct info *info)
{
    *info = (struct info){.most = 10};
    if (!stream_open(call, &info->stream))
        return false;
    if (!info->stream.is_there)
        reply_error(call, "ERR no such key");
    return info->stream.is_there;
}

static void info_consumers(struct redis_call *call)
{
    struct stream_consumer consumer;
    struct stream_group group;
    struct redis_at at;
    struct info info;

    if (!info_open(call, &info))
        return;
    if (!stream_group(&info.stream, call->args[3], &group)) {
        stream_refuse(call, "NOGROUP No such consumer group '%' for key name '%'", call->args[3],
                      call->args[2]);
        return;
    }
    reply_list(call, info_consumers_count(&info.stream, &group));
    at = stream_consumers(&info.stream, &group);
    while (stream_each_consumer(&info.stream, &group, &at, &consumer)) {
        int64_t idle = (int64_t)call->edit->wall_ms - consumer.seen;

        reply_pairs(call, 3);
        info_name(call, "name");
        reply_bulk(call, consumer.name);
        info_number(call, "pending",
                    (int64_t)info_count(&info.stream, STREAM_THEIRS, consumer.number));
        info_number(call, "idle", idle > 0 ? idle : 0);
    }
}

static void info_groups(struct redis_call *call)
{
    struct stream_group group;
    struct redis_at at;
    struct info info;

    if (!info_open(call, &info))
        return;
    reply_list(call, info_groups_count(&info.stream));
    for (at = stream_groups(&info.stream); stream_each_group(&info.stream, &at, &group);) {
        reply_pairs(call, 6);
        info_name(call, "name");
        reply_bulk(call, group.name);
        info_number(call, "consumers", (int64_t)info_consumers_count(&info.stream, &group));
        info_number(call, "pending",
                    (int64_t)info_count(&info.stream, STREAM_PENDING, group.number));
        info_id(call, "last-delivered-id", group.last);
        info_progress(&info.stream, &group);
    }
}

/* --- XINFO STREAM */

/* What is pending for a group, or for one of its consumers, whose name is then not said. */
static void info_pending(struct info *info, uint32_t group, uint32_t consumer)
{
    struct stream *stream = &info->stream;
    unsigned kind = consumer > 0 ? STREAM_THEIRS : STREAM_PENDING;
    uint32_t number = consumer > 0 ? consumer : group;
    const struct redis_seq *seq = &stream->parts.seqs[kind];
    uint64_t count = info_count(stream, kind, number);
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at at;

    info_number(stream->call, "pel-count", (int64_t)count);
    count = info->most > 0 && info->most < count ? info->most : count;
    info_name(stream->call, "pending");
    reply_list(stream->call, count);
    (void)redis_seq_find(seq, stream_key(room, number, 0), &at);
    for (; count > 0 && redis_seq_read(seq, &at); count--) {
        stream_id id = stream_key_id(at.key);
        struct stream_pending pending = {0};

        (void)stream_pending(stream, group, id, &pending);
        reply_list(stream->call, consumer > 0 ? 3 : 4);
        stream_say_id(stream->call, id);
        if (consumer == 0)
            reply_bulk(stream->call, stream_name(stream, pending.consumer));
        reply_number(stream->call, pending.given);
        reply_number(stream->call, pending.times);
        redis_seq_next(seq, &at);
    }
}

static void info_full_group(struct info *info, const struct stream_group *group)
{
    struct redis_call *call = info->stream.call;
    struct redis_at at = stream_consumers(&info->stream, group);
    struct stream_consumer consumer;

    reply_pairs(call, 7);
    info_name(call, "name");
    reply_bulk(call, group->name);
    info_id(call, "last-delivered-id", group->last);
    info_progress(&info->stream, group);
    info_pending(info, group->number, 0);
    info_name(call, "consumers");
    reply_list(call, info_consumers_count(&info->stream, group));
    while (stream_each_consumer(&info->stream, group, &at, &consumer)) {
        reply_pairs(call, 4);
        info_name(call, "name");
        reply_bulk(call, consumer.name);
        info_number(call, "seen-time", consumer.seen);
        info_pending(info, group->number, consumer.number);
    }
}

static void info_full(struct info *info)
{
    struct redis_call *call = info->stream.call;
    struct redis_at at = stream_groups(&info->stream);
    struct stream_group group;

    info_name(call, "entries");
    stream_say_range(&info->stream,
                     &(struct stream_range){.to = STREAM_ID_MAX, .most = info->most});
    info_name(call, "groups");
    reply_list(call, info_groups_count(&info->stream));
    while (stream_each_group(&info->stream, &at, &group))
        info_full_group(info, &group);
}

static void info_short(struct info *info)
{
    struct redis_call *call = info->stream.call;
    const struct redis_seq *seq = &info->stream.parts.seqs[STREAM_ENTRIES];

    info_number(call, "groups", (int64_t)info_groups_count(&info->stream));
    for (unsigned is_last = 0; is_last < 2; is_last++) {
        struct redis_at at = redis_seq_nth(seq, is_last && seq->count > 0 ? seq->count - 1 : 0);

        info_name(call, is_last ? "last-entry" : "first-entry");
        if (redis_seq_read(seq, &at))
            stream_say_entry(call, &at);
        else
            reply_null(call);
    }
}

/* FULL [COUNT n] from args[3] on. */
static bool info_options(struct redis_call *call, struct info *info)
{
    int64_t count = 10;

    if (call->count == 3)
        return true;
    if ((call->count != 4 && call->count != 6) || !redis_word(call->args[3], "full") ||
        (call->count == 6 && !redis_word(call->args[4], "count"))) {
        stream_refuse_sub(call);
        return false;
    }
    if (call->count == 6 && !redis_arg_integer(call, 5, &count))
        return false;
    info->most = count < 0 ? 10 : (uint64_t)count;
    return true;
}

static void info_stream(struct redis_call *call)
{
    struct info info;
    const struct stream *stream = &info.stream;
    int64_t count, end, nodes;

    if (!info_open(call, &info) || !info_options(call, &info))
        return;
    count = (int64_t)stream->parts.seqs[STREAM_ENTRIES].count;
    end = stream->added - stream->origin;
    nodes = count > 0 ? (end - 1) / NODE_ENTRIES - (end - count) / NODE_ENTRIES + 1 : 0;
    reply_pairs(call, call->count > 3 ? 9 : 10);
    info_number(call, "length", count);
    info_number(call, "radix-tree-keys", nodes);
    info_number(call, "radix-tree-nodes", nodes + 1);
    info_id(call, "last-generated-id", stream->last);
    info_id(call, "max-deleted-entry-id", stream->deleted);
    info_number(call, "entries-added", stream->added);
    info_id(call, "recorded-first-entry-id", stream_first(stream));
    if (call->count > 3)
        info_full(&info);
    else
        info_short(&info);
}

void redis_cmd_xinfo(struct redis_call *call)
{
    static const struct stream_subcommand subs[] = {
        {"consumers", 4, info_consumers},
        {"groups", 3, info_groups},
        {"stream", -3, info_stream},
        {NULL, 0, NULL},
    };

    stream_sub(call, subs);
}
