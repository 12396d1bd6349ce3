/* op.h: requests and their results, independent of any protocol. A front end (src/frontends/edge)
 * parses a request into a `struct op` and encodes the `struct result`; the node sees only these
 * two.
 *
 * Both are tagged unions. `kind` selects one member of the union, the family of that kind, and
 * only that member may be read or written. Code that handles every kind uses the common part.
 *
 *   entry peer   the peer that received the request from the client
 *   owner        a replica of a key
 *   row          the unit of storage: a key, or one element of a set or map (`key 0x00 path`)
 *   sibling      one of several values that were written concurrently
 *   strong key   a key of a linearizable namespace, which CASPaxos changes
 *
 * Peers exchange the numbers of `enum op_kind`, `enum value_type` and `enum update_kind`, so these
 * must not change. The structs are never stored or sent. */
#ifndef GOSSAMER_OP_H
#define GOSSAMER_OP_H

#include "bounds.h"
#include "cluster_view.h"
#include "listen.h"
#include "mesh.h"
#include "message.h"
#include "status.h"
#include "token.h"
#include "trace.h"
#include "types.h"

/* A request id, which ties a result to its request. The driver chooses it; it is never 0. */
typedef uint64_t ticket;

/* Each comment ends with the family in `struct op` and the one in `struct result`, or a dash. */
enum op_kind {
    /* Keys: */
    OP_GET = 1,         /* reads all siblings of a row (kv, -) */
    OP_PUT = 2,         /* writes a value (kv, -) */
    OP_DELETE = 3,      /* deletes a key; a large collection becomes a job (kv, jobs) */
    OP_UPDATE = 19,     /* applies an `enum update_kind` (kv, -) */
    OP_LOOKUP = 5,      /* names the owners of a key (kv, lookup) */
    OP_COLLECTION = 20, /* reads a typed key; of a set or map, one page (collection, -) */
    /* Many rows: */
    OP_LIST = 4,     /* lists the keys of `ns` in byte order (list, list) */
    OP_WATCH = 31,   /* reports changes in `ns` until it is cancelled (watch, watch) */
    OP_ERASE = 32,   /* starts a job that deletes keys of `ns` (erase, jobs) */
    OP_SCAN = 21,    /* reads the encoded rows of a partition or of `key` (scan, scan) */
    OP_RESTORE = 22, /* merges archived rows at a write quorum (restore, restore) */
    /* Locks strong namespaces against all other clients (nslock, lock). NO_ORDER: the cluster has
     * cells. With `lock`, it unlocks them, and succeeds only if the lock has held. The lock also
     * ends when no request has carried its id for a second. */
    OP_NSLOCK = 46,
    /* Runs a query (sql, sql). A large result comes in several parts, each after EVENT_TAKEN. */
    OP_SQL = 47,
    OP_INDEXES = 48, /* with `ns`, adds or drops an index; then lists all (indexes, indexes) */
    /* History. OP_GET, OP_COLLECTION, OP_LIST, OP_SCAN and OP_SQL read the past if `at` is set. */
    OP_VERSIONS = 49, /* lists the versions of a row, the newest first (versions, versions) */
    /* Removes a key with its history, or one version (purge, -). The former needs all replicas.
     * After a failure, a repeat continues it. `is_unchanged`: there was nothing to remove. */
    OP_PURGE = 50,
    /* Makes all strong namespaces retain versions for a backup, for two minutes at a time. The
     * result's `revision` is the time to read. UNSUPPORTED: the cluster has cells. FULL: too many
     * backups run. NO_HISTORY: it has ended. (snapshot, -) */
    OP_SNAPSHOT = 51,
    /* Gives `key`, or the keys of `ns` with a prefix, the values that they had at the time `at`
     * (rollback, jobs). The latter is a job, unless it is a dry run. CONFLICT: this peer runs
     * another such job. MISSING: there is no such version. */
    OP_ROLLBACK = 52,
    /* The settings of the namespace `ns`; "_default" names the defaults: */
    OP_SPACE_GET = 15,    /* (-, spaces) */
    OP_SPACE_PUT = 16,    /* replaces them; CONDITION_ABSENT: only if it has none (space, spaces) */
    OP_SPACE_LIST = 17,   /* lists the namespaces that have their own (space, spaces) */
    OP_SPACE_DELETE = 18, /* resets an empty namespace to the defaults (-, -) */
    /* Channels and services: */
    OP_PUBLISH = 41,   /* sends a message to the subscribers of a channel (publish, publish) */
    OP_SUBSCRIBE = 42, /* adds or removes subscriptions (subscribe, channels) */
    OP_CHANNELS = 43,  /* lists channels or counts their subscribers (channels, channels) */
    OP_NOTIFY = 44,    /* selects this peer's keyspace notifications (notify, -) */
    OP_SERVICE = 39,   /* changes the service catalog, or waits for a change (service, -) */
    /* Views for operators: */
    OP_SELF = 6,       /* (-, view) */
    OP_MEMBERS = 7,    /* (feed, view) */
    OP_CLUSTER = 8,    /* (-, view) */
    OP_READY = 9,      /* (-, view) */
    OP_METRICS = 10,   /* (-, view) */
    OP_EVENTS = 34,    /* this peer's recent events (feed, events) */
    OP_HOT = 35,       /* the keys that this peer's clients request most (-, found) */
    OP_CONFLICTS = 36, /* this peer's keys that have siblings (-, found) */
    OP_GOSSIP = 37,    /* the state of failure detection (-, gossip) */
    OP_MESH = 40,      /* the mesh as all peers see it (mesh, mesh) */
    OP_RING = 33,      /* each peer's share; of `ns`, if it has its own replicas (ring, ring) */
    OP_OVERLAY = 11,   /* a Kademlia lookup of `key` or of an id (overlay, overlay) */
    OP_PREVIEW = 27,   /* the data that a change of peers would move (preview, preview) */
    /* Administration: */
    OP_JOIN = 14,   /* (join, -) */
    OP_REJOIN = 38, /* forgets all members and joins again (-, -) */
    OP_LEAVE = 13,  /* hands the data over, then stops (-, -) */
    OP_FORGET = 23, /* removes a dead peer (forget, -) */
    OP_DRAIN = 24,  /* lets other peers coordinate (drain, -) */
    OP_BLOCK = 12,  /* drops mesh traffic with some peers (block, -) */
    OP_WEIGHT = 26, /* (weight, -) */
    OP_JOBS = 25,   /* lists the jobs of all peers, after an optional order (jobs, jobs) */
    OP_KEYS = 28,   /* one step of a rotation of the cluster keys (keys, keys) */
    OP_INVITE = 29, /* creates an invite (invite, invite) */
    OP_TOKENS = 30, /* lists, creates or revokes API tokens (tokens, tokens) */
    /* Does nothing. Any result will do, but the driver should let other work
     * run, and set the wall clock, before it takes this client's next request. A node that does not
     * know the time also asks other peers for it. (-, -) */
    OP_PAUSE = 45,
    /* Updates the state of a hash function on a worker thread. (digest, digest) */
    OP_DIGEST = 53,
    /* Returns the records about backups, after it has replaced one if `is_write`. (backups,
       backups) */
    OP_BACKUPS = 54,
    /* Runs a program of the value type (value_type.h) at this peer, in any strong namespace. The
     * only value of the result is its reply. (program, -) */
    OP_PROGRAM = 55,
};
#define OP_KINDS (OP_PROGRAM + 1)

