/* place_space_test.c: settings of namespaces: one list whatever the order, and what follows from
 * it. */
#include "place_fixture.h"

static const uint8_t seed[HASH_SEED_SIZE] = "a seed of 16 by";

static struct space_record record_of(const char *name, uint64_t stamp, uint64_t by)
{
    struct space_record record = {.name_size = (uint8_t)strlen(name), .stamp = stamp, .by = by};

    memcpy(record.name, name, strlen(name));
    return record;
}

/* Eight records of one name, of which no two are equal. */
static struct space_record variant(unsigned number)
{
    struct space_record record = record_of("app", number & 1 ? 2 : 1, number & 2 ? 9 : 8);

    record.settings.set = SPACE_TTL;
    record.settings.ttl_ms = number & 4 ? 5000 : 0;
    return record;
}

/* The number of replicas has a last writer of its own: whatever was set last of either stays. */
TEST(test_replicas_are_not_taken_back)
{
    struct space_record records[4] = {record_of("app", 5, 8), record_of("app", 6, 8),
                                      record_of("app", 9, 9), record_of("app", 7, 9)};
    uint64_t digest = 0;

    for (unsigned i = 0; i < 2; i++) {
        records[i].settings =
            (struct space_settings){.set = SPACE_REPLICAS, .replicas = (uint8_t)(i + 1)};
        records[i].replicas_stamp = records[i].stamp;
    }
    records[2].settings = (struct space_settings){.set = SPACE_TTL, .ttl_ms = 5000};
    records[3].is_deleted = true;
    for (unsigned i = 0; i < 256; i++) {
        const unsigned order[] = {i % 4, i / 4 % 4, i / 16 % 4, i / 64};
        struct place_spaces *spaces = place_spaces_new(seed);
        const struct space_record *end;
        unsigned mask = 0;

        for (unsigned k = 0; k < 4; k++) {
            enum status status = place_spaces_merge(spaces, &records[order[k]]);

            assert_true(status == STATUS_OK || status == STATUS_STALE);
            mask |= 1u << order[k];
        }
        end = place_spaces_find(spaces, slice_text("app"));
        if (mask == 15) {
            assert_int_equal(end->settings.set, SPACE_TTL | SPACE_REPLICAS);
            assert_int_equal(end->settings.replicas, 2);
            assert_false(end->is_deleted);
            assert_int_equal(place_spaces_replicas(spaces, slice_text("app")), 2);
            digest = digest ? digest : place_spaces_digest(spaces);
            assert_true(digest == place_spaces_digest(spaces));
        }
        place_spaces_delete(spaces);
    }
    assert_true(digest != 0);
}

/* Whether a namespace is strong goes with the replicas: who sets its time to live and has not heard
 * of it leaves it strong. Each change makes another version, and no old one comes back. */
TEST(test_what_is_strong_stays_so)
{
    struct place_cache *cache = place_cache_new(0);
    struct place *place = fixture_place(cache, 3);
    struct place_spaces *spaces = place_spaces_new(seed);
    struct space_record strong = record_of("app", 5, 8), brief = record_of("app", 9, 9),
                        plain = record_of("app", 12, 8);
    struct space_settings settings = {0};
    uint64_t before, now;

    strong.settings.set = SPACE_STRONG;
    strong.replicas_stamp = 5;
    brief.settings = (struct space_settings){
        .set = SPACE_TTL | SPACE_CONFLICT, .ttl_ms = 5000, .conflict = CONFLICT_LWW};
    plain.replicas_stamp = 12;
    assert_int_equal(place_spaces_merge(spaces, &brief), STATUS_OK);
    assert_int_equal(place_spaces_classes(spaces, place, &before), 1);
    assert_true(before == 0);
    assert_int_equal(place_spaces_merge(spaces, &strong), STATUS_OK);
    assert_true(place_spaces_is_strong(spaces, slice_text("app")));
    assert_false(place_spaces_is_strong(spaces, slice_text("other")));
    place_spaces_apply(spaces, slice_text("app"), &settings);
    assert_int_equal(settings.conflict, CONFLICT_STRONG);
    assert_true(settings.ttl_ms == 5000);
    assert_int_equal(place_spaces_classes(spaces, place, &before), 1); /* where it was */
    assert_true(before != 0);
    assert_int_equal(place_spaces_merge(spaces, &plain), STATUS_OK);
    assert_int_equal(place_spaces_merge(spaces, &strong), STATUS_STALE);
    assert_false(place_spaces_is_strong(spaces, slice_text("app")));
    assert_int_equal(place_spaces_classes(spaces, place, &now), 1);
    assert_true(now != 0 && now != before);
    place_spaces_delete(spaces);
    place_delete(place);
    place_cache_delete(cache);
}

