/* redis_earth.c: places on earth (redis_earth.h). Sines differ between machines in their last bits;
 * they are for what is told, never for what is kept. */
#include "redis_earth.h"

#include <math.h>

#define EARTH_RADIUS 6372797.560856
#define EARTH_HALF 20037726.37 /* metres, of the equator */
#define RADIANS(degrees) ((degrees) * (M_PI / 180.0))
#define DEGREES(radians) ((radians) / (M_PI / 180.0))

/* A cell by its row and its column, of 2^steps each. */
struct earth_spot {
    uint32_t row, column;
    unsigned steps;
};

/* --- numbers */

static struct earth_spot earth_spot_of(struct earth_place place, double latitude_max,
                                       unsigned steps)
{
    double size = (double)(UINT64_C(1) << steps);
    double row = (place.latitude + latitude_max) / (latitude_max + latitude_max);
    double column =
        (place.longitude + EARTH_LONGITUDE_MAX) / (EARTH_LONGITUDE_MAX + EARTH_LONGITUDE_MAX);

    return (struct earth_spot){(uint32_t)(int64_t)(row * size), (uint32_t)(int64_t)(column * size),
                               steps};
}

static uint64_t earth_join(const struct earth_spot *spot)
{
    uint64_t number = 0;

    for (unsigned i = 0; i < 32; i++)
        number |= (uint64_t)(spot->row >> i & 1) << (2 * i) | (uint64_t)(spot->column >> i & 1)
                                                                  << (2 * i + 1);
    return number;
}

uint64_t earth_number(struct earth_place place, double latitude_max)
{
    struct earth_spot spot = earth_spot_of(place, latitude_max, EARTH_STEPS);

    return earth_join(&spot);
}

/* The degree where a row or a column begins. */
static double earth_edge(uint32_t index, unsigned steps, double most)
{
    return -most + (double)index / (double)(UINT64_C(1) << steps) * (most + most);
}

static double earth_middle(uint32_t index, double most)
{
    double middle =
        (earth_edge(index, EARTH_STEPS, most) + earth_edge(index + 1, EARTH_STEPS, most)) / 2;

    return middle > most ? most : middle < -most ? -most : middle;
}

struct earth_place earth_place_of(uint64_t number)
{
    struct earth_spot spot = {0};

    for (unsigned i = 0; i < 32; i++) {
        spot.row |= (uint32_t)(number >> (2 * i) & 1) << i;
        spot.column |= (uint32_t)(number >> (2 * i + 1) & 1) << i;
    }
    return (struct earth_place){earth_middle(spot.column, EARTH_LONGITUDE_MAX),
                                earth_middle(spot.row, EARTH_LATITUDE_MAX)};
}

/* --- distances */

static double earth_north(double a, double b)
{
    return EARTH_RADIUS * fabs(RADIANS(b) - RADIANS(a));
}

double earth_distance(struct earth_place a, struct earth_place b)
{
    double v = sin((RADIANS(b.longitude) - RADIANS(a.longitude)) / 2);
    double u = sin((RADIANS(b.latitude) - RADIANS(a.latitude)) / 2);

    if (v == 0)
        return earth_north(a.latitude, b.latitude);
    return 2 * EARTH_RADIUS *
           asin(sqrt(u * u + cos(RADIANS(a.latitude)) * cos(RADIANS(b.latitude)) * v * v));
}

struct earth_place earth_centroid(const struct earth_place *places, uint32_t count)
{
    double x = 0, y = 0, z = 0;

    for (uint32_t i = 0; i < count; i++) {
        double latitude = RADIANS(places[i].latitude), longitude = RADIANS(places[i].longitude);

        x += cos(latitude) * cos(longitude);
        y += cos(latitude) * sin(longitude);
        z += sin(latitude);
    }
    return (struct earth_place){DEGREES(atan2(y, x)), DEGREES(atan2(z, sqrt(x * x + y * y)))};
}

/* Applies the even-odd rule to a ray that runs east. Edges are straight lines in degrees. */
static bool earth_is_in_polygon(const struct earth_shape *shape, struct earth_place place)
{
    unsigned crossings = 0;

    for (uint32_t i = 0; i < shape->vertex_count; i++) {
        struct earth_place a = shape->vertices[(i + 1) % shape->vertex_count];
        struct earth_place b = shape->vertices[i];

        if ((a.latitude > place.latitude) != (b.latitude > place.latitude))
            crossings += place.longitude < a.longitude + (b.longitude - a.longitude) *
                                                             (place.latitude - a.latitude) /
                                                             (b.latitude - a.latitude);
    }
    return crossings % 2;
}

bool earth_holds(const struct earth_shape *shape, struct earth_place place, double *distance)
{
    struct earth_place beside = {shape->center.longitude, place.latitude};

    if (shape->is_box && (earth_north(place.latitude, shape->center.latitude) > shape->height / 2 ||
                          earth_distance(place, beside) > shape->width / 2))
        return false;
    *distance = earth_distance(shape->center, place);
    if (shape->vertex_count > 0)
        return earth_is_in_polygon(shape, place);
    return shape->is_box || *distance <= shape->radius;
}

/* --- cells around a place */

struct earth_box {
    double west, south, east, north;
};

static struct earth_box earth_box_of(const struct earth_shape *shape)
{
    double height = shape->is_box ? shape->height / 2 : shape->radius;
    double width = shape->is_box ? shape->width / 2 : shape->radius;
    double up = DEGREES(height / EARTH_RADIUS), latitude = shape->center.latitude;
    double far = latitude < 0 ? latitude - up : latitude + up; /* where meridians are closer */
    double aside = DEGREES(width / EARTH_RADIUS / cos(RADIANS(far)));

