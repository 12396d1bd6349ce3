/* node_strong_lease.c: expires the leases of tables (docs/internals/tables.md#leases).
 *
 *   holder    renews at t0 --.                                       t0 + ttl: it stops
 *   register                  '-> version n, with renewal r                       |
 *   owner                          sees r at t1 > t0 ........ t1 + ttl + drift: "revoke if still r"
 *
 * A renewal is a change of the table, so every owner sees it and times it on its own monotonic
 * clock. The first owner whose timer runs out proposes to revoke the lease unless it was renewed.
 * So expiry needs a majority but no correct wall clock, and a peer that has stalled or restarted
 * can only give the holder more time. The same timers find abandoned transaction records.
 *
 * The timers are in memory only. After a crash a peer rebuilds them from all rows (node_recount.c),
 * and after a clean stop from the partitions that had leases (node_sums.c). */
#include <stdlib.h>

#include "node_strong_impl.h"
#include "table.h"

#define LEASE_TABLES_MAX 262144u      /* per peer: 2 MB of heap, and 150 bytes for each */
#define LEASE_DRIFT 15u               /* per thousand: an upper bound on the drift between clocks */
#define LEASE_RANK_US INSTANT_MS(250) /* each further owner waits this much longer */
#define LEASE_RETRY_US INSTANT_S(1)   /* in case a proposal has failed */
#define LEASE_PROPOSAL_US INSTANT_S(5)
#define LEASE_RECORD_US INSTANT_S(5) /* then a transaction is recovered */

struct lease_seen {
    uint64_t id, renewed;
    instant since;
    uint32_t ttl_ms;
    bool is_overdue; /* this peer has proposed to revoke it */
};

/* A table with leases that this peer owns, or has owned. */
struct lease_table {
    struct heap_node in_due;
    bool is_record; /* a transaction record instead of a table */
    struct blob *row_key;
    uint32_t count;
    struct lease_seen leases[];
};

struct node_leases {
    struct heap due;
    struct map tables; /* row key -> lease_table */
    instant ended;     /* when this peer last expired a lease; 0: never */
};

static struct node_leases *lease_state(struct node *node)
{
    struct node_leases *leases = node->state.leases;

    if (leases)
        return leases;
    leases = calloc(1, sizeof(*leases));
    if (!leases || heap_init(&leases->due, LEASE_TABLES_MAX) != STATUS_OK) {
        free(leases);
        return NULL;
    }
    map_init(&leases->tables, LEASE_TABLES_MAX, node->founding.hash_seed);
    return node->state.leases = leases;
}

static void lease_wake(struct node *node)
{
    node_wake(node, SUBSYSTEM_LEASES, heap_deadline(&node->state.leases->due));
    metric_set(&node->metrics, METRIC_LEASE_TABLES, node->state.leases->tables.count);
}

static void lease_forget(struct node *node, struct lease_table *table)
{
    if (!table)
        return;
    heap_remove(&node->state.leases->due, &table->in_due);
    (void)map_remove(&node->state.leases->tables, blob_slice(table->row_key));
    blob_drop(&table->row_key);
    free(table);
}

static void node_leases_close(struct node *node)
{
    const struct map_entry *at;
    void *table;

    if (!node->state.leases)
        return;
    while ((at = map_next(&node->state.leases->tables, NULL, NULL, &table)))
        lease_forget(node, table);
    node_wake(node, SUBSYSTEM_LEASES, INSTANT_NEVER);
    heap_close(&node->state.leases->due);
    map_close(&node->state.leases->tables);
    free(node->state.leases);
    node->state.leases = NULL;
}

static instant lease_expiry(const struct node *node, const struct lease_seen *lease)
{
    uint64_t ttl = INSTANT_MS(lease->ttl_ms);
    uint64_t drift = node->config.clock_drift ? node->config.clock_drift : LEASE_DRIFT;

    return lease->since + ttl + ttl * drift / 1000;
}

/* Notes the leases of a table; those that were not renewed keep their time. */
static struct lease_table *lease_note(const struct node *node, const struct table *table,
                                      const struct lease_table *before)
{
    struct lease_table *seen =
        calloc(1, sizeof(*seen) + table->lease_count * sizeof(*seen->leases));

    for (uint32_t i = 0; seen && i < table->lease_count; i++) {
        const struct table_lease *lease = &table->leases[i];
        struct lease_seen *now = &seen->leases[seen->count++];

        *now = (struct lease_seen){lease->id, lease->renewed, node->now, lease->ttl_ms, false};
        for (uint32_t k = 0; before && k < before->count; k++)
            if (before->leases[k].id == now->id && before->leases[k].renewed == now->renewed) {
                now->since = before->leases[k].since;
                now->is_overdue = before->leases[k].is_overdue;
            }
    }
    return seen;
}

