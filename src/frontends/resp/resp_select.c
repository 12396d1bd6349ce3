/* resp_select.c: the databases of clients, which are namespaces, and how they get one order while
 * they are empty, where resp.conflict says so. The driver sees to the first one; any other is asked
 * for when somebody selects it:
 *
 *   SELECT 3 --> db3 strong, if it has no settings and no keys --> +OK
 *
 * Nothing is carried out before that is decided: it would be a value that commands of one order
 * then find, or lose. There is none behind the last one: it would stay without an order. */
#include "resp_track.h"

/* What SELECT is waiting for, in resp.last. An application's new database gets the history and the
 * quota of its database 0. */
enum select_phase { SELECT_BEGUN, SELECT_HAS_MODEL, SELECT_DONE };

/* "0" is the configured namespace, "3" is "db3", anything else a name. An application has only
 * numbers, and the result is empty for anything else. */
static struct slice select_name(const struct resp_call *call, char text[NS_SIZE_MAX + 1])
{
    struct slice name = call->args[1];
    bool is_number = name.size > 0 && name.size < NS_SIZE_MAX - 2;
    struct label ns;
    int64_t number;

    if (resp_integer(name, &number) && number >= 0 && number <= DATABASE_LAST) {
        ns = resp_database(call->resp, (unsigned)number);
        return slice_of(memcpy(text, ns.text, ns.size), ns.size);
    }
    for (size_t i = 0; i < name.size; i++)
        is_number = is_number && text_is_digit(name.data[i]);
    if (call->resp->app.size > 0 || !is_number)
        return call->resp->app.size > 0 ? SLICE_NONE : name;
    memcpy(text, "db", 2);
    memcpy(text + 2, name.data, name.size);
    return slice_of(text, name.size + 2);
}

/* Returns whether SELECT names a numbered database that should be strong and is not. */
static bool select_is_new(const struct resp_call *call, struct slice name, int64_t *number)
{
    const struct edge *edge = call->conn->edge;
    bool are_strong = edge->config.awaited &&
                      !(edge->config.eventual && edge->config.eventual(edge->config.context));

    return (are_strong || call->resp->app.size > 0) && resp_integer(call->args[1], number) &&
           *number != 0 && !edge_is_strong(edge, name);
}

RESP_BUILD(resp_select_build)
{
    const struct edge_resp_work *work = &call->slot->resp;
    char text[NS_SIZE_MAX + 1];
    struct slice name = select_name(call, text);
    struct label first = resp_database(call->resp, 0);
    bool needs_model = call->resp->app.size > 0 && work->last == SELECT_BEGUN;
    int64_t number = -1;

    if (work->last == SELECT_DONE)
        return resp_track_ask(call, resp_ns(call->resp), true);
    if (work->last == SELECT_BEGUN && !select_is_new(call, name, &number) &&
        (name.size > 0 || call->resp->app.size == 0))
        return RESP_DONE;
    if (work->last == SELECT_BEGUN && (number < 0 || number > DATABASE_LAST))
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "DB index is out of range: databases are 0 to 15");
    if (!resp_may_also(call, SCOPE_WRITE))
        return RESP_DONE; /* it is selected, but not created */
    if (!resp_text(call, needs_model ? label_slice(&first) : name, &call->op->ns))
        return RESP_FAULT;
    call->op->kind = needs_model ? OP_SPACE_GET : OP_SPACE_PUT;
    if (needs_model)
        return RESP_OP;
    call->op->condition = CONDITION_ABSENT;
    call->op->space =
        (struct op_space){.settings = {.set = SPACE_CONFLICT | (work->size > 0 ? SPACE_QUOTA : 0),
                                       .conflict = CONFLICT_STRONG,
                                       .placement = PLACEMENT_PREFERRED,
                                       .quota = work->size},
                          .has_history = work->number > 0,
                          .has_history_bytes = work->number > 0,
                          .history_ms = (uint64_t)work->number,
                          .history_bytes = work->number > 0 ? app_history_bytes(work->size) : 0};
    return RESP_OP;
}

/* PRECONDITION, CONFLICT: there are settings or keys, and it stays as it is. */
RESP_RENDER(resp_select)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct slice ns;
    char text[NS_SIZE_MAX + 1];
    int64_t number;

    if (work->last == SELECT_DONE)
        return resp_tracked(call, result);
    if (result)
        resp_args(call);
    if (result && result->status == STATUS_FULL)
        return resp_fault(call, PROBLEM_CONFLICT,
                          "the database cannot be created: " EDGE_TOO_MANY_SPACES);
    if (result && result->status != STATUS_OK && result->status != STATUS_PRECONDITION &&
        result->status != STATUS_CONFLICT)
        return resp_fault(call, PROBLEM_NOT_READY, "-LOADING the database cannot be opened yet: ",
                          status_text(result->status));
    if (result && result->kind == OP_SPACE_GET) {
        work->size = result->spaces.items[0].full.quota;
        work->number = (int64_t)result->spaces.items[0].history_ms;
        work->last = SELECT_HAS_MODEL;
        return RESP_OP;
    }
    ns = select_name(call, text);
    if (!edge_ns_check(call->fault, ns))
        return RESP_FAULT;
    resp_use(call->resp, ns);
    call->resp->is_database_uncreated = !result && select_is_new(call, ns, &number);
    work->last = SELECT_DONE;
    return call->resp->track ? RESP_OP : resp_ok(call); /* the op tracks the keys there */
}

bool resp_is_early(struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    const struct resp_command *command = call->command;
    struct slice ns = resp_ns(call->resp);
    bool is_about_keys = command->scope != SCOPE_NONE && strcmp(command->group, "pubsub") != 0 &&
                         strcmp(command->name, "info") != 0 && strcmp(command->name, "config") != 0;

    if (!is_about_keys && strcmp(command->name, "function") != 0)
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

void resp_enter_app(struct resp *resp, struct slice app)
{
    struct label first;

    resp->app = label_make(app);
    first = resp_database(resp, 0);
    resp_use(resp, label_slice(&first));
    resp->is_database_uncreated = false;
}