TEST(test_any_order_ends_alike)
{
    uint64_t expected[512] = {0};

    for (unsigned i = 0; i < 512; i++) {
        const unsigned order[] = {i % 8, i / 8 % 8, i / 64};
        struct place_spaces *spaces = place_spaces_new(seed);
        unsigned mask = 0;

        for (unsigned k = 0; k < 3; k++) {
            struct space_record record = variant(order[k]);
            enum status status = place_spaces_merge(spaces, &record);

            assert_true(status == STATUS_OK || status == STATUS_STALE);
            assert_int_equal(place_spaces_merge(spaces, &record), STATUS_STALE);
            mask |= 1u << order[k];
        }
        assert_int_equal(place_spaces_count(spaces), 1);
        if (expected[mask] == 0)
            expected[mask] = place_spaces_digest(spaces);
        assert_true(expected[mask] == place_spaces_digest(spaces));
        place_spaces_delete(spaces);
    }
}

TEST(test_a_name_is_found_among_many)
{
    struct place_spaces *spaces = place_spaces_new(seed);
    char name[16];

    assert_true(place_spaces_digest(spaces) == 0);
    for (unsigned i = 0; i < NAMESPACES_MAX; i++) {
        struct space_record record;

        (void)snprintf(name, sizeof(name), "n%u", i * 7919 % NAMESPACES_MAX);
        record = record_of(name, i + 1, 1);
        assert_int_equal(place_spaces_merge(spaces, &record), STATUS_OK);
        assert_int_equal(place_spaces_find(spaces, slice_text(name))->stamp, i + 1);
    }
    struct space_record known = record_of("n0", 9000, 1);

    assert_false(place_spaces_has_room(spaces, slice_text("stranger")));
    assert_true(place_spaces_has_room(spaces, slice_text("n0")));
    assert_int_equal(place_spaces_merge(spaces, &known), STATUS_OK);
    assert_null(place_spaces_find(spaces, slice_text("stranger")));
    for (uint32_t i = 1; i < place_spaces_count(spaces); i++)
        assert_true(slice_compare(slice_of(place_spaces_at(spaces, i - 1)->name,
                                           place_spaces_at(spaces, i - 1)->name_size),
                                  slice_of(place_spaces_at(spaces, i)->name,
                                           place_spaces_at(spaces, i)->name_size)) < 0);
    place_spaces_delete(spaces);
}

static struct space_record gone_of(const char *name, uint64_t stamp)
{
    struct space_record record = record_of(name, stamp, 1);

    record.settings = (struct space_settings){0};
    record.is_deleted = true;
    return record;
}

/* Settings that were deleted take no place from others, however many there were. */
TEST(test_deleted_settings_leave_room)
{
    struct place_spaces *spaces = place_spaces_new(seed);
    char name[16];

    for (unsigned i = 0; i < NAMESPACES_MAX + 2 * NAMESPACES_GONE_MAX; i++) {
        struct space_record record, gone;

        (void)snprintf(name, sizeof(name), "n%u", i);
        record = record_of(name, 2 * i + 1, 1);
        gone = gone_of(name, 2 * i + 2);
        assert_true(place_spaces_has_room(spaces, slice_text(name)));
        assert_int_equal(place_spaces_merge(spaces, &record), STATUS_OK);
        if (i % 8 == 0)
            continue; /* it stays */
        assert_int_equal(place_spaces_merge(spaces, &gone), STATUS_OK);
        assert_int_equal(place_spaces_merge(spaces, &record), STATUS_STALE);
    }
    place_spaces_delete(spaces);
}

