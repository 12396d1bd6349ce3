/* resp_info.c: INFO and MEMORY. Libraries look whether a server is ready and whose commands it has,
 * exporters how many keys there are: those of all namespaces that have a number (resp_self.c). */
#include "ensure.h"
#include "redis.h"
#include "resp_track.h"

/* --- counting */

struct resp_command_stats *resp_stats_of(struct edge *edge, const struct resp_command *command,
                                         const char *subcommand)
{
    struct resp_command_stats *all = resp_peer(edge)->stats.commands;
    size_t row = (size_t)(command - resp_peer(edge)->command_at(0));
    char name[sizeof all->name];

    if (!subcommand[0] && all[row].name[0])
        return &all[row];
    (void)snprintf(name, sizeof name, "%s%s%s", command->name, subcommand[0] ? "|" : "",
                   subcommand);
    if (subcommand[0])
        for (row = RESP_COMMANDS_MAX; all[row].name[0] && strcmp(all[row].name, name) != 0; row++)
            ensure(row + 1 < RESP_COMMANDS_MAX + RESP_SUBCOMMANDS_MAX);
    memcpy(all[row].name, name, sizeof name);
    return &all[row];
}

/* Returns whether the reply of a read is the one that an absent key gives. */
static bool stats_is_miss(struct slice reply)
{
    static const char *const misses[] = {"$-1",  "_",    "*-1",   "*0\r", "%0\r",
                                         "~0\r", ":0\r", ":-2\r", "+none"};

    for (size_t i = 0; i < sizeof misses / sizeof misses[0]; i++)
        if (reply.data[0] == (uint8_t)misses[i][0] &&
            slice_has_prefix(reply, slice_text(misses[i])))
            return true;
    return false;
}

void resp_stats_read(struct edge *edge, const struct resp_command *command, struct slice reply)
{
    struct resp_stats *stats = &resp_peer(edge)->stats;
    bool has_values = command->render == resp_value || command->render == resp_value_or_null;

    if (command->scope != SCOPE_READ || command->width == 0 || strcmp(command->name, "watch") == 0)
        return;
    while (reply.size > 0 && reply.data[0] != '-') {
        const uint8_t *end = memchr(reply.data, '\n', reply.size);
        size_t size = end ? (size_t)(end - reply.data) + 1 : reply.size;
        int64_t length;

        if (!has_values || reply.data[0] != '*')
            ++*(stats_is_miss(reply) ? &stats->misses : &stats->hits);
        if (reply.data[0] == '$' && size > 3 &&
            resp_integer(slice_of(reply.data + 1, size - 3), &length) && length >= 0)
            size += (size_t)length + 2;
        if (!has_values || size >= reply.size)
            return;
        reply = slice_of(reply.data + size, reply.size - size);
    }
}

void resp_stats_error(struct edge *edge, struct slice reply)
{
    struct resp_stats *stats = &resp_peer(edge)->stats;
    char code[sizeof stats->error_codes[0].code] = "";

    stats->errors++;
    for (size_t i = 1; i < reply.size && i < sizeof code && reply.data[i] > ' '; i++)
        code[i - 1] = reply.data[i] == ':' || reply.data[i] > '~' ? '_' : (char)reply.data[i];
    for (size_t i = 0; code[0] && i < sizeof stats->error_codes / sizeof stats->error_codes[0];
         i++) {
        if (stats->error_codes[i].count > 0 && strcmp(stats->error_codes[i].code, code) != 0)
            continue;
        memcpy(stats->error_codes[i].code, code, sizeof code);
        stats->error_codes[i].count++;
        return;
    }
}

/* Returns a metric of the core, which the front end can read but not reset. */
static uint64_t stats_metric(const struct edge *edge, unsigned metric)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < EDGE_METRICS; i++)
        sum += edge->config.metrics[i] ? edge->config.metrics[i]->values[metric] : 0;
    return sum;
}

enum resp_verdict resp_stats_reset(struct resp_call *call)
{
    struct edge *edge = call->conn->edge;
    struct resp_stats *stats = &resp_peer(edge)->stats;

    if (!resp_may_for_all(call, SCOPE_ADMIN))
        return RESP_FAULT;
    memset(stats, 0, sizeof *stats);
    stats->expired_base = stats_metric(edge, METRIC_KEYS_EXPIRED);
    stats->fields_base = stats_metric(edge, METRIC_FIELDS_EXPIRED);
    stats->evicted_base = stats_metric(edge, METRIC_KEYS_EVICTED);
    return resp_ok(call);
}

/* --- INFO */

/* Returns whether the client has requested a section. Statistics count the commands of all clients,
 * so an application gets none. */
