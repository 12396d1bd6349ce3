/* file_expire.c: the daily pass over the buckets with lifecycle rules.
 *
 *   bucket   read the rules --> claim the day --> abort uploads --> each prefix
 *   prefix   read the rules and the versioning --> list a page of keys --> each key --> (again)
 *   key      delete old versions, the oldest first --> delete a lone marker, or the object
 *
 * The claim only avoids duplicate work. Every deletion is one that a client could request, and
 * depends on the state that has made it due. So a pass can stop or be repeated at any point. */
#include <stdio.h>

#include "files_impl.h"
#include "keyname.h"
#include "text.h"

#define PAGE_KEYS 200u
#define AHEAD_MS 600000u /* more than the HLC leads while most clocks are right */

typedef bool expire_stage(struct file_expire *expire);
static expire_stage expire_next_bucket, expire_next_prefix, expire_next_page, expire_next_key,
    expire_next_version, expire_next_upload;

void file_expire_close(struct file_expire *expire)
{
    buffer_close(&expire->buckets);
    buffer_close(&expire->setting);
    buffer_close(&expire->pending);
    buffer_close(&expire->entries);
    file_flow_close(&expire->versioning.base);
    file_flow_close(&expire->uploads.base);
    file_read_close(&expire->read);
    file_remove_close(&expire->removal);
    file_flow_close(&expire->base);
}

static void expire_note_failure(struct file_expire *expire, const struct result *result)
{
    expire->has_failed = true;
    (void)file_fail(&expire->base, result);
}

static bool expire_step(struct flow *flow, const struct result *result)
{
    struct file_expire *expire = (struct file_expire *)flow;

    if (file_delegate(&expire->base, expire->inner, result, expire_step))
        return true;
    if (expire->inner->outcome == FILE_FAILED)
        expire_note_failure(expire, &expire->inner->error);
    return expire->then(expire);
}

/* Runs a nested flow that has been started, and then a stage, whatever its outcome. */
static bool expire_run(struct file_expire *expire, struct file_flow *inner, expire_stage *then)
{
    expire->inner = inner;
    expire->then = then;
    return expire_step(&expire->base.flow, NULL);
}

static struct file_write *expire_new_write(struct file_expire *expire)
{
    struct file_write *write = &expire->removal.write;

    file_remove_close(&expire->removal);
    expire->removal = (struct file_remove){0};
    file_inherit(&write->base, &expire->base);
    file_id_make(write->id, file_now_ms(&expire->base), &expire->prng);
    return write;
}

/* Appends an item to a list, and reads the next one. */
static void expire_push(struct buffer *list, struct slice head, struct slice text)
{
    size_t size = head.size + text.size;

    if (!buffer_append(list, (uint8_t[]){(uint8_t)(size >> 8), (uint8_t)size}, 2) ||
        !buffer_append(list, head.data, head.size) || !buffer_append(list, text.data, text.size))
        ensure_unreachable();
}

static struct slice expire_pop(struct reader *list)
{
    return read_slice(list, read_u16(list));
}

/* A file's own time is that of the entry peer, whose clock may have been behind. The time of its
 * row may be far ahead after a clock error, and then says nothing. */
static uint64_t expire_time_of(const struct file_expire *expire, const struct file_info *info)
{
    return info->written_ms > info->modified_ms &&
                   info->written_ms < file_now_ms(&expire->base) + AHEAD_MS
               ? info->written_ms
               : info->modified_ms;
}

static bool expire_is_due(const struct file_expire *expire, const struct file_subject *subject)
{
    return file_rules_expire(expire->rules, &expire->base, subject);
}

/* --- the current version */

static bool expire_may_end(const struct file_expire *expire, const struct file_info *info,
                           const struct slice *tags)
{
    return expire_is_due(expire, &(struct file_subject){.kind = SUBJECT_CURRENT,
                                                        .since_ms = expire_time_of(expire, info),
                                                        .size = info->size,
                                                        .tags = tags});
}

static bool expire_object_deleted(struct file_expire *expire)
{
    const struct file_write *write = &expire->removal.write;

    expire->deleted += write->base.outcome == FILE_OK;
    if (write->base.outcome != FILE_OK || !write->version.has_removed)
        return expire_next_key(expire);
    (void)expire_new_write(expire); /* versioning is suspended: erase the null version */
    expire->removal.only_tidies = true;
    file_remove_start(&expire->removal);
    return expire_run(expire, &expire->removal.write.base, expire_next_key);
}

