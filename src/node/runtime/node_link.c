/* node_link.c: TCP connections between peers.
 *
 *   FREE --dial--> DIALING --LINK_UP--> SHAKING --handshake--> READY --idle, failure--> FREE
 *   FREE --LINK_UP inbound------------> SHAKING
 *
 * Frames sent before READY wait in the link's queue. When a link ends, whoever waited for an answer
 * over it is told: quorum, sync and the forwarded tasks. */
#include "node_core_impl.h"

#define LINK_SHAKE_US INSTANT_S(5)  /* from the first byte to READY */
#define LINK_IDLE_US INSTANT_S(120) /* then a link closes */
#define LINK_HANDSHAKE_ROOM SEAL_STREAM_HANDSHAKE_MAX

static struct slice link_key(const link_id *id)
{
    return slice_of(id, sizeof(*id));
}

struct node_link *node_link_find(struct node *node, link_id id)
{
    return map_get(&node->state.net->link_by_id, link_key(&id));
}

/* The time of a handshake is up, or that of an idle link. */
static void link_timer(struct node *node, struct node_timer *timer)
{
    struct node_link *link = list_entry(timer, struct node_link, timer);
    /* The sender closes an idle bulk link, so that no message is on its way at that moment. */
    uint64_t idle = link->is_bulk && link->id & LINK_INBOUND ? 2 * LINK_IDLE_US : LINK_IDLE_US;

    ensure(link->state != LINK_FREE);
    if (link->state == LINK_READY && !link->is_retired && link->used + idle > node->now)
        heap_set(&node->timers, &link->timer.in_timers, link->used + idle);
    else
        node_link_close(node, link, STATUS_DEADLINE);
}

struct node_link *node_link_new(struct node *node, link_id id, enum node_link_state state)
{
    struct node_link *link = pool_take(&node->links);

    ensure(id != 0 && state != LINK_FREE);
    if (!link)
        return NULL;
    link->id = id;
    if (map_put(&node->state.net->link_by_id, link_key(&id), link) != STATUS_OK) {
        pool_give(&node->links, link);
        return NULL;
    }
    link->timer.fire = link_timer;
    link->state = state;
    link->used = node->now;
    link->late.drift = node->config.clock_drift ? node->config.clock_drift : CLOCK_DRIFT;
    buffer_init(&link->part, FRAME_BODY_MAX);
    buffer_init(&link->queue, NODE_LINK_QUEUE_MAX);
    buffer_init(&link->packed, SEAL_STREAM_PLAIN_MAX);
    list_init(&link->in_packed);
    link->relay = (struct node_relay){0};
    list_init(&link->relay.in_relayed);
    heap_set(&node->timers, &link->timer.in_timers, node->now + LINK_SHAKE_US);
    metric_add(&node->metrics, METRIC_MESH_LINKS, 1);
    return link;
}

static void link_release(struct node_link *link)
{
    seal_stream_delete(link->stream);
    buffer_close(&link->part);
    buffer_close(&link->queue);
    buffer_close(&link->packed);
}

/* Forgets a link on our side. The driver has closed it, or is told to by node_link_close. */
static void link_free(struct node *node, struct node_link *link, enum status reason)
{
    uint64_t peer = link->peer;
    bool is_bulk = link->is_bulk, is_join = link->is_join, was_ready = link->state == LINK_READY;
    link_id unsent = !was_ready && link->queue.size > 0 ? link->id : 0; /* see link_adopt */
    struct node_peer *known = peer ? node_peer(node, peer) : NULL;

    ensure(link->state != LINK_FREE);
    node_trace(node, TRACE_LINK_CLOSED, link->id, peer, reason);
    if (known && was_ready)
        known->relinked_at = node->now;
    if (known && known->link == link) {
        known->link = NULL;
        known->is_refusing = reason == STATUS_REFUSED;
    }
    map_remove(&node->state.net->link_by_id, link_key(&link->id));
    heap_remove(&node->timers, &link->timer.in_timers);
    list_remove(&link->in_packed);
    node_relay_ended(node, link);
    if (known)
        node_bulk_link_ended(node, link, known);
    link_release(link);
    link->state = LINK_FREE;
    pool_give(&node->links, link);
    metric_add(&node->metrics, METRIC_MESH_LINKS, (uint64_t)-1);
    if (is_join)
        node_call_hooks(seed_failed, node, reason);
    /* Bytes of a damaged stream may have been answers to what left by the other link. */
    if (known && !is_bulk && (!known->link || reason == STATUS_BAD_SEAL))
        node_peer_lost(node, peer, was_ready, unsent);
}

