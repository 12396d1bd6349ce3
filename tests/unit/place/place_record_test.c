/* place_record_test.c: of two records one is the newer, and what decides owners is told apart. */
#include "place_fixture.h"
#include "place_private.h"

TEST(test_records_that_differ_anywhere_have_an_order)
{
    struct place_record records[6];

    for (unsigned i = 0; i < 6; i++)
        records[i] = fixture_record(1);
    records[1].stamp = 2;
    records[2].by = 2;
    records[3].weight = 512;
    records[4].state = records[5].state = PLACE_WEIGHING;
    records[5].has_labels_next = true;
    for (unsigned i = 0; i < 6; i++)
        for (unsigned k = 0; k < 6; k++)
            assert_int_equal(place_is_newer(&records[i], &records[k]) +
                                 place_is_newer(&records[k], &records[i]),
                             i != k);
    assert_true(place_is_newer(&records[1], &records[2]));
}

TEST(test_what_decides_owners_is_of_the_layout)
{
    struct place_cache *cache = place_cache_new(0);
    struct place *place = fixture_place(cache, 1);
    struct place_record record = fixture_record(1), other = record;

    record.state = other.state = PLACE_WEIGHING;
    other.stamp = 7;
    assert_true(place_record_hash(place, &record, false) ==
                place_record_hash(place, &other, false));
    assert_true(place_record_hash(place, &record, true) != place_record_hash(place, &other, true));
    other.has_labels_next = true;
    other.zone_next = fixture_label("zone", 1);
    assert_true(place_record_hash(place, &record, false) !=
                place_record_hash(place, &other, false));
    record = other = fixture_record(1);
    other.life = 1;
    assert_true(place_record_hash(place, &record, false) !=
                place_record_hash(place, &other, false));
    place_delete(place);
    place_cache_delete(cache);
}

TEST(test_only_who_weighs_has_labels_to_come)
{
    struct place_record record = fixture_record(1);

    assert_true(place_record_is_valid(&record));
    record.has_labels_next = true;
    assert_false(place_record_is_valid(&record));
    record.state = PLACE_WEIGHING;
    assert_true(place_record_is_valid(&record));
    assert_true(place_may_step(PLACE_WEIGHING) && place_may_step(PLACE_GONE));
    assert_false(place_may_step(PLACE_ACTIVE));
}