/* The type of a value, numbered as enum crdt_kind. */
enum value_type {
    TYPE_VALUE = 1, /* bytes */
    TYPE_TOMBSTONE = 2,
    TYPE_SET = 3,
    TYPE_MAP = 4,
    TYPE_COUNTER = 5,
    TYPE_FLAG = 6,
    TYPE_REGISTER = 7,
    TYPE_MVREGISTER = 8,
    TYPE_HLL = 9,
    TYPE_END = 10,   /* the expiry of a typed key */
    TYPE_TABLE = 11, /* encoded as in table.h */
    TYPE_REDIS = 12, /* encoded as in redis.h */
};
#define TYPE_COUNT (TYPE_REDIS + 1)

/* What an OP_UPDATE does. Up to UPDATE_TABLE, it has the number of the type that it writes; up to
 * UPDATE_EXPIRY, crdt.h defines its argument (docs/internals/types.md#one-merge-function). */
enum update_kind {
    UPDATE_ADD = TYPE_VALUE,        /* adds an element */
    UPDATE_REMOVE = TYPE_TOMBSTONE, /* removes an element */
    UPDATE_SET = TYPE_SET,
    UPDATE_MAP = TYPE_MAP,
    UPDATE_COUNTER = TYPE_COUNTER,
    UPDATE_FLAG = TYPE_FLAG,
    UPDATE_REGISTER = TYPE_REGISTER,
    UPDATE_MVREGISTER = TYPE_MVREGISTER,
    UPDATE_HLL = TYPE_HLL,
    UPDATE_EXPIRY = TYPE_END, /* sets the TTL of a typed key, or removes it */
    /* The rest apply to strong keys. The value in the result is the reply to the argument. */
    UPDATE_TABLE = TYPE_TABLE, /* a request of table.h */
    /* With is_multi_row and no key: a transaction (txn.h). With wait_ms it changes nothing, and
     * waits until a key has another revision than the one it tests. Between peers: one step of a
     * transaction at one key. */
    UPDATE_TXN = 13,
    UPDATE_EDIT = 14,    /* steps of edit.h */
    UPDATE_RESTORE = 15, /* writes an archived value (node_restore.c) */
    /* The rest apply to a whole `together` namespace (docs/internals/log.md). A client names no
     * key. UNSUPPORTED with OUTCOME_NOT_STORED: the sequencer has declined it, and nothing has
     * changed. */
    UPDATE_PROGRAM = 16, /* a program of the value type (value_type.h) */
    UPDATE_DIRECT = 17,  /* between peers: a whole transaction (txn.h) */
    UPDATE_BARRIER = 18, /* between peers: waits until all earlier writes are in the stored rows */
    UPDATE_LOG = 19,     /* within the sequencer: proposes the next version of the log's tail */
};

enum consistency {
    CONSISTENCY_DEFAULT = 0,
    CONSISTENCY_ONE = 1,
    CONSISTENCY_QUORUM = 2,
    CONSISTENCY_ALL = 3
};

/* The preconditions of a request; several may be set. */
#define CONDITION_MATCH 1u      /* If-Match: "a", "b" */
#define CONDITION_NONE_MATCH 2u /* If-None-Match: "a" */
#define CONDITION_EXISTS 4u     /* If-Match: * */
#define CONDITION_ABSENT 8u     /* If-None-Match: * */
/* With CONDITION_MATCH and no context: the write replaces all siblings, not only the named one. */
#define CONDITION_EXCLUSIVE 16u
#define OP_ETAGS_MAX 8

/* The position of a watcher (events/node_watch.c). It has received every change that the owners
 * accepted up to `stamp`, each by its own clock, except those of `missing` peers. */
struct watch_cursor {
    uint64_t stamp; /* 0: no position */
    uint8_t missing;
    uint64_t scope; /* a hash of the key range and of its placement */
};

/* The tags of a value's metadata, which is a sequence of (tag u8 | length u16 big-endian | bytes)
 * in ascending order of tags. Only META_USER may repeat. */
enum meta_tag {
    META_COPY = 0, /* the value was written a second time (crdt_copy.c) */
    META_CONTENT_TYPE = 1,
    META_CONTENT_ENCODING = 2,
    META_CACHE_CONTROL = 3,
    META_USER = 4, /* "name: value" of one Gossamer-Meta-* field, without that prefix */
    /* When the key was created, for Consul's CreateIndex. A write with this tag starts to track it,
     * and later writes keep it until the key is deleted or expires. It is a u64: the first revision
     * or, outside strong namespaces, the milliseconds of the first write followed by the low 16
     * bits of its entity tag. 0 means that this write created the key. */
    META_CREATED = 5,
    /* The tags from 6 to 14 belong to files.h. */
    META_DESCRIPTION = 15, /* of the body, for files.h; an edit of the body removes it */
    META_FLAGS = 16,       /* Consul's Flags, a u64 */
    /* Consul's lock on a strong key. Later writes keep it until the key is deleted or expires:
     * deletes u8 | session 16 bytes, zero if none | lock delay in ms u16 | LockIndex u32 */
    META_LOCK = 17,
    /* The tag 18 belongs to rows.h, and 19 to node_record.c. */
    /* Never stored. As the empty first field of an OP_PUT, it keeps the present value's fields of
     * every tag that the write does not have. */
    META_KEEP = 255,
};

