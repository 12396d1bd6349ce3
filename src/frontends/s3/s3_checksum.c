/* s3_checksum.c: the algorithms of the x-amz-checksum-* headers. Debian has no library for
 * CRC-64/NVME, so that and CRC-32C share one implementation, which takes eight bytes per step. */
#include <endian.h>
#include <stdio.h>
#include <zlib.h>

#include "s3_impl.h"

static const struct {
    const char *name, *header;
    size_t size;
    uint64_t polynomial; /* reflected */
} ALGORITHMS[SUMS] = {
    [SUM_CRC32C] = {"CRC32C", "x-amz-checksum-crc32c", 4, 0x82f63b78},
    [SUM_CRC64NVME] = {"CRC64NVME", "x-amz-checksum-crc64nvme", 8, 0x9a6c9329ac4bc9b5},
    [SUM_CRC32] = {"CRC32", "x-amz-checksum-crc32", 4, 0xedb88320},
    [SUM_SHA1] = {"SHA1", "x-amz-checksum-sha1", SHA_DIGEST_LENGTH, 0},
    [SUM_SHA256] = {"SHA256", "x-amz-checksum-sha256", S3_SHA256_SIZE, 0},
};

enum s3_algorithm s3_checksum_named(struct slice header)
{
    for (enum s3_algorithm algorithm = SUM_CRC32C; algorithm < SUMS; algorithm++)
        if (text_is_word(header, ALGORITHMS[algorithm].header))
            return algorithm;
    return SUM_NONE;
}

const char *s3_checksum_header(enum s3_algorithm algorithm)
{
    return ALGORITHMS[algorithm].header;
}

enum s3_algorithm s3_algorithm_named(struct slice name)
{
    for (enum s3_algorithm algorithm = SUM_CRC32C; algorithm < SUMS; algorithm++)
        if (s3_is(name, ALGORITHMS[algorithm].name))
            return algorithm;
    return SUM_NONE;
}

const char *s3_algorithm_name(enum s3_algorithm algorithm)
{
    return ALGORITHMS[algorithm].name;
}

bool s3_algorithm_is_crc(enum s3_algorithm algorithm)
{
    return ALGORITHMS[algorithm].polynomial != 0;
}

struct s3_stored_sum s3_checksum_stored(struct slice attributes)
{
    struct slice line = s3_attribute(attributes, FILE_CHECKSUM);
    struct s3_stored_sum stored = {.algorithm = s3_checksum_named(s3_split(&line, ':'))};

    stored.value = s3_trim(line);
    stored.is_composite = memchr(stored.value.data, '-', stored.value.size) != NULL;
    return stored;
}

static void crc_fill(uint64_t tables[8][256], uint64_t polynomial)
{
    for (unsigned byte = 0; byte < 256; byte++) {
        uint64_t crc = byte;

        for (unsigned bit = 0; bit < 64; bit++) {
            crc = crc >> 1 ^ (crc & 1 ? polynomial : 0);
            tables[bit / 8][byte] = crc;
        }
    }
}

static uint64_t crc_add(uint64_t tables[8][256], uint64_t crc, struct slice bytes)
{
    size_t at = 0;

    for (uint64_t word; at + 8 <= bytes.size; at += 8) {
        memcpy(&word, bytes.data + at, 8);
        word = le64toh(word) ^ crc;
        crc = tables[7][word & 0xff] ^ tables[6][word >> 8 & 0xff] ^ tables[5][word >> 16 & 0xff] ^
              tables[4][word >> 24 & 0xff] ^ tables[3][word >> 32 & 0xff] ^
              tables[2][word >> 40 & 0xff] ^ tables[1][word >> 48 & 0xff] ^ tables[0][word >> 56];
    }
    for (; at < bytes.size; at++)
        crc = crc >> 8 ^ tables[0][(crc ^ bytes.data[at]) & 0xff];
    return crc;
}

