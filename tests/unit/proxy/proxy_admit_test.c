/* proxy_admit_test.c: which requests are forwarded, and what the proxy responds to the others. */
#include "blob.h"
#include "proxy_world.h"

/* The password is "secret". The parameters are the cheapest that libsodium allows. */
#define HASH                                                                                       \
    "$argon2id$v=19$m=8,t=1,p=1$TTssuJ/"                                                           \
    "G7pa87GMC+Fnmhg$pdiHOBlf7zooShUgGT7qStkHgDlSr0jCJpW7LZKukpg"
#define ANN "Authorization: Basic YW5uOnNlY3JldA==\r\n"     /* ann:secret */
#define WRONG "Authorization: Basic YW5uOndyb25n\r\n"       /* ann:wrong */
#define UNKNOWN "Authorization: Basic ZXZlOnNlY3JldA==\r\n" /* eve:secret */
#define CHALLENGE "/.well-known/acme-challenge/"

static struct proxy_admission admission;
static struct proxy_ask asked;
static unsigned verifications;

/* Admits a request from `asked`. Returns "STATUS HEADERS BODY", or the forwarded request. */
static const char *admit(const char *host, const char *path, const char *fields)
{
    static char text[1024], result[1024];
    struct writer out = writer_over(result, sizeof result - 1);
    uint8_t buffer[512];
    struct writer target = writer_over(buffer, sizeof buffer);
    struct proxy_options options = {0};
    enum proxy_decision decision;
    bool is_counted = false;

    (void)snprintf(text, sizeof text, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\n", path, host, fields);
    assert_int_equal(proxy_request_read(&head, slice_text(text)), STATUS_OK);
    asked.head = &head;
    asked.now = now;
    while ((decision = proxy_request_admit(proxy, &asked, is_counted, &options, &admission)) ==
           PROXY_VERIFY) {
        const struct proxy_login *login = &admission.login;
        enum status status = route_password_verify(slice_of(login->hash, login->hash_size),
                                                   slice_of(login->password, login->password_size));

        proxy_login_remember(proxy, login, status == STATUS_OK);
        verifications++;
        is_counted = true;
    }
    if (decision == PROXY_RESPOND) {
        out.size = (size_t)snprintf(result, sizeof result, "%u ", admission.status);
        write_slice(&out, admission.lines);
        write_slice(&out, admission.body);
    } else {
        proxy_options_apply(&options, &head, &target);
        proxy_request_write(&head,
                            &(struct proxy_client){.address = asked.client,
                                                   .headers = blob_slice(options.request_headers)},
                            &out);
    }
    result[out.size] = 0;
    proxy_options_close(&options);
    return result;
}

#define assert_starts(text, prefix) assert_memory_equal(text, prefix, strlen(prefix))

static void client_is(const char *address, bool is_trusted)
{
    asked = (struct proxy_ask){.client = slice_text(address), .is_trusted = is_trusted};
}

TEST_ANEW(test_a_challenge_is_answered_before_every_check)
{
    char path[256];

    client_is("10.0.0.9", false);
    lead("a", (struct route){
                  .host = slice_text("a.test"), .path = slice_text("/api"), .is_https = true});
    lead("b", (struct route){.host = slice_text("a.test"),
                             .path = slice_text("/"),
                             .redirects_to_https = true,
                             .users = slice_text("ann:" HASH "\n"),
                             .deny = slice_text("0.0.0.0/0\n")});
    lead("c", (struct route){.path = slice_text("/")});
    assert_starts(admit("a.test", CHALLENGE "t", ""), "403");
    proxy_acme_account(proxy, slice_text("PRINT"));
    assert_string_equal(admit("A.test.:80", CHALLENGE "aZ0-_", ""), "200 aZ0-_.PRINT");
    assert_starts(admit("b.test", CHALLENGE "t", ""), "GET " CHALLENGE "t ");
    assert_starts(admit("a.test", CHALLENGE, ""), "403");
    assert_starts(admit("a.test", CHALLENGE "<b>", ""), "403");
    assert_starts(admit("a.test", CHALLENGE "t?x", ""), "403");
    (void)snprintf(path, sizeof path, CHALLENGE "%0128d", 0);
    assert_starts(admit("a.test", path, ""), "200");
    (void)snprintf(path, sizeof path, CHALLENGE "%0129d", 0);
    assert_starts(admit("a.test", path, ""), "403");
    proxy_acme_account(proxy, SLICE_NONE);
    assert_starts(admit("a.test", CHALLENGE "t", ""), "403");
}

TEST_ANEW(test_plain_http_is_redirected)
{
    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"), .redirects_to_https = true});
    assert_string_equal(admit("a:80", "/x?y", ""), "308 Location: https://a/x?y\r\n");
    proxy_https_port(proxy, 8443);
    assert_string_equal(admit("[::1]:80", "/", "X-Forwarded-Proto: https\r\n"),
                        "308 Location: https://[::1]:8443/\r\n");
    asked.is_tls = true;
    assert_starts(admit("a", "/", ""), "GET");
    asked.is_trusted = true;
    assert_string_equal(admit("a", "/", "X-Forwarded-Proto: http\r\n"),
                        "308 Location: https://a/\r\n");
    asked.is_tls = false;
    assert_starts(admit("a", "/", "X-Forwarded-Proto: https\r\n"), "GET");
}

TEST_ANEW(test_a_redirect_keeps_what_its_url_asks_for)
{
    static const char *const cases[][3] = {
        {"https://b", "/old/x?y", "308 Location: https://b/old/x?y\r\n"},
        {"https://b/", "/old/x?y", "308 Location: https://b/\r\n"},
        {"https://b/new/*", "/old/x?y", "308 Location: https://b/new/x?y\r\n"},
        {"/new/*", "/old?y", "308 Location: /new/?y\r\n"},
        {"/*", "/old//\\other.test", "308 Location: /other.test\r\n"}};

    client_is("10.0.0.9", false);
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        lead("a", (struct route){.path = slice_text("/old"), .redirect = slice_text(cases[i][0])});
        assert_string_equal(admit("a", cases[i][1], ""), cases[i][2]);
    }
}

