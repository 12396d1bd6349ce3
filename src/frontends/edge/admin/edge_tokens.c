/* edge_tokens.c: API tokens: who may do what. A secret is shown in the answer that makes it and
 * never again. From the first token on everybody needs one, so the first must be one that can make
 * others, unless a file gives that right (http.admin_token_file). */
#include "edge_admin.h"
#include "field.h"

static const char *const scope_names[] = {"read", "write", "metrics",
                                          "admin"}; /* bits of TOKEN_* */

enum edge_verdict edge_tokens_list(struct edge_call *call)
{
    call->op->tokens.step = TOKENS_LIST;
    return edge_query_flag(call, "secrets", &call->slot->shows_secrets) ? VERDICT_OP
                                                                        : VERDICT_FAULT;
}

/* Whether nobody could make or revoke tokens any more without this one, while others are still
 * asked for. Who comes by the Unix socket needs none, and can undo it. */
static bool tokens_is_last_admin(const struct edge_call *call, uint64_t id)
{
    const struct tokens *tokens = call->edge->config.tokens;
    const struct token *last = tokens ? tokens_find_id(tokens, id) : NULL;
    uint64_t now = call->edge->wall_ms;
    bool has_others = false;

    if (!last || !token_is_live(last, now) || !(last->scopes & TOKEN_ADMIN) || call->is_trusted ||
        edge_auth_has_admin(&call->edge->config))
        return false;
    for (uint32_t i = 0; i < tokens_count(tokens); i++) {
        const struct token *token = tokens_at(tokens, i);

        if (token == last || token->is_revoked)
            continue;
        if (token->scopes & TOKEN_ADMIN && token_is_live(token, now))
            return false;
        has_others = true;
    }
    return has_others;
}

enum edge_verdict edge_tokens_revoke(struct edge_call *call)
{
    if (!text_hex(call->parts[0], 16, &call->op->tokens.id))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "a token id must be 16 hex digits, as shown by `GET /v1/tokens`");
    if (tokens_is_last_admin(call, call->op->tokens.id)) {
        edge_fault_set(call->fault, PROBLEM_CONFLICT,
                       "this is the last token with the scope admin, which is needed to create and "
                       "revoke tokens",
                       NULL);
        edge_fault_hint(call->fault,
                        "create another admin token first with `gossamer token add NAME admin`, or "
                        "revoke all other tokens first",
                        NULL);
        return VERDICT_FAULT;
    }
    call->op->tokens.step = TOKENS_REVOKE;
    return VERDICT_OP;
}

/* --- the body of a POST */

static bool tokens_scopes(const json_t *value, uint8_t *scopes)
{
    const json_t *name;
    size_t at;

    json_array_foreach (value, at, name) {
        uint8_t bit = 0;

        for (unsigned i = 0; i < 4; i++)
            if (json_is_string(name) && strcmp(json_string_value(name), scope_names[i]) == 0)
                bit = (uint8_t)(1u << i);
        if (bit == 0)
            return false;
        *scopes |= bit;
    }
    return *scopes != 0;
}

/* A text of at most `max` bytes, copied. */
static bool tokens_text(struct edge_call *call, const json_t *value, size_t max, struct slice *text)
{
    struct slice given = edge_json_slice(value);

    if (!json_is_string(value) || given.size < 1 || given.size > max || !edge_is_utf8(given))
        return false;
    *text = edge_call_copy(call, given); /* there is room for no more than `max` */
    return true;
}

/* One field; NULL, or what it would have to be. */
static const char *tokens_field(struct edge_call *call, const char *name, const json_t *value)
{
    struct op *op = call->op;
    const char *text = json_string_value(value);

    if (strcmp(name, "name") == 0)
        return tokens_text(call, value, TOKEN_NAME_MAX, &op->tokens.name) ? NULL : "1 to 64 bytes";
    if (strcmp(name, "prefix") == 0)
        return tokens_text(call, value, TOKEN_PREFIX_MAX, &op->tokens.prefix)
                   ? NULL
                   : "a namespace or namespace/prefix of at most 192 bytes";
    if (strcmp(name, "scopes") == 0)
        return tokens_scopes(value, &op->tokens.scopes)
                   ? NULL
                   : "a list of read, write, metrics and admin";
    if (strcmp(name, "ttl") == 0)
        return text && edge_duration_ms(slice_text(text), &op->tokens.ttl_ms) &&
                       op->tokens.ttl_ms >= TTL_MIN_MS && op->tokens.ttl_ms <= TTL_MAX_MS
                   ? NULL
                   : "a duration from 1s to 3650d";
    if (strcmp(name, "hash") == 0) {
        uint8_t hash[TOKEN_HASH_SIZE];

        if (json_string_length(value) != 2 * sizeof hash ||
            !edge_hex_read(edge_json_slice(value), hash))
            return "64 lowercase hex digits";
        op->tokens.hash = edge_call_copy(call, slice_of(hash, sizeof hash));
        return NULL;
    }
    if (strcmp(name, "created") == 0 || strcmp(name, "expires") == 0)
        return json_is_null(value) ||
                       (text && date_read_rfc3339(slice_text(text), name[0] == 'c'
                                                                        ? &op->tokens.made_ms
                                                                        : &op->tokens.expires_ms))
                   ? NULL
                   : "a time in RFC 3339";
    return "removed; the valid fields are name, scopes, prefix, ttl";
}

