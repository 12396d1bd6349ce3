/* node_quota_count.c: how many bytes this peer holds of each namespace with a quota, partition by
 * partition. Commits keep the numbers up. They begin with a count of the rows that are there: after
 * a start, and when a namespace gets a quota. Pages are read behind client work, of partitions that
 * hold anything, and nobody waits for the end: until then this peer tells no number.
 *
 *   rows up to `cursor` are counted   |   rows behind it will be
 *       commits change what was found |   commits are seen by the pages to come
 *
 * What is on its way to the disk while a page is read may show in it or not. Such a page is read
 * again, a few times; a row that is written all the time may then be counted as it was just before.
 */
#include "node_quota_impl.h"

#define COUNT_AGAIN_US INSTANT_MS(10) /* no room for a read */
#define COUNT_ERROR_US INSTANT_S(1)   /* the disk refused a page */
#define COUNT_TRIES 8u

/* A namespace that evicts counts neither tombstones nor the versions that a backup retains.
 * Eviction cannot remove those, and would empty the namespace while garbage collection pauses. */
static size_t count_bytes(const struct node_quota *quota, struct slice row_key, size_t bytes,
                          bool is_dead)
{
    return quota->evictor && (is_dead || store_key_is_version(row_key)) ? 0 : bytes;
}

/* --- what commits change */

static void count_change(struct node *node, struct node_quota *quota, const struct quota_row *row)
{
    struct node_quotas *quotas = node->state.quotas;

    node_quota_change(quotas, quota, row->partition, (uint64_t)row->after - row->before);
    if (quota->evictor)
        node_evict_changed(node, quota, row);
    if (!quotas->is_running || row->partition != quotas->partition)
        return;
    if (quotas->cursor && slice_compare(row->key, blob_slice(quotas->cursor)) < 0)
        quota->found += (uint64_t)row->after - row->before;
    else
        quotas->is_changed = true;
}

void node_quota_stored(struct node *node, const struct node_write *write, struct slice row_key,
                       enum status status)
{
    struct node_quota *quota = node_quota_of_row(node, row_key);
    struct quota_row row = {
        .key = row_key, .partition = write->partition, .is_evictable = write->is_evictable};

    if (!quota || status != STATUS_OK)
        return;
    row.before = count_bytes(quota, row_key, write->had_bytes, write->was_dead);
    row.after = write->is_delete ? 0 : count_bytes(quota, row_key, write->bytes, write->is_dead);
    count_change(node, quota, &row);
}

void node_quota_collected(struct node *node, const struct node_collected *collected)
{
    struct node_quota *quota = node_quota_of_row(node, collected->key);
    struct quota_row row = {.key = collected->key, .partition = collected->partition};

    if (!quota || collected->status != STATUS_OK)
        return;
    row.before = count_bytes(quota, row.key, collected->bytes, collected->is_dead);
    count_change(node, quota, &row);
}

void node_quota_recount(struct node *node, uint32_t partition)
{
    if (node->state.quotas)
        node->state.quotas->wanted[partition / 8] |= (uint8_t)(1u << partition % 8);
}

/* --- a partition */

static void count_begin(struct node_quotas *quotas, uint32_t partition)
{
    ensure(!quotas->is_running && !quotas->cursor);
    quotas->wanted[partition / 8] &= (uint8_t) ~(1u << partition % 8);
    quotas->partition = partition;
    quotas->is_running = true;
    for (uint32_t i = 0; i < quotas->count; i++)
        quotas->items[i].found = 0;
}

static void count_end(struct node_quotas *quotas)
{
    ensure(quotas->is_running && !quotas->is_reading);
    for (uint32_t i = 0; i < quotas->count; i++) {
        struct node_quota *quota = &quotas->items[i];

        node_quota_change(quotas, quota, quotas->partition,
                          quota->found - quota->bytes[quotas->partition]);
    }
    quotas->is_running = false;
    blob_drop(&quotas->cursor);
}

/* Counts everything that is there: the partitions that hold a row. */
static void count_all(struct node *node)
{
    struct node_quotas *quotas = node->state.quotas;
    uint32_t partitions = place_partition_max(node->place);

    quotas->is_due = quotas->is_running = quotas->is_reading = false;
    blob_drop(&quotas->cursor);
    for (uint32_t i = 0; i < quotas->count; i++)
        if (!quotas->items[i].is_counted) {
            memset(quotas->items[i].bytes, 0, partitions * sizeof(uint64_t));
            quotas->items[i].part = 0;
        }
    for (uint32_t p = 0; p < partitions; p++) {
        uint32_t rows;

        (void)sync_fingerprint(node->sync, p, &rows);
        if (rows > 0)
            node_quota_recount(node, p);
    }
}

