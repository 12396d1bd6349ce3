/* node_walk.c: see node_walk.h. */
#include <stdlib.h>

#include "node_core_impl.h"

#define WALK_BYTES_MAX (1u << 20)
#define WALK_BUSY_US INSTANT_MS(10)  /* too many reads are in flight */
#define WALK_WAIT_US INSTANT_MS(100) /* `may_read` has refused */

/* --- counts */

static void walk_forget_notes(struct node_walk *walk)
{
    const struct map_entry *at = NULL;
    void *note;

    while ((at = map_next(&walk->notes, at, NULL, &note)))
        free(note);
    map_close(&walk->notes);
    walk->is_stale = false;
}

static void walk_note(struct node_walk *walk, struct slice row_key, struct walk_note state)
{
    struct walk_note *note = map_get(&walk->notes, row_key);

    if (!note &&
        (!(note = malloc(sizeof(*note))) || map_put(&walk->notes, row_key, note) != STATUS_OK)) {
        free(note);
        walk->is_stale = true;
        return;
    }
    *note = state;
}

static bool walk_has_passed(const struct blob *next, struct slice row_key)
{
    return next && slice_compare(row_key, blob_slice(next)) < 0;
}

bool node_walk_commit(struct node_walk *walk, uint32_t partition, struct slice row_key,
                      const struct node_write *write)
{
    if (!walk->is_running || partition != walk->partition)
        return false;
    if (walk_has_passed(walk->next, row_key))
        return true;
    if (walk->read)
        walk_note(walk, row_key,
                  !write || write->is_delete
                      ? (struct walk_note){0}
                      : (struct walk_note){write->after, write->is_dead, write->is_split,
                                           write->is_volatile, write->bytes, write->gone, 0});
    return false;
}

bool node_walk_is_noted(const struct node_walk *walk, struct slice row_key)
{
    return walk->notes.count > 0 && map_get(&walk->notes, row_key);
}

/* Notes the rows that are being written as they were before the first such write. The rows that
 * garbage collection is deleting are not known here. */
static void walk_note_writes(struct node *node, struct node_walk *walk)
{
    for (uint32_t i = 0, left = pool_used(&node->writes); left > 0; i++) {
        const struct node_write *write = pool_at(&node->writes, i);
        const struct walk_note *note;

        left -= write->ticket != 0;
        if (!write->ticket || write->partition != walk->partition)
            continue;
        walk->is_stale |= write->is_collecting;
        note = write->is_object ? map_get(&walk->notes, blob_slice(write->row_key)) : NULL;
        if (write->is_object && (!note || note->ticket > write->ticket))
            walk_note(walk, blob_slice(write->row_key),
                      (struct walk_note){write->before, write->was_dead, write->was_split,
                                         write->was_volatile, write->had_bytes, write->had_gone,
                                         write->ticket});
    }
}

/* Counts the noted rows from `from` on that the page has covered. */
static void walk_count_notes(struct node *node, struct node_walk *walk, const struct blob *from,
                             bool is_last)
{
    const struct map_entry *at = NULL;
    struct slice row_key;
    void *note;

    if (walk->notes.count > 0)
        node_trace(node, TRACE_RECOUNT_NOTED, walk->partition, walk->notes.count, 0);
    while ((at = map_next(&walk->notes, at, &row_key, &note)))
        if (((struct walk_note *)note)->bytes > 0 && !walk_has_passed(from, row_key) &&
            (is_last || walk_has_passed(walk->next, row_key)))
            walk->kind->noted(node, row_key, note);
}

/* --- pages */

/* The size of the page limits the pause, because a small page spends its time in queues. */
static uint64_t walk_pause(const struct node *node, instant began, const struct event *page)
{
    const uint64_t pause_per_read_time = 3, us_per_byte_max = 2;
    uint64_t bytes = 0;

    if (node_tasks_active(node) == 0)
        return 0;
    for (uint32_t i = 0; i < page->loaded.count; i++)
        bytes += page->loaded.rows[i].key.size + page->loaded.rows[i].value.size;
    return instant_min(pause_per_read_time * (node->now - began), us_per_byte_max * bytes);
}

uint64_t node_walk_at_once(struct node *node)
{
    (void)node;
    return 0;
}

/* Returns a row's key in the order of the walk. A check also returns rows of the other family. */
static struct slice walk_key(const struct node_walk *walk, const struct store_row *row)
{
    if (!walk->is_pairing || row->family == walk->kind->family)
        return row->key;
    return row->family == STORE_OBJ ? store_key_listed(row->key) : row[-1].key;
}