bool edge_tokens_check_first(struct edge_call *call)
{
    const struct edge_config *config = &call->edge->config;

    if (call->op->tokens.scopes & TOKEN_ADMIN || edge_auth_is_required(config))
        return true;
    if (edge_auth_is_pending(config))
        return edge_refuse(call->fault, PROBLEM_NOT_READY,
                           "the peer cannot create tokens until it has joined its cluster");
    return edge_refuse(call->fault, PROBLEM_CONFLICT,
                       "the first token needs the scope admin, because all requests need a "
                       "token from then on");
}

enum edge_verdict edge_tokens_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = edge_json_read(call, body);
    const char *name, *wrong;
    json_t *value;
    char field[40];

    if (!json)
        return VERDICT_FAULT;
    call->op->tokens.step = TOKENS_CREATE;
    json_object_foreach (json, name, value) {
        if ((wrong = tokens_field(call, name, value)))
            return edge_call_fault(call, PROBLEM_BAD_REQUEST, "the field \"",
                                   edge_text_copy(field, sizeof field, slice_text(name)),
                                   "\" must be ", wrong);
    }
    if (call->op->tokens.name.size == 0 || call->op->tokens.scopes == 0)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "a token needs a name and scopes");
    if (call->op->tokens.hash.size > 0 ? call->op->tokens.ttl_ms > 0
                                       : call->op->tokens.made_ms || call->op->tokens.expires_ms)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "a new token has `ttl`; one with `hash` has `created` and `expires`");
    if (call->op->tokens.prefix.size > 0 && call->op->tokens.scopes & ~(TOKEN_READ | TOKEN_WRITE))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "a token with a prefix may have only the scopes `read` and `write`");
    if (slice_has_prefix(call->op->tokens.prefix, slice_text("@")) &&
        !app_is_name(slice_of(call->op->tokens.prefix.data + 1, call->op->tokens.prefix.size - 1)))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "in a prefix, @ must be followed by the name of an application");
    return edge_tokens_check_first(call) ? VERDICT_OP : VERDICT_FAULT;
}

/* --- answers */

json_t *edge_token_json(const struct token *token)
{
    json_t *scopes = json_array();

    for (unsigned i = 0; i < 4; i++)
        if (token->scopes >> i & 1)
            edge_json_add(scopes, json_string(scope_names[i]));
    return EDGE_JSON({"id", edge_json_u64(token_id(token))},
                     {"name", edge_json_text(slice_of(token->name, token->name_size))},
                     {"scopes", scopes},
                     {"prefix", edge_json_text(slice_of(token->prefix, token->prefix_size))},
                     {"created", edge_json_time(token->made_ms)},
                     {"expires", edge_json_time_or_null(token->expires_ms)});
}

void edge_tokens_reply(struct edge_answer *answer, const struct result *result)
{
    static const struct edge_refusal refusals[] = {
        {STATUS_MISSING, PROBLEM_NOT_FOUND, "there is no token with this id", NULL},
        {STATUS_STALE, PROBLEM_PRECONDITION_FAILED, "this token exists, or has been revoked", NULL},
        {STATUS_FULL, PROBLEM_CONFLICT,
         "the cluster has had 1000 tokens, which is the limit; revoked tokens "
         "count toward it",
         NULL},
        {0}};
    json_t *body, *rows;

    if (edge_answer_listed(answer, result, refusals))
        return;
    if (!result->tokens.items) { /* revoked */
        edge_answer_no_content(answer, result);
        return;
    }
    if (result->tokens.secret.size > 0 || result->is_created) {
        body = edge_token_json(&result->tokens.items[0]);
        if (result->tokens.secret.size > 0)
            edge_json_put(body, "token", edge_json_text(result->tokens.secret));
        edge_json_reply(answer, 201, result, body);
        return;
    }
    rows = json_array();
    array_each (const struct token, token, result->tokens.items, result->tokens.count) {
        char hash[2 * TOKEN_HASH_SIZE];

        edge_json_add(rows, body = edge_token_json(token));
        field_put_hex(token->hash, TOKEN_HASH_SIZE, hash);
        if (answer->slot->shows_secrets)
            edge_json_put(body, "hash", json_stringn(hash, sizeof hash));
    }
    edge_json_reply(answer, 200, result, EDGE_JSON({"tokens", rows}));
}

/* --- the routes under /v1/s3/keys. The client chooses the id and the secret of an
 * access key, so it can keep those of another server. Only a backup requests secrets. */

