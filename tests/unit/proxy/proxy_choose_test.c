/* proxy_choose_test.c: which route, and which instance. */
#include "proxy_world.h"

#define ROUNDS 400u

static struct proxy_target *choose(const struct proxy_target *last)
{
    struct proxy_ask asked = {
        .head = &head, .client = slice_text("10.0.0.9"), .last = {last}, .now = now};
    struct proxy_way way;

    if (proxy_choose(proxy, &asked, &way) != PROXY_FOUND)
        return NULL;
    return way.target;
}

/* Of ROUNDS requests in a row, how many an instance gets. */
static unsigned share(const char *id)
{
    unsigned count = 0;

    for (unsigned i = 0; i < ROUNDS; i++)
        count += strcmp(ask("a", "/", ""), id) == 0;
    return count;
}

static void shops(enum route_policy policy)
{
    lead("all", (struct route){.path = slice_text("/"), .policy = policy});
    tell("one", 1, 0);
    tell("two", 1, 0);
    tell("big", 2, 0);
    (void)ask("a", "/", "");
}

TEST_ANEW(test_the_route_that_says_most_is_taken)
{
    static const char *const names[] = {"any", "wild", "exact", "api"};

    for (unsigned i = 0; i < 4; i++) {
        struct route route = {.path = slice_text(i == 3 ? "/api" : "/"),
                              .service = slice_text(names[i])};

        if (i > 0)
            route.host = slice_text(i == 1 ? "*.example" : "shop.example");
        lead(names[i], route);
    }
#define LEADS(host, path, name)                                                                    \
    {                                                                                              \
        struct proxy_ask asked = {.head = &head, .now = now};                                      \
        struct proxy_way way;                                                                      \
                                                                                                   \
        (void)ask(host, path, "");                                                                 \
        assert_int_equal(proxy_choose(proxy, &asked, &way), PROXY_NO_INSTANCE);                    \
        assert_true(slice_equal(way.service, slice_text(name)));                                   \
    }
    LEADS("other", "/", "any")
    LEADS("example", "/", "any")
    LEADS("a.Example:80", "/api", "wild")
    LEADS("SHOP.example.", "/apis", "exact")
    LEADS("shop.example", "/api", "api")
    LEADS("shop.example", "/api/x", "api")
    LEADS("shop.example", "/api?x", "api")
#undef LEADS
}

TEST_ANEW(test_each_has_its_turn)
{
    shops(ROUTE_ROUND_ROBIN);
    assert_int_equal(share("one"), ROUNDS / 3 + 1);
    assert_int_equal(share("big"), ROUNDS / 3);
}

TEST_ANEW(test_weights_count)
{
    shops(ROUTE_WEIGHTED);
    assert_int_equal(share("big"), ROUNDS / 2);
    assert_int_equal(share("one"), ROUNDS / 4);
}

TEST_ANEW(test_the_least_busy_is_asked)
{
    struct proxy_target *first, *second;

    shops(ROUTE_LEAST_CONN);
    proxy_begun(first = choose(NULL));
    proxy_begun(second = choose(NULL));
    assert_ptr_not_equal(first, second);
    assert_ptr_not_equal(choose(NULL), first);
    assert_ptr_not_equal(choose(NULL), second);
    proxy_ended(first, PROXY_ANSWERED, now);
    proxy_ended(second, PROXY_ANSWERED, now);
}

TEST_ANEW(test_the_slow_one_is_asked_less)
{
    struct proxy_target *slow;

    shops(ROUTE_LATENCY);
    slow = choose(NULL);
    for (unsigned i = 0; i < 3; i++)
        proxy_answered(slow, i == 0 ? 50000 : 50000, now);
    for (struct proxy_target *other; (other = choose(slow)) && other->latency_us == 0;)
        proxy_answered(other, 1000, now);
    for (unsigned i = 0; i < 20; i++)
        assert_ptr_not_equal(choose(NULL), slow);
    now += INSTANT_S(20); /* perhaps it has recovered: nobody knows until it is asked */
    for (struct proxy_target *other = choose(slow); other->heard != now; other = choose(slow))
        proxy_answered(other, 1000, now);
    assert_ptr_equal(choose(NULL), slow);
}

