/* check_order_test.c: the checker of keys with one order, on histories written by hand and on small
 * random ones that are also judged by trying every order of their calls. */
#include "test.h"
#include "check.h"
#include "prng.h"
#include "story.h"

#define ROUNDS 60000u
#define OPS 7u

/* --- by hand */

/* What must be counted, by the name of the count; "" is a clean history. */
static const struct {
    const char *verdict, *text;
} tales[] = {
    {"", "put a 1 2 @3; get a 3 4 @3; put b 5 6 m1 @4; get b 7 8 @4"},
    {"", "put a 1 2 @3; put b 3 8 @4; get a 4 5 @3; get b 6 7 @4"},
    {"", "put a 1 ? ; get - 2 3; get a 4 5 @3"},
    {"", "put a 1 ?; put b 2 3 @4; get b 4 5 @4; get b 8 9 @4"},
    {"", "put a 1 2 @3; del 3 4 @4; get - 5 6; del 7 8; put b 9 10 absent @7"},
    {"", "put a 1 2 @3; del 3 ?; get a 4 5 @3; get - 6 7; put b 8 9 @4; get b 10 11 @4"},
    {"", "put a 1 2 @3; get a 3 4 @3; put b 5 6 @4; put c 7 8 m1 unmet @4"},
    {"", "put a 1 2 @3; get a 3 4 @3; del 5 6 @4; put c 7 8 m1 unmet; put d 9 10 absent @5"},
    {"", "put a 1 2 @3; put b 3 4 absent unmet @3"},
    {"", "put a 1 2 @3; get a 3 4 @3; put b 5 ?; put c 7 8 m1 unmet @9"}, /* b, seen by its tag */
    {"old", "put a 1 2 @3; put b 3 4 @4; get a 5 6 @3"},
    {"old", "put a 1 2 @3; put b 3 9 @4; get b 4 5 @4; get a 6 7 @3"}, /* an inversion */
    {"old", "put a 1 2 @4; put b 3 4 @3"},
    {"old", "put a 1 2 @3; put b 3 4 @4; put c 5 6 absent unmet @3"},
    {"forked", "put a 1 2 @3; get a 3 4 @4"}, /* made twice */
    {"forked", "put a 1 9 @3; put b 2 8 @3"},
    {"forked", "put a 1 2 @3; put b 3 4; get a 1 2 @3"},
    {"between", "put a 1 2 @3; get a 3 4 @3; put b 5 8 @4; put c 6 7 m1 @5"},
    {"between",
     "put a 1 2 @3; get a 3 4 @3; put b 5 ?; put c 6 7 m1 @5; get c 8 9 @5; get b 5 6 @4"},
    {"lost", "put a 1 2 @3; get - 3 4"},
    {"lost", "put a 1 2 @3; del 3 4"},
    {"lost", "put a 1 2 @3; put b 3 4 absent @4"},
    {"lost", "put a 1 2 @3; del 3 ?; get - 5 6; put b 7 8 @4; get - 9 10"}, /* once, not twice */
    {"lost", "put a 1 2 @3; get a 3 4 @3; del 5 ? m1; put b 7 8 @4; get - 9 10"},
    {"lost", "put a 1 2 @3; get - 3 4; del 5 ?; get - 6 7"},
    {"lost", "put a 1 2 @3; del 3 !; get - 5 6"},
    {"unfounded", "put a 1 2 @3; get a 3 4 @3; put b 5 6 m1 unmet @3"},
    {"unfounded", "put a 1 2 @3; del 3 4 @4; put b 5 6 absent unmet"},
    {"phantom", "put a 1 ! ; get a 3 4 @3"},
    {"phantom", "put a 1 2 @3; put b 3 4 absent unmet @3; get b 5 6 @4"},
    {"phantom", "get a 1 2 @3; put a 3 ?"},
    {"phantom", "put a 1 2 @3; get a 3 4 @3; put c 7 8 m1 unmet @9"},
};

TEST(test_L1_L4_order_stories)
{
    for (size_t i = 0; i < sizeof tales / sizeof tales[0]; i++) {
        struct history history;
        struct check_order found;

        story_tell(&history, tales[i].text);
        check_order(&history, "", &found);

        const struct {
            const char *name;
            uint32_t count;
        } counts[] = {{"phantom", found.phantom}, {"forked", found.forked},
                      {"old", found.old},         {"between", found.between},
                      {"lost", found.lost},       {"unfounded", found.unfounded}};

        for (size_t c = 0; c < sizeof counts / sizeof counts[0]; c++)
            if ((counts[c].count > 0) != (strcmp(counts[c].name, tales[i].verdict) == 0))
                fail_msg("\"%s\": %u %s", tales[i].text, counts[c].count, counts[c].name);
        assert_int_equal(check_order_is_good(&found), tales[i].verdict[0] == 0);
        history_free(&history);
    }
}

