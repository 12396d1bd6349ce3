/* proxy_filter.c: applies a route's response headers and compression to a response. The cache holds
 * responses as the instance sent them, so one cache entry serves all codings.
 *
 * Each piece of a body is flushed as one chunk, so a streamed response is not delayed. The
 * compressed bytes then depend on timing, which is why the entity tag becomes weak. */
#include <stdlib.h>
#include <zlib.h>
#include <zstd.h>

#include "field.h"
#include "proxy_private.h"

#define OUTPUT_MAX (1u << 20) /* bytes; one call produces little more than it takes */
#define HEAD_GROWTH_MAX (ROUTE_FIELDS_MAX + 256u)
#define STEP_SIZE 8192u /* bytes of output space for one call of a compressor */
#define CHUNK_HEADER "000000\r\n"
#define GZIP_LEVEL 4
#define GZIP_WINDOW (15 + 16) /* 32 KiB, with a gzip header */
#define GZIP_MEMORY 8
#define ZSTD_LEVEL 1
#define ZSTD_WINDOW_LOG 17 /* 128 KiB, to limit the memory for each response */

struct proxy_filter {
    const struct proxy_options *options;
    bool is_head;             /* the request method is HEAD */
    bool is_in_body;          /* the final header section has passed */
    enum proxy_coding coding; /* of the body; the compressor for it is initialized */
    struct proxy_body body;   /* the framing of the input */
    z_stream gzip;
    ZSTD_CCtx *zstd;
    struct buffer trailers, output;
    size_t sent; /* bytes of `output` */
};

bool proxy_filter_is_needed(const struct proxy_options *options)
{
    return options->response_headers || options->compresses || options->is_private;
}

struct proxy_filter *proxy_filter_new(const struct proxy_options *options, bool is_head)
{
    struct proxy_filter *filter = calloc(1, sizeof(*filter));

    if (!filter)
        return NULL;
    filter->options = options;
    filter->is_head = is_head;
    buffer_init(&filter->trailers, PROXY_HEAD_MAX);
    buffer_init(&filter->output, OUTPUT_MAX);
    return filter;
}

void proxy_filter_delete(struct proxy_filter *filter)
{
    if (!filter)
        return;
    if (filter->coding == PROXY_GZIP)
        (void)deflateEnd(&filter->gzip);
    (void)ZSTD_freeCCtx(filter->zstd);
    buffer_close(&filter->trailers);
    buffer_close(&filter->output);
    free(filter);
}

struct slice proxy_filter_output(const struct proxy_filter *filter)
{
    const struct buffer *output = &filter->output;

    return output->size > 0 ? slice_of(output->data + filter->sent, output->size - filter->sent)
                            : SLICE_NONE;
}

void proxy_filter_sent(struct proxy_filter *filter, size_t size)
{
    filter->sent += size;
    if (filter->sent == filter->output.size)
        filter->sent = filter->output.size = 0;
}

/* --- bodies */

static bool filter_start(struct proxy_filter *filter, enum proxy_coding coding)
{
    if (coding == PROXY_GZIP && deflateInit2(&filter->gzip, GZIP_LEVEL, Z_DEFLATED, GZIP_WINDOW,
                                             GZIP_MEMORY, Z_DEFAULT_STRATEGY) != Z_OK)
        return false;
    filter->coding = coding;
    if (coding != PROXY_ZSTD)
        return true;
    filter->zstd = ZSTD_createCCtx();
    return filter->zstd &&
           !ZSTD_isError(
               ZSTD_CCtx_setParameter(filter->zstd, ZSTD_c_compressionLevel, ZSTD_LEVEL)) &&
           !ZSTD_isError(ZSTD_CCtx_setParameter(filter->zstd, ZSTD_c_windowLog, ZSTD_WINDOW_LOG));
}

