/* node_nslock_lease.c: what every peer does while a namespace lock exists (node_nslock.h). Requests
 * are delayed at the entry peer, before they start. So those in flight, including transactions,
 * finish undisturbed, and a delayed request that starts has its whole default timeout. */
#include <stdlib.h>

#include "files.h"
#include "node_nslock_impl.h"

#define LEASE_CLEAN_MAX (1u << 18)  /* keys that a member remembers */
#define LEASE_REDIS_DELAY_MS 30000u /* Redis clients expect to wait, and set no timeout */

struct nslock_lease {
    struct list link;
    uint64_t id;     /* of the lock */
    uint64_t number; /* at random, so that the holder notices a lease that was created again */
    uint32_t poll;
    enum nslock_mode mode;
    struct blob *names, *prefix, *members;
    struct nslock_scope scope;
    instant began, expires;
    instant fenced_at; /* when the list of members arrived; 0: not yet */
    struct buffer log; /* n x (size u16 | key) */
    uint64_t logged;   /* bytes that were sent or dropped before those in `log` */
    /* During a flush: */
    uint64_t holder;
    struct map clean;     /* the digests that the holder has announced */
    struct map requested; /* those requested since the last poll; a lost request is then repeated */
    struct buffer wanted; /* the keys of the next request */
};

struct nslock_delayed {
    struct list link;
    struct op op;
    struct blob *memory;
    ticket asker;
    instant since;
    bool is_lifted; /* a lease that delayed it has ended */
};

struct node_nslocks *node_nslocks(struct node *node)
{
    if (!node->state.nslocks && (node->state.nslocks = calloc(1, sizeof(*node->state.nslocks)))) {
        list_init(&node->state.nslocks->holders);
        list_init(&node->state.nslocks->leases);
        list_init(&node->state.nslocks->delayed);
    }
    return node->state.nslocks;
}

/* --- scopes */

struct slice node_nslock_next_name(struct slice *names)
{
    const uint8_t *space = memchr(names->data, ' ', names->size);
    struct slice name = slice_of(names->data, space ? (size_t)(space - names->data) : names->size);

    *names = space ? slice_of(space + 1, names->size - name.size - 1) : SLICE_NONE;
    return name;
}

static bool scope_has_name(struct slice names, struct slice ns)
{
    while (names.size > 0)
        if (slice_equal(node_nslock_next_name(&names), ns))
            return true;
    return false;
}

bool node_nslock_has_key(const struct nslock_scope *scope, struct slice ns, struct slice key)
{
    return scope_has_name(scope->names, ns) && slice_has_prefix(key, scope->prefix);
}

static bool scope_overlaps(const struct nslock_scope *a, const struct nslock_scope *b)
{
    struct slice names = a->names;

    if (!slice_has_prefix(a->prefix, b->prefix) && !slice_has_prefix(b->prefix, a->prefix))
        return false;
    while (names.size > 0)
        if (scope_has_name(b->names, node_nslock_next_name(&names)))
            return true;
    return false;
}

uint64_t node_nslock_next_time(struct node *node, const struct nslock_scope *scope, uint64_t after)
{
    for (struct slice names = scope->names; node->history.on_count > 0 && names.size > 0;)
        after = node_history_next_time(node, node_nslock_next_name(&names), after);
    return after;
}

static bool lease_is_for_one_key(const struct op *op)
{
    return op_is_kv(op) || op->kind == OP_COLLECTION || op->kind == OP_VERSIONS ||
           op->kind == OP_PURGE;
}

static bool scope_has_row(const struct nslock_scope *scope, struct slice rows)
{
    struct row row;

    for (struct reader in = reader_over(rows); row_read(&in, &row) == STATUS_OK;)
        if (node_nslock_has_key(scope, row.ns, row.name))
            return true;
    return false;
}

