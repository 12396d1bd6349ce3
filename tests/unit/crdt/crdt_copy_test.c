/* crdt_copy_test.c: the order of copies. tests/laws/crdt_copy_test.c checks how they merge. */
#include "test.h"
#include "crdt_room.h"

/* Returns a copy of the value at `index` that replaces all values. */
static struct crdt_value copy_of(const struct crdt_object *object, unsigned index, struct dot dot,
                                 uint8_t mark[CRDT_COPY_MARK_SIZE])
{
    struct writer meta = writer_over(mark, CRDT_COPY_MARK_SIZE);

    crdt_copy_mark(object, &object->values[index], true, dot.actor, &meta);
    return (struct crdt_value){
        .kind = CRDT_VALUE, .actor = dot.actor, .stamp = dot.stamp, .meta = writer_done(&meta)};
}

TEST(test_a_copy_is_newer_than_later_copies_of_a_sibling_that_it_has_replaced)
{
    static struct crdt_object both = {
        .value_count = 2,
        .entry_count = 2,
        .entries = {{.actor = 1, .seen = 10}, {.actor = 2, .seen = 50}},
        .values = {{.kind = CRDT_VALUE, .actor = 1, .stamp = 10},
                   {.kind = CRDT_VALUE, .actor = 2, .stamp = 50}}};
    uint8_t marks[2][CRDT_COPY_MARK_SIZE];
    struct crdt_value of_older = copy_of(&both, 0, (struct dot){1, 60}, marks[0]);
    struct crdt_value of_newer = copy_of(&both, 1, (struct dot){2, 70}, marks[1]);
    struct crdt_value tombstone = {.kind = CRDT_TOMBSTONE, .actor = 3, .stamp = 51};

    assert_true(crdt_value_is_older(&of_newer, &of_older));
    assert_false(crdt_value_is_older(&of_older, &of_newer));
    assert_true(crdt_value_is_older(&of_older, &tombstone));
}
