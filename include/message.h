/* message.h: the shared vocabulary of mesh messages, made from the one table proto/messages.def.
 * Types only. `wire` spells them in bytes, the protocol rooms fill and read them. */
#ifndef GOSSAMER_MESSAGE_H
#define GOSSAMER_MESSAGE_H

#include "bounds.h"
#include "types.h"

#define MESSAGE_TYPE_U8 uint8_t
#define MESSAGE_TYPE_U16 uint16_t
#define MESSAGE_TYPE_U32 uint32_t
#define MESSAGE_TYPE_U64 uint64_t
#define MESSAGE_TYPE_ID32 struct node_id
#define MESSAGE_TYPE_HASH16 struct hash16
#define MESSAGE_TYPE_BYTES struct slice

struct hash16 {
    uint8_t bytes[16];
};

/* The kind of a message is its id on the wire; MESSAGE_NONE is no message. */
enum message_kind {
    MESSAGE_NONE = 0,
#define MESSAGE(NAME, name, id, carrier) MESSAGE_##NAME = (id),
#define FIELD(name, key, TYPE, bound, member)
#define END(name)
#include "messages.def"
#undef MESSAGE
#undef FIELD
#undef END
};

/* One struct per message, fields as in the table. Slices point into the decoded input. */
#define MESSAGE(NAME, name, id, carrier) struct message_##name {
#define FIELD(name, key, TYPE, bound, member) MESSAGE_TYPE_##TYPE member;
#define END(name)                                                                                  \
    }                                                                                              \
    ;
#include "messages.def"
#undef MESSAGE
#undef FIELD
#undef END

struct message {
    enum message_kind kind;
    union {
#define MESSAGE(NAME, name, id, carrier) struct message_##name name;
#define FIELD(name, key, TYPE, bound, member)
#define END(name)
#include "messages.def"
#undef MESSAGE
#undef FIELD
#undef END
    };
};

/* --- records: what is hashed, signed or kept, spelled by wire_record in a fixed layout */

/* Rank of a statement about a member. State of a member = max of (incarnation, rank). */
enum member_rank { RANK_ALIVE = 0, RANK_SUSPECT = 1, RANK_DEAD = 2, RANK_LEFT = 3 };

#define SELF_ADDRESSES_MAX 3
/* Labels for people and programs: for each u8 size | "key=value", visible ASCII. */
#define TAGS_SIZE_MAX 256

/* What a peer says about itself, signed with its identity key (proto/record.md). */
struct self_record {
    uint8_t public_key[PUBLIC_KEY_SIZE]; /* Ed25519; its BLAKE2b-256 is the NodeID */
    uint64_t incarnation;
    uint64_t boot_counter; /* grows with each opening of the store */
    uint64_t actor;        /* clock actor of this opening */
    uint64_t epoch;        /* packet epoch of this process */
    uint16_t flags;        /* the bits SELF_LEFT to SELF_OVERTAKES */
    uint64_t overtaken;    /* epoch of another process with this key whose record was newer; or 0 */
    uint8_t protocol_min, protocol_max;
    uint8_t address_count; /* 1 to 3 */
    struct address addresses[SELF_ADDRESSES_MAX];
    uint16_t http_port;
    struct label name, host, zone;
    struct slice tags; /* a decoded record: in the bytes it was read from */
    uint32_t features; /* FEATURE_SCALES; stored records may have other bits, which are ignored */
};
#define SELF_BEHIND_TAGS (4 + SIGNATURE_SIZE) /* bytes: features and signature end the record */
#define FEATURE_SCALES 8u                     /* the peer has an autoscaler */
#define SELF_LEFT 1u                          /* the subject left: the only source of RANK_LEFT */
#define SELF_FULL 2u                          /* its disk takes no new values */
#define SELF_NO_RESERVE 4u                    /* its disk takes no repairs either */
#define SELF_LOST_ROWS 8u                     /* it may have lost rows that have no other replica */
#define SELF_OVERTAKES 16u                    /* the record has the field `overtaken` */

