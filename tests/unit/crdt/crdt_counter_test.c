/* crdt_counter_test.c: totals per actor, sums, the edges of 64 bits. */
#include "test.h"
#include "crdt.h"

static uint8_t rooms[64][CRDT_UPDATE_ROOM];
static unsigned rooms_used;

static enum status update(struct crdt_object *object, const struct crdt_context *context,
                          uint64_t actor, enum crdt_kind type, struct slice arg)
{
    static const uint8_t seed[HASH_SEED_SIZE];
    const struct crdt_update change = {.type = type, .arg = arg, .seed = seed};
    const struct dot dot = {actor, crdt_object_stamp_max(object) + 1};

    return crdt_object_update(object, context, &dot, &change, rooms[rooms_used++ % 64]);
}

static enum status add(struct crdt_object *object, uint64_t actor, int64_t delta)
{
    uint8_t arg[8];

    bytes_store_u64(arg, (uint64_t)delta);
    return update(object, NULL, actor, CRDT_COUNTER, slice_of(arg, sizeof(arg)));
}

static int64_t value_of(const struct crdt_object *object)
{
    int64_t value;

    assert_int_equal(crdt_counter_value(object, &value), STATUS_OK);
    return value;
}

TEST(test_each_actor_keeps_one_value)
{
    struct crdt_object object;

    crdt_object_clear(&object);
    assert_int_equal(value_of(&object), 0);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(add(&object, 7, 10), STATUS_OK);
        assert_int_equal(add(&object, 8, -3), STATUS_OK);
    }
    assert_int_equal(value_of(&object), 35);
    assert_int_equal(object.entry_count, 2);
    assert_int_equal(object.value_count, 2);
    assert_int_equal(object.values[0].body_size, 12);
}

TEST(test_concurrent_changes_add_up)
{
    struct crdt_object a, b;

    crdt_object_clear(&a);
    assert_int_equal(add(&a, 1, 100), STATUS_OK);
    crdt_object_copy(&b, &a);
    assert_int_equal(add(&a, 1, 5), STATUS_OK);
    assert_int_equal(add(&b, 2, -7), STATUS_OK);
    assert_int_equal(crdt_object_merge(&a, &b), STATUS_OK);
    assert_int_equal(value_of(&a), 98);
    assert_int_equal(crdt_object_merge(&a, &b), STATUS_OK);
    assert_int_equal(value_of(&a), 98);
}

/* An owner that lost its row goes on under another actor (node_actor.c): the sum stays right. Under
 * the same one it would claim to know what it has forgotten, and all would forget it. */
TEST(test_totals_begun_apart_are_added)
{
    struct crdt_object before, after, same;

    crdt_object_clear(&before);
    crdt_object_clear(&after);
    assert_int_equal(add(&before, 1, 5), STATUS_OK);
    assert_int_equal(add(&after, 2, 1), STATUS_OK);
    crdt_object_copy(&same, &after);
    assert_int_equal(add(&after, 3, 2), STATUS_OK);
    assert_int_equal(crdt_object_merge(&after, &before), STATUS_OK);
    assert_int_equal(after.value_count, 3);
    assert_int_equal(value_of(&after), 8);
    assert_int_equal(add(&same, 1, 2), STATUS_OK);
    assert_int_equal(crdt_object_merge(&same, &before), STATUS_OK);
    assert_int_equal(value_of(&same), 3);
}

