/* wire_check.h: the subset of MessagePack that peers use, one token at a time. */
#ifndef GOSSAMER_WIRE_CHECK_H
#define GOSSAMER_WIRE_CHECK_H

#include "bytes.h"
#include "status.h"

enum wire_token_kind {
    WIRE_TOKEN_UNSIGNED, /* value: the integer */
    WIRE_TOKEN_BYTES,    /* value: size of the bin body, consumed with the token */
    WIRE_TOKEN_ARRAY,    /* value: elements that follow */
    WIRE_TOKEN_MAP,      /* value: pairs that follow */
};

struct wire_token {
    enum wire_token_kind kind;
    uint64_t value;
    struct slice body; /* of WIRE_TOKEN_BYTES, in the input */
};

/* wire_token_read consumes one token: a scalar with its body, or the head of a container. False,
 * and `in` is bad, when the token is cut off, not in shortest form, or of any other type. */
bool wire_token_read(struct reader *in, struct wire_token *token);

#endif
