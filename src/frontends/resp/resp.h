/* resp.h: commands of Redis clients as ops, results as their replies (docs/reference/redis.md). One
 * table, in resp_table.c, says for each command how it is called, who may use it, how it becomes an
 * op (build) and how the result becomes a reply (render). */
#ifndef GOSSAMER_EDGE_RESP_RESP_H
#define GOSSAMER_EDGE_RESP_RESP_H

#include "conn/edge_conn.h"
#include "edit.h"
#include "glob.h"
#include "hash.h"
#include "list.h"
#include "redis.h"
#include "resp_parse.h"
#include "resp_shared.h"

/* How a command is one answer. ONE: it is one op, or none. The others are an op for each part, a
 * run of arguments; what the parts say is added up, listed, or nothing but that all went well. */
enum resp_join { JOIN_ONE, JOIN_SUM, JOIN_LIST, JOIN_OK };

/* What becomes of a command, or of one part. */
enum resp_verdict {
    RESP_OP,   /* call->op must be answered first; from render: once more, at the next step */
    RESP_DONE, /* it is answered: by render, which gets no result when there was no op */
    RESP_FAULT /* call->fault says why not */
};

struct resp_call;

/* One row of the table. */
struct resp_command {
    const char *name;
    int arity; /* arguments with the name; negative: at least so many */
    enum edge_scope scope;
    unsigned flags; /* CMD_* bits */
    enum resp_join join;
    uint8_t first, width; /* the first key; arguments of one part, 0: no key */
    enum resp_verdict (*build)(struct resp_call *call); /* NULL: no op */
    enum resp_verdict (*render)(struct resp_call *call, const struct result *result);
    const char *group, *summary, *difference; /* for people; "": it is as Redis has it */
};

/* Where a client is in a transaction (resp_multi.c). */
enum resp_multi {
    MULTI_NONE,
    MULTI_EMPTY,
    MULTI_QUEUED,
    MULTI_REFUSED, /* one of its commands was: EXEC does nothing */
    MULTI_MADE     /* EXEC is at it: nothing else is begun */
};
struct resp_queue;

#define RESP_SAMPLES 64u /* positions of RANDOMKEY, which namespaces share by their hash */

/* A command that uses many keys without a program (resp_atomic.c, resp_flush.c). */
struct resp_atomic {
    uint64_t lock;    /* the namespace lock under which its ops run; 0: none */
    bool is_locking;  /* its next op takes or releases that lock */
    bool has_written; /* a part of a write has succeeded */
};

/* A command that took long (resp_slow.c). */
struct edge_slow {
    uint64_t number, wall_ms, took_us;
    struct buffer text; /* its arguments, the client's address and name, as a reply has them */
};

#define RESP_SUBCOMMANDS_MAX 96u /* of all commands together (resp_subcommands) */

/* The counters of INFO, which CONFIG RESETSTAT clears (resp_info.c). */
struct resp_stats {
    struct resp_command_stats {
        char name[32]; /* such as "get" or "config|get"; empty: nothing is counted */
        uint64_t received, took_us;
        uint64_t durations[32];    /* of up to 2^i microseconds; a batch counts once */
        uint64_t rejected, errors; /* the errors include the rejections */
    } commands[RESP_COMMANDS_MAX +
               RESP_SUBCOMMANDS_MAX]; /* by row, then subcommands as they came */
    struct {
        char code[24]; /* such as WRONGTYPE; empty: the entry is free */
        uint64_t count;
    } error_codes[32]; /* further codes count only in `errors` */
    uint64_t connections, errors, hits, misses;
    uint64_t expired_base, evicted_base, fields_base; /* the metrics at the last reset */
    uint64_t second, in_second, in_last_second;       /* commands in a second of the wall clock */
};

/* What all Redis connections of a peer share. */
struct resp_peer {
    struct date_clock clock; /* for TIME */
    struct slice
        *args; /* owned; scratch for config.args_max arguments; NULL until a client connects */
    struct list redis; /* the clients, the oldest first (resp_clients.c) */
    uint64_t resp_clients, resp_counts[RESP_COMMANDS_MAX]; /* that ever came; commands by row */
    struct buffer samples[RESP_SAMPLES];                   /* where RANDOMKEY continues */
    struct resp_shared shared;
    struct edge_slow slow[RESP_SLOW_MAX]; /* the newest at (slow_count - 1) % RESP_SLOW_MAX */
    uint64_t slow_count, slow_from;       /* that ever were; since SLOWLOG RESET */
    int64_t slow_us;                      /* what they took at least; -1: none is kept */
    uint32_t monitors;                    /* clients that have sent MONITOR */
    bool has_maxmemory;          /* CONFIG SET has set it, and has thus asked for Redis' rules */
    uint32_t slow_max;           /* how many are shown */
    _Atomic unsigned *notify;    /* NOTIFY_*: the enabled keyspace notifications */
    _Atomic unsigned own_notify; /* holds them unless they are shared */
    struct resp_stats stats;
    uint32_t wait_count;     /* blocking commands in progress */
    struct list moves;       /* the blocked moves that have been woken (resp_wait.c) */
    struct address fallback; /* another peer that CLUSTER has last listed; family 0: none */
    bool was_isolated;       /* a command has failed while resp_is_isolated was true */
    /* resp_command_find, for the handlers that the command table itself refers to */
    const struct resp_command *(*find_command)(struct slice name);
    const struct resp_command *(*command_at)(size_t index); /* the same for resp_command_at */
    /* Ends a command whose op is in flight with `reply`. The op's result is then ignored. */
    void (*interrupt)(struct resp_call *call, const char *reply);
};

