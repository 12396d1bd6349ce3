/* proxy_write_test.c: heads as the next one sees them. */
#include "test.h"

#include "proxy.h"

static struct proxy_head head;
static char room[4096];

static const char *request(const char *text, bool is_trusted)
{
    const struct proxy_client client = {.address = slice_text("10.0.0.9"),
                                        .is_trusted = is_trusted};
    struct writer out = writer_over(room, sizeof room - 1);

    assert_int_equal(proxy_request_read(&head, slice_text(text)), STATUS_OK);
    proxy_request_write(&head, &client, &out);
    assert_false(out.is_full);
    room[out.size] = 0;
    return room;
}

static const char *answer(const char *text, const struct proxy_told *told)
{
    struct writer out = writer_over(room, sizeof room - 1);

    assert_int_equal(proxy_answer_read(&head, slice_text(text)), STATUS_OK);
    proxy_answer_write(&head, told, &out);
    room[out.size] = 0;
    return room;
}

TEST(test_what_is_for_one_connection_ends_here)
{
    assert_string_equal(request("GET /a HTTP/1.1\r\nHost: a.example\r\nConnection: close, X-Hop\r\n"
                                "Keep-Alive: 5\r\nX-Hop: 1\r\nProxy-Connection: x\r\nAccept: b\r\n"
                                "X-Forwarded-For: 1.1.1.1\r\nForwarded: for=1.1.1.1\r\n"
                                "X-Forwarded-Proto: https\r\nTE: trailers\r\n\r\n",
                                false),
                        "GET /a HTTP/1.1\r\nHost: a.example\r\nAccept: b\r\n"
                        "X-Forwarded-For: 10.0.0.9\r\nX-Forwarded-Proto: http\r\n"
                        "X-Forwarded-Host: a.example\r\nTE: trailers\r\nConnection: TE\r\n"
                        "Via: 1.1 gossamer\r\n\r\n");
}

TEST(test_a_trusted_proxy_is_believed)
{
    assert_string_equal(request("POST / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 1.1.1.1\r\n"
                                "X-Forwarded-Proto: https\r\nContent-Length: 007\r\n\r\n",
                                true),
                        "POST / HTTP/1.1\r\nHost: a\r\nX-Forwarded-Proto: https\r\n"
                        "Content-Length: 7\r\nX-Forwarded-For: 1.1.1.1, 10.0.0.9\r\n"
                        "X-Forwarded-Host: a\r\nVia: 1.1 gossamer\r\n\r\n");
}

TEST(test_a_field_that_frames_cannot_be_taken_out)
{
    const char *text = request("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n"
                               "Connection: Content-Length, Host, X-Forwarded-For\r\n\r\n",
                               false);

    assert_non_null(strstr(text, "Host: a\r\n"));
    assert_non_null(strstr(text, "Content-Length: 3\r\n"));
    assert_non_null(strstr(text, "X-Forwarded-For: 10.0.0.9\r\n"));
}

TEST(test_an_upgrade_passes)
{
    const struct proxy_told told = {.is_closing = true};

    assert_non_null(
        strstr(request("GET / HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\n"
                       "Upgrade: websocket\r\n\r\n",
                       false),
               "Upgrade: websocket\r\nConnection: upgrade\r\n"));
    assert_null(
        strstr(request("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\n"
                       "HTTP2-Settings: a\r\nUpgrade: h2c\r\n\r\n",
                       false),
               "Upgrade"));
    assert_string_equal(answer("HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\n"
                               "Connection: Upgrade\r\n\r\n",
                               &told),
                        "HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\n"
                        "Connection: upgrade\r\n\r\n");
}

TEST(test_an_answer_names_its_instance)
{
    const struct proxy_told told = {.served_by = slice_text("web-1"),
                                    .cookie = slice_text("00ff"),
                                    .cookie_path = slice_text("/a"),
                                    .is_closing = true};
    const struct proxy_told old = {.is_http10 = true, .is_closing = true};

    assert_string_equal(answer("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n"
                               "Connection: keep-alive\r\nA: b\r\n\r\n",
                               &told),
                        "HTTP/1.1 200 OK\r\nA: b\r\nTransfer-Encoding: chunked\r\n"
                        "Connection: close\r\nX-Served-By: web-1\r\n"
                        "Set-Cookie: gossamer-instance=00ff; Path=/a; HttpOnly; SameSite=Lax\r\n"
                        "\r\n");
    assert_string_equal(answer("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", &old),
                        "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n");
    assert_string_equal(answer("HTTP/1.1 100 Continue\r\n\r\n", &told),
                        "HTTP/1.1 100 Continue\r\n\r\n");
}

TEST(test_other_spellings_of_controlled_headers_are_removed)
{
    for (unsigned is_trusted = 0; is_trusted < 2; is_trusted++)
        assert_string_equal(request("GET / HTTP/1.1\r\nHost: a\r\nX_Forwarded_For: 1.1.1.1\r\n"
                                    "x-forwarded_proto: https\r\nX.Real.IP: 1.1.1.1\r\n"
                                    "Content_Length: 5\r\nTransfer_Encoding: chunked\r\n"
                                    "Api_Key: k\r\n\r\n",
                                    is_trusted),
                            "GET / HTTP/1.1\r\nHost: a\r\nApi_Key: k\r\n"
                            "X-Forwarded-For: 10.0.0.9\r\nX-Forwarded-Proto: http\r\n"
                            "X-Forwarded-Host: a\r\nVia: 1.1 gossamer\r\n\r\n");
    assert_null(strstr(request("GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-Ssl: https\r\n"
                               "X-Forwarded-Scheme: https\r\nX-Forwarded-Protocol: https\r\n\r\n",
                               false),
                       "https"));
}