static bool filter_gzip(struct proxy_filter *filter, uint8_t *bytes, size_t size)
{
    z_stream *stream = &filter->gzip;
    int result;

    stream->next_in = bytes;
    stream->avail_in = (uInt)size;
    do {
        stream->next_out = buffer_reserve(&filter->output, STEP_SIZE);
        stream->avail_out = STEP_SIZE;
        if (!stream->next_out)
            return false;
        result = deflate(stream, filter->body.is_done ? Z_FINISH : Z_SYNC_FLUSH);
        filter->output.size += STEP_SIZE - stream->avail_out;
    } while (result == Z_OK && stream->avail_out == 0);
    return filter->body.is_done ? result == Z_STREAM_END : result != Z_STREAM_ERROR;
}

static bool filter_zstd(struct proxy_filter *filter, const uint8_t *bytes, size_t size)
{
    ZSTD_inBuffer input = {bytes, size, 0};
    size_t left;

    do {
        ZSTD_outBuffer output = {buffer_reserve(&filter->output, STEP_SIZE), STEP_SIZE, 0};

        if (!output.dst)
            return false;
        left = ZSTD_compressStream2(filter->zstd, &output, &input,
                                    filter->body.is_done ? ZSTD_e_end : ZSTD_e_flush);
        filter->output.size += output.pos;
    } while (left > 0 && !ZSTD_isError(left));
    return left == 0;
}

/* Compresses a piece of the body into one chunk, and ends the message after the last piece. */
static bool filter_compress(struct proxy_filter *filter, uint8_t *bytes, size_t size)
{
    struct buffer *output = &filter->output;
    size_t start = output->size, taken, kept, length;

    if (filter->body.is_done || !proxy_body_pass(&filter->body, bytes, size, &taken, &kept) ||
        taken != size)
        return false;
    if (kept == 0 && !filter->body.is_done)
        return true;
    if (!buffer_append(output, CHUNK_HEADER, strlen(CHUNK_HEADER)) ||
        !(filter->coding == PROXY_GZIP ? filter_gzip(filter, bytes, kept)
                                       : filter_zstd(filter, bytes, kept)))
        return false;
    length = output->size - start - strlen(CHUNK_HEADER);
    field_put_hex((uint8_t[]){(uint8_t)(length >> 16), (uint8_t)(length >> 8), (uint8_t)length}, 3,
                  (char *)output->data + start);
    if (filter->body.is_done &&
        !(buffer_append(output, "\r\n0\r\n", 5) &&
          buffer_append(output, filter->trailers.data, filter->trailers.size)))
        return false;
    return buffer_append(output, "\r\n", 2);
}

/* --- headers */

/* Applies the route's headers to the parsed fields. An error keeps its own caching headers, so that
 * a long lifetime that is meant for the content does not apply to it. */
static bool filter_set_headers(struct proxy_head *head, struct slice headers)
{
    struct slice name, value;

    while (route_pair_next(&headers, &name, &value)) {
        if (head->status >= 400 &&
            (text_is_word(name, "cache-control") || text_is_word(name, "expires")))
            continue;
        proxy_field_drop(head, name);
        if (value.size > 0 && head->count == PROXY_FIELDS_MAX)
            return false;
        if (value.size > 0)
            head->fields[head->count++] = (struct proxy_field){.name = name, .value = value};
    }
    return true;
}

/* Writes the fields, without those that compression makes wrong. A 304 repeats the weak tag that
 * the client has received with the compressed body. */
static void filter_write_fields(const struct proxy_filter *filter, const struct proxy_head *head,
                                bool is_coded, struct writer *out)
{
    const struct proxy_options *options = filter->options;
    bool is_weak = is_coded || (head->status == 304 && options->has_weak_tag);

    array_each (const struct proxy_field, field, head->fields, head->count) {
        bool is_weakened = is_weak && text_is_word(field->name, "etag") &&
                           slice_has_prefix(field->value, slice_text("\""));

        if (is_coded && (field->known == PROXY_LENGTH || field->known == PROXY_CODING ||
                         text_is_word(field->name, "accept-ranges")))
            continue;
        write_slice(out, field->name);
        proxy_put_field(out, is_weakened ? ": W/" : ": ", field->value);
    }
}

