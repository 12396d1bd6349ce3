/* quorum_room.h: what the files of this room share. */
#ifndef GOSSAMER_QUORUM_ROOM_H
#define GOSSAMER_QUORUM_ROOM_H

#include "blob.h"
#include "heap.h"
#include "list.h"
#include "pool.h"
#include "quorum.h"
#include "store.h"

enum quorum_kind { QUORUM_PUT, QUORUM_GET, QUORUM_LIST, QUORUM_SCAN };

/*   IDLE --asked--> ASKED --OK--> ANSWERED
 *    |                |---certainly nothing---> REFUSED
 *    '--cannot be-----'---anything else-------> FAILED
 */
enum quorum_state {
    PART_IDLE,     /* not asked, could be */
    PART_ASKED,    /* an answer may come */
    PART_ANSWERED, /* counts */
    PART_REFUSED,  /* does not count, and a write certainly is not there */
    PART_FAILED,   /* does not count; a write may be there */
};

/* One owner in a PUT or GET. */
struct quorum_part {
    struct quorum_owner owner;
    enum quorum_state state;
    enum status status;   /* ANSWERED: OK; REFUSED, FAILED: why */
    struct hash16 digest; /* GET, ANSWERED: what the owner holds */
    uint32_t gc;          /* GET with a ballot, ANSWERED: the owner's GC epoch */
    bool is_blank;        /* same: the owner has accepted no version */
    instant asked;        /* not of a SCAN */
    uint32_t took_us;     /* from then to its end */
};

/* One peer in a LIST, or one owner in a SCAN; there its state stands in quorum_part. */
struct quorum_page {
    uint64_t id8;
    enum quorum_state state;
    enum status status;
    bool is_head;        /* objects in it are heads */
    bool is_last;        /* nothing follows its last row */
    bool has_passed;     /* LIST: rows in which nothing lives were left out */
    struct blob *bytes;  /* rows, checked; NULL until it came */
    uint32_t row_count;  /* SCAN */
    uint32_t gc;         /* the peer's GC epoch for the key that is being merged */
    struct blob *epochs; /* as in the answer; LIST: the one about keys in doubt */
    size_t rows_size;    /* bytes of them; a SCAN's last key may stand behind */
    struct slice last;   /* rows were read up to this key, into bytes; empty: no rows */
    /* While pages are merged: what is left, and the row at the front. */
    struct reader rest;
    struct slice key, object;
    bool has_row;
};

struct quorum_listing {
    uint32_t limit;
    uint32_t ask; /* rows of one peer's page: more than `limit` while all were gone */
    uint16_t may_miss, peer_count;
    bool (*covers)(void *context, uint64_t id, const uint64_t *peers, unsigned count);
    instant began;
    instant grace_end;    /* until then stragglers are awaited; 0: the answers are not enough yet */
    uint64_t locks_until; /* as in the request */
    struct buffer holders; /* the ignored transactions, followed by those that were found */
    size_t ignored_size;
    bool is_locked;               /* one was found */
    uint8_t settled_min;          /* as in the request */
    uint8_t copies_min;           /* of a key that peers with has_passed are not asked about */
    bool is_checking, is_checked; /* the peers are asked about `doubts`; they have replied */
    struct buffer doubts;         /* n x (length u16 | key), ascending */
    bool has_epochs;              /* as in the request, like the next two */
    uint64_t at;
    uint8_t final_min;
    struct quorum_page *outdated;     /* the merge has stopped at a row of this page */
    uint64_t wall_ms;                 /* values expired by now are not listed */
    bool is_probe;                    /* as in the request */
    bool is_lww;                      /* of concurrent values only the newest counts */
    bool is_packed;                   /* rows are wanted as they would be told to a peer */
    bool may_end_dead;                /* as in the request */
    uint16_t prefix_size, after_size; /* bytes */
    uint8_t prefix[KEY_SIZE_MAX];
    uint8_t after[KEY_SIZE_MAX];
    struct quorum_page pages[LIST_PEERS_MAX];
};

struct quorum_scanning {
    uint32_t limit, bytes_max;
    uint16_t from_size, until_size; /* bytes */
    bool is_truncated;
    uint32_t row_count;
    struct slice reach;                   /* DONE, truncated: rows are complete up to this key */
    uint8_t apart[SCAN_ROWS_MAX / 8 + 1]; /* a bit per row: owners hold different states of it */
    uint8_t from[STORE_KEY_SIZE_MAX + 1];
    uint8_t until[STORE_KEY_SIZE_MAX + 1];
    struct quorum_page pages[SET_MAX]; /* beside the parts of the operation */
};

