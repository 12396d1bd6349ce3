/* resp_program.h: the commands of a client that are in flight as one program (redis_program.h). */
#ifndef GOSSAMER_EDGE_RESP_RESP_PROGRAM_H
#define GOSSAMER_EDGE_RESP_RESP_PROGRAM_H

#include "blob.h"
#include "redis_program.h"
#include "resp.h"
#include "txn.h"

#define PROGRAM_COMMANDS_MAX 1024u
#define PROGRAM_DIRECT_MAX (2u << 20) /* bytes at a sequencer, unless the first unit needs more */

/* The state of a blocking command (resp_wait.c). */
struct resp_wait {
    instant until;            /* 0: the command does not block */
    struct txn_ticket ticket; /* number 0: it takes nothing from other clients */
    uint64_t group;           /* XREADGROUP: a hash of the group, whose consumers take turns */
    struct buffer keys;       /* a PROGRAM_EMPTY for each key that it waits for */
    struct buffer contested;  /* the name of the only key that it waits for; empty: none */
    struct buffer reply;      /* the final one, while it gives up its claims */
    bool is_waiting;          /* the next op, or the one in flight, is a wait */
    bool is_last;             /* the attempt in flight was sent when its time was over */
    bool has_slept;           /* it has waited for an empty key */
    bool has_claims;          /* it was woken, and may pop from another key than that one */
    uint32_t failures;        /* attempts that have timed out without any effect */
    struct list in_moves;     /* in resp_peer.moves, or in no list */
    uint64_t lists[2];        /* then the hashes of its source and destination */
};

struct resp_program {
    bool is_needed;        /* its first command has no other way to run */
    bool is_alone;         /* the commands after the first one are not to be added */
    bool is_local;         /* it runs at this peer, and not at a sequencer */
    bool was_declined;     /* by a sequencer, and has not been sent there again */
    bool has_returned;     /* it has been */
    bool is_write;         /* a command may write */
    bool sends_sources;    /* the interpreter has lacked a script */
    uint32_t units;        /* 0: the program has not been encoded yet */
    uint32_t count;        /* of `members` */
    uint64_t cursor;       /* that the interpreter has asked for; 0: none */
    struct buffer cursors; /* the PROGRAM_CURSOR records that it has asked for */
    struct buffer reply;   /* a copy of the interpreter's, if it has messages or cursors */
    size_t reply_at;       /* the offset in `reply` after the one that is in flight */
    struct buffer counts;  /* the reply to each published message, in PUBLISH_REPLY_SIZE bytes */
    struct resp_wait wait;
    /* The commands that were taken from the input, including MULTI and EXEC. */
    struct program_member {
        const struct resp_command *command;
        uint32_t words;
        uint32_t end; /* of its bytes, counted from the first unread one */
    } members[PROGRAM_COMMANDS_MAX];
};

/* Returns whether a program has run, and now only publishes its messages or stores its cursors. */
static inline bool resp_program_has_run(const struct resp *resp)
{
    return resp->program && resp->program->reply.size > 0;
}

/* --- resp_program_encode.c */
/* Returns whether a valid command has several keys, or for another reason needs a program. */
bool resp_program_is_needed(const struct resp_call *call);
/* Encodes `first` and the commands that can follow it into the text of its slot, and sets `units`.
 * With `is_prepared`, resp_script_prepare has seen its scripts. False: first->fault. */
bool resp_program_encode(struct resp_call *first, bool is_prepared);

/* --- resp_script.c */
/* Returns the script or library of an EVAL or FCALL, and sets the `number` of its PROGRAM_EVAL.
 * Unless it `is_prepared`, it must be usable without an op. NULL: call->fault. */
struct shared_script *resp_script_find(struct resp_call *call, bool is_prepared, uint64_t *number);

/* --- resp_slow.c */
/* Reports a PROGRAM_TRACE to MONITOR and SLOWLOG. */
void resp_trace_report(const struct resp_call *call, const struct program_record *record);

/* --- resp_wait.c */
/* Returns whether a valid command may wait. */
bool resp_wait_is_possible(const struct resp_call *call);
/* Reads its timeout. False: call->fault. */
bool resp_wait_open(struct resp_call *call, struct resp_wait *wait);
void resp_wait_close(struct resp *resp, struct resp_wait *wait);
/* Returns the flags of the head of its next attempt. */
uint8_t resp_wait_flags(const struct resp_call *call, struct resp_wait *wait);
/* Takes the records of an attempt, which has either the `reply` or a PROGRAM_DEFERRED. DONE: it has
 * written the client's reply. OP: a wait is next. */
enum resp_verdict resp_wait_tried(struct resp_call *call, struct resp_wait *wait,
                                  struct slice records, const struct program_record *reply);
/* These build and render a wait. After OP, another attempt is next unless it still `is_waiting`. */
enum resp_verdict resp_wait_ask(struct resp_call *call, struct resp_wait *wait);
enum resp_verdict resp_wait_done(struct resp_call *call, struct resp_wait *wait,
                                 const struct result *result);

#endif
