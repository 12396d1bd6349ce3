/* resp_self.c: commands about the connection and the peer, answered at once. */
#include "resp_track.h"

/* HELP is what the table says of a command. */
static enum resp_verdict self_help(struct resp_call *call, const char *name)
{
    const struct resp_command *command = call->command;

    resp_put_count(call->out, command->difference[0] ? 2 : 1);
    edge_put_texts(call->out, "+", name, " <subcommand> [<arg> ...]: ", command->summary, "\r\n",
                   NULL);
    if (command->difference[0])
        edge_put_texts(call->out, "+Note: ", command->difference, "\r\n", NULL);
    return RESP_DONE;
}

enum resp_verdict resp_wrong_arity(struct resp_call *call, const char *subcommand)
{
    return resp_fault(call, PROBLEM_BAD_REQUEST, "wrong number of arguments for '",
                      call->command->name, subcommand[0] ? "|" : "", subcommand, "' command");
}

enum resp_verdict resp_no_word(struct resp_call *call)
{
    char text[64], name[16];
    size_t size = 0;

    for (const char *c = call->command->name; *c && size + 1 < sizeof name; c++)
        name[size++] = (char)(*c & ~0x20);
    name[size] = 0;
    if (resp_is_word(call->args[1], "help"))
        return call->count == 2 ? self_help(call, name) : resp_wrong_arity(call, "help");
    edge_text_copy(text, sizeof text, call->args[1]);
    return resp_fault(call, PROBLEM_BAD_REQUEST, "unknown subcommand '", text, "'. Try ", name,
                      " HELP.");
}

enum resp_verdict resp_answer_word(struct resp_call *call, const struct resp_word *words)
{
    const struct resp_word *row = words;

    while (row->word && !resp_is_word(call->args[1], row->word))
        row++;
    if (!row->word)
        return resp_no_word(call);
    if (call->count < row->least || call->count > row->most)
        return resp_wrong_arity(call, row->word);
    return row->answer(call);
}

/* --- the connection */

RESP_RENDER(resp_ping)
{
    (void)result;
    if (call->count > 2)
        return resp_wrong_arity(call, "");
    if (resp_listens(call->resp)) {
        EDGE_PUT(call->out, "*2\r\n$4\r\npong\r\n");
        resp_put_bulk(call->out, call->count == 2 ? call->args[1] : SLICE_NONE);
    } else if (call->count == 2) {
        resp_put_bulk(call->out, call->args[1]);
    } else {
        EDGE_PUT(call->out, "+PONG\r\n");
    }
    return RESP_DONE;
}

RESP_RENDER(resp_echo)
{
    (void)result;
    return resp_reply_bulk(call, call->args[1]);
}

RESP_RENDER(resp_quit)
{
    (void)result;
    EDGE_PUT(call->out, "+OK\r\n");
    edge_conn_close(call->conn);
    return RESP_DONE;
}

/* Takes a token; false: the reply says why not. Where nobody needs one, Redis' user "default" has
 * any password: programs are configured with redis://default:password@host before there is a token.
 */
static bool self_auth(struct resp_call *call, struct slice user, struct slice text)
{
    bool is_open =
        !edge_auth_is_required(&call->conn->edge->config) && !resp_is_stranger(call->conn);
    enum status status = resp_show(call->conn, text);

    if (status == STATUS_OK)
        return true;
    if (status == STATUS_NOT_READY)
        EDGE_PUT(call->out,
                 "-LOADING the peer cannot check the token until it has joined and confirmed its "
                 "clock\r\n");
    else if (status == STATUS_CONFLICT)
        EDGE_PUT(call->out,
                 "-ERR a client that subscribes or tracks keys cannot change its application\r\n");
    else if (is_open && resp_is_word(user, "default"))
        return true;
    else
        EDGE_PUT(call->out, "-WRONGPASS invalid token\r\n");
    return false;
}

RESP_RENDER(resp_auth)
{
    (void)result;
    if (call->count > 3)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "AUTH requires a token");
    if (self_auth(call, call->count == 3 ? call->args[1] : SLICE_NONE, call->args[call->count - 1]))
        EDGE_PUT(call->out, "+OK\r\n");
    return RESP_DONE;
}

