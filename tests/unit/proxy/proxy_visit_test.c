/* proxy_visit_test.c: requests at the cache, by the sections of RFC 9111, and many at random. */
#include "proxy_cache_world.h"

#include "prng.h"

static const char *lines_of(const struct proxy_visit *visit)
{
    static char text[256];
    struct writer out = writer_over(text, sizeof text - 1);

    proxy_cache_lines(visit, now, &out);
    text[out.size] = 0;
    return text;
}

TEST_ANEW(test_an_answer_is_told_again)
{
    struct proxy_visit visit = {0};
    struct proxy_head head;

    fetch("GET /", "", MAX_AGE "Age: 10\r\nConnection: x\r\nX: y\r\n", "page");
    now += INSTANT_S(20);
    assert_int_equal(enter(&visit, "GET /", ""), PROXY_CACHE_HIT);
    assert_string_equal(lines_of(&visit), "Age: 30\r\nCache-Status: gossamer; hit; ttl=30\r\n");
    proxy_cache_tell(&visit, &head);
    assert_int_equal(head.length, 4);
    assert_true(proxy_field_find(&head, slice_text("date")).size > 0);
    assert_null(proxy_field_find(&head, slice_text("age")).data);
    assert_null(proxy_field_find(&head, slice_text("x")).data); /* 3.1 */
    proxy_cache_leave(&visit, true, NULL);
    assert_string_equal(cached("HEAD /", ""), "page");
    assert_string_equal(cached("GET /?", ""), "");
    now += INSTANT_S(30);
    assert_string_equal(cached("GET /", ""), ""); /* 4.2: its age is not below its life */
}

/* Section 5.2.1. */
TEST_ANEW(test_what_a_client_wants)
{
    struct proxy_visit visit = {0};

    fetch("GET /", "", MAX_AGE, "page");
    now += INSTANT_S(30);
    assert_string_equal(cached("GET /", "Cache-Control: no-cache\r\n"), "");
    assert_string_equal(cached("GET /", "Cache-Control: max-age=29\r\n"), "");
    assert_string_equal(cached("GET /", "Cache-Control: max-age=30\r\n"), "page");
    assert_string_equal(cached("GET /", "Cache-Control: min-fresh=30\r\n"), "");
    now += INSTANT_S(40);
    assert_string_equal(cached("GET /", "Cache-Control: max-stale=9\r\n"), "");
    assert_string_equal(cached("GET /", "Cache-Control: max-stale=10\r\n"), "page");
    assert_string_equal(cached("GET /", "Cache-Control: max-stale\r\n"), "page");
    assert_int_equal(enter(&visit, "GET /", "Cache-Control: only-if-cached\r\n"), PROXY_CACHE_ONLY);
    proxy_cache_leave(&visit, false, NULL);
    fetch("GET /x", "Cache-Control: no-store\r\n", MAX_AGE, "page");
    assert_string_equal(cached("GET /x", ""), "");
}

/* Section 4: one asks, the others wait for what it brings. */
TEST_ANEW(test_the_same_is_asked_for_once)
{
    struct proxy_visit first = {0}, second = {0}, third = {0};
    struct list client, woken;

    list_init(&client);
    list_init(&woken);
    assert_int_equal(enter(&first, "GET /", ""), PROXY_CACHE_ASK);
    assert_int_equal(enter(&second, "GET /", ""), PROXY_CACHE_WAIT);
    list_push_back(proxy_cache_waiting(&second), &client);
    third.is_alone = true;
    assert_int_equal(enter(&third, "GET /", ""), PROXY_CACHE_ASK);
    assert_false(answer(&first, "200 OK", MAX_AGE));
    proxy_cache_take(&first, (const uint8_t *)"page", 4);
    proxy_cache_leave(&first, true, &woken);
    assert_ptr_equal(woken.next, &client);
    assert_int_equal(enter(&second, "GET /", ""), PROXY_CACHE_HIT);
    assert_string_equal(lines_of(&second),
                        "Age: 0\r\nCache-Status: gossamer; fwd=miss; collapsed; ttl=60\r\n");
    proxy_cache_leave(&second, true, NULL);
    proxy_cache_leave(&third, true, NULL);
}

