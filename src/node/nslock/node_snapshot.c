/* node_snapshot.c: lists or counts the keys that a strong namespace has at one instant
 * (docs/internals/namespace-lock.md#snapshots). Writers are paused only while the keys that changed
 * during the walk are read again.
 *
 *   walk all keys --> poll --no key is in doubt--> reply
 *                      ^  '--> pause writers, read the keys that are in doubt --.
 *                      '--------------------------------------------------------'
 *
 * A key is in doubt if a member has logged it, or if the listing could not settle its state. */
#include <stdlib.h>

#include "node_nslock_impl.h"

#define WALK_BYTES_MAX (512u << 20) /* 10 bytes for each counted key, or 18 if it expires */
#define WALK_EXPIRES 0x8000u        /* in the size of a name: an expiry follows the name */
#define DOUBTS_MAX 200000u          /* keys */
#define DOUBT_READS_MAX 256u        /* in flight */
#define PAUSED_MAX_US INSTANT_S(5)

/* A key whose state in the walk does not count. */
struct snapshot_doubt {
    uint64_t gone; /* when it expires, by its last read; UINT64_MAX: never; 0: it does not exist */
    bool is_queued;
};

struct nslock_snapshot {
    struct buffer walk;  /* n x (size u16 | name | expiry u64 if WALK_EXPIRES) */
    struct buffer after; /* the last key of the walk */
    uint32_t walked;     /* keys in it */
    bool is_walked;
    struct map doubts;           /* name -> struct snapshot_doubt, owned */
    struct buffer queued;        /* n x (size u16 | key): to be read after the next poll */
    struct buffer reading;       /* the same: being read */
    size_t read_at;              /* the next key in `reading` */
    uint32_t open;               /* children in flight */
    struct node_barrier barrier; /* before each poll, so that members have logged all changes */
    bool is_polled;              /* a poll has begun since the last child finished */
    uint64_t wall_ms; /* when it or its barrier began, which is the instant of the snapshot */
    instant paused_at;
    enum status status; /* the first error */
};

struct nslock_snapshot *node_snapshot_new(struct node *node)
{
    struct nslock_snapshot *snapshot = calloc(1, sizeof(*snapshot));

    if (!snapshot)
        return NULL;
    buffer_init(&snapshot->walk, WALK_BYTES_MAX);
    buffer_init(&snapshot->after, KEY_SIZE_MAX);
    buffer_init(&snapshot->queued, WALK_BYTES_MAX);
    buffer_init(&snapshot->reading, WALK_BYTES_MAX);
    map_init(&snapshot->doubts, DOUBTS_MAX, node->founding.hash_seed);
    return snapshot;
}

void node_snapshot_free(struct nslock_snapshot *snapshot)
{
    const struct map_entry *at = NULL;
    void *doubt;

    if (!snapshot)
        return;
    while ((at = map_next(&snapshot->doubts, at, NULL, &doubt)))
        free(doubt);
    map_close(&snapshot->doubts);
    buffer_close(&snapshot->walk);
    buffer_close(&snapshot->after);
    buffer_close(&snapshot->queued);
    buffer_close(&snapshot->reading);
    free(snapshot);
}

/* Returns the name under which a key is remembered: the key, or for a count its keyed hash. */
static struct slice snapshot_name(const struct node *node, const struct nslock_holder *holder,
                                  struct slice key, struct hash16 *hash)
{
    if (!holder->op.list.is_count)
        return key;
    *hash = hash_sip128(node->founding.hash_seed, key.data, key.size);
    return slice_of(hash->bytes, 8);
}

static void snapshot_append(struct nslock_snapshot *snapshot, struct buffer *buffer,
                            struct slice name, uint64_t expires)
{
    size_t size = 2 + name.size + (expires ? 8 : 0);
    uint8_t *at = buffer_reserve(buffer, size);
    struct writer out;

    if (!at) {
        snapshot->status = STATUS_OVERLOAD;
        return;
    }
    out = writer_over(at, size);
    write_u16(&out, (uint16_t)(name.size | (expires ? WALK_EXPIRES : 0)));
    write_slice(&out, name);
    if (expires)
        write_u64(&out, expires);
    buffer->size += size;
}

/* Queues a key to be read again. */
static void snapshot_doubt(struct node *node, struct nslock_holder *holder, struct slice key)
{
    struct nslock_snapshot *snapshot = holder->snapshot;
    struct hash16 hash;
    struct slice name = snapshot_name(node, holder, key, &hash);
    struct snapshot_doubt *doubt = map_get(&snapshot->doubts, name);

    if (!doubt && (!(doubt = calloc(1, sizeof(*doubt))) ||
                   map_put(&snapshot->doubts, name, doubt) != STATUS_OK)) {
        free(doubt);
        snapshot->status = STATUS_OVERLOAD;
        return;
    }
    if (!doubt->is_queued)
        snapshot_append(snapshot, &snapshot->queued, key, 0);
    doubt->is_queued = true;
}

