/* s3_version.c: the versioning state of buckets, and version ids in requests and responses. */
#include "s3_impl.h"

/* --- the state */

bool s3_versioning_run(struct s3_request *request, struct slice bucket, s3_stage *then)
{
    s3_prepare(request, &request->versioning.base);
    request->versioning.base.bucket = bucket;
    request->versioning.may_erase = request->access.may_erase;
    file_versioning_start(&request->versioning);
    return s3_run(request, &request->versioning.base.flow, then);
}

static bool versioning_shown(struct s3_request *request)
{
    enum file_versioning_state state = request->versioning.state;

    s3_xml_begin(&request->response, "VersioningConfiguration");
    if (state != VERSIONING_OFF)
        s3_xml_put(&request->response, "Status",
                   slice_text(state == VERSIONING_ENABLED ? "Enabled" : "Suspended"));
    s3_put(&request->response, "</VersioningConfiguration>");
    (void)s3_succeeded(request, &request->versioning.base);
    return false;
}

bool s3_get_versioning(struct s3_request *request)
{
    request->versioning.is_exact = true;
    return s3_versioning_run(request, request->bucket, versioning_shown);
}

static bool versioning_stored(struct s3_request *request)
{
    if (request->versioning.base.error.status == STATUS_BAD)
        return s3_fail(request, S3_InvalidRequest,
                       "versioning cannot be combined with the namespace's eviction setting");
    (void)s3_succeeded(request, &request->versioning.base);
    return false;
}

bool s3_put_versioning(struct s3_request *request)
{
    struct slice status, mfa;

    if (!s3_xml_read(request, "VersioningConfiguration"))
        return false;
    status = s3_trim(s3_xml_child(request->xml, "Status"));
    mfa = s3_trim(s3_xml_child(request->xml, "MfaDelete"));
    if ((mfa.size > 0 && !s3_is(mfa, "Disabled")) ||
        json_object_size(request->xml) > 1u + (status.size > 0) + (mfa.size > 0))
        return s3_fail(request, S3_NotImplemented, "only the Status of versioning can be set");
    if (!s3_is(status, "Enabled") && !s3_is(status, "Suspended"))
        return s3_fail(request, S3_MalformedXML, "the Status must be Enabled or Suspended");
    if (s3_is_locked(request) && !s3_is(status, "Enabled"))
        return s3_fail(request, S3_InvalidBucketState, "Object Lock needs versioning");
    request->versioning.wanted =
        s3_is(status, "Enabled") ? VERSIONING_ENABLED : VERSIONING_SUSPENDED;
    return s3_versioning_run(request, request->bucket, versioning_stored);
}

/* --- ids */

bool s3_version_read(struct s3_request *request, struct slice text, struct file_version *version)
{
    *version = (struct file_version){.has_id = true};
    return s3_is(text, "null") ||
           (text.size == 2 * FILE_ID_SIZE && edge_hex_read(text, version->id)) ||
           s3_fail(request, S3_InvalidArgument, "the version id is not valid");
}

static struct slice s3_version_text(const struct file_version *version, char text[2 * FILE_ID_SIZE])
{
    field_put_hex(version->id, FILE_ID_SIZE, text);
    return file_version_is_null(version) ? slice_text("null") : slice_of(text, 2 * FILE_ID_SIZE);
}

void s3_xml_version(struct buffer *out, const char *name, const struct file_version *version)
{
    char text[2 * FILE_ID_SIZE];

    s3_xml_put(out, name, s3_version_text(version, text));
}

void s3_version_header(struct s3_request *request, const char *name,
                       const struct file_version *version, bool is_marker)
{
    char text[2 * FILE_ID_SIZE];

    if (is_marker)
        s3_put(&request->extra, "x-amz-delete-marker: true\r\n");
    s3_put_header(request, name, s3_version_text(version, text));
}

/* --- reads and writes */

bool s3_version_was_read(struct s3_request *request)
{
    const struct file_read *read = &request->download.read;
    enum file_outcome outcome = read->base.outcome;

    if (read->base.versioned_ms != 0 &&
        (outcome == FILE_OK || outcome == FILE_NOT_MODIFIED || read->is_marker))
        s3_version_header(request, S3_VERSION_ID, &read->info.version, read->is_marker);
    if (read->is_marker && read->version.has_id) {
        char date[29];

        date_http(read->info.modified_ms, date);
        s3_put_header(request, "Allow: ", slice_text("DELETE"));
        s3_put_header(request, "Last-Modified: ", slice_of(date, sizeof date));
        return s3_fail(request, S3_MethodNotAllowed, "this version is a delete marker");
    }
    return outcome == FILE_NOT_MODIFIED || s3_succeeded(request, &read->base);
}

void s3_version_assign(struct s3_request *request)
{
    request->write.version =
        request->write.part > 0
            ? (struct file_version){0}
            : file_version_make(&request->versioning, request->edge->wall_ms, &request->edge->prng);
}

bool s3_bypasses_governance(const struct s3_request *request)
{
    return request->access.is_privileged &&
           text_is_word(s3_get(&request->headers, "x-amz-bypass-governance-retention"), "true");
}

bool s3_version_remove(struct s3_request *request, bool only_tidies, s3_stage *then)
{
    struct file_remove *removal = &request->removal;

    s3_prepare(request, &removal->write.base);
    file_id_make(removal->write.id, request->edge->wall_ms, &request->edge->prng);
    memcpy(removal->id, request->version.id, FILE_ID_SIZE);
    removal->condition = request->write.condition;
    removal->only_tidies = only_tidies;
    removal->lock.bypasses_governance = s3_bypasses_governance(request);
    file_remove_start(removal);
    return s3_run(request, &removal->write.base.flow, then);
}