TEST_ANEW(test_nobody_waits_for_what_is_not_kept)
{
    struct proxy_visit first = {0}, second = {0}, third = {0};

    assert_int_equal(enter(&first, "GET /", ""), PROXY_CACHE_ASK);
    assert_int_equal(enter(&second, "GET /", ""), PROXY_CACHE_WAIT);
    assert_false(answer(&first, "200 OK", "Cache-Control: private\r\n"));
    assert_int_equal(enter(&second, "GET /", ""), PROXY_CACHE_ASK);
    assert_int_equal(enter(&third, "GET /", ""), PROXY_CACHE_ASK);
    proxy_cache_leave(&first, true, NULL);
    proxy_cache_leave(&second, true, NULL);
    proxy_cache_leave(&third, true, NULL);
    fetch("GET /", "", MAX_AGE, "page"); /* it may be kept again */
    assert_string_equal(cached("GET /", ""), "page");
}

TEST_ANEW(test_who_says_who_he_is_waits_for_nobody)
{
    static const char *const fields[] = {"Cookie: user=1\r\n", "Authorization: Basic eA==\r\n"};

    for (unsigned i = 0; i < 2; i++) {
        struct proxy_visit first = {0}, second = {0};

        assert_int_equal(enter(&first, "GET /a", fields[i]), PROXY_CACHE_ASK);
        assert_int_equal(enter(&second, "GET /a", fields[i]), PROXY_CACHE_ASK);
        proxy_cache_leave(&first, false, NULL);
        proxy_cache_leave(&second, false, NULL);
    }
    fetch("GET /", "", "Cache-Control: public, max-age=60\r\n", "page");
    now += INSTANT_S(61);
    for (unsigned i = 0; i < 2; i++) { /* here it is for all */
        struct proxy_visit first = {0}, second = {0};

        assert_int_equal(enter(&first, "GET /", fields[i]), PROXY_CACHE_ASK);
        assert_int_equal(enter(&second, "GET /", fields[i]), PROXY_CACHE_WAIT);
        proxy_cache_leave(&first, false, NULL);
        proxy_cache_leave(&second, false, NULL);
    }
}

/* His answers are his own: what is kept for the others stays. */
TEST_ANEW(test_who_says_who_he_is_takes_nothing_away)
{
    static const char *const fields[] = {"Cookie: user=1\r\n", "Authorization: Basic eA==\r\n"};

    for (unsigned i = 0; i < 2; i++) {
        struct proxy_visit first = {0}, second = {0};

        fetch("GET /", "", MAX_AGE, "page");
        fetch("GET /", fields[i], MAX_AGE, "his");
        fetch("GET /", fields[i], "Cache-Control: private\r\n", "his");
        assert_string_equal(cached("GET /", ""), "page");
        assert_int_equal(enter(&first, "GET /", fields[i]), PROXY_CACHE_ASK);
        assert_int_equal(enter(&second, "GET /", fields[i]), PROXY_CACHE_ASK);
        proxy_cache_leave(&first, false, NULL);
        proxy_cache_leave(&second, false, NULL);
        now += INSTANT_S(61);
        assert_int_equal(enter(&first, "GET /", ""), PROXY_CACHE_ASK);
        assert_int_equal(enter(&second, "GET /", ""), PROXY_CACHE_WAIT);
        proxy_cache_leave(&first, false, NULL);
        proxy_cache_leave(&second, false, NULL);
    }
}

/* --- at random: an application whose answers say what they are, and clients who look */

enum kind { FOR_ALL, BY_COOKIE, FOR_ONE, FORGETFUL, KINDS };

