/* sim_parts.h: the clients, faults and checks of single profiles that the simulator calls by name.
 * Included by sim.h. A new profile provides a `struct sim_profile` instead. */
#ifndef GOSSAMER_SIM_PARTS_H
#define GOSSAMER_SIM_PARTS_H

#include "node.h"

struct sim;
struct sim_event;
struct sim_node;
struct sim_plan;
struct sim_register;

/* --- sim_cells.c */
void sim_cells_draw(uint64_t seed, struct sim_plan *plan);
bool sim_cells_fault(struct sim *sim);
void sim_cells_reply(struct sim *sim, ticket asked, const struct result *result);
void sim_cells_final(struct sim *sim,
                     void (*samples)(struct sim *sim, instant until)); /* K14 K15 */

/* --- sim_mix.c */
void sim_mix_draw(uint64_t seed, struct sim_plan *plan);

/* --- sim_move.c */
void sim_move_draw(uint64_t seed, struct sim_plan *plan);
/* Asks a peer to leave the cluster. */
void sim_leave(struct sim *sim, struct sim_node *peer);
bool sim_move_fault(struct sim *sim);
void sim_forget_draw(uint64_t seed, struct sim_plan *plan);
bool sim_forget_fault(struct sim *sim);
void sim_guests_draw(uint64_t seed, struct sim_plan *plan);
bool sim_guests_fault(struct sim *sim);
void sim_check_guests(struct sim *sim);
void sim_check_forgotten(struct sim *sim);
/* --- sim_slow.c */
void sim_slow_draw(uint64_t seed, struct sim_plan *plan);
bool sim_slow_fault(struct sim *sim);
void sim_check_budget(struct sim *sim); /* B5 */
/* --- sim_sick.c */
void sim_sick_draw(uint64_t seed, struct sim_plan *plan);
bool sim_sick_fault(struct sim *sim);
bool sim_sick_is_deaf(const struct sim *sim, uint32_t peer);
void sim_sick_note(struct sim *sim, const struct sim_node *viewer, uint64_t id8);
void sim_forget_note(struct sim *sim, struct sim_node *by, uint64_t id8);
void sim_move_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));

/* --- sim_sides.c */
void sim_sides_draw(uint64_t seed, struct sim_plan *plan);
bool sim_sides_fault(struct sim *sim);
/* The peer through which another one finds the cluster: peer-0 in all other profiles. */
uint32_t sim_sides_seed(const struct sim *sim, uint32_t peer);

/* --- sim_relay.c */
void sim_relay_draw(uint64_t seed, struct sim_plan *plan);
void sim_relay_cut(struct sim *sim); /* does nothing in other profiles */

/* --- sim_rot.c */
void sim_rot_start(struct sim *sim);
void sim_rot_act(struct sim *sim);
void sim_rot_check(struct sim *sim); /* D13 */
void sim_rot_close(struct sim *sim);
/* Returns whether this is the peer whose disk rots; its copies cannot be counted on. */
bool sim_rot_is_victim(const struct sim *sim, const struct sim_node *peer);
/* Returns whether the engine cannot read the row; sim_rot_reopen drops such rows, if there are. */
bool sim_rot_refuses(const struct sim_node *peer, enum store_family family, struct slice key);
bool sim_rot_reopen(struct sim_node *peer);

/* --- sim_rows.c: a client that reads all rows; nothing happens unless the plan has a reader */
void sim_rows_start(struct sim *sim);
void sim_rows_act(struct sim *sim);
void sim_rows_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                    const struct result *result);
void sim_rows_lost(struct sim *sim, const struct sim_node *peer);
void sim_rows_final(struct sim *sim);
void sim_rows_close(struct sim *sim);

/* --- sim_replicas.c */
void sim_replicas_draw(uint64_t seed, struct sim_plan *plan);
void sim_replicas_start(struct sim *sim);
void sim_replicas_act(struct sim *sim, uint32_t index);
void sim_replicas_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                        const struct result *result);
void sim_replicas_lost(struct sim *sim, const struct sim_node *peer);
bool sim_replicas_are_idle(const struct sim *sim);
void sim_replicas_final(struct sim *sim);
void sim_replicas_close(struct sim *sim);