/* More deletions than are remembered, in three orders: the first ones are forgotten by all alike,
 * and what is told of them again changes nothing. */
TEST(test_deletions_are_forgotten_alike)
{
    enum { COUNT = NAMESPACES_GONE_MAX + 50 };
    uint64_t digests[3];

    for (unsigned order = 0; order < 3; order++) {
        struct place_spaces *spaces = place_spaces_new(seed);

        for (unsigned i = 0; i < 2 * COUNT; i++) {
            unsigned at = order == 0   ? i % COUNT
                          : order == 1 ? COUNT - 1 - i % COUNT
                                       : i * 7 % COUNT;
            struct space_record gone;
            char name[16];

            (void)snprintf(name, sizeof(name), "n%u", at);
            gone = gone_of(name, at + 1);
            assert_true(place_spaces_merge(spaces, &gone) != STATUS_FULL);
        }
        assert_int_equal(place_spaces_count(spaces), NAMESPACES_GONE_MAX);
        assert_null(place_spaces_find(spaces, slice_text("n49")));
        assert_non_null(place_spaces_find(spaces, slice_text("n50")));
        digests[order] = place_spaces_digest(spaces);
        assert_true(digests[order] == digests[0]);
        place_spaces_delete(spaces);
    }
}

TEST(test_what_is_not_set_is_that_of_the_default)
{
    struct place_spaces *spaces = place_spaces_new(seed);
    struct space_record defaults = record_of("_default", 1, 1), app = record_of("app", 1, 1);
    const struct space_settings built_in = {.set = SPACE_ALL,
                                            .replicas = 3,
                                            .consistency = 2,
                                            .conflict = CONFLICT_SIBLINGS,
                                            .balance = BALANCE_HCL,
                                            .sloppy = SLOPPY_YES};
    struct space_settings settings = built_in;

    place_spaces_apply(spaces, slice_text("app"), &settings);
    assert_int_equal(settings.conflict, CONFLICT_SIBLINGS);
    defaults.settings = (struct space_settings){
        .set = SPACE_CONFLICT | SPACE_TTL, .conflict = CONFLICT_LWW, .ttl_ms = 9000};
    app.settings =
        (struct space_settings){.set = SPACE_TTL | SPACE_CONSISTENCY | SPACE_BALANCE | SPACE_QUOTA,
                                .consistency = 1,
                                .balance = BALANCE_RR,
                                .quota = 1u << 20};
    assert_int_equal(place_spaces_merge(spaces, &defaults), STATUS_OK);
    assert_int_equal(place_spaces_merge(spaces, &app), STATUS_OK);
    place_spaces_apply(spaces, slice_text("app"), &settings);
    assert_int_equal(settings.replicas, 3);
    assert_int_equal(settings.consistency, 1);
    assert_int_equal(settings.conflict, CONFLICT_LWW);
    assert_int_equal(settings.balance, BALANCE_RR);
    assert_true(settings.quota == 1u << 20);
    assert_true(settings.ttl_ms == 0); /* set for app, though to nothing */
    place_spaces_apply(spaces, slice_text("other"), &settings);
    assert_true(settings.ttl_ms == 9000);
    app = record_of("app", 2, 1); /* deleted: the defaults again */
    app.is_deleted = true;
    assert_int_equal(place_spaces_merge(spaces, &app), STATUS_OK);
    settings = built_in;
    place_spaces_apply(spaces, slice_text("app"), &settings);
    assert_true(settings.ttl_ms == 9000);
    assert_int_equal(settings.consistency, 2);
    assert_true(settings.quota == 0);
    place_spaces_delete(spaces);
}
