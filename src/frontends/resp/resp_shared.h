/* resp_shared.h: loaded scripts and SCAN cursors, which must work at every peer (resp_shared.c).
 *
 * A function here that returns true has built call->op, and its caller returns RESP_OP. The result
 * goes to resp_shared_hear, and the command's build function then runs again with the same step. */
#ifndef GOSSAMER_EDGE_RESP_RESP_SHARED_H
#define GOSSAMER_EDGE_RESP_RESP_SHARED_H

#include "conn/edge_conn.h"
#include "hash.h"

#define SHARED_KEY_SIZE 72u /* bytes of the longest key in RESP_NAMESPACE, and a zero */

/* A script that this peer has cached. */
struct shared_script {
    char sha[2 * SHA1_SIZE + 1]; /* in hex */
    struct blob *text;           /* NULL: the entry is free */
    bool is_stored;              /* other peers can find it */
    bool is_sent;                /* a program has carried its text to a sequencer */
    instant store_at;            /* its next use after this time stores it again */
};

/* A SCAN cursor that this peer has cached. */
struct shared_cursor {
    uint64_t number;   /* 0: the entry is free */
    struct buffer key; /* the scan continues after this key */
    instant store_at;  /* as for a script */
};

/* The libraries of an application, as this peer has last read them (resp_function.c). */
struct shared_functions {
    struct label app;
    struct blob *row; /* NULL: the entry is free */
    instant check_at; /* when they are read again */
    uint64_t flushes; /* edge_config.flushes when they were requested */
};

/* The caches of a peer. They are rings, in which a new entry replaces the oldest. */
struct resp_shared {
    struct shared_script scripts[RESP_SCRIPTS_MAX];
    unsigned script_next;
    size_t script_bytes; /* of the texts, which count in the memory budget */
    uint64_t generation; /* of the cached scripts; each SCRIPT FLUSH starts a new one */
    instant check_at;    /* when the generation is read again */
    uint64_t flushes;    /* edge_config.flushes when that was last asked of a quorum */
    size_t stored_bytes; /* of the scripts that this peer has stored since the budget was reset */
    instant reset_at;    /* when that budget is reset next */
    struct shared_cursor cursors[RESP_CURSORS_MAX];
    unsigned cursor_next;
    struct shared_functions functions[RESP_FUNCTION_CACHES];
    unsigned function_next;
};

/* What a client's latest op points to. Each client has its own, because the driver may collect the
 * ops of several clients before it reads one. */
struct shared_op_room {
    char key[SHARED_KEY_SIZE];
    struct blob *value;
};

/* The op that a command has in flight in RESP_NAMESPACE. */
enum shared_op {
    SHARED_NONE,
    SHARED_PEEK_GENERATION, /* at one replica */
    SHARED_GET_GENERATION,
    SHARED_PUT_GENERATION,
    SHARED_ANNOUNCE, /* the new generation, to all peers */
    SHARED_GET_SCRIPT,
    SHARED_PUT_SCRIPT,
    SHARED_GET_CURSOR,
    SHARED_PUT_CURSOR,
    SHARED_GET_FUNCTIONS, /* in FUNCTIONS_NAMESPACE */
};

/* The progress of one command. */
struct shared_work {
    uint8_t op, last_op; /* enum shared_op: in flight; answered last */
    bool is_checked;     /* the generation has been read from a quorum */
    bool is_doubtful;    /* one replica has reported another generation */
    bool has_functions;  /* SHARED_GET_FUNCTIONS has been answered */
    enum status status;  /* of `last_op` */
    uint32_t next;       /* the scripts with a lower index are prepared */
    uint64_t subject;    /* of the op: a cursor, a generation, `flushes`, or the hash of a SHA-1 */
};

/* How a command names a script. */
enum shared_use { USE_EVALSHA, USE_EVAL, USE_EXISTS, USE_LOAD };

struct resp_call;

/* Takes the result of an op that a function of this header has built. */
void resp_shared_hear(struct resp_call *call, const struct result *result);
/* Frees the cached scripts and cursors. */
void resp_shared_close(struct edge *edge);

/* Returns the cached script with this SHA-1, or NULL. */
struct shared_script *resp_shared_find(struct edge *edge, struct slice sha);
/* Returns the cached script with this text, which is added if necessary. */
struct shared_script *resp_shared_learn(struct edge *edge, struct slice text);
/* Fetches the script with the SHA-1 `word` from other peers, or stores the text `word` for them.
 * The scripts of one command must have increasing indexes. */
bool resp_shared_prepare(struct resp_call *call, uint32_t index, struct slice word,
                         enum shared_use use);
/* Returns the cached script that EVAL or EVALSHA names by `word`, or NULL if it is unknown or
 * resp_shared_prepare would have to build an op first. */
struct shared_script *resp_shared_ready(const struct resp_call *call, struct slice word,
                                        enum shared_use use);
/* Makes all peers forget their scripts. When it returns false, the command's `status` says whether
 * that has succeeded. */
bool resp_shared_flush(struct resp_call *call);

/* Builds the op that makes every peer check its scripts and functions before their next use. */
void resp_shared_announce(struct resp_call *call);

/* Builds the op that reads the client's libraries into resp->functions, which is NULL if it fails.
 */
void resp_shared_fetch_functions(struct resp_call *call);
/* Returns the client's libraries if the cache is fresh, or else NULL. */
struct blob *resp_shared_functions(const struct resp_call *call);
/* Makes call->op a read of the client's libraries. */
void resp_shared_name_functions(struct resp_call *call);

/* Returns the cursor that continues a scan after `key`, or 0 if memory runs out. */
uint64_t resp_shared_cursor(struct resp_call *call, struct slice key);
/* Stores such a cursor for other peers, unless it is 0 or has been stored lately. */
bool resp_shared_store_cursor(struct resp_call *call, uint64_t number);
/* Returns OK and the key of a cursor, valid until the next cursor is cached. COLD: call
 * resp_shared_fetch_cursor first. Any other status is the result of that fetch. */
enum status resp_shared_cursor_key(const struct resp_call *call, uint64_t number,
                                   struct slice *key);
/* Builds the op that fetches a cursor. */
void resp_shared_fetch_cursor(struct resp_call *call, uint64_t number);

#endif
