/* resp_run.h: a command that is made of others, while it is being made (resp_run.c), or that waits
 * until there is something to take (resp_wait.c). */
#ifndef GOSSAMER_EDGE_RESP_RESP_RUN_H
#define GOSSAMER_EDGE_RESP_RESP_RUN_H

#include "blob.h"
#include "redis.h"
#include "redis_program.h"
#include "resp.h"
#include "script.h"
#include "txn.h"

#define RUN_DEPTH 3u      /* a script, the command that it calls, what that is made of */
#define RUN_WAIT_MS 2000u /* then owners are asked again: one may have died */
#define RUN_TRIES 116u
#define DRAFT_TRIES 16u /* then owners are asked */
#define COLD_TRIES 4u
#define WATCH_TRIES 2u
#define RUN_REWINDS 2u /* a script that names keys after the time reads new ones in every pass */
#define RUN_ALL UINT32_MAX       /* of `asked`: the end has been reached, and the changes are out */
#define RUN_WAIT (RUN_ALL - 1)   /* nothing was there: the keys are watched */
#define RUN_SAY (RUN_ALL - 2)    /* all is made: what it publishes is said */
#define RUN_REST (RUN_ALL - 3)   /* others were faster: it lets them, for a moment */
#define RUN_PAUSE (RUN_ALL - 4)  /* its time slice is over: the event loop runs next */
#define RUN_RESUME (RUN_ALL - 5) /* the event loop has run */
#define RUN_COUNT (RUN_ALL - 6)  /* a script's PUBLISH waits for the number of subscribers */
#define RUN_LIST (RUN_ALL - 7)   /* a script's KEYS or SCAN waits for a page */
#define RUN_SMALL (256u << 10)   /* bytes of memory with which a script is never refused */
/* After so many a script no longer pauses, or writers of a busy key would always overtake it. */
#define URGENT_LOSSES 3u
#define RUN_ASK_WORK 300u   /* units (script.h) of a command that the core answers */
#define RUN_LIST_WORK 1000u /* of a page of a listing, besides one for each key */
#define RUN_KEYS_ERROR "a script may use at most 50,000 keys"

struct run_key {
    struct blob *name;
    uint64_t revision; /* that it was met with */
    bool is_seen;
    uint16_t next; /* in its chain */
    uint32_t changes;
    struct buffer steps;     /* them */
    uint32_t kept;           /* changes from before the command that is made of others, */
    size_t kept_size;        /* which stay when it fails */
    uint32_t kept_at;        /* of `pushes`: when these were noted */
    struct redis_copy *copy; /* owned; NULL: commands are questions (resp_run_copy.c) */
    size_t copied_size;      /* of `steps` when the copy was made */
    size_t counted;          /* its share of `key_bytes` */
    bool has_no_copy;        /* and remain so */
};

/* The question that is out while a key is being copied. */
enum run_fetch { FETCH_NONE, FETCH_DEFAULT_TTL, FETCH_TTL, FETCH_VALUE };

/* The KEYS or SCAN that a script has called. The arrays hold the certain keys, then the others. */
struct run_listing {
    struct buffer keys[2]; /* as bulk strings */
    uint32_t counts[2];
    struct buffer after; /* the key after which the current page begins */
    uint32_t examined;   /* keys in the pages so far */
    uint64_t cursor;     /* to return */
    bool is_complete;
};

