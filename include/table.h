/* table.h: a table is a small ordered key-value store, with etcd's data model, that is stored as
 * the value of a single key in a strong namespace (docs/internals/tables.md). Because it is one
 * value, any number of its entries can change atomically. Locks, elections, table transactions and
 * the etcd API are built on tables.
 *
 * The functions are pure: they compute the new table and a reply from the old table and a request.
 * Decoding does not copy, so every decoded slice points into the bytes that it was decoded from.
 *
 * This interface uses the following terms:
 *
 *   entry      A name and a value in a table. etcd calls the name a key.
 *   revision   A number that identifies a change to a table. Later changes have larger revisions.
 *   lease      A time limit that a client must keep renewing. Entries can be attached to a lease,
 *              and are deleted when it expires or is revoked.
 *   event      The record that an entry was written or deleted. A table keeps its latest events so
 *              that watchers can be sent every change in order.
 *   condition  A comparison of one field of some entries with a constant.
 *   operation  A read or write of entries or of a lease; "op" in identifiers.
 *   request    A list of conditions and two lists of operations, like a transaction in etcd. The
 *              "then" branch runs if all conditions hold, and the "else" branch runs otherwise.
 *   reply      The outcome of a request, a revision, and a result for each operation that ran.
 *
 * Peers exchange requests and replies, so the numbers that are encoded in them must not change. */
#ifndef GOSSAMER_TABLE_H
#define GOSSAMER_TABLE_H

#include "bytes.h"

/* Every change rewrites the whole table, so these limit its number of entries, its number of
 * leases, and the total bytes of its names and values. */
#define TABLE_ENTRIES_MAX 1000u
#define TABLE_LEASES_MAX 1000u
#define TABLE_SIZE_MAX (256u << 10)
/* The maximum length of an entry's name, in bytes. */
#define TABLE_NAME_MAX 1024u
/* The maximum length of each of the three lists in a request. etcd has the same default limit. */
#define TABLE_OPS_MAX 128u
/* A stored table keeps at most this many events, and at most this many bytes of the overwritten or
 * deleted values in them. */
#define TABLE_EVENTS_MAX 256u
#define TABLE_EVENTS_SIZE (64u << 10)
/* The maximum size of an encoded reply, in bytes. */
#define TABLE_REPLY_MAX (1u << 20)
/* The shortest and the longest time to live (TTL) of a lease. */
#define TABLE_TTL_MIN_MS 1000u
#define TABLE_TTL_MAX_MS (86400000u * 7)
/* The length of a name that TABLE_SEQUENTIAL generates, in bytes. */
#define TABLE_SEQUENTIAL_SIZE 16u

struct table_entry {
    struct slice name, value;
    uint64_t created, changed; /* These are the revisions of its first and its latest write. */
    uint64_t lease;            /* The entry is attached to the lease with this id; 0 means none. */
    uint32_t version;          /* This counts the writes to the entry, starting at 1. */
};

/* This module has no clock and never expires a lease. An owner of the table's key that sees no
 * renewal for a whole TTL revokes the lease with a request (docs/internals/tables.md#leases). */
struct table_lease {
    uint64_t id;
    uint64_t renewed; /* The lease was last granted or renewed at this revision. */
    uint32_t ttl_ms;
    /* The time since the last renewal. It is not stored; the caller sets it after table_read. */
    uint32_t elapsed_ms;
};

struct table_event {
    struct table_entry entry; /* This is the entry after a write, or before a deletion. */
    uint64_t revision;
    bool is_delete;
};

/* A decoded table. The arrays have spare capacity, because limits are checked after a change. */
struct table {
    /* All events after this revision are present. Earlier ones may have been discarded. */
    uint64_t compacted;
    /* The revision of the last change. It is not stored; the caller sets it after table_read. */
    uint64_t latest;
    uint32_t entry_count, lease_count, event_count;
    size_t size; /* This is the total number of bytes in the names and values of the entries. */
    /* The buffer for the name that TABLE_SEQUENTIAL generates during a request. */
    uint8_t sequential_name[TABLE_SEQUENTIAL_SIZE];
    struct table_entry entries[TABLE_ENTRIES_MAX + 1]; /* The entries are sorted by name. */
    struct table_lease leases[TABLE_LEASES_MAX + 1];   /* The leases are unordered. */
    /* The events, oldest first. One request can add an event for each existing entry, by deleting
     * it, and two more for each operation. */
    struct table_event events[TABLE_EVENTS_MAX + TABLE_ENTRIES_MAX + 2 * TABLE_OPS_MAX];
};

/* --- Encoding and searching a table (table.c) */

/* Decodes a table. An empty slice is an empty table. Returns false if the bytes are malformed. */
bool table_read(struct slice value, struct table *table);
/* Discards the oldest events until the rest are within TABLE_EVENTS_MAX and TABLE_EVENTS_SIZE, and
 * returns an upper bound on the size of the encoded table. */
