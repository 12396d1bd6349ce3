/* node_membership.h: finding the other peers and belonging to one cluster: gossip, the overlay,
 * seeds and founding, invites, the keyring, and the status of other cells. */
#ifndef GOSSAMER_NODE_MEMBERSHIP_H
#define GOSSAMER_NODE_MEMBERSHIP_H

#include "admin/node_admin.h"
#include "node_keys.h"

#define NODE_SEED_ADDRESSES_MAX 64 /* resolved seeds */
#define NODE_SYS_ADDRESS "address" /* node_twin.c; the first row of `sys` */

struct node_join {
    char *seeds_text;    /* owned: comma separated */
    bool are_seeds_kept; /* none were given, so these are from an earlier start */
    struct address seeds[NODE_SEED_ADDRESSES_MAX];
    uint32_t seed_count, seeds_open;              /* addresses; those yet to answer this attempt */
    uint32_t seeds_silent, seeds_new, seeds_self; /* how the others have answered */
    struct address remembered[NODE_SEED_ADDRESSES_MAX]; /* a ring of addresses that members had */
    uint32_t remembered_count, remembered_at; /* addresses ever added; the next one to dial */
    bool is_resolving, is_new_smallest;
    unsigned round;      /* attempts without success */
    bool is_uncounted;   /* rows were found while no founding was known */
    bool is_gossiping;   /* swim has started */
    instant split_until; /* until then, the status warns of a second cluster with the same key */
};

/* --- node_overlay.c */

void node_overlay_begin(struct node *node, struct node_task *task);
/* node_overlay_is_watched tells whether swim holds a contact for alive. */
bool node_overlay_is_watched(void *context, const struct node_id *id);
void node_kad_emit(void *context, const struct kad_output *output);

/* --- node_datagram.c */

void node_datagram(struct node *node, const struct event *event);

/* --- node_founding.c */

void node_founding_adopt(struct node *node, const struct founding_record *record);

/* --- node_keys_ask.c */

/* Starts a keyring command. */
void node_keys_begin(struct node *node, struct node_task *task);
/* Reports the saved keyring to the peers that are waiting for it. */
void node_keys_answer(struct node *node);
/* Handles a peer's query for our saved keyring, or its report of its own. */
void node_keys_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_keys *keys);

/* --- node_gossip.c */

bool node_record_received(struct node *node, const struct swim_from *from, struct slice bytes,
                          uint64_t *id8);
void node_peer_message(struct node *node, const struct swim_from *sender,
                       const struct message *message);
void node_swim_emit(void *context, const struct swim_output *output);
void node_gossip_show(struct node *node, const struct op *op, struct result *result);

/* --- node_join.c */

void node_join_seeds(struct node *node, const struct event *event);
void node_join_booted(struct node *node);
/* Starts gossip unless it is running; and renews this peer's record if it is. */
void node_gossip_start(struct node *node);
void node_gossip_renew(struct node *node);
/* The store has rows of keys, although it may belong to no cluster. */
void node_join_note_rows(struct node *node);
void node_join_message(struct node *node, struct node_link *link, const struct message *message);

/* --- node_keys.c */

/* A ring came from a peer. */
void node_keys_received(struct node *node, uint64_t peer, const struct message_keyring *message);
/* Whether a ring is on the disk. If not it is tried again each second; until then it is used and
 * not acknowledged. True: those who asked for it are to hear. */
bool node_keys_saved(struct node *node, const struct event *event);

/* --- node_rejoin.c */

enum status node_rejoin(struct node *node);
enum status node_join_through(struct node *node, struct slice seeds);

/* --- node_twin.c */

/* Takes the row NODE_SYS_ADDRESS at a start. If it returns true, the start must wait for a call of
 * `resume`, which does not come if the peer has a twin. */
bool node_twin_check(struct node *node, struct slice row, void (*resume)(struct node *node));

/* --- node_compare.c */

void node_table_received(struct node *node, const struct swim_from *sender,
                         const struct message *message);

/* --- node_census.c */

/* Returns whether a status query concerns other cells. */
bool node_census_is_wide(const struct node *node, const struct op *op);
/* Queries one peer of each cell for its status. */
void node_census_begin(struct node *node, struct node_task *task);
/* Handles a status query for a subtree of cells, or the reply to one. */
void node_census_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_census *census);

/* --- node_invite.c */

/* Makes an invite, as an operator asks. */
void node_invite_make(struct node *node, struct node_task *task);
/* Somebody has proved the secret of an invite. The link carries one answer and ends. */
enum status node_invite_shown(struct node *node, struct node_link *link, uint64_t id8);
/* Asking again mends a member that is busy, and nothing else. */
void node_invite_refused(struct node *node, uint64_t peer, enum status status);

#endif