/* HELLO [2|3 [AUTH user token] [SETNAME name]] */
RESP_RENDER(resp_hello)
{
    int64_t version = call->resp->is_resp3 ? 3 : 2;

    (void)result;
    if (call->count > 1 && !resp_integer(call->args[1], &version))
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "Protocol version is not an integer or out of range");
    if (version != 2 && version != 3) {
        EDGE_PUT(call->out, "-NOPROTO unsupported protocol version\r\n");
        return RESP_DONE;
    }
    for (uint32_t i = 2; i < call->count;) {
        if (resp_is_word(call->args[i], "auth") && i + 2 < call->count) {
            if (!self_auth(call, call->args[i + 1], call->args[i + 2]))
                return RESP_DONE;
            i += 3;
        } else if (resp_is_word(call->args[i], "setname") && i + 1 < call->count) {
            if (!resp_client_name(call, call->args[i + 1]))
                return RESP_FAULT;
            i += 2;
        } else {
            return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error in HELLO");
        }
    }
    if (resp_is_stranger(call->conn))
        return resp_fault(call, PROBLEM_UNAUTHENTICATED,
                          "HELLO requires the option `AUTH user TOKEN`");
    call->resp->is_resp3 = version == 3;
    resp_put_pairs(call->out, call->resp, 7);
    resp_put_field(call->out, "server", slice_text("gossamer"));
    resp_put_field(call->out, "version", slice_text(REDIS_VERSION));
    resp_put_number_field(call->out, "proto", version);
    resp_put_number_field(call->out, "id", (int64_t)call->resp->number);
    resp_put_field(call->out, "mode",
                   slice_text(resp_is_cluster(call->conn->edge) ? "cluster" : "standalone"));
    resp_put_field(call->out, "role", slice_text("master"));
    resp_put_text(call->out, "modules");
    resp_put_count(call->out, 0);
    return RESP_DONE;
}

/* --- the peer */

RESP_RENDER(resp_no_effect)
{
    (void)result;
    return resp_ok(call);
}

/* READONLY and READWRITE only set a flag of CLIENT LIST. */
RESP_RENDER(resp_readonly)
{
    (void)result;
    call->resp->is_readonly = resp_is_word(call->args[0], "readonly");
    return resp_ok(call);
}

/* Seconds since 1970, and the microseconds of this one. */
RESP_RENDER(resp_time)
{
    struct date_clock *clock = &resp_peer(call->conn->edge)->clock;
    char number[EDGE_NUMBER_TEXT];
    uint64_t wall_us;

    (void)result;
    if (!resp_knows_time(call))
        return RESP_FAULT;
    clock->wall_us = call->conn->edge->wall_us;
    wall_us = date_clock_next(clock);
    resp_put_count(call->out, 2);
    resp_put_text(call->out, edge_text_number(number, wall_us / 1000000));
    resp_put_text(call->out, edge_text_number(number, wall_us % 1000000));
    return RESP_DONE;
}

/* --- WAIT replicas ms returns at once, with the number of replicas that every acknowledged write
 * has reached. One of them counts as the master. They all have it on disk, so WAITAOF local
 * replicas ms returns the same number, after a 1 for that master. */

static bool replicas_check(struct resp_call *call)
{
    int64_t number;

    for (uint32_t i = 1; i < call->count; i++) {
        if (!resp_number(call, call->args[i], &number))
            return false;
        if (call->command->arity == 4 && (number < 0 || (i == 1 && number > 1)))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "value is out of range");
    }
    return true;
}

RESP_BUILD(resp_replicas_build)
{
    if (!replicas_check(call))
        return RESP_FAULT;
    if (call->command->arity == 4 && call->conn->edge->config.is_in_memory)
        return resp_fault(
            call, PROBLEM_BAD_REQUEST,
            "WAITAOF cannot be used with storage.engine=memory, which writes nothing to disk");
    call->op->kind = OP_SPACE_GET;
    if (call->slot->resp.step > 0) /* nothing is set for its own */
        call->op->ns = slice_text("_default");
    return RESP_OP;
}

RESP_RENDER(resp_replicas)
{
    const struct space_settings *space;
    bool is_single;

    if (result->status == STATUS_MISSING && call->slot->resp.step == 0)
        return RESP_OP;
    if (result->status != STATUS_OK || result->spaces.count == 0)
        return resp_refused(call, result);
    space = &result->spaces.items[0].full;
    is_single = space->consistency == CONSISTENCY_ONE && space->conflict != CONFLICT_STRONG;
    if (call->command->arity == 4)
        EDGE_PUT(call->out, "*2\r\n:1\r\n");
    return resp_reply_number(
        call, is_single ? 0 : (space->replicas - result->spaces.items[0].replicas_missing) / 2);
}