/* Does the same for an encoded table, and returns NULL if it has no leases. It is not inlined, to
 * keep the 200 KB table out of the caller, which runs for every write. */
static __attribute__((noinline)) struct lease_table *
lease_read(const struct node *node, struct slice value, const struct lease_table *before)
{
    SCRATCH struct table table;

    return table_read(value, &table) && table.lease_count > 0 ? lease_note(node, &table, before)
                                                              : NULL;
}

/* Returns whether a lease only times a lock delay of Consul, and so is meant to expire. */
static bool lease_is_delay(const struct lease_table *table, const struct lease_seen *lease)
{
    struct slice ns;

    return lease->id == SESSIONS_DELAY_LEASE &&
           node_row_namespace(blob_slice(table->row_key), &ns) &&
           slice_equal(ns, slice_text(SESSIONS_NAMESPACE));
}

/* Counts the overdue leases that a new version of their table lacks. A proposal alone does not show
 * an expiry, because this peer may have missed the renewals. */
static void lease_count_expired(struct node *node, const struct lease_table *before,
                                const struct lease_table *after)
{
    for (uint32_t i = 0; before && i < before->count; i++) {
        bool has_expired = before->leases[i].is_overdue;

        for (uint32_t k = 0; has_expired && after && k < after->count; k++)
            has_expired = after->leases[k].id != before->leases[i].id;
        if (has_expired && !lease_is_delay(before, &before->leases[i])) {
            metric_add(&node->metrics, METRIC_LEASES_ENDED, 1);
            node->state.leases->ended = node->now;
        }
    }
}

/* Returns whether a row key is that of a transaction record. */
static bool lease_is_record(const struct node *node, struct slice row_key)
{
    struct slice ns, key;

    return node->classes != 0 && row_key.size > TXN_RECORD_NAME &&
           node_row_split(row_key, &ns, &key) && txn_is_record(ns) && key.size == TXN_RECORD_NAME;
}

/* Notes the leases in a row that is being written, or was read after a start. */
static void node_leases_seen(struct node *node, struct slice row_key,
                             const struct crdt_object *object)
{
    const struct crdt_value *value =
        object->value_count > 0 ? &object->values[object->value_count - 1] : NULL;
    bool is_table = value && value->kind == CRDT_TABLE;
    bool is_record = value && value->kind == CRDT_VALUE && lease_is_record(node, row_key);
    struct lease_table *before, *seen = NULL;
    instant due = INSTANT_NEVER;

    if ((!is_table && !is_record && !node->state.leases) || !lease_state(node))
        return;
    before = map_get(&node->state.leases->tables, row_key);
    if (!before && !is_table && !is_record)
        return;
    if (is_table)
        seen = lease_read(node, value->body, before);
    if (is_record && (seen = calloc(1, sizeof(*seen)))) {
        seen->is_record = true;
        due = node->now + LEASE_RECORD_US;
    }
    if (before && before->is_record && value && value->kind == CRDT_TOMBSTONE)
        node_txn_record_deleted(
            node, slice_of(row_key.data + row_key.size - TXN_RECORD_NAME, TXN_RECORD_NAME));
    lease_count_expired(node, before, seen);
    lease_forget(node, before);
    if (seen)
        seen->row_key = blob_copy(row_key);
    if (seen &&
        (!seen->row_key || map_put(&node->state.leases->tables, row_key, seen) != STATUS_OK)) {
        blob_drop(&seen->row_key);
        free(seen);
        seen = NULL;
    }
    for (uint32_t i = 0; seen && i < seen->count; i++)
        due =
            lease_expiry(node, &seen->leases[i]) < due ? lease_expiry(node, &seen->leases[i]) : due;
    if (seen)
        heap_set(&node->state.leases->due, &seen->in_due, due);
    lease_wake(node);
}

void node_leases_elapsed(struct node *node, const struct node_task *task, struct table *table)
{
    SCRATCH uint8_t key[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, key);
    const struct lease_table *seen =
        node->state.leases ? map_get(&node->state.leases->tables, row_key) : NULL;

    for (uint32_t i = 0; seen && i < seen->count; i++) {
        const struct lease_seen *known = &seen->leases[i];
        struct table_lease *lease = i < table->lease_count && table->leases[i].id == known->id
                                        ? &table->leases[i]
                                        : table_lease_find(table, known->id);

        if (lease && lease->renewed == known->renewed)
            lease->elapsed_ms =
                (uint32_t)instant_min((node->now - known->since) / INSTANT_MS(1), lease->ttl_ms);
    }
}

/* After a start, no other peer may be left that counts the time of a lease. */
static void node_leases_mark(struct node *node, struct buffer *prefixes)
{
    const struct map_entry *at = NULL;
    struct slice row_key;

    while (node->state.leases && (at = map_next(&node->state.leases->tables, at, &row_key, NULL)))
        if (!buffer_append(prefixes, row_key.data, HASH_PREFIX_SIZE))
            ensure_unreachable();
}

