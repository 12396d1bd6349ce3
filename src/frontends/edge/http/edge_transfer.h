/* edge_transfer.h: requests whose body or response may be of any size.
 *
 * A *transfer* is a flow that begins as soon as the header section has been read. Between two ops
 * it may wait for more of the request body, and after a result it may send a part of the response.
 * The connection reads and writes no further ahead than that, so a transfer holds little memory. */
#ifndef GOSSAMER_EDGE_TRANSFER_H
#define GOSSAMER_EDGE_TRANSFER_H

#include "edge_state.h"

/* It begins the request's `route_data`, and is freed with the last part of the response. */
struct edge_transfer {
    struct flow flow;
    /* While `wants_body` is set, the flow has no op. `take` returns how many of the bytes it has
     * consumed, which is all of them unless it clears `wants_body`. `end` must clear it. */
    size_t (*take)(struct edge_transfer *transfer, struct slice bytes);
    void (*end)(struct edge_transfer *transfer);
    void (*close)(struct edge_transfer *transfer); /* frees what it owns */
    bool wants_body;
    bool has_output;         /* the route renders this result too, although the flow continues */
    size_t held;             /* bytes of the body that it keeps in memory */
    struct metrics *metrics; /* set by edge_call_transfer */
    /* The stored S3 key that has authorized it, if `id` is not empty. When the lease has expired,
     * the transfer continues only if the key still has the same entity tag. */
    struct {
        struct slice id;
        uint64_t etag;
        struct edge_lease lease;
    } access;
    /* Private. */
    bool is_sending, is_body_complete, expects_continue;
    bool is_rechecking, is_rechecked; /* that key is being read; it was read for the next op */
    uint8_t failed_rechecks;          /* in a row */
    size_t progress;                  /* bytes of the body since conn->since */
    size_t reserved;                  /* bytes of the largest part of the response so far */
};

/* edge_call_transfer makes the request a transfer, which has its first op or wants the body. */
enum edge_verdict edge_call_transfer(struct edge_call *call, struct edge_transfer *transfer);

/* edge_transfer_resume passes a result to a flow that does a part of the transfer's work, and
 * returns whether that flow continues. edge_transfer_adopt makes its op the transfer's. */
static inline bool edge_transfer_adopt(struct edge_transfer *transfer, const struct flow *inner)
{
    struct hash16 trace = transfer->flow.op.trace;

    transfer->flow.op = inner->op;
    transfer->flow.op.trace = trace;
    return true;
}
static inline bool edge_transfer_resume(struct edge_transfer *transfer, struct flow *inner,
                                        const struct result *result)
{
    return flow_resume(inner, result, transfer->flow.elapsed) &&
           edge_transfer_adopt(transfer, inner);
}

/* --- for edge_serve.c */

/* edge_transfer_reading returns the transfer whose body the connection is reading, or NULL. */
struct edge_transfer *edge_transfer_reading(const struct edge_conn *conn);
/* edge_transfer_begin starts the newest request, after its phase has been set. */
void edge_transfer_begin(struct edge_conn *conn, const struct edge_head *head);
/* edge_transfer_read passes the input to the transfer whose body is being read. */
enum edge_step edge_transfer_read(struct edge_conn *conn);
/* edge_transfer_rechecks returns whether `op`, a read of the access key, precedes the next op. */
bool edge_transfer_rechecks(const struct edge_conn *conn, struct edge_transfer *transfer,
                            struct op *op);
/* edge_transfer_reply handles the result of a transfer's op. */
void edge_transfer_reply(struct edge_conn *conn, uint32_t number, const struct result *result);
/* edge_transfer_may_run returns whether the next op of a request may start. */
bool edge_transfer_may_run(const struct edge_conn *conn, uint32_t number);
/* A response that has begun cannot be refused any more, so it keeps its share of the memory for
 * clients. edge_transfer_reserved returns the bytes of that share which the output does not use. */
bool edge_transfer_is_sending(const struct edge_conn *conn, uint32_t number);
size_t edge_transfer_reserved(const struct edge_conn *conn);
/* edge_transfer_release frees the route's data of a request, and the transfer in it. */
void edge_transfer_release(struct http_slot *slot);

#endif
