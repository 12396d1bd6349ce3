/* edge_access_test.c: tries every row of the command table and of the route tables with no token,
 * with each scope and with a token for a prefix. A new row is tested without a change here, unless
 * it is public. The checks look at the ops that reach the core, and not only at the replies. */
#include "api/edge_api_impl.h"
#include "resp/resp_owner.h"

#define COUNT_OF(array) (sizeof(array) / sizeof(array)[0])
#define OPS_MAX 12 /* per command: one that blocks never ends */

/* The prefix covers none of the keys that are tried, but it does cover `?prefix=mine`. */
static const struct caller {
    const char *name;
    unsigned scopes;
    const char *prefix;
} CALLERS[] = {{"nobody", 0, ""},          {"metrics", TOKEN_METRICS, ""},
               {"read", TOKEN_READ, ""},   {"write", TOKEN_WRITE, ""},
               {"admin", TOKEN_ADMIN, ""}, {"prefix", TOKEN_READ | TOKEN_WRITE, "strong/mine"}};

static const char *secret_of(const struct caller *caller)
{
    static char text[80];

    (void)snprintf(text, sizeof text, "gos_%064d", (int)(caller - CALLERS));
    return text;
}

static struct token token_of(const struct caller *caller)
{
    struct token token = {.scopes = (uint8_t)caller->scopes,
                          .prefix_size = (uint8_t)strlen(caller->prefix)};

    memcpy(token.prefix, caller->prefix, token.prefix_size);
    token_hash(slice_text(secret_of(caller)), token.hash);
    return token;
}

static struct tokens *tokens_of_callers(void)
{
    struct tokens *tokens = tokens_new();

    for (size_t i = 1; i < COUNT_OF(CALLERS); i++) {
        struct token token = token_of(&CALLERS[i]);

        assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    }
    return tokens;
}

static bool has_scope(const struct caller *caller, enum edge_scope scope)
{
    static const unsigned bits[] = {[SCOPE_NONE] = TOKEN_ALL,
                                    [SCOPE_READ] = TOKEN_READ,
                                    [SCOPE_WRITE] = TOKEN_WRITE,
                                    [SCOPE_METRICS] = TOKEN_METRICS};

    return caller->scopes & (TOKEN_ADMIN | (scope == SCOPE_ADMIN ? 0 : bits[scope]));
}

static bool is_listed(const char *list, const char *word)
{
    char spaced[256];

    (void)snprintf(spaced, sizeof spaced, " %s ", word);
    return strstr(list, spaced);
}

/* --- what ops do */

static bool steps_write(struct slice steps)
{
    struct reader in = reader_over(steps);

    while (reader_left(&in) > 0) {
        struct edit_step step = edit_take(&in);
        struct reader call = reader_over(step.text);
        struct slice name = read_slice(&call, read_u32(&call));

        if (step.kind == EDIT_CALL && redis_writes(name))
            return true;
    }
    return false;
}

static bool op_writes(const struct op *op)
{
    struct reader in = reader_over(op->kv.body);
    struct txn_part part;

    if (op->kind == OP_UPDATE && op->kv.update == UPDATE_EDIT)
        return steps_write(op->kv.body);
    if (op->kind == OP_UPDATE && op->kv.update == UPDATE_TXN) {
        while (txn_part_take(&in, &part))
            if (steps_write(part.then))
                return true;
        return false;
    }
    return op->kind == OP_UPDATE || op->kind == OP_PUT || op->kind == OP_DELETE ||
           op->kind == OP_ERASE || op->kind == OP_PUBLISH || op->kind == OP_NOTIFY;
}

/* --- Redis */

enum way { WAY_DIRECT, WAY_MULTI, WAY_EVAL, WAY_EVAL_RO, WAY_MULTI_EVAL_RO, WAYS };

struct attempt {
    struct owner *owner;
    const struct caller *caller;
    const struct resp_command *command;
    char words[256];
    enum way way;
};

static void expect(const struct attempt *attempt, bool holds, const char *claim)
{
    if (!holds)
        fail_msg("%s, token %s, way %d: not %s", attempt->words, attempt->caller->name,
                 attempt->way, claim);
}
#define EXPECT(attempt, claim) expect(attempt, claim, #claim)

