/* node_sizes.c: how many keys and bytes of each namespace this peer holds, for people. Commits keep
 * the numbers up, and they are kept with the sums of a good stop (node_sums.c). After any other end
 * they are counted with the rows (node_recount.c); after a stop of a version that knew nothing of
 * them, when somebody asks.
 *
 * Elements of a set or map are bytes of its key. What holds nothing live any more is not counted.
 */
#include <stdlib.h>

#include "node_repair_impl.h"
#include "txn.h"

#define SIZES_FORMAT 2u /* with any other, the rows are counted again */

static void sizes_clear(struct node_sizes *sizes)
{
    const struct map_entry *at = NULL;
    void *size;

    while ((at = map_next(&sizes->by_name, at, NULL, &size)))
        free(size);
    map_close(&sizes->by_name);
    sizes->last = NULL;
    sizes->rest = (struct node_size){0};
}

void node_sizes_reset(struct node *node, bool is_missing)
{
    struct node_sizes *sizes = node->state.sizes;

    sizes_clear(sizes);
    map_init(&sizes->by_name, SIZES_MAX, node->founding.hash_seed);
    memset(sizes->missing, is_missing ? 0xff : 0, sizeof(sizes->missing));
    sizes->missing_count = is_missing && node->place ? place_partition_max(node->place) : 0;
}

bool node_sizes_lack(const struct node *node, uint32_t partition)
{
    return node->state.sizes->missing_count > 0 &&
           bitmap_has(node->state.sizes->missing, partition);
}

void node_sizes_counted(struct node *node, uint32_t partition)
{
    if (!node_sizes_lack(node, partition))
        return;
    bitmap_clear(node->state.sizes->missing, partition);
    node->state.sizes->missing_count--;
}

/* --- what a row changes */

static bool size_is_of(const struct node_size *size, struct slice ns)
{
    return slice_equal(slice_of(size->name, size->name_size), ns);
}

/* Who comes when all places are taken is counted with the rest, and stays there until that is
 * empty: it must not be in both. */
static struct node_size *sizes_of(struct node_sizes *sizes, struct slice ns)
{
    struct node_size *size = sizes->last;

    if (size && size_is_of(size, ns))
        return size;
    size = map_get(&sizes->by_name, ns);
    if (!size && sizes->rest.keys == 0 && sizes->rest.bytes == 0) {
        size = calloc(1, sizeof(*size));
        if (size && map_put(&sizes->by_name, ns, size) != STATUS_OK) {
            free(size);
            size = NULL;
        }
        if (size) {
            size->name_size = (uint8_t)ns.size;
            memcpy(size->name, ns.data, ns.size);
        }
    }
    sizes->last = size;
    return size ? size : &sizes->rest;
}

/* Returns when a row expires, or 0 if it has no live value with a TTL. */
static uint64_t sizes_expiry_ms(struct node_row_size row)
{
    return row.bytes > 0 && row.gone != UINT64_MAX ? row.gone : 0;
}

void node_sizes_expired(struct node *node, struct slice row_key, struct node_row_size before,
                        struct node_row_size after)
{
    uint64_t expiry_ms = sizes_expiry_ms(before);
    struct slice ns, name;

    if (expiry_ms > 0 && expiry_ms <= node->wall_ms && expiry_ms != sizes_expiry_ms(after) &&
        node_row_split(row_key, &ns, &name) && !store_name_is_element(name) &&
        !slice_has_prefix(ns, slice_text("_")))
        metric_add(&node->metrics, METRIC_KEYS_EXPIRED, 1);
}

void node_sizes_row(struct node *node, struct slice row_key, struct node_row_size before,
                    struct node_row_size after)
{
    uint64_t from_ms = sizes_expiry_ms(before), to_ms = sizes_expiry_ms(after);
    struct node_size *size;
    struct slice ns, name;

    if ((before.bytes == after.bytes && from_ms == to_ms) || !node_row_split(row_key, &ns, &name))
        return;
    size = sizes_of(node->state.sizes, ns);
    size->bytes += (int64_t)after.bytes - (int64_t)before.bytes;
    if (!store_name_is_element(name)) {
        size->keys += (after.bytes > 0) - (before.bytes > 0);
        size->expiring += (to_ms > 0) - (from_ms > 0);
        size->expiries_s += to_ms / 1000 - from_ms / 1000;
    }
    if (size->keys != 0 || size->bytes != 0 || size == &node->state.sizes->rest)
        return;
    (void)map_remove(&node->state.sizes->by_name, ns);
    free(size);
    node->state.sizes->last = NULL;
}

static void sizes_row_collected(struct node *node, const struct node_collected *row)
{
    const struct node_row_size before = {row->bytes, row->gone}, none = {0};

    if (row->status != STATUS_OK || row->is_dead)
        return;
    node_sizes_expired(node, row->key, before, none);
    if (!node_sizes_lack(node, row->partition))
        node_sizes_row(node, row->key, before, none);
}

uint64_t node_sizes_ttls(const struct node *node, struct slice ns, uint64_t *total_s)
{
    const struct node_size *size = map_get(&node->state.sizes->by_name, ns);
    uint64_t count = size && size->expiring > 0 ? (uint64_t)size->expiring : 0;
    uint64_t passed_s = count * (node->wall_ms / 1000);

    *total_s = count > 0 && size->expiries_s > passed_s ? size->expiries_s - passed_s : 0;
    return count;
}