TEST_ANEW(test_a_password_is_verified_once)
{
    struct route route = {.path = slice_text("/"), .users = slice_text("ann:" HASH "\n")};

    client_is("10.0.0.9", false);
    verifications = 0;
    lead("a", route);
    for (unsigned i = 0; i < 3; i++) {
        assert_starts(admit("a", "/", ""), "401 WWW-Authenticate: Basic");
        assert_starts(admit("a", "/", ANN), "GET");
        assert_starts(admit("a", "/", WRONG), "401");
        assert_starts(admit("a", "/", UNKNOWN), "401");
        assert_starts(admit("a", "/", ANN UNKNOWN), "401");
        assert_starts(admit("a", "/", "Authorization: Basic !\r\n"), "401");
    }
    assert_int_equal(verifications, 3);
    route.users = slice_text("ann:$argon2id$v=19$m=8,t=1,p=1$0Kgh07NLd9R0vmEzfmk2pg$"
                             "y9aU0mvsIsL5aP6Tj0tXJ5/T/Z9LwFYrMiZCyHsi7YY\n");
    lead("a", route);
    assert_starts(admit("a", "/", ANN), "401");
}

TEST_ANEW(test_the_rate_limits_guesses_and_counts_a_request_once)
{
    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"),
                             .users = slice_text("ann:" HASH "\n"),
                             .rate = 1,
                             .burst = 2});
    assert_starts(admit("a", "/", WRONG), "401");
    assert_starts(admit("a", "/", ANN), "GET");
    assert_starts(admit("a", "/", ANN), "429 Retry-After: ");
}

TEST_ANEW(test_rules_hold_without_the_final_slash_and_against_a_duplicate_route)
{
    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/")});
    lead("b", (struct route){.path = slice_text("/admin/"), .users = slice_text("ann:" HASH "\n")});
    assert_starts(admit("a", "/admin?x", ""), "401");
    assert_starts(admit("a", "/admins", ""), "GET");
    lead("c", (struct route){.path = slice_text("/"), .users = slice_text("ann:" HASH "\n")});
    lead("d", (struct route){.path = slice_text("/")});
    assert_starts(admit("a", "/", ""), "401");
}