    return (struct earth_box){shape->center.longitude - aside, latitude - up,
                              shape->center.longitude + aside, latitude + up};
}

/* Sets the bounding box of a polygon, and returns the distance to its farthest corner. */
static double earth_bound_polygon(const struct earth_shape *shape, struct earth_box *box)
{
    double radius = 0;

    *box = (struct earth_box){INFINITY, INFINITY, -INFINITY, -INFINITY};
    for (uint32_t i = 0; i < shape->vertex_count; i++) {
        struct earth_place vertex = shape->vertices[i];

        *box = (struct earth_box){
            fmin(box->west, vertex.longitude), fmin(box->south, vertex.latitude),
            fmax(box->east, vertex.longitude), fmax(box->north, vertex.latitude)};
    }
    for (unsigned i = 0; i < 4; i++) {
        struct earth_place corner = {i & 1 ? box->west : box->east,
                                     i & 2 ? box->south : box->north};

        radius = fmax(radius, earth_distance(shape->center, corner));
    }
    return radius;
}

/* How small cells may be so that nine of them hold a circle. */
static unsigned earth_steps(double radius, double latitude)
{
    int steps = -1;

    if (radius == 0)
        return EARTH_STEPS;
    for (; radius < EARTH_HALF; radius *= 2)
        steps++;
    steps -= (fabs(latitude) > 66) + (fabs(latitude) > 80);
    return steps<1 ? 1 : steps>(int) EARTH_STEPS ? EARTH_STEPS : (unsigned)steps;
}

static struct earth_spot earth_beside(struct earth_spot spot, int rows, int columns)
{
    uint32_t mask = (UINT32_C(1) << spot.steps) - 1;

    spot.row = (spot.row + (uint32_t)rows) & mask;
    spot.column = (spot.column + (uint32_t)columns) & mask;
    return spot;
}

/* Whether the nine cells around a spot reach as far as a box. */
static bool earth_covers(struct earth_spot spot, const struct earth_box *box)
{
    uint32_t north = earth_beside(spot, 1, 0).row, south = earth_beside(spot, -1, 0).row;
    uint32_t east = earth_beside(spot, 0, 1).column, west = earth_beside(spot, 0, -1).column;

    return earth_edge(north + 1, spot.steps, EARTH_LATITUDE_MAX) >= box->north &&
           earth_edge(south, spot.steps, EARTH_LATITUDE_MAX) <= box->south &&
           earth_edge(east + 1, spot.steps, EARTH_LONGITUDE_MAX) >= box->east &&
           earth_edge(west, spot.steps, EARTH_LONGITUDE_MAX) <= box->west;
}

/* Whether the middle cell alone reaches as far as the box in a direction. */
static bool earth_is_idle(struct earth_spot spot, const struct earth_box *box, int rows,
                          int columns)
{
    return (rows < 0 && earth_edge(spot.row, spot.steps, EARTH_LATITUDE_MAX) < box->south) ||
           (rows > 0 && earth_edge(spot.row + 1, spot.steps, EARTH_LATITUDE_MAX) > box->north) ||
           (columns < 0 && earth_edge(spot.column, spot.steps, EARTH_LONGITUDE_MAX) < box->west) ||
           (columns > 0 &&
            earth_edge(spot.column + 1, spot.steps, EARTH_LONGITUDE_MAX) > box->east);
}

unsigned earth_cells(const struct earth_shape *shape, struct earth_cell cells[EARTH_CELLS])
{
    /* Redis' order, which shows where a search is not sorted */
    static const int8_t around[EARTH_CELLS][2] = {{0, 0}, {1, 0},  {-1, 0}, {0, 1},  {0, -1},
                                                  {1, 1}, {1, -1}, {-1, 1}, {-1, -1}};
    double radius =
        shape->is_box
            ? sqrt(shape->width / 2 * (shape->width / 2) + shape->height / 2 * (shape->height / 2))
            : shape->radius;
    struct earth_box box = earth_box_of(shape);
    bool is_polygon = shape->vertex_count > 0;
    unsigned steps = earth_steps(is_polygon ? earth_bound_polygon(shape, &box) : radius,
                                 shape->center.latitude),
             count = 0;
    struct earth_spot spot = earth_spot_of(shape->center, EARTH_LATITUDE_MAX, steps);

    if (steps > 1 && !earth_covers(spot, &box))
        spot = earth_spot_of(shape->center, EARTH_LATITUDE_MAX, --steps);
    while (is_polygon && steps > 1 && !earth_covers(earth_beside(spot, 0, 0), &box))
        spot = earth_spot_of(shape->center, EARTH_LATITUDE_MAX, --steps);
    for (unsigned i = 0; i < EARTH_CELLS; i++) {
        struct earth_spot next = earth_beside(spot, around[i][0], around[i][1]);
        unsigned rest = 2 * (EARTH_STEPS - steps);
        uint64_t number = earth_join(i == 0 && !is_polygon ? &spot : &next);
        bool is_known = false;

        if (steps > 1 && earth_is_idle(spot, &box, around[i][0], around[i][1]))
            continue;
        for (unsigned j = 0; j < count; j++) /* a few large cells go around the earth */
            is_known |= cells[j].from == number << rest;
        if (!is_known)
            cells[count++] = (struct earth_cell){number << rest, (number + 1) << rest};
    }
    return count;
}
