/* sql_omit.c: leaves out SQLite's extensions for full-text search and R-trees. Queries cannot use
 * them, and registering them takes three quarters of the time to open a connection. The linker
 * calls these functions in place of the originals. */
#include "sql_private.h"

#define OMIT(extension)                                                                            \
    int __wrap_##extension(sqlite3 *db);                                                           \
    __attribute__((used)) int __wrap_##extension(sqlite3 *db)                                      \
    {                                                                                              \
        (void)db;                                                                                  \
        return SQLITE_OK;                                                                          \
    }

OMIT(sqlite3Fts3Init)
OMIT(sqlite3Fts5Init)
OMIT(sqlite3RtreeInit)
