/* file_lock.c: the retention and the legal hold of a version (docs/internals/files.md#object-lock).
 * A version's attributes have the lock with which it was written. A later change goes to its lock
 * key, which overrides them. A deletion first writes the version's fence. Each of these two writes
 * is a transaction that requires the other key to be unchanged, so only one of them succeeds:
 *
 *   read the version --> read its lock key --> [read its fence] --> transaction */
#include "files_impl.h"

#define ATTEMPTS_MAX 20u /* each failure means that another client has succeeded */

struct slice file_retention_put(uint8_t bytes[FILE_RETENTION_SIZE],
                                const struct file_retention *retention)
{
    bytes[0] = (uint8_t)retention->mode;
    bytes[1] = (uint8_t)retention->hold;
    bytes[2] = retention->is_relative;
    bytes_store_u64(bytes + 3, retention->until_ms);
    return slice_of(bytes, FILE_RETENTION_SIZE);
}

struct file_retention file_retention_take(struct slice bytes)
{
    if (bytes.size != FILE_RETENTION_SIZE || bytes.data[0] > RETENTION_COMPLIANCE ||
        bytes.data[1] > HOLD_ON)
        return (struct file_retention){0};
    return (struct file_retention){.mode = (enum file_retention_mode)bytes.data[0],
                                   .hold = (enum file_hold)bytes.data[1],
                                   .is_relative = bytes.data[2] != 0,
                                   .until_ms = bytes_load_u64(bytes.data + 3)};
}

void file_lock_close(struct file_lock *lock)
{
    file_read_close(&lock->read);
    file_flow_close(&lock->base);
}

static bool lock_read_key(struct file_lock *lock);

/* Returns whether the version's retention applies to this client. */
static bool lock_binds(const struct file_lock *lock)
{
    return lock->found.until_ms >= file_now_ms(&lock->base) &&
           (lock->found.mode == RETENTION_COMPLIANCE ||
            (lock->found.mode == RETENTION_GOVERNANCE && !lock->bypasses_governance));
}

static bool lock_committed(struct flow *flow, const struct result *result)
{
    struct file_lock *lock = (struct file_lock *)flow;

    if (result->status != STATUS_OK)
        return file_fail(&lock->base, result);
    if (flow_is_committed(result))
        return false;
    return ++lock->base.attempts < ATTEMPTS_MAX ? lock_read_key(lock)
                                                : file_fail_with(&lock->base, STATUS_OVERLOAD);
}

static bool lock_commit(struct file_lock *lock)
{
    const uint8_t *id = lock->read.info.version.id;
    bool condemns = lock->action == LOCK_CONDEMN;
    uint8_t keys[2][FILE_KEY_SIZE], value[FILE_RETENTION_SIZE];
    const struct change changes[] = {{.ns = lock->base.bucket,
                                      .key = lock_key(keys[0], &lock->base, id),
                                      .condition = lock->revision ? IF_REVISION : IF_ABSENT,
                                      .revision = lock->revision,
                                      .action = condemns ? DO_NOTHING : DO_SET,
                                      .value = file_retention_put(value, &lock->found)},
                                     {.ns = files_ns(),
                                      .key = fence_key(keys[1], &lock->base, id),
                                      .condition = condemns ? IF_ANY : IF_ABSENT,
                                      .action = condemns ? DO_SET : DO_NOTHING,
                                      .expires_ms = file_now_ms(&lock->base) + FENCE_MS}};

    return file_txn(&lock->base, lock_committed, changes, 2);
}

static bool lock_fence_read(struct flow *flow, const struct result *result)
{
    struct file_lock *lock = (struct file_lock *)flow;

    if (file_is_absent(result))
        return lock_commit(lock);
    return result->status == STATUS_OK ? file_finish(&lock->base, FILE_EPHEMERAL)
                                       : file_fail(&lock->base, result);
}

/* A retention that binds the client can only be extended. */
static bool lock_change(struct file_lock *lock)
{
    struct file_retention *found = &lock->found, wanted = lock->wanted;
    struct file_flow *base = &lock->base;

    if (lock->read.info.expires_ms != 0)
        return file_finish(base, FILE_EPHEMERAL);
    if (lock->action == LOCK_SET_HOLD) {
        found->hold = wanted.hold;
    } else if (lock_binds(lock) &&
               (wanted.mode != found->mode || wanted.until_ms < found->until_ms)) {
        return file_finish(base, FILE_LOCKED);
    } else {
        found->mode = wanted.mode;
        found->until_ms = wanted.until_ms;
    }
    return file_op(base, lock_fence_read, OP_GET, files_ns(),
                   fence_key(base->key, base, lock->read.info.version.id));
}

static bool lock_key_read(struct flow *flow, const struct result *result)
{
    struct file_lock *lock = (struct file_lock *)flow;

    if (result->status != STATUS_OK && !file_is_absent(result))
        return file_fail(&lock->base, result);
    lock->revision = file_is_absent(result) ? 0 : result->values[0].revision;
    if (lock->revision != 0)
        lock->found = file_retention_take(result->values[0].body);
    else
        lock->found = lock->initial;
    if (lock->action == LOCK_CONDEMN)
        return lock->found.hold == HOLD_ON || lock_binds(lock)
                   ? file_finish(&lock->base, FILE_LOCKED)
                   : lock_commit(lock);
    return lock->action != LOCK_INSPECT && lock_change(lock);
}

static bool lock_read_key(struct file_lock *lock)
{
    struct file_flow *base = &lock->base;

    return file_op(base, lock_key_read, OP_GET, base->bucket,
                   lock_key(base->key, base, lock->read.info.version.id));
}

static bool lock_version_read(struct flow *flow, const struct result *result)
{
    struct file_lock *lock = (struct file_lock *)flow;
    const struct file_read *read = &lock->read;

    if (file_delegate(&lock->base, &lock->read.base, result, lock_version_read))
        return true;
    lock->base.error = read->base.error;
    if (read->base.outcome != FILE_OK)
        return file_finish(&lock->base, read->base.outcome);
    lock->initial = file_retention_take(file_attribute(read->attributes, FILE_RETENTION));
    lock->initial.until_ms += lock->initial.is_relative ? read->info.modified_ms : 0;
    lock->initial.is_relative = false;
    return lock_read_key(lock);
}

void file_lock_start(struct file_lock *lock)
{
    file_flow_begin(&lock->base);
    lock->revision = 0;
    file_read_metadata(&lock->read, &lock->base, &lock->version);
    (void)lock_version_read(&lock->base.flow, NULL);
}
