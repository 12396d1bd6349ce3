/* node_forget.c: giving up a peer that stays dead, and making its copies anew
 * (docs/internals/ownership.md#forgetting).
 *
 *   ACTIVE --dead for forget_after, and a majority agrees--> GONE --new owners have pulled--> OUT
 *
 * Nobody leads. Whoever saw the peer dead for so long, and a strict majority of the list alive all
 * that time by its own clock, asks the others; each agrees once in forget_every, never soon after
 * its own start, never under another layout, and only if it saw the same. Two majorities share a
 * peer, so two sides never forget at once. Those who agreed are alive and sound, and every
 * partition of the dead peer must keep N-W+1 of them: then no write that was acknowledged lies on
 * forgotten peers alone.
 *
 * Our own: who is forgotten leaves base at once, and nobody moves up before it has pulled from
 * N-W+1 of the owners that stay (place.h, GONE). The peer of the smallest id asks the new owners,
 * and when all of them are done the record becomes OUT. */
#include "node_move_impl.h"

#define FORGET_EVERY_US INSTANT_S(900)

static uint64_t forget_every(const struct node *node)
{
    uint64_t every = node->config.forget_every_ms;

    return every ? INSTANT_MS(every) : FORGET_EVERY_US;
}

/* --- the conditions */

/* Hosts that stay on the list without a peer. */
static uint32_t forget_hosts(struct node *node, uint64_t subject)
{
    uint32_t hosts = 0;

    for (uint32_t i = 0; i < place_count(node->place); i++) {
        const struct place_record *record = place_at(node->place, i);
        bool is_new = record->state != PLACE_OUT && record->state != PLACE_GONE &&
                      id_prefix(&record->id) != subject;

        for (uint32_t k = 0; k < i && is_new; k++) {
            const struct place_record *other = place_at(node->place, k);

            if (other->state != PLACE_OUT && other->state != PLACE_GONE &&
                id_prefix(&other->id) != subject)
                is_new = !label_equal(&other->host, &record->host);
        }
        hosts += is_new;
    }
    return hosts;
}

/* What this peer has against forgetting another: FORGET_ACKS stands for nothing. */
static enum forget_wait forget_check(struct node *node, uint64_t subject)
{
    const struct node_forget *forget = node->state.forget;
    const struct place_record *record = place_find(node->place, subject);
    uint64_t after = INSTANT_MS(node->config.forget_after_ms);
    bool is_same = forget->acked == subject && forget->acked_layout == place_layout(node->place);

    if (after == 0 || !record || record->state == PLACE_OUT || record->state == PLACE_GONE ||
        node_rank(node, subject) < RANK_DEAD || node_release_differs(node, subject))
        return FORGET_NOBODY;
    if (node_forget_dead_us(node, subject) < after)
        return forget->has_majority ? FORGET_NOBODY : FORGET_MAJORITY;
    if (node->phase != NODE_OPEN || node->is_recovering ||
        !place_is_in_base(node_place_state(node)))
        return FORGET_MAJORITY;
    if (node->now < node->started + forget_every(node) ||
        (forget->acked && !is_same && node->now < forget->acked_at + forget_every(node)))
        return FORGET_PACE;
    if (forget_hosts(node, subject) < place_replicas(node->place, 0))
        return FORGET_HOSTS;
    return FORGET_ACKS;
}

static bool forget_may(struct node *node, uint64_t id8)
{
    return node_forget_agrees(node, id8, FORGET_MAY);
}

/* Tells whether every partition of the subject keeps N-W+1 owners that agreed: alive and sound. */
static bool forget_is_covered(struct node *node, uint64_t subject)
{
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        unsigned full, sound = 0, future = 0;
        bool is_concerned = false;
        struct place_owners owners = place_owners(node->place, p);

        full = owners.base_count + owners.gone_count;
        for (uint8_t i = 0; i < owners.base_count; i++) {
            is_concerned |= owners.peers[i].id8 == subject;
            sound += owners.peers[i].id8 != subject &&
                     node_forget_agrees(node, owners.peers[i].id8, FORGET_MAY);
        }
        if (is_concerned && sound < full - full / 2)
            return false;
        /* Unreachable peers may have finished a change of the factor, and form a quorum of it. */
        for (uint8_t i = 0; i < owners.count; i++)
            future += owners.peers[i].is_target && forget_may(node, owners.peers[i].id8);
        if (2 * future < owners.target_count && node_resize_covers(node, p))
            return false;
    }
    return true;
}

/* --- asking */

/* Promises to agree to nothing else for a while. The promise is new if the peer has died again,
 * even if the layout has returned to that of the last one. */