/* Returns whether a request reads or writes a key of the scope. Waiting for a change does not. */
static bool scope_has_op(const struct nslock_scope *scope, const struct op *op)
{
    struct txn_part part;
    struct reader in;

    if (op->kind == OP_NSLOCK)
        return scope_overlaps(scope, &(struct nslock_scope){op->nslock.names, op->nslock.prefix});
    if (op->kind == OP_SNAPSHOT)
        return op->snapshot.step == SNAPSHOT_OPEN;
    if (op->kind == OP_RESTORE)
        return scope_has_row(scope, op->restore.rows);
    if (op->kind == OP_SCAN)
        return op->ns.size == 0 || scope_has_name(scope->names, op->ns);
    if (op_is_update(op, UPDATE_PROGRAM)) /* it may use any key */
        return !slice_equal(scope->prefix, NSLOCK_NO_KEYS) && scope_has_name(scope->names, op->ns);
    if (op->kind == OP_LIST || op->kind == OP_ERASE)
        return scope_overlaps(scope, &(struct nslock_scope){op->ns, op_key_prefix(op)});
    if (!op_is_update(op, UPDATE_TXN) || !op->kv.is_multi_row)
        return lease_is_for_one_key(op) && node_nslock_has_key(scope, op->ns, op->key);
    in = reader_over(op->kv.body);
    while (op->wait_ms == 0 && txn_part_take(&in, &part))
        if (node_nslock_has_key(scope, part.ns, part.key))
            return true;
    return false;
}

/* --- a member of a flush */

bool node_nslock_is_flushing(const struct node *node, const struct nslock_scope *scope)
{
    list_each (const struct nslock_lease, lease, &node->state.nslocks->leases, link)
        if (lease->mode == NSLOCK_FLUSH && scope_overlaps(&lease->scope, scope))
            return true;
    return false;
}

bool node_nslock_declines(const struct node *node, const struct op *op)
{
    return node->state.nslocks && op_is_update(op, UPDATE_PROGRAM) &&
           node_nslock_is_flushing(node, &(struct nslock_scope){.names = op->ns});
}

/* Returns whether a key may be used. If not, it is requested from the holder. */
static bool lease_wants_key(struct node *node, struct nslock_lease *lease, struct slice ns,
                            struct slice key)
{
    struct hash16 hash;
    struct slice digest = node_flush_digest(node, ns, key, &hash);

    if (!node_nslock_has_key(&lease->scope, ns, key) || map_get(&lease->clean, digest))
        return true;
    if (!map_get(&lease->requested, digest) &&
        map_put(&lease->requested, digest, lease) == STATUS_OK &&
        node_flush_append(&lease->wanted, ns, key))
        node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
    return false;
}

/* The same for all keys of a request. One that does not name its keys waits for the end, except a
 * program, which is declined (node_nslock_declines). */
static bool lease_wants_op(struct node *node, struct nslock_lease *lease, const struct op *op)
{
    struct txn_part part;
    struct reader in;
    bool is_clean = true;

    if (!lease_is_for_one_key(op))
        return false;
    if (op_is_update(op, UPDATE_PROGRAM))
        return true;
    if (op->kind == OP_GET && op->at == 0 && file_key_is_chunk(op->key))
        return true; /* a download must not have the chunk deleted before its file */
    if (!op_is_update(op, UPDATE_TXN) || !op->kv.is_multi_row)
        return lease_wants_key(node, lease, op->ns, store_name_key(op->key));
    in = reader_over(op->kv.body);
    while (txn_part_take(&in, &part))
        is_clean &= lease_wants_key(node, lease, part.ns, part.key);
    return is_clean;
}

static void lease_send_wanted(struct node *node, struct nslock_lease *lease)
{
    struct message message = {.kind = MESSAGE_NSLOCKED,
                              .nslocked = {.id = lease->id, .keys = buffer_slice(&lease->wanted)}};

    if (lease->wanted.size == 0)
        return;
    if (lease->holder == node->self)
        node_nslock_replied(node, node->self, &message.nslocked);
    else
        (void)node_send(node, lease->holder, &(struct frame){0}, &message);
    lease->wanted.size = 0;
}

