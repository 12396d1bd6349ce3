/* node_record.c: the row that says what became of an idempotent write (node_idempotency.c): its
 * name beside the key, and its two spellings, a claim and a result. */
#include "node_request_impl.h"
#include "rows.h"

#define RECORD_VERSION 1u
/* In place of is_created: the record ends with the reply to a failed request, not a context. */
#define RECORD_FAILED 2u
/* The field of a record's metadata that holds the object that the write returned. It is not in the
 * body, whose whole rest is a context. */
#define RECORD_VALUE_TAG 19u
#define RECORD_FIELD_SIZE 3u /* bytes of a field's tag and length */

/* Hashes what must be the same in a retry. */
static struct hash16 record_hash(const uint8_t *seed, const struct node_task *task)
{
    const struct op *op = &task->op;
    uint8_t room[2 + 8 + 2 + ROW_NAME_SIZE_MAX + META_SIZE_MAX + sizeof(struct hash16)];
    struct writer out = writer_over(room, sizeof(room));
    struct hash16 body = hash_sip128(seed, op->kv.body.data, op->kv.body.size);
    struct slice name = slice_of(op->key.data, op->key.size + task->coord.path_size);

    write_u8(&out, (uint8_t)op->kind);
    write_u8(&out, op->kv.is_emptied ? 0 : node_op_type_byte(op)); /* as the client sent it */
    write_u64(&out, task->idempotency.has_default_ttl ? 0 : op->kv.ttl_ms);
    write_sized16(&out, name);
    write_slice(&out, op->kv.meta);
    write_bytes(&out, body.bytes, sizeof(body.bytes));
    ensure(!out.is_full);
    return hash_sip128(seed, room, out.size);
}

struct hash16 node_record_body(struct node *node, const struct node_task *task)
{
    return record_hash(node->founding.hash_seed, task);
}

static void record_write_retry(struct node *node, const struct node_task *task, struct writer *out)
{
    const struct op *op = &task->op;
    struct row_retry retry = {.text = op->retry_text};
    struct hash16 name;

    if (retry.text.size == 0)
        return;
    retry.request = record_hash(ROW_RETRY_SEED, task);
    name = node_idempotency_hash(node, op->ns, op->key, retry.text);
    if (!slice_equal(op->idempotency, slice_of(name.bytes, sizeof(name.bytes))))
        retry.scope = slice_of(op->key.data, op->key.size + task->coord.path_size);
    row_retry_write(out, &retry);
}

struct slice node_record_meta(struct node *node, const struct node_task *task, struct slice value)
{
    struct writer out = effects_writer(node->fx, META_SIZE_MAX);

    record_write_retry(node, task, &out);
    if (value.size > 0 && out.size + RECORD_FIELD_SIZE + value.size <= META_SIZE_MAX) {
        write_u8(&out, RECORD_VALUE_TAG);
        write_sized16(&out, value);
    }
    return writer_done(&out);
}

struct slice node_record_value(struct slice meta)
{
    for (struct reader in = reader_over(meta); reader_left(&in) > 0 && !in.is_bad;) {
        uint8_t tag = read_u8(&in);
        struct slice field = read_slice(&in, read_u16(&in));

        if (tag == RECORD_VALUE_TAG && !in.is_bad)
            return field;
    }
    return SLICE_NONE;
}

bool node_record_is_restored(const struct node_task *task, const struct crdt_value *stored)
{
    struct hash16 request = record_hash(ROW_RETRY_SEED, task);
    struct row_retry retry;

    return row_retry_read(task->op.ns, stored->meta, stored->body, &retry) &&
           memcmp(&retry.request, &request, sizeof(request)) == 0;
}

struct slice node_record_row(const struct op *op, uint8_t room[NODE_RECORD_NAME_MAX])
{
    struct writer out = writer_over(room, NODE_RECORD_NAME_MAX);

    write_slice(&out, store_name_key(op->key));
    write_u8(&out, 0);
    write_u8(&out, 0);
    write_u8(&out, 'I');
    write_slice(&out, op->idempotency);
    ensure(!out.is_full);
    return writer_done(&out);
}

void node_record_write(struct writer *out, const struct node_record *value)
{
    bool has_failed = value->result.object.size > 0;

    write_u8(out, RECORD_VERSION);
    write_u8(out, value->is_done);
    write_bytes(out, value->body.bytes, sizeof(value->body.bytes));
    if (!value->is_done) {
        write_u64(out, value->peer);
        write_u64(out, value->boot);
        if (value->dot.stamp > 0) {
            write_u64(out, value->dot.actor);
            write_u64(out, value->dot.stamp);
        }
        return;
    }
    write_u64(out, value->dot.actor);
    write_u64(out, value->dot.stamp);
    write_u64(out, value->result.etag);
    write_u64(out, value->result.expires);
    write_u8(out, has_failed ? RECORD_FAILED : value->result.is_created);
    write_u8(out, value->result.acks);
    write_u8(out, value->result.required);
    write_u8(out, value->result.total);
    write_slice(out, has_failed ? value->result.object : value->result.context);
}

