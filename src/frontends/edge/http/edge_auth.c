/* edge_auth.c: who may call, and through which name. Three doors, all closed by default: the Host
 * must be ours (a browser tricked by DNS rebinding sends the attacker's name), a write that a
 * browser starts must come from our own pages, and a token must fit where one is set. */
#include <strings.h>
#include "edge_http.h"
#include "field.h"

/* Exactly four decimal numbers up to 255: "127.1" or "0x7f.1" are names, and not ours. */
static bool edge_is_ipv4(struct slice text)
{
    unsigned dots = 0, number = 0, digits = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '.') {
            if (digits == 0)
                return false;
            dots++;
            number = digits = 0;
            continue;
        }
        number = number * 10 + (unsigned)(text.data[i] - '0');
        if (!text_is_digit(text.data[i]) || ++digits > 3 || number > 255)
            return false;
    }
    return dots == 3 && digits > 0;
}

/* The inside of brackets: an IPv6 address as written by machines, no zone. */
static bool edge_is_ipv6(struct slice text)
{
    unsigned colons = 0;

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];

        colons += c == ':';
        if (!text_is_digit(c) && c != ':' && c != '.' && !((c | 0x20) >= 'a' && (c | 0x20) <= 'f'))
            return false;
    }
    return colons >= 2 && colons <= 7 && text.size <= 45;
}

/* Cuts ":port" off; false when it is no port. */
static bool edge_host_split(struct slice host, struct slice *name)
{
    size_t at = host.size;
    unsigned port = 0;

    while (at > 0 && text_is_digit(host.data[at - 1]))
        at--;
    *name = host;
    if (at == 0 || host.data[at - 1] != ':')
        return true;
    if (host.size - at == 0 || host.size - at > 5)
        return false;
    for (size_t i = at; i < host.size; i++)
        port = port * 10 + (unsigned)(host.data[i] - '0');
    *name = slice_of(host.data, at - 1);
    return port <= 65535;
}

static bool edge_is_name(struct slice name)
{
    return name.size > 0 && name.size <= 255 && text_is_alnum(name, "-._");
}

static bool edge_host_is_listed(const struct edge_config *config, struct slice name)
{
    if (text_is_word(name, "localhost") || edge_is_ipv4(name))
        return true;
    for (uint32_t i = 0; i < config->host_count; i++)
        if (strcmp(config->hosts[i], "*") == 0 || text_is_word(name, config->hosts[i]))
            return true;
    return false;
}

static bool edge_host_check(const struct edge_call *call, struct slice host)
{
    struct slice name;
    char text[80];

    if (!edge_host_split(host, &name))
        goto malformed;
    if (name.size >= 2 && name.data[0] == '[' && name.data[name.size - 1] == ']') {
        if (edge_is_ipv6(slice_of(name.data + 1, name.size - 2)))
            return true;
        goto malformed;
    }
    if (!edge_is_name(name))
        goto malformed;
    if (edge_host_is_listed(&call->edge->config, name))
        return true;
    edge_text_copy(text, sizeof text, name);
    edge_fault_set(call->fault, PROBLEM_MISDIRECTED, "this peer does not serve the host \"", text,
                   "\"", NULL);
    edge_fault_hint(call->fault, "use an address or localhost, or list the name in http.hosts",
                    NULL);
    return false;
malformed:
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "the Host header is not a host name or an address");
}

/* The name the client used: that of an absolute target counts, whatever Host says (RFC 9112
 * section 3.2.2). */
static struct slice edge_host_of(const struct edge_head *head)
{
    return head->is_absolute ? head->authority : head->fields[EDGE_FIELD_HOST];
}

bool edge_auth_host(const struct edge_call *call)
{
    const struct edge_head *head = call->head;
    struct slice host = edge_host_of(head);

    /* HTTP/1.0 had no Host, and probes of load balancers speak it; browsers do not. */
    if (head->is_http10 && !head->is_absolute && !head->seen[EDGE_FIELD_HOST])
        return true;
    if (host.size == 0 || (!head->is_http10 && head->fields[EDGE_FIELD_HOST].size == 0))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "the Host header is missing or empty");
    if (slice_equal(host,
                    slice_of(http_peer(call->edge)->host.text, http_peer(call->edge)->host.size)))
        return true;
    if (!edge_host_check(call, host))
        return false;
    if (host.size <= NAME_SIZE_MAX)
        http_peer(call->edge)->host = label_make(host);
    return true;
}

/* What the caller may do, in TOKEN_* bits. As long as there is no token, this machine is trusted.
 */
static unsigned edge_auth_scopes(struct edge_call *call)
{
    struct slice given = call->head->fields[EDGE_FIELD_AUTHORIZATION];

    if (call->is_trusted)
        return TOKEN_ALL;
    if (!edge_auth_is_required(&call->edge->config))
        return call->is_loopback ? TOKEN_ALL : 0;
    if (call->site && call->head->fields[EDGE_FIELD_CONSUL_TOKEN].size > 0)
        return edge_auth_token(call->edge, call->head->fields[EDGE_FIELD_CONSUL_TOKEN],
                               &call->token);
    if (given.size >= 7 && strncasecmp((const char *)given.data, "Bearer ", 7) == 0)
        return edge_auth_token(call->edge, slice_of(given.data + 7, given.size - 7), &call->token);
    if (call->site && call->site->has_plain_token && given.size > 0)
        return edge_auth_token(call->edge, given, &call->token);
    return 0;
}

