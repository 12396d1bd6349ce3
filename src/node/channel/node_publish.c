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
 * peer forwards the message and does the same there, as in a listing (bulk/node_span.c).
 *
 * A script's PUBLISH takes two requests. Before the commit, PUBLISH_CHECK checks for overload and
 * sends no message; PUBLISH_COUNT also counts the subscribers. That count takes the way of a
 * message, with the kind KIND_COUNT, and the real kind as its body.
 * After the commit, PUBLISH_COMMITTED sends the message, and is never refused in advance. */
#include "node_channel_impl.h"

#define WAIT_US INSTANT_MS(400)     /* for all answers */
#define WAIT_FAR_US INSTANT_MS(250) /* for those behind a peer of another cell */
#define WAIT_LATE_US INSTANT_S(3)   /* in addition, if a majority is still missing */
#define KIND_COUNT LISTEN_PATTERN   /* the one kind that no published message has */

/* What is passed on, and what the answers are for. */
struct said {
    struct node_task *task;
    struct message message;
};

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

/* Adds the answer of a peer, which may be this one, to a task. */
static void said_count(struct node *node, struct node_task *task, uint64_t id8,
                       const struct message_publish *answer)
{
    task->publish.heard += answer->heard;
    if (answer->is_failed)
        return;
    if (id8 == node->self || id8_prefix(id8, node->self) >= node_cell_depth(node))
        task->publish.acks += node_witness_counts(place_find(node->place, id8));
    else if (task->publish.cells > 0)
        task->publish.cells--;
}

static bool said_is_confirmed(const struct node_task *task)
{
    return task->publish.acks >= task->publish.required && task->publish.cells == 0;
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
    list_for_each (&node->peer_list, at) {
        struct node_peer *peer = list_entry(at, struct node_peer, in_peers);

        if (peer->told > 0 && said_ahead(peer) > PUBLISH_AHEAD_MAX)
            return true;
    }
    return false;
}

static void said_send(struct node *node, struct said *said, uint64_t to, unsigned span)
{
    struct frame head = {.priority = 1, .request = said->task ? said->task->id : 0};
    struct node_peer *peer = node_peer(node, to);

    said->message.publish.span = (uint8_t)span;
    if (!peer || !node_send(node, to, &head, &said->message))
        return;
    (void)said_ahead(peer);
    peer->told += said->message.publish.channel.size + said->message.publish.body.size;
    if (said->task)
        said->task->publish.open++;
}

/* Delivers a message here, and sends it to all peers whose ids share `bits` first bits with ours.
 */
static void said_pass_on(struct node *node, struct said *said, unsigned bits)
{
    unsigned depth = node_cell_depth(node), near = bits > depth ? bits : depth;
    uint64_t *forwarders = node->state.channels->forwarders;
    struct message_publish own;

    if (said->message.publish.kind != KIND_COUNT)
        node_witness_number(node, &said->message.publish);
    own = said_deliver(node, &said->message.publish);
    if (said->task)
        said_count(node, said->task, node->self, &own);
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        uint64_t id8 = id_prefix(&view->id);

        if (id8 == node->self || id8_prefix(id8, node->self) < near ||
            !node_peer_is_reachable(node, id8))
            continue;
        said_send(node, said, id8, 0);
    }
    said->message.publish.sequence = 0; /* each forwarder numbers it again */
    for (unsigned bucket = bits; bucket < depth; bucket++) {
        const struct node_peer *last = node_peer(node, forwarders[bucket]);

        if (!last || !last->link) /* messages keep their order only on the same path */
            forwarders[bucket] = node_overlay_outside(node, bucket);
        if (forwarders[bucket])
            said_send(node, said, forwarders[bucket], bucket + 2);
    }
}

