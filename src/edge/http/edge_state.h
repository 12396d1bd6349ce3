/* edge_state.h: what a peer's HTTP consists of: the edge, one request on its way in (call), one
 * request in work (slot), one answer on its way out. */
#ifndef GOSSAMER_EDGE_STATE_H
#define GOSSAMER_EDGE_STATE_H

#include "date.h"
#include "edge.h"
#include "edge_body.h"
#include "edge_head.h"
#include "hash.h"
#include "list.h"
#include "prng.h"

#define EDGE_MADE_KEY_SIZE 26 /* 128 bits in base 32 */
#define EDGE_ID_TEXT (2 * NODE_ID_SIZE)

/* Where a walk over keys goes on. */
struct edge_cursor {
    uint64_t number;   /* 0: free */
    struct buffer key; /* behind this one */
    uint64_t client;   /* that got it */
    uint64_t turn;     /* cursors that were given before it */
    bool is_spent;     /* its page has been answered */
};

/* What a connection needs only while it has something to say or to hear. */
struct edge_spare {
    struct buffer input, output;
    struct edge_slot *slots;
    uint32_t capacity;
};
#define EDGE_SPARES_MAX 1024u /* kept for the next connections that speak */

/* A request that belonged to a trace. */
struct edge_traced {
    struct hash16 id;
    uint64_t parent;  /* the client's span; 0: it named none */
    uint64_t wall_ms; /* when it was answered */
    const struct edge_route *route;
    uint64_t took_us;
    unsigned status;
    bool is_head;
    uint8_t path_size, hop_count;
    char path[128]; /* as much as there is room for */
    struct route_hop hops[ROUTE_MAX];
};

/* The last of them (edge_traces.c): the newest at (count - 1) % TRACES_MAX. */
struct edge_traces {
    uint64_t slow_us; /* a request that takes so long is one of them */
    uint32_t gap;     /* one in so many is sampled; 0: none */
    uint32_t left;    /* requests until the next one */
    uint64_t count;
    struct edge_traced items[TRACES_MAX];
};

/* A command that took long (resp/resp_slow.c). */
struct edge_slow {
    uint64_t number, wall_ms, took_us;
    struct buffer text; /* its arguments, the client's address and name, as a reply has them */
};

/* A script whose SHA-1 a client may name (resp/resp_script.c). */
struct edge_script {
    char sha[2 * SHA1_SIZE + 1]; /* in hex */
    struct blob *text;           /* NULL: free */
};

/* The index that this peer last returned for a listing of Consul's keys (consul_list.c). */
#define EDGE_LISTINGS_MAX 1024u
struct edge_listing {
    uint64_t name, content; /* hashes of the prefix, and of the keys with their entity tags */
    uint64_t index;
    uint64_t used_ms; /* wall clock time of the last request; 0: the entry is free */
};

struct edge {
    struct edge_config config;
    struct prng prng;
    bool is_leaving;           /* the driver is stopping */
    uint64_t wall_ms, born_ms; /* now; when it was first told */
    struct date_clock clock;   /* for TIME of Redis */
    char date[29];             /* of wall_ms, "Sat, 21 Nov 2026 10:00:00 GMT" */
    struct edge_head head;     /* scratch: the head being looked at */
    llhttp_t parser;           /* scratch, same */
    struct edge_fault fault;   /* scratch: why the request in hand is refused */
    struct label host;         /* the Host that was ours last: most requests name it again */
    char common[160];          /* header lines every reply has, without the Date */
    size_t common_size;
    struct slice *args; /* owned; scratch: config.args_max of a Redis command, most of them never
                         * touched; NULL: no client has spoken it yet */
    struct list redis;  /* clients that speak it, the oldest first (resp_clients.c) */
    uint64_t resp_clients, resp_counts[RESP_COMMANDS_MAX]; /* that ever came; commands by row */
    struct edge_cursor cursors[RESP_CURSORS_MAX];          /* of SCAN */
    uint64_t cursor_count;                                 /* that were ever given */
    struct edge_script scripts[RESP_SCRIPTS_MAX];          /* the newest ones */
    unsigned script_next;
    struct edge_slow slow[RESP_SLOW_MAX]; /* the newest at (slow_count - 1) % RESP_SLOW_MAX */
    uint64_t slow_count, slow_from;       /* that ever were; since SLOWLOG RESET */
    int64_t slow_us;                      /* what they took at least; -1: none is kept */
    uint32_t slow_max;                    /* how many are shown */
    struct script_texts *texts;           /* those that have run, in Lua's own form */
    uint64_t script_work;                 /* of all scripts in this loop iteration (script.h) */
    struct edge_spare spares[EDGE_SPARES_MAX]; /* owned; the last one was used last */
    uint32_t spare_count;
    size_t held;         /* bytes of EDGE_BUDGET that are in use */
    size_t script_bytes; /* of them, the texts in `scripts` */
    uint32_t listeners;  /* connections that ever were, and are open */
    unsigned notify;     /* NOTIFY_*: what Redis clients hear of changes of keys */
    /* appends what /metrics says of commands (resp_table.c) */
    void (*put_counts)(struct edge_out *out, const struct edge *edge);
    /* the row of a command that another one is made of (resp_table.c); NULL: there is none */
    const struct resp_command *(*find_command)(struct slice name);
    uint64_t took_us; /* the core for all answers together */
    struct edge_traces traces;
    struct edge_listing listings[EDGE_LISTINGS_MAX];
    uint64_t etcd_born; /* when the table of etcd's clients came into being; 0: it may be gone */
    uint64_t made_ms;   /* of the newest key made for POST */
    uint64_t made[2];   /* its random part: 16 and 64 bits, rising within one millisecond */
};

