/* store.h: what a peer remembers. The core sees a store through `struct store`;
 * the memory engine behind it lives here, the RocksDB engine in `host`. Row keys and the
 * checksummed record around every value are made here and nowhere else (docs/internals/storage.md).
 */
#ifndef GOSSAMER_STORE_H
#define GOSSAMER_STORE_H

#include "blob.h"
#include "bounds.h"
#include "bytes.h"
#include "hash.h"
#include "prefix.h"
#include "status.h"
#include "types.h"

enum store_family {
    STORE_OBJ,     /* h5 | ns | class | row name -> object */
    STORE_LEDGER,  /* private to the engine */
    STORE_IDX,     /* ns | class | key -> nothing, or its end: listing in byte order */
    STORE_HINT,    /* owner id8 | OBJ row key -> wall ms: which owner lacks what */
    STORE_TERM,    /* index id | hash of a value | key -> nothing: secondary indexes */
    STORE_JOURNAL, /* number u64 -> entries; see below */
    STORE_SYS,     /* name -> what the peer knows about itself and the cluster */
    STORE_STRONG,  /* reserved */
    STORE_FAMILY_COUNT
};

#define STORE_KEY_SIZE_MAX (HASH_PREFIX_SIZE + NS_SIZE_MAX + 1 + ROW_NAME_SIZE_MAX) /* bytes */

/* STORE_JOURNAL is a log whose keys increase. Deleting a key also deletes all keys before it. An
 * engine may concatenate the values that one commit appends, and store them under the last key. */

/* One row to put or delete, or one row found. */
struct store_row {
    enum store_family family;
    bool is_delete;
    bool may_use_reserve; /* a tombstone, a repair: written though the disk is nearly full */
    bool adds_data;       /* with may_use_reserve: it must leave space for later deletes */
    bool is_dependent;    /* it builds on a write that is still queued; see store_is_dependent */
    bool is_purge;        /* the engine must soon erase what it replaces from its files */
    uint32_t full_size;   /* not 0: `value` is the head of a record of this size (is_brief) */
    uint32_t replaced;    /* bytes of the row that this one replaces or deletes; 0: unknown */
    struct slice key;
    struct slice value; /* record: header and body; empty when deleted */
    struct blob *blob;  /* borrowed; the value, for an engine that keeps it; NULL: it copies */
};

/* Returns the bytes of a row's key and of its whole record. */
static inline size_t store_row_size(const struct store_row *row)
{
    return row->key.size + (row->full_size ? row->full_size : row->value.size);
}

/* How much of a nearly full disk a write may use (docs/internals/storage.md#full-disks). */
enum store_reserve { STORE_RESERVE_ALL, STORE_RESERVE_REPAIRS, STORE_RESERVE_NONE };

/* Returns the limit of a batch, which is that of its most restricted row. */
static inline enum store_reserve store_reserve_of(const struct store_row *rows, uint32_t count)
{
    enum store_reserve reserve = STORE_RESERVE_ALL;

    for (uint32_t i = 0; i < count; i++) {
        if (!rows[i].is_delete && !rows[i].may_use_reserve)
            return STORE_RESERVE_NONE;
        if (rows[i].adds_data)
            reserve = STORE_RESERVE_REPAIRS;
    }
    return reserve;
}

/* Returns whether a batch builds on a queued one. The store must then refuse it if it refuses any
 * batch that was still in flight when this one was queued, even if there is space again. */
static inline bool store_is_dependent(const struct store_row *rows, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (rows[i].is_dependent)
            return true;
    return false;
}

/* A row that stays in place until released: a block of the cache, or memory of the engine. */
struct store_pin {
    struct slice value; /* record */
    void *handle;       /* the engine's */
    struct blob *blob;  /* borrowed: it holds exactly `value`, and may be taken; or NULL */
    uint32_t full_size; /* as in struct store_row */
};

