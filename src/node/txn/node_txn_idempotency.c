/* node_txn_idempotency.c: commits a transaction with an Idempotency-Key at most once. The
 * transaction gets one more key, named after the Idempotency-Key, which it creates only if that
 * does not exist. A retry finds the result of the first attempt in that key's value. */
#include "field.h"
#include "node_txn_impl.h"
#include "rows.h"

/* The value is: then u8 | hash of the request | struct row_retry */
#define IDEMPOTENCY_VALUE_MAX                                                                      \
    (ROW_RETRY_TXN_AT + ROW_RETRY_SIZE + IDEMPOTENCY_SIZE_MAX + NS_SIZE_MAX)

bool node_txn_is_idempotency(const struct txn_part *part)
{
    return txn_is_record(part->ns);
}

/* Encodes the value of the key into `buffer`, for the branch `else`. */
static struct slice idempotency_value(const struct node *node, const struct op *op,
                                      uint8_t buffer[IDEMPOTENCY_VALUE_MAX])
{
    struct slice request = op->kv.body;
    struct hash16 hash = hash_sip128(node->founding.hash_seed, request.data, request.size);
    struct row_retry retry = {hash_sip128(ROW_RETRY_SEED, request.data, request.size),
                              op->retry_text, op->ns};
    struct writer out = writer_over(buffer, IDEMPOTENCY_VALUE_MAX);

    write_u8(&out, false);
    write_bytes(&out, &hash, sizeof(hash));
    row_retry_write(&out, &retry);
    return writer_done(&out);
}

/* Version 0.1.0 and clusters with cells keep all idempotency keys in `_txn`. A request whose key
 * belongs elsewhere checks and writes it there too, unless that quorum is down and this peer has
 * run for so long that no key from before an upgrade is left. */
static bool idempotency_needs_default(struct node *node, struct slice key)
{
    struct txn_owners owners = node_txn_owners(node, txn_record_namespace(0), key);

    return owners.reachable >= owners.quorum ||
           (node->boot_counter > 1 && node->now - node->started < INSTANT_MS(ROW_RETRY_TTL_MS));
}

struct slice node_txn_with_idempotency(struct node *node, struct node_task *task)
{
    const struct edit_step before = {.kind = EDIT_GET};
    const struct edit_step fresh = {.kind = EDIT_IF_EXISTS, .flags = EDIT_NX};
    struct slice request = task->op.kv.body;
    struct edit_step set = {
        .kind = EDIT_SET, .flags = EDIT_TTL | EDIT_QUIET, .number = ROW_RETRY_TTL_MS};
    SCRATCH uint8_t value[IDEMPOTENCY_VALUE_MAX],
        steps[2][3 * EDIT_STEP_SIZE + IDEMPOTENCY_VALUE_MAX];
    char name[5 + 2 * sizeof(struct hash16)] = "once-"; /* longer than the name of a record */
    struct txn_part part = {.ns = slice_text(TXN_NAMESPACE), .type = UPDATE_EDIT};
    struct writer out;
    uint8_t replicas;

    if (task->op.idempotency.size == 0)
        return request;
    replicas = node_txn_replicas(node, request);
    node_idempotency_name(node, task);
    field_put_hex(task->op.idempotency.data, sizeof(struct hash16), name + 5);
    part.key = slice_of(name, sizeof(name));
    set.text = idempotency_value(node, &task->op, value);
    for (unsigned side = 0; side < 2; side++) {
        value[0] = side == 0;
        out = writer_over(steps[side], sizeof(steps[side]));
        if (side == 0) {
            edit_put(&out, &before);
            edit_put(&out, &fresh);
        }
        edit_put(&out, &set);
        *(side == 0 ? &part.then : &part.other) = writer_done(&out);
    }
    task->op.idempotency = task->op.retry_text = SLICE_NONE; /* it needs no ordinary record */
    out = effects_writer(node->fx, request.size + 2 * txn_part_size(&part) + 1);
    write_slice(&out, request);
    if (replicas == 0 || idempotency_needs_default(node, part.key))
        txn_part_put(&out, &part);
    part.ns = txn_record_namespace(replicas);
    if (replicas > 0)
        txn_part_put(&out, &part);
    return writer_done(&out);
}

enum status node_txn_repeated(struct node *node, struct slice request, struct slice answers,
                              bool *is_then)
{
    struct hash16 hash = hash_sip128(node->founding.hash_seed, request.data, request.size);
    struct reader in = reader_over(answers);
    struct edit_answer first = edit_take_answer(&in);
    struct row_retry retry;

    if (first.kind != ANSWER_TEXT || first.text.size < ROW_RETRY_TXN_AT)
        return STATUS_CORRUPT;
    *is_then = first.text.data[0];
    if (memcmp(first.text.data + 1, &hash, sizeof(hash)) == 0)
        return STATUS_OK;
    /* The key may have been restored from another cluster. */
    hash = hash_sip128(ROW_RETRY_SEED, request.data, request.size);
    return row_retry_read(slice_text(TXN_NAMESPACE), SLICE_NONE, first.text, &retry) &&
                   memcmp(&retry.request, &hash, sizeof(hash)) == 0
               ? STATUS_OK
               : STATUS_MISMATCH;
}
