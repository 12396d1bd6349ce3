/* quorum.h: operations in flight at the owner that coordinates them: whom to ask, who has answered,
 * when it is enough, and what may be said when it is not (docs/internals/requests.md#quorums). It
 * knows no store and no placement: the node hands it owners and local state and does the outputs.
 *
 *              quorum_put / quorum_get / quorum_list / quorum_scan
 *                                  |
 *      QUORUM_SEND_* to owners <---+---> put_ack, get_answer, rows, stored, peer_lost, expire
 *                                  |
 *                             QUORUM_DONE  (once)  then QUORUM_REPAIR_LOCAL, QUORUM_SEND_PUT id 0
 *                                                  then QUORUM_SPREAD (once, of a PUT)
 *
 * The emit callback must not call back into quorum; slices in an output live for the callback. */
#ifndef GOSSAMER_QUORUM_H
#define GOSSAMER_QUORUM_H

#include "bounds.h"
#include "crdt.h"
#include "message.h"
#include "op.h"
#include "status.h"
#include "types.h"

/* One owner of the key's partition. */
struct quorum_owner {
    uint64_t id8;
    bool is_base;      /* counts in the set the layout moves from */
    bool is_target;    /* counts in the set it moves to; while nothing moves both are set */
    bool is_reachable; /* a link is up, or could be; false: not even asked */
    bool is_new;       /* PUT: it may hold nothing of the partition yet; told with SEND_PUT */
    bool is_self;      /* this peer; always reachable */
    /* PUT: no owner, but stands in for one that fails or is slow: counts in both sets, and only
     * beside a copy of this peer's own (docs/internals/absence.md#sloppy-quorums). The best first.
     */
    bool is_fallback;
};

/* A PUT, a GET or a SCAN. Everything is copied that is needed after the call. */
struct quorum_request {
    uint64_t id; /* frame request number of what is sent: not 0, never used twice */
    enum consistency consistency; /* DEFAULT is QUORUM */
    instant deadline;
    struct slice ns, key; /* key: a row name. SCAN: no key; ns empty, or only its rows */
    const struct quorum_owner *owners; /* best first */
    uint8_t owner_count;               /* at most SET_MAX */
    uint8_t base_count, target_count;  /* sizes of both sets: their quorums are made of these */
    uint64_t layout;                   /* of the list that gave these owners; every SEND_* has it */
    struct slice object; /* PUT: the new state. GET: the local committed state, empty if missing */
    uint32_t gc;         /* number of the partition `object` was read under */
    bool is_local_counted;    /* GET: false while this owner's own copy must not vote */
    struct slice from, until; /* SCAN: half-open range of OBJ row keys; until empty: no end */
    uint32_t limit;           /* SCAN: rows of the page, 1 to SCAN_ROWS_MAX */
    uint32_t bytes_max;       /* SCAN: of the page; one row is always given */
    const struct dot *wanted; /* GET: dots the answer must know; a session has seen them */
    uint8_t wanted_count;     /* at most SESSION_ENTRIES_MAX */
    uint64_t hedge_us; /* GET, SCAN: an answer that takes longer is slow; 0: as for a failure */
    bool is_ordered;   /* GET: of a key with one order: who is behind is not sent what was read */
    uint64_t ballot;   /* GET: not 0: who answers promises it */
    bool is_awaited;   /* PUT: QUORUM_SPREAD always follows, and waits until the deadline */
};

