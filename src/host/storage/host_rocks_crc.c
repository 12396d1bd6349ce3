/* host_rocks_crc.c: the checksum of RocksDB (CRC32C) by the instruction that processors have for
 * it.
 *
 * Debian builds the library for processors without, and it looks at every byte of a value four
 * times: log and blob file, written and read. The linker puts this function in the place of the
 * library's (--wrap, see the Makefile). That function is private, so it is checked twice: the link
 * fails if the installed version has no function of that name and signature, and the replacement
 * is used only if it computes the same values.
 *
 * One crc32 has to wait for the one before, for three cycles. So three parts of the data are
 * computed side by side and put together as Intel describes it ("Fast CRC Computation for iSCSI
 * Polynomial Using CRC32 Instruction", 2011): a remainder is moved over n bytes by a multiplication
 * with x^(8n - 33), and one more crc32. */
#include "host_rocks_crc.h"

#if defined(__x86_64__)
#include <immintrin.h>
#include <stdatomic.h>
#include <string.h>

#define PART 1024u /* bytes of each of the three: a block of the log has ten times so many */
#define OVER_ONE 0x170076fall /* x^(8 * 1024 - 33) modulo the polynomial, reflected */
#define OVER_TWO 0xa51b6135ll /* x^(8 * 2048 - 33) */
#define HAS_CRC __attribute__((target("sse4.2,pclmul")))

static inline uint64_t crc_word(const char *data)
{
    uint64_t word;

    memcpy(&word, data, sizeof word);
    return word;
}

HAS_CRC static inline uint64_t crc_move(uint64_t crc, long long over)
{
    __m128i product =
        _mm_clmulepi64_si128(_mm_cvtsi64_si128((long long)crc), _mm_cvtsi64_si128(over), 0);

    return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

HAS_CRC static uint32_t crc_fast(uint32_t before, const char *data, size_t size)
{
    uint64_t crc = ~before;

    for (; size >= 3 * PART; data += 3 * PART, size -= 3 * PART) {
        uint64_t second = 0, third = 0;

        for (unsigned at = 0; at < PART; at += 8) {
            crc = _mm_crc32_u64(crc, crc_word(data + at));
            second = _mm_crc32_u64(second, crc_word(data + PART + at));
            third = _mm_crc32_u64(third, crc_word(data + 2 * PART + at));
        }
        crc = crc_move(crc, OVER_TWO) ^ crc_move(second, OVER_ONE) ^ third;
    }
    for (; size >= 8; data += 8, size -= 8)
        crc = _mm_crc32_u64(crc, crc_word(data));
    for (; size > 0; data++, size--)
        crc = _mm_crc32_u8((uint32_t)crc, (uint8_t)*data);
    return ~(uint32_t)crc;
}

bool host_rocks_crc_is_usable(void)
{
    char probe[3 * PART + 16];

    if (!__builtin_cpu_supports("sse4.2") || !__builtin_cpu_supports("pclmul"))
        return false;
    for (size_t i = 0; i < sizeof probe; i++)
        probe[i] = (char)(i * i / 7);
    for (uint32_t cut = 0; cut < 24; cut++)
        if (crc_fast(cut, probe + cut, sizeof probe - cut) !=
            host_rocks_crc_own(cut, probe + cut, sizeof probe - cut))
            return false;
    return true;
}

uint32_t host_rocks_crc(uint32_t before, const char *data, size_t size)
{
    static atomic_int choice; /* 0 until the first call; then 1 for ours, or -1 for RocksDB's */

    if (choice == 0)
        choice = host_rocks_crc_is_usable() ? 1 : -1;
    if (choice > 0)
        return crc_fast(before, data, size);
    return host_rocks_crc_own(before, data, size);
}
#else
bool host_rocks_crc_is_usable(void)
{
    return false;
}

uint32_t host_rocks_crc(uint32_t before, const char *data, size_t size)
{
    return host_rocks_crc_own(before, data, size);
}
#endif
