/* node_index_rows.c: the entries of secondary indexes at one replica. An entry is an empty row
 *
 *   index id u64 | sql_index_hash u64 | row name
 *
 * and the invariant is that a complete index has an entry for every stored row. Extra entries are
 * harmless, because a query reads and checks each key. Every write of a row adds its entries in the
 * same batch, and deletes the previous ones if the old row is in memory. Background passes build an
 * index, and prune the entries that were left behind. */
#include "node_sql_impl.h"

#define ENTRY_PREFIX 16u
#define PAGE_ROWS 1000u
#define STALE_MIN 1000u /* entries, below which pruning is not worth a pass */
#define RETRY_US INSTANT_S(1)

/* Entries as n x (length u16 | entry), and the name for which more are being added. */
struct entries {
    struct buffer bytes;
    uint64_t id;
    struct slice name;
    uint32_t count;
};

/* Work on the entries of one index: a page of a pass, or a lookup. */
struct index_page {
    struct sql_job base;
    struct work work;
    struct node_index index; /* a copy, whose cursor is a reference of its own */
    struct sql_space space;
    const struct store *store;
    struct entries entries; /* to add or delete; the names that a lookup has found */
    struct buffer last;     /* the cursor after this page; the hashes of a lookup */
    enum status status;
    uint64_t request, layout, tick;
};

static uint64_t index_id(const struct node_index *index)
{
    return hash_xxh64(hash_xxh64(0, index->ns, index->ns_size), index->field, index->field_size);
}

static struct slice index_field(const struct node_index *index)
{
    return slice_of(index->field, index->field_size);
}

static void entries_put(struct entries *entries, struct slice head, struct slice name)
{
    size_t size = head.size + name.size;

    entries->bytes.max = SIZE_MAX / 2;
    if (!buffer_append(&entries->bytes, (uint8_t[]){(uint8_t)(size >> 8), (uint8_t)size}, 2) ||
        !buffer_append(&entries->bytes, head.data, head.size) ||
        !buffer_append(&entries->bytes, name.data, name.size))
        ensure_unreachable(); /* a missing entry would be a wrong result */
    entries->count++;
}

static void entries_add(void *context, uint64_t hash)
{
    struct entries *entries = context;
    uint8_t prefix[ENTRY_PREFIX];

    bytes_store_u64(prefix, entries->id);
    bytes_store_u64(prefix + 8, hash);
    entries_put(entries, slice_of(prefix, sizeof(prefix)), entries->name);
}

static bool entries_have(const struct entries *entries, struct slice entry)
{
    for (struct reader in = {.data = entries->bytes.data, .size = entries->bytes.size};
         reader_left(&in) > 0;)
        if (slice_equal(read_slice(&in, read_u16(&in)), entry))
            return true;
    return false;
}

/* --- writes of rows */

static struct store_row *index_rows(struct node *node, struct slice row_key, struct slice object,
                                    uint32_t reserved, uint32_t *count)
{
    struct node_indexes *indexes = &node->state.sql->indexes;
    struct entries old = {0}, new = {0};
    struct slice ns, before = SLICE_NONE;
    enum status status = STATUS_END;
    struct store_row *rows;

    *count = 0;
    if (indexes->count == 0 || !node_row_split(row_key, &ns, &new.name) ||
        store_name_is_element(new.name))
        return NULL;
    for (struct node_index *index = indexes->items; index < indexes->items + indexes->count;
         index++) {
        if (!index->is_maintained || !slice_equal(slice_of(index->ns, index->ns_size), ns))
            continue;
        if (status == STATUS_END)
            status = node_row_get(node, row_key, true, &before);
        old.id = new.id = index_id(index);
        old.name = new.name;
        if (status == STATUS_OK)
            sql_index_hashes(before, index_field(index), entries_add, &old);
        else if (status != STATUS_MISSING && ++index->stale % STALE_MIN == 0)
            node_wake_by(node, SUBSYSTEM_SQL, node->now);
        sql_index_hashes(object, index_field(index), entries_add, &new);
    }
    if (old.count + new.count == 0)
        return NULL;
    rows = effects_alloc(node->fx, (reserved + old.count + new.count) * sizeof(*rows));
    for (const struct entries *list = &old; list; list = list == &old ? &new : NULL) {
        for (struct reader in = {.data = list->bytes.data, .size = list->bytes.size};
             reader_left(&in) > 0;) {
            struct slice entry = read_slice(&in, read_u16(&in));

            if (list == &new || !entries_have(&new, entry))
                rows[reserved + (*count)++] =
                    (struct store_row){.family = STORE_TERM,
                                       .is_delete = list == &old,
                                       .key = effects_copy(node->fx, entry)};
        }
    }
    buffer_close(&old.bytes);
    buffer_close(&new.bytes);
    return rows;
}