/* A listing of one namespace. Slices are copied. */
struct quorum_list_request {
    uint64_t id; /* as above */
    instant deadline;
    struct slice ns, prefix, after; /* after: exclusive start, empty from the beginning */
    uint32_t limit;                 /* keys wanted, 1 to LIST_LIMIT_MAX */
    const uint64_t *peers;          /* id8 of everyone who holds a part, this peer as well */
    const bool *is_reachable;       /* one per peer */
    uint16_t peer_count;            /* at most LIST_PEERS_MAX */
    uint16_t may_miss;              /* so many may fail and every key still has R answers */
    /* Optional. Returns whether the answers of these peers give every key R answers, although more
     * than `may_miss` peers are missing. `context` is that of the quorum_config. */
    bool (*covers)(void *context, uint64_t id, const uint64_t *peers, unsigned count);
    uint8_t copies_min; /* peers that list a key so that it needs no other's word; see quorum_list.c
                           0: peers may leave nothing out */
    bool has_epochs;    /* the GC epochs of keys in doubt are compared */
    /* If not 0, a strong key is unsettled unless it is unlocked, and this many peers have its
     * latest revision. An unsettled key is listed even if it appears to be deleted. */
    uint8_t settled_min;
    /* If not 0, a key is unsettled if it has changed since this time. So is a strong key, unless
     * `final_min` peers have the same unlocked row; 0: it always is. */
    uint64_t at;
    uint8_t final_min;
    uint64_t wall_ms; /* what has expired by now is not listed */
    /* The listing ends with CONFLICT if it finds locks of transactions whose timestamps are below
     * `locks_until`, other than those in `ignored`. DONE names them in `object`. Both are arrays
     * of struct dot. */
    uint64_t locks_until;
    struct slice ignored;
    bool is_probe;  /* only the layout matters, so a recovering peer counts, with an empty page */
    bool is_lww;    /* of concurrent values only the newest counts */
    bool is_packed; /* DONE gives the rows as `object` as well */
    /* A truncated page without a live key is not skipped. Its only item is a tombstone. */
    bool may_end_dead;
};

enum quorum_output_kind {
    QUORUM_SEND_PUT,     /* send PUT_OBJ to `to`; id 0: a read repair, nobody waits for its ack */
    QUORUM_SEND_GET,     /* send GET_OBJ with `digest` to `to` */
    QUORUM_SEND_LIST,    /* send LIST to `to`, which may be this peer itself: then scan */
    QUORUM_SEND_SCAN,    /* send SCAN to `to`, as above */
    QUORUM_DONE,         /* the operation `id` is over */
    QUORUM_REPAIR_LOCAL, /* merge `object` into the local copy: a read showed that it is stale */
    QUORUM_SPREAD, /* a PUT this peer holds was told, and all owners have answered or had a second:
                      `roles` are those that do not hold it durably, as far as is known */
};

/* How a GET came by the dots that were wanted. */
enum quorum_search {
    QUORUM_AT_HAND,  /* nothing was wanted, or the first answers knew it */
    QUORUM_SEARCHED, /* more owners were asked than counting needs */
    QUORUM_NOWHERE,  /* every owner answered and none knows them: collected since */
};

/* What one owner did in an operation. Owners whose answer was not needed are not listed. */
struct quorum_role {
    uint64_t id8;
    bool is_answered; /* acknowledged or answered in time; else it failed, refused or was silent */
    enum status status; /* OK, or why not; UNREACHABLE: not asked; DEADLINE: silent */
    uint32_t took_us;   /* is_answered: since it was asked */
    bool is_fallback;
};

/* One key of a listing, merged from all who answered. */
struct quorum_item {
    struct slice key;
    uint32_t siblings;        /* concurrent values */
    struct crdt_value winner; /* without body */
    uint64_t next_expiry_ms;  /* the earliest expiry of its values, or UINT64_MAX */
    bool is_unsettled;        /* see quorum_list_request.settled_min */
};

struct quorum_output {
    enum quorum_output_kind kind;
    uint64_t id;
    uint64_t to;          /* SEND_* */
    bool is_fallback;     /* SEND_PUT: and it is none of the owners */
    bool is_new;          /* SEND_PUT: as the request said of that owner */
    instant deadline;     /* SEND_*: when the answer becomes useless */
    instant told;         /* SPREAD: when DONE was */
    uint64_t layout;      /* SEND_*, but of a LIST: only who acts under it may answer */
    struct slice ns, key; /* SEND_*, REPAIR_LOCAL, SPREAD */
    struct slice object;  /* SEND_PUT, REPAIR_LOCAL; DONE of a GET that is OK: merged, or empty;
                             of a SCAN: n x (row key length u16 | row key | length u32 | object),
                             of a packed LIST likewise, with keys and heads */
    struct blob *holder;  /* borrowed; DONE of a GET: it contains `object`, or is NULL */
    uint32_t gc; /* SEND_PUT, REPAIR_LOCAL, DONE: least number of all that is in `object` */
    struct hash16 digest;       /* SEND_GET: of the local copy, zero when missing */
    uint64_t ballot;            /* SEND_GET: to be promised; 0: none */
    struct slice prefix, after; /* SEND_LIST */
    struct slice keys;          /* SEND_LIST: not empty: exactly these, n x (length u16 | key) */
    uint64_t gone_ms;           /* SEND_LIST: rows in which nothing lives then may be left out */
    uint32_t limit;             /* SEND_LIST, SEND_SCAN */
    struct slice from, until;   /* SEND_SCAN */
    uint32_t bytes_max;         /* SEND_SCAN */

