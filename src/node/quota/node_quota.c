/* node_quota.c: the namespaces that have a quota, and what it refuses: a write that adds data where
 * there is no room for it. Whoever coordinates the write asks. Nothing else is ever refused for it:
 * not deletes, not smaller values, not what merges, repairs and moves bring, for that was
 * acknowledged before. So a quota is a soft limit; docs/reference/namespaces.md says how far it may
 * be passed. */
#include <stdlib.h>

#include "node_quota_impl.h"
#include "rows.h"
#include "table.h"

/* A namespace that evicts refuses writes only when it is this far above twice its quota. */
#define EVICTION_BACKLOG_MAX (UINT64_C(256) << 20)

/* --- which there are */

struct node_quota *node_quota_named(const struct node *node, uint64_t name)
{
    for (uint32_t i = 0; node->state.quotas && i < node->state.quotas->count; i++)
        if (node->state.quotas->items[i].name == name)
            return &node->state.quotas->items[i];
    return NULL;
}

struct node_quota *node_quota_of(const struct node *node, struct slice ns)
{
    return node->state.quotas ? node_quota_named(node, place_spaces_name_hash(node->spaces, ns))
                              : NULL;
}

struct node_quota *node_quota_of_row(const struct node *node, struct slice row_key)
{
    struct row row = {0};

    if (!node->state.quotas || !node_row_split(row_key, &row.ns, &row.name))
        return NULL;
    return row_is_retry(&row) ? NULL : node_quota_of(node, row.ns);
}

static void quota_free(struct node_quota *quota)
{
    node_evict_delete(quota->evictor);
    free(quota->bytes);
    free(quota->told);
}

static void quota_add(struct node *node, struct slice ns, const struct space_settings *settings)
{
    struct node_quotas *quotas = node->state.quotas;
    struct node_quota *quota = node_quota_of(node, ns);

    /* The policy determines which rows count, so a new one starts a new count. */
    if (quota && settings->eviction != (quota->evictor ? quota->evictor->policy : EVICTION_NONE)) {
        quota_free(quota);
        *quota = quotas->items[--quotas->count];
        quota = NULL;
    }
    if (!quota) {
        uint64_t *bytes = calloc(place_partition_max(node->place), sizeof(*bytes));

        if (!bytes)
            return; /* it refuses nothing */
        ensure(quotas->count < QUOTAS_MAX);
        quota = &quotas->items[quotas->count++];
        *quota =
            (struct node_quota){.name = place_spaces_name_hash(node->spaces, ns), .bytes = bytes};
        if (settings->eviction != EVICTION_NONE)
            quota->evictor = node_evict_new(node, ns, (enum eviction_policy)settings->eviction);
        quotas->is_due = true;
    }
    quota->limit = settings->quota;
    if (quota->is_moving != settings->is_moving)
        node_quota_sum_discard(quota); /* a move changes the part of each peer */
    quota->is_moving = settings->is_moving;
}

static struct slice quota_name(const struct space_record *record)
{
    return slice_of(record->name, record->name_size);
}

void node_quota_follow(struct node *node)
{
    for (uint32_t i = 0; node->state.quotas && i < node->state.quotas->count; i++)
        node->state.quotas->items[i].limit = 0;
    place_spaces_each (record, node->spaces) {
        if (record->settings.quota == 0 ||
            (node->state.quotas && node->state.quotas->count == QUOTAS_MAX &&
             !node_quota_of(node, quota_name(record))))
            continue;
        if (!node->state.quotas)
            node->state.quotas = calloc(1, sizeof(*node->state.quotas));
        if (node->state.quotas)
            quota_add(node, quota_name(record), &record->settings);
    }
    if (!node->state.quotas)
        return;
    for (uint32_t i = node->state.quotas->count; i-- > 0;) {
        struct node_quota *quota = &node->state.quotas->items[i];

        if (quota->limit > 0)
            continue;
        quota_free(quota);
        *quota = node->state.quotas->items[--node->state.quotas->count];
    }
    if (node->state.quotas->count == 0) {
        node_quota_reset(node);
        return;
    }
    node_wake(node, SUBSYSTEM_QUOTAS, node->now);
}

void node_quota_reset(struct node *node)
{
    struct node_quotas *quotas = node->state.quotas;

    if (!quotas)
        return;
    for (uint32_t i = 0; i < quotas->count; i++)
        quota_free(&quotas->items[i]);
    node_wake(node, SUBSYSTEM_QUOTAS, INSTANT_NEVER);
    node_walk_stop(node, &quotas->walk);
    free(quotas);
    node->state.quotas = NULL;
}

/* Counts what has to be counted, and tells the others. */
static void node_quota_tick(struct node *node)
{
    struct node_quotas *quotas = node->state.quotas;

    ensure(quotas && quotas->count > 0);
    node_wake(node, SUBSYSTEM_QUOTAS, node->now + INSTANT_S(1));
    /* Also while this peer counts its rows, because the others evict meanwhile. */
    array_each (const struct node_quota, quota, quotas->items, quotas->count) {
        struct evictor *evictor = quota->evictor;

        if (!evictor)
            continue;
        evictor->has_sum &= evictor->is_active;
        evictor->is_active =
            !node_history_is_set(node, node_evict_ns(evictor)) && !quota->is_moving;
    }
    if (!node_is_counted(node) || node_move_prepares(node, SUBSYSTEM_QUOTAS))
        return;
    node_quota_count(node);
    node_quota_sum(node);
    node_wake(node, SUBSYSTEM_QUOTAS, quotas->sum_at);
    for (uint32_t i = 0; i < quotas->count; i++)
        if (quotas->items[i].evictor)
            node_evict_tick(node, &quotas->items[i]);
}

