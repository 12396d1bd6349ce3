/* sql_read.c: reads the parts of a map from the store. Row keys begin with a hash, so a range of
 * partitions holds the rows of all namespaces. A namespace that is a small share of the store is
 * therefore read through the key index instead. Both ways give the same `digest`. */
#include "sql_private.h"

/* Costs, in units of one row of a range scan. */
#define COST_SEEK 30u
#define COST_GET 24u /* a cold read at the mapper and at a witness, which a scan spares */
#define COST_BYTES 512u
#define COST_MAX 1500000u         /* of one map: about a second */
#define INDEXED_KEYS_MAX 4000000u /* each map reads the namespace's whole key index */
#define SPARSE_ROWS 512u     /* per key; keys this far apart share no data blocks worth caching */
#define SPARSE_FILL_EVERY 8u /* of such keys, to cache the index blocks, which they do share */
#define NAMES_MAX (64u << 20)

struct reading {
    struct sql_map *map;
    const struct store *store;
    struct sql_extractor *extractor;
    struct sql_budget *budget;
    struct slice space;   /* what follows the hash in the namespace's row keys */
    uint32_t at, end;     /* the current part, and the end of the parts that are being read */
    uint64_t cost, count; /* so far; of index rows */
    bool is_stopped;
    struct buffer names, last; /* row keys from the index; the last key of a page */
    bool (*visit)(struct reading *reading, const struct store_row *row);
};

static bool part_is_wanted(const struct sql_part *part)
{
    return !part->columns && part->state == SQL_PART_SKIPPED;
}

/* Completes the current part, and moves to the next one. */
static void reading_next(struct reading *reading)
{
    struct sql_part *part = &reading->map->parts[reading->at++];
    struct sql_extractor *extractor = reading->extractor;

    if (!part_is_wanted(part))
        return;
    part->columns = sql_extractor_end(extractor);
    part->digest = extractor->header.digest;
    part->sync_digest = extractor->sync_digest;
    part->is_read = extractor->status == STATUS_OK;
    if (extractor->status == STATUS_TOO_LARGE)
        part->state = SQL_PART_TOO_LARGE;
    else if (!part->is_read || sql_part_differs(part))
        part->state = SQL_PART_DIFFERS;
    else
        part->state = SQL_PART_DONE;
    reading->budget->rows -= extractor->rows;
    reading->budget->bytes -= (int64_t)extractor->cells.size;
    reading->is_stopped |=
        reading->budget->rows <= 0 || reading->budget->bytes <= 0 || reading->cost > COST_MAX;
    sql_extractor_begin(extractor);
}

/* Completes the parts before a partition. Returns whether that partition is to be read now. */
static bool reading_reach(struct reading *reading, uint32_t partition)
{
    const struct sql_part *parts = reading->map->parts;

    reading->is_stopped |= reading->map->work.is_cancelled;
    while (!reading->is_stopped && reading->at < reading->end &&
           parts[reading->at].partition < partition)
        reading_next(reading);
    return !reading->is_stopped && reading->at < reading->end &&
           parts[reading->at].partition == partition && part_is_wanted(&parts[reading->at]);
}

static uint32_t reading_partition(const struct reading *reading, const uint8_t *row_key)
{
    uint8_t prefix[8] = {0};

    memcpy(prefix, row_key, HASH_PREFIX_SIZE);
    return prefix_partition(&reading->map->space.cut, bytes_load_u64(prefix));
}

static bool reading_row(struct reading *reading, const struct store_row *row)
{
    size_t skipped = HASH_PREFIX_SIZE + reading->space.size;
    struct sql_extractor *extractor = reading->extractor;
    struct hash16 fingerprint;
    struct slice object;
    bool is_ours;

    reading->cost += 1 + row->value.size / COST_BYTES;
    if (row->key.size < HASH_PREFIX_SIZE ||
        !reading_reach(reading, reading_partition(reading, row->key.data)))
        return !reading->is_stopped;
    is_ours = row->key.size > skipped && memcmp(row->key.data + HASH_PREFIX_SIZE,
                                                reading->space.data, reading->space.size) == 0;
    if (!is_ours && !extractor->source)
        return true; /* only a mapper needs the sync digest */
    if (store_record_open(STORE_OBJ, row->key, row->value, &object) != STATUS_OK ||
        (row->full_size ? crdt_object_decode_head
                        : crdt_object_decode)(object, &extractor->object) != STATUS_OK) {
        extractor->status = is_ours ? STATUS_CORRUPT : extractor->status;
        return true;
    }
    fingerprint = crdt_object_fingerprint(extractor->space->seed, row->key, &extractor->object);
    extractor->sync_digest += bytes_load_u64(fingerprint.bytes + 8);
    if (is_ours)
        sql_extractor_row(extractor, slice_of(row->key.data + skipped, row->key.size - skipped));
    return true;
}

