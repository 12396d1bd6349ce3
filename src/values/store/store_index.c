/* store_index.c: the index row of a key and the way from it to the object. The index sorts keys by
 * their bytes; the hash of its key leads to the object. It is written when the key comes into being
 * and whenever its end changes: the moment from which on nothing in the object lives. So a listing
 * passes what has expired or was deleted without looking at it. An object may end before its index
 * row says so, never after.
 *
 * Both rows come and go in one batch. A scan sees the store as it was when it began, a get as it is
 * now; so where a scan meets one row and a get not the other, the first one is looked up as well:
 *
 *   gone, too:   both were dropped since            passed over
 *   still there: the other one is lost              given with an empty value: damage
 */
#include "bytes.h"
#include "store.h"

#define INDEX_PASSED_MAX 100000u /* rows; then one is given all the same: no long iterator */

struct index_scan {
    const struct store *store;
    const struct store_range *range;
    store_visit *visit;
    void *context;
    uint64_t bytes;     /* given */
    uint32_t rows;      /* given */
    uint32_t passed;    /* not given, because nothing in them lives */
    enum status status; /* why the scan ends early, or OK */
};

static enum status index_look(const struct store *store, const struct store_row *row)
{
    struct store_pin pin = {.handle = NULL};
    enum status status = (store->get_brief ? store->get_brief : store->get)(
        store->context, row->family, row->key, &pin);

    if (status == STATUS_OK)
        store->release(store->context, &pin);
    return status;
}

/* `gone` was not found, its pair `other` was seen by a scan. OK: it is lost; MISSING: it was
 * dropped; COLD, IO, CORRUPT. */
static enum status index_is_lost(const struct store *store, const struct store_row *gone,
                                 const struct store_row *other)
{
    enum status status = index_look(store, other);

    if (status != STATUS_OK)
        return status;
    status = index_look(store, gone);
    if (status == STATUS_OK)
        return STATUS_MISSING; /* both are back: it was dropped, and is another one now */
    return status == STATUS_MISSING ? STATUS_OK : status;
}

static bool index_give(struct index_scan *scan, const struct store_row *row)
{
    scan->rows++;
    scan->bytes += row->key.size + row->value.size;
    return scan->visit(scan->context, row) && scan->bytes < scan->range->bytes_max;
}

/* Takes the key of an index row, ns | class | key, apart. False: nothing writes such a row. */
static bool index_split(struct slice key, const struct prefix_cut *cut, struct slice *ns,
                        struct slice *name)
{
    size_t size = 0;

    while (size < key.size && key.data[size] >= PREFIX_CLASSES)
        size++;
    if (size == key.size || size > NS_SIZE_MAX || (key.data[size] > 0 && !prefix_has_classes(cut)))
        return false;
    *ns = slice_of(key.data, size);
    *name = slice_of(key.data + size + 1, key.size - size - 1);
    return store_name_is_sound(*name) && !store_name_is_element(*name);
}

bool store_index_is_sound(struct slice index_key, const struct prefix_cut *cut)
{
    struct slice ns, name;

    return index_split(index_key, cut, &ns, &name);
}

struct slice store_index_value(struct slice index_key, uint64_t end_ms,
                               uint8_t into[STORE_INDEX_SIZE])
{
    if (end_ms == UINT64_MAX)
        return SLICE_NONE;
    bytes_store_u64(into + STORE_RECORD_HEADER, end_ms);
    store_record_seal_at(STORE_IDX, index_key, into, STORE_INDEX_SIZE);
    return slice_of(into, STORE_INDEX_SIZE);
}

bool store_index_end(const struct store_row *row, uint64_t *end_ms)
{
    struct slice body = SLICE_NONE;

    *end_ms = UINT64_MAX;
    if (row->value.size == 0)
        return true;
    if (row->value.size != STORE_INDEX_SIZE ||
        store_record_open(STORE_IDX, row->key, row->value, &body) != STATUS_OK)
        return false;
    *end_ms = bytes_load_u64(body.data);
    return true;
}

