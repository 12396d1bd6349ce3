#include "wal.h"

#include "ensure.h"

#define HEADER_SIZE 7u

static uint32_t wal_masked_crc(const uint8_t *bytes, size_t size)
{
    uint32_t crc = UINT32_MAX;

    for (size_t i = 0; i < size; i++) {
        crc ^= bytes[i];
        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (0x82f63b78u & (0 - (crc & 1)));
    }
    crc = ~crc;
    return (crc >> 15 | crc << 17) + 0xa282ead8u;
}

static void wal_fragment(struct wal *wal, uint8_t type, size_t size, struct prng *rng)
{
    uint8_t *header = wal->bytes + wal->size;
    uint32_t crc;

    wal->size += HEADER_SIZE + size;
    ensure(wal->size <= WAL_SIZE_MAX);
    header[4] = (uint8_t)size;
    header[5] = (uint8_t)(size >> 8);
    header[6] = type;
    for (size_t i = 0; i < size; i++)
        header[HEADER_SIZE + i] = (uint8_t)(prng_next(rng) | 0x10);
    crc = wal_masked_crc(header + 6, size + 1);
    for (unsigned i = 0; i < 4; i++)
        header[i] = (uint8_t)(crc >> 8 * i);
}

void wal_append(struct wal *wal, size_t size, struct prng *rng)
{
    for (bool is_first = true; is_first || size > 0; is_first = false) {
        size_t part;

        while (STORE_LOG_BLOCK_SIZE - wal->size % STORE_LOG_BLOCK_SIZE < HEADER_SIZE)
            wal->bytes[wal->size++] = 0;
        part = STORE_LOG_BLOCK_SIZE - wal->size % STORE_LOG_BLOCK_SIZE - HEADER_SIZE;
        part = size < part ? size : part;
        size -= part;
        wal_fragment(wal, is_first ? (size ? 2 : 1) : (size ? 3 : 4), part, rng);
    }
}

enum store_log_state wal_scan(const struct wal *wal, uint64_t *intact_size)
{
    struct store_log log;
    size_t used = wal->size;

    while (used > 0 && wal->bytes[used - 1] == 0)
        used--;
    store_log_init(&log, used);
    for (size_t at = 0; at < wal->size; at += STORE_LOG_BLOCK_SIZE) {
        size_t left = wal->size - at;

        store_log_scan(&log, slice_of(wal->bytes + at,
                                      left < STORE_LOG_BLOCK_SIZE ? left : STORE_LOG_BLOCK_SIZE));
    }
    *intact_size = log.intact_size;
    return store_log_state(&log);
}
