/* change_log_test.c: the log of change_log_model.h is correct in every order of events, and each of
 * its rules is needed for that. */
#include "change_log_model.h"

#define QUICK 400000u /* the most states of a world that runs without LAWS=all */
#define SLOW 40000000u

static bool is_wanted(size_t states)
{
    const char *asked = getenv("LAWS");

    return states <= QUICK || (asked && strcmp(asked, "all") == 0);
}

TEST(test_no_order_of_events_breaks_the_log_of_changes)
{
    static const struct {
        struct world world;
        size_t states;
    } worlds[] = {
        {{.terms = 3, .writes = 2}, QUICK},
        {{.terms = 2, .writes = 2, .losers = 0x7}, QUICK},
        {{.terms = 2, .writes = 1, .move = MOVE_JOIN}, QUICK},
        {{.terms = 2, .writes = 1, .move = MOVE_FORGET}, QUICK},
        {{.terms = 4, .writes = 1}, SLOW},
        {{.terms = 3, .writes = 2, .losers = 0x7}, SLOW},
        {{.terms = 3, .writes = 1, .move = MOVE_JOIN}, SLOW},
        {{.terms = 3, .writes = 1, .move = MOVE_FORGET}, SLOW},
        {{.terms = 2, .writes = 1, .move = MOVE_JOIN, .losers = 0xF}, SLOW},
        {{.terms = 2, .writes = 1, .move = MOVE_FORGET, .losers = 0xE}, SLOW},
    };
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++) {
        if (!is_wanted(worlds[i].states))
            continue;
        if (!is_right(&model, &worlds[i].world, worlds[i].states)) {
            for (unsigned k = 0; k < model.depth; k++)
                print_message("peer %u %s %u\n", model.path[k].peer, model.path[k].what,
                              model.path[k].number);
            fail_msg("world %zu: %s", i, model.failure);
        }
        print_message("world %zu: %zu states\n", i, model.count);
    }
}

TEST(test_every_rule_of_the_log_of_changes_is_needed)
{
    static const struct world worlds[] = {
        {RULE_FENCE, .terms = 2, .writes = 1},
        {RULE_LAYOUT, .terms = 2, .writes = 1, .losers = 0x7},
        {RULE_PREFIX, .terms = 2, .writes = 2},
        {RULE_TRUNCATE, .terms = 2, .writes = 2},
        {RULE_SNAPSHOT, .terms = 2, .writes = 2},
        {RULE_APPLY, .terms = 2, .writes = 2},
        {RULE_ADOPT, .terms = 3, .writes = 1},
        {RULE_FIRST_ENTRY, .terms = 4, .writes = 1},
        {RULE_JOINT, .terms = 2, .writes = 1, .move = MOVE_JOIN},
        {RULE_MOVE_END, .terms = 2, .writes = 1, .move = MOVE_JOIN},
        {RULE_RECOVERING, .terms = 2, .writes = 1, .losers = 0x7},
        {RULE_RECOVERED, .terms = 3, .writes = 2, .losers = 0x2},
        {RULE_REPLY_NOTICE, .terms = 2, .writes = 1},
        {RULE_REPLY_QUORUM, .terms = 3, .move = MOVE_JOIN},
        {RULE_READ_BALLOT, .terms = 2, .writes = 1},
        {RULE_READ_LAYOUT, .terms = 2, .writes = 1, .losers = 0x7},
        {RULE_READ_OWN, .terms = 2, .writes = 1},
        {RULE_READ_QUORUM, .terms = 3, .move = MOVE_JOIN},
    };
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++) {
        size_t states = worlds[i].terms < TERMS_MAX ? QUICK : SLOW;

        if (!is_wanted(states))
            continue;
        if (is_right(&model, &worlds[i], states))
            fail_msg("nothing breaks without rule %d", (int)worlds[i].broken);
        print_message("without rule %d, %s\n", (int)worlds[i].broken, model.failure);
    }
}
