/* consul_kv.c: /v1/kv over one namespace. In a strong namespace, a key's index is the millisecond
 * of its ballot and the number of the version in that ballot: it rises with every write and fits a
 * double. Elsewhere it is the time of the write and a part of its entity tag.
 *
 *   GET ?index=N    read --> it is N --> wait for another etag --> read, answer
 *                       '--> it is not: answer
 *   PUT ?cas=N      read --> it is N --> write If-Match: etag --> true, or false
 *                       '--> it is not: false
 *   DELETE ?recurse lock the prefix --> delete its keys --> release the lock
 *
 * Outside a strong namespace, CONDITION_EXCLUSIVE makes the condition of the write atomic. */
#include "consul_impl.h"

#define REVISION_LOW_BITS 16u /* of a revision, below the millisecond of its ballot */
#define INDEX_MISSING 1u      /* of a key that does not exist */

static uint64_t kv_index_of(uint64_t ms, uint64_t low)
{
    return ms << CONSUL_INDEX_BITS | (low & CONSUL_INDEX_MASK);
}

uint64_t consul_kv_index(const struct result_value *value)
{
    return value->revision ? kv_index_of(value->revision >> REVISION_LOW_BITS, value->revision)
                           : kv_index_of(value->modified_ms, value->etag);
}

/* Returns the CreateIndex. A restore may give a key a lower ModifyIndex than it first had. */
static uint64_t kv_create_index(const struct result_value *value)
{
    uint64_t index = consul_kv_index(value);
    struct slice meta = value->meta, field;
    unsigned tag;

    while (edge_meta_next(&meta, &tag, &field)) {
        if (tag == META_CREATED && field.size == sizeof(uint64_t)) {
            uint64_t first = bytes_load_u64(field.data);

            first = kv_index_of(first >> REVISION_LOW_BITS, first);
            return first != 0 && first < index ? first : index;
        }
    }
    return index;
}

/* The value a client is shown; NULL: there is none, or the key holds something else. */
static const struct result_value *kv_value(const struct result *result)
{
    bool is_there = result->status == STATUS_OK && result->value_count > 0 &&
                    !result->values[0].is_tombstone && !(result->types & ~(1u << TYPE_VALUE));

    return is_there ? &result->values[0] : NULL;
}

static uint64_t kv_index(const struct result *result)
{
    const struct result_value *value = kv_value(result);

    return value ? consul_kv_index(value) : INDEX_MISSING;
}

/* --- reading */

static bool kv_read_again(struct flow *flow, const struct result *result)
{
    struct http_slot *slot = flow->context;
    struct consul_ask *ask = consul_ask_of(slot);
    struct op wait = ask->keys.read;
    const struct result_value *value = kv_value(result);
    bool is_read = result->status == STATUS_OK || result->status == STATUS_MISSING;

    if (ask->keys.turn == TURN_WAIT && (is_read || result->status == STATUS_NOT_MODIFIED)) {
        ask->keys.turn = TURN_LAST;
        return flow_continue(flow, &ask->keys.read);
    }
    if (ask->keys.turn != TURN_READ || !is_read || ask->index != kv_index(result))
        return false;
    ask->keys.turn = TURN_WAIT;
    wait.wait_ms = ask->wait_ms;
    if (value) {
        wait.condition = CONDITION_NONE_MATCH;
        wait.etags[wait.etag_count++] = value->etag;
    }
    return flow_continue(flow, &wait);
}

/* Reads query and key, which may be empty. NULL: call->fault. */
static struct consul_ask *kv_begin(struct edge_call *call, enum op_kind kind)
{
    struct consul_ask *ask = consul_ask_read(call);
    struct slice key = SLICE_NONE, ns = edge_consul_ns(call->edge);

    if (!ask || (call->parts[0].size > 0 && !edge_path_key(call, call->parts[0], &key)))
        return NULL;
    if (key.size == 0 &&
        (kind == OP_PUT || !(ask->is_recursive || (ask->is_keys && kind == OP_GET)))) {
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST, "Missing key name");
        return NULL;
    }
    if (ns.size == 0) {
        (void)edge_call_fault(call, PROBLEM_NOT_READY, "the peer has not joined its cluster yet");
        return NULL;
    }
    if (kind == OP_PUT && !edge_key_check(call->fault, key))
        return NULL; /* listings could not show its name */
    /* The core ends a wait up to 1/16 early, but Consul never does. */
    ask->wait_ms += (ask->wait_ms + 14) / 15;
    ask->keys.read = (struct op){.kind = kind, .ns = ns, .key = key};
    call->slot->kind = kind;
    return ask;
}

