/* node_txn_working_copy.c: the working copies on which scripts run. A working copy is loaded once,
 * and each script continues from the result of the last. It has three values:
 *
 *   base        what the owners had when they were last read; a commit validates it
 *   submitted   the same with the changes of the transaction in flight
 *   current     and with those of the scripts that wait for the next transaction
 *
 * Scripts carry their own clock, so the owners compute the same results. A value expires only when
 * its working copy is opened, and then stays expired.
 *
 * An owner of the key starts from its own replica (node_txn_replica.c). Only an owner has working
 * copies of chunked values: scripts at other peers send each command to the owners. */
#include <stdlib.h>

#include "node_txn_impl.h"

#define COPIES_MAX (TXN_SCRIPT_PARTS_MAX + 2 * TXN_PARTS_MAX) /* a script and two transactions */
#define COPIES_SIZE_MAX (64u << 20)                           /* bytes of all */
#define COPY_AGE_US INSTANT_S(10) /* then it is loaded again, even if unchanged */
#define COPY_WALL_MS 1u           /* a time at which no value has expired */

struct working_copies *node_working_copies_new(struct node *node)
{
    struct working_copies *copies = node_txns(node) ? calloc(1, sizeof(*copies)) : NULL;

    if (!copies)
        return NULL;
    map_init(&copies->map, COPIES_MAX, node->founding.hash_seed);
    list_init(&copies->used);
    list_init(&copies->scripts);
    list_init(&copies->queue);
    list_init(&copies->waiting_to_start);
    copies->last_version = 1;
    node->state.txns->copies = copies;
    return copies;
}

struct working_copies *node_working_copies(struct node *node)
{
    return node->state.txns ? node->state.txns->copies : NULL;
}

/* --- the map of working copies */

static struct slice copy_name(struct node *node, struct slice ns, struct slice key)
{
    struct writer out = effects_writer(node->fx, ns.size + 1 + key.size);

    write_slice(&out, ns);
    write_u8(&out, 0);
    write_slice(&out, key);
    return writer_done(&out);
}

static size_t copy_size(const struct working_copy *copy)
{
    return copy->current ? copy->current->size : 0;
}

/* Must be called whenever `current` changes. */
static void copy_new_version(struct working_copies *copies, struct working_copy *copy)
{
    blob_drop(&copy->replayed_steps);
    blob_drop(&copy->replayed);
    copy->version = ++copies->last_version;
}

/* Sets all three values, taking a reference for each. `value` may be NULL. */
static void copy_set(struct working_copies *copies, struct working_copy *copy, struct blob *value)
{
    struct blob *was[] = {copy->base, copy->submitted, copy->current};

    copies->size -= copy_size(copy);
    copy->base = blob_take(value);
    copy->submitted = blob_take(value);
    copy->current = blob_take(value);
    for (unsigned i = 0; i < 3; i++)
        blob_drop(&was[i]);
    copies->size += copy_size(copy);
    copy_new_version(copies, copy);
    copy->base_version = copy->submitted_version = copy->version;
}

static bool copy_is_used(const struct working_copy *copy)
{
    return copy->pins > 0 || copy->txn != 0 || copy->is_loading;
}

static void copy_delete(struct working_copies *copies, struct working_copy *copy)
{
    copy_set(copies, copy, NULL);
    (void)map_remove(&copies->map, blob_slice(copy->name));
    blob_drop(&copy->name);
    list_remove(&copy->in_used);
    free(copy);
}

void node_working_copies_close(struct node *node)
{
    struct working_copies *copies = node_working_copies(node);

    while (!list_is_empty(&copies->scripts))
        node_script_free(list_entry(copies->scripts.next, struct txn_script, in_all));
    while (!list_is_empty(&copies->used))
        copy_delete(copies, list_entry(copies->used.next, struct working_copy, in_used));
    map_close(&copies->map);
    free(copies);
}

