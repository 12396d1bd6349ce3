/* node_recount_page.c: the rows of one page of a partition that is being counted (node_recount.c).
 * What is committed while the page is being read may show in it or not. Such rows are noted, and
 * counted as they were committed, whatever the page shows. Rows still on their way to the disk are
 * counted as they were before, and their commit changes the count like any other. */
#include "node_repair_impl.h"
#include "gc/node_gc.h"

void node_recount_unnote(struct node_recount *recount)
{
    while (recount->noted_count > 0)
        blob_drop(&recount->noted[--recount->noted_count].row_key);
    recount->is_stale = false;
}

static struct node_counted *recount_noted(struct node_recount *recount, struct slice row_key)
{
    for (uint32_t i = 0; i < recount->noted_count; i++)
        if (slice_equal(blob_slice(recount->noted[i].row_key), row_key))
            return &recount->noted[i];
    return NULL;
}

static void recount_note(struct node_recount *recount, struct slice row_key,
                         const struct node_counted *as)
{
    struct node_counted *noted = recount_noted(recount, row_key);
    struct blob *copy = noted || recount->noted_count == NODE_NOTED_MAX ? NULL : blob_copy(row_key);

    ensure(recount->noted_count <= NODE_NOTED_MAX);
    if (!noted && !copy) {
        recount->is_stale = true;
        return;
    }
    if (!noted) {
        noted = &recount->noted[recount->noted_count++];
        noted->row_key = copy;
    }
    noted->fingerprint = as->fingerprint;
    noted->ticket = as->ticket;
    noted->is_dead = as->is_dead;
    noted->is_split = as->is_split;
    noted->bytes = as->bytes;
    noted->gone = as->gone;
}

/* Puts a row into the count. */
static void recount_add(struct node *node, struct slice row_key, const struct node_counted *row)
{
    static const struct hash16 none;

    if (memcmp(&row->fingerprint, &none, sizeof(none)) == 0)
        return;
    sync_count_change(node->sync, &none, &row->fingerprint);
    node->state.recount->dead += row->is_dead;
    node->state.recount->split += row->is_split;
    if (node_sizes_lack(node, node->state.recount->partition))
        node_sizes_row(node, row_key, (struct node_row_size){0},
                       (struct node_row_size){row->bytes, row->gone});
}

/* The size of a row before a write, and after it. */
static struct node_row_size recount_before(const struct node_write *write)
{
    return (struct node_row_size){write->was_dead ? 0 : write->had_bytes, write->had_gone};
}

static struct node_row_size recount_after(const struct node_write *write)
{
    return (struct node_row_size){write->is_delete || write->is_dead ? 0 : write->bytes,
                                  write->gone};
}

/* Notes the rows of the partition that are on their way to the disk, as they were before; where
 * several writes of a row wait, before the first of them. */
void node_recount_note_writes(struct node *node)
{
    struct node_recount *recount = node->state.recount;
    uint32_t known = recount->noted_count, left = pool_used(&node->writes);

    for (uint32_t i = 0; left > 0 && !recount->is_stale; i++) {
        const struct node_write *write = pool_at(&node->writes, i);
        const struct node_counted *noted;

        left -= write->ticket != 0;
        if (!write->ticket || !write->is_object || write->partition != recount->partition)
            continue;
        noted = recount_noted(recount, blob_slice(write->row_key));
        if (noted && (noted < &recount->noted[known] || noted->ticket < write->ticket))
            continue; /* as it was committed meanwhile, or before an earlier write */
        recount_note(recount, blob_slice(write->row_key),
                     &(struct node_counted){.fingerprint = write->before,
                                            .ticket = write->ticket,
                                            .is_dead = write->was_dead,
                                            .is_split = write->was_split,
                                            .bytes = recount_before(write).bytes,
                                            .gone = write->had_gone});
    }
}

static void recount_row(struct node *node, const struct store_row *row)
{
    struct crdt_object *object = &node->object_a;
    size_t bytes = row->key.size + row->value.size;
    bool is_dead;

    node->state.recount->bytes += bytes;
    if (recount_noted(node->state.recount, row->key))
        return;
    if (!node_row_decode(row, object)) {
        node_row_quarantine(node, row->key);
        return;
    }

    if (node_object_has_conflict(object))
        node_conflicts_note(node, row->key, row->value);
    is_dead = crdt_object_is_dead(object, 0);
    recount_add(node, row->key,
                &(struct node_counted){.fingerprint = crdt_object_fingerprint(
                                           node->founding.hash_seed, row->key, object),
                                       .is_dead = is_dead,
                                       .is_split = node_object_has_conflict(object),
                                       .bytes = is_dead ? 0 : bytes,
                                       .gone = crdt_object_gone(object)});
    node_gc_note(node, node->state.recount->partition, object);
    node_call_hooks(row_scanned, node, row->key, object);
    node_call_hooks(row_counted, node, row->key, object);
}

/* Counts a page: its rows, and those that were noted between `cursor` and its end. */
void node_recount_rows(struct node *node, const struct event *event)
{
    struct node_recount *recount = node->state.recount;
    uint32_t count = event->loaded.count;
    bool is_last = event->loaded.status != STATUS_OK;

    ensure(recount->is_running && !recount->is_stale);
    if (recount->noted_count > 0)
        node_trace(node, TRACE_RECOUNT_NOTED, recount->partition, recount->noted_count, 0);

    for (uint32_t i = 0; i < count; i++)
        recount_row(node, &event->loaded.rows[i]);
    for (uint32_t i = 0; i < recount->noted_count; i++) {
        const struct node_counted *noted = &recount->noted[i];
        struct slice row_key = blob_slice(noted->row_key);

        if ((recount->cursor && slice_compare(row_key, blob_slice(recount->cursor)) < 0) ||
            (!is_last && (!count || slice_compare(row_key, event->loaded.rows[count - 1].key) > 0)))
            continue;
        recount_add(node, row_key, noted);
    }
    if (count > 0) {
        blob_drop(&recount->cursor);
        recount->cursor = node_key_behind(event->loaded.rows[count - 1].key);
    }
}

void node_recount_stored(struct node *node, const struct node_write *write, struct slice row_key)
{
    bool is_lacking = node_sizes_lack(node, write->partition);
    struct node_recount *recount = node->state.recount;

    node_sizes_expired(node, row_key, recount_before(write), recount_after(write));
    if (!is_lacking)
        node_sizes_row(node, row_key, recount_before(write), recount_after(write));
    if (!node_recount_is_running(node, write->partition))
        return;
    if (recount->cursor && slice_compare(row_key, blob_slice(recount->cursor)) < 0) {
        sync_count_change(node->sync, &write->before, &write->after);
        recount->dead += (uint32_t)write->is_dead - write->was_dead;
        recount->split += (uint32_t)write->is_split - write->was_split;
        if (is_lacking)
            node_sizes_row(node, row_key, recount_before(write), recount_after(write));
    } else if (recount->is_reading) {
        recount_note(recount, row_key,
                     &(struct node_counted){.fingerprint = write->after,
                                            .is_dead = write->is_dead,
                                            .is_split = write->is_split,
                                            .bytes = recount_after(write).bytes,
                                            .gone = write->gone});
    }
}
