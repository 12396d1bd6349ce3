/* node_publish.c: what a client says reaches everybody who listens, at whichever peer.
 *
 *   client --- PUBLISH ---> peer --- PUBLISH: channel, body ---> all others   each tells its own
 *          <--- 5 heard ---      <--- PUBLISH: 2 heard --------               listeners
 * (node_listen.c)
 *
 * Everybody gets it, whether somebody listens there or not. So nobody keeps a list of others'
 * listeners, who hears is settled by who listens at that moment, and a client that was told that it
 * listens misses nothing. The asker waits for the answers anyway, to count.
 *
 * A link keeps the order, so what comes through one peer is heard in the order in which it came.
 * Nothing is stored or sent twice. Instead, PUBLISH fails unless a majority has the message, so
 * that the other peers can detect that they have lost it (node_witness.c). In each other cell, one
 * peer forwards the message and does the same there, as in a listing (scan/node_span.c).
 *
 * A program's PUBLISH may take two requests. Before the commit, PUBLISH_COUNT counts the
 * subscribers. It takes the way of a message, with the kind KIND_COUNT and the real kind as body.
 * After the commit, PUBLISH_COMMITTED sends the message, and is never refused in advance. */
#include "node_channel_impl.h"

#define WAIT_US INSTANT_MS(400)     /* for all answers */
#define WAIT_FAR_US INSTANT_MS(250) /* for those behind a peer of another cell */
#define WAIT_LATE_US INSTANT_S(3)   /* in addition, if a majority is still missing */
#define KIND_COUNT LISTEN_PATTERN   /* the one kind that no published message has */

struct task_publish {
    struct node_broadcast broadcast;
    uint32_t heard, size;    /* subscribers; bytes of the message */
    uint32_t acks, required; /* witnesses that have the message, and a majority */
    bool is_count;           /* it only counts the subscribers */
    bool is_late;            /* it waits only for the witnesses, and not for the count */
};
#define PUBLISH(task) TASK_STATE(task, struct task_publish)

/* Delivers a message to the subscribers at this peer, or only counts them. Returns the answer. */
static struct message_publish said_deliver(struct node *node, const struct message_publish *publish)
{
    enum status status = node_witness_receive(node, publish);
    struct message_publish answer = {.size = (uint32_t)(publish->channel.size + publish->body.size),
                                     .is_failed = status == STATUS_MEMORY};

    node->state.channels->script_flushes +=
        slice_equal(publish->channel, slice_text(SCRIPT_FLUSH_CHANNEL));
    if (publish->kind == KIND_COUNT)
        answer.heard = node_listen_reach(
            node, publish->body.data[0] ? LISTEN_SHARD : LISTEN_CHANNEL, publish->channel);
    else if (status == STATUS_OK)
        answer.heard = node_listen_tell(node, (enum listen_kind)publish->kind, publish->channel,
                                        publish->body);
    return answer;
}

const uint64_t *node_script_flushes(const struct node *node)
{
    return &node->state.channels->script_flushes;
}

/* Adds the answer of a member, which may be this peer, to a task. */
static void said_count(struct node *node, struct node_task *task, uint64_t id8,
                       const struct message_publish *answer)
{
    PUBLISH(task)->heard += answer->heard;
    if (!answer->is_failed)
        PUBLISH(task)->acks += node_witness_counts(place_find(node->place, id8));
}

static bool said_is_confirmed(const struct node_task *task)
{
    return PUBLISH(task)->is_count ||
           (PUBLISH(task)->acks >= PUBLISH(task)->required && BROADCAST(task)->missing == 0);
}

/* Bytes to a peer that it has not answered; those of a link that ended never will be. */
static size_t said_ahead(struct node_peer *peer)
{
    uint64_t link = peer->link ? peer->link->id : 0;

    if (peer->told_by != link)
        peer->told = 0;
    peer->told_by = link;
    return peer->told;
}

