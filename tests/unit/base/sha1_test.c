/* sha1_test.c: a vector of RFC 3174, and lengths around the ends of blocks. */
#include "test.h"
#include "bytes.h"
#include "hash.h"

static void assert_sha(struct slice text, const char *hex)
{
    uint8_t sha[SHA1_SIZE];
    char told[2 * SHA1_SIZE + 1];

    hash_sha1(text, sha);
    for (unsigned i = 0; i < SHA1_SIZE; i++)
        snprintf(told + 2 * i, 3, "%02x", sha[i]);
    assert_string_equal(told, hex);
}

TEST(test_vectors)
{
    static const struct {
        size_t size;
        const char *hex;
    } rows[] = {
        {0, "da39a3ee5e6b4b0d3255bfef95601890afd80709"},
        {1, "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8"},
        {55, "c1c8bbdc22796e28c0e15163d20899b65621d65a"},
        {56, "c2db330f6083854c99d4b5bfb6e8f29f201be699"},
        {63, "03f09f5b158a7a8cdad920bddc29b81c18a551f5"},
        {64, "0098ba824b5c16427bd7a1122a5a442a25ec644d"},
        {65, "11655326c708d70319be2610e8a57d9a5b959d3b"},
        {119, "ee971065aaa017e0632a8ca6c77bb3bf8b1dfc56"},
        {120, "f34c1488385346a55709ba056ddd08280dd4c6d6"},
        {128, "ad5b3fdbcb526778c2839d2f151ea753995e26a0"},
    };
    uint8_t text[128];

    memset(text, 'a', sizeof text);
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_sha(slice_of(text, rows[i].size), rows[i].hex);
    assert_sha(slice_text("abc"), "a9993e364706816aba3e25717850c26c9cd0d89d");
}