static bool expire_object_read(struct file_expire *expire)
{
    const struct file_read *read = &expire->read;
    struct slice tags =
        file_attribute(read->base.outcome == FILE_OK ? read->attributes : SLICE_NONE, FILE_TAGS);
    struct file_write *write;

    if (read->base.outcome != FILE_OK || !expire_may_end(expire, &read->info, &tags))
        return expire_next_key(expire);
    write = expire_new_write(expire);
    write->condition =
        (struct file_condition){.match = slice_text("*"), .revision = read->info.revision};
    write->version =
        file_version_make(&expire->versioning, file_now_ms(&expire->base), &expire->prng);
    file_delete(write);
    return expire_run(expire, &write->base, expire_object_deleted);
}

static bool expire_object(struct file_expire *expire)
{
    file_read_metadata(&expire->read, &expire->base, &(struct file_version){0});
    return expire_run(expire, &expire->read.base, expire_object_read);
}

/* --- the versions of a key. `index` counts down to the current one. */

/* A version has been noncurrent since the next one was written. If the current value is not a
 * version, for example because it has expired, that value counts as the next one. */
static bool expire_version_is_due(const struct file_expire *expire, const struct slice *tags)
{
    const struct file_entry *current = file_entries(&expire->entries);
    const struct file_entry *entry = current + expire->index, *next = entry;

    while (next > current && !(--next)->is_shown)
        ;
    return expire_is_due(
        expire,
        &(struct file_subject){.kind = expire->index > 0 ? SUBJECT_NONCURRENT : SUBJECT_LONE_MARKER,
                               .since_ms = expire_time_of(expire, &next->info),
                               .size = entry->is_marker ? 0 : entry->info.size,
                               .newer = expire->newer - current->is_shown,
                               .tags = entry->is_marker ? &SLICE_NONE : tags});
}

static bool expire_version_removed(struct file_expire *expire)
{
    bool is_removed = expire->removal.write.base.outcome == FILE_OK;

    expire->deleted += is_removed;
    expire->remaining -= is_removed;
    return expire_next_version(expire);
}

static bool expire_remove_version(struct file_expire *expire)
{
    const struct file_entry *entry = file_entries(&expire->entries) + expire->index;
    struct file_remove *removal = &expire->removal;

    (void)expire_new_write(expire);
    memcpy(removal->id, entry->info.version.id, FILE_ID_SIZE);
    removal->revision = entry->id.actor; /* a client may make it current meanwhile */
    file_remove_start(removal);
    return expire_run(expire, &removal->write.base, expire_version_removed);
}

static bool expire_version_read(struct file_expire *expire)
{
    bool is_found = expire->read.base.outcome == FILE_OK;
    struct slice tags = file_attribute(is_found ? expire->read.attributes : SLICE_NONE, FILE_TAGS);

    return is_found && expire_version_is_due(expire, &tags) ? expire_remove_version(expire)
                                                            : expire_next_version(expire);
}

static bool expire_next_version(struct file_expire *expire)
{
    while (expire->index > 0) {
        const struct file_entry *entry = file_entries(&expire->entries) + --expire->index;

        expire->newer -= entry->is_shown;
        if (expire->index == 0 && entry->is_shown && !entry->is_marker)
            return expire_may_end(expire, &entry->info, NULL) ? expire_object(expire)
                                                              : expire_next_key(expire);
        if (!entry->is_shown || (expire->index == 0 && expire->remaining > 1) ||
            !expire_version_is_due(expire, NULL))
            continue;
        if (entry->is_marker)
            return expire_remove_version(expire);
        file_read_metadata(&expire->read, &expire->base, &entry->info.version);
        return expire_run(expire, &expire->read.base, expire_version_read);
    }
    return expire_next_key(expire);
}

static bool expire_history_read(struct flow *flow, const struct result *result)
{
    struct file_expire *expire = (struct file_expire *)flow;

    if (result->status != STATUS_OK) {
        expire_note_failure(expire, result);
        return expire_next_key(expire);
    }
    if (file_history_take(&expire->base, result, &expire->entries))
        return true;
    expire->index = file_entry_count(&expire->entries);
    expire->newer = 0;
    for (size_t i = 0; i < expire->index; i++)
        expire->newer += file_entries(&expire->entries)[i].is_shown;
    expire->remaining = expire->newer;
    return expire_next_version(expire);
}

/* --- the keys with a prefix */

static bool expire_next_key(struct file_expire *expire)
{
    if (reader_left(&expire->pending_left) == 0)
        return expire->is_last_page ? expire_next_prefix(expire) : expire_next_page(expire);
    expire->base.path = expire_pop(&expire->pending_left);
    return expire->reads_history
               ? file_history_read(&expire->base, expire_history_read, &expire->entries)
               : expire_object(expire);
}

