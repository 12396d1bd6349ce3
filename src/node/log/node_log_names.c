/* node_log_names.c: lists or counts keys at the sequencer, from its key index alone
 * (docs/internals/log.md#listing-keys). The request is a barrier with a body.
 *
 * A walk reads the index in several steps, while requests continue. It also records the keys that
 * are installed meanwhile, and at its end those that are dirty or in entries. The result is
 * therefore the state at the end of the walk, and is returned when that state is committed.
 *
 *   request   mode u8 | limit u32 | prefix size u16 | prefix | after
 *   reply     is_truncated u8 | count u32 | n x (size u16 | key)
 *
 * A truncated page continues after its last key. If that key does not exist, it is not counted. */
#include <stdlib.h>

#include "node_log_impl.h"

#define WALK_ROWS_MAX (4 * LIST_SNAPSHOT_MAX) /* including deleted and expired keys */
#define PAGE_ROWS_MAX 50000u                  /* the same, after which a page ends early */
#define PAGE_US INSTANT_MS(500)               /* it also does after this time */
#define WALK_PAGE_MIN 32u
#define WALKS_MAX 64u
#define LONG_WALK_US INSTANT_MS(100) /* after which a walk sends keep-alives */
/* Up to so many keys are counted by a walk, which leaves out those that have expired. */
#define COUNT_WALKED_MAX 10000u
#define REPLY_FIXED 5u

enum walk_mode { WALK_PAGE, WALK_SNAPSHOT, WALK_COUNT };
#define WALK_UNCONFIRMED 0x80u /* added to the mode: the result does not wait for a commit */

struct walk_key {
    struct slice key;
    uint64_t gone; /* as from crdt_object_gone */
};

struct log_walk {
    struct list in_log;
    struct list waiter; /* the task, unless it has ended */
    uint64_t read;      /* the id of the read in flight */
    uint64_t epoch;     /* of the trust on which it relies */
    instant started;
    enum walk_mode mode;
    uint32_t limit;
    uint32_t rows, live;        /* read so far; those that had not expired then */
    size_t name_at;             /* where the name begins in a key of the index */
    struct slice prefix, after; /* in `request` */
    struct blob *request, *until;
    struct buffer found; /* n x (gone u64 | size u16 | key), without deleted keys */
    struct map changed;  /* key -> its latest `gone`, an owned uint64_t */
    bool is_failed;
};

/* --- at the entry peer */

struct slice node_log_names_request(struct node *node, const struct op_list *list)
{
    struct writer out = effects_writer(node->fx, 7 + list->prefix.size + list->after.size);

    write_u8(&out, !list->is_snapshot ? WALK_PAGE | (list->is_unconfirmed ? WALK_UNCONFIRMED : 0)
                   : list->is_count   ? WALK_COUNT
                                      : WALK_SNAPSHOT);
    write_u32(&out, list->is_snapshot ? LIST_SNAPSHOT_MAX
                    : list->limit     ? list->limit
                                      : LIST_LIMIT_DEFAULT);
    write_sized16(&out, list->prefix);
    write_slice(&out, list->is_snapshot ? SLICE_NONE : list->after);
    return writer_done(&out);
}

bool node_log_names_reply(struct node *node, const struct op_list *request, struct slice reply,
                          struct result_list *list)
{
    struct reader in = reader_over(reply);
    bool is_truncated = read_u8(&in);
    uint32_t count = read_u32(&in);
    struct result_item *items;

    *list = (struct result_list){.is_truncated = is_truncated};
    if (request->is_snapshot && request->is_count) {
        list->counted = count;
        return !in.is_bad;
    }
    if (count > reader_left(&in) / 2)
        return false;
    list->items = items = effects_alloc(node->fx, (count + 1) * sizeof(*items));
    for (; reader_left(&in) > 0 && !in.is_bad && list->item_count <= count; list->item_count++) {
        items[list->item_count].key = read_slice(&in, read_u16(&in));
        items[list->item_count].value.is_tombstone = list->item_count == count;
    }
    return !in.is_bad;
}

/* --- the changes during a walk */

/* Notes the present state of a key, unless it is after `bound`, which may be empty. */
static void walk_note(struct log_walk *walk, const struct log_row *row, struct slice bound)
{
    struct slice key = log_row_name(row);
    uint64_t *noted;

    if (walk->is_failed || !slice_has_prefix(key, walk->prefix) ||
        slice_compare(key, walk->after) <= 0 || (bound.size > 0 && slice_compare(key, bound) > 0))
        return;
    noted = map_get(&walk->changed, key);
    if (!noted && (noted = malloc(sizeof(*noted))) &&
        map_put(&walk->changed, key, noted) != STATUS_OK) {
        free(noted);
        noted = NULL;
    }
    walk->is_failed = !noted;
    if (noted)
        *noted = node_log_row_gone(row);
}

