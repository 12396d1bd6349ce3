/* node_clock.c: what time it is, by the wall clocks of most peers.
 *
 * Values end by the wall clock, and whoever coordinates decides by it what is live: whether a lock
 * may be taken, whether a counter goes on. One clock that is an hour wrong must not decide that. So
 * each answer to a PING tells the wall clock it was sent at, and says which PING it answers, by the
 * steady clock of who asked: half of the way there and back is as far as it can be wrong (Mills,
 * "Internet time synchronization: the Network Time Protocol", 1991; without its filters, for a
 * second is near enough here).
 *
 *      PING  sent 700 --------------->            our steady clock when it left
 *      ACK   <------- sent 700, wall 12:00:00.5   arrives at 720: there it was 12:00:00.5 at 710
 *
 * The median of the live peers' clocks is right if more than half of all members agree with it.
 * A peer whose own is a second or more away from that goes by the others' from then on, in all it
 * does, and says so. Without a majority, peers keep the time that they knew (see clock_reconcile).
 *
 * After a start, the time is unknown. A coordinator waits briefly for a peer that knows it, or for
 * a majority of the clocks, and waits again when another peer connects. The clock error from before
 * the restart is no evidence, because the clock may have been corrected since. What others said is
 * kept as a distance to our steady clock, so it holds when the own wall clock is set back. A jump
 * forward is ambiguous: the wall clock may be wrong, or a hypervisor may have stopped the steady
 * clock. The peer then learns the time again, as after a start. */
#include "node_core_impl.h"
#include "rows.h"

#define NEAR_MS 5000             /* clocks that differ by less support each other */
#define AGREE_MS 1000            /* and those that do by less than this are right */
#define JUMP_MS 2000             /* a larger change is neither drift nor a delayed sample */
#define SET_BACK_MS 15000u       /* more than a restart moves the HLC ahead of the wall clock */
#define AGAIN_MS 500             /* and who went by the others' goes by its own again */
#define SAMPLE_MS 250            /* how far our own may have run since it was last compared */
#define WAY_US INSTANT_S(1)      /* there and back; what took longer says too little */
#define ASK_US INSTANT_MS(100)   /* between two questions while something waits */
#define PAUSE_US INSTANT_MS(2)   /* of what waits */
#define PATIENCE_US INSTANT_S(1) /* then it goes on with what is known */
#define ANSWERED_US 200000u      /* or sooner, when all have answered and none of them knows */
#define CONTEST_US INSTANT_S(5)  /* how long a contested time is still reported to the rival */
#define ASKED_MAX 8u             /* peers of one question */

static int64_t clock_apart(int64_t a, int64_t b)
{
    return a > b ? a - b : b - a;
}

/* Sorts this peer's clock and those that it has sampled into `all`, and returns their number. */
static uint32_t clock_sort(const struct node_clock *clock, int64_t all[NODE_CLOCKS_MAX + 1])
{
    uint32_t count = 1;

    all[0] = clock->own;
    ensure(clock->count <= NODE_CLOCKS_MAX);
    for (uint32_t i = 0; i < clock->count; i++, count++) {
        uint32_t at = count;

        for (; at > 0 && all[at - 1] > clock->heard[i].began; at--)
            all[at] = all[at - 1];
        all[at] = clock->heard[i].began;
    }
    return count;
}

/* Counts the members, but at most as many as this peer remembers clocks. This peer counts even if
 * it is OUT. */
static uint32_t clock_members(const struct node *node)
{
    uint32_t listed = 0;

    for (uint32_t i = 0; listed <= NODE_CLOCKS_MAX && i < place_count(node->place); i++) {
        const struct place_record *record = place_at(node->place, i);

        listed += (record->state != PLACE_OUT && record->state != PLACE_GONE) ||
                  id_prefix(&record->id) == node->self;
    }
    return listed;
}

/* Returns the number of clocks of which a majority must agree. This peer may have missed joins, so
 * the longest member list counts. */
static uint32_t clock_voters(const struct node *node)
{
    uint32_t listed = clock_members(node);

    for (uint32_t i = 0; i < node->clocks.count; i++)
        if (node->clocks.heard[i].voters > listed)
            listed = node->clocks.heard[i].voters;
    return listed > node->clocks.count ? listed : node->clocks.count + 1;
}

