/* node_flush.c: the holder of an exclusive lock empties its namespaces while clients already use
 * them again (docs/internals/namespace-lock.md#lazy-flushes).
 *
 *   the walk lists a key --no client wants it--> delete it
 *   a member wants a key --ahead of the walk---> delete it --> announce that it is clean
 *
 * A member starts a request only when all its keys are clean, and the holder deletes each key only
 * once. So no client sees an old value, and no new value is deleted. */
#include <stdlib.h>

#include "files.h"
#include "node_nslock_impl.h"

#define FLUSH_PAGE 512u             /* keys; listing them reads their values */
#define FLUSH_WANTED_MAX (1u << 20) /* keys; requests for further ones wait for the end */
#define FLUSH_BYTES_MAX (32u << 20) /* of a queue */
#define FLUSH_OPEN_MAX 128u         /* requests in flight, for each of the two queues */
#define FLUSH_OPEN_BYTES (2u * VALUE_SIZE_MAX) /* of the values that the walk deletes at once */
#define FLUSH_REQUEST_US INSTANT_S(10)
#define FLUSH_RETRY_US INSTANT_MS(100)
#define FLUSH_RETRIES_MAX 50u /* pauses for one page */

/* The names of the chunks of files begin with this, so they sort before all paths. A flush of whole
 * namespaces leaves them for a second pass, so that a failure leaves no file without its chunks. A
 * flush of a prefix has only one pass, and leaves chunks to the collector. */
#define FLUSH_LATE_PREFIX "\1"
enum flush_pass { FLUSH_ONLY, FLUSH_EARLY, FLUSH_LATE };

struct flush_queue {
    struct buffer keys; /* as written by node_flush_append */
    size_t at;          /* the next one */
    uint32_t open;      /* requests in flight */
    uint32_t largest;   /* the size of the largest value in the page; 0 for urgent keys */
};

struct nslock_flush {
    struct slice names;  /* the namespaces that are not completely listed */
    struct buffer after; /* the last key that was listed in the first of them */
    bool is_listing;
    enum flush_pass pass;
    struct flush_queue listed;
    struct flush_queue urgent; /* wanted keys, and deletions to repeat */
    struct map deleting;       /* the digests of the keys in `urgent` or in flight */
    struct map wanted;         /* those that members have requested */
    struct buffer clean;       /* digests to announce */
    struct hash16 marker;      /* the digest of the last upload marker that the walk has reached */
    instant retry_at;
    unsigned retries;
    enum status status; /* the first fatal error */
};

bool node_flush_append(struct buffer *keys, struct slice ns, struct slice key)
{
    size_t size = 3 + ns.size + key.size;
    uint8_t *at = buffer_reserve(keys, size);
    struct writer out;

    if (!at)
        return false;
    out = writer_over(at, size);
    write_sized8(&out, ns);
    write_sized16(&out, key);
    keys->size += size;
    return true;
}

/* Reads what node_flush_append has written. */
static bool flush_take(struct reader *in, struct slice *ns, struct slice *key)
{
    if (reader_left(in) == 0)
        return false;
    *ns = read_slice(in, read_u8(in));
    *key = read_slice(in, read_u16(in));
    return !in->is_bad && key->size <= KEY_SIZE_MAX && store_name_is_sound(*key);
}

struct slice node_flush_digest(const struct node *node, struct slice ns, struct slice key,
                               struct hash16 *digest)
{
    struct hash16 seed = hash_sip128(node->founding.hash_seed, ns.data, ns.size);

    *digest = hash_sip128(seed.bytes, key.data, key.size);
    return slice_of(digest->bytes, sizeof(digest->bytes));
}

struct nslock_flush *node_flush_new(struct node *node, const struct nslock_scope *scope)
{
    struct nslock_flush *flush = calloc(1, sizeof(*flush));

    if (!flush)
        return NULL;
    flush->names = scope->names;
    flush->pass = scope->prefix.size == 0 ? FLUSH_EARLY : FLUSH_ONLY;
    buffer_init(&flush->after, KEY_SIZE_MAX);
    buffer_init(&flush->listed.keys, FLUSH_BYTES_MAX);
    buffer_init(&flush->urgent.keys, FLUSH_BYTES_MAX);
    buffer_init(&flush->clean, NSLOCK_KEYS_MAX);
    map_init(&flush->deleting, UINT32_MAX, node->founding.hash_seed);
    map_init(&flush->wanted, FLUSH_WANTED_MAX, node->founding.hash_seed);
    return flush;
}

void node_flush_free(struct nslock_flush *flush)
{
    if (!flush)
        return;
    buffer_close(&flush->after);
    buffer_close(&flush->listed.keys);
    buffer_close(&flush->urgent.keys);
    buffer_close(&flush->clean);
    map_close(&flush->deleting);
    map_close(&flush->wanted);
    free(flush);
}

/* Returns whether every old key of this pass is deleted. */
static bool flush_is_walked(const struct nslock_flush *flush)
{
    return flush->names.size == 0 && flush->listed.keys.size == 0 && flush->deleting.count == 0;
}

