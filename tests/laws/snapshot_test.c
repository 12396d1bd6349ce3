/* snapshot_test.c: in every order of events, reads of the past are repeatable and show whole
 * transactions, and each rule of snapshot_model.h is needed for that. */
#include "snapshot_model.h"

TEST(test_reads_are_repeatable_and_whole)
{
    static const struct world worlds[] = {
        {.rounds = 3},
        {.rounds = 3, .has_txn = true},
        {.rounds = 3, .has_txn = true, .is_backup = true},
    };
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++) {
        if (!is_right(&model, &worlds[i]))
            fail_msg("world %zu: a read changes, is torn, or misses a revision", i);
        print_message("world %zu: %zu states\n", i, model.count);
    }
}

TEST(test_every_rule_is_needed)
{
    static const struct world worlds[] = {
        {RULE_FLOOR, .rounds = 2},
        {RULE_ALL, .rounds = 2},
        {RULE_LINKS, .rounds = 2},
        {RULE_SETTLE, .rounds = 2},
        {RULE_LOCK, .rounds = 2, .has_txn = true},
        {RULE_ONE_TIME, .rounds = 2, .has_txn = true},
        {RULE_AFTER_LOCKS, .rounds = 2, .has_txn = true},
        {RULE_PROMISE, .rounds = 2, .has_txn = true, .is_backup = true},
        {RULE_COMMIT_FLOOR, .rounds = 2, .has_txn = true, .is_backup = true},
    };
    struct model model;

    for (size_t i = 0; i < sizeof(worlds) / sizeof(worlds[0]); i++)
        if (is_right(&model, &worlds[i]))
            fail_msg("nothing breaks without rule %d", (int)worlds[i].broken);
}
