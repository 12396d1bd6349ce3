/* bounds.h: every bound of the system with its unit and its reason; relations between bounds are
 * static asserts at the end. A bound that has no reason says so. */

#ifndef GOSSAMER_BOUNDS_H
#define GOSSAMER_BOUNDS_H

/* --- keys and values (docs/reference/limits.md) */
#define NS_SIZE_MAX 64     /* bytes; a namespace is a label, not a path */
#define KEY_SIZE_MAX 1024  /* bytes; fits one index row and one log line */
#define PATH_SIZE_MAX 2304 /* bytes of a path in a collection: a field and a member of 1 KiB */
#define ROW_NAME_SIZE_MAX                                                                          \
    (KEY_SIZE_MAX + 1 + PATH_SIZE_MAX) /* bytes; a key, or key | 0 | path of an element in it */
#define CRDT_CHANGES_MAX 1000          /* members, fields and elements one update names */
#define CRDT_LEVELS_MAX 8              /* maps inside maps */
#define VALUE_SIZE_MAX (8u << 20)      /* bytes; hard ceiling of http.value_max */
#define ANSWERS_SIZE_MAX                                                                           \
    (VALUE_SIZE_MAX + 4096u)          /* bytes of an edit's answers: a value, framed               \
                                       */
#define VALUE_SIZE_DEFAULT (1u << 20) /* bytes; http.value_max */
#define STRING_SIZE_MAX (64u << 20)   /* bytes of a Redis string */
/* Bytes of a Redis program that a sequencer runs: any string, and its command. */
#define TRANSACTION_SIZE_MAX (STRING_SIZE_MAX + 65536u)
#define LOG_TAIL_SIZE_MAX (VALUE_SIZE_MAX + (1u << 20)) /* bytes: any row, and replies */
#define META_SIZE_MAX 4096     /* bytes of encoded metadata: 2 KiB of the user's, types, framing */
#define META_GIVEN_MAX 3840    /* of those in a write; the core adds locks and the state of Paxos */
#define CONTEXT_SIZE_MAX 2048  /* bytes of a context token as text */
#define SIBLINGS_MAX 64        /* a write that would add one more is refused */
#define OBJECT_ENTRIES_MAX 255 /* actors in one object; counts are one byte in a row */
#define TTL_MIN_MS UINT64_C(1000)               /* below the skew of clocks it would mean nothing */
#define TTL_MAX_MS (UINT64_C(3650) * 86400000u) /* ten years; far from the 48 bits of an expiry */
#define OBJECT_VALUES_MAX 255  /* values in one object; merging may exceed SIBLINGS_MAX */
#define OBJECT_GONE_MAX 1024   /* discarded dots not seen yet; merging may bring so many */
#define GONE_WRITE_MAX 64      /* from here on a token makes none: its dot stays, a sibling more */
#define CONTEXT_DOTS_MAX 90    /* dots in one token: 1,451 bytes are 1,935 characters */
#define SESSION_SIZE_MAX 1024  /* characters of a session token */
#define SESSION_ENTRIES_MAX 30 /* writes one token names: 747 bytes are 996 characters */
/* characters of an Idempotency-Key */
#define IDEMPOTENCY_SIZE_MAX 128
#define OBJECT_SIZE_MAX                                                                            \
    (VALUE_SIZE_MAX * 2u) /* bytes of one encoded object: siblings share the room */

/* --- invites */
#define INVITE_USES_MAX 100                          /* seats are looked at one by one */
#define INVITE_TTL_MAX_MS (UINT64_C(30) * 86400000u) /* longer, and nobody knows who has it */

/* --- placement */
#define REPLICAS_MAX 7             /* owners of one partition */
#define FALLBACKS_MAX 2            /* ranks behind the owners that sloppy writes may use */
#define SET_MAX (2 * REPLICAS_MAX) /* base and target owners of a moving partition together */
#define PARTITION_BITS_MAX 16
#define PARTITION_BITS_DEFAULT 14 /* largest/mean load 1.02 at 10 peers */

#define NAMESPACES_MAX 5000 /* with settings of their own: 4,096 buckets, and databases */
#define QUOTAS_MAX 256      /* namespaces with a quota; each has a counter for every partition */
#define NAMESPACES_GONE_MAX 1024      /* whose settings were deleted: so many are remembered */
#define NAMESPACE_RECORD_SIZE_MAX 128 /* bytes of one record of settings */