size_t table_encoded_max(struct table *table);
/* Discards the same events and encodes the table. `out` must have table_encoded_max bytes free. */
void table_write(struct table *table, struct writer *out);
/* Returns the size in bytes of an encoded table without its events. Quotas count this size. */
size_t table_data_size(struct slice value);
/* Returns the latest revision at which a lease of an encoded table was granted or renewed, or 0 if
 * the table has no lease. */
uint64_t table_last_renewal(struct slice value);
/* Returns true if an encoded table is a lock that is being held (docs/internals/tables.md#locks).
 * That is the case if TABLE_SEQUENTIAL generated both the name and the lease of its first entry. */
bool table_is_lock(struct slice value);
/* Returns false if a valid request, in either branch, would edit the entries of a lock that is
 * being held, or would add a lock's entry to a table that has other entries. */
bool table_admits(struct slice value, struct slice request);
/* Computes the table that results if `past` is restored over `present`. The leases stay those of
 * `present`, and so does each entry that has a lease in either table. The result has no events.
 * Returns false if it would exceed the limits of a table. */
bool table_restore(const struct table *past, const struct table *present, struct table *result);
/* Counts each entry of `restored` that differs from `present` as written at `revision`, so that no
 * entry's revision or version decreases. Entries with a lease stay as they are. */
void table_restamp(struct table *restored, const struct table *present, uint64_t revision);
/* Returns the index of the first entry whose name is not less than `name`, or `entry_count` if
 * there is none. Sets `is_found` to whether that entry has exactly this name. */
uint32_t table_find(const struct table *table, struct slice name, bool *is_found);
/* Returns the lease with this id, or NULL if the table has no such lease. */
struct table_lease *table_lease_find(struct table *table, uint64_t id);

/* --- Building and validating requests (table_request.c) */

/* The names from `from`, inclusive, to `to`, exclusive. As in etcd, an empty `to` selects only the
 * name `from`, and a `to` that is a single zero byte means that there is no upper bound. */
struct table_range {
    struct slice from, to;
};
/* Returns the range of all names that begin with `prefix`. The range points into `prefix` and into
 * `buffer`, which must have space for TABLE_NAME_MAX bytes. */
struct table_range table_range_of(struct slice prefix, uint8_t *buffer);
/* Returns true if the name is in the range. */
bool table_range_has(const struct table_range *range, struct slice name);

/* The field of struct table_entry that a condition compares, and the comparison operator. */
enum table_field { TABLE_VALUE, TABLE_CREATED, TABLE_CHANGED, TABLE_VERSION, TABLE_LEASE };
enum table_relation { TABLE_EQUAL, TABLE_NOT_EQUAL, TABLE_LESS, TABLE_GREATER };

/* A condition holds if the comparison is true for every entry in the range. If the range has no
 * entries, a numeric field is taken to be 0, and every comparison of TABLE_VALUE is false. */
struct table_condition {
    struct table_range range;
    enum table_field field;
    enum table_relation relation;
    uint64_t number;    /* A numeric field is compared with this number. */
    struct slice value; /* TABLE_VALUE is compared with these bytes. */
};

/* The kinds of operation. The names in backquotes are fields of struct table_op. */
enum table_op_kind {
    TABLE_GET,       /* Returns the entries in `range`. */
    TABLE_PUT,       /* Writes the entry named `range.from`, with `value` and `lease`. */
    TABLE_DELETE,    /* Deletes the entries in `range`. */
    TABLE_GRANT,     /* Creates `lease` with `ttl_ms`, or renews it with that TTL if it exists. */
    TABLE_RENEW,     /* Renews `lease`. */
    TABLE_REVOKE,    /* Deletes `lease` and the entries that are attached to it. */
    TABLE_REMAINING, /* Returns the time that is left until `lease` expires. */
};

/* The flags of an operation. */
#define TABLE_OLD 1u        /* PUT and DELETE return the entries as they were before. */
#define TABLE_KEEP_VALUE 2u /* PUT keeps the value of an existing entry. */
/* PUT keeps the lease of an existing entry. GRANT keeps an existing lease, and sets `total` to 1.
 */
#define TABLE_KEEP_LEASE 4u
#define TABLE_COUNT_ONLY 8u  /* GET counts the entries but does not return them. */
#define TABLE_NAMES_ONLY 16u /* GET returns the entries without their values. */
/* PUT and GRANT use the revision of the request as the lease id. A PUT with an empty name also uses
 * it as the name, in 16 hexadecimal digits. Like ZooKeeper's sequential nodes, such entries sort in
 * order of creation, and one number identifies both the entry and its lease. */
#define TABLE_SEQUENTIAL 32u

/* An operation. Its kind determines which of the other fields are used. */
struct table_op {
    enum table_op_kind kind;
    uint8_t flags;
    uint32_t limit; /* GET returns at most this many entries; 0 means all of them. */
    uint32_t ttl_ms;
    uint64_t lease;
    /* If this is not 0, REVOKE takes effect only if the lease was last renewed at this revision. */
    uint64_t renewed;
    struct table_range range;
    struct slice value;
};

