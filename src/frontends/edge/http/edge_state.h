/* edge_state.h: the state of HTTP: of the peer, a connection, a request that is being read (call),
 * a request in flight (slot), and a response that is being rendered (answer). */
#ifndef GOSSAMER_EDGE_STATE_H
#define GOSSAMER_EDGE_STATE_H

#include "date.h"
#include "conn/edge_conn.h"
#include "edge_body.h"
#include "edge_head.h"
#include "flow.h"
#include "hash.h"
#include "list.h"

#define EDGE_MADE_KEY_SIZE 26 /* 128 bits in base 32 */
#define EDGE_ID_TEXT (2 * NODE_ID_SIZE)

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

/* What all HTTP connections of a peer share. */
struct http_peer {
    uint64_t date_s;       /* the second that `date` shows */
    char date[29];         /* "Sat, 21 Nov 2026 10:00:00 GMT" */
    struct edge_head head; /* scratch: the head being looked at */
    llhttp_t parser;       /* scratch, same */
    struct label host;     /* the Host that was ours last: most requests name it again */
    char common[160];      /* header lines every reply has, without the Date */
    size_t common_size;
    uint64_t took_us; /* the core for all answers together */
    struct edge_traces traces;
    uint64_t made_ms; /* of the newest key made for POST */
    uint64_t made[2]; /* its random part: 16 and 64 bits, rising within one millisecond */
};

/* What becomes of a request after its head, or after its body. */
enum edge_verdict {
    VERDICT_OP,    /* the core must answer */
    VERDICT_LOCAL, /* the route's reply function can answer without a result */
    VERDICT_FAULT, /* call->fault says why not */
};

struct http_slot;
struct edge_call;
struct edge_answer;

/* The handlers of a route, as described in its row. */
typedef enum edge_verdict edge_build(struct edge_call *call);
typedef enum edge_verdict edge_finish(struct edge_call *call, struct slice body);
typedef void edge_render(struct edge_answer *answer, const struct result *result);

/* One row of the route table: the decision to permit is taken on the same row that runs. */
struct edge_route {
    const char *pattern; /* "{x}" is one segment, "{x...}" the rest */
    unsigned methods;    /* bits of enum edge_method */
    enum edge_scope scope;
    bool is_local_only; /* only from this machine */
    uint32_t body_max;  /* 0: value_max, and the body is dropped unless the build keeps it */
    const char *params; /* query parameters it takes, separated by spaces */
    const char *later;  /* parameters with a meaning that is not built yet: 501 */
    enum op_kind kind;  /* of the op; 0: `build` decides */
                        /* makes the op from the head; NULL if the kind is all that it needs */
    edge_build *build;
    /* completes the op from the body; NULL when there is nothing to do */
    edge_finish *finish;
    /* renders an error and returns true, if the result is one; NULL: `reply` does that too */
    bool (*refuse)(struct edge_answer *answer, const struct result *result);
    /* renders the answer; result is NULL after VERDICT_LOCAL */
    edge_render *reply;
    const char *summary; /* for /openapi.json */
    const char *example; /* "STATUS,.. TARGET BODY" as a new cluster answers it, and the other
                          * successes; locks of a namespace `strong` that is one. NULL: none */
};

/* The route table of an HTTP listener. Except in Gossamer's own API, each route reads the query by
 * itself, and none has `later`. */
struct edge_routes {
    const struct edge_route *routes;
    size_t count;
    size_t state_size; /* bytes of its zeroed state in edge->states; not 0 */
    const char *page;  /* that lists them */
    /* puts the document of a problem and says its status; NULL: a line of text */
    unsigned (*put_fault)(struct edge_out *out, const struct edge_fault *fault);
    bool has_plain_token;   /* Authorization is the token, with nothing before it */
    const char *fault_type; /* the media type of put_fault; NULL: JSON */
    /* The only route takes every request, and checks its host, origin and credentials itself. */
    bool is_self_routing;
};

