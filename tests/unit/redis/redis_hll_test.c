/* redis_hll_test.c: estimates, the same as redis-server's. */
#include "redis_call.h"

TEST(test_few)
{
    call_new();
    SAYS("PFCOUNT h", ":0");
    SAYS("PFADD h", ":1");
    SAYS("PFADD h", ":0");
    SAYS("PFADD h a b c", ":1");
    SAYS("PFADD h a b", ":0");
    SAYS("PFCOUNT h", ":3");
    SAYS("SET h text", "+OK");
    SAYS("PFADD h a", "-WRONGTYPE Key is not a valid HyperLogLog string value.");
    SAYS("PFCOUNT h", "-WRONGTYPE Key is not a valid HyperLogLog string value.");
}

/* Through both forms; the numbers are redis-server 7.0's. */
TEST(test_many)
{
    static const struct {
        unsigned count;
        const char *reply, *size;
    } rows[] = {{100, ":99", ":285"}, {1000, ":997", ":1897"}, {10000, ":10017", ":12304"}};
    char line[64];
    unsigned i = 0;

    call_new();
    for (size_t row = 0; row < sizeof(rows) / sizeof(rows[0]); row++) {
        for (; i < rows[row].count; i++) {
            snprintf(line, sizeof(line), "PFADD h element:%u", i);
            (void)call(line);
        }
        SAYS("PFCOUNT h", rows[row].reply);
        SAYS("STRLEN h", rows[row].size);
    }
}

TEST(test_join)
{
    struct slice args[] = {slice_text("PFJOINED"), slice_text("h"), SLICE_NONE, SLICE_NONE};
    char copy[64];
    const char *text;

    call_new();
    SAYS("PFADD h a b c", ":1");
    text = call("GET h") + strlen("$27 ");
    memcpy(copy, text, sizeof(copy));
    call_new();
    SAYS("PFADD h c d", ":1");
    args[2] = slice_of(copy, 27);
    assert_string_equal(call_bytes(args, 4), ":4");
    SAYS("PFCOUNT h", ":2");
    args[0] = slice_text("PFJOIN");
    assert_string_equal(call_bytes(args, 3), "+OK");
    SAYS("PFCOUNT h", ":4");
    SAYS("PFJOIN h text", "-WRONGTYPE Key is not a valid HyperLogLog string value.");
}
