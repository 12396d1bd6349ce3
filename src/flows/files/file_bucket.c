/* file_bucket.c: creates and deletes buckets, which are the settings of a namespace. */
#include "files_impl.h"

#define PASSES_MAX 4u /* an open multipart upload takes three, and the last finds nothing */
#define PROBED_KEYS 1000u

/* --- creating */

static bool bucket_settings_read(struct flow *flow, const struct result *result)
{
    struct file_flow *base = (struct file_flow *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return file_fail(base, result);
    return file_finish(base, result->status == STATUS_OK &&
                                     result->spaces.items[0].own.conflict == CONFLICT_STRONG
                                 ? FILE_OK
                                 : FILE_NOT_STRONG);
}

/* The namespace may have settings or keys because another client has just created the bucket. */
static bool bucket_created(struct flow *flow, const struct result *result)
{
    struct file_flow *base = (struct file_flow *)flow;

    if (result->status == STATUS_PRECONDITION || result->status == STATUS_CONFLICT)
        return file_op(base, bucket_settings_read, OP_SPACE_GET, base->bucket, SLICE_NONE);
    return result->status != STATUS_OK && file_fail(base, result);
}

void file_bucket_create(struct file_flow *flow, enum bucket_mark mark)
{
    file_flow_begin(flow);
    file_op(flow, bucket_created, OP_SPACE_PUT, flow->bucket, SLICE_NONE);
    flow->flow.op.condition = CONDITION_ABSENT;
    flow->flow.op.space.settings = (struct space_settings){
        .set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG, .bucket = (uint8_t)mark};
}

/* --- recognizing a bucket that has no mark */

/* If the mark cannot be stored now, the next request decides again. */
static bool probe_marked(struct flow *flow, const struct result *result)
{
    (void)flow;
    (void)result;
    return false;
}

/* The reserved keys sort first, so they are listed separately. An empty namespace gets no mark,
 * because a restore may be about to fill it. */
static bool probe_listed(struct flow *flow, const struct result *result)
{
    struct file_bucket_probe *probe = (struct file_bucket_probe *)flow;
    uint32_t count = result->list.item_count, files = 0;

    if (result->status != STATUS_OK)
        return file_fail(&probe->base, result);
    if (flow->op.list.prefix.size > 0 && (count == 0 || probe->rule == FILE_BUCKET_IF_ALL)) {
        flow->op.list =
            (struct op_list){.after = slice_text(FILE_RESERVED "\xff"), .limit = PROBED_KEYS};
        return true;
    }
    array_each (const struct result_item, item, result->list.items, count) {
        struct file_info info = {.is_plain = true};

        if (item->value.type == TYPE_VALUE)
            (void)file_info_decode(&item->value, &info);
        files += !info.is_plain || flow->op.list.prefix.size > 0;
    }
    probe->is_bucket = probe->rule == FILE_BUCKET_IF_ALL
                           ? count > 0 && files == count
                           : count == 0 || files > 0 || probe->rule == FILE_BUCKET_ALWAYS;
    if (count == 0)
        return false;
    file_op(&probe->base, probe_marked, OP_SPACE_PUT, probe->base.bucket, SLICE_NONE);
    flow->op.condition = CONDITION_EXISTS;
    flow->op.space = (struct op_space){.settings.bucket = probe->is_bucket ? BUCKET_YES : BUCKET_NO,
                                       .is_bucket_default = true,
                                       .is_patch = true};
    return true;
}

void file_bucket_probe_start(struct file_bucket_probe *probe)
{
    file_flow_begin(&probe->base);
    probe->is_bucket = false;
    file_op(&probe->base, probe_listed, OP_LIST, probe->base.bucket, SLICE_NONE);
    probe->base.flow.op.list = (struct op_list){.prefix = slice_text(FILE_RESERVED), .limit = 1};
}

/* --- deleting. Only the collector deletes chunks, because an upload may commit meanwhile. */

static const char *const SETTINGS[FILE_BUCKET_SETTINGS] = {
    FILE_CORS_KEY,   FILE_VERSIONING_KEY, FILE_TAGGING_KEY,   FILE_ENCRYPTION_KEY,
    FILE_POLICY_KEY, FILE_BLOCK_KEY,      FILE_RETENTION_KEY, FILE_LIFECYCLE_KEY};

bool file_key_is_setting(struct slice key)
{
    if (!slice_has_prefix(key, slice_text(FILE_RESERVED)))
        return false;
    for (unsigned i = 0; i < FILE_BUCKET_SETTINGS; i++)
        if (slice_equal(key, slice_text(SETTINGS[i])))
            return true;
    return false;
}

bool file_key_is_rules(struct slice key)
{
    return slice_equal(key, slice_text(FILE_POLICY_KEY)) ||
           slice_equal(key, slice_text(FILE_LIFECYCLE_KEY));
}

static bool bucket_take_setting(struct file_bucket_delete *deletion);

static bool bucket_setting_deleted(struct flow *flow, const struct result *result)
{
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return file_fail((struct file_flow *)flow, result);
    return bucket_take_setting((struct file_bucket_delete *)flow);
}

static bool bucket_setting_read(struct flow *flow, const struct result *result)
{
    struct file_bucket_delete *deletion = (struct file_bucket_delete *)flow;
    struct file_flow *base = &deletion->collect.base;
    struct buffer *saved = &deletion->settings[deletion->taken];
    const char *key = SETTINGS[deletion->taken++];

    if (file_is_absent(result))
        return bucket_take_setting(deletion);
    if (result->status != STATUS_OK)
        return file_fail(base, result);
    saved->max = SIZE_MAX;
    (void)file_keep(saved, result->values[0].body);
    if (strcmp(key, FILE_VERSIONING_KEY) == 0)
        file_versioning_pin(saved->data, saved->size, result->values[0].modified_ms);
    return file_op(base, bucket_setting_deleted, OP_DELETE, deletion->collect.only_bucket,
                   slice_text(key));
}

/* Saves and deletes the next key with a setting, because the namespace must be empty. */
static bool bucket_take_setting(struct file_bucket_delete *deletion)
{
    return deletion->taken < FILE_BUCKET_SETTINGS &&
           file_op(&deletion->collect.base, bucket_setting_read, OP_GET,
                   deletion->collect.only_bucket, slice_text(SETTINGS[deletion->taken]));
}

/* Runs the collector's steps, and begins another pass as long as it finds records. */
static bool bucket_collected(struct flow *flow, const struct result *result)
{
    struct file_bucket_delete *deletion = (struct file_bucket_delete *)flow;
    struct file_collect *collect = &deletion->collect;

    if (!deletion->collect_step || !deletion->collect_step(flow, result)) {
        if (collect->base.outcome != FILE_OK)
            return false;
        if (deletion->passes > 0 && (collect->found == 0 || deletion->passes == PASSES_MAX))
            return bucket_take_setting(deletion);
        deletion->passes++;
        file_collect_start(collect);
    }
    deletion->collect_step = flow->step;
    flow->step = bucket_collected;
    return true;
}

static bool bucket_listed(struct flow *flow, const struct result *result)
{
    if (result->status != STATUS_OK)
        return file_fail((struct file_flow *)flow, result);
    if (result->list.item_count > 0)
        return file_finish((struct file_flow *)flow, FILE_NOT_EMPTY);
    return bucket_collected(flow, result);
}

void file_bucket_clear(struct file_bucket_delete *deletion)
{
    struct file_flow *base = &deletion->collect.base;

    file_flow_begin(base);
    deletion->collect.only_bucket = base->bucket;
    file_op(base, bucket_listed, OP_LIST, base->bucket, SLICE_NONE);
    base->flow.op.list = (struct op_list){.after = slice_text(FILE_RESERVED "\xff"), .limit = 1};
}

static bool bucket_deleted(struct flow *flow, const struct result *result)
{
    struct file_flow *base = (struct file_flow *)flow;

    if (result->status == STATUS_CONFLICT)
        return file_finish(base, FILE_NOT_EMPTY);
    return result->status != STATUS_OK && result->status != STATUS_MISSING &&
           file_fail(base, result);
}

/* Deletes the lock keys that have outlived their versions, one at a time, and then the namespace.
 */
static bool bucket_sweep(struct flow *flow, const struct result *result)
{
    struct file_flow *base = (struct file_flow *)flow;
    struct slice bucket = ((struct file_bucket_delete *)flow)->collect.only_bucket;

    if (result && result->status != STATUS_OK && result->status != STATUS_MISSING)
        return file_fail(base, result);
    if (!result || flow->op.kind == OP_DELETE) {
        file_op(base, bucket_sweep, OP_LIST, bucket, SLICE_NONE);
        flow->op.list = (struct op_list){.prefix = slice_text(LOCK_PREFIX), .limit = 1};
        return true;
    }
    if (result->list.item_count > 0)
        return file_op(base, bucket_sweep, OP_DELETE, bucket,
                       file_keep(&base->request, result->list.items[0].key));
    file_op(base, bucket_deleted, OP_SPACE_DELETE, bucket, SLICE_NONE);
    flow->op.space = (struct op_space){.has_history = true}; /* the caller has checked it */
    return true;
}

void file_bucket_delete(struct file_bucket_delete *deletion)
{
    file_flow_begin(&deletion->collect.base);
    (void)bucket_sweep(&deletion->collect.base.flow, NULL);
}

static bool bucket_setting_restored(struct flow *flow, const struct result *result)
{
    (void)result; /* the client gets the error that has stopped the deletion */
    return file_bucket_restore((struct file_bucket_delete *)flow);
}

bool file_bucket_restore(struct file_bucket_delete *deletion)
{
    struct file_flow *base = &deletion->collect.base;

    while (deletion->taken > 0 && deletion->settings[deletion->taken - 1].size == 0)
        deletion->taken--;
    if (deletion->taken == 0)
        return false;
    file_op(base, bucket_setting_restored, OP_PUT, deletion->collect.only_bucket,
            slice_text(SETTINGS[--deletion->taken]));
    base->flow.op.condition = CONDITION_ABSENT;
    base->flow.op.kv.body = buffer_slice(&deletion->settings[deletion->taken]);
    file_put_permanently(&base->flow.op);
    return true;
}

void file_bucket_delete_close(struct file_bucket_delete *deletion)
{
    for (unsigned i = 0; i < FILE_BUCKET_SETTINGS; i++)
        buffer_close(&deletion->settings[i]);
    file_collect_close(&deletion->collect);
}
