/* edit.h: the format of an atomic change to one strong key. A change is a list of steps, and its
 * result is a list of answers. A single command such as INCR is one step, and MULTI has a step for
 * each command. The key's proposer runs the steps through the value type (value_type.h). */
#ifndef GOSSAMER_EDIT_H
#define GOSSAMER_EDIT_H

#include "bytes.h"

/* The numbers are on the wire. GET, SET and IF_TEXT work on plain values. */
enum edit_kind {
    EDIT_GET = 1,    /* Answers with the value, or NOTHING. */
    EDIT_SET = 2,    /* Sets the value to `text`. With TTL it expires after `number` ms. */
    EDIT_DELETE = 3, /* Answers 1, or 0 if absent. With TTL the tombstone stays `number` ms. */
    /* Conditions. A false one answers STOP, and the remaining steps are skipped. */
    EDIT_IF_TEXT = 4,     /* The value equals `text`. */
    EDIT_IF_EXISTS = 5,   /* The key exists. With NX: it does not. */
    EDIT_IF_REVISION = 6, /* The key's revision is `number`; 0 if it was never written. */
    /* Commands of the value type. The answer is the text of their reply. */
    EDIT_CALL = 7, /* Runs the command `text`. Unless 0, `number` seeds its random choices. */
    /* Answers with an edit_value. It has no body with NX, or if the revision is `number`. */
    EDIT_EXPORT = 8,
    EDIT_ROLLBACK = 9, /* Discards the changes so far, and keeps their answers. */
    EDIT_CLOCK = 10,   /* Sets the wall clock and the random seed to `number` ms. */
    /* A condition: the previous command replied `text`, or with NX anything but an error. If it is
     * false, the changes so far are discarded. */
    EDIT_IF_REPLY = 11,
    /* Sets the metadata (op.h) of an existing value to `text`. */
    EDIT_META = 12,
    /* Removes the parts of the value that have expired. Answers with value_ops.next_expiry. */
    EDIT_EXPIRE = 13,
    EDIT_IMPORT = 14, /* Replaces the value by the edit_value `text`, which has no chunks. */
    EDIT_KINDS = 15,
};

#define EDIT_HOLD_MS 60000u /* for which WATCH keeps the tombstone of an absent key */

#define EDIT_NUMBER_AT 3 /* offset of the number in an encoded step */
#define EDIT_FLAGS_AT 2  /* offset of the following flags */
#define EDIT_QUIET 1u    /* omit the answer */
#define EDIT_NX 2u
#define EDIT_TTL 4u
#define EDIT_RESP3 8u /* reply in RESP3 */
/* With EDIT_IF_REPLY: a status or a score matches `text` of any type that has the same value. */
#define EDIT_BY_VALUE 16u
/* With EDIT_CALL: `number` is the keyspace event (listen.h) to report in place of the command's
 * own. */
#define EDIT_EVENT 32u
#define EDIT_EXPIRY 64u     /* EDIT_META also sets the expiry to `number`; 0: none */
#define EDIT_TOMBSTONE 128u /* EDIT_META of an absent key writes a tombstone with that metadata */
/* With a condition as the first step: the steps come from files.h, and may change a manifest. */
#define EDIT_OF_FILE 64u

struct edit_step {
    enum edit_kind kind;
    unsigned flags;
    int64_t number;
    struct slice text;
};

enum edit_answer_kind {
    ANSWER_NOTHING,
    ANSWER_NUMBER,
    ANSWER_TEXT,
    ANSWER_STOP, /* a condition is false */
    ANSWER_KINDS,
};
struct edit_answer {
    enum edit_answer_kind kind;
    int64_t number;
    struct slice text;
};

/* A key as EDIT_EXPORT describes it. */
struct edit_value {
    uint64_t revision;
    uint8_t kind;  /* enum crdt_kind, or 0 if the key has no value */
    bool has_body; /* the following fields are present */
    uint64_t expires;
    struct slice meta, body;
};
#define EDIT_VALUE_SIZE 20u /* bytes of an encoded one without `meta` and `body` */

#define EDIT_STEP_SIZE 15 /* bytes of an encoded step without its text */
#define EDIT_ANSWER_SIZE 9

/* edit_put appends a step. edit_take reads the next one; stop when reader_left is 0 or is_bad. */
void edit_put(struct writer *out, const struct edit_step *step);
struct edit_step edit_take(struct reader *in);
/* edit_append appends a step to a buffer. False: the buffer is full, and unchanged. */
bool edit_append(struct buffer *steps, const struct edit_step *step);
/* edit_put_answer and edit_take_answer do the same with answers. */
void edit_put_answer(struct writer *out, const struct edit_answer *answer);
struct edit_answer edit_take_answer(struct reader *in);
/* edit_put_value encodes a key. edit_take_value decodes one, or returns false. */
void edit_put_value(struct writer *out, const struct edit_value *value);
bool edit_take_value(struct slice bytes, struct edit_value *value);

#endif