/* Remembers the keys that the holder has announced. */
static void lease_announced(struct node *node, const struct message_nslocked *message)
{
    list_each (struct nslock_lease, lease, &node->state.nslocks->leases, link) {
        struct reader in = reader_over(message->keys);

        if (lease->id != message->id)
            continue;
        if (lease->clean.count >= LEASE_CLEAN_MAX)
            map_close(&lease->clean);
        while (reader_left(&in) >= sizeof(struct hash16) &&
               map_put(&lease->clean, read_slice(&in, sizeof(struct hash16)), lease) == STATUS_OK)
            ;
        node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
    }
}

/* --- the requests of clients */

/* Returns whether a pause delays a request. Changes of tables pass, because they renew leases. */
static bool lease_is_pausable(const struct node *node, const struct op *op)
{
    if (op_is_update(op, UPDATE_EDIT))
        return !node->value_type->is_read_only(op->kv.body);
    return node_op_is_write(op) && !op_is_update(op, UPDATE_TABLE);
}

/* Makes the lock delay the requests for namespaces whose keys are moving, and start them after. */
static void node_nslock_follow(struct node *node)
{
    bool has_moves = node_space_is_moving(node, SLICE_NONE);

    if (has_moves ? !node_nslocks(node) : !node->state.nslocks || !node->state.nslocks->has_moves)
        return;
    node->state.nslocks->has_moves = has_moves;
    node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
}

/* Returns whether a request uses a namespace whose keys are moving. A snapshot may be meant for
 * other namespaces. The degraded partitions are scanned to forget the peer that a move waits for.
 */
static bool lease_meets_move(const struct node *node, const struct op *op)
{
    if (op->kind == OP_SNAPSHOT || (op->kind == OP_SCAN && op->scan.is_degraded_only))
        return false;
    for (uint32_t i = 0; node->state.nslocks->has_moves && i < place_spaces_count(node->spaces);
         i++) {
        const struct space_record *record = place_spaces_at(node->spaces, i);
        struct nslock_scope scope = {.names = slice_of(record->name, record->name_size)};

        if (record->settings.is_moving && scope_has_op(&scope, op))
            return true;
    }
    return false;
}

/* Returns whether a move, or a lease of at least the mode `least`, delays a request. */
static bool lease_delays(struct node *node, const struct op *op, enum nslock_mode least)
{
    if (lease_meets_move(node, op))
        return true;
    list_each (struct nslock_lease, lease, &node->state.nslocks->leases, link) {
        if (lease->mode < least || !scope_has_op(&lease->scope, op) ||
            (lease->mode == NSLOCK_FLUSH && lease_wants_op(node, lease, op)))
            continue;
        if (lease->mode >= NSLOCK_EXCLUSIVE || lease_is_pausable(node, op))
            return true;
    }
    return false;
}

bool node_nslock_blocks_scan(struct node *node, struct slice ns)
{
    return node->state.nslocks &&
           lease_delays(node, &(struct op){.kind = OP_SCAN, .ns = ns}, NSLOCK_EXCLUSIVE);
}

static void lease_refuse(struct node *node, const struct op *op, ticket asker, enum status status)
{
    struct node_outcome outcome = {
        .status = status, .outcome = node_op_is_write(op) ? OUTCOME_NOT_STORED : OUTCOME_NONE};

    node_reply_client(node, op, asker, &outcome)->is_nslock = true;
}

static void lease_delayed_free(struct nslock_delayed *delayed)
{
    list_remove(&delayed->link);
    blob_drop(&delayed->memory);
    free(delayed);
}

/* Returns for how many milliseconds a request may be delayed. */
static uint64_t lease_patience(const struct node *node, const struct op *op)
{
    return op->timeout_ms > 0 ? op->timeout_ms
           : op->is_brief     ? LEASE_REDIS_DELAY_MS
                              : (uint64_t)node->config.request_timeout_ms + op->wait_ms;
}