/* --- API tokens: every peer has all of them, in memory and in each comparison of tables */
#define TOKENS_MAX 1024                       /* revoked ones too: 8 KiB of a TABLE */
#define TOKEN_NAME_MAX 64                     /* bytes */
#define BACKUP_DAILY_AT_MS UINT64_C(10800000) /* after midnight in UTC */
#define BACKUP_RECORD_MAX 8192 /* bytes; a plan may have the session token of an S3 user */
#define APP_NAME_MAX 40        /* bytes; the names of its namespaces add a suffix */
#define TOKEN_PREFIX_MAX 192   /* bytes; a namespace and a good part of a key */

/* --- services: every peer has all of them, in memory and in each comparison */
#define CATALOG_INSTANCES_MAX 4096u /* 20 MB at the worst, 4 MB as people register them */
#define CATALOG_REMOTE_MAX 65536u   /* cached instances of other cells, and as many peers */
#define CATALOG_ROUTES_MAX 1024u    /* of the proxy; each request looks at them */
#define CATALOG_GONE_MAX 8192u      /* taken out, and remembered so that no late copy comes back */
#define SERVICE_NAME_MAX 128        /* bytes; a DNS label has 63 */
#define SERVICE_ID_MAX 128          /* bytes */
#define SERVICE_REASON_MAX 255      /* bytes */
#define SERVICE_ROUTE_MAX 2048      /* bytes of what a route says besides its host */
#define SERVICE_RECORD_MAX 16384    /* bytes of a registration: 64 fields of metadata, 16 checks */
#define SERVICE_CHECKS_MAX 16u      /* of one instance */
#define SERVICE_TARGET_MAX                                                                         \
    2048 /* bytes of a URL that is checked, and of the headers sent there                          \
          */
#define SERVICE_INTERVAL_MIN_MS 200u /* of a check; 4096 of them are 20,000 looks a second */
#define SERVICE_INTERVAL_MAX_MS 86400000u
#define SERVICE_TIMEOUT_MIN_MS 10u
#define SERVICE_TIMEOUT_MAX_MS 60000u
#define SERVICE_OUTPUT_MAX 480   /* bytes that are kept of what a check said */
#define SERVICE_STATES_MAX 10240 /* bytes of the states of all checks of one instance */

/* --- mesh */
#define CELL_MAX 2048             /* members of a full view; 0.5 MB of records */
#define DATAGRAM_SIZE_MAX 1350    /* bytes; fits every common MTU with tunnels */
#define DATAGRAM_OVERHEAD 84      /* clear header 20, hello 40, stamp 8, tag 16 */
#define SELF_RECORD_SIZE_MAX 700  /* bytes of a signed self record */
#define PLACE_RECORD_SIZE_MAX 350 /* bytes of one placement record */
#define FRAME_HEADER_MIN 6        /* bytes of a frame that neither asks nor answers */
#define FRAME_HEADER_SIZE 18      /* and of one that does */
#define FRAME_CHUNK_MAX                                                                            \
    16384 /* bytes of a frame's body in one record: a value never delays a ping */
#define FRAME_BODY_MAX (TRANSACTION_SIZE_MAX + 65536u) /* bytes of one reassembled message */
#define CONTROL_SIZE_MAX (1u << 20)                    /* bytes of a control message */
#define RECORD_SENT_SIZE 8           /* bytes in front of the frames of a record: when it left */
#define SEEDS_MAX 64                 /* no reason but a bound */
#define MESSAGES_PER_DATAGRAM_MAX 64 /* the smallest message takes 20 bytes */

/* --- membership (SWIM) */
#define SWIM_QUEUE_MAX 4096 /* updates waiting to be passed on: two cells in turmoil */
#define SWIM_PROBES_MAX 64  /* probes in flight: own, for others, witnesses, the dead */
#define SWIM_ACCUSERS_MAX 4 /* the first and the three that shorten a suspicion */
#define SWIM_HEALTH_MAX 8   /* of the local health (Lifeguard) */
#define SWIM_RELAYS 3       /* peers asked to probe for us */
#define SWIM_ALL_MAX 8      /* up to so many live peers news go to everybody at once */
#define SWIM_ASKED_MAX 64   /* records asked for lately: no second question at once */

/* --- overlay (Kademlia) */
#define KAD_K 16              /* contacts per bucket */
#define KAD_ALPHA 3           /* queries in flight of one lookup */
#define KAD_BETA 8            /* contacts per answer */
#define KAD_REPLACEMENTS 8    /* waiting contacts per bucket */
#define KAD_BUCKETS_MAX 256   /* one per bit of the identifier */
#define CELL_DEPTH_MAX 24     /* bits of a NodeID that name a cell: 40 with those of a partition */
#define KAD_BUCKETS_KEPT 40   /* the last also holds all longer prefixes */
#define KAD_LOOKUPS_MAX 16    /* lookups at once, refreshes included: 7 KiB each */
#define KAD_CANDIDATES_MAX 64 /* contacts one lookup remembers: 4 k */
#define KAD_LOOKUP_QUERIES_MAX 96 /* of one lookup: 64 contacts, half of them twice */
#define KAD_CHECKS_MAX 16         /* contacts checked at once: no burst after a pause */

