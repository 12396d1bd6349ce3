/* strong_register_test.c: no order of events breaks an answer, and each rule of strong_model.h is
 * needed for that. */
#include "strong_model.h"

/* LAWS=all has the owners move and lose a disk in one run as well, for a quarter of an hour. */
TEST(test_every_answer_stays)
{
    static const struct {
        struct world world;
        size_t states; /* at most; ten million and more are for LAWS=all */
    } worlds[] = {
        {{.rounds = 3, .loser = NOBODY}, 500000},
        {{.rounds = 2, .loser = NOBODY, .has_drop = true}, 25000},
        {{.rounds = 2, .loser = 1, .has_drop = true}, 350000},
        {{.rounds = 2, .loser = NOBODY, .has_move = true}, 1500000},
        {{.rounds = 3, .loser = NOBODY, .has_drop = true}, 50000000},
        {{.rounds = 2, .loser = NOBODY, .has_move = true, .has_drop = true}, 50000000},
        {{.rounds = 2, .loser = 0, .has_move = true}, 20000000},
        {{.rounds = 2, .loser = 1, .has_move = true}, 20000000},
        {{.rounds = 2, .loser = 3, .has_move = true}, 20000000},
    };
    const char *asked = getenv("LAWS");
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++) {
        if (worlds[i].states >= 10000000 && !(asked && strcmp(asked, "all") == 0))
            continue;
        if (!is_right(&model, &worlds[i].world, worlds[i].states)) {
            for (unsigned k = 0; k < model.depth; k++)
                print_message("peer %u %s %u\n", model.path[k].b, model.path[k].what,
                              model.path[k].a);
            fail_msg("world %zu: somebody is told what does not stay", i);
        }
        print_message("world %zu: %zu states\n", i, model.count);
    }
}

/* A rule that nothing needs is none, and a model that misses what breaks is too small. Each is left
 * out where that takes the fewest steps to be seen. */
TEST(test_every_rule_is_needed)
{
    static const struct world worlds[] = {
        {RULE_PROMISE, .rounds = 2, .loser = NOBODY},
        {RULE_HIGHEST, .rounds = 3, .loser = NOBODY},
        {RULE_BOTH, .rounds = 2, .loser = NOBODY, .has_move = true},
        {RULE_CHOSEN, .rounds = 2, .loser = NOBODY},
        {RULE_ALIKE, .rounds = 2, .loser = 1, .has_move = true},
        {RULE_REFILL, .rounds = 2, .loser = 1},
        {RULE_BACK, .rounds = 2, .loser = 1, .has_move = true},
        {RULE_LIFE, .rounds = 2, .loser = 1},
        {RULE_SETTLED, .rounds = 2, .loser = NOBODY},
        {RULE_FLOOR, .rounds = 2, .loser = NOBODY, .has_drop = true},
        {RULE_ONCE, .rounds = 2, .loser = NOBODY},
    };
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++) {
        if (is_right(&model, &worlds[i], 8000000))
            fail_msg("nothing breaks without rule %d", (int)worlds[i].broken);
    }
}
