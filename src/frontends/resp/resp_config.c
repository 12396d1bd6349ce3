/* resp_config.c: CONFIG GET and SET. maxmemory and maxmemory-policy are the quota and the eviction
 * policy of the selected database. The other parameters belong to this peer, except that
 * peers with one port share notify-keyspace-events. */
#include <strings.h>

#include "glob.h"
#include "resp.h"

#define CONFIG_EVENTS "notify-keyspace-events"
#define CONFIG_SLOWER "slowlog-log-slower-than"
#define CONFIG_LENGTH "slowlog-max-len"
#define CONFIG_MEMORY "maxmemory"
#define CONFIG_POLICY "maxmemory-policy"

static const char *const config_policies[] = {EVICTION_NAMES};

/* What CONFIG SET asks for, as it is before. */
struct config_wish {
    unsigned notify;
    bool sets_notify;
    int64_t slow_us, slow_max;
    struct op_space space;
};

/* Reads a number of bytes with one of Redis' units. */
static bool config_read_bytes(struct slice text, uint64_t *bytes)
{
    static const struct {
        const char *name;
        int64_t bytes;
    } units[] = {{"", 1},        {"b", 1},        {"k", 1000},       {"kb", 1 << 10},
                 {"m", 1000000}, {"mb", 1 << 20}, {"g", 1000000000}, {"gb", 1 << 30}};
    size_t digits = 0;
    int64_t number;

    while (digits < text.size && text.data[digits] >= '0' && text.data[digits] <= '9')
        digits++;
    if (!resp_integer(slice_of(text.data, digits), &number))
        return false;
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        if (resp_is_word(slice_of(text.data + digits, text.size - digits), units[i].name) &&
            number <= INT64_MAX / units[i].bytes) {
            *bytes = (uint64_t)(number * units[i].bytes);
            return true;
        }
    return false;
}

/* Reads maxmemory or maxmemory-policy. Returns NULL, or what is wrong with the value. */
static const char *config_take_quota(struct slice name, struct slice value, struct op_space *space)
{
    if (resp_is_word(name, CONFIG_MEMORY)) {
        space->changes_quota = true;
        return config_read_bytes(value, &space->settings.quota) ? NULL
                                                                : CONFIG_MEMORY
                   " must be a number of bytes, such as 1048576 or 100mb";
    }
    space->changes_eviction = true;
    for (uint8_t i = 0; i < sizeof config_policies / sizeof config_policies[0]; i++)
        if (resp_is_word(value, config_policies[i])) {
            space->settings.eviction = i;
            return NULL;
        }
    return CONFIG_POLICY " must be noeviction, volatile-ttl, or allkeys- or volatile- with lru, "
                         "lfu or random";
}

/* One name and its value. False: call->fault. */
static bool config_take(struct resp_call *call, struct slice name, struct slice value,
                        struct config_wish *wish)
{
    enum edge_scope scope = resp_is_word(name, CONFIG_EVENTS) ? SCOPE_WRITE : SCOPE_ADMIN;
    bool is_good;

    if (resp_is_word(name, CONFIG_MEMORY) || resp_is_word(name, CONFIG_POLICY)) {
        const char *wrong = config_take_quota(name, value, &wish->space);

        return wrong ? edge_refuse(call->fault, PROBLEM_BAD_REQUEST, wrong)
                     : resp_may_also(call, scope);
    }
    if (scope == SCOPE_WRITE) {
        wish->sets_notify = true;
        is_good = resp_notify_read(value, &wish->notify) && !(wish->notify & NOTIFY_UNSUPPORTED);
    } else if (resp_is_word(name, CONFIG_SLOWER)) {
        is_good = resp_integer(value, &wish->slow_us) && wish->slow_us >= -1;
    } else if (resp_is_word(name, CONFIG_LENGTH)) {
        is_good = resp_integer(value, &wish->slow_max) && wish->slow_max >= 0 &&
                  wish->slow_max <= RESP_SLOW_MAX;
    } else {
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "only " CONFIG_MEMORY ", " CONFIG_POLICY ", " CONFIG_EVENTS
                           ", " CONFIG_SLOWER " and " CONFIG_LENGTH
                           " can be changed with CONFIG SET. For other settings, edit the peer's "
                           "configuration file");
    }
    if (!is_good)
        (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                         scope == SCOPE_WRITE
                             ? "the supported flags of " CONFIG_EVENTS " are KEg$lshzxetdA"
                             : CONFIG_SLOWER " must be at least -1, and " CONFIG_LENGTH
                                             " must be between 0 and 128");
    return is_good && resp_may_also(call, scope);
}

/* Returns whether CONFIG GET asks for a parameter. */
static bool config_is_asked(const struct resp_call *call, const char *name)
{
    for (uint32_t i = 2; i < call->count; i++)
        if (glob_matches(call->args[i], slice_text(name)))
            return true;
    return false;
}

/* A namespace that has settings is no longer made strong, so the database must exist first. */
static enum resp_verdict config_set_quota(struct resp_call *call, const struct op_space *space)
{
    const struct edge_config *config = &call->conn->edge->config;

    if ((config->joined && !config->joined(config->context)) ||
        (config->awaited && config->awaited(config->context, call->op->ns)))
        return resp_fault(call, PROBLEM_NOT_READY,
                          "-LOADING the database is being created: try again in a moment");
    if (call->resp->is_database_uncreated)
        return resp_fault(call, PROBLEM_CONFLICT,
                          "the database was selected with a read-only token: SELECT it again");
    call->op->kind = OP_SPACE_PUT;
    call->op->space = *space;
    call->op->space.is_patch = true;
    return RESP_OP;
}

