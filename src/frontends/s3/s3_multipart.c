/* s3_multipart.c: creates, fills, lists, completes and aborts multipart uploads. */
#include "s3_impl.h"

#define UPLOADS_MAX 10000u /* open uploads of a bucket that can be listed; they are sorted here */

static void upload_put_id(struct buffer *out, const char *name, const uint8_t id[FILE_ID_SIZE])
{
    char hex[2 * FILE_ID_SIZE];

    field_put_hex(id, FILE_ID_SIZE, hex);
    s3_xml_put(out, name, slice_of(hex, sizeof hex));
}

/* Begins a response about the request's object. */
static struct buffer *upload_response(struct s3_request *request, const char *root)
{
    s3_xml_begin(&request->response, root);
    s3_xml_put(&request->response, "Bucket", request->bucket);
    s3_xml_put(&request->response, "Key", request->key);
    return &request->response;
}

static bool upload_select(struct s3_request *request)
{
    struct slice id = s3_get(&request->params, "uploadId");

    s3_prepare(request, &request->write.base);
    return (id.size == 2 * FILE_ID_SIZE && edge_hex_read(id, request->write.upload)) ||
           s3_fail(request, S3_NoSuchUpload, "there is no such multipart upload");
}

static bool upload_opened(struct s3_request *request)
{
    const struct slice *named = s3_find(&request->headers, "x-amz-checksum-algorithm");

    s3_join_read_plan(request);
    if (!s3_succeeded(request, &request->write.base))
        return false;
    if (named && request->operation->flags & S3_COPIES &&
        s3_algorithm_named(*named) != request->join.algorithm)
        return s3_fail(request, S3_InvalidRequest,
                       "the upload was not created with this checksum algorithm");
    return request->after_open(request);
}

bool s3_upload_open(struct s3_request *request, bool has_part, s3_stage *then)
{
    uint64_t number = 0;

    if (has_part && (!text_decimal(s3_get(&request->params, "partNumber"), &number) || number < 1 ||
                     number > FILE_PARTS_MAX))
        return s3_fail(request, S3_InvalidArgument, "partNumber must be from 1 to 10000");
    if (!upload_select(request))
        return false;
    request->write.part = (uint16_t)number;
    request->write.condition = (struct file_condition){0};
    request->after_open = then;
    file_upload_check(&request->write);
    return s3_run(request, &request->write.base.flow, upload_opened);
}

/* --- CreateMultipartUpload, UploadPart and AbortMultipartUpload */

bool s3_create_upload(struct s3_request *request)
{
    struct file_write *write = &request->write;

    if (!s3_attributes_read(request) || !s3_join_plan(request))
        return false;
    s3_prepare(request, &write->base);
    file_id_make(write->upload, request->edge->wall_ms, &request->edge->prng);
    write->attributes = s3_slice(&request->attributes);
    upload_put_id(upload_response(request, "InitiateMultipartUploadResult"), "UploadId",
                  write->upload);
    s3_put(&request->response, "</InitiateMultipartUploadResult>");
    file_upload_create(write);
    return s3_run(request, &write->base.flow, s3_write_done);
}

/* A part gets the upload's checksum even if the client sends none. */
static bool part_write(struct s3_request *request)
{
    struct s3_checksum *checksum = &request->body.hashes.checksum;
    enum s3_algorithm planned = request->join.algorithm;

    if (checksum->algorithm == SUM_NONE)
        s3_checksum_begin(checksum, planned, request->edge->states[LISTENER_S3]);
    if (planned != SUM_NONE && planned != checksum->algorithm)
        return s3_fail(request, S3_InvalidRequest,
                       "the upload was created with another checksum algorithm");
    return s3_write_body(request);
}

bool s3_upload_part(struct s3_request *request)
{
    return s3_upload_open(request, true, part_write);
}

bool s3_abort_upload(struct s3_request *request)
{
    if (!upload_select(request))
        return false;
    file_upload_abort(&request->write);
    return s3_run(request, &request->write.base.flow, s3_write_done);
}

/* --- CompleteMultipartUpload */

