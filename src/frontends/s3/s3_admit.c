/* s3_admit.c: the stages between the authentication of a request and its operation:
 *
 *   find the bucket --> read its versioning --> s3_lock_admit --> s3_acl_admit */
#include "s3_impl.h"

static bool versioning_known(struct s3_request *request)
{
    if (request->versioning.base.error.status == STATUS_MISSING)
        return s3_fail(request, S3_NoSuchBucket, "there is no such bucket");
    return s3_succeeded(request, &request->versioning.base) && s3_lock_admit(request);
}

static bool versioning_source_known(struct s3_request *request)
{
    request->source_versioned_ms = request->versioning.base.versioned_ms;
    if (request->versioning.base.outcome != FILE_OK ||
        slice_equal(request->source_bucket, request->bucket))
        return versioning_known(request);
    return s3_versioning_run(request, request->bucket, versioning_known);
}

static bool admit_versioning(struct s3_request *request)
{
    if (!(request->operation->flags & (S3_VERSIONS | S3_WRITES)))
        return s3_lock_admit(request);
    if (request->source_bucket.size > 0)
        return s3_versioning_run(request, request->source_bucket, versioning_source_known);
    return s3_versioning_run(request, request->bucket, versioning_known);
}

/* --- finding a bucket */

static bool find_probed(struct s3_request *request)
{
    return s3_succeeded(request, &request->probe.base) && request->after_find(request);
}

static bool find_by_mark(struct s3_request *request)
{
    struct file_bucket_probe *probe = &request->probe;
    enum bucket_mark mark = edge_bucket_mark(request->edge, probe->base.bucket);

    probe->is_bucket = mark == BUCKET_YES;
    if (mark != BUCKET_UNSET)
        return request->after_find(request);
    probe->rule = edge_bucket_rule(request->edge, probe->base.bucket);
    file_bucket_probe_start(probe);
    return s3_run(request, &probe->base.flow, find_probed);
}

static bool find_caught_up(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return s3_op_failed(request, result);
    return find_by_mark(request);
}

/* This peer may not know of a new bucket yet. A quorum read makes it catch up. */
bool s3_find_bucket(struct s3_request *request, struct slice name, s3_stage *then)
{
    request->after_find = then;
    request->probe.base.bucket = name;
    return edge_is_strong(request->edge, name)
               ? find_by_mark(request)
               : s3_run_op(request, find_caught_up, OP_GET, name, slice_text(FILE_CORS_KEY));
}

static bool admit_is_bucket(struct s3_request *request)
{
    return request->probe.is_bucket ||
           s3_fail(request, S3_NoSuchBucket,
                   "there is no such bucket; `gossamer namespaces set NAME bucket=true` turns an "
                   "existing namespace into one");
}

static bool admit_source_found(struct s3_request *request)
{
    return admit_is_bucket(request) && admit_versioning(request);
}

static bool admit_found(struct s3_request *request)
{
    return admit_is_bucket(request) &&
           (request->source_bucket.size > 0
                ? s3_find_bucket(request, request->source_bucket, admit_source_found)
                : admit_versioning(request));
}

bool s3_check_bucket(struct s3_request *request, s3_stage *then)
{
    request->after_check = then;
    return s3_find_bucket(request, request->bucket, admit_found);
}
