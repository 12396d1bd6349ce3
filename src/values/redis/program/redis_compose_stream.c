/* redis_compose_stream.c: XREAD and XREADGROUP. The front end implements BLOCK (resp_wait.c). */
#include "redis_compose.h"

/* The arguments of both commands. The first four fields are indexes, or 0 for an absent option. */
struct xread {
    uint32_t group_at, count_at, noack_at; /* of the word GROUP, COUNT or NOACK */
    uint32_t first;                        /* of the first key */
    uint32_t keys;
};

/* Reads the option at args[at]. Returns its number of words, or 0 after an error. */
static uint32_t xread_option(struct compose *c, uint32_t at, struct xread *read)
{
    struct slice word = c->args[at];
    uint32_t left = c->count - 1 - at;
    bool is_group = left > 1 && redis_word(word, "group");
    int64_t number;

    if (left > 0 && redis_word(word, "block")) {
        if (!redis_integer(c->args[at + 1], &number))
            return compose_fail(c, "ERR timeout is not an integer or out of range");
        return number < 0 ? compose_fail(c, "ERR timeout is negative") : 2;
    }
    if (left > 0 && redis_word(word, "count")) {
        read->count_at = at;
        return redis_integer(c->args[at + 1], &number) ? 2 : compose_fail(c, REPLY_NO_INTEGER);
    }
    if (!is_group && !redis_word(word, "noack"))
        return compose_fail(c, REPLY_SYNTAX);
    if (!c->call->command->writes)
        return compose_fail(
            c, "ERR The %s option is only supported by XREADGROUP. You called XREAD instead.",
            is_group ? "GROUP" : "NOACK");
    *(is_group ? &read->group_at : &read->noack_at) = at;
    return is_group ? 3 : 1;
}

static bool xread_read(struct compose *c, struct xread *read)
{
    bool needs_group = c->call->command->writes;
    uint32_t at = 1;

    while (!c->has_failed && at < c->count &&
           !(at + 1 < c->count && redis_word(c->args[at], "streams")))
        at += xread_option(c, at, read);
    if (c->has_failed || at == c->count)
        return compose_fail(c, REPLY_SYNTAX);
    read->first = at + 1;
    read->keys = (c->count - read->first) / 2;
    if (read->first + 2 * read->keys != c->count)
        return compose_fail(c,
                            "ERR Unbalanced '%s' list of streams: for each stream key an ID or "
                            "'%c' must be specified.",
                            c->call->command->name, needs_group ? '>' : '$');
    return !needs_group || read->group_at ||
           compose_fail(c, "ERR Missing GROUP option for XREADGROUP");
}

/* Reads the stream args[at]. The reply is null, or an array or map with only that stream. */
static struct part_reply xread_stream(struct compose *c, const struct xread *read, uint32_t at)
{
    struct slice key = c->args[at], id = c->args[at + read->keys];

    compose_begin(c, read->group_at ? "xreadgroupof" : "xreadof", key);
    if (read->group_at) {
        /* This check only reads, so a client that finds nothing writes nothing. */
        struct part_reply news =
            PART(c, "xnews", key, c->args[read->group_at + 1], c->args[read->group_at + 2], id);

        if (news.is_null)
            return news;
        compose_add_args(c, read->group_at + 1, read->group_at + 3);
    }
    if (read->count_at)
        compose_add_args(c, read->count_at, read->count_at + 2);
    if (read->noack_at)
        compose_add(c, c->args[read->noack_at]);
    compose_add(c, id);
    return compose_finish(c);
}

void compose_xread(struct compose *c)
{
    struct xread read = {};
    struct slice *streams;
    uint32_t found = 0;

    if (!xread_read(c, &read) || !(streams = compose_alloc(c, read.keys * sizeof *streams)))
        return;
    c->has_resp3_parts = c->call->is_resp3;
    for (uint32_t i = 0; i < read.keys; i++) {
        struct part_reply stream = xread_stream(c, &read, read.first + i);

        if (!stream.is_null)
            streams[found++] = stream.text;
    }
    if (found == 0)
        reply_no_list(&c->out);
    else if (c->call->is_resp3)
        reply_pairs(&c->out, found);
    else
        reply_list(&c->out, found);
    for (uint32_t i = 0; i < found; i++)
        compose_put(c, streams[i]);
}