void node_snapshot_changed(struct node *node, struct nslock_holder *holder, struct slice keys)
{
    struct reader in = reader_over(keys);

    while (reader_left(&in) > 0 && !holder->is_lost) {
        struct slice key = read_slice(&in, read_u16(&in));

        holder->is_lost = in.is_bad || key.size > KEY_SIZE_MAX || !store_name_is_sound(key);
        if (!holder->is_lost)
            snapshot_doubt(node, holder, key);
    }
}

/* --- children */

void node_snapshot_listed(struct node *node, struct nslock_holder *holder,
                          const struct quorum_output *done)
{
    struct nslock_snapshot *snapshot = holder->snapshot;
    struct hash16 hash;

    array_each (const struct quorum_item, item, done->items, done->item_count) {
        if (item->is_unsettled)
            snapshot_doubt(node, holder, item->key);
        else
            snapshot_append(snapshot, &snapshot->walk,
                            snapshot_name(node, holder, item->key, &hash), item->winner.expires);
        snapshot->walked += !item->is_unsettled;
    }
    snapshot->is_walked = !done->is_truncated || done->item_count == 0;
    snapshot->after.size = 0;
    if (!snapshot->is_walked &&
        !buffer_append(&snapshot->after, done->items[done->item_count - 1].key.data,
                       done->items[done->item_count - 1].key.size))
        snapshot->status = STATUS_OVERLOAD;
    if (!holder->op.list.is_count && snapshot->walked > LIST_SNAPSHOT_MAX)
        snapshot->status = STATUS_TOO_LARGE;
}

/* Returns when the value that a read has found expires, as in struct snapshot_doubt. */
static uint64_t snapshot_gone(struct node *node, struct slice found)
{
    struct crdt_object *object = &node->object_c;
    uint16_t winner;

    if (crdt_object_decode(found, object) != STATUS_OK || !crdt_object_winner(object, &winner) ||
        object->values[winner].kind == CRDT_TOMBSTONE)
        return 0;
    return object->values[winner].expires ? object->values[winner].expires : UINT64_MAX;
}

/* Returns whether only members took part in a read. Otherwise, a write that one member has already
 * logged could be missed by the read, and then reach its quorum without another log entry. */
static bool snapshot_read_members(struct node *node, const struct nslock_holder *holder,
                                  const struct node_outcome *outcome)
{
    for (uint8_t i = 0; i < outcome->route_count; i++)
        if (outcome->route[i].roles & (ROLE_COORD | ROLE_REPLICA) &&
            !node_nslock_has_member(node, holder->id, outcome->route[i].id8))
            return false;
    return true;
}

static void snapshot_child_done(struct node *node, struct node_task *child,
                                const struct node_outcome *outcome)
{
    struct nslock_holder *holder = node_nslock_find(node, child->op.lock);
    struct snapshot_doubt *doubt;
    struct hash16 hash;

    if (holder && outcome->status != STATUS_OK && outcome->status != STATUS_MISSING) {
        holder->snapshot->status = outcome->status;
    } else if (holder && child->op.kind == OP_GET) {
        doubt =
            map_get(&holder->snapshot->doubts, snapshot_name(node, holder, child->op.key, &hash));
        doubt->gone = snapshot_gone(node, outcome->object);
        holder->is_lost |= !node_space_is_together(node, child->op.ns) &&
                           !snapshot_read_members(node, holder, outcome);
    }
    if (holder && --holder->snapshot->open <= DOUBT_READS_MAX / 2)
        node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
    node_task_end(node, child);
}

/* Starts the next page of the walk, or with a key, a read of that key. */
static void snapshot_child(struct node *node, struct nslock_holder *holder, struct slice key)
{
    struct nslock_snapshot *snapshot = holder->snapshot;
    struct op op = {.kind = key.size ? OP_GET : OP_LIST,
                    .consistency = CONSISTENCY_QUORUM,
                    .lock = holder->id,
                    .ns = holder->op.ns,
                    .key = key};
    struct node_task *child;

    if (op.kind == OP_GET)
        op.kv.is_fresh = true;
    else
        op.list = (struct op_list){.prefix = holder->op.list.prefix,
                                   .after = buffer_slice(&snapshot->after),
                                   .cursor.stamp = 1, /* no watch continues from here */
                                   .limit = LIST_LIMIT_MAX};
    child = node_own_task(node, &op, node->now + PAUSED_MAX_US);
    if (!child) {
        snapshot->status = STATUS_OVERLOAD;
        return;
    }
    snapshot->open++;
    snapshot->is_polled = false;
    node_task_child(child, snapshot_child_done, 0, 0);
    node_task_begin(node, child);
}

/* Starts reads of the keys in `reading`. */
static void snapshot_read(struct node *node, struct nslock_holder *holder)
{
    struct nslock_snapshot *snapshot = holder->snapshot;
    struct reader in = reader_over(buffer_slice(&snapshot->reading));

    in.at = snapshot->read_at;
    while (reader_left(&in) > 0 && snapshot->open < DOUBT_READS_MAX &&
           snapshot->status == STATUS_OK) {
        struct slice key = read_slice(&in, read_u16(&in));
        struct hash16 hash;
        struct snapshot_doubt *doubt =
            map_get(&snapshot->doubts, snapshot_name(node, holder, key, &hash));

        doubt->is_queued = false;
        snapshot_child(node, holder, key);
    }
    snapshot->read_at = in.at;
}

