/* sql_sqlite.h: the private parts of SQLite on which this module depends
 * (docs/internals/sql.md#private-parts-of-sqlite).
 *
 * These declarations were compared with the sources of 3.40.1 and 3.46.1. Before you allow a newer
 * version, compare them again, and run `make unit-sql` with it. */
#ifndef GOSSAMER_SQL_SQLITE_H
#define GOSSAMER_SQL_SQLITE_H

#include "sql_private.h"

#if SQLITE_VERSION_NUMBER < 3040000 || SQLITE_VERSION_NUMBER >= 3047000
#error "Gossamer uses private parts of SQLite, and needs a version from 3.40 to 3.46"
#endif

/* The first members of Mem (vdbeInt.h). */
struct vdbe_value {
    int64_t number;
    char *text;
    int size;
    uint16_t flags;
    uint8_t encoding, subtype;
    sqlite3 *db;
};

/* The first member of sqlite3_context (vdbeInt.h). */
struct vdbe_context {
    sqlite3_value *result;
};

/* The first members of UnpackedRecord (sqliteInt.h). */
struct vdbe_key {
    void *info;
    sqlite3_value *first;
};

/* The first members of FuncDef (sqliteInt.h). */
struct vdbe_function {
    int8_t arguments;
    uint32_t flags;
    void *user_data, *next;
    sql_function *call;
};

/* FpDecode (sqliteInt.h), from 3.43 on: the number is 0.DIGITS times ten to the `point`. */
struct vdbe_decimal {
    char sign;    /* '+' or '-' */
    char special; /* 1: infinity, 2: NaN */
    int count, point;
    char *digits;
    char buffer[24];
};

#define SQL_ARGUMENTS_MAX 127 /* of a function */

typedef int vdbe_compare(int size, const void *record, struct vdbe_key *key);

struct vdbe_function *sqlite3FindFunction(sqlite3 *db, const char *name, int arguments,
                                          uint8_t encoding, uint8_t creates);
sqlite3_value *sqlite3ValueNew(sqlite3 *db);
void sqlite3ValueSetStr(sqlite3_value *value, int size, const void *text, uint8_t encoding,
                        void (*release)(void *));

/* Returns a value that owns `text`, or NULL if that is NULL or memory runs out (sql_path.c). */
sqlite3_value *sql_value_of(void *text);

/* The linker redirects the calls between SQLite's object files (SQLITE_WRAPPED in the Makefile). A
 * library that was compiled as one file exports none of these originals, so it fails to link. */
int __real_sqlite3AtoF(const char *text, double *real, int size, unsigned char encoding);
int __wrap_sqlite3AtoF(const char *text, double *real, int size, unsigned char encoding);
int __real_sqlite3MemCompare(sqlite3_value *a, sqlite3_value *b, const void *collation);
int __wrap_sqlite3MemCompare(sqlite3_value *a, sqlite3_value *b, const void *collation);
vdbe_compare *__real_sqlite3VdbeFindCompare(struct vdbe_key *key);
vdbe_compare *__wrap_sqlite3VdbeFindCompare(struct vdbe_key *key);
void __wrap_sqlite3FpDecode(struct vdbe_decimal *out, double real, int precision, int digits_max);

#endif