/* What is known of a command of a Redis client (resp_step.c). */
struct edge_resp_work {
    const struct resp_command *command;
    bool is_write, is_failed;
    bool is_begun, is_due; /* an op was given out; a further one is to be asked */
    uint8_t hollow;        /* enum resp_hollow: of a key with these types, which came up with */
    uint16_t types;        /* this status */
    enum status status;
    uint32_t step;        /* results it has had */
    uint64_t key;         /* a hash: what is about the same one waits */
    uint64_t element;     /* the same of a member or field in it */
    size_t at;            /* its place in the input; that of a part's arguments in the copy */
    uint32_t count;       /* arguments copied out of it, 0: they are still there */
    uint32_t parts, left; /* ops it is made of; not answered yet */
    int64_t number;       /* what it counts */
    size_t size;          /* bytes its parts have written; how far its text is used */
    uint32_t last;        /* FLUSHDB: where the last deleted name stands; SCAN: keys found */
    bool is_edit;         /* its owner carries it out (resp_edit.c) */
    bool is_typed;        /* which it cannot, for the key holds a type that Redis does not have */
    struct shared_work shared;
};

/* A command in flight, or a part of one. */
struct resp_slot {
    struct edge_slot base;
    struct edge_resp_work resp;
    unsigned part;          /* its distance from the slot of its command; 0: it is the command */
    bool is_patient;        /* it blocks, so it is never logged as slow */
    bool is_tracked;        /* CLIENT TRACKING covers what it reads */
    bool must_restart;      /* its program has not run, so it is planned again */
    bool is_silent;         /* CLIENT REPLY SKIP discards its reply */
    bool has_counted_error; /* the last command of its script failed, and INFO has counted that */
    instant asked;          /* when it began */
    void *asked_for;        /* owned; the state of a command that has several steps */
    uint8_t *channels;      /* owned; an application's channel names for the op in flight */
};

/* A client's connection. */
struct resp {
    struct edge_conn base;
    struct resp_parser parser;
    struct list in_redis; /* in resp_peer.redis */
    instant born;
    bool is_resp3, is_ended; /* after HELLO 3; the client sends no more */
    instant ended;           /* since when */
    bool is_admin;           /* AUTH showed the token of the file */
    uint64_t token;          /* or one of these, 0: none */
    struct label app;        /* the application of that token; empty: none */
    enum resp_multi multi;
    struct resp_queue *queue;     /* owned; NULL: nothing is queued or watched */
    struct buffer deletes;        /* the parts of the transaction of a FLUSHDB */
    struct resp_program *program; /* owned; NULL unless the commands in flight are a program */
    bool meets_long_string;       /* a GET has found one, and is planned again as a program */
    bool is_declined;             /* the sequencer has declined the next command */
    struct resp_atomic atomic;    /* of the command in flight */
    uint32_t unbatched;           /* commands that run one by one, because their program failed */
    enum { REPLY_ON, REPLY_OFF, REPLY_SKIP } reply; /* CLIENT REPLY */
    bool is_monitor;                                /* it receives the commands of all clients */
    bool is_readonly, is_no_evict, is_no_touch, can_redirect; /* only shown by CLIENT LIST */
    bool is_held;                    /* its next command waits for a move, or for the clock */
    instant clock_ask_at;            /* when resp_ask_clock may send its next op */
    instant hold_until;              /* its reads may be held until then, after a write */
    uint32_t queued_deletes;         /* keys that the queued DEL and UNLINK commands name */
    bool has_queued_growth;          /* the same for redis_may_grow */
    uint64_t watch_expiry_ms;        /* the earliest expiry of a watched key; UINT64_MAX: none */
    uint32_t queued;                 /* commands since MULTI */
    uint32_t patterns;               /* those of `listens` that are patterns */
    char subcommand[16];             /* of `last`, if it has that one; or empty */
    bool is_database_uncreated;      /* SELECT lacked the scope to create its database */
    bool is_heavy;                   /* a slot holds more than should stay when all are free */
    uint32_t due;                    /* slots with a further step to ask */
    uint64_t number;                 /* CLIENT ID */
    uint32_t listens, shards;        /* to so many names and patterns; and of SSUBSCRIBE */
    const struct resp_command *last; /* found for this client: mostly the next one as well */
    struct op *op;                   /* borrowed while resp_next runs: what it makes of a command */
    uint32_t parts, part;     /* of the command whose parts are being asked; begun. 0: none is */
    uint32_t near;            /* of those that are begun: they have slots */
    struct resp_track *track; /* owned; NULL: it is not told of changes (resp_track.c) */
    struct buffer pushes;     /* messages that wait for the reply of a script or EXEC */
    struct blob *functions;   /* owned; the libraries that the command in flight uses, or NULL */
    struct shared_op_room op_room;
    char *name;          /* owned; CLIENT SETNAME, NULL: none */
    uint8_t *spelled;    /* owned; the name of a key that has another one, NULL before the first */
    char library[2][64]; /* CLIENT SETINFO: its name and version */
    uint8_t ns_size;
    char ns[NS_SIZE_MAX]; /* SELECT */
};

