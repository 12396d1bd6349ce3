/* node_watch.c: a client hears of every change of some keys, from whichever peer it asks.
 *
 *   owner  owner  owner        a row was committed: a small notice to each peer that wants its key
 *      \     |     /           (node_watch_peer.c; nobody wants it: one comparison per commit)
 *     the peer that was asked  reads the key like any client, at a quorum, and tells what it found
 *            |                 (node_watch_key.c; notices meanwhile: once more, not once each)
 *         watcher              (keys of other cells: node_watch_far.c)
 *
 * When a watcher is live, and what that promises: node_watch_judge.c. A GET that waits is a watcher
 * of one key, which reads instead of saying `ready` or `reset`. One of many keys that waits hears
 * of the first change alone, or that the time is over. */
#include <stdlib.h>

#include "node_watch_impl.h"

#define TICK_US INSTANT_S(1)
/* A pass over all watchers is followed by a pause of this long for each, so that such passes take a
 * small, constant share of the time. There is no pause with up to SWEEP_FREE watchers. */
#define SWEEP_US 10u
#define SWEEP_FREE 32u
#define WAIT_KEYS_MAX 4u /* changed keys of a long poll, which needs only the first */
#define BEAT_US INSTANT_S(EDGE_BEAT_S - 5) /* a quiet watcher is told where it is by now */

/* What would be the answer to a client is for ourselves. */
static void watch_hear(struct node *node, const struct node_watch *watch,
                       const struct result *result)
{
    struct effect *last = &node->fx->items[node->fx->count - 1];

    ensure(last->kind == EFFECT_REPLY && last->reply.result == result);
    node->fx->count--;
    if (result->watch.key.size > 0 || result->watch.event == WATCH_READY ||
        result->watch.event == WATCH_RESET)
        watch->receive(node, watch->id, result);
}

/* A watcher is told something: where it is then goes with it, unless changes were dropped that no
 * `reset` has told of yet. Who waits is gone afterwards. */
void node_watch_said(struct node *node, struct node_watch *watch, struct result *result)
{
    uint64_t stamp = watch->turn && !watch->is_lost ? watch->stamp : 0;

    ensure(watch->key_count <= watch->key_max);
    for (uint32_t i = 0; i < watch->key_count; i++)
        if (watch->keys[i].stamp && watch->keys[i].stamp <= stamp)
            stamp = watch->keys[i].stamp - 1; /* not told yet */
    result->kind = OP_WATCH;
    result->status = STATUS_OK;
    result->is_more = watch->until == 0;
    result->watch.cursor =
        (struct watch_cursor){.stamp = stamp,
                              .missing = watch->missing,
                              .scope = node_watch_scope_at(node, watch->scope, stamp)};
    watch->said = node->now;
    if (watch->receive) {
        watch_hear(node, watch, result);
        return;
    }
    watch->ahead++;
    if (watch->until)
        node_watch_end(node, watch);
}

/* Says something to a watcher. The caller may add to it. */
struct result *node_watch_say(struct node *node, struct node_watch *watch, enum watch_event event)
{
    static const struct op op = {.kind = OP_WATCH};
    struct result *result = node_reply_status(node, &op, watch->ticket, STATUS_OK);

    /* The client's next listing may lack what was reported, so later notices must count as new. */
    if (event == WATCH_RESET && watch->told)
        memset(watch->told, 0, watch->told_max * sizeof(*watch->told));
    result->watch.event = event; /* which a watch of our own looks at now */
    node_watch_said(node, watch, result);
    metric_add(&node->metrics, METRIC_WATCH_RESETS, event == WATCH_RESET);
    return result;
}

/* --- passes over all watchers */

/* Returns the earliest time for the next pass. */
static instant watch_sweep_from(const struct node_watches *watches)
{
    return watches->count <= SWEEP_FREE ? 0 : watches->swept_at + watches->count * SWEEP_US;
}

/* Sets the timer. */
void node_watch_wake(struct node *node)
{
    struct node_watches *watches = node->state.watches;
    instant due =
        watches->sweep_at ? instant_min(watches->sweep_at, watches->second_at) : watches->second_at;

    if (due < watch_sweep_from(watches))
        due = watch_sweep_from(watches);
    if (watches->read_at)
        due = instant_min(due, watches->read_at);
    node_wake(node, SUBSYSTEM_WATCHES, watches->count ? due : INSTANT_NEVER);
}

static void watch_sweep_by(struct node_watches *watches, instant due)
{
    if (!watches->sweep_at || due < watches->sweep_at)
        watches->sweep_at = due;
}

/* Prepares the last answer of a long poll whose time is up. */
static void watch_expire(struct node *node, struct node_watch *watch)
{
    if (watch->until == 0 || watch->is_over)
        return;
    if (node->now < watch->until) {
        watch_sweep_by(node->state.watches, watch->until);
        return;
    }
    watch->is_over = true;
    if (watch->op.kind == OP_GET)
        node_watch_note(node, watch, watch->op.key, &(struct node_watch_key){.is_part = true});
    node_watch_queue(node, watch);
}