TEST_ANEW(test_each_rule_comes_from_the_nearest_route_that_has_it)
{
    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"),
                             .users = slice_text("ann:" HASH "\n"),
                             .allow = slice_text("10.0.0.0/8\n")});
    lead("b", (struct route){.path = slice_text("/b"), .allow = slice_text("11.0.0.0/8\n")});
    lead("c", (struct route){.path = slice_text("/b/c"), .service = slice_text("other")});
    lead("d", (struct route){.path = slice_text("/B/d")});
    lead("e", (struct route){.path = slice_text("/bb")});
    assert_starts(admit("a", "/b/c", ANN), "403");
    assert_starts(admit("a", "/B/d", ANN), "403");
    assert_starts(admit("a", "/bb", ANN), "GET");
    client_is("11.0.0.9", false);
    assert_starts(admit("a", "/b/c", ""), "401");
    assert_starts(admit("a", "/b/c", ANN), "GET");
}

TEST_ANEW(test_a_public_route_keeps_its_own_rules_and_the_redirect)
{
    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"),
                             .users = slice_text("ann:" HASH "\n"),
                             .redirects_to_https = true});
    lead("b", (struct route){
                  .path = slice_text("/b"), .deny = slice_text("11.0.0.0/8\n"), .is_public = true});
    lead("c", (struct route){.path = slice_text("/b/c")});
    lead("d", (struct route){.path = slice_text("/B/d")});
    assert_starts(admit("a", "/b/c", ""), "308");
    asked.is_tls = true;
    assert_starts(admit("a", "/b/c", ""), "GET");
    assert_starts(admit("a", "/B/d", ""), "401");
    client_is("11.0.0.9", false);
    assert_starts(admit("a", "/b/c", ""), "403");
}

TEST_ANEW(test_a_wildcard_protects_its_paths_and_its_service)
{
    const struct slice root = slice_text("/"), api = slice_text("/api"),
                       other = slice_text("other");

    client_is("10.0.0.9", false);
    lead("any", (struct route){.path = root, .users = slice_text("ann:" HASH "\n")});
    lead("wild", (struct route){.host = slice_text("*.w"), .path = api, .service = other});
    lead("a", (struct route){.host = slice_text("a"), .path = api, .service = other});
    lead("b", (struct route){.host = slice_text("b."), .path = root});
    lead("c", (struct route){.host = slice_text("c"), .path = root, .service = other});
    lead("c-api", (struct route){.host = slice_text("c"), .path = api});
    lead("tcp", (struct route){.host = slice_text(":5432"), .path = root});
    assert_starts(admit("x.w", "/api", ""), "401");
    assert_starts(admit("a", "/api", ""), "401");
    assert_starts(admit("b", "/", ""), "401");
    assert_starts(admit("c", "/", ""), "GET");
    assert_starts(admit("c", "/api", ""), "GET");
    lead("any", (struct route){
                    .path = root, .allow = slice_text("11.0.0.0/8\n"), .redirects_to_https = true});
    asked.port = 5432;
    assert_true(proxy_port_admits(proxy, &asked));
    client_is("11.0.0.9", false);
    assert_starts(admit("b", "/", ""), "308");
    assert_starts(admit("c", "/api", ""), "GET");
    lead("b", (struct route){.host = slice_text("b"), .path = root, .allows_http = true});
    lead("b-api", (struct route){.host = slice_text("b"), .path = api});
    assert_starts(admit("b", "/api", ""), "GET");
}

TEST_ANEW(test_an_exact_host_does_not_open_the_protected_path_of_a_wildcard)
{
    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/admin"), .users = slice_text("ann:" HASH "\n")});
    lead("b", (struct route){.host = slice_text("b"), .path = slice_text("/")});
    assert_starts(admit("b", "/admin/x", ""), "401");
    assert_starts(admit("b", "/x", ""), "GET");
    lead("c",
         (struct route){.host = slice_text("b"), .path = slice_text("/admin"), .is_public = true});
    assert_starts(admit("b", "/admin/x", ""), "GET");
}

