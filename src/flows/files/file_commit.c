/* file_commit.c: replaces or deletes the value of a file or of a part, with optimistic concurrency.
 * The flow reads the old value, and writes on the condition that it is unchanged. Where extents are
 * involved, the write is a transaction of these keys:
 *
 *   the file or part       is replaced, if it is unchanged
 *   the flow's record      is deleted, if it exists; so an abandoned upload cannot commit
 *   the marker             likewise; it is gone if the bucket has been flushed
 *   a garbage record       is created for the extents of the old value
 *   the multipart record   gets a new revision from a part, and is closed by the complete file
 *   the fence              must be unchanged, if the write replaces a version that is deleted */
#include "files_impl.h"

#define COMMITS_MAX 100u /* attempts; each failure means that another client has succeeded */
#define CHANGES_MAX 5u

static bool commit_read(struct file_write *write);

static bool commit_fail(struct file_write *write, enum file_outcome outcome)
{
    file_finish(&write->base, outcome);
    return file_write_abandon(write);
}

/* Handles an op that has failed. If it was a read, the file is certainly unchanged. */
static bool commit_error(struct file_write *write, const struct result *result)
{
    file_fail(&write->base, result);
    if (write->base.flow.op.kind == OP_GET)
        write->base.error.outcome = OUTCOME_NOT_STORED;
    return file_write_abandon(write);
}

static struct change commit_target(struct file_write *write)
{
    struct file_flow *base = &write->base;

    if (write->part > 0)
        return (struct change){.ns = files_ns(),
                               .key = part_key(base->key, write->upload, write->part)};
    return (struct change){.ns = base->bucket, .key = base->path};
}

/* Returns whether the flow writes a tombstone with metadata, even if there is no file. */
static bool commit_keeps_tombstone(const struct file_write *write)
{
    return write->kind == WRITE_DELETE && (write->version.has_id || write->version.is_void);
}

/* Returns the key of the marker that the commit needs, or nothing. */
static struct slice commit_marker(const struct file_write *write, uint8_t *buffer)
{
    if (write->kind == WRITE_COMPLETE)
        return marker_key(buffer, write->upload);
    return write->reserved > 0 && write->part == 0 ? marker_key(buffer, write->id) : SLICE_NONE;
}

/* --- finding out why a condition was false */

static bool commit_again(struct file_write *write)
{
    if (++write->base.attempts < COMMITS_MAX)
        return commit_read(write);
    file_fail_with(&write->base, STATUS_OVERLOAD);
    return file_write_abandon(write);
}

static bool commit_marker_checked(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (file_is_absent(result))
        return commit_fail(write, write->kind == WRITE_COMPLETE ? FILE_NO_UPLOAD : FILE_EXPIRED);
    return result->status == STATUS_OK ? commit_again(write) : commit_error(write, result);
}

static bool commit_check_marker(struct file_write *write)
{
    struct slice marker = commit_marker(write, write->base.key);

    return marker.size > 0
               ? file_op(&write->base, commit_marker_checked, OP_GET, write->base.bucket, marker)
               : commit_again(write);
}

static bool commit_upload_checked(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (file_is_absent(result))
        return commit_fail(write, FILE_NO_UPLOAD);
    if (result->status != STATUS_OK)
        return commit_error(write, result);
    if (write->kind == WRITE_COMPLETE && result->values[0].revision != write->upload_revision)
        return file_upload_collect(write); /* a part has been replaced */
    return commit_check_marker(write);
}

static bool commit_check_upload(struct file_write *write)
{
    struct file_flow *base = &write->base;

    if (write->part == 0 && write->kind != WRITE_COMPLETE)
        return commit_check_marker(write);
    return file_op(base, commit_upload_checked, OP_GET, files_ns(),
                   record_key(base->key, base->bucket, RECORD_MULTIPART, write->upload));
}

static bool commit_record_checked(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (file_is_absent(result))
        return commit_fail(write, FILE_EXPIRED);
    return result->status == STATUS_OK ? commit_check_upload(write) : commit_error(write, result);
}

/* --- writing */

static bool commit_txn_done(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct file_flow *base = &write->base;

    if (result->status != STATUS_OK)
        return commit_error(write, result);
    if (flow_is_committed(result))
        return file_finish(base, FILE_OK);
    if (write->pinned != 0)
        return commit_fail(write, FILE_PRECONDITION);
    if (write->reserved == 0)
        return commit_check_upload(write);
    return file_op(base, commit_record_checked, OP_GET, files_ns(),
                   record_key(base->key, base->bucket, RECORD_UPLOAD, write->id));
}

