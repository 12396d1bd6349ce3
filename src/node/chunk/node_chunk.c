/* node_chunk.c: reads, writes, caches and deletes chunks (node_chunk.h). A push onto a list of
 * 100,000 elements rewrites the small root, and only occasionally a chunk.
 *
 *   a change misses a chunk ---> fetch it from the owners ---> apply the change again
 *   a change creates chunks ---> write each to a quorum -----> propose the root
 *   the root is chosen --------> delete the chunks that it no longer lists
 *
 * Each transfer is an ordinary read, write or delete of the chunk's row, in a task of its own. */
#include <stdlib.h>

#include "node_chunk.h"
#include "kv/node_request.h"

#define CHUNKS_INLINE_MAX 32768u /* bytes that are stored in the root itself */
#define CHUNKS_IN_FLIGHT 32u     /* for one key, to leave tasks for others */
#define DELETES_IN_FLIGHT 16u
#define DELETES_SIZE_MAX (16u << 20) /* bytes of the queue of deletions */
#define CHUNK_TIMEOUT_US INSTANT_S(2)
#define CHUNKS_CACHED 256u /* for all keys together */

struct node_chunks {
    struct chunk_cache *cache;         /* owned; NULL until it is used */
    struct chunk_deletions *deletions; /* the same */
};

enum chunk_state {
    CHUNK_MISSING,  /* is not in memory, and will be fetched */
    CHUNK_LOADED,   /* is kept for the waiting tasks */
    CHUNK_NEW,      /* was created by a change */
    CHUNK_STORED,   /* is new, and a quorum has it */
    CHUNK_REPLACED, /* is not listed in the root that is being written */
};

struct chunk_entry {
    uint8_t name[CHUNK_NAME_SIZE];
    enum chunk_state state;
    struct blob *bytes;
};

/* The chunks that a round uses. */
struct round_chunks {
    struct chunk_entry *all;
    uint32_t count, capacity;
    uint32_t loaded;            /* that the value type has found in memory so far */
    uint32_t last;              /* index of the last hit; chunks are mostly read in order */
    uint32_t next, in_flight;   /* the next one to request; open requests */
    enum chunk_state requested; /* the state of those that are being transferred */
    enum status status;         /* why one failed */
    node_task_done *done;       /* the completion function of each transfer */
    bool is_running;
};

/* --- the chunks of a round */

static struct round_chunks *chunks_of(struct node_task *round)
{
    if (!round->round.chunks)
        round->round.chunks = calloc(1, sizeof(struct round_chunks));
    ensure(round->round.chunks);
    return round->round.chunks;
}

static struct chunk_entry *chunks_find(struct round_chunks *chunks, const uint8_t *name)
{
    for (uint32_t i = 0; chunks && i < chunks->count; i++) {
        uint32_t at = (chunks->last + i) % chunks->count;

        if (memcmp(chunks->all[at].name, name, CHUNK_NAME_SIZE) != 0)
            continue;
        chunks->last = at;
        return &chunks->all[at];
    }
    return NULL;
}

static struct chunk_entry *chunks_add(struct round_chunks *chunks, const uint8_t *name,
                                      enum chunk_state state)
{
    struct chunk_entry *chunk;

    if (chunks->count == chunks->capacity) {
        chunks->capacity = 2 * chunks->capacity + 16;
        chunks->all = realloc(chunks->all, chunks->capacity * sizeof *chunks->all);
        ensure(chunks->all);
    }
    chunk = &chunks->all[chunks->count++];
    *chunk = (struct chunk_entry){.state = state};
    memcpy(chunk->name, name, CHUNK_NAME_SIZE);
    return chunk;
}

void node_chunks_free(struct node_task *round)
{
    struct round_chunks *chunks = round->round.chunks;

    for (uint32_t i = 0; chunks && i < chunks->count; i++)
        blob_drop(&chunks->all[i].bytes);
    free(chunks ? chunks->all : NULL);
    free(chunks);
    round->round.chunks = NULL;
}

/* --- the cache. Finding a position in a large value reads many chunks, whose rows would otherwise
 * be decoded and verified each time. */

struct chunk_cache {
    struct chunk_entry chunks[CHUNKS_CACHED]; /* by hash of the name */
};

