/* redis_program.h: the format of a program, in which the Redis front end sends commands, scripts
 * and EXEC blocks to the interpreter (docs/internals/scripts.md#programs).
 *
 * A program and its reply are both lists of records:
 *
 *   kind u8 | number u64 | size u32 | text
 *
 * A program is a PROGRAM_HEAD followed by units. A unit is one command, or a PROGRAM_BLOCK with its
 * commands. The interpreter runs the units in order, and may stop before any of them. The reply
 * covers the units that have run. */
#ifndef GOSSAMER_REDIS_PROGRAM_H
#define GOSSAMER_REDIS_PROGRAM_H

#include "bytes.h"
#include "value_type.h"

#define PROGRAM_SHA_SIZE 40u /* a script's SHA-1, in lower-case hex */

/* A "command" is a name and arguments, as redis_call_put encodes them. */
enum program_kind {
    PROGRAM_HEAD = 1, /* see struct program_head */
    PROGRAM_CALL,     /* `text` is a command. */
    /* `text` is a command whose name is a script's SHA-1. Its arguments are the name of a function
     * if there is one, KEYS and ARGV. `number` is the number of KEYS, with the EVAL_* flags. */
    PROGRAM_EVAL,
    /* `text` is a command that may wait afterwards, and `number` its ticket (txn.h), or 0. */
    PROGRAM_TAKE,
    /* `text` is for the client. In a program, it stands for a command that the front end has
     * answered. In a reply, `number` is 1 if it is the error of the preceding FAILED_CALL. */
    PROGRAM_REPLY,
    PROGRAM_BLOCK, /* Starts an EXEC block of `number` commands, at least one. */
    /* The next block runs only if the row named `text` has the revision `number`. */
    PROGRAM_WATCH,
    PROGRAM_SOURCE, /* `text` is a script's SHA-1 and its source, also for later programs. */
    /* The SCAN cursor `number` continues after the row name `text`, or is unknown if that is empty.
     * A reply has those that the program has returned. */
    PROGRAM_CURSOR,

    /* The other records of a reply. Each command that has run has one REPLY or PUBLISH. */

    /* `text` is a PUBLISH of a block. The front end runs it, and gives the client its reply. */
    PROGRAM_PUBLISH,
    /* `text` is a PUBLISH of the script whose REPLY comes next. The front end runs it. */
    PROGRAM_MESSAGE,
    PROGRAM_ABORTED, /* Replaces all replies of a block, because a watched key has changed. */
    PROGRAM_CALLS,   /* For INFO: scripts have called the command named `text`, `number` times. */
    /* For INFO: a script's call has failed, and was not even run if `number` is 1. `text` is
     * encoded like a command, and has the name of the called command and the error reply. */
    PROGRAM_FAILED_CALL,
    PROGRAM_TRACE, /* A script has called the command `text`, which took about `number` us. */
    PROGRAM_READ,  /* For client tracking: the row named `text` was read. */
    /* A TAKE has found nothing at the revision `number` of a key. `text` is encoded like a command,
     * and has the row name, and for a stream the reply of XLAST. */
    PROGRAM_EMPTY,
    PROGRAM_USED, /* A struct value_used. These records are appended after the commit. */

    /* The last record of the interpreter can be one of these reasons why the next unit has not run.
     */

    PROGRAM_NO_SOURCE, /* It needs a PROGRAM_SOURCE. */
    PROGRAM_NO_CURSOR, /* It needs the PROGRAM_CURSOR `number`. */
    PROGRAM_UNAUDITED, /* It deletes `number` keys, which the front end must audit first. */
    PROGRAM_DEFERRED,  /* It is a TAKE, and an earlier client waits for the row named `text`. */
    PROGRAM_DECLINED,  /* Its reply is too large for the sequencer. */
    PROGRAM_EXCEEDED,  /* One of its scripts has exceeded a limit. `text` is the error reply. */
};

#define EVAL_READ_ONLY (UINT64_C(1) << 32)
#define EVAL_FUNCTION (UINT64_C(1) << 33) /* the script is a library */
#define EVAL_ALLOWS_OOM (UINT64_C(1) << 34)

#define PROGRAM_RESP3 1u
#define PROGRAM_NO_PUBLISH 2u /* the client may not use channels */
#define PROGRAM_NO_READ 4u    /* its token lacks the scope `read` */
#define PROGRAM_FULL 8u       /* scripts may not begin to write with a command that has CMD_GROWS */
#define PROGRAM_TRACKED 16u   /* the client wants PROGRAM_READ */
#define PROGRAM_DEFERS 32u    /* a TAKE must not overtake a waiting client */
#define PROGRAM_HAS_SLEPT 64u /* for a TAKE, a key of another type counts as empty */
#define PROGRAM_NOLOOP 128u   /* the client wants PROGRAM_USED */

/* What the interpreter knows about the client. */
struct program_head {
    uint8_t flags;         /* PROGRAM_* bits */
    uint8_t database;      /* the number that SELECT has for the namespace, or UINT8_MAX */
    uint32_t deletes_max;  /* a unit that deletes so many keys is UNAUDITED */
    uint32_t trace_us;     /* a script's commands get a PROGRAM_TRACE if they take so long */
    struct slice prefix;   /* of all row names that the client may use */
    struct slice channels; /* the prefix that its channels have in the cluster */
};

struct program_record {
    enum program_kind kind;
    uint64_t number;
    struct slice text;
};

/* Appends a record. Returns false, and leaves `out` unchanged, if it does not fit. */
bool program_put(struct buffer *out, enum program_kind kind, uint64_t number, struct slice text);
/* The same for a record whose text is a command. */
bool program_put_command(struct buffer *out, enum program_kind kind, uint64_t number,
                         const struct slice *args, uint32_t count);
/* The same for a PROGRAM_HEAD, and for a PROGRAM_SOURCE. */
bool program_put_head(struct buffer *out, const struct program_head *head);
bool program_put_source(struct buffer *out, const char *sha, struct slice source);
/* These implement value_ops.wants_used and value_ops.put_used. */
bool program_wants_used(struct slice program);
void program_put_used(struct buffer *out, const struct value_used *used);
/* These implement value_ops.is_one_command and value_ops.take_reply. */
bool program_is_one_command(struct slice program, struct value_command *command);
struct slice program_take_one_reply(struct reader *in);
/* Returns false if a record is of another kind. */
bool program_read_used(const struct program_record *record, struct value_used *used);
/* Reads the next record. Returns false at the end, or if the bytes are malformed. */
bool program_take(struct reader *in, struct program_record *record);
bool program_take_head(struct reader *in, struct program_head *head);

#endif