struct store_row *node_index_rows(struct node *node, struct slice row_key, struct slice object,
                                  uint32_t reserved, uint32_t *count)
{
    return node->state.sql ? index_rows(node, row_key, object, reserved, count) : NULL;
}

static uint32_t changed_bit(const struct node_indexes *indexes, struct slice name)
{
    return (uint32_t)(hash_xxh64(0, name.data, name.size) % (8 * sizeof(indexes->changed)));
}

void node_index_changed(struct node *node, struct slice ns, struct slice name, bool is_dropped)
{
    struct node_indexes *indexes = &node->state.sql->indexes;

    for (struct node_index *index = indexes->items; index < indexes->items + indexes->count;
         index++) {
        if (!slice_equal(slice_of(index->ns, index->ns_size), ns))
            continue;
        bitmap_set(indexes->changed, changed_bit(indexes, name));
        /* Garbage collection and handoff drop rows without looking at their fields. */
        if (is_dropped && ++index->stale % STALE_MIN == 0)
            node_wake_by(node, SUBSYSTEM_SQL, node->now);
    }
}

/* --- pages, on a worker thread */

static struct index_page *page_of(struct work *work)
{
    return list_entry(work, struct index_page, work);
}

static bool page_note(struct index_page *page, struct slice key)
{
    page->last.size = 0;
    page->index.visited++;
    return buffer_append(&page->last, key.data, key.size) && buffer_append(&page->last, "", 1);
}

static void page_scan(struct index_page *page, struct store_range *range, store_visit *visit)
{
    if (page->index.cursor)
        range->from = blob_slice(page->index.cursor);
    range->rows_max = PAGE_ROWS;
    range->bytes_max = 16 * SCAN_BYTES_MAX;
    range->is_passing = true;
    range->cut = page->space.cut;
    memcpy(range->hash_seed, page->space.seed, HASH_SEED_SIZE);
    page->status = store_index_scan(page->store, range, visit, page);
}

static bool page_build_row(void *context, const struct store_row *row)
{
    struct index_page *page = context;
    struct slice key = row->family == STORE_IDX ? row->key : store_key_listed(row->key), object;

    page->entries.name =
        slice_of(key.data + page->space.ns.size + 1, key.size - page->space.ns.size - 1);
    if (row->family == STORE_OBJ &&
        store_record_open(STORE_OBJ, row->key, row->value, &object) == STATUS_OK)
        sql_index_hashes(object, index_field(&page->index), entries_add, &page->entries);
    else if (store_name_is_sound(page->entries.name))
        entries_add(&page->entries, SQL_INDEX_ANY);
    return page_note(page, key);
}

static void page_build(struct work *work, const struct store *store)
{
    struct index_page *page = page_of(work);
    size_t size = page->index.ns_size + 1u;
    uint8_t from[NS_SIZE_MAX + 1] = {0}, until[NS_SIZE_MAX + 1];

    memcpy(from, page->index.ns, size - 1);
    ((uint8_t *)memcpy(until, from, size))[size - 1] = PREFIX_CLASSES;
    page->store = store;
    page_scan(
        page,
        &(struct store_range){
            .family = STORE_IDX, .from = {from, size}, .until = {until, size}, .is_joined = true},
        page_build_row);
}

