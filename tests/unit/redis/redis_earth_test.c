/* redis_earth_test.c: numbers of places, and the cells around one. */
#include "redis_earth.h"
#include "test.h"

TEST(test_numbers_are_places)
{
    struct earth_place place = {13.361389, 38.115556}, near;

    assert_int_equal(earth_number(place, EARTH_LATITUDE_MAX), 3479099956230698);
    near = earth_place_of(3479099956230698);
    assert_true(earth_distance(place, near) < 1);
    assert_int_equal(earth_number(near, EARTH_LATITUDE_MAX), 3479099956230698);
}

/* Whatever lies in a shape lies in one of its cells, and in no two. */
TEST(test_cells_cover)
{
    static const double radii[] = {0, 1, 500, 30000, 800000, 4000000};

    for (unsigned i = 0; i < 20000; i++) {
        struct earth_shape shape = {
            .center = {(int)(i * 7919 % 340) - 170, (int)(i * 31 % 130) - 65},
            .radius = radii[i % 6]};
        struct earth_place place = {shape.center.longitude + (i % 100 - 50.0) * radii[i % 6] / 4e6,
                                    shape.center.latitude + (i % 77 - 38.0) * radii[i % 6] / 6e6};
        struct earth_cell cells[EARTH_CELLS];
        unsigned count = earth_cells(&shape, cells), found = 0;
        uint64_t number = earth_number(place, EARTH_LATITUDE_MAX);
        double distance;

        assert_in_range(count, 1, EARTH_CELLS);
        for (unsigned j = 0; j < count; j++)
            found += number >= cells[j].from && number < cells[j].to;
        assert_in_range(found, 0, 1);
        if (place.longitude < 180 && place.longitude > -180 && place.latitude < 85 &&
            place.latitude > -85 && earth_holds(&shape, place, &distance))
            assert_int_equal(found, 1);
    }
}