bool node_nslock_intercepts(struct node *node, const struct op *op, ticket asker)
{
    struct nslock_delayed *delayed;

    if (op->lock != 0) {
        struct nslock_holder *holder = node_nslock_find(node, op->lock);

        if (holder && !node_nslock_has_stalled(node, holder)) {
            holder->used_at = node->now;
            return false;
        }
        lease_refuse(node, op, asker, STATUS_UNREACHABLE);
        return true;
    }
    if (!node->state.nslocks || !lease_delays(node, op, NSLOCK_PAUSE))
        return false;
    delayed = calloc(1, sizeof(*delayed));
    if (!delayed || !node_op_keep(&delayed->op, &delayed->memory, op)) {
        free(delayed);
        lease_refuse(node, op, asker, STATUS_OVERLOAD);
        return true;
    }
    delayed->asker = asker;
    delayed->since = node->now;
    list_push_back(&node->state.nslocks->delayed, &delayed->link);
    node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now + INSTANT_MS(lease_patience(node, op)));
    return true;
}

/* Starts the delayed requests that may run. When one pause ends, the others do not count, or
 * overlapping pauses would starve writers. A timeout that the client has set keeps running. */
static void lease_resume(struct node *node, node_nslock_start *start)
{
    list_each_safe (struct nslock_delayed, delayed, &node->state.nslocks->delayed, link) {
        uint64_t waited_ms = (node->now - delayed->since) / 1000u;
        struct op *op = &delayed->op;

        if (waited_ms >= lease_patience(node, op)) {
            lease_refuse(node, op, delayed->asker, STATUS_OVERLOAD);
        } else if (!lease_delays(node, op, delayed->is_lifted ? NSLOCK_EXCLUSIVE : NSLOCK_PAUSE)) {
            op->timeout_ms -= op->timeout_ms > 0 ? (uint32_t)waited_ms : 0;
            effects_hold_blob(node->fx, blob_take(delayed->memory));
            start(node, op, delayed->asker);
        } else {
            node_wake_by(node, SUBSYSTEM_NSLOCKS,
                         delayed->since + INSTANT_MS(lease_patience(node, op)));
            continue;
        }
        lease_delayed_free(delayed);
    }
}

static void node_nslock_cancel(struct node *node, ticket asker)
{
    if (!node->state.nslocks)
        return;
    list_each_safe (struct nslock_delayed, delayed, &node->state.nslocks->delayed, link)
        if (delayed->asker == asker)
            lease_delayed_free(delayed);
    list_each (struct nslock_holder, holder, &node->state.nslocks->holders, link)
        if (holder->asker == asker)
            holder->asker = 0;
}

/* --- other peers, and stored rows */

/* Returns whether the lease is exclusive, and `peer` is not among its members. */
static bool lease_excludes(const struct nslock_lease *lease, uint64_t peer)
{
    struct reader in = reader_over(blob_slice(lease->members));

    if (lease->mode < NSLOCK_EXCLUSIVE || reader_left(&in) == 0)
        return false;
    while (reader_left(&in) >= 8)
        if (read_u64(&in) == peer)
            return false;
    return true;
}

static bool lease_fences(const struct nslock_lease *lease, uint64_t peer, struct slice ns)
{
    return lease_excludes(lease, peer) && scope_has_name(lease->scope.names, ns);
}

/* Returns whether this lock and one that goes first fence each other's holders. Neither could
 * finish, and neither holder knows of the other. */
static bool lease_is_deadlocked(const struct node *node, const struct nslock_lease *lease)
{
    list_each (const struct nslock_lease, other, &node->state.nslocks->leases, link) {
        for (struct slice names = lease->scope.names; other->id < lease->id && names.size > 0;) {
            struct slice ns = node_nslock_next_name(&names);

            if (lease_fences(other, lease->holder, ns) && lease_fences(lease, other->holder, ns))
                return true;
        }
    }
    return false;
}