/* --- by trying everything */

/* What is there: the text of its tag; 0: nothing. Revisions only rise. */
struct state {
    uint64_t revision;
    uint32_t tag;
};

static uint32_t tag_of(struct history *history, uint64_t revision)
{
    char text[24];

    snprintf(text, sizeof text, "@%u", (unsigned)revision);
    return revision ? history_text(history, text) : 0;
}

#define UNSEEN UINT32_MAX /* the tag of a value whose revision nobody was told */

static bool is_known(struct history *history, uint32_t tag)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (tag_of(history, history->ops[i].revision) == tag)
            return true;
    return tag == 0;
}

/* Tells whether a tag that somebody was told can be that of what is there. */
static bool is_told(struct history *history, uint32_t tag, uint32_t there)
{
    return there == UNSEEN ? !is_known(history, tag) : tag == there;
}

/* Of a value that is only known by its tag the checker asks no more than who may have written it.
 */
static bool is_vague(struct history *history)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (history->ops[i].is_unmet && !is_known(history, history->ops[i].etag))
            return true;
    return false;
}

/* The revision of a change as far as anybody was told. */
static uint64_t revision_of(const struct history *history, const struct history_op *op)
{
    for (uint32_t i = 0; op->function == HISTORY_PUT && i < history->count; i++) {
        const struct history_op *read = &history->ops[i];

        if (read->function == HISTORY_GET && history_shows(history, read, op->value))
            return read->revision;
    }
    return op->revision;
}

/* Carries out one call if it is what the state says; it may change that. */
static bool try_call(struct history *history, const struct history_op *op, struct state *state)
{
    uint64_t revision = revision_of(history, op);
    uint32_t seen = op->context == HISTORY_NONE ? 0 : history->ops[op->context].revision != 0;

    seen = seen ? tag_of(history, history->ops[op->context].revision) : 0;
    if (op->function == HISTORY_GET)
        return op->item_count ? state->tag == tag_of(history, op->revision) : !state->tag;
    if (op->is_unmet)
        return is_told(history, op->etag, state->tag) &&
               (op->condition == HISTORY_MATCH ? seen != state->tag : state->tag != 0);
    if (op->outcome == HISTORY_OK && op->function == HISTORY_DELETE && !op->revision)
        return !state->tag;
    if ((op->condition == HISTORY_MATCH && seen != state->tag) ||
        (op->condition == HISTORY_ABSENT && state->tag))
        return false;
    if (revision && revision <= state->revision)
        return false;
    state->revision = revision ? revision : state->revision;
    state->tag = op->function != HISTORY_PUT ? 0 : revision ? tag_of(history, revision) : UNSEEN;
    return true;
}

static bool try_all(struct history *history, unsigned done, struct state state)
{
    bool is_complete = true;

    for (uint32_t i = 0; i < history->count; i++)
        is_complete = is_complete && (done >> i & 1 || history->ops[i].outcome == HISTORY_INFO);
    if (is_complete)
        return true;
    for (uint32_t i = 0; i < history->count; i++) {
        struct state next = state;
        bool is_next = !(done >> i & 1);

        for (uint32_t j = 0; j < history->count && is_next; j++)
            is_next = done >> j & 1 || history->ops[j].returned >= history->ops[i].invoked;
        if (is_next && try_call(history, &history->ops[i], &next) &&
            try_all(history, done | 1u << i, next))
            return true;
    }
    return false;
}

/* --- random histories: calls take effect in order and are told the truth, then one thing changes
 */

struct teller {
    struct history *history;
    struct prng *prng;
    struct state state;
    uint32_t value; /* what is there */
    uint64_t revision;
    uint32_t reads[OPS], read_count; /* that showed something */
};

