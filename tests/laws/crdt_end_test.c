/* crdt_end_test.c: what a typed key loses when its time is over (docs/internals/types.md#expiry),
 * for every history of five steps at two owners (counters; of other types for a part of them). A
 * step is a change or an end at one of them, and perhaps a merge. The first steps happen before the
 * time is over, the last after.
 *
 * The model keeps only who had heard of what:
 *   - before its time nothing is missing;
 *   - afterwards a change is gone if whoever set the time had heard of it, or its writer of a time;
 *   - no change made afterwards is missing, whether its writer had heard of the time or not, until
 *     a time is over that was set afterwards;
 *   - without any time everything stays;
 * whatever was merged in between, and in whichever order. */
#include "test.h"
#include "crdt.h"

#define STEPS 5
#define EARLY 3     /* steps before the time is over */
#define CHOICES 12u /* who, change or end, and three ways to merge or not */
#define WALL UINT64_C(1700000000000)
#define SECOND (WALL + 1000) /* when the time is over that is set afterwards */
#define BYTES_MAX 4096

struct owner {
    struct crdt_object object;
    unsigned heard; /* steps, a bit each */
};

static struct owner owners[2];
static uint8_t rooms[STEPS][CRDT_UPDATE_ROOM];
static struct dot dots[STEPS];
static unsigned ends;      /* steps that were ends */
static unsigned doomed[2]; /* steps that must be over with the first time, and with the second */

static uint64_t step_ms(unsigned step)
{
    return step < EARLY ? WALL - 100 + step : WALL + step;
}

static void step_do(enum crdt_kind type, unsigned step, unsigned at, bool is_end)
{
    static const uint8_t seed[HASH_SEED_SIZE] = "laws";
    static const uint8_t hll[3] = {0, 1, 'x'}, one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct owner *owner = &owners[at];
    struct crdt_update update = {.type = is_end ? CRDT_END : type,
                                 .seed = seed,
                                 .wall_ms = step_ms(step),
                                 .expires = step < EARLY ? WALL : SECOND};
    enum status status;

    update.arg = is_end                 ? SLICE_NONE
                 : type == CRDT_COUNTER ? slice_of(one, 8)
                 : type == CRDT_HLL     ? slice_of(hll, 3)
                                        : slice_of(one + 7, 1);
    dots[step] = (struct dot){at + 1, crdt_stamp_of(step_ms(step))};
    status = crdt_object_update(&owner->object, NULL, &dots[step], &update, rooms[step]);
    if (is_end && status == STATUS_MISSING) {
        dots[step] = (struct dot){0}; /* there is nothing yet, or nothing any more */
        return;
    }
    assert_int_equal(status, STATUS_OK);
    if (is_end) {
        ends |= 1u << step;
        doomed[step >= EARLY] |= owner->heard;
    } else if (step < EARLY && (owner->heard & ends)) {
        doomed[0] |= 1u << step;
    }
    owner->heard |= 1u << step;
}

static void merge(struct owner *into, const struct owner *from)
{
    assert_int_equal(crdt_object_merge(&into->object, &from->object), STATUS_OK);
    into->heard |= from->heard;
}

/* Looks at every value that no other has replaced. `is_all`: all that was written has come here. */
static void check(const struct crdt_object *object, unsigned now, bool is_all)
{
    for (unsigned i = 0; i < object->value_count; i++) {
        const struct crdt_value *value = &object->values[i];
        unsigned step = 0;

        while (dots[step].actor != value->actor || dots[step].stamp != value->stamp)
            step++;
        if (value->kind == CRDT_END)
            continue;
        if (now < EARLY || step >= EARLY || !ends)
            assert_true(crdt_value_is_live(object, value, step_ms(now)));
        else if (is_all && (doomed[0] >> step & 1))
            assert_false(crdt_value_is_live(object, value, step_ms(now)));
        if (is_all && ((doomed[0] | doomed[1]) >> step & 1))
            assert_false(crdt_value_is_live(object, value, SECOND));
    }
}

static size_t spell(const struct crdt_object *object, uint8_t *into)
{
    struct writer out = writer_over(into, BYTES_MAX);

    assert_int_equal(crdt_object_encode(object, &out), STATUS_OK);
    return out.size;
}

static void history_run(enum crdt_kind type, unsigned number)
{
    static uint8_t one[BYTES_MAX], two[BYTES_MAX];
    static struct owner other;
    size_t size;

    crdt_object_clear(&owners[0].object);
    crdt_object_clear(&owners[1].object);
    owners[0].heard = owners[1].heard = ends = doomed[0] = doomed[1] = 0;
    for (unsigned step = 0; step < STEPS; step++, number /= CHOICES) {
        unsigned choice = number % CHOICES, way = choice / 4;

        step_do(type, step, choice % 2, choice / 2 % 2);
        if (way > 0)
            merge(&owners[way - 1], &owners[2 - way]);
        check(&owners[0].object, step, false);
        check(&owners[1].object, step, false);
    }
    crdt_object_copy(&other.object, &owners[0].object);
    merge(&owners[0], &owners[1]);
    merge(&owners[1], &other);
    check(&owners[0].object, STEPS, true);
    size = spell(&owners[0].object, one);
    assert_int_equal(spell(&owners[1].object, two), size); /* whoever begins */
    assert_memory_equal(one, two, size);
    assert_int_equal(crdt_object_decode(slice_of(one, size), &other.object), STATUS_OK);
    merge(&other, &owners[1]);
    assert_int_equal(spell(&other.object, two), size); /* once more changes nothing */
    assert_memory_equal(one, two, size);
}

TEST(test_what_was_observed_ends)
{
    static const enum crdt_kind types[] = {CRDT_COUNTER, CRDT_FLAG, CRDT_REGISTER, CRDT_MVREGISTER,
                                           CRDT_HLL};
    unsigned histories = 1;

    for (unsigned i = 0; i < STEPS; i++)
        histories *= CHOICES;
    for (unsigned t = 0; t < sizeof(types) / sizeof(types[0]); t++)
        for (unsigned number = 0; number < histories; number += types[t] == CRDT_COUNTER ? 1 : 37)
            history_run(types[t], number);
}
