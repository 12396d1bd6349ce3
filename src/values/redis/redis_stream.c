/* redis_stream.c: where a stream keeps what (redis_stream.h). */
#include "redis_stream.h"

#define META_SIZE 52u
#define GROUP_SIZE 28u
#define CONSUMER_SIZE 12u
#define PENDING_SIZE 20u
#define PREFIX_SIZE 5u /* a letter and a number */

static void stream_write_id(struct writer *out, stream_id id)
{
    write_u64(out, (uint64_t)(id >> 64));
    write_u64(out, (uint64_t)id);
}

static stream_id stream_take_id(struct reader *in)
{
    stream_id high = read_u64(in);

    return high << 64 | read_u64(in);
}

/* --- the whole */

static void stream_read_meta(struct stream *stream)
{
    struct redis_at at;
    struct reader in;

    if (!redis_seq_find(&stream->parts.seqs[STREAM_GROUPS], SLICE_NONE, &at))
        return;
    in = reader_over(at.item);
    stream->last = stream_take_id(&in);
    stream->deleted = stream_take_id(&in);
    stream->added = (int64_t)read_u64(&in);
    stream->origin = (int64_t)read_u64(&in);
    stream->numbers = read_u32(&in);
}

bool stream_open(struct redis_call *call, struct stream *stream)
{
    *stream = (struct stream){.call = call, .is_there = call->value->type != REDIS_NONE};
    if (!redis_open(call, REDIS_STREAM, &stream->parts))
        return false;
    stream_read_meta(stream);
    return true;
}

void stream_close(struct stream *stream)
{
    struct writer out = writer_local(META_SIZE);

    stream_write_id(&out, stream->last);
    stream_write_id(&out, stream->deleted);
    write_u64(&out, (uint64_t)stream->added);
    write_u64(&out, (uint64_t)stream->origin);
    write_u32(&out, stream->numbers);
    (void)redis_seq_put(&stream->parts.seqs[STREAM_GROUPS], SLICE_NONE, writer_done(&out));
    redis_close(stream->call, &stream->parts);
}

struct slice stream_key(uint8_t *room, uint32_t number, stream_id id)
{
    struct writer out = writer_over(room, STREAM_KEY_SIZE);

    write_u32(&out, number);
    stream_write_id(&out, id);
    return writer_done(&out);
}

stream_id stream_key_id(struct slice key)
{
    struct reader in = reader_over(key);

    if (key.size == STREAM_KEY_SIZE)
        (void)read_u32(&in);
    return stream_take_id(&in);
}

bool stream_find(const struct stream *stream, stream_id id, struct redis_at *at)
{
    uint8_t room[STREAM_KEY_SIZE];
    struct slice key = stream_key(room, 0, id);

    return redis_seq_find(&stream->parts.seqs[STREAM_ENTRIES], slice_of(key.data + 4, 16), at);
}

uint64_t stream_count(const struct redis_seq *seq, uint32_t number, stream_id from, stream_id to)
{
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at at, end;
    uint64_t count;

    if (from > to)
        return 0;
    (void)redis_seq_find(seq, stream_key(room, number, from), &at);
    count = redis_seq_find(seq, stream_key(room, number, to), &end);
    return count + redis_seq_rank(seq, &end) - redis_seq_rank(seq, &at);
}

stream_id stream_first(const struct stream *stream)
{
    struct redis_at at = {0};

    return redis_seq_read(&stream->parts.seqs[STREAM_ENTRIES], &at) ? stream_key_id(at.key) : 0;
}

stream_id stream_top(const struct stream *stream)
{
    const struct redis_seq *seq = &stream->parts.seqs[STREAM_ENTRIES];
    struct redis_at at = redis_seq_end(seq);

    return redis_seq_back(seq, &at) ? stream_key_id(at.key) : 0;
}

void stream_add(struct stream *stream, stream_id id, struct slice item)
{
    struct redis_seq *seq = &stream->parts.seqs[STREAM_ENTRIES];
    struct redis_at at = redis_seq_end(seq);
    uint8_t room[STREAM_KEY_SIZE];
    struct slice key = stream_key(room, 0, id);

    if (seq->count == 0)
        stream->origin = stream->added;
    redis_seq_insert(seq, &at, slice_of(key.data + 4, 16), item);
    stream->last = id;
    stream->added++;
}

/* --- groups and consumers */

/* The key of a record: a letter, a number unless it is 0, a name. */
static struct slice stream_record(struct stream *stream, char kind, uint32_t number,
                                  struct slice name)
{
    size_t size = PREFIX_SIZE + name.size;
    struct writer out = writer_over(redis_room(stream->call, size), size);

    write_u8(&out, (uint8_t)kind);
    if (number > 0)
        write_u32(&out, number);
    write_slice(&out, name);
    return writer_done(&out);
}

static struct stream_group stream_read_group(const struct redis_at *at)
{
    struct stream_group group = {.name = slice_of(at->key.data + 1, at->key.size - 1)};
    struct reader in = reader_over(at->item);

    group.number = read_u32(&in);
    group.last = stream_take_id(&in);
    group.read = (int64_t)read_u64(&in);
    return group;
}

