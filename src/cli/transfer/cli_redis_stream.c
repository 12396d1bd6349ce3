/* cli_redis_stream.c: what a stream has beside its entries: its last id, its groups with their
 * consumers, and what these have taken and not acknowledged. That stays theirs at the new server.
 * Servers before Redis 7 know no counts of entries, and are asked again without. */
#include "cli_redis.h"

#define PENDING_PAGE 200u

/* One stream on its way. */
struct stream_copy {
    const struct copy *copy;
    struct slice name, to;
    char *why;
};

/* What stands behind a name in an answer to XINFO; NULL: nothing of this type. */
static const redisReply *stream_fact(const redisReply *facts, const char *name, int type)
{
    for (size_t i = 0; i + 1 < facts->elements; i += 2)
        if (facts->element[i]->str && strcmp(facts->element[i]->str, name) == 0)
            return facts->element[i + 1]->type == type ? facts->element[i + 1] : NULL;
    return NULL;
}

/* Takes the reply to a command with counts. False: it is to be said without them. */
static bool stream_is_counted(const struct stream_copy *stream)
{
    char why[COPY_WHY_SIZE] = "";

    freeReplyObject(cli_redis_hear(stream->copy->new, why));
    if (strncmp(why, "ERR", 3) == 0)
        return false;
    memcpy(stream->why, why, sizeof why);
    return true;
}

static void stream_copy_ids(const struct stream_copy *stream, const redisReply *facts)
{
    const redisReply *length = stream_fact(facts, "length", REDIS_REPLY_INTEGER),
                     *last = stream_fact(facts, "last-generated-id", REDIS_REPLY_STRING),
                     *added = stream_fact(facts, "entries-added", REDIS_REPLY_INTEGER),
                     *deleted = stream_fact(facts, "max-deleted-entry-id", REDIS_REPLY_STRING);
    struct copy_link *new = stream->copy->new;
    struct slice to = stream->to;

    if (length && length->integer == 0) { /* nothing else makes a stream and leaves no trace */
        freeReplyObject(
            cli_redis_ask(new, stream->why, "XGROUP CREATE %b g 0 MKSTREAM", to.data, to.size));
        freeReplyObject(cli_redis_ask(new, stream->why, "XGROUP DESTROY %b g", to.data, to.size));
    }
    if (!last || stream->why[0])
        return;
    if (added && deleted)
        cli_redis_queue(new, "XSETID %b %s ENTRIESADDED %lld MAXDELETEDID %s", to.data, to.size,
                        last->str, added->integer, deleted->str);
    if (!added || !deleted || !stream_is_counted(stream))
        freeReplyObject(
            cli_redis_ask(new, stream->why, "XSETID %b %s", to.data, to.size, last->str));
}

static void stream_copy_consumers(const struct stream_copy *stream, const redisReply *group)
{
    redisReply *all = cli_redis_ask(stream->copy->old, stream->why, "XINFO CONSUMERS %b %b",
                                    stream->name.data, stream->name.size, group->str, group->len);

    for (size_t i = 0; all && i < all->elements; i++) {
        const redisReply *name = stream_fact(all->element[i], "name", REDIS_REPLY_STRING);

        if (name)
            freeReplyObject(cli_redis_ask(
                stream->copy->new, stream->why, "XGROUP CREATECONSUMER %b %b %b", stream->to.data,
                stream->to.size, group->str, group->len, name->str, name->len));
    }
    freeReplyObject(all);
}

/* Each row of XPENDING is an id, whose it is, for how long, and how often it was given out. */
static void stream_copy_pending(const struct stream_copy *stream, const redisReply *group)
{
    char from[COPY_ID_SIZE] = "-";
    size_t sent;

    do {
        redisReply *page = cli_redis_ask(stream->copy->old, stream->why, "XPENDING %b %b %s + %u",
                                         stream->name.data, stream->name.size, group->str,
                                         group->len, from, PENDING_PAGE);

        for (sent = 0; page && sent < page->elements && page->element[sent]->elements == 4;
             sent++) {
            redisReply **row = page->element[sent]->element;

            cli_redis_queue(stream->copy->new,
                            "XCLAIM %b %b %b 0 %s IDLE %lld RETRYCOUNT %lld FORCE JUSTID",
                            stream->to.data, stream->to.size, group->str, group->len, row[1]->str,
                            row[1]->len, row[0]->str, row[2]->integer, row[3]->integer);
            snprintf(from, sizeof from, "(%s", row[0]->str);
        }
        for (size_t i = 0; i < sent; i++)
            freeReplyObject(cli_redis_hear(stream->copy->new, stream->why));
        freeReplyObject(page);
    } while (sent == PENDING_PAGE);
}

static void stream_copy_group(const struct stream_copy *stream, const redisReply *facts)
{
    const redisReply *name = stream_fact(facts, "name", REDIS_REPLY_STRING),
                     *last = stream_fact(facts, "last-delivered-id", REDIS_REPLY_STRING),
                     *read = stream_fact(facts, "entries-read", REDIS_REPLY_INTEGER);
    struct slice to = stream->to;

    if (!name || !last || stream->why[0])
        return;
    if (read)
        cli_redis_queue(stream->copy->new, "XGROUP CREATE %b %b %s ENTRIESREAD %lld", to.data,
                        to.size, name->str, name->len, last->str, read->integer);
    if (!read || !stream_is_counted(stream))
        freeReplyObject(cli_redis_ask(stream->copy->new, stream->why, "XGROUP CREATE %b %b %s",
                                      to.data, to.size, name->str, name->len, last->str));
    stream_copy_consumers(stream, name);
    stream_copy_pending(stream, name);
}

void cli_redis_stream(const struct copy *copy, struct slice name, struct slice to,
                      char why[COPY_WHY_SIZE])
{
    const struct stream_copy stream = {copy, name, to, why};
    redisReply *facts = cli_redis_ask(copy->old, why, "XINFO STREAM %b", name.data, name.size);
    redisReply *groups = cli_redis_ask(copy->old, why, "XINFO GROUPS %b", name.data, name.size);

    if (groups)
        stream_copy_ids(&stream, facts);
    for (size_t i = 0; groups && i < groups->elements; i++)
        stream_copy_group(&stream, groups->element[i]);
    freeReplyObject(facts);
    freeReplyObject(groups);
}
