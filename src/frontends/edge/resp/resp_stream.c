/* resp_stream.c: XREAD and XREADGROUP. Of one stream its owner is asked at once, and again when the
 * stream has changed; several are a script (builtins.lua), which says what is wrong with the words,
 * too. `$` is what was there when the command came, however often it is woken: the last id takes
 * its place among the arguments first. */
#include "ensure.h"
#include "resp_run.h"

#define WORDS_MAX 8u /* of what an owner is asked */

struct stream_ask {
    struct slice group, consumer, count;
    bool in_group, is_done; /* NOACK */
    bool waits;
    int64_t wait_ms;      /* 0: for ever */
    uint32_t first, keys; /* arguments; 0: the script has to look at them */
};

/* How many words an option has, 0: it is none that is right. */
static uint32_t stream_option(const struct resp_call *call, uint32_t at, struct stream_ask *ask)
{
    uint32_t left = call->count - at - 1;
    struct slice word = call->args[at];

    if (resp_is_word(word, "noack") && ask->in_group) {
        ask->is_done = true;
        return 1;
    }
    if (resp_is_word(word, "count") && left > 0) {
        ask->count = call->args[at + 1];
        return 2;
    }
    if (resp_is_word(word, "block") && left > 0) {
        ask->waits = resp_integer(call->args[at + 1], &ask->wait_ms) && ask->wait_ms >= 0;
        return ask->waits ? 2 : 0;
    }
    if (!resp_is_word(word, "group") || left < 2 || !ask->in_group)
        return 0;
    ask->group = call->args[at + 1];
    ask->consumer = call->args[at + 2];
    return 3;
}

static struct stream_ask stream_read(const struct resp_call *call)
{
    struct stream_ask ask = {.in_group = call->command->name[5] != 0}; /* xread|group */
    uint32_t at = 1, words = 1;

    while (at < call->count && !resp_is_word(call->args[at], "streams") && words > 0) {
        words = stream_option(call, at, &ask);
        at += words;
    }
    if (at < call->count && words > 0 && (call->count - at) % 2 == 1 &&
        (!ask.in_group || ask.consumer.data)) {
        ask.first = at + 1;
        ask.keys = (call->count - at) / 2;
    }
    return ask;
}

bool resp_stream_waits(const struct resp_call *call, uint64_t *us, struct slice *group)
{
    struct stream_ask ask = stream_read(call);

    *us = INSTANT_MS((uint64_t)ask.wait_ms);
    *group = ask.group;
    return ask.waits && ask.keys > 0;
}

/* --- the last id */

/* The first `$` that is still to be replaced, 0: there is none. */
static uint32_t stream_end(const struct resp_call *call, const struct stream_ask *ask)
{
    for (uint32_t i = 0; i < ask->keys && ask->waits && !ask->in_group; i++)
        if (resp_is_word(call->args[ask->first + ask->keys + i], "$"))
            return ask->first + ask->keys + i;
    return 0;
}

/* Asks for the last ids of all streams that have `$`, as they are at one moment. */
static enum resp_verdict stream_ask_ends(struct resp_call *call, const struct stream_ask *ask)
{
    if (ask->keys > TXN_PARTS_MAX)
        return resp_fault(call, PROBLEM_TOO_LARGE, "XREAD accepts at most 10,000 streams");
    if (!resp_group_open(call, call->op->ns, ask->keys))
        return RESP_FAULT;
    for (uint32_t at = ask->first; at < ask->first + ask->keys; at++) {
        const struct slice args[] = {slice_text("xlast"), call->args[at]};

        if (resp_is_word(call->args[at + ask->keys], "$") && !resp_group_add(call, args, 2))
            return RESP_FAULT;
    }
    return resp_group_ask(call);
}