/* Evicts the least recently used working copies until there is space for another. */
static void copies_evict(struct working_copies *copies)
{
    for (uint32_t left = copies->map.count;
         left > 0 && (copies->map.count >= COPIES_MAX || copies->size >= COPIES_SIZE_MAX); left--) {
        struct working_copy *copy =
            list_entry(list_pop_front(&copies->used), struct working_copy, in_used);

        list_push_back(&copies->used, &copy->in_used); /* so the next search starts after it */
        if (!copy_is_used(copy))
            copy_delete(copies, copy);
    }
}

struct working_copy *node_copy_find(struct node *node, struct slice ns, struct slice key)
{
    struct working_copies *copies = node->state.txns ? node->state.txns->copies : NULL;

    return copies ? map_get(&copies->map, copy_name(node, ns, key)) : NULL;
}

/* Returns the working copy of a key, or a new empty one. NULL: overloaded. */
static struct working_copy *copy_get(struct node *node, struct working_copies *copies,
                                     const struct txn_part *part)
{
    struct slice name = copy_name(node, part->ns, part->key);
    struct working_copy *copy = map_get(&copies->map, name);

    if (!copy) {
        copies_evict(copies);
        copy = calloc(1, sizeof(*copy));
        if (!copy)
            return NULL;
        copy->name = blob_copy(name);
        copy->ns_size = part->ns.size;
        list_init(&copy->waiting);
        list_init(&copy->in_used);
        if (!copy->name || map_put(&copies->map, name, copy) != STATUS_OK) {
            blob_drop(&copy->name);
            free(copy);
            return NULL;
        }
    }
    list_remove(&copy->in_used);
    list_push_back(&copies->used, &copy->in_used);
    return copy;
}

struct txn_part node_copy_part(const struct working_copy *copy)
{
    struct slice name = blob_slice(copy->name);

    return (struct txn_part){
        .ns = slice_of(name.data, copy->ns_size),
        .key = slice_of(name.data + copy->ns_size + 1, name.size - copy->ns_size - 1),
        .type = UPDATE_EDIT};
}

/* --- running steps */

/* Steps, and the value to which they are applied. */
struct copy_work {
    struct blob *value;
    struct slice steps;
};

static enum status copy_run(struct node *node, const struct working_copy *copy,
                            const struct copy_work *work, struct buffer *answers,
                            struct blob **updated)
{
    SCRATCH struct crdt_object object;
    struct value_call call = node_value_call(node, COPY_WALL_MS);
    struct txn_part part = node_copy_part(copy);
    struct dot dot = {CRDT_SHOWN_ACTOR, 0};
    enum status status;

    if (crdt_object_decode(blob_slice(work->value), &object) != STATUS_OK)
        return STATUS_CORRUPT;
    dot.stamp = crdt_object_stamp_max(&object) + 1;
    call.steps = work->steps;
    call.default_expiry = node_value_expiry(node, part.ns, node_wall_ms(node));
    call.chunks = node_replica_chunks(node, &part);
    status = node_value_apply(node, &object, &dot, &call, answers);
    if (status == STATUS_COLD)
        node_replica_prefetch(call.chunks);
    if (status != STATUS_OK || !updated)
        return status;
    *updated = node_object_blob(&object);
    return (*updated)->size > VALUE_COPY_MAX ? STATUS_TOO_LARGE : STATUS_OK;
}

enum status node_copy_run(struct node *node, const struct working_copy *copy, struct slice steps,
                          struct buffer *answers, struct blob **updated)
{
    return copy_run(node, copy, &(struct copy_work){copy->current, steps}, answers, updated);
}

static struct slice copy_join(struct node *node, struct slice first, struct slice second)
{
    struct writer out = effects_writer(node->fx, first.size + second.size);

    write_slice(&out, first);
    write_slice(&out, second);
    return writer_done(&out);
}

/* A query consists of a clock, the script's earlier writes, the new command and a rollback.
 * Returns the earlier writes, and the size of the first step in `clock`. */
