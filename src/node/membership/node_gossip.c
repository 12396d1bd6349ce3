/* node_gossip.c: connects swim to the node: the messages of gossip, and the changes of members. */
#include "node_membership_impl.h"
#include "hint/node_hint.h"
#include "rebalance/node_move.h"
#include "services/node_service.h"

/* A signed self record: checked here, so that swim only ever sees genuine ones. */
bool node_record_received(struct node *node, const struct swim_from *from, struct slice bytes,
                          uint64_t *id8)
{
    struct self_record record;
    struct slice part, signature;
    struct node_id id;
    bool was_known;

    if (wire_self_decode(bytes, node->keyring.cluster_id, &record, &part, &signature) !=
        STATUS_OK) {
        metric_add(&node->metrics, METRIC_DROP_MALFORMED, 1);
        return false;
    }
    id = hash_node_id(record.public_key);
    *id8 = id_prefix(&id);
    if (swim_knows_record(node->swim, *id8, bytes)) {
        /* the very bytes we hold: no need to verify them again */
    } else if (seal_record_verify(record.public_key, part, signature.data) != STATUS_OK) {
        metric_add(&node->metrics, METRIC_DROP_SIGNATURE, 1);
        return false;
    }
    was_known = seal_peer_known(node->seal, *id8);
    if (*id8 != node->self && seal_peer_add(node->seal, record.public_key) != STATUS_OK)
        return false; /* no room to seal for it, so it cannot be a member of this view */
    swim_receive_record(node->swim, node->now, from, &record, bytes);
    if (!was_known && node_is_in_cell(node, &id) && !swim_find(node->swim, *id8))
        seal_peer_remove(node->seal, *id8); /* somebody still tells of one that is gone */
    return true;
}

/* Messages that may come by datagram or by stream alike, and records. */
void node_peer_message(struct node *node, const struct swim_from *sender,
                       const struct message *message)
{
    uint64_t subject;

    node_peer_heard(node, sender->id8);
    switch (message->kind) {
    case MESSAGE_PING:
        node_rows_heard(node, sender->id8, message->ping.rows);
        node_services_heard(node, sender->id8, message->ping.services);
        swim_receive(node->swim, node->now, sender, message);
        break;
    case MESSAGE_ACK:
        node_rows_heard(node, sender->id8, message->ack.rows);
        node_clock_heard(node, sender, &message->ack);
        node_lag_heard(node, sender->id8, &message->ack);
        swim_receive(node->swim, node->now, sender, message);
        break;
    case MESSAGE_PING_REQ:
    case MESSAGE_NACK:
    case MESSAGE_UPDATE:
    case MESSAGE_RECORD_GET:
        swim_receive(node->swim, node->now, sender, message);
        break;
    case MESSAGE_SELF:
        (void)node_record_received(node, sender, message->self.record, &subject);
        break;
    case MESSAGE_PLACE:
        if (node->phase != NODE_READING) /* or it would pass for a record from the disk */
            node_place_received(node, message->place.record);
        break;
    case MESSAGE_FIND_NODE:
    case MESSAGE_NODES:
        node_overlay_message(node, sender->id8, &sender->address, message);
        break;
    default: /* a kind that only streams carry, in a datagram: wire refused it already */
        break;
    }
}

static void member_gone(struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);
    struct node_peer *peer = node_peer(node, id8);

    if (view)
        kad_contact_gone(node->kad, &view->id);
    balance_forget(node->balance, id8);
    if (peer && peer->link)
        node_link_close(node, peer->link, STATUS_UNREACHABLE); /* tells quorum and the tasks */
    else
        node_peer_lost(node, id8, true, 0);
}

static void member_changed(struct node *node, const struct swim_output *fact)
{
    static const enum trace_code traces[] = {[RANK_ALIVE] = TRACE_MEMBER_ALIVE,
                                             [RANK_SUSPECT] = TRACE_MEMBER_SUSPECT,
                                             [RANK_DEAD] = TRACE_MEMBER_DEAD,
                                             [RANK_LEFT] = TRACE_MEMBER_LEFT};
    const struct swim_view *view = swim_find(node->swim, fact->id8);

    node_trace(node, traces[fact->rank], fact->id8, fact->incarnation, fact->from);
    node_persist_soon(node);
    if (fact->rank != RANK_ALIVE)
        node_forget_watch(node); /* a majority may be lost; that one is won the next tick sees */
    if (fact->rank == RANK_SUSPECT)
        metric_add(&node->metrics, METRIC_SUSPICIONS, fact->from == node->self);
    if (fact->rank >= RANK_DEAD) {
        member_gone(node, fact->id8);
        /* A restarted peer rejects our datagrams as too old, and another peer may have taken over
         * the address. A connection works in both cases. */
        if (view && fact->rank == RANK_DEAD)
            node_join_remember(node, &view->address);
        if (swim_alive_count(node->swim) <= 1 || node->is_cut ||
            !node_is_waking(node, SUBSYSTEM_JOIN))
            node_join_later(node);
    }
    node_call_hooks(rank_changed, node, fact);
}

