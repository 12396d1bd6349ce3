/* address_test.c: text both ways, what is refused, and the private ranges with their edges. */
#include "test.h"
#include "bytes.h"
#include "hash.h"

TEST(test_text_both_ways)
{
    static const char *const texts[] = {"127.0.0.1:18001",
                                        "255.255.255.255:65535",
                                        "0.0.0.0:0",
                                        "[::1]:5",
                                        "[2001:db8::ff00:42:8329]:443",
                                        "[::ffff:10.1.2.3]:1",
                                        "[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct address address, again;
        char text[ADDRESS_TEXT_MAX];

        assert_true(address_parse(slice_text(texts[i]), &address));
        assert_string_equal(address_format(&address, text), texts[i]);
        assert_true(address_parse(slice_text(text), &again));
        assert_true(address_equal(&address, &again));
    }
}

TEST(test_everything_else_is_refused)
{
    static const char *const texts[] = {"",
                                        ":",
                                        ":1",
                                        "1.2.3.4",
                                        "1.2.3.4:",
                                        "1.2.3.4:65536",
                                        "1.2.3.4:99999",
                                        "1.2.3.4:01",
                                        "1.2.3.4:+1",
                                        "1.2.3.4: 1",
                                        "1.2.3.4:1 ",
                                        " 1.2.3.4:1",
                                        "1.2.3:1",
                                        "01.2.3.4:1",
                                        "256.1.1.1:1",
                                        "::1:5",
                                        "[::1]",
                                        "[::1]5",
                                        "[::1:5",
                                        "::1]:5",
                                        "[]:5",
                                        "[1.2.3.4]:5",
                                        "[::1%lo]:5",
                                        "host:1",
                                        "[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:1",
                                        "none:0"};
    struct address address = {.family = 9};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_false(address_parse(slice_text(texts[i]), &address));
    assert_false(address_parse(slice_of("1.2.3.4\0x:1", 11), &address));
    assert_false(address_parse(SLICE_NONE, &address));
    assert_int_equal(address.family, 9);
}

TEST(test_no_address_has_a_text)
{
    struct address none = {0};
    char text[ADDRESS_TEXT_MAX];

    assert_string_equal(address_format(&none, text), "none:0");
    assert_false(address_is_loopback_or_private(&none));
}

static bool is_private(const char *text)
{
    struct address address;

    assert_true(address_parse(slice_text(text), &address));
    return address_is_loopback_or_private(&address);
}

TEST(test_private_ranges)
{
    static const char *const inside[] = {
        "127.0.0.1:1",   "127.255.255.255:1", "10.0.0.0:1",          "10.255.255.255:1",
        "172.16.0.0:1",  "172.31.255.255:1",  "192.168.0.0:1",       "192.168.255.255:1",
        "169.254.0.1:1", "[::1]:1",           "[fc00::]:1",          "[fdff::1]:1",
        "[fe80::1]:1",   "[febf::1]:1",       "[::ffff:127.0.0.1]:1"};
    static const char *const outside[] = {"126.255.255.255:1",
                                          "128.0.0.0:1",
                                          "9.255.255.255:1",
                                          "11.0.0.0:1",
                                          "172.15.255.255:1",
                                          "172.32.0.0:1",
                                          "192.167.255.255:1",
                                          "192.169.0.0:1",
                                          "169.253.0.1:1",
                                          "169.255.0.1:1",
                                          "0.0.0.0:1",
                                          "8.8.8.8:1",
                                          "[::]:1",
                                          "[::2]:1",
                                          "[fbff::1]:1",
                                          "[fe00::1]:1",
                                          "[fe7f::1]:1",
                                          "[fec0::1]:1",
                                          "[2001:db8::1]:1",
                                          "[::ffff:8.8.8.8]:1"};

    for (size_t i = 0; i < sizeof inside / sizeof *inside; i++)
        assert_true(is_private(inside[i]));
    for (size_t i = 0; i < sizeof outside / sizeof *outside; i++)
        assert_false(is_private(outside[i]));
}

static bool is_host(const char *text)
{
    struct address address = {0};

    assert_true(address_parse_host(slice_text(text), &address));
    assert_int_equal(address.port, 0);
    return address_is_host(&address);
}

TEST(test_hosts)
{
    struct address none;

    assert_true(is_host("10.0.0.7") && is_host("127.0.0.1") && is_host("::1") &&
                is_host("fd00::1"));
    assert_false(is_host("0.0.0.0") || is_host("224.0.0.1") || is_host("255.255.255.255"));
    assert_false(is_host("::") || is_host("ff02::1"));
    assert_false(address_parse_host(slice_text("10.0.0.7:80"), &none));
    assert_false(address_parse_host(slice_text("[::1]"), &none));
    assert_false(address_parse_host(slice_text("shop"), &none));
    assert_false(address_parse_host(SLICE_NONE, &none));
}

TEST(test_order_uses_every_field)
{
    struct address a = {.family = 4, .ip = {1}, .port = 5}, b = a;

    assert_int_equal(address_compare(&a, &b), 0);
    b.port = 6;
    assert_true(address_compare(&a, &b) < 0);
    a.ip[0] = 2;
    assert_true(address_compare(&a, &b) > 0);
    b.family = 6;
    assert_true(address_compare(&a, &b) < 0);
    assert_false(address_equal(&a, &b));
}
