/* s3_route.c: reads the header section of a request, and chooses its operation. As in Amazon S3, an
 * unknown parameter is ignored, unless that could change the meaning of the request. */
#include <strings.h>

#include "s3_impl.h"

#define GET_HEAD ((unsigned)EDGE_GET | EDGE_HEAD)
#define LIST "prefix delimiter encoding-type max-keys"
#define READ                                                                                       \
    "versionId partNumber response-content-type response-content-language response-expires "       \
    "response-cache-control response-content-disposition response-content-encoding"

#define SETTING(selector, put_reply)                                                               \
    {TARGET_BUCKET, EDGE_GET, selector, "", 0, s3_get_setting, s3_reply_ok},                       \
        {TARGET_BUCKET, EDGE_PUT, selector, "", S3_WRITES, s3_put_setting, put_reply},             \
    {                                                                                              \
        TARGET_BUCKET, EDGE_DELETE, selector, "", S3_WRITES, s3_delete_setting, s3_reply_empty     \
    }

/* The first row that matches is chosen. */
static const struct s3_operation OPERATIONS[] = {
    {TARGET_SERVICE, GET_HEAD, "", "prefix max-buckets continuation-token", 0, s3_list_buckets,
     s3_reply_ok},
    {TARGET_BUCKET, EDGE_OPTIONS, "", "", 0, NULL, s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "location", "", S3_PUBLIC, s3_get_location, s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "versioning", "", 0, s3_get_versioning, s3_reply_ok},
    {TARGET_BUCKET, EDGE_PUT, "versioning", "", S3_WRITES, s3_put_versioning, s3_reply_ok},
    SETTING("cors", s3_reply_ok),
    SETTING("tagging", s3_reply_empty),
    SETTING("encryption", s3_reply_ok),
    SETTING("policy", s3_reply_empty),
    SETTING("lifecycle", s3_reply_ok),
    SETTING("publicAccessBlock", s3_reply_ok),
    {TARGET_BUCKET, EDGE_GET, "object-lock", "", S3_VERSIONS, s3_get_default, s3_reply_ok},
    {TARGET_BUCKET, EDGE_PUT, "object-lock", "", S3_WRITES, s3_put_default, s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "policyStatus", "", 0, s3_get_policy_status, s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "acl", "", 0, s3_acl, s3_reply_ok},
    {TARGET_BUCKET, EDGE_PUT, "acl", "", S3_WRITES, s3_acl, s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "uploads",
     "prefix delimiter encoding-type max-uploads key-marker upload-id-marker", 0, s3_list_uploads,
     s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "versions", LIST " key-marker version-id-marker", S3_VERSIONS,
     s3_list_objects, s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "list-type", LIST " continuation-token start-after fetch-owner",
     S3_PUBLIC, s3_list_objects, s3_reply_ok},
    {TARGET_BUCKET, EDGE_GET, "", LIST " marker", S3_PUBLIC, s3_list_objects, s3_reply_ok},
    {TARGET_BUCKET, EDGE_HEAD, "", "", S3_PUBLIC, s3_done, s3_reply_ok},
    {TARGET_BUCKET, EDGE_PUT, "", "", S3_WRITES | S3_NEW_BUCKET, s3_create_bucket, s3_reply_ok},
    {TARGET_BUCKET, EDGE_DELETE, "", "", S3_WRITES, s3_delete_bucket, s3_reply_empty},
    {TARGET_BUCKET, EDGE_POST, "delete", "", S3_WRITES, s3_delete_objects, s3_reply_ok},
    {TARGET_BUCKET, EDGE_POST, "", "", S3_WRITES | S3_STREAMS | S3_FORM | S3_CREATES,
     s3_post_object, s3_post_object_reply},
    {TARGET_OBJECT, EDGE_OPTIONS, "", "", 0, NULL, s3_reply_ok},
    {TARGET_OBJECT, EDGE_GET, "tagging", "versionId", S3_VERSIONS, s3_get_tags, s3_reply_ok},
    {TARGET_OBJECT, EDGE_PUT, "tagging", "versionId", S3_WRITES, s3_put_tags, s3_reply_ok},
    {TARGET_OBJECT, EDGE_DELETE, "tagging", "versionId", S3_WRITES, s3_put_tags, s3_reply_empty},
    {TARGET_OBJECT, EDGE_GET, "acl", "versionId", S3_VERSIONS, s3_acl, s3_reply_ok},
    {TARGET_OBJECT, EDGE_PUT, "acl", "versionId", S3_WRITES, s3_acl, s3_reply_ok},
    {TARGET_OBJECT, EDGE_GET, "retention", "versionId", S3_VERSIONS, s3_get_lock, s3_reply_ok},
    {TARGET_OBJECT, EDGE_PUT, "retention", "versionId", S3_WRITES, s3_put_retention, s3_reply_ok},
    {TARGET_OBJECT, EDGE_GET, "legal-hold", "versionId", S3_VERSIONS, s3_get_lock, s3_reply_ok},
    {TARGET_OBJECT, EDGE_PUT, "legal-hold", "versionId", S3_WRITES, s3_put_hold, s3_reply_ok},
    {TARGET_OBJECT, EDGE_GET, "attributes", "versionId", S3_VERSIONS, s3_get_attributes,
     s3_reply_ok},
    {TARGET_OBJECT, EDGE_POST, "uploads", "", S3_WRITES | S3_CREATES, s3_create_upload,
     s3_reply_ok},
    {TARGET_OBJECT, EDGE_PUT, "uploadId", "partNumber", S3_WRITES | S3_COPIES, s3_copy,
     s3_reply_ok},
    {TARGET_OBJECT, EDGE_PUT, "uploadId", "partNumber", S3_WRITES | S3_STREAMS, s3_upload_part,
     s3_put_object_reply},
    {TARGET_OBJECT, EDGE_GET, "uploadId", "max-parts part-number-marker", 0, s3_list_parts,
     s3_reply_ok},
    {TARGET_OBJECT, EDGE_POST, "uploadId", "", S3_WRITES | S3_JOINS, s3_complete_upload,
     s3_reply_ok},
    {TARGET_OBJECT, EDGE_DELETE, "uploadId", "", S3_WRITES, s3_abort_upload, s3_reply_empty},
    {TARGET_OBJECT, GET_HEAD, "", READ, S3_VERSIONS | S3_PUBLIC, s3_get_object,
     s3_get_object_reply},
    {TARGET_OBJECT, EDGE_PUT, "", "", S3_WRITES | S3_COPIES | S3_CREATES, s3_copy, s3_reply_ok},
    {TARGET_OBJECT, EDGE_PUT, "", "", S3_WRITES | S3_STREAMS | S3_CREATES, s3_put_object,
     s3_put_object_reply},
    {TARGET_OBJECT, EDGE_DELETE, "", "versionId", S3_WRITES | S3_DELETES, s3_delete_object,
     s3_reply_empty},
};

