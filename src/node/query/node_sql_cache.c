/* node_sql_cache.c: what a replica remembers between queries. A digest is forgotten when a row of
 * its namespace and partition is written. Columns are never invalidated: they carry the digest of
 * the rows that they came from, and are used only while that is the current one. */
#include "node_sql_impl.h"

#define DIGEST_MEMOS_MAX 32u
#define COLUMN_MEMOS_MAX 256u /* each map searches their list on the event loop */
#define IDLE_US INSTANT_S(300)
#define ALLOCATION_OVERHEAD 32u

static void memo_delete(struct node_sql *sql, struct sql_memo *memo)
{
    for (uint32_t i = 0; memo->columns && i < memo->count; i++)
        blob_drop(&memo->columns[i]);
    sql->cached -= memo->size;
    list_remove(&memo->in_memos);
    free(memo->columns);
    free(memo->digests);
    free(memo);
}

static struct sql_memo *memo_oldest(const struct list *memos)
{
    return list_is_empty(memos) ? NULL : list_entry(memos->next, struct sql_memo, in_memos);
}

/* Makes space by dropping other memos. A namespace that is larger than the cache keeps the
 * partitions that it has, or each scan would replace them all. */
static bool memo_fits(struct node *node, const struct sql_memo *memo, size_t size)
{
    struct node_sql *sql = node->state.sql;
    size_t capacity = node->config.sql_memory / 4;
    struct sql_memo *oldest;

    while (sql->cached + size > capacity && (oldest = memo_oldest(&sql->columns)) && oldest != memo)
        memo_delete(sql, oldest);
    return sql->cached + size <= capacity;
}

static struct sql_memo *memo_new(struct node *node, const struct sql_space *space, bool has_columns)
{
    struct sql_memo *memo = calloc(1, sizeof(*memo));

    if (!memo)
        return NULL;
    list_init(&memo->in_memos);
    memcpy(memo->ns, space->ns.data, space->ns.size);
    memo->ns_size = (uint8_t)space->ns.size;
    memo->first = prefix_class_first(&space->cut, space->class);
    memo->count = prefix_class_count(&space->cut, space->class);
    if (has_columns && memo_fits(node, NULL, memo->count * sizeof(*memo->columns))) {
        memo->columns = calloc(memo->count, sizeof(*memo->columns));
        memo->size = memo->count * sizeof(*memo->columns);
        node->state.sql->cached += memo->size;
    } else if (!has_columns) {
        memo->digests = malloc(memo->count * sizeof(*memo->digests));
    }
    for (uint32_t i = 0; memo->digests && i < memo->count; i++)
        memo->digests[i] = (struct sql_digest){.changed = node->state.sql->ticks};
    if (memo->columns || memo->digests)
        return memo;
    memo_delete(node->state.sql, memo);
    return NULL;
}

struct sql_memo *node_memo(struct node *node, const struct sql_space *space, struct slice source)
{
    struct list *memos = source.size > 0 ? &node->state.sql->columns : &node->state.sql->digests;
    struct slice shape = sql_source_shape(source);
    uint64_t parts[] = {hash_sip64(space->seed, space->ns.data, space->ns.size), space->class,
                        source.size ? hash_sip64(space->seed, shape.data, shape.size) : 0,
                        source.size && space->is_lww};
    uint64_t name = hash_sip64(space->seed, parts, sizeof(parts));
    struct sql_memo *memo = NULL;
    uint32_t count = 0;

    for (struct list *link = memos->prev; link != memos && !memo; link = link->prev, count++)
        if (list_entry(link, struct sql_memo, in_memos)->name == name)
            memo = list_entry(link, struct sql_memo, in_memos);
    if (!memo && count == (source.size > 0 ? COLUMN_MEMOS_MAX : DIGEST_MEMOS_MAX))
        memo_delete(node->state.sql, memo_oldest(memos));
    if (!memo && !(memo = memo_new(node, space, source.size > 0)))
        return NULL;
    memo->name = name;
    memo->used = node->now;
    list_remove(&memo->in_memos);
    list_push_back(memos, &memo->in_memos);
    node_wake_by(node, SUBSYSTEM_SQL, node->now + IDLE_US);
    return memo;
}

void node_memo_keep(struct node *node, struct sql_memo *memo, uint32_t partition,
                    struct blob *columns)
{
    struct blob **kept = &memo->columns[partition - memo->first];
    size_t size = columns->size + ALLOCATION_OVERHEAD;

    if (*kept) {
        memo->size -= (*kept)->size + ALLOCATION_OVERHEAD;
        node->state.sql->cached -= (*kept)->size + ALLOCATION_OVERHEAD;
        blob_drop(kept);
    }
    if (!memo_fits(node, memo, size))
        return;
    *kept = blob_take(columns);
    memo->size += size;
    node->state.sql->cached += size;
}

void node_memos_changed(struct node_sql *sql, struct slice ns, uint32_t partition)
{
    list_each (struct sql_memo, memo, &sql->digests, in_memos)
        if (partition - memo->first < memo->count &&
            slice_equal(slice_of(memo->ns, memo->ns_size), ns))
            memo->digests[partition - memo->first].changed = sql->ticks;
}

void node_memos_drop(struct node_sql *sql, instant before)
{
    struct sql_memo *memo;

    while ((memo = memo_oldest(&sql->digests)) && memo->used < before)
        memo_delete(sql, memo);
    while ((memo = memo_oldest(&sql->columns)) && memo->used < before)
        memo_delete(sql, memo);
}

void node_memos_tick(struct node *node)
{
    if (node->now > IDLE_US)
        node_memos_drop(node->state.sql, node->now - IDLE_US);
    if (!list_is_empty(&node->state.sql->digests) || !list_is_empty(&node->state.sql->columns))
        node_wake_by(node, SUBSYSTEM_SQL, node->now + IDLE_US / 4);
}
