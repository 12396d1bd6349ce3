/* resp_info.c: INFO and MEMORY. Libraries look whether a server is ready and whose commands it has,
 * exporters how many keys there are: those of all namespaces that have a number (resp_self.c). */
#include "resp.h"

/* Tells whether a section is wanted. How many keys there are all peers are asked: only who names
 * the section gets it. */
static bool info_has(const struct resp_call *call, const char *section)
{
    bool is_asked = call->count == 1;

    if (strcmp(section, "keyspace") == 0)
        is_asked = false;
    for (uint32_t i = 1; i < call->count; i++)
        is_asked |= resp_is_word(call->args[i], section) || resp_is_word(call->args[i], "all") ||
                    resp_is_word(call->args[i], "everything") ||
                    (resp_is_word(call->args[i], "default") && strcmp(section, "keyspace") != 0);
    return is_asked;
}

RESP_BUILD(resp_info_build)
{
    if (!info_has(call, "keyspace"))
        return RESP_DONE;
    call->op->kind = OP_SPACE_LIST;
    call->op->space.with_sizes = true;
    return RESP_OP;
}

/* A line that is always the same, or one with a number. */
static void info_put(struct edge_out *out, const char *name, uint64_t number)
{
    edge_put_text(out, name);
    edge_put_number(out, number);
    EDGE_PUT(out, "\r\n");
}

static void info_server(struct edge_out *out, const struct resp_call *call)
{
    const struct edge *edge = call->conn->edge;
    const struct edge_config *config = &edge->config;
    uint64_t seconds = (edge->wall_ms - edge->born_ms) / 1000;

    EDGE_PUT(out, "# Server\r\nredis_version:" REDIS_VERSION "\r\nredis_mode:standalone\r\n"
                  "arch_bits:64\r\ngossamer_version:");
    edge_put_text(out, config->version);
    EDGE_PUT(out, "\r\ngossamer_peer:");
    edge_put_label(out, &config->name);
    info_put(out, "\r\ntcp_port:", call->resp->base.local.port);
    info_put(out, "uptime_in_seconds:", seconds);
    info_put(out, "uptime_in_days:", seconds / 86400);
    EDGE_PUT(out, "\r\n");
}

/* A number of bytes, and beside it one for people: 12.34M. */
static void info_put_bytes(struct edge_out *out, const char *name, uint64_t bytes)
{
    char human[32];
    unsigned unit = 0;
    uint64_t hundredths = bytes * 100;

    for (; hundredths >= 102400 && unit < 4; unit++)
        hundredths /= 1024;
    (void)snprintf(human, sizeof human, "%llu.%02u%c", (unsigned long long)hundredths / 100,
                   (unsigned)(hundredths % 100), "BKMGT"[unit]);
    edge_put_text(out, name);
    info_put(out, ":", bytes);
    edge_put_text(out, name);
    EDGE_PUT(out, "_human:");
    edge_put_text(out, human);
    EDGE_PUT(out, "\r\n");
}

static void info_memory(struct edge_out *out, const struct resp_call *call)
{
    struct edge_memory memory = resp_memory_now(call);

    EDGE_PUT(out, "# Memory\r\n");
    if (memory.now > 0) {
        info_put_bytes(out, "used_memory", memory.now);
        info_put_bytes(out, "used_memory_rss", memory.now);
        info_put_bytes(out, "used_memory_peak", memory.most);
    }
    EDGE_PUT(out, "maxmemory:0\r\nmaxmemory_policy:noeviction\r\n\r\n");
}

static void info_stats(struct edge_out *out, const struct edge *edge)
{
    uint64_t commands = 0;

    for (size_t i = 0; i < RESP_COMMANDS_MAX; i++)
        commands += resp_peer(edge)->resp_counts[i];
    info_put(out, "# Stats\r\ntotal_connections_received:", resp_peer(edge)->resp_clients);
    info_put(out, "total_commands_processed:", commands);
    EDGE_PUT(out, "\r\n");
}

/* Database N is the namespace dbN, 0 that of resp.namespace. Empty: it has no number. */
static struct slice info_database(const struct edge_config *config, struct slice ns)
{
    struct slice number;

