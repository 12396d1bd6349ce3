/* wal.h: writes and scans write-ahead logs in RocksDB's format, in memory. */
#ifndef GOSSAMER_TESTS_WAL_H
#define GOSSAMER_TESTS_WAL_H

#include "prng.h"
#include "store_log.h"

#define WAL_SIZE_MAX (8 * STORE_LOG_BLOCK_SIZE)

struct wal {
    size_t size;
    uint8_t bytes[WAL_SIZE_MAX];
};

/* Appends a record of `size` random bytes, none of which is zero. */
void wal_append(struct wal *wal, size_t size, struct prng *rng);
/* Passes the log to store_log_scan, and returns its state and the size of its complete records. */
enum store_log_state wal_scan(const struct wal *wal, uint64_t *intact_size);

#endif