/* Forgets the clocks of peers that are dead or have left, which could outvote the live ones, and
 * finds the lead of the fastest remaining one. */
static void clock_prune(struct node *node)
{
    struct node_clock *clock = &node->clocks;

    clock->lead_ms = 0;
    for (uint32_t i = clock->count; i-- > 0;) {
        const struct place_record *record = place_find(node->place, clock->heard[i].id8);

        if (node_rank(node, clock->heard[i].id8) >= RANK_DEAD ||
            (record && (record->state == PLACE_OUT || record->state == PLACE_GONE)))
            clock->heard[i] = clock->heard[--clock->count];
        else if (clock->heard[i].lead_ms > clock->lead_ms)
            clock->lead_ms = clock->heard[i].lead_ms;
    }
}

/* Tells whether every peer of the list, or as many as we remember, has answered since a request
 * began to wait. */
static bool clock_is_answered(const struct node *node)
{
    const struct node_clock *clock = &node->clocks;
    uint32_t answers = 0, listed = 0;

    for (uint32_t i = 0; i < clock->count; i++)
        answers += clock->heard[i].at > clock->since;
    for (uint32_t i = 0; i < place_count(node->place) && listed <= answers; i++) {
        const struct place_record *record = place_at(node->place, i);

        listed += record->state != PLACE_OUT && record->state != PLACE_GONE &&
                  id_prefix(&record->id) != node->self;
    }
    return answers == NODE_CLOCKS_MAX || listed <= answers;
}

/* Tells whether requests no longer wait for the answers of others. */
static bool clock_gave_up(const struct node *node)
{
    uint64_t waited = node->clocks.since != 0 ? node->now - node->clocks.since : 0;

    return waited >= PATIENCE_US || (waited >= ANSWERED_US && clock_is_answered(node));
}

/* Notes what was agreed on, and whether our own clock is wrong by it. */
static void clock_agree(struct node *node, int64_t agreed)
{
    struct node_clock *clock = &node->clocks;
    int64_t apart = clock_apart(clock->own, agreed);
    bool is_wrong = apart >= (clock->ahead_ms ? AGAIN_MS : AGREE_MS);

    clock->agreed = agreed;
    clock->ahead_ms = is_wrong ? clock->own - agreed : 0;
    /* The same event may hold further messages, such as the reply that completes a read. */
    node->wall_ms = node_wall(node, clock->wall_ms);
    node->script_clock.wall_us = node->wall_ms * 1000 + node->script_clock.wall_us % 1000;
    if (!clock->is_known && clock->ahead_ms > 0 && !clock->went_on && !clock_gave_up(node)) {
        uint64_t stamp = crdt_stamp_of(node_wall(node, clock->wall_ms));

        /* What was stamped so far were packets, and no value will ever bear such a stamp. */
        node->clock.last = stamp < node->clock.last ? stamp : node->clock.last;
    }
    clock->is_known = true;
    clock->contested = 0;
    if (is_wrong == clock->is_told)
        return;
    node_persist_soon(node);
    node_trace(node, is_wrong ? TRACE_CLOCK_WRONG : TRACE_CLOCK_RIGHT, (uint64_t)apart,
               clock->own > agreed, 0);
    clock->is_told = is_wrong;
}

/* Finds the time of a majority of the clocks, and returns false if there is none. If clocks are
 * missing or their number is even, several can be the median. The one nearest to `prior` wins. */
static bool clock_vote(const struct node *node, int64_t prior, int64_t *median)
{
    int64_t all[NODE_CLOCKS_MAX + 1];
    uint32_t count = clock_sort(&node->clocks, all), majority = clock_voters(node) / 2 + 1;
    uint32_t agreeing = 0;

    *median = all[(count - 1) / 2];
    for (uint32_t i = 0; i < count; i++)
        agreeing += clock_apart(all[i], *median) < NEAR_MS;
    /* A clock that was outvoted does not become right because the other members have gone. */
    if (agreeing < majority || (count == 1 && node->clocks.is_known && node->clocks.is_told))
        return false;
    for (uint32_t i = count - majority; i < majority; i++)
        if (clock_apart(all[i], prior) + AGAIN_MS < clock_apart(*median, prior))
            *median = all[i];
    return true;
}

/* Updates the cluster's time. `adopted`, if not NULL, replaces the time that was known before.
 * Returns whether a majority of the clocks agrees. */
