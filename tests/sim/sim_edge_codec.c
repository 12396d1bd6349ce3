/* sim_edge_codec.c: the clients' side of RESP and HTTP/1.1. It shares no code with the product.
 *
 *   F8  replies are well-formed, and the only errors are those that faults or load can cause */
#include <stdarg.h>

#include "sim_edge.h"

#define REQUEST_SIZE (4 * FRONT_TEXT_SIZE)

/* --- requests */

__attribute__((format(printf, 3, 0))) static void codec_format(char *text, size_t capacity,
                                                               const char *format, va_list args)
{
    int size = vsnprintf(text, capacity, format, args);

    ensure(size >= 0 && (size_t)size < capacity);
}

void front_add(char *text, const char *format, ...)
{
    size_t size = strlen(text);
    va_list args;

    va_start(args, format);
    codec_format(text + size, FRONT_TEXT_SIZE - size, format, args);
    va_end(args);
}

void front_resp(struct front_client *client, struct front_request request, const char *format, ...)
{
    char text[FRONT_TEXT_SIZE], out[REQUEST_SIZE];
    unsigned words = 1;
    size_t size;
    va_list args;

    va_start(args, format);
    codec_format(text, sizeof(text), format, args);
    va_end(args);
    for (const char *at = text; *at; at++)
        words += *at == ' ';
    size = (size_t)snprintf(out, sizeof(out), "*%u\r\n", words);
    for (const char *word = text; words-- > 0;) {
        int length = (int)strcspn(word, " ");

        size += (size_t)snprintf(out + size, sizeof(out) - size, "$%d\r\n%.*s\r\n", length, length,
                                 word);
        ensure(size < sizeof(out));
        word += length + 1;
    }
    for (size_t i = 0; i < size; i++)
        if (out[i] == '\t')
            out[i] = ' ';
    front_send(client, request, slice_of(out, size));
}

void front_http(struct front_client *client, struct front_request request, const char *body,
                const char *format, ...)
{
    char head[FRONT_TEXT_SIZE], out[REQUEST_SIZE];
    va_list args;
    int line, size;

    va_start(args, format);
    codec_format(head, sizeof(head), format, args);
    va_end(args);
    line = (int)strcspn(head, "\r");
    size = snprintf(out, sizeof(out),
                    "%.*s HTTP/1.1%s\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s", line,
                    head, head + line, strlen(body), body);
    ensure(size > 0 && (size_t)size < sizeof(out));
    front_send(client, request, slice_of(out, (size_t)size));
}

/* --- RESP replies */

int64_t front_number(const json_t *value)
{
    return json_is_integer(value) ? json_integer_value(value)
                                  : strtoll(front_text(value), NULL, 10);
}