/* Returns whether the walk has passed a key, which is then deleted or in `deleting`. */
static bool flush_has_passed(const struct nslock_flush *flush, struct slice ns, struct slice key)
{
    struct reader in = reader_over(buffer_slice(&flush->listed.keys));
    struct nslock_scope later = {.names = flush->names};
    struct slice next_ns, next_key;

    if (flush->pass ==
        (slice_has_prefix(key, slice_text(FLUSH_LATE_PREFIX)) ? FLUSH_EARLY : FLUSH_LATE))
        return flush->pass == FLUSH_LATE; /* the key belongs to the other pass */
    in.at = flush->listed.at;
    if (flush_take(&in, &next_ns, &next_key) && slice_equal(ns, next_ns))
        return slice_compare(key, next_key) < 0;
    if (flush->after.size > 0 && slice_equal(ns, node_nslock_next_name(&later.names)))
        return slice_compare(key, buffer_slice(&flush->after)) <= 0;
    return !node_nslock_has_key(&later, ns, key);
}

static bool flush_spares(const struct node *node, const struct nslock_flush *flush, struct slice ns,
                         struct slice key)
{
    return node_value_survives_erase(node, ns, key, flush->pass != FLUSH_ONLY);
}

/* Queues an announcement. If there is no space for it, the member will repeat its request. */
static void flush_announce(struct nslock_flush *flush, struct slice digest)
{
    (void)buffer_append(&flush->clean, digest.data, digest.size);
}

void node_flush_wanted(struct node *node, struct nslock_holder *holder, struct slice keys)
{
    struct nslock_flush *flush = holder->flush;
    struct reader in = reader_over(keys);
    struct slice ns, key;

    while (flush_take(&in, &ns, &key) && node_nslock_has_key(&holder->scope, ns, key)) {
        struct hash16 hash;
        struct slice digest = node_flush_digest(node, ns, key, &hash);
        bool is_deleting = map_get(&flush->deleting, digest);

        if (!is_deleting && (flush_has_passed(flush, ns, key) || map_get(&flush->wanted, digest) ||
                             flush_spares(node, flush, ns, key))) {
            flush_announce(flush, digest);
        } else if (flush->urgent.keys.size < FLUSH_BYTES_MAX / 2 &&
                   map_put(&flush->wanted, digest, flush) == STATUS_OK && !is_deleting &&
                   (map_put(&flush->deleting, digest, flush) != STATUS_OK ||
                    !node_flush_append(&flush->urgent.keys, ns, key))) {
            flush->status = STATUS_MEMORY;
            return;
        }
    }
}

/* --- children */

void node_flush_listed(struct nslock_flush *flush, const struct quorum_output *done)
{
    struct slice rest = flush->names, ns = node_nslock_next_name(&rest), last = SLICE_NONE;

    flush->listed.largest = 0;
    for (uint32_t i = 0; i < done->item_count; i++) {
        last = done->items[i].key;
        if (done->items[i].winner.body_size > flush->listed.largest)
            flush->listed.largest = done->items[i].winner.body_size;
        if (!node_flush_append(&flush->listed.keys, ns, last))
            flush->status = STATUS_MEMORY;
    }
    flush->after.size = 0;
    flush->retries = 0;
    if (!done->is_truncated || done->item_count == 0)
        flush->names = rest;
    else if (!buffer_append(&flush->after, last.data, last.size))
        flush->status = STATUS_MEMORY;
}

/* Pauses the flush after a request has failed without any effect. */
static void flush_back_off(struct node *node, struct nslock_flush *flush, enum status status)
{
    if (node->now < flush->retry_at)
        return;
    flush->retry_at = node->now + FLUSH_RETRY_US;
    if (++flush->retries > FLUSH_RETRIES_MAX)
        flush->status = status;
}

static void flush_deleted(struct node *node, struct nslock_flush *flush, const struct op *op,
                          const struct node_outcome *outcome)
{
    struct hash16 hash;
    struct slice digest = node_flush_digest(node, op->ns, op->key, &hash);

    /* PRECONDITION: the key is a held lock, which stays. */
    if (outcome->status == STATUS_OK || outcome->status == STATUS_PRECONDITION) {
        (void)map_remove(&flush->deleting, digest);
        if (map_get(&flush->wanted, digest))
            flush_announce(flush, digest);
    } else if (outcome->outcome == OUTCOME_NOT_STORED && outcome->status != STATUS_DEADLINE &&
               node_flush_append(&flush->urgent.keys, op->ns, op->key)) {
        flush_back_off(node, flush, outcome->status);
    } else {
        flush->status = outcome->status; /* it may still happen, or has held up the lock too long */
    }
}

static void flush_child_done(struct node *node, struct node_task *child,
                             const struct node_outcome *outcome)
{
    struct nslock_holder *holder = node_nslock_find(node, child->op.lock);
    struct nslock_flush *flush = holder ? holder->flush : NULL;

    if (flush && child->op.kind == OP_LIST) {
        flush->is_listing = false;
        if (outcome->status != STATUS_OK)
            flush_back_off(node, flush, outcome->status);
    } else if (flush) {
        (child->part ? &flush->urgent : &flush->listed)->open--;
        flush_deleted(node, flush, &child->op, outcome);
    }
    if (flush)
        node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
    node_task_end(node, child);
}

