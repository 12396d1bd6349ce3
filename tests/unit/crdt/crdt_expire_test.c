/* crdt_expire_test.c: an expired value is a tombstone under the same dot, and nothing else. */
#include "test.h"
#include "crdt.h"

#define WALL UINT64_C(1700000000000)

static uint8_t bytes[4096];

static struct slice spell(const struct crdt_object *object)
{
    struct writer out = writer_over(bytes, sizeof(bytes));

    assert_int_equal(crdt_object_encode(object, &out), STATUS_OK);
    assert_int_equal(out.size, crdt_object_size(object));
    return writer_done(&out);
}

/* Adds a value beside what is there. */
static void add(struct crdt_object *object, uint64_t actor, uint64_t stamp, const char *body,
                uint64_t expires)
{
    const struct crdt_context none = {0};
    const struct crdt_value value = {
        .kind = CRDT_VALUE, .expires = expires, .body = slice_text(body)};

    assert_int_equal(crdt_object_write(object, &none, actor, stamp, &value), STATUS_OK);
}

TEST(test_an_object_is_gone_with_its_last_value)
{
    struct crdt_object object;

    crdt_object_clear(&object);
    assert_true(crdt_object_gone(&object) == 1);
    add(&object, 7, 9, "hi", WALL);
    add(&object, 7, 10, "ho", WALL + 5);
    assert_true(crdt_object_gone(&object) == WALL + 5);
    assert_false(crdt_object_is_dead(&object, WALL + 4));
    assert_true(crdt_object_is_dead(&object, WALL + 5));
    add(&object, 7, 11, "stays", 0);
    assert_true(crdt_object_gone(&object) == UINT64_MAX);
}

TEST(test_an_expiry_costs_six_bytes_behind_the_kind)
{
    const uint8_t expected[] = {0x93, 0, 0,    0, 0, 0, 7, 0, 0, 0, 0,   0,  0,
                                0,    9, 0x81, 1, 2, 3, 4, 5, 6, 0, 'h', 'i'};
    struct crdt_object object, again;
    struct slice spelled;

    crdt_object_clear(&object);
    add(&object, 7, 9, "hi", UINT64_C(0x010203040506));
    spelled = spell(&object);
    assert_int_equal(spelled.size, sizeof(expected));
    assert_memory_equal(spelled.data, expected, sizeof(expected));
    assert_int_equal(crdt_object_decode(spelled, &again), STATUS_OK);
    assert_true(again.values[0].expires == UINT64_C(0x010203040506));
    assert_int_equal(again.values[0].kind, CRDT_VALUE);
    /* The long shape, and heads, and the largest expiry there is. */
    add(&object, 7, 10, "ho", CRDT_EXPIRES_MAX);
    assert_int_equal(crdt_object_decode(spell(&object), &again), STATUS_OK);
    assert_true(again.values[1].expires == CRDT_EXPIRES_MAX);
    crdt_object_strip(&object);
    assert_int_equal(crdt_object_decode_head(spell(&object), &again), STATUS_OK);
    assert_true(again.values[0].expires == UINT64_C(0x010203040506));
    assert_int_equal(again.values[1].body_size, 2);
}

TEST(test_never_has_one_spelling)
{
    const uint8_t zero[] = {1, 0, 0, 0,    0, 0, 0, 0, 7, 0, 0, 0,   0,  0,
                            0, 0, 9, 0x81, 0, 0, 0, 0, 0, 0, 0, 'h', 'i'};
    const uint8_t cut[] = {1, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 9, 0x81, 0, 0, 1};
    struct crdt_object object;

    assert_int_equal(crdt_object_decode(slice_of(zero, sizeof(zero)), &object), STATUS_BAD);
    assert_int_equal(crdt_object_decode(slice_of(cut, sizeof(cut)), &object), STATUS_BAD);
}

TEST(test_at_its_expiry_a_value_is_a_tombstone)
{
    struct crdt_object object;
    struct hash16 digest;
    uint16_t winner, order[OBJECT_VALUES_MAX];

    crdt_object_clear(&object);
    add(&object, 1, 10, "stays", 0);
    add(&object, 2, 20, "goes", WALL);
    digest = crdt_object_digest(&object);
    assert_int_equal(crdt_object_expire(&object, WALL - 1), 0);
    assert_true(crdt_object_winner(&object, &winner));
    assert_int_equal(object.values[winner].stamp, 20);
    assert_true(crdt_value_is_live(&object, &object.values[1], WALL - 1));
    assert_false(crdt_value_is_live(&object, &object.values[1], WALL));
    assert_int_equal(crdt_object_expire(&object, WALL), 1);
    assert_int_equal(crdt_object_expire(&object, WALL), 0);
    assert_true(crdt_object_winner(&object, &winner));
    assert_int_equal(object.values[winner].stamp, 10);
    assert_int_equal(crdt_object_siblings(&object, order), 2);
    assert_int_equal(crdt_object_live_count(&object), 1);
    assert_int_equal(object.values[1].kind, CRDT_TOMBSTONE);
    assert_int_equal(object.values[1].body.size, 0);
    assert_int_equal(object.values[1].body_size, 0);
    assert_memory_equal(digest.bytes, crdt_object_digest(&object).bytes, 16);
}

