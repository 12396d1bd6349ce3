/* node_sizes.c: how many keys, bytes and rows of each namespace this peer holds. Commits update the
 * counts, and checkpoints store them (node_sums.c). Without one, node_recount.c counts them.
 *
 * Elements of a set or map are bytes of its key. What holds nothing live any more is not counted.
 */
#include <stdlib.h>

#include "node_repair_impl.h"
#include "txn.h"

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

void node_sizes_reset(struct node *node)
{
    sizes_clear(node->state.sizes);
    map_init(&node->state.sizes->by_name, SIZES_MAX, node->founding.hash_seed);
}

/* --- what a row changes */

static bool size_is_of(const struct node_size *size, struct slice ns)
{
    return slice_equal(slice_of(size->name, size->name_size), ns);
}

static bool size_is_empty(const struct node_size *size)
{
    bool is_empty = size->keys == 0 && size->bytes == 0;

    for (unsigned class = 0; class < PREFIX_CLASSES; class++)
        is_empty &= size->rows[class] == 0;
    return is_empty;
}

/* When the map is full, new namespaces are counted in `rest`. No entry is added until `rest` is
 * empty again, so no namespace is counted in both. */
static struct node_size *sizes_of(struct node_sizes *sizes, struct slice ns)
{
    struct node_size *size = sizes->last;