struct store_range {
    enum store_family family;
    struct slice from;  /* inclusive */
    struct slice until; /* exclusive; empty: to the end of the family */
    uint32_t rows_max;  /* at most SCAN_ROWS_MAX */
    uint32_t bytes_max; /* keys and values; at least one row is always given */
    /* For store_index_scan. is_joined: of idx, the object behind each index row is given instead;
     * a damaged index row as it is, a lost object with an empty value. is_paired: of obj, where the
     * index row of an object is lost, it is given behind the object, with an empty value. */
    bool is_joined, is_paired;
    uint8_t hash_seed[HASH_SEED_SIZE]; /* is_joined: the way from a key to its object, */
    struct prefix_cut cut;             /* with this */
    /* is_joined: objects in which nothing lives at this wall clock reading are passed over, as far
     * as their index rows tell; the first index row so passed is given itself. 0: none is. */
    uint64_t gone_ms;
    /* For store_index_scan, of obj. Not empty: only the rows with these hash prefixes are given.
     * They are ascending, and have HASH_PREFIX_SIZE bytes each. */
    struct slice prefixes;
    /* The engine may give the head of a record in place of the record (store_record_split). It then
     * does not read the body, and does not notice if that is damaged. */
    bool is_brief;
    uint8_t whole_size, whole[NS_SIZE_MAX]; /* the rows of this namespace are given whole even so */
    bool is_passing;   /* what is read is not wanted again soon: caches stay as they are */
    bool drops_caches; /* the engine soon empties its caches, so that later reads check the disk */
};

/* Makes a scan read the bodies of one namespace only. */
static inline void store_range_limit_bodies(struct store_range *range, struct slice ns)
{
    range->is_brief = ns.size > 0 && ns.size <= NS_SIZE_MAX;
    range->whole_size = range->is_brief ? (uint8_t)ns.size : 0;
    if (range->is_brief)
        memcpy(range->whole, ns.data, ns.size);
}

/* Returns whether a scan may give the head of the row with this key (store_split.c). */
bool store_range_takes_head(const struct store_range *range, struct slice row_key);

/* Called per row in key order; false ends the scan. The row lives for the call. */
typedef bool store_visit(void *context, const struct store_row *row);

/* The functions of an engine. The core calls `get` and `release`, and `apply` where that waits
 * for nothing (`is_immediate`); drivers the rest. */
struct store {
    /* get never waits. OK: `pin` holds the record until release. MISSING: certainly absent. COLD:
     * ask by EFFECT_READ. CORRUPT: the engine itself found damage. IO: cannot be read now. */
    enum status (*get)(void *context, enum store_family family, struct slice key,
                       struct store_pin *pin);
    /* get_passing may be NULL. It is a get that waits for the disk, and adds nothing to the cache.
     */
    enum status (*get_passing)(void *context, enum store_family family, struct slice key,
                               struct store_pin *pin);
    /* get_brief may be NULL. It is a get that waits for the disk, and may give a head. */
    enum status (*get_brief)(void *context, enum store_family family, struct slice key,
                             struct store_pin *pin);
    /* prefetch may be NULL. It starts to load data rows into the CPU cache, given the
     * store_key_hash of each. */
    void (*prefetch)(void *context, const uint64_t *hashes, uint32_t count);
    /* release ends a pin and clears it. */
    void (*release)(void *context, struct store_pin *pin);
    /* apply writes all rows or none, durably (as far as the engine promises). OK, NO_SPACE
     * (certainly nothing written), UNKNOWN_OUTCOME. */
    enum status (*apply)(void *context, const struct store_row *rows, uint32_t count);
    /* scan visits rows of a range. OK: `rows_max` or `bytes_max` was reached or the visitor ended
     * it; END: the range is exhausted; CORRUPT, IO. */
    enum status (*scan)(void *context, const struct store_range *range, store_visit *visit,
                        void *visit_context);
    bool is_immediate; /* `apply` is memory only: the core may call it, and `get` shows it then */
    void *context;
};

/* --- row keys (store_key.c) */

/* A row name says which row of a namespace: a key, or `key | 0 | path` for an element of the
 * collection at that key (docs/internals/types.md#collections): see keyname.h. */
/* store_name_key returns the key in a row name, the part before the first zero byte. */
struct slice store_name_key(struct slice name);
/* store_name_path returns the part after that byte, which is empty if there is none. */
struct slice store_name_path(struct slice name);
/* store_name_is_element tells whether a row name has a path. */
bool store_name_is_element(struct slice name);
/* The first byte of the path of a retained version. Such rows follow all elements of their key. */
#define STORE_PATH_VERSION 0xFFu
bool store_name_is_version(struct slice name);
bool store_key_is_version(struct slice row_key);
/* store_name_is_sound tells whether a name from outside may become a row: at most
 * ROW_NAME_SIZE_MAX bytes, its key 1 to KEY_SIZE_MAX. */
bool store_name_is_sound(struct slice name);
/* store_key_obj writes h5 | ns | class | row name (prefix.h) into `into` (STORE_KEY_SIZE_MAX bytes)
 * and returns it. ns holds no byte below 8, so the key is unique and sorts by hash. */
