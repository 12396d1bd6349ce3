/* edge_coding.c: text leaves compressed for a client that asks: documents that this room makes, and
 * values of a text type that were stored without a coding of their own. Entity tags name bytes, so
 * that of a compressed value ends in its coding, and conditions take it for the value's own:
 *
 *   stored "hello..." k3WvQ0xN1vQ     sent as it is   ETag: "k3WvQ0xN1vQ"
 *                                     sent as gzip    ETag: "k3WvQ0xN1vQ-gzip"
 *
 * A range is always one of the value's own bytes. The loop waits for all this: level 1, and what is
 * larger than CODING_SIZE_MAX leaves as it is. */
#include <strings.h>
#include <zlib.h>
#include <zstd.h>
#include "edge_http.h"

#define CODING_LEVEL 1
#define GZIP_WINDOW (15 + 16) /* the largest; with the head and the end of gzip */
#define GZIP_MEMORY 8         /* as in zlib.h */

static const char *const CODING_NAMES[] = {"", "gzip", "zstd"};

const char *edge_coding_name(enum edge_coding coding)
{
    return CODING_NAMES[coding];
}

/* The weight of an element in thousandths (RFC 9110 section 12.4.2). */
static unsigned accept_weight(struct slice part)
{
    const uint8_t *at = part.size ? memchr(part.data, '=', part.size) : NULL;
    const uint8_t *end = part.data + part.size;
    unsigned weight = 0, digit = 1000;

    if (!at || at == part.data || (at[-1] | 0x20) != 'q')
        return 1000;
    for (at++; at < end && digit > 0; at++) {
        if (*at >= '0' && *at <= '9') {
            weight += (unsigned)(*at - '0') * digit;
            digit /= 10;
        } else if (*at != '.') {
            break;
        }
    }
    return weight;
}

enum edge_coding edge_coding_asked(struct slice accept)
{
    enum edge_coding best = CODING_NONE;
    unsigned most = 0;

    while (accept.size) {
        struct slice part = text_trim(text_split(&accept, ','));
        unsigned weight = accept_weight(part);

        for (enum edge_coding coding = CODING_GZIP; coding <= CODING_ZSTD; coding++) {
            if (part.size < 4 || strncasecmp((const char *)part.data, CODING_NAMES[coding], 4) != 0)
                continue;
            if (part.size > 4 && !memchr("; \t", part.data[4], 3))
                continue;
            if (weight > most || (weight == most && weight > 0 && coding > best)) {
                most = weight;
                best = coding;
            }
        }
    }
    return best;
}

enum edge_coding edge_coding_held(const struct http_slot *slot, uint64_t etag, enum edge_coding now)
{
    const enum edge_coding order[] = {now, CODING_NONE, CODING_GZIP, CODING_ZSTD};
    struct slice tags = slot->tags;

    for (size_t i = 0; tags.size && i < sizeof order / sizeof order[0]; i++) {
        uint8_t room[32];
        struct buffer tag = {.data = room, .capacity = sizeof room, .max = sizeof room};
        struct edge_out out;

        edge_out_begin(&out, &tag, 0);
        edge_put_etag(&out, etag, CODING_NAMES[order[i]]);
        if (edge_out_end(&out, 0) && memmem(tags.data, tags.size, tag.data, tag.size))
            return order[i];
    }
    return now;
}

static bool coding_is_text(struct slice type)
{
    static const char *const parts[] = {"text/", "json", "xml", "javascript", "urlencoded"};

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (type.size && memmem(type.data, type.size, parts[i], strlen(parts[i])))
            return true;
    return false;
}

bool edge_coding_may(const struct result_value *value)
{
    return value->size >= CODING_SIZE_MIN && value->size <= CODING_SIZE_MAX &&
           edge_meta_find(value->meta, META_CONTENT_ENCODING).size == 0 &&
           coding_is_text(edge_meta_find(value->meta, META_CONTENT_TYPE));
}

static size_t coding_gzip(uint8_t *into, size_t room, struct slice body)
{
    z_stream stream = {.next_in = (z_const Bytef *)(uintptr_t)body.data,
                       .avail_in = (uInt)body.size,
                       .next_out = into,
                       .avail_out = (uInt)room};
    int end;

    if (deflateInit2(&stream, CODING_LEVEL, Z_DEFLATED, GZIP_WINDOW, GZIP_MEMORY,
                     Z_DEFAULT_STRATEGY) != Z_OK)
        return 0;
    end = deflate(&stream, Z_FINISH);
    (void)deflateEnd(&stream);
    return end == Z_STREAM_END ? stream.total_out : 0;
}

void edge_answer_coded(struct edge_answer *answer, enum edge_coding coding, struct slice body)
{
    size_t room = ZSTD_compressBound(body.size) + CODING_SIZE_MIN, size; /* gzip: 5 in 16 K more */
    buffer_auto packed = {0};
    uint8_t *data;

    buffer_init(&packed, room);
    data = buffer_reserve(&packed, room);
    size = !data                   ? 0
           : coding == CODING_GZIP ? coding_gzip(data, room, body)
                                   : ZSTD_compress(data, room, body.data, body.size, CODING_LEVEL);
    if (size > 0 && !ZSTD_isError(size)) {
        edge_put_header(&answer->out, "Content-Encoding: ", slice_text(CODING_NAMES[coding]));
        edge_answer_body(answer, slice_of(data, size));
    } else {
        answer->out.is_full = true; /* no memory: the connection is cut */
    }
}

void edge_answer_document(struct edge_answer *answer, struct slice body)
{
    bool may = body.size >= CODING_SIZE_MIN && body.size <= CODING_SIZE_MAX;

    if (may)
        EDGE_PUT(&answer->out, "Vary: Accept-Encoding\r\n");
    if (may && answer->slot->coding != CODING_NONE)
        edge_answer_coded(answer, answer->slot->coding, body);
    else
        edge_answer_body(answer, body);
}

void edge_answer_buffer(struct edge_answer *answer, struct buffer *body, bool is_complete)
{
    if (is_complete)
        edge_answer_document(answer, slice_of(body->data, body->size));
    else
        answer->out.is_full = true;
    buffer_close(body);
}