static void walk_note_entry(struct log_walk *walk, const struct log_entry *entry,
                            struct slice bound)
{
    if (entry)
        array_each (const struct log_put, put, (const struct log_put *)(void *)entry->puts.data,
                    entry->puts.size / sizeof(struct log_put))
            if (put->row)
                walk_note(walk, put->row, bound);
}

void node_log_walks_note(struct node_log *log, const struct log_entry *entry)
{
    list_each (struct log_walk, walk, &log->walks, in_log)
        walk_note_entry(walk, entry, SLICE_NONE);
}

/* Notes the keys that are dirty or in entries, because the index may not show them yet. */
static void walk_note_unstored(const struct node_log *log, struct log_walk *walk,
                               struct slice bound)
{
    list_each (const struct log_row, row, &log->redo.dirty, in_dirty)
        walk_note(walk, row, bound);
    list_each (const struct log_entry, entry, &log->queue, in_log)
        walk_note_entry(walk, entry, bound);
    walk_note_entry(walk, log->proposed, bound);
    walk_note_entry(walk, log->chosen, bound);
    list_each (const struct log_entry, entry, &log->installed, in_log)
        walk_note_entry(walk, entry, bound);
}

/* --- starting and ending */

static void walk_free(struct node_log *log, struct log_walk *walk)
{
    const struct map_entry *at = NULL;
    void *gone;

    while ((at = map_next(&walk->changed, at, NULL, &gone)))
        free(gone);
    map_close(&walk->changed);
    buffer_close(&walk->found);
    blob_drop(&walk->request);
    blob_drop(&walk->until);
    list_remove(&walk->in_log);
    log->walk_count--;
    free(walk);
}

void node_log_walks_clear(struct node_log *log, struct list *waiters)
{
    list_each_safe (struct log_walk, walk, &log->walks, in_log) {
        list_move_all(waiters, &walk->waiter);
        walk_free(log, walk);
    }
}

/* A lock may belong to a transaction that has committed, and the index does not show it. */
static bool walk_is_possible(struct node *node, const struct node_log *log)
{
    return log->locks == 0 && log->redo.unreplayed.count == 0 && node_log_trusts_all(node, log) &&
           node_clock_is_known(node);
}

/* Returns the key of the index for a name, followed by a zero byte. */
static struct slice walk_index_key(struct node *node, const struct node_task *task,
                                   struct slice name)
{
    uint8_t *buffer = effects_alloc(node->fx, STORE_KEY_SIZE_MAX + 1);
    struct slice row_key = store_key_obj(task->hash_prefix, task->op.ns, name, buffer);

    return slice_of(buffer + HASH_PREFIX_SIZE, row_key.size - HASH_PREFIX_SIZE + 1);
}

static struct store_range walk_range(const struct log_walk *walk, struct slice from)
{
    uint32_t rows = walk->rows > 0 ? SCAN_ROWS_MAX : walk->limit + WALK_PAGE_MIN;

    return (struct store_range){.family = STORE_IDX,
                                .from = from,
                                .until = blob_slice(walk->until),
                                .rows_max = rows < SCAN_ROWS_MAX ? rows : SCAN_ROWS_MAX,
                                .bytes_max = SCAN_BYTES_MAX};
}

/* Starts the first read. False: too many are in flight. */
static bool walk_start(struct node *node, const struct node_log *log, struct log_walk *walk,
                       const struct node_task *task)
{
    struct slice from = walk_index_key(node, task, walk->prefix);
    struct store_range range;
    struct node_read *read;

    from.size--;
    walk->name_at = from.size - walk->prefix.size;
    walk->until = blob_keep(from);
    while (walk->until->data[walk->until->size - 1] == 0xff) /* the class of a row is lower */
        walk->until->size--;
    walk->until->data[walk->until->size - 1]++;
    if (walk->after.size > 0 && slice_compare(walk->after, walk->prefix) >= 0)
        from = walk_index_key(node, task, walk->after);
    range = walk_range(walk, from);
    read = node_read_start(node, node_log_names_loaded, &range);
    if (!read)
        return false;
    read->row_key = blob_keep(log->ns);
    walk->read = read->ticket;
    return true;
}

/* Replies with the number of keys that the log keeps track of. */
static void walk_answer_count(struct node *node, struct node_log *log, struct node_task *task)
{
    struct writer out = effects_writer(node->fx, REPLY_FIXED);

    write_u8(&out, 0);
    write_u32(&out, (uint32_t)log->keys);
    node_task_answer(task, writer_done(&out), log->version);
    node_log_await_commit(node, log, task);
}

