/* s3_delete.c: DeleteObject and DeleteObjects. What does not exist counts as deleted. */
#include <stdlib.h>

#include "s3_impl.h"

/* --- one object */

/* Adds the conditions on the size and the modification time, each of which may be NULL. */
static bool delete_if(struct s3_request *request, const struct slice *size,
                      const struct slice *time)
{
    uint64_t bytes = 0, wall_ms = 0;

    if ((size && (!text_decimal(*size, &bytes) || bytes == UINT64_MAX)) ||
        (time && !s3_date(*time, request->edge->wall_ms, &wall_ms)))
        return s3_fail(request, S3_InvalidArgument, "a condition has an invalid size or time");
    request->write.condition.size = size ? bytes + 1 : 0;
    request->write.condition.modified_at = time ? wall_ms / 1000 + 1 : 0;
    return true;
}

static bool delete_removed(struct s3_request *request)
{
    request->has_marker = request->removal.was_marker;
    (void)s3_succeeded(request, &request->removal.write.base);
    return request->after_open(request);
}

static bool delete_written(struct s3_request *request)
{
    const struct file_write *write = &request->write;

    if (write->base.outcome == FILE_MISSING || !s3_succeeded(request, &write->base) ||
        !s3_has_bucket(request))
        return request->after_open(request);
    request->has_marker = write->version.has_id;
    return write->version.has_removed ? s3_version_remove(request, true, request->after_open)
                                      : request->after_open(request);
}

/* Deletes request->version of request->key, or the object, and continues with `then`. */
static bool delete_start(struct s3_request *request, s3_stage *then)
{
    bool removes = request->version.has_id && s3_is_versioned(request);

    request->after_open = then;
    request->has_marker = false;
    if (removes && !request->versioning.is_protected &&
        (!s3_is_locked(request) || s3_knows_time(request)))
        return s3_version_remove(request, false, delete_removed);
    if (removes)
        (void)s3_succeeded(request, &(struct file_flow){.outcome = FILE_PROTECTED});
    if (removes || !file_version_is_null(&request->version)) { /* or there is no such version */
        request->single.flow = (struct flow){.op.kind = OP_PAUSE};
        return s3_run(request, &request->single.flow, then);
    }
    s3_prepare(request, &request->write.base);
    s3_version_assign(request);
    file_delete(&request->write);
    return s3_run(request, &request->write.base.flow, delete_written);
}

/* --- DeleteObject */

static bool delete_done(struct s3_request *request)
{
    if (request->error == S3_OK && (request->has_marker || request->version.has_id))
        s3_version_header(request, S3_VERSION_ID,
                          request->version.has_id ? &request->version : &request->write.version,
                          request->has_marker);
    return false;
}

bool s3_delete_object(struct s3_request *request)
{
    edge_audit_begin(request->conn, "file.delete", 0, request->signature.key_id);
    edge_audit_folder(request->conn, request->bucket, request->key);
    return delete_if(request, s3_find(&request->headers, "x-amz-if-match-size"),
                     s3_find(&request->headers, "x-amz-if-match-last-modified-time")) &&
           delete_start(request, delete_done);
}

/* --- DeleteObjects */

static bool delete_next(struct s3_request *request);

/* Reports on the object request->key, and moves to the next. */
static void delete_report(struct s3_request *request)
{
    bool is_quiet = edge_words_have("true True", s3_trim(s3_xml_child(request->xml, "Quiet")));
    bool is_error = request->error != S3_OK;
    struct buffer *out = &request->response;

    if (is_error || !is_quiet) {
        s3_put(out, is_error ? "<Error>" : "<Deleted>");
        s3_xml_put(out, "Key", request->key);
        if (request->version.has_id)
            s3_xml_version(out, "VersionId", &request->version);
        if (is_error) {
            s3_put_error(out, request);
        } else if (request->has_marker) {
            s3_xml_flag(out, "DeleteMarker", true);
            s3_xml_version(out, "DeleteMarkerVersionId",
                           request->version.has_id ? &request->version : &request->write.version);
        }
        s3_put(out, is_error ? "</Error>" : "</Deleted>");
    }
    request->error = S3_OK;
    request->index++;
}