static struct slice copy_earlier_steps(struct slice steps, size_t *clock)
{
    struct reader in = reader_over(steps);
    size_t last = 0, before = 0;

    *clock = edit_take(&in).kind == EDIT_CLOCK ? in.at : 0;
    while (reader_left(&in) > 0) {
        before = last;
        last = in.at;
        (void)edit_take(&in);
    }
    return before > *clock ? slice_of(steps.data + *clock, before - *clock) : SLICE_NONE;
}

/* Applies the writes that a script has added since its last query. */
static enum status copy_replay(struct node *node, struct working_copy *copy, struct slice clock,
                               struct slice writes)
{
    bool is_known =
        copy->replayed_steps && slice_has_prefix(writes, blob_slice(copy->replayed_steps));
    struct slice rest = slice_of(writes.data + (is_known ? copy->replayed_steps->size : 0),
                                 writes.size - (is_known ? copy->replayed_steps->size : 0));
    struct copy_work work = {is_known ? copy->replayed : copy->current,
                             copy_join(node, clock, rest)};
    struct blob *updated = NULL;
    buffer_auto answers = {0};
    enum status status = STATUS_NOT_MODIFIED;

    if (is_known && rest.size == 0)
        return STATUS_OK;
    buffer_init(&answers, VALUE_SIZE_MAX);
    status = copy_run(node, copy, &work, &answers, &updated);
    if (status == STATUS_NOT_MODIFIED)
        updated = blob_take(work.value);
    else if (status != STATUS_OK) {
        blob_drop(&updated);
        return status;
    }
    blob_drop(&copy->replayed_steps);
    blob_drop(&copy->replayed);
    copy->replayed_steps = blob_copy(writes);
    copy->replayed = updated;
    return copy->replayed_steps ? STATUS_OK : STATUS_MEMORY;
}

enum status node_copy_query(struct node *node, struct working_copy *copy, struct slice steps,
                            struct buffer *answers)
{
    size_t clock;
    struct slice writes = copy_earlier_steps(steps, &clock), head = slice_of(steps.data, clock);
    struct copy_work work = {copy->current, steps};
    enum status status = writes.size > 0 ? copy_replay(node, copy, head, writes) : STATUS_OK;

    if (status != STATUS_OK)
        return status;
    if (writes.size > 0) {
        work.value = copy->replayed;
        work.steps = copy_join(
            node, head, slice_of(writes.data + writes.size, steps.size - clock - writes.size));
    }
    return copy_run(node, copy, &work, answers, NULL);
}

/* --- loading and validating */

void node_copy_load(struct node *node, struct working_copy *copy, struct slice response,
                    uint64_t revision)
{
    SCRATCH struct crdt_object object;
    struct value_call call = node_value_call(node, COPY_WALL_MS);
    struct dot dot = {CRDT_SHOWN_ACTOR, revision > 0 ? revision : 1};
    struct txn_part part = node_copy_part(copy);
    struct blob *value = NULL;
    struct txn_replica replica;

    if (node->value_type->import(&object, &dot, &call, part.key, response))
        value = node_object_blob(&object);
    if (!value && node_replica_snapshot(node, &part, &replica) && replica.has_chunks &&
        replica.revision == revision)
        value = blob_take(replica.value);
    copy_set(node->state.txns->copies, copy, value);
    copy->revision = revision;
    copy->read = node->now;
    copy->is_large = !value;
    copy->is_unconfirmed = false;
    blob_drop(&value);
}

void node_copy_reload(struct node *node, struct working_copy *copy, struct slice response)
{
    struct reader in = reader_over(response);
    bool is_stopped = false;
    uint64_t revision;

    while (reader_left(&in) > 0 && !is_stopped)
        is_stopped = edit_take_answer(&in).kind == ANSWER_STOP;
    revision = reader_left(&in) == 8 ? read_u64(&in) : REVISION_UNKNOWN;
    node_copy_load(node, copy, response, revision == REVISION_UNKNOWN ? 1 : revision);
    copy->revision = revision;
}

