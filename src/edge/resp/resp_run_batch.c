/* resp_run_batch.c: scripts over several keys that stand one behind the other in a client's input.
 * Each would wait for the transaction of the one before it. So they run as one (resp_run.c): when
 * the first is over the next goes on with its keys, and all come to their end together.
 *
 *   first    has the run and its ops; when it begins anew, all do
 *   others   have a slot, and a run that holds their reply; they are due when the first is over
 *
 * If working copies cannot serve them, or the client's token does not cover all of their keys, the
 * batch is discarded and each script runs alone. */
#include "resp_run.h"

#define JOINED_MAX 31u    /* behind the first: all run once more while their keys are had */
#define JOINED_KEYS 1000u /* from here on nobody joins */

/* The script at a place, 0: the first. */
static struct resp_call joined_at(const struct resp_call *first, uint32_t place)
{
    return resp_call_of(first->conn, first->number + place);
}

static bool joined_keep(struct resp_run *run, struct slice reply)
{
    run->reply.size = 0;
    return buffer_append(&run->reply, reply.data, reply.size);
}

/* Tells whether all that was asked of the first holds for the next command too. */
static bool joined_may(const struct resp_call *first, const struct resp_run *run)
{
    return first->command->scope == SCOPE_WRITE && first->slot->resp.is_begun &&
           !first->resp->track && run->joined < JOINED_MAX && run->rewinds == 0 &&
           run->key_count < JOINED_KEYS &&
           first->conn->ring.tail == first->number + run->joined + 1 &&
           first->conn->phase != PHASE_CLOSED && edge_conn_has_capacity(first->conn);
}

/* Takes the next command of the input, if it is such a script. */
static bool joined_add(struct resp_call *first, struct resp_run *run, run_reader *take)
{
    struct edge_conn *conn = first->conn;
    const struct resp_bounds bounds = {conn->edge->config.args_max, RESP_COMMAND_MAX,
                                       RESP_COMMAND_MAX};
    struct slice bytes = edge_conn_unread(conn);
    struct resp_parser parser = first->resp->parser;
    struct resp_call next = *first;
    struct script_input input;

    if (bytes.size == 0 ||
        resp_parse(&parser, bytes, &bounds, resp_peer(conn->edge)->args) != STATUS_OK ||
        parser.count == 0 || parser.at > conn->edge->config.value_max)
        return false;
    next.command = resp_peer(conn->edge)->find_command(resp_peer(conn->edge)->args[0]);
    if (!next.command || next.command->build != first->command->build ||
        next.command->scope != SCOPE_WRITE)
        return false;
    resp_args_at(&next, parser.count);
    if (next.count > 1 && next.command->name[4] != 's' && resp_shared_is_due(first, next.args[1]))
        return false;
    if (!resp_may(&next) || !take(&next, &input) || input.key_count == 1 ||
        !(next.slot = (struct resp_slot *)edge_ring_push(&conn->ring, &next.number)))
        return false;
    first->slot = resp_slot_at(&conn->ring, first->number); /* they move */
    next.slot->resp = (struct edge_resp_work){
        .command = next.command, .at = conn->start, .is_run = true, .place = ++run->joined};
    next.slot->asked = conn->now;
    conn->start += parser.at;
    first->resp->parser = (struct resp_parser){0};
    resp_run_end(&next); /* it may have begun, and found that it has to wait */
    return true;
}

enum run_next resp_run_next(struct resp_call *call, struct resp_run *run, run_reader *take,
                            struct script_input *input)
{
    bool has_next =
        run->over < run->joined || (joined_may(call, run) && joined_add(call, run, take));
    struct resp_call member = joined_at(call, run->over);
    struct resp_run *own = resp_run_of(&member);

    if (run->joined == 0)
        return NEXT_NONE;
    own = own ? own : resp_run_new(&member);
    if (!own || run->is_too_large || !joined_keep(own, script_reply(run->stack[0])))
        return NEXT_APART;
    if (!has_next)
        return NEXT_NONE;
    member = joined_at(call, ++run->over);
    resp_args(&member);
    return take(&member, input) ? NEXT_SCRIPT : NEXT_APART;
}

void resp_run_settle(const struct resp_call *call, const struct resp_run *run, struct slice error)
{
    for (uint32_t i = 0; i <= run->joined && run->joined > 0; i++) {
        struct resp_call member = joined_at(call, i);
        struct resp_run *own = resp_run_of(&member);

        own->is_settled = true;
        if (error.size > 0 && !joined_keep(own, error))
            own->reply.size = 0;
    }
}
