/* edge_access.c: tokens and scopes, which are the same for every protocol, and the end of a
 * connection with its credential (docs/internals/security.md#revocation). */
#include "edge_conn.h"
#include "token.h"

#define LEASE_MS                                                                                   \
    1000u /* limits the use of a deleted key at a peer that missed the announcement                \
           */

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

static bool access_has_ended(const struct edge *edge, uint64_t id)
{
    const struct token *token =
        id && edge->config.tokens ? tokens_find_id(edge->config.tokens, id) : NULL;

    return token && !token_is_live(token, edge->wall_ms);
}

unsigned edge_auth_token(const struct edge *edge, struct slice given, const struct token **token)
{
    const struct edge_config *config = &edge->config;

    *token = NULL;
    if (edge_auth_has_admin(config) && access_secret_equal(given, config->admin_token))
        return access_has_ended(edge, edge->admin_id) ? 0 : TOKEN_ALL;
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

void edge_auth_bind(struct edge_conn *conn, const struct token *token)
{
    if (token)
        conn->credential =
            (struct edge_credential){.token = token_id(token), .expires_ms = token->expires_ms};
    else if (!conn->is_trusted)
        conn->credential = (struct edge_credential){
            .token = conn->edge->admin_id, .is_local = !edge_auth_is_required(&conn->edge->config)};
}

void edge_auth_enforce(struct edge_conn *conn)
{
    const struct edge *edge = conn->edge;
    struct edge_credential credential = conn->credential;

    if (credential.is_local ? !edge_auth_is_required(&edge->config)
                            : !access_has_ended(edge, credential.token))
        return;
    conn->credential = (struct edge_credential){0};
    if (conn->protocol->revoke)
        conn->protocol->revoke(conn, !credential.is_local && (credential.expires_ms == 0 ||
                                                              edge->wall_status == STATUS_OK));
    else if (edge_ring_count(&conn->ring) > 0)
        edge_conn_abort(conn);
}

struct edge_lease edge_lease_begin(const struct edge *edge)
{
    return (struct edge_lease){edge->wall_ms, tokens_version(edge->config.tokens)};
}

bool edge_lease_is_valid(const struct edge *edge, const struct edge_lease *lease)
{
    return edge->wall_ms - lease->read_ms < LEASE_MS &&
           lease->version == tokens_version(edge->config.tokens);
}