/* Tells everybody, ourselves first, and waits for the answers. */
static void said_begin(struct node *node, struct said *said, unsigned bits, uint64_t wait_us)
{
    const struct message_publish *publish = &said->message.publish;
    struct node_task *task = said->task;

    node_task_go(task, STEP_LIST);
    task->op.kind = OP_PUBLISH;
    task->op.is_brief = true;
    task->publish.size = (uint32_t)(publish->channel.size + publish->body.size);
    if (publish->kind != KIND_COUNT) {
        task->publish.required = node_witnesses(node).majority;
        task->publish.cells = node_cell_depth(node) > bits ? node_cell_depth(node) - bits : 0;
    }
    said_pass_on(node, said, bits);
    task->deadline = node->now + wait_us;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    if (task->publish.open == 0)
        node_publish_end(node, task);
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
                                     done = {.status = STATUS_OK},
                                     unknown = {.status = STATUS_DEADLINE,
                                                .outcome = OUTCOME_UNKNOWN};
    struct node_witnesses witnesses = node_witnesses(node);
    struct said said = {.message = {.kind = MESSAGE_PUBLISH,
                                    .publish = {.kind = (uint8_t)op->publish.listen,
                                                .channel = op->publish.channel,
                                                .body = op->publish.message}}};

    const uint8_t is_shard = op->publish.listen == LISTEN_SHARD;
    bool is_committed = op->publish.mode == PUBLISH_COMMITTED;
    bool is_admitted = is_committed || !said_is_too_much(node);

    ensure(op->publish.listen != LISTEN_PATTERN && op->publish.channel.size <= CHANNEL_SIZE_MAX);
    if (!is_committed && witnesses.reachable < witnesses.majority) {
        struct node_outcome refused = said_failure(witnesses.reachable, witnesses.majority, false);

        (void)node_reply_client(node, op, asker, &refused);
        return;
    }
    if (is_admitted && op->publish.mode == PUBLISH_CHECK) {
        (void)node_reply_client(node, op, asker, &done);
        return;
    }
    if (op->publish.mode == PUBLISH_COUNT) {
        said.message.publish.kind = KIND_COUNT;
        said.message.publish.body = effects_copy(node->fx, slice_of(&is_shard, 1));
    }
    said.task = is_admitted ? node_task_new(node, TASK_CLIENT) : NULL;
    if (!said.task && is_committed) /* it cannot wait for the answers */
        said_pass_on(node, &said, 0);
    if (!said.task) {
        (void)node_reply_client(node, op, asker, is_committed ? &unknown : &busy);
        return;
    }
    said.task->ticket = asker;
    said_begin(node, &said, 0, WAIT_US);
}

/* To a peer that has passed on what somebody said. */
static void said_answer(struct node *node, uint64_t peer, uint64_t request,
                        struct message_publish answer)
{
    answer.is_reply = 1;
    node_send_reply(node, peer, request,
                    &(struct message){.kind = MESSAGE_PUBLISH, .publish = answer});
}

void node_publish_end(struct node *node, struct node_task *task)
{
    struct node_outcome outcome = {.status = STATUS_OK};

    ensure(task->op.kind == OP_PUBLISH);
    if (!said_is_confirmed(task) && task->publish.open > 0 && !task->publish.is_late) {
        task->publish.is_late = true;
        task->deadline = node->now + WAIT_LATE_US;
        heap_set(&node->timers, &task->timer.in_timers, task->deadline);
        return;
    }
    if (!said_is_confirmed(task))
        outcome = said_failure(task->publish.acks, task->publish.required, true);
    if (task->publish.cells > 0)
        memset(node->state.channels->forwarders, 0, sizeof(node->state.channels->forwarders));
    if (task->kind == TASK_SPAN) {
        said_answer(node, task->origin, task->request,
                    (struct message_publish){.size = task->publish.size,
                                             .heard = task->publish.heard,
                                             .is_failed = outcome.status != STATUS_OK});
    } else if (!task->is_cancelled) {
        struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

        result->publish.receivers = task->publish.heard;
        result->silent_count = task->publish.open;
    }
    node_task_end(node, task);
}

static void said_came(struct node *node, uint64_t peer, const struct frame *frame,
                      const struct message_publish *publish)
{
    struct said said = {.message = {.kind = MESSAGE_PUBLISH, .publish = *publish}};

    if (publish->kind == KIND_COUNT && publish->body.size != 1)
        return;
    said.task = publish->span && node->phase == NODE_OPEN && node->place
                    ? node_task_new(node, TASK_SPAN)
                    : NULL;
    if (!said.task) {
        struct message_publish answer = said_deliver(node, publish);

        answer.is_failed |= publish->span != 0;
        said_answer(node, peer, frame->request, answer);
        return;
    }
    said.task->origin = peer;
    said.task->request = frame->request;
    said_begin(node, &said, publish->span - 1u, WAIT_FAR_US);
}

void node_publish_message(struct node *node, uint64_t peer, const struct frame *frame,
                          const struct message_publish *publish)
{
    struct node_task *task = publish->is_reply ? node_task_find(node, frame->request) : NULL;
    struct node_peer *from = node_peer(node, peer);

    if (!publish->is_reply) {
        said_came(node, peer, frame, publish);
        return;
    }
    if (from)
        from->told -= publish->size < said_ahead(from) ? publish->size : from->told;
    if (!task || (task->kind != TASK_CLIENT && task->kind != TASK_SPAN) ||
        task->op.kind != OP_PUBLISH || task->publish.open == 0)
        return;
    said_count(node, task, peer, publish);
    if (--task->publish.open == 0 || (task->publish.is_late && said_is_confirmed(task)))
        node_publish_end(node, task);
}
