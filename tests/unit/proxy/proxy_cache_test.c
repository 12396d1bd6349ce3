/* proxy_cache_test.c: what stays when there is not room for all. */
#include "proxy_cache_world.h"

static char body[CACHE_SIZE];

static void fill(unsigned number, size_t size)
{
    char line[32];

    (void)snprintf(line, sizeof line, "GET /%u", number);
    memset(body, 'x', size);
    body[size] = 0;
    fetch(line, "", MAX_AGE, body);
}

static bool has(unsigned number)
{
    char line[32];

    (void)snprintf(line, sizeof line, "GET /%u", number);
    return *cached(line, "") != 0;
}

TEST_ANEW(test_who_is_of_no_use_goes_first)
{
    for (unsigned i = 0; i < 4; i++)
        fill(i, 12000);
    assert_true(has(0));
    for (unsigned i = 4; i < 7; i++)
        fill(i, 12000);
    assert_true(has(0) && has(6));
    assert_false(has(1));
    assert_true(proxy_cached_bytes(proxy) <= CACHE_SIZE);
}

TEST_ANEW(test_what_is_too_large_is_not_kept)
{
    fill(1, 100);
    fill(2, CACHE_SIZE / 4 + 1);
    assert_true(has(1));
    assert_false(has(2));
}

TEST_ANEW(test_what_is_taken_in_counts)
{
    struct proxy_visit visits[8] = {0};
    unsigned kept = 0;

    memset(body, 'x', 12000);
    for (unsigned i = 0; i < 8; i++) {
        char line[32];

        (void)snprintf(line, sizeof line, "GET /%u", i);
        assert_int_equal(enter(&visits[i], line, ""), PROXY_CACHE_ASK);
        assert_false(answer(&visits[i], "200 OK", MAX_AGE));
        proxy_cache_take(&visits[i], (const uint8_t *)body, 12000);
        assert_true(proxy_cached_bytes(proxy) <= CACHE_SIZE);
    }
    for (unsigned i = 0; i < 8; i++)
        proxy_cache_leave(&visits[i], true, NULL);
    for (unsigned i = 0; i < 8; i++)
        kept += has(i);
    assert_in_range(kept, 2, 5);
}

TEST_ANEW(test_a_copy_stays_while_it_is_told)
{
    struct proxy_visit visit = {0};

    fill(0, 9000);
    assert_int_equal(enter(&visit, "GET /0", ""), PROXY_CACHE_HIT);
    for (unsigned i = 1; i < 9; i++)
        fill(i, 12000);
    assert_false(has(0));
    assert_int_equal(proxy_cache_body(&visit).data[8999], 'x');
    proxy_cache_leave(&visit, true, NULL);
}

TEST_ANEW(test_a_route_that_is_made_anew_begins_empty)
{
    struct proxy_visit visit = {0};

    fetch("GET /", "", MAX_AGE, "old");
    assert_int_equal(enter(&visit, "GET /", ""), PROXY_CACHE_HIT);
    lead();
    assert_string_equal(cached("GET /", ""), "");
    assert_int_equal(proxy_cache_body(&visit).size, 3);
    proxy_cache_leave(&visit, true, NULL);
    assert_int_equal(proxy_cached_bytes(proxy), 0);
}

TEST_ANEW(test_there_are_so_many_ways_to_ask)
{
    for (unsigned i = 0; i < 40; i++) {
        char fields[32];

        (void)snprintf(fields, sizeof fields, "X: %u\r\n", i);
        fetch("GET /", fields, MAX_AGE "Vary: X\r\n", "x");
    }
    assert_string_equal(cached("GET /", "X: 39\r\n"), "x");
    assert_string_equal(cached("GET /", "X: 0\r\n"), "");
}