/* As META_CREATED, this also means that the write created the key, although it replaces a value. */
#define META_RECREATED UINT64_MAX

/* Values of a strong key's fence (struct op_kv) that belong to no fencing token. An older proposer
 * would drop META_LOCK, but it rejects a write that has no fence if the key has FENCE_HELD. A write
 * that is safe there names the fence that the key is to have afterwards. */
#define FENCE_HELD ((struct dot){.actor = 0, .stamp = 1})
#define FENCE_FREE ((struct dot){.actor = 2, .stamp = 1})
/* op_is_token returns whether a fence is a fencing token. */
static inline bool op_is_token(const struct dot *fence)
{
    return fence->stamp != 0 && fence->actor != FENCE_HELD.actor &&
           fence->actor != FENCE_FREE.actor;
}

/* --- requests */

/* Values of kv.expires_ms for a PUT without kv.ttl_ms. NEVER: the TTL of the namespace does not
 * apply. KEPT: it applies only to a new key, and an existing key keeps its expiry. */
#define OP_EXPIRES_NEVER UINT64_MAX
#define OP_EXPIRES_KEPT (UINT64_MAX - 1)

/* Whether a write of an eventual key only changes the expiry of the value that it has read. */
enum op_retime {
    RETIME_NO,
    RETIME_READ,   /* it fails if that value has been replaced */
    RETIME_CURRENT /* it then applies to the new value */
};

/* Which version an OP_GET reads. */
enum op_past {
    PAST_AT,         /* the one at op.at, or the current one */
    PAST_VERSION,    /* kv.version */
    PAST_LAST_VALUE, /* the newest that has a value, for a row that is written only once */
};

/* The operation on one row of a map fails with TYPE if its field has certain other rows.
 * With FIELD_REDIS_TYPES, the removal of a whole field removes only those rows. */
enum op_field_check {
    FIELD_UNCHECKED,
    FIELD_NOT_HIDDEN,  /* rows of a type that hides this one */
    FIELD_NOT_HIDING,  /* rows that this one hides, if they are newer than kv.field_stamp */
    FIELD_REDIS_TYPES, /* rows that are neither counters nor registers */
};

/* Whether an OP_DELETE is part of a flush or of a job. Such a delete also removes a large file.
 * With a context, it removes only the values in that context, and loses against any later write. */
enum op_bulk {
    BULK_NO,
    BULK_YES,
    BULK_WITH_LOCKS, /* it also ends a held lock; any other delete of one fails with PRECONDITION */
};

struct op_kv {
    struct slice body;    /* the value to write, or the argument of the update */
    struct slice meta;    /* the metadata of the value (enum meta_tag) */
    struct slice context; /* the client's causal context; empty: a blind write */
    uint64_t ttl_ms;      /* at most TTL_MAX_MS; 0: none is requested */
    uint64_t expires_ms;  /* the expiry as a wall clock time, if it was given as one; otherwise 0 */
    /* The hashed name of the lock under which a strong key is written, and the fencing token. The
     * write fails with PRECONDITION if the key has seen a later token. Stamp 0: no lock. */
    struct dot fence;
    /* The id that the entry peer gives a write of a strong key, so that a retry is not applied
     * twice. Stamp 0: none. */
    struct dot once;
    uint64_t over; /* the entry peer retries no write whose id is below this stamp */
    struct {
        uint64_t revision;
        enum value_type type;
        bool replaces;   /* it also replaces a newer value */
        bool is_foreign; /* as in struct op_restore */
    } archived;          /* the value of an UPDATE_RESTORE */
    struct {
        uint64_t resumes; /* result.lock of a transaction whose locks it takes over, if it can */
        /* If a condition is false, it keeps its locks, and sets result.lock. If it commits, the
         * answer of each key is its new revision as a u64, or 0 if that is unknown. */
        bool holds_locks;
        bool is_drop;     /* it only deletes keys, and writes no transaction record */
        bool will_take;   /* with wait_ms: the client will consume what it waits for */
    } txn;                /* an UPDATE_TXN from a client */
    struct dot version;   /* PAST_VERSION: the id in a struct result_version */
    uint64_t closes;      /* OP_GET between peers: as in the message */
    uint64_t evicts;      /* OP_DELETE: evicts the key, unless it has a later stamp; 0: no */
    uint64_t time;        /* OP_DELETE under a namespace lock: its time in the history; 0: now */
    uint64_t field_stamp; /* FIELD_NOT_HIDING */
    enum op_field_check field_check;
    enum op_past past;         /* OP_GET */
    enum op_bulk bulk;         /* OP_DELETE */
    enum update_kind update;   /* OP_UPDATE */
    enum op_retime retime;     /* OP_PUT, UPDATE_EXPIRY */
    enum value_type only_type; /* OP_DELETE: deletes only values of this type; 0: all */
    enum key_event event;      /* of an eventual write; NONE: it follows from the operation */
    uint32_t item_index;       /* OP_GET for a listing with values: the key's index in the page */
    /* The request may change several rows, so the entry peer divides it. An OP_DELETE removes the
     * elements of a collection first. The body of an OP_UPDATE other than UPDATE_TXN is then
     * n x (path length u16 | path | update_kind u8 | argument length u32 | argument). */
    bool is_multi_row;
    bool is_emptied; /* OP_DELETE: the elements of a collection have been removed already */
    union {
        bool has_removed;  /* OP_DELETE: and this request has removed some of them */
        bool replaces_any; /* OP_PUT: it may replace a Redis collection */
    };
    bool is_exclusive;  /* OP_PUT: no other client writes this key, so any owner may propose */
    bool needs_strong;  /* OP_PUT: it fails with NO_ORDER unless the namespace is strong */
    bool is_again;      /* another owner may already have applied the write `once` */
    bool returns_value; /* the result reflects all earlier writes, and holds the new value */
    bool has_siblings;  /* OP_GET: the client sees every sibling, so the context covers them all */
    bool keeps_chunks;  /* OP_GET of the past: a large collection is returned as its root */
    bool is_backup;     /* OP_GET of the past: as in a scan */
    bool is_fresh;      /* OP_GET: it bypasses the cache of hot keys */
    bool is_verify;     /* OP_LOOKUP: it asks each owner what it holds */
};