bool node_count_keys(const struct node *node, int64_t *keys, int64_t *expiring)
{
    const struct map_entry *at = NULL;
    void *value;

    *keys = node->state.sizes->rest.keys;
    *expiring = node->state.sizes->rest.expiring;
    while ((at = map_next(&node->state.sizes->by_name, at, NULL, &value))) {
        *keys += ((const struct node_size *)value)->keys;
        *expiring += ((const struct node_size *)value)->expiring;
    }
    return node->state.sizes->missing_count == 0;
}

bool node_may_store(const struct node *node, struct slice ns)
{
    const struct node_sizes *sizes = node->state.sizes;

    return sizes->missing_count > 0 || sizes->rest.keys > 0 || map_get(&sizes->by_name, ns);
}

uint64_t node_audit_keys(const struct node *node)
{
    struct node_sizes *sizes = node->state.sizes;
    const struct node_size *size = map_get(&sizes->by_name, slice_text(AUDIT_NAMESPACE));
    uint64_t keys = size && size->keys > 0 ? (uint64_t)size->keys : 0;

    size = map_get(&sizes->by_name, slice_text(RESP_NAMESPACE)); /* hidden in the same way */
    keys += size && size->keys > 0 ? (uint64_t)size->keys : 0;
    size = map_get(&sizes->by_name, slice_text(LOG_NAMESPACE));
    keys += size && size->keys > 0 ? (uint64_t)size->keys : 0;
    return keys < node->keys ? keys : node->keys;
}

/* --- told to others, and to the next start */

static void sizes_write(const struct node *node, struct writer *out, bool with_expiries)
{
    const struct map_entry *at = NULL;
    void *value;

    while ((at = map_next(&node->state.sizes->by_name, at, NULL, &value))) {
        const struct node_size *size = value;

        write_u8(out, size->name_size);
        write_bytes(out, size->name, size->name_size);
        write_u64(out, size->keys > 0 ? (uint64_t)size->keys : 0);
        write_u64(out, size->bytes > 0 ? (uint64_t)size->bytes : 0);
        if (!with_expiries)
            continue;
        write_u64(out, size->expiring > 0 ? (uint64_t)size->expiring : 0);
        write_u64(out, size->expiries_s);
    }
}

void node_sizes_write(const struct node *node, struct writer *out)
{
    sizes_write(node, out, false);
}

bool node_sizes_read(struct reader *in, struct slice *name, uint64_t *keys, uint64_t *bytes)
{
    *name = read_slice(in, read_u8(in));
    *keys = read_u64(in) & INT64_MAX;
    *bytes = read_u64(in) & INT64_MAX;
    return !in->is_bad && name->size <= NS_SIZE_MAX;
}

void node_sizes_persist(struct node *node, struct store_row *row)
{
    struct writer out = effects_writer(node->fx, SIZES_FACTS_MAX + 9);

    write_u8(&out, SIZES_FORMAT);
    write_u64(&out, node->boot_counter);
    sizes_write(node, &out, true);
    node_persist_row(node, row, slice_text(NODE_SYS_SIZES), writer_done(&out));
}

void node_sizes_kept(struct node *node, struct slice body)
{
    struct reader in = reader_over(body);
    uint64_t keys, bytes;
    struct slice ns;

    if (read_u8(&in) != SIZES_FORMAT || read_u64(&in) + 1 != node->boot_counter)
        return;
    node_sizes_reset(node, false);
    while (reader_left(&in) > 0 && node_sizes_read(&in, &ns, &keys, &bytes)) {
        struct node_size *size = sizes_of(node->state.sizes, ns);

        size->keys = (int64_t)keys;
        size->bytes = (int64_t)bytes;
        size->expiring = (int64_t)(read_u64(&in) & INT64_MAX);
        size->expiries_s = read_u64(&in);
    }
}

/* Somebody asks: what is not in the numbers is read, behind the work of clients. */
bool node_sizes_are_whole(struct node *node)
{
    struct node_sizes *sizes = node->state.sizes;
    uint32_t partitions = place_partition_max(node->place), rows;
    bool is_first = sizes->missing_count == partitions && node_is_counted(node);

    for (uint32_t p = 0; is_first && p < partitions; p++) {
        (void)sync_fingerprint(node->sync, p, &rows);
        if (rows > 0)
            node_recount_want(node, p);
        else
            node_sizes_counted(node, p);
    }
    return sizes->missing_count == 0;
}

const struct map *node_sizes_by_name(const struct node *node)
{
    return &node->state.sizes->by_name;
}

const struct node_size *node_sizes_rest(const struct node *node)
{
    return &node->state.sizes->rest;
}

static bool sizes_open(struct node *node)
{
    node_sizes_reset(node, false);
    return true;
}

static void sizes_close(struct node *node)
{
    sizes_clear(node->state.sizes);
}

const struct node_subsystem node_sizes_subsystem = {.state_size = sizeof(struct node_sizes),
                                                    .open = sizes_open,
                                                    .close = sizes_close,
                                                    .row_collected = sizes_row_collected};
