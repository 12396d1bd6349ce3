/* node_index.c: the definitions of secondary indexes. They are last-writer-wins records, and a peer
 * sends its whole list when it changes one and over every new link. No result depends on the
 * lists being equal, because a query uses only the indexes that are complete at their peers.
 *
 *   list   n x (length u8 | namespace | length u8 | field | stamp u64 | dropped u8 | progress u16)
 *   disk   boot counter u64 | list */
#include "node_sql_impl.h"

#define ENTRY_SIZE_MAX (NS_SIZE_MAX + INDEX_FIELD_MAX + 13u)
#define POLL_US INSTANT_S(1)

struct node_index *node_index_find(struct node_indexes *indexes, struct slice ns,
                                   struct slice field)
{
    for (struct node_index *index = indexes->items; index < indexes->items + indexes->count;
         index++)
        if (slice_equal(slice_of(index->ns, index->ns_size), ns) &&
            slice_equal(slice_of(index->field, index->field_size), field))
            return index;
    return NULL;
}

/* Returns a free place, or that of the oldest dropped index whose entries are gone; or NULL. */
static struct node_index *index_place(struct node_indexes *indexes)
{
    struct node_index *oldest = NULL;

    if (indexes->count < INDEXES_MAX)
        return &indexes->items[indexes->count++];
    for (struct node_index *index = indexes->items; index < indexes->items + INDEXES_MAX; index++)
        if (index->is_dropped && index->is_settled && (!oldest || index->stamp < oldest->stamp))
            oldest = index;
    return oldest;
}

/* Takes a definition if it is newer. Returns its place, or NULL if the list is full. */
static struct node_index *index_merge(struct node *node, struct slice ns, struct slice field,
                                      uint64_t stamp, bool is_dropped)
{
    struct node_indexes *indexes = &node->state.sql->indexes;
    struct node_index *index = node_index_find(indexes, ns, field);
    bool was_maintained = index && index->is_maintained;

    if (index &&
        (stamp < index->stamp || (stamp == index->stamp && is_dropped <= index->is_dropped)))
        return index;
    if (!index &&
        ((is_dropped && indexes->count == INDEXES_MAX) || !(index = index_place(indexes))))
        return NULL;
    blob_drop(&index->cursor);
    /* Until the disk knows of a drop, it may list the index as complete. */
    *index = (struct node_index){.ns_size = (uint8_t)ns.size,
                                 .field_size = (uint8_t)field.size,
                                 .stamp = stamp,
                                 .is_dropped = is_dropped,
                                 .is_maintained = !is_dropped || was_maintained};
    memcpy(index->ns, ns.data, ns.size);
    memcpy(index->field, field.data, field.size);
    indexes->version++;
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
    return index;
}

/* --- lists */

static uint16_t index_progress(struct node *node, const struct node_index *index)
{
    uint64_t keys = node_sql_space(node, slice_of(index->ns, index->ns_size)).keys;

    if (index->is_settled)
        return SQL_SHARE_ALL;
    return index->visited < keys ? (uint16_t)(index->visited * SQL_SHARE_ALL / keys)
           : index->cursor       ? SQL_SHARE_ALL - 1
                                 : 0;
}

static void index_put_name(struct writer *out, const struct node_index *index)
{
    write_u8(out, index->ns_size);
    write_bytes(out, index->ns, index->ns_size);
    write_u8(out, index->field_size);
    write_bytes(out, index->field, index->field_size);
}

void node_index_names(const struct node_indexes *indexes, struct buffer *out)
{
    for (uint32_t i = 0; i < indexes->count; i++) {
        uint8_t name[ENTRY_SIZE_MAX];
        struct writer writer = writer_over(name, sizeof(name));

        index_put_name(&writer, &indexes->items[i]);
        if (!indexes->items[i].is_dropped)
            (void)buffer_append(out, name, writer.size);
    }
}

struct slice node_index_list(struct node *node)
{
    const struct node_indexes *indexes = &node->state.sql->indexes;
    struct writer out = effects_writer(node->fx, indexes->count * ENTRY_SIZE_MAX + 1);

    for (const struct node_index *index = indexes->items; index < indexes->items + indexes->count;
         index++) {
        index_put_name(&out, index);
        write_u64(&out, index->stamp);
        write_u8(&out, index->is_dropped);
        write_u16(&out, index_progress(node, index));
    }
    return writer_done(&out);
}

/* Merges the next entry of a list. Returns the index if the entry describes its current version.
 * Doing so again changes nothing. */
static struct node_index *index_take(struct node *node, struct reader *in, uint16_t *progress)
{
    struct slice ns = read_slice(in, read_u8(in)), field = read_slice(in, read_u8(in));
    uint64_t stamp = read_u64(in);
    bool is_dropped = read_u8(in);
    struct node_index *index;

    *progress = read_u16(in);
    if (in->is_bad || ns.size - 1 >= NS_SIZE_MAX || field.size - 1 >= INDEX_FIELD_MAX)
        return NULL;
    index = index_merge(node, ns, field, stamp, is_dropped);
    return index && index->stamp == stamp ? index : NULL;
}

