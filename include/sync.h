/* sync.h: do our copies match, and what is missing? Fingerprints of every partition, kept up by
 * the committer's reports, and pull rounds that fetch what another owner has and we lack
 * (docs/internals/repair.md#anti-entropy; the idea is Merkle anti-entropy as in Dynamo, DeCandia et
 * al. 2007, section 4.7, with a tree of sums in place of one of hashes). A round costs what
 * differs, and it only pulls; the other side pulls in rounds of its own. */
#ifndef GOSSAMER_SYNC_H
#define GOSSAMER_SYNC_H

#include "bounds.h"
#include "bytes.h"
#include "message.h"
#include "status.h"
#include "types.h"

/* One row of a partition as the comparison sees it. */
struct sync_row {
    struct slice key; /* OBJ row key */
    struct hash16 fingerprint;
};

/* The digest of a partition. The position of a row is the hash prefix of its key, as a number. */
struct sync_sum {
    struct hash16 sum;      /* of the rows' fingerprints, modulo 2^128, big-endian */
    struct hash16 weighted; /* the same of each fingerprint times its position (sync_locate.c) */
    uint32_t count;         /* rows */
};

/* Returns the position of an OBJ row key. */
uint64_t sync_position(struct slice row_key);

/* Rows of one partition in key order, as far as they were read. */
struct sync_page {
    enum status status; /* OK, or why there are none */
    const struct sync_row *rows;
    uint32_t count;
    bool is_last; /* none follow */
};

enum sync_output_kind {
    SYNC_SEND,   /* send `message` to peer `to` over a link; slices live for the call */
    SYNC_LIST,   /* list rows of `partition` behind row key `after`; answer: sync_listed(token) */
    SYNC_GIVE,   /* send the objects of `keys` (packed as AE_FETCH) to `peer` as AE_ITEMS of `round`
                    and question `token`: every key, with an empty object if there is none to send
                    now; or no message at all */
    SYNC_MERGE,  /* merge `items` (packed as AE_ITEMS) into the store; answer: sync_merged(token) */
    SYNC_PULLED, /* we durably hold all that `peer` held of `partition` at some time after `layout`
                    was known to both: what a new owner and one in recovery count */
    SYNC_GIVEN,  /* `peer` tells that it holds all that we held of `partition` under `layout` */
    SYNC_LAYOUT, /* `peer` knows another layout: compare tables with it */
    SYNC_BALLOT, /* `peer` holds `partition` under another number than we: `items` is its
                      ballot,   empty: none. The partition is not pulled now */
    SYNC_ROUND_DONE, /* a round of ours ended with `status`; `differed` partitions, `rows` taken */
};

struct sync_output {
    enum sync_output_kind kind;
    uint64_t peer; /* id8 of the other side */
    const struct message *message;
    uint32_t token, round;
    uint16_t partition;
    struct slice after, until; /* SYNC_LIST: no row after `until` is needed, unless it is empty */
    struct slice keys, items;  /* SYNC_GIVE, SYNC_MERGE */
    bool is_bulk;    /* SYNC_LIST: SYNC_FETCH_MAX rows are enough, and will be given at once */
    bool is_partial; /* SYNC_GIVE: the field of AE_ITEMS */
    bool is_taken;   /* SYNC_PULLED, SYNC_ROUND_DONE: of sync_take */
    uint32_t gc;     /* SYNC_MERGE: the number the rows were read under */
    uint64_t layout;
    enum status status;
    uint32_t compared, differed, rows; /* SYNC_ROUND_DONE */
};

struct sync_config {
    uint32_t partitions;          /* numbers of partitions there may ever be */
    uint32_t rounds_max;          /* our own pull rounds at once; at most 4 */
    uint32_t serves_max;          /* rounds of others served at once */
    uint8_t seed[HASH_SEED_SIZE]; /* for the super-root */
    uint64_t round_timeout_us;    /* a round without progress for so long ends with DEADLINE */
    /* Receives outputs; must not call back into sync. */
    void (*emit)(void *context, const struct sync_output *output);
    /* Tells whether `partition` is held both here and by `peer` under the present layout (base or
     * target of either): the set over which both sides of a round compute the super-root. */
    bool (*is_shared)(void *context, uint64_t peer, uint16_t partition);
    /* Tells whether we hold rows of `partition` without owning it and have offered them to `peer`:
     * what a round of sync_take may pull from us. NULL: never. */
    bool (*is_offered)(void *context, uint64_t peer, uint16_t partition);
    void *context;
};

struct sync;
/* sync_new allocates the fingerprint table (36 bytes a partition) and the rounds. NULL: no memory.
 */
