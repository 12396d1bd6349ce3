/* h2_request.c: what came as fields is written as lines. The library that reads the frames checks
 * fields as well; whoever is behind us relies on this file alone.
 *
 *   :method GET, :path /a, :authority b, cookie c, cookie d
 *   GET /a HTTP/1.1 CRLF Host: b CRLF Cookie: c; d CRLF CRLF
 */
#include "field.h"
#include "h2.h"
#include "text.h"

#include <stdio.h>

#define FIELDS_MAX (4u * H2_HEAD_MAX) /* bytes that are looked at before a head is too large */
#define KEEP_MAX 4096u                /* bytes of room that a quiet list keeps */
#define LENGTH_DIGITS_MAX 15u         /* below 2^50 bytes */

struct field {
    struct slice name, value;
};

/* --- the list */

void h2_fields_open(struct h2_fields *fields)
{
    buffer_init(&fields->bytes, FIELDS_MAX);
    fields->is_too_large = false;
}

void h2_fields_clear(struct h2_fields *fields)
{
    buffer_clear(&fields->bytes, KEEP_MAX);
    fields->is_too_large = false;
}

void h2_fields_close(struct h2_fields *fields)
{
    buffer_close(&fields->bytes);
}

void h2_fields_add(struct h2_fields *fields, struct slice name, struct slice value)
{
    uint8_t *room = NULL;
    struct writer out;

    if (!fields->is_too_large && name.size < H2_HEAD_MAX && value.size < H2_HEAD_MAX)
        room = buffer_reserve(&fields->bytes, 4 + name.size + value.size);
    fields->is_too_large = !room;
    if (!room)
        return;
    out = writer_over(room, 4 + name.size + value.size);
    write_u16(&out, (uint16_t)name.size);
    write_u16(&out, (uint16_t)value.size);
    write_slice(&out, name);
    write_slice(&out, value);
    fields->bytes.size += out.size;
}

static bool fields_next(struct reader *reader, struct field *field)
{
    size_t name, value;

    if (reader_left(reader) == 0)
        return false;
    name = read_u16(reader);
    value = read_u16(reader);
    field->name = read_slice(reader, name);
    field->value = read_slice(reader, value);
    return true;
}

/* --- what may stand where */

static bool is_text(struct slice text, const char *word)
{
    return slice_equal(text, slice_text(word));
}

/* Without capitals (RFC 9113 section 8.2.1). */
static bool is_name(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] >= 'A' && text.data[i] <= 'Z')
            return false;
    return field_is_token(text);
}

/* A word of the first line. */
static bool is_word(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] == 0x7f)
            return false;
    return text.size > 0;
}

static bool is_one_of(struct slice name, const char *const *names)
{
    for (; *names; names++)
        if (is_text(name, *names))
            return true;
    return false;
}

/* These speak of a connection, and HTTP/2 has other words for that (RFC 9113 section 8.2.2). */
static bool is_of_connection(struct slice name)
{
    static const char *const names[] = {"connection",        "keep-alive", "proxy-connection",
                                        "transfer-encoding", "upgrade",    NULL};

    return is_one_of(name, names);
}

/* --- writing */

static void write_line(struct writer *out, struct slice name, struct slice value)
{
    write_slice(out, name);
    write_bytes(out, ": ", 2);
    write_slice(out, value);
    write_bytes(out, "\r\n", 2);
}

/* The parts that have places of their own. */
struct parts {
    struct slice method, path, authority, host, length;
    bool has_cookie, is_bad;
    bool expects_trailers; /* of a response */
};

static void parts_take(struct parts *parts, struct slice *part, struct slice value)
{
    parts->is_bad |= part->data != NULL; /* it stands there twice */
    *part = value.size > 0 ? value : slice_text("");
}