bool node_nslock_fences(const struct node *node, uint64_t peer, const struct message *message)
{
    struct slice ns = message->kind == MESSAGE_OP        ? message->op.ns
                      : message->kind == MESSAGE_GET_OBJ ? message->get_obj.ns
                      : message->kind == MESSAGE_PUT_OBJ ? message->put_obj.ns
                      : message->kind == MESSAGE_PREPARE ? message->prepare.ns
                      : message->kind == MESSAGE_LIST    ? message->list.ns
                      : message->kind == MESSAGE_SCAN    ? message->scan.ns
                      : message->kind == MESSAGE_SQL_MAP ? message->sql_map.ns
                                                         : SLICE_NONE;
    bool reads_all = message->kind == MESSAGE_SCAN && message->scan.is_backup && ns.size == 0;

    if (!node->state.nslocks)
        return false;
    if (slice_equal(ns, slice_text(LOG_NAMESPACE))) /* the key names the namespace of the log */
        ns = message->kind == MESSAGE_GET_OBJ   ? message->get_obj.key
             : message->kind == MESSAGE_PUT_OBJ ? message->put_obj.key
             : message->kind == MESSAGE_PREPARE ? message->prepare.key
                                                : ns;
    list_each (const struct nslock_lease, lease, &node->state.nslocks->leases, link)
        if (reads_all ? lease_excludes(lease, peer) : lease_fences(lease, peer, ns))
            return true;
    return false;
}

/* Logs a stored row for the snapshots that cover it. */
static void node_nslock_stored(struct node *node, const struct node_write *write,
                               struct slice row_key, enum status status)
{
    struct slice ns, key;
    uint64_t prefix;

    if (!node->state.nslocks || list_is_empty(&node->state.nslocks->leases) ||
        status != STATUS_OK || write->is_delete ||
        store_key_split(row_key, &prefix, &ns, &key) != STATUS_OK || store_name_is_element(key))
        return;
    list_each (struct nslock_lease, lease, &node->state.nslocks->leases, link) {
        uint8_t size[2] = {(uint8_t)(key.size >> 8), (uint8_t)key.size};

        if (lease->mode >= NSLOCK_EXCLUSIVE || !node_nslock_has_key(&lease->scope, ns, key) ||
            !(write->changes_listing || (lease->mode == NSLOCK_PAUSE && !write->is_quiet)))
            continue;
        if (!buffer_append(&lease->log, size, 2) ||
            !buffer_append(&lease->log, key.data, key.size)) {
            lease->logged += lease->log.size + 1; /* the holder will notice the gap */
            buffer_clear(&lease->log, 0);
        }
    }
}

bool node_nslock_has_lease(const struct node *node, uint64_t number)
{
    if (!node->state.nslocks)
        return false;
    list_each (const struct nslock_lease, lease, &node->state.nslocks->leases, link)
        if (lease->number == number) /* the lease of another member may expire a little earlier */
            return node->now + NSLOCK_LEASE_US / 3 < lease->expires;
    return false;
}

bool node_nslock_is_preceded(const struct node *node, const struct nslock_holder *holder)
{
    list_each (const struct nslock_lease, lease, &node->state.nslocks->leases, link)
        if (lease->id < holder->id && lease->mode >= NSLOCK_EXCLUSIVE &&
            scope_overlaps(&lease->scope, &holder->scope))
            return true;
    return false;
}

/* Returns whether this peer has finished all that an exclusive lock must wait for: requests that
 * began before the lease, requests from fenced peers, snapshots, and locks that go first. */
