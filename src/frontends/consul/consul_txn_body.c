/* consul_txn_body.c: makes a transaction from the body of PUT /v1/txn, or from a PUT of a key with
 * `acquire` or `release`.
 *
 *   [{"KV": {"Verb": "cas", "Key": "a", "Value": "MQ==", "Flags": 0, "Index": 7}}, ...] */
#include <stdlib.h>

#include "consul_txn.h"

#define SIGNED_DIGITS 18u /* jansson can hold every number with this many digits */

static const char *const VERB_NAMES[] = {
    [VERB_SET] = "set",
    [VERB_CAS] = "cas",
    [VERB_LOCK] = "lock",
    [VERB_UNLOCK] = "unlock",
    [VERB_DELETE] = "delete",
    [VERB_DELETE_CAS] = "delete-cas",
    [VERB_DELETE_TREE] = "delete-tree",
    [VERB_GET] = "get",
    [VERB_GET_OR_EMPTY] = "get-or-empty",
    [VERB_GET_TREE] = "get-tree",
    [VERB_CHECK_INDEX] = "check-index",
    [VERB_CHECK_SESSION] = "check-session",
    [VERB_CHECK_NOT_EXISTS] = "check-not-exists",
};

void consul_txn_close(struct consul_keys *keys)
{
    struct consul_txn *txn = keys->txn;

    if (!txn)
        return;
    keys->txn = NULL;
    buffer_clear(&keys->request, 0);
    edge_hold(keys->edge, txn->held, 0);
    for (uint32_t i = 0; i < txn->verb_count; i++) {
        blob_drop(&txn->verbs[i].key);
        blob_drop(&txn->verbs[i].value);
    }
    for (uint32_t i = 0; i < txn->key_count; i++) {
        blob_drop(&txn->keys[i].name);
        blob_drop(&txn->keys[i].stored);
    }
    buffer_close(&txn->rows);
    free(txn->verbs);
    free(txn->keys);
    free(txn);
}

static bool body_refuse(struct edge_call *call, enum edge_problem problem, const char *detail)
{
    return edge_refuse(call->fault, problem, detail);
}

static struct consul_txn *body_new(struct edge_call *call)
{
    struct consul_txn *txn = consul_ask_of(call->slot)->keys.txn = calloc(1, sizeof *txn);

    if (txn)
        buffer_init(&txn->rows, VALUE_SIZE_MAX);
    else
        (void)body_refuse(call, PROBLEM_OVERLOADED, "out of memory");
    return txn;
}

static bool body_reserve(struct edge_call *call, struct consul_txn *txn, size_t count)
{
    txn->verbs = calloc(count + 1, sizeof *txn->verbs);
    txn->verb_count = txn->verbs ? (uint32_t)count : 0;
    return txn->verbs || body_refuse(call, PROBLEM_OVERLOADED, "out of memory");
}

static bool body_fill(struct edge_call *call, struct consul_verb *verb, struct slice key,
                      struct slice value, struct slice session)
{
    verb->key = blob_copy(key);
    verb->value = blob_copy(value);
    (void)consul_id_read(session, &verb->session);
    (void)edge_text_copy(verb->session_text, sizeof verb->session_text, session);
    return (verb->key && verb->value) || body_refuse(call, PROBLEM_OVERLOADED, "out of memory");
}

/* Audits the deletions of trees, or of many keys. Those of one transaction share an entry. */
static void body_audit(struct edge_conn *conn, const struct consul_keys *keys)
{
    uint32_t named = 0;

    for (uint32_t i = 0; i < keys->txn->verb_count; i++) {
        named +=
            keys->txn->verbs[i].kind == VERB_DELETE || keys->txn->verbs[i].kind == VERB_DELETE_CAS;
        if (keys->txn->verbs[i].kind != VERB_DELETE_TREE)
            continue;
        edge_audit_next_target(conn, "prefix.txn", http_conn(conn)->token);
        edge_audit_target(conn, keys->read.ns);
        edge_audit_target(conn, slice_text("/"));
        edge_audit_target(conn, blob_slice(keys->txn->verbs[i].key));
    }
    edge_audit_keys(conn, http_conn(conn)->token, keys->read.ns, named);
}

