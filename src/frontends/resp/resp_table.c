/* resp_table.c: the front end's command table, generated from proto/redis_commands.def. This file
 * looks commands up, counts them for /metrics and describes them for COMMAND. */
#include "glob.h"
#include "resp.h"
#include "redis.h"

static const struct resp_command RESP_COMMANDS[] = {
#define COMMAND(...) {__VA_ARGS__},
#include "redis_commands.def"
};

#define RESP_COMMAND_COUNT (sizeof RESP_COMMANDS / sizeof RESP_COMMANDS[0])
_Static_assert(RESP_COMMAND_COUNT <= RESP_COMMANDS_MAX, "each is counted");

const struct resp_command *resp_command_at(size_t index)
{
    return index < RESP_COMMAND_COUNT ? &RESP_COMMANDS[index] : NULL;
}

/* The one that is wanted is found by halving. */
const struct resp_command *resp_command_find(struct slice name)
{
    size_t low = 0, high = RESP_COMMAND_COUNT;

    while (low < high) {
        const struct resp_command *command = &RESP_COMMANDS[(low + high) / 2];
        int order = text_word_compare(name, command->name);

        if (order == 0)
            return command;
        if (order < 0)
            high = (low + high) / 2;
        else
            low = (low + high) / 2 + 1;
    }
    return NULL;
}

/* --- counting */

void resp_count(struct edge *edge, const struct resp_command *command, const char *subcommand)
{
    struct resp_stats *stats = &resp_peer(edge)->stats;
    uint64_t second = edge->wall_ms / 1000;

    resp_peer(edge)->resp_counts[command - RESP_COMMANDS]++;
    resp_stats_of(edge, command, subcommand)->received++;
    if (second != stats->second) {
        stats->in_last_second = second == stats->second + 1 ? stats->in_second : 0;
        stats->in_second = 0;
        stats->second = second;
    }
    stats->in_second++;
}

void resp_counts_put(struct edge_out *out, const struct edge *edge)
{
    EDGE_PUT(out, "# HELP gossamer_resp_commands_total Commands of Redis clients.\n"
                  "# TYPE gossamer_resp_commands_total counter\n");
    for (size_t i = 0; i < RESP_COMMAND_COUNT; i++) {
        edge_put_texts(out, "gossamer_resp_commands_total{command=\"", RESP_COMMANDS[i].name,
                       "\"} ", NULL);
        edge_put_number(out, resp_peer(edge)->resp_counts[i]);
        EDGE_PUT(out, "\n");
    }
}

/* --- COMMAND */

/* The positions of a command's keys. A negative `last` counts from the end. */
struct table_keys {
    const char *names; /* of the commands, each between two spaces */
    int first, last, step;
};

/* The commands whose keys do not follow from `first` and `width`. As in Redis, keys that follow a
 * count or a keyword are omitted. Redis 7 reports the first row for each subcommand. */
static const struct table_keys TABLE_KEYS[] = {
    {" memory object xgroup xinfo ", 2, 2, 1},
    {" georadius georadiusbymember move sort sort_ro spublish zdiffstore zinterstore zunionstore ",
     1, 1, 1},
    {" blmove brpoplpush copy geosearchstore lcs lmove rename renamenx rpoplpush smove "
     "zrangestore ",
     1, 2, 1},
    {" pfcount pfmerge sdiff sdiffstore sinter sinterstore ssubscribe sunion sunionstore "
     "sunsubscribe ",
     1, -1, 1},
    {" blpop brpop bzpopmax bzpopmin ", 1, -2, 1},
    {" bitop ", 2, -1, 1},
    {" msetnx ", 1, -1, 2},
};

static bool table_names(const char *names, const struct resp_command *command)
{
    size_t size = strlen(command->name);

    for (const char *at = names; at; at = strchr(at + 1, ' '))
        if (strncmp(at + 1, command->name, size) == 0 && at[size + 1] == ' ')
            return true;
    return false;
}

static struct table_keys table_keys_of(const struct resp_command *command)
{
    int has_key = command->width > 0;

    for (size_t i = 0; i < sizeof TABLE_KEYS / sizeof TABLE_KEYS[0]; i++)
        if (table_names(TABLE_KEYS[i].names, command))
            return TABLE_KEYS[i];
    if (command->join != JOIN_ONE && command->first == 1)
        return (struct table_keys){NULL, 1, -1, command->width};
    return (struct table_keys){NULL, has_key, has_key, has_key};
}