/* Older releases must find an expired register where the tombstone is. */
TEST(test_a_removal_is_encoded_as_an_expired_value)
{
    struct crdt_object object;
    uint8_t body[64], row[128];
    struct writer removal = writer_over(body, sizeof(body)), out = writer_over(row, sizeof(row));
    struct crdt_update change = {.type = CRDT_TOMBSTONE};
    uint8_t *kind;

    crdt_object_clear(&object);
    assert_int_equal(add(&object, 1, 10), STATUS_OK);
    assert_true(crdt_counter_removal(&object, NULL, 0, &removal));
    change.removal = writer_done(&removal);
    assert_int_equal(crdt_object_update(&object, NULL, &(struct dot){1, 2}, &change, rooms[63]),
                     STATUS_OK);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    kind = row + out.size - removal.size - 8;
    assert_memory_equal(kind, "\x87\0\0\0\0\0\1\0", 8);
    assert_int_equal(crdt_object_decode(writer_done(&out), &object), STATUS_OK);
    assert_true(crdt_object_is_dead(&object, 0));
    *kind = 0x80 | CRDT_TOMBSTONE;
    assert_int_equal(crdt_object_decode(writer_done(&out), &object), STATUS_BAD);
}

TEST(test_the_edges_of_64_bits)
{
    struct crdt_object a, b;
    int64_t value;

    crdt_object_clear(&a);
    assert_int_equal(add(&a, 1, INT64_MAX), STATUS_OK);
    assert_int_equal(add(&a, 1, 1), STATUS_OVERFLOW);
    assert_int_equal(value_of(&a), INT64_MAX);
    crdt_object_copy(&b, &a);
    assert_int_equal(add(&a, 1, -5), STATUS_OK);
    assert_int_equal(add(&a, 1, 3), STATUS_OK);
    assert_int_equal(add(&a, 1, -1), STATUS_OK);
    assert_int_equal(add(&b, 2, -1), STATUS_OK);
    assert_int_equal(add(&b, 3, 1), STATUS_OK);
    crdt_object_clear(&b);
    assert_int_equal(add(&b, 2, INT64_MAX), STATUS_OK);
    assert_int_equal(crdt_object_merge(&b, &a), STATUS_OK);
    assert_int_equal(crdt_counter_value(&b, &value), STATUS_OVERFLOW);
    assert_int_equal(value, INT64_MAX);
    assert_int_equal(add(&b, 2, 1), STATUS_OVERFLOW);
    assert_int_equal(add(&b, 2, -1), STATUS_OK); /* the way back is open */
    crdt_object_clear(&a);
    assert_int_equal(add(&a, 1, INT64_MIN), STATUS_OK);
    assert_int_equal(value_of(&a), INT64_MIN);
    assert_int_equal(add(&a, 1, -1), STATUS_OVERFLOW);
    /* A total beyond 64 bits is refused even where the sum is small. */
    crdt_object_clear(&a);
    assert_int_equal(add(&a, 1, INT64_MAX), STATUS_OK);
    assert_int_equal(add(&a, 2, -INT64_MAX), STATUS_OK);
    assert_int_equal(add(&a, 1, INT64_MAX), STATUS_OVERFLOW);
    assert_int_equal(add(&a, 2, 2), STATUS_OK); /* another owner may */
}

/* More actors than siblings are allowed: totals are no siblings. */
TEST(test_actors_are_not_siblings)
{
    static struct crdt_object object;

    crdt_object_clear(&object);
    rooms_used = 0;
    for (uint64_t actor = 1; actor <= OBJECT_ENTRIES_MAX; actor++) {
        struct crdt_object part;
        uint8_t body[2] = {1, 0};
        const struct crdt_context none = {0};
        const struct crdt_value one = {.kind = CRDT_COUNTER, .body = slice_of("\1\0", 2)};

        (void)body;
        crdt_object_clear(&part);
        assert_int_equal(crdt_object_write(&part, &none, actor, actor, &one), STATUS_OK);
        assert_int_equal(crdt_object_merge(&object, &part), STATUS_OK);
    }
    assert_int_equal(value_of(&object), OBJECT_ENTRIES_MAX);
    assert_int_equal(add(&object, 3, 1), STATUS_OK);
    assert_int_equal(add(&object, 9999, 1), STATUS_TOO_LARGE);
    assert_int_equal(value_of(&object), OBJECT_ENTRIES_MAX + 1);
}
