/* resp_program.h: the commands of a client that run as one program (redis_program.h). */
#ifndef GOSSAMER_EDGE_RESP_RESP_PROGRAM_H
#define GOSSAMER_EDGE_RESP_RESP_PROGRAM_H

#include "resp_run.h"

#define PROGRAM_COMMANDS_MAX 1024u

struct resp_program {
    bool is_alone;        /* the commands after the first one are not to be added */
    bool is_write;        /* a command may write */
    bool is_blocking;     /* it is the first attempt of a blocking command */
    bool sends_sources;   /* the sequencer lacks a script of the first unit */
    uint32_t units;       /* 0: the program has not been encoded yet */
    uint32_t count;       /* of `members` */
    struct buffer reply;  /* a copy of the sequencer's, if it has messages to publish */
    size_t message_at;    /* the offset in `reply` after the message that is in flight */
    struct buffer counts; /* the reply to each published message, in PUBLISH_REPLY_SIZE bytes */
    /* The commands that were taken from the input, including MULTI and EXEC. */
    struct program_member {
        const struct resp_command *command;
        uint32_t end; /* of its bytes, counted from the first unread one */
    } members[PROGRAM_COMMANDS_MAX];
};

/* Encodes the program of `first` and the following commands into the text of its slot. Returns
 * false if `first` cannot be in a program, or is just as fast without one. */
bool resp_program_encode(struct resp_call *first);
/* Returns whether a command with a valid number of arguments can be in a program. */
bool resp_program_takes(const struct resp_call *call);
/* Returns whether a blocking command first tries to get an element by a program of its own. */
bool resp_program_takes_blocking(const struct resp_call *call);

#endif
