/* node_txn.h: what the files that make transactions share (node_txn.c tells the whole). */
#ifndef GOSSAMER_NODE_TXN_H
#define GOSSAMER_NODE_TXN_H

#include "node_strong_impl.h"

#define TXN_RECORD_FIXED 9u /* bytes of a record beside the request: then u8 | wall ms u64 */

enum txn_phase {
    PHASE_QUEUED, /* behind another transaction of this peer */
    PHASE_LOOK,
    PHASE_TAKE,
    PHASE_BACK, /* one key is waited for, and those behind it are let go */
    PHASE_HOLD, /* all keys are had, and scripts run once more */
    PHASE_COMMIT,
    PHASE_DO,
    PHASE_LET,
    PHASE_ASK,
    PHASE_WAIT
};

/* Who a transaction is for. */
enum txn_use {
    USE_CLIENT,  /* one request, or what another peer has left */
    USE_DRAFT,   /* a draft is read */
    USE_CHECK,   /* a script that changed nothing: is all as it has read it? */
    USE_SCRIPTS, /* what scripts have changed */
};

struct txn_key {
    struct txn_part part;
    uint32_t place;     /* of the part in the request */
    bool is_asked;      /* it may be had */
    bool is_had;        /* and is; then `holds` and `why` are what it told */
    bool holds;         /* its tests */
    enum status why[2]; /* a side cannot be done, `then` last */
    uint32_t sizes[2];  /* of its answer, in the same order */
    struct blob *answer;
    uint64_t seen;    /* LOOK: its revision, and 1. DO: the new one */
    uint64_t absence; /* LOOK at a key without a revision: see key_look */
};

struct node_txn {
    uint64_t number;
    struct node_task *client; /* NULL: nobody waits for it */
    enum txn_phase phase;
    enum txn_use use;
    struct list scripts;     /* USE_CHECK, USE_SCRIPTS */
    uint32_t awaited;        /* HOLD: scripts that are run once more */
    struct node_task *alarm; /* HOLD: ends it */
    struct list queue;       /* transactions that wait for this one */
    struct list in_queue;    /* QUEUED: in such a list, or among those that are ready */
    uint64_t awaited_key;    /* QUEUED: hash of the key that it waits for */
    instant admitted;        /* when it left the queue */
    struct dot name;
    uint64_t above; /* the next name is */
    uint64_t wall_ms;
    struct blob *request;
    bool is_running;     /* txn_run is on the stack */
    uint8_t looks;       /* at all keys, of one that only reads */
    bool is_moving;      /* LOOK: a key is not as it was the last time */
    bool is_unproven;    /* LOOK: a key without a revision may have existed since the last time */
    bool is_drop;        /* a deletion without a record (node_txn_drop.c) */
    bool is_met;         /* somebody has one of them, or has given this one up */
    bool is_lost;        /* a key may be let go at any time */
    bool is_repeated;    /* it was made before, for the same request of the client */
    bool is_then;        /* all tests hold */
    bool was_then;       /* is_repeated: they did */
    bool is_unknown;     /* whether the record says so */
    enum status status;  /* why it failed */
    size_t shown;        /* LOOK: bytes of the answers so far */
    uint32_t busy;       /* the first key that another one has */
    uint32_t next, open; /* the key that is asked next; questions that are out */
    uint32_t count;
    struct txn_key keys[]; /* by name */
};

/* What a key holds, as scripts of this peer see it (node_txn_draft.c). */
struct txn_draft {
    struct blob *name; /* namespace 0 key */
    size_t ns_size;
    struct blob *owned, *sent, *now; /* encoded objects; NULL: nothing is known */
    uint64_t revision;               /* of `owned`; DRAFT_UNSURE: its owners know */
    uint64_t owned_turn, sent_turn;  /* local versions of the three: a number names one value */
    uint64_t turn;
    uint64_t expected;         /* scratch for node_script_is_serial */
    uint64_t txn;              /* number of the transaction that is at it; 0: none is */
    uint32_t pins;             /* scripts that are over, and not told yet */
    uint32_t walk;             /* the last one that came by */
    bool is_loading, is_large; /* its owners are being asked; or have to be each time */
    bool is_guess;             /* `owned` is this peer's copy, and no quorum has shown it yet */
    instant read;
    struct blob *past, *tried; /* steps of a script that runs, and what `now` becomes by them */
    struct script_part *parts; /* node_script_chain */
    struct list waiting;       /* tasks: for what it holds */
    struct list in_used;
};
#define DRAFT_UNSURE UINT64_MAX

