#include "host_rocks_error.h"

#include <stdlib.h>
#include <string.h>

#include "types.h"

/* A row matches when the text begins with `prefix` and contains `inside`. The first match counts.
 * An unknown text is an I/O error, so a change of wording cannot make a store count as damaged.
 * The tests in tests/unit/host/storage and tests/store provoke these texts in the installed
 * version. */
struct host_rocks_error_row {
    const char *prefix, *inside;
    enum status status;
};

static const struct host_rocks_error_row host_rocks_errors[] = {
    {"Result incomplete", "", STATUS_COLD},
    {"Operation timed out", "Deadline exceeded", STATUS_COLD},
    {"NotFound", "", STATUS_MISSING},
    {"IO error: No space left", "", STATUS_NO_SPACE},
    {"IO error", "No space left on device", STATUS_NO_SPACE},
    {"IO error", "lock hold by current process", STATUS_BUSY},
    {"IO error: While lock file", "Resource temporarily unavailable", STATUS_BUSY},
    {"IO error", "Permission denied", STATUS_PERMISSION},
    {"IO error", "Read-only file system", STATUS_PERMISSION},
    {"IO error", "Too many open files", STATUS_MEMORY},
    {"IO error", "Cannot allocate memory", STATUS_MEMORY},
    {"IO error", "No such file or directory", STATUS_CORRUPT},
    {"IO error", "exists but is not a directory", STATUS_CORRUPT},
    {"IO error", "", STATUS_IO},
    {"Corruption", "", STATUS_CORRUPT},
    {"Invalid argument: Column families not opened", "", STATUS_UNSUPPORTED},
    {"Invalid argument: Column family not found", "", STATUS_CORRUPT},
    {"Invalid argument", "does not exist (create_if_missing is false)", STATUS_CORRUPT},
    {"Not implemented", "", STATUS_UNSUPPORTED},
};

enum status host_rocks_error(const char *text)
{
    const char *inner = strstr(text, "IO error");

    /* RocksDB wraps some I/O errors in a report of corruption. */
    if (inner && strncmp(text, "Corruption", strlen("Corruption")) == 0)
        text = inner;
    array_each (const struct host_rocks_error_row, row, host_rocks_errors,
                sizeof host_rocks_errors / sizeof host_rocks_errors[0])
        if (strncmp(text, row->prefix, strlen(row->prefix)) == 0 && strstr(text, row->inside))
            return row->status;
    return STATUS_IO;
}

bool host_rocks_error_is_of_value(const char *text)
{
    return host_rocks_error(text) == STATUS_CORRUPT &&
           (strstr(text, "Blob CRC mismatch") || strstr(text, "decoding blob record") ||
            strstr(text, "mismatch when reading blob"));
}

uint64_t host_rocks_error_table(const char *text)
{
    const char *name = strstr(text, ".sst");

    while (name && name > text && name[-1] >= '0' && name[-1] <= '9')
        name--;
    return name ? strtoull(name, NULL, 10) : 0;
}
