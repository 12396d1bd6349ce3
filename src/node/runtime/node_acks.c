/* node_acks.c: a commit makes the rows of many writes durable at once, and whoever coordinates them
 * hears of all of those in one message, when the turn is over:
 *
 *   STORED, STORED, STORED --> link->acks: 7, 8, 11 --> node_flush --> PUT_ACK of 7, more: 8, 11 */
#include "node_core_impl.h"

void node_acks_send(struct node *node, struct node_link *link)
{
    size_t size = link->ack_count * sizeof(uint64_t);
    struct frame head = {.flags = FRAME_REPLY, .priority = 1};
    struct message ack = {.kind = MESSAGE_PUT_ACK};

    if (size == 0)
        return;
    link->ack_count = 0; /* first: this message may fill the record, which ends with the same */
    head.request = bytes_load_u64(link->acks);
    ack.put_ack.layout = place_layout(node->place);
    ack.put_ack.load = link->ack_load;
    ack.put_ack.more = slice_of(link->acks + sizeof(uint64_t), size - sizeof(uint64_t));
    (void)node_send_link(node, link, &head, &ack);
}

void node_ack(struct node *node, uint64_t to, uint64_t request)
{
    struct node_link *link = node_link_for(node, to);

    ensure(request != 0);
    if (!link || (link->state == LINK_READY && !node_send_open(node, link)))
        return;
    ensure(link->ack_count < NODE_ACKS_MAX);
    bytes_store_u64(link->acks + link->ack_count++ * sizeof(uint64_t), request);
    link->ack_load = node_load(node);
    if (link->ack_count == NODE_ACKS_MAX || link->state != LINK_READY)
        node_acks_send(node, link);
}
