/* proxy_head.c: a head is read once, and in one way only. What servers are known to read in two
 * ways is refused: two lengths, lines that go on, names with spaces, a CR or LF alone (RFC 9112,
 * sections 2.2, 5.1, 5.2 and 6.3). */
#include <strings.h>

#include "field.h"
#include "proxy_private.h"

/* Bytes: the largest integer that every reader agrees on. */
#define LENGTH_MAX (UINT64_C(1) << 53)

static uint8_t name_fold(uint8_t byte)
{
    uint8_t lower = byte | 0x20;

    if (lower >= 'a' && lower <= 'z')
        return lower;
    return byte >= '0' && byte <= '9' ? byte : '-';
}

bool proxy_is_same_name(struct slice a, struct slice b)
{
    for (size_t i = 0; a.size == b.size && i < a.size; i++)
        if (name_fold(a.data[i]) != name_fold(b.data[i]))
            return false;
    return a.size == b.size;
}

bool proxy_is_hop_by_hop(const struct proxy_head *head, struct slice name)
{
    for (unsigned i = 0; i < head->named_count; i++)
        if (head->named[i].size == name.size &&
            strncasecmp((const char *)head->named[i].data, (const char *)name.data, name.size) == 0)
            return true;
    return false;
}

struct slice proxy_host_trim(struct slice host)
{
    while (host.size > 1 && host.data[host.size - 1] == '.')
        host.size--;
    return host;
}

static enum status head_refuse(struct proxy_head *head, unsigned refusal, const char *fault)
{
    head->refusal = refusal;
    head->fault = fault;
    return STATUS_BAD;
}

/* --- fields */

/* A name such as "X_Forwarded_For" is dropped: many servers would read it as the known field. */
static enum proxy_known field_known(struct slice name)
{
    static const struct {
        const char *name;
        enum proxy_known known;
    } rows[] = {
        {"host", PROXY_HOST},
        {"cookie", PROXY_COOKIE},
        {"connection", PROXY_CONNECTION},
        {"content-length", PROXY_LENGTH},
        {"transfer-encoding", PROXY_CODING},
        {"x-forwarded-for", PROXY_FORWARDED_FOR},
        {"x-forwarded-proto", PROXY_FORWARDED},
        {"x-forwarded-host", PROXY_FORWARDED},
        {"x-forwarded-port", PROXY_FORWARDED},
        {"x-forwarded-ssl", PROXY_FORWARDED}, /* Rack and Gunicorn read these three as -Proto */
        {"x-forwarded-scheme", PROXY_FORWARDED},
        {"x-forwarded-protocol", PROXY_FORWARDED},
        {"x-real-ip", PROXY_FORWARDED},
        {"forwarded", PROXY_FORWARDED},
        {"upgrade", PROXY_UPGRADE},
        {"expect", PROXY_EXPECT},
        {"te", PROXY_TE},
        {"via", PROXY_VIA},
        {"keep-alive", PROXY_HOP},
        {"proxy-connection", PROXY_HOP},
    };
    /* lengths of these names */
    static const uint32_t sizes = 1u << 2 | 1u << 3 | 1u << 4 | 1u << 6 | 1u << 7 | 1u << 9 |
                                  1u << 10 | 1u << 14 | 1u << 15 | 1u << 16 | 1u << 17 | 1u << 18 |
                                  1u << 20;

    if (name.size > 20 || !(sizes >> name.size & 1))
        return PROXY_OTHER;
    for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if ((name.data[0] | 0x20) == rows[i].name[0] &&
            proxy_is_same_name(name, slice_text(rows[i].name)))
            return text_is_word(name, rows[i].name) ? rows[i].known : PROXY_HOP;
    return PROXY_OTHER;
}

static enum status field_length(struct proxy_head *head, struct slice value)
{
    if (head->has_length)
        return head_refuse(head, 400, "duplicate Content-Length header");
    head->has_length = true;
    if (!text_decimal(value, &head->length) || head->length / 10 > LENGTH_MAX / 10)
        return head_refuse(head, 400, "invalid Content-Length header");
    return STATUS_OK;
}

static enum status field_connection(struct proxy_head *head, struct slice list)
{
    while (list.size > 0) {
        struct slice word = text_trim(text_split(&list, ','));

        if (text_is_word(word, "close"))
            head->is_closing = true;
        else if (text_is_word(word, "upgrade"))
            head->is_upgrade = true;
        else if (word.size == 0 || text_is_word(word, "keep-alive") || text_is_word(word, "te"))
            continue;
        else if (head->named_count == PROXY_NAMED_MAX)
            return head_refuse(head, 400, "the Connection header lists more than 16 fields");
        else
            head->named[head->named_count++] = word;
    }
    return STATUS_OK;
}

