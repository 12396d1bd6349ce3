/* file_remove.c: deletes one version of a file for good (docs/internals/files.md#versions).
 *
 *   read the fence --> read the entries --current--> write the next version again --> (start)
 *                             |
 *                       erase entries, oldest first --> change the fence --> (start)
 *
 * Another client may be making this version current while it is erased. That client's transaction
 * requires an unchanged fence, so it either fails or is seen by the second pass. */

#include "files_impl.h"

#define PASSES_MAX 100u /* each further pass means that another client has succeeded */

static bool remove_pass(struct file_remove *removal);
static bool remove_erase(struct file_remove *removal);

void file_remove_close(struct file_remove *removal)
{
    buffer_close(&removal->entries);
    buffer_close(&removal->doomed);
    file_lock_close(&removal->lock);
    file_write_close(&removal->write);
}

/* The lock key is only garbage now, so a failure to purge it is not reported. */
static bool remove_finish(struct file_remove *removal)
{
    struct file_flow *base = &removal->write.base;

    base->outcome = FILE_OK;
    return removal->lock.revision != 0 &&
           file_op(base, NULL, OP_PURGE, base->bucket, lock_key(base->key, base, removal->id));
}

/* --- erasing. `doomed` has the ids of the entries, the oldest first. */

static bool remove_fenced(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;

    removal->is_fenced = true;
    return result->status == STATUS_OK ? remove_pass(removal)
                                       : file_fail(&removal->write.base, result);
}

static bool remove_erased(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;

    if (file_retries(&removal->write.base, result))
        return true;
    if (result->status != STATUS_OK)
        return file_fail(&removal->write.base, result);
    removal->left--;
    return remove_erase(removal);
}

static bool remove_recorded(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;
    struct file_flow *base = &removal->write.base;

    if (result && result->status != STATUS_OK)
        return file_fail(base, result);
    file_op(base, remove_erased, OP_PURGE, base->bucket, base->path);
    flow->op.purge.version = file_entries(&removal->entries)[removal->left - 1].id;
    return true;
}

/* The record comes first, because nothing else lists the chunks afterwards. */
static bool remove_manifest_read(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;
    struct file_flow *base = &removal->write.base;
    struct manifest content;
    struct file_info info;
    enum file_outcome found = file_decode(result, &info, &content);

    if (found == FILE_FAILED)
        return file_fail(base, result);
    if (found != FILE_OK || content.extents.size == 0)
        return remove_recorded(flow, NULL);
    content.path = base->path;
    content.attributes = buffer_slice(&removal->doomed);
    return file_record_put(base, remove_recorded,
                           record_key(base->key, base->bucket, RECORD_ERASED, content.extents.data),
                           &content);
}

static bool remove_erase(struct file_remove *removal)
{
    const struct file_entry *entries = file_entries(&removal->entries);
    struct file_flow *base = &removal->write.base;

    while (removal->left > 0 && !entries[removal->left - 1].is_removed)
        removal->left--;
    if (removal->left > 0 && entries[removal->left - 1].info.is_chunked)
        return file_get(base, remove_manifest_read,
                        &(struct file_past){.version = entries[removal->left - 1].id});
    if (removal->left > 0)
        return remove_recorded(&base->flow, NULL);
    if (removal->only_tidies || removal->is_fenced)
        return remove_finish(removal);
    file_op(base, remove_fenced, OP_PUT, files_ns(), fence_key(base->key, base, NULL));
    base->flow.op.kv.ttl_ms = FENCE_MS;
    return true;
}

/* Erases the entries that a later one has removed, and those of the version if it is `shown`. */
static bool remove_doom(struct file_remove *removal, bool is_shown)
{
    struct file_entry *entries = file_entries(&removal->entries);

    removal->left = file_entry_count(&removal->entries);
    removal->doomed.size = 0;
    for (size_t i = removal->left; i-- > 0;) {
        uint8_t id[2 * sizeof(uint64_t)];

        entries[i].is_removed |=
            is_shown && memcmp(entries[i].info.version.id, removal->id, FILE_ID_SIZE) == 0;
        bytes_store_u64(id, entries[i].id.actor);
        bytes_store_u64(id + 8, entries[i].id.stamp);
        if (entries[i].is_removed && entries[i].info.is_chunked &&
            !buffer_append(&removal->doomed, id, sizeof id))
            ensure_unreachable();
    }
    removal->is_fenced &= !is_shown;
    return remove_erase(removal);
}

/* --- replacing the current version */