static inline struct resp_peer *resp_peer(const struct edge *edge)
{
    return edge->states[LISTENER_RESP];
}

static inline struct resp *resp_of(const struct edge_conn *conn)
{
    return (struct resp *)conn;
}

/* resp_ns returns the namespace of the selected database. */
static inline struct slice resp_ns(const struct resp *resp)
{
    return slice_of(resp->ns, resp->ns_size);
}
/* resp_database returns the namespace that a database number means to this client. */
static inline struct label resp_database(const struct resp *resp, unsigned number)
{
    return app_database(label_slice(&resp->app), slice_text(resp->base.edge->config.resp_ns),
                        number);
}
/* resp_use selects a namespace. */
static inline void resp_use(struct resp *resp, struct slice ns)
{
    memcpy(resp->ns, ns.data, ns.size);
    resp->ns_size = (uint8_t)ns.size;
}
static inline struct resp_slot *resp_slot_at(const struct edge_ring *ring, uint32_t number)
{
    return (struct resp_slot *)edge_ring_at(ring, number);
}

/* One command or one part, while a function of its row looks at it. */
struct resp_call {
    struct edge_conn *conn;
    struct resp *resp;
    const struct resp_command *command;
    struct resp_slot *slot;
    uint32_t number; /* of the slot */
    /* args[0] is the name, part[0] the first argument of this part. In render: after resp_args. */
    const struct slice *args, *part;
    uint32_t count;
    struct op *op;
    struct edge_out *out; /* the reply */
    struct edge_fault *fault;
};

/* resp_command_at returns a row by number, NULL behind the last. */
const struct resp_command *resp_command_at(size_t index);
/* resp_count counts a command. `subcommand` is as for resp_stats_of. */
void resp_count(struct edge *edge, const struct resp_command *command, const char *subcommand);

/* resp_notify_read reads what notify-keyspace-events is set to; false: no such letter. */
bool resp_notify_read(struct slice text, unsigned *notify);
/* resp_command_find returns the row of a name in any case; NULL when there is none. */
const struct resp_command *resp_command_find(struct slice name);
/* resp_subcommands returns the subcommands of a command, separated by spaces, or NULL. */
const char *resp_subcommands(const struct resp_command *command);
/* resp_first_key returns the index of the first key of a valid command, or 0 if it has none. */
uint32_t resp_first_key(const struct resp_call *call);
/* resp_counts_put appends how often each command came, as Prometheus text. */
void resp_counts_put(struct edge_out *out, const struct edge *edge);
/* resp_slow_close forgets the commands that took long. */
void resp_slow_close(struct edge *edge);

#define REPLY_ROOM 64u /* bytes of a usual reply without its value */
/* Ends the error of a write that is not atomic and has failed after its first change. */
#define RESP_PARTLY_DONE " (the command may have been carried out in part)"

/* --- resp_step.c */
/* resp_note_command records what CLIENT LIST, CLIENT REPLY and CLIENT PAUSE need to know of a new
 * command. */
void resp_note_command(struct resp_call *call);
/* resp_begin begins a command whose arguments are here. */
enum edge_step resp_begin(struct resp_call *call);
/* resp_step_due takes the next step of the first slot that resp_again has scheduled. */
enum edge_step resp_step_due(struct edge_conn *conn);
/* resp_reply takes the result of a slot's op. */
void resp_reply(struct edge_conn *conn, uint32_t number, const struct result *result);
/* resp_interrupt ends a command with `reply` while its op is still in flight. */
void resp_interrupt(struct resp_call *call, const char *reply);
/* resp_tell answers an error to what has not been read as a command. */
void resp_tell(struct edge_conn *conn, enum edge_problem problem, const char *kind,
               const char *why);
/* resp_is_blocking returns whether a command (NULL: an unknown one) is a blocking pop, such as
 * BLMOVE or BZPOPMIN. */
static inline bool resp_is_blocking(const struct resp_command *command)
{
    return command && command->flags & CMD_BLOCKS;
}
/* resp_build takes a step of a command or part. WAIT: it cannot begin yet. */
enum edge_step resp_build(struct resp_call *call);
/* resp_again schedules a further step of a command or part. */
void resp_again(struct resp_call *call);
/* resp_reply_end completes the reply of a command, or discards it for CLIENT REPLY. */
void resp_reply_end(struct resp_call *call, struct edge_reply *answer);

/* --- resp_program.c */
/* Sets resp->program and returns true if a command is to run as a program, together with those that
 * follow it in the input. */
bool resp_program_open(struct resp_call *first);
void resp_program_close(struct resp *resp);
/* Builds the next op of the program. */
enum resp_verdict resp_program_ask(struct resp_call *call);
/* Writes the replies of the commands that have run, and consumes their input. */
enum resp_verdict resp_program_done(struct resp_call *call, const struct result *result);
/* Returns whether a program is in flight that may write. */
bool resp_program_writes(const struct resp *resp);
/* Returns the bytes of memory that it keeps between its ops. */
size_t resp_program_held(const struct resp *resp);

