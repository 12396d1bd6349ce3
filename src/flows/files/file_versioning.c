/* file_versioning.c: reads and changes whether a bucket has versioning. That needs the namespace's
 * history, and the key FILE_VERSIONING_KEY:
 *
 *   state u8 | versioned_ms u64, or 0 for the time of this value | [is_operators u8]
 *
 * That time comes from the same clock as the times of the files. A history is the operator's
 * unless enabling versioning has turned it on, and the operator has not set it since. */
#include "files_impl.h"

static bool versioning_read_key(struct file_versioning *versioning, flow_step *step)
{
    struct file_flow *base = &versioning->base;

    return file_op(base, step, OP_GET, base->bucket, slice_text(FILE_VERSIONING_KEY));
}

/* Takes the state from the key. Without a history, nothing of it applies. */
static bool versioning_found(struct flow *flow, const struct result *result)
{
    struct file_versioning *versioning = (struct file_versioning *)flow;
    struct reader in;

    if (file_is_absent(result))
        return false;
    if (result->status != STATUS_OK)
        return file_fail(&versioning->base, result);
    versioning->revision = result->values[0].revision;
    in = reader_over(result->values[0].body);
    versioning->state = read_u8(&in) == VERSIONING_ENABLED && versioning->has_history
                            ? VERSIONING_ENABLED
                            : VERSIONING_SUSPENDED;
    (void)read_u64(&in);
    versioning->is_operators = read_u8(&in) != 0;
    versioning->is_protected &= versioning->is_operators || !versioning->is_forever;
    if (versioning->has_history)
        versioning->base.versioned_ms =
            file_versioning_since(result->values[0].body, result->values[0].modified_ms);
    return false;
}

struct file_version file_version_make(const struct file_versioning *versioning, uint64_t wall_ms,
                                      struct prng *prng)
{
    struct file_version version = {.has_id = versioning->base.versioned_ms != 0};

    if (version.has_id && (versioning->state == VERSIONING_ENABLED || versioning->is_protected))
        file_id_make(version.id, wall_ms, prng);
    else
        version.has_removed = version.has_id; /* it replaces the null version */
    return version;
}

uint64_t file_versioning_since(struct slice value, uint64_t modified_ms)
{
    uint64_t since_ms = value.size >= 9 ? bytes_load_u64(value.data + 1) : 0;

    return since_ms ? since_ms : modified_ms;
}

void file_versioning_pin(uint8_t *value, size_t size, uint64_t since_ms)
{
    if (size >= 9)
        bytes_store_u64(value + 1, file_versioning_since(slice_of(value, size), since_ms));
}

/* --- changing */

static void versioning_keep_forever(struct file_flow *base, flow_step *step)
{
    file_op(base, step, OP_SPACE_PUT, base->bucket, SLICE_NONE);
    base->flow.op.space =
        (struct op_space){.is_patch = true, .has_history = true, .history_ms = HISTORY_FOREVER_MS};
    base->flow.op.condition = CONDITION_EXISTS; /* the bucket may be deleted meanwhile */
}

static bool versioning_stored(struct flow *flow, const struct result *result)
{
    struct file_versioning *versioning = (struct file_versioning *)flow;
    struct file_flow *base = &versioning->base;

    if (result->status != STATUS_OK)
        return file_fail(base, result);
    if (!versioning->wants_lock || flow->op.kind == OP_SPACE_PUT)
        return false;
    versioning_keep_forever(base, versioning_stored);
    flow->op.space.locks_objects = true;
    return true;
}

static bool versioning_store(struct flow *flow, const struct result *result)
{
    struct file_versioning *versioning = (struct file_versioning *)flow;
    struct file_flow *base = &versioning->base;
    uint8_t value[10] = {(uint8_t)versioning->wanted};

    if (result->kind == OP_GET)
        (void)versioning_found(flow, result);
    else if (result->status != STATUS_OK)
        file_fail(base, result);
    if (base->outcome != FILE_OK)
        return false;
    if (versioning->wanted == VERSIONING_SUSPENDED && versioning->is_protected)
        return file_finish(base, FILE_PROTECTED); /* each write would then erase a version */
    bytes_store_u64(value + 1, base->versioned_ms);
    value[9] = result->kind == OP_GET && (versioning->is_operators || !versioning->has_history);
    file_op(base, versioning_stored, OP_PUT, base->bucket, slice_text(FILE_VERSIONING_KEY));
    flow->op.kv.body = file_keep(&base->request, slice_of(value, sizeof value));
    file_put_permanently(&flow->op);
    return true;
}

/* --- both begin with the settings, which this peer has */

static bool versioning_settings_read(struct flow *flow, const struct result *result)
{
    struct file_versioning *versioning = (struct file_versioning *)flow;
    struct file_flow *base = &versioning->base;
    const struct result_space *space = result->spaces.items;

    if (result->status != STATUS_OK)
        return file_fail(base, result);
    versioning->has_history = space->history_ms > 0;
    base->is_locked = space->has_object_lock;
    versioning->is_forever = space->history_ms == HISTORY_FOREVER_MS;
    versioning->is_operators = true; /* until the key shows otherwise */
    versioning->is_protected = versioning->has_history && !versioning->may_erase;
    if (versioning->wanted == VERSIONING_OFF)
        return (versioning->has_history || versioning->is_exact) &&
               versioning_read_key(versioning, versioning_found);
    if (versioning->wanted == VERSIONING_SUSPENDED || space->since_ms > 0)
        return versioning_read_key(versioning, versioning_store);
    versioning_keep_forever(base, versioning_store);
    flow->op.space.is_history_default = true;
    return true;
}

void file_versioning_start(struct file_versioning *versioning)
{
    struct file_flow *base = &versioning->base;

    file_flow_begin(base);
    versioning->state = VERSIONING_OFF;
    base->versioned_ms = 0;
    file_op(base, versioning_settings_read, OP_SPACE_GET, base->bucket, SLICE_NONE);
}
