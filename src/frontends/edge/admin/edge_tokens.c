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
                        "create another admin token first with `gossamer token add NAME admin`",
                        NULL);
        return VERDICT_FAULT;
    }
    call->op->tokens.step = TOKENS_REVOKE;
    return VERDICT_OP;
}

/* Only the caller's own token may be valid, so that no application loses its data by accident. */
enum edge_verdict edge_tokens_off(struct edge_call *call)
{
    const struct tokens *tokens = call->edge->config.tokens;
    struct slice confirm;

    if (!edge_query_get(call, "confirm", &confirm) || !slice_equal(confirm, slice_text("off")))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "this switches authentication off, and needs `confirm=off`");
    for (uint32_t i = 0; tokens && i < tokens_count(tokens); i++)
        if (tokens_at(tokens, i) != call->token &&
            token_is_live(tokens_at(tokens, i), call->edge->wall_ms))
            return edge_call_fault(call, PROBLEM_CONFLICT,
                                   "other tokens are valid; revoke them first");
    call->op->tokens.step = TOKENS_RELEASE;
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
        op->tokens.is_own = bytes_load_u64(hash) == call->edge->admin_id;
        return NULL;
    }
    if (strcmp(name, "origin") == 0)
        return text_hex(edge_json_slice(value), 16, &op->tokens.id) ? NULL : "16 hex digits";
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
        if (answer->slot->shows_secrets && token->origin != 0)
            edge_json_put(body, "origin", edge_json_u64(token->origin));
    }
    edge_json_reply(answer, 200, result, EDGE_JSON({"tokens", rows}));
}
