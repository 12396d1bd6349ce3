/* proxy_copy_test.c: the body of an answer as it comes. */
#include "proxy_cache_world.h"

TEST_ANEW(test_chunks_are_taken_apart)
{
    fetch("GET /", "", MAX_AGE "Transfer-Encoding: chunked\r\n",
          "5\r\nhello\r\n2\r\n !\r\n0\r\n\r\n");
    assert_string_equal(cached("GET /", ""), "hello !");
}

TEST_ANEW(test_a_body_takes_what_it_needs)
{
    static char body[5000];

    memset(body, 'x', sizeof body - 1);
    fetch("GET /", "", MAX_AGE, body);
    assert_in_range(proxy_cached_bytes(proxy), sizeof body - 1, sizeof body + 1000);
}

TEST_ANEW(test_half_a_body_is_none)
{
    struct proxy_visit visit = {0};

    assert_int_equal(enter(&visit, "GET /", ""), PROXY_CACHE_ASK);
    assert_false(answer(&visit, "200 OK", MAX_AGE "Content-Length: 4\r\n"));
    proxy_cache_take(&visit, (const uint8_t *)"pa", 2);
    proxy_cache_leave(&visit, false, NULL);
    assert_string_equal(cached("GET /", ""), "");
}
