/* quorum_get_test.c: whom a read asks, what it answers, and whom it repairs. */
#include "quorum_bench.h"

static struct bench bench;
static struct quorum_owner owners[SET_MAX];
static struct crdt_object scratch;

struct state {
    uint8_t bytes[512];
    size_t size;
};

/* One write of `actor` on top of `before` (NULL: nothing). */
static struct state state_make(const struct state *before, uint64_t actor, uint64_t stamp)
{
    const struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_text("body")};
    struct state after;
    struct writer out = writer_over(after.bytes, sizeof(after.bytes));

    crdt_object_clear(&scratch);
    if (before)
        assert_int_equal(crdt_object_decode(slice_of(before->bytes, before->size), &scratch),
                         STATUS_OK);
    assert_int_equal(crdt_object_write(&scratch, NULL, actor, stamp, &value), STATUS_OK);
    assert_int_equal(crdt_object_encode(&scratch, &out), STATUS_OK);
    after.size = out.size;
    return after;
}

static struct slice bytes(const struct state *state)
{
    return slice_of(state->bytes, state->size);
}

static void begin(uint8_t count, struct slice local)
{
    struct quorum_request request = bench_request(1, count, owners);

    request.object = local;
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
}

static void answer(uint64_t from, enum status status, struct slice object)
{
    const struct quorum_answer given = {.from = from, .status = status, .object = object};

    quorum_get_answer(bench.quorum, 1, 1, &given);
}

static void assert_object(const struct state *expected)
{
    assert_int_equal(bench.object_size, expected->size);
    assert_memory_equal(bench.object, expected->bytes, expected->size);
}

FIXTURE(setup)
{
    bench_init(&bench, 4);
    return 0;
}

FIXTURE(teardown)
{
    assert_int_equal(quorum_count(bench.quorum), 0);
    quorum_delete(bench.quorum);
    return 0;
}

TEST_ANEW(test_equal_copies_move_no_value)
{
    struct state local = state_make(NULL, 7, 1);
    struct hash16 digest;

    begin(3, bytes(&local));
    bench_expect(&bench, "get:2"); /* one more is enough, the best first */
    assert_int_equal(crdt_object_decode(bytes(&local), &scratch), STATUS_OK);
    digest = crdt_object_digest(&scratch);
    assert_memory_equal(&bench.digest, &digest, sizeof(digest));
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE);
    bench_expect(&bench, "done:0");
    assert_object(&local);
    assert_string_equal(bench.roles, "1+ 2+ ");
    assert_int_equal(bench.acks, 2);
}

TEST_ANEW(test_one_is_answered_at_once)
{
    struct state local = state_make(NULL, 7, 1);
    struct quorum_request request = bench_request(1, 3, owners);

    request.consistency = CONSISTENCY_ONE;
    request.object = bytes(&local);
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    bench_expect(&bench, "done:0");
    assert_object(&local);
}

TEST_ANEW(test_nothing_anywhere)
{
    const struct hash16 zero = {{0}};

    begin(3, SLICE_NONE);
    assert_memory_equal(&bench.digest, &zero, sizeof(zero));
    answer(2, STATUS_MISSING, SLICE_NONE);
    bench_expect(&bench, "get:2 done:0");
    assert_int_equal(bench.object_size, 0);
}

TEST_ANEW(test_a_stale_local_copy_is_repaired)
{
    struct state local = state_make(NULL, 7, 1), newer = state_make(&local, 8, 2);

    begin(3, bytes(&local));
    answer(2, STATUS_OK, bytes(&newer));
    bench_expect(&bench, "get:2 done:0 local:1");
    assert_object(&newer);
}

TEST_ANEW(test_a_stale_owner_is_repaired)
{
    struct state old = state_make(NULL, 7, 1), local = state_make(&old, 8, 2);

    begin(3, bytes(&local));
    answer(2, STATUS_OK, bytes(&old));
    bench_expect(&bench, "get:2 done:0 repair:2");
    assert_object(&local);
    begin(3, bytes(&local));
    answer(2, STATUS_MISSING, SLICE_NONE);
    bench_expect(&bench, "get:2 done:0 repair:2");
}

TEST_ANEW(test_concurrent_copies_become_one)
{
    struct state local = state_make(NULL, 7, 1), other = state_make(NULL, 8, 1);

    begin(3, bytes(&local));
    answer(2, STATUS_OK, bytes(&other));
    bench_expect(&bench, "get:2 done:0 local:1 repair:2");
    assert_int_equal(crdt_object_decode(slice_of(bench.object, bench.object_size), &scratch),
                     STATUS_OK);
    assert_int_equal(scratch.value_count, 2);
}