struct slice store_key_obj(uint64_t hash_prefix, struct slice ns, struct slice key, uint8_t *into);
/* store_key_idx writes ns | 0 | key: of class 0. */
struct slice store_key_idx(struct slice ns, struct slice key, uint8_t *into);
/* store_key_hash returns 32 bits for a hash table of OBJ rows in memory. Their keys begin with
 * bytes of a keyed hash, which elements of a collection share, and the rest is stirred into them:
 * who does not know the cluster's hash seed cannot make rows collide. */
uint64_t store_key_hash(struct slice row_key);
/* store_key_split takes an OBJ row key apart; `key` is the row name. OK, BAD on anything
 * store_key_obj does not write of a sound name. */
enum status store_key_split(struct slice row_key, uint64_t *hash_prefix, struct slice *ns,
                            struct slice *key) MUST_USE;
/* store_key_listed returns the key of the index row that belongs to an OBJ row key, a slice of it;
 * empty: it has none (an element of a collection, no row key). */
struct slice store_key_listed(struct slice row_key);
/* store_key_prefix_end returns a key that sorts after all OBJ row keys that begin with the same
 * hash prefix as `row_key`, and before all others after them. */
#define STORE_PREFIX_END_SIZE (HASH_PREFIX_SIZE + NS_SIZE_MAX + 1)
struct slice store_key_prefix_end(struct slice row_key, uint8_t into[STORE_PREFIX_END_SIZE]);
/* store_key_partition gives the half-open range of OBJ row keys of a partition, as prefix.h cuts
 * them: for class 0 the first `bits` bits of the key hash equal `partition`. The bounds are 8 bytes
 * each, the first in bounds[0..7], the one behind the last in bounds[8..15]; returns false where
 * the range runs to the end of the family (the second bound is then zero and to be replaced by an
 * empty slice). */
bool store_key_partition(unsigned bits, uint32_t partition, uint8_t bounds[16]);

/* --- records (store_record.c): check u32 | body. check = XXH3 of family, row key and body,
 * truncated to 32 bits; so a right row under a wrong key is found too. What a body is its family
 * says, how it is spelled the format of the whole store. */

#define STORE_RECORD_HEADER 4 /* bytes */
/* The version of all stored data. Increment it whenever an earlier release would misread a store
 * (docs/internals/storage.md#formats). */
#define STORE_FORMAT 7

/* store_record_new makes a record with room for a body of `size` bytes, which `body` writes into;
 * store_record_seal makes it valid when they are written. NULL when no memory is left. */
struct blob *store_record_new(size_t size, struct writer *body);
void store_record_seal(enum store_family family, struct slice row_key, struct blob *record);
/* store_record_seal_at is the same for bytes of the caller's: the header's place, then the body. */
void store_record_seal_at(enum store_family family, struct slice row_key, uint8_t *record,
                          size_t size);
/* store_record_write is both around `body`. NULL when no memory is left. */
struct blob *store_record_write(enum store_family family, struct slice row_key, struct slice body);
/* store_record_open verifies a record and returns its body, a slice into it. OK, CORRUPT. */
enum status store_record_open(enum store_family family, struct slice row_key, struct slice record,
                              struct slice *body) MUST_USE;

/* --- large records (store_split.c). The head of a record is a record of the same object without
 * the bodies of its values (crdt_object_strip). */

#define STORE_BODY_MIN (32u << 10) /* bytes; an engine may store such a body apart from its row */

/* store_record_split returns the head of an OBJ record, and sets `body` to the part of the record
 * that contains its bodies. It does not verify the record. NULL: readers of metadata need the
 * bodies too, the row is too short-lived to be worth splitting, or there is no memory. */
struct blob *store_record_split(struct slice row_key, struct slice record, struct slice *body);

/* --- index rows (store_index.c). The hash of its key leads to the object, whose checksum covers
 * that same key, so that every listing verifies what it reads. Its value is a record of the moment
 * from which on nothing in the object lives (wall ms u64), or empty: nobody knows of such a moment.
 */

#define STORE_INDEX_SIZE (STORE_RECORD_HEADER + 8) /* bytes of a value that is not empty */
/* store_index_value writes the value of an index row into `into` and returns it; UINT64_MAX is no
 * moment. */
struct slice store_index_value(struct slice index_key, uint64_t end_ms,
                               uint8_t into[STORE_INDEX_SIZE]);
