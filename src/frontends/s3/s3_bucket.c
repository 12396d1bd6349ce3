/* s3_bucket.c: lists, creates, describes and deletes buckets. */
#include "s3_impl.h"

#define PROBES_MAX 64u /* namespaces without a mark that one ListBuckets examines */

/* --- ListBuckets */

static bool buckets_listed(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;
    struct slice last = s3_get(&request->params, "continuation-token");
    struct buffer *out = &request->response;
    uint32_t count = 0, i;

    if (result->status != STATUS_OK)
        return s3_op_failed(request, result);
    s3_xml_begin(out, "ListAllMyBucketsResult");
    s3_put(out, "<Owner>" S3_OWNER "</Owner><Buckets>");
    for (i = 0; i < result->spaces.count; i++) {
        struct slice name = result->spaces.items[i].name;

        if (!edge_is_bucket(request->edge, name) || !s3_key_covers(&request->access, name) ||
            !slice_has_prefix(name, request->list.prefix) || slice_compare(name, last) <= 0)
            continue;
        if (count++ == request->list.limit)
            break;
        s3_put(out, "<Bucket>");
        s3_xml_put(out, "Name", last = name);
        s3_xml_time(out, "CreationDate", result->spaces.items[i].created_ms);
        s3_put(out, "</Bucket>");
    }
    s3_put(out, "</Buckets>");
    if (i < result->spaces.count)
        s3_xml_put(out, "ContinuationToken", last);
    s3_put(out, "</ListAllMyBucketsResult>");
    return false;
}

/* Examines the next namespace in request->folders, and lists the buckets after the last. */
static bool buckets_probe(struct s3_request *request)
{
    const struct label *names = (const struct label *)(const void *)request->folders.data;

    return request->index < request->folders.size / sizeof *names
               ? s3_find_bucket(request, label_slice(&names[request->index++]), buckets_probe)
               : s3_run_op(request, buckets_listed, OP_SPACE_LIST, SLICE_NONE, SLICE_NONE);
}

static bool buckets_find_unmarked(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    array_each (const struct result_space, space, result->spaces.items, result->spaces.count) {
        struct label name = label_make(space->name);

        if (edge_bucket_mark(request->edge, space->name) == BUCKET_UNSET &&
            s3_key_covers(&request->access, space->name) &&
            request->folders.size < PROBES_MAX * sizeof name)
            s3_add(&request->folders, slice_of(&name, sizeof name));
    }
    return request->folders.size > 0 ? buckets_probe(request) : buckets_listed(flow, result);
}

bool s3_list_buckets(struct s3_request *request)
{
    if (!s3_list_params(request, "max-buckets"))
        return false;
    if (!s3_find(&request->params, "max-buckets"))
        request->list.limit = UINT32_MAX; /* older clients know no pages of buckets */
    return s3_run_op(request, buckets_find_unmarked, OP_SPACE_LIST, SLICE_NONE, SLICE_NONE);
}

/* --- CreateBucket */

/* S3's rules are stricter than those for namespaces, so that every name is valid in a host. */
static bool bucket_is_name(struct slice name)
{
    bool is_address = true;
    unsigned dots = 0;

    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i], before = i > 0 ? name.data[i - 1] : '.';
        bool is_digit = c >= '0' && c <= '9', is_mark = c == '.' || c == '-';

        if (is_mark ? before == '.' || i + 1 == name.size || (c == '.' && before == '-')
                    : !is_digit && (c < 'a' || c > 'z'))
            return false;
        dots += c == '.';
        is_address &= is_digit || c == '.';
    }
    return name.size >= 3 && name.size <= 63 && !(is_address && dots == 3);
}

/* request->document has the bucket's tags by now, or is empty. */
static bool bucket_tag(struct s3_request *request)
{
    return request->document.size > 0 && s3_setting_store(request, FILE_TAGGING_KEY);
}

/* A lock is final, so a name that is in use must not get one by mistake. */
static bool bucket_probed(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    if (result->status != STATUS_OK)
        return s3_op_failed(request, result);
    return result->list.item_count == 0
               ? s3_lock_enable(request, bucket_tag)
               : s3_fail(request, S3_BucketAlreadyOwnedByYou,
                         "the bucket is in use; PutObjectLockConfiguration can lock it");
}

static bool bucket_found(struct s3_request *request)
{
    if (!request->probe.is_bucket)
        return s3_fail(request, S3_BucketAlreadyExists,
                       "this name belongs to a namespace that is not a bucket; choose another one");
    s3_put_header(request, "Location: /", request->bucket);
    if (!s3_is(s3_get(&request->headers, "x-amz-bucket-object-lock-enabled"), "true"))
        return bucket_tag(request);
    s3_run_op(request, bucket_probed, OP_LIST, request->bucket, SLICE_NONE);
    request->transfer.flow.op.list =
        (struct op_list){.after = slice_text(FILE_RESERVED "\xff"), .limit = 1};
    return true;
}

static bool bucket_created(struct s3_request *request)
{
    return s3_succeeded(request, &request->single) &&
           s3_find_bucket(request, request->bucket, bucket_found);
}