/* Paths are described in docs/internals/types.md#collections. */
struct op_collection {
    struct slice prefix;      /* only paths that begin with this */
    struct slice after;       /* only paths after this one */
    struct slice start_after; /* only what follows this member or field; it overrides `after` */
    uint32_t limit;           /* elements; 0: the default */
};

struct op_list {
    struct slice prefix;
    struct slice after;         /* the exclusive start; empty: the first key */
    struct watch_cursor cursor; /* from the result of the first page; stamp 0: this is the first */
    uint32_t limit;             /* keys; 0: LIST_LIMIT_DEFAULT */
    bool with_values;           /* those of at most WATCH_VALUE_MAX bytes */
    /* If the namespace can be locked (OP_NSLOCK), the result is not one page, but all keys that
     * exist at one instant, without their values. TOO_LARGE: there are more than LIST_SNAPSHOT_MAX.
     * NO_ORDER: as for OP_NSLOCK. */
    bool is_snapshot;
    /* The last item of a truncated page may be a tombstone, so that one request does not have to
     * cross any number of deleted or expired keys. */
    bool may_end_dead;
    bool is_names_only;  /* with that: the items may have only their keys */
    bool is_unconfirmed; /* with that: a sequencer need not confirm its role with a quorum */
    bool marks_empty;    /* a set or map without elements is listed as a tombstone */
    bool is_raw;         /* with op.at: the heads, with `is_apart` for those that must be read */
    bool is_count;       /* a snapshot only counts the keys, and has no limit */
    /* Also lists the strong keys that only appear absent: a transaction has locked them, or their
     * tombstone has not reached a quorum. */
    bool with_unsettled;
};
#define LIST_SNAPSHOT_MAX 1000000u

struct op_watch {
    struct slice prefix;
    struct watch_cursor cursor; /* changes after it are reported; stamp 0: from now on */
    bool with_values;           /* those of at most WATCH_VALUE_MAX bytes */
    bool awaits_gc; /* while GC is paused, an expiry is reported late rather than twice */
};

/* With a key, the job continues the OP_DELETE of one large collection. */
struct op_erase {
    struct slice prefix;
    struct slice context;      /* of that OP_DELETE */
    enum value_type only_type; /* of that OP_DELETE */
    bool returns_value;        /* of that OP_DELETE */
    bool has_removed;          /* that OP_DELETE has removed elements */
    bool is_repeat;            /* or may have, without knowing it */
    bool ends_locks;           /* the namespace is being removed, so held locks are deleted too */
};

/* Which rows of its key a scan reads. */
enum scan_rows {
    SCAN_ELEMENTS,
    SCAN_VERSIONS,  /* the versions of the row `key`, including the current one */
    SCAN_WHOLE_KEY, /* its own row, its elements and all their versions */
};

/* With a key, it reads the elements of that collection. Without one, it reads the rows of
 * `partition`: those of `ns`, or all. */
struct op_scan {
    struct slice after; /* a row name; in a partition, `next` of the previous result */
    uint32_t partition;
    uint32_t limit;        /* rows; 0: a full page */
    uint32_t item_index;   /* for a listing with `marks_empty`: the key's index in the page */
    uint32_t prefix_size;  /* only rows whose names share this many bytes with `after` */
    bool is_onward;        /* it continues with the next partitions until the page is full */
    bool is_single_row;    /* it reads only the row `key` */
    bool is_degraded_only; /* it reads only degraded partitions */
    enum scan_rows rows;
    /* The rest apply with op.at. */
    bool is_backup;   /* it is the time of an OP_SNAPSHOT, and applies only to strong namespaces */
    bool with_absent; /* rows that were created later are included, with an empty object */
    bool is_raw;      /* it returns the heads (node_scan_is_doubt) */
    bool omits_later; /* changes after `at` that are only in a log may be missed */
    bool has_barrier; /* an earlier request for that time has sent it, so the heads may be older
                         than this one */
};

struct op_versions {
    struct dot from; /* `next` of the previous result; zero: the current version */
    uint32_t limit;  /* 1 to LIST_LIMIT_DEFAULT */
};

struct op_snapshot {
    uint64_t id; /* random, chosen by the client */
    enum { SNAPSHOT_OPEN, SNAPSHOT_RENEW, SNAPSHOT_CLOSE } step;
};

struct op_rollback {
    struct slice prefix;
    struct dot version; /* with a key, if op.at is 0: the id in a struct result_version */
    bool is_dry_run;    /* it only counts the changes */
};

struct op_sql {
    struct slice body;      /* the JSON of POST /v1/sql */
    struct slice scope;     /* the prefix of the client's token */
    uint32_t split, splits; /* it reads only this part of a namespace; 0 splits: all of it */
    bool is_partial;        /* partitions without a quorum are left out */
    bool has_progress;      /* results without rows report the progress */
};

struct op_restore {
    struct slice rows; /* encoded as in rows.h */
    /* If not 0, the rows supersede the present ones. The client draws one random number for the
     * whole restore, from which the actors of the rows are derived (node_replace.c). */
    uint64_t replace_id;
    /* The rows may be from another cluster. Their timestamps then say nothing about the present
     * values, so only the rows that are missing are written. */
    bool is_foreign;
    bool has_hidden_rows; /* a field of a map may have rows of several types, which all stay */
};

/* A script publishes in two requests (events/node_publish.c). */
enum publish_mode {
    PUBLISH_SEND,      /* sends the message, unless the peer is overloaded */
    PUBLISH_COUNT,     /* before the commit: only counts the subscribers */
    PUBLISH_COMMITTED, /* after the commit: sends the message even if it may not be confirmed */
};

struct op_publish {
    struct slice channel, message;
    enum listen_kind listen; /* LISTEN_CHANNEL or LISTEN_SHARD */
    enum publish_mode mode;
};

/* A client's first subscription stays open: messages arrive under its request id, as results of
 * the kind OP_PUBLISH. */
struct op_subscribe {
    struct slice names; /* n x (size u32 | name); empty, to unsubscribe: all of the kind `listen` */
    /* The numbers of the databases whose keyspace events are wanted, separated by spaces. `ns` is
     * then the namespace of database 0. */
    struct slice databases;
    struct slice app;     /* the application whose databases those are; empty: none */
    uint64_t subscriber;  /* the front end's number for the client */
    uint32_t notify_mask; /* with `databases`: NOTIFY_* bits */
    enum listen_kind listen;
    bool is_subscribe; /* false: it unsubscribes */
};

