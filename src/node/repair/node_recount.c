/* node_recount.c: the sum of a partition counted from its rows. Sums are kept up by commits, each
 * taking the old fingerprint out and putting the new one in. Two things break that: nobody knows
 * any more what the fingerprint of a damaged row was; and a start may find no valid checkpoint
 * (node_sums.c). So partitions are counted one after the other, while they are written to.
 *
 * Until every partition is counted after an opening this peer serves, but compares itself with
 * nobody, collects nothing, hands over nothing and finishes no move: node_is_counted. */
#include "node_repair_impl.h"
#include "quota/node_quota.h"
#include "gc/node_gc.h"

#define RECOUNT_AGAIN_US INSTANT_MS(10) /* garbage collection is deleting rows there */
#define RECOUNT_ERROR_US INSTANT_S(1)   /* the disk refused a page */

static void recount_wait(struct node *node, uint64_t delay)
{
    node_wake(node, SUBSYSTEM_RECOUNT, node->now + delay);
}

void node_recount_want(struct node *node, uint32_t partition)
{
    ensure(partition < place_partition_max(node->place));
    bitmap_set(node->state.recount->wanted, partition);
    if (partition < node->state.recount->next)
        node->state.recount->next = partition;
    if (!node->state.recount->walk.is_running)
        recount_wait(node, 0);
}

static bool node_recount_is_running(const struct node *node, uint32_t partition)
{
    return node->state.recount->walk.is_running && node->state.recount->walk.partition == partition;
}

bool node_recount_is_due(const struct node *node, uint32_t partition)
{
    return bitmap_has(node->state.recount->wanted, partition) ||
           node_recount_is_running(node, partition);
}

bool node_recount_has_work(const struct node *node)
{
    const struct node_recount *recount = node->state.recount;
    bool has_work = recount->walk.is_running;

    for (uint32_t i = 0; i < sizeof(recount->wanted); i++)
        has_work |= recount->wanted[i] != 0;
    return has_work;
}

/* A row of a partition is damaged: it is counted again, and what we wrote to it is lost. */
void node_recount(struct node *node, uint32_t partition)
{
    node_sums_void(node);
    node_actor_end(node, partition);
    node_quota_recount(node, partition);
    node_recount_want(node, partition);
}

void node_recount_reset(struct node *node)
{
    struct node_recount *recount = node->state.recount;

    node_walk_stop(node, &recount->walk);
    node_quota_reset(node);
    node_conflicts_reset(node);
    memset(recount->wanted, 0, sizeof(recount->wanted));
    memset(recount->unknown, 0, sizeof(recount->unknown));
    node->unknown_count = 0;
    node_sums_reset(node);
    node_wake(node, SUBSYSTEM_RECOUNT, INSTANT_NEVER);
}

void node_recount_all(struct node *node)
{
    node_recount_reset(node);
    sync_reset(node->sync);
    node->keys = node->bytes = node->siblings = 0;
    node_sizes_reset(node);
    if (node->history.count > 0)
        node_gc_recall_history(node);
    for (uint32_t p = 0; p < place_partition_max(node->place); p++) {
        bitmap_set(node->state.recount->unknown, p);
        node->unknown_count++;
        node_recount_want(node, p);
    }
    node_trace(node, TRACE_RECOUNT_ALL, node->unknown_count, 0, 0);
    node_quota_follow(node);
}

/* --- rows */

/* The size of a row before a write, and after it. */
static struct node_row_size recount_before(const struct node_write *write)
{
    return (struct node_row_size){write->had_before, write->was_dead ? 0 : write->had_bytes,
                                  write->had_gone, write->was_volatile};
}

static struct node_row_size recount_after(const struct node_write *write)
{
    return (struct node_row_size){!write->is_delete,
                                  write->is_delete || write->is_dead ? 0 : write->bytes,
                                  write->gone, write->is_volatile};
}

