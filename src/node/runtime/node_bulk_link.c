/* node_bulk_link.c: a second TCP connection for large messages, so that small requests do not wait
 * behind them (docs/internals/requests.md#bulk-links). The sender dials it when it first needs it,
 * and it carries messages in that direction only.
 *
 * Only requests and replies may use it. They are matched by their ids and have timeouts, so they
 * tolerate reordering and loss. The end of a bulk link therefore fails no request. */
#include "node_core_impl.h"

#define BULK_ITEMS_MIN 4096u        /* anti-entropy has many answers in flight at once */
#define BULK_RETRY_US INSTANT_S(30) /* after a failed dial, the main link is used for so long */

static bool bulk_is_large(const struct node *node, const struct message *message)
{
    size_t min = node->config.bulk_min ? node->config.bulk_min : FRAME_CHUNK_MAX;

    switch ((unsigned)message->kind) {
    case MESSAGE_OP:
        return message->op.body.size > min;
    case MESSAGE_OP_REPLY:
        return message->op_reply.object.size > min;
    case MESSAGE_PUT_OBJ:
        return message->put_obj.object.size > min;
    case MESSAGE_OBJ:
        return message->obj.object.size > min;
    case MESSAGE_ROWS:
        return message->rows.items.size > min;
    case MESSAGE_SCANNED:
        return message->scanned.items.size > min;
    case MESSAGE_SQL_MAPPED:
        return message->sql_mapped.output.size > min;
    case MESSAGE_AE_ITEMS:
        return message->ae_items.items.size > (min < BULK_ITEMS_MIN ? min : BULK_ITEMS_MIN);
    default:
        return false; /* published messages and watch events, for example, must stay in order */
    }
}

/* Half of all links are reserved for main links. */
bool node_bulk_link_may_open(const struct node *node)
{
    return pool_used(&node->links) <= node->links.capacity / 2;
}

static void bulk_dial(struct node *node, struct node_peer *peer)
{
    const struct swim_view *view = swim_find(node->swim, peer->id8);

    if (!view || node->now < peer->bulk_retry_at || !node_bulk_link_may_open(node))
        return;
    peer->bulk_out = node_link_dial(node, &view->address);
    if (!peer->bulk_out)
        return;
    peer->bulk_out->peer = peer->id8;
    peer->bulk_out->is_bulk = true;
}

/* Returns the link for a message to the peer whose main link is `link`. Until the main link is
 * established everything waits there, because callers take its failure as proof that nothing was
 * sent (node_forward_lost). */
struct node_link *node_bulk_link_for(struct node *node, struct node_link *link,
                                     const struct message *message)
{
    struct node_peer *peer;

    if (!bulk_is_large(node, message) || link->state != LINK_READY || link->relay.via)
        return link;
    peer = node_peer(node, link->peer);
    if (peer->bulk_out && peer->bulk_out->is_retired)
        peer->bulk_out = NULL;
    if (!peer->bulk_out)
        bulk_dial(node, peer);
    return peer->bulk_out ? peer->bulk_out : link;
}

/* Called for every link that is about to be freed. Bulk links end with the main link. If a bulk
 * link was never established, the main link takes over its messages. */
void node_bulk_link_ended(struct node *node, struct node_link *link, struct node_peer *peer)
{
    if (!link->is_bulk && !peer->link) {
        if (peer->bulk_out)
            node_link_close(node, peer->bulk_out, STATUS_CLOSED);
        if (peer->bulk_in)
            node_link_close(node, peer->bulk_in, STATUS_CLOSED);
    } else if (link == peer->bulk_in) {
        peer->bulk_in = NULL;
    } else if (link == peer->bulk_out) {
        peer->bulk_out = NULL;
        if (link->state == LINK_READY || !peer->link)
            return;
        peer->bulk_retry_at = node->now + BULK_RETRY_US;
        node_send_queued(node, link, peer->link);
    }
}