static bool info_has(const struct resp_call *call, const char *section)
{
    bool is_default = strcmp(section, "commandstats") != 0,
         is_asked = call->count == 1 && is_default;

    if (call->resp->app.size > 0 && strstr(section, "stats"))
        return false;
    for (uint32_t i = 1; i < call->count; i++)
        is_asked |= resp_is_word(call->args[i], section) || resp_is_word(call->args[i], "all") ||
                    resp_is_word(call->args[i], "everything") ||
                    (resp_is_word(call->args[i], "default") && is_default);
    return is_asked;
}

/* Libraries send INFO when they connect, so a token that may not count the keys gets the other
 * sections, unless it has requested only this one. */
RESP_BUILD(resp_info_build)
{
    if (!info_has(call, "keyspace") && !info_has(call, "memory"))
        return RESP_DONE;
    call->op->kind = OP_SPACE_LIST;
    call->op->space.with_sizes = info_has(call, "keyspace");
    call->op->space.app = label_slice(&call->resp->app);
    return resp_reaches(call) || (call->count == 2 && resp_is_word(call->args[1], "keyspace"))
               ? RESP_OP
               : RESP_DONE;
}

static void info_server(struct edge_out *out, const struct resp_call *call)
{
    const struct edge *edge = call->conn->edge;
    const struct edge_config *config = &edge->config;
    uint64_t seconds = edge->uptime_ms / 1000;
    char run_id[41];

    (void)snprintf(run_id, sizeof run_id, "%016llx%024llx", (unsigned long long)config->id8,
                   (unsigned long long)edge->born_ms);
    edge_put_texts(out, "# Server\r\nredis_version:" REDIS_VERSION "\r\nredis_mode:",
                   resp_is_cluster(edge) ? "cluster" : "standalone", "\r\nrun_id:", run_id,
                   "\r\narch_bits:64\r\ngossamer_version:", config->version, NULL);
    EDGE_PUT(out, "\r\ngossamer_peer:");
    edge_put_label(out, &config->name);
    edge_put_number_header(out, "\r\ntcp_port:", call->resp->base.local.port);
    edge_put_number_header(out, "uptime_in_seconds:", seconds);
    edge_put_number_header(out, "uptime_in_days:", seconds / 86400);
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
    edge_put_number_header(out, ":", bytes);
    edge_put_texts(out, name, "_human:", human, "\r\n", NULL);
}

/* Returns how much memory the peer has. */
static struct edge_memory resp_memory_now(const struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    struct edge_memory memory = {0};

    if (config->memory)
        memory = config->memory(config->context);
    if (memory.most < memory.now) /* the kernel counts the peak less exactly */
        memory.most = memory.now;
    return memory;
}

/* `result` lists the namespaces; without it the quota of the selected database is not shown. */
static void info_memory(struct edge_out *out, const struct resp_call *call,
                        const struct result *result)
{
    static const char *const policies[] = {EVICTION_NAMES};
    struct space_settings settings = {0};
    struct edge_memory memory = resp_memory_now(call);
    unsigned scripts = 0;

    EDGE_PUT(out, "# Memory\r\n");
    if (memory.now > 0) {
        info_put_bytes(out, "used_memory", memory.now);
        info_put_bytes(out, "used_memory_rss", memory.now);
        info_put_bytes(out, "used_memory_peak", memory.most);
    }
    for (unsigned i = 0; i < RESP_SCRIPTS_MAX; i++)
        scripts += resp_peer(call->conn->edge)->shared.scripts[i].text != NULL;
    if (call->resp->app.size == 0)
        edge_put_number_header(out, "number_of_cached_scripts:", scripts);
    if (result && result->status == STATUS_OK) {
        for (uint32_t i = 0; i < result->spaces.count; i++)
            if (slice_equal(result->spaces.items[i].name, resp_ns(call->resp)))
                settings = result->spaces.items[i].full;
        edge_put_number_header(out, "maxmemory:", settings.quota);
        edge_put_header(out, "maxmemory_policy:", slice_text(policies[settings.eviction]));
    }
    EDGE_PUT(out, "\r\n");
}

/* What the connected Redis clients of this peer add up to. */
struct info_clients {
    uint64_t connected, blocked, subscribed, tracking, tracked_keys, prefixes;
};

static struct info_clients info_count_clients(const struct resp_call *call)
{
    struct info_clients sum = {0};

    list_each (const struct resp, resp, &resp_peer(call->conn->edge)->redis, in_redis) {
        struct resp_track_state track = resp_track_state(resp);

        if ((resp != call->resp && !resp_is_connected(resp)) ||
            (call->resp->app.size > 0 && !label_equal(&resp->app, &call->resp->app)))
            continue;
        sum.connected++;
        sum.blocked += resp_is_blocked(resp);
        sum.subscribed += resp->listens + resp->shards > 0;
        sum.tracking += track.modes != 0;
        sum.tracked_keys += track.keys;
        for (struct reader in = reader_over(track.prefixes); reader_left(&in) > 0; sum.prefixes++)
            (void)read_slice(&in, read_u16(&in));
    }
    return sum;
}