#define SIGNATURE_PARAMS                                                                           \
    "X-Amz-Algorithm X-Amz-Credential X-Amz-Date X-Amz-Expires X-Amz-SignedHeaders "               \
    "X-Amz-Signature X-Amz-Content-Sha256"

/* The parameters with which Amazon S3 selects an operation, a version or a part. The last two are
 * the extension for appending that other services have. */
#define SELECTORS                                                                                  \
    "abac accelerate acl analytics attributes cors delete encryption intelligent-tiering "         \
    "inventory legal-hold lifecycle list-type location logging metadataConfiguration "             \
    "metadataInventoryTable metadataJournalTable metadataTable metrics notification object-lock "  \
    "ownershipControls partNumber policy policyStatus publicAccessBlock renameObject replication " \
    "requestPayment restore retention select select-type session tagging torrent uploadId "        \
    "uploads versionId versioning versions website append position"
/* The parameters that filter or continue one of Amazon's listings. */
#define FILTERS                                                                                    \
    "bucket-region continuation-token delimiter key-marker marker prefix start-after "             \
    "upload-id-marker version-id-marker"

bool s3_is_selector(struct slice param)
{
    return s3_word_any_case(SELECTORS, param).size > 0;
}

/* A presigned URL may have x-amz-* headers in its query. */
static bool route_is_header(struct slice param)
{
    return param.size > 6 && strncasecmp((const char *)param.data, "x-amz-", 6) == 0;
}