/* Proposes to revoke leases. No task waits for the reply: the next version of the row shows it. */
static void lease_propose(struct node *node, struct slice row_key, struct slice request)
{
    struct op op = {
        .kind = OP_UPDATE, .kv.update = UPDATE_TABLE, .is_brief = true, .kv.body = request};
    struct node_task *task = node_task_new(node, TASK_CLIENT);

    if (!task)
        return;
    if (store_key_split(row_key, &task->hash_prefix, &op.ns, &op.key) != STATUS_OK ||
        !node_task_keep(task, &op)) {
        node_task_end(node, task);
        return;
    }
    task->is_cancelled = true;
    task->deadline = node->now + LEASE_PROPOSAL_US;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    node_task_begin(node, task);
}

/* Returns this peer's position among the owners of a row, or -1. */
static int lease_rank(struct node *node, struct slice row_key)
{
    struct place_owners owners;
    struct slice ns, key;
    uint64_t prefix;

    if (!node->place || store_key_split(row_key, &prefix, &ns, &key) != STATUS_OK)
        return -1;
    owners = place_owners(node->place, place_partition(node->place, prefix));
    return place_owners_find(&owners, node->self);
}

/* Starts recovery for a transaction record that should have been deleted long ago. */
static void lease_record(struct node *node, struct lease_table *record, int rank)
{
    struct blob *row_key = blob_take(record->row_key);
    struct slice ns, key;

    if (rank < 0) {
        lease_forget(node, record);
    } else {
        heap_set(&node->state.leases->due, &record->in_due, node->now + LEASE_RECORD_US);
        if (node_row_split(blob_slice(row_key), &ns, &key))
            node_txn_recover_record(node, ns, key);
    }
    blob_drop(&row_key);
}

/* A table's earliest lease is due. Proposes to revoke each expired lease unless it was renewed. */
static void lease_due(struct node *node, struct lease_table *table)
{
    struct blob *row_key = blob_take(table->row_key);
    int rank = lease_rank(node, blob_slice(row_key));
    instant next = node->now + LEASE_RETRY_US;
    struct table_builder ask;
    uint8_t buffer[64 * TABLE_OPS_MAX];

    table_build_begin(&ask, buffer, sizeof(buffer));
    table_build_then(&ask);
    for (uint32_t i = 0; i < table->count; i++) {
        const struct lease_seen *lease = &table->leases[i];
        instant end = lease_expiry(node, lease) + (uint64_t)rank * LEASE_RANK_US;
        struct table_op act = {.kind = TABLE_REVOKE, .lease = lease->id, .renewed = lease->renewed};

        table->leases[i].is_overdue = end <= node->now;
        if (end > node->now)
            next = instant_min(next, end);
        else if (ask.count < TABLE_OPS_MAX)
            table_build_op(&ask, &act);
    }
    heap_set(&node->state.leases->due, &table->in_due, next);
    if (rank < 0) {
        lease_forget(node, table);
    } else if (ask.count > 0) { /* the proposal may write the row at once, and so free `table` */
        table_build_else(&ask);
        ensure(!ask.out.is_full);
        lease_propose(node, blob_slice(row_key), table_build_end(&ask));
    }
    blob_drop(&row_key);
}

/* Revokes expired leases, and recovers transactions whose records are old. */
static void node_leases_tick(struct node *node)
{
    struct heap_node *first;

    while ((first = heap_first(&node->state.leases->due)) && first->when <= node->now) {
        struct lease_table *table = list_entry(first, struct lease_table, in_due);

        if (table->is_record)
            lease_record(node, table, lease_rank(node, blob_slice(table->row_key)));
        else
            lease_due(node, table);
    }
    lease_wake(node);
}

static void leases_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                              const struct crdt_object *object)
{
    node_leases_seen(node, row_key, object);
    write->needs_count = node->state.leases && node->state.leases->tables.count > 0 &&
                         map_get(&node->state.leases->tables, row_key);
}

static void leases_show(struct node *node, struct result_cluster *status)
{
    status->lease_tables = node->metrics.values[METRIC_LEASE_TABLES];
    status->leases_ended = node->metrics.values[METRIC_LEASES_ENDED];
    status->lease_ended_s =
        (node->now - (node->state.leases ? node->state.leases->ended : 0)) / 1000000u;
}

const struct node_subsystem node_leases_subsystem = {.close = node_leases_close,
                                                     .timer = node_leases_tick,
                                                     .show = leases_show,
                                                     .row_queued = leases_row_queued,
                                                     .row_counted = node_leases_seen,
                                                     .needs_count = node_leases_mark};
