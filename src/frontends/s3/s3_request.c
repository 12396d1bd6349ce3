/* s3_request.c: the life of a request, its errors, and how it runs flows. */
#include <stdio.h>
#include <stdlib.h>

#include "s3_impl.h"

static void request_close(struct edge_transfer *transfer)
{
    struct s3_request *request = (struct s3_request *)transfer;

    file_flow_close(&request->single);
    file_flow_close(&request->probe.base);
    file_write_close(&request->write);
    file_read_close(&request->download.read);
    file_flow_close(&request->list.base);
    file_bucket_delete_close(&request->deletion);
    file_flow_close(&request->versioning.base);
    file_version_list_close(&request->versions);
    file_remove_close(&request->removal);
    file_lock_close(&request->lock);
    buffer_close(&request->text);
    buffer_close(&request->form.text);
    buffer_close(&request->document);
    buffer_close(&request->attributes);
    buffer_close(&request->response);
    buffer_close(&request->folders);
    buffer_close(&request->extra);
    buffer_close(&request->setting);
    buffer_close(&request->signed_text);
    json_decref(request->xml);
}

struct s3_request *s3_request_new(struct edge *edge, size_t head_size)
{
    struct s3_request *request = calloc(1, sizeof *request);

    if (!request)
        return NULL;
    request->edge = edge;
    request->transfer.close = request_close;
    request->text.max = request->document.max = request->attributes.max = SIZE_MAX;
    request->response.max = request->folders.max = request->extra.max = SIZE_MAX;
    request->setting.max = request->signed_text.max = SIZE_MAX;
    if (buffer_reserve(&request->text, 4 * head_size))
        return request;
    free(request);
    return NULL;
}

void s3_prepare(const struct s3_request *request, struct file_flow *flow)
{
    edge_file_prepare(request->edge, flow, request->bucket, request->key);
    flow->versioned_ms = request->versioning.base.versioned_ms;
    flow->is_locked = s3_is_locked(request);
    flow->wall_ms -= request->transfer.flow.elapsed / 1000;
    flow->flow.elapsed = request->transfer.flow.elapsed;
}

/* --- errors */

bool s3_fail(struct s3_request *request, enum s3_error error, const char *message)
{
    if (request->error == S3_OK) {
        request->error = error;
        (void)snprintf(request->message, sizeof request->message, "%s", message);
    }
    return false;
}

static enum s3_error request_error_of(enum file_outcome outcome, enum edge_problem problem)
{
    static const enum s3_error outcomes[FILE_OUTCOMES] = {
        [FILE_MISSING] = S3_NoSuchKey,
        [FILE_PRECONDITION] = S3_PreconditionFailed,
        [FILE_NOT_MODIFIED] = S3_PreconditionFailed,
        [FILE_TOO_LARGE] = S3_EntityTooLarge,
        [FILE_NOT_STRONG] = S3_BucketAlreadyExists,
        [FILE_NOT_EMPTY] = S3_BucketNotEmpty,
        [FILE_EXPIRED] = S3_RequestTimeout,
        [FILE_NO_UPLOAD] = S3_NoSuchUpload,
        [FILE_NO_VERSION] = S3_NoSuchVersion,
        [FILE_BAD_PART] = S3_InvalidPart,
        [FILE_PROTECTED] = S3_AccessDenied,
        [FILE_LOCKED] = S3_AccessDenied,
        [FILE_SMALL_PART] = S3_EntityTooSmall};
    unsigned status = edge_problem_row(problem)->status;

    if (outcomes[outcome] != S3_OK)
        return outcomes[outcome];
    return problem == PROBLEM_QUOTA_EXCEEDED ? S3_QuotaExceeded
           : problem == PROBLEM_NO_ORDER     ? S3_NoSuchBucket /* it was deleted meanwhile */
           : problem == PROBLEM_OVERLOADED   ? S3_SlowDown
           : problem == PROBLEM_TOO_LARGE    ? S3_MetadataTooLarge
           : status == 507                   ? S3_InsufficientStorage
           : status == 503                   ? S3_ServiceUnavailable
           : status < 500                    ? S3_InvalidRequest
                                             : S3_InternalError;
}