static bool commit_txn(struct file_write *write, const struct change *target, struct slice garbage)
{
    struct file_flow *base = &write->base;
    uint8_t keys[CHANGES_MAX][FILE_KEY_SIZE];
    struct change changes[CHANGES_MAX] = {*target};
    struct slice marker = commit_marker(write, keys[4]);
    buffer_auto closed = {.max = SIZE_MAX};
    size_t count = 1;

    if (write->reserved > 0)
        changes[count++] =
            (struct change){.key = record_key(keys[0], base->bucket, RECORD_UPLOAD, write->id),
                            .condition = IF_PRESENT,
                            .action = DO_DELETE};
    if (garbage.size > 0)
        changes[count++] = (struct change){
            .key = record_key(keys[1], base->bucket, RECORD_GARBAGE, garbage.data),
            .value = manifest_encode(
                &base->request,
                &(struct manifest){.path = base->path,
                                   .attributes = slice_text(write->part > 0 ? RECORD_UNUSED : ""),
                                   .extents = garbage})};
    if (write->part > 0 || write->kind == WRITE_COMPLETE)
        changes[count++] = (struct change){
            .key = record_key(keys[2], base->bucket, RECORD_MULTIPART, write->upload),
            .condition = write->part > 0 ? IF_PRESENT : IF_REVISION,
            .revision = write->upload_revision,
            .action = write->part > 0 ? DO_TOUCH : DO_DELETE};
    if (write->kind == WRITE_COMPLETE)
        changes[count++] = (struct change){
            .key = record_key(keys[3], base->bucket, RECORD_CLOSED, write->upload),
            .value = manifest_encode(
                &closed,
                &(struct manifest){.path = base->path, .extents = buffer_slice(&write->extents)})};
    if (write->pinned != 0)
        changes[count++] = (struct change){.key = fence_key(keys[2], base, NULL),
                                           .condition = write->fenced ? IF_REVISION : IF_ABSENT,
                                           .revision = write->fenced,
                                           .action = DO_NOTHING};
    for (size_t i = 1; i < count; i++)
        changes[i].ns = files_ns();
    if (marker.size > 0)
        changes[count++] = (struct change){
            .ns = base->bucket, .key = marker, .condition = IF_PRESENT, .action = DO_DELETE};
    file_txn(base, commit_txn_done, changes, count);
    return true;
}

static bool commit_done(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (result->status == STATUS_PRECONDITION || result->status == STATUS_MISSING)
        return commit_again(write);
    if (result->status == STATUS_TYPE)
        return commit_fail(write, FILE_WRONG_TYPE);
    return result->status == STATUS_OK ? file_finish(&write->base, FILE_OK)
                                       : commit_error(write, result);
}

/* A revert or new attributes do not change when a file expires, unless that time has passed. */
static bool commit_keeps_expiry(const struct file_write *write, const struct result_value *old,
                                struct change *target)
{
    if (write->kind == WRITE_REVERT)
        target->expires_ms = write->expires_ms;
    else if (write->kind == WRITE_UPDATE && !write->touches && old)
        target->expires_ms = old->expires_ms;
    else
        return false;
    return target->expires_ms == 0 ||
           target->expires_ms > write->base.wall_ms + write->base.flow.elapsed / 1000;
}

/* Replaces `old`, which is NULL if there is no value. Its extents `garbage` are no longer used. */
static bool commit_write(struct file_write *write, const struct result_value *old,
                         struct slice garbage)
{
    struct file_flow *base = &write->base;
    struct change target = commit_target(write);
    struct manifest manifest = {.attributes = write->attributes,
                                .extents = buffer_slice(&write->extents)};