static struct chunk_entry *cache_slot(struct node *node, const uint8_t *name)
{
    if (!node->state.chunks->cache) {
        node->state.chunks->cache = calloc(1, sizeof(*node->state.chunks->cache));
        ensure(node->state.chunks->cache);
    }
    return &node->state.chunks->cache->chunks[hash_xxh64(0, name, CHUNK_NAME_SIZE) % CHUNKS_CACHED];
}

static void cache_put(struct node *node, const uint8_t *name, struct blob *bytes)
{
    struct chunk_entry *slot = cache_slot(node, name);

    blob_drop(&slot->bytes);
    memcpy(slot->name, name, CHUNK_NAME_SIZE);
    slot->bytes = blob_take(bytes);
}

static void cache_close(struct node *node)
{
    for (uint32_t i = 0; node->state.chunks->cache && i < CHUNKS_CACHED; i++)
        blob_drop(&node->state.chunks->cache->chunks[i].bytes);
    free(node->state.chunks->cache);
    node->state.chunks->cache = NULL;
}

/* --- the chunk store of a round */

/* Finds the contents of a chunk in its encoded row. */
static bool chunk_decode(struct slice bytes, struct slice *body)
{
    SCRATCH struct crdt_object object;

    if (crdt_object_decode(bytes, &object) != STATUS_OK)
        return false;
    for (uint16_t i = 0; i < object.value_count; i++) /* a restore may have raced with a delete */
        if (object.values[i].kind == CRDT_VALUE) {
            *body = object.values[i].body;
            return true;
        }
    return false;
}

struct chunk_context {
    struct node *node;
    struct node_task *round;
    struct chunk_store store;
};

struct blob *node_chunk_get(struct node *node, uint64_t hash_prefix, struct slice ns,
                            struct slice key, const uint8_t *name)
{
    const struct chunk_entry *kept = cache_slot(node, name);
    uint8_t row[CHUNK_ROW_MAX], buffer[STORE_KEY_SIZE_MAX];
    struct slice object, bytes;
    struct blob *chunk = NULL;

    if (kept->bytes && memcmp(kept->name, name, CHUNK_NAME_SIZE) == 0)
        return blob_take(kept->bytes);
    if (node_row_get(node, store_key_obj(hash_prefix, ns, chunk_row(key, name, row), buffer), true,
                     &object) == STATUS_OK &&
        chunk_decode(object, &bytes) && (chunk = blob_copy(bytes)))
        cache_put(node, name, chunk);
    return chunk;
}

static bool chunk_read(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    const struct chunk_context *reader = context;
    struct node_task *round = reader->round;
    struct chunk_entry *chunk;

    *bytes = SLICE_NONE;
    if (!round)
        return false;
    chunk = chunks_find(round->round.chunks, name);
    if (!chunk) {
        chunk = chunks_add(chunks_of(round), name, CHUNK_MISSING);
        chunk->bytes =
            node_chunk_get(reader->node, round->hash_prefix, round->op.ns, round->op.key, name);
        chunk->state = chunk->bytes ? CHUNK_LOADED : CHUNK_MISSING;
        round->round.chunks->loaded += chunk->bytes != NULL;
    }
    *bytes = chunk->bytes ? blob_slice(chunk->bytes) : SLICE_NONE;
    return chunk->bytes != NULL;
}

static void chunk_write(void *context, struct slice bytes, uint8_t name[CHUNK_NAME_SIZE])
{
    const struct chunk_context *reader = context;
    struct node *node = reader->node;
    struct blob *chunk = blob_keep(bytes);

    /* An actor has 48 bits. Timestamps can repeat once the HLC has been set back. */
    bytes_store_u64(name, node->actor ^ (uint64_t)node->clocks.rewinds << 48);
    bytes_store_u64(name + 8, node_stamp(node));
    chunks_add(chunks_of(reader->round), name, CHUNK_NEW)->bytes = chunk;
    cache_put(node, name, chunk);
}

/* Outside a round no chunk can be stored, so the change fails as if a chunk were missing. */
static void chunk_refuse(void *context, struct slice bytes, uint8_t name[CHUNK_NAME_SIZE])
{
    (void)bytes;
    memset(name, 0, CHUNK_NAME_SIZE);
    ((struct chunk_context *)context)->store.is_missing = true;
}