static void info_clients(struct edge_out *out, const struct resp_call *call)
{
    struct info_clients clients = info_count_clients(call);

    edge_put_number_header(out, "# Clients\r\nconnected_clients:", clients.connected);
    edge_put_number_header(out, "blocked_clients:", clients.blocked);
    edge_put_number_header(out, "pubsub_clients:", clients.subscribed);
    edge_put_number_header(out, "tracking_clients:", clients.tracking);
    EDGE_PUT(out, "\r\n");
}

static void info_stats(struct edge_out *out, const struct resp_call *call)
{
    const struct edge *edge = call->conn->edge;
    const struct resp_stats *stats = &resp_peer(edge)->stats;
    struct info_clients clients = info_count_clients(call);
    uint64_t commands = 0, age_s = edge->wall_ms / 1000 - stats->second;

    for (size_t i = 0; i < RESP_COMMANDS_MAX + RESP_SUBCOMMANDS_MAX; i++)
        commands += stats->commands[i].received;
    edge_put_number_header(out, "# Stats\r\ntotal_connections_received:", stats->connections);
    edge_put_number_header(out, "total_commands_processed:", commands);
    edge_put_number_header(out, "instantaneous_ops_per_sec:",
                           age_s == 0   ? stats->in_last_second
                           : age_s == 1 ? stats->in_second
                                        : 0);
    edge_put_number_header(
        out, "expired_keys:", stats_metric(edge, METRIC_KEYS_EXPIRED) - stats->expired_base);
    edge_put_number_header(
        out, "expired_fields:", stats_metric(edge, METRIC_FIELDS_EXPIRED) - stats->fields_base);
    edge_put_number_header(
        out, "evicted_keys:", stats_metric(edge, METRIC_KEYS_EVICTED) - stats->evicted_base);
    edge_put_number_header(out, "keyspace_hits:", stats->hits);
    edge_put_number_header(out, "keyspace_misses:", stats->misses);
    edge_put_number_header(out, "tracking_total_keys:", clients.tracked_keys);
    edge_put_number_header(out, "tracking_total_items:", clients.tracked_keys);
    edge_put_number_header(out, "tracking_total_prefixes:", clients.prefixes);
    edge_put_number_header(out, "total_error_replies:", stats->errors);
    EDGE_PUT(out, "\r\n");
}

static void info_cpu(struct edge_out *out, const struct resp_call *call)
{
    struct edge_memory usage = resp_memory_now(call);
    char text[128];

    (void)snprintf(
        text, sizeof text, "# CPU\r\nused_cpu_sys:%llu.%06u\r\nused_cpu_user:%llu.%06u\r\n\r\n",
        (unsigned long long)usage.system_us / 1000000, (unsigned)(usage.system_us % 1000000),
        (unsigned long long)usage.user_us / 1000000, (unsigned)(usage.user_us % 1000000));
    edge_put_text(out, text);
}

static void info_errors(struct edge_out *out, const struct resp_stats *stats)
{
    EDGE_PUT(out, "# Errorstats\r\n");
    for (size_t i = 0; i < sizeof stats->error_codes / sizeof stats->error_codes[0] &&
                       stats->error_codes[i].count > 0;
         i++) {
        EDGE_PUT(out, "errorstat_");
        edge_put_text(out, stats->error_codes[i].code);
        edge_put_number_header(out, ":count=", stats->error_codes[i].count);
    }
    EDGE_PUT(out, "\r\n");
}

static void info_commands(struct edge_out *out, struct edge *edge)
{
    EDGE_PUT(out, "# Commandstats\r\n");
    array_each (const struct resp_command_stats, stats, resp_peer(edge)->stats.commands,
                RESP_COMMANDS_MAX + RESP_SUBCOMMANDS_MAX) {
        unsigned long long calls = stats->received - stats->rejected;
        unsigned long long mean = calls > 0 ? stats->took_us * 100 / calls : 0;
        char line[256];

        if (stats->received == 0)
            continue;
        (void)snprintf(line, sizeof line,
                       "cmdstat_%s:calls=%llu,usec=%llu,usec_per_call=%llu.%02llu,rejected_calls=%"
                       "llu,failed_calls=%llu\r\n",
                       stats->name, calls, (unsigned long long)stats->took_us, mean / 100,
                       mean % 100, (unsigned long long)stats->rejected,
                       (unsigned long long)(stats->errors - stats->rejected));
        edge_put_text(out, line);
    }
    EDGE_PUT(out, "\r\n");
}