/* --- resp_wait.c */
/* Returns whether a client is blocked, and its command can end without losing an element. */
bool resp_only_waits(const struct resp *resp);
/* Returns whether a client's next command must wait for a move that was woken. */
bool resp_wait_holds(const struct resp *resp, const struct slice *args, uint32_t count);

/* --- resp_atomic.c */
/* These return whether a command is to run under a namespace lock: in place of a program at this
 * peer, or after its program has failed without any effect. They set atomic.is_locking. */
bool resp_atomic_is_better(struct resp_call *call);
bool resp_atomic_falls_back(struct resp_call *call, enum status status, bool is_local);
/* resp_atomic_lock_ask and resp_atomic_lock_done build and render the ops of that lock. */
enum resp_verdict resp_atomic_lock_ask(struct resp_call *call);
enum resp_verdict resp_atomic_lock_done(struct resp_call *call, const struct result *result);
/* resp_atomic_partly makes the fault of a deletion that may have removed some of its keys. */
enum resp_verdict resp_atomic_partly(struct resp_call *call, const struct result *result);

/* --- resp_parts.c */
/* resp_parts_begin begins a pass over all parts of a command. */
void resp_parts_begin(struct resp_call *call);
/* resp_step_part begins the next part of the command that has some left. */
enum edge_step resp_step_part(struct edge_conn *conn);
/* resp_end_part takes in what a part has answered, which is in `answer`. */
void resp_end_part(struct resp_call *call, struct edge_reply *answer, bool is_good,
                   const struct result *result);

/* --- resp_info.c */
/* resp_stats_of returns the counters of a command, or of its subcommand unless that is empty. */
struct resp_command_stats *resp_stats_of(struct edge *edge, const struct resp_command *command,
                                         const char *subcommand);
/* resp_stats_read counts the hits and misses in the reply of a command. For MGET, `reply`
 * may be any run of whole elements. */
void resp_stats_read(struct edge *edge, const struct resp_command *command, struct slice reply);
/* resp_stats_error counts an error reply. */
void resp_stats_error(struct edge *edge, struct slice reply);
/* resp_stats_reset answers CONFIG RESETSTAT. */
enum resp_verdict resp_stats_reset(struct resp_call *call);

/* resp_is_connected returns false as soon as a client has closed its side, or has been closed. */
static inline bool resp_is_connected(const struct resp *resp)
{
    return !resp->is_ended && resp->base.phase != PHASE_CLOSED;
}
/* resp_is_blocked returns whether a client waits in a command such as BLPOP. */
static inline bool resp_is_blocked(const struct resp *resp)
{
    const struct edge_ring *ring = &resp->base.ring;

    return edge_ring_count(ring) > 0 && resp_slot_at(ring, ring->head)->is_patient;
}
/* resp_is_cluster returns whether the peer presents itself as a node of a Redis Cluster. */
static inline bool resp_is_cluster(const struct edge *edge)
{
    return slice_equal(edge_setting_text(edge, "resp.cluster"), slice_text("true"));
}
/* resp_is_isolated returns whether such a node is down, because it cannot reach a majority. */
static inline bool resp_is_isolated(const struct edge *edge)
{
    return resp_is_cluster(edge) && edge->config.isolated &&
           edge->config.isolated(edge->config.context);
}
/* resp_is_full returns whether the quota of the client's database has no space for another key,
 * and commands are to be refused by their names as in Redis. Otherwise only growth is refused. */
static inline bool resp_is_full(const struct resp *resp)
{
    const struct edge_config *config = &resp->base.edge->config;

    return resp_peer(resp->base.edge)->has_maxmemory && config->full &&
           config->full(config->context, resp_ns(resp));
}
#define RESP_NOT_BUSY "-NOTBUSY No scripts in execution need to be killed: they have limits"
/* resp_memory_tell answers MEMORY, but for USAGE. */
enum resp_verdict resp_memory_tell(struct resp_call *call);

/* --- resp_slow.c */
/* resp_slow_note notes a command that is about to be answered, if that took long. */
void resp_slow_note(struct resp_call *call);
/* Sends a command of a client, or of its script, to the clients in MONITOR mode. */
void resp_monitor_feed(struct resp_call *call, bool is_lua);
/* Starts or ends MONITOR mode for a client. */
static inline void resp_monitor_set(struct resp *resp, bool is_on)
{
    resp_peer(resp->base.edge)->monitors += (uint32_t)(is_on - resp->is_monitor);
    resp->is_monitor = is_on;
}

/* --- resp_args.c */
/* resp_call_of begins to look at the command or part in a slot. */
struct resp_call resp_call_of(struct edge_conn *conn, uint32_t number);
/* resp_args_at takes the `count` arguments that were read last as those of the call. */
void resp_args_at(struct resp_call *call, uint32_t count);
/* resp_keep copies the arguments; false: call->fault. */
bool resp_keep(struct resp_call *call);
/* resp_lets_go tells whether the input may lose what is behind it, for `coming` bytes more:
 * commands in work have their arguments there, and get copies first if there is much of it. */
bool resp_lets_go(struct edge_conn *conn, size_t coming);
/* resp_args loads the arguments once more, for a further step or for the answer. Of a part: what
 * stands before the first part, and its own. */
