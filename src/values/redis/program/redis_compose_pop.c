/* redis_compose_pop.c: commands that move an element between lists, or pop from the first of
 * several keys. The blocking ones try once here, and the front end does the waiting. */
#include "redis_compose.h"

static void pop_move(struct compose *c, bool pops_left, bool pushes_left)
{
    const char *pop = pops_left ? "lpop" : "rpop";
    struct slice from = c->args[1], to = c->args[2];
    /* A rotation pushes first, so that a list of one element keeps its TTL. */
    bool rotates = slice_equal(from, to);
    struct part_reply element =
        rotates ? PART(c, "lindex", from, slice_text(pops_left ? "0" : "-1")) : PART(c, pop, from);

    if (!element.is_null)
        PART(c, pushes_left ? "lpush" : "rpush", to, element.text);
    if (!element.is_null && rotates)
        element = PART(c, pop, from);
    compose_put_string(c, element);
}

void compose_rpoplpush(struct compose *c)
{
    pop_move(c, false, true);
}

void compose_lmove(struct compose *c)
{
    bool pops_left = redis_word(c->args[3], "left"), pushes_left = redis_word(c->args[4], "left");

    if ((pops_left || redis_word(c->args[3], "right")) &&
        (pushes_left || redis_word(c->args[4], "right")))
        pop_move(c, pops_left, pushes_left);
    else
        (void)compose_fail(c, REPLY_SYNTAX);
}

/* BLPOP, BRPOP, BZPOPMIN and BZPOPMAX. */
void compose_bpop(struct compose *c)
{
    c->has_resp3_parts = c->call->is_resp3;
    for (uint32_t i = 1; i + 1 < c->count; i++) {
        struct part_reply popped = PART(c, c->call->command->name + 1, c->args[i]);
        bool has_score = popped.kind == '*';

        if (popped.is_null || (has_score && popped.number == 0))
            continue;
        reply_list(&c->out, 2u + has_score);
        reply_bulk(&c->out, c->args[i]);
        compose_put(c, has_score ? popped.text : popped.whole);
        return;
    }
    reply_no_list(&c->out);
}

/* The arguments of LMPOP and its relatives. */
struct mpop {
    uint32_t first, end; /* indexes of the keys */
    const char *part;
    struct slice count;
};

static bool mpop_read(struct compose *c, bool is_list, struct mpop *pop)
{
    int64_t keys, count;

    pop->first = c->call->command->flags & CMD_TIMEOUT_FIRST ? 3 : 2;
    if (!redis_integer(c->args[pop->first - 1], &keys) || keys < 1)
        return compose_fail(c, "ERR numkeys should be greater than 0");
    if (keys >= c->count - pop->first)
        return compose_fail(c, REPLY_SYNTAX);
    pop->end = pop->first + (uint32_t)keys;
    if (redis_word(c->args[pop->end], is_list ? "left" : "min"))
        pop->part = is_list ? "lpop" : "zpopmin";
    else if (redis_word(c->args[pop->end], is_list ? "right" : "max"))
        pop->part = is_list ? "rpop" : "zpopmax";
    else
        return compose_fail(c, REPLY_SYNTAX);
    pop->count = slice_text("1");
    if (pop->end + 1 == c->count)
        return true;
    if (pop->end + 3 != c->count || !redis_word(c->args[pop->end + 1], "count"))
        return compose_fail(c, REPLY_SYNTAX);
    pop->count = c->args[pop->end + 2];
    return (redis_integer(pop->count, &count) && count > 0) ||
           compose_fail(c, "ERR count should be greater than 0");
}

/* Appends a flat array of members and scores as an array of pairs. */
static void mpop_put_pairs(struct compose *c, struct part_reply flat)
{
    reply_list(&c->out, (uint64_t)flat.number / 2);
    for (int64_t i = 0; i < flat.number; i++) {
        if (i % 2 == 0)
            reply_list(&c->out, 2);
        compose_put(c, compose_take(&flat.text).whole);
    }
}

static void mpop_run(struct compose *c, bool is_list)
{
    struct mpop pop = {};

    if (!mpop_read(c, is_list, &pop))
        return;
    c->has_resp3_parts = c->call->is_resp3;
    for (uint32_t i = pop.first; i < pop.end; i++) {
        struct part_reply popped = PART(c, pop.part, c->args[i], pop.count);

        if (popped.number <= 0)
            continue;
        reply_list(&c->out, 2);
        reply_bulk(&c->out, c->args[i]);
        if (is_list || c->call->is_resp3)
            compose_put(c, popped.whole);
        else
            mpop_put_pairs(c, popped);
        return;
    }
    reply_no_list(&c->out);
}

void compose_lmpop(struct compose *c)
{
    mpop_run(c, true);
}

void compose_zmpop(struct compose *c)
{
    mpop_run(c, false);
}
