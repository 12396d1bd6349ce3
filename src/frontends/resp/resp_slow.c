/* resp_slow.c: SLOWLOG, the newest commands of this peer that took long: from when they were here
 * until they were answered, so with the way to the owners of their keys and back. The wait of a
 * blocking command such as BLPOP does not count. LATENCY and MONITOR are here too. */
#include "hash.h"
#include "resp_program.h"

#define SLOW_ARGS 32u  /* of a command; the last one says how many more there were */
#define SLOW_TEXT 128u /* bytes of each */
#define SLOW_SHOWN 10  /* by GET without a number */

/* What is left out is counted: "abc... (20 more bytes)". */
static void slow_put_short(struct edge_out *out, struct slice text)
{
    char more[EDGE_NUMBER_TEXT], cut[SLOW_TEXT + 64];
    int size;

    if (text.size <= SLOW_TEXT) {
        resp_put_bulk(out, text);
        return;
    }
    memcpy(cut, text.data, SLOW_TEXT);
    size = snprintf(cut + SLOW_TEXT, sizeof cut - SLOW_TEXT, "... (%s more bytes)",
                    edge_text_number(more, text.size - SLOW_TEXT));
    resp_put_bulk(out, slice_of((const uint8_t *)cut, SLOW_TEXT + (size_t)size));
}

static void slow_put_args(struct edge_out *out, const struct resp_call *call)
{
    uint32_t shown = call->count > SLOW_ARGS ? SLOW_ARGS - 1 : call->count;
    bool has_token = call->command->render == resp_auth || call->command->render == resp_hello;
    char more[64];

    resp_put_count(out, call->count > SLOW_ARGS ? SLOW_ARGS : call->count);
    for (uint32_t i = 0; i < shown; i++)
        slow_put_short(out, i > 0 && has_token ? slice_text("(redacted)") : call->args[i]);
    if (shown == call->count)
        return;
    (void)snprintf(more, sizeof more, "... (%u more arguments)", (unsigned)(call->count - shown));
    resp_put_text(out, more);
}

static bool slow_is_long(const struct edge *edge, uint64_t took)
{
    return resp_peer(edge)->slow_us >= 0 && took >= (uint64_t)resp_peer(edge)->slow_us;
}

static void slow_add(const struct resp_call *call, uint64_t took)
{
    struct edge *edge = call->conn->edge;
    struct edge_slow *slow = &resp_peer(edge)->slow[resp_peer(edge)->slow_count % RESP_SLOW_MAX];
    char from[ADDRESS_TEXT_MAX] = "";
    struct edge_out out;

    buffer_clear(&slow->text, 0);
    slow->text.max = SLOW_ARGS * (SLOW_TEXT + 128) + EDGE_HEAD_MAX;
    slow->number = resp_peer(edge)->slow_count++;
    slow->wall_ms = edge->wall_ms;
    slow->took_us = took;
    edge_out_begin(&out, &slow->text, 256);
    slow_put_args(&out, call);
    if (call->resp->base.remote.family != 0)
        (void)address_format(&call->resp->base.remote, from);
    resp_put_text(&out, from);
    resp_put_text(&out, call->resp->name ? call->resp->name : "");
    (void)edge_out_end(&out, 0);
}

void resp_slow_close(struct edge *edge)
{
    for (size_t i = 0; i < RESP_SLOW_MAX; i++)
        buffer_close(&resp_peer(edge)->slow[i].text);
    resp_peer(edge)->slow_from = resp_peer(edge)->slow_count;
}

/* --- SLOWLOG GET [count] | LEN | RESET */

static uint64_t slow_left(const struct edge *edge)
{
    uint64_t count = resp_peer(edge)->slow_count - resp_peer(edge)->slow_from;

    return count < resp_peer(edge)->slow_max ? count : resp_peer(edge)->slow_max;
}

static enum resp_verdict slow_get(struct resp_call *call)
{
    const struct edge *edge = call->conn->edge;
    uint64_t count = slow_left(edge);
    int64_t wanted = SLOW_SHOWN;

    if (call->count == 3 && (!resp_integer(call->args[2], &wanted) || wanted < -1))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "count should be greater than or equal to -1");
    if (wanted >= 0 && (uint64_t)wanted < count)
        count = (uint64_t)wanted;
    resp_put_count(call->out, count);
    for (uint64_t i = 1; i <= count; i++) {
        const struct edge_slow *slow =
            &resp_peer(edge)->slow[(resp_peer(edge)->slow_count - i) % RESP_SLOW_MAX];

        resp_put_count(call->out, 6);
        resp_put_number(call->out, (int64_t)slow->number);
        resp_put_number(call->out, (int64_t)(slow->wall_ms / 1000));
        resp_put_number(call->out, (int64_t)slow->took_us);
        edge_put(call->out, slow->text.data, slow->text.size);
    }
    return RESP_DONE;
}

