/* node_strong_copy.c: the working copies of keys on which a direct request runs. A collection is
 * not copied. It is changed in place, and rolled back unless the request commits. */
#include "node_strong_direct.h"
#include "quota/node_quota.h"

#define OPEN_WORK 200u    /* units (script.h) of the time slice that a key costs */
#define BYTES_PER_WORK 8u /* of a command, which is copied several times */
#define CHUNKS_AHEAD 16u  /* that a request may create while earlier ones are being stored */
#define WRITE_SIZE_MAX (128u << 20) /* bytes of all intermediate values */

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

/* Copies a key's value, and deletes it if it has expired. */
static void direct_open(struct direct *direct, struct direct_key *key)
{
    struct node *node = direct->node;
    const struct log_key *current = key->key;
    const struct crdt_value *value = &current->now.value;

    key->hash_prefix = current->hash_prefix;
    if (current->needs_round) {
        direct->blocked = key;
        return;
    }
    key->is_loaded = true;
    key->now = (struct direct_value){*value, current->now.exists, false};
    direct->time = direct->time > current->now.time ? direct->time : current->now.time;
    direct->time = direct->time > current->closed ? direct->time : current->closed;
    if (value->kind != CRDT_TOMBSTONE && value->expires != 0 &&
        value->expires <= direct->call.wall_ms) {
        node_direct_select(direct, key);
        key->now.value = (struct crdt_value){
            .kind = CRDT_TOMBSTONE,
            .actor = CRDT_SHOWN_ACTOR,
            .stamp = node_together_version(node, direct->log, direct->step, current->version),
            .expires = value->expires};
        key->now.is_changed = key->has_expired = true;
    }
    key->first = key->now;
}

static struct value_open **direct_open_value(struct direct_key *key)
{
    return key->key ? &key->key->now.open : &key->open;
}

/* Opens a key, or starts to load its row. If the key was not announced, the run continues as if it
 * were absent. Its result is then void, but it finds the other rows to load. Otherwise each of
 * those would cost a run of its own. */
static void direct_load(struct direct *direct, struct direct_key *key, bool is_announced)
{
    direct->suspension.work += OPEN_WORK;
    if ((key->key = node_log_open(direct->node, direct->log, key->name))) {
        direct_open(direct, key);
        return;
    }
    key->hash_prefix = node_key_prefix(direct->node, direct->task->op.ns, key->name);
    key->is_loaded = !is_announced && !node_direct_is_long(direct);
    direct->is_missing = true;
    direct->is_void |= key->is_loaded;
}

/* Returns the copy of a key, or NULL after setting direct->status. */
static struct direct_key *direct_key(struct direct *direct, struct slice name, bool is_announced)
{
    struct node *node = direct->node;
    struct direct_key *key = map_get(&direct->keys, name);
    enum status status = STATUS_COLD;

    if (!key && (!store_name_is_sound(name) || store_name_is_element(name))) {
        status = STATUS_BAD;
    } else if (!key) {
        key = effects_alloc(node->fx, sizeof(*key));
        key->name = effects_copy(node->fx, name);
        if (direct->keys.count >= direct->keys_max ||
            map_put(&direct->keys, name, key) != STATUS_OK)
            status = STATUS_UNSUPPORTED;
        else
            direct_load(direct, key, is_announced);
    } else if (!key->key && direct->has_paused) {
        direct_load(direct, key, is_announced);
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
    const void *savepoint;
    enum status status;
    uint32_t loaded;
    uint64_t floor;

    if (!key)
        return direct->status;
    node_direct_select(direct, key);
    node_direct_object(&key->now, object);
    step->op.kv.body = steps;
    direct->suspension.work += steps.size / BYTES_PER_WORK;
    if ((round = node_strong_round(node, step))) {
        struct slice screened = node_queue_screen(node, round, step, object);

        if (direct->task->op.kv.update == UPDATE_PROGRAM)
            step->op.kv.body = screened;
    }
    floor = key->key && key->key->version > key->now.value.stamp ? key->key->version
                                                                 : key->now.value.stamp;
    step->coord.next.stamp = node_together_version(node, direct->log, step, floor);
    answers.open = direct_open_value(key);
    savepoint = node->value_type->savepoint(*answers.open);
    loaded = node_chunks_loaded(direct->round);
    status = node_strong_run_steps(node, step, direct->round, object, &answers);
    *out = answers.bytes;
    key->chunks = direct->round->round.chunks;
    if (status == STATUS_OK) {
        if (key->mark != direct->mark) {
            key->marked = key->now;
            key->savepoint = savepoint;
            key->next_changed = direct->changed;
            direct->changed = key;
        }
        key->mark = direct->mark;
        if (object->values[0].body.data != key->now.value.body.data)
            direct->write_size += object->values[0].body.size;
        key->now = (struct direct_value){object->values[0], true, true};
        direct_keep(node, steps, &key->now.value.body);
        direct_keep(node, steps, &key->now.value.meta);
    } else {
        node->value_type->rollback(*answers.open, savepoint);
    }
    if (step->events.packed && (status == STATUS_OK || status == STATUS_NOT_MODIFIED))
        direct_note_events(direct, key, blob_slice(step->events.packed));
    blob_drop(&step->events.packed);
    /* A step that succeeds is no progress, because a composed command repeats its first ones. */
    if (direct->lacking_since == 0 || node_chunks_loaded(direct->round) > loaded)
        direct->lacking_since = status == STATUS_COLD ? node->now : 0;
    if (status == STATUS_COLD) {
        direct->lacking = key;
        direct->status = STATUS_COLD;
    } else if (direct->write_size > WRITE_SIZE_MAX) {
        direct->status = STATUS_UNSUPPORTED;
    }
    return direct->status == STATUS_OK ? status : direct->status;
}

enum status node_direct_store(void *context, struct slice name, struct slice bytes,
                              uint8_t chunk[CHUNK_NAME_SIZE])
{
    struct direct *direct = context;
    struct node *node = direct->node;
    struct op op = {.ns = direct->task->op.ns, .key = name};
    struct node_task *holder = list_is_empty(&direct->holders)
                                   ? NULL
                                   : list_entry(direct->holders.prev, struct node_task, in_load);

    if (direct->status != STATUS_OK || direct->is_void)
        return direct->status == STATUS_OK ? STATUS_COLD : direct->status;
    if (!holder || !slice_equal(holder->op.key, name)) {
        if (!(holder = node_task_for(node, TASK_ROUND, &op)))
            return direct->status = STATUS_OVERLOAD;
        holder->hash_prefix = node_key_prefix(node, op.ns, name);
        list_push_back(&direct->holders, &holder->in_load);
    }
    direct->status = node_chunks_backlog(holder, bytes.size > 0 ? CHUNKS_AHEAD : 0);
    direct->is_storing = direct->status == STATUS_COLD;
    crdt_object_clear(&node->object_a);
    if (direct->status == STATUS_OK)
        direct->status = node_quota_admits(node, holder, &node->object_a, 0, bytes.size);
    if (direct->status == STATUS_OK && bytes.size > 0) {
        struct chunk_store *chunks = node_chunks_store(node, holder);

        chunks->write(chunks->context, bytes, chunk);
    }
    return direct->status;
}

void node_direct_mark(void *context)
{
    struct direct *direct = context;

    direct->mark++;
    direct->changed = NULL;
    direct->marked_events = direct->events.size;
}

void node_direct_undo(void *context)
{
    struct direct *direct = context;

    for (struct direct_key *key = direct->changed; key; key = key->next_changed) {
        key->now = key->marked;
        direct->node->value_type->rollback(*direct_open_value(key), key->savepoint);
    }
    direct->events.size = direct->marked_events;
}

/* --- committing */

/* Returns OK, or why the change of a key is refused. */
static enum status direct_admit(struct direct *direct, const struct direct_key *key)
{
    struct node *node = direct->node;
    struct crdt_object *before = &node->object_a, *object = &node->object_b;