TEST(test_expired_is_as_dead_as_deleted)
{
    struct crdt_object object;
    const struct crdt_value tombstone = {.kind = CRDT_TOMBSTONE};

    crdt_object_clear(&object);
    assert_true(crdt_object_is_dead(&object, 0));
    add(&object, 1, 10, "a", WALL);
    add(&object, 2, 20, "b", WALL + 5);
    assert_false(crdt_object_is_dead(&object, WALL));
    assert_true(crdt_object_is_dead(&object, WALL + 5));
    add(&object, 3, 30, "c", 0);
    assert_false(crdt_object_is_dead(&object, UINT64_MAX));
    assert_int_equal(crdt_object_write(&object, NULL, 4, 40, &tombstone), STATUS_OK);
    assert_true(crdt_object_is_dead(&object, 0));
    assert_false(crdt_value_is_live(&object, &object.values[0], 0));
}

/* Two owners, one of which has dropped the bytes: no damage, no repair, and the join is the same
 * whoever starts. */
TEST(test_a_copy_without_its_bytes_is_the_same_copy)
{
    const uint8_t seed[HASH_SEED_SIZE] = {1};
    struct crdt_object full, bare, joined;
    struct slice spelled;
    uint8_t room[4096];

    crdt_object_clear(&full);
    add(&full, 1, 10, "a", WALL);
    add(&full, 2, 20, "b", 0);
    crdt_object_copy(&bare, &full);
    assert_int_equal(crdt_object_expire(&bare, WALL), 1);
    assert_memory_equal(crdt_object_fingerprint(seed, slice_text("k"), &full).bytes,
                        crdt_object_fingerprint(seed, slice_text("k"), &bare).bytes, 16);
    assert_true(crdt_object_dominates(&full, &bare));
    assert_true(crdt_object_dominates(&bare, &full));
    crdt_object_copy(&joined, &full);
    assert_int_equal(crdt_object_merge(&joined, &bare), STATUS_OK);
    spelled = spell(&joined);
    memcpy(room, spelled.data, spelled.size);
    spelled.data = room;
    assert_true(slice_equal(spelled, spell(&bare)));
    crdt_object_copy(&joined, &bare);
    assert_int_equal(crdt_object_merge(&joined, &full), STATUS_OK);
    assert_true(slice_equal(spelled, spell(&joined)));
    assert_int_equal(crdt_object_decode(spelled, &joined), STATUS_OK);
    assert_true(joined.values[0].expires == WALL);
}

TEST(test_other_contents_under_one_dot_stay_damage)
{
    struct crdt_object a, b;

    crdt_object_clear(&a);
    add(&a, 1, 10, "a", WALL);
    crdt_object_clear(&b);
    add(&b, 1, 10, "a", WALL + 1); /* an expiry that each owner chose by itself */
    assert_int_equal(crdt_object_merge(&a, &b), STATUS_CORRUPT);
    crdt_object_clear(&b);
    add(&b, 1, 10, "b", WALL);
    assert_int_equal(crdt_object_merge(&a, &b), STATUS_CORRUPT);
    /* A tombstone without that expiry is another write. */
    crdt_object_copy(&b, &a);
    assert_int_equal(crdt_object_expire(&b, WALL), 1);
    b.values[0].expires = 0;
    assert_int_equal(crdt_object_merge(&a, &b), STATUS_CORRUPT);
    crdt_object_clear(&a);
    add(&a, 1, 10, "a", 0);
    assert_int_equal(crdt_object_merge(&a, &b), STATUS_CORRUPT);
}

/* What a new value discarded does not return when the new one expires, whatever arrives late. */
TEST(test_no_older_value_returns)
{
    struct crdt_object owner, late;
    const struct crdt_value next = {
        .kind = CRDT_VALUE, .expires = WALL, .body = slice_text("short")};
    uint16_t winner;

    crdt_object_clear(&owner);
    add(&owner, 1, 10, "old", 0);
    crdt_object_copy(&late, &owner);
    assert_int_equal(crdt_object_write(&owner, NULL, 2, 20, &next), STATUS_OK);
    assert_int_equal(crdt_object_expire(&owner, WALL), 1);
    assert_int_equal(crdt_object_merge(&owner, &late), STATUS_OK);
    assert_true(crdt_object_winner(&owner, &winner));
    assert_int_equal(owner.values[winner].kind, CRDT_TOMBSTONE);
    assert_int_equal(owner.value_count, 1);
}

/* --- typed rows: a removal with a date stands beside their values (docs/internals/types.md#expiry)
 */

static struct crdt_object rows[3];
static uint8_t rooms[16][CRDT_UPDATE_ROOM];
static unsigned rooms_used;

static enum status update(unsigned at, enum crdt_kind type, uint64_t ms, uint64_t expires)
{
    static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct crdt_update change = {.type = type, .wall_ms = ms, .expires = expires};
    uint64_t stamp = crdt_stamp_of(ms), last = crdt_object_stamp_max(&rows[at]);
    struct dot dot = {at + 1, stamp > last ? stamp : last + 1};

