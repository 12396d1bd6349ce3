/* store_log.c: finds where a write-ahead log of RocksDB stops being valid, and why.
 *
 * The log is a series of blocks. A record is split into fragments that do not cross blocks:
 *
 *   masked CRC32C of type and data u32 | length u16 | type u8 | data        (little-endian)
 *
 * The store syncs each record before it writes the next, so a crash can affect only the last one.
 * It does so in two ways: the record ends early, where the file ends or its padding begins, or
 * sectors that never reached the disk read as zeros. etcd uses the same two tests. Anything else is
 * damage. */
#include "store_log.h"

#define LOG_HEADER_SIZE 7u
#define LOG_SECTOR_SIZE 512u
#define LOG_CRC_POLYNOMIAL 0x82f63b78u
#define LOG_CRC_MASK 0xa282ead8u

enum { LOG_FULL = 1, LOG_FIRST, LOG_MIDDLE, LOG_LAST };

/* A fragment as its header describes it. */
struct log_fragment {
    size_t start, end; /* offsets in the block; `end` may be past the end of the file */
    uint32_t crc;      /* unmasked */
    bool is_plausible; /* it has a known type and fits into a block */
    bool starts_record, ends_record;
};

void store_log_init(struct store_log *log, uint64_t used_size)
{
    *log = (struct store_log){.used_size = used_size};
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t crc = i;

        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (crc & 1 ? LOG_CRC_POLYNOMIAL : 0);
        log->crc_table[i] = crc;
    }
}

static struct log_fragment log_fragment_at(struct slice block, size_t start)
{
    const uint8_t *header = block.data + start;
    struct log_fragment fragment = {.start = start};
    uint8_t type = header[LOG_HEADER_SIZE - 1];
    uint32_t rotated = 0;

    for (unsigned i = 0; i < 4; i++)
        rotated |= (uint32_t)header[i] << 8 * i;
    rotated -= LOG_CRC_MASK;
    fragment.crc = rotated >> 17 | rotated << 15;
    fragment.end = start + LOG_HEADER_SIZE + header[4] + 256u * header[5];
    fragment.is_plausible =
        type >= LOG_FULL && type <= LOG_LAST && fragment.end <= STORE_LOG_BLOCK_SIZE;
    fragment.starts_record = type == LOG_FULL || type == LOG_FIRST;
    fragment.ends_record = type == LOG_FULL || type == LOG_LAST;
    return fragment;
}

/* Returns whether the checksum matches if the fragment ends at any offset from `first` to `last`.
 */
static bool log_crc_matches(const struct store_log *log, struct slice block,
                            const struct log_fragment *fragment, size_t first, size_t last)
{
    uint32_t crc = UINT32_MAX;

    for (size_t at = fragment->start + LOG_HEADER_SIZE - 1; at < last; at++) {
        crc = crc >> 8 ^ log->crc_table[(crc ^ block.data[at]) & 0xff];
        if (at + 1 >= first && ~crc == fragment->crc)
            return true;
    }
    return false;
}

static bool log_is_valid(const struct store_log *log, struct slice block,
                         const struct log_fragment *fragment)
{
    return fragment->is_plausible && fragment->end <= block.size &&
           log_crc_matches(log, block, fragment, fragment->end, fragment->end);
}

/* Returns whether a sector that overlaps [start, end) holds only zeros from `start` on. */
static bool log_has_hole(struct slice block, size_t start, size_t end)
{
    for (size_t at = start; at < end && at < block.size;) {
        uint8_t bits = 0;

        do
            bits |= block.data[at++];
        while (at % LOG_SECTOR_SIZE != 0 && at < block.size);
        if (bits == 0)
            return true;
    }
    return false;
}

static bool log_has_record_after(const struct store_log *log, struct slice block, size_t start)
{
    for (size_t at = start + 1; at + LOG_HEADER_SIZE <= block.size; at++) {
        struct log_fragment fragment = log_fragment_at(block, at);

        if (fragment.starts_record && log_is_valid(log, block, &fragment))
            return true;
    }
    return false;
}

/* Returns whether an interrupted write explains an invalid fragment that has a plausible header. */
static bool log_is_incomplete(const struct store_log *log, struct slice block,
                              const struct log_fragment *fragment)
{
    if (fragment->end <= block.size && log->size + fragment->end <= log->used_size)
        return log_has_hole(block, fragment->start, fragment->end);
    /* If the checksum matches at a shorter length, the data is complete and the length is wrong. */
    return !log_crc_matches(log, block, fragment, 0, block.size);
}

/* Scans one fragment, and returns the offset of the next. */
static size_t log_scan_fragment(struct store_log *log, struct slice block, size_t start)
{
    struct log_fragment fragment = log_fragment_at(block, start);
    bool is_valid = log_is_valid(log, block, &fragment);

    if (!is_valid && log_has_hole(block, start, start + LOG_HEADER_SIZE)) {
        log->is_damaged |= log_has_record_after(log, block, start);
        log->is_torn = log->is_in_record = true;
        return block.size;
    }
    log->is_damaged |= !fragment.is_plausible || fragment.starts_record == log->is_in_record ||
                       (!is_valid && !log_is_incomplete(log, block, &fragment));
    log->is_torn |= !is_valid;
    log->is_in_record = !fragment.ends_record;
    if (fragment.ends_record && log->is_torn)
        log->is_torn_ended = true;
    else if (fragment.ends_record && !log->is_damaged)
        log->intact_size = log->size + fragment.end;
    return fragment.end;
}

void store_log_scan(struct store_log *log, struct slice block)
{
    for (size_t at = 0; at < block.size && log->size + at < log->used_size && !log->is_damaged;) {
        if (log->is_torn_ended)
            log->is_damaged = true; /* another write began, so the invalid record was synced */
        else if (block.size - at < LOG_HEADER_SIZE ||
                 log->used_size - log->size - at < LOG_HEADER_SIZE)
            break; /* the padding of a block, or part of a header */
        else
            at = log_scan_fragment(log, block, at);
    }
    log->size += block.size;
}

enum store_log_state store_log_state(const struct store_log *log)
{
    if (log->is_damaged)
        return STORE_LOG_DAMAGED;
    return log->intact_size < log->size ? STORE_LOG_TORN : STORE_LOG_INTACT;
}
