/* node_logs.c: the table of this peer's logs, their timer, and the counters of each. */
#include <stdlib.h>

#include "node_log_impl.h"

#define LOGS_MAX (4 * NAMESPACES_MAX)

struct node_log *node_log_find(const struct node *node, struct slice ns)
{
    return node->state.logs ? map_get(&node->state.logs->by_name, ns) : NULL;
}

void node_log_redo_clear(struct node_log *log)
{
    struct log_redo *redo = &log->redo;

    buffer_close(&redo->recent);
    buffer_close(&redo->page_sizes);
    buffer_close(&redo->parts);
    *redo = (struct log_redo){.recent.max = SIZE_MAX / 2,
                              .page_sizes.max = SIZE_MAX / 2,
                              .parts.max = SIZE_MAX / 2,
                              .unreplayed = redo->unreplayed,
                              .load_at = INSTANT_NEVER};
    list_init(&redo->dirty);
    list_init(&redo->unlogged);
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
    log->flush_at = log->compare_at = log->send_at = log->checkpoint_at = log->continue_at =
        INSTANT_NEVER;
    list_push_back(&node->state.logs->all, &log->in_logs);
    list_init(&log->queue);
    list_init(&log->installed);
    list_init(&log->waiters);
    list_init(&log->delayed);
    list_init(&log->early.held);
    list_init(&log->cached);
    list_init(&log->walks);
    list_init(&log->barriers);
    list_init(&log->chunks_ahead);
    node_log_redo_clear(log);
    map_init(&log->redo.unreplayed, UINT32_MAX, node->founding.hash_seed);
    map_init(&log->rows, UINT32_MAX, node->founding.hash_seed);
    map_init(&log->replies, UINT32_MAX, node->founding.hash_seed);
    return log;
}

void node_logs_wake(struct node *node, instant when)
{
    if (when < node->state.logs->due || node->state.logs->due == 0) {
        node->state.logs->due = when > node->now ? when : node->now;
        node_wake(node, SUBSYSTEM_LOGS, when);
    }
}

uint64_t node_log_placement(struct node *node, const struct node_log *log)
{
    const struct space_record *record = place_spaces_find(node->spaces, log->ns);

    return place_peers_layout(node->place) + (record ? record->replicas_stamp : 0);
}

bool node_log_is_leading(struct node *node, const struct node_log *log)
{
    return log->state == LOG_LEADING && log->placement == node_log_placement(node, log);
}

void node_log_resume(struct node *node, struct list *tasks, const struct node_outcome *outcome)
{
    struct list taken;

    list_take_all(&taken, tasks);
    list_drain (struct node_task, task, &taken, in_load)
        node_task_call(task, logged, node, task, outcome);
}

/* A version has the form of a ballot and a counter, and its millisecond is that of the change. */
uint64_t node_log_version(const struct node *node, struct node_log *log, uint64_t floor)
{
    uint64_t last = floor > log->version ? floor : log->version, ms = crdt_stamp_ms(last);

    if (ms < node->wall_ms || last + CRDT_ONCE_MAX + 3 >= crdt_stamp_of(ms) + CRDT_BALLOT_VERSIONS)
        last = crdt_stamp_of(ms < node->wall_ms ? node->wall_ms : ms + 1);
    return log->version = last + 1;
}

void node_log_count_key(struct node_log *log, bool had, bool has)
{
    if (log->keys != LOG_KEYS_UNKNOWN) /* it can be too low only after most replicas were lost */
        log->keys = log->keys + has < had ? LOG_KEYS_UNKNOWN : log->keys + has - had;
}

uint32_t node_log_window(const struct node *node)
{
    return node_tasks_max(node) / 16 + 1;
}