/* --- balance */
#define BALANCE_HOT_ABOVE 4    /* requests in flight a peer may have and still be cold */
#define BALANCE_FAILURES_MAX 5 /* failures in a row that eject a peer (Envoy's figure) */

/* --- the edge (docs/reference/limits.md) */
#define EDGE_LINE_MAX                                                                              \
    8192                    /* bytes of a request line: a key of 1 KiB all in escapes, and a query \
                             */
#define EDGE_HEAD_MAX 16384 /* bytes of a request line and all header fields */
#define EDGE_FIELDS_MAX 100 /* header fields of one request */
#define EDGE_USER_MAX 32    /* Gossamer-Meta-* fields of one request; no reason but a bound */
#define EDGE_USER_SIZE_MAX 2048 /* bytes of all Gossamer-Meta-* names and values */
#define EDGE_TYPE_SIZE_MAX 255  /* bytes of a stored Content-Type, -Encoding or Cache-Control */
#define EDGE_CHUNK_LINE_MAX                                                                        \
    300                           /* bytes of a chunk header: 16 digits and an extension up to 256 \
                                   */
#define EDGE_JSON_SIZE_MAX 65536  /* bytes of a JSON request body */
#define EDGE_JSON_DEPTH_MAX 32    /* an update of 8 maps inside each other needs 29 */
#define BATCH_SIZE_MAX (8u << 20) /* bytes of the body of a batch */
#define BATCH_OPS_MAX 1000u
#define BATCH_READS_MAX 16u        /* values held until those before them are sent */
#define BATCH_PARTS_MAX 16384u     /* values in one operation: an update has 1,000 elements */
#define CODING_SIZE_MIN 1024u      /* bytes that are compressed; below it a packet is a packet */
#define CODING_SIZE_MAX (2u << 20) /* the loop stands still for it: 10 ms as gzip */
#define RESP_ARGS_MAX 1048576u     /* elements of a Redis command, as there */
#define RESP_COMMAND_MAX                                                                           \
    (VALUE_SIZE_MAX + 65536u) /* bytes of one: any value fits, and an MSET like a batch */
#define RESP_LONG_COMMAND_MAX                                                                      \
    TRANSACTION_SIZE_MAX               /* of one with strings, in a `together` database */
#define RESP_COMMANDS_MAX 256u         /* kinds of them */
#define RESP_SCRIPTS_MAX 1024u         /* texts of scripts that a peer remembers */
#define RESP_SCRIPT_STEPS 10000000u    /* instructions of one: 100 ms */
#define RESP_SCRIPT_TEXTS (8u << 20)   /* bytes of those that are kept in Lua's own form */
#define RESP_SCRIPT_MEMORY (64u << 20) /* bytes */
#define RESP_FUNCTIONS_SIZE                                                                        \
    (1u << 20)                        /* bytes of an application's libraries, which are one key    \
                                       */
#define RESP_FUNCTION_CACHES 32u      /* applications whose libraries a peer caches */
#define RESP_SLOW_MAX 128u            /* commands that SLOWLOG has, as there */
#define RESP_SLOW_US 10000u           /* what they took at least, likewise */
#define RESP_CURSORS_MAX 256u         /* of SCAN that a peer remembers; each costs a key */
#define EDGE_PIPELINE_MAX 128         /* requests of one connection in work */
#define EDGE_INPUT_SLACK (256u << 10) /* bytes read ahead of the request in work: four reads */
#define EDGE_OUTPUT_HIGH (1u << 20)   /* unsent bytes above which no further request is taken */
#define EDGE_REPLY_MAX TRANSACTION_SIZE_MAX /* any string, or an object of 16 MiB as base64 */
#define EDGE_OUTPUT_MAX (256u << 20)        /* unsent bytes of one connection; beyond it is cut */
#define EDGE_WATCH_HIGH                                                                            \
    (256u << 10)                 /* unsent bytes above which a watcher is cut: it reads again      \
                                  */
