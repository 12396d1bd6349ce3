/* node_watch_key.c: from a notice that a key changed to what a watcher is told of it.
 *
 *   notice --> waits --> is read at a quorum --> told, if it is news
 *                ^              |
 *                '--- again <---'  noted meanwhile
 *
 * One read is for all watchers of the peer that wait for the key. Only what the client can take is
 * read: a slow one has each key waiting once, whatever happens to it, and is told the state of the
 * moment in which it has room. When too many keys wait they are forgotten, and a `reset` says so.
 */
#include "node_watch_impl.h"

/* Stands for a key of a watcher's namespace, wherever that is kept. */
uint64_t node_watch_hash(const struct node *node, struct slice name)
{
    return hash_sip64(node->founding.hash_seed, name.data, name.size);
}

struct node_watch_key *node_watch_key(struct node_watch *watch, uint64_t hash, struct slice key)
{
    for (uint32_t i = 0; i < watch->key_count; i++)
        if (watch->keys[i].hash == hash && slice_equal(blob_slice(watch->keys[i].key), key))
            return &watch->keys[i];
    return NULL;
}

void node_watch_drop(struct node_watch *watch, struct node_watch_key *key)
{
    uint32_t at = (uint32_t)(key - watch->keys);

    ensure(at < watch->key_count && watch->bytes >= key->key->size);
    watch->bytes -= key->key->size;
    blob_drop(&key->key);
    memmove(key, key + 1, (--watch->key_count - at) * sizeof(*key));
}

/* Too many keys wait. Those being read will still be told. */
static void watch_overflow(struct node_watch *watch)
{
    for (uint32_t i = watch->key_count; i-- > 0;)
        if (!watch->keys[i].read)
            node_watch_drop(watch, &watch->keys[i]);
    watch->is_lost = true;
}

/* A watch with a longer queue may also hold more bytes of keys. */
static size_t watch_bytes_max(const struct node_watch *watch)
{
    return (size_t)WATCH_BYTES_MAX * ((watch->key_max + WATCH_KEYS_MAX - 1) / WATCH_KEYS_MAX);
}

/* A key that a watcher wants has changed; `news` says how that is known. */
void node_watch_note(struct node *node, struct node_watch *watch, struct slice name,
                     const struct node_watch_key *news)
{
    uint64_t hash = node_watch_hash(node, name);
    const struct node_watch_told *told = watch->told ? &watch->told[hash % NODE_WATCH_TOLD] : NULL;
    struct node_watch_key *key;

    if (watch->is_lost || (told && !news->is_part && told->hash == hash &&
                           told->fingerprint == news->fingerprint && news->fingerprint))
        return;
    key = node_watch_key(watch, hash, name);
    if (key && key->read) {
        key->is_mixed |= news->is_part || (key->is_again && key->fingerprint != news->fingerprint);
        key->is_part_again |= news->is_part;
        key->fingerprint = news->fingerprint;
        key->is_again = true;
    }
    if (key) {
        key->is_part |= news->is_part && !key->read;
        key->is_expired |= news->is_expired;
        key->is_stuck = false;
        if (key->newest < news->newest)
            key->newest = news->newest;
        return;
    }
    if (watch->key_count == watch->key_max || watch->bytes + name.size > watch_bytes_max(watch)) {
        watch_overflow(watch);
        return;
    }
    key = &watch->keys[watch->key_count];
    *key = *news;
    key->hash = hash;
    key->key = blob_copy(name);
    if (!key->key) {
        watch_overflow(watch);
        return;
    }
    watch->bytes += name.size;
    watch->key_count++;
}

/* --- reading */

static bool watch_has_room(const struct node_watch *watch)
{
    return watch->op.kind == OP_GET ||
           (watch->turn != 0 &&
            watch->ahead < (watch->op.watch.with_values ? WATCH_AHEAD_VALUES : WATCH_AHEAD_MAX));
}

static void watch_reads(struct node_watch *watch, struct node_watch_key *key, uint64_t read)
{
    ensure(key->read == 0 && read != 0);
    key->read = read;
    key->is_again = key->is_mixed = key->is_part_again = false;
    key->asked = key->newest;
    watch->ahead++;
}

/* Whoever else waits for a key that is about to be read hears of it as well. */
static void watch_share(struct node *node, const struct node_watch_key *shared, const struct op *op)
{
    for (uint32_t i = 0; i < node->watches->count; i++) {
        struct node_watch *watch = node->watches->items[i];
        struct node_watch_key *key = NULL;

        if (watch->op.kind != OP_GET && slice_equal(watch->op.ns, op->ns) && watch_has_room(watch))
            key = node_watch_key(watch, shared->hash, op->key);
        if (key && !key->read)
            watch_reads(watch, key, shared->read);
    }
}

/* Reads the first key that waits. False: there is none, or no room. It may be told, and the watcher
 * gone, when this returns. */
static bool watch_read_one(struct node *node, struct node_watch *watch)
{
    struct op op = {.kind = OP_GET, .ns = watch->op.ns, .kv.has_siblings = true};
    struct node_watch_key *key = watch->keys;
    struct node_task *task;

    while (key < watch->keys + watch->key_count && (key->read || key->is_stuck))
        key++;
    if (key == watch->keys + watch->key_count || !watch_has_room(watch))
        return false;
    if (watch->op.kind == OP_GET)
        op = watch->op;
    else
        op.consistency = CONSISTENCY_QUORUM;
    op.key = blob_slice(key->key);
    task = node_task_for(node, TASK_CLIENT, &op);
    if (!task) {
        key->is_stuck = true;
        return false;
    }
    node_task_child(task, node_watch_heard, ++node->watches->reads, 0);
    watch_reads(watch, key, task->parent);
    if (watch->op.kind != OP_GET)
        watch_share(node, key, &op);
    node_task_timed(node, task, op.timeout_ms);
    node_task_hash(node, task);
    node_task_begin(node, task);
    return true;
}

/* Reads as much as the client can take. */
void node_watch_read(struct node *node, uint64_t id)
{
    struct node_watch *watch = node_watch_find(node, id);

    if (node->watches->is_reading)
        return; /* a read was answered at once: whoever began it goes on */
    node->watches->is_reading = true;
    if (watch && watch->is_lost && watch_has_room(watch)) {
        watch->is_lost = false;
        node_watch_say(node, watch, WATCH_RESET)->watch.reason = REASON_OVERFLOW;
        watch = node_watch_find(node, id);
    }
    while (watch && watch_read_one(node, watch))
        watch = node_watch_find(node, id);
    node->watches->is_reading = false;
}

void node_watch_read_all(struct node *node)
{
    uint64_t ids[NODE_WATCHERS_MAX];
    uint32_t count = node->watches->count;

    for (uint32_t i = 0; i < count; i++)
        ids[i] = node->watches->items[i]->id;
    for (uint32_t i = 0; i < count; i++)
        node_watch_read(node, ids[i]);
}
