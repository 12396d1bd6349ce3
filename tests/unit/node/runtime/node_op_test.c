/* node_op_test.c: what an operation says of itself. */
#include "net.h"
#include "room.h"

#define ACTOR 7u
#define STAMP 1234u

/* What is there: nothing, one value, or the trace of a deletion. */
static bool holds(uint8_t condition, uint64_t etag, int kind)
{
    struct crdt_object *object = calloc(1, sizeof(*object));
    struct op op = {.kind = OP_PUT, .condition = condition, .etag_count = 1, .etags = {etag}};
    bool is_met;

    assert_non_null(object);
    object->value_count = kind >= 0;
    object->values[0] =
        (struct crdt_value){.actor = ACTOR, .stamp = STAMP, .kind = (enum crdt_kind)kind};
    is_met = node_condition_holds(&op, object);
    free(object);
    return is_met;
}

TEST(test_conditions)
{
    const uint64_t same = crdt_etag(ACTOR, STAMP), other = same + 1;
    const int nothing = -1, value = CRDT_VALUE, deleted = CRDT_TOMBSTONE;

    assert_true(holds(0, other, nothing));
    assert_true(holds(CONDITION_EXISTS, other, value));
    assert_false(holds(CONDITION_EXISTS, other, nothing));
    assert_false(holds(CONDITION_EXISTS, other, deleted));
    assert_true(holds(CONDITION_ABSENT, other, nothing));
    assert_true(holds(CONDITION_ABSENT, other, deleted));
    assert_false(holds(CONDITION_ABSENT, other, value));
    assert_true(holds(CONDITION_MATCH, same, value));
    assert_false(holds(CONDITION_MATCH, other, value));
    assert_false(holds(CONDITION_MATCH, same, deleted));
    assert_true(holds(CONDITION_NONE_MATCH, other, value));
    assert_false(holds(CONDITION_NONE_MATCH, same, value));
}

TEST(test_only_changes_of_keys_are_writes)
{
    for (unsigned kind = OP_GET; kind <= OP_REJOIN; kind++) {
        struct op op = {.kind = (enum op_kind)kind};

        assert_int_equal(node_op_is_write(&op),
                         kind == OP_PUT || kind == OP_DELETE || kind == OP_UPDATE);
    }
}

/* The copy has its own bytes: what the original points at may go. */
TEST(test_a_copy_outlives_the_original)
{
    char key[] = "key", body[] = "body";
    struct op op = {.kind = OP_PUT, .key = slice_text(key), .kv.body = slice_text(body)}, kept;
    struct blob *memory = NULL;

    assert_true(node_op_keep(&kept, &memory, &op));
    memset(key, 'x', 3);
    memset(body, 'x', 4);
    assert_true(slice_equal(kept.key, slice_text("key")));
    assert_true(slice_equal(kept.kv.body, slice_text("body")));
    assert_int_equal(kept.kind, OP_PUT);
    blob_drop(&memory);
}
