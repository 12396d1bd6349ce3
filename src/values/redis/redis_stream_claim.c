/* redis_stream_claim.c: taking over what another consumer has not acknowledged. */
#include "redis_stream.h"

struct claim {
    struct stream stream;
    struct stream_group group;
    uint32_t consumer;   /* 0: not looked for yet */
    int64_t idle, given; /* ms that it must have waited; the time that it counts as given */
    int64_t times;       /* -1: once more than before */
    bool is_forced, is_brief;
    stream_id last;
};

static bool claim_open(struct redis_call *call, struct claim *claim)
{
    if (!stream_open(call, &claim->stream))
        return false;
    if (stream_group(&claim->stream, call->args[2], &claim->group))
        return true;
    stream_refuse(call, "NOGROUP No such key '%' or consumer group '%'", call->args[1],
                  call->args[2]);
    return false;
}

static bool claim_number(struct redis_call *call, uint32_t index, const char *why, int64_t *number)
{
    if (redis_integer(call->args[index], number))
        return true;
    return reply_refuse(call, why);
}

/* Gives an entry to the consumer; false: it has not waited long enough. */
static bool claim_take(struct claim *claim, stream_id id, struct stream_pending *pending)
{
    struct redis_call *call = claim->stream.call;

    if (pending->consumer > 0 && claim->idle > 0 &&
        (int64_t)call->edit->wall_ms - pending->given < claim->idle)
        return false;
    if (claim->consumer == 0)
        claim->consumer = stream_meet(&claim->stream, &claim->group, call->args[3]);
    pending->consumer = claim->consumer;
    pending->given = claim->given;
    pending->times = claim->times >= 0 ? claim->times : pending->times + !claim->is_brief;
    stream_put_pending(&claim->stream, claim->group.number, id, pending);
    return true;
}

static void claim_tell(struct claim *claim, const stream_id *ids, uint64_t count)
{
    struct redis_at at;

    reply_list(claim->stream.call, count);
    for (uint64_t i = 0; i < count; i++)
        if (claim->is_brief)
            stream_say_id(claim->stream.call, ids[i]);
        else if (stream_find(&claim->stream, ids[i], &at))
            stream_say_entry(claim->stream.call, &at);
}

/* --- XCLAIM */

static bool claim_options(struct redis_call *call, uint32_t index, struct claim *claim)
{
    int64_t now = (int64_t)call->edit->wall_ms;

    for (uint32_t i = index; i < call->count; i++) {
        struct slice word = call->args[i];
        bool has_more = i + 1 < call->count, is_sound = true;

        if (redis_word(word, "force")) {
            claim->is_forced = true;
        } else if (redis_word(word, "justid")) {
            claim->is_brief = true;
        } else if (has_more && redis_word(word, "idle")) {
            is_sound = claim_number(call, ++i, "ERR Invalid IDLE option argument for XCLAIM",
                                    &claim->given);
            if (is_sound && __builtin_sub_overflow(now, claim->given, &claim->given))
                claim->given = now;
        } else if (has_more && redis_word(word, "time")) {
            is_sound = claim_number(call, ++i, "ERR Invalid TIME option argument for XCLAIM",
                                    &claim->given);
        } else if (has_more && redis_word(word, "retrycount")) {
            is_sound = claim_number(call, ++i, "ERR Invalid RETRYCOUNT option argument for XCLAIM",
                                    &claim->times);
        } else if (has_more && redis_word(word, "lastid")) {
            is_sound = stream_arg(call, ++i, STREAM_STRICT, &claim->last);
        } else {
            stream_refuse(call, "ERR Unrecognized XCLAIM option '%'", word, SLICE_NONE);
            return false;
        }
        if (!is_sound)
            return false;
    }
    if (claim->given < 0 || claim->given > now)
        claim->given = now;
    return true;
}