struct resp_run {
    uint32_t slot, tries;
    uint32_t losses;    /* all tries that failed; `tries` starts again with is_direct */
    uint32_t colds;     /* tries that ended because a chunk was not in memory */
    uint8_t busy;       /* tries that ended because nobody answered in time */
    uint8_t aborts;     /* tries that exceeded a limit, and whose keys had changed */
    bool is_direct;     /* owners are asked, and not drafts of this peer (txn.h) */
    bool is_too_large;  /* it is about too many keys, and changes none */
    bool has_time;      /* a script has called TIME in this pass */
    bool is_time_early; /* and a key was first read after that */
    uint8_t rewinds;    /* passes that this try has discarded for that reason */
    uint32_t deletes;   /* keys that DEL and UNLINK have named in this pass */
    uint32_t named;     /* keys that a script names, behind their number */
    uint64_t wall_ms;
    uint32_t depth;
    struct script *stack[RUN_DEPTH];
    bool are_ours[RUN_DEPTH];
    bool is_watching;  /* a key that has changed ends it */
    bool has_read;     /* it has read a key */
    bool may_grow;     /* the client's script has written, or has the flag allow-oom */
    bool is_elsewhere; /* that script has selected another database, and may use no key */
    bool is_rejected;  /* the last command of that script was not run */
    bool is_ours;      /* the lowest is: after an error nothing is changed */
    uint32_t pushes;   /* scripts that have begun */
    uint32_t key_count, key_room, asked;
    struct run_key *keys;
    uint16_t *chains;   /* `key_room` lists of keys, by the hash of their names: an index plus 1 */
    size_t key_bytes;   /* of memory for the keys, as resp_run_recount has seen them */
    bool is_writing;    /* the command that is out changes its key */
    struct buffer step; /* it */
    enum run_fetch fetch;
    uint64_t expiry, default_expiry; /* wall ms: of the key that is being copied; of a new key */
    struct buffer here;              /* a reply that needed nobody */
    struct buffer said;              /* messages to publish (resp_run_publish.c) */
    size_t fed;           /* bytes of replies that the outermost script has received in this pass */
    size_t counted;       /* bytes of the reply of EXEC that `reply` has, with subscriber counts */
    bool is_unconfirmed;  /* a message of a script may not have reached a majority */
    uint64_t count_at;    /* `fed` at the PUBLISH that is out */
    struct buffer traced; /* commands of this pass for MONITOR and SLOWLOG, as steps */
    instant called;       /* when the present command of the script began */
    struct buffer reply;
    size_t said_size;         /* of those that are out */
    instant begun;            /* this try */
    instant until;            /* it waits for something to be there; 0: it does not */
    struct txn_ticket ticket; /* of a blocking pop; with the flags for its next wait */
    bool is_contested;        /* it waits only for the key `contested` */
    uint32_t contested;
    uint64_t group;       /* XREADGROUP: a hash of the group, if its consumers take turns; else 0 */
    struct list in_moves; /* in resp_peer.moves, or in no list */
    uint64_t lists[2];    /* then the hashes of its source and destination */
    bool has_slept;       /* it has waited for an empty key */
    bool has_claims;      /* it was woken, and may pop from another key than the one that woke it */
    struct run_listing listing;
};

/* --- resp_run_state.c */
/* resp_run_of returns what a command is made of, NULL: it has just begun; resp_run_new begins. */
struct resp_run *resp_run_of(const struct resp_call *call);
struct resp_run *resp_run_new(struct resp_call *call);
/* resp_run_drop_copy is for a key whose writes are discarded. */
void resp_run_drop_copy(struct run_key *key);
/* resp_run_clear forgets its scripts and keys. */
void resp_run_clear(struct resp_run *run);
/* resp_run_rewind discards its scripts and their changes, but keeps the revisions that were read.
 */
void resp_run_rewind(struct resp_run *run);
/* resp_run_clear_listing frees what KEYS or SCAN has gathered. */
void resp_run_clear_listing(struct resp_run *run);
/* resp_run_recount updates `key_bytes` after the steps or the copy of a key have changed. */
void resp_run_recount(struct resp_run *run, struct run_key *key);
/* resp_run_find returns a key that the run has used, or NULL. */
struct run_key *resp_run_find(const struct resp_run *run, struct slice name);
/* resp_run_key is the place of a key, a new one if need be; RUN_ALL: no memory. */
uint32_t resp_run_key(struct resp_run *run, struct slice name);

/* --- resp_run_ask.c */
/* resp_run_put_key appends what a key has been through, as steps; resp_run_put_question the same
 * and the command that is out; resp_run_put_part the first as a part of a transaction. */