uint32_t node_chunks_inline_max(const struct node *node)
{
    return node->config.chunks_inline_max ? node->config.chunks_inline_max : CHUNKS_INLINE_MAX;
}

struct chunk_store *node_chunks_store(struct node *node, struct node_task *round)
{
    struct chunk_context *context = effects_alloc(node->fx, sizeof *context);

    *context = (struct chunk_context){node,
                                      round,
                                      {.read = chunk_read,
                                       .write = round ? chunk_write : chunk_refuse,
                                       .context = context,
                                       .inline_max = node_chunks_inline_max(node)}};
    context->store.has_deltas = round && node_space_is_together(node, round->op.ns) &&
                                !node_history_is_on(node, round->op.ns);
    return &context->store;
}

/* --- the chunks that a root lists */

static const uint8_t **names_slot(const struct chunk_names *names, const uint8_t *name)
{
    uint64_t at = bytes_load_u64(name + 8); /* a timestamp, so they all differ */

    for (at *= 0x9e3779b97f4a7c15u, at >>= 32;; at++) {
        const uint8_t **slot = &names->slots[at & names->mask];

        if (!*slot || memcmp(*slot, name, CHUNK_NAME_SIZE) == 0)
            return slot;
    }
}

static void names_add(void *context, const uint8_t *name)
{
    struct chunk_names *names = context;

    names->count++;
    if (names->slots)
        *names_slot(names, name) = name;
}

struct chunk_names node_chunk_names(struct node *node, struct slice body)
{
    struct chunk_names names = {.mask = 1};

    node->value_type->list_chunks(body, names_add, &names);
    while (names.mask < 2 * names.count)
        names.mask = 2 * names.mask + 1;
    names.slots = effects_alloc(node->fx, (names.mask + 1) * sizeof *names.slots);
    node->value_type->list_chunks(body, names_add, &names);
    return names;
}

bool node_chunk_is_listed(const struct chunk_names *names, const uint8_t *name)
{
    return *names_slot(names, name);
}

/* --- deleting */

static node_task_done deletion_done;

/* The queue of chunks that are to be deleted. */
struct chunk_deletions {
    struct buffer names; /* n x (hash prefix u64 | length u8 | ns | length u16 | row name) */
    size_t at;           /* the entries before this are deleted or in flight */
    uint32_t in_flight;
    bool is_running;
};

static struct chunk_deletions *deletions_of(struct node *node)
{
    if (!node->state.chunks->deletions) {
        node->state.chunks->deletions = calloc(1, sizeof(*node->state.chunks->deletions));
        ensure(node->state.chunks->deletions);
        buffer_init(&node->state.chunks->deletions->names, DELETES_SIZE_MAX);
    }
    return node->state.chunks->deletions;
}

void node_chunks_close(struct node *node)
{
    cache_close(node);
    if (node->state.chunks->deletions)
        buffer_close(&node->state.chunks->deletions->names);
    free(node->state.chunks->deletions);
    node->state.chunks->deletions = NULL;
}

/* Creates a task for one operation, without starting it. Returns NULL if no task is free. */
static struct node_task *chunk_task(struct node *node, const struct op *op, uint64_t hash_prefix)
{
    struct node_task *child = node_task_for(node, TASK_RECORD, op);

    if (!child)
        return NULL;
    child->hash_prefix = hash_prefix;
    child->deadline = node->now + CHUNK_TIMEOUT_US + node_transfer_us(op->kv.body.size);
    heap_set(&node->timers, &child->timer.in_timers, child->deadline + INSTANT_MS(50));
    return child;
}

/* Starts an operation that belongs to no round. Returns false if no task is free. */
static bool chunk_start(struct node *node, const struct op *op, uint64_t hash_prefix,
                        node_task_done *done)
{
    struct node_task *child = chunk_task(node, op, hash_prefix);

    if (!child)
        return false;
    node_task_child(child, done, 0, 0);
    node_task_begin(node, child);
    return true;
}

