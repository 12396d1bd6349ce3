/* resp_args.c: the arguments of commands. They stay in the input while a command is in work, in
 * case that it asks for more; a copy is made for the parts of one, and when the input has to go. */
#include "ensure.h"
#include "resp.h"

struct resp_call resp_call_of(struct edge_conn *conn, uint32_t number)
{
    struct resp_slot *slot = resp_slot_at(&conn->ring, number);

    return (struct resp_call){.conn = conn,
                              .resp = resp_of(conn),
                              .command = slot->resp.command,
                              .slot = slot,
                              .number = number,
                              .op = resp_of(conn)->op,
                              .fault = &conn->edge->fault};
}

void resp_args_at(struct resp_call *call, uint32_t count)
{
    call->args = resp_peer(call->conn->edge)->args;
    call->count = count;
    call->part = call->args + call->command->first;
}

/* Copies the arguments; false: call->fault. */
bool resp_keep(struct resp_call *call)
{
    struct buffer *echo = &call->slot->base.body;
    size_t size = 0;

    for (uint32_t i = 0; i < call->count; i++)
        size += sizeof(uint32_t) + call->args[i].size;
    echo->max = RESP_COMMAND_MAX + RESP_ARGS_MAX * sizeof(uint32_t);
    if (!buffer_reserve(echo, size)) {
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        return false;
    }
    for (uint32_t i = 0; i < call->count; i++) {
        struct writer out = writer_over(echo->data + echo->size, size - echo->size);

        write_u32(&out, (uint32_t)call->args[i].size);
        write_slice(&out, call->args[i]);
        echo->size += out.size;
    }
    call->slot->resp.count = call->count;
    call->resp->is_heavy |= echo->size > EDGE_KEEP_MAX;
    return true;
}

/* Reads the arguments once more where they came in. */
static void resp_args_again(struct resp_call *call)
{
    static const struct resp_bounds any = {UINT32_MAX, UINT32_MAX, UINT32_MAX};
    const struct buffer *input = &call->conn->input;
    size_t at = call->slot->resp.at;
    struct resp_parser parser = {0};

    if (resp_parse(&parser, slice_of(input->data + at, input->size - at), &any,
                   resp_peer(call->conn->edge)->args) != STATUS_OK)
        ensure_unreachable();
    resp_args_at(call, parser.count);
}

/* Reads `count` arguments out of a copy, to stand from place `at` on. */
static void args_take(struct edge *edge, struct reader *in, uint32_t at, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        resp_peer(edge)->args[at + i] = read_slice(in, read_u32(in));
}

void resp_args(struct resp_call *call)
{
    struct edge *edge = call->conn->edge;
    const struct resp_slot *slot = call->slot,
                           *all = resp_slot_at(&call->conn->ring, call->number - slot->part);
    struct reader in = reader_over(slice_of(all->base.body.data, all->base.body.size));

    if (all->resp.count == 0) {
        resp_args_again(call);
    } else if (slot->part == 0) {
        args_take(edge, &in, 0, slot->resp.count);
        resp_args_at(call, slot->resp.count);
    } else {
        args_take(edge, &in, 0, call->command->first);
        in.at = slot->resp.at;
        args_take(edge, &in, call->command->first, call->command->width);
        resp_args_at(call, call->command->first + call->command->width);
    }
}

/* Where the arguments stand that come behind `count` others. */
static size_t args_behind(const struct resp_slot *all, size_t at, uint32_t count)
{
    struct reader in = reader_over(slice_of(all->base.body.data, all->base.body.size));

    in.at = at;
    for (uint32_t i = 0; i < count; i++)
        (void)read_slice(&in, read_u32(&in));
    return in.at;
}

void resp_args_part(struct edge_conn *conn, uint32_t command, uint32_t part)
{
    struct resp_slot *all = resp_slot_at(&conn->ring, command);
    const struct resp_command *row = all->resp.command;

    if (resp_of(conn)->part == 0)
        all->resp.at = args_behind(all, 0, row->first);
    resp_slot_at(&conn->ring, part)->resp.at = all->resp.at;
    all->resp.at = args_behind(all, all->resp.at, row->width);
}

bool resp_lets_go(struct edge_conn *conn, size_t coming)
{
    if (conn->start <= EDGE_KEEP_MAX && coming <= conn->input.max - conn->input.size)
        return false;
    for (uint32_t i = conn->ring.head; i != conn->ring.tail; i++) {
        struct resp_call call = resp_call_of(conn, i);
        const struct edge_resp_work *work = &call.slot->resp;
        bool is_batched = call.slot->base.state == SLOT_READING && work->place > 0;

        if ((call.slot->base.state != SLOT_OPEN && !work->is_due && !is_batched) ||
            call.slot->part || work->count)
            continue;
        resp_args_again(&call);
        if (!resp_keep(&call))
            return false;
    }
    return true;
}