/* Tells whether some peer has too much to read already. */
static bool said_is_too_much(struct node *node)
{
    list_each (struct node_peer, peer, &node->peer_list, in_peers)
        if (peer->told > 0 && said_ahead(peer) > PUBLISH_AHEAD_MAX)
            return true;
    return false;
}

static bool said_send(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                      const struct message *question)
{
    struct message message = *question;
    struct node_peer *peer = node_peer(node, to);

    message.publish.span = (uint8_t)span;
    if (span != 0)
        message.publish.sequence = 0; /* each forwarder numbers it again */
    if (!peer || !node_broadcast_send(node, task, to, &message))
        return false;
    (void)said_ahead(peer);
    peer->told += message.publish.channel.size + message.publish.body.size;
    return true;
}

/* Messages keep their order only on the same path. */
static uint64_t said_forwarder(struct node *node, unsigned bucket)
{
    uint64_t *forwarder = &node->state.channels->forwarders[bucket];
    const struct node_peer *last = node_peer(node, *forwarder);

    return last && last->link ? *forwarder : (*forwarder = node_overlay_outside(node, bucket));
}

static void said_finish(struct node *node, struct node_task *task);
static const struct broadcast_kind said_broadcast = {
    .ask = said_send, .finish = said_finish, .contact = said_forwarder};

/* Delivers a message here, and sends it to all peers whose ids share `bits` first bits with ours.
 * Without a task, it does not wait for their answers. */
static void said_begin(struct node *node, struct node_task *task, struct message *message,
                       uint8_t bits, uint64_t wait_us)
{
    uint8_t depth = (uint8_t)node_cell_depth(node);
    struct broadcast_scope scope = {bits > depth ? bits : depth, bits, depth};
    struct message_publish own;

    if (message->publish.kind != KIND_COUNT)
        node_witness_number(node, &message->publish);
    own = said_deliver(node, &message->publish);
    if (task) {
        task->op.kind = OP_PUBLISH;
        task->op.is_brief = true;
        task->deadline = node->now + wait_us;
        PUBLISH(task)->size = own.size;
        PUBLISH(task)->is_count = message->publish.kind == KIND_COUNT;
        PUBLISH(task)->required = node_witnesses(node).majority;
        said_count(node, task, node->self, &own);
    }
    node_broadcast_start(node, task, &said_broadcast, scope, message);
}

static struct node_outcome said_failure(uint32_t acks, uint32_t required, bool is_sent)
{
    return (struct node_outcome){.status = is_sent ? STATUS_DEADLINE : STATUS_UNREACHABLE,
                                 .outcome = is_sent ? OUTCOME_UNKNOWN : OUTCOME_NOT_STORED,
                                 .acks = acks < UINT8_MAX ? (uint8_t)acks : UINT8_MAX,
                                 .required = required < UINT8_MAX ? (uint8_t)required : UINT8_MAX};
}

void node_publish(struct node *node, const struct op *op, ticket asker)
{
    static const struct node_outcome busy = {.status = STATUS_OVERLOAD},
                                     unknown = {.status = STATUS_DEADLINE,
                                                .outcome = OUTCOME_UNKNOWN};
    struct node_witnesses witnesses = node_witnesses(node);
    struct message message = {.kind = MESSAGE_PUBLISH,
                              .publish = {.kind = (uint8_t)op->publish.listen,
                                          .channel = op->publish.channel,
                                          .body = op->publish.message}};
    struct node_task *task;

    const uint8_t is_shard = op->publish.listen == LISTEN_SHARD;
    bool is_committed = op->publish.mode == PUBLISH_COMMITTED;
    bool is_admitted = is_committed || !said_is_too_much(node);

    ensure(op->publish.listen != LISTEN_PATTERN && op->publish.channel.size <= CHANNEL_SIZE_MAX);
    if (!is_committed && witnesses.reachable < witnesses.majority) {
        struct node_outcome refused = said_failure(witnesses.reachable, witnesses.majority, false);

        (void)node_reply_client(node, op, asker, &refused);
        return;
    }
    if (op->publish.mode == PUBLISH_COUNT) {
        message.publish.kind = KIND_COUNT;
        message.publish.body = effects_copy(node->fx, slice_of(&is_shard, 1));
    }
    task = is_admitted ? node_task_new(node, TASK_CLIENT) : NULL;
    if (!task && is_committed) /* it cannot wait for the answers */
        said_begin(node, NULL, &message, 0, 0);
    if (!task) {
        (void)node_reply_client(node, op, asker, is_committed ? &unknown : &busy);
        return;
    }
    task->ticket = asker;
    said_begin(node, task, &message, 0, WAIT_US);
}