static void swim_output(struct node *node, const void *deferred)
{
    const struct swim_output *fact = deferred;

    switch (fact->kind) {
    case SWIM_MEMBER:
        member_changed(node, fact);
        break;
    case SWIM_SELF:
        node_persist_incarnation(node, fact->incarnation);
        node_services_member(node, node->self);
        break;
    case SWIM_TABLE:
        if (fact->is_reply)
            node_table_send(node, fact->id8, true, fact->ranges);
        else
            node_table_soon(node, fact->id8);
        break;
    case SWIM_TWIN:
        metric_add(&node->metrics, METRIC_INCIDENTS, 1);
        node_trace(node, TRACE_MEMBER_TWIN, fact->id8, 0, 0);
        break;
    case SWIM_OVERTOOK:
        node_twin_overtaken(node, fact->boot_counter);
        break;
    case SWIM_YIELD:
        node_twin_lost(node, &fact->address);
        break;
    case SWIM_REFUTED:
        metric_add(&node->metrics, METRIC_REFUTATIONS, 1);
        node_trace(node, TRACE_REFUTED, fact->from, fact->incarnation, 0);
        node_services_member(node, node->self);
        break;
    case SWIM_DROPPED:
        node_gone_member(node, fact->id8, fact->bytes);
        break;
    case SWIM_STRANGER: /* the overlay meets it when it answers us */
    case SWIM_SEND:
    case SWIM_SEND_STREAM:
        break;
    }
}

void node_swim_emit(void *context, const struct swim_output *output)
{
    struct node *node = context;

    if (output->kind == SWIM_SEND) {
        if (output->may_append)
            node_send_datagram(node, output->id8, &output->address, output->messages,
                               output->count);
        else
            node_send_bare(node, output->id8, &output->address, output->messages, output->count);
        return;
    }
    if (output->kind == SWIM_SEND_STREAM) {
        for (unsigned i = 0; i < output->count; i++) {
            struct message message = output->messages[i];

            if (message.kind == MESSAGE_ACK && message.ack.target == node->self)
                node_clock_tell(node, &message.ack);
            (void)node_send_plain(node, output->id8, &message);
        }
        return;
    }
    struct swim_output *fact = node_defer(node, swim_output, sizeof(*fact));

    *fact = *output;
    if (output->kind == SWIM_DROPPED)
        fact->bytes = effects_copy(node->fx, output->bytes);
}

void node_gossip_show(struct node *node, const struct op *op, struct result *result)
{
    struct result_gossip *gossip = effects_alloc(node->fx, sizeof(*gossip));
    const uint64_t *metrics = node->metrics.values;
    struct swim_work work = swim_work(node->swim);

    (void)op;
    *gossip = (struct result_gossip){.incarnation = node_member_incarnation(node, node_self(node)),
                                     .digest = node_digest(node),
                                     .health = swim_health(node->swim),
                                     .health_max = SWIM_HEALTH_MAX,
                                     .period_us = work.period_us,
                                     .suspicion_us = work.suspicion_us,
                                     .members = swim_count(node->swim),
                                     .live = swim_alive_count(node->swim),
                                     .suspects = work.suspects,
                                     .news = work.news,
                                     .probes = work.probes,
                                     .seeds = node->state.join->seed_count,
                                     .seeds_silent = node_silent_seeds(node),
                                     .suspicions = metrics[METRIC_SUSPICIONS],
                                     .refutations = metrics[METRIC_REFUTATIONS],
                                     .messages_in = metrics[METRIC_MESH_MESSAGES_IN],
                                     .messages_out = metrics[METRIC_MESH_MESSAGES_OUT],
                                     .bytes_in = metrics[METRIC_MESH_BYTES_IN],
                                     .bytes_out = metrics[METRIC_MESH_BYTES_OUT]};
    result->gossip = gossip;
}
