/* node_nslock_holder.c: the peer that holds a namespace lock (node_nslock.h).
 *
 *   exclusive   JOINING --> DRAINING --> WORKING: the client's requests --> VALIDATING --> reply
 *   flush       JOINING --> DRAINING --> WORKING: node_flush.c ----------> VALIDATING --> reply
 *   snapshot    JOINING ---------------> WORKING: node_snapshot.c -----------------------> reply
 *   settings    JOINING --> DRAINING --> WORKING: node_settings.c, which replies
 *
 * If a member is lost, the holder starts again, unless its client may have deleted keys. Replies
 * only record what has happened; all decisions are taken in node_nslock_step. */
#include <stdlib.h>

#include "node_nslock_impl.h"

#define JOIN_SNAPSHOT_US INSTANT_MS(100) /* for which live peers beyond a quorum are awaited */
#define JOIN_EXCLUSIVE_US INSTANT_S(1)   /* longer, because the lock fences those that are late */
#define DRAIN_POLL_US INSTANT_MS(10)
#define SILENCE_US INSTANT_S(2) /* after which a member is lost */
#define IDLE_US INSTANT_S(1)    /* after which a lock is released if its client requests nothing */
#define RESTARTS_MAX 3u

static struct nslock_peer *holder_end(const struct nslock_holder *holder)
{
    return holder->peers + holder->peer_count;
}

static bool holder_changes_settings(const struct op *op)
{
    return op->kind == OP_SPACE_PUT || op->kind == OP_SPACE_DELETE;
}

static struct slice holder_names(const struct op *op)
{
    return op->kind == OP_NSLOCK ? op->nslock.names : op->ns;
}

static struct slice holder_prefix(const struct op *op)
{
    if (!holder_changes_settings(op))
        return op_key_prefix(op);
    if (op->kind != OP_SPACE_PUT || !op->space.is_in_place)
        return SLICE_NONE;
    return op->space.history_bytes > 0 ? SLICE_NONE : NSLOCK_NO_KEYS; /* it lists for files */
}

static struct nslock_peer *holder_peer(const struct nslock_holder *holder, uint64_t id8)
{
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++)
        if (peer->id8 == id8)
            return peer;
    return NULL;
}

struct nslock_holder *node_nslock_find(struct node *node, uint64_t id)
{
    if (node->state.nslocks)
        list_each (struct nslock_holder, holder, &node->state.nslocks->holders, link)
            if (holder->id == id)
                return holder;
    return NULL;
}

bool node_nslock_has_member(struct node *node, uint64_t id, uint64_t id8)
{
    const struct nslock_holder *holder = node_nslock_find(node, id);
    const struct nslock_peer *peer = holder ? holder_peer(holder, id8) : NULL;

    return peer && peer->is_member;
}

uint64_t node_nslock_time(struct node *node, uint64_t id)
{
    const struct nslock_holder *holder = node_nslock_find(node, id);

    return holder ? holder->time : 0;
}

bool node_nslock_is_held(struct node *node, uint64_t id)
{
    const struct nslock_holder *holder = node_nslock_find(node, id);

    return holder && !holder->is_lost && !node_nslock_has_stalled(node, holder);
}

bool node_nslock_propose(struct node *node, uint64_t id, const struct message *message)
{
    const struct nslock_holder *holder = node_nslock_find(node, id);
    bool has_others = false;

    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++) {
        if (!peer->is_member || peer->id8 == node->self)
            continue;
        (void)node_send(node, peer->id8, &(struct frame){.request = peer->lease}, message);
        has_others = true;
    }
    return has_others;
}

void node_nslock_listed(struct node *node, struct node_task *child,
                        const struct quorum_output *done)
{
    struct nslock_holder *holder = node_nslock_find(node, child->op.lock);

    if (!holder || child->done == node_group_heard)
        return;
    if (holder->snapshot)
        node_snapshot_listed(node, holder, done);
    else
        node_flush_listed(holder->flush, done);
}

/* --- polls */

static void holder_add_peer(struct nslock_holder *holder, uint64_t id8)
{
    if (!holder_peer(holder, id8) && holder->peer_count < CELL_MAX)
        holder->peers[holder->peer_count++] = (struct nslock_peer){.id8 = id8};
}

