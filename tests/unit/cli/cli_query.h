/* cli_query.h: runs the tool against a peer that gives one fixed response to a query. */
#ifndef CLI_QUERY_H
#define CLI_QUERY_H

#include "cli_fixture.h"

#define DONE "{\"done\":true,\"warnings\":[]}\n"

/* Starts such a peer, and makes it the tool's default address. */
static inline void query_stub_open(struct stub *stub, const char *status, const char *body)
{
    stub_override = (struct stub_override){"POST /v1/sql?timeout=", status, body, NULL};
    stub_open(stub);
    assert_int_equal(setenv("GOSSAMER_ADDR", stub->addr, 1), 0);
}

static inline void query_stub_close(struct stub *stub)
{
    unsetenv("GOSSAMER_ADDR");
    stub_close(stub);
}

#define QUERY(result, status, body, ...)                                                           \
    do {                                                                                           \
        struct stub query_stub;                                                                    \
        query_stub_open(&query_stub, status, body);                                                \
        tool(result, __VA_ARGS__, NULL);                                                           \
        query_stub_close(&query_stub);                                                             \
    } while (0)

#endif