/* The commands with further keys, whose positions depend on the arguments. */
static const struct table_movable {
    const char *names;
    enum { KEYS_COUNTED, KEYS_PAIRED, KEYS_STREAMS, KEYS_STORE } kind;
    uint32_t at; /* the argument that counts the keys, or the first one that can be a keyword */
} TABLE_MOVABLE[] = {
    {" lmpop sintercard zdiff zinter zintercard zmpop zunion ", KEYS_COUNTED, 1},
    {" blmpop bzmpop eval eval_ro evalsha evalsha_ro fcall fcall_ro zdiffstore zinterstore "
     "zunionstore ",
     KEYS_COUNTED, 2},
    {" msetex ", KEYS_PAIRED, 1},
    {" xread ", KEYS_STREAMS, 1},
    {" xreadgroup ", KEYS_STREAMS, 4},
    {" sort sort_ro ", KEYS_STORE, 2},
    {" georadiusbymember ", KEYS_STORE, 5},
    {" georadius ", KEYS_STORE, 6}};

static const struct table_movable *table_movable_of(const struct resp_command *command)
{
    for (size_t i = 0; i < sizeof TABLE_MOVABLE / sizeof TABLE_MOVABLE[0]; i++)
        if (table_names(TABLE_MOVABLE[i].names, command))
            return &TABLE_MOVABLE[i];
    return NULL;
}

/* Returns how many movable keys a command has, from argument `*first` on; -1: it is malformed. */
static int64_t table_find_movable(const struct table_movable *movable, const struct slice *args,
                                  uint32_t count, uint32_t *first)
{
    int64_t keys = 0;

    *first = movable->at + 1;
    if (movable->kind <= KEYS_PAIRED)
        return resp_integer(args[movable->at], &keys) && keys >= 0 &&
                       keys <= (count - *first) / (movable->kind == KEYS_PAIRED ? 2 : 1)
                   ? keys
                   : -1;
    for (uint32_t i = movable->at; i + 1 < count; i++) {
        if (movable->kind == KEYS_STREAMS && resp_is_word(args[i], "streams")) {
            *first = i + 1;
            return (count - *first) % 2 == 0 ? (int64_t)(count - *first) / 2 : -1;
        }
        if (movable->kind == KEYS_STORE &&
            (resp_is_word(args[i], "store") || resp_is_word(args[i], "storedist"))) {
            *first = ++i;
            keys = 1;
        } else if (resp_is_word(args[i], "by") || resp_is_word(args[i], "get")) {
            i++;
        }
    }
    return movable->kind == KEYS_STORE ? keys : -1;
}

uint32_t resp_first_key(const struct resp_call *call)
{
    const struct table_movable *movable = table_movable_of(call->command);
    uint32_t first = (uint32_t)table_keys_of(call->command).first;

    if (first == 0 && movable && table_find_movable(movable, call->args, call->count, &first) <= 0)
        return 0;
    return first < call->count ? first : 0;
}

/* GETKEYS command [argument ...] */
static enum resp_verdict table_get_keys(struct resp_call *call)
{
    const struct slice *args = call->args + 2;
    const struct resp_command *command = resp_command_find(args[0]);
    const struct table_movable *movable = command ? table_movable_of(command) : NULL;
    int count = (int)call->count - 2, fixed = 0;
    struct table_keys keys;
    uint32_t first = 0;
    int64_t more;

    if (!command)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "Invalid command specified");
    keys = table_keys_of(command);
    if (keys.step == 0 && !movable)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "The command has no key arguments");
    if (!redis_arity_fits(command->arity, (uint32_t)count))
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "Invalid number of arguments specified for command");
    more = movable ? table_find_movable(movable, args, (uint32_t)count, &first) : 0;
    if (more < 0 && command->flags & CMD_SCRIPT) /* a script need not have keys */
        more = 0;
    keys.last += keys.last < 0 ? count : 0;
    if (more < 0 || keys.last >= count)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "Invalid arguments specified for command");
    if (keys.step > 0 && keys.last >= keys.first)
        fixed = (keys.last - keys.first) / keys.step + 1;
    resp_put_count(call->out, (size_t)(fixed + more));
    for (int i = 0; i < fixed; i++)
        resp_put_bulk(call->out, args[keys.first + i * keys.step]);
    for (int64_t i = 0; i < more; i++)
        resp_put_bulk(call->out, args[first + i * (movable->kind == KEYS_PAIRED ? 2 : 1)]);
    return RESP_DONE;
}