void redis_cmd_xclaim(struct redis_call *call)
{
    struct claim claim = {.times = -1, .given = -1};
    uint32_t end = 5;
    stream_id id, *taken;
    uint64_t count = 0;
    bool is_changed;

    if (!claim_open(call, &claim) ||
        !claim_number(call, 4, "ERR Invalid min-idle-time argument for XCLAIM", &claim.idle))
        return;
    while (end < call->count && stream_parse(call->args[end], STREAM_STRICT, &id))
        end++;
    if (!claim_options(call, end, &claim))
        return;
    is_changed = claim.last > claim.group.last;
    if (is_changed) {
        claim.group.last = claim.last;
        stream_put_group(&claim.stream, &claim.group);
    }
    taken = redis_room(call, (end - 5) * sizeof *taken);
    for (uint32_t i = 5; i < end; i++) {
        struct stream_pending pending = {.times = 1};
        struct redis_at at;
        bool is_pending;

        (void)stream_parse(call->args[i], STREAM_STRICT, &id);
        is_pending = stream_pending(&claim.stream, claim.group.number, id, &pending);
        if (!stream_find(&claim.stream, id, &at))
            is_changed |= stream_drop_pending(&claim.stream, claim.group.number, id);
        else if ((is_pending || claim.is_forced) && claim_take(&claim, id, &pending))
            taken[count++] = id;
    }
    claim_tell(&claim, taken, count);
    if (is_changed || count > 0)
        stream_close(&claim.stream);
}

/* --- XAUTOCLAIM */

#define LOOKS 10 /* at so many entries for each that is wanted */
#define COUNT_MAX (INT64_MAX / 16)

static bool auto_options(struct redis_call *call, struct claim *claim, int64_t *count)
{
    for (uint32_t i = 6; i < call->count; i++) {
        if (redis_word(call->args[i], "justid")) {
            claim->is_brief = true;
        } else if (i + 1 == call->count || !redis_word(call->args[i], "count")) {
            return reply_refuse(call, REPLY_SYNTAX);
        } else if (!redis_integer(call->args[++i], count) || *count < 1 || *count > COUNT_MAX) {
            return reply_refuse(call, "ERR COUNT must be > 0");
        }
    }
    return true;
}

/* The first id from `*id` on that is pending; false: there is none. */
static bool auto_next(const struct claim *claim, stream_id *id)
{
    const struct redis_seq *seq = &claim->stream.parts.seqs[STREAM_PENDING];
    uint8_t room[STREAM_KEY_SIZE];
    struct redis_at at;

    (void)redis_seq_find(seq, stream_key(room, claim->group.number, *id), &at);
    if (!redis_seq_read(seq, &at) || !slice_has_prefix(at.key, slice_of(room, 4)))
        return false;
    *id = stream_key_id(at.key);
    return true;
}

void redis_cmd_xautoclaim(struct redis_call *call)
{
    struct claim claim = {.times = -1, .given = (int64_t)call->edit->wall_ms};
    int64_t most = 100, looks;
    uint64_t pending_count, taken_count = 0, gone_count = 0;
    stream_id id, *taken, *gone;
    bool has_more;

    if (!claim_number(call, 4, "ERR Invalid min-idle-time argument for XAUTOCLAIM", &claim.idle) ||
        !stream_bound(call, 5, 0, &id) || !auto_options(call, &claim, &most) ||
        !claim_open(call, &claim))
        return;
    pending_count = stream_count(&claim.stream.parts.seqs[STREAM_PENDING], claim.group.number, id,
                                 STREAM_ID_MAX);
    most = (uint64_t)most < pending_count ? most : (int64_t)pending_count;
    taken = redis_room(call, (size_t)most * sizeof *taken);
    gone = redis_room(call, (size_t)most * sizeof *gone);
    has_more = auto_next(&claim, &id);
    for (looks = most * LOOKS; looks > 0 && most > 0 && has_more; looks--) {
        struct stream_pending pending;
        struct redis_at at;

        if (!stream_find(&claim.stream, id, &at)) {
            (void)stream_drop_pending(&claim.stream, claim.group.number, id);
            gone[gone_count++] = id;
            most--;
        } else if (stream_pending(&claim.stream, claim.group.number, id, &pending) &&
                   claim_take(&claim, id, &pending)) {
            taken[taken_count++] = id;
            most--;
        }
        has_more = id++ != STREAM_ID_MAX && auto_next(&claim, &id);
    }
    reply_list(call, 3);
    stream_say_id(call, has_more ? id : 0);
    claim_tell(&claim, taken, taken_count);
    reply_list(call, gone_count);
    for (uint64_t i = 0; i < gone_count; i++)
        stream_say_id(call, gone[i]);
    if (taken_count > 0 || gone_count > 0)
        stream_close(&claim.stream);
}