void resp_args(struct resp_call *call);
/* Parses the command at offset `*at` of the unread input into `next`, and advances `*at`. Returns
 * false if it is incomplete, unknown or very long. It overwrites the arguments of all other calls.
 */
bool resp_read_ahead(struct resp_call *next, size_t *at);
/* resp_op_reset initializes call->op to the state from which a command builds its request. */
void resp_op_reset(struct resp_call *call);
/* resp_args_part has a new part take the next arguments of its command, which resp_keep copied. */
void resp_args_part(struct edge_conn *conn, uint32_t command, uint32_t part);
/* resp_fault names the problem, texts up to NULL say what is wrong. */
#define resp_fault(call, ...) (edge_fault_set((call)->fault, __VA_ARGS__, NULL), RESP_FAULT)

/* --- resp_auth.c */
/* resp_is_stranger tells whether the client has yet to show a token. */
bool resp_is_stranger(const struct edge_conn *conn);
/* resp_show authenticates a connection with a token. MISSING: the token is invalid. NOT_READY: the
 * peer cannot check it yet. */
enum status resp_show(struct edge_conn *conn, struct slice text);
/* resp_may tells whether the client may use a command; false: call->fault. */
bool resp_may(struct resp_call *call);
/* resp_may_also tells whether it may do something that wants another scope; false: call->fault. */
bool resp_may_also(struct resp_call *call, enum edge_scope scope);
/* resp_may_for_all is resp_may_also for something that is shared by all clients, which a token with
 * a prefix may not use. */
bool resp_may_for_all(struct resp_call *call, enum edge_scope scope);
/* resp_may_listen is the same for channels and tracking, of which an application has its own. */
bool resp_may_listen(struct resp_call *call, enum edge_scope scope);
/* resp_audit_deletes audits the present command if it deletes many keys. */
void resp_audit_deletes(const struct resp_call *call, uint32_t count);
/* resp_covers returns whether the client may access a key of the selected database. */
bool resp_covers(const struct resp_call *call, struct slice key);
/* Sets `prefix` to that of the row names which the client may access in the selected database.
 * Returns false if it may access none. */
bool resp_key_prefix(const struct resp_call *call, struct slice *prefix);
/* resp_reaches tells whether its token is for the keys of call->op; false: call->fault. */
bool resp_reaches(struct resp_call *call);
/* resp_enter_app makes a client one of this application, or of none, and selects its database 0. */
void resp_enter_app(struct resp *resp, struct slice app);
/* resp_scope_channels prefixes the channel names in an application's op. False: call->fault.
 * resp_channel removes that prefix from a name in a result. */
bool resp_scope_channels(struct resp_call *call);
struct slice resp_channel(const struct resp *resp, struct slice name);

/* --- resp_page.c: sets and hashes that hold nothing */
#define RESP_COLLECTIONS (1u << TYPE_SET | 1u << TYPE_MAP)
enum resp_hollow {
    HOLLOW_UNSEEN,  /* no such key has come up */
    HOLLOW_ASKED,   /* one has: what is in it is being asked */
    HOLLOW_CLEARED, /* nothing, and a write wants its place */
    HOLLOW_KNOWN
};
/* resp_hollow_hears looks at a result before its command does. True: resp_hollow_build, or the
 * command's own op once more, comes first. Else `result` is what the command is told; `shown` has
 * room for it. */
bool resp_hollow_hears(struct resp_call *call, const struct result **result, struct result *shown);
enum resp_verdict resp_hollow_build(struct resp_call *call);
/* resp_is_field returns whether a path is that of a map's register or counter, and sets `field`. */
bool resp_is_field(struct slice path, struct slice *field);

/* --- resp_edit.c: keys with one order */
/* Returns whether the client's database is strong. */
static inline bool resp_is_ordered(const struct resp_call *call)
{
    return !call->slot->resp.is_typed && edge_is_strong(call->conn->edge, resp_ns(call->resp));
}
/* Returns whether the owner of the key executes this command. */
bool resp_is_edit(const struct resp_call *call);
/* Returns whether it has placement=together. */
static inline bool resp_is_together(const struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;

    return config->together && config->together(config->context, resp_ns(call->resp));
}
/* resp_edit_ask makes call->op of steps for its key. */
static inline void resp_edit_ask(struct resp_call *call, struct slice steps)
{
    call->op->kind = OP_UPDATE;
    call->op->kv.update = UPDATE_EDIT;
    call->op->kv.returns_value = true;
    call->op->kv.body = steps;
}
/* resp_command_ask does so with one command, kept in the slot's text. False: it does not fit. */
bool resp_command_ask(struct resp_call *call, bool is_resp3, const struct slice *args,
                      uint32_t count);
/* resp_sized_append appends size u16 | bytes. False: the buffer is full. */
static inline bool resp_sized_append(struct buffer *to, struct slice bytes)
{
    const uint8_t size[2] = {(uint8_t)(bytes.size >> 8), (uint8_t)bytes.size};

    return buffer_append(to, size, sizeof size) && buffer_append(to, bytes.data, bytes.size);
}
/* resp_txn_ask makes call->op a transaction of `parts`. */
static inline void resp_txn_ask(struct resp_call *call, struct slice parts)
{
    resp_edit_ask(call, parts);
    call->op->kv.update = UPDATE_TXN;
    call->op->kv.is_multi_row = true;
}
#define RESP_TOO_LARGE                                                                             \
    "a command is limited to 8 MiB (most have 64 MiB with placement=together), and a value to "    \
    "http.value_max"