/* boto3 copies the signed headers into a URL of version 2, and a client may send both. */
static bool route_is_repeated(const struct s3_request *request, const struct s3_pair *param)
{
    array_each (const struct s3_pair, header, request->headers.items, request->headers.count)
        if (slice_equal(header->name, param->name) && slice_equal(header->value, param->value))
            return true;
    return false;
}

/* The AWS SDK for JavaScript presigns an upload with the checksum of the body that it does not have
 * yet, which is that of no bytes. */
static bool route_is_placeholder(const struct s3_pair *param)
{
    return s3_is(param->name, "x-amz-checksum-crc32") && s3_is(param->value, "AAAAAA==");
}

static bool route_hoist(struct s3_request *request)
{
    array_each (const struct s3_pair, param, request->params.items, request->params.count)
        if (route_is_header(param->name) && !edge_words_have(SIGNATURE_PARAMS, param->name) &&
            !route_is_placeholder(param) && !route_is_repeated(request, param) &&
            !s3_header_add(request, &request->text, param->name, param->value))
            return false;
    return true;
}

/* --- the target */

/* Returns the bucket that the host names, or nothing. */
static struct slice route_host_bucket(const struct s3_request *request)
{
    struct slice port = s3_get(&request->headers, "host"), host = s3_split(&port, ':');
    struct slice domain = edge_setting_text(request->edge, "s3.domain");
    size_t size = host.size > domain.size + 1 ? host.size - domain.size - 1 : 0;

    if (domain.size == 0 || size == 0 || host.data[size] != '.' ||
        strncasecmp((const char *)host.data + size + 1, (const char *)domain.data, domain.size) !=
            0)
        return SLICE_NONE;
    return slice_of(host.data, size);
}

static bool route_names(struct s3_request *request, struct slice bucket, struct slice key)
{
    struct edge_fault fault;

    if (!edge_ns_check(&fault, bucket))
        return s3_fail(request, S3_InvalidBucketName, fault.detail);
    return key.size == 0 || edge_file_is_path(&fault, key) ||
           s3_fail(request, key.size > KEY_SIZE_MAX ? S3_KeyTooLongError : S3_InvalidURI,
                   fault.detail);
}

static bool route_target(struct s3_request *request, struct slice path)
{
    if (path.size == 0 || path.data[0] != '/' ||
        !edge_percent_decode(&request->text, slice_of(path.data + 1, path.size - 1), '+',
                             &request->key))
        return s3_fail(request, S3_InvalidURI, "the path is not correctly encoded");
    request->bucket = route_host_bucket(request);
    request->has_bucket_in_host = request->bucket.size > 0;
    if (!request->has_bucket_in_host)
        request->bucket = s3_split(&request->key, '/');
    return request->bucket.size + request->key.size == 0 ||
           route_names(request, request->bucket, request->key);
}

static bool route_source(struct s3_request *request)
{
    struct slice query = s3_get(&request->headers, "x-amz-copy-source");
    struct slice *key = &request->source_key;
    bool has_query;

    if (!(request->operation->flags & S3_COPIES))
        return s3_refuse(request, "parameter or header", slice_text("x-amz-copy-source"));
    if (!edge_percent_decode(&request->text, s3_split(&query, '?'), '+', key))
        return s3_fail(request, S3_InvalidArgument, "x-amz-copy-source is not correctly encoded");
    has_query = query.size > 0;
    if (has_query && !s3_is(s3_split(&query, '='), "versionId"))
        return s3_fail(request, S3_InvalidArgument, "a source can only have a versionId");
    if (has_query && !s3_version_read(request, query, &request->version))
        return false;
    if (slice_has_prefix(*key, slice_text("/")))
        (void)s3_split(key, '/');
    request->source_bucket = s3_split(key, '/');
    if (key->size == 0)
        return s3_fail(request, S3_InvalidArgument, "x-amz-copy-source must be BUCKET/KEY");
    return route_names(request, request->source_bucket, *key);
}

