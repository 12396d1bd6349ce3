/* node_watch_judge.c: when is a watcher live, and is it still?
 *
 * What is promised: of every key at least its latest state. Why it holds: a state that lasts is
 * committed by all owners of its key in the end. Say N - R + 1 of them tell of all they commit from
 * some moment on. Either the last of them commits it after that moment: then its notice comes when
 * all of them have it, and the quorum that is read next has one of them. Or all had it before: then
 * whoever lists the keys after that moment finds it. So `ready` and `reset` are said when enough
 * owners tell us everything, and all there is to see to is that they still do. A peer that fell
 * silent, restarted, lost a notice or owns other partitions now is not whole for those who began
 * before; when too many are not, a watcher begins anew with a `reset`, as soon as it can.
 *
 * "Enough" means that at most R - 1 owners of each partition are missing. That holds if at most
 * R - 1 peers are missing, but also if a whole zone is. */
#include "node_watch_impl.h"

#define GRACE_US INSTANT_S(1)  /* for a peer that may still answer: who begins whole stays it */
#define SILENT_US INSTANT_S(4) /* a peer that missed so many of our questions is not heard */

struct watch_count {
    uint32_t listed;                 /* peers that may own something */
    uint32_t heard;                  /* of them, those that tell us all that this watcher wants */
    uint32_t whole;                  /* and did so since it went live */
    uint32_t known;                  /* those heard that have told all since its cursor */
    uint32_t due;                    /* those that could be heard, and are not yet */
    uint32_t behind;                 /* those not heard that respond, and are catching up */
    uint64_t heard_hash, whole_hash; /* of the ids in those two sets */
    uint64_t stamp; /* up to which the whole ones have told all, each by its own clock */
};

/* How many peers of the cell may be missing: any R owners must have one of the others. */
static uint32_t watch_spare(const struct node *node, struct slice ns, uint32_t listed)
{
    struct space_settings settings;

    node_space_settings(node, ns, &settings);
    return quorum_required(CONSISTENCY_QUORUM,
                           (uint8_t)(settings.replicas < listed ? settings.replicas : listed)) -
           1u;
}

/* Tells whether a peer tells us all that a watcher wants, as far as we know by now. */
static bool watch_is_heard(const struct node *node, const struct node_watch *watch,
                           const struct node_watch_peer *peer)
{
    return peer->heard && node->now - peer->heard <= SILENT_US &&
           peer->their_layout == node->state.watches->layout && peer->number >= watch->number &&
           !peer->since;
}

static void watch_count_peer(struct node *node, const struct node_watch *watch, uint64_t id8,
                             struct watch_count *count)
{
    const struct node_watches *watches = node->state.watches;
    const struct node_watch_peer own = {
        .turn = watches->own_turn, .stamp = node->clock.last, .floor = watches->log.floor};
    const struct node_peer *peer = id8 == node->self ? NULL : node_peer(node, id8);
    const struct node_watch_peer *tells = id8 == node->self ? &own : peer ? &peer->watch : NULL;

    count->listed++;
    if (!tells || (tells != &own && !watch_is_heard(node, watch, tells))) {
        count->due += node_peer_is_reachable(node, id8);
        count->behind += tells && tells->heard && node->now - tells->heard <= GRACE_US * 2;
        return;
    }
    count->heard++;
    count->heard_hash = hash_xxh64(count->heard_hash, &id8, sizeof(id8));
    /* A cursor from a clock that was far ahead would skip the changes made since. */
    count->known +=
        tells->floor <= watch->start.stamp && !node_history_is_far(node, watch->start.stamp);
    if (watch->turn && tells->turn > watch->turn)
        return;
    count->whole += watch->turn != 0;
    count->whole_hash = hash_xxh64(count->whole_hash, &id8, sizeof(id8));
    if (tells->stamp < count->stamp)
        count->stamp = tells->stamp;
}

static struct watch_count watch_count(struct node *node, const struct node_watch *watch)
{
    struct watch_count count = {.stamp = CRDT_STAMP_MAX};

    (void)node_watch_layout(node);
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if ((place_is_in_base(record->state) || record->state == PLACE_GONE) &&
            place_half(node->place, id8) == place_half(node->place, node->self))
            watch_count_peer(node, watch, id8, &count);
    }
    return count;
}

/* Returns whether a peer is heard by a watcher, or has been ever since the watcher went live. */
static bool watch_has_peer(struct node *node, const struct node_watch *watch, uint64_t id8,
                           bool is_whole)
{
    struct watch_count count = {0};

    watch_count_peer(node, watch, id8, &count);
    return is_whole ? count.whole : count.heard;
}

/* Returns whether those peers include an owner of every read quorum. A set that is too small
 * usually fails at one of the first partitions. One that is enough is remembered. */
static bool watch_is_covered(struct node *node, const struct node_watch *watch,
                             const struct watch_count *count, bool is_whole)
{
    unsigned class = node_class(node, watch->op.ns);
    uint32_t first = place_class_first(node->place, class);
    uint64_t hash = hash_xxh64(place_layout(node->place) + class,
                               is_whole ? &count->whole_hash : &count->heard_hash, sizeof(hash));
    uint64_t *known = &node->state.watches->enough[hash % WATCH_SETS_MAX];

    for (uint32_t i = 0; *known != hash && i < place_class_count(node->place, class); i++) {
        struct place_owners owners;
        unsigned missing;

        if (!place_is_ours(node->place, first + i))
            continue;
        owners = place_owners(node->place, first + i);
        missing = owners.gone_count;
        for (uint8_t k = 0; k < owners.count; k++)
            missing += owners.peers[k].is_base &&
                       !watch_has_peer(node, watch, owners.peers[k].id8, is_whole);
        if (owners.base_count == 0 ||
            missing >= quorum_required(CONSISTENCY_QUORUM, owners.base_count))
            return false;
    }
    *known = hash;
    return true;
}

