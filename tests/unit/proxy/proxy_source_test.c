/* proxy_source_test.c: both versions of the PROXY protocol, whole, cut and damaged. */
#include "test.h"

#include "hash.h"
#include "proxy.h"

static const char *read_text(struct slice bytes, size_t wanted)
{
    static char text[ADDRESS_TEXT_MAX];
    struct address from;
    size_t size = 0;
    enum status status = proxy_source_read(bytes, &from, &size);

    if (status != STATUS_OK)
        return status == STATUS_BAD ? "bad" : "more";
    assert_int_equal(size, wanted);
    return from.family ? address_format(&from, text) : "none";
}

TEST(test_lines)
{
    static const struct {
        const char *line, *from;
    } rows[] = {
        {"PROXY TCP4 192.0.2.1 198.51.100.1 56324 443\r\n", "192.0.2.1:56324"},
        {"PROXY TCP6 2001:db8::1 2001:db8::2 1 2\r\n", "[2001:db8::1]:1"},
        {"PROXY UNKNOWN\r\n", "none"},
        {"PROXY UNKNOWN ffff::1 ffff::2 65535 65535\r\n", "none"},
        {"PROXY TCP4 192.0.2.1 198.51.100.1 56324 443\n", "bad"},
        {"PROXY TCP4 2001:db8::1 2001:db8::2 1 2\r\n", "bad"},
        {"PROXY TCP4 192.0.2.1 198.51.100.1 1\r\n", "bad"},
        {"PROXY TCP4 192.0.2.1 198.51.100.1 99999 1\r\n", "bad"},
        {"PROXY UDP4 192.0.2.1 198.51.100.1 1 2\r\n", "bad"},
        {"PROXY TCP4 192.0.2.1", "more"},
        {"PRO", "more"},
        {"GET / HTTP/1.1\r\n", "bad"},
    };

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_string_equal(read_text(slice_text(rows[i].line), strlen(rows[i].line)),
                            rows[i].from);
}

TEST(test_what_is_written_is_read)
{
    static const char *const texts[][2] = {{"192.0.2.1:56324", "198.51.100.1:443"},
                                           {"[2001:db8::1]:1", "[2001:db8::2]:65535"}};

    for (unsigned i = 0; i < 4; i++) {
        uint8_t room[128];
        struct writer out = writer_over(room, sizeof room);
        struct address from, to;

        assert_true(address_parse(slice_text(texts[i / 2][0]), &from));
        assert_true(address_parse(slice_text(texts[i / 2][1]), &to));
        proxy_source_write(1 + i % 2, &from, &to, &out);
        assert_string_equal(read_text(writer_done(&out), out.size), texts[i / 2][0]);
        for (size_t size = 0; size < out.size; size++)
            assert_string_equal(read_text(slice_of(room, size), 0), "more");
        if (i % 2 == 1) {
            room[12] = 0x31;
            assert_string_equal(read_text(writer_done(&out), out.size), "bad");
        }
    }
}

TEST(test_the_client_is_reported_if_the_families_differ)
{
    static const char *const texts[] = {"192.0.2.1:1", "[2001:db8::1]:2"};

    for (unsigned i = 0; i < 4; i++) {
        uint8_t buffer[128];
        struct writer out = writer_over(buffer, sizeof buffer);
        struct address from, to;

        assert_true(address_parse(slice_text(texts[i / 2]), &from));
        assert_true(address_parse(slice_text(texts[1 - i / 2]), &to));
        proxy_source_write(1 + i % 2, &from, &to, &out);
        assert_string_equal(read_text(writer_done(&out), out.size), texts[i / 2]);
    }
}
