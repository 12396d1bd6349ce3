/* s3_copy.c: CopyObject and UploadPartCopy. The peer reads the source and writes its content again,
 * so no chunk ever belongs to two objects. request->document holds the content in between. */
#include "s3_impl.h"

#define HEADER_TAGS                                                                                \
    (1u << META_CONTENT_TYPE | 1u << META_CONTENT_ENCODING | 1u << META_CACHE_CONTROL |            \
     1u << META_USER | 1u << FILE_HEADERS)

static bool copy_replaces(const struct s3_request *request, const char *directive)
{
    return s3_is(s3_get(&request->headers, directive), "REPLACE");
}

/* Returns the mask of the attributes that come from the request, and not from the source. */
static unsigned copy_replaced(const struct s3_request *request)
{
    return (copy_replaces(request, "x-amz-metadata-directive") ? HEADER_TAGS : 0) |
           (copy_replaces(request, "x-amz-tagging-directive") ? 1u << FILE_TAGS : 0);
}

static void copy_edit(void *context, struct slice attributes, struct buffer *out)
{
    const struct s3_request *request = context;

    s3_attributes_mix(out, s3_slice(&request->attributes), attributes, copy_replaced(request));
}

static bool copy_done(struct s3_request *request)
{
    bool is_part = request->write.part > 0;
    struct buffer *out = &request->response;

    if (!s3_succeeded(request, &request->write.base))
        return false;
    if (request->source_versioned_ms != 0)
        s3_version_header(
            request, "x-amz-copy-source-version-id: ", &request->download.read.info.version, false);
    s3_xml_begin(out, is_part ? "CopyPartResult" : "CopyObjectResult");
    s3_xml_time(out, "LastModified", request->write.info.modified_ms);
    s3_xml_etag(out, &request->write.info);
    s3_xml_checksum(out, &request->write);
    s3_put(out, is_part ? "</CopyPartResult>" : "</CopyObjectResult>");
    return s3_write_done(request);
}

/* --- the source */

/* A copy has no parts, so it cannot keep a composite checksum. Its checksum is computed anew. */
static enum s3_algorithm copy_algorithm(const struct s3_request *request)
{
    const struct slice *named = s3_find(&request->headers, "x-amz-checksum-algorithm");

    if (request->write.part > 0)
        return request->join.algorithm;
    return named ? s3_algorithm_named(*named)
                 : s3_checksum_stored(request->download.read.attributes).algorithm;
}

static void copy_select(struct file_read *read)
{
    struct s3_request *request = list_entry(read, struct s3_request, download.read);
    struct slice last = s3_get(&request->headers, "x-amz-copy-source-range");
    struct buffer mixed;
    uint64_t from = 0, to = 0;

    buffer_init(&mixed, SIZE_MAX);
    if (request->write.part == 0)
        s3_attributes_mix(&mixed, s3_slice(&request->attributes), read->attributes,
                          copy_replaced(request) | 1u << FILE_CHECKSUM | 1u << FILE_RETENTION);
    s3_checksum_begin(&request->body.hashes.checksum, copy_algorithm(request),
                      request->edge->states[LISTENER_S3]);
    buffer_close(&request->attributes);
    request->attributes = mixed;
    if (last.size > 0) {
        if (request->write.part == 0 || !s3_is(s3_split(&last, '='), "bytes") ||
            !text_decimal(s3_split(&last, '-'), &from) || !text_decimal(last, &to) || from > to)
            (void)s3_fail(
                request, S3_InvalidArgument,
                "x-amz-copy-source-range must be bytes=FIRST-LAST, and is only for parts");
        else if (to >= read->end)
            (void)s3_fail(request, S3_InvalidRange, "the range ends after the end of the source");
        read->first = request->error == S3_OK ? from : 0;
        read->end = request->error == S3_OK ? to + 1 : 0;
    }
    request->write.expected_size = read->end - read->first;
}

static uint64_t copy_date(const struct s3_request *request, const char *header)
{
    uint64_t wall_ms;

    return s3_date(s3_get(&request->headers, header), request->edge->wall_ms, &wall_ms)
               ? wall_ms / 1000 + 1
               : 0;
}

