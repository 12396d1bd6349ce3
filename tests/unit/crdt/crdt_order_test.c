/* crdt_order_test.c: rows of keys with one order: the last version stays, promises rise, and
 * clients see a revision that only changes change. */
#include "test.h"
#include "crdt.h"

#define BALLOT(n) (crdt_stamp_of(1000 + (n)))

/* Puts a value into an open object, and makes it the row of a version. */
static void row(struct crdt_object *object, struct crdt_order *order, const char *text,
                uint64_t version, uint8_t room[META_SIZE_MAX])
{
    const struct crdt_value value = {
        .kind = CRDT_VALUE, .meta = slice_text("meta"), .body = slice_text(text)};

    crdt_object_clear(object);
    assert_int_equal(crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, version, &value), STATUS_OK);
    order->revision = version;
    crdt_order_close(object, order, version, room);
}

static void encode(const struct crdt_object *object, struct writer *out)
{
    assert_int_equal(crdt_object_encode(object, out), STATUS_OK);
}

TEST(test_the_last_version_stays)
{
    static uint8_t rooms[2][META_SIZE_MAX], bytes[256];
    struct crdt_object older, newer, merged;
    struct crdt_order order = {0};
    struct writer out = writer_over(bytes, sizeof(bytes));

    row(&older, &order, "old", BALLOT(1) + 3, rooms[0]);
    row(&newer, &order, "new", BALLOT(2) + 1, rooms[1]);
    crdt_order_promise(&older, BALLOT(3));
    crdt_object_copy(&merged, &older);
    assert_int_equal(crdt_object_merge(&merged, &newer), STATUS_OK);
    assert_int_equal(crdt_order_version(&merged), BALLOT(2) + 1);
    assert_int_equal(crdt_order_promised(&merged), BALLOT(3));
    encode(&merged, &out);
    assert_int_equal(crdt_object_decode(writer_done(&out), &newer), STATUS_OK);
    crdt_order_open(&newer, &order);
    assert_int_equal(newer.value_count, 1);
    assert_true(slice_equal(newer.values[0].body, slice_text("new")));
    assert_true(slice_equal(newer.values[0].meta, slice_text("meta")));
}

TEST(test_a_row_that_never_was_can_promise)
{
    struct crdt_object object;
    struct crdt_order order;
    uint8_t bytes[64];
    struct writer out = writer_over(bytes, sizeof(bytes));

    crdt_object_clear(&object);
    assert_int_equal(crdt_order_promised(&object), 0);
    crdt_order_promise(&object, BALLOT(1));
    crdt_order_promise(&object, BALLOT(2));
    encode(&object, &out);
    assert_int_equal(crdt_object_decode(writer_done(&out), &object), STATUS_OK);
    assert_int_equal(crdt_order_promised(&object), BALLOT(2));
    assert_true(crdt_object_is_dead(&object, 0));
    assert_false(crdt_object_is_wide(&object, 1));
    crdt_order_open(&object, &order);
    assert_int_equal(order.version, 1);
}

TEST(test_a_row_knows_the_latest_token_of_its_lock)
{
    static uint8_t room[META_SIZE_MAX];
    struct crdt_object object;
    struct crdt_order order = {.fence = {7, 1234}}, again;

    row(&object, &order, "x", BALLOT(1) + 1, room);
    crdt_order_open(&object, &again);
    assert_int_equal(again.fence.actor, 7);
    assert_int_equal(again.fence.stamp, 1234);
    assert_true(slice_equal(object.values[0].meta, slice_text("meta")));
}

/* Writing down again what is there changes no tag. */
TEST(test_a_revision_outlives_its_version)
{
    static uint8_t room[META_SIZE_MAX], again[META_SIZE_MAX];
    struct crdt_object object;
    struct crdt_order order = {0};

    row(&object, &order, "x", BALLOT(1) + 1, room);
    crdt_order_open(&object, &order);
    crdt_order_close(&object, &order, BALLOT(5) + 1, again);
    assert_int_equal(crdt_order_version(&object), BALLOT(5) + 1);
    crdt_object_strip(&object);
    assert_int_equal(crdt_object_expire(&object, 1), 0);
    assert_int_equal(object.values[0].stamp, BALLOT(1) + 1);
    assert_int_equal(object.values[0].meta.size, 4);
}