    /* DONE. OK: W durable acknowledgements, R answers, or a complete page. LAYOUT: owners disagree
     * about placement and the rest is not enough; try again. UNREACHABLE: too few owners are left.
     * DEADLINE: too few answered in time. SESSION_BEHIND: enough answered, and none of them knew
     * what was wanted, while an owner is silent. NO_SPACE, READ_ONLY, OVERLOAD: so many owners
     * refused for this reason. CONFLICT: owners have promised a
     * higher ballot. MEMORY: ours. */
    enum status status;
    enum outcome outcome; /* PUT that is not OK; else NONE */
    uint8_t lacking;      /* PUT: other owners that certainly did not acknowledge, and will not */
    /* Owners that answered, that had to (the larger set), all. Fallbacks are only in `roles`. */
    uint8_t acks, required, total;
    bool is_settled;           /* GET: quorums of both sets answered exactly `object` */
    enum quorum_search search; /* GET */
    uint8_t role_count;
    const struct quorum_role *roles;
    uint32_t item_count; /* LIST: keys in byte order; not empty while is_truncated. SCAN: rows */
    const struct quorum_item *items;
    const uint8_t *apart; /* SCAN: a bit per row: the owners that answered hold different states */
    bool is_truncated;    /* LIST: more keys may follow the last. SCAN: more rows behind `reach` */
    struct slice reach;   /* SCAN, truncated: the page is complete up to this row key */
    bool is_awaited;      /* SPREAD: as in the request; `acks` and `total` then count the owners */
};

typedef void quorum_emit(void *context, const struct quorum_output *output);

/* Why an owner is asked by a GET or SCAN. */
enum quorum_why {
    QUORUM_FIRST, /* it belongs to those that are needed */
    QUORUM_HEDGE, /* one of them is slow */
    QUORUM_RETRY  /* one of them failed, or was silent for long */
};
/* How the question of a GET to one owner ended. */
enum quorum_end {
    QUORUM_ANSWERED,
    QUORUM_FAILED,  /* its link broke, it was silent to the end, or it has too much to do */
    QUORUM_NEEDLESS /* the others sufficed before it answered */
};

struct quorum_config {
    uint32_t operations_max;
    quorum_emit *emit;
    /* May NULL be: whether one more owner may be asked; not called for all that follow one FIRST.
     * Refused, a HEDGE becomes a RETRY later, and without a RETRY the operation may fail. */
    bool (*may_ask)(void *context, enum quorum_why why);
    /* May NULL be: tells of every SEND_GET how it ended, and after how many microseconds. */
    void (*ended)(void *context, uint64_t to, enum quorum_end end, uint64_t took_us);
    void *context;
};

struct quorum;

/* quorum_new allocates everything but the objects in flight. NULL: no memory. */
struct quorum *quorum_new(const struct quorum_config *config);
/* quorum_delete frees it; operations in flight end without DONE. */
void quorum_delete(struct quorum *quorum);

/* quorum_required gives how many of a set of `count` owners must answer: 1, count/2 + 1 or count;
 * of an empty set none. */
uint8_t quorum_required(enum consistency consistency, uint8_t count);

/* quorum_is_possible tells whether enough owners of a PUT can be asked at all: what quorum_put
 * would refuse with UNREACHABLE is refused before anything is written. */
bool quorum_is_possible(const struct quorum_request *request);
/* quorum_put sends the new state to every reachable remote owner at once; the node commits its own
 * copy and reports quorum_stored. OK; UNREACHABLE: the quorum cannot be met, nothing was sent;
 * DEADLINE: it has passed, nothing was sent; OVERLOAD: operations_max are in flight; MEMORY. After
 * DONE the owners that have not answered are waited for up to a second in all: QUORUM_SPREAD.
 * Fallbacks are sent it when owners fail so that the rest is not enough, and one more each
 * max(10 ms, 1/8 of the time left). */
enum status quorum_put(struct quorum *quorum, instant now,
                       const struct quorum_request *request) MUST_USE;
