/* host_rocks_crc.h: stands in for a function of RocksDB. The names are those the linker gives to
 * the two ends of rocksdb::crc32c::Extend(unsigned, const char *, size_t). */
#ifndef GOSSAMER_HOST_ROCKS_CRC_H
#define GOSSAMER_HOST_ROCKS_CRC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* host_rocks_crc returns the CRC32C of what came `before` and of `size` more bytes. */
uint32_t host_rocks_crc(uint32_t before, const char *data,
                        size_t size) __asm__("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");
/* Returns whether this processor can run the replacement, and RocksDB computes the same values. */
bool host_rocks_crc_is_usable(void);
/* host_rocks_crc_own is the library's. */
uint32_t host_rocks_crc_own(uint32_t before, const char *data,
                            size_t size) __asm__("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");

#endif