enum edge_scope { SCOPE_NONE, SCOPE_READ, SCOPE_WRITE, SCOPE_METRICS, SCOPE_ADMIN };

/* What becomes of a request after its head, or after its body. */
enum edge_verdict {
    VERDICT_OP,    /* the core must answer */
    VERDICT_LOCAL, /* the route's reply function can answer without a result */
    VERDICT_FAULT, /* call->fault says why not */
};

struct edge_slot;
struct edge_call;
struct edge_answer;

/* One row of the route table: the decision to permit is taken on the same row that runs. */
struct edge_route {
    const char *pattern; /* "{x}" is one segment, "{x...}" the rest */
    unsigned methods;    /* bits of enum edge_method */
    enum edge_scope scope;
    bool is_local_only; /* only from this machine */
    uint32_t body_max;  /* 0: value_max, and the body is dropped unless the build keeps it */
    const char *params; /* query parameters it takes, separated by spaces */
    const char *later;  /* parameters with a meaning that is not built yet: 501 */
    /* makes the op from the head */
    enum edge_verdict (*build)(struct edge_call *call);
    /* completes the op from the body; NULL when there is nothing to do */
    enum edge_verdict (*finish)(struct edge_call *call, struct slice body);
    /* renders the answer; result is NULL after VERDICT_LOCAL */
    void (*reply)(struct edge_answer *answer, const struct result *result);
    const char *summary; /* for /openapi.json */
    const char *example; /* "STATUS,.. TARGET BODY" as a new cluster answers it, and the other
                          * successes; locks of a namespace `strong` that is one. NULL: none */
};

/* The routes of a listener, where they are not Gossamer's own. Each route reads the query by
 * itself.
 */
struct edge_site {
    const struct edge_route *routes; /* none has `later` */
    size_t count;
    const char *page; /* that lists them */
    /* puts the document of a problem and says its status; NULL: a line of text */
    unsigned (*put_fault)(struct edge_out *out, const struct edge_fault *fault);
    bool has_plain_token; /* Authorization is the token, with nothing before it */
};

#define EDGE_PARAMS_MAX 8

/* One query parameter, decoded into the slot's text. */
struct edge_param {
    struct slice name, value;
};

/* A request between its first byte and its op. */
struct edge_call {
    struct edge *edge;
    struct edge_slot *slot;
    const struct edge_route *route;
    const struct edge_site *site; /* NULL: Gossamer's own */
    const struct edge_head *head; /* NULL once the body is awaited */
    struct op *op;
    struct edge_fault *fault;
    const char *crowd; /* why only who looks after the peer is heard; NULL: all are */
    bool is_loopback, is_trusted;
    const struct token *token; /* of the list, that lets the request in; NULL: another right does */
    struct slice parts[2];     /* of the pattern: a segment decoded, "..." as it came */
    unsigned param_count;
    uint32_t letters; /* bit c % 32: a name begins with c; most that are asked for are none */
    struct edge_param params[EDGE_PARAMS_MAX];
};

/* AGAIN: the core has answered a question, and gets the op itself next. */
enum edge_slot_state { SLOT_FREE, SLOT_READING, SLOT_OPEN, SLOT_AGAIN, SLOT_DONE };
/* What a reader of siblings asked for. */
enum edge_form { FORM_PLAIN, FORM_ALL, FORM_ONE };
/* What a client can unpack. */
enum edge_coding { CODING_NONE, CODING_GZIP, CODING_ZSTD };

