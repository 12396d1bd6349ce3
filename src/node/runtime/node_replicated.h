/* node_replicated.h: lists of which every peer has a full copy, such as the API tokens
 * (docs/internals/architecture.md#replicated-lists).
 *
 * A subsystem keeps the entries and merges them, in any order. This module stores each entry as a
 * row of `sys`, loads the rows at a start, and writes them again after a failed write or after
 * damage. The same bytes travel in an ENTRY message. Peers catch up in one of two ways:
 *
 *   with a digest   Pings carry a sum of the digests. Peers whose sums differ exchange a TABLE with
 *                   a hash of each entry, and send the entries that the other side does not list.
 *   without         All entries are sent over each new link, and to other cells after each TABLE.
 */
#ifndef GOSSAMER_NODE_REPLICATED_H
#define GOSSAMER_NODE_REPLICATED_H

#include "node_state.h"

#define REPLICATED_NAME_MAX 256u   /* bytes of a prefix and a name */
#define REPLICATED_BODY_MAX 65536u /* bytes; the bound in ENTRY */

struct replicated_list {
    const char *prefix; /* of its rows; it names the list in an ENTRY */
    /* Returns the entries in any order, and then NULL. */
    const void *(*at)(const struct node *node, uint32_t index);
    /* Writes the name of an entry's row, and its body. */
    void (*encode)(struct node *node, const void *entry, struct writer *name, struct writer *body);
    /* Merges an entry. If that changes anything, it calls node_replicated_changed. `peer` is 0 for
     * an entry from the disk. */
    void (*merge)(struct node *node, uint64_t peer, struct slice body);
    /* Optional. Replaces `merge` for an ENTRY with a request number: a poll, or the reply to one.
     */
    void (*poll)(struct node *node, uint64_t peer, const struct frame *frame, struct slice body);
    uint64_t (*digest)(const struct node *node); /* optional; 0 for an empty list */
    bool compares_itself;                        /* it is never sent as a whole */
    bool stores_itself; /* its rows are written in batches with others, not by this module */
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
/* Sends an entry over every link, so that no later message reaches a peer before it. That holds for
 * new links too if the list has no digest. */
void node_replicated_announce(struct node *node, enum subsystem list, const void *entry);

/* --- for the node itself */

void node_replicated_load(struct node *node, struct slice key, struct slice body);
void node_replicated_receive(struct node *node, uint64_t peer, const struct frame *frame,
                             const struct message_entry *entry);
/* Fills in the row that stores an entry. */
void node_replicated_row(struct node *node, enum subsystem list, const void *entry,
                         struct store_row *row);
/* The disk may lack entries. */
void node_replicated_unsave(struct node *node);
uint64_t node_replicated_digest(const struct node *node);
/* Returns the field `entries` of a TABLE. */
struct slice node_replicated_hashes(struct node *node);
/* Sends the entries that the sender of a TABLE with these hashes may lack. */
void node_replicated_compare(struct node *node, uint64_t peer, struct slice hashes);

#endif