TEST_ANEW(test_an_inherited_password_brings_its_rate_limit)
{
    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"),
                             .users = slice_text("ann:" HASH "\n"),
                             .rate = 1,
                             .burst = 1});
    lead("b", (struct route){.path = slice_text("/b")});
    assert_starts(admit("a", "/b", WRONG), "401");
    assert_starts(admit("a", "/b", WRONG), "429");
}

TEST_ANEW(test_another_spelling_of_a_path_is_restricted_too)
{
    static const char *const paths[] = {"/admin",      "/ADMIN/x",    "//admin",
                                        "/%61dmin",    "/admin/../x", "/admin/%2e%2e/x",
                                        "/x/../admin", "/admin;a"};

    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/")});
    lead("b", (struct route){.path = slice_text("/admin"), .users = slice_text("ann:" HASH "\n")});
    for (unsigned i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        assert_starts(admit("a", paths[i], ""), "401");
        assert_starts(admit("a", paths[i], ANN), "GET");
    }
    assert_starts(admit("a", "/administrator", ""), "GET");
    lead("c", (struct route){.path = slice_text("/admin/open"), .is_public = true});
    assert_starts(admit("a", "/admin/open/x", ""), "GET");
    assert_starts(admit("a", "/admin/x/../open", ""), "401");
}

TEST_ANEW(test_every_reading_of_a_path_that_reaches_a_restricted_route_counts)
{
    static const char *const paths[] = {
        "/admin%3Bx",          "/admin%20",        "/admin./x",     "/admin%00.png",
        "/%2561dmin",          "/%u0061dmin",      "/ad%09min",     "/admin%3Fx",
        "/admin%23",           "//host/admin",     "/;x%5Cadmin",   "/x/..%3B/admin",
        "/x/%252e%252e/admin", "/x;%2F..%2Fadmin", "/%25%36%31dmin"};

    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/")});
    lead("b", (struct route){.path = slice_text("/admin"), .users = slice_text("ann:" HASH "\n")});
    for (unsigned i = 0; i < sizeof paths / sizeof paths[0]; i++)
        assert_starts(admit("a", paths[i], ""), "401");
    assert_starts(admit("a", "/x", "X_Original_URL: /admin\r\n"), "401");
    assert_starts(admit("a", "/x/admin;a", ""), "GET");
    lead("c", (struct route){.path = slice_text("/x/y"), .users = slice_text("ann:" HASH "\n")});
    assert_starts(admit("a", "/x%2F;a/y", ""), "401");
    assert_starts(admit("a", "/x%3Ba%252Fb/y", ""), "401");
    assert_starts(admit("a", "/x%3Ba\\b/y", ""), "401");
    assert_starts(admit("a", "/x%2Fadmin?/../admin", ""), "GET");
}

TEST_ANEW(test_only_the_plain_spelling_of_an_open_path_needs_no_login)
{
    static const char *const prefixes[] = {"/;x/public", "//public",    "/./public",
                                           "/%70ublic",  "/public;x/",  "/public%2Fx",
                                           "/public\\x", "/x/../public"};
    static const char *const escapes[] = {"/public/;%2F..%2Fx", "/public/..%3B/x",
                                          "/public/..%20/x", "/public/%252e%252e/x",
                                          "/public/.%09./x"};
    static const char *const open[] = {"/public", "/public?/..", "/public//a;b/..c",
                                       "/caf%c3%a9/x"};

    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"), .users = slice_text("ann:" HASH "\n")});
    lead("b", (struct route){.path = slice_text("/public"), .is_public = true});
    lead("c", (struct route){.path = slice_text("/caf%C3%A9"), .is_public = true});
    for (unsigned i = 0; i < sizeof escapes / sizeof escapes[0]; i++)
        assert_starts(admit("a", escapes[i], ""), "401");
    for (unsigned service = 0; service < 2; service++) {
        for (unsigned i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
            assert_starts(admit("a", prefixes[i], ""), "401");
            assert_starts(admit("a", prefixes[i], ANN), "GET");
        }
        assert_starts(admit("a", "/public/a%20b", ""), "GET");
        assert_starts(admit("a", "/public/a%2Fb;c/d", ""), "GET");
        assert_starts(admit("a", open[service], ""), "GET");
        assert_starts(admit("a", open[service + 2], ""), "GET");
        lead("b", (struct route){.path = slice_text("/public"),
                                 .service = slice_text("other"),
                                 .is_public = true});
    }
}

