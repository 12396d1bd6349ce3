/* node_watch_tell.c: what was read of a key, and which watchers it is news to.
 *
 * Each of the owners tells of each commit. What was told last of a key is remembered by the
 * fingerprint of its row, which is in the notice: the others then cost nothing. A read may also
 * find less than an owner has told of, or than the read before, while a write has not come to all
 * owners yet. That would be old news: the key waits for the next notice, or for the next second,
 * and then anything is taken, since stamps also go when rows are settled. */
#include "node_watch_impl.h"

/* What a read was about, and what came of it. */
struct watch_answer {
    struct op op;
    const struct node_outcome *outcome;
    bool expires_soon; /* the value is live, but may have expired by its owner's clock */
};

static uint64_t watch_fingerprint(const struct node *node, const struct op *op, uint64_t prefix,
                                  const struct crdt_object *object)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct hash16 fingerprint = crdt_object_fingerprint(
        node->founding.hash_seed, store_key_obj(prefix, op->ns, op->key, room), object);

    return bytes_load_u64(fingerprint.bytes);
}

/* Tells whether there must be something newer than what was read. */
static bool watch_is_early(const struct node_watch *watch, const struct node_watch_key *key,
                           const struct node_watch_told *now)
{
    const struct node_watch_told *told = &watch->told[now->hash % watch->told_max];

    ensure(watch->told);
    return !key->is_late &&
           (now->stamp < key->asked || (told->hash == now->hash && now->stamp < told->stamp));
}

/* Tells whether what was read is news to the watcher, and remembers it. Rows of keys with one order
 * also change by rounds that change nothing. */
static bool watch_is_news(struct node_watch *watch, const struct node_watch_key *key,
                          const struct node_watch_told *now)
{
    struct node_watch_told *told = &watch->told[now->hash % watch->told_max];
    /* Each GC round reports the expiry again, and the row may be collected before it is read. */
    bool is_repeated = key->is_expired && key->newest == 0 && told->hash == now->hash &&
                       !told->is_live && !now->is_live;
    /* If this peer's clock is ahead, it has reported the expiry while clients could still read and
     * cache the value. A watch for CLIENT TRACKING therefore gets an owner's report as well. */
    bool was_early =
        is_repeated && !told->is_expired && watch->receive && !watch->op.watch.awaits_gc;

    if (told->hash == now->hash && told->shown == now->shown && told->is_live == now->is_live &&
        !key->is_part && !was_early)
        return false;
    *told = *now;
    told->is_expired = key->is_expired && !now->is_live;
    return !is_repeated || was_early;
}

static void watch_tell(struct node *node, struct node_watch *watch, const struct op *op,
                       const struct node_outcome *outcome, bool is_expired)
{
    struct result *result = node_reply_client(node, op, watch->ticket, outcome);
    const struct result_value *winner = result->value_count ? result->values : NULL;

    if (result->value_count > 1) /* parts of one counter are one value */
        result->value_count = crdt_object_live_count(&node->object_c);
    result->watch.event = result->status == STATUS_MISSING ? WATCH_DELETE
                          : result->value_count > 1        ? WATCH_CONFLICT
                                                           : WATCH_PUT;
    /* A tombstone that expires far in the future was left by WATCH, not by an expiry. */
    if ((winner && winner->is_tombstone && winner->expires_ms &&
         winner->expires_ms != CRDT_PURGED &&
         winner->expires_ms <= node_wall_ms(node) + EDIT_HOLD_MS / 2) ||
        (result->watch.event == WATCH_DELETE && is_expired))
        result->watch.reason = REASON_EXPIRED;
    result->watch.key = op->key;
    node_watch_said(node, watch, result);
}

/* A GET that waits: answers it if there is something to say. */
static void watch_answer(struct node *node, struct node_watch *watch, const struct op *op,
                         const struct node_outcome *outcome)
{
    const struct crdt_object *object = &node->object_c;
    uint16_t index;
    bool is_there = outcome->status == STATUS_OK && crdt_object_winner(object, &index) &&
                    object->values[index].kind != CRDT_TOMBSTONE;
    bool is_news = op->condition ? node_condition_holds(op, object) : is_there;

    if (outcome->status == STATUS_OK && !is_news && !watch->is_over)
        return;
    (void)node_reply_client(node, op, watch->ticket, outcome);
    node_watch_end(node, watch);
}

/* Handles a long poll whose read has failed because its namespace is moving. Like any request, it
 * waits for the end of the move, and fails when its timeout has passed too. */
static void watch_await_move(struct node *node, struct node_watch *watch,
                             struct node_watch_key *key)
{
    static const struct node_outcome overload = {.status = STATUS_OVERLOAD};
    uint32_t timeout_ms =
        watch->op.timeout_ms ? watch->op.timeout_ms : node->config.request_timeout_ms;

