/* node_strong_direct.c: runs a program, a transaction or a barrier at the sequencer of a `together`
 * namespace (docs/internals/log.md#requests).
 *
 * The request runs within one step, on private copies of its keys. If it finishes, the changed
 * copies join one entry of the log. If a key is not available, the copies are discarded, and the
 * request runs again from its start. */
#include <stdlib.h>

#include "node_strong_impl.h"
#include "quota/node_quota.h"

#define READ_SIZE_MAX (16u << 20)   /* bytes of the rows of one request */
#define WRITE_SIZE_MAX (128u << 20) /* bytes of all intermediate values */
#define RUNS_MAX 100u               /* then the request is declined */
#define FULL_TRIES_MAX 4u           /* then even the reserves of the disks are used up */
#define RUNS_PER_WAIT 10u           /* as which a wait for a lock or a chunk counts */

/* The value of a key as clients see it. */
struct direct_value {
    struct crdt_value value;
    bool exists; /* there is a value or a tombstone */
    bool is_changed;
};

struct direct_key {
    struct slice name, row;
    uint64_t hash_prefix;
    uint64_t version; /* of `row`; above its revision if it comes from a `spread` namespace */
    struct direct_value first, marked, now;
    uint32_t mark; /* to which `marked` belongs */
    struct round_chunks *chunks;
    bool is_loaded, has_expired;
};

struct direct {
    struct node *node;
    struct node_log *log;
    struct node_task *task;
    struct node_task *step;     /* stands for the request on one key */
    struct node_task *round;    /* stands for that key's round, and holds its chunks */
    struct map keys;            /* name -> struct direct_key */
    struct direct_key *blocked; /* it needs a round first, or its chunks */
    bool is_missing;            /* a row is being loaded */
    enum status status;         /* why the run cannot finish */
    uint32_t mark;
    struct buffer events; /* n x (key size u16 | key | revision u64 | size u32 | events) */
    size_t marked_events;
    size_t read_size, write_size;
    uint64_t time; /* the changes must be dated after this */
};

/* --- the private copies */

static void value_get(const struct direct_value *value, struct crdt_object *object)
{
    crdt_object_clear(object);
    if (!value->exists)
        return;
    object->values[0] = value->value;
    object->entries[0] = (struct crdt_entry){
        .actor = CRDT_SHOWN_ACTOR, .seen = value->value.stamp, .value_count = 1};
    object->entry_count = object->value_count = 1;
}

/* Makes direct->step and direct->round stand for a key. */
static void direct_select(struct direct *direct, const struct direct_key *key)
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
    write_u16(&out, (uint16_t)key->name.size);
    write_slice(&out, key->name);
    write_u64(&out, key->now.exists ? key->now.value.stamp : 1);
    write_u32(&out, (uint32_t)events.size);
    write_slice(&out, events);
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
        direct_select(direct, key);
        key->now.value = (struct crdt_value){
            .kind = CRDT_TOMBSTONE,
            .actor = CRDT_SHOWN_ACTOR,
            .stamp = node_together_version(node, direct->log, direct->step, order.version),
            .expires = key->now.value.expires};
        key->now.is_changed = key->has_expired = true;
    }
    key->first = key->now;
}

/* Returns the copy of a key, or NULL after setting direct->status. */
static struct direct_key *direct_key(struct direct *direct, struct slice name)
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
        if (map_put(&direct->keys, name, key) != STATUS_OK)
            status = STATUS_UNSUPPORTED;
        else if (node_log_get(node, direct->log, key->hash_prefix, name, &key->row))
            direct_open(direct, key);
        else
            direct->is_missing = true;
        direct->read_size += key->row.size;
    }
    if (key && key->is_loaded && status == STATUS_COLD)
        return key;
    if (direct->status == STATUS_OK)
        direct->status = status;
    return NULL;
}

static void direct_expect(void *context, struct slice name)
{
    struct direct *direct = context;
    enum status before = direct->status;

    (void)direct_key(direct, name);
    direct->status = before; /* the key may not be needed after all */
}

static void direct_keep(struct node *node, struct slice steps, struct slice *bytes)
{
    if (bytes->size > 0 && (uintptr_t)bytes->data - (uintptr_t)steps.data < steps.size)
        *bytes = effects_copy(node->fx, *bytes);
}