TEST_ANEW(test_of_two_by_chance_the_idle_one)
{
    struct proxy_target *busy;

    shops(ROUTE_RANDOM);
    assert_in_range(share("one"), ROUNDS / 5, ROUNDS / 2);
    proxy_begun(busy = choose(NULL));
    for (unsigned i = 0; i < 50; i++)
        assert_ptr_not_equal(choose(NULL), busy);
    proxy_ended(busy, PROXY_ANSWERED, now);
}

TEST_ANEW(test_the_first_is_filled_first)
{
    struct proxy_target *first, *second;

    lead("all", (struct route){.path = slice_text("/"), .policy = ROUTE_FIRST, .max = 2});
    tell("one", 1, 0);
    tell("two", 1, 0);
    first = choose(NULL);
    proxy_begun(first);
    assert_ptr_equal(choose(NULL), first);
    proxy_begun(first);
    assert_ptr_not_equal(second = choose(NULL), first);
    proxy_begun(second);
    proxy_ended(first, PROXY_ANSWERED, now);
    assert_ptr_equal(choose(NULL), first);
    proxy_ended(first, PROXY_ANSWERED, now);
    proxy_ended(second, PROXY_FAILED, now);
    assert_int_equal(proxy_tally(proxy, 0)->answered, 2);
    assert_int_equal(proxy_tally(proxy, 0)->failed, 1);
    assert_string_equal(proxy_tally(proxy, 0)->service, "shop");
    assert_null(proxy_tally(proxy, 1));
}

TEST_ANEW(test_a_port_is_no_host)
{
    struct proxy_ask asked = {.head = &head, .port = 5432, .now = now};
    struct proxy_port port;
    struct proxy_way way;

    lead("db",
         (struct route){.host = slice_text(":5432"), .path = slice_text("/"), .proxy_protocol = 2});
    tell("one", 1, 0);
    assert_string_equal(ask("a", "/", ""), "");
    assert_string_equal(ask(":5432", "/", ""), "");
    assert_int_equal(proxy_choose(proxy, &asked, &way), PROXY_FOUND);
    assert_int_equal(proxy_ports(proxy, now, &port, 1), 1);
    assert_int_equal(port.port, 5432);
    assert_int_equal(port.protocol, 2);
    asked.port = 5433;
    assert_int_equal(proxy_choose(proxy, &asked, &way), PROXY_NO_ROUTE);
}

TEST_ANEW(test_who_asks_for_the_same_gets_the_same)
{
    char first[64];

    lead("all",
         (struct route){.path = slice_text("/"), .policy = ROUTE_KEY, .key = slice_text("X-User")});
    tell("one", 1, 0);
    tell("two", 1, 0);
    tell("big", 2, 0);
    for (unsigned user = 0; user < 50; user++) {
        char field[32];

        (void)snprintf(field, sizeof field, "X-User: %u\r\n", user);
        tell("two", 1, 0);
        (void)snprintf(first, sizeof first, "%s", ask("a", "/", field));
        assert_string_equal(ask("a", "/b", field), first);
        tell("two", 1, SERVICE_DRAINING);
        if (strcmp(first, "two") != 0)
            assert_string_equal(ask("a", "/", field), first); /* only who was there moves */
    }
}

TEST_ANEW(test_a_cookie_brings_back)
{
    char cookie[PROXY_COOKIE_SIZE], field[100];
    struct proxy_target *target;

    lead("all", (struct route){.path = slice_text("/"), .is_sticky = true});
    tell("one", 1, 0);
    tell("two", 1, 0);
    (void)ask("a", "/", "");
    target = choose(NULL);
    proxy_cookie(target, cookie);
    (void)snprintf(field, sizeof field, "Cookie: a=b; gossamer-instance=%.*s\r\n",
                   (int)sizeof cookie, cookie);
    for (unsigned i = 0; i < 10; i++) {
        tell("three", 1, 0); /* the service grows */
        (void)ask("a", "/", field);
        assert_ptr_equal(choose(NULL), target);
    }
    assert_ptr_not_equal(choose(target), target);
}