/* Checks whether each watcher is live and has time left, either now or after the pause. With
 * `must_ask`, the pass first sends the list of watched keys to the other peers. */
void node_watch_sweep(struct node *node, bool must_ask)
{
    struct node_watches *watches = node->state.watches;
    bool is_full;

    watches->must_ask |= must_ask;
    if (node->now < watch_sweep_from(watches)) {
        watch_sweep_by(watches, node->now);
    } else {
        watches->swept_at = node->now;
        watches->sweep_at = 0;
        if (watches->must_ask)
            node_watch_ask(node);
        watches->must_ask = false;
        is_full = watches->count <= SWEEP_FREE || node->now >= watches->judged_at + TICK_US / 2;
        watches->judged_at = is_full ? node->now : watches->judged_at;
        node_watch_judge(node, is_full);
        for (uint32_t i = 0; i < watches->count; i++)
            watch_expire(node, watches->items[i]);
    }
    node_watch_read_all(node);
    node_watch_wake(node);
}

/* --- their lives */

/* Allocates a watcher with capacity for `keys` changed keys: one for a GET, and none for a peer of
 * another cell. */
static struct node_watch *watch_new(const struct op *op, uint32_t keys)
{
    struct node_watch *watch = calloc(1, sizeof(*watch) + keys * sizeof(watch->keys[0]));

    if (!watch)
        return NULL;
    if (op->kind == OP_WATCH)
        watch->start = op->watch.cursor;
    list_init(&watch->in_group);
    list_init(&watch->in_queue);
    watch->key_max = keys;
    watch->told_max = op->wait_ms ? 1 : NODE_WATCH_TOLD;
    watch->told = keys <= 1 ? NULL : calloc(watch->told_max, sizeof(*watch->told));
    if ((keys > 1 && !watch->told) || !node_op_keep(&watch->op, &watch->memory, op)) {
        free(watch->told);
        free(watch);
        return NULL;
    }
    return watch;
}

/* Adds a watcher. Returns NULL at a limit. Only streams need much memory, so they have their own.
 */
struct node_watch *node_watch_add(struct node *node, const struct op *op, uint32_t keys)
{
    struct node_watches *watches = node->state.watches;
    bool is_wait = keys <= WAIT_KEYS_MAX;
    bool is_full =
        is_wait ? node->wait_count == NODE_WAITS_MAX : watches->stream_count == NODE_WATCHERS_MAX;
    struct node_watch *watch = is_full ? NULL : watch_new(op, keys);

    if (!watch)
        return NULL;
    node_watch_log_open(node);
    if (watches->count == 0)
        watches->second_at = node->now + TICK_US;
    watch->is_wait = is_wait;
    node->wait_count += is_wait;
    watches->stream_count += !is_wait;
    watch->index = watches->count;
    watches->items[watches->count++] = watch;
    watch->id = ++watches->serial;
    watch->number = ++watches->number;
    if (node_watch_index_add(node, watch))
        return watch;
    node_watch_end(node, watch);
    return NULL;
}

void node_watch_end(struct node *node, struct node_watch *watch)
{
    struct node_watches *watches = node->state.watches;

    ensure(watches->items[watch->index] == watch);
    watches->items[watch->index] = watches->items[--watches->count];
    watches->items[watch->index]->index = watch->index;
    node->wait_count -= watch->is_wait;
    watches->stream_count -= !watch->is_wait;
    node_watch_index_remove(node, watch);
    list_remove(&watch->in_queue);
    for (uint32_t i = 0; i < watch->key_count; i++)
        blob_drop(&watch->keys[i].key);
    blob_drop(&watch->memory);
    free(watch->told);
    free(watch);
    watches->number++;
    if (watches->count == 0 && node->fx)
        node_watch_ask(node); /* nobody needs to tell us anything */
}

/* Notes what this very peer committed behind a cursor. */
static void watch_catch_up(struct node *node, struct node_watch *watch)
{
    uint64_t since = watch->start.stamp;
    const struct node_watch_row *row;
    struct slice ns, name;

    while (since && (row = node_watch_log_next(node, since))) {
        since = row->stamp;
        if (node_row_split(blob_slice(row->row_key), &ns, &name) && slice_equal(ns, watch->op.ns))
            node_watch_note_one(node, watch, name, row);
    }
}

uint64_t node_watch_start(struct node *node, const struct op *op, uint32_t keys,
                          node_watch_receive *receive)
{
    struct node_watch *watch = node_watch_add(node, op, keys);

    if (!watch)
        return 0;
    watch->receive = receive;
    node_watch_sweep(node, true);
    return watch->id;
}

void node_watch_stop(struct node *node, uint64_t id)
{
    struct node_watch *watch = node_watch_find(node, id);

    if (watch)
        node_watch_end(node, watch);
}