TEST(test_operations_are_found_until_nobody_repeats_them)
{
    static uint8_t room[META_SIZE_MAX];
    struct crdt_object object;
    struct crdt_order order = {0};

    for (uint64_t i = 1; i <= CRDT_ONCE_MAX + 1; i++)
        crdt_order_note(&order, &(struct crdt_once){.id = {7, BALLOT(i)}, .revision = i});
    row(&object, &order, "x", BALLOT(9), room);
    crdt_order_open(&object, &order);
    assert_null(crdt_order_find(&order, &(struct dot){7, BALLOT(1)}));
    assert_int_equal(crdt_order_forgot(&order, 7), BALLOT(1));
    assert_int_equal(crdt_order_forgot(&order, 8), 0);
    assert_int_equal(crdt_order_find(&order, &(struct dot){7, BALLOT(2)})->revision, 2);
    assert_null(crdt_order_find(&order, &(struct dot){8, BALLOT(2)}));
    crdt_order_note(&order, &(struct crdt_once){.id = {7, crdt_stamp_of(10000000)}});
    assert_int_equal(order.count, 1);
}

/* They are in every write of the value, so they have to be short. */
TEST(test_names_of_operations_take_turns_in_little_room)
{
    static uint8_t room[META_SIZE_MAX];
    struct crdt_object object;
    struct crdt_order order = {0}, again;
    uint64_t now = crdt_stamp_of(1790000000000);

    for (uint64_t i = 0; i < CRDT_ONCE_MAX; i++)
        crdt_order_note(&order, &(struct crdt_once){.id = {UINT64_MAX - i % 3, now + i * i * 65536},
                                                    .revision = now + 2 * i,
                                                    .is_created = i == 3,
                                                    .has_number = i == 4,
                                                    .number = -5,
                                                    .answers = slice_text(i == 31 ? "ok" : "")});
    order.done[9].id.stamp = 1; /* a clock that was far behind */
    order.done[10].id.stamp = CRDT_STAMP_MAX;
    row(&object, &order, "x", now + 64, room);
    assert_in_range(object.values[0].meta.size, 1, 300);
    crdt_order_open(&object, &again);
    assert_int_equal(again.count, CRDT_ONCE_MAX);
    assert_true(slice_equal(object.values[0].meta, slice_text("meta")));
    for (unsigned i = 0; i < CRDT_ONCE_MAX; i++) {
        assert_int_equal(again.done[i].id.actor, order.done[i].id.actor);
        assert_int_equal(again.done[i].id.stamp, order.done[i].id.stamp);
        assert_int_equal(again.done[i].revision, order.done[i].revision);
        assert_int_equal(again.done[i].is_created, i == 3);
        assert_int_equal(again.done[i].number, i == 4 ? -5 : 0);
        assert_true(slice_equal(again.done[i].answers, order.done[i].answers));
    }
}

TEST(test_names_of_the_first_rows_are_read)
{
    uint8_t room[META_SIZE_MAX];
    struct writer meta = writer_over(room, sizeof(room));
    struct crdt_object object = {.entry_count = 1, .value_count = 1};
    struct crdt_order order;
    const uint64_t numbers[] = {BALLOT(1) + 1, 7, BALLOT(1), BALLOT(1) + 1};

    write_u64(&meta, numbers[0]);
    write_u8(&meta, 2);
    for (unsigned i = 0; i < 2; i++) {
        for (unsigned k = 1; k < 4; k++)
            write_u64(&meta, numbers[k] + i);
        write_u8(&meta, 1); /* created */
    }
    write_u64(&meta, 5);
    write_u8(&meta, 0);
    write_slice(&meta, slice_text("meta"));
    object.values[0] = (struct crdt_value){.actor = CRDT_ORDER_ACTOR,
                                           .stamp = BALLOT(2),
                                           .kind = CRDT_VALUE,
                                           .meta = writer_done(&meta)};
    crdt_order_open(&object, &order);
    assert_int_equal(order.count, 2);
    assert_int_equal(crdt_order_find(&order, &(struct dot){8, BALLOT(1) + 1})->revision,
                     BALLOT(1) + 2);
    assert_true(order.done[1].is_created);
    assert_int_equal(order.forgotten, 5);
    assert_true(slice_equal(object.values[0].meta, slice_text("meta")));
}