struct txn_drafts {
    struct map map;          /* name -> struct txn_draft */
    struct list used;        /* the same; the last one was used last */
    size_t size;             /* bytes of all values */
    uint64_t turns;          /* the newest */
    uint32_t walks;          /* over scripts and their drafts */
    struct list scripts;     /* all that are over, and not told yet */
    struct list queue;       /* those that are in no transaction */
    struct list line;        /* tasks: first questions of scripts, while another one runs */
    uint32_t running;        /* scripts that have been answered, and go on: one, unless others come
                                back that had to wait for a draft */
    instant heard;           /* when one of them asked last */
    struct node_task *alarm; /* ends that, if they are silent */
    instant late_at;         /* when a script last missed the locks that were held for it */
    uint32_t hold_doublings; /* of the time for which locks are held for a script */
};

/* A script that is over. */
struct txn_script {
    struct list in_all, in_list;
    struct node_task *task; /* NULL: its client has been told */
    struct blob *memory;    /* of the task: steps lie in it */
    bool writes;
    uint32_t count;
    struct script_part {
        struct txn_draft *draft;
        struct slice steps;       /* empty: it was only read */
        uint64_t read, wrote;     /* versions of the working copy before and after the script */
        struct script_part *next; /* node_script_chain */
    } parts[];
};

/* What transactions want of those who have scripts run (node_txn_script.c has the table): nobody
 * here calls them, for they call us. */
struct txn_scripts {
    /* The steps that take key number `i` if it is what scripts have read, and else tell what it is;
     * empty: no memory. */
    struct slice (*test)(struct node *node, const struct node_txn *txn, uint32_t i);
    /* All keys have been looked at. */
    void (*looked)(struct node *node, struct node_txn *txn);
    /* All are had, but some are not what the scripts have read: they run once more. */
    void (*moved)(struct node *node, struct node_txn *txn);
    /* The keys are free. */
    void (*ended)(struct node *node, struct node_txn *txn);
    /* The time of a task is up: that of a script, or one that looks after them. False: neither. */
    bool (*expired)(struct node *node, struct node_task *task);
    /* There is news of a key. */
    void (*news)(struct node *node, struct slice ns, struct slice key);
    void (*close)(struct node *node);
};

#define TXNS_MAX 8192u /* at once, clients that wait for news among them */
#define TXNS_STUCK 64u
#define TXNS_USERS 16384u
#define TXNS_LOCKS 1024u
struct node_txns {
    uint64_t serial;
    uint64_t hot;                 /* hash of the key that others had last when one was taken */
    instant met;                  /* when */
    struct dot stuck[TXNS_STUCK]; /* whose records were asked lately, by hash */
    uint32_t count;
    struct txn_drafts *drafts;         /* owned; NULL: no script came */
    const struct txn_scripts *scripts; /* the same */
    struct node_txn *all[TXNS_MAX];
    instant helped_at; /* when those of others were last taken up, */
    uint32_t helps;    /* and how many at that moment */
    struct txn_user {
        uint64_t hash, txn; /* a key, and the number of the latest transaction admitted for it */
    } users[TXNS_USERS];
    struct list ready; /* admitted, and not started yet */
    bool is_starting;  /* the loop that starts them is on the stack */
    struct txn_lock {
        struct dot name; /* of a transaction */
        instant since;   /* when a request first waited for one of its locks here */
    } locks[TXNS_LOCKS];
    uint64_t rtt_us;   /* to the farthest live member */
    instant rtt_until; /* when that is computed again */
};

/* --- node_txn.c */

/* Has a new transaction take its keys, or look at them; has one go on with a phase. */
void node_txn_start(struct node *node, struct node_txn *txn);
void node_txn_look(struct node *node, struct node_txn *txn);
void node_txn_go(struct node *node, struct node_txn *txn, enum txn_phase phase);

/* --- node_txn_drop.c */

/* Turns a request for a lock into that of a deletion without a record. */
void node_drop_mark(struct node *node, struct txn_ask *ask);
bool node_drop_is_marked(const struct txn_ask *ask);
/* Called while the lock `holder` blocks such a request. Has the holder aborted after a while. */
void node_drop_waits(struct node *node, const struct node_task *task, const struct dot *holder);
/* Returns whether a task is a read by the garbage collector that would abort a running deletion. */
bool node_drop_is_spared(struct node *node, const struct node_task *task,
                         const struct crdt_order *order);

/* --- node_txn_queue.c */

/* Queues a client's transaction behind one that uses the same key, or adds it to `ready`. */
void node_txn_enqueue(struct node *node, struct node_txn *txn);
/* Frees a transaction that has finished, and adds those that may run now to `ready`. */
void node_txn_dequeue(struct node *node, struct node_txn *txn);