static void snapshot_poll(struct node *node, struct nslock_holder *holder)
{
    if (holder->snapshot->barrier.status == STATUS_OK)
        node_nslock_poll(node, holder);
    else
        holder->snapshot->status = holder->snapshot->barrier.status;
}

static void snapshot_barrier_done(struct node *node, struct node_task *child,
                                  const struct node_outcome *outcome)
{
    struct nslock_holder *holder = node_nslock_find(node, child->parent);

    if (!node_barrier_heard(node, holder ? &holder->snapshot->barrier : NULL, child, outcome))
        return;
    snapshot_poll(node, holder);
    node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
}

/* Polls the members for all changes up to this instant. */
static void snapshot_validate(struct node *node, struct nslock_holder *holder)
{
    struct nslock_snapshot *snapshot = holder->snapshot;
    struct barrier_request request = {.ns = holder->op.ns,
                                      .until = BARRIER_ALL,
                                      .deadline = node->now + PAUSED_MAX_US,
                                      .done = snapshot_barrier_done,
                                      .parent = holder->id};

    snapshot->is_polled = true;
    snapshot->wall_ms = node_wall_ms(node);
    snapshot->barrier.reach = 0;
    if (!node_barrier_send(node, &snapshot->barrier, &request))
        snapshot_poll(node, holder);
}

/* --- the result */

static int snapshot_order(const void *a, const void *b)
{
    return slice_compare(((const struct result_item *)a)->key,
                         ((const struct result_item *)b)->key);
}

static void snapshot_add(struct node *node, struct result_list *list, struct result_item *items,
                         struct slice name)
{
    if (items)
        items[list->item_count++].key = effects_copy(node->fx, name);
    else
        list->counted++;
}

static void snapshot_reply(struct node *node, struct nslock_holder *holder)
{
    const struct nslock_snapshot *snapshot = holder->snapshot;
    struct reader in = reader_over(buffer_slice(&snapshot->walk));
    struct result_list *list =
        &node_reply_status(node, &holder->op, holder->asker, STATUS_OK)->list;
    size_t most = (size_t)snapshot->walked + snapshot->doubts.count;
    struct result_item *items =
        holder->op.list.is_count ? NULL : effects_alloc(node->fx, most * sizeof(*items) + 1);
    const struct map_entry *at = NULL;
    struct slice name;
    void *doubt;

    while (reader_left(&in) > 0) {
        uint16_t size = read_u16(&in);
        uint64_t gone;

        name = read_slice(&in, size & ~WALK_EXPIRES);
        gone = size & WALK_EXPIRES ? read_u64(&in) : UINT64_MAX;
        if (gone > snapshot->wall_ms && !map_get(&snapshot->doubts, name))
            snapshot_add(node, list, items, name);
    }
    while ((at = map_next(&snapshot->doubts, at, &name, &doubt)))
        if (((struct snapshot_doubt *)doubt)->gone > snapshot->wall_ms)
            snapshot_add(node, list, items, name);
    if (items && snapshot->doubts.count > 0)
        qsort(items, list->item_count, sizeof(*items), snapshot_order);
    list->items = items;
    holder->asker = 0;
}

enum status node_snapshot_step(struct node *node, struct nslock_holder *holder)
{
    struct nslock_snapshot *snapshot = holder->snapshot;
    struct buffer spare = snapshot->reading;

    if (holder->mode == NSLOCK_PAUSE && node->now >= snapshot->paused_at + PAUSED_MAX_US)
        return STATUS_OVERLOAD;
    snapshot_read(node, holder);
    if (snapshot->status != STATUS_OK || snapshot->open > 0 || snapshot->barrier.open > 0)
        return snapshot->status == STATUS_OK ? STATUS_INCOMPLETE : snapshot->status;
    if (!snapshot->is_walked) {
        snapshot_child(node, holder, SLICE_NONE);
    } else if (holder->mode == NSLOCK_TRACK && snapshot->queued.size > 0) {
        holder->mode = NSLOCK_PAUSE;
        snapshot->paused_at = node->now;
        snapshot->is_polled = true;
        node_nslock_poll(node, holder);
    } else if (!snapshot->is_polled) {
        snapshot_validate(node, holder);
    } else if (node_nslock_is_polled(holder) && snapshot->queued.size > 0) {
        snapshot->reading = snapshot->queued;
        snapshot->queued = spare;
        snapshot->queued.size = snapshot->read_at = 0;
        snapshot_read(node, holder);
    } else if (node_nslock_is_polled(holder)) {
        snapshot_reply(node, holder);
        return STATUS_OK;
    }
    return snapshot->status == STATUS_OK ? STATUS_INCOMPLETE : snapshot->status;
}