static bool reading_visit(void *context, const struct store_row *row)
{
    struct reading *reading = context;

    reading->last.size = 0;
    reading->is_stopped |= !buffer_append(&reading->last, row->key.data, row->key.size) ||
                           !buffer_append(&reading->last, "", 1);
    return !reading->is_stopped && reading->visit(reading, row);
}

/* Visits a range in pages. Returns END, OK if it was stopped, or an error of the store. */
static enum status reading_scan(struct reading *reading, struct store_range range)
{
    uint8_t from[STORE_KEY_SIZE_MAX + 1];
    enum status status;

    range.rows_max = SCAN_ROWS_MAX;
    range.bytes_max = SCAN_BYTES_MAX;
    range.is_passing = true;
    store_range_limit_bodies(&range, reading->map->space.ns);
    reading->cost += COST_SEEK;
    while ((status = reading->store->scan(reading->store->context, &range, reading_visit,
                                          reading)) == STATUS_OK &&
           !reading->is_stopped) {
        range.from =
            slice_of(memcpy(from, reading->last.data, reading->last.size), reading->last.size);
    }
    return status;
}

/* Gives up the parts from the current one on, after an error of the store. */
static void reading_fail(struct reading *reading)
{
    for (; reading->at < reading->end; reading->at++)
        if (part_is_wanted(&reading->map->parts[reading->at]))
            reading->map->parts[reading->at].state = SQL_PART_DIFFERS;
    sql_extractor_begin(reading->extractor);
}

/* --- by ranges of partitions */

static void reading_ranges(struct reading *reading, uint64_t gap_max)
{
    const struct sql_map *map = reading->map;
    const struct sql_part *parts = map->parts;

    reading->visit = reading_row;
    while (!reading->is_stopped && reading->at < map->part_count) {
        uint32_t last = reading->at;
        uint8_t first_bounds[16], last_bounds[16];
        struct store_range range = {.family = STORE_OBJ, .from = slice_of(first_bounds, 8)};
        enum status status;

        if (!part_is_wanted(&parts[reading->at])) {
            reading->at++;
            continue;
        }
        for (uint32_t i = last + 1; i < map->part_count; i++) {
            if (parts[i].partition - parts[last].partition - 1 > gap_max)
                break; /* a new seek is cheaper than to read across the gap */
            last = part_is_wanted(&parts[i]) ? i : last;
        }
        reading->end = last + 1;
        (void)store_key_partition(map->space.cut.bits, parts[reading->at].partition, first_bounds);
        if (store_key_partition(map->space.cut.bits, parts[last].partition, last_bounds))
            range.until = slice_of(last_bounds + 8, 8);
        status = reading_scan(reading, range);
        if (status == STATUS_END)
            (void)reading_reach(reading, UINT32_MAX);
        else if (status != STATUS_OK)
            reading_fail(reading);
    }
}

/* --- by the key index */

/* Keeps the row key of an index row, as length u16 | row key, if its partition is wanted. */
static bool reading_name(struct reading *reading, const struct store_row *row)
{
    const struct sql_space *space = &reading->map->space;
    struct slice name =
        slice_of(row->key.data + reading->space.size, row->key.size - reading->space.size);
    SCRATCH uint8_t row_key[STORE_KEY_SIZE_MAX];
    const struct sql_part *part;
    uint64_t prefix;

    reading->is_stopped = !store_name_is_sound(name) || reading->map->work.is_cancelled ||
                          ++reading->count > 2 * space->keys + SQL_ROUND_ROWS;
    if (reading->is_stopped)
        return false;
    prefix = prefix_of_key(&space->cut, space->seed, space->class, space->ns, name);
    part = sql_map_part(reading->map, prefix_partition(&space->cut, prefix));
    if (!part || part >= reading->map->parts + reading->end || !part_is_wanted(part))
        return true;
    reading->is_stopped =
        !sql_keys_add(&reading->names, store_key_obj(prefix, space->ns, name, row_key));
    return !reading->is_stopped;
}

