#include "test.h"
#include "bytes.h"
#include "hash.h"
#include "os/host_network.h"

static bool has(const char *text, const char *address)
{
    struct host_network network;
    struct address to;

    assert_true(host_network_parse(text, &network));
    assert_true(address_parse(slice_text(address), &to));
    return host_network_has(&network, &to);
}

TEST(test_an_address_is_in_its_network)
{
    assert_true(has("10.0.0.0/8", "10.255.0.1:1"));
    assert_false(has("10.0.0.0/8", "11.0.0.1:1"));
    assert_true(has("172.16.0.0/12", "172.31.4.5:1"));
    assert_false(has("172.16.0.0/12", "172.32.0.1:1"));
    assert_true(has("192.0.2.7", "192.0.2.7:9"));
    assert_false(has("192.0.2.7", "192.0.2.6:9"));
    assert_true(has("0.0.0.0/0", "203.0.113.9:1"));
    assert_false(has("0.0.0.0/0", "[fd00::1]:1"));
    assert_true(has("fd00::/8", "[fdff::1]:1"));
    assert_false(has("fd00::/8", "[fe80::1]:1"));
    assert_true(has("::1", "[::1]:1"));
}

TEST(test_what_is_no_network_is_refused)
{
    static const char *const texts[] = {"",           "10",         "10.0.0.0/33", "10.0.0.0/",
                                        "/8",         "10.1.0.0/8", "fd00::/129",  "10.0.0.0/8x",
                                        "10.0.0/8",   "db.example", "10.0.0.1:80", "fd00::1/8",
                                        "10.0.0.0/-1"};
    struct host_network network;

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (host_network_parse(texts[i], &network))
            fail_msg("\"%s\" is taken for a network", texts[i]);
}
