/* redis_program.h: the format of a program, in which the Redis front end sends commands, scripts
 * and EXEC blocks to the sequencer of a `together` namespace (docs/internals/scripts.md#programs).
 *
 * A program and its reply are both lists of records:
 *
 *   kind u8 | number u64 | size u32 | text
 *
 * A program is a PROGRAM_HEAD followed by units. A unit is one command, or a PROGRAM_BLOCK with its
 * records. The sequencer runs the units in order, and may stop before any of them. The reply covers
 * the units that have run. The numbers of the kinds and flags are on the wire. */
#ifndef GOSSAMER_REDIS_PROGRAM_H
#define GOSSAMER_REDIS_PROGRAM_H

#include "bytes.h"

#define PROGRAM_SHA_SIZE 40u /* a script's SHA-1, in lower-case hex */

/* A "command" is a name and arguments, as redis_call_put encodes them. */
enum program_kind {
    /* `number` has the PROGRAM_* flags below, and `text` is the prefix of all permitted keys. */
    PROGRAM_HEAD = 1,
    /* `text` is a command. */
    PROGRAM_CALL = 2,
    /* `text` is a command whose name is a script's SHA-1. Its arguments are the `number` KEYS, and
     * then ARGV. */
    PROGRAM_EVAL = 3,
    PROGRAM_EVAL_RO = 4,
    /* `text` is a script's SHA-1 and its source, for the next record and for later programs. */
    PROGRAM_SOURCE = 5,
    /* Starts an EXEC block of `number` commands. Its PROGRAM_WATCH records come first. */
    PROGRAM_BLOCK = 6,
    /* The block runs only if the row named `text` has the revision `number`. */
    PROGRAM_WATCH = 7,
    /* `text` is a blocking pop or move. It is declined unless it gets an element at once, without
     * overtaking a waiting client. */
    PROGRAM_TAKE = 8,
    /* Like PROGRAM_EVAL, but the script is a library, and the first argument names its function. */
    PROGRAM_FCALL = 9,
    PROGRAM_FCALL_RO = 10,

    /* The records of a reply. Each command that has run has one REPLY or PUBLISH. */

    /* `text` is for the client. `number` is 1 if it is the error of the preceding FAILED_CALL. */
    PROGRAM_REPLY = 16,
    /* `text` is a PUBLISH of a block. The front end runs it, and gives the client its reply. */
    PROGRAM_PUBLISH = 17,
    /* `text` is a PUBLISH of the script whose REPLY comes next. The front end runs it. */
    PROGRAM_MESSAGE = 18,
    /* Replaces all replies of a block, because a watched key has changed. */
    PROGRAM_ABORTED = 19,
    /* For INFO: scripts have called the command named `text`, `number` times. */
    PROGRAM_CALLS = 20,
    /* For INFO: a script's call has failed. `text` is encoded like a command, and has the name of
     * the called command and the error reply. */
    PROGRAM_FAILED_CALL = 21,
    /* The next unit has not run, because it needs a PROGRAM_SOURCE. */
    PROGRAM_NO_SOURCE = 22,
    /* The next unit has not run, and cannot run in a program. */
    PROGRAM_DECLINED = 23,
};

#define PROGRAM_RESP3 1u
#define PROGRAM_NO_PUBLISH 2u /* the client may not use channels */
#define PROGRAM_FLAGS 3u
/* The upper half of the head's number. A unit is declined if DEL and UNLINK name that many keys,
 * so that the front end can audit it. 0: there is no limit. */
#define PROGRAM_DELETES_SHIFT 32u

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
/* Appends a PROGRAM_SOURCE. */
bool program_put_source(struct buffer *out, const char *sha, struct slice source);
/* Reads the next record. Returns false at the end, or if the bytes are malformed. */
bool program_take(struct reader *in, struct program_record *record);

#endif