struct op_channels {
    struct slice pattern; /* only the channels that match; empty: all */
    struct slice names;   /* n x (size u32 | name) */
    enum listen_kind listen;
    bool is_count; /* it counts the subscribers of each of `names`, and ignores `pattern` */
};

enum service_step {
    SERVICE_PUT, /* registers `record` at this peer */
    SERVICE_REMOVE,
    SERVICE_DRAIN, /* the instance gets no new requests */
    SERVICE_HOLD,  /* maintenance, with a `reason` */
    SERVICE_BEAT,  /* a heartbeat for `check`, with `health` and `output` */
    SERVICE_LOAD,  /* reports `load_percent` */
    SERVICE_ROUTE, /* stores `record` as the proxy route `id` */
    SERVICE_WAIT,  /* waits until the service `name` has changed since `known_change` */
    /* Asks whether the peer `home` has died at the incarnation `known_change` or a later one.
     * MISSING: a majority has confirmed that. PRECONDITION: this peer has no reason to think so.
     * OK, after a short wait: the answer is not known yet. */
    SERVICE_CONFIRM,
};

struct op_service {
    struct slice id;     /* of the instance or route */
    struct slice peer;   /* where the instance is registered; empty: at any peer */
    struct slice record; /* encoded as in catalog.h */
    struct slice check;  /* empty: every check that expects heartbeats */
    struct slice name;   /* empty: any service */
    struct slice reason, output;
    uint64_t home; /* PUT, REMOVE and BEAT: names the instance's node in place of `peer` */
    /* WAIT: from catalog_changed. PUT, unless 0: the stamp that it must replace, or 1 for none. */
    uint64_t known_change;
    enum service_step step;
    uint32_t load_percent;
    uint8_t health;    /* enum health (catalog.h) */
    bool is_enabled;   /* false ends a drain or a hold, and removes a route */
    bool is_with_peer; /* DRAIN: it ends as soon as the instance's peer is not draining */
    /* WAIT: the catalog must include other cells. If one has not answered, the result has
     * `lacks_cell`, and its status is UNREACHABLE if no instance of `name` is known. */
    bool is_global;
};

struct op_space {
    struct space_settings settings; /* OP_SPACE_PUT */
    /* OP_SPACE_PUT: unlike the settings, these two stay as they are unless they are given. */
    uint64_t history_ms;    /* 0: off */
    uint64_t history_bytes; /* 0: no limit */
    bool has_history, has_history_bytes;
    bool locks_objects;      /* it enables Object Lock, and must set an unlimited history */
    bool is_history_default; /* history_ms applies only if the history is off */
    /* OP_SPACE_PUT: a patch changes only the fields of `settings` that these name. */
    uint8_t changes; /* SPACE_* bits other than SPACE_QUOTA */
    bool changes_quota, changes_eviction;
    bool is_bucket_default; /* settings.bucket applies only if the namespace has no mark */
    bool is_patch;          /* it takes the namespace lock, so it undoes no concurrent change */
    bool is_in_place;       /* set by the node: the patch moves no keys, so its lock covers none */
    bool is_forced;         /* OP_SPACE_PUT: `replicas` may change for other namespaces too */
    bool is_dry_run;        /* OP_SPACE_PUT: it is only checked, and the result has only a status */
    bool with_sizes;  /* OP_SPACE_LIST: it counts keys, and lists every namespace that has some */
    struct slice app; /* with sizes: if set, only those of this application must be up to date */
};

struct op_mesh {
    uint64_t since;    /* a sample number */
    bool with_history; /* it includes the samples after `since` */
};

struct op_preview {
    struct slice weights; /* n x (weight u16 | name size u8 | name); weight 0: the peer leaves */
    uint32_t added_peers;
};

struct op_forget {
    struct slice id; /* NODE_ID_SIZE bytes */
    bool expels;     /* the peer may not join again */
    bool is_forced;  /* even without a majority */
};

struct op_weight {
    struct slice peer; /* a name, or the first digits of an id */
    uint16_t value;    /* in units of 1/256 */
};

struct op_jobs {
    struct slice peer; /* receives the order and the cancellation; empty: no peer does */
    enum job_order order;
    uint8_t needed_kind; /* 1 + the enum job_kind of the transfer that `order` is for; 0: any */
    bool cancels_deletion, cancels_resize, cancels_rollback;
};

enum key_step { KEY_LIST, KEY_INSTALL, KEY_USE, KEY_REMOVE };

struct op_keys {
    enum key_step step;
    uint16_t id;
    bool is_forced; /* even if some members have not acknowledged the key ring */
};

struct op_invite {
    uint64_t ttl_ms;
    uint32_t uses; /* how many peers it admits */
};

enum token_step {
    TOKENS_LIST,
    TOKENS_CREATE,
    TOKENS_REVOKE,
    TOKENS_RELEASE, /* revokes all tokens, and switches authentication off */
    TOKENS_CONFIRM  /* has all peers confirm the revocations that this one knows */
};

/* TOKENS_REVOKE uses `id`, and TOKENS_CREATE the other fields. */
struct op_tokens {
    struct slice name;
    struct slice prefix; /* the token covers only the keys that begin with this */
    uint64_t ttl_ms;     /* 0: it never expires */
    /* With a hash, a token from elsewhere is added, with these times. STALE: it is known. */
    struct slice hash;
    uint64_t made_ms, expires_ms;
    uint64_t id;
    /* TOKENS_CREATE: the generation (token.h) is by default the latest that this peer knows. */
    uint32_t generation;
    bool has_generation, is_revoked;
    enum token_step step;
    uint8_t scopes; /* TOKEN_* bits */
    bool is_own;    /* `hash` is that of this peer's admin token file */
};

/* What the cluster knows about its backups. Each record is JSON that the core does not read. */
enum backup_record {
    BACKUP_PLAN,     /* where daily backups go */
    BACKUP_REQUEST,  /* an operator wants one now */
    BACKUP_ATTEMPT,  /* the latest one that the plan has started, and its outcome */
    BACKUP_VERIFIED, /* the newest one that was verified, whatever took it */
    BACKUP_RECORDS
};

