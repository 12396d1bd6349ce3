/* node_outcome.h: what became of an operation, and how a write is made to take effect once. */
#ifndef GOSSAMER_NODE_OUTCOME_H
#define GOSSAMER_NODE_OUTCOME_H

#include "message.h"
#include "op.h"

#define OUTCOME_ABSENT_MAX 3 /* so many owners are named in an error */
#define OUTCOME_FINAL 4u     /* `is_final` in the outcome field of OP_REPLY */

/* What became of an operation, before it is told to a client or to the edge that asked. */
struct node_outcome {
    enum status status;
    enum outcome outcome;
    uint8_t acks, required, total;
    bool is_created;
    bool is_unchanged; /* an update of a HyperLogLog has raised no register */
    uint64_t held;     /* the number of a transaction that keeps its locks */
    uint64_t age_ms;   /* a read shows the values that had not expired so long ago */
    bool is_repeat;    /* an earlier attempt of an eventual write may have been applied */
    bool is_final;     /* the outcome is unknown, and no retry can learn it */
    uint64_t etag, expires;
    uint64_t revision; /* of a key with one order; 0: it has none */
    struct slice context, object, session;
    struct slice field;             /* as in struct result */
    enum status cause;              /* as in struct result */
    const struct result_scan *page; /* of an OP_SCAN or a raw OP_LIST that is a child task */
    uint8_t route_count;
    struct {
        uint64_t id8;
        uint8_t roles;
        uint32_t took_us; /* as in a route_hop */
    } route[ROUTE_MAX];
    uint8_t absent_count;
    uint64_t absent[OUTCOME_ABSENT_MAX]; /* owners that did not answer, as far as they are named */
};

/* node_outcome_lacks names one more owner that did not answer. */
static inline void node_outcome_lacks(struct node_outcome *outcome, uint64_t id8)
{
    if (outcome->absent_count < OUTCOME_ABSENT_MAX)
        outcome->absent[outcome->absent_count++] = id8;
}

/* How far an idempotent write is (node_idempotency.c). */
enum node_idempotency {
    IDEMPOTENCY_NONE,
    IDEMPOTENCY_LOOK,   /* the record is being read */
    IDEMPOTENCY_CLAIM,  /* the claim is being written */
    IDEMPOTENCY_FREE,   /* only we claim it: the write goes on */
    IDEMPOTENCY_RECORD, /* it is done, its record is being written */
    IDEMPOTENCY_SHOW,   /* an earlier try did it: what it shows is being read */
};

#define NODE_RECORD_SIZE_MAX (80 + CONTEXT_SIZE_MAX)
#define NODE_RECORD_NAME_MAX (KEY_SIZE_MAX + 3 + sizeof(struct hash16))
/* One value in the record row of an idempotent write: a claim, or what came of it. */
struct node_record {
    bool is_done;
    struct hash16 body;  /* what must be the same in a retry */
    uint64_t peer, boot; /* claim: who, and in which of its openings */
    struct node_outcome result;
    struct dot dot; /* done: of the write; stamp 0: it changed nothing */
};

#endif