/* To a peer that has passed on what somebody said. */
static void said_answer(struct node *node, uint64_t peer, uint64_t request,
                        struct message_publish answer)
{
    answer.is_reply = 1;
    node_send_reply(node, peer, request,
                    &(struct message){.kind = MESSAGE_PUBLISH, .publish = answer});
}

static void said_finish(struct node *node, struct node_task *task)
{
    uint32_t open = BROADCAST(task)->open + node_broadcast_count(BROADCAST(task)->pending);
    struct node_outcome outcome = {.status = STATUS_OK};

    if (!said_is_confirmed(task) && open > 0 && !PUBLISH(task)->is_late) {
        PUBLISH(task)->is_late = true;
        node_broadcast_extend(node, task, WAIT_LATE_US);
        return;
    }
    if (!said_is_confirmed(task))
        outcome = said_failure(PUBLISH(task)->acks, PUBLISH(task)->required, true);
    if (!PUBLISH(task)->is_count && BROADCAST(task)->missing != 0)
        memset(node->state.channels->forwarders, 0, sizeof(node->state.channels->forwarders));
    if (task->kind == TASK_SPAN) {
        said_answer(node, task->origin, task->request,
                    (struct message_publish){.size = PUBLISH(task)->size,
                                             .heard = PUBLISH(task)->heard,
                                             .is_failed = outcome.status != STATUS_OK});
    } else if (!task->is_cancelled) {
        struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

        result->publish.receivers = PUBLISH(task)->heard;
        result->silent_count = open;
    }
    node_task_end(node, task);
}

static void said_came(struct node *node, uint64_t peer, const struct frame *frame,
                      const struct message_publish *publish)
{
    struct message message = {.kind = MESSAGE_PUBLISH, .publish = *publish};
    struct node_task *task;

    if (publish->kind == KIND_COUNT && publish->body.size != 1)
        return;
    task = publish->span && node->phase == NODE_OPEN && node->place ? node_task_new(node, TASK_SPAN)
                                                                    : NULL;
    if (!task) {
        struct message_publish answer = said_deliver(node, publish);

        answer.is_failed |= publish->span != 0;
        said_answer(node, peer, frame->request, answer);
        return;
    }
    task->origin = peer;
    task->request = frame->request;
    said_begin(node, task, &message, (uint8_t)(publish->span - 1), WAIT_FAR_US);
}

void node_publish_message(struct node *node, uint64_t peer, const struct frame *frame,
                          const struct message_publish *publish)
{
    struct node_task *task = node_broadcast_find(node, &said_broadcast, frame->request);
    struct node_peer *from = node_peer(node, peer);

    if (!publish->is_reply) {
        said_came(node, peer, frame, publish);
        return;
    }
    if (from)
        from->told -= publish->size < said_ahead(from) ? publish->size : from->told;
    if (task && id8_prefix(peer, node->self) >= BROADCAST(task)->scope.near) {
        said_count(node, task, peer, publish);
        node_broadcast_member_replied(node, task);
    } else if (task && node_broadcast_awaits(node, task, peer)) {
        PUBLISH(task)->heard += publish->heard;
        node_broadcast_subtree_replied(node, task, peer, !publish->is_failed);
    }
    task = node_broadcast_find(node, &said_broadcast, frame->request);
    if (task && PUBLISH(task)->is_late && said_is_confirmed(task))
        said_finish(node, task);
}
