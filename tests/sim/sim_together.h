/* sim_together.h: runs in which the strong namespaces have placement=together
 * (docs/internals/simulator.md#the-replicated-log).
 *
 *   sim_together   the choice of a scenario, and the invariants of stored rows
 *   sim_sequencer  the profile `sequencer` */
#ifndef GOSSAMER_SIM_TOGETHER_H
#define GOSSAMER_SIM_TOGETHER_H

#include "sim.h"

extern const struct sim_profile SIM_SEQUENCER;

/* Returns the profile that a seed of `together` or `together/NAME` runs, and NULL for any other. */
const char *sim_together_scenario(uint64_t seed, const char *profile);
/* In such a run, adds the placement to a request that makes a namespace strong and names none. */
void sim_together_request(const struct sim *sim, struct op *op);
/* Checks the rows that a peer writes. */
void sim_together_write(struct sim *sim, struct sim_node *peer, const struct effect *effect);
/* Returns whether a disk refuses a write because of `sim->refuses_tails`. */
bool sim_together_refuses(const struct sim *sim, const struct sim_batch *batch);
void sim_together_close(struct sim *sim);

#endif