/* --- sim_space.c: settings of namespaces and walks; nothing unless the plan has spaces */
void sim_space_start(struct sim *sim);
void sim_space_act(struct sim *sim, uint32_t actor);
void sim_space_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result);
void sim_space_lost(struct sim *sim, const struct sim_node *peer);
bool sim_space_is_idle(const struct sim *sim);
void sim_space_close(struct sim *sim);

/* --- sim_types.c: clients of typed keys; nothing happens unless the plan has types */
void sim_types_draw(struct sim_plan *plan);
void sim_types_start(struct sim *sim);
void sim_types_act(struct sim *sim, uint32_t actor);
void sim_types_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result);
void sim_types_lost(struct sim *sim, const struct sim_node *peer);
bool sim_types_are_idle(const struct sim *sim);
void sim_types_close(struct sim *sim);
void sim_check_types(struct sim *sim);

/* --- sim_watch.c: clients that watch keys; nothing happens without a plan for them */
void sim_watch_start(struct sim *sim);
void sim_watch_act(struct sim *sim, uint32_t actor);
void sim_watch_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result);
void sim_watch_lost(struct sim *sim, const struct sim_node *peer);
void sim_watch_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_watch_close(struct sim *sim);

/* --- sim_ttl.c: clients whose values expire; nothing happens unless the plan has mortals */
void sim_ttl_start(struct sim *sim);
void sim_ttl_act(struct sim *sim, uint32_t actor);
void sim_ttl_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                   const struct result *result);
void sim_ttl_lost(struct sim *sim, const struct sim_node *peer);
bool sim_ttl_is_idle(const struct sim *sim);
void sim_ttl_clocks(struct sim *sim); /* one of them is far off */
void sim_ttl_close(struct sim *sim);

/* --- sim_tally.c: clients whose counters expire */
void sim_tally_start(struct sim *sim);
void sim_tally_act(struct sim *sim, uint32_t actor);
void sim_tally_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result);
void sim_tally_lost(struct sim *sim, const struct sim_node *peer);
bool sim_tally_is_idle(const struct sim *sim);
void sim_tally_close(struct sim *sim);

/* --- sim_retry.c: nothing happens unless the plan has retriers */
void sim_retry_start(struct sim *sim);
void sim_retry_close(struct sim *sim);
bool sim_retry_is_idle(const struct sim *sim);
void sim_retry_act(struct sim *sim, uint32_t client);
void sim_retry_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result);
void sim_retry_lost(struct sim *sim, const struct sim_node *peer);
void sim_retry_final(struct sim *sim);

/* --- sim_session.c */
void sim_sessions_start(struct sim *sim);
void sim_sessions_close(struct sim *sim);
bool sim_sessions_are_idle(const struct sim *sim);
void sim_session_act(struct sim *sim, uint32_t session);
/* Returns whether the answer was for a session. */
bool sim_session_reply(struct sim *sim, struct sim_node *peer, ticket asked,
                       const struct result *result);
void sim_session_lost(struct sim *sim, const struct sim_node *peer);

/* --- sim_gc.c: the profile gc */
void sim_gc_draw(uint64_t seed, struct sim_plan *plan);
void sim_gc_stepped(struct sim *sim, struct sim_node *peer);
/* Begins a run of the profile; others are left alone. */
void sim_gc_open(struct sim *sim);
void sim_gc_close(struct sim *sim);
/* A fault of this profile's own; false: the turn of the others. */
bool sim_gc_fault(struct sim *sim);
/* D5: nothing that the dropped state covers is live at an owner. */
void sim_gc_write(struct sim *sim, struct sim_node *peer, const struct effect *effect);
/* D4, D5 at the end: waits until no tombstone is left, no deleted value is. */
void sim_gc_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));
/* Returns whether a row belongs to a bucket with Object Lock, whose history is never collected. */
bool sim_gc_is_locked(const struct sim *sim, struct slice row_key);
/* Counts the tombstones of all running peers, except for those of such a bucket. */
uint64_t sim_gc_tombstones(const struct sim *sim);