static enum status field_take(struct proxy_head *head, const struct proxy_field *field)
{
    switch (field->known) {
    case PROXY_HOST:
        if (head->authority.data)
            return head_refuse(head, 400, "duplicate Host header");
        head->authority = field->value;
        return STATUS_OK;
    case PROXY_LENGTH:
        return field_length(head, field->value);
    case PROXY_CODING:
        if (head->is_chunked || !text_is_word(field->value, "chunked"))
            return head_refuse(head, 400, "Transfer-Encoding is not chunked");
        head->is_chunked = true;
        return STATUS_OK;
    case PROXY_CONNECTION:
        return field_connection(head, field->value);
    case PROXY_OTHER:
    case PROXY_HOP:
    case PROXY_FORWARDED:
    case PROXY_FORWARDED_FOR:
    case PROXY_UPGRADE:
    case PROXY_TE:
    case PROXY_EXPECT:
    case PROXY_COOKIE:
    case PROXY_VIA:
        return STATUS_OK;
    }
    return STATUS_OK;
}

static enum status field_read(struct proxy_head *head, struct slice line)
{
    const uint8_t *colon = memchr(line.data, ':', line.size);
    struct proxy_field *field = &head->fields[head->count];

    if (head->count == PROXY_FIELDS_MAX)
        return head_refuse(head, 431, "more than 128 header fields");
    if (!colon || !field_is_token(slice_of(line.data, (size_t)(colon - line.data))))
        return head_refuse(head, 400, "invalid header name");
    field->line = line;
    field->name = slice_of(line.data, (size_t)(colon - line.data));
    field->value = text_trim(slice_of(colon + 1, line.size - field->name.size - 1));
    if (!field_is_value(field->value))
        return head_refuse(head, 400, "a header field contains a control character");
    field->known = field_known(field->name);
    head->count++;
    return field_take(head, field);
}

/* --- lines */

/* Takes the next line without its end. OK, INCOMPLETE, or BAD: a CR or an LF stands alone. */
static enum status line_next(struct proxy_head *head, struct slice bytes, struct slice *line)
{
    const uint8_t *start = bytes.data + head->size, *end;

    end = head->size < bytes.size ? memchr(start, '\n', bytes.size - head->size) : NULL;
    if ((size_t)((end ? end : bytes.data + bytes.size) - bytes.data) >= PROXY_HEAD_MAX)
        return head_refuse(head, 431, "the headers are larger than 16384 bytes");
    if (!end)
        return STATUS_INCOMPLETE;
    if (end == start || end[-1] != '\r')
        return head_refuse(head, 400, "a line ends in LF without CR");
    *line = slice_of(start, (size_t)(end - start) - 1);
    head->size += line->size + 2;
    return STATUS_OK;
}

static enum status fields_read(struct proxy_head *head, struct slice bytes)
{
    struct slice line;
    enum status status;

    while ((status = line_next(head, bytes, &line)) == STATUS_OK && line.size > 0) {
        status = field_read(head, line);
        if (status != STATUS_OK)
            return status;
    }
    if (status == STATUS_OK && head->is_chunked && head->has_length)
        return head_refuse(head, 400, "both Content-Length and Transfer-Encoding are present");
    if (status == STATUS_OK && head->is_chunked && head->is_http10)
        return head_refuse(head, 400, "Transfer-Encoding is not allowed in HTTP/1.0");
    return status;
}

static void head_begin(struct proxy_head *head, struct slice bytes)
{
    memset(head, 0, offsetof(struct proxy_head, fields));
    head->text = bytes.data;
}

/* "HTTP/1.1" or "HTTP/1.0"; a later minor version speaks 1.1 as well. */
static bool version_read(struct proxy_head *head, struct slice text)
{
    if (text.size != 8 || !slice_has_prefix(text, slice_text("HTTP/1.")) ||
        !text_is_digit(text.data[7]))
        return false;
    head->is_http10 = text.data[7] == '0';
    head->is_closing = head->is_http10;
    return true;
}

/* --- requests */

/* A host without its port: "shop.example:80", "[::1]:80". */
static struct slice host_of(struct slice authority)
{
    size_t size = 0;

    if (authority.size > 0 && authority.data[0] == '[')
        while (size < authority.size && authority.data[size] != ']')
            size++;
    while (size < authority.size && authority.data[size] != ':')
        size++;
    return slice_of(authority.data, size);
}

/* "http://shop.example/path" says the host itself, and Host nothing (RFC 9112 section 3.2.2). */
static enum status target_read(struct proxy_head *head)
{
    struct slice target = head->target;
    size_t scheme = proxy_begins_with(target, "http://")    ? 7
                    : proxy_begins_with(target, "https://") ? 8
                                                            : 0;

