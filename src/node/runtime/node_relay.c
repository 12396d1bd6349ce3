/* node_relay.c: the way to a peer: a connection of our own, or one that a third peer passes on.
 *
 *      A --- x --- B     A dials B in vain, while gossip says that B lives: somebody hears it. So A
 *       \         /      speaks with B over C. The stream is sealed from end to end as any other: C
 *        `-- C --'       sees how much is said, and can neither read nor change nor repeat it.
 *
 * To the rest of the node a relayed link is a link: handshake, records, idle time. Only its bytes
 * leave as RELAY messages to C, which passes them on over a connection of its own. That is one hop
 * and never two: what comes from its author is passed on, what comes from another is for us.
 *
 * Kademlia and its kin route recursively through many; there one silent peer in the middle stalls
 * whoever waits behind it. Here the far end is asked through another relay as soon as a handshake
 * fails, and the direct way is tried beside the relayed one from time to time. Once it stands it
 * takes over, and the relayed link ends idle. */
#include "node_core_impl.h"

#define SILENT_US INSTANT_S(1) /* a dial that failed sooner was refused: there is a way */
#define RETRY_US INSTANT_S(30) /* so long the direct way is taken for cut */

static bool relay_is_cut(const struct node *node, const struct node_peer *peer)
{
    return peer->cut_at && node->now < peer->cut_at + RETRY_US;
}

/* A connection that needs no relay itself; NULL: none, and none to be expected. */
static struct node_link *relay_direct(struct node *node, uint64_t id8)
{
    struct node_peer *peer = node_peer(node, id8);

    if (!peer || !node_peer_is_reachable(node, id8) ||
        (peer->link ? peer->link->relay.via != 0 : relay_is_cut(node, peer)))
        return NULL;
    return node_link_for(node, id8);
}

static bool relay_pass(struct node *node, uint64_t to, const struct message *message)
{
    struct node_link *link = relay_direct(node, to);
    const struct frame head = {.priority = 0};

    return link && node_send_link(node, link, &head, message);
}

static bool relay_say(struct node *node, const struct node_link *link, struct slice bytes,
                      bool is_end)
{
    struct message message = {.kind = MESSAGE_RELAY};

    ensure(link->relay.via != 0);
    message.relay.to = link->relay.far;
    message.relay.from = node->self;
    message.relay.link = link->relay.number;
    message.relay.is_dialled = (link->id & LINK_INBOUND) != 0;
    message.relay.is_end = is_end;
    message.relay.bytes = bytes;
    return relay_pass(node, link->relay.via, &message);
}

void node_relay_bytes(struct node *node, const struct node_link *link, struct slice bytes)
{
    (void)relay_say(node, link, bytes, false); /* else the link to the relay ends, and this one */
}

void node_relay_end(struct node *node, const struct node_link *link)
{
    (void)relay_say(node, link, SLICE_NONE, true);
}

/* Makes a link that `via` passes on and begins its handshake. */
static struct node_link *relay_open(struct node *node, link_id id, uint64_t via, uint64_t far,
                                    uint32_t number)
{
    struct event up = {.kind = EVENT_LINK_UP};
    struct node_link *link = node_link_new(node, id, LINK_DIALING);

    ensure(via != 0 && via != far);
    if (!link)
        return NULL;
    link->relay.via = via;
    link->relay.far = far;
    link->relay.number = number;
    list_push_back(&node->state.net->relayed, &link->relay.in_relayed);
    (void)node_peer_address(node, far, &link->address);
    up.link.link = id;
    node_link_up(node, &up);
    return node_link_find(node, id);
}

/* The nearest that may reach the peer behind the one tried last, else the nearest of all. */
static uint64_t relay_choose(struct node *node, struct node_peer *peer)
{
    uint64_t first = 0, next = 0, first_key = UINT64_MAX, next_key = UINT64_MAX;

    swim_each (view, node->swim) {
        uint64_t id8 = id_prefix(&view->id), key = (uint64_t)view->rtt_us << 32 | id8 >> 32;
        const struct node_peer *relay =
            map_get(&node->state.net->peer_by_id, slice_of(&id8, sizeof(id8)));

        if (id8 == node->self || id8 == peer->id8 || view->rank != RANK_ALIVE ||
            node_is_blocked(node, id8) ||
            (relay && ((relay->link && relay->link->relay.via) || relay_is_cut(node, relay))))
            continue;
        if (key < first_key) {
            first_key = key;
            first = id8;
        }
        if (key > peer->relay_key && key < next_key) {
            next_key = key;
            next = id8;
        }
    }
    peer->relay_key = next ? next_key : first_key;
    return next ? next : first;
}