/* Empties a working copy whose value has expired. */
static void copy_expire(struct node *node, struct working_copy *copy)
{
    struct working_copies *copies = node->state.txns->copies;
    SCRATCH struct crdt_object object;
    struct blob *nothing;

    if (copy->txn != 0 || copy->current != copy->base || copy_size(copy) == 0)
        return; /* a key with uncommitted changes does not expire */
    if (crdt_object_decode(blob_slice(copy->current), &object) != STATUS_OK ||
        object.value_count == 0 || object.values[0].expires == 0 ||
        !crdt_object_is_dead(&object, node_wall_ms(node)))
        return;
    nothing = blob_new(0);
    copy_set(copies, copy, nothing);
    blob_drop(&nothing);
}

/* Starts from the local replica, unless the owners have reported a later revision. A locked one is
 * probably about to change, so it is used only for a value that is too large to be fetched. */
static void copy_from_replica(struct node *node, struct working_copy *copy)
{
    struct txn_part part = node_copy_part(copy);
    struct txn_replica replica;

    if (!node_replica_snapshot(node, &part, &replica) || replica.revision < copy->revision ||
        !(replica.is_stable || (replica.has_chunks && copy->is_large)))
        return;
    copy_set(node->state.txns->copies, copy, replica.value);
    copy->revision = replica.revision;
    copy->read = node->now;
    copy->is_large = false;
    copy->is_unconfirmed = true;
}

struct working_copy *node_copy_open(struct node *node, const struct txn_part *part,
                                    enum status *error)
{
    struct working_copies *copies = node_working_copies(node);
    struct working_copy *copy = copies ? copy_get(node, copies, part) : NULL;
    struct node_txn *txn;
    struct txn_part load;
    buffer_auto steps = {0};
    struct writer out;

    *error = STATUS_OVERLOAD;
    if (!copy || copy->is_loading)
        return copy;
    if (!copy_is_used(copy) && node->now - copy->read > COPY_AGE_US) {
        copy_set(copies, copy, NULL);
        copy->is_large = false;
    }
    if (!copy->current && !copy_is_used(copy))
        copy_from_replica(node, copy);
    if (copy->current || copy->is_large) {
        copy_expire(node, copy);
        return copy;
    }
    load = node_copy_part(copy);
    buffer_init(&steps, VALUE_SIZE_MAX);
    if (!node->value_type->put_export(&steps, load.key))
        return NULL;
    load.then = buffer_slice(&steps);
    out = effects_writer(node->fx, txn_part_size(&load));
    txn_part_put(&out, &load);
    copy->is_loading = true;
    txn = node_txn_new(node, writer_done(&out), error);
    if (txn) {
        txn->purpose = FOR_LOAD;
        node_txn_start_read(node, txn);
        *error = copy->load_status != STATUS_OK ? copy->load_status : STATUS_OVERLOAD;
    } else {
        copy->is_loading = false;
    }
    return copy->is_loading || copy->current || copy->is_large ? copy : NULL;
}

struct working_copy *node_txn_copy(struct node *node, const struct node_txn *txn, uint32_t i)
{
    struct working_copy *copy = node_copy_find(node, txn->keys[i].part.ns, txn->keys[i].part.key);

    ensure(copy); /* it is not evicted while a transaction uses it */
    return copy;
}

struct slice node_copy_lock_steps(struct node *node, const struct node_txn *txn, uint32_t i)
{
    const struct working_copy *copy = node_txn_copy(node, txn, i);
    struct slice then = txn->keys[i].part.then;
    struct slice key = node_copy_part(copy).key;
    struct edit_step is_same = {.kind = EDIT_IF_REVISION, .number = -1}; /* matches no value */
    struct edit_step exists = {.kind = EDIT_IF_EXISTS, .flags = EDIT_NX};
    SCRATCH struct crdt_object object;
    uint8_t buffer[2 * EDIT_STEP_SIZE];
    struct writer out = writer_over(buffer, sizeof(buffer));
    buffer_auto steps = {0};