/* What stands before max-age in Cache-Control. */
static const char *const said[KINDS] = {
    [FOR_ALL] = "public, ",
    [BY_COOKIE] = "",
    [FOR_ONE] = "private, ",
    [FORGETFUL] = "", /* it shows
                         a page
                         of the
                         user all
                         the same
                       */
};

struct request {
    char line[32], cookie[32];
    unsigned url, user; /* 0: nobody */
};

static struct request request_draw(struct prng *prng)
{
    struct request request = {.url = (unsigned)prng_below(prng, 5),
                              .user = (unsigned)prng_below(prng, 4)};

    (void)snprintf(request.line, sizeof request.line, "%s /%u",
                   prng_chance(prng, 1, 20) ? "PUT" : "GET", request.url);
    if (request.user > 0)
        (void)snprintf(request.cookie, sizeof request.cookie, "Cookie: user=%u\r\n", request.user);
    return request;
}

/* "kind user version end": whom it was made for, and until when it holds. */
static void check(const struct request *request, const char *text, const unsigned versions[5])
{
    unsigned kind, user, version, end;

    assert_int_equal(sscanf(text, "%u %u %u %u", &kind, &user, &version, &end), 4);
    if (kind != FOR_ALL)
        assert_int_equal(user, request->user);
    assert_int_equal(version, versions[request->url]);
    assert_true(now < INSTANT_S(end));
}

static void play(uint64_t seed, unsigned *hits)
{
    unsigned versions[5] = {0};
    struct prng prng;

    prng_init(&prng, seed);
    for (unsigned i = 0; i < 400; i++) {
        struct request request = request_draw(&prng);
        unsigned life = (unsigned)prng_below(&prng, 30), kind = (unsigned)prng_below(&prng, KINDS);
        struct proxy_visit visit = {0};
        char fields[96], body[64];

        now += prng_below(&prng, INSTANT_S(2));
        (void)snprintf(fields, sizeof fields, "Cache-Control: %smax-age=%u\r\n%s", said[kind], life,
                       kind == BY_COOKIE ? "Vary: Cookie\r\n" : "");
        if (enter(&visit, request.line, request.cookie) == PROXY_CACHE_HIT) {
            struct slice page = proxy_cache_body(&visit);

            (void)snprintf(body, sizeof body, "%.*s", (int)page.size, (const char *)page.data);
            check(&request, body, versions);
            ++*hits;
        } else {
            versions[request.url] += request.line[0] == 'P';
            (void)snprintf(body, sizeof body, "%u %u %u %u", kind, request.user,
                           versions[request.url], (unsigned)(now / INSTANT_S(1)) + life + 1);
            assert_false(answer(&visit, "200 OK", fields));
            proxy_cache_take(&visit, (const uint8_t *)body, strlen(body));
        }
        proxy_cache_leave(&visit, !prng_chance(&prng, 1, 10), NULL);
    }
}

TEST_ANEW(test_nobody_sees_the_page_of_another)
{
    unsigned hits = 0;

    for (uint64_t seed = 1; seed <= 50; seed++) {
        lead();
        play(seed, &hits);
    }
    assert_in_range(hits, 2000, 18000);
}

/* What a request changes is told to the other peers, which ask anew. */
TEST_ANEW(test_a_change_at_another_peer_counts)
{
    struct spent rows[1 + PROXY_SPENT_MAX];

    fetch("GET /a", "", MAX_AGE, "old");
    fetch("GET /b", "", MAX_AGE, "other");
    assert_int_equal(proxy_rate_tell(proxy, rows), 0);
    for (unsigned i = 0; i < 2; i++)
        fetch("POST /a", "", "", "");
    assert_int_equal(proxy_rate_tell(proxy, rows), 1); /* the URL's slot, once */
    assert_int_equal(proxy_rate_tell(proxy, rows + 1), 0);
    fetch("GET /a", "", MAX_AGE, "old"); /* from here on this is another peer */
    assert_string_equal(cached("GET /a", ""), "old");
    proxy_rate_hear(proxy, rows, now);
    assert_string_equal(cached("GET /a", ""), "");
    assert_string_equal(cached("GET /b", ""), "other");
    fetch("GET /a", "", MAX_AGE, "new");
    assert_string_equal(cached("GET /a", ""), "new");
    proxy_rate_hear(proxy, &(struct spent){.name = ROUTE_CACHE_ALL}, now);
    assert_string_equal(cached("GET /a", ""), "");
    assert_string_equal(cached("GET /b", ""), "");
}

