/* node_strong_copy.c: the private copies of keys on which a direct request runs, and how the
 * changed ones become rows of the log. */
#include "node_strong_direct.h"
#include "quota/node_quota.h"

#define READ_SIZE_MAX (16u << 20)   /* bytes of the rows of one request */
#define WRITE_SIZE_MAX (128u << 20) /* bytes of all intermediate values */
#define VOID_RUNS_MAX 6u /* they may take an expensive branch, and find only one row each */

/* --- the private copies */

void node_direct_object(const struct direct_value *value, struct crdt_object *object)
{
    crdt_object_clear(object);
    if (!value->exists)
        return;
    object->values[0] = value->value;
    object->entries[0] = (struct crdt_entry){
        .actor = CRDT_SHOWN_ACTOR, .seen = value->value.stamp, .value_count = 1};
    object->entry_count = object->value_count = 1;
}

void node_direct_select(struct direct *direct, const struct direct_key *key)
{
    direct->step->op.key = direct->round->op.key = key->name;
    direct->step->hash_prefix = direct->round->hash_prefix = key->hash_prefix;
    direct->round->round.chunks = key->chunks;
}

static void direct_note_events(struct direct *direct, const struct direct_key *key,
                               struct slice events)
{
    struct writer out = buffer_writer(&direct->events, 14 + key->name.size + events.size);

    if (!out.data)
        direct->status = STATUS_UNSUPPORTED;
    write_sized16(&out, key->name);
    write_u64(&out, key->now.exists ? key->now.value.stamp : 1);
    write_sized32(&out, events);
    direct->events.size += out.size;
}

/* Decodes a key's row, and deletes its value if that has expired. */
static void direct_open(struct direct *direct, struct direct_key *key)
{
    struct node *node = direct->node;
    struct crdt_object *object = &node->object_b;
    SCRATCH struct crdt_order order;

    if (crdt_object_decode(key->row, object) != STATUS_OK)
        crdt_object_clear(object);
    if (crdt_order_is_locked(object) || crdt_order_is_before(object)) {
        direct->blocked = key;
        return;
    }
    crdt_order_open(object, &order);
    key->is_loaded = true;
    key->version = order.version;
    key->now = (struct direct_value){object->values[0], object->value_count > 0, false};
    direct->time = direct->time > order.time ? direct->time : order.time;
    direct->time = direct->time > order.closed ? direct->time : order.closed;
    if (!crdt_object_is_dead(object, 0) && crdt_object_is_dead(object, node_wall_ms(node))) {
        node_direct_select(direct, key);
        key->now.value = (struct crdt_value){
            .kind = CRDT_TOMBSTONE,
            .actor = CRDT_SHOWN_ACTOR,
            .stamp = node_together_version(node, direct->log, direct->step, order.version),
            .expires = key->now.value.expires};
        key->now.is_changed = key->has_expired = true;
    }
    key->first = key->now;
}

/* Returns the copy of a key, or NULL after setting direct->status. If the key was not announced and
 * its row must be loaded, the run continues as if the key were absent. Its result is then void, but
 * it finds the other rows to load. Otherwise each of those would cost a run of its own. */
static struct direct_key *direct_key(struct direct *direct, struct slice name, bool is_announced)
{
    struct node *node = direct->node;
    struct direct_key *key = map_get(&direct->keys, name);
    enum status status = STATUS_COLD;

    if (!key && (!store_name_is_sound(name) || store_name_is_element(name))) {
        status = STATUS_BAD;
    } else if (!key && direct->read_size > READ_SIZE_MAX) {
        status = STATUS_UNSUPPORTED;
    } else if (!key) {
        key = effects_alloc(node->fx, sizeof(*key));
        key->name = effects_copy(node->fx, name);
        key->hash_prefix = node_key_prefix(node, direct->task->op.ns, name);
        if (map_put(&direct->keys, name, key) != STATUS_OK) {
            status = STATUS_UNSUPPORTED;
        } else if (node_log_get(node, direct->log, key->hash_prefix, name, &key->row)) {
            direct_open(direct, key);
        } else {
            direct->is_missing = true;
            key->is_loaded = !is_announced && direct->task->retry.waits < VOID_RUNS_MAX;
            direct->is_void |= key->is_loaded;
        }
        direct->read_size += key->row.size;
    }
    if (key && key->is_loaded && status == STATUS_COLD)
        return key;
    if (direct->status == STATUS_OK)
        direct->status = status;
    return NULL;
}