void node_watch_begin(struct node *node, const struct op *op, ticket asker)
{
    static const struct node_outcome busy = {.status = STATUS_OVERLOAD};
    uint32_t keys = op->kind == OP_GET ? 1 : op->wait_ms ? WAIT_KEYS_MAX : WATCH_KEYS_MAX;
    struct node_watch *watch = node_watch_add(node, op, keys);

    if (watch)
        watch->ticket = asker;
    if (!watch || !node_watch_index_client(node, watch)) {
        (void)node_reply_client(node, op, asker, &busy);
        return;
    }
    if (op->wait_ms)
        watch->until = node->now + INSTANT_MS(op->wait_ms) -
                       prng_next(&node->prng) % (INSTANT_MS(op->wait_ms) / 16u + 1u);
    if (op->kind == OP_GET) {
        node_watch_note(node, watch, watch->op.key, &(struct node_watch_key){.is_part = true});
    } else if (!watch->until) {
        (void)node_watch_say(node, watch, WATCH_OPEN);
    }
    watch_catch_up(node, watch);
    node_watch_sweep(node, true);
}

/* A client watches no more. */
static void node_watch_cancel(struct node *node, ticket asker)
{
    struct node_watch *watch = node_watch_of_ticket(node, asker);

    if (watch)
        node_watch_end(node, watch);
}

void node_watch_taken(struct node *node, ticket asker)
{
    struct node_watch *watch = node_watch_of_ticket(node, asker);

    if (!watch)
        return;
    watch->ahead = 0;
    for (uint32_t k = 0; k < watch->key_count; k++)
        watch->ahead += watch->keys[k].read != 0;
    node_watch_queue(node, watch);
    node_watch_read_all(node);
}

/* Each second. */
static void watch_tick(struct node *node, struct node_watch *watch)
{
    for (uint32_t k = 0; k < watch->key_count; k++) {
        watch->keys[k].is_stuck = false;
        watch->keys[k].is_late = true;
    }
    watch->is_far_asked = false;
    node_watch_queue(node, watch);
    /* A peer that is cut off is silent, so that its client tries another one. */
    if (watch->turn && !watch->until && !watch->origin && node->now - watch->said >= BEAT_US &&
        !(watch->unsure && node_is_isolated(node)))
        (void)node_watch_say(node, watch, WATCH_BEAT);
}

/* Asks the other owners anew, answers those whose time is up. */
static void node_watch_tick(struct node *node)
{
    struct node_watches *watches = node->state.watches;
    bool is_second = node->now >= watches->second_at;

    /* Backwards, because the last watcher moves to the index of one that ends. */
    for (uint32_t i = is_second ? watches->count : 0; i-- > 0;) {
        if (node_far_is_over(node, watches->items[i]))
            node_watch_end(node, watches->items[i]);
        else
            watch_tick(node, watches->items[i]);
    }
    if (is_second)
        watches->second_at = node->now + TICK_US;
    if (watches->count)
        node_watch_log_open(node);
    if (is_second || (watches->sweep_at && node->now >= watches->sweep_at))
        node_watch_sweep(node, is_second && watches->count > 0);
    else
        node_watch_read_all(node);
    node_watch_wake(node);
}

/* Prepares the indexes and queues. */
static bool node_watches_init(struct node *node)
{
    list_init(&node->state.watches->others);
    list_init(&node->state.watches->queue);
    list_init(&node->state.watches->paced);
    node_watch_index_init(node);
    return true;
}

/* Ends all watchers, and frees what they need. */
static void node_watches_delete(struct node *node)
{
    while (node->state.watches->count)
        node_watch_end(node, node->state.watches->items[0]);
    list_drain (struct node_peer, peer, &node->state.watches->others, watch.in_others)
        blob_drop(&peer->watch.wanted);
    node_watch_log_close(&node->state.watches->log);
}

/* Returns whether a write only marks a strong key that was absent already. Reading such a key can
 * leave a tombstone without a revision, and WATCH leaves one that expires far in the future. Only
 * the replica can know this: a watch may find the same tombstones after a real deletion. */
static bool watch_stays_absent(const struct node *node, const struct node_write *write,
                               const struct crdt_object *object)
{
    const struct crdt_value *value = object->values;

    return (!write->had_before || write->was_dead) && object->value_count == 1 &&
           value->actor == CRDT_ORDER_ACTOR && value->kind == CRDT_TOMBSTONE &&
           (crdt_order_revision(object) == 0 ||
            value->expires > node_wall_ms(node) + EDIT_HOLD_MS / 2);
}

static void watches_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                               const struct crdt_object *object)
{
    write->newest = node_watch_is_asked(node) ? crdt_object_stamp_max(object) : 0;
    write->is_quiet |= watch_stays_absent(node, write, object) || store_key_is_version(row_key);
}

static void watches_gauges(struct node *node)
{
    metric_set(&node->metrics, METRIC_WATCHERS, 0);
    for (uint32_t i = 0; i < node->state.watches->count; i++)
        metric_add(&node->metrics, METRIC_WATCHERS, node->state.watches->items[i]->origin == 0);
}

const struct node_subsystem node_watches_subsystem = {.state_size = sizeof(struct node_watches),
                                                      .open = node_watches_init,
                                                      .close = node_watches_delete,
                                                      .timer = node_watch_tick,
                                                      .cancel = node_watch_cancel,
                                                      .gauges = watches_gauges,
                                                      .row_queued = watches_row_queued,
                                                      .row_stored = node_watch_stored};