TEST_ANEW(test_an_error_sends_the_question_on)
{
    struct state local = state_make(NULL, 7, 1);

    begin(3, bytes(&local));
    answer(2, STATUS_RECOVERING, SLICE_NONE);
    bench_expect(&bench, "get:2 get:3");
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE); /* has spoken already */
    bench_expect(&bench, "");
    answer(3, STATUS_NOT_MODIFIED, SLICE_NONE);
    bench_expect(&bench, "done:0");
    assert_string_equal(bench.roles, "1+ 2-20 3+ ");
    begin(3, bytes(&local));
    answer(2, STATUS_RECOVERING, SLICE_NONE);
    answer(3, STATUS_RECOVERING, SLICE_NONE);
    bench_expect(&bench, "get:2 get:3 done:26");
    begin(3, bytes(&local));
    answer(2, STATUS_LAYOUT, SLICE_NONE);
    quorum_peer_lost(bench.quorum, 1, 3);
    bench_expect(&bench, "get:2 get:3 done:15");
}

/* An owner is dead and nobody knows it yet; another one has a newer list. */
TEST_ANEW(test_D17_a_disagreement_does_not_wait_for_the_silent)
{
    struct state local = state_make(NULL, 7, 1);

    begin(3, bytes(&local));
    answer(2, STATUS_LAYOUT, SLICE_NONE);
    bench_expect(&bench, "get:2 get:3");
    quorum_expire(bench.quorum, quorum_deadline(bench.quorum));
    bench_expect(&bench, "done:15");
    assert_true(quorum_deadline(bench.quorum) == INSTANT_NEVER);
}

TEST_ANEW(test_junk_is_not_counted)
{
    struct state local = state_make(NULL, 7, 1), twin = local;

    begin(3, bytes(&local));
    answer(2, STATUS_OK, slice_text("junk"));
    bench_expect(&bench, "get:2 get:3");
    twin.bytes[twin.size - 1] ^=
        1; /* one dot, two contents: the digest cannot tell, so it passes */
    answer(3, STATUS_OK, bytes(&twin));
    bench_expect(&bench, "done:0");
    assert_object(&local);
}

TEST_ANEW(test_a_slow_owner_costs_a_hedge)
{
    struct state local = state_make(NULL, 7, 1);

    begin(5, bytes(&local));
    bench_expect(&bench, "get:2 get:3");
    assert_int_equal(quorum_deadline(bench.quorum), INSTANT_MS(250)); /* 2 s / 8 */
    quorum_expire(bench.quorum, INSTANT_MS(250));
    bench_expect(&bench, "get:4");
    quorum_expire(bench.quorum, quorum_deadline(bench.quorum));
    bench_expect(&bench, "get:5");
    assert_int_equal(quorum_deadline(bench.quorum), INSTANT_S(2)); /* nobody is left */
    answer(5, STATUS_NOT_MODIFIED, SLICE_NONE);
    quorum_expire(bench.quorum, INSTANT_S(2));
    bench_expect(&bench, "done:17");
    assert_string_equal(bench.roles, "1+ 2-17 3-17 4-17 5+ ");
}

/* This owner's copy may be old: it does not vote, but what it has is merged and repaired. */
TEST_ANEW(test_an_owner_in_recovery_does_not_vote)
{
    struct state local = state_make(NULL, 7, 1), newer = state_make(&local, 8, 2);
    struct quorum_request request = bench_request(1, 3, owners);

    request.object = bytes(&local);
    request.is_local_counted = false;
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    bench_expect(&bench, "get:2 get:3");
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE);
    answer(3, STATUS_OK, bytes(&newer));
    bench_expect(&bench, "done:0 local:1 repair:2");
    assert_object(&newer);
    assert_int_equal(bench.acks, 2);
    owners[2].is_reachable = false;
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_UNREACHABLE);
}

TEST_ANEW(test_a_local_copy_that_does_not_decode_is_mended)
{
    struct state good = state_make(NULL, 7, 1);

    begin(3, slice_text("junk"));
    bench_expect(&bench, "get:2 get:3");
    answer(2, STATUS_OK, bytes(&good));
    answer(3, STATUS_OK, bytes(&good));
    bench_expect(&bench, "done:0 local:1");
    assert_object(&good);
}

/* Base 1 2 3, target 3 4 5 with owner 1 asking: one more of base, two of target. */
TEST_ANEW(test_a_moving_partition_asks_both_sets)
{
    struct quorum_request request = bench_request(1, 5, owners);

    request.base_count = request.target_count = 3;
    owners[0].is_target = owners[1].is_target = false;
    owners[3].is_base = owners[4].is_base = false;
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    bench_expect(&bench, "get:2 get:3 get:4");
    answer(3, STATUS_MISSING, SLICE_NONE); /* counts twice */
    answer(2, STATUS_MISSING, SLICE_NONE);
    bench_expect(&bench, "");
    answer(4, STATUS_MISSING, SLICE_NONE);
    bench_expect(&bench, "done:0");
}

/* A session wants a dot; with consistency=one the local copy would be enough to count. */
static void begin_wanted(struct slice local, const struct dot *wanted)
{
    struct quorum_request request = bench_request(1, 3, owners);

    request.object = local;
    request.consistency = CONSISTENCY_ONE;
    request.wanted = wanted;
    request.wanted_count = 1;
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
}