void node_direct_expect(void *context, struct slice name)
{
    struct direct *direct = context;
    enum status before = direct->status;

    (void)direct_key(direct, name, true);
    direct->status = before; /* the key may not be needed after all */
}

static void direct_keep(struct node *node, struct slice steps, struct slice *bytes)
{
    if (bytes->size > 0 && (uintptr_t)bytes->data - (uintptr_t)steps.data < steps.size)
        *bytes = effects_copy(node->fx, *bytes);
}

enum status node_direct_apply(void *context, struct slice name, struct slice steps,
                              struct buffer *out)
{
    struct direct *direct = context;
    struct node *node = direct->node;
    struct direct_key *key = direct->status == STATUS_OK ? direct_key(direct, name, false) : NULL;
    struct crdt_object *object = &node->object_b;
    struct strong_answers answers = {.bytes = *out};
    struct node_task *step = direct->step, *round;
    enum status status;

    if (!key)
        return direct->status;
    node_direct_select(direct, key);
    node_direct_object(&key->now, object);
    step->op.kv.body = steps;
    if ((round = node_strong_round(node, step))) {
        struct slice screened = node_queue_screen(node, round, step, object);

        if (direct->task->op.kv.update == UPDATE_PROGRAM)
            step->op.kv.body = screened;
    }
    step->coord.next.stamp = node_together_version(node, direct->log, step,
                                                   key->version > crdt_object_stamp_max(object)
                                                       ? key->version
                                                       : crdt_object_stamp_max(object));
    status = node_strong_run_steps(node, step, direct->round, object, &answers);
    *out = answers.bytes;
    key->chunks = direct->round->round.chunks;
    if (status == STATUS_OK) {
        if (key->mark != direct->mark)
            key->marked = key->now;
        key->mark = direct->mark;
        key->now = (struct direct_value){object->values[0], true, true};
        direct_keep(node, steps, &key->now.value.body);
        direct_keep(node, steps, &key->now.value.meta);
        direct->write_size += key->now.value.body.size;
    }
    if (step->events.packed && (status == STATUS_OK || status == STATUS_NOT_MODIFIED))
        direct_note_events(direct, key, blob_slice(step->events.packed));
    blob_drop(&step->events.packed);
    if (status == STATUS_COLD) {
        direct->blocked = key;
        direct->status = STATUS_COLD;
    } else if (direct->write_size > WRITE_SIZE_MAX) {
        direct->status = STATUS_UNSUPPORTED;
    }
    return direct->status == STATUS_OK ? status : direct->status;
}

void node_direct_mark(void *context)
{
    struct direct *direct = context;

    direct->mark++;
    direct->marked_events = direct->events.size;
}

void node_direct_undo(void *context)
{
    struct direct *direct = context;
    const struct map_entry *at = NULL;
    void *value;

    while ((at = map_next(&direct->keys, at, NULL, &value))) {
        struct direct_key *key = value;

        if (key->mark == direct->mark)
            key->now = key->marked;
    }
    direct->events.size = direct->marked_events;
}

/* --- committing */

/* Builds the next row of a changed key. Returns OK, or why the change is refused. */
static enum status direct_close(struct direct *direct, struct direct_key *key, uint64_t time,
                                struct log_write *write)
{
    struct node *node = direct->node;
    struct crdt_object *before = &node->object_a, *object = &node->object_b;
    struct node_task *step = direct->step;
    SCRATCH uint8_t meta[META_SIZE_MAX];
    SCRATCH struct crdt_order order;
    enum status status;