bool stream_group(struct stream *stream, struct slice name, struct stream_group *group)
{
    struct redis_at at;

    if (!redis_seq_find(&stream->parts.seqs[STREAM_GROUPS], stream_record(stream, 'g', 0, name),
                        &at))
        return false;
    *group = stream_read_group(&at);
    group->name = name;
    return true;
}

void stream_put_group(struct stream *stream, const struct stream_group *group)
{
    struct writer out = writer_local(GROUP_SIZE);

    write_u32(&out, group->number);
    stream_write_id(&out, group->last);
    write_u64(&out, (uint64_t)group->read);
    (void)redis_seq_put(&stream->parts.seqs[STREAM_GROUPS],
                        stream_record(stream, 'g', 0, group->name), writer_done(&out));
}

void stream_drop_group(struct stream *stream, const struct stream_group *group)
{
    struct redis_at at = stream_consumers(stream, group);
    struct stream_consumer consumer;

    while (stream_each_consumer(stream, group, &at, &consumer)) {
        (void)stream_drop_consumer(stream, group, &consumer);
        at = stream_consumers(stream, group);
    }
    (void)redis_seq_drop(&stream->parts.seqs[STREAM_GROUPS],
                         stream_record(stream, 'g', 0, group->name));
}

static struct stream_consumer stream_read_consumer(const struct redis_at *at)
{
    struct stream_consumer consumer = {
        .name = slice_of(at->key.data + PREFIX_SIZE, at->key.size - PREFIX_SIZE)};
    struct reader in = reader_over(at->item);

    consumer.number = read_u32(&in);
    consumer.seen = (int64_t)read_u64(&in);
    return consumer;
}

bool stream_consumer(struct stream *stream, const struct stream_group *group, struct slice name,
                     struct stream_consumer *consumer)
{
    struct redis_at at;

    if (!redis_seq_find(&stream->parts.seqs[STREAM_GROUPS],
                        stream_record(stream, 'c', group->number, name), &at))
        return false;
    *consumer = stream_read_consumer(&at);
    consumer->name = name;
    return true;
}

uint32_t stream_meet(struct stream *stream, const struct stream_group *group, struct slice name)
{
    struct redis_seq *seq = &stream->parts.seqs[STREAM_GROUPS];
    struct writer out = writer_local(CONSUMER_SIZE);
    struct stream_consumer consumer;

    if (!stream_consumer(stream, group, name, &consumer)) {
        consumer.number = ++stream->numbers;
        stream->call->side_event = KEY_EVENT_XGROUP_CREATECONSUMER;
        (void)redis_seq_put(seq, stream_record(stream, 'n', consumer.number, SLICE_NONE), name);
    }
    write_u32(&out, consumer.number);
    write_u64(&out, stream->call->edit->wall_ms);
    (void)redis_seq_put(seq, stream_record(stream, 'c', group->number, name), writer_done(&out));
    return consumer.number;
}

uint64_t stream_drop_consumer(struct stream *stream, const struct stream_group *group,
                              const struct stream_consumer *consumer)
{
    struct redis_seq *groups = &stream->parts.seqs[STREAM_GROUPS];
    struct redis_seq *theirs = &stream->parts.seqs[STREAM_THEIRS];
    uint64_t count = stream_count(theirs, consumer->number, 0, STREAM_ID_MAX);
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at first, at;

    (void)redis_seq_find(theirs, stream_key(room, consumer->number, 0), &first);
    at = first;
    for (uint64_t i = 0; i < count && redis_seq_read(theirs, &at); i++) {
        struct slice key = stream_key(room, group->number, stream_key_id(at.key));

        (void)redis_seq_drop(&stream->parts.seqs[STREAM_PENDING], key);
        redis_seq_next(theirs, &at);
    }
    redis_seq_remove_many(theirs, &first, count);
    (void)redis_seq_drop(groups, stream_record(stream, 'c', group->number, consumer->name));
    (void)redis_seq_drop(groups, stream_record(stream, 'n', consumer->number, SLICE_NONE));
    return count;
}

struct slice stream_name(struct stream *stream, uint32_t consumer)
{
    struct redis_at at;

    return redis_seq_find(&stream->parts.seqs[STREAM_GROUPS],
                          stream_record(stream, 'n', consumer, SLICE_NONE), &at)
               ? at.item
               : SLICE_NONE;
}

/* --- one after the other */

struct redis_at stream_groups(struct stream *stream)
{
    struct redis_at at;

    (void)redis_seq_find(&stream->parts.seqs[STREAM_GROUPS], slice_text("g"), &at);
    return at;
}

bool stream_each_group(struct stream *stream, struct redis_at *at, struct stream_group *group)
{
    struct redis_seq *seq = &stream->parts.seqs[STREAM_GROUPS];

    if (!redis_seq_read(seq, at) || !slice_has_prefix(at->key, slice_text("g")))
        return false;
    *group = stream_read_group(at);
    redis_seq_next(seq, at);
    return true;
}

struct redis_at stream_consumers(struct stream *stream, const struct stream_group *group)
{
    struct redis_at at;

