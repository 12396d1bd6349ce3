/* consul_kv.c: /v1/kv over one namespace. In a strong namespace, a key's index is the millisecond
 * of its ballot and the number of the version in that ballot: it rises with every write and fits a
 * double. Elsewhere it is the time of the write and a part of its entity tag.
 *
 *   GET ?index=N    read --> it is N --> wait for another etag --> read, answer
 *                       '--> it is not: answer
 *   PUT ?cas=N      read --> it is N --> write If-Match: etag --> true, or false
 *                       '--> it is not: false
 *   DELETE ?recurse lock the prefix --> list its keys --> delete them --> release the lock
 *
 * If a read finds the key held by a session, that session is checked first (consul_holder.c). In a
 * strong namespace, every write therefore begins with a read. `acquire` and `release` are
 * transactions of one operation (consul_txn.c).
 *
 * Outside a strong namespace, CONDITION_EXCLUSIVE makes the condition of the write atomic. */
#include "consul_impl.h"

static uint64_t kv_index(const struct consul_ask *ask, const struct result *result)
{
    const struct result_value *value = consul_value_of(result);
    bool has_tombstone = result->value_count > 0 && result->values[0].is_tombstone;

    if (value)
        return consul_kv_index(value);
    if (!edge_is_strong(ask->keys.edge, ask->keys.read.ns))
        return CONSUL_INDEX_MISSING;
    return consul_missing_index(ask->index, has_tombstone ? result->values[0].revision : 0);
}

/* Reads the key again after its holder was checked, and continues with `keys->resume`. */
static bool kv_settled(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    (void)result;
    keys->is_settled = true;
    return consul_next(flow, &keys->read, keys->resume);
}

/* Notes the holder of the key that was read. Returns true if it has yet to be checked. */
static bool kv_is_unsettled(struct consul_keys *keys, const struct result *result)
{
    const struct result_value *value = consul_value_of(result);
    bool is_settled = keys->is_settled;

    keys->is_settled = false;
    keys->holders.keys.size = 0;
    return value && consul_holder_note(keys, keys->read.key, value) && !is_settled;
}

/* --- reading */

static flow_step kv_found, kv_waited;

static bool kv_wait(struct flow *flow)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    struct op wait = ask->keys.read;

    wait.wait_ms = consul_wait_ms(flow, ask->keys.holders.keys.size > 0);
    if (ask->keys.etag != 0) {
        wait.condition = CONDITION_NONE_MATCH;
        wait.etags[wait.etag_count++] = ask->keys.etag;
    }
    return consul_next(flow, &wait, kv_waited);
}

static bool kv_polled(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    (void)result;
    return keys->holders.has_ended ? consul_next(flow, &keys->read, kv_found) : kv_wait(flow);
}

static bool kv_waited(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (result->status == STATUS_NOT_MODIFIED && keys->turn != TURN_LAST)
        return consul_holders_check(flow, kv_polled);
    return (consul_is_read(result) || result->status == STATUS_NOT_MODIFIED) &&
           consul_next(flow, &keys->read, kv_found);
}

static bool kv_found(struct flow *flow, const struct result *result)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    const struct result_value *value = consul_value_of(result);

    if (kv_is_unsettled(&ask->keys, result))
        return consul_holders_check(flow, kv_settled);
    if (ask->index == 0 || ask->keys.turn == TURN_LAST || !consul_is_read(result) ||
        ask->index != kv_index(ask, result))
        return false;
    ask->keys.etag = value ? value->etag : 0;
    return kv_wait(flow);
}

/* Reads query and key, which may be empty. NULL: call->fault. */
static struct consul_ask *kv_begin(struct edge_call *call, enum op_kind kind)
{
    struct consul_ask *ask = consul_keys_begin(call);
    struct slice key = SLICE_NONE;

    if (!ask || (call->parts[0].size > 0 && !edge_path_key(call, call->parts[0], &key)))
        return NULL;
    if (key.size == 0 &&
        (kind == OP_PUT || !(ask->is_recursive || (ask->is_keys && kind == OP_GET))))
        return edge_call_null(call, PROBLEM_BAD_REQUEST, "Missing key name");
    if (kind == OP_PUT && !edge_key_check(call->fault, key))
        return NULL; /* listings could not show its name */
    if (kind != OP_GET && !ask->is_recursive &&
        !edge_key_is_writable(call->edge, ask->keys.read.ns, key, call->fault))
        return NULL;
    ask->keys.read.key = key;
    ask->keys.write = (struct op){.kind = kind, .ns = ask->keys.read.ns, .key = key};
    call->slot->kind = kind;
    return ask;
}