#define ID_SIZE_MIN 3u
#define SECRET_SIZE_MIN 8u

/* Returns whether a text has a permitted size, and only visible ASCII other than `excluded`. */
static bool key_is_word(struct slice text, size_t size_min, const char *excluded)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] > '~' || strchr(excluded, text.data[i]))
            return false;
    return text.size >= size_min && text.size <= S3_KEY_SIZE_MAX;
}

static void key_op(struct edge_call *call, enum op_kind kind)
{
    edge_kv_kind(call, kind);
    call->op->ns = slice_text(S3_KEYS_NAMESPACE);
    call->op->consistency = CONSISTENCY_QUORUM;
    call->op->sloppy = SLOPPY_NO;
}

enum edge_verdict edge_s3_key(struct edge_call *call)
{
    bool is_put = call->head->method == EDGE_PUT;

    key_op(call, is_put ? OP_PUT : OP_DELETE);
    if (!key_is_word(call->parts[0], ID_SIZE_MIN, "/,=%"))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the id of an access key must be 3 to 128 visible ASCII characters "
                               "other than / , = %");
    call->op->key = call->slot->key = edge_call_copy(call, call->parts[0]);
    call->op->condition = is_put ? CONDITION_ABSENT : CONDITION_EXISTS;
    call->op->kv.ttl_ms = is_put ? TTL_MAX_MS : 0; /* not the TTL of _default */
    return VERDICT_OP;
}

enum edge_verdict edge_s3_key_body(struct edge_call *call, struct slice body)
{
    json_auto_t *key = edge_json_read(call, body);
    const char *name = "", *secret = "", *bucket = NULL;
    struct buffer *stored = &call->slot->base.body;
    int is_read_only = 0;

    if (!key)
        return VERDICT_FAULT;
    if (json_unpack(key, "{s:s, s:s, s?s, s?b !}", "name", &name, "secret_access_key", &secret,
                    "bucket", &bucket, "read_only", &is_read_only) != 0 ||
        strlen(name) > TOKEN_NAME_MAX || !name[0] || !edge_is_utf8(slice_text(name)))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "an access key needs a `name` of 1 to 64 bytes and a "
                               "`secret_access_key`, and may have `bucket` and `read_only`");
    if (!key_is_word(slice_text(secret), SECRET_SIZE_MIN, ""))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the secret must be 8 to 128 visible ASCII characters");
    if (bucket && !edge_ns_check(call->fault, slice_text(bucket)))
        return VERDICT_FAULT;
    if (!edge_json_dump(stored, key))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    call->op->kv.body = slice_of(stored->data, stored->size);
    return VERDICT_OP;
}

static json_t *key_json(const struct edge_answer *answer, struct slice id, struct slice stored,
                        uint64_t created_ms)
{
    json_auto_t *key = json_loadb((const char *)stored.data, stored.size, 0, NULL);

    return json_pack("{s:o, s:O?, s:O?, s:b, s:o, s:O*}", "access_key_id", edge_json_text(id),
                     "name", json_object_get(key, "name"), "bucket", json_object_get(key, "bucket"),
                     "read_only", json_is_true(json_object_get(key, "read_only")), "created",
                     edge_json_time(created_ms), "secret_access_key",
                     answer->slot->shows_secrets ? json_object_get(key, "secret_access_key")
                                                 : NULL);
}

void edge_s3_key_reply(struct edge_answer *answer, const struct result *result)
{
    const struct buffer *stored = &answer->slot->base.body;
    bool is_put = answer->slot->kind == OP_PUT;

    if (result->status == STATUS_PRECONDITION || result->status == STATUS_MISSING) {
        edge_answer_problem(answer, NULL, is_put ? PROBLEM_CONFLICT : PROBLEM_NOT_FOUND,
                            is_put ? "an access key with this id exists"
                                   : "there is no access key with this id",
                            NULL);
    } else if (result->status != STATUS_OK) {
        edge_answer_refuse(answer, result);
    } else if (is_put) {
        edge_json_reply(answer, 201, result,
                        key_json(answer, answer->slot->key, slice_of(stored->data, stored->size),
                                 answer->edge->wall_ms));
    } else {
        edge_answer_no_content(answer, result);
    }
}

enum edge_verdict edge_s3_keys(struct edge_call *call)
{
    key_op(call, OP_LIST);
    call->op->list = (struct op_list){.limit = LIST_LIMIT_MAX, .with_values = true};
    return edge_query_flag(call, "secrets", &call->slot->shows_secrets) ? VERDICT_OP
                                                                        : VERDICT_FAULT;
}

void edge_s3_keys_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *keys = json_array();

    array_each (const struct result_item, item, result->list.items, result->list.item_count)
        edge_json_add(keys, key_json(answer, item->key, item->value.body, item->value.modified_ms));
    edge_json_reply(answer, 200, result,
                    json_pack("{s:o, s:b}", "keys", keys, "truncated", result->list.is_truncated));
}