    if (slice_equal(ns, slice_text(config->resp_ns)))
        return slice_text("0");
    if (!slice_has_prefix(ns, slice_text("db")) || ns.size < 3)
        return SLICE_NONE;
    number = slice_of(ns.data + 2, ns.size - 2);
    for (size_t i = 0; i < number.size; i++)
        if (number.data[i] < '0' + (i == 0) || number.data[i] > '9')
            return SLICE_NONE;
    return number;
}

static void info_keyspace(struct edge_out *out, const struct edge_config *config,
                          const struct result *result)
{
    EDGE_PUT(out, "# Keyspace\r\n");
    for (uint32_t i = 0; i < result->spaces.count; i++) {
        struct slice database = info_database(config, result->spaces.items[i].name);

        if (database.size == 0 || result->spaces.items[i].keys == 0)
            continue;
        EDGE_PUT(out, "db");
        edge_put(out, database.data, database.size);
        EDGE_PUT(out, ":keys=");
        edge_put_number(out, result->spaces.items[i].keys);
        EDGE_PUT(out, ",expires=0,avg_ttl=0\r\n");
    }
}

RESP_RENDER(resp_info)
{
    const struct edge_config *config = &call->conn->edge->config;
    struct buffer text;
    struct edge_out out;

    if (result)
        resp_args(call);
    buffer_init(&text, 65536);
    edge_out_begin(&out, &text, 1024);
    if (info_has(call, "server"))
        info_server(&out, call);
    if (info_has(call, "clients")) {
        info_put(&out, "# Clients\r\nconnected_clients:",
                 config->metrics[0]->values[METRIC_HTTP_CONNECTIONS]);
        EDGE_PUT(&out, "\r\n");
    }
    if (info_has(call, "memory"))
        info_memory(&out, call);
    if (info_has(call, "persistence"))
        EDGE_PUT(&out, "# Persistence\r\nloading:0\r\n\r\n");
    if (info_has(call, "stats"))
        info_stats(&out, call->conn->edge);
    if (info_has(call, "replication"))
        EDGE_PUT(&out, "# Replication\r\nrole:master\r\nconnected_slaves:0\r\n\r\n");
    if (info_has(call, "cluster"))
        EDGE_PUT(&out, "# Cluster\r\ncluster_enabled:0\r\n\r\n");
    if (result && result->status == STATUS_OK)
        info_keyspace(&out, config, result);
    if (edge_out_end(&out, 0))
        resp_put_bulk(call->out, slice_of(text.data, text.size));
    buffer_close(&text);
    return !text.data && out.is_full ? resp_fault(call, PROBLEM_OVERLOADED, "no memory")
                                     : RESP_DONE;
}

/* --- MEMORY, about the process of the peer that is asked. What a key takes is told in
 * resp_around.c. */

struct edge_memory resp_memory_now(const struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    struct edge_memory memory = {0};

    if (config->memory)
        memory = config->memory(config->context);
    if (memory.most < memory.now) /* the kernel counts the peak less exactly */
        memory.most = memory.now;
    return memory;
}

static void memory_stats(struct resp_call *call)
{
    struct edge_memory memory = resp_memory_now(call);

    resp_put_pairs(call->out, call->resp, 2);
    resp_put_text(call->out, "peak.allocated");
    resp_put_number(call->out, (int64_t)memory.most);
    resp_put_text(call->out, "total.allocated");
    resp_put_number(call->out, (int64_t)memory.now);
}

static void memory_doctor(struct resp_call *call)
{
    struct edge_memory memory = resp_memory_now(call);
    char text[160];

    (void)snprintf(text, sizeof text, "This peer uses %llu MiB of memory. Its peak was %llu MiB.",
                   (unsigned long long)memory.now >> 20, (unsigned long long)memory.most >> 20);
    resp_put_text(call->out, text);
}

enum resp_verdict resp_memory_tell(struct resp_call *call)
{
    if (call->count != 2)
        return resp_no_word(call);
    if (resp_is_word(call->args[1], "stats"))
        memory_stats(call);
    else if (resp_is_word(call->args[1], "doctor"))
        memory_doctor(call);
    else if (resp_is_word(call->args[1], "purge")) /* nothing is held back */
        EDGE_PUT(call->out, "+OK\r\n");
    else if (resp_is_word(call->args[1], "malloc-stats"))
        resp_put_text(call->out, "Stats not supported for the current allocator");
    else
        return resp_no_word(call);
    return RESP_DONE;
}