/* --- node_txn_record.c */

/* Gives a transaction a new name, if possible one whose record has a reachable quorum. */
void node_txn_name(struct node *node, struct node_txn *txn);
/* Returns whether the peer with this clock actor chose the name. */
bool node_txn_is_from(const struct dot *name, uint64_t actor);
/* The namespace and key of a transaction's record; the key is written to `key`. */
struct txn_part node_txn_record(const struct dot *name, char key[TXN_RECORD_NAME]);

/* --- node_txn_copy.c */

/* What this peer has of a key. */
struct txn_copy {
    struct blob *value; /* an encoded object; it lasts for this step */
    uint64_t revision;
    bool is_calm; /* no transaction has it, and its time is not over */
    bool is_paged;
};

/* False: it has nothing at hand that a draft can be made of. */
bool node_copy_read(struct node *node, const struct txn_part *part, struct txn_copy *copy);
/* For commands on such a value: they read the pages that are at hand, and make none. */
struct redis_pages *node_copy_pages(struct node *node, const struct txn_part *part);
/* Starts to read the page for which a command on these pages has returned COLD. */
void node_copy_warm(const struct redis_pages *pages);

/* --- node_txn_draft.c */

/* What there is of drafts; NULL: there is none. node_drafts_new begins, node_drafts_close frees it.
 */
struct txn_drafts *node_drafts_new(struct node *node);
struct txn_drafts *node_drafts(struct node *node);
void node_drafts_close(struct node *node);
/* The draft of a part's key. It is read first if need be: then it is_loading. NULL: no room. */
struct txn_draft *node_draft_open(struct node *node, const struct txn_part *part);
/* The same, if there is one; and the part that names its key. */
struct txn_draft *node_draft_find(struct node *node, struct slice ns, struct slice key);
struct txn_part node_draft_part(const struct txn_draft *draft);
/* The draft of key number `i`. */
struct txn_draft *node_txn_draft(struct node *node, const struct node_txn *txn, uint32_t i);
/* Makes the steps of a question on a draft, which stays as it is. */
enum status node_draft_ask(struct node *node, struct txn_draft *draft, struct slice steps,
                           struct buffer *answers);
/* Makes steps on a draft, on `now` of it. OK: `made` is what it is then, unless that is NULL; else
 * as redis_edit. */
enum status node_draft_run(struct node *node, const struct txn_draft *draft, struct slice steps,
                           struct buffer *answers, struct blob **made);
/* The steps that take a key if it is what the draft says, and else tell what it is. */
struct slice node_draft_test(struct node *node, const struct node_txn *txn, uint32_t i);
/* Takes in what an owner has told who was asked for it, or who was tested. */
void node_draft_seen(struct node *node, struct txn_draft *draft, struct slice told,
                     uint64_t revision);
void node_draft_told(struct node *node, struct txn_draft *draft, struct slice told);
/* A script has changed it; a transaction takes that along, or has made it. */
void node_draft_write(struct node *node, struct txn_draft *draft, struct blob *value);
void node_draft_send(struct txn_draft *draft, uint64_t txn);
void node_draft_made(struct txn_draft *draft, uint64_t revision);
/* Owners have laid a large value out anew, in other pages: so does its draft, with its `parts`. */
void node_draft_renew(struct node *node, struct txn_draft *draft);
/* It is again as it was sent; as the owners have it; or nobody knows. */
void node_draft_back(struct node *node, struct txn_draft *draft);
void node_draft_drop(struct node *node, struct txn_draft *draft);
void node_draft_lose(struct node *node, struct txn_draft *draft);
/* There is news of a key. */
void node_draft_forget(struct node *node, struct slice ns, struct slice key);

/* --- node_txn_script.c */

/* Whoever ran has come to his end, or waits. The next one may begin. */
void node_script_next(struct node *node);

/* --- node_txn_batch.c */

/* Tells a script what it asked for; why it is not told; or whether all of its changes are made,
 * else it runs once more. */
void node_script_say(struct node *node, struct node_task *task, struct slice answers,
                     uint64_t revision);
void node_script_fail(struct node *node, struct node_task *task, enum status status,
                      enum outcome outcome);
void node_script_told(struct node *node, struct txn_script *script, bool is_made);
void node_script_free(struct txn_script *script);
/* The same for all in a list. */
void node_script_tell(struct node *node, struct list *scripts, enum status status,
                      enum outcome unless_ok);
/* The first one of a list; NULL: it is empty. */
struct txn_script *node_script_first(struct list *scripts);
/* The drafts of a transaction, if there is one, and behind them the others that scripts have to do
 * with. They last for this step. */
