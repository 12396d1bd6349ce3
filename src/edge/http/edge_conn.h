/* edge_conn.h: one client connection, and what the protocol it speaks has to know. */
#ifndef GOSSAMER_EDGE_CONN_H
#define GOSSAMER_EDGE_CONN_H

#include "edge_state.h"

/* BATCH: requests come out of a body that was read, and nothing more is parsed meanwhile. */
enum edge_phase { PHASE_HEAD, PHASE_BODY, PHASE_BATCH, PHASE_CLOSED };

struct edge_conn;

/* What a protocol does on a connection; the rest is the same for all. Each fills one table. */
struct edge_protocol {
    /* edge_conn_next, _reply and _end of such a connection, which is not closed */
    bool (*next)(struct edge_conn *conn, struct op *op, uint32_t *slot);
    void (*reply)(struct edge_conn *conn, uint32_t number, const struct result *result);
    void (*end)(struct edge_conn *conn);
    /* until when what has begun to arrive must be complete, and what happens if it is not, if an
     * idle connection ends or a stream was quiet */
    instant (*deadline)(const struct edge_conn *conn);
    void (*expire)(struct edge_conn *conn);
    bool is_patient; /* clients may say nothing for as long as they like */
    /* tells whether more input is of use; more may be against it */
    bool (*wants_read)(const struct edge_conn *conn);
    /* NULL, or returns whether the unread input has to wait for requests that are in flight */
    bool (*is_held)(const struct edge_conn *conn);
    /* NULL, or requests in work still read the input: tells whether it may lose what is consumed,
     * for `coming` bytes more */
    bool (*lets_go)(struct edge_conn *conn, size_t coming);
    /* NULL, or takes what comes unasked. False: it is the answer to a request */
    bool (*hear)(struct edge_conn *conn, const struct result *result);
    /* NULL, or returns the bytes of memory that it keeps for this client */
    size_t (*held)(const struct edge_conn *conn);
    /* NULL, or returns whether an op that is not a plain read changes nothing */
    bool (*only_reads)(const struct edge_conn *conn, uint32_t number);
    void (*close)(struct edge_conn *conn); /* NULL, or frees what it keeps */
};

struct edge_conn {
    struct edge *edge; /* borrowed */
    const struct edge_protocol *protocol;
    bool is_loopback, is_trusted;
    bool is_discarding;   /* the request in PHASE_BODY is answered already; its body is skipped */
    bool wants_continue;  /* 100 is owed once earlier answers are out */
    bool is_moved;        /* the client took bytes since stall_since */
    bool is_line_skipped; /* one empty line before a request line was skipped */
    bool is_ended;        /* HTTP: the client sends no more, but some requests have not begun */
    enum edge_phase phase;
    size_t start; /* first byte of `input` that is not consumed */
    size_t sent;  /* bytes of `output` the kernel took already */
    struct buffer input, output;
    const char *crowd; /* borrowed; why there is no place for this client. NULL: there is */
    struct edge_scan scan;
    struct edge_ring ring;
    struct op op;                 /* of the request in PHASE_BODY */
    uint32_t number;              /* its slot */
    uint64_t body_size;           /* Content-Length */
    uint64_t body_left;           /* of it, not yet skipped (discarding) or taken */
    struct edge_body *chunked;    /* owned; NULL unless a chunked body is read */
    struct edge_batch *batch;     /* owned; NULL unless the phase is BATCH */
    struct resp *resp;            /* owned; NULL: it speaks HTTP */
    const struct edge_site *site; /* borrowed; NULL: it asks for Gossamer's own routes */
    instant now;                  /* of the newest call that told it */
    instant since;                /* when the present head, body or idle time began */
    instant stall_since;          /* since when the output waits */
    bool is_fresh;                /* no byte ever came */
    bool is_listener;             /* it hears what it did not ask for */
    bool is_database_uncreated;   /* Redis: SELECT lacked the scope to create its database */
    bool has_urgent_script;       /* its newest script must not be paused */
    size_t held;                  /* bytes of edge->held */
    bool is_stream; /* its newest request is answered by events: nothing comes behind */
};

/* One step of reading: WAIT for bytes, go AGAIN, or give an op OUT. */
enum edge_step { STEP_WAIT, STEP_AGAIN, STEP_OUT };

/* edge_conn_open makes a connection that speaks `protocol`, edge_conn_free gives back all but the
 * batch. NULL: no memory is left. */
struct edge_conn *edge_conn_open(struct edge *edge, const struct edge_protocol *protocol,
                                 instant now);
void edge_conn_free(struct edge_conn *conn);
/* edge_conn_drop_chunked forgets a chunked body. */
void edge_conn_drop_chunked(struct edge_conn *conn);
/* edge_conn_flush moves what can leave to the output. */
void edge_conn_flush(struct edge_conn *conn);
/* edge_conn_close reads no more; what was asked is still answered. edge_conn_cut drops everything
 * that waits as well: the client cannot be answered any more. */
void edge_conn_close(struct edge_conn *conn);
void edge_conn_cut(struct edge_conn *conn);
/* edge_conn_answer begins the answer of a slot, or a part of it, with room for `size` bytes of
 * body; edge_conn_finish ends it, as the last part unless `is_more`. */
void edge_conn_answer(struct edge_conn *conn, uint32_t number, struct edge_answer *answer,
                      size_t size);
void edge_conn_finish(struct edge_conn *conn, struct edge_answer *answer, bool is_more);
/* edge_conn_say begins something between answers, for a listener; edge_conn_said ends it. False:
 * the client reads too slowly, and is cut. */
bool edge_conn_say(struct edge_conn *conn, struct edge_out *out, size_t size);
void edge_conn_said(struct edge_conn *conn, struct edge_out *out);
/* edge_conn_refuse answers a request in hand with a problem; a closing one ends the reading.
 * edge_conn_reject does so before there is a request: framing is lost. */
void edge_conn_refuse(struct edge_conn *conn, uint32_t number, const struct edge_fault *fault,
                      bool is_closing);
enum edge_step edge_conn_reject(struct edge_conn *conn, enum edge_problem problem,
                                const char *detail);
/* edge_conn_has_room is back-pressure: nothing new is taken while too much is unsent or unanswered,
 * after a stream, or while the next request waits for earlier ones. */
bool edge_conn_has_room(const struct edge_conn *conn);

/* --- edge_budget.c */
/* edge_budget_update measures a connection. edge_budget_trim frees large buffers of an idle one. */
void edge_budget_update(struct edge_conn *conn);
void edge_budget_trim(struct edge_conn *conn);
/* edge_budget_keeps returns whether state that outlasts a request, such as a MULTI queue, may grow
 * from `kept` bytes by `more`. False: edge->fault says why not. */
bool edge_budget_keeps(struct edge_conn *conn, size_t kept, size_t more);
/* edge_budget_reply passes a result to the protocol, or a refusal if it is a large result of a read
 * and does not fit the budget. */
void edge_budget_reply(struct edge_conn *conn, uint32_t slot, const struct result *result);

#endif