    node_direct_select(direct, key);
    node_direct_object(&key->first, before);
    node_direct_object(&key->now, object);
    step->old.size = key->first.exists ? (uint32_t)crdt_object_size(before) : 0;
    step->coord.adds_data = false;
    status = node_strong_admits(node, step, before, object);
    if (status != STATUS_OK)
        return status;
    if (crdt_object_decode(key->row, before) != STATUS_OK)
        crdt_object_clear(before);
    crdt_order_open(before, &order);
    node_chunks_compare(node, direct->round, before, object);
    if (order.version <= 1 && node_strong_collected(node, step) > order.forgotten)
        order.forgotten = node_strong_collected(node, step);
    order.previous = time != 0 && order.revision > 1 ? (struct dot){order.revision, order.time}
                                                     : (struct dot){0};
    order.revision = key->now.value.stamp;
    order.time = time;
    order.closed = 0;
    node_order_date(node, &order);
    crdt_order_close(object, &order, order.revision, meta);
    *write = (struct log_write){.key = key->name,
                                .before = key->row,
                                .row = node_object_blob(object),
                                .writer = direct->task->op.writer,
                                .adds_data = step->coord.adds_data};
    effects_hold_blob(node->fx, write->row);
    direct->round->may_use_reserve = !write->adds_data;
    status =
        node_chunks_detach(node, direct->round, &write->chunks) ? STATUS_OK : STATUS_UNSUPPORTED;
    key->chunks = direct->round->round.chunks;
    return status;
}

enum status node_direct_commit(struct direct *direct, uint32_t *count)
{
    struct node *node = direct->node;
    struct slice ns = direct->task->op.ns;
    struct log_write *writes = effects_alloc(node->fx, direct->keys.count * sizeof(*writes));
    uint64_t time =
        node_history_is_on(node, ns) ? node_history_next_time(node, ns, direct->time) : 0;
    const struct map_entry *at = NULL;
    enum status status = STATUS_OK;
    size_t size = 0;
    void *value;

    while (status == STATUS_OK && (at = map_next(&direct->keys, at, NULL, &value))) {
        struct direct_key *key = value;

        node_direct_select(direct, key);
        node_evict_note_use(node, &direct->step->op);
        if (!key->now.is_changed)
            continue;
        status = direct_close(direct, key, time, &writes[*count]);
        size += node_log_write_size(&writes[(*count)++], node_history_is_on(node, ns));
        if (status == STATUS_OK && size > LOG_CHANGES_SIZE_MAX)
            status = STATUS_UNSUPPORTED;
    }
    for (; status != STATUS_OK && *count > 0; (*count)--)
        if (writes[*count - 1].chunks) {
            node_chunks_free(writes[*count - 1].chunks);
            node_task_end(node, writes[*count - 1].chunks);
        }
    if (*count > 0)
        node_log_put(node, direct->log, writes, *count);
    return status;
}

static uint64_t direct_revision(const struct direct_value *value)
{
    return value->exists && value->value.stamp > 1 ? value->value.stamp : 0;
}

void node_direct_put_used(const struct direct *direct, struct buffer *reply)
{
    const struct value_ops *type = direct->node->value_type;
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&direct->keys, at, NULL, &value));) {
        const struct direct_key *key = value;
        uint64_t expiry = key->first.exists && key->first.value.kind == type->kind
                              ? type->next_expiry(key->first.value.body)
                              : 0;

        if (key->is_loaded && (expiry == 0 || expiry > node_wall_ms(direct->node)))
            type->put_used(reply, &(struct value_used){key->name, direct_revision(&key->first),
                                                       direct_revision(&key->now)});
    }
}

void node_direct_keep_events(struct direct *direct)
{
    struct buffer changes = direct->events;
    const struct map_entry *at = NULL;
    void *value;

    buffer_init(&direct->events, SIZE_MAX);
    while ((at = map_next(&direct->keys, at, NULL, &value))) {
        struct direct_key key = *(struct direct_key *)value;

        key.now = key.first;
        if (key.has_expired)
            direct_note_events(direct, &key, slice_of(&(uint8_t){KEY_EVENT_EXPIRED}, 1));
    }
    if (changes.size > 0 && !buffer_append(&direct->events, changes.data, changes.size))
        ensure_unreachable();
    buffer_close(&changes);
    node_notify_keep(direct->node, direct->task, buffer_slice(&direct->events));
    direct->task->events.revision = direct->task->events.packed != NULL;
}

void node_direct_send_events(struct node *node, struct node_task *task)
{
    struct reader in = reader_over(blob_slice(task->events.packed));
    struct op op = {.ns = task->op.ns};

    while (task->events.revision != 0 && reader_left(&in) > 0) {
        uint64_t revision;

        op.key = read_slice(&in, read_u16(&in));
        revision = read_u64(&in);
        node_notify_send(node, &op, read_slice(&in, read_u32(&in)), revision);
    }
    task->events.revision = 0;
}