    node_direct_object(&key->first, before);
    node_direct_object(&key->now, object);
    list_each (struct node_task, holder, &direct->holders, in_load)
        if (slice_equal(holder->op.key, key->name))
            before = object; /* its growth was admitted chunk by chunk */
    direct->step->old.size = key->first.exists ? (uint32_t)crdt_object_size(before) : 0;
    return node_strong_admits(node, direct->step, before, object);
}

enum status node_direct_prepare(struct direct *direct, struct log_commit *commit)
{
    struct node *node = direct->node;
    struct slice ns = direct->task->op.ns;
    struct log_update *updates = effects_alloc(node->fx, direct->keys.count * sizeof(*updates));
    const struct map_entry *at = NULL;
    enum status status = STATUS_OK;
    void *value;

    direct->step->coord.adds_data = false;
    while (status == STATUS_OK && (at = map_next(&direct->keys, at, NULL, &value))) {
        struct direct_key *key = value;

        node_direct_select(direct, key);
        node_evict_note_use(node, &direct->step->op);
        if (!key->now.is_changed)
            continue;
        status = direct_admit(direct, key);
        updates[commit->count++] = (struct log_update){key->key, &key->now.value};
    }
    commit->updates = updates;
    commit->adds_data = direct->step->coord.adds_data;
    if (commit->count > 0 && node_history_is_on(node, ns))
        commit->time = node_history_next_time(node, ns, direct->time);
    return status;
}

void node_direct_trim(struct direct *direct)
{
    const struct map_entry *at;
    void *value;

    while ((at = map_next(&direct->keys, direct->kept, NULL, &value))) {
        struct direct_key *key = value;

        if (!key->is_loaded || key->now.is_changed) {
            direct->kept = at;
            continue;
        }
        node_direct_select(direct, key);
        node_evict_note_use(direct->node, &direct->step->op);
        node_chunks_free(direct->round);
        node_log_release(direct->node, direct->log, key->key);
        (void)map_remove(&direct->keys, key->name);
    }
}

void node_direct_release(struct direct *direct)
{
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&direct->keys, at, NULL, &value));)
        if (((struct direct_key *)value)->key)
            node_log_release(direct->node, direct->log, ((struct direct_key *)value)->key);
}

void node_direct_close(struct direct *direct)
{
    const struct map_entry *at = NULL;
    void *value;

    while ((at = map_next(&direct->keys, at, NULL, &value))) {
        struct direct_key *key = value;

        node_direct_select(direct, key);
        node_chunks_free(direct->round);
        direct->node->value_type->close(key->open);
    }
    direct->node->value_type->abandon(&direct->suspension);
    map_close(&direct->keys);
    buffer_close(&direct->reply);
    buffer_close(&direct->events);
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

        if (key->is_loaded && (expiry == 0 || expiry > direct->call.wall_ms))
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
