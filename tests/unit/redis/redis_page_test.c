/* redis_page_test.c: what large values cost. That commands work on them all other tests of this
 * folder show, in which every piece is a page. */
#include "redis_call.h"

#define INSIDE 32768u /* as node_chunk.c has it */

static struct slice named[20000];
static uint32_t named_count;

static void name_page(void *context, const uint8_t *name)
{
    (void)context;
    named[named_count++] = slice_of(name, CHUNK_NAME_SIZE);
}

static void fill(const char *command, unsigned count)
{
    char line[128];

    call_new();
    call_pages(INSIDE);
    for (unsigned i = 0; i < count; i += 4) {
        unsigned at = command[0] == 'Z' ? i * 7919 % count : i;

        (void)snprintf(line, sizeof line, "%s k %u m%07u %u m%07u", command, at, i, at + 1, i + 1);
        (void)call(line);
    }
}

/* Bytes that each of 1,000 commands writes, pages and rows; `member` begins what it adds. */
static size_t cost(const char *command, const char *member, unsigned count)
{
    size_t rows = 0;
    char line[64];

    call_pages(INSIDE);
    for (unsigned i = 0; i < 1000; i++) {
        unsigned at = i * 104729 % count;

        if (member)
            (void)snprintf(line, sizeof line, "%s k %u %s%07u", command, at, member, at);
        else
            (void)snprintf(line, sizeof line, "%s k", command);
        (void)call(line);
        rows += call_row().size;
    }
    return (call_written + rows) / 1000;
}

TEST(test_a_push_onto_many)
{
    size_t few, many;

    fill("RPUSH", 2000);
    few = cost("RPUSH", "m", 1000);
    fill("RPUSH", 100000);
    many = cost("RPUSH", "m", 1000);
    assert_in_range(many, 1, 3 * few);
    many = cost("LPOP", NULL, 1000);
    assert_in_range(many, 1, 3 * few);
    assert_in_range(call_row().size, 1, 2 * INSIDE);
}

TEST(test_pops_from_the_end_of_a_page_return_every_element)
{
    char reply[32];

    fill("RPUSH", 20000);
    call_pages(INSIDE);
    for (unsigned i = 20000; i > 10000; i -= 4)
        for (unsigned k = 3; k <= 4; k++) {
            (void)snprintf(reply, sizeof reply, "$8 m%07u", i - k);
            SAYS("RPOP k", reply);
            (void)call("RPOP k");
        }
    SAYS("LLEN k", ":10000");
    assert_in_range(call_row().size, 1, INSIDE / 2);
}

TEST(test_an_addition_anywhere)
{
    fill("ZADD", 40000);
    assert_in_range(cost("ZADD", "n", 40000), 1, 2 * INSIDE);
}

/* Boxes that were full, and are cut in two, become pages with the others. */
TEST(test_few_changes_make_pages)
{
    unsigned made = 0;
    char line[64];

    call_new();
    call_pages(INSIDE);
    for (unsigned i = 0; i < 40000; i++) {
        (void)snprintf(line, sizeof line, "ZADD k %u m%07u", i, i);
        (void)call(line);
    }
    for (unsigned i = 0; i < 500; i++) {
        size_t before = call_written;

        (void)snprintf(line, sizeof line, "ZADD k %u m%07u", i * 104729 % 40000, i * 7919 % 40000);
        (void)call(line);
        made += call_written > before;
    }
    assert_in_range(made, 1, 200);
}

/* Who looks for a place asks for what is on the way to it, and not for all that is behind. */
TEST(test_a_search_asks_for_few)
{
    fill("ZADD", 100000);
    call_pages(INSIDE);
    SAYS("ZSCORE k m0077777", "$4 8145");
    assert_in_range(call_looked, 1, 40);
}

/* Pages that are missing are asked for once, however many entries are looked for in them. */
TEST(test_many_are_removed)
{
    fill("ZADD", 100000);
    call_pages(INSIDE);
    SAYS("ZREMRANGEBYSCORE k 1000 10999", ":5000");
    assert_in_range(call_fetched, 1, 1000);
    assert_in_range(call_looked, 1, 3000);
    SAYS("ZCARD k", ":45000");
    SAYS("ZCOUNT k 0 11000", ":501");
    SAYS("ZREMRANGEBYRANK k 1000 -1001", ":43000");
    SAYS("ZCARD k", ":2000");
    SAYS("ZCOUNT k 11997 98000", ":2");
}