/* Replaces each `$` among the arguments by the reply for its stream: "$3\r\n1-1\r\n". */
static enum resp_verdict stream_learn(struct resp_call *call, const struct stream_ask *ask,
                                      const struct slice *reply)
{
    struct buffer before = call->slot->base.body; /* the arguments may be stored in it */
    bool is_good, is_blocked = true;              /* no stream can have an entry for it yet */

    for (uint32_t at = ask->first + ask->keys; at < call->count; at++) {
        const uint8_t *line;

        if (!resp_is_word(call->args[at], "$")) {
            is_blocked = false;
            continue;
        }
        line = memchr(reply->data, '\n', reply->size);
        if (reply->data[0] != '$' || !line) {
            edge_put(call->out, reply->data, reply->size);
            return RESP_DONE;
        }
        resp_peer(call->conn->edge)->args[at] =
            slice_of(line + 1, reply->size - 3 - (size_t)(line - reply->data));
        reply++;
    }
    call->slot->is_patient = is_blocked;
    buffer_init(&call->slot->base.body, RESP_COMMAND_MAX);
    is_good = resp_keep(call);
    buffer_close(&before);
    resp_group_close(call->resp);
    return is_good ? RESP_OP : RESP_FAULT;
}

/* --- one stream */

static enum resp_verdict stream_ask_one(struct resp_call *call, const struct stream_ask *ask)
{
    struct slice args[WORDS_MAX];
    uint32_t count = 0;

    args[count++] = slice_text(ask->in_group ? "xreadgroupof" : "xreadof");
    args[count++] = call->args[ask->first];
    if (ask->in_group) {
        args[count++] = ask->group;
        args[count++] = ask->consumer;
    }
    if (ask->count.data) {
        args[count++] = slice_text("count");
        args[count++] = ask->count;
    }
    if (ask->is_done)
        args[count++] = slice_text("noack");
    args[count++] = call->args[ask->first + 1];
    if (!resp_key(call, args[1]))
        return RESP_FAULT;
    if (!resp_command_ask(call, call->resp->is_resp3, args, count))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return RESP_OP;
}

RESP_BUILD(resp_xread)
{
    struct resp_run *run = resp_run_of(call);
    struct stream_ask ask = stream_read(call);
    uint32_t end = stream_end(call, &ask);

    call->slot->resp.is_run = true;
    if (!resp_is_ordered(call) || (ask.keys != 1 && end == 0))
        return resp_run(call);
    if (end > 0)
        return stream_ask_ends(call, &ask);
    if (!run) {
        run = resp_run_new(call);
        if (!run || !resp_wait_read(call, run))
            return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    }
    resp_steps_clear(&call->slot->base.text);
    if (run->asked == RUN_WAIT)
        return resp_wait_ask(call, run);
    if (stream_ask_one(call, &ask) != RESP_OP)
        return RESP_FAULT;
    return resp_wait_add_key(call, run);
}

/* Returns the reply for a blocked client whose stream may have been deleted or replaced. */
static struct slice stream_after_wait(const struct resp_call *call, const struct stream_ask *ask,
                                      struct slice reply)
{
    if (slice_has_prefix(reply, slice_text("-WRONGTYPE")) && !ask->in_group)
        return slice_text(resp_null_array(call->resp));
    if (slice_has_prefix(reply, slice_text("-NOGROUP")))
        return slice_text("-NOGROUP the stream or its consumer group no longer exists\r\n");
    return reply;
}

RESP_RENDER(resp_xreaded)
{
    struct resp_run *run = resp_run_of(call);
    struct stream_ask ask;
    struct slice reply;
    struct reader in;
    uint32_t end;

    resp_args(call);
    ask = stream_read(call);
    end = stream_end(call, &ask);
    if (ask.keys != 1 && end == 0)
        return resp_ran(call, result);
    if (resp_wait_has_failed(run, result))
        return resp_refused(call, result);
    if (run && run->asked == RUN_WAIT) {
        (void)resp_wait_hear(call, run, result);
        run->asked = 0;
        return RESP_OP;
    }
    if (end > 0) {
        const struct slice *replies = resp_group_replies(call->resp, result);

        return replies ? stream_learn(call, &ask, replies) : resp_refused(call, result);
    }
    in = reader_over(result->values[0].body);
    reply = edit_take_answer(&in).text;
    ensure(run);
    run->keys[0].revision = result->revision > 1 ? result->revision : 0;
    run->keys[0].is_seen = true;
    if (call->slot->is_patient)
        reply = stream_after_wait(call, &ask, reply);
    if ((slice_equal(reply, slice_text("*-1\r\n")) || slice_equal(reply, slice_text("_\r\n"))) &&
        run->until > call->conn->now && !call->resp->is_ended) {
        run->asked = RUN_WAIT;
        return RESP_OP;
    }
    edge_put(call->out, reply.data, reply.size);
    return RESP_DONE;
}