/* Nothing is left to count. */
static void count_is_over(struct node *node)
{
    for (uint32_t i = 0; i < node->state.quotas->count; i++) {
        struct node_quota *quota = &node->state.quotas->items[i];

        if (!quota->is_counted)
            node_trace(node, TRACE_QUOTA_COUNTED, quota->name, quota->part, 0);
        quota->is_counted = true;
    }
}

/* --- a page */

static void count_page(struct node *node)
{
    struct node_quotas *quotas = node->state.quotas;
    struct node_read *read =
        node_read_counted(node, node_quota_loaded, quotas->partition, quotas->cursor);

    ensure(quotas->is_running && !quotas->is_reading);
    quotas->page_at = node->now + COUNT_AGAIN_US;
    if (!read)
        return;
    quotas->page = read->ticket;
    quotas->asked = node->now;
    quotas->is_reading = true;
    quotas->is_changed = false;
}

/* Goes on with the count, if there is something to count. */
void node_quota_count(struct node *node)
{
    struct node_quotas *quotas = node->state.quotas;
    uint32_t partitions = place_partition_max(node->place);

    if (quotas->is_due)
        count_all(node);
    if (quotas->is_reading || node->now < quotas->page_at)
        return;
    for (uint32_t i = 0; !quotas->is_running && i < partitions; i++) {
        uint32_t p = (quotas->partition + i) % partitions;

        if (quotas->wanted[p / 8] >> p % 8 & 1)
            count_begin(quotas, p);
    }
    if (quotas->is_running)
        count_page(node);
    else
        count_is_over(node);
}

/* Tells whether a page may show a row before or after its commit. */
static bool count_is_unsure(const struct node *node)
{
    bool is_unsure = node->state.quotas->is_changed;

    for (uint32_t i = 0; pool_used(&node->writes) > 0 && i < node->writes.capacity; i++) {
        const struct node_write *write = pool_at(&node->writes, i);

        is_unsure |=
            write->ticket && write->is_object && write->partition == node->state.quotas->partition;
    }
    return is_unsure;
}

/* Returns the bytes that a stored row adds to a namespace that evicts, and indexes its key. */
static size_t count_for_eviction(struct node *node, struct node_quota *quota,
                                 const struct store_row *stored)
{
    struct crdt_object *object = &node->object_a;
    struct quota_row row = {.key = stored->key, .partition = node->state.quotas->partition};
    bool is_valid = node_row_decode(stored, object);

    row.after = count_bytes(quota, row.key, row.key.size + stored->value.size,
                            is_valid && crdt_object_is_dead(object, 0));
    if (is_valid && row.after > 0)
        node_evict_found(node, quota->evictor, &row, object);
    return row.after;
}

static void count_rows(struct node *node, const struct event *event)
{
    struct node_quotas *quotas = node->state.quotas;
    uint32_t count = event->loaded.count;

    for (uint32_t i = 0; i < count; i++) {
        const struct store_row *row = &event->loaded.rows[i];
        struct node_quota *quota = node_quota_of_row(node, row->key);

        if (quota && quota->evictor)
            quota->found += count_for_eviction(node, quota, row);
        else if (quota)
            quota->found += row->key.size + row->value.size;
    }
    if (count > 0) {
        blob_drop(&quotas->cursor);
        quotas->cursor = node_key_behind(event->loaded.rows[count - 1].key);
    }
    if (event->loaded.status == STATUS_END)
        count_end(quotas);
}

void node_quota_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct node_quotas *quotas = node->state.quotas;
    bool is_ours = quotas && quotas->is_reading && read->ticket == quotas->page;
    enum status status = event->loaded.status;
    uint64_t read_id = read->ticket;
    uint32_t victim = (uint32_t)read->request;

    node_read_end(node, read);
    if (!is_ours) {
        node_evict_loaded(node, read_id, victim, event);
        return;
    }
    quotas->is_reading = false;
    quotas->page_at = node->now + node_count_pause(node, quotas->asked, event);
    if (status != STATUS_OK && status != STATUS_END) {
        quotas->page_at = node->now + COUNT_ERROR_US;
    } else if (count_is_unsure(node) && quotas->tries < COUNT_TRIES) {
        quotas->tries++;
    } else {
        quotas->tries = 0;
        count_rows(node, event);
    }
    node_wake_by(node, SUBSYSTEM_QUOTAS, quotas->page_at);
}