/* Without a quorum, each further key would wait for its timeout. So that fails the request. */
static bool delete_one_done(struct s3_request *request)
{
    if (request->error == S3_ServiceUnavailable)
        return false;
    delete_report(request);
    return delete_next(request);
}

static bool delete_read(struct s3_request *request, const json_t *object)
{
    struct slice version = s3_xml_child(object, "VersionId");
    struct slice size = s3_trim(s3_xml_child(object, "Size"));
    struct slice time = s3_trim(s3_xml_child(object, "LastModifiedTime"));
    struct file_version named = {0};
    struct edge_fault fault;

    request->write.condition = (struct file_condition){.match = s3_xml_child(object, "ETag")};
    request->key = s3_xml_child(object, "Key");
    request->version = named;
    if (!edge_file_is_path(&fault, request->key))
        return s3_fail(request, S3_InvalidArgument, fault.detail);
    if (version.size > 0 && !s3_version_read(request, version, &named))
        return false;
    request->version = named;
    return delete_if(request, json_object_get(object, "Size") ? &size : NULL,
                     json_object_get(object, "LastModifiedTime") ? &time : NULL);
}

static bool delete_next(struct s3_request *request)
{
    const json_t *objects = json_object_get(request->xml, "Object");
    size_t count = json_array_size(objects);

    for (; request->index < count; delete_report(request))
        if (delete_read(request, json_array_get(objects, request->index)))
            return delete_start(request, delete_one_done);
    s3_put(&request->response, "</DeleteResult>");
    return false;
}

/* Returns the timestamp in an entry's version id, or 0. The id of a version that another API has
 * written has it in its second half. */
static uint64_t delete_version_time(const json_t *object)
{
    struct slice text = s3_xml_child(object, "VersionId");
    uint8_t id[FILE_ID_SIZE];

    if (text.size != 2 * FILE_ID_SIZE || !edge_hex_read(text, id))
        return 0;
    return bytes_load_u64(id) ? bytes_load_u64(id) : bytes_load_u64(id + 8);
}

struct delete_entry {
    uint64_t time;
    size_t index;
    json_t *object;
};

static int delete_compare(const void *left, const void *right)
{
    const struct delete_entry *a = left, *b = right;

    return a->time != b->time ? (a->time > b->time) - (a->time < b->time)
                              : (a->index > b->index) - (a->index < b->index);
}

/* Puts the oldest version first. Otherwise each would be copied to make it current before it is
 * deleted. */
static void delete_sort(json_t *objects, size_t count)
{
    struct delete_entry entries[S3_PAGE_MAX];

    for (size_t i = 0; i < count; i++) {
        json_t *object = json_incref(json_array_get(objects, i));

        entries[i] = (struct delete_entry){delete_version_time(object), i, object};
    }
    qsort(entries, count, sizeof *entries, delete_compare);
    for (size_t i = 0; i < count; i++)
        (void)json_array_set_new(objects, i, entries[i].object);
}

/* Audits the request under the folder that contains all of its objects. */
static void delete_audit(const struct s3_request *request, const json_t *objects)
{
    struct slice folder = s3_xml_child(json_array_get(objects, 0), "Key");

    for (size_t i = 1; i < json_array_size(objects); i++)
        folder = edge_audit_common_folder(folder, s3_xml_child(json_array_get(objects, i), "Key"));
    edge_audit_begin(request->conn, "files.delete", 0, request->signature.key_id);
    edge_audit_folder(request->conn, request->bucket, folder);
}

bool s3_delete_objects(struct s3_request *request)
{
    size_t count;

    if (!s3_xml_read(request, "Delete"))
        return false;
    count = json_array_size(json_object_get(request->xml, "Object"));
    if (count < 1 || count > S3_PAGE_MAX)
        return s3_fail(request, S3_MalformedXML, "a request must name 1 to 1000 objects");
    delete_audit(request, json_object_get(request->xml, "Object"));
    delete_sort(json_object_get(request->xml, "Object"), count);
    s3_xml_begin(&request->response, "DeleteResult");
    return delete_next(request);
}