/* Sends the latest poll to every reachable peer, including this one. */
static void holder_send(struct node *node, struct nslock_holder *holder)
{
    struct writer members = effects_writer(node->fx, 8u * holder->peer_count + 1);
    struct message message = {.kind = MESSAGE_NSLOCK,
                              .nslock = {.id = holder->id,
                                         .poll = holder->poll,
                                         .mode = (uint8_t)holder->mode,
                                         .names = holder->scope.names,
                                         .prefix = holder->scope.prefix,
                                         .saves = holder->is_saving}};

    holder_add_peer(holder, node->self);
    node_each_peer (node, TO_REACHABLE, id8)
        holder_add_peer(holder, id8);
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++)
        if (peer->is_member && holder->mode >= NSLOCK_EXCLUSIVE)
            write_u64(&members, peer->id8);
    message.nslock.members = writer_done(&members);
    holder->polled_at = node->now;
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++) {
        peer->asked_at = peer->asked_at ? peer->asked_at : node->now;
        if (holder->is_saving && peer->id8 != node->self)
            node_space_send(node, peer->id8, holder->scope.names);
        if (peer->id8 == node->self)
            node_nslock_message(node, node->self, &message);
        else
            (void)node_send(node, peer->id8, &(struct frame){0}, &message);
    }
}

void node_nslock_poll(struct node *node, struct nslock_holder *holder)
{
    holder->poll++;
    holder_send(node, holder);
}

bool node_nslock_is_polled(const struct nslock_holder *holder)
{
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++)
        if (peer->is_member && peer->poll != holder->poll)
            return false;
    return true;
}

void node_nslock_announce(struct node *node, const struct nslock_holder *holder,
                          struct slice digests)
{
    struct message message = {.kind = MESSAGE_NSLOCKED,
                              .nslocked = {.id = holder->id, .is_drained = 1, .keys = digests}};

    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++) {
        if (peer->id8 == node->self)
            node_nslock_message(node, node->self, &message);
        else if (peer->is_member)
            (void)node_send(node, peer->id8, &(struct frame){0}, &message);
    }
}

void node_nslock_replied(struct node *node, uint64_t from, const struct message_nslocked *reply)
{
    struct nslock_holder *holder = node_nslock_find(node, reply->id);
    struct nslock_peer *peer = holder ? holder_peer(holder, from) : NULL;

    if (!peer)
        return;
    node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
    if (reply->poll == 0) {
        if (peer->is_member && holder->flush)
            node_flush_wanted(node, holder, reply->keys);
        return;
    }
    holder->is_lost |=
        peer->is_member && (reply->lease != peer->lease || reply->offset != peer->logged);
    if (peer->is_member && holder->snapshot)
        node_snapshot_changed(node, holder, reply->keys);
    /* A peer that was late no longer needs to be fenced once it delays its own clients. */
    peer->is_member |= holder->phase == NSLOCK_WORKING && reply->is_drained;
    if (holder->phase == NSLOCK_DRAINING && reply->time > holder->time &&
        !node_history_is_far(node, reply->time))
        holder->time = reply->time;
    peer->lease = reply->lease;
    peer->logged = reply->offset + reply->keys.size;
    peer->poll = reply->poll;
    peer->is_drained = reply->is_drained;
    peer->saved = (enum nslock_saved)reply->saved;
    peer->asked_at = 0;
}

enum status node_nslock_save(struct node *node, uint64_t id)
{
    struct nslock_holder *holder = node_nslock_find(node, id);
    bool is_pending = false, is_full = false;
    unsigned count = 0;
    uint64_t *saved;

    if (!holder)
        return STATUS_UNREACHABLE;
    saved = effects_alloc(node->fx, sizeof(*saved) * holder->peer_count);
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++) {
        is_pending |= peer->is_member && peer->saved == NSLOCK_UNSAVED;
        is_full |= peer->saved == NSLOCK_NO_SPACE;
        if (peer->saved == NSLOCK_SAVED)
            saved[count++] = peer->id8;
    }
    if (node_list_covers(node, node_class(node, holder->scope.names), CONSISTENCY_QUORUM, saved,
                         count))
        return STATUS_OK;
    if (!is_pending) /* the members were a quorum before the number of replicas changed */
        return is_full ? STATUS_NO_SPACE : STATUS_OK;
    if (!holder->is_saving || node->now >= holder->polled_at + DRAIN_POLL_US) {
        holder->is_saving = true;
        node_nslock_poll(node, holder);
    }
    return STATUS_INCOMPLETE;
}

