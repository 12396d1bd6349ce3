/* table.h: a value of a strong namespace that holds many entries, which change together: what etcd
 * keeps in a cluster, one key of ours keeps in a row (docs/internals/tables.md). Locks, elections,
 * transactions and the listener for etcd's clients are requests to a table. Pure functions over
 * plain structs: a request and the old value make the new value and a reply.
 *
 *   request   tests | acts if all hold | acts if not
 *   value     leases | entries by name | the latest events
 *   reply     which acts were done, at which revision, and a result for each
 *
 * Slices point into the bytes they were read from. */
#ifndef GOSSAMER_TABLE_H
#define GOSSAMER_TABLE_H

#include "bytes.h"

#define TABLE_ENTRIES_MAX 1000u          /* each change writes all of them */
#define TABLE_LEASES_MAX 1000u           /* likewise */
#define TABLE_SIZE_MAX (256u << 10)      /* bytes of names and values; likewise */
#define TABLE_NAME_MAX 1024u             /* bytes */
#define TABLE_ACTS_MAX 128u              /* of one request; so many does etcd take */
#define TABLE_EVENTS_MAX 256u            /* remembered for watchers */
#define TABLE_EVENTS_SIZE (64u << 10)    /* bytes of values that only watchers need */
#define TABLE_REPLY_MAX (1u << 20)       /* bytes */
#define TABLE_TTL_MIN_MS 1000u           /* a lease is renewed three times in that */
#define TABLE_TTL_MAX_MS (86400000u * 7) /* of a lease */

#define TABLE_MADE_SIZE 16u

struct table_entry {
    struct slice name, value;
    uint64_t created, changed; /* revisions of the table */
    uint64_t lease;            /* it goes with this one; 0: none */
    uint32_t version;          /* writes since it came into being */
};

/* Who holds one says again and again that he is there. An owner of the key that has not heard of a
 * renewal for the whole time ends it (node/strong/node_strong_lease.c), and its entries go. */
struct table_lease {
    uint64_t id;
    uint64_t renewed; /* revision of the last renewal */
    uint32_t ttl_ms;
    uint32_t elapsed_ms; /* since the last renewal; not stored: the owner fills it in */
};

struct table_event {
    struct table_entry entry; /* as it was written; of a delete: as it was before */
    uint64_t revision;
    bool is_delete;
};

struct table {
    uint64_t floor;  /* all events after this revision are known */
    uint64_t latest; /* revision of its last change; whoever read the value says it */
    uint32_t entry_count, lease_count, event_count;
    size_t size;                                       /* bytes of all names and values */
    uint8_t made[TABLE_MADE_SIZE];                     /* the name that a request made */
    struct table_entry entries[TABLE_ENTRIES_MAX + 1]; /* names ascending */
    struct table_lease leases[TABLE_LEASES_MAX + 1];   /* in no order */
    /* Oldest first; a request may add as many as there are entries, and two for each act. */
    struct table_event events[TABLE_EVENTS_MAX + TABLE_ENTRIES_MAX + 2 * TABLE_ACTS_MAX];
};

/* --- the value (table.c) */

/* table_read takes a value apart; no bytes are the empty table. False: it is none. */
bool table_read(struct slice value, struct table *table);
/* table_write writes the value, at most table_room bytes; it forgets events beyond the bounds. */
size_t table_room(struct table *table);
void table_write(struct table *table, struct writer *out);
/* table_weight returns the bytes of a value that its leases and entries take, without events. */
size_t table_weight(struct slice value);
/* table_is_lock tells whether a value is a lock that somebody holds
 * (docs/internals/tables.md#locks): an entry hangs on the lease of the request that made it, and
 * has its name. */
bool table_is_lock(struct slice value);
/* table_find returns the place of the first entry not below `name`; `is_there`: it has that name.
 */
uint32_t table_find(const struct table *table, struct slice name, bool *is_there);
/* table_lease_find returns a lease; NULL: it has ended. */
struct table_lease *table_lease_find(struct table *table, uint64_t id);

/* --- requests (table_request.c) */

/* Names from `from` to before `to`. `to` empty: `from` alone; one zero byte: there is no end. */
struct table_range {
    struct slice from, to;
};
/* table_range_of makes the range of all names that begin with `prefix`; `room` holds what `to`
 * points at: TABLE_NAME_MAX bytes. */
struct table_range table_range_of(struct slice prefix, uint8_t *room);
/* table_range_has tells whether a name is in a range. */
bool table_range_has(const struct table_range *range, struct slice name);

enum table_field { TABLE_VALUE, TABLE_CREATED, TABLE_CHANGED, TABLE_VERSION, TABLE_LEASE };
enum table_relation { TABLE_EQUAL, TABLE_NOT_EQUAL, TABLE_LESS, TABLE_GREATER };

/* Holds if it does for each entry of the range. Where there is none all numbers are 0, and no value
 * is like any. */
