/* redis_aside.c: values beside that of the key. A command about several keys is made of commands
 * about one (redis_compose.h): they read the others with DUMP and hand the bytes to one that
 * does the work here, and RESTORE stores what it has made. */
#include "redis_room.h"

static struct redis_aside *aside_new(const struct redis_call *call)
{
    struct redis_aside *aside = redis_room(call, sizeof *aside);

    *aside = (struct redis_aside){.call = *call};
    aside->call.value = &aside->value;
    return aside;
}

struct redis_aside *redis_aside_new(const struct redis_call *call, enum redis_type type)
{
    struct redis_aside *aside = aside_new(call);

    (void)redis_open(&aside->call, type, &aside->parts); /* there is none yet */
    return aside;
}

struct redis_aside *redis_aside_read(struct redis_call *call, struct slice dump,
                                     enum redis_type type, enum redis_type other)
{
    struct redis_aside *aside = aside_new(call);
    enum redis_type found;

    aside->value = dump.size > 0 ? redis_dumped(call, dump) : (struct redis_value){.type = type};
    found = aside->value.type;
    if (found == REDIS_NONE) {
        reply_error(call, "ERR the payload was not produced by DUMP");
        return NULL;
    }
    if (found != other && !redis_is(&aside->call, type))
        return NULL;
    return redis_open(&aside->call, found, &aside->parts) ? aside : NULL;
}

void redis_aside_tell(struct redis_call *call, struct redis_aside *aside)
{
    uint64_t count = aside->parts.seqs[0].count;

    redis_close(&aside->call, &aside->parts);
    reply_list(call, 2);
    reply_number(call, (int64_t)count);
    redis_tell_dump(call, &aside->value);
}
