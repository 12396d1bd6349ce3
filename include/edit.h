/* edit.h: changes of one value that are made as one, in the words that clients and owners share: a
 * list of steps, and an answer to each (redis_edit.c). What Redis' clients ask of a key with one
 * order becomes such a list: INCR one step, a transaction as many as it has commands. */
#ifndef GOSSAMER_EDIT_H
#define GOSSAMER_EDIT_H

#include "bytes.h"

/* Numbers are on the wire. GET, SET and IF_TEXT are about a string. */
enum edit_kind {
    EDIT_GET = 1,    /* answers the value, or nothing */
    EDIT_SET = 2,    /* `text` takes its place; with AFTER it ends after `number` ms */
    EDIT_DELETE = 3, /* 1, or 0 where nothing was; with AFTER its tombstone stays `number` ms */
    /* Conditions: where one does not hold it answers STOP, and nothing behind it is done. */
    EDIT_IF_TEXT = 4,     /* it is `text` */
    EDIT_IF_THERE = 5,    /* there is one; with NX: there is none */
    EDIT_IF_REVISION = 6, /* it was last changed by this revision, 0: never */
    /* Redis' (redis.h). They answer the reply as a text: */
    EDIT_CALL = 7,   /* the command `text`; `number` seeds its random choices, unless it is 0 */
    EDIT_SCRIPT = 8, /* the script `text`; ELSE if it is about more than this key */
    EDIT_FORGET = 9, /* what was changed up to here is not: only the answers were wanted */
    EDIT_CLOCK = 10, /* from here on it is `number` wall ms, by which lots are drawn too */
    /* A condition: the command before it replied `text`; with NX: anything but an error. Else what
       was changed up to here is not. */
    EDIT_IF_SAID = 11,
    EDIT_KINDS = 12,
};

#define EDIT_HOLD_MS 60000u /* for which WATCH keeps the tombstone of an absent key */

#define EDIT_NUMBER_AT 3 /* where the number of a step begins */
#define EDIT_FLAGS_AT 2  /* byte of a step that has these: */
#define EDIT_QUIET 1u    /* nobody wants the answer */
#define EDIT_NX 2u
#define EDIT_AFTER 4u
#define EDIT_RESP3 8u /* the client speaks the newer protocol */
/* With EDIT_IF_SAID: a status or a score matches `text` of any type that has the same value. */
#define EDIT_BY_VALUE 16u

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
    ANSWER_STOP, /* a condition does not hold */
    ANSWER_ELSE, /* this owner alone cannot say */
    ANSWER_KINDS,
};
struct edit_answer {
    enum edit_answer_kind kind;
    int64_t number;
    struct slice text;
};

#define EDIT_STEP_SIZE 15 /* bytes of one beside its text */
#define EDIT_ANSWER_SIZE 9

/* edit_put appends a step, edit_take reads the next one: until reader_left is 0 or is_bad. */
void edit_put(struct writer *out, const struct edit_step *step);
struct edit_step edit_take(struct reader *in);
/* edit_put_answer and edit_take_answer do the same with answers. */
void edit_put_answer(struct writer *out, const struct edit_answer *answer);
struct edit_answer edit_take_answer(struct reader *in);

#endif