bool resp_run_put_key(const struct resp_run *run, const struct run_key *key, struct buffer *text);
bool resp_run_put_question(const struct resp_run *run, const struct run_key *key,
                           struct buffer *text);
bool resp_run_put_part(struct resp_call *call, const struct resp_run *run,
                       const struct run_key *key, struct buffer *text);
/* resp_run_put_ticket appends the step that carries a ticket. */
bool resp_run_put_ticket(struct txn_ticket own, struct buffer *text);
/* resp_run_ask_draft asks the command that is out, resp_run_end_drafts says that all is over. */
enum resp_verdict resp_run_ask_draft(struct resp_call *call, struct resp_run *run);
enum resp_verdict resp_run_end_drafts(struct resp_call *call, struct resp_run *run);

/* --- resp_run_copy.c */
/* resp_run_note records run->step as a write to a key, if it is one. False: there is no space. */
bool resp_run_note(struct resp_run *run, struct run_key *key, struct slice reply);
/* resp_run_on_copy runs run->step on the copy of the key run->asked. OP: run->step, which may now
 * begin to fetch the key, is a question. */
enum resp_verdict resp_run_on_copy(struct resp_run *run, struct slice *reply);
/* resp_run_fetched takes the reply to such a step; none if it failed. False: run->step is the next
 * question. True: the script's command is to be looked at again. */
bool resp_run_fetched(struct resp_run *run, struct slice reply);
/* resp_run_compact shortens long lists of writes when a script has ended. */
void resp_run_compact(struct resp_run *run);

/* --- resp_run_publish.c */
#define PUBLISH_NO_MAJORITY "a message must reach a majority of the peers\r\n"
/* Replaces the reply of a script if one of its messages has failed. */
#define PUBLISH_UNCONFIRMED "-NOQUORUM unknown 0/0 the script has run, but " PUBLISH_NO_MAJORITY
#define PUBLISH_REPLY_SIZE 96u
/* Builds the op of a PUBLISH or SPUBLISH; writes its reply within that of EXEC. */
void resp_publish_ask(const struct resp_call *call, const struct slice args[3]);
void resp_publish_reply(const struct result *result, char text[PUBLISH_REPLY_SIZE]);
/* resp_run_defer keeps the PUBLISH of `call` until after the commit. `is_exec`: it is a command of
 * a MULTI. DONE: `reply` answers it for now. OP: run->asked is RUN_COUNT. */
enum resp_verdict resp_run_defer(const struct resp_call *call, struct resp_run *run, bool is_exec,
                                 struct slice *reply);
/* resp_run_count builds the op of RUN_COUNT, and resp_run_counted the reply to the script. */
enum resp_verdict resp_run_count(struct resp_call *call, const struct resp_run *run);
struct slice resp_run_counted(struct resp_run *run, const struct result *result);
/* resp_run_publish builds the op of the next message. DONE: there is none. */
enum resp_verdict resp_run_publish(struct resp_call *call, struct resp_run *run);
/* resp_run_published takes the result of that op. */
void resp_run_published(struct resp_run *run, const struct result *result);
/* resp_run_put_reply writes the final reply, given that of the outermost script. */
void resp_run_put_reply(const struct resp_run *run, struct slice reply, struct edge_out *out);

/* resp_run_is_move tells whether an element goes from one list to another. resp_run_put_move writes
 * the parts of that: they hold as long as the same element comes out, and can go in. */
bool resp_run_is_move(const struct resp_call *call, const struct resp_run *run);
bool resp_run_put_move(struct resp_call *call, const struct resp_run *run, struct buffer *text);

/* --- resp_script.c */
/* resp_script_may_call returns whether a client's script may call a command, as in Redis 7.0.
 * False: here->fault. */
bool resp_script_may_call(struct resp_call *here, struct resp_run *run, bool is_read_only);
/* resp_script_count counts the command that a client's script has called, given its reply. */
void resp_script_count(struct resp_call *call, struct resp_run *run, struct slice reply);