static bool clock_compare(struct node *node, const int64_t *adopted)
{
    const struct node_clock *clock = &node->clocks;
    int64_t prior = clock->is_known ? clock->agreed : clock->own - clock->kept_ms, median;

    if (adopted)
        prior = *adopted;
    if (node->place)
        clock_prune(node);
    if (node->place && place_count(node->place) > 0 && clock_vote(node, prior, &median)) {
        clock_agree(node, median);
        return true;
    }
    if (adopted || clock->is_known)
        clock_agree(node, prior);
    return false;
}

void node_clock_doubt(struct node *node)
{
    struct node_clock *clock = &node->clocks;

    if (!clock->is_known)
        return;
    clock->kept_ms = clock->ahead_ms = clock->own - clock->agreed;
    clock->is_known = false;
    clock->went_on = true;
    clock->count = 0;
    clock->since = 0;
    clock->jumped = node->now;
}

uint64_t node_clock_take(struct node *node, uint64_t wall_ms)
{
    struct node_clock *clock = &node->clocks;
    int64_t own = (int64_t)wall_ms - (int64_t)(node->now / 1000u);

    clock->wall_ms = wall_ms;
    if (clock_apart(own, clock->own) >= SAMPLE_MS) {
        bool has_jumped = clock->is_known && own - clock->own >= JUMP_MS;

        if (has_jumped && own - clock->own > CRDT_CLOCK_AHEAD_MS)
            clock->leapt = node->now;
        clock->own = own;
        if (has_jumped)
            node_clock_doubt(node);
        else if (!clock->is_known && clock->ahead_ms != 0) /* the previous time continues */
            clock->ahead_ms = clock_apart(own, clock->agreed) < AGAIN_MS ? 0 : own - clock->agreed;
        clock_compare(node, NULL);
    }
    if (clock->used != 0 && own - clock->ahead_ms - clock->used >= NEAR_MS)
        clock->skipped = node->now;
    clock->used = own - clock->ahead_ms;
    return node_wall(node, wall_ms);
}

bool node_clock_keeps_retries(const struct node *node)
{
    instant since = node->clocks.skipped;

    if (since == 0 && node->boot_counter <= 1)
        return false;
    return node->now < (since ? since : node->started) + INSTANT_MS(ROW_RETRY_TTL_MS);
}

uint64_t node_wall(const struct node *node, uint64_t wall_ms)
{
    int64_t ms = (int64_t)wall_ms - node->clocks.ahead_ms;

    return ms > 0 ? (uint64_t)ms : 1; /* in rows and messages, 0 stands for no time */
}

uint64_t node_wall_ago(const struct node *node, uint64_t ms)
{
    return node->wall_ms > ms ? node->wall_ms - ms : 0;
}

enum status node_wall_status(const struct node *node, instant now, uint64_t wall_ms)
{
    const struct node_clock *clock = &node->clocks;

    if (node->phase != NODE_OPEN || !node->is_founded)
        return STATUS_OK; /* there are no peers to ask, and no keys */
    if (clock_apart((int64_t)wall_ms - (int64_t)(now / 1000u), clock->own) >= JUMP_MS)
        return STATUS_INCOMPLETE; /* the node notices the jump with its next event */
    if (clock->is_known || clock_voters(node) == 1)
        return STATUS_OK;
    return clock_gave_up(node) ? STATUS_UNREACHABLE : STATUS_INCOMPLETE;
}

void node_clock_tell(const struct node *node, struct message_ack *ack)
{
    const struct node_clock *clock = &node->clocks;
    bool is_contesting = clock->contested && node->now < clock->contested + CONTEST_US;

    ack->wall = clock->wall_ms > 0 ? clock->wall_ms : 1; /* 0 means none */
    ack->voters = node->place ? (uint8_t)clock_members(node) : 0;
    ack->agreed = clock->is_known || is_contesting ? node_wall(node, ack->wall) : 0;
}

static bool clock_has_joined(const struct node *node, uint64_t id8)
{
    const struct place_record *record = node->place ? place_find(node->place, id8) : NULL;

    return record && record->state != PLACE_JOINING && record->state != PLACE_OUT &&
           record->state != PLACE_GONE;
}

