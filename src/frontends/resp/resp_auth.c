/* resp_auth.c: access control for Redis clients. A client sends its token once, with AUTH or HELLO.
 * The token is looked up again for every command and every op, so revocation takes effect at once.
 * Access is denied by default: without a token a client may use only the commands listed here. */
#include "redis.h"
#include "resp_program.h"
#include "txn.h"

/* The client's rights in TOKEN_* bits; `token` is that of the cluster's list, if it has one. */
static unsigned resp_scopes(const struct edge_conn *conn, const struct token **token)
{
    const struct edge_config *config = &conn->edge->config;
    const struct resp *resp = resp_of(conn);

    *token = NULL;
    if (conn->is_trusted || resp->is_admin)
        return TOKEN_ALL;
    if (!edge_auth_is_required(config))
        return conn->is_loopback ? TOKEN_ALL : 0;
    if (!resp->token || !config->tokens)
        return 0;
    *token = tokens_find_id(config->tokens, resp->token);
    if (*token && !token_is_live(*token, conn->edge->wall_ms))
        *token = NULL;
    return edge_auth_granted(*token);
}

bool resp_is_stranger(const struct edge_conn *conn)
{
    const struct token *token;

    return resp_scopes(conn, &token) == 0;
}

enum status resp_show(struct edge_conn *conn, struct slice text)
{
    const struct token *token;

    if (!edge_auth_token(conn->edge, text, &token))
        return token || edge_auth_is_pending(&conn->edge->config) ? STATUS_NOT_READY
                                                                  : STATUS_MISSING;
    if (!slice_equal(token_app(token), label_slice(&resp_of(conn)->app)) &&
        (resp_of(conn)->listens + resp_of(conn)->shards > 0 || resp_of(conn)->track))
        return STATUS_CONFLICT;
    resp_of(conn)->is_admin = !token;
    resp_of(conn)->token = token ? token_id(token) : 0;
    conn->writer = token ? token_writer(token) : 0;
    edge_auth_bind(conn, token);
    if (!slice_equal(token_app(token), label_slice(&resp_of(conn)->app)))
        resp_enter_app(resp_of(conn), token_app(token));
    return STATUS_OK;
}

/* Returns whether the peer can check the expiry of the token. False: call->fault. */
static bool auth_knows_expiry(struct resp_call *call, const struct token *token)
{
    return !token || token->expires_ms == 0 || resp_knows_time(call);
}

bool resp_may_also(struct resp_call *call, enum edge_scope scope)
{
    const struct token *token;

    return edge_auth_permits(scope, resp_scopes(call->conn, &token), call->fault) &&
           (scope != SCOPE_ADMIN || auth_knows_expiry(call, token));
}

/* Returns whether a call is this command. A NULL subcommand stands for all. */
static bool auth_is(const struct resp_call *call, const char *command, const char *subcommand)
{
    return strcmp(call->command->name, command) == 0 &&
           (!subcommand || (call->count > 1 && resp_is_word(call->args[1], subcommand)));
}

/* Commands that need no token: those that authenticate or end a connection, and those that health
 * checks and Sentinel clients send without a password. */
static bool auth_is_public(const struct resp_call *call)
{
    return call->command->flags & CMD_PUBLIC || auth_is(call, "client", "id") ||
           auth_is(call, "client", "getname") || auth_is(call, "client", "setname") ||
           auth_is(call, "client", "setinfo");
}

bool resp_may_for_all(struct resp_call *call, enum edge_scope scope)
{
    const struct token *token;

    if (!edge_auth_permits(scope, resp_scopes(call->conn, &token), call->fault) ||
        !auth_knows_expiry(call, token))
        return false;
    if (!token || token->prefix_size == 0)
        return true;
    return edge_refuse(call->fault, PROBLEM_FORBIDDEN, "this token is limited to ",
                       call->resp->app.size > 0 ? "an application" : "a key prefix",
                       ", and this command affects all keys or clients");
}

bool resp_may_listen(struct resp_call *call, enum edge_scope scope)
{
    return call->resp->app.size > 0 ? resp_may_also(call, scope) : resp_may_for_all(call, scope);
}

