/* redis_pick_test.c: walks through large collections, while those change. Small ones, and members
 * by lot, are in redis_hash_test.c and redis_set_test.c. */
#include "redis_call.h"

#define MEMBERS 30000u

static uint8_t met[MEMBERS];

static void member(const char *command, unsigned number, const char *more)
{
    char line[64];

    (void)snprintf(line, sizeof line, "%s k member:%05u%s", command, number, more);
    call_queue(line);
}

/* Walks to the end and returns how many calls that took. `between` hears of the last member met. */
static unsigned walk(void (*between)(unsigned first, unsigned last))
{
    unsigned long long cursor = 0;
    unsigned calls = 0;
    char line[64];

    call_new();
    for (unsigned i = 0; i < MEMBERS; i++)
        member("SADD", i, "");
    (void)call_exec();
    memset(met, 0, sizeof met);
    do {
        unsigned first = MEMBERS, last = 0;
        const char *at;

        (void)snprintf(line, sizeof line, "SSCAN k %llu MATCH member:????? COUNT 10", cursor);
        at = call(line);
        cursor = strtoull(strchr(at + 3, ' '), NULL, 10);
        assert_in_range(cursor, 0, 1ull << 53);
        for (; *at; at++) {
            char digits[6] = {0}; /* a copy, because ASan makes strtoul read the whole reply */

            if (*at != ':')
                continue;
            met[last = (unsigned)strtoul(memcpy(digits, at + 1, 5), NULL, 10)]++;
            first = first < last ? first : last;
        }
        if (between && cursor > 0)
            between(first, last);
        assert_in_range(++calls, 1, 40);
    } while (cursor > 0);
    return calls;
}

static void remove_met(unsigned first, unsigned last)
{
    for (unsigned i = first; i <= last; i++)
        member("SREM", i, "");
    (void)call_exec();
}

static void add_before(unsigned first, unsigned last)
{
    for (unsigned i = first; i <= last; i++)
        member("SADD", i, "-and-more");
    (void)call_exec();
}

TEST(test_each_member_is_met_once_in_pieces)
{
    void (*const changes[])(unsigned, unsigned) = {NULL, remove_met, add_before};

    for (unsigned k = 0; k < 3; k++) {
        assert_in_range(walk(changes[k]), 5, 20);
        for (unsigned i = 0; i < MEMBERS; i++)
            assert_int_equal(met[i], 1);
    }
}

static unsigned removed;

static void remove_next(unsigned first, unsigned last)
{
    if (removed > 0 || first < MEMBERS / 2)
        return;
    removed = last + 1;
    remove_met(removed, removed + 999);
}

TEST(test_nothing_is_left_out_when_the_next_member_goes)
{
    (void)walk(remove_next);
    assert_int_not_equal(removed, 0);
    for (unsigned i = 0; i < MEMBERS; i++)
        assert_int_equal(met[i] > 0, i < removed || i > removed + 999);
}

static bool is_gone[MEMBERS];

static void remove_each_next(unsigned first, unsigned last)
{
    (void)first;
    is_gone[last + 1] = true;
    remove_met(last + 1, last + 1);
}

TEST(test_the_scan_continues_when_the_next_member_goes)
{
    (void)walk(remove_each_next);
    for (unsigned i = 0; i < MEMBERS; i++)
        assert_int_equal(met[i], !is_gone[i]);
}

TEST(test_a_page_of_count_5000_fits_into_unpack)
{
    unsigned long long cursor = 0;
    unsigned total = 0;
    char line[64];

    call_new();
    for (unsigned i = 0; i < 49000; i++) {
        (void)snprintf(line, sizeof line, "SADD k e:%u", i);
        call_queue(line);
    }
    (void)call_exec();
    do {
        unsigned count = 0;
        const char *at;

        (void)snprintf(line, sizeof line, "SSCAN k %llu COUNT 5000", cursor);
        at = call(line);
        cursor = strtoull(strchr(at + 3, ' '), NULL, 10);
        while ((at = strchr(at + 1, ':')))
            count++;
        assert_in_range(count, 1, 7000);
        total += count;
    } while (cursor > 0);
    assert_int_equal(total, 49000);
}