enum edge_verdict consul_kv_get(struct edge_call *call)
{
    struct consul_ask *ask = kv_begin(call, OP_GET);

    if (!ask)
        return VERDICT_FAULT;
    call->slot->is_stream = ask->index > 0; /* nothing is read behind it meanwhile */
    ask->keys.holders.is_optional = ask->is_stale && !ask->is_consistent;
    if (ask->is_consistent)
        ask->keys.read.consistency = CONSISTENCY_QUORUM;
    if (ask->is_keys || ask->is_recursive)
        return consul_list(call, ask->keys.read.key);
    if (ask->is_stale && !ask->is_consistent)
        ask->keys.read.consistency = CONSISTENCY_ONE;
    ask->keys.resume = kv_found;
    *call->op = ask->keys.read;
    return edge_call_steps(call, &ask->keys.flow, kv_found);
}

/* Clients tell a missing key by the status, and wait for it by the index. */
void consul_kv_missing(struct edge_answer *answer, uint64_t index)
{
    consul_reply_head(answer, 404, index);
    edge_answer_body(answer, SLICE_NONE);
}

static void kv_mismatch(struct edge_answer *answer, const struct result *result)
{
    edge_answer_problem(
        answer, result, PROBLEM_TYPE_MISMATCH,
        "the key holds a counter, set, large file or other type",
        "read or change this key through /v1/crdt/ or /v1/files/ in Gossamer's own API");
}

static void kv_show(struct edge_answer *answer, struct slice key, const struct result_value *value)
{
    struct consul_entry entry = consul_entry_of(value);
    struct buffer text;
    struct edge_out out;

    buffer_init(&text, EDGE_REPLY_MAX);
    edge_out_begin(&out, &text, value->body.size / 3 * 4 + 256);
    EDGE_PUT(&out, "[");
    consul_entry_put(&out, key, &entry, value->body);
    EDGE_PUT(&out, "]\n");
    consul_reply_head(answer, 200, entry.modified);
    EDGE_PUT(&answer->out, "Content-Type: application/json\r\n");
    edge_answer_buffer(answer, &text, edge_out_end(&out, 0));
}

void consul_kv_read(struct edge_answer *answer, const struct result *result)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);
    const struct result_value *value;

    if (consul_keys_refuse(answer))
        return;
    value = consul_value_of(result);
    if (ask->is_keys || ask->is_recursive) {
        consul_list_reply(answer, result);
    } else if (value && ask->is_raw) {
        consul_reply_head(answer, 200, consul_kv_index(value));
        EDGE_PUT(&answer->out, "Content-Type: text/plain; charset=utf-8\r\n");
        edge_answer_document(answer, value->body);
    } else if (value) {
        kv_show(answer, ask->keys.read.key, value);
    } else if (result->status == STATUS_MISSING ||
               (result->value_count > 0 && result->values[0].is_tombstone)) {
        consul_kv_missing(answer, kv_index(ask, result));
    } else if (result->status == STATUS_OK || result->status == STATUS_TYPE) {
        kv_mismatch(answer, result);
    } else {
        (void)consul_has_failed(answer, result);
    }
}

/* --- writing */

/* The key was read. It is written now, unless it has another index than the client expects. */
static bool kv_write_after(struct flow *flow, const struct result *result)
{
    struct http_slot *slot = flow->context;
    struct consul_ask *ask = consul_ask_of(slot);
    const struct result_value *value = consul_value_of(result);
    struct op op = ask->keys.write;

    if (kv_is_unsettled(&ask->keys, result))
        return consul_holders_check(flow, kv_settled);
    if (!consul_is_read(result) && result->status != STATUS_TYPE)
        return false;
    if (ask->cas != 0) {
        if (!value || consul_kv_index(value) != ask->cas)
            return false;
        op.condition |= CONDITION_MATCH;
        op.etags[op.etag_count++] = value->etag;
    }
    op.kv.body = slice_of(slot->base.body.data, slot->base.body.size);
    return consul_next(flow, &op, NULL);
}

static enum edge_verdict kv_write(struct edge_call *call, struct consul_ask *ask)
{
    struct op *write = &ask->keys.write;
    bool is_strong = edge_is_strong(call->edge, write->ns);

    if (ask->has_cas && !is_strong)
        write->condition = CONDITION_EXCLUSIVE;
    if (ask->has_cas && ask->cas == 0)
        write->condition |= CONDITION_ABSENT;
    if (!is_strong && ask->cas == 0) {
        *call->op = *write;
        return VERDICT_OP;
    }
    ask->keys.resume = kv_write_after;
    *call->op = ask->keys.read;
    return edge_call_steps(call, &ask->keys.flow, kv_write_after);
}

