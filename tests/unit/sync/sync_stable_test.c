/* sync_stable_test.c: numbers of partitions: who may raise his, who is behind, and that they count
 * in the comparison without being rows. */
#include "test.h"
#include "sync_private.h"

static void ignore(void *context, const struct sync_output *output)
{
    (void)context;
    (void)output;
}

static bool all_shared(void *context, uint64_t peer, uint16_t partition)
{
    (void)context;
    (void)peer;
    (void)partition;
    return true;
}

static struct sync *stable_new(void)
{
    struct sync_config config = {
        .partitions = 8, .rounds_max = 1, .serves_max = 1, .emit = ignore, .is_shared = all_shared};

    return sync_new(&config);
}

static struct sync_ballot ballot_of(uint32_t number, uint32_t confirmed, uint64_t id8,
                                    uint32_t since)
{
    struct sync_ballot ballot = {.number = number, .confirmed = confirmed};

    if (id8) {
        ballot.count = 1;
        ballot.owners[0].id8 = id8;
        ballot.owners[0].since = since;
    }
    return ballot;
}

TEST(test_an_owner_is_raised_only_past_rounds_it_gave_its_vote_in)
{
    struct sync_ballot ours = ballot_of(5, 5, 0, 0), theirs;

    theirs = ballot_of(5, 5, 0, 0);
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, true), SYNC_LEVEL);
    theirs = ballot_of(4, 4, 0, 0);
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, true), SYNC_AHEAD);
    theirs = ballot_of(9, 5, 0, 0); /* promised, nothing confirmed between */
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, true), SYNC_RAISE);
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, false), SYNC_RAISE);
    theirs = ballot_of(9, 9, 1, 5); /* we were in every round after 5 */
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, true), SYNC_RAISE);
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, false), SYNC_BEHIND);
    theirs = ballot_of(9, 9, 1, 6); /* round 6 may have dropped without us */
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, true), SYNC_BEHIND);
    theirs = ballot_of(9, 9, 2, 0); /* we were not there at all */
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, true), SYNC_BEHIND);
}

TEST(test_numbers_of_before_and_after_a_partition_began_anew_do_not_compare)
{
    struct sync_ballot ours = {.number = 3}, theirs = {.number = 5, .confirmed = 5};

    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, false), SYNC_BEHIND);
    theirs.begun = 7;
    assert_int_equal(sync_ballot_judge(&ours, &theirs, 1, false), SYNC_RAISE);
}

TEST(test_a_promise_remembers_since_when_each_owner_takes_part)
{
    static const uint64_t first[] = {1, 2}, second[] = {1, 3};
    struct sync_ballot ballot = {0};

    assert_int_equal(sync_ballot_next(&ballot, first, 2, 0), 1);
    ballot = sync_ballot_promise(&ballot, 1, first, 2);
    ballot.confirmed = 1;
    assert_int_equal(sync_ballot_next(&ballot, first, 2, 0), 2);
    assert_true(sync_ballot_knows(&ballot, 2));
    /* Another set of owners: numbers of another block, so that promises to the old one are small.
     */
    assert_int_equal(sync_ballot_next(&ballot, second, 2, 0), 256);
    ballot = sync_ballot_promise(&ballot, 256, second, 2);
    assert_false(sync_ballot_knows(&ballot, 2));
    assert_int_equal(ballot.owners[0].since, 0);
    assert_int_equal(ballot.owners[1].since, 1);
    assert_int_equal(ballot.confirmed, 1);
}

TEST(test_ballots_survive_their_bytes_and_damage_does_not_pass)
{
    struct sync_ballot ballot = ballot_of(7, 6, 42, 3), back;
    uint8_t room[SYNC_BALLOT_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));
    struct slice bytes;

    sync_ballot_write(&ballot, &out);
    bytes = writer_done(&out);
    assert_true(sync_ballot_read(bytes, &back));
    assert_int_equal(back.number, 7);
    assert_int_equal(back.confirmed, 6);
    assert_int_equal(back.owners[0].id8, 42);
    assert_int_equal(back.owners[0].since, 3);
    assert_false(sync_ballot_read(slice_of(bytes.data, bytes.size - 1), &back));
    assert_int_equal(back.number, 0);
    room[7] = 9; /* confirmed above the number */
    assert_false(sync_ballot_read(bytes, &back));
    assert_true(sync_ballot_read(SLICE_NONE, &back));
}

TEST(test_a_number_differs_in_the_comparison_and_is_no_row)
{
    struct sync *a = stable_new(), *b = stable_new();
    struct sync_ballot ballot = ballot_of(3, 0, 0, 0);
    uint8_t shared[1] = {0xFF}, ours[SYNC_ROOT_SIZE], theirs[SYNC_ROOT_SIZE];
    struct hash16 fingerprint;
    uint32_t count;

    sync_ballot_set(a, 5, &ballot);
    sync_tree_root(a, shared, ours);
    sync_tree_root(b, shared, theirs);
    assert_memory_not_equal(ours, theirs, sizeof(ours));
    fingerprint = sync_fingerprint(a, 5, &count);
    assert_int_equal(count, 0);
    assert_true(sync_fingerprint_is_none(&fingerprint));
    sync_ballot_set(b, 5, &ballot);
    sync_tree_root(b, shared, theirs);
    assert_memory_equal(ours, theirs, sizeof(ours));
    sync_reset(a); /* the store is counted anew: numbers are no rows of it */
    sync_tree_root(a, shared, ours);
    assert_memory_equal(ours, theirs, sizeof(ours));
    sync_delete(a);
    sync_delete(b);
}

TEST(test_dead_rows_are_counted_per_partition)
{
    struct sync *sync = stable_new();

    sync_dead_add(sync, 1, 1);
    sync_dead_add(sync, 1, 1);
    sync_dead_add(sync, 2, 1);
    sync_dead_add(sync, 1, -1);
    assert_int_equal(sync_dead(sync, 1), 1);
    assert_int_equal(sync_dead_total(sync), 2);
    sync_reset(sync);
    assert_int_equal(sync_dead_total(sync), 0);
    assert_int_equal(sync_dead(sync, 2), 0);
    sync_delete(sync);
}