struct sync *sync_new(const struct sync_config *config);
void sync_delete(struct sync *sync);

/* sync_use tells how many of the partitions are compared, from the first; all, until it is called.
 * Part of the layout: both sides of a round know the same, so rounds under an older one have to end
 * (sync_relayout). */
void sync_use(struct sync *sync, uint32_t partitions);

/* sync_change replaces one row's fingerprint in its partition's sum: `before` all zero for a new
 * row, `after` all zero for a dropped one. Called when a commit is reported. */
void sync_change(struct sync *sync, uint32_t partition, uint64_t position,
                 const struct hash16 *before, const struct hash16 *after);
/* sync_reset forgets all fingerprints: the store was reopened and will be counted again. Running
 * rounds end with CLOSED. */
void sync_reset(struct sync *sync);
/* sync_fingerprint returns the sum over a partition and how many rows are in it. */
struct hash16 sync_fingerprint(const struct sync *sync, uint32_t partition, uint32_t *count);

/* --- what may be forgotten (sync_stable.c, which tells the idea): per partition the number that
 * copies are stamped with, and how many rows hold nothing but tombstones. */

/* The ballot state of a partition at one peer: what it has voted for, and with whom. */
struct sync_ballot {
    uint32_t number;    /* 0: nothing was ever collected here */
    uint32_t confirmed; /* latest round this peer gave its vote to and did not hear to have failed;
                           at most `number` */
    uint64_t stamp;     /* of that vote: every value that was dropped by then is older */
    uint32_t begun; /* wall clock / SYNC_BEGUN_MS at which owners were given up before the rest had
                       what they held; 0: never (node_gc_anew.c) */
    uint8_t count;
    struct {
        uint64_t id8;
        uint32_t since; /* it took part in every round after this one */
    } owners[REPLICAS_MAX];
};
#define SYNC_BEGUN_MS 1024
#define SYNC_BALLOT_SIZE_MAX (17 + 12 * (REPLICAS_MAX + 1))

/* What follows from the ballot of another owner for ours. */
enum sync_verdict {
    SYNC_LEVEL,  /* the same number */
    SYNC_AHEAD,  /* ours is larger: it should hear ours */
    SYNC_RAISE,  /* ours may be raised to theirs: no drop that they know of concerns our rows */
    SYNC_BEHIND, /* rows of ours may be dropped by them: ours go before the number rises */
};

/* sync_ballot returns what this peer has of a partition; sync_ballot_set replaces it. The
 * number counts in the comparison with others. */
const struct sync_ballot *sync_ballot(const struct sync *sync, uint32_t partition);
/* sync_number returns the number of a ballot alone. */
uint32_t sync_number(const struct sync *sync, uint32_t partition);
/* sync_outdate records that another owner has GC epoch `number`, which this peer cannot adopt yet.
 * sync_is_outdated returns true until it has. */
void sync_outdate(struct sync *sync, uint32_t partition, uint32_t number);
bool sync_is_outdated(const struct sync *sync, uint32_t partition);
/* sync_has_outdated returns whether that is true of any partition. */
bool sync_has_outdated(const struct sync *sync);
void sync_ballot_set(struct sync *sync, uint32_t partition, const struct sync_ballot *ballot);
/* sync_ballot_judge compares; `self` is our id8, `is_continuous` false for a peer in recovery. */
enum sync_verdict sync_ballot_judge(const struct sync_ballot *ours,
                                    const struct sync_ballot *theirs, uint64_t self,
                                    bool is_continuous);
/* sync_ballot_next returns the epoch of the next round with these owners (at most REPLICAS_MAX).
 * New owners skip a block of epochs for each `forgotten` peer, which may have voted in it. */
uint32_t sync_ballot_next(const struct sync_ballot *ballot, const uint64_t *owners, unsigned count,
                          uint32_t forgotten);
/* sync_ballot_promise is `ballot` after a round `number`, above its own, with these owners. */
struct sync_ballot sync_ballot_promise(const struct sync_ballot *ballot, uint32_t number,
                                       const uint64_t *owners, unsigned count);
/* sync_ballot_knows tells whether a peer took part in the last round. */
bool sync_ballot_knows(const struct sync_ballot *ballot, uint64_t id8);
/* sync_ballot_write appends at most SYNC_BALLOT_SIZE_MAX bytes; sync_ballot_read takes them
 * apart: false for damage. No bytes are the ballot of a partition without rounds. */
void sync_ballot_write(const struct sync_ballot *ballot, struct writer *out);
bool sync_ballot_read(struct slice bytes, struct sync_ballot *ballot);

