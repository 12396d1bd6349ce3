/* sim_replace.h: profile `replace`: what its two files share, and what others call. */
#ifndef GOSSAMER_SIM_REPLACE_H
#define GOSSAMER_SIM_REPLACE_H

#include "sim.h"

#define REPLACE_READERS 4

/* Somebody who reads keys that were written once. */
struct replace_reader {
    ticket ticket; /* 0: nothing is asked */
    uint32_t node, key;
    instant asked;
    bool is_sure; /* nothing acknowledged may be missing */
};

struct sim_replace {
    struct prng rng;
    /* Peers with the same number hear each other: 0 usually, 1 for who was cut off together with
     * others, larger ones for who is alone. */
    uint8_t side[SIM_PEERS_USUAL];
    bool is_lost[SIM_PEERS_USUAL];       /* its disk was, and is not whole yet */
    bool is_forgotten[SIM_PEERS_USUAL];  /* since all peers last settled */
    instant changed_at[SIM_PEERS_USUAL]; /* when it last came or went */
    instant healed_at;   /* when somebody who was cut off last was connected again */
    uint64_t state;      /* who is there and what moves, as a hash */
    instant still_since; /* for how long that stays the same */
    instant moved_at;    /* when a move was last under way */
    uint64_t pulled;     /* rows that came since they last were progress */
    /* Somebody was forgotten while others were away: what only they hold is missing until all are
     * back. */
    bool is_unsure;
    instant sure_at; /* when that last was over */
    struct replace_reader readers[REPLACE_READERS];
};

/* --- what others call; nothing happens in other profiles */
void sim_replace_draw(uint64_t seed, struct sim_plan *plan);
/* Takes the place of faults. */
void sim_replace_live(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_replace_close(struct sim *sim);
void sim_replace_read(struct sim *sim);
void sim_replace_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                       const struct result *result); /* D17 */
void sim_replace_lost(struct sim *sim, const struct sim_node *peer);
void sim_replace_pulled(struct sim *sim, uint64_t rows);
void sim_check_replaced(struct sim *sim); /* K16 */
/* Tells whether acknowledged writes may be missing in answers. */
bool sim_replace_is_unsure(const struct sim *sim);
/* Tells whether a later delete, acknowledged elsewhere, may not have seen what was written then. */
bool sim_replace_was_unsure(const struct sim *sim, instant written);

/* --- sim_replace_check.c */
/* Tells whether a peer is up, heard by the others, and has all its rows. */
bool sim_replace_is_well(const struct sim *sim, uint32_t peer);
/* Tells whether somebody joins, leaves, is replaced, changes its weight or is refilled. */
bool sim_replace_is_moving(struct sim *sim);
/* Tells whether all owners of each partition but one are there. */
bool sim_replace_is_covered(struct sim *sim);
/* D18: who is not where it should end, though all are there: its number, and why; -1: nobody. */
int sim_replace_astray(struct sim *sim, const char **why);

#endif