    if (write->info.parts > 0)
        manifest.path = slice_of(write->upload, FILE_ID_SIZE);
    write->is_created = !old;
    if (write->kind != WRITE_UPDATE)
        write->info.version = write->version;
    if (write->touches ||
        (write->kind != WRITE_UPDATE && write->kind != WRITE_REVERT && write->pinned == 0))
        write->info.modified_ms = base->wall_ms + base->flow.elapsed / 1000;
    target.revision = write->pinned ? write->pinned : old ? old->revision : 0;
    target.condition = old || write->pinned ? IF_REVISION : IF_ABSENT;
    target.action = write->kind == WRITE_DELETE ? DO_DELETE : DO_SET;
    if (target.action == DO_SET || commit_keeps_tombstone(write))
        target.meta = file_meta_encode(&write->meta, &write->info, write->attributes);
    if (target.action == DO_SET)
        target.value = write->info.is_chunked ? manifest_encode(&write->value, &manifest)
                                              : buffer_slice(&write->chunk);
    target.may_expire = !write->info.is_chunked && !commit_keeps_expiry(write, old, &target);
    if ((old && file_value_is_manifest(old->meta)) || !target.may_expire || write->pinned != 0 ||
        commit_keeps_tombstone(write))
        return commit_txn(write, &target, garbage);
    file_op(base, commit_done, target.action == DO_SET ? OP_PUT : OP_DELETE, target.ns, target.key);
    base->flow.op.kv.meta = target.meta;
    base->flow.op.kv.body = target.value;
    base->flow.op.condition = old ? CONDITION_MATCH : CONDITION_ABSENT;
    base->flow.op.etag_count = old != NULL;
    base->flow.op.etags[0] = old ? old->etag : 0;
    return true;
}

/* --- reading */

/* Keeps the content of `old`, and gives it the edited attributes. */
static bool commit_update(struct file_write *write, const struct result_value *old,
                          const struct manifest *content)
{
    write->upload_value.size = 0;
    if (write->edit)
        write->edit(write->edit_context, content->attributes, &write->upload_value);
    else
        file_keep(&write->upload_value, content->attributes);
    write->attributes = buffer_slice(&write->upload_value);
    if (!write->info.is_chunked && !file_is_inlined(write->attributes))
        return file_fail_with(&write->base, STATUS_TOO_LARGE);
    if (content->path.size == FILE_ID_SIZE)
        memcpy(write->upload, content->path.data, FILE_ID_SIZE);
    file_keep(&write->extents, content->extents);
    file_keep(&write->chunk, write->info.is_chunked ? SLICE_NONE : old->body);
    return commit_write(write, old, SLICE_NONE);
}

static bool commit_found(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct manifest content = {0};
    struct file_info info;
    enum file_outcome found = file_decode(result, &info, &content);
    const struct result_value *old = found == FILE_OK ? result->values : NULL;
    bool needs_file = (write->kind == WRITE_DELETE && !commit_keeps_tombstone(write)) ||
                      write->kind == WRITE_UPDATE;

    if (found == FILE_FAILED)
        return commit_error(write, result);
    if (write->pinned != 0 && write->fenced == 0 &&
        flow->elapsed - write->fence_read > INSTANT_MS(FENCE_MS) / 2)
        return commit_fail(write, FILE_EXPIRED); /* a fence may have come and gone */
    if (found == FILE_MISSING && write->kind == WRITE_UPDATE && write->edit &&
        write->version.has_id)
        return commit_fail(write, FILE_NO_VERSION);
    if (found == FILE_WRONG_TYPE || (!old && (needs_file || write->condition.match.size > 0)))
        return commit_fail(write, found);
    if ((old || write->kind != WRITE_DELETE) &&
        file_condition_check(&write->condition, old ? &info : NULL) != FILE_OK)
        return commit_fail(write, FILE_PRECONDITION);
    if (write->kind != WRITE_UPDATE)
        return commit_write(write, old, content.extents);
    write->info = info;
    if (!write->edit && info.version.has_id)
        return file_finish(&write->base, FILE_OK);
    if (!write->edit)
        write->info.version = write->version;
    write->info.version.has_removed = false;
    if (write->base.versioned_ms != 0)
        file_version_resolve(&write->info, write->base.versioned_ms); /* it keeps its id */
    if (write->version.has_id && write->base.versioned_ms != 0 &&
        memcmp(write->version.id, write->info.version.id, FILE_ID_SIZE) != 0)
        return commit_fail(write, FILE_NO_VERSION);
    return commit_update(write, old, &content);
}

static bool commit_read(struct file_write *write)
{
    struct change target = commit_target(write);

    return file_op(&write->base, commit_found, OP_GET, target.ns, target.key);
}

/* Most small files are new, and then one write is enough. */
bool file_commit(struct file_write *write)
{
    if (write->kind == WRITE_CONTENT && !write->info.is_chunked && write->condition.match.size == 0)
        return commit_write(write, NULL, SLICE_NONE);
    return commit_read(write);
}

void file_delete(struct file_write *write)
{
    file_write_begin(write);
    write->kind = WRITE_DELETE;
    write->attributes = SLICE_NONE;
    commit_read(write);
}

void file_update(struct file_write *write)
{
    file_write_begin(write);
    write->kind = WRITE_UPDATE;
    commit_read(write);
}
