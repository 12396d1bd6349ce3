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

#define STEP_WATCHERS 256u /* served in one step, so that the event loop stays responsive */
#define STEP_PAUSE_US INSTANT_MS(1)
/* A client lists its prefix again when its long poll ends, and those listings bypass admission
 * control. So such polls end in batches, with a pause that grows with the tasks in flight. */
#define BATCH_WATCHERS 32u
#define BATCH_TASK_US 500u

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

static void watch_note(struct node *node, struct node_watch *watch, struct slice name,
                       const struct node_watch_key *news)
{
    uint64_t hash = node_watch_hash(node, name);
    const struct node_watch_told *told = watch->told ? &watch->told[hash % watch->told_max] : NULL;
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

/* A key that a watcher wants has changed; `news` says how that is known. */
void node_watch_note(struct node *node, struct node_watch *watch, struct slice name,
                     const struct node_watch_key *news)
{
    watch_note(node, watch, name, news);
    node_watch_queue(node, watch);
}

/* --- reading */

static bool watch_is_paced(const struct node_watch *watch)
{
    return watch->op.kind != OP_GET && watch->until != 0;
}

/* Queues a watcher for node_watch_read_all, if it has something to read or to report. */
void node_watch_queue(struct node *node, struct node_watch *watch)
{
    if (list_is_empty(&watch->in_queue) &&
        (watch->key_count > 0 || watch->is_lost || watch->is_over))
        list_push_back(watch_is_paced(watch) ? &node->state.watches->paced
                                             : &node->state.watches->queue,
                       &watch->in_queue);
}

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

/* Lets another stream that waits for a key use the read that is about to start. */
static void watch_share(struct node *node, struct node_watch *watch, const void *context)
{
    const struct node_watch_key *shared = context;
    struct node_watch_key *key = NULL;

    (void)node;
    if (!watch->is_wait && watch_has_room(watch))
        key = node_watch_key(watch, shared->hash, blob_slice(shared->key));
    if (key && !key->read)
        watch_reads(watch, key, shared->read);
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
    node->state.watches->reads++;
    node->state.watches->open_reads++;
    node_task_child(task, node_watch_heard,
                    watch->is_wait ? watch->id | WATCH_READ_OWN : node->state.watches->reads, 0);
    watch_reads(watch, key, task->parent);
    if (!watch->is_wait)
        node_watch_each(node, op.ns, op.key, watch_share, key);
    node_task_timed(node, task, op.timeout_ms);
    node_task_hash(node, task);
    node_task_begin(node, task);
    return true;
}

/* Reads as much as the client can take. */
static void watch_read(struct node *node, struct node_watch *watch)
{
    uint64_t id = watch->id;

    if (watch->is_lost && watch_has_room(watch)) {
        watch->is_lost = false;
        node_watch_say(node, watch, WATCH_RESET)->watch.reason = REASON_OVERFLOW;
        watch = node_watch_find(node, id);
    }
    if (watch && watch->is_over && watch_is_paced(watch)) {
        (void)node_watch_say(node, watch, WATCH_BEAT);
        return;
    }
    while (watch && watch_read_one(node, watch))
        watch = node_watch_find(node, id);
}

/* Takes the next watcher from the queues. Returns NULL if none may be served now. */
static struct node_watch *watch_next(struct node *node)
{
    struct node_watches *watches = node->state.watches;
    struct list *link = NULL;

    if (watches->open_reads > node->config.operations_max / 4)
        return NULL;
    if (watches->batch_size == BATCH_WATCHERS &&
        node->now > watches->batch_at + (instant)node_tasks_active(node) * BATCH_TASK_US)
        watches->batch_size = 0;
    if (watches->batch_size < BATCH_WATCHERS && (link = list_pop_front(&watches->paced))) {
        watches->batch_size++;
        watches->batch_at = node->now;
    }
    link = link ? link : list_pop_front(&watches->queue);
    return link ? list_entry(link, struct node_watch, in_queue) : NULL;
}

/* Serves the queued watchers. The timer continues with those that have to wait. */
void node_watch_read_all(struct node *node)
{
    struct node_watches *watches = node->state.watches;
    struct node_watch *watch;

    if (watches->is_reading)
        return; /* a read was answered at once, and the loop below continues */
    watches->is_reading = true;
    for (uint32_t i = 0; i < STEP_WATCHERS && (watch = watch_next(node)); i++)
        watch_read(node, watch);
    watches->is_reading = false;
    if (list_is_empty(&watches->queue) && list_is_empty(&watches->paced)) {
        watches->read_at = 0;
    } else if (watches->read_at <= node->now) {
        watches->read_at = node->now + STEP_PAUSE_US;
        node_watch_wake(node);
    }
}
