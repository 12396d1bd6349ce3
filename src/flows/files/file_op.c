/* file_op.c: builds the ops and transactions of the flows, and records how a flow has ended. */
#include "files_impl.h"

#define CHUNK_SIZE (1u << 20)
#define DIGEST_MIN (64u << 10)
#define PART_MIN (5u << 20)
#define LEASE_MS (30u * 60000u) /* the slowest permitted client needs 18 minutes per chunk */
#define MULTIPART_MS (7u * 86400000u)
#define GRACE_MS 120000u
#define DAY_MS 86400000u
#define OP_TIMEOUT_MS 10000u /* a transfer should outlast the failover to another replica */
#define STEPS_MAX 3u         /* of one key of a transaction */
#define NEVER_MS UINT64_C(253402300799000) /* the end of the year 9999 */

void file_flow_begin(struct file_flow *flow)
{
    struct files_config *config = &flow->config;

    config->chunk_size = config->chunk_size ? config->chunk_size : CHUNK_SIZE;
    config->part_min = config->part_min ? config->part_min : PART_MIN;
    config->digest_min = config->digest_min ? config->digest_min : DIGEST_MIN;
    config->lease_ms = config->lease_ms ? config->lease_ms : LEASE_MS;
    config->multipart_ms = config->multipart_ms ? config->multipart_ms : MULTIPART_MS;
    config->grace_ms = config->grace_ms ? config->grace_ms : GRACE_MS;
    config->day_ms = config->day_ms ? config->day_ms : DAY_MS;
    flow->request.max = SIZE_MAX;
    flow->outcome = FILE_OK;
    flow->attempts = 0;
}

void file_flow_close(struct file_flow *flow)
{
    buffer_close(&flow->request);
}

struct slice file_keep(struct buffer *buffer, struct slice bytes)
{
    buffer->size = 0;
    if (!buffer_append(buffer, bytes.data, bytes.size))
        ensure_unreachable();
    return buffer_slice(buffer);
}

/* --- nested flows */

void file_inherit(struct file_flow *inner, const struct file_flow *outer)
{
    inner->config = outer->config;
    inner->bucket = outer->bucket;
    inner->path = outer->path;
    inner->wall_ms = outer->wall_ms;
    inner->versioned_ms = outer->versioned_ms;
    inner->is_locked = outer->is_locked;
    inner->flow.elapsed = outer->flow.elapsed;
}

bool file_delegate(struct file_flow *outer, struct file_flow *inner, const struct result *result,
                   flow_step *step)
{
    if (result && !flow_resume(&inner->flow, result, outer->flow.elapsed))
        return false;
    outer->flow.step = step;
    return flow_continue(&outer->flow, &inner->flow.op);
}

/* --- single ops */

bool file_op(struct file_flow *flow, flow_step *step, enum op_kind kind, struct slice ns,
             struct slice key)
{
    struct op op = {.kind = kind,
                    .consistency = CONSISTENCY_QUORUM,
                    .timeout_ms = OP_TIMEOUT_MS,
                    .sloppy = SLOPPY_NO,
                    .honors_object_lock = flow->is_locked,
                    .ns = ns,
                    .key = key};

    op.kv.needs_strong = kind == OP_PUT; /* the bucket may have been deleted meanwhile */
    flow->flow.step = step;
    return flow_continue(&flow->flow, &op);
}

bool file_get(struct file_flow *flow, flow_step *step, const struct file_past *past)
{
    struct op *op = &flow->flow.op;

    file_op(flow, step, OP_GET, flow->bucket, flow->path);
    op->kv.version = past->version;
    if (past->version.actor != 0 || past->version.stamp != 0)
        op->kv.past = PAST_VERSION;
    else
        op->at = past->at;
    return true;
}

void file_put_permanently(struct op *op)
{
    op->kv.ttl_ms = TTL_MAX_MS;
    op->kv.expires_ms = NEVER_MS;
}

bool file_record_put(struct file_flow *flow, flow_step *step, struct slice key,
                     const struct manifest *record)
{
    file_op(flow, step, OP_PUT, files_ns(), key);
    flow->flow.op.kv.body = manifest_encode(&flow->request, record);
    flow->flow.op.kv.ttl_ms = TTL_MAX_MS;
    return true;
}

bool file_garbage_put(struct op *put, const struct op *deletion, struct slice manifest,
                      uint8_t key[FILE_KEY_SIZE], struct buffer *value)
{
    struct manifest file,
        record = {.path = deletion->key, .attributes = slice_text(RECORD_PENDING)};

    if (!manifest_decode(manifest, &file) || file.extents.size == 0)
        return false;
    record.extents = file.extents;
    *put = (struct op){.kind = OP_PUT,
                       .consistency = CONSISTENCY_QUORUM,
                       .sloppy = SLOPPY_NO,
                       .ns = files_ns(),
                       .key = file_record_key(key, true, deletion->ns, file.extents),
                       .kv = {.body = manifest_encode(value, &record), .ttl_ms = TTL_MAX_MS}};
    return true;
}

bool file_marker_put(struct file_flow *flow, flow_step *step, const uint8_t id[FILE_ID_SIZE])
{
    return file_op(flow, step, OP_PUT, flow->bucket, marker_key(flow->key, id));
}

/* --- results */

bool file_finish(struct file_flow *flow, enum file_outcome outcome)
{
    flow->outcome = outcome;
    return false;
}