/* Answers at once, or starts a walk. False: the request is declined. */
static bool walk_begin(struct node *node, struct node_log *log, struct node_task *task)
{
    struct reader in = reader_over(task->op.kv.body);
    enum walk_mode mode = (enum walk_mode)(read_u8(&in) & ~WALK_UNCONFIRMED);
    uint32_t limit = read_u32(&in);
    size_t prefix_size = read_slice(&in, read_u16(&in)).size;
    bool can_walk = log->walk_count < WALKS_MAX && walk_is_possible(node, log);
    struct log_walk *walk;

    if (in.is_bad || mode > WALK_COUNT || limit - 1 >= LIST_SNAPSHOT_MAX ||
        prefix_size > KEY_SIZE_MAX || reader_left(&in) > KEY_SIZE_MAX)
        return false;
    if (mode == WALK_COUNT && prefix_size == 0 && log->locks == 0 && log->keys <= UINT32_MAX &&
        (log->keys > COUNT_WALKED_MAX || log->keys == 0)) {
        walk_answer_count(node, log, task);
        return true;
    }
    walk = can_walk ? calloc(1, sizeof(*walk)) : NULL;
    if (!walk)
        return false;
    *walk = (struct log_walk){
        .epoch = log->epoch, .mode = mode, .limit = limit, .request = blob_keep(task->op.kv.body)};
    walk->started = node->now;
    walk->prefix = slice_of(walk->request->data + in.at - prefix_size, prefix_size);
    walk->after = slice_of(walk->request->data + in.at, reader_left(&in));
    list_init(&walk->waiter);
    buffer_init(&walk->found, 2 * VALUE_SIZE_MAX);
    map_init(&walk->changed, WALK_ROWS_MAX, node->founding.hash_seed);
    list_push_back(&log->walks, &walk->in_log);
    log->walk_count++;
    if (!walk_start(node, log, walk, task)) {
        walk_free(log, walk);
        return false;
    }
    list_push_back(&walk->waiter, &task->in_load);
    return true;
}

void node_log_names(struct node *node, struct node_log *log, struct node_task *task)
{
    if (walk_begin(node, log, task))
        return;
    task->coord.verdict = STATUS_UNSUPPORTED;
    node_log_await_commit(node, log, task);
}

/* --- the result */

static int walk_order(const void *a, const void *b)
{
    return slice_compare(((const struct walk_key *)a)->key, ((const struct walk_key *)b)->key);
}

/* Returns the changed keys up to `bound` in order, followed by an empty one. */
static const struct walk_key *walk_sort_changed(struct node *node, const struct log_walk *walk,
                                                struct slice bound)
{
    struct walk_key *keys = effects_alloc(node->fx, (walk->changed.count + 1) * sizeof(*keys));
    const struct map_entry *at = NULL;
    struct slice key;
    size_t count = 0;
    void *gone;

    while ((at = map_next(&walk->changed, at, &key, &gone)))
        if (bound.size == 0 || slice_compare(key, bound) <= 0)
            keys[count++] = (struct walk_key){key, *(uint64_t *)gone};
    qsort(keys, count, sizeof(*keys), walk_order);
    return keys;
}

/* Takes the next key of the index or of the changes, which have priority. False: there is none. */
static bool walk_next(struct reader *found, const struct walk_key **changed, struct walk_key *next)
{
    struct reader in = *found;
    int order = 1;

    if (reader_left(&in) > 0) {
        next->gone = read_u64(&in);
        next->key = read_slice(&in, read_u16(&in));
        order = (*changed)->key.size > 0 ? slice_compare(next->key, (*changed)->key) : -1;
    }
    if (order <= 0)
        *found = in;
    if (order < 0)
        return true;
    *next = **changed;
    *changed += next->key.size > 0;
    return next->key.size > 0;
}

/* Sets the task's answer. `bound` is the last key that was read, or empty at the end of the range.
 * False: the walk has no result. */
static bool walk_answer(struct node *node, const struct node_log *log, const struct log_walk *walk,
                        struct node_task *task, struct slice bound)
{
    const struct walk_key *changed = walk_sort_changed(node, walk, bound);
    struct reader found = reader_over(buffer_slice(&walk->found));
    size_t most = REPLY_FIXED + walk->found.size + (walk->changed.count + 1) * (2 + KEY_SIZE_MAX);
    struct writer out = effects_writer(node->fx, instant_min(most, VALUE_SIZE_MAX)), head = out;
    uint64_t wall_ms = node_wall_ms(node), values = 0;
    bool is_full = false;
    uint32_t count = 0;
    struct walk_key next;