/* Reads what node_record_write wrote. The context or reply is a slice into `bytes`. */
bool node_record_read(struct slice bytes, struct node_record *value)
{
    struct reader in = reader_over(bytes);
    bool is_known = read_u8(&in) == RECORD_VERSION;
    struct slice body, rest;
    uint8_t kind;

    *value = (struct node_record){.is_done = read_u8(&in) == 1};
    body = read_slice(&in, sizeof(value->body.bytes));
    if (!in.is_bad)
        memcpy(value->body.bytes, body.data, sizeof(value->body.bytes));
    if (!value->is_done) {
        value->peer = read_u64(&in);
        value->boot = read_u64(&in);
        if (reader_left(&in) > 0) {
            value->dot.actor = read_u64(&in);
            value->dot.stamp = read_u64(&in);
        }
        return is_known && reader_is_done(&in);
    }
    value->dot.actor = read_u64(&in);
    value->dot.stamp = read_u64(&in);
    value->result.etag = read_u64(&in);
    value->result.expires = read_u64(&in);
    kind = read_u8(&in);
    value->result.is_created = kind == 1;
    value->result.acks = read_u8(&in);
    value->result.required = read_u8(&in);
    value->result.total = read_u8(&in);
    rest = read_slice(&in, reader_left(&in));
    *(kind == RECORD_FAILED ? &value->result.object : &value->result.context) = rest;
    return is_known && !in.is_bad && rest.size <= CONTEXT_SIZE_MAX;
}

/* Keeps a good outcome while its record is written, or while what it shows is read. */
bool node_record_keep(struct node_task *task, const struct node_outcome *outcome)
{
    size_t context = outcome->context.size, session = outcome->session.size;
    struct writer out;

    blob_drop(&task->idempotency.done);
    task->idempotency.done = blob_new(sizeof(*outcome) + context + session + outcome->object.size);
    if (!task->idempotency.done)
        return false;
    out = writer_over(task->idempotency.done->data, task->idempotency.done->size);
    write_bytes(&out, outcome, sizeof(*outcome));
    write_slice(&out, outcome->context);
    write_slice(&out, outcome->session);
    write_slice(&out, outcome->object);
    return true;
}

struct node_outcome *node_record_kept(struct node *node, const struct node_task *task)
{
    struct node_outcome *outcome = effects_alloc(node->fx, sizeof(*outcome));
    const uint8_t *rest = task->idempotency.done->data + sizeof(*outcome);

    ensure(task->idempotency.done);
    memcpy(outcome, task->idempotency.done->data, sizeof(*outcome));
    outcome->context.data = rest;
    outcome->session.data = rest + outcome->context.size;
    outcome->object.data = rest + outcome->context.size + outcome->session.size;
    return outcome;
}

/* Returns whether a request may fail over from a silent owner: applying it twice is harmless, or
 * the second owner finds the record of the first. A condition such as "absent" can become true
 * again after the first attempt, whereas a replaced entity tag never returns. */
bool node_idempotency_may_repeat(const struct op *op)
{
    if (op->idempotency.size > 0 || op->kv.once.stamp > 0)
        return true;
    return node_update_is_repeatable(op) &&
           (!node_ballot_is_needed(op) ||
            ((op->condition & CONDITION_MATCH) && op->etag_count == 1));
}

bool node_record_is_live(const struct node *node, const struct crdt_object *record, uint16_t at)
{
    return crdt_value_is_live(record, &record->values[at],
                              node_clock_keeps_retries(node) ? 0 : node_wall_ms(node));
}

bool node_record_is_done(struct node *node, struct slice row)
{
    struct crdt_object *object = &node->object_c;
    struct node_record record;

    if (crdt_object_decode(row, object) != STATUS_OK)
        return false;
    for (uint16_t i = 0; i < object->value_count; i++)
        if (node_record_is_live(node, object, i) &&
            node_record_read(object->values[i].body, &record) && record.is_done)
            return true;
    return false;
}

/* Tells whether carrying an operation out twice is carrying it out once. */
bool node_update_is_repeatable(const struct op *op)
{
    return op->kind != OP_UPDATE || op->kv.update != UPDATE_COUNTER;
}