/* A version that knows no indexes may have run in between, and added no entries for its writes. */
void node_index_load(struct node *node, struct slice key, struct slice body)
{
    struct reader in = reader_over(body);
    bool is_current = read_u64(&in) + 1 == node->boot_counter && !node->is_recovering;
    uint16_t progress;

    (void)key;
    (void)node_sql(node);
    while (reader_left(&in) > 0) {
        struct node_index *index = index_take(node, &in, &progress);

        if (index)
            index->is_settled = is_current && progress == SQL_SHARE_ALL;
    }
}

/* --- peers. The whole list is one entry, because node_index_rows.c stores it with index rows. */

static const void *index_list_at(const struct node *node, uint32_t index)
{
    return index == 0 && node->state.sql && node->state.sql->indexes.count > 0 ? node : NULL;
}

static void index_list_encode(struct node *node, const void *entry, struct writer *name,
                              struct writer *body)
{
    (void)entry, (void)name;
    write_slice(body, node_index_list(node));
}

static void index_list_merge(struct node *node, uint64_t peer, struct slice list)
{
    uint16_t progress;

    (void)peer;
    if (node->phase == NODE_READING)
        return; /* the list on the disk comes first */
    (void)node_sql(node);
    for (struct reader in = reader_over(list); reader_left(&in) > 0;)
        (void)index_take(node, &in, &progress);
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
}

/* --- clients */

static enum status index_change(struct node *node, const struct op *op)
{
    const struct node_index *index =
        node_index_find(&node->state.sql->indexes, op->ns, op->indexes.field);
    bool is_dropped = op->indexes.is_drop;
    uint64_t stamp = node_stamp(node);

    if (is_dropped == (!index || index->is_dropped))
        return is_dropped ? STATUS_MISSING : STATUS_OK;
    if (index && index->stamp >= stamp)
        stamp = index->stamp + 1;
    return index_merge(node, op->ns, op->indexes.field, stamp, is_dropped) ? STATUS_OK
                                                                           : STATUS_FULL;
}

static bool poll_waits(struct node *node)
{
    return node->state.sql->indexes.saved < node->state.sql->indexes.version;
}

/* Replies with the least progress of each index. */
static void poll_finish(struct node *node, struct node_task *task)
{
    const struct node_indexes *indexes = &node->state.sql->indexes;
    struct result_index *items = effects_alloc(node->fx, INDEXES_MAX * sizeof(*items));
    bool is_unsaved = task->op.ns.size > 0 && poll_waits(node) && node->is_full;
    struct result *result = node_reply_status(node, &(struct op){.kind = OP_INDEXES}, task->ticket,
                                              is_unsaved ? STATUS_NO_SPACE : STATUS_OK);
    struct reader all = node_broadcast_replies(node, task), in;
    uint16_t least[INDEXES_MAX], progress;
    uint64_t peer;

    for (uint32_t i = 0; i < INDEXES_MAX; i++) /* a peer that seems alive may not have replied */
        least[i] = SQL_SHARE_ALL - (BROADCAST(task)->open > 0);
    while (node_broadcast_next(&all, &peer, &in))
        while (reader_left(&in) > 0) {
            const struct node_index *index = index_take(node, &in, &progress);

            if (index && progress < least[index - indexes->items])
                least[index - indexes->items] = progress;
        }
    result->indexes.items = items;
    for (uint32_t i = 0; i < indexes->count; i++) {
        const struct node_index *index = &indexes->items[i];

        progress = index_progress(node, index);
        if (!index->is_dropped)
            items[result->indexes.count++] = (struct result_index){
                effects_copy(node->fx, slice_of(index->ns, index->ns_size)),
                effects_copy(node->fx, slice_of(index->field, index->field_size)),
                progress < least[i] ? progress : least[i]};
    }
    node_task_end(node, task);
}

const struct broadcast_kind node_index_poll = {
    .wait_us = POLL_US, .finish = poll_finish, .waits = poll_waits};

void node_index_begin(struct node *node, struct node_task *task)
{
    enum status status;
    struct message list;

    (void)node_sql(node);
    status = task->op.ns.size > 0 ? index_change(node, &task->op) : STATUS_OK;
    list = node_replicated_message(node, SUBSYSTEM_SQL, node);
    if (status == STATUS_OK)
        node_broadcast_start(node, task, &node_index_poll, (struct broadcast_scope){0}, &list);
    else
        node_task_fail(node, task, status);
}

/* A peer answers a poll with its own list, which has its progress. */
static void index_list_poll(struct node *node, uint64_t peer, const struct frame *frame,
                            struct slice list)
{
    struct node_task *task = node_broadcast_find(node, &node_index_poll, frame->request);

    if (node->phase == NODE_READING)
        return;
    index_list_merge(node, peer, list);
    if (!(frame->flags & FRAME_REPLY)) {
        struct message own = node_replicated_message(node, SUBSYSTEM_SQL, node);

        node_send_reply(node, peer, frame->request, &own);
    } else if (task) {
        node_broadcast_keep(task, peer, list);
        node_broadcast_member_replied(node, task);
    }
}

/* No row has this prefix: node_index_load reads the stored list. */
const struct replicated_list node_index_definitions = {.prefix = "index-list/",
                                                       .at = index_list_at,
                                                       .encode = index_list_encode,
                                                       .merge = index_list_merge,
                                                       .poll = index_list_poll,
                                                       .stores_itself = true};

void node_indexes_close(struct node_indexes *indexes)
{
    for (uint32_t i = 0; i < indexes->count; i++)
        blob_drop(&indexes->items[i].cursor);
    node_index_page_delete(indexes->page);
}
