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
#define BEAT_US INSTANT_S(EDGE_BEAT_S - 5) /* a quiet watcher is told where it is by now */

struct node_watch *node_watch_find(const struct node *node, uint64_t id)
{
    for (uint32_t i = 0; i < node->watches->count; i++)
        if (node->watches->items[i]->id == id)
            return node->watches->items[i];
    return NULL;
}

/* What would be the answer to a client is for ourselves. */
static void watch_hear(struct node *node, const struct node_watch *watch,
                       const struct result *result)
{
    struct effect *last = &node->fx->items[node->fx->count - 1];

    ensure(last->kind == EFFECT_REPLY && last->reply.result == result);
    node->fx->count--;
    if (result->watch.key.size > 0 || result->watch.event == WATCH_READY ||
        result->watch.event == WATCH_RESET)
        node->above->key_changed(node, watch->id, result);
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
        (struct watch_cursor){.stamp = stamp, .missing = watch->missing, .scope = watch->scope};
    watch->said = node->now;
    if (watch->is_ours) {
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
    static const struct node_outcome outcome = {.status = STATUS_OK};
    static const struct op op = {.kind = OP_WATCH};
    struct result *result = node_reply_client(node, &op, watch->ticket, &outcome);

    result->watch.event = event; /* which a watch of our own looks at now */
    node_watch_said(node, watch, result);
    metric_add(&node->metrics, METRIC_WATCH_RESETS, event == WATCH_RESET);
    return result;
}

/* --- their lives */

static void watch_wake(struct node *node)
{
    instant due = node->now + TICK_US;

    for (uint32_t i = 0; i < node->watches->count; i++)
        if (node->watches->items[i]->until && !node->watches->items[i]->is_over)
            due = instant_min(due, node->watches->items[i]->until);
    heap_set(&node->timers, &node->watches->timer.in_timers,
             node->watches->count ? due : INSTANT_NEVER);
}

/* Makes room for so many keys that wait: one for a GET, none where a peer of another cell watches.
 */
static struct node_watch *watch_new(const struct op *op, uint32_t keys)
{
    struct node_watch *watch = calloc(1, sizeof(*watch) + keys * sizeof(watch->keys[0]));

    if (!watch)
        return NULL;
    if (op->kind == OP_WATCH)
        watch->start = op->watch.cursor;
    watch->key_max = keys;
    watch->told = keys <= 1 ? NULL : calloc(NODE_WATCH_TOLD, sizeof(*watch->told));
    if ((keys > 1 && !watch->told) || !node_op_keep(&watch->op, &watch->memory, op)) {
        free(watch->told);
        free(watch);
        return NULL;
    }
    return watch;
}

/* One more watcher; NULL: there is no room. */
struct node_watch *node_watch_add(struct node *node, const struct op *op, uint32_t keys)
{
    struct node_watches *watches = node->watches;
    struct node_watch *watch = watches->count < NODE_WATCHERS_MAX ? watch_new(op, keys) : NULL;

    if (!watch)
        return NULL;
    node_watch_log_open(node);
    watches->items[watches->count++] = watch;
    watch->id = ++watches->serial;
    watch->number = ++watches->number;
    return watch;
}

/* And it is on its way. */
void node_watch_go(struct node *node)
{
    node_watch_ask(node);
    node_watch_judge(node);
    watch_wake(node);
}

void node_watch_end(struct node *node, struct node_watch *watch)
{
    struct node_watches *watches = node->watches;
    uint32_t at = 0;

    while (watches->items[at] != watch)
        at++;
    ensure(at < watches->count);
    watches->items[at] = watches->items[--watches->count];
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
static void watch_catch_up(struct node *node, const struct node_watch *watch)
{
    uint64_t since = watch->start.stamp, prefix;
    const struct node_watch_row *row;
    struct slice ns, name;

    while (since && (row = node_watch_log_next(node, since))) {
        since = row->stamp;
        if (store_key_split(blob_slice(row->row_key), &prefix, &ns, &name) == STATUS_OK)
            node_watch_note_row(node, ns, name, row);
    }
}

uint64_t node_watch_start(struct node *node, const struct op *op, uint32_t keys)
{
    struct node_watch *watch = node_watch_add(node, op, keys);

    if (!watch)
        return 0;
    watch->is_ours = true;
    node_watch_go(node);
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
    struct node_watch *watch = node_watch_add(node, op, op->kind == OP_GET ? 1 : WATCH_KEYS_MAX);

    if (!watch) {
        (void)node_reply_client(node, op, asker, &busy);
        return;
    }
    watch->ticket = asker;
    if (op->wait_ms)
        watch->until = node->now + INSTANT_MS(op->wait_ms) -
                       prng_next(&node->prng) % (INSTANT_MS(op->wait_ms) / 16u + 1u);
    if (op->kind == OP_GET) {
        node_watch_note(node, watch, watch->op.key, &(struct node_watch_key){.is_part = true});
    } else if (!watch->until) {
        (void)node_watch_say(node, watch, WATCH_OPEN);
    }
    watch_catch_up(node, watch);
    node_watch_go(node);
}

void node_watch_cancel(struct node *node, ticket asker)
{
    for (uint32_t i = 0; i < node->watches->count; i++)
        if (node->watches->items[i]->ticket == asker) {
            node_watch_end(node, node->watches->items[i]);
            return;
        }
}

void node_watch_taken(struct node *node, ticket asker)
{
    for (uint32_t i = 0; i < node->watches->count; i++) {
        struct node_watch *watch = node->watches->items[i];

        if (watch->ticket != asker)
            continue;
        watch->ahead = 0;
        for (uint32_t k = 0; k < watch->key_count; k++)
            watch->ahead += watch->keys[k].read != 0;
        node_watch_read(node, watch->id);
        return;
    }
}

/* Each second. */
static void watch_tick(struct node *node, struct node_watch *watch)
{
    for (uint32_t k = 0; k < watch->key_count; k++) {
        watch->keys[k].is_stuck = false;
        watch->keys[k].is_late = true;
    }
    if (watch->turn && !watch->until && !watch->origin && node->now - watch->said >= BEAT_US)
        (void)node_watch_say(node, watch, WATCH_BEAT);
    if (watch->until == 0 || watch->is_over || node->now < watch->until)
        return;
    if (watch->op.kind == OP_WATCH) {
        (void)node_watch_say(node, watch, WATCH_BEAT);
    } else {
        watch->is_over = true;
        node_watch_note(node, watch, watch->op.key, &(struct node_watch_key){.is_part = true});
    }
}

void node_watch_tick(struct node *node)
{
    for (uint32_t i = node->watches->count;
         i-- > 0;) { /* the last takes the place of one that ends */
        struct node_watch *watch = node->watches->items[i];

        if (node_far_is_over(node, watch))
            node_watch_end(node, watch);
        else
            watch_tick(node, watch);
    }
    if (node->watches->count) {
        node_watch_log_open(node);
        node_watch_ask(node);
    }
    node_watch_judge(node);
    watch_wake(node);
}

void node_watches_delete(struct node *node)
{
    struct list *at;

    while (node->watches->count)
        node_watch_end(node, node->watches->items[0]);
    while ((at = list_pop_front(&node->watches->others)))
        blob_drop(&list_entry(at, struct node_peer, watch.in_others)->watch.wanted);
    node_watch_log_close(&node->watches->log);
}