/* Runs the steps of the write. It fails if the key, the fence or the next version has changed. */
static bool remove_replaced(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;
    enum file_outcome outcome;

    if (!result || (removal->write_step && (flow->step = removal->write_step)(flow, result))) {
        removal->write_step = flow->step;
        flow->step = remove_replaced;
        return true;
    }
    outcome = removal->write.base.outcome;
    removal->only_tidies = outcome == FILE_OK;
    if (outcome == FILE_CHUNK_GONE && removal->damaged == removal->write.past.version.actor)
        return false;
    if (outcome == FILE_CHUNK_GONE)
        removal->damaged = removal->write.past.version.actor; /* or it has just been deleted */
    return (outcome == FILE_OK || outcome == FILE_PRECONDITION || outcome == FILE_MISSING ||
            outcome == FILE_CHUNK_GONE) &&
           remove_pass(removal);
}

static bool remove_replace(struct file_remove *removal)
{
    struct file_entry *entries = file_entries(&removal->entries), *next;
    struct file_write *write = &removal->write;
    size_t index;

    entries[0].is_shown = false;
    index = file_history_find(&removal->entries, NULL);
    next = index < file_entry_count(&removal->entries) ? &entries[index] : NULL;
    write->pinned = entries[0].id.actor;
    write->info = next ? next->info : (struct file_info){.version.is_void = true};
    write->version = write->info.version;
    write->version.has_removed = true;
    memcpy(write->version.removed, removal->id, FILE_ID_SIZE);
    write->reserved = 0;
    if (next && !next->is_marker) {
        write->past.version = next->id;
        bytes_store_u64(write->id, bytes_load_u64(write->id) + 1); /* no id is used twice */
        file_revert(write);
    } else {
        file_delete(write);
    }
    return remove_replaced(&write->base.flow, NULL);
}

/* --- one pass */

static bool remove_listed(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;
    struct file_flow *base = &removal->write.base;
    const struct file_entry *entry;
    size_t index;

    if (result->status != STATUS_OK)
        return file_fail(base, result);
    if (file_history_take(base, result, &removal->entries))
        return true;
    if (removal->entries.size == 0)
        return remove_finish(removal);
    index = file_history_find(&removal->entries, removal->id);
    if (removal->only_tidies || index == file_entry_count(&removal->entries))
        return remove_doom(removal, false);
    entry = &file_entries(&removal->entries)[index];
    if ((removal->revision != 0 && removal->revision != entry->id.actor) ||
        file_condition_check(&removal->condition, entry->is_marker ? NULL : &entry->info) !=
            FILE_OK)
        return file_finish(base, FILE_PRECONDITION);
    removal->was_marker = entry->is_marker;
    return entry->is_current ? remove_replace(removal) : remove_doom(removal, true);
}

static bool remove_fence_read(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;
    struct file_write *write = &removal->write;

    if (result->status != STATUS_OK && !file_is_absent(result))
        return file_fail(&write->base, result);
    write->fenced = file_is_absent(result) ? 0 : result->values[0].revision;
    write->fence_read = flow->elapsed;
    return file_history_read(&write->base, remove_listed, &removal->entries);
}

static bool remove_pass(struct file_remove *removal)
{
    struct file_flow *base = &removal->write.base;

    file_flow_begin(base);
    if (++removal->passes > PASSES_MAX)
        return file_fail_with(base, STATUS_OVERLOAD);
    if (removal->only_tidies)
        return file_history_read(base, remove_listed, &removal->entries);
    return file_op(base, remove_fence_read, OP_GET, files_ns(), fence_key(base->key, base, NULL));
}

/* A delete marker has no lock. If there is no such version, none that appears may be deleted. */
static bool remove_condemned(struct flow *flow, const struct result *result)
{
    struct file_remove *removal = (struct file_remove *)flow;
    struct file_flow *base = &removal->write.base, *lock = &removal->lock.base;

    if (file_delegate(base, lock, result, remove_condemned))
        return true;
    base->error = lock->error;
    removal->only_tidies = lock->outcome == FILE_NO_VERSION;
    return lock->outcome == FILE_OK || removal->only_tidies || removal->lock.read.is_marker
               ? remove_pass(removal)
               : file_finish(base, lock->outcome);
}

void file_remove_start(struct file_remove *removal)
{
    struct file_lock *lock = &removal->lock;

    removal->doomed.max = SIZE_MAX;
    removal->passes = 0;
    removal->is_fenced = removal->was_marker = false;
    lock->revision = 0;
    if (!removal->write.base.is_locked || removal->only_tidies) {
        remove_pass(removal);
        return;
    }
    file_inherit(&lock->base, &removal->write.base);
    lock->action = LOCK_CONDEMN;
    lock->version.has_id = true;
    memcpy(lock->version.id, removal->id, FILE_ID_SIZE);
    file_lock_start(lock);
    (void)remove_condemned(&removal->write.base.flow, NULL);
}
