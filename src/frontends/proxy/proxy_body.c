/* proxy_body.c: how a body ends. Chunks are framed anew where they lie: what is written is never
 * longer than what was read.
 *
 *   1a;name=x CRLF  26 bytes CRLF  0 CRLF  Trailer: y CRLF  CRLF
 *   1a CRLF         26 bytes CRLF  0 CRLF  Trailer: y CRLF  CRLF
 *
 * A line is looked at when all of it is there. Extensions of chunks end here (RFC 9112 section
 * 7.1.1), and so do trailers that would say how long a message is or whom it is for. */
#include "field.h"
#include "proxy_private.h"

#define CHUNK_DIGITS_MAX 13 /* 2^52 bytes */

enum chunk_step { CHUNK_LINE, CHUNK_DATA, CHUNK_END, CHUNK_TRAILER };

/* Where a piece of a body is read, and where it is written. */
struct piece {
    uint8_t *bytes;
    size_t size, at, kept;
};

static void piece_keep(struct piece *piece, size_t from, size_t size)
{
    if (piece->kept != from && size > 0)
        memmove(piece->bytes + piece->kept, piece->bytes + from, size);
    piece->kept += size;
}

struct proxy_body proxy_body_of_request(const struct proxy_head *head)
{
    return (struct proxy_body){.framing = head->is_chunked ? PROXY_CHUNKED : PROXY_SIZED,
                               .left = head->length,
                               .is_done = !head->is_chunked && head->length == 0};
}

struct proxy_body proxy_body_of_answer(const struct proxy_head *head, bool is_head)
{
    if (head->status == 101)
        return (struct proxy_body){.framing = PROXY_ENDLESS};
    if (is_head || head->status < 200 || head->status == 204 || head->status == 304)
        return (struct proxy_body){.is_done = true};
    if (!head->is_chunked && !head->has_length)
        return (struct proxy_body){.framing = PROXY_ENDLESS};
    return proxy_body_of_request(head);
}

/* The size of a line with its end; 0: it is not complete. */
static size_t line_size(const struct piece *piece)
{
    const uint8_t *start = piece->bytes + piece->at;
    const uint8_t *end =
        piece->at < piece->size ? memchr(start, '\n', piece->size - piece->at) : NULL;

    return end ? (size_t)(end - start) + 1 : 0;
}

/* "1a" or "1a;name=value". */
static bool chunk_line(struct proxy_body *body, struct piece *piece, size_t size)
{
    const uint8_t *line = piece->bytes + piece->at;
    size_t digits = field_hex(slice_of(line, size), &body->left), at = digits;

    if (digits == 0 || digits > CHUNK_DIGITS_MAX || size < digits + 2 || line[size - 2] != '\r')
        return false;
    while (line[at] == ' ' || line[at] == '\t') /* some servers pad the size */
        at++;
    if (at < size - 2 && (line[at] != ';' || !field_is_value(slice_of(line + at, size - 2 - at))))
        return false;
    body->is_too_large = body->is_limited && body->left > body->allowed;
    if (body->is_too_large)
        return false;
    body->allowed -= body->is_limited ? body->left : 0;
    if (!body->is_plain) {
        piece_keep(piece, piece->at, digits);
        piece_keep(piece, piece->at + size - 2, 2);
    }
    body->step = body->left > 0 ? CHUNK_DATA : CHUNK_TRAILER;
    return true;
}

/* A field, or the empty line that ends the message. body->left counts the bytes of the fields. */
static bool chunk_trailer(struct proxy_body *body, struct piece *piece, size_t size)
{
    static const char *const kept_back[] = {
        "content-length", "transfer-encoding", "host",    "connection", "authorization",
        "cookie",         "set-cookie",        "trailer", "te",         NULL};
    const uint8_t *line = piece->bytes + piece->at;
    struct slice value = slice_of(line, size), name = text_split(&value, ':');

    if (size < 2 || line[size - 2] != '\r')
        return false;
    body->is_done = size == 2;
    body->left = body->is_done ? 0 : body->left + size;
    body->is_too_large = body->left > PROXY_HEAD_MAX;
    if (body->is_too_large)
        return false;
    if (!body->is_done &&
        (!value.data || !field_is_token(name) || !field_is_value(slice_of(line, size - 2))))
        return false;
    if (proxy_is_among(name, kept_back))
        return true;
    if (body->trailers && !body->is_done && !proxy_describes_bytes(name))
        return buffer_append(body->trailers, line, size);
    if (!body->is_plain)
        piece_keep(piece, piece->at, size);
    return true;
}

/* One line, if it is there. False: the body is malformed; `*size` 0: it has to wait. */
static bool chunk_step(struct proxy_body *body, struct piece *piece, size_t *size)
{
    *size = line_size(piece);
    if (*size == 0)
        return piece->size - piece->at < PROXY_LINE_MAX;
    if (*size > PROXY_LINE_MAX)
        return false;
    if (body->step == CHUNK_LINE)
        return chunk_line(body, piece, *size);
    if (body->step == CHUNK_TRAILER)
        return chunk_trailer(body, piece, *size);
    if (*size != 2 || piece->bytes[piece->at] != '\r')
        return false;
    if (!body->is_plain)
        piece_keep(piece, piece->at, 2);
    body->step = CHUNK_LINE;
    return true;
}

/* Bytes that are no framing. */
static void body_data(struct proxy_body *body, struct piece *piece)
{
    size_t size = piece->size - piece->at;

    if (body->framing != PROXY_ENDLESS) {
        size = body->left < size ? (size_t)body->left : size;
        body->left -= size;
    }
    piece_keep(piece, piece->at, size);
    piece->at += size;
}

bool proxy_body_pass(struct proxy_body *body, uint8_t *bytes, size_t size, size_t *taken,
                     size_t *kept)
{
    struct piece piece = {.bytes = bytes, .size = size};
    bool is_good = !body->is_too_large;
    size_t line = 1;

    if (!body->is_done && body->framing != PROXY_CHUNKED) {
        body_data(body, &piece);
        body->is_done = body->framing == PROXY_SIZED && body->left == 0;
    }
    while (is_good && !body->is_done && body->framing == PROXY_CHUNKED && line > 0 &&
           piece.at < size) {
        if (body->step == CHUNK_DATA) {
            body_data(body, &piece);
            body->step = body->left == 0 ? CHUNK_END : CHUNK_DATA;
            continue;
        }
        is_good = chunk_step(body, &piece, &line);
        piece.at += line;
    }
    *taken = piece.at;
    *kept = piece.kept;
    return is_good;
}