/* --- the operation */

static bool route_choose(struct s3_request *request)
{
    enum s3_target target = request->key.size > 0      ? TARGET_OBJECT
                            : request->bucket.size > 0 ? TARGET_BUCKET
                                                       : TARGET_SERVICE;

    for (size_t i = 0; !request->operation && i < sizeof OPERATIONS / sizeof *OPERATIONS; i++) {
        const struct s3_operation *row = &OPERATIONS[i];

        if (row->target == target && row->methods & request->method &&
            (!row->selector[0] || s3_find(&request->params, row->selector)) &&
            (!(row->flags & S3_COPIES) || s3_find(&request->headers, "x-amz-copy-source")))
            request->operation = row;
    }
    if (!request->operation && request->params.count > 0)
        return s3_refuse(request, "parameter", request->params.items[0].name);
    return request->operation ||
           s3_fail(request, S3_MethodNotAllowed, "this method is not allowed here");
}

/* Returns whether a parameter that the operation does not take can be ignored. One without a value
 * may select an operation that is newer than SELECTORS, and must not turn into a plain write. */
static bool route_may_ignore(const struct s3_operation *operation, const struct s3_pair *param)
{
    if (s3_is_selector(param->name))
        return false;
    if (param->value.size == 0)
        return !(operation->flags & S3_WRITES);
    return !edge_words_have(operation->params, slice_text("prefix")) ||
           !edge_words_have(FILTERS, param->name);
}

/* Checks the parameters of the operation, and removes those that it ignores. */
static bool route_check_params(struct s3_request *request)
{
    const struct s3_operation *operation = request->operation;
    struct s3_pairs *params = &request->params;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < params->count; i++) {
        const struct s3_pair param = params->items[i];

        if (s3_is(param.name, "versionId") &&
            !s3_version_read(request, param.value, &request->version))
            return false;
        if (s3_is(param.name, "list-type") && !s3_is(param.value, "2"))
            return s3_refuse(request, "list-type", param.value);
        if (s3_is(param.name, operation->selector) ||
            edge_words_have(operation->params, param.name) || route_is_header(param.name))
            params->items[kept++] = param;
        else if (!route_may_ignore(operation, &param))
            return s3_refuse(request, "parameter", param.name);
    }
    params->count = kept;
    return true;
}

/* Version 4 signs the x-amz-* parameters as a part of the query, and version 2 as headers. */
static bool route_read_signature(struct s3_request *request, struct slice method, struct slice path)
{
    struct slice header = s3_get(&request->headers, "authorization");

    if (request->operation->flags & S3_FORM)
        return route_hoist(request);
    request->signature.is_v2 = header.size > 0
                                   ? slice_has_prefix(header, slice_text("AWS "))
                                   : s3_find(&request->params, "AWSAccessKeyId") != NULL;
    return request->signature.is_v2
               ? route_hoist(request) && s3_v2_read(request, method, path)
               : s3_signature_read(request, method, path) && route_hoist(request);
}

/* --- health checks, at the paths of the HTTP API and at those of MinIO */

static bool route_readiness_known(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    return (!result->view.cluster ||
            !edge_is_ready(request->edge, result, s3_get(&request->params, "exclude"))) &&
           s3_fail(request, S3_ServiceUnavailable, "the peer is not ready");
}

static bool route_check_readiness(struct s3_request *request)
{
    return s3_run_op(request, route_readiness_known, OP_READY, SLICE_NONE, SLICE_NONE);
}

