/* resp_config.c: CONFIG: what programs look at before they begin, and the few settings that they
 * make for the peer that they ask. All others stand in its file. */
#include "glob.h"
#include "resp.h"

#define CONFIG_EVENTS "notify-keyspace-events"
#define CONFIG_SLOWER "slowlog-log-slower-than"
#define CONFIG_LENGTH "slowlog-max-len"

/* What CONFIG SET asks for, as it is before. */
struct config_wish {
    unsigned notify;
    int64_t slow_us, slow_max;
};

/* One name and its value. False: call->fault. */
static bool config_take(struct resp_call *call, struct slice name, struct slice value,
                        struct config_wish *wish)
{
    enum edge_scope scope = resp_is_word(name, CONFIG_EVENTS) ? SCOPE_WRITE : SCOPE_ADMIN;
    bool is_good;

    if (scope == SCOPE_WRITE) {
        is_good = resp_notify_read(value, &wish->notify) && !(wish->notify & NOTIFY_UNSUPPORTED);
    } else if (resp_is_word(name, CONFIG_SLOWER)) {
        is_good = resp_integer(value, &wish->slow_us) && wish->slow_us >= -1;
    } else if (resp_is_word(name, CONFIG_LENGTH)) {
        is_good = resp_integer(value, &wish->slow_max) && wish->slow_max >= 0 &&
                  wish->slow_max <= RESP_SLOW_MAX;
    } else {
        (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                         "only " CONFIG_EVENTS ", " CONFIG_SLOWER " and " CONFIG_LENGTH
                         " can be changed with CONFIG SET. For other settings, edit the peer's "
                         "configuration file");
        return false;
    }
    if (!is_good)
        (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                         scope == SCOPE_WRITE
                             ? "the supported flags of " CONFIG_EVENTS " are KEg$lshzxetdA"
                             : CONFIG_SLOWER " must be at least -1, and " CONFIG_LENGTH
                                             " must be between 0 and 128");
    return is_good && resp_may_also(call, scope);
}

/* SET name value [name value ...]: all of them, or none */
RESP_BUILD(resp_config_build)
{
    struct edge *edge = call->conn->edge;
    struct config_wish wish = {resp_peer(edge)->notify, resp_peer(edge)->slow_us,
                               resp_peer(edge)->slow_max};

    if (!resp_is_word(call->args[1], "set"))
        return RESP_DONE;
    if (call->count < 4 || call->count % 2 != 0)
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "wrong number of arguments for 'config|set' command");
    for (uint32_t i = 2; i < call->count; i += 2)
        if (!config_take(call, call->args[i], call->args[i + 1], &wish))
            return RESP_FAULT;
    edge_audit_begin(call->conn, "config.set", call->resp->token, SLICE_NONE);
    for (uint32_t i = 2; i < call->count; i += 2) {
        edge_audit_target(call->conn, slice_text(i > 2 ? ", " : ""));
        edge_audit_target(call->conn, call->args[i]);
    }
    resp_peer(edge)->notify = wish.notify;
    resp_peer(edge)->slow_us = wish.slow_us;
    resp_peer(edge)->slow_max = (uint32_t)wish.slow_max;
    *call->op = (struct op){.kind = OP_NOTIFY, .is_brief = true, .notify.mask = wish.notify};
    return RESP_OP;
}

RESP_RENDER(resp_config)
{
    const struct edge *edge = call->conn->edge;
    char notify[NOTIFY_TEXT], length[EDGE_NUMBER_TEXT], size[EDGE_NUMBER_TEXT], slower[24];
    const char *const rows[][2] = {
        {"appendonly", "no"},
        {"cluster-enabled", "no"},
        {"databases", "16"},
        {"maxmemory", "0"},
        {"maxmemory-policy", "noeviction"},
        {CONFIG_EVENTS, resp_notify_text(resp_peer(edge)->notify, notify)},
        {"proto-max-bulk-len", edge_text_number(size, edge->config.value_max)},
        {"save", ""},
        {CONFIG_SLOWER, slower},
        {CONFIG_LENGTH, edge_text_number(length, resp_peer(edge)->slow_max)},
        {"timeout", "0"}};
    size_t count = 0;

    if (result) {
        EDGE_PUT(call->out, "+OK\r\n");
        return RESP_DONE;
    }
    if (!resp_is_word(call->args[1], "get"))
        return resp_no_word(call);
    if (call->count < 3)
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "wrong number of arguments for 'config|get' command");
    (void)snprintf(slower, sizeof slower, "%lld", (long long)resp_peer(edge)->slow_us);
    for (unsigned pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
            bool is_asked = false;

            for (uint32_t k = 2; k < call->count; k++)
                is_asked |= glob_matches(call->args[k], slice_text(rows[i][0]));
            count += is_asked && pass == 0;
            if (is_asked && pass == 1) {
                resp_put_text(call->out, rows[i][0]);
                resp_put_text(call->out, rows[i][1]);
            }
        }
        if (pass == 0)
            resp_put_pairs(call->out, call->resp, count);
    }
    return RESP_DONE;
}
