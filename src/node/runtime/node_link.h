/* node_link.h: what the node keeps of a connection to another peer (node_link.c, node_relay.c).
 * */
#ifndef GOSSAMER_NODE_LINK_H
#define GOSSAMER_NODE_LINK_H

#include "bytes.h"
#include "list.h"
#include "node_late.h"
#include "node_timer.h"
#include "types.h"

/* Who passes the bytes on, if no connection of our own carries them. */
struct node_relay {
    uint64_t via, far; /* id8 of the third peer, 0: none; and of the one behind it */
    uint32_t number;   /* the link's id at the end that dialled: both ends call it so */
    struct list in_relayed;
};

#define NODE_ACKS_MAX 64u /* in one message */

enum node_link_state { LINK_FREE, LINK_DIALING, LINK_SHAKING, LINK_READY };
/* One connection to a peer: TCP, or through another. `peer` is known before READY when we dialled a
 * member. */
struct node_link {
    struct node_timer timer; /* handshake deadline, then idleness */
    enum node_link_state state;
    link_id id;
    bool is_join, is_retired; /* dialled to a seed: JOIN goes first; it ends with its timer */
    bool is_remembered;       /* dialled to an address that a member had: node_rejoin.c */
    bool is_bulk;             /* carries large messages, in one direction: node_bulk_link.c */
    struct address address;
    uint64_t peer; /* id8; 0: not known yet */
    struct seal_stream *stream;
    instant used;
    struct buffer part;   /* chunks of the message that is arriving */
    size_t part_had;      /* bytes of the last such message: the next may be as long */
    struct buffer queue;  /* frames in clear that wait for READY: (u32 size, bytes)... */
    struct buffer packed; /* the next record in clear, it waits for node_flush */
    struct node_late late;
    struct list in_packed;
    uint8_t acks[NODE_ACKS_MAX * 8]; /* writes of the peer that are durable here, and unsaid */
    uint8_t ack_count;
    uint32_t ack_load; /* of this peer, when the last of them was stored */
    struct node_relay relay;
};

#endif