    if (copy->revision != REVISION_UNKNOWN)
        is_same.number = (int64_t)(copy->revision > 1 ? copy->revision : 0);
    if (crdt_object_decode(blob_slice(copy->base), &object) == STATUS_OK &&
        !crdt_object_is_dead(&object, COPY_WALL_MS))
        exists.flags = 0;
    edit_put(&out, &is_same);
    edit_put(&out, &exists);
    buffer_init(&steps, 2 * VALUE_SIZE_MAX);
    if (!node->value_type->put_export(&steps, key) || !buffer_append(&steps, buffer, out.size) ||
        (then.size > 0 && !buffer_append(&steps, then.data, then.size)))
        steps.size = 0; /* the key is then not locked */
    return effects_copy(node->fx, buffer_slice(&steps));
}

/* --- committing and reverting */

void node_copy_write(struct node *node, struct working_copy *copy, struct blob *value)
{
    struct working_copies *copies = node->state.txns->copies;
    struct blob *was = copy->current;

    copies->size -= copy_size(copy);
    copy->current = blob_take(value);
    blob_drop(&was);
    copies->size += copy_size(copy);
    copy_new_version(copies, copy);
}

void node_copy_submit(struct working_copy *copy, uint64_t txn)
{
    blob_drop(&copy->submitted);
    copy->submitted = blob_take(copy->current);
    copy->submitted_version = copy->version;
    copy->txn = txn;
}

void node_copy_committed(struct working_copy *copy, uint64_t revision)
{
    if (copy->base != copy->submitted)
        copy->revision = revision;
    blob_drop(&copy->base);
    copy->base = blob_take(copy->submitted);
    copy->base_version = copy->submitted_version;
    copy->is_unconfirmed = false;
}

void node_copy_rechunk(struct node *node, struct working_copy *copy)
{
    struct txn_part part = node_copy_part(copy);
    uint64_t version = copy->version, base_version = copy->base_version;
    struct txn_replica replica;
    buffer_auto answers = {0};
    struct blob *now;

    if (!node_replica_snapshot(node, &part, &replica) || !replica.has_chunks ||
        replica.revision != copy->revision)
        return;
    now = blob_take(replica.value);
    buffer_init(&answers, VALUE_SIZE_MAX);
    for (const struct script_part *own = copy->parts; own && now; own = own->next) {
        struct blob *updated = NULL;

        answers.size = 0;
        if (copy_run(node, copy, &(struct copy_work){now, own->steps}, &answers, &updated) !=
            STATUS_OK)
            blob_drop(&updated);
        blob_drop(&now);
        now = updated;
    }
    if (!now)
        return;
    copy_set(node->state.txns->copies, copy, replica.value);
    node_copy_write(node, copy, now);
    copy->version = version; /* only the layout has changed, not the contents */
    copy->base_version = copy->submitted_version = base_version;
    blob_drop(&now);
}

void node_copy_revert_to_submitted(struct node *node, struct working_copy *copy)
{
    node_copy_write(node, copy, copy->submitted);
    copy->version = copy->submitted_version;
}

void node_copy_revert(struct node *node, struct working_copy *copy)
{
    blob_drop(&copy->submitted);
    copy->submitted = blob_take(copy->base);
    copy->submitted_version = copy->base_version;
    node_copy_revert_to_submitted(node, copy);
}

void node_copy_invalidate(struct node *node, struct working_copy *copy)
{
    copy_set(node->state.txns->copies, copy, NULL);
    copy->revision = REVISION_UNKNOWN;
}

void node_copy_evict(struct node *node, struct slice ns, struct slice key)
{
    struct working_copy *copy = node_copy_find(node, ns, key);

    if (copy && !copy_is_used(copy))
        copy_delete(node->state.txns->copies, copy);
}
