/* proxy_match_test.c: no spelling of a host or path avoids a route or its rate. */
#include "proxy_world.h"

static bool is_routed_to(const char *host, const char *path, const char *service)
{
    struct proxy_ask asked = {.head = &head, .now = now};
    struct proxy_way way;

    (void)ask(host, path, "");
    assert_int_equal(proxy_choose(proxy, &asked, &way), PROXY_NO_INSTANCE);
    return slice_equal(way.service, slice_text(service));
}

static bool is_admitted(const char *path)
{
    struct proxy_ask asked = {.head = &head, .client = slice_text("10.0.0.9"), .now = now};
    uint32_t seconds;

    (void)ask("a", path, "");
    return proxy_rate_admits(proxy, &asked, &seconds);
}

TEST_ANEW(test_spellings_take_the_same_route)
{
    lead("all", (struct route){.path = slice_text("/")});
    lead("cafe", (struct route){.host = slice_text("a.example."),
                                .path = slice_text("/caf%C3%A9"),
                                .service = slice_text("cafe")});
    assert_true(is_routed_to("a.example", "/caf%c3%a9", "cafe"));
    assert_true(is_routed_to("A.example..:80", "//x/../%63af%C3%A9;v=1/menu?x", "cafe"));
    assert_true(is_routed_to("a.example", "/caf%C3%A9/../menu", "shop"));
    assert_true(is_routed_to("a.example", "/caf%C3%A9%3F", "shop"));
    assert_true(is_routed_to("a.example", "/CAF%C3%A9", "shop"));
}

TEST_ANEW(test_spellings_count_against_the_same_rate)
{
    static const char *const limited[] = {
        "/login", "//login", "/%6cogin",   "/x/../login",
        "/LOGIN", "/Login/", "/login//..", "/x/a%2Fb/../../login"};
    static const char *const other[] = {"/",           "/logins",   "/x/login",
                                        "/login/../x", "//x/login", "/x?/../login"};

    lead("all", (struct route){.path = slice_text("/")});
    lead("login", (struct route){.path = slice_text("/login"), .rate = 1, .burst = 1});
    assert_true(is_admitted("/login"));
    for (unsigned i = 0; i < sizeof limited / sizeof limited[0]; i++)
        assert_false(is_admitted(limited[i]));
    for (unsigned i = 0; i < sizeof other / sizeof other[0]; i++)
        assert_true(is_admitted(other[i]));
}

TEST_ANEW(test_a_more_specific_route_replaces_the_rate)
{
    lead("all", (struct route){.path = slice_text("/"), .rate = 1, .burst = 1});
    lead("static", (struct route){.path = slice_text("/static")});
    assert_true(is_admitted("/"));
    assert_false(is_admitted("/static/../"));
    assert_false(is_admitted("/;x/static"));
    assert_true(is_admitted("/static/a"));
}

TEST_ANEW(test_spellings_have_the_same_key)
{
    char first[64];

    lead("all", (struct route){.path = slice_text("/"), .policy = ROUTE_KEY});
    tell("one", 1, 0);
    tell("two", 1, 0);
    for (unsigned i = 0; i < 20; i++) {
        char path[32];

        (void)snprintf(path, sizeof path, "/%u", i);
        (void)snprintf(first, sizeof first, "%s", ask("a", path, ""));
        (void)snprintf(path, sizeof path, "//x/../%u", i);
        assert_string_equal(ask("a", path, ""), first);
    }
}