/* --- a write */

/* A cell has the keys whose hashes begin with its bits, and so its share of the bytes. */
uint64_t node_quota_share(const struct node *node, const struct node_quota *quota)
{
    return quota->limit >> node_cell_view(node);
}

bool node_quota_is_counting(const struct node *node, struct slice ns)
{
    const struct node_quota *quota = node_quota_of(node, ns);

    return quota && !quota->has_total;
}

uint64_t node_quota_used(const struct node *node, struct slice ns)
{
    const struct node_quota *quota = node_quota_of(node, ns);

    return quota ? quota->used << node_cell_view(node) : 0;
}

/* Only the data that may not be evicted can fill a namespace that evicts. The second limit protects
 * the disks if eviction falls far behind. */
static bool quota_fits(const struct node *node, const struct node_quota *quota, uint64_t bytes)
{
    uint64_t share = node_quota_share(node, quota);

    if (!quota->evictor || !quota->evictor->is_active)
        return quota->used + bytes <= share;
    return quota->evictor->pinned_total + bytes <= share &&
           quota->used <= 2 * share + EVICTION_BACKLOG_MAX;
}

bool node_quota_has_space(const struct node *node, struct slice ns, uint64_t bytes)
{
    const struct node_quota *quota = node_quota_of(node, ns);

    return !quota || quota_fits(node, quota, bytes);
}

uint64_t node_quota_limit(const struct node *node, struct slice ns)
{
    const struct node_quota *quota = node_quota_of(node, ns);

    return quota ? quota->limit : 0;
}

void node_quota_show(const struct node *node, struct slice ns, struct result *result)
{
    const struct node_quota *quota;

    if (result->status != STATUS_QUOTA)
        return;
    quota = node_quota_of(node, ns);
    result->quota = quota ? quota->limit : 0; /* else the news has not reached us */
    result->quota_used = node_quota_used(node, ns);
}

/* Only what a table holds now: else nothing could be deleted from one that is remembered. */
static uint64_t quota_body(const struct crdt_value *value)
{
    return value->kind == CRDT_TABLE && value->body.size > 0 ? table_data_size(value->body)
                                                             : value->body_size;
}

uint64_t node_quota_data(const struct crdt_object *object)
{
    uint64_t data = 0;

    array_each (const struct crdt_value, value, object->values, object->value_count)
        if (value->kind != CRDT_TOMBSTONE && value->kind != CRDT_END)
            data += 1 + crdt_copy_meta(value).size + quota_body(value);
    return data;
}

/* Idempotency records do not count, because a client can neither delete nor evict them. The only
 * write to a retained row erases it, which looks like growth at a replica that lacks the row. */
enum status node_quota_admits(struct node *node, const struct node_task *task,
                              const struct crdt_object *object, uint64_t data, uint64_t grown)
{
    struct node_quota *quota = node_quota_of(node, task->op.ns);
    size_t name = HASH_PREFIX_SIZE + task->op.ns.size + 1 + task->op.key.size + STORE_RECORD_HEADER;
    uint64_t before, after, data_after;

    if (!quota || task->kind == TASK_RECORD || store_name_is_version(task->op.key))
        return STATUS_OK;
    data_after = node_quota_data(object);
    before = task->old.size && data > 0 ? name + task->old.size : 0; /* tombstones do not count */
    after = data_after > 0 ? name + crdt_object_size(object) : 0;
    /* The old value stays in the history, so only a write that shrinks it adds no data. */
    if (node_history_is_set(node, task->op.ns)) {
        before = 0;
        data = data_after >= data ? 0 : data;
    }
    /* The row can shrink while its data grows, as when it loses metadata. That still counts. */
    if (data_after > data && data_after - data > grown)
        grown = data_after - data;
    if (grown > 0 && after < before + grown)
        after = before + grown;
    if (grown > 0 && !quota_fits(node, quota, after - before))
        return STATUS_QUOTA;
    /* Until the sum is made again: others hear of it then. */
    quota->used = quota->used + after > before ? quota->used + after - before : 0;
    return STATUS_OK;
}

bool node_has_quotas(const struct node *node)
{
    return node->state.quotas;
}

static void quotas_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                              const struct crdt_object *object)
{
    write->is_evictable = node_evict_permits_row(node, row_key, object);
    write->expires_ms = write->is_evictable ? crdt_object_next_expiry(object, 0) : 0;
}

static void quotas_space_changed(struct node *node, const struct space_record *record,
                                 bool is_received)
{
    (void)record, (void)is_received;
    node_quota_follow(node);
}

const struct node_subsystem node_quotas_subsystem = {.booted = node_quota_follow,
                                                     .close = node_quota_reset,
                                                     .timer = node_quota_tick,
                                                     .row_queued = quotas_row_queued,
                                                     .row_stored = node_quota_stored,
                                                     .row_collected = node_quota_collected,
                                                     .space_changed = quotas_space_changed};

bool node_is_out_of_quota(const struct node *node, struct slice ns)
{
    return !node_quota_has_space(node, ns, HASH_PREFIX_SIZE + ns.size + STORE_RECORD_HEADER);
}