/* Passes the invalidations of `proxy` to another peer. */
static void deliver(struct proxy *to)
{
    struct spent rows[PROXY_SPENT_MAX];

    for (unsigned count; (count = proxy_rate_tell(proxy, rows)) > 0;)
        for (unsigned i = 0; i < count; i++)
            proxy_rate_hear(to, &rows[i], now);
}

TEST_ANEW(test_no_invalidation_is_lost_in_a_burst)
{
    struct proxy *reader = proxy, *writer = proxy_new(catalog, (const uint8_t[HASH_SEED_SIZE]){2});
    char line[32];

    for (unsigned i = 0; i < 5000; i += 100) {
        (void)snprintf(line, sizeof line, "GET /%u", i);
        fetch(line, "", MAX_AGE, "old");
    }
    assert_string_equal(cached("GET /4900", ""), "old");
    proxy = writer;
    for (unsigned i = 0; i < 5000; i++) {
        (void)snprintf(line, sizeof line, "PUT /%u", i);
        fetch(line, "", "", "");
    }
    deliver(reader);
    proxy = reader;
    for (unsigned i = 0; i < 5000; i += 100) {
        (void)snprintf(line, sizeof line, "GET /%u", i);
        assert_string_equal(cached(line, ""), "");
    }
    proxy_delete(writer);
}

TEST_ANEW(test_a_change_invalidates_every_spelling_of_its_url)
{
    static const char *const lines[] = {"PUT //a?q=b", "PUT /x/../%61?q=%62", "PUT /A/?q=b",
                                        "PUT http://A.:8080/a?q=b"};

    for (unsigned i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        fetch("GET /a?q=b", "", MAX_AGE, "old");
        assert_string_equal(cached("GET /x/../a?q=b", ""), ""); /* stored under the exact URL */
        fetch("PUT /a?q=c", "", "", "");
        assert_string_equal(cached("GET /a?q=b", ""), "old");
        fetch(lines[i], "", "", "");
        assert_string_equal(cached("GET /a?q=b", ""), "");
    }
}

TEST_ANEW(test_an_invalidation_applies_while_another_variant_is_fetched)
{
    struct proxy_visit slow = {0};

    fetch("GET /a", "X: 1\r\n", MAX_AGE "Vary: X\r\n", "old");
    assert_int_equal(enter(&slow, "GET /a", "X: 2\r\n"), PROXY_CACHE_ASK);
    fetch("PUT //a", "", "", "");
    assert_string_equal(cached("GET /a", "X: 1\r\n"), "");
    assert_false(answer(&slow, "200 OK", MAX_AGE "Vary: X\r\n"));
    proxy_cache_take(&slow, (const uint8_t *)"old", 3);
    proxy_cache_leave(&slow, true, NULL);
    assert_string_equal(cached("GET /a", "X: 2\r\n"), "");
}

TEST_ANEW(test_a_change_without_a_response_invalidates)
{
    struct proxy_visit visit = {0};

    fetch("GET /a", "", MAX_AGE, "old");
    assert_int_equal(enter(&visit, "PUT /a", ""), PROXY_CACHE_ASK);
    proxy_cache_leave(&visit, false, NULL);
    assert_string_equal(cached("GET /a", ""), "");
}
