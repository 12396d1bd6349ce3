#include "test.h"
#include "hash.h"
#include "config/host_value.h"

static bool parse(enum host_kind kind, uint64_t high, const char *text, uint64_t *number)
{
    struct host_setting setting = {"k", kind, "", 2, high, 0, "one|two|three", ""};
    char why[HOST_WHY_SIZE] = "";
    bool is_good = host_value_parse(&setting, text, number, why);

    assert_true(is_good || why[0] != 0); /* every refusal says why */
    return is_good;
}

TEST(test_sizes_and_durations)
{
    uint64_t number;

    assert_true(parse(KIND_SIZE, 1ull << 50, "64KiB", &number) && number == 65536);
    assert_true(parse(KIND_SIZE, 1ull << 50, "3TiB", &number) && number == 3ull << 40);
    assert_true(parse(KIND_SIZE, 1ull << 50, "9B", &number) && number == 9);
    assert_true(parse(KIND_RATE, 1ull << 50, "32MiB/s", &number) && number == 32u << 20);
    assert_false(parse(KIND_RATE, 1ull << 50, "0", &number)); /* below the least */
    assert_false(parse(KIND_SIZE, 1ull << 50, "32MiB/s", &number));
    assert_true(parse(KIND_DURATION, 1ull << 50, "250ms", &number) && number == 250);
    assert_true(parse(KIND_DURATION, 1ull << 50, "7d", &number) && number == 604800000);
    assert_false(parse(KIND_SIZE, 1ull << 50, "64", &number)); /* a bare number */
    assert_false(parse(KIND_SIZE, 1ull << 50, "KiB", &number));
    assert_false(parse(KIND_SIZE, 1ull << 50, "-1B", &number));
    assert_false(parse(KIND_SIZE, 1ull << 50, "1.5KiB", &number));
    assert_false(parse(KIND_SIZE, 1ull << 50, "1B", &number));                     /* below 2 */
    assert_false(parse(KIND_SIZE, 1ull << 50, "999999TiB", &number));              /* above */
    assert_false(parse(KIND_SIZE, UINT64_MAX - 1, "999999999999999TiB", &number)); /* overflow */
    assert_false(parse(KIND_SIZE, 1ull << 50, "9999999999999999999999B", &number));
    assert_false(parse(KIND_DURATION, 1ull << 50, "0", &number)); /* a number, but below 2 */
}

TEST(test_counts)
{
    uint64_t number;

    assert_true(parse(KIND_COUNT, 10, "7", &number) && number == 7);
    assert_false(parse(KIND_COUNT, 10, "11", &number));
    assert_false(parse(KIND_COUNT, 10, "7s", &number));
    assert_true(parse(KIND_POWER, 4096, "1024", &number) && number == 1024);
    assert_false(parse(KIND_POWER, 4096, "1000", &number));
}

TEST(test_weights)
{
    uint64_t number;

    assert_true(parse(KIND_WEIGHT, 0, "1", &number) && number == 256);
    assert_true(parse(KIND_WEIGHT, 0, "0.5", &number) && number == 128);
    assert_true(parse(KIND_WEIGHT, 0, "0", &number) && number == 0);
    assert_true(parse(KIND_WEIGHT, 0, "64", &number) && number == 16384);
    assert_false(parse(KIND_WEIGHT, 0, "64.1", &number));
    assert_false(parse(KIND_WEIGHT, 0, "1.", &number));
    assert_false(parse(KIND_WEIGHT, 0, "1.23456", &number));
    assert_false(parse(KIND_WEIGHT, 0, "-1", &number));
    assert_true(parse(KIND_SHARE, 0, "0.01", &number) && number == 100);
    assert_true(parse(KIND_SHARE, 0, "1", &number) && number == 10000);
    assert_false(parse(KIND_SHARE, 0, "1.1", &number));
}