static struct node_link *relay_dial(struct node *node, struct node_peer *peer)
{
    uint64_t via = node_rank(node, peer->id8) == RANK_ALIVE ? relay_choose(node, peer) : 0;
    link_id id = LINK_RELAYED | ++node->state.net->link_next;
    struct node_link *link = via ? relay_open(node, id, via, peer->id8, id) : NULL;

    if (link) {
        link->peer = peer->id8;
        node_trace(node, TRACE_RELAYED, peer->id8, via, id);
    }
    return link;
}

struct node_link *node_link_for(struct node *node, uint64_t id8)
{
    struct node_peer *peer = node_peer(node, id8);
    struct node_link *link;
    struct address address;

    if (!peer || id8 == node->self || node_is_blocked(node, id8))
        return NULL;
    if (!peer->link && relay_is_cut(node, peer))
        peer->link = relay_dial(node, peer);
    if (peer->link && (!peer->link->relay.via || relay_is_cut(node, peer)))
        return peer->link;
    if (!node_peer_address(node, id8, &address))
        return peer->link;
    link = node_link_dial(node, &address);
    if (link)
        link->peer = id8;
    if (!peer->link)
        return peer->link = link;
    peer->cut_at = node->now; /* a relayed link carries on while the direct way is tried */
    return peer->link;
}

void node_relay_ended(struct node *node, struct node_link *link)
{
    struct node_peer *peer = link->peer && !link->is_bulk ? node_peer(node, link->peer) : NULL;

    if (peer && link->state == LINK_DIALING && node->now - link->used >= SILENT_US)
        peer->cut_at = node->now;
    else if (peer && link->relay.via && link->state != LINK_READY)
        peer->cut_at = 0; /* the relay has no way either: the direct one may be back */
    list_remove(&link->relay.in_relayed);
}

static void relay_down(struct node *node, const struct node_link *link)
{
    struct event down = {.kind = EVENT_LINK_DOWN};

    down.link.link = link->id;
    down.link.reason = STATUS_UNREACHABLE;
    node_link_down(node, &down);
}

static struct node_link *relay_through(struct node *node, uint64_t via)
{
    list_each (struct node_link, link, &node->state.net->relayed, relay.in_relayed)
        if (link->relay.via == via)
            return link;
    return NULL;
}

void node_relay_lost(struct node *node, uint64_t id8)
{
    struct node_link *link;

    while ((link = relay_through(node, id8)))
        relay_down(node, link);
}

/* The link a message for us belongs to. Numbers are the dialler's, so both ends may use the same.
 */
static struct node_link *relay_find(struct node *node, const struct message_relay *message)
{
    list_each (struct node_link, link, &node->state.net->relayed, relay.in_relayed) {
        bool is_inbound = (link->id & LINK_INBOUND) != 0;

        if (link->relay.far == message->from && link->relay.number == message->link &&
            is_inbound != (message->is_dialled != 0))
            return link;
    }
    return NULL;
}

/* Bytes of a far peer for us. */
static void relay_arrived(struct node *node, uint64_t via, const struct message_relay *message)
{
    struct node_link *link = relay_find(node, message);
    struct event stream = {.kind = EVENT_STREAM};

    if (link && message->is_end) {
        relay_down(node, link);
        return;
    }
    if (!link && !message->is_end && !message->is_dialled &&
        node_peer_is_reachable(node, message->from))
        link = relay_open(node, LINK_INBOUND | LINK_RELAYED | ++node->state.net->link_next, via,
                          message->from, message->link);
    if (!link || message->bytes.size == 0)
        return;

    /* What is read may end the link to the relay, and with it the bytes. */
    stream.stream.link = link->id;
    stream.stream.bytes = effects_copy(node->fx, message->bytes);
    node_link_bytes(node, &stream);
}

void node_relay_message(struct node *node, uint64_t peer, const struct message *message)
{
    struct message end = {.kind = MESSAGE_RELAY};

    if (message->relay.to == node->self) {
        if (message->relay.from != peer) /* who has a connection to us needs no relay */
            relay_arrived(node, peer, &message->relay);
        return;
    }
    if (message->relay.from != peer)
        return; /* it was passed on once */
    if (relay_pass(node, message->relay.to, message)) {
        metric_add(&node->metrics, METRIC_MESH_RELAYED, message->relay.bytes.size);
        return;
    }
    end.relay.to = peer;
    end.relay.from = message->relay.to;
    end.relay.link = message->relay.link;
    end.relay.is_dialled = !message->relay.is_dialled;
    end.relay.is_end = 1;
    (void)relay_pass(node, peer, &end);
}