static uint8_t watch_missing(uint32_t count)
{
    return count < UINT8_MAX ? (uint8_t)count : UINT8_MAX;
}

/* Stands for what a cursor is about: the keys, and who owned them. */
static uint64_t watch_scope(const struct node *node, const struct op *op)
{
    uint64_t scope = hash_xxh64(node->state.watches->layout, op->ns.data, op->ns.size);
    struct slice prefix = op_key_prefix(op);

    return hash_xxh64(scope, prefix.data, prefix.size);
}

/* Timestamps repeat after the HLC was set back. A cursor with such a timestamp therefore has the
 * number of those events in its scope, so that one from before does not match. */
uint64_t node_watch_scope_at(const struct node *node, uint64_t scope, uint64_t stamp)
{
    return stamp <= node->clocks.rewound && !node_history_is_far(node, stamp)
               ? scope + node->clocks.rewinds
               : scope;
}

struct watch_cursor node_watch_here(struct node *node, const struct op *op)
{
    uint64_t stamp;

    (void)node_watch_layout(node);
    stamp = node_stamp(node);
    return (struct watch_cursor){.stamp = stamp,
                                 .scope = node_watch_scope_at(node, watch_scope(node, op), stamp)};
}

/* All is told from here on. A cursor saves the `reset` if enough owners have told all before it and
 * all behind it: whoever was missing then, and whoever is now, together. */
static void watch_go_live(struct node *node, struct node_watch *watch,
                          const struct watch_count *count, uint32_t spare)
{
    const struct watch_cursor *cursor = &watch->start;
    bool is_new = watch->turn == 0, is_ours;
    uint32_t missing = count->listed - count->known + cursor->missing;

    watch->turn = node->state.watches->turn;
    watch->stamp = watch_count(node, watch).stamp; /* `count` omits the peers that had a gap */
    watch->missing = watch_missing(count->listed - count->heard);
    watch->scope = watch_scope(node, &watch->op);
    is_ours = is_new && cursor->scope == node_watch_scope_at(node, watch->scope, cursor->stamp) &&
              node_cell_depth(node) == 0;
    if (watch->origin) {
        node_far_begin(node, watch);
        return;
    }
    if (watch->op.kind == OP_GET) {
        node_watch_note(node, watch, watch->op.key, &(struct node_watch_key){.is_part = true});
        return;
    }
    if (watch->until) { /* what was missed is found by whoever asks again soon */
        if (!is_new || !is_ours || missing > spare)
            watch->until = instant_min(watch->until, node->now + GRACE_US);
        return;
    }
    if (!is_new || (cursor->stamp && (!is_ours || missing > spare)))
        node_watch_say(node, watch, WATCH_RESET)->watch.reason =
            is_ours ? REASON_OLD : REASON_UNKNOWN;
    if (is_new)
        (void)node_watch_say(node, watch, WATCH_READY);
}

/* Goes live, or finds out that it is not any more. */
static void watch_judge(struct node *node, struct node_watch *watch)
{
    struct watch_count count = watch_count(node, watch);
    uint32_t spare;

    if (count.listed == 0)
        return;
    spare = watch_spare(node, watch->op.ns, count.listed);
    if (watch->turn && node_far_is_whole(node, watch) &&
        (count.listed - count.whole <= spare || watch_is_covered(node, watch, &count, true))) {
        watch->stamp = count.stamp; /* a cursor must not pass changes that may have been missed */
        watch->missing = watch_missing(count.listed - count.whole);
        watch->unsure = 0;
        return;
    }
    watch->has_warned &= watch->unsure != 0;
    if (!watch->unsure)
        watch->unsure = node->now;
    /* Client-side caches may go stale now. But peers that are only catching up, as after any new
     * namespace, repeat what was missed within a moment. */
    if (!watch->has_warned && watch->turn && watch->receive &&
        (count.listed - count.whole - count.behind > spare || !node_far_is_whole(node, watch) ||
         node->now - watch->unsure >= GRACE_US)) {
        watch->has_warned = true;
        watch->receive(node, watch->id, &(struct result){.watch.event = WATCH_BEAT});
    }
    if ((count.listed - count.heard > spare && !watch_is_covered(node, watch, &count, false)) ||
        !node_far_is_heard(node, watch) ||
        (count.due && watch->op.kind != OP_GET && node->now - watch->unsure < GRACE_US))
        return;
    watch->unsure = 0;
    watch_go_live(node, watch, &count, spare);
    node_watch_queue(node, watch);
}

/* Judges the watchers after a change. Unless `is_full`, it skips the waiting GETs that are live:
 * for those, a later judgment only delays the read that makes up for lost notifications. */
void node_watch_judge(struct node *node, bool is_full)
{
    pointer_each (struct node_watch, watch, node->state.watches->items, node->state.watches->count)
        if (is_full || watch->op.kind != OP_GET || !watch->turn || watch->unsure)
            watch_judge(node, watch);
}
