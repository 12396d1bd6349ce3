/* redis_list_test.c: lists, in the replies that redis-server 7.0 gives. */
#include "redis_call.h"

#define WRONG "-WRONGTYPE Operation against a key holding the wrong kind of value"
#define NO_INTEGER "-ERR value is not an integer or out of range"
#define NO_COUNT "-ERR value is out of range, must be positive"

TEST(test_ends)
{
    call_new();
    SAYS("lpushx l a", ":0");
    SAYS("type l", "+none");
    SAYS("rpush l a b", ":2");
    SAYS("lpush l c d", ":4");
    SAYS("rpushx l e", ":5");
    SAYS("lpushx l f", ":6");
    SAYS("type l", "+list");
    SAYS("lrange l 0 -1", "*6 $1 f $1 d $1 c $1 a $1 b $1 e");
    SAYS("lpop l", "$1 f");
    SAYS("rpop l", "$1 e");
    SAYS("rpop l 3", "*3 $1 b $1 a $1 c");
    SAYS("lpop l 0", "*0");
    SAYS("lpop l x", NO_COUNT);
    SAYS("lpop l -1", NO_COUNT);
    SAYS("lpop l 1 2", "-ERR wrong number of arguments for 'lpop' command");
    SAYS("lpop l 9", "*1 $1 d");
    SAYS("type l", "+none");
    SAYS("lpop l", "$-1");
    SAYS("lpop l 1", "*-1");
    SAYS("set l v", "+OK");
    SAYS("lpush l a", WRONG);
    SAYS("llen l", WRONG);
    SAYS("lpop l", WRONG);
}

TEST(test_places)
{
    call_new();
    SAYS("lset l 0 a", "-ERR no such key");
    SAYS("lindex l x", "$-1");
    SAYS("ltrim l 0 0", "+OK");
    SAYS("rpush l a b c d e", ":5");
    SAYS("lindex l 0", "$1 a");
    SAYS("lindex l -1", "$1 e");
    SAYS("lindex l 5", "$-1");
    SAYS("lindex l -6", "$-1");
    SAYS("lindex l x", NO_INTEGER);
    SAYS("lset l -2 D", "+OK");
    SAYS("lset l 5 x", "-ERR index out of range");
    SAYS("lrange l 2 3", "*2 $1 c $1 D");
    SAYS("lrange l -100 1", "*2 $1 a $1 b");
    SAYS("lrange l 3 2", "*0");
    SAYS("lrange l 1 x", NO_INTEGER);
    SAYS("linsert l before a 1", ":6");
    SAYS("linsert l AFTER e 2", ":7");
    SAYS("linsert l after x 3", ":-1");
    SAYS("linsert l beside a 3", "-ERR syntax error");
    SAYS("ltrim l 1 -2", "+OK");
    SAYS("lrange l 0 -1", "*5 $1 a $1 b $1 c $1 D $1 e");
    SAYS("ltrim l 5 9", "+OK");
    SAYS("type l", "+none");
    SAYS("linsert l before a 1", ":0");
}

TEST(test_equal_elements)
{
    call_new();
    SAYS("rpush l a b a c a b", ":6");
    SAYS("lpos l a", ":0");
    SAYS("lpos l x", "$-1");
    SAYS("lpos l x count 0", "*0");
    SAYS("lpos l a count 0", "*3 :0 :2 :4");
    SAYS("lpos l a rank 2", ":2");
    SAYS("lpos l a rank -1 count 2", "*2 :4 :2");
    SAYS("lpos l a count 0 maxlen 3", "*2 :0 :2");
    SAYS("lpos l b rank -2 maxlen 2", "$-1");
    SAYS("lpos l a rank", "-ERR syntax error");
    SAYS("lpos l a rank -9223372036854775808", "-ERR value is out of range");
    SAYS("lpos l a count -1", "-ERR COUNT can't be negative");
    SAYS("lrem l -1 b", ":1");
    SAYS("lrem l 2 a", ":2");
    SAYS("lrange l 0 -1", "*3 $1 b $1 c $1 a");
    SAYS("lrem l 0 x", ":0");
    SAYS("lrem l 0 c", ":1");
    SAYS("llen l", ":2");
}