/* Compares our time with that of a member. A small difference ends with the later time, because a
 * paused machine loses time. Only a majority can settle a large one between two members. */
static void clock_reconcile(struct node *node, int64_t theirs, bool has_majority)
{
    int64_t ours = node->clocks.own - node->clocks.ahead_ms, apart = clock_apart(theirs, ours);

    if (apart < AGREE_MS)
        return;
    if (!clock_has_joined(node, node->self) || (apart < NEAR_MS && theirs > ours)) {
        clock_compare(node, &theirs);
    } else if (apart >= NEAR_MS && !has_majority) {
        node_clock_doubt(node);
        node->clocks.contested = node->now;
    }
}

void node_clock_heard(struct node *node, const struct swim_from *sender,
                      const struct message_ack *ack)
{
    uint64_t from = sender->id8;
    struct node_clock *clock = &node->clocks;
    struct node_clock_heard *place = clock->heard;
    uint64_t way = node->now - ack->sent;
    int64_t then = (int64_t)((ack->sent + way / 2) / 1000u);
    int64_t theirs = (int64_t)(ack->agreed - (uint64_t)then);

    if (ack->target != from)
        return; /* it attests another's life, and tells no time */
    if (ack->wall == 0 || ack->wall > CRDT_EXPIRES_MAX || ack->agreed > CRDT_EXPIRES_MAX ||
        ack->sent > node->now || ack->sent < clock->jumped || way > WAY_US)
        return;
    for (uint32_t i = 0; i < clock->count && place->id8 != from; i++)
        if (clock->heard[i].id8 == from || clock->heard[i].at < place->at)
            place = &clock->heard[i];
    if (clock->count == 0 || (place->id8 != from && clock->count < NODE_CLOCKS_MAX))
        place = &clock->heard[clock->count++];
    *place = (struct node_clock_heard){
        .id8 = from, .began = (int64_t)ack->wall - then, .at = node->now, .voters = ack->voters};
    if (clock->is_known && ack->agreed > node->wall_ms && ack->agreed < node->wall_ms + AGREE_MS)
        place->lead_ms = (uint16_t)(ack->agreed - node->wall_ms);
    if (clock->is_known || clock->contested) {
        bool has_majority = clock_compare(node, NULL);

        if (clock->is_known && ack->agreed > 0 && clock_has_joined(node, from))
            clock_reconcile(node, theirs, has_majority);
    } else {
        clock_compare(node, ack->agreed > 0 ? &theirs : NULL);
    }
}

/* Asks some peers of the list, others each time. Over streams: datagrams of a peer whose clock was
 * set back look like recordings. */
static void clock_ask(struct node *node)
{
    uint32_t count = place_count(node->place), asked = 0;
    uint32_t first = (uint32_t)prng_below(&node->prng, count + 1);

    for (uint32_t i = 0; i < count && asked < ASKED_MAX; i++) {
        const struct place_record *record = place_at(node->place, (first + i) % count);
        uint64_t id8 = id_prefix(&record->id);
        struct message ping = {.kind = MESSAGE_PING, .ping = {.target = id8, .sent = node->now}};

        if (id8 == node->self || record->state == PLACE_OUT || record->state == PLACE_GONE)
            continue;
        asked += node_send_plain(node, id8, &ping);
    }
}

bool node_clock_is_known(struct node *node)
{
    if (!node->clocks.is_known)
        clock_compare(node, NULL); /* perhaps nobody else is there */
    return node->clocks.is_known;
}

/* Returns whether the time is unknown, and another peer's clock contradicts this one. */
static bool clock_is_disputed(struct node *node)
{
    for (uint32_t i = 0; !node->clocks.is_known && i < node->clocks.count; i++)
        if (clock_apart(node->clocks.heard[i].began, node->clocks.own) >= NEAR_MS)
            return !node_clock_is_known(node);
    return false;
}

bool node_clock_may_misjudge(struct node *node, const struct crdt_object *object,
                             enum consistency consistency)
{
    uint64_t until_ms = consistency == CONSISTENCY_ONE ? node->wall_ms : UINT64_MAX;

    for (unsigned i = 0; !node->clocks.is_known && i < object->value_count; i++) {
        const struct crdt_value *value = &object->values[i];

        if (crdt_value_is_live(object, value, 0) && crdt_value_expires(object, value) > 0 &&
            crdt_value_expires(object, value) <= until_ms)
            return !node_clock_is_known(node);
    }
    return false;
}