    if (!head->authority.data && !head->is_http10)
        return head_refuse(head, 400, "missing Host header");
    if (scheme > 0) {
        target = slice_of(target.data + scheme, target.size - scheme);
        head->authority = text_split(&target, '/');
        head->target = target.data ? slice_of(target.data - 1, target.size + 1) : slice_text("/");
        if (host_of(head->authority).size == 0)
            return head_refuse(head, 400, "the request target has no host");
    } else if (target.data[0] != '/' &&
               !(slice_equal(target, slice_text("*")) && proxy_is_method(head, "OPTIONS"))) {
        return head_refuse(head, 400, "the request target is not a path");
    }
    for (size_t i = 0; i < head->authority.size; i++)
        if (head->authority.data[i] <= ' ' || head->authority.data[i] >= 0x7f ||
            strchr(head->authority.data[0] == '[' ? ",/@?#\\" : ",/@?#\\%",
                   head->authority.data[i]))
            return head_refuse(head, 400, "invalid Host header");
    head->host = host_of(head->authority);
    return STATUS_OK;
}

static enum status request_line(struct proxy_head *head, struct slice line)
{
    const uint8_t *first = memchr(line.data, ' ', line.size),
                  *last = memrchr(line.data, ' ', line.size);

    if (!first || first == last)
        return head_refuse(head, 400, "invalid HTTP/1.1 request line");
    head->method = slice_of(line.data, (size_t)(first - line.data));
    head->target = slice_of(first + 1, (size_t)(last - first) - 1);
    if (!field_is_token(head->method) || head->target.size == 0)
        return head_refuse(head, 400, "invalid HTTP/1.1 request line");
    if (!text_is_visible(head->target) || memchr(head->target.data, '#', head->target.size))
        return head_refuse(head, 400,
                           "the request target contains a byte that must be percent-encoded");
    if (!version_read(head, slice_of(last + 1, line.size - (size_t)(last - line.data) - 1)))
        return head_refuse(head, 505, "unsupported HTTP version");
    if (text_is_word(head->method, "CONNECT"))
        return head_refuse(head, 501, "CONNECT is not supported: this is not a forward proxy");
    return STATUS_OK;
}

enum status proxy_request_read(struct proxy_head *head, struct slice bytes)
{
    struct slice line;
    enum status status;

    head_begin(head, bytes);
    while (head->size + 1 < bytes.size && memcmp(bytes.data + head->size, "\r\n", 2) == 0)
        head->size += 2; /* RFC 9112 section 2.2: an empty line before a request is none */
    status = line_next(head, bytes, &line);
    if (status == STATUS_OK)
        status = request_line(head, line);
    if (status == STATUS_OK)
        status = fields_read(head, bytes);
    return status == STATUS_OK ? target_read(head) : status;
}

/* --- answers */

enum status proxy_answer_read(struct proxy_head *head, struct slice bytes)
{
    struct slice line;
    enum status status;
    uint64_t code;

    head_begin(head, bytes);
    status = line_next(head, bytes, &line);
    if (status != STATUS_OK)
        return status;
    if (line.size < 12 || line.data[8] != ' ' || !version_read(head, slice_of(line.data, 8)) ||
        (line.size > 12 && line.data[12] != ' ') || !field_is_value(line) ||
        !text_decimal(slice_of(line.data + 9, 3), &code))
        return head_refuse(head, 502, "not an HTTP/1.1 response");
    head->status = (unsigned)code;
    if (head->status < 100)
        return head_refuse(head, 502, "the status code is below 100");
    if (line.size > 13)
        head->reason = slice_of(line.data + 13, line.size - 13);
    return fields_read(head, bytes);
}

/* --- questions about a head */

void proxy_field_drop(struct proxy_head *head, struct slice name)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < head->count; i++)
        if (service_name_compare(head->fields[i].name, name) != 0)
            head->fields[kept++] = head->fields[i];
    head->count = kept;
}

struct slice proxy_field_find(const struct proxy_head *head, struct slice name)
{
    for (unsigned i = 0; i < head->count; i++)
        if (head->fields[i].name.size == name.size &&
            strncasecmp((const char *)head->fields[i].name.data, (const char *)name.data,
                        name.size) == 0)
            return head->fields[i].value;
    return SLICE_NONE;
}

bool proxy_authenticates_connection(const struct proxy_head *head)
{
    static const char *const schemes[] = {"ntlm", "negotiate", "kerberos", "nego2"};

    array_each (const struct proxy_field, field, head->fields, head->count) {
        if (!text_is_word(field->name, "authorization") &&
            !proxy_is_same_name(field->name, slice_text("proxy-authorization")))
            continue;
        for (unsigned k = 0; k < sizeof(schemes) / sizeof(schemes[0]); k++)
            if (proxy_begins_with(field->value, schemes[k]))
                return true;
    }
    return false;
}

bool proxy_is_safe(const struct proxy_head *head)
{
    return proxy_is_read(head) || proxy_is_method(head, "OPTIONS");
}

bool proxy_is_idempotent(const struct proxy_head *head)
{
    return proxy_is_safe(head) || proxy_is_method(head, "PUT") || proxy_is_method(head, "DELETE") ||
           proxy_is_method(head, "TRACE");
}