/* Deletes queued chunks, a few at a time. */
static void deletions_run(struct node *node)
{
    struct chunk_deletions *deletions = deletions_of(node);

    if (deletions->is_running)
        return;
    deletions->is_running = true;
    while (deletions->at < deletions->names.size && deletions->in_flight < DELETES_IN_FLIGHT) {
        struct reader in = {
            .data = deletions->names.data, .size = deletions->names.size, .at = deletions->at};
        struct op op = {.kind = OP_DELETE,
                        .consistency = CONSISTENCY_QUORUM,
                        .sloppy = SLOPPY_NO,
                        .is_brief = true};
        uint64_t hash_prefix = read_u64(&in);

        op.ns = read_slice(&in, read_u8(&in));
        op.key = read_slice(&in, read_u16(&in));
        deletions->in_flight++;
        if (!chunk_start(node, &op, hash_prefix, deletion_done)) {
            /* If no delete would resume this loop, the rest are left as orphans. */
            if (--deletions->in_flight == 0)
                deletions->at = deletions->names.size;
            break;
        }
        deletions->at = in.at;
    }
    deletions->is_running = false;
    if (deletions->at == deletions->names.size) {
        buffer_clear(&deletions->names, deletions->names.max);
        deletions->at = 0;
    }
}

static void deletion_done(struct node *node, struct node_task *child,
                          const struct node_outcome *outcome)
{
    (void)outcome; /* a chunk that remains will be found as an orphan */
    node_task_end(node, child);
    deletions_of(node)->in_flight--;
    deletions_run(node);
}

static void deletions_add(struct node *node, const struct node_task *round, const uint8_t *name)
{
    struct buffer *names = &deletions_of(node)->names;
    uint8_t row[CHUNK_ROW_MAX];
    struct slice key = chunk_row(round->op.key, name, row);
    size_t size = 11 + round->op.ns.size + key.size;
    struct writer out = buffer_writer(names, size);

    if (!out.data)
        return; /* it will be found as an orphan */
    write_u64(&out, round->hash_prefix);
    write_sized8(&out, round->op.ns);
    write_sized16(&out, key);
    names->size += size;
}

/* --- checking suspected orphans */

/* A round has rewritten the root. The rounds that created the suspects had lower ballots, so they
 * are preempted: no later version can list a suspect that this one does not. */
static void chunks_checked(struct node *node, struct node_task *child,
                           const struct node_outcome *outcome)
{
    SCRATCH struct crdt_object object;
    struct chunk_names names;

    if ((outcome->status == STATUS_OK || outcome->status == STATUS_MISSING) &&
        crdt_object_decode(outcome->object, &object) == STATUS_OK) {
        names = node_chunk_names(node, node_value_body(node, &object));
        for (size_t at = 0; at < child->op.kv.body.size; at += CHUNK_NAME_SIZE)
            if (!node_chunk_is_listed(&names, child->op.kv.body.data + at))
                deletions_add(node, child, child->op.kv.body.data + at);
    }
    node_task_end(node, child);
    deletions_run(node);
}

void node_chunks_check(struct node *node, const struct op *suspects, uint64_t hash_prefix)
{
    struct op op = *suspects;
    struct node_task *child;

    op.kind = OP_GET;
    op.consistency = CONSISTENCY_QUORUM;
    op.is_brief = true;
    if (!node_space_is_together(node, op.ns)) {
        (void)chunk_start(node, &op, hash_prefix, chunks_checked); /* or a later GC round retries */
        return;
    }
    /* Only a client's task is forwarded to the sequencer. Closing the key returns its root. */
    op.kv.closes = HISTORY_ANY_TIME;
    if ((child = node_own_task(node, &op, node->now + CHUNK_TIMEOUT_US))) {
        node_task_child(child, chunks_checked, 0, 0);
        node_task_begin(node, child);
    }
}

/* --- fetching and writing */

/* A slot of the cache with a name and no bytes marks a chunk that is being prefetched. */
static bool cache_awaits(const struct chunk_entry *slot, const uint8_t *name)
{
    return !slot->bytes && memcmp(slot->name, name, CHUNK_NAME_SIZE) == 0;
}

