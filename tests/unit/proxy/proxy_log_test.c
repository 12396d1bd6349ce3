/* proxy_log_test.c: a line for each request, whatever the client says. */
#include "test.h"

#include "proxy.h"

static const char *line(const char *request, struct slice client, bool is_trusted)
{
    static char text[32768];
    static struct proxy_head head;
    const struct proxy_ask ask = {.head = &head, .client = client, .is_trusted = is_trusted};
    const struct proxy_logged logged = {200, 512, slice_text("web-1"), 12345};
    uint8_t room[16384];
    struct writer begun = writer_over(room, sizeof room);
    struct writer out = writer_over(text, sizeof text - 1);

    (void)!proxy_request_read(&head, slice_text(request));
    proxy_log_begin(&ask, false, UINT64_C(1795255200000), &begun);
    proxy_log_end(writer_done(&begun), &logged, &out);
    text[out.size] = 0;
    return text;
}

TEST(test_a_line_is_as_web_servers_write_it)
{
    assert_string_equal(line("GET /a?b HTTP/1.1\r\nHost: shop:80\r\nUser-Agent: curl/8\r\n\r\n",
                             slice_text("192.0.2.7"), false),
                        "192.0.2.7 - - [21/Nov/2026:10:00:00 +0000] \"GET /a?b HTTP/1.1\" 200 512 "
                        "\"-\" \"curl/8\" \"shop\" \"web-1\" 0.012\n");
}

TEST(test_clients_write_no_fields)
{
    const char *text = line("GET / HTTP/1.0\r\nHost: a\r\nReferer: x\" 200 \\\r\n"
                            "User-Agent: \xc3\xa4\t1\r\nX-Forwarded-For: 10.1.1.1, b\" c\r\n\r\n",
                            slice_text("192.0.2.7"), true);

    assert_non_null(strstr(text, " 512 \"x\\\" 200 \\\\\" \"\\xc3\\xa4\\x091\" "));
    assert_true(strncmp(text, "192.0.2.7 ", 10) == 0); /* what the proxy says is no address */
    assert_ptr_equal(strchr(text, '\n'), text + strlen(text) - 1);
    text = line("GET / HTTP/1.0\r\nHost: a\r\nX-Forwarded-For: 10.1.1.1, 192.0.2.9\r\n\r\n",
                slice_text("192.0.2.7"), true);
    assert_true(strncmp(text, "192.0.2.9 ", 10) == 0);
    assert_non_null(
        strstr(line("nonsense\r\n\r\n", slice_text("192.0.2.7"), false), "+0000] \"-\" 200"));
}