static void recount_add(struct node *node, struct slice row_key, const struct walk_note *row)
{
    static const struct hash16 none;

    sync_count_change(node->sync, sync_position(row_key), &none, &row->fingerprint);
    node->state.recount->bytes += row->bytes;
    node->state.recount->dead += row->is_dead;
    node->state.recount->split += row->is_split;
    if (node_recount_is_unknown(node, node->state.recount->walk.partition))
        node_sizes_row(node, row_key, (struct node_row_size){0},
                       (struct node_row_size){true, row->is_dead ? 0 : row->bytes, row->gone,
                                              row->is_volatile});
}

static bool recount_row(struct node *node, const struct store_row *row)
{
    struct node_recount *recount = node->state.recount;
    struct crdt_object *object = &node->object_a;
    struct walk_note found = {.bytes = row->key.size + row->value.size};

    if (node_walk_is_noted(&recount->walk, row->key))
        return true;
    if (!node_row_decode(row, object)) {
        if (node_recount_is_unknown(node, recount->walk.partition)) { /* its deletion will count */
            node_sizes_row(node, row->key, (struct node_row_size){0},
                           (struct node_row_size){.exists = true});
            (void)node_quarantine_take_size(node, row->key);
        }
        node_quarantine_found(node, row->key);
        return true;
    }
    found.fingerprint = crdt_object_fingerprint(node->founding.hash_seed, row->key, object);
    found.is_dead = crdt_object_is_dead(object, 0);
    found.is_split = node_object_has_conflict(object);
    found.is_volatile = node_value_is_volatile(node, object);
    found.gone = crdt_object_gone(object);
    if (found.is_split)
        node_conflicts_note(node, row->key, row->value);
    recount_add(node, row->key, &found);
    node_gc_note(node, row->key, object);
    node_call_hooks(row_scanned, node, row->key, object);
    node_call_hooks(row_counted, node, row->key, object);
    return true;
}

/* --- partitions */

/* The last one: from now on this peer takes part in everything. */
static void recount_complete(struct node *node)
{
    node->state.scrub->verified_at = node->now; /* every row was read */
    node->state.scrub->earlier_s = 0;
    node_trace(node, TRACE_RECOUNTED_ALL, node->keys, 0, 0);
    node_move_wake(node);
}

static void recount_end(struct node *node)
{
    struct node_recount *recount = node->state.recount;
    uint32_t p = recount->walk.partition, before, after;
    bool was_unknown = node_recount_is_unknown(node, p);

    ensure(node->unknown_count >= was_unknown);
    (void)sync_fingerprint(node->sync, p, &before);
    sync_count_end(node->sync, p);
    (void)sync_fingerprint(node->sync, p, &after);
    sync_dead_add(node->sync, p, (int)recount->dead - (int)sync_dead(node->sync, p));
    node->keys = node->keys + after > before ? node->keys + after - before : 0;
    node->bytes += was_unknown ? recount->bytes : 0;
    node->siblings += was_unknown ? recount->split : 0;
    bitmap_clear(recount->unknown, p);
    node->unknown_count -= was_unknown;
    node_trace(node, TRACE_RECOUNTED, p, before, after);
    if (was_unknown && node->unknown_count == 0)
        recount_complete(node);
}

static void recount_walked(struct node *node, enum status status)
{
    struct node_walk *walk = &node->state.recount->walk;

    if (status == STATUS_CORRUPT && node_store_damaged(node))
        return; /* the store is opened again */
    if (status == STATUS_CORRUPT) {
        node_lack_damaged(node);
        metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
        node_walk_stop(node, walk);
    } else if (status != STATUS_END) {
        node_walk_resume(node, walk, RECOUNT_ERROR_US);
        return;
    }
    recount_end(node);
    recount_wait(node, 0);
}