TEST_ANEW(test_what_a_session_wants_is_looked_for)
{
    struct state old = state_make(NULL, 7, 10), new = state_make(&old, 8, 20);

    begin_wanted(bytes(&old), &(struct dot){7, 10});
    bench_expect(&bench, "done:0"); /* at hand */
    assert_int_equal(bench.search, QUORUM_AT_HAND);
    begin_wanted(bytes(&old), &(struct dot){8, 20});
    bench_expect(&bench, "get:2 get:3");
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE);
    bench_expect(&bench, "");
    answer(3, STATUS_OK, bytes(&new));
    bench_expect(&bench, "done:0 local:1 repair:2");
    assert_int_equal(bench.search, QUORUM_SEARCHED);
    assert_object(&new);
}

TEST_ANEW(test_owners_that_are_behind_are_told)
{
    struct state old = state_make(NULL, 7, 10);

    begin_wanted(bytes(&old), &(struct dot){8, 20});
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE);
    quorum_peer_lost(bench.quorum, 1, 3);
    bench.log[bench.log_size = 0] = 0;
    begin_wanted(bytes(&old), &(struct dot){8, 20});
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE);
    bench_expect(&bench, "get:2 get:3");
    quorum_expire(bench.quorum, INSTANT_S(2));
    assert_int_equal(bench.outcome, OUTCOME_NONE);
    assert_string_equal(bench.log, "done:41");
    bench.log[bench.log_size = 0] = 0;
}

TEST_ANEW(test_what_no_owner_knows_was_collected)
{
    struct state old = state_make(NULL, 7, 10);

    begin_wanted(bytes(&old), &(struct dot){8, 20});
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE);
    answer(3, STATUS_MISSING, SLICE_NONE);
    bench_expect(&bench, "get:2 get:3 done:0 repair:3");
    assert_int_equal(bench.search, QUORUM_NOWHERE);
}

TEST_ANEW(test_settled_is_what_a_quorum_holds)
{
    struct state old = state_make(NULL, 7, 10), new = state_make(&old, 8, 20);

    begin(3, bytes(&old));
    answer(2, STATUS_NOT_MODIFIED, SLICE_NONE);
    assert_true(bench.is_settled);
    begin(3, bytes(&old));
    answer(2, STATUS_OK, bytes(&new));
    assert_false(bench.is_settled); /* one copy is known to hold it */
    begin(1, bytes(&old));
    assert_true(bench.is_settled);
    bench.log[bench.log_size = 0] = 0;
}

/* Otherwise the replicas would refuse every version that a recovering proposer sends. */
TEST_ANEW(test_a_proposer_without_a_copy_takes_the_gc_epoch_of_the_promises)
{
    struct quorum_request request = bench_request(1, 3, owners);
    struct state held = state_make(NULL, 7, 10);
    struct quorum_answer promise = {.status = STATUS_OK, .object = bytes(&held)};

    request.is_ordered = true;
    request.is_local_counted = false;
    request.ballot = 4096;
    request.gc = 1;
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    for (uint32_t i = 1; i < 3; i++) {
        promise.from = owners[i].id8;
        promise.gc = 4 + i;
        quorum_get_answer(bench.quorum, 1, 1, &promise);
    }
    assert_int_equal(bench.status, STATUS_OK);
    assert_int_equal(bench.gc, 6); /* the copy from epoch 5 adds nothing */
}

TEST_ANEW(test_a_blank_promise_from_an_old_gc_epoch_does_not_count)
{
    struct quorum_request request = bench_request(1, 3, owners);
    struct state held = state_make(NULL, 7, 10);
    struct quorum_answer promise = {.status = STATUS_OK, .object = bytes(&held), .gc = 5};
    struct quorum_answer blank = {.status = STATUS_OK, .from = owners[2].id8, .gc = 4};

    request.is_ordered = true;
    request.is_local_counted = false;
    request.ballot = 4096;
    promise.from = owners[1].id8;
    bench.status = STATUS_BUSY; /* no result yet */
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    quorum_get_answer(bench.quorum, 1, 1, &promise);
    quorum_get_answer(bench.quorum, 1, 1, &blank);
    assert_int_not_equal(bench.status, STATUS_OK);
}

/* The value may have been deleted, and outdated replicas would accept it as a new version. */
TEST_ANEW(test_a_blank_promise_from_a_newer_gc_epoch_does_not_count)
{
    struct quorum_request request = bench_request(1, 3, owners);
    struct state held = state_make(NULL, 7, 10);
    struct quorum_answer blank = {.status = STATUS_OK, .from = owners[1].id8, .gc = 6};

    request.is_ordered = true;
    request.object = bytes(&held);
    request.ballot = 4096;
    request.gc = 5;
    bench.status = STATUS_BUSY; /* no result yet */
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    quorum_get_answer(bench.quorum, 1, 1, &blank);
    assert_int_not_equal(bench.status, STATUS_OK);
    quorum_get_answer(bench.quorum, 1, 1,
                      &(struct quorum_answer){.status = STATUS_CLOSED, .from = owners[2].id8});
    assert_int_not_equal(bench.status, STATUS_OK);
}