/* Replaces the request's document with the one that PutBucketTagging would send. */
static bool bucket_read_tags(struct s3_request *request)
{
    const json_t *tags = json_object_get(s3_xml_element(request->xml, "Tags"), "Tag");
    struct buffer *out = &request->document;

    out->size = 0;
    if (!tags)
        return true;
    s3_put(out, "<Tagging><TagSet>");
    for (size_t i = 0; i < json_array_size(tags); i++) {
        s3_put(out, "<Tag>");
        s3_xml_put(out, "Key", s3_xml_child(json_array_get(tags, i), "Key"));
        s3_xml_put(out, "Value", s3_xml_child(json_array_get(tags, i), "Value"));
        s3_put(out, "</Tag>");
    }
    s3_put(out, "</TagSet></Tagging>");
    json_decref(request->xml);
    return s3_tagging_accept(request);
}

/* Creating a bucket that exists succeeds, as in the region us-east-1. Any region is accepted. */
bool s3_create_bucket(struct s3_request *request)
{
    if (!bucket_is_name(request->bucket))
        return s3_fail(request, S3_InvalidBucketName,
                       "a bucket's name must be a host name of 3 to 63 lower-case letters, digits, "
                       "dots and hyphens");
    if (request->document.size > 0 && !s3_xml_read(request, "CreateBucketConfiguration"))
        return false;
    if (!s3_xml_has_only(request, request->xml, "LocationConstraint Tags") ||
        !bucket_read_tags(request))
        return false;
    if (s3_is(s3_get(&request->headers, "x-amz-acl"), "public-read"))
        return s3_fail(request, S3_NotImplemented, "a new bucket is private until it has a policy");
    if (edge_bucket_is_reserved(request->edge, request->bucket))
        return s3_find_bucket(request, request->bucket, bucket_found);
    s3_prepare(request, &request->single);
    file_bucket_create(&request->single, BUCKET_YES);
    return s3_run(request, &request->single.flow, bucket_created);
}

/* --- the others */

/* The deletion has failed, perhaps because another client has written meanwhile. */
static bool bucket_stays(struct s3_request *request)
{
    return file_bucket_restore(&request->deletion) &&
           s3_run(request, &request->deletion.collect.base.flow, s3_done);
}

static bool bucket_deleted(struct s3_request *request)
{
    return !s3_succeeded(request, &request->deletion.collect.base) && bucket_stays(request);
}

/* With a limit of 0, any version truncates the list. */
static bool bucket_list_versions(struct s3_request *request, s3_stage *then)
{
    if (!s3_is_versioned(request))
        return then(request);
    file_version_list_close(&request->versions);
    request->versions = (struct file_version_list){0};
    s3_prepare(request, &request->versions.list.base);
    file_version_list_start(&request->versions);
    return s3_run(request, &request->versions.list.base.flow, then);
}

static bool bucket_has_no_versions(struct s3_request *request)
{
    return s3_succeeded(request, &request->versions.list.base) &&
           (!request->versions.list.is_truncated ||
            s3_fail(request, S3_BucketNotEmpty, "the bucket has versions or delete markers"));
}

static bool bucket_delete(struct s3_request *request)
{
    if (!bucket_has_no_versions(request))
        return bucket_stays(request);
    file_bucket_delete(&request->deletion);
    return s3_run(request, &request->deletion.collect.base.flow, bucket_deleted);
}

/* Another client may have written an object and hidden it with a delete marker meanwhile. */
static bool bucket_cleared(struct s3_request *request)
{
    return s3_succeeded(request, &request->deletion.collect.base)
               ? bucket_list_versions(request, bucket_delete)
               : bucket_stays(request);
}

static bool bucket_clear(struct s3_request *request)
{
    if (!bucket_has_no_versions(request))
        return false;
    s3_prepare(request, &request->deletion.collect.base);
    file_bucket_clear(&request->deletion);
    return s3_run(request, &request->deletion.collect.base.flow, bucket_cleared);
}

/* Deleting a bucket also deletes its quota, which a key for that bucket must not evade. */
bool s3_delete_bucket(struct s3_request *request)
{
    if (request->access.buckets[0])
        return s3_fail(request, S3_AccessDenied,
                       "an access key that is limited to buckets cannot delete them");
    if (edge_bucket_serves_clients(request->edge, request->bucket))
        return s3_fail(request, S3_AccessDenied,
                       "this namespace belongs to Redis, etcd or Consul clients; only `gossamer "
                       "namespaces del` deletes it");
    if (!s3_is_versioned(request) && request->versioning.has_history)
        return s3_fail(request, S3_BucketNotEmpty,
                       "the bucket keeps history; the setting history=off discards it");
    if (request->versioning.is_protected)
        return s3_succeeded(request, &(struct file_flow){.outcome = FILE_PROTECTED});
    return bucket_list_versions(request, bucket_clear);
}

/* A bucket is in whichever region the client has named. S3 spells us-east-1 as nothing. */
bool s3_get_location(struct s3_request *request)
{
    struct slice scope = request->signature.scope, region;

    (void)s3_split(&scope, '/');
    region = s3_split(&scope, '/');
    s3_xml_begin(&request->response, "LocationConstraint");
    s3_put_encoded(&request->response, s3_is(region, "us-east-1") ? SLICE_NONE : region, "");
    s3_put(&request->response, "</LocationConstraint>");
    return false;
}