static bool expire_listed(struct flow *flow, const struct result *result)
{
    struct file_expire *expire = (struct file_expire *)flow;

    if (result->status != STATUS_OK) {
        expire_note_failure(expire, result);
        return expire_next_bucket(expire);
    }
    expire->pending.size = 0;
    array_each (const struct result_item, item, result->list.items, result->list.item_count) {
        struct file_info info;

        (void)file_info_decode(&item->value, &info);
        expire->base.path = expire->after = file_list_keep(expire->position, item->key);
        if (keyname_is_key(item->key) &&
            (expire->reads_history || expire_may_end(expire, &info, NULL)))
            expire_push(&expire->pending, SLICE_NONE, item->key);
    }
    expire->is_last_page = !result->list.is_truncated || result->list.item_count == 0;
    expire->pending_left = reader_over(buffer_slice(&expire->pending));
    return expire_next_key(expire);
}

/* Takes over the bucket's versioning, and returns whether it is known. */
static bool expire_has_versioning(struct file_expire *expire)
{
    const struct file_flow *found = &expire->versioning.base;
    struct file_rule rule;
    bool has_history_rule = false;

    expire->base.versioned_ms = found->versioned_ms;
    expire->base.is_locked = found->is_locked;
    for (struct reader in = reader_over(expire->rules); file_rule_take(&in, &rule);)
        has_history_rule |= rule.noncurrent_days > 0 || rule.removes_markers || rule.days > 0;
    expire->reads_history =
        has_history_rule && found->versioned_ms != 0 && !expire->versioning.is_protected;
    return found->outcome == FILE_OK &&
           (!found->is_locked || expire->versioning.state == VERSIONING_ENABLED);
}

static bool expire_list(struct file_expire *expire)
{
    struct op *op = &expire->base.flow.op;

    if (!expire_has_versioning(expire))
        return expire_next_bucket(expire);
    file_op(&expire->base, expire_listed, OP_LIST, expire->base.bucket, SLICE_NONE);
    op->at = expire->reads_history ? FILE_ANY_TIME : 0;
    op->list = (struct op_list){.prefix = expire->prefix,
                                .after = expire->after,
                                .limit = PAGE_KEYS,
                                .is_raw = expire->reads_history};
    return true;
}

static bool expire_read_versioning(struct file_expire *expire, expire_stage *then)
{
    struct reader in = reader_over(expire->rules);
    struct file_rule rule;

    file_inherit(&expire->versioning.base, &expire->base);
    expire->versioning.may_erase = file_rule_take(&in, &rule) && rule.may_erase;
    file_versioning_start(&expire->versioning);
    return expire_run(expire, &expire->versioning.base, then);
}

/* A pass may take hours, and must not go on with rules that a client has removed. */
static bool expire_rules_checked(struct flow *flow, const struct result *result)
{
    struct file_expire *expire = (struct file_expire *)flow;

    if (result->status == STATUS_OK && !file_is_absent(result) &&
        result->values[0].revision == expire->revision)
        return expire_read_versioning(expire, expire_list);
    expire->has_failed = true;
    return expire_next_bucket(expire);
}

static bool expire_next_page(struct file_expire *expire)
{
    return file_op(&expire->base, expire_rules_checked, OP_GET, expire->base.bucket,
                   slice_text(FILE_LIFECYCLE_KEY));
}

static bool expire_lists(const struct file_rule *rule)
{
    return (rule->days | rule->date_ms | rule->noncurrent_days) != 0 || rule->removes_markers;
}

/* Every rule is applied to every listed key, so one prefix need not be listed within another. */
static bool expire_is_covered(const struct file_expire *expire, struct slice prefix)
{
    struct file_rule other;

    for (struct reader in = reader_over(expire->rules); file_rule_take(&in, &other);)
        if (expire_lists(&other) && slice_has_prefix(prefix, other.prefix) &&
            (other.prefix.size < prefix.size || in.at < expire->rules_left.at))
            return true;
    return false;
}

static bool expire_next_prefix(struct file_expire *expire)
{
    struct file_rule rule;

    while (file_rule_take(&expire->rules_left, &rule)) {
        if (!expire_lists(&rule) || expire_is_covered(expire, rule.prefix))
            continue;
        expire->prefix = rule.prefix;
        expire->after = slice_text(FILE_RESERVED "\xff");
        return expire_next_page(expire);
    }
    return expire_next_bucket(expire);
}

/* --- multipart uploads */

static void expire_visit_upload(void *context, struct slice path, const uint8_t id[FILE_ID_SIZE])
{
    struct file_expire *expire = context;

    expire->base.path = path;
    if (expire_is_due(expire, &(struct file_subject){.kind = SUBJECT_UPLOAD,
                                                     .since_ms = bytes_load_u64(id) >> 16}))
        expire_push(&expire->pending, slice_of(id, FILE_ID_SIZE), path);
}

