/* node_watch_peer.c: what a peer with watchers asks the others, and what it hears.
 *
 *   who watches                          each peer of the list
 *     |--- WATCH 7, ns and prefixes ----->|  every second, and when the list changes
 *     |<-- CHANGED 7, life, 41 -----------|  "told you 41 rows in this life, and go by list 7"
 *     |<-- CHANGED 7, life, 42, row ------|  a commit
 *     |<-- CHANGED 7, life, 44, row ------|  one is missing ...
 *     |--- WATCH 8, since its last stamp->|  ... so it is asked for
 *     |<-- CHANGED 8, ..., row, row, -----|
 *
 * Rows are counted, so whoever misses one finds out with the next word, at most a second later,
 * whatever became of links and processes in between. Then all since is told again, if the other
 * still remembers it (`floor`); if not, its stream begins anew. */
#include "node_watch_impl.h"

/* The earliest moment a new watcher wants to go on from; 0: none does. */
static uint64_t watch_since(const struct node *node)
{
    uint64_t since = 0;

    pointer_each (const struct node_watch, watch, node->state.watches->items,
                  node->state.watches->count)
        if (!watch->turn && watch->start.stamp && (!since || watch->start.stamp < since))
            since = watch->start.stamp;
    return since;
}

/* Tells all peers of the cell what we want to hear of. */
void node_watch_ask(struct node *node)
{
    struct message watch = {.kind = MESSAGE_WATCH,
                            .watch = {.number = node->state.watches->number}};
    uint64_t since = watch_since(node);

    watch.watch.wanted = node_watch_wanted(node);
    node_each_peer (node, TO_PLACED, id8) {
        const struct node_peer *peer = node_peer(node, id8);

        if (!peer || place_find(node->place, id8)->state == PLACE_OUT ||
            place_half(node->place, id8) != place_half(node->place, node->self))
            continue;
        watch.watch.since = since;
        if (peer->watch.since && (!since || peer->watch.since < since))
            watch.watch.since = peer->watch.since;
        (void)node_send_plain(node, id8, &watch);
    }
    node_far_ask(node);
}

/* A watcher hears of a row of its namespace, if `name` is one of its keys or an element in one. */
void node_watch_note_one(struct node *node, struct node_watch *watch, struct slice name,
                         const struct node_watch_row *row)
{
    struct slice key = store_name_key(name);
    bool is_part = key.size < name.size; /* then its head is read, which has other stamps */
    const struct node_watch_key news = {
        .stamp = row->stamp,
        .fingerprint = row->fingerprint,
        .newest = is_part ? 0 : row->newest,
        .is_part = is_part,
        .is_expired = !is_part && row->fingerprint == 0}; /* as node_watch_expired sends it */
    bool is_its = watch->op.kind == OP_GET ? slice_equal(key, watch->op.key)
                                           : slice_has_prefix(key, watch->op.watch.prefix);

    if (!is_its || !(watch->turn || watch->start.stamp) ||
        (row->is_before_gc && watch->op.kind == OP_WATCH && watch->op.watch.awaits_gc))
        return;
    if (watch->origin)
        node_far_tell(node, watch, name, row);
    else
        node_watch_note(node, watch, key, &news);
}

/* A committed row, and its name in the namespace. */
struct watch_notice {
    struct slice name;
    const struct node_watch_row *row;
};

static void watch_notify(struct node *node, struct node_watch *watch, const void *context)
{
    const struct watch_notice *notice = context;

    node_watch_note_one(node, watch, notice->name, notice->row);
}

void node_watch_note_row(struct node *node, struct slice ns, struct slice name,
                         const struct node_watch_row *row)
{
    node_watch_each(node, ns, store_name_key(name), watch_notify,
                    &(struct watch_notice){name, row});
    node_watch_read_all(node);
}

/* A word of a peer does not follow the one before, or it does again. */
static void watch_follow(struct node *node, struct node_watch_peer *watch,
                         const struct message_changed *changed)
{
    bool has_row = changed->name.size > 0;
    bool is_next = watch->their_life == changed->life && watch->their_layout == changed->layout &&
                   watch->their_count + has_row == changed->count;

    if (!watch->heard) {
        watch->turn = ++node->state.watches->turn;
    } else if (!is_next) {
        if (!watch->since)
            watch->since = watch->stamp ? watch->stamp : 1;
        watch->again = ++node->state.watches->number;
        node_watch_ask(node);
    } else if (watch->since && !has_row && changed->number >= watch->again) {
        /* Its log does not reach back so far, or its clock has been set back. */
        if (changed->floor > watch->since || changed->stamp < watch->since)
            watch->turn = ++node->state.watches->turn;
        watch->since = 0;
    }
    watch->their_life = changed->life;
    watch->their_layout = changed->layout;
    watch->their_count = changed->count;
}

static void watch_heard(struct node *node, uint64_t id8, const struct message_changed *changed)
{
    struct node_peer *peer = node_peer(node, id8);
    const struct node_watch_row row = {.stamp = changed->stamp,
                                       .fingerprint = changed->fingerprint,
                                       .newest = changed->newest,
                                       .is_before_gc = changed->is_before_gc};
    struct node_watch_peer *watch = peer ? &peer->watch : NULL;
    struct node_watch_peer was;

    if (!peer || node->state.watches->count == 0 ||
        (changed->name.size > 0 && !store_name_is_sound(changed->name)))
        return;
    was = *watch;
    watch_follow(node, watch, changed);
    if (changed->name.size == 0) { /* behind all that was asked for with that list */
        watch->number = changed->number;
        watch->floor = changed->floor;
    }
    watch->heard = node->now;
    if (!watch->since)
        watch->stamp = changed->stamp;
    if (changed->name.size > 0)
        node_watch_note_row(node, changed->ns, changed->name, &row);
    if (was.turn != watch->turn || was.since != watch->since || was.number != watch->number ||
        node->now - was.heard > INSTANT_S(2))
        node_watch_sweep(node, false);
}

void node_watch_message(struct node *node, uint64_t peer, const struct message *message)
{
    if (!node->place || node->phase != NODE_OPEN)
        return;
    if ((message->kind == MESSAGE_WATCH && message->watch.span > 0) ||
        (message->kind == MESSAGE_CHANGED && message->changed.is_far))
        node_far_message(node, peer, message);
    else if (message->kind == MESSAGE_WATCH)
        node_watch_asked(node, peer, &message->watch);
    else
        watch_heard(node, peer, &message->changed);
}