/* A repeated request reads no parts, so its checksum has not been verified yet. */
static bool complete_done(struct s3_request *request)
{
    if (!s3_succeeded(request, &request->write.base) || !s3_join_verify(request))
        return false;
    s3_xml_object(request, "CompleteMultipartUploadResult");
    return s3_write_done(request);
}

static bool complete_read_part(struct s3_request *request, const json_t *xml,
                               struct file_part *part)
{
    struct slice etag = s3_trim(s3_xml_child(xml, "ETag"));
    uint64_t number;

    if (etag.size >= 2 && etag.data[0] == '"')
        etag = slice_of(etag.data + 1, etag.size - 2);
    if (!text_decimal(s3_trim(s3_xml_child(xml, "PartNumber")), &number) ||
        number > FILE_PARTS_MAX || number < 1 || etag.size != 2 * FILE_MD5_SIZE ||
        !edge_hex_read(etag, part->md5))
        return s3_fail(request, S3_InvalidPart, "each part needs its PartNumber and its ETag");
    if (number <= part->number)
        return s3_fail(request, S3_InvalidPartOrder, "the parts must be in ascending order");
    part->number = (uint16_t)number;
    return true;
}

bool s3_complete_upload(struct s3_request *request)
{
    const struct slice *size = s3_find(&request->headers, "x-amz-mp-object-size");
    struct file_write *write = &request->write;
    struct file_part part = {0};
    const json_t *parts;

    if (!upload_select(request) || !s3_xml_read(request, "CompleteMultipartUpload"))
        return false;
    if (size && !text_decimal(*size, &write->expected_size))
        return s3_fail(request, S3_InvalidArgument, "x-amz-mp-object-size must be a number");
    parts = json_object_get(request->xml, "Part");
    if (json_array_size(parts) == 0)
        return s3_fail(request, S3_MalformedXML, "an upload needs at least one part");
    for (; write->part_count < json_array_size(parts); write->part_count++) {
        if (!complete_read_part(request, json_array_get(parts, write->part_count), &part))
            return false;
        s3_add(&request->folders, slice_of(&part, sizeof part));
    }
    write->parts = (const void *)request->folders.data;
    write->join = s3_join_part;
    s3_version_assign(request);
    file_upload_complete(write);
    return s3_run(request, &write->base.flow, complete_done);
}

/* --- ListParts */

static void parts_visit(void *context, uint16_t number, const struct file_info *info)
{
    struct s3_request *request = context;
    struct buffer *out = &request->response;

    request->index = number;
    s3_put(out, "<Part>");
    s3_xml_number(out, "PartNumber", number);
    s3_xml_time(out, "LastModified", info->modified_ms);
    s3_xml_etag(out, info);
    s3_xml_number(out, "Size", info->size);
    s3_put(out, "</Part>");
}

static bool parts_listed(struct s3_request *request)
{
    s3_xml_number(&request->response, "NextPartNumberMarker", request->index);
    s3_xml_flag(&request->response, "IsTruncated", request->list.is_truncated);
    s3_put(&request->response, "</ListPartsResult>");
    (void)s3_succeeded(request, &request->list.base);
    return false;
}

static bool parts_list(struct s3_request *request)
{
    struct slice marker = s3_get(&request->params, "part-number-marker");
    struct buffer *out = upload_response(request, "ListPartsResult");
    uint64_t after = 0;

    if (marker.size > 0 && !text_decimal(marker, &after))
        return s3_fail(request, S3_InvalidArgument, "part-number-marker must be a number");
    after = after < FILE_PARTS_MAX ? after : FILE_PARTS_MAX;
    upload_put_id(out, "UploadId", request->write.upload);
    s3_put(out, "<Initiator>" S3_OWNER "</Initiator><Owner>" S3_OWNER "</Owner>" S3_STORAGE_CLASS);
    s3_xml_number(out, "PartNumberMarker", after);
    s3_xml_number(out, "MaxParts", request->list.limit);
    request->list.visit_part = parts_visit;
    file_list_parts(&request->list, request->write.upload, (uint16_t)after);
    return s3_run(request, &request->list.base.flow, parts_listed);
}