struct txn_draft **node_script_drafts(struct node *node, const struct node_txn *txn,
                                      const struct list *scripts, uint32_t *count);
/* Checks that running the scripts in list order, starting from the values that the owners will
 * validate, gives each script exactly the versions that it read and ends at the current working
 * copies. No transaction is built from scripts that fail this check. */
bool node_script_is_serial(const struct list *scripts, struct txn_draft **drafts, uint32_t count);
/* Makes all scripts in the list run again, and reverts the working copies to the owners' values. */
void node_script_reject(struct node *node, struct list *scripts, struct txn_draft **drafts,
                        uint32_t count);
/* Gives each of these drafts its `parts`: what the scripts have done to it, in their order. */
void node_script_chain(const struct list *scripts, struct txn_draft **drafts, uint32_t count);
/* A request of what scripts have done to each key; empty: there was no memory. */
struct slice node_script_request(struct node *node, const struct list *scripts,
                                 struct txn_draft **drafts, uint32_t count);
/* Tells whether one of its drafts is marked. node_script_spread marks those of all scripts in the
 * queue that have to do with a marked one. */
bool node_script_touches(const struct txn_script *script, uint32_t walk);
void node_script_spread(struct txn_drafts *drafts, uint32_t walk);
/* Begins what can begin. */
void node_script_start(struct node *node);
/* Who has only read has looked again. */
void node_script_checked(struct node *node, struct node_txn *txn);

/* --- node_txn_hold.c */

/* A task that has nobody to answer to, and ends after a while; NULL: there is no room. */
struct node_task *node_script_alarm(struct node *node, uint64_t txn, uint64_t after);
void node_script_calm(struct node *node, struct node_task **alarm);
/* All keys are had, but some are not what the scripts have read: they run once more. When all have,
 * or time is up, it goes on. */
void node_script_moved(struct node *node, struct node_txn *txn);
void node_script_resume(struct node *node, struct node_txn *txn);
/* The keys are free. */
void node_script_ended(struct node *node, struct node_txn *txn);

/* --- node_txn_ask.c */

/* What there is of transactions; NULL: no memory. */
struct node_txns *node_txns(struct node *node);
/* Takes another request for the same keys in their order. False: no memory. */
bool node_txn_refill(struct node_txn *txn, struct slice request);

/* A transaction over what `request` names. NULL: there is no room; BAD in `why`: it is none. */
struct node_txn *node_txn_new(struct node *node, struct slice request, enum status *why);
void node_txn_free(struct node *node, struct node_txn *txn);
/* The one with this number; NULL: it has ended. */
struct node_txn *node_txn_find(const struct node *node, uint64_t number);
/* Tells whether clients may have one more; the last places are for ending what is stuck. */
bool node_txn_has_room(const struct node *node);
/* Restarts the default timeout of a client that is making progress in a queue. */
void node_txn_renew(struct node *node, struct node_task *task);
/* The time of a client has run out. Returns true if it gets more: it uses the Redis protocol, which
 * has no timeouts, and either this peer has just stalled or the outcome `is_pending`. */
bool node_txn_extend(struct node *node, struct node_task *task, bool is_pending);
/* The time that the network adds to one transaction under contention. */
uint64_t node_txn_latency(struct node *node);
/* Returns whether this peer may take up one more transaction of another peer in this step. */
bool node_txn_may_help(struct node *node);
/* Asks about a key, or about the record. False: all tasks are taken. */
bool node_txn_ask(struct node *node, struct node_txn *txn, uint32_t place,
                  const struct txn_ask *ask);
/* What a record keeps: enough for anybody to do the rest. */
struct slice node_txn_rest(struct node *node, const struct node_txn *txn);
/* Returns the answers of all keys, in the order of the request. Empty: some are lost. */
struct slice node_txn_reply(struct node *node, const struct node_txn *txn);
/* Tells whether a transaction does nothing but read strings. */
bool node_txn_reads(const struct node_txn *txn);
/* Notes that the `busy` key is contended. node_txn_hot returns the index of the key that was
 * recently contended, or the number of keys if there is none. */
void node_txn_met(struct node *node, const struct node_txn *txn);
uint32_t node_txn_hot(struct node *node, const struct node_txn *txn);
/* Notes that a transaction is stuck. node_txn_is_ending tells whether this peer is at letting its
 * key go already; without a key: at doing all that it lists. */
void node_txn_stuck(struct node *node, const struct dot *name);
bool node_txn_is_ending(const struct node *node, const struct dot *name,
                        const struct txn_part *key);
/* Deletes the record; nobody needs it any more. */
void node_txn_forget(struct node *node, const struct node_txn *txn);

#endif
