/* store_log_test.c: what a crash leaves at the end of a log is torn, and all else is damage. */
#include "test.h"
#include "wal.h"

#define BLOCK STORE_LOG_BLOCK_SIZE

static struct wal wal;

/* Writes two records, and returns the offset of the second. */
static size_t write_two(size_t first, size_t second)
{
    struct prng rng;
    size_t synced;

    prng_init(&rng, first + second);
    wal.size = 0;
    wal_append(&wal, first, &rng);
    synced = wal.size;
    wal_append(&wal, second, &rng);
    return synced;
}

static void expect(enum store_log_state state, size_t intact_size)
{
    uint64_t size;

    assert_int_equal(wal_scan(&wal, &size), state);
    if (state != STORE_LOG_DAMAGED)
        assert_int_equal(size, intact_size);
}

TEST(test_S3_a_log_that_ends_in_its_last_record_is_torn)
{
    /* The second record starts after padding, with an empty fragment, and in a new block. */
    static const size_t firsts[] = {100, BLOCK - 10, BLOCK - 14, BLOCK - 7};

    for (size_t i = 0; i < sizeof firsts / sizeof *firsts; i++) {
        size_t synced = write_two(firsts[i], 2 * BLOCK);

        expect(STORE_LOG_INTACT, wal.size);
        while (--wal.size > synced)
            if ((wal.size + 8) % BLOCK < 17 || wal.size < synced + 9 || wal.size % 9973 == 0)
                expect(STORE_LOG_TORN, synced);
        expect(STORE_LOG_INTACT, synced);
    }
}

TEST(test_S3_unwritten_sectors_in_the_last_record_are_torn)
{
    for (size_t sector = 0; sector < 2 * BLOCK; sector += sector % BLOCK < 1024 ? 512 : 7936) {
        size_t synced = write_two(100, 2 * BLOCK), from = sector / 512 * 512;

        from = from < synced ? synced : from;
        memset(wal.bytes + from, 0, 512 - from % 512);
        expect(STORE_LOG_TORN, synced);
        memset(wal.bytes + from, 0, wal.size - from);
        expect(STORE_LOG_TORN, synced);
    }
}

TEST(test_S3_a_record_that_ends_early_in_the_padding_is_torn)
{
    size_t synced = write_two(100, BLOCK + 1000), end = wal.size;

    wal.size = 3 * BLOCK;
    memset(wal.bytes + end, 0, wal.size - end);
    expect(STORE_LOG_TORN, end);
    wal.bytes[end - 500] ^= 1;
    expect(STORE_LOG_DAMAGED, 0);
    wal.bytes[end - 500] ^= 1;
    while (end-- > synced) {
        wal.bytes[end] = 0;
        if (end % BLOCK < 120 || end % 499 == 0)
            expect(STORE_LOG_TORN, synced);
    }
}

TEST(test_S1_every_flipped_bit_is_damage)
{
    write_two(40, 60);
    for (size_t bit = 0; bit < 8 * wal.size; bit++) {
        wal.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        expect(STORE_LOG_DAMAGED, 0);
        wal.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

TEST(test_S1_zeros_before_a_later_record_are_damage)
{
    static const size_t firsts[] = {2000, BLOCK + 2000};

    for (size_t i = 0; i < 2; i++)
        for (size_t sector = 0; sector < 1024; sector += 512) {
            write_two(firsts[i], 100);
            memset(wal.bytes + sector, 0, 512);
            expect(STORE_LOG_DAMAGED, 0);
        }
    wal.size = write_two(2000, 100) + 3; /* the later record may be torn too */
    memset(wal.bytes + 512, 0, 512);
    expect(STORE_LOG_DAMAGED, 0);
}

TEST(test_a_log_stored_as_a_value_is_not_a_later_record)
{
    size_t synced = write_two(100, 1000);

    memcpy(wal.bytes + synced + 200, wal.bytes, synced);
    wal.size -= 100;
    expect(STORE_LOG_TORN, synced);
}
