/* resp_args.c: the arguments of commands. They stay in the input while a command is in work, in
 * case that it asks for more; a copy is made for the parts of one, and when the input has to go. */
#include <stddef.h>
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
    echo->max = RESP_LONG_COMMAND_MAX + RESP_ARGS_MAX * sizeof(uint32_t);
    if (!buffer_reserve(echo, size))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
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

bool resp_read_ahead(struct resp_call *next, size_t *at)
{
    struct edge *edge = next->conn->edge;
    const struct resp_bounds bounds = {edge->config.args_max, resp_command_max(edge),
                                       resp_command_max(edge)};
    struct slice bytes = edge_conn_unread(next->conn);
    struct resp_parser parser = {0};

    if (*at == bytes.size ||
        resp_parse(&parser, slice_of(bytes.data + *at, bytes.size - *at), &bounds,
                   resp_peer(edge)->args) != STATUS_OK ||
        parser.count == 0 || parser.at > edge->config.value_max)
        return false;
    if (!resp_is_word(resp_peer(edge)->args[0], next->command->name))
        next->command = resp_peer(edge)->find_command(resp_peer(edge)->args[0]);
    if (!next->command)
        return false;
    resp_args_at(next, parser.count);
    *at += parser.at;
    return true;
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
    struct reader in = reader_over(buffer_slice(&all->base.body));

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
    struct reader in = reader_over(buffer_slice(&all->base.body));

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

        if ((call.slot->base.state != SLOT_OPEN && !work->is_due) || call.slot->part || work->count)
            continue;
        resp_args_again(&call);
        if (!resp_keep(&call))
            return false;
    }
    return true;
}

/* --- what clients write behind a key: numbers, times, options. All commands read them
 * here, by Redis' rules: an option may be repeated, the last one counts, and which go together is
 * one column of a table. */

#define WITH(field) ((uint8_t)offsetof(struct resp_options, field))

/* name, its bit | those it does not go with | where its argument is kept, 0: it has none */
static const struct {
    const char *word;
    uint16_t bit, excludes;
    uint8_t argument;
} OPTIONS[] = {
    {"nx", OPTION_NX, OPTION_XX | OPTION_GT | OPTION_LT, 0},
    {"xx", OPTION_XX, OPTION_NX, 0},
    {"gt", OPTION_GT, OPTION_NX | OPTION_LT, 0},
    {"lt", OPTION_LT, OPTION_NX | OPTION_GT, 0},
    {"get", OPTION_GET, 0, 0},
    {"keepttl", OPTION_KEEPTTL, OPTIONS_END, 0},
    {"persist", OPTION_PERSIST, OPTIONS_END, 0},
    {"ex", OPTION_EX, OPTIONS_END, WITH(end)},
    {"px", OPTION_PX, OPTIONS_END, WITH(end)},
    {"exat", OPTION_EXAT, OPTIONS_END, WITH(end)},
    {"pxat", OPTION_PXAT, OPTIONS_END, WITH(end)},
    {"match", OPTION_MATCH, 0, WITH(match)},
    {"count", OPTION_COUNT, 0, WITH(count)},
    {"type", OPTION_TYPE, 0, WITH(type)},
};
#define OPTION_ROWS (sizeof OPTIONS / sizeof OPTIONS[0])

bool resp_options(struct resp_call *call, uint32_t from, unsigned allowed,
                  struct resp_options *options)
{
    *options = (struct resp_options){.has = 0};
    for (uint32_t i = from; i < call->count; i++) {
        size_t row = 0;
        unsigned others;

        while (row < OPTION_ROWS &&
               !((allowed & OPTIONS[row].bit) && resp_is_word(call->args[i], OPTIONS[row].word)))
            row++;
        others = row < OPTION_ROWS ? OPTIONS[row].excludes & ~(unsigned)OPTIONS[row].bit : 0;
        if (call->command->build == resp_set && resp_is_word(call->args[i], "ifeq"))
            return edge_refuse(call->fault, PROBLEM_NOT_IMPLEMENTED,
                               "IFEQ needs a string of less than 8 MiB in a namespace with "
                               "conflict=strong");
        if (row == OPTION_ROWS || (options->has & others) ||
            (OPTIONS[row].argument && ++i == call->count))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "syntax error");
        options->has |= OPTIONS[row].bit;
        if (OPTIONS[row].argument)
            memcpy((uint8_t *)options + OPTIONS[row].argument, &call->args[i],
                   sizeof call->args[i]);
    }
    return true;
}

bool resp_number(struct resp_call *call, struct slice text, int64_t *number)
{
    if (resp_integer(text, number))
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "value is not an integer or out of range");
}

static bool option_no_end(struct resp_call *call)
{
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "invalid expire time in '",
                       call->command->name, "' command");
}

bool resp_knows_time(struct resp_call *call)
{
    if (call->conn->edge->wall_status == STATUS_OK)
        return true;
    return edge_refuse(call->fault, PROBLEM_QUORUM_UNREACHABLE,
                       "no majority confirms this peer's clock");
}

bool resp_end_at(struct resp_call *call, struct slice text, unsigned unit, int64_t *at_ms)
{
    bool is_seconds = (unit & (OPTION_EX | OPTION_EXAT)) != 0;
    int64_t base = unit & (OPTION_EX | OPTION_PX) ? (int64_t)call->conn->edge->wall_ms : 0;

    if (!resp_number(call, text, at_ms))
        return false;
    if (is_seconds && (*at_ms > INT64_MAX / 1000 || *at_ms < INT64_MIN / 1000))
        return option_no_end(call);
    *at_ms *= is_seconds ? 1000 : 1;
    if (*at_ms > INT64_MAX - base)
        return option_no_end(call);
    *at_ms += base;
    return true;
}

void resp_end_put(const struct resp_call *call, int64_t at_ms, unsigned unit)
{
    int64_t wall_ms = (int64_t)call->conn->edge->wall_ms;

    call->op->kv.ttl_ms = at_ms > wall_ms ? (uint64_t)(at_ms - wall_ms) : 1;
    call->op->kv.expires_ms = unit & (OPTION_EX | OPTION_PX) ? 0 : (uint64_t)at_ms;
}

bool resp_end_read(struct resp_call *call, const struct resp_options *options, int64_t *at_ms)
{
    int64_t number = 0;

    *at_ms = 0;
    if (!(options->has & OPTIONS_TIME))
        return true;
    if (resp_integer(options->end, &number) && number <= 0)
        return option_no_end(call);
    return resp_end_at(call, options->end, options->has & OPTIONS_TIME, at_ms);
}

bool resp_seconds(struct slice text, uint64_t *us)
{
    uint64_t unit = 1000000;
    bool is_behind = false;

    *us = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '.' && !is_behind && text.size > 1) {
            is_behind = true;
            continue;
        }
        if (text.data[i] < '0' || text.data[i] > '9' || *us > UINT64_MAX / 100)
            return false;
        unit /= is_behind ? 10 : 1;
        *us =
            is_behind ? *us + unit * (text.data[i] - '0') : *us * 10 + unit * (text.data[i] - '0');
    }
    return text.size > 0;
}

void resp_op_reset(struct resp_call *call)
{
    *call->op = (struct op){.kind = OP_GET,
                            .is_brief = true,
                            .lock = call->resp->atomic.lock,
                            .ns = resp_ns(call->resp)};
}
