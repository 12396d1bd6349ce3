/* edge_ui_test.c: the page for browsers: its files by exact name, and nothing beside them. */
#include "edge_client.h"
#include "api/edge_api_impl.h"
#include "hash.h"

static struct client client;

static const char *ask(const char *line, const char *fields)
{
    assert_false(client_ask(&client, line, fields));
    return client_take(&client);
}

TEST(test_files_with_their_fields)
{
    static const char *const rows[][3] = {
        {"GET /ui", "text/html", "<!doctype html>"},
        {"GET /ui/", "text/html", "<!doctype html>"},
        {"GET /ui/app.js", "text/javascript", "import "},
        {"GET /ui/style.css", "text/css", "prefers-color-scheme"},
        {"GET /ui/icon.svg", "image/svg+xml", "<svg"},
    };

    client_open(&client, "sesame");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *reply = ask(rows[i][0], "");

        assert_has(reply, "HTTP/1.1 200 ");
        assert_has(reply, rows[i][1]);
        assert_has(reply, rows[i][2]);
        assert_has(reply, "\r\nContent-Security-Policy: default-src 'none'; script-src 'self'; "
                          "style-src 'self'; img-src 'self' blob:; frame-ancestors 'none'; "
                          "base-uri 'none'; form-action 'none'; connect-src 'self'\r\n");
        assert_lacks(reply, "Policy: sandbox");
        assert_has(reply, "\r\nX-Content-Type-Options: nosniff\r\n");
        assert_has(reply, "\r\nReferrer-Policy: no-referrer\r\n");
        assert_has(reply, "\r\nCache-Control: no-cache\r\n");
    }
    client_close(&client);
}

TEST(test_a_good_copy_is_not_sent_again)
{
    char field[64] = "If-None-Match: ", other[64];
    const char *etag;

    client_open(&client, NULL);
    etag = strstr(ask("GET /ui/app.js", "Accept-Encoding: gzip\r\n"), "\r\nETag: ") + 8;
    memcpy(field + 15, etag, 20); /* "k3WvQ0xN1vQ-gzip" CR LF */
    assert_has(field, "-gzip\"\r\n");
    assert_has(ask("GET /ui/app.js", field), "HTTP/1.1 304 ");
    assert_has(ask("GET /ui/style.css", field), "HTTP/1.1 200 ");
    memcpy(other, field, sizeof other);
    other[16] = other[16] == 'A' ? 'B' : 'A';
    assert_has(ask("GET /ui/app.js", other), "HTTP/1.1 200 ");
    client_close(&client);
}

TEST(test_no_other_name)
{
    static const char *const names[] = {"GET /uix",          "GET /ui//",
                                        "GET /ui/app.js/",   "GET /ui/APP.JS",
                                        "GET /ui/embed.S",   "GET /ui/../ui/app.js",
                                        "GET /ui/app%2ejs",  "GET /ui/index.html",
                                        "GET /ui/app.js%00", "GET /ui/./app.js"};

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        assert_has(ask(names[i], ""), "HTTP/1.1 404 ");
    client_close(&client);
}

static bool member_at(void *context, uint32_t index, struct address *http)
{
    const char *const at[] = {"10.0.0.1:7480", "[::1]:7480", "10.0.0.3:7480"};

    (void)context;
    return index < 3 && address_parse(slice_text(at[index]), http);
}

/* A browser asks no peer that the policy does not name; it has no words for IPv6. */
TEST(test_the_page_may_go_on_with_other_peers)
{
    client_open(&client, NULL);
    client.edge->config.member = member_at;
    assert_has(ask("GET /ui/", ""), "; connect-src 'self' 10.0.0.1:7480 10.0.0.3:7480\r\n");
    client_close(&client);
}

/* http.ui: false */
TEST(test_no_page_where_it_is_off)
{
    client_open(&client, NULL);
    client.edge->config.has_ui = false;
    assert_has(ask("GET /ui/", ""), "http.ui");
    assert_has(ask("GET /ui/app.js", ""), "HTTP/1.1 404 ");
    client_close(&client);
}
