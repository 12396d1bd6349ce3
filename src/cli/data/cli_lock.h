/* cli_lock.h: a lock that this program holds for another one (docs/reference/locks.md): asked for,
 * renewed and given back at whichever peer answers. */
#ifndef GOSSAMER_CLI_LOCK_H
#define GOSSAMER_CLI_LOCK_H

#include <stdatomic.h>

#include "cli_room.h"

/* Exit codes beside those of the program that runs, which are handed on. */
enum cli_lock_exit {
    LOCK_EXIT_LOST = 123,
    LOCK_EXIT_BUSY = 124,
    LOCK_EXIT_FAILED = 125, /* this program could not do its part */
    LOCK_EXIT_CANNOT = 126, /* the program is there and cannot be run */
    LOCK_EXIT_NONE = 127,   /* there is no such program */
};

enum cli_lock_state {
    LOCK_IS_HELD,
    LOCK_IS_BUSY,   /* somebody else has it, and the time to wait is over */
    LOCK_IS_LOST,   /* it was renewed too late */
    LOCK_IS_SILENT, /* no peer has answered */
    LOCK_IS_FAILED, /* refused for another reason, which was told */
};

struct cli_lock {
    const struct cli *cli;
    const char *name, *words;
    char path[CLI_URL_MAX];
    char peers[CLI_ADDRESSES_MAX][256]; /* as --addr names them, then others that they know */
    unsigned peer_count, peer;          /* the one that answered last */
    unsigned long limit;
    bool is_election;
    long ttl_ms, wait_ms; /* wait: -1: as long as it takes */
    char once[33];        /* finds our place in line through any peer */
    char token[24];       /* while it is held */
    int64_t tried;        /* when the last request was sent: cli_lock_now */
    _Atomic int64_t sent; /* the same of the last renewal that was answered */
};

/* cli_lock_now returns milliseconds of a clock that nobody sets, and that goes on while the machine
 * sleeps. */
int64_t cli_lock_now(void);
/* cli_lock_open reads NS/NAME and the options --ttl, --wait, --limit and --words. CLI_USAGE: told
 * already. */
int cli_lock_open(struct cli_lock *lock, const struct cli *cli);
/* cli_lock_ask sends a request to the peers, one after the other, until one answers. `what` goes
 * after the request's path, which defaults to the lock's. CLI_UNREACHABLE: no peer answered. */
int cli_lock_ask(struct cli_lock *lock, const struct cli_request *request, const char *what,
                 long timeout_ms, struct cli_reply *reply);
/* cli_lock_take waits for the lock. `stops` tells that the user has enough of it: then our place is
 * given back, and the answer is BUSY. */
enum cli_lock_state cli_lock_take(struct cli_lock *lock, bool (*stops)(void));
/* cli_lock_renew asks each peer once. */
enum cli_lock_state cli_lock_renew(struct cli_lock *lock);
/* cli_lock_release gives it back; who does not hear of that notices after the time to live. */
void cli_lock_release(struct cli_lock *lock);

/* cli_under_run runs a program while the lock is held, and ends it before somebody else can have
 * the lock. Returns an exit code when all that it has started have ended too. `is_ended`: a signal
 * from outside was for the program. */
int cli_under_run(struct cli_lock *lock, const char *const *words, bool *is_ended);

int cli_lock(struct cli *cli);
int cli_elect(struct cli *cli);
int cli_locks(struct cli *cli);

#endif