/* The variables that a plan may have, which are those that a backup to S3 reads. */
#define BACKUP_VARIABLES                                                                           \
    "AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3 AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY "                \
    "AWS_SESSION_TOKEN AWS_REGION AWS_DEFAULT_REGION AWS_MAX_ATTEMPTS AWS_CA_BUNDLE"

struct op_backups {
    struct slice body; /* at most BACKUP_RECORD_MAX bytes; empty: the record is deleted */
    uint64_t taken_ms; /* BACKUP_VERIFIED: the time of the backup; an older one changes nothing */
    enum backup_record record;
    bool is_write;
};

/* A request. Its slices live as long as the event that carries it. The node copies those that it
 * keeps, so a new slice needs an entry in the table of node_op_keep. */
struct op {
    enum op_kind kind;
    enum consistency consistency;
    uint32_t timeout_ms; /* 0: the configured default */
    /* How long the result may be held back until there is a change to report; 0: not at all. An
     * OP_GET waits for a value that meets `condition`, or for any value. An OP_WATCH then has one
     * result only. */
    uint32_t wait_ms;
    uint8_t sloppy;    /* enum sloppy_policy */
    uint8_t balance;   /* enum balance_policy: which owner is tried first */
    uint8_t condition; /* CONDITION_* bits */
    uint8_t etag_count;
    bool is_brief;                /* the result needs no context, entity tags or route */
    bool honors_object_lock;      /* it comes from a flow that knows of the bucket's Object Lock */
    bool awaits_job;              /* if the request starts a job, the result waits for its end */
    uint64_t etags[OP_ETAGS_MAX]; /* of CONDITION_MATCH or CONDITION_NONE_MATCH */
    struct slice ns;              /* empty: the request concerns no single namespace */
    struct slice key;             /* a row name; empty: the request concerns no single key */
    struct slice session;         /* the client's session token, or "new"; empty: none */
    struct slice idempotency;     /* the idempotency key; empty: none */
    struct slice retry_text;      /* the same key, after the core has replaced it with its hash */
    uint64_t client;              /* a hash of the client's address, the same at every peer */
    uint64_t lock;                /* the id of the namespace lock under which it runs; 0: none */
    uint64_t at;                  /* a read shows this time (op_time_of); 0: the present */
    uint32_t writer;              /* token_writer of the client's token; 0: it has none */
    struct hash16 trace;          /* the trace id; zero: none */
    union {
        struct op_kv kv;
        struct op_collection collection;
        struct op_list list;
        struct op_watch watch;
        struct op_erase erase;
        struct op_scan scan;
        struct op_restore restore;
        struct op_versions versions;
        struct op_snapshot snapshot;
        struct op_rollback rollback;
        struct op_sql sql;
        struct op_space space;
        struct op_publish publish;
        struct op_subscribe subscribe;
        struct op_channels channels;
        struct op_service service;
        struct op_mesh mesh;
        struct op_preview preview;
        struct op_forget forget;
        struct op_weight weight;
        struct op_jobs jobs;
        struct op_keys keys;
        struct op_invite invite;
        struct op_tokens tokens;
        struct op_backups backups;
        struct {
            struct slice names;  /* of the namespaces, separated by spaces */
            struct slice prefix; /* only the keys that begin with this */
        } nslock;
        struct {
            struct slice text;
        } program;
        struct {
            struct dot version; /* of a strong key: only its contents are erased; zero: all */
        } purge;
        struct {
            struct slice field; /* in lower case */
            bool is_drop;
        } indexes;
        struct {
            void (*update)(void *state, struct slice bytes); /* a pure function */
            struct slice state, bytes;
        } digest;
        struct {
            uint32_t mask; /* NOTIFY_* bits */
        } notify;
        struct {
            bool is_followed; /* changes follow as further results, until it is cancelled */
        } feed;
        struct {
            bool with_partitions; /* the result names the owners of each partition */
        } ring;
        struct {
            struct slice id; /* NODE_ID_SIZE bytes; empty: `key` is looked up */
        } overlay;
        struct {
            struct slice seeds; /* addresses separated by commas, or an invite */
        } join;
        struct {
            bool is_enabled;
        } drain;
        struct {
            struct slice peers; /* names or ids separated by commas; they replace the list */
        } block;
    };
};

#define HISTORY_FOREVER_MS (UINT64_C(1) << 47) /* as history_ms */

/* op_time_of returns the end of a millisecond since 1970, for op.at. */
static inline uint64_t op_time_of(uint64_t ms)
{
    return ms << 16 | UINT16_MAX;
}

/* op_time_ms returns the millisecond of such a time. */
static inline uint64_t op_time_ms(uint64_t time)
{
    return time >> 16;
}

/* op_is_kv returns whether a request is of the family `kv`. */
static inline bool op_is_kv(const struct op *op)
{
    return op->kind == OP_GET || op->kind == OP_PUT || op->kind == OP_DELETE ||
           op->kind == OP_UPDATE || op->kind == OP_LOOKUP;
}

/* op_is_update returns whether a request is an OP_UPDATE of the given kind. */
static inline bool op_is_update(const struct op *op, enum update_kind update)
{
    return op->kind == OP_UPDATE && op->kv.update == update;
}

/* op_key_prefix returns the prefix of all keys that a request concerns: its key, if it has one. */
static inline struct slice op_key_prefix(const struct op *op)
{
    return op->key.size > 0          ? op->key
           : op->kind == OP_LIST     ? op->list.prefix
           : op->kind == OP_WATCH    ? op->watch.prefix
           : op->kind == OP_ERASE    ? op->erase.prefix
           : op->kind == OP_ROLLBACK ? op->rollback.prefix
           : op->kind == OP_NSLOCK   ? op->nslock.prefix
                                     : SLICE_NONE;
}

/* op_may_wait returns whether the result may be held back on purpose. */
static inline bool op_may_wait(const struct op *op)
{
    return op->wait_ms > 0 || op->awaits_job || op->kind == OP_ERASE;
}

/* --- results */

/* What is known of a write that failed (docs/reference/clients.md#errors-and-retries). */
enum outcome {
    OUTCOME_NONE = 0,       /* it succeeded, or was not a write */
    OUTCOME_NOT_STORED = 1, /* it was not applied, and never will be */
    OUTCOME_PARTIAL = 2,    /* at least one owner has it, so it will spread */
    OUTCOME_UNKNOWN = 3,    /* it may appear later or never */
};