/* sync_dead_add counts rows of a partition with nothing live in them; sync_dead tells how many,
 * sync_dead_total of all partitions. Forgotten by sync_reset. */
void sync_dead_add(struct sync *sync, uint32_t partition, int change);
uint32_t sync_dead(const struct sync *sync, uint32_t partition);
uint64_t sync_dead_total(const struct sync *sync);

/* --- rounds */
/* sync_count_begin begins to count the rows of one partition anew, sync_count_change puts a row
 * into the count or changes one that is in it (as sync_change), and sync_count_end lets the count
 * take the place of the partition's sum. One at a time. */
void sync_count_begin(struct sync *sync);
void sync_count_change(struct sync *sync, uint64_t position, const struct hash16 *before,
                       const struct hash16 *after);
void sync_count_end(struct sync *sync, uint32_t partition);
/* sync_sum_get returns the digest of a partition's rows, and sync_sum_put restores it. */
struct sync_sum sync_sum_get(const struct sync *sync, uint32_t partition);
void sync_sum_put(struct sync *sync, uint32_t partition, const struct sync_sum *sum);
/* sync_partition_hash is equal at two peers if they have the same rows and GC epoch there. */
uint64_t sync_partition_hash(const struct sync *sync, uint32_t partition);

/* sync_pull begins a round with `peer` under `layout`: over all partitions shared with it. OK;
 * BUSY when one with this peer runs already; FULL when rounds_max run. */
enum status sync_pull(struct sync *sync, instant now, uint64_t peer, uint64_t layout) MUST_USE;
/* What a former owner offers. */
struct sync_taking {
    uint64_t peer, layout;
    const uint16_t *partitions; /* ascending */
    uint32_t count;
};
/* sync_take begins a round that pulls partitions from a peer that is no owner of them (any more):
 * no tree is descended, each of them is compared row by row. SYNC_PULLED tells which of them are
 * held here durably; the peer hears nothing. OK; BUSY, FULL as sync_pull. */
enum status sync_take(struct sync *sync, instant now, const struct sync_taking *taking) MUST_USE;
/* sync_digest is what a round with `peer` under `layout` would compare first, in one number: as
 * long as both sides get the same, it would find nothing. */
uint64_t sync_digest(struct sync *sync, uint64_t peer, uint64_t layout);
/* sync_version is another number whenever sums may have changed: while it stays the same, so does
 * sync_digest of a peer and layout. */
uint64_t sync_version(const struct sync *sync);
/* sync_is_pulling tells whether a round of sync_pull runs. */
bool sync_is_pulling(const struct sync *sync);
/* sync_is_serving tells whether `peer` pulls from us: by what it still lacks our sums differ. */
bool sync_is_serving(const struct sync *sync, uint64_t peer);
/* sync_rate bounds the rows that are asked for, over all rounds of ours: bytes a second (0: none,
 * rounds find out what differs and wait; UINT64_MAX, as it is made: no bound); and after rows came
 * none are asked for `rest` times as long as they took, 0 without clients. What was begun goes on.
 */
void sync_rate(struct sync *sync, uint64_t rate, uint64_t rest);
/* sync_relayout ends all rounds under another layout than `layout`, ours and those served. */
void sync_relayout(struct sync *sync, uint64_t layout);
/* sync_receive handles AE_ROOT, AE_DIFF, AE_NODES, AE_LEAF_GET, AE_LEAF, AE_FETCH, AE_ITEMS,
 * AE_DONE from an authenticated peer. `layout` is our present one. Anything malformed or unexpected
 * is dropped. */
void sync_receive(struct sync *sync, instant now, uint64_t peer, uint64_t layout,
                  const struct message *message);
/* sync_listed answers SYNC_LIST; `page` lives for the call. A status other than OK costs the
 * partition, or is told to the asker. */
void sync_listed(struct sync *sync, instant now, uint32_t token, const struct sync_page *page);
/* sync_merged answers SYNC_MERGE: every row is durable (OK), or not. */
void sync_merged(struct sync *sync, instant now, uint32_t token, enum status status);
/* sync_rows_gone says that rows of the partition went here without a vote of the other owners.
 * Rounds that run may have compared them: neither we nor who is asked takes it for pulled. */
void sync_rows_gone(struct sync *sync, uint32_t partition);
/* sync_peer_lost ends all rounds with a peer whose link broke. */
void sync_peer_lost(struct sync *sync, uint64_t peer);
/* sync_expire ends rounds without progress. */
void sync_expire(struct sync *sync, instant now);
/* sync_deadline tells when sync_expire is next due. */
instant sync_deadline(const struct sync *sync);

#endif
