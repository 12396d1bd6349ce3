/* redis_geo_test.c: places of a geo index, as redis-server tells them. */
#include "redis_call.h"

static void sicily(void)
{
    call_new();
    SAYS("GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania", ":2");
    SAYS("GEOADD g 12.758489 38.788135 edge1 17.241510 38.788135 edge2", ":2");
}

TEST(test_places)
{
    sicily();
    SAYS("GEODIST g Palermo Catania", "$11 166274.1516");
    SAYS("GEODIST g Palermo Catania km", "$8 166.2742");
    SAYS("GEODIST g Palermo none", "$-1");
    SAYS("GEODIST g Palermo Catania parsec",
         "-ERR unsupported unit provided. please use M, KM, FT, MI");
    SAYS("GEOHASH g Palermo none", "*2 $11 sqc8b49rny0 $-1");
    SAYS("GEOPOS g none Palermo", "*2 *-1 *2 $20 13.36138933897018433 $20 38.11555639549629859");
    SAYS("ZSCORE g Palermo", "$16 3479099956230698");
    SAYS("GEOADD g XX CH 2.35 48.85 Palermo 2.35 48.85 Paris", ":1");
    SAYS("GEOADD g 200 1 far", "-ERR invalid longitude,latitude pair 200.000000,1.000000");
    SAYS("GEOADD g 1 2 a b", "-ERR syntax error");
}

TEST(test_search)
{
    sicily();
    SAYS("GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 200 km ASC", "*2 $7 Catania $7 Palermo");
    SAYS("GEOSEARCH g FROMLONLAT 15 37 BYBOX 400 400 km DESC COUNT 2 WITHDIST",
         "*2 *2 $5 edge1 $8 279.7405 *2 $5 edge2 $8 279.7403");
    SAYS("GEOSEARCH g FROMMEMBER Palermo BYRADIUS 1 m WITHHASH",
         "*1 *2 $7 Palermo :3479099956230698");
    SAYS("GEOSEARCH g FROMMEMBER none BYRADIUS 1 m", "-ERR member none does not exist");
    SAYS("GEOSEARCH g FROMMEMBER a\r\nb BYRADIUS 1 m", "-ERR member a  b does not exist");
    SAYS("GEOSEARCH g FROMMEMBER Palermo FROMLONLAT 1 2", "-ERR syntax error");
    SAYS("GEOSEARCH g BYRADIUS 1 m ASC DESC ANY",
         "-ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for GEOSEARCH");
    SAYS("GEOSEARCH g FROMMEMBER Palermo BYRADIUS 1 m ANY",
         "-ERR the ANY argument requires COUNT argument");
}

TEST(test_older_words)
{
    sicily();
    SAYS("GEORADIUS g 15 37 200 km DESC COUNT 1 WITHDIST", "*1 *2 $7 Palermo $8 190.4424");
    SAYS("GEORADIUSBYMEMBER_RO g Catania 100 km", "*1 $7 Catania");
    SAYS("GEORADIUS g 15 37 -1 km", "-ERR radius cannot be negative");
    SAYS("GEORADIUS_RO g 15 37 1 km STORE h", "-ERR syntax error");
    call_new();
    SAYS("GEORADIUSBYMEMBER g Catania 100 km", "*0");
}

TEST(test_polygons)
{
    sicily();
    SAYS("GEOSEARCH g BYPOLYGON 3 13 38 14 38 13.3 38.5", "*1 $7 Palermo");
    /* Palermo lies in the notch of this one. */
    SAYS("GEOSEARCH g BYPOLYGON 5 13 38.3 13.36 37.9 13.8 38.3 15.5 37.4 13 37", "*1 $7 Catania");
    SAYS("GEOSEARCH g BYPOLYGON 4 -179 37 179 37 179 38.2 -179 38.2 ASC",
         "*2 $7 Palermo $7 Catania");
    SAYS("GEOSEARCH g BYPOLYGON 3 13 38 14 38",
         "-ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    SAYS("GEOSEARCH g BYPOLYGON 3 13 38 14 38 13.3 38.5 FROMLONLAT 1 2", "-ERR syntax error");
}