/* The roles of a peer in one request, for Gossamer-Route. */
#define ROLE_EDGE 1u
#define ROLE_COORD 2u
#define ROLE_REPLICA 4u
#define ROLE_FAILED 8u
#define ROLE_HINT 16u /* it stored a hint, because an owner lacks the write */

struct route_hop {
    struct label name;
    uint8_t roles;
    uint32_t took_us; /* its response time; for the coordinator, of all its work. 0: unknown */
};

/* An owner that did not reply, for the detail of an error. */
struct result_absent {
    struct label name;
    enum member_rank rank;
};

struct result_value {
    uint64_t etag;        /* a hash of the dot, which changes with every write */
    uint64_t modified_ms; /* the wall clock time of the write */
    uint64_t revision;    /* of a strong key; otherwise 0 */
    uint64_t expires_ms;  /* the wall clock time at which it becomes a tombstone; 0: never */
    bool is_tombstone;
    uint8_t type;  /* enum value_type */
    uint32_t size; /* of the body, even where a listing omits it */
    struct slice meta, body;
};

/* One element of a set or map. The fields after `path` are those of `struct result`. */
struct result_element {
    struct slice path; /* docs/internals/types.md#collections */
    unsigned types;
    bool is_true;
    int64_t number;
    uint32_t value_count;
    const struct result_value *values; /* of registers */
};

struct result_item {
    struct slice key;
    uint32_t siblings;
    struct result_value value; /* the winner; without its body unless values were requested */
    struct slice ns, object;   /* OP_SCAN: the namespace, and the merged and encoded row */
    struct slice head;         /* OP_SCAN with op.at: the present row; empty: it is in doubt */
    bool is_apart;             /* OP_SCAN of a collection: the owners hold different states */
};

struct result_scan {
    const struct result_item *items; /* rows, including tombstones */
    /* If truncated, the page is complete up to this row key of `partition`. In an onward scan it
     * may be empty: the page is then complete up to the end of the previous partition. */
    struct slice next;
    uint32_t item_count;
    uint32_t partition, partition_count;
    uint32_t later_count;  /* of a backup: rows that could not be read at its snapshot's time */
    bool has_misdated;     /* one of those has a history, so even its new versions are misdated */
    bool is_truncated;     /* more rows may follow */
    bool has_all_replicas; /* with op.at: every replica has answered */
};

struct result_version {
    /* Its revision, or 0 if the key is not strong, and its time, which as op.at reads it. The time
     * is 0 if a strong key was written before its history began. */
    struct dot id;
    struct result_value value; /* without its body */
    int64_t number;            /* of a counter or a HyperLogLog */
    uint32_t siblings;
    uint32_t writer;    /* as in struct op; 0: none, or it is not known */
    struct slice token; /* the name of that token */
    bool is_current;
};

struct result_list {
    const struct result_item *items;
    struct watch_cursor cursor; /* from before the first item was read; stamp 0: none */
    uint32_t item_count;
    uint32_t counted;  /* the keys of a snapshot with `is_count`, which has no items */
    bool is_truncated; /* more keys follow */
};

/* What a watcher receives (docs/reference/watching.md). */
enum watch_event {
    WATCH_OPEN,     /* the stream is established, but may still miss changes */
    WATCH_READY,    /* every later change will be reported */
    WATCH_BEAT,     /* nothing changed, but the cursor advanced */
    WATCH_PUT,      /* the key has the value `values[0]` */
    WATCH_CONFLICT, /* the key has that value and siblings */
    WATCH_DELETE,   /* the key has no value: REASON_DELETED or REASON_EXPIRED */
    WATCH_RESET,    /* changes may have been missed, for one of the other reasons */
};
enum watch_reason {
    REASON_DELETED,
    REASON_EXPIRED,
    REASON_OLD,      /* the changes after the cursor are no longer remembered */
    REASON_UNKNOWN,  /* too few owners can report all their changes after the cursor */
    REASON_OVERFLOW, /* the client was too slow */
};

struct result_watch {
    struct slice key;
    struct watch_cursor cursor;
    enum watch_event event;
    enum watch_reason reason;
};

struct result_restore {
    const struct result_item *items; /* names the first of the kept rows */
    struct slice refused_key;        /* STATUS_ONE_ORDER: "namespace/key" */
    uint32_t item_count;
    uint32_t row_count;   /* the rows that are durable now */
    uint32_t known_count; /* those of them that were left unchanged */
    uint32_t kept_count;  /* those of the unchanged rows that differ from the archive */
};

#define SQL_SHARE_ALL 10000u

struct result_sql {
    const char *detail, *hint; /* of an error in the query; NULL: the status explains it */
    bool has_rows;             /* otherwise, it only reports `progress` */
    struct slice columns;      /* a JSON array, with the first rows */
    struct slice rows;         /* one JSON array per line */
    struct slice warnings;     /* a JSON array, with the last rows */
    uint32_t progress; /* the share of the partitions that has been read, of SQL_SHARE_ALL */
    uint32_t missing;  /* the share that a partial result lacks */
};

struct result_index {
    struct slice ns, field;
    uint32_t progress; /* of the slowest peer, of SQL_SHARE_ALL */
};

struct result_space {
    struct slice name;
    struct space_settings own;  /* the settings of the namespace itself */
    struct space_settings full; /* the effective settings, with every bit set */
    uint64_t keys, bytes;       /* if sizes were requested; each key counts once */
    uint64_t expiring;          /* those of the keys that have a TTL */
    uint64_t ttl_total_s;       /* the sum of their remaining TTLs */
    uint64_t volatile_keys;     /* keys with parts that expire, such as hash fields */
    uint64_t used;              /* bytes of its quota, as last reported; 0 without a quota */
    uint64_t created_ms;        /* when `replicas` or `conflict=strong` was last set; 0: never */
    uint64_t history_ms, history_bytes; /* as in struct op_space */
    uint64_t history_used;              /* bytes of retained versions, approximately */
    uint64_t since_ms;                  /* the earliest time that can be read; 0: none yet */
    uint8_t replicas_next;    /* the replication factor to which it is changing; 0: none */
    uint8_t replicas_missing; /* of `full.replicas`, those for which there is no peer */
    bool has_object_lock;
    bool is_counting; /* `used` is too low, because no total has arrived yet */
    bool is_exact;    /* otherwise `keys` is an average of the replicas, which may be lagging */
};

