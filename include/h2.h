/* h2.h: what came in HTTP/2, as HTTP/1.1 says it, and chunks taken apart again.
 *
 *   fields of a stream -> h2_fields -> head, or the trailers of a chunked body
 *   chunked body -> h2_chunks -> data, trailers
 *
 * Nothing that stands in a field can end a line, a head or a message (RFC 9113 sections 8.2 and
 * 10.3). Pure: the driver has the frames and the sockets. */
#ifndef GOSSAMER_H2_H
#define GOSSAMER_H2_H

#include "bytes.h"
#include "status.h"

#define H2_HEAD_MAX 16384u /* bytes of a head; as much as HTTP/1.1 may have */

/* --- heads (h2_request.c) */

/* The fields of one head, in the order in which they came. */
struct h2_fields {
    struct buffer bytes; /* owned */
    bool is_too_large;
};

/* What the driver has to know of a request, or of an answer. */
struct h2_message {
    unsigned status; /* of an answer */
    bool is_head;    /* the answer has no body */
    bool is_chunked; /* the body is to be sent in chunks */
    uint64_t length; /* else: bytes of it */
};

/* h2_fields_open begins an empty list; h2_fields_clear empties one; h2_fields_close frees it. */
void h2_fields_open(struct h2_fields *fields);
void h2_fields_clear(struct h2_fields *fields);
void h2_fields_close(struct h2_fields *fields);
/* h2_fields_add copies one field. */
void h2_fields_add(struct h2_fields *fields, struct slice name, struct slice value);

/* h2_request_write appends the head of a request; `is_whole`: it has no body. OK; BAD: it is
 * malformed; TOO_LARGE; MEMORY. `head` is cut back unless OK. */
enum status h2_request_write(const struct h2_fields *fields, bool is_whole,
                             struct h2_message *request, struct buffer *head) MUST_USE;
/* h2_answer_write does it with the head of an answer; `message` tells whether the request was a
 * HEAD. */
enum status h2_answer_write(const struct h2_fields *fields, bool is_whole,
                            struct h2_message *message, struct buffer *head) MUST_USE;
/* h2_trailers_write appends the last chunk and the trailers behind it; returns as above. */
enum status h2_trailers_write(const struct h2_fields *fields, struct buffer *out) MUST_USE;

/* --- stream ids (h2_ids.c) */

/* Clients rarely skip ids. A stream in an older gap is ignored, and the connection stays open. */
#define H2_ID_GAPS_MAX 8u

/* The stream ids that a client has used on one connection. All zeros is the initial state. */
struct h2_ids {
    uint32_t highest;
    struct h2_id_gap {
        uint32_t after, before; /* the ids between these two were skipped */
    } gaps[H2_ID_GAPS_MAX];     /* a ring of the most recent gaps */
    unsigned next_gap;          /* the index that is overwritten next */
};

/* h2_ids_use records the stream id of a HEADERS frame. It returns false if the client has skipped
 * this id, and so may no longer use it. */
bool h2_ids_use(struct h2_ids *ids, uint32_t id);

/* --- chunks (h2_chunks.c) */

struct h2_chunks {
    uint64_t left; /* bytes of the chunk */
    uint8_t step;
};

enum h2_piece {
    H2_MORE, /* more bytes are needed */
    H2_DATA,
    H2_END, /* the body is complete; the piece is its trailers */
    H2_MALFORMED
};

/* h2_chunks_next takes the next piece from the front of `bytes`: at most `max` (1 or more) of data;
 * lines are taken whole. */
enum h2_piece h2_chunks_next(struct h2_chunks *chunks, size_t max, struct slice *bytes,
                             struct slice *piece);
/* h2_trailers_next takes the next field of trailers; false: there is none. */
bool h2_trailers_next(struct slice *trailers, struct slice *name, struct slice *value);

#endif
