/* node_quota_count.c: how many bytes this peer holds of each namespace with a quota, partition by
 * partition. Commits keep the numbers up. They begin with a count of the rows that are there: after
 * a start, and when a namespace gets a quota. Pages are read behind client work, of partitions that
 * hold anything, and nobody waits for the end: until then this peer tells no number. */
#include "node_quota_impl.h"

#define COUNT_ERROR_US INSTANT_S(1) /* the disk refused a page */

/* Tombstones do not count, because no client can remove them while a replica is down. A namespace
 * that evicts does not count the versions that a backup retains either, or it would be emptied. */
static size_t count_bytes(const struct node_quota *quota, struct slice row_key, size_t bytes,
                          bool is_dead)
{
    return is_dead || (quota->evictor && store_key_is_version(row_key)) ? 0 : bytes;
}

/* --- what commits change */

static void count_change(struct node *node, struct node_quota *quota, const struct quota_row *row,
                         const struct node_write *write)
{
    struct node_quotas *quotas = node->state.quotas;

    node_quota_change(quotas, quota, row->partition, (uint64_t)row->after - row->before);
    if (quota->evictor)
        node_evict_changed(node, quota, row);
    if (node_walk_commit(&quotas->walk, row->partition, row->key, write))
        quota->found += (uint64_t)row->after - row->before;
}

void node_quota_stored(struct node *node, const struct node_write *write, struct slice row_key,
                       enum status status)
{
    struct node_quota *quota = node_quota_of_row(node, row_key);
    struct quota_row row = {.key = row_key,
                            .partition = write->partition,
                            .is_evictable = write->is_evictable,
                            .expires_ms = write->expires_ms};

    if (!quota || status != STATUS_OK)
        return;
    row.before = count_bytes(quota, row_key, write->had_bytes, write->was_dead);
    row.after = write->is_delete ? 0 : count_bytes(quota, row_key, write->bytes, write->is_dead);
    count_change(node, quota, &row, write);
}

void node_quota_collected(struct node *node, const struct node_collected *collected)
{
    struct node_quota *quota = node_quota_of_row(node, collected->key);
    struct quota_row row = {.key = collected->key, .partition = collected->partition};

    if (!quota || collected->status != STATUS_OK)
        return;
    row.before = count_bytes(quota, row.key, collected->bytes, collected->is_dead);
    count_change(node, quota, &row, NULL);
}

void node_quota_recount(struct node *node, uint32_t partition)
{
    if (node->state.quotas)
        bitmap_set(node->state.quotas->wanted, partition);
}

/* --- a partition */

/* Returns whether a namespace that has to be read may have rows of a replica class. */
static bool count_needs_class(struct node *node, unsigned class)
{
    bool may_store = false;

    place_spaces_each (record, node->spaces) {
        struct slice ns = slice_of(record->name, record->name_size);
        const struct node_quota *quota = node_quota_of(node, ns);

        if (quota && (!quota->is_counted || (quota->evictor && quota->evictor->is_emptied)))
            node_ask_hooks(may_store, may_store, node, ns, class);
        if (may_store)
            return true;
    }
    return false;
}

/* Counts the partitions that may hold rows of such namespaces. */
static void count_all(struct node *node)
{
    struct node_quotas *quotas = node->state.quotas;
    uint32_t partitions = place_partition_max(node->place);
    bool is_needed[PREFIX_CLASSES];

    for (unsigned class = 0; class < PREFIX_CLASSES; class++)
        is_needed[class] = count_needs_class(node, class);
    if (quotas->walk.is_running)
        node_quota_recount(node, quotas->walk.partition);
    quotas->is_due = false;
    node_walk_stop(node, &quotas->walk);
    array_each (struct node_quota, quota, quotas->items, quotas->count) {
        if (quota->evictor)
            quota->evictor->is_emptied = false;
        if (!quota->is_counted) {
            memset(quota->bytes, 0, partitions * sizeof(uint64_t));
            quota->part = 0;
        }
    }
    for (uint32_t p = 0; p < partitions; p++) {
        uint32_t rows;

        (void)sync_fingerprint(node->sync, p, &rows);
        if (rows > 0 && is_needed[place_partition_class(node->place, p)])
            node_quota_recount(node, p);
    }
}

/* Nothing is left to count. */
static void count_is_over(struct node *node)
{
    array_each (struct node_quota, quota, node->state.quotas->items, node->state.quotas->count) {
        if (!quota->is_counted)
            node_trace(node, TRACE_QUOTA_COUNTED, quota->name, quota->part, 0);
        quota->is_counted = true;
    }
}

static void count_noted(struct node *node, struct slice row_key, const struct walk_note *note)
{
    struct node_quota *quota = node_quota_of_row(node, row_key);

    if (quota)
        quota->found += count_bytes(quota, row_key, note->bytes, note->is_dead);
}

/* A namespace that evicts also indexes the key. */
static bool count_row(struct node *node, const struct store_row *stored)
{
    struct node_quota *quota = node_quota_of_row(node, stored->key);
    const struct node_walk *walk = &node->state.quotas->walk;
    struct crdt_object *object = &node->object_a;
    struct quota_row row = {.key = stored->key, .partition = walk->partition};
    bool is_valid = quota && node_row_decode(stored, object);

    if (!quota)
        return true;
    row.after = count_bytes(quota, row.key, store_row_size(stored),
                            is_valid && crdt_object_is_dead(object, 0));
    if (is_valid && quota->evictor && row.after > 0)
        node_evict_found(node, quota->evictor, &row, object);
    if (!node_walk_is_noted(walk, row.key))
        quota->found += row.after;
    return true;
}

static void count_end(struct node *node, enum status status)
{
    struct node_quotas *quotas = node->state.quotas;
    uint32_t partition = quotas->walk.partition;

    if (status != STATUS_END) {
        node_walk_resume(node, &quotas->walk, COUNT_ERROR_US);
        return;
    }
    for (struct node_quota *quota = quotas->items; quota < quotas->items + quotas->count; quota++)
        node_quota_change(quotas, quota, partition, quota->found - quota->bytes[partition]);
    node_wake(node, SUBSYSTEM_QUOTAS, node->now);
}

void node_quota_count(struct node *node)
{
    static const struct walk_kind kind = {.family = STORE_OBJ,
                                          .is_brief = true,
                                          .row = count_row,
                                          .end = count_end,
                                          .noted = count_noted};
    struct node_quotas *quotas = node->state.quotas;
    uint32_t partitions = place_partition_max(node->place);

    if (quotas->is_due)
        count_all(node);
    for (uint32_t i = 0; !quotas->walk.is_running && i < partitions; i++) {
        uint32_t p = (quotas->walk.partition + i) % partitions;

        if (!bitmap_has(quotas->wanted, p))
            continue;
        bitmap_clear(quotas->wanted, p);
        for (uint32_t k = 0; k < quotas->count; k++)
            quotas->items[k].found = 0;
        node_walk_start(node, &quotas->walk, &kind, p, 0);
    }
    if (!quotas->walk.is_running)
        count_is_over(node);
}
