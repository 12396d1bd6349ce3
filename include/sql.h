/* sql.h: SQL over namespaces (docs/internals/sql.md). SQLite parses and evaluates every statement.
 * This module presents stored rows to it as tables, and divides a statement into a map, which runs
 * where the data is, and a reduce, which runs at the entry peer. It knows nothing of peers.
 *
 *   document   a live key with its value; its top-level JSON fields are columns
 *   source     the encoded instructions for reading one namespace: columns and a map statement
 *   part       the documents of one partition at one replica
 *   digest     a hash of the rows of a part; replicas with equal digests hold equal documents
 *   sync digest  the low 64 bits of a partition's anti-entropy digest, which covers all namespaces
 *   output     the encoded result of a map over some documents
 *   gather     to obtain outputs that together cover each document of a namespace once
 *
 * `struct sql_map` and `struct sql_query` are both work (work.h). */
#ifndef GOSSAMER_SQL_H
#define GOSSAMER_SQL_H

#include "work.h"

/* The largest share of one map in one round. */
#define SQL_ROUND_BYTES (4u << 20)
#define SQL_ROUND_ROWS 131072u
#define SQL_SOURCE_MAX (4u << 20) /* bytes */

/* sql_keys_add appends length u16 | key to a list. It returns false if that does not fit. */
bool sql_keys_add(struct buffer *keys, struct slice key) MUST_USE;

/* --- maps */

/* These numbers are sent to other peers. */
enum sql_part_state {
    SQL_PART_SKIPPED = 0, /* the work ended before it */
    SQL_PART_DONE = 1,
    SQL_PART_DIFFERS = 2, /* it has another digest, or could not be read */
    SQL_PART_TOO_LARGE = 3,
};

/* These numbers are sent to other peers. */
enum sql_check {
    SQL_REPORT_DIGEST = 0,
    SQL_EXPECT = 1,        /* the part is mapped only if one of its digests is `expected` */
    SQL_REPORT_EITHER = 2, /* the sync digest may be reported in place of the digest */
};

struct sql_part {
    uint32_t partition;
    enum sql_check check;
    bool is_read; /* the digests are those of the rows that were read from the store */
    enum sql_part_state state;
    uint64_t expected, digest, sync_digest;
    struct blob *columns; /* owned: the extracted columns; if given, the store is not read */
};

/* How the rows of a namespace are stored at this peer. */
struct sql_space {
    struct slice ns;
    uint8_t seed[HASH_SEED_SIZE];
    struct prefix_cut cut;
    uint8_t class;
    bool is_lww, is_strong;
    uint64_t keys, store_rows, store_bytes; /* estimates, which only affect the speed */
};

/* Maps parts of the local store, or else the rows `given`. Without a source, it only computes the
 * digests of the parts. */
struct sql_map {
    struct work work;
    struct sql_space space;
    struct slice source;
    struct sql_part *parts; /* in ascending order */
    uint32_t part_count;
    uint32_t rows_max, bytes_max; /* after so many documents or bytes, no further part is begun */
    struct slice given;           /* as in rows.h; the elements of a collection follow its root */
    bool is_final;    /* they are the results of reads, so no key may be deferred again */
    bool omits_large; /* as in struct sql_query */
    uint64_t memory;  /* sql.memory */
    struct buffer output;
};

/* sql_map_init clears a map. The caller keeps its inputs alive, and closes `output`. */
void sql_map_init(struct sql_map *map);
/* sql_map_part returns the part of a partition, or NULL if the map has none. */
struct sql_part *sql_map_part(const struct sql_map *map, uint32_t partition);
/* sql_part_differs returns whether a part lacks the digest that is expected of it. */
bool sql_part_differs(const struct sql_part *part);
/* sql_output_is_refusal returns whether a peer has mapped nothing, because it might compute other
 * results than the entry peer: it has another version of SQLite, of the C library or of this
 * module. */
bool sql_output_is_refusal(struct slice output);
/* sql_space_is_scanned returns whether maps read the rows of all namespaces to find those of this
 * one. Only then do they obtain sync digests. */