/* Database N is the namespace dbN, 0 that of resp.namespace. Empty: it has no number. */
static struct slice info_database(const struct resp_call *call, struct slice ns)
{
    struct slice app = label_slice(&call->resp->app), number;

    if (app.size == 0 && slice_equal(ns, slice_text(call->conn->edge->config.resp_ns)))
        return slice_text("0");
    if (app.size > 0 && edge_database_number(call->conn->edge, app, ns) < 0)
        return SLICE_NONE;
    if (app.size > 0)
        return slice_of(ns.data + app.size + strlen(APP_DATABASE),
                        ns.size - app.size - strlen(APP_DATABASE));
    if (!slice_has_prefix(ns, slice_text("db")) || ns.size < 3)
        return SLICE_NONE;
    number = slice_of(ns.data + 2, ns.size - 2);
    for (size_t i = 0; i < number.size; i++)
        if (number.data[i] < '0' + (i == 0) || number.data[i] > '9')
            return SLICE_NONE;
    return number;
}

static void info_keyspace(struct edge_out *out, const struct resp_call *call,
                          const struct result *result)
{
    bool is_estimate = false;

    EDGE_PUT(out, "# Keyspace\r\n");
    array_each (const struct result_space, space, result->spaces.items, result->spaces.count) {
        struct slice database = info_database(call, space->name);
        uint64_t count = space->expiring;

        is_estimate |= database.size > 0 && !space->is_exact;
        if (database.size == 0 || space->keys == 0)
            continue;
        EDGE_PUT(out, "db");
        edge_put(out, database.data, database.size);
        EDGE_PUT(out, ":keys=");
        edge_put_number(out, space->keys);
        EDGE_PUT(out, ",expires=");
        edge_put_number(out, count);
        EDGE_PUT(out, ",avg_ttl=");
        edge_put_number(out, count > 0 ? space->ttl_total_s / count * 1000 +
                                             space->ttl_total_s % count * 1000 / count
                                       : 0);
        if (space->volatile_keys > 0) /* older programs expect three fields */
            edge_put_number_header(out, ",keys_with_volatile_items=", space->volatile_keys);
        else
            EDGE_PUT(out, "\r\n");
    }
    if (result->spaces.is_partial)
        EDGE_PUT(out, "# Incomplete because of too many namespaces; use DBSIZE\r\n");
    else if (is_estimate)
        EDGE_PUT(out, "# Estimated; DBSIZE is exact\r\n");
}

RESP_RENDER(resp_info)
{
    buffer_auto text = {.max = EDGE_REPLY_MAX};
    struct edge_out out;

    if (result)
        resp_args(call);
    edge_out_begin(&out, &text, 1024);
    if (info_has(call, "server"))
        info_server(&out, call);
    if (info_has(call, "clients"))
        info_clients(&out, call);
    if (info_has(call, "memory"))
        info_memory(&out, call, result);
    if (info_has(call, "persistence"))
        EDGE_PUT(&out, "# Persistence\r\nloading:0\r\n\r\n");
    if (info_has(call, "stats"))
        info_stats(&out, call);
    if (info_has(call, "replication"))
        EDGE_PUT(
            &out,
            "# Replication\r\nrole:master\r\nconnected_slaves:0\r\nmaster_repl_offset:0\r\n\r\n");
    if (info_has(call, "cpu"))
        info_cpu(&out, call);
    if (info_has(call, "commandstats"))
        info_commands(&out, call->conn->edge);
    if (info_has(call, "errorstats"))
        info_errors(&out, &resp_peer(call->conn->edge)->stats);
    if (info_has(call, "cluster"))
        edge_put_text(&out, resp_is_cluster(call->conn->edge)
                                ? "# Cluster\r\ncluster_enabled:1\r\n\r\n"
                                : "# Cluster\r\ncluster_enabled:0\r\n\r\n");
    if (result && result->status == STATUS_OK && info_has(call, "keyspace"))
        info_keyspace(&out, call, result);
    if (edge_out_end(&out, 0))
        resp_put_bulk(call->out, buffer_slice(&text));
    return !text.data && out.is_full ? resp_fault(call, PROBLEM_OVERLOADED, "no memory")
                                     : RESP_DONE;
}

/* --- MEMORY, about the process of the peer that is asked. What a key takes is told in
 * resp_around.c. */

static void memory_stats(struct resp_call *call)
{
    struct edge_memory memory = resp_memory_now(call);

    resp_put_pairs(call->out, call->resp, 2);
    resp_put_number_field(call->out, "peak.allocated", (int64_t)memory.most);
    resp_put_number_field(call->out, "total.allocated", (int64_t)memory.now);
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