enum edge_verdict consul_kv_get(struct edge_call *call)
{
    struct consul_ask *ask = kv_begin(call, OP_GET);

    if (!ask)
        return VERDICT_FAULT;
    call->slot->is_stream = ask->index > 0; /* nothing is read behind it meanwhile */
    if (ask->is_keys || ask->is_recursive)
        return consul_list(call, ask->keys.read.key);
    ask->keys.read.kv.is_fresh = true;
    ask->keys.read.consistency =
        ask->is_stale && !ask->is_consistent ? CONSISTENCY_ONE : CONSISTENCY_DEFAULT;
    *call->op = ask->keys.read;
    return ask->index > 0 ? edge_call_steps(call, &ask->keys.flow, kv_read_again) : VERDICT_OP;
}

json_t *consul_kv_row(struct slice key, const struct result_value *value)
{
    json_t *row = json_object();
    struct buffer code;
    struct edge_out out;

    buffer_init(&code, EDGE_REPLY_MAX);
    edge_out_begin(&out, &code, value->body.size / 3 * 4 + 4);
    edge_put_base64_padded(&out, value->body);
    edge_json_put(row, "LockIndex", json_integer(0));
    edge_json_put(row, "Key", edge_json_name(key));
    edge_json_put(row, "Flags", json_integer(0));
    edge_json_put(row, "Value",
                  edge_out_end(&out, 0) && code.size > 0
                      ? edge_json_text(slice_of(code.data, code.size))
                      : json_null());
    edge_json_put(row, "CreateIndex", edge_json_number(kv_create_index(value)));
    edge_json_put(row, "ModifyIndex", edge_json_number(consul_kv_index(value)));
    buffer_close(&code);
    return row;
}

/* Clients tell a missing key by the status, and wait for it by the index. */
void consul_kv_missing(struct edge_answer *answer, uint64_t index)
{
    consul_reply_head(answer, 404, index);
    edge_answer_body(answer, SLICE_NONE);
}

static void kv_mismatch(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;

    edge_fault_set(&fault, PROBLEM_TYPE_MISMATCH, "the key holds a counter, set or other type",
                   NULL);
    edge_fault_hint(&fault, "read or change this key through /v1/crdt/ in Gossamer's own API",
                    NULL);
    edge_answer_fault(answer, &fault, result);
}

void consul_kv_read(struct edge_answer *answer, const struct result *result)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);
    const struct result_value *value = kv_value(result);
    json_t *body;

    if (ask->is_keys || ask->is_recursive) {
        consul_list_reply(answer, result);
    } else if (value && ask->is_raw) {
        consul_reply_head(answer, 200, consul_kv_index(value));
        EDGE_PUT(&answer->out, "Content-Type: text/plain; charset=utf-8\r\n");
        edge_answer_document(answer, value->body);
    } else if (value) {
        body = json_array();
        (void)json_array_append_new(body, consul_kv_row(ask->keys.read.key, value));
        consul_reply(answer, consul_kv_index(value), body);
    } else if (result->status == STATUS_MISSING ||
               (result->value_count > 0 && result->values[0].is_tombstone)) {
        consul_kv_missing(answer, INDEX_MISSING);
    } else if (result->status == STATUS_OK || result->status == STATUS_TYPE) {
        kv_mismatch(answer, result);
    } else {
        (void)consul_has_failed(answer, result);
    }
}

/* --- writing */

/* The key was read: it is written now, if it is as the client thinks. */
static bool kv_write_again(struct flow *flow, const struct result *result)
{
    struct http_slot *slot = flow->context;
    struct consul_ask *ask = consul_ask_of(slot);
    const struct result_value *value = kv_value(result);
    struct op op = ask->keys.read;

    flow->step = NULL;
    if (!value || consul_kv_index(value) != ask->cas)
        return false;
    op.condition |= CONDITION_MATCH;
    op.etags[op.etag_count++] = value->etag;
    op.kv.body = slice_of(slot->base.body.data, slot->base.body.size);
    return flow_continue(flow, &op);
}