#define EDGE_BEAT_S 15           /* a comment as often on a quiet stream: proxies drop it else */
#define NODE_WATCHERS_MAX 256    /* open streams of one peer: each change is sent to all */
#define NODE_WAITS_MAX 6144u     /* long polls of one peer: 3/4 of the requests that can be open */
#define CHANNEL_SIZE_MAX 4096u   /* bytes of a channel's name: any key, and what stands before it */
#define CHANNELS_ASK_MAX 200000u /* bytes of names whose listeners are counted: one message */
#define LISTENERS_MAX 4096u      /* clients of one peer: half of the requests that can be open */
#define LISTENER_OUTPUT_MAX (32u << 20) /* unread bytes at which a listener is cut, as in Redis */
#define LISTEN_BYTES_MAX (64u << 20)    /* memory for who listens to what: 300,000 usual names */
#define PUBLISH_AHEAD_MAX                                                                          \
    (16u << 20)                /* bytes on the way to one peer: a quarter of what ends a link */
#define EVENTS_MAX 256u        /* trace points a peer remembers for people: 10 KiB */
#define TRACES_MAX 128u        /* traced requests a peer remembers for people: 140 KiB */
#define CLIENTS_SHOWN_MAX 256u /* connections that are listed; the others are counted */
#define CONFLICTS_MAX 256u     /* keys with several values a peer can name: people read them */
#define JOB_ABOUT_MAX 255      /* bytes that say what a job is about: for people to read */
#define WATCH_KEYS_MAX 1024u   /* changed keys that wait for one slow watcher; then: reset */
#define WATCH_BYTES_MAX (64u << 10) /* bytes of them: a quarter of what a watcher may cost */
#define WATCH_LOG_MAX 8192u         /* committed rows remembered for watchers that come back */
#define WATCH_LOG_BYTES (1u << 20)  /* bytes of their keys */
#define WATCH_AHEAD_MAX 16u         /* events a watcher has not taken: 7 KiB each at most */
#define WATCH_AHEAD_VALUES 2u       /* the same with values: 87 KiB each, as base64 */
#define WATCH_VALUE_MAX (64u << 10) /* bytes of a value that is told with its change */
#define WATCH_WANTED_MAX                                                                           \
    (32u << 10)                 /* bytes of what others are told we want: then only namespaces */
#define WAIT_MAX_MS 600000u     /* a client waits for a change */
#define EDGE_KEEP_MAX 16384     /* bytes of an empty buffer kept for the next request */
#define EDGE_BODY_GRACE_S 20    /* a body may be slow for so long (H2) */
#define EDGE_BODY_RATE_MIN 1000 /* bytes per second after that (H2) */

/* --- storage: each damaged store stays on the disk, and a disk that keeps failing is unfit for use
 */
#define STORE_REPLACE_MAX 3u         /* replacements of a damaged store while the peer runs */
#define STORE_REPLACE_PERIOD_S 3600u /* without damage, after which that count starts again */

/* --- anti-entropy */
#define SYNC_ROUNDS_MAX 4 /* our own pull rounds at once */
#define SYNC_PULLS 32     /* partitions of one round pulled at once: small answers share a commit */
#define SYNC_MERGES_MAX 32 /* merges at the node at once: one round's */
#define SYNC_FETCH_MAX 128 /* rows asked for at once: a commit's worth, 128 store tasks */
#define SYNC_FETCH_SIZE_MAX (48u << 10) /* bytes of keys in one AE_FETCH: beside any object */
#define SYNC_PAGE_SIZE_MAX                                                                         \
    (256u << 10)                   /* bytes of one AE_LEAF: 16 records, so that a value may pass */
#define SYNC_PAGE_KEEP (16u << 10) /* bytes of an empty page kept for the next */
#define SYNC_FAILURES_MAX 16       /* partitions that may fail before the round gives up */
#define SYNC_NODES_SIZE_MAX                                                                        \
    (4096u * (2 + 16 * 8))   /* bytes of one AE_DIFF: 2^16 partitions that all differ */
#define SYNC_SPLIT_MIN 8u    /* sub-ranges of a page: one byte of mask */
#define SYNC_SPLIT_MAX 128u  /* 8 rows each in the largest page */
#define SYNC_SPLIT_ROWS 16u  /* rows up to which a page is not split */
#define SYNC_WHOLE_ROWS 256u /* rows beyond which it always is: 2 KiB of fingerprints */
#define SYNC_WHOLE_MAX 4u    /* differing partitions up to which pages go whole, not by sub-range */

/* --- hints */
#define HINT_OWNERS_MAX 256u          /* owners that lack something at once */
#define HINT_BYTES_MAX (128ull << 20) /* bytes of all hints: about a million of short keys */