/* A chunk never changes, so any copy will do. A quorum is asked only if the first has none. */
static void chunk_prefetched(struct node *node, struct node_task *child,
                             const struct node_outcome *outcome)
{
    const uint8_t *name = child->op.kv.body.data;
    struct chunk_entry *slot = cache_slot(node, name);
    struct op again = child->op;
    struct slice body;

    again.consistency = CONSISTENCY_QUORUM;
    if (outcome->status == STATUS_OK && chunk_decode(outcome->object, &body)) {
        struct blob *bytes = blob_keep(body);

        cache_put(node, name, bytes);
        blob_drop(&bytes);
    } else if (cache_awaits(slot, name) &&
               (child->op.consistency == CONSISTENCY_QUORUM ||
                !chunk_start(node, &again, child->hash_prefix, chunk_prefetched))) {
        *slot = (struct chunk_entry){};
    }
    node_task_end(node, child);
}

/* Starts to read a chunk, so that node_chunk_get will find it. */
static void chunk_prefetch(struct node *node, struct slice ns, struct slice key,
                           const uint8_t *name)
{
    struct chunk_entry *slot = cache_slot(node, name);
    uint8_t row[CHUNK_ROW_MAX];
    struct op op = {.kind = OP_GET, .consistency = CONSISTENCY_ONE, .is_brief = true, .ns = ns};

    if (cache_awaits(slot, name))
        return;
    cache_put(node, name, NULL);
    op.key = chunk_row(key, name, row);
    op.kv.body = slice_of(name, CHUNK_NAME_SIZE);
    if (!chunk_start(node, &op, node_key_prefix(node, ns, key), chunk_prefetched))
        *slot = (struct chunk_entry){};
}

void node_chunks_prefetch(struct node *node, const struct node_task *round)
{
    struct round_chunks *chunks = round->round.chunks;
    uint32_t kept = 0;

    for (uint32_t i = 0; chunks && i < chunks->count; i++)
        if (chunks->all[i].state != CHUNK_MISSING)
            chunks->all[kept++] = chunks->all[i];
        else if (i - kept < CHUNKS_IN_FLIGHT)
            chunk_prefetch(node, round->op.ns, round->op.key, chunks->all[i].name);
    if (chunks)
        chunks->count = kept;
}

static bool chunk_request(struct node *node, struct node_task *round, struct chunk_entry *chunk)
{
    uint8_t row[CHUNK_ROW_MAX];
    struct op op = {.kind = chunk->state == CHUNK_MISSING ? OP_GET : OP_PUT,
                    .consistency = CONSISTENCY_QUORUM,
                    .sloppy = SLOPPY_NO,
                    .kv.ttl_ms = CRDT_EXPIRES_MAX, /* as long as the value names it */
                    .ns = round->op.ns,
                    .key = chunk_row(round->op.key, chunk->name, row),
                    .is_brief = true};
    struct round_chunks *chunks = round->round.chunks;
    struct node_task *child;

    if (op.kind == OP_PUT)
        op.kv.body = blob_slice(chunk->bytes);
    child = chunk_task(node, &op, round->hash_prefix);
    if (!child)
        return false;
    node_task_child(child, chunks->done, round->id, (uint32_t)(chunk - chunks->all));
    child->may_use_reserve = round->may_use_reserve;
    chunks->in_flight++;
    node_task_begin(node, child);
    return true;
}

/* Starts as many transfers as allowed, and returns whether any is in flight. A transfer that
 * finishes at once re-enters this function; the outer loop then continues. */
static bool chunks_run(struct node *node, struct node_task *round)
{
    struct round_chunks *chunks = round->round.chunks;

    if (chunks->is_running)
        return true;
    chunks->is_running = true;
    while (chunks->next < chunks->count && chunks->in_flight < CHUNKS_IN_FLIGHT &&
           chunks->status == STATUS_OK) {
        struct chunk_entry *chunk = &chunks->all[chunks->next++];

        if (chunk->state == chunks->requested && !chunk_request(node, round, chunk))
            chunks->status = STATUS_OVERLOAD;
    }
    chunks->is_running = false;
    return chunks->in_flight > 0;
}

static enum chunks_progress chunks_begin(struct node *node, struct node_task *round,
                                         enum chunk_state requested, node_task_done *done)
{
    struct round_chunks *chunks = round->round.chunks;
    uint32_t first = 0;

