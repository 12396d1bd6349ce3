/* store_log.h: distinguishes a write-ahead log of RocksDB that a crash has torn from a damaged one
 * (docs/internals/storage.md#torn-logs). The caller reads the file and passes it block by block. */
#ifndef GOSSAMER_STORE_LOG_H
#define GOSSAMER_STORE_LOG_H

#include "bytes.h"

#define STORE_LOG_BLOCK_SIZE 32768u /* bytes; fixed by the file format */

enum store_log_state {
    STORE_LOG_INTACT,  /* it ends with a complete record */
    STORE_LOG_TORN,    /* only its last record is incomplete, as after an interrupted write */
    STORE_LOG_DAMAGED, /* no interrupted write explains it, so synced records may be lost */
};

/* The progress of a scan. Only `intact_size` is for the caller. */
struct store_log {
    uint64_t intact_size; /* bytes up to the end of the last complete record */
    uint64_t size;        /* bytes scanned */
    uint64_t used_size;   /* of the file, without the zeros at its end */
    bool is_in_record;    /* the last fragment did not end its record */
    bool is_torn;         /* the record after `intact_size` lacks some of its bytes */
    bool is_torn_ended;   /* that record's last fragment has been seen */
    bool is_damaged;
    uint32_t crc_table[256];
};

/* Starts the scan of a file that has only zeros from `used_size` on. */
void store_log_init(struct store_log *log, uint64_t used_size);
/* Scans the next block. Every block but the last has STORE_LOG_BLOCK_SIZE bytes. */
void store_log_scan(struct store_log *log, struct slice block);
/* Returns the state of a log that ends after the blocks scanned so far. */
enum store_log_state store_log_state(const struct store_log *log);

#endif