/* What is void in pages does not pile up. */
TEST(test_pages_are_in_use)
{
    size_t whole;

    fill("ZADD", 20000);
    (void)cost("ZADD", "n", 20000);
    (void)cost("ZADD", "m", 20000);
    whole = call_value().size;
    named_count = 0;
    redis_list_chunks(call_row(), name_page, NULL);
    assert_in_range(named_count, whole / INSIDE / 2, 4 * whole / INSIDE + 4);
}

/* Nobody gets at pages by naming them. */
TEST(test_restored_bytes_name_none)
{
    struct slice args[] = {slice_text("RESTORE"), slice_text("k"), slice_text("0"), SLICE_NONE,
                           slice_text("REPLACE")};
    static uint8_t dump[65536];

    call_new();
    (void)call("RPUSH k a b c");
    memcpy(dump, "G1\1", 3);
    memcpy(dump + 3, call_row().data, call_row().size);
    args[3] = slice_of(dump, 3 + call_row().size);
    assert_string_equal(call_bytes(args, 5), "-ERR DUMP payload version or checksum are wrong");
    SAYS("LRANGE k 0 -1", "*3 $1 a $1 b $1 c");
}

/* What is taken from the end of a box leaves the rest where it lies. */
TEST(test_a_pop_writes_no_page)
{
    size_t before;

    fill("RPUSH", 100000);
    before = call_row().size;
    assert_in_range(cost("LPOP", NULL, 1000), 1, before);
    assert_int_equal(call_written, 0);
    SAYS("LRANGE k 0 1", "*2 $4 1000 $8 m0001000");
}

/* Runs a command whose last argument is `text`. */
static const char *call_with(const char *name, const char *field, const char *text)
{
    const struct slice args[] = {slice_text(name), slice_text("k"), slice_text(field),
                                 slice_text(text)};

    return call_bytes(args, 4);
}

TEST(test_a_large_entry_is_cut_into_chunks_and_read_only_when_needed)
{
    static char text[100001];

    for (size_t i = 0; i + 1 < sizeof text; i++)
        text[i] = (char)('a' + i % 23);
    call_new();
    call_plain_max = 10000; /* chunks of 2,500 bytes */
    call_pages(2000);
    SAYS("HSET k a 1 c 3 e 5", ":3");
    assert_string_equal(call_with("HSET", "b", text), ":1");
    assert_string_equal(call_with("HSET", "d", text + 1), ":1");
    named_count = 0;
    redis_list_chunks(call_row(), name_page, NULL);
    assert_in_range(named_count, 82, 85);
    call_pages(2000);
    SAYS("HMGET k a c e bb 0 z", "*6 $1 1 $1 3 $1 5 $-1 $-1 $-1");
    SAYS("HSET k ab 1 bb 2 dd 4", ":3");
    assert_in_range(call_fetched, 0, 5);
    assert_in_range(call_written, 0, 100);
    assert_string_equal(call("HGET k b") + strlen("$100000 "), text);
    assert_string_equal(call("HGET k d") + strlen("$99999 "), text + 1);
    SAYS("HDEL k b", ":1");
    SAYS("HKEYS k", "*7 $1 a $2 ab $2 bb $1 c $1 d $2 dd $1 e");
    named_count = 0;
    redis_list_chunks(call_row(), name_page, NULL);
    assert_in_range(named_count, 41, 44);
}

TEST(test_large_keys_may_differ_only_beyond_their_first_chunks)
{
    static char text[20001];

    call_new();
    call_plain_max = 10000;
    memset(text, 'm', sizeof text - 1);
    for (const char *last = "dbca"; *last; last++) {
        text[sizeof text - 2] = *last;
        assert_string_equal(call_with("ZADD", "0", text), ":1");
    }
    SAYS("ZADD k 0 m 0 n", ":2");
    for (char last = 'a'; last <= 'e'; last++) {
        const struct slice args[] = {slice_text("ZRANK"), slice_text("k"), slice_text(text)};
        const char rank[] = {':', (char)('1' + last - 'a'), 0};

        text[sizeof text - 2] = last;
        assert_string_equal(call_bytes(args, 3), last < 'e' ? rank : "$-1");
    }
}