    key->is_stuck = true;
    if (node->now < watch->until + INSTANT_MS(timeout_ms))
        return;
    node_reply_client(node, &watch->op, watch->ticket, &overload)->is_nslock = true;
    node_watch_end(node, watch);
}

/* What a read found of a key, for one of those who wait for it. */
static void watch_found(struct node *node, struct node_watch *watch, struct node_watch_key *key,
                        const struct node_watch_told *now, const struct watch_answer *answer)
{
    struct node_watch_key was = *key;

    ensure(key->read != 0);
    key->read = 0;
    watch->ahead -= watch->ahead > 0;
    node_watch_queue(node, watch);
    if (watch->op.kind == OP_GET && answer->outcome->status != STATUS_OK &&
        node_space_is_moving(node, watch->op.ns)) {
        watch_await_move(node, watch, key);
        return;
    }
    if (watch->op.kind != OP_GET &&
        (answer->outcome->status != STATUS_OK || watch_is_early(watch, &was, now))) {
        key->is_stuck = !was.is_again;
        return;
    }
    if (was.is_expired && was.newest == 0 && answer->expires_soon) {
        key->is_stuck = !was.is_again; /* no further notice may come, so the next tick reads it */
    } else if (!was.is_again || (!was.is_mixed && was.fingerprint == now->fingerprint)) {
        node_watch_drop(watch, key);
    } else {
        key->is_part = key->is_part_again;
        key->is_late = false;
    }
    if (watch->op.kind == OP_GET)
        watch_answer(node, watch, &answer->op, answer->outcome);
    else if (watch_is_news(watch, &was, now))
        watch_tell(node, watch, &answer->op, answer->outcome, was.is_expired);
}

/* Shows what was read as it is now, in the node's scratch. */
static void watch_look(struct node *node, uint64_t prefix, struct watch_answer *answer,
                       struct node_watch_told *now)
{
    struct crdt_object *object = &node->object_c;
    uint64_t next_ms; /* it changes when a sibling expires, unlike the fingerprint */
    bool has_order;
    uint16_t index;

    crdt_object_clear(object);
    if (answer->outcome->status != STATUS_OK ||
        crdt_object_decode(answer->outcome->object, object) != STATUS_OK)
        return;
    now->fingerprint = watch_fingerprint(node, &answer->op, prefix, object);
    now->stamp = crdt_object_stamp_max(object);
    node_space_resolve(node, &answer->op, object);
    has_order = node_space_is_strong(node, answer->op.ns, answer->op.key);
    next_ms = crdt_object_next_expiry(object, node_wall_ms(node));
    (void)crdt_object_expire(object, node_wall_ms(node));
    now->shown = has_order ? crdt_object_stamp_max(object) : now->fingerprint + next_ms;
    now->is_live =
        crdt_object_winner(object, &index) && object->values[index].kind != CRDT_TOMBSTONE;
    answer->expires_soon = now->is_live && next_ms <= node_wall_ms(node) + CLOCK_SKEW_MS;
}

/* The streams that may have shared a read. */
struct watch_readers {
    uint64_t *ids;
    uint32_t *count;
};

static void watch_collect(struct node *node, struct node_watch *watch, const void *context)
{
    const struct watch_readers *readers = context;

    (void)node;
    if (!watch->is_wait)
        readers->ids[(*readers->count)++] = watch->id;
}

void node_watch_heard(struct node *node, struct node_task *task, const struct node_outcome *outcome)
{
    struct watch_answer answer = {.op = task->op, .outcome = outcome};
    struct node_watch_told now = {.hash = node_watch_hash(node, task->op.key)};
    uint64_t prefix = task->hash_prefix, read = task->parent;
    uint64_t ids[NODE_WATCHERS_MAX];
    uint32_t count = 0;

    ensure(read != 0 && node->state.watches->open_reads > 0);
    node->state.watches->open_reads--;
    answer.op.ns = effects_copy(node->fx, task->op.ns);
    answer.op.key = effects_copy(node->fx, task->op.key);
    answer.op.session = effects_copy(node->fx, task->op.session);
    node_task_end(node, task);
    watch_look(node, prefix, &answer, &now);
    if (read & WATCH_READ_OWN)
        ids[count++] = read & ~WATCH_READ_OWN;
    else
        node_watch_each(node, answer.op.ns, answer.op.key, watch_collect,
                        &(struct watch_readers){ids, &count});
    while (count-- > 0) {
        struct node_watch *watch = node_watch_find(node, ids[count]);
        struct node_watch_key *key = watch ? node_watch_key(watch, now.hash, answer.op.key) : NULL;

        if (key && key->read == read)
            watch_found(node, watch, key, &now, &answer);
    }
    node_watch_read_all(node);
}