static void forget_promise(struct node *node, uint64_t subject)
{
    if (node->state.forget->acked != subject ||
        node->state.forget->acked_layout != place_layout(node->place) ||
        node_forget_dead_us(node, subject) < node->now - node->state.forget->acked_at)
        node->state.forget->acked_at = node->now;
    node->state.forget->acked = subject;
    node->state.forget->acked_layout = place_layout(node->place);
}

void node_forget_asked(struct node *node, uint64_t peer, const struct message_forget_ask *ask)
{
    struct message yes = {.kind = MESSAGE_FORGET_ACK,
                          .forget_ack = {.kind = ask->kind,
                                         .subject = ask->subject,
                                         .layout = ask->layout,
                                         .round = ask->round}};

    if (!node->place || node->phase != NODE_OPEN)
        return;
    if (ask->layout != place_layout(node->place)) {
        node_table_soon(node, peer);
        return;
    }
    if (ask->kind == FORGET_MAY
            ? forget_check(node, ask->subject) != FORGET_ACKS
            : ask->subject != place_next(node->place, ask->subject) && !node_is_ownerless(node) &&
                  !node_new_owner_is_done(node, ask->subject))
        return;
    if (ask->kind == FORGET_MAY)
        forget_promise(node, ask->subject);
    (void)node_send_plain(node, peer, &yes);
}

void node_forget_acked(struct node *node, uint64_t peer, const struct message_forget_ack *ack)
{
    const struct node_forget_ask *asked = &node->state.forget->asks[ack->kind];

    if (!node->place || ack->subject != asked->subject || ack->layout != asked->layout ||
        asked->layout != place_layout(node->place) || ack->round != asked->round)
        return;
    node_poll_heard(node, peer, POLL_FORGET_MAY + ack->kind, asked->round);
    node_wake(node, SUBSYSTEM_LOOP, node->now);
    node_wake(node, SUBSYSTEM_MOVE, node->now);
}

/* --- forgetting */

void node_forget_put(struct node *node, uint64_t subject, bool is_told)
{
    bool is_joining = place_find(node->place, subject)->state == PLACE_JOINING;

    ensure(subject != node->self);
    node_trace(node, TRACE_FORGOTTEN, subject, is_told, 0);
    node_place_other(node, subject, is_joining ? PLACE_OUT : PLACE_GONE);
    node_loss_check(node); /* only here: a peer that learns of it may have an incomplete list */
}

enum status node_forget_now(struct node *node, uint64_t id8)
{
    const struct place_record *record = node->place ? place_find(node->place, id8) : NULL;

    if (!record)
        return node->is_founded ? STATUS_MISSING : STATUS_NOT_READY;
    if (id8 == node->self || node_rank(node, id8) == RANK_ALIVE ||
        node_rank(node, id8) == RANK_SUSPECT)
        return STATUS_CONFLICT;
    if (record->state != PLACE_OUT && record->state != PLACE_GONE)
        node_forget_put(node, id8, true);
    return STATUS_OK;
}

/* Of those dead for too long the one that died first: all peers count from the same declaration. */
static uint64_t forget_choose(struct node *node)
{
    uint64_t after = INSTANT_MS(node->config.forget_after_ms);
    const struct swim_view *first = NULL;

    place_each (record, node->place) {
        const struct swim_view *view = swim_find(node->swim, id_prefix(&record->id));

        if (record->state == PLACE_OUT || record->state == PLACE_GONE || !view ||
            view->rank < RANK_DEAD)
            continue;
        if (node->state.forget->has_majority &&
            node_forget_dead_us(node, id_prefix(&record->id)) < after)
            continue;
        if (!first || view->since < first->since)
            first = view;
    }
    return first ? id_prefix(&first->id) : 0;
}

/* Gives up a peer that has been dead for long, if a majority agrees. */
static void node_forget_dead(struct node *node)
{
    struct node_forget *forget = node->state.forget;
    uint64_t subject = node->config.forget_after_ms ? forget_choose(node) : 0;

    forget->waiting = subject;
    forget->wait = subject ? forget_check(node, subject) : FORGET_NOBODY;
    if (forget->wait != FORGET_ACKS)
        return;
    forget_promise(node, subject);
    node_forget_ask(node, FORGET_MAY, subject);
    if (node_has_majority(node, forget_may) && !forget_is_covered(node, subject))
        forget->wait = FORGET_OWNERS;
    else if (node_has_majority(node, forget_may))
        node_forget_put(node, subject, false);
}

static void forget_tick(struct node *node)
{
    node_forget_watch(node);
    node_gone_watch(node);
    node_forget_dead(node);
}

static void forget_show(struct node *node, struct result_cluster *status)
{
    status->forget_wait = node->state.forget->wait;
    if (status->forget_wait != FORGET_NOBODY)
        status->forget_name = node_peer_name(node, node->state.forget->waiting);
}

const struct node_subsystem node_forget_subsystem = {
    .state_size = sizeof(struct node_forget), .tick = forget_tick, .show = forget_show};