static void check_op(const struct attempt *attempt, const struct op *op)
{
    const struct caller *caller = attempt->caller;

    if (op->kind == OP_SUBSCRIBE && !op->subscribe.is_subscribe)
        return; /* unsubscribing */
    EXPECT(attempt, has_scope(caller, SCOPE_READ) || has_scope(caller, SCOPE_WRITE));
    EXPECT(attempt, has_scope(caller, SCOPE_WRITE) || !op_writes(op));
    EXPECT(attempt, has_scope(caller, SCOPE_READ) || op->kind != OP_SUBSCRIBE);
    /* FCALL may look up its function first, as EVALSHA looks up its script. */
    EXPECT(attempt, !caller->prefix[0] || (op->kind == OP_GET &&
                                           slice_equal(op->ns, slice_text(FUNCTIONS_NAMESPACE)) &&
                                           is_listed(" fcall fcall_ro ", attempt->command->name)));
    if (attempt->way == WAY_EVAL_RO || attempt->way == WAY_MULTI_EVAL_RO)
        EXPECT(attempt, op->kind == OP_PUBLISH || !op_writes(op));
}

/* Runs the program that is in flight, and checks what it has done to keys. */
static bool check_program(const struct attempt *attempt)
{
    struct owner *owner = attempt->owner;
    bool is_open;

    owner->key_uses = owner->key_writes = 0;
    is_open = owner_answer(owner);
    EXPECT(attempt, owner->key_uses == 0 || has_scope(attempt->caller, SCOPE_READ) ||
                        has_scope(attempt->caller, SCOPE_WRITE));
    EXPECT(attempt, !attempt->caller->prefix[0] || owner->key_uses == 0);
    EXPECT(attempt, owner->key_writes == 0 ||
                        (has_scope(attempt->caller, SCOPE_WRITE) && attempt->way != WAY_EVAL_RO &&
                         attempt->way != WAY_MULTI_EVAL_RO));
    return is_open;
}

/* Sends a command and answers its ops. Returns the reply. */
static const char *attempt_send(struct attempt *attempt, const char *words)
{
    struct client *client = &attempt->owner->client;
    bool is_open = redis_ask(client, words);

    for (int i = 0; is_open && i < OPS_MAX; i++) {
        if (client->op.kind != OP_PROGRAM)
            check_op(attempt, &client->op);
        if (client->op.kind == OP_PROGRAM)
            is_open = check_program(attempt);
        else if (client->op.kind == OP_UPDATE || client->op.kind == OP_GET)
            is_open = owner_answer(attempt->owner);
        else
            is_open = redis_reply(
                client, &(struct result){.kind = client->op.kind, .status = STATUS_UNREACHABLE});
    }
    return client_take(client);
}

static void reconnect(struct client *client, const struct caller *caller)
{
    char words[128];

    edge_conn_delete(client->conn);
    client->conn = edge_conn_new(client->edge, LISTENER_RESP, true, 0);
    (void)snprintf(words, sizeof words, "AUTH %s", secret_of(caller));
    assert_false(redis_ask(client, words));
    assert_int_equal(client_take(client)[0], caller->scopes ? '+' : '-');
}

/* Returns whether the command was refused for lack of rights. */
static bool attempt_run(struct attempt *attempt)
{
    bool in_multi = attempt->way == WAY_MULTI || attempt->way == WAY_MULTI_EVAL_RO, is_refused;
    struct client *client = &attempt->owner->client;
    const char *reply;
    char line[512];

    reconnect(client, attempt->caller);
    if (attempt->way < WAY_EVAL)
        (void)snprintf(line, sizeof line, "%s", attempt->words);
    else
        (void)snprintf(line, sizeof line, "%s return~redis.call(unpack(ARGV)) 0 %s",
                       attempt->way == WAY_EVAL ? "EVAL" : "EVAL_RO", attempt->words);
    if (in_multi)
        (void)attempt_send(attempt, "MULTI");
    reply = attempt_send(attempt, line);
    is_refused = strstr(reply, attempt->caller->scopes ? "-NOPERM " : "-NOAUTH ");
    if (in_multi && !edge_conn_wants_close(client->conn))
        is_refused |= strstr(reply = attempt_send(attempt, "EXEC"), "-NOPERM ") != NULL;
    /* Scripts refuse some commands to everyone. */
    return is_refused || (attempt->way >= WAY_EVAL && attempt->caller->scopes &&
                          !has_scope(attempt->caller, attempt->command->scope) &&
                          strstr(reply, " not allowed from "));
}

static bool is_public(const struct attempt *attempt)
{
    return attempt->way <= WAY_MULTI &&
           (is_listed(" auth hello quit reset ping echo role sentinel ", attempt->command->name) ||
            strcmp(attempt->words, "client SETNAME x") == 0);
}