/* --- handoff of former owners */
#define HANDOFF_OFFERS_MAX 128   /* partitions offered at once: 3.3 KB, a second of rounds */
#define HANDOFF_OFFER_SIZE 26u   /* bytes: partition 2, token 4, count 4, sum 16 */
#define HANDOFF_PAGE_ROWS 400u   /* rows deleted at once: a commit's worth, beside client work */
#define CLUSTER_AWAY_MAX 8       /* dead peers named in the summary of a cluster */
#define PREVIEW_CHANGES_MAX 64   /* peers whose weight is imagined otherwise at once */
#define PREVIEW_ADDED_MAX 64u    /* newcomers imagined at once */
#define HANDOFF_LATER_MAX 16384u /* bytes of placement records that wait for such a commit */

/* --- the step */
#define CLOCK_DRIFT 1u /* per thousand: how far two clocks run apart; ntpd slews by half of it */
#define REQUEST_TIMEOUT_MAX_MS 60000 /* of one request, also when a peer names it */
#define ROUTE_MAX 12                 /* peers named in Gossamer-Route */
#define LIST_LIMIT_MAX 10000         /* items of one listing page */
#define LIST_LIMIT_DEFAULT 1000
#define ERASE_PLAN_MAX                                                                             \
    (64u << 20)               /* bytes of keys that a job deletes after its reply: a million       \
                               */
#define SQL_TIMEOUT_MS 60000u /* the default for a query */
#define SQL_TIMEOUT_MAX_MS 3600000u
#define SQL_BODY_MAX (256u << 10)  /* bytes of a request; 4,096 of them may wait */
#define INDEXES_MAX 64u            /* of a cluster; each write of a row checks them all */
#define INDEX_FIELD_MAX 128u       /* bytes */
#define SCAN_ROWS_MAX 1000         /* rows of one page read from the store: no long iterator */
#define LISTS_MAX 32               /* listings in flight at one peer; each asks every owner */
#define LIST_PEERS_MAX 255         /* peers one listing asks; counts in an answer are one byte */
#define LIST_PACKED_MAX (1u << 20) /* bytes of one page of a subtree of cells, then it ends */
#define SCANS_MAX 256              /* row scans in flight at one peer; 9 KiB each beside pages */
#define RESTORE_ROWS_MAX 64        /* rows of one request written at once: one commit's worth */
#define RESTORE_BODY_MAX (OBJECT_SIZE_MAX + 65536u) /* bytes of one request: any row fits */
#define SCAN_BYTES_MAX (1u << 20) /* bytes of one page of rows, unless one row is larger */
#define LIST_BYTES_MAX                                                                             \
    (8u * RESTORE_BODY_MAX) /* bytes of unmerged pages held by all listings and scans together:    \
                             the largest object from every owner of two quorums of 7 */

_Static_assert(KAD_K >= KAD_BETA, "a bucket can fill one answer");
_Static_assert(SELF_RECORD_SIZE_MAX + 200 + DATAGRAM_OVERHEAD <= DATAGRAM_SIZE_MAX,
               "a ping and the greatest self record share a datagram");
_Static_assert(KAD_BETA * 100 + 100 + DATAGRAM_OVERHEAD <= DATAGRAM_SIZE_MAX,
               "one answer with beta contacts fits a datagram");
_Static_assert(CELL_MAX <= 65535, "owners are u16 indices");

_Static_assert(KEY_SIZE_MAX * 3 + NS_SIZE_MAX + 1024 <= EDGE_LINE_MAX, "any key can be asked for");
_Static_assert(SYNC_NODES_SIZE_MAX <= CONTROL_SIZE_MAX, "nodes of the tree are a control message");
_Static_assert(SYNC_SPLIT_MAX * 8 >= SCAN_ROWS_MAX, "sub-ranges of any page are small");
_Static_assert(2 + 8 + NS_SIZE_MAX + 1 + ROW_NAME_SIZE_MAX <= SYNC_FETCH_SIZE_MAX,
               "any row can be fetched");
_Static_assert(ROW_NAME_SIZE_MAX == 3329 && 5 + NS_SIZE_MAX + 1 + ROW_NAME_SIZE_MAX == 3399,
               "messages.def says how long a row name is in OP, a row key in AE_LEAF_GET");
_Static_assert(NODE_WATCHERS_MAX *(NS_SIZE_MAX + 3) <= WATCH_WANTED_MAX,
               "the namespaces of all watchers can be told");
_Static_assert(EDGE_REPLY_MAX <= EDGE_OUTPUT_MAX && OBJECT_SIZE_MAX / 3 * 4 < EDGE_REPLY_MAX,
               "every sibling of an object fits one reply");

#endif
