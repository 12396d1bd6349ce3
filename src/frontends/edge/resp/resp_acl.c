/* resp_acl.c: ACL, as far as it makes sense where users are API tokens: a client is the user
 * `default`, and may do what its token lets it do. Tokens are made and revoked elsewhere. */
#include "resp.h"

/* Words of Redis for the groups of our table; the first ones are scopes. */
static const struct {
    const char *word, *group;
} acl_groups[] = {{"read", NULL},
                  {"write", NULL},
                  {"keyspace", "generic"},
                  {"string", "string"},
                  {"list", "list"},
                  {"hash", "hash"},
                  {"set", "set"},
                  {"sortedset", "sorted-set"},
                  {"bitmap", "bitmap"},
                  {"hyperloglog", "hyperloglog"},
                  {"geo", "geo"},
                  {"stream", "stream"},
                  {"pubsub", "pubsub"},
                  {"connection", "connection"},
                  {"transaction", "transactions"},
                  {"scripting", "scripting"}};
#define ACL_GROUPS (sizeof acl_groups / sizeof acl_groups[0])

static bool acl_is_in(const struct resp_command *command, size_t group)
{
    if (acl_groups[group].group)
        return strcmp(command->group, acl_groups[group].group) == 0;
    return command->scope == (group == 0 ? SCOPE_READ : SCOPE_WRITE);
}

/* CAT [category] */
static enum resp_verdict acl_categories(struct resp_call *call)
{
    const struct resp_command *command;
    size_t group = 0, count = 0;
    char name[64];

    if (call->count == 2) {
        resp_put_count(call->out, ACL_GROUPS);
        for (size_t i = 0; i < ACL_GROUPS; i++)
            resp_put_text(call->out, acl_groups[i].word);
        return RESP_DONE;
    }
    while (group < ACL_GROUPS && !resp_is_word(call->args[2], acl_groups[group].word))
        group++;
    edge_text_copy(name, sizeof name, call->args[2]);
    if (group == ACL_GROUPS)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "Unknown category '", name, "'");
    for (size_t i = 0; (command = resp_command_at(i)); i++)
        count += acl_is_in(command, group);
    resp_put_count(call->out, count);
    for (size_t i = 0; (command = resp_command_at(i)); i++)
        if (acl_is_in(command, group))
            resp_put_text(call->out, command->name);
    return RESP_DONE;
}

/* What this client may do, as Redis spells it. */
struct acl_rules {
    char keys[KEY_SIZE_MAX + 4];
    const char *commands, *channels;
    bool is_open; /* nobody needs a password */
};

static void acl_read(const struct resp_call *call, struct acl_rules *rules)
{
    const struct edge_config *config = &call->conn->edge->config;
    const struct token *token = call->resp->token && config->tokens
                                    ? tokens_find_id(config->tokens, call->resp->token)
                                    : NULL;
    bool is_partial = token && token->prefix_size > 0;
    const uint8_t *slash = is_partial ? memchr(token->prefix, '/', token->prefix_size) : NULL;

    *rules = (struct acl_rules){.keys = "~*", .is_open = !edge_auth_is_required(config)};
    if (slash) /* what stands before it is a namespace */
        (void)snprintf(rules->keys, sizeof rules->keys, "~%.*s*",
                       (int)(token->prefix + token->prefix_size - slash - 1),
                       (const char *)slash + 1);
    rules->channels = is_partial && call->resp->app.size == 0 ? "" : "&*";
    rules->commands =
        !token || (token->scopes & (TOKEN_WRITE | TOKEN_ADMIN)) ? "+@all" : "+@all -@write";
}

static enum resp_verdict acl_list(struct resp_call *call)
{
    struct acl_rules rules;
    char line[sizeof rules.keys + 64];

    acl_read(call, &rules);
    (void)snprintf(line, sizeof line, "user default on %s%s %s%s%s", rules.is_open ? "nopass " : "",
                   rules.keys, rules.channels, rules.channels[0] ? " " : "", rules.commands);
    resp_put_count(call->out, 1);
    resp_put_text(call->out, line);
    return RESP_DONE;
}

static enum resp_verdict acl_user(struct resp_call *call)
{
    struct acl_rules rules;

    if (!resp_is_word(call->args[2], "default")) {
        resp_put_null(call->out, call->resp);
        return RESP_DONE;
    }
    acl_read(call, &rules);
    resp_put_pairs(call->out, call->resp, 6);
    resp_put_text(call->out, "flags");
    resp_put_members(call->out, call->resp, rules.is_open ? 2 : 1);
    resp_put_text(call->out, "on");
    if (rules.is_open)
        resp_put_text(call->out, "nopass");
    resp_put_text(call->out, "passwords");
    resp_put_count(call->out, 0);
    resp_put_field(call->out, "commands", slice_text(rules.commands));
    resp_put_field(call->out, "keys", slice_text(rules.keys));
    resp_put_field(call->out, "channels", slice_text(rules.channels));
    resp_put_text(call->out, "selectors");
    resp_put_count(call->out, 0);
    return RESP_DONE;
}

static enum resp_verdict acl_users(struct resp_call *call)
{
    resp_put_count(call->out, 1);
    resp_put_text(call->out, "default");
    return RESP_DONE;
}

static enum resp_verdict acl_who(struct resp_call *call)
{
    resp_put_text(call->out, "default");
    return RESP_DONE;
}

static enum resp_verdict acl_refuse(struct resp_call *call)
{
    return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                      "Gossamer has API tokens in place of users: manage them with `gossamer token "
                      "add` and `gossamer token revoke`");
}

static const struct resp_word acl_words[] = {{"cat", 2, 3, acl_categories},
                                             {"deluser", 3, UINT32_MAX, acl_refuse},
                                             {"getuser", 3, 3, acl_user},
                                             {"list", 2, 2, acl_list},
                                             {"setuser", 3, UINT32_MAX, acl_refuse},
                                             {"users", 2, 2, acl_users},
                                             {"whoami", 2, 2, acl_who},
                                             {0}};

RESP_RENDER(resp_acl)
{
    (void)result;
    return resp_answer_word(call, acl_words);
}