static bool may_change(struct teller *teller, struct history_op *op)
{
    struct history *history = teller->history;
    bool is_met = true;

    if (teller->read_count && prng_chance(teller->prng, 1, 2)) {
        op->condition = HISTORY_MATCH;
        op->context = teller->reads[prng_below(teller->prng, teller->read_count)];
        is_met = tag_of(history, history->ops[op->context].revision) == teller->state.tag;
    } else if (op->function == HISTORY_PUT && prng_chance(teller->prng, 1, 3)) {
        op->condition = HISTORY_ABSENT;
        is_met = !teller->state.tag;
    }
    if (is_met)
        return true;
    op->outcome = HISTORY_FAIL;
    op->is_unmet = true;
    op->etag = teller->state.tag;
    return false;
}

static void tell_write(struct teller *teller, struct history_op *op, unsigned number)
{
    char name[8];

    snprintf(name, sizeof name, "v%u", number);
    op->value = op->function == HISTORY_PUT ? history_text(teller->history, name) : 0;
    if (!may_change(teller, op))
        return;
    if (prng_chance(teller->prng, 1, 4)) {
        op->outcome = HISTORY_INFO;
        op->returned = HISTORY_NEVER;
        if (prng_chance(teller->prng, 1, 2))
            return; /* it never happens */
    }
    if (op->function == HISTORY_DELETE && !teller->state.tag)
        return;
    teller->revision += prng_between(teller->prng, 1, 2);
    if (op->outcome == HISTORY_OK) {
        op->revision = teller->revision;
        op->etag = tag_of(teller->history, op->revision);
    }
    teller->value = op->value;
    teller->state.tag = op->value ? tag_of(teller->history, teller->revision) : 0;
}

static void tell_history(struct history *history, struct prng *prng)
{
    struct teller teller = {.history = history, .prng = prng};
    uint32_t count = (uint32_t)prng_between(prng, 3, OPS);

    history_init(history);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t point = 10 * (i + 1), wide = prng_chance(prng, 1, 2) ? 25 : 4;
        struct history_op op = {.key = history_text(history, "k"),
                                .function = (enum history_function)prng_below(prng, 3),
                                .outcome = HISTORY_OK,
                                .context = HISTORY_NONE,
                                .invoked = point - (point > wide ? prng_between(prng, 1, wide) : 1),
                                .returned = point + prng_between(prng, 1, wide)};
        struct history_item item = {teller.value, teller.state.tag};
        bool is_shown = op.function == HISTORY_GET && item.etag;

        if (op.function != HISTORY_GET)
            tell_write(&teller, &op, i);
        else if (is_shown)
            op.revision = teller.revision;
        if (is_shown)
            teller.reads[teller.read_count++] = i;
        (void)history_add(history, &op, &item, is_shown);
    }
}

static bool is_named(const struct history *history, const struct history_op *read)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (history->ops[i].context == (uint32_t)(read - history->ops))
            return true;
    return false;
}

/* Another time, another revision, another value, or nothing. */
static void spoil(struct history *history, struct prng *prng)
{
    struct history_op *op = &history->ops[prng_below(prng, history->count)];
    const struct history_op *other = &history->ops[prng_below(prng, history->count)];

    if (prng_chance(prng, 1, 3) && op->returned != HISTORY_NEVER) {
        uint64_t length = op->returned - op->invoked;

        op->invoked = prng_between(prng, 1, 70);
        op->returned = op->invoked + length;
    } else if (op->function == HISTORY_GET && op->item_count && other->item_count) {
        op->revision = other->revision;
        history->items[op->first] = history->items[other->first];
    } else if (op->function == HISTORY_GET && !is_named(history, op)) {
        op->revision = op->item_count = 0;
    } else if (op->is_unmet) {
        op->etag = other->function == HISTORY_PUT ? other->etag : 0;
    }
}

TEST(test_order_is_search)
{
    unsigned good = 0;
    struct prng prng;

    prng_init(&prng, 9);
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct history history;
        struct check_order found;
        bool is_good;

        tell_history(&history, &prng);
        for (unsigned times = 0; times < i % 4; times++)
            spoil(&history, &prng);
        check_order(&history, "", &found);
        is_good = try_all(&history, 0, (struct state){0});
        if (check_order_is_good(&found) != is_good && (is_good || !is_vague(&history)))
            fail_msg("round %u: trying says %d; %s", i, is_good, found.notes.text[0]);
        good += is_good;
        assert_true(is_good || i % 4);
        history_free(&history);
    }
    printf("%u of %u have an order\n", good, ROUNDS);
    assert_in_range(good, ROUNDS / 2, ROUNDS - ROUNDS / 10);
}
