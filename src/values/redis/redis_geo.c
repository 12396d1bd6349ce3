/* redis_geo.c: commands about places on earth: a sorted set whose scores are their numbers
 * (redis_earth.h). */
#include "ensure.h"
#include "redis_earth.h"
#include "redis_zset.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define NO_UNIT "ERR unsupported unit provided. please use M, KM, FT, MI"
#define VERTICES_MAX 4096 /* of a polygon; each candidate is compared with all edges */

/* --- arguments */

static bool geo_place(struct redis_call *call, uint32_t at, struct earth_place *place)
{
    char why[400];

    if (!redis_double(call->args[at], &place->longitude) ||
        !redis_double(call->args[at + 1], &place->latitude))
        return reply_refuse(call, REPLY_NO_FLOAT);
    if (fabs(place->longitude) <= EARTH_LONGITUDE_MAX &&
        fabs(place->latitude) <= EARTH_LATITUDE_MAX)
        return true;
    snprintf(why, sizeof why, "ERR invalid longitude,latitude pair %f,%f", place->longitude,
             place->latitude);
    return reply_refuse(call, why);
}

static bool geo_unit(struct redis_call *call, uint32_t at, double *metres)
{
    static const struct {
        const char *word;
        double metres;
    } units[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        if (redis_word(call->args[at], units[i].word)) {
            *metres = units[i].metres;
            return true;
        }
    return reply_refuse(call, NO_UNIT);
}

/* Scores that are no places become some all the same, and the same as Redis': 64 bits that wrap. */
static struct earth_place geo_score_place(double score)
{
    if (score < 0)
        return earth_place_of(score < -0x1p63 ? UINT64_C(1) << 63 : (uint64_t)(int64_t)score);
    return earth_place_of(score < 0x1p64 ? (uint64_t)score : 0);
}

/* --- one place, or some */

/* GEOADD is ZADD with other arguments. */
void redis_cmd_geoadd(struct redis_call *call)
{
    const struct slice *args = call->args;
    uint32_t count = call->count, at = 2, into;
    struct earth_place place;
    struct slice *as;
    unsigned has = 0, bit;

    while (at < count &&
           (bit = redis_option(args[at]) & (OPTION_NX | OPTION_XX | OPTION_CH)) != 0) {
        has |= bit;
        at++;
    }
    if (at == count || (count - at) % 3 != 0 || ((has & OPTION_NX) && (has & OPTION_XX))) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    as = redis_room(call, count * sizeof *as);
    memcpy(as, args, at * sizeof *as);
    for (into = at; at < count; at += 3, into += 2) {
        if (!geo_place(call, at, &place))
            return;
        as[into] = redis_digits((int64_t)earth_number(place, EARTH_LATITUDE_MAX),
                                redis_room(call, REDIS_NUMBER_ROOM));
        as[into + 1] = args[at + 2];
    }
    call->args = as;
    call->count = into;
    redis_cmd_zadd(call);
    call->args = args;
    call->count = count;
}

static void geo_tell_distance(struct redis_call *call, double distance)
{
    char text[REDIS_NUMBER_ROOM];

    snprintf(text, sizeof text, "%.4f", distance);
    reply_bulk(call, slice_text(text));
}

void redis_cmd_geodist(struct redis_call *call)
{
    struct redis_parts zset;
    double metres = 1, a, b;

    if (call->count > 5) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    if ((call->count == 5 && !geo_unit(call, 4, &metres)) || !redis_open(call, REDIS_ZSET, &zset))
        return;
    if (zset_find(&zset, call->args[2], &a) && zset_find(&zset, call->args[3], &b))
        geo_tell_distance(call, earth_distance(geo_score_place(a), geo_score_place(b)) / metres);
    else
        reply_null(call);
}

/* With the digits that a double has, and no zeros behind them. */
static void geo_tell_degrees(struct redis_call *call, double degrees)
{
    char text[REDIS_NUMBER_ROOM];
    size_t size = (size_t)snprintf(text, sizeof text, "%.17f", degrees);

    while (text[size - 1] == '0')
        size--;
    text[size - (text[size - 1] == '.')] = 0;
    reply_digits(call, text);
}

static void geo_tell_place(struct redis_call *call, struct earth_place place)
{
    reply_list(call, 2);
    geo_tell_degrees(call, place.longitude);
    geo_tell_degrees(call, place.latitude);
}

void redis_cmd_geopos(struct redis_call *call)
{
    struct redis_parts zset;
    double score;

    if (!redis_open(call, REDIS_ZSET, &zset))
        return;
    reply_list(call, call->count - 2);
    for (uint32_t i = 2; i < call->count; i++)
        if (zset_find(&zset, call->args[i], &score))
            geo_tell_place(call, geo_score_place(score));
        else
            reply_no_list(call);
}

/* Geohashes of others go from pole to pole; 52 bits are ten letters, and they have eleven. */
void redis_cmd_geohash(struct redis_call *call)
{
    static const char letters[] = "0123456789bcdefghjkmnpqrstuvwxyz";
    struct redis_parts zset;
    double score;

    if (!redis_open(call, REDIS_ZSET, &zset))
        return;
    reply_list(call, call->count - 2);
    for (uint32_t i = 2; i < call->count; i++) {
        char text[12] = "00000000000";
        uint64_t number;

        if (!zset_find(&zset, call->args[i], &score)) {
            reply_null(call);
            continue;
        }
        number = earth_number(geo_score_place(score), 90);
        for (unsigned j = 0; j < 10; j++)
            text[j] = letters[number >> (47 - 5 * j) & 31];
        reply_bulk(call, slice_text(text));
    }
}

/* --- searching */

enum {
    GEO_DISTANCE = 1,
    GEO_NUMBER = 2,
    GEO_PLACE = 4,
    GEO_ANY = 8,
    GEO_UP = 16,
    GEO_DOWN = 32,
    GEO_FROM_MEMBER = 64,
    GEO_FROM_PLACE = 128,
    GEO_BY_RADIUS = 256,
    GEO_BY_BOX = 512,
    GEO_KEPT = 1024,          /* what is found is to be stored */
    GEO_KEPT_DISTANCE = 2048, /* with distances as scores */
    GEO_BY_POLYGON = 4096,
    GEO_FROM = GEO_FROM_MEMBER | GEO_FROM_PLACE,
    GEO_BY = GEO_BY_RADIUS | GEO_BY_BOX,
};

struct geo_found {
    struct slice member;
    struct earth_place place;
    double score, distance;
};
struct geo_search {
    struct redis_parts zset;
    struct earth_shape shape;
    double metres; /* of a unit */
    unsigned has;
    int64_t count;           /* 0: all */
    struct geo_found *found; /* owned */
    uint64_t found_count, found_room;
};

static bool geo_read_radius(struct redis_call *call, uint32_t at, struct geo_search *search)
{
    double radius;

    if (!redis_double(call->args[at], &radius))
        return reply_refuse(call, "ERR need numeric radius");
    if (radius < 0)
        return reply_refuse(call, "ERR radius cannot be negative");
    if (!geo_unit(call, at + 1, &search->metres))
        return false;
    search->shape.radius = radius * search->metres;
    search->has |= GEO_BY_RADIUS;
    return true;
}

static bool geo_read_box(struct redis_call *call, uint32_t at, struct geo_search *search)
{
    double width, height;

    if (!redis_double(call->args[at], &width))
        return reply_refuse(call, "ERR need numeric width");
    if (!redis_double(call->args[at + 1], &height))
        return reply_refuse(call, "ERR need numeric height");
    if (width < 0 || height < 0)
        return reply_refuse(call, "ERR height or width cannot be negative");
    if (!geo_unit(call, at + 2, &search->metres))
        return false;
    search->shape.is_box = true;
    search->shape.width = width * search->metres;
    search->shape.height = height * search->metres;
    search->has |= GEO_BY_BOX;
    return true;
}

/* Where nothing is, no member is missed. */
static bool geo_read_member(struct redis_call *call, uint32_t at, struct geo_search *search)
{
    struct slice member = call->args[at];
    double score = 0;
    char why[160];

    search->has |= GEO_FROM_MEMBER;
    if (search->zset.seqs[0].count > 0 && !zset_find(&search->zset, member, &score)) {
        snprintf(why, sizeof why, "ERR member %.*s does not exist",
                 (int)(member.size < 128 ? member.size : 128), (const char *)member.data);
        return reply_refuse(call, why);
    }
    search->shape.center = geo_score_place(score);
    return true;
}

static bool geo_read_count(struct redis_call *call, uint32_t at, struct geo_search *search)
{
    if (!redis_arg_integer(call, at, &search->count))
        return false;
    if (search->count > 0)
        return true;
    return reply_refuse(call, "ERR COUNT must be > 0");
}

static bool geo_read_place(struct redis_call *call, uint32_t at, struct geo_search *search)
{
    search->has |= GEO_FROM_PLACE;
    return geo_place(call, at, &search->shape.center);
}

static bool geo_read_polygon(struct redis_call *call, uint32_t at, struct geo_search *search)
{
    struct earth_place *vertices;
    int64_t count;

    if (!redis_integer(call->args[at], &count) || count > VERTICES_MAX)
        return reply_refuse(call, "ERR invalid number of vertices: the limit is 4096");
    if (count < 3 || count > (call->count - at - 1) / 2)
        return reply_refuse(call, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    vertices = redis_room(call, (size_t)count * sizeof *vertices);
    for (uint32_t i = 0; i < count; i++)
        if (!geo_place(call, at + 1 + 2 * i, &vertices[i]))
            return false;
    search->shape = (struct earth_shape){.center = earth_centroid(vertices, (uint32_t)count),
                                         .vertices = vertices,
                                         .vertex_count = (uint32_t)count};
    return true;
}

/* Options; those of GEOSEARCH alone are barred by what another has said. */
static const struct {
    const char *word;
    unsigned bit, bars;
    uint32_t size; /* arguments behind the word */
    bool (*read)(struct redis_call *call, uint32_t at, struct geo_search *search);
} GEO_OPTIONS[] = {
    {"withdist", GEO_DISTANCE, 0, 0, NULL},
    {"withhash", GEO_NUMBER, 0, 0, NULL},
    {"withcoord", GEO_PLACE, 0, 0, NULL},
    {"storedist", GEO_KEPT_DISTANCE, 0, 0, NULL},
    {"any", GEO_ANY, 0, 0, NULL},
    {"asc", GEO_UP, 0, 0, NULL},
    {"desc", GEO_DOWN, 0, 0, NULL},
    {"count", 0, 0, 1, geo_read_count},
    {"frommember", 0, GEO_FROM_PLACE | GEO_BY_POLYGON, 1, geo_read_member},
    {"fromlonlat", 0, GEO_FROM_MEMBER | GEO_BY_POLYGON, 2, geo_read_place},
    {"byradius", 0, GEO_BY_BOX | GEO_BY_POLYGON, 2, geo_read_radius},
    {"bybox", 0, GEO_BY_RADIUS | GEO_BY_POLYGON, 3, geo_read_box},
    {"bypolygon", GEO_BY_POLYGON, GEO_FROM | GEO_BY, 1, geo_read_polygon},
};

/* Reads the option at an argument and returns how many arguments it has; 0: an error is replied. */
static uint32_t geo_option(struct redis_call *call, uint32_t at, struct geo_search *search,
                           bool is_old)
{
    for (size_t i = 0; i < sizeof GEO_OPTIONS / sizeof GEO_OPTIONS[0]; i++) {
        if (!redis_word(call->args[at], GEO_OPTIONS[i].word))
            continue;
        if (at + GEO_OPTIONS[i].size >= call->count || (GEO_OPTIONS[i].bars & search->has) ||
            (GEO_OPTIONS[i].bars && is_old) ||
            (GEO_OPTIONS[i].bit == GEO_KEPT_DISTANCE && !(search->has & GEO_KEPT)))
            break;
        if (GEO_OPTIONS[i].bit & (GEO_UP | GEO_DOWN))
            search->has &= ~(unsigned)(GEO_UP | GEO_DOWN);
        search->has |= GEO_OPTIONS[i].bit;
        if (GEO_OPTIONS[i].read && !GEO_OPTIONS[i].read(call, at + 1, search))
            return 0;
        return 1 + GEO_OPTIONS[i].size +
               (GEO_OPTIONS[i].bit == GEO_BY_POLYGON ? 2 * search->shape.vertex_count : 0);
    }
    reply_error(call, REPLY_SYNTAX);
    return 0;
}

static void geo_keep(struct geo_search *search, const struct geo_found *found)
{
    if (search->found_count == search->found_room) {
        search->found_room = 2 * search->found_room + 16;
        search->found = realloc(search->found, search->found_room * sizeof *found);
        ensure(search->found);
    }
    search->found[search->found_count++] = *found;
}

/* Looks at all places in the cells around, or, with ANY, until there are enough. */
static void geo_look(struct redis_call *call, struct geo_search *search)
{
    struct earth_cell cells[EARTH_CELLS];
    unsigned count = earth_cells(&search->shape, cells);
    uint64_t enough = search->has & GEO_ANY ? (uint64_t)search->count : UINT64_MAX;

    for (unsigned i = 0; i < count; i++) {
        struct zset_span span = zset_between(&search->zset, zset_order((double)cells[i].from),
                                             zset_order((double)cells[i].to));
        struct redis_at at = redis_seq_nth(span.seq, span.from);

        for (; span.from < span.to && search->found_count < enough; span.from++) {
            struct zset_entry entry = zset_read(&search->zset, span.seq, &at);
            struct geo_found found = {.member = entry.member,
                                      .score = entry.score,
                                      .place = geo_score_place(entry.score)};

            call->value->visits += search->shape.vertex_count;
            if (earth_holds(&search->shape, found.place, &found.distance))
                geo_keep(search, &found);
            redis_seq_next(span.seq, &at);
        }
    }
}

static int geo_compare(const void *a, const void *b)
{
    double left = ((const struct geo_found *)a)->distance;
    double right = ((const struct geo_found *)b)->distance;

    return (left > right) - (left < right);
}

static int geo_compare_down(const void *a, const void *b)
{
    return geo_compare(b, a);
}

/* Replies what GEOSEARCHSTORE stores. */
static void geo_keep_found(struct redis_call *call, const struct geo_search *search, uint64_t count)
{
    struct buffer selection = {};

    array_each (const struct geo_found, found, search->found, count)
        zset_select(&selection,
                    (struct zset_entry){found->member, search->has & GEO_KEPT_DISTANCE
                                                           ? found->distance / search->metres
                                                           : found->score});
    redis_selection_reply(call, &selection);
}

static void geo_tell(struct redis_call *call, const struct geo_search *search)
{
    unsigned has = search->has;
    uint64_t items = 1u + !!(has & GEO_DISTANCE) + !!(has & GEO_NUMBER) + !!(has & GEO_PLACE);
    uint64_t count = search->found_count;

    if (search->count > 0 && count > (uint64_t)search->count)
        count = (uint64_t)search->count;
    if (has & GEO_KEPT) {
        geo_keep_found(call, search, count);
        return;
    }
    reply_list(call, count);
    array_each (const struct geo_found, found, search->found, count) {
        if (items > 1)
            reply_list(call, items);
        reply_bulk(call, found->member);
        if (has & GEO_DISTANCE)
            geo_tell_distance(call, found->distance / search->metres);
        if (has & GEO_NUMBER)
            reply_number(call, (int64_t)found->score);
        if (has & GEO_PLACE)
            geo_tell_place(call, found->place);
    }
}

static void geo_find(struct redis_call *call, struct geo_search *search)
{
    if (search->zset.seqs[0].count > 0)
        geo_look(call, search);
    if (search->count > 0 && !(search->has & (GEO_ANY | GEO_DOWN)))
        search->has |= GEO_UP;
    if (search->found_count > 1 && !redis_is_void(call) && (search->has & (GEO_UP | GEO_DOWN)))
        qsort(search->found, search->found_count, sizeof *search->found,
              search->has & GEO_UP ? geo_compare : geo_compare_down);
    geo_tell(call, search);
    free(search->found);
}

/* GEOSEARCHOF is what GEOSEARCHSTORE is made of, and so on (redis_compose_set.c). */
static unsigned geo_keeps(const struct redis_call *call)
{
    struct slice name = call->args[0];

    return name.data[name.size - 1] == 'f' || name.data[name.size - 1] == 'F' ? GEO_KEPT : 0;
}

/* An error that ends with the name of the command, as it was spelt. */
static void geo_error(struct redis_call *call, const char *text)
{
    struct slice name = geo_keeps(call) ? slice_text("GEOSEARCHSTORE") : call->args[0];
    char why[120];

    snprintf(why, sizeof why, "%s%.*s", text, (int)name.size, (const char *)name.data);
    reply_error(call, why);
}

/* Reads options from an argument on, looks, and tells. */
static void geo_run(struct redis_call *call, struct geo_search *search, uint32_t at, bool is_old)
{
    for (uint32_t taken; at < call->count; at += taken) {
        taken = geo_option(call, at, search, is_old);
        if (taken == 0)
            return;
    }
    if ((search->has & GEO_KEPT) && (search->has & (GEO_DISTANCE | GEO_NUMBER | GEO_PLACE)))
        reply_error(call, is_old ? "ERR STORE option in GEORADIUS is not compatible with WITHDIST, "
                                   "WITHHASH and WITHCOORD options"
                                 : "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH "
                                   "and WITHCOORD options");
    else if (!(search->has & (GEO_FROM | GEO_BY_POLYGON)))
        geo_error(call, "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ");
    else if (!(search->has & (GEO_BY | GEO_BY_POLYGON)))
        geo_error(call, "ERR exactly one of BYRADIUS, BYBOX and BYPOLYGON can be specified for ");
    else if ((search->has & GEO_ANY) && search->count == 0)
        reply_error(call, "ERR the ANY argument requires COUNT argument");
    else
        geo_find(call, search);
}

void redis_cmd_geosearch(struct redis_call *call)
{
    struct geo_search search = {.metres = 1, .has = geo_keeps(call)};

    if (redis_open(call, REDIS_ZSET, &search.zset))
        geo_run(call, &search, 2, false);
}

void redis_cmd_georadius(struct redis_call *call)
{
    struct geo_search search = {.metres = 1, .has = geo_keeps(call)};

    if (redis_open(call, REDIS_ZSET, &search.zset) && geo_read_place(call, 2, &search) &&
        geo_read_radius(call, 4, &search))
        geo_run(call, &search, 6, true);
}

void redis_cmd_georadiusbymember(struct redis_call *call)
{
    struct geo_search search = {.metres = 1, .has = GEO_BY_RADIUS | geo_keeps(call)};

    if (redis_open(call, REDIS_ZSET, &search.zset) && geo_read_member(call, 2, &search) &&
        (search.zset.seqs[0].count == 0 || geo_read_radius(call, 3, &search)))
        geo_run(call, &search, 5, true);
}
