/* s3_list.c: ListObjects in both versions, and ListObjectVersions, in which every object has the
 * one version "null". A continuation token is the last key or common prefix, in base64. */
#include "s3_impl.h"

enum list_kind { LIST_V1, LIST_V2, LIST_VERSIONS };

static enum list_kind list_kind(const struct s3_request *request)
{
    return s3_find(&request->params, "versions")    ? LIST_VERSIONS
           : s3_find(&request->params, "list-type") ? LIST_V2
                                                    : LIST_V1;
}

/* --- what all listings have in common */

static bool list_text(struct s3_request *request, const char *name, struct slice *text)
{
    struct edge_fault fault;

    *text = s3_get(&request->params, name);
    return text->size == 0 || edge_file_is_path(&fault, *text) ||
           s3_fail(request, S3_InvalidArgument, fault.detail);
}

bool s3_list_params(struct s3_request *request, const char *limit)
{
    const struct slice *encoding = s3_find(&request->params, "encoding-type");
    const struct slice *most = s3_find(&request->params, limit);
    uint64_t count = S3_PAGE_MAX;

    if (most && !s3_number(*most, &count))
        return s3_fail(request, S3_InvalidArgument, "the size of a page must be a number");
    if (encoding && !s3_is(*encoding, "url"))
        return s3_fail(request, S3_InvalidArgument, "encoding-type must be url");
    s3_prepare(request, &request->list.base);
    request->list.limit = count < S3_PAGE_MAX ? (uint32_t)count : S3_PAGE_MAX;
    request->list.context = request;
    return list_text(request, "prefix", &request->list.prefix) &&
           list_text(request, "delimiter", &request->list.delimiter);
}

void s3_list_key(struct s3_request *request, struct buffer *out, const char *name, struct slice key)
{
    struct buffer encoded;

    buffer_init(&encoded, SIZE_MAX);
    if (s3_find(&request->params, "encoding-type"))
        s3_put_encoded(&encoded, key, "/");
    s3_xml_put(out, name, encoded.size > 0 ? s3_slice(&encoded) : key);
    buffer_close(&encoded);
}

void s3_list_echo(struct s3_request *request, const char *limit)
{
    struct buffer *out = &request->response;

    s3_list_key(request, out, "Prefix", request->list.prefix);
    if (request->list.delimiter.size > 0)
        s3_list_key(request, out, "Delimiter", request->list.delimiter);
    if (s3_find(&request->params, "encoding-type"))
        s3_xml_put(out, "EncodingType", slice_text("url"));
    s3_xml_number(out, limit, request->list.limit);
}

/* --- objects */

static void list_visit(void *context, struct slice path, const struct file_info *info)
{
    struct s3_request *request = context;
    struct buffer *out = info ? &request->response : &request->folders;
    enum list_kind kind = list_kind(request);

    s3_put(out, !info ? "<CommonPrefixes>" : kind == LIST_VERSIONS ? "<Version>" : "<Contents>");
    s3_list_key(request, out, info ? "Key" : "Prefix", path);
    if (!info) {
        s3_put(out, "</CommonPrefixes>");
        return;
    }
    s3_xml_time(out, "LastModified", info->modified_ms);
    s3_xml_etag(out, info);
    s3_xml_number(out, "Size", info->size);
    if (kind != LIST_V2 || s3_is(s3_get(&request->params, "fetch-owner"), "true"))
        s3_put(out, "<Owner>" S3_OWNER "</Owner>");
    s3_put(out, kind == LIST_VERSIONS ? S3_STORAGE_CLASS "<VersionId>null</VersionId>"
                                                         "<IsLatest>true</IsLatest></Version>"
                                      : S3_STORAGE_CLASS "</Contents>");
}

static bool list_done(struct s3_request *request)
{
    const struct file_list *list = &request->list;
    bool is_truncated = list->is_truncated && list->count > 0;
    struct buffer *out = &request->response;
    enum list_kind kind = list_kind(request);
    char token[sodium_base64_ENCODED_LEN(KEY_SIZE_MAX, sodium_base64_VARIANT_ORIGINAL)];

    s3_add(out, s3_slice(&request->folders));
    s3_xml_flag(out, "IsTruncated", is_truncated);
    if (kind == LIST_V2)
        s3_xml_number(out, "KeyCount", list->count);
    if (is_truncated && kind == LIST_V2)
        s3_xml_put(out, "NextContinuationToken",
                   slice_text(sodium_bin2base64(token, sizeof token, list->last.data,
                                                list->last.size, sodium_base64_VARIANT_ORIGINAL)));
    else if (is_truncated)
        s3_list_key(request, out, kind == LIST_V1 ? "NextMarker" : "NextKeyMarker", list->last);
    if (is_truncated && kind == LIST_VERSIONS)
        s3_put(out, "<NextVersionIdMarker>null</NextVersionIdMarker>");
    s3_put(out, kind == LIST_VERSIONS ? "</ListVersionsResult>" : "</ListBucketResult>");
    (void)s3_succeeded(request, &list->base);
    return false;
}

static bool list_continue(struct s3_request *request, struct slice token)
{
    uint8_t *key = buffer_reserve(&request->document, KEY_SIZE_MAX);
    size_t size = key ? s3_base64(token, key, KEY_SIZE_MAX) : SIZE_MAX;

    if (token.size > 0 && (size == SIZE_MAX || memchr(key, 0, size)))
        return s3_fail(request, S3_InvalidArgument, "the continuation token is not valid");
    if (token.size > 0)
        request->list.after = slice_of(key, size);
    s3_xml_put(&request->response, "ContinuationToken", token);
    return true;
}

bool s3_list_objects(struct s3_request *request)
{
    static const char *const markers[][2] = {[LIST_V1] = {"marker", "Marker"},
                                             [LIST_V2] = {"start-after", "StartAfter"},
                                             [LIST_VERSIONS] = {"key-marker", "KeyMarker"}};
    const struct slice *token = s3_find(&request->params, "continuation-token");
    enum list_kind kind = list_kind(request);
    struct file_list *list = &request->list;

    if (!s3_list_params(request, "max-keys") || !list_text(request, markers[kind][0], &list->after))
        return false;
    s3_xml_begin(&request->response,
                 kind == LIST_VERSIONS ? "ListVersionsResult" : "ListBucketResult");
    s3_xml_put(&request->response, "Name", request->bucket);
    s3_list_echo(request, "MaxKeys");
    if (kind != LIST_V2 || list->after.size > 0)
        s3_list_key(request, &request->response, markers[kind][1], list->after);
    if (token && !list_continue(request, *token))
        return false;
    list->visit = list_visit;
    file_list_start(list);
    return s3_run(request, &list->base.flow, list_done);
}