const char *resp_subcommands(const struct resp_command *command)
{
    static const char *const rows[][2] = {
        {"acl", "cat getuser help list users whoami"},
        {"client", "caching getname getredir help id info kill list no-evict pause reply setname "
                   "tracking trackinginfo unblock unpause"},
        {"cluster", "help info keyslot myid nodes shards slots"},
        {"command", "count docs getkeys help info list"},
        {"config", "get help resetstat set"},
        {"function", "delete dump flush help kill list load restore stats"},
        {"latency", "doctor graph help histogram history latest reset"},
        {"memory", "doctor help malloc-stats purge stats usage"},
        {"object", "encoding help refcount"},
        {"pubsub", "channels help numpat numsub shardchannels shardnumsub"},
        {"script", "exists flush help kill load show"},
        {"slowlog", "get help len reset"},
        {"xgroup", "create createconsumer delconsumer destroy help setid"},
        {"xinfo", "consumers groups help stream"}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (strcmp(rows[i][0], command->name) == 0)
            return rows[i][1];
    return NULL;
}

/* Name, arity, flags, first key, last key, step between keys, and the four lists that Redis 7 adds:
 * ACL categories, tips, key specifications and subcommands. Those are empty. */
static void table_put_info(struct edge_out *out, const struct resp_command *command)
{
    struct table_keys keys = table_keys_of(command);
    bool is_pubsub = strcmp(command->group, "pubsub") == 0, is_movable = table_movable_of(command);

    resp_put_count(out, 10);
    resp_put_text(out, command->name);
    resp_put_number(out, command->arity);
    resp_put_count(out, (size_t)(command->scope != SCOPE_NONE) + is_pubsub + is_movable);
    if (command->scope != SCOPE_NONE)
        edge_put_text(out, command->scope == SCOPE_WRITE ? "+write\r\n" : "+readonly\r\n");
    if (is_pubsub)
        EDGE_PUT(out, "+pubsub\r\n");
    if (is_movable)
        EDGE_PUT(out, "+movablekeys\r\n");
    resp_put_number(out, keys.first);
    resp_put_number(out, keys.last);
    resp_put_number(out, keys.step);
    EDGE_PUT(out, "*0\r\n*0\r\n*0\r\n*0\r\n");
}

static void table_put_docs(struct resp_call *call, const struct resp_command *command)
{
    const char *between = command->difference[0] ? ". Note: " : "";

    resp_put_text(call->out, command->name);
    resp_put_pairs(call->out, call->resp, 3);
    resp_put_text(call->out, "summary");
    edge_put_number_header(
        call->out, "$", strlen(command->summary) + strlen(between) + strlen(command->difference));
    edge_put_texts(call->out, command->summary, between, command->difference, "\r\n", NULL);
    resp_put_field(call->out, "since", slice_text("1.0.0"));
    resp_put_field(call->out, "group", slice_text(command->group));
}

/* DOCS of the commands named, or of all. */
static void table_docs(struct resp_call *call)
{
    size_t count = call->count > 2 ? 0 : RESP_COMMAND_COUNT;

    for (uint32_t i = 2; i < call->count; i++)
        count += resp_command_find(call->args[i]) != NULL;
    resp_put_pairs(call->out, call->resp, count);
    for (size_t i = 0; call->count == 2 && i < RESP_COMMAND_COUNT; i++)
        table_put_docs(call, &RESP_COMMANDS[i]);
    for (uint32_t i = 2; i < call->count; i++)
        if (resp_command_find(call->args[i]))
            table_put_docs(call, resp_command_find(call->args[i]));
}

/* INFO of the commands named, or of all. */
static void table_infos(struct resp_call *call)
{
    if (call->count <= 2) {
        resp_put_count(call->out, RESP_COMMAND_COUNT);
        for (size_t i = 0; i < RESP_COMMAND_COUNT; i++)
            table_put_info(call->out, &RESP_COMMANDS[i]);
        return;
    }
    resp_put_count(call->out, call->count - 2);
    for (uint32_t i = 2; i < call->count; i++) {
        const struct resp_command *command = resp_command_find(call->args[i]);

        if (command)
            table_put_info(call->out, command);
        else
            resp_put_null(call->out, call->resp);
    }
}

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

/* Returns the index of a category in acl_groups, or ACL_GROUPS. */
static size_t acl_find_group(struct slice word)
{
    size_t group = 0;

    while (group < ACL_GROUPS && !resp_is_word(word, acl_groups[group].word))
        group++;
    return group;
}

/* Returns whether Redis has a category that acl_groups lacks. */
static bool acl_is_unsupported(struct slice word)
{
    return resp_is_word(word, "admin") || resp_is_word(word, "blocking") ||
           resp_is_word(word, "dangerous") || resp_is_word(word, "fast") ||
           resp_is_word(word, "slow");
}

/* Counts the names of a command and its subcommands that match, and writes them unless `out` is
 * NULL. */
static size_t table_list_one(struct edge_out *out, const struct resp_command *command,
                             struct slice pattern)
{
    const char *next = resp_subcommands(command);
    size_t count = 0;
    char name[64];

    (void)snprintf(name, sizeof name, "%s", command->name);
    for (;;) {
        int size = next ? (int)strcspn(next, " ") : 0;

        if (glob_matches(pattern, slice_text(name))) {
            count++;
            if (out)
                resp_put_text(out, name);
        }
        if (size == 0)
            return count;
        (void)snprintf(name, sizeof name, "%s|%.*s", command->name, size, next);
        next += size + (next[size] == ' ');
    }
}

/* LIST [FILTERBY PATTERN pattern | FILTERBY MODULE name | FILTERBY ACLCAT category] */
static enum resp_verdict table_list(struct resp_call *call)
{
    bool is_filtered = call->count == 5 && resp_is_word(call->args[2], "filterby");
    bool is_category = is_filtered && resp_is_word(call->args[3], "aclcat");
    struct slice pattern = is_filtered && !is_category ? call->args[4] : slice_text("*");
    size_t count = 0, group = is_category ? acl_find_group(call->args[4]) : ACL_GROUPS;

    if (is_category && acl_is_unsupported(call->args[4]))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                          "this category is not supported: see ACL CAT");
    if (is_category ? group == ACL_GROUPS : is_filtered && resp_is_word(call->args[3], "module"))
        pattern = SLICE_NONE; /* an unknown category has no commands, and there are no modules */
    else if (call->count != 2 && !is_category &&
             (!is_filtered || !resp_is_word(call->args[3], "pattern")))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    for (size_t i = 0; i < RESP_COMMAND_COUNT; i++)
        if (group == ACL_GROUPS || acl_is_in(&RESP_COMMANDS[i], group))
            count += table_list_one(NULL, &RESP_COMMANDS[i], pattern);
    resp_put_count(call->out, count);
    for (size_t i = 0; i < RESP_COMMAND_COUNT; i++)
        if (group == ACL_GROUPS || acl_is_in(&RESP_COMMANDS[i], group))
            (void)table_list_one(call->out, &RESP_COMMANDS[i], pattern);
    return RESP_DONE;
}