struct result_backup {
    struct slice body; /* empty: there is none */
    uint64_t stamp;    /* greater for a later version */
    uint64_t
        time_ms; /* of the write, or for BACKUP_VERIFIED of the backup; 0: it is in the future */
};

/* Each kind sets the parts that it is about, and leaves the others NULL. */
struct result_view {
    const struct result_self *self;       /* OP_SELF, OP_READY */
    const struct result_cluster *cluster; /* OP_CLUSTER, OP_READY, OP_METRICS */
    const struct result_member *members;  /* OP_MEMBERS */
    const struct result_cell *cells;      /* OP_CLUSTER, OP_MEMBERS; none if there is one cell */
    uint64_t digest;                      /* of all member records */
    uint32_t member_count, cell_count;
};

struct result_keys {
    const struct result_key_member *members;
    const struct result_cell *cells;
    uint32_t member_count, cell_count;
    uint16_t ids[4];  /* the primary key first */
    uint16_t changed; /* the id of the key that the step changed */
    uint8_t count;    /* of `ids` */
};

/* A result. Its slices and arrays live until effects_reset; a front end copies what it keeps. */
struct result {
    enum op_kind kind; /* that of the request; OP_GET wherever it holds a page of a collection */
    enum status status;
    enum outcome outcome;
    bool is_more;      /* further results follow under this request id, until it is cancelled */
    bool is_created;   /* what the request names did not exist before */
    bool is_unchanged; /* an update of a HyperLogLog has raised no register */
    bool is_repeat;    /* after a failover: those two may reflect the write's own first attempt */
    bool is_final;     /* the outcome is unknown, and no retry can learn it */
    bool is_nslock;    /* a namespace lock was lost (UNREACHABLE), or delayed it (OVERLOAD) */
    bool is_one_cell;  /* the cluster has cells, and the result describes only this peer's */
    bool lacks_cell;   /* another cell has not answered */
    bool lacks_time;   /* UNREACHABLE: too few peers have confirmed this peer's clock */
    uint8_t acks, required, total; /* the owners that replied, that had to, and that exist */
    uint8_t route_count, absent_count;
    uint32_t took_ms;
    uint32_t silent_count; /* the peers that did not reply to a request for all peers */
    struct route_hop *route;
    const struct result_absent *absent;
    struct slice session;       /* the next session token, if the request had one */
    uint64_t quota, quota_used; /* STATUS_QUOTA: the bytes that the namespace may hold, and holds */
    struct slice field;         /* TYPE: a map field's path and type, if that is the mismatch */
    enum status cause; /* UNKNOWN_OUTCOME: why an element was refused after others had changed */
    uint64_t since_ms; /* NO_HISTORY, CONFLICT: the earliest time that can be read, or 0 */

    /* The state of the key that was read, written or watched; zero if there is no such key. */
    struct slice context; /* the causal context, as text */
    uint64_t etag;
    uint64_t revision;                 /* of a strong key; it rises with each change */
    uint64_t expires_ms;               /* of the value that was written; 0: it never expires */
    int64_t number;                    /* the sum of a counter, or the estimate of a HyperLogLog */
    const struct result_value *values; /* the siblings, the winner first */
    const struct result_element *elements;
    uint32_t value_count, element_count;
    unsigned types;         /* the types that it holds: a bit 1 << enum value_type for each */
    bool is_true;           /* the value of a flag */
    bool is_beyond;         /* the sum of a counter does not fit in 64 bits */
    bool is_copy;           /* it comes from the cache of hot keys, and is at most a second old */
    bool has_more_elements; /* another page of the collection follows */

    union {
        struct result_view view;
        struct result_list list;
        struct result_watch watch;
        struct result_scan scan;
        struct result_restore restore;
        struct result_keys keys;
        struct slice digest;                 /* the new state */
        uint64_t lock;                       /* OP_NSLOCK: the id for op.lock */
        const struct result_backup *backups; /* BACKUP_RECORDS of them */
        const struct result_gossip *gossip;
        const struct result_mesh *mesh;
        const struct result_sql *sql; /* NULL if the query was refused at once */
        struct {
            const struct result_version *items;
            struct dot next; /* zero: there are no more */
            uint32_t count;
        } versions;
        struct {
            const struct result_index *items;
            uint32_t count;
        } indexes;
        struct {
            const struct result_owner *owners;
            uint64_t layout;
            uint32_t owner_count, partition;
        } lookup;
        struct {
            const struct result_space *items; /* in ascending order of names */
            uint32_t count;
            bool is_counting; /* a peer has not counted all its rows yet */
            bool is_partial;  /* a peer has more namespaces than it can count */
        } spaces;
        struct {
            const struct result_heard *heard; /* with is_more: a message for a subscriber */
            int64_t receivers;                /* for the publisher: the number of subscribers */
        } publish;
        struct {
            const struct result_channel *items;
            uint32_t count;
            uint32_t subscriptions; /* OP_SUBSCRIBE: how many the client has now */
        } channels;
        struct {
            const struct result_event *items; /* the oldest first */
            uint32_t count;
        } events;
        struct {
            const struct result_key *items; /* OP_HOT: the hottest first */
            uint64_t total;                 /* OP_CONFLICTS: including those not in `items` */
            uint32_t count;
        } found;
        struct {
            const struct result_ring *shares;
            uint64_t layout;
            uint32_t partition_count;
        } ring;
        struct {
            const struct result_hop *hops;
            uint32_t hop_count;
        } overlay;
        struct {
            const struct result_flow *flows;
            uint64_t moved_bytes, layout;
            uint32_t flow_count;
            uint32_t moved, slots; /* the copies of partitions that would move, and all copies */
        } preview;
        struct {
            const struct result_job *items;
            uint32_t count;
        } jobs;
        struct {
            struct slice secret;
            uint64_t expires_ms;
        } invite;
        struct {
            const struct token *items; /* those that are not revoked, or the new one */
            struct slice secret;       /* of the new token; it is shown only this once */
            struct slice unconfirmed;  /* the value of Gossamer-Unconfirmed */
            uint32_t count;
        } tokens;
    };
};

/* An initializer that names no family clears the first one, which must therefore cover all. */
_Static_assert(offsetof(struct op, kv) + sizeof(struct op_kv) == sizeof(struct op), "kv");
_Static_assert(offsetof(struct result, view) + sizeof(struct result_view) == sizeof(struct result),
               "view");

#endif