/* store_index_end reads it back. False: such a value is never written. */
bool store_index_end(const struct store_row *row, uint64_t *end_ms);

/* store_index_is_sound tells whether an index row may have this key. */
bool store_index_is_sound(struct slice index_key, const struct prefix_cut *cut);
/* store_index_scan is the engine's scan with `is_joined`, `is_paired` and `prefixes`; it may wait
 * as the engine's get does. Rows that were dropped since the scan began are passed over. OK, END,
 * CORRUPT (of the engine), COLD and IO as scan and get. */
enum status store_index_scan(const struct store *store, const struct store_range *range,
                             store_visit *visit, void *visit_context) MUST_USE;

/* --- rows queued but not yet committed (store_pending.c). A merge sees what is queued, a client
 * sees only what is committed. Entries are keyed by OBJ row key; a newer one replaces an older
 * and each remembers the write ticket that carries it. */

struct store_pending;
/* store_pending_new makes an empty table of at most `capacity` rows. NULL:
 * no memory. */
struct store_pending *store_pending_new(uint32_t capacity);
void store_pending_delete(struct store_pending *pending);
/* store_pending_put notes that `record` is on its way under `write`; an empty one is the deletion
 * of the row. References to both blobs are taken. OK, FULL. */
enum status store_pending_put(struct store_pending *pending, struct blob *row_key,
                              struct blob *record, uint64_t write) MUST_USE;
/* store_pending_get returns the newest queued record of a key, or NULL. */
struct blob *store_pending_get(const struct store_pending *pending, struct slice row_key);
/* store_pending_write returns the ticket of the write that carries that record, or 0. */
uint64_t store_pending_write(const struct store_pending *pending, struct slice row_key);
/* store_pending_end drops the entry if it is still the one of `write`: it is committed now (or
 * failed). */
void store_pending_end(struct store_pending *pending, struct slice row_key, uint64_t write);
/* store_pending_count counts the entries. */
uint32_t store_pending_count(const struct store_pending *pending);

/* --- a cache of values by row key, bounded in bytes (store_cache.c) */

#define STORE_CACHE_VALUE_MAX (16u << 10) /* bytes; copying a larger value costs too much */

struct store_cache_config {
    uint64_t seed; /* of the hash function; secret */
    /* Receives each entry that is evicted for lack of space, and must not use this cache. May be
     * NULL. */
    void (*evicted)(void *context, struct slice key, struct slice value);
    void *context;
};

struct store_cache;
/* store_cache_new returns an empty cache with the limit 0. NULL: no memory. */
struct store_cache *store_cache_new(const struct store_cache_config *config);
void store_cache_delete(struct store_cache *cache);
/* store_cache_set_limit sets the bytes that the cache may use. A larger cache shrinks by one
 * segment with each such call and each new entry. */
void store_cache_set_limit(struct store_cache *cache, uint64_t limit);
/* store_cache_size returns the bytes that the cache uses. */
uint64_t store_cache_size(const struct store_cache *cache);
/* store_cache_put copies a value that is not empty. It returns false if the value does not fit.
 * The previous value of the key is gone in either case. */
bool store_cache_put(struct store_cache *cache, struct slice key, struct slice value);
/* store_cache_get returns NULL if the key is absent. Otherwise it returns a reference, and `value`
 * stays valid and unchanged until the caller drops that. */
struct blob *store_cache_get(struct store_cache *cache, struct slice key, struct slice *value);
/* store_cache_drop removes one key, and store_cache_clear removes all. */
void store_cache_drop(struct store_cache *cache, struct slice key);
void store_cache_clear(struct store_cache *cache);

/* --- the memory engine (store_memory.c): an ordered map, bounded in bytes. No durability: what it
 * promises ends with the process. */

struct store_memory;
/* store_memory_new makes an empty engine that is full at `bytes_max` bytes of keys and values. It
 * then accepts only batches that free bytes, or that may use the reserve. */
struct store_memory *store_memory_new(uint64_t bytes_max);
void store_memory_delete(struct store_memory *memory);
/* store_memory_ports fills in the functions. `get` never answers COLD. apply answers NO_SPACE
 * above the bound. */
struct store store_memory_ports(struct store_memory *memory);
/* store_memory_rows and _bytes tell what it holds. */
uint64_t store_memory_rows(const struct store_memory *memory);
uint64_t store_memory_bytes(const struct store_memory *memory);

#endif