static enum status direct_apply(void *context, struct slice name, struct slice steps,
                                struct buffer *out)
{
    struct direct *direct = context;
    struct node *node = direct->node;
    struct direct_key *key = direct->status == STATUS_OK ? direct_key(direct, name) : NULL;
    struct crdt_object *object = &node->object_b;
    struct strong_answers answers = {.bytes = *out};
    struct node_task *step = direct->step, *round;
    enum status status;

    if (!key)
        return direct->status;
    direct_select(direct, key);
    value_get(&key->now, object);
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
    if (step->events && (status == STATUS_OK || status == STATUS_NOT_MODIFIED))
        direct_note_events(direct, key, blob_slice(step->events));
    blob_drop(&step->events);
    if (status == STATUS_COLD) {
        direct->blocked = key;
        direct->status = STATUS_COLD;
    } else if (direct->write_size > WRITE_SIZE_MAX) {
        direct->status = STATUS_UNSUPPORTED;
    }
    return direct->status == STATUS_OK ? status : direct->status;
}

static void direct_mark(void *context)
{
    struct direct *direct = context;

    direct->mark++;
    direct->marked_events = direct->events.size;
}

static void direct_undo(void *context)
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

/* --- transactions */

/* Applies one branch of all parts, and appends the reply of txn.h. Returns the first error. */
static enum status direct_branch(struct direct *direct, bool is_then, bool *holds,
                                 struct buffer *reply)
{
    struct reader in = reader_over(direct->task->op.kv.body);
    enum status first = STATUS_OK;
    struct txn_part part;

    reply->size = 0;
    if (!buffer_append(reply, &(uint8_t){is_then}, 1))
        return STATUS_OVERLOAD;
    while (direct->status == STATUS_OK && txn_part_take(&in, &part)) {
        struct slice steps = is_then ? part.then : part.other;
        size_t start = reply->size + 4;
        enum status status = !buffer_append(reply, &(uint32_t){0}, 4) ? STATUS_TOO_LARGE
                             : steps.size > 0 ? direct_apply(direct, part.key, steps, reply)
                                              : STATUS_OK;
        struct reader answers;

        if (status != STATUS_OK && status != STATUS_NOT_MODIFIED) {
            first = first == STATUS_OK || status == STATUS_TYPE ? status : first;
            continue;
        }
        answers = reader_over(slice_of(reply->data + start, reply->size - start));
        write_u32(&(struct writer){reply->data + start - 4, .capacity = 4}, (uint32_t)answers.size);
        while (reader_left(&answers) > 0)
            *holds &= edit_take_answer(&answers).kind != ANSWER_STOP;
    }
    return direct->status == STATUS_OK ? first : direct->status;
}

/* Has the results of two-phase commit (node_strong_participant.c). */
static enum status direct_transaction(struct direct *direct, struct buffer *reply)
{
    const struct value_ops *type = direct->node->value_type;
    struct reader in = reader_over(direct->task->op.kv.body);
    bool holds = true, only_reads = true;
    struct txn_part part;
    enum status status;

    while (txn_part_take(&in, &part)) {
        if (part.type != UPDATE_EDIT || (part.then.size > 0 && !type->is_valid(part.then)) ||
            (part.other.size > 0 && !type->is_valid(part.other)))
            return STATUS_BAD;
        only_reads &= part.then.size > 0 && part.other.size == 0 && type->is_read_only(part.then);
        direct_expect(direct, part.key);
    }
    status = direct_branch(direct, true, &holds, reply);
    if (holds || status == STATUS_TYPE || direct->status != STATUS_OK)
        return status;
    if (only_reads && status == STATUS_OK) {
        reply->data[0] = false;
        return STATUS_OK;
    }
    direct_undo(direct);
    return direct_branch(direct, false, &holds, reply);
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

    direct_select(direct, key);
    value_get(&key->first, before);
    value_get(&key->now, object);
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
    node_created_fence(object, &order);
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

/* Adds all changes to the log, or none. Sets `count` to their number. */
static enum status direct_commit(struct direct *direct, uint32_t *count)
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