TEST(test_choices_and_words)
{
    uint64_t number;
    char longest[65];

    assert_true(parse(KIND_CHOICE, 0, "three", &number) && number == 2);
    assert_false(parse(KIND_CHOICE, 0, "thre", &number));
    assert_false(parse(KIND_CHOICE, 0, "one|two", &number));
    assert_true(parse(KIND_BOOL, 0, "true", &number) && number == 1);
    assert_true(parse(KIND_BOOL, 0, "false", &number) && number == 0);
    assert_false(parse(KIND_BOOL, 0, "y", &number));
    assert_false(parse(KIND_BOOL, 0, "1", &number));
    assert_true(parse(KIND_NAME, 0, "peer-1", &number));
    assert_false(parse(KIND_NAME, 0, "1peer", &number));
    assert_false(parse(KIND_NAME, 0, "Peer", &number));
    memset(longest, 'a', 64);
    longest[64] = 0;
    assert_false(parse(KIND_NAME, 0, longest, &number));
    assert_false(parse(KIND_LABEL, 0, longest, &number));
    assert_true(parse(KIND_LABEL, 0, longest + 1, &number));
    assert_false(parse(KIND_LABEL, 0, "a b", &number));
    assert_false(parse(KIND_LABEL, 0, "", &number));
    assert_false(parse(KIND_PATH, 0, "", &number));
    assert_false(parse(KIND_PATH, 0, "~/gossamer", &number));
    assert_false(parse(KIND_PATH, 0, "\u201c/srv/gossamer\u201d", &number));
    assert_false(parse(KIND_PATH, 0, "'/srv/gossamer'", &number));
    assert_true(parse(KIND_PATH, 0, "./~", &number));
    assert_true(parse(KIND_PATH, 0, "/srv/~", &number));
}

/* What has one meaning is taken as people and other programs write it. */
TEST(test_other_spellings)
{
    static const char *const sizes[] = {"64MiB", "64M",  "64Mi",   "64m",
                                        "64mb",  "64MB", "64 MiB", "64mib"};
    static const char *const rates[] = {"64MiB/s", "64M", "64MB/s", "64M/s"};
    static const char *const minutes[] = {"5m", "5min", "5 minutes", "300s", "300S", "300sec"};
    static const char *const yes[] = {"true", "True", "TRUE", "yes", "Yes", "on", "ON"};
    static const char *const no[] = {"false", "False", "no", "NO", "off"};
    uint64_t number;

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
        assert_true(parse(KIND_SIZE, 1ull << 50, sizes[i], &number) && number == 64u << 20);
    for (size_t i = 0; i < sizeof rates / sizeof rates[0]; i++)
        assert_true(parse(KIND_RATE, 1ull << 50, rates[i], &number) && number == 64u << 20);
    for (size_t i = 0; i < sizeof minutes / sizeof minutes[0]; i++)
        assert_true(parse(KIND_DURATION, 1ull << 50, minutes[i], &number) && number == 300000);
    for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++)
        assert_true(parse(KIND_BOOL, 0, yes[i], &number) && number == 1);
    for (size_t i = 0; i < sizeof no / sizeof no[0]; i++)
        assert_true(parse(KIND_BOOL, 0, no[i], &number) && number == 0);
    assert_true(parse(KIND_CHOICE, 0, "TWO", &number) && number == 1);
    assert_false(parse(KIND_RATE, 1ull << 50, "64Mb/s", &number)); /* bits? */
    assert_false(parse(KIND_DURATION, 1ull << 50, "5M", &number)); /* months? */
}

static void expect_text(enum host_kind kind, const char *choices, const char *text,
                        const char *kept)
{
    struct host_setting setting = {"k", kind, "", 0, 5000, 0, choices, ""};
    char why[HOST_WHY_SIZE], word[HOST_WORD_SIZE];
    uint64_t number;

    assert_true(host_value_parse(&setting, text, &number, why));
    host_value_text(&setting, text, number, word);
    assert_string_equal(word, kept);
}