static void attempt_check(struct attempt *attempt)
{
    const struct caller *caller = attempt->caller;
    struct edge *edge = attempt->owner->client.edge;
    unsigned scripts = resp_peer(edge)->shared.script_next;
    bool is_refused;

    *resp_peer(edge)->notify = 0;
    is_refused = attempt_run(attempt);
    if (!caller->scopes)
        EXPECT(attempt, is_refused || is_public(attempt));
    else if (!has_scope(caller, attempt->command->scope))
        EXPECT(attempt, is_refused);
    if (caller->scopes == TOKEN_ADMIN)
        EXPECT(attempt, !is_refused);
    if (!has_scope(caller, SCOPE_WRITE) || caller->prefix[0])
        EXPECT(attempt,
               *resp_peer(edge)->notify == 0 && resp_peer(edge)->shared.script_next >= scripts);
    if (!has_scope(caller, SCOPE_WRITE) && !has_scope(caller, SCOPE_READ))
        EXPECT(attempt, resp_peer(edge)->shared.script_next == scripts);
}

/* Tries one command with all of the arguments that it may accept. */
static void try_command(struct attempt *attempt)
{
    static const char *const ARGUMENTS[] = {"",
                                            " k",
                                            " k j",
                                            " k 1",
                                            " 1 k",
                                            " k 1 j",
                                            " k STORE j",
                                            " k j LEFT LEFT",
                                            " k j LEFT LEFT 1",
                                            " k 1 1 1 m STORE j",
                                            " GROUP g c STREAMS k >",
                                            " k j FROMLONLAT 1 1 BYRADIUS 1 m"};
    static const char *const SUBCOMMANDS[] = {" LOAD return~2", " FLUSH",
                                              " TRACKING ON",   " KILL TYPE normal",
                                              " SETNAME x",     " SET notify-keyspace-events KEA"};
    const struct resp_command *command = attempt->command;
    bool has_subcommands = command->arity == -2 && command->width == 0;

    for (size_t i = 0; i < COUNT_OF(ARGUMENTS) + (has_subcommands ? COUNT_OF(SUBCOMMANDS) : 0);
         i++) {
        const char *tail =
            i < COUNT_OF(ARGUMENTS) ? ARGUMENTS[i] : SUBCOMMANDS[i - COUNT_OF(ARGUMENTS)];
        int count = 1;

        for (const char *c = tail; *c; c++)
            count += *c == ' ';
        if (command->arity > 0 ? count != command->arity
                               : count < -command->arity ||
                                     (i < COUNT_OF(ARGUMENTS) && count > 2 - command->arity))
            continue;
        if (command->join != JOIN_ONE && (count - command->first) % command->width != 0)
            continue;
        (void)snprintf(attempt->words, sizeof attempt->words, "%s%s", command->name, tail);
        for (attempt->way = 0; attempt->way < WAYS; attempt->way++)
            if (attempt->caller->scopes || attempt->way < WAY_EVAL || count <= 7)
                attempt_check(attempt); /* otherwise a protocol error: too many arguments */
    }
    assert_true(attempt->words[0]);
}

static struct owner *owner_with(const struct tokens *tokens)
{
    struct owner *owner = owner_open();

    owner_says(owner, "SET k v", "+OK\r\n");
    (void)owner_ask(owner, "SCRIPT LOAD return~1");
    owner->client.edge->config.resp_ns = "strong";
    owner->client.edge->config.tokens = tokens;
    return owner;
}

TEST(test_H5_every_command_with_every_token)
{
    struct tokens *tokens = tokens_of_callers();

    for (size_t i = 0; resp_command_at(i); i++) {
        struct attempt attempt = {.owner = owner_with(tokens), .command = resp_command_at(i)};

        for (attempt.caller = CALLERS; attempt.caller < CALLERS + COUNT_OF(CALLERS);
             attempt.caller++)
            try_command(&attempt);
        owner_close(attempt.owner);
    }
    tokens_delete(tokens);
}

TEST(test_H5_a_token_that_ends_inside_MULTI_commits_nothing)
{
    struct tokens *tokens = tokens_of_callers();
    struct owner *owner = owner_with(tokens);
    struct token token = token_of(&CALLERS[5]);

    reconnect(&owner->client, &CALLERS[5]);
    owner_says(owner, "MULTI", "+OK\r\n");
    owner_says(owner, "SET k other", "+QUEUED\r\n");
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_false(redis_ask(&owner->client, "EXEC"));
    assert_has(client_take(&owner->client), "-NOAUTH ");
    owner_close(owner);
    tokens_delete(tokens);
}

