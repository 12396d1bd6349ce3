/* Partitions and their classes: numbers, and who is in use. */
#include "place_fixture.h"

TEST(test_partition_is_the_first_bits)
{
    struct place_cache *cache = place_cache_new(0);
    struct place_config config = fixture_config(cache);
    struct place *place;

    config.partition_bits = 8;
    place = place_new(&config);
    assert_int_equal(place_partition_count(place), 256);
    assert_int_equal(place_partition(place, 0xabf0000000000000), 0xab);
    assert_int_equal(place_partition(place, 0xabffffffffffffff), 0xab);
    assert_int_equal(place_partition(place, 0xac00000000000000), 0xac);
    place_delete(place);
    config.partition_bits = 0;
    place = place_new(&config);
    assert_int_equal(place_partition(place, UINT64_MAX), 0);
    place_delete(place);
    place_cache_delete(cache);
}

/* A class has owners only while it is in use, as many as its number says, and is of the layout. */
TEST(test_classes_have_their_own_number_of_owners)
{
    struct place_cache *cache = place_cache_new(2);
    struct place *place = fixture_place(cache, 6);
    uint32_t plain = place_partition_count(place), first = place_class_first(place, 5);
    uint64_t layout = place_layout(place);
    struct place_owners owners;

    assert_int_equal(place_class(place, 3), 0); /* the cluster's own */
    assert_int_equal(place_class(place, 5), 5);
    owners = place_owners(place, first);
    assert_int_equal(owners.count, 0);
    assert_int_equal(place_partition_next(place, plain - 1), plain);
    place_classes(place, 1u << 5 | 1u << 1, 77);
    assert_int_not_equal(place_layout(place), layout);
    assert_int_equal(place_partition_count(place), first + place_class_count(place, 5));
    assert_int_equal(place_partitions_used(place), plain + 2 * place_class_count(place, 1));
    for (uint32_t p = 0; p < place_partition_count(place); p = place_partition_next(place, p)) {
        owners = place_owners(place, p);
        assert_int_equal(owners.base_count, p < plain ? 3 : p < first ? 1 : 5);
    }
    assert_int_equal(place_partition(place, place_prefix(place, UINT64_MAX, 5)),
                     place_partition_count(place) - 1);
    place_classes(place, 0, 78);
    assert_int_equal(place_partition_count(place), plain);
    place_delete(place);
    place_cache_delete(cache);
}