#define EDGE_PARAMS_MAX 8

/* One query parameter, decoded into the slot's text. */
struct edge_param {
    struct slice name, value;
};

/* A request between its first byte and its op. */
struct edge_call {
    struct edge *edge;
    struct edge_conn *conn; /* NULL for an operation of a batch */
    struct http_slot *slot;
    const struct edge_route *route;
    const struct edge_routes *site; /* NULL: Gossamer's own */
    const struct edge_head *head;   /* NULL once the body is awaited */
    struct slice head_bytes;        /* the request line and all header lines, as they were sent */
    struct op *op;
    struct edge_fault *fault;
    const char *limit_reason; /* of the connection: only health checks and metrics are served */
    bool is_loopback, is_trusted;
    bool is_local;             /* the client runs on this machine */
    const struct token *token; /* of the list, that lets the request in; NULL: another right does */
    struct slice parts[2];     /* of the pattern: a segment decoded, "..." as it came */
    unsigned param_count;
    uint32_t letters; /* bit c % 32: a name begins with c; most that are asked for are none */
    struct edge_param params[EDGE_PARAMS_MAX];
};

/* What a reader of siblings asked for. */
enum edge_form { FORM_PLAIN, FORM_ALL, FORM_ONE };
/* What a client can unpack. */
enum edge_coding { CODING_NONE, CODING_GZIP, CODING_ZSTD };

/* A request in work: what its answer needs. */
struct http_slot {
    struct edge_slot base;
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
    bool is_source;                    /* of a browser's EventSource, as far as can be seen */
    bool is_past;                      /* it reads history, or turns it on */
    bool is_dry_run;                   /* it is only checked, and changes nothing */
    bool adds_deny;                    /* a PATCH of a route adds to its deny list */
    bool is_batch;                     /* its body is a list of operations */
    bool sends_msgpack, wants_msgpack; /* where others have JSON */
    bool has_long_reals; /* a score in the JSON response needs EDGE_DIGITS_EXACT digits */
    bool serves_apps;    /* the route itself keeps an application to its own service */
    bool shows_secrets;  /* secrets=true, which a backup uses */
    bool revokes;        /* an op has revoked a credential, which all peers must confirm */
    bool is_mute;        /* a stream that says nothing while nothing happens */
    unsigned part;       /* it is operation number so many of a batch, 0: a request of its own */
    enum edge_form form;
    enum edge_coding coding;                /* the client wants this one */
    enum op_kind kind;                      /* 0 before an op was made */
    unsigned allow;                         /* methods for Allow, with 405 and OPTIONS */
    const struct edge_route *route;         /* NULL when no route was found */
    const struct edge_routes *site;         /* NULL: Gossamer's own */
    enum op_kind confirmed_kind;            /* of the last result, while that is confirmed */
    struct slice unconfirmed;               /* for Gossamer-Unconfirmed; in the result */
    uint64_t wanted;                        /* FORM_ONE: the entity tag; of events: topics */
    unsigned wanted_type;                   /* enum value_type of an update, 0: a plain value */
    uint32_t limit;                         /* of a listing */
    uint64_t body_size;                     /* of a write; of the value a range is not in */
    struct slice instance, ns, key, prefix; /* in `text` */
    struct slice filter;            /* of a member listing, one member, or a delimiter; in `text` */
    struct slice type, meta;        /* of a write, in `text` */
    struct slice md5;               /* Content-MD5 of a write, in `text` */
    struct slice range, if_range;   /* of a GET, in `text` */
    struct slice app;               /* the application of the token, in `text` */
    struct slice origin;            /* of a page that may call, in `text` */
    struct slice tags;              /* of If-None-Match, in `text` */
    uint64_t at_ms;                 /* the parameter `at` */
    uint64_t deadline_ms;           /* Gossamer-Deadline; 0: none */
    uint64_t modified;              /* If-Modified-Since: in seconds, and 1; 0: not asked */
    uint64_t unmodified;            /* If-Unmodified-Since: same */
    void *route_data;               /* owned; what the route needs until its response */
    void (*close)(void *);          /* frees what `route_data` owns; may be NULL */
    struct flow *flow;              /* in `route_data`; NULL: the request is a single op */
    struct edge_transfer *transfer; /* in `route_data`, if the flow is one (edge_transfer.h) */
    struct hash16 trace;            /* if it has one */
    uint64_t parent;                /* and the client's span in it */
    instant asked;                  /* when it was complete; for a transfer, when it began */
    uint64_t upload_us;             /* from `asked` to the latest bytes of a transfer's body */
};