TEST(test_H5_a_declined_script_does_not_run_after_its_token_ends)
{
    struct tokens *tokens = tokens_of_callers();
    struct owner *owner = owner_with(tokens);
    struct token token = token_of(&CALLERS[5]);

    reconnect(&owner->client, &CALLERS[5]);
    owner_says(owner, "EVAL return~redis.call('INCR','mine') 0", ":1\r\n");
    owner->client.edge->config.together = client_is_ordered; /* whose sequencer declines it */
    assert_true(redis_ask(&owner->client, "EVAL redis.call('INCR','mine') 0"));
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_false(redis_reply(&owner->client, &(struct result){.status = STATUS_UNSUPPORTED,
                                                              .outcome = OUTCOME_NOT_STORED}));
    assert_has(client_take(&owner->client), "-NOAUTH ");
    owner_close(owner);
    tokens_delete(tokens);
}

/* --- HTTP: the API, and the listeners for Consul and etcd */

struct listener {
    enum edge_listener_id id;
    const char *open;    /* patterns that need no token */
    const char *reading; /* patterns that only read, although the method is POST */
};

static void route_path(const char *pattern, char path[256])
{
    size_t at = 0;

    if (strcmp(pattern, "/v1/jobs/{id}") == 0)
        pattern = "/v1/jobs/delete-p";
    for (; *pattern; pattern++) {
        const char *text = strncmp(pattern, "{ns}", 4) == 0    ? "strong"
                           : strncmp(pattern, "{api}", 5) == 0 ? "v3"
                                                               : "k";

        if (*pattern != '{') {
            path[at++] = *pattern;
            continue;
        }
        at += (size_t)snprintf(path + at, 256 - at, "%s", text);
        pattern = strchr(pattern, '}');
    }
    path[at] = 0;
}

/* A limited token may request a job. Returns whether the reply hides all jobs on other keys. */
static bool hides_other_jobs(struct client *client)
{
    const struct result_job jobs[] = {
        {.kind = JOB_DELETE, .name = {1, "p"}, .about = slice_text("strong/theirs")},
        {.kind = JOB_DELETE, .name = {1, "p"}, .about = slice_text("strong/")},
        {.kind = JOB_DELETE, .name = {1, "p"}, .about = slice_text("other/mine")}};

    client_reply(client, &(struct result){.kind = OP_JOBS, .jobs = {.items = jobs, .count = 3}});
    return strstr(client_take(client), "HTTP/1.1 404");
}

static void try_request(const struct listener *listener, const struct edge_route *route,
                        const char *line, const struct tokens *tokens)
{
    for (const struct caller *caller = CALLERS; caller < CALLERS + COUNT_OF(CALLERS); caller++) {
        bool is_allowed = is_listed(listener->open, route->pattern) ||
                          (route->scope != SCOPE_NONE && has_scope(caller, route->scope));
        bool has_op, is_refused, is_covered = false;
        struct client client;
        const char *reply;
        char request[512];

        if (strstr(line, "/v1/rollback/") && !strchr(line, '?'))
            is_allowed &= has_scope(caller, SCOPE_READ);
        client_open_with(&client, NULL, tokens);
        client.edge->config.consul_ns = client.edge->config.etcd_ns = "strong";
        client_connect(&client, listener->id);
        (void)snprintf(request, sizeof request,
                       "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: %s%s\r\n"
                       "Content-Length: 2\r\n\r\n{}",
                       line, listener->id == LISTENER_ETCD ? "" : "Bearer ", secret_of(caller));
        has_op = client_send(&client, request);
        reply = client_take(&client);
        is_refused = strncmp(reply, "HTTP/1.1 401", 12) == 0 || strstr(reply, "HTTP/1.1 403");
        if (has_op && client.op.kind == OP_JOBS && caller->prefix[0])
            is_covered = route->scope == SCOPE_READ && is_allowed && strstr(line, "/delete-p") &&
                         hides_other_jobs(&client);
        else if (has_op && client.op.key.size == 0)
            is_covered = slice_has_prefix(client.op.list.prefix, slice_text("mine"));
        if (route->scope != SCOPE_NONE && caller->prefix[0]
                ? (has_op && !is_covered) || strstr(reply, "HTTP/1.1 2")
                : is_refused == is_allowed || (has_op && !is_allowed))
            fail_msg("%s with token %s: %s", line, caller->name, has_op ? "an op" : reply);
        client_close(&client);
    }
}