/* Creates a child, which the caller begins. NULL: the peer is overloaded. */
static struct node_task *flush_child(struct node *node, struct nslock_holder *holder, struct op op,
                                     bool is_urgent)
{
    struct node_task *child;

    op.lock = holder->id;
    op.writer = holder->op.writer;
    op.is_brief = true;
    child = node_own_task(node, &op, node->now + FLUSH_REQUEST_US);
    if (child)
        node_task_child(child, flush_child_done, 0, is_urgent);
    else
        flush_back_off(node, holder->flush, STATUS_OVERLOAD);
    return child;
}

static void flush_list(struct node *node, struct nslock_holder *holder)
{
    struct nslock_flush *flush = holder->flush;
    struct slice names = flush->names;
    struct op op = {.kind = OP_LIST,
                    .ns = node_nslock_next_name(&names),
                    .list = {.prefix = holder->scope.prefix,
                             .after = buffer_slice(&flush->after),
                             .cursor.stamp = 1, /* no watch continues from here */
                             .limit = FLUSH_PAGE}};
    struct node_task *child;

    if (flush->pass == FLUSH_LATE)
        op.list.prefix = slice_text(FLUSH_LATE_PREFIX);
    else if (flush->pass == FLUSH_EARLY && op.list.after.size == 0)
        op.list.after = slice_text(FLUSH_LATE_PREFIX "\xff");
    child = flush_child(node, holder, op, false);
    flush->is_listing = child != NULL;
    if (child)
        node_task_begin(node, child);
}

/* Starts the deletion of a queue's next key. A listed key is skipped if a client has wanted it. */
static void flush_delete_next(struct node *node, struct nslock_holder *holder,
                              struct flush_queue *queue)
{
    struct nslock_flush *flush = holder->flush;
    struct reader in = reader_over(buffer_slice(&queue->keys));
    struct op op = {.kind = OP_DELETE, .kv.time = holder->time, .kv.bulk = BULK_YES};
    bool is_urgent = queue == &flush->urgent;
    struct node_task *child;
    struct hash16 hash;
    struct slice digest;

    in.at = queue->at;
    (void)flush_take(&in, &op.ns, &op.key);
    digest = node_flush_digest(node, op.ns, op.key, &hash);
    if (!is_urgent && file_key_is_marker(op.key))
        flush->marker = hash;
    if (!is_urgent &&
        (map_get(&flush->wanted, digest) || flush_spares(node, flush, op.ns, op.key))) {
        queue->at = in.at;
    } else if ((child = flush_child(node, holder, op, is_urgent))) {
        if (map_put(&flush->deleting, digest, flush) != STATUS_OK)
            flush->status = STATUS_MEMORY;
        queue->at = in.at;
        queue->open++;
        node_task_begin(node, child);
    }
}

/* Returns whether the walk must wait for the deletion of a marker (see file_key_is_marker). */
static bool flush_awaits_marker(struct nslock_flush *flush, const struct flush_queue *queue)
{
    return queue == &flush->listed &&
           map_get(&flush->deleting, slice_of(flush->marker.bytes, sizeof(flush->marker.bytes)));
}

static void flush_delete(struct node *node, struct nslock_holder *holder, struct flush_queue *queue)
{
    struct buffer *keys = &queue->keys;

    while (queue->at < keys->size && queue->open < FLUSH_OPEN_MAX &&
           (uint64_t)queue->open * queue->largest < FLUSH_OPEN_BYTES &&
           node->now >= holder->flush->retry_at && holder->flush->status == STATUS_OK &&
           !flush_awaits_marker(holder->flush, queue))
        flush_delete_next(node, holder, queue);
    if (queue->at > keys->size / 2) {
        memmove(keys->data, keys->data + queue->at, keys->size - queue->at);
        keys->size -= queue->at;
        queue->at = 0;
    }
}

enum status node_flush_step(struct node *node, struct nslock_holder *holder)
{
    struct nslock_flush *flush = holder->flush;

    flush_delete(node, holder, &flush->urgent);
    flush_delete(node, holder, &flush->listed);
    if (flush->pass == FLUSH_EARLY && flush_is_walked(flush)) {
        flush->pass = FLUSH_LATE;
        flush->names = holder->scope.names;
    }
    if (flush->names.size > 0 && flush->listed.keys.size == 0 && !flush->is_listing &&
        node->now >= flush->retry_at)
        flush_list(node, holder);
    if (flush->status != STATUS_OK)
        return flush->status;
    if (flush->clean.size > 0)
        node_nslock_announce(node, holder, buffer_slice(&flush->clean));
    flush->clean.size = 0;
    if (node->now < flush->retry_at)
        node_wake_by(node, SUBSYSTEM_NSLOCKS, flush->retry_at);
    return flush_is_walked(flush) ? STATUS_OK : STATUS_INCOMPLETE;
}
