/* sim_upkeep.h: the profile `upkeep`: disks fill up, peers are down and days pass while clients
 * work, and the cluster scrubs, expires, collects garbage, and is backed up and restored.
 *
 *   sim_upkeep         the scenes of a run
 *   sim_upkeep_keys    one client per key, and the values that each may read (U8)
 *   sim_upkeep_check   availability, health reports and leftover rows (U1 to U4, U6, U7)
 *   sim_upkeep_backup  backup, delete and restore (U5)
 *   sim_upkeep_file    a large file for those backups
 */
#ifndef GOSSAMER_SIM_UPKEEP_H
#define GOSSAMER_SIM_UPKEEP_H

#include "sim.h"

extern const struct sim_profile SIM_UPKEEP, SIM_FULL;

#define UPKEEP_PLAIN "plain" /* namespaces */
#define UPKEEP_STRONG "strong"
#define UPKEEP_HOUR_MS (3600ull * 1000)
#define UPKEEP_WRITES_MAX 2048u /* per key */

/* A set of keys has one bit per key. */
#define UPKEEP_KEYS 20u
#define KEYS_PLAIN 0x0000fu   /* values in a namespace with siblings */
#define KEYS_STRONG 0x003f0u  /* linearizable values */
#define KEYS_PAIRS 0x0fc00u   /* two linearizable values each, accessed in transactions */
#define KEYS_LISTS 0xf0000u   /* Redis lists that are large enough to be stored in chunks */
#define KEYS_MORTAL 0x10011u  /* written with a time to live */
#define KEYS_SPARE 0x80000u   /* a list that only the expiry scene uses */
#define KEYS_WORKING 0x7ffffu /* all others */

enum upkeep_action {
    ACTION_READ,
    ACTION_WRITE,
    ACTION_DELETE,
    ACTION_EXPIRE, /* a write that lives for a second; pairs are deleted instead */
};

/* One write or delete. Its index in the history of the key is the value that it writes. */
struct upkeep_write {
    enum sim_write_state state;
    bool is_delete;
    instant begun;
    uint64_t expires_ms; /* the earliest time, in simulated time with skips; 0: never */
};

struct upkeep_key {
    ticket ticket; /* of the request in flight; 0: none */
    uint32_t node;
    enum upkeep_action action;
    enum status status; /* of the last request; MISSING counts as OK */
    uint32_t seen;      /* the latest write that the last read returned; 0: none */
    uint32_t count;     /* writes attempted */
    uint32_t acked;     /* the last one that was acknowledged */
    uint32_t archived;  /* a restore may have brought back writes up to this one */
    struct upkeep_write writes[UPKEEP_WRITES_MAX];
};

/* Receives the successful result of an operator's request. */
typedef void upkeep_take(void *context, const struct result *result);

struct upkeep {
    struct prng rng;
    uint8_t replicas; /* of both namespaces */
    bool has_restored;
    bool is_thorough; /* requests for plain keys go to all replicas */
    uint64_t think_us;
    uint32_t held; /* keys whose clients send nothing on their own */
    struct upkeep_key keys[UPKEEP_KEYS];
    struct {
        ticket ticket; /* 0: it has been answered */
        enum status status;
        upkeep_take *take;
        void *context;
    } call; /* the operator's request */
};

/* --- sim_upkeep.c */
/* Sends an operator's request and runs the simulation until it is answered. `take` may be NULL. */
enum status upkeep_call(struct sim_node *peer, const struct op *op, upkeep_take *take,
                        void *context);
/* Draws a peer that is ready and whose disk is not exhausted, or else returns the first. */
struct sim_node *upkeep_entry(struct sim *sim);
/* Returns the wall clock time of the first peer. */
uint64_t upkeep_wall_ms(struct sim *sim);
/* Runs the simulation for so long. */
void upkeep_wait(struct sim *sim, uint64_t us);

/* --- sim_upkeep_keys.c */
void upkeep_keys_start(struct sim *sim);
void upkeep_keys_act(struct sim *sim, const struct sim_event *event);
void upkeep_keys_reply(struct sim *sim, ticket asked, const struct result *result);
void upkeep_keys_lost(struct sim *sim, const struct sim_node *peer);
struct slice upkeep_key_ns(uint32_t key);
/* Returns the name of a key; `part` 1 is the second key of a pair. */
struct slice upkeep_key_name(uint32_t key, uint32_t part, char name[16]);
/* Performs an action on a set of keys, with retries for some seconds, while the other clients
 * continue. Returns the keys for which it never succeeded. */
uint32_t upkeep_keys_do(struct sim *sim, enum upkeep_action action, uint32_t keys);

/* --- sim_upkeep_check.c */
/* Prints all rows of all disks, for --verbose. */
void upkeep_print_rows(const struct sim *sim);
/* Requires that an action succeeds on a set of keys: U2, U3, U4. */
void upkeep_require(struct sim *sim, enum upkeep_action action, uint32_t keys);
/* Checks U1 to U4. The faults must not change meanwhile, and the peers must have detected them. */
void upkeep_check_service(struct sim *sim);
/* Lets a large list expire in a healthy cluster: U6. */
void upkeep_check_expiry(struct sim *sim);
/* Deletes all keys or lets them expire: U7. */
void upkeep_check_empty(struct sim *sim);

/* --- sim_upkeep_file.c */
struct upkeep_file {
    uint8_t version;   /* the last one that was written, from 1 */
    bool is_uncertain; /* a change has failed, and may take effect later */
};
/* Writes the next version, or deletes the file. */
void upkeep_file_write(struct sim *sim, struct upkeep_file *file);
void upkeep_file_delete(struct sim *sim, struct upkeep_file *file);
/* Requires that the file is intact, and has at least the version `oldest`: U5. */
void upkeep_file_require(struct sim *sim, const struct upkeep_file *file, uint8_t oldest);
/* Runs a pass of the collector, which deletes replaced chunks without a grace period. */
void upkeep_file_collect(struct sim *sim);
/* Deletes the file, and collects all its chunks and records. */
void upkeep_file_discard(struct sim *sim, struct upkeep_file *file);

/* --- sim_upkeep_backup.c */
/* Takes a backup, deletes or overwrites keys, and restores the backup: U5. */
void upkeep_check_restore(struct sim *sim);

/* --- sim_full.c: hooks that fill disks during the faults, and empty them afterwards */
bool sim_full_fault(struct sim *sim);
void sim_full_sample(struct sim *sim);

#endif