/* --- resp_slow.c */
/* resp_trace_keep keeps the command that a client's script has called, if MONITOR or SLOWLOG wants
 * it. resp_slow_note reports it if this pass of the script is the last. */
void resp_trace_keep(const struct resp_call *call, struct resp_run *run);

/* --- resp_scan.c: KEYS and SCAN in a script. FAULT: call->fault. */
/* resp_listing_begin checks the arguments. OP: run->asked is RUN_LIST. */
enum resp_verdict resp_listing_begin(struct resp_call *call, struct resp_run *run);
/* resp_listing_ask builds the next op. DONE: resp_listing_reply has the reply for the script. */
enum resp_verdict resp_listing_ask(struct resp_call *call, struct resp_run *run);
struct slice resp_listing_reply(const struct resp_call *call, struct resp_run *run);
/* resp_listing_hear takes a page, and returns OP. */
enum resp_verdict resp_listing_hear(struct resp_call *call, struct resp_run *run,
                                    const struct result *result);

/* --- resp_wait.c */
/* resp_wait_read notes how long a command waits; false: call->fault. resp_wait_ask makes an op that
 * is answered when one of the keys has changed. */
bool resp_wait_read(struct resp_call *call, struct resp_run *run);
enum resp_verdict resp_wait_ask(struct resp_call *call, struct resp_run *run);
/* resp_wait_first makes a blocking command that is a script join the queue of its first key before
 * it runs, so that it does not overtake waiting clients. */
void resp_wait_first(const struct resp_call *call, struct resp_run *run);
/* resp_wait_requeue makes a move that has lost its element to another client wait for a reservation
 * of its own. False: the command is no such move. */
bool resp_wait_requeue(const struct resp_call *call, struct resp_run *run);
/* resp_wait_hear takes the result of a consumer's wait, and returns how the wait has ended.
 * TIMED_OUT: the command has time left, and waits again. */
enum txn_wait_outcome resp_wait_hear(const struct resp_call *call, struct resp_run *run,
                                     const struct result *result);
/* resp_wait_holds returns whether a client's next command must wait for a move that was woken. */
bool resp_wait_holds(const struct resp *resp, const struct slice *args, uint32_t count);
/* resp_wait_leave is called with the final reply of a command. OP: the command first gives up the
 * claims that it has not used, and run->reply keeps the reply meanwhile. Otherwise DONE. */
enum resp_verdict resp_wait_leave(struct resp_call *call, struct slice reply);
/* resp_wait_has_left writes that reply and returns true, if the command has kept one. */
bool resp_wait_has_left(struct resp_call *call);
/* resp_wait_ignores returns whether the reply about a key counts as nil. A client that has blocked
 * keeps waiting if its source gets a value of another type. */
bool resp_wait_ignores(const struct resp_call *call, const struct resp_run *run,
                       struct slice reply);
/* Adds the key of call->op to those that the command will wait for. Returns OP or FAULT. */
enum resp_verdict resp_wait_add_key(struct resp_call *call, struct resp_run *run);
/* resp_wait_is_lost tells whether nobody has answered that. A look at the keys shows if it matters.
 */
bool resp_wait_is_lost(const struct resp_run *run, const struct result *result);
/* resp_wait_has_failed tells whether a result ends such a command with an error. */
bool resp_wait_has_failed(const struct resp_run *run, const struct result *result);
/* resp_wait_rest makes one that is answered after a while: by lot, longer the more often others
 * were faster, so that of many who want one key somebody gets on. */
enum resp_verdict resp_wait_rest(struct resp_call *call, const struct resp_run *run);

/* --- resp_stream.c */
/* resp_stream_waits returns whether XREAD or XREADGROUP blocks, for how long (0: for ever), and its
 * consumer group, whose data is NULL for XREAD. */
bool resp_stream_waits(const struct resp_call *call, uint64_t *us, struct slice *group);

#endif