static void parts_add(struct parts *parts, const struct field *field)
{
    if (is_text(field->name, ":method"))
        parts_take(parts, &parts->method, field->value);
    else if (is_text(field->name, ":path"))
        parts_take(parts, &parts->path, field->value);
    else if (is_text(field->name, ":authority"))
        parts_take(parts, &parts->authority, field->value);
    else if (is_text(field->name, "host"))
        parts_take(parts, &parts->host, field->value);
    else if (is_text(field->name, "content-length"))
        parts_take(parts, &parts->length, field->value);
    else if (is_text(field->name, "cookie"))
        parts->has_cookie = true;
    else if (is_text(field->name, "te"))
        parts->is_bad |= !is_text(field->value, "trailers");
    else if (!is_text(field->name, ":scheme"))
        parts->is_bad |= !is_name(field->name) || is_of_connection(field->name);
}

static bool parts_length(const struct parts *parts, bool is_whole, struct h2_message *request)
{
    if (parts->length.size > 0 && !text_decimal(parts->length, &request->length))
        return false;
    request->is_chunked = !is_whole && !parts->length.data;
    if (parts->length.data && (parts->length.size == 0 || parts->length.size > LENGTH_DIGITS_MAX))
        return false;
    return !is_whole || request->length == 0;
}

/* Whether all that is to be written may be. */
static bool parts_read(struct parts *parts, const struct h2_fields *fields)
{
    struct reader reader = reader_over(buffer_slice(&fields->bytes));
    struct field field;

    while (fields_next(&reader, &field)) {
        parts->is_bad |= !field_is_value(field.value);
        parts_add(parts, &field);
    }
    if (!parts->authority.data)
        parts->authority = parts->host;
    return !parts->is_bad && is_word(parts->method) && is_word(parts->path) &&
           (!parts->authority.data || is_word(parts->authority));
}

/* A client may cut its cookies into crumbs, so that each is compressed by itself. */
static void write_cookies(const struct h2_fields *fields, struct writer *out)
{
    struct reader reader = reader_over(buffer_slice(&fields->bytes));
    struct field field;
    const char *before = "Cookie: ";

    while (fields_next(&reader, &field))
        if (is_text(field.name, "cookie")) {
            write_slice(out, slice_text(before));
            write_slice(out, field.value);
            before = "; ";
        }
    write_bytes(out, "\r\n", 2);
}

static void write_framing(const struct parts *parts, const struct h2_message *request,
                          struct writer *out)
{
    bool is_with_body = is_text(parts->method, "POST") || is_text(parts->method, "PUT") ||
                        is_text(parts->method, "PATCH");

    if (request->is_chunked)
        write_line(out, slice_text("Transfer-Encoding"), slice_text("chunked"));
    else if (parts->length.data)
        write_line(out, slice_text("Content-Length"), parts->length);
    else if (is_with_body)
        write_line(out, slice_text("Content-Length"), slice_text("0"));
}

static void write_fields(const struct h2_fields *fields, struct writer *out)
{
    static const char *const written[] = {"host", "content-length", "cookie", NULL};
    struct reader reader = reader_over(buffer_slice(&fields->bytes));
    struct field field;

    while (fields_next(&reader, &field)) {
        if (field.name.data[0] == ':' || is_one_of(field.name, written))
            continue;
        write_line(out, field.name, field.value);
        if (is_text(field.name, "te"))
            write_line(out, slice_text("Connection"), field.name);
    }
}

/* Room for the largest head; what is written there counts once it is complete. */
static enum status write_begin(const struct h2_fields *fields, struct buffer *buffer,
                               struct writer *out)
{
    uint8_t *room = fields->is_too_large ? NULL : buffer_reserve(buffer, H2_HEAD_MAX);

    if (fields->is_too_large)
        return STATUS_TOO_LARGE;
    if (!room)
        return STATUS_MEMORY;
    *out = writer_over(room, H2_HEAD_MAX);
    return STATUS_OK;
}

/* Appends the empty line that ends the fields. */
static enum status write_end(struct writer *out, struct buffer *buffer)
{
    write_bytes(out, "\r\n", 2);
    if (out->is_full)
        return STATUS_TOO_LARGE;
    buffer->size += out->size;
    return STATUS_OK;
}

enum status h2_request_write(const struct h2_fields *fields, bool is_whole,
                             struct h2_message *request, struct buffer *head)
{
    struct parts parts = {.is_bad = false};
    struct writer out;
    enum status status = write_begin(fields, head, &out);

