/* redis_show.c: all that a value holds, for those who know none of the commands: as that command
 * replies it which reads everything. */
#include "redis_room.h"

bool redis_show(struct slice body, const struct redis_edit *edit, struct buffer *reply)
{
    static const struct {
        const char *words[5]; /* with the key, which nobody looks at */
    } SHOWS[REDIS_TYPES] = {
        [REDIS_LIST] = {{"lrange", "", "0", "-1"}},
        [REDIS_SET] = {{"smembers", ""}},
        [REDIS_HASH] = {{"hgetall", ""}},
        [REDIS_ZSET] = {{"zrange", "", "0", "-1", "withscores"}},
        [REDIS_STREAM] = {{"xrange", "", "-", "+"}},
        [REDIS_LONG_STRING] = {{"get", ""}},
    };
    struct redis_value value = {.type = redis_type_of(body), .body = body};
    struct redis_call call = {.edit = edit, .value = &value, .is_resp3 = true, .reply = reply};
    struct slice args[5];
    struct writer out = writer_local(64);

    if (value.type == REDIS_NONE || redis_has_chunks(body))
        return false;
    while (call.count < 5 && SHOWS[value.type].words[call.count]) {
        args[call.count] = slice_text(SHOWS[value.type].words[call.count]);
        call.count++;
    }
    redis_call_put(&out, args, call.count);
    redis_call_read(&call, writer_done(&out));
    redis_call_make(&call);
    return !call.is_too_long;
}