enum place_state {
    PLACE_JOINING = 1,
    PLACE_ACTIVE = 2,
    PLACE_LEAVING = 3,
    PLACE_OUT = 4,
    PLACE_GONE = 5,     /* forgotten; others are taking its place, then OUT */
    PLACE_WEIGHING = 6, /* `weight` counts in base, `weight_next` in target; then ACTIVE with it.
                           So too for the whole list, with a `cell` that is one step on */
};

/* place_may_begin tells whether a state is one of a move that waits for its turn. */
static inline bool place_may_begin(unsigned state)
{
    return state == PLACE_JOINING || state == PLACE_LEAVING || state == PLACE_WEIGHING;
}

/* A change of the replication factor of one class of partitions. All zero: none. */
struct place_resize {
    uint8_t class, replicas;
};

/* One row of the placement list: last writer (larger stamp, then larger by) wins. */
struct place_record {
    struct node_id id;
    uint8_t state;        /* enum place_state */
    bool is_begun;        /* JOINING, LEAVING, WEIGHING: it has its turn (node_turn.c) */
    uint16_t weight;      /* 1/256; 256 is weight 1, 0 stores nothing */
    uint16_t weight_next; /* WEIGHING only, else 0 */
    struct label host, zone;
    bool has_labels_next; /* WEIGHING only: `host_next` and `zone_next` count in target; else empty
                           */
    struct label host_next, zone_next;
    uint32_t life; /* how often it lost rows or promises it had given its word for, as far as that
                      mattered (rebalance/node_lack.c) */
    uint64_t cell; /* place_cell_pack: that of its list when it was written; 0: all peers are one */
    uint64_t factors; /* the replication factors that its writer knew (place_replicas.c) */
    struct place_resize resize; /* WEIGHING only: the change that this peer coordinates */
    uint64_t stamp;             /* hybrid clock */
    uint64_t by;                /* id8 of the writer */
};

/* What holds for the keys of a namespace. A setting counts where its bit is in `set` and is 0 where
 * it is not: then that of `_default` holds, or what is built in. */
#define SPACE_REPLICAS 1u
#define SPACE_CONSISTENCY 2u
#define SPACE_CONFLICT 4u
#define SPACE_TTL 8u
#define SPACE_BALANCE 16u
#define SPACE_SLOPPY 32u
#define SPACE_QUOTA 64u
#define SPACE_ALL 127u
#define SPACE_STRONG 128u /* in a record, for CONFLICT_STRONG: it goes by replicas_stamp */
/* STRONG: each key has one order of changes. Never of `_default`. */
enum conflict_policy { CONFLICT_SIBLINGS = 1, CONFLICT_LWW = 2, CONFLICT_STRONG = 3 };
enum balance_policy {
    BALANCE_DEFAULT, /* what the next in line says: the namespace, its defaults, the peer */
#define BALANCE(NAME, name, meaning) BALANCE_##NAME,
#include "balance.def"
#undef BALANCE
    BALANCE_POLICIES
};
/* Whether others may stand in for owners in a write (docs/internals/absence.md#sloppy-quorums). */
enum sloppy_policy { SLOPPY_DEFAULT, SLOPPY_NO, SLOPPY_YES };
/* Which keys a namespace may delete to stay within its quota. */
enum eviction_policy {
    EVICTION_NONE,
    EVICTION_ANY_KEY,
    EVICTION_TTL_ONLY,
    /* Every policy with an even number evicts only keys with a TTL. */
    EVICTION_ANY_LFU,
    EVICTION_TTL_LFU,
    EVICTION_ANY_RANDOM,
    EVICTION_TTL_RANDOM,
    EVICTION_SOONEST, /* so does this one */
};
#define EVICTION_NAMES /* as in Redis */                                                           \
    "noeviction", "allkeys-lru", "volatile-lru", "allkeys-lfu", "volatile-lfu", "allkeys-random",  \
        "volatile-random", "volatile-ttl"
/* Where the keys of a strong namespace are stored (docs/internals/namespaces.md#placement). A
 * record has PLACEMENT_UNSET for `spread`. In a request, that value keeps the placement. */
