/* host_rocks_crc_test.c: the checksum is CRC32C, whatever the length and wherever it is cut. */
#include "test.h"
#include "storage/host_rocks_crc.h"

#define SIZE 20000

static char bytes[SIZE];
static uint32_t polynomial = 0x82f63b78u;

/* A bit at a time, as it is defined. Here it also stands in for the library's. */
uint32_t host_rocks_crc_own(uint32_t before, const char *data, size_t size)
{
    uint32_t crc = ~before;

    for (size_t i = 0; i < size; i++) {
        crc ^= (uint8_t)data[i];
        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (polynomial & (0 - (crc & 1)));
    }
    return ~crc;
}

/* RFC 3720, B.4. */
TEST(test_known_values)
{
    memset(bytes, 0, 32);
    assert_int_equal(host_rocks_crc(0, bytes, 32), 0x8a9136aa);
    memset(bytes, 0xff, 32);
    assert_int_equal(host_rocks_crc(0, bytes, 32), 0x62a8ab43);
    for (char i = 0; i < 32; i++)
        bytes[(unsigned char)i] = i;
    assert_int_equal(host_rocks_crc(0, bytes, 32), 0x46dd794e);
}

TEST(test_every_length)
{
    uint32_t random = 1;

    for (unsigned i = 0; i < SIZE; i++)
        bytes[i] = (char)((random = random * 1664525 + 1013904223) >> 24);
    for (size_t size = 0; size < SIZE; size += size < 50 ? 1 : 331)
        assert_int_equal(host_rocks_crc(0, bytes + size % 8, size - size % 8),
                         host_rocks_crc_own(0, bytes + size % 8, size - size % 8));
    for (size_t cut = 0; cut < SIZE; cut += 997)
        assert_int_equal(host_rocks_crc(host_rocks_crc(0, bytes, cut), bytes + cut, SIZE - cut),
                         host_rocks_crc_own(0, bytes, SIZE));
}

TEST(test_the_replacement_is_off_if_the_library_computes_something_else)
{
#if defined(__x86_64__)
    assert_int_equal(host_rocks_crc_is_usable(),
                     __builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul"));
#endif
    polynomial = 0xedb88320u;
    assert_false(host_rocks_crc_is_usable());
    polynomial = 0x82f63b78u;
}