RESP_RENDER(resp_slowlog)
{
    (void)result;
    if (resp_is_word(call->args[1], "get") && call->count <= 3)
        return slow_get(call);
    if (resp_is_word(call->args[1], "len") && call->count == 2)
        return resp_reply_number(call, (int64_t)slow_left(call->conn->edge));
    if (!resp_is_word(call->args[1], "reset") || call->count != 2)
        return resp_no_word(call);
    resp_slow_close(call->conn->edge);
    return resp_ok(call);
}

/* --- LATENCY. As in Redis by default, there are histograms but no events */

/* Returns in how many buckets a command has durations; 0 if HISTOGRAM has not named it. */
static size_t latency_buckets(const struct resp_call *call, const struct resp_command_stats *stats)
{
    bool is_named = call->count == 2;
    char parent[sizeof stats->name];
    size_t count = 0;

    (void)snprintf(parent, sizeof parent, "%.*s", (int)strcspn(stats->name, "|"), stats->name);
    for (uint32_t i = 2; i < call->count && !is_named && parent[0]; i++)
        is_named = resp_is_word(call->args[i], stats->name) || resp_is_word(call->args[i], parent);
    for (size_t i = 0; is_named && i < sizeof stats->durations / sizeof stats->durations[0]; i++)
        count += stats->durations[i] > 0;
    return count;
}

/* HISTOGRAM [command ...]: for each power of two, how many calls took at most so many microseconds.
 */
static void latency_histogram(struct resp_call *call)
{
    const struct resp_peer *peer = resp_peer(call->conn->edge);
    size_t count = 0, rows = RESP_COMMANDS_MAX + RESP_SUBCOMMANDS_MAX;

    for (size_t i = 0; i < rows; i++)
        count += latency_buckets(call, &peer->stats.commands[i]) > 0;
    resp_put_pairs(call->out, call->resp, count);
    array_each (const struct resp_command_stats, stats, peer->stats.commands, rows) {
        size_t left = latency_buckets(call, stats);
        uint64_t sum = 0;

        if (left == 0)
            continue;
        resp_put_text(call->out, stats->name);
        resp_put_pairs(call->out, call->resp, 2);
        resp_put_number_field(call->out, "calls", (int64_t)(stats->received - stats->rejected));
        resp_put_text(call->out, "histogram_usec");
        resp_put_pairs(call->out, call->resp, left);
        for (unsigned bucket = 0; left > 0; bucket++) {
            if (stats->durations[bucket] == 0)
                continue;
            sum += stats->durations[bucket];
            resp_put_number(call->out, (int64_t)1 << bucket);
            resp_put_number(call->out, (int64_t)sum);
            left--;
        }
    }
}

RESP_RENDER(resp_latency)
{
    const struct slice *args = call->args;
    char event[64];

    (void)result;
    if ((resp_is_word(args[1], "latest") && call->count == 2) ||
        (resp_is_word(args[1], "history") && call->count == 3)) {
        resp_put_count(call->out, 0);
    } else if (resp_is_word(args[1], "histogram")) {
        latency_histogram(call);
    } else if (resp_is_word(args[1], "reset")) {
        resp_put_number(call->out, 0);
    } else if (resp_is_word(args[1], "doctor")) {
        resp_put_text(call->out, "Latency monitoring is not supported. SLOWLOG GET lists slow "
                                 "commands, and /metrics reports request latencies.");
    } else if (resp_is_word(args[1], "graph") && call->count == 3) {
        edge_text_copy(event, sizeof event, args[2]);
        return resp_fault(call, PROBLEM_BAD_REQUEST, "No samples available for event '", event,
                          "'");
    } else {
        return resp_no_word(call);
    }
    return RESP_DONE;
}

/* --- MONITOR */

RESP_RENDER(resp_monitor)
{
    (void)result;
    if (!resp_may_for_all(call, SCOPE_ADMIN))
        return RESP_FAULT;
    edge_audit_begin(call->conn, "client.monitor", call->resp->token, SLICE_NONE);
    resp_monitor_set(call->resp, true);
    call->conn->edge->subscribers += !call->conn->is_subscriber;
    call->conn->is_subscriber = true;
    return resp_ok(call);
}