void s3_checksum_begin(struct s3_checksum *checksum, enum s3_algorithm algorithm,
                       struct s3_peer *peer)
{
    *checksum = (struct s3_checksum){.algorithm = algorithm};
    if (algorithm == SUM_SHA1)
        (void)SHA1_Init(&checksum->sha1);
    if (algorithm == SUM_SHA256)
        (void)SHA256_Init(&checksum->sha256);
    if (algorithm != SUM_CRC32C && algorithm != SUM_CRC64NVME)
        return;
    checksum->tables = peer->crc_tables[algorithm - SUM_CRC32C];
    if (checksum->tables[0][1] == 0)
        crc_fill(checksum->tables, ALGORITHMS[algorithm].polynomial);
}

void s3_checksum_add(struct s3_checksum *checksum, struct slice bytes)
{
    uint64_t ones = checksum->algorithm == SUM_CRC64NVME ? UINT64_MAX : UINT32_MAX;

    if (bytes.size == 0)
        return;
    if (checksum->tables)
        checksum->crc = crc_add(checksum->tables, checksum->crc ^ ones, bytes) ^ ones;
    else if (checksum->algorithm == SUM_CRC32)
        checksum->crc = crc32_z(checksum->crc, bytes.data, bytes.size);
    else if (checksum->algorithm == SUM_SHA1)
        (void)SHA1_Update(&checksum->sha1, bytes.data, bytes.size);
    else if (checksum->algorithm == SUM_SHA256)
        (void)SHA256_Update(&checksum->sha256, bytes.data, bytes.size);
}

/* Multiplies two polynomials modulo the algorithm's. The highest bit of a CRC stands for x^0. */
static uint64_t crc_multiply(enum s3_algorithm algorithm, uint64_t a, uint64_t b)
{
    uint64_t product = 0;

    for (size_t bit = 8 * ALGORITHMS[algorithm].size; bit-- > 0;) {
        product ^= a >> bit & 1 ? b : 0;
        b = b >> 1 ^ (b & 1 ? ALGORITHMS[algorithm].polynomial : 0);
    }
    return product;
}

/* crc(A B) = crc(A) * x^(8 * size of B) + crc(B), with the power found by repeated squaring. */
void s3_checksum_combine(struct s3_checksum *checksum, struct slice digest, uint64_t size)
{
    enum s3_algorithm algorithm = checksum->algorithm;
    uint64_t power, next = 0;

    ensure(s3_algorithm_is_crc(algorithm));
    power = UINT64_C(1) << (8 * ALGORITHMS[algorithm].size - 9); /* x^8 */
    for (; size > 0; size >>= 1, power = crc_multiply(algorithm, power, power))
        if (size & 1)
            checksum->crc = crc_multiply(algorithm, checksum->crc, power);
    for (size_t i = 0; i < digest.size; i++)
        next = next << 8 | digest.data[i];
    checksum->crc ^= next;
}

void s3_checksum_end(struct s3_checksum *checksum, uint32_t parts, char line[S3_CHECKSUM_LINE])
{
    size_t size = ALGORITHMS[checksum->algorithm].size;
    char text[sodium_base64_ENCODED_LEN(S3_SHA256_SIZE, sodium_base64_VARIANT_ORIGINAL)];
    char suffix[12] = "";
    uint8_t digest[S3_SHA256_SIZE];

    line[0] = 0;
    if (checksum->algorithm == SUM_NONE)
        return;
    if (checksum->algorithm == SUM_SHA1)
        (void)SHA1_Final(digest, &checksum->sha1);
    else if (checksum->algorithm == SUM_SHA256)
        (void)SHA256_Final(digest, &checksum->sha256);
    else
        bytes_store_u64(digest, checksum->crc << (64 - 8 * size));
    sodium_bin2base64(text, sizeof text, digest, size, sodium_base64_VARIANT_ORIGINAL);
    if (parts > 0)
        (void)snprintf(suffix, sizeof suffix, "-%u", (unsigned)parts);
    (void)snprintf(line, S3_CHECKSUM_LINE, "%s: %s%s\r\n", s3_checksum_header(checksum->algorithm),
                   text, suffix);
}