/* The op that writes; with a condition on what is there, a question goes before it. */
static enum edge_verdict kv_write(struct edge_call *call, struct consul_ask *ask)
{
    if (ask->has_cas && !edge_is_strong(call->edge, ask->keys.read.ns))
        ask->keys.read.condition = CONDITION_EXCLUSIVE;
    *call->op = ask->keys.read;
    if (ask->has_cas && ask->cas == 0) {
        call->op->condition |= CONDITION_ABSENT;
    } else if (ask->has_cas) {
        call->op->kind = OP_GET;
        call->op->condition = 0;
        call->op->kv.meta = SLICE_NONE;
        call->op->kv.is_fresh = true;
        return edge_call_steps(call, &ask->keys.flow, kv_write_again);
    } else if (call->op->kind == OP_DELETE) {
        edge_protect_locks(call->op);
    }
    return VERDICT_OP;
}

enum edge_verdict consul_kv_put(struct edge_call *call)
{
    static const uint8_t created[3 + 8] = {META_CREATED, 0, 8};
    struct consul_ask *ask = kv_begin(call, OP_PUT);

    if (!ask)
        return VERDICT_FAULT;
    if (ask->has_lock || ask->flags > 0)
        return edge_call_fault(call, PROBLEM_NOT_IMPLEMENTED,
                               "sessions, locks and key flags are not supported");
    ask->keys.read.kv.meta = slice_of(created, sizeof created);
    return kv_write(call, ask);
}

enum edge_verdict consul_kv_body(struct edge_call *call, struct slice body)
{
    call->op->kv.body = body;
    if (call->slot->flow && !buffer_append(&call->slot->base.body, body.data, body.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    return VERDICT_OP;
}

static bool kv_delete_tree(struct flow *flow, const struct result *result)
{
    const struct op *tree = &consul_ask_of(flow->context)->keys.read;
    struct op op = consul_lock(tree->ns, tree->key, flow->op.lock);

    if (flow->op.kind == OP_ERASE)
        return result->status == STATUS_OK && op.lock != 0 && flow_continue(flow, &op);
    if (op.lock != 0 || consul_lock_has_failed(result))
        return false;
    op = (struct op){.kind = OP_ERASE,
                     .awaits_job = true, /* its end is what counts */
                     .lock = result->status == STATUS_OK ? result->lock : 0,
                     .ns = tree->ns,
                     .erase.prefix = tree->key};
    return flow_continue(flow, &op);
}

enum edge_verdict consul_kv_delete(struct edge_call *call)
{
    struct consul_ask *ask = kv_begin(call, OP_DELETE);

    if (!ask)
        return VERDICT_FAULT;
    if (!ask->is_recursive)
        return kv_write(call, ask);
    if (ask->has_cas)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "Conflicting flags: recurse and cas");
    *call->op = consul_lock(ask->keys.read.ns, ask->keys.read.key, 0);
    call->slot->kind = OP_ERASE;
    return edge_call_steps(call, &ask->keys.flow, kv_delete_tree);
}

/* Replies "false" if the condition failed. As in Consul, deleting an absent key succeeds. */
void consul_kv_written(struct edge_answer *answer, const struct result *result)
{
    bool is_other = result->status == STATUS_PRECONDITION ||
                    (result->kind == OP_GET &&
                     (result->status == STATUS_OK || result->status == STATUS_MISSING));
    bool is_absent = result->status == STATUS_MISSING ||
                     (result->value_count > 0 && result->values[0].is_tombstone);
    const struct op *write = &consul_ask_of(answer->slot)->keys.read;
    bool is_deleted = is_absent && write->kind == OP_DELETE;

    if (is_other || result->status == STATUS_OK || result->status == STATUS_MISSING)
        edge_answer_text(answer, 200, "application/json",
                         slice_text(is_other && !is_deleted ? "false\n" : "true\n"));
    else if (result->status == STATUS_TYPE)
        kv_mismatch(answer, result);
    else
        (void)consul_has_failed(answer, result);
}
