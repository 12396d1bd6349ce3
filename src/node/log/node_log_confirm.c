/* node_log_confirm.c: confirms a forwarded read without a round
 * (docs/internals/log.md#reads-without-a-round).
 *
 * A sequencer may answer a read once a majority has shown, after the read began, that it has no
 * later tail. An owner that forwards a request therefore attaches the version of its own tail. If
 * that owner and the sequencer are a majority, the request brings its confirmation along. */
#include "node_log_impl.h"

#define FRESH_US INSTANT_MS(100) /* a request that has waited longer must notice a successor */

/* --- every owner */

void node_log_note_register(struct node_log *log, const struct crdt_object *object)
{
    uint64_t version = crdt_order_version(object);
    struct log_tail tail;

    if (version < log->stored.version)
        return;
    log->stored.version = version;
    log->stored.promised = crdt_order_promised(object);
    log->stored.id = object->value_count == 1 && node_log_tail_decode(object->values[0].body, &tail)
                         ? tail.id
                         : 0;
}

void node_log_row_queued(struct node *node, struct node_write *, struct slice row_key,
                         const struct crdt_object *object)
{
    struct slice ns, name;
    struct node_log *log;

    if (node->state.logs && node_row_split(row_key, &ns, &name) &&
        slice_equal(ns, slice_text(LOG_NAMESPACE)) && (log = node_log_find(node, name)))
        node_log_note_register(log, object);
}

bool node_log_is_pair(struct node *node, const struct node_log *log, uint64_t other)
{
    uint64_t prefix = node_key_prefix(node, slice_text(LOG_NAMESPACE), log->ns);
    struct place_owners owners = place_owners(node->place, place_partition(node->place, prefix));

    return owners.count == 3 && owners.base_count == 3 && other != node->self &&
           place_owners_find(&owners, node->self) >= 0 && place_owners_find(&owners, other) >= 0 &&
           !node_lacks_prefix(node, prefix) && node->quarantined.count == 0 &&
           !node->is_read_only && !node_space_is_moving(node, log->ns);
}

uint64_t node_log_vouch(struct node *node, struct slice ns, uint64_t sequencer)
{
    const struct node_log *log = node_log_find(node, ns);

    return log && node_space_is_together(node, ns) && node_log_is_pair(node, log, sequencer)
               ? log->stored.version
               : 0;
}

/* --- the sequencer */

/* A deposed sequencer may have loaded a later row than its log, which must not be combined with
 * earlier ones. */
static bool confirm_is_committed(const struct node_log *log, const struct log_row *row,
                                 uint64_t version)
{
    const struct log_entry *first = log->proposed ?: log_entry_at(&log->queue, log->queue.next);

    return version <= log->last.version &&
           (!first || (row->entry < first->number && row->changed_in < first->number));
}

bool node_log_key_is_committed(const struct node_log *log, const struct log_key *key)
{
    return confirm_is_committed(log, (const struct log_row *)key, key->version);
}

bool node_log_row_is_committed(const struct node_log *log, struct slice key, uint64_t version)
{
    const struct log_row *row = map_get(&log->rows, key);

    return row && confirm_is_committed(log, row, version);
}

/* A tail includes all that was chosen under a lower version. So if neither peer has a later version
 * than this sequencer's own tail, no other one had committed anything when the request began. */
bool node_log_is_confirmed(struct node *node, const struct node_log *log,
                           const struct node_task *task)
{
    const struct task_away *away = &task->away;

    return task->kind == TASK_OP && away->tail_version != 0 &&
           away->tail_layout == place_layout(node->place) &&
           away->tail_version <= log->stored.version &&
           (log->stored.id == log->last.id || (log->next && log->stored.id == log->next_id)) &&
           node->now < task->started + FRESH_US && node_log_is_leading(node, log) &&
           node_log_is_pair(node, log, task->origin);
}

struct node_outcome node_log_confirmation(struct node *node)
{
    metric_add(&node->metrics, METRIC_LOG_LOCAL_READS, 1);
    return (struct node_outcome){.status = STATUS_OK, .acks = 2, .required = 2, .total = 3};
}