static int name_compare(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Reads a root row, and the elements if it is a collection. */
static void reading_key(struct reading *reading, struct slice row_key, size_t number)
{
    const struct store *store = reading->store;
    uint8_t from[STORE_KEY_SIZE_MAX + 1], until[STORE_KEY_SIZE_MAX + 1];
    struct store_pin pin = {.handle = NULL};
    const struct sql_space *space = &reading->map->space;
    bool is_passing = store->get_passing && space->keys * SPARSE_ROWS < space->store_rows &&
                      number % SPARSE_FILL_EVERY != 0;
    enum status status =
        (is_passing ? store->get_passing : store->get)(store->context, STORE_OBJ, row_key, &pin);

    if (status == STATUS_OK) {
        (void)reading_row(reading, &(struct store_row){.key = row_key, .value = pin.value});
        store->release(store->context, &pin);
    }
    if (status == STATUS_OK && reading->extractor->is_collection) {
        ((uint8_t *)memcpy(from, row_key.data, row_key.size))[row_key.size] = 0;
        ((uint8_t *)memcpy(until, row_key.data, row_key.size))[row_key.size] = 1;
        status = reading_scan(reading, (struct store_range){.family = STORE_OBJ,
                                                            .from = {from, row_key.size + 1},
                                                            .until = {until, row_key.size + 1}});
    }
    if (status != STATUS_OK && status != STATUS_END)
        reading->extractor->status = STATUS_CORRUPT; /* or it was dropped just now */
}

/* Returns false, having read no part, if the namespace is larger than expected. */
static bool reading_indexed(struct reading *reading)
{
    uint8_t until[NS_SIZE_MAX + 1];
    struct store_range range = {
        .family = STORE_IDX, .from = reading->space, .until = slice_of(until, reading->space.size)};
    struct slice *keys;
    size_t count = 0;

    ((uint8_t *)memcpy(until, range.from.data, range.from.size))[range.from.size - 1]++;
    reading->visit = reading_name;
    keys = reading_scan(reading, range) == STATUS_END ? malloc((reading->count + 1) * sizeof(*keys))
                                                      : NULL;
    reading->is_stopped = false;
    if (!keys)
        return false;
    for (struct reader in = reader_over(buffer_slice(&reading->names)); reader_left(&in) > 0;)
        keys[count++] = read_slice(&in, read_u16(&in));
    qsort(keys, count, sizeof(*keys), name_compare);
    reading->visit = reading_row;
    for (size_t i = 0; i < count && !reading->is_stopped; i++)
        if (reading_reach(reading, reading_partition(reading, keys[i].data)))
            reading_key(reading, keys[i], i);
    (void)reading_reach(reading, UINT32_MAX);
    free(keys);
    return true;
}

static uint64_t space_scan_cost(const struct sql_space *space)
{
    return space->store_rows + space->store_bytes / COST_BYTES;
}

bool sql_space_is_scanned(const struct sql_space *space)
{
    return space->keys > INDEXED_KEYS_MAX || space->keys * (1 + COST_GET) >= space_scan_cost(space);
}

void sql_read(struct sql_map *map, const struct store *store, struct sql_extractor *extractor,
              struct sql_budget *budget)
{
    const struct sql_space *space = &map->space;
    uint8_t name[NS_SIZE_MAX + 1];
    struct reading reading = {.map = map,
                              .store = store,
                              .extractor = extractor,
                              .budget = budget,
                              .space = slice_of(name, space->ns.size + 1)};
    uint64_t partitions = prefix_class_count(&space->cut, space->class), wanted = 0;
    uint64_t store_cost = space_scan_cost(space);

    ((uint8_t *)memcpy(name, space->ns.data, space->ns.size))[space->ns.size] = space->class;
    /* The index is read for as many parts as are likely to fit in the budget. */
    while (reading.end < map->part_count &&
           (int64_t)(wanted * space->keys / partitions) <= budget->rows)
        wanted += part_is_wanted(&map->parts[reading.end++]);
    if (wanted == 0 || budget->rows <= 0 || budget->bytes <= 0)
        return;
    buffer_init(&reading.names, NAMES_MAX);
    buffer_init(&reading.last, STORE_KEY_SIZE_MAX + 1);
    sql_extractor_begin(extractor);
    if (sql_space_is_scanned(space) ||
        space->keys * (partitions + wanted * COST_GET) >= store_cost * wanted ||
        !reading_indexed(&reading))
        reading_ranges(&reading, COST_SEEK * partitions / (store_cost + 1));
    buffer_close(&reading.names);
    buffer_close(&reading.last);
}
