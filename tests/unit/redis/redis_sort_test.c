/* redis_sort_test.c: elements in the order that SORT has. */
#include "redis_call.h"

TEST(test_orders)
{
    call_new();
    SAYS("SORTED l '' 0 -1", "*0");
    SAYS("RPUSH l 10 9 1.0 1 -3", ":5");
    SAYS("SORTED l '' 0 -1", "*5 $2 -3 $1 1 $3 1.0 $1 9 $2 10");
    SAYS("SORTED l d 1 2", "*2 $1 9 $3 1.0");
    SAYS("SORTED l a 0 -1", "*5 $2 -3 $1 1 $3 1.0 $2 10 $1 9");
    SAYS("SORTED l n 0 -1", "*5 $2 10 $1 9 $3 1.0 $1 1 $2 -3");
    SAYS("SORTED l nd 0 2", "*2 $2 -3 $1 1");
    SAYS("SORTED l '' 9 2", "*0");
    SAYS("SORTED l '' -5 1", "*1 $2 -3");
    SAYS("SORTED l '' x 1", "-ERR value is not an integer or out of range");
    SAYS("RPUSH l x", ":6");
    SAYS("SORTED l '' 0 -1", "-ERR One or more scores can't be converted into double");
}

TEST(test_weights)
{
    call_new();
    SAYS("RPUSH l a b c", ":3");
    SAYS("SORTED l b 0 -1 =3 =1 =2", "*3 $1 b $1 c $1 a");
    SAYS("SORTED l b 0 -1 =3 '' =-2", "*3 $1 c $1 b $1 a");
    SAYS("SORTED l ab 0 -1 =x '' =-2", "*3 $1 b $1 c $1 a");
    SAYS("SORTED l b 0 -1 =3 =1", "-ERR syntax error");
    SAYS("SORTED l b 0 -1 =3 =1 =\t\t", "-ERR One or more scores can't be converted into double");
    SAYS("SORTED l b 0 -1 =3 =1 =x", "-ERR One or more scores can't be converted into double");
}

TEST(test_other_types)
{
    call_new();
    SAYS("ZADD z 3 a 1 c 2 b", ":3");
    SAYS("SORTED z n 0 -1", "*3 $1 c $1 b $1 a");
    SAYS("SORTED z nd 0 1", "*1 $1 a");
    SAYS("SORTED z a 0 -1", "*3 $1 a $1 b $1 c");
    call_new();
    SAYS("SADD s 3 20 1", ":3");
    SAYS("SORTED s '' 0 -1", "*3 $1 1 $1 3 $2 20");
    SAYS("SORTED s nsd 0 -1", "*3 $1 3 $2 20 $1 1");
    call_new();
    SAYS("SET s v", "+OK");
    SAYS("SORTED s '' 0 -1", "-WRONGTYPE Operation against a key holding the wrong kind of value");
}