static bool expire_upload_aborted(struct file_expire *expire)
{
    expire->deleted += expire->removal.write.base.outcome == FILE_OK;
    return expire_next_upload(expire);
}

static bool expire_next_upload(struct file_expire *expire)
{
    struct slice item = expire_pop(&expire->pending_left);
    struct file_write *write;

    if (item.size == 0)
        return expire_next_prefix(expire);
    expire->base.path = slice_of(item.data + FILE_ID_SIZE, item.size - FILE_ID_SIZE);
    write = expire_new_write(expire);
    memcpy(write->upload, item.data, FILE_ID_SIZE);
    file_upload_abort(write);
    return expire_run(expire, &write->base, expire_upload_aborted);
}

static bool expire_uploads_listed(struct file_expire *expire)
{
    expire->pending_left = reader_over(buffer_slice(&expire->pending));
    return expire_next_upload(expire);
}

/* --- buckets */

static bool expire_claim_op(struct file_expire *expire, flow_step *step, enum op_kind kind)
{
    struct file_flow *base = &expire->base;

    (void)snprintf((char *)base->key, sizeof base->key, "x/%.*s/%llu", (int)base->bucket.size,
                   (const char *)base->bucket.data, (unsigned long long)expire->day);
    return file_op(base, step, kind, files_ns(), slice_text((const char *)base->key));
}

static bool expire_claimed(struct flow *flow, const struct result *result)
{
    struct file_expire *expire = (struct file_expire *)flow;
    struct file_list *uploads = &expire->uploads;

    if (result->status != STATUS_OK && result->status != STATUS_PRECONDITION)
        expire_note_failure(expire, result);
    if (result->status != STATUS_OK)
        return expire_next_bucket(expire);
    file_flow_close(&uploads->base);
    *uploads = (struct file_list){
        .limit = UINT32_MAX, .visit_upload = expire_visit_upload, .context = expire};
    file_inherit(&uploads->base, &expire->base);
    expire->pending.size = 0;
    file_list_uploads(uploads);
    return expire_run(expire, &uploads->base, expire_uploads_listed);
}

static bool expire_rules_read(struct flow *flow, const struct result *result)
{
    struct file_expire *expire = (struct file_expire *)flow;
    struct file_flow *base = &expire->base;

    if (result->status != STATUS_OK && !file_is_absent(result))
        (void)file_fail(base, result);
    if (result->status != STATUS_OK || file_is_absent(result))
        return expire_next_bucket(expire);
    expire->revision = result->values[0].revision;
    expire->rules = file_keep(&expire->setting, result->values[0].body);
    (void)text_split(&expire->rules, 0);
    expire->rules_left = reader_over(expire->rules);
    expire->day = file_now_ms(base) / base->config.day_ms;
    expire_claim_op(expire, expire_claimed, OP_PUT);
    flow->op.condition = CONDITION_ABSENT;
    flow->op.kv.ttl_ms = base->config.day_ms + TTL_MIN_MS;
    return true;
}

static bool expire_released(struct flow *flow, const struct result *result)
{
    (void)result; /* otherwise the bucket waits until the next day */
    return expire_next_bucket((struct file_expire *)flow);
}

/* After a failure, the claim is released, so that a later pass tries again. */
static bool expire_next_bucket(struct file_expire *expire)
{
    struct file_flow *base = &expire->base;

    if (expire->has_failed) {
        expire->has_failed = false;
        return expire_claim_op(expire, expire_released, OP_DELETE);
    }
    base->bucket = expire_pop(&expire->buckets_left);
    return base->bucket.size > 0 &&
           file_op(base, expire_rules_read, OP_GET, base->bucket, slice_text(FILE_LIFECYCLE_KEY));
}

static bool expire_buckets_listed(struct flow *flow, const struct result *result)
{
    struct file_expire *expire = (struct file_expire *)flow;

    if (result->status != STATUS_OK)
        return file_fail(&expire->base, result);
    array_each (const struct result_space, space, result->spaces.items, result->spaces.count)
        if (space->full.conflict == CONFLICT_STRONG && space->name.data[0] != '_')
            expire_push(&expire->buckets, SLICE_NONE, space->name);
    expire->buckets_left = reader_over(buffer_slice(&expire->buckets));
    return expire_next_bucket(expire);
}

void file_expire_start(struct file_expire *expire)
{
    file_flow_begin(&expire->base);
    expire->buckets.max = expire->setting.max = expire->pending.max = SIZE_MAX;
    file_op(&expire->base, expire_buckets_listed, OP_SPACE_LIST, SLICE_NONE, SLICE_NONE);
}
