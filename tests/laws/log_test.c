/* log_test.c: the log of a `together` namespace is correct in every order of events, and each rule
 * of log_model.h is needed for that. */
#include "log_model.h"

#define QUICK 250000u /* the most states of a world that runs without LAWS=all */

TEST(test_no_order_of_events_breaks_the_log)
{
    static const struct {
        struct world world;
        size_t states;
    } worlds[] = {
        {{.terms = 2, .entries = 1, .keys = 2, .has_trust = true}, QUICK},
        {{.terms = 2, .entries = 2, .keys = 1, .has_gc = true}, QUICK},
        {{.terms = 2, .entries = 1, .keys = 1, .losers = 0x2}, QUICK},
        {{.terms = 2, .entries = 1, .keys = 1, .move = MOVE_FORGET}, QUICK},
        {{.terms = 1, .entries = 2, .keys = 1, .losers = 0x3, .has_trust = true}, QUICK},
        {{.terms = 1, .entries = 1, .keys = 1, .move = MOVE_JOIN, .has_trust = true}, QUICK},
        {{.terms = 2, .entries = 1, .keys = 1, .move = MOVE_JOIN, .has_trust = true}, 30000000},
        {{.terms = 2, .entries = 2, .keys = 2, .has_trust = true}, 30000000},
        {{.terms = 3, .entries = 2, .keys = 1}, 30000000},
        {{.terms = 2, .entries = 2, .keys = 1, .losers = 0x3, .has_gc = true}, 30000000},
        {{.terms = 2, .entries = 2, .keys = 1, .move = MOVE_FORGET, .has_gc = true}, 30000000},
        {{.terms = 1, .entries = 1, .keys = 1, .move = MOVE_JOIN, .losers = 0xF}, 30000000},
        {{.terms = 2, .entries = 1, .keys = 1, .move = MOVE_JOIN, .losers = 0x2}, 30000000},
    };
    const char *asked = getenv("LAWS");
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++) {
        if (worlds[i].states > QUICK && !(asked && strcmp(asked, "all") == 0))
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

TEST(test_every_rule_is_needed)
{
    static const struct world worlds[] = {
        {RULE_CHOSEN, .terms = 1, .entries = 1, .keys = 1},
        {RULE_INSTALL, .terms = 1, .entries = 1, .keys = 2},
        {RULE_LAYOUT, .terms = 1, .entries = 1, .keys = 1, .losers = 0x2},
        {RULE_MAY_VOTE, .terms = 2, .entries = 1, .keys = 1, .losers = 0x2},
        {RULE_CURRENT, .terms = 1, .entries = 2, .keys = 1, .has_gc = true},
        {RULE_AGAIN, .terms = 2, .entries = 1, .keys = 1},
        {RULE_EMPTY, .terms = 2, .entries = 1, .keys = 1},
        {RULE_MEMORY, .terms = 1, .entries = 1, .keys = 1},
        {RULE_CONFIRM, .terms = 2, .entries = 1, .keys = 1},
        {RULE_DIGESTS, .terms = 1, .entries = 1, .keys = 1, .has_trust = true},
        {RULE_LATE_DIGESTS, .terms = 2, .entries = 1, .keys = 1, .has_trust = true},
        {RULE_LOCAL, .terms = 1, .entries = 1, .keys = 1, .has_trust = true},
        {RULE_TRUST_LAYOUT, .terms = 1, .entries = 1, .keys = 1, .move = MOVE_JOIN,
         .has_trust = true},
        {RULE_RECOVERED, .terms = 1, .entries = 1, .keys = 1, .losers = 0x2},
        {RULE_JOINT, .terms = 2, .entries = 1, .keys = 1, .move = MOVE_JOIN},
        {RULE_VOTE, .terms = 1, .entries = 2, .keys = 1, .has_gc = true},
        {RULE_VOTE_LEFT, .terms = 2, .entries = 2, .keys = 1, .has_gc = true},
    };
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++) {
        if (is_right(&model, &worlds[i], QUICK))
            fail_msg("nothing breaks without rule %d", (int)worlds[i].broken);
        print_message("without rule %d, %s\n", (int)worlds[i].broken, model.failure);
    }
}
