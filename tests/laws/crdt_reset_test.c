/* crdt_reset_test.c: a counter is the sum of the increments that no delete has observed. Three
 * replicas increment, delete, restart, prune and merge old copies at random. The model of a copy is
 * two sets of increments: those that it knows, and those that it knows to be deleted. */
#include "test.h"
#include "crdt.h"
#include "prng.h"

#define HISTORIES 1500
#define ACTIONS 150
#define REPLICAS 3
#define COPIES 6 /* the replicas, and then copies in transit */
#define INCREMENTS 64

struct copy {
    uint8_t row[4096];
    size_t size;
    uint64_t known, deleted;
    unsigned epoch; /* a copy from before a pruning round is rejected */
};

static struct {
    struct prng prng;
    struct copy copies[COPIES];
    int64_t deltas[INCREMENTS];
    uint64_t actors[REPLICAS], last_actor, stamp;
    unsigned count;
} h;

static struct crdt_object object, other;
static uint8_t buffer[CRDT_UPDATE_ROOM];
static unsigned folds;

static unsigned below(unsigned bound)
{
    return (unsigned)prng_below(&h.prng, bound);
}

static struct crdt_object *load(const struct copy *copy, struct crdt_object *into)
{
    assert_int_equal(crdt_object_decode(slice_of(copy->row, copy->size), into), STATUS_OK);
    return into;
}

/* Stores `object` in a copy, and compares it with the model. */
static void store(struct copy *copy)
{
    uint8_t row[sizeof(copy->row)];
    struct writer out = writer_over(row, sizeof(row));
    uint64_t live = copy->known & ~copy->deleted;
    int64_t expected = 0, value;

    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    memcpy(copy->row, row, copy->size = out.size);
    for (unsigned i = 0; i < h.count; i++)
        expected += live >> i & 1 ? h.deltas[i] : 0;
    (void)crdt_object_expire(load(copy, &object), 1000);
    assert_int_equal(crdt_counter_value(&object, &value), STATUS_OK);
    assert_int_equal(value, expected);
    assert_int_equal(crdt_object_types(&object), live ? 1u << CRDT_COUNTER : 0);
}

static void change(unsigned at, bool is_delete)
{
    struct copy *copy = &h.copies[at];
    uint8_t arg[8], removal[1024];
    struct writer out = writer_over(removal, sizeof(removal));
    struct crdt_update update = {.type = CRDT_TOMBSTONE, .wall_ms = 1000};

    if (is_delete ? !crdt_object_types(load(copy, &object)) : h.count == INCREMENTS)
        return;
    assert_true(crdt_counter_removal(load(copy, &object), NULL, 1000, &out));
    if (is_delete) {
        update.removal = writer_done(&out);
        copy->deleted = copy->known;
    } else {
        h.deltas[h.count] = (int64_t)below(2000) - 500;
        bytes_store_u64(arg, (uint64_t)h.deltas[h.count]);
        update.type = CRDT_COUNTER;
        update.arg = slice_of(arg, sizeof(arg));
        copy->known |= UINT64_C(1) << h.count++;
    }
    assert_int_equal(
        crdt_object_update(&object, NULL, &(struct dot){h.actors[at], ++h.stamp}, &update, buffer),
        STATUS_OK);
    store(copy);
}

static void merge(struct copy *into, const struct copy *from)
{
    if (from->epoch < into->epoch)
        return;
    assert_int_equal(crdt_object_merge(load(into, &object), load(from, &other)), STATUS_OK);
    into->known |= from->known;
    into->deleted |= from->deleted;
    store(into);
}

/* All replicas vote on the totals of former actors, and one of them adds those up. */
static void fold(unsigned at)
{
    struct crdt_mark marks[255];
    unsigned count = crdt_object_marks(load(&h.copies[at], &object), marks, 255), agreed = 0;

    for (unsigned m = 0; m < count; m++) {
        bool holds = marks[m].is_fold;

        for (unsigned i = 0; i < REPLICAS && holds; i++)
            holds = marks[m].actor != h.actors[i] &&
                    crdt_mark_holds(load(&h.copies[i], &other), &marks[m]);
        if (holds)
            marks[agreed++] = marks[m];
    }
    if (!crdt_object_settle(&object, marks, agreed, &(struct dot){h.actors[at], ++h.stamp}, buffer))
        return;
    for (unsigned i = 0; i < REPLICAS; i++)
        h.copies[i].epoch++;
    folds++;
    store(&h.copies[at]);
}

TEST(test_a_delete_removes_exactly_what_it_has_observed)
{
    for (unsigned seed = 0; seed < HISTORIES; seed++) {
        memset(&h, 0, sizeof(h));
        prng_init(&h.prng, seed);
        for (unsigned i = 0; i < REPLICAS; i++)
            h.actors[i] = ++h.last_actor;
        for (unsigned i = 0; i < ACTIONS; i++) {
            unsigned at = below(REPLICAS), action = below(10);

            if (action < 3)
                change(at, below(seed % 2 ? 4 : 16) == 0);
            else if (action < 5)
                h.actors[at] = seed % 3 ? ++h.last_actor : h.actors[at];
            else if (action < 8)
                merge(&h.copies[at], &h.copies[below(COPIES)]);
            else if (action < 9)
                h.copies[REPLICAS + below(COPIES - REPLICAS)] = h.copies[at];
            else
                fold(at);
        }
    }
    assert_true(folds > 100);
}
