/* host_grpc.h: what a check says to an application that speaks gRPC, and what it hears: the call
 * Check of grpc.health.v1.Health. */
#ifndef GOSSAMER_HOST_GRPC_H
#define GOSSAMER_HOST_GRPC_H

#include "bytes.h"
#include "catalog.h"

#define HOST_GRPC_PATH "/grpc.health.v1.Health/Check"

/* host_grpc_ask writes the question after a service; empty: after the whole application. */
void host_grpc_ask(struct slice service, struct writer *out);

/* What came back. */
struct host_grpc_answer {
    struct slice reply;   /* the message, with what stands before it */
    struct slice message; /* of the call, when it failed; without a status the line of HTTP */
    int status;           /* of the call; -1: none came */
};

/* host_grpc_judge tells how it is, and writes that for people. */
enum health host_grpc_judge(const struct host_grpc_answer *answer, char *text, size_t size);

#endif