/* Of the actors that are not known by name any more the latest counts, for whoever it was. */
TEST(test_what_was_forgotten_is_known_by_actor)
{
    static uint8_t room[META_SIZE_MAX];
    struct crdt_object object;
    struct crdt_order order = {0};

    for (uint64_t i = 0; i < CRDT_ONCE_MAX + CRDT_FORGOT_MAX + 1; i++)
        crdt_order_note(&order, &(struct crdt_once){.id = {1 + i, BALLOT(100 - i)}});
    row(&object, &order, "x", BALLOT(1), room);
    assert_int_equal(crdt_order_latest(&object), BALLOT(100));
    crdt_order_open(&object, &order);
    assert_int_equal(order.forgot_count, CRDT_FORGOT_MAX);
    assert_int_equal(crdt_order_forgot(&order, 1), BALLOT(100));
    assert_int_equal(crdt_order_forgot(&order, 99), BALLOT(93));
}

/* Of siblings the newest is left, counts of all are added up. Whoever repeats such a write is told
 * that it was made, or that nobody knows. */
TEST(test_a_key_begins_with_what_was_written_before)
{
    static uint8_t room[CRDT_UPDATE_ROOM], rooms[2][CRDT_UPDATE_ROOM];
    static const uint8_t two[8] = {0, 0, 0, 0, 0, 0, 0, 2};
    const struct crdt_update count = {.type = CRDT_COUNTER, .arg = slice_of(two, sizeof(two))};
    const struct crdt_value values[] = {{.kind = CRDT_VALUE, .body = slice_text("old")},
                                        {.kind = CRDT_VALUE, .body = slice_text("new")}};
    const struct crdt_context none = {0};
    struct crdt_object object;
    struct crdt_order order;
    int64_t sum;

    crdt_object_clear(&object);
    assert_false(crdt_order_is_before(&object));
    for (uint64_t i = 0; i < 2; i++)
        assert_int_equal(crdt_object_write(&object, &none, 9 - i, 100 + i, &values[i]), STATUS_OK);
    crdt_order_promise(&object, BALLOT(1));
    assert_true(crdt_order_is_before(&object));
    crdt_order_adopt(&object, &order, BALLOT(1) + 1, room);
    assert_int_equal(object.value_count, 1);
    assert_true(slice_equal(object.values[0].body, slice_text("new")));
    assert_int_equal(crdt_order_find(&order, &(struct dot){8, 101})->revision, BALLOT(1) + 1);
    crdt_order_close(&object, &order, BALLOT(1) + 1, rooms[0]);
    assert_false(crdt_order_is_before(&object));

    crdt_object_clear(&object);
    for (uint64_t i = 0; i < 2; i++)
        assert_int_equal(
            crdt_object_update(&object, NULL, &(struct dot){8 + i, 100 + i}, &count, rooms[i]),
            STATUS_OK);
    crdt_order_adopt(&object, &order, BALLOT(1) + 1, room);
    assert_int_equal(crdt_counter_value(&object, &sum), STATUS_OK);
    assert_int_equal(sum, 4);
    assert_int_equal(crdt_order_forgot(&order, 9), 101);
}

TEST(test_operations_that_are_over_are_forgotten)
{
    struct crdt_order order = {0};

    for (uint64_t i = 1; i <= 6; i++)
        crdt_order_note(&order, &(struct crdt_once){.id = {7 + i % 2, BALLOT(i)}});
    crdt_order_over(&order, 7, BALLOT(6));
    assert_int_equal(order.count, 4);
    assert_non_null(crdt_order_find(&order, &(struct dot){7, BALLOT(6)}));
    assert_int_equal(crdt_order_forgot(&order, 7), BALLOT(4));
    assert_int_equal(crdt_order_forgot(&order, 8), 0);
}

/* Or what is known of another actor would count for all. */
TEST(test_nobody_makes_room_for_what_is_over)
{
    struct crdt_order order = {0};

    for (uint64_t actor = 1; actor <= CRDT_FORGOT_MAX + 1; actor++) {
        crdt_order_note(&order, &(struct crdt_once){.id = {actor, BALLOT(1)}});
        crdt_order_over(&order, actor, BALLOT(2));
    }
    assert_int_equal(order.count, 1);
    assert_int_equal(order.forgotten, 0);
}