struct table_test {
    struct table_range range;
    enum table_field field;
    enum table_relation relation;
    uint64_t number;    /* what the field is compared with */
    struct slice value; /* the same for VALUE */
};

enum table_verb {
    TABLE_GET,    /* entries of a range */
    TABLE_PUT,    /* `range.from` gets `value` and `lease` */
    TABLE_DELETE, /* a range */
    TABLE_GRANT,  /* a lease of `ttl_ms`; one that is there gets that time, and is renewed */
    TABLE_RENEW,  /* a lease */
    TABLE_REVOKE, /* a lease ends, and its entries go; `number` not 0: unless it was renewed since
                     that revision */
    TABLE_REMAINING, /* returns the time that a lease has left */
};
#define TABLE_OLD 1u         /* PUT, DELETE: the entries as they were are wanted */
#define TABLE_KEEP_VALUE 2u  /* PUT: only the lease changes */
#define TABLE_KEEP_LEASE 4u  /* PUT: only the value does */
#define TABLE_COUNT_ONLY 8u  /* GET: no entries */
#define TABLE_NAMES_ONLY 16u /* GET: no values */
/* PUT, GRANT: the revision of this very request is the lease, and where a PUT names no entry also
 * its name, as 16 hexadecimal digits. So whoever came first is the first, and one number finds
 * both. */
#define TABLE_MADE 32u

struct table_act {
    enum table_verb verb;
    uint8_t flags;
    uint32_t limit; /* GET: entries wanted; 0: all */
    uint32_t ttl_ms;
    uint64_t lease, number;
    struct table_range range;
    struct slice value;
};

/* A request is written part by part: tests, table_ask_then, acts, table_ask_else, acts,
 * table_ask_end. `out` is full when it was too small. */
struct table_ask {
    struct writer out;
    size_t count_at; /* where the number of the present part stands */
    uint16_t count;
};
void table_ask_begin(struct table_ask *ask, void *room, size_t size);
void table_ask_test(struct table_ask *ask, const struct table_test *test);
void table_ask_then(struct table_ask *ask);
void table_ask_else(struct table_ask *ask);
void table_ask_act(struct table_ask *ask, const struct table_act *act);
struct slice table_ask_end(struct table_ask *ask);

/* table_made_name writes the name that TABLE_MADE gives at a revision: TABLE_MADE_SIZE bytes. */
struct slice table_made_name(uint64_t revision, uint8_t *into);

/* table_request_is_sound tells whether bytes from outside are a request within the bounds. */
bool table_request_is_sound(struct slice request);
/* table_request_part makes a request of one part of another, which is sound: of its tests, or of
 * acts that are done whatever the tests say. `out` has room for as many bytes as it has. */
enum table_part { TABLE_TESTS, TABLE_THEN_ACTS, TABLE_ELSE_ACTS };
struct slice table_request_part(struct slice request, enum table_part part, struct writer *out);

/* --- what comes of them (table_change.c) */

enum table_end {
    TABLE_ELSE,       /* some test failed, and the second acts were done */
    TABLE_THEN,       /* all held */
    TABLE_LEASE_GONE, /* nothing was done: a lease that it names has ended */
    TABLE_FULL,       /* nothing was done: there would be too much in the table, or in the reply */
    TABLE_REPEATED,   /* it was done before; the results are not known any more */
};

/* table_change does what a request asks for as `revision`, and writes the reply, at most
 * table_reply_room bytes. Where no entry changes the reply tells `latest`: the next change may get
 * that number, and renewals are no news to anybody. True: the table has changed, and is to be
 * written. */
size_t table_reply_room(const struct table *table, struct slice request);
bool table_change(struct table *table, struct slice request, uint64_t revision,
                  struct writer *reply);
/* table_reply_again writes the reply to a request that was done before; `is_then` says which way.
 */
#define TABLE_AGAIN_ROOM 16u
void table_reply_again(uint64_t revision, bool is_then, struct writer *reply);

/* A reply that is read result by result, and each of these entry by entry. */
struct table_reply {
    enum table_end end;
    bool is_then;      /* REPEATED: which acts were done */
    uint64_t revision; /* of the table after them */
    uint16_t count;    /* results */
    struct reader in;
};
struct table_result {
    enum table_verb verb;
    bool is_missing; /* RENEW, REVOKE: there is no such lease */
    uint32_t ttl_ms; /* GRANT, RENEW, REMAINING */
    uint64_t lease;  /* same */
    uint32_t total;  /* GET, DELETE: entries in the range */
    uint32_t count;  /* of them in the result */
};
/* table_reply_open reads the beginning; false: it is none. The next ones are called as often as
 * there are results, and entries in each. */
bool table_reply_open(struct slice bytes, struct table_reply *reply);
bool table_reply_result(struct table_reply *reply, struct table_result *result);
bool table_reply_entry(struct table_reply *reply, struct table_entry *entry);

#endif