/* One operation in flight. */
struct quorum_op {
    struct heap_node timer; /* the earlier of deadline and hedge */
    struct list in_bucket;  /* by id */
    struct list in_active;  /* all of them, oldest first; or those that linger */
    enum quorum_kind kind;
    uint64_t id;
    instant deadline;
    instant sent; /* PUT */
    instant told; /* PUT that lingers: when DONE was emitted */
    bool is_told, is_awaited;
    instant hedge;     /* when the next owner, or of a PUT fallback, is asked too */
    uint64_t hedge_us; /* same: the first time; 0: it has been */
    bool is_begun;     /* same: owners were asked */
    uint8_t base_required, target_required; /* PUT, GET, SCAN */
    uint8_t base_count, target_count;       /* sizes of both sets */
    uint8_t part_count;
    uint64_t layout;    /* of the request */
    uint32_t gc;        /* GET: the GC epoch under which `merged` may be sent */
    uint32_t newest_gc; /* GET: the newest GC epoch of the copies in `merged` */
    uint8_t ns_size;
    uint16_t key_size;
    struct quorum_part parts[SET_MAX];
    /* GET: everything read so far; NULL is the empty object. SCAN: rows. PUT: what fallbacks get */
    struct blob *merged;
    struct hash16 merged_digest;
    struct hash16 local_digest;       /* GET: of the local copy */
    struct blob *wanted;              /* GET: dots the answer must know, NULL: any will do */
    bool is_covered;                  /* GET: `merged` knows them */
    bool is_ordered;                  /* GET: as in the request */
    uint64_t ballot;                  /* same */
    enum quorum_search search;        /* GET */
    struct quorum_listing *listing;   /* LIST, owned */
    struct quorum_scanning *scanning; /* SCAN, owned */
    uint8_t *ns, *key;                /* its place in `names` */
};

struct quorum {
    struct quorum_config config;
    struct pool operations; /* struct quorum_op */
    uint8_t *names;         /* owned; room for ns and key of each, which nobody clears */
    struct pool listings;   /* struct quorum_listing */
    struct pool scannings;  /* struct quorum_scanning */
    struct heap timers;
    struct list *buckets; /* owned; hash table by id */
    uint32_t bucket_mask; /* buckets - 1, a power of two less one */
    struct list active;
    struct list lingering; /* PUTs that were told, some owners have not answered */
    uint32_t lingering_count;
    size_t list_bytes;         /* held by pages of all listings and scans */
    struct quorum_item *items; /* owned; LIST_LIMIT_MAX of them */
    struct buffer packed;      /* rows of a packed LIST */
    struct crdt_object a, b;   /* scratch */
};

/* quorum_op_take puts a new operation in flight, or returns NULL when all are taken. */
struct quorum_op *quorum_op_take(struct quorum *quorum, enum quorum_kind kind, uint64_t id,
                                 instant deadline);
/* quorum_op_unlink makes an operation unknown: no answer finds it, no timer fires. */
void quorum_op_unlink(struct quorum *quorum, struct quorum_op *op);
/* quorum_op_free gives back what an unlinked operation held. */
void quorum_op_free(struct quorum *quorum, struct quorum_op *op);
/* quorum_op_find returns the operation of this id and kind, or NULL. */
struct quorum_op *quorum_op_find(const struct quorum *quorum, enum quorum_kind kind, uint64_t id);
/* quorum_timer_set lets the timer fire at the deadline or the hedge. */
void quorum_timer_set(struct quorum *quorum, struct quorum_op *op);

/* quorum_op_fill copies owners, required numbers and names of a request into a PUT or GET. */
void quorum_op_fill(struct quorum_op *op, const struct quorum_request *request);
/* quorum_request_is_possible tells whether enough owners can be asked at all; an owner that is
 * `is_self` counts if `is_local`. */
bool quorum_request_is_possible(const struct quorum_request *request, bool is_local);
/* quorum_part_find returns the part of a peer that is ASKED, or NULL. */
struct quorum_part *quorum_part_find(struct quorum_op *op, uint64_t id8);
/* quorum_part_end notes how the question to an owner ended: OK is ANSWERED, a status that promises
 * that nothing was stored REFUSED, anything else FAILED. */
void quorum_part_end(struct quorum_part *part, instant now, enum status status);
/* quorum_op_reach counts parts of one set whose state is in `states` (1u << state); fallbacks only
 * if that of this peer's own part is. */
uint8_t quorum_op_reach(const struct quorum_op *op, bool is_target, unsigned states);
/* quorum_op_suffices tells whether parts in `states` are enough for both sets. */
bool quorum_op_suffices(const struct quorum_op *op, unsigned states);
/* quorum_op_failure tells why an operation that cannot succeed failed. */
enum status quorum_op_failure(const struct quorum_op *op);
/* quorum_op_tell emits DONE of a PUT or GET that is unlinked. */
void quorum_op_tell(struct quorum *quorum, const struct quorum_op *op, enum status status,
                    enum outcome outcome);

/* quorum_ask asks owners of a set that is short until what is asked and answered could be enough,
 * and sets the hedge, as quorum_ask_hedge does alone. quorum_ask_slow is the hedge: one owner more.
 * False: none is left, and one disagrees about placement: asking again brings more than waiting. */
