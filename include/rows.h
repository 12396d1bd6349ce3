/* rows.h: packed rows, the form in which rows leave a cluster and come into another one: what is
 * stored under a name, without anything that belongs to the cluster it lay in (hash, partition,
 * checksum). n x (namespace length u8 | namespace | name length u16 | name | length u32 | object).
 * A name is a key, or key 0x00 path for an element of a collection. */
#ifndef GOSSAMER_ROWS_H
#define GOSSAMER_ROWS_H

#include "bytes.h"
#include "hash.h"
#include "status.h"

#define ROWS_OVERHEAD 7u /* bytes of a row beside its three parts */

struct row {
    struct slice ns;     /* 1 to NS_SIZE_MAX bytes, none of them below PREFIX_CLASSES */
    struct slice name;   /* its key 1 to KEY_SIZE_MAX bytes, ROW_NAME_SIZE_MAX in all */
    struct slice object; /* encoded; 1 to OBJECT_SIZE_MAX bytes, not looked into here */
};

/* row_size returns the bytes row_write writes. */
size_t row_size(const struct row *row);
/* row_write appends a row, whole or not at all: without room, and for parts out of bounds, it sets
 * is_full. */
void row_write(struct writer *out, const struct row *row);
/* row_read takes the next row; its parts point into the input. OK; END: nothing is left; BAD: cut
 * short or out of bounds, then `in` is bad for ever. */
enum status row_read(struct reader *in, struct row *row) MUST_USE;

/* The record of an idempotent request is named by a hash under its cluster's secret seed, and holds
 * another such hash of the request. It also holds this struct, so that another cluster can use it.
 * Records of version 0.1.0 lack it. */
struct row_retry {
    struct hash16 request; /* that hash under ROW_RETRY_SEED */
    struct slice text;     /* the Idempotency-Key */
    struct slice scope;    /* a transaction's namespace, or the row in a request for several */
};
#define ROW_RETRY_TTL_MS 600000u /* how long such a record is kept */
#define ROW_RETRY_TAG 18u        /* it is encoded as a field of metadata (op.h) */
#define ROW_RETRY_SIZE 20u       /* bytes without `text` and `scope` */
#define ROW_RETRY_SEED ((const uint8_t[HASH_SEED_SIZE]){0})
#define ROW_RETRY_TXN_AT 17u /* the record of a transaction has it in its body, at this offset */

/* row_is_retry returns whether a row has the name of such a record, which ends with the hash. */
bool row_is_retry(const struct row *row);
/* row_retry_write appends the encoding. */
void row_retry_write(struct writer *out, const struct row_retry *retry);
/* row_retry_read decodes it from the metadata and body of a record in the namespace `ns`. The
 * slices point into those. False: the record has none. */
bool row_retry_read(struct slice ns, struct slice meta, struct slice body, struct row_retry *retry);

#endif