static const char *ask_by(const char *method)
{
    static char text[64];
    struct proxy_ask asked = {.head = &head, .now = now};
    struct proxy_way way;

    (void)snprintf(text, sizeof text, "%s / HTTP/1.1\r\nHost: a\r\n\r\n", method);
    assert_int_equal(proxy_request_read(&head, slice_text(text)), STATUS_OK);
    if (proxy_choose(proxy, &asked, &way) != PROXY_FOUND)
        return "-";
    return slice_equal(way.target->id, slice_text("big")) ? "master" : "copy";
}

TEST_ANEW(test_writes_go_to_the_master)
{
    lead("all", (struct route){.path = slice_text("/"),
                               .reads = slice_text("copy"),
                               .writes = slice_text("master")});
    tell("one", 1, 0);
    tell("big", 2, 0);
    for (unsigned i = 0; i < 5; i++) {
        assert_string_equal(ask_by("POST"), "master");
        assert_string_equal(ask_by("GET"), "copy");
    }
    tell("one", 1, SERVICE_DRAINING);
    assert_string_equal(ask_by("GET"), "master"); /* better than no answer */
    tell("one", 1, 0);
    tell("big", 2, SERVICE_DRAINING);
    assert_string_equal(ask_by("POST"), "-");
}

TEST_ANEW(test_an_instance_has_so_many_requests_at_once)
{
    struct proxy_ask asked = {.head = &head, .now = now};
    struct proxy_target *target;
    struct proxy_way way;

    lead("all", (struct route){.path = slice_text("/"), .max = 2});
    tell("one", 1, 0);
    (void)ask("a", "/", "");
    target = choose(NULL);
    proxy_begun(target);
    proxy_begun(target);
    assert_int_equal(proxy_choose(proxy, &asked, &way), PROXY_BUSY);
    proxy_ended(target, PROXY_ANSWERED, now);
    assert_int_equal(proxy_choose(proxy, &asked, &way), PROXY_FOUND);
    proxy_ended(target, PROXY_ANSWERED, now);
}

TEST_ANEW(test_a_newcomer_gets_little_at_first)
{
    shops(ROUTE_ROUND_ROBIN);
    tell("new", 1, 0);
    assert_in_range(share("new"), 5, ROUNDS / 16);
    now += INSTANT_S(10);
    assert_in_range(share("new"), ROUNDS / 5, ROUNDS / 3);
}

static void break_down(struct proxy_target *target)
{
    proxy_begun(target);
    proxy_ended(target, PROXY_FAILED, now);
}

TEST_ANEW(test_who_fails_is_left_out_for_a_while)
{
    struct proxy_target *bad, *worse;

    shops(ROUTE_ROUND_ROBIN);
    bad = choose(NULL);
    break_down(bad);
    break_down(bad);
    break_down(bad);
    for (unsigned i = 0; i < 10; i++)
        assert_ptr_not_equal(choose(NULL), bad);
    worse = choose(NULL);
    break_down(worse);
    break_down(worse);
    break_down(worse); /* two of three: perhaps it is us */
    assert_true(share("one") > 0 && share("two") > 0 && share("big") > 0);
    proxy_panic(proxy, 100);
    for (unsigned i = 0; i < 10; i++)
        assert_ptr_not_equal(choose(NULL), worse);
    now += INSTANT_S(1);
    assert_true(share("one") > 0 && share("two") > 0 && share("big") > 0);
    break_down(bad); /* its trial */
    now += INSTANT_S(1);
    for (unsigned i = 0; i < 10; i++)
        assert_ptr_not_equal(choose(NULL), bad);
}

TEST_ANEW(test_requests_a_second_are_known)
{
    struct proxy_target *target;

    shops(ROUTE_LEAST_CONN);
    target = choose(NULL);
    for (unsigned i = 0; i < 3000; i++, now += INSTANT_MS(20)) { /* 50 a second */
        proxy_begun(target);
        proxy_ended(target, i % 2 ? PROXY_ANSWERED : PROXY_FAILED, now);
    }
    assert_in_range(proxy_pace(target, now), 49, 51);
    proxy_begun(target);
    proxy_ended(target, PROXY_LEFT, now);
    assert_in_range(proxy_pace(target, now), 49, 51);
    assert_in_range(proxy_pace(target, now + INSTANT_S(5)), 24, 26);
    assert_int_equal(proxy_pace(target, now + INSTANT_S(10)), 0);
}