static struct slice page_row_key(const struct index_page *page, struct slice name, uint8_t *into)
{
    const struct sql_space *space = &page->space;

    return store_key_obj(prefix_of_key(&space->cut, space->seed, space->class, space->ns, name),
                         space->ns, name, into);
}

static bool page_prune_entry(void *context, const struct store_row *row)
{
    struct index_page *page = context;
    struct entries current = {.id = page->entries.id};
    struct store_pin pin = {.handle = NULL};
    uint8_t into[STORE_KEY_SIZE_MAX];
    enum status status = STATUS_MISSING;
    struct slice row_key, object;

    if (row->key.size > ENTRY_PREFIX)
        current.name = slice_of(row->key.data + ENTRY_PREFIX, row->key.size - ENTRY_PREFIX);
    if (!page->index.is_dropped && store_name_is_sound(current.name)) {
        row_key = page_row_key(page, current.name, into);
        status = page->store->get(page->store->context, STORE_OBJ, row_key, &pin);
    }
    if (status == STATUS_OK) {
        status = store_record_open(STORE_OBJ, row_key, pin.value, &object);
        if (status == STATUS_OK)
            sql_index_hashes(object, index_field(&page->index), entries_add, &current);
        page->store->release(page->store->context, &pin);
    }
    if ((status == STATUS_OK || status == STATUS_MISSING) && !entries_have(&current, row->key))
        entries_put(&page->entries, row->key, SLICE_NONE);
    buffer_close(&current.bytes);
    return page_note(page, row->key);
}

/* Returns the range of the entries that begin with `size` bytes of an id and a hash. */
static struct store_range entry_range(uint8_t bounds[2][ENTRY_PREFIX], uint64_t id, uint64_t hash,
                                      size_t size)
{
    size_t end = size;

    bytes_store_u64(bounds[0], id);
    bytes_store_u64(bounds[0] + 8, hash);
    memcpy(bounds[1], bounds[0], size);
    while (end > 0 && ++bounds[1][end - 1] == 0)
        end--;
    return (struct store_range){
        .family = STORE_TERM, .from = {bounds[0], size}, .until = {bounds[1], end}};
}

static void page_prune(struct work *work, const struct store *store)
{
    struct index_page *page = page_of(work);
    uint8_t bounds[2][ENTRY_PREFIX];
    struct store_range range = entry_range(bounds, page->entries.id, 0, 8);

    page->store = store;
    page_scan(page, &range, page_prune_entry);
}

static bool page_found(void *context, const struct store_row *row)
{
    struct index_page *page = context;

    entries_put(&page->entries, SLICE_NONE,
                slice_of(row->key.data + ENTRY_PREFIX, row->key.size - ENTRY_PREFIX));
    return page->entries.count <= SQL_CANDIDATES_MAX;
}

static void page_look_up(struct work *work, const struct store *store)
{
    struct index_page *page = page_of(work);
    struct reader in = {.data = page->last.data, .size = page->last.size};
    uint8_t bounds[2][ENTRY_PREFIX];
    uint64_t hash = SQL_INDEX_ANY, previous;

    do {
        struct store_range range = entry_range(bounds, page->entries.id, hash, ENTRY_PREFIX);

        range.rows_max = range.bytes_max = UINT32_MAX;
        page->status = store->scan(store->context, &range, page_found, page);
        for (previous = hash; hash == previous && !in.is_bad;)
            hash = read_u64(&in);
    } while (page->status == STATUS_END && !in.is_bad);
}

static struct index_page *page_new(struct node *node, const struct node_index *index,
                                   void (*run)(struct work *, const struct store *))
{
    struct index_page *page = calloc(1, sizeof(*page));

    ensure(page);
    page->work.run = run;
    page->base = (struct sql_job){.work = &page->work, .deadline = INSTANT_NEVER};
    page->index = *index;
    (void)blob_take(index->cursor);
    page->space = node_sql_space(node, slice_of(page->index.ns, index->ns_size));
    page->entries.id = index_id(index);
    page->status = STATUS_IO;
    page->tick = ++node->state.sql->ticks;
    buffer_init(&page->last, SIZE_MAX / 2);
    return page;
}