static struct file_condition copy_condition(const struct s3_request *request)
{
    return (struct file_condition){
        .match = s3_get(&request->headers, "x-amz-copy-source-if-match"),
        .none_match = s3_get(&request->headers, "x-amz-copy-source-if-none-match"),
        .modified_since = copy_date(request, "x-amz-copy-source-if-modified-since"),
        .unmodified_since = copy_date(request, "x-amz-copy-source-if-unmodified-since")};
}

/* --- alternating between the read and the write */

static flow_step copy_read_step, copy_write_step;

/* Continues when the write wants content. */
static bool copy_pump(struct s3_request *request)
{
    struct file_write *write = &request->write;
    struct flow *flow = &request->transfer.flow;

    write->base.flow.elapsed = flow->elapsed;
    buffer_consume(&request->document, file_write_feed(write, s3_slice(&request->document)));
    flow->step = write->wants_content && request->is_reading ? copy_read_step : copy_write_step;
    if (write->wants_content && !request->is_reading) {
        s3_checksum_end(&request->body.hashes.checksum, 0, request->body.sum_header);
        return s3_write_end(request);
    }
    return edge_transfer_adopt(&request->transfer, write->wants_content
                                                       ? &request->download.read.base.flow
                                                       : &write->base.flow);
}

static bool copy_write_step(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    if (!edge_transfer_resume(&request->transfer, &request->write.base.flow, result))
        return copy_done(request);
    return !request->write.wants_content || copy_pump(request);
}

static bool copy_read_step(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;
    struct file_read *read = &request->download.read;

    request->is_reading = flow_resume(&read->base.flow, result, flow->elapsed);
    if (read->is_marker && read->version.has_id)
        (void)s3_fail(request, S3_InvalidRequest, "the source is a delete marker");
    if (!s3_succeeded(request, &read->base)) {
        s3_settle(request, false);
        return true;
    }
    s3_add(&request->document, read->output);
    s3_checksum_add(&request->body.hashes.checksum, read->output);
    return copy_pump(request);
}

static bool copy_begin(struct s3_request *request)
{
    struct file_read *read = &request->download.read;

    s3_prepare(request, &read->base);
    read->base.bucket = request->source_bucket;
    read->base.path = request->source_key;
    read->base.versioned_ms = request->source_versioned_ms;
    read->version = request->version;
    read->condition = copy_condition(request);
    read->select = copy_select;
    file_read_start(read);
    s3_write_begin(request, copy_done);
    request->is_reading = true;
    request->body.has_md5 = false; /* that was about the request's own body */
    request->document.size = 0;
    return copy_pump(request);
}

/* Without versioning, a copy of an object to itself only changes its attributes. With it, the copy
 * is a new version, which needs chunks of its own. */
static bool copy_in_place(struct s3_request *request)
{
    struct file_write *write = &request->write;

    if (!copy_replaces(request, "x-amz-metadata-directive") &&
        !copy_replaces(request, "x-amz-tagging-directive") &&
        !s3_find(&request->headers, "x-amz-server-side-encryption"))
        return s3_fail(request, S3_InvalidRequest,
                       "a copy of an object to itself must replace its metadata or its tags");
    if (s3_is_versioned(request))
        return copy_begin(request);
    s3_prepare(request, &write->base);
    write->condition = copy_condition(request);
    write->edit = copy_edit;
    write->edit_context = request;
    write->touches = true;
    file_update(write);
    return s3_run(request, &write->base.flow, copy_done);
}

bool s3_copy(struct s3_request *request)
{
    const struct file_condition *own = &request->write.condition;

    if (s3_find(&request->params, "uploadId"))
        return s3_upload_open(request, true, copy_begin);
    if (!s3_attributes_read(request))
        return false;
    if (slice_equal(request->bucket, request->source_bucket) &&
        slice_equal(request->key, request->source_key) &&
        !s3_find(&request->headers, "x-amz-checksum-algorithm") &&
        (s3_is_versioned(request) ? !request->version.has_id
                                  : file_version_is_null(&request->version)) &&
        own->match.size + own->none_match.size + own->unmodified_since == 0)
        return copy_in_place(request);
    return copy_begin(request);
}