/* --- sim_stop.c: the profile stop, and D3 against the disk in every profile */
void sim_stop_draw(uint64_t seed, struct sim_plan *plan);
void sim_stop_open(struct sim *sim);
bool sim_stop_fault(struct sim *sim);
void sim_stopped(struct sim *sim, struct sim_node *peer);
void sim_check_sums(struct sim *sim);

/* --- sim_late.c */
void sim_late_draw(uint64_t seed, struct sim_plan *plan);
/* Returns whether a write of a register may discard the acknowledged one. */
bool sim_late_may_discard(const struct sim *sim, const struct sim_register *reg, uint32_t number,
                          uint32_t acked);

/* --- sim_sloppy.c */
void sim_sloppy_draw(uint64_t seed, struct sim_plan *plan);
bool sim_sloppy_fault(struct sim *sim); /* returns whether it did something */

/* --- sim_hints.c: D12 in every profile, and the profile hints */
void sim_hints_draw(uint64_t seed, struct sim_plan *plan);
void sim_hints_write(struct sim *sim, struct sim_node *peer, const struct effect *effect);
void sim_check_hints(struct sim *sim);
void sim_hints_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));

/* --- sim_keys.c: the profile keys; nothing happens unless the plan has keys */
void sim_keys_draw(uint64_t seed, struct sim_plan *plan);
void sim_keys_start(struct sim *sim);
void sim_keys_act(struct sim *sim);
void sim_keys_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                    const struct result *result);
void sim_keys_lost(struct sim *sim, const struct sim_node *peer);
void sim_keys_close(struct sim *sim);
void sim_check_keys(struct sim *sim); /* W6 */
void sim_keys_final(struct sim *sim);

/* --- sim_replay.c: the profile replay; nothing happens unless the plan records packets */
void sim_replay_draw(uint64_t seed, struct sim_plan *plan);
void sim_replay_open(struct sim *sim);
void sim_replay_close(struct sim *sim);
/* A packet leaves for a peer, and perhaps arrives from elsewhere; it arrives; one leaves for an
 * address where nobody is (W7). */
void sim_replay_sent(struct sim *sim, struct sim_event *event);
void sim_replay_arrived(struct sim *sim, const struct sim_event *event);
void sim_replay_reflected(struct sim *sim, const struct effect *effect);
/* Records, and plays everything again: W1. Takes the place of faults and heal. */
void sim_replay_play(struct sim *sim, void (*samples)(struct sim *sim, instant until));

/* --- sim_scale.c: the profile scale; nothing happens in others */
void sim_scale_draw(uint64_t seed, struct sim_plan *plan);
void sim_scale_open(struct sim *sim);
void sim_scale_close(struct sim *sim);
void sim_scale_note(struct sim *sim, const struct sim_node *viewer, enum trace_code code,
                    uint64_t id8);
void sim_scale_live(struct sim *sim); /* takes the place of all phases */

/* --- sim_churn.c: the profile churn; others are left alone */
void sim_churn_draw(uint64_t seed, struct sim_plan *plan);
/* D7 at the end: waits until rows have lost the actors that ended. */
void sim_churn_final(struct sim *sim, void (*samples)(struct sim *sim, instant until));

/* --- sim_mass.c: the profile deletes; nothing happens unless the plan has such clients */
void sim_mass_draw(uint64_t seed, struct sim_plan *plan);
void sim_mass_start(struct sim *sim);
void sim_mass_act(struct sim *sim, uint32_t actor);
void sim_mass_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                    const struct result *result);
void sim_mass_lost(struct sim *sim, const struct sim_node *peer);
bool sim_mass_is_idle(const struct sim *sim);
void sim_mass_settle(struct sim *sim, void (*samples)(struct sim *sim, instant until));
void sim_mass_final(struct sim *sim); /* D4: no removed member is on an owner's disk */
void sim_mass_close(struct sim *sim);
#endif
