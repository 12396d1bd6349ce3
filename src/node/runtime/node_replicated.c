/* node_replicated.c: see node_replicated.h. */
#include "node_core_impl.h"

#define REMOVED_MAX (16u << 20)

struct node_replicated {
    uint32_t writes[SUBSYSTEM_COUNT];       /* in flight */
    bool is_unsaved[SUBSYSTEM_COUNT];       /* the whole list must be written */
    struct buffer removed[SUBSYSTEM_COUNT]; /* n x (size u16 | key) that the disk may still have */
    bool is_loading;                        /* an entry from the disk is being merged */
};

static const struct replicated_list *list_of(const struct node *node, enum subsystem list)
{
    return node->hooks->table[list]->list;
}

#define each_list(id, it)                                                                          \
    for (enum subsystem id = 0; id < SUBSYSTEM_COUNT; id++)                                        \
        for (const struct replicated_list *it = list_of(node, id); it; it = NULL)

static struct slice *message_field(const struct message *message, size_t offset)
{
    return (struct slice *)((uintptr_t)message + offset);
}

static size_t list_body_at(const struct replicated_list *list)
{
    return list->kind ? list->body_at : offsetof(struct message, entry.body);
}

static struct message list_encode(struct node *node, const struct replicated_list *list,
                                  const void *entry, struct writer *name)
{
    struct message message = list->encode(node, entry, name);

    if (!list->kind) {
        message.kind = MESSAGE_ENTRY;
        message.entry.list = slice_text(list->prefix);
    }
    return message;
}

/* --- the disk */

static void list_row(struct node *node, const struct replicated_list *list, const void *entry,
                     struct store_row *row)
{
    struct writer key = writer_local(REPLICATED_NAME_MAX), body;
    struct message message;

    write_slice(&key, slice_text(list->prefix));
    message = list_encode(node, list, entry, &key);
    if (list_body_at(list)) {
        node_persist_row(node, row, writer_done(&key),
                         *message_field(&message, list_body_at(list)));
        return;
    }
    body = effects_writer(node->fx, wire_stream_size(&message));
    ensure(wire_stream_encode(&body, &message) == STATUS_OK);
    node_persist_row(node, row, writer_done(&key), writer_done(&body));
}

void node_replicated_row(struct node *node, enum subsystem list, const void *entry,
                         struct store_row *row)
{
    list_row(node, list_of(node, list), entry, row);
}

/* Returns the number of entries, and fills in their rows unless `rows` is NULL. */
static uint32_t replicated_rows(struct node *node, enum subsystem list, struct store_row *rows)
{
    const void *entry;
    uint32_t count = 0;

    for (; (entry = list_of(node, list)->at(node, count)); count++)
        if (rows)
            list_row(node, list_of(node, list), entry, &rows[count]);
    return count;
}

static void list_stored(struct node *node, const struct node_write *write, enum status status)
{
    node->state.replicated->writes[write->list]--;
    node->state.replicated->is_unsaved[write->list] |= status != STATUS_OK;
    if (node_replicated_is_saved(node, write->list))
        buffer_close(&node->state.replicated->removed[write->list]);
}

static bool list_write(struct node *node, enum subsystem list, const struct store_row *rows,
                       uint32_t count, uint64_t task)
{
    struct node_write *write = node->phase == NODE_OPEN && !node->is_read_only
                                   ? node_write_start(node, rows, count)
                                   : NULL;

    if (!write) {
        node->state.replicated->is_unsaved[list] = true;
        return false;
    }
    node->state.replicated->writes[list]++;
    write->done = list_stored;
    write->list = list;
    write->task = task;
    return true;
}

bool node_replicated_changed(struct node *node, enum subsystem list, const void *entry,
                             uint64_t task)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));

    if (node->place && list_of(node, list)->digest)
        node_lists_digest(node);
    if (node->state.replicated->is_loading)
        return true;
    list_row(node, list_of(node, list), entry, row);
    return list_write(node, list, row, 1, task);
}

void node_replicated_remove(struct node *node, enum subsystem list, const void *entry)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));
    struct buffer *removed = &node->state.replicated->removed[list];
    struct writer key = writer_local(2 + REPLICATED_NAME_MAX);

    list_row(node, list_of(node, list), entry, row);
    row->is_delete = true;
    row->value = SLICE_NONE;
    write_sized16(&key, row->key);
    removed->max = REMOVED_MAX;
    (void)buffer_append(removed, key.data, key.size);
    (void)list_write(node, list, row, 1, 0);
}

bool node_replicated_is_saved(const struct node *node, enum subsystem list)
{
    return node->state.replicated->writes[list] == 0 && !node->state.replicated->is_unsaved[list];
}