/* After a restart, members count as reachable until their probes have failed. */
static bool clock_peer_has_answered(struct node *node, uint64_t id8)
{
    const struct node_peer *peer = node_peer(node, id8);

    return peer && peer->heard_at > 0 && node_peer_is_reachable(node, id8);
}

void node_clock_reached(struct node *node)
{
    if (node->clocks.is_known || !clock_gave_up(node))
        return;
    node->clocks.went_on = true;
    node->clocks.since = 0;
}

bool node_clock_waits(struct node *node)
{
    struct node_clock *clock = &node->clocks;
    bool has_given_up = clock_gave_up(node);

    if (clock->is_known || (!has_given_up && node_clock_is_known(node)))
        return false;
    if (clock->since == 0)
        clock->since = node->now;
    /* The questions continue, because the samples may be of clocks that were since corrected. */
    if (node->now - clock->asked >= (has_given_up ? PATIENCE_US : ASK_US)) {
        clock->asked = node->now;
        clock_ask(node);
    }
    return !has_given_up;
}

/* Once all members have reported their clocks, only an operator can end a dispute. Reads, writes
 * and listings are then refused only if they meet a value that expires. */
static bool clock_refuses(struct node *node, const struct op *op)
{
    return clock_is_disputed(node) && op->consistency != CONSISTENCY_ONE &&
           op->kind != OP_SNAPSHOT && /* which reports the clock error itself */
           (op->kind == OP_RESTORE || (op->kind == OP_SCAN && op->key.size == 0) ||
            node->clocks.count + 1 < clock_voters(node));
}

bool node_clock_holds(struct node *node, struct node_task *task)
{
    if (node_clock_waits(node))
        node_task_pause_for(node, task, PAUSE_US);
    else if (clock_refuses(node, &task->op))
        node_task_fail(node, task, STATUS_UNREACHABLE);
    else
        return false;
    return true;
}

/* --- what each kind of operation needs */

/* A change that wins by its timestamp would later undo the changes of a majority, if this clock is
 * ahead and no majority receives the change. */
static bool clock_may_misorder(struct node *node)
{
    return node->place && !node_clock_is_known(node) &&
           !node_has_majority(node, clock_peer_has_answered);
}

/* Returns whether there is evidence against an unconfirmed clock: it was wrong before the restart,
 * another peer contradicts it, or it has gone back. */
static bool clock_is_suspect(struct node *node)
{
    return node->clocks.kept_ms != 0 || clock_is_disputed(node) ||
           crdt_stamp_ms(node->clock.last) > node->wall_ms + SET_BACK_MS;
}

/* A wrong clock would make the value expire at once or give its version a wrong time, and the write
 * may be applied even if it fails. A write without history that needs no other peer goes ahead,
 * unless there is evidence against the clock. */
static bool clock_may_misdate(struct node *node, const struct op *op)
{
    bool is_dated = node->history.on_count > 0 && node_history_is_set(node, op->ns) &&
                    node_op_is_write(op) && !node_op_is_direct(op);
    bool expires = op->kv.ttl_ms > 0 && /* a chunk has the longest time to live */
                   (op->kv.ttl_ms != CRDT_EXPIRES_MAX || op->kv.expires_ms > 0);

    return (is_dated || expires) && !node_clock_is_known(node) &&
           (is_dated || clock_is_suspect(node) || !node_space_needs_one(node, op));
}

static bool clock_is_unfit(struct node *node, const struct op *op)
{
    switch (op->kind) {
    case OP_SPACE_PUT:
    case OP_SPACE_DELETE:
        return clock_may_misorder(node);
    case OP_SERVICE:
        return op->service.step == SERVICE_ROUTE && clock_may_misorder(node);
    case OP_TOKENS:
        return op->tokens.ttl_ms > 0 && !node_clock_is_known(node);
    case OP_SNAPSHOT: /* this clock may be ahead, and the replicas would follow it */
        return op->snapshot.step == SNAPSHOT_OPEN && !node_clock_is_known(node);
    case OP_BACKUPS:
        return op->backups.is_write && !node_clock_is_known(node);
    case OP_INVITE:
    case OP_PROGRAM:
    case OP_ROLLBACK:
    case OP_SQL:
        return !node_clock_is_known(node);
    case OP_PUT:
    case OP_DELETE:
    case OP_UPDATE: /* in a transaction, all replicas judge expiry by this peer's time */
        return op_is_update(op, UPDATE_TXN) && op->kv.is_multi_row ? !node_clock_is_known(node)
                                                                   : clock_may_misdate(node, op);
    default: /* a read of the past could raise floors into the future */
        return op->at > node->history.floor && !node_past_is_backup(op) &&
               !node_clock_is_known(node);
    }
}

