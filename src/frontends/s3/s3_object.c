/* s3_object.c: PutObject, GetObject, HeadObject, GetObjectAttributes and the tags. */
#include "s3_impl.h"

/* --- writing content, also for parts, copies and forms */

void s3_write_begin(struct s3_request *request, s3_stage *then)
{
    s3_prepare(request, &request->write.base);
    file_id_make(request->write.id, request->edge->wall_ms, &request->edge->prng);
    s3_version_assign(request);
    file_write_start(&request->write);
    request->is_writing = true;
    s3_run(request, &request->write.base.flow, then);
}

size_t s3_write_feed(struct s3_request *request, struct slice bytes)
{
    return edge_file_feed(&request->transfer, &request->write, bytes);
}

bool s3_write_end(struct s3_request *request)
{
    struct file_write *write = &request->write;
    uint8_t md5[FILE_MD5_SIZE];

    file_write_md5(write, md5);
    if (!s3_body_has_md5(request, md5))
        return false;
    s3_attribute_put(&request->attributes, FILE_CHECKSUM, slice_text(request->body.sum_header));
    write->attributes = s3_slice(&request->attributes);
    write->base.flow.elapsed = request->transfer.flow.elapsed;
    file_write_end(write);
    return edge_file_follow(&request->transfer, write);
}

bool s3_write_body(struct s3_request *request)
{
    if (!s3_find(&request->headers, "content-length") &&
        !s3_find(&request->headers, "transfer-encoding"))
        return s3_fail(request, S3_MissingContentLength, "the header Content-Length is missing");
    request->write.expected_size = request->body.expected;
    request->write.digest = s3_body_digest(&request->body);
    s3_write_begin(request, s3_write_done);
    return s3_body_stream(request, s3_write_feed, s3_write_end);
}

/* --- PutObject */

bool s3_put_object(struct s3_request *request)
{
    if (s3_find(&request->headers, "content-range"))
        return s3_fail(request, S3_NotImplemented, "a PUT must send the whole object");
    return s3_attributes_read(request) && s3_write_body(request);
}

void s3_put_object_reply(struct s3_request *request, struct edge_answer *answer)
{
    s3_reply_head(request, answer, 200);
    edge_file_put_etag(&answer->out, &request->write.info);
    edge_put_text(&answer->out, request->body.sum_header);
    s3_reply_document(request, answer);
}

/* --- GetObject and HeadObject */

static bool get_step(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;
    struct edge_download *download = &request->download;

    if (edge_download_resume(download, &request->transfer, result))
        return true;
    if (download->status == 416)
        return s3_fail(request, download->part > 0 ? S3_InvalidPart : S3_InvalidRange,
                       "the object has no such range or part");
    if (download->read.base.outcome != FILE_OK)
        (void)s3_version_was_read(request);
    return false;
}

static bool get_start(struct s3_request *request)
{
    request->download.read.version = request->version;
    s3_prepare(request, &request->download.read.base);
    file_read_start(&request->download.read);
    request->transfer.flow.step = get_step;
    return edge_transfer_adopt(&request->transfer, &request->download.read.base.flow);
}

bool s3_get_object(struct s3_request *request)
{
    const struct slice *part = s3_find(&request->params, "partNumber");
    uint64_t number = 0;

    if (part && (!text_decimal(*part, &number) || number < 1 || number > FILE_PARTS_MAX ||
                 request->download.range.size > 0))
        return s3_fail(request, S3_InvalidArgument,
                       "partNumber must be from 1 to 10000, and excludes Range");
    request->download.part = (uint32_t)number;
    return s3_lock_describe(request, get_start);
}

void s3_get_object_reply(struct s3_request *request, struct edge_answer *answer)
{
    struct edge_download *download = &request->download;

    if (!download->has_begun) {
        if (download->read.base.outcome == FILE_OK)
            (void)s3_version_was_read(request);
        edge_download_begin(download, answer);
        edge_put_slice(&answer->out, s3_slice(&request->extra));
        s3_attributes_render(request, &answer->out);
        if (download->part > 0 && download->read.info.parts > 0)
            edge_put_number_header(&answer->out,
                                   "x-amz-mp-parts-count: ", download->read.info.parts);
    }
    edge_download_send(download, answer);
}

/* --- reading no content */

static void select_nothing(struct file_read *read)
{
    read->first = read->end = 0;
}

bool s3_read_metadata(struct s3_request *request, s3_stage *then)
{
    struct file_read *read = &request->download.read;

    s3_prepare(request, &read->base);
    read->select = select_nothing;
    read->version = request->version;
    file_read_start(read);
    return s3_run(request, &read->base.flow, then);
}

/* --- GetObjectAttributes */

static bool attributes_are_wanted(const struct s3_request *request, const char *name)
{
    array_each (const struct s3_pair, header, request->headers.items, request->headers.count)
        for (struct slice rest = header->value;
             rest.size > 0 && s3_is(header->name, "x-amz-object-attributes");)
            if (s3_is(s3_trim(s3_split(&rest, ',')), name))
                return true;
    return false;
}