void quorum_ask(struct quorum *quorum, instant now, struct quorum_op *op);
void quorum_ask_hedge(struct quorum *quorum, instant now, struct quorum_op *op);
bool quorum_ask_slow(struct quorum *quorum, instant now, struct quorum_op *op);
/* quorum_put_send gives one fallback the state, quorum_get_send and quorum_scan_send ask an owner.
 */
void quorum_put_send(struct quorum *quorum, instant now, struct quorum_op *op,
                     struct quorum_part *part);
void quorum_get_send(struct quorum *quorum, instant now, struct quorum_op *op,
                     struct quorum_part *part);
void quorum_scan_send(struct quorum *quorum, struct quorum_op *op, struct quorum_part *part);
/* quorum_get_leave tells of the questions of a GET that nobody waits for any more. */
void quorum_get_leave(struct quorum *quorum, instant now, const struct quorum_op *op,
                      enum quorum_end end);
/* quorum_get_is_settled tells whether quorums of both sets hold exactly what was merged. */
bool quorum_get_is_settled(const struct quorum_op *op);

/* What happens when the timer fires, and when the peer of a link is lost. */
void quorum_put_expire(struct quorum *quorum, instant now, struct quorum_op *op);
void quorum_get_expire(struct quorum *quorum, instant now, struct quorum_op *op);
void quorum_list_expire(struct quorum *quorum, instant now, struct quorum_op *op);
void quorum_scan_expire(struct quorum *quorum, instant now, struct quorum_op *op);
void quorum_put_lost(struct quorum *quorum, instant now, struct quorum_op *op, uint64_t id8);
/* quorum_put_end ends the waiting for stragglers: SPREAD, and the operation is free. */
void quorum_put_end(struct quorum *quorum, struct quorum_op *op);
void quorum_get_lost(struct quorum *quorum, instant now, struct quorum_op *op, uint64_t id8);
void quorum_list_lost(struct quorum *quorum, instant now, struct quorum_op *op, uint64_t id8);
void quorum_scan_lost(struct quorum *quorum, instant now, struct quorum_op *op, uint64_t id8);

/* Pages of a LIST or a SCAN (quorum_pages.c). quorum_pages_drop gives back their bytes. */
void quorum_pages_drop(struct quorum *quorum, struct quorum_page *pages, unsigned count);
/* quorum_page_keep copies the rows of an answer that is checked; it was read up to `last`. OK;
 * OVERLOAD: LIST_BYTES_MAX are held; MEMORY. */
enum status quorum_page_keep(struct quorum *quorum, struct quorum_page *page,
                             const struct quorum_answer *answer, struct slice last) MUST_USE;
/* quorum_page_add puts more rows that are checked among those of a page; of two with the same key
 * the new one stays. OK; OVERLOAD, MEMORY as above. */
enum status quorum_page_add(struct quorum *quorum, struct quorum_page *page,
                            struct slice items) MUST_USE;
/* quorum_pages_bound gives the smallest end of the pages that end early; false: none does. */
bool quorum_pages_bound(const struct quorum_page *pages, unsigned count, struct slice *bound);
/* quorum_pages_rewind puts every page at its first row behind `after`. */
void quorum_pages_rewind(struct quorum_page *pages, unsigned count, struct slice after);
/* quorum_pages_first gives the smallest key at the front of a page; false: none is left. */
bool quorum_pages_first(const struct quorum_page *pages, unsigned count, struct slice *key);
/* quorum_pages_merge joins the objects of `key` in all pages in scratch `a` and steps behind them.
 * OK, or why one of them is left out. */
enum status quorum_pages_merge(struct quorum *quorum, struct quorum_page *pages, unsigned count,
                               struct slice key);
/* Steps to the next row of a page. */
void quorum_page_next(struct quorum_page *page);
/* Returns a page whose row `key` may hold a deleted value, or NULL. Such a page has an older GC
 * epoch than another, and a value that the pages with the newest epoch do not know. */
struct quorum_page *quorum_pages_outdated(struct quorum *quorum, struct quorum_page *pages,
                                          unsigned count, struct slice key);

/* --- quorum_doubt.c */

#define LIST_DOUBTS_MAX 65536u /* bytes of keys asked about at once */

/* A position among the keys in doubt. */
struct quorum_asked {
    struct reader keys;
    struct slice key;
    size_t count; /* of the keys up to `key` */
};

/* Returns whether so few peers list the next key that another peer may know it to be deleted. */
bool quorum_doubt_is_rare(const struct quorum_listing *listing, struct slice key);
/* Returns whether the copies of the next key differ. A sibling may then be a deleted value. */
bool quorum_doubt_is_mixed(const struct quorum_listing *listing, struct slice key);
/* Adds a key to those in doubt. False: the page ends before it. */
bool quorum_doubt_add(struct quorum_listing *listing, struct slice key);
/* Returns whether the peers were asked about `key`, and if so gives each page the epoch that its
 * peer reported. Keys must be passed in ascending order. */
bool quorum_doubt_was_asked(struct quorum_listing *listing, struct quorum_asked *asked,
                            struct slice key);

#endif
