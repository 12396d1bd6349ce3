/* h2_chunks.c: a chunked body taken apart, since frames say themselves how long they are. What is
 * read here was written by this daemon, and checked before. */
#include "field.h"
#include "h2.h"
#include "text.h"

#define DIGITS_MAX 13u /* 2^52 bytes */

enum chunk_step { CHUNK_LINE, CHUNK_DATA, CHUNK_END, CHUNK_TRAILERS };

/* Takes a line without its end. OK; INCOMPLETE; BAD. */
static enum status line_take(struct slice *bytes, struct slice *line)
{
    const uint8_t *end = bytes->size > 0 ? memchr(bytes->data, '\n', bytes->size) : NULL;
    size_t size = end ? (size_t)(end - bytes->data) + 1 : 0;

    if (!end)
        return STATUS_INCOMPLETE;
    if (size < 2 || end[-1] != '\r')
        return STATUS_BAD;
    *line = slice_of(bytes->data, size - 2);
    *bytes = slice_of(end + 1, bytes->size - size);
    return STATUS_OK;
}

/* "1a", perhaps with an extension behind it. */
static bool size_read(struct h2_chunks *chunks, struct slice line)
{
    size_t digits = field_hex(line, &chunks->left);

    chunks->step = chunks->left > 0 ? CHUNK_DATA : CHUNK_TRAILERS;
    return digits > 0 && digits <= DIGITS_MAX && (digits == line.size || line.data[digits] == ';');
}

static enum h2_piece data_take(struct h2_chunks *chunks, size_t max, struct slice *bytes,
                               struct slice *piece)
{
    size_t size = chunks->left < bytes->size ? (size_t)chunks->left : bytes->size;

    size = size < max ? size : max;
    if (size == 0)
        return H2_MORE;
    *piece = slice_of(bytes->data, size);
    *bytes = slice_of(bytes->data + size, bytes->size - size);
    chunks->left -= size;
    if (chunks->left == 0)
        chunks->step = CHUNK_END;
    return H2_DATA;
}

/* All lines until the empty one. */
static enum h2_piece trailers_take(struct slice *bytes, struct slice *piece)
{
    struct slice rest = *bytes, line;
    enum status status;

    while ((status = line_take(&rest, &line)) == STATUS_OK)
        if (line.size == 0) {
            *piece = slice_of(bytes->data, (size_t)(line.data - bytes->data));
            *bytes = rest;
            return H2_END;
        }
    return status == STATUS_INCOMPLETE ? H2_MORE : H2_MALFORMED;
}

enum h2_piece h2_chunks_next(struct h2_chunks *chunks, size_t max, struct slice *bytes,
                             struct slice *piece)
{
    for (;;) {
        struct slice line;
        enum status status;

        if (chunks->step == CHUNK_DATA)
            return data_take(chunks, max, bytes, piece);
        if (chunks->step == CHUNK_TRAILERS)
            return trailers_take(bytes, piece);
        status = line_take(bytes, &line);
        if (status == STATUS_INCOMPLETE)
            return H2_MORE;
        if (status != STATUS_OK || (chunks->step == CHUNK_END && line.size > 0) ||
            (chunks->step == CHUNK_LINE && !size_read(chunks, line)))
            return H2_MALFORMED;
        if (chunks->step == CHUNK_END)
            chunks->step = CHUNK_LINE;
    }
}

bool h2_trailers_next(struct slice *trailers, struct slice *name, struct slice *value)
{
    struct slice line;

    while (line_take(trailers, &line) == STATUS_OK) {
        *name = text_split(&line, ':');
        if (!line.data || name->size == 0)
            continue;
        *value = line;
        while (value->size > 0 && value->data[0] == ' ')
            *value = slice_of(value->data + 1, value->size - 1);
        return true;
    }
    return false;
}
