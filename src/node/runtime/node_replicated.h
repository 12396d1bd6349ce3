/* node_replicated.h: lists of which every peer has a full copy, such as the API tokens
 * (docs/internals/architecture.md#replicated-lists).
 *
 * A subsystem keeps the entries and merges them, in any order. This module stores each entry as a
 * row of `sys`, loads the rows at a start, and writes them again after a failed write or after
 * damage. It also brings other peers up to date, in one of three ways:
 *
 *   digest   Pings carry a sum of the digests. Peers whose sums differ exchange a TABLE, and then
 *            all entries.
 *   brief    The same, but the TABLE describes the entries, so only the missing ones are sent.
 *   neither  All entries are sent over each new link, and to other cells after each TABLE. */
#ifndef GOSSAMER_NODE_REPLICATED_H
#define GOSSAMER_NODE_REPLICATED_H

#include "node_state.h"

#define REPLICATED_NAME_MAX 256u /* bytes of a prefix and a name */

struct replicated_list {
    const char *prefix; /* of its rows; it names the list in an ENTRY. NULL: it stores itself */
    /* Returns the entries in any order, and then NULL. */
    const void *(*at)(const struct node *node, uint32_t index);
    /* Writes the name of an entry's row, and returns its message. With ENTRY, set only the body. */
    struct message (*encode)(struct node *node, const void *entry, struct writer *name);
    /* Merges an entry. If that changes anything, it calls node_replicated_changed. `peer` is 0 for
     * an entry from the disk. */
    void (*merge)(struct node *node, uint64_t peer, const struct message *message);
    uint64_t (*digest)(const struct node *node); /* optional; 0 for an empty list */

    /* The rest is for lists that peers of 0.2.0 know, which have messages of their own. */
    enum message_kind kind; /* 0: ENTRY */
    size_t body_at;         /* the offset of the message's field that is stored; 0: all of it is */
    size_t brief_at;        /* the offset of its brief in a TABLE message */
    struct slice (*brief)(struct node *node);
    bool (*is_in_brief)(const struct node *node, const void *entry, struct slice brief);
    bool compares_itself; /* it is never sent as a whole */
    bool is_batched;      /* node_persist stores it, together with the placement list */
};

/* Stores an entry that has changed. False: it is stored later. Otherwise the task with that number,
 * if there is one, learns the outcome. */
bool node_replicated_changed(struct node *node, enum subsystem list, const void *entry,
                             uint64_t task);
/* Deletes the row of an entry. Each peer must decide that by itself. */
void node_replicated_remove(struct node *node, enum subsystem list, const void *entry);
/* Returns whether all changes are durable. */
bool node_replicated_is_saved(const struct node *node, enum subsystem list);
/* Returns the message of an entry, for example for node_send_all. */
struct message node_replicated_message(struct node *node, enum subsystem list, const void *entry);
/* Send an entry to a peer, unless it is NULL; or all entries. */
void node_replicated_send(struct node *node, enum subsystem list, uint64_t peer, const void *entry);
void node_replicated_send_all(struct node *node, enum subsystem list, uint64_t peer);

/* --- for the node itself */

void node_replicated_load(struct node *node, struct slice key, struct slice body);
void node_replicated_receive(struct node *node, uint64_t peer, const struct message *message);
/* Fills in the row that stores an entry. */
void node_replicated_row(struct node *node, enum subsystem list, const void *entry,
                         struct store_row *row);
/* The disk may lack entries. */
void node_replicated_unsave(struct node *node);
uint64_t node_replicated_digest(const struct node *node);
/* Add the briefs to a TABLE, and send the entries that the sender of a TABLE may lack. */
void node_replicated_brief(struct node *node, struct message *table);
void node_replicated_compare(struct node *node, uint64_t peer, const struct message *table);

#endif