bool s3_list_parts(struct s3_request *request)
{
    return s3_list_params(request, "max-parts") && s3_upload_open(request, false, parts_list);
}

/* --- ListMultipartUploads */

struct upload {
    size_t at, size; /* of its path in request->document */
    struct slice path;
    uint8_t id[FILE_ID_SIZE];
};

static void uploads_visit(void *context, struct slice path, const uint8_t id[FILE_ID_SIZE])
{
    struct s3_request *request = context;
    struct upload upload = {.at = request->document.size, .size = path.size};

    if (!slice_has_prefix(path, request->list.prefix))
        return;
    memcpy(upload.id, id, FILE_ID_SIZE);
    s3_add(&request->document, path);
    s3_add(&request->attributes, slice_of(&upload, sizeof upload));
}

static int uploads_compare(const void *a, const void *b)
{
    const struct upload *x = a, *y = b;
    int order = slice_compare(x->path, y->path);

    return order != 0 ? order : memcmp(x->id, y->id, FILE_ID_SIZE);
}

static void uploads_put(struct s3_request *request, const struct upload *upload, bool is_folder)
{
    struct buffer *out = is_folder ? &request->folders : &request->response;

    s3_put(out, is_folder ? "<CommonPrefixes>" : "<Upload>");
    s3_list_key(request, out, is_folder ? "Prefix" : "Key", upload->path);
    if (!is_folder) {
        upload_put_id(out, "UploadId", upload->id);
        s3_put(out,
               "<Initiator>" S3_OWNER "</Initiator><Owner>" S3_OWNER "</Owner>" S3_STORAGE_CLASS);
        s3_xml_time(out, "Initiated", bytes_load_u64(upload->id) >> 16);
    }
    s3_put(out, is_folder ? "</CommonPrefixes>" : "</Upload>");
}

static bool uploads_listed(struct s3_request *request)
{
    struct upload *uploads = (void *)request->attributes.data;
    struct upload last = {.path = s3_get(&request->params, "key-marker")};
    struct slice id = s3_get(&request->params, "upload-id-marker");
    size_t count = request->attributes.size / sizeof *uploads, shown = 0, i;
    struct buffer *out = &request->response;

    if (request->list.is_truncated)
        return s3_fail(request, S3_InvalidRequest, "the bucket has over 10000 open uploads");
    if (id.size != 2 * FILE_ID_SIZE || !edge_hex_read(id, last.id))
        memset(last.id, 0xff, FILE_ID_SIZE);
    for (i = 0; i < count; i++)
        uploads[i].path = slice_of(request->document.data + uploads[i].at, uploads[i].size);
    if (count > 0)
        qsort(uploads, count, sizeof *uploads, uploads_compare);
    for (i = 0; i < count; i++) {
        struct slice folder = file_list_fold(&request->list, uploads[i].path);
        struct upload entry = folder.size > 0 ? (struct upload){.path = folder} : uploads[i];

        if (uploads_compare(&entry, &last) <= 0)
            continue;
        if (shown++ == request->index)
            break;
        uploads_put(request, &entry, folder.size > 0);
        last = entry;
    }
    s3_add(out, s3_slice(&request->folders));
    if (i < count) {
        s3_list_key(request, out, "NextKeyMarker", last.path);
        upload_put_id(out, "NextUploadIdMarker", last.id);
    }
    s3_xml_flag(out, "IsTruncated", i < count);
    s3_put(out, "</ListMultipartUploadsResult>");
    (void)s3_succeeded(request, &request->list.base);
    return false;
}

bool s3_list_uploads(struct s3_request *request)
{
    struct buffer *out = &request->response;

    if (!s3_list_params(request, "max-uploads"))
        return false;
    s3_xml_begin(out, "ListMultipartUploadsResult");
    s3_xml_put(out, "Bucket", request->bucket);
    s3_list_key(request, out, "KeyMarker", s3_get(&request->params, "key-marker"));
    s3_list_echo(request, "MaxUploads");
    request->index = request->list.limit;
    request->list.limit = UPLOADS_MAX;
    request->list.visit_upload = uploads_visit;
    file_list_uploads(&request->list);
    return s3_run(request, &request->list.base.flow, uploads_listed);
}
