/* crdt_copy_test.c: changing the expiry of a value neither brings it back nor loses it. Replicas
 * write, delete, copy and merge at random, with clocks that differ. The model of a replica is two
 * sets of values: those that it knows, and those that it knows to be replaced. */
#include "test.h"
#include "crdt.h"
#include "prng.h"

#define HISTORIES 3000
#define ACTIONS 60
#define REPLICAS 3

struct replica {
    uint8_t row[4096];
    size_t size;
    uint64_t known, replaced; /* bit i stands for the value that action i wrote */
    uint64_t clock;
};

static struct crdt_object object, other;

static struct crdt_object *load(const struct replica *replica, struct crdt_object *into)
{
    assert_int_equal(crdt_object_decode(slice_of(replica->row, replica->size), into), STATUS_OK);
    return into;
}

static void store(struct replica *replica)
{
    uint8_t row[sizeof(replica->row)];
    struct writer out = writer_over(row, sizeof(row));

    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    memcpy(replica->row, row, replica->size = out.size);
}

/* Returns the set of a replica's values. */
static uint64_t values_of(const struct replica *replica)
{
    uint64_t values = 0;

    for (unsigned i = 0; i < load(replica, &other)->value_count; i++)
        if (other.values[i].kind == CRDT_VALUE)
            values |= UINT64_C(1) << other.values[i].body.data[0];
    return values;
}

static void put(struct replica *replica, uint64_t actor, const struct crdt_value *value)
{
    uint64_t above = crdt_object_stamp_max(&object);

    replica->clock = (above > replica->clock ? above : replica->clock) + 1;
    assert_int_equal(crdt_object_write(&object, NULL, actor, replica->clock, value), STATUS_OK);
    store(replica);
}

static void replace(struct replica *replica, uint64_t actor, uint8_t action, bool is_delete)
{
    struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_of(&action, 1)};

    replica->replaced = replica->known;
    replica->known |= is_delete ? 0 : UINT64_C(1) << action;
    (void)load(replica, &object);
    put(replica, actor, is_delete ? &(struct crdt_value){.kind = CRDT_TOMBSTONE} : &value);
}

/* Replaces all values by a copy of the one at `index`, if that is a value. */
static void copy_at(struct replica *replica, uint64_t actor, uint64_t index)
{
    uint8_t mark[CRDT_COPY_MARK_SIZE];
    struct writer meta = writer_over(mark, sizeof(mark));
    struct crdt_value value;

    if (index >= load(replica, &object)->value_count || object.values[index].kind != CRDT_VALUE)
        return;
    value = object.values[index];
    crdt_copy_mark(&object, &value, true, actor, &meta);
    value.meta = writer_done(&meta);
    value.expires = replica->clock + 1;
    put(replica, actor, &value);
}

/* Siblings are left alone, because a copy replaces them, which the model does not follow. */
static void copy(struct replica *replica, uint64_t actor)
{
    if (load(replica, &object)->value_count == 1)
        copy_at(replica, actor, 0);
}

static void merge(struct replica *into, const struct replica *from)
{
    assert_int_equal(crdt_object_merge(load(into, &object), load(from, &other)), STATUS_OK);
    into->known |= from->known;
    into->replaced |= from->replaced;
    store(into);
}

TEST(test_a_value_stays_exactly_until_it_is_replaced)
{
    for (unsigned seed = 0; seed < HISTORIES; seed++) {
        static struct replica replicas[REPLICAS];
        struct prng prng;

        prng_init(&prng, seed);
        for (unsigned i = 0; i < REPLICAS; i++)
            replicas[i] = (struct replica){.clock = prng_below(&prng, 100)};
        for (uint8_t i = 0; i < ACTIONS; i++) {
            uint64_t at = prng_below(&prng, REPLICAS), action = prng_below(&prng, 10);
            struct replica *replica = &replicas[at];

            if (action < 2)
                replace(replica, at + 1, i, action == 0);
            else if (action < 5)
                copy(replica, at + 1);
            else
                merge(replica, &replicas[prng_below(&prng, REPLICAS)]);
            assert_int_equal(values_of(replica), replica->known & ~replica->replaced);
        }
    }
}

TEST(test_copies_of_siblings_never_discard_each_other)
{
    for (unsigned seed = 0; seed < HISTORIES; seed++) {
        static struct replica replicas[REPLICAS];
        struct prng prng;

        prng_init(&prng, seed);
        for (unsigned i = 0; i < REPLICAS; i++) {
            replicas[i] = (struct replica){.clock = prng_below(&prng, 100)};
            replace(&replicas[i], i + 1, (uint8_t)i, false);
        }
        for (uint8_t i = REPLICAS; i < ACTIONS; i++) {
            uint64_t at = prng_below(&prng, REPLICAS), action = prng_below(&prng, 10);

            if (action < 1)
                replace(&replicas[at], at + 1, i, false);
            else if (action < 5)
                copy_at(&replicas[at], at + 1, action % 2);
            else
                merge(&replicas[at], &replicas[prng_below(&prng, REPLICAS)]);
            if (seed % 2 && action == 9) {
                assert_int_equal(crdt_object_newest(load(&replicas[at], &object)), STATUS_OK);
                store(&replicas[at]);
            }
            assert_int_not_equal(values_of(&replicas[at]), 0);
        }
    }
}

TEST(test_a_copy_is_as_old_as_its_original)
{
    static struct replica early, late = {.clock = 1};
    uint16_t winner;

    replace(&early, 1, 0, false);
    replace(&late, 2, 1, false);
    copy(&early, 1);
    copy(&early, 1);
    merge(&early, &late);
    assert_true(crdt_object_winner(load(&early, &object), &winner));
    assert_int_equal(object.values[winner].actor, 2);
    assert_int_equal(crdt_object_newest(&object), STATUS_OK);
    store(&early);
    assert_int_equal(values_of(&early), 1u << 1);
}

TEST(test_a_context_covers_the_copies_of_what_it_has_shown)
{
    static struct crdt_context context;

    for (uint16_t shown = 0; shown < 2; shown++) {
        static struct replica first, second, both;

        first = second = (struct replica){0};
        replace(&first, 1, 0, false);
        replace(&second, 2, 1, false);
        copy(&first, 1);
        both = first;
        merge(&both, &second);
        crdt_context_of_shown(load(&both, &object), shown, &context);
        copy(&first, 1);
        merge(&both, &first);
        assert_int_equal(crdt_object_write(load(&both, &object), &context, 3, 100,
                                           &(struct crdt_value){.kind = CRDT_TOMBSTONE}),
                         STATUS_OK);
        store(&both);
        assert_int_equal(values_of(&both), 1u << !shown);
    }
}

TEST(test_a_restored_copy_survives_the_delete_of_its_original)
{
    static struct replica archive, present;

    replace(&archive, 1, 0, false);
    present = archive;
    copy(&archive, 1);
    replace(&present, 2, 1, true);
    (void)load(&archive, &object);
    object.entries[0].actor = object.values[0].actor = 3;
    store(&archive);
    merge(&present, &archive);
    assert_int_equal(values_of(&present), 1);
}