static bool lease_is_drained(struct node *node, const struct nslock_lease *lease)
{
    list_each (const struct nslock_holder, holder, &node->state.nslocks->holders, link)
        if (holder->id != lease->id && scope_overlaps(&holder->scope, &lease->scope) &&
            (holder->snapshot || holder->phase >= NSLOCK_WORKING || holder->id < lease->id))
            return false;
    pool_each (const struct node_task, task, &node->tasks) {
        if (task->id == 0)
            continue;
        if (task->kind == TASK_OP && lease_fences(lease, task->origin, task->op.ns))
            return false;
        if (task->kind == TASK_PUT && task->started <= lease->fenced_at)
            return false; /* a fenced peer's write may still be on its way to the disk */
        if (task->kind == TASK_CLIENT && (!task->done || task->op.at != 0) &&
            task->started <= lease->began && task->op.kind != OP_ERASE &&
            scope_has_op(&lease->scope, &task->op))
            return false;
    }
    return true;
}

static void lease_free(struct nslock_lease *lease)
{
    list_remove(&lease->link);
    blob_drop(&lease->names);
    blob_drop(&lease->prefix);
    blob_drop(&lease->members);
    buffer_close(&lease->log);
    buffer_close(&lease->wanted);
    map_close(&lease->clean);
    map_close(&lease->requested);
    free(lease);
}

static void lease_end(struct node *node, struct nslock_lease *lease)
{
    list_each (struct nslock_delayed, delayed, &node->state.nslocks->delayed, link)
        delayed->is_lifted |=
            lease->mode >= NSLOCK_PAUSE && scope_has_op(&lease->scope, &delayed->op);
    lease_free(lease);
    node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
}

/* Returns the lease of a lock, which is created if this peer has none. NULL: out of memory. */
static struct nslock_lease *lease_of(struct node *node, const struct message_nslock *poll)
{
    struct nslock_lease *lease;

    list_each (struct nslock_lease, other, &node->state.nslocks->leases, link)
        if (other->id == poll->id)
            return other;
    lease = calloc(1, sizeof(*lease));
    if (!lease)
        return NULL;
    lease->id = poll->id;
    lease->number = prng_next(&node->prng) | 1;
    lease->began = node->now;
    lease->names = blob_keep(poll->names);
    lease->prefix = blob_keep(poll->prefix);
    lease->scope = (struct nslock_scope){blob_slice(lease->names), blob_slice(lease->prefix)};
    buffer_init(&lease->log, NSLOCK_KEYS_MAX);
    buffer_init(&lease->wanted, NSLOCK_KEYS_MAX);
    map_init(&lease->clean, 2 * LEASE_CLEAN_MAX, node->founding.hash_seed);
    map_init(&lease->requested, LEASE_CLEAN_MAX, node->founding.hash_seed);
    list_push_back(&node->state.nslocks->leases, &lease->link);
    return lease;
}

/* Starts to sync the settings of the namespaces, unless that is done or in progress. */
static enum nslock_saved lease_save(struct node *node)
{
    if (node_persist_is_synced(node, SYNCED_SPACES))
        return NSLOCK_SAVED;
    if (node->is_out_of_reserve)
        return NSLOCK_NO_SPACE;
    node_persist(node);
    return NSLOCK_UNSAVED;
}