void node_link_close(struct node *node, struct node_link *link, enum status reason)
{
    node_send_packed(node, link); /* it may be the reason for closing */
    if (link->relay.via)
        node_relay_end(node, link);
    else
        effects_push(node->fx, EFFECT_CLOSE)->link.link = link->id;
    link_free(node, link, reason);
}

struct node_link *node_link_dial(struct node *node, const struct address *address)
{
    struct node_link *link = node_link_new(node, ++node->state.net->link_next, LINK_DIALING);

    if (!link)
        return NULL;
    link->address = *address;

    struct effect *effect = effects_push(node->fx, EFFECT_CONNECT);

    effect->link.link = link->id;
    effect->link.address = *address;
    return link;
}

void node_link_up(struct node *node, const struct event *event)
{
    link_id id = event->link.link;
    bool is_inbound = (id & LINK_INBOUND) != 0;
    struct node_link *link = is_inbound && !(id & LINK_RELAYED)
                                 ? node_link_new(node, id, LINK_SHAKING)
                                 : node_link_find(node, id);
    struct writer out = effects_writer(node->fx, LINK_HANDSHAKE_ROOM);

    if (!link) {
        effects_push(node->fx, EFFECT_CLOSE)->link.link = id;
        return;
    }
    if (is_inbound && !link->relay.via)
        link->address = event->link.address;
    link->state = LINK_SHAKING;
    link->stream = seal_stream_new(node->seal, !is_inbound);
    if (link->stream && link->is_bulk)
        seal_stream_set_bulk(link->stream);
    if (!link->stream)
        node_link_close(node, link, STATUS_MEMORY);
    else if (seal_stream_begin(link->stream, &out) != STATUS_OK)
        node_link_close(node, link, STATUS_BAD_SEAL);
    else
        node_send_bytes(node, link, writer_done(&out));
}

void node_link_down(struct node *node, const struct event *event)
{
    struct node_link *link = node_link_find(node, event->link.link);

    if (!link)
        return;
    if (link->is_bulk) { /* the main link shows whether the peer is alive */
        link_free(node, link, event->link.reason);
        return;
    }
    if (link->state == LINK_READY)
        swim_doubt(node->swim, node->now, link->peer);
    else if (link->state == LINK_DIALING && link->peer && event->link.reason != STATUS_OVERLOAD)
        swim_refused(node->swim, node->now, &link->address);
    node_call_hooks(link_refused, node, link);
    link_free(node, link, event->link.reason);
}

/* Tells whether a link that is ready takes the place of the one we send on. Who dials although it
 * dialled before has lost that one. */
static bool link_is_better(const struct node_link *link, const struct node_link *other)
{
    return !other || other->state != LINK_READY || other->relay.via ||
           (link->id & other->id & LINK_INBOUND && !link->relay.via);
}

/* Makes a link the one on which messages to a peer are sent. False: its queue is full. */
static bool link_adopt(struct node_link *link, struct node_peer *peer)
{
    struct node_link *other = peer->link;

    peer->link = link;
    if (other != link && peer->bulk_out && peer->bulk_out->state == LINK_READY)
        peer->bulk_out = NULL; /* it may lead to a process that is gone; it will end idle */
    if (other && other != link && other->queue.size) {
        /* Both dialled at once: what waited for the other link leaves by this one. */
        if (!buffer_append(&link->queue, other->queue.data, other->queue.size))
            return false;
        buffer_clear(&other->queue, 0);
    }
    return true;
}

/* A link may survive a partition during which dialling has failed. Its next record shows that no
 * relay is needed. */
static enum status link_heard(struct node *node, struct node_link *link)
{
    struct node_peer *peer = node_peer(node, link->peer);

