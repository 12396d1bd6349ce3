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
 * Nothing is stored or sent twice: what is on its way when a link breaks is lost. Peers of other
 * cells hear of it from one of theirs, as in a listing (bulk/node_span.c).
 *
 * A script's PUBLISH takes two requests. Before the commit, PUBLISH_CHECK checks for overload and
 * sends no message; PUBLISH_COUNT also counts the subscribers. That count takes the way of a
 * message, with the kind KIND_COUNT, which older peers ignore, and the real kind as its body.
 * After the commit, PUBLISH_COMMITTED sends the message, and is never refused. */
#include "node_channel_impl.h"

#define WAIT_US INSTANT_MS(400)     /* for all answers */
#define WAIT_FAR_US INSTANT_MS(250) /* for those behind a peer of another cell */
#define KIND_COUNT LISTEN_PATTERN   /* the one kind that no published message has */

/* What is passed on, and what the answers are for. */
struct said {
    struct node_task *task;
    struct message message;
};

/* Delivers a message to the subscribers at this peer, or only counts them. Returns their number. */
static uint32_t said_deliver(struct node *node, const struct message_publish *publish)
{
    if (publish->kind == KIND_COUNT)
        return node_listen_reach(node, publish->body.data[0] ? LISTEN_SHARD : LISTEN_CHANNEL,
                                 publish->channel);
    return node_listen_tell(node, (enum listen_kind)publish->kind, publish->channel, publish->body);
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

/* Tells everybody whose id shares so many first bits with ours. */
static void said_pass_on(struct node *node, struct said *said, unsigned bits)
{
    unsigned depth = node_cell_depth(node), near = bits > depth ? bits : depth;
    uint32_t feature = said->message.publish.kind == KIND_COUNT ? FEATURE_COUNTS : FEATURE_CHANNELS;

    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        uint64_t id8 = id_prefix(&view->id);

        if (id8 != node->self && id8_prefix(id8, node->self) >= near &&
            view->record->features & feature && node_peer_is_reachable(node, id8))
            said_send(node, said, id8, 0);
    }
    for (unsigned bucket = bits; bucket < depth; bucket++) {
        uint64_t peer = node_overlay_outside(node, bucket);

        if (peer)
            said_send(node, said, peer, bucket + 2);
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
    task->publish.heard = said_deliver(node, publish);
    said_pass_on(node, said, bits);
    task->deadline = node->now + wait_us;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    if (task->publish.open == 0)
        node_publish_end(node, task);
}

void node_publish(struct node *node, const struct op *op, ticket asker)
{
    static const struct node_outcome busy = {.status = STATUS_OVERLOAD},
                                     done = {.status = STATUS_OK};
    struct said said = {.message = {.kind = MESSAGE_PUBLISH,
                                    .publish = {.kind = (uint8_t)op->publish.listen,
                                                .channel = op->publish.channel,
                                                .body = op->publish.message}}};

    const uint8_t is_shard = op->publish.listen == LISTEN_SHARD;
    bool is_committed = op->publish.mode == PUBLISH_COMMITTED;
    bool is_admitted = is_committed || !said_is_too_much(node);

    ensure(op->publish.listen != LISTEN_PATTERN && op->publish.channel.size <= CHANNEL_SIZE_MAX);
    if (is_admitted && op->publish.mode == PUBLISH_CHECK) {
        (void)node_reply_client(node, op, asker, &done);
        return;
    }
    if (op->publish.mode == PUBLISH_COUNT) {
        said.message.publish.kind = KIND_COUNT;
        said.message.publish.body = effects_copy(node->fx, slice_of(&is_shard, 1));
    }
    said.task = is_admitted ? node_task_new(node, TASK_CLIENT) : NULL;
    if (!said.task && is_committed) { /* it does not wait for the answers */
        (void)said_deliver(node, &said.message.publish);
        said_pass_on(node, &said, 0);
    }
    if (!said.task) {
        (void)node_reply_client(node, op, asker, is_committed ? &done : &busy);
        return;
    }
    said.task->ticket = asker;
    said_begin(node, &said, 0, WAIT_US);
}

/* To a peer that has passed on what somebody said. */
static void said_answer(struct node *node, uint64_t peer, uint64_t request, uint32_t size,
                        uint32_t heard)
{
    struct message reply = {.kind = MESSAGE_PUBLISH,
                            .publish = {.is_reply = 1, .size = size, .heard = heard}};

    node_send_reply(node, peer, request, &reply);
}

void node_publish_end(struct node *node, struct node_task *task)
{
    static const struct node_outcome outcome = {.status = STATUS_OK};

    ensure(task->op.kind == OP_PUBLISH);
    if (task->kind == TASK_SPAN) {
        said_answer(node, task->origin, task->request, task->publish.size, task->publish.heard);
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
    uint32_t size = (uint32_t)(publish->channel.size + publish->body.size);

    if ((publish->kind == KIND_COUNT && publish->body.size != 1) || node->phase != NODE_OPEN)
        return;
    said.task = publish->span ? node_task_new(node, TASK_SPAN) : NULL;
    if (!said.task) {
        said_answer(node, peer, frame->request, size, said_deliver(node, publish));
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
    task->publish.heard += publish->heard;
    if (--task->publish.open == 0)
        node_publish_end(node, task);
}