enum placement {
    PLACEMENT_UNSET,
    PLACEMENT_SPREAD,
    PLACEMENT_PREFERRED, /* `together` as a default, which yields to other settings */
    PLACEMENT_TOGETHER
};
/* Whether S3 clients can reach a strong namespace (docs/internals/files.md#buckets). */
enum bucket_mark {
    BUCKET_UNSET, /* a record from before there were marks; in a request, this keeps the mark */
    BUCKET_NO,
    BUCKET_YES,
    BUCKET_AUTO /* only in a request: it removes the mark */
};
struct space_settings {
    uint8_t set;         /* SPACE_* bits */
    uint8_t replicas;    /* owners of each key */
    uint8_t consistency; /* enum consistency of requests that name none */
    uint8_t conflict;    /* enum conflict_policy */
    uint64_t ttl_ms;     /* of values written without one; set and 0: they stay */
    uint8_t balance;     /* enum balance_policy: which owner is asked first */
    uint8_t sloppy;      /* enum sloppy_policy of writes that do not say */
    /* SPACE_QUOTA is set if either of these is not 0. `_default` has neither. */
    uint8_t eviction; /* enum eviction_policy */
    uint64_t quota;   /* bytes that its keys may take; 0: no limit */
    /* These have no bit in `set`, and `_default` has none of them. */
    uint8_t bucket;    /* enum bucket_mark */
    uint8_t placement; /* enum placement */
    bool is_moving;    /* its keys move to a new placement; in a request: they may do so */
};

/* space_is_together returns whether the placement is `together`, by choice or by default. */
static inline bool space_is_together(const struct space_settings *settings)
{
    return settings->placement >= PLACEMENT_PREFERRED;
}

/* Returns the quota and the eviction policy as the one number that a record has for them. */
#define SPACE_QUOTA_EVICTS (UINT64_C(1) << 63)
#define SPACE_QUOTA_TTL_ONLY (UINT64_C(1) << 62) /* a quota with eviction is below this */
/* A policy other than LRU also puts 0x39, 0x3a or 0x3b above a quota of these bits. */
#define SPACE_QUOTA_BITS 56u
#define SPACE_QUOTA_ORDERS 0x38u
static inline uint64_t space_quota_word(const struct space_settings *settings)
{
    uint64_t order = (settings->eviction - 1u) / 2;

    if (settings->eviction == EVICTION_NONE)
        return settings->quota;
    return settings->quota | SPACE_QUOTA_EVICTS |
           (settings->eviction % 2 ? 0 : SPACE_QUOTA_TTL_ONLY) |
           (order ? (SPACE_QUOTA_ORDERS + order) << SPACE_QUOTA_BITS : 0);
}

/* Settings of one namespace: last writer (larger stamp, then larger by) wins. The number of
 * replicas, and whether it is strong, have a last writer of their own: they say where rows lie and
 * what they are, so a later change of the rest that did not know of it must not take it back. */
struct space_record {
    uint8_t name_size;
    uint8_t name[NS_SIZE_MAX]; /* "_default": what holds where nothing else is set */
    bool is_deleted;           /* back to the defaults; `set` is 0 but for the replicas */
    struct space_settings settings;
    uint64_t stamp;          /* hybrid clock */
    uint64_t by;             /* id8 of the writer */
    uint64_t replicas_stamp; /* of `replicas`, SPACE_STRONG, `placement` and `is_moving`, set or
                                not; 0: they were never changed */
};

/* Fixed at a cluster's birth (docs/internals/membership.md#founding): least (stamp, founder) wins.
 */
struct founding_record {
    uint64_t stamp;
    struct node_id founder;
    uint8_t hash_seed[HASH_SEED_SIZE];
    uint8_t partition_bits;
    uint8_t cell_depth;    /* cells: first bits of a NodeID that name its cell; 0 is one cell */
    uint8_t replicas;      /* N of the default namespace */
    bool has_strong_redis; /* with resp.conflict=auto; false if 0.3.0 or earlier founded it */
};

/* Who a peer is and where: enough to send it a first sealed packet. */
struct contact {
    uint8_t public_key[PUBLIC_KEY_SIZE];
    struct node_id id; /* derived from the key, never read from the wire */
    struct address address;
    uint64_t epoch;
    uint32_t rtt_us; /* 0: unknown */
};

#endif
