/* s3_list.c: ListObjects in both versions, and ListObjectVersions. Without versioning, every object
 * has the one version "null". A continuation token is the last key or common prefix, in base64. */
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

    if (most && !text_decimal(*most, &count))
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
    buffer_auto encoded = {.max = SIZE_MAX};

    if (s3_find(&request->params, "encoding-type"))
        s3_put_encoded(&encoded, key, "/");
    s3_xml_put(out, name, encoded.size > 0 ? s3_slice(&encoded) : key);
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

static void list_visit_entry(void *context, struct slice path, const struct file_entry *entry)
{
    struct s3_request *request = context;
    struct buffer *out = entry ? &request->response : &request->folders;
    enum list_kind kind = list_kind(request);

    s3_put(out, !entry                  ? "<CommonPrefixes>"
                : entry->is_marker      ? "<DeleteMarker>"
                : kind == LIST_VERSIONS ? "<Version>"
                                        : "<Contents>");
    s3_list_key(request, out, entry ? "Key" : "Prefix", path);
    if (!entry) {
        s3_put(out, "</CommonPrefixes>");
        return;
    }
    s3_xml_time(out, "LastModified", entry->info.modified_ms);
    if (!entry->is_marker) {
        s3_xml_etag(out, &entry->info);
        s3_xml_number(out, "Size", entry->info.size);
        s3_put(out, S3_STORAGE_CLASS);
    }
    if (kind != LIST_V2 || s3_is(s3_get(&request->params, "fetch-owner"), "true"))
        s3_put(out, "<Owner>" S3_OWNER "</Owner>");
    if (kind == LIST_VERSIONS) {
        s3_xml_version(out, "VersionId", &entry->info.version);
        s3_xml_flag(out, "IsLatest", entry->is_current);
    }
    s3_put(out, entry->is_marker        ? "</DeleteMarker>"
                : kind == LIST_VERSIONS ? "</Version>"
                                        : "</Contents>");
}

static void list_visit(void *context, struct slice path, const struct file_info *info)
{
    struct file_entry entry = {.is_current = true};

    if (info)
        entry.info = *info;
    entry.info.version = (struct file_version){0};
    list_visit_entry(context, path, info ? &entry : NULL);
}

static bool list_done(struct s3_request *request)
{
    const struct file_list *list =
        s3_is_versioned(request) ? &request->versions.list : &request->list;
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
    if (is_truncated && kind == LIST_VERSIONS &&
        (request->versions.last.has_id || !s3_is_versioned(request)))
        s3_xml_version(out, "NextVersionIdMarker", &request->versions.last);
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

static bool list_versions(struct s3_request *request)
{
    struct slice marker = s3_get(&request->params, "version-id-marker");
    struct file_version_list *versions = &request->versions;

    if (marker.size > 0 && request->list.after.size == 0)
        return s3_fail(request, S3_InvalidArgument, "version-id-marker needs a key-marker");
    if (marker.size > 0 && !s3_version_read(request, marker, &request->version))
        return false;
    s3_xml_put(&request->response, "VersionIdMarker", marker);
    if (!s3_is_versioned(request)) {
        file_list_start(&request->list);
        return s3_run(request, &request->list.base.flow, list_done);
    }
    versions->list = request->list; /* it owns no memory yet */
    versions->after_id = marker.size > 0 ? request->version.id : NULL;
    versions->visit = list_visit_entry;
    file_version_list_start(versions);
    return s3_run(request, &versions->list.base.flow, list_done);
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
    if (kind == LIST_VERSIONS)
        return list_versions(request);
    file_list_start(list);
    return s3_run(request, &list->base.flow, list_done);
}
