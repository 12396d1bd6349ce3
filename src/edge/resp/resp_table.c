/* resp_table.c: the front end's command table, generated from proto/redis_commands.def. This file
 * looks commands up, counts them for /metrics and describes them for COMMAND. */
#include <strings.h>

#include "glob.h"
#include "resp.h"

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

/* Orders a name in any case and one in lower case: most differ at once. */
static int resp_command_order(struct slice name, const char *lower)
{
    for (size_t i = 0; i < name.size; i++) {
        int c = name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] | 0x20 : name.data[i];

        if (!lower[i] || c != lower[i])
            return lower[i] ? c - lower[i] : 1;
    }
    return lower[name.size] ? -1 : 0;
}

/* The one that is wanted is found by halving. */
const struct resp_command *resp_command_find(struct slice name)
{
    size_t low = 0, high = RESP_COMMAND_COUNT;

    while (low < high) {
        const struct resp_command *command = &RESP_COMMANDS[(low + high) / 2];
        int order = resp_command_order(name, command->name);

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

void resp_count(struct edge *edge, const struct resp_command *command)
{
    resp_peer(edge)->resp_counts[command - RESP_COMMANDS]++;
}

void resp_counts_put(struct edge_out *out, const struct edge *edge)
{
    EDGE_PUT(out, "# HELP gossamer_resp_commands_total commands of Redis clients\n"
                  "# TYPE gossamer_resp_commands_total counter\n");
    for (size_t i = 0; i < RESP_COMMAND_COUNT; i++) {
        EDGE_PUT(out, "gossamer_resp_commands_total{command=\"");
        edge_put_text(out, RESP_COMMANDS[i].name);
        EDGE_PUT(out, "\"} ");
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
    {" object xgroup xinfo ", 2, 2, 1},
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

static struct table_keys table_keys_of(const struct resp_command *command)
{
    size_t size = strlen(command->name);
    int has_key = command->width > 0;

    for (size_t i = 0; i < sizeof TABLE_KEYS / sizeof TABLE_KEYS[0]; i++)
        for (const char *at = TABLE_KEYS[i].names; at; at = strchr(at + 1, ' '))
            if (strncmp(at + 1, command->name, size) == 0 && at[size + 1] == ' ')
                return TABLE_KEYS[i];
    if (command->join != JOIN_ONE && command->first == 1)
        return (struct table_keys){NULL, 1, -1, command->width};
    return (struct table_keys){NULL, has_key, has_key, has_key};
}

/* Name, arity, flags, first key, last key, step between keys. */
static void table_put_info(struct edge_out *out, const struct resp_command *command)
{
    struct table_keys keys = table_keys_of(command);

    resp_put_count(out, 6);
    resp_put_text(out, command->name);
    resp_put_number(out, command->arity);
    resp_put_count(out, command->scope == SCOPE_NONE ? 0 : 1);
    if (command->scope != SCOPE_NONE)
        edge_put_text(out, command->scope == SCOPE_WRITE ? "+write\r\n" : "+readonly\r\n");
    resp_put_number(out, keys.first);
    resp_put_number(out, keys.last);
    resp_put_number(out, keys.step);
}

static void table_put_docs(struct resp_call *call, const struct resp_command *command)
{
    const char *between = command->difference[0] ? ". Note: " : "";

    resp_put_text(call->out, command->name);
    resp_put_pairs(call->out, call->resp, 3);
    resp_put_text(call->out, "summary");
    EDGE_PUT(call->out, "$");
    edge_put_number(call->out,
                    strlen(command->summary) + strlen(between) + strlen(command->difference));
    EDGE_PUT(call->out, "\r\n");
    edge_put_text(call->out, command->summary);
    edge_put_text(call->out, between);
    edge_put_text(call->out, command->difference);
    EDGE_PUT(call->out, "\r\n");
    resp_put_text(call->out, "since");
    resp_put_text(call->out, "1.0.0");
    resp_put_text(call->out, "group");
    resp_put_text(call->out, command->group);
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

/* LIST [FILTERBY PATTERN pattern] */
static enum resp_verdict table_list(struct resp_call *call)
{
    struct slice pattern = call->count == 5 ? call->args[4] : slice_text("*");
    size_t count = 0;

    if (call->count != 2 && (call->count != 5 || !resp_is_word(call->args[2], "filterby") ||
                             !resp_is_word(call->args[3], "pattern")))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    for (size_t i = 0; i < RESP_COMMAND_COUNT; i++)
        count += glob_matches(pattern, slice_text(RESP_COMMANDS[i].name));
    resp_put_count(call->out, count);
    for (size_t i = 0; i < RESP_COMMAND_COUNT; i++)
        if (glob_matches(pattern, slice_text(RESP_COMMANDS[i].name)))
            resp_put_text(call->out, RESP_COMMANDS[i].name);
    return RESP_DONE;
}

RESP_RENDER(resp_commands)
{
    (void)result;
    if (call->count == 1 || resp_is_word(call->args[1], "info")) {
        table_infos(call);
    } else if (resp_is_word(call->args[1], "list")) {
        return table_list(call);
    } else if (resp_is_word(call->args[1], "count")) {
        resp_put_number(call->out, RESP_COMMAND_COUNT);
    } else if (resp_is_word(call->args[1], "docs")) {
        table_docs(call);
    } else {
        return resp_no_word(call);
    }
    return RESP_DONE;
}