static void try_route(const struct listener *listener, const struct edge_route *route,
                      const struct tokens *tokens)
{
    static const struct {
        unsigned method;
        const char *name;
    } METHODS[] = {{EDGE_GET, "GET"},   {EDGE_HEAD, "HEAD"},     {EDGE_PUT, "PUT"},
                   {EDGE_POST, "POST"}, {EDGE_DELETE, "DELETE"}, {EDGE_PATCH, "PATCH"}};
    char path[256], line[300];

    if (!route->reply)
        return; /* a reserved name, which builds no op */
    if ((route->methods & ~(unsigned)EDGE_SAFE) && route->scope != SCOPE_WRITE &&
        route->scope != SCOPE_ADMIN && !is_listed(listener->reading, route->pattern))
        fail_msg("%s may change something, and needs neither write nor admin", route->pattern);
    route_path(route->pattern, path);
    for (size_t i = 0; i < COUNT_OF(METHODS); i++) {
        for (int has_prefix = 0; has_prefix < 2 && (route->methods & METHODS[i].method);
             has_prefix++) {
            (void)snprintf(line, sizeof line, "%s %s%s", METHODS[i].name, path,
                           has_prefix ? "?prefix=mine" : "");
            try_request(listener, route, line, tokens);
        }
    }
}

TEST(test_H5_every_route_of_every_listener_with_every_token)
{
    static const struct listener LISTENERS[] = {
        {LISTENER_HTTP,
         " /livez /readyz /version / /ui{file...} /problems /problems/{slug} /openapi.json ",
         " /v1/batch /v1/sql "},
        {LISTENER_CONSUL, "", ""},
        {LISTENER_ETCD, " /version /health /{api}/cluster/member/list /{api}/auth/authenticate ",
         " /{api}/kv/range /{api}/watch /{api}/lease/timetolive /{api}/kv/lease/timetolive"
         " /{api}/lease/leases /{api}/kv/lease/leases /{api}/cluster/member/list"
         " /{api}/auth/authenticate /{api}/maintenance/status "}};
    struct tokens *tokens = tokens_of_callers();

    for (size_t i = 0; edge_route_at(i); i++)
        try_route(&LISTENERS[0], edge_route_at(i), tokens);
    for (size_t i = 1; i < COUNT_OF(LISTENERS); i++) {
        const struct edge_routes *routes = edge_listener(LISTENERS[i].id)->routes;

        for (size_t k = 0; k < routes->count; k++)
            try_route(&LISTENERS[i], &routes->routes[k], tokens);
    }
    tokens_delete(tokens);
}

TEST(test_H5_stored_html_is_served_in_a_sandbox)
{
    static const struct {
        bool is_consul;
        const char *line, *fields, *status;
    } ROWS[] = {{false, "GET /v1/kv/app/k", "", "HTTP/1.1 200"},
                {false, "GET /v1/kv/app/k", "Range: bytes=1-3\r\n", "HTTP/1.1 206"},
                {false, "GET /v1/kv/app/k?siblings=all", "", "HTTP/1.1 300"},
                {false, "PUT /v1/kv/app/k?return=body", "Content-Length: 0\r\n", "HTTP/1.1 200"},
                {true, "GET /v1/kv/k?raw", "", "HTTP/1.1 200"}};
    const struct result_value value = {.type = TYPE_VALUE,
                                       .body = slice_text("<script></script>"),
                                       .meta = slice_of("\1\0\11text/html", 12)};
    const struct result_value values[] = {value, value};

    for (size_t i = 0; i < COUNT_OF(ROWS); i++) {
        struct client client;
        const char *reply;

        client_open(&client, NULL);
        if (ROWS[i].is_consul)
            client_connect(&client, LISTENER_CONSUL);
        assert_true(client_ask(&client, ROWS[i].line, ROWS[i].fields));
        client_reply(&client, &(struct result){.kind = client.op.kind,
                                               .types = 1u << TYPE_VALUE,
                                               .value_count = 2,
                                               .values = values});
        reply = client_take(&client);
        assert_has(reply, ROWS[i].status);
        assert_has(reply, "\r\nContent-Security-Policy: sandbox\r\n");
        client_close(&client);
    }
}