/* Writes the final header section after its status line. */
static bool filter_write_head(struct proxy_filter *filter, struct proxy_head *head,
                              struct writer *out)
{
    const struct proxy_options *options = filter->options;
    struct slice headers = blob_slice(options->response_headers);
    bool may_transform = !proxy_list_has(head, "cache-control", "no-transform");
    bool is_private =
        options->is_private && !proxy_headers_have(headers, slice_text("cache-control"));
    bool is_compressible, is_coded;

    if (is_private) { /* a CDN prefers these to Cache-Control */
        proxy_field_drop(head, slice_text("cdn-cache-control"));
        proxy_field_drop(head, slice_text("surrogate-control"));
    }
    if (!filter_set_headers(head, headers))
        return false;
    is_compressible = options->compresses && may_transform && proxy_is_compressible(head);
    filter->body = proxy_body_of_answer(head, filter->is_head);
    filter->body.is_plain = true;
    filter->body.trailers = &filter->trailers;
    is_coded = is_compressible && options->coding != PROXY_IDENTITY &&
               filter->body.framing != PROXY_ENDLESS;
    filter_write_fields(filter, head, is_coded, out);
    if (is_private && !proxy_list_has(head, "cache-control", "private") &&
        !proxy_list_has(head, "cache-control", "no-store"))
        proxy_put_text(out, "Cache-Control: private\r\n");
    if ((is_compressible ||
         (options->compresses && (head->status == 304 || head->status == 206))) &&
        !proxy_list_has(head, "vary", "accept-encoding") && !proxy_list_has(head, "vary", "*"))
        proxy_put_text(out, "Vary: Accept-Encoding\r\n");
    if (is_coded)
        proxy_put_field(
            out, "Content-Encoding: ", slice_text(options->coding == PROXY_GZIP ? "gzip" : "zstd"));
    if (is_coded && !filter->is_head)
        proxy_put_text(out, "Transfer-Encoding: chunked\r\n");
    proxy_put_text(out, "\r\n");
    return !is_coded || filter->is_head || filter_start(filter, options->coding);
}

/* Passes one header section, and returns its size in the input. Returns 0 on failure. */
static size_t filter_head(struct proxy_filter *filter, struct slice bytes, int64_t *growth)
{
    SCRATCH_WRITER(out, PROXY_HEAD_MAX + HEAD_GROWTH_MAX);
    SCRATCH struct proxy_head head;

    if (proxy_answer_read(&head, bytes) != STATUS_OK)
        return 0;
    filter->is_in_body = head.status >= 200 || head.status == 101;
    if (!filter->is_in_body)
        return buffer_append(&filter->output, bytes.data, head.size) ? head.size : 0;
    proxy_put_text(&out, "HTTP/1.1 ");
    proxy_put_number(&out, head.status);
    proxy_put_field(&out, " ", head.reason);
    if (!filter_write_head(filter, &head, &out) || out.is_full ||
        !buffer_append(&filter->output, out.data, out.size))
        return 0;
    *growth = (int64_t)out.size - (int64_t)head.size;
    return head.size;
}

bool proxy_filter_take(struct proxy_filter *filter, uint8_t *bytes, size_t size, int64_t *growth)
{
    *growth = 0;
    while (size > 0 && !filter->is_in_body) {
        size_t taken = filter_head(filter, slice_of(bytes, size), growth);

        if (taken == 0)
            return false;
        bytes += taken;
        size -= taken;
    }
    if (size == 0)
        return true;
    return filter->coding == PROXY_IDENTITY ? buffer_append(&filter->output, bytes, size)
                                            : filter_compress(filter, bytes, size);
}
