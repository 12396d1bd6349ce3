/* resp_parse.h: the requests of Redis' protocol, taken out of a buffer of input. */
#ifndef GOSSAMER_EDGE_RESP_PARSE_H
#define GOSSAMER_EDGE_RESP_PARSE_H

#include "status.h"
#include "types.h"

/* How far a request is read. All zero: it begins with the next byte. */
struct resp_parser {
    size_t at;       /* behind what is understood of it */
    uint32_t count;  /* its elements, 0: not told yet */
    uint32_t have;   /* of them, complete */
    const char *why; /* BAD: what is wrong, for people; NULL: it is another protocol */
    bool is_long;    /* BAD, but only too long: resp_parse_skip finds its end */
    size_t seen;     /* bytes of a line that are not its end */
    size_t left;     /* then: bytes of an element that are yet to be passed over */
};

/* What a client may send. */
struct resp_bounds {
    uint32_t count; /* elements of a request */
    uint32_t size;  /* bytes of an element */
    uint32_t total; /* bytes of a request */
};

/* resp_parse looks at `bytes`, which begin with the request: always the same ones, and more of them
 * each time, wherever they lie. OK: it ends at parser->at, and args[0..count) are its elements, of
 * which there may be none; INCOMPLETE; BAD. */
enum status resp_parse(struct resp_parser *parser, struct slice bytes,
                       const struct resp_bounds *bounds, struct slice *args) MUST_USE;

/* resp_parse_line does that for a request that is no array. */
enum status resp_parse_line(struct resp_parser *parser, struct slice bytes,
                            const struct resp_bounds *bounds, struct slice *args) MUST_USE;

/* resp_parse_skip goes on with a request that is too long. The bytes up to parser->at are not
 * needed again: the caller drops them, and sets it to 0. OK: it ends there; INCOMPLETE; BAD. */
enum status resp_parse_skip(struct resp_parser *parser, struct slice bytes) MUST_USE;

/* resp_is_word compares an argument with a word in lower case. */
bool resp_is_word(struct slice text, const char *word);
/* resp_integer reads a whole number of 64 bits by Redis' rules: neither spaces nor a plus, no zero
 * in front, and no minus before zero. False: it is none. */
bool resp_integer(struct slice text, int64_t *number);

#endif