void node_index_page_delete(struct index_page *page)
{
    if (!page)
        return;
    blob_drop(&page->index.cursor);
    buffer_close(&page->entries.bytes);
    buffer_close(&page->last);
    free(page);
}

/* --- lookups */

static void lookup_finish(struct node *node, struct sql_job *base)
{
    struct index_page *page = (struct index_page *)base;
    const struct node_index *index =
        node ? node_index_find(&node->state.sql->indexes, page->space.ns, index_field(&page->index))
             : NULL;

    if (node) {
        enum status status = node_sql_admits(node, base->peer, page->layout, page->tick);

        if (status == STATUS_OK && (page->status != STATUS_END || node->is_lacking || !index ||
                                    index->stamp != page->index.stamp))
            status = STATUS_UNSUPPORTED;
        node_sql_answer(node, base->peer, page->request,
                        &(struct message_sql_mapped){
                            .status = (uint8_t)status,
                            .output = {page->entries.bytes.data,
                                       status == STATUS_OK ? page->entries.bytes.size : 0}});
    }
    node_index_page_delete(page);
}

void node_index_serve(struct node *node, uint64_t peer, uint64_t request,
                      const struct message_sql_map *ask)
{
    struct reader in = reader_over(ask->term);
    const struct node_index *index =
        node_index_find(&node->state.sql->indexes, ask->ns, read_slice(&in, read_u8(&in)));
    struct slice hashes = read_slice(&in, 8u * read_u16(&in));
    struct index_page *page;

    if (!index || index->is_dropped || !index->is_settled || node->is_lacking) {
        node_sql_answer(node, peer, request,
                        &(struct message_sql_mapped){.status = !index || index->is_dropped
                                                                   ? STATUS_MISSING
                                                                   : STATUS_NOT_READY});
        return;
    }
    page = page_new(node, index, page_look_up);
    if (!buffer_append(&page->last, hashes.data, hashes.size))
        ensure_unreachable();
    page->base.finish = lookup_finish;
    page->base.peer = peer;
    page->request = request;
    page->layout = ask->layout;
    node_sql_work(node, &page->base);
}

/* --- passes. One page or save is in flight at a time. */

static void pass_stored(struct node *node, const struct node_write *write, enum status status)
{
    (void)write;
    node_index_stored(node, status);
}

static void pass_write(struct node *node, const struct store_row *rows, uint32_t count)
{
    struct node_write *write = count > 0 && !node->is_read_only && node->phase == NODE_OPEN
                                   ? node_write_start(node, rows, count)
                                   : NULL;

    if (write)
        write->done = pass_stored;
    else
        node_index_stored(node, count > 0 ? STATUS_OVERLOAD : STATUS_OK);
}

/* Returns whether a write that the page may not have seen could need an entry that it found stale.
 */
static bool pass_is_raced(struct node *node, const struct index_page *page, struct slice entry)
{
    const struct node_indexes *indexes = &node->state.sql->indexes;
    uint8_t into[STORE_KEY_SIZE_MAX];
    struct slice name;
    uint32_t bit;

    if (page->index.is_dropped || entry.size <= ENTRY_PREFIX ||
        entry.size > ENTRY_PREFIX + KEY_SIZE_MAX)
        return false;
    name = slice_of(entry.data + ENTRY_PREFIX, entry.size - ENTRY_PREFIX);
    bit = changed_bit(indexes, name);
    return bitmap_has(indexes->changed, bit) ||
           store_pending_get(node->pending, page_row_key(page, name, into));
}

