/* node_recount.c: the sum of a partition counted from its rows. Sums are kept up by commits, each
 * taking the old fingerprint out and putting the new one in. Two things break that: nobody knows
 * any more what the fingerprint of a damaged row was; and a process that died left no sums behind
 * (node_sums.c). So partitions are counted, one after the other, while they are written to:
 *
 *   rows up to `cursor` are counted  |  rows behind it will be
 *       commits change the count     |  commits are seen by the pages to come
 *
 * What is committed while a page is being read may show in it or not: node_recount_page.c.
 *
 * Until every partition is counted after an opening this peer serves, but compares itself with
 * nobody, collects nothing, hands over nothing and finishes no move: node_is_counted. */
#include "node_repair_impl.h"
#include "quota/node_quota.h"
#include "gc/node_gc.h"

#define RECOUNT_AGAIN_US INSTANT_MS(10) /* no room for a read */
#define RECOUNT_ERROR_US INSTANT_S(1)   /* the disk refused a page */

static void recount_wait(struct node *node, uint64_t delay)
{
    node_wake(node, SUBSYSTEM_RECOUNT, node->now + delay);
}

void node_recount_want(struct node *node, uint32_t partition)
{
    ensure(partition < place_partition_max(node->place));
    node->state.recount->wanted[partition / 8] |= (uint8_t)(1u << partition % 8);
    if (partition < node->state.recount->next)
        node->state.recount->next = partition;
    if (!node->state.recount->is_running)
        recount_wait(node, 0);
}

bool node_recount_is_running(const struct node *node, uint32_t partition)
{
    return node->state.recount->is_running && node->state.recount->partition == partition;
}

bool node_recount_is_due(const struct node *node, uint32_t partition)
{
    return node->state.recount->wanted[partition / 8] >> partition % 8 & 1 ||
           node_recount_is_running(node, partition);
}

/* A row of a partition is damaged: it is counted again, and what we wrote to it is lost. */
void node_recount(struct node *node, uint32_t partition)
{
    node_actor_end(node, partition);
    node_quota_recount(node, partition);
    node_recount_want(node, partition);
}

void node_recount_reset(struct node *node)
{
    struct node_recount *recount = node->state.recount;

    node_recount_unnote(recount);
    node_quota_reset(node);
    node_conflicts_reset(node);
    recount->is_reading = false;
    memset(recount->wanted, 0, sizeof(recount->wanted));
    memset(node->state.recount->unknown, 0, sizeof(node->state.recount->unknown));
    node->unknown_count = recount->pages = 0;
    recount->is_running = false;
    recount->generation++;
    blob_drop(&recount->cursor);
    node_wake(node, SUBSYSTEM_RECOUNT, INSTANT_NEVER);
}

void node_recount_all(struct node *node)
{
    node_recount_reset(node);
    sync_reset(node->sync);
    node->keys = node->bytes = node->siblings = 0;
    node_sizes_reset(node, true);
    for (uint32_t p = 0; p < place_partition_max(node->place); p++) {
        node->state.recount->unknown[p / 8] |= (uint8_t)(1u << p % 8);
        node->unknown_count++;
        node_recount_want(node, p);
    }
    node_trace(node, TRACE_RECOUNT_ALL, node->unknown_count, 0, 0);
    node_quota_follow(node);
}

static void recount_page(struct node *node)
{
    struct node_recount *recount = node->state.recount;
    struct node_read *read =
        node_read_counted(node, node_recount_loaded, recount->partition, recount->cursor);

    ensure(node->state.recount->is_running && !node->state.recount->is_reading);
    if (!read) {
        recount_wait(node, RECOUNT_AGAIN_US);
        return;
    }
    read->request = recount->generation;
    node_recount_unnote(recount);
    recount->is_reading = true;
    recount->asked = node->now;
}

