/* host_rocks_files.h: works on the files of a store without RocksDB. Each function takes the
 * store's directory, and explains a failure in `detail` (HOST_DETAIL_SIZE). */
#ifndef GOSSAMER_HOST_ROCKS_FILES_H
#define GOSSAMER_HOST_ROCKS_FILES_H

#include "os/host_file.h"

/* Checks whether the store has any files. OK, MISSING, or the status of an I/O error. */
enum status host_rocks_files_find(const char *database, char *detail) MUST_USE;
/* Returns OK if every file that exists can be opened and read. RocksDB reports some I/O errors as
 * corruption or as a missing file, so such a report counts only if this succeeds. */
enum status host_rocks_files_probe(const char *database, char *detail) MUST_USE;
/* Removes the last record of the newest write-ahead log if a crash has torn it, and returns its
 * size in `removed`. A damaged log is left unchanged. OK, or the status of an I/O error. */
enum status host_rocks_files_trim_log(const char *database, uint64_t *removed,
                                      char *detail) MUST_USE;
/* Appends zeros to the newest write-ahead log of an open store, which must not be written
 * meanwhile. Returns after how many bytes to call it again. A failure only makes syncs slower. */
size_t host_rocks_files_pad_log(const char *database);

#endif