/* Clients are shown words and numbers as JSON, so they are kept in one spelling. */
TEST(test_one_spelling_is_kept)
{
    expect_text(KIND_BOOL, "", "Yes", "true");
    expect_text(KIND_BOOL, "", "off", "false");
    expect_text(KIND_CHOICE, "one|two|three", "THREE", "three");
    expect_text(KIND_CHOICE, "one|two|three", "one", "one");
    expect_text(KIND_COUNT, "", "007", "7");
    expect_text(KIND_COUNT, "auto", "Auto", "auto");
    expect_text(KIND_POWER, "", "1024", "1024");
    expect_text(KIND_SIZE, "", "4k", "");
}

TEST(test_ports_and_urls)
{
    static const char *const ports[] = {"5432", "20000-20099", "1-65535"};
    static const char *const no_ports[] = {"abc", "0", "5-4", "5-", "-5", "65536", "1-65536", "5 "};
    static const char *const urls[] = {"http://127.0.0.1:9000/scale", "https://a.example"};
    static const char *const no_urls[] = {"a.example",  "ftp://a",    "http://",   "http:///x",
                                          "http://:80", "http://a b", "http://a\n"};
    uint64_t number;

    for (size_t i = 0; i < sizeof ports / sizeof ports[0]; i++)
        assert_true(parse(KIND_PORTS, 0, ports[i], &number));
    for (size_t i = 0; i < sizeof no_ports / sizeof no_ports[0]; i++)
        assert_false(parse(KIND_PORTS, 0, no_ports[i], &number));
    for (size_t i = 0; i < sizeof urls / sizeof urls[0]; i++)
        assert_true(parse(KIND_URL, 0, urls[i], &number));
    for (size_t i = 0; i < sizeof no_urls / sizeof no_urls[0]; i++)
        assert_false(parse(KIND_URL, 0, no_urls[i], &number));
}

TEST(test_seeds)
{
    static const char *const good[] = {"10.0.0.1",      "10.0.0.1:7440", "n1",  "n1.example.org:1",
                                       "peer_1",        "[::1]:7440",    "::1", "[fe80::1]",
                                       "gossamer_AbCd", "N1:65535"};
    static const char *const bad[] = {"10.0.0.1:74400",
                                      "10.0.0.1:0",
                                      "http://10.0.0.1:7440",
                                      "n1:",
                                      "n1:http",
                                      "10.0.0.256",
                                      "a b",
                                      ":7440",
                                      "n1/v1",
                                      "[::1",
                                      "[::1]:70000",
                                      ""};
    uint64_t number;

    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_true(parse(KIND_SEEDS, 0, good[i], &number));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(parse(KIND_SEEDS, 0, bad[i], &number));
}

static void expect_endpoint(const char *text, const char *address)
{
    struct host_endpoint endpoint;
    char why[HOST_WHY_SIZE], room[ADDRESS_TEXT_MAX];

    assert_true(host_endpoint_parse(text, &endpoint, why));
    assert_string_equal(address_format(&endpoint.address, room), address);
    assert_string_equal(endpoint.path, "");
}

TEST(test_endpoints)
{
    static const char *const bad[] = {
        "",       "127.0.0.1", "127.0.0.1:", "127.0.0.1:65536", "[::1]",
        "::1:80", "host:80",   "unix:",      "1.2.3:4",         "127.0.0.1:http"};
    struct host_endpoint endpoint;
    char why[HOST_WHY_SIZE], longest[200] = "unix:/";

    expect_endpoint("127.0.0.1:7480", "127.0.0.1:7480");
    expect_endpoint("[::1]:1", "[::1]:1");
    expect_endpoint("localhost:9", "127.0.0.1:9");
    expect_endpoint(":7440", "[::]:7440");
    assert_true(host_endpoint_parse("unix:/run/x.sock", &endpoint, why));
    assert_string_equal(endpoint.path, "/run/x.sock");
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(host_endpoint_parse(bad[i], &endpoint, why));
    memset(longest + 6, 'x', 150);
    assert_false(host_endpoint_parse(longest, &endpoint, why));
}
