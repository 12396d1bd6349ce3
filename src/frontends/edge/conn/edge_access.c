/* edge_access.c: tokens and scopes, which are the same for every protocol. */
#include "edge_conn.h"
#include "token.h"

/* Compares in constant time. */
static bool access_secret_equal(struct slice given, const char *token)
{
    size_t size = strlen(token);
    unsigned difference = given.size != size;

    for (size_t i = 0; i < size; i++)
        difference |= (unsigned)(uint8_t)token[i] ^ (i < given.size ? given.data[i] : 0x100u);
    return difference == 0;
}

bool edge_auth_has_admin(const struct edge_config *config)
{
    return config->admin_token && config->admin_token[0];
}

bool edge_auth_is_required(const struct edge_config *config)
{
    return edge_auth_has_admin(config) || (config->tokens && tokens_are_asked(config->tokens));
}

bool edge_auth_is_pending(const struct edge_config *config)
{
    return config->joined && !config->joined(config->context);
}

unsigned edge_auth_granted(const struct token *token)
{
    return !token ? 0 : token->scopes & TOKEN_ADMIN ? TOKEN_ALL : token->scopes;
}

unsigned edge_auth_token(const struct edge *edge, struct slice given, const struct token **token)
{
    const struct edge_config *config = &edge->config;

    *token = NULL;
    if (edge_auth_has_admin(config) && access_secret_equal(given, config->admin_token))
        return TOKEN_ALL;
    if (config->tokens)
        *token =
            tokens_find(config->tokens, given, edge->wall_status == STATUS_OK ? edge->wall_ms : 0);
    return *token && token_is_live(*token, edge->wall_ms) ? edge_auth_granted(*token) : 0;
}

bool edge_auth_permits(enum edge_scope scope, unsigned scopes, struct edge_fault *fault)
{
    static const struct {
        unsigned bit;
        const char *name;
    } needed[] = {[SCOPE_NONE] = {TOKEN_ALL, ""},
                  [SCOPE_READ] = {TOKEN_READ, "read"},
                  [SCOPE_WRITE] = {TOKEN_WRITE, "write"},
                  [SCOPE_METRICS] = {TOKEN_METRICS, "metrics"},
                  [SCOPE_ADMIN] = {TOKEN_ADMIN, "admin"}};

    if (scope == SCOPE_NONE || (scopes & needed[scope].bit))
        return true;
    if (scopes == 0)
        return edge_refuse(fault, PROBLEM_UNAUTHENTICATED, "a valid token is required");
    return edge_refuse(fault, PROBLEM_FORBIDDEN, "this token lacks the scope ", needed[scope].name);
}

bool edge_auth_covers(const struct edge *edge, const struct token *token, struct slice ns,
                      struct slice key)
{
    return token_covers(token, ns, key) && (token_app(token).size == 0 || edge_is_strong(edge, ns));
}

void edge_protect_locks(struct op *op)
{
    if (op->condition == 0 && op->kv.context.size == 0 && op->kv.only_type == 0 &&
        op->kv.fence.stamp == 0)
        op->condition = CONDITION_NONE_MATCH;
}