static void lease_polled(struct node *node, uint64_t holder, const struct message_nslock *poll)
{
    struct message reply = {.kind = MESSAGE_NSLOCKED};
    struct nslock_lease *lease = lease_of(node, poll);

    if (!lease || poll->poll < lease->poll)
        return;
    if (poll->mode == NSLOCK_RELEASED) {
        lease_end(node, lease);
        return;
    }
    if (poll->mode == NSLOCK_FLUSH)
        node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now);
    /* The holder may have missed the latest settings, and would undo them. */
    if (holder != node->self && poll->mode == NSLOCK_EXCLUSIVE &&
        slice_has_prefix(NSLOCK_NO_KEYS, poll->prefix)) {
        node_space_send(node, holder, poll->names);
        node_replicated_send(node, SUBSYSTEM_POLICIES, holder, node_policy(node, poll->names));
    }
    map_close(&lease->requested);
    lease->holder = holder;
    lease->poll = poll->poll;
    lease->mode = (enum nslock_mode)poll->mode;
    lease->expires = node->now + NSLOCK_LEASE_US;
    if (lease->fenced_at == 0 && poll->members.size > 0)
        lease->fenced_at = node->now;
    blob_drop(&lease->members);
    lease->members = blob_keep(poll->members);
    if (lease_is_deadlocked(node, lease))
        lease->number += 2; /* the holder will notice that its lease is lost */
    node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now + NSLOCK_RENEW_US);
    reply.nslocked = (struct message_nslocked){.id = lease->id,
                                               .poll = lease->poll,
                                               .lease = lease->number,
                                               .is_drained = lease->mode >= NSLOCK_EXCLUSIVE &&
                                                             lease_is_drained(node, lease),
                                               .saved = poll->saves ? (uint8_t)lease_save(node) : 0,
                                               .offset = lease->logged,
                                               .keys = buffer_slice(&lease->log)};
    if (reply.nslocked.is_drained)
        reply.nslocked.time = node_nslock_next_time(node, &lease->scope, 0);
    if (holder == node->self)
        node_nslock_replied(node, holder, &reply.nslocked);
    else
        (void)node_send(node, holder, &(struct frame){0}, &reply);
    lease->logged += lease->log.size;
    buffer_clear(&lease->log, 0);
}

void node_nslock_message(struct node *node, uint64_t peer, const struct message *message)
{
    if (node->phase != NODE_OPEN || !node_nslocks(node))
        return;
    if (message->kind == MESSAGE_NSLOCK)
        lease_polled(node, peer, &message->nslock);
    else if (message->nslocked.poll == 0 && message->nslocked.is_drained)
        lease_announced(node, &message->nslocked);
    else
        node_nslock_replied(node, peer, &message->nslocked);
}

static void node_nslock_tick(struct node *node)
{
    node_nslock_start *start = node->above->ask;
    struct node_nslocks *locks = node->state.nslocks;

    list_each_safe (struct nslock_holder, holder, &locks->holders, link)
        node_nslock_step(node, holder, start);
    list_each_safe (struct nslock_lease, lease, &locks->leases, link)
        if (node->now >= lease->expires)
            lease_end(node, lease);
    lease_resume(node, start);
    list_each (struct nslock_lease, lease, &locks->leases, link)
        lease_send_wanted(node, lease);
    if (!list_is_empty(&locks->leases) || !list_is_empty(&locks->holders))
        node_wake_by(node, SUBSYSTEM_NSLOCKS, node->now + NSLOCK_RENEW_US);
}

static void node_nslocks_close(struct node *node)
{
    if (!node->state.nslocks)
        return;
    list_each_safe (struct nslock_holder, holder, &node->state.nslocks->holders, link)
        node_nslock_free(holder);
    list_each_safe (struct nslock_lease, lease, &node->state.nslocks->leases, link)
        lease_free(lease);
    list_each_safe (struct nslock_delayed, delayed, &node->state.nslocks->delayed, link)
        lease_delayed_free(delayed);
    free(node->state.nslocks);
    node->state.nslocks = NULL;
}

/* A record that a peer with a lease receives may be a proposal, which its author adopts only now.
 */
static void nslocks_space_changed(struct node *node, const struct space_record *record,
                                  bool is_received)
{
    node_nslock_follow(node);
    if (!is_received || !node->state.nslocks || record->replicas_stamp != record->stamp)
        return;
    node_persist(node);
    if (record->by == node->self) {
        struct message adopted = node_replicated_message(node, SUBSYSTEM_SPACES, record);

        node_send_all(node, &adopted);
        return;
    }
    node_space_send(node, record->by, slice_of(record->name, record->name_size));
}

const struct node_subsystem node_nslocks_subsystem = {.close = node_nslocks_close,
                                                      .timer = node_nslock_tick,
                                                      .cancel = node_nslock_cancel,
                                                      .row_stored = node_nslock_stored,
                                                      .listed = node_nslock_listed,
                                                      .lock_has_member = node_nslock_has_member,
                                                      .space_changed = nslocks_space_changed};
