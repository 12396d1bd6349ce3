/* node_replicated.c: see node_replicated.h. */
#include <stdlib.h>

#include "bisect.h"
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

/* --- the disk */

static void list_row(struct node *node, const struct replicated_list *list, const void *entry,
                     struct store_row *row)
{
    struct writer key = writer_local(REPLICATED_NAME_MAX);
    SCRATCH_WRITER(body, REPLICATED_BODY_MAX);

    write_slice(&key, slice_text(list->prefix));
    list->encode(node, entry, &key, &body);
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
        node->state.replicated->is_unsaved[id] = !list->stores_itself;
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
        if (!slice_has_prefix(key, slice_text(list->prefix)))
            continue;
        node->state.replicated->is_loading = true;
        list->merge(node, 0, body);
        node->state.replicated->is_loading = false;
    }
}

/* --- other peers */

static struct slice list_body(struct node *node, enum subsystem list, const void *entry,
                              struct writer *body)
{
    struct writer unused = writer_local(REPLICATED_NAME_MAX);

    list_of(node, list)->encode(node, entry, &unused, body);
    return writer_done(body);
}

struct message node_replicated_message(struct node *node, enum subsystem list, const void *entry)
{
    SCRATCH_WRITER(body, REPLICATED_BODY_MAX);

    return (struct message){
        .kind = MESSAGE_ENTRY,
        .entry = {.list = slice_text(list_of(node, list)->prefix),
                  .body = effects_copy(node->fx, list_body(node, list, entry, &body))}};
}

void node_replicated_send(struct node *node, enum subsystem list, uint64_t peer, const void *entry)
{
    struct message message;

    if (!entry || peer == node->self)
        return;
    message = node_replicated_message(node, list, entry);
    (void)node_send_plain(node, peer, &message);
}

void node_replicated_send_all(struct node *node, enum subsystem list, uint64_t peer)
{
    const void *entry;

    for (uint32_t i = 0; (entry = list_of(node, list)->at(node, i)); i++)
        node_replicated_send(node, list, peer, entry);
}

static void replicated_send_over(struct node *node, struct node_link *link, enum subsystem list,
                                 const void *entry)
{
    struct message message = node_replicated_message(node, list, entry);

    (void)node_send_link(node, link, &(struct frame){}, &message);
}

/* A peer that is considered dead may have a link too, and large messages have one of their own. */
void node_replicated_announce(struct node *node, enum subsystem list, const void *entry)
{
    node_each_peer (node, TO_REACHABLE, id8)
        (void)node_link_for(node, id8);
    list_each (struct node_peer, peer, &node->peer_list, in_peers) {
        if (peer->link)
            replicated_send_over(node, peer->link, list, entry);
        if (peer->bulk_out)
            replicated_send_over(node, peer->bulk_out, list, entry);
    }
}

void node_replicated_receive(struct node *node, uint64_t peer, const struct frame *frame,
                             const struct message_entry *entry)
{
    each_list (id, list) {
        if (!slice_equal(entry->list, slice_text(list->prefix)))
            continue;
        if (frame->request != 0 && list->poll)
            list->poll(node, peer, frame, entry->body);
        else
            list->merge(node, peer, entry->body);
    }
}

uint64_t node_replicated_digest(const struct node *node)
{
    uint64_t sum = 0;

    each_list (id, list)
        sum += list->digest ? list->digest(node) : 0;
    return sum;
}

static uint64_t list_hash(struct node *node, enum subsystem list, const void *entry)
{
    SCRATCH_WRITER(out, REPLICATED_BODY_MAX);
    struct slice body = list_body(node, list, entry, &out);

    return hash_sip64(node->founding.hash_seed, body.data, body.size) + list;
}

static int replicated_order(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint64_t));
}

struct slice node_replicated_hashes(struct node *node)
{
    uint32_t count = 0;
    const void *entry;
    struct writer out;

    each_list (id, list)
        count += list->digest ? replicated_rows(node, id, NULL) : 0;
    if (count == 0)
        return SLICE_NONE;
    out = effects_writer(node->fx, sizeof(uint64_t) * count);
    each_list (id, list)
        for (uint32_t i = 0; list->digest && (entry = list->at(node, i)); i++)
            write_u64(&out, list_hash(node, id, entry));
    qsort(out.data, count, sizeof(uint64_t), replicated_order);
    return writer_done(&out);
}

static bool replicated_is_listed(struct slice hashes, uint64_t hash)
{
    uint32_t at, count = (uint32_t)(hashes.size / sizeof(hash));

    BISECT(at, count, bytes_load_u64(hashes.data + sizeof(hash) * at) < hash);
    return at < count && bytes_load_u64(hashes.data + sizeof(hash) * at) == hash;
}

void node_replicated_compare(struct node *node, uint64_t peer, struct slice hashes)
{
    bool is_other_cell =
        node->phase == NODE_OPEN && node->place && !place_is_listed(node->place, peer);
    const void *entry;

    each_list (id, list) {
        if (list->compares_itself || (!list->digest && !is_other_cell))
            continue;
        for (uint32_t i = 0; (entry = list->at(node, i)); i++)
            if (!replicated_is_listed(hashes, list_hash(node, id, entry)))
                node_replicated_send(node, id, peer, entry);
    }
}

static void replicated_linked(struct node *node, struct node_link *link)
{
    const void *entry;

    if (link->is_bulk && link->id & LINK_INBOUND)
        return;
    each_list (id, list)
        for (uint32_t i = 0; !list->compares_itself && !list->digest && (entry = list->at(node, i));
             i++)
            replicated_send_over(node, link, id, entry);
}

const struct node_subsystem node_replicated_subsystem = {.state_size =
                                                             sizeof(struct node_replicated),
                                                         .close = replicated_close,
                                                         .save = replicated_save,
                                                         .linked = replicated_linked};
