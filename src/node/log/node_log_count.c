/* node_log_count.c: finds the number of keys when the tail does not have it, as after a move.
 *
 * A move may bring locks of transactions, which the log has not counted, and whose keys may be
 * about to appear or disappear. The sequencer therefore first reads its key index, and waits at
 * each row that may be locked. It then takes the number of keys from its store. */
#include "node_log_impl.h"
#include "rebalance/node_move.h"

#define COUNT_AGAIN_US INSTANT_MS(200) /* after an index row that may be locked */

void node_log_count_reset(struct node_log *log)
{
    blob_drop(&log->count.from);
    log->count = (struct log_count){0};
}

/* Returns the part of the namespace's index that is not checked yet. */
static struct store_range count_range(struct node *node, const struct node_log *log)
{
    uint64_t prefix = node_key_prefix(node, log->ns, slice_text(LOG_ANY_KEY));
    uint8_t *buffer = effects_alloc(node->fx, STORE_KEY_SIZE_MAX);
    struct slice row_key = store_key_obj(prefix, log->ns, SLICE_NONE, buffer);
    struct slice until = slice_of(buffer + HASH_PREFIX_SIZE, row_key.size - HASH_PREFIX_SIZE);
    struct slice from =
        effects_copy(node->fx, log->count.from ? blob_slice(log->count.from) : until);

    buffer[row_key.size - 1]++; /* the class follows the namespace */
    return (struct store_range){.family = STORE_IDX,
                                .from = from,
                                .until = until,
                                .rows_max = SCAN_ROWS_MAX,
                                .bytes_max = SCAN_BYTES_MAX};
}

static void count_check(struct node *node, struct node_log *log)
{
    struct store_range range = count_range(node, log);
    struct node_read *read = node_read_start(node, node_log_locks_loaded, &range);

    if (!read)
        return;
    read->row_key = blob_keep(log->ns);
    log->count.read = read->ticket;
}

void node_log_locks_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct node_log *log = node_log_find(node, blob_slice(read->row_key));
    bool is_current = log && log->count.read == read->ticket;
    uint32_t unlocked = 0;

    while (unlocked < event->loaded.count && event->loaded.rows[unlocked].value.size > 0)
        unlocked++;
    if (is_current && unlocked > 0) {
        blob_drop(&log->count.from);
        log->count.from = node_key_behind(event->loaded.rows[unlocked - 1].key);
    }
    node_read_end(node, read);
    if (!is_current)
        return;
    log->count.read = 0;
    log->count.is_checked = unlocked == event->loaded.count && event->loaded.status == STATUS_END;
    if (log->count.is_checked)
        node_log_recount(node, log);
    else if (unlocked > 0 && unlocked == event->loaded.count && event->loaded.status == STATUS_OK)
        count_check(node, log);
    else
        log->count.again_at = node->now + COUNT_AGAIN_US;
}

void node_log_recount(struct node *node, struct node_log *log)
{
    const struct node_size *size;

    if (log->keys != LOG_KEYS_UNKNOWN || !node_log_is_leading(node, log) || log->untrusted > 0 ||
        !log->redo.is_read || node_log_redo_needed(log) != UINT64_MAX || log->proposed ||
        log->chosen || !list_is_empty(&log->queue) || !list_is_empty(&log->installed) ||
        !node_misplaced_is_swept(node) || !node_sizes_are_whole(node) ||
        node_sizes_rest(node)->bytes != 0 || !node_log_trusts_all(node, log))
        return;
    if (!log->count.is_checked) {
        if (log->count.read == 0 && node->now >= log->count.again_at)
            count_check(node, log);
        return;
    }
    size = map_get(node_sizes_by_name(node), log->ns);
    log->keys = size ? (uint64_t)size->keys : 0;
    node_log_count_reset(log);
}