bool file_fail(struct file_flow *flow, const struct result *result)
{
    flow->error = (struct result){.kind = result->kind,
                                  .status = result->status,
                                  .outcome = result->outcome,
                                  .is_nslock = result->is_nslock,
                                  .lacks_time = result->lacks_time,
                                  .acks = result->acks,
                                  .required = result->required,
                                  .total = result->total,
                                  .took_ms = result->took_ms,
                                  .since_ms = result->since_ms,
                                  .quota = result->quota,
                                  .quota_used = result->quota_used};
    return file_finish(flow, FILE_FAILED);
}

bool file_fail_with(struct file_flow *flow, enum status status)
{
    return file_fail(
        flow, &(struct result){.kind = OP_PUT, .status = status, .outcome = OUTCOME_NOT_STORED});
}

bool file_retries(struct file_flow *flow, const struct result *result)
{
    enum status status = result->status;
    bool is_transient = status == STATUS_DEADLINE || status == STATUS_UNREACHABLE ||
                        status == STATUS_OVERLOAD || status == STATUS_UNKNOWN_OUTCOME ||
                        status == STATUS_READ_ONLY || status == STATUS_NOT_OWNER;

    if (is_transient && ++flow->attempts < RETRIES_MAX)
        return true;
    flow->attempts = 0;
    return false;
}

bool file_is_absent(const struct result *result)
{
    return result->status == STATUS_MISSING ||
           (result->status == STATUS_OK &&
            (result->value_count == 0 || result->values[0].is_tombstone));
}

/* --- transactions */

/* A record gets the same TTL as in file_record_put, which also dates it (see collect_written_ms).
 */
static uint64_t txn_expiry(const struct file_flow *flow, const struct change *change)
{
    return slice_equal(change->ns, files_ns()) &&
                   slice_has_prefix(change->key, slice_text(RECORD_PREFIX))
               ? flow->wall_ms + flow->flow.elapsed / 1000 + TTL_MAX_MS
               : change->expires_ms;
}

static void txn_put_steps(struct writer *out, const struct change *change, uint64_t expires_ms)
{
    struct edit_step test = {.kind = EDIT_IF_EXISTS,
                             .flags = change->condition == IF_ABSENT ? EDIT_NX : 0};
    struct edit_step meta = {.kind = EDIT_META,
                             .flags = change->may_expire ? 0 : EDIT_EXPIRY,
                             .number = (int64_t)expires_ms,
                             .text = change->meta};

    if (change->condition == IF_REVISION)
        test = (struct edit_step){.kind = EDIT_IF_REVISION, .number = (int64_t)change->revision};
    test.flags |= EDIT_OF_FILE;
    if (change->condition != IF_ANY)
        edit_put(out, &test);
    if (change->action == DO_SET)
        edit_put(out, &(struct edit_step){.kind = EDIT_SET, .text = change->value});
    if (change->action == DO_DELETE) {
        edit_put(out, &(struct edit_step){.kind = EDIT_DELETE});
        meta.flags = EDIT_TOMBSTONE;
    }
    if (change->action == DO_SET || change->action == DO_TOUCH || change->meta.size > 0)
        edit_put(out, &meta);
}

bool file_steps_are_own(struct slice steps)
{
    struct reader in = reader_over(steps);
    struct edit_step first = edit_take(&in);

    return (first.kind == EDIT_IF_EXISTS || first.kind == EDIT_IF_REVISION) &&
           first.flags & EDIT_OF_FILE;
}

bool file_txn(struct file_flow *flow, flow_step *step, const struct change *changes, size_t count)
{
    struct buffer request = {.max = SIZE_MAX}; /* the changes may point into flow->request */
    buffer_auto steps = {.max = SIZE_MAX};

    for (const struct change *change = changes; change < changes + count; change++) {
        struct writer out = buffer_writer(&steps, STEPS_MAX * EDIT_STEP_SIZE + change->meta.size +
                                                      change->value.size);
        struct txn_part part = {.ns = change->ns, .key = change->key, .type = UPDATE_EDIT};

        txn_put_steps(&out, change, txn_expiry(flow, change));
        ensure(!out.is_full);
        part.then = writer_done(&out);
        if (!txn_part_append(&request, &part))
            ensure_unreachable();
    }
    buffer_close(&flow->request);
    flow->request = request;
    file_op(flow, step, OP_UPDATE, changes[0].ns, SLICE_NONE);
    flow->flow.op.kv = (struct op_kv){.update = UPDATE_TXN,
                                      .is_multi_row = true,
                                      .returns_value = true,
                                      .body = buffer_slice(&flow->request)};
    return true;
}

bool file_record_close(struct file_flow *flow, flow_step *step, struct slice key, uint64_t revision,
                       struct slice value)
{
    uint8_t buffer[FILE_KEY_SIZE], id[FILE_ID_SIZE];
    struct change changes[2] = {{.ns = files_ns(),
                                 .key = key,
                                 .condition = revision ? IF_REVISION : IF_PRESENT,
                                 .revision = revision,
                                 .action = DO_DELETE},
                                {.ns = files_ns(), .value = value}};
    enum record_kind kind;
    struct slice bucket;

    if (!record_key_decode(key, &bucket, &kind, id))
        ensure_unreachable();
    changes[1].key =
        record_key(buffer, bucket, kind == RECORD_UPLOAD ? RECORD_GARBAGE : RECORD_CLOSED, id);
    return file_txn(flow, step, changes, 2);
}