        direct_select(direct, key);
        node_evict_note_use(node, &direct->step->op);
        if (!key->now.is_changed)
            continue;
        status = direct_close(direct, key, time, &writes[*count]);
        size += LOG_ROW_OVERHEAD + key->name.size + blob_slice(writes[(*count)++].row).size;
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

/* Keeps the keyspace events with the task until the commit. Expiries come first. */
static void direct_keep_events(struct direct *direct)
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
    node_notify_keep(direct->node, direct->task,
                     slice_of(direct->events.data, direct->events.size));
    direct->task->events_revision = direct->task->events != NULL;
}

static void direct_send_events(struct node *node, struct node_task *task)
{
    struct reader in = reader_over(blob_slice(task->events));
    struct op op = {.ns = task->op.ns};

    while (task->events_revision != 0 && reader_left(&in) > 0) {
        uint64_t revision;

        op.key = read_slice(&in, read_u16(&in));
        revision = read_u64(&in);
        node_notify_send(node, &op, read_slice(&in, read_u32(&in)), revision);
    }
    task->events_revision = 0;
}

/* Wakes the clients that wait for the changed keys. */
static void direct_wake(struct direct *direct)
{
    struct node *node = direct->node;
    const struct map_entry *at = NULL;
    void *value;

    while (node->strong->rounds.count > 0 && (at = map_next(&direct->keys, at, NULL, &value))) {
        struct direct_key *key = value;
        struct node_task *round;

        direct_select(direct, key);
        if (!key->now.is_changed || !(round = node_strong_round(node, direct->step)))
            continue;
        value_get(&key->now, &node->object_b);
        node_strong_unpark(round);
        node_queue_applied(node, round, &node->object_b, true);
        if (round->round.phase == ROUND_BLOCKED && !list_is_empty(&round->round.waiting))
            node_round_start(node, round);
    }
}

/* --- waiting for a key */

static void direct_unblocked(struct node *node, struct node_task *read,
                             const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, read->parent);

    node_task_end(node, read);
    if (task && task->step == STEP_ROUND)
        node_task_pause_for(node, task, outcome->status == STATUS_OK ? 0 : INSTANT_MS(20));
}

/* An ordinary read waits for a lock, and recovers an abandoned one. */
static void direct_await(struct direct *direct)
{
    struct node *node = direct->node;
    struct node_task *task = direct->task, *read;
    struct direct_key *key = direct->blocked;
    struct op op = {.kind = OP_GET, .consistency = CONSISTENCY_QUORUM, .is_brief = true};

    if (!key || (direct->is_missing && !key->is_loaded)) {
        task->waits++;
        node_log_await_row(node, direct->log, task);
        return;
    }
    task->waits += RUNS_PER_WAIT;
    op.ns = task->op.ns;
    op.key = key->name;
    if (key->is_loaded) {
        direct_select(direct, key);
        node_chunks_prefetch(node, direct->round);
    } else if ((read = node_own_task(node, &op, task->deadline))) {
        node_task_child(read, direct_unblocked, task->id, 0);
        node_task_begin(node, read);
        return;
    }
    node_task_pause(node, task);
}

/* --- the request */

/* Runs the request. COLD: it has to wait. */
static enum status direct_execute(struct direct *direct, struct buffer *reply)
{
    struct node *node = direct->node;
    struct value_keys keys = {direct_apply, direct_expect, direct_mark, direct_undo, direct};
    struct value_call call = node_value_call(node, node_wall_ms(node));
    const struct op *op = &direct->task->op;
    enum status status;

    if (direct->task->waits >= RUNS_MAX || !node_clock_is_known(node))
        return STATUS_UNSUPPORTED;
    if (op->kv.update == UPDATE_DIRECT)
        return direct_transaction(direct, reply);
    call.steps = op->kv.body;
    call.seed = hash_xxh64(op->kv.once.actor, &op->kv.once.stamp, sizeof(op->kv.once.stamp));
    call.default_expiry = node_value_expiry(node, op->ns, call.wall_ms);
    call.clock = &node->script_clock;
    call.script_calls = node->metrics.script_calls;
    status =
        node->value_type->run ? node->value_type->run(&call, &keys, reply) : STATUS_UNSUPPORTED;
    return direct->status == STATUS_OK ? status : direct->status;
}

