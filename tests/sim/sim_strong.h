/* sim_strong.h: profile `strong`: what others call. Nothing happens in other profiles. */
#ifndef GOSSAMER_SIM_STRONG_H
#define GOSSAMER_SIM_STRONG_H

#include "sim.h"

#define SIM_STRONG_SPACE "order"
#define SIM_LOCK_FIRST 100u         /* SIM_STRONG events from here on are those of contenders */
#define SIM_TXN_FIRST 200u          /* and from here on those of sim_txn.c */
#define SIM_SCRIPT_FIRST 250u       /* and of sim_script.c */
#define SIM_EARLY_FIRST 300u        /* and of sim_early.c */
#define SIM_PAGES_FIRST 400u        /* and of sim_pages.c */
#define SIM_STRONG_EARLY UINT32_MAX /* sim_plan.strong of profile `early` */

void sim_strong_draw(uint64_t seed, struct sim_plan *plan);
void sim_born_draw(uint64_t seed, struct sim_plan *plan);
void sim_strong_warm(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_strong_start(struct sim *sim);
void sim_strong_act(struct sim *sim, uint32_t client);
void sim_strong_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                      const struct result *result);
void sim_strong_lost(struct sim *sim, const struct sim_node *peer);
/* L14: a stored row of a `together` namespace counts as read. */
void sim_strong_stored(struct sim *sim, struct slice ns, struct slice key,
                       const struct crdt_object *row);
void sim_strong_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_strong_close(struct sim *sim);

/* --- sim_lock.c: called by sim_strong.c */
void sim_lock_start(struct sim *sim);
void sim_lock_act(struct sim *sim, uint32_t index);
void sim_lock_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                    const struct result *result);
void sim_lock_lost(struct sim *sim, const struct sim_node *peer);
void sim_lock_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_lock_close(struct sim *sim);

/* --- sim_txn.c: the same */
void sim_txn_start(struct sim *sim);
void sim_txn_act(struct sim *sim, uint32_t index);
void sim_txn_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                   const struct result *result);
void sim_txn_lost(struct sim *sim, const struct sim_node *peer);
void sim_txn_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_txn_close(struct sim *sim);

/* --- sim_pages.c: the same */
void sim_pages_start(struct sim *sim);
void sim_pages_act(struct sim *sim, uint32_t index);
void sim_pages_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result);
void sim_pages_lost(struct sim *sim, const struct sim_node *peer);
void sim_pages_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_pages_close(struct sim *sim);
/* --- sim_script.c: called by sim_txn.c */
void sim_script_start(struct sim *sim);
void sim_script_act(struct sim *sim, uint32_t index);
void sim_script_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                      const struct result *result);
void sim_script_lost(struct sim *sim, const struct sim_node *peer);
void sim_script_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_script_close(struct sim *sim);

/* --- sim_early.c: the same, for a profile of its own */
void sim_early_draw(uint64_t seed, struct sim_plan *plan);
void sim_early_start(struct sim *sim);
void sim_early_act(struct sim *sim, uint32_t index);
void sim_early_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result);
void sim_early_lost(struct sim *sim, const struct sim_node *peer);
void sim_early_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_early_close(struct sim *sim);

#endif
