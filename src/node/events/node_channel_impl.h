/* node_channel_impl.h: what the files of channel offer each other. */
#ifndef GOSSAMER_NODE_CHANNEL_IMPL_H
#define GOSSAMER_NODE_CHANNEL_IMPL_H

#include "node_channel.h"

#define NOTIFY_RECENT_MAX (1u << 20)        /* keys whose last events are remembered */
#define WITNESS_STREAMS_MAX (4u * CELL_MAX) /* publishing processes, including past ones */

/* The peers whose acknowledgements of a published message count. */
struct node_witnesses {
    uint32_t total, majority, reachable;
};

/* node_listen_tell tells the clients of this peer that listen, and returns how many times. */
uint32_t node_listen_tell(struct node *node, enum listen_kind kind, struct slice channel,
                          struct slice body);
/* Reports a change to the clients that track the keys of a namespace. No key: any may have changed.
 */
void node_listen_changed(struct node *node, struct slice ns, struct slice key, uint64_t revision);
/* node_listen_reach returns what node_listen_tell would, and sends nothing. */
uint32_t node_listen_reach(struct node *node, enum listen_kind kind, struct slice channel);
/* node_listen_fail disconnects the clients whose channel or pattern may cover a name that begins
 * with `prefix`, because they have missed messages. */
void node_listen_fail(struct node *node, struct slice prefix);
/* node_listen_missed disconnects the subscribers that were subscribed at the time `sent`. */
void node_listen_missed(struct node *node, instant sent);
/* node_listen_has_subscribers returns whether any client has a channel or pattern. */
bool node_listen_has_subscribers(const struct node *node);
/* node_notes_want publishes the keyspace events of the databases that an OP_SUBSCRIBE names.
 * False: too many namespaces or watches. */
bool node_notes_want(struct node *node, const struct op *op);
/* node_notes_keys has them told to LISTEN_KEYS; false: there is no room. */
bool node_notes_keys(struct node *node, struct slice ns);
/* Returns a revision that is no higher than that of any later change in a namespace. */
uint64_t node_notes_floor(struct node *node, struct slice ns);
/* Returns whether a subscription must wait, because changes could still be missed. */
bool node_notes_delays(const struct node *node, const struct op *op);
/* node_notes_rest ends what nobody listens to. */
void node_notes_rest(struct node *node);
/* node_notes_publish delivers the events of one change to the subscribers at this peer. */
void node_notes_publish(struct node *node, struct slice ns, struct slice key, struct slice events);
/* node_notes_lost disconnects all subscribers to keyspace events. */
void node_notes_lost(struct node *node);
/* node_notes_reply answers an OP_NOTIFY. */
void node_notes_reply(struct node *node, const struct op *op, ticket asker);

/* node_listen_delay keeps an OP_SUBSCRIBE or OP_NOTIFY until node_listen_resume. False: no memory
 * or too many, and the caller answers it at once. */
bool node_listen_delay(struct node *node, const struct op *op, ticket asker);
/* Answers the requests that need not wait any longer. */
void node_listen_resume(struct node *node);

/* node_event_class returns the NOTIFY_* bit of an event, or 0 if the number is that of no event. */
unsigned node_event_class(uint8_t event);
/* node_notify_request asks all peers for the events of `wanted`, which is as in NOTIFY_ASK. */
void node_notify_request(struct node *node, struct slice wanted, unsigned classes);
/* node_notify_renew repeats that request. It must be called every second. */
void node_notify_renew(struct node *node);
/* node_notify_close frees the requests of this peer and of the others. */
void node_notify_close(struct node *node);

/* What a NOTIFY with the event `expired` means (node_notify_order.c). This is transmitted. */
enum notify_expiry {
    EXPIRY_CHOSEN = 0,   /* it has happened, like any other event */
    EXPIRY_PROPOSED = 1, /* the revision is an expiry, and may be chosen */
    EXPIRY_REPLACED = 2, /* the revision was chosen and overwritten, and may be an expiry */
};

/* node_notify_order records the events of a change, and returns those to deliver. That is LOST if
 * subscribers have already received different events of a later revision of that key, or if too
 * many keys are changing. */
struct slice node_notify_order(struct node *node, const struct message_notify *notify);
/* node_notify_is_new_expiry records a change that a watch has found in an eventual namespace, and
 * returns whether it is an expiry. A watch may repeat an expiry; that does not count. */
bool node_notify_is_new_expiry(struct node *node, struct slice ns, const struct result *change);
/* node_notify_forget_order forgets the keys whose last events arrived before `before`. */
void node_notify_forget_order(struct node *node, instant before);

/* node_witness_number gives a message the next number of this process. */
void node_witness_number(struct node *node, struct message_publish *publish);
/* node_witness_receive records the number of a message, and handles a gap before it. The message
 * may be delivered only with OK. STALE: it was already treated as lost. MEMORY: not recorded. */
enum status node_witness_receive(struct node *node, const struct message_publish *publish);
/* node_witness_counts returns whether the peer of a placement record (or NULL) is a witness. */
bool node_witness_counts(const struct place_record *record);
struct node_witnesses node_witnesses(struct node *node);
void node_witness_close(struct node *node);

#endif