/* An answer being rendered. */
struct edge_answer {
    struct edge *edge;
    struct http_slot *slot;
    struct edge_out out;
    instant now;
    size_t start; /* of the answer in the buffer */
    unsigned status;
    bool is_expected; /* a 5xx status reports no failure of the cluster */
};

/* edge_latency_us returns the time since the request arrived in full, or 0 if it was answered at
 * once. */
static inline uint64_t edge_latency_us(const struct edge_answer *answer)
{
    return answer->slot->asked ? answer->now - answer->slot->asked - answer->slot->upload_us : 0;
}

struct http_conn {
    struct edge_conn base;
    const struct edge_routes *site; /* NULL: Gossamer's own */
    bool is_discarding;   /* the request in PHASE_BODY is answered already; its body is skipped */
    bool wants_continue;  /* 100 is owed once earlier answers are out */
    bool is_line_skipped; /* one empty line before a request line was skipped */
    bool is_ended;        /* the client sends no more, but some requests have not begun */
    struct edge_scan scan;
    struct op op;              /* of the request in PHASE_BODY */
    uint64_t token;            /* the id of its API token, or 0 */
    uint64_t body_size;        /* Content-Length */
    uint64_t body_left;        /* of it, not yet skipped (discarding) or taken */
    struct edge_body *chunked; /* owned; NULL unless a chunked body is read */
    struct edge_batch *batch;  /* owned; NULL unless the phase is BATCH */
};

static inline struct http_peer *http_peer(const struct edge *edge)
{
    return edge->states[LISTENER_HTTP];
}

static inline struct http_conn *http_conn(const struct edge_conn *conn)
{
    return (struct http_conn *)conn;
}

static inline struct http_slot *http_slot_at(const struct edge_ring *ring, uint32_t number)
{
    return (struct http_slot *)edge_ring_at(ring, number);
}

/* edge_call_flow makes the request run a flow whose first op is prepared. The route renders the
 * flow's last result. In each step, flow->context is the request's slot. */
static inline enum edge_verdict edge_call_flow(struct edge_call *call, struct flow *flow)
{
    call->slot->flow = flow;
    *call->op = flow->op;
    return VERDICT_OP;
}

/* edge_call_steps does the same for a flow that begins with call->op and continues with `step`. */
static inline enum edge_verdict edge_call_steps(struct edge_call *call, struct flow *flow,
                                                flow_step *step)
{
    *flow = (struct flow){.step = step, .op = *call->op};
    return edge_call_flow(call, flow);
}

/* edge_call_fault sets call->fault and returns VERDICT_FAULT; texts up to NULL. */
#define edge_call_fault(call, ...) (edge_fault_set((call)->fault, __VA_ARGS__, NULL), VERDICT_FAULT)
/* edge_call_null does the same for a function that returns a pointer. */
#define edge_call_null(call, ...) (edge_fault_set((call)->fault, __VA_ARGS__, NULL), NULL)
/* edge_call_invalid sets a bad request with a hint, which may be NULL, and returns false. */
static inline bool edge_call_invalid(struct edge_call *call, const char *detail, const char *hint)
{
    edge_fault_set(call->fault, PROBLEM_BAD_REQUEST, detail, NULL);
    edge_fault_hint(call->fault, hint, NULL);
    return false;
}

#endif
