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

/* Mem (vdbeInt.h). */
struct vdbe_value {
    int64_t number;
    char *text;
    int size;
    uint16_t flags;
    uint8_t encoding, subtype;
    sqlite3 *db;
    int buffer_size;
    uint32_t temporary;
    char *buffer;
    void (*release)(void *);
};

/* The first members of UnpackedRecord (sqliteInt.h). */
struct vdbe_key {
    void *info;
    struct vdbe_value *fields;
    int64_t cached;
    int cached_size;
    uint16_t count;
};

/* The first members of FuncDef (sqliteInt.h). */
struct vdbe_function {
    int8_t arguments;
    uint32_t flags;
    void *user_data, *next;
    sql_function *call; /* of an aggregate: the step */
    void (*final)(sqlite3_context *context), (*value)(sqlite3_context *context);
    sql_function *inverse;
};

/* sqlite3_str (sqliteInt.h). */
struct vdbe_text {
    sqlite3 *db;
    char *text;
    uint32_t capacity, capacity_max, size;
    uint8_t error, flags;
};

#define VDBE_TEXT_IS_PRINTF 0x02 /* the only argument after the format is a vdbe_arguments */

/* The first members of GroupConcatCtx (func.c). */
struct vdbe_concat {
    struct vdbe_text text; /* a `capacity_max` of 0 means that the next row gets no separator */
    int rows;
};

/* PrintfArguments (sqliteInt.h). */
struct vdbe_arguments {
    int count, used;
    sqlite3_value **values;
};

#define VDBE_BLOOM_FILTER 0x00080000u /* SQLITE_BloomFilter (sqliteInt.h) */

#define SQL_ARGUMENTS_MAX 127 /* of a function */

typedef int vdbe_compare(int size, const void *record, struct vdbe_key *key);

struct vdbe_function *sqlite3FindFunction(sqlite3 *db, const char *name, int arguments,
                                          uint8_t encoding, uint8_t creates);
sqlite3_value *sqlite3ValueNew(sqlite3 *db);
void sqlite3ValueSetStr(sqlite3_value *value, int size, const void *text, uint8_t encoding,
                        void (*release)(void *));
void sqlite3StrAccumSetError(sqlite3_str *text, uint8_t code);

/* The linker redirects the calls between SQLite's object files (SQLITE_WRAPPED in the Makefile). A
 * library that was compiled as one file exports none of these originals, so it fails to link. */
int __real_sqlite3AtoF(const char *text, double *real, int size, unsigned char encoding);
int __wrap_sqlite3AtoF(const char *text, double *real, int size, unsigned char encoding);
int __real_sqlite3MemCompare(sqlite3_value *a, sqlite3_value *b, const void *collation);
int __wrap_sqlite3MemCompare(sqlite3_value *a, sqlite3_value *b, const void *collation);
vdbe_compare *__real_sqlite3VdbeFindCompare(struct vdbe_key *key);
vdbe_compare *__wrap_sqlite3VdbeFindCompare(struct vdbe_key *key);
void __wrap_sqlite3_str_appendf(sqlite3_str *out, const char *text, ...);

#endif
