/* sim_all.h: the profile `all`, which runs the clients and invariants of most other profiles in one
 * cluster (docs/internals/simulator.md#all-features-at-once).
 *
 *   sim_all           the plan, the faults and the phases
 *   sim_all_large     values of 32 KiB or more
 *   sim_all_operator  administrative and diagnostic requests
 *   sim_all_restore   backups and restores of single keys
 *   sim_all_twins     random Redis commands of every data type */
#ifndef GOSSAMER_SIM_ALL_H
#define GOSSAMER_SIM_ALL_H

#include "sim_edge.h"

#define ALL_TWINS_NS "twins"
#define ALL_LARGE_NS "large-strong"
#define ALL_OPERATOR_COUNT 4u

extern const struct front_workload ALL_OPERATORS[ALL_OPERATOR_COUNT], ALL_TWINS, ALL_LARGE;
extern const struct sim_profile ALL_RESTORES;

/* Crashes a peer other than peer-0 and forgets it. When it starts again, it joins with its outdated
 * disk. */
void sim_all_forget(struct sim *sim, struct sim_node *peer);

#endif