static void pass_finish(struct node *node, struct sql_job *base)
{
    struct index_page *page = (struct index_page *)base;
    bool is_delete = page->work.run == page_prune;
    struct store_row *rows;
    uint32_t count = 0;

    if (!node) {
        node_index_page_delete(page);
        return;
    }
    node->state.sql->indexes.page = page;
    if ((page->status != STATUS_OK && page->status != STATUS_END) ||
        node->state.sql->indexes.writing != node->state.sql->indexes.version ||
        node_class(node, page->space.ns) != page->space.class) {
        node_index_stored(node, STATUS_IO);
        return;
    }
    rows = effects_alloc(node->fx, (page->entries.count + 1) * sizeof(*rows));
    for (struct reader in = {.data = page->entries.bytes.data, .size = page->entries.bytes.size};
         reader_left(&in) > 0;) {
        struct slice entry = read_slice(&in, read_u16(&in));

        if (!is_delete || !pass_is_raced(node, page, entry))
            rows[count++] = (struct store_row){.family = STORE_TERM,
                                               .is_delete = is_delete,
                                               .may_use_reserve = is_delete,
                                               .key = effects_copy(node->fx, entry)};
    }
    pass_write(node, rows, count);
}

static void pass_advance(struct node_indexes *indexes, const struct index_page *page)
{
    struct node_index *index = node_index_find(indexes, page->space.ns, index_field(&page->index));

    blob_drop(&index->cursor);
    index->visited = page->index.visited;
    if (page->status == STATUS_OK) {
        index->cursor = blob_keep(buffer_slice(&page->last));
        return;
    }
    indexes->version += !index->is_settled;
    index->is_settled = true;
    index->is_pruning = false;
}

void node_index_stored(struct node *node, enum status status)
{
    struct node_indexes *indexes = &node->state.sql->indexes;
    bool is_current = indexes->writing == indexes->version;
    uint64_t saved = indexes->saved;

    if (is_current && status != STATUS_OK) {
        indexes->resume_at = node->now + RETRY_US;
    } else if (is_current && indexes->page) {
        pass_advance(indexes, indexes->page);
    } else if (is_current) {
        indexes->saved = indexes->version;
        for (uint32_t i = 0; i < indexes->count; i++)
            indexes->items[i].is_maintained = !indexes->items[i].is_dropped;
    }
    node_index_page_delete(indexes->page);
    indexes->page = NULL;
    indexes->writing = 0;
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
    if (indexes->saved != saved)
        node_broadcasts_check(node, &node_index_poll);
}

/* Commits are ordered, so after this one the disk has all rows that were written without entries.
 */
static void pass_save(struct node *node)
{
    struct slice list = node_index_list(node);
    struct writer out = effects_writer(node->fx, 8 + list.size);
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));

    write_u64(&out, node->boot_counter);
    write_slice(&out, list);
    node_persist_row(node, row, slice_text(NODE_SYS_INDEXES), writer_done(&out));
    node->state.sql->indexes.writing = node->state.sql->indexes.version;
    pass_write(node, row, 1);
}

void node_index_tick(struct node *node)
{
    struct node_indexes *indexes = &node->state.sql->indexes;

    if (indexes->count == 0 || indexes->writing)
        return;
    if (node->phase != NODE_OPEN || !node->is_founded || node->now < indexes->resume_at) {
        node_wake_by(node, SUBSYSTEM_SQL, node->now + RETRY_US / 20);
        return;
    }
    if (indexes->saved < indexes->version) {
        pass_save(node);
        return;
    }
    for (struct node_index *index = indexes->items; index < indexes->items + indexes->count;
         index++) {
        struct index_page *page;

        if (index->is_settled && !index->is_pruning && !index->is_dropped &&
            index->stale >= STALE_MIN &&
            index->stale >= node_sql_space(node, slice_of(index->ns, index->ns_size)).keys / 4) {
            index->is_pruning = true;
            index->stale = 0;
        }
        if (index->is_settled && !index->is_pruning)
            continue;
        index->visited = index->cursor ? index->visited : 0;
        page =
            page_new(node, index, index->is_dropped || index->is_pruning ? page_prune : page_build);
        page->base.finish = pass_finish;
        memset(indexes->changed, 0, sizeof(indexes->changed));
        indexes->writing = indexes->version;
        node_sql_work(node, &page->base);
        return;
    }
}