enum edge_verdict consul_kv_put(struct edge_call *call)
{
    struct consul_ask *ask = kv_begin(call, OP_PUT);

    if (!ask)
        return VERDICT_FAULT;
    if (ask->flags.size > 0 && !text_decimal(ask->flags, &ask->keys.flags))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the parameter flags must be a number from 0 to 2^64 - 1");
    if (ask->has_cas + ask->has_acquire + ask->has_release > 1)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "Conflicting flags: use only one of cas, acquire and release");
    if (ask->has_acquire || ask->has_release) {
        *call->op = ask->keys.write; /* for the check of the token; the body starts the flow */
        return consul_needs_strong(call) ? VERDICT_OP : VERDICT_FAULT;
    }
    ask->keys.write.kv.meta =
        consul_entry_meta(&(struct consul_entry){.flags = ask->keys.flags}, false, ask->keys.meta);
    return kv_write(call, ask);
}

enum edge_verdict consul_kv_body(struct edge_call *call, struct slice body)
{
    const struct consul_ask *ask = consul_ask_of(call->slot);

    if (ask->has_acquire || ask->has_release)
        return consul_txn_lock(call, body);
    if (!call->slot->flow)
        call->op->kv.body = body;
    else if (!buffer_append(&call->slot->base.body, body.data, body.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    return VERDICT_OP;
}

static bool kv_tree_erased(struct flow *flow, const struct result *result)
{
    const struct op *tree = &consul_keys_of(flow)->read;
    struct op op = consul_lock(tree->ns, tree->key, tree->lock);

    return result->status == STATUS_OK && op.lock != 0 && consul_next(flow, &op, NULL);
}

static bool kv_tree_erase(struct flow *flow)
{
    const struct op *tree = &consul_keys_of(flow)->read;
    struct op op = {.kind = OP_ERASE,
                    .awaits_job = true, /* its end is what counts */
                    .lock = tree->lock,
                    .ns = tree->ns,
                    .erase.prefix = tree->key};

    return consul_next(flow, &op, kv_tree_erased);
}

static flow_step kv_tree_listed;

static bool kv_tree_page(struct flow *flow)
{
    const struct consul_keys *keys = consul_keys_of(flow);
    struct op op = {.kind = OP_LIST,
                    .lock = keys->read.lock,
                    .ns = keys->read.ns,
                    .list = {.prefix = keys->read.key,
                             .after = slice_of(keys->last, keys->last_size),
                             .limit = LIST_LIMIT_DEFAULT}};

    return consul_next(flow, &op, kv_tree_listed);
}

static bool kv_tree_checked(struct flow *flow, const struct result *result)
{
    const struct consul_keys *keys = consul_keys_of(flow);

    (void)result;
    return keys->last_size > 0 ? kv_tree_page(flow) : kv_tree_erase(flow);
}

/* The keys of ended sessions are released before the deletion, so that their lock delays start. */
static bool kv_tree_listed(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (result->status != STATUS_OK)
        return false;
    keys->last_size = keys->holders.keys.size = 0;
    array_each (const struct result_item, item, result->list.items, result->list.item_count) {
        (void)consul_holder_note(keys, item->key, &item->value);
        if (result->list.is_truncated && item->key.size <= KEY_SIZE_MAX)
            memcpy(keys->last, item->key.data, keys->last_size = item->key.size);
    }
    return consul_holders_check(flow, kv_tree_checked);
}

static bool kv_delete_tree(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (consul_lock_has_failed(result))
        return false;
    keys->read.lock = result->status == STATUS_OK ? result->lock : 0;
    return edge_is_strong(keys->edge, keys->read.ns) ? kv_tree_page(flow) : kv_tree_erase(flow);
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
    const struct consul_keys *keys = &consul_ask_of(answer->slot)->keys;
    bool is_deleted = is_absent && keys->write.kind == OP_DELETE;

    if (keys->txn)
        consul_txn_lock_reply(answer, result);
    else if (consul_keys_refuse(answer))
        return;
    else if (is_other || result->status == STATUS_OK || result->status == STATUS_MISSING)
        edge_answer_text(answer, 200, "application/json",
                         slice_text(is_other && !is_deleted ? "false\n" : "true\n"));
    else if (result->status == STATUS_TYPE)
        kv_mismatch(answer, result);
    else
        (void)consul_has_failed(answer, result);
}