    while (chunks && first < chunks->count && chunks->all[first].state != requested)
        first++;
    if (!chunks || first == chunks->count)
        return CHUNKS_NONE;
    chunks->requested = requested;
    chunks->done = done;
    chunks->next = first;
    chunks->in_flight = 0;
    chunks->status = STATUS_OK;
    node_task_go(round, STEP_READ);
    return chunks_run(node, round) ? CHUNKS_PENDING : CHUNKS_DONE;
}

enum chunks_progress node_chunks_fetch(struct node *node, struct node_task *round,
                                       node_task_done *done)
{
    return chunks_begin(node, round, CHUNK_MISSING, done);
}

enum chunks_progress node_chunks_write(struct node *node, struct node_task *round,
                                       node_task_done *done)
{
    return chunks_begin(node, round, CHUNK_NEW, done);
}

uint32_t node_chunks_loaded(const struct node_task *round)
{
    return round->round.chunks ? round->round.chunks->loaded : 0;
}

bool node_chunks_are_missing(const struct node_task *round)
{
    const struct round_chunks *chunks = round->round.chunks;
    bool is_missing = false;

    for (uint32_t i = 0; chunks && chunks->status == STATUS_OK && i < chunks->count; i++) {
        if (chunks->all[i].state == CHUNK_MISSING)
            is_missing = true;
        else if (chunks->all[i].state != CHUNK_LOADED)
            return false;
    }
    return is_missing;
}

enum status node_chunks_status(const struct node_task *round)
{
    return round->round.chunks->status;
}

/* A result for an abandoned attempt finds no round, and is ignored. */
struct node_task *node_chunk_done(struct node *node, struct node_task *child,
                                  const struct node_outcome *outcome)
{
    struct node_task *round = node_task_find(node, child->parent);
    struct round_chunks *chunks = round ? round->round.chunks : NULL;
    struct chunk_entry *chunk = chunks ? &chunks->all[child->part] : NULL;
    enum status status = outcome->status;
    struct slice body;

    if (chunk && chunk->state == CHUNK_MISSING && status == STATUS_OK) {
        status = chunk_decode(outcome->object, &body) ? STATUS_OK : STATUS_MISSING;
        chunk->bytes = status == STATUS_OK ? blob_keep(body) : NULL;
    }
    node_task_end(node, child);
    if (!chunk)
        return NULL;
    /* The chunks of a busy value are replaced all the time. One is lost only if a later attempt,
     * which has read the root again, misses it too. */
    if (status == STATUS_MISSING && chunks->status == STATUS_OK) {
        uint64_t missed = hash_xxh64(0, chunk->name, CHUNK_NAME_SIZE);

        status = missed == round->round.missed_chunk ? STATUS_CORRUPT : status;
        round->round.missed_chunk = missed;
    }
    if (status == STATUS_OK)
        chunk->state = chunk->state == CHUNK_MISSING ? CHUNK_LOADED : CHUNK_STORED;
    else if (chunks->status == STATUS_OK)
        chunks->status = status;
    chunks->in_flight--;
    return chunks_run(node, round) ? NULL : round;
}

/* --- writing ahead of the root */

enum status node_chunks_backlog(const struct node_task *holder, uint32_t most)
{
    const struct round_chunks *chunks = holder->round.chunks;

    if (!chunks || chunks->status != STATUS_OK)
        return chunks ? chunks->status : STATUS_OK;
    return chunks->count - chunks->next + chunks->in_flight > most ? STATUS_COLD : STATUS_OK;
}

static void chunk_sent(struct node *node, struct node_task *child,
                       const struct node_outcome *outcome)
{
    (void)node_chunk_done(node, child, outcome);
}

void node_chunks_send(struct node *node, struct node_task *holder)
{
    struct round_chunks *chunks = chunks_of(holder);
    uint32_t first = chunks->next;

    chunks->requested = CHUNK_NEW;
    chunks->done = chunk_sent;
    (void)chunks_run(node, holder);
    for (uint32_t i = first; i < chunks->next; i++)
        blob_drop(&chunks->all[i].bytes);
}

/* --- replacing a root */

struct chunk_change {
    struct node_task *round;
    struct chunk_names now;
};

static void change_note_replaced(void *context, const uint8_t *name)
{
    const struct chunk_change *change = context;

    if (!node_chunk_is_listed(&change->now, name))
        (void)chunks_add(chunks_of(change->round), name, CHUNK_REPLACED);
}