/* Returns the bytes of the largest command that is worth parsing. */
static inline uint32_t resp_command_max(const struct edge *edge)
{
    return edge->config.resp_value_max ? RESP_LONG_COMMAND_MAX : RESP_COMMAND_MAX;
}
/* Returns whether a command is too large for anything but a program at a sequencer. */
bool resp_is_long(const struct resp_call *call);
/* resp_steps_clear empties a slot's text, to take the steps or parts of an op. */
static inline void resp_steps_clear(struct buffer *text)
{
    buffer_clear(text, EDGE_KEEP_MAX);
    text->max = VALUE_SIZE_MAX;
}

/* --- resp_scan.c */
/* resp_kind_is_vague tells whether a listed key may be of `type`, which the client wants. */
bool resp_kind_is_vague(struct slice type, const struct result_item *item);

/* --- resp_select.c */
/* resp_is_early tells whether a command has to come again, because its database is about to get one
 * order; true: call->fault. */
bool resp_is_early(struct resp_call *call);

/* --- resp_multi.c */
/* resp_is_in_multi tells whether a command belongs into the transaction that has begun; resp_queue
 * puts it there, false: call->fault. resp_refuse notes that EXEC will do nothing. */
bool resp_is_in_multi(const struct resp_call *call);
bool resp_queue(struct resp_call *call);
void resp_refuse(struct resp *resp);
/* Returns whether an EXEC has commands to run, or watched keys to check. */
bool resp_exec_runs(const struct resp_call *call);

/* --- resp_queue.c */
/* resp_queue_watch notes which revision a key must still have, and resp_queue_add keeps a
 * command; false: call->fault. */
bool resp_queue_watch(struct resp_call *call, struct slice name, uint64_t revision);
bool resp_queue_add(struct resp_call *call);
/* Returns a PROGRAM_WATCH for each watched key, whose name includes its namespace. */
struct slice resp_queue_watched(const struct resp *resp);
/* Reads the queued command at offset `*at` into `next`, like resp_read_ahead. False: the end. */
bool resp_queue_read(struct resp_call *next, size_t *at);
/* resp_queue_prepare calls resp_shared_prepare for the queued scripts; true: it has built an op. */
bool resp_queue_prepare(struct resp_call *call);
/* resp_queue_held returns the bytes of memory that all of that takes. */
size_t resp_queue_held(const struct resp *resp);
/* resp_forget_all frees what is queued and watched. */
void resp_forget_all(struct resp *resp);

/* --- resp_script.c */
/* Fetches or stores the script or function that a command names by `word`, like
 * resp_shared_prepare. */
bool resp_script_prepare(struct resp_call *call, const struct resp_command *command, uint32_t index,
                         struct slice word);

/* --- resp_function.c */
/* A function. The slices point into the row of its application's libraries. */
struct resp_function {
    struct slice name, description; /* the description has no data if there is none */
    unsigned flags;                 /* SCRIPT_NO_WRITES and others */
    struct slice code;              /* of its library */
};
/* Looks a function up in such a row, ignoring case. */
bool resp_function_find(struct slice row, struct slice name, struct resp_function *function);

/* --- resp_pubsub.c */
/* resp_listens tells whether a client is told what others say, and nothing else: with version 2 of
 * the protocol it could not tell that from answers. */
static inline bool resp_listens(const struct resp *resp)
{
    return !resp->is_resp3 && resp->listens + resp->shards > 0;
}
/* resp_hears tells whether a command is one that such a client may use; false: call->fault. */
bool resp_hears(struct resp_call *call);
/* resp_message tells a client what it listens to. False: that is no such thing. */
bool resp_message(struct edge_conn *conn, const struct result *result);
/* resp_message_flush sends resp->pushes, unless they have to wait longer. */
void resp_message_flush(struct edge_conn *conn);

/* --- resp_track.c */
/* For a client with tracking: resp_track_command decides whether the keys of a command are tracked,
 * and resp_track_arguments tracks those of a read that is no program. resp_track_turn is called
 * when a command has begun. resp_track_late sends the invalidations that have waited for replies.
 */
void resp_track_command(struct resp_call *call);
void resp_track_arguments(struct resp_call *call);
void resp_track_turn(struct resp *resp);
void resp_track_late(struct edge_conn *conn);
void resp_track_close(struct resp *resp);
/* resp_track_begin is called before a program is sent, resp_track_end with its reply (empty if
 * there is none), and then resp_track_read for each key that it has read. */
void resp_track_begin(struct resp *resp, bool may_write);
void resp_track_end(struct resp *resp, struct slice reply);
void resp_track_read(struct resp_call *call, struct slice name);
bool resp_is_noloop(const struct resp *resp);
/* resp_track_flushed has all tracking clients of this peer discard their caches. */
void resp_track_flushed(struct edge *edge);
/* resp_track_held returns the bytes of memory that tracking takes for a client. */
size_t resp_track_held(const struct resp *resp);