    if (type == CRDT_COUNTER)
        change.arg = slice_of(one, 8);
    return crdt_object_update(&rows[at], NULL, &dot, &change, rooms[rooms_used++ % 16]);
}

static void merge(unsigned into, unsigned from)
{
    assert_int_equal(crdt_object_merge(&rows[into], &rows[from]), STATUS_OK);
}

static int64_t count_at(unsigned at, uint64_t ms)
{
    struct crdt_object seen;
    int64_t value;

    crdt_object_copy(&seen, &rows[at]);
    (void)crdt_object_expire(&seen, ms);
    assert_int_equal(crdt_counter_value(&seen, &value), STATUS_OK);
    return value;
}

static void rows_clear(void)
{
    for (unsigned i = 0; i < 3; i++)
        crdt_object_clear(&rows[i]);
}

/* All owners' totals go at once, with what was counted meanwhile; then it begins at nothing. */
TEST(test_a_counter_ends_as_a_whole)
{
    rows_clear();
    assert_int_equal(update(0, CRDT_END, WALL, WALL + 10), STATUS_MISSING);
    assert_int_equal(update(0, CRDT_COUNTER, WALL, 0), STATUS_OK);
    assert_int_equal(update(1, CRDT_COUNTER, WALL, 0), STATUS_OK);
    merge(0, 1);
    assert_int_equal(update(0, CRDT_END, WALL + 1, WALL + 10), STATUS_OK);
    merge(1, 0);
    assert_int_equal(update(1, CRDT_COUNTER, WALL + 2, 0), STATUS_OK);
    merge(0, 1);
    assert_int_equal(count_at(0, WALL + 9), 3);
    assert_int_equal(count_at(0, WALL + 10), 0);
    assert_true(crdt_object_is_dead(&rows[0], WALL + 10));
    assert_false(crdt_object_is_dead(&rows[0], WALL + 9));
    assert_int_equal(update(1, CRDT_COUNTER, WALL + 11, 0), STATUS_OK);
    merge(0, 1);
    assert_int_equal(count_at(0, WALL + 1000), 1);
    assert_int_equal(rows[0].value_count, 1); /* the old end went too */
}

/* A change that is still on its way when the time is over does not live on with the next time. */
TEST(test_the_next_time_revives_nothing)
{
    rows_clear();
    assert_int_equal(update(0, CRDT_COUNTER, WALL, 0), STATUS_OK);
    assert_int_equal(update(0, CRDT_END, WALL, WALL + 10), STATUS_OK);
    merge(1, 0);
    assert_int_equal(update(1, CRDT_COUNTER, WALL + 9, 0), STATUS_OK);
    assert_int_equal(update(0, CRDT_COUNTER, WALL + 11, 0), STATUS_OK);
    assert_int_equal(update(0, CRDT_END, WALL + 11, WALL + 20), STATUS_OK);
    merge(0, 1);
    assert_int_equal(count_at(0, WALL + 12), 1);
    merge(1, 0);
    assert_int_equal(update(1, CRDT_COUNTER, WALL + 13, 0), STATUS_OK);
    assert_int_equal(count_at(1, WALL + 14), 2);
    assert_int_equal(count_at(1, WALL + 20), 0);
}

/* A later time counts for all that had not ended, also for what it has not seen. */
TEST(test_the_newest_time_counts)
{
    rows_clear();
    assert_int_equal(update(0, CRDT_COUNTER, WALL, 0), STATUS_OK);
    assert_int_equal(update(0, CRDT_END, WALL, WALL + 10), STATUS_OK);
    merge(1, 0);
    assert_int_equal(update(1, CRDT_COUNTER, WALL + 1, 0), STATUS_OK);
    assert_int_equal(update(0, CRDT_END, WALL + 2, 0), STATUS_OK); /* for ever */
    merge(0, 1);
    assert_int_equal(count_at(0, WALL + 10), 2);
    merge(1, 0);
    assert_int_equal(update(1, CRDT_END, WALL + 3, WALL + 5), STATUS_OK);
    merge(0, 1);
    assert_int_equal(count_at(0, WALL + 5), 0);
}

/* Who counts while somebody else sets the time is in time; who counts later loses nothing. */
TEST(test_changes_beside_an_end)
{
    rows_clear();
    assert_int_equal(update(0, CRDT_COUNTER, WALL, 0), STATUS_OK);
    assert_int_equal(update(0, CRDT_END, WALL, WALL + 10), STATUS_OK);
    assert_int_equal(update(1, CRDT_COUNTER, WALL + 1, 0), STATUS_OK);
    assert_int_equal(update(2, CRDT_COUNTER, WALL + 11, 0), STATUS_OK);
    merge(0, 1);
    merge(0, 2);
    assert_int_equal(count_at(0, WALL + 9), 3);
    assert_int_equal(count_at(0, WALL + 11), 1);
    rows_clear();
    assert_int_equal(update(2, CRDT_SET, WALL, 0), STATUS_OK);
    assert_int_equal(update(2, CRDT_END, WALL, WALL + 10), STATUS_TYPE);
}