enum status node_clock_check(struct node *node, const struct op *op)
{
    if (node->clocks.is_known || !clock_is_unfit(node, op))
        return STATUS_OK;
    return op->kind == OP_SNAPSHOT ? STATUS_FUTURE : STATUS_UNREACHABLE;
}

bool node_clock_admits(struct node *node, struct node_task *task)
{
    enum status status = node_clock_check(node, &task->op);

    if (status != STATUS_OK && !node_clock_holds(node, task))
        node_task_fail(node, task, status);
    return status == STATUS_OK;
}

/* Reports what a wrong clock has left behind, even if all clocks agree by now. */
static void clock_show_aftermath(const struct node *node, struct result_cluster *cluster)
{
    const struct node_history *history = &node->history;
    uint64_t latest = history->floor > node->clock.last ? history->floor : node->clock.last;

    if (crdt_stamp_ms(latest) > node->wall_ms + SET_BACK_MS)
        cluster->stamps_ahead_ms = crdt_stamp_ms(latest) - node->wall_ms;
    pointer_each (const struct history_policy, policy, history->policies, history->count)
        if (!node_policy_is_backup(policy) && node_policy_is_complete(policy) &&
            (node_history_is_far(node, node_policy_since(policy)) ||
             node_history_is_far(node, policy->read)))
            cluster->future_history = label_make(slice_of(policy->name, policy->name_size));
}

void node_clock_show(struct node *node, struct result_cluster *cluster)
{
    const struct node_clock *clock = &node->clocks;
    int64_t all[NODE_CLOCKS_MAX + 1];
    uint32_t count = clock_sort(clock, all);
    int64_t middle = all[(count - 1) / 2], most = clock->own;
    uint64_t id8 = node->self;

    clock_show_aftermath(node, cluster);
    middle = clock->is_known ? clock->agreed : middle;
    array_each (const struct node_clock_heard, heard, clock->heard, clock->count) {
        int rank = node_rank(node, heard->id8);

        if (clock_apart(heard->began, middle) <= clock_apart(most, middle) || rank < 0 ||
            rank >= RANK_DEAD)
            continue;
        most = heard->began;
        id8 = heard->id8;
    }
    metric_set(&node->metrics, METRIC_CLOCK_WRONG,
               (uint64_t)clock_apart(clock->own, middle) / 1000u);
    if (clock_apart(most, middle) < AGREE_MS)
        return;
    cluster->clock_of = node_peer_name(node, id8);
    cluster->clock_ahead_ms = most - middle;
    cluster->lacks_time = !clock->is_known;
}

void node_rewind_note(struct node *node, uint64_t from)
{
    node->clocks.rewinds++;
    node->clocks.rewound = from > node->clocks.rewound ? from : node->clocks.rewound;
    node_persist_soon(node);
}

/* --- what time it is for values that expire (docs/internals/deletion.md#wall-clock):
 * the wall clock of most peers (node_clock.c). Not the hybrid clock: after a start that begins up
 * to ten seconds ahead, and it follows whoever is ahead by up to a minute, so that every restart
 * would shorten lives everywhere. Peers whose clocks differ by less than a second disagree about a
 * value for as long. */

const struct crdt_object *node_seen(struct node *node, const struct op *op,
                                    const struct crdt_object *object)
{
    bool is_other = object->value_count > 1 && node_space_is_lww(node, op->ns, op->key);

    for (unsigned i = 0; i < object->value_count; i++)
        is_other |= object->values[i].expires > 0 || object->values[i].kind == CRDT_END;
    if (!is_other)
        return object;
    crdt_object_copy(&node->object_c, object);
    node_space_resolve(node, op, &node->object_c);
    (void)crdt_object_expire(&node->object_c, node_wall_ms(node));
    return &node->object_c;
}