void node_replicated_unsave(struct node *node)
{
    each_list (id, list)
        node->state.replicated->is_unsaved[id] = list->prefix && !list->is_batched;
}

/* Deletions come first, because an entry may have been added again. */
static void replicated_save(struct node *node)
{
    each_list (id, list) {
        struct slice removed = buffer_slice(&node->state.replicated->removed[id]);
        struct store_row *rows;
        uint32_t count = 0;

        if (!node->state.replicated->is_unsaved[id] || node->is_out_of_reserve)
            continue;
        for (struct reader in = reader_over(removed); reader_left(&in) > 0; count++)
            (void)read_slice(&in, read_u16(&in));
        rows =
            effects_alloc(node->fx, (count + replicated_rows(node, id, NULL) + 1) * sizeof(*rows));
        count = 0;
        for (struct reader in = reader_over(effects_copy(node->fx, removed)); reader_left(&in) > 0;)
            rows[count++] = (struct store_row){.family = STORE_SYS,
                                               .is_delete = true,
                                               .may_use_reserve = true,
                                               .key = read_slice(&in, read_u16(&in))};
        count += replicated_rows(node, id, rows + count);
        node->state.replicated->is_unsaved[id] = false;
        if (count > 0)
            (void)list_write(node, id, rows, count, 0);
    }
}

static void replicated_close(struct node *node)
{
    each_list (id, list)
        buffer_close(&node->state.replicated->removed[id]);
}

void node_replicated_load(struct node *node, struct slice key, struct slice body)
{
    each_list (id, list) {
        struct message message = {.kind = list->kind ? list->kind : MESSAGE_ENTRY};

        if (!list->prefix || !slice_has_prefix(key, slice_text(list->prefix)))
            continue;
        if (list_body_at(list))
            *message_field(&message, list_body_at(list)) = body;
        else if (wire_stream_decode(list->kind, body, &message) != STATUS_OK)
            continue;
        node->state.replicated->is_loading = true;
        list->merge(node, 0, &message);
        node->state.replicated->is_loading = false;
    }
}

/* --- other peers */

struct message node_replicated_message(struct node *node, enum subsystem list, const void *entry)
{
    struct writer unused = writer_local(REPLICATED_NAME_MAX);

    return list_encode(node, list_of(node, list), entry, &unused);
}

void node_replicated_send(struct node *node, enum subsystem list, uint64_t peer, const void *entry)
{
    struct message message;

    if (!entry || peer == node->self)
        return;
    message = node_replicated_message(node, list, entry);
    (void)node_send_plain(node, peer, &message);
}

static void list_send_missing(struct node *node, enum subsystem id, uint64_t peer,
                              const struct slice *brief)
{
    const struct replicated_list *list = list_of(node, id);
    const void *entry;

    for (uint32_t i = 0; (entry = list->at(node, i)); i++)
        if (!brief || !list->is_in_brief(node, entry, *brief))
            node_replicated_send(node, id, peer, entry);
}

void node_replicated_send_all(struct node *node, enum subsystem list, uint64_t peer)
{
    list_send_missing(node, list, peer, NULL);
}

void node_replicated_receive(struct node *node, uint64_t peer, const struct message *message)
{
    each_list (id, list)
        if (list->kind ? list->kind == message->kind
                       : message->kind == MESSAGE_ENTRY &&
                             slice_equal(message->entry.list, slice_text(list->prefix)))
            list->merge(node, peer, message);
}

uint64_t node_replicated_digest(const struct node *node)
{
    uint64_t sum = 0;

    each_list (id, list)
        sum += list->digest ? list->digest(node) : 0;
    return sum;
}

void node_replicated_brief(struct node *node, struct message *table)
{
    each_list (id, list)
        if (list->brief)
            *message_field(table, list->brief_at) = list->brief(node);
}

void node_replicated_compare(struct node *node, uint64_t peer, const struct message *table)
{
    bool is_other_cell =
        node->phase == NODE_OPEN && node->place && !place_is_listed(node->place, peer);

    each_list (id, list)
        if (!list->compares_itself && (list->digest || is_other_cell))
            list_send_missing(node, id, peer,
                              list->brief ? message_field(table, list->brief_at) : NULL);
}

static void replicated_linked(struct node *node, struct node_link *link)
{
    each_list (id, list)
        if (!list->compares_itself && !list->digest)
            list_send_missing(node, id, link->peer, NULL);
}

const struct node_subsystem node_replicated_subsystem = {.state_size =
                                                             sizeof(struct node_replicated),
                                                         .close = replicated_close,
                                                         .save = replicated_save,
                                                         .linked = replicated_linked};
