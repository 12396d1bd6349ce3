/* redis_compose_string.c: commands on several strings, bitmaps and HyperLogLogs, and those that
 * copy a key of any type. */
#include "redis_job.h"

static bool string_exists(struct compose *c, struct slice key)
{
    return PART(c, "exists", key).number == 1;
}

void compose_msetnx(struct compose *c)
{
    bool is_free = true;

    if (c->count % 2 == 0)
        (void)compose_fail(c, "ERR wrong number of arguments for 'msetnx' command");
    for (uint32_t i = 1; is_free && i + 1 < c->count; i += 2)
        is_free = !string_exists(c, c->args[i]);
    for (uint32_t i = 1; is_free && i + 1 < c->count; i += 2)
        PART(c, "set", c->args[i], c->args[i + 1]);
    reply_number(&c->out, is_free);
}

/* The arguments of MSETEX. */
struct msetex {
    uint32_t end;               /* the index after the last value */
    unsigned condition, expiry; /* an OPTION_* bit each, or 0 */
    uint32_t expiry_at, expiry_words;
};

static bool msetex_read(struct compose *c, struct msetex *set)
{
    int64_t keys;

    if (!redis_integer(c->args[1], &keys) || keys < 1 || keys > INT32_MAX)
        return compose_fail(c, "ERR invalid numkeys value or out of range");
    if (2 * keys + 2 > c->count)
        return compose_fail(c, REPLY_SYNTAX);
    set->end = 2 * (uint32_t)keys + 2;
    for (uint32_t i = set->end; i < c->count; i++) {
        unsigned option = redis_option(c->args[i]);
        bool is_condition = option & (OPTION_NX | OPTION_XX), has_time = option & OPTIONS_TIME;
        unsigned *chosen = is_condition ? &set->condition : &set->expiry;

        if (!(is_condition || has_time || option == OPTION_KEEPTTL) ||
            (*chosen && *chosen != option) || i + has_time == c->count)
            return compose_fail(c, REPLY_SYNTAX);
        *chosen = option;
        if (!is_condition) {
            set->expiry_at = i;
            set->expiry_words = 1u + has_time;
        }
        i += has_time;
    }
    return true;
}

/* Validates the expiry with a SET whose condition is false. */
static void msetex_validate(struct compose *c, const struct msetex *set)
{
    struct slice args[6] = {slice_text("set"), c->args[2], slice_text(""),
                            slice_text(string_exists(c, c->args[2]) ? "nx" : "xx")};
    struct part_reply reply;

    memcpy(args + 4, c->args + set->expiry_at, set->expiry_words * sizeof *args);
    reply = compose_try(c, args, 4 + set->expiry_words);
    if (slice_has_prefix(reply.whole, slice_text("-ERR invalid expire time")))
        (void)compose_fail(c, "ERR invalid expire time in 'msetex' command");
    (void)compose_check(c, reply);
}

void compose_msetex(struct compose *c)
{
    struct msetex set = {};
    bool is_allowed = true;

    if (!msetex_read(c, &set))
        return;
    msetex_validate(c, &set);
    for (uint32_t i = 2; set.condition && is_allowed && i < set.end; i += 2)
        is_allowed = string_exists(c, c->args[i]) == (set.condition == OPTION_XX);
    for (uint32_t i = 2; is_allowed && i < set.end; i += 2) {
        compose_begin(c, "set", c->args[i]);
        compose_add(c, c->args[i + 1]);
        compose_add_args(c, set.expiry_at, set.expiry_at + set.expiry_words);
        (void)compose_finish(c);
    }
    reply_number(&c->out, is_allowed);
}

/* Copies a large collection from args[1] into chunks of args[2]. The phase is the sequence. */
static struct slice key_copy_chunks(struct compose *c, const struct redis_window *source)
{
    struct compose_job *job = c->run->job ? c->run->job : job_new(c);
    struct slice body = SLICE_NONE;

    if (source->weight > JOB_INPUT_MAX)
        (void)compose_fail(c, "ERR a key above 512 MiB cannot be copied or renamed");
    if (c->has_failed)
        return body;
    job->output.head = *source;
    job->output.has_chunks = true;
    for (; job->phase < source->seq_count; job->phase++) {
        if (job->count == 0 && !job_reset(c, job, 1))
            return body;
        if ((job->cursors->window.size == 0 && !job_cursor_open(c, job->cursors, 1, job->phase)) ||
            !job_output_fill(c, job, 2, job->phase) || !job_reset(c, job, 0))
            return body;
    }
    (void)job_output_finish(c, job, 2, &body);
    return body;
}