/* What is known of a command of a Redis client (resp/resp_conn.c). */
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
    uint32_t index;       /* of a part, among all parts of its command */
    uint32_t parts, left; /* ops it is made of; not answered yet */
    int64_t number;       /* what it counts */
    size_t size;          /* bytes its parts have written; how far its text is used */
    uint32_t last;        /* FLUSHDB: where the last deleted name stands; SCAN: keys found */
    bool is_run;          /* it is made of others (resp_run.c) */
    bool is_edit;         /* its owner carries it out (resp_edit.c) */
    bool is_typed;        /* which it cannot, for the key holds a type that Redis does not have */
    uint32_t place;       /* in the op of another command, 0: it has its own */
};

/* What a request asks next, after the answer `result`: fills slot->write. False: that one is for
 * the client. */
typedef bool edge_again(struct edge_slot *slot, const struct result *result);

/* A request in work: what its answer needs. */
struct edge_slot {
    enum edge_slot_state state;
    bool is_head; /* HEAD: everything but the body */
    bool is_last; /* the connection closes behind this answer */
    bool is_http10;
    bool is_verbose;                   /* checks one per line */
    bool is_echo;                      /* return=body */
    bool has_trace;                    /* a valid traceparent came in, or an id was made */
    bool is_timed;                     /* timing=true */
    bool is_known;                     /* the client has a good copy of the page it asks for */
    bool is_stream;                    /* the answer goes on: events, until somebody ends it */
    bool is_patient;                   /* it is a stream, or waits for news: no time is long */
    bool is_begun;                     /* the head of a stream is written */
    bool is_lines;                     /* it is lines of JSON */
    bool has_values;                   /* and has values in it */
    bool is_unsent;                    /* a write that the core has never got */
    bool is_source;                    /* of a browser's EventSource, as far as can be seen */
    bool is_batch;                     /* its body is a list of operations */
    bool sends_msgpack, wants_msgpack; /* where others have JSON */
    bool is_mute;                      /* a stream that says nothing while nothing happens */
    unsigned part; /* it is operation number so many of a batch, 0: a request of its own */
    struct edge_resp_work resp;
    enum edge_form form;
    enum edge_coding coding;                /* the client wants this one */
    enum op_kind kind;                      /* 0 before an op was made */
    unsigned allow;                         /* methods for Allow, with 405 and OPTIONS */
    const struct edge_route *route;         /* NULL when no route was found */
    const struct edge_site *site;           /* NULL: Gossamer's own */
    uint64_t wanted;                        /* FORM_ONE: the entity tag; of events: topics */
    unsigned wanted_type;                   /* enum value_type of an update, 0: a plain value */
    uint32_t limit;                         /* of a listing */
    uint64_t body_size;                     /* of a write; of the value a range is not in */
    struct slice instance, ns, key, prefix; /* in `text` */
    struct slice filter;          /* of a member listing, one member, or a delimiter; in `text` */
    struct slice type, meta;      /* of a write, in `text` */
    struct slice range, if_range; /* of a GET, in `text` */
    struct slice origin;          /* of a page that may call, in `text` */
    struct slice tags;            /* of If-None-Match, in `text` */
    uint64_t modified;            /* If-Modified-Since: in seconds, and 1; 0: not asked */
    uint64_t unmodified;          /* If-Unmodified-Since: same */
    struct op *write;             /* owned; waits for the answer to a question (edge_since.c) */
    edge_again *again;            /* NULL: the first answer is the client's */
    void *asked_for;              /* owned; what a request says that asks several times */
    struct hash16 trace;          /* if it has one */
    uint64_t parent;              /* and the client's span in it */
    instant asked;                /* when it was complete */
    instant heard;                /* when the core answered last */
    struct buffer text; /* copies of what came in; reserved at once, so slices into it stay */
    struct buffer echo; /* the body, for return=body */
    struct buffer held; /* the answer, while earlier ones are missing */
};

/* An answer being rendered. */
struct edge_answer {
    struct edge *edge;
    struct edge_slot *slot;
    struct edge_out out;
    instant now;
    size_t start; /* of the answer in the buffer */
    unsigned status;
};

/* The ring of requests in work (edge_slot.c). */
struct edge_ring {
    struct edge_slot *slots; /* owned */
    uint32_t capacity;       /* power of two */
    uint32_t head, tail;     /* numbers of the oldest request in work and of the next one */
    uint32_t open;           /* given out and not answered */
    uint32_t again;          /* in SLOT_AGAIN */
};

/* edge_call_fault sets call->fault and returns VERDICT_FAULT; texts up to NULL. */
#define edge_call_fault(call, ...) (edge_fault_set((call)->fault, __VA_ARGS__, NULL), VERDICT_FAULT)

#endif