/* quorum_get asks as many owners as are needed, in order, and others when one fails or is slow:
 * one after hedge_us, and one after each max(10 ms, 1/8 of the time left). The local copy counts if
 * it may. DONE can be emitted before the call returns. If the answers that count do not know what
 * is wanted, everybody else is asked too, and waited for until the deadline. OK; UNREACHABLE,
 * DEADLINE, OVERLOAD as above; MEMORY. */
enum status quorum_get(struct quorum *quorum, instant now,
                       const struct quorum_request *request) MUST_USE;
/* quorum_list asks all reachable peers and merges their pages. OK; UNREACHABLE: more than may_miss
 * peers are not reachable; DEADLINE; OVERLOAD: LISTS_MAX listings run; TOO_LARGE: more than
 * LIST_PEERS_MAX peers or LIST_LIMIT_MAX keys. At least one peer must always answer. */
enum status quorum_list(struct quorum *quorum, instant now,
                        const struct quorum_list_request *request) MUST_USE;

/* quorum_scan reads a page of rows with their objects, tombstones and all, each at R owners of both
 * sets; asked like quorum_get. OK; UNREACHABLE, DEADLINE as above; OVERLOAD: also SCANS_MAX scans
 * run. DONE: as above; also CORRUPT, TOO_LARGE: a row's copies cannot be merged. */
enum status quorum_scan(struct quorum *quorum, instant now,
                        const struct quorum_request *request) MUST_USE;

/* Answers. An id or a sender that is not waited for is ignored: stragglers are welcome.
 * quorum_stored: the local write of a PUT is durable (OK), certainly did not happen (NO_SPACE,
 * READ_ONLY, OVERLOAD, FULL, MEMORY, TOO_LARGE, BAD, LAYOUT, NOT_OWNER, NOT_READY, UNSUPPORTED,
 * CONFLICT), or
 * may have (everything else). */
void quorum_stored(struct quorum *quorum, instant now, uint64_t id, enum status status);
/* quorum_put_ack: `from` (id8) acknowledged durably or refused, read as above. */
void quorum_put_ack(struct quorum *quorum, instant now, uint64_t id, uint64_t from,
                    enum status status);

/* The answer of one owner to a question. */
struct quorum_answer {
    uint64_t from; /* id8 */
    enum status status;
    struct slice object; /* get_answer, OK: the owner's state */
    uint32_t gc;         /* and the number it was read under */
    struct slice items;  /* rows, OK: n x (key length u16 | key | length u32 | head) */
    bool is_last;        /* rows: nothing follows the last */
    bool has_passed;     /* rows: some were left out, in which nothing lives */
    struct slice epochs; /* rows, scanned: GC epochs, as in the message */
    uint64_t kept_ms;    /* scanned: as in the message */
    struct slice reach;  /* scanned, not the last: rows were read up to this one */
};

#define LIST_EPOCH_SIZE 5u  /* bytes of an entry in `epochs` of ROWS */
#define SCAN_EPOCH_SIZE 16u /* the same of SCANNED */

/* quorum_get_answer: OK with an object, NOT_MODIFIED when it equals the local copy, MISSING; any
 * other status is not counted. */
void quorum_get_answer(struct quorum *quorum, instant now, uint64_t id,
                       const struct quorum_answer *answer);
/* quorum_rows: OK with a page; any other status is not counted. */
void quorum_rows(struct quorum *quorum, instant now, uint64_t id,
                 const struct quorum_answer *answer);
/* quorum_scanned: OK with `items` n x (row key length u16 | row key | length u32 | object); any
 * other status is not counted. */
void quorum_scanned(struct quorum *quorum, instant now, uint64_t id,
                    const struct quorum_answer *answer);
/* quorum_peer_lost: the link to `id8` broke. What it has not answered failed; a PUT may be stored
 * there all the same. */
void quorum_peer_lost(struct quorum *quorum, instant now, uint64_t id8);
/* quorum_cancel forgets an operation without DONE: the client is gone. Harmless if unknown. */
void quorum_cancel(struct quorum *quorum, uint64_t id);

/* quorum_expire does what is due at `now`; quorum_deadline tells when to call it next. */
void quorum_expire(struct quorum *quorum, instant now);
instant quorum_deadline(const struct quorum *quorum);
/* quorum_count tells how many operations are in flight: DONE was not emitted. */
uint32_t quorum_count(const struct quorum *quorum);

#endif