    *request = (struct h2_message){.is_head = false};
    if (status != STATUS_OK)
        return status;
    if (!parts_read(&parts, fields) || !parts_length(&parts, is_whole, request))
        return STATUS_BAD;
    request->is_head = is_text(parts.method, "HEAD");
    write_slice(&out, parts.method);
    write_u8(&out, ' ');
    write_slice(&out, parts.path);
    write_slice(&out, slice_text(" HTTP/1.1\r\n"));
    if (parts.authority.data)
        write_line(&out, slice_text("Host"), parts.authority);
    write_fields(fields, &out);
    if (parts.has_cookie)
        write_cookies(fields, &out);
    write_framing(&parts, request, &out);
    return write_end(&out, head);
}

/* --- answers */

/* Whether a header announces trailers. A gRPC response always ends with some. */
static bool announces_trailers(const struct field *field)
{
    return is_text(field->name, "trailer") ||
           (is_text(field->name, "content-type") &&
            slice_has_prefix(field->value, slice_text("application/grpc")));
}

/* Takes the status, three digits, and the length. False: it is malformed. */
static bool answer_read(const struct h2_fields *fields, struct h2_message *message,
                        struct parts *parts)
{
    struct reader reader = reader_over(buffer_slice(&fields->bytes));
    struct field field;

    while (fields_next(&reader, &field)) {
        bool is_status = is_text(field.name, ":status");

        if (!field_is_value(field.value) ||
            (!is_status && (!is_name(field.name) || is_of_connection(field.name))))
            return false;
        if (is_text(field.name, "content-length"))
            parts_take(parts, &parts->length, field.value);
        parts->expects_trailers |= announces_trailers(&field);
        for (size_t i = 0; is_status && i < field.value.size; i++) {
            if (!text_is_digit(field.value.data[i]) || message->status > 99)
                return false;
            message->status = message->status * 10 + field.value.data[i] - '0';
        }
    }
    return !parts->is_bad && message->status >= 100;
}

enum status h2_answer_write(const struct h2_fields *fields, bool is_whole,
                            struct h2_message *message, struct buffer *head)
{
    struct parts parts = {.is_bad = false};
    struct writer out;
    enum status status = write_begin(fields, head, &out);
    bool is_bare;
    char line[32];

    *message = (struct h2_message){.is_head = message->is_head};
    if (status != STATUS_OK)
        return status;
    if (!answer_read(fields, message, &parts))
        return STATUS_BAD;
    is_bare = message->is_head || message->status < 200 || message->status == 204 ||
              message->status == 304;
    if (!parts_length(&parts, is_whole && !is_bare, message))
        return STATUS_BAD;
    snprintf(line, sizeof line, "HTTP/1.1 %u \r\n", message->status);
    write_slice(&out, slice_text(line));
    write_fields(fields, &out);
    /* HTTP/2 allows trailers after a body of known length, but HTTP/1.1 needs chunks for them. */
    message->is_chunked |= parts.expects_trailers && !is_whole;
    if (is_bare) {
        message->is_chunked = false;
        message->length = 0;
    }
    if (message->is_chunked)
        write_line(&out, slice_text("Transfer-Encoding"), slice_text("chunked"));
    else if (parts.length.data || !is_bare)
        write_line(&out, slice_text("Content-Length"),
                   parts.length.data ? parts.length : slice_text("0"));
    return write_end(&out, head);
}

enum status h2_trailers_write(const struct h2_fields *fields, struct buffer *buffer)
{
    /* They belong to a head, and must not be heard twice (RFC 9110 section 6.5.1). */
    static const char *const kept_back[] = {
        "host", "content-length", "authorization", "cookie", "trailer", "te", NULL};
    struct reader reader = reader_over(buffer_slice(&fields->bytes));
    struct field field;
    struct writer out;
    enum status status = write_begin(fields, buffer, &out);

    if (status != STATUS_OK)
        return status;
    write_slice(&out, slice_text("0\r\n"));
    while (fields_next(&reader, &field)) {
        if (!is_name(field.name) || !field_is_value(field.value) || is_of_connection(field.name))
            return STATUS_BAD;
        if (!is_one_of(field.name, kept_back))
            write_line(&out, field.name, field.value);
    }
    return write_end(&out, buffer);
}