const char *front_text(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

/* Parses the value at `*at` and advances past it. Returns NULL if it is incomplete. */
static json_t *codec_resp_value(const char **at, const char *end)
{
    const char *line = *at, *line_end = memmem(line, (size_t)(end - line), "\r\n", 2);
    long long number;
    json_t *array;

    if (!line_end)
        return NULL;
    *at = line_end + 2;
    if (line[0] == '+')
        return json_stringn_nocheck(line + 1, (size_t)(line_end - line - 1));
    if (line[0] == '_')
        return json_null();
    if (!strchr(":$*>%", line[0]))
        return json_pack("{s:s%}", "error", line, (size_t)(line_end - line));
    number = strtoll(line + 1, NULL, 10);
    if (line[0] == ':')
        return json_integer(number);
    if (number < 0)
        return json_null();
    if (line[0] == '$') {
        if (end - *at < number + 2)
            return NULL;
        *at += number + 2;
        return json_stringn_nocheck(line_end + 2, (size_t)number);
    }
    array = json_array();
    number *= line[0] == '%' ? 2 : 1;
    while (number-- > 0)
        if (json_array_append_new(array, codec_resp_value(at, end)) != 0) {
            json_decref(array);
            return NULL;
        }
    return array;
}

/* Returns whether an error is the expected answer to a command that does not suit the key. */
static bool codec_is_rejection(const struct front_client *client, const json_t *value)
{
    static const char *const rejections[] = {"no such key",
                                             "out of range",
                                             "not an integer",
                                             "float",
                                             "NOGROUP",
                                             "BUSYGROUP",
                                             "requires the key to exist",
                                             "equal or smaller"};

    for (uint32_t i = 0; client->front->expects_rejections && i < FRONT_COUNT(rejections); i++)
        if (strstr(front_text(json_object_get(value, "error")), rejections[i]))
            return true;
    return false;
}

static enum front_outcome codec_resp_outcome(struct front_client *client, const json_t *value)
{
    static const char *const refusals[] = {"-NOQUORUM not-stored",
                                           "-OVERLOADED",
                                           "-LOADING",
                                           "-CLUSTERDOWN",
                                           "-EXECABORT",
                                           "-NOSCRIPT", /* sim_edge_script.c judges these two */
                                           "-ERR the cursor is unknown",
                                           "-ERR The client ID you want redirect to",
                                           "-ERR this peer is not a replica of the partition",
                                           "-ERR the disk is full",
                                           "-ERR source and destination", /* SELECT was refused */
                                           "-ERR Protocol error: timed out", /* after a pause */
                                           "-ERR the peer takes no writes now"};
    const char *error = json_string_value(json_object_get(value, "error"));

    for (size_t i = 0; !client->front->has_dialogs && i < json_array_size(value); i++)
        if (json_is_object(json_array_get(value, i)) &&
            !codec_is_rejection(client, json_array_get(value, i)))
            sim_fail(client->front->sim, "F8: client-%u got an error inside a reply: %s",
                     client->index, front_text(json_object_get(json_array_get(value, i), "error")));
    if (!error || codec_is_rejection(client, value))
        return FRONT_DONE;
    for (uint32_t i = 0; i < FRONT_COUNT(refusals); i++)
        if (slice_has_prefix(slice_text(error), slice_text(refusals[i])))
            return FRONT_REFUSED;
    if (slice_has_prefix(slice_text(error), slice_text("-ERR")) &&
        strstr(error, "is temporarily read-only"))
        return FRONT_REFUSED; /* a replica is reopening its store */
    if (client->must_close && (strstr(error, "-NOAUTH") || strstr(error, "before AUTH")))
        return FRONT_REFUSED; /* the AUTH before it in the pipeline was refused */
    if (client->front->sim->plan.has_full_disks &&
        (strstr(error, "not enough free disk space") || strstr(error, "is not saved until")))
        return FRONT_UNKNOWN;
    if (slice_has_prefix(slice_text(error), slice_text("-NOQUORUM")) ||
        strcmp(error, "-ERR the write may or may not take effect") == 0) /* a failed sync */
        return FRONT_UNKNOWN;
    if (client->front->has_dialogs)
        return FRONT_DONE;
    sim_fail(client->front->sim, "F8: client-%u got %s", client->index, error);
    return FRONT_UNKNOWN;
}

static size_t codec_resp(struct front_client *client, struct slice bytes, struct front_reply *reply)
{
    const char *start = (const char *)bytes.data, *at = start;

    reply->value = codec_resp_value(&at, start + bytes.size);
    if (!reply->value)
        return 0;
    reply->outcome = codec_resp_outcome(client, reply->value);
    return (size_t)(at - start);
}

/* --- HTTP replies */

/* Returns the value of a header field, given as "\r\nName: ", or NULL. It ends at a CR. */
static const char *codec_field(struct slice head, const char *name)
{
    const char *at = memmem(head.data, head.size, name, strlen(name));

    return at ? at + strlen(name) : NULL;
}

/* Statuses that answer the request, such as 404 and 412, are for the workload to judge. */
/* Full disks, wrong clocks, early collectors and pauses cause these. */
static bool codec_is_files_error(const struct front_reply *reply)
{
    return reply->status == 507 || reply->status == 408 || strstr(reply->body, "RequestTime") ||
           strstr(reply->body, "InternalError") || strstr(reply->body, "InvalidPart<");
}

static enum front_outcome codec_http_outcome(struct front_client *client,
                                             const struct front_reply *reply)
{
    unsigned status = reply->status;

    if (status / 100 == 2 || status == 404 || status == 410 || status == 412 || status == 423)
        return FRONT_DONE;
    if (client->workload->protocol == FRONT_CONSUL &&
        ((status == 409 && json_object_get(reply->value, "Errors")) ||
         (status == 500 && strstr(reply->body, "invalid session"))))
        return FRONT_DONE;
    if (client->workload->protocol == FRONT_SITE && status == 301)
        return FRONT_DONE;
    if (client->front->has_dialogs && (status < 500 || status == 501) &&
        !codec_is_files_error(reply) && !strstr(reply->body, "disks are full"))
        return FRONT_DONE;
    if (client->front->files && status / 100 == 4 &&
        (strstr(reply->body, "Object Lock") || strstr(reply->body, "cannot be locked")))
        return FRONT_DONE;
    if (client->front->expects_rejections && status / 100 == 4)
        return FRONT_REFUSED;
    if (client->front->sim->suspended_us &&
        (status == 408 || strstr(reply->body, "exceeded its timeout")))
        return FRONT_REFUSED;
    if (status == 400 && strstr(reply->body, "future-time")) /* the peer's clock is behind */
        return FRONT_DONE;
    if (client->front->files && status == 416)
        return FRONT_DONE;
    if ((client->workload == &FRONT_LOCK || client->workload == &FRONT_ERASE) && status == 409 &&
        strstr(reply->body, "running a bulk deletion")) /* these clients compete for a peer's job */
        return FRONT_DONE;
    if (status == 409 && !strcmp(client->front->sim->plan.profile, "all") &&
        strstr(reply->body, "deletion was cancelled")) /* by its operator */
        return FRONT_UNKNOWN;
    if (client->front->files && status == 409 && strstr(reply->body, "running a bulk deletion"))
        return FRONT_REFUSED;
    if (client->front->files_config && codec_is_files_error(reply))
        return FRONT_UNKNOWN;
    if (client->front->sim->plan.has_full_disks &&
        (status == 507 || strstr(reply->body, "disks are full")))
        status = 503;
    if (status == 500 &&
        (strstr(reply->body, "storage-failed") || strstr(reply->body, "may or may not")))
        status = 503; /* a failed sync */
    if (status != 503 && status != 504)
        sim_fail(client->front->sim, "F8: client-%u got status %u: %s", client->index, status,
                 reply->body);
    return json_is_true(json_object_get(reply->value, "definite")) ? FRONT_REFUSED : FRONT_UNKNOWN;
}

/* Joins the chunks of a body. Returns their encoded size, or 0 if the last one has not arrived. */
static size_t codec_chunks(const char *start, const char *end, char *body)
{
    for (const char *at = start; memmem(at, (size_t)(end - at), "\r\n", 2);) {
        char *data;
        size_t size = strtoul(at, &data, 16);

        if ((size_t)(end - data) < size + 4)
            break;
        body = mempcpy(body, data + 2, size);
        at = data + size + 4;
        if (size == 0)
            return (size_t)(at - start);
    }
    return 0;
}

static size_t codec_http(struct front_client *client, struct slice bytes, struct front_reply *reply)
{
    const char *start = (const char *)bytes.data, *length, *etag;
    const char *body = memmem(start, bytes.size, "\r\n\r\n", 4);
    struct slice head;
    size_t size;

    if (!body)
        return 0;
    head = slice_of(start, (size_t)(body + 4 - start));
    reply->head = head;
    length = codec_field(head, "\r\nContent-Length: ");
    size = length && !client->pending[client->head % FRONT_PENDING_MAX].is_head
               ? strtoul(length, NULL, 10)
               : 0;
    if (bytes.size < head.size + size)
        return 0;
    etag = codec_field(head, "\r\nETag: ");
    for (size_t i = 0; etag && etag[i] != '\r' && i + 1 < sizeof(reply->etag); i++)
        reply->etag[i] = etag[i];
    if (slice_has_prefix(head, slice_text("HTTP/1.1 ")))
        reply->status = (unsigned)strtoul(start + strlen("HTTP/1.1 "), NULL, 10);
    char *copy = calloc((length ? size : bytes.size) + 1, 1);

    ensure(copy);
    reply->body = memcpy(copy, body + 4, size);
    reply->body_size = size;
    if (codec_field(head, "\r\nTransfer-Encoding: chunked") &&
        (size = codec_chunks(body + 4, start + bytes.size, copy)) == 0) {
        if (!client->is_streaming || !strchr(copy, '}')) {
            front_reply_release(reply);
            return 0;
        }
        size = bytes.size - head.size;
    }
    reply->value = json_loads(reply->body, JSON_DECODE_ANY, NULL);
    reply->outcome = codec_http_outcome(client, reply);
    return head.size + size;
}

size_t front_parse(struct front_client *client, struct slice bytes, struct front_reply *reply)
{
    *reply = (struct front_reply){0};
    if (bytes.size == 0)
        return 0;
    return client->workload->protocol == FRONT_RESP ? codec_resp(client, bytes, reply)
                                                    : codec_http(client, bytes, reply);
}

void front_reply_release(struct front_reply *reply)
{
    json_decref(reply->value);
    free((void *)(uintptr_t)reply->body);
    *reply = (struct front_reply){0};
}