/* --- resp_pubsub.c */
/* resp_exclusive returns the bit that makes the condition of call->op atomic, if it needs one. */
uint8_t resp_exclusive(const struct resp_call *call);
/* resp_notify_text spells what resp_notify_read reads. */
#define NOTIFY_TEXT 16u
const char *resp_notify_text(unsigned notify, char into[NOTIFY_TEXT]);

/* --- resp_put.c: replies */
void resp_put_bulk(struct edge_out *out, struct slice bytes);
void resp_put_text(struct edge_out *out, const char *text);
void resp_put_number(struct edge_out *out, int64_t number);
/* These write one pair of a map. */
void resp_put_field(struct edge_out *out, const char *name, struct slice bytes);
void resp_put_number_field(struct edge_out *out, const char *name, int64_t number);
/* resp_ok replies OK. */
static inline enum resp_verdict resp_ok(struct resp_call *call)
{
    EDGE_PUT(call->out, "+OK\r\n");
    return RESP_DONE;
}
/* These write the whole reply of a command. */
static inline enum resp_verdict resp_reply_number(struct resp_call *call, int64_t number)
{
    resp_put_number(call->out, number);
    return RESP_DONE;
}
static inline enum resp_verdict resp_reply_bulk(struct resp_call *call, struct slice bytes)
{
    resp_put_bulk(call->out, bytes);
    return RESP_DONE;
}
/* resp_null_array returns the reply for an absent array, as after a wait that has timed out. */
static inline const char *resp_null_array(const struct resp *resp)
{
    return resp->is_resp3 ? "_\r\n" : "*-1\r\n";
}
/* resp_number_text writes a number in decimal, zero-terminated, and returns where it starts. */
char *resp_number_text(char into[EDGE_NUMBER_TEXT], int64_t number);
/* resp_put_null is "no such thing", resp_put_count the head of an array, resp_put_pairs that of a
 * map, resp_put_members that of a set: older clients get arrays. */
void resp_put_null(struct edge_out *out, const struct resp *resp);
void resp_put_count(struct edge_out *out, size_t count);
void resp_put_pairs(struct edge_out *out, const struct resp *resp, size_t count);
void resp_put_members(struct edge_out *out, const struct resp *resp, size_t count);
/* resp_put_fault is an error; `result` may be NULL. */
void resp_put_fault(struct edge_out *out, const struct edge_fault *fault,
                    const struct result *result);

/* --- resp_args.c: what stands behind a key. Those that return bool: false, and call->fault */
enum {
    OPTION_NX = 1,
    OPTION_XX = 2,
    OPTION_GT = 4,
    OPTION_LT = 8,
    OPTION_GET = 16,
    OPTION_KEEPTTL = 32,
    OPTION_PERSIST = 64,
    OPTION_EX = 128,
    OPTION_PX = 256,
    OPTION_EXAT = 512,
    OPTION_PXAT = 1024,
    OPTION_MATCH = 2048,
    OPTION_COUNT = 4096,
    OPTION_TYPE = 8192,
    OPTIONS_TIME = OPTION_EX | OPTION_PX | OPTION_EXAT | OPTION_PXAT,
    OPTIONS_END = OPTIONS_TIME | OPTION_KEEPTTL | OPTION_PERSIST
};
struct resp_options {
    unsigned has;                         /* OPTION_* bits */
    struct slice end, match, count, type; /* arguments; `end` of one of OPTIONS_TIME */
};
/* resp_options reads the arguments from number `from` on, which are some of those allowed. */
bool resp_options(struct resp_call *call, uint32_t from, unsigned allowed,
                  struct resp_options *options);
/* resp_number reads a whole number. */
bool resp_number(struct resp_call *call, struct slice text, int64_t *number);
/* resp_seconds reads seconds that may have a fraction, and gives microseconds. */
bool resp_seconds(struct slice text, uint64_t *us);
/* resp_knows_time returns whether the front end's time is confirmed. False: call->fault. */
bool resp_knows_time(struct resp_call *call);
/* resp_end_at reads a time that is meant as one of OPTIONS_TIME, and gives ms since 1970. */
bool resp_end_at(struct resp_call *call, struct slice text, unsigned unit, int64_t *at_ms);
/* resp_end_read gives the end that options say, 0: none. */
bool resp_end_read(struct resp_call *call, const struct resp_options *options, int64_t *at_ms);
/* resp_end_put has call->op end what it writes then; `unit` is the option that said so. Time to
 * live is counted by the clock of whoever writes, a time of day stays what it is. */
void resp_end_put(const struct resp_call *call, int64_t at_ms, unsigned unit);

/* resp_value_text gives a value as text: its bytes, or what a counter shows. False: it is neither.
 */
bool resp_value_text(const struct result *result, char number[EDGE_NUMBER_TEXT],
                     struct slice *text);

#define REDIS_VERSION "7.0.0" /* whose commands these are: clients ask before they use them */

/* --- what handlers share. Those that return bool: false, and call->fault says why */
/* resp_key checks a key and makes it that of call->op. */
bool resp_key(struct resp_call *call, struct slice key);
/* resp_key_name gives the name a key has in rows (keyname.h), until the next one is asked for. */
bool resp_key_name(struct resp_call *call, struct slice key, struct slice *name);
/* resp_text copies a few bytes of an op into the slot, where they stay until its next step. */
bool resp_text(struct resp_call *call, struct slice bytes, struct slice *copy);
/* resp_refused makes the fault of a result that is no success, resp_other_type that of a key with
 * another type, resp_no_word that of an unknown subcommand, or the answer to HELP. */