RESP_RENDER(resp_commands)
{
    (void)result;
    if (call->count == 1 || resp_is_word(call->args[1], "info"))
        table_infos(call);
    else if (resp_is_word(call->args[1], "list"))
        return table_list(call);
    else if (resp_is_word(call->args[1], "getkeys") && call->count > 2)
        return table_get_keys(call);
    else if (resp_is_word(call->args[1], "count"))
        resp_put_number(call->out, RESP_COMMAND_COUNT);
    else if (resp_is_word(call->args[1], "docs"))
        table_docs(call);
    else
        return resp_no_word(call);
    return RESP_DONE;
}

/* --- ACL. Users are API tokens: a client is the user `default`, with the rights of its token. */

/* CAT [category] */
static enum resp_verdict acl_categories(struct resp_call *call)
{
    const struct resp_command *command;
    size_t group, count = 0;
    char name[64];

    if (call->count == 2) {
        resp_put_count(call->out, ACL_GROUPS);
        for (size_t i = 0; i < ACL_GROUPS; i++)
            resp_put_text(call->out, acl_groups[i].word);
        return RESP_DONE;
    }
    group = acl_find_group(call->args[2]);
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

/* USERS and WHOAMI */
static enum resp_verdict acl_users(struct resp_call *call)
{
    if (resp_is_word(call->args[1], "users"))
        resp_put_count(call->out, 1);
    return resp_reply_bulk(call, slice_text("default"));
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
                                             {"whoami", 2, 2, acl_users},
                                             {0}};

RESP_RENDER(resp_acl)
{
    (void)result;
    return resp_answer_word(call, acl_words);
}