TEST_ANEW(test_a_stripped_prefix_is_redirected_to_its_folder)
{
    static const char *const paths[] = {"/app", "/app/"};

    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"), .max_body = 5});
    for (unsigned i = 0; i < 2; i++) {
        lead("b", (struct route){.path = slice_text(paths[i]), .strips_prefix = true});
        assert_string_equal(admit("a", "/app?x", "Content-Length: 6\r\nAccept: text/html,*/*\r\n"),
                            "308 Location: /app/?x\r\n");
        assert_string_equal(admit("a", "//app", "Accept: text/html\r\n"),
                            "308 Location: /app/\r\n");
        assert_starts(admit("a", "/app", "Accept: */*\r\n"), "GET / ");
        assert_starts(admit("a", "/app/?x", ""), "GET /?x ");
        assert_starts(admit("a", "/app",
                            "Accept: text/html\r\nConnection: upgrade\r\nUpgrade: websocket\r\n"),
                      "GET / ");
    }
    lead("c", (struct route){.path = slice_text("/app")});
    assert_starts(admit("a", "/app", ""), "GET /app ");
}

TEST_ANEW(test_a_redirect_does_not_apply_to_its_own_destination)
{
    static const char *const urls[] = {"/app/", "/app/*", "https://a/app/", "/app/#top"};

    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/")});
    for (unsigned i = 0; i < sizeof urls / sizeof urls[0]; i++) {
        lead("b", (struct route){.host = slice_text("a"),
                                 .path = slice_text("/app"),
                                 .redirect = slice_text(urls[i])});
        assert_starts(admit("a", "/app", ""), "308");
        assert_starts(admit("a", "/app/", ""), "GET /app/ ");
    }
    lead("b", (struct route){.host = slice_text("a"),
                             .path = slice_text("/app"),
                             .redirect = slice_text("https://b/app/")});
    assert_starts(admit("a", "/app/", ""), "308");
    lead("b", (struct route){.host = slice_text("*.b"),
                             .path = slice_text("/app"),
                             .redirect = slice_text("https://www.b/app/v2/*")});
    assert_starts(admit("old.b", "/app/v2/x", ""), "308");
    assert_starts(admit("WWW.b", "/app/v2/x", ""), "GET");
    assert_starts(admit("www.b", "/app/v2", ""), "GET");
    assert_starts(admit("www.b", "/app/v22", ""), "308");
}

TEST_ANEW(test_a_request_is_not_redirected_to_its_own_url)
{
    static const char *const urls[] = {"http://www.b", "http://www.b/*", "http://www.b/x?y#z"};

    for (unsigned i = 0; i < sizeof urls / sizeof urls[0]; i++) {
        client_is("10.0.0.9", true);
        lead("b", (struct route){.host = slice_text("*.b"),
                                 .path = slice_text("/x"),
                                 .redirect = slice_text(urls[i])});
        assert_starts(admit("old.b", "/x?y", ""), "308");
        assert_starts(admit("www.b", "/x?y", ""), i == 1 ? "308" : "404");
        assert_starts(admit("www.b:81", "/x?y", ""), "308");
        assert_starts(admit("www.b", "/x?y", "X-Forwarded-Proto: https\r\n"), "308");
    }
    lead("b", (struct route){.path = slice_text("/"), .redirect = slice_text("https://www.b/*")});
    assert_starts(admit("www.b", "/x", ""), "308");
    asked.is_tls = true;
    assert_starts(admit("WWW.b", "/x", ""), "404");
}