enum resp_verdict resp_refused(struct resp_call *call, const struct result *result);
/* resp_no_reply makes the fault of a command whose reply was lost or came too late. */
enum resp_verdict resp_no_reply(struct resp_call *call);
/* resp_is_keyless_help returns whether the command is OBJECT HELP, XINFO HELP or the like. */
bool resp_is_keyless_help(const struct resp_call *call);
/* resp_lacks_key returns whether the command ends before its key, and then sets call->fault. */
bool resp_lacks_key(struct resp_call *call);
enum resp_verdict resp_other_type(struct resp_call *call, const struct result *result);
enum resp_verdict resp_no_word(struct resp_call *call);
/* A subcommand that needs no op. A table of them ends with an empty row. */
struct resp_word {
    const char *word;
    uint32_t least, most; /* arguments */
    enum resp_verdict (*answer)(struct resp_call *call);
};
/* resp_answer_word checks the client's subcommand against a table, and runs it. */
enum resp_verdict resp_answer_word(struct resp_call *call, const struct resp_word *words);
/* resp_wrong_arity makes the fault of the command, or of its subcommand unless that is empty. */
enum resp_verdict resp_wrong_arity(struct resp_call *call, const char *subcommand);
/* resp_too_large makes the fault of an answer above EDGE_REPLY_MAX. */
enum resp_verdict resp_too_large(struct resp_call *call);

/* --- what the rows name */

typedef enum resp_verdict resp_builder(struct resp_call *call);
typedef enum resp_verdict resp_renderer(struct resp_call *call, const struct result *result);
#define RESP_BUILD(name) enum resp_verdict name(struct resp_call *call)
#define RESP_RENDER(name)                                                                          \
    enum resp_verdict name(struct resp_call *call, const struct result *result)
bool resp_client_name(struct resp_call *call, struct slice name);
const char *resp_type_text(unsigned type);
/* resp_is_redirected returns whether a command must go to another peer; true: call->fault.
 * `key` is from resp_first_key. */
bool resp_is_redirected(struct resp_call *call, uint32_t key);

/* resp_around.c */
resp_builder resp_any_build, resp_memory_build, resp_transfer;
resp_renderer resp_any, resp_memory, resp_transferred, resp_apart;
/* Returns whether a COPY has the option DB. */
bool resp_transfer_names_database(const struct resp_call *call);
/* resp_clients.c */
resp_builder resp_client_build;
resp_renderer resp_client;
/* resp_config.c */
resp_builder resp_config_build;
resp_renderer resp_config;
/* resp_edit.c */
resp_builder resp_edit, resp_pfcount;
resp_renderer resp_edited, resp_range;
/* resp_flush.c */
resp_builder resp_flush;
resp_renderer resp_flushed;
/* resp_function.c */
resp_builder resp_function_build;
resp_renderer resp_function;
/* resp_info.c */
resp_builder resp_info_build;
resp_renderer resp_info;
/* resp_kv.c */
resp_builder resp_get, resp_set, resp_put, resp_del, resp_modify;
resp_renderer resp_value, resp_value_or_null, resp_length, resp_is, resp_type, resp_ttl,
    resp_stored, resp_done, resp_gone, resp_modified;
/* resp_multi.c */
resp_builder resp_watch;
resp_renderer resp_multi, resp_watched, resp_unwatch, resp_exec, resp_discard;
/* resp_page.c */
resp_builder resp_page;
resp_renderer resp_members, resp_fields;
/* resp_pubsub.c */
resp_builder resp_publish, resp_subscribe, resp_pubsub_build, resp_reset_build;
resp_renderer resp_published, resp_subscribed, resp_pubsub, resp_reset;
/* resp_scan.c */
resp_builder resp_scan, resp_keys_build, resp_size_build;
resp_renderer resp_scanned, resp_keys, resp_size;
/* resp_script.c */
resp_builder resp_eval, resp_script_build;
resp_renderer resp_script;
/* resp_select.c */
resp_builder resp_select_build;
resp_renderer resp_select;
/* resp_self.c */
resp_renderer resp_ping, resp_echo, resp_quit, resp_auth, resp_hello, resp_no_effect, resp_time;
resp_renderer resp_readonly, resp_replicas;
resp_builder resp_replicas_build;
/* resp_slow.c */
resp_renderer resp_slowlog, resp_latency, resp_monitor;
/* resp_table.c */
resp_renderer resp_commands, resp_acl;
/* resp_topology.c */
resp_builder resp_sentinel_build, resp_cluster_build;
resp_renderer resp_sentinel, resp_role, resp_cluster;
/* resp_type.c */
resp_builder resp_add, resp_hll_add, resp_member_add, resp_member_del, resp_member_get,
    resp_field_set, resp_field_put, resp_field_get, resp_field_make, resp_field_add, resp_field_del;
resp_renderer resp_sum, resp_hll_added, resp_estimate, resp_new_one, resp_member, resp_field_new,
    resp_field, resp_field_is, resp_field_made, resp_field_sum, resp_field_gone;

#endif