static void recount_next(struct node *node)
{
    static const struct walk_kind kind = {
        .family = STORE_OBJ, .row = recount_row, .end = recount_walked, .noted = recount_add};
    struct node_recount *recount = node->state.recount;

    if (node->phase != NODE_OPEN || !node->place)
        return;
    for (; !recount->walk.is_running && recount->next < place_partition_max(node->place);
         recount->next++) {
        uint32_t p = recount->next;

        if (!bitmap_has(recount->wanted, p))
            continue;
        if (node_gc_is_dropping(node, p)) {
            recount_wait(node, RECOUNT_AGAIN_US);
            return;
        }
        bitmap_clear(recount->wanted, p);
        recount->dead = recount->split = 0;
        recount->bytes = 0;
        sync_count_begin(node->sync);
        node_walk_start(node, &recount->walk, &kind, p, 0);
    }
}

bool node_recount_is_unknown(const struct node *node, uint32_t partition)
{
    ensure(partition / 8 < sizeof(node->state.recount->unknown));
    return bitmap_has(node->state.recount->unknown, partition);
}

static void recount_totals(struct node *node, const struct node_write *done, struct slice row_key)
{
    ensure(done->partition < place_partition_max(node->place));
    sync_change(node->sync, done->partition, sync_position(row_key), &done->before, &done->after);
    sync_dead_add(node->sync, done->partition, (int)done->is_dead - (int)done->was_dead);
    node->siblings += done->is_split;
    node->siblings -= done->was_split && node->siblings > 0;
    if (done->is_delete) {
        node->keys -= node->keys > 0;
        node->bytes -= done->bytes < node->bytes ? done->bytes : node->bytes;
    } else {
        node->keys += !done->had_before;
        node->bytes += done->bytes;
        node->bytes -= done->had_bytes < node->bytes ? done->had_bytes : node->bytes;
    }
}

void node_recount_replay(struct node *node, const struct node_write *change, struct slice row_key)
{
    node_sizes_row(node, row_key, recount_before(change), recount_after(change));
    recount_totals(node, change, row_key);
}

static void recount_row_stored(struct node *node, const struct node_write *write,
                               struct slice row_key, enum status status)
{
    struct node_recount *recount = node->state.recount;
    bool is_passed;

    if (status != STATUS_OK || !node->sync)
        return;
    is_passed = node_walk_commit(&recount->walk, write->partition, row_key, write);
    node_sizes_expired(node, row_key, recount_before(write), recount_after(write));
    /* A repaired row is taken to be as large as the damaged one. */
    if (!write->had_before && node_quarantine_take_size(node, row_key) &&
        !node_recount_is_unknown(node, write->partition))
        node->bytes -= instant_min(write->bytes, node->bytes);
    else if (is_passed || !node_recount_is_unknown(node, write->partition))
        node_sizes_row(node, row_key, recount_before(write), recount_after(write));
    if (is_passed) {
        sync_count_change(node->sync, sync_position(row_key), &write->before, &write->after);
        recount->dead += (uint32_t)write->is_dead - write->was_dead;
        recount->split += (uint32_t)write->is_split - write->was_split;
    }
    if (!node_recount_is_unknown(node, write->partition))
        recount_totals(node, write, row_key);
}

static bool recount_delays_gc(struct node *node, enum gc_step step, uint32_t partition,
                              uint64_t peer)
{
    (void)peer;
    return step == GC_STEP_DROP && node_recount_is_running(node, partition);
}

static void recount_booted(struct node *node)
{
    node_wake(node, SUBSYSTEM_RECOUNT, node->now);
}

static bool recount_founded(struct node *node)
{
    node_recount_reset(node);
    return true;
}

const struct node_subsystem node_recount_subsystem = {.state_size = sizeof(struct node_recount),
                                                      .founded = recount_founded,
                                                      .booted = recount_booted,
                                                      .close = node_recount_reset,
                                                      .timer = recount_next,
                                                      .row_stored = recount_row_stored,
                                                      .delays_gc = recount_delays_gc};