TEST_ANEW(test_address_lists_apply_to_the_real_client)
{
    static const char *const cases[][2] = {
        {"10.1.0.1", "GET"}, {"10.9.0.1", "403"},   {"11.0.0.1", "403"}, {"::ffff:10.9.0.1", "403"},
        {"fd00::1", "GET"},  {"10.1.0.1:9", "GET"}, {"unknown", "403"},  {"", "403"}};
    const struct route route = {.path = slice_text("/"),
                                .allow = slice_text("10.0.0.0/8\nfd00::/8\n"),
                                .deny = slice_text("10.9.0.0/16\n")};
    char field[80];

    lead("a", route);
    client_is("10.0.0.9", true);
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        (void)snprintf(field, sizeof field, "X-Forwarded-For: 10.0.0.1, %s\r\n", cases[i][0]);
        assert_starts(admit("a", "/", field), cases[i][1]);
    }
    client_is("11.0.0.1", false);
    assert_starts(admit("a", "/", "X-Forwarded-For: 10.0.0.1\r\n"), "403");
    lead("b", (struct route){.host = slice_text(":5432"), .allow = route.allow});
    asked.port = 5432;
    assert_false(proxy_port_admits(proxy, &asked));
    asked.client = slice_text("10.0.0.1");
    assert_true(proxy_port_admits(proxy, &asked));
}

TEST_ANEW(test_a_prefix_is_stripped_and_headers_are_replaced)
{
    client_is("10.0.0.9", false);
    lead("a",
         (struct route){.path = slice_text("/api"),
                        .strips_prefix = true,
                        .request_headers = slice_text("X-Forwarded-Proto: https\r\nCookie: \r\n")});
    assert_string_equal(admit("a", "/api/a%2Fb?c", "Cookie: x\r\nX_Forwarded_Prefix: /y\r\n"),
                        "GET /a%2Fb?c HTTP/1.1\r\nHost: a\r\nX-Forwarded-Proto: https\r\n"
                        "X-Forwarded-Prefix: /api\r\nX-Forwarded-For: 10.0.0.9\r\n"
                        "X-Forwarded-Host: a\r\nVia: 1.1 gossamer\r\n\r\n");
    assert_starts(admit("a", "/api/", ""), "GET / ");
    assert_starts(admit("a", "//%61pi/x", ""), "GET /x ");
    assert_starts(admit("a", "/api/../api/x", ""), "400");
    assert_starts(admit("a", "/api%2Fx", ""), "400");
}

TEST_ANEW(test_a_stripped_path_has_the_restrictions_of_its_route)
{
    struct route admin = {.path = slice_text("/admin"), .max_body = 5};

    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/api"), .strips_prefix = true});
    lead("b", admin);
    lead("c", (struct route){.path = slice_text("/"), .max_body = 5});
    lead("d", (struct route){.path = slice_text("/admin/open")});
    assert_starts(admit("a", "/api/admin", "Content-Length: 6\r\n"), "413");
    assert_starts(admit("a", "/api/%41dmin/x?y", "Content-Length: 6\r\n"), "413");
    assert_starts(admit("a", "/api/admin/open", "Content-Length: 6\r\n"), "GET /admin/open ");
    assert_starts(admit("a", "/api/users", "Content-Length: 6\r\n"), "GET /users ");
    assert_starts(admit("a", "/api/?/admin", "Content-Length: 6\r\n"), "GET /?/admin ");
}

TEST_ANEW(test_a_body_is_limited)
{
    struct proxy_body body = {.framing = PROXY_CHUNKED, .is_limited = true, .allowed = 5};
    uint8_t fits[] = "3\r\nabc\r\n2\r\nde\r\n", more[] = "1\r\nf\r\n";
    size_t taken, kept;

    client_is("10.0.0.9", false);
    lead("a", (struct route){.path = slice_text("/"), .max_body = 5});
    assert_starts(admit("a", "/", "Content-Length: 5\r\n"), "GET");
    assert_starts(admit("a", "/", "Content-Length: 6\r\n"), "413");
    assert_true(proxy_body_pass(&body, fits, sizeof fits - 1, &taken, &kept));
    assert_false(proxy_body_pass(&body, more, sizeof more - 1, &taken, &kept));
    assert_true(body.is_too_large);
    assert_int_equal(kept, 0);
}