    if (!peer || !peer->cut_at || link->is_bulk || link->relay.via ||
        seal_stream_ticket(link->stream) || !link_is_better(link, peer->link) || peer->link == link)
        return STATUS_OK;
    peer->cut_at = 0;
    if (!link_adopt(link, peer))
        return STATUS_OVERLOAD;
    node_call_hooks(linked, node, link);
    node_send_queued(node, link, link);
    return STATUS_OK;
}

/* The other side has our own identity. The listening end of a handshake finishes first, so a
 * process that dials itself has seen that end already. The dialling end closes the link. */
static enum status link_to_self(struct node *node, const struct node_link *link)
{
    if (!(link->id & LINK_INBOUND))
        return node->state.net->has_met_self ? STATUS_OURSELVES : STATUS_CONFLICT;
    node->state.net->has_met_self = true;
    return STATUS_OK;
}

/* The other side has proved its identity: bind the link to the peer. */
static enum status link_ready(struct node *node, struct node_link *link)
{
    const uint8_t *key = seal_stream_peer_key(link->stream);
    struct node_id id = hash_node_id(key);
    uint64_t id8 = id_prefix(&id);
    struct node_peer *peer = node_peer(node, id8);

    ensure(link->state == LINK_SHAKING);
    if (id8 == node->self)
        return link_to_self(node, link);
    if (node_is_blocked(node, id8))
        return STATUS_PERMISSION;
    if (seal_stream_ticket(link->stream))
        return node->above->guest_came(node, link, id8);
    if (!peer || (link->peer && link->peer != id8) || seal_peer_add(node->seal, key) != STATUS_OK)
        return STATUS_PERMISSION;
    link->peer = id8;
    link->state = LINK_READY;
    if (!link->relay.via)
        peer->cut_at = 0;
    if (link->is_bulk && link->id & LINK_INBOUND)
        peer->bulk_in = link;
    if (!link->is_bulk && link->id & LINK_INBOUND) /* an earlier dial may have failed unseen */
        peer->relinked_at = node->now;
    if (!link->is_bulk && link_is_better(link, peer->link) && !link_adopt(link, peer))
        return STATUS_OVERLOAD;
    heap_set(&node->timers, &link->timer.in_timers, node->now + LINK_IDLE_US);
    node_release_accept(node, peer, &link->address);
    node_trace(node, TRACE_LINK_OPENED, link->id, id8, 0);
    node_call_hooks(linked, node, link); /* ahead of the queued requests */
    node_send_queued(node, link, link);
    (void)node_send_open(node, link); /* at once, for what it tells of our clock */
    node_clock_reached(node);
    if (link->is_join && !node_is_guest(node))
        node_call_hooks(seed_linked, node, link);
    return STATUS_OK;
}

/* Tells whether a link, which lies in a pool, is the one it was: a message may have closed it. */
static bool link_is(const struct node_link *link, link_id id)
{
    return link->state != LINK_FREE && link->id == id;
}

/* One frame; the chunks of a message follow each other without a gap. Anything but OK: the peer
 * breaks the rules. */
static enum status link_frame(struct node *node, struct node_link *link, const struct frame *frame,
                              struct slice body)
{
    SCRATCH struct message message;
    link_id id = link->id;
    enum status status;

    ensure(link->state == LINK_READY);
    if ((frame->flags & FRAME_MORE) || link->part.size) {
        if (!buffer_reserve(&link->part, link->part.size ? body.size : link->part_had) ||
            !buffer_append(&link->part, body.data, body.size))
            return STATUS_TOO_LARGE;
        if (frame->flags & FRAME_MORE)
            return STATUS_OK;
        body = slice_of(link->part.data, link->part_had = link->part.size);
    }
    link->used = node->now;
    status = wire_stream_decode(frame->type, body, &message);
    if (status == STATUS_BAD) {
        metric_add(&node->metrics, METRIC_DROP_MALFORMED, 1);
        return STATUS_BAD;
    }
    metric_add(&node->metrics, METRIC_MESH_MESSAGES_IN, 1);
    if (status == STATUS_OK)
        node->above->message(node, link, frame, &message);
    if (link_is(link, id))
        buffer_clear(&link->part, FRAME_CHUNK_MAX);
    return STATUS_OK;
}

