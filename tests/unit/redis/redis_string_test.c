/* redis_string_test.c: what commands make of a string, and what they reply: as Redis does. */
#include "redis_call.h"

struct row {
    const char *command, *reply;
};

static void says(const struct row *rows, size_t count)
{
    call_new();
    for (size_t i = 0; i < count; i++)
        if (strcmp(call(rows[i].command), rows[i].reply) != 0)
            fail_msg("%s: %s is not %s", rows[i].command, call(rows[i].command), rows[i].reply);
}
#define ROWS(rows) says(rows, sizeof rows / sizeof rows[0])

#define NO_INTEGER "-ERR value is not an integer or out of range"
#define NO_FLOAT "-ERR value is not a valid float"

TEST(test_whole_numbers)
{
    static const char *const none[] = {"''", "+1", "01", "-0", "1.0", "9223372036854775808"};
    static const struct row rows[] = {
        {"incr k", ":1"},
        {"set k 5 px 500", "+OK"},
        {"incr k", ":6"},
        {"pttl k", ":500"},
        {"decrby k 16", ":-10"},
        {"set k -9223372036854775808", "+OK"},
        {"decr k", "-ERR increment or decrement would overflow"},
        {"incrby k 9223372036854775807", ":-1"},
        {"decrby k -9223372036854775808", "-ERR decrement would overflow"},
        {"incrby k x", NO_INTEGER},
    };
    char command[64];

    ROWS(rows);
    for (unsigned i = 0; i < sizeof none / sizeof none[0]; i++) {
        (void)snprintf(command, sizeof command, "set k %s", none[i]);
        SAYS(command, "+OK");
        SAYS("incr k", NO_INTEGER);
    }
}

TEST(test_decimal_numbers)
{
    static const struct {
        const char *before, *more, *sum;
    } rows[] = {
        {"10.50", "0.1", "$4 10.6"},  {"5.0e3", "2.0e2", "$4 5200"},
        {"0.1", "0.2", "$3 0.3"},     {"3", "-3.5", "$4 -0.5"},
        {"1", "1e-05", "$7 1.00001"}, {"1", "0.000000000000000006", "$19 1.00000000000000001"},
        {"-1.5", "1.5", "$1 0"},      {"99999999999999999999", "1", "$21 100000000000000000000"},
    };
    static const char *const none[] = {"''", ".", "e5", "1e", "nan", "1e30", "1.2.3"};
    char command[64];

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        (void)snprintf(command, sizeof command, "set k %s", rows[i].before);
        (void)call(command);
        (void)snprintf(command, sizeof command, "incrbyfloat k %s", rows[i].more);
        SAYS(command, rows[i].sum);
    }
    (void)call("set k 1");
    for (unsigned i = 0; i < sizeof none / sizeof none[0]; i++) {
        (void)snprintf(command, sizeof command, "incrbyfloat k %s", none[i]);
        assert_memory_equal(call(command), NO_FLOAT, strlen(NO_FLOAT));
    }
    SAYS("incrbyfloat k inf", "-ERR increment would produce NaN or Infinity");
}

TEST(test_parts)
{
    static const struct row rows[] = {
        {"append k Hello", ":5"},
        {"append k World", ":10"},
        {"setrange k 5 Redis", ":10"},
        {"get k", "$10 HelloRedis"},
        {"getrange k -3 -1", "$3 dis"},
        {"getrange k 9 100", "$1 s"},
        {"getrange k 5 0", "$0 "},
        {"strlen k", ":10"},
        {"setrange k 9223372036854775807 x", "-ERR string exceeds maximum allowed size (64 MiB)"},
        {"setrange k -1 x", "-ERR offset is out of range"},
        {"del k", ":1"},
        {"setrange k 9 ''", ":0"},
        {"exists k", ":0"},
        {"setrange k 2 x", ":3"},
    };

    ROWS(rows);
}

TEST(test_storing)
{
    static const struct row rows[] = {
        {"set k v nx", "+OK"},
        {"set k w nx", "$-1"},
        {"set k w xx get", "$1 v"},
        {"set k v ex 10", "+OK"},
        {"set k w keepttl", "+OK"},
        {"ttl k", ":10"},
        {"getex k persist", "$1 w"},
        {"ttl k", ":-1"},
        {"getset k v", "$1 w"},
        {"getdel k", "$1 v"},
        {"get k", "$-1"},
        {"setnx k 1", ":1"},
        {"setnx k 2", ":0"},
        {"psetex k 1500 v", "+OK"},
        {"pttl k", ":1500"},
        {"set k v ex 0", "-ERR invalid expire time in 'set' command"},
        {"set k v ex 1 px 1", "-ERR syntax error"},
        {"set k v nx xx", "-ERR syntax error"},
        {"getex k ex", "-ERR syntax error"},
        {"getex k ex 0", "-ERR invalid expire time in 'getex' command"},
        {"getdel k", "$1 v"},
        {"getex k ex 0", "-ERR invalid expire time in 'getex' command"},
    };

    ROWS(rows);
}

TEST(test_ifeq_and_delifeq_compare_the_value)
{
    call_new();
    SAYS("set k a ifeq ''", "$-1");
    SAYS("delifeq k ''", ":0");
    SAYS("set k a px 500", "+OK");
    SAYS("set k b ifeq x", "$-1");
    SAYS("set k b ifeq x get", "$1 a");
    SAYS("set k b ifeq a keepttl get", "$1 a");
    SAYS("pttl k", ":500");
    SAYS("set k nx ifeq b", "+OK");
    SAYS("set k c ifeq nx ex 7", "+OK");
    SAYS("ttl k", ":7");
    SAYS("set k d ifeq c xx", "-ERR syntax error");
    SAYS("set k d ifeq c ifeq c", "-ERR syntax error");
    SAYS("set k d ifeq", "-ERR syntax error");
    SAYS("delifeq k d", ":0");
    SAYS("delifeq k c", ":1");
    SAYS("sadd k m", ":1");
    assert_non_null(strstr(call("set k a ifeq m"), "-WRONGTYPE"));
    assert_non_null(strstr(call("delifeq k m"), "-WRONGTYPE"));
}

TEST(test_a_float_above_the_limit_is_refused_with_the_reason)
{
    call_new();
    assert_non_null(strstr(call("incrbyfloat k 1e21"), "at most 10^20"));
    SAYS("set k 1e21", "+OK");
    assert_non_null(strstr(call("incrbyfloat k 1"), "at most 10^20"));
}