bool resp_may(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    const struct token *token;
    unsigned scopes = resp_scopes(call->conn, &token);

    if (command->scope != SCOPE_NONE && !auth_knows_expiry(call, token))
        return false;
    if (scopes != 0)
        edge_auth_bind(call->conn, token);
    if (scopes == TOKEN_ALL)
        return true;
    if (scopes == 0)
        return auth_is_public(call) || resp_may_also(call, SCOPE_READ);
    if (command->flags & CMD_PUBLISHES)
        return resp_may_listen(call, SCOPE_WRITE);
    if (auth_is(call, "script", "flush"))
        return resp_may_for_all(call, SCOPE_WRITE);
    if (auth_is(call, "script", "show"))
        return resp_may_for_all(call, SCOPE_READ);
    if (auth_is(call, "config", "set") && !resp_may_for_all(call, SCOPE_WRITE))
        return false;
    if (auth_is(call, "script", NULL)) /* both EVALSHA and EVALSHA_RO need loaded scripts */
        return (scopes & TOKEN_WRITE) || resp_may_also(call, SCOPE_READ);
    if (auth_is(call, "client", "tracking") &&
        !(call->count == 3 && resp_is_word(call->args[2], "off")))
        return resp_may_listen(call, SCOPE_READ);
    return edge_auth_permits(command->scope, scopes, call->fault);
}

/* Tells whether a token is for all keys of a transaction. */
static bool auth_covers(const struct edge *edge, const struct token *token, struct slice request)
{
    struct reader in = reader_over(request);
    struct txn_part part;
    bool is_good = true;

    while (is_good && txn_part_take(&in, &part))
        is_good = edge_auth_covers(edge, token, part.ns, part.key);
    return is_good;
}

/* Channels are no keys, and the same for all. */
static bool auth_is_channel(const struct op *op)
{
    return op->kind == OP_PUBLISH || op->kind == OP_SUBSCRIBE || op->kind == OP_CHANNELS ||
           op->kind == OP_NOTIFY;
}

void resp_audit_deletes(const struct resp_call *call, uint32_t count)
{
    call->conn->deleted_keys = 0;
    edge_audit_keys(call->conn, call->resp->token, resp_ns(call->resp), count);
}

bool resp_covers(const struct resp_call *call, struct slice key)
{
    const struct token *token;

    return resp_scopes(call->conn, &token) != 0 &&
           (!token || token_covers(token, resp_ns(call->resp), key));
}

bool resp_key_prefix(const struct resp_call *call, struct slice *prefix)
{
    const struct token *token;

    (void)resp_scopes(call->conn, &token);
    *prefix = token_key_prefix(token, resp_ns(call->resp));
    return resp_covers(call, *prefix);
}

/* Returns whether an op is one that applications may send although it is about no existing key. */
static bool auth_allows_app(const struct resp_call *call, const struct token *token)
{
    const struct op *op = call->op;

    if (op->kind == OP_SUBSCRIBE && op->subscribe.listen == LISTEN_KEYS)
        return token_covers(token, op->ns, SLICE_NONE);
    if (call->command->build == resp_select_build)
        return token_covers(token, op->ns, SLICE_NONE);
    return (auth_is_channel(op) && op->kind != OP_NOTIFY) || op->kind == OP_SPACE_LIST;
}

bool resp_reaches(struct resp_call *call)
{
    const struct op *op = call->op;
    const struct token *token;

    if (resp_program_has_run(call->resp))
        return true; /* it was authorized when the script ran, and the script is committed */
    if (resp_scopes(call->conn, &token) == 0 && !auth_is_public(call))
        return resp_may_also(call, SCOPE_READ); /* it lost its rights while the command waited */
    if (!call->resp->token)
        return true; /* only a token can be limited to some keys */
    if (op->kind == OP_PROGRAM || op_is_update(op, UPDATE_PROGRAM))
        return true; /* it contains the token's prefix, which the interpreter enforces */
    /* Any client with a token needs the addresses of the peers to fail over.
     * FLUSHALL also lists the databases that the token does not cover, but shows no key of them. */
    if (op->kind == OP_PAUSE || op->kind == OP_MEMBERS ||
        call->slot->resp.shared.op != SHARED_NONE || auth_is(call, "function", NULL) ||
        (op->kind == OP_SPACE_GET && strcmp(call->command->name, "config") == 0) ||
        (op->kind == OP_LIST && strcmp(call->command->name, "flushall") == 0))
        return true;
    if (token_app(token).size > 0 && auth_allows_app(call, token))
        return true;
    if (auth_is_channel(op) && token && token->prefix_size > 0)
        return edge_refuse(call->fault, PROBLEM_FORBIDDEN,
                           "this token is limited to a key prefix, and cannot use channels");
    if (!token || (op_is_update(op, UPDATE_TXN) && op->kv.is_multi_row
                       ? auth_covers(call->conn->edge, token, op->kv.body)
                       : edge_auth_covers(call->conn->edge, token, op->ns, op_key_prefix(op))))
        return true;
    return edge_refuse(call->fault, PROBLEM_FORBIDDEN,
                       "this token does not allow access to these keys");
}