bool sql_space_is_scanned(const struct sql_space *space);
/* sql_source_shape returns the bytes of a source that determine the columns of a part. */
struct slice sql_source_shape(struct slice source);
/* sql_columns_are_current returns whether columns that were extracted for the same shape have this
 * digest, and no document in them has expired since. */
bool sql_columns_are_current(const struct blob *columns, uint64_t digest, struct slice source);

/* --- queries */

enum sql_next {
    SQL_GATHER,   /* begin the gather in `gather` */
    SQL_CONTINUE, /* send `rows`, if any, and continue the current gather */
    SQL_DONE,     /* send `rows` and `warnings` */
    SQL_FAILED,
};

struct sql_gather {
    struct slice ns, source;
    uint32_t rows_max; /* a good first limit for each map */
    bool is_whole;     /* the split of the request does not apply */
    bool has_keys;     /* only the documents in `keys` matter */
    struct slice keys; /* n x (length u16 | row name), without duplicates */
    /* Conditions for an index, each of which all relevant documents meet:
     * n x (length u8 | field in lower case | count u16 | count x sql_index_hash u64) */
    struct slice terms;
};

struct sql_error {
    enum status status; /* BAD, PERMISSION, or TOO_LARGE for any limit */
    char detail[320], hint[200];
};

/* One request at the entry peer. The caller runs `work`, does what `next` says, and repeats. */
struct sql_query {
    struct work work;
    /* set by the caller before each run */
    struct slice namespaces; /* n x (length u8 | name), for suggestions */
    struct slice indexes;    /* n x (length u8 | namespace | length u8 | field), for the plan */
    bool is_lookup;          /* the gather has read only some keys */
    bool is_gathered;        /* the gather is complete, and has not just paused */
    bool is_configured;      /* its namespace has settings, so it exists without keys too */
    size_t bytes_max;        /* limits sql_query_size */
    struct slice given;      /* the last rows of a complete gather, which the query maps itself, */
    struct sql_space space;  /* like a struct sql_map with `is_final` */
    /* results */
    bool omits_large; /* a Redis collection that is too large to read is NULL, and not an error */
    enum sql_next next;
    struct sql_gather gather;
    struct buffer columns, warnings; /* JSON arrays */
    struct buffer rows;              /* one JSON array per line; the caller empties it */
    struct sql_error error;
};

struct sql_request {
    struct slice body;  /* the JSON of POST /v1/sql */
    struct slice scope; /* the prefix of the client's token */
    uint64_t wall_ms;   /* the time for 'now' and for expiry */
    uint64_t memory;    /* sql.memory */
    bool is_split;      /* gathers cover only some partitions */
};

/* sql_query_new copies a request. It returns NULL if memory runs out. */
struct sql_query *sql_query_new(const struct sql_request *request);
void sql_query_delete(struct sql_query *query);
/* sql_query_add takes the output of a map. `deferred` receives the keys that the map could not
 * evaluate from its rows, encoded like gather.keys; the caller must read them like a client and map
 * the results. It returns false, with `error` set, if the query has failed. */
bool sql_query_add(struct sql_query *query, struct slice output, struct slice *deferred) MUST_USE;
/* sql_query_has_enough returns whether the gather should pause, because a limit is reached or rows
 * can be sent or combined already. */
bool sql_query_has_enough(const struct sql_query *query);
/* sql_query_size returns the bytes of the gathered rows and of the result. */
size_t sql_query_size(const struct sql_query *query);

/* --- indexes */

#define SQL_INDEX_ANY 0u /* the hash of a document whose fields cannot be read from its root */

/* sql_terms_use returns the first of a gather's terms that one of the indexes serves, or an empty
 * slice. The list is encoded as in struct sql_query. */
struct slice sql_terms_use(struct slice terms, struct slice ns, struct slice indexes);

typedef void sql_index_visit(void *context, uint64_t hash);
/* sql_index_hashes reports a hash for each value that a field, given in lower case, has or may come
 * to have in an encoded root row. */
void sql_index_hashes(struct slice object, struct slice field, sql_index_visit *visit,
                      void *context);

#endif