/* Encodes a request. Call the functions below in this order:
 *
 *   begin, if (once per condition), then, op (once per operation), else, op (likewise), end
 *
 * `then` and `else` are required even if a branch is empty. If the buffer is too small,
 * `out.is_full` is set and the request must not be used. */
struct table_builder {
    struct writer out;
    size_t count_at; /* The length of the current list is stored at this offset in `out`. */
    uint16_t count;  /* The current list has this many items so far. */
};
/* Starts a request in a buffer of `size` bytes. */
void table_build_begin(struct table_builder *builder, void *buffer, size_t size);
/* Appends a condition. */
void table_build_if(struct table_builder *builder, const struct table_condition *condition);
/* Ends the conditions and starts the "then" branch. */
void table_build_then(struct table_builder *builder);
/* Ends the "then" branch and starts the "else" branch. */
void table_build_else(struct table_builder *builder);
/* Appends an operation to the current branch. */
void table_build_op(struct table_builder *builder, const struct table_op *op);
/* Returns the encoded request, which points into the buffer. */
struct slice table_build_end(struct table_builder *builder);

/* Returns the name that TABLE_SEQUENTIAL generates at a revision. The name is written to `buffer`,
 * which must have space for TABLE_SEQUENTIAL_SIZE bytes. */
struct slice table_sequential_name(uint64_t revision, uint8_t *buffer);

/* Returns true if the bytes, which may be untrusted, are a well-formed request whose lists, names
 * and TTLs are within the limits. */
bool table_request_is_valid(struct slice request);
/* The three lists of a request. */
enum table_part { TABLE_CONDITIONS, TABLE_THEN_OPS, TABLE_ELSE_OPS };
/* Writes and returns a request that consists of one list of a valid request: either its conditions
 * with two empty branches, or one of its branches as the "then" branch of a request without
 * conditions. `out` must have `request.size` bytes free. */
struct slice table_request_part(struct slice request, enum table_part part, struct writer *out);

/* --- Executing requests and decoding replies (table_change.c) */

/* The outcome of a request. Only TABLE_ELSE and TABLE_THEN come with results. */
enum table_outcome {
    TABLE_ELSE,       /* A condition was false, and the "else" branch ran. */
    TABLE_THEN,       /* All conditions held, and the "then" branch ran. */
    TABLE_LEASE_GONE, /* The request was rejected: a PUT specified a lease that does not exist. */
    TABLE_FULL,       /* The request was rejected: the table or the reply would be too large. */
    TABLE_REPEATED,   /* The request is a retry of one that ran; its results were not kept. */
};

/* Returns the size of the reply buffer to pass to table_change, at most TABLE_REPLY_MAX. A request
 * whose reply does not fit in the buffer is rejected with TABLE_FULL. */
size_t table_reply_max(const struct table *table, struct slice request);
/* Executes a valid request as the change with the given revision, and appends the reply. Returns
 * true if the table changed and must be stored. A rejected request returns false but may leave
 * `table` partly modified, so the caller must discard it. New entries point into `request`.
 *
 * The reply reports `revision` if an entry was written or deleted, or if this is the table's first
 * change. Otherwise it reports `table->latest`: a later change could still be given `revision`, and
 * watchers are not notified of renewals. */
bool table_change(struct table *table, struct slice request, uint64_t revision,
                  struct writer *reply);
/* A buffer of this many bytes is large enough for table_reply_repeated. */
#define TABLE_REPEATED_SIZE 16u
/* Writes the TABLE_REPEATED reply to a retry of a request that already ran at `revision`. `is_then`
 * specifies whether its "then" branch ran. */
void table_reply_repeated(uint64_t revision, bool is_then, struct writer *reply);

/* A reply that is being decoded. Call table_reply_open first, and then table_reply_result `count`
 * times. After each result, call table_reply_entry once for each entry in that result. */
struct table_reply {
    enum table_outcome outcome;
    bool is_then;      /* The "then" branch ran. This is also set for TABLE_REPEATED. */
    uint64_t revision; /* This is the table's revision after the request; see table_change. */
    uint16_t count;    /* The reply contains this many results. */
    struct reader in;
};
/* The result of one operation. */
struct table_result {
    enum table_op_kind kind;
    /* RENEW, REVOKE or REMAINING did not find the lease, or `renewed` did not match. */
    bool is_missing;
    uint32_t ttl_ms; /* GRANT and RENEW return the lease's TTL; REMAINING returns the time left. */
    uint64_t lease;  /* Every operation on a lease returns the lease's id. */
    uint32_t total;  /* GET, PUT and DELETE found this many existing entries. */
    uint32_t count;  /* This many of those entries follow the result. */
};
/* Decodes the header of a reply. Returns false if it is malformed. */
bool table_reply_open(struct slice bytes, struct table_reply *reply);
/* Decodes the next result. Returns false if the reply is truncated. */
bool table_reply_result(struct table_reply *reply, struct table_result *result);
/* Decodes the next entry of the current result. Returns false if the reply is truncated. */
bool table_reply_entry(struct table_reply *reply, struct table_entry *entry);

#endif
