/* node_logs.c: the table of this peer's logs, and their timer. */
#include <stdlib.h>

#include "node_log_impl.h"

#define LOGS_MAX (4 * NAMESPACES_MAX)

struct node_log *node_log_find(const struct node *node, struct slice ns)
{
    return node->state.logs ? map_get(&node->state.logs->by_name, ns) : NULL;
}

struct node_log *node_log_of(struct node *node, struct slice ns)
{
    struct node_log *log = node_log_find(node, ns);

    if (log)
        return log;
    if (!node->state.logs && (node->state.logs = calloc(1, sizeof(*node->state.logs)))) {
        map_init(&node->state.logs->by_name, LOGS_MAX, node->founding.hash_seed);
        list_init(&node->state.logs->all);
        list_init(&node->state.logs->installs);
    }
    log = node->state.logs ? calloc(1, sizeof(*log) + ns.size) : NULL;
    if (!log || map_put(&node->state.logs->by_name, ns, log) != STATUS_OK) {
        free(log);
        return NULL;
    }
    log->ns = slice_of(memcpy(log->name, ns.data, ns.size), ns.size);
    log->flush_at = log->compare_at = log->send_at = INSTANT_NEVER;
    list_push_back(&node->state.logs->all, &log->in_logs);
    list_init(&log->queue);
    list_init(&log->installed);
    list_init(&log->waiters);
    list_init(&log->delayed);
    list_init(&log->cached);
    list_init(&log->walks);
    map_init(&log->rows, UINT32_MAX, node->founding.hash_seed);
    map_init(&log->replies, UINT32_MAX, node->founding.hash_seed);
    return log;
}

void node_logs_wake(struct node *node, instant when)
{
    if (when < node->state.logs->due || node->state.logs->due == 0) {
        node->state.logs->due = when;
        node_wake(node, SUBSYSTEM_LOGS, when);
    }
}

bool node_log_is_leading(struct node *node, const struct node_log *log)
{
    return log->state == LOG_LEADING && log->layout == place_layout(node->place);
}