static enum edge_verdict body_start(struct edge_call *call)
{
    struct consul_keys *keys = &consul_ask_of(call->slot)->keys;

    for (uint32_t i = 0; i < keys->txn->verb_count; i++) /* the commit has a second copy */
        keys->txn->held += 2 * keys->txn->verbs[i].value->size;
    edge_hold(keys->edge, 0, keys->txn->held);
    keys->flow.context = call->slot;
    if (!consul_txn_start(&keys->flow))
        return edge_call_fault(call, keys->problem, keys->detail);
    body_audit(call->conn, keys);
    return edge_call_flow(call, &keys->flow);
}

enum edge_verdict consul_txn_lock(struct edge_call *call, struct slice body)
{
    const struct consul_ask *ask = consul_ask_of(call->slot);
    struct consul_txn *txn = body_new(call);

    if (!txn || !body_reserve(call, txn, 1) ||
        !body_fill(call, txn->verbs, ask->keys.read.key, body,
                   ask->has_acquire ? ask->acquire : ask->release))
        return VERDICT_FAULT;
    txn->verbs->kind = ask->has_acquire ? VERB_LOCK : VERB_UNLOCK;
    txn->verbs->flags = ask->keys.flags;
    return body_start(call);
}

/* --- JSON */

/* Copies the list into an object, which edge_json_read expects, and puts long numbers in quotes. */
static bool body_wrap(struct slice body, struct buffer *text)
{
    bool is_string = false;
    struct edge_out out;

    edge_out_begin(&out, text, body.size + 16);
    EDGE_PUT(&out, "{\"ops\":");
    for (size_t at = 0, size; at < body.size; at += size) {
        const uint8_t *next = body.data + at;

        for (size = 0; !is_string && at + size < body.size; size++)
            if (next[size] < '0' || next[size] > '9')
                break;
        if (size > SIGNED_DIGITS) {
            edge_put_json(&out, slice_of(next, size));
            continue;
        }
        if (size == 0)
            size = is_string && *next == '\\' && at + 1 < body.size ? 2 : 1;
        is_string ^= *next == '"';
        edge_put(&out, next, size);
    }
    EDGE_PUT(&out, "}");
    return edge_out_end(&out, 0);
}

static bool body_number(struct edge_call *call, const json_t *given, uint64_t *number)
{
    *number = (uint64_t)json_integer_value(given);
    if (!given || (json_is_integer(given) && json_integer_value(given) >= 0) ||
        text_decimal(edge_json_slice(given), number))
        return true;
    return body_refuse(call, PROBLEM_BAD_REQUEST,
                       "Flags and Index must be numbers from 0 to 2^64 - 1");
}

static bool body_kind(struct edge_call *call, struct slice name, struct consul_verb *verb)
{
    const struct consul_txn *txn = consul_ask_of(call->slot)->keys.txn;
    char text[32];

    for (unsigned kind = 0; kind < sizeof VERB_NAMES / sizeof *VERB_NAMES; kind++) {
        if (!slice_equal(name, slice_text(VERB_NAMES[kind])))
            continue;
        verb->kind = (enum consul_verb_kind)kind;
        return txn->may_read || verb->kind < VERB_GET ||
               edge_auth_permits(SCOPE_READ, TOKEN_WRITE, call->fault);
    }
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "unknown KV verb \"",
                       edge_text_copy(text, sizeof text, name), "\"");
}

static bool body_key(struct edge_call *call, const struct consul_verb *verb, struct slice key)
{
    if (!slice_has_prefix(key, consul_ask_of(call->slot)->keys.txn->scope))
        return body_refuse(call, PROBLEM_FORBIDDEN,
                           "this token is limited to certain keys, and does not allow access to "
                           "these keys");
    if (key.size == 0)
        return consul_verb_is_tree(verb) ||
               body_refuse(call, PROBLEM_BAD_REQUEST, "Missing key name");
    return edge_key_check(call->fault, key);
}