/* SET name value [name value ...] changes all parameters or none. The quota can be refused, so it
 * is changed in a first step. */
static enum resp_verdict config_set(struct resp_call *call)
{
    struct resp_peer *peer = resp_peer(call->conn->edge);
    struct config_wish wish = {
        .notify = *peer->notify, .slow_us = peer->slow_us, .slow_max = peer->slow_max};
    bool is_first = call->slot->resp.step == 0;

    if (call->count < 4 || call->count % 2 != 0)
        return resp_wrong_arity(call, "set");
    for (uint32_t i = 2; i < call->count; i += 2) {
        if (!config_take(call, call->args[i], call->args[i + 1], &wish))
            return RESP_FAULT;
        for (uint32_t k = 2; k < i; k += 2)
            if (call->args[k].size == call->args[i].size &&
                strncasecmp((const char *)call->args[k].data, (const char *)call->args[i].data,
                            call->args[i].size) == 0)
                return resp_fault(call, PROBLEM_BAD_REQUEST,
                                  "CONFIG SET failed: duplicate parameter");
    }
    if (is_first)
        edge_audit_begin(call->conn, "config.set", call->resp->token, SLICE_NONE);
    for (uint32_t i = 2; is_first && i < call->count; i += 2) {
        edge_audit_target(call->conn, slice_text(i > 2 ? ", " : ""));
        edge_audit_target(call->conn, call->args[i]);
    }
    if (is_first && (wish.space.changes_quota || wish.space.changes_eviction))
        return config_set_quota(call, &wish.space);
    peer->has_maxmemory |= wish.space.changes_quota;
    if (wish.sets_notify)
        *peer->notify = wish.notify;
    peer->slow_us = wish.slow_us;
    peer->slow_max = (uint32_t)wish.slow_max;
    *call->op = (struct op){.kind = OP_NOTIFY, .is_brief = true, .notify.mask = wish.notify};
    return RESP_OP;
}

RESP_BUILD(resp_config_build)
{
    if (resp_is_word(call->args[1], "set"))
        return config_set(call);
    if (!resp_is_word(call->args[1], "get") ||
        !(config_is_asked(call, CONFIG_MEMORY) || config_is_asked(call, CONFIG_POLICY)))
        return RESP_DONE;
    call->op->kind = OP_SPACE_GET;
    return RESP_OP;
}

static enum resp_verdict config_quota_stored(struct resp_call *call, const struct result *result)
{
    if (result->status == STATUS_OK)
        return RESP_OP;
    if (result->status == STATUS_BAD)
        return resp_fault(call, PROBLEM_CONFLICT,
                          "a database that keeps history cannot evict keys: set history=off first");
    if (result->status == STATUS_FULL)
        return resp_fault(call, PROBLEM_CONFLICT, EDGE_TOO_MANY_SPACES);
    edge_fault_of_result(call->fault, result);
    return RESP_FAULT;
}

/* Writes the reply of CONFIG GET. `space` has the settings of the selected database. */
static void config_put(struct resp_call *call, const struct space_settings *space)
{
    const struct edge *edge = call->conn->edge;
    uint32_t value_max =
        edge->config.resp_value_max ? edge->config.resp_value_max : edge->config.value_max;
    char notify[NOTIFY_TEXT], numbers[4][EDGE_NUMBER_TEXT];
    const char *const rows[][2] = {
        {"appendonly", "no"},
        {"cluster-enabled", "no"},
        {"databases", "16"},
        {CONFIG_MEMORY, edge_text_number(numbers[0], space->quota)},
        {CONFIG_POLICY, config_policies[space->eviction]},
        {CONFIG_EVENTS, resp_notify_text(*resp_peer(edge)->notify, notify)},
        {"proto-max-bulk-len", edge_text_number(numbers[1], value_max)},
        {"save", ""},
        {CONFIG_SLOWER, resp_number_text(numbers[3], resp_peer(edge)->slow_us)},
        {CONFIG_LENGTH, edge_text_number(numbers[2], resp_peer(edge)->slow_max)},
        {"timeout", "0"}};
    size_t count = 0;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        count += config_is_asked(call, rows[i][0]);
    resp_put_pairs(call->out, call->resp, count);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (config_is_asked(call, rows[i][0]))
            resp_put_field(call->out, rows[i][0], slice_text(rows[i][1]));
}

RESP_RENDER(resp_config)
{
    static const struct space_settings none;

    if (result)
        resp_args(call);
    if (result && resp_is_word(call->args[1], "set"))
        return result->kind == OP_SPACE_PUT ? config_quota_stored(call, result) : resp_ok(call);
    if (call->count == 2 && resp_is_word(call->args[1], "resetstat"))
        return resp_stats_reset(call);
    if (!resp_is_word(call->args[1], "get"))
        return resp_no_word(call);
    if (call->count < 3)
        return resp_wrong_arity(call, "get");
    if (result && result->status != STATUS_OK && result->status != STATUS_MISSING) {
        edge_fault_of_result(call->fault, result);
        return RESP_FAULT;
    }
    config_put(call, result && result->spaces.count > 0 ? &result->spaces.items[0].full : &none);
    return RESP_DONE;
}
