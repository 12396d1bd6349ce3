/* proxy_told.c: a copy as a client gets it: all of it, a part, or the word that it has it already.
 */
#include "ensure.h"
#include "proxy_private.h"

/* RFC 9110 section 15.4.5: what describes the body stays behind with it. */
static void head_without_body(struct proxy_head *head)
{
    static const char *const fields[] = {"content-type", "content-encoding", "content-language",
                                         "accept-ranges"};

    head->status = 304;
    head->reason = slice_text("Not Modified");
    for (unsigned i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        proxy_field_drop(head, slice_text(fields[i]));
}

void proxy_cache_tell(const struct proxy_visit *visit, struct proxy_head *head)
{
    enum status status =
        proxy_answer_read(head, blob_slice(visit->own ? visit->own : visit->copy->head));

    ensure(status == STATUS_OK); /* we wrote it */
    head->has_length = head->status != 204 && !visit->is_known;
    head->length = visit->copy->body.size;
    if (visit->is_known) {
        head_without_body(head);
    } else if (visit->part.is_part) {
        head->length = visit->part.size;
        head->status = visit->part.size > 0 ? 206 : 416;
        head->reason =
            slice_text(visit->part.size > 0 ? "Partial Content" : "Range Not Satisfiable");
        if (visit->part.size == 0) /* an empty body is not valid in any coding */
            proxy_field_drop(head, slice_text("content-encoding"));
    }
}

/* proxy_answer_write has produced the stored text, so a plain 200 need not be parsed again. */
unsigned proxy_cache_write(const struct proxy_visit *visit, const struct proxy_told *told,
                           struct writer *out)
{
    struct slice stored = blob_slice(visit->own ? visit->own : visit->copy->head);
    SCRATCH struct proxy_head head;

    if (visit->is_known || visit->part.is_part ||
        !slice_has_prefix(stored, slice_text("HTTP/1.1 200 "))) {
        proxy_cache_tell(visit, &head);
        proxy_answer_write(&head, told, out);
        return head.status;
    }
    write_bytes(out, stored.data, stored.size - 2); /* without the empty line */
    proxy_put_text(out, "Content-Length: ");
    proxy_put_number(out, visit->copy->body.size);
    proxy_put_text(out, told->is_closing ? "\r\nConnection: close\r\n" : "\r\n");
    write_slice(out, told->lines);
    proxy_put_text(out, "\r\n");
    return 200;
}

struct slice proxy_cache_body(const struct proxy_visit *visit)
{
    const struct buffer *body = &visit->copy->body;

    if (visit->is_known || (visit->part.is_part && visit->part.size == 0))
        return SLICE_NONE;
    return visit->part.is_part ? slice_of(body->data + visit->part.first, visit->part.size)
                               : buffer_slice(body);
}

/* What is left of its life, less than nothing when it is over (RFC 9211 section 2.4). */
static void put_life(const struct proxy_copy *copy, instant now, struct writer *out)
{
    uint64_t age = proxy_copy_age(copy, now), lifetime = copy->terms.lifetime;

    proxy_put_text(out, age > lifetime ? "; ttl=-" : "; ttl=");
    proxy_put_number(out, age > lifetime ? age - lifetime : lifetime - age);
}

static void put_part(const struct proxy_visit *visit, struct writer *out)
{
    const struct proxy_part *part = &visit->part;

    if (!part->is_part || visit->is_known)
        return;
    proxy_put_text(out, part->size > 0 ? "Content-Range: bytes " : "Content-Range: bytes *");
    if (part->size > 0) {
        proxy_put_number(out, part->first);
        proxy_put_text(out, "-");
        proxy_put_number(out, part->first + part->size - 1);
    }
    proxy_put_text(out, "/");
    proxy_put_number(out, visit->copy->body.size);
    proxy_put_text(out, "\r\n");
}

void proxy_cache_lines(const struct proxy_visit *visit, instant now, struct writer *out)
{
    bool is_collapsed = visit->is_told && !visit->why && visit->waits > 0;

    if (!visit->page)
        return;
    if (visit->is_told) {
        put_part(visit, out);
        proxy_put_text(out, "Age: ");
        proxy_put_number(out, proxy_copy_age(visit->copy, now));
        proxy_put_text(out, "\r\n");
    }
    proxy_put_text(out, "Cache-Status: gossamer");
    if (visit->why || is_collapsed) {
        proxy_put_text(out, "; fwd=");
        proxy_put_text(out, is_collapsed ? "miss; collapsed" : visit->why);
    } else {
        proxy_put_text(out, "; hit");
    }
    if (visit->status > 0) {
        proxy_put_text(out, "; fwd-status=");
        proxy_put_number(out, visit->status);
    }
    if (visit->is_told)
        put_life(visit->copy, now, out);
    proxy_put_text(out, visit->fill ? "; stored\r\n" : "\r\n");
}

/* --- parts (RFC 9110 chapter 14) */

/* Digits at the beginning; false: there are none, or too many. */
static bool digits_next(struct slice *text, uint64_t *number)
{
    size_t count = text_take_digits(text, number);

    return count > 0 && count <= 18;
}

/* Who wants several parts, or what makes no sense, gets all of it, as section 14.2 allows. */
struct proxy_part proxy_part_of(struct slice range, uint64_t size)
{
    struct proxy_part all = {.size = size}, part = {.is_part = true, .first = size};
    uint64_t first, last;
    bool has_first, has_last;

    if (range.size < 8 || !proxy_begins_with(range, "bytes="))
        return all;
    range = slice_of(range.data + 6, range.size - 6);
    has_first = digits_next(&range, &first);
    if (range.size == 0 || range.data[0] != '-')
        return all;
    range = slice_of(range.data + 1, range.size - 1);
    has_last = digits_next(&range, &last);
    if (range.size > 0 || (!has_first && !has_last) || (has_first && has_last && last < first))
        return all;
    if (!has_first) { /* "-5": the last five */
        part.first = last < size ? size - last : 0;
        part.size = size - part.first;
    } else if (first < size) {
        part.first = first;
        part.size = (has_last && last < size ? last + 1 : size) - first;
    }
    return part;
}