void node_recount_tick(struct node *node)
{
    struct node_recount *recount = node->state.recount;

    if (node->phase != NODE_OPEN || !node->place || recount->is_reading)
        return;
    for (; !recount->is_running && recount->next < place_partition_max(node->place);
         recount->next++) {
        uint32_t p = recount->next;

        if (!(recount->wanted[p / 8] >> p % 8 & 1))
            continue;
        if (node_gc_is_dropping(node, p)) {
            recount_wait(node, RECOUNT_AGAIN_US);
            return;
        }
        recount->wanted[p / 8] &= (uint8_t) ~(1u << p % 8);
        recount->partition = p;
        recount->is_running = true;
        recount->dead = recount->split = 0;
        recount->bytes = 0;
        sync_count_begin(node->sync);
    }
    if (recount->is_running)
        recount_page(node);
}

/* The last one: from now on this peer takes part in everything. */
static void recount_complete(struct node *node)
{
    node->state.scrub->verified_at = node->now; /* every row was read */
    node_trace(node, TRACE_RECOUNTED_ALL, node->keys, 0, 0);
    node_move_wake(node);
}

static void recount_end(struct node *node)
{
    struct node_recount *recount = node->state.recount;
    uint32_t p = recount->partition, before, after;
    bool was_unknown = node_recount_is_unknown(node, p);

    ensure(recount->is_running && !recount->is_reading);
    ensure(node->unknown_count >= was_unknown);
    (void)sync_fingerprint(node->sync, p, &before);
    sync_count_end(node->sync, p);
    (void)sync_fingerprint(node->sync, p, &after);
    sync_dead_add(node->sync, p, (int)recount->dead - (int)sync_dead(node->sync, p));
    node->keys = node->keys + after > before ? node->keys + after - before : 0;
    node->bytes += was_unknown ? recount->bytes : 0;
    node->siblings += was_unknown ? recount->split : 0;
    node->state.recount->unknown[p / 8] &= (uint8_t) ~(1u << p % 8);
    node->unknown_count -= was_unknown;
    recount->is_running = false;
    blob_drop(&recount->cursor);
    node_sizes_counted(node, p);
    node_trace(node, TRACE_RECOUNTED, p, before, after);
    if (was_unknown && node->unknown_count == 0)
        recount_complete(node);
}

/* The engine refused a page. False: it is opened again, or asked again. */
static bool recount_refused(struct node *node, enum status status)
{
    if (status == STATUS_CORRUPT && node_store_damaged(node))
        return false;
    if (status != STATUS_CORRUPT) {
        recount_wait(node, RECOUNT_ERROR_US);
        return false;
    }
    node_lack_damaged(node);
    metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    return true;
}

void node_recount_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct node_recount *recount = node->state.recount;
    enum status status = event->loaded.status;
    bool is_ours = recount->is_running && read->request == recount->generation;

    node_read_end(node, read);
    if (!is_ours)
        return;
    recount->is_reading = false;
    if (status != STATUS_OK && status != STATUS_END && !recount_refused(node, status))
        return;
    node_recount_note_writes(node);
    if (recount->is_stale) {
        recount_wait(node, 0);
        return;
    }
    node_recount_rows(node, event);
    node_recount_unnote(recount);
    if (status != STATUS_OK)
        recount_end(node);
    recount_wait(node, node_count_pause(node, recount->asked, event));
}

bool node_recount_is_unknown(const struct node *node, uint32_t partition)
{
    ensure(partition / 8 < sizeof(node->state.recount->unknown));
    return node->state.recount->unknown[partition / 8] >> partition % 8 & 1;
}

static void recount_totals(struct node *node, const struct node_write *done)
{
    ensure(done->partition < place_partition_max(node->place));
    sync_change(node->sync, done->partition, &done->before, &done->after);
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

static void recount_row_stored(struct node *node, const struct node_write *write,
                               struct slice row_key, enum status status)
{
    if (status != STATUS_OK || !node->sync)
        return;
    node_recount_stored(node, write, row_key);
    if (!node_recount_is_unknown(node, write->partition))
        recount_totals(node, write);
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
                                                      .timer = node_recount_tick,
                                                      .sys_prefix = NODE_SYS_SUMS,
                                                      .load = node_sums_row,
                                                      .row_stored = recount_row_stored,
                                                      .delays_gc = recount_delays_gc};