/* One record: when it left, and whole frames. `plain` ends with the link. */
static enum status link_record(struct node *node, struct node_link *link, struct slice plain)
{
    link_id id = link->id;
    enum status status = STATUS_OK;
    struct reader in = reader_over(plain);

    node_late_heard(&link->late, node->now, read_u64(&in));
    while (status == STATUS_OK && link_is(link, id) && reader_left(&in) > 0) {
        struct slice rest = slice_of(in.data + in.at, reader_left(&in)), body;
        struct frame frame;

        if (link->state != LINK_READY || seal_stream_ticket(link->stream) ||
            wire_frame_read(rest, &frame) != STATUS_OK)
            return STATUS_BAD; /* a guest has nothing to say */
        (void)read_slice(&in, wire_frame_size(&frame));
        body = read_slice(&in, frame.length);
        status = in.is_bad ? STATUS_BAD : link_frame(node, link, &frame, body);
    }
    if (status == STATUS_OK && link_is(link, id) && link->late.is_lasting)
        status = STATUS_DEADLINE;
    return in.is_bad ? STATUS_BAD : status;
}

static void link_refuse(struct node *node, struct node_link *link, enum status status)
{
    if (status == STATUS_UNSUPPORTED)
        node_release_refuse(node, &link->address);
    if (status == STATUS_UNKNOWN_KEY)
        node_call_hooks(link_refused, node, link);
    else
        metric_add(&node->metrics, METRIC_DROP_HANDSHAKE, 1);
    node_link_close(node, link, status);
}

void node_link_bytes(struct node *node, const struct event *event)
{
    link_id id = event->stream.link;
    struct slice in = event->stream.bytes;
    struct node_link *link = node_link_find(node, id);

    metric_add(&node->metrics, METRIC_MESH_BYTES_IN, in.size);
    while (link && link_is(link, id) && link->stream) {
        size_t room = link->state == LINK_READY ? 16 : LINK_HANDSHAKE_ROOM;
        struct writer out = effects_writer(node->fx, room);
        struct seal_stream_event step = {0};
        enum status status = seal_stream_feed(link->stream, &in, &out, &step);

        if (out.size)
            link->late.asked = node->now;
        node_send_bytes(node, link, writer_done(&out));
        if (status != STATUS_OK) {
            link_refuse(node, link, status);
            return;
        }
        if (!link->is_bulk && seal_stream_is_bulk(link->stream)) {
            link->is_bulk = true;
            if (!node_bulk_link_may_open(node)) {
                node_link_close(node, link, STATUS_OVERLOAD);
                return;
            }
        }
        if (step.kind == SEAL_STREAM_MORE)
            return;
        if (step.kind == SEAL_STREAM_RECORD) {
            crdt_clock_observe(&node->clock, node->wall_ms, step.stamp);
            node_peer_heard(node, link->peer);
        }

        status = step.kind == SEAL_STREAM_READY ? link_ready(node, link)
                                                : link_record(node, link, step.plain);
        if (step.kind == SEAL_STREAM_RECORD && status == STATUS_OK && link_is(link, id))
            status = link_heard(node, link);
        if (link_is(link, id) && status != STATUS_OK) {
            node_link_close(node, link, status);
            return;
        }
    }
}

static bool net_open(struct node *node)
{
    struct node_net *net = node->state.net;
    uint32_t peers = node->config.members_max * 2;

    list_init(&node->peer_list);
    list_init(&net->relayed);
    list_init(&net->packed);
    node_map_init(node, &net->link_by_id, node->config.links_max);
    node_map_init(node, &net->peer_by_id, peers);
    return pool_init(&node->links, sizeof(struct node_link), node->config.links_max) == STATUS_OK &&
           pool_init(&node->peers, sizeof(struct node_peer), peers) == STATUS_OK;
}

static void net_close(struct node *node)
{
    pool_each (struct node_link, link, &node->links)
        if (link->state != LINK_FREE)
            link_release(link);
    map_close(&node->state.net->link_by_id);
    map_close(&node->state.net->peer_by_id);
    pool_close(&node->links);
    pool_close(&node->peers);
}

const struct node_subsystem node_net_subsystem = {.state_size = sizeof(struct node_net),
                                                  .open = net_open,
                                                  .close = net_close,
                                                  .show = node_peers_show};
