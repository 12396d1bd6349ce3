/* file_upload.c: multipart uploads. An open upload has a record, and each of its parts is a key of
 * FILES_NAMESPACE with a manifest. Completing it joins the extents of the parts, and copies no
 * content. The collector later deletes the parts, and the chunks of those that were not used. */

#include "files_impl.h"
#include "digest.h"

#define RESTARTS_MAX 10u /* of a completion whose parts keep changing */

static struct slice upload_key(struct file_write *write)
{
    return record_key(write->base.key, write->base.bucket, RECORD_MULTIPART, write->upload);
}

static bool upload_read(struct file_write *write, flow_step *step)
{
    return file_op(&write->base, step, OP_GET, files_ns(), upload_key(write));
}

/* Takes the upload's record from a result, or else sets the outcome and returns false. */
static bool upload_decode(struct file_write *write, const struct result *result,
                          struct manifest *record)
{
    if (result->status != STATUS_OK && !file_is_absent(result))
        return file_fail(&write->base, result);
    if (file_is_absent(result) ||
        !manifest_decode(file_keep(&write->upload_value, result->values[0].body), record) ||
        !slice_equal(record->path, write->base.path))
        return file_finish(&write->base, FILE_NO_UPLOAD);
    write->upload_revision = result->values[0].revision;
    write->attributes = record->attributes;
    return true;
}

/* --- creating, checking and aborting */

static bool upload_marked(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct file_flow *base = &write->base;

    if (result->status != STATUS_OK)
        file_fail(base, result);
    else if (result->expires_ms != 0)
        file_finish(base, FILE_HAS_TTL);
    return base->outcome != FILE_OK &&
           file_record_close(
               base, NULL, upload_key(write), 0,
               manifest_encode(&write->value, &(struct manifest){.path = base->path}));
}

static bool upload_created(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    return result->status == STATUS_OK ? file_marker_put(&write->base, upload_marked, write->upload)
                                       : file_fail(&write->base, result);
}

void file_upload_create(struct file_write *write)
{
    file_write_begin(write);
    file_record_put(&write->base, upload_created, upload_key(write),
                    &(struct manifest){.path = write->base.path, .attributes = write->attributes});
}

static bool upload_marker_checked(struct flow *flow, const struct result *result)
{
    struct file_flow *base = (struct file_flow *)flow;

    if (file_is_absent(result))
        return file_finish(base, FILE_NO_UPLOAD); /* the bucket has been flushed */
    return result->status != STATUS_OK && file_fail(base, result);
}

static bool upload_checked(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct manifest record;

    return upload_decode(write, result, &record) &&
           file_op(&write->base, upload_marker_checked, OP_GET, write->base.bucket,
                   marker_key(write->base.key, write->upload));
}

void file_upload_check(struct file_write *write)
{
    file_write_begin(write);
    upload_read(write, upload_checked);
}

static bool upload_aborted(struct flow *flow, const struct result *result)
{
    struct file_flow *base = (struct file_flow *)flow;

    if (result->status != STATUS_OK)
        return file_fail(base, result);
    return file_finish(base, flow_is_committed(result) ? FILE_OK : FILE_NO_UPLOAD);
}

static bool upload_abort(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct manifest record;

    return upload_decode(write, result, &record) &&
           file_record_close(&write->base, upload_aborted, upload_key(write), 0,
                             buffer_slice(&write->upload_value));
}

void file_upload_abort(struct file_write *write)
{
    file_write_begin(write);
    upload_read(write, upload_abort);
}

/* --- completing */

static bool upload_next_part(struct file_write *write);

static bool upload_part_read(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct manifest content;
    struct file_info part;
    enum file_outcome found;

    if (file_retries(&write->base, result))
        return true;
    found = file_decode(result, &part, &content);
    if (found == FILE_FAILED)
        return file_fail(&write->base, result);
    if (found != FILE_OK ||
        memcmp(part.md5, write->parts[write->parts_read].md5, FILE_MD5_SIZE) != 0)
        return file_finish(&write->base, FILE_BAD_PART);
    if (++write->parts_read < write->part_count && part.size < write->base.config.part_min)
        return file_finish(&write->base, FILE_SMALL_PART);
    write->info.size += part.size;
    if (write->info.size > FILE_BYTES_MAX)
        return file_finish(&write->base, FILE_TOO_LARGE);
    if (!buffer_append(&write->extents, content.extents.data, content.extents.size))
        ensure_unreachable();
    if (write->join && !write->join(write, write->parts_read - 1, content.attributes, part.size))
        return file_finish(&write->base, FILE_CANCELLED);
    return upload_next_part(write);
}

/* Parts are read one by one, because a listing may not show a transaction that has committed. */
static bool upload_next_part(struct file_write *write)
{
    if (write->parts_read == write->part_count)
        return write->expected_size == 0 || write->expected_size == write->info.size
                   ? file_commit(write)
                   : file_finish(&write->base, FILE_BAD_PART);
    return file_op(
        &write->base, upload_part_read, OP_GET, files_ns(),
        part_key(write->base.key, write->upload, write->parts[write->parts_read].number));
}

/* A client that has missed the response repeats its request, and finds the file complete. */
static bool upload_file_read(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct manifest content;
    struct file_info file;
    enum file_outcome found = file_decode(result, &file, &content);

    if (found == FILE_FAILED)
        return file_fail(&write->base, result);
    if (found != FILE_OK || file.parts != write->info.parts ||
        !slice_equal(content.path, slice_of(write->upload, FILE_ID_SIZE)) ||
        memcmp(file.md5, write->info.md5, FILE_MD5_SIZE) != 0)
        return file_finish(&write->base, FILE_NO_UPLOAD);
    write->info = file;
    write->attributes = file_keep(&write->upload_value, content.attributes);
    return file_finish(&write->base, FILE_OK);
}

static bool upload_found(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct manifest record;

    if (file_is_absent(result))
        return file_op(&write->base, upload_file_read, OP_GET, write->base.bucket,
                       write->base.path);
    if (!upload_decode(write, result, &record))
        return false;
    write->parts_read = 0;
    write->info.size = write->extents.size = 0;
    return upload_next_part(write);
}

bool file_upload_collect(struct file_write *write)
{
    if (++write->restarts > RESTARTS_MAX)
        return file_fail_with(&write->base, STATUS_OVERLOAD);
    return upload_read(write, upload_found);
}

void file_upload_complete(struct file_write *write)
{
    MD5_CTX md5;

    ensure(write->part_count >= 1 && write->part_count <= FILE_PARTS_MAX);
    file_write_begin(write);
    write->kind = WRITE_COMPLETE;
    write->info = (struct file_info){.parts = (uint16_t)write->part_count, .is_chunked = true};
    (void)MD5_Init(&md5);
    for (uint32_t i = 0; i < write->part_count; i++)
        (void)MD5_Update(&md5, write->parts[i].md5, FILE_MD5_SIZE);
    (void)MD5_Final(write->info.md5, &md5);
    file_upload_collect(write);
}