static void direct_run(struct node *node, struct node_log *log, struct node_task *task)
{
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_EDIT,
                    .kv.once = task->op.kv.once,
                    .ns = task->op.ns};
    struct node_task step = {.kind = TASK_OP, .op = op, .origin = node->self};
    struct node_task round = {.kind = TASK_ROUND, .op = op};
    struct direct direct = {
        .node = node, .log = log, .task = task, .step = &step, .round = &round, .mark = 1};
    struct buffer reply = {.max = ANSWERS_SIZE_MAX};
    const struct map_entry *at = NULL;
    struct log_reply kept = {0};
    uint32_t count = 0;
    void *value;

    step.coord.next.actor = CRDT_SHOWN_ACTOR;
    map_init(&direct.keys, TXN_SCRIPT_PARTS_MAX, node->founding.hash_seed);
    buffer_init(&direct.events, VALUE_SIZE_MAX);
    kept.status = direct_execute(&direct, &reply);
    if (kept.status == STATUS_OK)
        kept.status = direct_commit(&direct, &count);
    if (kept.status == STATUS_OK) {
        kept.bytes = slice_of(reply.data, reply.size);
        node_task_answer(task, kept.bytes, 1);
        if (node_notify_classes(node, op.ns))
            direct_keep_events(&direct);
    }
    if (kept.status == STATUS_COLD) {
        direct_await(&direct);
    } else {
        /* Even a refusal is kept if a duplicate could succeed later. */
        if (count > 0 || node_strong_may_be_duplicated(task)) {
            node_log_keep_reply(node, log, op.kv.once, &kept);
            task->coord.is_sent = true;
        }
        task->coord.verdict = kept.status;
        node_log_await_commit(node, log, task);
        if (count > 0)
            direct_wake(&direct);
    }
    while ((at = map_next(&direct.keys, at, NULL, &value))) {
        direct_select(&direct, value);
        node_chunks_free(&round);
    }
    map_close(&direct.keys);
    buffer_close(&direct.events);
    buffer_close(&reply);
}

void node_direct_begin(struct node *node, struct node_task *task)
{
    struct node_log *log = NULL;
    enum status status = STATUS_OVERLOAD;
    enum log_request request;
    struct log_reply reply;

    if (!node_space_is_together(node, task->op.ns))
        status = task->kind == TASK_OP ? STATUS_LAYOUT : STATUS_UNSUPPORTED;
    else if (node_strong_state(node) && (log = node_log_of(node, task->op.ns)))
        status = node_log_admit(node, log, task);
    if (status != STATUS_OK && status != STATUS_COLD) {
        node_task_fail(node, task, status);
        return;
    }
    node_task_go(task, STEP_ROUND);
    if (status == STATUS_COLD)
        return;
    blob_drop(&task->object);
    task->coord.verdict = STATUS_OK;
    task->coord.dot.stamp = 1;
    if (task->op.kv.update == UPDATE_BARRIER && task->op.kv.body.size > 0) {
        node_log_names(node, log, task);
        return;
    }
    if (task->op.kv.update == UPDATE_BARRIER) {
        if (slice_equal(task->op.key, slice_text(LOG_PAUSE_KEY)))
            node_log_pause(node, log);
        task->coord.dot.stamp = node_log_keys(log);
        node_log_await_install(node, log, task,
                               task->op.kv.closes > HISTORY_ANY_TIME ? task->op.kv.closes : 0);
        return;
    }
    request = node_log_find_reply(node, log, &task->op, &reply);
    if (request == LOG_REQUEST_ANSWERED) {
        task->coord.verdict = reply.status;
        node_task_answer(task, reply.bytes, 1);
    } else if (node_strong_is_new(node, task, reply.forgotten)) {
        direct_run(node, log, task);
        return;
    }
    node_log_await_commit(node, log, task);
}

void node_direct_logged(struct node *node, struct node_task *task,
                        const struct node_outcome *outcome)
{
    if (outcome->status == STATUS_OK) {
        direct_send_events(node, task);
        node_strong_reply_to(node, task, outcome);
        return;
    }
    node_notify_round(node, task, KEY_EVENT_LOST);
    if (outcome->status == STATUS_COLD)
        node_direct_begin(node, task);
    else if (outcome->status == STATUS_UNREACHABLE ||
             (outcome->status == STATUS_NO_SPACE &&
              (task->op.kv.update == UPDATE_BARRIER || task->pauses >= FULL_TRIES_MAX)))
        node_task_fail(node, task, outcome->status);
    else
        node_task_pause(node, task);
}
