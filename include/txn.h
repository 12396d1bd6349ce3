/* txn.h: a transaction over several keys with one order, in the words that clients and owners
 * share: what is asked of each key, and what each has answered. How it is made one change is told
 * in docs/internals/transactions.md.
 *
 *   request   n x part
 *   reply     then u8 | n x answer        highest bit: an earlier try was made, without answers
 *
 * With op.kv.txn.is_drop, every part must delete its key. That is a deletion without a
 * record (node_txn_drop.c). It fails with CONFLICT if another client may have seen a part of it.
 *
 * Pure functions; slices point into the bytes they were read from. */
#ifndef GOSSAMER_TXN_H
#define GOSSAMER_TXN_H

#include "bytes.h"
#include "types.h"

#define TXN_PARTS_MAX 10000u /* keys of one: those who wait for it give it up after 3 s */

/* What is asked of a key. If all tests of all parts hold each key does `then`, else `other`. */
struct txn_part {
    struct slice ns, key;
    uint8_t type; /* enum update_kind: UPDATE_EDIT or UPDATE_TABLE */
    /* EDIT: steps as edit.h tells, the tests first. TABLE: a request as table.h tells, whose tests
     * and both lists of acts are this key's; `other` is empty. */
    struct slice then, other;
};

/* txn_part_put appends a part, txn_part_take reads the next one; false: there is none. */
void txn_part_put(struct writer *out, const struct txn_part *part);
bool txn_part_take(struct reader *in, struct txn_part *part);
/* txn_part_size returns how many bytes a part takes. */
size_t txn_part_size(const struct txn_part *part);
/* txn_count returns how many parts a request has; 0: it is none, or has too many. */
uint32_t txn_count(struct slice request);

/* A reply that is read answer by answer, in the order of the parts. */
struct txn_reply {
    bool is_then;     /* all tests held */
    bool is_repeated; /* the same request was made before; its answers are not known any more */
    struct reader in;
};
#define TXN_REPEATED 0x80u
/* txn_answer_put appends the answer of a key, txn_answer_take reads the next one. */
void txn_answer_put(struct writer *out, struct slice answer);
bool txn_reply_open(struct slice bytes, struct txn_reply *reply);
struct slice txn_answer_take(struct txn_reply *reply);

/* Transaction records and idempotency keys are stored in `_txn`, which has the cluster's number of
 * replicas, or in `_txn1` to `_txn7`, which have as many replicas as their names say. */
#define TXN_SPACE "_txn"
/* txn_is_record returns whether a namespace is one of these. */
bool txn_is_record(struct slice ns);
/* txn_record_space returns the one with 1 to 7 replicas, or `_txn` for 0. */
struct slice txn_record_space(uint8_t replicas);
/* txn_record_replicas is the inverse; it returns 0 for every other namespace. */
uint8_t txn_record_replicas(struct slice ns);

/* --- scripts over several keys, at the peer of their client (op.kv.txn). They are told what its
 * drafts of the keys say, and when they are over all that was read has to hold still. */
enum script_step {
    SCRIPT_NONE,
    /* Answers the steps of the first part, and changes nothing; the revision is that of the draft,
       which EDIT_IF_REVISION in front names from then on. Keys of further parts will be asked for
       soon. TOO_LARGE: its owner has to be asked instead. */
    SCRIPT_ASK,
    /* The same, as the first question of a script: others that have begun come to their end first,
       unless they have to wait for something. */
    SCRIPT_FIRST,
    /* All steps of all parts are made, or none of them where a draft has changed. The answer of a
       key is its revision at the owners u64, or nothing: nobody knows yet. */
    SCRIPT_END,
};

/* --- what the peer that makes a transaction asks of the owners of a key */

enum txn_step {
    TXN_TRY = 1, /* have the key, if nobody has it */
    TXN_TAKE,    /* have it, as soon as nobody has it any more */
    TXN_DO,      /* make the change, and let it go */
    TXN_LET,     /* let it go */
    TXN_LOOK,    /* answer as if it were done, as soon as nobody has the key; nothing is */
    /* of the transaction's record: */
    TXN_COMMIT, /* from now on it is made, `then` is what a TXN_DO of each key needs */
    TXN_ABORT,  /* from now on it is not; unless it is */
    /* No part of one: answer as soon as the key is not of the revision any more that `then` tests,
       or after `wall_ms`. `is_then`: and there is a value, which will be taken */
    TXN_WAIT,
    TXN_STEPS,
};
struct txn_ask {
    enum txn_step step;
    struct dot name;  /* of the transaction: that of no other */
    uint64_t wall_ms; /* when it is, for values that end */
    bool is_then;     /* DO: which side */
    uint8_t type;     /* as in a part; DO, TRY, TAKE */
    struct slice then, other;
};
#define TXN_ASK_SIZE 31u /* bytes of one beside its slices */

/* txn_ask_put spells a question; txn_ask_take reads it, false: it is none. */
void txn_ask_put(struct writer *out, const struct txn_ask *ask);
bool txn_ask_take(struct slice bytes, struct txn_ask *ask);

enum txn_told {
    /* then u8: its tests hold | why u8, why u8: status of each side if done | size u32, size u32:
       of its answer | where they do not hold: answers to the steps of a string up to the test |
       revision u64 */
    TOLD_TAKEN = 1,
    TOLD_BUSY,    /* TRY: another one has the key */
    TOLD_DONE,    /* DO: the answer */
    TOLD_SEEN,    /* LOOK: then u8: its tests hold | revision u64 | the answer */
    TOLD_OVER,    /* DO, LET: it does not have the key. COMMIT, ABORT: it was decided before, and
                     is over | u64: names up to this one are too old */
    TOLD_MADE,    /* COMMIT. ABORT: it is made, and this is what is left to do */
    TOLD_DROPPED, /* TAKE of a deletion without a record: locked and deleted | the answer */
};

#endif
