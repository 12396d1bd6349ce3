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

static bool admit_probed(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return s3_op_failed(request, result);
    return s3_has_bucket(request) && admit_versioning(request);
}

/* This peer may not know of a new bucket yet. A quorum read makes it catch up. */
bool s3_check_bucket(struct s3_request *request, s3_stage *then)
{
    request->after_check = then;
    if (s3_knows_buckets(request))
        return admit_versioning(request);
    return s3_run_op(request, admit_probed, OP_GET, request->bucket, slice_text(FILE_CORS_KEY));
}
