/* node_gc_impl.h: what the files of gc offer each other; each is explained where it is defined. */
#ifndef GOSSAMER_NODE_GC_IMPL_H
#define GOSSAMER_NODE_GC_IMPL_H

#include "node_gc_round.h"

/* node_actor.c */
bool node_actor_is_present(const struct node *node, uint32_t partition, uint64_t actor);

/* Returns the open round of a partition, or NULL. */
static inline struct gc_round *node_gc_round_of(struct node *node, uint32_t partition)
{
    for (unsigned i = 0; node->state.gc && node->state.gc->open > 0 && i < GC_ROUNDS_MAX; i++)
        if (node->state.gc->rounds[i].ref != 0 && node->state.gc->rounds[i].partition == partition)
            return &node->state.gc->rounds[i];
    return NULL;
}

/* node_gc_anew.c */
void node_gc_anew_heard(struct node *node, uint64_t peer, uint32_t partition, uint32_t begun);
bool node_gc_is_kept_back(const struct node *node, uint32_t partition);

/* node_gc_ask.c */
void node_gc_silent(struct node *node, const struct gc_round *round);
void node_gc_release(struct node *node, const struct gc_round *round);
void node_gc_collected(struct node *node, struct gc_round *round);
void node_gc_answered(struct node *node, uint64_t peer, const struct message_gc_answer *answer);

/* node_gc_doubt.c */
/* Returns whether this peer may have lost a vote. Its recovery can end before the last purge. */
bool node_gc_is_in_doubt(const struct node *node, uint32_t partition);
void node_gc_doubt_heard(struct node *node, uint64_t peer, uint32_t partition,
                         const struct sync_ballot *theirs);
/* Returns whether a replica whose vote was needed has not voted in the newer rounds of `theirs`. */
bool node_gc_doubt_is_refuted(struct node *node, uint32_t partition,
                              const struct sync_ballot *theirs);
/* Returns whether a purge must wait for the ballot of another replica, and asks for it. */
bool node_gc_doubt_waits(struct node *node, uint32_t partition);
/* Returns whether the store shows no loss, and a replica that could deny the round of `theirs` has
 * lost its own record or is gone. The rows may then be the last copies, and must stay. */
bool node_gc_doubt_is_unprovable(struct node *node, uint32_t partition,
                                 const struct sync_ballot *theirs);

/* node_gc_drop.c */
void node_gc_ballot_row(struct node *node, uint32_t partition, const struct sync_ballot *ballot,
                        bool is_purging, struct store_row *row);
void node_gc_drop(struct node *node, struct gc_round *round);
void node_gc_dropped(struct node *node, struct gc_round *round, uint64_t write, enum status status);

/* node_gc_history.c */
/* Returns whether history needs the row in node->object_a, and notes that. */
bool node_gc_holds_history(struct node *node, const struct gc_round *round, struct slice row_key);
/* Keeps the count of such dead rows up to date after a write, so that it starts no round. */
void node_gc_count_held(struct node *node, const struct node_write *write, struct slice row_key);

/* node_gc_level.c */
void node_gc_purge_more(struct node *node, struct gc_round *round);
void node_gc_purge_page(struct node *node, struct gc_round *round, bool is_last);

/* node_gc_read.c */
/* Decodes a row into node->object_a. False: it is damaged. */
bool node_gc_decode(struct node *node, const struct store_row *row);
struct slice node_gc_item_key(const struct gc_round *round, const struct gc_item *item);
void node_gc_range(struct node *node, struct gc_round *round, const struct gc_key *after);
bool node_gc_range_of(struct node *node, struct gc_round *round, struct slice first,
                      struct slice last);
void node_gc_read(struct node *node, struct gc_round *round);
bool node_gc_page(struct node *node, struct gc_round *round, const struct event *event);

/* node_gc_history.c */
/* Returns whether our next round in a partition should be local. `owners` are as returned by
 * node_gc_owners. */
bool node_gc_needs_local(struct node *node, uint32_t partition, const uint64_t *owners,
                         unsigned count);

/* node_gc_round.c */
unsigned node_gc_owners(struct node *node, uint32_t partition, uint64_t owners[REPLICAS_MAX],
                        uint64_t *absent);
bool node_gc_is_able(const struct node *node);
bool node_gc_may_start(struct node *node); /* any round */
bool node_gc_is_pressed(struct node *node);
struct gc_round *node_gc_round(struct node *node, uint32_t ref);
void node_gc_progress(struct node *node, struct gc_round *round, enum gc_state state);
struct gc_round *node_gc_begin(struct node *node, uint32_t partition, uint64_t peer);
void node_gc_wake(struct node *node); /* sets the next tick */
void node_gc_end(struct node *node, struct gc_round *round);
void node_gc_fail(struct node *node, struct gc_round *round, enum status status);
void node_gc_idle(struct node *node, struct gc_round *round, bool is_young);

/* node_gc_settle.c */
/* Notes for node_gc_expiry.c that a row may expire at wall time `due`; 0 means never. */
void node_gc_expiry_by(struct node *node, uint32_t partition, uint64_t due);
bool node_gc_is_due(const struct node *node, uint32_t partition);
void node_gc_marks_own(struct node *node, struct gc_round *round, struct gc_item *item);
void node_gc_marks_check(struct node *node, struct gc_round *round, uint32_t item);
struct slice node_gc_marks_write(struct node *node, const struct gc_round *round);
bool node_gc_marks_read(struct gc_round *round, struct slice bytes);
void node_gc_settle(struct node *node, struct gc_round *round);

/* node_gc_vote.c */
void node_gc_asked(struct node *node, uint64_t peer, const struct message_gc_ask *ask);
void node_gc_promise(struct node *node, struct gc_round *round);
void node_gc_stored(struct node *node, const struct node_write *done, enum status status);
void node_gc_told(struct node *node, uint64_t peer, const struct message_gc_drop *drop);

/* node_gc_agenda.c */
/* Returns whether the next round of this peer would read all rows of a partition. */
bool node_gc_agenda_is_whole(const struct node *node, uint32_t partition);
/* Gives a round of this peer the rows that are due, and removes them from the agenda. */
void node_gc_agenda_take(struct node *node, struct gc_round *round);
/* Makes a round of another peer read only the rows that it asks about. */
void node_gc_agenda_of_items(struct gc_round *round);
/* Puts the rows of a failed round back. */
void node_gc_due_again(struct node *node, const struct gc_round *round);
void node_gc_agendas_free(struct node *node);

#endif
