/* crdt_fence_test.c: values that are marked with the id of an attempt. */
#include "test.h"
#include "crdt.h"

static const struct dot ID = {7, 5};
static struct crdt_object first, second;

static void fence_write(struct crdt_object *object, struct dot dot, struct dot id, uint8_t *mark)
{
    struct writer out = writer_over(mark, CRDT_ATTEMPT_MARK_SIZE);
    struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_text("v")};

    crdt_attempt_mark(id, dot.actor, &out);
    value.meta = writer_done(&out);
    crdt_object_clear(object);
    assert_int_equal(crdt_object_write(object, NULL, dot.actor, dot.stamp, &value), STATUS_OK);
}

TEST(test_equal_values_of_different_attempts_are_shown_once)
{
    uint8_t marks[2][CRDT_ATTEMPT_MARK_SIZE];
    uint16_t order[OBJECT_VALUES_MAX];

    fence_write(&first, (struct dot){1, 10}, ID, marks[0]);
    fence_write(&second, (struct dot){2, 20}, (struct dot){7, 6}, marks[1]);
    assert_int_equal(crdt_object_merge(&first, &second), STATUS_OK);
    assert_int_equal(first.value_count, 2);
    assert_int_equal(crdt_object_siblings(&first, order), 1);
}

TEST(test_an_abandoned_id_is_not_pruned_while_a_replica_has_its_value)
{
    uint8_t marks[2][CRDT_ATTEMPT_MARK_SIZE];

    fence_write(&first, (struct dot){1, 10}, ID, marks[0]);
    fence_write(&second, (struct dot){2, 20}, (struct dot){7, 6}, marks[1]);
    assert_int_equal(crdt_object_abandon(&second, ID), STATUS_OK);
    assert_false(crdt_mark_holds(&first, &(struct crdt_mark){ID.actor, ID.stamp, false}));
    assert_int_equal(crdt_object_merge(&first, &second), STATUS_OK);
    assert_int_equal(first.value_count, 1);
    assert_int_equal(first.values[0].actor, 2);
    assert_true(crdt_mark_holds(&first, &(struct crdt_mark){ID.actor, ID.stamp, false}));
}