/* Returns whether the members are a quorum of every partition of the scope. */
static bool holder_has_quorum(struct node *node, const struct nslock_holder *holder)
{
    uint64_t *members = effects_alloc(node->fx, 8u * holder->peer_count + 1);
    struct slice names = holder->scope.names;
    unsigned count = 0;

    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++)
        if (holder->phase == NSLOCK_JOINING ? peer->lease != 0 : peer->is_member)
            members[count++] = peer->id8;
    while (names.size > 0)
        if (!node_list_covers(node, node_class(node, node_nslock_next_name(&names)),
                              CONSISTENCY_QUORUM, members, count))
            return false;
    return true;
}

/* --- starting and finishing */

void node_nslock_free(struct nslock_holder *holder)
{
    list_remove(&holder->link);
    node_snapshot_free(holder->snapshot);
    node_flush_free(holder->flush);
    free(holder->peers);
    blob_drop(&holder->memory);
    free(holder);
}

static void holder_reply(struct node *node, struct nslock_holder *holder, enum status status)
{
    static const struct op erase = {.kind = OP_ERASE};
    const struct op *op = holder->flush && holder->phase == NSLOCK_WORKING ? &erase : &holder->op;
    struct result *result;

    if (!holder->asker)
        return;
    result = node_reply_status(node, op, holder->asker, status);
    result->lock = op->kind == OP_NSLOCK ? holder->id : 0;
    result->is_nslock = status == STATUS_UNREACHABLE && holder->is_lost;
    holder->asker = 0;
}

static void holder_release(struct node *node, struct nslock_holder *holder)
{
    holder->mode = NSLOCK_RELEASED;
    node_nslock_poll(node, holder);
}

/* Starts an attempt under the next id, which keeps the order among locks. False: out of memory. */
static bool holder_start(struct node *node, struct nslock_holder *holder)
{
    holder->id++;
    holder->phase = NSLOCK_JOINING;
    holder->mode = holder->op.kind == OP_LIST ? NSLOCK_TRACK : NSLOCK_EXCLUSIVE;
    holder->began = node->now;
    holder->is_lost = false;
    holder->peer_count = 0;
    node_snapshot_free(holder->snapshot);
    holder->snapshot = holder->op.kind == OP_LIST ? node_snapshot_new(node) : NULL;
    if (holder->op.kind == OP_LIST && !holder->snapshot)
        return false;
    node_nslock_poll(node, holder);
    return true;
}

enum status node_nslock_check(const struct node *node, const struct op *op)
{
    struct slice names = holder_changes_settings(op) ? SLICE_NONE : holder_names(op);
    struct place_cell next;

    while (names.size > 0)
        if (!node_is_ordered(node, node_nslock_next_name(&names)))
            return STATUS_UNSUPPORTED;
    return node_cell_depth(node) > 0 || place_cell_next(node->place, &next) ? STATUS_NO_ORDER
                                                                            : STATUS_OK;
}

static enum status holder_new(struct node *node, const struct op *op, ticket asker)
{
    struct nslock_holder *holder = node_nslocks(node) ? calloc(1, sizeof(*holder)) : NULL;

    if (!holder)
        return STATUS_OVERLOAD;
    list_push_back(&node->state.nslocks->holders, &holder->link);
    holder->peers = malloc(CELL_MAX * sizeof(*holder->peers));
    holder->id = prng_next(&node->prng) >> 1;
    holder->asker = asker;
    if (holder->peers && node_op_keep(&holder->op, &holder->memory, op)) {
        holder->scope.names = holder_names(&holder->op);
        holder->scope.prefix = holder_prefix(&holder->op);
        if (holder_start(node, holder))
            return STATUS_OK;
    }
    node_nslock_free(holder);
    return STATUS_OVERLOAD;
}

void node_nslock_ask(struct node *node, const struct op *op, ticket asker)
{
    struct nslock_holder *holder = node_nslock_find(node, op->lock);
    enum status status;

    if (holder) {
        ensure(!holder->flush || op->kind == OP_NSLOCK);
        holder->asker = asker;
        if (op->kind == OP_ERASE) {
            holder->mode = NSLOCK_FLUSH;
            /* The client may have written under the lock. */
            holder->time = node_nslock_next_time(node, &holder->scope, holder->time);
            holder->flush = node_flush_new(node, &holder->scope);
            holder->is_lost |= !holder->flush;
        } else {
            holder->phase = NSLOCK_VALIDATING;
        }
        node_nslock_poll(node, holder);
        return;
    }
    ensure(op->kind != OP_ERASE); /* node_nslock_intercepts has found its holder */
    status = node_nslock_check(node, op);
    if (status == STATUS_OK)
        status = holder_new(node, op, asker);
    if (status != STATUS_OK)
        (void)node_reply_status(node, op, asker, status);
}