bool s3_succeeded(struct s3_request *request, const struct file_flow *flow)
{
    char message[sizeof request->message];
    struct edge_fault fault;

    if (flow->outcome == FILE_OK || request->error != S3_OK)
        return request->error == S3_OK;
    edge_file_fault(&fault, flow);
    (void)snprintf(message, sizeof message, "%s%s%s", fault.detail, fault.hint[0] ? "; " : "",
                   fault.hint);
    return s3_fail(request, request_error_of(flow->outcome, fault.problem), message);
}

bool s3_op_failed(struct s3_request *request, const struct result *result)
{
    return s3_succeeded(request, &(struct file_flow){.outcome = FILE_FAILED, .error = *result});
}

/* --- running flows */

void s3_settle(struct s3_request *request, bool continues)
{
    struct edge_transfer *transfer = &request->transfer;

    if (continues)
        return;
    transfer->wants_body = false;
    if (request->is_writing && request->write.wants_content) {
        file_write_cancel(&request->write);
        s3_run(request, &request->write.base.flow, s3_write_done);
    } else {
        s3_run_op(request, NULL, OP_PAUSE, SLICE_NONE, SLICE_NONE);
    }
}

static bool request_step(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    if (!edge_transfer_resume(&request->transfer, request->inner, result))
        return request->then(request);
    return request->inner != &request->write.base.flow ||
           edge_file_follow(&request->transfer, &request->write);
}

bool s3_run(struct s3_request *request, struct flow *flow, s3_stage *then)
{
    request->inner = flow;
    request->then = then;
    request->transfer.wants_body = false;
    request->transfer.flow.step = request_step;
    return edge_transfer_adopt(&request->transfer, flow);
}

bool s3_run_op(struct s3_request *request, flow_step *step, enum op_kind kind, struct slice ns,
               struct slice key)
{
    request->transfer.wants_body = false;
    request->transfer.flow.step = step;
    return edge_transfer_adopt(&request->transfer,
                               &(struct flow){.op = {.kind = kind,
                                                     .consistency = CONSISTENCY_QUORUM,
                                                     .sloppy = SLOPPY_NO,
                                                     .honors_object_lock = s3_is_locked(request),
                                                     .ns = ns,
                                                     .key = key}});
}

bool s3_has_bucket(struct s3_request *request)
{
    return (edge_bucket_mark(request->edge, request->bucket) != BUCKET_NO &&
            (request->source_bucket.size == 0 ||
             edge_bucket_mark(request->edge, request->source_bucket) != BUCKET_NO)) ||
           s3_fail(request, S3_NoSuchBucket, "there is no such bucket");
}

bool s3_done(struct s3_request *request)
{
    (void)request;
    return false;
}

static bool setting_found(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    request->setting.size = 0;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return s3_op_failed(request, result);
    if (result->status == STATUS_OK && result->value_count > 0 && !result->values[0].is_tombstone)
        s3_add(&request->setting, result->values[0].body);
    return request->after_setting(request);
}

bool s3_setting_read(struct s3_request *request, const char *key, s3_stage *then)
{
    request->after_setting = then;
    return s3_run_op(request, setting_found, OP_GET, request->bucket, slice_text(key));
}

/* DeleteBucket removes FILE_VERSIONING_KEY before it removes the default retention and checks that
 * there are no versions. If it fails, it writes that key again last. */
static bool request_bucket_stays(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return s3_op_failed(request, result);
    return (result->status != STATUS_OK || result->value_count == 0 ||
            result->values[0].revision != request->versioning.revision) &&
           s3_fail(request, S3_ServiceUnavailable, "the bucket is being changed or deleted");
}

/* The bucket may have been deleted during the write. */
bool s3_write_done(struct s3_request *request)
{
    const struct file_version *version = &request->write.info.version;

    if (!s3_succeeded(request, &request->write.base) || !s3_has_bucket(request) ||
        !s3_is_versioned(request))
        return false;
    if (!file_version_is_null(version))
        s3_version_header(request, S3_VERSION_ID, version, false);
    if (s3_is_locked(request) && request->write.version.has_id)
        return s3_run_op(request, request_bucket_stays, OP_GET, request->bucket,
                         slice_text(FILE_VERSIONING_KEY));
    /* The object is written, so a failure to free the null version is not reported. */
    return version->has_removed && s3_version_remove(request, true, s3_done);
}