static void monitor_put_word(struct edge_out *out, struct slice word)
{
    static const char plain[] = "\\\"\n\r\t\a\b", letters[] = "\\\"nrtab";

    EDGE_PUT(out, " \"");
    for (size_t i = 0; i < word.size; i++) {
        const char *known = word.data[i] ? strchr(plain, word.data[i]) : NULL;
        char text[8] = {known ? '\\' : (char)word.data[i], known ? letters[known - plain] : 0};

        if (!known && (word.data[i] < ' ' || word.data[i] > '~'))
            (void)snprintf(text, sizeof text, "\\x%02x", word.data[i]);
        edge_put_text(out, text);
    }
    EDGE_PUT(out, "\"");
}

/* Clients parse the database as a number, so a name goes before the address instead. */
static void monitor_put(struct edge_out *out, const struct resp_call *call, bool is_lua)
{
    const struct edge *edge = call->conn->edge;
    int database = edge_database_number(edge, SLICE_NONE, resp_ns(call->resp));
    bool has_token = call->command->render == resp_auth || call->command->render == resp_hello;
    char text[ADDRESS_TEXT_MAX];

    (void)snprintf(text, sizeof text, "+%llu.%06u [%d ",
                   (unsigned long long)(edge->wall_us / 1000000),
                   (unsigned)(edge->wall_us % 1000000), database < 0 ? 0 : database);
    edge_put_text(out, text);
    if (database < 0)
        edge_put_slice(out, resp_ns(call->resp));
    edge_put_texts(out, database < 0 ? "@" : "",
                   is_lua                      ? (database < 0 ? "lua:0" : "lua")
                   : call->conn->remote.family ? address_format(&call->conn->remote, text)
                                               : "?:0",
                   "]", NULL);
    for (uint32_t i = 0; i < call->count; i++)
        monitor_put_word(out, i > 0 && has_token ? slice_text("(redacted)") : call->args[i]);
    EDGE_PUT(out, "\r\n");
}

void resp_monitor_feed(struct resp_call *call, bool is_lua)
{
    struct edge *edge = call->conn->edge;
    size_t size = 2 * ADDRESS_TEXT_MAX;
    struct edge_out out;

    for (uint32_t i = 0; i < call->count; i++)
        size += 3 + call->args[i].size;
    list_each (struct resp, to, &resp_peer(edge)->redis, in_redis) {
        struct resp_call monitor = {.conn = &to->base, .resp = to, .fault = call->fault};

        if (!to->is_monitor || to == call->resp || !resp_is_connected(to))
            continue;
        to->base.now = call->conn->now;
        /* A push could abort a client, and free an op that the driver has yet to pass on. */
        if (!resp_may_for_all(&monitor, SCOPE_ADMIN) ||
            (to->base.ring.open > 0 && to->base.output.size > 0 && !edge_has_memory(edge))) {
            edge_conn_close(&to->base);
        } else if (edge_push_begin(&to->base, &out, size)) {
            monitor_put(&out, call, is_lua);
            edge_push_end(&to->base, &out);
        }
        if (edge->config.closed)
            edge->config.closed(edge->config.context, &to->base);
    }
}

/* --- finished commands, and those of their scripts */

void resp_trace_report(const struct resp_call *call, const struct program_record *record)
{
    struct edge *edge = call->conn->edge;
    struct slice *args = resp_peer(edge)->args;
    struct edge_fault fault; /* call->fault may be in use */
    struct resp_call inner = {
        .conn = call->conn, .resp = call->resp, .args = args, .fault = &fault};

    for (struct reader in = reader_over(record->text);
         reader_left(&in) > 0 && inner.count < edge->config.args_max;)
        args[inner.count++] = read_slice(&in, read_u32(&in));
    inner.command = resp_peer(edge)->find_command(args[0]);
    if (!inner.command)
        return;
    if (slow_is_long(edge, record->number))
        slow_add(&inner, record->number);
    if (resp_peer(edge)->monitors > 0)
        resp_monitor_feed(&inner, true);
}

void resp_slow_note(struct resp_call *call)
{
    uint64_t took = call->slot->is_patient ? 0 : call->conn->now - call->slot->asked;

    if (call->slot->asked == 0 || !slow_is_long(call->conn->edge, took))
        return;
    resp_args(call);
    slow_add(call, took);
}