/* --- the phases. INCOMPLETE: the holder continues. */

/* Makes members of the peers that have replied, once they are a quorum. */
static enum status holder_join(struct node *node, struct nslock_holder *holder)
{
    bool is_brief = holder->snapshot && holder->restarts == 0;
    instant until = holder->began + (is_brief ? JOIN_SNAPSHOT_US : JOIN_EXCLUSIVE_US);

    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++) {
        if (node->now < until && peer->lease == 0 && node_rank(node, peer->id8) == RANK_ALIVE) {
            node_wake_by(node, SUBSYSTEM_NSLOCKS, until);
            return STATUS_INCOMPLETE;
        }
    }
    if (!holder_has_quorum(node, holder))
        return node->now < holder->began + SILENCE_US ? STATUS_INCOMPLETE : STATUS_UNREACHABLE;
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++)
        peer->is_member = peer->lease != 0;
    holder->layout = place_layout(node->place);
    holder->phase = holder->snapshot ? NSLOCK_WORKING : NSLOCK_DRAINING;
    if (!holder->snapshot)
        node_nslock_poll(node, holder); /* sends the list of members */
    return STATUS_INCOMPLETE;
}

/* Starts the client's request again, now under the lock. Its task sends the reply. */
static void holder_change_settings(struct node *node, struct nslock_holder *holder,
                                   node_nslock_start *start)
{
    ticket asker = holder->asker;

    holder->asker = 0;
    holder->op.lock = holder->id;
    effects_hold_blob(node->fx, blob_take(holder->memory));
    start(node, &holder->op, asker);
    node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now + DRAIN_POLL_US);
}

static enum status holder_drain(struct node *node, struct nslock_holder *holder,
                                node_nslock_start *start)
{
    /* A lock that goes first may have begun after its holder replied to this one. */
    bool is_drained = !node_nslock_is_preceded(node, holder);

    if (node->now >= holder->began + INSTANT_MS(REQUEST_TIMEOUT_MAX_MS))
        return STATUS_OVERLOAD;
    if (!node_nslock_is_polled(holder))
        return STATUS_INCOMPLETE;
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++)
        is_drained &= !peer->is_member || peer->is_drained;
    if (is_drained) {
        holder->phase = NSLOCK_WORKING;
        holder->used_at = node->now;
        if (holder_changes_settings(&holder->op))
            holder_change_settings(node, holder, start);
        else
            holder_reply(node, holder, STATUS_OK);
    } else if (node->now >= holder->polled_at + DRAIN_POLL_US) {
        node_nslock_poll(node, holder);
    } else {
        node_wake_by(node, SUBSYSTEM_NSLOCKS, holder->polled_at + DRAIN_POLL_US);
    }
    return STATUS_INCOMPLETE;
}

static bool holder_has_task(struct node *node, const struct nslock_holder *holder)
{
    pool_each (const struct node_task, task, &node->tasks)
        if (task->id != 0 && task->op.lock == holder->id)
            return true;
    return false;
}

/* Keeps an exclusive lock for as long as its client has requests in flight. */
static enum status holder_work(struct node *node, struct nslock_holder *holder)
{
    if (holder_changes_settings(&holder->op)) {
        node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now + DRAIN_POLL_US);
        return holder_has_task(node, holder) ? STATUS_INCOMPLETE : STATUS_CLOSED;
    }
    if (node->now >= holder->used_at + NSLOCK_RENEW_US && holder_has_task(node, holder))
        holder->used_at = node->now;
    return node->now < holder->used_at + IDLE_US ? STATUS_INCOMPLETE : STATUS_CLOSED;
}

/* Advances a flush, and replies to its OP_ERASE. It finishes even if the client has gone. */
static enum status holder_flush(struct node *node, struct nslock_holder *holder)
{
    enum status status = node_flush_step(node, holder);

    if (status != STATUS_OK || holder->is_flushed)
        return status;
    holder->is_flushed = true;
    holder->used_at = node->now;
    holder_reply(node, holder, STATUS_OK);
    return STATUS_OK;
}

