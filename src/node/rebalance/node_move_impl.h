/* node_move_impl.h: what the files of move offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_MOVE_IMPL_H
#define GOSSAMER_NODE_MOVE_IMPL_H

#include "node_move.h"

/* Up to N - W + 1 or W peers of one partition, as their place in the pool of peers + 1. */
#define NODE_MARKS_MAX (REPLICAS_MAX / 2 + 1)
struct node_marks {
    uint16_t peers[NODE_MARKS_MAX];
    uint32_t target; /* the target set they were gathered under, as a sum; 0 with no peers */
};

struct node_move {
    struct node_marks *pulled, *given; /* evidence for a move: one of each per partition, owned */
    uint64_t marks_layout;             /* the layout they were last trimmed to */
    uint64_t marks_factors;            /* place_factors when the marks were last reset */
    instant placed_at;                 /* when this peer became JOINING or LEAVING */
    uint64_t new_owner_of;             /* the peer by whose move it may own more; 0: none */
    bool is_leave_done, has_lost_rows;
    uint64_t life_write;   /* the last write when it lost promises */
    uint8_t noted_classes; /* those of node->lost_classes that history knows of */
};

/* node_move.c */
bool node_move_is_complete(struct node *node, enum place_state state);
bool node_move_has_new_owners(struct node *node);

/* node_drop.c */
enum status node_drop_row(struct node *node, struct slice row_key, struct slice object);
void node_drop_step(struct node *node);

/* node_farewell.c */
void node_farewell(struct node *node);

/* node_forget_ask.c */
uint64_t node_forget_dead_us(struct node *node, uint64_t id8);
bool node_forget_agrees(struct node *node, uint64_t id8, unsigned kind);
void node_forget_ask(struct node *node, unsigned kind, uint64_t subject);

/* node_gone.c */
enum status node_gone_merge(struct node *node, const struct place_record *record);

/* node_handoff.c */
struct node_handoff *node_handoff_find(struct node_handoffs *handoffs, uint32_t partition);
bool node_handoff_is_same(const struct node *node, const struct node_handoff *handoff);
void node_handoff_changed(struct node *node, struct node_handoff *handoff);
void node_handoff_stick(struct node *node, struct node_handoff *handoff);
bool node_handoff_is_confirmed(struct node *node, const struct node_handoff *handoff);
bool node_handoff_holds_back(struct node *node);
bool node_handoff_is_clean(struct node *node);

/* node_new_owner.c */
void node_new_owner_begin(struct node *node);
bool node_new_owner_is_done(struct node *node, uint64_t subject);
bool node_new_owner_all_done(struct node *node);

/* node_lack.c */
void node_lack_tick(struct node *node);

/* node_marks.c */
unsigned node_marks_count(const struct node_marks *marks);
void node_marks_trim(struct node *node);
void node_marks_add(struct node *node, uint32_t partition, uint64_t id8, bool is_given);

/* node_owed.c */
void node_owed_begin(struct node *node);
/* The layout has changed. */
void node_owed_moved(struct node *node);
/* Call this before a changed placement record is stored. */
void node_owed_changed(struct node *node);
void node_owed_write(struct node *node);

/* node_resize.c */
/* Withdraws this peer's change of a replication factor, or queues it again, if it cannot continue.
 */
void node_resize_tick(struct node *node);
/* Gives the class of `together` namespaces the default factor, unless one of them sets its own. */
void node_resize_inherit(struct node *node);
/* If the current move lowers a replication factor, starts to read the rows that stay on this peer,
 * so that damage is found while the other copies exist. */
void node_resize_verify(struct node *node);
/* Returns whether this peer, if it is a future replica, has every acknowledged write. */
bool node_resize_has_copied(struct node *node, uint32_t partition);
/* Returns whether all live future replicas of each partition, and a majority, have said so. */
bool node_resize_is_confirmed(struct node *node);

/* node_loss.c */
/* Limits the history of each replica class in which a partition has lost most of its replicas. */
void node_loss_check(struct node *node);
/* Returns whether another peer has removed this one, or is removing it. */
bool node_is_forgotten(const struct place_record *record);
/* Returns whether the placement list has forgotten peers, and no owner. */
bool node_is_ownerless(const struct node *node);
/* Returns a bit for each replica class in which this recovering peer and forgotten peers are most
 * replicas of a partition. The remaining replicas may then have missed acknowledged writes. */
unsigned node_loss_in_recovery(struct node *node);
#define FORGET_CHAIN_MAX 16u /* steps from a forgotten peer to the one that forgot it; even */
/* Called when this forgotten peer is made an owner again. */
void node_ownerless_restored(struct node *node);
/* Returns whether a peer belongs to one of two sides that have forgotten each other. */
bool node_is_forgotten_mutually(const struct node *node, uint64_t id8);
/* Returns whether a partition has a forgotten replica that no other peer replaces. */
bool node_is_shrinking(const struct place_owners *owners);

/* node_sequence.c */
void node_sequence_recovered(struct node *node);
/* Starts a recovery, because the disk certainly lacks writes that it has acknowledged. */
void node_sequence_lost(struct node *node);

/* node_place.c */
void node_place_begin(struct node *node);
void node_place_relive(struct node *node);
void node_place_step(struct node *node, uint64_t cell);
void node_place_other(struct node *node, uint64_t id8, enum place_state state);

/* node_step.c */
void node_step_heard(struct node *node, uint64_t peer, uint64_t cell);
bool node_step_is_lonely(struct node *node);
bool node_step_parts(const struct node *node);
bool node_step_keeps(struct node *node);
void node_step_tick(struct node *node);

/* node_misplaced.c */
bool node_misplaced_is_clean(const struct node *node);

/* node_turn.c */
void node_turn_tick(struct node *node);

#endif