/* Gives the object behind an index row, unless nothing in it lives. */
static bool index_join(void *context, const struct store_row *row)
{
    struct index_scan *scan = context;
    const struct store *store = scan->store;
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct store_row object = {.family = STORE_OBJ};
    struct store_pin pin = {.handle = NULL};
    struct slice ns, name;
    uint64_t prefix, end_ms;
    bool goes_on;

    if (scan->rows == scan->range->rows_max)
        return false;
    if (!store_index_end(row, &end_ms) || !index_split(row->key, &scan->range->cut, &ns, &name))
        return index_give(scan, row);
    if (end_ms <= scan->range->gone_ms && scan->passed < INDEX_PASSED_MAX)
        return scan->passed++ > 0 || index_give(scan, row);
    prefix =
        prefix_of_key(&scan->range->cut, scan->range->hash_seed, row->key.data[ns.size], ns, name);
    object.key = store_key_obj(prefix, ns, name, room);
    scan->status = (scan->range->is_brief && store->get_brief ? store->get_brief : store->get)(
        store->context, STORE_OBJ, object.key, &pin);
    if (scan->status == STATUS_MISSING)
        scan->status = index_is_lost(store, &object, row);
    if (scan->status != STATUS_OK) {
        goes_on = scan->status == STATUS_MISSING;
        scan->status = goes_on ? STATUS_OK : scan->status;
        return goes_on;
    }
    object.value = pin.value;
    object.full_size = pin.full_size;
    goes_on = index_give(scan, &object) && scan->passed < INDEX_PASSED_MAX;
    if (pin.handle)
        store->release(store->context, &pin);
    return goes_on;
}

/* Gives an object, and its index row where that is lost. */
static bool index_pair(void *context, const struct store_row *row)
{
    struct index_scan *scan = context;
    struct store_row index = {.family = STORE_IDX};
    enum status status;

    if (!index_give(scan, row))
        return false;
    index.key = store_key_listed(row->key);
    if (index.key.size == 0)
        return true;
    status = index_look(scan->store, &index);
    if (status == STATUS_MISSING)
        status = index_is_lost(scan->store, &index, row);
    else if (status == STATUS_OK)
        return true;
    if (status == STATUS_OK)
        return index_give(scan, &index);
    scan->status = status == STATUS_MISSING ? STATUS_OK : status;
    return status == STATUS_MISSING;
}

static bool index_give_counted(void *context, const struct store_row *row)
{
    struct index_scan *scan = context;

    return index_give(scan, row) && scan->rows < scan->range->rows_max;
}

/* Scans the part of the range that each prefix covers. */
static enum status index_scan_prefixes(struct index_scan *scan)
{
    const struct store_range *range = scan->range;
    struct reader in = reader_over(range->prefixes);
    enum status status = STATUS_END;

    while (status == STATUS_END && reader_left(&in) > 0) {
        struct store_range part = *range;
        uint8_t end[STORE_PREFIX_END_SIZE];

        part.from = read_slice(&in, HASH_PREFIX_SIZE);
        part.until = store_key_prefix_end(part.from, end);
        if (slice_compare(range->from, part.from) > 0)
            part.from = range->from;
        if (range->until.size > 0 && slice_compare(range->until, part.until) < 0)
            part.until = range->until;
        if (slice_compare(part.from, part.until) < 0)
            status = scan->store->scan(scan->store->context, &part, index_give_counted, scan);
    }
    return status;
}

enum status store_index_scan(const struct store *store, const struct store_range *range,
                             store_visit *visit, void *visit_context)
{
    struct index_scan scan = {
        .store = store, .range = range, .visit = visit, .context = visit_context};
    struct store_range all = *range;
    enum status status;

    if (range->prefixes.size > 0)
        return index_scan_prefixes(&scan);
    if (!range->is_joined && !range->is_paired)
        return store->scan(store->context, range, visit, visit_context);
    if (range->is_joined) /* what is given counts, not what is passed */
        all.rows_max = all.bytes_max = UINT32_MAX;
    do /* a page of nothing but dropped rows would pass for the last one */
        status =
            store->scan(store->context, &all, range->is_joined ? index_join : index_pair, &scan);
    while (status == STATUS_OK && scan.status == STATUS_OK && scan.rows == 0);
    return scan.status == STATUS_OK ? status : scan.status;
}