    write_u8(&out, 0);
    write_u32(&out, 0);
    while (!is_full && walk_next(&found, &changed, &next)) {
        values += next.gone > 1;
        is_full = next.gone > wall_ms && count == walk->limit;
        if (next.gone <= wall_ms || is_full)
            continue;
        count++;
        if (walk->mode != WALK_COUNT)
            write_sized16(&out, next.key);
    }
    if (!is_full && bound.size > 0)
        write_sized16(&out, bound);
    if (out.is_full || (walk->mode != WALK_PAGE && (is_full || bound.size > 0)))
        return false;
    /* Only the store's periodic check finds a lost row of the index, unless the total shows it. */
    if (walk->mode != WALK_PAGE && walk->prefix.size == 0 && values != log->keys)
        return false;
    write_u8(&head, is_full || bound.size > 0);
    write_u32(&head, count);
    node_task_answer(task, writer_done(&out), log->version);
    return true;
}

static void walk_end(struct node *node, struct node_log *log, struct log_walk *walk,
                     struct slice bound)
{
    struct list *link = list_pop_front(&walk->waiter);
    struct node_task *task = link ? list_entry(link, struct node_task, in_load) : NULL;

    walk_note_unstored(log, walk, bound);
    if (task && (walk->is_failed || log->epoch != walk->epoch || !walk_is_possible(node, log) ||
                 !walk_answer(node, log, walk, task, bound)))
        task->coord.verdict = STATUS_UNSUPPORTED;
    walk_free(log, walk);
    if (task && task->op.kv.body.data[0] & WALK_UNCONFIRMED && task->kind == TASK_CLIENT)
        node_task_call(task, logged, node, task, &(struct node_outcome){.status = STATUS_OK});
    else if (task)
        node_log_await_commit(node, log, task);
}

/* An empty value of the index belongs to a locked key, or was repaired. The key may not exist. */
static void walk_take(struct node *node, struct log_walk *walk, const struct store_row *row)
{
    size_t size = row->key.size - walk->name_at;
    struct writer out;
    uint64_t gone;

    walk->rows++;
    if (row->value.size == 0 || !store_index_end(row, &gone) || size - 1 >= KEY_SIZE_MAX) {
        walk->is_failed = true;
        return;
    }
    if (gone <= 1)
        return;
    walk->live += gone > node->wall_ms;
    out = buffer_writer(&walk->found, 10 + size);
    walk->is_failed |= !out.data;
    if (!out.data)
        return;
    write_u64(&out, gone);
    write_u16(&out, (uint16_t)size);
    write_bytes(&out, row->key.data + walk->name_at, size);
    walk->found.size += out.size;
}

static bool walk_continues(const struct node *node, const struct log_walk *walk)
{
    if (walk->mode != WALK_PAGE)
        return walk->rows < WALK_ROWS_MAX && walk->live <= walk->limit;
    return walk->rows < PAGE_ROWS_MAX && walk->live < walk->limit &&
           node->now < walk->started + PAGE_US;
}

void node_log_names_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct node_log *log = node_log_find(node, blob_slice(read->row_key));
    uint32_t count = event->loaded.count;
    struct slice last = count > 0 ? event->loaded.rows[count - 1].key : SLICE_NONE;
    bool is_last = event->loaded.status == STATUS_END;
    struct log_walk *walk = NULL;

    for (struct list *link = log ? log->walks.next : NULL; link && link != &log->walks;
         link = link->next)
        if (list_entry(link, struct log_walk, in_log)->read == read->ticket)
            walk = list_entry(link, struct log_walk, in_log);
    if (walk)
        walk->is_failed |= list_is_empty(&walk->waiter) ||
                           !(is_last || (event->loaded.status == STATUS_OK && count > 0));
    for (uint32_t i = 0; walk && !walk->is_failed && i < count; i++)
        walk_take(node, walk, &event->loaded.rows[i]);
    if (walk && !walk->is_failed && !is_last && walk_continues(node, walk)) {
        struct store_range range = walk_range(walk, node_key_after(node, last));

        node_read_page(node, read, &range);
        walk->read = read->ticket;
        if (node->now >= walk->started + LONG_WALK_US)
            node_log_keep_alive(node, log);
        return;
    }
    node_read_end(node, read);
    if (walk)
        walk_end(node, log, walk,
                 is_last || walk->is_failed
                     ? SLICE_NONE
                     : slice_of(last.data + walk->name_at, last.size - walk->name_at));
}