void node_chunks_compare(struct node *node, struct node_task *round,
                         const struct crdt_object *before, const struct crdt_object *now)
{
    struct round_chunks *chunks = round->round.chunks;
    struct chunk_change change = {.round = round};

    if (!chunks && !node_value_has_chunks(node, before))
        return;
    change.now = node_chunk_names(node, node_value_body(node, now));
    for (uint32_t i = 0; chunks && i < chunks->count; i++)
        if (chunks->all[i].state == CHUNK_NEW &&
            !node_chunk_is_listed(&change.now, chunks->all[i].name))
            chunks->all[i].state = CHUNK_LOADED; /* a later change in the batch has replaced it */
    node->value_type->list_chunks(node_value_body(node, before), change_note_replaced, &change);
}

bool node_chunks_detach(struct node *node, struct node_task *round, struct node_task **holder)
{
    struct round_chunks *chunks = round->round.chunks;
    bool is_changed = false;

    for (uint32_t i = 0; chunks && i < chunks->count; i++)
        is_changed |= chunks->all[i].state == CHUNK_NEW || chunks->all[i].state == CHUNK_REPLACED;
    *holder = is_changed ? node_task_for(node, TASK_ROUND,
                                         &(struct op){.ns = round->op.ns, .key = round->op.key})
                         : NULL;
    if (*holder) {
        (*holder)->hash_prefix = round->hash_prefix;
        (*holder)->may_use_reserve = round->may_use_reserve;
        (*holder)->round.chunks = chunks;
        chunks->status = STATUS_OK;
        round->round.chunks = NULL;
    }
    return *holder || !is_changed;
}

bool node_chunks_are_old(const struct node *node, const struct node_task *round)
{
    const struct round_chunks *chunks = round->round.chunks;

    for (uint32_t i = 0; chunks && i < chunks->count; i++)
        if (chunks->all[i].state == CHUNK_STORED)
            return node->wall_ms >=
                   crdt_stamp_ms(bytes_load_u64(chunks->all[i].name + 8)) + CHUNK_YOUNG_MS / 2;
    return false;
}

void node_chunks_finish(struct node *node, struct node_task *round, enum chunks_outcome outcome)
{
    struct round_chunks *chunks = round->round.chunks;
    uint32_t kept = 0;

    for (uint32_t i = 0; chunks && i < chunks->count; i++) {
        struct chunk_entry *chunk = &chunks->all[i];
        bool is_new = chunk->state == CHUNK_NEW || chunk->state == CHUNK_STORED;

        if (is_new || chunk->state == CHUNK_REPLACED)
            node_orphans_possible(node, round->hash_prefix);
        if (outcome == CHUNKS_CHOSEN ? chunk->state == CHUNK_REPLACED
                                     : outcome == CHUNKS_NOT_SENT && is_new)
            deletions_add(node, round, chunk->name);
        /* A deleted chunk belongs to an earlier root, so the next attempt must not fetch it. */
        if (outcome != CHUNKS_CHOSEN &&
            (chunk->state == CHUNK_LOADED ||
             (chunk->state == CHUNK_MISSING && chunks->status != STATUS_MISSING &&
              chunks->status != STATUS_CORRUPT)))
            chunks->all[kept++] = *chunk;
        else
            blob_drop(&chunk->bytes);
    }
    if (chunks)
        chunks->count = kept;
    if (kept == 0)
        node_chunks_free(round);
    deletions_run(node);
}

void node_chunks_end(struct node *node, struct list *holders, enum chunks_outcome outcome)
{
    list_drain (struct node_task, holder, holders, in_load) {
        if (node->fx)
            node_chunks_finish(node, holder, outcome);
        node_chunks_free(holder);
        if (node->fx)
            node_task_end(node, holder);
    }
}

static void chunks_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                              const struct crdt_object *object)
{
    write->has_chunks |= node_orphans_is_chunk(row_key, object);
    node_orphans_seen(node, row_key, object);
}

const struct node_subsystem node_chunks_subsystem = {.state_size = sizeof(struct node_chunks),
                                                     .close = node_chunks_close,
                                                     .row_queued = chunks_row_queued,
                                                     .row_scanned = node_orphans_seen,
                                                     .page_scanned = node_orphans_scan};