bool node_nslock_has_stalled(const struct node *node, const struct nslock_holder *holder)
{
    return holder->peer_count > 1 && node->now >= holder->polled_at + NSLOCK_LEASE_US;
}

/* Returns whether a peer has left the cluster, or has been silent for too long. */
static bool holder_misses(const struct node *node, const struct nslock_peer *peer)
{
    return peer->asked_at != 0 && peer->id8 != node->self &&
           (node->now >= peer->asked_at + SILENCE_US || node_rank(node, peer->id8) == RANK_LEFT);
}

/* Returns whether the holder can no longer rely on its members. */
static bool holder_is_lost(struct node *node, struct nslock_holder *holder)
{
    holder->is_lost |= node_nslock_has_stalled(node, holder);
    /* A peer that is about to leave releases its locks while the members still listen to it. */
    holder->is_lost |= node->is_leaving && !holder->snapshot;
    for (struct nslock_peer *peer = holder->peers; peer < holder_end(holder); peer++)
        holder->is_lost |= peer->is_member && holder_misses(node, peer);
    /* New settings change the layout. The listing before them has checked the quorum itself. */
    if (holder->phase != NSLOCK_JOINING && holder->layout != place_layout(node->place) &&
        !holder_changes_settings(&holder->op)) {
        holder->is_lost |= holder->snapshot || !holder_has_quorum(node, holder);
        holder->layout = place_layout(node->place);
    }
    return holder->is_lost;
}

static enum status holder_advance(struct node *node, struct nslock_holder *holder,
                                  node_nslock_start *start)
{
    bool is_deleting = !holder->snapshot && holder->phase >= NSLOCK_WORKING;

    if (node->phase != NODE_OPEN || !node->is_founded)
        return STATUS_NOT_READY;
    if (!holder->asker && !is_deleting)
        return STATUS_CLOSED; /* the request was cancelled */
    /* A lock that waits for a flush would block all clients, so its request is delayed instead. */
    if (!is_deleting && !holder->snapshot && node_nslock_is_flushing(node, &holder->scope) &&
        node_nslock_intercepts(node, &holder->op, holder->asker)) {
        holder->asker = 0;
        return STATUS_CLOSED;
    }
    if (holder_is_lost(node, holder)) {
        if (is_deleting || holder->restarts++ == RESTARTS_MAX)
            return STATUS_UNREACHABLE;
        holder_release(node, holder);
        return holder_start(node, holder) ? STATUS_INCOMPLETE : STATUS_OVERLOAD;
    }
    if (holder->phase == NSLOCK_JOINING) {
        enum status status = holder_join(node, holder);

        if (holder->phase == NSLOCK_JOINING)
            return status;
    }
    if (holder->snapshot)
        return node_snapshot_step(node, holder);
    if (holder->phase == NSLOCK_DRAINING)
        return holder_drain(node, holder, start);
    if (holder->flush) {
        enum status status = holder_flush(node, holder);

        if (status != STATUS_OK)
            return status;
    }
    if (holder->phase == NSLOCK_WORKING)
        return holder_work(node, holder);
    return node_nslock_is_polled(holder) ? STATUS_OK : STATUS_INCOMPLETE;
}

/* Makes the deletions under a lost lock time out, because other clients may be writing again. */
static void holder_expire_requests(struct node *node, const struct nslock_holder *holder)
{
    pool_each (struct node_task, task, &node->tasks) {
        if (task->id == 0 || task->kind != TASK_CLIENT || task->op.lock != holder->id ||
            !node_op_is_write(&task->op))
            continue;
        task->deadline = node->now;
        if (task->step == STEP_PAUSE)
            node_task_fail(node, task, STATUS_DEADLINE);
        else
            heap_set(&node->timers, &task->timer.in_timers, node->now);
    }
}

void node_nslock_step(struct node *node, struct nslock_holder *holder, node_nslock_start *start)
{
    enum status status = holder_advance(node, holder, start);

    if (status != STATUS_INCOMPLETE) {
        if (holder->is_lost)
            holder_expire_requests(node, holder);
        holder_release(node, holder);
        holder_reply(node, holder, status);
        node_nslock_free(holder);
    } else if (node->now >= holder->polled_at + NSLOCK_RENEW_US) {
        holder_send(node, holder);
    }
}
