/* node_channel.h: the door of channel: clients that listen to channels, and messages for them
 * (node_publish.c). */
#ifndef GOSSAMER_NODE_CHANNEL_H
#define GOSSAMER_NODE_CHANNEL_H

#include "runtime/node_core.h"
#include "map.h"

/* A namespace whose changes somebody listens to. */
#define NODE_NOTES_MAX 384u /* databases with subscribers to events, and with tracking clients */
struct node_note {
    struct label database;
    struct label prefix; /* of its channels, if it belongs to an application */
    char ns[NS_SIZE_MAX];
    uint8_t ns_size;
    bool is_keys;   /* it is for LISTEN_KEYS alone */
    uint8_t waits;  /* ticks for which its subscriptions may still wait for the watch to go live */
    uint64_t watch; /* id; 0: none runs */
};

/* Who listens to what at this peer. */
struct node_channels {
    struct map names[LISTEN_KINDS];  /* name or pattern -> struct node_channel */
    struct map by_client, by_ticket; /* -> struct node_listener */
    size_t bytes;                    /* of memory for all of it, about */
    unsigned notify;                 /* NOTIFY_* */
    struct node_note notes[NODE_NOTES_MAX];
    uint32_t note_count;
    bool is_live;           /* subscribers have been promised every event */
    struct blob *wanted;    /* owned: the namespaces, as in NOTIFY_ASK; NULL: no streams run */
    uint32_t classes;       /* that were requested with them */
    uint32_t number;        /* of that request */
    instant confirm_until;  /* when the wait for its confirmation ends; 0: there is no wait */
    struct list delayed;    /* requests that wait for that confirmation */
    uint32_t delayed_count; /* of them */
    struct map recent;      /* digest of a strong key -> its last events (node_notify_order.c) */
    struct list receivers;  /* other peers that want this peer's events */
    bool is_ticking;        /* keyspace events or tracking have subscribers, and the timer is set */
    uint32_t tick_count;
    struct map streams;      /* id -> the last messages of a publishing process (node_witness.c) */
    uint64_t published;      /* the number of this process's last message */
    instant published_at;    /* and its time */
    instant verified;        /* the witnesses have reported all that was published before */
    uint64_t script_flushes; /* see node_script_flushes */
    uint64_t forwarders[CELL_DEPTH_MAX]; /* that pass messages on to other cells; 0: none yet */
};

/* --- node_listen.c */

/* A client begins to listen to something, or ends (OP_SUBSCRIBE). */
void node_listen(struct node *node, const struct op *op, ticket asker);
/* node_listen_count tells how many clients of this peer listen to a name. */
uint32_t node_listen_count(const struct node *node, enum listen_kind kind, struct slice name);

/* --- node_notes.c */

/* Says what listeners hear of changes of keys (OP_NOTIFY). */
void node_notes_set(struct node *node, const struct op *op, ticket asker);
/* A key of a namespace changed that somebody listens to. */
void node_notes_tell(struct node *node, uint64_t watch, const struct result *result);
/* Renews the requests for events, and checks that all peers still answer. */
void node_notes_tick(struct node *node);

/* --- node_notify.c */

/* Returns the classes of events (NOTIFY_*) that any peer wants for a namespace. */
unsigned node_notify_classes(struct node *node, struct slice ns);
/* Keeps the events of the steps that a task has just applied to a strong key. */
void node_notify_keep(struct node *node, struct node_task *task, struct slice events);
/* Sends the events of a committed revision of op->key. */
void node_notify_send(struct node *node, const struct op *op, struct slice events,
                      uint64_t revision);
/* Completes the events of a task whose verdict a proposer has just computed. `expired` is the
 * revision that the task has found, if that may be an expiry, or else 0. */
void node_notify_applied(struct node *node, struct node_task *task, bool is_changed,
                         uint64_t expired);
/* Announces that a round is about to propose the expiry of its key with that revision. */
void node_notify_expiring(struct node *node, struct node_task *round, uint64_t revision);
/* Sends the events of a finished task, or reports that they are lost. */
void node_notify_finished(struct node *node, struct node_task *task,
                          const struct node_outcome *outcome);
/* Sends EXPIRED or LOST if a round has proposed an expiry that it has not reported yet. */
void node_notify_round(struct node *node, struct node_task *round, enum key_event event);
/* Handles NOTIFY_ASK and NOTIFY. */
void node_notify_message(struct node *node, uint64_t id8, const struct message *message);

/* --- node_publish.c */

/* A client says something (OP_PUBLISH). */
void node_publish(struct node *node, const struct op *op, ticket asker);
/* Another peer passes on what was said, or has told its listeners. */
void node_publish_message(struct node *node, uint64_t peer, const struct frame *frame,
                          const struct message_publish *publish);

/* --- node_witness.c */

/* Asks the other peers which messages they have received, if this peer has subscribers. */
void node_witness_query(struct node *node);
/* Disconnects the subscribers that may have missed a message. It must be called every second. */
void node_witness_tick(struct node *node);
/* Handles WITNESS. */
void node_witness_message(struct node *node, uint64_t id8, const struct message_witness *message);
/* Returns a map whose keys are the names or patterns that have subscribers at this peer. */
const struct map *node_listen_names(const struct node *node, unsigned kind);

#endif