TEST(test_long_answers_make_room_for_names)
{
    static uint8_t room[META_SIZE_MAX], answer[CRDT_ANSWERS_MAX / 2];
    struct crdt_object object;
    struct crdt_order order = {0};

    for (uint64_t i = 0; i < CRDT_ONCE_MAX; i++)
        crdt_order_note(&order,
                        &(struct crdt_once){.id = {7, BALLOT(i)},
                                            .answers = slice_of(answer, i == 0 ? CRDT_ANSWERS_SHORT
                                                                               : sizeof(answer))});
    row(&object, &order, "x", BALLOT(40), room);
    crdt_order_open(&object, &order);
    assert_int_equal(order.count, CRDT_ONCE_MAX);
    assert_int_equal(order.done[0].answers.size, CRDT_ANSWERS_SHORT);
    for (unsigned i = 1; i < CRDT_ONCE_MAX; i++)
        assert_int_equal(order.done[i].answers.size, i < CRDT_ONCE_MAX - 2 ? 0 : sizeof(answer));
}

/* 3,918 bytes are the most that a row without times has room for. */
TEST(test_times_fit_beside_the_largest_metadata)
{
    static uint8_t room[META_SIZE_MAX], meta[3918];
    const struct crdt_value value = {.kind = CRDT_VALUE, .meta = slice_of(meta, sizeof(meta))};
    struct crdt_order order = {.revision = BALLOT(40),
                               .fence = {1, 2},
                               .lock = {3, 4},
                               .time = 5,
                               .closed = 6,
                               .previous = {7, 8},
                               .purged = 9};
    struct crdt_object object;

    for (uint64_t actor = 1; actor <= CRDT_ONCE_MAX; actor++)
        crdt_order_note(&order, &(struct crdt_once){.id = {actor, BALLOT(actor)}});
    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, CRDT_SHOWN_ACTOR, 1, &value), STATUS_OK);
    crdt_order_close(&object, &order, BALLOT(40), room);
    crdt_order_open(&object, &order);
    assert_int_equal(object.values[0].meta.size, sizeof(meta));
    assert_int_equal(order.time + order.closed + order.previous.stamp + order.purged, 28);
    for (uint64_t actor = 1; actor <= CRDT_ONCE_MAX; actor++)
        assert_true(crdt_order_forgot(&order, actor) >= BALLOT(actor));
}

TEST(test_a_date_applies_to_one_revision)
{
    static uint8_t rooms[2][META_SIZE_MAX];
    static struct crdt_object object;
    struct crdt_order order = {.revision = BALLOT(900000)};

    crdt_order_date(&order, BALLOT(1), BALLOT(900000));
    assert_int_equal(order.date.stamp, 0);
    crdt_order_date(&order, BALLOT(1), BALLOT(60000));
    row(&object, &order, "first", BALLOT(900000), rooms[0]);
    crdt_order_open(&object, &order);
    assert_int_equal(object.values[0].changed, BALLOT(1));
    assert_int_equal(order.forgot_count, 0);
    /* An older release carries the dot along as a forgotten id. */
    order.forgot[order.forgot_count++] =
        (struct dot){UINT64_C(0xD47F000000000000) | BALLOT(900000), BALLOT(1)};
    row(&object, &order, "second", BALLOT(900001), rooms[1]);
    crdt_order_open(&object, &order);
    assert_int_equal(object.values[0].changed, BALLOT(900001));
    assert_int_equal(order.forgot_count, 0);
}

TEST(test_writes_that_keep_the_revision_keep_its_date)
{
    static uint8_t rooms[2][META_SIZE_MAX];
    static struct crdt_object object;
    struct crdt_order order = {.revision = BALLOT(1)};

    crdt_order_note(&order, &(struct crdt_once){.id = {7, BALLOT(5)}, .revision = BALLOT(1)});
    row(&object, &order, "value", BALLOT(1), rooms[0]);
    for (uint64_t i = 1; i <= 2 * CRDT_ONCE_MAX; i++) {
        crdt_order_open(&object, &order);
        assert_int_equal(object.values[0].changed, BALLOT(5));
        crdt_order_note(&order,
                        &(struct crdt_once){.id = {7, BALLOT(5 + i)}, .revision = BALLOT(1 + i)});
        crdt_order_close(&object, &order, BALLOT(1 + i), rooms[i % 2]);
    }
}
