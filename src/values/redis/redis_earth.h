/* redis_earth.h: places on earth as numbers of 52 bits, latitude and longitude in turns: what lies
 * near each other has near numbers, in cells that are halved at each step. */
#ifndef GOSSAMER_REDIS_EARTH_H
#define GOSSAMER_REDIS_EARTH_H

#include <stdbool.h>
#include <stdint.h>

#define EARTH_STEPS 26u /* of a place */
#define EARTH_LATITUDE_MAX 85.05112878
#define EARTH_LONGITUDE_MAX 180.0
#define EARTH_CELLS 9u

struct earth_place {
    double longitude, latitude; /* degrees */
};
/* The area of a search: a circle or a box around the center, in metres, or a polygon. */
struct earth_shape {
    struct earth_place center;
    bool is_box;
    double radius, width, height;
    const struct earth_place *vertices; /* borrowed */
    uint32_t vertex_count;              /* 0: it is no polygon */
};
/* Numbers from `from` on that are less than `to`. */
struct earth_cell {
    uint64_t from, to;
};

/* earth_number is the number of a place whose latitude has a bound, earth_place that of a number:
 * the middle of its cell. */
uint64_t earth_number(struct earth_place place, double latitude_max);
struct earth_place earth_place_of(uint64_t number);
double earth_distance(struct earth_place a, struct earth_place b);
/* Returns the direction of the sum of the places' unit vectors. */
struct earth_place earth_centroid(const struct earth_place *places, uint32_t count);
/* earth_holds tells whether a place lies in a shape, and how far from its middle. */
bool earth_holds(const struct earth_shape *shape, struct earth_place place, double *distance);
/* earth_cells finds the cells that cover a shape, and returns how many: the middle one first. */
unsigned earth_cells(const struct earth_shape *shape, struct earth_cell cells[EARTH_CELLS]);

#endif