bool edge_auth_is_admin(struct edge_call *call)
{
    return (edge_auth_scopes(call) & TOKEN_ADMIN) != 0;
}

bool edge_auth_may_write(struct edge_call *call)
{
    return (edge_auth_scopes(call) & TOKEN_WRITE) != 0;
}

/* Whether the caller may use the route; the row that runs says what it takes. */
static bool edge_auth_scope(struct edge_call *call)
{
    enum edge_scope scope = call->route->scope;
    unsigned scopes = scope == SCOPE_NONE ? 0 : edge_auth_scopes(call);

    if (call->token && call->token->expires_ms != 0 && call->edge->wall_status != STATUS_OK)
        return edge_refuse(
            call->fault, PROBLEM_NOT_READY,
            "the peer cannot check the token's expiry until it has compared its clock "
            "with other peers");
    if (token_app(call->token).size > 0 && call->slot->app.size == 0)
        call->slot->app = edge_call_copy(call, token_app(call->token));
    if (scopes != 0 && call->conn)
        edge_auth_bind(call->conn, call->token);
    if (edge_auth_permits(scope, scopes, call->fault))
        return true;
    if (scopes == 0 && edge_auth_is_pending(&call->edge->config) &&
        (call->head->seen[EDGE_FIELD_AUTHORIZATION] || call->head->seen[EDGE_FIELD_CONSUL_TOKEN]))
        edge_fault_set(call->fault, PROBLEM_NOT_READY,
                       "the peer cannot check the token until it has joined its cluster", NULL);
    else if (scopes == 0)
        edge_fault_hint(call->fault, "send Authorization: Bearer TOKEN", NULL);
    return false;
}

struct slice edge_auth_idempotency(struct edge_call *call, struct slice key)
{
    struct writer out = writer_local(8 + IDEMPOTENCY_SIZE_MAX);
    uint8_t hash[TOKEN_HASH_SIZE];
    char text[TOKEN_HASH_SIZE];

    if (call->is_trusted || !edge_auth_is_required(&call->edge->config))
        return edge_call_copy(call, key);
    write_u64(&out, call->token ? token_origin(call->token) : call->edge->admin_id);
    write_slice(&out, key);
    token_hash(writer_done(&out), hash);
    field_put_hex(hash, sizeof text / 2, text);
    return edge_call_copy(call, slice_of(text, sizeof text));
}

enum edge_verdict edge_auth_reach(struct edge_call *call, enum edge_verdict verdict)
{
    const struct op *op = call->op;

    /* The error of a route of services could reveal which instances exist. */
    if ((verdict == VERDICT_FAULT && !call->slot->serves_apps) || !call->token ||
        edge_auth_covers(call->edge, call->token, op->ns, op_key_prefix(op)) ||
        (call->slot->serves_apps && call->slot->app.size > 0))
        return verdict;
    if (call->slot->is_batch || op->kind == OP_SQL || op->kind == OP_ROLLBACK)
        return verdict; /* each operation or namespace is checked later */
    if (op->kind == OP_JOBS && call->slot->wanted != 0)
        return verdict; /* the reply shows only a job on the token's own keys */
    return edge_call_fault(call, PROBLEM_FORBIDDEN, "this token is limited to ",
                           call->slot->app.size > 0 ? "an application" : "certain keys", ", and ",
                           op->ns.size > 0 ? "does not allow access to these keys"
                                           : "this request concerns the whole cluster");
}

/* "http://" and the Host of this very request, or with https. */
static bool edge_origin_is_ours(const struct edge_head *head)
{
    struct slice origin = head->fields[EDGE_FIELD_ORIGIN];
    struct slice host = edge_host_of(head);
    size_t scheme = slice_has_prefix(origin, slice_text("https://"))  ? 8
                    : slice_has_prefix(origin, slice_text("http://")) ? 7
                                                                      : 0;

    return scheme && origin.size - scheme == host.size &&
           strncasecmp((const char *)origin.data + scheme, (const char *)host.data, host.size) == 0;
}

bool edge_auth_call(struct edge_call *call)
{
    const struct edge_head *head = call->head;

    if (!edge_auth_scope(call))
        return false;
    if (call->route->is_local_only && !call->is_loopback)
        return edge_refuse(call->fault, PROBLEM_FORBIDDEN,
                           "this route is only for clients on the peer's own machine");
    if ((head->method & EDGE_SAFE) == 0 && call->slot->origin.size == 0 &&
        ((head->seen[EDGE_FIELD_ORIGIN] && !edge_origin_is_ours(head)) ||
         (head->seen[EDGE_FIELD_SEC_FETCH_SITE] &&
          !slice_equal(head->fields[EDGE_FIELD_SEC_FETCH_SITE], slice_text("same-origin")))))
        return edge_refuse(call->fault, PROBLEM_FORBIDDEN,
                           "a browser sent this write from a web page of another origin");
    return true;
}