    if (size && size_is_of(size, ns))
        return size;
    size = map_get(&sizes->by_name, ns);
    if (!size && size_is_empty(&sizes->rest)) {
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
    int volatiles =
        (after.bytes > 0 && after.is_volatile) - (before.bytes > 0 && before.is_volatile);
    struct node_size *size;
    struct slice ns, name;

    if ((before.bytes == after.bytes && from_ms == to_ms && before.exists == after.exists &&
         volatiles == 0) ||
        !node_row_split(row_key, &ns, &name))
        return;
    size = sizes_of(node->state.sizes, ns);
    size->rows[place_prefix_class(node->place, bytes_load_u64(row_key.data))] +=
        after.exists - before.exists;
    size->bytes += (int64_t)after.bytes - (int64_t)before.bytes;
    if (!store_name_is_element(name)) {
        size->keys += (after.bytes > 0) - (before.bytes > 0);
        size->expiring += (to_ms > 0) - (from_ms > 0);
        size->volatile_keys += volatiles;
        size->expiries_s += to_ms / 1000 - from_ms / 1000;
    }
    if (!size_is_empty(size) || size == &node->state.sizes->rest)
        return;
    (void)map_remove(&node->state.sizes->by_name, ns);
    free(size);
    node->state.sizes->last = NULL;
}

static void sizes_row_collected(struct node *node, const struct node_collected *row)
{
    const struct node_row_size before = {true, row->is_dead ? 0 : row->bytes, row->gone,
                                         row->is_volatile},
                               none = {0};

    if (row->status != STATUS_OK)
        return;
    node_sizes_expired(node, row->key, before, none);
    if (!node_recount_is_unknown(node, row->partition))
        node_sizes_row(node, row->key, before, none);
}

void node_sizes_ttls(const struct node *node, struct result_space *space)
{
    const struct node_size *size = map_get(&node->state.sizes->by_name, space->name);
    uint64_t count = size && size->expiring > 0 ? (uint64_t)size->expiring : 0;
    uint64_t passed_s = count * (node->wall_ms / 1000);

    space->expiring = count;
    space->ttl_total_s = count > 0 && size->expiries_s > passed_s ? size->expiries_s - passed_s : 0;
    space->volatile_keys = size && size->volatile_keys > 0 ? (uint64_t)size->volatile_keys : 0;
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
    return node_sizes_are_whole(node);
}

bool node_may_store(const struct node *node, struct slice ns)
{
    const struct node_sizes *sizes = node->state.sizes;
    const struct node_size *size = map_get(&sizes->by_name, ns);

    return !node_sizes_are_whole(node) || sizes->rest.keys > 0 || (size && size->keys != 0);
}

static bool sizes_may_store(struct node *node, struct slice ns, unsigned class)
{
    const struct node_size *size = map_get(&node->state.sizes->by_name, ns);

    return !node_sizes_are_whole(node) || !size_is_empty(&node->state.sizes->rest) ||
           (size && size->rows[class] != 0);
}

bool node_sizes_may_be_misplaced(const struct node *node, struct slice *only)
{
    bool is_unknown = !node_sizes_are_whole(node) || !size_is_empty(&node->state.sizes->rest);
    const struct map_entry *at = NULL;
    unsigned count = 0;
    struct slice ns;
    void *size;

    *only = SLICE_NONE;
    while ((at = map_next(&node->state.sizes->by_name, at, &ns, &size))) {
        bool is_misplaced = false;

        for (unsigned class = 0; class < PREFIX_CLASSES; class++)
            is_misplaced |=
                ((struct node_size *)size)->rows[class] != 0 && class != node_class(node, ns);
        if (is_misplaced)
            *only = count++ == 0 && !is_unknown ? ns : SLICE_NONE;
    }
    return is_unknown || count > 0;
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

void node_sizes_write(const struct node *node, struct writer *out)
{
    const struct map_entry *at = NULL;
    struct slice ns;
    void *value;

    while ((at = map_next(&node->state.sizes->by_name, at, &ns, &value))) {
        const struct node_size *size = value;

        if (size->keys == 0 && size->bytes == 0)
            continue;
        write_sized8(out, ns);
        write_u64(out, size->keys > 0 ? (uint64_t)size->keys : 0);
        write_u64(out, size->bytes > 0 ? (uint64_t)size->bytes : 0);
    }
}

bool node_sizes_read(struct reader *in, struct slice *name, uint64_t *keys, uint64_t *bytes)
{
    *name = read_slice(in, read_u8(in));
    *keys = read_u64(in) & INT64_MAX;
    *bytes = read_u64(in) & INT64_MAX;
    return !in->is_bad && name->size <= NS_SIZE_MAX;
}

static void size_save(const struct node_size *size, struct writer *out)
{
    write_sized8(out, slice_of(size->name, size->name_size));
    write_u64(out, (uint64_t)size->keys);
    write_u64(out, (uint64_t)size->bytes);
    write_u64(out, (uint64_t)size->expiring);
    write_u64(out, size->expiries_s);
    write_u64(out, (uint64_t)size->volatile_keys);
    for (unsigned class = 0; class < PREFIX_CLASSES; class++)
        write_u64(out, (uint64_t)size->rows[class]);
}

/* `rest` has no name, and comes last. */
struct slice node_sizes_save(struct node *node)
{
    const struct node_sizes *sizes = node->state.sizes;
    struct writer out = effects_writer(node->fx, (sizes->by_name.count + 1) * sizeof(sizes->rest));
    const struct map_entry *at = NULL;
    void *size;

    while ((at = map_next(&sizes->by_name, at, NULL, &size)))
        size_save(size, &out);
    size_save(&sizes->rest, &out);
    return writer_done(&out);
}

/* Adds a saved count, unless that could make later sums overflow. */
static void size_load_count(struct reader *in, int64_t *count)
{
    const int64_t most = INT64_C(1) << 50;
    int64_t saved = (int64_t)read_u64(in);

    in->is_bad |= saved > most - *count || saved < -most - *count;
    *count += in->is_bad ? 0 : saved;
}

bool node_sizes_load(struct node *node, struct slice saved)
{
    struct reader in = reader_over(saved);

    node_sizes_reset(node);
    while (reader_left(&in) > 0 && !in.is_bad) {
        struct slice ns = read_slice(&in, read_u8(&in));
        struct node_size *size = ns.size > 0 && ns.size <= NS_SIZE_MAX
                                     ? sizes_of(node->state.sizes, ns)
                                     : &node->state.sizes->rest;

        size_load_count(&in, &size->keys);
        size_load_count(&in, &size->bytes);
        size_load_count(&in, &size->expiring);
        size->expiries_s += read_u64(&in);
        size->volatile_keys += (int64_t)read_u64(&in);
        for (unsigned class = 0; class < PREFIX_CLASSES; class++)
            size_load_count(&in, &size->rows[class]);
    }
    return !in.is_bad;
}

bool node_sizes_are_whole(const struct node *node)
{
    return node->unknown_count == 0;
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
    node_sizes_reset(node);
    return true;
}

static void sizes_close(struct node *node)
{
    sizes_clear(node->state.sizes);
}

const struct node_subsystem node_sizes_subsystem = {.state_size = sizeof(struct node_sizes),
                                                    .open = sizes_open,
                                                    .close = sizes_close,
                                                    .row_collected = sizes_row_collected,
                                                    .may_store = sizes_may_store};