/* Returns the status of the part of the page that was taken. */
static enum status walk_take(struct node *node, struct node_read *read, const struct event *page)
{
    struct node_walk *walk = read->walk;
    enum status status = page->loaded.status;
    struct blob *from;
    uint32_t at = 0;

    while (at < page->loaded.count && walk->kind->row(node, &page->loaded.rows[at]) && read->walk)
        at++;
    if (!read->walk)
        return status;
    if (at < page->loaded.count && status == STATUS_END)
        status = STATUS_OK;
    from = walk->next;
    walk->next =
        at > 0 ? node_key_behind(walk_key(walk, &page->loaded.rows[at - 1])) : blob_take(from);
    walk_count_notes(node, walk, from, status == STATUS_END || status == STATUS_CORRUPT);
    blob_drop(&from);
    return status;
}

static void walk_loaded(struct node *node, struct node_read *read, const struct event *page)
{
    struct node_walk *walk = read->walk;
    enum status status = STATUS_OK;
    uint64_t pause;

    if (walk && walk->kind->noted)
        walk_note_writes(node, walk);
    if (walk && !walk->is_stale)
        status = walk_take(node, read, page);
    walk = read->walk;
    node_read_end(node, read);
    if (!walk)
        return;
    walk->read = NULL;
    walk->pages++;
    walk_forget_notes(walk);
    pause = walk->kind->pause ? walk->kind->pause(node) : walk_pause(node, walk->asked, page);
    walk->rests_until = node->now + pause;
    walk->is_running = status != STATUS_END;
    if (status == STATUS_OK)
        node_walk_resume(node, walk, pause);
    else
        walk->kind->end(node, status);
}

static void walk_read(struct node *node, struct node_timer *timer)
{
    struct node_walk *walk = list_entry(timer, struct node_walk, timer);
    const struct walk_kind *kind = walk->kind;
    struct store_range range = {0};
    uint8_t bounds[16];

    if (kind->may_read ? !kind->may_read(node) : node->phase != NODE_OPEN) {
        node_walk_resume(node, walk, WALK_WAIT_US);
        return;
    }
    if (walk->partition != WALK_ALL)
        range = node_partition_rows(node, walk->partition, bounds);
    range.family = kind->family;
    range.from = walk->next ? blob_slice(walk->next) : range.from;
    range.rows_max = kind->rows_max ? kind->rows_max : SCAN_ROWS_MAX;
    range.bytes_max = kind->bytes_max ? kind->bytes_max : WALK_BYTES_MAX;
    range.is_passing = true;
    range.is_brief = kind->is_brief;
    if (walk->whole.size > 0)
        store_range_limit_bodies(&range, walk->whole);
    range.prefixes = walk->prefixes;
    range.is_joined = walk->is_pairing && kind->family == STORE_IDX;
    range.is_paired = walk->is_pairing && kind->family == STORE_OBJ;
    range.drops_caches = kind->is_checking && kind->family == STORE_SYS && !walk->next;
    walk->read = node_read_start(node, walk_loaded, &range);
    if (!walk->read) {
        node_walk_resume(node, walk, WALK_BUSY_US);
        return;
    }
    walk->read->walk = walk;
    walk->asked = node->now;
    node_map_init(node, &walk->notes, UINT32_MAX);
}

void node_walk_resume(struct node *node, struct node_walk *walk, uint64_t delay_us)
{
    if (!walk->is_running || walk->read)
        return;
    heap_set(&node->timers, &walk->timer.in_timers,
             delay_us > 0 ? node->now + delay_us : INSTANT_NEVER);
    if (delay_us == 0)
        walk_read(node, &walk->timer);
}

void node_walk_start(struct node *node, struct node_walk *walk, const struct walk_kind *kind,
                     uint32_t partition, uint64_t delay_us)
{
    uint64_t rest_us = walk->rests_until > node->now ? walk->rests_until - node->now : 0;

    node_walk_stop(node, walk);
    walk->timer.fire = walk_read;
    walk->kind = kind;
    walk->partition = partition;
    walk->is_running = true;
    node_walk_resume(node, walk, delay_us > rest_us ? delay_us : rest_us);
}

void node_walk_stop(struct node *node, struct node_walk *walk)
{
    if (walk->read)
        walk->read->walk = NULL;
    walk->read = NULL;
    walk->is_running = false;
    walk->rests_until = 0;
    heap_remove(&node->timers, &walk->timer.in_timers);
    blob_drop(&walk->next);
    walk_forget_notes(walk);
}