/* Copies or moves args[1] to args[2]. Returns false if there is no source, or if the destination
 * exists and must be kept. */
static bool key_transfer(struct compose *c, bool moves, bool replaces)
{
    struct slice from = c->args[1], to = c->args[2], contents, expiry;
    struct job_cursor source = {};
    bool has_chunks;
    int64_t expiry_ms;

    (void)job_cursor_open(c, &source, 1, 0);
    buffer_close(&source.window);
    if (source.head.type == REDIS_NONE)
        return moves && compose_fail(c, "ERR no such key");
    has_chunks = job_wants_chunks(c, source.head.weight);
    if (string_exists(c, to) && !replaces) /* this also checks its name before it gets chunks */
        return false;
    if (slice_equal(from, to))
        return true;
    contents = has_chunks ? key_copy_chunks(c, &source.head) : PART(c, "dump", from).text;
    expiry_ms = PART(c, "pexpiretime", from).number;
    expiry = compose_digits(c, expiry_ms > 0 ? expiry_ms : 0);
    if (moves)
        PART(c, "del", from);
    if (has_chunks && !c->has_failed)
        job_output_store(c, 2, contents, expiry);
    else
        PART(c, "restore", to, expiry, contents, slice_text("replace"), slice_text("absttl"));
    if (expiry_ms < 0) /* the namespace may have a default TTL */
        PART(c, "persist", to);
    return true;
}

void compose_rename(struct compose *c)
{
    (void)key_transfer(c, true, true);
    reply_text(&c->out, "+OK\r\n");
}

void compose_renamenx(struct compose *c)
{
    reply_number(&c->out, key_transfer(c, true, false));
}

void compose_copy(struct compose *c)
{
    for (uint32_t i = 3; i < c->count; i++)
        if (redis_word(c->args[i], "db"))
            (void)compose_fail(c, "ERR COPY with DB is not supported");
        else if (!redis_word(c->args[i], "replace"))
            (void)compose_fail(c, REPLY_SYNTAX);
    if (slice_equal(c->args[1], c->args[2]))
        (void)compose_fail(c, "ERR source and destination objects are the same");
    reply_number(&c->out, key_transfer(c, false, c->count > 3));
}

void compose_bitop(struct compose *c)
{
    struct slice operation = c->args[1], result;

    if (!redis_word(operation, "and") && !redis_word(operation, "or") &&
        !redis_word(operation, "xor") && !redis_word(operation, "not"))
        (void)compose_fail(c, REPLY_SYNTAX);
    if (redis_word(operation, "not") && c->count > 4)
        (void)compose_fail(c, "ERR BITOP NOT must be called with a single source key.");
    compose_begin(c, "bitjoined", c->args[3]);
    compose_add(c, operation);
    for (uint32_t i = 3; i < c->count; i++)
        compose_add(c, PART(c, "get", c->args[i]).text);
    result = compose_finish(c).text;
    if (result.size == 0)
        PART(c, "del", c->args[2]);
    else
        PART(c, "set", c->args[2], result);
    reply_number(&c->out, (int64_t)result.size);
}

void compose_lcs(struct compose *c)
{
    compose_begin(c, "lcsof", c->args[1]);
    for (uint32_t i = 1; i <= 2; i++) {
        struct part_reply string = TRY_PART(c, "get", c->args[i]);

        if (string.kind == '-')
            (void)compose_fail(c, "ERR The specified keys must contain string values");
        compose_add(c, string.text);
    }
    compose_add_args(c, 3, c->count);
    compose_forward(c);
}

/* PFMERGE, and PFCOUNT of several keys. */
void compose_hll(struct compose *c)
{
    PART(c, "pftext", c->args[1]); /* reports an error of the first key first */
    compose_begin(c, compose_is(c, "pfmerge") ? "pfjoin" : "pfjoined", c->args[1]);
    for (uint32_t i = 2; i < c->count; i++)
        compose_add(c, PART(c, "pftext", c->args[i]).text);
    compose_forward(c);
}