    (void)redis_seq_find(&stream->parts.seqs[STREAM_GROUPS],
                         stream_record(stream, 'c', group->number, SLICE_NONE), &at);
    return at;
}

bool stream_each_consumer(struct stream *stream, const struct stream_group *group,
                          struct redis_at *at, struct stream_consumer *consumer)
{
    struct redis_seq *seq = &stream->parts.seqs[STREAM_GROUPS];

    if (!redis_seq_read(seq, at) ||
        !slice_has_prefix(at->key, stream_record(stream, 'c', group->number, SLICE_NONE)))
        return false;
    *consumer = stream_read_consumer(at);
    redis_seq_next(seq, at);
    return true;
}

/* --- what is pending */

static struct stream_pending stream_read_pending(struct slice item)
{
    struct stream_pending pending;
    struct reader in = reader_over(item);

    pending.consumer = read_u32(&in);
    pending.given = (int64_t)read_u64(&in);
    pending.times = (int64_t)read_u64(&in);
    return pending;
}

bool stream_pending(const struct stream *stream, uint32_t group, stream_id id,
                    struct stream_pending *pending)
{
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at at;

    if (!redis_seq_find(&stream->parts.seqs[STREAM_PENDING], stream_key(room, group, id), &at))
        return false;
    *pending = stream_read_pending(at.item);
    return true;
}

void stream_put_pending(struct stream *stream, uint32_t group, stream_id id,
                        const struct stream_pending *pending)
{
    struct redis_seq *theirs = &stream->parts.seqs[STREAM_THEIRS];
    uint8_t room[STREAM_KEY_SIZE], item[PENDING_SIZE];
    struct writer out = writer_over(item, sizeof item);
    struct stream_pending before = {0};

    (void)stream_pending(stream, group, id, &before);
    if (before.consumer != pending->consumer) {
        if (before.consumer > 0)
            (void)redis_seq_drop(theirs, stream_key(room, before.consumer, id));
        (void)redis_seq_put(theirs, stream_key(room, pending->consumer, id), SLICE_NONE);
    }
    write_u32(&out, pending->consumer);
    write_u64(&out, (uint64_t)pending->given);
    write_u64(&out, (uint64_t)pending->times);
    (void)redis_seq_put(&stream->parts.seqs[STREAM_PENDING], stream_key(room, group, id),
                        writer_done(&out));
}

bool stream_drop_pending(struct stream *stream, uint32_t group, stream_id id)
{
    uint8_t room[STREAM_KEY_SIZE];
    struct stream_pending pending;

    if (!stream_pending(stream, group, id, &pending))
        return false;
    (void)redis_seq_drop(&stream->parts.seqs[STREAM_PENDING], stream_key(room, group, id));
    (void)redis_seq_drop(&stream->parts.seqs[STREAM_THEIRS],
                         stream_key(room, pending.consumer, id));
    return true;
}

/* --- payloads */

static bool stream_has_keys_of(const struct redis_seq *seq, size_t size)
{
    for (struct redis_at at = {0}; redis_seq_read(seq, &at); redis_seq_next(seq, &at))
        if (at.key.size != size)
            return false;
    return true;
}

/* Adds the entries of a consumer to `count`. Returns false unless its group lists each of them. */
static bool stream_count_owned(const struct stream *stream, uint32_t group, uint32_t consumer,
                               uint64_t *count)
{
    const struct redis_seq *theirs = &stream->parts.seqs[STREAM_THEIRS];
    uint64_t left = stream_count(theirs, consumer, 0, STREAM_ID_MAX);
    uint8_t buffer[STREAM_KEY_SIZE];
    struct stream_pending pending;
    struct redis_at at;

    *count += left;
    (void)redis_seq_find(theirs, stream_key(buffer, consumer, 0), &at);
    for (; left > 0 && redis_seq_read(theirs, &at); left--, redis_seq_next(theirs, &at))
        if (!stream_pending(stream, group, stream_key_id(at.key), &pending) ||
            pending.consumer != consumer)
            return false;
    return *count <= theirs->count;
}

bool stream_is_valid(struct stream *stream)
{
    const struct redis_seq *seqs = stream->parts.seqs;
    struct stream_consumer consumer;
    struct stream_group group;
    uint64_t count = 0;

    stream_read_meta(stream);
    if (!stream_has_keys_of(&seqs[STREAM_ENTRIES], sizeof(stream_id)) ||
        !stream_has_keys_of(&seqs[STREAM_PENDING], STREAM_KEY_SIZE) ||
        !stream_has_keys_of(&seqs[STREAM_THEIRS], STREAM_KEY_SIZE) ||
        stream_top(stream) > stream->last)
        return false;
    for (struct redis_at at = stream_groups(stream); stream_each_group(stream, &at, &group);) {
        struct redis_at member = stream_consumers(stream, &group);

        if (group.number == 0)
            return false;
        while (stream_each_consumer(stream, &group, &member, &consumer))
            if (!stream_count_owned(stream, group.number, consumer.number, &count))
                return false;
    }
    return count == seqs[STREAM_PENDING].count && count == seqs[STREAM_THEIRS].count;
}