/* A signed request for such a path is about a bucket. */
static bool route_is_health_check(struct s3_request *request, struct slice path)
{
    static const struct s3_operation live = {.start = s3_done, .reply = s3_reply_ok},
                                     ready = {.start = route_check_readiness, .reply = s3_reply_ok};

    if (!(request->method & GET_HEAD) ||
        request->params.count > (s3_find(&request->params, "exclude") != NULL) ||
        s3_find(&request->headers, "authorization") || route_host_bucket(request).size > 0)
        return false;
    if (edge_words_have("/livez /minio/health/live", path))
        request->operation = &live;
    if (edge_words_have(
            "/readyz /minio/health/ready /minio/health/cluster /minio/health/cluster/read", path))
        request->operation = &ready;
    return request->operation != NULL;
}

/* --- the first stages */

static s3_stage route_authenticate;

static bool route_read(struct s3_request *request, const struct edge_call *call)
{
    struct slice lines = slice_of(request->text.data, call->head_bytes.size), line, method;

    s3_add(&request->text, call->head_bytes);
    line = s3_split(&lines, '\n');
    method = s3_split(&line, ' ');
    while ((line = s3_trim(s3_split(&lines, '\n'))).size > 0) {
        struct slice name = s3_split(&line, ':');

        if (!s3_header_add(request, &request->text, name, s3_trim(line)))
            return false;
    }
    if (!s3_parse_query(call->head->query, &request->text, &request->params))
        return s3_fail(request, S3_InvalidURI, "the query is not correctly encoded");
    if (route_is_health_check(request, call->head->path))
        return request->operation->start(request);
    if (!route_target(request, call->head->path) || !route_choose(request))
        return false;
    if (request->method != EDGE_OPTIONS &&
        !(route_read_signature(request, method, call->head->path) && route_check_params(request) &&
          s3_headers_accept(request) &&
          (!s3_find(&request->headers, "x-amz-copy-source") || route_source(request)) &&
          s3_body_init(request)))
        return false;
    return s3_cors_check(request, route_authenticate);
}

static bool route_start(struct s3_request *request)
{
    if (request->operation->target == TARGET_SERVICE || request->operation->flags & S3_NEW_BUCKET)
        return request->operation->start(request);
    return s3_check_bucket(request, request->operation->start);
}

/* Audits the changes to a bucket itself. POST changes its objects. */
static void route_audit(const struct s3_request *request)
{
    const struct s3_operation *operation = request->operation;

    if (operation->target != TARGET_BUCKET || !(request->method & (EDGE_PUT | EDGE_DELETE)) ||
        operation->start == s3_acl)
        return;
    edge_audit_begin(request->conn,
                     s3_setting_audited(request)                      ? s3_setting_audited(request)
                     : strcmp(operation->selector, "versioning") == 0 ? "bucket.versioning"
                     : request->method == EDGE_PUT                    ? "bucket.create"
                                                                      : "bucket.delete",
                     0, request->signature.key_id);
    edge_audit_target(request->conn, request->bucket);
}

static bool route_authenticated(struct s3_request *request)
{
    route_audit(request);
    /* The client can delay a document, so the state of the bucket is read only afterwards. */
    return request->operation->flags & S3_STREAMS ? route_start(request)
                                                  : s3_body_collect(request, route_start);
}

static bool route_authenticate(struct s3_request *request)
{
    if (request->operation->flags & S3_FORM)
        return s3_post_object(request);
    return request->signature.is_absent ? s3_public_check(request, route_authenticated)
                                        : s3_authenticate(request, route_authenticated);
}

static enum edge_verdict route_build(struct edge_call *call)
{
    struct s3_request *request = s3_request_new(call->edge, call->head_bytes.size);

    if (!request)
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    request->method = call->head->method;
    request->conn = call->conn;
    edge_download_init(&request->download, call);
    request->write.condition = request->download.read.condition;
    s3_settle(request, route_read(request, call));
    return edge_call_transfer(call, &request->transfer);
}

static const struct edge_route ROUTE = {
    .pattern = "/{bucket}/{key...}", .scope = SCOPE_READ, .build = route_build, .reply = s3_reply};

const struct edge_routes s3_routes = {.routes = &ROUTE,
                                      .count = 1,
                                      .state_size = sizeof(struct s3_peer),
                                      .put_fault = s3_put_fault,
                                      .fault_type = "application/xml",
                                      .is_self_routing = true};
