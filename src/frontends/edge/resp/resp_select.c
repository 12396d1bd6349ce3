/* resp_select.c: the databases of clients, which are namespaces, and how they get one order while
 * they are empty, where resp.conflict says so. The driver sees to the first one; any other is asked
 * for when somebody selects it:
 *
 *   SELECT 3 --> db3 strong, if it has no settings and no keys --> +OK
 *
 * Nothing is carried out before that is decided: it would be a value that commands of one order
 * then find, or lose. There is none behind the last one: it would stay without an order. */
#include "resp_track.h"

/* "0" is the configured namespace, "3" is "db3", anything else a name. */
static struct slice select_name(const struct resp_call *call, char text[NS_SIZE_MAX + 1])
{
    struct slice name = call->args[1];
    bool is_number = name.size > 0 && name.size < NS_SIZE_MAX - 2;

    for (size_t i = 0; i < name.size; i++)
        is_number = is_number && text_is_digit(name.data[i]);
    if (resp_is_word(name, "0"))
        return slice_text(call->conn->edge->config.resp_ns);
    if (!is_number)
        return name;
    memcpy(text, "db", 2);
    memcpy(text + 2, name.data, name.size);
    return slice_of(text, name.size + 2);
}

/* Returns whether SELECT names a numbered database that should be strong and is not. */
static bool select_is_new(const struct resp_call *call, struct slice name, int64_t *number)
{
    const struct edge_config *config = &call->conn->edge->config;

    return config->awaited && resp_integer(call->args[1], number) && *number != 0 &&
           !config->ordered(config->context, name);
}

RESP_BUILD(resp_select_build)
{
    char text[NS_SIZE_MAX + 1];
    struct slice name = select_name(call, text);
    int64_t number;

    if (call->slot->resp.step > 0)
        return resp_track_ask(call, resp_ns(call->resp), true);
    if (!select_is_new(call, name, &number))
        return RESP_DONE;
    if (number < 0 || number > RESP_DATABASE_LAST)
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "DB index is out of range: databases are 0 to 15");
    if (!resp_may_also(call, SCOPE_WRITE))
        return RESP_DONE; /* it is selected, but not created */
    if (!resp_text(call, name, &call->op->ns))
        return RESP_FAULT;
    call->op->kind = OP_SPACE_PUT;
    call->op->condition = CONDITION_ABSENT;
    call->op->space.settings = (struct space_settings){
        .set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG, .placement = PLACEMENT_PREFERRED};
    return RESP_OP;
}

/* PRECONDITION, CONFLICT: there are settings or keys, and it stays as it is. */
RESP_RENDER(resp_select)
{
    struct slice ns;
    char text[NS_SIZE_MAX + 1];
    int64_t number;

    if (call->slot->resp.step > 0)
        return resp_tracked(call, result);
    if (result)
        resp_args(call);
    if (result && result->status == STATUS_FULL)
        return resp_fault(call, PROBLEM_CONFLICT,
                          "the database cannot be created: at most 256 namespaces can have their "
                          "own settings");
    if (result && result->status != STATUS_OK && result->status != STATUS_PRECONDITION &&
        result->status != STATUS_CONFLICT)
        return resp_fault(call, PROBLEM_NOT_READY, "-LOADING the database cannot be opened yet: ",
                          status_text(result->status));
    ns = select_name(call, text);
    if (!edge_ns_check(call->fault, ns))
        return RESP_FAULT;
    memcpy(call->resp->ns, ns.data, ns.size);
    call->resp->ns_size = (uint8_t)ns.size;
    call->resp->is_database_uncreated = !result && select_is_new(call, ns, &number);
    return call->resp->track ? RESP_OP : resp_ok(call); /* the op tracks the keys there */
}

enum resp_verdict resp_select_in_script(struct resp_call *call)
{
    char text[NS_SIZE_MAX + 1];
    int64_t number;

    if (slice_equal(select_name(call, text), resp_ns(call->resp)))
        return resp_ok(call);
    return resp_fault(call, PROBLEM_BAD_REQUEST,
                      resp_integer(call->args[1], &number) &&
                              (number < 0 || number > RESP_DATABASE_LAST)
                          ? "DB index is out of range"
                          : "a script cannot select another database");
}

bool resp_is_early(struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    const struct resp_command *command = call->command;
    struct slice ns = resp_ns(call->resp);
    bool is_about_keys = command->scope != SCOPE_NONE && strcmp(command->group, "pubsub") != 0 &&
                         strcmp(command->name, "info") != 0 && strcmp(command->name, "config") != 0;

    if (!is_about_keys)
        return false;
    if (config->joined && !config->joined(config->context))
        (void)resp_fault(call, PROBLEM_NOT_READY,
                         "-LOADING the peer is starting: try again in a moment");
    else if (config->awaited && config->awaited(config->context, ns))
        (void)resp_fault(call, PROBLEM_NOT_READY,
                         "-LOADING the database is being created: try again in a moment");
    else if (call->resp->is_database_uncreated && command->scope == SCOPE_WRITE &&
             !slice_equal(ns, slice_text(config->resp_ns)) && !config->ordered(config->context, ns))
        (void)resp_fault(call, PROBLEM_CONFLICT,
                         "the database has not been created, because it was selected with a "
                         "read-only token: SELECT it again");
    else
        return false;
    return true;
}