static bool body_verb(struct edge_call *call, const json_t *item, struct consul_verb *verb)
{
    const json_t *kv = consul_field(item, "kv");
    struct slice name, key, code, session, value = SLICE_NONE;
    buffer_auto bytes = {0};

    if (!json_is_object(kv) || consul_field(item, "node") || consul_field(item, "service") ||
        consul_field(item, "check"))
        return body_refuse(call, PROBLEM_BAD_REQUEST,
                           "each operation must be an object with the field KV; operations on "
                           "nodes, services and checks are not supported");
    for (unsigned i = 0; i < 2; i++) {
        if (!consul_text(call, kv, i ? "Partition" : "Namespace", NAME_SIZE_MAX, &name))
            return false;
        if (name.size > 0 && !slice_equal(name, slice_text("default")))
            return body_refuse(call, PROBLEM_BAD_REQUEST,
                               "Consul's namespaces and partitions are not supported");
    }
    if (!consul_text(call, kv, "Verb", 32, &name) || !body_kind(call, name, verb) ||
        !consul_text(call, kv, "Key", KEY_SIZE_MAX, &key) || !body_key(call, verb, key) ||
        !consul_text(call, kv, "Value", VALUE_SIZE_MAX, &code) ||
        !consul_text(call, kv, "Session", 64, &session) ||
        !body_number(call, consul_field(kv, "flags"), &verb->flags) ||
        !body_number(call, consul_field(kv, "index"), &verb->index))
        return false;
    buffer_init(&bytes, 2 * (size_t)VALUE_SIZE_MAX);
    return (code.size == 0 || edge_base64_plain(&bytes, code, &value) ||
            body_refuse(call, PROBLEM_BAD_REQUEST, "Value must be base64")) &&
           body_fill(call, verb, key, value, session);
}

static bool body_verbs(struct edge_call *call, const json_t *list, struct consul_txn *txn)
{
    if (!json_is_array(list))
        return body_refuse(call, PROBLEM_BAD_REQUEST, "the body must be a list of operations");
    if (json_array_size(list) > CONSUL_VERBS_MAX)
        return body_refuse(call, PROBLEM_TOO_LARGE,
                           "Transaction contains too many operations; the limit is 128");
    if (!body_reserve(call, txn, json_array_size(list)))
        return false;
    for (uint32_t i = 0; i < txn->verb_count; i++)
        if (!body_verb(call, json_array_get(list, i), &txn->verbs[i]))
            return false;
    return true;
}

/* The token is checked before the body arrives, so the op names the token's own prefix for now.
 * body_key then checks each key against that prefix. */
static void body_scope(struct edge_call *call)
{
    struct consul_keys *keys = &consul_ask_of(call->slot)->keys;

    keys->txn->scope = edge_call_copy(call, token_key_prefix(call->token, keys->read.ns));
    *call->op = consul_get_op(keys, keys->read.ns, keys->txn->scope);
}

enum edge_verdict consul_txn(struct edge_call *call)
{
    char limit[EDGE_NUMBER_TEXT];
    struct consul_txn *txn;

    if (!consul_keys_begin(call) || !consul_needs_strong(call) || !(txn = body_new(call)))
        return VERDICT_FAULT;
    /* OpenTofu and Terraform look for the words "too large", and then split their state. */
    if (call->head->length > call->edge->config.value_max)
        return edge_call_fault(call, PROBLEM_TOO_LARGE, "Request body too large; the limit is ",
                               edge_text_number(limit, call->edge->config.value_max),
                               " bytes (http.value_max)");
    txn->may_read = !call->token || (edge_auth_granted(call->token) & TOKEN_READ);
    txn->shows_results = true;
    body_scope(call);
    call->slot->kind = OP_UPDATE;
    return VERDICT_OP;
}

enum edge_verdict consul_txn_body(struct edge_call *call, struct slice body)
{
    struct consul_txn *txn = consul_ask_of(call->slot)->keys.txn;
    buffer_auto text = {0};
    json_auto_t *json = NULL;

    buffer_init(&text, 2 * (size_t)VALUE_SIZE_MAX);
    if (body_wrap(slice_skip_bom(body), &text))
        json = edge_json_read(call, slice_of(text.data, text.size));
    else
        (void)body_refuse(call, PROBLEM_OVERLOADED, "out of memory");
    if (!json || !body_verbs(call, json_object_get(json, "ops"), txn))
        return VERDICT_FAULT;
    call->slot->is_dry_run = txn->is_done = txn->verb_count == 0;
    return txn->is_done ? VERDICT_OP : body_start(call);
}
