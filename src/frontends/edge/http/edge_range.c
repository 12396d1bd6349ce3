/* edge_range.c: one range of a value's bytes (RFC 9110 section 14). Several ranges, other units and
 * what cannot be read are as if nobody had asked: the whole value. */
#include <strings.h>
#include "edge_http.h"

/* Takes one character off `text`; false when another stands there. */
static bool range_mark(struct slice *text, char mark)
{
    if (text->size == 0 || text->data[0] != (uint8_t)mark)
        return false;
    *text = slice_of(text->data + 1, text->size - 1);
    return true;
}

/* Reads "bytes=FIRST-LAST", "bytes=FIRST-" or "bytes=-COUNT" for `size` bytes; `end` is behind the
 * last. False: it is none of them. */
static bool range_parse(struct slice text, uint64_t size, uint64_t *first, uint64_t *end)
{
    bool has_first, has_last;
    uint64_t last;

    if (text.size < 7 || strncasecmp((const char *)text.data, "bytes=", 6) != 0)
        return false;
    text = slice_of(text.data + 6, text.size - 6);
    has_first = text_take_digits(&text, first);
    if (!range_mark(&text, '-'))
        return false;
    has_last = text_take_digits(&text, &last);
    if (text.size > 0 || !(has_first || has_last) || (has_first && has_last && last < *first))
        return false;
    *end = has_first && has_last && last < size ? last + 1 : size;
    if (!has_first)
        *first = last < size ? size - last : 0;
    return true;
}

/* If-Range: the client goes on with a copy it began; of another value it needs all. */
static bool range_is_of(struct slice tag, uint64_t etag)
{
    uint64_t wanted;

    return tag.size == 0 ||
           (tag.size == 13 && tag.data[0] == '"' && tag.data[12] == '"' &&
            edge_etag_parse(slice_of(tag.data + 1, 11), &wanted) && wanted == etag);
}

void edge_put_content_range(struct edge_out *out, uint64_t first, uint64_t end, uint64_t size)
{
    EDGE_PUT(out, "Content-Range: bytes ");
    edge_put_number(out, first);
    EDGE_PUT(out, "-");
    edge_put_number(out, end - 1);
    EDGE_PUT(out, "/");
    edge_put_number(out, size);
    EDGE_PUT(out, "\r\n");
}

bool edge_range_is_whole(struct slice text)
{
    uint64_t first, last, size;

    if (text.size < 6 || strncasecmp((const char *)text.data, "bytes ", 6) != 0)
        return false;
    text = slice_of(text.data + 6, text.size - 6);
    return text_take_digits(&text, &first) && range_mark(&text, '-') &&
           text_take_digits(&text, &last) && range_mark(&text, '/') &&
           text_take_digits(&text, &size) && text.size == 0 && first == 0 && last + 1 == size;
}

unsigned edge_range_select(struct slice range, uint64_t *first, uint64_t *end)
{
    uint64_t from, to;

    if (!range_parse(range, *end, &from, &to))
        return 200;
    if (from >= to)
        return 416;
    *first = from;
    *end = to;
    return 206;
}

unsigned edge_range_cut(const struct http_slot *slot, uint64_t etag, struct slice *body,
                        uint64_t *first)
{
    uint64_t end = body->size;
    unsigned status =
        range_is_of(slot->if_range, etag) ? edge_range_select(slot->range, first, &end) : 200;

    if (status == 206)
        *body = slice_of(body->data + *first, end - *first);
    return status;
}