static bool attributes_put_parts(struct s3_request *request)
{
    const struct slice *most = s3_find(&request->headers, "x-amz-max-parts");
    const struct slice *marker = s3_find(&request->headers, "x-amz-part-number-marker");
    struct file_read *read = &request->download.read;
    struct buffer *out = &request->response;
    uint64_t limit = S3_PAGE_MAX, at = 0;

    if ((most && !text_decimal(*most, &limit)) || (marker && !text_decimal(*marker, &at)))
        return s3_fail(request, S3_InvalidArgument, "a limit or marker of parts must be a number");
    limit = limit < S3_PAGE_MAX ? limit : S3_PAGE_MAX;
    s3_put(out, "<ObjectParts>");
    s3_xml_number(out, "PartsCount", read->info.parts);
    s3_xml_number(out, "PartNumberMarker", at);
    s3_xml_number(out, "MaxParts", limit);
    for (; limit > 0 && at < read->info.parts && file_read_part(read, (uint32_t)at + 1); limit--) {
        s3_put(out, "<Part>");
        s3_xml_number(out, "PartNumber", ++at);
        s3_xml_number(out, "Size", read->end - read->first);
        s3_put(out, "</Part>");
    }
    s3_xml_number(out, "NextPartNumberMarker", at);
    s3_xml_flag(out, "IsTruncated", at < read->info.parts);
    s3_put(out, "</ObjectParts>");
    return true;
}

/* Unlike in other responses, the entity tag has no quotes. */
static bool attributes_read(struct s3_request *request)
{
    const struct file_read *read = &request->download.read;
    struct s3_stored_sum sum = s3_checksum_stored(read->attributes);
    struct buffer *out = &request->response;
    char etag[FILE_ETAG_SIZE], date[29];

    if (!s3_version_was_read(request) || !s3_succeeded(request, &read->base))
        return false;
    date_http(read->info.modified_ms, date);
    s3_put_header(request, "Last-Modified: ", slice_of(date, sizeof date));
    s3_xml_begin(out, "GetObjectAttributesResponse");
    if (attributes_are_wanted(request, "ETag"))
        s3_xml_put(out, "ETag", slice_text(file_etag(&read->info, etag)));
    if (attributes_are_wanted(request, "Checksum") && sum.algorithm != SUM_NONE &&
        !read->info.is_plain) {
        s3_put(out, "<Checksum>");
        s3_xml_sum(out, &sum, true);
        s3_put(out, "</Checksum>");
    }
    if (attributes_are_wanted(request, "ObjectParts") && read->info.parts > 0 &&
        !attributes_put_parts(request))
        return false;
    if (attributes_are_wanted(request, "StorageClass"))
        s3_put(out, S3_STORAGE_CLASS);
    if (attributes_are_wanted(request, "ObjectSize"))
        s3_xml_number(out, "ObjectSize", read->info.size);
    s3_put(out, "</GetObjectAttributesResponse>");
    return false;
}

bool s3_get_attributes(struct s3_request *request)
{
    return s3_find(&request->headers, "x-amz-object-attributes")
               ? s3_read_metadata(request, attributes_read)
               : s3_fail(request, S3_InvalidRequest, "x-amz-object-attributes is missing");
}

/* --- tags */

static bool tags_read(struct s3_request *request)
{
    struct slice stored = s3_attribute(request->download.read.attributes, FILE_TAGS);
    struct buffer *out = &request->response;
    struct s3_pairs tags = {0};

    if (!s3_version_was_read(request) || !s3_succeeded(request, &request->download.read.base))
        return false;
    if (!buffer_reserve(&request->document, stored.size + 1) ||
        !s3_parse_query(stored, &request->document, &tags))
        return s3_fail(request, S3_InternalError, "the stored tags cannot be read");
    s3_xml_begin(out, "Tagging");
    s3_put(out, "<TagSet>");
    for (uint32_t i = 0; i < tags.count; i++) {
        s3_put(out, "<Tag>");
        s3_xml_put(out, "Key", tags.items[i].name);
        s3_xml_put(out, "Value", tags.items[i].value);
        s3_put(out, "</Tag>");
    }
    s3_put(out, "</TagSet></Tagging>");
    return false;
}

bool s3_get_tags(struct s3_request *request)
{
    return s3_read_metadata(request, tags_read);
}

static void tags_edit(void *context, struct slice attributes, struct buffer *out)
{
    s3_attributes_mix(out, s3_slice(&((struct s3_request *)context)->attributes), attributes,
                      1u << FILE_TAGS);
}

static bool tags_written(struct s3_request *request)
{
    if (request->write.base.outcome == FILE_NO_VERSION)
        return s3_fail(request, S3_NotImplemented, "only the current version can be tagged");
    return s3_write_done(request);
}

bool s3_put_tags(struct s3_request *request)
{
    if (!s3_is_versioned(request) && !file_version_is_null(&request->version))
        return s3_fail(request, S3_NoSuchVersion, "there is no such version");
    if (request->method == EDGE_PUT &&
        !(s3_xml_read(request, "Tagging") && s3_tags_from_xml(request, request->xml, S3_TAGS_MAX)))
        return false;
    s3_prepare(request, &request->write.base);
    request->write.edit = tags_edit;
    request->write.edit_context = request;
    request->write.version = request->version;
    request->write.version.has_id &= s3_is_versioned(request);
    file_update(&request->write);
    return s3_run(request, &request->write.base.flow, tags_written);
}
